//! Finds the periods in which a log was behind its cluster, and when the events of those periods happened.

use std::collections::BTreeMap;

use schedscope_api::fact::{Fact, HEARTBEAT_TIMEOUT, Outage};
use schedscope_api::{Duration, Time};
use schedscope_scheduler::input::Input;

use crate::delays::{DelayDetector, is_late};
use crate::node_event::NodeEvent;
use crate::pod_event::{PodEvent, PodEventKind};

/// How long after the end of an outage a resumed watch may still deliver what it has missed.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);
/// The longest range of times that counts as one time.
const PRECISION: Duration = Duration::from_secs(1);

/// An outage, with the time until which it is known to last.
#[derive(Clone, Copy, Debug)]
struct Span {
    outage: Outage,
    until: Time,
}

/// The outages that the parts of a log have shown so far, in any order and with overlaps.
#[derive(Debug, Default)]
pub(crate) struct OutageReports {
    by_start: BTreeMap<Time, Span>,
}

impl OutageReports {
    pub fn add_gap(&mut self, start: Time, end: Time) {
        self.add(Outage { start, end: Some(end), has_lost_events: true }, end);
    }

    /// Adds the outages that inputs state. `watched_until` is the start of the next gap, or the end of the log.
    pub fn add_facts(&mut self, inputs: &[(Time, Input)], watched_until: Time) {
        for (at, input) in inputs {
            if let Input::Fact(fact) = input
                && let Fact::Outage(outage) = **fact
            {
                let next_report = at.saturating_add(HEARTBEAT_TIMEOUT).min(watched_until);
                self.add(outage, outage.end.unwrap_or(next_report));
            }
        }
    }

    /// Adds the outages that late events prove. `inputs` must have the events of all pods.
    pub fn add_delays(&mut self, inputs: &[(Time, Input)], watched_since: Time) {
        let mut detector = DelayDetector::new(watched_since);
        for (at, input) in inputs {
            if let Some(delay) = detector.observe(input, *at) {
                self.add(delay, *at);
            }
        }
    }

    fn add(&mut self, outage: Outage, until: Time) {
        let span = self.by_start.entry(outage.start).or_insert(Span { outage, until });
        span.outage.has_lost_events |= outage.has_lost_events;
        span.outage.end = span.outage.end.max(outage.end);
        span.until = span.outage.end.unwrap_or(span.until.max(until));
    }

    pub fn merged(&self) -> Outages {
        let mut spans: Vec<Span> = Vec::new();
        for span in self.by_start.values() {
            match spans.last_mut() {
                Some(last) if span.outage.start <= last.until => {
                    last.outage.has_lost_events |= span.outage.has_lost_events;
                    if span.until > last.until {
                        last.outage.end = span.outage.end;
                        last.until = span.until;
                    }
                }
                _ => spans.push(*span),
            }
        }
        Outages(spans)
    }
}

/// Disjoint outages, oldest first.
#[derive(Debug)]
pub(crate) struct Outages(Vec<Span>);

impl Outages {
    pub fn iter(&self) -> impl Iterator<Item = Outage> {
        self.0.iter().map(|span| span.outage)
    }

    fn last_before(&self, at: Time) -> Option<&Span> {
        self.0.get(self.0.partition_point(|span| span.outage.start < at).checked_sub(1)?)
    }

    /// Returns the outage because of which the state at a time is unknown.
    pub fn at(&self, at: Time) -> Option<Outage> {
        let Span { outage, until } = *self.last_before(at)?;
        (at < until || at == until && outage.end.is_none()).then_some(outage)
    }

    /// Returns the outage that may have delayed an event that was received at this time.
    pub fn delaying(&self, received: Time) -> Option<Outage> {
        let Span { outage, until } = *self.last_before(received)?;
        let margin = if outage.has_lost_events { Duration::ZERO } else { CATCH_UP_TIME };
        (received.saturating_since(until) <= margin).then_some(outage)
    }

    /// Replaces the time of receipt in the event of a node, if it was delayed.
    pub fn set_node_time(&self, event: &mut NodeEvent) {
        let Some(outage) = self.delaying(event.at) else { return };

        match event.timestamp.filter(|timestamp| (outage.start..=event.at).contains(timestamp)) {
            Some(timestamp) => event.at = timestamp,
            None => event.gap_start = Some(outage.start),
        }
    }

    /// Replaces the time of receipt in the delayed events of one pod, which must be in their order.
    pub fn set_times(&self, mut events: Vec<&mut PodEvent>) {
        let mut earliest = Time::ZERO;
        for event in &mut events {
            if let PodEventKind::Finished(_) = event.kind
                && let Some(timestamp) = event
                    .timestamp
                    .filter(|timestamp| *timestamp >= earliest && is_late(*timestamp, event.received))
            {
                // A kubelet writes its status by itself, and can be late without any outage of the watch.
                event.at = timestamp;
            } else if let Some(outage) = self.delaying(event.received) {
                set_time(event, outage, earliest);
            }
            earliest = event.gap_start.unwrap_or(event.at);
        }

        let mut latest = None;
        for event in events.into_iter().rev() {
            if let Some(start) = event.gap_start {
                event.at = latest.map_or(event.at, |next| event.at.min(next));
                event.gap_start = (event.at.saturating_since(start) > PRECISION).then_some(start);
            }
            latest = Some(event.at);
        }
    }
}

/// Gives an event its own timestamp, or else a range. `previous` is the earliest time of the pod's previous event.
fn set_time(event: &mut PodEvent, outage: Outage, previous: Time) {
    event.is_derived |= outage.has_lost_events;
    let earliest = outage.start.max(previous).min(event.received);

    let possible = earliest.truncate_to_second()..=event.received;
    if let Some(timestamp) = event.timestamp.filter(|timestamp| possible.contains(timestamp)) {
        event.at = timestamp.max(earliest);
        return;
    }

    event.gap_start = Some(earliest);
    if event.kind == PodEventKind::Terminating
        && let Some(grace_end) = event.pod.metadata.deletion_timestamp.filter(|end| possible.contains(end))
    {
        event.at = grace_end.max(earliest);
    }
}
