//! The next step for each cause: who must act, what to do, and the command that shows more.
//!
//! No match on a cause has a wildcard, so a new cause does not compile without its row.

use std::fmt;

use schedscope_api::objects::{NodeCondition, Taint};
use schedscope_api::shell::ShellCommand;
use schedscope_api::startup::StartupError;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::resource::names::HUGEPAGES_PREFIX;

use super::advice::workloads;
use super::labels::HOSTNAME;
use crate::causes::{
    AffinityTargets, Cause, ClaimProblem, DeviceProblem, Gate, GateOwner, Holder, HolderRole, NodeSet,
    OutsideCause, SelectorAuthor, SelectorMismatch, SelectorSource, TerminationBlock, VolumeInUse,
    VolumeMismatch, WorkloadName, known_taint,
};
use crate::explain::{listed, selectors};
use Actor::{Administrator, Controller, Owner};

/// Maximum number of names in one sentence.
const MAX_NAMES: usize = 3;

/// Phrases with which the API server rejects a pod, and what to do about each.
const REJECTIONS: &[(&str, &str)] = &[
    (
        "failed calling webhook",
        "Restore the pods behind the webhook's Service. If it was uninstalled, remove its configuration too.",
    ),
    (
        "violates PodSecurity",
        "Set the fields that the message names, or use a namespace whose Pod Security level allows the pod.",
    ),
    ("error looking up service account", "Create the ServiceAccount, or correct serviceAccountName."),
    ("no PriorityClass with name", "Create the PriorityClass, or correct priorityClassName."),
];

/// Who must act on a cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Actor {
    /// The owner of the workload.
    Owner,
    /// The administrator of the cluster and its nodes.
    Administrator,
    /// A component of the cluster, without help.
    Controller,
}

impl Actor {
    /// Returns the stable code that identifies the actor in JSON output.
    pub const fn code(self) -> &'static str {
        match self {
            Self::Owner => "owner",
            Self::Administrator => "administrator",
            Self::Controller => "controller",
        }
    }
}

impl fmt::Display for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Owner => "Workload owner",
            Self::Administrator => "Cluster administrator",
            Self::Controller => "Wait",
        })
    }
}

/// What to do about a cause. It is not verified by simulation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NextStep {
    /// The code of the cause.
    pub code: &'static str,
    /// Who must act.
    pub actor: Actor,
    /// What to do, in full sentences, which are not sanitized.
    pub action: String,
    /// A read-only command that shows more.
    pub command: ShellCommand,
    /// Whether a verified fix makes the step redundant.
    pub(crate) is_fallback: bool,
    /// The alternatives that `action` lists, each with the code of the change that simulates it, if any.
    pub(super) alternatives: Vec<(Option<&'static str>, String)>,
}

impl NextStep {
    /// Returns the next step for the cause of a pod. If the pods are not created, `subject` is their workload.
    pub fn of(cause: &Cause, subject: &NamespacedName) -> Self {
        Self { code: cause.code(), ..row(cause, subject) }
    }

    /// Leaves out the alternatives whose changes are known not to help.
    pub(crate) fn rule_out(&mut self, codes: &[&str]) {
        self.alternatives.retain(|(code, _)| code.is_none_or(|it| !codes.contains(&it)));
        let clauses: Vec<&str> = self.alternatives.iter().map(|(_, clause)| clause.as_str()).collect();
        if let Some((first, rest)) = clauses.join(", or ").split_at_checked(1) {
            self.action = format!("{}{rest}.", first.to_uppercase());
        }
    }
}

/// Returns a step without the code of its cause.
pub(super) fn step(actor: Actor, command: ShellCommand, action: impl Into<String>) -> NextStep {
    NextStep { code: "", actor, action: action.into(), command, is_fallback: false, alternatives: Vec::new() }
}

/// Returns a step that lists the changes that the search tries, by their codes, and then one that it does not.
fn choice(actor: Actor, command: ShellCommand, simulated: &[(&'static str, &str)], other: &str) -> NextStep {
    let simulated = simulated.iter().map(|(code, clause)| (Some(*code), (*clause).to_owned()));
    let alternatives = simulated.chain([(None, other.to_owned())]).collect();
    let mut step = NextStep { alternatives, ..fallback(actor, command, "") };
    step.rule_out(&[]);
    step
}

/// Returns a step that describes in general terms what the search for fixes tries.
fn fallback(actor: Actor, command: ShellCommand, action: impl Into<String>) -> NextStep {
    NextStep { is_fallback: true, ..step(actor, command, action) }
}

pub(super) fn get(kinds: &str) -> ShellCommand {
    ShellCommand::kubectl("get").arg(kinds)
}

pub(super) fn describe(kind: &str, key: &NamespacedName) -> ShellCommand {
    ShellCommand::kubectl("describe").object(kind, &key.name).namespace(&key.namespace)
}

fn describe_node(name: &str) -> ShellCommand {
    ShellCommand::kubectl("describe").object("node", name)
}

fn describe_first(names: &[Str]) -> ShellCommand {
    names.first().map_or_else(|| get("nodes"), |name| describe_node(name))
}

fn node_labels() -> ShellCommand {
    get("nodes").switch("--show-labels")
}

fn pods_in(namespace: &str) -> ShellCommand {
    get("pods").namespace(namespace).flag("-o", "wide")
}

fn all_pods() -> ShellCommand {
    get("pods").switch("-A").flag("-o", "wide")
}

fn other_workloads(holders: &[Holder]) -> Vec<WorkloadName> {
    holders.iter().filter(|holder| !holder.is_own).map(|holder| holder.workload.clone()).collect()
}

fn row(cause: &Cause, pod: &NamespacedName) -> NextStep {
    match cause {
        Cause::NoNodes => {
            step(Administrator, get("nodes"), "Add a node, or check why the kubelets do not register.")
        }
        Cause::NotInInput { kind, key } => {
            let command = ShellCommand::kubectl("describe").object(kind.resource(), &key.name);
            let command = if kind.is_namespaced() { command.namespace(&key.namespace) } else { command };
            step(
                Administrator,
                command,
                format!("Check the {kind} in the cluster, or provide a dump that has it."),
            )
        }
        Cause::NodesUnknown => step(Administrator, get("nodes"), "Provide a dump that has the nodes."),
        Cause::NodeSelector(mismatch) => selector(mismatch),
        Cause::NodeCondition { nodes, condition: Some(condition), .. } => {
            step(Administrator, describe_first(&nodes.names), for_condition(condition))
        }
        Cause::NodeCondition { nodes, taint, .. } | Cause::Taint { nodes, taint, .. } => {
            tainted(nodes, taint)
        }
        Cause::Cordoned { nodes } => choice(
            Administrator,
            describe_first(&nodes.names),
            &[("add-nodes", "add nodes")],
            "finish the maintenance for which the nodes were cordoned",
        ),
        Cause::ResourceNotAdvertised { resource, nearest, zero_on, is_elsewhere } => NextStep {
            is_fallback: nearest.is_some() && zero_on.is_empty(),
            ..not_advertised(resource, zero_on, *is_elsewhere)
        },
        Cause::TooLarge(oversize) => fallback(
            Owner,
            describe_node(&oversize.node),
            format!(
                "Compare the {} request with what the pod uses. If it is right, the pod needs a larger node.",
                oversize.resource
            ),
        ),
        Cause::Fragmented(shortage) | Cause::Full(shortage) => fallback(
            Administrator,
            describe_node(&shortage.node),
            format!(
                "Add {} where the pod can run, or lower the requests of pods that use less than they request.",
                shortage.resource
            ),
        ),
        Cause::PodLimit { nodes, limit } => step(
            Administrator,
            describe_first(&nodes.names),
            format!(
                "Run fewer pods there, or raise the limit of {limit} pods, which is the kubelet's maxPods. That \
                 requires enough pod IP addresses per node, and on managed clusters usually a new node pool."
            ),
        ),
        Cause::HostPort { port, holders, .. } => match other_workloads(holders).as_slice() {
            [] => fallback(
                Owner,
                pods_in(&pod.namespace),
                format!("Run at most one replica per node, because each needs host port {port}."),
            ),
            others => step(
                Owner,
                all_pods(),
                format!(
                    "Host port {port} is also used by {}. Remove the workload that is redundant, give each its own \
                     nodes, or use another port.",
                    workloads(others)
                ),
            ),
        },
        Cause::AntiAffinity { topology_key, holders, .. } => choice(
            Owner,
            pods_in(&pod.namespace),
            &[
                ("add-nodes", &format!("provide one value of {topology_key} for each pod")),
                ("prefer-anti-affinity", "make the anti-affinity a preference"),
            ],
            &match other_workloads(holders).as_slice() {
                [] => "run no more replicas than the rule allows".to_owned(),
                others => format!("move or remove {}", workloads(others)),
            },
        ),
        Cause::ExistingAntiAffinity { holders, .. } => match other_workloads(holders).as_slice() {
            [] => choice(
                Owner,
                pods_in(&pod.namespace),
                &[("add-nodes", "add nodes")],
                "replace the workload's running pods, whose anti-affinity applies until then",
            ),
            others => step(
                Owner,
                all_pods(),
                format!(
                    "The rule is in the template of {}, and applies until those pods are replaced. Narrow its label \
                     selector if it was not meant to match this pod.",
                    workloads(others)
                ),
            ),
        },
        Cause::PodAffinity { selector, targets, .. } => affinity(selector, targets),
        Cause::TopologyLabelMissing { topology_key, nearest, .. } => NextStep {
            is_fallback: nearest.is_some(),
            ..step(
                Administrator,
                node_labels(),
                format!(
                    "To keep the rule, give each node the label {topology_key} with its true value. In a cloud, the \
                     cloud-controller-manager sets the zone and region."
                ),
            )
        },
        Cause::Spread(skew) => choice(
            Owner,
            pods_in(&pod.namespace),
            &[("schedule-anyway", "relax the spread constraint")],
            &format!("provide a node that the pod can use for each value of {}", skew.topology_key),
        ),
        Cause::OldRevision { .. } => choice(
            Owner,
            pods_in(&pod.namespace),
            &[
                ("no-surge", "let the rollout remove an old pod before it creates a new one"),
                ("add-nodes", "add nodes for both revisions"),
            ],
            "undo the rollout",
        ),
        Cause::VolumeTopology { volume, .. } => fallback(
            Administrator,
            ShellCommand::kubectl("describe").object("persistentvolume", &volume.volume),
            format!("Provide a node that can run the pod and has access to the volume {}.", volume.volume),
        ),
        Cause::VolumeConflict { volumes } => {
            let claims: Vec<Str> = volumes.iter().map(|it| it.claim.name.clone()).collect();
            step(
                Owner,
                get("persistentvolumeclaims").namespace(&pod.namespace),
                format!(
                    "Move the data of the claims {} to one place, for example with a snapshot. A StorageClass with \
                     volumeBindingMode: WaitForFirstConsumer prevents this for new claims.",
                    listed(&claims, MAX_NAMES)
                ),
            )
        }
        Cause::Claim { claim, problem } => unusable_claim(claim, problem),
        Cause::AttachLimit { driver, .. } => choice(
            Administrator,
            get("volumeattachments"),
            &[("add-nodes", "add nodes")],
            &format!("use a machine type to which {driver} can attach more volumes"),
        ),
        Cause::Devices { claim, problem } => devices(claim, problem),
        Cause::Gang { group, min_count, n_members } => {
            let action = match min_count {
                None => format!("Create the PodGroup {group}."),
                Some(min_count) if n_members < min_count => format!(
                    "The PodGroup {group} needs {min_count} pods and has {n_members}. Create the others, or recreate \
                     the group with a lower minCount."
                ),
                Some(min_count) => {
                    format!("Add capacity for {min_count} pods of the PodGroup {group} at once.")
                }
            };
            step(Owner, get("podgroups").namespace(&group.namespace), action)
        }
        Cause::Preempting { node, .. } => step(
            Controller,
            describe_node(node),
            format!("The pod is scheduled when the preempted pods on {node} have terminated."),
        ),
        Cause::AwaitsTermination { stuck: Some((other, cause)), .. } => outside(cause, other),
        Cause::AwaitsTermination { pods, stuck: None } => step(
            Controller,
            describe("pod", pods.first().unwrap_or(pod)),
            "The pod fits by the end of the grace period, unless another pod takes the room first.",
        ),
        Cause::Plugin { .. } => step(
            Administrator,
            describe("pod", pod),
            "Look up the message in the scheduler's logs and in the documentation of its plugins.",
        ),
        Cause::Outside(cause) => outside(cause, pod),
    }
}

fn selector(mismatch: &SelectorMismatch) -> NextStep {
    let is_by_name = mismatch.source == SelectorSource::Field || mismatch.requirement.key == HOSTNAME;
    match mismatch.author {
        SelectorAuthor::DaemonSetController => step(
            Administrator,
            get("nodes"),
            "The DaemonSet controller created the pod for that node. If the node is gone for good, delete the pod, \
             and check that kube-controller-manager runs, which should have deleted it.",
        ),
        SelectorAuthor::Namespace(annotation) => step(
            Administrator,
            node_labels(),
            format!(
                "Label all worker nodes that are meant for the namespace, or change its annotation {annotation} and \
                 recreate the pods."
            ),
        ),
        SelectorAuthor::Admission => step(
            Administrator,
            node_labels(),
            "Label all worker nodes that are meant for such pods, or change what adds the selector and recreate the \
             pods: the cluster's default node selector, a RuntimeClass or a mutating webhook.",
        ),
        SelectorAuthor::User
            if is_by_name && mismatch.together_with.is_empty() && mismatch.suggestion.is_none() =>
        {
            step(
                Owner,
                get("nodes"),
                "The pod selects a node by name. Restore that node, or select nodes by a label that its replacement \
             also has.",
            )
        }
        SelectorAuthor::User => {
            let requirement = selectors::describe(&mismatch.requirement);
            fallback(
                Owner,
                node_labels(),
                format!("Provide a node that also meets {requirement}, or change that requirement."),
            )
        }
    }
}

fn tainted(nodes: &NodeSet, taint: &Taint) -> NextStep {
    let command = describe_first(&nodes.names);
    let known = known_taint(taint);
    if let Some(condition) = known.and_then(|it| it.condition) {
        return step(Administrator, command, repair(condition));
    }
    if known.is_some_and(|it| it.class.is_lifecycle()) {
        let action =
            format!("Check the status and logs of the component that manages the taint {}.", taint.key);
        return fallback(Administrator, command, action);
    }
    fallback(Administrator, command, format!("Provide nodes for this pod without the taint {}.", taint.key))
}

fn for_condition(condition: &NodeCondition) -> &'static str {
    match (condition.type_ == "Ready", condition.status.as_str()) {
        (true, "True") | (false, "False") => {
            "The condition has cleared. Read the logs of kube-controller-manager."
        }
        (true, "False") if StartupError::parse(&condition.message) == Some(StartupError::NoNetworkPlugin) => {
            "Check that a network plugin is installed, and that its pod on the node is ready."
        }
        // Only a kubelet that runs and reaches the API server reports False.
        (true, "False") => {
            "Resolve the error that the kubelet reports, which often comes from the container runtime. On the node, \
             journalctl -u kubelet has the details."
        }
        _ => repair(&condition.type_),
    }
}

/// Returns how to clear the node condition of this type.
fn repair(condition: &str) -> &'static str {
    match condition {
        "DiskPressure" => {
            "Free disk space on the nodes, for example by removing unused images and old logs, or enlarge their \
             disks. On a node, df -h and df -i show which file system is full."
        }
        "MemoryPressure" => {
            "Free memory on the nodes: find the pods that use more than they request, and raise their requests or \
             set limits."
        }
        "PIDPressure" => {
            "Find the pod that leaks processes on the nodes, and set the kubelet's podPidsLimit."
        }
        "NetworkUnavailable" => {
            "Check the pods of the network plugin on the nodes, and the routes that the cloud-controller-manager \
             creates."
        }
        _ => {
            "Check that the machine runs and reaches the API server, and that its kubelet, container runtime and \
             network plugin work. On the node, journalctl -u kubelet shows the errors."
        }
    }
}

fn not_advertised(resource: &str, zero_on: &[Str], is_elsewhere: bool) -> NextStep {
    if is_elsewhere {
        let action = format!(
            "Only nodes that the pod does not select have {resource}. Select those nodes, or provide the resource \
             on the selected ones."
        );
        return step(Owner, node_labels(), action);
    }
    if resource.starts_with(HUGEPAGES_PREFIX) {
        let action = format!(
            "Preallocate {resource} on a node with kernel parameters and restart its kubelet, or request a page \
             size that the nodes have."
        );
        return step(Administrator, ShellCommand::kubectl("describe").arg("nodes"), action);
    }
    let action = match zero_on {
        [] => format!(
            "Install the device plugin that advertises {resource} on nodes that have the device. If it is \
             installed, check that its pods tolerate the taints of those nodes, and read their logs."
        ),
        nodes => format!(
            "The device plugin for {resource} reports no healthy device on {}. Check its pods and the driver there.",
            listed(nodes, MAX_NAMES)
        ),
    };
    step(Administrator, get("daemonsets").switch("-A"), action)
}

fn affinity(selector: &str, targets: &AffinityTargets) -> NextStep {
    match targets {
        AffinityTargets::Missing => step(
            Owner,
            get("pods").switch("-A").switch("--show-labels"),
            format!("Deploy the pods that match {selector} first, or correct the affinity's label selector."),
        ),
        AffinityTargets::OtherNamespace(namespace) => {
            fallback(Owner, pods_in(namespace), format!("Add the namespace {namespace} to the pod affinity."))
        }
        AffinityTargets::Pending(other) => step(
            Owner,
            describe("pod", other),
            format!("Fix the pod {other} first. This pod must run next to it."),
        ),
        AffinityTargets::Blocked { .. } => choice(
            Owner,
            all_pods(),
            &[("prefer-affinity", "make the affinity a preference")],
            &format!("run a pod that matches {selector} where this pod fits"),
        ),
    }
}

fn unusable_claim(claim: &NamespacedName, problem: &ClaimProblem) -> NextStep {
    let details = describe("persistentvolumeclaim", claim);
    let (actor, command) = match problem {
        ClaimProblem::Missing { .. } => (Owner, get("persistentvolumeclaims").namespace(&claim.namespace)),
        ClaimProblem::Terminating | ClaimProblem::SelectedNode(_) | ClaimProblem::InUse(_) => {
            (Owner, details)
        }
        ClaimProblem::ClassMissing { .. } | ClaimProblem::NoClass { .. } | ClaimProblem::ClassTopology(_) => {
            (Administrator, get("storageclasses"))
        }
        ClaimProblem::VolumeMissing(_) | ClaimProblem::NoVolume { .. } => {
            (Administrator, get("persistentvolumes"))
        }
        ClaimProblem::NotProvisioned { .. } | ClaimProblem::Capacity { .. } => (Administrator, details),
    };
    let is_misspelled = matches!(
        problem,
        ClaimProblem::Missing { nearest: Some(_) } | ClaimProblem::ClassMissing { nearest: Some(_), .. }
    );
    NextStep { is_fallback: is_misspelled, ..step(actor, command, for_claim(&claim.name, problem)) }
}

fn devices(claim: &NamespacedName, problem: &DeviceProblem) -> NextStep {
    let (actor, command) = match problem {
        DeviceProblem::ClaimMissing | DeviceProblem::TemplateMissing(_) => {
            (Owner, get("resourceclaims,resourceclaimtemplates").namespace(&claim.namespace))
        }
        DeviceProblem::ClassMissing(_) => (Administrator, get("deviceclasses")),
        DeviceProblem::NoMatch { .. } | DeviceProblem::Tainted(_) => {
            (Administrator, get("resourceslices").flag("-o", "yaml"))
        }
        DeviceProblem::Exhausted { .. } => (Administrator, get("resourceclaims").switch("-A")),
    };
    step(actor, command, for_devices(problem))
}

fn outside(cause: &OutsideCause, pod: &NamespacedName) -> NextStep {
    let details = describe("pod", pod);
    match cause {
        OutsideCause::Gated { gates } => {
            step(Administrator, details, gates.iter().map(for_gate).collect::<Vec<_>>().join(" "))
        }
        OutsideCause::Held { .. } => step(
            Administrator,
            details,
            format!(
                "Check with that operator: scheduling the pod may evict others. To release it, enter \
                 \":confirm release {pod}\" in the console of the armed scheduler, or remove the pod's PodScheduled \
                 condition."
            ),
        ),
        OutsideCause::SchedulerMissing { nearest: Some(name), .. } => {
            fallback(Owner, details, format!("Set schedulerName to {name}, if that scheduler was meant."))
        }
        OutsideCause::OtherScheduler { name, message: Some(_) } => step(
            Owner,
            details,
            format!("The scheduler {name} runs and has rejected the pod. Resolve the reason in its message."),
        ),
        OutsideCause::SchedulerDown { pod: Some(scheduler), .. } => step(
            Administrator,
            describe("pod", scheduler),
            format!(
                "Get the scheduler running: read the logs of {scheduler}, with --previous if it restarts."
            ),
        ),
        OutsideCause::SchedulerMissing { name, nearest: None }
        | OutsideCause::OtherScheduler { name, message: None }
        | OutsideCause::SchedulerDown { name, .. } => step(
            Administrator,
            get("leases").switch("-A"),
            format!(
                "Only the scheduler {name} can schedule this pod. Check that it is installed and running, and read \
                 its logs."
            ),
        ),
        OutsideCause::SchedulerPaused { .. } => step(
            Administrator,
            get("leases").namespace("kube-system"),
            "Contact the user in the holder's name. In that console, :run resumes scheduling and :disarm releases the \
             Lease. An unattended console gives way by itself, after two minutes by default.",
        ),
        OutsideCause::Unexplained { name, .. } => step(
            Administrator,
            details,
            format!(
                "The scheduler {name} is running. Search its logs for the pod. If it no longer attempts the pod, restart it, which \
             rebuilds its queue."
            ),
        ),
        OutsideCause::NotRetried { .. } => step(
            Administrator,
            get("leases").namespace("kube-system"),
            "Recreate the pod, or restart the scheduler, which should retry every pod within five minutes.",
        ),
        OutsideCause::ControllerInactive { .. } | OutsideCause::ReplicasMissing => step(
            Administrator,
            get("leases").namespace("kube-system"),
            "Check that kube-controller-manager is running and holds its Lease, and read its logs.",
        ),
        OutsideCause::Terminating { node, block } => terminating(node, block, details),
        OutsideCause::Provisioning { provisioner: Some(driver), is_driver_missing: true, .. } => {
            step(Administrator, get("csinodes"), install_driver(driver))
        }
        OutsideCause::Provisioning { claim, .. } => step(
            Administrator,
            describe("persistentvolumeclaim", claim),
            format!(
                "Check that the provisioner is running and has its permissions. The Events of the claim {} show its \
                 errors.",
                claim.name
            ),
        ),
        OutsideCause::VolumeInUse(in_use) => volume_in_use(in_use),
        OutsideCause::VolumeAttach { node, .. } => step(
            Administrator,
            get("volumeattachments"),
            format!(
                "Read the logs of the CSI driver's controller, and check that the disk exists and {node} can attach it."
            ),
        ),
        OutsideCause::VolumeMount { node, error } => {
            step(Administrator, details, for_mount(node, error.as_ref()))
        }
        OutsideCause::Image { container, .. } => image(&container.reason, container.error.as_ref(), details),
        OutsideCause::Configuration { error, .. } => step(Owner, details, for_configuration(error.as_ref())),
        OutsideCause::PodSandbox { node, error } => {
            step(Administrator, details, for_pod_sandbox(node, error.as_ref()))
        }
        OutsideCause::InitContainer(it) if matches!(&*it.reason, "RunContainerError" | "StartError") => step(
            Owner,
            details,
            "The container has not started, so it has no log. Resolve the error in the pod's Events, or recreate the \
             pod if the container runtime failed only once.",
        ),
        OutsideCause::InitContainer(container) => step(
            Owner,
            ShellCommand::kubectl("logs")
                .name(&pod.name)
                .namespace(&pod.namespace)
                .flag("--container", &container.name),
            format!(
                "Read the logs of the init container {} to find what it fails on or waits for.",
                container.name
            ),
        ),
        OutsideCause::NodeNotReady { node, condition } => {
            step(Administrator, describe_node(node), for_condition(condition))
        }
        OutsideCause::NotReady { node, is_node_ready: false } => {
            step(Administrator, describe_node(node), repair("Ready"))
        }
        OutsideCause::NotReady { is_node_ready: true, .. } => step(
            Owner,
            details,
            "Read the logs of the container that is not ready, with --previous if it restarts, and check its probes \
             and the pod's readiness gates.",
        ),
        OutsideCause::UpdateFailed { .. } => step(
            Owner,
            get("events")
                .namespace(&pod.namespace)
                .flag("--field-selector", "involvedObject.kind=StatefulSet"),
            "Resolve the error in the StatefulSet's Event. If the change is one that an existing pod does not allow, \
             delete the affected pods one at a time, and the StatefulSet recreates them.",
        ),
        OutsideCause::NodeMissing { node, .. } => step(
            Owner,
            get("nodes"),
            format!(
                "If {node} is gone for good, delete the pod. If its manifest sets nodeName, remove that first."
            ),
        ),
        OutsideCause::Starting { node, .. } => step(
            Controller,
            details,
            format!(
                "If the pod does not start within minutes, read its Events and the logs of the kubelet on {node}."
            ),
        ),
        OutsideCause::NotStarted { .. } => {
            step(Controller, details, "Read the states of the pod's containers, and its Events.".to_owned())
        }
        OutsideCause::NotCreated(failure) => not_created(cause.code(), &failure.message, &pod.namespace),
    }
}

fn image(reason: &str, error: Option<&StartupError>, details: ShellCommand) -> NextStep {
    let (actor, action) = match error {
        Some(StartupError::NoSpace) => (Administrator, repair("DiskPressure")),
        Some(StartupError::Denied) => {
            (Owner, "Check the pod's imagePullSecrets, and that the image's repository exists.")
        }
        Some(StartupError::NotFound) => (Owner, "Correct the image's name and tag, or push the image."),
        Some(StartupError::RateLimited) => (
            Owner,
            "Pull with credentials or from a mirror, or wait until the rate limit allows the next attempt.",
        ),
        Some(StartupError::PlatformMismatch) => {
            (Owner, "Build the image for the node's platform, or select nodes of the image's platform.")
        }
        Some(StartupError::Untrusted) => (
            Administrator,
            "Check the registry's certificate, and that the node's container runtime trusts its issuer.",
        ),
        Some(StartupError::Unreachable) => {
            (Administrator, "Check the registry's host name, and that the node resolves and reaches it.")
        }
        _ if reason == "InvalidImageName" => (Owner, "Correct the image's name."),
        _ if reason == "ErrImageNeverPull" => {
            (Owner, "Load the image onto the node, or change the container's imagePullPolicy.")
        }
        _ => {
            (Owner, "Read the error in the pod's Events, and the logs of the container runtime on its node.")
        }
    };
    step(actor, details, action)
}

fn for_mount(node: &str, error: Option<&StartupError>) -> String {
    match error {
        Some(StartupError::NoSpace) => repair("DiskPressure").to_owned(),
        Some(StartupError::HostPath) => {
            format!("Create the hostPath on {node}, correct its path and type, or select nodes that have it.")
        }
        Some(StartupError::NoProgram) => {
            format!("Install the tools for the volume's file system or protocol on {node}.")
        }
        Some(StartupError::DriverMissing) => {
            format!("Install the CSI driver's node plugin, and let it run on {node}.")
        }
        Some(StartupError::Denied) => {
            format!("Give {node} access to the storage, or correct the volume's credentials.")
        }
        Some(StartupError::Unreachable) => {
            format!("Check the storage's address, and that {node} resolves and reaches it.")
        }
        _ => format!(
            "Resolve the error in the FailedMount Event. The logs of the kubelet and any CSI driver on {node} have more."
        ),
    }
}

fn for_configuration(error: Option<&StartupError>) -> String {
    match error {
        Some(StartupError::ObjectMissing { kind, name }) => {
            format!(
                "Create the {kind} {name} in the pod's namespace, or check what should create it, or correct the name."
            )
        }
        Some(StartupError::KeyMissing { kind, name, key }) => {
            format!("Add the key {key} to the {kind} {name}, or correct the reference.")
        }
        Some(StartupError::RunsAsRoot) => {
            "Set runAsUser to a user other than 0 with which the image works.".to_owned()
        }
        Some(StartupError::NoSpace) => repair("DiskPressure").to_owned(),
        _ => "Resolve the error in the container's status, which is about its settings, its image or the node's runtime.".to_owned(),
    }
}

fn for_pod_sandbox(node: &str, error: Option<&StartupError>) -> String {
    match error {
        Some(StartupError::NoSpace) => repair("DiskPressure").to_owned(),
        Some(StartupError::NoAddress) => format!(
            "Check the network plugin's free IP addresses for {node}. Release leaked ones, or enlarge its range."
        ),
        Some(StartupError::NoNetworkPlugin) => {
            format!("Check that the network plugin is installed and that its pod on {node} is ready.")
        }
        Some(StartupError::NetworkPlugin { name, .. }) => {
            format!(
                "Read the logs of the network plugin {name} on {node}, and check its CNI configuration there."
            )
        }
        Some(StartupError::NoRuntime) => format!(
            "Configure the handler of the pod's RuntimeClass on {node}, or restrict the class to nodes that have it."
        ),
        _ => format!(
            "Read the error in the pod's Events, and the logs of the kubelet and the container runtime on {node}."
        ),
    }
}

fn install_driver(driver: &str) -> String {
    format!("Install the CSI driver {driver}.")
}

fn restore_node(node: &str) -> String {
    format!(
        "Restore {node}. If it is shut down, and only then, give it the taint \
         node.kubernetes.io/out-of-service:NoExecute, which removes its pods and detaches its volumes."
    )
}

fn terminating(node: &str, block: &TerminationBlock, details: ShellCommand) -> NextStep {
    match block {
        TerminationBlock::NodeUnreachable => step(Administrator, describe_node(node), restore_node(node)),
        TerminationBlock::Finalizer(name) => step(
            Administrator,
            details,
            format!(
                "Check the controller that owns the finalizer {name}. Removing the finalizer skips its cleanup."
            ),
        ),
        TerminationBlock::Kubelet => step(
            Administrator,
            details,
            format!(
                "Read the logs of the kubelet and the container runtime on {node}. A forced deletion does not stop \
                 the containers."
            ),
        ),
    }
}

fn volume_in_use(in_use: &VolumeInUse) -> NextStep {
    let (node, command) = (&in_use.node, get("volumeattachments"));
    if in_use.is_node_lost {
        return step(Administrator, command, restore_node(node));
    }
    let shared = "A ReadWriteOnce volume is attached to one node at a time. Run one pod with it, give each pod its \
                  own claim with a StatefulSet, or use a ReadWriteMany volume.";
    match in_use.holder_is {
        HolderRole::Terminating => {
            step(Controller, command, "The volume is detached when the terminating pod has stopped.")
        }
        _ if in_use.holder.is_none() => step(
            Administrator,
            command,
            format!(
                "Read the logs of the CSI driver's controller and of the kubelet on {node}, which have not released the volume."
            ),
        ),
        HolderRole::OldRevision => fallback(Owner, command, shared),
        HolderRole::Replica | HolderRole::Other => step(Owner, command, shared),
    }
}

fn not_created(code: &str, message: &str, namespace: &str) -> NextStep {
    let describe_all = |kinds: &str| ShellCommand::kubectl("describe").arg(kinds).namespace(namespace);
    match code {
        // A larger quota does not help a pod that lacks a request or limit.
        "quota" if message.contains(": must specify ") => step(
            Owner,
            describe_all("resourcequotas"),
            "Set the requests or limits that the message names in the pod template, also for init containers, or \
             give the namespace a LimitRange with defaults for them.",
        ),
        "quota" => {
            let requested = message.split_once("requested: ").and_then(|(_, rest)| rest.split(['=', ' ']).next());
            let action = format!(
                "Raise the ResourceQuota for {}, or lower what the namespace uses.",
                requested.unwrap_or("what the message names")
            );
            step(Administrator, describe_all("resourcequotas"), action)
        }
        "limit-range" => step(
            Owner,
            describe_all("limitranges"),
            "Set requests and limits that the namespace's LimitRange allows, or change the LimitRange.",
        ),
        _ => step(
            Owner,
            get("events").namespace(namespace).flag("--field-selector", "reason=FailedCreate"),
            REJECTIONS.iter().find(|(phrase, _)| message.contains(phrase)).map_or(
            "Change the pod template so that admission accepts it, or create or repair what the message names.", |(_, action)| *action),
        ),
    }
}

fn for_gate(Gate { name, owner, .. }: &Gate) -> String {
    match owner {
        GateOwner::Known(known) => format!(
            "Do not remove the scheduling gate {name}: {} removes it when {}. If that does not happen, check its \
             status and logs.",
            known.controller, known.condition
        ),
        GateOwner::Domain(domain) => format!(
            "Do not remove the scheduling gate {name}: the controller for {domain} removes it. If that does not \
             happen, check its status and logs."
        ),
        GateOwner::Unknown => format!(
            "The scheduling gate {name} names no controller. Whatever added it is expected to remove it; find out \
             what it waits for before you do."
        ),
    }
}

fn for_claim(claim: &str, problem: &ClaimProblem) -> String {
    match problem {
        ClaimProblem::Missing { .. } => {
            format!("Create the PersistentVolumeClaim {claim} in the pod's namespace.")
        }
        ClaimProblem::SelectedNode(node) => format!(
            "The claim {claim} is being provisioned for the node {node}. Remove its annotation \
             volume.kubernetes.io/selected-node, so that the scheduler can choose another node."
        ),
        ClaimProblem::Terminating => format!(
            "The claim {claim} is removed when no pod uses it. Back up its data, let the deletion finish, and \
             create the claim again. A StatefulSet does that when its Pending pod is deleted."
        ),
        ClaimProblem::VolumeMissing(volume) => format!(
            "Recreate the PersistentVolume {volume} if its disk still exists. Otherwise restore the claim {claim} \
             from a backup."
        ),
        ClaimProblem::ClassMissing { class, .. } => {
            format!(
                "To keep the claim as it is, create the StorageClass {class} and install its provisioner."
            )
        }
        ClaimProblem::NoClass { existing, .. } if existing.is_empty() => format!(
            "Install a provisioner with a default class, or create a \
             PersistentVolume that matches the claim {claim}."
        ),
        ClaimProblem::NoClass { is_opted_out: true, .. } => format!(
            "Recreate the claim {claim} without its empty storageClassName, which turns off provisioning, or create a \
             PersistentVolume without a class for it."
        ),
        ClaimProblem::NoClass { .. } => String::from(
            "To provision all claims that omit storageClassName, annotate one StorageClass with \
             storageclass.kubernetes.io/is-default-class=true.",
        ),
        ClaimProblem::NotProvisioned { provisioner, is_driver_missing: true, .. } => {
            install_driver(provisioner)
        }
        ClaimProblem::NotProvisioned { provisioner, .. } => format!(
            "Check that the provisioner {provisioner} is running and has its permissions. The Events of the \
             claim {claim} show its errors."
        ),
        ClaimProblem::NoVolume { closest: Some((volume, mismatch)), .. } => {
            for_volume(claim, volume, mismatch)
        }
        ClaimProblem::NoVolume { .. } => format!(
            "Create a PersistentVolume with the class, size and access modes of the claim {claim} on a node that \
             can run the pod, or use a StorageClass that provisions volumes."
        ),
        ClaimProblem::ClassTopology(class) => format!(
            "Add a node within the allowedTopologies of the StorageClass {class}, or use a class that covers the \
             existing nodes."
        ),
        ClaimProblem::Capacity { class, .. } => {
            format!(
                "Add storage to the StorageClass {class}, or recreate the claim {claim} with a smaller request."
            )
        }
        ClaimProblem::InUse(pod) => format!(
            "Only one pod at a time can use the claim {claim}. Wait until {pod} has finished, or give each pod \
             its own claim."
        ),
    }
}

/// Returns what to do about the one attribute in which the closest volume does not match a claim.
fn for_volume(claim: &str, volume: &str, mismatch: &VolumeMismatch) -> String {
    let recreate = |setting: &str| format!("recreate the claim {claim} with {setting}");
    let change = match mismatch {
        VolumeMismatch::Bound(_) => {
            return format!(
                "Create another PersistentVolume like {volume} with storage of its own: each serves one claim."
            );
        }
        VolumeMismatch::Released(_) => {
            "remove its spec.claimRef, which gives the pod the data of its former claim".to_owned()
        }
        VolumeMismatch::NodeAffinity => {
            "let the pod run on the node in its nodeAffinity, or recreate it for the right node".to_owned()
        }
        VolumeMismatch::Selector => format!("give it the labels that the claim {claim} selects"),
        VolumeMismatch::AccessMode(mode) => {
            format!("add {mode} to it if its storage supports that, or {}", recreate("its access mode"))
        }
        VolumeMismatch::TooSmall { capacity, .. } => recreate(&format!("a request of at most {capacity}")),
        VolumeMismatch::VolumeMode(mode) => recreate(&format!("volumeMode: {mode}")),
        VolumeMismatch::Class(class) => recreate(&format!("storageClassName: {class:?}")),
    };
    format!(
        "To use the PersistentVolume {volume}, {change}. Otherwise create a volume that matches the claim."
    )
}

fn for_devices(problem: &DeviceProblem) -> String {
    match problem {
        DeviceProblem::ClaimMissing => String::from("Create the ResourceClaim in the pod's namespace."),
        DeviceProblem::TemplateMissing(name) => {
            format!("Create the ResourceClaimTemplate {name} in the pod's namespace.")
        }
        DeviceProblem::ClassMissing(class) => {
            format!(
                "Install the DRA driver that provides the DeviceClass {class}, or correct the class name."
            )
        }
        DeviceProblem::NoMatch { selector: Some(selector), .. } => {
            format!(
                "Compare the selector {selector} with the attributes of the published devices, and correct it."
            )
        }
        DeviceProblem::NoMatch { class, selector: None } => {
            format!(
                "Check that the DRA driver for {class} runs on the nodes with the devices, and publishes ResourceSlices."
            )
        }
        DeviceProblem::Tainted(taint) => match &taint.rule {
            Some(rule) => format!(
                "Delete the DeviceTaintRule {rule} if the devices can be used again, or recreate the claim with a toleration."
            ),
            None => String::from(
                "Check why the DRA driver taints the devices, or recreate the claim with a toleration.",
            ),
        },
        DeviceProblem::Exhausted { class, .. } => {
            format!("Add a node with devices of the class {class}, or wait until another claim is released.")
        }
    }
}
