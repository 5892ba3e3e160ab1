//! The schedulers under test, with a plugin that fails and a meter that counts evaluations.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use crate::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use crate::framework::meter::{Measurement, Meter, Stamp};
use crate::framework::runtime::{PluginDefinition, build_profiles};
use crate::framework::{CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodDependence, PodInfo, Status};
use crate::plugins::registry::in_tree_registry;
use crate::{Scheduler, SchedulerOptions};

/// Creates a scheduler with the profiles of `profiles.yaml`.
pub fn scheduler(options: SchedulerOptions, meter: Option<&Arc<EvaluationCounts>>) -> Scheduler {
    let (gates, mut registry) = (FeatureGates::default(), in_tree_registry());
    registry.add(PluginDefinition::new("Faulty", |_, _| Ok(Faulty))).unwrap();
    let load = ConfigLoadOptions { gates: &gates, has_plugin: &|name| registry.contains(name) };
    let config = SchedulerConfig::load(include_str!("profiles.yaml"), load).unwrap();
    let profiles = build_profiles(&config.profiles, &registry, &gates).unwrap().into_values();
    let profiles = profiles.map(|profile| match meter {
        Some(meter) => profile.with_meter(Arc::<EvaluationCounts>::clone(meter)),
        None => profile,
    });
    Scheduler::new(profiles.collect(), options.configured(&config)).unwrap()
}

/// A Filter plugin without a batch form. It returns an error for fragile pods on faulty nodes.
#[derive(Debug)]
struct Faulty;

impl Plugin for Faulty {
    fn name(&self) -> &'static str {
        "Faulty"
    }

    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self)
    }
}

impl FilterPlugin for Faulty {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        match pod.pod.metadata.labels.contains_key("fragile")
            && node.node().unwrap().label("faulty").is_some()
        {
            true => Status::error(format!("{} is faulty", node.name())),
            false => Status::SUCCESS,
        }
    }

    fn pod_dependence<'a>(&self, _: &'a CycleState, _: &'a PodInfo) -> PodDependence<'a> {
        PodDependence::None
    }
}

/// The values of `scheduler_plugin_evaluation_total`, by extension point and plugin.
#[derive(Debug, Default)]
pub struct EvaluationCounts {
    counts: Mutex<BTreeMap<(&'static str, &'static str), u64>>,
    n_cycles: AtomicU64,
}

impl EvaluationCounts {
    /// Returns the counts since the last call.
    pub fn drain(&self) -> BTreeMap<(&'static str, &'static str), u64> {
        std::mem::take(&mut *self.counts.lock().unwrap())
    }
}

impl Meter for EvaluationCounts {
    fn stamp(&self) -> Stamp {
        Stamp::default()
    }

    // A sampled cycle takes other code paths.
    fn is_sample(&self) -> bool {
        self.n_cycles.fetch_add(1, Ordering::Relaxed).is_multiple_of(4)
    }

    fn take(&self, measurement: Measurement<'_>) {
        if let Measurement::Evaluated { plugin, point, n: n @ 1.., .. } = measurement {
            *self.counts.lock().unwrap().entry((point, plugin)).or_default() += n;
        }
    }
}
