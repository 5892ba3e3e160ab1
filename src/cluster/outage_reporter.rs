//! Decides when a session adds an [`Outage`] to its history.

use schedscope_api::fact::{HEARTBEAT_INTERVAL, HEARTBEAT_TIMEOUT, Outage};
use schedscope_api::{Duration, Time};
use schedscope_reconstruction::DelayDetector;
use schedscope_scheduler::input::Input;

/// Minimum time between two reports of late watch events.
const DELAY_INTERVAL: Duration = Duration::from_secs(1);

/// Reports a watch that fails, a watch that is late without failing, and a process that was suspended.
#[derive(Debug)]
pub(crate) struct OutageReporter {
    delays: DelayDetector,
    last_input: Time,
    last_delay: Time,
    /// The outage of the informers as it was last reported, and when.
    reported: Option<(Outage, Time)>,
}

impl OutageReporter {
    /// Creates the reporter of a session that has just received its initial lists.
    pub const fn new(now: Time) -> Self {
        Self { delays: DelayDetector::new(now), last_input: now, last_delay: now, reported: None }
    }

    /// Returns when the history needs the next input. Time passes in it only with inputs.
    pub fn next_heartbeat(&self) -> Time {
        self.reported.map_or(self.last_input, |(_, at)| at) + HEARTBEAT_INTERVAL
    }

    /// Returns what to record before `input`. `current` is the outage of the informers.
    pub fn before(&mut self, input: &Input, current: Option<Outage>, now: Time) -> Vec<Outage> {
        let mut outages = Vec::new();
        if now.saturating_since(self.last_input) > HEARTBEAT_TIMEOUT {
            outages.push(Outage::delay(self.last_input, now));
        }
        self.last_input = now;

        let reported = self.reported.map(|(outage, _)| outage);
        if current != reported || now >= self.next_heartbeat() {
            outages.extend(current.or(reported.map(|ended| Outage { end: Some(now), ..ended })));
            self.reported = current.map(|outage| (outage, now));
        }

        if let Some(delay) = self.delays.observe(input, now)
            && now.saturating_since(self.last_delay) >= DELAY_INTERVAL
        {
            outages.push(delay);
            self.last_delay = now;
        }
        outages
    }
}
