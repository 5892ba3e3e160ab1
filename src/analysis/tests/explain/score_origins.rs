//! Where the rules behind a score are written.

use schedscope_analysis::traces::score_origins;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, EditTarget};
use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};

const SERVICE: &str =
    "---\n{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}}}\n";
const AVOIDS_WEB: &str = ", affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, \
    podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}}]}}";
const PREFERS_SMALL: &str = ", affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 5, \
    preference: {matchFields: [{key: metadata.name, operator: In, values: [small]}]}}]}}";

/// Returns two nodes, the Pending pod `web` with these additional fields, and `others`.
fn cluster(spec: &str, others: &str) -> Sandbox {
    let web = pod("web", "1", ", labels: {app: web}", spec);
    let mut cluster = sandbox(&[&node("large", "16"), &node("small", "4"), &web, others].concat());
    for name in ["large", "small"] {
        cluster
            .edit(&Edit::Label { node: name.into(), label: format!("kubernetes.io/hostname={name}") })
            .unwrap();
    }
    cluster
}

fn origins(cluster: &Sandbox, plugin: &str) -> Vec<String> {
    let pod = cluster.api().objects().pods.unassigned().values().next().unwrap();
    let trace = cluster.scheduler().evaluate_fully(pod, None).unwrap().trace;
    score_origins(&trace, plugin).into_iter().map(|origin| origin.description).collect()
}

#[test]
fn spreading_is_a_default_until_the_pod_has_a_constraint() {
    assert_eq!(
        origins(&cluster("", SERVICE), "PodTopologySpread"),
        ["the default spreading by hostname and zone"]
    );

    let own =
        ", topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]";
    assert_eq!(origins(&cluster(own, SERVICE), "PodTopologySpread"), ["the pod's spreading by rack"]);
}

#[test]
fn the_term_of_a_running_pod_is_attributed_to_its_workload() {
    let owner = ", labels: {pod-template-hash: abc}, \
        ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: db-abc, uid: db, controller: true}]";
    let db = pod("db-abc-1", "1", owner, &format!(", nodeName: large{AVOIDS_WEB}"));

    let expected = "the anti-affinity to app=web by hostname of deploy/db in default";
    assert_eq!(origins(&cluster("", &db), "InterPodAffinity"), [expected]);
}

#[test]
fn a_term_that_all_replicas_have_is_the_pods_own() {
    let replica = pod("web-2", "1", ", labels: {app: web}", &format!(", nodeName: large{AVOIDS_WEB}"));
    assert_eq!(
        origins(&cluster(AVOIDS_WEB, &replica), "InterPodAffinity"),
        ["the pod's anti-affinity to app=web by hostname"]
    );
}

#[test]
fn a_configured_strategy_is_attributed_to_the_profile() {
    let mut cluster = cluster("", "");
    assert_eq!(origins(&cluster, "NodeResourcesFit"), ["the default LeastAllocated strategy"]);

    let text = "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, profiles: [{pluginConfig: \
        [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]}]}";
    cluster.edit(&Edit::Configure { source: "test".into(), text: format!("---\n{text}") }).unwrap();
    assert_eq!(origins(&cluster, "NodeResourcesFit"), ["the profile's MostAllocated strategy"]);
}

#[test]
fn a_weight_of_zero_disables_a_score_also_in_the_exported_configuration() {
    let node_of_web = |mut cluster: Sandbox| {
        cluster.step_cycle();
        node_of(&cluster, "web")
    };
    let mut cluster = cluster(PREFERS_SMALL, "");
    assert_eq!(node_of_web(cluster.clone()), "small");

    cluster.edit(&Edit::Weight { plugin: "NodeAffinity".into(), weight: 0 }).unwrap();
    assert_eq!(node_of_web(cluster.clone()), "large");

    let text = cluster.editable_manifest(&EditTarget::Configuration).unwrap().yaml;
    cluster.edit(&Edit::Configure { source: "test".into(), text }).unwrap();
    assert_eq!(node_of_web(cluster), "large");
}
