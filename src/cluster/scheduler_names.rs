//! Finds out which scheduler names a cluster's pods use, before any informer has started.

use std::time::Duration;

use kube::api::{DynamicObject, ListParams};
use kube::{Api, Client};

use schedscope_api::{Kind, Str};

use crate::connect::describe_error;
use crate::reflector::api_resource;

const TIMEOUT: Duration = Duration::from_secs(3);

/// Returns those of `names` that at least one pod has as its `schedulerName`. If `namespace` is given, only its
/// pods count.
///
/// The search ends when a request fails. The informer for pods reports the cause.
pub async fn scheduler_names_in_use(client: &Client, names: &[&str], namespace: Option<&str>) -> Vec<Str> {
    let resource = api_resource(Kind::Pod);
    let pods: Api<DynamicObject> = match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &resource),
        None => Api::all_with(client.clone(), &resource),
    };

    let mut found = Vec::new();
    for name in names {
        let params = ListParams::default().fields(&format!("spec.schedulerName={name}")).limit(1);
        let error = match tokio::time::timeout(TIMEOUT, pods.list(&params)).await {
            Ok(Ok(list)) => {
                if !list.items.is_empty() {
                    found.push(Str::from(*name));
                }
                continue;
            }
            Ok(Err(error)) => describe_error(&error),
            Err(elapsed) => elapsed.to_string(),
        };
        tracing::debug!(target: "live", err = error, "Cannot list the pods of scheduler {name}");
        break;
    }
    found
}
