//! The part of the read model that comes from plugin state: pending PreBind operations and assumed objects.

use std::sync::Arc;

use crate::framework::CycleState;
use crate::plugins::dynamic_resources::evidence::{DeviceWait, device_wait};
use crate::plugins::helper::devices::{DeviceId, DeviceState};
use crate::plugins::names;
use crate::plugins::volume_binding::{SELECTED_NODE, VolumeState, VolumeWait, volume_wait};
use schedscope_api::objects::ResourceClaim;
use schedscope_api::{Kind, NamespacedName};

use super::Scheduler;
use super::pod_stages::PodStage;
use super::view::{Assumption, BindingWait};

/// Returns the pending PreBind operations in a cycle state.
pub(super) fn pending_pre_bind_operations(state: &CycleState) -> Vec<BindingWait> {
    let volumes = volume_wait(state).map(|wait| BindingWait {
        plugin: names::VOLUME_BINDING,
        operations: describe_volume_wait(&wait),
        until: wait.until,
        next_poll: wait.next_poll,
    });
    let devices = device_wait(state).map(|wait| BindingWait {
        plugin: names::DYNAMIC_RESOURCES,
        operations: describe_device_wait(&wait),
        until: Some(wait.until),
        next_poll: Some(wait.next_poll),
    });
    volumes.into_iter().chain(devices).collect()
}

fn describe_volume_wait(wait: &VolumeWait) -> Vec<String> {
    let bound = wait.bound.iter().map(|(claim, volume)| format!("claim {claim} to be bound to {volume}"));
    let provisioned = wait.provisioned.iter().map(|claim| format!("volume provisioning for claim {claim}"));
    let written = |(index, text): (usize, String)| {
        let is_written = index < wait.n_written;
        if is_written { text } else { format!("{text} (not written yet)") }
    };
    bound.chain(provisioned).enumerate().map(written).collect()
}

fn describe_device_wait(wait: &DeviceWait) -> Vec<String> {
    let mut lines = Vec::new();
    for device in &wait.devices {
        let missing = device.missing.join(", ");
        let failed = device.failed.join(", ");
        if !failed.is_empty() {
            lines.push(format!("device {} has failed: {failed}", device.id));
        } else if !missing.is_empty() {
            lines.push(format!("device {} to become {missing}", device.id));
        }
    }
    lines
}

/// Returns the distinct devices that are allocated to a claim.
fn devices(claim: &ResourceClaim) -> Vec<String> {
    let mut devices: Vec<String> = Vec::new();
    let results = claim.status.allocation.iter().flat_map(|allocation| &allocation.devices.results);
    for device in results.map(|result| DeviceId::of(result).to_string()) {
        if !devices.contains(&device) {
            devices.push(device);
        }
    }
    devices
}

impl Scheduler {
    /// Returns the changes that plugins have assumed and no watch event has confirmed.
    pub(super) fn assumptions(&self) -> Vec<Assumption> {
        let mut assumptions = Vec::new();

        self.shared.states.read(|state: &VolumeState| {
            for profile in self.shared.profiles.keys() {
                let assumed = state.assumed(profile);
                let volumes = assumed.volumes().map(|volume| Assumption {
                    plugin: names::VOLUME_BINDING,
                    kind: Kind::PersistentVolume,
                    object: volume.metadata.key(),
                    change: match &volume.spec.claim_ref {
                        Some(claim) => {
                            let claim = NamespacedName::new(claim.namespace.clone(), claim.name.clone());
                            format!("bound to claim {claim}")
                        }
                        None => "bound to a claim".to_owned(),
                    },
                });
                let claims = assumed.claims().map(|claim| Assumption {
                    plugin: names::VOLUME_BINDING,
                    kind: Kind::PersistentVolumeClaim,
                    object: claim.metadata.key(),
                    change: match claim.metadata.annotations.get(SELECTED_NODE) {
                        Some(node) => format!("to be provisioned on {node}"),
                        None => "bound".to_owned(),
                    },
                });
                assumptions.extend(volumes.chain(claims));
            }
        });

        self.shared.states.read(|state: &DeviceState| {
            let assumption = |claim: &Arc<ResourceClaim>, change: String| Assumption {
                plugin: names::DYNAMIC_RESOURCES,
                kind: Kind::ResourceClaim,
                object: claim.metadata.key(),
                change,
            };
            assumptions.extend(state.claims.in_flight().map(|(_, claim)| {
                assumption(claim, format!("allocated {}, not written yet", devices(claim).join(", ")))
            }));
            assumptions.extend(state.claims.assumed().map(|claim| {
                let devices = devices(claim);
                let allocated = if devices.is_empty() { "no devices".to_owned() } else { devices.join(", ") };
                assumption(claim, format!("has {allocated}, written but not observed yet"))
            }));
        });

        assumptions
    }

    /// Returns the claims that have allocated devices, including in-flight allocations.
    pub(super) fn device_claims(&self) -> Vec<Arc<ResourceClaim>> {
        let allocated_claims = |state: &DeviceState| {
            let claims = self.shared.objects.resource_claims.keys();
            let claims = claims.filter_map(|key| state.claims.get(&self.shared.objects, key));
            let in_flight = state.claims.in_flight().map(|(_, claim)| claim);
            let has_devices = |claim: &&Arc<ResourceClaim>| claim.status.allocation.is_some();
            claims.chain(in_flight).filter(has_devices).cloned().collect()
        };
        self.shared.states.read(allocated_claims).unwrap_or_default()
    }

    /// Records the start of a pod's attempt, and its trigger if tracing is enabled.
    pub(super) fn record_attempt_start(&mut self, pod: &NamespacedName) {
        self.collect_moves();
        self.record_stage(pod, PodStage::Scheduling);
        if self.options.is_tracing {
            self.log.pods.begin_attempt(pod);
        }
    }
}
