//! The parts that a pod's pages share: its root cause, the cluster's verdict, and the warnings for the pod.

use std::sync::Arc;

use schedscope_analysis::causes::FunnelRow;
use schedscope_analysis::cluster::recorded::VerdictAgreement;
use schedscope_analysis::diagnosis::Diagnosis;
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::explain::{ExplainReport, Summary, write_evidence, write_funnel, write_headline};
use schedscope_analysis::pending::PendingReason;
use schedscope_analysis::warnings;
use schedscope_analysis::warnings::{Severity, Warning, WarningSubject};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};

use super::history::MAX_EVENTS;
use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;
use crate::{input, unwatched};

/// Adds the root cause of a Pending pod. Returns whether there is one.
pub(super) fn cause(page: &mut Page, pod: &Pod, cx: &Cx<'_>) -> bool {
    let Some(cause) = root_cause(pod, cx) else { return false };
    page.text(format!("{cause}."), Role::StatusUnschedulable);
    true
}

/// Returns why a pod is Pending in the present state of the cluster.
pub(super) fn root_cause(pod: &Pod, cx: &Cx<'_>) -> Option<String> {
    let diagnosis = diagnosis(pod, cx)?;
    displacement(pod, cx).map(|reason| reason.to_string()).or_else(|| diagnosis.reason())
}

/// Adds why a pod has finished. Returns whether that is known.
pub(super) fn end(page: &mut Page, pod: &NamespacedName, cx: &Cx<'_>) -> bool {
    let Some(summary) = cx.view.diagnoser.as_ref().and_then(|it| it.explain_finished(pod)) else {
        return false;
    };
    page.report(|out| {
        write_headline(out, &summary);
        write_evidence(out, &summary);
    });
    true
}

/// Adds the report of `schedscope explain`, which is too slow for every selection. Returns whether it includes a
/// chart, or `None` if there is no such report.
pub(super) fn explanation(page: &mut Page, pod: &Arc<Pod>, cx: &Cx<'_>) -> Option<bool> {
    diagnosis(pod, cx)?;
    let report = cx.view.diagnoser.as_ref()?.explain(pod).unwrap_or_else(|error| {
        page.text(format!("The other pods are not simulated: {error}."), Role::Warning);
        None
    })?;

    write_report(page, &report);
    if let Some(gap) = unwatched::supplement_gap(cx.view) {
        page.text(gap, Role::Muted);
    }
    if displacement(pod, cx).is_some() {
        page.text("The results below are for a cycle before those of the other Pending pods.", Role::Muted);
    }
    Some(report.explanation().diagnosis.has_funnel())
}

/// Adds a report of `schedscope explain` with its warnings.
pub(super) fn write_report(page: &mut Page, report: &ExplainReport) {
    page.report(|out| {
        let document = Document::build(Detail::Scrolled, |out| report.write(out, MAX_EVENTS));
        warnings::write_qualified(out, document, report.warnings());
        warnings::write_caveats(out, report.warnings());
    });
}

/// Returns the reason for a pod that would fit by itself, but not after the Pending pods ahead of it are scheduled.
fn displacement(pod: &Pod, cx: &Cx<'_>) -> Option<Arc<PendingReason>> {
    let reason = cx.view.diagnoser.as_ref()?.displacement(&pod.key())?;

    // In a live session, the reason can be older than the diagnosis.
    diagnosis(pod, cx)?.causes.expects_node().then_some(reason)
}

/// Adds the evidence for the root cause, as `schedscope explain` prints it. Returns whether it includes a chart.
pub(super) fn evidence(page: &mut Page, pod: &Pod, cx: &Cx<'_>) -> bool {
    if let Some(PendingReason::Displaced(displacement)) = displacement(pod, cx).as_deref() {
        let funnel = &displacement.funnel;
        for FunnelRow { nodes, reason, .. } in &funnel.rows {
            page.count(nodes.len(), funnel.n_nodes, format!("{reason}  {}", reason.plugin()), Role::Text);
        }
        page.heading("status");
        return true;
    }

    let Some(diagnosis) = diagnosis(pod, cx).filter(|it| it.cause().is_some()) else { return false };
    let summary = Summary::new(pod, &diagnosis);
    page.report(|out| write_evidence(out, &summary));
    if let Some(gap) = unwatched::supplement_gap(cx.view) {
        page.text(gap, Role::Muted);
    }

    let has_chart = page.report(|out| write_funnel(out, &summary));
    if has_chart {
        page.heading("status");
    }
    has_chart
}

pub(super) fn diagnosis(pod: &Pod, cx: &Cx<'_>) -> Option<Arc<Diagnosis>> {
    // "No nodes" would be wrong if they are only unknown.
    if cx.view.input.is_unknown(Kind::Node) {
        return None;
    }

    cx.view.diagnoser.as_ref()?.diagnose(pod)
}

/// Adds what precedes this scheduler's result: a disagreement with the cluster's scheduler, then the reasons
/// why the result may be wrong.
pub(super) fn warnings(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    let key = pod.key();
    let applies = |warning: &&Warning| {
        warning.severity < Severity::Note
            && !matches!(warning.subject, WarningSubject::NotEvaluated(_))
            && warning.pods.binary_search(&key).is_ok()
    };
    let applicable = cx.view.input.pod_warnings.iter().filter(applies);
    let (disagreements, others): (Vec<&Warning>, Vec<&Warning>) =
        applicable.partition(|warning| matches!(warning.subject, WarningSubject::Disagreement(..)));

    let add = |page: &mut Page, warnings: &[&Warning]| {
        for warning in warnings {
            let subject = warning.subject.clone();
            let pods = vec![key.clone()];
            let message = Warning { subject, pods, ..**warning }.message();
            page.text(format!("{} {message}", cx.glyphs.error), Role::Warning);
        }
    };

    add(page, &disagreements);
    verdict(page, pod, |agreement| agreement != VerdictAgreement::Agrees, cx);

    // An agreement confirms the result, and a disagreement has named the gaps that may cause it.
    let is_compared =
        cx.view.input.verdict(pod).is_some_and(|it| it.agreement != VerdictAgreement::NotCompared);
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
    verdict(page, pod, |agreement| agreement == VerdictAgreement::Agrees, cx);
}

fn verdict(page: &mut Page, pod: &Pod, is_shown: fn(VerdictAgreement) -> bool, cx: &Cx<'_>) {
    if let Some(verdict) = cx.view.input.verdict(pod).filter(|verdict| is_shown(verdict.agreement)) {
        page.text(verdict.to_string(), Role::Text);
    }
}
