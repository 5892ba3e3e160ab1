//! The formats of an export.

use std::io::{BufWriter, Write};
use std::path::Path;

use schedscope_recording::recorder::{new_file, remove_partial_file};

use super::playback::Playback;
use super::{ExportError, animation, cast, markdown, offscreen, svg};

/// A format with its options.
#[derive(Clone, Debug)]
pub enum Export {
    /// An SVG that plays by itself.
    Animation(animation::AnimationOptions),
    /// An asciicast.
    Cast(cast::CastOptions),
    /// A report of the cycles.
    Markdown(markdown::MarkdownOptions),
    /// An SVG of the last position.
    Svg(offscreen::RenderOptions),
}

impl Export {
    /// Writes a playback in this format, and flushes `out`.
    ///
    /// # Errors
    /// Returns an error if the recording cannot be replayed, the range is too long for the format, or writing fails.
    pub fn write(&self, playback: &Playback<'_>, out: &mut dyn Write) -> Result<(), ExportError> {
        match self {
            Self::Animation(options) => out.write_all(animation::animation(playback, options)?.as_bytes())?,
            Self::Cast(options) => cast::cast(playback, options, out)?,
            Self::Markdown(options) => markdown::markdown(playback, options, out)?,
            Self::Svg(options) => out.write_all(svg::svg(playback, options)?.as_bytes())?,
        }
        Ok(out.flush()?)
    }

    /// Like [`Self::write`], to a new file that only its owner can read. Removes the file unless it is complete.
    ///
    /// # Errors
    /// Also returns an error if the file exists or cannot be created.
    pub fn write_file(&self, playback: &Playback<'_>, path: &Path) -> Result<(), ExportError> {
        let file = new_file(path).map_err(|error| ExportError::Create { path: path.to_owned(), error })?;
        let written = self.write(playback, &mut BufWriter::new(file));
        written.inspect_err(|_| remove_partial_file(path))
    }
}
