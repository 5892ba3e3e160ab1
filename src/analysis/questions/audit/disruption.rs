//! The events that an audit simulates.

use std::collections::BTreeSet;

use schedscope_api::label::ZONE;
use schedscope_api::shell::ShellCommand;
use schedscope_api::{ObjectStore, Str};
use schedscope_sandbox::edit::{DrainMode, Edit, NodeSelection};

/// What happens to a node or a zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum DisruptionKind {
    /// One node becomes unreachable.
    NodeFailure,
    /// One node is drained.
    Drain,
    /// All nodes of a zone become unreachable.
    ZoneOutage,
}

impl DisruptionKind {
    /// All kinds.
    pub const ALL: [Self; 3] = [Self::NodeFailure, Self::Drain, Self::ZoneOutage];

    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// One event.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Disruption {
    /// What happens.
    pub kind: DisruptionKind,
    /// The name of the node or the zone.
    pub target: Str,
}

impl Disruption {
    /// Returns all events of a kind, sorted. That a cluster does not survive the outage of its only zone needs no test.
    pub(super) fn all(kind: DisruptionKind, objects: &ObjectStore) -> Vec<Self> {
        let nodes = objects.nodes.values();
        if kind != DisruptionKind::ZoneOutage {
            return nodes.map(|node| Self { kind, target: node.name().clone() }).collect();
        }

        let zones: BTreeSet<&str> = nodes.filter_map(|node| node.label(ZONE)).collect();
        if zones.len() < 2 {
            return Vec::new();
        }
        zones.iter().map(|zone| Self { kind, target: Str::from(*zone) }).collect()
    }

    pub(super) fn edit(&self) -> Edit {
        match self.kind {
            DisruptionKind::NodeFailure => Edit::NodeDown((*self.target).into()),
            DisruptionKind::Drain => Edit::Drain { nodes: (*self.target).into(), mode: DrainMode::Force },
            DisruptionKind::ZoneOutage => Edit::NodeDown(NodeSelection::zone(&self.target)),
        }
    }

    /// Returns the arguments of the console's `:whatif` for the event.
    pub fn change(&self) -> String {
        let flag = if self.kind == DisruptionKind::ZoneOutage { " --zone" } else { "" };
        format!("{}{flag} {}", self.verb(), self.target)
    }

    /// Returns the `schedscope whatif` command for the event, without the flags that select the cluster.
    pub fn command(&self) -> ShellCommand {
        let command = ShellCommand::new("schedscope").arg("whatif").arg(self.verb());
        match self.kind {
            DisruptionKind::ZoneOutage => command.flag("--zone", &self.target),
            DisruptionKind::NodeFailure | DisruptionKind::Drain => command.name(&self.target),
        }
    }

    fn verb(&self) -> &'static str {
        if self.kind == DisruptionKind::Drain { "drain" } else { "down" }
    }
}
