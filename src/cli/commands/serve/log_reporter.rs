//! Logs the events of `serve`, and keeps its probes and the leader's gauge up to date.

use std::sync::atomic::Ordering;

use anyhow::bail;
use schedscope_cluster::agreement::{Agreement, Comparison};
use schedscope_cluster::control::Leadership;
use schedscope_session::live::HeadlessEvent;
use schedscope_session::serving::http::Endpoints;
use schedscope_tui::input::{best_match_sentence, live_incompleteness};

use crate::cli::live_session::headless::{Ending, Reporter};

pub(super) struct LogReporter<'a> {
    endpoints: &'a Endpoints,
    lease: String,
    is_standing_down: bool,
    /// The last logged warning that the watched cluster state is incomplete.
    warning: Option<String>,
}

impl<'a> LogReporter<'a> {
    pub const fn new(endpoints: &'a Endpoints, lease: String) -> Self {
        Self { endpoints, lease, is_standing_down: false, warning: None }
    }

    fn report_leadership(&mut self, leadership: Leadership) -> anyhow::Result<()> {
        let is_standing_down = matches!(leadership, Leadership::StandingDown(_));
        let was_standing_down = std::mem::replace(&mut self.is_standing_down, is_standing_down);

        let lock = self.lease.as_str();
        match leadership {
            // The Lease is kept while the scheduler stands down.
            Leadership::Leading if !was_standing_down => {
                self.endpoints.set_leader_gauge(lock, true);
                tracing::info!(lock, "Successfully acquired lease");
            }
            Leadership::Waiting { holder } if !holder.is_empty() => {
                tracing::info!(lock, holder, "Another instance holds the lease");
            }
            Leadership::Refused { reason } => bail!("not started: {reason}; use --serve-anyway to override"),
            Leadership::Disarmed(_) if !lock.is_empty() => self.endpoints.set_leader_gauge(lock, false),
            Leadership::Lost => {
                self.endpoints.set_leader_gauge(lock, false);
                self.endpoints.state.has_lost_lease.store(true, Ordering::Relaxed);
            }
            _ => {}
        }
        Ok(())
    }
}

impl Reporter for LogReporter<'_> {
    fn report(&mut self, event: HeadlessEvent) -> anyhow::Result<()> {
        match event {
            HeadlessEvent::Leadership(leadership) => self.report_leadership(leadership)?,
            HeadlessEvent::Started(_) => tracing::info!("Observing the cluster"),
            HeadlessEvent::Reviewed(informers, input) => {
                let warning = live_incompleteness(&informers, &input);
                match &warning {
                    _ if warning == self.warning => {}
                    Some(reason) => tracing::warn!(reason, "The view of the cluster is incomplete"),
                    None => tracing::info!("The view of the cluster is complete"),
                }
                self.warning = warning;
            }
            HeadlessEvent::Compared { comparison, .. } => log_comparison(&comparison),
            HeadlessEvent::BestMatch(best) => tracing::warn!("{}", best_match_sentence(&best)),
            // Notices are replies to an attached console, or repeat what is logged.
            HeadlessEvent::Notice(_) => {}
        }
        Ok(())
    }

    fn ending(&self) -> anyhow::Result<Option<Ending>> {
        Ok(self.endpoints.state.has_lost_lease.load(Ordering::Relaxed).then_some(Ending::LeaseLost))
    }

    fn report_ending(&self, ending: Ending) {
        self.endpoints.state.is_shutting_down.store(true, Ordering::Relaxed);
        if ending == Ending::Signal {
            tracing::info!("Requested to terminate, exiting");
        }
    }
}

fn log_comparison(comparison: &Comparison) {
    let verbosity: u64 = if comparison.agreement == Agreement::Different { 0 } else { 2 };
    tracing::info!(
        v = verbosity,
        pod = %comparison.pod,
        decision = %comparison.theirs,
        prediction = comparison.ours.as_ref().map(ToString::to_string),
        agreement = comparison.agreement.as_str(),
        reason = &*comparison.explanation,
        "Observed a decision"
    );
}
