//! The agreement pane: compares this scheduler's decisions with those of the cluster's scheduler and lists
//! its own writes.
//!
//! The modes show comparisons (all, or only differing ones), predictions that the cluster has not decided
//! yet, and writes with their undo commands.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::objects::Labels;
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName};
use schedscope_cluster::agreement::{Agreement, Comparison, Decision};
use schedscope_cluster::mutation::{MutationOutcome, MutationRow};
use schedscope_cluster::view::LiveView;

use super::informers::{put_details, put_details_below};
use super::{Content, Cx, Outcome, Pane, PaneId, Request, Subject, names};
use crate::action::{Action, Context};
use crate::input;
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell, duration, spans};
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::{frame, text};

#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
enum Mode {
    Compared,
    Differing,
    Open,
    #[strum(serialize = "writes")]
    Mutations,
}

impl Mode {
    const ALL: [Self; 4] = [Self::Compared, Self::Differing, Self::Open, Self::Mutations];

    fn next(self) -> Self {
        let at = Self::ALL.iter().position(|mode| *mode == self).unwrap_or(0);
        Self::ALL[(at + 1) % Self::ALL.len()]
    }

    fn as_str(self) -> &'static str {
        self.into()
    }

    const fn empty_message(self) -> &'static str {
        match self {
            Self::Compared => {
                "Nothing to compare yet: the cluster's scheduler has made no decisions since this session started."
            }
            Self::Differing => "No decision differs.",
            Self::Open => "No open predictions: the cluster has made a decision for every attempted pod.",
            Self::Mutations => "Nothing was written.",
        }
    }
}

/// The agreement pane.
#[derive(Debug, Default)]
pub struct AgreementPane {
    table: Table<(u64, NamespacedName)>,
    /// The mode that the user selected, or `None` to derive it from the session's mode.
    mode: Option<Mode>,
    /// Whether the details of the selected row fill the pane.
    is_open: bool,
}

/// A row of any mode.
#[derive(Clone)]
enum AgreementRow<'v> {
    Comparison(&'v Comparison),
    Open(&'v (NamespacedName, Decision, Duration)),
    Mutation(&'v Arc<MutationRow>),
}

impl Item for AgreementRow<'_> {
    type Key = (u64, NamespacedName);

    fn key(&self) -> (u64, NamespacedName) {
        match self {
            Self::Comparison(comparison) => (comparison.number, comparison.pod.clone()),
            Self::Open((pod, ..)) => (0, pod.clone()),
            Self::Mutation(row) => (row.number, row.mutation.object.clone()),
        }
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        row(self, cx)
    }

    fn labels<'a>(&'a self, cx: &Cx<'a>) -> Option<&'a Labels> {
        names::pod_labels(&self.key().1, cx)
    }
}

impl AgreementPane {
    fn mode(&self, live: &LiveView) -> Mode {
        self.mode.unwrap_or(match live.control.is_armed() {
            false => Mode::Compared,
            true => Mode::Mutations,
        })
    }

    fn entries<'v>(&mut self, live: &'v LiveView, cx: &Cx<'_>) -> Rows<AgreementRow<'v>> {
        let compared = live.comparisons.iter();
        let entries: Vec<AgreementRow<'v>> = match self.mode(live) {
            Mode::Compared => compared.map(AgreementRow::Comparison).collect(),
            Mode::Differing => compared
                .filter(|row| row.agreement != Agreement::Same)
                .map(AgreementRow::Comparison)
                .collect(),
            Mode::Open => live.open.iter().map(AgreementRow::Open).collect(),
            Mode::Mutations => live.operator.mutations.iter().map(AgreementRow::Mutation).collect(),
        };
        self.table.arrange(entries, cx)
    }
}

const fn role_of(agreement: Agreement) -> Role {
    match agreement {
        Agreement::Same => Role::StatusSuccess,
        Agreement::Tie | Agreement::Timing | Agreement::Sampling | Agreement::Untried => Role::StatusWait,
        Agreement::Different => Role::Error,
    }
}

/// Returns a one-sentence explanation of an agreement class.
const fn meaning(agreement: Agreement) -> &'static str {
    match agreement {
        Agreement::Same => "Both schedulers agree.",
        Agreement::Tie => "A tie: both nodes have the highest score.",
        Agreement::Timing => "Timing: both agree on a state that the cluster's scheduler can have had.",
        Agreement::Sampling => {
            "Sampling: the cluster's scheduler may not have evaluated the better node (percentageOfNodesToScore). This \
             cannot be verified, and is not counted in the agreement rate."
        }
        Agreement::Untried => "This scheduler had not attempted the pod yet; it would agree.",
        Agreement::Different => "Not explained by a tie or by timing.",
    }
}

fn describe_prediction(decision: &Decision) -> String {
    match decision {
        Decision::Node(node) => format!("would bind to {node}"),
        Decision::Unschedulable(_) => "would find no node".to_owned(),
    }
}

fn describe_actual(decision: &Decision) -> String {
    match decision {
        Decision::Node(node) => format!("the cluster's scheduler bound it to {node}"),
        Decision::Unschedulable(_) => "the cluster's scheduler found no node".to_owned(),
    }
}

fn details(entry: &AgreementRow<'_>) -> Vec<(String, Role)> {
    let mut lines = Vec::new();
    let reason = |decision: &Decision| match decision {
        Decision::Unschedulable(message) if !message.is_empty() => Some(message.to_string()),
        _ => None,
    };

    match entry {
        AgreementRow::Comparison(row) => {
            let ours =
                row.ours.as_ref().map_or_else(|| "had not attempted it".to_owned(), describe_prediction);
            lines.push((
                format!("{}: this scheduler {ours}; {}.", row.pod, describe_actual(&row.theirs)),
                Role::Strong,
            ));

            lines.push((meaning(row.agreement).to_owned(), role_of(row.agreement)));
            if !row.explanation.is_empty() {
                lines.push((row.explanation.to_string(), Role::Text));
            }
            if let Some(text) = row.ours.as_ref().and_then(reason) {
                lines.push((format!("this scheduler: {text}"), Role::Muted));
            }
            if let Some(text) = reason(&row.theirs) {
                lines.push((format!("cluster scheduler: {text}"), Role::Muted));
            }
        }
        AgreementRow::Open((pod, decision, age)) => {
            let age = human_duration(*age);
            lines.push((
                format!("{pod}: this scheduler {}; predicted {age} ago.", describe_prediction(decision)),
                Role::Strong,
            ));
            lines.push(("The cluster has not decided. Nothing is written.".to_owned(), Role::Text));
            if let Some(text) = reason(decision) {
                lines.push((text, Role::Muted));
            }
        }
        AgreementRow::Mutation(row) => {
            let (word, role) = describe_outcome(&row.outcome);
            lines.push((format!("{}: {word}", row.mutation.summary), role));

            if let Some(undo) = &row.mutation.undo
                && let MutationOutcome::Done | MutationOutcome::Unknown = &row.outcome
            {
                match &undo.command {
                    Some(command) => lines.push((format!("to revert: {command}"), Role::Strong)),
                    None => lines.push(("It cannot be undone.".to_owned(), Role::Warning)),
                }
                lines.push((undo.note.clone(), Role::Muted));
            }
        }
    }

    lines
}

fn describe_outcome(outcome: &MutationOutcome) -> (String, Role) {
    match outcome {
        MutationOutcome::Done => ("done".to_owned(), Role::StatusSuccess),
        MutationOutcome::Sent => ("sent".to_owned(), Role::Text),
        MutationOutcome::Failed(error) => (format!("failed: {error}"), Role::Error),
        MutationOutcome::Withheld => ("skipped: read-only mode".to_owned(), Role::Muted),
        MutationOutcome::Declined => ("rejected".to_owned(), Role::Warning),
        MutationOutcome::Unknown => ("unknown: no response".to_owned(), Role::Warning),
    }
}

fn summary(live: &LiveView, mode: Mode, cx: &Cx<'_>) -> Vec<Span<'static>> {
    let muted = cx.theme.style(Role::Muted);
    if mode == Mode::Mutations {
        let (audit, role) = match &live.operator.audit {
            Some((path, None)) => (format!("audit file {path}"), Role::Muted),
            Some((path, Some(failure))) => (format!("audit file {path}: {failure}"), Role::Error),
            None if live.control.is_armed() => ("no audit file".to_owned(), Role::Warning),
            None => (format!("read-only; {} writes skipped", live.n_withheld), Role::Muted),
        };
        return vec![text::span(audit, cx.theme.style(role))];
    }

    let mut line = Vec::new();
    for (agreement, n) in
        live.counts.iter().filter(|(agreement, n)| *n > 0 || *agreement == Agreement::Different)
    {
        if !line.is_empty() {
            line.push(Span::styled(format!(" {} ", cx.glyphs.dot), muted));
        }
        let role = if *n > 0 { role_of(*agreement) } else { Role::Muted };
        line.push(Span::styled(format!("{} ", agreement.as_str()), muted));
        line.push(Span::styled(n.to_string(), cx.theme.style(role)));
    }

    line
}

/// Draws the settings that match the cluster better, if they fit in half of `area`. Returns the number of rows used.
fn put_best_match(live: &LiveView, mode: Mode, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) -> u16 {
    let Some(best) = &live.best_match else { return 0 };
    if !matches!(mode, Mode::Compared | Mode::Differing) {
        return 0;
    }

    let text = input::best_match_sentence(best);
    let height = text::wrap(&text, usize::from(area.width.saturating_sub(2))).len();
    let Some(height) = u16::try_from(height).ok().filter(|height| *height <= area.height / 2) else {
        return 0;
    };

    put_details(Rect { height, ..area }, buf, &[(text, Role::Warning)], cx);
    height
}

impl Pane for AgreementPane {
    fn id(&self) -> PaneId {
        PaneId::Agreement
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(live) = &cx.view.live else { return Line::from("agreement") };
        let number = cx.theme.style(Role::Strong);
        let dot = cx.glyphs.dot;

        let mut spans = vec![Span::raw("agreement")];
        if let Some(rate) = live.rate {
            spans.push(Span::styled(format!(" {:.1}%", rate.percent()), number));
            spans.push(Span::raw(format!(" of {}", rate.total)));
        }
        spans.push(Span::raw(format!(" {dot} open")));
        spans.push(Span::styled(format!(" {}", live.open.len()), number));

        if live.operator.n_mutations > 0 {
            spans.push(Span::raw(format!(" {dot} written")));
            spans.push(Span::styled(format!(" {}", live.operator.n_mutations), number));
        }

        spans.push(Span::styled(format!(" {dot} {}", self.mode(live).as_str()), cx.theme.style(Role::Muted)));
        Line::from(spans)
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        match cx.view.live.as_deref() {
            Some(live) if self.mode(live) == Mode::Compared && live.comparisons.is_empty() => {
                Content::Empty("none yet")
            }
            _ => Content::Fill,
        }
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Agreement, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let Some(live) = &cx.view.live else { return Outcome::Ignored };
        let mode = self.mode(live);

        match action {
            Action::NextMode => {
                self.mode = Some(mode.next());
                self.table.query.sort = None;
            }
            Action::Open => self.is_open = !self.is_open,
            Action::Back if self.is_open => self.is_open = false,
            action => {
                let entries = self.entries(live, cx);
                let entry = self.table.selected(&entries);
                if action == Action::CopyName
                    && let Some(AgreementRow::Mutation(row)) = entry
                    && let Some(command) = row.mutation.undo.as_ref().and_then(|undo| undo.command.clone())
                {
                    return Outcome::Request(Request::Copy(command));
                }
                return Outcome::changed_if(self.table.handle(action, &entries));
            }
        }

        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let area = area.intersection(buf.area);
        let Some(live) = &cx.view.live else {
            frame::empty(area, buf, "Requires a live cluster: run schedscope live.", cx);
            return;
        };

        let mode = self.mode(live);
        let entries = self.entries(live, cx);
        let lines = self.table.selected(&entries).map(details).unwrap_or_default();

        if self.is_open && !lines.is_empty() {
            self.table.clear();
            put_details(area, buf, &lines, cx);
            return;
        }

        let head = u16::from(area.height > 2);
        if head > 0 {
            let line = Line::from(summary(live, mode, cx));
            text::put_line(buf, area.x + 1, area.y, area.width.saturating_sub(2), &line, cx.glyphs);
        }
        let area = frame::below(area, head.into());
        let area = frame::below(area, put_best_match(live, mode, area, buf, cx).into());

        let list = self.table.cursor.key().map_or(area, |(_, name)| {
            put_details_below(area, buf, entries.len() + 1, &name.to_string(), &lines, cx)
        });
        self.table.render(list, buf, (&columns(mode), &entries), mode.empty_message(), cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let Some(live) = &cx.view.live else { return Outcome::Ignored };
        let entries = self.entries(live, cx);
        Outcome::changed_if(self.table.hit(position, &entries))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        let live = cx.view.live.as_ref()?;
        let (_, key) = self.table.cursor.key()?;
        let is_pod = match self.mode(live) {
            Mode::Mutations => live
                .operator
                .mutations
                .iter()
                .any(|row| row.mutation.object == *key && row.mutation.resource.starts_with("pods")),
            _ => true,
        };
        is_pod.then(|| Subject::Pod(key.clone()))
    }
}

fn columns(mode: Mode) -> Vec<GridColumn> {
    let pod = GridColumn::name("POD");
    let predicted = GridColumn::name("PREDICTED");
    let age = GridColumn::right("AGE").optional(1);

    match mode {
        Mode::Compared | Mode::Differing => {
            vec![
                pod,
                predicted.optional(2),
                GridColumn::name("ACTUAL").optional(2),
                GridColumn::left("RESULT"),
                age,
            ]
        }
        Mode::Open => vec![pod, GridColumn::text("PREDICTION"), age],
        Mode::Mutations => vec![GridColumn::text("WRITE"), GridColumn::left("RESULT"), age],
    }
}

fn row(entry: &AgreementRow<'_>, cx: &Cx<'_>) -> Row {
    let now = cx.view.scheduler.now;
    let style = |role| cx.theme.style(role);
    let age = |age| duration(Some(age), human_duration, cx);
    Row::new(match entry {
        AgreementRow::Comparison(row) => vec![
            spans(names::pod(&row.pod, cx)),
            cell(row.ours.as_ref().map_or_else(|| "-".to_owned(), ToString::to_string), style(Role::Text)),
            cell(row.theirs.to_string(), style(Role::Text)),
            cell(row.agreement.as_str(), style(role_of(row.agreement))),
            age(now.saturating_since(row.at)),
        ],
        AgreementRow::Open((pod, decision, since)) => {
            vec![
                spans(names::pod(pod, cx)),
                cell(describe_prediction(decision), style(Role::Text)),
                age(*since),
            ]
        }
        AgreementRow::Mutation(row) => vec![
            cell(&row.mutation.summary, style(Role::Name)),
            cell(row.outcome.as_str(), style(describe_outcome(&row.outcome).1)),
            age(now.saturating_since(row.at)),
        ],
    })
}
