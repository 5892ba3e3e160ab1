//! The interface through which a driver reports the scheduler's inputs, for a recording or a history.

use std::fmt::Debug;

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use crate::mark::Mark;

/// Receives every input of one scheduler, in order. Drivers call it through [`handle_input`].
pub trait InputSink: Debug + Send {
    /// Called before the scheduler handles `input`.
    fn before_input(&mut self, _at: Time, _input: &Input, _scheduler: &Scheduler) {}

    /// Called after the scheduler has handled `input`, with the resulting effects.
    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler);

    /// Adds a mark after the last input.
    fn mark(&mut self, mark: Mark, scheduler: &Scheduler);
}

/// Passes an input to the scheduler, reports it to the sinks, and returns the resulting effects.
pub fn handle_input<S: InputSink + ?Sized>(
    scheduler: &mut Scheduler,
    at: Time,
    input: Input,
    sinks: &mut [&mut S],
) -> Vec<Effect> {
    sinks.iter_mut().for_each(|sink| sink.before_input(at, &input, scheduler));
    let recorded = (!sinks.is_empty()).then(|| input.clone());
    scheduler.handle(at, input);
    let effects: Vec<Effect> = std::iter::from_fn(|| scheduler.poll_effect()).collect();
    if let Some(input) = recorded {
        sinks.iter_mut().for_each(|sink| sink.record(at, &input, &effects, scheduler));
    }
    effects
}
