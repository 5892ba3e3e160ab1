//! Tests which objects are subject to admission, and how controllers react to rejections. The plugins themselves
//! are compared with a real API server in `tests/cluster/admission.rs` of the root package.

use schedscope_api::inventory::Inventory;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName};
use schedscope_sandbox::controllers::pod_replacement::recreated_pod;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::testkit::sandboxes::{self, sandbox};
use schedscope_sandbox::{ClusterSnapshot, Sandbox};

use super::fixture::{
    SECOND, apply, controller_events, deployment, edit, key, names, nodes, pod, pods, row, run_for,
    scale_edit, started,
};

const RANGE: &str = "{apiVersion: v1, kind: LimitRange, metadata: {name: defaults}, \
                     spec: {limits: [{type: Container, max: {cpu: 500m}}]}}\n---\n";
const RUNTIME: &str = "{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: vm}, handler: vm, \
                       overhead: {podFixed: {cpu: 250m}}, scheduling: {tolerations: [{key: vm, operator: Exists}]}}\n---\n";
const OWNER: &str =
    "ownerReferences: [{apiVersion: example.com/v1, kind: Pool, name: web, uid: u, controller: true}]";

fn quota(hard: &str, used: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: ResourceQuota, metadata: {{name: compute}}, spec: {{hard: {{{hard}}}}}, \
         status: {{used: {{{used}}}}}}}\n---\n"
    )
}

fn manifest(name: &str, metadata: &str, spec: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, {metadata}}}, \
         spec: {{containers: [{{name: c, image: i}}], {spec}}}}}\n---\n"
    )
}

fn used(sandbox: &Sandbox, resource: &str) -> String {
    sandbox.api().objects().resource_quotas[&key("compute")].status.used[resource].to_string()
}

fn cpu_request(sandbox: &Sandbox, name: &str) -> Option<String> {
    pod(sandbox, name).unwrap().spec.containers[0].resources.requests.get("cpu").map(ToString::to_string)
}

fn rejections(sandbox: &Sandbox) -> Vec<String> {
    let all = sandbox.api().rejections().iter();
    all.map(|it| format!("{} {}: {}", it.count, it.workload, it.error.cause())).collect()
}

fn exceeded(n_pods: usize) -> String {
    format!("exceeded quota: compute, requested: pods=1, used: pods={n_pods}, limited: pods={n_pods}")
}

fn create_copy(sandbox: &mut Sandbox, name: &str) -> Result<(), String> {
    let copy = recreated_pod(&pod(sandbox, name).unwrap(), "copy".into());
    sandbox
        .apply_external_change(|api, now| api.create(copy.into(), now))
        .map(drop)
        .map_err(|it| it.to_string())
}

#[test]
fn only_handwritten_pods_are_admitted_at_load_whatever_the_order() {
    let mut parts = [
        manifest("new", "", ""),
        manifest("with-uid", "uid: a", "priorityClassName: absent"),
        manifest("with-time", "creationTimestamp: '2020-01-01T00:00:00Z'", ""),
        manifest("with-node", "", "nodeName: n-1"),
        manifest("with-owner", OWNER, ""),
        RANGE.to_owned(),
        quota("pods: '5'", ""),
    ];
    for _ in 0..2 {
        let sandbox = sandbox(&(nodes(1) + &parts.concat()));
        assert_eq!(cpu_request(&sandbox, "new").as_deref(), Some("500m"));
        for name in ["with-uid", "with-time", "with-node", "with-owner"] {
            assert_eq!(cpu_request(&sandbox, name), None, "{name}");
        }
        assert_eq!(used(&sandbox, "pods"), "5");
        parts.reverse();
    }
}

#[test]
fn existing_pods_count_against_a_quota_before_handwritten_ones() {
    let mut sandbox =
        sandbox(&(manifest("new", "", "") + &quota("pods: '1'", "") + &manifest("old", "uid: a", "")));
    assert_eq!(names(&sandbox, ""), ["old"]);
    assert_eq!(rejections(&sandbox), [format!("1 Pod default/new: {}", exceeded(1))]);
    edit(&mut sandbox, &Edit::DeletePod(key("old"))).unwrap();
    sandboxes::apply(&mut sandbox, &manifest("new", "", ""));
    assert_eq!((names(&sandbox, ""), rejections(&sandbox)), (vec!["new".to_owned()], vec![]));
}

#[test]
fn usage_that_a_dump_reports_for_missing_pods_is_kept_also_in_a_fork() {
    let mut original = sandbox(
        &(quota("pods: '4'", "pods: '4'") + &manifest("a", "uid: a", "") + &manifest("b", "uid: b", "")),
    );
    assert_eq!(create_copy(&mut original, "a"), Err(format!("pods \"copy\" is forbidden: {}", exceeded(4))));
    edit(&mut original, &Edit::DeletePod(key("b"))).unwrap();
    let mut fork =
        ClusterSnapshot::new(original.scheduler(), Inventory::default(), original.now()).into_reported();
    assert_eq!(used(&fork, "pods"), "3");
    create_copy(&mut fork, "a").unwrap();
    sandboxes::apply(&mut fork, &quota("pods: '9', count/pods: '9'", ""));
    assert_eq!([used(&fork, "pods"), used(&fork, "count/pods")], ["4", "2"]);
}

#[test]
fn admitting_a_copy_or_applying_a_manifest_again_changes_nothing() {
    let spec = "runtimeClassName: vm, topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, \
                whenUnsatisfiable: ScheduleAnyway, labelSelector: {}, matchLabelKeys: [app]}]";
    let web = manifest("web", "labels: {app: web}", spec);
    let mut sandbox = sandbox(&[RANGE, RUNTIME, &quota("limits.cpu: 1500m", ""), &web].concat());
    let admitted = pod(&sandbox, "web").unwrap();
    assert_eq!((admitted.spec.tolerations.len(), used(&sandbox, "limits.cpu").as_str()), (1, "750m"));
    create_copy(&mut sandbox, "web").unwrap();
    assert_eq!(pod(&sandbox, "copy").unwrap().spec, admitted.spec);
    sandboxes::apply(&mut sandbox, &web);
    assert_eq!(pod(&sandbox, "web").unwrap(), admitted);
}

#[test]
fn classes_may_be_missing_only_from_a_snapshot() {
    let old = manifest("old", "uid: a", "priorityClassName: gold, priority: 7");
    let new = manifest("new", "", "priorityClassName: gold, runtimeClassName: vm");
    let mut snapshot = sandbox(&old).with_inventory(Inventory { is_snapshot: true, ..Inventory::default() });
    sandboxes::apply(&mut snapshot, &new);
    assert_eq!(pod(&snapshot, "new").unwrap().spec.priority, Some(7));
    assert_eq!(
        rejections(&sandbox(&manifest("new", "", "runtimeClassName: vm"))),
        ["1 Pod default/new: pod rejected: RuntimeClass \"vm\" not found"]
    );
}

#[test]
fn handwritten_claim_gets_the_newest_default_class() {
    let class = |name: &str, year: u32| {
        format!(
            "{{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: p, metadata: {{name: {name}, \
             creationTimestamp: '{year}-01-01T00:00:00Z', annotations: {{storageclass.kubernetes.io/is-default-class: 'true'}}}}}}\n---\n"
        )
    };
    let claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}}\n---\n";
    let sandbox = sandbox(&[claim, &class("a", 2020), &class("b", 2022), &class("c", 2021)].concat());
    assert_eq!(sandbox.api().objects().persistent_volume_claims[&key("data")].class(), "b");
}

#[test]
fn workload_reports_exceeded_quota_and_retries_only_when_there_is_room() {
    let mut sandbox = started(
        &(nodes(1) + &quota("pods: '3'", "") + &manifest("other", "", "") + &deployment(5, "nginx:1", "")),
        60,
    );
    assert_eq!(rejections(&sandbox), [format!("3 Deployment default/nginx-deployment: {}", exceeded(3))]);
    assert_eq!(row(&sandbox, "nginx-deployment").note, format!("FailedCreate: {}", exceeded(3)));
    assert!(sandbox.is_settled());
    let failures = controller_events(&sandbox).into_iter().filter(|it| it.starts_with("FailedCreate"));
    assert_eq!(failures.count(), 1);

    edit(&mut sandbox, &Edit::DeletePod(key("other"))).unwrap();
    run_for(&mut sandbox, 60 * SECOND);
    assert_eq!(pods(&sandbox, "nginx").len(), 3);
    apply(&mut sandbox, &quota("pods: '4'", "")).unwrap();
    assert_eq!(rejections(&sandbox), [format!("1 Deployment default/nginx-deployment: {}", exceeded(4))]);
    edit(&mut sandbox, &scale_edit(WorkloadKind::Deployment, "nginx-deployment", 4)).unwrap();
    assert_eq!(rejections(&sandbox), [""; 0]);
}

#[test]
fn stateful_set_creates_no_pod_while_its_claim_is_rejected() {
    let set = "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 2, \
               podManagementPolicy: Parallel, selector: {matchLabels: {app: db}}, \
               template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: i}]}}, \
               volumeClaimTemplates: [{metadata: {name: data}, spec: {resources: {requests: {storage: 3Gi}}}}]}}";
    let mut sandbox = started(&(nodes(1) + &quota("requests.storage: 5Gi", "") + set), 1);
    assert_eq!(names(&sandbox, "db"), ["db-0"]);
    assert_eq!(
        rejections(&sandbox),
        ["1 StatefulSet default/db: exceeded quota: compute, requested: requests.storage=3Gi, \
          used: requests.storage=3Gi, limited: requests.storage=5Gi"]
    );
    edit(
        &mut sandbox,
        &Edit::Delete { kind: Kind::ResourceQuota, key: NamespacedName::new("default", "compute") },
    )
    .unwrap();
    assert_eq!(names(&sandbox, "db"), ["db-0", "db-1"]);
}

#[test]
fn replacement_waits_until_the_terminating_pod_releases_its_quota() {
    let mut sandbox =
        sandbox(&(nodes(2) + &quota("pods: '1'", "") + &manifest("web-a", OWNER, "nodeName: n-1")));
    let drain = schedscope_sandbox::edit::parse::parse(&["drain", "n-1"], &|_| unreachable!()).unwrap();
    edit(&mut sandbox, &drain[0]).unwrap();
    assert_eq!(rejections(&sandbox), [format!("1 Pool default/web: {}", exceeded(1))]);
    assert!(run_until_idle(&mut sandbox).rejected.is_empty());
    let nodes: Vec<_> = pods(&sandbox, "web").iter().map(|pod| pod.spec.node_name.to_string()).collect();
    assert_eq!(nodes, ["n-2"]);
}
