//! The phrases from which the sentence of a cause is built.

use schedscope_api::objects::{NodeCondition, NodeSelectorRequirement, Taint};
use schedscope_api::url::mask_urls;
use schedscope_api::{NamespacedName, Str};

use super::cause::{
    AffinityTargets, Cause, ClaimCause, DeviceCause, Holder, NodeSet, Oversize, Requester, RequesterKind,
    RevisionConflict, SelectorAuthor, SelectorMismatch, SelectorSource, Shortage, Skew, SkewReason,
    VolumeLocation, VolumeMismatch, WorkloadName,
};
use super::taints::known_taint;
use crate::wording::selectors::describe;
use crate::wording::{Scale, as_clause, counted, first_and_more, listed};

/// Maximum number of names in a list.
pub(super) const MAX_NAMES: usize = 3;
/// Maximum number of characters quoted from a node condition's message.
const MAX_QUOTED: usize = 240;

/// Writes sentences. A nested one is about the nodes that the enclosing sentence has named.
#[derive(Clone, Copy)]
pub(super) struct Wording {
    pub is_nested: bool,
    /// Whether asides are left out.
    pub is_brief: bool,
}

impl Wording {
    /// Returns a clause that follows the cause itself, with its separator.
    pub(super) fn aside(self, clause: &str) -> String {
        if self.is_brief { String::new() } else { format!("; {clause}") }
    }

    /// Names the nodes as the object of a sentence.
    pub(super) fn nodes(self, nodes: &NodeSet) -> String {
        let n = nodes.names.len();
        let eligible = nodes.n_eligible;
        let kind = if eligible == nodes.n_total || self.is_nested { "nodes" } else { "eligible nodes" };
        match nodes.names.as_slice() {
            [only] => format!("node {only}"),
            _ if n < eligible => format!("{n} of {eligible} {kind}"),
            [_, _] => format!("both {kind}"),
            _ => format!("all {n} {kind}"),
        }
    }

    /// Names the nodes at the start of a sentence, followed by the verb that agrees with them.
    pub(super) fn subject(self, nodes: &NodeSet, singular: &str, plural: &str) -> String {
        let mut text = self.nodes(nodes);
        if let Some(first) = text.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        format!("{text} {}", if nodes.names.len() == 1 { singular } else { plural })
    }

    pub(super) fn selector(self, mismatch: &SelectorMismatch) -> String {
        let SelectorMismatch { source, author, requirement, together_with, suggestion, existing_values } =
            mismatch;
        let show = |it: &NodeSelectorRequirement| match (&*it.operator, it.values.as_slice()) {
            ("In", [value]) => format!("{}={value}", it.key),
            _ => describe(it),
        };

        let field = match (source, requirement.values.as_slice()) {
            (SelectorSource::Field, [node]) if requirement.operator == "In" && !self.is_nested => {
                return format!("The pod requires node {node}, which is not in the cluster");
            }
            (SelectorSource::NodeSelector, _) => "nodeSelector",
            _ => "Node affinity",
        };

        let others: Vec<String> = together_with.iter().map(show).collect();
        let with =
            if others.is_empty() { String::new() } else { format!(" with {}", listed(&others, MAX_NAMES)) };

        let hint = match suggestion {
            Some(it) if it.is_replacement => format!(" (the label is deprecated; nodes have {})", it.key),
            Some(it) if *it.key == *requirement.key => did_you_mean(Some(&it.value)),
            Some(it) => did_you_mean(Some(&it.key)),
            None if *source == SelectorSource::Field => String::new(),
            None if existing_values.is_empty() => " (none has this label)".to_owned(),
            None => {
                format!(" (found: {})", first_and_more(existing_values.iter().map(|it| format!("{it:?}")), 5))
            }
        };

        let origin = match author {
            SelectorAuthor::User | SelectorAuthor::DaemonSetController => String::new(),
            SelectorAuthor::Namespace(annotation) => {
                self.aside(&format!("admission adds it from the namespace's annotation {annotation}"))
            }
            SelectorAuthor::Admission => self.aside("it is not in the pod template, so admission added it"),
        };

        format!("{field} {} matches no node{with}{hint}{origin}", show(requirement))
    }

    pub(super) fn condition(
        self,
        nodes: &NodeSet,
        taint: &Taint,
        condition: Option<&NodeCondition>,
    ) -> String {
        let meaning = known_taint(taint).and_then(|known| known.state);
        let state = format!("{} {}", self.subject(nodes, "is", "are"), meaning.unwrap_or("unhealthy"));
        let Some(NodeCondition { type_, status, reason, message, .. }) = condition else {
            return format!("{state} (taint {})", taint.key);
        };

        let node = nodes.names.first().map_or("", |name| name);
        if *status == if type_ == "Ready" { "True" } else { "False" } {
            let subject = self.subject(nodes, "has", "have");
            return format!(
                "{subject} the taint {} although {node} reports {type_}={status}{}",
                taint.key,
                self.aside("check kube-controller-manager, which removes it")
            );
        }

        let detail = [message, reason].into_iter().find(|text| !text.is_empty());
        let detail = detail.map_or_else(|| format!("{type_}={status}"), |text| quoted(text));
        if nodes.names.len() == 1 {
            format!("{state}: {detail}")
        } else {
            state + &self.aside(&format!("{node} reports: {detail}"))
        }
    }

    pub(super) fn taint(self, nodes: &NodeSet, taint: &Taint, near_toleration: Option<&str>) -> String {
        let subject = self.subject(nodes, "has", "have");
        let known = known_taint(taint);

        match (known.filter(|known| known.class.is_lifecycle()), near_toleration) {
            (Some(known), _) => {
                format!(
                    "{subject} the taint {}: {}{}",
                    taint.key,
                    known.meaning,
                    self.aside(known.resolution)
                )
            }
            (None, Some(near)) => {
                format!("{subject} the untolerated taint {taint} (the pod tolerates {near})")
            }
            (None, None) => {
                let meaning = known.map(|known| format!(": {}", known.meaning)).unwrap_or_default();
                format!("{subject} the untolerated taint {taint}{meaning}")
            }
        }
    }

    /// Returns "Insufficient cpu", with the nodes unless it applies to all eligible ones.
    fn insufficient(self, resource: &str, nodes: &NodeSet) -> String {
        if nodes.names.len() >= nodes.n_eligible {
            return format!("Insufficient {resource}");
        }

        // "2 of 3 nodes" alone would suggest that the pod fits on the third.
        let is_counted = nodes.names.len() > 1 && !self.is_nested;
        let rest = if is_counted { " (other obstacles on the rest)" } else { "" };
        format!("Insufficient {resource} on {}{rest}", self.nodes(nodes))
    }

    pub(super) fn too_large(self, it: &Oversize) -> String {
        let Oversize { nodes, resource, node, .. } = it;
        let (offered, after) = if it.requested > it.allocatable {
            (it.allocatable, "")
        } else {
            (it.allocatable.saturating_sub(it.daemon_overhead), " after its DaemonSet and static pods")
        };
        let offered = offered.max(0);
        let scale = Scale::of(resource, &[it.requested, offered]);
        let [requested, offered] = [it.requested, offered].map(|amount| scale.show(amount));

        let largest = match nodes.names.len() {
            1 => format!("node {node}"),
            n if n < nodes.n_eligible || self.is_nested => "the largest of them".to_owned(),
            _ if nodes.n_eligible == nodes.n_total => "the largest node".to_owned(),
            _ => "the largest eligible node".to_owned(),
        };

        format!(
            "{}: requests {requested}{}, {largest} has {offered}{after}{}",
            self.insufficient(resource, nodes),
            requested_by(resource, &it.requester, scale),
            it.probably_meant.as_ref().map(|meant| format!(" (did you mean {meant}?)")).unwrap_or_default()
        )
    }

    pub(super) fn shortage(self, it: &Shortage, is_fragmented: bool) -> String {
        let Shortage { nodes, resource, node, .. } = it;
        let scale = Scale::of(resource, &[it.requested, it.most_free]);
        let [requested, most, total] =
            [it.requested, it.most_free, it.total_free].map(|amount| scale.show(amount));

        let free = match (nodes.names.len(), it.most_free) {
            (1, 0) => format!("node {node} has none free"),
            (1, _) => format!("node {node} has {most} free"),
            (n, 0) => format!("none is free on {n} nodes"),
            (n, _) if is_fragmented => {
                format!("at most {most} is free on one node and {total} across {n} nodes")
            }
            (n, _) => format!("at most {most} is free on any of {n} nodes"),
        };

        let holders =
            it.holders.iter().map(|holder| format!("{} ({})", namespaced(holder), scale.show(holder.amount)));
        let held = if it.holders.is_empty() {
            String::new()
        } else {
            self.aside(&format!("in use by {}", first_and_more(holders, MAX_NAMES)))
        };

        let by = requested_by(resource, &it.requester, scale);
        let too_small = match it.n_too_small {
            0 => String::new(),
            1 => self.aside("1 other node is too small even if drained"),
            n => self.aside(&format!("{n} other nodes are too small even if drained")),
        };

        format!("{}: requests {requested}{by}, {free}{held}{too_small}", self.insufficient(resource, nodes))
    }
}

fn requested_by(resource: &str, requester: &Requester, scale: Scale) -> String {
    let Requester { kind, name, amount, is_alone, is_from_limit } = requester;
    let part = match kind {
        RequesterKind::Container => format!("container {name}"),
        RequesterKind::InitContainer => format!("init container {name}"),
        RequesterKind::Injected => format!("injected sidecar {name}"),
        RequesterKind::Pod => "the pod-level resources".to_owned(),
        RequesterKind::Overhead => "the RuntimeClass overhead".to_owned(),
    };
    let share = if *is_alone { String::new() } else { format!("{} ", scale.show(*amount)) };
    // An extended resource is always declared as a limit.
    let limit = if *is_from_limit && !resource.contains('/') { ", copied from its limit" } else { "" };
    if *kind == RequesterKind::Container && *is_alone && limit.is_empty() {
        return String::new();
    }
    format!(" ({share}for {part}{limit})")
}

pub(super) fn affinity(wording: Wording, selector: &str, key: &str, targets: &AffinityTargets) -> String {
    let start = format!("Pod affinity requires a pod with {selector}");
    match targets {
        AffinityTargets::Missing => format!("{start}, and there is none"),
        AffinityTargets::OtherNamespace(namespace) => {
            format!(
                "{start}, which runs only in namespace {namespace}{}",
                wording.aside("the term does not cover that namespace")
            )
        }
        AffinityTargets::Pending(pod) => format!("{start}, and {pod} is itself Pending"),
        AffinityTargets::Blocked { domains, blocker } => {
            let start =
                format!("{start}, which restricts the pod to {} {}", unit(key), alternatives(domains));
            there(wording, start, blocker.as_deref())
        }
    }
}

pub(super) fn spread(wording: Wording, skew: &Skew) -> String {
    let Skew { topology_key, max_skew, domains, reason } = skew;
    let unit = unit(topology_key);
    let counts = first_and_more(domains.iter().map(|(domain, n)| format!("{domain}: {n}")), 4);
    let start = format!("Topology spread (maxSkew {max_skew}; pods in {counts})");

    match reason {
        SkewReason::MinDomains(min) => {
            format!(
                "{start} requires minDomains {min}, but the pod can use only {}",
                counted(domains.len(), &unit)
            )
        }
        SkewReason::TaintedDomains { domains, blocker } => {
            let allowed = alternatives(domains);
            let start = format!(
                "{start} allows only {unit} {allowed}, which counts unless nodeTaintsPolicy is Honor"
            );
            there(wording, start, Some(blocker))
        }
        SkewReason::BlockedDomains { domains, blocker } => there(
            wording,
            format!("{start} allows only {unit} {}", alternatives(domains)),
            blocker.as_deref(),
        ),
    }
}

pub(super) fn old_revision(
    workload: &WorkloadName,
    conflict: &RevisionConflict,
    n_old: usize,
    is_deadlock: bool,
) -> String {
    let old = counted(n_old, "old pod");
    let how = match conflict {
        RevisionConflict::AntiAffinity(key) => {
            format!("anti-affinity keeps the new pod off every {} with an old one", unit(key))
        }
        RevisionConflict::HostPort(port) => format!("host port {port} is in use by {old}"),
        RevisionConflict::Resource(resource) => {
            format!("the new pod fits only with the {resource} held by {old}")
        }
        RevisionConflict::Spread(key) => format!("the topology spread by {} counts {old}", unit(key)),
        RevisionConflict::Claim(claim) => {
            format!("an old pod uses the ReadWriteOncePod claim {}", claim.name)
        }
    };

    let end = if is_deadlock { ", and maxUnavailable is 0, so no old pod is removed first" } else { "" };
    format!("The rollout of {workload} is blocked by its old revision: {how}{end}")
}

pub(super) fn claim_detail(detail: &ClaimCause) -> String {
    let classes = |existing: &[Str]| match existing {
        [] => " (there is no StorageClass)".to_owned(),
        _ => format!(" (found: {})", first_and_more(existing.iter(), MAX_NAMES)),
    };

    match detail {
        ClaimCause::Missing { nearest } => format!("does not exist{}", did_you_mean(nearest.as_ref())),
        ClaimCause::Terminating => "is being deleted".to_owned(),
        ClaimCause::VolumeMissing(volume) => {
            format!("refers to PersistentVolume {volume}, which does not exist")
        }
        ClaimCause::ClassMissing { class, nearest, existing } => {
            let hint = if nearest.is_some() { did_you_mean(nearest.as_ref()) } else { classes(existing) };
            format!("uses StorageClass {class}, which does not exist{hint}")
        }
        ClaimCause::NoClass { existing, .. } => {
            format!("has no storageClassName, and no default StorageClass was applied{}", classes(existing))
        }
        ClaimCause::NotProvisioned { class, provisioner, is_driver_missing } => {
            let end =
                if *is_driver_missing { "is not registered on any node" } else { "has not created a volume" };
            format!("is not bound: provisioner {provisioner} of StorageClass {class} {end}")
        }
        ClaimCause::NoVolume { class, closest } => {
            let of_class =
                if class.is_empty() { "without a class".to_owned() } else { format!("of class {class}") };
            let end = closest.as_ref().map_or_else(
                || "none is available".to_owned(),
                |(volume, mismatch)| format!("{volume} {}", volume_mismatch(mismatch)),
            );
            format!("needs an existing PersistentVolume {of_class}, and {end}")
        }
        ClaimCause::SelectedNode(node) => format!(
            "is being provisioned for node {node} (annotation volume.kubernetes.io/selected-node), where the pod cannot run"
        ),
        ClaimCause::ClassTopology(class) => {
            format!("uses StorageClass {class}, whose allowedTopologies include no eligible node")
        }
        ClaimCause::Capacity { unregistered_driver: Some(driver), .. } => {
            format!(
                "needs the CSI driver {driver}, which is not registered on any node and so reports no capacity"
            )
        }
        ClaimCause::Capacity { class, requested, largest, .. } => format!(
            "requests {}, but the driver of StorageClass {class} reports {}",
            requested.unwrap_or_default(),
            largest.map_or_else(|| "no capacity".to_owned(), |largest| format!("at most {largest}"))
        ),
        ClaimCause::InUse(pod) => format!("is ReadWriteOncePod and in use by pod {}", pod.name),
    }
}

fn volume_mismatch(mismatch: &VolumeMismatch) -> String {
    match mismatch {
        VolumeMismatch::NodeAffinity => "is not accessible from any eligible node".to_owned(),
        VolumeMismatch::Released(claim) => format!("is Released and its claimRef still names {claim}"),
        VolumeMismatch::TooSmall { capacity, requested } => {
            format!("has {capacity} of the {requested} requested")
        }
        VolumeMismatch::AccessMode(mode) => format!("lacks the access mode {mode}"),
        VolumeMismatch::VolumeMode(mode) => format!("has the volumeMode {mode}"),
        VolumeMismatch::Selector => "does not match the claim's selector".to_owned(),
        VolumeMismatch::Class(class) if class.is_empty() => "has no class".to_owned(),
        VolumeMismatch::Class(class) => format!("has the class {class}"),
        VolumeMismatch::Bound(claim) => format!("is bound to {claim}"),
    }
}

pub(super) fn device_detail(wording: Wording, detail: &DeviceCause) -> String {
    match detail {
        DeviceCause::ClaimMissing => "does not exist".to_owned(),
        DeviceCause::TemplateMissing(name) => {
            format!("needs ResourceClaimTemplate {name}, which does not exist")
        }
        DeviceCause::ClassMissing(class) => format!("uses DeviceClass {class}, which does not exist"),
        DeviceCause::NoMatch { class, .. } => {
            format!(
                "matches no device of class {class} on an eligible node{}",
                wording.aside("check its selectors and the DRA driver")
            )
        }
        DeviceCause::NodeFeatureMissing => {
            "needs devices whose nodes do not declare the feature DRAOptionalNodeOperations".to_owned()
        }
        DeviceCause::Tainted(taint) => format!("needs devices that have the untolerated taint {taint}"),
        DeviceCause::Exhausted { class, requested, most_free, holders } => {
            let held = if holders.is_empty() {
                String::new()
            } else {
                wording.aside(&format!("in use by {}", keys(holders)))
            };
            format!("requests {requested} of class {class}, and no node has more than {most_free} free{held}")
        }
    }
}

/// Appends `blocker` as a relative clause ("where ...", "which ...") to `start`, which ends with a node or a domain.
pub(super) fn there(wording: Wording, start: String, blocker: Option<&Cause>) -> String {
    let Some(blocker) = blocker else { return start };
    let clause = as_clause(&blocker.sentence(Wording { is_nested: true, ..wording }));

    // A node that ends the first clause is not named again as the subject of the second.
    let node = start.rsplit_once(" node ").map(|(_, name)| name).filter(|name| !name.contains(' '));
    let rest = match (blocker, node) {
        (Cause::TooLarge(_) | Cause::Fragmented(_) | Cause::Full(_), _) => {
            format!("where there is {}", clause.replacen('I', "i", 1))
        }
        (Cause::ResourceNotAdvertised { resource, is_elsewhere: true, .. }, Some(_)) => {
            format!("which does not advertise {resource}")
        }
        (_, Some(node)) if let Some(predicate) = clause.strip_prefix(&format!("node {node} ")) => {
            format!("which {predicate}")
        }
        _ => format!("where {clause}"),
    };
    format!("{start}, {rest}")
}

pub(super) fn place(volume: &VolumeLocation) -> String {
    let values = alternatives(&volume.values);
    match &*unit(&volume.key) {
        "node" => format!("on node {values}"),
        "zone" if values.starts_with("zone") => format!("in {values}"),
        unit @ ("zone" | "region") => format!("in {unit} {values}"),
        _ => format!("in topology {}={values}", volume.key),
    }
}

/// Returns the noun for a domain of a topology key.
pub(super) fn unit(key: &str) -> String {
    match key.rsplit('/').next().unwrap_or_default() {
        "hostname" | "node" | "nodename" => "node".to_owned(),
        name @ ("zone" | "region") => name.to_owned(),
        _ => format!("{key} domain"),
    }
}

fn alternatives(names: &[Str]) -> String {
    if names.len() <= MAX_NAMES { names.join(" or ") } else { first_and_more(names.iter(), MAX_NAMES) }
}

pub(super) fn keys(keys: &[NamespacedName]) -> String {
    first_and_more(keys.iter(), MAX_NAMES)
}

fn namespaced(holder: &Holder) -> String {
    let workload = &holder.workload;
    if holder.is_own {
        format!("other pods of {workload}")
    } else {
        format!("{workload} in {}", workload.key.namespace)
    }
}

pub(super) fn workloads(holders: &[Holder]) -> String {
    first_and_more(holders.iter().map(namespaced), MAX_NAMES)
}

pub(super) fn did_you_mean(name: Option<&Str>) -> String {
    name.map(|name| format!(" (did you mean {name:?}?)")).unwrap_or_default()
}

fn quoted(message: &str) -> String {
    let message = mask_urls(message.trim().trim_end_matches('.'));
    let end = if message.chars().count() > MAX_QUOTED { "..." } else { "" };
    message.chars().take(MAX_QUOTED).chain(end.chars()).collect()
}
