//! HTTP extenders: builds their requests and parses their responses.
//!
//! Follows `pkg/scheduler/extender.go` and `k8s.io/kube-scheduler/extender/v1`. This module does no I/O. A
//! request is an [`ExtenderCall`], which the core emits as an effect and the driver performs. The result
//! comes back as an [`ExtenderResponse`]. The scheduler decides when to call an extender and how to act on the
//! response.

mod json;
mod results;
#[cfg(test)]
mod tests;
mod wire;

pub use json::{JsonError, first_value, is_complete};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::config::v1;
use schedscope_api::objects::{Container, Pod};
use schedscope_api::{Duration, GoDuration, Str, Url, go_quoted};

use super::node_info::NodeInfo;
use super::preemption::Victims;
use super::snapshot::Snapshot;

/// The plugin name that is recorded for rejections by an extender (`framework.ExtenderName`).
pub const EXTENDER_NAME: &str = "Extender";

/// The timeout of a call if none is configured (`DefaultExtenderTimeout`).
pub const DEFAULT_HTTP_TIMEOUT: Duration = Duration::from_secs(5);

/// A configured extender (`HTTPExtender`). An empty verb means that the call is not supported.
#[derive(Clone, Debug, PartialEq)]
pub struct Extender {
    /// The base URL, which also serves as the extender's name.
    pub url_prefix: Url,
    /// The verb for the filter call.
    pub filter_verb: Url,
    /// The verb for the prioritize call.
    pub prioritize_verb: Url,
    /// The verb for the preempt call.
    pub preempt_verb: Url,
    /// The verb for the bind call.
    pub bind_verb: Url,
    /// The multiplier for the extender's scores.
    pub weight: i64,
    /// Whether the extender caches nodes, so that only node names are sent.
    pub node_cache_capable: bool,
    /// The extender is called only for pods that request or limit one of these resources. Empty means all
    /// pods.
    pub managed_resources: BTreeSet<Str>,
    /// Whether scheduling continues when the extender fails.
    pub ignorable: bool,
    /// The timeout of a call.
    pub http_timeout: Duration,
    /// Whether to use TLS even without a certificate authority to verify the server.
    pub enable_https: bool,
    /// The TLS settings.
    pub tls: Option<ExtenderTls>,
}

/// An extender with no verbs and the default timeout.
impl Default for Extender {
    fn default() -> Self {
        Self {
            url_prefix: Url::default(),
            filter_verb: Url::default(),
            prioritize_verb: Url::default(),
            preempt_verb: Url::default(),
            bind_verb: Url::default(),
            weight: 0,
            node_cache_capable: false,
            managed_resources: BTreeSet::new(),
            ignorable: false,
            http_timeout: DEFAULT_HTTP_TIMEOUT,
            enable_https: false,
            tls: None,
        }
    }
}

/// The TLS settings of an extender. Inline data is PEM and takes precedence over the corresponding file.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct ExtenderTls {
    /// Whether to skip verification of the server's certificate.
    pub insecure: bool,
    /// The name expected in the server's certificate, if it differs from the URL's host.
    pub server_name: String,
    /// The path of the client's certificate.
    pub cert_file: String,
    /// The path of the client's key.
    pub key_file: String,
    /// The path of the trusted CA certificates.
    pub ca_file: String,
    /// The client's certificate.
    pub cert_data: Vec<u8>,
    /// The client's key.
    pub key_data: Vec<u8>,
    /// The trusted CA certificates.
    pub ca_data: Vec<u8>,
}

/// The kind of call to an extender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ExtenderVerb {
    /// Filter the nodes.
    Filter,
    /// Score the nodes.
    Prioritize,
    /// Review the preemption candidates and their victims.
    Preempt,
    /// Bind the pod.
    Bind,
}

impl ExtenderVerb {
    /// Returns the name of the kind of call. The verb in the URL comes from the configuration instead.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A request to an extender: a POST with a JSON body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExtenderCall {
    /// The extender's index in the scheduler's list.
    pub extender: usize,
    /// The kind of call.
    pub verb: ExtenderVerb,
    /// The request URL.
    pub url: Url,
    /// The request body.
    pub body: String,
    /// The request timeout.
    pub timeout: Duration,
}

/// The result of a request to an extender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExtenderResponse {
    /// A response.
    Http {
        /// The HTTP status.
        status: u16,
        /// The body.
        body: String,
    },
    /// A transport error, with its message.
    Failed(String),
    /// The driver has not sent the request. The scheduler continues without the extender, even if it is not ignorable.
    Omitted,
}

/// An error from a call to an extender. The messages match kube-scheduler's, except for some of [`JsonError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the fields")]
pub enum ExtenderError {
    /// See [`ExtenderResponse::Omitted`].
    #[error("not called")]
    Omitted,
    /// The extender could not be reached. Holds the transport's message.
    #[error("{0}")]
    Transport(String),
    /// The response has a status other than 200.
    #[error("failed {verb} with extender at URL {url}, code {status}")]
    Status { verb: String, url: String, status: u16 },
    /// The response body is invalid.
    #[error(transparent)]
    Json(#[from] JsonError),
    /// The response reports an error. Holds the extender's message.
    #[error("{0}")]
    Reported(String),
    /// A filter response names a node that was not sent.
    #[error(
        "extender {} claims a filtered node {} which is not found in the input node list",
        go_quoted(extender),
        go_quoted(node)
    )]
    NodeNotSent { extender: String, node: String },
    /// A preempt response names a node that is not in the snapshot.
    #[error("nodeinfo not found for node name {}", go_quoted(.0))]
    NodeNotFound(Str),
    /// A preempt response names a pod that is not on its node. Upstream prints a pointer to a struct with the
    /// UID as its only field, and panics if the pointer is nil.
    #[error(
        "extender: {extender} claims to preempt pod (UID: {}) on node: {node}, but the pod is not found on that node",
        uid.as_ref().map_or("<nil>".to_owned(), |uid| format!("&{{{uid}}}"))
    )]
    VictimNotFound { extender: String, uid: Option<String>, node: Str },
}

/// The result of a filter call.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct ExtenderFilterResult {
    /// The nodes that passed. Those returned as full objects are new entries without pods.
    pub nodes: Vec<Arc<NodeInfo>>,
    /// The rejected nodes, with the reason.
    pub failed: BTreeMap<Str, String>,
    /// The rejected nodes on which preemption would not help, with the reason.
    pub failed_and_unresolvable: BTreeMap<Str, String>,
}

impl Extender {
    /// Builds all configured extenders in call order, with ignorable ones last.
    pub fn all_from_config(configured: &[v1::Extender]) -> Vec<Self> {
        let mut extenders: Vec<Self> = configured.iter().map(Self::from_config).collect();
        extenders.sort_by_key(|extender| extender.ignorable);
        extenders
    }

    /// Builds one extender from its configuration.
    pub fn from_config(configured: &v1::Extender) -> Self {
        Self {
            url_prefix: configured.url_prefix.clone(),
            filter_verb: configured.filter_verb.clone(),
            prioritize_verb: configured.prioritize_verb.clone(),
            preempt_verb: configured.preempt_verb.clone(),
            bind_verb: configured.bind_verb.clone(),
            weight: configured.weight,
            node_cache_capable: configured.node_cache_capable,
            managed_resources: configured
                .managed_resources
                .iter()
                .map(|resource| Str::from(resource.name.as_str()))
                .collect(),
            ignorable: configured.ignorable,
            http_timeout: http_timeout(configured.http_timeout),
            enable_https: configured.enable_https,
            tls: configured.tls_config.as_ref().map(|tls| ExtenderTls {
                insecure: tls.insecure,
                server_name: tls.server_name.clone(),
                cert_file: tls.cert_file.clone(),
                key_file: tls.key_file.clone(),
                ca_file: tls.ca_file.clone(),
                cert_data: tls.cert_data.0.clone(),
                key_data: tls.key_data.0.clone(),
                ca_data: tls.ca_data.0.clone(),
            }),
        }
    }

    /// Returns the name used in messages: the redacted URL prefix.
    pub fn name(&self) -> &str {
        // DIVERGES: kube-scheduler hides only the password of an extender's URL, and only in transport errors; here every
        // message hides the password and the query.
        self.url_prefix.redacted()
    }

    /// Returns whether the extender filters nodes.
    pub const fn is_filter(&self) -> bool {
        !self.filter_verb.is_empty()
    }

    /// Returns whether the extender scores nodes.
    pub const fn is_prioritizer(&self) -> bool {
        !self.prioritize_verb.is_empty()
    }

    /// Returns whether the extender binds pods.
    pub const fn is_binder(&self) -> bool {
        !self.bind_verb.is_empty()
    }

    /// Returns whether the extender takes part in preemption.
    pub const fn supports_preemption(&self) -> bool {
        !self.preempt_verb.is_empty()
    }

    /// Returns whether scheduling continues without the extender after this error.
    pub(crate) const fn is_skipped_after(&self, error: &ExtenderError) -> bool {
        self.ignorable || matches!(error, ExtenderError::Omitted)
    }

    /// Returns whether the extender applies to a pod: it has no managed resources, or a container lists one
    /// of them at any amount.
    pub fn is_interested(&self, pod: &Pod) -> bool {
        let uses_managed_resource = |container: &Container| {
            let resources = &container.resources;
            resources
                .requests
                .keys()
                .chain(resources.limits.keys())
                .any(|r| self.managed_resources.contains(r))
        };
        self.managed_resources.is_empty()
            || pod.spec.containers.iter().chain(&pod.spec.init_containers).any(uses_managed_resource)
    }

    /// Builds the filter request.
    pub fn filter_call(&self, index: usize, pod: &Pod, nodes: &[Arc<NodeInfo>]) -> ExtenderCall {
        self.call(index, ExtenderVerb::Filter, wire::nodes(pod, nodes, self.node_cache_capable))
    }

    /// Parses the response to [`Extender::filter_call`]. `nodes` are the nodes that were sent.
    ///
    /// # Errors
    /// Returns an error if the call failed, or if the response is invalid, reports an error or names a node
    /// that was not sent.
    pub fn filter_response(
        &self,
        response: &ExtenderResponse,
        nodes: &[Arc<NodeInfo>],
    ) -> Result<ExtenderFilterResult, ExtenderError> {
        let result: results::Filter = json::decode(self.body(ExtenderVerb::Filter, response)?)?;
        if !result.error.is_empty() {
            return Err(ExtenderError::Reported(result.error));
        }

        let passed = match (result.node_names, result.nodes) {
            (Some(names), _) if self.node_cache_capable => {
                let mut passed = Vec::new();
                for name in names {
                    let Some(node) = nodes.iter().find(|node| node.name().as_ref() == name) else {
                        return Err(ExtenderError::NodeNotSent {
                            extender: self.name().to_owned(),
                            node: name,
                        });
                    };
                    passed.push(Arc::clone(node));
                }
                passed
            }
            (_, Some(list)) => {
                list.items.into_iter().map(|node| Arc::new(NodeInfo::with_node(Arc::new(node)))).collect()
            }
            (_, None) => Vec::new(),
        };

        Ok(ExtenderFilterResult {
            nodes: passed,
            failed: result.failed_nodes,
            failed_and_unresolvable: result.failed_and_unresolvable_nodes,
        })
    }

    /// Builds the prioritize request.
    pub fn prioritize_call(&self, index: usize, pod: &Pod, nodes: &[Arc<NodeInfo>]) -> ExtenderCall {
        self.call(index, ExtenderVerb::Prioritize, wire::nodes(pod, nodes, self.node_cache_capable))
    }

    /// Parses the response to [`Extender::prioritize_call`] into hosts and unweighted scores, as received.
    ///
    /// # Errors
    /// Returns an error if the call failed or the response is invalid.
    pub fn prioritize_response(&self, response: &ExtenderResponse) -> Result<Vec<(Str, i64)>, ExtenderError> {
        let list: Vec<results::HostPriority> = json::decode(self.body(ExtenderVerb::Prioritize, response)?)?;
        Ok(list.into_iter().map(|entry| (entry.host, entry.score)).collect())
    }

    /// Builds the preempt request from the candidate nodes and their victims.
    pub fn preempt_call(&self, index: usize, pod: &Pod, victims: &BTreeMap<Str, Victims>) -> ExtenderCall {
        self.call(index, ExtenderVerb::Preempt, wire::victims(pod, victims, self.node_cache_capable))
    }

    /// Parses the response to [`Extender::preempt_call`]. The victims are looked up on the nodes of the
    /// snapshot.
    ///
    /// # Errors
    /// Returns an error if the call failed, or if the response is invalid or names a node or pod that is not
    /// in the snapshot.
    pub fn preempt_response(
        &self,
        response: &ExtenderResponse,
        snapshot: &Snapshot,
    ) -> Result<BTreeMap<Str, Victims>, ExtenderError> {
        let result: results::Preemption = json::decode(self.body(ExtenderVerb::Preempt, response)?)?;

        let mut candidates = BTreeMap::new();
        for (node_name, meta) in result.node_name_to_meta_victims {
            let Some(node) = snapshot.get(&node_name) else {
                return Err(ExtenderError::NodeNotFound(node_name));
            };

            let mut victims = Victims { num_pdb_violations: meta.num_pdb_violations, ..Victims::default() };
            for meta_pod in meta.pods {
                let uid = meta_pod.as_ref().map(|pod| pod.uid.as_str());
                let Some(pod) = node.pods().iter().find(|pod| Some(pod.uid().as_ref()) == uid) else {
                    return Err(ExtenderError::VictimNotFound {
                        extender: self.url_prefix.to_string(),
                        uid: uid.map(str::to_owned),
                        node: node_name,
                    });
                };
                victims.pods.push(pod.clone());
            }
            candidates.insert(node_name, victims);
        }
        Ok(candidates)
    }

    /// Builds the request to bind the pod to the node.
    pub fn bind_call(&self, index: usize, pod: &Pod, node: &Str) -> ExtenderCall {
        self.call(index, ExtenderVerb::Bind, wire::bind(pod, node))
    }

    /// Parses the response to [`Extender::bind_call`].
    ///
    /// # Errors
    /// Returns an error if the call failed, or if the response is invalid or reports an error.
    pub fn bind_response(&self, response: &ExtenderResponse) -> Result<(), ExtenderError> {
        let results::Binding { error } = json::decode(self.body(ExtenderVerb::Bind, response)?)?;
        if error.is_empty() { Ok(()) } else { Err(ExtenderError::Reported(error)) }
    }

    /// Returns the configured verb for a kind of call.
    fn verb(&self, verb: ExtenderVerb) -> &Url {
        match verb {
            ExtenderVerb::Filter => &self.filter_verb,
            ExtenderVerb::Prioritize => &self.prioritize_verb,
            ExtenderVerb::Preempt => &self.preempt_verb,
            ExtenderVerb::Bind => &self.bind_verb,
        }
    }

    fn url(&self, verb: ExtenderVerb) -> Url {
        self.url_prefix.join(self.verb(verb))
    }

    fn call(&self, extender: usize, verb: ExtenderVerb, body: String) -> ExtenderCall {
        ExtenderCall { extender, verb, url: self.url(verb), body, timeout: self.http_timeout }
    }

    /// Returns the body of a 200 response.
    fn body<'a>(&self, verb: ExtenderVerb, response: &'a ExtenderResponse) -> Result<&'a str, ExtenderError> {
        match response {
            ExtenderResponse::Http { status: 200, body } => Ok(body),
            ExtenderResponse::Http { status, .. } => Err(ExtenderError::Status {
                verb: self.verb(verb).to_string(),
                url: self.url(verb).to_string(),
                status: *status,
            }),
            ExtenderResponse::Failed(text) => Err(ExtenderError::Transport(text.clone())),
            ExtenderResponse::Omitted => Err(ExtenderError::Omitted),
        }
    }
}

/// Converts the configured timeout. Zero selects the default, and a negative value disables the timeout.
fn http_timeout(configured: GoDuration) -> Duration {
    match configured.0 {
        0 => DEFAULT_HTTP_TIMEOUT,
        nanos => u64::try_from(nanos).map_or(Duration::MAX, Duration::from_nanos),
    }
}
