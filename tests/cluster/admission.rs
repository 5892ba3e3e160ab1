//! Sends the same manifests to a real API server and to the sandbox's API, and compares the stored objects and the
//! error messages.

use std::collections::BTreeMap;

use schedscope_api::manifest::{Source, load, unstructured};
use schedscope_api::{Kind, Object, Rng, Time};
use schedscope_sandbox::store::SandboxApi;
use serde_json::{Value, json};

use super::harness::{ControlPlane, Options};
use crate::support::wait::wait_for;

const CLASSES: &str = "
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}
---
{apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 1, preemptionPolicy: Never}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/disk, metadata: {name: gold}}
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, provisioner: example.com/disk,
 metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: 'true'}}}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: plain}, handler: plain}
---
{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: vm}, handler: vm,
 overhead: {podFixed: {cpu: 250m, memory: 120Mi}},
 scheduling: {nodeSelector: {runtime: vm}, tolerations: [{key: runtime, operator: Equal, value: vm, effect: NoSchedule},
   {key: slow, operator: Exists, effect: NoExecute, tolerationSeconds: 60}]}}
";

/// Values of `spec.limits` of a LimitRange.
const RANGES: &[&str] = &[
    "",
    "{type: Container, default: {cpu: 500m, memory: 256Mi}, defaultRequest: {cpu: 100m}}",
    "{type: Container, max: {cpu: '1', memory: 1Gi}, min: {cpu: 200m, ephemeral-storage: 1Mi}}",
    "{type: Container, min: {memory: 128Mi}, maxLimitRequestRatio: {cpu: 2500m}}",
    "{type: Pod, max: {cpu: '2'}, min: {memory: 100Mi}}",
    "{type: Container, default: {cpu: 300m, memory: 64Mi}}, {type: Pod, maxLimitRequestRatio: {cpu: '2'}, max: {memory: 1Gi}}",
    "{type: PersistentVolumeClaim, min: {storage: 1Gi}, max: {storage: 10Gi}}",
];

/// Specs of a ResourceQuota.
const QUOTAS: &[&str] = &[
    "",
    "hard: {pods: '3'}",
    "hard: {count/pods: '4', cpu: '2', memory: 2Gi}",
    "hard: {requests.cpu: '3', limits.cpu: '4', limits.memory: 3Gi}",
    "hard: {requests.example.com/gpu: '1', hugepages-2Mi: 4Mi, requests.hugepages-2Mi: 6Mi}",
    "hard: {ephemeral-storage: 1Gi, limits.ephemeral-storage: 2Gi}",
    "hard: {pods: '1'}, scopes: [BestEffort]",
    "hard: {pods: '2', requests.memory: 1Gi}, scopes: [NotBestEffort, NotTerminating]",
    "hard: {pods: '0'}, scopes: [Terminating]",
    "hard: {pods: '0'}, scopes: [CrossNamespacePodAffinity]",
    "hard: {pods: '1'}, scopes: [PriorityClass]",
    "hard: {cpu: '1'}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [high]}]}",
    "hard: {pods: '2'}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: NotIn, values: [high]}]}",
    "hard: {pods: '2'}, scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: DoesNotExist}]}",
    "hard: {persistentvolumeclaims: '3', requests.storage: 12Gi}",
    "hard: {count/persistentvolumeclaims: '4', gold.storageclass.storage.k8s.io/requests.storage: 4Gi, \
     standard.storageclass.storage.k8s.io/persistentvolumeclaims: '1'}",
];

/// Resources of a container.
const RESOURCES: &[&str] = &[
    "",
    "requests: {cpu: 100m, memory: 64Mi}",
    "limits: {cpu: 400m, memory: 512Mi}",
    "requests: {cpu: 300m, memory: 200Mi}, limits: {cpu: '1', memory: 256Mi}",
    "requests: {cpu: 0.7}",
    "requests: {cpu: '0'}, limits: {cpu: '2'}",
    "requests: {cpu: 250001u, memory: 2Gi}",
    "limits: {cpu: 200m, memory: 128Mi, example.com/gpu: '1', hugepages-2Mi: 4Mi}",
    "requests: {ephemeral-storage: 600Mi}, limits: {ephemeral-storage: 1500Mi}",
];

/// Further fields of a pod's spec. The alternatives in one group exclude each other.
const FIELDS: &[&[&str]] = &[
    &["priorityClassName: high", "priorityClassName: low"],
    &["activeDeadlineSeconds: 60"],
    &[
        "runtimeClassName: vm",
        "runtimeClassName: plain",
        "runtimeClassName: missing",
        "runtimeClassName: vm, overhead: {cpu: 250m, memory: 120Mi}",
        "runtimeClassName: vm, overhead: {cpu: '1'}",
        "runtimeClassName: plain, overhead: {cpu: '1'}",
        "runtimeClassName: vm, nodeSelector: {runtime: native}",
        "runtimeClassName: vm, nodeSelector: {runtime: vm, zone: a}",
    ],
    &[
        "tolerations: [{operator: Exists}]",
        "tolerations: [{key: runtime, value: vm}, {key: slow, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]",
        "tolerations: [{key: runtime, value: vm, effect: NoSchedule}, {key: slow, operator: Exists, effect: NoExecute}]",
        "tolerations: [{key: a, operator: Equal, value: b}, {key: a, operator: Exists}, {key: a, operator: Exists}]",
    ],
    &[
        "resources: {limits: {cpu: '2'}}",
        "resources: {requests: {cpu: '1', memory: 1Gi}}",
        "resources: {requests: {cpu: 500m}, limits: {cpu: 1500m, memory: 1Gi}}",
    ],
    &[
        "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, \
         labelSelector: {matchLabels: {tier: db}}, matchLabelKeys: [version, absent], mismatchLabelKeys: [app]}]}}",
        "affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: \
         {topologyKey: zone, namespaceSelector: {}, labelSelector: {}, mismatchLabelKeys: [version]}}]}}",
    ],
    &["topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, \
       labelSelector: {matchLabels: {app: web}}, matchLabelKeys: [version]}]"],
];

/// The storage request and further fields of a claim.
const CLAIMS: &[(&str, &str)] = &[
    ("2Gi", ""),
    ("500Mi", "storageClassName: gold"),
    ("20Gi", "storageClassName: ''"),
    ("3Gi", "storageClassName: gold"),
    ("5G", ""),
    ("1.5Gi", "storageClassName: gold"),
];

/// A namespace with its policies, and the pods and claims that are created in it, in order.
struct Case {
    namespace: String,
    policies: Vec<Value>,
    objects: Vec<Value>,
}

impl Case {
    fn new(number: usize, range: &str, quota: &str, specs: &[(&str, String)]) -> Self {
        let namespace = format!("case-{number}");
        let object = |kind: &str, name: &str, spec: &str| {
            let metadata = format!("name: {name}, namespace: {namespace}, labels: {{app: web, version: v1}}");
            documents(&format!("apiVersion: v1\nkind: {kind}\nmetadata: {{{metadata}}}\nspec: {{{spec}}}"))
                .remove(0)
        };
        let range = (!range.is_empty()).then(|| object("LimitRange", "range", &format!("limits: [{range}]")));
        let quota = (!quota.is_empty()).then(|| object("ResourceQuota", "quota", quota));
        let objects =
            specs.iter().enumerate().map(|(n, (kind, spec))| object(kind, &format!("o-{n}"), spec)).collect();
        Self { policies: range.into_iter().chain(quota).collect(), objects, namespace }
    }
}

fn source(text: &str) -> [Source; 1] {
    [Source { name: "test.yaml".to_owned(), text: text.to_owned() }]
}

fn documents(text: &str) -> Vec<Value> {
    unstructured(&source(text)).collect()
}

fn pod(containers: &[&str], init: &[(&str, bool)], fields: &[&str]) -> (&'static str, String) {
    let container = |name: String, resources: &str, is_sidecar: bool| {
        let policy = if is_sidecar { ", restartPolicy: Always" } else { "" };
        format!("{{name: {name}, image: i, resources: {{{resources}}}{policy}}}")
    };
    let main: Vec<_> =
        containers.iter().enumerate().map(|(n, it)| container(format!("c{n}"), it, false)).collect();
    let init: Vec<_> =
        init.iter().enumerate().map(|(n, it)| container(format!("i{n}"), it.0, it.1)).collect();
    (
        "Pod",
        format!(
            "containers: [{}], initContainers: [{}], {}",
            main.join(", "),
            init.join(", "),
            fields.join(", ")
        ),
    )
}

fn claim((size, more): &(&str, &str)) -> (&'static str, String) {
    let spec = format!("accessModes: [ReadWriteOnce], resources: {{requests: {{storage: {size}}}}}, {more}");
    ("PersistentVolumeClaim", spec)
}

fn pick<'a>(rng: &mut Rng, values: &[&'a str]) -> &'a str {
    values[rng.below(values.len())]
}

fn random_pod(rng: &mut Rng) -> (&'static str, String) {
    let mut fields = Vec::new();
    for group in FIELDS {
        if rng.below(3) == 0 {
            fields.push(pick(rng, group));
        }
    }
    // The validation of pod-level hugepages is not simulated.
    let has_pod_level = fields.iter().any(|field| field.starts_with("resources"));
    let choices: Vec<&str> =
        RESOURCES.iter().copied().filter(|it| !(has_pod_level && it.contains("hugepages"))).collect();
    let containers: Vec<_> = (0..=rng.below(2)).map(|_| pick(rng, &choices)).collect();
    let init: Vec<_> = (0..rng.below(3)).map(|_| (pick(rng, &choices), rng.below(2) == 0)).collect();
    pod(&containers, &init, &fields)
}

/// Returns pods whose containers, sidecars and init containers have equal amounts in different formats.
fn pods_with_mixed_formats(fields: &[&str]) -> Vec<(&'static str, String)> {
    let one = ["limits: {memory: 1Gi}", "limits: {memory: '1073741824'}"];
    let two = ["limits: {memory: 2Gi}", "limits: {memory: '2147483648'}"];
    let mut pods = Vec::new();
    for (a, b) in [(0, 1), (1, 0)] {
        pods.extend([
            pod(&[one[a]], &[(one[b], true)], fields),
            pod(&["limits: {memory: '0'}", one[a]], &[(one[b], true)], fields),
            pod(&[two[a]], &[(two[b], false)], fields),
            pod(&[one[a]], &[(two[a], false), (two[b], false)], fields),
            pod(&["limits: {memory: 1Mi}"], &[(one[a], true), (one[b], false)], fields),
        ]);
    }
    pods
}

/// Returns pods with pod-level resources that leave requests or limits to be defaulted.
fn pods_with_pod_level_defaults() -> Vec<(&'static str, String)> {
    let burstable = "requests: {cpu: 500m}, limits: {cpu: '1'}";
    let huge_pages = "limits: {cpu: '1', memory: 1Gi, hugepages-2Mi: 4Mi}";
    let mut pods = pods_with_mixed_formats(&["resources: {limits: {memory: 8Gi}}"]);
    pods.extend([
        pod(&[burstable, burstable], &[], &["resources: {requests: {memory: 1Gi}}"]),
        pod(&[burstable, ""], &[], &["resources: {limits: {cpu: '4', memory: 1Gi}}"]),
        pod(&[huge_pages, ""], &[], &["resources: {requests: {cpu: '2'}}"]),
        pod(&[huge_pages], &[], &["resources: {limits: {cpu: '2', hugepages-2Mi: 8Mi}}"]),
    ]);
    pods
}

/// Returns each policy with each variation of a pod or claim, followed by random combinations.
fn cases() -> Vec<Case> {
    let by_resources = RESOURCES.iter().map(|resources| pod(&[*resources], &[], &[]));
    let by_field = FIELDS.iter().copied().flatten().map(|field| pod(&[RESOURCES[1]], &[], &[*field]));
    let table: Vec<_> = by_resources.chain(by_field).chain(CLAIMS.iter().map(claim)).collect();
    let policies = RANGES.iter().map(|range| (*range, "")).chain(QUOTAS.iter().map(|quota| ("", *quota)));
    let mut cases: Vec<Case> =
        policies.enumerate().map(|(n, (range, quota))| Case::new(n, range, quota, &table)).collect();
    let rng = &mut Rng::new(22);
    for _ in 0..80 {
        let pods: Vec<_> = (0..10).map(|_| random_pod(rng)).collect();
        cases.push(Case::new(cases.len(), pick(rng, RANGES), pick(rng, QUOTAS), &pods));
    }
    // Totals are printed in the messages of a LimitRange, of a quota and of validation.
    let mixed = pods_with_mixed_formats(&[]);
    cases.push(Case::new(cases.len(), "{type: Pod, max: {memory: 1Mi}}", "", &mixed));
    cases.push(Case::new(cases.len(), "", "hard: {requests.memory: 1Mi, limits.memory: 1Mi}", &mixed));
    cases.push(Case::new(
        cases.len(),
        "",
        "",
        &pods_with_mixed_formats(&["resources: {requests: {memory: 1Mi}}"]),
    ));
    cases.push(Case::new(cases.len(), "", "", &pods_with_pod_level_defaults()));
    cases
}

fn kind_of(object: &Value) -> Kind {
    *Kind::ALL.iter().find(|kind| object["kind"] == kind.as_str()).unwrap()
}

pub fn decode(object: &Value) -> Object {
    Object::deserialize_kind(kind_of(object), object).unwrap()
}

/// Creates a namespaced object and returns it as stored, or the message of the error.
pub fn post(cluster: &ControlPlane, object: &Value, query: &str) -> Result<Value, String> {
    let namespace = object["metadata"]["namespace"].as_str().unwrap();
    let path = format!("/api/v1/namespaces/{namespace}/{}{query}", kind_of(object).resource());
    let request = http::Request::post(path).header("Content-Type", "application/json");
    let request = request.body(serde_json::to_vec(object).unwrap()).unwrap();
    cluster.runtime().block_on(cluster.client().request(request)).map_err(|error| match error {
        kube::Error::Api(status) => status.message.clone(),
        other => panic!("{other}"),
    })
}

/// Creates the namespace and policies of a case, and initializes its quota as the quota controller would.
fn prepare(cluster: &ControlPlane, case: &Case) {
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": case.namespace}});
    cluster.create("namespaces", namespace);
    for policy in &case.policies {
        post(cluster, policy, "").unwrap();
        if let Some(hard) = policy["spec"]["hard"].as_object() {
            let used: BTreeMap<_, _> = hard.keys().map(|name| (name, "0")).collect();
            let path = format!("/api/v1/namespaces/{}/resourcequotas/quota/status", case.namespace);
            let status = json!({"status": {"hard": hard, "used": used}});
            cluster.send("PATCH", &path, "application/merge-patch+json", &status).unwrap();
        }
    }
}

/// Returns the spec of a stored object, without the defaults that the sandbox omits.
fn spec_of(object: &Object) -> Value {
    match object {
        Object::Pod(pod) => {
            let mut spec = pod.spec.clone();
            spec.tolerations.retain(|toleration| !toleration.key.starts_with("node.kubernetes.io/"));
            spec.preemption_policy.take_if(|policy| policy == "PreemptLowerPriority");
            if spec.runtime_class_name.is_none() {
                return json!(spec);
            }
            // The API server drops redundant tolerations here, so only their effect is compared.
            let tolerations = std::mem::take(&mut spec.tolerations);
            let mut tolerated = Vec::new();
            for taint in ["runtime=vm", "runtime=x", "slow=", "slow=x", "a=b", "a=x", "other="] {
                for effect in ["NoSchedule", "PreferNoSchedule", "NoExecute"] {
                    let (key, value) = taint.split_once('=').unwrap();
                    tolerated.push(tolerations.iter().any(|it| {
                        let matches = if it.operator == "Exists" {
                            it.key.is_empty() || *it.key == *key
                        } else {
                            *it.key == *key && *it.value == *value
                        };
                        matches && (it.effect.is_empty() || it.effect == effect)
                    }));
                }
            }
            json!([spec, tolerated])
        }
        Object::PersistentVolumeClaim(claim) => json!(claim.spec),
        other => panic!("{other:?}"),
    }
}

/// Sorts a list of errors, which the API server reports in the random order of a Go map.
fn sorted(message: String) -> String {
    let Some((start, list)) = message.strip_suffix(']').and_then(|it| it.split_once(": [")) else {
        return message;
    };
    let mut parts: Vec<&str> = list.split(", ").collect();
    parts.sort_unstable();
    format!("{start}: [{}]", parts.join(", "))
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_and_claims_are_admitted_as_by_the_api_server() {
    let cluster = ControlPlane::start(Options::default());
    for class in documents(CLASSES) {
        cluster.create(kind_of(&class).resource(), class);
    }
    let cases = cases();
    let last = Case::new(cases.len(), "", "hard: {pods: '0'}", &[pod(&[""], &[], &[])]);
    cases.iter().chain([&last]).for_each(|case| prepare(&cluster, case));
    wait_for("the caches of the admission plugins", || {
        post(&cluster, &last.objects[0], "?dryRun=All")
            .is_err_and(|message| message.contains("exceeded quota"))
    });
    let now = Time::from_secs(1);
    let (mut differences, mut outcomes) = (Vec::new(), Vec::new());
    for case in &cases {
        let classes = load(&source(CLASSES)).unwrap().objects;
        let mut api =
            SandboxApi::new(classes.into_iter().chain(case.policies.iter().map(decode)).collect(), now)
                .unwrap();
        for manifest in &case.objects {
            let expected =
                post(&cluster, manifest, "").map(|stored| spec_of(&decode(&stored))).map_err(sorted);
            let object = decode(manifest);
            let (kind, key) = (object.kind(), object.key());
            let created = api.create(object, now).map_err(|error| sorted(error.to_string()));
            let found = created.map(|_| spec_of(&api.objects().get(kind, &key).unwrap()));
            if found != expected {
                let text = |outcome: &Result<Value, String>| {
                    outcome.as_ref().map_or_else(String::clone, Value::to_string)
                };
                let (policies, spec) = (json!(case.policies), &manifest["spec"]);
                differences.push(format!(
                    "{policies}\n{spec}\nserver:  {}\nsandbox: {}",
                    text(&expected),
                    text(&found)
                ));
                // The usage of the quota may differ from here on.
                break;
            }
            outcomes.push(expected.map_or_else(|message| message, |_| "admitted".to_owned()));
        }
    }
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n\n"));
    for text in [
        "admitted",
        "exceeded quota",
        "must specify",
        "usage per Container",
        "usage per Pod",
        "usage per PersistentVolumeClaim",
        "provided ratio",
        "less than or equal to cpu limit",
        "aggregate container requests",
        "not found",
        "doesn't match",
        "without corresponding",
        "conflict:",
    ] {
        assert!(outcomes.iter().any(|outcome| outcome.contains(text)), "no case has the outcome {text:?}");
    }
}
