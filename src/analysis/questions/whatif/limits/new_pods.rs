//! The limits that follow from what an API server would make of a new pod, beyond webhooks and policies.

use std::collections::BTreeMap;

use schedscope_api::inventory::Coverage;
use schedscope_api::namespace_selector::{ANNOTATION, NamespaceSelector};
use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::admission::PriorityClasses;
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::workloads::UncertainSidecars;

use super::{FinishedRun, Limit};
use crate::causes::WorkloadName;

pub(super) fn limits(run: FinishedRun<'_>) -> Vec<Limit> {
    let pods = &run.end.api().objects().pods;
    let current =
        run.report.pods.iter().filter_map(|effect| Some((&effect.workload, &**pods.get(effect.current())?)));
    // One pod stands for those of a workload that have a node, and one for the others.
    let examples: BTreeMap<_, _> = current
        .filter(|(_, pod)| run.is_new(pod))
        .map(|(workload, pod)| ((workload, pod.is_assigned()), pod))
        .collect();
    let has_manifest = run.changes.edits.iter().any(|edit| matches!(edit, Edit::Apply { .. }));

    let mut limits = Vec::new();
    for ((workload, _), pod) in examples {
        let namespace = &pod.metadata.namespace;
        let UncertainSidecars { given, withheld } = run.end.uncertain_sidecars(pod);
        limits.extend(withheld.map(|name| Limit::PossibleSidecar(workload.clone(), name)));

        if !pod.is_assigned() {
            limits.extend(given.map(|name| Limit::PresumedSidecar(workload.clone(), name)));
            limits.extend(
                may_ignore_selector(run, namespace).then(|| Limit::NamespaceSelector(workload.clone())),
            );
        }
        if has_manifest && run.start.inventory().is_snapshot {
            limits.extend(is_missing(run, namespace).then(|| Limit::MissingNamespace(namespace.clone())));
            limits.extend(
                explicit_priority(run, workload, pod).map(|it| Limit::ExplicitPriority(workload.clone(), it)),
            );
        }
    }

    for rejection in &run.report.rejected {
        if let Some(Denial::NamespaceSelectorConflict(namespace)) = rejection.error.denial()
            && may_ignore_selector(run, namespace)
        {
            let workload =
                WorkloadName { kind: rejection.workload.kind.clone(), key: rejection.workload.key.clone() };
            limits.push(Limit::NamespaceSelector(workload));
        }
    }
    limits
}

/// Whether a pod lacks the node selector of its namespace. Either the pod is older, or the plugin is not enabled.
fn may_ignore_selector(run: FinishedRun<'_>, namespace: &Str) -> bool {
    let objects = run.start.api().objects();
    let Some(selector) = NamespaceSelector::of(objects, namespace).filter(|it| it.annotation == ANNOTATION)
    else {
        return false;
    };

    let has_selector = |pod: &Pod| selector.labels.keys().all(|key| pod.spec.node_selector.contains_key(key));
    objects.pods_in(namespace).any(|pod| !pod.is_static() && !has_selector(pod))
}

fn is_missing(run: FinishedRun<'_>, namespace: &Str) -> bool {
    let exists = |name: &str| run.end.api().objects().namespaces.contains_key(&NamespacedName::cluster(name));
    let inventory = run.start.inventory();

    let has_all = match inventory.coverage(Kind::Namespace.as_str()) {
        Coverage::Listed => true,
        Coverage::Present => exists("default") && exists("kube-system"),
        _ => false,
    };
    let is_in_use = run.start.api().objects().pods_in(namespace).next().is_some();
    has_all && !inventory.has_chosen_namespaces && !exists(namespace) && !is_in_use
}

/// Returns the priority that a manifest gives a pod, if its class has another.
fn explicit_priority(run: FinishedRun<'_>, workload: &WorkloadName, pod: &Pod) -> Option<i32> {
    // The copy of a running pod has the priority that its class had then.
    let is_applied =
        pod.metadata.controller().is_none() || run.report.rollouts.iter().any(|it| it.workload == *workload);
    let classes = PriorityClasses::new(&run.end.api().objects().priority_classes);

    let computed = classes.priority_of(&pod.spec.priority_class_name)?;
    pod.spec.priority.filter(|priority| is_applied && *priority != computed)
}
