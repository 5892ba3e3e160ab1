//! The edits of a what-if query, and the nodes that they are about.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::label::ZONE;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, NodeSelection, UpgradeStrategy};

use super::drain::DrainPlan;
use super::simulation::{apply_edit, resolve};
use crate::analysis::AnalysisError;

/// Edits that can be applied.
#[derive(Default)]
pub(super) struct Changes {
    pub edits: Arc<[Edit]>,
    pub drain: DrainPlan,
    /// The nodes that an upgrade renews, in order.
    pub upgraded: Vec<Str>,
    /// Whether it reboots them instead of replacing them.
    pub is_in_place: bool,
    /// The nodes that fail.
    pub failed: BTreeSet<Str>,
    /// The nodes that fail or are removed (false), and those that return (true).
    pub node_states: BTreeMap<Str, bool>,
    /// The nodes that pods are forced to leave.
    pub vacated: BTreeSet<Str>,
    /// The zones that fail as a whole, so that no new node starts there.
    pub failed_zones: BTreeSet<Str>,
}

impl Changes {
    /// Resolves the edits, and checks that they can be combined.
    pub fn new(start: &Sandbox, mut edits: Vec<Edit>) -> Result<Self, AnalysisError> {
        copy_before_removal(&mut edits, start);

        let mut trial = start.clone();
        let mut changes = Self::default();
        let n_edits = edits.len();
        let mut interrupted = Vec::new();
        let may_add_nodes =
            edits.iter().any(|edit| matches!(edit, Edit::AddNodes { .. } | Edit::Apply { .. }));

        for (at, edit) in edits.iter_mut().enumerate() {
            if let Edit::DeleteNode(node) = edit {
                *edit = Edit::RemoveNode((**node).into());
            }
            if let Edit::NodeDown(NodeSelection::Labels { selector, .. }) = edit
                && let Some((ZONE, zones)) = selector.required_label()
                && selector.requirements().len() == 1
            {
                changes.failed_zones.extend(zones.iter().cloned());
            }

            if may_add_nodes {
                name_selected_nodes(edit, start, &trial)?;
            }
            interrupted.extend(changes.add(&trial, edit)?.into_iter().map(|node| (at, node)));
            if at + 1 < n_edits {
                apply_edit(&mut trial, edit)?;
            }
        }

        match interrupted
            .into_iter()
            .find(|(_, node)| changes.drain.nodes.contains(node) || changes.upgraded.contains(node))
        {
            Some((at, node)) => Err(AnalysisError::ChangesDrainedNode { edit: edits[at].to_string(), node }),
            None => Ok(Self { edits: edits.into(), ..changes }),
        }
    }

    /// Records an edit that is about to be applied to `sandbox`. Returns the nodes whose drain it would cut short.
    fn add(&mut self, sandbox: &Sandbox, edit: &Edit) -> Result<Vec<Str>, AnalysisError> {
        match edit {
            Edit::Configure { .. } | Edit::Preset(_) | Edit::Weight { .. } | Edit::Rule(_) => {
                return Err(AnalysisError::ConfiguresScheduler(edit.to_string()));
            }
            Edit::Drain { nodes, .. } => {
                let names = resolve(nodes, sandbox, edit)?;
                self.vacated.extend(names.iter().cloned());
                self.drain.add(sandbox, Some(nodes), names);
            }
            Edit::Upgrade { nodes, strategy } => {
                self.is_in_place = *strategy == UpgradeStrategy::InPlace;
                self.upgraded = resolve(nodes, sandbox, edit)?;
                self.vacated.extend(self.upgraded.iter().cloned());
            }
            Edit::NodeDown(nodes) | Edit::RemoveNode(nodes) => {
                let names = resolve(nodes, sandbox, edit)?;
                self.vacated.extend(names.iter().cloned());
                self.node_states.extend(names.iter().map(|name| (name.clone(), false)));
                if let Edit::NodeDown(_) = edit {
                    self.failed.extend(names.iter().cloned());
                } else {
                    self.failed.retain(|it| !names.contains(it));
                }
                return Ok(names);
            }
            Edit::NodeUp(node) => {
                self.failed.remove(node);
                self.node_states.insert(node.clone(), true);
                return Ok(vec![node.clone()]);
            }
            Edit::Uncordon(node) => return Ok(vec![node.clone()]),
            Edit::Taint { node, taint } if taint.ends_with(":NoExecute") => {
                _ = self.vacated.insert(node.clone())
            }
            _ => {}
        }
        Ok(Vec::new())
    }

    /// Returns the static pods whose mirrors the edits delete.
    pub fn deleted_static_pods(&self, start: &Sandbox) -> Vec<NamespacedName> {
        let deleted = self.edits.iter().filter_map(|edit| match edit {
            Edit::DeletePod(key) | Edit::Evict(key) => start.api().objects().pods.get(key),
            _ => None,
        });
        deleted.filter(|pod| pod.is_static()).map(|pod| pod.key()).collect()
    }

    /// Returns the nodes that the edits cordon, drain, fail or remove, or `None` if there is any other kind of edit.
    pub fn closed_nodes(&self) -> Option<BTreeSet<Str>> {
        let mut closed = self.vacated.clone();
        for edit in self.edits.iter() {
            match edit {
                Edit::Cordon(node) => _ = closed.insert(node.clone()),
                Edit::Drain { .. } | Edit::NodeDown(_) | Edit::RemoveNode(_) => {}
                _ => return None,
            }
        }
        Some(closed)
    }
}

/// Moves each edit that copies a node before the one that removes the node. All changes start at the same time.
fn copy_before_removal(edits: &mut [Edit], start: &Sandbox) {
    for at in 0..edits.len() {
        let Edit::AddNodes { like, .. } = &edits[at] else { continue };
        let removal = edits[..at].iter().position(|edit| match edit {
            Edit::DeleteNode(node) => node == like,
            Edit::RemoveNode(nodes) => nodes.resolve(start.api()).is_ok_and(|names| names.contains(like)),
            _ => false,
        });

        if let Some(removal) = removal {
            edits[removal..=at].rotate_right(1);
        }
    }
}

/// Replaces a selector with the nodes that it matches `now`, without those that were added since the `start`.
fn name_selected_nodes(edit: &mut Edit, start: &Sandbox, now: &Sandbox) -> Result<(), AnalysisError> {
    let original = edit.clone();
    if let Edit::Drain { nodes, .. }
    | Edit::Upgrade { nodes, .. }
    | Edit::NodeDown(nodes)
    | Edit::RemoveNode(nodes) = edit
        && let NodeSelection::Labels { .. } = nodes
    {
        let mut names = resolve(nodes, now, &original)?;
        names.retain(|name| start.api().objects().node(name).is_some());
        *nodes = NodeSelection::Names(names);
    }
    Ok(())
}
