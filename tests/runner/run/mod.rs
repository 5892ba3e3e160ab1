//! Runs a script against the scheduler and prints its behavior after each command. The script language, clock
//! and output match the oracle's `run`; `tests/peer/README.md` describes them.
//!
//! It uses the regular scheduler with explicitly resumed tasks ([`TaskMode::OnCommand`]), an in-memory API and a fake
//! clock, so the output depends only on the input files. Ties are broken by name.

mod api;
mod driver;
mod groups;
mod lines;
mod script;
mod state;

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::manifest::{ManifestErrors, Source, load_verbatim};
use schedscope_api::{Duration, NamespacedName, Object, Time};
use schedscope_recording::recorder::InputLog;
use schedscope_sandbox::edit::parse::{ReadFile, ReadFileError};
use schedscope_sandbox::store::ApiError;
use schedscope_sandbox::store::admission::PriorityClasses;
use schedscope_sandbox::testkit::plugins::{self as test_plugins, Calls};
use schedscope_scheduler::config::{
    ConfigReadOptions, ExtensionPoint, FeatureGates, PluginCatalog, SchedulerConfig,
};
use schedscope_scheduler::framework::extender::Extender;
use schedscope_scheduler::framework::runtime::{RegistryError, build_profiles};
use schedscope_scheduler::input::{Command as SchedulerCommand, Input};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::tasks::TaskMode;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::{Scheduler, SchedulerOptions, TieBreak};

use super::{CaseError, CaseSources, EPOCH};
use crate::fake_extenders::{FakeExtenderError, FakeExtenders};
use driver::{Driver, Extenders};
use script::{Change, Command, CyclePoint, StepAction};
use state::since_start;

pub use script::SyntaxError;

/// `drain` runs at most `DRAIN_MAX + 1` cycles.
const DRAIN_MAX: usize = 200;
const SECOND: Duration = Duration::from_secs(1);

/// An error that aborts a script.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The cluster or the configuration is invalid.
    #[error(transparent)]
    Case(#[from] CaseError),
    /// A test plugin cannot be registered.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// A command cannot be parsed.
    #[error("{line:?}: {reason}")]
    Command {
        /// The line.
        line: String,
        /// The cause.
        reason: SyntaxError,
    },
    /// A file that a command names cannot be read.
    #[error("{name}: {reason}")]
    File {
        /// The file name.
        name: String,
        /// The cause.
        reason: ReadFileError,
    },
    /// A manifest that a command names cannot be read.
    #[error(transparent)]
    Manifest(#[from] ManifestErrors),
    /// The API rejected an object.
    #[error(transparent)]
    Api(#[from] ApiError),
    /// An extender cannot be simulated.
    #[error(transparent)]
    FakeExtenders(#[from] FakeExtenderError),
}

/// Runs a script and passes each output line to `print`.
///
/// # Errors
/// Returns an error if the script cannot run to its end. The output up to that point is valid.
pub fn run(
    sources: &CaseSources,
    script: &str,
    read_file: ReadFile<'_>,
    print: &mut dyn FnMut(&str),
) -> Result<(), RunError> {
    run_recorded(sources, script, read_file, print, &mut |_, _, _| None)
}

/// A callback that opens a recording's input log, given the scheduler's configuration, options and start
/// time.
pub type OpenLog<'a> = &'a mut dyn FnMut(&SchedulerConfig, &SchedulerOptions, Time) -> Option<InputLog>;

/// Runs a script and records the scheduler's inputs.
///
/// # Errors
/// Returns the same errors as [`run`].
pub fn run_recorded(
    sources: &CaseSources,
    script: &str,
    read_file: ReadFile<'_>,
    print: &mut dyn FnMut(&str),
    record: OpenLog<'_>,
) -> Result<(), RunError> {
    let driver = set_up(sources, record)?;
    let during = BTreeMap::new();
    let mut run = Run { driver, during, printed: None, read_file, print };
    run.print_line("# start");
    run.print_state();
    for text in script.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let command =
            script::parse(text).map_err(|reason| RunError::Command { line: text.to_owned(), reason })?;
        run.print_line(&format!("> {text}"));
        match run.command(command) {
            Err(RunError::Api(error @ ApiError::NotFound { .. })) => run.print_line(&format!("  {error}")),
            other => other?,
        }
        run.driver.settle();
        if let Some(error) = run.driver.take_error() {
            return Err(error.into());
        }
        run.print_state();
    }
    run.driver.finish_recording();
    Ok(())
}

/// Sets up the initial state: the cluster exists and the pending pods have been added.
fn set_up(sources: &CaseSources, record: OpenLog<'_>) -> Result<Driver, RunError> {
    let gates = sources.gates()?;
    let config = read_config(sources.config.as_ref(), &gates)?;
    let calls = Calls::default();
    let mut registry = in_tree_registry();
    test_plugins::register(&mut registry, &calls)?;
    let profiles = build_profiles(&config.profiles, &registry, &gates).map_err(CaseError::from)?;
    let list = Extender::all_from_config(&config.extenders);
    let options = SchedulerOptions {
        tie_break: TieBreak::ByName,
        task_mode: TaskMode::OnCommand,
        ..SchedulerOptions::default()
    };
    // No parallelism, so that the script determines the order.
    let options = SchedulerOptions { parallelism: 1, ..options.configured(&config) };
    let input_log = record(&config, &options, EPOCH);
    let scheduler = Scheduler::new(profiles.into_values().collect(), options).map_err(CaseError::from)?;
    let extenders = match &sources.extenders {
        _ if list.is_empty() => None,
        None => return Err(CaseError::NoRules.into()),
        Some(Source { name, text }) => {
            let error = |error| CaseError::Extenders { name: name.clone(), error };
            Some(Extenders { rules: FakeExtenders::parse(text, &list).map_err(error)?, list })
        }
    };
    let mut driver = Driver::new(scheduler, calls, extenders, EPOCH);
    driver.record(input_log);
    load_cluster(&mut driver, &sources.manifests)?;
    Ok(driver)
}

/// Delivers all objects except pending pods as an initial list, sorted by kind and key like the API server's,
/// then creates the pending pods one by one.
fn load_cluster(driver: &mut Driver, manifests: &[Source]) -> Result<(), RunError> {
    let objects = load_verbatim(manifests)?.objects;
    let classes = classes(&objects);
    let classes = PriorityClasses::new(&classes);
    let is_pending = |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned());
    let (pending, settled): (Vec<Object>, Vec<Object>) = objects.into_iter().partition(is_pending);
    for object in settled {
        driver.api.apply(object, true, &classes, EPOCH)?;
    }
    driver.api.take_events();
    // The queue's flush intervals start at the first input.
    driver.handle(Input::Timeout);
    let mut listed: Vec<Object> = driver.api.objects().iter().collect();
    listed.sort_by_cached_key(|object| (object.kind(), object.key().to_string()));
    for object in listed {
        driver.handle(Input::Added(object));
    }
    for object in pending {
        driver.apply(object, true, &classes)?;
    }
    Ok(())
}

type Classes = BTreeMap<NamespacedName, Arc<schedscope_api::objects::PriorityClass>>;

/// Returns the PriorityClasses among `objects`.
fn classes(objects: &[Object]) -> Classes {
    let classes = objects.iter().filter_map(|object| match object {
        Object::PriorityClass(class) => Some((object.key(), Arc::clone(class))),
        _ => None,
    });
    classes.collect()
}

fn read_config(config: Option<&Source>, gates: &FeatureGates) -> Result<SchedulerConfig, CaseError> {
    let Some(Source { name, text }) = config else { return Ok(SchedulerConfig::default_for_gates(gates)) };
    let catalog = PluginCatalog::default()
        .with("TestReserveA", [ExtensionPoint::Reserve])
        .with("TestReserveB", [ExtensionPoint::Reserve])
        .with("TestPermitA", [ExtensionPoint::Permit])
        .with("TestPermitB", [ExtensionPoint::Permit])
        .with("TestPreBind", [ExtensionPoint::PreBind])
        .with("TestPostBind", [ExtensionPoint::PostBind]);
    Ok(SchedulerConfig::read(text, ConfigReadOptions { source: name, gates, catalog: &catalog })?)
}

/// A running script.
struct Run<'a> {
    driver: Driver,
    /// Changes to apply during the next cycle.
    during: BTreeMap<CyclePoint, Vec<Change>>,
    /// The time that was printed last.
    printed: Option<Time>,
    read_file: ReadFile<'a>,
    print: &'a mut dyn FnMut(&str),
}

impl Run<'_> {
    fn print_line(&mut self, line: &str) {
        (self.print)(line);
    }

    fn flush(&mut self, indent: &str) {
        for line in self.driver.lines.take() {
            self.print_line(&format!("{indent}{line}"));
        }
    }

    fn print_state(&mut self) {
        self.flush("  ");
        for line in state::lines(&self.driver.scheduler, self.driver.now) {
            self.print_line(&format!("  {line}"));
        }
        let now = api::truncate_to_millis(self.driver.now);
        if self.printed != Some(now) {
            self.printed = Some(now);
            self.print_line(&format!("  now +{}", since_start(now)));
        }
    }

    fn command(&mut self, command: Command) -> Result<(), RunError> {
        match command {
            Command::Queue => {}
            Command::Cycle => {
                self.cycle();
            }
            Command::Drain => self.drain(),
            Command::Wait(time) => self.advance(time, true),
            Command::Advance(time) => self.advance(time, false),
            Command::Graceful(graceful) => self.driver.graceful = graceful,
            Command::During(point, change) => self.during.entry(point).or_default().push(change),
            Command::Fail { verb, pod, fault } => {
                self.driver.faults.insert((verb, pod), fault);
            }
            Command::Slow { verb, pod, delay } => {
                self.driver.slow.insert((verb, pod), delay);
            }
            Command::Extenders(file) => {
                let text = self.read(&file)?;
                if let Some(extenders) = &mut self.driver.extenders {
                    extenders.rules = FakeExtenders::parse(&text, &extenders.list)?;
                }
            }
            Command::Allow { pod, plugin } => {
                self.signal(&pod, |uid| SchedulerCommand::AllowWaitingPod { uid, plugin })
            }
            Command::Reject { pod, plugin } => {
                let (plugin, message) = match plugin {
                    Some(plugin) => (plugin, "the script rejects it"),
                    None => (String::new(), "removed"),
                };
                let message = message.to_owned();
                self.signal(&pod, |uid| SchedulerCommand::RejectWaitingPod { uid, plugin, message });
            }
            Command::Change(change) => self.change(&change)?,
        }
        Ok(())
    }

    fn read(&self, file: &str) -> Result<String, RunError> {
        (self.read_file)(file).map_err(|reason| RunError::File { name: file.to_owned(), reason })
    }

    fn signal(&mut self, pod: &NamespacedName, signal: impl FnOnce(schedscope_api::Uid) -> SchedulerCommand) {
        self.driver.tick();
        let waiting = self.driver.scheduler.waiting_pods();
        let uid = waiting.iter().map(|waiting| &waiting.pod_info).find(|info| info.pod.key() == *pod);
        match uid.map(|info| info.uid().clone()) {
            Some(uid) => self.driver.handle(Input::Command(signal(uid))),
            None => self.print_line(&format!("  {pod} is not waiting")),
        }
    }

    fn change(&mut self, change: &Change) -> Result<(), RunError> {
        match &change.action {
            StepAction::Apply(file) => {
                let text = self.read(file)?;
                let with_status = api::claims_with_status(&text);
                let objects = load_verbatim(&[Source { name: file.clone(), text }])?.objects;
                let classes = classes(&objects);
                let classes = PriorityClasses::new(&classes);
                for object in objects {
                    let has_status = with_status.contains(&object.key());
                    self.driver.apply(object, has_status, &classes)?;
                }
            }
            StepAction::Delete(kind, key) => {
                self.driver.tick();
                self.driver.api.delete(*kind, key)?;
            }
            StepAction::Terminate(pod) => {
                self.driver.tick();
                self.driver.api.terminate(pod, self.driver.now)?;
            }
            StepAction::ExternalBind(pod, node) => {
                self.driver.tick();
                self.driver.api.bind_elsewhere(pod, node, self.driver.now)?;
            }
        }
        Ok(())
    }

    /// Applies the changes deferred to this point of the cycle.
    fn change_during(&mut self, point: CyclePoint) {
        for change in self.during.remove(&point).unwrap_or_default() {
            let line = format!("during {}: {}", point.as_str(), change.text);
            self.driver.lines.add(line.clone());
            if let Err(error) = self.change(&change) {
                self.driver.lines.add(format!("{line}: {error}"));
            }
            self.driver.settle();
        }
    }

    /// Returns whether the current cycle calls plugins. It ends before PreFilter if there is no node that it could use.
    fn has_candidate_nodes(&self) -> bool {
        let scheduler = &self.driver.scheduler;
        match scheduler.newest_trace().filter(|trace| trace.is_resize()) {
            Some(trace) => scheduler.snapshot().get(&trace.pod_info.pod.spec.node_name).is_some(),
            None => scheduler.snapshot().num_nodes() > 0,
        }
    }

    /// Runs one scheduling cycle. Returns `false` if no pod is ready to be scheduled.
    fn cycle(&mut self) -> bool {
        if !self.driver.scheduler.can_schedule() {
            return false;
        }
        self.flush("  ");
        self.driver.tick();
        let before = self.driver.scheduler.group_trace().map(|trace| trace.number);
        self.driver.handle(Input::Command(SchedulerCommand::NextPhase));
        while self.driver.scheduler.is_in_cycle() {
            let phase = self.driver.scheduler.next_cycle_phase();
            match phase {
                Some(Phase::PreFilter) if self.has_candidate_nodes() => {
                    self.change_during(CyclePoint::PreFilter)
                }
                Some(Phase::PostFilter) => self.change_during(CyclePoint::PostFilter),
                _ => {}
            }
            groups::before_effect(&mut self.driver);
            // In a group cycle, any member may reach that point.
            let may_reach_post_filter = matches!(phase, Some(Phase::PreFilter | Phase::Filter))
                || self.driver.scheduler.is_in_group_cycle();
            let is_awaited = may_reach_post_filter && self.during.contains_key(&CyclePoint::PostFilter)
                || phase.is_none() && !self.during.is_empty();
            let command =
                if is_awaited { SchedulerCommand::NextPhase } else { SchedulerCommand::ScheduleOne };
            self.driver.handle(Input::Command(command));
            while self.driver.scheduler.is_in_cycle() && self.driver.has_pending_effects() {
                self.driver.execute_effect();
            }
        }
        let trace = self.driver.scheduler.view().cycle;
        self.driver.end_attempt();
        self.driver.settle();
        let group = self.driver.scheduler.group_trace().filter(|trace| Some(trace.number) != before);
        if let Some(trace) = group {
            self.print_line(&format!("  {}", groups::cycle_line(&trace)));
            groups::evidence(&trace, self.driver.now, &mut self.driver.lines);
        } else if let Some(trace) = trace {
            let line = format!(
                "  cycle {} attempt={} from={}",
                trace.pod_key(),
                trace.attempt,
                trace.popped_from.as_str()
            );
            self.print_line(&line);
            lines::evidence(&trace, self.driver.now, &mut self.driver.lines);
        }
        self.flush("    ");
        true
    }

    fn drain(&mut self) {
        let mut count = 0;
        while self.cycle() {
            if count == DRAIN_MAX {
                self.print_line(&format!("  drain stopped after {DRAIN_MAX} cycles"));
                return;
            }
            count += 1;
        }
    }

    /// Advances the clock, stopping at every whole second and at the end.
    fn advance(&mut self, time: Duration, with_attempts: bool) {
        let end = api::truncate_to_millis(self.driver.now) + time;
        if with_attempts {
            self.drain();
        }
        while self.driver.now < end {
            let next = (self.driver.now.truncate_to_second() + SECOND).min(end);
            self.driver.advance_to(next);
            let reported = self.driver.lines.take();
            let is_quiet = reported.is_empty() && !(with_attempts && self.driver.scheduler.can_schedule());
            if !is_quiet {
                self.print_line(&format!("  at +{}", since_start(next)));
            }
            for line in reported {
                self.print_line(&format!("  {line}"));
            }
            if with_attempts {
                self.drain();
            }
        }
    }
}
