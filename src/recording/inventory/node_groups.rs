//! The node groups of autoscalers, without annotations and messages.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use schedscope_api::Str;
use schedscope_api::autoscaling::{
    Autoscaler, Autoscaling, Fault, NodeClaim, NodeGroup, NodeGroupSpec, NodeGroupStatus, PoolRules,
};
use schedscope_api::objects::{Node, ObjectMeta};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct RecordedAutoscaling {
    groups: Vec<RecordedGroup>,
    claims: Vec<NodeClaim>,
    class_zones: BTreeMap<Str, BTreeSet<Str>>,
}

impl RecordedAutoscaling {
    pub fn of(Autoscaling { groups, claims, class_zones }: &Autoscaling) -> Self {
        Self {
            groups: groups.values().cloned().map(RecordedGroup::of).collect(),
            claims: claims.values().map(NodeClaim::without_free_text).collect(),
            class_zones: class_zones.clone(),
        }
    }

    pub fn into_autoscaling(self) -> Autoscaling {
        Autoscaling {
            claims: self.claims.into_iter().map(|claim| (claim.metadata.name.clone(), claim)).collect(),
            class_zones: self.class_zones,
            ..Autoscaling::of_groups(self.groups.into_iter().map(RecordedGroup::into_group))
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RecordedGroup {
    autoscaler: Autoscaler,
    name: Str,
    min: u32,
    max: u32,
    template: Node,
    rules: PoolRules,
    status: NodeGroupStatus,
}

impl RecordedGroup {
    fn of(NodeGroup { metadata, autoscaler, spec, mut status }: NodeGroup) -> Self {
        // Only the sandbox's own autoscaler has the two durations.
        let NodeGroupSpec { min, max, mut template, rules, boot_seconds: _, idle_seconds: _ } = spec;

        template.metadata.annotations.clear();
        if let Some(fault) = &mut status.fault {
            remove_message(fault);
        }
        Self { autoscaler, name: metadata.name, min, max, template, rules, status }
    }

    fn into_group(self) -> NodeGroup {
        let Self { autoscaler, name, min, max, template, rules, status } = self;
        let spec = NodeGroupSpec { min, max, template, rules, ..NodeGroupSpec::default() };
        NodeGroup { metadata: ObjectMeta { name, ..ObjectMeta::default() }, autoscaler, spec, status }
    }
}

fn remove_message(fault: &mut Fault) {
    match fault {
        Fault::Invalid(error) => "the error is not recorded".clone_into(error),
        Fault::Backoff { message, .. } => message.clear(),
        Fault::NodesFail(condition) | Fault::NotReady(condition) => condition.message.clear(),
        Fault::NotInInput
        | Fault::NoStatus
        | Fault::NoInstanceTypes
        | Fault::Deleted
        | Fault::Static
        | Fault::Unhealthy => {}
    }
}
