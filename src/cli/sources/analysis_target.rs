//! Loads the cluster for an analysis command: from files, a one-time read of a live cluster, or a position in
//! a recording.

use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};
use clap::{Args, ValueEnum};
use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::provenance::{ClusterSource, Provenance};
use schedscope_analysis::subject::{Question, Subject, SubjectName};
use schedscope_api::dump::{ClusterDump, SchedulerPod};
use schedscope_api::manifest::{LoadOptions, Source};
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::summary::LoadSummary;
use schedscope_cluster::connect::ConnectError;
use schedscope_debugger::Target;
use schedscope_input::LoadedInput;
use schedscope_sandbox::run::run_until_idle;
use schedscope_scheduler::config::Release;

use crate::cli::configuration::config_request::ConfigRequest;
use crate::cli::configuration::observed_config::ObservedConfig;
use crate::cli::configuration::profiles::ALLOW_EXTENDERS_UNUSED;
use crate::cli::configuration::recorded_release;
use crate::cli::flags::controllers::Sample;
use crate::cli::flags::{ConnectionArgs, GateArgs, InputArgs, RecordArgs};
use crate::cli::output::{print_notice, print_summary_of_report};
use crate::cli::program::Program;
use crate::cli::sources::recorded_state::RecordedPosition;
use crate::cli::sources::setup::{self, RunMode, SandboxInputs, Setup};
use crate::cli::sources::{connection, dump, pod_file};

/// The flags that select something other than the cluster of the kubeconfig.
pub(crate) const OFFLINE_SOURCES: [&str; 3] = ["filenames", "rec", "sample"];

/// Flags that select the cluster to analyze.
#[derive(Clone, Debug, Args)]
#[command(mut_group("ConnectionArgs", |group| group.conflicts_with_all(OFFLINE_SOURCES)))]
pub struct AnalysisArgs {
    /// Flags for loading from files.
    #[command(flatten)]
    pub input: InputArgs,
    /// Read the kubeconfig's cluster once, without writing to it; this is the default
    #[arg(long, conflicts_with_all = OFFLINE_SOURCES)]
    pub live: bool,
    /// Load a recording or a --history-dir at its end, or at a position T such as 03:10, 2m14s or 12 (a cycle)
    #[arg(long, value_name = "FILE[@T]", conflicts_with_all = ["filenames", "sample"])]
    pub rec: Option<String>,
    /// Namespace of the pod or workload, and of added objects that have none
    #[arg(short = 'n', long, value_name = "NAMESPACE")]
    pub namespace: Option<String>,
    /// Run the scheduler until it is idle before the analysis
    #[arg(long)]
    pub run: bool,
    /// Flags that select the live cluster.
    #[command(flatten)]
    pub connection: ConnectionArgs,
}

impl AnalysisArgs {
    /// Returns the value of `--rec` if it names a whole recording rather than a position in it.
    pub(crate) fn whole_recording(&self) -> Option<&Path> {
        let location = self.rec.as_deref()?;
        Some(Path::new(location)).filter(|path| path.exists() || !location.contains('@'))
    }

    /// Resolves the value of `--rec`, if there is one.
    pub(crate) fn recording(&self, program: &Program) -> anyhow::Result<Option<RecordedPosition>> {
        let Some(location) = &self.rec else { return Ok(None) };
        let mut recording = RecordedPosition::find(location)?;

        if self.input.profiles.allow_extenders && !self.selects_configuration() {
            print_notice(ALLOW_EXTENDERS_UNUSED);
        }
        if !recording.index.has_only_observed() {
            self.check_recording_flags()?;
        } else if self.selects_configuration() {
            recording.configuration = Some(ObservedConfig::read(&self.input, recording.header(), program)?);
        }
        Ok(Some(recording))
    }

    const fn selects_configuration(&self) -> bool {
        self.input.config.is_some() || self.input.profiles.is_set()
    }

    /// Fails if a flag selects a configuration, which a recording already has.
    pub(crate) fn check_recording_flags(&self) -> anyhow::Result<()> {
        if self.selects_configuration() {
            bail!(
                "--rec: a recording has its own configuration; try another one with `schedscope compare --configs FILE`"
            );
        }
        Ok(())
    }

    /// Returns the line of a schedscope command with the flags that make it load the same cluster, or `None` if an
    /// argument cannot be printed safely. `run` adds `--run`.
    pub(crate) fn command_line(
        &self,
        mut command: ShellCommand,
        kubectl: &ConnectionFlags,
        run: bool,
    ) -> Option<String> {
        for file in &self.input.filenames {
            command = command.flag("-f", &file.to_string_lossy());
        }

        let InputArgs { profiles, controllers, .. } = &self.input;
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.to_string_lossy().into_owned());
        let sample = controllers.sample.filter(|sample| *sample != Sample::default());
        let sample = sample.and_then(|sample| sample.to_possible_value());
        let values = [
            ("--rec", self.rec.clone()),
            ("--sample", sample.map(|sample| sample.get_name().to_owned())),
            ("--config", path(&self.input.config)),
            ("--preset", profiles.preset.map(|preset| preset.as_str().to_owned())),
            ("--kubernetes-version", self.input.gates.kubernetes_version.map(|version| version.to_string())),
            ("--feature-gates", Some(self.input.gates.list.clone()).filter(|list| !list.is_empty())),
            ("--device-drivers", path(&self.input.device_drivers)),
            ("--controllers", controllers.controllers.clone()),
            (
                "--seed",
                Some(self.input.seed).filter(|seed| *seed != InputArgs::SEED).map(|seed| seed.to_string()),
            ),
        ];
        for (flag, value) in values {
            if let Some(value) = value {
                command = command.flag(flag, &value);
            }
        }
        for (scheduler, profile) in &profiles.substitutes {
            command = command.flag("--scheduler-profile", &format!("{scheduler}={profile}"));
        }
        for (flag, value) in &kubectl.0 {
            command = command.flag(flag, value);
        }

        for (switch, is_set) in [
            ("--live", self.live),
            ("--sample", controllers.sample == Some(Sample::default())),
            ("--run", self.run || run),
            ("--ignore-unknown-plugins", profiles.ignore_unknown_plugins),
            ("--allow-extenders", profiles.allow_extenders),
        ] {
            if is_set {
                command = command.switch(switch);
            }
        }

        command.line(&ConnectionFlags::default()).ok()
    }
}

/// A cluster loaded for analysis.
pub(crate) struct AnalysisTarget {
    /// The cluster: a replay for `--rec`, and otherwise a sandbox.
    pub cluster: Target,
    /// What reports about the cluster are based on.
    pub provenance: Provenance,
    /// The flags that make kubectl connect to the same cluster.
    pub kubectl: ConnectionFlags,
    /// The file or ConfigMap that the configuration was imported from.
    pub configuration_source: Option<Source>,
    /// The cluster's scheduler pods, if the input lists them.
    pub schedulers: Vec<SchedulerPod>,
}

impl AnalysisTarget {
    fn from_setup(setup: Setup, namespace: Option<&str>, kubectl: ConnectionFlags) -> Self {
        setup.print_report();
        let Setup { sandbox, provenance, configuration_source, schedulers, .. } = setup;
        Self {
            cluster: sandbox.with_manifest_namespace(namespace).into(),
            provenance,
            kubectl,
            configuration_source,
            schedulers,
        }
    }

    /// Loads the cluster that the arguments select.
    ///
    /// It is never freed: the process exits after the command, and freeing 100,000 pods takes longer than most analyses.
    pub fn load(args: &AnalysisArgs, program: &Program) -> anyhow::Result<&'static mut Self> {
        Self::load_with(args, args.recording(program)?.as_mut(), program)
    }

    /// Like [`Self::load`], if the caller has already resolved `--rec`.
    pub fn load_with(
        args: &AnalysisArgs,
        recording: Option<&mut RecordedPosition>,
        program: &Program,
    ) -> anyhow::Result<&'static mut Self> {
        match recording {
            Some(recording) => recording.skipping_damage(|it| Self::load_at(args, Some(it), program)),
            None => Self::load_at(args, None, program),
        }
    }

    /// Like [`Self::load_with`], but leaves a damaged segment to the caller.
    pub fn load_at(
        args: &AnalysisArgs,
        recording: Option<&RecordedPosition>,
        program: &Program,
    ) -> anyhow::Result<&'static mut Self> {
        let mut target = if let Some(location) = &args.rec
            && let Some(recording) = recording
        {
            let cluster = load_recording(recording.state(program)?, location, &args.input.gates, program)?;
            let version = Release::select(cluster.inventory().version.map(|version| version.cluster));
            Self {
                cluster,
                provenance: Provenance { kubernetes: version, ..recording.provenance(location) },
                kubectl: ConnectionFlags::default(),
                configuration_source: None,
                schedulers: Vec::new(),
            }
        } else if args.input.filenames.is_empty() && args.input.controllers.sample.is_none() {
            load_live(args, program)?
        } else {
            let setup = setup::build(&args.input, &RecordArgs::default(), RunMode::Headless, program)?;
            Self::from_setup(setup, args.namespace.as_deref(), ConnectionFlags::default())
        };

        target.cluster.scheduler_mut().set_tracing(true);
        target.cluster.set_object_limit(args.input.limit.max_objects);
        if args.run {
            run_until_idle(target.cluster.fork()).preemption_loop.map_or(Ok(()), Err)?;
        }
        if let Some(sandbox) = target.cluster.sandbox() {
            sandbox.api().quota.check()?;
        }

        Ok(Box::leak(Box::new(target)))
    }

    /// Returns the subject that has this name, or else that of the manifest `file`. A hypothetical pod is added to the
    /// cluster.
    pub fn resolve(
        &mut self,
        question: Question,
        name: Option<&SubjectName>,
        file: Option<&Path>,
    ) -> anyhow::Result<Subject> {
        // A recording has no workloads, but a fork of it infers them from the pods.
        let mut copy = self.cluster.to_sandbox();
        let resolution = match (name, file) {
            (Some(name), _) => name.resolve(question, &mut copy).map_err(anyhow::Error::from),
            (None, Some(path)) => pod_file::add(&mut copy, path),
            (None, None) => bail!("specify a pod or a workload, or a manifest with --pod"),
        };
        let resolution = resolution.map_err(|error| self.with_outage(error))?;

        for notice in &resolution.notices {
            print_notice(&notice.to_string());
        }
        if matches!(resolution.subject, Subject::Hypothetical(_)) {
            self.cluster = copy.into();
        }
        Ok(resolution.subject)
    }

    /// Adds to the error about a name that the objects are outdated, if they are.
    pub fn with_outage(&self, error: anyhow::Error) -> anyhow::Error {
        match self.cluster.inventory().outage {
            Some(outage) => {
                anyhow!("{error:#}\nThe objects are from before an outage of the watch {outage}.")
            }
            None => error,
        }
    }
}

/// Calls `f` with the past of a cluster, which includes the watch events of the recording that it is from.
pub(crate) fn with_past<T>(
    cluster: ClusterState<'_>,
    recording: Option<&mut RecordedPosition>,
    program: &Program,
    f: impl Fn(&Past<'_>) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let Some(recording) = recording else { return f(&Past::of(cluster)) };
    recording.skipping_damage(|it| {
        it.with_history(None, program, |history| f(&Past::of(cluster).with_history(history)))
    })
}

/// Dumps a live cluster to memory and loads the dump as `-f` would.
fn load_live(args: &AnalysisArgs, program: &Program) -> anyhow::Result<AnalysisTarget> {
    let configuration = setup::read_configuration(&args.input, false, program)?;
    let (dump, target, namespace) =
        dump::read(&args.connection, args.namespace.as_deref(), true, false, program)
            .map_err(name_other_sources)?;
    let setup = assemble_live(&configuration, dump, &target.context, args, program)?;
    let kubectl = connection::from_args(&args.connection).kubectl_flags(&target);
    Ok(AnalysisTarget::from_setup(setup, Some(&namespace), kubectl))
}

/// Adds the flags that require no cluster to the error that no cluster is configured.
pub(crate) fn name_other_sources(error: anyhow::Error) -> anyhow::Error {
    if !matches!(error.downcast_ref(), Some(ConnectError::NoCluster { .. })) {
        return error;
    }
    anyhow!(
        "{error}\nWithout a cluster, use -f FILE for a dump, --rec FILE for a recording, or --sample for the built-in \
         sample."
    )
}

/// Builds the sandbox for the dump of a live cluster.
pub(crate) fn assemble_live(
    configuration: &ConfigRequest,
    dump: ClusterDump,
    context: &str,
    args: &AnalysisArgs,
    program: &Program,
) -> anyhow::Result<Setup> {
    let options = LoadOptions { is_strict: args.input.strict, seed: args.input.seed };
    let inputs = SandboxInputs {
        input: LoadedInput::from_dump(dump::files(&dump).collect(), options)?,
        source: ClusterSource::Context(context.to_owned()),
        start: setup::START,
        controllers: args.input.controllers.settings()?,
        is_grouping: true,
        prepare: None,
    };
    drop(dump);

    let record = RecordArgs::default();
    setup::assemble(configuration, inputs, &args.input, &record, RunMode::Headless, program)
}

/// Applies the flags that select another release to the state of a recording, and prints its summary.
fn load_recording(
    mut target: Target,
    location: &str,
    gates: &GateArgs,
    program: &Program,
) -> anyhow::Result<Target> {
    if gates.is_set() {
        target = recorded_release::restart(target, gates, program)?;
    }
    print_summary_of_report(LoadSummary::new(
        location.into(),
        target.scheduler().objects(),
        target.inventory(),
    ));
    Ok(target)
}
