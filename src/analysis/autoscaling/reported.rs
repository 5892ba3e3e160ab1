//! Corrects the pools' answers by what their autoscalers have reported: Events, NodeClaims and scale-ups in progress.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::autoscaling::labels::karpenter_pool_of;
use schedscope_api::autoscaling::{Autoscaler, Fault, GroupId, NodeClaim, short_name};
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::Pod;
use schedscope_api::reported::{ObjectId, Observation};
use schedscope_sandbox::controllers::pod_replacement::is_controlled_by;
use schedscope_scheduler::plugins::helper::taints::untolerated;

use super::answer::Arrival::{CanCome, CannotCome, IsComing, Unknown};
use super::answer::{PoolAnswer, PoolReason};
use super::estimator::Estimator;
use super::pools::{PROVISION_TIMEOUT, Pool, age, amount, autoscaler_pods};
use super::requirements::{conflict_with, terms_of};
use crate::autoscaling::NODE_START;
use crate::causes::{Cause, ClaimCause};
use crate::cluster::ClusterState;

/// The reasons of the Events with which an autoscaler promises a node.
const PROMISES: [&str; 2] = ["Nominated", "TriggeredScaleUp"];
/// The reasons of the Events with which it reports that none comes.
const REFUSALS: [&str; 3] = ["FailedScaleUp", "FailedScheduling", "NotTriggerScaleUp"];
/// The reason of the Event with which Karpenter deletes a NodeClaim that the cloud cannot fill.
pub(crate) const NO_CAPACITY: &str = "InsufficientCapacityError";

/// Returns whether another node could resolve the cause of a pod.
pub(crate) fn is_about_nodes(pod: &Pod, cause: &Cause) -> bool {
    match cause {
        _ if is_controlled_by(pod, "DaemonSet") => false,
        Cause::Claim { detail, .. } => matches!(detail, ClaimCause::ClassTopology(_)),
        Cause::Gang { .. }
        | Cause::NodesUnknown { .. }
        | Cause::NotInInput { .. }
        | Cause::Outside(_)
        | Cause::Plugin { .. }
        | Cause::Preempting { .. }
        | Cause::VolumeConflict { .. } => false,
        _ => true,
    }
}

/// Returns the best of the autoscaled pools' `answers` if it should be reported as the reason why a pod is Pending,
/// instead of the `cause` on the existing nodes.
///
/// That is the case if a new node would remove the cause. It holds for any lack of free capacity, which is normal with
/// an autoscaler. It does not hold if the pool's nodes would reject the pod too, or if the pod's spec has an evident
/// error.
pub(crate) fn leading_answer<'a>(cause: &Cause, answers: &'a [PoolAnswer]) -> Option<&'a PoolAnswer> {
    let best = answers.first().filter(|best| best.is_informative())?;
    let lacks_room = matches!(cause, Cause::Full(_) | Cause::Fragmented(_) | Cause::PodLimit { .. });
    let is_unsuitable = match &best.reason {
        PoolReason::SelectsByName | PoolReason::Rejected(_) => true,
        PoolReason::TooSmall { available, .. } => available.is_zero(),
        reason => reason.is_mismatch(),
    };

    let would_help = best.is_promising() || !is_unsuitable && !persists_on_new_nodes(cause);
    (lacks_room || would_help && !cause.ends_with_termination()).then_some(best)
}

/// Returns whether a cause is a mistake in the pod, or a need for something other than a node.
fn persists_on_new_nodes(cause: &Cause) -> bool {
    match cause {
        Cause::Taint { near_toleration, .. } => near_toleration.is_some(),
        Cause::NodeSelector(mismatch) => mismatch.suggestion.is_some(),
        Cause::ResourceNotAdvertised { nearest, zero_on, .. } => nearest.is_some() || !zero_on.is_empty(),
        Cause::TooLarge(oversize) => oversize.probably_meant.is_some(),
        Cause::PodAffinity { .. } | Cause::TopologyLabelMissing { .. } => true,
        _ => false,
    }
}

/// Returns the answer of each pool for an unschedulable pod, best first.
pub(crate) fn answers(estimator: &Estimator<'_>, pod: &Arc<Pod>) -> Vec<PoolAnswer> {
    let inventory = estimator.cluster.inventory;
    let reports = Reports { estimator, inventory, pod };
    let mut all: Vec<PoolAnswer> =
        Autoscaler::ALL.into_iter().flat_map(|it| reports.answers_of(it)).collect();
    all.sort_by_key(PoolAnswer::rank);
    all
}

/// Downgrades `CanCome` to `Unknown` if the pool has a node that is stuck in provisioning, or if the autoscaler has
/// added no node for a Pending pod of the same controller.
pub(crate) fn doubted(cluster: ClusterState<'_>, pod: &Pod, answer: PoolAnswer) -> PoolAnswer {
    if answer.arrival != CanCome {
        return answer;
    }

    let inventory = cluster.inventory;
    let mut claims = inventory.autoscaling.claims.values().filter_map(|claim| progress(inventory, claim));
    let stuck = claims.find(|it| it.pool == answer.pool && it.arrival != IsComing).map(|it| it.reason);
    let stuck = stuck.or_else(|| {
        let group = inventory.autoscaling.groups.get(&answer.pool)?;
        let is_suspect = group.status.is_growing || group.status.n_long_unregistered > 0;
        let pools = if is_suspect { Pool::all(cluster) } else { Vec::new() };
        let state = registration(inventory, pools.iter().find(|it| it.group.id() == answer.pool)?)?;
        (state.arrival != IsComing).then_some(state.reason)
    });

    let pending = cluster.objects().pods.unassigned_in(&pod.metadata.namespace);
    let siblings = pending
        .filter(|it| it.metadata.controller().is_some_and(|owner| pod.metadata.controller() == Some(owner)));
    let mut failures = siblings.filter_map(|it| match latest_event(inventory, it, answer.pool.autoscaler) {
        Some(event) => REFUSALS.contains(&&*event.reason).then(|| refusal(event, &answer.pool)),
        None => overdue(inventory, it),
    });
    match stuck.or_else(|| failures.next()) {
        Some(reason) => PoolAnswer { arrival: Unknown, reason, ..answer },
        None => answer,
    }
}

struct Reports<'a> {
    estimator: &'a Estimator<'a>,
    inventory: &'a Inventory,
    pod: &'a Arc<Pod>,
}

impl Reports<'_> {
    fn answers_of(&self, autoscaler: Autoscaler) -> Vec<PoolAnswer> {
        let pools = self.estimator.pools.iter().filter(|pool| pool.group.autoscaler == autoscaler);
        let is_down = pools.clone().any(|pool| pool.is_autoscaler_down);

        // The autoscaler is down because this very pod is Pending, which explains nothing.
        let objects = self.estimator.cluster.objects();
        if is_down && autoscaler_pods(objects, autoscaler).iter().any(|it| it.key() == self.pod.key()) {
            return Vec::new();
        }

        let event = if is_down { None } else { latest_event(self.inventory, self.pod, autoscaler) };
        let is_refused = event.is_some_and(|it| REFUSALS.contains(&&*it.reason));
        let promised = match event {
            Some(event) if !is_refused => self.promised(autoscaler, &event.message),
            _ => Vec::new(),
        };

        let mut answers: Vec<PoolAnswer> = pools
            .map(|pool| {
                let (answer, _) = self.estimator.offer(pool, self.pod);
                if is_refused || !promised.is_empty() { answer } else { self.without_event(pool, answer) }
            })
            .collect();

        let Some(event) = event else { return answers };
        answers.retain(|answer| {
            promised.iter().all(|it| it.pool != answer.pool && !answer.pool.name.is_empty())
        });

        // As long as Karpenter counts on a node, no pool adds another.
        let is_awaited = |it: &&PoolAnswer| {
            matches!(it.reason, PoolReason::Stuck(..) | PoolReason::NominationRejected(..))
        };
        let awaited = promised.iter().find(is_awaited);
        for answer in answers.iter_mut().filter(|it| it.arrival != CannotCome) {
            match (awaited, &answer.reason) {
                (Some(awaited), _) => {
                    answer.arrival = awaited.arrival;
                    answer.reason = awaited.reason.clone();
                }
                (None, PoolReason::Fault(Fault::NotInInput | Fault::Invalid(_)))
                    if !answer.pool.name.is_empty() => {}
                (None, _) if !is_refused => {}
                (None, PoolReason::Limit { .. }) if event.message.contains("limits") => {
                    answer.arrival = CannotCome
                }
                (None, _) => {
                    answer.arrival = CannotCome;
                    answer.reason = refusal(event, &answer.pool);
                }
            }
        }

        [promised, answers].concat()
    }

    /// Checks whether the pool is already provisioning a node that suits the pod, although no Event reports that.
    /// Events are rate-limited, and many inputs have none.
    fn without_event(&self, pool: &Pool, answer: PoolAnswer) -> PoolAnswer {
        let suits = matches!(
            answer.reason,
            PoolReason::Fits | PoolReason::MaxSize(_) | PoolReason::Limit { .. } | PoolReason::NoExample
        );
        if !suits || self.inventory.pending_pod(self.pod).is_none() {
            return answer;
        }
        if let Some(state) = registration(self.inventory, pool)
            && !pool.members.is_empty()
            && (pool.group.status.is_growing || answer.arrival == CanCome)
        {
            return state;
        }

        let terms = terms_of(self.estimator.cluster.objects(), self.pod);
        let needed = self.estimator.requests(self.pod, &[]);
        let claims = self.inventory.autoscaling.claims.values().filter(|claim| {
            let is_launched = claim.awaited_condition().is_none_or(|it| it.type_ != "Launched");
            let size = claim.allocatable();
            let is_large =
                size.is_empty() || needed.iter().all(|(resource, it)| *it <= amount(size, resource));
            if is_launched {
                is_large && conflict_with(&terms, &claim.metadata.labels).is_none()
            } else {
                answer.arrival == CanCome
            }
        });
        let own =
            claims.filter_map(|claim| progress(self.inventory, claim)).filter(|it| it.pool == answer.pool);
        match own.min_by_key(PoolAnswer::rank) {
            // The claim may be meant for other pods.
            Some(it) if it.arrival == CannotCome => PoolAnswer { arrival: answer.arrival.max(Unknown), ..it },
            Some(it) => it,
            None if answer.arrival == CanCome
                && let Some(reason) = overdue(self.inventory, self.pod) =>
            {
                PoolAnswer { arrival: Unknown, reason, ..answer }
            }
            None => answer,
        }
    }

    /// Returns what has become of the nodes that an Event promises. Those that are no longer expected are left out.
    fn promised(&self, autoscaler: Autoscaler, message: &str) -> Vec<PoolAnswer> {
        if autoscaler == Autoscaler::Karpenter {
            return Vec::from_iter(self.nomination(message));
        }
        let groups = self.inventory.autoscaling.groups.values();
        let groups: Vec<_> =
            groups.filter(|it| it.autoscaler == autoscaler && !it.name().is_empty()).collect();
        let mut growing = BTreeSet::new();
        // `pod triggered scale-up: [{GROUP 3->4 (max: 10)} ...]`
        for (group, sizes) in message.split('{').skip(1).filter_map(|entry| entry.split_once(' ')) {
            // The name of a group on GCE is a URL, whose path is masked.
            let name = Some(short_name(group)).filter(|name| !name.contains('*'));
            let meant = groups.iter().filter(|it| match name {
                Some(name) => **it.name() == *name,
                None => sizes.contains(&format!("->{} (max: {})", it.status.target_size, it.spec.max)),
            });
            growing.extend(meant.filter(|it| it.status.is_growing).map(|it| it.id()));
            if groups.is_empty() {
                growing.insert(GroupId { autoscaler, name: name.unwrap_or_default().into() });
            }
        }

        let state_of = |id: GroupId| {
            let pool = self.estimator.pools.iter().find(|it| it.group.id() == id);
            let coming = PoolAnswer { pool: id, arrival: IsComing, reason: PoolReason::Requested(None) };
            pool.and_then(|pool| registration(self.inventory, pool)).unwrap_or(coming)
        };
        growing.into_iter().map(state_of).collect()
    }

    /// Follows `Pod should schedule on: nodeclaim/NAME, node/NAME`, in which either part may be missing.
    fn nomination(&self, message: &str) -> Option<PoolAnswer> {
        let named = |prefix: &str| {
            message.split([' ', ',']).find_map(|word| word.strip_prefix(prefix)).map(Str::from)
        };

        let claim_name = named("nodeclaim/");
        let claim = claim_name.as_ref().and_then(|name| self.inventory.autoscaling.claims.get(name));
        if let Some(answer) = claim.and_then(|claim| progress(self.inventory, claim)) {
            return Some(answer);
        }

        let node = named("node/").or_else(|| claim?.node_name().cloned());
        let node = node.and_then(|name| self.estimator.cluster.objects().node(&name));
        let is_starting = claim.is_none()
            && claim_name.is_some()
            && node.is_none_or(|it| it.label("karpenter.sh/initialized").is_none());

        if !is_starting {
            let node = node?;
            let rejection =
                self.estimator.trial.clone().into_rejections(self.pod, node.name()).into_iter().next()?;
            let taint = untolerated(&node.spec.taints, &self.pod.spec.tolerations, true).next();
            let message =
                taint.map_or_else(|| rejection.status.message(), |it| format!("untolerated taint {it}"));
            let reason = PoolReason::NominationRejected(node.name().clone(), message);
            return Some(PoolAnswer {
                pool: node_pool(karpenter_pool_of(node)),
                arrival: CannotCome,
                reason,
            });
        }

        let name = claim_name?;
        let pool = node_pool(name.rsplit_once('-').map(|(pool, _)| pool));
        let events = self.inventory.reported.get(&ObjectId::new("NodeClaim", "", &name));
        if events.is_some_and(|it| it.observations.iter().any(|event| *event.reason == *NO_CAPACITY)) {
            return Some(PoolAnswer {
                pool,
                arrival: CannotCome,
                reason: PoolReason::Refused(NO_CAPACITY.into()),
            });
        }

        let is_deleted = *self.inventory.coverage("NodeClaim") == Coverage::Listed
            || !self.inventory.autoscaling.claims.is_empty();
        (!is_deleted).then_some(PoolAnswer {
            pool,
            arrival: IsComing,
            reason: PoolReason::Requested(Some(name)),
        })
    }
}

/// Returns the reason of an Event, with the part of its message that is about a pool.
fn refusal(event: &Observation, pool: &GroupId) -> PoolReason {
    let gist = match &*event.reason {
        "NotTriggerScaleUp" => event.message.split_once(": ").map(|(_, reasons)| reasons),
        "FailedScheduling" => {
            // Karpenter writes one clause for each pool, and lists all requirements in it.
            let is_own = |clause: &&str| {
                let mut words = clause.split(['"', '[', ']']);
                !event.message.contains("; ") || words.any(|word| *word == *pool.name)
            };
            let clause = event.message.split("; ").find(is_own);
            clause.and_then(|it| it.get(it.rfind("no instance type")?..)?.split([',', ')', '{']).next())
        }
        _ => None,
    };

    PoolReason::Refused(
        gist.map_or_else(|| event.reason.clone(), |it| format!("{}: {}", event.reason, it.trim()).into()),
    )
}

fn overdue(inventory: &Inventory, pod: &Pod) -> Option<PoolReason> {
    let waited = age(inventory, inventory.pending_pod(pod)?.created);
    (waited > PROVISION_TIMEOUT).then_some(PoolReason::Overdue(waited))
}

fn node_pool(name: Option<&str>) -> GroupId {
    GroupId { autoscaler: Autoscaler::Karpenter, name: name.unwrap_or_default().into() }
}

/// Returns whether the nodes that cluster-autoscaler has requested for a group are coming, late or lost, or `None` if
/// it waits for none.
fn registration(inventory: &Inventory, pool: &Pool) -> Option<PoolAnswer> {
    let status = &pool.group.status;

    // A busy group keeps scaling up, and may lose an instance, while its other nodes join.
    let last_join = pool.members.iter().filter_map(|node| node.metadata.creation_timestamp).max();
    let has_recent_join = last_join.is_some() && age(inventory, last_join) <= PROVISION_TIMEOUT;
    let n_lost = if has_recent_join { 0 } else { status.n_long_unregistered };
    let waited = status.growing_since.map(|since| age(inventory, last_join.max(Some(since))));
    let waited = waited.filter(|it| *it > NODE_START);

    let (arrival, reason) = match waited {
        Some(time) if time > PROVISION_TIMEOUT => (CannotCome, PoolReason::NotRegistered { waited, n_lost }),
        _ if waited.is_some() || n_lost > 0 => (Unknown, PoolReason::NotRegistered { waited, n_lost }),
        _ if status.is_growing => (IsComing, PoolReason::Requested(None)),
        _ => return None,
    };
    Some(PoolAnswer { pool: pool.group.id(), arrival, reason })
}

/// Returns whether the node of a claim is coming or stuck, or `None` if it is in service or being removed.
fn progress(inventory: &Inventory, claim: &NodeClaim) -> Option<PoolAnswer> {
    if claim.metadata.deletion_timestamp.is_some() {
        return None;
    }
    let awaited = claim.awaited_condition()?;

    let has_failed =
        awaited.type_ == "Launched" && !matches!(&*awaited.reason, "" | "AwaitingReconciliation");
    let pool = node_pool(claim.pool().map(|it| &**it));
    let name = claim.metadata.name.clone();
    // Karpenter replaces a claim that does not register in time, so only its pool shows that this keeps happening.
    let is_repeated = awaited.type_ == "Registered"
        && inventory
            .autoscaling
            .groups
            .get(&pool)
            .is_some_and(|it| matches!(it.status.fault, Some(Fault::NodesFail(_))));

    let age = age(inventory, claim.metadata.creation_timestamp);
    let arrival = if has_failed || is_repeated || age > PROVISION_TIMEOUT {
        CannotCome
    } else if age > NODE_START {
        Unknown
    } else {
        return Some(PoolAnswer { pool, arrival: IsComing, reason: PoolReason::Requested(Some(name)) });
    };
    Some(PoolAnswer { pool, arrival, reason: PoolReason::Stuck(name, Box::new(awaited)) })
}

/// Returns an autoscaler's last word on a pod, unless that is outdated.
fn latest_event<'a>(inventory: &'a Inventory, pod: &Pod, autoscaler: Autoscaler) -> Option<&'a Observation> {
    let object =
        inventory.reported.get(&ObjectId::new("Pod", &pod.metadata.namespace, &pod.metadata.name))?;
    let decisions = object.observations.iter().filter(|it| {
        Autoscaler::of_reporter(&it.reporter) == Some(autoscaler)
            && (PROMISES.contains(&&*it.reason) || REFUSALS.contains(&&*it.reason))
            && (it.uid.is_empty() || it.uid == *pod.uid())
    });
    decisions.max_by_key(|it| it.at).filter(|it| age(inventory, it.at) <= PROVISION_TIMEOUT)
}
