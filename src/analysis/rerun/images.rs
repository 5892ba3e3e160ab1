//! The images of nodes. ImageLocality scores them, and they follow from where pods were placed.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_api::objects::{ContainerImage, Node, Pod};
use schedscope_api::{Duration, Str};
use schedscope_sandbox::controllers::{MAX_REPORTED_IMAGES, is_same_image};

use super::moment::Moment;
use super::pods::PodId;

/// The time from a binding until the node lists the pod's image, unless the recording shows it.
const DEFAULT_REPORT_TIME: Duration = Duration::from_secs(10);

/// A change to the images that a node lists.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ImageChange {
    pub added: Vec<ContainerImage>,
    pub removed: Vec<ContainerImage>,
}

impl ImageChange {
    /// Returns the list that a kubelet reports after the change: the largest images first.
    pub fn apply_to(&self, images: &[ContainerImage]) -> Vec<ContainerImage> {
        let mut images: Vec<_> = images.iter().filter(|it| !self.removed.contains(it)).cloned().collect();
        let added: Vec<_> = self.added.iter().filter(|it| !images.contains(it)).cloned().collect();
        if !added.is_empty() {
            images.extend(added);
            images.sort_by_key(|image| Reverse(image.size_bytes));
            images.truncate(MAX_REPORTED_IMAGES.max(self.added.len()));
        }
        images
    }
}

/// How nodes list the images of the recorded pods, and when they began to.
#[derive(Debug, Default)]
pub(super) struct ImageCatalog {
    /// By the name in a container.
    listed: BTreeMap<Str, ContainerImage>,
    /// For each node, the images that its pods need and that it does not list yet.
    awaited: BTreeMap<Str, Vec<(PodId, Str)>>,
    reports: BTreeMap<(PodId, Str), Moment>,
}

impl ImageCatalog {
    /// Notes that the recording has bound a pod to a node.
    pub fn on_binding(&mut self, id: PodId, pod: &Pod, node: &Node) {
        for name in image_names(pod) {
            match find(node, name) {
                Some(image) => _ = self.listed.entry(name.clone()).or_insert_with(|| image.clone()),
                None => self.awaited.entry(node.name().clone()).or_default().push((id, name.clone())),
            }
        }
    }

    /// Notes an update of a node, and returns the part that no binding has caused.
    pub fn on_update(&mut self, moment: Moment, old: &Node, new: &Node) -> ImageChange {
        if old.status.images == new.status.images {
            return ImageChange::default();
        }
        let only_in = |a: &Node, b: &Node| -> Vec<ContainerImage> {
            a.status.images.iter().filter(|image| !b.status.images.contains(image)).cloned().collect()
        };
        let mut change = ImageChange { added: only_in(new, old), removed: only_in(old, new) };

        let awaited = self.awaited.entry(new.name().clone()).or_default();
        change.added.retain(|image| {
            let pulls: Vec<_> = awaited.extract_if(.., |(_, name)| has_name(image, name)).collect();
            for (id, name) in &pulls {
                self.listed.insert(name.clone(), image.clone());
                self.reports.insert((*id, name.clone()), moment);
            }
            pulls.is_empty()
        });
        change
    }

    /// Returns the images that a node must pull for a pod, each with the moment at which the node lists it in its
    /// status. The moments are on the recording's timeline, where the pod is bound at `binding`.
    pub fn pulls(
        &self,
        id: PodId,
        pod: &Pod,
        node: &Node,
        binding: Moment,
    ) -> Vec<(Moment, &ContainerImage)> {
        // Without kubelets, no node lists a new image.
        if self.reports.is_empty() {
            return Vec::new();
        }

        let mut pulls = Vec::new();
        for name in image_names(pod) {
            if let Some(image) = self.listed.get(name)
                && find(node, name).is_none()
            {
                let report = self.reports.get(&(id, name.clone())).copied();
                pulls.push((report.unwrap_or_else(|| binding.later_by(DEFAULT_REPORT_TIME)), image));
            }
        }
        pulls
    }
}

fn image_names(pod: &Pod) -> impl Iterator<Item = &Str> {
    pod.spec.init_containers.iter().chain(&pod.spec.containers).map(|container| &container.image)
}

fn find<'n>(node: &'n Node, name: &str) -> Option<&'n ContainerImage> {
    node.status.images.iter().find(|image| has_name(image, name))
}

fn has_name(image: &ContainerImage, name: &str) -> bool {
    image.names.iter().any(|listed| is_same_image(listed, name))
}
