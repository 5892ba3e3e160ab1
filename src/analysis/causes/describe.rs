//! Turns an obstacle on some nodes into a cause, by looking it up in the cluster's objects.

use super::assessment::{Assessment, Candidate, Nodes, names_of, near_toleration};
use super::cause::Cause;
use super::obstacle::Obstacle;
use super::taints::known_taint;
use super::{devices, labels, placement, resources, volumes};
use crate::wording::selectors::describe_toleration;

/// Describes obstacles.
#[derive(Clone, Copy)]
pub(super) struct Describer<'a> {
    pub assessment: &'a Assessment<'a>,
    /// Whether the cause is the blocker of another cause. It then has no blocker of its own.
    pub is_nested: bool,
}

impl Describer<'_> {
    /// Returns the cause for an obstacle that all of `nodes` have. They are some of `n_eligible` nodes.
    pub(super) fn cause(self, obstacle: &Obstacle, nodes: &Nodes<'_>, n_eligible: usize) -> Cause {
        self.specific_cause(obstacle, nodes, n_eligible).unwrap_or_else(|| {
            let mut rejections = nodes.iter().flat_map(|node| node.rejections);
            let message = match (obstacle, rejections.find(|it| it.plugin == obstacle.plugin())) {
                (Obstacle::Plugin(..), _) | (_, None) => obstacle.to_string(),
                (_, Some(rejection)) => rejection.status.message(),
            };
            Cause::Plugin { plugin: obstacle.plugin().into(), message }
        })
    }

    /// Returns the root cause on the nodes to which another cause restricts the pod.
    fn blocker<'n>(self, nodes: Vec<&'n Candidate<'n>>) -> Option<Box<Cause>> {
        if self.is_nested {
            return None;
        }
        let intended = self.assessment.intent(nodes).nodes;
        let (obstacle, nodes) = self.assessment.root(&intended)?;
        Some(Box::new(Self { is_nested: true, ..self }.cause(obstacle, &nodes, intended.len())))
    }

    fn specific_cause(self, obstacle: &Obstacle, nodes: &Nodes<'_>, n_eligible: usize) -> Option<Cause> {
        let assessment = self.assessment;
        let first = *nodes.first()?;
        let set = assessment.node_set(nodes, n_eligible);

        match obstacle {
            Obstacle::Claim => volumes::unusable_claim(assessment.cluster.objects(), assessment.evaluation),
            Obstacle::OtherNode | Obstacle::Selector => {
                let scope = if self.is_nested { nodes.to_vec() } else { assessment.nodes.iter().collect() };
                let mut mismatch = labels::mismatch(assessment.pod, &scope)?;
                mismatch.author = labels::author(assessment.cluster, assessment.pod, &mismatch);
                Some(Cause::NodeSelector(mismatch))
            }
            Obstacle::Lacks(resource) => Some(resources::not_advertised(assessment, resource, nodes)),
            Obstacle::VolumeTopology => self.volume_topology(),
            Obstacle::NoVolume => volumes::not_bindable(assessment, nodes),
            Obstacle::Devices => devices::unallocatable(assessment, nodes),
            Obstacle::Cordoned => Some(Cause::Cordoned { nodes: set }),
            Obstacle::Lifecycle(..) | Obstacle::Dedicated(..) => {
                let taint = first.taint(obstacle)?.clone();
                Some(match known_taint(&taint).and_then(|known| known.condition) {
                    Some(type_) => {
                        let condition =
                            first.node.status.conditions.iter().find(|it| it.type_ == type_).cloned();
                        Cause::NodeCondition { nodes: set, taint, condition }
                    }
                    None => {
                        let near_toleration =
                            near_toleration(assessment.pod, &taint).map(describe_toleration);
                        Cause::Taint { nodes: set, taint, near_toleration }
                    }
                })
            }
            Obstacle::TooSmall(resource) => resources::too_large(assessment, resource, nodes, set),
            Obstacle::Insufficient(resource) => resources::shortage(assessment, resource, nodes, set),
            Obstacle::PodLimit => {
                let limit = nodes.iter().map(|node| node.info.allocatable().allowed_pod_number).max()?;
                Some(Cause::PodLimit { nodes: set, limit })
            }
            Obstacle::ClaimInUse => volumes::in_use(assessment),
            Obstacle::AttachLimit => volumes::attach_limit(assessment, nodes, set),
            Obstacle::HostPort => placement::host_port(assessment, nodes, set),
            Obstacle::AntiAffinity => placement::anti_affinity(assessment, nodes),
            Obstacle::ExistingAntiAffinity => placement::existing_anti_affinity(assessment, nodes),
            Obstacle::Affinity => placement::affinity(assessment, nodes, set, &|nodes| self.blocker(nodes)),
            Obstacle::TopologyLabel | Obstacle::Skew => {
                placement::spread(assessment, first, set, &|nodes| self.blocker(nodes))
            }
            Obstacle::Plugin(..) => None,
        }
    }

    /// Describes the existing volume that restricts the pod to `nodes`, although its claim is not bound yet.
    pub(super) fn matching_volume<'n>(self, nodes: &Nodes<'n>) -> Option<Cause> {
        let volume = volumes::matching_location(self.assessment, nodes.first()?.node)?;

        // With volumes in several places, no single one is the reason.
        let is_there = |it: &&Candidate<'_>| {
            it.node.label(&volume.key).is_some_and(|value| volume.values.iter().any(|it| **it == *value))
        };
        if !nodes.iter().all(is_there) {
            return None;
        }
        Some(Cause::VolumeTopology { volume, nodes: names_of(nodes), blocker: self.blocker(nodes.to_vec()) })
    }

    /// Describes where the pod's bound volumes restrict it to, and what blocks it there.
    pub(super) fn volume_topology(self) -> Option<Cause> {
        let locations = volumes::locations(self.assessment);
        let has_access = |node: &&Candidate<'_>| !node.has(&Obstacle::VolumeTopology);
        let accessible: Vec<&Candidate<'_>> = self.assessment.nodes.iter().filter(has_access).collect();
        if accessible.is_empty()
            && locations.len() > 1
            && locations.iter().all(|(_, nodes)| !nodes.is_empty())
        {
            return Some(Cause::VolumeConflict {
                volumes: locations.into_iter().map(|(volume, _)| volume).collect(),
            });
        }
        let (volume, nodes) = locations.into_iter().min_by_key(|(_, nodes)| nodes.len())?;
        Some(Cause::VolumeTopology { volume, nodes, blocker: self.blocker(accessible) })
    }
}
