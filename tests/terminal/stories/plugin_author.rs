//! A plugin author debugs a plugin: "stop when my plugin rejects node-7, go back one cycle, show me the
//! CycleState."
//!
//! The test binary re-executes itself in a terminal as a console that includes the plugin.

use std::sync::Arc;

use schedscope_sandbox::testkit::{Rig, node, pod};
use schedscope_scheduler::framework::runtime::PluginDefinition;
use schedscope_scheduler::framework::{
    CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, PreFilterPlugin, PreFilterResult, Status,
};
use schedscope_session::spawn_sandbox;
use schedscope_tui::TuiOptions;
use schedscope_tui::theme::ColorDepth;

use super::Story;
use crate::support::pty::PtyCommand;

const NAME: &str = "Avoid";
const CONFIGURATION: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- plugins: {multiPoint: {enabled: [{name: Avoid}]}}
";

/// Rejects the node that a pod's annotation names.
#[derive(Debug)]
struct Avoid;

#[derive(Debug)]
struct AvoidState {
    avoided: String,
}

impl Plugin for Avoid {
    fn name(&self) -> &'static str {
        NAME
    }
    fn as_pre_filter(&self) -> Option<&dyn PreFilterPlugin> {
        Some(self)
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self)
    }
}

impl PreFilterPlugin for Avoid {
    fn pre_filter(
        &self,
        _: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let avoided = pod.pod.metadata.annotations.get("avoid").unwrap().to_string();
        state.write(NAME, AvoidState { avoided });
        (None, Status::SUCCESS)
    }
}

impl FilterPlugin for Avoid {
    fn filter(&self, _: &Handle<'_>, state: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        if state.read::<AvoidState>().unwrap().avoided == **node.name() {
            return Status::unresolvable("node(s) were avoided");
        }
        Status::SUCCESS
    }
}

#[test]
#[ignore = "entry point of a child process that another test starts"]
fn child_process() {
    let mut rig = Rig::with_plugins([PluginDefinition::new(NAME, |_, _| Ok(Avoid))], CONFIGURATION);
    for number in 1..=8 {
        rig.add_node(node(&format!("node-{number}")));
    }
    for (name, avoided) in [("a", "node-1"), ("b", "node-2"), ("c", "node-7"), ("d", "node-3")] {
        rig.add_pod(pod(name).annotation("avoid", avoided));
    }
    let session = spawn_sandbox(rig.sandbox().clone(), "plugin".into(), None, None).unwrap();
    schedscope_tui::run(session, TuiOptions::new(ColorDepth::Ansi256)).unwrap();
}

#[test]
fn rejection_and_the_previous_cycle_state_take_a_breakpoint_a_filter_and_three_keys() {
    let child = "terminal::stories::plugin_author::child_process";
    let args = ["--exact", child, "--ignored", "--nocapture", "--test-threads=1"];
    let mut story = Story::start(PtyCommand::with_program(&std::env::current_exe().unwrap(), &args));
    story.enter(":break plugin == Avoid && node == node-7 && code != Success");
    story.press(" ").sees(&["default/c", "[Filter]", "details · node-7 × Avoid"]);
    story.press("b").sees(&["details · cycle 2 · default/b", "bound to node-"]);
    story.press("\t").enter("/CycleState").sees(&["AvoidState {", "avoided: \"node-2\""]);
    assert_eq!(story.finish(), 5);
}
