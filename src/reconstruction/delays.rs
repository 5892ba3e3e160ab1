//! Recognizes a watch that has stalled without an error, by the timestamps in the events that it then delivers.

use schedscope_api::fact::{MAX_DETECTION_TIME, Outage};
use schedscope_api::{Duration, Object, Time};
use schedscope_scheduler::input::Input;

use crate::pod_event::{PodEvent, PodEventKind};

/// The age from which a watch event is late. Timestamps are truncated to seconds.
const MAX_DELAY: Duration = Duration::from_secs(3);

pub(crate) fn is_late(happened: Time, received: Time) -> bool {
    received.saturating_since(happened) > MAX_DELAY
}

/// A period in which the pod watch delivered no event.
#[derive(Clone, Copy, Debug)]
struct Silence {
    start: Time,
    end: Time,
    /// The timestamp of the event that ended the silence. A watch delivers events in order, so no pod changed earlier.
    first_change: Option<Time>,
}

/// Detects a stalled pod watch. It must receive every pod event, in order.
#[derive(Debug)]
pub struct DelayDetector {
    watched_since: Time,
    last_received: Time,
    silence: Option<Silence>,
}

impl DelayDetector {
    /// Creates the detector of a watch whose initial list was received at this time.
    pub const fn new(watched_since: Time) -> Self {
        Self { watched_since, last_received: watched_since, silence: None }
    }

    /// Processes the next input. If it is a pod event that arrived late, returns the period in which the watch was
    /// behind.
    pub fn observe(&mut self, input: &Input, received: Time) -> Option<Outage> {
        if !matches!(
            input,
            Input::Added(Object::Pod(_))
                | Input::Updated { new: Object::Pod(_), .. }
                | Input::Deleted(Object::Pod(_))
        ) {
            return None;
        }

        let events = PodEvent::of_input(received, input);
        let start = std::mem::replace(&mut self.last_received, received);
        if is_late(start, received) {
            self.silence = Some(Silence {
                start,
                end: received,
                first_change: events.first().and_then(|event| event.timestamp),
            });
        }

        let start = events.iter().find_map(|event| self.start_of_delay(event))?;
        Some(Outage::delay(start.max(self.watched_since), received))
    }

    fn start_of_delay(&self, event: &PodEvent) -> Option<Time> {
        let happened = match event.kind {
            // A pod gets its creation time before validating webhooks run, which can take many seconds.
            PodEventKind::Created | PodEventKind::Listed => return None,
            PodEventKind::Terminating => event.pod.metadata.deletion_timestamp?,
            _ => event.timestamp?,
        };
        if !is_late(happened, event.received) || happened < self.watched_since.truncate_to_second() {
            return None;
        }

        match self.silence {
            Some(Silence { start, end, first_change })
                if happened >= start.truncate_to_second() && is_late(happened, end) =>
            {
                // A longer stall would have ended with an error.
                let earliest = start + happened.saturating_since(start).saturating_sub(MAX_DETECTION_TIME);
                Some(first_change.unwrap_or(earliest).min(happened).max(start))
            }
            // Other writes can have waited for a rate limiter, but the API server itself sets the time of a binding.
            _ => (event.kind == PodEventKind::Bound).then_some(happened),
        }
    }
}
