//! Settings of the simulated controllers: which are enabled, and their timings.

use std::fmt;

use schedscope_api::Duration;

/// A simulated controller that can be enabled or disabled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ControllerKind {
    /// Pod lifecycle and image pulls.
    Kubelets,
    /// Unreachable nodes, taints from conditions and taint-based eviction.
    Nodes,
    /// Deployments, ReplicaSets, StatefulSets, DaemonSets, Jobs and CronJobs.
    Workloads,
    /// PodDisruptionBudget status.
    Budgets,
    /// Scaling of node groups.
    Autoscaler,
}

impl ControllerKind {
    /// All controllers.
    pub const ALL: &'static [Self] =
        &[Self::Kubelets, Self::Nodes, Self::Workloads, Self::Budgets, Self::Autoscaler];

    /// Returns the name used on the command line.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    fn names() -> String {
        Self::ALL.iter().map(|kind| kind.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Looks up a controller by name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|kind| kind.as_str() == name)
    }
}

impl fmt::Display for ControllerKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A name that is neither a [`ControllerKind`] nor `all` or `none`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not one of all, none, {names}", names = ControllerKind::names())]
pub struct UnknownController(String);

/// Settings of the simulated controllers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerSettings {
    enabled: [bool; ControllerKind::ALL.len()],
    /// Image pull rate per node, in bytes per second. Pulls are serialized.
    pub pull_bytes_per_second: u64,
    /// Minimum time for a pod to start once its images are pulled. The actual time is up to twice as long.
    pub start_time: Duration,
    /// Time for a pod to stop, capped by its grace period.
    pub stop_time: Duration,
    /// Mean run time of Job pods. The actual time is 0.5 to 1.5 times this.
    pub job_time: Duration,
    /// Time without a heartbeat after which a node's status becomes Unknown.
    pub node_monitor_grace: Duration,
}

impl Default for ControllerSettings {
    fn default() -> Self {
        Self {
            enabled: [true; ControllerKind::ALL.len()],
            pull_bytes_per_second: 50_000_000,
            start_time: Duration::from_secs(1),
            stop_time: Duration::from_secs(2),
            job_time: Duration::from_secs(60),
            node_monitor_grace: Duration::from_secs(50),
        }
    }
}

impl ControllerSettings {
    /// Whether a controller is enabled.
    pub fn is_enabled(&self, kind: ControllerKind) -> bool {
        self.enabled.get(kind as usize).is_some_and(|is_enabled| *is_enabled)
    }

    /// Enables or disables a controller.
    pub fn set_enabled(&mut self, kind: ControllerKind, is_enabled: bool) {
        if let Some(slot) = self.enabled.get_mut(kind as usize) {
            *slot = is_enabled;
        }
    }

    /// Selects the enabled controllers: `all`, `none` or comma-separated names. `-NAME` excludes one from the
    /// full set.
    ///
    /// # Errors
    /// Returns an error if a name is unknown.
    pub fn with_enabled(mut self, text: &str) -> Result<Self, UnknownController> {
        let entries: Vec<&str> = text.split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect();
        let begins_with_all = entries.first().is_none_or(|entry| entry.starts_with('-') || *entry == "all");
        self.enabled = [begins_with_all; ControllerKind::ALL.len()];

        for entry in entries {
            match entry {
                "all" => self.enabled = [true; ControllerKind::ALL.len()],
                "none" => self.enabled = [false; ControllerKind::ALL.len()],
                _ => {
                    let (name, is_enabled) =
                        entry.strip_prefix('-').map_or((entry, true), |name| (name, false));
                    let kind =
                        ControllerKind::from_name(name).ok_or_else(|| UnknownController(name.to_owned()))?;
                    self.set_enabled(kind, is_enabled);
                }
            }
        }

        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controllers_can_be_selected_or_excluded() {
        let enabled = |text: &str| {
            let settings = ControllerSettings::default().with_enabled(text).unwrap();
            let kinds = ControllerKind::ALL.iter().filter(|kind| settings.is_enabled(**kind));
            kinds.map(|kind| kind.as_str()).collect::<Vec<_>>()
        };
        assert_eq!(enabled("all"), ["kubelets", "nodes", "workloads", "budgets", "autoscaler"]);
        assert_eq!(enabled("none"), Vec::<&str>::new());
        assert_eq!(enabled("nodes,kubelets"), ["kubelets", "nodes"]);
        assert_eq!(enabled("-autoscaler,-nodes"), ["kubelets", "workloads", "budgets"]);
        assert_eq!(
            ControllerSettings::default().with_enabled("kubelet").unwrap_err().to_string(),
            "\"kubelet\" is not one of all, none, kubelets, nodes, workloads, budgets, autoscaler"
        );
    }
}
