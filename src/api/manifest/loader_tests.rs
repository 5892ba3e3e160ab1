//! Tests of loading dumps: leniency, duplicates, the inventory, generated names and unknown fields.

use proptest::prelude::*;

use super::*;
use crate::inventory::{Coverage, SchedulingEvent, SkippedObject};
use crate::workloads::ControllerObject;
use crate::{NamespacedName, Time};

const NODE: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n";

fn source(name: &str, text: &str) -> Source {
    Source { name: name.to_owned(), text: text.to_owned() }
}

fn discovered() -> FileOptions {
    FileOptions { is_discovered: true, ..FileOptions::default() }
}

fn hinted(kind: &str) -> FileOptions {
    FileOptions { default_type: Some(TypeMeta::new("v1", kind)), ..discovered() }
}

fn add(text: &str, file: &FileOptions) -> (FileOutcome, Loaded) {
    let mut loader = Loader::default();
    let outcome = loader.add(&source("f", text), file);
    (outcome, loader.finish().unwrap())
}

/// Loads texts as the files `0`, `1` and so on.
fn load_all(texts: &[&str], file: &FileOptions) -> Loaded {
    let mut loader = Loader::default();
    for (index, text) in texts.iter().enumerate() {
        loader.add(&source(&index.to_string(), text), file);
    }
    loader.finish().unwrap()
}

fn named(text: &str) -> Loaded {
    add(text, &FileOptions::default()).1
}

fn names(loaded: &Loaded) -> Vec<String> {
    loaded.objects.iter().map(|object| format!("{} {}", object.kind(), object.key())).collect()
}

fn warnings(loaded: &Loaded) -> Vec<String> {
    loaded.report.warnings.iter().map(ToString::to_string).collect()
}

fn pod(fields: &str) -> String {
    format!("apiVersion: v1\nkind: Pod\nmetadata: {{name: web}}\n{fields}\n")
}

fn pod_list(namespaces: &[&str]) -> String {
    let item = |namespace: &&str| format!(r#"{{"metadata":{{"name":"p","namespace":"{namespace}"}}}}"#);
    let items: Vec<String> = namespaces.iter().map(item).collect();
    format!(r#"{{"kind":"PodList","apiVersion":"v1","items":[{}]}}"#, items.join(","))
}

#[test]
fn discovered_files_that_are_not_manifests_are_skipped_even_if_strict() {
    for text in [
        "",
        "I0101 00:00:00 started: a: b\n\tat main\n",
        "# Install\n\nApply this manifest.\n\napiVersion: v1\nkind: Pod\nmetadata: {name: a}\n",
        "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
        "kind: Kustomization\nresources: [a.yaml]\n",
        r#"[{"name": "apps"}]"#,
        r#"["pods is forbidden"]"#,
        r#"{"metadata": {}, "items": []}"#,
        r#"{"a": 1, "a": 2}"#,
        r#"{"level": "info", "msg": "cut"#,
    ] {
        let mut loader = Loader::new(LoadOptions { is_strict: true, seed: 0 });
        assert_eq!(loader.add(&source("f", text), &discovered()), FileOutcome::NotManifest, "{text}");
        let loaded = loader.finish().unwrap();
        assert_eq!((loaded.report.documents, loaded.report.notes()), (0, Vec::new()), "{text}");
        assert_eq!(load(&[source("f", text)]).is_err(), !text.is_empty(), "{text}");
    }
}

#[test]
fn invalid_object_is_skipped_only_in_a_discovered_file() {
    let text = format!("{}---\n{NODE}", pod("spec: {priority: high}"));
    let error =
        "f:4:18: document 1: Pod web: spec.priority: a whole number is expected here, not the text \"high\"";
    let (outcome, loaded) = add(&text, &discovered());
    assert_eq!(outcome, FileOutcome::Objects { count: 1, invalid: 1 });
    assert_eq!(names(&loaded), ["Node n1"]);
    assert_eq!(loaded.report.notes(), [format!("skipped {error}")]);
    let key = Some(NamespacedName::new("default", "web"));
    assert_eq!(
        loaded.inventory.skipped_objects,
        [SkippedObject { kind: "Pod".into(), key, file: "f".to_owned() }]
    );
    for (is_strict, file) in [(true, discovered()), (false, FileOptions::default())] {
        let mut loader = Loader::new(LoadOptions { is_strict, seed: 0 });
        loader.add(&source("f", &text), &file);
        assert_eq!(loader.finish().unwrap_err().to_string().lines().next(), Some(error));
    }
}

#[test]
fn invalid_copy_of_a_loaded_object_is_reported_but_not_missing() {
    let loaded = load_all(&[&pod("spec: {priority: high}"), &pod("")], &discovered());
    assert_eq!((loaded.report.skipped.total, loaded.inventory.skipped_objects.len()), (1, 0));
}

#[test]
fn truncated_list_keeps_its_complete_items() {
    let json = pod_list(&["a", "b", "c"]);
    let json = json.get(..json.len() - 8).unwrap();
    let item = |namespace| {
        format!("- apiVersion: v1\n  kind: Pod\n  metadata:\n    name: p\n    namespace: {namespace}\n")
    };
    let yaml = format!("apiVersion: v1\nitems:\n{}{}{}", item("a"), item("b"), item("c"));
    for (text, kind) in [(json, "Pod"), (yaml.as_str(), "")] {
        let (outcome, loaded) = add(text, &discovered());
        assert_eq!(outcome, FileOutcome::Objects { count: 2, invalid: 1 }, "{text}");
        assert_eq!(names(&loaded), ["Pod a/p", "Pod b/p"]);
        assert_eq!(*loaded.inventory.coverage("Pod"), Coverage::Present);
        assert_eq!(
            loaded.inventory.skipped_objects,
            [SkippedObject { kind: kind.into(), key: None, file: "f".to_owned() }]
        );
        assert!(
            loaded
                .report
                .notes()
                .concat()
                .ends_with("only the complete objects before this position are loaded")
        );
        assert!(load(&[source("f", text)]).is_err());
    }
}

#[test]
fn objects_without_kind_take_the_hint_or_the_kind_of_their_shape() {
    let bare = r#"{"metadata": {"name": "n1"}}"#;
    for (text, coverage) in [
        (bare.to_owned(), Coverage::Present),
        (format!("[{bare}, null]"), Coverage::Listed),
        (format!(r#"{{"metadata": {{}}, "items": [{bare}]}}"#), Coverage::Listed),
    ] {
        let (_, loaded) = add(&text, &hinted("Node"));
        assert_eq!(
            (names(&loaded), loaded.inventory.coverage("Node")),
            (vec!["Node n1".to_owned()], &coverage)
        );
        assert_eq!(add(&text, &discovered()).0, FileOutcome::NotManifest, "{text}");
    }
    assert_eq!(add(r#"["forbidden"]"#, &hinted("Node")).0, FileOutcome::NotManifest);
    assert_eq!(*add(r#"{"items": null}"#, &hinted("Node")).1.inventory.coverage("Node"), Coverage::Listed);
    let shapes = "- {metadata: {name: n1}, status: {allocatable: {pods: 110}}}
- {metadata: {name: p}, spec: {containers: []}, status: {phase: Running}}";
    assert_eq!(names(&named(shapes)), ["Node n1", "Pod default/p"]);
    assert_eq!(
        add("{metadata: {name: p}, spec: {containers: []}}", &discovered()).0,
        FileOutcome::NotManifest
    );
}

#[test]
fn other_kinds_of_file_are_recognized() {
    let kubeconfig = "apiVersion: v1\nkind: Config\nclusters: []\ncontexts: []\n";
    assert_eq!(add(kubeconfig, &FileOptions::default()).0, FileOutcome::Kubeconfig);
    for text in [
        r#"{"clientVersion": {"gitVersion": "v1.36.3"}, "serverVersion": {"gitVersion": "v1.35.2"}}"#,
        r#"{"info": {"major": "1", "minor": "35", "gitVersion": "v1.35.2"}, "string": "v1.35.2"}"#,
        "major: '1'\nminor: '35'\ngitVersion: v1.35.2\n",
    ] {
        let (outcome, loaded) = add(text, &FileOptions::default());
        assert_eq!(
            (outcome, loaded.inventory.server_version.as_deref()),
            (FileOutcome::ServerVersion, Some("v1.35.2"))
        );
    }
}

#[test]
fn scheduler_configurations_are_handed_out() {
    let bare = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let config_map = format!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: s, namespace: kube-system}}\n\
         data: {{run.sh: grep KubeSchedulerConfiguration, c.yaml: {bare:?}}}\n"
    );
    let (outcome, loaded) = add(bare, &discovered());
    assert_eq!(outcome, FileOutcome::SchedulerConfiguration);
    assert_eq!(
        loaded.scheduler_configurations,
        [FoundConfiguration { source: source("f", bare), config_map: None }]
    );
    assert_eq!(add(&config_map, &discovered()).0, FileOutcome::SchedulerConfiguration);
    let (outcome, loaded) = add(&format!("{config_map}---\n{NODE}---\n{config_map}"), &discovered());
    assert_eq!(outcome, FileOutcome::Objects { count: 3, invalid: 0 });
    let config_map = Some(NamespacedName::new("kube-system", "s"));
    let source = source("f: ConfigMap kube-system/s: c.yaml", bare);
    assert_eq!(loaded.scheduler_configurations, [FoundConfiguration { source, config_map }]);
}

#[test]
fn defects_that_cannot_affect_scheduling_are_tolerated() {
    for text in [
        pod("status:\n  podIP: ***HIDDEN***"),
        pod("spec: {containers: [{name: c, livenessProbe: {periodSeconds: '5'}}]}"),
        pod("spec: {dnsPolicy: Default, dnsPolicy: None}"),
        pod("spec: {nodeSelector: {a: b, a: b}}"),
        format!("{}---\napiVersion: v1\nkind: ConfigMap\nmetadata: 5\ndata: {{a: x, a: z, 1.5: w}}", pod("")),
        "apiVersion: v1\nkind: PodList\nitems: [null, {metadata: {name: web}}]".to_owned(),
    ] {
        let loaded = named(&text);
        assert_eq!(
            (names(&loaded), warnings(&loaded)),
            (vec!["Pod default/web".to_owned()], Vec::new()),
            "{text}"
        );
    }
}

#[test]
fn duplicate_key_that_is_read_takes_the_last_value_in_a_discovered_file() {
    let (_, loaded) = add(&pod("spec: {priority: 1, priority: 2}"), &discovered());
    assert_eq!(loaded.objects, named(&pod("spec: {priority: 2}")).objects);
    assert_eq!(
        warnings(&loaded),
        [
            "f:4:21: document 1: Pod web: spec: the key \"priority\" appears twice in this mapping; the last value is used"
        ]
    );
}

#[test]
fn missing_document_separator_is_never_tolerated() {
    let text = format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: c}}\n{NODE}");
    assert_eq!(add(&text, &discovered()).0, FileOutcome::Invalid);
}

#[test]
fn errors_do_not_quote_secrets() {
    for text in [
        "apiVersion: v1\nkind: Secret\nstringData:\n  password: hunter2: x\n".to_owned(),
        "apiVersion: v2\nname: chart\npassword: hunter2: x\n".to_owned(),
        "hunter2\n".to_owned(),
        pod("spec: {containers: [{args: [--password=hunter2], name: 1}]}"),
        pod("spec:\n  containers:\n  - args: [\"--password=hunter2\", \"x]"),
        r#"{"kind":"Secret","metadata":{},"data":{"p":"hunter2"}}"#.to_owned(),
        pod("spec:\n  containers:\n  - env:\n    - name: P\n      value: \"hunter2\" x"),
        pod("spec: {containers: [{env: [{name: P, value: hunter2}], name: 1}]}"),
        pod("spec: {containers: [{env: [\n  {name: P, value: hunter2}], name: 1}]}"),
    ] {
        let message = load(&[source("f", &text)]).unwrap_err().to_string();
        assert!(!message.contains("hunter2"), "{message}");
    }
    let loaded = named(&pod("spec: {containers: [{env: [{name: P, value: a,hunter2}]}]}"));
    assert_eq!(unknown_fields(&loaded), ["4: spec.containers[0].env[0].***: unknown field"]);
}

/// Returns a node whose label `copy` identifies it.
fn node_copy(copy: &str, metadata: &str, heartbeat: Option<u8>) -> String {
    let condition = heartbeat.map(|hour| {
        format!("{{type: Ready, status: 'True', lastHeartbeatTime: '2026-01-01T{hour:02}:00:00Z'}}")
    });
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: n1, labels: {{copy: {copy}}}, {metadata}}}\nstatus: {{conditions: [{}]}}",
        condition.unwrap_or_default()
    )
}

#[test]
fn newest_copy_of_an_object_is_used() {
    let created = |day| format!("creationTimestamp: '2025-01-0{day}T00:00:00Z'");
    for (first, second, expected) in [
        (("resourceVersion: '10'", Some(1)), ("resourceVersion: '9'", Some(2)), "first"),
        (("resourceVersion: '9'", Some(2)), ("resourceVersion: '10'", Some(1)), "second"),
        (("resourceVersion: '9'", Some(2)), ("resourceVersion: '9'", Some(1)), "second"),
        (("resourceVersion: '9'", Some(2)), ("", None), "second"),
        (("resourceVersion: x", Some(2)), ("resourceVersion: '9'", Some(1)), "first"),
        ((created(2).as_str(), None), (created(1).as_str(), None), "first"),
        ((created(1).as_str(), Some(2)), (created(1).as_str(), None), "second"),
    ] {
        let copies = [node_copy("first", first.0, first.1), node_copy("second", second.0, second.1)];
        let loaded = load_all(&[&copies[0], &copies[1]], &discovered());
        let labels: Vec<&str> = loaded.objects.iter().map(|node| &*node.metadata().labels["copy"]).collect();
        assert_eq!(labels, [expected], "{first:?} {second:?}");
    }
}

#[test]
fn copies_in_a_dump_are_counted_but_an_overridden_named_file_is_a_warning() {
    let (new, old) =
        (node_copy("new", "resourceVersion: '2'", None), node_copy("old", "resourceVersion: '1'", None));
    let dump = load_all(&[&new, &new, &old], &discovered());
    assert_eq!(dump.report.notes(), ["skipped 2 duplicate objects; the newest copy is used"]);
    assert_eq!(
        warnings(&load_all(&[&new, &new, &old], &FileOptions::default())),
        [
            "2: document 1: Node n1 is a duplicate; the newer copy in 1 is used (remove resourceVersion and status to override it)"
        ]
    );
    let verbatim = load_verbatim(&[source("0", &new), source("1", &old)]).unwrap();
    assert_eq!(verbatim.objects, named(&old).objects);
}

fn workload(kind: &str, metadata: &str, fields: &str) -> String {
    format!(
        "apiVersion: apps/v1\nkind: {kind}\nmetadata: {{{metadata}}}\nspec:\n  selector: {{matchLabels: {{a: b}}}}\n  \
         template: {{metadata: {{labels: {{a: b}}}}}}\n  {fields}\n"
    )
}

#[test]
fn built_in_kind_in_another_built_in_group_is_an_error() {
    let text = workload("Deployment", "name: w", "").replace("apps/v1", "v1");
    let errors = load(&[source("f", &text)]).unwrap_err();
    assert_eq!(errors.errors[0].reason, "v1 has no kind \"Deployment\" (did you mean \"apps/v1\"?)");
}

#[test]
fn custom_workload_with_claim_templates_is_not_simulated() {
    for (claims, expected) in [("[]", 0), ("[{metadata: {name: data}}]", 1)] {
        let text =
            workload("StatefulSet", "name: w", &format!("replicas: 1\n  volumeClaimTemplates: {claims}"));
        let text = text.replace("{a: b}}}", "{a: b}}, spec: {containers: [{name: c, image: i}]}}");
        let loaded = named(&text.replace("apps/v1", "apps.kruise.io/v1beta1"));
        assert_eq!(loaded.inventory.not_simulated.len(), expected, "{claims}");
    }
}

#[test]
fn misspelled_kind_is_an_error_with_the_nearest_kind() {
    for kind in ["deployment", "Deploymnet"] {
        let errors = load(&[source("f", &workload(kind, "name: w", ""))]).unwrap_err();
        assert_eq!(
            errors.errors[0].reason,
            format!("apps/v1 has no kind {kind:?} (did you mean \"Deployment\"?)")
        );
    }
}

#[test]
fn ready_deployment_is_evidence_only_if_none_of_its_pods_is_in_the_input() {
    let ready = workload("Deployment", "name: w, uid: u", "replicas: 3") + "status: {readyReplicas: 3}\n";
    let found = named(&ready).inventory.workload_without_pods.unwrap();
    assert_eq!((found.key, found.ready), (NamespacedName::new("default", "w"), 3));
    let one = "apiVersion: v1\nkind: Pod\nmetadata: {name: p, labels: {a: b}}\n";
    assert_eq!(named(&format!("{ready}---\n{one}")).inventory.workload_without_pods, None);
}

#[test]
fn autoscaler_is_not_simulated_if_its_minimum_exceeds_the_replicas() {
    let autoscaler = "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\nmetadata: {name: w}\n\
                      spec: {minReplicas: 3, scaleTargetRef: {kind: Deployment, name: w}}\n";
    for (replicas, expected) in [("replicas: 2", 1), ("replicas: 3", 0)] {
        let loaded = named(&format!("{}---\n{autoscaler}", workload("Deployment", "name: w", replicas)));
        assert_eq!(loaded.inventory.not_simulated.len(), expected, "{replicas}");
    }
}

#[test]
fn duplicate_workload_counts_once() {
    let copy = |version: u8| {
        workload(
            "Deployment",
            &format!("name: w, resourceVersion: '{version}'"),
            &format!("replicas: {version}"),
        )
    };
    let loaded = load_all(&[&copy(1), &copy(3), &copy(2)], &discovered());
    let [ControllerObject::Workload(workload)] = loaded.controller_objects.as_slice() else {
        unreachable!("one workload")
    };
    assert_eq!(workload.replicas(), Some(3));
}

#[test]
fn custom_workloads_are_not_duplicates_of_other_kinds_and_may_generate_names() {
    let custom = |kind, metadata| {
        workload(kind, metadata, "replicas: 1")
            .replace("apps/v1", "apps.kruise.io/v1beta1")
            .replace("template: {", "template: {spec: {containers: [{name: c}]}, ")
    };
    let texts = [
        workload("StatefulSet", "name: w", ""),
        custom("StatefulSet", "name: w"),
        custom("CloneSet", "name: w"),
        custom("CloneSet", "generateName: w-"),
    ];
    let mut loaded = named(&texts.join("---\n"));
    let lengths: Vec<usize> =
        loaded.controller_objects.iter_mut().map(|it| it.metadata_mut().name.len()).collect();
    assert_eq!((lengths, warnings(&loaded)), (vec![1, 1, 7], Vec::new()));
    // Only one custom workload of a name can be simulated.
    assert_eq!(
        Vec::from_iter(loaded.inventory.not_simulated),
        [("apps.kruise.io/v1beta1/CloneSet".to_owned(), 1)]
    );
}

#[test]
fn coverage_follows_the_lists_of_the_input() {
    let only = |names: &[&str]| Coverage::Namespaces(names.iter().map(|name| (*name).into()).collect());
    let namespaces =
        "{kind: NamespaceList, apiVersion: v1, items: [{metadata: {name: a}}, {metadata: {name: b}}]}";
    let (empty, a, b, both) = (pod_list(&[]), pod_list(&["a"]), pod_list(&["b"]), pod_list(&["a", "b"]));
    let linked =
        "{kind: PodList, apiVersion: v1, metadata: {selfLink: /api/v1/namespaces/a/pods}, items: []}";
    let page = "{kind: PodList, apiVersion: v1, metadata: {continue: x}, items: [{metadata: {name: p}}]}";
    let plain = "{kind: List, apiVersion: v1, items: [{apiVersion: v1, kind: Pod, metadata: {name: p}}]}";
    let cases: [(&[&str], Coverage); 11] = [
        (&[NODE], Coverage::Absent),
        (&["{kind: PodList, apiVersion: example.com/v1, items: []}"], Coverage::Absent),
        (&[plain], Coverage::Present),
        (&[page], Coverage::Present),
        (&[&empty], Coverage::Listed),
        (&[&a], only(&["a"])),
        (&[&a, &both], Coverage::Listed),
        (&[&a, &b], only(&["a", "b"])),
        (&[&a, &empty], only(&["a"])),
        (&[linked], only(&["a"])),
        (&[&a, &b, namespaces], Coverage::Listed),
    ];
    for (texts, expected) in cases {
        assert_eq!(*load_all(texts, &discovered()).inventory.coverage("Pod"), expected, "{texts:?}");
    }
    let scoped = FileOptions { namespace: Some("a".into()), ..discovered() };
    let (_, loaded) = add("{kind: DeploymentList, apiVersion: apps/v1, items: null}", &scoped);
    assert_eq!(*loaded.inventory.coverage("Deployment"), only(&["a"]));
}

#[test]
fn input_is_a_snapshot_if_a_cluster_set_any_field() {
    for (text, expected) in [
        (node_copy("a", "creationTimestamp: null", Some(1)), false),
        (pod("status: {phase: Pending}"), false),
        (node_copy("a", "uid: u", None), true),
        (workload("Deployment", "name: w, resourceVersion: '1'", ""), true),
        (pod("spec: {nodeName: n1}"), false),
        (pod("spec: {nodeName: n1}\nstatus: {phase: Running}"), true),
        (pod("status: {conditions: [{type: PodScheduled, status: 'False'}]}"), true),
    ] {
        assert_eq!(named(&text).inventory.is_snapshot, expected, "{text}");
    }
}

#[test]
fn newest_scheduling_event_of_a_pod_and_newest_timestamp_are_recorded() {
    let events = "- {apiVersion: events.k8s.io/v1, kind: Event, reason: FailedScheduling, note: newest,
   regarding: {kind: Pod, namespace: a, name: p, uid: u},
   eventTime: '2026-01-01T01:00:00.000000Z', series: {lastObservedTime: '2026-01-01T03:00:00.000000Z'}}
- {apiVersion: v1, kind: Event, reason: FailedScheduling, message: older, eventTime: null,
   involvedObject: {kind: Pod, namespace: a, name: p}, lastTimestamp: '2026-01-01T02:00:00Z'}
- {apiVersion: v1, kind: Event, reason: Pulled, message: other,
   involvedObject: {kind: Pod, namespace: a, name: p}, lastTimestamp: '2026-01-01T04:00:00Z'}
";
    let at = |hour: u64| Some(Time::from_secs(1_767_225_600 + hour * 3600));
    let inventory = named(events).inventory;
    let event = SchedulingEvent { pod_uid: "u".into(), message: "newest".to_owned(), last_seen: at(3) };
    assert_eq!(Vec::from_iter(inventory.scheduling_events), [(NamespacedName::new("a", "p"), event)]);
    assert_eq!(inventory.captured_at, at(4));
    let lease =
        "{apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {renewTime: '2026-01-01T05:00:00.000000Z'}}";
    assert_eq!(load_all(&[lease, events], &discovered()).inventory.captured_at, at(5));
    assert_eq!(load_all(&[&node_copy("a", "", Some(6)), lease], &discovered()).inventory.captured_at, at(6));
}

#[test]
fn generated_names_are_distinct_and_depend_only_on_the_seed() {
    let text = workload("ReplicaSet", &format!("generateName: {}", "a".repeat(70)), "");
    let generate = |seed| {
        let mut loader = Loader::new(LoadOptions { is_strict: false, seed });
        loader.add(&source("f", &format!("{text}---\n{text}")), &FileOptions::default());
        loader.finish().unwrap()
    };
    let mut loaded = generate(1);
    let [first, second] = [0, 1].map(|index| loaded.objects[index].key());
    // The API server keeps 58 characters of the prefix and appends five.
    let suffix = first.name.strip_prefix(&"a".repeat(58)).unwrap();
    assert!(
        suffix.len() == 5 && suffix.chars().all(|c| "bcdfghjklmnpqrstvwxz2456789".contains(c)),
        "{suffix}"
    );
    assert_ne!(first, second);
    assert_eq!(loaded.controller_objects[1].label(), format!("replicaset/{}", second.name));
    assert_eq!(names(&loaded), names(&generate(1)));
    assert_ne!(names(&loaded), names(&generate(2)));
    loaded.generate_names(1, |kind, key| kind == "ReplicaSet" && *key == first);
    assert_eq!(loaded.objects[0].key(), second);
    assert!(load_verbatim(&[source("f", &text)]).is_err());
}

/// Returns each unknown field after its line number.
fn unknown_fields(loaded: &Loaded) -> Vec<String> {
    let errors = loaded.check_valid().err().unwrap_or_default().errors;
    let unknown = errors.into_iter().filter(|error| error.reason.starts_with("unknown field"));
    unknown.map(|error| format!("{}: {}: {}", error.place.unwrap().line, error.path, error.reason)).collect()
}

#[test]
fn unknown_fields_are_reported_with_what_was_probably_meant() {
    for (fields, path, hint) in [
        ("spec: {nodeSelecter: {}}", "spec.nodeSelecter", "\"nodeSelector\""),
        ("spec: {toleration: []}", "spec.toleration", "\"tolerations\""),
        ("spec: {NodeName: a}", "spec.NodeName", "\"nodeName\""),
        (
            "spec: {containers: [{resources: {request: {}}}]}",
            "spec.containers[0].resources.request",
            "\"requests\"",
        ),
        (
            "spec: {containers: [{limits: {}}]}",
            "spec.containers[0].limits",
            "spec.containers[0].resources.limits",
        ),
        ("spec: {containers: [{tolerations: []}]}", "spec.containers[0].tolerations", "spec.tolerations"),
        ("spec: {nodeAffinity: {}}", "spec.nodeAffinity", "spec.affinity.nodeAffinity"),
        ("spec: {ports: []}", "spec.ports", "spec.containers[*].ports"),
        ("labels: {}", "labels", "metadata.labels"),
    ] {
        let expected = format!("4: {path}: unknown field (did you mean {hint}?)");
        assert_eq!(unknown_fields(&named(&pod(fields))), [expected]);
    }
    assert_eq!(unknown_fields(&named(&pod("spec: {colour: red}"))), ["4: spec.colour: unknown field"]);
    assert_eq!(
        unknown_fields(&named(&workload("Deployment", "name: w", "nodeSelector: {}"))),
        ["7: spec.nodeSelector: unknown field (did you mean spec.template.spec.nodeSelector?)"]
    );
}

#[test]
fn valid_fields_free_form_maps_and_stored_objects_get_no_warning() {
    for text in [
        pod(
            "spec: {nodeSelector: {any: x}, hostUsers: false, volumes: [{name: v, csi: {volumeAttributes: {any: x}}}]}",
        ),
        workload("Deployment", "name: w, uid: u", "fieldOfANewerRelease: 1"),
    ] {
        assert_eq!(unknown_fields(&named(&text)), Vec::<String>::new(), "{text}");
    }
}

#[test]
fn field_table_has_every_kind_that_is_read() {
    for kind in crate::Kind::ALL {
        assert!(schema::root_type(kind.api_version(), kind.as_str()).is_some(), "{kind}");
    }
}

proptest! {
    #[test]
    fn truncated_dump_loads_a_prefix_of_its_objects_and_reports_the_rest(len in 60_usize..190) {
        let text = pod_list(&["a", "b", "c", "d"]);
        let (_, loaded) = add(text.get(..len).unwrap(), &discovered());
        let complete = text.get(..len).unwrap().matches("}}").count();
        prop_assert_eq!(names(&loaded), &["Pod a/p", "Pod b/p", "Pod c/p", "Pod d/p"][..complete]);
        prop_assert_eq!(loaded.inventory.skipped_objects.len(), 1);
    }
}

#[test]
#[ignore = "slow"]
fn an_object_that_no_api_server_stores_is_skipped_and_the_next_one_is_loaded() {
    let pod = |name: &str, spec: &str| {
        format!(r#"{{"apiVersion":"v1","kind":"Pod","metadata":{{"name":"{name}"}},"spec":{{{spec}}}}}"#)
    };
    let wide = pod("huge", &format!(r#""containers":[{}{{}}]"#, "{},".repeat(1_000_000)));
    let long = pod("huge", &format!(r#""nodeName":"{}""#, "n".repeat(7 << 20)));
    let aliased = pod("huge", &format!(r#""x": [&a "{}"{}]"#, "n".repeat(1 << 20), ", *a".repeat(7)));
    let (a, b) = (pod("a", ""), pod("b", ""));
    let list = |huge: &str| format!(r#"{{"apiVersion":"v1","kind":"List","items":[{a},{huge},{b}]}}"#);
    let yaml = |huge: &str| format!("apiVersion: v1\nkind: List\nitems:\n- {a}\n- {huge}\n- {b}\n");
    for text in [list(&wide), list(&long), format!("{a}\n{wide}\n{b}\n"), yaml(&long), yaml(&aliased)] {
        let (outcome, loaded) = add(&text, &discovered());
        assert_eq!(outcome, FileOutcome::Objects { count: 2, invalid: 1 });
        assert_eq!(names(&loaded), ["Pod default/a", "Pod default/b"]);
        let message = loaded.report.skipped.to_string();
        assert!(message.contains("Pod huge: it has more than 6 MiB of text or 1000000 values"), "{message}");
    }
}

#[test]
fn indentation_does_not_count_toward_the_size_of_an_object() {
    let node = format!(r#"{{"metadata":{}{{"name":"n2"}}}}"#, " ".repeat(7 << 20));
    let text =
        format!(r#"{{"apiVersion":"v1","kind":"NodeList","items":[{{"metadata":{{"name":"n1"}}}},{node}]}}"#);
    assert_eq!(names(&named(&text)), ["Node n1", "Node n2"]);
}

#[test]
fn a_workload_without_a_status_is_unprocessed_only_if_it_selects_no_pod() {
    let is_unprocessed = |namespace: &str, selector: &str| {
        let spec = "{containers: [{name: c, image: i}]}";
        let loaded = named(&format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: p, namespace: a, labels: {{app: web}}}}\nspec: {spec}\n---\n\
             apiVersion: apps/v1\nkind: Deployment\n\
             metadata: {{name: d, namespace: {namespace}, creationTimestamp: '2026-01-01T00:00:00Z'}}\n\
             spec: {{selector: {{matchExpressions: [{selector}]}}, \
             template: {{metadata: {{labels: {{app: db, tier: data}}}}, spec: {spec}}}}}\n"
        ));
        !loaded.inventory.unprocessed_workloads.is_empty()
    };
    let (either, any) = ("{key: app, operator: In, values: [db, web]}", "{key: app, operator: Exists}");

    assert!(!is_unprocessed("a", either));
    assert!(!is_unprocessed("a", any));
    assert!(is_unprocessed("b", either));
    assert!(is_unprocessed("b", any));
    assert!(is_unprocessed("a", "{key: app, operator: In, values: [db]}"));
    assert!(is_unprocessed("a", &format!("{either}, {{key: tier, operator: Exists}}")));
}
