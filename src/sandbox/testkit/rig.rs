//! A complete scheduler in a sandbox, for testing custom plugins alongside the in-tree ones.

use std::sync::Arc;

use schedscope_api::manifest::load;
use schedscope_api::{Duration, NamespacedName};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigReadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::{PluginDefinition, Registry, build_profiles};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::view::View;

use super::sandboxes::START;
use super::{NodeBuilder, PodBuilder, expect_ok};
use crate::edit::Edit;
use crate::run::{RunSummary, run_until_idle};
use crate::sandbox::Sandbox;
use crate::store::SandboxApi;

/// A test harness that runs a complete scheduler on a simulated cluster:
///
/// ```
/// use schedscope_sandbox::testkit::{Rig, node, pod};
///
/// let mut rig = Rig::new();
/// rig.add_node(node("small").allocatable("1", "1Gi"));
/// rig.add_pod(pod("web").requests("2", "1Gi"));
/// rig.run();
/// assert_eq!(rig.node_of("web"), None);
/// assert!(rig.message_of("web").contains("Insufficient cpu"));
/// rig.add_node(node("large"));
/// rig.run();
/// assert_eq!(rig.node_of("web").as_deref(), Some("large"));
/// ```
#[derive(Debug)]
pub struct Rig {
    sandbox: Sandbox,
}

impl Default for Rig {
    fn default() -> Self {
        Self::new()
    }
}

impl Rig {
    /// Creates a scheduler with the in-tree plugins, the default configuration and an empty cluster.
    pub fn new() -> Self {
        Self::build(&in_tree_registry(), None, "")
    }

    /// Creates a scheduler with custom plugins and a `KubeSchedulerConfiguration` that enables them.
    ///
    /// # Panics
    /// Panics if two plugins have the same name or a scheduler cannot be built from the configuration.
    #[track_caller]
    pub fn with_plugins(plugins: impl IntoIterator<Item = PluginDefinition>, configuration: &str) -> Self {
        Self::with_gates(plugins, configuration, "")
    }

    /// Like `with_plugins`, with feature gates in the format of kube-scheduler's `--feature-gates`.
    ///
    /// # Panics
    /// Panics in the same cases as [`Rig::with_plugins`], and if a gate is unknown.
    #[track_caller]
    pub fn with_gates(
        plugins: impl IntoIterator<Item = PluginDefinition>,
        configuration: &str,
        gates: &str,
    ) -> Self {
        let mut registry = in_tree_registry();
        for plugin in plugins {
            expect_ok(registry.add(plugin), "adding a plugin");
        }
        Self::build(&registry, Some(configuration), gates)
    }

    #[track_caller]
    fn build(registry: &Registry, configuration: Option<&str>, gates: &str) -> Self {
        let gates = expect_ok(FeatureGates::parse(gates), "feature gates");
        let config = match configuration {
            None => SchedulerConfig::default_for_gates(&gates),
            Some(text) => {
                let catalog = registry.catalog(&gates);
                let options = ConfigReadOptions { source: "configuration", gates: &gates, catalog: &catalog };
                expect_ok(SchedulerConfig::read(text, options), "reading the configuration")
            }
        };
        let profiles = expect_ok(build_profiles(&config.profiles, registry, &gates), "building the profiles");

        let loaded = expect_ok(load(&[]), "an empty cluster");
        let (api, _) = expect_ok(SandboxApi::from_manifests(loaded, &[], START), "an empty cluster");

        let options =
            SchedulerOptions { is_tracing: true, ..SchedulerOptions::default() }.configured(&config);
        let sandbox = Sandbox::new(profiles.into_values().collect(), options, api, START);
        Self { sandbox: expect_ok(sandbox, "building the scheduler") }
    }

    /// Adds or updates a node.
    #[track_caller]
    #[expect(clippy::needless_pass_by_value, reason = "builders are passed inline")]
    pub fn add_node(&mut self, node: NodeBuilder) -> &mut Self {
        self.apply(&node.manifest())
    }

    /// Adds or updates a pod.
    #[track_caller]
    pub fn add_pod(&mut self, pod: PodBuilder) -> &mut Self {
        // The sandbox assigns UIDs.
        self.apply(&pod.with("metadata.uid", serde_json::Value::Null).manifest())
    }

    /// Adds or updates the objects of a manifest.
    ///
    /// # Panics
    /// Panics if the manifest is invalid.
    #[track_caller]
    pub fn apply(&mut self, manifest: &str) -> &mut Self {
        self.edit(&Edit::Apply { source: "manifest".to_owned(), text: manifest.to_owned() })
    }

    /// Deletes a pod.
    ///
    /// # Panics
    /// Panics if the pod does not exist.
    #[track_caller]
    pub fn delete_pod(&mut self, pod: &str) -> &mut Self {
        self.edit(&Edit::DeletePod(key(pod)))
    }

    /// Applies an edit to the cluster, as a console user would.
    ///
    /// # Panics
    /// Panics if the edit fails.
    #[track_caller]
    pub fn edit(&mut self, edit: &Edit) -> &mut Self {
        expect_ok(self.sandbox.edit(edit), "changing the cluster");
        self
    }

    /// Runs until the cluster is idle.
    pub fn run(&mut self) -> RunSummary {
        run_until_idle(&mut self.sandbox)
    }

    /// Runs one scheduling cycle and returns its trace, or `None` if no pod can be popped.
    pub fn attempt(&mut self) -> Option<Arc<CycleTrace>> {
        self.sandbox.step_cycle().then(|| self.view().cycle)?
    }

    /// Runs all scheduling cycles that are possible without advancing time.
    pub fn settle(&mut self) -> &mut Self {
        while self.sandbox.step_cycle() {}
        self
    }

    /// Advances time, running scheduling cycles whenever possible.
    pub fn wait(&mut self, time: Duration) -> &mut Self {
        let to = self.sandbox.now() + time;
        self.settle();
        while self.sandbox.next_timeout().is_some_and(|at| at <= to) {
            self.sandbox.advance_to_next_timeout();
            self.settle();
        }
        self.sandbox.advance_time_to(to);
        self.settle()
    }

    /// Returns the node that a pod (`NAME` or `NAMESPACE/NAME`) is bound to.
    pub fn node_of(&self, pod: &str) -> Option<String> {
        let pod = self.sandbox.api().objects().pods.get(&key(pod))?;
        Some(pod.spec.node_name.to_string()).filter(|node| !node.is_empty())
    }

    /// Returns the message from a pending pod's last failed attempt, or an empty string if there is none.
    pub fn message_of(&self, pod: &str) -> String {
        let pods = &self.sandbox.api().objects().pods;
        let message = pods.get(&key(pod)).and_then(|pod| self.sandbox.scheduler().last_message(pod.uid()));
        message.map(ToString::to_string).unwrap_or_default()
    }

    /// Returns the PreEnqueue plugin that gates a pod, if any.
    pub fn gate_of(&self, pod: &str) -> Option<String> {
        let pod = self.sandbox.api().objects().pods.get(&key(pod))?;
        self.sandbox.scheduler().gating_plugin(pod.uid()).map(|plugin| plugin.to_string())
    }

    /// Returns the names of the pods that wait at Permit.
    pub fn waiting(&self) -> Vec<String> {
        self.view().waiting.iter().map(|row| row.pod.metadata.name.to_string()).collect()
    }

    /// Returns a view of the scheduler.
    pub fn view(&self) -> View {
        self.sandbox.scheduler().view()
    }

    /// Returns the underlying sandbox, for cases that this kit does not cover.
    pub fn sandbox(&mut self) -> &mut Sandbox {
        &mut self.sandbox
    }
}

fn key(pod: &str) -> NamespacedName {
    let (namespace, name) = pod.split_once('/').unwrap_or(("default", pod));
    NamespacedName::new(namespace, name)
}
