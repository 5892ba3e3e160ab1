//! Commands that move through the session's history and time, and that record it.

use std::time::Duration;

use schedscope_api::time::parse_human_duration;
use schedscope_api::{Kind, NamespacedName};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::breakpoints::DebugCommand;
use schedscope_debugger::search::{SearchQuery, SeekTo};
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_session::{
    Advance, AnalysisCommand, BackTo, NavigateCommand, RecordCommand, RunCommand, Speed,
};

use super::breakpoints::condition;
use super::error::{CommandLineError, DurationError};
use super::invocation::{Invocation, ParseResult, invalid, kind_and_name, number, session};
use super::parsed::ParsedCommand;
use crate::action::Action;
use crate::panes::{PaneId, Subject};

const BRANCH_NUMBER: &str = "a branch number";

/// Parses a duration such as `10s`, `1m30s`, `500ms`, `1.5h` or `2d`. A bare number is in seconds.
///
/// # Errors
/// Returns an error for any other text.
pub fn parse_duration(text: &str) -> Result<Duration, DurationError> {
    parse_human_duration(text).ok_or_else(|| DurationError(text.to_owned()))
}

pub(super) fn speed(call: &Invocation<'_>) -> ParseResult {
    let argument = call.single()?;
    let speed = match argument.trim_start_matches(['x', '×']) {
        "max" => Speed::Max,
        factor => match factor.parse() {
            Ok(times) if times > 0 => Speed::Times(times),
            _ => return Err(invalid(argument, "a speed: expected a number of at least 1, or max")),
        },
    };
    session(RunCommand::SetSpeed(speed))
}

pub(super) fn advance(call: &Invocation<'_>) -> ParseResult {
    session(RunCommand::Advance(match call.args {
        [] => Advance::ToNextTimeout,
        _ => Advance::By(parse_duration(call.single()?)?),
    }))
}

pub(super) fn run(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        [] => Ok(ParsedCommand::Action(Action::Run)),
        ["outcome"] => session(RunCommand::ToOutcome),
        ["placement"] => session(RunCommand::StepPlacement),
        ["to", words @ ..] => session(DebugCommand::RunTo(condition(call, &words.join(" "))?)),
        _ => Err(call.usage()),
    }
}

pub(super) fn back(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        [] | ["phase"] => session(NavigateCommand::Back(BackTo::Phase)),
        ["cycle"] => session(NavigateCommand::Back(BackTo::Cycle)),
        ["to", words @ ..] => session(DebugCommand::RunBackTo(condition(call, &words.join(" "))?)),
        _ => Err(call.usage()),
    }
}

/// Goes back to the last change of the pod or node that `args` name, or else of the selected one.
fn last_change(call: &Invocation<'_>, args: &[&str]) -> ParseResult {
    let named = kind_and_name(args).map(|(kind, name)| (kind_named(kind), name));
    let (kind, key) = match (args, named) {
        ([], _) => match (call.selected.and_then(Subject::pod), call.selected.and_then(Subject::node)) {
            (Some(pod), _) => (Kind::Pod, pod.clone()),
            (None, Some(node)) => (Kind::Node, NamespacedName::cluster(node.clone())),
            (None, None) => return Err(CommandLineError::NotSelected { kind: "pod or node" }),
        },
        (_, Some((Some(Kind::Pod), name))) => (Kind::Pod, call.pod(name)?),
        (_, Some((Some(Kind::Node), name))) => (Kind::Node, NamespacedName::cluster(call.node(name)?)),
        _ => return Err(call.usage_with("change [pod/NAME | node/NAME]")),
    };
    session(NavigateCommand::Back(BackTo::Change(kind, key)))
}

pub(super) fn branch(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Show(PaneId::Branches));
    }
    session(NavigateCommand::ToBranch(number(call.single()?, BRANCH_NUMBER)?))
}

/// Undoes or redoes the latest change, or switches the change with a number off or on.
pub(super) fn undo(call: &Invocation<'_>, is_on: bool) -> ParseResult {
    session(match call.args {
        [] if is_on => NavigateCommand::Redo,
        [] => NavigateCommand::Undo,
        _ => {
            NavigateCommand::SwitchChange { number: number(call.single()?, "the number of a change")?, is_on }
        }
    })
}

pub(super) fn compare(call: &Invocation<'_>) -> ParseResult {
    session(match call.args {
        [] => AnalysisCommand::CompareWithBaseline,
        [a, b] => AnalysisCommand::Compare(number(a, BRANCH_NUMBER)?, number(b, BRANCH_NUMBER)?),
        _ => return Err(call.usage()),
    })
}

pub(super) fn goto(call: &Invocation<'_>) -> ParseResult {
    let Some(text) = call.optional_text() else {
        let subject = call.selected.ok_or(call.usage_with(PositionSpec::FORMS))?;
        let cycle = subject.cycle(call.view).ok_or(CommandLineError::NoCycle)?;
        return Ok(ParsedCommand::ShowCycle(
            NavigateCommand::Seek(SeekTo::At(PositionSpec::Cycle(cycle))).into(),
        ));
    };

    session(match text.parse::<PositionSpec>()? {
        // The end of a live session's history is the cluster itself.
        PositionSpec::End => NavigateCommand::ToEnd,
        position => NavigateCommand::Seek(SeekTo::At(position)),
    })
}

pub(super) fn next(call: &Invocation<'_>) -> ParseResult {
    seek(call, SeekTo::Next, NavigateCommand::SearchNext)
}

pub(super) fn previous(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["change", object @ ..] => last_change(call, object),
        _ => seek(call, SeekTo::Previous, NavigateCommand::SearchPrevious),
    }
}

fn seek(
    call: &Invocation<'_>,
    direction: fn(SearchQuery) -> SeekTo,
    repeat_search: NavigateCommand,
) -> ParseResult {
    session(NavigateCommand::Seek(direction(match call.args {
        [] => return session(repeat_search),
        ["marker"] => SearchQuery::Mark,
        ["failure"] => SearchQuery::Failure,
        ["preemption"] => SearchQuery::Preemption,
        ["pod", pod @ ..] => SearchQuery::CycleOf(call.pod_or_selected(call.resolver(), pod)?),
        _ => SearchQuery::Text(call.text()?),
    })))
}

pub(super) fn mark(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["--note"] => Err(call.usage()),
        ["--note", words @ ..] => {
            let note = words.join(" ");
            let inner =
                note.strip_prefix('"').and_then(|it| it.strip_suffix('"')).filter(|it| !it.contains('"'));
            Ok(ParsedCommand::Note(inner.unwrap_or(&note).to_owned()))
        }
        _ => session(RecordCommand::Mark(call.text()?)),
    }
}
