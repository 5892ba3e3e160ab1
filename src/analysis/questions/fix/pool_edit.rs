//! A change to an autoscaled pool: its effect on the model, its command and its wording.

use std::fmt;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::autoscaling::{Autoscaler, GroupId};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::ResourceList;
use schedscope_api::shell::ShellCommand;
use serde_json::json;

use crate::autoscaling::NODE_POOLS;
use crate::wording::listed;

/// A change to one pool. `Display` gives it in the imperative, starting in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PoolEdit {
    /// The pool.
    pub pool: GroupId,
    pub(super) setting: PoolSetting,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PoolSetting {
    /// The limits to raise, and the maximum number of nodes if it is among them.
    Limits(ResourceList, Option<u32>),
    /// A new label of the template.
    Label(Str, Str),
    /// One more value for the `In` requirement with this index and key.
    Value { index: usize, key: String, value: String },
    /// The pool becomes ready. If its node class is at fault, this is the name of the class.
    Ready(Option<Str>),
}

impl PoolEdit {
    pub(super) const fn code(&self) -> &'static str {
        match self.setting {
            PoolSetting::Limits(..) => "raise-pool-limit",
            PoolSetting::Label(..) => "label-pool",
            PoolSetting::Value { .. } => "widen-pool",
            PoolSetting::Ready(_) => "repair-pool",
        }
    }

    pub(super) fn apply(&self, inventory: &mut Inventory) {
        let Some(group) = Arc::make_mut(&mut inventory.autoscaling).groups.get_mut(&self.pool) else {
            return;
        };

        match &self.setting {
            PoolSetting::Limits(limits, max) => {
                group.spec.rules.limits.extend(limits.clone());
                group.spec.max = max.unwrap_or(group.spec.max);
            }
            PoolSetting::Label(key, value) => {
                _ = group.spec.template.metadata.labels.insert(key.clone(), value.clone())
            }
            PoolSetting::Value { index, value, .. } => {
                group.spec.rules.requirements[*index].values.push(value.clone())
            }
            PoolSetting::Ready(_) => group.status.fault = None,
        }
    }

    /// Returns `None` if the change is made outside the cluster, or depends on the fault.
    pub(super) fn command(&self) -> Option<ShellCommand> {
        let (type_, patch) = match &self.setting {
            _ if self.pool.autoscaler != Autoscaler::Karpenter => return None,
            PoolSetting::Ready(_) => return None,
            PoolSetting::Limits(limits, max) => {
                let mut limits = json!(limits);
                if let Some(max) = max {
                    limits["nodes"] = max.to_string().into();
                }
                ("merge", json!({"spec": {"limits": limits}}))
            }
            PoolSetting::Label(key, value) => {
                ("merge", json!({"spec": {"template": {"metadata": {"labels": {&**key: value}}}}}))
            }
            PoolSetting::Value { index, key, value } => {
                // The patch fails if the list has changed since it was read.
                let path = format!("/spec/template/spec/requirements/{index}");
                let test = json!({"op": "test", "path": format!("{path}/key"), "value": key});
                ("json", json!([test, {"op": "add", "path": format!("{path}/values/-"), "value": value}]))
            }
        };

        let command = ShellCommand::kubectl("patch").arg(NODE_POOLS).name(&self.pool.name);
        Some(command.flag("--type", type_).flag("-p", &patch.to_string()))
    }

    /// Returns what to do if there is no command.
    pub(super) const fn instruction(&self) -> &'static str {
        match self.setting {
            PoolSetting::Ready(_) => {
                "Correct what its conditions report. Karpenter then uses the pool again."
            }
            _ => {
                "Change the maximum where the group is defined: at the cloud provider, in its MachineDeployment, or in the autoscaler's --nodes flag. Leave the current size to the autoscaler."
            }
        }
    }
}

impl fmt::Display for PoolEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pool = &self.pool;
        match &self.setting {
            PoolSetting::Limits(_, Some(max)) if pool.autoscaler != Autoscaler::Karpenter => {
                write!(f, "raise the maximum size of {pool} to {max}")
            }
            PoolSetting::Limits(limits, max) => {
                let mut all: Vec<String> =
                    limits.iter().map(|(resource, it)| format!("{it} {resource}")).collect();
                all.extend(max.map(|max| format!("{max} nodes")));
                write!(f, "raise the limit of {pool} to {}", listed(&all, usize::MAX))
            }
            PoolSetting::Label(key, value) => write!(f, "give the nodes of {pool} the label {key}={value}"),
            PoolSetting::Value { key, value, .. } => write!(f, "allow {key}={value} in {pool}"),
            PoolSetting::Ready(Some(class)) => write!(f, "repair the NodeClass {class} of {pool}"),
            PoolSetting::Ready(None) => write!(f, "make {pool} ready"),
        }
    }
}
