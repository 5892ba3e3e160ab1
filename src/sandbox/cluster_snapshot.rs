//! Turns the state of a scheduler that has no sandbox into the input of an analysis.
//!
//! Every analysis reads a [`Sandbox`]. Files are loaded into one. A live session, a replay, an export and a fork have
//! only a scheduler, and get their sandbox from a [`ClusterSnapshot`], so that all give the same answers.

use std::sync::Arc;

use schedscope_api::Time;
use schedscope_api::inventory::Inventory;
use schedscope_api::workloads::ControllerObject;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::{Command, Input};

use crate::controllers::{ClusterInput, Controllers};
use crate::sandbox::Sandbox;
use crate::supplement::Supplement;
use crate::workloads::WorkloadOrigin;

/// All that is known about a watched or recorded cluster at one time.
///
/// It is cheap to create. Converting it to a sandbox reads every pod.
#[derive(Clone, Debug)]
pub struct ClusterSnapshot {
    scheduler: Scheduler,
    inventory: Arc<Inventory>,
    supplement: Option<Arc<Supplement>>,
    effects: Vec<Effect>,
    start: Time,
    now: Time,
}

impl ClusterSnapshot {
    /// Takes the objects that a scheduler has received until `now`. `inventory` states what they cover.
    pub fn new(scheduler: &Scheduler, inventory: impl Into<Arc<Inventory>>, now: Time) -> Self {
        Self {
            scheduler: scheduler.clone(),
            inventory: inventory.into(),
            supplement: None,
            effects: Vec::new(),
            start: now,
            now,
        }
    }

    /// Adds a read of what is not watched. It must be of about the same time as the objects.
    #[must_use]
    pub fn with_supplement(self, supplement: Option<Arc<Supplement>>) -> Self {
        Self { supplement, ..self }
    }

    /// Makes the sandbox continue a session that began at `start`, and execute the calls that are in flight.
    #[must_use]
    pub fn with_session(self, start: Time, effects: Vec<Effect>) -> Self {
        Self { start, effects, ..self }
    }

    /// Returns the state that the cluster reported, without predictions. No controller changes it.
    pub fn into_reported(mut self) -> Sandbox {
        if self.scheduler.observed_periods().is_observing() {
            self.scheduler.handle(self.now, Input::Command(Command::Operate));
            while self.scheduler.poll_effect().is_some() {}
        }
        self.fork(Controllers::default(), |_| {})
    }

    /// Returns a sandbox that continues without predictions, with these controllers. Workloads that were not read are
    /// inferred from their pods. Calls `prepare` before anything runs.
    pub fn fork(self, controllers: Controllers, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let workloads = match &self.supplement {
            Some(supplement) => supplement.current_workloads(self.scheduler.objects(), &self.inventory),
            None => Vec::new(),
        };
        let sandbox = without_predictions(self.resume(prepare));

        let input = if controllers.is_running() {
            ClusterInput::resumed(sandbox.api().objects(), workloads)
        } else {
            ClusterInput::new(&[], workloads, false)
        };
        sandbox.with_controllers(controllers.with_input(input))
    }

    /// Returns a sandbox with the same scheduler and no workloads, which has not settled. A scheduler that only observes
    /// writes nothing there either. Calls `prepare` before anything runs.
    pub fn resume(self, prepare: impl FnOnce(&mut Sandbox)) -> Sandbox {
        let Self { scheduler, inventory, supplement, effects, start, now } = self;

        let mut inventory = Arc::unwrap_or_clone(inventory);
        if inventory.is_snapshot && inventory.has_only_watches {
            inventory.capture(scheduler.objects(), now);
        }
        if let Some(supplement) = &supplement {
            inventory = supplement.complete(inventory, scheduler.objects());
        }

        let mut sandbox = Sandbox::resume(scheduler, start, now, effects).with_inventory(inventory);
        prepare(&mut sandbox);
        for object in supplement.iter().flat_map(|it| &it.objects) {
            sandbox.api.write(object.clone());
        }
        sandbox
    }
}

/// Switches a scheduler that only observes to scheduling for real in the sandbox, and discards its predictions. An
/// unfinished cycle is repeated up to the same phase, so that the user can change the cycle on screen.
pub fn without_predictions(mut sandbox: Sandbox) -> Sandbox {
    if !sandbox.scheduler().observed_periods().is_observing() {
        return sandbox;
    }

    let progress = |scheduler: &Scheduler| {
        let trace = scheduler.newest_trace()?;
        scheduler.is_in_cycle().then(|| (trace.uid().clone(), trace.phases.last()))
    };
    let unfinished = progress(sandbox.scheduler());
    sandbox.input(Input::Command(Command::Operate));

    // This replaces the state that analyses treat as their input.
    let inventory = Inventory::clone(sandbox.inventory());
    let mut sandbox = sandbox.with_inventory(inventory);

    if let Some((uid, phase)) = unfinished {
        sandbox.input(Input::Command(Command::Pop(uid)));
        while progress(sandbox.scheduler()).is_some_and(|(_, reached)| reached < phase)
            && sandbox.step_phase()
        {}
    }
    sandbox
}

/// Starts the default controllers in a [reported state](ClusterSnapshot::into_reported), so that its workloads can be
/// edited. A sandbox that has controllers is unchanged.
pub fn with_default_controllers(sandbox: Sandbox) -> Sandbox {
    if sandbox.controllers.is_running() {
        return sandbox;
    }

    let read = sandbox.workloads().iter().filter(|it| it.origin != WorkloadOrigin::Inferred);
    let input = ClusterInput::resumed(
        sandbox.api().objects(),
        read.map(|it| ControllerObject::Workload(it.workload.clone().into())).collect(),
    );
    let controllers = Controllers::new(sandbox.scheduler().seed()).with_input(input);
    sandbox.with_controllers(controllers)
}
