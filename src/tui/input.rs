//! The texts about incomplete input, shared by the screen and plain mode.

use std::collections::BTreeMap;

use schedscope_analysis::cluster::gaps::GapEvidence;
use schedscope_analysis::warnings::{Severity, Warning, WarningSubject, Warnings};
use schedscope_analysis::wording::{counted, listed};
use schedscope_api::inventory::Coverage;
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{Kind, Str};
use schedscope_cluster::alternatives::BestMatch;
use schedscope_cluster::informers::{InformerState, PartialView};
use schedscope_cluster::rbac;
use schedscope_cluster::view::{InformerRow, LiveView};
use schedscope_sandbox::controllers::RunningControllers;
use schedscope_sandbox::controllers::manager::ControllerKind;
use schedscope_scheduler::config::NotEvaluated;
use schedscope_session::{InputView, SessionView};

use crate::widgets::text::clean;

const N_NAMED_KINDS: usize = 2;
const N_NAMED_PODS: usize = 10;

/// Formats a number of objects of a kind, as `?` if there are none because the kind could not be listed.
pub(crate) fn count(view: &SessionView, kind: Kind, n: usize) -> String {
    if n == 0 && view.input.is_unknown(kind) { "?".to_owned() } else { n.to_string() }
}

/// Returns the sentence that replaces "there are none" for a kind that could not be listed.
pub(crate) fn why_unknown(view: &SessionView, kind: Kind) -> Option<String> {
    let reason = match view.input.inventory.coverage(kind.as_str()) {
        Coverage::Forbidden => "reading them is forbidden",
        Coverage::Unavailable => "the cluster has not been listed completely",
        _ => return None,
    };
    Some(format!("The {} are unknown: {reason}.", kind.resource()))
}

/// Returns a few words about what the displayed cluster lacks, if anything.
pub fn incompleteness(view: &SessionView) -> Option<String> {
    let of_informers = view.live.as_ref().and_then(|live| live_headline(&live.informers, live.has_started));
    of_informers.or_else(|| view.input.warnings.headline())
}

/// Like [`incompleteness`], for a headless session whose informers have started.
pub fn live_incompleteness(informers: &[InformerRow], input: &InputView) -> Option<String> {
    live_headline(informers, true).or_else(|| input.warnings.headline())
}

/// Returns the header's warning: a scenario that has failed, the disagreements with the cluster's scheduler, and what the
/// input lacks.
pub(crate) fn headline(view: &SessionView) -> Option<String> {
    let n = view.input.n_disagreements();
    let disagreements = (n > 0).then(|| format!("the cluster disagrees on {}", counted(n, "pod")));
    let best_match = best_match(view).map(|best| format!("the cluster's decisions match {}", best.name()));
    let n_unmet = view.finished_scenario.as_ref().map_or(0, |scenario| scenario.n_failed());
    let unmet = (n_unmet > 0).then(|| format!("the scenario has {}", counted(n_unmet, "unmet expectation")));

    let parts: Vec<String> =
        unmet.into_iter().chain(best_match).chain(disagreements).chain(incompleteness(view)).collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn best_match(view: &SessionView) -> Option<&BestMatch> {
    view.live.as_ref()?.best_match.as_ref()
}

/// Describes the settings that match the cluster's decisions better than the current ones, and how to select them.
pub fn best_match_sentence(best: &BestMatch) -> String {
    format!(
        "The cluster's decisions match {} in {} bindings, and the current settings in {:.1}%. Restart {}.",
        best.name(),
        best.matched,
        best.current.percent(),
        best.arguments(),
    )
}

/// Returns the simulated controllers that can create or delete pods, in a few words.
pub(crate) fn controllers(view: &SessionView) -> Option<String> {
    Some(match &view.running_controllers {
        RunningControllers::None | RunningControllers::Resources => return None,
        RunningControllers::Workloads(n) => format!("for {}", counted(*n, "workload")),
        RunningControllers::Requested(kinds) => match kinds.as_slice() {
            [] => return None,
            [only] => only.as_str().to_owned(),
            _ if kinds.len() == ControllerKind::ALL.len() => "all".to_owned(),
            _ => format!("{} of {}", kinds.len(), ControllerKind::ALL.len()),
        },
    })
}

/// Returns the text of `:show input`: the load summary, every warning in full, and what is simulated.
pub(crate) fn report(view: &SessionView) -> String {
    let summary = view.loaded.iter().map(|loaded| loaded.summary.to_string());
    let mut sections: Vec<Vec<String>> = vec![summary.collect(), scenario_results(view)];

    let disagreements =
        view.input.pod_warnings.iter().filter(|it| matches!(it.subject, WarningSubject::Disagreement(..)));
    let mut warnings: Vec<&Warning> = disagreements.collect();
    let n_disagreements = warnings.len();

    // For a live cluster, the informers describe their kinds more precisely.
    let is_live = view.live.is_some() && view.fork_view.is_none();
    warnings.extend(view.input.warnings.iter().filter(|it| {
        !(is_live
            && matches!(
                it.subject,
                WarningSubject::Missing(
                    _,
                    GapEvidence::Forbidden | GapEvidence::Unavailable | GapEvidence::Namespaces { .. }
                )
            ))
    }));

    let in_full = |warning: &&Warning| {
        // The remedy for a disagreement is a new dump.
        let has_remedy = view.live.is_none() || !matches!(warning.subject, WarningSubject::Disagreement(..));
        let mut lines = vec![labeled(warning)];
        if has_remedy {
            lines.extend(warning.remedy());
        }
        lines
    };

    let (disagreements, others) = warnings.split_at(n_disagreements);
    let informers = view.live.as_deref().map(informer_sections).unwrap_or_default();
    if let Some(best) = best_match(view) {
        sections.push(vec![format!("Warning: {}", best_match_sentence(best))]);
    }
    if warnings.is_empty() && informers.is_empty() && best_match(view).is_none() {
        sections.push(vec!["There are no warnings about the input.".to_owned()]);
    }
    sections.extend(disagreements.iter().map(in_full).chain(informers).chain(others.iter().map(in_full)));
    sections.push(not_evaluated(view));
    sections.push(controllers_sentence(&view.running_controllers).into_iter().collect());
    sections.extend(view.loaded.iter().map(|loaded| loaded.notes.clone()));

    // A line break in a name must not start a line that looks like a warning.
    let section = |lines: &Vec<String>| lines.iter().map(|line| clean(line)).collect::<Vec<_>>().join("\n");
    sections.iter().filter(|lines| !lines.is_empty()).map(section).collect::<Vec<_>>().join("\n\n")
}

/// Returns how many expectations of a scenario that has ended are met, and those that are not.
fn scenario_results(view: &SessionView) -> Vec<String> {
    let Some(scenario) = &view.finished_scenario else { return Vec::new() };
    let results = scenario.results();

    let n_met = results.len() - scenario.n_failed();
    let verdict =
        format!("The scenario has ended, and meets {n_met} of {}.", counted(results.len(), "expectation"));
    let unmet = results.iter().filter_map(|it| Some(format!("Line {}: {}", it.line, it.mismatch.as_ref()?)));
    std::iter::once(verdict).chain(unmet).collect()
}

/// Returns the warnings that follow the result of an analysis, one per line. Empty if there are none.
pub(crate) fn result_warnings(warnings: &Warnings) -> String {
    warnings.relevant().map(|warning| clean(&labeled(warning)).into_owned()).collect::<Vec<_>>().join("\n")
}

fn labeled(warning: &Warning) -> String {
    let label = if warning.severity >= Severity::Note { "Note" } else { "Warning" };
    format!("{label}: {}", warning.message())
}

fn not_evaluated(view: &SessionView) -> Vec<String> {
    let mut by_scheduler: BTreeMap<&Str, Vec<String>> = BTreeMap::new();
    for pod in view.scheduler.foreign_pods.values() {
        by_scheduler.entry(&pod.spec.scheduler_name).or_default().push(pod.key().to_string());
    }
    let line = |(name, pods): (&Str, Vec<String>)| {
        format!(
            "Not evaluated: {} ({}).",
            listed(&pods, N_NAMED_PODS),
            NotEvaluated::new(name, view.scheduler.profiles.names())
        )
    };
    by_scheduler.into_iter().map(line).collect()
}

fn controllers_sentence(running: &RunningControllers) -> Option<String> {
    let others = match running {
        RunningControllers::None => return None,
        RunningControllers::Resources => {
            "No workload controller runs; :controllers on starts them.".to_owned()
        }
        RunningControllers::Workloads(n) => {
            format!("Workload controllers run for {} that you added or changed.", counted(*n, "workload"))
        }
        RunningControllers::Requested(kinds) => {
            let names: Vec<&str> = kinds.iter().map(|kind| kind.as_str()).collect();
            format!("These controllers run on request: {}.", names.join(", "))
        }
    };
    Some(format!("The controllers for volume and device claims are simulated. {others}"))
}

/// Describes the kinds that are restricted, forbidden or failing, with the consequences.
fn informer_sections(live: &LiveView) -> Vec<Vec<String>> {
    let mut partial = Vec::new();
    let mut forbidden = Vec::new();
    let mut unsynced = Vec::new();

    for row in sorted_rows(&live.informers) {
        let resource = row.kind.resource();
        match (&row.state, &row.namespace) {
            (InformerState::Forbidden { .. }, _) => {
                forbidden.push(format!("- {resource}: {}", rbac::impact_if_forbidden(row.kind)));
            }
            (InformerState::Lagging { error, .. }, _) => unsynced.push(format!("- {resource}: {error}")),
            (InformerState::Starting | InformerState::Listing, _) => unsynced.push(format!("- {resource}")),
            (InformerState::Synced, Some(_)) => partial.push(resource),
            (InformerState::Synced | InformerState::Absent, _) => {}
        }
    }

    let mut sections = Vec::new();
    let namespace = live.informers.iter().find_map(|row| row.namespace.as_ref());
    if let Some(namespace) = namespace
        && !partial.is_empty()
    {
        let mut text = format!("Warning: Partial view of namespace {namespace}: {}.", partial.join(", "));
        if partial.contains(&Kind::Pod.resource()) {
            text.push_str(
                " Pods of other namespaces are not counted, so a predicted node may be full. Checks that require \
                 only the pod and the nodes, such as taints and node affinity, are exact.",
            );
        }
        sections.push(vec![text]);
    }

    if live.partial == Some(PartialView::Forbidden(Kind::Pod)) && namespace.is_none() {
        let command = ShellCommand::new("schedscope").arg("live").namespace("NAMESPACE");
        sections.push(vec![suggestion("With permissions in one namespace", command, live)]);
    }

    let headings = [
        ("Warning: These kinds are forbidden. The informers pane shows the missing RBAC rules.", forbidden),
        ("Warning: These kinds are not synced. Failed requests are retried.", unsynced),
    ];
    for (heading, lines) in headings.into_iter().filter(|(_, lines)| !lines.is_empty()) {
        sections.push([heading.to_owned()].into_iter().chain(lines).collect());
    }

    sections
}

/// Returns a sentence that suggests a schedscope command for the session's cluster.
pub(crate) fn suggestion(purpose: &str, command: ShellCommand, live: &LiveView) -> String {
    match command.connection(&live.operator.kubectl).line(&ConnectionFlags::default()) {
        Ok(line) => format!("{purpose}, run: {line}"),
        Err(error) => format!("{purpose}, no command can be shown: {error}"),
    }
}

/// Returns the informers, starting with pods and nodes.
fn sorted_rows(informers: &[InformerRow]) -> Vec<&InformerRow> {
    let mut rows: Vec<&InformerRow> = informers.iter().collect();
    rows.sort_by_key(|row| (row.kind != Kind::Pod, row.kind != Kind::Node));
    rows
}

/// Names the kinds that are restricted to a namespace, forbidden, not synced or stale.
fn live_headline(informers: &[InformerRow], has_started: bool) -> Option<String> {
    let rows = sorted_rows(informers);
    let mut parts = Vec::new();
    let restricted = rows.iter().filter(|row| !matches!(row.state, InformerState::Forbidden { .. }));
    if let Some(namespace) = restricted.filter_map(|row| row.namespace.as_ref()).next() {
        parts.push(format!("partial view: namespace {namespace} only"));
    }

    let label_of = |state: &InformerState| match state {
        InformerState::Forbidden { .. } => Some("forbidden"),
        InformerState::Lagging { .. } if has_started => Some("stale"),
        InformerState::Starting | InformerState::Listing | InformerState::Lagging { .. } => {
            Some("not synced")
        }
        InformerState::Synced | InformerState::Absent => None,
    };
    for label in ["forbidden", "not synced", "stale"] {
        let kinds = rows.iter().filter(|row| label_of(&row.state) == Some(label));
        let kinds: Vec<&str> = kinds.map(|row| row.kind.resource()).collect();
        match kinds.split_at(kinds.len().min(N_NAMED_KINDS)) {
            ([], _) => {}
            (named, []) => parts.push(format!("{label}: {}", named.join(", "))),
            (named, others) => parts.push(format!("{label}: {} +{}", named.join(", "), others.len())),
        }
    }

    (!parts.is_empty()).then(|| parts.join("; "))
}
