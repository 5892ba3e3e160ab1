//! Tests that redaction does not change scheduling decisions.

use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{Compression, REDACTION_NOTICE, RecordingReader, RedactReport, Replayer, redact};
use schedscope_sandbox::testkit::sandboxes::{apply, drain, node, pod, pod_of, sandbox};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::view::Counts;

use super::session::{Session, record_from_now, recorded};
use super::{MemoryWriter, checked, header, records};
use crate::conformance::archive::read_packed;
use crate::support::sweep::Sweep;

pub fn redacted(bytes: &[u8]) -> (Vec<u8>, RedactReport) {
    let result = std::cell::RefCell::new(MemoryWriter::default());
    let mut create = || {
        *result.borrow_mut() = MemoryWriter::default();
        Ok(result.borrow().clone())
    };
    let report = redact(&mut || Ok(bytes), &mut create, Compression::None, &in_tree_registry()).unwrap();
    (result.into_inner().bytes(), report)
}

/// Replays a recording without rewinds and returns the final counts of cycles, bindings, evictions and
/// failures.
fn counts(bytes: &[u8]) -> Counts {
    let header = RecordingReader::new(bytes).unwrap().header().clone();
    let mut replayer = Replayer::new(&header, &in_tree_registry(), false).unwrap();
    for record in records(bytes) {
        replayer.apply(record).unwrap();
    }
    replayer.scheduler().counts()
}

#[test]
#[ignore = "slow"]
fn redacted_session_has_the_same_decisions_and_no_names() {
    let sweep = Sweep::one_in(4);
    for seed in sweep.select(20..24) {
        let mut session = Session::new(seed, Compression::None);
        session.run(1_000);
        let original = session.finish();
        let (result, report) = redacted(&original);
        assert!(report.inputs >= 1_000 && report.words > 50 && report.truncation.is_none());
        assert!(checked(&result).1.is_ok());
        assert_eq!(counts(&result), counts(&original));
        let text = String::from_utf8(result).unwrap();
        assert!(text.contains("\"redacted\":true"));
        for word in [
            "pod-1",
            "node-1",
            "registry",
            "example",
            "disk",
            "\"z1\"",
            "dedicated",
            "a test note",
            "default\"",
        ] {
            assert!(!text.contains(word), "{word} is not redacted");
        }
        assert!(text.contains("topology.kubernetes.io/zone") && text.contains("NoSchedule"));
    }
}

#[test]
fn redacting_while_recording_equals_redacting_afterward() {
    let manifest = schedscope_sandbox::sample::source().text;
    let record = |redact_with| {
        let options = RecorderOptions { digest_interval_min: 10, redact_with, ..RecorderOptions::default() };
        let (mut sandbox, recorder, memory) = recorded(&manifest, options);
        sandbox.mark("secret place");
        schedscope_sandbox::run::run_until_idle(&mut sandbox);
        sandbox.note("a test note");
        sandbox.finish_recording("at rest");
        recorder.finish().unwrap();
        memory.bytes()
    };
    let while_recording = record(Some(in_tree_registry()));
    assert!(checked(&while_recording).1.is_ok());
    let (afterward, _) = redacted(&record(None));
    assert!(while_recording == afterward);
    assert!(!String::from_utf8(while_recording).unwrap().contains("secret"));
}

#[test]
#[ignore = "slow"]
fn golden_clusters_are_redacted_without_a_change_of_any_decision() {
    let mut n_cases = 0;
    for (case, files) in read_packed("decide.tar.zst").into_iter().step_by(9) {
        let text = |name: &str| files.get(name).cloned().unwrap_or_default();
        let manifest = format!("{}\n---\n{}", text("cluster.yaml"), text("pending.yaml"));
        if !manifest.contains("kind: Pod") {
            continue;
        }
        let (mut sandbox, recorder, memory) = recorded(&manifest, RecorderOptions::default());
        schedscope_sandbox::run::run_until_idle(&mut sandbox);
        sandbox.finish_recording("at rest");
        recorder.finish().unwrap();
        let (result, _) = redacted(&memory.bytes());
        let outcome = checked(&result).1;
        assert!(outcome.is_ok(), "{case}: {outcome:?}");
        n_cases += 1;
    }
    assert!(n_cases > 5, "{n_cases} cases");
}

#[test]
fn condition_with_a_scheduler_message_still_matches_after_redaction() {
    let run = |status: &str| {
        let pod = pod("web", "100", "", "").replace("---\n", status) + "---\n";
        let (mut sandbox, recorder, memory) = recorded(&(node("n1", "4") + &pod), RecorderOptions::default());
        schedscope_sandbox::run::run_until_idle(&mut sandbox);
        sandbox.finish_recording("at rest");
        recorder.finish().unwrap();
        (pod_of(&sandbox, "web").unwrap(), memory.bytes())
    };
    let (first, _) = run("");
    let condition = first.condition("PodScheduled").unwrap();
    assert!(condition.message.starts_with("0/1 nodes are available"), "{condition:?}");
    let status = format!(
        "status: {{conditions: [{{type: PodScheduled, status: 'False', reason: Unschedulable, message: '{}'}}]}}\n",
        condition.message
    );
    let (_, bytes) = run(&status);
    assert!(checked(&redacted(&bytes).0).1.is_ok());
}

/// A retry that fails with the message in the pod's condition patches nothing, also with pseudonyms.
#[test]
fn pod_that_was_rejected_before_the_snapshot_is_retried_in_a_redacted_recording() {
    let manifest = node("n1", "4") + &pod("web", "1", "", ", nodeSelector: {pool: secret}");
    let mut sandbox = sandbox(&manifest);
    drain(&mut sandbox);
    let options = RecorderOptions { redact_with: Some(in_tree_registry()), ..RecorderOptions::default() };
    let bytes = record_from_now(&mut sandbox, &header(), options, |sandbox| {
        assert!(sandbox.pop(&schedscope_api::NamespacedName::new("default", "web")));
        sandbox.step_cycle();
        apply(sandbox, &node("n2", "4"));
    });
    assert_eq!(counts(&bytes).failed, 2);
    assert!(!String::from_utf8(bytes).unwrap().contains("secret"));
}

#[test]
fn truncated_recording_is_redacted_up_to_the_truncation() {
    let mut session = Session::new(3, Compression::None);
    session.run(200);
    let original = session.finish();
    let (result, report) = redacted(&original[..original.len() / 2]);
    assert!(report.truncation.is_some());
    let (checked_report, outcome) = checked(&result);
    assert!(outcome.is_ok() && checked_report.inputs == report.inputs);
}

#[test]
fn unredacted_data_is_documented() {
    let docs =
        include_str!("../../docs/reference/recording.md").split_whitespace().collect::<Vec<_>>().join(" ");
    for sentence in REDACTION_NOTICE {
        assert!(docs.contains(sentence), "docs/reference/recording.md does not contain: {sentence}");
    }
}

const DEVICES: &str = "
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: nic}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: a}
spec:
  driver: net.example.com
  nodeName: a
  pool: {name: a, generation: 1, resourceSliceCount: 1}
  devices:
  - name: nic-0
    attributes: {model: {string: Fast-X7}, fabric: {string: payroll}, ipv4: {string: 192.0.2.17}, account: {int: 123456789012}}
---
";
const CLAIM: &str = r#"
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: nic}
spec:
  devices:
    constraints: [{matchAttribute: net.example.com/fabric}]
    requests:
    - name: r
      exactly:
        deviceClassName: nic
        selectors: [{cel: {expression: "device.attributes['net.example.com'].model.lowerAscii().matches('^fast')"}}]
---
"#;

#[test]
fn a_device_keeps_only_the_attributes_that_a_selector_reads_whenever_that_arrives() {
    let workload =
        CLAIM.to_owned() + &pod("web", "1", "", ", resourceClaims: [{name: c, resourceClaimName: nic}]");
    let record = |is_late: bool, redact_with| {
        let options = RecorderOptions { digest_interval_min: 1, redact_with, ..RecorderOptions::default() };
        let cluster =
            node("a", "4") + &pod("first", "1", "", "") + DEVICES + if is_late { "" } else { &workload };
        let (mut sandbox, recorder, memory) = recorded(&cluster, options);
        drain(&mut sandbox);
        if is_late {
            apply(&mut sandbox, &workload);
            drain(&mut sandbox);
        }
        sandbox.finish_recording("at rest");
        recorder.finish().unwrap();
        memory.bytes()
    };
    for is_late in [false, true] {
        let afterward = redacted(&record(is_late, None)).0;
        for (bytes, has_gap) in [(afterward, false), (record(is_late, Some(in_tree_registry())), is_late)] {
            assert!(checked(&bytes).1.is_ok());
            assert_eq!(counts(&bytes).bound, 2);
            let text = String::from_utf8(bytes).unwrap();
            assert_eq!(text.contains("\"gap\""), has_gap);
            for secret in ["payroll", "ipv4", "192.0.2.17", "123456789012"] {
                assert!(!text.contains(secret), "{secret} is not redacted");
            }
        }
    }
}
