//! Generates the bundled recordings and checks that they replay identically and match their notes.

use std::path::PathBuf;

use schedscope_api::manifest::{Source, load};
use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::search::SeekTo;
use schedscope_recording::recorder::{Recorder, RecorderOptions};
use schedscope_recording::{Compression, Header};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{Advance, Backend, NavigateCommand, RecordCommand, RunCommand, SandboxBackend};

use super::player::open_replay;
use super::{MemoryWriter, checked};
use crate::support::is_updating;

/// A scripted session that is recorded with markers and notes.
struct Script {
    backend: SandboxBackend,
    recorder: Recorder,
    memory: MemoryWriter,
}

impl Script {
    fn start(name: &str, manifest: &str, gates: &str, is_grouping: bool) -> Self {
        let gates = FeatureGates::parse(gates).unwrap();
        let registry = in_tree_registry();
        let has_plugin = |name: &str| registry.contains(name);
        let config =
            SchedulerConfig::with_defaults(ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin });
        let options = SchedulerOptions { gates, is_grouping, ..SchedulerOptions::default() };
        let header = Header::new(&config, &options, START, name).unwrap();
        let memory = MemoryWriter::default();
        let recorder_options =
            RecorderOptions { compression: Compression::Zstd, ..RecorderOptions::default() };
        let (recorder, log) = Recorder::start(Box::new(memory.clone()), &header, recorder_options).unwrap();
        let sources = [Source { name: name.to_owned(), text: manifest.to_owned() }];
        let (api, _) = SandboxApi::from_manifests(load(&sources).unwrap(), &sources, START).unwrap();
        let profiles = build_profiles(&config.profiles, &registry, &config.gates).unwrap();
        let sandbox =
            Sandbox::recorded(profiles.into_values().collect(), options, api, START, Some(log)).unwrap();
        Self { backend: SandboxBackend::new(sandbox.with_controllers(Controllers::new(1))), recorder, memory }
    }

    /// Adds a marker with a note.
    fn annotate(&mut self, name: &str, note: &str) -> &mut Self {
        self.backend.command(RecordCommand::Mark(name.to_owned()));
        self.backend.command(RecordCommand::Note(note.to_owned(), None));
        self
    }

    fn cycles(&mut self, n: usize) -> &mut Self {
        for _ in 0..n {
            self.backend.command(RunCommand::StepCycle);
        }
        self
    }

    /// Advances time by `seconds`, running every cycle that becomes due.
    fn wait(&mut self, seconds: u64) -> &mut Self {
        let until = self.backend.target().now() + Duration::from_secs(seconds);
        for round in 0.. {
            assert!(round < 1_000, "the sandbox does not become idle");
            for _ in 0..100 {
                if self.backend.target().sandbox().unwrap().can_step() {
                    self.backend.command(RunCommand::StepCycle);
                }
            }
            match self.backend.target().next_timeout() {
                Some(at) if at <= until => self.backend.command(RunCommand::Advance(Advance::ToNextTimeout)),
                _ => break,
            };
        }
        let rest = until - self.backend.target().now();
        self.backend.command(RunCommand::Advance(Advance::By(rest)));
        self
    }

    fn apply(&mut self, text: &str) -> &mut Self {
        let edit = Edit::Apply { source: "example".to_owned(), text: text.to_owned() };
        self.backend.command(edit);
        self
    }

    fn delete(&mut self, name: &str) -> &mut Self {
        self.backend.command(Edit::DeletePod(NamespacedName::new("default", name)));
        self
    }

    fn finish(mut self) -> Vec<u8> {
        self.backend.finish_recording("end of the example");
        drop(self.backend);
        self.recorder.finish().unwrap();
        self.memory.bytes()
    }
}

fn node(name: &str, cpu: &str, labels: &str, spec: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}{labels}}}}}\n\
         spec: {{{spec}}}\nstatus: {{allocatable: {{cpu: \"{cpu}\", memory: 16Gi, pods: \"110\"}}}}\n---\n"
    )
}

/// Returns a pod of `app`. `spec` holds additional spec fields.
fn pod(name: &str, app: &str, cpu: &str, spec: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}, labels: {{app: {app}}}}}\nspec:\n  \
         {{{spec}containers: [{{name: main, image: registry.example/{app}, resources: {{requests: {{cpu: {cpu}}}}}}}]}}\n---\n"
    )
}

fn running_on(node: &str, priority: i32) -> String {
    format!("nodeName: {node}, priority: {priority}, ")
}

fn budget(app: &str, allowed: i32) -> String {
    format!(
        "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {{name: {app}}}\n\
         spec: {{selector: {{matchLabels: {{app: {app}}}}}, minAvailable: 1}}\nstatus: {{disruptionsAllowed: {allowed}}}\n---\n"
    )
}

fn preemption_pdb() -> Vec<u8> {
    let manifest = node("n-1", "4", "", "")
        + &node("n-2", "4", "", "")
        + &node("n-3", "4", "", "")
        + &budget("db", 0)
        + &pod("db-0", "db", "3", &running_on("n-1", 0))
        + &pod("web-0", "web", "3", &running_on("n-2", 100))
        + &pod("batch-0", "batch", "3", &running_on("n-3", 0))
        + &pod("critical-0", "critical", "3", "priority: 1000, ");
    let mut script = Script::start("preemption-pdb", &manifest, "", true);
    script.annotate(
        "three full nodes",
        "Each node fits one pod that requests 3 CPUs, and each already runs one. critical-0 has priority \
         1000 and fits on no node. The PodDisruptionBudget of db allows no disruptions.",
    );
    script.cycles(1).annotate(
        "victim selected",
        "All three nodes are preemption candidates. The first criterion is the fewest PodDisruptionBudget \
         violations, which excludes n-1 (db-0). The next is the lowest victim priority: batch-0 (0) before \
         web-0 (100). batch-0 is preempted, and critical-0 is nominated to n-3 but not yet bound.",
    );
    script.wait(15).annotate(
        "victim terminating",
        "batch-0 has a grace period of 30 s. Its requests count until it is deleted, and the nomination \
         reserves the capacity for critical-0.",
    );
    script.wait(20).annotate(
        "preemptor bound",
        "The deletion of batch-0 requeued critical-0, which was bound to n-3 immediately.",
    );
    script.apply(&pod("critical-1", "critical", "3", "priority: 1000, ")).cycles(1).annotate(
        "second preemption",
        "critical-1 is created. critical-0 has the same priority, so it cannot be preempted. The budget \
         still protects db-0, so web-0 on n-2 is preempted although it has a higher priority than db-0.",
    );
    script.wait(40);
    script.apply(&pod("critical-2", "critical", "3", "priority: 1000, ")).cycles(1).annotate(
        "budget violated",
        "db-0 is the only possible victim. Preemption avoids violating a PodDisruptionBudget, but does not \
         guarantee it: db-0 is preempted, and its budget is violated.",
    );
    script
        .wait(40)
        .annotate("final state", "The three critical pods are running, and all other pods were preempted.");
    script.finish()
}

fn spread_volumes() -> Vec<u8> {
    let zone = |zone: &str| format!(", topology.kubernetes.io/zone: {zone}");
    let spread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, \
                  whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}}], ";
    let with_volume =
        format!("{spread}volumes: [{{name: data, persistentVolumeClaim: {{claimName: data-2}}}}], ");
    let volume = "apiVersion: storage.k8s.io/v1\nkind: StorageClass\nmetadata: {name: zonal}\nprovisioner: kubernetes.io/no-provisioner\n---\n\
         apiVersion: v1\nkind: PersistentVolume\nmetadata: {name: disk-in-a}\nspec:\n  {capacity: {storage: 10Gi}, \
         accessModes: [ReadWriteOnce], storageClassName: zonal,\n  nodeAffinity: \
         {required: {nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [a]}]}]}}}\n\
         ---\napiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data-2}\nspec: {accessModes: [ReadWriteOnce], storageClassName: zonal, volumeName: \
         disk-in-a, resources: {requests: {storage: 10Gi}}}\n---\n";
    let manifest = node("a-1", "8", &zone("a"), "")
        + &node("b-1", "8", &zone("b"), "")
        + volume
        + &pod("web-0", "web", "1", &running_on("a-1", 0))
        + &pod("web-1", "web", "1", &running_on("a-1", 0))
        + &pod("web-2", "web", "1", &with_volume);
    let mut script = Script::start("spread-volumes", &manifest, "", true);
    script.annotate(
        "two constraints",
        "web-2 has a topology spread constraint with maxSkew 1. Zone a has two matching pods and zone b has \
         none, but the volume of web-2 is in zone a.",
    );
    script.cycles(1).annotate(
        "no node satisfies both",
        "PodTopologySpread rejects a-1, because the zones would have 3 and 0 pods. VolumeBinding rejects \
         b-1, because the volume is in zone a. Both nodes have enough free capacity, so a larger node would \
         not help.",
    );
    script.apply(&pod("web-3", "web", "1", spread)).cycles(1).annotate(
        "first pod in zone b",
        "web-3 has no volume and is bound in zone b. The new matching pod requeues web-2, but 3 and 1 pods \
         would still exceed maxSkew.",
    );
    script.wait(5);
    script
        .apply(&pod("web-4", "web", "1", spread))
        .cycles(1)
        .annotate("second pod in zone b", "web-4 is also bound in zone b. Each zone now has 2 pods.");
    script.wait(15).annotate(
        "web-2 bound",
        "With web-2 the zones have 3 and 2 pods, a skew of 1. It was bound to a-1, in the zone of its \
         volume. The pods without volumes made this possible by reducing the skew.",
    );
    script.finish()
}

fn flush_only() -> Vec<u8> {
    let affinity = "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: \
                    kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}]}}, ";
    let tainted = "taints: [{key: retired, effect: NoSchedule}]";
    let manifest = node("n-1", "4", "", tainted)
        + &node("n-2", "4", "", "")
        + &node("n-3", "4", "", "")
        + &pod("cache-0", "cache", "1", &running_on("n-1", 0))
        + &pod("cache-1", "cache", "1", affinity);
    let mut script = Script::start("flush-only", &manifest, "", true);
    script.annotate(
        "affinity rule",
        "cache-1 has a required pod affinity to other cache pods. The only one is cache-0 on n-1, which has \
         a NoSchedule taint.",
    );
    script.cycles(1).annotate(
        "rejected",
        "n-1 has an untolerated taint, and n-2 and n-3 have no matching pod. cache-1 stays among the \
         unschedulable pods until an event requeues it.",
    );
    script.delete("cache-0");
    script.wait(60).annotate(
        "cache-0 deleted, no requeue",
        "No other pod matches now, and a pod that matches its own affinity term may then run on any node. \
         But the queueing hint of InterPodAffinity checks only anti-affinity when a pod is deleted. cache-1 \
         would fit, but is not requeued.",
    );
    script.wait(180).annotate(
        "still pending",
        "Four minutes later, cache-1 is still pending. Its Events show only the first rejection.",
    );
    script.wait(120).annotate(
        "periodic flush",
        "Every 30 s, the queue requeues all pods that have been unschedulable for more than five minutes. \
         This flush requeued cache-1, which was bound in the same second.",
    );
    script.finish()
}

fn gang_permit() -> Vec<u8> {
    let group = |name: &str, n: u32| {
        format!(
            "apiVersion: scheduling.k8s.io/v1alpha2\nkind: PodGroup\nmetadata: {{name: {name}}}\n\
             spec: {{schedulingPolicy: {{gang: {{minCount: {n}}}}}}}\n---\n"
        )
    };
    let member = |name: &str, group: &str, cpu: &str| {
        pod(name, group, cpu, &format!("schedulingGroup: {{podGroupName: {group}}}, "))
    };
    let manifest = node("n-1", "4", "", "") + &node("n-2", "4", "", "") + &member("train-0", "train", "2");
    let mut script =
        Script::start("gang-permit", &manifest, "GenericWorkload=true,GangScheduling=true", false);
    script.annotate(
        "a gang of three",
        "train-0 belongs to a PodGroup that does not exist yet. GangScheduling rejects it at PreEnqueue, so \
         it is gated.",
    );
    script
        .apply(&group("train", 3))
        .apply(&member("train-1", "train", "2"))
        .apply(&member("train-2", "train", "2"));
    script
        .annotate("pods ungated", "The PodGroup and three members now exist, so all three can be scheduled.");
    script.cycles(1).annotate(
        "first pod waiting",
        "A node is reserved for the first pod, but Permit returns Wait until the gang is complete. Its \
         requests count against the node meanwhile. The pane of waiting pods shows the plugin and the \
         timeout.",
    );
    script.cycles(1).annotate("second pod waiting", "The second pod also waits at Permit.");
    script.cycles(1).annotate(
        "gang bound",
        "The third pod reaches minCount. Permit allows all three, and they are bound.",
    );
    script
        .apply(&group("late", 2))
        .apply(&member("late-0", "late", "2"))
        .apply(&member("late-1", "late", "2"));
    script.cycles(2).annotate(
        "incomplete gang",
        "2 CPUs are free. late-0 reserves them and waits at Permit, and late-1 fits on no node. The gang \
         cannot reach minCount, and late-0 blocks capacity that other pods could use.",
    );
    script.wait(330).annotate(
        "Permit timeout",
        "Permit times out after five minutes: late-0 is rejected, its reservation is released, and both \
         pods are retried.",
    );
    script.finish()
}

fn backoff_storm() -> Vec<u8> {
    let manifest: String = (0..8).map(|i| pod(&format!("job-{i}"), "job", "500m", "")).collect();
    let mut script = Script::start("backoff-storm", &manifest, "", true);
    script.annotate("no nodes", "The cluster has eight pods and no nodes, because its autoscaler is down.");
    script.cycles(8).annotate(
        "first attempts failed",
        "\"No nodes available\" is an error, not a rejection. The pods therefore do not wait for an event \
         among the unschedulable pods: each backs off for one second.",
    );
    script.wait(3).annotate(
        "exponential backoff",
        "Each pod is retried when its backoff expires, and fails again. Each failure doubles the backoff: 1 \
         s, 2 s, 4 s, 8 s.",
    );
    script.wait(27).annotate(
        "maximum backoff",
        "The maximum backoff is 10 s, so eight attempts now fail every ten seconds. The backoffs started \
         together, so the attempts occur in bursts.",
    );
    script.wait(21);
    script.apply(&node("n-1", "8", "", "")).annotate(
        "node added",
        "All eight pods fit on n-1. But an event does not shorten the backoff after an error, so they are \
         still pending.",
    );
    script.wait(11).annotate(
        "all pods bound",
        "The pods were retried when their backoffs expired, and all eight were bound.",
    );
    script.finish()
}

type Generator = (&'static str, fn() -> Vec<u8>);
const GENERATORS: [Generator; 5] = [
    ("backoff-storm", backoff_storm),
    ("flush-only", flush_only),
    ("gang-permit", gang_permit),
    ("preemption-pdb", preemption_pdb),
    ("spread-volumes", spread_volumes),
];

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("recordings").join(format!("{name}.rec.zst"))
}

#[test]
fn bundled_recordings_are_up_to_date() {
    let text = |bytes: &[u8]| zstd::stream::decode_all(bytes).unwrap();
    for (name, generate) in GENERATORS {
        let generated = generate();
        // The program embeds these files, so rewriting an equal one would cause a build.
        if std::fs::read(path(name)).is_ok_and(|stored| text(&stored) == text(&generated)) {
            continue;
        }
        assert!(is_updating(), "the recording {name} is outdated: run `.ci/run update`");
        std::fs::write(path(name), generated).unwrap();
    }
}

#[test]
fn bundled_recordings_replay_and_reach_their_markers() {
    for (name, _) in GENERATORS {
        let bytes = std::fs::read(path(name)).unwrap();
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok(), "{name}: {outcome:?}");
        assert!(report.digests > 5, "{name}: {report:?}");
        let mut backend = open_replay(&bytes, true);
        let timeline = backend.timeline();
        let (notes, markers): (Vec<_>, Vec<_>) = timeline.marks.iter().partition(|mark| mark.is_note);
        assert!(markers.len() >= 5, "{name}");
        assert_eq!(notes.len(), markers.len(), "{name}: every marker has a note");
        for marker in markers {
            backend.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Marker(marker.text.to_string()))));
            assert_eq!(backend.position().index, marker.at.position, "{name}: {}", marker.text);
            assert_eq!(backend.target().elapsed(), marker.at.elapsed, "{name}: {}", marker.text);
        }
        assert_eq!(backend.replay_view().unwrap().divergence, None);
    }
}

/// Returns each pod and its node at a marker of a recording. The node name is empty for an unassigned pod.
fn placements(name: &str, marker: &str) -> Vec<(String, String)> {
    let mut backend = open_replay(&std::fs::read(path(name)).unwrap(), true);
    backend.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Marker(marker.to_owned()))));
    let objects = backend.target().scheduler().objects();
    let placement = |pod: &std::sync::Arc<schedscope_api::objects::Pod>| {
        (pod.metadata.name.to_string(), pod.spec.node_name.to_string())
    };
    objects.pods.values().map(placement).collect()
}

fn has(placements: &[(String, String)], pod: &str, node: &str) -> bool {
    placements.iter().any(|(name, placement)| name == pod && placement == node)
}

#[test]
fn notes_match_the_recorded_placements() {
    let at = placements("preemption-pdb", "preemptor bound");
    assert!(has(&at, "critical-0", "n-3") && !at.iter().any(|(name, _)| name == "batch-0"), "{at:?}");
    let at = placements("preemption-pdb", "final state");
    assert_eq!(at.len(), 3, "{at:?}");
    assert!(has(&at, "critical-1", "n-2") && has(&at, "critical-2", "n-1"), "{at:?}");

    assert!(has(&placements("spread-volumes", "no node satisfies both"), "web-2", ""));
    let at = placements("spread-volumes", "first pod in zone b");
    assert!(has(&at, "web-3", "b-1") && has(&at, "web-2", ""), "{at:?}");
    assert!(has(&placements("spread-volumes", "web-2 bound"), "web-2", "a-1"));

    let at = placements("flush-only", "still pending");
    assert_eq!(at, [("cache-1".to_owned(), String::new())]);
    assert_ne!(placements("flush-only", "periodic flush")[0].1, "");

    let at = placements("gang-permit", "second pod waiting");
    assert!(at.iter().all(|(_, node)| node.is_empty()), "{at:?}");
    let at = placements("gang-permit", "gang bound");
    assert!(at.len() == 3 && at.iter().all(|(_, node)| !node.is_empty()), "{at:?}");
    let at = placements("gang-permit", "Permit timeout");
    assert!(has(&at, "late-0", "") && has(&at, "late-1", ""), "{at:?}");

    let at = placements("backoff-storm", "node added");
    assert!(at.len() == 8 && at.iter().all(|(_, node)| node.is_empty()), "{at:?}");
    let at = placements("backoff-storm", "all pods bound");
    assert!(at.iter().all(|(_, node)| node == "n-1"), "{at:?}");
}

/// Uses a gang of three in which one waiting pod is manually allowed and another rejected.
#[test]
fn manual_allow_and_reject_of_waiting_pods_are_recorded_and_replayed() {
    let group = "apiVersion: scheduling.k8s.io/v1alpha2\nkind: PodGroup\nmetadata: {name: train, namespace: default}\n\
                 spec: {schedulingPolicy: {gang: {minCount: 3}}}\n---\n";
    let mut manifest = node("n-1", "4", "", "") + group;
    for i in 0..3 {
        manifest += &pod(&format!("train-{i}"), "train", "2", "schedulingGroup: {podGroupName: train}, ");
    }
    let mut script = Script::start("by-hand", &manifest, "GenericWorkload=true,GangScheduling=true", false);
    script.cycles(3);
    let view = script.backend.target().scheduler().view();
    let waiting: Vec<NamespacedName> = view.waiting.iter().map(|row| row.pod.key()).collect();
    assert_eq!(waiting.len(), 2, "two of the three pods fit");
    let gang = schedscope_analysis::traces::gang(&view, &view.waiting[0].pod).unwrap();
    assert_eq!(gang.n_placed(), 2);
    assert_eq!(
        schedscope_analysis::traces::gang_headline(&gang),
        "Gang default/train: 2 of 3 pods reserved; waiting for 1 more: train-2."
    );
    script.backend.command(Edit::Allow(waiting[0].clone()));
    script.backend.command(Edit::Reject(waiting[1].clone()));
    let view = script.backend.target().scheduler().view();
    assert_eq!((view.counts.waiting, view.counts.bound), (0, 1));
    let bytes = script.finish();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok(), "{} after {report:?}", outcome.unwrap_err());
    let text = String::from_utf8(zstd::stream::decode_all(&*bytes).unwrap()).unwrap();
    assert!(text.contains("\"in\":\"allow\"") && text.contains("\"in\":\"reject\""));
}
