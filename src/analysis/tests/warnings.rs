//! Tests for the warnings about incomplete input and the cluster's own verdict.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_analysis::Analysis as _;
use schedscope_analysis::cluster::recorded::{VerdictAgreement, VerdictDifference};
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::warnings::{
    Answer, Checked, LikelyReason, Severity, WarningSubject, Warnings, cluster_warnings, write_inconclusive,
    write_verdicts,
};
use schedscope_analysis::whatif::WhatIfQuery;
use schedscope_api::inventory::{Approximation, Coverage, Inventory, SchedulingEvent, SkippedObject};
use schedscope_api::{Kind, Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::parse;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

use crate::support::key;
use Severity::{Inconclusive, Note, Warning};

const CLAIM: &str = ", volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]";
const OWNER: &str =
    ", ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: db, uid: db, controller: true}]";
const TAINTED: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: gpu}\n\
    spec: {taints: [{key: gpu, effect: NoSchedule}]}\nstatus: {allocatable: {cpu: '8', pods: '110'}}\n---\n";
const NO_CPU: &str = "0/1 nodes are available: 1 Insufficient cpu.";

/// Returns the inventory of a snapshot in which all kinds but these are listed.
fn inventory(exceptions: &[(Kind, Coverage)]) -> Inventory {
    let listed = Kind::ALL.iter().map(|kind| (*kind, Coverage::Listed));
    let kinds: BTreeMap<Str, Coverage> = listed
        .chain(exceptions.iter().cloned())
        .map(|(kind, coverage)| (kind.as_str().into(), coverage))
        .collect();
    Inventory { is_snapshot: true, kinds, ..Inventory::default() }
}

fn snapshot(manifest: &str, exceptions: &[(Kind, Coverage)]) -> Sandbox {
    sandbox(manifest).with_inventory(inventory(exceptions))
}

/// Returns a pod that the cluster's scheduler rejected with `message`.
fn rejected(name: &str, cpu: &str, spec: &str, message: &str) -> String {
    let status = format!(
        "status: {{conditions: [{{type: PodScheduled, status: 'False', reason: Unschedulable, message: {message:?}, \
         lastTransitionTime: '2026-01-01T00:00:00Z'}}]}}\n---\n"
    );
    pod(name, cpu, "", spec).replace("---\n", &status)
}

fn run(mut sandbox: Sandbox) -> Warnings {
    let summary = run_until_idle(&mut sandbox);
    Answer::for_run(&sandbox, &summary.pods).warnings()
}

fn what_if(sandbox: &Sandbox, change: &str) -> Warnings {
    let edits = parse(&change.split(' ').collect::<Vec<_>>(), &|_| Ok(String::new())).unwrap();
    WhatIfQuery { edits }.run(sandbox, &JobHandle::default()).unwrap().warnings
}

fn is_unknown(warnings: &Warnings) -> bool {
    Checked::new((), warnings).verdict().is_none()
}

fn found(warnings: &Warnings) -> Vec<(Severity, &'static str, Vec<&str>)> {
    warnings.iter().map(|warning| (warning.severity, warning.code().into(), warning.kinds())).collect()
}

#[test]
fn missing_pods_can_reverse_a_fit_but_not_a_rejection() {
    let forbidden = [(Kind::Pod, Coverage::Namespaces(["default".into()].into()))];
    let fits = run(snapshot(&(node("a", "4") + &pod("web", "1", "", "")), &forbidden));
    assert_eq!(found(&fits), [(Inconclusive, "namespaces-missing", vec!["Pod"])]);
    let tainted = run(snapshot(&(TAINTED.to_owned() + &pod("web", "1", "", "")), &forbidden));
    assert_eq!(found(&tainted), [(Warning, "namespaces-missing", vec!["Pod"])]);
}

#[test]
fn missing_pods_can_satisfy_pod_affinity() {
    let affinity = ", affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
        [{topologyKey: kubernetes.io/hostname, namespaces: [db], labelSelector: {matchLabels: {app: db}}}]}}";
    let partial = [(Kind::Pod, Coverage::Namespaces(["default".into()].into()))];
    assert!(is_unknown(&run(snapshot(&(node("a", "4") + &pod("web", "1", "", affinity)), &partial))));
    assert!(!is_unknown(&run(snapshot(&(node("a", "4") + &pod("web", "5", "", affinity)), &partial))));
}

#[test]
fn missing_claim_decides_only_if_nothing_else_rejects_the_pod() {
    let absent = [(Kind::PersistentVolumeClaim, Coverage::Absent)];
    let claim = vec!["PersistentVolumeClaim"];
    let open = run(snapshot(&(node("a", "4") + &pod("db", "1", "", CLAIM)), &absent));
    assert_eq!(found(&open), [(Inconclusive, "kind-missing", claim.clone())]);
    let tainted = run(snapshot(&(TAINTED.to_owned() + &pod("db", "1", "", CLAIM)), &absent));
    assert_eq!(found(&tainted), [(Warning, "kind-missing", claim)]);
}

#[test]
fn claim_does_not_exist_if_claims_are_in_the_input_or_the_cluster_reports_it() {
    let present = [(Kind::PersistentVolumeClaim, Coverage::Present)];
    assert_eq!(found(&run(snapshot(&(node("a", "4") + &pod("db", "1", "", CLAIM)), &present))), []);
    let message = "0/1 nodes are available: persistentvolumeclaim \"data\" not found. preemption: 0/1 nodes are \
                   available: 1 Preemption is not helpful for scheduling.";
    let manifest = node("a", "4") + &rejected("db", "1", CLAIM, message);
    let warnings = run(snapshot(&manifest, &[(Kind::PersistentVolumeClaim, Coverage::Absent)]));
    assert_eq!((found(&warnings), warnings.verdicts()[0].agreement), (vec![], VerdictAgreement::Agrees));
}

#[test]
fn bound_claim_proves_that_its_volume_exists() {
    let claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data, annotations: \
        {pv.kubernetes.io/bind-completed: 'yes'}}\nspec: {volumeName: pv-1}\nstatus: {phase: Bound}\n---\n";
    let manifest = node("a", "4") + claim + &pod("db", "1", "", CLAIM);
    let warnings = run(snapshot(&manifest, &[(Kind::PersistentVolume, Coverage::Present)]));
    assert_eq!(found(&warnings), [(Inconclusive, "kind-missing", vec!["PersistentVolume"])]);
}

#[test]
fn missing_node_matters_only_for_pods_that_do_not_fit() {
    let cluster = node("a", "4") + &pod("old", "1", "", ", nodeName: b");
    let present = [(Kind::Node, Coverage::Present)];
    let large = run(snapshot(&(cluster.clone() + &pod("web", "5", "", "")), &present));
    assert_eq!(found(&large), [(Inconclusive, "kind-missing", vec!["Node"])]);
    let small = run(snapshot(&(cluster + &pod("web", "1", "", "")), &present));
    assert_eq!(found(&small), [(Severity::Detail, "kind-missing", vec!["Node"])]);
}

#[test]
fn object_that_a_change_deletes_is_not_missing_from_the_input() {
    let manifest = node("a", "4") + &node("b", "1") + &pod("db-0", "2", OWNER, ", nodeName: a");
    assert_eq!(found(&what_if(&snapshot(&manifest, &[(Kind::Node, Coverage::Present)]), "remove a")), []);
}

#[test]
fn absent_budgets_are_no_warning_and_forbidden_budgets_are_inconclusive() {
    let manifest = node("a", "4") + &node("b", "4") + &pod("db-0", "1", OWNER, ", nodeName: a");
    let budgets = vec!["PodDisruptionBudget"];
    let absent = snapshot(&manifest, &[(Kind::PodDisruptionBudget, Coverage::Absent)]);
    assert_eq!(found(&what_if(&absent, "drain a")), []);
    assert_eq!(found(&what_if(&absent, "cordon a")), []);
    let forbidden = snapshot(&manifest, &[(Kind::PodDisruptionBudget, Coverage::Forbidden)]);
    assert_eq!(found(&what_if(&forbidden, "drain a")), [(Inconclusive, "kind-forbidden", budgets)]);
}

#[test]
fn missing_owner_is_a_note() {
    let manifest = node("a", "4") + &node("b", "4") + &pod("db-0", "1", OWNER, ", nodeName: a");
    let warnings = what_if(&snapshot(&manifest, &[(Kind::StatefulSet, Coverage::Absent)]), "drain a");
    assert_eq!(found(&warnings), [(Severity::Detail, "owners-inferred", vec!["StatefulSet"])]);
}

#[test]
fn wordings_of_other_versions_agree() {
    let cluster = node("a", "1") + TAINTED;
    for message in [
        "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had taints that the pod didn't tolerate.",
        "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had taint {gpu: }, that the pod didn't tolerate.",
        "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint {gpu: }. preemption: 0/2 nodes \
         are available: 1 No preemption victims found for incoming pod, 1 Preemption is not helpful for scheduling..",
        "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) had untolerated taint(s). no new claims to \
         deallocate, preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling.",
    ] {
        let warnings = run(snapshot(&(cluster.clone() + &rejected("web", "2", "", message)), &[]));
        assert_eq!(
            (found(&warnings), warnings.verdicts()[0].agreement),
            (vec![], VerdictAgreement::Agrees),
            "{message}"
        );
    }
}

#[test]
fn nodes_that_pre_filter_excludes_agree_with_every_version() {
    let pinned = ", affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: \
        [{matchFields: [{key: metadata.name, operator: In, values: [a]}]}]}}}";
    for rest in
        ["", ", 1 node(s) didn't match node selector", ", 1 node(s) didn't satisfy plugin(s) [NodeAffinity]"]
    {
        let message = format!("0/2 nodes are available: 1 Insufficient cpu{rest}.");
        let manifest = node("a", "1") + &node("b", "4") + &rejected("agent", "2", pinned, &message);
        assert_eq!(
            run(snapshot(&manifest, &[])).verdicts()[0].agreement,
            VerdictAgreement::Agrees,
            "{message}"
        );
    }
}

#[test]
fn disagreement_has_its_likely_reason() {
    let counts = LikelyReason::NodeCount { recorded: 3, loaded: 1 };
    let unknown = LikelyReason::UnknownReason("license exhausted".to_owned());
    let other = LikelyReason::ChangeOrConfiguration;
    for (cpu, message, severity, difference, reason) in [
        ("1", NO_CPU, Inconclusive, VerdictDifference::Fits, other.clone()),
        (
            "1",
            "0/1 nodes are available: 1 license exhausted.",
            Inconclusive,
            VerdictDifference::Fits,
            unknown,
        ),
        ("5", "0/3 nodes are available: 3 Insufficient cpu.", Warning, VerdictDifference::NodeCount, counts),
        ("5", "0/1 nodes are available: 1 Insufficient memory.", Warning, VerdictDifference::Reasons, other),
    ] {
        let warnings = run(snapshot(&(node("a", "4") + &rejected("web", cpu, "", message)), &[]));
        let found: Vec<_> =
            warnings.iter().map(|warning| (warning.severity, warning.subject.clone())).collect();
        assert_eq!(found, [(severity, WarningSubject::Disagreement(difference, vec![reason]))], "{message}");
    }
}

#[test]
fn unexplained_rejection_of_a_pod_that_fits_may_be_a_stale_cache() {
    let suggests_restart = |message: &str| {
        let warnings = run(snapshot(&(node("a", "4") + &rejected("web", "1", "", message)), &[]));
        let remedy = warnings.iter().next().unwrap().remedy().unwrap();
        remedy.contains("restart of kube-scheduler")
    };
    assert!(suggests_restart(NO_CPU));
    assert!(!suggests_restart("0/1 nodes are available: 1 license exhausted."));
}

#[test]
fn preemption_that_the_cluster_denies_is_a_disagreement() {
    let cluster = node("a", "4") + &pod("low", "4", "", ", nodeName: a");
    let message = format!(
        "{NO_CPU} preemption: 0/1 nodes are available: 1 No preemption victims found for incoming pod."
    );
    let warnings = run(snapshot(&(cluster + &rejected("web", "1", ", priority: 10", &message)), &[]));
    assert_eq!(warnings.verdicts()[0].agreement, VerdictAgreement::Disagrees(VerdictDifference::Preempts));
    assert!(is_unknown(&warnings));
}

#[test]
fn age_is_that_of_the_event_and_relative_to_the_snapshot() {
    let at = |time: &str| Time::parse_rfc3339(&format!("2026-01-01T{time}:00Z"));
    let loaded = sandbox(&(node("a", "4") + &rejected("web", "5", "", NO_CPU)));
    let uid = Arc::clone(loaded.api().objects().pods[&key("web")].uid());
    let line = |pod_uid: Str| {
        let event = SchedulingEvent { pod_uid, message: NO_CPU.to_owned(), last_seen: at("02:55") };
        let scheduling_events = [(key("web"), event)].into();
        let inventory = Inventory { captured_at: at("03:00"), scheduling_events, ..inventory(&[]) };
        let warnings = run(loaded.clone().with_inventory(inventory));
        Document::build(Detail::Full, |out| write_verdicts(out, &warnings)).to_text(None)
    };
    assert_eq!(line(uid), format!("Cluster's message for default/web (5m00s ago, agrees): {NO_CPU}\n"));
    assert_eq!(
        line("an-earlier-pod".into()),
        format!("Cluster's message for default/web (unschedulable for 3h00m, agrees): {NO_CPU}\n")
    );
}

#[test]
fn without_readable_nodes_the_answer_is_the_verdict_of_the_cluster() {
    let warnings = run(snapshot(&rejected("web", "1", "", NO_CPU), &[(Kind::Node, Coverage::Forbidden)]));
    assert_eq!(
        Document::build(Detail::Normal, |out| write_inconclusive(out, &warnings)).to_text(None),
        format!(
            "INCONCLUSIVE: Nodes forbidden. The result below may not hold in the cluster.\n\
             Cluster's message for default/web (not compared): {NO_CPU}\n"
        )
    );
}

#[test]
fn disagreement_about_one_pod_is_evidence_for_other_answers() {
    let running = node("a", "4") + &node("b", "4") + &pod("db-0", "1", OWNER, ", nodeName: a");
    let pending = rejected("web", "1", ", nodeSelector: {kubernetes.io/hostname: b}", NO_CPU);
    let present = Inventory {
        kubelet_versions: ["v1.36.3".to_owned()].into(),
        ..inventory(&[(Kind::Pod, Coverage::Present)])
    };
    let drain = |manifest: &str| what_if(&sandbox(manifest).with_inventory(present.clone()), "drain a");
    assert_eq!(found(&drain(&running)), [(Note, "namespaces-missing", vec!["Pod"])]);
    assert_eq!(found(&drain(&(running + &pending))), [(Inconclusive, "kind-missing", vec!["Pod"])]);
}

#[test]
fn skipped_objects_matter_by_their_kind() {
    let warnings = |kind: &str| {
        let skipped_objects = vec![SkippedObject { kind: kind.into(), key: None, file: "a.json".to_owned() }];
        let loaded = sandbox(&(node("a", "4") + &pod("web", "1", "", "")));
        run(loaded.with_inventory(Inventory { skipped_objects, ..inventory(&[]) }))
    };
    assert_eq!(found(&warnings("Pod")), [(Inconclusive, "objects-skipped", vec!["Pod"])]);
    assert_eq!(found(&warnings("PersistentVolume")), []);
    assert_eq!(found(&warnings("")), [(Inconclusive, "files-unreadable", vec![])]);
}

#[test]
fn truncated_pod_list_and_unapplied_files_are_inconclusive() {
    let warnings =
        |inventory| run(sandbox(&(node("a", "4") + &pod("web", "1", "", ""))).with_inventory(inventory));
    let truncated_kinds = [("Pod".into(), "pods.json".to_owned())].into();
    let truncated = Inventory { truncated_kinds, ..inventory(&[(Kind::Pod, Coverage::Present)]) };
    assert_eq!(found(&warnings(truncated)), [(Inconclusive, "kind-missing", vec!["Pod"])]);
    let unapplied = Inventory { unapplied_files: ["kustomization.yaml".to_owned()].into(), ..inventory(&[]) };
    assert_eq!(found(&warnings(unapplied)), [(Inconclusive, "not-simulated", vec![])]);
}

#[test]
fn chosen_namespaces_are_a_note_unless_all_belong_to_the_platform() {
    for (namespace, severity) in [("shop", Note), ("openshift-dns", Inconclusive)] {
        let listed = Coverage::Namespaces(["default".into(), "kube-system".into(), namespace.into()].into());
        let inventory = Inventory { has_chosen_namespaces: true, ..inventory(&[(Kind::Pod, listed)]) };
        let warnings = run(sandbox(&(node("a", "4") + &pod("web", "1", "", ""))).with_inventory(inventory));
        assert_eq!(found(&warnings), [(severity, "namespaces-missing", vec!["Pod"])]);
    }
}

#[test]
fn an_omitted_plugin_makes_a_placement_inconclusive_and_an_approximation_does_not() {
    let inventory = Inventory {
        omitted_plugins: vec!["Coscheduling".to_owned()],
        approximations: [
            ("default-scheduler".into(), Approximation::Preset("gke-default".into())),
            ("unused".into(), Approximation::Substitute("default-scheduler".into())),
        ]
        .into(),
        ..Inventory::default()
    };
    let warnings = run(sandbox(&(node("a", "4") + &pod("web", "1", "", ""))).with_inventory(inventory));
    assert_eq!(
        found(&warnings),
        [(Inconclusive, "plugins-omitted", vec![]), (Note, "profile-approximate", vec![])]
    );
}

#[test]
fn objects_that_are_not_simulated_matter_unless_their_pods_are_in_the_snapshot() {
    let not_simulated: BTreeMap<String, usize> = [("ray.io/v1/RayCluster".to_owned(), 1)].into();
    let warnings = |base: Inventory| {
        run(sandbox(&node("a", "4"))
            .with_inventory(Inventory { not_simulated: not_simulated.clone(), ..base }))
    };
    assert_eq!(found(&warnings(Inventory::default())), [(Inconclusive, "not-simulated", vec!["RayCluster"])]);
    assert_eq!(found(&warnings(inventory(&[]))), []);
}

#[test]
fn snapshot_without_pods_is_no_answer_about_all_pods() {
    let warnings = run(snapshot(&node("a", "4"), &[(Kind::Pod, Coverage::Absent)]));
    assert_eq!(found(&warnings), [(Inconclusive, "kind-missing", vec!["Pod"])]);
}

#[test]
fn cluster_headline_names_evidence_and_omits_absent_kinds() {
    let loaded = sandbox(&(node("a", "4") + &pod("db-0", "1", "", &format!(", nodeName: a{CLAIM}"))));
    let objects = loaded.api().objects();
    let inventory = inventory(&[
        (Kind::PersistentVolumeClaim, Coverage::Absent),
        (Kind::Service, Coverage::Absent),
        (Kind::PodDisruptionBudget, Coverage::Forbidden),
    ]);
    assert_eq!(
        cluster_warnings(objects, &inventory).headline().unwrap(),
        "PodDisruptionBudgets forbidden, PersistentVolumeClaims missing"
    );
    assert!(cluster_warnings(objects, &Inventory::default()).is_empty());
}
