//! Applies the objects and workloads of a manifest, and accounts for everything else in it.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::inventory::{IgnoredInput, InputPart, Inventory};
use schedscope_api::manifest::{FileOptions, Loaded, Loader, ManifestErrors, Source};
use schedscope_api::node_registration::CompletedNodes;
use schedscope_api::objects::ObjectMeta;
use schedscope_api::workloads::ControllerObject;
use schedscope_api::{NamespacedName, Object, Str, Time};

use super::outcome::{ApplySummary, EditError};
use super::{identity, recreate};
use crate::controllers::Controllers;
use crate::controllers::manager::workloads::updates::{self, HELM_HOOK};
use crate::store::admission::chain::in_creation_order;
use crate::store::{ApiError, CreateRejection, SandboxApi};

const POD_AUTOSCALER: &str = "autoscaling/v2/HorizontalPodAutoscaler";

/// Decodes a manifest that is to be applied. Its invalid fields are in the inventory.
pub(crate) fn decode(source: &Source, default_namespace: Option<Str>) -> Result<Loaded, ManifestErrors> {
    let mut loader = Loader::default().with_selector_check(schedscope_cel::selector_error);
    loader.add(source, &FileOptions { default_namespace, is_applied: true, ..FileOptions::default() });
    loader.finish()
}

/// Decodes a manifest that is applied later, and returns the errors for which it would then be refused.
pub(crate) fn decode_valid(source: &Source) -> Result<Loaded, ManifestErrors> {
    let mut loaded = decode(source, None)?;
    skip_hooks(&mut loaded);
    loaded.check_valid()?;
    Ok(loaded)
}

/// Returns the invalid objects of an input for which `loaded` has a version without a decisive error.
pub(crate) fn corrected(loaded: &Loaded, input: &Inventory) -> Vec<(Str, NamespacedName)> {
    let is_corrected = |id: &_| {
        input.invalid_objects.contains_key(id)
            && loaded.inventory.invalid_objects.get(id).is_none_or(|it| !it.is_decisive)
    };
    objects_of(loaded).map(|(kind, metadata)| (kind.into(), metadata.key())).filter(is_corrected).collect()
}

/// Returns what is ignored once `loaded` is applied. Its warnings replace those of an earlier version of its file.
pub(crate) fn still_ignored(loaded: &Loaded, input: &Inventory) -> BTreeSet<IgnoredInput> {
    let file = loaded.origins.first().map(|origin| &*origin.file);
    let earlier =
        input.ignored.iter().filter(|it| it.part != InputPart::Manifest || Some(&*it.source) != file);
    earlier.chain(&loaded.inventory.ignored).cloned().collect()
}

/// Returns the kind and the metadata of each object and workload.
fn objects_of(loaded: &Loaded) -> impl Iterator<Item = (&str, &ObjectMeta)> {
    let workloads = loaded.controller_objects.iter().filter_map(ControllerObject::as_workload);
    let workloads = workloads.map(|workload| (workload.kind_name(), &workload.metadata));
    loaded.objects.iter().map(|object| (object.kind().as_str(), object.metadata())).chain(workloads)
}

/// Atomically creates or replaces the objects of a manifest, like `kubectl apply -f`.
pub(crate) fn apply(
    controllers: &mut Controllers,
    api: &mut SandboxApi,
    mut loaded: Loaded,
    now: Time,
) -> Result<ApplySummary, EditError> {
    let mut notes: Vec<String> = skip_hooks(&mut loaded).into_iter().collect();
    loaded.check_valid()?;
    loaded.report.completed_nodes = CompletedNodes::complete(&mut loaded.objects, api.objects());
    identity::assign(api, controllers.workloads(), &mut loaded);

    let mut not_simulated = loaded.inventory.not_simulated;
    let autoscalers = loaded.inventory.pod_autoscalers;
    let mut simulated = loaded.controller_objects;
    if !controllers.is_running() {
        for object in simulated.drain(..) {
            *not_simulated.entry(object.type_name()).or_default() += 1;
        }
    } else if loaded.controller_object_errors.total > 0 {
        return Err(loaded.controller_object_errors.into());
    }
    api.quota.record(api.quota.limit.check_all(&simulated)).map_err(ApiError::from)?;

    let mut assumed = Vec::new();
    for object in &simulated {
        let ControllerObject::Workload(workload) = object else { continue };
        updates::validate(controllers.workloads(), workload)?;

        // The report of a what-if has this among its limits.
        if api.prediction.is_none() && updates::may_hide_change(controllers.workloads(), workload) {
            assumed.push(workload.label());
        }
    }
    if !assumed.is_empty() {
        notes.push(format!(
            "assumed to be unchanged, because a dump has no env, args or annotations (--live compares them): the pod \
             template of {}",
            assumed.join(", ")
        ));
    }

    // The pods that run now show that an autoscaler's minimum fits, even if the manifest first removes some.
    let mut unmet: Vec<_> = autoscalers.iter().collect();
    unmet.retain(|(target, it)| is_below_minimum(controllers, target, it.min_replicas) != Some(false));

    // Workloads that the scheduler also reads are reported once, by the workload controller.
    let labels: Vec<String> = simulated.iter().map(ControllerObject::label).collect();
    let mut summary = apply_objects(api, loaded.objects, &labels, now)?;
    for (label, object) in labels.iter().zip(simulated) {
        match controllers.admit(api, now, &object) {
            Ok(()) => summary.add(label, controllers.apply(api, now, object)),
            Err(error) => summary.add_forbidden(&error),
        }
    }

    unmet.retain(|(target, it)| is_below_minimum(controllers, target, it.min_replicas) == Some(true));
    if !unmet.is_empty() {
        not_simulated.insert(POD_AUTOSCALER.to_owned(), unmet.len());
    }

    loaded.report.mark_controller_kinds_used();
    notes.extend(loaded.report.notes());
    Ok(summary.with_omissions(not_simulated, notes))
}

/// Returns whether an autoscaler would scale up its target at once, or `None` if there is no such workload.
fn is_below_minimum(
    controllers: &Controllers,
    (kind, key): &(Str, NamespacedName),
    minimum: i32,
) -> Option<bool> {
    let mut workloads = controllers.workloads().iter().map(|it| &it.workload);
    let target = workloads.find(|it| it.key() == *key && *it.kind_name() == **kind)?;

    // An autoscaler leaves a workload without replicas alone.
    Some((1..minimum).contains(&target.replicas()?))
}

/// Atomically creates or replaces objects. Those in `reported_elsewhere` are omitted from the summary. A new
/// object that a policy forbids is recorded as a rejection, and the others are still applied.
pub(super) fn apply_objects(
    api: &mut SandboxApi,
    objects: Vec<Object>,
    reported_elsewhere: &[String],
    now: Time,
) -> Result<ApplySummary, ApiError> {
    // A single apply is atomic; several need a snapshot to roll back to.
    let snapshot = (objects.len() > 1).then(|| api.clone());
    let mut summary = ApplySummary::default();
    for (_, object) in in_creation_order(objects) {
        let kind = object.kind();
        let key = object.key();
        let label = format!("{}/{}", object.kind().as_str().to_lowercase(), object.key().name);
        match recreate::apply(api, object, now) {
            Ok(result) if !reported_elsewhere.contains(&label) => summary.add(&label, result),
            Ok(_) => {}
            Err(error @ ApiError::Forbidden { .. }) if api.objects().get(kind, &key).is_none() => {
                summary.add_forbidden(&error);
                api.rejections.insert(CreateRejection::of_manifest(kind, key, error));
            }
            Err(error) => {
                if let Some(snapshot) = snapshot {
                    *api = snapshot;
                }
                return Err(error);
            }
        }
    }

    Ok(summary)
}

/// Removes the Helm hooks that neither an installation nor an upgrade creates, and returns a note that names them.
fn skip_hooks(loaded: &mut Loaded) -> Option<String> {
    let is_skipped = |metadata: &ObjectMeta| {
        let is_applied = |event: &str| event.ends_with("-install") || event.ends_with("-upgrade");
        let events = metadata.annotations.get(HELM_HOOK);
        events.is_some_and(|events| !events.split(',').map(str::trim).any(is_applied))
    };

    let hooks = objects_of(loaded).filter(|(_, metadata)| is_skipped(metadata));
    let hooks: BTreeSet<(Str, NamespacedName)> = hooks.map(|(kind, it)| (kind.into(), it.key())).collect();
    loaded.objects.retain(|object| !is_skipped(object.metadata()));
    loaded.controller_objects.retain(|object| !is_skipped(object.metadata()));
    Arc::make_mut(&mut loaded.inventory.invalid_objects).retain(|id, _| !hooks.contains(id));

    let labels: Vec<String> =
        hooks.iter().map(|(kind, key)| format!("{}/{}", kind.to_lowercase(), key.name)).collect();
    (!labels.is_empty())
        .then(|| format!("skipped Helm test, delete and rollback hooks: {}", labels.join(", ")))
}
