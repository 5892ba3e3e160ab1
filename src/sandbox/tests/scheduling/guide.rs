//! The example of the plugin guide.
use std::any::Any;
use std::sync::Arc;

use schedscope_scheduler::framework::runtime::PluginDefinition;
use schedscope_scheduler::framework::*;
use schedscope_sandbox::testkit::{Rig, node, pod};

#[derive(Debug)]
struct OnePerTeam;

#[derive(Clone, Debug)]
struct Teammates(i64);

fn is_teammate(pod: &PodInfo, other: &PodInfo) -> bool {
    pod.pod.metadata.labels.get("team") == other.pod.metadata.labels.get("team")
}

fn update(state: &mut CycleState, pod: &PodInfo, other: &PodInfo, change: i64) -> Status {
    let Some(Teammates(n)) = state.read_mut() else { return Status::error("PreFilter did not run") };
    if is_teammate(pod, other) {
        *n += change;
    }
    Status::SUCCESS
}

impl Plugin for OnePerTeam {
    fn name(&self) -> &'static str { "OnePerTeam" }
    fn as_pre_filter(&self) -> Option<&dyn PreFilterPlugin> { Some(self) }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> { Some(self) }
    fn as_explain(&self) -> Option<&dyn ExplainPlugin> { Some(self) }
}

impl PreFilterPlugin for OnePerTeam {
    fn pre_filter(&self, _: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, nodes: &[Arc<NodeInfo>])
    -> (Option<PreFilterResult>, Status) {
        if !pod.pod.metadata.labels.contains_key("team") {
            return (None, Status::skip());
        }
        let pods = nodes.iter().flat_map(|node| node.pods());
        state.write(self.name(), Teammates(pods.map(|other| i64::from(is_teammate(pod, other))).sum()));
        (None, Status::SUCCESS)
    }

    fn pre_filter_extensions(&self) -> Option<&dyn PreFilterExtensions> { Some(self) }
}

impl PreFilterExtensions for OnePerTeam {
    fn add_pod(&self, _: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, other: &PodInfo, _: &NodeInfo) -> Status {
        update(state, pod, other, 1)
    }

    fn remove_pod(&self, _: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, other: &PodInfo, _: &NodeInfo) -> Status {
        update(state, pod, other, -1)
    }
}

impl FilterPlugin for OnePerTeam {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, _: &PodInfo, _: &NodeInfo) -> Status {
        match state.read() {
            Some(Teammates(0)) => Status::SUCCESS,
            Some(Teammates(_)) => Status::unschedulable("the team already has a pod"),
            None => Status::error("PreFilter did not run"),
        }
    }
}

impl ExplainPlugin for OnePerTeam {
    fn about(&self) -> About {
        About { text: "Allows one pod per team.", ..About::default() }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let Teammates(n) = data.downcast_ref()?;
        let mut description = StateDescription::new("PreFilterOnePerTeam", format!("teammates: {n}"));
        description.count("teammates", *n, "");
        Some(description)
    }
}

#[test]
fn guide_example() {
    let configuration = "
        apiVersion: kubescheduler.config.k8s.io/v1
        kind: KubeSchedulerConfiguration
        profiles: [{plugins: {multiPoint: {enabled: [{name: OnePerTeam}]}}}]";
    let mut rig = Rig::with_plugins([PluginDefinition::new("OnePerTeam", |_, _| Ok(OnePerTeam))], configuration);
    rig.add_node(node("n1"));
    rig.add_pod(pod("old").label("team", "red").on("n1")).add_pod(pod("other").label("team", "blue").on("n1"));
    rig.add_pod(pod("urgent").label("team", "red").priority(100));

    let trace = rig.attempt().unwrap();
    assert!(trace.cycle_state.entries().any(|entry| trace.describe(&entry).summary == "teammates: 1"));

    // The dry run removes both pods, and reprieves the one of the other team.
    rig.run();
    assert_eq!(["old", "other", "urgent"].map(|pod| rig.node_of(pod).is_some()), [false, true, true]);
}
