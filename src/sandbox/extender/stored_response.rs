//! Extender responses that are stored with their requests, so that an operation can be repeated without calls.

use std::sync::Arc;

use serde::Deserialize;

use schedscope_api::digest::Digest;
use schedscope_scheduler::framework::extender::{ExtenderCall, ExtenderResponse};

/// An extender response and the request that it belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredResponse {
    /// The request.
    pub request: RequestKey,
    /// The extender's response.
    pub response: ExtenderResponse,
}

/// Identifies an extender request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestKey {
    /// Digest of the request's URL and body.
    pub digest: u64,
    /// The request's URL and the pod's namespace and name.
    pub url_and_pod: Arc<str>,
}

#[derive(Deserialize, Default)]
struct Body {
    #[serde(rename = "Pod", alias = "pod")]
    pod: Option<BodyPod>,
    #[serde(rename = "PodName", alias = "podName", default)]
    name: String,
    #[serde(rename = "PodNamespace", alias = "podNamespace", default)]
    namespace: String,
}

#[derive(Deserialize)]
struct BodyPod {
    metadata: BodyMetadata,
}

#[derive(Deserialize)]
struct BodyMetadata {
    #[serde(default)]
    name: String,
    #[serde(default)]
    namespace: String,
}

impl RequestKey {
    /// Computes the key of a call.
    pub fn new(call: &ExtenderCall) -> Self {
        let mut digest = Digest::new();
        digest.str(call.url.redacted());
        digest.str(&call.body);
        let body: Body = serde_json::from_str(&call.body).unwrap_or_default();
        let (namespace, name) = match body.pod {
            Some(pod) => (pod.metadata.namespace, pod.metadata.name),
            None => (body.namespace, body.name),
        };
        Self { digest: digest.finish(), url_and_pod: format!("{} {namespace}/{name}", call.url).into() }
    }
}
