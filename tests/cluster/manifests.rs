//! Tests the manifests in `deploy/` against a real API server.

use std::path::Path;

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, kubectl};
use crate::support::process::Command;
use crate::support::wait::wait_for;

const OBSERVER: &str = "observer/observer.yaml";

fn directory() -> std::path::PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy")
}

/// Parses the objects in a file under `deploy/`.
pub fn objects(file: &str) -> Vec<Value> {
    let text = std::fs::read_to_string(directory().join(file)).unwrap();
    text.split("\n---\n").map(|document| serde_saphyr::from_str(document).unwrap()).collect()
}

/// Returns the files of a kustomization and of its bases, in order. `prefix` is empty or ends with a slash.
fn files(prefix: &str) -> Vec<String> {
    let kustomization = objects(&format!("{prefix}kustomization.yaml")).remove(0);
    let mut paths = Vec::new();
    for resource in kustomization["resources"].as_array().unwrap() {
        let path = format!("{prefix}{}", resource.as_str().unwrap());
        if directory().join(&path).is_dir() {
            paths.extend(files(&format!("{path}/")));
        } else {
            paths.push(path);
        }
    }
    paths
}

fn kustomized(prefix: &str) -> Vec<Value> {
    files(prefix).iter().flat_map(|file| objects(file)).collect()
}

/// Returns the scheduler configuration in `deploy/config.yaml`.
pub fn configuration() -> String {
    objects("config.yaml")[0]["data"]["config.yaml"].as_str().unwrap().to_owned()
}

/// Returns the API path of an object from the manifests.
fn path_of(object: &Value) -> String {
    let plural = match object["kind"].as_str().unwrap() {
        "Namespace" => "namespaces",
        "ServiceAccount" => "serviceaccounts",
        "ConfigMap" => "configmaps",
        "Pod" => "pods",
        "Deployment" => "deployments",
        "PodDisruptionBudget" => "poddisruptionbudgets",
        "NetworkPolicy" => "networkpolicies",
        "ClusterRole" => "clusterroles",
        "ClusterRoleBinding" => "clusterrolebindings",
        "ResourceQuota" => "resourcequotas",
        "Role" => "roles",
        "RoleBinding" => "rolebindings",
        other => panic!("{other}"),
    };
    let version = object["apiVersion"].as_str().unwrap();
    let root = if version.contains('/') { "apis" } else { "api" };
    let place = object["metadata"]["namespace"]
        .as_str()
        .map(|name| format!("namespaces/{name}/"))
        .unwrap_or_default();
    format!("/{root}/{version}/{place}{plural}/{}", object["metadata"]["name"].as_str().unwrap())
}

/// Applies an object as `kubectl apply --server-side` does; an unknown field is an error.
pub fn apply(cluster: &ControlPlane, object: &Value) -> Value {
    let path = format!("{}?fieldManager=test&fieldValidation=Strict", path_of(object));
    cluster
        .send("PATCH", &path, "application/apply-patch+yaml", object)
        .unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Applies everything that `kubectl apply -k deploy` does.
pub fn apply_all(cluster: &ControlPlane) {
    for object in kustomized("") {
        apply(cluster, &object);
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn manifests_apply_and_pods_meet_restricted_pod_security_standard_and_the_quota_rule_of_gke() {
    // https://kubernetes.io/docs/concepts/policy/resource-quotas/#limit-priority-class-consumption-by-default
    let scope =
        json!({"scopeName": "PriorityClass", "operator": "In", "values": ["system-cluster-critical"]});
    let version = "apiserver.config.k8s.io/v1";
    let quota = json!({
        "apiVersion": version, "kind": "ResourceQuotaConfiguration",
        "limitedResources": [{"resource": "pods", "matchScopes": [scope]}],
    });
    let plugins = json!([{"name": "ResourceQuota", "configuration": quota}]);
    let file = tempfile::NamedTempFile::new().unwrap();
    let admission = json!({"apiVersion": version, "kind": "AdmissionConfiguration", "plugins": plugins});
    std::fs::write(file.path(), admission.to_string()).unwrap();

    let flags = format!("--admission-control-config-file={}", file.path().display());
    let cluster = ControlPlane::start(Options { flags: &flags, ..Options::default() });
    apply_all(&cluster);
    for object in objects("groups.yaml").iter().chain(&objects("example-pod.yaml")) {
        apply(&cluster, object);
    }
    // Applying is idempotent.
    apply_all(&cluster);
    let deployment = objects("scheduler.yaml").remove(0);
    let template = &deployment["spec"]["template"];
    let mut pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": template["metadata"], "spec": template["spec"]});
    pod["metadata"]["name"] = json!("schedscope");
    let create = |pod: &Value| {
        cluster.send("POST", "/api/v1/namespaces/schedscope/pods?dryRun=All", "application/json", pod)
    };
    create(&pod).unwrap();
    let mut elsewhere = pod.clone();
    elsewhere["spec"]["serviceAccountName"] = json!("default");
    let refused =
        cluster.send("POST", "/api/v1/namespaces/default/pods?dryRun=All", "application/json", &elsewhere);
    assert!(refused.unwrap_err().contains("insufficient quota to match these scopes"));

    // OpenShift's constraint restricted-v2 assigns these.
    for field in ["runAsUser", "runAsGroup", "fsGroup"] {
        assert!(!pod.to_string().contains(field), "{field}");
    }

    pod["spec"]["containers"][0]["securityContext"]["allowPrivilegeEscalation"] = json!(true);
    let refused = create(&pod).unwrap_err();
    assert!(refused.contains("restricted"), "the namespace enforces nothing: {refused}");
    let context = &template["spec"]["containers"][0]["securityContext"];
    assert_eq!(context["readOnlyRootFilesystem"], true);
    assert_eq!(deployment["spec"]["replicas"], 2);
}

#[test]
fn deployed_configuration_is_valid() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), configuration()).unwrap();
    let output = Command::schedscope().args(["config", "validate"]).arg(file.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let pod = objects("example-pod.yaml").remove(0);
    assert!(
        configuration()
            .contains(&format!("schedulerName: {}\n", pod["spec"]["schedulerName"].as_str().unwrap()))
    );
}

#[test]
fn each_network_policy_restricts_only_ingress_and_allows_only_the_serving_port() {
    for (prefix, workload) in [("", "scheduler.yaml"), ("observer/", OBSERVER)] {
        let policy = kustomized(prefix).into_iter().find(|object| object["kind"] == "NetworkPolicy").unwrap();
        let workload = objects(workload).remove(0);
        assert_eq!(policy["metadata"]["namespace"], workload["metadata"]["namespace"]);
        assert_eq!(policy["spec"]["podSelector"], workload["spec"]["selector"]);
        assert_eq!(policy["spec"]["policyTypes"], json!(["Ingress"]));
        let port = &workload["spec"]["template"]["spec"]["containers"][0]["ports"][0]["containerPort"];
        for rule in policy["spec"]["ingress"].as_array().unwrap() {
            assert_eq!(rule["ports"], json!([{"protocol": "TCP", "port": port}]));
            assert!(!rule["from"].as_array().unwrap().is_empty(), "an empty list allows every source");
        }
    }
}

#[test]
fn observer_and_scheduler_share_only_identical_objects_and_select_different_pods() {
    let scheduler = kustomized("");
    for object in kustomized("observer/") {
        let identity = |it: &Value| (it["kind"].clone(), it["metadata"]["name"].clone());
        assert!(scheduler.iter().all(|it| identity(it) != identity(&object) || *it == object), "{object}");
    }
    let [scheduler, observer] =
        ["scheduler.yaml", OBSERVER].map(|file| objects(file)[0]["spec"]["selector"]["matchLabels"].clone());
    assert_ne!(scheduler["app.kubernetes.io/name"], observer["app.kubernetes.io/name"]);
}

#[test]
fn observer_has_valid_arguments_and_keeps_its_history_within_its_volume() {
    let spec = objects(OBSERVER)[0]["spec"].clone();
    let container = &spec["template"]["spec"]["containers"][0];
    let arguments: Vec<&str> =
        container["args"].as_array().unwrap().iter().map(|it| it.as_str().unwrap()).collect();
    schedscope::cli::command().try_get_matches_from(["schedscope"].iter().chain(&arguments)).unwrap();
    assert!(arguments.contains(&"--observe"));

    let value = |flag: &str| arguments.iter().find_map(|it| it.strip_prefix(flag)).unwrap().to_owned();
    let claim = &spec["volumeClaimTemplates"][0];
    let mounts = container["volumeMounts"].as_array().unwrap();
    let mount = mounts.iter().find(|mount| mount["name"] == claim["metadata"]["name"]).unwrap();
    assert!(Path::new(&value("--history-dir=")).starts_with(mount["mountPath"].as_str().unwrap()));
    let gibibytes = |size: &str| size.strip_suffix("Gi").unwrap().parse::<u32>().unwrap();
    let volume = claim["spec"]["resources"]["requests"]["storage"].as_str().unwrap();
    assert!(gibibytes(&value("--history-disk=")) < gibibytes(volume));
    assert_eq!(value("--history-duration="), "24h");
}

#[test]
fn commands_that_the_guide_runs_in_the_observer_are_valid_and_name_its_pod_and_directory() {
    let observer = objects(OBSERVER).remove(0);
    let [namespace, name] = ["namespace", "name"].map(|key| observer["metadata"][key].as_str().unwrap());
    let prefix = format!("kubectl exec -n {namespace} {name}-0 -- /");
    let guide = include_str!("../../docs/reference/observer.md");
    for line in guide.lines().filter(|line| line.starts_with("kubectl exec")) {
        let words = line.strip_prefix(&prefix).unwrap().split(' ').take_while(|word| *word != ">");
        schedscope::cli::command().try_get_matches_from(words).unwrap();
    }
    let arguments = observer["spec"]["template"]["spec"]["containers"][0]["args"].as_array().unwrap();
    let history = arguments.iter().find_map(|it| it.as_str()?.strip_prefix("--history-dir=")).unwrap();
    assert!(guide.contains(&format!("{prefix}schedscope explain POD -n NAMESPACE --rec {history}\n")));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn observer_applies_alone_is_admitted_and_its_roles_allow_no_more_than_documented() {
    let cluster = ControlPlane::start(Options::default());
    let cache = tempfile::tempdir().unwrap();
    let run = |arguments: &str| {
        let mut command = Command::new(kubectl());
        command.arg("--kubeconfig").arg(cluster.kubeconfig()).arg("--cache-dir").arg(cache.path());
        command.args(arguments.split(' ')).current_dir(directory());
        command.output().unwrap()
    };
    let succeed = |arguments: &str| {
        let output = run(arguments);
        assert!(output.status.success(), "{arguments}: {output:?}");
    };
    succeed("apply --server-side -k observer");

    let template = objects(OBSERVER)[0]["spec"]["template"].clone();
    let mut pod = json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "schedscope-observer-0"}, "spec": template["spec"],
    });
    // The StatefulSet controller adds this volume.
    let volume = json!({"name": "history", "persistentVolumeClaim": {"claimName": "history"}});
    pod["spec"]["volumes"].as_array_mut().unwrap().push(volume);
    cluster.send("POST", "/api/v1/namespaces/schedscope/pods?dryRun=All", "application/json", &pod).unwrap();

    succeed("create rolebinding dev -n schedscope --role schedscope-history --user dev");
    let can = |user: &str, request: &str| {
        let output = run(&format!("auth can-i -n schedscope --as {user} {request}"));
        assert!(output.stdout.starts_with(b"yes") || output.stdout.starts_with(b"no"), "{output:?}");
        output.status.success()
    };
    wait_for("the role is in effect", || can("dev", "create pods/schedscope-observer-0 --subresource exec"));
    assert!(!can("dev", "create pods/schedscope-5d8f7-x2x4q --subresource exec"));
    let observer = "system:serviceaccount:schedscope:schedscope-observe";
    assert!(can(observer, "watch pods") && can(observer, "create tokenreviews"));
    for request in ["create pods --subresource binding", "delete pods", "create events", "get secrets"] {
        assert!(!can(observer, request), "{request}");
    }
    for namespace in ["default", "kube-system", "schedscope"] {
        let listed = run(&format!("auth can-i --list --no-headers -n {namespace} --as {observer}")).stdout;
        let rules = String::from_utf8(listed).unwrap();
        assert!(rules.contains("tokenreviews"), "{rules}");
        // `use` is no request: OpenShift's admission looks it up.
        let is_constraint = |rule: &str| rule.contains("[nonroot-v2]") && rule.trim_end().ends_with("[use]");
        for rule in rules.lines().filter(|rule| !rule.contains("reviews.auth") && !is_constraint(rule)) {
            let mut verbs = rule.trim_end().trim_end_matches(']').rsplit('[').next().unwrap().split(' ');
            assert!(verbs.all(|verb| ["get", "list", "watch"].contains(&verb)), "{rule}");
        }
    }

    // The scheduler can be added without a conflict.
    succeed("apply --server-side -k .");
}
