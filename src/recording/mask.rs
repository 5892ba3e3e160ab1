//! Masks potentially sensitive fields of objects before they are recorded.
//!
//! Fields that the scheduler never reads (managedFields, env, args, data) are already dropped when an object
//! is loaded. The remaining free text is in annotations and volume options. Plugins read a few annotations;
//! every other value is replaced by a placeholder. The scheduler only checks whether those values changed, which
//! the placeholders preserve.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use schedscope_api::objects::{EVICTION_ANNOTATIONS, Labels, ObjectMeta, OpaqueDeviceConfiguration, Pod};
use schedscope_api::time::parse_human_duration;
use schedscope_api::url::mask_url;
use schedscope_api::{Object, Str, Url, namespace_selector};
use schedscope_scheduler::framework::extender::{ExtenderResponse, first_value};

use crate::placeholders::Placeholders;

/// Annotations that plugins of kube-scheduler read.
pub const READ_ANNOTATIONS: &[&str] = &[
    "pv.kubernetes.io/bind-completed",
    "pv.kubernetes.io/bound-by-controller",
    "pv.kubernetes.io/migrated-to",
    "pv.kubernetes.io/provisioned-by",
    "resource.kubernetes.io/extended-resource-claim",
    "resource.kubernetes.io/pod-claim-name",
    "storage.alpha.kubernetes.io/migrated-plugins",
    "volume.beta.kubernetes.io/storage-class",
    "volume.beta.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
];

/// Annotations that admission reads in a fork of a recording.
const DEFAULT_CLASS_ANNOTATIONS: &[&str] =
    &["storageclass.beta.kubernetes.io/is-default-class", "storageclass.kubernetes.io/is-default-class"];

/// Annotations from which a rerun takes the durations that a recording does not show.
const DURATION_ANNOTATIONS: &[&str] =
    &["sandbox.schedscope.dev/run-time", "sandbox.schedscope.dev/stop-time"];

/// The fields of extender responses that the scheduler reads, in any case.
const RESPONSE_FIELDS: &[&str] = &[
    "Error",
    "FailedAndUnresolvableNodes",
    "FailedNodes",
    "Host",
    "NodeNames",
    "NodeNameToMetaVictims",
    "Nodes",
    "Score",
];

/// Options for masking objects.
#[derive(Clone, Debug, Default)]
pub struct Masking {
    /// Annotations to preserve in addition to [`READ_ANNOTATIONS`], for custom plugins.
    pub preserved_annotations: BTreeSet<String>,
    /// Whether the objects come from a recording, whose digests depend on what was masked then.
    pub is_already_applied: bool,
    /// What replaces the hidden values.
    pub placeholders: Placeholders,
}

impl Masking {
    /// Returns the object in its masked form, for recording.
    pub fn object<'a>(&mut self, object: &'a Object) -> Cow<'a, Object> {
        if self.is_already_applied {
            return Cow::Borrowed(object);
        }

        let masks_annotations = self.has_hidden_annotations(&object.metadata().annotations);
        let masks_volumes = matches!(object, Object::Pod(pod) if has_options(pod));
        let masks_parameters = has_parameters(object);
        // The metadata that a template copies to its claims.
        let masks_template = matches!(object, Object::ResourceClaimTemplate(template)
            if self.has_hidden_annotations(&template.spec.metadata.annotations));
        // Only kubelets and controllers read it.
        let masks_restart_policy = matches!(object, Object::Pod(pod) if pod.spec.restart_policy.is_some());
        let masks_urls = has_url_credentials(object);
        let masked_handle = match object {
            Object::PersistentVolume(volume) => volume
                .spec
                .csi
                .as_ref()
                .and_then(|csi| mask_volume_handle(&csi.volume_handle, &mut self.placeholders)),
            _ => None,
        };

        if !(masks_annotations
            || masks_volumes
            || masks_parameters
            || masks_template
            || masks_restart_policy
            || masks_urls
            || masked_handle.is_some())
        {
            return Cow::Borrowed(object);
        }

        let mut object = object.clone();
        if masks_annotations {
            self.mask_annotations(object.metadata_mut());
        }
        if masks_volumes && let Object::Pod(pod) = &mut object {
            mask_options(Arc::make_mut(pod), &mut self.placeholders);
        }
        if masks_parameters {
            mask_parameters(&mut object, &mut self.placeholders);
        }
        if masks_urls {
            redact_urls(&mut object);
        }
        if let Some(handle) = masked_handle
            && let Object::PersistentVolume(volume) = &mut object
            && let Some(csi) = &mut Arc::make_mut(volume).spec.csi
        {
            csi.volume_handle = handle.into();
        }
        if masks_restart_policy && let Object::Pod(pod) = &mut object {
            Arc::make_mut(pod).spec.restart_policy = None.into();
        }
        if masks_template && let Object::ResourceClaimTemplate(template) = &mut object {
            self.mask_annotations(&mut Arc::make_mut(template).spec.metadata);
        }

        Cow::Owned(object)
    }

    /// Returns an extender's response in its masked form. Without `nodeCacheCapable`, it has whole nodes.
    pub(crate) fn extender_response<'a>(
        &mut self,
        response: &'a ExtenderResponse,
    ) -> Cow<'a, ExtenderResponse> {
        let ExtenderResponse::Http { status, body } = response else { return Cow::Borrowed(response) };
        let has_objects = body.to_ascii_lowercase().contains("metadata");
        if self.is_already_applied || !has_objects {
            return Cow::Borrowed(response);
        }

        // The values in a truncated body cannot be found. The scheduler reports the same error for this response.
        let mut result = match first_value(body) {
            Ok(result) => result,
            Err(error) => return Cow::Owned(ExtenderResponse::Failed(error.to_string())),
        };

        retain_response_fields(&mut result);
        fields(&mut result, "Nodes").for_each(|nodes| self.mask_nested_annotations(nodes));
        Cow::Owned(ExtenderResponse::Http { status: *status, body: result.to_string() })
    }

    /// Masks the annotations at any depth, because a response that the scheduler rejects is recorded too.
    fn mask_nested_annotations(&mut self, value: &mut Value) {
        for (key, annotation) in fields(value, "annotations").filter_map(Value::as_object_mut).flatten() {
            if let Value::String(text) = annotation
                && !self.preserves(key, text)
            {
                *text = self.placeholders.of(text);
            }
        }

        match value {
            Value::Object(object) => {
                object.values_mut().for_each(|field| self.mask_nested_annotations(field))
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.mask_nested_annotations(item)),
            _ => {}
        }
    }

    fn preserves(&self, key: &str, value: &str) -> bool {
        let is_switch = DEFAULT_CLASS_ANNOTATIONS.contains(&key) || EVICTION_ANNOTATIONS.contains(&key);
        is_switch && matches!(value, "true" | "false")
            || DURATION_ANNOTATIONS.contains(&key) && parse_human_duration(value).is_some()
            || namespace_selector::ANNOTATIONS.contains(&key) && namespace_selector::parse(value).is_some()
            || READ_ANNOTATIONS.contains(&key)
            || self.preserved_annotations.contains(key)
    }

    fn has_hidden_annotations(&self, annotations: &Labels) -> bool {
        annotations.iter().any(|(key, text)| !self.preserves(key, text))
    }

    fn mask_annotations(&mut self, metadata: &mut ObjectMeta) {
        for (key, text) in metadata.annotations.iter_mut() {
            if !self.preserves(key, text) {
                *text = Str::from(self.placeholders.of(text));
            }
        }
    }
}

/// Iterates over the values of a field of a JSON object, whose name can be repeated in another case.
fn fields<'a>(object: &'a mut Value, name: &'a str) -> impl Iterator<Item = &'a mut Value> {
    let entries = object.as_object_mut().into_iter().flatten();
    entries.filter(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
}

/// Removes what an extender has sent in addition to its result, such as the pod of the request.
fn retain_response_fields(response: &mut Value) {
    match response {
        Value::Object(result) => {
            result.retain(|key, _| RESPONSE_FIELDS.iter().any(|name| key.eq_ignore_ascii_case(name)))
        }
        Value::Array(scores) => scores.iter_mut().for_each(retain_response_fields),
        _ => {}
    }
}

/// Returns a CSI volume's handle without the credentials of the URL in it, or `None` if it has none. The limits of a node
/// count distinct handles, so a placeholder keeps those apart that differ only in what is hidden.
pub(crate) fn mask_volume_handle(handle: &str, placeholders: &mut Placeholders) -> Option<String> {
    let masked = mask_url(handle)?;
    let (address, _) = masked.split_once('#').unwrap_or((&masked, ""));
    Some(format!("{address}#{}", placeholders.of(handle)))
}

/// The fields of volume sources that hold a URL.
const URLS: &[(&str, &str)] = &[("gitRepo", "repository"), ("azureDisk", "diskURI"), ("scaleIO", "gateway")];

/// Returns the redacted URL if the value is a URL with credentials.
fn redacted_url(value: &Value) -> Option<Value> {
    let url = Url::from(value.as_str()?);
    (url.redacted() != url.expose_secret()).then(|| url.redacted().into())
}

fn has_url_credentials(object: &Object) -> bool {
    let has_credentials = |source: Option<&Value>, field: &str| {
        source.and_then(|source| source.get(field)).and_then(redacted_url).is_some()
    };
    match object {
        Object::Pod(pod) => (pod.spec.volumes.iter())
            .any(|volume| URLS.iter().any(|(source, field)| has_credentials(volume.get(source), field))),
        Object::PersistentVolume(volume) => has_credentials(volume.spec.azure_disk.as_ref(), "diskURI"),
        _ => false,
    }
}

fn redact_urls(object: &mut Object) {
    let redact = |source: Option<&mut Value>, field: &str| {
        if let Some(url) = source.and_then(|source| source.get_mut(field))
            && let Some(redacted) = redacted_url(url)
        {
            *url = redacted;
        }
    };

    match object {
        Object::Pod(pod) => {
            for volume in &mut Arc::make_mut(pod).spec.volumes {
                for (source, field) in URLS {
                    redact(volume.get_mut(source), field);
                }
            }
        }
        Object::PersistentVolume(volume) => redact(Arc::make_mut(volume).spec.azure_disk.as_mut(), "diskURI"),
        _ => {}
    }
}

/// Volume sources and their fields that hold driver-specific options.
const OPTIONS: &[(&str, &str)] = &[("csi", "volumeAttributes"), ("flexVolume", "options")];

fn has_options(pod: &Pod) -> bool {
    pod.spec.volumes.iter().any(|volume| {
        OPTIONS.iter().any(|(source, options)| {
            let options = volume.get(source).and_then(|source| source.get(*options));
            options.and_then(Value::as_object).is_some_and(|values| !values.is_empty())
        }) || volume
            .get("ephemeral")
            .and_then(|source| source.pointer(TEMPLATE_ANNOTATIONS))
            .and_then(Value::as_object)
            .is_some_and(|values| !values.is_empty())
    })
}

/// JSON pointer to the annotations in an ephemeral volume's claim template.
const TEMPLATE_ANNOTATIONS: &str = "/volumeClaimTemplate/metadata/annotations";

fn mask_options(pod: &mut Pod, placeholders: &mut Placeholders) {
    for volume in &mut pod.spec.volumes {
        for (source, options) in OPTIONS {
            mask_all(volume.get_mut(source).and_then(|source| source.get_mut(*options)), placeholders);
        }
        mask_all(
            volume.get_mut("ephemeral").and_then(|source| source.pointer_mut(TEMPLATE_ANNOTATIONS)),
            placeholders,
        );
    }
}

fn mask_all(options: Option<&mut Value>, placeholders: &mut Placeholders) {
    let Some(options) = options.and_then(Value::as_object_mut) else { return };
    for value in options.values_mut() {
        *value = masked(value, placeholders);
    }
}

fn masked(value: &Value, placeholders: &mut Placeholders) -> Value {
    Value::String(match value {
        Value::String(text) => placeholders.of(text),
        other => placeholders.of(&other.to_string()),
    })
}

/// Returns whether an object has opaque device parameters. They may contain anything, and the
/// scheduler only copies them.
fn has_parameters(object: &Object) -> bool {
    let is_set = |opaque: &Option<OpaqueDeviceConfiguration>| {
        let parameters = opaque.as_ref().map(|opaque| &opaque.parameters);
        parameters.is_some_and(|parameters| !parameters.is_null())
    };

    match object {
        Object::DeviceClass(class) => class.spec.config.iter().any(|config| is_set(&config.opaque)),
        Object::ResourceClaim(claim) => {
            let mut allocated =
                claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.config);
            claim.spec.devices.config.iter().any(|config| is_set(&config.opaque))
                || allocated.any(|config| is_set(&config.opaque))
        }
        Object::ResourceClaimTemplate(template) => {
            template.spec.spec.devices.config.iter().any(|config| is_set(&config.opaque))
        }
        _ => false,
    }
}

fn mask_parameters(object: &mut Object, placeholders: &mut Placeholders) {
    let mut mask = |opaque: &mut Option<OpaqueDeviceConfiguration>| {
        let Some(opaque) = opaque else { return };
        if !opaque.parameters.is_null() {
            opaque.parameters = masked(&opaque.parameters, placeholders);
        }
    };

    match object {
        Object::DeviceClass(class) => {
            Arc::make_mut(class).spec.config.iter_mut().for_each(|config| mask(&mut config.opaque));
        }
        Object::ResourceClaim(claim) => {
            let claim = Arc::make_mut(claim);
            claim.spec.devices.config.iter_mut().for_each(|config| mask(&mut config.opaque));
            if let Some(allocation) = &mut claim.status.allocation {
                allocation.devices.config.iter_mut().for_each(|config| mask(&mut config.opaque));
            }
        }
        Object::ResourceClaimTemplate(template) => {
            let devices = &mut Arc::make_mut(template).spec.spec.devices;
            devices.config.iter_mut().for_each(|config| mask(&mut config.opaque));
        }
        _ => {}
    }
}
