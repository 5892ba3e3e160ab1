//! ImageLocality: scores nodes by the total size of the pod's images that they already have. Each image is
//! weighted by the fraction of nodes that have it, so that pods do not concentrate on the few nodes with an
//! image.
//!
//! Follows `plugins/imagelocality/image_locality.go`.

mod about;

pub use about::has_unlisted_image;

use std::borrow::Cow;

use super::helper::arithmetic::quotient;
use super::helper::{signers, volumes::text};
use super::names;
use crate::config::{Behavior, FeatureGates};
use crate::framework::{
    CycleState, ExplainPlugin, Handle, ImageStateSummary, MAX_NODE_SCORE, NodeInfo, NodeScores, Plugin,
    PodInfo, ScorePlugin, SignFragment, SignPlugin, Status,
};
use schedscope_api::objects::Pod;

const MB: i64 = 1024 * 1024;
/// The total size, in bytes, at or below which a node scores 0.
const MIN_THRESHOLD: i64 = 23 * MB;
/// The size per container, in bytes, at or above which a node scores 100.
const MAX_CONTAINER_THRESHOLD: i64 = 1000 * MB;

#[derive(Clone, Copy, Debug)]
pub struct ImageLocality {
    /// Whether the images of image volumes add to the size on a node.
    scores_volumes: bool,
    /// Whether an image volume raises the upper threshold like a container.
    volumes_raise_threshold: bool,
}

impl ImageLocality {
    pub const fn new(gates: &FeatureGates) -> Self {
        Self {
            scores_volumes: gates.has(Behavior::ImageVolumeLocality),
            volumes_raise_threshold: gates.has(Behavior::ImageVolumeThreshold),
        }
    }

    /// Returns the images that are scored.
    fn images(self, pod: &Pod) -> impl Iterator<Item = &str> {
        let containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
        let volumes = volume_images(pod).filter(move |_| self.scores_volumes);
        containers.map(|container| container.image.as_ref()).chain(volumes)
    }

    /// Returns the size at or above which a node scores 100.
    fn max_threshold(self, pod: &Pod) -> i64 {
        let n_volumes = if self.volumes_raise_threshold { volume_images(pod).count() } else { 0 };
        let count = pod.spec.containers.len() + pod.spec.init_containers.len() + n_volumes;
        MAX_CONTAINER_THRESHOLD.saturating_mul(i64::try_from(count).unwrap_or(i64::MAX))
    }
}

impl Plugin for ImageLocality {
    fn name(&self) -> &'static str {
        names::IMAGE_LOCALITY
    }
    implements! { as_score: ScorePlugin, as_sign: SignPlugin, as_explain: ExplainPlugin }
}

impl ScorePlugin for ImageLocality {
    fn score(
        &self,
        handle: &Handle<'_>,
        _: &CycleState,
        pod: &PodInfo,
        node: &NodeInfo,
    ) -> Result<i64, Status> {
        let n_nodes = handle.snapshot.num_nodes();
        let present =
            self.images(&pod.pod).filter_map(|image| node.image_states().get(&*normalized_image_name(image)));
        Ok(score_of(self.max_threshold(&pod.pod), present.map(|state| scaled_size(*state, n_nodes)).sum()))
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        _: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        let n_nodes = handle.snapshot.num_nodes();
        if !self
            .images(&pod.pod)
            .any(|image| handle.snapshot.images().contains(&normalized_image_name(image)))
        {
            return Ok(NodeScores::Equal(0));
        }

        let mut sums = vec![0; positions.len()];
        for image in self.images(&pod.pod) {
            let add = |index: usize, state| sums[index] += scaled_size(state, n_nodes);
            handle.snapshot.images().for_each_at(&normalized_image_name(image), positions, add);
        }

        let max_threshold = self.max_threshold(&pod.pod);
        // A node without any of the images scores 0.
        for sum in sums.iter_mut().filter(|sum| **sum != 0) {
            *sum = score_of(max_threshold, *sum);
        }
        Ok(NodeScores::Each(sums))
    }
}

/// Converts the sum of the scaled image sizes on a node to its score.
fn score_of(max_threshold: i64, sum: i64) -> i64 {
    // `clamp` would panic: without containers, the upper threshold is below the lower one.
    let sum = if sum < MIN_THRESHOLD { MIN_THRESHOLD } else { sum.min(max_threshold) };
    quotient(MAX_NODE_SCORE * (sum - MIN_THRESHOLD), max_threshold - MIN_THRESHOLD)
}

fn volume_images(pod: &Pod) -> impl Iterator<Item = &str> {
    let volumes = pod.spec.volumes.iter().filter_map(|volume| volume.get("image"));
    volumes.filter(|image| image.is_object()).map(|image| text(image, "reference"))
}

/// Returns the size of an image, weighted by the fraction of nodes that have it.
fn scaled_size(state: ImageStateSummary, n_nodes: usize) -> i64 {
    let spread = state.num_nodes as f64 / n_nodes as f64;
    (state.size as f64 * spread) as i64
}

/// Appends the tag `latest` to an image name that has no tag.
fn normalized_image_name(name: &str) -> Cow<'_, str> {
    if name.rfind(':') <= name.rfind('/') {
        Cow::Owned(format!("{name}:latest"))
    } else {
        Cow::Borrowed(name)
    }
}

impl SignPlugin for ImageLocality {
    fn sign_pod(&self, pod: &Pod) -> Result<Vec<SignFragment>, Status> {
        let containers = pod.spec.containers.iter().chain(&pod.spec.init_containers);
        let mut names: Vec<Cow<'_, str>> =
            containers.map(|container| normalized_image_name(&container.image)).collect();
        names.sort_unstable();
        names.dedup();
        Ok(vec![signers::fragment(signers::IMAGE_NAMES, &names)?])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plugins::fixtures::scores;

    fn node(name: &str, images: &[(&str, i64)]) -> String {
        let images: Vec<String> = images
            .iter()
            .map(|(image, mb)| format!("{{names: ['{image}'], sizeBytes: {}}}", mb * MB))
            .collect();
        format!("{{metadata: {{name: {name}}}, status: {{images: [{}]}}}}", images.join(", "))
    }

    /// Returns the scores of a pod with this spec on four nodes. The expected values are from kube-scheduler
    /// v1.36.3.
    fn scores_of(spec: &str) -> Vec<i64> {
        let api = ("shop/api:3.1", 640);
        let nodes = [
            node("n0", &[api, ("shop/proxy:latest", 90), ("shop/model:7", 5200)]),
            node("n1", &[api, ("registry.test:5000/tools:latest", 410)]),
            node("n2", &[api, ("shop/pause:1", 60)]),
            node("n3", &[]),
        ];
        let pod = format!("{{spec: {spec}}}");
        let nodes = nodes.each_ref().map(String::as_str);
        scores(&ImageLocality::new(&FeatureGates::default()), &pod, &nodes, &[])
            .unwrap_or_default()
            .into_iter()
            .map(|(raw, _)| raw)
            .collect()
    }

    #[test]
    fn image_size_is_weighted_by_the_fraction_of_nodes_that_have_the_image() {
        assert_eq!(scores_of("{containers: [{image: 'shop/api:3.1'}]}"), [46, 46, 46, 0]);
        assert_eq!(scores_of("{containers: [{image: 'shop/api:3.2'}]}"), [0, 0, 0, 0]);
    }

    #[test]
    fn sizes_outside_the_thresholds_score_0_or_100() {
        assert_eq!(scores_of("{containers: [{image: 'shop/pause:1'}]}"), [0, 0, 0, 0]);
        assert_eq!(scores_of("{containers: [{image: 'shop/model:7'}]}"), [100, 0, 0, 0]);
    }

    #[test]
    fn containers_and_init_containers_raise_the_upper_threshold() {
        assert_eq!(
            scores_of("{containers: [{image: 'shop/api:3.1'}, {image: shop/proxy}]}"),
            [24, 23, 23, 0]
        );
        let with_init = "{containers: [{image: shop/proxy}], initContainers: [{image: 'shop/model:7'}]}";
        assert_eq!(scores_of(with_init), [65, 0, 0, 0]);
    }

    #[test]
    fn an_image_volume_adds_its_size_without_raising_the_threshold() {
        let spec = "{containers: [{image: shop/proxy}], volumes: [{image: {reference: 'shop/api:3.1'}}]}";
        assert_eq!(scores_of(spec), [49, 46, 46, 0]);
    }

    #[test]
    fn the_tag_defaults_to_latest_and_a_registry_port_is_not_a_tag() {
        assert_eq!(scores_of("{containers: [{image: 'registry.test:5000/tools'}]}"), [0, 8, 0, 0]);
    }
}
