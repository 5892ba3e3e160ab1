//! `schedscope recording export`: exports a recording as a web page, asciicast, Markdown or SVG.

use std::fs;
use std::io::{BufWriter, ErrorKind, stdout};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{ArgGroup, Args};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_files::{Output, StagedFile};
use schedscope_recording::ReplayError;
use schedscope_tui::commands::parse_duration;
use schedscope_tui::export::cast::{CastOptions, CastVersion};
use schedscope_tui::export::format::Export;
use schedscope_tui::export::html::{IndexEntry, index};
use schedscope_tui::export::markdown::{DEFAULT_NODES, MarkdownOptions};
use schedscope_tui::export::offscreen::RenderOptions;
use schedscope_tui::export::playback::Playback;
use schedscope_tui::export::{ExportError, Format, Pacing, Range};
use schedscope_tui::keymap::key::parse_keys;
use schedscope_tui::layout::{MIN_HEIGHT, MIN_WIDTH};
use schedscope_tui::theme::{ColorDepth, Theme};

use crate::cli::exit_code;
use crate::cli::flags::output_path;
use crate::cli::output::{print_notice, progress};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// Arguments of `schedscope recording export`.
#[derive(Clone, Debug, Args)]
#[command(
    group(ArgGroup::new("format")),
    after_help = format!(
        "The extension of OUT selects the format: .html, .md, .cast or .svg. Standard output requires a flag.\n\n\
         A POSITION is {}.\n\n\
         Exit codes: 0 written; 1 written up to where the recording is truncated; 2 the file cannot be read, \
         or has no such position; 3 the replay differs; 4 the recording is damaged.",
        PositionSpec::FORMS
    )
)]
pub struct ExportArgs {
    /// Export a web page that steps through the recording, and works without schedscope or a network
    #[arg(long, group = "format")]
    pub html: bool,
    /// Export an asciicast for asciinema players, with a marker at each scheduling cycle
    #[arg(long, group = "format")]
    pub cast: bool,
    /// Export a Markdown report with the filter results, scores and outcome of each scheduling cycle
    #[arg(long, group = "format")]
    pub markdown: bool,
    /// Export an SVG screenshot of the console
    #[arg(long, group = "format")]
    pub svg: bool,
    /// Export an animated SVG of the console, with one frame per scheduling cycle or marker
    #[arg(long, group = "format")]
    pub animated_svg: bool,
    /// Start the export at this position
    #[arg(long, value_name = "POSITION", default_value = "start")]
    pub from: PositionSpec,
    /// End the export at this position
    #[arg(long, value_name = "POSITION", default_value = "end")]
    pub to: PositionSpec,
    /// Take the SVG screenshot at this position
    #[arg(long, value_name = "POSITION", default_value = "end")]
    pub at: PositionSpec,
    /// Console size in columns and rows
    #[arg(long, value_name = "COLUMNSxROWS", default_value = "120x36")]
    pub size: String,
    /// Theme: dark, light, high-contrast, color-blind or solarized
    #[arg(long, value_name = "NAME", default_value = "dark")]
    pub theme: String,
    /// Use only ASCII characters
    #[arg(long)]
    pub ascii: bool,
    /// Press these keys before the first frame, such as "tab tab z" to show only the matrix
    #[arg(long, value_name = "KEYS", default_value = "")]
    pub keys: String,
    /// Playback speed, as a multiple of the recorded speed
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub speed: u32,
    /// Minimum duration of each frame
    #[arg(long, value_name = "DURATION", default_value = "500ms")]
    pub frame_min: String,
    /// Maximum duration of each frame without a note
    #[arg(long, value_name = "DURATION", default_value = "2s")]
    pub frame_max: String,
    /// Version of the asciicast format
    #[arg(long, value_name = "2|3", default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=3))]
    pub cast_version: u8,
    /// Maximum number of nodes listed individually in the report's tables
    #[arg(long, value_name = "N", default_value_t = DEFAULT_NODES)]
    pub nodes: usize,
    /// Export all built-in recordings as web pages, with an index, to the new or empty directory OUT
    #[arg(long, group = "format", requires = "output", conflicts_with_all = ["file", "from", "to"])]
    pub built_in: bool,
    /// Write to this new file instead of standard output
    #[arg(short = 'o', long, value_name = "OUT", value_parser = output_path)]
    pub output: Option<PathBuf>,
    /// Recording file, or the name of a built-in recording
    #[arg(value_name = "FILE|NAME", required_unless_present = "built_in")]
    pub file: Option<PathBuf>,
}

impl ExportArgs {
    fn output_file(&self) -> Option<&Path> {
        self.output.as_deref().filter(|path| *path != Path::new("-"))
    }
}

/// Maximum number of console columns or rows.
const SIZE_MAX: u16 = 1000;

/// Exports the recording and returns the exit code.
pub(super) fn run(args: &ExportArgs, program: &Program) -> anyhow::Result<u8> {
    let format = format(args)?;
    let export = parse_export(args, format)?;
    let Some(path) = &args.file else {
        let directory = args.output_file().context("--built-in requires -o DIRECTORY")?;
        export_built_in(directory, &export, &render_options(args)?, program)?;
        return Ok(exit_code::OK);
    };

    let file = path.display();
    let source = RecordingSource::find(path)?;
    let recorded = source.open().and_then(RecordedSession::read_intact).map_err(ReplayError::Read);
    let outcome = progress::of_job("exporting", |job| {
        let recorded = recorded?;
        let range = if format == Format::Svg {
            Range::new(args.at.clone(), args.at.clone())
        } else {
            Range::new(args.from.clone(), args.to.clone())
        };
        let playback = Playback::new(&recorded, &program.registry, range, job)?;
        match args.output_file() {
            Some(path) => Output::new(path).write_with(|out| export.write(&playback, out))?,
            None => export.write(&playback, &mut BufWriter::new(stdout().lock()))?,
        }
        Ok((playback.omitted_marks(), playback.truncation().map(str::to_owned)))
    });

    match outcome {
        Ok((omitted, truncation)) => {
            for line in omitted.iter().chain(&truncation) {
                print_notice(&format!("{file}: {line}"));
            }
            Ok(if truncation.is_some() { exit_code::TRUNCATED } else { exit_code::OK })
        }
        // A closed pipe is not an error.
        Err(ExportError::Write(error)) if error.kind() == ErrorKind::BrokenPipe => Ok(exit_code::OK),
        Err(ExportError::Write(error)) if args.output_file().is_some() => Err(error.into()),
        Err(ExportError::Write(error)) => Err(error).context("writing standard output"),
        Err(ExportError::Replay(error)) => {
            print_notice(&format!("{file}: {error}"));
            Ok(exit_code::from_replay(&error))
        }
        Err(error) => bail!("{file}: {error}"),
    }
}

/// Writes files that a web server can read, unlike other exports: the built-in recordings have nothing private.
fn export_built_in(
    directory: &Path,
    export: &Export,
    render: &RenderOptions,
    program: &Program,
) -> anyhow::Result<()> {
    let name = || directory.display().to_string();
    fs::create_dir_all(directory).with_context(name)?;
    if fs::read_dir(directory).with_context(name)?.next().is_some() {
        bail!("{}: the directory is not empty. Name a new one", name());
    }

    // After a failure, the directory must still be empty for the next attempt.
    let mut staged = Vec::new();
    let mut entries = Vec::new();
    for bundled in schedscope_bundled::recordings::ALL {
        let recorded = RecordedSession::read_intact(bundled.bytes)?;
        let mut page = Vec::new();
        progress::of_job(&format!("exporting {}", bundled.name), |job| {
            export.write(&Playback::new(&recorded, &program.registry, Range::default(), job)?, &mut page)
        })?;

        staged.push(Output::new(directory.join(format!("{}.html", bundled.name))).public().stage(page)?);
        entries.push(IndexEntry { name: bundled.name, description: bundled.description });
    }

    staged.push(Output::new(directory.join("index.html")).public().stage(index(&entries, render))?);
    Ok(staged.into_iter().try_for_each(StagedFile::commit)?)
}

/// Returns the format that a flag or the extension of the output selects.
fn format(args: &ExportArgs) -> anyhow::Result<Format> {
    let flags = [
        (args.html, Format::Html),
        (args.markdown, Format::Markdown),
        (args.cast, Format::Cast),
        (args.svg, Format::Svg),
        (args.animated_svg, Format::Animation),
    ];
    let of_flag = flags.into_iter().find_map(|(is_set, format)| is_set.then_some(format));

    let range = Range::new(args.from.clone(), args.to.clone());
    let of_file = args.output.as_ref().and_then(|path| Format::of_file(path, &range));

    match (of_flag, of_file) {
        _ if args.built_in => Ok(Format::Html),
        (Some(flag), Some(file)) if flag.extension() != file.extension() => {
            bail!(
                "the flag selects .{}, but -o names a .{} file: omit the flag",
                flag.extension(),
                file.extension()
            )
        }
        (Some(format), _) | (None, Some(format)) => Ok(format),
        (None, None) => bail!(
            "name an .html, .md, .cast or .svg file with -o, or pass one of --html, --markdown, --cast, --svg \
             and --animated-svg"
        ),
    }
}

fn parse_export(args: &ExportArgs, format: Format) -> anyhow::Result<Export> {
    let render = render_options(args)?;
    let duration =
        |flag: &str, text: &str| parse_duration(text).map_err(|error| anyhow::anyhow!("{flag}: {error}"));
    let pacing = Pacing {
        speed: args.speed,
        frame_min: duration("--frame-min", &args.frame_min)?,
        frame_max: duration("--frame-max", &args.frame_max)?,
    };
    check_flags_apply(args, format, &render, pacing)?;

    Ok(match format {
        Format::Markdown => Export::Markdown(MarkdownOptions { nodes_max: args.nodes.max(1) }),
        Format::Cast if args.cast_version == 2 => {
            Export::Cast(CastOptions { render, version: CastVersion::V2, pacing })
        }
        _ => Export::new(format, render, pacing),
    })
}

/// Rejects a flag that would be ignored. The parser cannot, because it does not know the format of a file.
fn check_flags_apply(
    args: &ExportArgs,
    format: Format,
    render: &RenderOptions,
    pacing: Pacing,
) -> anyhow::Result<()> {
    let has_range = Range::new(args.from.clone(), args.to.clone()) != Range::default();
    let has_appearance = *render != RenderOptions::new(Theme::dark(ColorDepth::TrueColor));

    match format {
        Format::Svg if has_range => bail!("--from and --to cannot be used with --svg: use --at"),
        Format::Markdown if has_appearance => {
            bail!("--size, --theme, --ascii and --keys cannot be used with Markdown")
        }
        Format::Markdown | Format::Svg if pacing != Pacing::default() => {
            bail!("--speed, --frame-min and --frame-max require a format that plays")
        }
        _ if format != Format::Svg && args.at != PositionSpec::End => {
            bail!("--at is only for an SVG screenshot: use --from and --to")
        }
        _ if format != Format::Cast && args.cast_version == 2 => {
            bail!("--cast-version is only for an asciicast")
        }
        _ if format != Format::Markdown && args.nodes != DEFAULT_NODES => {
            bail!("--nodes is only for Markdown")
        }
        _ => Ok(()),
    }
}

fn render_options(args: &ExportArgs) -> anyhow::Result<RenderOptions> {
    let size = args
        .size
        .split_once('x')
        .and_then(|(columns, rows)| Some((columns.parse::<u16>().ok()?, rows.parse::<u16>().ok()?)));
    let fits = |(columns, rows): &(u16, u16)| {
        (MIN_WIDTH..=SIZE_MAX).contains(columns) && (MIN_HEIGHT..=SIZE_MAX).contains(rows)
    };
    let Some((columns, rows)) = size.filter(fits) else {
        bail!(
            "--size: {:?} is not a size such as 120x36, from {MIN_WIDTH}x{MIN_HEIGHT} to {SIZE_MAX}x{SIZE_MAX}",
            args.size
        );
    };

    let Some(theme) = Theme::built_in(&args.theme, ColorDepth::TrueColor) else {
        bail!(
            "--theme: unknown theme {:?}; available themes: {}",
            args.theme,
            schedscope_themes::NAMES.join(", ")
        );
    };
    let keys = if args.keys.trim().is_empty() {
        Vec::new()
    } else {
        parse_keys(&args.keys).map_err(|error| anyhow::anyhow!("--keys: {error}"))?
    };

    Ok(RenderOptions { columns, rows, theme, is_ascii: args.ascii, keys })
}
