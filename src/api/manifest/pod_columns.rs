//! Sums up the states of a pod's containers as `kubectl get pods` does.

use serde::Deserialize;

use super::decode::Decoder;
use super::facts::{is_sidecar, last_termination, start_error};
use super::tree::{Node, get_path, items, text_at};
use crate::finished_pod::{FinalStatus, PodFailure, leading_name};
use crate::inventory::{ContainerProgress, FailingContainer, PodColumns};
use crate::objects::Pod;

struct ContainerState {
    is_sidecar: bool,
    is_ready: bool,
    /// Whether the next init container may start.
    is_done: bool,
    has_failed: bool,
    restarts: u32,
    /// Why the container does not run.
    reason: Option<String>,
}

fn field<T: for<'de> Deserialize<'de>>(nodes: &[Node<'_>], map: usize, path: &[&str]) -> Option<T> {
    T::deserialize(Decoder::new(nodes, get_path(nodes, map, path)?)).ok()
}

fn states(nodes: &[Node<'_>], root: usize, list: &str) -> Vec<ContainerState> {
    let state = |status: usize| {
        let exit_code: Option<i32> = field(nodes, status, &["state", "terminated", "exitCode"]);
        let reason = |state| text_at(nodes, status, &["state", state, "reason"]).map(str::to_owned);
        let is_sidecar = is_sidecar(nodes, root, status);
        ContainerState {
            is_sidecar,
            is_ready: field(nodes, status, &["ready"]) == Some(true),
            is_done: exit_code == Some(0) || is_sidecar && field(nodes, status, &["started"]) == Some(true),
            has_failed: exit_code.is_some_and(|it| it != 0),
            restarts: field(nodes, status, &["restartCount"]).unwrap_or(0),
            reason: reason("waiting")
                .or(reason("terminated"))
                .or(exit_code.map(|it| format!("ExitCode:{it}"))),
        }
    };

    get_path(nodes, root, &["status", list]).into_iter().flat_map(|it| items(nodes, it)).map(state).collect()
}

/// Returns the columns of a pod, unless its phase and its Ready condition already imply them.
pub(super) fn read(nodes: &[Node<'_>], root: usize, pod: &Pod) -> Option<PodColumns> {
    let [init, main] = ["initContainerStatuses", "containerStatuses"].map(|list| states(nodes, root, list));
    let holds = |condition| pod.condition(condition).is_some_and(|it| it.status == "True");
    let pod_reason = text_at(nodes, root, &["status", "reason"]);
    let is_routine = |it: &ContainerState| it.restarts == 0 && it.is_ready && holds("Ready");
    if pod_reason.is_none() && init.iter().chain(&main).all(is_routine) {
        return None;
    }

    let lasting = || init.iter().filter(|it| it.is_sidecar).chain(&main);
    let unfinished = init.iter().position(|it| !it.is_done);
    let is_initializing = unfinished.is_some() && !holds("Initialized");
    let stopped = if is_initializing { None } else { main.iter().find_map(|it| it.reason.as_deref()) };
    let failure = main.iter().filter(|it| it.has_failed).find_map(|it| it.reason.as_deref());

    let status = match (stopped, unfinished) {
        (Some("Completed"), _) => match (main.iter().any(|it| it.is_ready), holds("Ready")) {
            (true, true) => String::from("Running"),
            (true, false) => failure.unwrap_or("NotReady").to_owned(),
            (false, _) => failure.unwrap_or("Completed").to_owned(),
        },
        (Some(reason), _) => reason.to_owned(),
        (None, Some(n_done)) => match init[n_done].reason.as_deref() {
            None | Some("PodInitializing") => format!("Init:{n_done}/{}", pod.spec.init_containers.len()),
            Some(reason) => format!("Init:{reason}"),
        },
        (None, None) => pod_reason.unwrap_or(&pod.status.phase).to_owned(),
    };

    let counted: Vec<_> = if is_initializing { init.iter().collect() } else { lasting().collect() };
    let n_ready = lasting().filter(|it| it.is_ready).count();
    Some(PodColumns {
        uid: pod.uid().clone(),
        ready: format!("{n_ready}/{}", pod.n_lasting_containers()).into(),
        status: status.into(),
        restarts: counted.iter().map(|it| it.restarts).fold(0, u32::saturating_add),
        unstarted_container: statuses(nodes, root)
            .find(|status| start_error(nodes, *status).is_some())
            .and_then(|status| text_at(nodes, status, &["name"]))
            .map(leading_name),
        failing_container: (pod.status.phase == "Running").then(|| failing_container(nodes, root)).flatten(),
    })
}

/// Returns the container or sidecar that is furthest from being ready. The others often wait for it.
fn failing_container(nodes: &[Node<'_>], root: usize) -> Option<FailingContainer> {
    let list = |name| get_path(nodes, root, &["status", name]).into_iter().flat_map(|it| items(nodes, it));
    let sidecars = list("initContainerStatuses").filter(|it| is_sidecar(nodes, root, *it));

    let read = |status: usize| {
        let is_running = get_path(nodes, status, &["state", "running"]).is_some();
        let progress = match field(nodes, status, &["started"]) {
            _ if !is_running => ContainerProgress::NotRunning,
            Some(false) => ContainerProgress::StartupProbe,
            _ => ContainerProgress::ReadinessProbe,
        };
        let name = leading_name(text_at(nodes, status, &["name"])?);
        Some(FailingContainer { name, progress, last_termination: last_termination(nodes, status) })
    };
    let unready =
        sidecars.chain(list("containerStatuses")).filter(|it| field(nodes, *it, &["ready"]) == Some(false));
    unready.filter_map(read).min_by_key(|it| it.progress)
}

/// Returns the statuses of the init containers, followed by those of the other containers.
fn statuses(nodes: &[Node<'_>], root: usize) -> impl Iterator<Item = usize> {
    let lists =
        ["initContainerStatuses", "containerStatuses"].map(|list| get_path(nodes, root, &["status", list]));
    lists.into_iter().flatten().flat_map(move |list| items(nodes, list))
}

/// Reads what the status of a finished pod states about its end.
pub(super) fn read_final_status(nodes: &[Node<'_>], root: usize) -> FinalStatus {
    let failure = |status: usize| {
        let terminated = get_path(nodes, status, &["state", "terminated"])?;
        Some(PodFailure::Container {
            name: leading_name(text_at(nodes, status, &["name"])?),
            reason: leading_name(text_at(nodes, terminated, &["reason"]).unwrap_or("Error")),
            exit_code: field(nodes, terminated, &["exitCode"]).filter(|code| *code != 0)?,
        })
    };

    FinalStatus {
        reason: text_at(nodes, root, &["status", "reason"]).unwrap_or_default().into(),
        message: text_at(nodes, root, &["status", "message"]).unwrap_or_default().to_owned(),
        // A sidecar is killed because the other containers have ended.
        failed_container: statuses(nodes, root).filter(|it| !is_sidecar(nodes, root, *it)).find_map(failure),
    }
}
