//! Tests the sandbox API with kubectl.

use std::path::PathBuf;

use super::harness::{CLUSTER, ServedSandbox};
use crate::support::process::Command;
use crate::support::wait::{DEADLINE, wait_for};

const MORE: &str = r#"
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: c, image: "i:1", resources: {requests: {cpu: 100m}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: one, namespace: shop}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: c, image: "i:1", resources: {requests: {cpu: 100m}}}]
---
apiVersion: v1
kind: Pod
metadata: {name: big, namespace: shop}
spec:
  containers: [{name: c, image: "i:1", resources: {requests: {cpu: "64"}}}]
"#;

struct Kubectl<'a> {
    program: PathBuf,
    served: &'a ServedSandbox,
}

impl Kubectl<'_> {
    /// Runs kubectl. Returns whether it succeeded and its combined output.
    fn run(&self, args: &str) -> (bool, String) {
        let output = Command::new(&self.program)
            .args(args.split(' '))
            .arg("--kubeconfig")
            .arg(self.served.kubeconfig())
            .env("HOME", self.served.kubeconfig().parent().unwrap())
            .output()
            .unwrap();
        let printed = [output.stdout, output.stderr].concat();
        (output.status.success(), String::from_utf8_lossy(&printed).into_owned())
    }

    fn must(&self, args: &str) -> String {
        let (is_success, printed) = self.run(args);
        assert!(is_success, "kubectl {args}: {printed}");
        printed
    }
}

#[test]
#[ignore = "needs kubectl, built with Go"]
fn kubectl_works_on_a_sandbox() {
    let program = crate::cluster::kubectl();
    let served = ServedSandbox::start(CLUSTER, &["--speed", "10"]);
    let kubectl = Kubectl { program, served: &served };
    let file = served.file("more.yaml", MORE);
    let file = file.display();

    let printed = kubectl.must(&format!("apply -f {file}"));
    assert!(
        printed.contains("deployment.apps/web created") && printed.contains("pod/one created"),
        "{printed}"
    );
    assert!(!printed.contains("arning"), "{printed}");
    served.until_bound("one");
    let printed = kubectl.must(&format!("apply -f {file}"));
    assert!(
        printed.contains("pod/one unchanged") && printed.contains("deployment.apps/web unchanged"),
        "{printed}"
    );

    let printed = kubectl.must("get pods -n shop -o wide");
    assert!(
        printed.starts_with("NAME") && printed.contains("NOMINATED NODE") && printed.contains("node-"),
        "{printed}"
    );
    let printed = kubectl.must("get nodes");
    assert!(printed.contains("node-1   Ready    <none>"), "{printed}");
    kubectl.must("get all -A");
    kubectl.must("api-resources");
    assert!(kubectl.must("get pod one -n shop -o jsonpath={.spec.containers[0].image}").contains("i:1"));
    assert!(kubectl.must("auth can-i create pods").contains("yes"));

    wait_for("a failure", || kubectl.must("get events -n shop").contains("FailedScheduling"));
    let printed = kubectl.must("get events -n shop --sort-by=.lastTimestamp");
    assert!(printed.contains("FailedScheduling"), "{printed}");
    let printed = kubectl.must("describe pod big -n shop");
    assert!(printed.contains("FailedScheduling") && printed.contains("0/2 nodes are available"), "{printed}");
    kubectl.must("describe node node-1");
    kubectl.must("describe deployment web -n shop");

    kubectl.must("label pod one -n shop tier=front");
    assert!(kubectl.must("get pods -n shop -l tier=front -o name").contains("pod/one"));
    kubectl.must("annotate pod one -n shop note=x");
    kubectl.must("taint nodes node-1 a=b:NoSchedule");
    assert!(kubectl.must("get node node-1 -o jsonpath={.spec.taints[0].key}").contains('a'));
    kubectl.must("taint nodes node-1 a:NoSchedule-");
    kubectl.must("cordon node-1");
    assert!(kubectl.must("get nodes").contains("Ready,SchedulingDisabled"));
    kubectl.must("uncordon node-1");
    kubectl.must("scale deployment web -n shop --replicas=3");
    assert!(kubectl.must("get deployment web -n shop").contains("/3"));
    kubectl.must("patch deployment web -n shop -p {\"spec\":{\"replicas\":1}}");
    kubectl.must("create configmap settings -n shop --from-literal=a=b");
    kubectl.must("create namespace extra");
    let printed = kubectl.must("create deployment more --image=i -n extra --dry-run=server -o yaml");
    assert!(printed.contains("revisionHistoryLimit: 10"), "{printed}");
    kubectl.must("run quick --image=i:1 -n extra");

    let node = kubectl.must("get pod one -n shop -o jsonpath={.spec.nodeName}");
    kubectl.must(&format!("drain {node} --ignore-daemonsets --force --timeout={}s", DEADLINE.as_secs()));
    let (is_there, _) = kubectl.run("get pod one -n shop");
    assert!(!is_there, "it was evicted");
    kubectl.must(&format!("uncordon {node}"));

    let (is_success, printed) = kubectl.run("logs big -n shop");
    assert!(!is_success && printed.contains("no container runs in a sandbox"), "{printed}");
    let (is_success, printed) = kubectl.run("get pod lost -n shop");
    assert!(
        !is_success && printed.contains("Error from server (NotFound): pods \"lost\" not found"),
        "{printed}"
    );
    kubectl.must("delete pod big -n shop");
    kubectl.must("delete deployment web -n shop");
    kubectl.must("delete configmap settings -n shop");
    kubectl.must(&format!("delete namespace extra --timeout={}s", DEADLINE.as_secs()));
    let widget = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: w}\n";
    let (_, printed) = kubectl.run(&format!("apply -f {}", served.file("widget.yaml", widget).display()));
    assert!(printed.contains("no matches for kind \"Widget\" in version \"example.com/v1\""), "{printed}");
    let wrong = served.file("wrong.yaml", &MORE.replace("labels: {app: web}", "labels: {app: other}"));
    let (_, printed) = kubectl.run(&format!("apply -f {}", wrong.display()));
    let why = "The Deployment \"web\" is invalid: spec.template.metadata.labels: ";
    assert!(printed.contains(why), "{printed}");
    let printed = kubectl.must(&format!("apply --server-side -f {file}"));
    assert!(printed.contains("serverside-applied"), "{printed}");
}

#[test]
#[ignore = "needs kubectl, built with Go"]
fn kubectl_is_refused_unknown_fields_and_invalid_values() {
    let served = ServedSandbox::start(CLUSTER, &[]);
    let kubectl = Kubectl { program: crate::cluster::kubectl(), served: &served };
    let typo = served.file("typo.yaml", &MORE.replace("requests", "request"));
    let apply = format!("apply -f {}", typo.display());

    let (is_success, printed) = kubectl.run(&apply);
    let unknown = r#"unknown field "spec.containers[0].resources.request""#;
    assert!(!is_success && printed.contains(&format!("strict decoding error: {unknown}")), "{printed}");
    assert!(!kubectl.run("get pod one -n shop").0);

    assert!(kubectl.must(&format!("{apply} --validate=warn")).contains(&format!("Warning: {unknown}")));

    let (is_success, printed) = kubectl.run("set resources deployment web -n shop --requests=gpu=4");
    assert!(!is_success && printed.contains("resources.requests[gpu]: Invalid value"), "{printed}");
}
