//! The ResourceQuotas on the number of workloads, such as `count/replicasets.apps`.
//!
//! See <https://kubernetes.io/docs/concepts/policy/resource-quotas/#object-count-quota>.

use std::sync::Arc;

use schedscope_api::conversion::api_group;
use schedscope_api::objects::{ResourceList, ResourceQuota};
use schedscope_api::workloads::Workload;
use schedscope_api::{Quantity, Str};

use super::operations::projection_kind;
use super::store::WorkloadOrigin;
use crate::controllers::context::ControllerContext;
use crate::store::denial::Denial;
use crate::store::{ApiError, CreateRejection, ObjectRef};

/// Checks that the quotas of its namespace have room for a new workload. If not, records that `reporter` lacks its pods.
pub(crate) fn admit(
    cx: &mut ControllerContext<'_>,
    workload: &Workload,
    reporter: &ObjectRef,
) -> Result<(), ApiError> {
    let Some((resource, quotas)) = quotas_for(cx, workload) else { return Ok(()) };

    for quota in quotas {
        // A handwritten quota has no status.
        let used = quota.status.used.get(&resource).copied().unwrap_or_default().max(n_stored(cx, workload));
        let hard = quota.spec.hard.get(&resource).copied().unwrap_or_default();
        let requested = Quantity::from_value(1);
        if used + requested <= hard {
            continue;
        }

        let [requested, used, limited] =
            [requested, used, hard].map(|it| ResourceList::from([(resource.clone(), it)]));
        let error = ApiError::Forbidden {
            resource: resource.trim_start_matches("count/").to_owned(),
            name: workload.metadata.name.clone(),
            denial: Box::new(Denial::ExceededQuota { quota: quota.metadata.key(), requested, used, limited }),
        };

        let count = workload.replicas().and_then(|n| usize::try_from(n).ok()).unwrap_or(1).max(1);
        cx.api.rejections.insert(CreateRejection {
            object: reporter.clone(),
            workload: reporter.clone(),
            count,
            error: error.clone(),
        });
        if let Some(kind) = projection_kind(workload) {
            cx.api.remove(kind, &workload.key());
        }
        return Err(error);
    }
    Ok(())
}

/// Adds `change` to the usage of the quotas that count a workload.
pub(super) fn charge(cx: &mut ControllerContext<'_>, workload: &Workload, change: i64) {
    let Some((resource, quotas)) = quotas_for(cx, workload) else { return };

    for quota in quotas {
        let mut quota = Arc::unwrap_or_clone(quota);
        let used = quota.status.used.entry(resource.clone()).or_default();
        *used = (*used + Quantity::from_value(change)).max(n_stored(cx, workload));
        cx.api.write(quota.into());
    }
}

/// Returns the name under which a workload is counted, and the quotas that limit it. A quota with scopes counts no workloads.
fn quotas_for(cx: &ControllerContext<'_>, workload: &Workload) -> Option<(Str, Vec<Arc<ResourceQuota>>)> {
    let mut quotas = cx.api.objects().resource_quotas.in_namespace(&workload.metadata.namespace).peekable();
    quotas.peek()?;

    let name =
        format!("count/{}s.{}", workload.kind_name().to_lowercase(), api_group(workload.api_version()));
    let resource = Str::from(name.trim_end_matches('.'));
    let limits = |quota: &&Arc<ResourceQuota>| {
        quota.spec.hard.contains_key(&resource)
            && quota.spec.scopes.is_empty()
            && quota.spec.scope_selector.is_none()
    };
    let quotas = quotas.filter(limits).cloned().collect();
    Some((resource, quotas))
}

fn n_stored(cx: &ControllerContext<'_>, like: &Workload) -> Quantity {
    let namespace = &like.metadata.namespace;
    let same_kind = cx.workloads.iter_from(like.kind(), namespace);
    let stored = same_kind
        .take_while(|it| it.kind() == like.kind() && it.workload.metadata.namespace == *namespace)
        .filter(|it| it.origin != WorkloadOrigin::Inferred && it.workload.kind_name() == like.kind_name());
    Quantity::from_value(i64::try_from(stored.count()).unwrap_or(i64::MAX))
}
