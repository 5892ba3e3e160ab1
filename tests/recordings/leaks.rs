//! Tests that a redacted recording contains no names from the cluster, in any field.
//!
//! Every user-chosen name in the manifests below starts with `zq`.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use schedscope_api::dump::{ClusterDump, ObjectList, ResourceType};
use schedscope_recording::recorder::{InputLog, RecorderOptions};
use schedscope_recording::redact_dump;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::run::run_until_idle;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::redaction::redacted;
use super::session::{record_from_now, record_until_idle, recorded, with_input_log};
use super::{checked, header};

fn manifest() -> String {
    let mut text = String::new();
    for i in 0..40 {
        text.push_str(&format!(
            "apiVersion: v1\nkind: Node\nmetadata:\n  name: zqnode-{i}.zqdatacenter.example\n  uid: zquid-n{i}\n  labels:\n    \
             kubernetes.io/hostname: zqnode-{i}.zqdatacenter.example\n    topology.kubernetes.io/zone: zqzone-{z}\n    \
             topology.kubernetes.io/region: zqregion\n    zqteam.example/zqlabelkey: zqvalue-{z}\n    zqrolekey: ''\n    node-role.kubernetes.io/zqrolename: ''\n  \
             annotations: {{zqannotation: zqtext}}\nspec:\n  providerID: zqprovider-{i}\n  taints: [{{key: zqtaint-{z}, value: zqtaintvalue, effect: PreferNoSchedule}}]\n\
             status:\n  allocatable: {{cpu: '4', memory: 8Gi, pods: '20', zqvendor.example/zqdevice: '4'}}\n  \
             images: [{{names: ['zqregistry.example/zqimage:{z}', 'zqregistry.example/zqimage@sha256:zqdigest'], sizeBytes: 900000000}}]\n  \
             addresses: [{{type: Hostname, address: zqaddress}}]\n  \
             conditions: [{{type: zqconditiontype, status: 'True', reason: zqconditionreason}}]\n---\n",
            z = i % 3
        ));
    }
    for (name, labels) in [("zqnamespace", "{zqnamespacelabel: zqnamespacevalue}"), ("zqother", "{}")] {
        text.push_str(&format!(
            "apiVersion: v1\nkind: Namespace\nmetadata: {{name: {name}, labels: {labels}}}\n---\n"
        ));
    }
    text.push_str(
        "apiVersion: scheduling.k8s.io/v1\nkind: PriorityClass\nmetadata: {name: zqhigh}\nvalue: 1000\ndescription: zqdescription\n---\n\
         apiVersion: node.k8s.io/v1\nkind: RuntimeClass\nmetadata: {name: zqruntime}\nhandler: zqhandler\n\
         overhead: {podFixed: {zqvendor.example/zqdevice: '1'}}\n\
         scheduling: {nodeSelector: {zqrolekey: zqrolevalue}, tolerations: [{key: zqtaint-1, value: zqtaintvalue}]}\n---\n\
         apiVersion: v1\nkind: LimitRange\nmetadata: {name: zqlimitrange, namespace: zqother}\n\
         spec: {limits: [{type: Container, max: {zqvendor.example/zqdevice: '2'}, min: {zqvendor.example/zqdevice: '1'}}]}\n---\n\
         apiVersion: v1\nkind: ResourceQuota\nmetadata: {name: zqresourcequota, namespace: zqother}\n\
         spec: {hard: {requests.zqvendor.example/zqdevice: '99', zqclass.storageclass.storage.k8s.io/requests.storage: 1Gi, count/zqwidgets.example: '1'}, \
         scopeSelector: {matchExpressions: [{scopeName: PriorityClass, operator: In, values: [zqhigh]}]}}\n---\n\
         apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: zqclass}\nprovisioner: zqstorage.example/zqdriver\n\
         parameters: {zqparameter: zqparametervalue}\nvolumeBindingMode: WaitForFirstConsumer\n---\n\
         apiVersion: v1\nkind: PersistentVolume\nmetadata: {name: zqvolume, labels: {zqpvlabel: zqpvvalue}}\n\
         spec: {capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], storageClassName: zqclass, \
         csi: {driver: zqdriver, volumeHandle: zqhandle, volumeAttributes: {zqattribute: zqattributevalue}}, \
         nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [zqzone-1]}]}]}}}\n---\n\
         apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: zqclaim, namespace: zqnamespace, annotations: {zqclaimannotation: zqclaimtext}}\n\
         spec: {storageClassName: zqclass, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, selector: {matchLabels: {zqpvlabel: zqpvvalue}}}\n---\n\
         apiVersion: v1\nkind: Service\nmetadata: {name: zqservice, namespace: zqnamespace}\nspec: {selector: {zqapplabel: zqwebapp}, externalName: zqexternal}\n---\n\
         apiVersion: apps/v1\nkind: ReplicaSet\nmetadata: {name: zqreplicaset, namespace: zqnamespace}\nspec: {selector: {matchLabels: {zqapplabel: zqwebapp}}}\n---\n\
         apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: zqbudget, namespace: zqnamespace}\nspec: {minAvailable: 1, selector: {matchExpressions: [{key: zqapplabel, operator: In, values: [zqwebapp, zqapiapp]}]}}\nstatus: {disruptionsAllowed: 1, disruptedPods: {zqwebapp-1: '2026-01-01T00:00:00Z'}}\n---\n\
         apiVersion: resource.k8s.io/v1\nkind: DeviceClass\nmetadata: {name: zqdeviceclass}\nspec: {config: [{opaque: {driver: zqdriver, parameters: {zqopaquekey: zqopaquevalue}}}]}\n---\n\
         apiVersion: resource.k8s.io/v1\nkind: DeviceTaintRule\nmetadata: {name: zqrule}\n\
         spec: {deviceSelector: {pool: zqpool, device: zqdevice}, taint: {key: zqdevicetaint, value: zqbroken, effect: NoSchedule}}\n---\n\
         apiVersion: resource.k8s.io/v1\nkind: ResourceClaimTemplate\nmetadata: {name: zqtemplate, namespace: zqnamespace}\n\
         spec: {metadata: {labels: {zqtemplatelabel: zqtemplatevalue}, annotations: {zqtemplateannotation: zqtemplatetext}}, spec: {devices: {requests: [{name: zqrequest, exactly: {deviceClassName: zqdeviceclass}}]}}}\n---\n",
    );
    for i in 0..120 {
        let (app, priority) =
            if i % 2 == 0 { ("zqwebapp", "priorityClassName: zqhigh") } else { ("zqapiapp", "priority: 5") };
        let volume = if i == 7 {
            "volumes: [{name: zqpodvolume, persistentVolumeClaim: {claimName: zqclaim}}, {name: zqsecret, secret: {secretName: zqsecretname}}, \
             {name: zqinline, csi: {driver: zqdriver, volumeAttributes: {zqoption: zqoptionvalue}, nodePublishSecretRef: {name: zqsecretref}}}, \
             {name: zqnfsvolume, nfs: {server: zqserver, path: /zqpath}}]"
        } else {
            "volumes: []"
        };
        let claims = if i == 9 {
            "resourceClaims: [{name: zqclaimref, resourceClaimTemplateName: zqtemplate}]"
        } else {
            "resourceClaims: []"
        };
        text.push_str(&format!(
            "apiVersion: v1\nkind: Pod\nmetadata:\n  name: {app}-{i}\n  namespace: {namespace}\n  uid: zquid-p{i}\n  generateName: {app}-\n  \
             labels: {{zqapplabel: {app}, zqversion: zqversionvalue{v}}}\n  annotations: {{zqpodannotation: 'zqpodtext', kubectl.kubernetes.io/last-applied-configuration: zqlast}}\n  \
             finalizers: [zqfinal.example/zqfinalizername]\n  ownerReferences: [{{apiVersion: apps/v1, kind: ReplicaSet, name: zqreplicaset, uid: zqowner, controller: true}}]\n\
             spec:\n  {priority}\n  {volume}\n  {claims}\n  hostname: zqhostname\n  subdomain: zqsubdomain\n  serviceAccountName: zqaccount\n  \
             nodeSelector: {{topology.kubernetes.io/region: zqregion}}\n  \
             schedulingGates: {gates}\n  \
             containers: [{{name: zqcontainer, image: 'zqregistry.example/zqimage:{z}', command: [zqcommand], env: [{{name: zqenvname, value: zqenvvalue}}], \
             ports: [{{name: zqportname, containerPort: 80, hostPort: {port}}}], resources: {{requests: {{cpu: 900m, zqvendor.example/zqdevice: '1'}}}}}}]\n  \
             initContainers: [{{name: zqinitcontainer, image: zqinitimage}}]\n  \
             tolerations: [{{key: zqtaint-1, operator: Equal, value: zqtaintvalue, effect: PreferNoSchedule}}]\n  \
             topologySpreadConstraints: [{{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {{matchLabels: {{zqapplabel: {app}}}}}, matchLabelKeys: [zqversion]}}]\n  \
             affinity:\n    nodeAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 5, preference: {{matchExpressions: [{{key: zqteam.example/zqlabelkey, operator: In, values: [zqvalue-1, zqvalue-2]}}]}}}}]}}\n    \
             podAntiAffinity: {{preferredDuringSchedulingIgnoredDuringExecution: [{{weight: 3, podAffinityTerm: {{topologyKey: kubernetes.io/hostname, namespaces: [zqother], namespaceSelector: {{matchLabels: {{zqnamespacelabel: zqnamespacevalue}}}}, labelSelector: {{matchLabels: {{zqapplabel: {app}}}}}}}}}]}}\n---\n",
            namespace = if i % 5 == 0 { "zqother" } else { "zqnamespace" },
            v = i % 4,
            z = i % 3,
            port = 8000 + i,
            gates = if i == 11 { "[{name: zqgate.example/zqgatename}]" } else { "[]" },
        ));
    }
    text
}

/// Returns the distinct names from the manifests that occur in `text`. Pseudonyms preserve sort order and may
/// share a prefix with the names, so the names are long enough to rule out collisions.
fn leaked_names(text: &str) -> Vec<String> {
    let names = words(&manifest());
    words(text).into_iter().filter(|word| names.contains(word)).collect()
}

/// Returns the words in `text` that start with `zq`.
fn words(text: &str) -> BTreeSet<String> {
    text.match_indices("zq")
        .map(|(at, _)| {
            let rest = &text[at..];
            let end = rest.find(|c: char| !c.is_ascii_alphanumeric()).unwrap_or(rest.len());
            rest[..end].to_owned()
        })
        .collect()
}

fn record(redact: bool) -> Vec<u8> {
    let options =
        RecorderOptions { redact_with: redact.then(in_tree_registry), ..RecorderOptions::default() };
    let (mut sandbox, recorder, memory) = recorded(&manifest(), options);
    sandbox.step_cycle();
    sandbox.mark("zqmarker");
    sandbox.note("zqnote");
    run_until_idle(&mut sandbox);
    sandbox.finish_recording("at rest");
    recorder.finish().unwrap();
    memory.bytes()
}

#[test]
#[ignore = "slow"]
fn redacted_recording_contains_no_user_chosen_names() {
    let original = record(false);
    let text = String::from_utf8(original.clone()).unwrap();
    assert!(leaked_names(&text).len() > 50, "the original has names: {:?}", leaked_names(&text));
    for (mode, result) in [("afterwards", redacted(&original).0), ("while recording", record(true))] {
        let (report, outcome) = checked(&result);
        assert!(outcome.is_ok(), "{mode}: {outcome:?}");
        assert_eq!(report.inputs, checked(&original).0.inputs);
        let text = String::from_utf8(result).unwrap();
        assert_eq!(leaked_names(&text), Vec::<String>::new(), "{mode}");
        assert!(!text.contains("zqmarker") && !text.contains("zqnote"), "{mode}");
    }
}

/// Records the cluster from a point with bound, assumed, rejected and gated pods, inside a scheduling cycle.
fn record_mid_session(redact: bool) -> Vec<u8> {
    let mut sandbox = with_input_log(&manifest(), InputLog::default());
    for (fault, n_cycles) in [(&["bind", "fail", "count=2"] as &[&str], 100), (&["bind", "hang"], 3)] {
        sandbox.edit(&Edit::Fault(FaultChange::parse(fault).unwrap())).unwrap();
        (0..n_cycles).for_each(|_| _ = sandbox.step_cycle());
    }
    (0..3).for_each(|_| _ = sandbox.step_phase());
    let options =
        RecorderOptions { redact_with: redact.then(in_tree_registry), ..RecorderOptions::default() };
    record_from_now(&mut sandbox, &header(), options, |sandbox| {
        (0..40).for_each(|_| _ = sandbox.step_cycle())
    })
}

#[test]
fn redacted_snapshot_contains_no_user_chosen_names() {
    let original = record_mid_session(false);
    assert!(leaked_names(std::str::from_utf8(&original).unwrap()).len() > 50);
    for (mode, result) in
        [("afterwards", redacted(&original).0), ("while recording", record_mid_session(true))]
    {
        let (report, outcome) = checked(&result);
        assert!(
            outcome.is_ok() && report.snapshots > 0 && report.inputs > 20,
            "{mode}: {outcome:?} {report:?}"
        );
        assert_eq!(leaked_names(&String::from_utf8(result).unwrap()), Vec::<String>::new(), "{mode}");
    }
}

#[test]
fn large_integers_in_labels_are_replaced_and_still_compare_the_same() {
    let accounts = ["210987654321", "123456789012", "345678901234"];
    let mut manifest = String::new();
    for account in accounts {
        manifest += &format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: n{account}, labels: {{account: '{account}'}}}}, \
             status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '9'}}}}}}\n---\n"
        );
    }
    let (above, below) = ("200000000001", "300000000001");
    let term = json!({"matchExpressions": [
        {"key": "account", "operator": "Gt", "values": [above]}, {"key": "account", "operator": "Lt", "values": [below]},
    ]});
    let affinity = json!({"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}});
    let spec = json!({"containers": [{"name": "c", "image": "i"}], "affinity": {"nodeAffinity": affinity}});
    manifest +=
        &json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}).to_string();
    let original = record_until_idle(&manifest, |_| {});
    assert!(String::from_utf8_lossy(&original).contains(r#""nodeName":"n210987654321""#));
    // Redaction fails if a decision differs.
    let text = String::from_utf8(redacted(&original).0).unwrap();
    for number in accounts.into_iter().chain([above, below]) {
        assert!(!text.contains(number), "{number} is in {text}");
    }
}

/// Each type of the Kubernetes API on a line, with its fields as `name`, `name:type`, `name[]:type` or `name{}:type`.
const API_TYPES: &str = include_str!("../../src/api/manifest/fields.txt");
const MARKER: &str = "zqmarker";

/// Returns an object of an API type with every field, and with the marker as every scalar and as the key of each map.
fn marked(type_name: &str) -> Value {
    // The value of a counter is a quantity.
    if type_name.ends_with(".Counter") {
        return json!({"value": "1"});
    }
    let line = API_TYPES.lines().find(|line| line.split(' ').next() == Some(type_name)).unwrap();
    let mut object = Map::new();
    for field in line.split_whitespace().skip(1) {
        let (name, value) =
            field.split_once(':').map_or((field, MARKER.into()), |(name, of)| (name, marked(of)));
        let is_map = name.ends_with("{}") || matches!(name, "annotations" | "labels" | "matchLabels");
        let value = match name {
            _ if is_map => json!({(format!("{MARKER}.kubernetes.io/{MARKER}")): value}),
            _ if name.ends_with("[]") => json!([value]),
            _ => value,
        };
        object.insert(name.trim_end_matches(['[', ']', '{', '}']).to_owned(), value);
    }
    object.into()
}

/// Collects the fields whose content has the marker, without descending into those in `whole`.
fn fields_with_marker(field: &str, value: &Value, whole: &[&str], found: &mut BTreeSet<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| fields_with_marker(field, item, whole, found)),
        Value::Object(map) if !whole.contains(&field) && !map.keys().any(|key| key.contains(MARKER)) => {
            map.iter().for_each(|(key, value)| fields_with_marker(key, value, whole, found));
        }
        _ if value.to_string().contains(MARKER) => _ = found.insert(field.to_owned()),
        _ => {}
    }
}

#[test]
fn only_the_documented_fields_of_the_api_keep_an_arbitrary_string() {
    let selectable = [
        "capacity",
        "capacityKey",
        "consumedCapacity",
        "distinctAttribute",
        "driver",
        "expression",
        "matchAttribute",
    ];
    let kinds = API_TYPES.lines().filter(|line| line.contains(" apiVersion ") && line.contains(" metadata:"));
    let types: Vec<&str> = kinds.filter_map(|line| line.split(' ').next()).collect();
    assert!(types.len() > 25, "{types:?}");
    for type_name in types {
        let mut object = marked(type_name);
        object["kind"] = type_name.rsplit('.').next().into();
        let resource = ResourceType::new(MARKER, MARKER, MARKER);
        let lists = vec![ObjectList { resource, items: vec![object.to_string()] }];
        let dump = redact_dump(&ClusterDump { lists, ..ClusterDump::default() }, &[]).unwrap();
        assert!(!format!("{:?}", dump.lists[0].resource).contains(MARKER));
        let kept: &[&str] = if type_name.starts_with("resource.") { &selectable } else { &["timeZone"] };
        let mut found = BTreeSet::new();
        fields_with_marker("", &serde_json::from_str(&dump.lists[0].items[0]).unwrap(), kept, &mut found);
        found.retain(|field| !kept.contains(&field.as_str()));
        assert!(found.is_empty(), "{type_name}: {found:?}");
    }
}

#[test]
#[ignore = "slow"]
fn unrecorded_fields_are_missing_even_without_redaction() {
    let text = String::from_utf8([record(false), record_mid_session(false)].concat()).unwrap();
    for word in [
        "zqenvname",
        "zqcommand",
        "zqaccount",
        "zqlast",
        "zqtext",
        "zqaddress",
        "zqparametervalue",
        "zqattributevalue",
        "zqdescription",
        "zqoptionvalue",
        "zqexternal",
    ] {
        assert!(!text.contains(word), "{word} is in the recording");
    }
}
