//! Tests that sensitive data is never written to a recording.

use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{Compression, Masking, Record};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{apply, node, sandbox};
use schedscope_scheduler::effect::EffectId;
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse};
use schedscope_scheduler::input::Input;
use serde_json::json;

use super::session::{record_from_now, recorded};
use super::{checked, header, records};

/// The value of every sensitive field in the manifest.
pub const SECRET: &str = "hunter2-s3cr3t";

pub fn manifest() -> String {
    let pod = format!(
        "
apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: '{{\"password\":\"{SECRET}\"}}'
    vault.example.com/token: {SECRET}
    volume.kubernetes.io/selected-node: n1
  managedFields: [{{manager: {SECRET}, operation: Update}}]
spec:
  serviceAccountName: x
  imagePullSecrets: [{{name: {SECRET}}}]
  containers:
  - name: c
    image: i
    command: [run, {SECRET}]
    args: [--password, {SECRET}]
    env: [{{name: PASSWORD, value: {SECRET}}}]
    envFrom: [{{secretRef: {{name: {SECRET}}}}}]
    livenessProbe: {{exec: {{command: [{SECRET}]}}}}
  volumes:
  - {{name: a, csi: {{driver: d, volumeAttributes: {{key: {SECRET}, number: 7}}}}}}
  - {{name: b, flexVolume: {{driver: d, options: {{key: {SECRET}}}}}}}
  - name: d
    ephemeral: {{volumeClaimTemplate: {{metadata: {{annotations: {{key: {SECRET}}}}}, spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}}}}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {{name: claim}}
spec: {{devices: {{requests: [{{name: r, exactly: {{deviceClassName: c}}}}], config: [{{opaque: {{driver: d, parameters: {{key: {SECRET}}}}}}}]}}}}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {{name: template}}
spec:
  metadata: {{annotations: {{key: {SECRET}}}}}
  spec: {{devices: {{requests: [{{name: r, exactly: {{deviceClassName: c}}}}], config: [{{opaque: {{driver: d, parameters: {{key: {SECRET}}}}}}}]}}}}
---
apiVersion: v1
kind: Secret
metadata: {{name: s}}
stringData: {{password: {SECRET}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {{name: c}}
data: {{password: {SECRET}}}
---
"
    );
    node("n1", "4") + &pod
}

#[test]
fn fields_the_scheduler_does_not_read_are_not_recorded() {
    let (mut sandbox, recorder, memory) = recorded(&manifest(), RecorderOptions::default());
    sandbox.step_cycle();
    apply(&mut sandbox, &manifest().replace("name: web", "name: other"));
    sandbox.edit(&Edit::DeletePod(schedscope_api::NamespacedName::new("default", "web"))).unwrap();
    sandbox.finish_recording("end of test");
    recorder.finish().unwrap();
    let bytes = memory.bytes();
    let text = String::from_utf8(bytes.clone()).unwrap();
    assert!(!text.contains(SECRET));
    assert!(text.contains("volume.kubernetes.io/selected-node\":\"n1\""), "plugins read this annotation");
    assert!(
        text.contains("vault.example.com/token\":\"hidden:"),
        "the key is recorded, and a digest replaces the value"
    );
    assert!(checked(&bytes).1.is_ok());
}

#[test]
fn snapshot_has_neither_unread_fields_nor_passwords_of_a_later_configuration() {
    let mut sandbox = sandbox(&manifest());
    let text = format!(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
         clientConnection: {{kubeconfig: /home/{SECRET}/config}}\npercentageOfNodesToScore: 77\n"
    );
    sandbox.edit(&Edit::Configure { source: "test".to_owned(), text }).unwrap();
    // The snapshot of an unfinished cycle has the inputs since its start.
    sandbox.step_phase();
    sandbox.step_phase();
    apply(&mut sandbox, &manifest().replace("name: web", "name: other"));
    let bytes = record_from_now(&mut sandbox, &header(), RecorderOptions::default(), |_| {});
    let text = String::from_utf8(bytes.clone()).unwrap();
    assert!(text.contains("{\"command\":") && text.contains("vault.example.com/token\":\"hidden:"), "{text}");
    assert!(!text.contains(SECRET));
    assert!(checked(&bytes).1.is_ok());
}

#[test]
fn hidden_values_are_unchanged_when_recorded_again() {
    let (sandbox, recorder, memory) = recorded(&manifest(), RecorderOptions::default());
    drop(sandbox);
    recorder.finish().unwrap();
    let first = records(&memory.bytes());
    let inputs: Vec<_> = first
        .iter()
        .filter_map(|record| match record {
            Record::Input { at, input, .. } => Some((*at, (**input).clone())),
            _ => None,
        })
        .collect();
    let second = records(&super::recording_of(&inputs, Compression::None, Masking::default()));
    let again: Vec<_> = second
        .into_iter()
        .filter_map(|record| match record {
            Record::Input { at, input, .. } => Some((at, *input)),
            _ => None,
        })
        .collect();
    assert_eq!(again, inputs);
}

#[test]
fn annotations_of_custom_plugins_can_be_kept() {
    let masking = Masking {
        preserved_annotations: ["vault.example.com/token".to_owned()].into(),
        ..Masking::default()
    };
    let options = RecorderOptions { masking, ..RecorderOptions::default() };
    let (sandbox, recorder, memory) = recorded(&manifest(), options);
    drop(sandbox);
    recorder.finish().unwrap();
    let text = String::from_utf8(memory.bytes()).unwrap();
    assert!(text.contains(&format!("vault.example.com/token\":\"{SECRET}\"")));
}

#[test]
fn certificates_keys_and_passwords_of_extenders_are_not_in_the_header() {
    let config = format!(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
         clientConnection: {{kubeconfig: /home/{SECRET}/config}}\n\
         extenders:\n- urlPrefix: https://user:{SECRET}@example.com/\n  filterVerb: filter\n  enableHTTPS: true\n  \
         tlsConfig: {{keyFile: {SECRET}, keyData: aHVudGVyMi1zM2NyM3Q=, insecure: true}}\n"
    );
    let gates = schedscope_scheduler::config::FeatureGates::default();
    let catalog = schedscope_scheduler::config::PluginCatalog::default();
    let options = schedscope_scheduler::config::ConfigReadOptions {
        source: "config",
        gates: &gates,
        catalog: &catalog,
    };
    let config = schedscope_scheduler::config::SchedulerConfig::read(&config, options).unwrap();
    let text = super::header_of(&config).configuration.to_string();
    assert!(!text.contains(SECRET) && !text.contains("aHVudGVyMi1zM2NyM3Q"), "{text}");
    assert!(text.contains("https://user:***@example.com/"));
}

#[test]
fn a_recording_does_not_depend_on_its_hidden_values() {
    let record = |manifest: &str| {
        let options = RecorderOptions { snapshot_interval_min: 1, ..RecorderOptions::default() };
        let (mut sandbox, recorder, memory) = recorded(manifest, options);
        schedscope_sandbox::run::run_until_idle(&mut sandbox);
        sandbox.finish_recording("done");
        recorder.finish().unwrap();
        String::from_utf8(memory.bytes()).unwrap()
    };

    assert_eq!(record(&manifest()), record(&manifest().replace(SECRET, "another")));
}

#[test]
fn the_objects_in_the_response_of_an_extender_are_masked() {
    let metadata = json!({"name": "n1", "Annotations": {"token": SECRET}});
    let nodes = json!({"nodes": {"items": [{"metadata": metadata}]}}).to_string();
    let extender = Extender::default();
    let outcome = |response: &ExtenderResponse| match extender.filter_response(response, &[]) {
        Ok(result) => Ok(result.nodes.iter().map(|node| node.name().clone()).collect::<Vec<_>>()),
        Err(error) => Err(error.to_string()),
    };

    for body in [
        nodes.clone(),
        nodes.repeat(2),
        nodes[..nodes.len() - 1].to_owned(),
        json!({"Nodes": [{"metadata": metadata}]}).to_string(),
        json!({"Pod": {"metadata": {}, "spec": {"volumes": [SECRET]}}}).to_string(),
    ] {
        let sent = ExtenderResponse::Http { status: 200, body };
        let input = Input::ExtenderResponded { id: EffectId(1), answer: sent.clone() };
        let bytes = super::recording_of(&[(header().start, input)], Compression::None, Masking::default());
        assert!(!String::from_utf8_lossy(&bytes).contains(SECRET), "{sent:?}");

        let Record::Input { input, .. } = records(&bytes).remove(0) else { panic!("no input") };
        let Input::ExtenderResponded { answer, .. } = *input else { panic!("{input:?}") };
        assert_eq!(outcome(&answer), outcome(&sent));
    }
}
