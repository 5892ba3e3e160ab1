//! The description of NodePorts, and the explanations of its results.

use std::any::Any;

use schedscope_api::objects::Pod;

use super::{NodePorts, PreFilterState};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, HintMeaning, HostPort, HostPortInfo,
    NodeInfo, PluginExplanation, PodInfo, StateContext, StateDescription, Status, host_ports,
};
use crate::plugins::helper::text::{describe_port, listed, summary};

const HINTS: &[HintMeaning] = &[HintMeaning {
    resource: EventResource::Pod,
    actions: ActionType::ALL,
    queue: "the deleted pod used a requested host port",
    skip: "the deleted pod used no requested host port",
}];

impl ExplainPlugin for NodePorts {
    fn about(&self) -> About {
        About {
            text: "Rejects nodes where a requested host port is in use. The same port with a different \
                   protocol or host IP does not conflict.",
            see: "Configuration / Configuration Good Practices (hostPort)",
            abbreviation: Some("Ports"),
            skips_filter_if: Some("the pod requests no host ports"),
            requeued_by: Some("a pod that releases the port, a new node"),
            hints: HINTS,
            ..About::default()
        }
    }

    fn describe_state(&self, data: &dyn Any, _: &StateContext<'_>) -> Option<StateDescription> {
        let PreFilterState { ports } = data.downcast_ref()?;
        let mut description =
            StateDescription::new("PreFilterNodePorts", summary(ports.iter().map(describe_port), ""));
        description.list("host ports", "", ports, |rows, port| rows.field(describe_port(port), ""));
        Some(description)
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        if rejection.is_some() {
            return rejected(context.pod, context.node);
        }
        let ports: Vec<String> = host_ports(&context.pod.pod).iter().map(describe_port).collect();
        Some(PluginExplanation::new(format!("Free on this node: {}.", listed(&ports, 4))))
    }
}

/// Returns whether one of the pod's host ports conflicts with `port`.
fn uses_host_port(pod: &Pod, port: &HostPort) -> bool {
    let mut used = HostPortInfo::default();
    host_ports(pod).iter().for_each(|port| used.add(port));
    used.conflicts_with(port)
}

fn rejected(pod: &PodInfo, node: &NodeInfo) -> Option<PluginExplanation> {
    let ports = host_ports(&pod.pod);
    let conflicts: Vec<(String, String)> = ports
        .iter()
        .filter_map(|port| {
            let holder = node.pods().iter().find(|other| uses_host_port(&other.pod, port))?;
            Some((describe_port(port), holder.pod.key().to_string()))
        })
        .collect();
    let (port, holder) = conflicts.first()?;
    let lines = ports
        .iter()
        .map(describe_port)
        .map(|port| match conflicts.iter().find(|(taken, _)| *taken == port) {
            Some((_, holder)) => format!("{port}: in use by {holder}"),
            None => format!("{port}: free"),
        })
        .collect();
    Some(PluginExplanation::new(format!("Host port {port} is in use by {holder}.")).with_arithmetic(lines))
}
