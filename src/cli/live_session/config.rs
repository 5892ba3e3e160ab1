//! Selects the configuration of `live` and `serve --observe`, from the flags and from what the cluster reveals.

use schedscope_api::control_plane::OWN_NAME;
use schedscope_api::dump::{ObjectList, SchedulerPod};
use schedscope_api::inventory::Inventory;
use schedscope_api::manifest::{self, Source};
use schedscope_cluster::alternatives::Alternative;
use schedscope_cluster::list::read_schedulers;
use schedscope_cluster::read_only::ReadOnlyClient;
use schedscope_cluster::scheduler_names::scheduler_names_in_use;
use schedscope_scheduler::config::{Gate, Preset, Release, SchedulerConfig};

use crate::cli::configuration::config_request::{ConfigRequest, ConfigText};
use crate::cli::configuration::profiles::{ClusterSchedulers, ResolvedConfig};
use crate::cli::program::Program;
use crate::cli::sources::{dump, setup};

/// What a live cluster reveals about its schedulers.
#[derive(Debug, Default)]
pub(crate) struct LiveSchedulers {
    cluster: ClusterSchedulers,
    pods: Vec<SchedulerPod>,
}

/// The configuration of a live session.
pub(crate) struct LiveConfig {
    pub resolved: ResolvedConfig,
    /// The version, and what the configuration approximates or omits.
    pub inventory: Inventory,
    /// The settings that systematic differences are tested against.
    pub alternatives: Vec<Alternative>,
}

impl LiveSchedulers {
    /// Reads the scheduler names in use, and the flags and configurations of the kube-scheduler pods, unless
    /// the user has selected a configuration.
    pub async fn read(
        client: &ReadOnlyClient,
        namespace: Option<&str>,
        request: &ConfigRequest,
        program: &Program,
    ) -> anyhow::Result<Self> {
        // With a configuration of its own, the session may be armed, and must serve no other scheduler names.
        if !matches!(request.text, ConfigText::Default) || program.configuration.is_some() {
            return Ok(Self::default());
        }

        let client = client.as_client();
        let names: Vec<&str> =
            Preset::SCHEDULER_NAMES.into_iter().map(|(name, _)| name).chain([OWN_NAME]).collect();
        let (names, found) =
            tokio::join!(scheduler_names_in_use(client, &names, namespace), read_schedulers(client));

        let source = |list: &ObjectList| Source { name: "the API server".to_owned(), text: list.to_json() };
        let loaded = manifest::load(&found.lists.iter().map(source).collect::<Vec<_>>())?;
        Ok(Self {
            cluster: ClusterSchedulers::of(&loaded).with_names(names),
            pods: found.metadata.schedulers,
        })
    }

    /// Adapts `request` to these schedulers. `versions` has the versions that the cluster reports.
    pub fn resolve(
        &self,
        request: &ConfigRequest,
        versions: &Inventory,
        program: &Program,
    ) -> anyhow::Result<LiveConfig> {
        let (mut resolved, mut inventory) = self.resolve_as_requested(request, versions, program)?;
        let mut requests = vec![request.clone()];
        if let Some((pod, gates)) = self.feature_gates() {
            let mut with_gates = request.clone();
            // The last value of a gate applies.
            with_gates.gates.list = format!("{gates},{}", request.gates.list);
            match self.resolve_as_requested(&with_gates, versions, program) {
                Ok((other, _)) if other.config.gates == resolved.config.gates => {}
                Ok(other) => {
                    (resolved, inventory) = other;
                    resolved.is_verbatim = false;
                    resolved.notes.push(format!("using the feature gates of the scheduler {pod}: {gates}"));
                    requests.insert(0, with_gates);
                }
                Err(error) => resolved.notes.push(format!(
                    "the feature gates of the scheduler {pod} are not used, so results may differ: {error:#}"
                )),
            }
        }
        resolved.notes.extend(dump::other_configuration_notes(&self.pods));
        let gates = resolved.config.gates;
        inventory.unused_settings.extend(dump::unused_settings(
            &self.pods,
            gates.release(),
            &gates.to_list(),
        ));

        let current = resolved.config.gates.release().version();
        let expected = versions.detected_version().map_or(current, |detected| detected.version);
        let mut releases: Vec<_> = Release::all().map(Release::version).collect();
        releases.retain(|release| release.without_patch() != current.without_patch());
        releases.sort_by_key(|release| release.minor.abs_diff(expected.minor));
        // A release that rejects the configuration or the gates cannot be the cluster's.
        let other_releases = releases.into_iter().filter_map(|release| {
            requests.iter().cloned().find_map(|mut request| {
                request.gates.kubernetes_version = Some(release);
                Some(self.resolve_as_requested(&request, versions, program).ok()?.0.config)
            })
        });
        let other_releases: Vec<_> = other_releases.collect();
        let alternatives = Alternative::all(&resolved.config, &other_releases, &program.registry);
        Ok(LiveConfig { resolved, inventory, alternatives })
    }

    fn resolve_as_requested(
        &self,
        request: &ConfigRequest,
        versions: &Inventory,
        program: &Program,
    ) -> anyhow::Result<(ResolvedConfig, Inventory)> {
        // Only a configuration in a snapshot is trusted. The informers later report what the snapshot covers.
        let mut inventory = Inventory { is_snapshot: true, ..versions.clone() };
        let selection = request.select(versions.detected_version(), program)?;
        let resolved = selection.resolve(&self.cluster, &mut inventory, program)?;
        setup::profiles(&resolved.config, program)?;
        Ok((resolved, Inventory { is_snapshot: false, ..inventory }))
    }

    /// Returns the pod and the `--feature-gates` of the control plane's scheduler, unless its replicas disagree.
    fn feature_gates(&self) -> Option<(&str, String)> {
        let is_default = |it: &&SchedulerPod| {
            let name = it.pod.rsplit('/').next().unwrap_or_default();
            name.trim_start_matches("openshift-").starts_with("kube-scheduler")
        };
        let mut replicas = self.pods.iter().filter(is_default);
        let first = replicas.next()?;
        let list = first.flags.get("feature-gates")?;
        // A distribution may add gates of its own.
        let is_known = |entry: &&str| {
            let name = entry.split('=').next().unwrap_or_default().trim();
            Gate::from_name(name).is_some() || ["AllAlpha", "AllBeta"].contains(&name)
        };
        let known = list.split(',').filter(is_known).collect::<Vec<_>>().join(",");
        replicas.all(|other| other.flags.get("feature-gates") == Some(list)).then_some((&first.pod, known))
    }
}

/// Returns the inventory for the warnings at the start of a session. The session's own does not list the extenders,
/// because arming it changes whether they are called.
pub(crate) fn at_start(inventory: &Inventory, config: &SchedulerConfig, omits_extenders: bool) -> Inventory {
    let mut inventory = inventory.clone();
    inventory.set_extenders_omitted(config.extender_urls(), omits_extenders);
    inventory
}
