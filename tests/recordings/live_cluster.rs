//! Test helper: a live session without a cluster, whose watch events are fed directly to the engine.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_cluster::engine::Engine;
use schedscope_cluster::informers::Report;
use schedscope_debugger::breakpoints::Breakpoints;
use schedscope_recording::{Masking, Record};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{START, api_of, pod};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::{SchedulerOptions, input};
use schedscope_session::SessionCommand;
use schedscope_session::flight::{AutosaveSettings, FlightRecorder, FlightSettings, RecordingFormat};
use schedscope_session::live::history::{HistoryCommand, HistoryHandle, HistoryView};

use super::{checked, default_configuration, header, records};
use crate::support::wait::wait_for;

const KINDS: [Kind; 2] = [Kind::Node, Kind::Pod];

/// Returns settings with a memory budget and no other limit.
pub fn settings(memory: usize) -> FlightSettings {
    let format =
        RecordingFormat { header: header().as_observed(), masking: Masking::default(), redact_with: None };
    let (duration, autosave) = (Duration::from_secs(1_000_000), AutosaveSettings::default());
    FlightSettings { format, memory, duration, disk: None, autosave }
}

/// A live session driven by simulated watch events, one per second.
pub struct Cluster {
    pub engine: Engine,
    pub flight: FlightRecorder,
    pub history: HistoryHandle,
    pub now: Time,
    /// The texts of the flight recorder's events.
    pub events: Vec<String>,
}

impl Cluster {
    pub fn new(manifest: &str, memory: usize) -> Self {
        Self::with_settings(manifest, settings(memory))
    }

    pub fn with_settings(manifest: &str, settings: FlightSettings) -> Self {
        let config = default_configuration();
        let profiles = || {
            let built = build_profiles(&config.profiles, &in_tree_registry(), &config.gates).unwrap();
            built.into_values().collect::<Vec<_>>()
        };
        let engine = Engine::new(profiles(), profiles(), SchedulerOptions::default(), &KINDS).unwrap();
        let now = START.max(settings.format.header.start);
        let flight = FlightRecorder::start(settings, &engine).unwrap();
        let history =
            HistoryHandle::start(&flight, "test".into(), Breakpoints::default(), None, &JobHandle::default())
                .unwrap();
        let engine = engine.with_capture(flight.sink());
        let mut cluster = Self { engine, flight, history, now, events: Vec::new() };
        let api = api_of(manifest);
        for kind in KINDS {
            cluster.report(kind, Report::Listing);
            for object in api.objects().iter().filter(|object| object.kind() == kind) {
                cluster.report(kind, Report::Listed(object));
            }
            cluster.report(kind, Report::ListDone);
        }
        cluster
    }

    pub fn poll(&mut self) {
        self.events
            .extend(self.flight.poll(self.now, self.engine.scheduler()).map(|event| event.to_string()));
    }

    /// Polls the flight recorder until a condition holds.
    #[track_caller]
    pub fn poll_until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) {
        wait_for(what, || {
            self.poll();
            condition(self)
        });
    }

    pub fn report(&mut self, kind: Kind, report: Report) {
        self.now += Duration::from_secs(1);
        self.engine.report(kind, report, self.now);
        self.flight.set_inventory(Arc::new(self.engine.informers().inventory()));
        self.poll();
    }

    pub fn create(&mut self, manifest: &str) {
        for object in api_of(manifest).objects().iter().filter(|object| KINDS.contains(&object.kind())) {
            self.report(object.kind(), Report::Applied(object));
        }
    }

    pub fn step(&mut self) {
        self.now += Duration::from_secs(1);
        assert!(self.engine.step(input::Command::ScheduleOne, self.now), "no pod is ready for scheduling");
        self.poll();
    }

    /// Simulates a binding by the cluster's own scheduler.
    pub fn bind(&mut self, name: &str, node: &str) {
        let key = NamespacedName::new("default", name);
        let mut bound = Pod::clone(self.engine.informers().objects().pods.get(&key).unwrap());
        bound.spec.node_name = node.into();
        bound.metadata.resource_version = "later".into();
        self.report(Kind::Pod, Report::Applied(bound.into()));
    }

    /// Creates, schedules, binds to node `a` and deletes the pods with these numbers.
    pub fn churn(&mut self, numbers: Range<usize>) {
        for name in numbers.map(|i| format!("pod-{i}")) {
            self.create(&pod(&name, "1m", "", ""));
            self.step();
            self.bind(&name, "a");
            self.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", &*name)));
        }
    }

    /// Sends a command, waits until it is processed, and returns the resulting view.
    pub fn send(&mut self, command: impl Into<SessionCommand>) -> Arc<HistoryView> {
        self.send_to_history(HistoryCommand::Session(command.into()))
    }

    pub fn send_to_history(&mut self, command: HistoryCommand) -> Arc<HistoryView> {
        assert!(self.history.send(command));
        self.current_view()
    }

    pub fn current_view(&mut self) -> Arc<HistoryView> {
        self.poll_until("all commands are processed", |it| {
            it.history.is_current(&it.history.view().unwrap())
        });
        self.history.view().unwrap()
    }

    /// Checks that a recording replays, and that its last digest is that of the live scheduler.
    #[track_caller]
    pub fn assert_replays_to_its_state(&self, bytes: &[u8]) {
        let (report, outcome) = checked(bytes);
        assert!(outcome.is_ok() && report.end.is_some(), "{outcome:?} {report:?}");
        let records = records(bytes);
        let [.., Record::Digest { parts, .. }, Record::End { .. }] = &records[..] else {
            panic!("no final digest")
        };
        let recorded: Vec<_> = parts.iter().map(|(name, digest)| (name.as_str(), *digest)).collect();
        assert_eq!(recorded, self.engine.scheduler().digest_parts());
    }
}
