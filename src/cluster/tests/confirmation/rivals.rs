//! Tests of pods that another component binds.

use super::*;

fn bind(cluster: &mut Cluster, pod: &str, node: &str) -> Option<String> {
    cluster.pod(pod, "1", json!({"nodeName": node}));
    cluster.engine.foreign_binding().map(ToString::to_string)
}

#[test]
fn only_a_binding_that_the_scheduler_has_not_attempted_is_foreign() {
    let mut cluster = Cluster::new("");
    cluster.engine.set_confirming(false);
    assert_eq!(bind(&mut cluster, "created-with-a-node", "b"), None);

    cluster.pod("own", "1", json!({}));
    cluster.step(Command::ScheduleOne);
    cluster.engine.set_leadership(Leadership::Lost, cluster.now);
    cluster.engine.set_leadership(Leadership::Leading, cluster.now);
    assert_eq!(bind(&mut cluster, "own", "a"), None);

    cluster.pod("web", "1", json!({}));
    assert_eq!(bind(&mut cluster, "web", "b").unwrap(), "another scheduler bound ns/web to b");
}

#[test]
fn the_last_bindings_of_the_previous_leader_are_expected() {
    let mut cluster = Cluster::new("");
    cluster.engine.set_leadership(Leadership::Waiting { holder: "other".to_owned() }, cluster.now);
    for pod in ["early", "late", "later"] {
        cluster.pod(pod, "1", json!({}));
    }
    assert!(bind(&mut cluster, "early", "a").is_some());

    cluster.engine.set_leadership(Leadership::Leading, cluster.now);
    assert_eq!(bind(&mut cluster, "late", "a"), None);

    cluster.wait_for_backoff();
    assert!(bind(&mut cluster, "later", "a").is_some());
}
