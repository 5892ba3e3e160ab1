//! The running binding cycles in start order, and the set of those that are ready to resume.
//!
//! Cycles are indexed by what they wait for, so only those with a relevant event are polled. Upstream has one
//! goroutine per cycle, blocked on a channel, a timer or a call.

use std::collections::{BTreeMap, BTreeSet};

use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, save_all, save_fields};
use schedscope_api::{Kind, Time, Uid};

use super::cycle::BindingCycle;

/// The sequence number of a binding cycle.
pub(super) type BindingNumber = u64;

/// All running binding cycles. A UID has at most one: see [`supersede_binding`](crate::abort::supersede_binding).
#[derive(Clone, Debug, Default)]
pub(super) struct BindingCycles {
    /// Boxed, because a cycle is large and is taken out and put back at every stage.
    cycles: BTreeMap<BindingNumber, Box<BindingCycle>>,
    numbers: BTreeSet<(Uid, BindingNumber)>,
    next_number: BindingNumber,
    /// The cycles that may be able to make progress.
    ready: BTreeSet<BindingNumber>,
    /// The deadlines of the cycles that wait for a timer.
    timers: BTreeSet<(Time, BindingNumber)>,
    /// The cycles that wait for a change to an object, by kind.
    watchers: BTreeSet<(Kind, BindingNumber)>,
}

impl BindingCycles {
    /// Adds a new cycle and marks it as ready.
    pub fn push(&mut self, binding: BindingCycle) {
        let number = self.next_number;
        self.next_number += 1;
        self.ready.insert(number);
        self.put_back(number, Box::new(binding));
    }

    /// Removes a pod's cycle for modification and clears its ready flag.
    pub fn take(&mut self, uid: &Uid) -> Option<(BindingNumber, Box<BindingCycle>)> {
        let number = self.number_of(uid)?;
        let binding = self.cycles.remove(&number)?;
        self.numbers.remove(&(uid.clone(), number));
        self.ready.remove(&number);
        if let Some(at) = binding.wake_at {
            self.timers.remove(&(at, number));
        }
        for kind in &binding.watched {
            self.watchers.remove(&(*kind, number));
        }
        Some((number, binding))
    }

    /// Reinserts a cycle under its number and registers its timer and watched kinds.
    pub(crate) fn put_back(&mut self, number: BindingNumber, binding: Box<BindingCycle>) {
        self.numbers.insert((binding.cycle.queued.uid().clone(), number));
        if let Some(at) = binding.wake_at {
            self.timers.insert((at, number));
        }
        self.watchers.extend(binding.watched.iter().map(|kind| (*kind, number)));
        self.cycles.insert(number, binding);
    }

    fn number_of(&self, uid: &Uid) -> Option<BindingNumber> {
        let from = (uid.clone(), 0);
        self.numbers.range(from..).next().filter(|(found, _)| found == uid).map(|(_, number)| *number)
    }

    /// Returns the cycle of a pod.
    pub fn get(&self, uid: &Uid) -> Option<&BindingCycle> {
        self.cycles.get(&self.number_of(uid)?).map(Box::as_ref)
    }

    /// Returns the cycle of a pod mutably. The caller must not change `wake_at` or `watched`.
    pub fn get_mut(&mut self, uid: &Uid) -> Option<&mut BindingCycle> {
        let number = self.number_of(uid)?;
        self.cycles.get_mut(&number).map(Box::as_mut)
    }

    /// Returns all cycles in start order.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &BindingCycle> {
        self.cycles.values().map(Box::as_ref)
    }

    /// Returns all cycles mutably. The caller must not change `wake_at` or `watched`.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut BindingCycle> {
        self.cycles.values_mut().map(Box::as_mut)
    }

    /// Returns the number of cycles.
    pub fn len(&self) -> usize {
        self.cycles.len()
    }

    /// Returns whether there are no cycles.
    pub fn is_empty(&self) -> bool {
        self.cycles.is_empty()
    }

    /// Marks the pod's cycle, if any, as ready.
    pub fn wake(&mut self, uid: &Uid) {
        self.ready.extend(self.number_of(uid));
    }

    /// Marks the cycles whose timer has expired as ready.
    pub(crate) fn wake_expired(&mut self, now: Time) {
        let expired = self.timers.iter().take_while(|(at, _)| *at <= now);
        self.ready.extend(expired.map(|(_, number)| *number));
    }

    /// Marks the cycles that watch objects of `kind` as ready.
    pub(crate) fn wake_watchers(&mut self, kind: Kind) {
        let watchers = self.watchers.range((kind, 0)..=(kind, BindingNumber::MAX));
        self.ready.extend(watchers.map(|(_, number)| *number));
    }

    /// Returns the earliest timer deadline.
    pub(crate) fn next_wake_up(&self) -> Option<Time> {
        self.timers.first().map(|(at, _)| *at)
    }

    /// Returns the first ready cycle numbered `from` or higher that is not being stepped, and clears its ready flag.
    pub(crate) fn take_next_ready(&mut self, from: BindingNumber) -> Option<(BindingNumber, Uid)> {
        let (number, uid) = self.ready.range(from..).find_map(|number| {
            let binding = self.cycles.get(number).filter(|binding| !binding.cycle.is_stepped)?;
            Some((*number, binding.cycle.queued.uid().clone()))
        })?;

        self.ready.remove(&number);
        Some((number, uid))
    }

    /// Returns the ready cycles and clears their ready flags.
    pub(crate) fn take_ready(&mut self) -> Vec<Uid> {
        let ready = std::mem::take(&mut self.ready);
        let bindings = ready.iter().filter_map(|number| self.cycles.get(number));
        bindings.map(|binding| binding.cycle.queued.uid().clone()).collect()
    }

    /// Lets stepped cycles run automatically from now on.
    pub(crate) fn release_stepped(&mut self) {
        for (number, binding) in &mut self.cycles {
            if std::mem::take(&mut binding.cycle.is_stepped) {
                self.ready.insert(*number);
            }
        }
    }
}

impl Saved for BindingCycles {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let numbers: Vec<BindingNumber> = self.cycles.keys().copied().collect();
        let mut saved =
            save_fields!(writer; numbers: numbers, next_number: self.next_number, ready: self.ready);
        saved["cycles"] = save_all(self.iter(), writer);
        saved
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let next_number = reader.field(saved, "next_number")?;
        let ready = reader.field(saved, "ready")?;
        let mut all = Self { next_number, ready, ..Self::default() };
        let numbers: BTreeSet<BindingNumber> = reader.field(saved, "numbers")?;
        let cycles: Vec<BindingCycle> = reader.field(saved, "cycles")?;
        if numbers.len() != cycles.len() || numbers.last().is_some_and(|last| *last >= next_number) {
            return Err(RestoreError::expected("an earlier number for each cycle").within("numbers"));
        }
        numbers.into_iter().zip(cycles).for_each(|(number, binding)| all.put_back(number, Box::new(binding)));
        Ok(all)
    }
}
