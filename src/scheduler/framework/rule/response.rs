//! The status that a rule returns, which its expression writes as `CODE [DURATION][: MESSAGE]`.

use schedscope_api::Duration;
use schedscope_api::time::parse_human_duration;

use crate::config::{RuleError, RulePoint};
use crate::framework::status::{Code, Status};

/// The result of one call of a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Response {
    pub(super) status: Status,
    /// At Permit, the timeout of a Wait. At PreBind, the time until the plugin returns the status.
    pub(super) duration: Option<Duration>,
}

impl From<Status> for Response {
    fn from(status: Status) -> Self {
        Self { status, duration: None }
    }
}

impl Response {
    /// Parses the result of the rule `name`. A code that the point does not allow is left to the framework, which
    /// treats it as it would from any plugin.
    pub(super) fn parse(text: &str, name: &str, point: RulePoint) -> Result<Self, RuleError> {
        let (head, message) = text.split_once(':').unwrap_or((text, ""));
        let words: Vec<&str> = head.split_whitespace().collect();

        let is_named = |code: &Code| words.first().is_some_and(|it| it.eq_ignore_ascii_case(code.as_str()));
        let code = Code::ALL.into_iter().find(is_named);
        let code = code.ok_or_else(|| RuleError::UnknownStatus(text.to_owned()))?;
        if (code, point) == (Code::Success, RulePoint::Bind) {
            return Err(RuleError::SuccessAtBind);
        }

        let invalid_duration = || RuleError::InvalidDuration(text.to_owned());
        let (code, duration) = match (point, code, words.as_slice()) {
            (_, _, [_]) => (code, None),
            (RulePoint::Permit, Code::Wait, [_, timeout]) => (code, Some(timeout)),
            // A PreBind plugin does not return Wait. It blocks until its work is done.
            (RulePoint::PreBind, Code::Wait, [_, duration]) => (Code::Success, Some(duration)),
            (RulePoint::PreBind, _, [_, "after", duration]) => (code, Some(duration)),
            _ => return Err(invalid_duration()),
        };
        let duration =
            duration.map(|it| parse_human_duration(it).ok_or_else(invalid_duration)).transpose()?;

        Ok(Self { status: status(code, message.trim(), name, point), duration })
    }
}

/// Returns a status of the rule `name`. An empty message is replaced by one that says where the status comes from.
pub(super) fn status(code: Code, message: &str, name: &str, point: RulePoint) -> Status {
    match code {
        Code::Success | Code::Skip => Status::bare(code),
        _ if !message.is_empty() => Status::new(code, message.to_owned()),
        Code::Error | Code::Wait => Status::new(code, format!("rule {name} returned {code}")),
        Code::Unschedulable | Code::UnschedulableAndUnresolvable | Code::Pending => {
            // At these points, the scheduler puts the number of nodes before the message.
            let is_per_node = matches!(point, RulePoint::Filter | RulePoint::Reserve | RulePoint::Permit);
            let subject = if is_per_node { "node(s)" } else { "pod" };
            Status::new(code, format!("{subject} didn't satisfy rule {name}"))
        }
    }
}
