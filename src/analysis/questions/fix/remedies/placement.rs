//! Remedies for rules that place a pod relative to other pods: host ports, affinity and topology spread.

use schedscope_api::Str;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::TopologySpreadConstraint;
use schedscope_sandbox::pod_purpose::repositories;

use super::advice::Advice;
use super::capacity;
use super::context::Context;
use super::proposal::{Proposal, Remedies};
use crate::causes::{AffinityTargets, Holder, RevisionConflict, Skew, SkewReason};
use crate::fix::change::{Change, Risk, SpreadEdit, TemplateEdit, UpdateStrategy};

pub(super) fn host_port(cx: &Context<'_>, nodes: &[Str], holders: &[Holder], out: &mut Remedies) {
    capacity::add_nodes(cx, nodes, out);
    remove_holder(cx, holders, out);
    if holders.iter().all(|holder| holder.is_own) {
        scale_down(cx, holders.iter().map(|holder| holder.pods.len()).sum(), out);
    }
}

/// Moves the pod of the only other workload that is in the way, or stops that workload if it may be left over: it runs
/// the same images in the same namespace.
pub(super) fn remove_holder(cx: &Context<'_>, holders: &[Holder], out: &mut Remedies) {
    let others: Vec<&Holder> = holders.iter().filter(|holder| !holder.is_own).collect();
    let [Holder { workload, pods, .. }] = others[..] else { return };
    let Some(other) = pods.first().and_then(|key| cx.objects().pods.get(key)) else { return };
    out.add(Proposal::new(Risk::Medium, [Change::Evict(other.key())]));
    let is_copy =
        other.metadata.namespace == cx.pod.metadata.namespace && repositories(other).eq(repositories(cx.pod));
    // A workload with a claim has state, and one with pods elsewhere does more than to be in the way.
    if is_copy && other.claim_names().next().is_none() && cx.cluster.pods_of(workload).len() == pods.len() {
        let change = Change::ScaleDown { workload: workload.clone(), replicas: 0 };
        out.add(Proposal::new(Risk::High, [change]).with_notes([Advice::Leftover(workload.clone())]));
    }
}

/// `replicas` is the workload's number of replicas if they exclude each other.
pub(super) fn anti_affinity(cx: &Context<'_>, key: &Str, replicas: Option<usize>, out: &mut Remedies) {
    add_domain(cx, key, out);
    out.add(Proposal::edit(Risk::Medium, TemplateEdit::PreferAntiAffinity(key.clone())));
    if let Some(replicas) = replicas {
        scale_down(cx, replicas.saturating_sub(cx.n_pending), out);
    }
}

pub(super) fn affinity(key: &Str, targets: &AffinityTargets, out: &mut Remedies) {
    match targets {
        AffinityTargets::OtherNamespace(namespace) => {
            let topology_key = key.clone();
            let namespace = namespace.clone();
            return out
                .add(Proposal::edit(Risk::Low, TemplateEdit::AffinityNamespace { topology_key, namespace }));
        }
        AffinityTargets::Pending(_) => return,
        AffinityTargets::Missing | AffinityTargets::Blocked { .. } => {}
    }
    out.add(Proposal::edit(Risk::Medium, TemplateEdit::PreferAffinity(key.clone())));
}

pub(super) fn missing_label(cx: &Context<'_>, key: &Str, nearest: Option<&Str>, out: &mut Remedies) {
    if let Some(to) = nearest {
        let edit = TemplateEdit::CorrectTopologyKey { from: key.clone(), to: to.clone() };
        return out.add(Proposal::edit(Risk::Low, edit));
    }
    out.add(match constraint(cx, key) {
        Some(_) => edit_spread(Risk::Medium, key, SpreadEdit::ScheduleAnyway),
        None => Proposal::edit(Risk::Medium, TemplateEdit::PreferAffinity(key.clone())),
    });
}

pub(super) fn spread(cx: &Context<'_>, skew: &Skew, out: &mut Remedies) {
    let key = &skew.topology_key;
    match &skew.reason {
        SkewReason::MinDomains(_) => {
            add_domain(cx, key, out);
            let n_domains = i32::try_from(skew.domains.len()).unwrap_or(i32::MAX).max(1);
            out.add(edit_spread(Risk::Medium, key, SpreadEdit::MinDomains(n_domains)));
        }
        SkewReason::TaintedDomains { .. } => out.add(edit_spread(Risk::Low, key, SpreadEdit::HonorTaints)),
        SkewReason::BlockedDomains { .. } => {
            if constraint(cx, key).is_some_and(|it| it.node_affinity_policy.as_deref() == Some("Ignore")) {
                out.add(edit_spread(Risk::Low, key, SpreadEdit::HonorAffinity));
            }
        }
    }
    out.add(edit_spread(Risk::Medium, key, SpreadEdit::ScheduleAnyway));
}

pub(super) fn old_revision(cx: &Context<'_>, conflict: &RevisionConflict, out: &mut Remedies) {
    if let RevisionConflict::Spread(key) = conflict {
        out.add(edit_spread(Risk::Low, key, SpreadEdit::PerRevision));
    }
    // An old pod is only removed if that leaves no more than `maxUnavailable` replicas unavailable.
    let max_unavailable = n_missing_replicas(cx) + 1;
    let risk = if max_unavailable == 1 { Risk::Low } else { Risk::Medium };
    out.add(Proposal::new(risk, [Change::Strategy(UpdateStrategy::NoSurge { max_unavailable })]));
    match conflict {
        RevisionConflict::AntiAffinity(key) if **key != *HOSTNAME => {}
        RevisionConflict::AntiAffinity(_) | RevisionConflict::HostPort(_) | RevisionConflict::Resource(_) => {
            capacity::add_nodes(cx, &cx.diagnosis.causes.intended_nodes, out);
        }
        RevisionConflict::Spread(_) | RevisionConflict::Claim(_) => {}
    }
}

/// Returns by how many pods of any revision the workload falls short of its replicas.
fn n_missing_replicas(cx: &Context<'_>) -> usize {
    let replicas = cx.cluster.declared_workload(cx.pod, true).and_then(|it| it.replicas());
    let replicas = replicas.and_then(|n| usize::try_from(n).ok()).unwrap_or(0);
    let pods = cx.cluster.pods_of(&cx.cluster.replica_owner(cx.pod));
    replicas.saturating_sub(pods.iter().filter(|pod| pod.is_assigned() && !pod.is_terminating()).count())
}

/// Adds a topology domain. Only a hostname can be derived from the existing nodes.
pub(super) fn add_domain(cx: &Context<'_>, key: &Str, out: &mut Remedies) {
    if **key == *HOSTNAME {
        capacity::add_nodes(cx, &cx.diagnosis.causes.intended_nodes, out);
    } else {
        out.advise(Advice::NewDomain(key.clone()));
    }
}

fn scale_down(cx: &Context<'_>, replicas: usize, out: &mut Remedies) {
    let change = Change::ScaleDown { workload: cx.workload.clone(), replicas };
    match &*cx.workload.kind {
        "Deployment" | "ReplicaSet" => out.add(Proposal::new(Risk::Medium, [change])),
        "StatefulSet" => out.add(Proposal::new(Risk::High, [change]).with_notes([Advice::Quorum])),
        _ => {}
    }
}

fn constraint<'a>(cx: &Context<'a>, key: &str) -> Option<&'a TopologySpreadConstraint> {
    let mut constraints = cx.pod.spec.topology_spread_constraints.iter();
    constraints.find(|it| it.topology_key == key && it.when_unsatisfiable == "DoNotSchedule")
}

fn edit_spread(risk: Risk, key: &Str, edit: SpreadEdit) -> Proposal {
    Proposal::edit(risk, TemplateEdit::Spread { topology_key: key.clone(), edit })
}
