//! Builds pods from templates, with owner references, labels and names.
//!
//! Names end in five characters from upstream's alphabet (`k8s.io/apimachinery/pkg/util/rand`). Template
//! hashes use the same alphabet but differ from upstream's, which depend on how Go prints structs.

use schedscope_api::names::{ALPHABET, random_suffix};
use schedscope_api::objects::{ObjectMeta, OwnerReference, Pod};
use schedscope_api::template_digest::RESTARTED_AT;
use schedscope_api::workloads::{PodTemplate, Workload, WorkloadKind};
use schedscope_api::{Object, Rng, Str};
use schedscope_recording::Masking;

use super::store::Managed;
use crate::store::admission::default_pod;

/// The longest prefix of a generated name (`maxGeneratedNameLength`).
const MAX_PREFIX_LEN: usize = 58;

/// Generates a name from a prefix and five random characters.
pub(crate) fn generated_name(rng: &mut Rng, prefix: &str) -> Str {
    let prefix = prefix.get(..MAX_PREFIX_LEN.min(prefix.len())).unwrap_or(prefix);
    Str::from(format!("{prefix}{}", random_suffix(rng)))
}

/// Returns the revision label value for a workload's template.
pub(super) fn revision(workload: &Workload) -> Str {
    let hash = hash(&without_hidden_values(workload.template()));
    match workload.kind() {
        WorkloadKind::StatefulSet => Str::from(format!("{}-{hash}", workload.metadata.name)),
        _ => Str::from(hash),
    }
}

/// Returns a template with the values that a recording has. The hash is part of recorded names, so a hidden value
/// could be guessed from it.
fn without_hidden_values(template: &PodTemplate) -> PodTemplate {
    let mut pod = Pod::default();
    pod.metadata.annotations.clone_from(&template.metadata.annotations);
    pod.spec.volumes.clone_from(&template.spec.volumes);

    // Each restart is a revision of its own, and its time is no secret.
    let mut masking =
        Masking { preserved_annotations: [RESTARTED_AT.to_owned()].into(), ..Masking::default() };
    let mut template = template.clone();
    if let Object::Pod(masked) = &*masking.object(&pod.into()) {
        template.metadata.annotations.clone_from(&masked.metadata.annotations);
        template.spec.volumes.clone_from(&masked.spec.volumes);
    }
    template
}

fn hash(template: &PodTemplate) -> String {
    let text = serde_json::to_string(template).unwrap_or_default();
    let mut number =
        text.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    let mut name = String::new();
    let base = u32::try_from(ALPHABET.len()).unwrap_or(27);
    while number > 0 {
        let digit = usize::try_from(number % base).unwrap_or(0);
        name.push(ALPHABET.get(digit).copied().map_or('x', char::from));
        number /= base;
    }
    name
}

/// Applies pod defaults to a template, so that equivalent templates compare equal.
pub(crate) fn default_template(template: &mut PodTemplate) {
    let spec = std::mem::take(&mut template.spec);
    let mut pod = Pod { spec, ..Pod::default() };
    default_pod(&mut pod);
    template.spec = pod.spec;
}

/// Returns a controller owner reference to a workload.
pub(super) fn owner_reference(workload: &Workload) -> OwnerReference {
    OwnerReference {
        api_version: workload.api_version().to_owned(),
        kind: workload.kind_name().to_owned(),
        name: workload.metadata.name.to_string(),
        uid: workload.metadata.uid.to_string(),
        controller: true,
    }
}

/// Builds a pod from a workload's template, with what mutating admission adds to it.
pub(super) fn pod(managed: &Managed, name: Str) -> Pod {
    let mut pod = declared_pod(managed, name);
    admit(managed, &mut pod);
    pod
}

pub(super) fn admit(managed: &Managed, pod: &mut Pod) {
    if let Some(injected) = managed.injected.as_ref().or(managed.presumed.as_ref()) {
        injected.apply(pod);
    }
}

/// Builds a pod as its controller sends it to the API server.
pub(super) fn declared_pod(managed: &Managed, name: Str) -> Pod {
    let template = managed.workload.template();
    Pod {
        metadata: ObjectMeta {
            name,
            namespace: managed.workload.metadata.namespace.clone(),
            labels: template.metadata.labels.clone(),
            annotations: template.metadata.annotations.clone(),
            finalizers: template.metadata.finalizers.clone(),
            owner_references: vec![owner_reference(&managed.workload)].into(),
            ..ObjectMeta::default()
        },
        spec: template.spec.clone(),
        ..Pod::default()
    }
}

pub(super) fn set_label(pod: &mut Pod, name: &str, value: impl Into<Str>) {
    pod.metadata.labels.insert(Str::from(name), value.into());
}
