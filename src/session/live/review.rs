//! Keeps the warnings and the cluster's verdicts of a live session up to date.

use std::sync::Arc;
use std::time::{Duration, Instant};

use schedscope_api::inventory::Inventory;
use schedscope_api::summary::LoadSummary;
use schedscope_api::{Kind, Str};
use schedscope_cluster::clock::now;
use schedscope_cluster::engine::Engine;
use schedscope_sandbox::{ClusterSnapshot, Supplement};

use crate::input::{InputView, LoadMessages};

/// Minimum interval between two comparisons of the cluster's verdicts.
const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// The ratio of that interval to the duration of a comparison, which limits its share of the session's time.
const IDLE_RATIO: u32 = 50;

/// The warnings and the cluster's verdicts, which are recomputed periodically from the informers' cache.
pub(super) struct Review {
    /// The coverage that the informers last reported.
    pub inventory: Arc<Inventory>,
    pub input: Arc<InputView>,
    /// Set once the pods and nodes have been listed.
    pub loaded: Option<Arc<LoadMessages>>,
    is_outdated: bool,
    was_armed: bool,
    not_before: Instant,
}

impl Review {
    pub fn new(engine: &Engine) -> Self {
        let inventory = Arc::new(engine.informers().inventory());
        let input = Arc::new(InputView::of_objects(engine.informers().objects(), Arc::clone(&inventory)));
        Self {
            inventory,
            input,
            loaded: None,
            is_outdated: false,
            was_armed: false,
            not_before: Instant::now(),
        }
    }

    /// Notes that the cache has changed. Returns whether its coverage has changed too.
    pub fn invalidate(&mut self, engine: &Engine) -> bool {
        self.is_outdated = true;
        let inventory = engine.informers().inventory();
        let has_changed = inventory != *self.inventory;
        if has_changed {
            self.inventory = Arc::new(inventory);
            self.not_before = Instant::now();
        }
        has_changed
    }

    /// Returns the time until [`Review::update`] has work to do.
    pub(crate) fn due_in(&self) -> Option<Duration> {
        self.is_outdated.then(|| self.not_before.saturating_duration_since(Instant::now()))
    }

    /// Reviews the cache again if that is due, and returns whether it was. Verdicts are compared only for a console.
    pub fn update(
        &mut self,
        engine: &Engine,
        supplement: Option<Arc<Supplement>>,
        source: &str,
        has_console: bool,
    ) -> bool {
        let is_armed = engine.control().is_armed();
        self.is_outdated |= std::mem::replace(&mut self.was_armed, is_armed) != is_armed;
        if self.due_in() != Some(Duration::ZERO) {
            return false;
        }

        let start = Instant::now();
        let now = now();
        let objects = engine.informers().objects();
        // While the session is armed, the verdicts in the cluster are its own.
        self.input = Arc::new(if has_console && !is_armed {
            let snapshot = ClusterSnapshot::new(engine.verifier(), Arc::clone(&self.inventory), now);
            let mut sandbox = snapshot.with_supplement(supplement).resume(|_| {});
            if engine.allows_extenders() {
                sandbox.inventory_mut().set_extenders_omitted(engine.scheduler().extender_urls(), false);
            }
            InputView::of_sandbox(&sandbox)
        } else {
            InputView::of_objects(objects, Arc::clone(&self.inventory))
        });

        if self.loaded.is_none() && !self.input.is_unknown(Kind::Pod) && !self.input.is_unknown(Kind::Node) {
            let summary = LoadSummary::new(Str::from(source), objects, &self.inventory);
            self.loaded = Some(Arc::new(LoadMessages { summary, notes: Vec::new() }));
        }

        self.is_outdated = false;
        self.not_before = Instant::now() + MIN_INTERVAL.max(start.elapsed() * IDLE_RATIO);
        true
    }
}
