//! The link between a session without a console of its own and the process that monitors it.
//!
//! Such a session builds no views. It sends events, none of which is skipped, and runs queries between two steps.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use schedscope_cluster::agreement::Comparison;
use schedscope_cluster::alternatives::BestMatch;
use schedscope_cluster::control::Leadership;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::view::InformerRow;

use crate::input::InputView;
use crate::view::Notice;

const INSPECTION_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) type Inspection = Box<dyn FnOnce(&Engine) + Send>;

/// An event of a headless session. One that does not observe sends only [`Self::Leadership`].
#[derive(Debug)]
pub enum HeadlessEvent {
    /// A step of arming or of the election has completed.
    Leadership(Leadership),
    /// Every kind has been listed.
    Started(Vec<InformerRow>),
    /// The cluster has been checked again for what the informers lack.
    Reviewed(Vec<InformerRow>, Arc<InputView>),
    /// A notice that a console would show.
    Notice(String),
    /// A decision of the cluster's scheduler has been classified.
    Compared {
        /// The decision and the prediction.
        comparison: Comparison,
        /// Whether only a part of the cluster is visible.
        is_partial: bool,
    },
    /// Other settings match the cluster's decisions clearly better than the current ones.
    BestMatch(BestMatch),
}

/// Queries the engine of a headless session from another thread.
#[derive(Clone, Debug)]
pub struct EngineHandle(UnboundedSender<Inspection>);

impl EngineHandle {
    /// Runs `query` between two steps of the scheduler. Returns `None` if the session has ended or does not respond.
    pub async fn inspect<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Engine) -> T + Send + 'static,
    ) -> Option<T> {
        let (sender, receiver) = oneshot::channel();
        let inspection: Inspection = Box::new(move |engine| {
            // The receiver may have timed out.
            let _ = sender.send(query(engine));
        });
        self.0.send(inspection).ok()?;
        tokio::time::timeout(INSPECTION_TIMEOUT, receiver).await.ok()?.ok()
    }
}

/// The process's end of the link.
#[derive(Debug)]
pub struct Monitor {
    /// Queries the engine.
    pub engine: EngineHandle,
    /// Closes when the session has ended.
    pub events: UnboundedReceiver<HeadlessEvent>,
}

/// The session's end of the link.
#[derive(Debug)]
pub struct Headless {
    pub(super) inspections: UnboundedReceiver<Inspection>,
    pub(super) events: UnboundedSender<HeadlessEvent>,
    pub(super) is_observing: bool,
    /// Whether a console is attached. Traces and views are built only then.
    pub(super) has_console: bool,
    has_started: bool,
    last_notice: u64,
    last_comparison: u64,
    /// The arguments of the last best match that was sent.
    last_match: Option<String>,
}

impl Headless {
    /// Creates both ends. If `is_observing` is set, the session predicts and reports the cluster's decisions while it
    /// is not armed. Otherwise it is idle then, as a standby is.
    pub fn new(is_observing: bool) -> (Self, Monitor) {
        let (inspection_sender, inspections) = unbounded_channel();
        let (event_sender, events) = unbounded_channel();
        let headless = Self {
            inspections,
            events: event_sender,
            is_observing,
            has_console: false,
            has_started: false,
            last_notice: 0,
            last_comparison: 0,
            last_match: None,
        };
        (headless, Monitor { engine: EngineHandle(inspection_sender), events })
    }

    fn send(&self, event: HeadlessEvent) {
        // The monitor is gone only while the process exits.
        let _ = self.events.send(event);
    }

    /// Sends the start and the new comparisons. The engine retains only the latest, so this follows every report.
    pub(super) fn send_comparisons(&mut self, engine: &Engine) {
        if !self.is_observing || !engine.informers().has_started() {
            return;
        }
        if !std::mem::replace(&mut self.has_started, true) {
            self.send(HeadlessEvent::Started(InformerRow::all(engine.informers())));
        }
        let new = engine.agreement().comparisons().rev().take_while(|it| it.number > self.last_comparison);
        for comparison in new.cloned().collect::<Vec<_>>().into_iter().rev() {
            self.last_comparison = comparison.number;
            let is_partial = engine.informers().partial_view().is_some();
            self.send(HeadlessEvent::Compared { comparison, is_partial });
        }
    }

    /// Sends everything that is new. `reviewed` is the result of a review that has just run.
    pub(super) fn send_changes(
        &mut self,
        engine: &Engine,
        reviewed: Option<&Arc<InputView>>,
        notice: Option<&Notice>,
    ) {
        if !self.is_observing {
            return;
        }

        self.send_comparisons(engine);

        // Until the start, the log reports the kinds that fail.
        if self.has_started
            && let Some(input) = reviewed
        {
            self.send(HeadlessEvent::Reviewed(InformerRow::all(engine.informers()), Arc::clone(input)));
        }

        if let Some(notice) = notice.filter(|notice| notice.number > self.last_notice) {
            self.last_notice = notice.number;
            self.send(HeadlessEvent::Notice(notice.text.clone()));
        }

        if let Some(best) = engine.best_match()
            && engine.informers().partial_view().is_none()
            && self.last_match != Some(best.arguments())
        {
            self.last_match = Some(best.arguments());
            self.send(HeadlessEvent::BestMatch(best));
        }
    }
}
