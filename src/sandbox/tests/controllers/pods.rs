//! Tests for the simulated kubelets: image pulls and pod startup, completion, restarts and termination.

use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::edit::Edit;

use super::fixture::{
    SECOND, controller_events, is_ready, nodes, pod, run_for, started, with_all_controllers,
};

fn bare_pod(name: &str, annotations: &str, spec: &str) -> String {
    format!(
        "{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, annotations: {{{annotations}}}}}, spec: {{containers: [{{name: c, \
         image: 'registry.example.com/app:1'}}]{spec}}}}}\n---\n"
    )
}

const SIZE: &str = "sandbox.schedscope.dev/image-size: '500M'";

#[test]
fn pod_starts_after_its_image_is_pulled_and_the_next_pod_reuses_it() {
    let mut sandbox = with_all_controllers(&(nodes(1) + &bare_pod("one", SIZE, "")));
    assert_eq!(&*pod(&sandbox, "one").unwrap().spec.node_name, "n-1");
    // Pulling 500 MB at 50 MB/s takes 10 s, and starting takes another 1 to 2 s.
    run_for(&mut sandbox, 10 * SECOND);
    assert_eq!(pod(&sandbox, "one").unwrap().status.phase, "Pending");
    run_for(&mut sandbox, 3 * SECOND);
    let one = pod(&sandbox, "one").unwrap();
    assert_eq!(one.status.phase, "Running");
    assert!(is_ready(&one));
    // The kubelet reports the image, under both of its names, in its next status update.
    run_for(&mut sandbox, 10 * SECOND);
    let node = sandbox.api().objects().node(&"n-1".into()).unwrap().clone();
    let images: Vec<(&str, i64)> =
        node.status.images.iter().map(|image| (&*image.names[0], image.size_bytes)).collect();
    assert_eq!(images, [("registry.example.com/app:1", 500_000_000)]);
    super::fixture::apply(&mut sandbox, &bare_pod("two", SIZE, "")).unwrap();
    run_for(&mut sandbox, 3 * SECOND);
    assert_eq!(pod(&sandbox, "two").unwrap().status.phase, "Running");
}

#[test]
fn images_are_pulled_serially() {
    let second = bare_pod("two", SIZE, "").replace("app:1", "other:1");
    let mut sandbox = started(&(nodes(1) + &bare_pod("one", SIZE, "") + &second), 13);
    let phases = ["one", "two"].map(|name| pod(&sandbox, name).unwrap().status.phase.clone());
    assert_eq!(phases.iter().filter(|phase| *phase == "Running").count(), 1);
    run_for(&mut sandbox, 10 * SECOND);
    assert!(["one", "two"].iter().all(|name| is_ready(&pod(&sandbox, name).unwrap())));
}

#[test]
fn finished_pod_is_removed_or_restarted_according_to_its_restart_policy() {
    let time = "sandbox.schedscope.dev/run-time: 30s";
    let failed = format!("{time}, sandbox.schedscope.dev/outcome: Failed");
    let manifest = nodes(1)
        + &bare_pod("never", time, ", restartPolicy: Never")
        + &bare_pod("on-failure", &failed, ", restartPolicy: OnFailure")
        + &bare_pod("always", &failed, "");
    let mut sandbox = started(&manifest, 45);
    assert!(pod(&sandbox, "never").is_none());
    assert!(controller_events(&sandbox).contains(&"Completed never".to_owned()));
    run_for(&mut sandbox, Duration::from_secs(300));
    for name in ["on-failure", "always"] {
        assert_eq!(pod(&sandbox, name).unwrap().status.phase, "Running", "{name}");
        let restarts =
            controller_events(&sandbox).iter().filter(|event| **event == format!("Restarted {name}")).count();
        assert!((3..10).contains(&restarts), "{name} was restarted {restarts} times");
        assert!(controller_events(&sandbox).contains(&format!("BackOff {name}")));
    }
}

#[test]
fn a_deleted_pod_stops_within_its_grace_period() {
    let manifest = nodes(1)
        + &bare_pod("quick", "", "")
        + &bare_pod("slow", "sandbox.schedscope.dev/stop-time: 20s", "")
        + &bare_pod(
            "stubborn",
            "sandbox.schedscope.dev/stop-time: 500s",
            ", terminationGracePeriodSeconds: 40",
        );
    let mut sandbox = started(&manifest, 30);
    for name in ["quick", "slow", "stubborn"] {
        sandbox.edit(&Edit::DeletePod(NamespacedName::new("default", name))).unwrap();
    }
    let found = |sandbox: &_| ["quick", "slow", "stubborn"].map(|name| pod(sandbox, name).is_some());
    assert_eq!(found(&sandbox), [true, true, true]);
    run_for(&mut sandbox, 3 * SECOND);
    assert_eq!(found(&sandbox), [false, true, true]);
    run_for(&mut sandbox, 20 * SECOND);
    assert_eq!(found(&sandbox), [false, false, true]);
    run_for(&mut sandbox, 20 * SECOND);
    assert_eq!(found(&sandbox), [false, false, false]);
}

#[test]
fn initially_running_pods_keep_running() {
    let running = bare_pod("existing", "", ", nodeName: n-1");
    let mut sandbox = with_all_controllers(&(nodes(1) + &running));
    assert!(is_ready(&pod(&sandbox, "existing").unwrap()));
    run_for(&mut sandbox, Duration::from_secs(3_600));
    assert!(pod(&sandbox, "existing").is_some());
}
