//! The parts that a pod's pages share: its root cause, the cluster's verdict, and the warnings for the pod.

use std::sync::Arc;

use schedscope_analysis::assumed::{Agreement, Severity, Subject, Warning};
use schedscope_analysis::autoscaling::{POOLS_HEADING, PoolReport};
use schedscope_analysis::causes::{Diagnosis, as_clause};
use schedscope_analysis::explain::counted;
use schedscope_analysis::explain::report::Summary;
use schedscope_analysis::observed::REPORTS_HEADING;
use schedscope_analysis::pending::Reason;
use schedscope_api::Kind;
use schedscope_api::objects::Pod;

use super::page::Page;
use crate::panes::{Cx, PaneId};
use crate::theme::Role;
use crate::{input, unwatched};

/// Adds the root cause of a Pending pod. Returns whether there is one.
pub(super) fn cause(page: &mut Page, pod: &Pod, cx: &Cx<'_>) -> bool {
    let Some(diagnosis) = diagnosis(pod, cx) else { return false };
    let cause = match (displacement(pod, cx), diagnosis.cause()) {
        (Some(reason), _) => reason.to_string(),
        (None, Some(cause)) => cause.to_string(),
        (None, None) => return false,
    };

    page.text(format!("{cause}."), Role::StatusUnschedulable);
    true
}

/// Like [`cause`], after finding out whether other Pending pods take the room. That is too slow for every selection.
pub(super) fn cause_in_queue(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    if diagnosis(pod, cx).is_some_and(|it| it.expects_node())
        && let Some(diagnoser) = &cx.view.diagnoser
        && let Err(error) = diagnoser.find_displacements()
    {
        page.text(format!("The other Pending pods are not simulated: {error}."), Role::Warning);
    }

    cause(page, pod, cx);
    if displacement(pod, cx).is_some() {
        page.text("The results below are for a cycle before theirs.", Role::Muted);
    }
}

/// Returns the reason for a pod whose room other Pending pods are known to take.
fn displacement(pod: &Pod, cx: &Cx<'_>) -> Option<Arc<Reason>> {
    let reason = cx.view.diagnoser.as_ref()?.displacement(&pod.key())?;

    // In a live session, the reason can be older than the diagnosis.
    diagnosis(pod, cx)?.expects_node().then_some(reason)
}

/// Adds the evidence for the root cause, as `schedscope explain` prints it. A pod of a real cluster is Pending
/// before the simulation has attempted it, so no cycle shows this. Returns whether it includes a chart.
pub(super) fn evidence(page: &mut Page, pod: &Pod, cx: &Cx<'_>) -> bool {
    let Some(summary) = summary(pod, cx) else { return false };
    for (label, causes) in [("Then", &summary.further), ("Also", &summary.elsewhere)] {
        for cause in causes {
            page.text(format!("{label}: {}.", as_clause(&cause.message)), Role::Text);
        }
    }
    for remark in &summary.remarks {
        page.text(remark.clone(), Role::Text);
    }
    if let Some(gap) = unwatched::supplement_gap(cx.view) {
        page.text(gap, Role::Muted);
    }
    pools(page, pod, cx);
    if !summary.reports.is_empty() {
        page.text(REPORTS_HEADING.to_owned(), Role::Muted);
    }
    for report in &summary.reports {
        page.text(report.to_string(), Role::Text);
    }
    let has_chart = !is_cycle_shown(pod, cx) && funnel(page, &summary);
    if has_chart {
        page.heading("status");
    }
    has_chart
}

/// Adds whether each autoscaled pool adds a node for a Pending pod.
pub(super) fn pools(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    let Some(diagnosis) = diagnosis(pod, cx).filter(|it| !it.pools.is_empty()) else { return };
    page.text(POOLS_HEADING.to_owned(), Role::Muted);
    for answer in &diagnosis.pools {
        page.text(PoolReport::from(answer).to_string(), Role::Text);
    }
}

/// Returns the root cause with its evidence, for a Pending pod of a real cluster.
pub(super) fn summary(pod: &Pod, cx: &Cx<'_>) -> Option<Summary> {
    let diagnosis =
        diagnosis(pod, cx).filter(|it| it.cause().is_some() && cx.view.input.inventory.is_snapshot);
    diagnosis.map(|it| Summary::new(pod, &it))
}

/// Returns whether the pod's cycle is on the screen, which counts the rejections differently from [`funnel`].
pub(super) fn is_cycle_shown(pod: &Pod, cx: &Cx<'_>) -> bool {
    cx.shown.contains(&PaneId::Cycle)
        && cx.view.scheduler.cycle.as_ref().is_some_and(|it| it.uid() == pod.uid())
}

/// Adds the chart of why no node fits, in which each node is counted once. Returns whether there is one.
pub(super) fn funnel(page: &mut Page, summary: &Summary) -> bool {
    if summary.feasible > 0 || summary.funnel.is_empty() {
        return false;
    }
    let total = summary.funnel.iter().map(|row| row.nodes).sum();
    page.heading(counted(total, "node"));
    for row in &summary.funnel {
        let role = if row.set_aside { Role::Muted } else { Role::Text };
        let text = format!("{} ({})", row.reason, row.plugin);
        page.count(row.nodes, total, text, role);
    }
    if let Some(note) = summary.funnel_note {
        page.text(note.to_owned(), Role::Muted);
    }
    true
}

pub(super) fn diagnosis(pod: &Pod, cx: &Cx<'_>) -> Option<Arc<Diagnosis>> {
    // "No nodes" would be wrong if they are only unknown.
    cx.view.diagnoser.as_ref().filter(|_| !cx.view.input.is_unknown(Kind::Node))?.diagnose(pod)
}

/// Adds what precedes this scheduler's result: a disagreement with the cluster's scheduler, then the reasons
/// why the result may be wrong.
pub(super) fn warnings(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    let key = pod.key();
    let applies = |warning: &&Warning| {
        warning.severity < Severity::Note
            && !matches!(warning.subject, Subject::NotEvaluated(_))
            && warning.pods.binary_search(&key).is_ok()
    };
    let (disagreements, others): (Vec<&Warning>, Vec<&Warning>) = (cx.view.input.pod_warnings.iter())
        .filter(applies)
        .partition(|warning| matches!(warning.subject, Subject::Disagreement(..)));
    let add = |page: &mut Page, warnings: &[&Warning]| {
        for warning in warnings {
            let (subject, pods) = (warning.subject.clone(), vec![key.clone()]);
            let message = Warning { subject, pods, ..**warning }.message();
            page.text(format!("{} {message}", cx.glyphs.error), Role::Warning);
        }
    };
    add(page, &disagreements);
    verdict(page, pod, |agreement| agreement != Agreement::Agrees, cx);
    // An agreement confirms the result, and a disagreement has named the gaps that may cause it.
    let is_compared = cx.view.input.verdict(pod).is_some_and(|it| it.agreement != Agreement::NotCompared);
    if is_compared || cx.view.scheduler.foreign_pods.get(&key).is_some() {
        return;
    }
    add(page, &others);
    if others.is_empty()
        && !pod.is_assigned()
        && let Some(headline) = input::incompleteness(cx.view)
    {
        page.text(
            format!("{} Incomplete input: {headline}. See :show input.", cx.glyphs.error),
            Role::Warning,
        );
    }
}

/// Adds what follows this scheduler's result: the cluster's verdict, if it agrees.
pub(super) fn agreeing_verdict(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    verdict(page, pod, |agreement| agreement == Agreement::Agrees, cx);
}

fn verdict(page: &mut Page, pod: &Pod, is_shown: fn(Agreement) -> bool, cx: &Cx<'_>) {
    if let Some(verdict) = cx.view.input.verdict(pod).filter(|verdict| is_shown(verdict.agreement)) {
        page.text(verdict.to_string(), Role::Text);
    }
}
