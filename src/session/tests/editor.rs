//! Tests for editing an object or the configuration as text, and for the retry that follows.

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::{Edit, EditNote, EditOutcome, EditTarget, EditableManifest};
use schedscope_sandbox::testkit::sandboxes::{drain, node, pod, sandbox};
use schedscope_sandbox::{Sandbox, sample};
use schedscope_session::{
    AnalysisCommand, Backend, CommandError, EditorCommand, NavigateCommand, NoticeLevel, Responder,
    RunCommand, SandboxBackend,
};

use crate::helpers::{assert_notice_starts_with, digest, notice, step_cycles};

const MISSPELLED: &str = ", nodeSelector: {kubernetes.io/hostname: nod-1}";

/// Returns a sandbox with the default controllers.
fn cluster(manifest: &str) -> Sandbox {
    let loaded = load(&[Source { name: "test".to_owned(), text: manifest.to_owned() }]).unwrap();
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, false);
    sandbox(manifest).with_controllers(Controllers::new(1).with_input(input))
}

/// Returns a session in which every pod has been attempted.
fn attempted(manifest: &str) -> SandboxBackend {
    let mut sandbox = cluster(&(node("node-1", "4") + manifest));
    drain(&mut sandbox);
    SandboxBackend::new(sandbox)
}

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

fn web() -> EditTarget {
    EditTarget::Pod(key("web"))
}

fn pod_in(session: &SandboxBackend, name: &str) -> Pod {
    Pod::clone(session.target().scheduler().objects().pods.get(&key(name)).unwrap())
}

fn open(session: &mut SandboxBackend, target: EditTarget) -> Result<EditableManifest, CommandError> {
    let (responder, mut response) = Responder::channel();
    session.command(EditorCommand::Open(target, responder));
    response.try_recv().unwrap()
}

/// Replaces the first `from` in the YAML of a target by `to`. Returns the name of the retried pod, or the error.
fn edit(session: &mut SandboxBackend, target: EditTarget, from: &str, to: &str) -> Result<String, String> {
    let EditableManifest { target, yaml, .. } = open(session, target).unwrap();
    assert!(yaml.contains(from), "{from:?} is not in:\n{yaml}");
    let (responder, mut response) = Responder::channel();
    session.command(EditorCommand::Apply {
        target,
        text: yaml.replacen(from, to, 1),
        selected: None,
        responder,
    });
    let result = response.try_recv().unwrap();
    result
        .map(|pod| pod.map(|pod| pod.name.to_string()).unwrap_or_default())
        .map_err(|error| error.to_string())
}

fn workload(kind: &str, spec: &str, pod_spec: &str) -> String {
    let group = if kind == "Job" { "batch" } else { "apps" };
    format!(
        "apiVersion: {group}/v1\nkind: {kind}\nmetadata: {{name: web}}\n\
         spec: {{selector: {{matchLabels: {{app: web}}}}{spec}, template: {{metadata: {{labels: {{app: web}}}}, \
         spec: {{containers: [{{name: c, image: i}}]{pod_spec}}}}}}}\n---\n"
    )
}

#[test]
fn corrected_pod_is_scheduled_at_once_on_a_branch_that_can_be_compared() {
    let mut session = SandboxBackend::new(cluster(
        &(node("node-1", "4") + &pod("web", "1", "", MISSPELLED) + &pod("zz-next", "1", "", "")),
    ));
    step_cycles(&mut session, 1);
    let before = digest(&session);
    assert_eq!(edit(&mut session, web(), "nod-1", "node-1").unwrap(), "web");
    assert_eq!(
        notice(&session),
        "web is bound to node-1, ahead of 1 queued pod; branch 1 (:compare): pod/web recreated"
    );
    assert!(!pod_in(&session, "zz-next").is_assigned(), "the edited pod goes ahead of the queue");

    session.command(AnalysisCommand::Compare(0, 1));
    let differences = &session.comparison().unwrap().1.difference.pods;
    let ends: Vec<_> =
        differences.iter().map(|it| (it.pod.clone(), it.ends.clone().map(|end| end.unwrap().node))).collect();
    assert_eq!(ends, [(key("web"), [None, Some(Str::from("node-1"))])]);

    let after = digest(&session);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(NavigateCommand::ToBranch(1));
    assert_eq!(digest(&session), after);
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&session), before);
}

#[test]
fn applying_a_corrected_pod_puts_it_in_active_q() {
    let mut session = attempted(&pod("web", "1", "", MISSPELLED));
    let apply = |text: String| Edit::Apply { source: "web.yaml".to_owned(), text };
    session.command(apply(pod("web", "1", "", MISSPELLED)));
    assert_eq!(notice(&session), "pod/web unchanged");
    session.command(apply(pod("web", "1", "", &MISSPELLED.replace("nod-1", "node-1"))));
    assert_eq!(notice(&session), "pod/web replaced");
    step_cycles(&mut session, 1);
    assert_eq!(&*pod_in(&session, "web").spec.node_name, "node-1");
}

#[test]
fn an_edit_that_does_not_help_says_so() {
    let mut session = attempted(&pod("web", "1", "", MISSPELLED));
    edit(&mut session, web(), "nod-1", "nod-2").unwrap();
    assert_notice_starts_with(&session, "web is still Pending; branch 1");
    assert_eq!(session.notice().unwrap().level, NoticeLevel::Warning);
}

#[test]
fn retry_ahead_of_the_queue_is_a_warning() {
    let pods = pod("web", "1", "", MISSPELLED) + &pod("urgent", "4", "", ", priority: 5");
    let mut session = SandboxBackend::new(cluster(&(node("node-1", "4") + &pods)));
    edit(&mut session, web(), "nod-1", "node-1").unwrap();
    assert_notice_starts_with(&session, "web is bound to node-1, ahead of 1 queued pod; branch 1");
    assert_eq!(session.notice().unwrap().level, NoticeLevel::Warning);
}

#[test]
fn bound_pod_keeps_its_node_unless_an_immutable_field_changes() {
    let mut session =
        attempted(&(node("node-2", "16") + &pod("web", "1", ", labels: {tier: a}", ", nodeName: node-1")));
    assert!(open(&mut session, web()).unwrap().notes.contains(&EditNote::BoundTo("node-1".into())));
    let old = pod_in(&session, "web");
    assert_eq!(edit(&mut session, web(), "tier: a", "tier: b").unwrap(), "");
    let new = pod_in(&session, "web");
    assert_eq!((new.uid(), &new.spec, &new.status), (old.uid(), &old.spec, &old.status));
    assert_eq!(&*new.metadata.labels["tier"], "b");

    assert_eq!(edit(&mut session, web(), "cpu: \"1\"", "cpu: 8").unwrap(), "web");
    assert_eq!(&*pod_in(&session, "web").spec.node_name, "node-2");
}

#[test]
fn another_priority_class_changes_the_priority() {
    let class = |name: &str, value: i32| {
        format!(
            "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {{name: {name}}}\nvalue: {value}\n---\n"
        )
    };
    let pods = pod("batch", "4", "", ", nodeName: node-1, priority: 5")
        + &pod("web", "4", "", ", priorityClassName: low");
    let mut session = attempted(&(class("low", 1) + &class("high", 9) + &pods));
    edit(&mut session, web(), "priorityClassName: low", "priorityClassName: high").unwrap();
    assert_eq!(pod_in(&session, "web").priority(), 9);
    assert_notice_starts_with(&session, "web is nominated for node-1");
}

#[test]
fn edit_in_the_middle_of_a_cycle_is_seen_by_the_retry() {
    let mut session = SandboxBackend::new(cluster(&(node("node-1", "4") + &pod("web", "6", "", ""))));
    // Pop, PreFilter and Filter.
    (0..3).for_each(|_| session.command(RunCommand::StepPhase));
    assert!(session.target().scheduler().is_in_cycle());
    edit(&mut session, EditTarget::Node("node-1".into()), "cpu: \"4\"", "cpu: 8").unwrap();
    assert_notice_starts_with(&session, "web is bound to node-1");
}

#[test]
fn node_edit_retries_a_pod_that_it_requeues() {
    let pods = pod("web", "1", "", ", nodeSelector: {disk: ssd}") + &pod("zz-huge", "64", "", "");
    let mut session = attempted(&pods);
    let label = "kubernetes.io/hostname: node-1";
    let retried =
        edit(&mut session, EditTarget::Node("node-1".into()), label, &format!("{label}\n    disk: ssd"));
    assert_eq!(retried.unwrap(), "web");
    assert_eq!(notice(&session), "web is bound to node-1; branch 1 (:compare): node/node-1 edited");
}

#[test]
fn corrected_template_of_every_kind_gets_a_pod_scheduled() {
    for (kind, spec, restart) in [
        ("Deployment", ", replicas: 3", ""),
        ("ReplicaSet", ", replicas: 2", ""),
        ("StatefulSet", ", replicas: 2", ""),
        ("Job", "", ", restartPolicy: Never"),
    ] {
        let mut session = attempted(&workload(kind, spec, &format!("{MISSPELLED}{restart}")));
        let pending = session.target().scheduler().objects().pods.keys().next().unwrap().clone();
        let target = open(&mut session, EditTarget::WorkloadOf(pending)).unwrap().target;
        assert_eq!(target, EditTarget::workload(WorkloadKind::from_name(kind).unwrap(), key("web")));
        let retried = edit(&mut session, target, "nod-1", "node-1").unwrap();
        assert_eq!(&*pod_in(&session, &retried).spec.node_name, "node-1", "{kind}: {}", notice(&session));
    }
}

#[test]
fn job_that_is_inferred_from_its_pod_can_be_edited() {
    let owner =
        ", ownerReferences: [{apiVersion: batch/v1, kind: Job, name: train, uid: u, controller: true}]";
    let mut session = attempted(&pod("train-0", "1", owner, MISSPELLED));
    let retried = edit(&mut session, EditTarget::WorkloadOf(key("train-0")), "nod-1", "node-1").unwrap();
    assert_eq!(
        notice(&session),
        format!(
            "{retried} is bound to node-1; branch 1 (:compare): job/train recreated. Verdict ROLLS OUT: job/train finishes."
        )
    );
}

#[test]
fn scaling_a_workload_in_the_editor_starts_no_rollout() {
    let mut session = attempted(&workload("Deployment", ", replicas: 1", ""));
    let target = EditTarget::Workload { kind: WorkloadKind::Deployment, namespace: None, name: "web".into() };
    edit(&mut session, target, "replicas: 1", "replicas: 2").unwrap();
    let objects = session.target().scheduler().objects();
    assert_eq!((objects.replica_sets.len(), objects.pods.len()), (1, 2));
    assert!(objects.pods.values().all(|pod| pod.is_assigned()));
}

#[test]
fn pod_without_a_workload_is_edited_itself() {
    let mut session = attempted(&pod("web", "1", "", ""));
    assert_eq!(open(&mut session, EditTarget::WorkloadOf(key("web"))).unwrap().target, web());
    let error = open(&mut session, EditTarget::Pod(key("db"))).unwrap_err();
    assert_eq!(error.to_string(), "pods \"db\" not found");
}

#[test]
fn configuration_shows_the_current_weights_and_earlier_edits() {
    let mut session = attempted(&pod("web", "1", "", MISSPELLED));
    session.command(Edit::Weight { plugin: "ImageLocality".into(), weight: 77 });
    let yaml = open(&mut session, EditTarget::Configuration).unwrap().yaml;
    let disabled = " filter: {disabled: [{name: NodeAffinity}]}";
    assert_eq!(edit(&mut session, EditTarget::Configuration, " filter: {}", disabled).unwrap(), "web");
    assert_notice_starts_with(&session, "web is bound to node-1; branch 1");
    assert!(
        session
            .target()
            .scheduler()
            .weights()
            .any(|score| (score.plugin, score.weight) == ("ImageLocality", 77))
    );
    assert!(!open(&mut session, EditTarget::Configuration).unwrap().yaml.contains(" filter: {}"));
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(open(&mut session, EditTarget::Configuration).unwrap().yaml, yaml);
}

#[test]
fn invalid_or_equivalent_text_changes_nothing() {
    let mut session = attempted(&(pod("web", "1", "", MISSPELLED) + &workload("Deployment", "", "")));
    let before = (digest(&session), session.position());
    let deployment = EditTarget::workload(WorkloadKind::Deployment, key("web"));
    for (target, from, to, expected) in [
        (
            web(),
            "nodeSelector:",
            "nodeSelecter:",
            "spec.nodeSelecter: unknown field (did you mean \"nodeSelector\"?)",
        ),
        (web(), "cpu: \"1\"", "cpu: lots", "spec.containers[0].resources.requests.cpu"),
        (web(), "name: web", "name: db", "must contain only pod default/web"),
        (web(), "apiVersion: v1", &format!("{}apiVersion: v1", node("node-9", "1")), "must contain only pod"),
        (web(), "name: web", "name: web\n  labels: {a b: c}", "metadata.labels: Invalid value: \"a b\""),
        (web(), "priority: 0", "priorityClassName: gold", "no PriorityClass with name gold"),
        (web(), "spec:", "spec: [", "the edited file:"),
        (deployment.clone(), "app: web", "app: db", "`selector` does not match"),
        (
            deployment,
            "matchLabels:",
            "matchExpressions: [{key: app, operator: Exists}]\n    matchLabels:",
            "immutable",
        ),
        (EditTarget::Configuration, "ImageLocality", "Missing", "unknown plugin \"Missing\""),
    ] {
        let error = edit(&mut session, target, from, to).unwrap_err();
        assert!(error.contains(expected), "{to}: {error}");
    }
    assert_eq!(edit(&mut session, web(), "cpu: \"1\"", "cpu: '1'").unwrap(), "");
    assert_eq!(notice(&session), "no changes made");
    assert_eq!((digest(&session), session.position()), before);
}

/// Values that YAML or the removal of empty fields could change.
const AMBIGUOUS: &str = r#"
apiVersion: v1
kind: Pod
metadata:
  name: "010"
  labels: {a: "yes", b: "", c: "1e3", d: "null"}
  annotations: {text: "two\nlines # \e[2J \u202e", kubectl.kubernetes.io/last-applied-configuration: hunter2}
spec:
  terminationGracePeriodSeconds: 0
  hostUsers: false
  nodeSelector: {role: ""}
  tolerations: [{operator: Exists, tolerationSeconds: 0}]
  topologySpreadConstraints: [{maxSkew: 1, topologyKey: z, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}]
  affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{}]}}}
  volumes: [{name: v, emptyDir: {}}]
  containers: [{name: c, image: i, resources: {requests: {cpu: "0", memory: 1126400m}}}]
---
"#;

#[test]
#[ignore = "slow"]
fn yaml_of_every_object_round_trips() {
    let ambiguous = AMBIGUOUS.to_owned() + &workload("StatefulSet", ", replicas: 0", "");
    let dump = include_str!("../../../tests/cli/dumps/shop.yaml");
    for manifest in [&ambiguous, sample::TEXT, sample::WORKLOADS_TEXT, dump] {
        let mut sandbox = cluster(manifest);
        let objects = sandbox.api().objects();
        let pods = objects.pods.keys().cloned();
        let mut targets: Vec<EditTarget> =
            pods.flat_map(|key| [EditTarget::Pod(key.clone()), EditTarget::WorkloadOf(key)]).collect();
        targets.extend(objects.nodes.keys().map(|key| EditTarget::Node(key.name.clone())));
        let declared = sandbox.workloads().iter().filter(|it| it.is_simulated);
        targets.extend(declared.map(|it| EditTarget::workload(it.workload.kind(), it.workload.key())));
        for target in targets {
            let EditableManifest { target, yaml, .. } = sandbox.editable_manifest(&target).unwrap();
            assert!(!yaml.contains(['\x1b', '\u{202e}']) && !yaml.contains("hunter2"), "{yaml}");
            assert!(!yaml.contains(": null"), "{yaml}");
            let outcome = sandbox.edit(&Edit::Replace { target, text: yaml.clone() });
            assert_eq!(outcome, Ok(EditOutcome::Unchanged), "{yaml}");
        }
    }
}

#[test]
fn recreated_pod_differs_only_in_the_edited_field() {
    let mut session = attempted(AMBIGUOUS);
    let old = pod_in(&session, "010");
    edit(&mut session, EditTarget::Pod(key("010")), "maxSkew: 1", "maxSkew: 2").unwrap();
    let (new, mut expected) = (pod_in(&session, "010"), old.spec.clone());
    expected.topology_spread_constraints[0].max_skew = 2;
    assert_ne!(new.uid(), old.uid());
    assert_eq!(new.spec, expected);
    assert_eq!(
        (new.metadata.labels, new.metadata.annotations),
        (old.metadata.labels, old.metadata.annotations)
    );
}
