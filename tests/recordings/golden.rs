//! Replays the golden recordings and checks that the decisions are unchanged.

use std::fs;
use std::path::{Path, PathBuf};

use schedscope_api::{Duration, Time};
use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{Compression, Gap, Header, ReadError, RecordingReader, ReplayError, Replayer};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;
use schedscope_sandbox::testkit::sandboxes::{START, api_of, apply, drain, node, pod};
use schedscope_sandbox::{Sandbox, sample};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::session::{record_from_now, recorded};
use super::{checked, records};
use crate::support::is_updating;

pub fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings")
}

/// Records a complete run of the sample cluster, with a marker, a note and a pod that is popped out of order.
fn sample_recording() -> Vec<u8> {
    let options = RecorderOptions { digest_interval_min: 10, ..RecorderOptions::default() };
    let (mut sandbox, recorder, memory) = recorded(&sample::source().text, options);
    sandbox.mark("loaded");
    sandbox.note("everything before this was loaded");
    let last = sandbox.scheduler().view().active_q.last().unwrap().pod.key();
    assert!(sandbox.pop(&last));
    schedscope_sandbox::run::run_until_idle(&mut sandbox);
    sandbox.finish_recording("at rest");
    recorder.finish().unwrap();
    memory.bytes()
}

/// `.ci/run update` writes a recording only if it is missing, because files of earlier versions must stay readable.
#[test]
fn recording_of_the_sample_cluster_is_replayed() {
    let path = directory().join("format-4.rec");
    if !path.exists() && is_updating() {
        fs::write(&path, sample_recording()).unwrap();
    }
    let bytes = fs::read(&path).unwrap();
    assert_eq!(RecordingReader::new(&bytes[..]).unwrap().header().source, "test");
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok(), "{}", outcome.unwrap_err());
    assert_eq!((report.marks, report.end.as_deref()), (2, Some("at rest")));
    assert!(report.inputs > 100 && report.last > Time::ZERO);
    assert!(records(&bytes).len() > 100);
}

/// A live session in which the operator declined an eviction, and then released the preemptor.
#[test]
fn recording_with_a_hold_of_format_6_is_replayed() {
    let bytes = fs::read(directory().join("format-6.rec.zst")).unwrap();
    let (report, outcome) = checked(&bytes);

    assert!(outcome.is_ok(), "{}", outcome.unwrap_err());
    assert!(report.end.is_some());
    let text = String::from_utf8(zstd::decode_all(&bytes[..]).unwrap()).unwrap();
    assert!(
        ["\"format\":6,", "\"in\":\"hold\"", "\"in\":\"release\""].iter().all(|part| text.contains(part))
    );
}

const GANG_AND_VOLUME: &str = "
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: train}
spec: {schedulingPolicy: {gang: {minCount: 2}}}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: local}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {capacity: {storage: 10Gi}, accessModes: [ReadWriteOnce], storageClassName: local}
status: {phase: Available}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: local, resources: {requests: {storage: 1Gi}}}
---
";

/// Records a session from a point at which one pod waits at Permit, one waits for its volume, two are in backoff and
/// one is unschedulable. The recording has a gap and further segments.
fn recording_with_snapshots() -> Vec<u8> {
    let (registry, gates) =
        (in_tree_registry(), FeatureGates::parse("GenericWorkload=true,GangScheduling=true").unwrap());
    let config = SchedulerConfig::with_defaults(ConfigLoadOptions {
        gates: &gates,
        has_plugin: &|it| registry.contains(it),
    });
    let profiles = build_profiles(&config.profiles, &registry, &gates).unwrap().into_values().collect();
    let options = SchedulerOptions { gates, is_grouping: false, ..SchedulerOptions::default() };
    let header = Header::new(&config, &options, START, "test").unwrap();
    let member = |name: &str, cpu: &str| pod(name, cpu, "", ", schedulingGroup: {podGroupName: train}");
    let volume = ", volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]";
    let manifest =
        [node("a", "4"), node("b", "4"), GANG_AND_VOLUME.to_owned(), pod("db", "1", "", volume)].concat();
    let manifest = manifest
        + &member("train-0", "2")
        + &member("train-1", "8")
        + &pod("picky", "1", "", ", nodeSelector: {a: b}");
    let mut sandbox = Sandbox::new(profiles, options, api_of(&manifest), START).unwrap();
    drain(&mut sandbox);
    sandbox.edit(&Edit::Fault(FaultChange::parse(&["bind", "fail"]).unwrap())).unwrap();
    apply(&mut sandbox, &pod("web", "1", "", ""));
    sandbox.step_cycle();
    let options =
        RecorderOptions { compression: Compression::Zstd, snapshot_interval_min: 1, ..Default::default() };
    record_from_now(&mut sandbox, &header, options, |sandbox| {
        let wait = |sandbox: &mut Sandbox, seconds| {
            sandbox.advance_to(sandbox.now() + Duration::from_secs(seconds), |sandbox| {
                drain(sandbox);
                true
            });
        };
        wait(sandbox, 5);
        sandbox.input_log_handle().as_mut().unwrap().is_active = false;
        apply(sandbox, &node("c", "16"));
        sandbox.input_log_handle().as_mut().unwrap().is_active = true;
        sandbox.input_log().unwrap().resume(sandbox.now(), sandbox.scheduler(), Some(Gap::Lost(1)));
        for i in 0..6 {
            apply(sandbox, &pod(&format!("job-{i}"), "100m", "", ""));
            drain(sandbox);
            wait(sandbox, 20);
        }
    })
}

#[test]
fn recording_that_starts_with_a_snapshot_is_replayed() {
    let path = directory().join("format-4.rec.zst");
    if !path.exists() && is_updating() {
        fs::write(&path, recording_with_snapshots()).unwrap();
    }
    let bytes = fs::read(&path).unwrap();
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok(), "{}", outcome.unwrap_err());
    assert!(report.snapshots > 2 && matches!(report.gaps[..], [(_, Gap::Lost(1))]), "{report:?}");
    let header = RecordingReader::new(&bytes[..]).unwrap().header().clone();
    let mut replayer = Replayer::new(&header, &in_tree_registry(), false).unwrap();
    replayer.apply(records(&bytes).remove(0)).unwrap();
    let (scheduler, view) = (replayer.scheduler(), replayer.scheduler().view());
    let assumed: Vec<&str> = scheduler.assumed_pods().map(|pod| &*pod.metadata.name).collect();
    assert!(assumed.contains(&"db") && assumed.contains(&"train-0"), "{assumed:?}");
    assert_eq!(
        (scheduler.waiting_pods().len(), view.backoff_q.len(), view.unschedulable_pods.len()),
        (1, 2, 1)
    );
}

#[test]
fn truncated_golden_recording_reports_its_progress() {
    let bytes = fs::read(directory().join("format-4.rec")).unwrap();
    let (report, outcome) = checked(&bytes[..bytes.len() * 2 / 3]);
    assert!(matches!(outcome, Err(ReplayError::Read(ReadError::Truncated { .. }))));
    assert!(report.inputs > 10 && report.end.is_none());
}
