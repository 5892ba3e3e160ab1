//! The formats of an export.

use std::io::Write;

use schedscope_session::{Exporter, RecordCommand, RecordTo, SaveContent, SaveRequest, SessionCommand};

use super::playback::Playback;
use super::{
    ExportError, ExportRequest, Format, Pacing, Range, animation, cast, html, markdown, offscreen, svg,
};
use crate::theme::Theme;

/// A format with its options.
#[derive(Clone, Debug)]
pub enum Export {
    /// An SVG that plays by itself.
    Animation(animation::AnimationOptions),
    /// An asciicast.
    Cast(cast::CastOptions),
    /// An interactive web page for stepping through the recording.
    Html(html::PageOptions),
    /// A report of the cycles.
    Markdown(markdown::MarkdownOptions),
    /// An SVG of the last position.
    Svg(offscreen::RenderOptions),
}

impl Export {
    /// Creates an export with the default of each option that only its format has.
    pub fn new(format: Format, render: offscreen::RenderOptions, pacing: Pacing) -> Self {
        match format {
            Format::Animation => Self::Animation(animation::AnimationOptions { render, pacing }),
            Format::Cast => Self::Cast(cast::CastOptions { render, pacing, version: cast::CastVersion::V3 }),
            Format::Html => Self::Html(html::PageOptions { render, pacing }),
            Format::Markdown => {
                Self::Markdown(markdown::MarkdownOptions { nodes_max: markdown::DEFAULT_NODES })
            }
            Format::Svg => Self::Svg(render),
        }
    }

    /// Writes a playback in this format, and flushes `out`.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be replayed, the range is too long for the format, or writing fails.
    pub fn write(&self, playback: &Playback<'_>, out: &mut dyn Write) -> Result<(), ExportError> {
        match self {
            Self::Animation(options) => out.write_all(animation::animation(playback, options)?.as_bytes())?,
            Self::Cast(options) => cast::cast(playback, options, out)?,
            Self::Html(options) => out.write_all(html::page(playback, options)?.as_bytes())?,
            Self::Markdown(options) => markdown::markdown(playback, options, out)?,
            Self::Svg(options) => out.write_all(svg::svg(playback, options)?.as_bytes())?,
        }
        Ok(out.flush()?)
    }
}

/// Returns the command with which a session exports itself, as a job that shows its progress.
pub fn export_command(request: ExportRequest, theme: Theme) -> SessionCommand {
    let ExportRequest { path, format, range, redacts } = request;
    let export = Export::new(format, offscreen::RenderOptions::new(theme), Pacing::default());

    let exporter = Exporter::new(move |source, out| {
        let range = Range { branch: Some(source.branch), ..range.clone() };
        let playback =
            Playback::new(source.recorded, source.registry, range, source.job)?.with_changes(source.changes);
        Ok(export.write(&playback, out)?)
    });
    let content = SaveContent::Export(exporter);
    RecordCommand::Save(SaveRequest { to: RecordTo::File(path), content, redacts, may_replace: true }).into()
}
