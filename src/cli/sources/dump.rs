//! Reads a live cluster once, for `schedscope dump` and for `--live`, and describes what the dump lacks.

use schedscope_api::dump::{ClusterDump, DumpMetadata, ListOutcome, SchedulerPod};
use schedscope_api::inventory::UnusedSetting;
use schedscope_api::manifest::{Loaded, Source};
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::list::{ReadOptions, read_cluster};
use schedscope_cluster::login::Login;
use schedscope_scheduler::config::{Gate, PortedGates, Release};

use crate::cli::flags::{ConnectionArgs, InputArgs};
use crate::cli::program::Program;
use crate::cli::sources::connection;

/// Connects to a cluster and reads it once. `namespace` is listed for the kinds that are forbidden across namespaces.
/// It defaults to that of the kubeconfig, and is returned. Only a dump that `stays_in_memory` has template digests.
/// It also has all messages, which another dump has only if it `keeps_messages`.
pub(crate) fn read(
    args: &ConnectionArgs,
    namespace: Option<&str>,
    stays_in_memory: bool,
    keeps_messages: bool,
    program: &Program,
) -> anyhow::Result<(ClusterDump, ConnectionInfo, String)> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (client, target) = connection::open(&connection::from_args(args), &Login::default()).await?;
        let mut options = read_options(&client, namespace, stays_in_memory, program);
        options.has_all_messages |= keeps_messages;
        Ok((read_cluster(&client, &options).await?, target, options.namespace))
    })
}

/// Returns the options for the arguments of [`read`].
pub(crate) fn read_options(
    client: &kube::Client,
    namespace: Option<&str>,
    stays_in_memory: bool,
    program: &Program,
) -> ReadOptions {
    ReadOptions {
        namespace: namespace.unwrap_or(client.default_namespace()).to_owned(),
        annotations: program.registry.annotations().map(str::to_owned).collect(),
        has_template_digests: stays_in_memory,
        has_all_messages: stays_in_memory,
    }
}

/// Returns the files of a dump, as they are stored in an archive.
pub(crate) fn files(dump: &ClusterDump) -> impl Iterator<Item = Source> {
    let kinds_with_files = dump.lists.iter().map(|list| list.resource.kind.clone()).collect();
    let metadata = DumpMetadata { kinds_with_files, ..dump.metadata.clone() }.to_manifest();

    let metadata = Source { name: "dump.json".to_owned(), text: format!("{metadata:#}\n") };
    std::iter::once(metadata).chain(dump.lists.iter().map(|list| Source {
        name: format!("resources/{}.json", list.resource.qualified_name()),
        text: list.to_json(),
    }))
}

/// Returns notices about the resources that the user may not list, or only in one namespace.
pub(crate) fn permission_notes(metadata: &DumpMetadata) -> Vec<String> {
    let mut forbidden = Vec::new();
    let mut partial = Vec::new();
    let mut scope = "";
    for entry in &metadata.resources {
        match &entry.outcome {
            ListOutcome::Forbidden => forbidden.push(entry.resource.qualified_name()),
            ListOutcome::ListedInNamespace { namespace } => {
                partial.push(entry.resource.qualified_name());
                scope = namespace.as_str();
            }
            ListOutcome::Listed | ListOutcome::NotServed | ListOutcome::Failed { .. } => {}
        }
    }

    let notes = [("forbidden".to_owned(), forbidden), (format!("listed only in namespace {scope}"), partial)];
    let notes = notes.into_iter().filter(|(_, resources)| !resources.is_empty());
    notes
        .map(|(reason, resources)| format!("the dump is incomplete; {reason}: {}", resources.join(", ")))
        .collect()
}

/// Returns a notice with the cause for each list that failed.
pub(crate) fn failure_notes(metadata: &DumpMetadata) -> impl Iterator<Item = String> {
    metadata.resources.iter().filter_map(|entry| match &entry.outcome {
        ListOutcome::Failed { message } => {
            Some(format!("cannot list {}: {message}", entry.resource.qualified_name()))
        }
        _ => None,
    })
}

/// Returns the notices for loading dumps: the causes of failed lists, and configurations that could not be read.
pub(crate) fn load_notes(loaded: &Loaded, args: &InputArgs) -> Vec<String> {
    let mut notes: Vec<String> = loaded.dumps.iter().flat_map(failure_notes).collect();
    if args.config.is_none() {
        notes.extend(other_configuration_notes(&loaded.schedulers));
    }
    notes
}

/// Returns the flags of `schedulers` that a simulation of `release` with the feature gates in `list` does not use.
pub(crate) fn unused_settings(
    schedulers: &[SchedulerPod],
    release: Release,
    list: &str,
) -> Vec<UnusedSetting> {
    let in_use = PortedGates::new(release, list).gates;
    let mut settings = Vec::new();
    for SchedulerPod { pod, flags, .. } in schedulers {
        // The list is applied as a whole, because a gate may depend on another one.
        let own = flags.get("feature-gates").map_or("", String::as_str);
        let combined = PortedGates::new(release, &format!("{own},{list}")).gates;
        let has_effect = |entry: &&str| {
            let gate = entry.split('=').next().and_then(|name| Gate::from_name(name.trim()));
            gate.map_or(
                (entry.starts_with("AllAlpha=") || entry.starts_with("AllBeta=")) && combined != in_use,
                |gate| combined.is_enabled(gate) != in_use.is_enabled(gate),
            )
        };
        // The entries are printed for use in a shell.
        let is_plain = |entry: &&str| entry.chars().all(|char| char.is_ascii_alphanumeric() || char == '=');
        let gates = own.split(',').filter(is_plain).filter(has_effect).collect::<Vec<_>>().join(",");
        if !gates.is_empty() {
            settings.push(UnusedSetting::FeatureGates { pod: pod.clone(), gates });
        }

        let is_other = |version: &&String| {
            version.trim_start_matches("kube=").parse() != Ok(release.version().without_patch())
        };
        if let Some(version) = flags.get("emulated-version").filter(is_other) {
            settings
                .push(UnusedSetting::EmulatedVersion { pod: Some(pod.clone()), version: version.clone() });
        }
    }

    settings
}

/// Like [`unread_configuration_notes`], without kube-scheduler, about whose configuration each answer has a warning.
pub(crate) fn other_configuration_notes(schedulers: &[SchedulerPod]) -> Vec<String> {
    let others: Vec<SchedulerPod> = schedulers.iter().filter(|it| !it.is_kube_scheduler()).cloned().collect();
    unread_configuration_notes(&others).collect()
}

/// Returns a notice for each scheduler whose configuration file could not be read.
pub(crate) fn unread_configuration_notes(schedulers: &[SchedulerPod]) -> impl Iterator<Item = String> {
    schedulers.iter().filter(|scheduler| scheduler.config_map.is_none()).filter_map(|SchedulerPod { pod, flags, .. }| {
        let path = flags.get("config")?;
        Some(format!(
            "the configuration of the scheduler {pod} could not be read, so results may differ; pass a copy of {path} \
             with --config"
        ))
    })
}
