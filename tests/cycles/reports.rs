//! Properties 5 and 6 for the lines of plain mode and for the Markdown report.

use std::collections::BTreeMap;

use schedscope_debugger::recorded::RecordedSession;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_scheduler::framework::Code;
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::view::ObjectEvent;
use schedscope_tui::export::Range;
use schedscope_tui::export::format::Export;
use schedscope_tui::export::markdown::MarkdownOptions;
use schedscope_tui::export::playback::Playback;

use super::facts::{Attempt, Facts};
use super::findings::Findings;
use super::rows::filter_code;
use crate::conformance::runs::registry;

/// Returns each attempt that has an Event, with the number of its cycle.
fn ended(facts: &Facts) -> impl Iterator<Item = (u64, &Attempt, &ObjectEvent)> {
    facts
        .attempts
        .iter()
        .filter_map(|((number, _), attempt)| Some((*number, attempt, attempt.event.as_ref()?)))
}

pub fn judge_plain(name: &str, printed: &[String], facts: &Facts, findings: &mut Findings) {
    for (number, attempt, event) in ended(facts) {
        let prefix = format!("Cycle {number}, {}: ", event.regarding);
        let lines: Vec<&str> = printed.iter().filter_map(|line| line.strip_prefix(&prefix)).collect();

        // In place of the Event's note, the line of the displayed cycle has the reasons from Filter or PreFilter.
        let note = event.note.trim_end_matches([' ', '.']);
        let states_result = |line: &str| match attempt.is_scheduled() {
            true => line.starts_with("bound to"),
            false => {
                [note, "none of ", "rejects the pod", "the resize waits"].iter().any(|it| line.contains(it))
            }
        };
        let n_results =
            lines.iter().filter(|line| line.contains(note) || line.starts_with("bound to")).count();
        let may_change = attempt.has_failed_eviction || !attempt.victims.is_empty();
        if !lines.last().is_some_and(|line| states_result(line)) || n_results > 1 && !may_change {
            let text = format!("plain mode has {lines:?} for {} {:?}", event.reason, event.note);
            findings.violation(6, &format!("{name}, plain cycle {number}, {}", event.regarding), text);
        }
    }
}

pub fn judge_markdown(name: &str, recording: &[u8], facts: &Facts, findings: &mut Findings) {
    let recorded = RecordedSession::read(recording).unwrap();
    let registry = registry(&Calls::default());
    let playback = Playback::new(&recorded, &registry, Range::default(), &JobHandle::default()).unwrap();
    let mut report = Vec::new();
    let export = Export::Markdown(MarkdownOptions { nodes_max: 10 });
    export.write(&playback, &mut report).unwrap_or_else(|error| panic!("{name}: {error}"));
    let report = String::from_utf8(report).unwrap();

    let mut sections: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for section in report.split("\n## Cycle ").skip(1) {
        let (title, rest) = section.split_once(", ").unwrap();
        sections.entry(title).or_default().push(rest);
    }

    for (number, attempt, event) in ended(facts) {
        let subject = format!("{name}, report of cycle {number}, {}", event.regarding);
        let Some([section]) = sections.get(&*format!("{number}: {}", event.regarding)).map(Vec::as_slice)
        else {
            findings.violation(6, &subject, "there is not exactly one section".to_owned());
            continue;
        };

        let counts = ["Normal Scheduled", "Warning FailedScheduling"].map(|it| section.matches(it).count());
        let heading = section.lines().next().unwrap_or_default();
        let is_final = ["unschedulable", "error", "skipped"].iter().any(|word| heading.starts_with(word));
        let is_true = match attempt.is_scheduled() {
            true => counts == [1, 0] && heading.starts_with("bound"),
            false => counts == [0, 1] && is_final,
        };
        if !is_true {
            findings.violation(
                6,
                &subject,
                format!("{heading:?} with {counts:?} Events, for {}", event.reason),
            );
        }

        if let Some(text) = wrong_cell(section, attempt) {
            findings.violation(5, &subject, text);
        }
    }
}

/// Describes a cell of a section's Filter table that does not have the sign of the plugin's call.
fn wrong_cell(section: &str, attempt: &Attempt) -> Option<String> {
    // The calls of a pod group's member can be those of several trials.
    let is_repeated =
        |plugin| attempt.calls_of(Method::PreFilter).filter(|it| it.plugin == plugin).count() > 1;
    if attempt.calls_of(Method::PreFilter).any(|call| is_repeated(call.plugin)) {
        return None;
    }

    let (_, filter) = section.split_once("### Filter")?;
    let lines =
        filter.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    let mut rows =
        lines.map(|line| line.split('|').map(|cell| cell.trim_matches([' ', '*'])).collect::<Vec<_>>());
    let plugins = rows.next()?;

    for cells in rows.skip(1) {
        for (plugin, sign) in plugins.iter().zip(&cells) {
            let Some(call) = attempt.last_call(Method::Filter, plugin, Some(cells[1])) else { continue };
            let expected = match call.code.map(filter_code) {
                Some(Code::Success) => "✓",
                Some(Code::Error) => "!",
                _ => "✗",
            };
            if !sign.is_empty() && *sign != expected {
                return Some(format!("the report has {sign} for {plugin}, which returned {:?}", call.code));
            }
        }
    }
    None
}
