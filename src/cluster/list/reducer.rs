//! Reduces listed objects to the fields of a dump, and notes what else they make it necessary to read.

use std::collections::BTreeSet;

use serde_json::Value;

use schedscope_api::dump::{Additions, ResourceType, retain_allowed_fields};
use schedscope_api::label::NameFormat;
use schedscope_api::lifecycle::is_lifecycle_event;
use schedscope_api::reported::{explains_kept_node, is_relevant_event};
use schedscope_api::template_digest::TemplateDigest;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;

use super::ReadOptions;
use super::owners::OwnerReferences;
use super::schedulers::SchedulerFinder;

/// Limits the requests that the pods of a tenant can cause.
const MAX_SCHEDULER_NAMES: usize = 8;

/// Strips the listed objects down to the fields of a dump, and collects what later list requests depend on.
pub(super) struct Reducer {
    options: ReadOptions,
    pub owners: OwnerReferences,
    /// The UIDs of the Pending and terminating pods, whose routine Events are kept too.
    waiting_pods: BTreeSet<String>,
    pub schedulers: SchedulerFinder,
    /// The scheduler names of the pods without a node, other than the default one. Each may be the name of a Lease.
    pub scheduler_names: BTreeSet<String>,
}

impl Reducer {
    pub fn new(options: ReadOptions) -> Self {
        Self {
            options,
            owners: OwnerReferences::default(),
            waiting_pods: BTreeSet::new(),
            schedulers: SchedulerFinder::default(),
            scheduler_names: BTreeSet::new(),
        }
    }

    /// Returns an object as it is stored in the dump, or `None` if it is irrelevant.
    pub fn reduce(&mut self, resource: &ResourceType, object: Value) -> Option<String> {
        self.keeps(resource, &object).then(|| strip(&self.options, resource, object))
    }

    /// Returns whether an object belongs in the dump, and takes note of it. It may have been stripped.
    pub fn keeps(&mut self, resource: &ResourceType, object: &Value) -> bool {
        if is_irrelevant_event(resource, object) {
            return object["involvedObject"]["uid"]
                .as_str()
                .is_some_and(|uid| self.waiting_pods.contains(uid));
        }

        let is_pod = resource.api_version == "v1" && resource.kind == "Pod";
        if is_pod {
            self.inspect_pod(object);
        }
        if is_pod || has_pod_template(object) {
            self.owners.add(resource, object);
        }
        true
    }

    fn inspect_pod(&mut self, pod: &Value) {
        self.schedulers.inspect(pod);
        if self.scheduler_names.len() < MAX_SCHEDULER_NAMES
            && let Some(name) = awaited_scheduler(pod)
        {
            self.scheduler_names.insert(name.to_owned());
        }

        let is_waiting =
            pod["status"]["phase"] == "Pending" || pod["metadata"]["deletionTimestamp"].is_string();
        if is_waiting && let Some(uid) = pod["metadata"]["uid"].as_str() {
            self.waiting_pods.insert(uid.to_owned());
        }
    }
}

/// Returns whether [`Reducer::keeps`] can ever hold for an object.
pub(super) fn may_keep(resource: &ResourceType, object: &Value) -> bool {
    !is_irrelevant_event(resource, object) || object["involvedObject"]["kind"] == "Pod"
}

/// Returns the fields of an object that a dump may have.
pub(super) fn strip(options: &ReadOptions, resource: &ResourceType, object: Value) -> String {
    let additions =
        Additions { annotations: &options.annotations, has_all_messages: options.has_all_messages };
    let reduce = |object| retain_allowed_fields(&resource.api_version, &resource.kind, object, additions);
    let has_digest = options.has_template_digests && has_pod_template(&object);
    if has_digest { TemplateDigest::record(object, reduce) } else { reduce(object) }.to_string()
}

fn has_pod_template(object: &Value) -> bool {
    object["spec"]["template"]["spec"]["containers"].is_array()
}

/// Returns the second scheduler that a pod waits for, if an object can have its name.
fn awaited_scheduler(pod: &Value) -> Option<&str> {
    let name = pod["spec"]["schedulerName"].as_str()?;
    let is_waiting = pod["spec"]["nodeName"].is_null() && name != DEFAULT_SCHEDULER_NAME;
    (is_waiting && NameFormat::DNS_1123_SUBDOMAIN.errors(name).next().is_none()).then_some(name)
}

fn is_irrelevant_event(resource: &ResourceType, object: &Value) -> bool {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    resource.api_version == "v1"
        && resource.kind == "Event"
        && !is_lifecycle_event(text("/reason"), text("/message"))
        && !explains_kept_node(text("/involvedObject/kind"), text("/reason"))
        && !is_relevant_event(
            text("/involvedObject/apiVersion"),
            text("/involvedObject/kind"),
            text("/reason"),
            text("/type") == "Normal",
        )
}
