//! The state that plugins carry from one extension point to the next within a scheduling cycle.
//!
//! Upstream's `CycleState` is an untyped map. Here entries are keyed by their type, so a plugin reads its
//! data without a cast. Entries are copy-on-write, so cloning the state for a preemption dry run costs one
//! reference per entry.

use std::any::{Any, TypeId};
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use schedscope_api::Str;

use super::api_write::{ApiWrite, WriteResult};
use super::call_observer::{Access, Call, CallObserver, Method, Returned, StateScope};
use super::saved::{RestoreError, SaveError, StateReader, StateWriter, Value, saved_struct};
use super::{Framework, Handle, NodeInfo, Plugin, PodInfo};
use crate::config::plugin_names::is_in_tree;

/// Data that a plugin can store in a [`CycleState`]. Its `Debug` output is shown to the user unless the plugin
/// implements [`describe_state`](super::ExplainPlugin::describe_state).
pub trait StateData: Any + Send + Sync + fmt::Debug {}

impl<T: Any + Send + Sync + fmt::Debug> StateData for T {}

#[derive(Clone)]
struct CycleValue {
    type_id: TypeId,
    plugin: &'static str,
    data: Arc<dyn Any + Send + Sync>,
    debug: fn(&(dyn Any + Send + Sync), &mut fmt::Formatter<'_>) -> fmt::Result,
}

/// The plugin state of one scheduling cycle.
#[derive(Clone, Default)]
pub struct CycleState {
    entries: Vec<CycleValue>,
    /// Filter plugins whose PreFilter returned Skip.
    pub skip_filter_plugins: BTreeSet<&'static str>,
    /// `skip_filter_plugins` as a bit set indexed by position among the profile's Filter plugins, for a fast
    /// check on every node.
    pub(super) skip_filter_bits: u64,
    /// Score plugins whose PreScore returned Skip.
    pub skip_score_plugins: BTreeSet<&'static str>,
    /// PreBind plugins that may run in parallel.
    pub parallel_pre_bind_plugins: BTreeSet<&'static str>,
    /// PreBind plugins whose PreBindPreFlight returned Skip.
    pub skip_pre_bind_plugins: BTreeSet<&'static str>,
    /// The number of the pod group cycle, if the pod is being tried as a member in one. The pod is then
    /// assumed only in the snapshot.
    pub pod_group_cycle: Option<u64>,
    /// Whether PostFilter is skipped, for a dry run that only checks whether the pod fits.
    pub skip_all_post_filter_plugins: bool,
    /// Whether PostFilter is running, so that a call of Filter belongs to a dry run of preemption.
    pub(crate) is_in_post_filter: bool,
    /// The node on which preemption is to make room, if the operator has picked one.
    pub(crate) picked_candidate: Option<Str>,
    /// The number of scheduling attempts that the pod had before this one.
    pub(crate) n_earlier_attempts: u32,
    /// Whether the details that only a trace shows are omitted. Does not affect scheduling.
    pub skip_evidence: bool,
    /// Whether plugin durations are measured (`recordPluginMetrics`). Does not affect scheduling.
    pub is_sample: bool,
    write_results: Vec<(&'static str, ApiWrite, WriteResult)>,
    observer: Option<Arc<dyn CallObserver>>,
    scope: StateScope,
}

impl CycleState {
    /// Creates an empty state.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty state and sets whether plugin durations are measured.
    pub fn sampled(is_sample: bool) -> Self {
        Self { is_sample, ..Self::default() }
    }

    /// Creates an empty state that reports the calls of its cycle.
    pub(crate) fn observed(observer: Arc<dyn CallObserver>) -> Self {
        Self { observer: Some(observer), ..Self::default() }
    }

    /// Stops reporting calls, for a copy whose calls are not part of the cycle.
    pub(crate) fn stop_observing(&mut self) {
        self.observer = None;
    }

    /// Returns a state that shares this one's entries and has nothing else.
    pub fn entries_only(&self) -> Self {
        Self { entries: self.entries.clone(), ..Self::default() }
    }

    /// Returns whether calls are reported, in which case no call may be saved by batching.
    #[inline]
    pub(crate) const fn is_observed(&self) -> bool {
        self.observer.is_some()
    }

    /// Reports that a plugin is about to be called.
    #[inline]
    pub(crate) fn begin_call(&self) {
        if let Some(observer) = &self.observer {
            observer.begin_call();
        }
    }

    /// Reports that the plugin has returned.
    #[inline]
    pub(crate) fn end_call<'a>(&self, call: impl FnOnce() -> Call<'a>) {
        if let Some(observer) = &self.observer {
            observer.end_call(call(), self, self.scope);
        }
    }

    /// Reports a step that accesses no entry.
    #[inline]
    pub(crate) fn report<'a>(&self, call: impl FnOnce() -> Call<'a>) {
        self.begin_call();
        self.end_call(call);
    }

    #[inline]
    fn report_access<T: StateData>(&self, access: Access) {
        if let Some(observer) = &self.observer {
            observer.access(TypeId::of::<T>(), access);
        }
    }

    /// Reports that Filter stores its result for a node in the entry, which kube-scheduler does under a mutex.
    #[inline]
    pub(crate) fn report_locked_write<T: StateData>(&self) {
        self.report_access::<T>(Access::Modify);
    }

    /// Returns a copy for the dry run of a preemption on a node.
    pub(super) fn clone_for_dry_run(&self, framework: &Framework, node: &NodeInfo) -> Self {
        self.clone_for(StateScope { is_dry_run: true, ..self.scope }, framework, node)
    }

    /// Returns a copy to which the nominated pods of a node are added.
    pub(super) fn clone_for_nominated_pods(&self, framework: &Framework, node: &NodeInfo) -> Self {
        self.clone_for(StateScope { has_nominated_pods: true, ..self.scope }, framework, node)
    }

    fn clone_for(&self, scope: StateScope, framework: &Framework, node: &NodeInfo) -> Self {
        let copy = Self { scope, ..self.clone() };
        if self.is_observed() {
            // Without copy-on-write, Clone has to copy every entry that AddPod and RemovePod can change.
            let can_change = |name: &&str| {
                let plugin = framework.plugins.pre_filter.iter().find(|plugin| plugin.name() == *name);
                plugin.and_then(|plugin| plugin.as_pre_filter()?.pre_filter_extensions()).is_some()
            };
            let copied: Vec<_> = self.entries.iter().map(|entry| entry.plugin).filter(can_change).collect();
            copy.report(|| Call {
                returned: Returned::Copied(&copied),
                ..Call::step(Method::Clone, node, None)
            });
        }
        copy
    }

    /// Stores `data` for `plugin`, replacing any entry of the same type.
    pub fn write<T: StateData>(&mut self, plugin: &'static str, data: T) {
        self.report_access::<T>(Access::Write);
        self.delete::<T>();
        self.entries.push(CycleValue {
            type_id: TypeId::of::<T>(),
            plugin,
            data: Arc::new(data),
            debug: |any, f| match any.downcast_ref::<T>() {
                Some(data) => fmt::Debug::fmt(data, f),
                None => Ok(()),
            },
        });
    }

    /// Returns the entry of type `T`, if any.
    pub fn read<T: StateData>(&self) -> Option<&T> {
        let entry = self.entries.iter().find(|entry| entry.type_id == TypeId::of::<T>())?;
        self.report_access::<T>(Access::Read);
        entry.data.downcast_ref()
    }

    /// Returns the entry of type `T` mutably, cloning it first if another state shares it.
    pub fn read_mut<T: StateData + Clone>(&mut self) -> Option<&mut T> {
        let index = self.entries.iter().position(|entry| entry.type_id == TypeId::of::<T>())?;
        self.report_access::<T>(Access::Modify);
        let entry = &mut self.entries[index];
        if Arc::get_mut(&mut entry.data).is_none() {
            let copy = entry.data.downcast_ref::<T>()?.clone();
            entry.data = Arc::new(copy);
        }
        Arc::get_mut(&mut entry.data)?.downcast_mut()
    }

    /// Removes the entry of type `T`.
    pub fn delete<T: StateData>(&mut self) {
        self.entries.retain(|entry| entry.type_id != TypeId::of::<T>());
    }

    /// Removes and returns the oldest result of a write that the plugin requested in PreBind.
    pub fn take_write_result(&mut self, plugin: &str) -> Option<(ApiWrite, WriteResult)> {
        let index = self.write_results.iter().position(|(requester, ..)| *requester == plugin)?;
        let (_, write, result) = self.write_results.remove(index);
        Some((write, result))
    }

    /// Stores the result of a write that the plugin requested.
    pub fn put_write_result(&mut self, plugin: &'static str, write: ApiWrite, result: WriteResult) {
        self.write_results.push((plugin, write, result));
    }

    /// Returns the entries, in the order written.
    pub fn entries(&self) -> impl Iterator<Item = StateEntry<'_>> {
        self.entries.iter().map(StateEntry)
    }

    /// Saves the entries of a pod's binding cycle, by plugin name.
    pub(crate) fn save_entries(
        &self,
        handle: &Handle<'_>,
        pod: &PodInfo,
        node_name: &Str,
        writer: &mut StateWriter,
    ) -> Result<Value, SaveError> {
        let mut saved = serde_json::Map::new();
        let all = &handle.framework.all;
        let plugins = &handle.framework.plugins;
        for (name, plugin) in all.iter().filter_map(|plugin| Some((plugin.name(), plugin.as_save()?))) {
            let data = plugin.save(handle, self, pod, node_name, writer);
            writer.check_plugin_data(name, &data);
            saved.insert(name.to_owned(), data);
        }

        // Any out-of-tree plugin that still runs may read the entry of another one.
        let is_out_of_tree = |plugin: &Arc<dyn Plugin>| !is_in_tree(plugin.name());
        let later = [&plugins.reserve, &plugins.pre_bind, &plugins.bind, &plugins.post_bind];
        let unsaved = self.entries.iter().find(|it| !is_in_tree(it.plugin) && !saved.contains_key(it.plugin));
        match unsaved {
            Some(entry) if later.into_iter().flatten().any(is_out_of_tree) => {
                Err(SaveError::CycleState(entry.plugin))
            }
            _ => Ok(saved.into()),
        }
    }

    /// Restores what [`Self::save_entries`] returned.
    pub(crate) fn restore_entries(
        &mut self,
        framework: &Framework,
        node_name: &Str,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        for plugin in framework.all.iter().filter_map(|plugin| plugin.as_save()) {
            if let Some(data) = saved.get(plugin.name()).filter(|data| !data.is_null()) {
                plugin.restore(self, node_name, data, reader).map_err(|error| error.within(plugin.name()))?;
            }
        }
        Ok(())
    }
}

// The plugins save the entries. The other omitted fields are only read before Reserve.
saved_struct!(CycleState {
    parallel_pre_bind_plugins, skip_pre_bind_plugins, pod_group_cycle, write_results;
    entries: Vec::new(),
    is_in_post_filter: false,
    picked_candidate: None,
    n_earlier_attempts: 0,
    skip_filter_plugins: BTreeSet::new(),
    skip_filter_bits: 0,
    skip_score_plugins: BTreeSet::new(),
    skip_all_post_filter_plugins: false,
    skip_evidence: true,
    is_sample: false,
    observer: None,
    scope: StateScope::default()
});

/// One entry of a [`CycleState`].
#[derive(Clone, Copy)]
pub struct StateEntry<'a>(&'a CycleValue);

impl<'a> StateEntry<'a> {
    /// Returns the name of the plugin that wrote the entry.
    pub fn plugin(&self) -> &'static str {
        self.0.plugin
    }

    /// Returns the type of the data, which is the key of the entry.
    pub fn id(&self) -> TypeId {
        self.0.type_id
    }

    /// Returns the data.
    pub fn data(&self) -> &'a dyn Any {
        self.0.data.as_ref()
    }
}

impl fmt::Debug for StateEntry<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (self.0.debug)(self.0.data.as_ref(), f)
    }
}

impl fmt::Debug for CycleState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.entries().map(|entry| (entry.plugin(), entry))).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_does_not_see_later_changes() {
        let mut state = CycleState::new();
        state.write("P", vec![1]);
        let copy = state.clone();
        if let Some(list) = state.read_mut::<Vec<i32>>() {
            list.push(2);
        }
        assert_eq!(state.read::<Vec<i32>>(), Some(&vec![1, 2]));
        assert_eq!(copy.read::<Vec<i32>>(), Some(&vec![1]));
    }

    #[test]
    fn reading_an_unwritten_type_returns_none() {
        assert_eq!(CycleState::new().read::<u8>(), None);
    }
}
