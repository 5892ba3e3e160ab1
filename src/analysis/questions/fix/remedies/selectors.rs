//! Remedies for node selectors and required node affinity that match no node.

use std::collections::BTreeSet;

use schedscope_api::Str;
use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::NodeSelectorRequirement;
use schedscope_scheduler::plugins::names::NODE_AFFINITY;

use super::advice::Advice;
use super::context::{Context, required_expressions};
use super::proposal::{Proposal, Remedies};
use super::{capacity, labels, policy};
use crate::causes::{LabelSuggestion, SelectorAuthor, SelectorMismatch, SelectorSource, WorkloadName};
use crate::fix::change::{Change, Risk, TemplateEdit};

pub(super) fn mismatch(cx: &Context<'_>, mismatch: &SelectorMismatch, out: &mut Remedies) {
    let requirement = &mismatch.requirement;
    if mismatch.source == SelectorSource::Field {
        return;
    }

    let is_editable = mismatch.author == SelectorAuthor::User;
    if is_editable && let Some(edit) = mismatch.suggestion.as_ref().and_then(|it| correction(mismatch, it)) {
        // Anything else would build on the mistake.
        return out.add(Proposal::edit(Risk::Low, edit));
    }

    let key = Str::from(requirement.key.as_str());
    let wanted = match (requirement.operator.as_str(), requirement.values.first()) {
        ("In", Some(value)) => Some(Str::from(value.as_str())),
        ("Exists", _) => Some(Str::from("true")),
        _ => None,
    };
    // Other values of the label mark the nodes of other tenants, environments or pools.
    let separates_nodes = requirement.operator == "In" && !mismatch.existing_values.is_empty();
    if let Some(value) = wanted
        && *key != *HOSTNAME
    {
        if labels::is_zone(&key) && requirement.operator == "In" {
            capacity::add_nodes_with_label(cx, &key, &value, Risk::Low, out);
        } else {
            if separates_nodes && !labels::is_fact(&key) && !labels::is_control_plane_role(&key) {
                capacity::add_nodes_with_label(cx, &key, &value, Risk::Low, out);
            }
            if mismatch.suggestion.is_none() {
                label_node(cx, mismatch, &key, &value, out);
            }
        }

        let label = if requirement.operator == "In" { format!("{key}={value}") } else { key.to_string() };
        let is_fact = labels::is_fact(&key);
        if cx.diagnosis.pools.is_empty() && !cx.is_daemon() && (is_fact || mismatch.together_with.is_empty())
        {
            out.advise(Advice::NodeWithLabel { label, is_fact });
        }
    }

    if !is_editable {
        // With the requirement in its template, the controller creates pods only where they can run.
        if cx.is_daemon() && !mismatch.together_with.is_empty() {
            let edit = TemplateEdit::RestrictNodes(requirement.clone());
            out.add(Proposal::edit(Risk::High, edit).with_notes([Advice::NodesWithoutDaemon(None)]));
        }
        return;
    }

    let relaxation = match mismatch.source {
        SelectorSource::NodeSelector => TemplateEdit::RemoveNodeSelector(key),
        _ => TemplateEdit::PreferNodeAffinity(requirement.clone()),
    };
    out.add(Proposal::edit(if separates_nodes { Risk::High } else { Risk::Medium }, relaxation));
}

/// Replaces the requirement by the label that was probably meant.
fn correction(mismatch: &SelectorMismatch, label: &LabelSuggestion) -> Option<TemplateEdit> {
    let from = &mismatch.requirement;
    let values = from.values.iter().map(String::as_str);
    let old_value = match from.operator.as_str() {
        "In" => values.clone().find(|it| **it == *label.value).or_else(|| {
            values.clone().find(|old| policy::keeps_fact((&from.key, old), (&label.key, &label.value)))
        })?,
        _ => &*label.value,
    };

    Some(if mismatch.source == SelectorSource::NodeSelector {
        let from = (Str::from(from.key.as_str()), Str::from(old_value));
        TemplateEdit::CorrectNodeSelector { from, to: (label.key.clone(), label.value.clone()) }
    } else {
        let is_value_kept = *old_value == *label.value;
        let misspelled = crate::causes::nearest(&label.value, values.clone()).unwrap_or(old_value);
        let values = values.map(|it| if it == misspelled && !is_value_kept { &*label.value } else { it });
        let to = NodeSelectorRequirement {
            key: label.key.to_string(),
            operator: from.operator.clone(),
            values: values.map(str::to_owned).collect(),
        };
        TemplateEdit::CorrectNodeAffinity { from: from.clone(), to }
    })
}

/// Labels the node that comes closest to running the pod.
fn label_node(cx: &Context<'_>, mismatch: &SelectorMismatch, key: &Str, value: &Str, out: &mut Remedies) {
    let has_workers = policy::has_workers(cx);
    let workers = cx.nodes().filter(|node| !has_workers || !labels::is_control_plane(node));
    let candidates = workers.filter(|node| {
        let has = |other: &NodeSelectorRequirement| {
            let actual = node.label(&other.key);
            other.operator != "In" || other.values.iter().any(|value| actual == Some(value.as_str()))
        };
        node.label(key).is_none() && policy::is_in_service(node) && mismatch.together_with.iter().all(has)
    });
    let Some(node) = candidates.min_by_key(|node| cx.n_rejections(node.name(), &[NODE_AFFINITY])) else {
        return;
    };

    let change = Change::LabelNode { node: node.name().clone(), key: key.clone(), value: value.clone() };
    let others = other_workloads_selecting(cx, key, value);
    let attracts = (!others.is_empty()).then_some(Advice::LabelAttracts(others));
    let proposal = Proposal::new(Risk::Medium, [change]);
    out.add(proposal.with_notes([Advice::ConfirmLabel(node.name().clone())]).with_notes(attracts));
}

fn other_workloads_selecting(cx: &Context<'_>, key: &Str, value: &Str) -> Vec<WorkloadName> {
    let is_met = |it: &NodeSelectorRequirement| {
        *it.key == **key
            && (it.operator == "Exists"
                || it.operator == "In" && it.values.iter().any(|other| **other == **value))
    };
    let selecting = cx.objects().pods.values().filter(|pod| {
        pod.spec.node_selector.get(key) == Some(value) || required_expressions(pod).any(is_met)
    });
    let workloads: BTreeSet<WorkloadName> = selecting.map(|pod| cx.cluster.workload_of(pod)).collect();
    workloads.into_iter().filter(|workload| *workload != cx.workload).collect()
}
