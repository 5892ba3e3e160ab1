//! Turns the records of a recording into a script. The recorded scheduler runs along, and tells its own effects from
//! those of other clients.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod, PodStatus, TaintEffect};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_files::InputBudget;
use schedscope_recording::{
    BranchReader, Divergence, MarkKind, Open, ReadError, Record, RecordedSnapshot, Replayer,
};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::WriteVerb;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::{Command, Input};

use super::error::RerunError;
use super::images::{ImageCatalog, ImageChange};
use super::limits::{FixedInput, Omission, RerunLimits};
use super::moment::Moment;
use super::pods::{Binder, Binding, Departure, PodId, RecordedPods, median};
use super::script::{Entry, Script, Step};

/// A longer time between two cycles is a pause, not the speed of the scheduler.
const MAX_CYCLE_TIME: Duration = Duration::from_secs(1);

/// The pod conditions that say what a scheduler has decided.
pub(super) const SCHEDULER_CONDITIONS: [&str; 2] = ["PodScheduled", "DisruptionTarget"];

/// Reads the script of a recording's last branch.
///
/// # Errors
/// Returns an error if the recording cannot be read or exceeds the limit on input, or if this build cannot create its
/// scheduler.
pub fn read_script<R: BufRead>(open: Open<'_, R>, registry: &Registry) -> Result<Script, RerunError> {
    let mut branch = BranchReader::open(open)?;
    let mut scan = Scan::new(Replayer::new(branch.header(), registry, false)?);

    let budget = InputBudget::default();
    while let Some(record) = branch.next_record()? {
        budget.check(branch.bytes_read()).map_err(|error| ReadError::Io(error.into()))?;
        scan.record(record)?;
    }
    Ok(scan.finish())
}

struct Scan {
    recorded: Replayer,
    moment: Moment,
    entries: Vec<(Moment, Entry)>,
    pods: RecordedPods,
    ids: BTreeMap<Uid, PodId>,
    images: ImageCatalog,
    limits: RerunLimits,
    /// The objects that the recorded scheduler has written, and whether it created them.
    written: BTreeMap<(Kind, NamespacedName), bool>,
    /// The nodes that were cordoned during the recording, and that no pod has been evicted from since.
    cordoned: BTreeSet<Str>,
    /// The times at which a user of a sandbox changed it.
    changes: BTreeSet<Time>,
    pace: Pace,
}

/// When the recorded scheduler ran.
#[derive(Default)]
struct Pace {
    has_started: bool,
    is_idle: bool,
    /// The start of the latest cycle, unless the scheduler has been idle since.
    last_cycle: Option<Time>,
    cycle_times: Vec<Duration>,
}

impl Scan {
    fn new(recorded: Replayer) -> Self {
        Self {
            moment: Moment { at: recorded.header().start, order: 0 },
            recorded,
            entries: Vec::new(),
            pods: RecordedPods::default(),
            ids: BTreeMap::new(),
            images: ImageCatalog::default(),
            limits: RerunLimits::default(),
            written: BTreeMap::new(),
            cordoned: BTreeSet::new(),
            changes: BTreeSet::new(),
            pace: Pace::default(),
        }
    }

    fn record(&mut self, record: Record) -> Result<(), Divergence> {
        match record {
            Record::Input { at, input, .. } => self.input(at, *input),
            Record::Snapshot(snapshot) if !snapshot.is_continuous() => self.restore(&snapshot)?,
            Record::Mark(mark) if mark.kind == MarkKind::Change => _ = self.changes.insert(mark.at),
            _ => return Ok(()),
        }
        self.note_idleness();
        Ok(())
    }

    fn finish(mut self) -> Script {
        let header = self.recorded.header().clone();
        let end = self.moment.at;

        self.pods.finish(end, &self.changes, header.observed);
        self.limits.repeat(FixedInput::Cordon, self.cordoned.len());
        self.limits.repeat(FixedInput::JobRetry, self.pods.n_job_retries());

        let mut entries = Vec::new();
        for (id, pod) in self.pods.iter() {
            let is_replica = pod.initial.metadata.controller().is_some() && !pod.initial.is_terminating();
            if is_replica && pod.has_departed_as(Departure::Deleted) {
                self.limits.repeat(FixedInput::ReplicaDeletion, 1);
            }

            if !pod.has_predecessor {
                entries.push((pod.created, Entry::CreatePod(id)));
            }
            match pod.departure {
                Some((moment, Departure::Deleted)) => entries.push((moment, Entry::DeletePod(id))),
                Some((moment, Departure::Evicted)) => entries.push((moment, Entry::EvictPod(id))),
                _ => {}
            }
        }

        entries.append(&mut self.entries);
        entries.sort_by_key(|(moment, _)| *moment);

        let cycle_time = median(self.pace.cycle_times).unwrap_or_default();
        Script { header, entries, pods: self.pods, images: self.images, cycle_time, end, limits: self.limits }
    }

    fn advance(&mut self, at: Time) {
        self.moment = Moment { at: at.max(self.moment.at), order: self.moment.order + 1 };
    }

    fn push(&mut self, entry: Entry) {
        self.entries.push((self.moment, entry));
    }

    fn restore(&mut self, snapshot: &RecordedSnapshot) -> Result<(), Divergence> {
        if snapshot.gap.is_some() {
            self.limits.omit(Omission::Gap);
        }

        for change in self.recorded.restore_with_changes(snapshot)? {
            self.advance(snapshot.at);
            self.watch_event(change, Binder::Scheduler);
        }
        self.advance(snapshot.at);
        self.start();
        Ok(())
    }

    fn input(&mut self, at: Time, input: Input) {
        self.advance(at);
        let n_cycles = self.recorded.scheduler().counts().cycles;
        let binder = self.binder(&input);

        self.recorded.input(at, input.clone());
        for effect in self.recorded.effects() {
            let (object, is_creation) = match &effect.kind {
                EffectKind::Write(write) => {
                    ((write.object.kind(), write.object.key()), write.verb == WriteVerb::Create)
                }
                EffectKind::PatchPodGroupStatus { pod_group, .. } => {
                    ((Kind::PodGroup, pod_group.clone()), false)
                }
                _ => continue,
            };
            *self.written.entry(object).or_default() |= is_creation;
        }

        let starts_cycle = self.recorded.scheduler().counts().cycles > n_cycles;
        match input {
            Input::Command(command) => self.command(command, starts_cycle),
            Input::Timeout => self.push(Entry::Timeout),
            Input::ExtenderResponded { .. } => self.limits.omit(Omission::Extender),
            event => self.watch_event(event, binder),
        }
    }

    /// Returns who made the binding, if `input` binds a pod. Call it before the recorded scheduler handles `input`.
    fn binder(&self, input: &Input) -> Binder {
        let scheduler = self.recorded.scheduler();
        match input {
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) }
                if new.is_assigned()
                    && !old.is_assigned()
                    && !scheduler.observed_periods().is_observing()
                    && scheduler.assumed_pods().all(|pod| pod.uid() != new.uid()) =>
            {
                Binder::Client
            }
            _ => Binder::Scheduler,
        }
    }

    fn command(&mut self, command: Command, starts_cycle: bool) {
        let popped = |uid: &Uid| {
            let pods = self.recorded.scheduler().in_flight_pods();
            pods.iter().find(|pod| pod.uid() == uid).map(|pod| Step::Pop(pod.key()))
        };
        let step = match command {
            Command::ScheduleOne => Some(Step::Cycle),
            Command::NextPhase => Some(Step::Phase { starts_cycle }),
            Command::Pop(uid) => popped(&uid),
            Command::Reevaluate(binding) => popped(&binding.uid),
            Command::ResumeTask(_) | Command::Observe => None,
            Command::SetWeight { .. } | Command::Configure { .. } => {
                return self.limits.omit(Omission::Configuration);
            }
            Command::SelectNode { .. }
            | Command::Abort { .. }
            | Command::Hold { .. }
            | Command::Release(_)
            | Command::Protect { .. }
            | Command::Unprotect(_) => {
                return self.limits.omit(Omission::Operator);
            }
            other => return self.push(Entry::Command(other)),
        };
        let Some(step) = step else { return };

        self.start();
        self.push(Entry::Step(step));
        if starts_cycle && let Some(last) = self.pace.last_cycle.replace(self.moment.at) {
            let time = self.moment.at.saturating_since(last);
            self.pace.cycle_times.extend((time <= MAX_CYCLE_TIME).then_some(time));
        }
    }

    fn start(&mut self) {
        if !std::mem::replace(&mut self.pace.has_started, true) {
            self.push(Entry::Listed);
        }
    }

    fn note_idleness(&mut self) {
        let scheduler = self.recorded.scheduler();
        // While effects are pending, their results may give the scheduler more pods to try.
        let is_busy = scheduler.can_schedule()
            || scheduler.is_in_cycle()
            || scheduler.has_stepped_binding_cycle()
            || scheduler.has_pending_effects();

        let is_idle = self.pace.has_started && !is_busy;
        if is_idle {
            self.pace.last_cycle = None;
        }
        if std::mem::replace(&mut self.pace.is_idle, is_idle) != is_idle {
            self.push(Entry::Idle(is_idle));
        }
    }

    fn watch_event(&mut self, event: Input, binder: Binder) {
        match event {
            Input::Added(Object::Pod(pod)) => self.pod_added(&pod),
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } if old.uid() == new.uid() => {
                self.pod_updated(&old, &new, binder);
            }
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => {
                self.pod_deleted(&old);
                self.advance(self.moment.at);
                self.pod_added(&new);
            }
            Input::Deleted(Object::Pod(pod)) => self.pod_deleted(&pod),
            Input::Updated { old: Object::Node(old), new: Object::Node(new) } => self.node_updated(&old, new),
            Input::Added(object) if !self.is_created_by_rerun(&object) => {
                self.count_node_change(&object);
                self.push(Entry::Apply(object));
            }
            Input::Updated { new, .. } if !self.is_updated_by_rerun(&new) => {
                if new.kind() == Kind::PodDisruptionBudget {
                    self.limits.repeat(FixedInput::BudgetUpdate, 1);
                }
                self.push(Entry::Apply(new));
            }
            Input::Deleted(object) => self.deleted(&object),
            _ => {}
        }
    }

    fn count_node_change(&mut self, object: &Object) {
        if self.pace.has_started && object.kind() == Kind::Node {
            self.limits.repeat(FixedInput::NodeChange, 1);
        }
    }

    /// Whether the scheduler or the controllers of a rerun create such an object themselves.
    fn is_created_by_rerun(&self, object: &Object) -> bool {
        let owner = self.owning_pod(object).map(|id| &self.pods[id].initial);
        match object {
            _ if self.written.get(&(object.kind(), object.key())) == Some(&true) => true,
            Object::PersistentVolume(volume) => self.pace.has_started && volume.spec.claim_ref.is_some(),
            Object::PersistentVolumeClaim(_) => owner.is_some(),
            Object::ResourceClaim(_) => owner.is_some_and(|pod| self.has_templates_of(pod)),
            _ => false,
        }
    }

    fn is_updated_by_rerun(&self, object: &Object) -> bool {
        let is_storage = matches!(
            object.kind(),
            Kind::PersistentVolume | Kind::PersistentVolumeClaim | Kind::ResourceClaim
        );
        is_storage && self.pace.has_started
            || self.written.contains_key(&(object.kind(), object.key()))
            || self.is_created_by_rerun(object)
    }

    fn owning_pod(&self, object: &Object) -> Option<PodId> {
        let owner = object.metadata().controller().filter(|owner| owner.kind == "Pod")?;
        self.ids.get(owner.uid.as_str()).copied()
    }

    fn has_templates_of(&self, pod: &Pod) -> bool {
        let templates = &self.recorded.scheduler().objects().resource_claim_templates;
        let mut names =
            pod.spec.resource_claims.iter().filter_map(|it| it.resource_claim_template_name.as_deref());
        names.all(|name| templates.contains_key(&NamespacedName::new(pod.metadata.namespace.clone(), name)))
    }

    fn deleted(&mut self, object: &Object) {
        self.written.remove(&(object.kind(), object.key()));
        // It goes with its pod, whenever that is.
        if self.owning_pod(object).is_some() {
            return;
        }

        self.count_node_change(object);
        self.push(Entry::Remove(object.kind(), object.key()));
        if let Object::Node(node) = object {
            self.vacate(node.name());
        }
    }

    fn vacate(&mut self, node: &Str) {
        self.cordoned.remove(node);
        self.push(Entry::Vacate(node.clone()));
    }

    fn node_updated(&mut self, old: &Node, new: Arc<Node>) {
        if new.spec.unschedulable && !old.spec.unschedulable {
            self.cordoned.insert(new.name().clone());
        }

        let images = self.images.on_update(self.moment, old, &new);

        let mut before = old.clone();
        before.metadata.resource_version.clone_from(&new.metadata.resource_version);
        before.status.images.clone_from(&new.status.images);
        if before != *new || images != ImageChange::default() {
            self.push(Entry::UpdateNode(new, images));
        }
    }

    fn pod_added(&mut self, pod: &Arc<Pod>) {
        let id = self.pods.push(self.moment, Arc::clone(pod));
        self.ids.insert(pod.uid().clone(), id);

        if pod.is_assigned() {
            self.pod_bound(id, pod, Binder::Client);
        }
        if pod.is_terminating() {
            self.pods[id].departure = Some((self.moment, Departure::Deleted));
        }
    }

    fn pod_bound(&mut self, id: PodId, pod: &Pod, by: Binder) {
        self.pods[id].binding = Some(Binding { moment: self.moment, node: pod.spec.node_name.clone(), by });
        if let Some(node) = self.recorded.scheduler().objects().node(&pod.spec.node_name) {
            self.images.on_binding(id, pod, node);
        }
    }

    fn pod_updated(&mut self, old: &Pod, new: &Arc<Pod>, binder: Binder) {
        let Some(&id) = self.ids.get(new.uid()) else { return };
        if self.pods[id].departure.is_some() {
            return;
        }
        if new.is_terminating() {
            return self.pod_departed(id, new, Departure::Deleted);
        }

        if new.is_assigned() && self.pods[id].binding.is_none() {
            let has_profile = self.recorded.scheduler().has_profile(&new.spec.scheduler_name);
            self.pod_bound(id, new, if has_profile { binder } else { Binder::OtherScheduler });
        }

        let recorded = &mut self.pods[id];
        let has_new_status = reported_status(old) != reported_status(new);
        if has_new_status && recorded.binding.is_some() {
            recorded.statuses.push((self.moment, Arc::clone(new)));
        }
        if is_edited(old, new) || old.status.resource_claim_statuses != new.status.resource_claim_statuses {
            recorded.edits.push((self.moment, Arc::clone(new)));
        }
    }

    fn pod_deleted(&mut self, pod: &Pod) {
        let Some(&id) = self.ids.get(pod.uid()) else { return };

        if self.pods[id].departure.is_none() {
            // A scheduler's watch excludes terminal pods, so a completion is a deletion without a termination.
            let has_completed = pod.is_assigned() && !pod.is_terminating();
            self.pod_departed(id, pod, if has_completed { Departure::Completed } else { Departure::Deleted });
        }
        self.pods[id].removed = Some(self.moment);
    }

    fn pod_departed(&mut self, id: PodId, pod: &Pod, unless_disrupted: Departure) {
        let departure = if pod.is_preempted() {
            Departure::Preempted
        } else if pod.is_assigned() && self.is_leaving_with_node(pod) {
            self.vacate(&pod.spec.node_name);
            Departure::Evicted
        } else {
            unless_disrupted
        };
        self.pods[id].departure = Some((self.moment, departure));
    }

    fn is_leaving_with_node(&self, pod: &Pod) -> bool {
        let Some(node) = self.recorded.scheduler().objects().node(&pod.spec.node_name) else { return true };
        let is_vacated = node.spec.unschedulable
            || node.spec.taints.iter().any(|taint| taint.effect == TaintEffect::NoExecute);
        is_vacated && pod.condition("DisruptionTarget").is_some_and(|condition| condition.status == "True")
    }
}

/// Whether a client has changed the pod, other than by binding it.
fn is_edited(old: &Pod, new: &Pod) -> bool {
    let mut spec = old.spec.clone();
    spec.node_name.clone_from(&new.spec.node_name);

    spec != new.spec
        || old.metadata.labels != new.metadata.labels
        || old.metadata.annotations != new.metadata.annotations
        || old.metadata.owner_references != new.metadata.owner_references
}

/// Returns the part of a pod's status that its kubelet reports. The rest is empty.
pub(super) fn reported_status(pod: &Pod) -> PodStatus {
    let mut status = PodStatus {
        nominated_node_name: Str::default(),
        start_time: None,
        resource_claim_statuses: Vec::new(),
        extended_resource_claim_status: None,
        node_allocatable_resource_claim_statuses: Vec::new(),
        ..PodStatus::clone(&pod.status)
    };
    status.conditions.retain(|condition| !SCHEDULER_CONDITIONS.contains(&condition.type_.as_str()));
    status
}
