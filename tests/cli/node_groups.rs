//! What the group of a node means for its failure and its removal.

use serde_json::{Value, json};

use super::audit::{dump, report};
use super::remedies::{run, strings};
use super::text;

#[test]
fn the_failure_of_a_managed_node_has_both_outcomes() {
    let cluster = dump("failed-cloud-node-is-replaced");

    let failure = report("whatif down n1", &cluster);
    assert_eq!([&failure["verdict"], &failure["ifReplaced"]["verdict"]], ["unsafe", "downtime"]);
    assert_eq!(failure["certain"], false);
    assert!(text(&failure["summary"]).contains("DOWNTIME if node group main replaces"), "{failure:#}");
}

#[test]
fn nothing_replaces_an_unmanaged_node_or_one_in_a_failed_zone() {
    let managed = dump("failed-cloud-node-is-replaced");
    let unmanaged = managed.replace("eks.amazonaws.com/nodegroup", "pool");

    for (change, cluster) in [("whatif down n1", &unmanaged), ("whatif down --zone zone-a", &managed)] {
        let failure = report(change, cluster);
        assert_eq!((text(&failure["verdict"]), &failure["ifReplaced"]), ("unsafe", &Value::Null));
    }
}

#[test]
fn a_removed_node_can_be_the_model_for_a_new_one() {
    let done = run("whatif remove n1 add 1 like n1", &dump("failed-cloud-node-is-replaced"));
    assert!(done.code == 0 && done.stdout.contains("worker-0: n1 -> n1-new-1"), "{done:?}");
}

#[test]
fn unlabeled_nodes_are_in_the_only_group_if_their_number_matches() {
    let matching = dump("only-node-group-at-minimum");
    let with_another_node = format!("{matching}---\n{}", super::NODE.replace("n1", "n3"));

    for (cluster, note) in
        [(matching, "autoscaler-min-size"), (with_another_node, "autoscaler-unknown-group")]
    {
        let drain = report("whatif drain n2", &cluster);
        assert!(strings(&drain["drain"]["notes"], "code").contains(&note), "{drain:#}");
    }
}

#[test]
fn a_cluster_that_survives_the_loss_of_any_zone_keeps_a_node_in_each() {
    let plan = &report("audit", &dump("audit-shrinks-to-one-node"))["removal"];
    assert_eq!(plan["order"], json!(["n4", "n5", "n6"]));
}
