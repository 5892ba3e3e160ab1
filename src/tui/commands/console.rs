//! Commands that affect only the console: layouts, settings and lessons.

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult};
use super::parsed::{LayoutCommand, LessonCommand, ParsedCommand, Setting};
use crate::layout::Preset;
use crate::suggest::nearest;

pub(super) fn layout(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Layout(match call.args {
        ["own"] => LayoutCommand::Restore,
        ["save"] => LayoutCommand::Save,
        [name] => LayoutCommand::Preset(Preset::parse(name).ok_or_else(|| {
            let valid = Preset::ALL.map(Preset::as_str).into_iter().chain(["own", "save"]);
            CommandLineError::UnknownLayout { name: (*name).to_owned(), hint: nearest(name, valid) }
        })?),
        _ => return Err(call.usage_with("operate, teach, debug, own or save")),
    }))
}

pub(super) fn set(call: &Invocation<'_>) -> ParseResult {
    let setting = Setting::all().find(|setting| setting.to_string() == call.args.join(" "));
    let usage = call.usage_with("ascii|mouse|reduced-motion on|off, or :set keys default|vim|arrows");
    setting.map(ParsedCommand::Set).ok_or(usage)
}

pub(super) fn answer(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Lesson(
        call.optional_text().map_or(LessonCommand::AnswerOrContinue, LessonCommand::Answer),
    ))
}

pub(super) fn lesson(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Lesson(match call.args {
        [] | ["text"] => LessonCommand::Text,
        ["next"] => LessonCommand::Next,
        ["previous"] => LessonCommand::Previous,
        ["restart"] => LessonCommand::Restart,
        ["list"] => LessonCommand::List,
        ["hint"] => LessonCommand::Hint,
        ["reveal"] => LessonCommand::Reveal,
        _ => LessonCommand::GoTo(call.single()?.to_owned()),
    }))
}
