//! Flags that select the built-in sample cluster and the simulated controllers, and notices about the workloads
//! that these leave without pods.

use std::ffi::OsString;

use anyhow::bail;
use clap::{Args, ValueEnum};
use schedscope_analysis::wording::first_and_more;
use schedscope_api::manifest::{Loaded, Source};
use schedscope_api::workloads::{ControllerObject, WorkloadKind, WorkloadSpec};
use schedscope_sandbox::controllers::manager::{ControllerKind, ControllerSettings};
use schedscope_sandbox::controllers::{ClusterInput, RunningControllers};
use schedscope_sandbox::workloads::{WorkloadOrigin, WorkloadRef};
use schedscope_sandbox::{Sandbox, sample};

/// A built-in sample cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default, ValueEnum)]
pub enum Sample {
    /// Twelve nodes, and pods that show every outcome; no simulated workloads
    #[default]
    Static,
    /// Workloads of every kind, a PodDisruptionBudget and a node group
    Workloads,
    /// No objects, for building a cluster in the console
    Empty,
}

/// Flags for the sample cluster and the simulated controllers.
#[derive(Clone, Debug, Default, Args)]
pub struct ControllerArgs {
    /// Load the built-in sample cluster, or the one with this name; -f adds objects to it
    #[arg(long, value_name = "NAME", value_enum, num_args = 0..=1, require_equals = true,
          default_missing_value = "static")]
    pub sample: Option<Sample>,
    /// Run these simulated controllers: kubelets, nodes, workloads, budgets, autoscaler, or all; -NAME
    /// excludes one. The volume and device controllers always run with them; `resources` runs only those two,
    /// and `none` runs no controller. Default: resources, and all for --sample=workloads
    #[arg(
        long,
        value_name = "LIST",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "all",
        value_parser = parse_controller_list
    )]
    pub controllers: Option<String>,
}

/// Rewrites `--sample NAME` as `--sample=NAME`. Any other word after the flag is a pod or a change.
pub(crate) fn join_sample_name(mut arguments: Vec<OsString>) -> Vec<OsString> {
    let is_name = |word: &OsString| word.to_str().is_some_and(|word| Sample::from_str(word, false).is_ok());
    if let Some(at) = arguments.windows(2).position(|pair| pair[0] == "--sample" && is_name(&pair[1])) {
        let name = arguments.remove(at + 1);
        arguments[at].push("=");
        arguments[at].push(name);
    }
    arguments
}

/// Validates the value of `--controllers`.
fn parse_controller_list(list: &str) -> anyhow::Result<String> {
    let names: Vec<&str> = ControllerKind::ALL.iter().map(|kind| kind.as_str()).collect();
    let is_valid = |item: &str| item == "all" || names.contains(&item.strip_prefix('-').unwrap_or(item));
    if !matches!(list, "none" | "resources") && !list.split(',').map(str::trim).all(is_valid) {
        bail!("expected none, resources, or a comma-separated list of: all, {}", names.join(", "));
    }
    Ok(list.to_owned())
}

impl ControllerArgs {
    /// Returns whether all controllers are disabled, including the volume and device controllers.
    pub(crate) fn is_scheduler_only(&self) -> bool {
        self.controllers.as_deref() == Some("none")
    }

    /// Returns the display name of the selected sample cluster.
    pub(crate) fn name(&self) -> &'static str {
        match self.sample.unwrap_or_default() {
            Sample::Static => "sample",
            Sample::Workloads => "workloads sample",
            Sample::Empty => "empty cluster",
        }
    }

    /// Returns the manifests of the selected sample cluster.
    pub(crate) fn source(&self) -> Source {
        match self.sample.unwrap_or_default() {
            Sample::Static => sample::source(),
            Sample::Workloads => sample::workloads_source(),
            Sample::Empty => Source {
                name: "empty.yaml".to_owned(),
                text: "{apiVersion: v1, kind: List, items: []}".to_owned(),
            },
        }
    }

    /// Returns the settings of the optional controllers, or `None` if they are not requested.
    pub(crate) fn settings(&self) -> anyhow::Result<Option<ControllerSettings>> {
        let default = (self.sample == Some(Sample::Workloads)).then_some("all");
        let list =
            self.controllers.as_deref().or(default).filter(|list| !matches!(*list, "none" | "resources"));
        let settings = list.map(|list| ControllerSettings::default().with_enabled(list)).transpose();
        settings.map_err(|error| anyhow::anyhow!("--controllers: {error}"))
    }
}

/// Takes the workloads and node groups out of `loaded`. Returns them with notices about those that are invalid or
/// unused. `is_requested` is whether the optional controllers run, which makes an invalid one an error.
pub(crate) fn take_input(
    loaded: &mut Loaded,
    args: &ControllerArgs,
    is_requested: bool,
) -> anyhow::Result<(ClusterInput, Vec<String>)> {
    let errors = &loaded.controller_object_errors;
    if errors.total > 0 && is_requested {
        bail!(
            "{errors}\nWith `--controllers=resources` the cluster is loaded with only the volume and device controllers."
        );
    }

    let mut notes = Vec::new();
    for error in &errors.errors {
        let kind = error.object.split(' ').next().unwrap_or_default();
        if let Some(kind) = WorkloadKind::from_name(kind) {
            *loaded.inventory.not_simulated.entry(format!("{}/{kind}", kind.api_version())).or_default() += 1;
        }
        notes.push(format!("skipped {}", error.to_string().lines().next().unwrap_or_default()));
    }

    loaded.report.mark_controller_kinds_used();
    let objects = std::mem::take(&mut loaded.controller_objects);
    let groups = objects.iter().filter(|object| matches!(object, ControllerObject::NodeGroup(_)));
    let groups: Vec<String> = groups.map(ControllerObject::label).collect();
    if !is_requested {
        notes.extend(listing("no nodes are added without --controllers", &groups));
    }

    let budgets = std::mem::take(&mut loaded.new_budgets);
    if !is_requested && !args.is_scheduler_only() {
        let names: Vec<String> = budgets.iter().map(ToString::to_string).collect();
        notes.extend(listing("computed the status of new PodDisruptionBudgets", &names));
    }

    let input = ClusterInput::new(&loaded.objects, objects, loaded.inventory.is_snapshot);
    Ok((input.with_new_budgets(budgets), notes))
}

/// Returns notices about the workloads of a newly loaded sandbox: those whose pods it has created, and those whose
/// pods are missing from every answer.
pub(crate) fn workload_notes(sandbox: &Sandbox) -> Vec<String> {
    let running = sandbox.running_controllers();
    if matches!(&running, RunningControllers::Requested(kinds) if kinds.contains(&ControllerKind::Workloads))
    {
        return Vec::new();
    }

    let workloads = sandbox.workloads();
    let has_dump = workloads.iter().any(|it| it.origin == WorkloadOrigin::Cluster);
    let mut created = vec![];
    let mut not_created = vec![];
    let mut not_applied = vec![];
    let mut without_pods = vec![];
    for WorkloadRef { workload, origin, is_simulated } in workloads.iter() {
        if workload.metadata.controller().is_some() || origin == WorkloadOrigin::Inferred {
            continue;
        }

        let has_pods = workloads.has_pods(workload);
        let is_batch = matches!(workload.spec, WorkloadSpec::Job(_) | WorkloadSpec::CronJob(_));
        let list = match origin {
            WorkloadOrigin::Manifest if has_pods && is_simulated => &mut created,
            WorkloadOrigin::Manifest if has_pods && has_dump => &mut not_applied,
            _ if has_pods || workload.replicas() == Some(0) => continue,
            WorkloadOrigin::Manifest
                if workload.kind() == WorkloadKind::CronJob
                    || !is_simulated
                    || matches!(running, RunningControllers::Requested(_)) =>
            {
                &mut not_created
            }
            WorkloadOrigin::Cluster if !is_batch && workload.replicas().is_some() => &mut without_pods,
            _ => continue,
        };
        list.push(format!("{}/{}", workload.metadata.namespace, workload.label()));
    }

    let notes = [
        listing("created the pods of new workloads", &created),
        listing("no pods are created without --controllers", &not_created),
        listing(
            "these workloads keep the pods of the input; simulate a new version with `whatif apply FILE`",
            &not_applied,
        ),
        listing("the input has no pods of these workloads; --controllers creates them", &without_pods),
    ];
    notes.into_iter().flatten().collect()
}

fn listing(text: &str, names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("{text}: {}", first_and_more(names.iter(), 5)))
}
