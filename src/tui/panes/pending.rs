//! The pending pane: the table of `schedscope pending`, which is the first screen for a dump or a live cluster.
//!
//! The workloads that run against a placement rule follow the Pending ones.
//! A cause is wrapped instead of truncated, so the rows differ in height.

use std::collections::BTreeMap;
use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_analysis::AnalysisError;
use schedscope_analysis::causes::WorkloadName;
use schedscope_analysis::pending::{PendingGroup, PendingReason, PendingReport};
use schedscope_analysis::placement::UnmetRule;
use schedscope_analysis::subject::SubjectName;
use schedscope_analysis::wording::counted;
use schedscope_api::objects::Labels;
use schedscope_api::shell::ShellCommand;
use schedscope_api::time::format_age;
use schedscope_api::{Duration, Kind, NamespacedName, Time};
use schedscope_recording::SavedPane;
use schedscope_session::{ForkView, Need, NoticeLevel, RunState, SessionView, Speed};

use super::find::Find;
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject, names};
use crate::action::{Action, Context};
use crate::prepared::{Freshness, JobRequest, Prepared, ViewStamp};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::grid::{GridColumn, Row, cell, duration};
use crate::widgets::table::{self, Item, Query, Rows, Table};
use crate::widgets::{frame, text};
use crate::{input, unwatched};

const COLUMNS: [GridColumn; 5] = [
    GridColumn::text("NAMESPACE"),
    GridColumn::name("WORKLOAD"),
    GridColumn::right("PENDING"),
    GridColumn::right("AGE"),
    GridColumn::message("CAUSE", 36).or_below(),
];

/// The workload of a row and the row's ordinal among those of the workload, so that the selection stays with a workload
/// whose cause changes. `None` for the row that sums up the workloads that fit.
type Key = Option<(WorkloadName, usize)>;

/// The ordinal of the row for an unmet rule. Those from 0 belong to the report, which can be of an earlier view.
const UNMET_ROW: usize = usize::MAX;

/// From this many pairs of a Pending pod and a node, the first rows are shown before the report is done.
const MIN_PAIRS_FOR_FIRST_ROWS: usize = 500_000;
const DIAGNOSING: &str = "Diagnosing the Pending pods...";

/// The pending pane.
#[derive(Debug, Default)]
pub struct PendingPane {
    /// The report, by branch.
    listing: Prepared<usize, Result<Listing, AnalysisError>>,
    /// A part of it, until it is there.
    first_rows: Prepared<usize, Result<Listing, AnalysisError>>,
    /// The workloads with an unmet placement rule, by branch. The report does not wait for them.
    unmet: Prepared<usize, Vec<Arc<Group>>>,
    /// The groups before the filter. They can be too many to collect in every frame.
    groups: Vec<Arc<Group>>,
    table: Table<Key>,
    /// The rows on the screen with their query, or `None` if they must be selected again.
    shown: Option<(Query, Rows<Arc<Group>>)>,
    /// Whether each workload that simply fits has a row of its own.
    is_unfolded: bool,
}

/// A report, worded for display.
#[derive(Debug)]
struct Listing {
    groups: Vec<Arc<Group>>,
    /// The groups, with one in place of all that simply fit.
    folded: Vec<Arc<Group>>,
    n_pods: usize,
    /// The number of Pending pods that the simulation schedules without any change.
    n_fitting: usize,
    /// The pods that have a node and have not started. `n_pods` does not include them.
    n_unstarted: usize,
    /// The pods that have started, and are listed because they are stuck.
    n_stuck: usize,
    /// The number of pods that fit individually, but were too many to be simulated together with the others.
    n_fitting_alone: usize,
    n_uncreated: usize,
    warning: Option<String>,
    /// Whether it has only the first workloads.
    is_partial: bool,
    /// The time of the view for which the report was requested.
    at: Time,
}

/// The pods of one workload with one cause.
#[derive(Debug)]
struct Group {
    key: Key,
    namespace: String,
    workload: String,
    /// The number of these pods, and of all pods of the workload.
    counts: (usize, usize),
    /// The pods, oldest first. Empty if they are not created.
    pods: Vec<NamespacedName>,
    age: Option<Duration>,
    /// The time of the view at which the group had that age.
    at: Time,
    cause: String,
    fits: bool,
}

impl Listing {
    fn new(report: &PendingReport, at: Time) -> Self {
        let mut groups = Vec::new();
        let mut folded = Vec::new();
        let mut simple = Vec::new();
        let mut n_groups = BTreeMap::new();
        for group in &report.groups {
            let nth = *n_groups.entry(&group.workload).and_modify(|n| *n += 1).or_insert(0);
            let is_simple = group.reason.simply_fits();
            let group = Arc::new(Group::new(group, nth, at));
            if is_simple {
                simple.push(Arc::clone(&group));
            } else {
                folded.push(Arc::clone(&group));
            }
            groups.push(group);
        }

        match simple.as_slice() {
            [first, _, ..] => folded.push(Arc::new(Group::sum(first, &simple))),
            _ => folded.extend(simple),
        }

        let pods = || report.groups.iter().flat_map(|group| &group.pods);
        let count =
            |test: fn(&&PendingGroup) -> bool| report.groups.iter().filter(test).map(|it| it.count).sum();
        Self {
            n_pods: pods().filter(|pod| pod.node.is_none()).count(),
            n_unstarted: pods().filter(|pod| pod.node.is_some() && !pod.has_started).count(),
            n_stuck: pods().filter(|pod| pod.has_started).count(),
            n_fitting: count(|it| it.reason.is_schedulable()),
            n_fitting_alone: count(|it| *it.reason == PendingReason::FitsAlone),
            n_uncreated: count(|it| it.pods.is_empty()),
            warning: report.warnings.headline(),
            is_partial: false,
            groups,
            folded,
            at,
        }
    }

    /// Returns the lines above the table: the answer, and why it may be wrong.
    fn preamble(&self, n_unmet: usize, view: &SessionView) -> Vec<(String, Role)> {
        if self.is_partial {
            return vec![(format!("{DIAGNOSING} These have waited longest:"), Role::Muted)];
        }

        let place = match view.fork_view {
            Some(ForkView::Fork) => " in this fork",
            Some(ForkView::Past { .. }) => " at this position",
            None => "",
        };

        // kubectl also calls a pod Pending that has a node and has not started. The status bar does not count it.
        let place = if self.n_unstarted > 0 { format!(" without a node{place}") } else { place.to_owned() };
        let verb = if self.n_pods == 1 { "is" } else { "are" };
        let pending = format!("{} {verb} Pending{place}", counted(self.n_pods, "pod"));
        let mut clauses = vec![if self.n_pods == 0 { format!("No pod is Pending{place}") } else { pending }];

        let further = [
            (self.n_fitting, "fits in the simulation", "fit in the simulation"),
            (self.n_fitting_alone, "more fits alone", "more fit alone and were not tried together"),
            (self.n_unstarted, "has a node and has not started", "have a node and have not started"),
            (self.n_stuck, "has started and is stuck", "have started and are stuck"),
            (self.n_uncreated, "is not created", "are not created"),
            (n_unmet, "workload has an unmet placement rule", "workloads have an unmet placement rule"),
        ];
        for (n, singular, plural) in further.into_iter().filter(|(n, ..)| *n > 0) {
            clauses.push(format!("{n} {}", if n == 1 { singular } else { plural }));
        }
        let mut lines = vec![(clauses.join("; ") + ".", Role::Strong)];

        // The header already has the warnings about the input as a whole.
        let header = input::headline(view).unwrap_or_default();
        if let Some(warning) = &self.warning
            && !header.contains(warning)
        {
            lines.push((format!("Warning: {warning}"), Role::Warning));
        }
        if view.reads.is_some()
            && let Some(gap) = unwatched::supplement_gap(view)
        {
            lines.push((gap, Role::Muted));
        }
        lines
    }
}

impl Group {
    fn new(group: &PendingGroup, nth: usize, at: Time) -> Self {
        Self {
            key: Some((group.workload.clone(), nth)),
            namespace: group.workload.key.namespace.to_string(),
            workload: group.workload.to_string(),
            counts: (group.count, group.total),
            pods: group.pods.iter().map(|pod| pod.key.clone()).collect(),
            age: group.age,
            at,
            cause: group.clause(),
            fits: group.reason.is_schedulable(),
        }
    }

    fn unmet(rule: &UnmetRule, at: Time) -> Self {
        Self {
            key: Some((rule.workload.clone(), UNMET_ROW)),
            namespace: rule.workload.key.namespace.to_string(),
            workload: rule.workload.to_string(),
            counts: (0, rule.n_pods),
            pods: vec![rule.misplaced.clone()],
            age: None,
            at,
            cause: format!("scheduled, but {rule}"),
            fits: true,
        }
    }

    /// Merges the groups whose pods fit without any change into one summary row.
    fn sum(first: &Self, all: &[Arc<Self>]) -> Self {
        let common = |of: fn(&Self) -> &str, mixed: &str| {
            if all.iter().all(|it| of(it) == of(first)) { of(first) } else { mixed }.to_owned()
        };
        Self {
            key: None,
            namespace: common(|it| &it.namespace, "(several)"),
            workload: counted(all.len(), "workload"),
            counts: all.iter().fold((0, 0), |sum, it| (sum.0 + it.counts.0, sum.1 + it.counts.1)),
            pods: Vec::new(),
            age: all.iter().filter_map(|it| it.age).max(),
            at: first.at,
            cause: common(|it| &it.cause, "Each fits alone, and is not scheduled yet"),
            fits: true,
        }
    }
}

impl Item for Arc<Group> {
    type Key = Key;

    fn key(&self) -> Key {
        self.key.clone()
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let style = |role| cx.theme.style(role);
        let (count, total) = self.counts;
        // The age of the oldest pod grows between two reports.
        let age = self.age.map(|age| age.saturating_add(cx.view.now - self.at));
        let pod = self.pods.first().and_then(|pod| cx.view.scheduler.pods.get(pod));
        let pod = pod.filter(|pod| !(self.fits && pod.is_assigned()));

        let workload = match self.key {
            Some(_) => cell(&self.workload, style(Role::Strong)),
            None => cell(format!("{} {}", cx.glyphs.folded, self.workload), style(Role::Muted)),
        };

        Row::new(vec![
            cell(&self.namespace, style(Role::Muted)),
            workload,
            cell(format!("{count} of {total}"), style(Role::Number)).ranked(count),
            duration(pod.map_or(age, |pod| cx.view.age_of(pod)), format_age, cx),
            cell(&self.cause, style(if self.fits { Role::Muted } else { Role::Text })),
        ])
        .wrapped(usize::MAX)
    }

    fn labels<'a>(&'a self, cx: &Cx<'a>) -> Option<&'a Labels> {
        names::pod_labels(self.pods.first()?, cx)
    }

    fn has_match(&self, find: &Find, _cx: &Cx<'_>) -> bool {
        let texts = [&self.namespace, &self.workload, &self.cause].map(String::as_str);
        texts.into_iter().chain(self.pods.iter().map(|pod| &*pod.name)).any(|text| find.is_in(text))
    }
}

impl PendingPane {
    /// Requests the report for the latest view without waiting for it, and applies the filter.
    fn sync(&mut self, cx: &Cx<'_>) {
        let before = self.result().cloned();
        let was_partial = self.listing().is_some_and(|it| it.is_partial);
        let unmet_before = self.unmet.get().cloned();
        let branch = cx.view.position.branch;
        // The pods of a fork must not be shown as those of the cluster while its report is computed.
        if self.listing.query().or(self.first_rows.query()).is_some_and(|shown| *shown != branch) {
            self.forget_reports();
        }

        match &cx.view.diagnoser {
            Some(diagnoser) if why_unknown(cx.view).is_none() => {
                let request = || JobRequest {
                    stamp: ViewStamp::of_diagnoser(diagnoser),
                    ..cx.job_request(Freshness::Any)
                };
                self.listing.update(&branch, request(), |_| {
                    let diagnoser = Arc::clone(diagnoser);
                    let at = cx.view.now;
                    move || diagnoser.pending().map(|report| Listing::new(&report, at))
                });
                let view = &cx.view.scheduler;
                let n_pending = view.active_q.len() + view.backoff_q.len() + view.unschedulable_pods.len();
                if self.listing.get().is_none() && n_pending * view.nodes.len() >= MIN_PAIRS_FOR_FIRST_ROWS {
                    self.first_rows.update(&branch, request(), |_| {
                        let diagnoser = Arc::clone(diagnoser);
                        let at = cx.view.now;
                        move || {
                            Ok(Listing { is_partial: true, ..Listing::new(&diagnoser.first_pending()?, at) })
                        }
                    });
                }
                self.unmet.update(&branch, request(), |_| {
                    let diagnoser = Arc::clone(diagnoser);
                    let at = cx.view.now;
                    move || {
                        diagnoser.unmet_rules().iter().map(|rule| Arc::new(Group::unmet(rule, at))).collect()
                    }
                });
            }
            _ => self.forget_reports(),
        }

        if self.is_current()
            && before.as_ref().map(Arc::as_ptr) == self.result().map(Arc::as_ptr)
            && unmet_before.as_ref().map(Arc::as_ptr) == self.unmet.get().map(Arc::as_ptr)
        {
            return;
        }

        // The top row was not selected by the user, and the report may have more important ones.
        if was_partial && self.table.cursor.index() == Some(0) {
            self.table.cursor = Cursor::default();
        }

        let groups = self.collect_groups();
        let rows = self.table.arrange(groups.iter().cloned(), cx);
        let replaced = (
            std::mem::replace(&mut self.groups, groups),
            self.shown.replace((self.table.query.clone(), rows)),
        );

        // These can be the last references to tens of thousands of groups.
        if let Some(jobs) = cx.jobs {
            jobs.discard(replaced);
        }
    }

    fn forget_reports(&mut self) {
        self.listing = Prepared::default();
        self.first_rows = Prepared::default();
        self.unmet = Prepared::default();
    }

    /// Returns whether the rows on the screen have the current filter and order.
    fn is_current(&self) -> bool {
        self.shown.as_ref().is_some_and(|(query, _)| *query == self.table.query)
    }

    /// Returns the groups to list. A filter must find each workload.
    fn collect_groups(&self) -> Vec<Arc<Group>> {
        let pending = match self.listing() {
            Some(listing) if self.is_unfolded || self.table.query.find.is_on() => &listing.groups,
            Some(listing) => &listing.folded,
            None => return Vec::new(),
        };
        [pending, self.unmet()].concat()
    }

    fn unmet(&self) -> &[Arc<Group>] {
        self.unmet.get().map_or(&[], |groups| groups)
    }

    /// Returns the report, or else its first rows if there are any.
    fn result(&self) -> Option<&Arc<Result<Listing, AnalysisError>>> {
        let first =
            self.first_rows.get().filter(|it| it.as_ref().as_ref().is_ok_and(|it| !it.groups.is_empty()));
        self.listing.get().or(first)
    }

    fn listing(&self) -> Option<&Listing> {
        self.result().and_then(|listing| listing.as_ref().as_ref().ok())
    }

    /// Returns the lines of the preamble and of all rows, which take priority over the footnote.
    fn answer_height(&self, listing: &Listing, width: u16, cx: &Cx<'_>) -> usize {
        let text_width = usize::from(width.saturating_sub(2));
        let preamble = listing.preamble(self.unmet().len(), cx.view).into_iter();
        let n_above: usize = preamble.map(|(text, _)| text::wrap(&text, text_width).len()).sum();
        let n_least = if self.groups.is_empty() { 1 } else { 4 };
        (n_above + table::height(&COLUMNS, &self.groups, width, cx)).max(n_least)
    }

    fn selected_group(&self) -> Option<&Group> {
        self.table.selected(&self.shown.as_ref()?.1).map(AsRef::as_ref)
    }

    /// Returns the notice for an action that requires a pod, if none is selected.
    fn no_pod(&self, cx: &Cx<'_>) -> Outcome {
        let notice = match self.selected_group().map(|group| &group.key) {
            Some(Some((workload, _))) => {
                format!("The pods of {workload} are not created, so none is selected.")
            }
            Some(None) => {
                let key = cx.key_in(Action::Open, &[Context::List]);
                format!("The row stands for several workloads: {key} lists them.")
            }
            None => "No pod is selected.".to_owned(),
        };
        Outcome::Request(Request::Notice(NoticeLevel::Warning, notice))
    }

    fn set_unfolded(&mut self, is_unfolded: bool, cx: &Cx<'_>) -> Outcome {
        self.is_unfolded = is_unfolded;
        self.shown = None;
        self.sync(cx);
        Outcome::Changed
    }
}

impl Pane for PendingPane {
    fn id(&self) -> PaneId {
        PaneId::Pending
    }

    fn needs(&self, _cx: &Cx<'_>) -> Vec<Need> {
        vec![Need::Supplement]
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some((_, rows)) = &self.shown else { return Line::from("pending") };

        let mut notes = Vec::new();
        let visible = self.table.cursor.visible();
        let n_hidden = rows.len().saturating_sub(visible.len());
        if n_hidden > 0 {
            notes.push(format!(
                "rows {}-{} of {}, {n_hidden} hidden",
                visible.start + 1,
                visible.end,
                rows.len()
            ));
        }
        if rows.len() < rows.n_all() {
            notes.push(format!("{} match", rows.count()));
        }

        // A fast simulation leaves the report behind.
        let is_fast = cx.view.run_state != RunState::Paused && cx.view.speed != Speed::Times(1);
        if is_fast
            && let Some(listing) = self.listing()
            && let Some(ago) = names::ago(listing.at, cx.view.now)
        {
            notes.push(format!("as of {ago}"));
        }

        let muted = cx.theme.style(Role::Muted);
        let notes = notes.into_iter().map(|note| Span::styled(format!(" {} {note}", cx.glyphs.dot), muted));
        [Span::raw("pending")].into_iter().chain(notes).collect()
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        let Some(listing) = self.listing() else { return Content::Lines(3) };
        let n_footnote = footnote(cx.view, width.saturating_sub(2)).len();
        let whole = self.answer_height(listing, width, cx);
        let [lines, from] = [whole + n_footnote, whole].map(text::length);
        Content::Shrinking { lines, from, small: from }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Pending, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        // A key applies to the rows on the screen, even if a newer report has arrived.
        if !self.is_current() {
            self.sync(cx);
        }

        let group = self.selected_group();
        let pod = group.and_then(|it| it.pods.first()).cloned();
        let key = group.map(|it| it.key.clone());
        match (action, pod, key) {
            (Action::Open | Action::ScrollRight, _, Some(None)) => self.set_unfolded(true, cx),
            (Action::ScrollLeft, ..) if self.is_unfolded => self.set_unfolded(false, cx),
            (Action::Edit, Some(_), _) => Outcome::Request(Request::Command("edit workload".to_owned())),
            (Action::Edit, None, Some(Some((workload, _)))) => {
                Outcome::Request(Request::Command(format!("edit {} {}", workload.kind, workload.key)))
            }
            // These rows are about a workload, and not about one of its pods.
            (Action::Explain, pod, Some(Some((workload, nth)))) if pod.is_none() || nth == UNMET_ROW => {
                Outcome::open(Some(Subject::Explanation(SubjectName::from(&workload))))
            }
            (Action::Open, Some(_), Some(Some((workload, UNMET_ROW)))) => {
                Outcome::open(Some(Subject::Explanation(SubjectName::from(&workload))))
            }
            (Action::Open, Some(pod), _) => Outcome::open(Some(Subject::Pod(pod))),
            (Action::Open | Action::Fix, None, Some(Some((workload, _)))) => {
                Outcome::Request(Request::Command(format!("fix {}", SubjectName::from(&workload))))
            }
            // The shell would apply these to another pod.
            (
                Action::Open
                | Action::Edit
                | Action::StepCycle
                | Action::StepPhase
                | Action::Explain
                | Action::Fix,
                None,
                _,
            ) => self.no_pod(cx),
            _ => Outcome::changed_if(
                self.shown.as_ref().is_some_and(|(_, rows)| self.table.handle(action, rows)),
            ),
        }
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let mut area = area.intersection(buf.area);
        self.sync(cx);
        self.table.clear();

        let Some(result) = self.result().cloned() else {
            let why = why_unknown(cx.view).unwrap_or_else(|| DIAGNOSING.to_owned());
            return frame::empty(area, buf, &why, cx);
        };
        let listing = match &*result {
            Ok(listing) => listing,
            Err(error) => return frame::empty(area, buf, &format!("Cannot diagnose the pods: {error}"), cx),
        };

        let x = area.x + 1;
        let width = area.width.saturating_sub(2);
        let footnote = footnote(cx.view, width);
        // A part of a command could select another cluster, so all lines are shown or none.
        if !footnote.is_empty()
            && usize::from(area.height) >= footnote.len() + self.answer_height(listing, area.width, cx)
        {
            for line in footnote.iter().rev() {
                area.height -= 1;
                cx.put(buf, x, area.bottom(), width, line, Role::Muted);
            }
        }

        for (sentence, role) in listing.preamble(self.unmet().len(), cx.view) {
            // The table keeps at least half of the lines.
            let room = if self.groups.is_empty() { area.height } else { area.height / 2 };
            for line in text::wrap(&sentence, usize::from(width)).iter().take(usize::from(room)) {
                cx.put(buf, x, area.y, width, line, role);
                area = frame::below(area, 1);
            }
        }

        if let Some((_, rows)) = &self.shown {
            self.table.render(area, buf, (&COLUMNS, rows), "", cx);
        }
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        Outcome::changed_if(self.shown.as_ref().is_some_and(|(_, rows)| self.table.hit(position, rows)))
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        SavedPane::in_mode(if self.is_unfolded { "unfolded" } else { "" })
    }

    fn restore(&mut self, saved: &SavedPane, _cx: &Cx<'_>) {
        self.is_unfolded = saved.mode == "unfolded";
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        self.sync(cx);
        let (Subject::Pod(pod), Some((_, rows))) = (subject, &self.shown) else { return false };
        self.table.reveal_matching(rows, |group| group.pods.first() == Some(pod))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn has_no_row(&self) -> bool {
        self.is_current() && self.table.cursor.index().is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        if !self.is_current() {
            return None;
        }

        self.selected_group()?.pods.first().cloned().map(Subject::Pod)
    }
}

/// Returns whether the session shows a dump, a scenario or a live cluster. A live session that starts paused is for stepping.
pub(crate) fn is_first_screen(view: &SessionView) -> bool {
    if view.live.is_some() {
        return view.run_state != RunState::Paused;
    }
    view.input.inventory.is_snapshot || view.input.has_scenario
}

/// Returns the lines below the table: what it lacks, or else what was loaded.
fn footnote(view: &SessionView, width: u16) -> Vec<String> {
    let Some(live) = &view.live else {
        // Its counts would contradict the table.
        if view.scheduler.counts.cycles > 0 || !view.changes.is_empty() {
            return Vec::new();
        }
        let summary = view.loaded.iter().map(|loaded| loaded.headline());
        return summary.flat_map(|summary| text::wrap(&summary, usize::from(width))).collect();
    };
    if view.reads.is_some() {
        return Vec::new();
    }
    // A watch has no container states, Events or Deployments.
    let command = ShellCommand::new("schedscope").arg("pending");
    let sentence = input::suggestion("For uncreated pods and container errors", command, live);
    text::wrap(&sentence, usize::from(width))
}

/// Returns why there is no report, if there can be none.
fn why_unknown(view: &SessionView) -> Option<String> {
    // The report runs the plugins, one of which may have ended the session.
    if view.failure.is_some() {
        return Some("The session has ended, so the pods are not diagnosed.".to_owned());
    }

    if view.scheduler.pods.is_empty() { input::why_unknown(view, Kind::Pod) } else { None }
}
