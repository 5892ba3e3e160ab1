//! Words the parts of the user's files that have no effect.

use schedscope_api::inventory::{IgnoredInput, InputPart};

use super::code::WarningCode;

pub(super) const fn code(part: InputPart) -> WarningCode {
    match part {
        InputPart::InitialList | InputPart::RecordingEnd => WarningCode::RecordingTruncated,
        InputPart::Step => WarningCode::StepFailed,
        InputPart::RunTimes { .. } => WarningCode::RunTimeUnknown,
        InputPart::Setting | InputPart::Manifest => WarningCode::InputIgnored,
    }
}

pub(super) fn summary(ignored: &IgnoredInput) -> String {
    match ignored.part {
        InputPart::InitialList | InputPart::RecordingEnd => "the recording is truncated".to_owned(),
        InputPart::Step => "a step of the scenario has failed".to_owned(),
        InputPart::RunTimes { .. } => "the recording does not show how long some pods run".to_owned(),
        InputPart::Setting | InputPart::Manifest => {
            let file = ignored.source.rsplit(['/', '\\']).next().unwrap_or_default();
            format!("a part of {file} is ignored")
        }
    }
}

pub(super) fn message(IgnoredInput { part, message, .. }: &IgnoredInput) -> String {
    match part {
        InputPart::InitialList => {
            format!(
                "The recording ends within its first list of objects, so any object may be missing: {message}."
            )
        }
        InputPart::RecordingEnd => {
            format!("What happened after the readable part of the recording is unknown: {message}.")
        }
        InputPart::Step => format!("The scenario has not run as written: {message}"),
        InputPart::Setting | InputPart::Manifest | InputPart::RunTimes { .. } => message.clone(),
    }
}
