//! Exports a recording as asciicast v3 or v2 (`docs.asciinema.org/manual/asciicast`).
//!
//! The format is JSON Lines: a header, then events `[time, code, data]`. The time is in seconds: since the
//! previous event in v3, since the start in v2. Code `o` is output, `m` a marker (players can pause at it or
//! jump to it), `x` the exit status (v3). Times are whole milliseconds, so no rounding errors accumulate.

use std::io::{BufRead, Write};
use std::time::Duration as Elapsed;

use ratatui::buffer::Buffer;
use serde_json::{Value, json};

use schedscope_api::Duration;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::{RunState, Speed};

use super::offscreen::{OffscreenConsole, RenderOptions};
use super::svg::hex;
use super::{ExportError, Pacing, Range, ansi, attempts_since, outcome_text, play_range, session_view};
use crate::export::playback::{Mark, Outline, PlaybackPoint};
use crate::theme::color::ANSI16;
use crate::widgets::text::clean;

/// The version of the format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CastVersion {
    /// Absolute times. Supported by every player.
    V2,
    /// Relative times.
    V3,
}

/// Options for the asciicast export.
#[derive(Clone, Debug)]
pub struct CastOptions {
    /// The appearance of the console.
    pub render: RenderOptions,
    /// The part of the recording to export.
    pub range: Range,
    /// The format version.
    pub version: CastVersion,
    /// The duration of frames.
    pub pacing: Pacing,
}

/// Writes a recording as asciicast.
///
/// # Errors
/// Returns an error if the recording cannot be replayed, the range does not exist or writing fails.
pub fn cast(
    outline: &Outline,
    reader: impl BufRead,
    registry: &Registry,
    options: &CastOptions,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    let mut asciicast = Asciicast {
        options,
        out,
        at: 0,
        written: 0,
        console: None,
        screen: Buffer::empty(ratatui::layout::Rect::new(0, 0, options.render.columns, options.render.rows)),
        n_notices: 0,
        last_cycle: None,
    };

    asciicast.header(outline)?;
    play_range(outline, reader, registry, &options.range, &mut |point| asciicast.playback_point(point))?;
    asciicast.event("o", ansi::END)?;
    if options.version == CastVersion::V3 {
        asciicast.event("x", "0")?;
    }
    Ok(())
}

struct Asciicast<'a> {
    options: &'a CastOptions,
    out: &'a mut dyn Write,
    /// The current playback time in milliseconds.
    at: u64,
    /// The time of the last event.
    written: u64,
    console: Option<OffscreenConsole>,
    /// The current screen contents.
    screen: Buffer,
    n_notices: u64,
    /// The last cycle for which a marker was written.
    last_cycle: Option<u64>,
}

impl Asciicast<'_> {
    fn header(&mut self, outline: &Outline) -> Result<(), ExportError> {
        let render = &self.options.render;
        let (fg, bg) = render.colors();
        let palette = ANSI16.map(|(_, _, rgb)| hex(rgb)).join(":");
        let theme = json!({"fg": hex(fg), "bg": hex(bg), "palette": palette});
        let timestamp = outline.header.start.as_nanos() / 1_000_000_000;
        let title = format!("schedscope: {}", clean(&outline.header.source));

        let header = match self.options.version {
            CastVersion::V3 => json!({
                "version": 3,
                "term": {"cols": render.columns, "rows": render.rows, "type": "xterm-256color", "theme": theme},
                "timestamp": timestamp,
                "title": title,
            }),
            CastVersion::V2 => json!({
                "version": 2,
                "width": render.columns,
                "height": render.rows,
                "timestamp": timestamp,
                "title": title,
                "env": {"TERM": "xterm-256color"},
                "theme": theme,
            }),
        };

        Ok(writeln!(self.out, "{header}")?)
    }

    fn event(&mut self, code: &str, data: &str) -> Result<(), ExportError> {
        let millis = match self.options.version {
            CastVersion::V3 => self.at - self.written,
            CastVersion::V2 => self.at,
        };
        self.written = self.at;
        let data = Value::from(data);
        writeln!(self.out, "[{}.{:03}, \"{code}\", {data}]", millis / 1000, millis % 1000)?;
        Ok(())
    }

    fn playback_point(&mut self, point: &PlaybackPoint<'_>) -> Result<(), ExportError> {
        let view = session_view(
            point,
            RunState::Running,
            Speed::Times(self.options.pacing.speed.max(1)),
            &mut self.n_notices,
        );

        let marks: Vec<String> = point
            .marks
            .iter()
            .map(|mark| match mark {
                Mark::Marker(name) => format!("marker: {}", clean(name)),
                Mark::Note(text) => format!("note: {}", clean(text)),
            })
            .collect();

        // Skip cycles that finished before the range.
        let cycles: Vec<(u64, String)> = match self.last_cycle {
            None => Vec::new(),
            Some(last) => attempts_since(&view.scheduler, last)
                .into_iter()
                .map(|line| {
                    let outcome = outcome_text(
                        &line.outcome,
                        view.scheduler.observed_periods.contains_cycle(line.number),
                    );
                    let pod = line.pod.to_string();
                    (line.number, format!("cycle {}: {} {}", line.number, clean(&pod), clean(&outcome)))
                })
                .collect(),
        };
        let newest = view.scheduler.history.back().map_or(0, |line| line.number);
        self.last_cycle = Some(self.last_cycle.unwrap_or(newest).max(newest));

        match &mut self.console {
            None => {
                self.event("o", ansi::BEGIN)?;
                self.console = Some(OffscreenConsole::new(view, &self.options.render, false));
            }
            Some(console) => console.show(view, Elapsed::from_millis(self.at)),
        }

        for label in cycles.into_iter().map(|(_, label)| label).chain(marks) {
            self.event("m", &label)?;
        }
        self.draw()?;
        self.hold(point)
    }

    /// Draws a frame and writes its difference from the previous one.
    fn draw(&mut self) -> Result<(), ExportError> {
        let Some(console) = &mut self.console else { return Ok(()) };
        let buffer = console.draw();
        let output = ansi::difference(&self.screen, buffer);
        self.screen.clone_from(buffer);
        if output.is_empty() { Ok(()) } else { self.event("o", &output) }
    }

    /// Holds the frame for its duration, redrawing when highlights or notices expire.
    fn hold(&mut self, point: &PlaybackPoint<'_>) -> Result<(), ExportError> {
        let recorded = point.next_at.map_or(Duration::ZERO, |next| next - point.now());
        let until = self.at + self.options.pacing.frame_millis(recorded);

        loop {
            let deadline = self.console.as_ref().and_then(OffscreenConsole::deadline).map(|at| {
                // Round the deadline up to a whole millisecond.
                u64::try_from(at.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
            });
            let Some(deadline) = deadline.filter(|at| *at > self.at && *at < until) else { break };

            self.at = deadline;
            if let Some(console) = &mut self.console {
                console.wait(Elapsed::from_millis(deadline));
            }
            self.draw()?;
        }

        self.at = until;
        Ok(())
    }
}
