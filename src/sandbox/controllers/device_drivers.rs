//! Simulated DRA drivers that publish ResourceSlices for nodes, configured by a small file.
//!
//! The file is a YAML list. Each entry names a driver, the nodes that it runs on, and the devices of each
//! such node. A device has the same format as in a `ResourceSlice` (`resource.k8s.io/v1`), and `count`
//! replicates it:
//!
//! ```yaml
//! - driver: gpu.example.com
//!   nodeSelector: {matchLabels: {pool: gpu}}   # absent: every node
//!   devices:
//!   - name: gpu
//!     count: 4                                 # gpu-0 to gpu-3
//!     attributes: {model: {string: a100}}
//!     capacity: {memory: {value: 40Gi}}
//! ```
//!
//! Each matching node is its own pool. Its slices are created and deleted with the node and updated when its
//! labels change.

use std::collections::BTreeMap;

use serde::Deserialize;

use schedscope_api::objects::{
    Device, LabelSelector, Node, ObjectMeta, ResourcePool, ResourceSlice, ResourceSliceSpec,
};
use schedscope_api::selector::SelectorError;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Selector, Str};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use crate::store::object_limit::{ObjectLimit, TooManyObjects};

const NAME: &str = "device-driver";

/// Maximum number of devices in a slice.
const DEVICES_PER_SLICE: usize = 128;
/// Maximum number of devices in a slice if any of them has taints or consumes counters.
const ADVANCED_DEVICES_PER_SLICE: usize = 64;

/// One driver entry in the file.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct RawDriverConfig {
    driver: String,
    node_selector: Option<LabelSelector>,
    devices: Vec<RawDeviceConfig>,
}

/// A device and its number of copies.
#[derive(Clone, Debug, Deserialize)]
struct RawDeviceConfig {
    count: Option<u32>,
    #[serde(flatten)]
    device: Device,
}

#[derive(Clone, Debug)]
struct DriverConfig {
    driver: Str,
    /// `None` selects every node.
    selector: Option<Selector>,
    devices: Vec<Device>,
}

/// The simulated device drivers of a sandbox.
#[derive(Clone, Debug, Default)]
pub struct DeviceDrivers {
    configs: Vec<DriverConfig>,
    /// Published slices as they were written, by node.
    published: BTreeMap<Str, Vec<ResourceSlice>>,
}

/// An error in a device drivers file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DeviceDriversError {
    /// The YAML parser's message for a file that does not match the format.
    #[error("{0}")]
    Syntax(String),
    /// The file describes too many devices.
    #[error(transparent)]
    TooManyDevices(#[from] TooManyObjects),
    /// The entry at this index names no driver.
    #[error("[{0}]: driver is missing")]
    MissingDriver(usize),
    /// The entry with this index and driver has an invalid node selector.
    #[error("[{0}] {1}: nodeSelector: {2}")]
    InvalidSelector(usize, Str, SelectorError),
    /// The entry with this index and driver has a device without a name.
    #[error("[{0}] {1}: a device has no name")]
    UnnamedDevice(usize, Str),
    /// The entry with this index and driver has several devices with this name.
    #[error("[{0}] {1}: duplicate device {2}")]
    DuplicateDevice(usize, Str, Str),
}

impl Controller for DeviceDrivers {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if let Object::Node(node) = event.object() {
            cx.queue.insert(Item::Devices(node.name().clone()));
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if let Item::Devices(node) = item {
            self.sync_node(cx, node);
        }
    }
}

impl DeviceDrivers {
    /// Parses a device drivers file.
    ///
    /// # Errors
    /// Returns an error if the file is invalid or describes more devices than `limit`.
    pub fn parse(text: &str, limit: ObjectLimit) -> Result<Self, DeviceDriversError> {
        let configs: Vec<RawDriverConfig> =
            serde_saphyr::from_str(text).map_err(|error| DeviceDriversError::Syntax(error.to_string()))?;

        let counts =
            configs.iter().flat_map(|config| &config.devices).map(|it| it.count.unwrap_or(1) as usize);
        limit.check(counts.fold(0, usize::saturating_add), || "devices[].count".to_owned())?;

        let configs = configs.iter().enumerate().map(|(index, config)| validated(index, config));
        Ok(Self { configs: configs.collect::<Result<_, _>>()?, published: BTreeMap::new() })
    }

    /// Publishes or deletes the slices of a node. A change increments the pool's generation.
    fn sync_node(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let node = cx.api.objects().node(name).cloned();
        let mut desired = node.map(|node| self.slices_of(&node)).unwrap_or_default();
        let published = self.published.get(name).map(Vec::as_slice).unwrap_or_default();

        // The generation alone is not a change, so the slices are compared at the published one.
        let generation = published.first().map_or(0, |slice| slice.spec.pool.generation);
        for slice in &mut desired {
            slice.spec.pool.generation = generation;
        }
        if desired == published {
            return;
        }

        let is_desired =
            |slice: &&ResourceSlice| desired.iter().any(|new| new.metadata.name == slice.metadata.name);
        let old: Vec<NamespacedName> =
            published.iter().filter(|slice| !is_desired(slice)).map(|slice| slice.metadata.key()).collect();
        for key in old {
            if cx.api.delete_object(Kind::ResourceSlice, &key, cx.now).is_ok() {
                let note = format!("is withdrawn: node {name} no longer has it");
                cx.log_event(NAME, "ResourceSlice", &key, EventMessage::progress("Withdrawn", note));
            }
        }

        for slice in &mut desired {
            slice.spec.pool.generation = generation + 1;
            publish(cx, name, slice.clone());
        }

        if desired.is_empty() {
            self.published.remove(name);
        } else {
            self.published.insert(name.clone(), desired);
        }
    }

    fn slices_of(&self, node: &Node) -> Vec<ResourceSlice> {
        let mut per_driver: BTreeMap<&Str, Vec<&Device>> = BTreeMap::new();
        let selects_node = |config: &&DriverConfig| {
            config.selector.as_ref().is_none_or(|selector| selector.matches(&node.metadata.labels))
        };
        for config in self.configs.iter().filter(selects_node) {
            per_driver.entry(&config.driver).or_default().extend(&config.devices);
        }
        per_driver.into_iter().flat_map(|(driver, devices)| slices(node, driver, &devices)).collect()
    }
}

/// Expands a device to `name-0`, `name-1` and so on. Without a count, returns the device unchanged.
fn expand(raw: &RawDeviceConfig) -> Vec<Device> {
    let Some(count) = raw.count else { return vec![raw.device.clone()] };
    let numbered = |n| Device { name: format!("{}-{n}", raw.device.name).into(), ..raw.device.clone() };
    (0..count).map(numbered).collect()
}

fn slices(node: &Node, driver: &Str, devices: &[&Device]) -> Vec<ResourceSlice> {
    let name = &node.metadata.name;
    let is_advanced = |device: &&Device| !device.taints.is_empty() || !device.consumes_counters.is_empty();
    let size = if devices.iter().any(is_advanced) { ADVANCED_DEVICES_PER_SLICE } else { DEVICES_PER_SLICE };
    let chunks = devices.chunks(size);
    let resource_slice_count = i64::try_from(chunks.len()).unwrap_or(i64::MAX);

    chunks
        .enumerate()
        .map(|(number, chunk)| ResourceSlice {
            metadata: ObjectMeta { name: format!("{name}-{driver}-{number}").into(), ..Default::default() },
            spec: ResourceSliceSpec {
                driver: driver.clone(),
                pool: ResourcePool { name: name.clone(), generation: 1, resource_slice_count },
                node_name: Some(name.clone()),
                devices: chunk.iter().copied().cloned().collect(),
                ..ResourceSliceSpec::default()
            },
        })
        .collect()
}

/// Checks the entry at `index` of the file, and expands its devices.
fn validated(index: usize, config: &RawDriverConfig) -> Result<DriverConfig, DeviceDriversError> {
    let driver = Str::from(config.driver.as_str());
    if config.driver.is_empty() {
        return Err(DeviceDriversError::MissingDriver(index));
    }

    let selector = config.node_selector.as_ref();
    let selector = selector.map(|selector| Selector::from_label_selector(Some(selector))).transpose();
    let selector =
        selector.map_err(|error| DeviceDriversError::InvalidSelector(index, driver.clone(), error))?;

    let devices: Vec<Device> = config.devices.iter().flat_map(expand).collect();
    // Sorting puts an empty name first, and duplicates next to each other.
    let mut names: Vec<&Str> = devices.iter().map(|device| &device.name).collect();
    names.sort_unstable();
    if names.first().is_some_and(|name| name.is_empty()) {
        return Err(DeviceDriversError::UnnamedDevice(index, driver));
    }
    if let Some([name, _]) = names.array_windows().find(|[one, other]| one == other) {
        return Err(DeviceDriversError::DuplicateDevice(index, driver, Str::clone(name)));
    }

    Ok(DriverConfig { driver, selector, devices })
}

fn publish(cx: &mut ControllerContext<'_>, node: &Str, slice: ResourceSlice) {
    let key = slice.metadata.key();
    let n_devices = slice.spec.devices.len();
    let event = match cx.api.apply(slice.into(), cx.now) {
        Ok(_) => EventMessage::progress("Published", format!("publishes {n_devices} devices of node {node}")),
        Err(error) => EventMessage::warning("Failed", error.to_string()),
    };
    cx.log_event(NAME, "ResourceSlice", &key, event);
}
