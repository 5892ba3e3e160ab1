//! Detects changes to the fields of a pod template that the typed objects do not store, such as `env` and `args`.
//!
//! Any change to a template starts a rollout, but the defaults that an API server adds to it are no change.

use serde_json::{Value, json};

use crate::dump::retain_allowed_template;
use crate::objects::{Container, PodSpec, PullPolicy};
use crate::workloads::{PodTemplate, Workload};
use crate::{Digest, Quantity};

/// The annotation that `kubectl rollout restart` sets. Applying a manifest that lacks it does not remove it.
pub const RESTARTED_AT: &str = "kubectl.kubernetes.io/restartedAt";
/// The field of a reduced workload that holds the digest of its original template.
pub(crate) const RECORDED_FIELD: &str = "templateDigest";

/// The fields of a pod's spec that are compared in typed form, and the deprecated alias of `serviceAccountName`.
const TYPED_FIELDS: &str = "activeDeadlineSeconds affinity hostNetwork hostUsers nodeName nodeSelector overhead \
    preemptionPolicy priority priorityClassName resourceClaims resources restartPolicy runtimeClassName schedulerName \
    schedulingGates schedulingGroup terminationGracePeriodSeconds tolerations topologySpreadConstraints serviceAccount";

/// What is known about the fields of a workload's pod template that [`PodTemplate`] does not store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TemplateDigest {
    /// The workload was not decoded from a manifest.
    #[default]
    Unknown,
    /// `schedscope dump` has removed the fields.
    Removed,
    /// The hash of the fields without their defaults.
    Hash(u64),
}

impl TemplateDigest {
    /// Returns the digest of a template. `is_stored` is whether the workload was read from an API server, and
    /// `recorded` is what [`Self::record`] has added to it.
    pub(crate) fn read(template: &Value, is_stored: bool, recorded: Option<&str>) -> Self {
        if let Some(hash) = recorded.and_then(|text| u64::from_str_radix(text, 16).ok()) {
            return Self::Hash(hash);
        }
        let digest = hash(template.clone());
        // An API server always sets `dnsPolicy`.
        let is_reduced = is_stored
            && template["spec"]["dnsPolicy"].is_null()
            && digest == hash(retain_allowed_template(template.clone()));
        if is_reduced { Self::Removed } else { Self::Hash(digest) }
    }

    /// Reduces an object with `reduce`, and adds the digest of its pod template if it has one.
    ///
    /// The digest depends on environment variables, which may be secret, so the result must not be written out.
    pub fn record(object: Value, reduce: impl FnOnce(Value) -> Value) -> Value {
        let digest = object.pointer("/spec/template").cloned().map(hash);
        let mut reduced = reduce(object);
        if let Some((fields, digest)) = reduced.as_object_mut().zip(digest) {
            fields.insert(RECORDED_FIELD.to_owned(), format!("{digest:x}").into());
        }
        reduced
    }
}

/// Returns whether two workloads have the same pod template, as far as that is known for both. The typed templates
/// must have their defaults. `ignored_label` is a label that only one of them may have.
pub fn have_same_template(a: &Workload, b: &Workload, ignored_label: &str) -> bool {
    let is_reduced = match (a.template_digest, b.template_digest) {
        (TemplateDigest::Hash(a), TemplateDigest::Hash(b)) if a != b => return false,
        (TemplateDigest::Unknown, _) | (_, TemplateDigest::Unknown) => false,
        _ => true,
    };

    let comparable = |template: &PodTemplate| {
        let PodTemplate { metadata, spec } = template;
        let mut labels = metadata.labels.clone();
        labels.remove(ignored_label);
        let rest =
            json!({"metadata": {"annotations": metadata.annotations}, "spec": {"volumes": spec.volumes}});
        let mut rest = if is_reduced { retain_allowed_template(rest) } else { rest };
        remove_defaults(&mut rest);

        let mut spec = PodSpec { volumes: crate::Shared::new(), ..spec.clone() };
        if is_reduced {
            spec.containers.iter_mut().chain(spec.init_containers.iter_mut()).for_each(clear_start_fields);
        }
        (labels, spec, rest)
    };

    comparable(a.template()) == comparable(b.template())
}

/// Clears the image pull policy and the delays of probes and hooks. A dump may lack them, which would look like a
/// change of the template. The digest's hash covers these fields instead.
fn clear_start_fields(container: &mut Container) {
    container.image_pull_policy = PullPolicy::default();

    let Container { liveness_probe, readiness_probe, startup_probe, lifecycle, .. } = container;
    for handler in
        [liveness_probe, readiness_probe, startup_probe, &mut lifecycle.post_start, &mut lifecycle.pre_stop]
    {
        handler.initial_delay_seconds = 0;
        handler.sleep.seconds = 0;
    }
}

fn hash(mut template: Value) -> u64 {
    let mut take = |pointer| template.pointer_mut(pointer).map(Value::take).unwrap_or_default();
    let mut annotations = take("/metadata/annotations");
    let mut spec = take("/spec");

    if let Some(annotations) = annotations.as_object_mut() {
        annotations.remove(RESTARTED_AT);
    }

    if let Some(spec) = spec.as_object_mut() {
        if let Some(account) = spec.get("serviceAccount").cloned() {
            spec.entry("serviceAccountName").or_insert(account);
        }
        spec.retain(|name, _| !TYPED_FIELDS.split_ascii_whitespace().any(|typed| typed == name));

        let lists =
            spec.iter_mut().filter(|(name, _)| matches!(name.as_str(), "containers" | "initContainers"));
        let containers = lists.filter_map(|(_, list)| list.as_array_mut()).flatten();
        for container in containers.filter_map(Value::as_object_mut) {
            container.remove("resources");
            let image = container.remove("image").unwrap_or_default();
            let default = default_pull_policy(image.as_str().unwrap_or_default());
            container.retain(|name, value| name != "imagePullPolicy" || *value != default);
        }
    }

    let mut rest = json!({"annotations": annotations, "spec": spec});
    remove_defaults(&mut rest);
    rest.sort_all_objects();
    Digest::new().str(&rest.to_string()).finish()
}

pub(crate) fn default_pull_policy(image: &str) -> &'static str {
    let name = image.split('@').next().unwrap_or_default();
    let tag = name.rsplit('/').next().and_then(|name| name.split_once(':')).map(|(_, tag)| tag);
    if tag == Some("latest") || (tag.is_none() && !image.contains('@')) { "Always" } else { "IfNotPresent" }
}

/// Removes the fields that are empty or have their default value. Returns whether anything is left.
fn remove_defaults(value: &mut Value) -> bool {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, value| {
                if matches!(name.as_str(), "divisor" | "sizeLimit" | "storage")
                    && let Ok(quantity) = serde_json::from_value::<Quantity>(value.clone())
                {
                    *value = quantity.to_string().into();
                }
                remove_defaults(value) && !is_default(name, value)
            });
            !fields.is_empty()
        }
        Value::Array(items) => {
            for item in items.iter_mut() {
                remove_defaults(item);
            }
            !items.is_empty()
        }
        Value::String(text) => !text.is_empty(),
        Value::Null => false,
        Value::Bool(_) | Value::Number(_) => true,
    }
}

/// Returns whether omitting a field gives it this value, according to the Kubernetes API reference.
fn is_default(name: &str, value: &Value) -> bool {
    match name {
        "apiVersion" => value == "v1",
        "defaultMode" => value == 0o644,
        "divisor" => value == "0",
        "dnsPolicy" => value == "ClusterFirst",
        "expirationSeconds" => value == 3600,
        "failureThreshold" => value == 3,
        "hostIPC" | "hostPID" | "readOnly" | "stdin" | "stdinOnce" | "tty" => value == false,
        // Its default depends on `hostNetwork`, and it is compared in typed form.
        "hostPort" => true,
        "initialDelaySeconds" => value == 0,
        "path" => value == "/",
        "periodSeconds" => value == 10,
        "protocol" => value == "TCP",
        "scheme" => value == "HTTP",
        "successThreshold" | "timeoutSeconds" => value == 1,
        "terminationMessagePath" => value == "/dev/termination-log",
        "terminationMessagePolicy" => value == "File",
        "volumeMode" => value == "Filesystem",
        _ => false,
    }
}
