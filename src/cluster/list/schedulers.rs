//! Finds the pods that run kube-scheduler, and reads the ConfigMaps that hold their configurations.

use std::collections::BTreeMap;
use std::time::Duration;

use kube::Client;
use serde_json::{Value, json};

use schedscope_api::control_plane::{self, OPENSHIFT_NAMESPACE};
use schedscope_api::dump::{
    ClusterDump, ObjectList, ResourceType, SchedulerPod, retain_allowed_configuration, scheduler_flags,
};
use schedscope_api::manifest::{Source, unstructured};

use super::requests::{self, Page, RequestError};

/// Maximum time to wait for the schedulers of a cluster that is not read completely.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reads only the schedulers of the control plane and of `deploy`, and their configurations. What cannot be read is omitted.
pub async fn read_schedulers(client: &Client) -> ClusterDump {
    let read = async {
        let mut finder = SchedulerFinder::default();
        for namespace in control_plane::NAMESPACES.into_iter().chain([control_plane::OWN_NAME]) {
            match list_candidates(client, namespace).await {
                Ok(pods) => pods.iter().for_each(|pod| finder.inspect(pod)),
                Err(error) => {
                    tracing::debug!(target: "live", err = %error, "Cannot list the pods of {namespace}")
                }
            }
        }

        let mut dump = ClusterDump::default();
        let (schedulers, config_maps) = finder.read_configurations(client).await;
        dump.metadata.schedulers = schedulers;
        dump.lists.extend(config_maps);
        dump
    };

    tokio::time::timeout(TIMEOUT, read).await.unwrap_or_else(|elapsed| {
        tracing::debug!(target: "live", err = %elapsed, "Cannot read the cluster's schedulers");
        ClusterDump::default()
    })
}

/// Returns a pod of a namespace that runs the cluster's kube-scheduler with `--leader-elect=false`, as `NAMESPACE/NAME`.
/// Returns `None` too if the pods cannot be listed.
pub(crate) async fn scheduler_without_election(client: &Client, namespace: &str) -> Option<String> {
    let pods = tokio::time::timeout(TIMEOUT, list_candidates(client, namespace)).await.ok()?.ok()?;
    let pod = pods.iter().find(|pod| skips_election(pod))?;
    Some(format!("{namespace}/{}", text(&pod["metadata"]["name"])))
}

fn skips_election(pod: &Value) -> bool {
    let is_match = |container: &Value| {
        let arguments = || items(&container["command"]).chain(items(&container["args"])).map(text);
        let has_word = |word: &str| arguments().flat_map(str::split_whitespace).any(|it| it == word);

        // With a configuration, a second scheduler serves other names. `serve` may be this very process.
        let is_default = scheduler_flags(text(&container["image"]), arguments()).is_some_and(|flags| {
            !flags.contains_key("config") || pod["metadata"]["labels"]["component"] == "kube-scheduler"
        });
        is_default && has_word("--leader-elect=false") && !has_word("serve")
    };
    pod["status"]["phase"] == "Running" && items(&pod["spec"]["containers"]).any(is_match)
}

/// Lists the first page of a namespace's pods and, if there are more, those with the usual labels of a scheduler.
async fn list_candidates(client: &Client, namespace: &str) -> Result<Vec<Value>, RequestError> {
    let path = requests::path("v1", Some(namespace), "pods", None);
    let Page { metadata, mut items, .. } = requests::page(client, &path, requests::Form::Objects, "").await?;
    if metadata.continue_.is_some_and(|token| !token.is_empty()) {
        let selector = requests::escaped("component in (kube-scheduler,scheduler)");
        items.extend(requests::get::<Page>(client, &format!("{path}?labelSelector={selector}")).await?.items);
    }
    Ok(items)
}

/// A file in a ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ConfigMapKey {
    namespace: String,
    name: String,
    key: String,
}

impl ConfigMapKey {
    fn new(namespace: &str, name: &str, key: &str) -> Self {
        Self { namespace: namespace.to_owned(), name: name.to_owned(), key: key.to_owned() }
    }

    /// Adds the configuration in this file to `config_maps`. Returns its ConfigMap as `NAMESPACE/NAME` if it is readable.
    async fn read_into(self, config_maps: &mut BTreeMap<String, Value>, client: &Client) -> Option<String> {
        let configuration = read_configuration(client, &self).await?;
        let Self { namespace, name, key } = self;

        let id = format!("{namespace}/{name}");
        let config_map = config_maps.entry(id.clone()).or_insert_with(|| {
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": namespace}})
        });
        config_map["data"][key] = configuration.to_string().into();
        Some(id)
    }
}

/// The flags of a scheduler and the location of its configuration. Replicas have equal settings.
type Settings = (BTreeMap<String, String>, Option<ConfigMapKey>);

/// Collects the schedulers among the pods of a cluster.
#[derive(Debug, Default)]
pub(super) struct SchedulerFinder {
    /// The first pod with each of the settings, as `NAMESPACE/NAME`.
    pods: BTreeMap<Settings, String>,
    /// The first pod of each namespace outside the control plane, by namespace. Its settings are not read.
    untrusted: BTreeMap<String, String>,
    /// The configuration of a scheduler in the namespace of the manifests in `deploy`. Its flags are not trusted.
    own: Option<ConfigMapKey>,
}

impl SchedulerFinder {
    /// Records a pod if it runs kube-scheduler.
    pub(super) fn inspect(&mut self, pod: &Value) {
        if pod["status"]["phase"] != "Running" {
            return;
        }

        let namespace = text(&pod["metadata"]["namespace"]);
        let name = text(&pod["metadata"]["name"]);
        for container in items(&pod["spec"]["containers"]) {
            let arguments = items(&container["command"]).chain(items(&container["args"])).map(text);
            let Some(flags) = scheduler_flags(text(&container["image"]), arguments) else { continue };
            if namespace == control_plane::OWN_NAME {
                let file = flags.get("config").and_then(|path| mounted_config_map(pod, container, path));
                self.own =
                    file.map(|(name, key)| ConfigMapKey::new(namespace, name, key)).or(self.own.take());
                return;
            }
            if !control_plane::is_trusted(namespace) {
                self.untrusted.entry(namespace.to_owned()).or_insert_with(|| format!("{namespace}/{name}"));
                return;
            }

            let location = match flags.get("config") {
                // OpenShift's operator copies this ConfigMap to the node.
                Some(_) if namespace == OPENSHIFT_NAMESPACE => Some(("config", "config.yaml")),
                Some(path) => mounted_config_map(pod, container, path),
                None => None,
            };
            let location = location.map(|(name, key)| ConfigMapKey::new(namespace, name, key));
            self.pods.entry((flags, location)).or_insert_with(|| format!("{namespace}/{name}"));
        }
    }

    /// Returns the schedulers, and the ConfigMaps of those whose configuration is readable.
    pub(super) async fn read_configurations(
        self,
        client: &Client,
    ) -> (Vec<SchedulerPod>, Option<ObjectList>) {
        let mut schedulers = Vec::new();
        let mut config_maps: BTreeMap<String, Value> = BTreeMap::new();
        for ((flags, location), pod) in self.pods {
            let mut scheduler = SchedulerPod { pod, flags, config_map: None };
            if let Some(location) = location {
                scheduler.config_map = location.read_into(&mut config_maps, client).await;
            }
            schedulers.push(scheduler);
        }
        if let Some(location) = self.own {
            location.read_into(&mut config_maps, client).await;
        }
        for pod in self.untrusted.into_values() {
            schedulers.push(SchedulerPod { pod, ..SchedulerPod::default() });
        }

        let items: Vec<String> = config_maps.values().map(Value::to_string).collect();
        let resource = ResourceType::new("v1", "ConfigMap", "configmaps");
        (schedulers, (!items.is_empty()).then_some(ObjectList { resource, items }))
    }
}

/// Returns the allowed fields of the configuration in a ConfigMap. Whatever the cause of a failure, the dump records
/// that the configuration is unknown.
async fn read_configuration(client: &Client, location: &ConfigMapKey) -> Option<Value> {
    let path = requests::path("v1", Some(&location.namespace), "configmaps", Some(&location.name));
    let config_map: Value = requests::get(client, &path).await.ok()?;
    let source = Source { name: path, text: config_map["data"][&location.key].as_str()?.to_owned() };
    let mut configuration = unstructured(&[source]).find(|it| it["kind"] == "KubeSchedulerConfiguration")?;
    retain_allowed_configuration(&mut configuration);
    Some(configuration)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

/// Returns the name and key of the ConfigMap that provides the file at `path` in a container.
fn mounted_config_map<'a>(pod: &'a Value, container: &'a Value, path: &'a str) -> Option<(&'a str, &'a str)> {
    let mounts = items(&container["volumeMounts"]).filter_map(|mount| {
        let below = path.strip_prefix(text(&mount["mountPath"]).trim_end_matches('/'))?;
        Some((mount, if below.is_empty() { below } else { below.strip_prefix('/')? }))
    });
    let (mount, below) = mounts.min_by_key(|(_, below)| below.len())?;
    let file = if below.is_empty() { text(&mount["subPath"]) } else { below };
    let volume = &items(&pod["spec"]["volumes"]).find(|volume| volume["name"] == mount["name"])?["configMap"];
    let key =
        items(&volume["items"]).find(|item| item["path"] == file).map_or(file, |item| text(&item["key"]));
    Some((volume["name"].as_str()?, key))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(container: &Value, volumes: &Value) -> Vec<Settings> {
        let mut finder = SchedulerFinder::default();
        finder.inspect(&json!({
            "metadata": {"namespace": "kube-system", "name": "s"},
            "spec": {"containers": [container], "volumes": volumes},
            "status": {"phase": "Running"},
        }));
        finder.pods.into_keys().collect()
    }

    fn location(name: &str, key: &str) -> ConfigMapKey {
        ConfigMapKey::new("kube-system", name, key)
    }

    #[test]
    fn only_the_flags_that_affect_decisions_are_recorded() {
        let script = "exec /bin/kube-scheduler --token=secret --feature-gates A=true --feature-gates=B=false";
        let flags = BTreeMap::from([("feature-gates".to_owned(), "A=true,B=false".to_owned())]);
        assert_eq!(settings(&json!({"command": ["sh", "-c", script]}), &Value::Null), [(flags, None)]);
        assert_eq!(settings(&json!({"command": ["web", "--config=/a"]}), &Value::Null), []);
    }

    #[test]
    fn only_the_default_scheduler_without_election_is_a_rival() {
        let is_rival = |phase: &str, command: &str| {
            let container = json!({"command": command.split(' ').collect::<Vec<_>>()});
            skips_election(&json!({"spec": {"containers": [container]}, "status": {"phase": phase}}))
        };

        assert!(is_rival("Running", "kube-scheduler --leader-elect=false"));
        assert!(!is_rival("Failed", "kube-scheduler --leader-elect=false"));
        for command in [
            "kube-scheduler --leader-elect=true",
            "kube-scheduler --config=second.yaml --leader-elect=false",
            "kube-controller-manager --leader-elect=false",
            "schedscope serve --leader-elect=false",
        ] {
            assert!(!is_rival("Running", command), "{command}");
        }
    }

    #[test]
    fn configuration_is_traced_through_mounts_sub_paths_and_items() {
        let volumes = json!([
            {"name": "host", "hostPath": {"path": "/etc"}},
            {"name": "plain", "configMap": {"name": "one"}},
            {"name": "mapped", "configMap": {"name": "two", "items": [{"key": "k", "path": "file"}]}},
        ]);
        let mounts = json!([
            {"name": "host", "mountPath": "/etc"},
            {"name": "plain", "mountPath": "/etc/s/"},
            {"name": "mapped", "mountPath": "/etc/s.yaml", "subPath": "file"},
        ]);
        let traced = |path: &str| {
            let container = json!({"image": "example.test/kube-scheduler:v1", "args": ["--config", path], "volumeMounts": mounts});
            settings(&container, &volumes).remove(0).1
        };
        assert_eq!(traced("/etc/s/a.yaml"), Some(location("one", "a.yaml")));
        assert_eq!(traced("/etc/s.yaml"), Some(location("two", "k")));
        assert_eq!(traced("/etc/other.yaml"), None);
    }
}
