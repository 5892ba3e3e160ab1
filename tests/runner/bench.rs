//! Benchmarks scheduling cycles: each pending pod is tried once, in queue order, and bound if it fits.
//!
//! Only the cycles are timed. Binding and the resulting watch events are simulated but not counted: claims
//! are immediately bound to the volumes that the scheduler chose, or to new ones. The cycle of an
//! unschedulable pod includes PostFilter and requeuing, and the first cycle includes building the snapshot.
//!
//! The overhead of recording or metrics is measured by running the same workload on two schedulers, one with
//! the feature and one without. They alternate in blocks of pods, so that other load on the machine affects
//! both equally.

use std::collections::VecDeque;
use std::fs;
use std::sync::Arc;
use std::time::{Duration as Elapsed, Instant};

use schedscope_api::objects::{
    CSIPersistentVolumeSource, ObjectMeta, ObjectReference, PersistentVolume, PersistentVolumeClaim,
    PersistentVolumeSpec, PersistentVolumeStatus,
};
use schedscope_api::{Digest, Duration, NamespacedName, Object, Str, Time};
use schedscope_metrics::meter::SchedulerMeter;
use schedscope_recording::handle_input;
use schedscope_recording::recorder::{InputLog, Recorder, RecorderError};
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::framework::meter::Meter;
use schedscope_scheduler::framework::{ApiWrite, Evaluation, WriteVerb};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plugins::volume_binding::{BIND_COMPLETED, SELECTED_NODE};
use schedscope_scheduler::{Scheduler, SchedulerError, SchedulerOptions};
use serde::Serialize;

use super::{Case, CaseError, EPOCH};

/// Number of pods per block when two schedulers are compared.
const BLOCK: usize = 100;
/// Polling interval while the recorder writes the objects of the cluster.
const RECORDER_POLL_INTERVAL: Elapsed = Elapsed::from_millis(1);

/// Throughput and latency of the scheduling cycles.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BenchReport {
    /// Number of pods tried.
    pub pods: usize,
    /// Number of pods bound.
    pub scheduled: usize,
    /// Total duration of all cycles, in seconds.
    pub seconds: f64,
    /// Pods tried per second of cycle time.
    pub pods_per_second: f64,
    /// Median cycle duration, in microseconds.
    #[serde(rename = "p50Microseconds")]
    pub p50_micros: u64,
    /// 99th percentile of the cycle duration, in microseconds.
    #[serde(rename = "p99Microseconds")]
    pub p99_micros: u64,
    /// Maximum cycle duration, in microseconds.
    #[serde(rename = "maxMicroseconds")]
    pub max_micros: u64,
    /// Mean number of nodes that Filter evaluated per bound pod.
    pub mean_evaluated_nodes: f64,
    /// Median cycle duration, in microseconds with their fraction.
    pub median_microseconds: f64,
    /// Duration of the first cycle, which builds the snapshot, in microseconds. Part of `seconds`.
    pub first_cycle_microseconds: f64,
    /// A digest of the bindings, failure messages, nominations and preemption victims, in order.
    pub placement_digest: String,
    /// Seconds spent before the first cycle.
    pub load_seconds: f64,
    /// Peak resident memory of the process in bytes, on systems that report it in `/proc`.
    pub peak_resident_bytes: Option<u64>,
}

/// The overhead of recording.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct RecordingReport {
    /// Number of pods tried.
    pub pods: usize,
    /// Number of inputs recorded, including those that load the cluster.
    pub inputs: u64,
    /// Seconds spent on the pods' cycles and follow-up inputs without recording.
    pub plain_seconds: f64,
    /// Seconds spent on the same inputs with recording.
    pub recorded_seconds: f64,
    /// Median overhead per block of pods, in percent of the time without recording.
    pub median_percent: f64,
    /// Median overhead per block of pods, in microseconds per pod.
    pub overhead_microseconds: f64,
    /// Number of times that the session blocked on the file writer.
    pub waits: u64,
    /// Size of the recording before compression, in bytes.
    pub bytes: u64,
    /// Seconds from the last input until the file was completely written.
    pub tail_seconds: f64,
}

/// The overhead of metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MeteringReport {
    /// Number of pods tried.
    pub pods: usize,
    /// Seconds spent on the pods' cycles and follow-up inputs without metrics.
    pub plain_seconds: f64,
    /// Seconds spent on the same inputs with metrics.
    pub metered_seconds: f64,
    /// Median overhead per block of pods, in percent of the time without metrics.
    pub median_percent: f64,
    /// Median overhead per block of pods, in microseconds per pod.
    pub overhead_microseconds: f64,
}

/// Timings of two schedulers that run the same workload in alternating blocks.
#[derive(Default)]
struct Pair {
    pods: usize,
    plain_seconds: f64,
    other_seconds: f64,
    median_percent: f64,
    overhead_microseconds: f64,
}

/// Runs `work` and returns its result and its duration.
#[expect(clippy::disallowed_methods, reason = "the benchmark measures real time")]
pub(super) fn timed<T>(work: impl FnOnce() -> T) -> (T, Elapsed) {
    let start = Instant::now();
    (work(), start.elapsed())
}

/// Returns the median, or 0 if there are no values.
fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// Returns the peak resident memory of the process, or `None` if the system does not report it in `/proc`.
fn peak_resident_bytes() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let value = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    value.split_whitespace().next()?.parse::<u64>().ok()?.checked_mul(1024)
}

impl Pair {
    fn run(plain: &mut Bench, other: &mut Bench, n_pending: usize) -> Self {
        let mut pair = Self::default();
        let (mut percents, mut microseconds) = (Vec::new(), Vec::new());
        let block = |bench: &mut Bench, n: usize| {
            let (n_tried, elapsed) = timed(|| (0..n).take_while(|_| bench.schedule_one()).count());
            (n_tried, elapsed.as_secs_f64())
        };
        let mut is_first = true;
        while pair.pods < n_pending {
            let n = BLOCK.min(n_pending - pair.pods);
            // Alternate the order, because each run affects the CPU caches for the next.
            let ((n_tried, without), (_, with)) = if is_first {
                let without = block(plain, n);
                (without, block(other, n))
            } else {
                let with = block(other, n);
                (block(plain, n), with)
            };
            is_first = !is_first;
            pair.pods += n_tried;
            pair.plain_seconds += without;
            pair.other_seconds += with;
            if n_tried < n {
                break;
            }
            percents.push((with / without - 1.0) * 100.0);
            microseconds.push((with - without) * 1e6 / n as f64);
        }
        (pair.median_percent, pair.overhead_microseconds) = (median(percents), median(microseconds));
        pair
    }
}

/// An error in the recording benchmark.
#[derive(Debug, thiserror::Error)]
pub enum RecordingBenchError {
    /// The scheduler cannot be created.
    #[error(transparent)]
    Scheduler(#[from] SchedulerError),
    /// The recording cannot be written.
    #[error(transparent)]
    Recorder(#[from] RecorderError),
}

/// Schedules all pending pods twice, alternating blocks without and with recording. The recording's
/// header is built from [`options`].
///
/// # Errors
/// Returns an error if the scheduler cannot be created or the recording cannot be written.
pub fn measure_recording(
    case: Case,
    (recorder, input_log): (Recorder, InputLog),
) -> Result<RecordingReport, RecordingBenchError> {
    let scheduler = scheduler(&case, options(&case), None)?;
    let mut plain = Bench::new(scheduler.clone(), None);
    let mut recorded = Bench::new(scheduler, Some(input_log));
    plain.load(case.objects.iter().cloned());
    recorded.load(case.objects);
    // Writing the objects of the cluster is not part of the cycles' cost.
    let n_inputs = recorded.input_log.as_ref().map_or(0, InputLog::inputs);
    while recorder.stats().inputs < n_inputs && recorder.failure().is_none() {
        #[expect(clippy::disallowed_methods, reason = "the recorder does not signal its progress")]
        std::thread::sleep(RECORDER_POLL_INTERVAL);
    }
    let pair = Pair::run(&mut plain, &mut recorded, case.pending.len());
    let mut report = RecordingReport {
        pods: pair.pods,
        plain_seconds: pair.plain_seconds,
        recorded_seconds: pair.other_seconds,
        median_percent: pair.median_percent,
        overhead_microseconds: pair.overhead_microseconds,
        ..RecordingReport::default()
    };
    let (stats, tail) = timed(|| {
        if let Some(input_log) = &mut recorded.input_log {
            input_log.finish(&recorded.scheduler, "scheduled");
        }
        recorder.finish()
    });
    let stats = stats?;
    report.tail_seconds = tail.as_secs_f64();
    (report.inputs, report.waits, report.bytes) = (stats.inputs, stats.waits, stats.bytes);
    Ok(report)
}

/// Schedules all pending pods twice, alternating blocks without and with the metrics that `schedscope
/// serve` exposes.
///
/// # Errors
/// Returns an error if the scheduler cannot be created.
pub fn measure_metering(case: Case) -> Result<MeteringReport, SchedulerError> {
    let meter: Arc<dyn Meter> = Arc::new(SchedulerMeter::new(Arc::default()));
    let mut plain = Bench::new(scheduler(&case, options(&case), None)?, None);
    let mut metered = Bench::new(scheduler(&case, options(&case), Some(&meter))?, None);
    plain.load(case.objects.iter().cloned());
    metered.load(case.objects);
    let pair = Pair::run(&mut plain, &mut metered, case.pending.len());
    Ok(MeteringReport {
        pods: pair.pods,
        plain_seconds: pair.plain_seconds,
        metered_seconds: pair.other_seconds,
        median_percent: pair.median_percent,
        overhead_microseconds: pair.overhead_microseconds,
    })
}

/// Schedules all pending pods and returns the timings. Consumes the case, so that its objects are in
/// memory only once.
///
/// # Errors
/// Returns an error if the scheduler cannot be created.
pub fn measure_cycles(case: Case, evaluation: Evaluation) -> Result<BenchReport, CaseError> {
    let options = SchedulerOptions { evaluation, ..options(&case) };
    let mut bench = Bench::new(scheduler(&case, options, None)?, None);
    let ((), loading) = timed(|| bench.load(case.objects));
    let report = bench.run(case.pending.len());
    Ok(BenchReport {
        load_seconds: loading.as_secs_f64(),
        peak_resident_bytes: peak_resident_bytes(),
        ..report
    })
}

/// Creates a scheduler with the profiles of the case and no objects.
fn scheduler(
    case: &Case,
    options: SchedulerOptions,
    meter: Option<&Arc<dyn Meter>>,
) -> Result<Scheduler, SchedulerError> {
    let profiles = case.profiles.iter().map(|profile| match meter {
        Some(meter) => profile.framework.clone().with_meter(Arc::clone(meter)),
        None => profile.framework.clone(),
    });
    Scheduler::new(profiles.collect(), options)
}

/// Returns the options of the benchmarked schedulers.
pub fn options(case: &Case) -> SchedulerOptions {
    SchedulerOptions {
        percentage_of_nodes_to_score: case.percentage_of_nodes_to_score,
        gates: case.gates,
        is_tracing: false,
        ..SchedulerOptions::default()
    }
}

/// Adds an effect to the digest if it is a binding, a failure, a nomination or an eviction.
fn digest_decision(digest: &mut Digest, effect: &EffectKind) {
    let (verb, pod, node, message) = match effect {
        EffectKind::Bind { pod, node, .. } => ("bind", pod, &**node, ""),
        EffectKind::PatchPodStatus { pod, condition, nominated_node_name, .. } => {
            let message = condition.as_ref().map_or("", |condition| &*condition.message);
            ("patch", pod, nominated_node_name.as_deref().unwrap_or_default(), message)
        }
        EffectKind::DeletePod { pod, .. } => ("delete", pod, "", ""),
        _ => return,
    };
    digest.str(verb).str(&pod.namespace).str(&pod.name).str(node).str(message);
}

struct Bench {
    scheduler: Scheduler,
    now: Time,
    /// Whether claims were bound since PreBind last polled, which it does once per second.
    has_bound_claims: bool,
    effects: VecDeque<Effect>,
    /// The digest of the decisions so far.
    placements: Digest,
    input_log: Option<InputLog>,
}

/// The time between two inputs, so that no two pods have the same queue timestamp.
const TICK: Duration = Duration::from_micros(1);
/// PreBind's polling interval.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

impl Bench {
    fn new(scheduler: Scheduler, input_log: Option<InputLog>) -> Self {
        Self {
            scheduler,
            now: EPOCH,
            has_bound_claims: false,
            effects: VecDeque::new(),
            placements: Digest::new(),
            input_log,
        }
    }

    /// Adds the objects of the cluster, including the pending pods.
    fn load(&mut self, objects: impl IntoIterator<Item = Object>) {
        for object in objects {
            self.handle(Input::Added(object));
        }
        self.settle();
    }

    /// Handles an input and collects its effects.
    fn handle(&mut self, input: Input) {
        self.now += TICK;
        self.effects.extend(handle_input(
            &mut self.scheduler,
            self.now,
            input,
            self.input_log.as_mut().as_mut_slice(),
        ));
    }

    /// Runs one scheduling cycle and completes its effects. Returns `false` if no pod is ready to be
    /// scheduled.
    fn schedule_one(&mut self) -> bool {
        let can_schedule = self.scheduler.can_schedule();
        if can_schedule {
            self.handle(Input::Command(Command::ScheduleOne));
            self.settle();
        }
        can_schedule
    }

    /// Runs at most `n_pending` cycles, so that requeued pods do not extend the run.
    fn run(mut self, n_pending: usize) -> BenchReport {
        let mut durations: Vec<Elapsed> = Vec::with_capacity(n_pending);
        let mut report = BenchReport::default();
        let mut n_evaluated = 0;
        while durations.len() < n_pending && self.scheduler.can_schedule() {
            let evaluated_before = self.scheduler.counts().evaluated;
            self.now += TICK;
            let ((), elapsed) =
                timed(|| self.scheduler.handle(self.now, Input::Command(Command::ScheduleOne)));
            durations.push(elapsed);
            self.effects.extend(std::iter::from_fn(|| self.scheduler.poll_effect()));
            let n_bound = self.settle();
            if n_bound > 0 {
                report.scheduled += n_bound;
                n_evaluated += self.scheduler.counts().evaluated - evaluated_before;
            }
        }
        report.first_cycle_microseconds = durations.first().map_or(0.0, |first| first.as_secs_f64() * 1e6);
        report.median_microseconds =
            median(durations.iter().map(|cycle| cycle.as_secs_f64() * 1e6).collect());
        report.placement_digest = format!("{:016x}", self.placements.finish());
        durations.sort_unstable();
        let total: Elapsed = durations.iter().sum();
        let at = |percent: usize| {
            let elapsed = durations
                .get(durations.len() * percent / 100)
                .or(durations.last())
                .copied()
                .unwrap_or_default();
            u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX)
        };
        report.pods = durations.len();
        report.seconds = total.as_secs_f64();
        if !durations.is_empty() {
            report.pods_per_second = durations.len() as f64 / report.seconds;
        }
        (report.p50_micros, report.p99_micros, report.max_micros) = (at(50), at(99), at(100));
        if report.scheduled > 0 {
            report.mean_evaluated_nodes = n_evaluated as f64 / report.scheduled as f64;
        }
        report
    }

    /// Executes the core's effects and feeds back their results. Returns the number of pods bound.
    fn settle(&mut self) -> usize {
        let mut n_bound = 0;
        loop {
            let Some(Effect { id, kind }) = self.effects.pop_front() else {
                if !std::mem::take(&mut self.has_bound_claims) {
                    return n_bound;
                }
                self.now += POLL_INTERVAL;
                self.handle(Input::Timeout);
                continue;
            };
            digest_decision(&mut self.placements, &kind);
            match kind {
                EffectKind::Event(_) => continue,
                EffectKind::Bind { pod, node, .. } => {
                    if let Some(old) = self.scheduler.objects().pods.get(&pod).cloned() {
                        let mut new = old.as_ref().clone();
                        new.spec.node_name = node;
                        n_bound += 1;
                        self.handle(Input::Updated {
                            old: Object::Pod(old),
                            new: Object::Pod(Arc::new(new)),
                        });
                    }
                }
                EffectKind::Write(write) => {
                    self.report_write(&write);
                    self.bind_claim_of(&write.object);
                    self.handle(Input::Written { id, result: Ok(write.object) });
                    continue;
                }
                EffectKind::PatchPodStatus { .. }
                | EffectKind::PatchPodGroupStatus { .. }
                | EffectKind::DeletePod { .. }
                | EffectKind::CallExtender(_) => {}
            }
            self.handle(Input::EffectDone { id, result: Ok(()) });
        }
    }

    /// Delivers the watch event for a write.
    fn report_write(&mut self, write: &ApiWrite) {
        let new = write.object.clone();
        let old = self.scheduler.objects().get(new.kind(), &new.key());
        self.handle(match (old, write.verb) {
            (None, WriteVerb::Delete) => return,
            (Some(old), WriteVerb::Delete) => Input::Deleted(old),
            (Some(old), _) => Input::Updated { old, new },
            (None, _) => Input::Added(new),
        });
    }

    /// Simulates the PersistentVolume controller for a volume that was pre-bound to a claim, or a claim with
    /// a selected node.
    fn bind_claim_of(&mut self, written: &Object) {
        match written {
            Object::PersistentVolume(volume) => {
                let Some(claim_ref) = &volume.spec.claim_ref else { return };
                let key =
                    NamespacedName { namespace: claim_ref.namespace.clone(), name: claim_ref.name.clone() };
                self.bind_claim(&key, volume.name().clone());
            }
            Object::PersistentVolumeClaim(claim)
                if claim.spec.volume_name.is_empty()
                    && claim.metadata.annotations.contains_key(SELECTED_NODE) =>
            {
                let volume = self.volume_for(claim);
                let name = volume.name().clone();
                self.handle(Input::Added(volume.into()));
                self.bind_claim(&claim.key(), name);
            }
            _ => {}
        }
    }

    /// Provisions a volume for a claim.
    fn volume_for(&self, claim: &PersistentVolumeClaim) -> PersistentVolume {
        let class = NamespacedName::cluster(Str::from(claim.class()));
        let class = self.scheduler.objects().storage_classes.get(&class);
        let driver = class.map(|class| class.provisioner.clone()).unwrap_or_default();
        let name = Str::from(format!("pvc-{}-{}", claim.metadata.namespace, claim.metadata.name));
        let claim_ref = ObjectReference {
            kind: "PersistentVolumeClaim".to_owned(),
            namespace: claim.metadata.namespace.clone(),
            name: claim.metadata.name.clone(),
            uid: claim.metadata.uid.clone(),
            ..ObjectReference::default()
        };
        PersistentVolume {
            metadata: ObjectMeta { name: name.clone(), uid: name.as_ref().into(), ..ObjectMeta::default() },
            spec: PersistentVolumeSpec {
                capacity: claim.spec.resources.requests.clone(),
                access_modes: claim.spec.access_modes.clone(),
                claim_ref: Some(claim_ref),
                storage_class_name: Str::from(claim.class()),
                csi: Some(CSIPersistentVolumeSource { driver, volume_handle: name }),
                ..PersistentVolumeSpec::default()
            },
            status: PersistentVolumeStatus { phase: "Bound".to_owned() },
        }
    }

    fn bind_claim(&mut self, key: &NamespacedName, volume: Str) {
        let Some(old) = self.scheduler.objects().persistent_volume_claims.get(key).cloned() else { return };
        let mut new = PersistentVolumeClaim::clone(&old);
        new.spec.volume_name = volume;
        new.metadata.annotations.insert(Str::from(BIND_COMPLETED), Str::from("yes"));
        new.status.phase = "Bound".to_owned();
        self.has_bound_claims = true;
        self.handle(Input::Updated { old: Object::PersistentVolumeClaim(old), new: new.into() });
    }
}

#[cfg(test)]
mod tests {

    use crate::CaseSources;
    use schedscope_api::manifest::Source;

    use super::*;

    #[test]
    fn metering_benchmark_times_both_schedulers() {
        let text = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Node, metadata: {name: a}, status: \
                    {allocatable: {cpu: 4, pods: 9}}}\n- {apiVersion: v1, kind: Pod, metadata: {name: p, namespace: \
                    default}, spec: {containers: [{name: c, image: i}]}}\n";
        let manifests = vec![Source { name: "test".to_owned(), text: text.to_owned() }];
        let case = Case::new(CaseSources { manifests, ..CaseSources::default() }).unwrap();
        let report = measure_metering(case).unwrap();
        assert_eq!(report.pods, 1);
        assert!(report.plain_seconds > 0.0 && report.metered_seconds > 0.0);
    }

    #[test]
    fn placement_digest_covers_nodes_and_failure_messages_but_not_the_evaluation() {
        let digest = |node: &str, requests: &str, evaluation| {
            let text = format!(
                "{{apiVersion: v1, kind: Node, metadata: {{name: {node}}}, status: {{allocatable: {{cpu: 4, memory: 4, \
                 pods: 9}}}}}}\n---\n{{apiVersion: v1, kind: Pod, metadata: {{name: p, namespace: default}}, spec: \
                 {{containers: [{{name: c, image: i, resources: {{requests: {{{requests}}}}}}}]}}}}"
            );
            let manifests = vec![Source { name: "test".to_owned(), text }];
            let case = Case::new(CaseSources { manifests, ..CaseSources::default() }).unwrap();
            measure_cycles(case, evaluation).unwrap().placement_digest
        };
        let cases = [("a", "cpu: 1"), ("b", "cpu: 1"), ("a", "cpu: 5"), ("a", "memory: 5")];
        let digests = cases.map(|(node, requests)| digest(node, requests, Evaluation::Batch));
        assert_eq!(digests, cases.map(|(node, requests)| digest(node, requests, Evaluation::PerNode)));
        assert_eq!(std::collections::BTreeSet::from(digests).len(), cases.len());
    }

    #[test]
    fn claims_are_bound_so_that_every_pod_is_scheduled() {
        let objects = [
            "{apiVersion: v1, kind: Node, metadata: {name: a, labels: {kubernetes.io/hostname: a}}, status: {allocatable: \
             {cpu: 4, memory: 8Gi, pods: 9}}}",
            "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: late}, provisioner: disk.example.com, \
             volumeBindingMode: WaitForFirstConsumer}",
            "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local}, provisioner: \
             kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}",
            "{apiVersion: v1, kind: PersistentVolume, metadata: {name: v}, spec: {capacity: {storage: 1Gi}, accessModes: \
             [ReadWriteOnce], storageClassName: local, local: {path: /mnt}, nodeAffinity: {required: \
             {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [a]}]}]}}}, \
             status: {phase: Available}}",
        ];
        let claim_and_pod = |class: &str| {
            format!(
                "{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: {class}, namespace: default}}, spec: \
                 {{accessModes: [ReadWriteOnce], storageClassName: {class}, resources: {{requests: {{storage: 1Gi}}}}}}}}\n\
                 ---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {class}, namespace: default}}, spec: {{containers: \
                 [{{name: c, image: i}}], volumes: [{{name: v, persistentVolumeClaim: {{claimName: {class}}}}}]}}}}"
            )
        };
        let mut text = objects.map(str::to_owned).join("\n---\n");
        for class in ["late", "local"] {
            text = format!("{text}\n---\n{}", claim_and_pod(class));
        }
        let manifests = vec![Source { name: "test".to_owned(), text }];
        let case = Case::new(CaseSources { manifests, ..CaseSources::default() }).unwrap();
        let report = measure_cycles(case, Evaluation::Batch).unwrap();
        assert_eq!((report.pods, report.scheduled), (2, 2));
    }
}
