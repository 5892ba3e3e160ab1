//! Simulates serialized image pulls and the image list in a node's status.
//!
//! An image's size comes from the pod's `sandbox.schedscope.dev/image-size` annotation or from other nodes
//! that have the image. Otherwise a size of 20 to 300 MB is derived deterministically from the name. Every 10
//! s, if its images have changed, a kubelet writes the 50 largest (`nodeStatusMaxImages`) to the node's
//! status. Each image is listed under its full name, as container runtimes report it, and under the name used
//! in pod specs, which ImageLocality compares.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::digest::fnv1a;
use schedscope_api::objects::{ContainerImage, Node, Pod};
use schedscope_api::{Duration, Quantity, Str, Time};

use super::pods::annotation;
use crate::controllers::context::ControllerContext;
use crate::controllers::timers::{Timer, next_multiple};

/// Maximum number of images that a kubelet reports (`nodeStatusMaxImages`).
pub const MAX_REPORTED_IMAGES: usize = 50;
/// Interval between reports, in seconds (`nodeStatusUpdateFrequency`).
const REPORT_INTERVAL: u64 = 10;

/// An image that a node has pulled or is pulling.
#[derive(Clone, Debug)]
struct PulledImage {
    at: Time,
    /// The image name from the pod spec, with a tag.
    name: Str,
    bytes: u64,
    is_reported: bool,
}

#[derive(Clone, Debug, Default)]
struct NodeImages {
    /// Time at which the last queued pull finishes.
    free_at: Time,
    /// Pulled and queued images, by full name.
    pulled: BTreeMap<Str, PulledImage>,
    /// Full names of the images that were in the node's status without being pulled here.
    preexisting: BTreeSet<Str>,
}

/// The images of all nodes.
#[derive(Clone, Debug, Default)]
pub(super) struct Images {
    nodes: BTreeMap<Str, NodeImages>,
    /// Image sizes in bytes as reported by nodes, by full name.
    sizes: BTreeMap<Str, u64>,
}

impl Images {
    /// Records the images in a node's status.
    pub(super) fn sync_node(&mut self, node: &Node) {
        let images = self.nodes.entry(node.name().clone()).or_default();
        for image in &node.status.images {
            for name in &image.names {
                let full = full_name(name);
                if let Ok(bytes) = u64::try_from(image.size_bytes) {
                    self.sizes.insert(full.clone(), bytes);
                }
                if !images.pulled.contains_key(&full) {
                    images.preexisting.insert(full);
                }
            }
        }
    }

    pub(super) fn forget_node(&mut self, node: &Str) {
        self.nodes.remove(node);
    }

    /// Pulls the pod's images that its node lacks. Returns the time at which all of them are available.
    pub(super) fn pull_all(&mut self, cx: &mut ControllerContext<'_>, pod: &Pod) -> Time {
        let node = self.nodes.entry(pod.spec.node_name.clone()).or_default();
        let mut ready = cx.now;
        let mut has_pulled = false;

        for container in pod.spec.init_containers.iter().chain(&pod.spec.containers) {
            let full = full_name(&container.image);
            if container.image.is_empty() || node.preexisting.contains(&full) {
                continue;
            }
            if let Some(pulled) = node.pulled.get(&full) {
                ready = ready.max(pulled.at);
                continue;
            }

            let annotated = annotation(pod, "image-size").and_then(|text| text.parse::<Quantity>().ok());
            let annotated = annotated.and_then(|size| u64::try_from(size.value()).ok());
            let bytes =
                annotated.or_else(|| self.sizes.get(&full).copied()).unwrap_or_else(|| synthetic_size(&full));
            let nanos =
                u128::from(bytes) * 1_000_000_000 / u128::from(cx.settings.pull_bytes_per_second.max(1));
            let time = Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX));
            let at = node.free_at.max(cx.now).saturating_add(time);
            node.free_at = at;
            ready = ready.max(at);

            let name = with_tag(&container.image);
            node.pulled.insert(full, PulledImage { at, name, bytes, is_reported: false });
            has_pulled = true;
        }

        if has_pulled {
            self.schedule_report(cx, &pod.spec.node_name);
        }
        ready
    }

    /// Schedules the node's first status report after an unreported pull finishes.
    pub(super) fn schedule_report(&self, cx: &mut ControllerContext<'_>, node: &Str) {
        let unreported = self.nodes.get(node).into_iter().flat_map(|images| images.pulled.values());
        let first = unreported.filter(|image| !image.is_reported).map(|image| image.at).min();
        if let Some(at) = first {
            cx.timers
                .set_at_latest(Timer::Report(node.clone()), next_multiple(at.max(cx.now), REPORT_INTERVAL));
        }
    }

    /// Writes the newly pulled images to the node's status.
    pub(super) fn report(&mut self, cx: &mut ControllerContext<'_>, name: &Str) {
        let Some(old) = cx.api.objects().node(name).cloned() else { return };
        let Some(images) = self.nodes.get_mut(name) else { return };

        let mut node = Node::clone(&old);
        for (full, image) in &mut images.pulled {
            if image.is_reported || image.at > cx.now {
                continue;
            }
            image.is_reported = true;

            let mut names: Vec<Arc<str>> = vec![full.clone()];
            if image.name != *full {
                names.push(image.name.clone());
            }
            let size_bytes = i64::try_from(image.bytes).unwrap_or(i64::MAX);
            node.status.images.push(ContainerImage { names: names.into(), size_bytes });
        }

        node.status.images.sort_by_key(|image| std::cmp::Reverse(image.size_bytes));
        node.status.images.truncate(MAX_REPORTED_IMAGES);

        if node != *old {
            cx.api.write(node.into());
        }

        self.schedule_report(cx, name);
    }
}

/// Appends `:latest` if the image has neither a tag nor a digest.
fn with_tag(image: &str) -> Str {
    let last = image.rsplit('/').next().unwrap_or(image);
    if last.contains(':') || image.contains('@') {
        Str::from(image)
    } else {
        Str::from(format!("{image}:latest"))
    }
}

/// Whether a name in a node's `status.images` is that of a container's image. CRI-O lists a short name with any registry.
pub fn is_same_image(listed: &str, image: &str) -> bool {
    match image.split_once('@') {
        Some((_, digest)) => listed.ends_with(digest),
        None => full_name(listed) == full_name(image) || listed.ends_with(&format!("/{}", with_tag(image))),
    }
}

/// Returns the fully qualified name that container runtimes use.
fn full_name(image: &str) -> Str {
    let tagged = with_tag(image);
    match tagged.split_once('/') {
        None => Str::from(format!("docker.io/library/{tagged}")),
        Some((first, _)) if first.contains(['.', ':']) || first == "localhost" => tagged,
        Some(_) => Str::from(format!("docker.io/{tagged}")),
    }
}

/// Derives a size of 20 to 300 MB from the name.
fn synthetic_size(name: &str) -> u64 {
    20_000_000 + fnv1a(name) % 280_000_000
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_name_matches_container_runtimes() {
        assert_eq!(&*full_name("nginx"), "docker.io/library/nginx:latest");
        assert_eq!(&*full_name("nginx:1.25"), "docker.io/library/nginx:1.25");
        assert_eq!(&*full_name("team/app:1"), "docker.io/team/app:1");
        assert_eq!(&*full_name("registry.k8s.io/pause:3.10"), "registry.k8s.io/pause:3.10");
        assert_eq!(&*full_name("localhost:5000/app"), "localhost:5000/app:latest");
        assert_eq!(&*full_name("ghcr.io/a/b@sha256:00"), "ghcr.io/a/b@sha256:00");
    }

    #[test]
    fn synthetic_size_is_deterministic_and_within_bounds() {
        for name in ["a", "b", "docker.io/library/nginx:latest"] {
            assert_eq!(synthetic_size(name), synthetic_size(name));
            assert!((20_000_000..300_000_000).contains(&synthetic_size(name)));
        }
    }
}
