//! A common view of the two kinds of device requests: `exactly`, and a `firstAvailable` subrequest.

use super::features::Features;
use crate::config::Behavior;
use schedscope_api::Str;
use schedscope_api::objects::{
    CapacityRequirements, DeviceRequest, DeviceSelector, DeviceSubRequest, DeviceToleration,
    ExactDeviceRequest,
};

/// The allocation mode that requests a fixed number of devices.
pub const EXACT_COUNT: &str = "ExactCount";
/// The allocation mode that requests all matching devices.
pub const ALL: &str = "All";

/// A device request or subrequest.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The name of the request or subrequest.
    pub name: &'a Str,
    /// The name of the parent request, for a subrequest.
    pub parent: Option<&'a Str>,
    pub class: &'a Str,
    /// The selectors that apply in addition to those of the class.
    pub selectors: &'a [DeviceSelector],
    /// [`EXACT_COUNT`] or [`ALL`].
    pub mode: &'a str,
    pub count: i64,
    /// The `adminAccess` field, or `None` if it is unset.
    pub admin_access: Option<bool>,
    pub tolerations: &'a [DeviceToleration],
    /// The capacity requested from each device.
    pub capacity: Option<&'a CapacityRequirements>,
}

impl<'a> Request<'a> {
    /// Returns a request's alternatives in order of preference: one for `exactly`, and none if neither field
    /// is set.
    pub fn alternatives(request: &'a DeviceRequest) -> impl Iterator<Item = Self> {
        let exactly = match &request.exactly {
            Some(exactly) if request.first_available.is_empty() => Some(Self::exactly(request, exactly)),
            _ => None,
        };
        exactly.into_iter().chain(request.first_available.iter().map(|sub| Self::alternative(request, sub)))
    }

    fn exactly(request: &'a DeviceRequest, exactly: &'a ExactDeviceRequest) -> Self {
        Self {
            name: &request.name,
            parent: None,
            class: &exactly.device_class_name,
            selectors: &exactly.selectors,
            mode: &exactly.allocation_mode,
            count: exactly.count,
            admin_access: exactly.admin_access,
            tolerations: &exactly.tolerations,
            capacity: exactly.capacity.as_ref(),
        }
    }

    fn alternative(request: &'a DeviceRequest, sub: &'a DeviceSubRequest) -> Self {
        Self {
            name: &sub.name,
            parent: Some(&request.name),
            class: &sub.device_class_name,
            selectors: &sub.selectors,
            mode: &sub.allocation_mode,
            count: sub.count,
            admin_access: None,
            tolerations: &sub.tolerations,
            capacity: sub.capacity.as_ref(),
        }
    }

    /// Whether admin access is requested.
    pub(crate) fn is_admin(&self) -> bool {
        self.admin_access == Some(true)
    }

    /// Whether the request takes capacity and counters from other requests.
    pub(crate) fn consumes(&self, features: Features) -> bool {
        !(self.is_admin() && features.has(Behavior::FreeAdminAccess))
    }

    /// Whether the allocation mode is `All`.
    pub(crate) fn is_for_all(&self) -> bool {
        self.mode == ALL
    }

    /// Whether the references of a constraint or configuration include this request, as `request` or
    /// `request/subrequest`.
    pub(crate) fn is_named_in(&self, references: &[Str]) -> bool {
        let base_name: &str = self.parent.unwrap_or(self.name);
        references.iter().filter_map(|reference| reference.strip_prefix(base_name)).any(|rest| {
            rest.is_empty() || (self.parent.is_some() && rest.strip_prefix('/') == Some(self.name.as_ref()))
        })
    }

    /// Returns the name used in allocation results: `request` or `request/subrequest`.
    pub fn full_name(&self) -> Str {
        match self.parent {
            Some(parent) => Str::from(format!("{parent}/{}", self.name)),
            None => self.name.clone(),
        }
    }
}
