//! Which pods the parts of a scheduler's configuration that a simulation lacks can keep from running.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Str;
use crate::objects::Pod;

/// What is known about the omitted parts of a configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Omissions {
    /// The reach of plugins by name, and of extenders by URL. One without an entry can reject any pod.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub reach: BTreeMap<String, Reach>,
    /// Set if the default configuration stands in for one that is not in the input.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unread_configuration: Option<UnreadConfiguration>,
}

/// The pods that a plugin or an extender can reject. By default, it can reject all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Reach {
    /// Whether it rejects none, because it only sorts pods or scores nodes.
    pub only_ranks: bool,
    /// The scheduler names of the profiles in which it rejects none.
    pub exempt_schedulers: BTreeSet<Str>,
    /// If there are any, it is called only for the pods that use one of these resources.
    pub resources: BTreeSet<Str>,
}

/// The value of `--config` of the cluster's kube-scheduler.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct UnreadConfiguration {
    /// The scheduler's pod, as `NAMESPACE/NAME`.
    pub pod: String,
    /// The path in its container.
    pub path: String,
}

impl Omissions {
    /// Whether nothing is known.
    pub fn is_empty(&self) -> bool {
        self.reach.is_empty() && self.unread_configuration.is_none()
    }

    /// Whether the plugin with this name, or the extender with this URL, can reject a pod.
    pub fn can_reject(&self, name: &str, pod: &Pod) -> bool {
        let Some(reach) = self.reach.get(name) else { return true };
        if reach.only_ranks || reach.exempt_schedulers.contains(&pod.spec.scheduler_name) {
            return false;
        }

        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        let mut used =
            containers.flat_map(|it| it.resources.requests.keys().chain(it.resources.limits.keys()));
        reach.resources.is_empty() || used.any(|resource| reach.resources.contains(resource))
    }
}
