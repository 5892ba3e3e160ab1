//! The panel that shows a profile's plugin instances by extension point, their latency, and the startup sequence.

use ratatui::text::Line;

use schedscope_analysis::wording::{counted, listed};
use schedscope_cluster::control::Leadership;
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::metrics::plugin_latency::{SAMPLE_EVERY, WARMUP_CYCLES};
use schedscope_cluster::view::LiveView;
use schedscope_scheduler::config::ExtensionPoint;
use schedscope_scheduler::internals::{EnabledBy, PluginInstance, ProfileView};
use schedscope_scheduler::trace::Phase;

use super::panel::{Body, Panel, PanelRow, labeled, span, table};
use crate::panes::details::latency::{latency_summary, not_measured};
use crate::panes::{Cx, Subject};
use crate::theme::Role;
use crate::widgets::grid::{Cell, GridColumn, cell};

/// The extension points that have a column, each with the abbreviation for a narrow screen.
const POINTS: [(ExtensionPoint, &str); 12] = [
    (ExtensionPoint::PreEnqueue, "Enq"),
    (ExtensionPoint::QueueSort, "Srt"),
    (ExtensionPoint::PreFilter, "PrF"),
    (ExtensionPoint::Filter, "Flt"),
    (ExtensionPoint::PostFilter, "PoF"),
    (ExtensionPoint::PreScore, "PrS"),
    (ExtensionPoint::Score, "Sco"),
    (ExtensionPoint::Reserve, "Rsv"),
    (ExtensionPoint::Permit, "Pmt"),
    (ExtensionPoint::PreBind, "PrB"),
    (ExtensionPoint::Bind, "Bnd"),
    (ExtensionPoint::PostBind, "PoB"),
];
/// The width from which the columns have the full names of the extension points.
const FULL_NAMES_FROM: usize = 140;

pub(super) struct FrameworkPanel;

impl Panel for FrameworkPanel {
    fn body(&self, width: usize, _is_expanded: bool, cx: &Cx<'_>) -> Body {
        let profile = profile(cx).unwrap_or_default();
        let points: Vec<_> = POINTS.into_iter().filter(|(point, _)| !profile.at(*point).is_empty()).collect();
        let mut columns = vec![GridColumn::name("PLUGIN"), GridColumn::left("FROM")];
        columns.extend(points.iter().map(|(point, short)| {
            GridColumn::right(if width >= FULL_NAMES_FROM { point.as_str() } else { short })
        }));

        let cells = |plugin: &PluginInstance| {
            let source = match plugin.enabled_by {
                EnabledBy::Default => "default",
                EnabledBy::MultiPoint => "multiPoint",
                EnabledBy::Points => "per point",
            };
            let named = [(plugin.name, Role::Name), (source, Role::Muted)];
            let named = named.map(|(text, role)| cell(text, cx.theme.style(role)));
            named
                .into_iter()
                .chain(points.iter().map(|(point, _)| position(&profile, plugin, *point, cx)))
                .collect()
        };
        let (heading, lines) = table(&columns, profile.instances.iter().map(cells), width, cx);

        let row = |(line, plugin): (PanelRow, &PluginInstance)| {
            let mut phases = Phase::ALL.into_iter();
            let phase =
                phases.find(|phase| plugin.implemented.iter().any(|it| it.as_str() == phase.as_str()));
            line.of(Subject::Plugin { plugin: plugin.name.into(), phase: phase.unwrap_or(Phase::Pop) })
        };

        let legend = "Numbers are the call order; +: listed at the point; off: disabled there";
        let mut notes = vec![span(legend, Role::Muted, cx).into()];
        if !profile.disabled_defaults.is_empty() {
            notes.push(labeled("disabled", listed(&profile.disabled_defaults, 6), cx));
        }
        if width < FULL_NAMES_FROM {
            let names: Vec<String> = points.iter().map(|(point, short)| format!("{short} {point}")).collect();
            notes.extend(names.chunks(5).map(|names| Line::from(span(names.join(", "), Role::Muted, cx))));
        }
        notes.push(labeled("latency", latency(cx), cx));

        // Only a live scheduler has a startup to report.
        let startup_index = if cx.view.live.is_some() { 0 } else { notes.len() };
        notes.insert(startup_index, startup(cx.view.live.as_deref(), cx));

        let instances = counted(profile.instances.len(), "instance");
        Body {
            name: "Framework",
            summary: format!("{}: {instances} of {} registered plugins", profile.name, profile.n_registered),
            heading: vec![heading],
            rows: lines.into_iter().zip(&profile.instances).map(row).collect(),
            notes: notes.into_iter().map(PanelRow::new).collect(),
        }
    }

    fn details(&self, subject: &Subject, cx: &Cx<'_>) -> Vec<Line<'static>> {
        let Subject::Plugin { plugin, .. } = subject else { return Vec::new() };
        let Some(profile) = profile(cx) else { return Vec::new() };
        let mut lines =
            vec![labeled("  factory", "made one instance; its Handle has the snapshot and nominator", cx)];
        for (point, plugins) in &profile.points {
            let Some(at) = plugins.iter().position(|(name, _)| **name == **plugin) else { continue };
            let weight = plugins[at].1.map(|weight| format!(", weight {weight}")).unwrap_or_default();
            let key = (plugin.to_string(), point.as_str());
            let histogram = cx.view.latency.as_ref().and_then(|latency| latency.plugins.get(&key));
            let latency = histogram.map(|it| format!("; {}", latency_summary(it))).unwrap_or_default();
            let text = format!("{} of {}{weight}{latency}", at + 1, plugins.len());
            lines.push(labeled(&format!("  {point}"), text, cx));
        }
        lines
    }

    fn is_primary(&self) -> bool {
        false
    }
}

/// Returns the profile of the cycle on screen, or else the first.
fn profile(cx: &Cx<'_>) -> Option<ProfileView> {
    let view = &cx.view.scheduler;
    let profiles = &view.profiles;
    view.cycle.iter().map(|trace| &trace.profile).chain(profiles.names()).find_map(|name| profiles.get(name))
}

/// Returns a plugin's place in the call order of an extension point.
fn position(profile: &ProfileView, plugin: &PluginInstance, point: ExtensionPoint, cx: &Cx<'_>) -> Cell {
    let (text, role) = match profile.at(point).iter().position(|(name, _)| *name == plugin.name) {
        Some(at) if plugin.listed_at.contains(&point) => (format!("+{}", at + 1), Role::Accent),
        Some(at) => ((at + 1).to_string(), Role::Number),
        None if plugin.implemented.contains(&point) => ("off".to_owned(), Role::Warning),
        None => (cx.glyphs.dot.to_owned(), Role::Muted),
    };
    cell(text, cx.theme.style(role))
}

/// Returns the speed of the scheduler, and how plugins are measured.
fn latency(cx: &Cx<'_>) -> String {
    let Some(latency) = &cx.view.latency else { return not_measured(cx).to_owned() };
    let rate = latency.attempts_per_second.map(|rate| format!("; {rate:.1} cycles/s")).unwrap_or_default();
    format!("sampled in the first {WARMUP_CYCLES} cycles, then 1 in {SAMPLE_EVERY}{rate}")
}

/// Draws the steps that precede the first cycle on a live cluster.
fn startup(live: Option<&LiveView>, cx: &Cx<'_>) -> Line<'static> {
    let Some(live) = live else {
        return labeled("startup", "informer sync, handler sync, leader election: only when live", cx);
    };

    let is_listing =
        |state: &InformerState| matches!(state, InformerState::Starting | InformerState::Listing);
    let n_listed = live.informers.iter().filter(|row| !is_listing(&row.state)).count();

    let election = match &live.control.leadership {
        Leadership::None | Leadership::Disarmed(_) => "no election while observing",
        Leadership::Waiting { .. } => "waiting for the Lease",
        Leadership::Checking => "looking for other schedulers",
        Leadership::Lost => "lost the Lease",
        Leadership::Leading => "leader",
        Leadership::Unguarded => "no election",
        Leadership::Vacant => "not taking over while paused",
        Leadership::Refused { .. } | Leadership::StandingDown(_) => "another scheduler runs",
    };

    let handlers = if live.has_started { "handlers synced" } else { "handlers wait" };
    let n_informers = live.informers.len();
    let arrow = cx.glyphs.arrow;
    labeled(
        "startup",
        format!("informers {n_listed}/{n_informers} {arrow} {handlers} {arrow} {election}"),
        cx,
    )
}
