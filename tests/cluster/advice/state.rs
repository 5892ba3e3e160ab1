//! What the cluster reports about its pods and workloads. The label `app` of a pod is the name of its workload.

use std::fmt;

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::cluster::harness::ControlPlane;

/// A pod as the API server returns it.
pub struct Pod(Value);

impl Pod {
    /// Returns `namespace/name`.
    pub fn key(&self) -> String {
        format!("{}/{}", text(&self.0["metadata"]["namespace"]), name(&self.0))
    }

    pub fn workload(&self) -> &str {
        text(&self.0["metadata"]["labels"]["app"])
    }

    pub fn has_controller(&self) -> bool {
        self.0["metadata"]["ownerReferences"].is_array()
    }

    pub fn is_of_job(&self) -> bool {
        self.0["metadata"]["ownerReferences"][0]["kind"] == "Job"
    }

    pub fn node(&self) -> &str {
        text(&self.0["spec"]["nodeName"])
    }

    pub fn is_bound(&self) -> bool {
        self.0["spec"]["nodeName"].is_string()
    }

    pub fn is_ready(&self) -> bool {
        condition(&self.0, "Ready")["status"] == "True" && !self.has_succeeded()
    }

    pub fn has_succeeded(&self) -> bool {
        self.0["status"]["phase"] == "Succeeded"
    }

    /// Returns the message of the `PodScheduled` condition, or an empty string.
    pub fn scheduler_message(&self) -> &str {
        text(&condition(&self.0, "PodScheduled")["message"])
    }

    /// Returns whether the pod is starting, terminating or waiting for its preemption victims.
    fn is_in_transition(&self) -> bool {
        let status = &self.0["status"];
        let is_placed = self.is_bound() || status["nominatedNodeName"].is_string();
        self.0["metadata"]["deletionTimestamp"].is_string() || (is_placed && status["phase"] == "Pending")
    }

    fn matches(&self, selector: &Value) -> bool {
        let mut labels = selector["matchLabels"].as_object().into_iter().flatten();
        labels.all(|(key, value)| self.0["metadata"]["labels"][key] == *value)
    }
}

/// The objects of all namespaces. The kinds are listed one after the other, so they can be inconsistent.
pub struct State {
    pub pods: Vec<Pod>,
    deployments: Vec<Value>,
    stateful_sets: Vec<Value>,
    daemon_sets: Vec<Value>,
    jobs: Vec<Value>,
    budgets: Vec<Value>,
    quotas: Vec<Value>,
    nodes: Vec<Value>,
}

impl State {
    pub fn read(cluster: &ControlPlane) -> Self {
        Self {
            deployments: cluster.list("apps/v1", "Deployment", "deployments", None),
            stateful_sets: cluster.list("apps/v1", "StatefulSet", "statefulsets", None),
            daemon_sets: cluster.list("apps/v1", "DaemonSet", "daemonsets", None),
            jobs: cluster.list("batch/v1", "Job", "jobs", None),
            budgets: cluster.list("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets", None),
            quotas: cluster.list("v1", "ResourceQuota", "resourcequotas", None),
            nodes: cluster.list("v1", "Node", "nodes", None),
            pods: cluster.list("v1", "Pod", "pods", None).into_iter().map(Pod).collect(),
        }
    }

    pub fn pods_of<'a>(&'a self, workload: &'a str) -> impl Iterator<Item = &'a Pod> {
        self.pods.iter().filter(move |pod| pod.workload() == workload)
    }

    pub fn has_budget_for(&self, workload: &str) -> bool {
        self.budgets.iter().any(|budget| budget["spec"]["selector"]["matchLabels"]["app"] == workload)
    }

    pub fn n_ready(&self, workload: &str) -> usize {
        self.pods_of(workload).filter(|pod| pod.is_ready()).count()
    }

    /// Returns whether the pod exists. A successor with the same name is a different pod.
    pub fn contains(&self, pod: &Pod) -> bool {
        self.pods.iter().any(|other| other.0["metadata"]["uid"] == pod.0["metadata"]["uid"])
    }

    /// Returns whether the pod's Job has failed, or the index of the pod in it. Ranges of indexes are not read.
    pub fn has_failed_job(&self, pod: &Pod) -> bool {
        let index = &pod.0["metadata"]["annotations"]["batch.kubernetes.io/job-completion-index"];
        self.jobs.iter().filter(|job| name(job) == pod.workload()).any(|job| {
            condition(job, "Failed")["status"] == "True"
                || text(&job["status"]["failedIndexes"]).split(',').any(|failed| index == failed)
        })
    }

    /// Returns each Deployment whose pods the API server rejects: its name, the number of missing pods, and the error.
    pub fn rejections(&self) -> impl Iterator<Item = (&str, usize, &str)> {
        self.deployments.iter().filter_map(|it| {
            let message = condition(it, "ReplicaFailure")["message"].as_str()?;
            let n_missing = count(&it["spec"]["replicas"]).saturating_sub(self.pods_of(name(it)).count());
            Some((name(it), n_missing, message))
        })
    }

    /// Checks that no pod is starting or terminating, and that every controller has reported the current state.
    pub fn check_settled(&self) -> Result<()> {
        for pod in &self.pods {
            ensure!(!pod.is_in_transition(), "pod {} is starting or terminating", pod.key());
        }
        for (objects, ready) in [
            (&self.deployments, "readyReplicas"),
            (&self.stateful_sets, "readyReplicas"),
            (&self.daemon_sets, "numberReady"),
            (&self.budgets, "currentHealthy"),
        ] {
            for object in objects {
                let (selector, status) = (&object["spec"]["selector"], &object["status"]);
                let n_ready = self.pods.iter().filter(|pod| pod.is_ready() && pod.matches(selector)).count();
                let is_current = status["observedGeneration"] == object["metadata"]["generation"]
                    && count(&status[ready]) == n_ready
                    && status["disruptedPods"].is_null();
                ensure!(is_current, "the status of {} is out of date: {status}", name(object));
            }
        }
        for quota in &self.quotas {
            let is_current = quota["status"]["hard"] == quota["spec"]["hard"];
            ensure!(is_current, "the status of quota {} is out of date", name(quota));
        }
        for node in &self.nodes {
            let mut taints = node["spec"]["taints"].as_array().into_iter().flatten();
            let is_tainted = taints.any(|taint| taint["key"] == "node.kubernetes.io/unschedulable");
            let is_cordoned = node["spec"]["unschedulable"] == true;
            ensure!(is_tainted == is_cordoned, "the taints of node {} are out of date", name(node));
        }
        Ok(())
    }

    /// Checks that the cluster has settled, every rollout has finished, and every pod is ready.
    pub fn check_available(&self) -> Result<()> {
        self.check_settled()?;
        for pod in &self.pods {
            ensure!(pod.is_ready() || pod.has_succeeded(), "pod {} is not ready", pod.key());
        }
        let replicas = ["replicas", "updatedReplicas", "availableReplicas"];
        let daemons = ["currentNumberScheduled", "updatedNumberScheduled", "numberAvailable"];
        for (objects, desired, fields) in [
            (&self.deployments, "/spec/replicas", &replicas[..]),
            (&self.stateful_sets, "/spec/replicas", &replicas[..]),
            (&self.daemon_sets, "/status/desiredNumberScheduled", &daemons[..]),
            (&self.jobs, "/spec/parallelism", &["active", "ready"][..]),
        ] {
            for object in objects {
                let (desired, status) = (object.pointer(desired).map_or(0, count), &object["status"]);
                let is_complete = fields.iter().all(|field| count(&status[*field]) == desired);
                ensure!(is_complete, "{} has not rolled out {desired} pods: {status}", name(object));
            }
        }
        Ok(())
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for pod in &self.pods {
            let (phase, node) = (text(&pod.0["status"]["phase"]), text(&pod.0["spec"]["nodeName"]));
            writeln!(f, "pod {} {phase} {node}{}", pod.key(), pod.scheduler_message())?;
        }
        self.rejections().try_for_each(|(name, _, message)| writeln!(f, "deployment {name}: {message}"))
    }
}

/// Returns a string, or an empty one for any other value.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the strings of an array.
pub fn texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().map(text).collect()
}

fn name(object: &Value) -> &str {
    text(&object["metadata"]["name"])
}

/// Returns a count of a status, which omits zeros.
fn count(value: &Value) -> usize {
    value.as_u64().unwrap_or(0) as usize
}

fn condition<'a>(object: &'a Value, kind: &str) -> &'a Value {
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
}
