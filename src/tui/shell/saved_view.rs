//! Saves what the console shows with a note, and returns to it.

use schedscope_analysis::subject::SubjectName;
use schedscope_api::{Kind, NamespacedName};
use schedscope_recording::{SavedPane, SavedView};
use schedscope_scheduler::trace::Phase;

use super::choice::Memory;
use super::model::Model;
use super::workspace::Workspace;
use crate::console_view::ConsoleView;
use crate::layout::Arrangement;
use crate::panes::{self, CellKind, Cx, Pane, PaneId, Subject};
use crate::resource_list::workload_kind;

/// Bounds the row in a file, so that a pane can calculate with it.
const MAX_ROW: usize = 1 << 20;

pub(super) fn save(workspace: &mut Workspace, model: &Model) -> SavedView {
    let Arrangement { view, focus, is_zoomed, .. } = workspace.arrangement;
    let mut saved = SavedView { is_zoomed, ..SavedView::default() };
    if focus != Arrangement::START.focus {
        saved.name = view.title().to_owned();
        saved.focus = focus.as_str().to_owned();
    }

    let shown = workspace.shown();
    let follows_cycle = workspace.follows_cycle() && !workspace.arrangement.is_overview();
    if !follows_cycle && let Some(subject) = &shown.selected {
        saved.selection = words(subject);
    }

    let is_node_selected = matches!(shown.selected, Some(Subject::Node(_)));
    if is_node_selected && let Some(topic) = &shown.map {
        saved.topic = words(topic);
    }

    // Keys that are typed ahead can focus a pane that has not been drawn yet.
    for id in workspace.visible.clone().into_iter().chain([focus]) {
        let filter = workspace.filter(id).map(str::to_owned);
        let pane = SavedPane { filter, ..workspace.with_pane(id, model, |pane, cx| pane.save(cx)) };
        if pane != SavedPane::default() {
            saved.panes.insert(id.as_str().to_owned(), pane);
        }
    }
    saved
}

/// Builds the workspace of a saved view. It has new panes, so that the viewer's own filters hide nothing.
pub(super) fn restore(saved: &SavedView, model: &Model) -> Workspace {
    let focus = PaneId::parse(&saved.focus).filter(|id| model.available_panes().contains(id));
    let focus = focus.unwrap_or(Arrangement::START.focus);
    let view =
        ConsoleView::of(focus).or_else(|| ConsoleView::parse(&saved.name)).unwrap_or(ConsoleView::Step);
    let selected = subject(&saved.selection);

    // The way through the view's first pane gives esc a place to return to.
    let mut workspace = Workspace::new(panes::set::all(), model);
    workspace.go_to_pane(view.panes()[0], model);
    workspace.go_to_pane(focus, model);
    workspace.arrangement.is_zoomed = saved.is_zoomed;
    workspace.arrangement.is_stepping = selected.is_none();
    workspace.visible = view.panes_in(&model.view);

    let map = subject(&saved.topic);
    let pod = map.as_ref().and_then(|topic| topic.pod_in(&model.view));
    workspace.restore_choice(Memory { subject: selected.clone(), map, pod }, model);

    for (name, state) in &saved.panes {
        let Some(id) = PaneId::parse(name) else { continue };
        let state = SavedPane { row: state.row.min(MAX_ROW), ..state.clone() };
        workspace.with_pane(id, model, |pane, cx| pane.restore(&state, cx));
        workspace.put_filter(id, state.filter);
    }

    if let Some(subject) = &selected {
        let lists = if focus == PaneId::Details { view.panes() } else { &[focus] };
        for id in lists.iter().filter(|id| **id != PaneId::Details) {
            workspace.with_pane(*id, model, |pane, cx| reveal(pane, subject, cx));
        }
    }
    workspace.look(model);
    workspace
}

fn reveal(pane: &mut dyn Pane, subject: &Subject, cx: &Cx<'_>) {
    // Without jobs, the pane builds its rows now.
    let cx = &Cx { jobs: None, ..*cx };

    // Selecting a cell unfolds its column, which the author has not done if the row alone selects it.
    if let Subject::Cell { node, .. } = subject {
        pane.reveal(&Subject::Node(node.clone()), cx);
    }
    if pane.selected(cx).as_ref() != Some(subject) {
        pane.reveal(subject, cx);
    }
}

fn words(subject: &Subject) -> Vec<String> {
    let words: &[&str] = match subject {
        Subject::Pod(pod) => &["pod", &pod.namespace, &pod.name],
        Subject::Event(event) => &["pod", &event.regarding.namespace, &event.regarding.name],
        Subject::Node(node) => &["node", node],
        Subject::Cell { node, plugin, kind: CellKind::Filter } => &["filter", node, plugin],
        Subject::Cell { node, plugin, kind: CellKind::Score } => &["score", node, plugin],
        Subject::Plugin { plugin, phase } => &["plugin", plugin, phase.as_str()],
        Subject::Phase(phase) => &["phase", phase.as_str()],
        Subject::Attempt(number) => &["cycle", &number.to_string()],
        Subject::Evaluation(pod, None) => &["explain", &pod.namespace, &pod.name],
        Subject::Evaluation(pod, Some(node)) => &["explain", &pod.namespace, &pod.name, node],
        Subject::Object(kind, key) => &["object", kind.as_str(), &key.namespace, &key.name],
        Subject::Workload(kind, key) => &["workload", kind.as_str(), &key.namespace, &key.name],
        Subject::Explanation(name) => &["explain", &name.to_string()],
        Subject::NodeHistory(node) => &["history", node],
        Subject::Profile(name) => &["profile", name],
        Subject::Change(number) => &["change", &number.to_string()],
    };
    words.iter().copied().map(str::to_owned).collect()
}

/// The inverse of [`words`].
fn subject(words: &[String]) -> Option<Subject> {
    let key = |namespace: &str, name: &str| NamespacedName::new(namespace, name);
    let phase = |name: &str| Phase::ALL.into_iter().find(|phase| phase.as_str() == name);
    let cell =
        |node: &str, plugin: &str, kind| Subject::Cell { node: node.into(), plugin: plugin.into(), kind };

    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    Some(match words[..] {
        ["pod", namespace, name] => Subject::Pod(key(namespace, name)),
        ["node", node] => Subject::Node(node.into()),
        ["filter", node, plugin] => cell(node, plugin, CellKind::Filter),
        ["score", node, plugin] => cell(node, plugin, CellKind::Score),
        ["plugin", plugin, name] => Subject::Plugin { plugin: plugin.into(), phase: phase(name)? },
        ["phase", name] => Subject::Phase(phase(name)?),
        ["cycle", number] => Subject::Attempt(number.parse().ok()?),
        ["explain", namespace, name] => Subject::Evaluation(key(namespace, name), None),
        ["explain", namespace, name, node] => Subject::Evaluation(key(namespace, name), Some(node.into())),
        ["object", kind, namespace, name] => {
            Subject::Object(*Kind::ALL.iter().find(|it| it.as_str() == kind)?, key(namespace, name))
        }
        ["workload", kind, namespace, name] => Subject::Workload(workload_kind(kind), key(namespace, name)),
        ["explain", text] => Subject::Explanation(SubjectName { text: text.to_owned(), namespace: None }),
        ["history", node] => Subject::NodeHistory(node.into()),
        ["change", number] => Subject::Change(number.parse().ok()?),
        ["profile", name] => Subject::Profile(name.into()),
        _ => return None,
    })
}
