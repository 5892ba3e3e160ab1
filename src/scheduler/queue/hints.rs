//! Evaluates queueing hints: whether an event may make a pod schedulable for a plugin that rejected it.
//!
//! A busy cluster has many events each second, and almost none helps a given pod. Retrying every unschedulable pod
//! for each would keep the scheduler from pods that fit. So a pod stores the plugins that rejected it, and only
//! their hint functions are called. One that returns Queue is enough, because it may have been the only plugin to
//! reject some node.
//!
//! The pod then waits for its backoff, unless that plugin had returned Pending: such a plugin was waiting for
//! another component, so the attempt was not wasted.
//!
//! # Example
//!
//! NodeResourcesFit rejects a pod on some nodes, and NodeAffinity on the others. A new PersistentVolume calls no
//! hint, because neither plugin has registered that event. A new label on a node calls the hint of NodeAffinity,
//! which returns Queue only if the node now matches the pod.
//!
//! # Invariants
//!
//! - In case of doubt, the pod is requeued. That covers a hint that fails, and a pod that no plugin has rejected because its
//!   attempt ended with an error. A needless attempt costs one cycle, but a missed event delays the pod until the
//!   periodic flush.
//! - Hint functions are pure: the number and order of calls are unspecified.
//!
//! Mirrors `isPodWorthRequeuing` of `pkg/scheduler/backend/queue/scheduling_queue.go`.

use std::collections::BTreeSet;

use crate::framework::meter::Measurement;
use crate::framework::runtime::QueueingHintFunction;
use crate::framework::{ClusterEvent, EventResource, Handle, QueuedPodInfo, QueueingHint};
use schedscope_api::{NamespacedName, Object, Str};

use super::move_log::HintResults;
use super::unschedulable_pods::Rejectors;
use super::{HintResult, PluginHint, QueueEnv, QueueingStrategy};

/// A cluster event with its matching hint functions, reusable for any number of pods.
pub(super) struct HintEvaluator<'a> {
    event: ClusterEvent,
    old: Option<&'a Object>,
    new: Option<&'a Object>,
    profiles: Vec<ProfileHints<'a>>,
}

/// The hint functions of one profile that match the event.
struct ProfileHints<'a> {
    scheduler_name: &'a Str,
    handle: Handle<'a>,
    functions: Vec<&'a QueueingHintFunction>,
}

impl ProfileHints<'_> {
    /// Returns the functions of the plugins that rejected a pod, each with whether its plugin returned Pending.
    fn of_plugins(
        &self,
        unschedulable: &BTreeSet<Str>,
        pending: &BTreeSet<Str>,
    ) -> impl Iterator<Item = (&QueueingHintFunction, bool)> {
        let functions = self.functions.iter().map(|function| (*function, pending.contains(function.plugin)));
        functions.filter(|(function, is_pending)| *is_pending || unschedulable.contains(function.plugin))
    }
}

impl<'a> HintEvaluator<'a> {
    pub(super) fn new(
        env: &QueueEnv<'a>,
        event: ClusterEvent,
        old: Option<&'a Object>,
        new: Option<&'a Object>,
    ) -> Self {
        let profiles = env
            .profiles
            .iter()
            .map(|(scheduler_name, profile)| ProfileHints {
                scheduler_name,
                handle: Handle { framework: &profile.framework, ..env.handle },
                functions: profile.hints.matching(event).collect(),
            })
            .collect();
        Self { event, old, new, profiles }
    }

    pub(super) fn event(&self) -> ClusterEvent {
        self.event
    }

    /// Returns the key of the event's object, if any.
    pub(super) fn object(&self) -> Option<NamespacedName> {
        self.new.or(self.old).map(Object::key)
    }

    /// Returns whether the event is an update of another unscheduled pod, which is irrelevant to this pod.
    pub(super) fn is_other_pod_update(&self, info: &QueuedPodInfo) -> bool {
        matches!(self.event.resource, EventResource::UnschedulablePod | EventResource::TargetPod)
            && self.old.is_some()
            && matches!(self.new, Some(Object::Pod(pod)) if pod.uid() != info.uid())
    }

    fn profile(&self, info: &QueuedPodInfo) -> Option<&ProfileHints<'a>> {
        let name = &info.pod().spec.scheduler_name;
        self.profiles.iter().find(|profile| profile.scheduler_name == name)
    }

    /// Returns [`Self::strategy`] for the pods with these rejectors, with their hint functions looked up only once.
    /// Returns `None` if the event does not concern them: their strategy is `Skip` and they have no hint results.
    pub(super) fn for_group(
        &self,
        rejectors: &Rejectors,
    ) -> Option<impl Fn(&QueuedPodInfo) -> QueueingStrategy> {
        let Rejectors { scheduler_name, unschedulable, pending } = rejectors;
        let needs_no_hints = self.event.is_wildcard() || unschedulable.is_empty() && pending.is_empty();
        let profile = self.profiles.iter().find(|it| !needs_no_hints && it.scheduler_name == scheduler_name);
        let functions: Vec<_> = profile.iter().flat_map(|it| it.of_plugins(unschedulable, pending)).collect();
        (profile.is_none() || !functions.is_empty()).then_some(move |info: &QueuedPodInfo| match profile {
            Some(profile) => self.ask(profile, functions.iter().copied(), info),
            None => self.strategy(info),
        })
    }

    /// Returns the namespace outside of which the strategy is `Skip` for the pods with these rejectors, if there is one
    /// and no metric counts the calls.
    pub(super) fn only_namespace(&self, rejectors: &Rejectors) -> Option<&'a Str> {
        let profile = self.profiles.iter().find(|it| *it.scheduler_name == rejectors.scheduler_name)?;
        let mut functions = profile.of_plugins(&rejectors.unschedulable, &rejectors.pending).peekable();

        let is_local =
            functions.peek().is_some() && functions.all(|(function, _)| function.is_namespace_local);
        if !is_local || self.event.is_wildcard() || profile.handle.framework.metering.stamp().is_some() {
            return None;
        }
        Some(&self.new.or(self.old)?.metadata().namespace)
    }

    /// Returns the queueing strategy for the pod.
    pub(super) fn strategy(&self, info: &QueuedPodInfo) -> QueueingStrategy {
        if !has_rejectors(info) {
            return QueueingStrategy::AfterBackoff;
        }
        if self.event.is_wildcard() {
            // A wildcard event with an object applies only to that pod.
            let concerns = self.new.is_none_or(|new| match new {
                Object::Pod(pod) => pod.uid() == info.uid(),
                _ => false,
            });
            return if concerns { QueueingStrategy::AfterBackoff } else { QueueingStrategy::Skip };
        }
        let Some(profile) = self.profile(info) else { return QueueingStrategy::AfterBackoff };
        self.ask(profile, profile.of_plugins(&info.unschedulable_plugins, &info.pending_plugins), info)
    }

    fn ask<'f>(
        &self,
        profile: &ProfileHints<'_>,
        functions: impl Iterator<Item = (&'f QueueingHintFunction, bool)>,
        info: &QueuedPodInfo,
    ) -> QueueingStrategy {
        let mut strategy = QueueingStrategy::Skip;
        for (function, is_pending) in functions {
            if self.measure(profile, function, info) == HintResult::Skip {
                continue;
            }
            if is_pending {
                return QueueingStrategy::Immediately;
            }

            strategy = QueueingStrategy::AfterBackoff;
            // Only a pending plugin could upgrade the strategy to `Immediately`.
            if info.pending_plugins.is_empty() {
                break;
            }
        }
        strategy
    }

    /// Returns the hint of every plugin that rejected the pod, for the move log. Returns `None` if the event
    /// is a wildcard or none of those plugins registered it.
    pub(super) fn results(&self, info: &QueuedPodInfo) -> Option<Vec<PluginHint>> {
        if !has_rejectors(info) {
            return Some(Vec::new());
        }
        if self.event.is_wildcard() {
            return None;
        }
        let profile = self.profile(info)?;
        let mut results = HintResults::default();
        for function in &profile.functions {
            if info.rejector_plugins().any(|plugin| plugin.as_ref() == function.plugin) {
                results.add(function.plugin, self.call_hint(profile, function, info));
            }
        }
        Some(results.into_vec()).filter(|results| !results.is_empty())
    }

    /// Calls a hint function and records its duration in the metrics.
    fn measure(
        &self,
        profile: &ProfileHints<'_>,
        function: &QueueingHintFunction,
        info: &QueuedPodInfo,
    ) -> HintResult {
        let metering = &profile.handle.framework.metering;
        let since = metering.stamp();
        let result = self.call_hint(profile, function, info);

        if let Some(since) = since {
            let hint = match result {
                HintResult::Skip => "QueueSkip",
                HintResult::Queue => "Queue",
                HintResult::Error(_) => "Error",
            };
            metering.take(Measurement::Hint { plugin: function.plugin, event: &self.event, hint, since });
        }
        result
    }

    fn call_hint(
        &self,
        profile: &ProfileHints<'_>,
        function: &QueueingHintFunction,
        info: &QueuedPodInfo,
    ) -> HintResult {
        let Some(hint) = &function.hint else { return HintResult::Queue };
        match hint(&profile.handle, info.pod(), self.old, self.new) {
            Ok(QueueingHint::QueueSkip) => HintResult::Skip,
            Ok(QueueingHint::Queue) => HintResult::Queue,
            Err(error) => HintResult::Error(error.to_string()),
        }
    }
}

/// Returns whether any plugin rejected the pod.
pub(super) fn has_rejectors(info: &QueuedPodInfo) -> bool {
    !(info.unschedulable_plugins.is_empty() && info.pending_plugins.is_empty())
}
