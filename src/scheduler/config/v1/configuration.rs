//! The API types of the configuration, its profiles and its extenders.

use serde_json::{Map, Value, json};

use super::args::PluginArgs;
use super::{API_VERSION, KIND};
use crate::config::decode::{Bytes, Decode, DecodeErrors, Encode, Fields, Path, object};
use crate::config::plugins::Plugins;
use schedscope_api::Url;
use schedscope_api::go_text::GoDuration;
use schedscope_api::manifest::value::Node;

object! {
    /// The file that kube-scheduler reads with `--config` (`kubescheduler.config.k8s.io/v1`).
    pub struct KubeSchedulerConfiguration {
        /// Number of nodes evaluated in parallel.
        pub parallelism: Option<i32> = "parallelism" empty,
        /// The leader election settings.
        pub leader_election: LeaderElectionConfiguration = "leaderElection" always,
        /// The settings of the API server client.
        pub client_connection: ClientConnectionConfiguration = "clientConnection" always,
        /// Whether profiling is enabled.
        pub enable_profiling: Option<bool> = "enableProfiling" empty,
        /// Whether lock contention profiling is enabled.
        pub enable_contention_profiling: Option<bool> = "enableContentionProfiling" empty,
        /// The percentage of all nodes that, once found feasible, ends the search. 0 adapts to the cluster
        /// size.
        pub percentage_of_nodes_to_score: Option<i32> = "percentageOfNodesToScore" empty,
        /// The percentage of a pod group's placements that, once found feasible, ends the search.
        pub percentage_of_placements_to_score: Option<i32> = "percentageOfPlacementsToScore" empty with PlacementFeasible,
        /// The backoff after the first failed attempt, in seconds.
        pub pod_initial_backoff_seconds: Option<i64> = "podInitialBackoffSeconds" empty,
        /// The maximum backoff, in seconds.
        pub pod_max_backoff_seconds: Option<i64> = "podMaxBackoffSeconds" empty,
        /// The profiles.
        pub profiles: Vec<KubeSchedulerProfile> = "profiles" empty,
        /// The HTTP extenders, shared by all profiles.
        pub extenders: Vec<Extender> = "extenders" empty,
        /// Whether caches are filled only after the scheduler becomes the leader.
        pub delay_cache_until_active: bool = "delayCacheUntilActive" empty,
    }
}

impl KubeSchedulerConfiguration {
    /// Encodes the configuration as JSON, with `apiVersion` and `kind`. Inline TLS keys are redacted.
    pub fn to_document(&self) -> Value {
        let mut document = self.encode();
        let extenders = document.get_mut("extenders").and_then(Value::as_array_mut);
        for key in extenders.into_iter().flatten().filter_map(|it| it.pointer_mut("/tlsConfig/keyData")) {
            // As in `kubectl config view`.
            *key = "DATA+OMITTED".into();
        }
        with_type(document, KIND)
    }
}

/// Prepends `apiVersion` and `kind` to a JSON object.
pub(super) fn with_type(value: Value, kind: &str) -> Value {
    let mut object = Map::new();
    object.insert("apiVersion".to_owned(), API_VERSION.into());
    object.insert("kind".to_owned(), kind.into());
    if let Value::Object(fields) = value {
        object.extend(fields);
    }
    object.into()
}

object! {
    /// Leader election settings (`component-base/config/v1alpha1`).
    pub struct LeaderElectionConfiguration {
        /// Whether leader election is enabled.
        pub leader_elect: Option<bool> = "leaderElect" always,
        /// The time after which an unrenewed lease expires.
        pub lease_duration: GoDuration = "leaseDuration" always,
        /// The time that the leader keeps retrying a renewal.
        pub renew_deadline: GoDuration = "renewDeadline" always,
        /// The interval between attempts to acquire or renew the lease.
        pub retry_period: GoDuration = "retryPeriod" always,
        /// The kind of object that serves as a lock.
        pub resource_lock: String = "resourceLock" always,
        /// The lock's name.
        pub resource_name: String = "resourceName" always,
        /// The lock's namespace.
        pub resource_namespace: String = "resourceNamespace" always,
    }
}

object! {
    /// Settings of the API server client (`component-base/config/v1alpha1`).
    pub struct ClientConnectionConfiguration {
        /// The path of a kubeconfig.
        pub kubeconfig: String = "kubeconfig" always,
        /// The `Accept` header.
        pub accept_content_types: String = "acceptContentTypes" always,
        /// The `Content-Type` of requests.
        pub content_type: String = "contentType" always,
        /// Maximum sustained queries per second.
        pub qps: f32 = "qps" always,
        /// Maximum burst of queries.
        pub burst: i32 = "burst" always,
    }
}

object! {
    /// A scheduling profile: the settings for pods with one `schedulerName`.
    pub struct KubeSchedulerProfile {
        /// The `schedulerName` of the pods.
        pub scheduler_name: Option<String> = "schedulerName" empty,
        /// The profile's override of the global `percentageOfNodesToScore`.
        pub percentage_of_nodes_to_score: Option<i32> = "percentageOfNodesToScore" empty,
        /// The profile's override of the global `percentageOfPlacementsToScore`.
        pub percentage_of_placements_to_score: Option<i32> = "percentageOfPlacementsToScore" empty with PlacementFeasible,
        /// The plugins. Defaulting merges the default plugins in.
        pub plugins: Option<Plugins> = "plugins" empty,
        /// The arguments of plugins.
        pub plugin_config: Vec<PluginConfig> = "pluginConfig" empty,
    }
}

/// The arguments of a plugin.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PluginConfig {
    /// The plugin name.
    pub name: String,
    /// The plugin args.
    pub args: PluginArgs,
}

impl Decode for PluginConfig {
    fn decode(node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Self {
        let mut fields = Fields::new(node, path, errors);
        let name: String = fields.take("name", errors);
        let args = PluginArgs::decode(&name, fields.node("args"), &Path::Field(path, "args"), errors);
        fields.finish(errors);
        Self { name, args }
    }
}

impl Encode for PluginConfig {
    fn encode(&self) -> Value {
        json!({"name": self.name, "args": self.args.encode()})
    }
}

object! {
    /// An HTTP extender. An empty verb means that the call is not supported.
    pub struct Extender {
        /// The extender's base URL.
        pub url_prefix: Url = "urlPrefix" always,
        /// The verb of the filter call, which returns the feasible nodes.
        pub filter_verb: Url = "filterVerb" empty,
        /// The verb of the preempt call, which returns the preemption victims.
        pub preempt_verb: Url = "preemptVerb" empty,
        /// The verb of the prioritize call, which returns node scores.
        pub prioritize_verb: Url = "prioritizeVerb" empty,
        /// The multiplier for the extender's scores.
        pub weight: i64 = "weight" empty,
        /// The verb of the bind call.
        pub bind_verb: Url = "bindVerb" empty,
        /// Whether to use HTTPS.
        pub enable_https: bool = "enableHTTPS" empty,
        /// The TLS settings.
        pub tls_config: Option<ExtenderTlsConfig> = "tlsConfig" empty,
        /// The timeout of a call; 0 means 5 seconds.
        pub http_timeout: GoDuration = "httpTimeout" always,
        /// Whether the extender caches nodes, so that only node names are sent.
        pub node_cache_capable: bool = "nodeCacheCapable" empty,
        /// The extended resources that the extender manages. If any are listed, it is called only for pods
        /// that request one.
        pub managed_resources: Vec<ExtenderManagedResource> = "managedResources" empty,
        /// Whether scheduling continues if the extender fails.
        pub ignorable: bool = "ignorable" empty,
    }
}

object! {
    /// An extended resource that an extender manages.
    pub struct ExtenderManagedResource {
        /// The resource name.
        pub name: String = "name" always,
        /// Whether NodeResourcesFit ignores the resource.
        pub ignored_by_scheduler: bool = "ignoredByScheduler" empty,
    }
}

object! {
    /// The TLS settings of an extender.
    pub struct ExtenderTlsConfig {
        /// Whether to skip verification of the server's certificate.
        pub insecure: bool = "insecure" empty,
        /// The name that the server's certificate must have.
        pub server_name: String = "serverName" empty,
        /// The path of the client's certificate.
        pub cert_file: String = "certFile" empty,
        /// The path of the client's key.
        pub key_file: String = "keyFile" empty,
        /// The path of the trusted root certificates.
        pub ca_file: String = "caFile" empty,
        /// The client's certificate (PEM). Takes precedence over `cert_file`.
        pub cert_data: Bytes = "certData" empty,
        /// The client's key (PEM). Takes precedence over `key_file`.
        pub key_data: Bytes = "keyData" empty,
        /// The trusted root certificates (PEM). Takes precedence over `ca_file`.
        pub ca_data: Bytes = "caData" empty,
    }
}
