//! The description of ImageLocality, and the explanations of its results.

use schedscope_api::objects::Pod;

use super::{ImageLocality, MAX_CONTAINER_THRESHOLD, MIN_THRESHOLD, normalized_image_name};
use crate::config::Behavior;
use crate::framework::wording::amount::{decimal, truncation};
use crate::framework::wording::text::counted;
use crate::framework::{About, ExplainContext, ExplainPlugin, NodeInfo, ScoreOrigin, ScoreTerm};
use crate::plugins::helper::calculation::{calculation, scaled};

/// The default of the kubelet's `nodeStatusMaxImages`.
const NODE_STATUS_MAX_IMAGES: usize = 50;

impl ExplainPlugin for ImageLocality {
    fn about(&self) -> About {
        About {
            text: "Prefers nodes that already have the pod's images, especially large ones. An image on \
                   few nodes scores lower, so that its pods do not concentrate there.",
            see: "Reference / Scheduling / Scheduler Configuration (ImageLocality)",
            abbreviation: Some("Image"),
            ..About::default()
        }
    }

    fn score_terms(&self, _: &ExplainContext<'_>) -> Vec<ScoreTerm> {
        vec![ScoreTerm::new(ScoreOrigin::Default, "preference for nodes that list the images")]
    }

    fn explain_score(&self, context: &ExplainContext<'_>, raw: i64) -> Vec<String> {
        calculation(context, image_locality, raw)
    }
}

fn image_locality(context: &ExplainContext<'_>, lines: &mut Vec<String>) -> i64 {
    let spec = &context.pod.pod.spec;
    let n_nodes = context.snapshot.list().len().max(1);

    let mut volumes = Vec::new();
    if context.gates.has(Behavior::ImageVolumeLocality) {
        volumes
            .extend(spec.volumes.iter().filter_map(|volume| volume.get("image")?.get("reference")?.as_str()));
    }
    let n_volumes = if context.gates.has(Behavior::ImageVolumeThreshold) { volumes.len() } else { 0 };

    let containers = spec.init_containers.iter().chain(&spec.containers);
    let mut sizes = Vec::new();
    for image in containers.map(|container| container.image.as_ref()).chain(volumes) {
        let image = normalized_image_name(image);
        let Some(state) = context.node.image_states().get(&*image) else {
            lines.push(if is_left_out(&image, context.node) {
                format!("{image} runs on the node, but the kubelet lists only its largest images (nodeStatusMaxImages)")
            } else {
                format!("{image} is not in the node's status.images")
            });
            continue;
        };

        let spread = state.num_nodes as f64 / n_nodes as f64;
        let scaled_size = (state.size as f64 * spread) as i64;
        sizes.push(scaled_size);

        let size = mebibytes(state.size);
        let all_nodes = counted(n_nodes, "node");
        lines.push(format!(
            "{image}: {size} x {} / {all_nodes} = {}",
            state.num_nodes,
            mebibytes(scaled_size)
        ));
    }

    let sum = sizes.iter().copied().fold(0, i64::saturating_add);
    if sizes.len() > 1 {
        let sizes: Vec<String> = sizes.into_iter().map(mebibytes).collect();
        lines.push(format!("{} = {}", sizes.join(" + "), mebibytes(sum)));
    }

    let n_images =
        i64::try_from(spec.init_containers.len() + spec.containers.len() + n_volumes).unwrap_or(1).max(1);
    let max = MAX_CONTAINER_THRESHOLD.saturating_mul(n_images);
    let capped = sum.clamp(MIN_THRESHOLD, max);
    let value = scaled(capped - MIN_THRESHOLD, max - MIN_THRESHOLD);

    let [size, lower, upper] = [sum, MIN_THRESHOLD, max].map(mebibytes);
    lines.push(if sum <= MIN_THRESHOLD {
        format!("{size} <= {lower} (the lower threshold): {value}")
    } else if sum >= max {
        format!("{size} >= {upper} (the upper threshold): {value}")
    } else {
        let share = (sum - MIN_THRESHOLD) as f64 * 100.0 / (max - MIN_THRESHOLD) as f64;
        format!("100 x ({size} - {lower}) / ({upper} - {lower}) = {}", truncation(share))
    });
    value
}

/// Returns whether a node runs an image of `pod` that the limit on the length of `status.images` hides from scoring.
pub fn has_unlisted_image(pod: &Pod, node: &NodeInfo) -> bool {
    pod.spec.containers.iter().any(|container| is_left_out(&normalized_image_name(&container.image), node))
}

fn is_left_out(image: &str, node: &NodeInfo) -> bool {
    let is_list_full = node.node().is_some_and(|node| node.status.images.len() >= NODE_STATUS_MAX_IMAGES);
    let running = node.pods().iter().filter(|info| info.pod.status.phase == "Running");
    let mut containers = running.flat_map(|info| info.pod.spec.containers.iter());

    is_list_full
        && !node.image_states().contains_key(image)
        && containers.any(|container| normalized_image_name(&container.image) == image)
}

fn mebibytes(bytes: i64) -> String {
    format!("{}Mi", decimal(bytes as f64 / f64::from(1 << 20)))
}
