//! Creates claims for a pod's ephemeral volumes and ResourceClaimTemplates, and deletes them with the pod.
//!
//! Follows `pkg/controller/volume/ephemeral`, the pod handling in `pkg/controller/resourceclaim`, and the
//! garbage collector for objects owned by pods.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Deserialize as _;
use serde_json::Value;

use schedscope_api::objects::{
    ObjectMeta, OwnerReference, PersistentVolumeClaim, Pod, PodResourceClaim, PodResourceClaimStatus,
    ResourceClaim, ResourceClaimConsumerReference,
};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Str, Uid};
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};
use schedscope_scheduler::plugins::helper::ephemeral;
use schedscope_scheduler::plugins::helper::volumes::{EPHEMERAL, Volume, has, name as volume_name, source};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use crate::store::{CreateRejection, ObjectRef, writes};

const EPHEMERAL_VOLUME: &str = "ephemeral-volume";
const RESOURCE_CLAIM: &str = "resourceclaim";
const GARBAGE_COLLECTOR: &str = "garbage-collector";

/// Annotation on a generated claim that names the corresponding entry in the pod's `spec.resourceClaims`.
const POD_CLAIM_NAME: &str = "resource.kubernetes.io/pod-claim-name";
/// Maximum prefix length that leaves room for a hyphen and a five-character suffix.
const MAX_PREFIX_LEN: usize = 57;

#[derive(Clone, Debug, Default)]
pub(super) struct PodClaimController {
    /// Pods whose ResourceClaimTemplate is missing.
    waiting: BTreeSet<NamespacedName>,
}

impl Controller for PodClaimController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        let rejected = cx.api.rejections.affected_by(event).filter(|it| it.workload != it.object);
        let pods = rejected.filter(|it| &*it.workload.kind == "Pod");
        cx.queue.extend(pods.map(|it| Item::PodClaims(it.workload.key.clone())));

        if let WatchEvent::Deleted(Object::Pod(pod)) = event {
            cx.settled.release(Kind::Pod, &pod.key());
            for name in pod.spec.volumes.iter().filter(|volume| has(volume, EPHEMERAL)).map(volume_name) {
                let key =
                    NamespacedName::new(pod.metadata.namespace.clone(), ephemeral::claim_name(pod, name));
                cx.api.rejections.remove(&ObjectRef::new("PersistentVolumeClaim", key));
            }
        }

        match (event.object(), matches!(event, WatchEvent::Deleted(_))) {
            (Object::Pod(pod), false) if needs_claims(pod) => _ = cx.queue.insert(Item::PodClaims(pod.key())),
            (Object::Pod(pod), true)
                if needs_claims(pod) || pod.status.extended_resource_claim_status.is_some() =>
            {
                cx.queue.insert(Item::OrphanedClaims(pod.metadata.namespace.clone(), pod.uid().clone()));
            }
            (Object::ResourceClaimTemplate(template), false) => {
                for key in std::mem::take(&mut self.waiting) {
                    if cx.pod(&key).is_some_and(|pod| !pod.is_assigned() && uses(&pod, &template.metadata)) {
                        cx.settled.release(Kind::Pod, &key);
                    }
                    cx.queue.insert(Item::PodClaims(key));
                }
            }
            _ => {}
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            Item::PodClaims(key) if !sync_pod(cx, key) => _ = self.waiting.insert(key.clone()),
            Item::OrphanedClaims(namespace, owner) => collect_orphans(cx, namespace, owner),
            _ => {}
        }
    }
}

/// Whether the pod may need claims of its own, or a reservation.
fn needs_claims(pod: &Pod) -> bool {
    !pod.spec.resource_claims.is_empty() || pod.spec.volumes.iter().any(|volume| has(volume, EPHEMERAL))
}

/// Whether the pod refers to the ResourceClaimTemplate with this metadata.
fn uses(pod: &Pod, template: &ObjectMeta) -> bool {
    let mut names =
        pod.spec.resource_claims.iter().map(|claim| claim.resource_claim_template_name.as_deref());
    pod.metadata.namespace == template.namespace && names.any(|name| name == Some(&*template.name))
}

/// Creates the pod's missing claims. Returns false if the pod may be waiting for a template.
fn sync_pod(cx: &mut ControllerContext<'_>, key: &NamespacedName) -> bool {
    let Some(pod) = cx.pod(key).filter(|pod| !pod.is_terminating()) else { return true };
    if cx.settled.contains(Kind::Pod, key) {
        return pod.is_assigned();
    }
    for volume in pod.spec.volumes.iter().filter(|volume| has(volume, EPHEMERAL)) {
        create_volume_claim(cx, &pod, volume);
    }
    if pod.spec.resource_claims.is_empty() {
        return true;
    }
    let is_complete = create_resource_claims(cx, &pod);
    if pod.is_assigned() {
        reserve_claims(cx, key);
    }
    is_complete
}

fn owner(pod: &Pod) -> OwnerReference {
    OwnerReference {
        api_version: "v1".to_owned(),
        kind: "Pod".to_owned(),
        name: pod.metadata.name.to_string(),
        uid: pod.uid().to_string(),
        controller: true,
    }
}

fn create_volume_claim(cx: &mut ControllerContext<'_>, pod: &Pod, volume: &Volume) {
    let name = volume_name(volume);
    let warning =
        |reason| EventMessage::warning("FailedBinding", format!("ephemeral volume {name}: {reason}"));
    let key = NamespacedName::new(pod.metadata.namespace.clone(), ephemeral::claim_name(pod, name));
    if let Some(claim) = cx.api.objects().persistent_volume_claims.get(&key) {
        if let Err(reason) = ephemeral::check_is_for_pod(pod, claim) {
            cx.log_event(EPHEMERAL_VOLUME, "Pod", &pod.key(), warning(reason.to_string()));
        }
        return;
    }

    let template = source(volume, EPHEMERAL).and_then(|source| source.get("volumeClaimTemplate")).cloned();
    let template = template.unwrap_or_else(|| Value::Object(serde_json::Map::new()));
    let mut claim = match PersistentVolumeClaim::deserialize(&template) {
        Ok(claim) => claim,
        Err(error) => {
            let event = warning(format!("volumeClaimTemplate: {error}"));
            return cx.log_event(EPHEMERAL_VOLUME, "Pod", &pod.key(), event);
        }
    };
    claim.metadata = ObjectMeta {
        name: key.name.clone(),
        namespace: key.namespace.clone(),
        labels: std::mem::take(&mut claim.metadata.labels),
        annotations: std::mem::take(&mut claim.metadata.annotations),
        owner_references: vec![owner(pod)].into(),
        ..ObjectMeta::default()
    };

    let event = match cx.api.create(claim.into(), cx.now) {
        Ok(_) => EventMessage::progress(
            "Created",
            format!("is created for volume {name} of pod {}", pod.metadata.name),
        ),
        Err(error) => {
            let event = EventMessage::warning("FailedBinding", format!("create PVC {}: {error}", key.name));
            let object = ObjectRef::new("PersistentVolumeClaim", key.clone());
            let workload = ObjectRef::new("Pod", pod.key());
            cx.api.rejections.insert(CreateRejection { object, workload, count: 1, error });
            event
        }
    };
    cx.log_event(EPHEMERAL_VOLUME, "PersistentVolumeClaim", &key, event);
}

/// Creates claims from templates and records their names in the pod's status. Returns false if a template is
/// missing.
fn create_resource_claims(cx: &mut ControllerContext<'_>, pod: &Pod) -> bool {
    let mut statuses = pod.status.resource_claim_statuses.clone();
    let mut is_complete = true;
    for pod_claim in &pod.spec.resource_claims {
        let Some(template) = &pod_claim.resource_claim_template_name else { continue };
        let status = statuses.iter().find(|status| status.name == pod_claim.name);
        match status.map(|status| status.resource_claim_name.as_deref()) {
            // The status indicates that no claim is needed.
            Some(None) => continue,
            Some(Some(name)) if claim_exists(cx, pod, name) => continue,
            Some(Some(_)) | None => {}
        }

        let Some(name) = find_or_create(cx, pod, pod_claim, template) else {
            is_complete = false;
            continue;
        };
        statuses.retain(|status| status.name != pod_claim.name);
        let resource_claim_name = Some(name);
        statuses.push(PodResourceClaimStatus { name: pod_claim.name.clone(), resource_claim_name });
    }

    if statuses != pod.status.resource_claim_statuses {
        let mut pod = pod.clone();
        pod.status.resource_claim_statuses = statuses;
        cx.api.store(pod.into());
    }
    is_complete
}

fn is_owned_by(claim: &ResourceClaim, pod: &Pod) -> bool {
    claim.metadata.controller().is_some_and(|owner| owner.uid.as_str() == &**pod.uid())
}

fn claim_exists(cx: &ControllerContext<'_>, pod: &Pod, name: &str) -> bool {
    let key = NamespacedName::new(pod.metadata.namespace.clone(), name);
    cx.api.objects().resource_claims.get(&key).is_some_and(|claim| is_owned_by(claim, pod))
}

fn find_or_create(
    cx: &mut ControllerContext<'_>,
    pod: &Pod,
    pod_claim: &PodResourceClaim,
    template: &str,
) -> Option<String> {
    let namespace = &pod.metadata.namespace;
    let mut claims = cx.api.objects().resource_claims.in_namespace(namespace);
    let is_generated_for_pod = |claim: &&Arc<ResourceClaim>| {
        let name = claim.metadata.annotations.get(POD_CLAIM_NAME);
        name.is_some_and(|name| **name == *pod_claim.name) && is_owned_by(claim, pod)
    };
    if let Some(claim) = claims.find(is_generated_for_pod) {
        return Some(claim.metadata.name.to_string());
    }
    drop(claims);

    let key = NamespacedName::new(namespace.clone(), template);
    let Some(template) = cx.api.objects().resource_claim_templates.get(&key).cloned() else {
        let note = format!(
            "PodResourceClaim {}: resource claim template {template:?}: \
             resourceclaimtemplate.resource.k8s.io {template:?} not found",
            pod_claim.name
        );
        let event = EventMessage::warning("FailedResourceClaimCreation", note);
        cx.log_event(RESOURCE_CLAIM, "Pod", &pod.key(), event);
        return None;
    };

    let mut annotations = template.spec.metadata.annotations.clone();
    annotations.insert(Str::from(POD_CLAIM_NAME), Str::from(pod_claim.name.as_str()));
    let claim = ResourceClaim {
        metadata: ObjectMeta {
            name: Str::from(name_prefix(&pod.metadata.name, &pod_claim.name)),
            namespace: namespace.clone(),
            labels: template.spec.metadata.labels.clone(),
            annotations,
            owner_references: vec![owner(pod)].into(),
            ..ObjectMeta::default()
        },
        spec: template.spec.spec.clone(),
        ..ResourceClaim::default()
    };

    let write = ApiWrite { verb: WriteVerb::Create, object: claim.into() };
    match writes::execute(cx.api, &write, cx.now) {
        Ok(claim) => {
            let name = claim.metadata().name.to_string();
            let note = format!("is created for pod {} from template {}", pod.metadata.name, key.name);
            let event = EventMessage::progress("Created", note);
            cx.log_event(RESOURCE_CLAIM, "ResourceClaim", &claim.key(), event);
            Some(name)
        }
        Err(error) => {
            let note = format!("PodResourceClaim {}: create ResourceClaim : {error}", pod_claim.name);
            let event = EventMessage::warning("FailedResourceClaimCreation", note);
            cx.log_event(RESOURCE_CLAIM, "Pod", &pod.key(), event);
            None
        }
    }
}

/// Returns the name prefix `<pod>-<claim>-`. If it is too long, both parts are truncated proportionally.
fn name_prefix(pod: &str, claim: &str) -> String {
    let prefix = format!("{pod}-{claim}-");
    if prefix.len() <= MAX_PREFIX_LEN {
        return prefix;
    }
    let truncate =
        |text: &str| text.chars().take(text.len() * MAX_PREFIX_LEN / prefix.len()).collect::<String>();
    format!("{}-{}-", truncate(pod), truncate(claim))
}

/// Reserves allocated claims for a pod that was created with a node name and so bypassed the scheduler.
fn reserve_claims(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    let Some(pod) = cx.pod(key) else { return };
    for key in super::resource_claims::claims_of(&pod) {
        let Some(claim) = cx.api.objects().resource_claims.get(&key) else { continue };
        let is_reserved = claim.status.reserved_for.iter().any(|consumer| consumer.uid == *pod.uid());
        if claim.status.allocation.is_none() || is_reserved {
            continue;
        }

        let mut claim = ResourceClaim::clone(claim);
        claim.status.reserved_for.push(ResourceClaimConsumerReference {
            resource: Str::from("pods"),
            name: pod.metadata.name.clone(),
            uid: pod.uid().clone(),
            ..ResourceClaimConsumerReference::default()
        });
        cx.api.store(claim.into());
        let note = format!("is reserved for pod {}, which was created with a nodeName", pod.metadata.name);
        cx.log_event(RESOURCE_CLAIM, "ResourceClaim", &key, EventMessage::progress("Reserved", note));
    }
}

/// Deletes the claims owned by a deleted pod.
fn collect_orphans(cx: &mut ControllerContext<'_>, namespace: &Str, uid: &Uid) {
    let is_orphan = |metadata: &ObjectMeta| {
        metadata.controller().is_some_and(|owner| owner.kind == "Pod" && owner.uid.as_str() == &**uid)
    };

    let objects = cx.api.objects();
    let volumes = objects
        .persistent_volume_claims
        .in_namespace(namespace)
        .filter(|claim| is_orphan(&claim.metadata))
        .map(|claim| (Kind::PersistentVolumeClaim, claim.key()));
    let devices = objects
        .resource_claims
        .in_namespace(namespace)
        .filter(|claim| is_orphan(&claim.metadata))
        .map(|claim| (Kind::ResourceClaim, claim.metadata.key()));
    let orphans: Vec<(Kind, NamespacedName)> = volumes.chain(devices).collect();

    for (kind, key) in orphans {
        // The claim was just listed, so it exists.
        if cx.api.delete_object(kind, &key, cx.now).is_ok() {
            let event = EventMessage::progress("Deleted", "is deleted with its pod");
            cx.log_event(GARBAGE_COLLECTOR, kind.as_str(), &key, event);
            cx.queue.insert(match kind {
                Kind::ResourceClaim => Item::ResourceClaim(key),
                _ => Item::VolumeClaim(key),
            });
        }
    }
}
