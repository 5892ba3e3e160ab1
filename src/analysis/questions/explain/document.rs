//! Words the explanation report as a document.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_api::Time;
use schedscope_api::autoscaling::Autoscaler;
use schedscope_scheduler::trace::CycleTrace;

use super::codes::EventKind;
use super::comparison::choice;
use super::model::{
    ChoiceReport, EventReport, Explanation, NodeComparisonReport, PluginScorePair, Points, PreemptionReport,
    QueueReport, RejectorReport,
};
use super::summary::{FunnelReport, Summary, sentence};
use crate::autoscaling::PoolReport;
use crate::document::{Block, Column, Count, Detail, Document, Paragraph, Rank, Table, Tone};
use crate::evidence::ClusterReport;
use crate::traces::{DecisionMode, cycle_status_line};
use crate::wording::{as_clause, counted, first_and_more, listed};

const AS_IF_SCHEDULED_NOW: &str = "As if scheduled now";
/// Maximum number of nodes listed as one change away.
const N_CHANGES: usize = 20;
/// Number of those nodes that get a detailed explanation.
const MAX_DETAILED_NODES: usize = 5;
/// Maximum number of nodes in the ranking.
const N_RANKED: usize = 5;
const N_ORIGINS: usize = 2;
const N_CANDIDATES: usize = 5;
const N_FUNNEL_ROWS: usize = 10;
/// Maximum number of pools, unless the document is full.
const N_POOLS: usize = 3;
/// The number of events that a report on a recording lists by default.
pub const N_EVENTS: usize = 30;

/// Adds the root cause with its evidence, or one line for a pod that is not blocked.
pub fn write_summary(out: &mut Document, summary: &Summary) {
    write_headline(out, summary);
    write_evidence(out, summary);
    write_funnel(out, summary);

    if out.includes(Detail::Full) {
        write_message(out, summary);
    }
}

fn write_message(out: &mut Document, summary: &Summary) {
    if let Some(message) = &summary.message
        && !summary.is_placed
    {
        out.gap();
        out.paragraph(format!("Scheduler's message: {message}"));
    }
}

/// Adds the answer in one sentence.
pub fn write_headline(out: &mut Document, summary: &Summary) {
    out.answer(&summary.headline, if summary.cause.is_some() { Tone::Pending } else { Tone::Strong });
}

/// Adds what follows the headline, apart from the nodes: the other causes, the remarks, and what the cluster reports.
pub fn write_evidence(out: &mut Document, summary: &Summary) {
    write_pools(out, summary);

    // Both labels mean that removing the root cause is not the whole story, so the first of each is never left out.
    for (label, causes) in [("Then", &summary.further), ("Also", &summary.elsewhere)] {
        let mut lines =
            causes.iter().map(|cause| sentence(format!("{label}: {}", as_clause(&cause.message))));
        if let Some(first) = lines.next() {
            out.item(1, first);
        }
        for line in lines {
            out.optional(Rank::Detail, |out| out.item(1, line));
        }
    }
    for remark in &summary.remarks {
        out.item(1, remark);
    }

    match &summary.placement {
        Some(placement) if placement.headline == summary.headline => placement.write(out),
        Some(placement) => placement.write_section(out),
        None => {}
    }
    if let Some(deciding) = &summary.deciding {
        out.paragraph(&deciding.message);
    }

    write_cluster_reports(out, &summary.reports, &summary.pools);
}

/// Adds what the headline lacks about autoscalers: the other pools, or the cause on the nodes that exist.
pub(crate) fn write_pools(out: &mut Document, summary: &Summary) {
    let n_relevant = summary.pools.iter().take(N_POOLS).take_while(|pool| !pool.is_for_other_pods).count();
    let limit = match out.detail() {
        Detail::Normal if n_relevant > 0 => n_relevant,
        Detail::Normal => N_POOLS,
        Detail::Scrolled | Detail::Full => usize::MAX,
    };
    out.with_short_form(
        Rank::Detail,
        |out| write_answers(out, summary, limit),
        |out| write_answers(out, summary, 1),
    );

    if let Some(cause) = &summary.cause
        && summary.is_led_by_pool
    {
        out.item(1, sentence(format!("On the existing nodes: {}", as_clause(&cause.message))));
    }
}

/// Adds the answers of the first `limit` pools.
fn write_answers(out: &mut Document, summary: &Summary, limit: usize) {
    for (position, pool) in summary.pools.iter().take(limit).enumerate() {
        if position > 0 || !summary.is_led_by_pool {
            out.item(1, sentence(pool.message.clone()));
        }
        if let Some(quotation) = &pool.quotation {
            out.add(Paragraph::new(format!("Its message: {quotation}")).indented(2).shared_as(""));
        }
    }
    if summary.pools.len() > limit {
        let others = counted(summary.pools.len() - limit, "other pool");
        out.add(
            Paragraph::new(format!("No better: {others} (-v lists all).")).indented(2).with_tone(Tone::Muted),
        );
    }
}

/// Adds the statements of the cluster's components, apart from those that the answers of `pools` repeat.
pub(crate) fn write_cluster_reports(out: &mut Document, reports: &[ClusterReport], pools: &[PoolReport]) {
    let is_repeated = |report: &ClusterReport| {
        pools.first().is_some_and(|pool| {
            pool.quotation.as_ref() == Some(&report.message)
                || pool.repeats_event && Autoscaler::of_reporter(&report.reporter).is_some()
        })
    };
    let is_news = |report: &&ClusterReport| out.includes(Detail::Full) || !is_repeated(report);
    let shown: Vec<&ClusterReport> = reports.iter().filter(is_news).collect();
    if !shown.is_empty() {
        out.heading("The cluster reports:");
    }

    // An error is often the only evidence for the cause behind the cause.
    let deciding = shown.iter().position(|report| !report.is_normal).unwrap_or(0);
    for (position, report) in shown.iter().enumerate() {
        let paragraph =
            Paragraph::new(report.to_string()).indented(2).shared_as(report.shareable().to_string());
        let is_repetition = shown[..position].iter().any(|earlier| earlier.reason == report.reason);
        let rank = if report.is_normal || is_repetition { Rank::Background } else { Rank::Detail };
        if position == deciding {
            out.add(paragraph);
        } else {
            out.optional(rank, |out| out.add(paragraph));
        }
    }
}

/// Adds why no node fits, with each node counted once. Returns whether the summary has that.
pub fn write_funnel(out: &mut Document, summary: &Summary) -> bool {
    if !summary.has_funnel() {
        return false;
    }

    out.abridged(N_FUNNEL_ROWS, |out, limit| write_counts(out, &summary.funnel, limit));
    if let Some(note) = summary.funnel_note {
        out.optional(Rank::Routine, |out| out.add(Paragraph::new(note).indented(2).with_tone(Tone::Muted)));
    }
    true
}

fn write_counts(out: &mut Document, funnel: &[FunnelReport], limit: usize) {
    // The root cause is in the last row, so a long funnel is shortened at the start.
    let (folded, shown) = funnel.split_at(if funnel.len() > limit { funnel.len() + 1 - limit } else { 0 });
    let total = |rows: &[FunnelReport]| rows.iter().map(|row| row.nodes).sum::<usize>();

    let others = (!folded.is_empty()).then(|| Count {
        n_nodes: total(folded),
        reason: counted(folded.len(), "other reason"),
        plugin: "",
        note: String::new(),
        is_set_aside: true,
    });
    out.heading(counted(total(funnel), "node"));
    out.push(Block::Counts(others.into_iter().chain(shown.iter().map(count)).collect()));
}

fn count(row: &FunnelReport) -> Count {
    let names = if row.nodes <= 2 { format!(" ({})", row.examples.join(", ")) } else { String::new() };
    let note = match row.fit_otherwise {
        n if n == 0 || !row.is_negotiable => String::new(),
        n if n == row.nodes => "would fit otherwise".to_owned(),
        n => format!("{n} of them would fit otherwise"),
    };

    Count {
        n_nodes: row.nodes,
        reason: format!("{}{names}", row.reason),
        plugin: row.plugin,
        note,
        is_set_aside: row.set_aside,
    }
}

/// Adds the summary and the comparison with a node. A full document gets all details of the evaluation.
pub fn write_explanation(out: &mut Document, explanation: &Explanation) {
    write_summary(out, &explanation.diagnosis);

    if out.includes(Detail::Full) {
        write_details(out, explanation);
    } else if let Some(against) = &explanation.against {
        write_comparison(out, against, explanation);
    }
}

/// Adds what happened to a pod or a workload in a recording. Only a full document has more than `max_events`.
pub fn write_history(out: &mut Document, explanation: &Explanation, max_events: usize) {
    let summary = &explanation.diagnosis;
    write_summary(out, summary);
    // A recorded rejection may have no other evidence than its message.
    if summary.funnel.is_empty() && !out.includes(Detail::Full) {
        write_message(out, summary);
    }

    if out.includes(Detail::Full) && explanation.decision.is_some() {
        write_details(out, explanation);
    } else {
        if let Some(choice) = &explanation.choice {
            write_selection(out, choice, explanation);
        }
        if let Some(against) = &explanation.against {
            write_comparison(out, against, explanation);
        }
    }

    write_events(out, explanation, max_events);
}

fn write_events(out: &mut Document, explanation: &Explanation, max_events: usize) {
    let events = &explanation.events;
    if events.is_empty() {
        return;
    }

    // A long list keeps the evictions, then the decisions and deletions, and of each the latest.
    let limit = if out.includes(Detail::Full) { events.len() } else { max_events.min(events.len()) };
    let importance = |event: &EventReport| match event.kind {
        EventKind::Preempted | EventKind::Disrupted | EventKind::Evicted | EventKind::Node => 2,
        EventKind::Created | EventKind::Listed | EventKind::Terminating => 0,
        _ => 1,
    };
    let mut shown: Vec<(usize, &EventReport)> = events.iter().enumerate().collect();
    shown.sort_by_key(|(position, event)| Reverse((importance(event), *position)));

    let mut omitted: BTreeMap<&str, usize> = BTreeMap::new();
    for (_, event) in shown.drain(limit..) {
        *omitted.entry(event.kind.into()).or_default() += 1;
    }
    shown.sort_by_key(|(position, _)| *position);

    let own_namespace = explanation.pod.trim_end_matches(|c| c != '/');
    let has_other_pods = events.iter().any(|event| event.pod != explanation.pod);
    let row = |(_, event): &(usize, &EventReport)| {
        let time = Time::parse_rfc3339(&event.time).map_or_else(|| event.time.clone(), Time::to_rfc3339);
        let pod =
            has_other_pods.then(|| event.pod.strip_prefix(own_namespace).unwrap_or(&event.pod).to_owned());
        [Some(time), pod, Some(event.message.clone())].into_iter().flatten()
    };
    let columns = [
        Some(Column::name("TIME")),
        has_other_pods.then(|| Column::name("POD")),
        Some(Column::sentences("EVENT")),
    ];
    out.heading("Events");
    out.table(Table::new(columns.into_iter().flatten(), shown.iter().map(row)).indented());

    if !omitted.is_empty() {
        let counts: Vec<String> = omitted.iter().map(|(kind, n)| format!("{n} {kind}")).collect();
        out.item(
            1,
            format!("Omitted, the earliest of each kind: {} (explain -v lists them).", counts.join(", ")),
        );
    }
}

fn write_details(out: &mut Document, explanation: &Explanation) {
    out.heading("Details");
    // For a Pending pod, the headline is the scheduler's message.
    if explanation.diagnosis.message.is_none() && explanation.decision.is_none() {
        out.item(1, &explanation.headline);
    }
    if !explanation.requests.is_empty() {
        let Explanation { requests, priority, profile, .. } = explanation;
        out.item(1, format!("Requests: {}; priority {priority}, profile {profile}.", requests.join(", ")));
    }
    out.items(1, explanation.notes.iter().cloned());

    if let Some(queue) = &explanation.queue {
        out.heading("Queue");
        out.item(1, queue_text(queue));
        if !explanation.next.is_empty() {
            out.item(1, &explanation.next);
        }
    }
    if let Some(gang) = &explanation.gang {
        out.heading("Gang");
        out.item(1, gang);
    }

    write_rejections(out, explanation);
    write_nearest_nodes(out, explanation);
    if let Some(choice) = &explanation.choice {
        write_selection(out, choice, explanation);
    }
    if let Some(against) = &explanation.against {
        write_comparison(out, against, explanation);
    }
    if let Some(preemption) = &explanation.preemption {
        write_preemption(out, preemption);
    }
}

fn queue_text(queue: &QueueReport) -> String {
    let mut text = format!("{}, {}", queue.place, counted(queue.attempts as usize, "attempt"));

    if let Some(gate) = &queue.gated_by {
        text.push_str(&format!(", gated by {gate}"));
    }
    if let Some(left) = queue.backoff_seconds_left {
        text.push_str(&format!(", in backoff for another {left:.1} s"));
    }
    if !queue.rejected_by.is_empty() {
        text.push_str(&format!(", rejected by {}", listed(&queue.rejected_by, 6)));
    }
    if !queue.pending_plugins.is_empty() {
        text.push_str(&format!(", held by {}", listed(&queue.pending_plugins, 4)));
    }
    if let Some(node) = &queue.nominated_node {
        text.push_str(&format!(", nominated to {node}"));
    }

    text.push('.');
    text
}

fn write_rejections(out: &mut Document, explanation: &Explanation) {
    if !explanation.reasons.is_empty() {
        let n_nodes = explanation.attempt.as_ref().map_or(0, |attempt| attempt.nodes);
        let n_fit = explanation.attempt.as_ref().map_or(0, |attempt| attempt.feasible);
        out.heading(format!("Filter results: {n_fit} of {} fit", counted(n_nodes, "node")));

        let columns = [
            Column::number("NODES"),
            Column::word("PLUGIN"),
            Column::sentences("REASON"),
            Column::word("CODE"),
            Column::sentences("WHERE"),
        ];
        let rows = explanation.reasons.iter().map(|count| {
            let mut examples = first_and_more(count.examples.iter().take(3), usize::MAX);
            if let more @ 1.. = count.nodes.saturating_sub(count.examples.len().min(3)) {
                examples.push_str(&format!(" and {more} more"));
            }
            [count.nodes.to_string(), count.plugin.clone(), count.reason.clone(), count.code.into(), examples]
        });
        out.table(Table::new(columns, rows).indented());
    }

    for result in explanation.pre_filter.iter().filter(|result| !result.message.is_empty()) {
        out.item(
            1,
            format!("{} rejects the pod before any node is evaluated: {}", result.plugin, result.message),
        );
    }

    if explanation.refusers.iter().any(|rejector| rejector.alone < rejector.nodes) {
        let columns = [
            Column::number("REJECTS"),
            Column::number("ALONE"),
            Column::word("PLUGIN"),
            Column::sentences("REASON"),
        ];
        let rows = explanation.refusers.iter().map(|RejectorReport { plugin, nodes, alone, reason }| {
            [nodes.to_string(), alone.to_string(), (*plugin).to_owned(), reason.clone()]
        });
        out.heading("Each plugin evaluated independently");
        out.table(Table::new(columns, rows).indented());
    }
}

fn write_nearest_nodes(out: &mut Document, explanation: &Explanation) {
    let changes = &explanation.one_change_away;
    if changes.is_empty() {
        return;
    }

    out.heading(format!("One change away: {}", counted(changes.len(), "node")));
    for (position, change) in changes.iter().take(N_CHANGES).enumerate() {
        out.item(1, format!("{}: {}: {}", change.node, change.plugin, change.what));
        if position < MAX_DETAILED_NODES && !change.why.is_empty() {
            out.item(2, &change.why);
        }
    }
    if changes.len() > N_CHANGES {
        out.item(1, format!("{} more", changes.len() - N_CHANGES));
    }
}

fn write_selection(out: &mut Document, choice: &ChoiceReport, explanation: &Explanation) {
    let earlier = if explanation.eviction.is_some() { "it had been bound to " } else { "" };
    if explanation.is_as_if_scheduled_now() {
        out.heading(AS_IF_SCHEDULED_NOW);
    } else {
        out.heading(format!("Why {earlier}{}", choice.node));
    }
    write_choice(out, choice, explanation.diagnosis.deciding.is_some());
}

/// Adds the scores of a dry run for a bound pod, which follow the report on it.
pub fn write_dry_run(out: &mut Document, trace: &CycleTrace) {
    out.heading(AS_IF_SCHEDULED_NOW);
    match choice(trace) {
        Some(choice) => write_choice(out, &choice, true),
        None => out.item(1, sentence(cycle_status_line(trace, DecisionMode::Applied))),
    }
}

/// `is_summarized` is whether the report already has the reasons in words.
fn write_choice(out: &mut Document, choice: &ChoiceReport, is_summarized: bool) {
    let reasons = if is_summarized { &[] } else { &choice.reasons[..] };
    let sentences: Vec<&str> = [&choice.sentence].into_iter().chain(reasons).map(String::as_str).collect();
    out.item(1, sentences.join(" "));
    if choice.ties.len() > 1 {
        out.item(1, format!("Tied nodes: {}.", listed(&choice.ties, 8)));
    }

    let ranked: Vec<String> = choice
        .ranking
        .iter()
        .take(N_RANKED)
        .map(|ranked| format!("{} {}", ranked.node, ranked.total))
        .collect();
    if ranked.len() > 1 {
        out.item(1, format!("Total scores: {}.", ranked.join(", ")));
    }

    if let Some(other) = &choice.compared_with {
        write_scores(out, &choice.node, other, &choice.points);
    }
}

fn write_comparison(out: &mut Document, against: &NodeComparisonReport, explanation: &Explanation) {
    let state = if explanation.is_as_if_scheduled_now() { ", as if scheduled now" } else { "" };
    out.heading(format!("Comparison with {}{state}", against.node));
    out.item(1, &against.headline);
    for line in &against.lines {
        out.item(1, line);
    }

    for rejection in &against.refusals {
        out.item(1, format!("{}: {}", rejection.plugin, rejection.reasons.join(", ")));
        out.item(2, &rejection.why);
        for line in &rejection.arithmetic {
            out.item(2, line);
        }
    }

    if let Some(other) = &against.compared_with
        && !against.points.is_empty()
    {
        if let Some([first, second]) = against.totals {
            out.item(1, format!("Totals: {other} {first}, {} {second}.", against.node));
        }
        write_scores(out, other, &against.node, &against.points);
    }
}

fn write_scores(out: &mut Document, first: &str, second: &str, points: &[PluginScorePair]) {
    if points.is_empty() {
        return;
    }
    let (different, equal): (Vec<&PluginScorePair>, Vec<&PluginScorePair>) =
        points.iter().partition(|pair| pair.difference != 0 || pair.first != pair.second);
    if different.is_empty() {
        return out
            .item(1, format!("All {} plugins give {first} and {second} the same score.", points.len()));
    }

    let has_raw = out.includes(Detail::Full);
    let score = |Points { normalized, raw, .. }| {
        if has_raw { format!("{normalized} ({raw} raw)") } else { normalized.to_string() }
    };
    let rows = different.iter().map(|pair| {
        let difference = format!("{:+}", pair.difference);
        let mut origins: Vec<&str> = pair.origins.iter().map(|origin| origin.label.as_str()).collect();
        origins.dedup();
        let origins = first_and_more(origins.iter(), N_ORIGINS);
        [
            pair.plugin.clone(),
            pair.weight.to_string(),
            score(pair.first),
            score(pair.second),
            difference,
            origins,
        ]
    });

    let numbers = ["WEIGHT", first, second, "POINTS"].map(Column::number);
    let columns = [Column::name("PLUGIN")].into_iter().chain(numbers).chain([Column::word("ORIGIN")]);
    out.table(Table::new(columns, rows).indented());

    if !equal.is_empty() {
        let names: Vec<&str> = equal.iter().map(|pair| pair.plugin.as_str()).collect();
        out.item(1, format!("Equal scores from {}.", listed(&names, 9)));
    }
}

fn write_preemption(out: &mut Document, preemption: &PreemptionReport) {
    out.heading("Preemption");
    out.item(1, &preemption.sentence);
    out.items(1, preemption.reprieve_order.clone());

    let others: Vec<String> = (preemption.candidates.iter())
        .filter(|candidate| Some(&candidate.node) != preemption.node.as_ref())
        .map(|candidate| format!("{} ({})", candidate.node, counted(candidate.victims, "pod")))
        .collect();
    if !others.is_empty() {
        out.item(1, format!("Other candidates: {}.", listed(&others, N_CANDIDATES)));
    }

    for no_help in &preemption.no_help {
        out.item(1, format!("{}: {}", counted(no_help.nodes, "node"), no_help.reason));
    }
}
