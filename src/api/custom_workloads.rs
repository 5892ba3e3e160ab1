//! Recognizes workloads among the kinds that have no built-in type.
//!
//! An object with `spec.replicas` and a pod template in `spec.template` is simulated like a ReplicaSet, or like a
//! Deployment if it manages ReplicaSets. Any other object that may create pods is reported as not simulated.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;

use crate::objects::{IntOrString, LabelSelector, ObjectMeta, OwnerReference};
use crate::template_digest::{RECORDED_FIELD, TemplateDigest};
use crate::workloads::{
    ControllerObject, CustomType, DeploymentSpec, PodTemplate, ReplicaSetSpec, RollingUpdate, Strategy,
    Workload, WorkloadKind, WorkloadSpec,
};
use crate::{NamespacedName, Object};

/// API groups and kinds of widely used operators that create pods without a pod template in the object.
pub const OPERATOR_KINDS: &[(&str, &[&str])] = &[
    ("acid.zalan.do", &["postgresql"]),
    ("actions.github.com", &["AutoscalingRunnerSet"]),
    ("actions.summerwind.dev", &["RunnerDeployment"]),
    ("apm.k8s.elastic.co", &["ApmServer"]),
    ("apps.openshift.io", &["DeploymentConfig"]),
    ("argoproj.io", &["Rollout", "Workflow", "CronWorkflow", "ArgoCD"]),
    ("ceph.rook.io", &["CephCluster", "CephFilesystem", "CephObjectStore"]),
    ("clickhouse.altinity.com", &["ClickHouseInstallation"]),
    ("elasticsearch.k8s.elastic.co", &["Elasticsearch"]),
    ("flink.apache.org", &["FlinkDeployment"]),
    ("helm.toolkit.fluxcd.io", &["HelmRelease"]),
    ("k8s.keycloak.org", &["Keycloak"]),
    ("kafka.strimzi.io", &["Kafka", "KafkaConnect", "KafkaMirrorMaker2", "KafkaNodePool"]),
    ("kibana.k8s.elastic.co", &["Kibana"]),
    ("kubevirt.io", &["VirtualMachine", "VirtualMachineInstance"]),
    ("minio.min.io", &["Tenant"]),
    ("mongodbcommunity.mongodb.com", &["MongoDBCommunity"]),
    ("monitoring.coreos.com", &["Prometheus", "PrometheusAgent", "Alertmanager", "ThanosRuler"]),
    ("opentelemetry.io", &["OpenTelemetryCollector"]),
    ("operator.victoriametrics.com", &["VMAgent", "VMAlert", "VMCluster", "VMSingle"]),
    ("postgres-operator.crunchydata.com", &["PostgresCluster"]),
    ("postgresql.cnpg.io", &["Cluster", "Pooler"]),
    ("pxc.percona.com", &["PerconaXtraDBCluster"]),
    ("rabbitmq.com", &["RabbitmqCluster"]),
    ("serving.kserve.io", &["InferenceService"]),
    ("sparkoperator.k8s.io", &["SparkApplication", "ScheduledSparkApplication"]),
    ("tekton.dev", &["PipelineRun", "TaskRun"]),
    ("trainer.kubeflow.org", &["TrainJob"]),
];

/// What an object of a kind without a built-in type means for a simulation.
#[derive(Clone, Debug, PartialEq)]
pub enum Classified {
    /// The object is simulated as this workload.
    Workload(Box<Workload>),
    /// The object may create pods, in a way that is not simulated.
    NotSimulated,
    /// Nothing indicates that the object creates pods.
    Irrelevant,
}

/// Classifies an object. `read` returns its unstructured form, and is called only if the result depends on it.
pub fn classify(api_version: &str, kind: &str, read: impl FnOnce() -> Option<Value>) -> Classified {
    let group = api_version.split_once('/').map_or("", |(group, _)| group);
    let is_operator_kind = OPERATOR_KINDS.iter().any(|(name, kinds)| *name == group && kinds.contains(&kind));
    let is_replication_controller = (group, kind) == ("", "ReplicationController");
    if !is_operator_kind && !is_replication_controller && creates_no_pods(group) {
        return Classified::Irrelevant;
    }

    let object = read().unwrap_or_default();
    // These two kinds default to one replica. In other kinds, a missing count may mean anything.
    let has_replicas = object["spec"]["replicas"].is_i64() || is_replication_controller || kind == "Rollout";
    // Such a controller also creates claims, under names that are not known.
    let has_claims = object["spec"]["volumeClaimTemplates"][0].is_object();
    let custom = CustomType { api_version: api_version.to_owned(), kind: kind.to_owned() };
    if has_replicas
        && !has_claims
        && let Some(workload) = read_workload(custom, &object)
    {
        return Classified::Workload(Box::new(workload));
    }

    if is_operator_kind || has_containers(&object["spec"]) {
        return Classified::NotSimulated;
    }

    // An OpenShift Template creates nothing once it is stored, but a handwritten one is meant to be processed.
    if object["metadata"]["uid"].is_null() && has_containers(&object["objects"]) {
        return Classified::NotSimulated;
    }
    Classified::Irrelevant
}

/// Whether the group is built in, or belongs to a policy engine, whose rules look like pod templates.
fn creates_no_pods(group: &str) -> bool {
    matches!(group, "" | "apps" | "batch" | "autoscaling" | "policy")
        || [".k8s.io", "kyverno.io", ".gatekeeper.sh"].iter().any(|suffix| group.ends_with(suffix))
}

/// Whether a value contains a list of containers at any depth.
fn has_containers(value: &Value) -> bool {
    match value {
        Value::Object(_) => {
            value["containers"][0]["image"].is_string() || children(value).any(has_containers)
        }
        _ => children(value).any(has_containers),
    }
}

fn children(value: &Value) -> impl Iterator<Item = &Value> {
    let fields = value.as_object().into_iter().flat_map(|fields| fields.values());
    fields.chain(value.as_array().into_iter().flatten())
}

/// Decodes a workload. Returns `None` if a field does not have the schema of a ReplicaSet's.
fn read_workload(custom: CustomType, object: &Value) -> Option<Workload> {
    let spec = &object["spec"];
    let mut metadata = ObjectMeta::deserialize(&object["metadata"]).ok()?;
    let template = PodTemplate::deserialize(&spec["template"]).ok()?;
    if metadata.name.is_empty() || template.spec.containers.is_empty() {
        return None;
    }
    if metadata.namespace.is_empty() {
        metadata.namespace = "default".into();
    }

    let selector = &spec["selector"];
    let selector = if selector.get("matchLabels").or_else(|| selector.get("matchExpressions")).is_some() {
        LabelSelector::deserialize(selector).ok()?
    } else {
        let match_labels =
            Deserialize::deserialize(selector).unwrap_or_else(|_| template.metadata.labels.clone());
        LabelSelector { match_labels, ..LabelSelector::default() }
    };

    let replicas = Deserialize::deserialize(&spec["replicas"]).ok()?;
    let set = ReplicaSetSpec { replicas, selector: Some(selector), template, min_ready_seconds: 0 };
    let is_stored = !metadata.resource_version.is_empty();
    let template_digest = TemplateDigest::read(&spec["template"], is_stored, object[RECORDED_FIELD].as_str());

    let spec = if custom.kind == "Rollout" {
        as_deployment(set, rollout_strategy(&spec["strategy"]))
    } else {
        WorkloadSpec::ReplicaSet(Box::new(set))
    };

    let workload = Workload { custom: Some(custom), template_digest, ..Workload::new(metadata, spec) };
    workload.check().is_ok().then_some(workload)
}

/// Returns the rolling update that needs as many pods at once as the strategy of an Argo Rollout.
fn rollout_strategy(strategy: &Value) -> Strategy {
    let (max_surge, max_unavailable) = if strategy.get("blueGreen").is_some() {
        (Some(IntOrString::String("100%".to_owned())), Some(IntOrString::Int(0)))
    } else {
        let limit = |name: &str| IntOrString::deserialize(strategy["canary"].get(name)?).ok();
        (limit("maxSurge"), limit("maxUnavailable"))
    };
    let rolling_update = RollingUpdate { max_surge, max_unavailable, partition: 0 };
    Strategy { rolling_update, ..Strategy::default() }
}

fn as_deployment(set: ReplicaSetSpec, strategy: Strategy) -> WorkloadSpec {
    let ReplicaSetSpec { replicas, selector, template, .. } = set;
    let spec = DeploymentSpec { replicas, selector, template, strategy, ..DeploymentSpec::default() };
    WorkloadSpec::Deployment(Box::new(spec))
}

/// Corrects the classification of an input's objects with the evidence of its owner references.
///
/// A custom workload that controls ReplicaSets is simulated like a Deployment, and one that controls other
/// workloads is not simulated. An `ignored` kind that controls pods or workloads is not simulated either. Both
/// maps count objects by `apiVersion/kind`, and afterwards `ignored` has only the irrelevant kinds.
pub fn classify_by_dependents(
    objects: &[Object],
    controller_objects: &mut Vec<ControllerObject>,
    ignored: &mut BTreeMap<String, usize>,
    not_simulated: &mut BTreeMap<String, usize>,
) {
    let custom_types = controller_objects.iter().filter_map(|object| match object {
        ControllerObject::Workload(workload) if workload.custom.is_some() => Some(object.type_name()),
        _ => None,
    });
    for name in custom_types.chain(not_simulated.keys().cloned()) {
        ignored.remove(&name);
    }

    let pods = objects.iter().filter(|object| matches!(object, Object::Pod(_)));
    let pods = pods.map(|pod| (None, pod.metadata()));
    let workloads = controller_objects.iter().filter_map(|object| match object {
        ControllerObject::Workload(workload) => Some((Some(workload.kind()), &workload.metadata)),
        ControllerObject::NodeGroup(_) => None,
    });

    let mut owner_types = BTreeSet::new();
    let mut controlled: BTreeMap<(String, NamespacedName), WorkloadKind> = BTreeMap::new();
    for (kind, metadata) in pods.chain(workloads) {
        let is_custom = |owner: &&OwnerReference| WorkloadKind::of_owner(owner) == WorkloadKind::Custom;
        let Some(owner) = metadata.controller().filter(is_custom) else { continue };
        owner_types.insert(format!("{}/{}", owner.api_version, owner.kind));
        if let Some(kind) = kind {
            let key = NamespacedName::new(metadata.namespace.clone(), owner.name.as_str());
            controlled.insert((owner.kind.clone(), key), kind);
        }
    }

    for name in owner_types {
        if let Some(count) = ignored.remove(&name) {
            *not_simulated.entry(name).or_default() += count;
        }
    }

    // All custom kinds share one `WorkloadKind`, so only one of them can have a given name.
    let mut names = BTreeSet::new();
    controller_objects.retain_mut(|object| {
        let ControllerObject::Workload(workload) = object else { return true };
        let Some(CustomType { api_version, kind }) = workload.custom.clone() else { return true };

        let dependent = controlled.get(&(kind.clone(), workload.key())).copied();
        if dependent.is_some_and(|kind| kind != WorkloadKind::ReplicaSet) || !names.insert(workload.key()) {
            *not_simulated.entry(format!("{api_version}/{kind}")).or_default() += 1;
            return false;
        }

        if dependent.is_some()
            && let WorkloadSpec::ReplicaSet(set) = &workload.spec
        {
            workload.spec = as_deployment(ReplicaSetSpec::clone(set), Strategy::default());
        }
        true
    });
}
