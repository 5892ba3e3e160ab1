//! `schedscope recording export`: exports a recording as asciicast, Markdown or SVG.

use std::io::{BufWriter, ErrorKind, stdout};
use std::path::PathBuf;

use anyhow::bail;
use clap::{ArgGroup, Args};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_recording::ReplayError;
use schedscope_tui::commands::parse_duration;
use schedscope_tui::export::animation::AnimationOptions;
use schedscope_tui::export::cast::{CastOptions, CastVersion};
use schedscope_tui::export::format::Export;
use schedscope_tui::export::markdown::MarkdownOptions;
use schedscope_tui::export::offscreen::RenderOptions;
use schedscope_tui::export::playback::Playback;
use schedscope_tui::export::{ExportError, Pacing, Range};
use schedscope_tui::keymap::key::parse_keys;
use schedscope_tui::layout::{MIN_HEIGHT, MIN_WIDTH};
use schedscope_tui::theme::load::BUILT_IN;
use schedscope_tui::theme::{ColorDepth, Theme};

use crate::cli::exit_code;
use crate::cli::output::{print_notice, progress};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// Arguments of `schedscope recording export`.
#[derive(Clone, Debug, Args)]
#[command(
    group(ArgGroup::new("format").required(true)),
    after_help = format!(
        "A POSITION is {}.\n\n\
         Exit codes: 0 written; 1 written up to where the recording is truncated; 2 the file cannot be read, \
         or has no such position; 3 the replay differs; 4 the recording is damaged.",
        PositionSpec::FORMS
    )
)]
pub struct ExportArgs {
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
    #[arg(long, value_name = "POSITION", default_value = "start", conflicts_with = "svg")]
    pub from: PositionSpec,
    /// End the export at this position
    #[arg(long, value_name = "POSITION", default_value = "end", conflicts_with = "svg")]
    pub to: PositionSpec,
    /// Take the SVG screenshot at this position
    #[arg(long, value_name = "POSITION", default_value = "end", conflicts_with_all = ["cast", "markdown", "animated_svg"])]
    pub at: PositionSpec,
    /// Console size in columns and rows
    #[arg(long, value_name = "COLUMNSxROWS", default_value = "120x36", conflicts_with = "markdown")]
    pub size: String,
    /// Theme: dark, light, high-contrast, color-blind or solarized
    #[arg(long, value_name = "NAME", default_value = "dark", conflicts_with = "markdown")]
    pub theme: String,
    /// Use only ASCII characters
    #[arg(long, conflicts_with = "markdown")]
    pub ascii: bool,
    /// Press these keys before the first frame, such as "tab tab z" to show only the matrix
    #[arg(long, value_name = "KEYS", default_value = "", conflicts_with = "markdown")]
    pub keys: String,
    /// Playback speed, as a multiple of the recorded speed
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..), conflicts_with_all = ["markdown", "svg"])]
    pub speed: u32,
    /// Minimum duration of each frame
    #[arg(long, value_name = "DURATION", default_value = "500ms", conflicts_with_all = ["markdown", "svg"])]
    pub frame_min: String,
    /// Maximum duration of each frame without a note
    #[arg(long, value_name = "DURATION", default_value = "2s", conflicts_with_all = ["markdown", "svg"])]
    pub frame_max: String,
    /// Version of the asciicast format
    #[arg(long, value_name = "2|3", default_value_t = 3, value_parser = clap::value_parser!(u8).range(2..=3), conflicts_with_all = ["markdown", "svg", "animated_svg"])]
    pub cast_version: u8,
    /// Maximum number of nodes listed individually in the report's tables
    #[arg(long, value_name = "N", default_value_t = 20, conflicts_with_all = ["cast", "svg", "animated_svg"])]
    pub nodes: usize,
    /// Write to this new file instead of standard output
    #[arg(short = 'o', long, value_name = "OUT")]
    pub output: Option<PathBuf>,
    /// Recording file, or the name of a built-in recording
    #[arg(value_name = "FILE|NAME")]
    pub file: PathBuf,
}

/// Maximum number of console columns or rows.
const SIZE_MAX: u16 = 1000;

/// Exports the recording and returns the exit code.
pub(super) fn run(args: &ExportArgs, program: &Program) -> anyhow::Result<u8> {
    let export = parse_export(args)?;

    let file = args.file.display();
    let source = RecordingSource::find(&args.file)?;
    let recorded = source.open().and_then(RecordedSession::read_intact).map_err(ReplayError::Read);
    let outcome = progress::of_job("exporting", |job| {
        let recorded = recorded?;
        let range = if args.svg {
            Range::new(args.at.clone(), args.at.clone())
        } else {
            Range::new(args.from.clone(), args.to.clone())
        };
        let playback = Playback::new(&recorded, &program.registry, range, job)?;
        match &args.output {
            Some(path) => export.write_file(&playback, path)?,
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
        Err(ExportError::Replay(error)) => {
            print_notice(&format!("{file}: {error}"));
            Ok(exit_code::from_replay(&error))
        }
        Err(error) => bail!("{file}: {error}"),
    }
}

fn parse_export(args: &ExportArgs) -> anyhow::Result<Export> {
    if args.markdown {
        return Ok(Export::Markdown(MarkdownOptions { nodes_max: args.nodes.max(1) }));
    }

    let render = render_options(args)?;
    if args.svg {
        return Ok(Export::Svg(render));
    }

    let duration =
        |flag: &str, text: &str| parse_duration(text).map_err(|error| anyhow::anyhow!("{flag}: {error}"));
    let pacing = Pacing {
        speed: args.speed,
        frame_min: duration("--frame-min", &args.frame_min)?,
        frame_max: duration("--frame-max", &args.frame_max)?,
    };
    if args.animated_svg {
        return Ok(Export::Animation(AnimationOptions { render, pacing }));
    }

    let version = if args.cast_version == 2 { CastVersion::V2 } else { CastVersion::V3 };
    Ok(Export::Cast(CastOptions { render, version, pacing }))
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
        bail!("--theme: unknown theme {:?}; available themes: {}", args.theme, BUILT_IN.join(", "));
    };
    let keys = if args.keys.trim().is_empty() {
        Vec::new()
    } else {
        parse_keys(&args.keys).map_err(|error| anyhow::anyhow!("--keys: {error}"))?
    };

    Ok(RenderOptions { columns, rows, theme, is_ascii: args.ascii, keys })
}
