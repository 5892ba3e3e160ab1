//! Finds out the Kubernetes version of a cluster, before any informer has started.

use std::time::Duration;

use kube::api::{DynamicObject, ListParams};
use kube::{Api, Client};

use schedscope_api::Kind;
use schedscope_api::inventory::{Inventory, emulated_version};

use crate::connect::describe_error;
use crate::reflector::api_resource;

/// Maximum time to wait for the list of nodes.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of nodes whose kubelet versions are read.
const MAX_NODES: u32 = 100;

/// Returns an inventory with the version of the API server or, if that cannot be read, those of some kubelets.
pub async fn read_versions(client: &Client) -> Inventory {
    let mut inventory = Inventory::default();
    match client.apiserver_version().await {
        Ok(info) => {
            let emulated = emulated_version(&info.minor, info.emulation_minor.as_deref());
            inventory.set_server_version(info.git_version, emulated);
        }
        Err(error) => {
            tracing::debug!(target: "live", err = describe_error(&error), "Cannot read the server's version")
        }
    }
    if inventory.detected_version().is_some() {
        return inventory;
    }

    let nodes: Api<DynamicObject> = Api::all_with(client.clone(), &api_resource(Kind::Node));
    let params = ListParams::default().limit(MAX_NODES);
    let error = match tokio::time::timeout(TIMEOUT, nodes.list(&params)).await {
        Ok(Ok(list)) => {
            let versions =
                list.items.iter().filter_map(|node| node.data.pointer("/status/nodeInfo/kubeletVersion"));
            inventory.kubelet_versions =
                versions.filter_map(|version| Some(version.as_str()?.to_owned())).collect();
            return inventory;
        }
        Ok(Err(error)) => describe_error(&error),
        Err(elapsed) => elapsed.to_string(),
    };
    tracing::debug!(target: "live", err = error, "Cannot read the versions of the kubelets");
    inventory
}
