//! Disturbs rollouts at random. At each sync, a debug build also compares what the controllers have kept about their
//! pods with a fresh result.

use schedscope_api::Rng;
use schedscope_api::workloads::WorkloadKind;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, NodeSelection};
use schedscope_sandbox::variation::Variation;

use super::fixture::{SECOND, apply, edit, is_ready, nodes, pods, run_for, scale_edit, started};

const N_NODES: usize = 4;
const REPLICAS: usize = 14;
/// The containers of such a pod keep restarting.
const CRASHES: &str = "sandbox.schedscope.dev/run-time: 7s";

fn workload(kind: WorkloadKind, fields: &str, image: &str, annotations: &str) -> String {
    format!(
        "{{apiVersion: apps/v1, kind: {kind}, metadata: {{name: web}}, spec: {{{fields}, replicas: {REPLICAS}, \
         selector: {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}, annotations: {{{annotations}}}}}, \
         spec: {{terminationGracePeriodSeconds: 3, containers: [{{name: main, image: '{image}'}}]}}}}}}}}\n"
    )
}

fn disturb(sandbox: &mut Sandbox, kind: WorkloadKind, rng: &mut Rng) {
    let node = format!("n-{}", 1 + rng.below(N_NODES));
    let pods = pods(sandbox, "web");
    match rng.below(8) {
        0 => _ = edit(sandbox, &scale_edit(kind, "web", 8 + rng.below(8))).unwrap(),
        1 => {
            edit(sandbox, &Edit::NodeDown(NodeSelection::Names(vec![node.as_str().into()]))).unwrap();
            run_for(sandbox, 60 * SECOND);
            edit(sandbox, &Edit::NodeUp(node.into())).unwrap();
        }
        2..5 => _ = edit(sandbox, &Edit::DeletePod(pods[rng.below(pods.len())].key())).unwrap(),
        _ => {}
    }
    run_for(sandbox, rng.below(8) as u32 * SECOND);
}

#[track_caller]
fn assert_finishes(mut sandbox: Sandbox, kind: WorkloadKind, fields: &str, seed: u64) {
    let mut rng = Rng::new(seed);
    for image in ["web:2", "web:3"] {
        apply(&mut sandbox, &workload(kind, fields, image, "")).unwrap();
        (0..6).for_each(|_| disturb(&mut sandbox, kind, &mut rng));
    }
    edit(&mut sandbox, &scale_edit(kind, "web", REPLICAS)).unwrap();
    run_for(&mut sandbox, 1200 * SECOND);

    let pods = pods(&sandbox, "web");
    let n_updated =
        pods.iter().filter(|pod| is_ready(pod) && &*pod.spec.containers[0].image == "web:3").count();
    assert_eq!((pods.len(), n_updated), (REPLICAS, REPLICAS), "seed {seed}, {fields}");
}

#[test]
fn a_disturbed_rollout_of_a_deployment_finishes() {
    let variations = Vec::from_iter([Variation::default()].into_iter().chain(Variation::repeats(0)));
    for (seed, variation) in (0..16).zip(variations.into_iter().cycle()) {
        let strategy = format!("strategy: {{rollingUpdate: {{maxSurge: {}, maxUnavailable: 1}}}}", seed % 3);
        let fields = format!("minReadySeconds: {}, {strategy}", seed % 5);
        let first = workload(WorkloadKind::Deployment, &fields, "web:1", if seed < 8 { "" } else { CRASHES });

        // The ages of the pods pass a power of two during the rollout.
        let sandbox = started(&(nodes(N_NODES) + &first), 480).with_prediction(variation);
        assert_finishes(sandbox, WorkloadKind::Deployment, &fields, seed);
    }
}

#[test]
fn a_disturbed_rollout_of_a_stateful_set_finishes() {
    for (seed, policy) in (0..12).zip(["OrderedReady", "Parallel"].into_iter().cycle()) {
        let fields = format!(
            "serviceName: web, podManagementPolicy: {policy}, minReadySeconds: {}, ordinals: {{start: {}}}",
            seed % 5,
            seed % 3
        );
        let sandbox =
            started(&(nodes(N_NODES) + &workload(WorkloadKind::StatefulSet, &fields, "web:1", "")), 300);
        assert_finishes(sandbox, WorkloadKind::StatefulSet, &fields, seed);
    }
}
