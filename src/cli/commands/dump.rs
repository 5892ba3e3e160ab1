//! `schedscope dump`: saves the objects of a live cluster, or of one moment of a recording, to a file.

use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_api::KubernetesVersion;
use schedscope_api::dump::{ClusterDump, DUMP_FIELD, dump_of_state, make_creatable};
use schedscope_api::inventory::InputPart;
use schedscope_api::manifest::Source;
use schedscope_api::summary::counted;
use schedscope_files::Output;
use schedscope_recording::dump_file::{MetadataPlace, mask_volume_handles, write_yaml};
use schedscope_recording::{DUMP_REDACTION_NOTICE, REDACTION_NOTICE, is_masked, redact_dump};

use crate::cli::exit_code;
use crate::cli::flags::{ConnectionArgs, output_path};
use crate::cli::output::{print_notice, visible_json};
use crate::cli::program::Program;
use crate::cli::sources::dump::{failure_notes, files, permission_notes, read, unread_configuration_notes};
use crate::cli::sources::recorded_state::RecordedPosition;

/// Arguments of `schedscope dump`.
#[derive(Clone, Debug, Args)]
#[command(mut_group("ConnectionArgs", |group| group.conflicts_with("rec")))]
pub struct DumpArgs {
    /// Write the dump to this .tar.gz, .tar.zst, .tar, .yaml or .json file, readable only by you, or as JSON to
    /// standard output with -
    #[arg(short = 'o', long, value_name = "FILE|-", value_parser = output_path)]
    pub output: PathBuf,
    /// Write the state of a recording or a --history-dir at its end or at a position T, as manifests that an API server
    /// accepts
    #[arg(long, value_name = "FILE[@T]", conflicts_with_all = ["all_messages", "namespace"])]
    pub rec: Option<String>,
    /// Overwrite the file if it exists
    #[arg(long)]
    pub force: bool,
    /// Replace names, labels, images and UIDs with pseudonyms
    #[arg(long)]
    pub redact: bool,
    /// Keep all messages of Events, conditions and waiting containers; they can contain credentials
    #[arg(long, conflicts_with = "redact")]
    pub all_messages: bool,
    /// List this namespace for the kinds that you may not list in all namespaces; defaults to the namespace of the
    /// kubeconfig context
    #[arg(short = 'n', long, value_name = "NAMESPACE")]
    pub namespace: Option<String>,
    /// Store this Kubernetes version in the dump instead of the one that the API server reports
    #[arg(long, value_name = "VERSION")]
    pub kubernetes_version: Option<KubernetesVersion>,
    /// Cluster connection flags.
    #[command(flatten)]
    pub connection: ConnectionArgs,
}

/// The file format of a dump.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Format {
    Json(MetadataPlace),
    Yaml(MetadataPlace),
    Tar,
    TarGzip,
    TarZstd,
}

impl Format {
    fn of(path: &Path, place: MetadataPlace) -> anyhow::Result<Self> {
        let suffixes = [
            (".json", Self::Json(place)),
            (".yaml", Self::Yaml(place)),
            (".yml", Self::Yaml(place)),
            (".tar", Self::Tar),
            (".tar.gz", Self::TarGzip),
            (".tgz", Self::TarGzip),
            (".tar.zst", Self::TarZstd),
        ];
        let name = path.to_string_lossy().to_lowercase();
        let format = suffixes.iter().find(|(suffix, _)| name.ends_with(suffix)).map(|(_, format)| *format);
        format.with_context(|| {
            format!("{}: unknown format: use .tar.gz, .tar.zst, .tar, .yaml or .json, or -", path.display())
        })
    }

    fn write(self, dump: &ClusterDump, out: &mut dyn Write) -> io::Result<()> {
        match self {
            Self::Json(place) => {
                let metadata = dump.metadata.to_manifest().to_string();
                let items = dump.lists.iter().flat_map(|list| &list.items);

                write!(out, r#"{{"apiVersion":"v1","kind":"List","#)?;
                if place == MetadataPlace::ListField {
                    write!(out, r#""{DUMP_FIELD}":{},"#, visible_json(&metadata))?;
                }

                write!(out, r#""items":["#)?;
                let first = (place == MetadataPlace::Item).then_some(&metadata);
                for (position, item) in first.into_iter().chain(items).enumerate() {
                    write!(out, "{}\n{}", if position == 0 { "" } else { "," }, visible_json(item))?;
                }
                writeln!(out, "\n]}}")?;
            }
            Self::Yaml(place) => write_yaml(dump, place, out)?,
            Self::Tar => {
                let mut archive = tar::Builder::new(&mut *out);
                for Source { name, text } in files(dump) {
                    let mut header = tar::Header::new_gnu();
                    header.set_size(text.len() as u64);
                    header.set_mode(0o600);
                    header.set_mtime(
                        dump.metadata.captured_at.map_or(0, |time| time.as_nanos() / 1_000_000_000),
                    );
                    archive.append_data(&mut header, format!("cluster-dump/{name}"), text.as_bytes())?;
                }
                archive.finish()?;
            }
            Self::TarGzip => {
                let mut encoder = flate2::write::GzEncoder::new(&mut *out, flate2::Compression::default());
                Self::Tar.write(dump, &mut encoder)?;
                encoder.finish()?;
            }
            Self::TarZstd => {
                let mut encoder = zstd::Encoder::new(&mut *out, zstd::DEFAULT_COMPRESSION_LEVEL)?;
                Self::Tar.write(dump, &mut encoder)?;
                encoder.finish()?;
            }
        }

        out.flush()
    }
}

/// Writes the dump, prints what it contains and lacks, and returns the exit code.
pub(super) fn run(args: &DumpArgs, program: &Program) -> anyhow::Result<u8> {
    let path = &args.output;
    let is_stdout = path.as_os_str() == "-";
    let place = if args.rec.is_some() { MetadataPlace::ListField } else { MetadataPlace::Item };
    let format = if is_stdout { Format::Json(place) } else { Format::of(path, place)? };
    if !is_stdout && !args.force && path.symlink_metadata().is_ok() {
        bail!("{} already exists (use --force to overwrite)", path.display());
    }

    let mut dump = match &args.rec {
        Some(location) => read_recording(location, program)?,
        None => read(&args.connection, args.namespace.as_deref(), false, args.all_messages, program)?.0,
    };
    if let Some(version) = args.kubernetes_version {
        dump.metadata.server_version = Some(version.to_string());
    }

    // The notes are collected before redaction replaces the names in the dump.
    let gaps = permission_notes(&dump.metadata).into_iter().chain(failure_notes(&dump.metadata));
    let gaps: Vec<String> = gaps.chain(unread_configuration_notes(&dump.metadata.schedulers)).collect();

    mask_volume_handles(&mut dump).context("masking the dump")?;
    if args.redact {
        let annotations: Vec<&str> = program.registry.annotations().collect();
        dump = redact_dump(&dump, &annotations).context("redacting the dump")?;
    }
    if args.rec.is_some() {
        make_creatable(&mut dump, is_masked).context("completing the objects")?;
    }

    let destination = if is_stdout { "standard output".to_owned() } else { path.display().to_string() };
    if is_stdout {
        match format.write(&dump, &mut BufWriter::new(io::stdout().lock())) {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(exit_code::OK),
            other => other.context("writing standard output")?,
        }
    } else {
        Output::new(path).replacing(args.force).write_with(|out| format.write(&dump, out))?;
    }

    print_notice(&summary(&dump, &destination));
    gaps.iter().for_each(|note| print_notice(note));
    if args.redact {
        let notices: Vec<&str> = REDACTION_NOTICE.iter().chain(DUMP_REDACTION_NOTICE).copied().collect();
        print_notice(&format!(
            "names are replaced with pseudonyms; the dump still contains:\n- {}",
            notices.join("\n- ")
        ));
    }

    if let Some(outage) = dump.metadata.outage {
        print_notice(&format!("the watch has a gap {outage}, and the objects are from before it"));
        return Ok(exit_code::INCONCLUSIVE);
    }
    Ok(exit_code::OK)
}

fn read_recording(location: &str, program: &Program) -> anyhow::Result<ClusterDump> {
    let mut recording = RecordedPosition::find(location)?;
    let state = recording.skipping_damage(|it| it.state(program))?;

    for ignored in &state.inventory().ignored {
        // A dump of it would pass for a whole cluster.
        if ignored.part == InputPart::InitialList {
            bail!("{}, within its first list of objects", ignored.message);
        }
        print_notice(&ignored.message);
    }

    let at = recording.time.unwrap_or(state.now());
    let mut dump = dump_of_state(state.scheduler().objects(), state.inventory(), at)?;
    dump.metadata.redacted = recording.header().redacted;
    Ok(dump)
}

fn summary(dump: &ClusterDump, destination: &str) -> String {
    let count = |name: &str| -> usize {
        dump.lists
            .iter()
            .filter(|list| list.resource.qualified_name() == name)
            .map(|list| list.items.len())
            .sum()
    };
    let nodes = count("nodes");
    let pods = count("pods");
    let others = dump.lists.iter().map(|list| list.items.len()).sum::<usize>() - nodes - pods;
    let nodes = counted(nodes, "node");
    let pods = counted(pods, "pod");
    let others = counted(others, "other object");
    let version = dump.metadata.server_version.as_ref().map(|version| format!(": Kubernetes {version}"));
    format!("wrote {nodes}, {pods} and {others} to {destination}{}", version.unwrap_or_default())
}
