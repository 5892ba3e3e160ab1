//! Exports a recording as one interactive web page, in which the reader steps through the recording.
//!
//! The page has the frames that the console drew, and for each frame the frame that each key leads to. `player.js` only
//! displays them. Recorded text reaches the page in two ways: escaped in the timeline, and in compressed JSON from
//! which the player creates text nodes. A content security policy allows that script and no request.

mod document;
mod frames;
mod moves;
mod screens;

use std::io::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use flate2::Compression;
use flate2::write::ZlibEncoder;

use self::document::{document, text};
use self::frames::{Entry, Frames};
use self::moves::Move;
use super::offscreen::RenderOptions;
use super::playback::Playback;
use super::{ExportError, Pacing};

/// Options for the web page.
#[derive(Clone, Debug)]
pub struct PageOptions {
    /// The appearance of the console. Narrow windows get a second, fixed size.
    pub render: RenderOptions,
    /// The duration of frames while the page plays by itself.
    pub pacing: Pacing,
}

pub(super) fn page(playback: &Playback<'_>, options: &PageOptions) -> Result<String, ExportError> {
    let frames = Frames::draw(playback, &options.render, options.pacing)?;

    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(&serde_json::to_vec(&frames).map_err(std::io::Error::from)?)?;

    let header = playback.header();
    let mut about =
        vec![format!("Recorded with schedscope, whose scheduler follows Kubernetes {}.", header.kubernetes)];
    about.extend(playback.caveats());

    let body = format!(
        include_str!("page.html"),
        title = text(&playback.title()),
        about = text(&about.join(" ")),
        changes = changes(playback),
        buttons = Move::ALL.map(button).join("\n"),
        timeline = frames.timeline().iter().map(timeline_item).collect::<String>(),
        frames = BASE64.encode(encoder.finish()?),
    );
    Ok(document(&playback.title(), &options.render, &frames.styles(), &body, include_str!("player.js")))
}

/// A page that an index links to.
#[derive(Clone, Debug)]
pub struct IndexEntry<'a> {
    /// The name of the file in the directory of the index, without `.html`.
    pub name: &'a str,
    /// One line about the recording.
    pub description: &'a str,
}

/// Returns a page that links to exported pages.
pub fn index(entries: &[IndexEntry<'_>], render: &RenderOptions) -> String {
    let item = |entry: &IndexEntry<'_>| {
        let name = text(entry.name);
        format!(
            "<li class=\"note\"><a href=\"./{name}.html\"><b>{name}</b> {}</a></li>\n",
            text(entry.description)
        )
    };
    let body = format!(include_str!("index.html"), items = entries.iter().map(item).collect::<String>());
    document("recordings", render, "", &body, "")
}

fn changes(playback: &Playback<'_>) -> String {
    let lines: Vec<String> = playback.change_sections().to_text(None).lines().map(text).collect();
    if lines.is_empty() {
        return String::new();
    }
    format!("<details><summary>Changes</summary><pre>{}</pre></details>\n", lines.join("\n"))
}

fn button(step: Move) -> String {
    let name: &str = step.into();
    let (label, description) = step.labels();
    let key = step.key().map(|key| format!(" <kbd>{}</kbd>", text(&key))).unwrap_or_default();
    format!("<button data-move=\"{name}\" title=\"{description}\" disabled>{label}{key}</button>")
}

fn timeline_item(entry: &Entry) -> String {
    let class: &str = entry.kind.into();
    let Entry { frame, title, body, .. } = entry;
    format!(
        "<li class=\"{class}\"><a href=\"#{}\"><b>{}</b> {}</a></li>\n",
        text(frame),
        text(title),
        text(body)
    )
}
