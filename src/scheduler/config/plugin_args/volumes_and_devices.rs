//! The arguments of VolumeBinding and DynamicResources, whose defaults depend on feature gates.

use serde_json::Value;

use super::{ArgsError, UtilizationShapePoint, read};
use crate::config::gates::FeatureGates;
use crate::config::v1;
use schedscope_api::Duration;

/// The arguments of VolumeBinding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeBindingArgs {
    /// How long PreBind waits for the volumes of a pod to be bound.
    pub bind_timeout: Duration,
    /// The function from storage utilization to score, as points sorted by utilization. Empty unless the
    /// StorageCapacityScoring gate is enabled.
    pub shape: Vec<UtilizationShapePoint>,
}

impl VolumeBindingArgs {
    /// Decodes, defaults and validates the args. `path` is their field path in errors.
    ///
    /// # Errors
    /// Returns an error if the args cannot be decoded or a value is invalid under the feature gates.
    pub fn from_value(args: Option<&Value>, path: &str, gates: &FeatureGates) -> Result<Self, ArgsError> {
        let args: v1::VolumeBindingArgs = read(args, path, gates)?;
        let seconds = args.bind_timeout_seconds.and_then(|seconds| u64::try_from(seconds).ok());
        Ok(Self {
            bind_timeout: Duration::from_secs(seconds.unwrap_or(0)),
            shape: args.shape.items().to_vec(),
        })
    }
}

/// The arguments of DynamicResources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DynamicResourcesArgs {
    /// The timeout for Filter on one node; 0 means no timeout.
    pub filter_timeout: Duration,
    /// Maximum time that PreBind waits for device binding conditions.
    pub binding_timeout: Duration,
}

impl DynamicResourcesArgs {
    /// Decodes, defaults and validates the args. `path` is their field path in errors.
    ///
    /// # Errors
    /// Returns an error if the args cannot be decoded or a value is invalid under the feature gates.
    pub fn from_value(args: Option<&Value>, path: &str, gates: &FeatureGates) -> Result<Self, ArgsError> {
        let args: v1::DynamicResourcesArgs = read(args, path, gates)?;
        Ok(Self {
            filter_timeout: args.filter_timeout.unwrap_or_default().to_std(),
            // With the gates disabled the field is unset; the default then applies but is never used.
            binding_timeout: args
                .binding_timeout
                .map_or(Duration::from_secs(600), schedscope_api::GoDuration::to_std),
        })
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use serde_json::json;

    fn gates(text: &str) -> FeatureGates {
        FeatureGates::parse(text).unwrap()
    }

    #[test]
    fn bind_timeout_defaults_to_ten_minutes_and_shape_needs_its_gate() {
        let args = VolumeBindingArgs::from_value(None, "", &FeatureGates::default()).unwrap();
        assert_eq!(args, VolumeBindingArgs { bind_timeout: Duration::from_secs(600), shape: Vec::new() });
        let gates = gates("StorageCapacityScoring=true");
        let args = VolumeBindingArgs::from_value(None, "", &gates).unwrap();
        let points: Vec<_> = args.shape.iter().map(|point| (point.utilization, point.score)).collect();
        assert_eq!(points, [(0, 10), (100, 0)]);
    }

    #[test]
    fn dynamic_resources_timeouts_depend_on_gates() {
        let read =
            |args: Value, gates: &FeatureGates| DynamicResourcesArgs::from_value(Some(&args), "", gates);
        let defaults = FeatureGates::default();
        let args = read(json!({}), &defaults).unwrap();
        assert_eq!(args.filter_timeout, Duration::from_secs(10));
        assert_eq!(args.binding_timeout, Duration::from_secs(600));
        let off = gates("DRASchedulerFilterTimeout=false,DRADeviceBindingConditions=false");
        assert_eq!(read(json!({}), &off).unwrap().filter_timeout, Duration::ZERO);
        assert_eq!(
            read(json!({"filterTimeout": "1s", "bindingTimeout": "1s"}), &off).unwrap_err().to_string(),
            "[filterTimeout: Forbidden: DRASchedulingFilterTimeout feature gate is disabled, bindingTimeout: \
             Forbidden: DRADeviceBindingConditions or DRAResourceClaimDeviceStatus feature gate is disabled]"
        );
        assert_eq!(
            read(json!({"filterTimeout": "-1s", "bindingTimeout": "999ms"}), &defaults)
                .unwrap_err()
                .to_string(),
            "[filterTimeout: Invalid value: \"-1s\": must be zero or positive, bindingTimeout: Invalid value: \
             \"999ms\": must be at least 1 second]"
        );
    }
}
