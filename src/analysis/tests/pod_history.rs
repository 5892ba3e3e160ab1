//! Tests for a pod's history: queueing hints since its last attempt, what triggered each attempt and how
//! attempts differed, and what is awaited or assumed during binding.

use std::sync::Arc;

use schedscope_analysis::explain;
use schedscope_analysis::explain::EventLine;
use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::simulator::Simulator;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{apply, build, drain, node, node_of, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::pod_log::PodLog;
use schedscope_scheduler::queue::QueueMove;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;

fn view(simulator: &Simulator) -> View {
    simulator.scheduler().view()
}

fn log(simulator: &Simulator, name: &str) -> Arc<PodLog> {
    let key = NamespacedName::new("default", name);
    Arc::clone(view(simulator).pod_logs.get(&key).expect("a log of the pod"))
}

fn since(simulator: &Simulator, name: &str) -> Vec<EventLine> {
    explain::since_last_attempt(&log(simulator, name))
}

fn last(simulator: &Simulator, name: &str) -> EventLine {
    since(simulator, name).pop().expect("an event")
}

/// Returns each plugin's queueing hint as `plugin hint: reason`.
fn answers(line: &EventLine) -> Vec<String> {
    line.answers.iter().map(|(plugin, answer, reason)| format!("{plugin} {answer}: {reason}")).collect()
}

fn delete(simulator: &mut Simulator, name: &str) {
    let key = NamespacedName::new("default", name);
    simulator.edit(&Edit::DeletePod(key)).expect("a deletion");
}

fn placed(name: &str, cpu: &str, node: &str) -> String {
    pod(name, cpu, "", &format!(", nodeName: {node}, terminationGracePeriodSeconds: 0"))
}

#[test]
fn rejected_pod_logs_why_each_event_did_or_did_not_requeue_it() {
    let manifest = node("a", "1") + &placed("filler", "1", "a") + &pod("p", "1", "", "");
    let mut simulator = sandbox(&manifest);
    drain(&mut simulator);
    let story = explain::pod_story(&view(&simulator), &NamespacedName::new("default", "p")).unwrap();
    assert!(story.next.starts_with("Can be requeued by: deletion of a scheduled pod"), "{}", story.next);
    assert!(story.next.contains("the flush in"), "{}", story.next);
    assert_eq!(last(&simulator, "p").text, "back to unschedulablePods after the attempt");

    // This node is too small even when empty.
    apply(&mut simulator, &node("small", "500m"));
    let line = last(&simulator, "p");
    assert_eq!((line.text.as_str(), line.has_moved), ("NodeAdd small: stayed", false));
    assert_eq!(answers(&line), ["NodeResourcesFit Skip: the requests exceed the node's allocatable"]);
    // Consecutive events of the same kind are merged.
    apply(&mut simulator, &node("smaller", "400m"));
    assert_eq!(last(&simulator, "p").text, "NodeAdd 2 times, last smaller: stayed");

    delete(&mut simulator, "filler");
    let line = last(&simulator, "p");
    assert_eq!(
        (line.text.as_str(), line.has_moved),
        ("AssignedPodDelete default/filler: moved to backoffQ", true)
    );
    assert_eq!(
        answers(&line),
        ["NodeResourcesFit Queue: a scheduled pod was deleted, freeing its resources"]
    );

    drain(&mut simulator);
    assert_eq!(node_of(&simulator, "p"), "a");
    let log = log(&simulator, "p");
    let numbers: Vec<u64> = log.attempts.iter().map(|attempt| attempt.number).collect();
    assert_eq!(numbers, [1, 2]);
    let (attempt, before) = explain::attempt_of(&log, 2).expect("the second attempt");
    let story = explain::describe_attempt(attempt, before);
    assert_eq!(
        story.why,
        "AssignedPodDelete default/filler (Queue by NodeResourcesFit); popped from backoffQ, since activeQ was empty"
    );
    assert_eq!(
        story.differences,
        [
            "1 node: a Insufficient cpu (NodeResourcesFit) -> fits",
            "new: small Insufficient cpu (NodeResourcesFit), smaller Insufficient cpu (NodeResourcesFit)",
        ]
    );
}

#[test]
fn rejecting_plugins_list_their_registered_events() {
    let mut simulator = sandbox(&(node("a", "1") + &pod("p", "2", "", "")));
    drain(&mut simulator);
    let view = view(&simulator);
    let registered_events = explain::registered_events(&view, &view.unschedulable_pods[0]);
    let of_fit = &registered_events[0];
    assert_eq!(&*of_fit.plugin, "NodeResourcesFit");
    // UpdateNodeTaint is added for every plugin that registers node additions.
    let expected = ["Node Add|UpdateNodeAllocatable|UpdateNodeTaint", "Pod Delete|UpdatePodScaleDown"];
    for events in expected {
        assert!(of_fit.events.contains(&events.to_owned()), "{:?}", of_fit.events);
    }
}

#[test]
fn in_flight_event_is_labeled_as_such() {
    let manifest = node("a", "1") + &placed("filler", "1", "a") + &pod("p", "1", "", "");
    let mut simulator = sandbox(&manifest);
    while simulator.scheduler().next_cycle_phase() != Some(Phase::PostFilter) {
        assert!(simulator.step_phase());
    }
    delete(&mut simulator, "filler");
    while simulator.scheduler().is_in_cycle() {
        assert!(simulator.step_phase());
    }
    let line = last(&simulator, "p");
    assert_eq!(line.text, "AssignedPodDelete default/filler during the attempt: moved to backoffQ");
    drain(&mut simulator);
    let log = log(&simulator, "p");
    let wake = log.attempts.back().and_then(|attempt| attempt.triggered_by.clone()).expect("a cause");
    assert_eq!(wake.object, Some(NamespacedName::new("default", "filler")));
}

#[test]
fn pod_log_requires_tracing_and_is_dropped_with_the_pod() {
    let manifest = node("a", "1") + &pod("p", "2", "", "");
    let blind = SchedulerOptions { is_tracing: false, ..SchedulerOptions::default() };
    let mut simulator = build(&manifest, None, &Calls::default(), blind);
    drain(&mut simulator);
    assert!(view(&simulator).pod_logs.is_empty());
    let mut simulator = sandbox(&manifest);
    drain(&mut simulator);
    assert_eq!(view(&simulator).pod_logs.len(), 1);
    delete(&mut simulator, "p");
    assert!(view(&simulator).pod_logs.is_empty());
}

#[test]
fn pod_log_is_bounded_and_counts_dropped_attempts() {
    let mut simulator = sandbox(&(node("a", "1") + &pod("p", "2", "", "")));
    for _ in 0..20 {
        drain(&mut simulator);
        // A taint change requeues pods rejected by any plugin that registers node additions.
        for taint in ["t=x:PreferNoSchedule", "t:PreferNoSchedule-"] {
            let edit = Edit::Taint { node: "a".into(), taint: taint.to_owned() };
            simulator.edit(&edit).expect("an edit");
        }
    }
    drain(&mut simulator);
    let log = log(&simulator, "p");
    assert_eq!((log.attempts.len(), log.n_older_attempts), (12, 9));
    // Identical verdicts share one allocation.
    let verdicts: Vec<_> = log.attempts.iter().filter_map(|attempt| attempt.verdicts.as_ref()).collect();
    assert!(verdicts.windows(2).all(|pair| Arc::ptr_eq(&pair[0].nodes, &pair[1].nodes)));
    // The log holds only queue moves of this pod. Moves before the last attempt are dropped.
    assert!(log.moves.iter().all(|moved| matches!(
        &moved.entry,
        QueueMove::Entered { pod, .. } | QueueMove::Judged { pod, .. } if *pod.name == *"p"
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
fn waiting_for_volumes(until: Phase) -> Simulator {
    let volume = "{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {storageClassName: slow, \
                  accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /x}}, status: {phase: Available}}\n---\n";
    let volumes = ", volumes: [{name: a, persistentVolumeClaim: {claimName: data}}, {name: b, \
                   persistentVolumeClaim: {claimName: logs}}]";
    let manifest =
        [node("a", "4"), CLASS.to_owned(), volume.to_owned(), claim("data", "9Gi"), claim("logs", "1Gi")];
    let mut simulator = sandbox(&(manifest.concat() + &pod("p", "1", "", volumes)));
    if until == Phase::Reserve {
        while simulator.scheduler().next_cycle_phase() != Some(Phase::Permit) {
            assert!(simulator.step_phase());
        }
    } else {
        drain(&mut simulator);
    }
    simulator
}

#[test]
fn binding_reports_pending_volumes_and_its_deadline() {
    let mut simulator = waiting_for_volumes(Phase::PreBind);
    let second = Duration::from_secs(1);
    let now = simulator.now();
    simulator.advance_to(now.saturating_add(second), |_| true);
    let view = view(&simulator);
    let row = &view.binding[0];
    assert_eq!(row.phase, Phase::PreBind);
    let wait = &row.waits[0];
    assert_eq!(wait.plugin, "VolumeBinding");
    assert_eq!(
        wait.what,
        ["claim default/logs to be bound to disk", "volume provisioning for claim default/data"]
    );
    // bindTimeoutSeconds is 600 by default, and the bindings are polled once a second.
    let left = wait.until.map(|until| until.saturating_since(view.now));
    assert_eq!(left, Some(Duration::from_secs(599)));
    assert_eq!(wait.next_poll.map(|at| at.saturating_since(view.now)), Some(second));
}

#[test]
fn assumed_volumes_are_shown_until_a_watch_confirms_them() {
    let simulator = waiting_for_volumes(Phase::Reserve);
    let assumed: Vec<String> = view(&simulator)
        .assumptions
        .iter()
        .map(|assumption| format!("{} {} {}", assumption.kind, assumption.object, assumption.what))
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
