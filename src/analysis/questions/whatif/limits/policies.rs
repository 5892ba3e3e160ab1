//! The limits that follow from evaluating no admission policy and calling no validating webhook.
//!
//! A pod that is younger than a policy or a webhook shows that it is admitted. That says nothing about a pod which differs
//! in a field that they read.

use std::collections::BTreeSet;

use schedscope_api::Duration;
use schedscope_api::objects::Pod;
use schedscope_api::webhooks::{PodRequest, PodWebhook};
use serde::Serialize;
use serde_json::Value;

use super::{FinishedRun, Limit};
use crate::causes::WorkloadName;

/// The time that an API server takes to put a new policy into effect.
const POLICY_DELAY: Duration = Duration::from_secs(1);
/// Every expression has to name these on its way to the field that it reads.
const ENCLOSING_FIELDS: [&str; 4] = ["metadata", "spec", "containers", "initContainers"];
/// The fields of a template that only its digest covers, and that policies often read.
const UNSTORED_FIELDS: [&str; 5] = ["args", "command", "env", "envFrom", "volumeMounts"];
/// What a webhook reads is unknown, so any change to a template counts. Without two templates, the pods of a workload differ in
/// harmless ways, and only these fields do: those of the Pod Security Standards, and others that policy engines restrict.
const GUARDED_FIELDS: &str = "securityContext hostIPC hostNetwork hostPID hostPath hostPort image tolerations priorityClassName nodeSelector";

/// Returns the policies and webhooks that select a new pod of `workload`, and have not admitted one like it. `admitted` is
/// the newest pod of the workload, or else of its namespace.
pub(super) fn untried(
    run: FinishedRun<'_>,
    workload: &WorkloadName,
    pod: &Pod,
    admitted: Option<&Pod>,
) -> Vec<Limit> {
    let changed = std::cell::LazyCell::new(|| changed_fields(run, workload, pod, admitted));
    let admitted_at = admitted.and_then(|it| it.metadata.creation_timestamp);

    let inventory = run.start.inventory();
    let objects = run.end.api().objects();

    let policies = inventory.admission_policies.for_pod(pod, objects).filter(|policy| {
        let is_newer =
            policy.since.is_none_or(|since| admitted_at < Some(since.saturating_add(POLICY_DELAY)));
        is_newer || changed.iter().any(|field| policy.may_read(field))
    });
    let mut limits =
        Vec::from_iter(policies.map(|it| Limit::AdmissionPolicy(it.name.clone(), workload.clone())));

    let differs = || match run.definitions(workload) {
        Some(_) => !changed.is_empty(),
        None => GUARDED_FIELDS.split(' ').any(|field| changed.contains(field)),
    };
    let is_called = |webhook: &PodWebhook| {
        [PodRequest::Creation, PodRequest::Binding].iter().any(|it| webhook.intercepts(*it, pod, objects))
    };
    for webhook in inventory.pod_webhooks.values().flatten().filter(|it| !it.is_mutating() && is_called(it)) {
        if admitted_at < webhook.created || differs() {
            limits.push(Limit::AdmissionWebhook(webhook.name.clone(), workload.clone()));
        }
    }
    limits
}

/// Returns the names of the fields in which a new pod differs from the admitted one.
fn changed_fields(
    run: FinishedRun<'_>,
    workload: &WorkloadName,
    pod: &Pod,
    admitted: Option<&Pod>,
) -> BTreeSet<String> {
    let mut names = BTreeSet::new();

    if let Some([old, new]) = run.definitions(workload) {
        compare(&old.template().spec, &new.template().spec, "spec", &mut names);
        compare(&old.template().metadata.labels, &new.template().metadata.labels, "labels", &mut names);
        if old.template_digest != new.template_digest {
            names.extend(UNSTORED_FIELDS.map(str::to_owned));
        }
    } else if let Some(admitted) = admitted {
        let mut spec = pod.spec.clone();
        spec.node_name = admitted.spec.node_name.clone();
        spec.preemption_policy = admitted.spec.preemption_policy.clone();
        compare(&admitted.spec, &spec, "spec", &mut names);
        compare(&admitted.metadata.labels, &pod.metadata.labels, "labels", &mut names);
    }
    names
}

fn compare<T: Serialize>(old: &T, new: &T, name: &str, names: &mut BTreeSet<String>) {
    let [old, new] = [old, new].map(|it| serde_json::to_value(it).unwrap_or_default());
    add_differences(&old, &new, name, names);
}

/// Adds the name of a field whose values differ, and those of the fields in it that do.
fn add_differences(old: &Value, new: &Value, name: &str, names: &mut BTreeSet<String>) {
    if old == new {
        return;
    }

    let length = |value: &Value| value.as_array().map_or(0, Vec::len);
    if !ENCLOSING_FIELDS.contains(&name) || length(old) != length(new) {
        names.insert(name.to_owned());
    }

    for index in 0..length(old).max(length(new)) {
        add_differences(&old[index], &new[index], name, names);
    }
    for key in [old, new].into_iter().filter_map(Value::as_object).flat_map(|fields| fields.keys()) {
        add_differences(&old[key], &new[key], key, names);
    }
}
