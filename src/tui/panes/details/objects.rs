//! Details pages for nodes and Events, and the YAML view of objects.

use std::error::Error;

use schedscope_analysis::wording;
use serde::Serialize;

use schedscope_analysis::traces;
use schedscope_api::time::human_duration;
use schedscope_api::url::mask_urls;
use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_cluster::STRIPPED_FIELDS_NOTICE;
use schedscope_debugger::inspect::{Inspect, InspectResult};
use schedscope_sandbox::edit::EditTarget;
use schedscope_scheduler::framework::{NodeInfo, PodInfo};
use schedscope_scheduler::view::{ObjectEvent, View};

use super::blocked_pods;
use super::evaluation::inspection;
use super::page::Page;
use crate::panes::{Cx, Subject, names, predicted};
use crate::theme::Role;

fn find_node<'v>(view: &'v View, name: &str) -> Option<&'v NodeInfo> {
    let index = view.nodes.binary_search_by(|node| node.name().as_ref().cmp(name)).ok()?;
    view.nodes.get(index).map(AsRef::as_ref)
}

pub(super) fn node(page: &mut Page, name: &str, cx: &Cx<'_>) {
    let view = &cx.view.scheduler;
    let Some((info, summary)) = find_node(view, name).zip(traces::node_summary(view, name)) else {
        page.text("Node not found.", Role::Muted);
        return;
    };

    page.text(summary.headline, Role::Text);
    for restriction in summary.restrictions {
        page.text(restriction, Role::Text);
    }
    blocked_pods::selected_pod(page, info, cx);

    page.heading("requested");
    for used in traces::resource_uses(info) {
        page.used(used);
    }
    free(page, info);
    blocked_pods::node(page, info, cx);

    let mut pods: Vec<&PodInfo> = info.pods().iter().map(AsRef::as_ref).collect();
    pods.sort_by_key(|pod| std::cmp::Reverse(pod.pod.priority()));
    page.heading(format!("pods {}, highest priority first", pods.len()));
    for pod in pods {
        let requests = traces::requests(pod);
        let requests = if requests.is_empty() { String::from("no requests") } else { requests.join(", ") };
        let terminating = if pod.pod.is_terminating() { ", terminating" } else { "" };
        let priority = names::priority(pod.pod.priority());
        page.text(format!("{}  prio {priority}, {requests}{terminating}", pod.pod.key()), Role::Text);
    }

    let Some(node) = info.node() else { return };
    page.heading("labels");
    for (key, value) in &node.metadata.labels {
        page.text(format!("{key}={value}"), Role::Text);
    }

    let conditions = &node.status.conditions;
    if !conditions.is_empty() {
        page.heading("conditions");
        for condition in conditions {
            page.item(condition.type_.clone(), format!("{} {}", condition.status, condition.reason));
        }
    }

    let images = info.image_states();
    if !images.is_empty() {
        page.heading(format!("images {}", images.len()));
        for (image, state) in images {
            page.text(format!("{image}  {}", wording::amount::short("memory", state.size)), Role::Text);
        }
    }
}

/// Adds a node's free and stranded resources.
fn free(page: &mut Page, info: &NodeInfo) {
    let free: Vec<String> = traces::resource_uses(info)
        .iter()
        .map(|used| {
            format!("{} {}", used.resource, wording::amount::short(&used.resource, used.free().max(0)))
        })
        .collect();
    page.item("free", free.join(", "));
    let (cpu, memory) = traces::stranded(info);
    if cpu > 0 || memory > 0 {
        let cpu = wording::amount::cores(cpu);
        let memory = wording::amount::short("memory", memory);
        page.item("stranded", format!("cpu {cpu}, memory {memory}: free, but another resource is exhausted"));
    }
}

pub(super) fn event(page: &mut Page, event: &ObjectEvent, cx: &Cx<'_>) {
    let role = if event.type_ == "Warning" { Role::Warning } else { Role::StatusSuccess };
    page.title(vec![
        (event.reason.to_owned(), role),
        (String::from("  "), Role::Text),
        (event.regarding.to_string(), Role::Strong),
    ]);
    page.text(predicted::note(event, cx), Role::Text);
    page.heading("event");
    page.item("type", event.type_);
    page.item("action", event.action);
    let ago: Duration = cx.view.scheduler.now.saturating_since(event.at);
    page.item("when", format!("{} ago", human_duration(ago)));
    let by = if predicted::is_unwritten(event, cx) { "none: it is a prediction" } else { "the scheduler" };
    page.item("written by", by);
}

/// Renders a subject's object as YAML, limited to the fields that the scheduler reads.
pub(super) fn yaml(subject: &Subject, cx: &Cx<'_>) -> Page {
    let view = &cx.view.scheduler;
    let mut page = Page::default();

    let pod = subject.pod().and_then(|key| traces::locate_pod(view, key));
    let node = subject.node().and_then(|name| find_node(view, name)).and_then(NodeInfo::node);
    let written = match (subject, pod, node) {
        (Subject::Object(kind, key), ..) => object_of(*kind, key, cx).map(Ok),
        (Subject::Workload(kind, key), ..) => cx.view.diagnoser.as_ref().map(|diagnoser| {
            let manifest = diagnoser.cluster().editable_manifest(&EditTarget::workload(*kind, key.clone()));
            manifest
                .map(|it| format!("# the fields that are simulated\n{}", it.yaml))
                .map_err(Box::<dyn Error>::from)
        }),
        (_, Some(location), _) => {
            let is_stripped = cx.view.live.is_some() && location.pod().is_assigned();
            let remarks = if is_stripped { STRIPPED_FIELDS_NOTICE } else { &[] };
            Some(to_yaml(location.pod().as_ref(), "Pod", remarks))
        }
        (_, None, node) => node.map(|node| to_yaml(node.as_ref(), "Node", &[])),
    };

    match written {
        Some(Ok(text)) => page.code(&mask_urls(&text)),
        Some(Err(error)) => page.text(format!("Cannot serialize the object as YAML: {error}"), Role::Error),
        None => page.text("Only existing objects can be shown as YAML.", Role::Muted),
    }
    page
}

/// Returns the YAML of an object other than a pod or node, if it is the most recently inspected one.
fn object_of(kind: Kind, key: &NamespacedName, cx: &Cx<'_>) -> Option<String> {
    let inspected = inspection(&Inspect::Object(kind, key.clone()), cx)?;
    let InspectResult::Object(store) = &inspected.result else { return None };
    let object = store.get(kind, key)?;
    let mut fields = Vec::new();
    let mut writer = serde_json::Serializer::new(&mut fields);
    object.serialize_fields(&mut writer).ok()?;
    let value: serde_json::Value = serde_json::from_slice(&fields).ok()?;
    let text = serde_saphyr::to_string(&value).ok()?;
    let version = kind.api_version();
    Some(format!("# the fields that the scheduler reads\napiVersion: {version}\nkind: {kind}\n{text}"))
}

fn to_yaml(object: &impl Serialize, kind: &str, remarks: &[&str]) -> Result<String, Box<dyn Error>> {
    let remarks: String = remarks.iter().map(|remark| format!("# {remark}\n")).collect();
    let text = serde_saphyr::to_string(object)?;
    Ok(format!("# the fields that the scheduler reads\n{remarks}apiVersion: v1\nkind: {kind}\n{text}"))
}
