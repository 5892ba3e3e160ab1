//! `schedscope generate`: generates manifests for a cluster of a given size and workload mix.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use schedscope_files::{Output, StagedFile};
use schedscope_sandbox::generate::{
    GenerateOptions, ManifestFile, WorkloadType, generate, parse_mix, parse_share,
};

use crate::cli::exit_code;
use crate::cli::flags::{ObjectLimitArgs, output_path};
use crate::cli::output::{print, print_notice};

/// Arguments of `schedscope generate`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Workloads for --mix: web, api, batch, db (volumes), cache, gpu (an extended resource), devices \
                  (DynamicResources), system (a pod on every node). The same flags produce identical output.\n\n\
                  Exit codes: 0 written; 2 the parameters are invalid, or the output cannot be written."
)]
pub struct GenerateArgs {
    /// Number of nodes
    #[arg(long, value_name = "N", default_value_t = 20)]
    pub nodes: usize,
    /// Number of pods, including pending pods; defaults to 10 per node
    #[arg(long, value_name = "N")]
    pub pods: Option<usize>,
    /// Number of zones
    #[arg(long, value_name = "N", default_value_t = 3)]
    pub zones: usize,
    /// Workload types and their shares of the pods: web,batch or web=5,batch=2
    #[arg(long, value_name = "WORKLOAD[=SHARE],...", default_value = "web=4,api=3,batch=2,db=1,system=1")]
    pub mix: String,
    /// Random seed
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Fraction of the nodes' CPU that running pods request: 0.6 or 60%
    #[arg(long, value_name = "SHARE", default_value = "60%", value_parser = share)]
    pub utilization: u32,
    /// Number of pending pods, or a percentage such as 5%
    #[arg(long, value_name = "N|SHARE%", default_value = "5%")]
    pub pending: String,
    /// Write files to this directory, creating it if necessary, instead of standard output
    #[arg(short = 'o', long, value_name = "DIR|-", value_parser = output_path)]
    pub output: Option<PathBuf>,
    /// The size limit of the cluster.
    #[command(flatten)]
    pub limit: ObjectLimitArgs,
}

/// Parses a fraction or a percentage into thousandths.
fn share(text: &str) -> anyhow::Result<u32> {
    parse_share(text).context("expected a fraction such as 0.6 or 60%")
}

/// Generates and writes the manifests, and returns the exit code.
pub(super) fn run(args: &GenerateArgs) -> anyhow::Result<u8> {
    let pods = args.pods.unwrap_or(args.nodes.saturating_mul(10));
    let pending = if args.pending.ends_with('%') {
        let per_mille = share(&args.pending).map_err(|error| anyhow::anyhow!("--pending: {error}"))?;
        pods.saturating_mul(per_mille as usize) / 1_000
    } else {
        args.pending.parse().with_context(|| format!("--pending: {:?}", args.pending))?
    };
    let mix: Vec<(WorkloadType, u32)> =
        parse_mix(&args.mix).map_err(|error| anyhow::anyhow!("--mix: {error}"))?;

    let options = GenerateOptions {
        nodes: args.nodes,
        pods,
        zones: args.zones.min(args.nodes.max(1)),
        mix,
        seed: args.seed,
        utilization: args.utilization,
        pending,
    };
    options.check(args.limit.max_objects).map_err(|error| anyhow::anyhow!("--{error}"))?;

    let generated = generate(&options);
    match args.output.as_ref().filter(|path| *path != Path::new("-")) {
        None => {
            for manifest in &generated.files {
                print(&manifest.text)?;
            }
        }
        Some(directory) => {
            fs::create_dir_all(directory).with_context(|| directory.display().to_string())?;

            // Some of the files would pass for a whole cluster.
            let stage = |manifest: &ManifestFile| {
                Output::new(directory.join(manifest.file)).public().stage(&manifest.text)
            };
            let staged: Vec<StagedFile> = generated.files.iter().map(stage).collect::<Result<_, _>>()?;
            staged.into_iter().try_for_each(StagedFile::commit)?;
        }
    }

    print_notice(&format!("{} nodes, {generated}", args.nodes));
    Ok(exit_code::OK)
}
