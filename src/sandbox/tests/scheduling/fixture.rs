//! Builders that the scheduling tests share.

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::sandboxes::{START, api_of};
use schedscope_scheduler::config::{ConfigLoadOptions, SchedulerConfig};
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::{Scheduler, SchedulerOptions};

/// Returns a scheduler that has observed the objects of `manifest`, which causes no effects.
pub fn scheduler_with(profiles: Vec<Framework>, options: SchedulerOptions, manifest: &str) -> Scheduler {
    let mut scheduler = Scheduler::new(profiles, options).unwrap();
    for object in api_of(manifest).objects().iter() {
        scheduler.handle(START, Input::Added(object));
        assert_eq!(scheduler.poll_effect(), None);
    }
    scheduler
}

/// Drains the scheduler's effects.
pub fn effects(scheduler: &mut Scheduler) -> Vec<Effect> {
    std::iter::from_fn(|| scheduler.poll_effect()).collect()
}

/// Returns a sandbox whose profile has the default plugins and those in the YAML list `enabled`.
pub fn sandbox_with_plugins(
    registry: &Registry,
    enabled: &str,
    options: SchedulerOptions,
    manifest: &str,
) -> Sandbox {
    let header = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration";
    let text = format!("{header}\nprofiles:\n- plugins: {{multiPoint: {{enabled: [{enabled}]}}}}\n");
    let gates = &options.gates;
    let config = SchedulerConfig::load(
        &text,
        ConfigLoadOptions { gates, has_plugin: &|name| registry.contains(name) },
    )
    .unwrap();
    let profiles = config.profiles.iter().map(|it| Framework::new(it, registry, gates).unwrap()).collect();
    Sandbox::new(profiles, options, api_of(manifest), START).unwrap()
}
