//! The sentences for changes, their consequences, and why some are not fixes.

use std::fmt::{self, Display, Formatter};

use schedscope_api::Str;
use schedscope_api::backup::Backup;
use schedscope_api::objects::{NodeSelectorRequirement, Toleration};
use schedscope_api::time::format_age;
use schedscope_scheduler::framework::PodTerm;

use super::change::{Change, ReplicaSpreadEdit, SpreadEdit, TemplateEdit, UpdateStrategy};
use super::consequence::{Consequence, FixFailure, Manager};
use super::report::{FixResult, RuleResult, Snippet};
use super::step::FixStep;
use crate::wording::{as_clause, counted, first_and_more, request_text};

/// Maximum number of pods that are listed.
const MAX_LISTED: usize = 5;

/// Returns what the user must do for a step that has no command. The text is not sanitized.
pub fn instruction(step: &FixStep) -> Option<String> {
    match step {
        FixStep::AddNodes { like, count, labels } => {
            let how =
                if labels.is_empty() { "by scaling a node pool" } else { "with a node group for that label" };
            Some(format!("Add {}, for example {how}.", new_nodes(like, *count, labels)))
        }
        FixStep::EditPool(edit) if edit.command().is_none() => Some(edit.instruction().to_owned()),
        FixStep::Reconfigure(_) => {
            Some("Change the scheduler's configuration, and restart the scheduler.".to_owned())
        }
        FixStep::EditManually { object, .. } => Some(format!("Make this change in {object}.")),
        _ => None,
    }
}

fn new_nodes(like: &str, count: usize, labels: &[(Str, Str)]) -> String {
    let labels: Vec<String> = labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let with = if labels.is_empty() { String::new() } else { format!(" with {}", labels.join(", ")) };
    format!("{} like {like}{with}", counted(count, "node"))
}

fn domain(topology_key: &str) -> String {
    match topology_key.rsplit('/').next() {
        Some("hostname") => "node".to_owned(),
        Some(name @ ("zone" | "region")) => name.to_owned(),
        _ => format!("value of {topology_key}"),
    }
}

fn expression(it: &NodeSelectorRequirement) -> String {
    let values = if it.values.is_empty() { String::new() } else { format!(" ({})", it.values.join(", ")) };
    format!("{} {}{values}", it.key, it.operator)
}

fn toleration(it: &Toleration) -> String {
    let value = if it.value.is_empty() { String::new() } else { format!("={}", it.value) };
    let effect = if it.effect.is_empty() { String::new() } else { format!(":{}", it.effect) };
    format!("{}{value}{effect}", it.key)
}

/// Formats the change in the imperative, starting in lower case.
impl Display for Change {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Template(edit) => edit.fmt(f),
            Self::Strategy(UpdateStrategy::NoSurge { max_unavailable }) => {
                write!(f, "roll out with maxSurge 0 and maxUnavailable {max_unavailable}")
            }
            Self::Strategy(UpdateStrategy::Recreate) => f.write_str("roll out with the strategy Recreate"),
            Self::Pool(edit) => edit.fmt(f),
            Self::Uncordon(node) => write!(f, "uncordon {node}"),
            Self::LabelNode { node, key, value } => write!(f, "label {node} with {key}={value}"),
            Self::RemoveTaint { node, taint } => write!(f, "remove the taint {taint} from {node}"),
            Self::CreatePriorityClass { name, value } => {
                write!(f, "create the PriorityClass {name} with value {value}")
            }
            Self::ClaimClass { claim, class } => {
                write!(f, "use the StorageClass {class} for claim {}", claim.name)
            }
            Self::AddNodes { like, count, labels } => write!(f, "add {}", new_nodes(like, *count, labels)),
            Self::ScaleDown { workload, replicas } => {
                write!(f, "scale {workload} down to {}", counted(*replicas, "replica"))
            }
            Self::ClearSelectedNode(claim) => {
                write!(f, "let the scheduler select another node for claim {}", claim.name)
            }
            Self::RecreateClaim(claim) => {
                write!(f, "delete the unused claim {} and its pod, to recreate both", claim.name)
            }
            Self::RollBack { revision, .. } => write!(f, "roll back to revision {revision}"),
            Self::Restart => f.write_str("restart the pods"),
            Self::Profile(edit) => edit.fmt(f),
            Self::Evict(pod) => write!(f, "evict {pod}"),
            Self::ReplacePendingPods => {
                f.write_str("replace the Pending pods, which have an outdated template")
            }
        }
    }
}

impl Display for TemplateEdit {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::AddToleration(it) => write!(f, "tolerate the taint {}", toleration(it)),
            Self::CorrectNodeSelector { from, to } => {
                write!(f, "correct the node selector: {}={} -> {}={}", from.0, from.1, to.0, to.1)
            }
            Self::RemoveNodeSelector(key) => write!(f, "remove {key} from the node selector"),
            Self::CorrectNodeAffinity { from, to } => {
                write!(f, "correct the node affinity: {} -> {}", expression(from), expression(to))
            }
            Self::PreferNodeAffinity(it) => {
                write!(f, "make the node affinity {} a preference", expression(it))
            }
            Self::RestrictNodes(it) => write!(f, "run only on nodes with {}", expression(it)),
            Self::SetRequest { container, resource, from, to } => {
                let verb = if to < from { "lower" } else { "set" };
                let of =
                    container.as_ref().map_or_else(|| "the pod".to_owned(), |it| format!("container {it}"));
                let [from, to] = [from, to].map(|request| request_text(resource, *request));
                write!(f, "{verb} the {resource} request of {of}: {from} -> {to}")
            }
            Self::RenameResource { from, to } => write!(f, "correct the resource name: {from} -> {to}"),
            Self::RemoveResource(resource) => write!(f, "remove the request and the limit for {resource}"),
            Self::SetPriorityClass(name) => write!(f, "set priorityClassName to {name}"),
            Self::PreferAntiAffinity(key) => write!(f, "make the pod anti-affinity on {key} a preference"),
            Self::PreferAffinity(key) => write!(f, "make the pod affinity on {key} a preference"),
            Self::JoinPod { pod, .. } => write!(f, "run on the node of {pod}, with a pod affinity"),
            Self::AffinityNamespace { namespace, .. } => {
                write!(f, "add the namespace {namespace} to the pod affinity")
            }
            Self::CorrectTopologyKey { from, to } => write!(f, "correct the topology key: {from} -> {to}"),
            Self::RemoveSpread(key) => write!(f, "remove the spread constraint on {key}"),
            Self::Spread { topology_key, edit } => {
                match edit {
                    SpreadEdit::HonorTaints => f.write_str("set nodeTaintsPolicy to Honor"),
                    SpreadEdit::HonorAffinity => f.write_str("set nodeAffinityPolicy to Honor"),
                    SpreadEdit::PerRevision => f.write_str("count only one revision with matchLabelKeys"),
                    SpreadEdit::MinDomains(n) => write!(f, "set minDomains to {n}"),
                    SpreadEdit::ScheduleAnyway => f.write_str("set whenUnsatisfiable to ScheduleAnyway"),
                }?;
                write!(f, " in the spread constraint on {topology_key}")
            }
            Self::SpreadReplicas { topology_key, edit, .. } => match edit {
                ReplicaSpreadEdit::Select => {
                    write!(f, "set the labelSelector of the spread constraint on {topology_key}")
                }
                ReplicaSpreadEdit::Prefer => {
                    write!(f, "add a ScheduleAnyway spread constraint on {topology_key}")
                }
                ReplicaSpreadEdit::Require => write!(f, "spread on {topology_key} with DoNotSchedule"),
            },
            Self::RequireTerm(PodTerm::PodAntiAffinity(_)) => {
                f.write_str("make the pod anti-affinity a requirement")
            }
            Self::RequireTerm(_) => f.write_str("make the pod affinity a requirement"),
            Self::CorrectClaimName { from, to } => write!(f, "correct the claim name: {from} -> {to}"),
            Self::SetSchedulerName(name) => write!(f, "set schedulerName to {name}"),
            Self::RemoveGate(name) => write!(f, "remove the scheduling gate {name}"),
        }
    }
}

impl Display for FixResult {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { workload, n_pods, placement, distributions, other_rules } = self;
        if let Some(first) = distributions.first() {
            let runs = counted(distributions.len(), "run");
            let or_other = if distributions.iter().all(|other| other == first) { "" } else { " or as good" };
            write!(f, "{first}{or_other}, in {runs} with different orders and ties.")?;

            return other_rules.iter().try_for_each(|RuleResult { rule, distribution, is_met }| {
                let verb = if *is_met { "Meets" } else { "Still misses" };
                write!(f, " {verb} {rule} ({distribution}).")
            });
        }

        match (placement, n_pods) {
            (Some((pod, node)), 1) => write!(f, "{} is scheduled on {node}.", pod.name),
            (Some((pod, node)), _) => {
                write!(f, "{} is scheduled on {node}, and all {n_pods} pods of {workload} run.", pod.name)
            }
            (None, 0) => write!(f, "{workload} has no pods left."),
            (None, 1) => write!(f, "{workload} runs its pod."),
            (None, _) => write!(f, "All {n_pods} pods of {workload} run."),
        }
    }
}

/// Formats the fields as YAML, with a comment on each line that is patch syntax.
impl Display for Snippet {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        // JSON is also valid YAML.
        let yaml = serde_saphyr::to_string(&self.fields).unwrap_or_else(|_| self.fields.to_string());
        yaml.lines().try_for_each(|line| {
            let comment = match line.rsplit_once(": ") {
                Some((_, "null")) => "  # remove this field",
                Some((key, "delete")) if key.contains("$patch") => "  # remove this list entry",
                Some((key, "replace")) if key.contains("$patch") => {
                    "  # omit this line: the entries above are the whole list"
                }
                _ => "",
            };
            writeln!(f, "{line}{comment}")
        })
    }
}

impl Display for Consequence {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Restarts(n) => write!(f, "Restarts {}.", counted(*n, "running pod")),
            Self::Downtime { workload, n_pods, length, is_critical } => {
                let pods =
                    if *n_pods == 1 { "only ready pod".to_owned() } else { counted(*n_pods, "ready pod") };
                let length = length.map(|it| format!(", for up to {}", format_age(it))).unwrap_or_default();
                let critical = if *is_critical { " It has a system priority class." } else { "" };
                write!(
                    f,
                    "Causes downtime: {workload} loses its {pods} before a replacement starts{length}.{critical}"
                )
            }
            Self::RevertsRelease => {
                f.write_str("Reverts every change that the release made to the pod template.")
            }
            Self::LacksDevice(resource) => write!(
                f,
                "The containers then get no {resource}. Do this only if the application works without the device."
            ),
            Self::AbandonsVolume(volume) => write!(
                f,
                "The pod gets an empty volume. It has never used {volume}, but a restore may have put data there, so \
                 that volume is retained: delete it and its storage once you have checked."
            ),
            Self::Inconclusive(reason) => write!(f, "The result may not hold in the cluster: {reason}."),
            Self::Stops(n) => write!(f, "Stops {} without a replacement.", counted(*n, "running pod")),
            Self::RunsElsewhere(nodes) => write!(
                f,
                "The pods may then run on nodes that the selector excluded, and lose any isolation that it \
                 provided. In the simulation, they run on {}.",
                first_and_more(nodes.iter(), MAX_LISTED)
            ),
            Self::SharesDomain(key) => {
                write!(
                    f,
                    "Pods that the rule kept apart may then share a {}, and fail together.",
                    domain(key)
                )
            }
            Self::RunsApart(key) => write!(
                f,
                "The pods may then run apart from those that the affinity selects, with another {}. Do this only if they \
                 work without sharing it.",
                domain(key)
            ),
            Self::DeletesEphemeralClaim(claim) => {
                write!(
                    f,
                    "The ephemeral claim {claim} is deleted with the pod, which has never used its volume."
                )
            }
            Self::FewerReplicas(n) => write!(
                f,
                "Leaves the workload with {}, so it has less capacity and redundancy than intended.",
                counted(*n, "replica")
            ),
            Self::MoreUnavailable(n) => write!(
                f,
                "Lets {n} replicas be unavailable at once. With a lower maxUnavailable no old pod is removed, \
                 because the missing replicas count against it. Lower it again after the rollout."
            ),
            Self::KeepsOldPods => f.write_str("The update strategy leaves running pods on the old template."),
            Self::NotReady(pod) => {
                write!(f, "{} stays not ready, for a reason other than scheduling.", pod.name)
            }
            Self::Displaces(pods) => {
                write!(f, "Moves {} to another node.", first_and_more(pods.iter(), MAX_LISTED))
            }
            Self::Degrades { workload, n_pods } => {
                write!(
                    f,
                    "Leaves {workload} in {} with {} fewer.",
                    workload.key.namespace,
                    counted(*n_pods, "running pod")
                )
            }
            Self::LosesData(pods) => {
                write!(f, "Loses the emptyDir data of {}.", first_and_more(pods.iter(), MAX_LISTED))
            }
            Self::Recreates(object) => {
                let detail = match &*object.kind {
                    "StatefulSet" => " Its pods keep running.",
                    "PersistentVolumeClaim" => " It has no volume yet, so no data is lost.",
                    _ => " Any objects that it owns are deleted with it.",
                };
                let file = Backup::new(&object.kind, &object.key).file();
                write!(
                    f,
                    "Deletes and recreates {object}, which cannot be changed in place.{detail} Saves a copy in \
                     ./{file} first. It can contain secrets, so only you can read it."
                )
            }
            Self::DependsOnChance { n_working, total } => write!(
                f,
                "Works in {n_working} of {total} runs: it depends on the order and timing of events. Check the pods \
                 afterwards."
            ),
            Self::LosesProgress => {
                f.write_str("The Job starts over: the work of its running and finished pods is lost.")
            }
            Self::SkipsRuns(n) => {
                write!(
                    f,
                    "Deletes {} of the CronJob that never started. Saves a copy of each in the current directory first. \
                     They can contain secrets, so only you can read them.",
                    counted(*n, "other Job")
                )
            }
            Self::NeedsNode { pool, is_made_up: false } => {
                write!(f, "This takes a new node from {pool}, which can come if the cloud has capacity.")
            }
            Self::NeedsNode { pool, is_made_up: true } => write!(
                f,
                "This takes a new node from {pool}. The simulation assumes that it can launch one that suits the pod, which no existing node shows."
            ),
            Self::AwaitsRetry(delay) => write!(
                f,
                "The scheduler may take up to {} minutes to try again.",
                delay.as_secs().div_ceil(60)
            ),
            Self::Resumes => {
                f.write_str("Resumes the paused Deployment, which also rolls out its other changes.")
            }
            Self::LowersPartition(n) => {
                write!(f, "Lowers the partition to {n}, which updates all pods from there on.")
            }
            Self::InferredTemplate(workload) => {
                write!(
                    f,
                    "{workload} is not in the input. Its template is inferred from its pods: compare the patch with it."
                )
            }
            Self::OverwritesAffinity(workload) => write!(
                f,
                "{workload} is not in the input. If its template has a required node affinity, the patch replaces it: \
                 add the expression to each of its terms instead."
            ),
            Self::UnknownOwner(owner) => write!(
                f,
                "The pods belong to {owner}, whose schema is unknown, so there is no patch. The simulation assumes \
                 that its controller passes the change on to them."
            ),
            Self::Managed(manager) => {
                let (name, source) = match manager {
                    Manager::Helm => ("Helm", "the chart's values"),
                    Manager::ArgoCd => ("Argo CD", "its source repository"),
                    Manager::Flux => ("Flux", "its source repository"),
                    Manager::Other(name) => (&**name, "its configuration"),
                };
                write!(f, "Managed by {name}, which may revert the change: also make it in {source}.")
            }
        }
    }
}

impl Display for FixFailure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotInTemplate => f.write_str("the pod template does not have this setting"),
            Self::AmbiguousList(list) => {
                write!(f, "no patch can address one of the {list}, because two have the same key")
            }
            Self::Unsupported(object) => write!(f, "this cannot be applied to {object}"),
            Self::LabelExists(key) => write!(f, "the node has another value for {key}"),
            Self::NotReplaced(pod) => write!(f, "{pod} would not be replaced on another node"),
            Self::Invalid(message) => {
                write!(f, "the API server rejects it: {}", message.trim_end_matches('.'))
            }
            Self::StillPending(cause) => write!(f, "a pod stays Pending: {}", as_clause(&cause.to_string())),
            Self::Stalls(None) => f.write_str("the rollout does not finish"),
            Self::Stalls(Some(reason)) => write!(f, "the rollout does not finish: {reason}"),
            Self::Budget(budget) => write!(f, "it violates the PodDisruptionBudget {budget}"),
            Self::Degrades(workload) => write!(f, "it leaves {workload} with fewer running pods"),
            Self::Misplaced(violation) => write!(f, "afterwards, {violation}"),
            Self::InSomeRuns(failure) => write!(f, "in some runs, {failure}"),
        }
    }
}
