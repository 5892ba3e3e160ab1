//! The description of a fault, and its syntax in the console, in scenarios and in lessons.

use std::fmt;
use std::num::NonZeroU32;

use schedscope_api::time::{go_duration, parse_human_duration};
use schedscope_api::{Duration, NamespacedName};
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason};

/// The arguments of `fault`.
pub const SYNOPSIS: &str =
    "bind|evict|api fail|hang|slow DURATION [pod=NAME] [count=N|all], watch delay DURATION, or clear";

/// An example of each form of `fault`, with its description.
pub const FORMS: [(&str, &str); 11] = [
    ("bind fail", "Make the next bind fail"),
    ("bind hang", "Make the next bind hang"),
    ("bind slow 5s", "Make the next bind slow"),
    ("evict fail", "Make the next eviction of a preemption victim fail"),
    ("evict hang", "Make the next eviction of a preemption victim hang"),
    ("evict slow 5s", "Make the next eviction of a preemption victim slow"),
    ("api fail", "Make the scheduler's next API call fail"),
    ("api hang", "Make the scheduler's next API call hang"),
    ("api slow 5s", "Make the scheduler's next API call slow"),
    ("watch delay 5s", "Delay the scheduler's watch events"),
    ("clear", "Remove all faults and complete the delayed calls"),
];

const MAX_DELAY: Duration = Duration::from_secs(24 * 3600);

/// A change to the faults of a sandbox. `Display` formats it as the arguments of `fault`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultChange {
    /// Adds a fault.
    Inject(Fault),
    /// Removes all faults, completes the held calls and delivers the delayed watch events.
    Clear,
}

/// A fault. `Display` formats it as the arguments of `fault`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A fault of API calls.
    Call(CallFault),
    /// Every watch event reaches the scheduler this much later.
    WatchDelay(Duration),
}

/// A fault of the scheduler's next API calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CallFault {
    /// The kind of the affected calls.
    pub kind: CallKind,
    /// What happens to an affected call.
    pub behavior: Behavior,
    /// If set, only calls that write this pod are affected.
    pub pod: Option<NamespacedName>,
    /// Number of calls that are still to be affected. `None` means all.
    pub count: Option<NonZeroU32>,
}

/// A class of the scheduler's API calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallKind {
    /// The creation of a Binding.
    Bind,
    /// The deletion of a preemption victim.
    Evict,
    /// Any write except an Event: also status patches, and the writes of plugins to volumes and claims.
    Any,
}

/// What happens to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behavior {
    /// The call changes nothing and returns this error, as if the client's retries had failed too.
    Fail(InjectedError),
    /// The call is not executed until the faults are cleared.
    Hang,
    /// The call is executed after this delay.
    Slow(Duration),
}

/// The error of a call that is made to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum InjectedError {
    /// 500 Internal Server Error.
    Internal,
    /// 409 Conflict.
    Conflict,
    /// 404 Not Found.
    NotFound,
    /// 403 Forbidden.
    Forbidden,
}

/// Invalid arguments of `fault`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultSyntaxError {
    /// The arguments match no form.
    #[error("fault: expected {SYNOPSIS}")]
    Usage,
    /// The text is not a valid delay.
    #[error("fault: {0:?} is not a duration from 1ms to 24h, such as 5s")]
    Duration(String),
    /// The text is not a valid count.
    #[error("fault: invalid count {0:?}: expected a positive number, or all")]
    Count(String),
    /// The text is not the name of a pod.
    #[error("fault: invalid pod {0:?}: expected [NAMESPACE/]NAME")]
    Pod(String),
    /// The text is not the name of an error.
    #[error("fault: unknown error {0:?}: expected internal, conflict, notfound or forbidden")]
    Error(String),
    /// The word is not an option of this fault.
    #[error("fault: unexpected {0:?}: the options are pod=NAME, count=N|all and, after fail, error=NAME")]
    Option(String),
}

impl FaultChange {
    /// Parses the arguments of `fault`. A pod without a namespace is in `default`.
    ///
    /// # Errors
    /// Returns an error for the first invalid argument.
    pub fn parse(words: &[&str]) -> Result<Self, FaultSyntaxError> {
        let fault = match words {
            ["clear"] => return Ok(Self::Clear),
            ["watch", "delay", text] => Fault::WatchDelay(parse_delay(text)?),
            ["bind", rest @ ..] => Fault::Call(CallFault::parse(CallKind::Bind, rest)?),
            ["evict", rest @ ..] => Fault::Call(CallFault::parse(CallKind::Evict, rest)?),
            ["api", rest @ ..] => Fault::Call(CallFault::parse(CallKind::Any, rest)?),
            _ => return Err(FaultSyntaxError::Usage),
        };
        Ok(Self::Inject(fault))
    }
}

impl Fault {
    /// Describes the effect, such as `the next 2 binds fail`.
    pub fn description(&self) -> String {
        let CallFault { kind, behavior, pod, count } = match self {
            Self::Call(fault) => fault,
            Self::WatchDelay(delay) => {
                return format!("watch events reach the scheduler {} late", go_duration(*delay));
            }
        };

        let noun = match kind {
            CallKind::Bind => "bind",
            CallKind::Evict => "eviction",
            CallKind::Any => "API call",
        };
        let (calls, ending) = match count.map(NonZeroU32::get) {
            None => (format!("every {noun}"), "s"),
            Some(1) => (format!("the next {noun}"), "s"),
            Some(n) => (format!("the next {n} {noun}s"), ""),
        };
        let target = pod.as_ref().map(|pod| format!(" of {pod}")).unwrap_or_default();
        let caller = if *kind == CallKind::Evict { " by preemption" } else { "" };

        let effect = match behavior {
            Behavior::Fail(InjectedError::Internal) => format!("fail{ending}"),
            Behavior::Fail(error) => format!("fail{ending} ({})", error.as_str()),
            Behavior::Hang => format!("hang{ending} until the faults are cleared"),
            Behavior::Slow(delay) => format!("take{ending} {}", go_duration(*delay)),
        };
        format!("{calls}{target}{caller} {effect}")
    }
}

impl CallFault {
    fn parse(kind: CallKind, words: &[&str]) -> Result<Self, FaultSyntaxError> {
        let (behavior, options) = match words {
            ["fail", options @ ..] => (Behavior::Fail(InjectedError::Internal), options),
            ["hang", options @ ..] => (Behavior::Hang, options),
            ["slow", text, options @ ..] => (Behavior::Slow(parse_delay(text)?), options),
            _ => return Err(FaultSyntaxError::Usage),
        };

        let mut fault = Self { kind, behavior, pod: None, count: Some(NonZeroU32::MIN) };
        for option in options {
            match (option.split_once('='), behavior) {
                (Some(("pod", text)), _) => fault.pod = Some(parse_pod(text)?),
                (Some(("count", "all")), _) => fault.count = None,
                (Some(("count", text)), _) => {
                    fault.count = Some(text.parse().map_err(|_| FaultSyntaxError::Count(text.to_owned()))?);
                }
                (Some(("error", text)), Behavior::Fail(_)) => {
                    let error = InjectedError::from_name(text);
                    fault.behavior =
                        Behavior::Fail(error.ok_or_else(|| FaultSyntaxError::Error(text.to_owned()))?);
                }
                _ => return Err(FaultSyntaxError::Option((*option).to_owned())),
            }
        }
        Ok(fault)
    }
}

impl InjectedError {
    /// Returns the error with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        let all = [Self::Internal, Self::Conflict, Self::NotFound, Self::Forbidden];
        all.into_iter().find(|error| error.as_str() == name)
    }

    fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the API server's response for an object of a resource such as `pods`.
    pub fn response(self, resource: &str, name: &str) -> ApiFailure {
        let (reason, message) = match self {
            Self::Internal => (ApiFailureReason::Other, "Internal error occurred: injected".to_owned()),
            Self::Conflict => (
                ApiFailureReason::Conflict,
                format!("Operation cannot be fulfilled on {resource} \"{name}\": injected"),
            ),
            Self::NotFound => (ApiFailureReason::NotFound, format!("{resource} \"{name}\" not found")),
            Self::Forbidden => {
                (ApiFailureReason::Other, format!("{resource} \"{name}\" is forbidden: injected"))
            }
        };
        ApiFailure { reason, message }
    }
}

fn parse_delay(text: &str) -> Result<Duration, FaultSyntaxError> {
    let delay = parse_human_duration(text).filter(|it| (Duration::from_millis(1)..=MAX_DELAY).contains(it));
    delay.ok_or_else(|| FaultSyntaxError::Duration(text.to_owned()))
}

fn parse_pod(text: &str) -> Result<NamespacedName, FaultSyntaxError> {
    let (namespace, name) = text.split_once('/').unwrap_or(("default", text));
    if namespace.is_empty() || name.is_empty() || name.contains('/') {
        return Err(FaultSyntaxError::Pod(text.to_owned()));
    }
    Ok(NamespacedName::new(namespace, name))
}

impl fmt::Display for FaultChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Inject(fault) => fault.fmt(f),
            Self::Clear => f.write_str("clear"),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let CallFault { kind, behavior, pod, count } = match self {
            Self::Call(fault) => fault,
            Self::WatchDelay(delay) => return write!(f, "watch delay {}", go_duration(*delay)),
        };

        f.write_str(match kind {
            CallKind::Bind => "bind",
            CallKind::Evict => "evict",
            CallKind::Any => "api",
        })?;
        match behavior {
            Behavior::Fail(InjectedError::Internal) => f.write_str(" fail"),
            Behavior::Fail(error) => write!(f, " fail error={}", error.as_str()),
            Behavior::Hang => f.write_str(" hang"),
            Behavior::Slow(delay) => write!(f, " slow {}", go_duration(*delay)),
        }?;

        if let Some(pod) = pod {
            write!(f, " pod={pod}")?;
        }
        match count.map(NonZeroU32::get) {
            None => f.write_str(" count=all"),
            Some(1) => Ok(()),
            Some(n) => write!(f, " count={n}"),
        }
    }
}
