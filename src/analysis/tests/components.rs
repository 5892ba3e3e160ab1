//! Tests that pods are replaced only while the control plane and the admission webhooks work.

use schedscope_analysis::whatif::{Verdict, text};
use schedscope_sandbox::testkit::sandboxes::{node, pod};

use crate::availability::{rows, service, what_if};
use crate::whatif::{effects, nodes, replica, web};

/// Returns the static pods of a component in a namespace.
fn instances(component: &str, namespace: &str, nodes: &[&str]) -> String {
    let mirror = &format!(", namespace: {namespace}, annotations: {{kubernetes.io/config.mirror: x}}");
    let pods = nodes
        .iter()
        .map(|node| pod(&format!("{component}-{node}"), "0", mirror, &format!(", nodeName: {node}")));
    pods.collect()
}

#[test]
fn no_pod_is_replaced_without_the_last_instance_of_a_component() {
    for (component, outcome) in [
        ("kube-apiserver", "lost"),
        ("etcd", "lost"),
        ("kube-controller-manager", "lost"),
        ("kube-scheduler", "pending"),
    ] {
        let cluster =
            |namespace| nodes(&["4", "4"]) + &web(&["a", "b"]) + &instances(component, namespace, &["a"]);
        for change in ["down a", "remove a"] {
            let report = what_if(&[&cluster("kube-system")], change);
            assert!(
                text::summary(&report)
                    .starts_with(&format!("UNSAFE: the control plane goes down ({component})"))
            );
            assert_eq!(effects(&report)[0], format!("web-0 {outcome}"));
            assert_eq!(rows(&report), ["rs/web degraded 2 1 lasting 1"]);
        }
        assert_eq!(what_if(&[&cluster("kube-system")], "drain a").verdict(), Verdict::Safe);
        assert_eq!(what_if(&[&cluster("tenant")], "down a").verdict(), Verdict::Safe);
    }
}

/// See <https://etcd.io/docs/v3.5/faq/#what-is-failure-tolerance>.
#[test]
fn etcd_needs_a_majority_and_the_api_server_one_instance() {
    for (component, members, change, verdict) in [
        ("etcd", &["a", "b", "c"][..], "down a", Verdict::Safe),
        ("etcd", &["a", "b", "c"], "down a down b", Verdict::Unsafe),
        ("etcd", &["a", "b"], "down a", Verdict::Unsafe),
        ("kube-apiserver", &["a", "b", "c"], "down a", Verdict::Safe),
        // The input does not show etcd, which may run on the same hosts.
        ("kube-apiserver", &["a", "b", "c"], "down a down b", Verdict::Unknown),
    ] {
        let cluster = nodes(&["4", "4", "4"]) + &web(&["c"]) + &instances(component, "kube-system", members);
        assert_eq!(what_if(&[&cluster], change).verdict(), verdict, "{component}: {change}");
    }

    let servers = instances("kube-apiserver", "kube-system", &["a", "b", "c"]);
    let cluster = nodes(&["4", "4", "4"]) + &servers + &instances("etcd", "kube-system", &["c"]);
    assert_eq!(what_if(&[&cluster], "down a down b").verdict(), Verdict::Safe);
}

#[test]
fn without_static_pods_the_role_of_a_node_shows_the_control_plane() {
    let server =
        node("c", "4").replace("labels: {", "labels: {node-role.kubernetes.io/control-plane: 'true', ");
    assert_eq!(what_if(&[&nodes(&["4", "4"]), &server, &web(&["a"])], "down c").verdict(), Verdict::Unsafe);
}

fn webhook(fields: &str) -> String {
    format!(
        "apiVersion: admissionregistration.k8s.io/v1\nkind: MutatingWebhookConfiguration\nmetadata: {{name: hooks}}\n\
         webhooks: [{{name: hook.example.com, clientConfig: {{service: {{namespace: default, name: hook}}}}, \
         rules: [{{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}}]{fields}}}]\n---\n"
    )
}

#[test]
fn a_webhook_blocks_the_replacement_of_its_last_pod_unless_it_exempts_it() {
    let cluster = [nodes(&["4", "4"]), web(&["a", "b"]), replica("hook-0", "a"), service("hook")].concat();
    let exempt = |field: &str, key: &str, value: &str| {
        webhook(&format!(
            ", {field}: {{matchExpressions: [{{key: {key}, operator: NotIn, values: [{value}]}}]}}"
        ))
    };
    for (configuration, verdict) in [
        (webhook(""), Verdict::Unsafe),
        (webhook("") + &replica("hook-1", "b"), Verdict::Safe),
        (webhook(", failurePolicy: Ignore"), Verdict::BriefDowntime),
        (webhook("").replace("CREATE", "UPDATE"), Verdict::BriefDowntime),
        (webhook("").replace("[pods]", "[pods/exec]"), Verdict::BriefDowntime),
        (exempt("objectSelector", "app", "hook"), Verdict::BriefDowntime),
        (exempt("namespaceSelector", "kubernetes.io/metadata.name", "default"), Verdict::BriefDowntime),
        (webhook(", matchConditions: [{name: some, expression: 'true'}]"), Verdict::Unknown),
        (webhook("").replace("name: hook}", "name: unseen}"), Verdict::Unknown),
    ] {
        let report = what_if(&[&cluster, &configuration], "drain a");
        assert_eq!(report.verdict(), verdict, "{configuration}");
        assert_eq!(text::summary(&report).contains("webhook hook.example.com"), !verdict.is_positive());
    }
}
