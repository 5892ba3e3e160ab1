//! The panel that compares each node in the API server, the cache and the snapshot.

use ratatui::text::Line;
use schedscope_analysis::wording;

use schedscope_analysis::traces;
use schedscope_analysis::wording::{amount, counted};
use schedscope_api::Str;
use schedscope_scheduler::QueueName;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::internals::{HandledEvent, Internals, NodeStores, NodeVersions, SnapshotCopy};

use super::panel::{Body, Panel, PanelRow, labeled, span, table};
use crate::panes::{Cx, Subject};
use crate::theme::Role;
use crate::widgets::grid::{Cell, GridColumn, cell};

const COLUMNS: [GridColumn; 9] = [
    GridColumn::name("NODE"),
    GridColumn::left("API WATCH"),
    GridColumn::left("CACHE"),
    GridColumn::right("CPU").optional(1),
    GridColumn::right("GEN"),
    GridColumn::left("SNAPSHOT"),
    GridColumn::right("CPU").optional(1),
    GridColumn::right("GEN"),
    GridColumn::text("AT POP"),
];
/// Maximum number of names in a list of pods, ports or images.
const N_NAMED: usize = 6;
/// The number of nodes up to which the rows never change places.
const N_ALWAYS_SORTED: usize = 4;

const NAME: &str = "API, cache, snapshot";

pub(super) struct NodesPanel;

impl Panel for NodesPanel {
    fn body(&self, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Body {
        let Some(internals) = &cx.view.internals else { return Body::waiting(NAME) };
        let stores = &internals.nodes;

        let mut names: Vec<&Str> = stores.recent().collect();
        let is_complete = names.len() >= stores.n_cached();
        // If only a few rows fit, they are those that changed last.
        if is_complete && (is_expanded || names.len() <= N_ALWAYS_SORTED) {
            names.sort_unstable();
        }

        let nodes: Vec<NodeVersions<'_>> = names.iter().map(|name| stores.get(name)).collect();
        let (heading, lines) = table(&COLUMNS, nodes.iter().map(|node| cells(node, stores, cx)), width, cx);
        let row = |(line, node): (PanelRow, &NodeVersions<'_>)| {
            line.of(Subject::Node(node.name.clone())).changed(is_changed(node, internals))
        };

        let mut notes = assume_cache(cx);
        if !is_complete {
            let text = format!(
                "The {} most recently changed of {}",
                names.len(),
                counted(stores.n_cached(), "node")
            );
            notes.push(PanelRow::new(span(text, Role::Muted, cx)));
        }

        let events = internals.watch_events.iter().rev().take(if is_expanded { usize::MAX } else { 1 });
        notes.extend(events.map(|event| {
            let row = PanelRow::new(labeled("watch", describe_event(event, cx), cx));
            row.changed(
                event.number > internals.step_start.n_watch_events && cx.view.scheduler.cycle.is_some(),
            )
        }));

        if is_expanded && internals.n_pending_effects > 0 {
            let calls = format!("{} without a response", counted(internals.n_pending_effects, "call"));
            notes.push(PanelRow::new(labeled("API", calls, cx)));
        }
        if is_expanded {
            let text = "The scheduler's watch omits Succeeded and Failed pods.";
            notes.push(PanelRow::new(span(text, Role::Muted, cx)));
        }

        Body {
            name: NAME,
            summary: summary(stores),
            heading: vec![heading],
            rows: lines.into_iter().zip(&nodes).map(row).collect(),
            notes,
        }
    }

    fn details(&self, subject: &Subject, cx: &Cx<'_>) -> Vec<Line<'static>> {
        let Some(name) = subject.node() else { return Vec::new() };
        let Some(internals) = &cx.view.internals else { return Vec::new() };

        let node = internals.nodes.get(name);
        let (info, store) = match (node.snapshot, node.cached) {
            (Some(info), _) => (info, "in the snapshot, as plugins receive it"),
            (None, Some(info)) => (info, "in the cache; plugins receive it after the next Pop"),
            (None, None) => return Vec::new(),
        };

        let (empty, filled): (Vec<_>, Vec<_>) =
            node_info(info).into_iter().partition(|(_, it)| it.is_empty());
        let mut fields = vec![("NodeInfo", store.to_owned())];
        fields.extend(filled);
        if !node.assumed.is_empty() {
            fields.push(("Assumed in cache", list(node.assumed.iter().map(ToString::to_string).collect())));
        }
        if !empty.is_empty() {
            let labels: Vec<&str> = empty.into_iter().map(|(label, _)| label).collect();
            fields.push(("Empty", labels.join(", ")));
        }

        fields.into_iter().map(|(label, value)| labeled(&format!("  {label:<16}"), value, cx)).collect()
    }
}

/// Lists the changes to volumes and claims that plugins read although no watch has reported them.
fn assume_cache(cx: &Cx<'_>) -> Vec<PanelRow> {
    let all = &cx.view.scheduler.assumptions;
    let first = all.iter().take(N_NAMED).map(|it| format!("{} {} {}", it.kind, it.object.name, it.change));
    let rest = (all.len() > N_NAMED).then(|| format!("and {} more", all.len() - N_NAMED));
    first.chain(rest).map(|text| PanelRow::new(labeled("assume cache", text, cx))).collect()
}

fn summary(stores: &NodeStores) -> String {
    if stores.snapshot().generation() == 0 {
        return "the first Pop fills the snapshot".to_owned();
    }
    let since = match stores.n_outdated() {
        0 => "none changed since".to_owned(),
        n => format!("{n} changed since"),
    };
    let nodes = counted(stores.snapshot().num_nodes(), "node");
    match stores.last_update() {
        Some(update) => format!("Pop copied {} of {nodes}, {since}", update.n_copied),
        None => format!("{nodes} at Pop, {since}"),
    }
}

/// Returns whether the last step changed the node in the cache or copied it to the snapshot.
fn is_changed(node: &NodeVersions<'_>, internals: &Internals) -> bool {
    let start = internals.step_start;
    let has_stepped = internals.nodes.snapshot().generation() > 0;
    has_stepped && node.cached.is_none_or(|info| info.generation() > start.generation)
        || node.snapshot.is_some_and(|info| info.generation() > start.snapshot_generation)
}

fn cells(node: &NodeVersions<'_>, stores: &NodeStores, cx: &Cx<'_>) -> Vec<Cell> {
    let text = |text: &str, role| cell(text, cx.theme.style(role));

    let version = |info: Option<&NodeInfo>, n_assumed: usize| {
        let Some(info) = info else {
            return [text("absent", Role::Warning), Cell::default(), Cell::default()];
        };
        let pods = counted(info.pods().len(), "pod");
        let pods = match n_assumed {
            _ if info.node().is_none() => text(&format!("{pods}, no Node"), Role::Warning),
            0 => text(&pods, Role::Text),
            n => text(&format!("{pods} ({n} assumed)"), Role::Accent),
        };
        let generation = if info.generation() > 0 { info.generation().to_string() } else { "?".to_owned() };
        [pods, text(&amount::cores(info.requested().milli_cpu), Role::Number), text(&generation, Role::Muted)]
    };

    let reported = match node.n_reported_pods {
        Some(n) => text(&counted(n, "pod"), Role::Text),
        None => text("absent", Role::Warning),
    };
    let at_pop = match (node.copy, node.snapshot) {
        (Some(SnapshotCopy::Copied), _) => text("copied", Role::Accent),
        (Some(SnapshotCopy::Reused), _) => text("reused", Role::Muted),
        (None, None) if stores.snapshot().generation() > 0 => text("Filter cannot see it", Role::Warning),
        (None, _) => Cell::default(),
    };

    let cached = version(node.cached.map(AsRef::as_ref), node.assumed.len());
    let snapshot = version(node.snapshot.map(AsRef::as_ref), 0);
    [text(node.name, Role::Name), reported]
        .into_iter()
        .chain(cached)
        .chain(snapshot)
        .chain([at_pop])
        .collect()
}

/// Returns the fields of a `NodeInfo` under their upstream names.
fn node_info(info: &NodeInfo) -> [(&'static str, String); 6] {
    let uses = traces::resource_uses(info);
    let amounts = |of: fn(&traces::ResourceUse) -> i64| {
        let amounts =
            uses.iter().map(|it| format!("{} {}", it.resource, amount::exact(&it.resource, of(it))));
        amounts.collect::<Vec<_>>().join(", ")
    };

    let non_zero = info.non_zero_requested();
    let ports = info.used_ports().iter().map(|it| format!("{}:{}/{}", it.ip, it.port, it.protocol));
    let images = info.image_states().iter();
    let images = images.map(|(name, state)| format!("{name} (on {})", counted(state.num_nodes, "node")));
    let requested = format!(
        "{} (non-zero: cpu {}, memory {})",
        amounts(|it| it.requested),
        amount::cpu(non_zero.milli_cpu),
        amount::bytes(non_zero.memory)
    );

    [
        ("Pods", list(info.pods().iter().map(|it| it.pod.key().to_string()).collect())),
        ("Requested", requested),
        ("Allocatable", amounts(|it| it.allocatable)),
        ("UsedPorts", list(ports.collect())),
        ("ImageStates", list(images.collect())),
        ("PVCRefCounts", list(info.claims().map(ToString::to_string).collect())),
    ]
}

fn list(items: Vec<String>) -> String {
    Some(items).filter(|it| !it.is_empty()).map(|it| wording::listed(&it, N_NAMED)).unwrap_or_default()
}

/// Names a watch event, and the structures that its handlers updated.
fn describe_event(event: &HandledEvent, cx: &Cx<'_>) -> String {
    let before = event.queue_before;
    let after = event.queue_after;
    let queues = QueueName::ALL.map(QueueName::label);
    let sizes = queues.into_iter().zip(before.pods.into_iter().zip(after.pods));
    let sizes = sizes.chain([("in-flight events", (before.in_flight_events, after.in_flight_events))]);
    let mut updates: Vec<String> = sizes
        .filter(|(_, (before, after))| before != after)
        .map(|(name, (before, after))| {
            format!("{name} {}{}", if after > before { '+' } else { '-' }, after.abs_diff(before))
        })
        .collect();

    if updates.is_empty() && event.is_queued_pod {
        updates.push("its entry in the queue".to_owned());
    }
    if let Some(generation) = event.generation {
        updates.insert(0, format!("cache gen {generation}"));
    }

    let updates = if updates.is_empty() { "neither cache nor queue".to_owned() } else { updates.join(", ") };
    format!("{} {} {} {} {updates}", event.action, event.kind, event.object.name, cx.glyphs.arrow)
}
