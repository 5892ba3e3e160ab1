//! The status that cluster-autoscaler writes to a ConfigMap: YAML since v1.30, and text before.

use serde::{Deserialize, Deserializer, Serialize};

use super::node_group::{Autoscaler, Fault, GroupId, NodeGroup};
use crate::Time;
use crate::manifest::value::Document;
use crate::objects::nullable;
use crate::url::mask_urls;

/// The name of the ConfigMap. The status is its key `status`.
pub const STATUS_CONFIG_MAP: &str = "cluster-autoscaler-status";
/// The start of the text format.
const TEXT_HEADER: &str = "Cluster-autoscaler status at ";

/// A status in neither format. The error quotes nothing, because the text may hold anything.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("data.status of the ConfigMap {STATUS_CONFIG_MAP} has an unknown format")]
pub struct StatusError;

/// The fields of the status that are read. It serializes to a subset of the YAML format.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Status {
    time: String,
    cluster_wide: Group,
    #[serde(deserialize_with = "nullable")]
    node_groups: Vec<Group>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Group {
    name: String,
    health: Health,
    scale_up: ScaleUp,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Health {
    status: State,
    node_counts: NodeCounts,
    cloud_provider_target: u32,
    min_size: u32,
    max_size: Option<u32>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct NodeCounts {
    registered: Registered,
    long_unregistered: u32,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Registered {
    total: u32,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ScaleUp {
    status: State,
    backoff_info: BackoffInfo,
    #[serde(deserialize_with = "lenient_time", skip_serializing_if = "Option::is_none")]
    last_transition_time: Option<Time>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct BackoffInfo {
    error_code: String,
    error_message: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum State {
    InProgress,
    Backoff,
    Unhealthy,
    #[default]
    #[serde(other)]
    Normal,
}

/// Returns a group's name without the path that GCE and Cluster API put before it.
pub fn short_name(group: &str) -> &str {
    group.rsplit('/').next().unwrap_or(group)
}

impl Status {
    /// Parses either format.
    ///
    /// # Errors
    /// Returns an error if the text is in neither.
    pub fn parse(text: &str) -> Result<Self, StatusError> {
        let mut status = match text.trim_start().strip_prefix(TEXT_HEADER) {
            Some(rest) => Self::from_text(rest),
            None => {
                let document = Document::read(text).map_err(|_| StatusError)?;
                Self::deserialize(document.root.to_json()).map_err(|_| StatusError)?
            }
        };
        for group in &mut status.node_groups {
            group.name = short_name(&group.name).to_owned();
            let message = &mut group.scale_up.backoff_info.error_message;
            *message = mask_urls(message).into_owned();
        }
        if status.time.is_empty() && status.node_groups.is_empty() { Err(StatusError) } else { Ok(status) }
    }

    fn from_text(text: &str) -> Self {
        let mut lines = text.lines();
        let mut status = Self { time: lines.next().unwrap_or_default().to_owned(), ..Self::default() };
        // The times are on lines of their own, below the condition that they belong to.
        let mut condition = "";

        for (field, value) in lines.filter_map(|line| line.trim().split_once(':')) {
            if !field.ends_with("Time") {
                condition = field;
            }

            let words = || value.split([' ', '(', ')', ',']).filter(|word| !word.is_empty());
            let number = |name: &str| words().find_map(|word| word.strip_prefix(name)?.parse().ok());
            let state = State::deserialize(serde_json::Value::from(words().next())).unwrap_or_default();
            let group = status.node_groups.last_mut().unwrap_or(&mut status.cluster_wide);
            match field {
                "Name" => status.node_groups.push(Group { name: value.trim().into(), ..Group::default() }),
                "ScaleUp" => group.scale_up.status = state,
                "LastTransitionTime" if condition == "ScaleUp" => {
                    group.scale_up.last_transition_time = parse_go_time(value.trim());
                }
                "Health" => {
                    let health = &mut group.health;
                    health.status = state;
                    health.node_counts.registered.total = number("registered=").unwrap_or_default();
                    health.node_counts.long_unregistered = number("longUnregistered=").unwrap_or_default();
                    health.cloud_provider_target = number("cloudProviderTarget=").unwrap_or_default();
                    health.min_size = number("minSize=").unwrap_or_default();
                    health.max_size = number("maxSize=");
                }
                _ => {}
            }
        }
        status
    }

    /// Removes the cloud provider's messages, which can contain credentials.
    pub fn remove_messages(&mut self) {
        self.node_groups.iter_mut().for_each(|group| group.scale_up.backoff_info.error_message.clear());
    }

    /// Returns the names and error codes, so that they can be redacted.
    pub fn names_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.node_groups.iter_mut().flat_map(|it| [&mut it.name, &mut it.scale_up.backoff_info.error_code])
    }

    /// Returns the groups in a text. If it has none or is invalid, one unnamed group says so.
    pub(crate) fn groups_in(text: &str) -> Vec<NodeGroup> {
        let unnamed = GroupId { autoscaler: Autoscaler::ClusterAutoscaler, name: "".into() };
        match Self::parse(text) {
            Err(error) => vec![NodeGroup::faulty(unnamed, Fault::Invalid(error.to_string()))],
            Ok(status) if status.node_groups.is_empty() => vec![NodeGroup::faulty(unnamed, Fault::NoStatus)],
            Ok(status) => status.node_groups.iter().map(|group| status.convert(group)).collect(),
        }
    }

    fn convert(&self, Group { name, health, scale_up }: &Group) -> NodeGroup {
        let mut group = NodeGroup::default();
        group.metadata.name = name.as_str().into();
        group.spec.min = health.min_size;
        group.spec.max = health.max_size.unwrap_or_default();
        group.status.target_size = health.cloud_provider_target;
        group.status.n_registered = health.node_counts.registered.total;
        group.status.is_growing = scale_up.status == State::InProgress;
        group.status.growing_since = scale_up.last_transition_time.filter(|_| group.status.is_growing);
        group.status.n_long_unregistered = health.node_counts.long_unregistered;
        group.status.updated = parse_go_time(&self.time);

        let BackoffInfo { error_code: code, error_message: message } = &scale_up.backoff_info;
        group.status.fault = if health.max_size.is_none() {
            Some(Fault::Invalid("its status has no maxSize".to_owned()))
        } else if scale_up.status == State::Backoff {
            Some(Fault::Backoff { code: code.clone(), message: message.clone() })
        } else {
            let states = [health.status, scale_up.status, self.cluster_wide.health.status];
            states.contains(&State::Unhealthy).then_some(Fault::Unhealthy)
        };
        group
    }
}

/// Parses a time in Go's default format, such as `2023-12-20 10:52:04.5 +0000 UTC`.
fn parse_go_time(text: &str) -> Option<Time> {
    let mut parts = text.split(' ');
    let date = parts.next()?;
    let time = parts.next()?;
    let (hours, minutes) = parts.next()?.split_at_checked(3)?;

    Time::parse_rfc3339(&format!("{date}T{time}{hours}:{minutes}"))
}

/// The rest of a status is useful without a valid time.
fn lenient_time<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Time>, D::Error> {
    let value = serde_json::Value::deserialize(deserializer)?;
    Ok(value.as_str().and_then(Time::parse_rfc3339))
}
