//! Tests `schedscope dump` and `--live`, which read a cluster with the same code.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};

use schedscope_api::manifest::{Source, unstructured};
use schedscope_cluster::list::built_in_resources;

use super::console;
use super::harness::{ControlPlane, Options, kubectl};
use super::manifests::objects;
use crate::support::process::Command;
use crate::support::wait::wait_for;

const SECRET: &str = "hunter2";
const TOKENS: &str = "dev,dev,dev,\"\"\n";
/// The message of kube-scheduler for the pod `checkout`.
const VERDICT: &str = "0/2 nodes are available: 2 Insufficient cpu.";

/// The exit code, standard output and standard error of a run.
#[derive(Debug)]
struct Run {
    code: i32,
    stdout: String,
    stderr: String,
}

fn run(directory: &Path, kubeconfig: &Path, arguments: &str) -> Run {
    let mut command = Command::schedscope();
    command.args(arguments.split(' ')).current_dir(directory).env("KUBECONFIG", kubeconfig);
    let output = command.output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    Run { code: output.status.code().unwrap(), stdout, stderr }
}

fn parse(text: &str) -> Vec<Value> {
    unstructured(&[Source { name: "dump".to_owned(), text: text.to_owned() }]).collect()
}

fn of_kind<'a>(objects: &'a [Value], kind: &str) -> Vec<&'a Value> {
    objects.iter().filter(|object| object["kind"] == kind).collect()
}

/// Returns the resources of a dump that have this outcome.
fn with_outcome<'a>(objects: &'a [Value], outcome: &str) -> Vec<&'a str> {
    let resources = objects[0]["resources"].as_array().unwrap().iter();
    resources.filter(|it| it["outcome"] == outcome).map(|it| it["resource"].as_str().unwrap()).collect()
}

/// Creates an object in its namespace, or else in `shop`, with a secret in an annotation.
fn create(
    cluster: &ControlPlane,
    (version, kind, plural): (&str, &str, &str),
    name: &str,
    mut object: Value,
) -> Value {
    (object["apiVersion"], object["kind"]) = (version.into(), kind.into());
    let metadata = &mut object["metadata"];
    metadata["name"] = name.into();
    metadata["namespace"] = metadata["namespace"].as_str().unwrap_or("shop").into();
    metadata["annotations"]["kubectl.kubernetes.io/last-applied-configuration"] = SECRET.into();
    cluster.create(plural, object)
}

fn pod_spec(cpu: &str) -> Value {
    json!({"containers": [{
        "name": "main", "image": "acme/shop:1", "resources": {"requests": {"cpu": cpu}},
        "args": [SECRET], "env": [{"name": "PASSWORD", "value": SECRET}],
    }]})
}

fn workload_spec(app: &str, replicas: u32) -> Value {
    json!({
        "replicas": replicas, "selector": {"matchLabels": {"app": app}},
        "template": {"metadata": {"labels": {"app": app}}, "spec": pod_spec("1")},
    })
}

fn owned_by(owner: &Value, app: &str) -> Value {
    json!({"labels": {"app": app}, "ownerReferences": [{
        "apiVersion": owner["apiVersion"], "kind": owner["kind"], "name": owner["metadata"]["name"],
        "uid": owner["metadata"]["uid"], "controller": true,
    }]})
}

fn create_running(cluster: &ControlPlane, name: &str, metadata: Value, mut spec: Value) {
    spec["nodeName"] = "alpha".into();
    let pod = create(cluster, ("v1", "Pod", "pods"), name, json!({"metadata": metadata, "spec": spec}));
    let status = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}});
    let path =
        format!("/api/v1/namespaces/{}/pods/{name}/status", pod["metadata"]["namespace"].as_str().unwrap());
    cluster.send("PATCH", &path, "application/merge-patch+json", &status).unwrap();
}

/// Creates a running kube-scheduler pod whose configuration disables NodeResourcesFit.
fn create_scheduler(cluster: &ControlPlane, namespace: &str) {
    let configuration = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "profiles": [{"schedulerName": "default-scheduler", "plugins": {"multiPoint": {"disabled": [{"name": "NodeResourcesFit"}]}}}],
        "extenders": [{"urlPrefix": format!("https://u:{SECRET}@example.test"), "tlsConfig": {"keyData": SECRET}}],
    });
    let data = json!({"metadata": {"namespace": namespace}, "data": {"config.yaml": configuration.to_string(), "password": SECRET}});
    create(cluster, ("v1", "ConfigMap", "configmaps"), "scheduler", data);
    let scheduler = json!({
        "containers": [{
            "name": "main", "image": "x", "volumeMounts": [{"name": "config", "mountPath": "/etc/s"}],
            "command": ["kube-scheduler", "--config=/etc/s/config.yaml", "--feature-gates=GenericWorkload=true", SECRET],
        }],
        "volumes": [{"name": "config", "configMap": {"name": "scheduler"}}],
    });
    create_running(cluster, "scheduler", json!({"namespace": namespace}), scheduler);
}

/// Starts a cluster with two nodes of 4 CPUs. A Deployment and a custom workload have three pods on `alpha`, and
/// kube-scheduler has rejected the pod `checkout`.
fn shop() -> ControlPlane {
    let cluster = ControlPlane::start(Options { has_scheduler: true, tokens: TOKENS, ..Options::default() });
    cluster.create_node("alpha", "east");
    cluster.create_node("bravo", "west");
    cluster
        .create("namespaces", json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}));
    let spec = workload_spec("storefront", 2);
    let deployment =
        create(&cluster, ("apps/v1", "Deployment", "deployments"), "storefront", json!({"spec": spec}));
    let set = json!({"metadata": owned_by(&deployment, "storefront"), "spec": spec});
    let set = create(&cluster, ("apps/v1", "ReplicaSet", "replicasets"), "storefront-1", set);
    for name in ["storefront-1-a", "storefront-1-b"] {
        create_running(&cluster, name, owned_by(&set, "storefront"), pod_spec("1"));
    }
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    cluster.create(
        "customresourcedefinitions",
        json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": "fleets.example.test"},
            "spec": {
                "group": "example.test", "scope": "Namespaced", "names": {"kind": "Fleet", "plural": "fleets"},
                "versions": [{"name": "v2", "served": true, "storage": true, "schema": schema}],
            },
        }),
    );
    wait_for("the custom resource is served", || {
        cluster.send("GET", "/apis/example.test/v2", "application/json", &Value::Null).is_ok()
    });
    let mut spec = workload_spec("basket", 1);
    spec["password"] = SECRET.into();
    let fleet = create(&cluster, ("example.test/v2", "Fleet", "fleets"), "basket", json!({"spec": spec}));
    create_running(&cluster, "basket-a", owned_by(&fleet, "basket"), pod_spec("1"));
    let quota = json!({"spec": {"hard": {"pods": "20"}, "scopes": ["Terminating"]}});
    create(&cluster, ("v1", "ResourceQuota", "resourcequotas"), "batch", quota);
    create(&cluster, ("v1", "Pod", "pods"), "checkout", json!({"spec": pod_spec("8")}));
    wait_for("the pod is rejected", || {
        let is_reported = |kind, plural| {
            cluster.list("v1", kind, plural, Some("shop")).iter().any(|it| it.to_string().contains(VERDICT))
        };
        is_reported("Pod", "pods") && is_reported("Event", "events")
    });
    cluster
}

/// Grants the role of `deploy/dump.yaml` to the user `dev`, in one namespace or in all.
fn grant(cluster: &ControlPlane, namespace: Option<&str>) {
    let kind = if namespace.is_some() { "RoleBinding" } else { "ClusterRoleBinding" };
    let binding = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": kind, "metadata": {"name": "dev", "namespace": namespace},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "schedscope-dump"},
        "subjects": [{"kind": "User", "name": "dev"}],
    });
    cluster.create(&format!("{}s", kind.to_lowercase()), binding);
    let review = json!({
        "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview",
        "spec": {"user": "dev", "resourceAttributes": {"verb": "list", "resource": "pods", "namespace": namespace}},
    });
    wait_for("the role takes effect", || {
        let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
        cluster.send("POST", path, "application/json", &review).unwrap()["status"]["allowed"] == true
    });
}

/// Returns the exit code and the JSON report of an analysis, without the ages, which depend on the time of the read.
fn answer(run: &Run) -> (i32, Value) {
    fn remove_ages(value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.retain(|name, _| !name.starts_with("age"));
                fields.values_mut().for_each(remove_ages);
            }
            Value::Array(items) => items.iter_mut().for_each(remove_ages),
            _ => {}
        }
    }
    let mut report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}"));
    remove_ages(&mut report);
    // A dump and its cluster give the same answer, under different names.
    report.as_object_mut().unwrap().remove("source").unwrap();
    (run.code, report)
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn dump_in_every_format_gives_the_answers_of_live() {
    let cluster = shop();
    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &str| run(directory.path(), &cluster.kubeconfig(), arguments);
    let questions =
        ["whatif drain alpha", "explain shop/checkout", "whatif scale deployment/shop/storefront 8"];
    let mut live = questions.map(|question| answer(&run(&format!("{question} --live -o json"))));
    // Only the command for a live cluster names its context.
    let command = std::mem::replace(&mut live[0].1["drain"]["command"], "kubectl drain alpha".into());
    assert_eq!(command, "kubectl drain alpha --context=test");
    assert_eq!(live.each_ref().map(|(code, _)| *code), [3, 1, 1], "{live:?}");
    let moved: Vec<&Value> = live[0].1["pods"].as_array().unwrap().iter().map(|pod| &pod["to"]).collect();
    assert_eq!(moved, ["bravo"; 3]);
    for file in ["d.tar.gz", "d.tar.zst", "d.tar", "d.yaml", "d.json"] {
        let written = run(&format!("dump -o {file}"));
        assert_eq!((written.code, written.stdout.as_str()), (0, ""), "{written:?}");
        assert!(written.stderr.starts_with("schedscope: wrote 2 nodes, 4 pods and "), "{written:?}");
        assert_eq!(written.stderr.lines().count(), 1, "{written:?}");
        assert_eq!(directory.path().join(file).metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(
            questions.map(|question| answer(&run(&format!("{question} -f {file} -o json")))),
            live,
            "{file}"
        );
    }
    let path = directory.path().join("old.json");
    std::fs::write(&path, "old").unwrap();
    let refused = run("dump -o old.json");
    assert_eq!(refused.stderr, "schedscope: old.json already exists (use --force to overwrite)\n");
    assert_eq!((refused.code, std::fs::read_to_string(&path).unwrap().as_str()), (2, "old"));
    assert_eq!(run("dump -o old.json --force").code, 0);
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(of_kind(&parse(&std::fs::read_to_string(&path).unwrap()), "Fleet").len(), 1);

    let redacted = run("dump -o - --redact").stdout;
    for name in ["alpha\"", "bravo", "east", "shop", "storefront", "basket", "checkout", "acme"] {
        assert!(!redacted.contains(name), "{name} is in {redacted}");
    }
    assert_eq!(redacted.matches(VERDICT).count(), 2, "the condition and the Event: {redacted}");
    std::fs::write(directory.path().join("redacted.json"), &redacted).unwrap();
    let objects = parse(&redacted);
    let nodes: Vec<&str> =
        of_kind(&objects, "Node").iter().map(|it| it["metadata"]["name"].as_str().unwrap()).collect();
    let (code, report) = answer(&run(&format!("whatif drain {} -f redacted.json -o json", nodes[0])));
    let moved: Vec<&Value> = report["pods"].as_array().unwrap().iter().map(|pod| &pod["to"]).collect();
    assert_eq!((code, &report["after"]), (3, &live[0].1["after"]));
    assert_eq!(moved, [nodes[1]; 3]);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn dump_has_all_pages_and_the_scheduler_configuration_but_no_secret() {
    let cluster = shop();
    // With the two system classes, this is more than one page.
    for number in 0..500 {
        let metadata =
            json!({"name": format!("class-{number}"), "labels": {"a": "yes", "b": "010", "c": "1e3"}});
        let class = json!({
            "apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": metadata,
            "value": number, "description": SECRET,
        });
        cluster.create("priorityclasses", class);
    }
    let class = json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "fast"},
        "provisioner": "example.test/p", "parameters": {"password": SECRET}, "mountOptions": [SECRET],
    });
    cluster.create("storageclasses", class);
    create(&cluster, ("v1", "Secret", "secrets"), "login", json!({"stringData": {"password": SECRET}}));
    let probe = json!({
        "type": "Warning", "reason": "Unhealthy", "message": SECRET,
        "involvedObject": {"kind": "Pod", "namespace": "shop", "name": "basket-a"},
    });
    create(&cluster, ("v1", "Event", "events"), "probe", probe);
    create_scheduler(&cluster, "kube-system");
    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &str| run(directory.path(), &cluster.kubeconfig(), arguments);
    let written = run("dump -o -");
    assert!(
        !format!("{written:?}").contains(SECRET) && !written.stdout.contains("managedFields"),
        "{written:?}"
    );
    let objects = parse(&written.stdout);
    let counts = ["PriorityClass", "StorageClass", "Fleet", "ConfigMap", "Event", "ResourceQuota", "Secret"]
        .map(|kind| of_kind(&objects, kind).len());
    assert_eq!(counts, [502, 1, 1, 1, 2, 1, 0]);
    assert_eq!(with_outcome(&objects, "NotServed"), ["podgroups"]);
    let flags = json!({"config": "/etc/s/config.yaml", "feature-gates": "GenericWorkload=true"});
    assert_eq!(
        objects[0]["schedulers"],
        json!([{"pod": "kube-system/scheduler", "flags": flags, "configMap": "kube-system/scheduler"}])
    );
    assert_eq!(run("dump -o d.yaml").code, 0);
    let yaml = parse(&std::fs::read_to_string(directory.path().join("d.yaml")).unwrap());
    assert_eq!(of_kind(&yaml, "PriorityClass"), of_kind(&objects, "PriorityClass"));
    // Without NodeResourcesFit, the pod fits.
    let explained = run("explain shop/checkout -f d.yaml -o json");
    assert_eq!(answer(&explained).1["status"], "would-be-placed", "{explained:?}");
    assert!(explained.stdout.contains("Use them with --feature-gates=GenericWorkload=true"), "{explained:?}");
    assert_eq!(run("dump -o redacted.json --redact").code, 0);
    let (_, redacted) = answer(&run("pending -f redacted.json -o json"));
    assert_eq!(redacted["schedulerConfiguration"]["kind"], "cluster", "{redacted}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scheduler_of_a_tenant_changes_no_answer() {
    let cluster = shop();
    create_scheduler(&cluster, "shop");
    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &str| run(directory.path(), &cluster.kubeconfig(), arguments);
    assert_eq!(run("dump -o d.json").code, 0);
    for (flags, source) in [("", "context"), (" --live", "context"), (" -f d.json", "files")] {
        let explained = run(&format!("explain shop/checkout -o json{flags}"));
        let report: Value = serde_json::from_str(&explained.stdout).unwrap();
        assert_eq!((explained.code, &report["status"]), (1, &json!("pending")), "{explained:?}");
        assert_eq!(report["source"]["kind"], source);
        assert_eq!(report["schedulerConfiguration"], json!({"kind": "default"}));
        assert!(explained.stdout.contains("Pod shop/scheduler"), "{explained:?}");
        assert!(!explained.stdout.contains("GenericWorkload"), "{explained:?}");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn restricted_user_gets_what_can_be_known_and_the_role_completes_it() {
    let cluster = shop();
    let directory = tempfile::tempdir().unwrap();
    let kubeconfig = cluster.kubeconfig_of("dev");
    let run = |arguments: &str| run(directory.path(), &kubeconfig, arguments);
    cluster.create("clusterroles", objects("dump.yaml").remove(0));
    grant(&cluster, Some("shop"));
    let refused = run("dump -o d.json");
    let expected = "schedscope: listing pods is forbidden, both in all namespaces and in namespace \"default\": use -n to \
                    select a namespace that you can read\n";
    assert_eq!((refused.code, refused.stderr.as_str()), (2, expected));
    assert!(!directory.path().join("d.json").exists());

    let written = run("dump -o d.json -n shop");
    assert!(written.stderr.contains("the dump is incomplete; forbidden: nodes, "), "{written:?}");
    assert!(written.stderr.contains("listed only in namespace shop: pods, "), "{written:?}");
    for source in ["--live", "-f d.json"] {
        let explained = run(&format!("explain checkout -n shop {source}"));
        assert_eq!(explained.code, 3, "{explained:?}");
        assert!(format!("{explained:?}").contains(VERDICT), "{explained:?}");
    }

    grant(&cluster, None);
    let objects = parse(&run("dump -o -").stdout);
    assert_eq!(with_outcome(&objects, "Forbidden"), ["fleets"]);
    assert_eq!(with_outcome(&objects, "NotServed"), ["podgroups"]);
    assert_eq!(with_outcome(&objects, "Listed").len(), built_in_resources().len() - 1);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn drain_is_unknown_for_a_user_who_may_not_read_the_lease_of_the_scheduler() {
    let cluster = shop();
    let mut role = objects("dump.yaml").remove(0);
    role["rules"].as_array_mut().unwrap().retain(|rule| rule["resources"] != json!(["leases"]));
    cluster.create("clusterroles", role);
    grant(&cluster, None);

    let directory = tempfile::tempdir().unwrap();
    let as_dev = |arguments: &str| run(directory.path(), &cluster.kubeconfig_of("dev"), arguments);
    assert_eq!(as_dev("dump -o d.json").code, 0);

    for source in ["--live", "-f d.json"] {
        let drained = as_dev(&format!("whatif drain alpha {source}"));
        assert!(drained.code == 3 && drained.stderr.contains("listing Leases is forbidden"), "{drained:?}");

        // The cause of a pod that fits nowhere does not depend on whether a scheduler runs.
        assert_eq!(as_dev(&format!("explain checkout -n shop {source}")).code, 1);
    }

    let as_admin = run(directory.path(), &cluster.kubeconfig(), "whatif drain alpha --live");
    assert!(!as_admin.stderr.contains("Leases"), "{as_admin:?}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn devices_are_read_from_a_server_that_serves_only_v1beta1() {
    let flags = "--runtime-config=resource.k8s.io/v1=false,resource.k8s.io/v1beta2=false";
    let cluster =
        ControlPlane::start(Options { flags, gates: "DRAExtendedResource=false", ..Options::default() });
    cluster.create_node("n1", "z");
    cluster
        .create("namespaces", json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}));
    let documents = include_str!("../data/input/dra-v1beta1-read-as-v1/cluster.yaml").split("\n---\n");
    let objects: Vec<Value> = documents.map(|document| serde_saphyr::from_str(document).unwrap()).collect();
    for (plural, object) in
        ["deviceclasses", "resourceslices", "resourceclaims", "pods"].iter().zip(&objects[1..])
    {
        cluster.create(plural, object.clone());
    }
    let run = |arguments: &str| run(Path::new("."), &cluster.kubeconfig(), arguments);
    let dump = parse(&run("dump -o -").stdout);
    let slices =
        dump[0]["resources"].as_array().unwrap().iter().find(|it| it["kind"] == "ResourceSlice").unwrap();
    assert_eq!(slices["apiVersion"], "resource.k8s.io/v1beta1");
    let (code, report) = answer(&run("explain shop/job --live -o json"));
    assert_eq!((code, &report["status"]), (0, &json!("would-be-placed")), "{report}");
}

/// Returns the lists of resources in the `kubectl get` commands that the user guide gives for a complete dump.
fn documented_resources() -> Vec<String> {
    let guide = include_str!("../../docs/reference/input.md");
    let section = guide.split("## Create a dump").nth(1).unwrap();
    let lines = section.split("\n## ").next().unwrap().lines();
    lines.filter_map(|line| line.strip_prefix("kubectl get ")?.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn documented_kubectl_commands_and_role_cover_the_resources_of_a_dump() {
    let resources: BTreeSet<String> =
        built_in_resources().into_iter().map(|it| it.resource).chain(["leases".to_owned()]).collect();
    let lists = documented_resources();
    let documented = lists.iter().flat_map(|list| list.split(','));
    assert_eq!(
        documented.map(|name| name.split('.').next().unwrap().to_owned()).collect::<BTreeSet<_>>(),
        resources
    );
    let role = objects("dump.yaml").remove(0);
    let granted =
        role["rules"].as_array().unwrap().iter().flat_map(|rule| rule["resources"].as_array().unwrap());
    let granted = granted.map(|name| name.as_str().unwrap().to_owned());
    let of_add_ons = ["configmaps", "nodeclaims", "nodepools", "schedulers"].map(str::to_owned);
    assert_eq!(granted.collect::<BTreeSet<_>>(), &resources | &of_add_ons.into());
    let rule = role["rules"].as_array().unwrap().iter().find(|it| it["resources"][0] == "configmaps");
    assert_eq!(rule.unwrap()["resourceNames"], json!(["cluster-autoscaler-status"]));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn documented_kubectl_command_gives_the_answer_of_live() {
    let cluster = shop();
    let directory = tempfile::tempdir().unwrap();
    let mut command = Command::new(kubectl());
    command
        .args(["get", &documented_resources()[0], "-A", "-o", "yaml", "--cache-dir"])
        .arg(directory.path());
    let output = command.env("KUBECONFIG", cluster.kubeconfig()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    std::fs::write(directory.path().join("dump.yaml"), output.stdout).unwrap();
    let [dumped, live] = ["-f dump.yaml", "--live"].map(|source| {
        let arguments = format!("whatif scale deployment/shop/storefront 8 {source} -o json");
        let (code, report) = answer(&run(directory.path(), &cluster.kubeconfig(), &arguments));
        (code, report["after"].clone())
    });
    assert_eq!(dumped, live);
    // Five of the six new pods fit, and `checkout` is still pending.
    assert_eq!((live.0, &live.1["pending"]), (1, &json!(2)));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pools_give_the_same_answers_live_and_in_dumps_and_a_printed_patch_applies() {
    let cluster = shop();
    let schema = json!({"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}});
    let definition = json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": "nodepools.karpenter.sh"},
        "spec": {
            "group": "karpenter.sh", "scope": "Cluster", "names": {"kind": "NodePool", "plural": "nodepools"},
            "versions": [{"name": "v1", "served": true, "storage": true, "schema": schema}],
        },
    });
    cluster.create("customresourcedefinitions", definition);
    let pool = json!({
        "apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": {"name": "general"},
        "spec": {"limits": {"cpu": 0}, "template": {"spec": {"nodeClassRef": {"name": "default"}}}},
        "status": {"conditions": [{"type": "Ready", "status": "True"}]},
    });
    wait_for("NodePools are served", || {
        cluster.send("POST", "/apis/karpenter.sh/v1/nodepools", "application/json", &pool).is_ok()
    });
    let backoff = json!({"status": "Backoff", "backoffInfo": {"errorMessage": SECRET}});
    let status = json!({"nodeGroups": [{"name": "workers", "health": {"maxSize": 3}, "scaleUp": backoff}]});
    let fields = json!({"metadata": {"namespace": "kube-system"}, "data": {"status": status.to_string(), "other": SECRET}});
    create(&cluster, ("v1", "ConfigMap", "configmaps"), "cluster-autoscaler-status", fields);

    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &str| run(directory.path(), &cluster.kubeconfig(), arguments);
    let reasons = |source: &str| -> Vec<Value> {
        let (_, report) = answer(&run(&format!("pending {source} -o json")));
        let pools =
            report["groups"].as_array().unwrap().iter().flat_map(|it| it["pools"].as_array().unwrap());
        pools.map(|it| it["reason"].clone()).collect()
    };
    assert_eq!([run("dump -o d.tar").code, run("dump -o r.json --redact").code], [0, 0]);
    for source in ["--live", "-f d.tar", "-f r.json"] {
        assert_eq!(reasons(source), ["limit", "backoff"], "{source}");
    }
    let [dump, redacted] =
        ["d.tar", "r.json"].map(|it| std::fs::read_to_string(directory.path().join(it)).unwrap());
    assert!(!dump.contains(SECRET) && !redacted.contains("general") && !redacted.contains("workers"));

    let (_, report) = answer(&run("fix shop/checkout --live -o json"));
    let fix =
        report["fixes"].as_array().unwrap().iter().find(|it| it["changes"][0]["kind"] == "raise-pool-limit");
    let words = shlex::split(fix.unwrap()["commands"][0].as_str().unwrap()).unwrap();
    let patched =
        Command::new(kubectl()).args(&words[1..]).env("KUBECONFIG", cluster.kubeconfig()).output().unwrap();
    assert!(patched.status.success(), "{patched:?}");
    assert_eq!(reasons("--live"), ["no-example", "backoff"]);

    let event = json!({
        "metadata": {"namespace": "default"}, "type": "Warning", "reason": "NoCompatibleInstanceTypes",
        "involvedObject": {"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "name": "general"},
    });
    create(&cluster, ("v1", "Event", "events"), "no-types", event);
    assert_eq!(run("dump -o later.json --redact").code, 0);
    assert_eq!(reasons("-f later.json"), ["no-instance-types", "backoff"]);
    let mut terminal = console::open(&cluster, &[]);
    terminal.send(":explain shop/checkout\r").wait_text("every plugin, each node");
    terminal.wait_text("Karpenter cannot add a node to NodePool general, because it reports");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_forged_owner_reference_adds_no_kind_to_a_dump() {
    let cluster = shop();
    let forged = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
        "metadata": {"name": "cluster-admin", "uid": "invented"},
    });
    create_running(&cluster, "forger", owned_by(&forged, "forger"), pod_spec("1m"));

    let directory = tempfile::tempdir().unwrap();
    assert_eq!(run(directory.path(), &cluster.kubeconfig(), "dump -o d.json").code, 0);

    let objects = parse(&std::fs::read_to_string(directory.path().join("d.json")).unwrap());
    assert_eq!(of_kind(&objects, "ClusterRoleBinding").len(), 0);
    assert_eq!(of_kind(&objects, "Fleet").len(), 1, "a real owner is kept");
}
