//! Score: prefers nodes that satisfy earlier `firstAvailable` subrequests (KEP-4816).

use super::DynamicResources;
use schedscope_api::NamespacedName;

use super::state::{NodeAllocation, PodClaim, StateData, read};
use crate::framework::{
    CycleState, Handle, NodeInfo, NodeList, NodeScores, PodInfo, ScoreExtensions, ScorePlugin, Status,
    score_each,
};
use crate::plugins::helper::normalize_score::DefaultNormalizer;

/// Maximum number of subrequests per request (`FirstAvailableDeviceRequestMaxSize`).
const MAX_ALTERNATIVES: i64 = 8;

impl ScorePlugin for DynamicResources {
    fn score(&self, _: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Result<i64, Status> {
        if !self.features.prioritized_list {
            return Ok(0);
        }
        let data = read(state)?;
        let Some(on_node) = data.nodes.get(node.name()) else { return Ok(0) };
        Ok(chosen_alternatives(data, &on_node).iter().map(|chosen| chosen.points).sum())
    }

    fn score_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        positions: &[usize],
    ) -> Result<NodeScores, Status> {
        // The plugin has no PreScore to skip the pods without alternatives.
        if read(state).is_ok_and(|data| !data.has_alternatives()) {
            return Ok(NodeScores::Equal(0));
        }
        score_each(self, handle, state, pod, NodeList::at(handle.snapshot.list(), positions))
    }

    fn score_extensions(&self) -> Option<&dyn ScoreExtensions> {
        Some(&DefaultNormalizer { reverse: false })
    }
}

/// A subrequest that a node satisfies, and its contribution to the score.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlternativePoints {
    /// The claim.
    pub claim: NamespacedName,
    /// The name, as `request/subrequest`.
    pub request: String,
    /// The zero-based index of the subrequest.
    pub place: i64,
    /// The score: 8 for the first subrequest, 7 for the second, and so on.
    pub points: i64,
}

/// Returns the components of a node's score, or `None` if Filter allocated no devices there.
pub fn explain_points(state: &CycleState, node: &str) -> Option<Vec<AlternativePoints>> {
    let data = read(state).ok()?;
    Some(chosen_alternatives(data, &*data.nodes.get(node)?))
}

/// Returns the `firstAvailable` subrequests that the allocations on a node satisfy.
fn chosen_alternatives(data: &StateData, on_node: &NodeAllocation) -> Vec<AlternativePoints> {
    let mut new_allocations = on_node.results.iter();
    let mut chosen = Vec::new();
    for PodClaim { claim, .. } in &data.claims {
        let Some(allocation) = claim.status.allocation.as_ref().or_else(|| new_allocations.next()) else {
            continue;
        };

        for request in claim.spec.devices.requests.iter().filter(|request| request.exactly.is_none()) {
            let alternatives = (0..).zip(&request.first_available).map(|(place, sub)| AlternativePoints {
                claim: claim.metadata.key(),
                request: format!("{}/{}", request.name, sub.name),
                place,
                points: MAX_ALTERNATIVES - place,
            });
            let results = &allocation.devices.results;
            chosen.extend(
                alternatives.filter(|sub| results.iter().any(|result| *result.request == *sub.request)),
            );
        }
    }
    chosen
}
