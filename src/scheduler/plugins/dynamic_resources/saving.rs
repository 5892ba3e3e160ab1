//! Saves the part of the cycle state that PreBind and Unreserve read.
//!
//! Allocations and statuses are saved inside a copy of their claim or pod, so that they are masked and redacted like it.

use std::sync::Arc;

use super::DynamicResources;
use super::state::{ClaimState, NodeAllocation, PodClaim, StateData, read};
use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value, save_fields};
use crate::framework::{CycleState, Handle, Plugin, PodInfo, SavePlugin};
use schedscope_api::Str;
use schedscope_api::objects::{Pod, ResourceClaim};

impl SavePlugin for DynamicResources {
    fn save(
        &self,
        _: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        node_name: &Str,
        writer: &mut StateWriter,
    ) -> Value {
        let Ok(data) = read(state) else { return Value::Null };

        let on_node = data.nodes.get(node_name).map(|on_node| {
            let mut pod = Pod::clone(&pod.pod);
            pod.status
                .extended_resource_claim_status
                .get_or_insert_default()
                .request_mappings
                .clone_from(&on_node.mappings);
            pod.status.node_allocatable_resource_claim_statuses.clone_from(&on_node.statuses);
            (Arc::new(pod), on_node.extended_claim.clone())
        });
        save_fields!(writer; claims: data.claims, binding: data.binding, on_node: on_node)
    }

    fn restore(
        &self,
        state: &mut CycleState,
        node_name: &Str,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        let claims = reader.field(saved, "claims")?;
        let binding = reader.field(saved, "binding")?;
        let data = StateData { claims, binding, ..StateData::default() };

        if let Some((pod, extended_claim)) = reader.field::<Option<(Arc<Pod>, _)>>(saved, "on_node")? {
            let status = pod.status.extended_resource_claim_status.as_ref();
            let mappings = status.map(|status| status.request_mappings.clone()).unwrap_or_default();
            let statuses = pod.status.node_allocatable_resource_claim_statuses.clone();
            data.nodes
                .put(node_name, NodeAllocation { results: Vec::new(), extended_claim, mappings, statuses });
        }

        state.write(self.name(), data);
        Ok(())
    }
}

impl Saved for PodClaim {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let reserved = self.reserved.as_ref().map(|allocation| {
            let mut claim = ResourceClaim::clone(&self.claim);
            claim.status.allocation = Some(allocation.clone());
            Arc::new(claim)
        });
        save_fields!(writer;
            claim: self.claim,
            in_flight_uid: self.in_flight_uid => Uid,
            is_extended: self.is_extended,
            is_allocated: self.is_allocated(),
            reserved: reserved,
        )
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let reserved: Option<Arc<ResourceClaim>> = reader.field(saved, "reserved")?;
        Ok(Self {
            claim: reader.field(saved, "claim")?,
            in_flight_uid: reader.field(saved, "in_flight_uid")?,
            is_extended: reader.field(saved, "is_extended")?,
            state: if reader.field(saved, "is_allocated")? {
                ClaimState::Allocated(None)
            } else {
                ClaimState::Pending
            },
            reserved: reserved.and_then(|claim| claim.status.allocation.clone()),
        })
    }
}
