//! The result of running a plugin: a code, the reasons and the plugin name.

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, LazyLock};

use crate::framework::reason::{Reason, ReasonCode};
use crate::framework::saved::{
    RestoreError, Saved, StateReader, StateWriter, Value, save_fields, saved_enum,
};
use crate::named_enum::named_enum;

named_enum! {
    /// The result codes of the Scheduling Framework, in upstream's order.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
    pub enum Code {
        /// The plugin ran successfully and did not reject the pod.
        #[default]
        Success,
        /// An internal error. The cycle ends and the pod is retried after the error backoff.
        Error,
        /// The pod cannot run here now; preemption may help.
        Unschedulable,
        /// The pod cannot run here and preemption would not change that.
        UnschedulableAndUnresolvable,
        /// Returned by Permit to make the pod wait.
        Wait,
        /// The plugin has nothing to do for this pod; its later extension points are not called.
        Skip,
        /// The pod is waiting for an external component. The plugin is recorded in `PendingPlugins`.
        Pending,
    }
}

/// The result of running a plugin. Success is a null pointer, like `nil` upstream, and does not allocate.
/// Clones of other statuses share their data, so a plugin that returns the same status for many nodes should
/// create it once.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Status(Option<Arc<Inner>>);

#[derive(Clone, Debug, PartialEq, Eq, Default)]
struct Inner {
    code: Code,
    reasons: Vec<Reason>,
    plugin: Cow<'static, str>,
}

impl Status {
    /// Lets the pod proceed. It has no reasons and does not allocate.
    pub const SUCCESS: Self = Self(None);

    /// Creates a status with one reason.
    pub fn new(code: Code, reason: impl Into<Reason>) -> Self {
        Self::with_reasons(code, vec![reason.into()])
    }

    /// Creates a status with any number of reasons.
    pub fn with_reasons(code: Code, reasons: Vec<Reason>) -> Self {
        Self(Some(Arc::new(Inner { code, reasons, plugin: Cow::Borrowed("") })))
    }

    /// Creates a status without a reason.
    pub fn bare(code: Code) -> Self {
        if code == Code::Success { Self::SUCCESS } else { Self::with_reasons(code, Vec::new()) }
    }

    /// Creates a [`Code::Unschedulable`] status with one reason.
    pub fn unschedulable(reason: impl Into<Reason>) -> Self {
        Self::new(Code::Unschedulable, reason)
    }

    /// Creates a [`Code::UnschedulableAndUnresolvable`] status with one reason.
    pub fn unresolvable(reason: impl Into<Reason>) -> Self {
        Self::new(Code::UnschedulableAndUnresolvable, reason)
    }

    /// Creates a [`Code::Error`] status with the error message (`AsStatus`).
    pub fn error(reason: impl fmt::Display) -> Self {
        Self::new(Code::Error, reason.to_string())
    }

    /// Creates a [`Code::Skip`] status.
    pub fn skip() -> Self {
        // Most plugins skip most pods.
        static SKIP: LazyLock<Status> = LazyLock::new(|| Status::bare(Code::Skip));
        SKIP.clone()
    }

    /// Sets the name of the plugin that returned the status.
    #[must_use]
    pub fn with_plugin(mut self, plugin: impl Into<Cow<'static, str>>) -> Self {
        if let Some(inner) = &mut self.0 {
            let plugin = plugin.into();
            if inner.plugin != plugin {
                Arc::make_mut(inner).plugin = plugin;
            }
        }
        self
    }

    /// Converts a plugin's failure at an extension point: a rejection is attributed to the plugin, and any other
    /// status becomes an error that names it.
    pub(crate) fn into_failure(self, point: &str, plugin: &'static str) -> Self {
        if self.is_rejected() {
            return self.with_plugin(plugin);
        }
        Self::error(format!("running {point} plugin {plugin:?}: {}", self.message()))
    }

    /// Like [`Self::into_failure`] for Filter, whose error has another wording and is attributed to the plugin.
    pub(crate) fn into_filter_failure(self, plugin: &'static str) -> Self {
        if self.is_rejected() {
            return self.with_plugin(plugin);
        }
        Self::error(format!("running {plugin:?} filter plugin: {}", self.message())).with_plugin(plugin)
    }

    /// Returns the code.
    pub fn code(&self) -> Code {
        self.0.as_ref().map_or(Code::Success, |inner| inner.code)
    }

    /// Returns the reasons in the order in which the plugin added them.
    pub fn reasons(&self) -> &[Reason] {
        self.0.as_ref().map_or(&[], |inner| &inner.reasons)
    }

    /// Returns the message of each reason.
    pub fn reason_messages(&self) -> Vec<String> {
        self.reasons().iter().map(Reason::to_string).collect()
    }

    /// Returns the code of the first reason, for a status that `plugin` returned.
    pub fn reason_code(&self, plugin: &str) -> ReasonCode {
        self.reasons().first().unwrap_or(&Reason::default()).code(plugin)
    }

    /// Returns the name of the plugin that returned the status, or an empty string if it is unset.
    pub fn plugin(&self) -> &str {
        self.0.as_ref().map_or("", |inner| &inner.plugin)
    }

    /// Returns the reasons joined by commas (`Status.Message`).
    pub fn message(&self) -> String {
        self.reasons().join(", ")
    }

    /// Whether the code is [`Code::Success`].
    pub fn is_success(&self) -> bool {
        self.code() == Code::Success
    }

    /// Whether the code is [`Code::Wait`].
    pub fn is_wait(&self) -> bool {
        self.code() == Code::Wait
    }

    /// Whether the code is [`Code::Skip`].
    pub fn is_skip(&self) -> bool {
        self.code() == Code::Skip
    }

    /// Whether the code is [`Code::Error`].
    pub fn is_error(&self) -> bool {
        self.code() == Code::Error
    }

    /// Whether the status is a rejection, for which the plugin is recorded on the pod (`Status.IsRejected`).
    pub fn is_rejected(&self) -> bool {
        matches!(self.code(), Code::Unschedulable | Code::UnschedulableAndUnresolvable | Code::Pending)
    }

    /// Appends a reason. Has no effect on the Success status.
    pub fn append_reason(&mut self, reason: impl Into<Reason>) {
        if let Some(inner) = &mut self.0 {
            Arc::make_mut(inner).reasons.push(reason.into());
        }
    }
}

saved_enum!(Code { Success, Error, Unschedulable, UnschedulableAndUnresolvable, Wait, Skip, Pending });

// Only binding cycles have statuses in a snapshot, and nothing reads the codes of their reasons.
impl Saved for Status {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let reasons = self.reason_messages();
        let plugin = self.plugin().to_owned();
        save_fields!(writer; code: self.code(), reasons: reasons => Message, plugin: plugin => Keyword)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let code: Code = reader.field(saved, "code")?;
        let reasons: Vec<String> = reader.field(saved, "reasons")?;
        let reasons: Vec<Reason> = reasons.into_iter().map(Reason::from).collect();
        let status = if reasons.is_empty() { Self::bare(code) } else { Self::with_reasons(code, reasons) };
        Ok(status.with_plugin(reader.field::<String>(saved, "plugin")?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn success_is_the_default_and_status_is_pointer_sized() {
        assert!(Status::default().is_success());
        assert_eq!(Status::default(), Status::SUCCESS);
        assert_eq!(size_of::<Status>(), size_of::<usize>());
    }

    #[test]
    fn pending_counts_as_a_rejection_and_error_does_not() {
        assert!(Status::bare(Code::Pending).is_rejected());
        assert!(!Status::error("boom").is_rejected());
    }

    #[test]
    fn message_joins_the_reasons() {
        let status = Status::with_reasons(Code::Unschedulable, vec!["a".into(), "b".into()]).with_plugin("P");
        assert_eq!(status.message(), "a, b");
        assert_eq!(status.plugin(), "P");
    }
}
