//! Parses `:record`, and `:save-last` and `:export`, which differ only in what they do without a known extension.

use std::path::Path;

use schedscope_session::{RecordCommand, RecordTo, SaveContent, SaveRequest};

use super::invocation::{Invocation, ParseResult, invalid, session};
use super::parsed::ParsedCommand;
use crate::event_loop::files::typed_path;
use crate::export::{ExportRequest, Format, Range};

/// What the extension of a file stands for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FileFormat {
    Recording,
    Cluster,
    Export(Format),
}

impl FileFormat {
    fn of(path: &Path, range: &Range) -> Option<Self> {
        match path.extension()?.to_str()?.to_ascii_lowercase().as_str() {
            "rec" | "zst" => Some(Self::Recording),
            "yaml" | "yml" => Some(Self::Cluster),
            _ => Format::of_file(path, range).map(Self::Export),
        }
    }
}

/// The arguments of `:save-last` and `:export`.
#[derive(Default)]
struct Arguments {
    name: Option<String>,
    range: Range,
    redacts: bool,
}

impl Arguments {
    fn parse(call: &Invocation<'_>) -> ParseResult<Self> {
        let mut parsed = Self { redacts: call.args.contains(&"--redact"), ..Self::default() };
        let words: Vec<&str> = call.args.iter().copied().filter(|word| *word != "--redact").collect();

        // The names of files and markers can have spaces, so each lasts until the next flag.
        for words in words.chunk_by(|_, next| !next.starts_with("--")) {
            match words {
                ["--from", position @ ..] => parsed.range.from = position.join(" ").parse()?,
                ["--to", position @ ..] => parsed.range.to = position.join(" ").parse()?,
                [flag, ..] if flag.starts_with("--") => return Err(call.usage()),
                _ => parsed.name = Some(words.join(" ")),
            }
        }
        Ok(parsed)
    }

    /// Returns the command for the format of the file, or for `default` if the file has none.
    fn into_command(self, call: &Invocation<'_>, default: Option<FileFormat>) -> ParseResult {
        let Self { name, range, redacts } = self;
        let path = name.as_deref().map(typed_path);
        let format = path.as_deref().and_then(|path| FileFormat::of(path, &range)).or(default);

        let content = match (format, name) {
            (None, None) => return Err(call.usage()),
            (None, Some(name)) => {
                return Err(invalid(
                    &name,
                    "the name of a .rec, .rec.zst, .yaml, .html, .md, .cast or .svg file",
                ));
            }
            (Some(FileFormat::Export(Format::Svg)), _) if redacts => {
                return Err(invalid(
                    "--redact",
                    "possible for the screen: export an .html, .md or .cast file",
                ));
            }
            (Some(FileFormat::Export(Format::Svg)), name) => return Ok(ParsedCommand::Export(name)),
            (Some(FileFormat::Export(format)), _) => {
                let path = path.unwrap_or_default();
                return Ok(ParsedCommand::ExportSession(ExportRequest { path, format, range, redacts }));
            }
            (Some(FileFormat::Recording | FileFormat::Cluster), _) if range != Range::default() => {
                return Err(invalid(
                    "--from or --to",
                    "possible for a recording or a cluster, which is saved whole",
                ));
            }
            (Some(FileFormat::Recording), _) => SaveContent::Recording,
            (Some(FileFormat::Cluster), _) => SaveContent::Cluster,
        };

        let to = path.map_or(RecordTo::AnyFile, RecordTo::File);
        session(RecordCommand::Save(SaveRequest { to, content, redacts, may_replace: true }))
    }
}

pub(super) fn save_last(call: &Invocation<'_>) -> ParseResult {
    Arguments::parse(call)?.into_command(call, Some(FileFormat::Recording))
}

pub(super) fn export(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Export(None));
    }
    Arguments::parse(call)?.into_command(call, None)
}

pub(super) fn record(call: &Invocation<'_>) -> ParseResult {
    if call.args == ["stop"] || (call.args.is_empty() && call.view.recorder.is_some()) {
        return session(RecordCommand::Stop);
    }
    let Some(name) = call.optional_text() else { return session(RecordCommand::Start(RecordTo::AnyFile)) };

    let path = typed_path(&name);
    if FileFormat::of(&path, &Range::default()).is_some_and(|format| format != FileFormat::Recording) {
        return Err(invalid(&name, "the name of a recording: use .rec or .rec.zst, or :export for a page"));
    }
    session(RecordCommand::Start(RecordTo::File(path)))
}
