//! The situations that the event streams must reach for the comparison to mean anything.

use std::collections::BTreeSet;

use crate::trace::{CycleTrace, FilterTrace, NodeVerdict};

const REQUIRED: &[&str] = &[
    "rejected by NodeUnschedulable",
    "rejected by TaintToleration",
    "rejected by NodeAffinity",
    "rejected by NodePorts",
    "rejected by NodeResourcesFit",
    "rejected by VolumeRestrictions",
    "rejected by NodeVolumeLimits",
    "rejected by VolumeBinding",
    "rejected by PodTopologySpread",
    "rejected by InterPodAffinity",
    "error from Faulty",
    "error from NodeResourcesFit",
    "ranked by TaintToleration",
    "ranked by NodeAffinity",
    "ranked by NodeResourcesFit",
    "ranked by NodeResourcesBalancedAllocation",
    "ranked by PodTopologySpread",
    "ranked by InterPodAffinity",
    "ranked by ImageLocality",
    "selected as OnlyFeasible",
    "selected as Nominated",
    "selected as HighestTotal",
    "selected as Tie",
    "search ends early",
    "search wraps around and ends early",
    "PreFilter excludes nodes",
    "class on more than 128 nodes",
    "search with nominated pods",
    "preemption",
    "pod reprieved",
    "PDB violated",
    "node without victims",
    "binding fails",
    "change during a cycle",
];

/// The situations that have occurred.
#[derive(Default)]
pub struct Coverage(BTreeSet<String>);

impl Coverage {
    pub fn add_if(&mut self, has_occurred: bool, situation: &str) {
        if has_occurred {
            self.0.insert(situation.to_owned());
        }
    }

    pub fn add_cycle(&mut self, trace: &CycleTrace) {
        trace.filter.iter().for_each(|filter| self.add_filter(filter));
        for scores in trace.score.iter().flat_map(|score| &score.scores.plugins) {
            let is_ranked = scores.raw.iter().any(|score| *score != scores.raw[0]);
            self.add_if(is_ranked, &format!("ranked by {}", scores.plugin));
        }
        self.0.extend(trace.selection.iter().map(|selection| format!("selected as {:?}", selection.reason)));
        let has_large_class = trace.snapshot.pods().classes().any(|class| class.nodes().len() > 128);
        self.add_if(has_large_class, "class on more than 128 nodes");
        for evidence in trace.post_filter.iter().flat_map(|post_filter| &post_filter.evidence) {
            self.add_if(evidence.selected.is_some(), "preemption");
            let has_no_victims =
                evidence.rejected.iter().any(|(_, reason)| reason.starts_with("No preemption"));
            self.add_if(has_no_victims, "node without victims");
            for victims in evidence.candidates.iter().map(|candidate| &candidate.victims) {
                self.add_if(victims.tried.len() > victims.pods.len(), "pod reprieved");
                self.add_if(victims.num_pdb_violations > 0, "PDB violated");
            }
        }
    }

    fn add_filter(&mut self, filter: &FilterTrace) {
        let rejections = filter.verdicts.iter().filter_map(|verdict| match verdict {
            NodeVerdict::Rejected(status) | NodeVerdict::Failed(status) => {
                Some((status.is_error(), status.plugin()))
            }
            NodeVerdict::Feasible
            | NodeVerdict::Excluded
            | NodeVerdict::OutsidePlacement
            | NodeVerdict::NotEvaluated => None,
        });
        for (is_error, plugin) in rejections.collect::<BTreeSet<_>>() {
            self.0.insert(format!("{} {plugin}", if is_error { "error from" } else { "rejected by" }));
        }
        let is_early = filter.n_to_find > 1
            && filter.n_feasible() == filter.n_to_find
            && filter.verdicts.contains(&NodeVerdict::NotEvaluated);
        self.add_if(is_early, "search ends early");
        let wraps = filter.start_index > 0 && filter.verdicts.first() != Some(&NodeVerdict::NotEvaluated);
        self.add_if(is_early && wraps, "search wraps around and ends early");
        self.add_if(filter.verdicts.contains(&NodeVerdict::Excluded), "PreFilter excludes nodes");
    }

    pub fn assert_complete(&self) {
        let missing: Vec<_> = REQUIRED.iter().filter(|situation| !self.0.contains(**situation)).collect();
        assert!(missing.is_empty(), "the event streams never reach: {missing:?}");
    }
}
