//! Tests for a pod's history: queueing hints since its last attempt, what triggered each attempt and how
//! attempts differed, and what is awaited or assumed during binding.

use std::sync::Arc;

use schedscope_analysis::traces;
use schedscope_analysis::traces::{DecisionMode, EventLine};
use schedscope_api::Duration;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{apply, build, drain, node, node_of, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::pod_log::PodLog;
use schedscope_scheduler::queue::QueueMove;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;

use crate::support::{assert_starts_with, drained, key};

fn view(sandbox: &Sandbox) -> View {
    sandbox.scheduler().view()
}

fn log(sandbox: &Sandbox, name: &str) -> Arc<PodLog> {
    Arc::clone(view(sandbox).pod_logs.get(&key(name)).expect("a log of the pod"))
}

fn last_event(sandbox: &Sandbox, name: &str) -> EventLine {
    traces::since_last_attempt(&view(sandbox), &log(sandbox, name)).pop().expect("an event")
}

/// Returns each plugin's queueing hint as `plugin hint: reason`.
fn hints(line: &EventLine) -> Vec<String> {
    line.hints.iter().map(|(plugin, hint, reason)| format!("{plugin} {hint}: {reason}")).collect()
}

fn delete(sandbox: &mut Sandbox, name: &str) {
    sandbox.edit(&Edit::DeletePod(key(name))).expect("a deletion");
}

fn bound_pod(name: &str, cpu: &str, node: &str) -> String {
    pod(name, cpu, "", &format!(", nodeName: {node}, terminationGracePeriodSeconds: 0"))
}

#[test]
fn rejected_pod_logs_why_each_event_did_or_did_not_requeue_it() {
    let manifest = node("a", "1") + &bound_pod("filler", "1", "a") + &pod("p", "1", "", "");
    let mut sandbox = drained(&manifest);
    let description = traces::describe_pod(&view(&sandbox), &key("p"), DecisionMode::Applied).unwrap();
    assert_starts_with(&description.next, "Can be requeued by: deletion of a scheduled pod");
    assert!(description.next.contains("the flush in"), "{}", description.next);
    assert_eq!(last_event(&sandbox, "p").text, "back to unschedulablePods after the attempt");

    // This node is too small even when empty.
    apply(&mut sandbox, &node("small", "500m"));
    let line = last_event(&sandbox, "p");
    assert_eq!((line.text.as_str(), line.has_moved), ("NodeAdd small: stayed", false));
    assert_eq!(hints(&line), ["NodeResourcesFit Skip: the requests exceed the node's allocatable"]);
    // Consecutive events of the same kind are merged.
    apply(&mut sandbox, &node("smaller", "400m"));
    assert_eq!(last_event(&sandbox, "p").text, "NodeAdd 2 times, last smaller: stayed");

    delete(&mut sandbox, "filler");
    let line = last_event(&sandbox, "p");
    assert_eq!(
        (line.text.as_str(), line.has_moved),
        ("AssignedPodDelete default/filler: moved to backoffQ", true)
    );
    assert_eq!(hints(&line), ["NodeResourcesFit Queue: a scheduled pod was deleted, freeing its resources"]);

    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "p"), "a");
    let log = log(&sandbox, "p");
    let numbers: Vec<u64> = log.attempts.iter().map(|attempt| attempt.number).collect();
    assert_eq!(numbers, [1, 2]);
    let (attempt, before) = traces::attempt_and_previous(&log, 2).expect("the second attempt");
    let description = traces::describe_attempt(attempt, before);
    assert_eq!(
        description.trigger,
        "AssignedPodDelete default/filler (Queue by NodeResourcesFit); popped from backoffQ, since activeQ was empty"
    );
    assert_eq!(
        description
            .differences
            .iter()
            .map(|difference| (&*difference.text, difference.is_now_feasible))
            .collect::<Vec<_>>(),
        [
            ("1 node: a Insufficient cpu (NodeResourcesFit) -> fits", true),
            (
                "new: small Insufficient cpu (NodeResourcesFit), smaller Insufficient cpu (NodeResourcesFit)",
                false
            ),
        ]
    );
}

#[test]
fn rejecting_plugins_list_their_registered_events() {
    let sandbox = drained(&(node("a", "1") + &pod("p", "2", "", "")));
    let view = view(&sandbox);
    let registered_events = traces::registered_events(&view, &view.unschedulable_pods[0]);
    let fit = &registered_events[0];
    assert_eq!(&*fit.plugin, "NodeResourcesFit");
    // UpdateNodeTaint is added for every plugin that registers node additions.
    let expected = ["Node Add|UpdateNodeAllocatable|UpdateNodeTaint", "Pod Delete|UpdatePodScaleDown"];
    for events in expected {
        assert!(fit.events.contains(&events.to_owned()), "{:?}", fit.events);
    }
}

#[test]
fn in_flight_event_is_labeled_as_such() {
    let manifest = node("a", "1") + &bound_pod("filler", "1", "a") + &pod("p", "1", "", "");
    let mut sandbox = sandbox(&manifest);
    while sandbox.scheduler().next_cycle_phase() != Some(Phase::PostFilter) {
        assert!(sandbox.step_phase());
    }
    delete(&mut sandbox, "filler");
    while sandbox.scheduler().is_in_cycle() {
        assert!(sandbox.step_phase());
    }
    let line = last_event(&sandbox, "p");
    assert_eq!(line.text, "AssignedPodDelete default/filler during the attempt: moved to backoffQ");
    drain(&mut sandbox);
    let log = log(&sandbox, "p");
    let trigger = log.attempts.back().and_then(|attempt| attempt.triggered_by.clone()).expect("a cause");
    assert_eq!(trigger.object, Some(key("filler")));
}

#[test]
fn pod_log_requires_tracing_and_is_dropped_with_the_pod() {
    let manifest = node("a", "1") + &pod("p", "2", "", "");
    let untraced = SchedulerOptions { is_tracing: false, ..SchedulerOptions::default() };
    let mut untraced = build(&manifest, None, &Calls::default(), untraced);
    drain(&mut untraced);
    assert!(view(&untraced).pod_logs.is_empty());
    let mut sandbox = drained(&manifest);
    assert_eq!(view(&sandbox).pod_logs.len(), 1);
    delete(&mut sandbox, "p");
    assert!(view(&sandbox).pod_logs.is_empty());
}

#[test]
fn pod_log_is_bounded_and_counts_dropped_attempts() {
    let mut sandbox = sandbox(&(node("a", "1") + &pod("p", "2", "", "")));
    for _ in 0..20 {
        drain(&mut sandbox);
        // A taint change requeues pods rejected by any plugin that registers node additions.
        for taint in ["t=x:PreferNoSchedule", "t:PreferNoSchedule-"] {
            let edit = Edit::Taint { node: "a".into(), taint: taint.to_owned() };
            sandbox.edit(&edit).expect("an edit");
        }
    }
    drain(&mut sandbox);
    let log = log(&sandbox, "p");
    assert_eq!((log.attempts.len(), log.n_older_attempts), (12, 9));
    // Identical verdicts share one allocation.
    let verdicts: Vec<_> = log.attempts.iter().filter_map(|attempt| attempt.verdicts.as_ref()).collect();
    assert!(verdicts.windows(2).all(|pair| Arc::ptr_eq(&pair[0].nodes, &pair[1].nodes)));
    // The log holds only queue moves of this pod. Moves before the last attempt are dropped.
    assert!(log.moves.iter().all(|moved| matches!(
        &moved.entry,
        QueueMove::Entered { pod, .. } | QueueMove::HintsEvaluated { pod, .. } if *pod.name == *"p"
    )));
}

const CLASS: &str = "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: slow}, provisioner: \
                     csi.example.com, volumeBindingMode: WaitForFirstConsumer}\n---\n";

fn claim(name: &str, size: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: {name}}}, spec: {{storageClassName: slow, \
         accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {size}}}}}}}}}\n---\n"
    )
}

/// Returns a sandbox with a pod that needs two volumes, run through Reserve or into PreBind. No controller
/// binds or provisions them.
fn waiting_for_volumes(until: Phase) -> Sandbox {
    let volume = "{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {storageClassName: slow, \
                  accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /x}}, status: {phase: Available}}\n---\n";
    let volumes = ", volumes: [{name: a, persistentVolumeClaim: {claimName: data}}, {name: b, \
                   persistentVolumeClaim: {claimName: logs}}]";
    let manifest =
        [node("a", "4"), CLASS.to_owned(), volume.to_owned(), claim("data", "9Gi"), claim("logs", "1Gi")];
    let mut sandbox = sandbox(&(manifest.concat() + &pod("p", "1", "", volumes)));
    if until == Phase::Reserve {
        while sandbox.scheduler().next_cycle_phase() != Some(Phase::Permit) {
            assert!(sandbox.step_phase());
        }
    } else {
        drain(&mut sandbox);
    }
    sandbox
}

#[test]
fn binding_reports_pending_volumes_and_its_deadline() {
    let mut sandbox = waiting_for_volumes(Phase::PreBind);
    let second = Duration::from_secs(1);
    let now = sandbox.now();
    sandbox.advance_to(now.saturating_add(second), |_| true);
    let view = view(&sandbox);
    let row = &view.binding[0];
    assert_eq!(row.phase, Phase::PreBind);
    let wait = &row.waits[0];
    assert_eq!(wait.plugin, "VolumeBinding");
    assert_eq!(
        wait.operations,
        ["claim default/logs to be bound to disk", "volume provisioning for claim default/data"]
    );
    // bindTimeoutSeconds is 600 by default, and the bindings are polled once a second.
    let left = wait.until.map(|until| until.saturating_since(view.now));
    assert_eq!(left, Some(Duration::from_secs(599)));
    assert_eq!(wait.next_poll.map(|at| at.saturating_since(view.now)), Some(second));
}

#[test]
fn assumed_volumes_are_shown_until_a_watch_confirms_them() {
    let sandbox = waiting_for_volumes(Phase::Reserve);
    let assumed: Vec<String> = view(&sandbox)
        .assumptions
        .iter()
        .map(|assumption| format!("{} {} {}", assumption.kind, assumption.object, assumption.change))
        .collect();
    assert_eq!(
        assumed,
        [
            "PersistentVolume disk bound to claim default/logs",
            "PersistentVolumeClaim default/data to be provisioned on a",
        ]
    );
    assert!(view(&waiting_for_volumes(Phase::PreBind)).assumptions.is_empty(), "all is written and reported");
}
