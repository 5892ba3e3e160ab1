//! The description of NodePorts, and the explanations of its results.

use std::any::Any;

use super::{NodePorts, PreFilterState, used_by};
use crate::framework::wording::text::{describe_port, listed, summary};
use crate::framework::{
    About, ActionType, EventResource, ExplainContext, ExplainPlugin, FilterEvidence, HintMeaning,
    PluginExplanation, StateContext, StateDescription, Status, host_ports,
};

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

    fn filter_evidence<'a>(&self, context: &ExplainContext<'a>) -> FilterEvidence<'a> {
        let mut evidence = FilterEvidence::default();
        for port in
            host_ports(&context.pod.pod).iter().filter(|it| context.node.used_ports().conflicts_with(it))
        {
            let holders = context.node.pods().iter().filter(|it| used_by(&it.pod).conflicts_with(port));
            evidence.ports.extend(holders.map(|holder| (port.clone(), &*holder.pod)));
        }
        evidence
    }

    fn explain_filter(
        &self,
        context: &ExplainContext<'_>,
        rejection: Option<&Status>,
    ) -> Option<PluginExplanation> {
        let ports = host_ports(&context.pod.pod);
        if rejection.is_none() {
            let ports: Vec<String> = ports.iter().map(describe_port).collect();
            return Some(PluginExplanation::new(format!("Free on this node: {}.", listed(&ports, 4))));
        }

        let conflicts = self.filter_evidence(context).ports;
        let lines = ports.iter().map(|port| match conflicts.iter().find(|(taken, _)| taken == port) {
            Some((_, holder)) => format!("{}: in use by {}", describe_port(port), holder.key()),
            None => format!("{}: free", describe_port(port)),
        });
        let (port, holder) = conflicts.first()?;
        let sentence = format!("Host port {} is in use by {}.", describe_port(port), holder.key());
        Some(PluginExplanation::new(sentence).with_arithmetic(lines.collect()))
    }
}
