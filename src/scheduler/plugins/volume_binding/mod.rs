//! VolumeBinding: binds a pod's claims to volumes that are accessible from its node, or triggers provisioning
//! there.
//!
//! Follows `plugins/volumebinding/volume_binding.go`. Upstream's Filter stores its result for each node in
//! the cycle state. Here PreFilter looks up all inputs, and a node's result is recomputed wherever it is
//! needed.

mod about;
mod annotations;
mod assume_cache;
mod binder;
mod by_label;
mod claims;
mod description;
mod error;
mod explain;
mod hints;
mod matching;
mod pre_bind;
mod provisioning;
mod scoring;
mod volumes;
mod wait;

#[cfg(test)]
mod tests;

use std::sync::Arc;

pub use self::annotations::{BIND_COMPLETED, BOUND_BY_CONTROLLER, SELECTED_NODE};
pub use self::assume_cache::{Assumed, VolumeState};
pub use self::claims::{ImmediateBindingReason, UnboundClaim};
pub use self::error::InvalidClaimSelector;
pub use self::explain::{
    CapacityCandidate, CapacityScore, ClaimExplanation, ClaimOutcome, NotProvisioned, VolumeCandidate,
    explain_capacity, explain_match, explain_unbound,
};
pub use self::matching::{ClaimRequirements, Match, Mismatch, is_bound_to};
pub use self::scoring::ClassUse;

pub use self::wait::{VolumeWait, volume_wait};

use self::binder::{PodVolumes, VolumeEvaluation, evaluate_node, is_same_on_all_nodes};
use self::claims::{PodVolumeClaims, are_all_bound, usable_claims};
use self::error::{BindError, VolumeError};
use self::pre_bind::{Checker, PreBindAction, PreBindStage};
use self::scoring::{CapacityScorer, Scoring};
use super::helper::signers;
use super::names;
use crate::config::plugin_args::VolumeBindingArgs;
use crate::config::{Behavior, FeatureGates, Gate};
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, saved_struct};
use crate::framework::{
    ClusterEventWithHint, Code, CycleState, EnqueueExtensions, ExplainPlugin, FilterBatch, FilterPlugin,
    Handle, HandleRequest, NodeInfo, NodeList, Plugin, PluginStates, PodDependence, PodInfo, PreBindPlugin,
    PreBindPreFlightResult, PreBindProgress, PreFilterPlugin, PreFilterResult, PreScorePlugin, Reason,
    ReasonCode, ReservePlugin, SavePlugin, ScorePlugin, SignFragment, SignPlugin, Status,
};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Duration, NamespacedName, Str};

const UNBOUND_IMMEDIATE: Reason =
    Reason::fixed(ReasonCode::ClaimUnboundImmediate, "pod has unbound immediate PersistentVolumeClaims");

/// Finds or provisions a volume for each claim of a pod, and binds them before the pod.
#[derive(Clone, Debug)]
pub struct VolumeBinding {
    bind_timeout: Duration,
    /// The scorer, or `None` if StorageCapacityScoring is disabled.
    scorer: Option<CapacityScorer>,
    has_default_shape: bool,
    /// Whether VolumeAttributesClass is enabled.
    has_attributes_classes: bool,
    /// Whether PreBind reports a missing object in the API server's words.
    has_api_messages: bool,
}

impl VolumeBinding {
    /// Creates the plugin with the given arguments and feature gates.
    pub fn new(args: &VolumeBindingArgs, gates: &FeatureGates) -> Self {
        let scores = gates.is_enabled(Gate::StorageCapacityScoring);
        Self {
            bind_timeout: args.bind_timeout,
            scorer: scores.then(|| CapacityScorer::new(&args.shape)),
            has_default_shape: args
                .shape
                .iter()
                .map(|point| (point.utilization, point.score))
                .eq([(0, 10), (100, 0)]),
            has_attributes_classes: gates.is_enabled(Gate::VolumeAttributesClass),
            has_api_messages: gates.has(Behavior::VolumeNotFoundMessage),
        }
    }
}

/// The plugin's state during one scheduling cycle.
#[derive(Clone, Debug, Default)]
struct StateData {
    /// `None` if the pod has no claims.
    claims: Option<Arc<PodVolumeClaims>>,
    /// Whether Reserve found all claims to be bound.
    all_bound: bool,
    /// The reserved node and its volume plan, set by Reserve.
    reserved: Option<(Str, PodVolumes)>,
    /// The progress of PreBind.
    progress: Option<PreBindStage>,
    /// The plan from Filter for the selected node, in a restored state, which has no `claims`.
    restored_plan: Option<PodVolumes>,
}

/// Returns the unbound claims of a pod after Reserve, each with its volume, or `None` if one is to be provisioned.
pub(crate) fn reserved_volumes(state: &CycleState) -> Vec<(NamespacedName, Option<Str>)> {
    let data = state.read::<StateData>().filter(|data| !data.all_bound);
    let Some((_, volumes)) = data.and_then(|data| data.reserved.as_ref()) else { return Vec::new() };
    let existing =
        volumes.bindings.iter().map(|it| (it.claim.metadata.key(), Some(it.volume.metadata.name.clone())));
    existing.chain(volumes.provisions.iter().map(|it| (it.claim.metadata.key(), None))).collect()
}

saved_struct!(StateData { all_bound, reserved, progress, restored_plan; claims: None });

/// The claims for which PreFilter rejected the pod, kept for explanations.
#[derive(Clone, Debug)]
struct UnboundImmediate(Vec<UnboundClaim>);

/// Returns the error for when PreFilter did not run (`fwk.ErrNotFound`).
fn not_found() -> Status {
    Status::error("not found")
}

fn no_volumes_for(node_name: &Str) -> Status {
    Status::error(format!("no pod volume found for node {node_name:?}"))
}

/// Computes the Filter result for a node. Returns `None` if the pod has no claims or the plugin is not
/// enabled at Filter.
fn filter_result(
    handle: &Handle<'_>,
    data: &StateData,
    node: &Node,
) -> Result<Option<VolumeEvaluation>, VolumeError> {
    let is_filter = |plugin: &Arc<dyn Plugin>| plugin.name() == names::VOLUME_BINDING;
    let Some(claims) = &data.claims else { return Ok(None) };
    if !handle.framework.plugins.filter.iter().any(is_filter) {
        return Ok(None);
    }
    evaluate_node(claims, node).map(Some)
}

/// Returns the volume plan for the named node: the reserved plan if Reserve ran for that node, otherwise a
/// recomputed one.
fn plan_for(
    handle: &Handle<'_>,
    data: &StateData,
    node_name: &Str,
) -> Result<Option<PodVolumes>, VolumeError> {
    if let Some((_, volumes)) = data.reserved.as_ref().filter(|(reserved, _)| reserved == node_name) {
        return Ok(Some(volumes.clone()));
    }
    if data.restored_plan.is_some() {
        return Ok(data.restored_plan.clone());
    }
    let Some(node) = handle.snapshot.get(node_name).and_then(|info| info.node()) else { return Ok(None) };
    Ok(filter_result(handle, data, node)?.map(|evaluation| evaluation.volumes))
}

impl Plugin for VolumeBinding {
    fn name(&self) -> &'static str {
        names::VOLUME_BINDING
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(VolumeState::default());
    }
    implements! {
        as_pre_filter: PreFilterPlugin,
        as_filter: FilterPlugin,
        as_pre_score: PreScorePlugin,
        as_score: ScorePlugin,
        as_reserve: ReservePlugin,
        as_pre_bind: PreBindPlugin,
        as_enqueue_extensions: EnqueueExtensions,
        as_sign: SignPlugin,
        as_save: SavePlugin,
        as_explain: ExplainPlugin,
    }
}

impl SavePlugin for VolumeBinding {
    fn save(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        node_name: &Str,
        writer: &mut StateWriter,
    ) -> Value {
        let with_plan = |data: &StateData| {
            // PreBind and Unreserve treat an error like a missing plan.
            let plan = plan_for(handle, data, node_name).ok().flatten();
            let restored_plan = if data.reserved.is_none() { plan } else { None };
            StateData { restored_plan, ..data.clone() }
        };
        state.read::<StateData>().map(with_plan).save(writer)
    }

    fn restore(
        &self,
        state: &mut CycleState,
        _: &Str,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        state.write(self.name(), StateData::restore(saved, reader)?);
        Ok(())
    }
}

impl PreFilterPlugin for VolumeBinding {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let keys = match usable_claims(&pod.pod, handle.objects) {
            Err(error) => return (None, Status::unresolvable(error.reason())),
            Ok(keys) if keys.is_empty() => {
                state.write(self.name(), StateData::default());
                return (None, Status::skip());
            }
            Ok(keys) => keys,
        };

        let profile = &handle.framework.profile_name;
        let claims = handle
            .state(|volumes: &VolumeState| {
                PodVolumeClaims::of(&keys, handle.objects, volumes, profile, self.has_attributes_classes)
            })
            .unwrap_or(Err(VolumeError::NoState));
        let claims = match claims {
            Ok(claims) => claims,
            Err(error) => return (None, Status::error(error)),
        };

        if !claims.unbound_immediate.is_empty() {
            state.write(self.name(), UnboundImmediate(claims.unbound_immediate));
            return (None, Status::unresolvable(UNBOUND_IMMEDIATE));
        }
        state.write(self.name(), StateData { claims: Some(Arc::new(claims)), ..StateData::default() });
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for VolumeBinding {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        let Some(data) = state.read::<StateData>() else { return not_found() };
        // Filter only runs for a pod without claims if the profile enables the plugin at Filter but not at
        // PreFilter.
        let Some(claims) = &data.claims else { return Status::SUCCESS };
        let Some(node) = node.node() else { return Status::SUCCESS };

        // DIVERGES: kube-scheduler's Filter sees a change of storage that arrives after PreFilter; here only preemption does.
        let refresh = |volumes: &VolumeState| claims.refreshed(handle.objects, &volumes.index);
        let refreshed = if state.is_in_post_filter { handle.state(refresh).flatten() } else { None };

        match evaluate_node(refreshed.as_ref().unwrap_or(claims), node) {
            Err(error) => Status::error(error),
            Ok(evaluation) if evaluation.reasons.is_empty() => {
                state.report_locked_write::<StateData>();
                Status::SUCCESS
            }
            Ok(evaluation) => Status::with_reasons(Code::UnschedulableAndUnresolvable, evaluation.reasons),
        }
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);
        let claims = state.read::<StateData>().and_then(|data| data.claims.as_ref());
        if !state.is_in_post_filter && claims.is_some_and(|claims| is_same_on_all_nodes(claims)) {
            batch.filter_by_membership(&[], filter);
        } else {
            batch.filter_each(filter);
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

impl PreScorePlugin for VolumeBinding {
    fn pre_score(&self, _: &Handle<'_>, state: &mut CycleState, _: &PodInfo, _: NodeList<'_>) -> Status {
        match (&self.scorer, state.read::<StateData>()) {
            (None, _) => Status::skip(),
            (Some(_), None) => not_found(),
            (Some(scorer), Some(_)) => {
                state.write(self.name(), Scoring(scorer.clone()));
                Status::SUCCESS
            }
        }
    }
}

impl ScorePlugin for VolumeBinding {
    fn score(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        _: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let Some(scorer) = &self.scorer else { return Ok(0) };
        let data = state.read::<StateData>().ok_or_else(not_found)?;
        let Some(node) = node.node() else { return Ok(0) };
        let evaluation = filter_result(handle, data, node).map_err(Status::error)?;
        Ok(evaluation.map_or(0, |evaluation| scorer.score(&evaluation.volumes)))
    }
}

impl ReservePlugin for VolumeBinding {
    fn reserve(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str) -> Status {
        let Some(data) = state.read_mut::<StateData>() else { return not_found() };
        let mut volumes = match plan_for(handle, data, node_name) {
            Ok(Some(volumes)) => volumes,
            Ok(None) => {
                data.all_bound = true;
                return Status::SUCCESS;
            }
            Err(error) => return Status::error(error),
        };

        // If a trace shares the claims, `Arc::get_mut` fails and the trace keeps its evidence.
        if let Some(claims) = data.claims.as_mut().and_then(Arc::get_mut) {
            claims.forget_evidence();
        }

        let profile = &handle.framework.profile_name;
        let assumed = handle
            .change_state(|state: &mut VolumeState| {
                let assumed = state.assumed_mut(profile);
                let all_bound = are_all_bound(&pod.pod, handle.objects, assumed);
                if !all_bound {
                    volumes.assume(node_name, handle.objects, assumed)?;
                }
                Ok(all_bound)
            })
            .unwrap_or(Err(VolumeError::NoState));

        data.reserved = Some((node_name.clone(), volumes));
        match assumed {
            Ok(all_bound) => {
                data.all_bound = all_bound;
                Status::SUCCESS
            }
            Err(error) => Status::error(error),
        }
    }

    fn unreserve(&self, handle: &Handle<'_>, state: &mut CycleState, _: &PodInfo, node_name: &Str) {
        let Some(data) = state.read::<StateData>() else { return };
        // If this plugin's Reserve did not run, the plan from Filter is reverted anyway.
        if let Ok(Some(volumes)) = plan_for(handle, data, node_name) {
            let profile = &handle.framework.profile_name;
            handle.change_state(|state: &mut VolumeState| volumes.revert(state.assumed_mut(profile)));
        }
    }
}

impl PreBindPlugin for VolumeBinding {
    fn pre_bind_pre_flight(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        _: &PodInfo,
        node_name: &Str,
    ) -> (PreBindPreFlightResult, Status) {
        let status = match state.read::<StateData>() {
            None => not_found(),
            Some(data) if data.all_bound => Status::skip(),
            Some(data) if matches!(plan_for(handle, data, node_name), Ok(Some(_))) => Status::SUCCESS,
            // The profile does not enable the plugin at Reserve.
            Some(_) => no_volumes_for(node_name),
        };
        (PreBindPreFlightResult { allow_parallel: true }, status)
    }

    fn pre_bind(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_name: &Str,
        cancelled: Option<&str>,
    ) -> PreBindProgress {
        let done = |status| PreBindProgress::Done(status);
        let Some(data) = state.read::<StateData>() else { return done(not_found()) };
        if data.all_bound {
            return done(Status::SUCCESS);
        }

        if data.reserved.is_none() {
            // If the plugin is not enabled at Reserve, use the plan from Filter, provided that it has
            // bindings.
            let Ok(Some(plan)) = plan_for(handle, data, node_name) else {
                return done(no_volumes_for(node_name));
            };
            if plan.bindings.is_empty() {
                let text = format!("failed to get cached bindings for pod {:?}", pod.pod.key().to_string());
                return done(Status::error(text));
            }
            if let Some(data) = state.read_mut::<StateData>() {
                data.reserved = Some((node_name.clone(), plan));
            }
        }

        let Some(data) = state.read::<StateData>() else { return done(not_found()) };
        let is_writing = data.progress.as_ref().is_some_and(|progress| progress.is_writing);
        let outcome = if is_writing { state.take_write_result(self.name()) } else { None };
        let Some(data) = state.read_mut::<StateData>() else { return done(not_found()) };
        let Some((_, volumes)) = &mut data.reserved else { return done(no_volumes_for(node_name)) };
        let progress = data.progress.get_or_insert_with(|| PreBindStage::new(volumes));

        let written = match outcome {
            Some((_, result)) => progress.written(&mut volumes.bindings, result),
            None => Ok(()),
        };
        let step = match (written, cancelled) {
            (Err(failure), _) => Err(Status::error(failure)),
            (Ok(()), Some(reason)) => Err(Status::error(reason)),
            (Ok(()), None) => Ok(progress.next_step(&volumes.bindings)),
        };

        let status = match step {
            Ok(PreBindAction::Write(write)) => {
                let pod = pod.uid().clone();
                let plugin = self.name();
                handle.request(HandleRequest::Write { pod, plugin, write });
                return PreBindProgress::Pending { wake_at: None };
            }
            Ok(PreBindAction::Wait) => return PreBindProgress::Pending { wake_at: None },
            Ok(PreBindAction::Poll) => {
                let key = pod.pod.key();
                let poll = handle.state(|state: &VolumeState| {
                    let objects = handle.objects;
                    let has_api_messages = self.has_api_messages;
                    let checker = Checker { pod: &key, node_name, objects, state, has_api_messages };
                    progress.poll(handle.now, self.bind_timeout, |claims| {
                        checker.check(&volumes.bindings, claims)
                    })
                });
                return match poll.unwrap_or(Err(BindError::Other(VolumeError::NoState))) {
                    Ok(None) => done(Status::SUCCESS),
                    Ok(wake_at) => PreBindProgress::Pending { wake_at },
                    Err(reason) => done(Status::error(format!("binding volumes: {reason}"))),
                };
            }
            Err(status) => status,
        };

        // PreBind has failed, so whatever was not written must no longer be assumed.
        let not_written = progress.not_written(volumes);
        let profile = &handle.framework.profile_name;
        handle.change_state(|state: &mut VolumeState| not_written.revert(state.assumed_mut(profile)));
        done(status)
    }
}

impl EnqueueExtensions for VolumeBinding {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        hints::events()
    }
}

impl SignPlugin for VolumeBinding {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        Ok(vec![signers::volumes(pod)?])
    }
}
