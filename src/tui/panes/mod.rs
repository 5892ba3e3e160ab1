//! The `Pane` trait and the types that panes exchange with the shell.
//!
//! A pane owns only view state: selection (by key, so that it survives data changes), scroll position, folds
//! and mode. It reads everything else from [`Cx`], draws into a buffer, and returns [`Request`]s instead of
//! performing side effects. The shell draws the frame and title and passes the pane its inner area.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use schedscope_analysis::subject::SubjectName;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_debugger::changes::ChangeView;
use schedscope_debugger::inspect::Inspect;
use schedscope_recording::SavedPane;
use schedscope_scheduler::config::Rule;
use schedscope_scheduler::trace::{CycleOutcome, Phase};
use schedscope_scheduler::view::{CycleSummary, ObjectEvent};
use schedscope_session::{
    HistorySubject, Need, NoticeLevel, RECONSTRUCTED_CYCLE, RunState, SessionCommand, SessionView,
};

use crate::action::{Action, Context};
use crate::changes::Changes;
use crate::keymap::Keymap;
use crate::log_lines::LogLines;
use crate::prepared::{Freshness, JobRequest, Jobs, ViewStamp};
use crate::resource_list::ResourceList;
use crate::theme::{Role, Theme};
use crate::widgets::glyphs::Glyphs;
use crate::widgets::sentence_names::SentenceNames;
use crate::widgets::text;

pub mod agreement;
mod branches;
pub mod cycle;
pub mod details;
pub mod find;
pub mod informers;
pub mod inspector;
pub mod log;
pub mod map;
pub mod matrix;
pub mod names;
pub mod nodes;
pub mod pending;
pub mod predicted;
pub mod queues;
pub mod resources;
pub mod set;
pub(crate) mod sign;
pub mod timeline;

/// Identifies a pane.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum PaneId {
    /// The Pending pods by workload and cause.
    Pending,
    /// The three queues, and the pods that wait at Permit or are being bound.
    Queues,
    /// The scheduling cycle as a tree.
    Cycle,
    /// The matrix of nodes by plugins.
    Matrix,
    /// Nodes and their requested resources.
    Nodes,
    /// Details of the selection.
    Details,
    /// Events, queue moves and log lines.
    Log,
    /// Activity over time, and markers.
    Timeline,
    /// The branches of the history.
    Branches,
    /// The internal structures of the scheduler.
    Inspector,
    /// The objects of one kind, as `kubectl get` lists them.
    Resources,
    /// Live clusters only: predictions compared with actual decisions, and writes.
    Agreement,
    /// Live clusters only: the watch state of each object kind.
    Informers,
}

impl PaneId {
    /// All panes in order.
    pub const ALL: [Self; Self::COUNT] = [
        Self::Pending,
        Self::Queues,
        Self::Cycle,
        Self::Matrix,
        Self::Nodes,
        Self::Details,
        Self::Log,
        Self::Timeline,
        Self::Branches,
        Self::Inspector,
        Self::Resources,
        Self::Agreement,
        Self::Informers,
    ];

    /// The number of panes.
    pub const COUNT: usize = 13;

    /// Returns the panes available in a session. The last two require a live cluster.
    pub fn of(is_live: bool) -> &'static [Self] {
        let (common, _) = Self::ALL.split_at(Self::COUNT - 2);
        if is_live { &Self::ALL } else { common }
    }

    /// Returns the pane's name.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the pane with this name. The waiting pods are a section of the queues.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let name = if name == "waiting" { Self::Queues.as_str() } else { name };
        Self::ALL.into_iter().find(|id| id.as_str() == name)
    }

    /// Returns the pane's purpose for the help.
    pub const fn description(self) -> &'static str {
        match self {
            Self::Queues => "Pods in activeQ, backoffQ and unschedulablePods, and waiting pods",
            Self::Cycle => "Phases and plugin results of the current scheduling cycle",
            Self::Matrix => "Filter results and scores by node and plugin",
            Self::Branches => "The branches with their fork points, changes and results",
            Self::Nodes => "A map of the nodes by load, rejection or score, or a table of them",
            Self::Details => "Details of the selected item",
            Self::Log => "Events, queue moves, attempts and log messages",
            Self::Timeline => "Session history, markers and the current position",
            Self::Inspector => "CycleState, the cache and the snapshot, the heaps, and the plugins",
            Self::Pending => "Pending pods by workload, each with its cause",
            Self::Resources => "Pods, workloads, disruption budgets, Events or namespaces",
            Self::Agreement => "Decisions compared with the cluster's scheduler, and writes made",
            Self::Informers => "Informer status, cache age and missing permissions",
        }
    }

    /// Returns whether the rows have labels that a filter can select.
    pub(crate) const fn has_labels(self) -> bool {
        !matches!(
            self,
            Self::Cycle | Self::Details | Self::Timeline | Self::Branches | Self::Inspector | Self::Informers
        )
    }

    /// Returns the index in [`PaneId::ALL`].
    pub const fn index(self) -> usize {
        self as usize
    }
}

/// Whether a cell of the matrix is a verdict or a score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellKind {
    /// A Filter plugin's verdict on a node.
    Filter,
    /// A Score plugin's score for a node.
    Score,
}

/// A reference to something that can be selected and inspected. The referent may no longer exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Subject {
    /// A pod.
    Pod(NamespacedName),
    /// A node.
    Node(Str),
    /// A matrix cell of the current cycle.
    Cell {
        /// The row.
        node: Str,
        /// The column.
        plugin: Str,
        /// Whether the cell is in the Filter or the Score matrix.
        kind: CellKind,
    },
    /// A plugin at an extension point of the current cycle.
    Plugin {
        /// The plugin.
        plugin: Str,
        /// The extension point.
        phase: Phase,
    },
    /// A phase of the current cycle.
    Phase(Phase),
    /// A past scheduling cycle, by number.
    Attempt(u64),
    /// A Kubernetes Event.
    Event(Box<ObjectEvent>),
    /// The full evaluation of a pod by every plugin, on all nodes or on one.
    Evaluation(NamespacedName, Option<Str>),
    /// An object of another kind, such as a claim.
    Object(Kind, NamespacedName),
    /// A workload.
    Workload(WorkloadKind, NamespacedName),
    /// The report of `schedscope explain` on a workload, or on another name than that of an existing pod.
    Explanation(SubjectName),
    /// What came to a node and left it in an observed history.
    NodeHistory(Str),
    /// A profile with its plugins.
    Profile(Str),
    /// A change of the current branch, by its number.
    Change(usize),
}

impl Subject {
    /// Returns the rule that a plugin or a matrix cell belongs to, if any.
    pub(crate) fn rule<'v>(&self, view: &'v SessionView) -> Option<&'v Rule> {
        let (Self::Plugin { plugin, .. } | Self::Cell { plugin, .. }) = self else { return None };
        view.rules.iter().find(|rule| *rule.name == **plugin)
    }

    /// Returns the change that the subject is, if the current branch has it.
    pub(crate) fn change<'v>(&self, view: &'v SessionView) -> Option<&'v ChangeView> {
        let Self::Change(number) = self else { return None };
        view.changes.get(number.checked_sub(1)?)
    }

    /// Returns the display title, such as `pod shop/web-1`. The result is not sanitized.
    pub fn title(&self, glyphs: &Glyphs) -> String {
        match self {
            Self::Pod(pod) => format!("pod {pod}"),
            Self::Node(node) => format!("node {node}"),
            Self::Cell { node, plugin, kind } => {
                let suffix = match kind {
                    CellKind::Filter => "",
                    CellKind::Score => " score",
                };
                format!("{node} {} {plugin}{suffix}", glyphs.times)
            }
            Self::Plugin { plugin, phase } => format!("{plugin} at {phase}"),
            Self::Phase(phase) => phase.to_string(),
            Self::Attempt(RECONSTRUCTED_CYCLE) => String::from("explained cycle"),
            Self::Attempt(number) => format!("cycle {number}"),
            Self::Event(event) => format!("event {}", event.reason),
            Self::Evaluation(pod, None) => format!("explain {pod}"),
            Self::Evaluation(pod, Some(node)) => format!("explain {pod} {} {node}", glyphs.times),
            Self::Object(kind, key) => format!("{} {key}", schedscope_analysis::traces::kind_label(*kind)),
            Self::Workload(kind, key) => format!("{} {key}", kind.as_str().to_lowercase()),
            Self::Explanation(name) => format!("explain {name}"),
            Self::NodeHistory(name) => format!("explain node {name}"),
            Self::Profile(name) => format!("profile {name}"),
            Self::Change(number) => format!("change {number}"),
        }
    }

    /// Returns the pod that commands on this subject apply to.
    pub fn pod(&self) -> Option<&NamespacedName> {
        match self {
            Self::Pod(pod) | Self::Evaluation(pod, _) => Some(pod),
            Self::Event(event) => Some(&event.regarding),
            _ => None,
        }
    }

    /// Like [`Self::pod`], but the current cycle and its parts stand for its pod.
    pub(crate) fn pod_in(&self, view: &SessionView) -> Option<NamespacedName> {
        let cycle = view.scheduler.cycle.as_ref();
        match self {
            Self::Cell { .. } | Self::Plugin { .. } | Self::Phase(_) => cycle.map(|it| it.pod_key()),
            Self::Attempt(number) => cycle.filter(|it| it.number == *number).map(|it| it.pod_key()),
            Self::Explanation(_) => {
                let explained = view.explained.as_ref()?;
                explained.pod.clone().filter(|_| self.in_history(view).as_ref() == Some(&explained.subject))
            }
            _ => self.pod().cloned(),
        }
    }

    /// Returns the number of the cycle that wrote an Event, or of a pod's last cycle, if the log still has it.
    pub(crate) fn cycle(&self, view: &SessionView) -> Option<u64> {
        let mut newest_first = view.scheduler.history.iter().rev();
        let cycle = match self {
            Self::Attempt(number) => newest_first.find(|cycle| cycle.number == *number),
            Self::Pod(pod) => newest_first.find(|cycle| cycle.pod == *pod),
            Self::Event(event) => newest_first.find(|cycle| has_written(cycle, event)),
            _ => None,
        };
        cycle.map(|cycle| cycle.number)
    }

    /// Returns the node that commands on this subject apply to.
    pub fn node(&self) -> Option<&Str> {
        match self {
            Self::Node(node) | Self::Cell { node, .. } | Self::Evaluation(_, Some(node)) => Some(node),
            _ => None,
        }
    }

    /// Returns what to look up in the history for the subject's page, if anything.
    pub(crate) fn in_history(&self, view: &SessionView) -> Option<HistorySubject> {
        let is_pending = |pod| view.scheduler.pods.get(pod).is_some_and(|pod| !pod.is_assigned());
        // Otherwise, the page of a Pending pod already has the cluster's verdict.
        let has_real_attempts = predicted::has_real_history(view)
            && predicted::observes_in(view)
            && (view.live.is_none() || view.fork_view.is_some());
        // As for `--rec FILE`, the last attempt of a recording is its result.
        let is_final = view.replay.is_some() && view.position.is_recorded && !view.position.is_past();

        match self {
            Self::Evaluation(pod, _) if is_pending(pod) && !has_real_attempts && !is_final => None,
            Self::Evaluation(pod, node) => Some(HistorySubject::Named(pod.clone().into(), node.clone())),
            Self::Explanation(name) => Some(HistorySubject::Named(name.clone(), None)),
            Self::NodeHistory(name) if predicted::has_recorded_history(view) => {
                Some(HistorySubject::Node(name.clone()))
            }
            _ => None,
        }
    }

    /// Returns the session query that must run before the subject can be shown, if any.
    pub fn inspect(&self) -> Option<Inspect> {
        match self {
            Self::Evaluation(pod, None) => Some(Inspect::Pod(pod.clone())),
            Self::Evaluation(pod, Some(node)) => Some(Inspect::Pair(pod.clone(), node.clone())),
            Self::Object(kind, key) => Some(Inspect::Object(*kind, key.clone())),
            _ => None,
        }
    }
}

/// Returns whether a cycle can have written an Event. While the clock stands still, only the outcome separates the cycles
/// of a pod.
fn has_written(cycle: &CycleSummary, event: &ObjectEvent) -> bool {
    // The Event of a victim is written in the cycle of its preemptor.
    let pod = event.related.as_ref().unwrap_or(&event.regarding);
    let has_failed = matches!(cycle.outcome, CycleOutcome::Unschedulable { .. } | CycleOutcome::Error { .. });
    let needs_failure = matches!(event.reason, "FailedScheduling" | "Preempted");

    cycle.pod == *pod && cycle.started <= event.at && (has_failed || !needs_failure)
}

/// A request from a pane to the shell.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Send a command to the session.
    Session(SessionCommand),
    /// Stop showing the earlier selection on the map.
    ClosePreview,
    /// Select the subject and focus the details pane.
    OpenDetails(Subject),
    /// Show a notice in the footer.
    Notice(NoticeLevel, String),
    /// Copy text to the clipboard.
    Copy(String),
    /// Show a list of resources.
    List(ResourceList),
    /// Run a command line.
    Command(String),
}

/// The result of handling an action or a click.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// The pane did not handle the input; the shell may.
    Ignored,
    /// The pane handled the input and needs a redraw.
    Changed,
    /// The pane handled the input, needs a redraw, and has a request for the shell.
    Request(Request),
}

impl Outcome {
    /// Returns `Changed` if the input was handled, and `Ignored` otherwise.
    const fn changed_if(is_handled: bool) -> Self {
        if is_handled { Self::Changed } else { Self::Ignored }
    }

    /// Opens the details of the subject, or ignores the input if there is none.
    fn open(subject: Option<Subject>) -> Self {
        subject.map_or(Self::Ignored, |subject| Self::Request(Request::OpenDetails(subject)))
    }
}

/// The context passed to a pane's methods.
#[derive(Clone, Copy)]
pub struct Cx<'a> {
    /// The session's latest view.
    pub view: &'a SessionView,
    /// Styles by role.
    pub theme: &'a Theme,
    /// The glyph set that the terminal supports.
    pub glyphs: &'a Glyphs,
    /// Whether this pane has the focus.
    pub focused: bool,
    /// The changes made by the last step. Query them with [`Cx::is_pod_highlighted`] and the related methods.
    pub changed: &'a Changes,
    /// The time since the console started, on the console's clock.
    pub now: Duration,
    /// The console's current selection.
    pub selected: Option<&'a Subject>,
    /// The pod that the focused pane is about, also while a node is selected.
    pub pod: Option<&'a NamespacedName>,
    /// The program's own log lines.
    pub log: &'a LogLines,
    /// The visible panes.
    pub shown: &'a [PaneId],
    /// The active keymap, for key hints.
    pub keymap: &'a Keymap,
    /// The job queue for work that is too slow for a frame, or `None` to run it inline.
    pub jobs: Option<&'a Jobs>,
    /// Whether the result is copied or printed, so that its sentences keep long names whole.
    pub is_text: bool,
}

impl<'a> Cx<'a> {
    /// Returns what shortens the names in sentences.
    pub(crate) fn sentence_names(&self) -> SentenceNames<'a> {
        SentenceNames::new((!self.is_text).then_some(&*self.view.scheduler), self.glyphs)
    }

    /// Writes text in the style of a role, and returns the column after it. See [`text::put`].
    pub(crate) fn put(&self, buf: &mut Buffer, x: u16, y: u16, width: u16, text: &str, role: Role) -> u16 {
        text::put(buf, x, y, width, text, self.theme.style(role), self.glyphs)
    }

    /// Requests a result based on the latest view.
    pub(crate) fn job_request(&self, freshness: Freshness) -> JobRequest<'_> {
        JobRequest { freshness, stamp: ViewStamp::of(self.view), jobs: self.jobs }
    }

    /// Returns whether to postpone diagnoses that the user has not requested. A running simulation of a large cluster
    /// can change the visible pods faster than they are diagnosed, and its next view repeats the request.
    pub(crate) fn defers_diagnoses(&self) -> bool {
        let is_simulating = self.view.run_state != RunState::Paused && self.view.live.is_none();
        is_simulating && self.jobs.is_some() && self.view.diagnoser.as_ref().is_some_and(|it| it.is_busy())
    }

    /// Wraps `job` to run on another thread with a snapshot of the view, theme and keymap. Its context has
    /// no highlights, selection or log lines.
    pub fn job<T, F: FnOnce(&Cx<'_>) -> T + Send>(&self, job: F) -> impl FnOnce() -> T + Send + use<T, F> {
        let view = self.view.clone();
        let theme = self.theme.clone();
        let keymap = self.keymap.clone();
        let glyphs = *self.glyphs;
        let focused = self.focused;
        let now = self.now;
        let is_text = self.is_text;

        move || {
            job(&Cx {
                view: &view,
                theme: &theme,
                glyphs: &glyphs,
                focused,
                changed: &Changes::default(),
                now,
                selected: None,
                pod: None,
                log: &LogLines::default(),
                shown: &[],
                keymap: &keymap,
                jobs: None,
                is_text,
            })
        }
    }

    /// Returns the key bound to a global or stepper action, or its command name if it is unbound.
    pub fn key(&self, action: Action) -> String {
        self.key_in(action, &[Context::Stepper, Context::Global])
    }

    /// Like `key`, for an action in other contexts.
    fn key_in(&self, action: Action, contexts: &[Context]) -> String {
        self.keymap.key_for(action, contexts).unwrap_or_else(|| format!(":{action}"))
    }

    /// Returns whether the pod is highlighted because the last step just changed it.
    pub fn is_pod_highlighted(&self, pod: &NamespacedName) -> bool {
        self.changed.is_highlighted(self.now) && self.changed.pods.contains(pod)
    }

    /// Returns whether the node is highlighted because the last step just changed it.
    pub(crate) fn is_node_highlighted(&self, node: &str) -> bool {
        self.changed.is_highlighted(self.now) && self.changed.nodes.contains(node)
    }

    /// Returns whether the phase is highlighted because the last step just reached it.
    pub(crate) fn is_phase_highlighted(&self, phase: Phase) -> bool {
        self.changed.is_highlighted(self.now) && self.changed.phase == Some(phase)
    }
}

/// How much space a pane can use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Nothing to show yet. Unless the pane has the focus, only its title is drawn, followed by these words.
    Empty(&'static str),
    /// At most this many lines.
    Lines(u16),
    /// At most this many lines, or a smaller form if the pane is too low for them.
    Shrinking {
        /// The lines of the full form.
        lines: u16,
        /// The fewest lines with which the full form is drawn.
        from: u16,
        /// The lines of the smaller form.
        small: u16,
    },
    /// Any number of lines, of which this many show a result that must not be cut.
    AtLeast(u16),
    /// Any number of lines.
    Fill,
}

impl Content {
    /// Returns the content of this many lines.
    pub(crate) fn lines(n: usize) -> Self {
        u16::try_from(n).map_or(Self::Fill, Self::Lines)
    }
}

/// A framed region of the console.
pub trait Pane {
    /// Returns the pane's identifier.
    fn id(&self) -> PaneId;

    /// Returns the frame title: the name (or an equivalent) first, then counts and subject. The shell adds
    /// padding and the filter. Called after [`Pane::render`], so the counts match what was
    /// drawn.
    fn title(&self, cx: &Cx<'_>) -> Line<'static>;

    /// Returns how much space the pane can use if its inner area has this width. Called for every frame, also while
    /// the pane is hidden.
    fn content(&self, _width: u16, _cx: &Cx<'_>) -> Content {
        Content::Fill
    }

    /// Returns what a live session has to read while the pane is visible. Building a page starts no request.
    fn needs(&self, _cx: &Cx<'_>) -> Vec<Need> {
        Vec::new()
    }

    /// Returns the pane's key contexts, most specific first. The shell adds the global ones.
    fn contexts(&self) -> &'static [Context];

    /// Handles an action, or leaves it to the shell.
    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome;

    /// Draws the pane's contents. `area` lies within `buf` and may have any size, including zero.
    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>);

    /// Returns the number of rows that the last frame had no space for, unless the title counts the rows.
    fn n_hidden(&self) -> usize {
        0
    }

    /// Drops prepared data when the pane is hidden. It would keep an old view alive and be stale when the
    /// pane reappears.
    fn on_hide(&mut self) {}

    /// Returns the last drawn contents as sentences, if the rendered lines are meaningless when read aloud.
    fn accessible_text(&self) -> Option<Vec<String>> {
        None
    }

    /// Returns the cells of the matrix that were last drawn. Where areas overlap, the first applies.
    fn cells(&self) -> Vec<(Rect, Subject)> {
        Vec::new()
    }

    /// Handles a mouse click at `position`, which lies in the area last drawn.
    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome;

    /// Sets a [filter](find::Find), or clears it with `None`.
    fn set_filter(&mut self, filter: Option<&str>);

    /// Returns whether the pane lists pods, nodes or workloads, and last had none to show.
    fn has_no_row(&self) -> bool {
        false
    }

    /// Sets the labels by which the pane groups nodes, if it does.
    fn set_grouping(&mut self, _grouping: map::Grouping) {}

    /// Sorts by the column whose heading starts with this letter. Returns whether there is one.
    fn sort_by_initial(&mut self, _initial: char) -> bool {
        false
    }

    /// Switches to a list of resources, if the pane shows such lists.
    fn open_list(&mut self, _list: &ResourceList) {}

    /// Returns the user's choices in this pane for a note, other than the selection and the filter.
    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        SavedPane::default()
    }

    /// Applies the result of [`Pane::save`] to a new pane. It comes from a file, so anything unknown is ignored.
    fn restore(&mut self, _saved: &SavedPane, _cx: &Cx<'_>) {}

    /// Selects the subject's row. Returns false if there is no such row or the rows are still being built.
    fn reveal(&mut self, _subject: &Subject, _cx: &Cx<'_>) -> bool {
        false
    }

    /// Returns the pane's selection, or `None` if the pane follows the selection of other panes.
    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        None
    }
}
