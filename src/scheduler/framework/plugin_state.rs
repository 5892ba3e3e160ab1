//! Plugin state that persists across scheduling cycles, such as assume caches and in-flight allocations.
//!
//! Plugins are immutable, so this state is stored here, with one value per type for the whole scheduler.
//! States are copy-on-write, so cloning the scheduler costs one reference per state. They are part of the
//! scheduler's digest. A state keys any per-profile data by the profile's name.

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

use schedscope_api::{Digest, Digestible, Kind, Object, ObjectStore};

use super::saved::{RestoreError, SaveError, StateReader, StateWriter, Value, items};

/// An object change from a watch, as the old and the new object. The old one is `None` on add, and the new
/// one is `None` on delete.
pub type ObjectChange = (Option<Object>, Option<Object>);

/// The changes to forward to the scheduling queue for a watch event.
#[derive(Clone, Debug, PartialEq, Default)]
pub enum QueueUpdate {
    /// The original change.
    #[default]
    AsReported,
    /// These changes instead, in order. Empty if the state suppresses the change, as an assume cache does
    /// with an update older than the assumed object.
    Instead(Vec<ObjectChange>),
}

/// A plugin's persistent state.
pub trait PluginState: Any + Clone + Send + Sync + fmt::Debug + Digestible {
    /// Whether the state only saves work, so that a scheduler can keep what a dry run has added to it.
    const IS_CACHE: bool = false;

    /// Returns the kinds of objects whose changes the state receives.
    fn kinds(&self) -> &'static [Kind] {
        &[]
    }

    /// Handles a watch event for one of the state's kinds. Called after `objects` is updated and before the
    /// queue and the queueing hints receive the event.
    fn object_changed(
        &mut self,
        _objects: &ObjectStore,
        _old: Option<&Object>,
        _new: Option<&Object>,
    ) -> QueueUpdate {
        QueueUpdate::AsReported
    }

    /// Returns the state for a [snapshot](crate::state): null if it is derived from the objects, and `None` if it
    /// cannot be saved. Without snapshots, a recording has to start with the session.
    fn save(&self, _writer: &mut StateWriter) -> Option<Value> {
        None
    }

    /// Restores what [`Self::save`] returned. The state has just received every object as an addition.
    ///
    /// # Errors
    /// Returns an error if `saved` has any other form.
    fn restore(&mut self, saved: &Value, _reader: &StateReader<'_>) -> Result<(), RestoreError> {
        if saved.is_null() { Ok(()) } else { Err(RestoreError::expected("no data")) }
    }
}

/// A dyn-compatible version of [`PluginState`].
trait AnyState: Any + Send + Sync + fmt::Debug {
    fn copy(&self) -> Arc<dyn AnyState>;
    fn listens_to(&self, kind: Kind) -> bool;
    fn changed(&mut self, objects: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate;
    fn add_to_digest(&self, digest: &mut Digest);
    fn saved(&self, writer: &mut StateWriter) -> Option<Value>;
    fn restore_from(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError>;
}

impl<T: PluginState> AnyState for T {
    fn copy(&self) -> Arc<dyn AnyState> {
        Arc::new(self.clone())
    }
    fn listens_to(&self, kind: Kind) -> bool {
        self.kinds().contains(&kind)
    }
    fn changed(&mut self, objects: &ObjectStore, old: Option<&Object>, new: Option<&Object>) -> QueueUpdate {
        self.object_changed(objects, old, new)
    }
    fn add_to_digest(&self, digest: &mut Digest) {
        self.digest(digest);
    }
    fn saved(&self, writer: &mut StateWriter) -> Option<Value> {
        self.save(writer)
    }
    fn restore_from(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.restore(saved, reader)
    }
}

#[derive(Clone, Debug)]
struct RegisteredState {
    type_id: TypeId,
    /// The first plugin that added the state.
    plugin: &'static str,
    is_cache: bool,
    state: Arc<dyn AnyState>,
}

impl RegisteredState {
    /// Returns the state mutably, cloning it first if another scheduler shares it.
    fn make_mut(&mut self) -> Option<&mut (dyn AnyState + 'static)> {
        if Arc::get_mut(&mut self.state).is_none() {
            self.state = self.state.copy();
        }
        Arc::get_mut(&mut self.state)
    }
}

/// The states of all plugins of a scheduler, in the order in which they were added.
#[derive(Clone, Debug, Default)]
pub struct PluginStates(RefCell<Vec<RegisteredState>>);

impl PluginStates {
    /// Adds a state, unless one of this type already exists.
    pub fn add<T: PluginState>(&mut self, state: T) {
        let entries = self.0.get_mut();
        let type_id = TypeId::of::<T>();
        if entries.iter().all(|entry| entry.type_id != type_id) {
            entries.push(RegisteredState {
                type_id,
                plugin: "",
                is_cache: T::IS_CACHE,
                state: Arc::new(state),
            });
        }
    }

    pub(crate) fn add_all(&mut self, plugin: &dyn super::Plugin) {
        let n_before = self.0.get_mut().len();
        plugin.add_states(self);
        self.0.get_mut().iter_mut().skip(n_before).for_each(|entry| entry.plugin = plugin.name());
    }

    /// Takes over the caches of a clone that has seen the same objects.
    pub(crate) fn keep_caches_of(&self, clone: &Self) {
        for (own, filled) in
            self.0.borrow_mut().iter_mut().zip(clone.0.borrow().iter()).filter(|(it, _)| it.is_cache)
        {
            own.state = Arc::clone(&filled.state);
        }
    }

    /// Saves all states, in order.
    pub(crate) fn save(&self, writer: &mut StateWriter) -> Result<Value, SaveError> {
        let entries = self.0.borrow();
        let save = |entry: &RegisteredState| {
            let saved = entry.state.saved(writer).ok_or(SaveError::PluginState(entry.plugin))?;
            writer.check_plugin_data(entry.plugin, &saved);
            Ok(saved)
        };
        entries.iter().map(save).collect()
    }

    /// Restores what [`Self::save`] returned for the same plugins.
    pub(crate) fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        let entries = self.0.get_mut();
        let saved = items(saved)?;
        if entries.len() != saved.len() {
            return Err(RestoreError::expected("the states of the enabled plugins"));
        }
        for (entry, saved) in entries.iter_mut().zip(saved) {
            let plugin = entry.plugin;
            let Some(state) = entry.make_mut() else { continue };
            state.restore_from(saved, reader).map_err(|error| error.within(plugin))?;
        }
        Ok(())
    }

    /// Reads a state, or returns `None` if none of this type was added. `read` must not modify any state.
    pub fn read<T: PluginState, R>(&self, read: impl FnOnce(&T) -> R) -> Option<R> {
        let entries = self.0.borrow();
        let entry = entries.iter().find(|entry| entry.type_id == TypeId::of::<T>())?;
        (&*entry.state as &dyn Any).downcast_ref().map(read)
    }

    /// Modifies a state, or returns `None` if none of this type was added. `change` must not access any other
    /// state.
    pub fn change<T: PluginState, R>(&self, change: impl FnOnce(&mut T) -> R) -> Option<R> {
        let mut entries = self.0.borrow_mut();
        let entry = entries.iter_mut().find(|entry| entry.type_id == TypeId::of::<T>())?;
        (entry.make_mut()? as &mut dyn Any).downcast_mut().map(change)
    }

    /// Passes a watch event to every state that registered its kind. Returns the changes to forward to the
    /// queue.
    pub fn object_changed(
        &mut self,
        objects: &ObjectStore,
        old: Option<&Object>,
        new: Option<&Object>,
    ) -> QueueUpdate {
        let mut queue_update = QueueUpdate::AsReported;
        let Some(kind) = old.or(new).map(Object::kind) else { return queue_update };
        for entry in self.0.get_mut().iter_mut().filter(|entry| entry.state.listens_to(kind)) {
            let Some(state) = entry.make_mut() else { continue };
            match state.changed(objects, old, new) {
                QueueUpdate::AsReported => {}
                instead @ QueueUpdate::Instead(_) => queue_update = instead,
            }
        }
        queue_update
    }
}

impl Digestible for PluginStates {
    fn digest(&self, digest: &mut Digest) {
        let entries = self.0.borrow();
        digest.len(entries.len());
        for entry in entries.iter() {
            entry.state.add_to_digest(digest);
        }
    }
}

#[cfg(test)]
mod tests {
    use schedscope_api::objects::{Namespace, Node};

    use super::*;

    #[derive(Clone, Debug, Default, PartialEq)]
    struct Observed(Vec<&'static str>);

    impl Digestible for Observed {
        fn digest(&self, digest: &mut Digest) {
            digest.len(self.0.len());
        }
    }

    impl PluginState for Observed {
        fn kinds(&self) -> &'static [Kind] {
            &[Kind::Namespace]
        }
        fn object_changed(
            &mut self,
            _: &ObjectStore,
            old: Option<&Object>,
            _: Option<&Object>,
        ) -> QueueUpdate {
            self.0.push(if old.is_some() { "changed" } else { "added" });
            QueueUpdate::Instead(Vec::new())
        }
    }

    fn observed(states: &PluginStates) -> Option<Observed> {
        states.read(|observed: &Observed| observed.clone())
    }

    #[test]
    fn a_copy_does_not_see_later_changes() {
        let mut states = PluginStates::default();
        states.add(Observed::default());
        let copy = states.clone();
        states.change(|observed: &mut Observed| observed.0.push("written"));
        assert_eq!(observed(&states), Some(Observed(vec!["written"])));
        assert_eq!(observed(&copy), Some(Observed::default()));
    }

    #[test]
    fn existing_state_is_not_replaced() {
        let mut states = PluginStates::default();
        states.add(Observed(vec!["first"]));
        states.add(Observed(vec!["second"]));
        assert_eq!(observed(&states), Some(Observed(vec!["first"])));
    }

    #[test]
    fn reading_a_state_that_was_not_added_returns_none() {
        assert_eq!(observed(&PluginStates::default()), None);
    }

    #[test]
    fn state_receives_changes_and_may_suppress_them() {
        let mut states = PluginStates::default();
        let objects = ObjectStore::default();
        let namespace = Object::from(Namespace::default());
        assert_eq!(states.object_changed(&objects, None, Some(&namespace)), QueueUpdate::AsReported);
        states.add(Observed::default());
        assert_eq!(states.object_changed(&objects, None, Some(&namespace)), QueueUpdate::Instead(Vec::new()));
        assert_eq!(
            states.object_changed(&objects, None, Some(&Object::from(Node::default()))),
            QueueUpdate::AsReported
        );
        assert_eq!(observed(&states), Some(Observed(vec!["added"])));
    }
}
