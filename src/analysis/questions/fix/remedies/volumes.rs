//! Remedies for volumes and their claims.

use schedscope_api::objects::{NO_PROVISIONER, PersistentVolumeClaim};
use schedscope_api::{Duration, NamespacedName, Str};

use super::advice::Advice;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use super::{capacity, labels};
use crate::causes::{Cause, ClaimCause, VolumeLocation, VolumeMismatch};
use crate::fix::change::{Change, Risk, TemplateEdit};

/// `nodes` have access to the volume, and `blocker` is what blocks the pod on them.
pub(super) fn topology(
    cx: &Context<'_>,
    volume: &VolumeLocation,
    nodes: &[Str],
    blocker: Option<&Cause>,
    out: &mut Remedies,
) {
    if !volume.is_bound {
        return;
    }
    if is_unused(cx, &volume.claim) == Some(true) || is_ephemeral(cx, &volume.claim) {
        out.add(Proposal::new(Risk::Medium, [Change::RecreateClaim(volume.claim.clone())]));
    }

    let is_unavailable = nodes.is_empty() || matches!(blocker, Some(Cause::NodeCondition { .. }));
    let is_other_pool = matches!(blocker, Some(Cause::NodeSelector(_) | Cause::Taint { .. }));
    if !is_unavailable && !is_other_pool {
        return;
    }

    match volume.values.first() {
        Some(zone) if labels::is_zone(&volume.key) => {
            capacity::add_nodes_with_label(cx, &volume.key, zone, Risk::Low, out);
            out.advise(Advice::ZonalVolume { volume: volume.volume.clone(), zone: zone.clone() });
        }
        _ => out.advise(Advice::LocalVolume(volume.clone())),
    }
}

/// Returns whether a claim goes with the pod, whose controller creates another.
fn is_ephemeral(cx: &Context<'_>, key: &NamespacedName) -> bool {
    let claim = cx.objects().persistent_volume_claims.get(key);
    let owner = claim.and_then(|it| it.metadata.controller());
    owner.is_some_and(|it| *it.uid == **cx.pod.uid()) && cx.pod.metadata.controller().is_some()
}

fn with_template<'a>(cx: &Context<'a>, key: &NamespacedName) -> Option<[&'a PersistentVolumeClaim; 2]> {
    Some([cx.objects().persistent_volume_claims.get(key)?, cx.cluster.claim_template(cx.pod, key)?])
}

/// Returns whether a claim's volume can be discarded: it was provisioned for this pod, which has never run, and its
/// `WaitForFirstConsumer` class would provision a new one wherever the pod is scheduled.
fn is_unused(cx: &Context<'_>, key: &NamespacedName) -> Option<bool> {
    /// A StatefulSet creates a pod right after its claims.
    const MAX_LEAD: Duration = Duration::from_secs(5);
    let [claim, _] = with_template(cx, key)?;
    let volume =
        cx.objects().persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()))?;
    let class = cx.objects().storage_classes.get(&NamespacedName::cluster(claim.class()))?;
    let oldest = claim.metadata.creation_timestamp?.min(volume.metadata.creation_timestamp?);
    let lead = cx.cluster.inventory.pending_pod(cx.pod)?.created?.saturating_since(oldest);
    Some(lead <= MAX_LEAD && class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"))
}

/// Returns whether an unbound claim predates a change of its template.
fn is_outdated([claim, template]: [&PersistentVolumeClaim; 2]) -> bool {
    let has_other_class = template.spec.storage_class_name.is_some() && claim.class() != template.class();
    claim.spec.volume_name.is_empty()
        && (has_other_class
            || claim.request() != template.request()
            || claim.spec.access_modes != template.spec.access_modes)
}

pub(super) fn claim(cx: &Context<'_>, claim: &NamespacedName, detail: &ClaimCause, out: &mut Remedies) {
    if with_template(cx, claim).is_some_and(is_outdated) {
        out.add(Proposal::new(Risk::Low, [Change::RecreateClaim(claim.clone())]));
    }

    let set_class = |risk: Risk, class: &Str| {
        Proposal::new(risk, [Change::ClaimClass { claim: claim.clone(), class: class.clone() }])
    };
    match detail {
        ClaimCause::Missing { nearest: Some(to) } => {
            let edit = TemplateEdit::CorrectClaimName { from: claim.name.clone(), to: to.clone() };
            let is_used = cx.objects().pods.values().any(|pod| {
                pod.metadata.namespace == claim.namespace
                    && pod.claim_names().any(|name| *name == **to)
                    && !cx.is_sibling(pod)
            });
            // A claim that another workload mounts holds that workload's data.
            if !is_used {
                out.add(Proposal::edit(Risk::Medium, edit));
            }
        }
        ClaimCause::ClassMissing { nearest: Some(class), .. } => {
            out.add(set_class(Risk::Low, class));
        }
        ClaimCause::ClassMissing { class: missing, existing, .. } => {
            for class in closest_name(missing, existing).into_iter().chain(provisioning_class(cx, existing)) {
                out.add(set_class(Risk::Medium, class).with_notes([Advice::OtherClass(class.clone())]));
            }
        }
        ClaimCause::NoClass { existing, .. } => {
            if let Some(class) = provisioning_class(cx, existing) {
                out.add(set_class(Risk::Low, class));
            }
        }
        ClaimCause::NoVolume { closest: Some((_, VolumeMismatch::Class(class))), .. }
            if !class.is_empty() =>
        {
            out.add(set_class(Risk::Medium, class).with_notes([Advice::OtherClass(class.clone())]));
        }
        ClaimCause::SelectedNode(_) => {
            out.add(Proposal::new(Risk::Medium, [Change::ClearSelectedNode(claim.clone())]));
        }
        ClaimCause::ClassTopology(class) => add_nodes_for_class(cx, class, out),
        _ => {}
    }
}

/// Proposes a node in a zone that the class allows.
fn add_nodes_for_class(cx: &Context<'_>, class: &Str, out: &mut Remedies) {
    let class = cx.objects().storage_classes.get(&NamespacedName::cluster(class.clone()));
    let terms = class.into_iter().flat_map(|it| &it.allowed_topologies);
    let mut zones =
        terms.flat_map(|term| &term.match_label_expressions).filter(|it| labels::is_zone(&it.key));

    if let Some(zones) = zones.next()
        && let Some(zone) = zones.values.first()
    {
        capacity::add_nodes_with_label(cx, &zones.key.as_str().into(), &zone.as_str().into(), Risk::Low, out);
    }
}

/// Returns the class that differs least from `missing`, in at most a third of its characters. It may denote
/// something else, as `fast-hdd` and `fast-ssd` do, but it is a better guess than an unrelated class.
fn closest_name<'c>(missing: &str, classes: &'c [Str]) -> Option<&'c Str> {
    let distances = classes.iter().map(|class| (strsim::osa_distance(missing, class), class));
    distances.filter(|(distance, _)| *distance <= missing.len() / 3).min().map(|(_, class)| class)
}

/// Returns the first class that creates volumes, or else the first class.
fn provisioning_class<'c>(cx: &Context<'_>, classes: &'c [Str]) -> Option<&'c Str> {
    let provisions = |name: &&Str| {
        let class = cx.objects().storage_classes.get(&NamespacedName::cluster(Str::clone(name)));
        class.is_some_and(|class| &*class.provisioner != NO_PROVISIONER)
    };
    classes.iter().find(provisions).or(classes.first())
}
