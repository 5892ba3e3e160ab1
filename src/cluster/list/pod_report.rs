//! Follows what `kubectl describe` shows of one pod's trouble: the states of its containers, and its Events.

use kube::Client;
use serde_json::Value;

use schedscope_api::reported::normalize_message;
use schedscope_api::{NamespacedName, Time};

use super::RequestError;
use super::replica::Replica;
use super::rows::{EventRow, event_row, text};
use crate::watch::Collection;

/// How a container has ended. Its message is left out, because that is often the end of the container's log.
#[derive(Clone, Debug)]
pub struct Termination {
    /// The reason, such as `OOMKilled`. It can be empty.
    pub reason: String,
    /// The exit code.
    pub exit_code: i64,
    /// When it ended.
    pub at: Option<Time>,
}

/// The state of a container.
#[derive(Clone, Debug)]
pub enum ContainerState {
    /// It has not started, or waits for a restart.
    Waiting {
        /// The reason, such as `CrashLoopBackOff`. It can be empty.
        reason: String,
        /// The message, without the credentials in URLs.
        message: String,
    },
    /// It runs.
    Running {
        /// When it started.
        since: Option<Time>,
    },
    /// It has ended.
    Terminated(Termination),
}

/// What the kubelet reports of a container.
#[derive(Clone, Debug)]
pub struct ContainerReport {
    /// Its name.
    pub name: String,
    /// Whether it is an init container or a sidecar.
    pub is_init: bool,
    /// Whether it is ready.
    pub is_ready: bool,
    /// How often it has been restarted.
    pub n_restarts: u64,
    /// Its present state.
    pub state: ContainerState,
    /// How its previous run has ended.
    pub last_termination: Option<Termination>,
}

/// The containers and Events of a pod.
#[derive(Debug)]
pub struct PodReport {
    /// The containers that have a status, init containers first.
    pub containers: Vec<ContainerReport>,
    /// The Events, newest first. A user who may read the pod may not be allowed to read these.
    pub events: Result<Vec<EventRow>, RequestError>,
}

/// Watches one pod and its Events, until it is dropped.
pub struct PodFollower {
    /// Each object is stored with the UID of its pod, because a StatefulSet reuses names.
    pod: Replica<(String, Vec<ContainerReport>)>,
    events: Replica<(String, EventRow)>,
}

impl std::fmt::Debug for PodFollower {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PodFollower")
    }
}

impl PodFollower {
    /// Starts the watches. They need the verbs `list` and `watch`, and not `get`.
    pub fn start(client: &Client, pod: &NamespacedName) -> Self {
        let collection =
            |resource, selector: String| Collection::new("v1", Some(&pod.namespace), resource, &selector);
        let pods = collection("pods", format!("metadata.name={}", pod.name));
        let events =
            collection("events", format!("involvedObject.kind=Pod,involvedObject.name={}", pod.name));
        Self {
            pod: Replica::start(client, pods, |pod| {
                Some((text(&pod["metadata"]["uid"]).into(), containers(&pod)))
            }),
            events: Replica::start(client, events, |it| {
                Some((text(&it["involvedObject"]["uid"]).into(), event_row(&it)))
            }),
        }
    }

    /// Returns the present state. A pod that was deleted has only its Events.
    ///
    /// # Errors
    /// Returns an error if the pod cannot be read.
    pub async fn report(&mut self) -> Result<PodReport, RequestError> {
        let (uid, containers) = self.pod.objects().await?.pop().unwrap_or_default();
        let events = self.events.objects().await.map(|all| {
            let own = all.into_iter().filter(|(of, _)| uid.is_empty() || of.is_empty() || *of == uid);
            let mut events: Vec<EventRow> = own.map(|(_, event)| event).collect();
            events.sort_by_key(|event| event.at);
            events.reverse();
            events
        });
        Ok(PodReport { containers, events })
    }

    /// Waits until the last report is outdated.
    pub async fn changed(&mut self) {
        tokio::select! {
            () = self.pod.changed() => {}
            () = self.events.changed() => {}
        }
    }
}

fn containers(pod: &Value) -> Vec<ContainerReport> {
    let statuses = |field: &str, is_init| {
        pod["status"][field].as_array().into_iter().flatten().map(move |status| ContainerReport {
            name: text(&status["name"]).to_owned(),
            is_init,
            is_ready: status["ready"] == true,
            n_restarts: status["restartCount"].as_u64().unwrap_or_default(),
            state: state_of(&status["state"]),
            last_termination: termination(&status["lastState"]),
        })
    };
    statuses("initContainerStatuses", true).chain(statuses("containerStatuses", false)).collect()
}

fn state_of(state: &Value) -> ContainerState {
    match (termination(state), state.get("running")) {
        (Some(termination), _) => ContainerState::Terminated(termination),
        (None, Some(running)) => {
            ContainerState::Running { since: Time::parse_rfc3339(text(&running["startedAt"])) }
        }
        (None, None) => ContainerState::Waiting {
            reason: text(&state["waiting"]["reason"]).to_owned(),
            message: normalize_message(text(&state["waiting"]["message"])),
        },
    }
}

fn termination(state: &Value) -> Option<Termination> {
    let terminated = state.get("terminated")?;
    Some(Termination {
        reason: text(&terminated["reason"]).to_owned(),
        exit_code: terminated["exitCode"].as_i64().unwrap_or_default(),
        at: Time::parse_rfc3339(text(&terminated["finishedAt"])),
    })
}
