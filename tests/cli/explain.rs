//! `explain` states the root cause first, for a pod, a workload or a prefix.

use serde_json::{Value, json};

use super::{RunOutput, TestDir};

const NOT_READY: &str = include_str!("../data/advice/not-ready-reason-hidden/cluster.yaml");
const TYPO: &str = include_str!("../data/advice/selector-typo/cluster.yaml");
const VOLUME_ZONE: &str = include_str!("../data/advice/volume-zone-never-named/cluster.yaml");

fn explain(cluster: &str, args: &[&str]) -> RunOutput {
    TestDir::with(&[("cluster.yaml", cluster)]).run(&[&["explain", "-f", "cluster.yaml"], args].concat())
}

#[track_caller]
fn first_line(done: &RunOutput) -> &str {
    done.stdout.lines().next().unwrap_or_else(|| panic!("{done:?}"))
}

#[test]
fn report_has_the_cause_the_funnel_and_the_next_command_and_the_message_on_request() {
    let done = explain(TYPO, &["indexer-5f6d7-aaaaa"]);
    let expected = "\
Pod shop/indexer-5f6d7-aaaaa is Pending: nodeSelector example.com/pool=memroy matches no node (did you mean \"memory\"?).

2 nodes
 └─ 2  affinity/selector mismatch (n1, n2)  NodeAffinity  would fit otherwise

Source: cluster.yaml; Kubernetes v1.36.8 (assumed); default scheduler configuration
Next: schedscope fix pod/indexer-5f6d7-aaaaa -n shop -f cluster.yaml
";
    assert_eq!((done.code, &*done.stdout), (1, expected));

    let verbose = explain(TYPO, &["indexer-5f6d7-aaaaa", "-v"]).stdout;
    let message = "\nScheduler's message: 0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector. \
                   no new claims to deallocate, preemption: 0/2 nodes are available: 2 Preemption is not helpful \
                   for scheduling.\n";
    assert!(verbose.contains(message) && verbose.contains("\nOne change away: 2 nodes\n"), "{verbose}");
}

#[test]
fn node_condition_behind_a_taint_is_quoted() {
    assert_eq!(
        first_line(&explain(NOT_READY, &["pod/dns-6d5f8c7b9-aaaaa"])),
        "Pod shop/dns-6d5f8c7b9-aaaaa is Pending: node n1 is not ready: no network plugin is configured."
    );
}

#[test]
fn zone_of_a_volume_is_named_in_text_markdown_and_json() {
    let cause = "volume of claim data-db-0 (pv-1) is in zone-c, which has no node";
    assert_eq!(
        first_line(&explain(VOLUME_ZONE, &["db-0"])),
        format!("Pod shop/db-0 is Pending: the {cause}.")
    );
    let markdown = explain(VOLUME_ZONE, &["db-0", "-o", "markdown"]).stdout;
    assert!(markdown.contains("| 2 | no access to the volume (n1, n2) | VolumeBinding |"), "{markdown}");
    let report: Value = serde_json::from_str(&explain(VOLUME_ZONE, &["db-0", "-o", "json"]).stdout).unwrap();
    assert_eq!(
        report["diagnosis"]["cause"],
        json!({"code": "volume-topology", "message": format!("The {cause}")})
    );
}

#[test]
fn workload_and_prefix_report_the_number_of_pending_pods() {
    for name in ["deploy/dns", "dns", "dn", "shop/dns-6d5"] {
        assert_eq!(
            first_line(&explain(NOT_READY, &[name])),
            "1 of 1 pod of deploy/dns is Pending: node n1 is not ready: no network plugin is configured.",
            "{name}"
        );
    }
}

#[test]
fn ambiguous_prefix_is_an_error_unless_it_names_a_workload() {
    let other = "{apiVersion: v1, kind: Pod, metadata: {name: dns-test, namespace: shop}, \
                 spec: {containers: [{name: c, image: i}]}}";
    let cluster = format!("{NOT_READY}---\n{other}\n");
    let done = explain(&cluster, &["dn"]);
    let error = "\"dn\" matches several workloads; specify one of them: shop/deploy/dns, shop/pod/dns-test\n";
    assert!(done.code == 2 && done.stderr.ends_with(error), "{done:?}");
    assert!(first_line(&explain(&cluster, &["dns"])).starts_with("1 of 1 pod of deploy/dns"));
}

#[test]
fn pod_that_fits_gets_one_line() {
    let done = explain(&TYPO.replace("memroy", "memory"), &["indexer-5f6d7-aaaaa"]);
    assert_eq!(
        done.stdout,
        format!(
            "Pod shop/indexer-5f6d7-aaaaa would be placed on n2 (it fits on 1 of 2 nodes).\n\n{}\n",
            super::SOURCE
        )
    );
}

#[test]
fn comparing_toleration_counts_in_the_cause_and_the_details_only_with_its_feature_gate() {
    let cluster = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\nstatus: {allocatable: {pods: 9}}\n\
                   spec: {taints: [{key: age, value: '3', effect: NoSchedule}, {key: db, effect: NoSchedule}]}\n---\n\
                   apiVersion: v1\nkind: Pod\nmetadata: {name: p}\n\
                   spec: {containers: [{name: c, image: i}], tolerations: [{key: age, operator: Lt, value: '5'}]}";
    let dir = TestDir::with(&[("c.yaml", cluster)]);
    for (is_enabled, taint) in [(true, "db:NoSchedule"), (false, "age=3:NoSchedule")] {
        let gate = format!("--feature-gates=TaintTolerationComparisonOperators={is_enabled}");
        let text = dir.run(&["explain", "p", "-f", "c.yaml", "-v", &gate]).stdout;
        assert!(text.lines().next().unwrap().contains(taint), "{text}");
        assert!(text.contains(&format!("Taint {taint} is not tolerated")), "{text}");
        assert_eq!(text.contains("age=3"), !is_enabled, "{text}");
    }
}
