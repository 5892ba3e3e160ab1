//! Decodes the bodies of extender responses.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::go_json::{self, GoType, JsonError};
use super::schema;
use schedscope_api::Str;
use schedscope_api::objects::Node;

/// `ExtenderFilterResult`.
#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Filter {
    pub nodes: Option<NodeList>,
    pub node_names: Option<Vec<String>>,
    pub failed_nodes: Option<BTreeMap<Str, String>>,
    pub failed_and_unresolvable_nodes: Option<BTreeMap<Str, String>>,
    pub error: String,
}

#[derive(Deserialize)]
pub(super) struct NodeList {
    pub items: Option<Vec<Node>>,
}

/// `HostPriority`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct HostPriority {
    host: Str,
    score: Option<i64>,
}

/// `ExtenderPreemptionResult`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Preemption {
    node_name_to_meta_victims: Option<BTreeMap<Str, Option<MetaVictims>>>,
}

/// `MetaVictims`.
#[derive(Deserialize, Default)]
pub(super) struct MetaVictims {
    #[serde(rename = "Pods")]
    pub pods: Option<Vec<Option<MetaPod>>>,
    #[serde(rename = "NumPDBViolations")]
    pub num_pdb_violations: Option<i64>,
}

/// `MetaPod`.
#[derive(Deserialize)]
pub(super) struct MetaPod {
    #[serde(rename = "UID")]
    pub uid: String,
}

/// `ExtenderBindingResult`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Binding {
    error: String,
}

/// Decodes an `ExtenderFilterResult`.
pub(super) fn filter(body: &str) -> Result<Filter, JsonError> {
    Ok(read::<Option<Filter>>(body, &schema::FILTER_RESULT)?.unwrap_or_default())
}

/// Decodes a `HostPriorityList`.
pub(super) fn prioritize(body: &str) -> Result<Vec<(Str, i64)>, JsonError> {
    let list = read::<Option<Vec<HostPriority>>>(body, &schema::HOST_PRIORITY_LIST)?.unwrap_or_default();
    Ok(list.into_iter().map(|entry| (entry.host, entry.score.unwrap_or(0))).collect())
}

/// Decodes an `ExtenderPreemptionResult`. A null candidate is treated as one without victims.
pub(super) fn preempt(body: &str) -> Result<BTreeMap<Str, MetaVictims>, JsonError> {
    let result = read::<Option<Preemption>>(body, &schema::PREEMPTION_RESULT)?;
    let candidates = result.and_then(|result| result.node_name_to_meta_victims).unwrap_or_default();
    Ok(candidates.into_iter().map(|(node, victims)| (node, victims.unwrap_or_default())).collect())
}

/// Decodes an `ExtenderBindingResult` and returns its error message, which is empty on success.
pub(super) fn bind(body: &str) -> Result<String, JsonError> {
    Ok(read::<Option<Binding>>(body, &schema::BINDING_RESULT)?.map(|result| result.error).unwrap_or_default())
}

fn read<T: DeserializeOwned>(body: &str, ty: &GoType) -> Result<T, JsonError> {
    serde_json::from_value(go_json::decode(body, ty)?)
        .map_err(|error| JsonError::Projection(error.to_string()))
}
