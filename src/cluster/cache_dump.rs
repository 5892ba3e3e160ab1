//! Logs the scheduler's cache and queues on SIGUSR2, in kube-scheduler's format.

use std::collections::BTreeMap;
use std::io;

use tokio::runtime::Handle;

use schedscope_api::objects::Pod;
use schedscope_scheduler::framework::{NodeInfo, Resource};
use schedscope_scheduler::view::View;

/// A listener for the signal that requests a dump. On Windows there is no such signal.
#[derive(Debug)]
pub struct DumpSignal(#[cfg(unix)] tokio::signal::unix::Signal);

#[cfg(unix)]
impl DumpSignal {
    /// Installs the signal handler.
    ///
    /// # Errors
    /// Returns an error if the handler cannot be installed.
    pub fn listen(runtime: &Handle) -> io::Result<Self> {
        use tokio::signal::unix::{SignalKind, signal};
        let _context = runtime.enter();
        signal(SignalKind::user_defined2()).map(Self)
    }

    /// Waits for the signal. Returns `None` if no more can be received.
    pub async fn next(&mut self) -> Option<()> {
        self.0.recv().await
    }
}

#[cfg(not(unix))]
impl DumpSignal {
    /// Creates a listener that receives nothing.
    ///
    /// # Errors
    /// Never fails on this platform.
    pub fn listen(_runtime: &Handle) -> io::Result<Self> {
        Ok(Self())
    }

    /// Returns `None`.
    pub async fn next(&mut self) -> Option<()> {
        None
    }
}

/// Logs each node with its pods, and the pending pods.
pub fn log(view: &View) {
    let queues = [&view.active_q, &view.backoff_q, &view.unschedulable_pods];
    let pending = || queues.iter().copied().flatten();
    let mut nominated: BTreeMap<&str, Vec<&Pod>> = BTreeMap::new();
    for row in pending() {
        if let Some(node) = &row.nominated_node {
            nominated.entry(node).or_default().push(&row.pod);
        }
    }
    let nominated_to = |node: &NodeInfo| nominated.get(&**node.name()).map_or(&[][..], Vec::as_slice);
    let nodes: Vec<String> = view.nodes.iter().map(|node| node_text(node, nominated_to(node))).collect();
    tracing::info!(target: "live", nodes = nodes.join("\n\n"), "Dump of cached NodeInfo");
    let [active, backoff, unschedulable] = queues.map(Vec::len);
    let summary = format!("activeQ:{active}; backoffQ:{backoff}; unschedulablePods:{unschedulable}");
    let pods: String = pending().map(|row| pod_line(&row.pod)).collect();
    tracing::info!(target: "live", summary, pods, "Dump of scheduling queue");
}

fn node_text(node: &NodeInfo, nominated: &[&Pod]) -> String {
    let mut text = format!(
        "Node name: {}\nDeleted: {}\nRequested Resources: {}\nAllocatable Resources:{}\nScheduled Pods(number: {}):\n",
        node.name(),
        node.node().is_none(),
        resource_text(node.requested()),
        resource_text(node.allocatable()),
        node.pods().len(),
    );
    text.extend(node.pods().iter().map(|info| pod_line(&info.pod)));
    if !nominated.is_empty() {
        text.push_str(&format!("Nominated Pods(number: {}):\n", nominated.len()));
        text.extend(nominated.iter().copied().map(pod_line));
    }
    text
}

fn resource_text(resource: &Resource) -> String {
    let Resource { milli_cpu, memory, ephemeral_storage, allowed_pod_number, scalar_resources } = resource;
    let scalars: Vec<String> = scalar_resources.iter().map(|(name, n)| format!("{name}:{n}")).collect();
    format!(
        "&{{MilliCPU:{milli_cpu} Memory:{memory} EphemeralStorage:{ephemeral_storage} \
         AllowedPodNumber:{allowed_pod_number} ScalarResources:map[{}]}}",
        scalars.join(" ")
    )
}

fn pod_line(pod: &Pod) -> String {
    let metadata = &pod.metadata;
    let status = &pod.status;
    format!(
        "name: {}, namespace: {}, uid: {}, phase: {}, nominated node: {}\n",
        metadata.name, metadata.namespace, metadata.uid, status.phase, status.nominated_node_name
    )
}
