//! Executes the actions of a scenario on its sandbox.

use std::sync::Arc;

use schedscope_api::inventory::{IgnoredInput, InputPart};
use schedscope_api::node_registration::CompletedNodes;
use schedscope_api::objects::Pod;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Kind, Str};

use super::arrivals::Arrival;
use super::plan::{Expectation, StepAction};
use super::{Due, check};
use crate::edit::apply::apply;
use crate::edit::{Edit, EditError, EditOutcome};
use crate::sandbox::Sandbox;
use crate::store::ApiError;

/// Maximum number of failed steps that get a warning. The log of the scenario has the others.
const MAX_STEP_WARNINGS: usize = 3;

/// Runs the actions that are due, then the final expectations if the scenario's duration has elapsed.
pub(crate) fn run_due(sandbox: &mut Sandbox) {
    while let Some(due) = sandbox.scenario.as_mut().and_then(|scenario| scenario.next_due(sandbox.now)) {
        match due {
            Due::Step(action, line) => run_step(sandbox, action, line),
            Due::Arrival { name, arrival, lifetimes } => apply_arrival(sandbox, &name, arrival, &lifetimes),
            Due::LifetimeEnds(pod, uid) => {
                if sandbox.api.objects().pods.get(&pod).is_some_and(|pod| pod.metadata.uid == uid) {
                    // Remove the pod as if it had succeeded.
                    sandbox.change(|api, _| api.remove(Kind::Pod, &pod));
                }
            }
        }
    }

    let Some(scenario) = &mut sandbox.scenario else { return };
    if !scenario.is_evaluated && sandbox.now >= scenario.start + scenario.plan.lasts {
        scenario.is_evaluated = true;
        let plan = Arc::clone(&scenario.plan);
        plan.finally.iter().for_each(|expectation| evaluate(sandbox, expectation));
        check_references(sandbox);
    }
}

fn check_references(sandbox: &mut Sandbox) {
    let Some(scenario) = &mut sandbox.scenario else { return };
    if sandbox.api.rejections().iter().next().is_some() {
        scenario.open_references.close_pods();
    }
    scenario.fail_open_references();
}

fn run_step(sandbox: &mut Sandbox, action: StepAction, line: usize) {
    let at = sandbox.elapsed();
    // Copies and re-executions do not record markers or notes.
    match &action {
        StepAction::Mark(name) if sandbox.is_recording() => sandbox.mark(name),
        StepAction::Note(text) if sandbox.is_recording() => sandbox.note(text),
        _ => {}
    }
    match action {
        StepAction::Edit(edit) => match sandbox.edit(&edit) {
            Ok(outcome) if omits_workloads(&outcome) => fail(sandbox, at, &format!("line {line}: {outcome}")),
            Ok(outcome) => log(sandbox, at, outcome.to_string()),
            Err(error) => fail(sandbox, at, &format!("line {line}: {error}")),
        },
        StepAction::Mark(text) | StepAction::Note(text) => log(sandbox, at, text),
        StepAction::Expect(expectation) => evaluate(sandbox, &expectation),
    }
}

/// Whether an edit skipped objects that may create pods, which the scenario's report must show.
fn omits_workloads(outcome: &EditOutcome) -> bool {
    matches!(outcome, EditOutcome::Applied(summary) if !summary.not_simulated().is_empty())
}

fn apply_arrival(sandbox: &mut Sandbox, name: &Str, arrival: Arrival, lifetimes: &[Duration]) {
    let at = sandbox.elapsed();
    let before = matches!((&arrival, lifetimes), (Arrival::Manifest(_), [_, ..]))
        .then(|| sandbox.api.objects().pods.clone());

    let mut keys = Vec::new();
    let mut last_error = None;
    match arrival {
        // An arrival is load, which a recording does not list among the changes.
        Arrival::Manifest(text) => match apply(sandbox, &Edit::Apply { source: name.to_string(), text }) {
            Ok(outcome) if omits_workloads(&outcome) => fail(sandbox, at, &format!("{name}: {outcome}")),
            result => last_error = result.err(),
        },
        Arrival::Objects(mut objects) => {
            let completed = CompletedNodes::complete(&mut objects, sandbox.api.objects());
            if !completed.is_empty() {
                log(sandbox, at, format!("{name}: {completed}"));
            }

            for object in objects {
                keys.push(object.key());
                match sandbox.change(|api, now| api.apply(object, now)) {
                    // A full quota is an outcome of the scenario.
                    Err(error @ ApiError::Forbidden { .. }) => log(sandbox, at, format!("{name}: {error}")),
                    result => last_error = result.err().map(EditError::from).or(last_error),
                }
            }
        }
    }
    if let Some(error) = last_error {
        fail(sandbox, at, &format!("{name}: {error}"));
    }

    if lifetimes.is_empty() {
        return;
    }
    let Some(scenario) = &mut sandbox.scenario else { return };

    let pods = &sandbox.api.objects().pods;
    let created: Vec<&Arc<Pod>> = match &before {
        Some(before) => pods
            .changes_since(before)
            .filter_map(|change| change.new.filter(|new| change.old.is_none_or(|old| old.uid() != new.uid())))
            .collect(),
        None => keys.iter().filter_map(|key| pods.get(key)).collect(),
    };

    for (pod, lifetime) in created.into_iter().zip(lifetimes.iter().cycle()) {
        scenario.waiting.insert(pod.uid().clone(), *lifetime);
        scenario.start_lifetime(pod, sandbox.now);
    }
}

fn evaluate(sandbox: &mut Sandbox, expectation: &Expectation) {
    let at = sandbox.elapsed();
    let mismatch = check::check(&sandbox.api, sandbox.scheduler(), &expectation.condition).err();
    if let Some(scenario) = &mut sandbox.scenario {
        scenario.record_result(at, expectation.line, mismatch);
    }
}

fn log(sandbox: &mut Sandbox, at: Duration, text: impl Into<Str>) {
    if let Some(scenario) = &mut sandbox.scenario {
        scenario.append_log(at, text, false);
    }
}

/// Records a step or an arrival that was not carried out, or only in part.
fn fail(sandbox: &mut Sandbox, at: Duration, text: &str) {
    let Some(scenario) = &mut sandbox.scenario else { return };
    scenario.n_failed_steps += 1;
    scenario.append_log(at, text, true);

    if scenario.n_failed_steps <= MAX_STEP_WARNINGS {
        let source = scenario.plan.name.to_string();
        let message = format!("at {}, {text}", human_duration(at));
        sandbox.inventory_mut().ignored.insert(IgnoredInput { part: InputPart::Step, source, message });
    }
}
