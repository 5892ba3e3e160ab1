//! Parses the `steps` section of a scenario file.

use schedscope_api::Duration;
use schedscope_api::time::go_duration;

use super::fields::Field;
use super::{ExternalSources, expect, manifest};
use crate::edit::manifest::decode_valid;
use crate::edit::{Edit, parse};
use crate::faults::FaultChange;
use crate::scenario::plan::{ScenarioStep, StepAction};

/// The action fields of a step. A step has exactly one of them in addition to `at`.
const ACTIONS: &str = "do, apply, mark, note or expect";

/// Parses the steps and sorts them by time, keeping file order for equal times. `lasts` is when the scenario ends.
pub(super) fn read(
    field: &Field<'_>,
    lasts: Option<Duration>,
    sources: ExternalSources<'_>,
) -> Vec<ScenarioStep> {
    let mut steps: Vec<ScenarioStep> =
        field.list().iter().flat_map(|step| read_step(step, lasts, sources)).collect();
    steps.sort_by_key(|step| step.at);
    steps
}

fn read_step(field: &Field<'_>, lasts: Option<Duration>, sources: ExternalSources<'_>) -> Vec<ScenarioStep> {
    let Some(table) = field.table() else { return Vec::new() };
    let at = table.require("at", "the time since the start, such as 5m").and_then(|at| at.duration());
    if let Some((at, lasts)) = at.zip(lasts)
        && at > lasts
    {
        let [at, lasts] = [at, lasts].map(go_duration);
        table.report(format!("the step at {at} would never run, because the scenario lasts {lasts}"));
    }

    let mut actions: Vec<(StepAction, usize)> = Vec::new();
    let mut n_kinds = 0;
    if let Some(field) = table.get("do") {
        n_kinds += 1;
        for line in field.one_or_more() {
            actions.extend(
                read_command(&line, sources).into_iter().map(|edit| (StepAction::Edit(edit), line.line())),
            );
        }
    }

    if let Some(field) = table.get("apply") {
        n_kinds += 1;
        if let Some(source) = manifest(&field) {
            if let Err(errors) = decode_valid(&source) {
                field.report(errors.errors.first().map_or_else(String::new, ToString::to_string));
            }
            let edit = Edit::Apply { source: source.name, text: source.text };
            actions.push((StepAction::Edit(edit), field.line()));
        }
    }

    for (key, is_note) in [("mark", false), ("note", true)] {
        let Some(field) = table.get(key) else { continue };
        n_kinds += 1;
        if let Some(text) = field.text() {
            let action = if is_note { StepAction::Note(text.into()) } else { StepAction::Mark(text.into()) };
            actions.push((action, field.line()));
        }
    }

    if let Some(field) = table.get("expect") {
        n_kinds += 1;
        actions.extend(field.one_or_more().iter().filter_map(expect::read).map(|expectation| {
            let line = expectation.line;
            (StepAction::Expect(expectation), line)
        }));
    }

    match n_kinds {
        0 => table.report(format!("the step has no action: specify {ACTIONS}")),
        1 => {}
        _ => table.report(format!("a step must have only one of {ACTIONS}: split it into several steps")),
    }
    table.finish();

    let Some(at) = at else { return Vec::new() };
    actions.into_iter().map(|(action, line)| ScenarioStep { at, action, line }).collect()
}

/// Parses one command of `do`. An invalid command is reported and has no edits.
fn read_command(line: &Field<'_>, sources: ExternalSources<'_>) -> Vec<Edit> {
    let Some(text) = line.text() else { return Vec::new() };
    let words = crate::edit::command_words(&text);

    if let ["fault", arguments @ ..] = words.as_slice() {
        match FaultChange::parse(arguments) {
            Ok(change) => return vec![Edit::Fault(change)],
            Err(error) => line.report(error),
        }
    } else {
        match parse::parse(&words, sources.file) {
            Ok(edits) if edits.is_empty() => line.report("no command specified"),
            Ok(edits) => return edits,
            Err(error) => line.report(error),
        }
    }
    Vec::new()
}
