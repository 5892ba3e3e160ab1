//! Tests how the console shows pod history, devices, pending volumes and pod groups, using real sandbox runs.

use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{apply, build, drain, node, pod, sandbox};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::{SchedulerOptions, TieBreak};
use schedscope_tui::action::Action::{NextSection, Open};
use schedscope_tui::panes::cycle::CyclePane;
use schedscope_tui::panes::details::DetailsPane;
use schedscope_tui::panes::inspector::InspectorPane;
use schedscope_tui::panes::nodes::NodesPane;
use schedscope_tui::panes::queues::QueuesPane;
use schedscope_tui::panes::{CellKind, Outcome, Pane, Request, Subject};

use super::harness::{Screen, check};

fn screen(pane: impl Pane + 'static, simulator: &Sandbox, width: u16, height: u16) -> Screen {
    Screen::new(pane, simulator.scheduler().view(), width, height)
}

fn pod_subject(name: &str) -> Subject {
    Subject::Pod(NamespacedName::new("default", name))
}

fn cell(node: &str, plugin: &str) -> Subject {
    Subject::Cell { node: Str::from(node), plugin: Str::from(plugin), kind: CellKind::Filter }
}

fn advance(simulator: &mut Sandbox, seconds: u64) {
    let now = simulator.now();
    simulator.advance_to(now.saturating_add(Duration::from_secs(seconds)), |_| true);
}

/// Returns a sandbox in which a pod was rejected twice, with cluster events in between.
fn rejected() -> Sandbox {
    let filler = pod("filler", "1", "", ", nodeName: a, terminationGracePeriodSeconds: 0");
    let mut simulator = sandbox(&(node("a", "1") + &filler + &pod("cart-5", "1", "", "")));
    drain(&mut simulator);
    advance(&mut simulator, 3);
    apply(&mut simulator, &node("small", "500m"));
    advance(&mut simulator, 2);
    let taint = Edit::Taint { node: "small".into(), taint: "team=ml:PreferNoSchedule".to_owned() };
    simulator.edit(&taint).expect("an edit");
    drain(&mut simulator);
    advance(&mut simulator, 4);
    apply(&mut simulator, &node("smaller", "400m"));
    simulator
}

#[test]
fn opening_a_queued_pod_shows_its_history() {
    let simulator = rejected();
    let mut queues = screen(QueuesPane::new(), &simulator, 44, 20);
    queues.act(&[NextSection]);
    assert_eq!(queues.act(&[Open]), Outcome::Request(Request::OpenDetails(pod_subject("cart-5"))));
    check!(
        "pod_history_80x24",
        screen(DetailsPane::new(), &simulator, 80, 40).selecting(pod_subject("cart-5"))
    );
    check!(
        "pod_history_narrow_ascii",
        screen(DetailsPane::new(), &simulator, 40, 60).selecting(pod_subject("cart-5")).ascii()
    );
    check!(
        "pod_history_attempt",
        screen(DetailsPane::new(), &simulator, 80, 16).selecting(Subject::Attempt(2))
    );
}

const DEVICES: &str = r#"
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu}
spec: {selectors: [{cel: {expression: 'device.driver == "gpu.example.com"'}}]}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: a}
spec:
  driver: gpu.example.com
  nodeName: a
  pool: {name: a, generation: 1, resourceSliceCount: 1}
  devices:
  - {name: g0, attributes: {model: {string: big}}}
  - {name: g1, attributes: {model: {string: small}}}
  - {name: g2, attributes: {model: {string: big}}, taints: [{key: broken, value: 'yes', effect: NoSchedule}]}
  - {name: g3}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: first}
spec: {devices: {requests: [{name: gpu, exactly: {deviceClassName: gpu, count: 1}}]}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: second}
spec:
  devices:
    requests:
    - name: gpu
      exactly:
        deviceClassName: gpu
        count: 1
        selectors: [{cel: {expression: 'device.attributes["gpu.example.com"].model == "big"'}}]
---
"#;

#[test]
fn a_cell_of_dynamic_resources_is_a_table_of_requests_and_devices() {
    let with = |claim: &str| format!(", resourceClaims: [{{name: r, resourceClaimName: {claim}}}]");
    let pods = pod("train-0", "1", "", &with("first")) + &pod("train-1", "1", "", &with("second"));
    let mut simulator = sandbox(&(node("a", "4") + DEVICES + &pods));
    drain(&mut simulator);
    let subject = || cell("a", "DynamicResources");
    check!("devices_80x24", screen(DetailsPane::new(), &simulator, 80, 36).selecting(subject()));
    check!(
        "devices_narrow_ascii",
        screen(DetailsPane::new(), &simulator, 38, 60).selecting(subject()).ascii()
    );
}

const VOLUMES: &str = "
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: slow}, provisioner: csi.example.com, volumeBindingMode: WaitForFirstConsumer}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {storageClassName: slow, accessModes: [ReadWriteOnce], resources: {requests: {storage: 9Gi}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: logs}, spec: {storageClassName: slow, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {storageClassName: slow, accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, hostPath: {path: /x}}, status: {phase: Available}}
---
";

#[test]
fn pending_volumes_show_assumptions_and_the_deadline() {
    let volumes = ", volumes: [{name: a, persistentVolumeClaim: {claimName: data}}, {name: b, \
                   persistentVolumeClaim: {claimName: logs}}]";
    let mut simulator = sandbox(&(node("a", "4") + VOLUMES + &pod("pg-0", "1", "", volumes)));
    while simulator.scheduler().next_cycle_phase() != Some(Phase::Permit) {
        assert!(simulator.step_phase());
    }
    assert!(simulator.step_phase());
    check!("waiting_assumed", screen(QueuesPane::new(), &simulator, 76, 10));

    let mut inspector = screen(InspectorPane::default(), &simulator, 100, 120);
    inspector.view.internals = Some(simulator.scheduler().internals().into());
    let inspector = inspector.text();
    for assumption in ["disk bound to claim default/logs", "data to be provisioned on a"] {
        assert!(inspector.contains(assumption), "{inspector}");
    }

    drain(&mut simulator);
    advance(&mut simulator, 5);
    let queues = screen(QueuesPane::new(), &simulator, 76, 11).text();
    assert!(queues.contains("VolumeBinding, timeout in 9m55s"), "{queues}");
    let single_list = screen(QueuesPane::new(), &simulator, 76, 6).text();
    assert!(single_list.contains("9m55s"), "{single_list}");

    check!("waiting_for_volumes", screen(QueuesPane::new(), &simulator, 76, 8));
    check!("waiting_for_volumes_narrow", screen(QueuesPane::new(), &simulator, 30, 8).ascii());
    check!(
        "details_waiting_for_volumes",
        screen(DetailsPane::new(), &simulator, 76, 16).selecting(pod_subject("pg-0"))
    );
}

/// Returns a sandbox with a gang of four pods (`minCount` 3) that must fit in one of two zones.
fn gang() -> Sandbox {
    let in_zone = |name: &str, cpu: &str, zone: &str| {
        node(name, cpu).replacen("labels: {", &format!("labels: {{zone: {zone}, "), 1)
    };
    let group = "{apiVersion: scheduling.k8s.io/v1alpha2, kind: PodGroup, metadata: {name: train}, spec: \
                 {schedulingPolicy: {gang: {minCount: 3}}, schedulingConstraints: {topology: [{key: zone}]}}}\n---\n";
    let worker = |n: u32| pod(&format!("w{n}"), "2", "", ", schedulingGroup: {podGroupName: train}");
    let nodes = in_zone("a", "4", "east") + &in_zone("b", "2", "east") + &in_zone("c", "2", "west");
    let manifest = nodes + group + &(0..4).map(worker).collect::<String>();
    let gates = "GenericWorkload=true,GangScheduling=true,TopologyAwareWorkloadScheduling=true";
    let gates = FeatureGates::parse(gates).expect("gates");
    let options = SchedulerOptions { gates, tie_break: TieBreak::ByName, ..SchedulerOptions::default() };
    build(&manifest, None, &Calls::default(), options)
}

#[test]
fn group_cycle_shows_placements_and_the_status_of_each_member() {
    let mut simulator = gang();
    let n_tried = |simulator: &Sandbox| {
        let group = simulator.scheduler().group_trace();
        let run = group.as_deref().and_then(|group| group.schedule_run()).cloned();
        run.and_then(|run| Some(run.placements.last()?.members.len())).unwrap_or_default()
    };
    while n_tried(&simulator) < 2 {
        assert!(simulator.step_phase());
    }
    check!("group_in_progress", screen(CyclePane::new(), &simulator, 78, 22));
    check!("group_in_progress_narrow", screen(CyclePane::new(), &simulator, 40, 14).ascii());
    // Finish only the group's cycle. The member that does not fit would be retried indefinitely.
    assert!(simulator.step_cycle());
    check!("group_scheduled", screen(CyclePane::new(), &simulator, 78, 22));
}

#[test]
fn long_pod_name_is_truncated_to_keep_priority_and_attempt_visible() {
    let long = "a-very-long-name-of-a-pod-that-the-user-has-thought-up-for-a-deployment-5d8f7c9b6-x2x4z";
    let mut simulator = sandbox(&(node("a", "1") + &pod(long, "2", "", "")));
    drain(&mut simulator);
    let mut cycle = screen(CyclePane::new(), &simulator, 60, 12);
    cycle.text();
    let text = cycle.text();
    let title = text.lines().next().unwrap_or_default();
    assert!(title.contains("…") && title.contains("prio 0") && title.contains("att. 1"), "{title}");
}

#[test]
fn the_title_of_the_nodes_counts_what_the_filter_shows() {
    let simulator = sandbox(&(node("a-1", "1") + &node("a-2", "1") + &node("b-1", "1")));
    let mut nodes = screen(NodesPane::new(), &simulator, 60, 12);
    nodes.pane.set_filter(Some("a-"));
    let text = nodes.text();
    assert!(text.lines().next().unwrap_or_default().contains("nodes 2 of 3"), "{text}");
}

#[test]
fn group_member_shows_its_status_while_another_member_is_tried() {
    let mut simulator = gang();
    let details = |simulator: &Sandbox, name: &str| {
        let mut screen = screen(DetailsPane::new(), simulator, 90, 12).selecting(pod_subject(name));
        screen.text()
    };
    while simulator.scheduler().view().cycle.is_none_or(|cycle| cycle.pod_key().name.as_ref() != "w1") {
        assert!(simulator.step_phase());
    }
    let text = details(&simulator, "w0");
    let line = "Being scheduled with its group default/train: in placement east it fits on a, waits for";
    assert!(text.contains(&line[..80]), "{text}");
    assert!(details(&simulator, "w3").contains("not evaluated yet"), "{}", details(&simulator, "w3"));
}
