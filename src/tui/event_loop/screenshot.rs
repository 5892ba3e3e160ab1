//! Saves the console's screen as an SVG image.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use schedscope_files::{FileStamp, Output};

use super::files::typed_path;
use crate::export::offscreen::RenderOptions;
use crate::export::svg;
use crate::shell::Shell;
use crate::widgets::text::clean;

#[derive(Debug, Error)]
pub(super) enum SaveError {
    #[error("--redact: the screen has real names; export an .html, .md or .cast file")]
    NotRedacted,
    #[error(transparent)]
    Write(#[from] io::Error),
}

/// The images that this console has written, and may therefore replace.
#[derive(Debug, Default)]
pub(super) struct Screenshots(Vec<FileStamp>);

impl Screenshots {
    /// Writes the screen to a file, by default the first unused `schedscope-N.svg`, and returns its path.
    pub(super) fn save(&mut self, shell: &mut Shell, name: Option<&str>) -> Result<PathBuf, SaveError> {
        if shell.view().redacts_files {
            return Err(SaveError::NotRedacted);
        }

        let screen = shell.screenshot();
        let columns = screen.area.width;
        let rows = screen.area.height;
        let options = RenderOptions { columns, rows, ..RenderOptions::new(shell.theme().clone()) };
        let image = svg::draw(&screen, &options, &clean(&shell.view().source));

        let path = name.map_or_else(unused_path, typed_path);
        let is_own = FileStamp::of(&path).is_some_and(|stamp| self.0.contains(&stamp));
        Output::new(&path).replacing(is_own).write(image)?;
        self.0.extend(FileStamp::of(&path));
        Ok(path)
    }
}

fn unused_path() -> PathBuf {
    let numbered = |n: u32| PathBuf::from(format!("schedscope-{n}.svg"));
    (1..u32::MAX).map(numbered).find(|path| !path.exists()).unwrap_or_else(|| numbered(0))
}
