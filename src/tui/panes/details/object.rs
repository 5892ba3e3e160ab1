//! Details pages for profiles and for objects other than pods and nodes, with navigable names.

use schedscope_analysis::traces;
use schedscope_analysis::traces::RelatedObject;
use schedscope_analysis::wording;
use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_debugger::inspect::{Inspect, InspectResult};
use schedscope_scheduler::internals::ProfileView;

use super::evaluation::{inspection, staleness_notice};
use super::page::Page;
use crate::panes::{Cx, Subject};
use crate::resource_list::pods_of;
use crate::theme::Role;

const N_LISTED: usize = 40;

pub(super) fn object(page: &mut Page, kind: Kind, key: &NamespacedName, cx: &Cx<'_>) {
    let word = traces::kind_label(kind);
    page.title(vec![(format!("{word} "), Role::Muted), (key.to_string(), Role::Strong)]);

    let inspected = inspection(&Inspect::Object(kind, key.clone()), cx);
    staleness_notice(page, inspected, cx);
    let store = match inspected.map(|inspected| &inspected.result) {
        Some(InspectResult::Object(store)) => store,
        Some(InspectResult::Unavailable(why)) => return page.text(why.clone(), Role::Muted),
        _ => return,
    };

    let Some(description) = traces::describe_object(store, kind, key) else { return };
    page.text(description.headline, Role::Text);
    page.heading(word);
    for (label, value) in description.fields {
        page.item(label, value);
    }

    let mut label = "";
    let mut n_with_label = 0;
    for related in &description.related {
        if related.label != label {
            page.heading(heading(related, &description.related));
            label = related.label;
            n_with_label = 0;
        }

        n_with_label += 1;
        if n_with_label <= N_LISTED {
            line(page, related);
        } else if n_with_label == N_LISTED + 1 {
            let more = description.related.iter().filter(|other| other.label == label).count() - N_LISTED;
            page.text(format!("{more} more"), Role::Muted);
        }
    }
}

pub(super) fn workload(page: &mut Page, kind: WorkloadKind, key: &NamespacedName, cx: &Cx<'_>) {
    let Some(mut pods) = pods_of(kind, key, cx.view) else {
        page.text(format!("{kind} {key} not found."), Role::Muted);
        return;
    };
    pods.sort_by_key(|pod| pod.is_assigned());
    let n_pending = pods.partition_point(|pod| !pod.is_assigned());
    page.text(format!("{}, {n_pending} Pending.", wording::counted(pods.len(), "pod")), Role::Text);
    for pod in pods.iter().take(N_LISTED) {
        let place = if pod.is_assigned() { &*pod.spec.node_name } else { "Pending" };
        page.text(format!("{}  {place}", pod.key()), Role::Text);
    }
    page.more(pods.len(), N_LISTED);
}

/// Returns the label, with a count if several objects share it.
fn heading(related: &RelatedObject, all: &[RelatedObject]) -> String {
    match all.iter().filter(|other| other.label == related.label).count() {
        1 => related.label.to_owned(),
        n => format!("{} {n}", related.label),
    }
}

fn line(page: &mut Page, related: &RelatedObject) {
    let name = related.key.to_string();
    let note = if related.exists { related.note.as_str() } else { "not found" };
    let role = if related.exists { Role::Text } else { Role::StatusUnschedulable };
    let text = if note.is_empty() { name.clone() } else { format!("{name}  {note}") };
    page.text(text, role);
    page.name(name, subject(related.kind, related.key.clone()));
}

fn subject(kind: Kind, key: NamespacedName) -> Subject {
    match kind {
        Kind::Pod => Subject::Pod(key),
        Kind::Node => Subject::Node(key.name),
        kind => Subject::Object(kind, key),
    }
}

pub(super) fn profile(page: &mut Page, name: &Str, cx: &Cx<'_>) {
    page.title(vec![("profile ".to_owned(), Role::Muted), (name.to_string(), Role::Strong)]);

    let profiles = &cx.view.scheduler.profiles;
    let Some(profile) = profiles.get(name) else {
        let others: Vec<&str> = profiles.names().map(|name| &**name).collect();
        page.text(
            format!(
                "This scheduler has no such profile and ignores its pods. Profiles: {}.",
                wording::listed(&others, 8)
            ),
            Role::StatusUnschedulable,
        );
        for other in profiles.names() {
            page.name(other.to_string(), Subject::Profile(other.clone()));
        }
        return;
    };

    page.text("Plugins by extension point, in call order. Score plugins show their weights.", Role::Muted);
    page.heading("plugins");
    points(page, &profile, cx);
}

/// Adds a profile's extension points with their plugins.
fn points(page: &mut Page, profile: &ProfileView, cx: &Cx<'_>) {
    for (point, plugins) in &profile.points {
        let plugins: Vec<String> = plugins
            .iter()
            .map(|(plugin, weight)| match weight {
                Some(weight) => format!("{plugin} {}{weight}", cx.glyphs.times),
                None => (*plugin).to_owned(),
            })
            .collect();
        page.item(point.as_str(), if plugins.is_empty() { String::from("none") } else { plugins.join(", ") });
    }
}

/// Adds the objects related to a pod: its claims, group, PodDisruptionBudgets and profile.
pub(super) fn named_by(page: &mut Page, pod: &Pod, cx: &Cx<'_>) {
    let namespace = &pod.metadata.namespace;
    let mut list = |label: &str, kind: Kind, names: Vec<Str>| {
        for name in &names {
            page.name(
                name.to_string(),
                Subject::Object(kind, NamespacedName::new(namespace.clone(), name.clone())),
            );
        }
        page.item(label, names.join(", "));
    };

    list("claims", Kind::PersistentVolumeClaim, pod.claim_names().map(Str::from).collect());
    let related = pod.spec.resource_claims.iter().filter_map(|claim| claim.resource_claim_name.as_deref());
    let generated = pod
        .status
        .resource_claim_statuses
        .iter()
        .filter_map(|generated| generated.resource_claim_name.as_deref());
    list("device claims", Kind::ResourceClaim, related.chain(generated).map(Str::from).collect());
    list("group", Kind::PodGroup, pod.pod_group_name().cloned().into_iter().collect());
    let budgets = traces::matching_budgets(&cx.view.scheduler.pdbs, pod);
    list("budgets", Kind::PodDisruptionBudget, budgets.into_iter().map(|(name, _)| name).collect());

    if !pod.spec.priority_class_name.is_empty() {
        let class = pod.spec.priority_class_name.as_str();
        page.name(class, Subject::Object(Kind::PriorityClass, NamespacedName::cluster(class)));
    }

    let profile = &pod.spec.scheduler_name;
    page.item("profile", profile.to_string());
    page.name(profile.to_string(), Subject::Profile(profile.clone()));
}
