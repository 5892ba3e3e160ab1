//! Compares the calls and CycleState keys that the inspector shows with kube-scheduler's, on the lessons' manifests.

use std::collections::BTreeSet;

use schedscope_api::Duration;
use schedscope_debugger::calls::{CallLog, CallResult, PluginCall, call_log};
use schedscope_debugger::{Debugger, Operation};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::build;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{FeatureGates, Release};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::{StateDescription, StateEntry, TieBreak};
use schedscope_scheduler::trace::Phase;
use schedscope_tui::lessons::script::ScriptStep;
use schedscope_tui::lessons::{Lesson, bundled};

use super::archive::read_packed;

/// The number of cycles that the oracle runs at most after one manifest.
const MAX_CYCLES: usize = 8;

/// Applies each manifest of a lesson, and returns the calls of the cycles that follow.
fn cycles(lesson: &Lesson) -> Vec<CallLog> {
    let setup = &lesson.setup;
    let gates = FeatureGates::parse_for(Release::fallback(), &setup.gates).unwrap();
    let options = SchedulerOptions {
        gates,
        tie_break: TieBreak::ByName,
        is_tracing: true,
        ..SchedulerOptions::default()
    };
    let config = setup.config.as_ref().map(|source| &*source.text);
    let mut debugger = Debugger::new(build("", config, &Calls::default(), options));
    let steps = lesson.questions.iter().flat_map(|question| &question.script_steps);
    let manifests = steps.filter_map(|step| match step {
        ScriptStep::Edit(Edit::Apply { text, .. }) => Some(text),
        _ => None,
    });
    let mut logs: Vec<CallLog> = Vec::new();
    for manifest in [&setup.manifests[0].text].into_iter().chain(manifests) {
        // As in the oracle, each object is newer than the one before it.
        for text in manifest.split("\n---\n").map(str::to_owned) {
            debugger.apply(Operation::TimeTo(debugger.target().scheduler().now() + Duration::from_micros(1)));
            debugger.apply(Operation::Edit(Edit::Apply { source: lesson.file.clone(), text }));
        }
        for _ in 0..MAX_CYCLES {
            debugger.apply(Operation::StepCycle);
            let last = logs.last().map_or(0, |log| log.trace.number);
            logs.extend(call_log(&debugger).ok().filter(|log| log.trace.number > last));
        }
    }
    logs
}

/// Formats a call as the oracle does, which reports only the calls of plugins that have returned, and Clone.
fn line(log: &CallLog, call: &PluginCall) -> Option<String> {
    let keys = |is_listed: &dyn Fn(&StateEntry<'_>) -> bool| {
        let entries = call.state.entries().filter(is_listed).map(|entry| log.trace.describe(&entry));
        let keys: BTreeSet<_> = entries.filter(|it| !it.is_schedscope_only()).map(|it| it.key).collect();
        Vec::from_iter(keys).join(" ")
    };
    match &call.result {
        CallResult::Blocked | CallResult::Sent(_) => None,
        CallResult::Copied(plugins) => {
            Some(format!("Clone [{}]", keys(&|it| plugins.contains(&it.plugin()))))
        }
        _ => {
            let takes_node_info = call.method < Method::Reserve;
            let node = call.node_name().filter(|_| takes_node_info);
            let node = node.map(|name| format!(" {name}")).unwrap_or_default();
            let written = keys(&|it| call.written.contains(&it.id()));
            Some(format!("{} {}{node} [{written}]", call.method, call.plugin?))
        }
    }
}

/// The oracle sees only changes to an entry's own fields. These methods can also leave it equal, or write through a pointer.
fn is_same_call(actual: &str, expected: &str) -> bool {
    let is_update =
        ["AddPod", "RemovePod", "Reserve VolumeBinding"].iter().any(|it| expected.starts_with(it));
    actual == expected
        || is_update && expected.strip_suffix("[]").is_some_and(|call| actual.starts_with(call))
}

fn lines_of<'a>(text: &'a str, pod: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().filter_map(move |line| line.strip_prefix(pod)?.strip_prefix(' '))
}

#[test]
#[ignore = "slow"]
fn the_inspector_has_the_calls_and_keys_of_kube_scheduler_in_every_lesson() {
    let stored = read_packed("lessons.tar.zst");
    let mut differences = Vec::new();
    for lesson in bundled::course().unwrap() {
        let parts: Vec<&str> = stored[&lesson.id]["calls.txt"].split("cycle\n").collect();
        let logs = cycles(&lesson);
        if logs.len() != parts.len() - 1 {
            differences.push(format!("{}: {} cycles, expected {}", lesson.id, logs.len(), parts.len() - 1));
            continue;
        }
        for (number, log) in (1..).zip(&logs) {
            let pod = log.trace.pod_key().name;
            let is_signing = |line: &&str| line.starts_with("SignPod");
            // Each update of a queued pod repeats the same calls.
            let mut seen = BTreeSet::new();
            let earlier = parts[..number].iter().flat_map(|part| lines_of(part, &pod));
            let mut expected: Vec<&str> = earlier.filter(is_signing).filter(|it| seen.insert(*it)).collect();
            expected.extend(lines_of(parts[number], &pod).filter(|line| !is_signing(line)));

            let mut actual = Vec::new();
            for phase in Phase::ALL {
                actual.extend(log.calls(phase).iter().filter_map(|call| line(log, call)));
                if phase == Phase::Pop {
                    actual.push(format!("Pop [{}]", StateDescription::pods_to_activate().key));
                }
            }
            // The oracle sees a clone only when a plugin receives it, and so not the first of two.
            actual.dedup_by(|second, first| second.starts_with("Clone") && first == second);
            let pairs = (0..actual.len().max(expected.len())).map(|at| {
                (actual.get(at).map_or("", String::as_str), expected.get(at).copied().unwrap_or(""))
            });
            for (actual, expected) in
                pairs.filter(|(actual, expected)| !is_same_call(actual, expected)).take(3)
            {
                differences.push(format!("{}, cycle {number}: {actual:?}, expected {expected:?}", lesson.id));
            }
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
