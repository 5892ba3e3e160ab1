//! Exports a recording as asciicast v3 or v2 (`docs.asciinema.org/manual/asciicast`).
//!
//! The format is JSON Lines: a header, then events `[time, code, data]`. The time is in seconds: since the
//! previous event in v3, since the start in v2. Code `o` is output, `m` a marker (players can pause at it or
//! jump to it), `x` the exit status (v3). Times are whole milliseconds, so no rounding errors accumulate.

use std::io::Write;
use std::time::Duration as Elapsed;

use ratatui::buffer::Buffer;
use serde_json::{Value, json};

use schedscope_recording::MarkKind;
use schedscope_scheduler::view::View;
use schedscope_session::{RunState, SessionView, Speed};

use super::offscreen::{OffscreenConsole, RenderOptions};
use super::playback::{Playback, Player, Stops};
use super::runs::hex;
use super::{ExportError, Pacing, ansi, outcome_text};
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
    /// The format version.
    pub version: CastVersion,
    /// The duration of frames.
    pub pacing: Pacing,
}

/// Writes a recording as asciicast.
pub(super) fn cast(
    playback: &Playback<'_>,
    options: &CastOptions,
    out: &mut dyn Write,
) -> Result<(), ExportError> {
    let mut asciicast = Asciicast {
        options,
        out,
        at: 0,
        written: 0,
        screen: Buffer::empty(ratatui::layout::Rect::new(0, 0, options.render.columns, options.render.rows)),
        last_cycle: None,
    };

    asciicast.header(playback)?;
    asciicast.event("o", ansi::BEGIN)?;

    let mut console = None;
    playback.play(Stops::Operations, |player| {
        let console = console.get_or_insert_with(|| OffscreenConsole::open(player, &options.render, false));
        asciicast.stop(player, console)
    })?;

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
    /// The current screen contents.
    screen: Buffer,
    /// The last cycle for which a marker was written.
    last_cycle: Option<u64>,
}

impl Asciicast<'_> {
    fn header(&mut self, playback: &Playback<'_>) -> Result<(), ExportError> {
        let render = &self.options.render;
        let (fg, bg) = render.colors();
        let palette = ANSI16.map(|(_, _, rgb)| hex(rgb)).join(":");
        let theme = json!({"fg": hex(fg), "bg": hex(bg), "palette": palette});
        let timestamp = playback.header().start.as_nanos() / 1_000_000_000;
        let title = format!("schedscope: {}", playback.title());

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

    fn stop(&mut self, player: &mut Player<'_>, console: &mut OffscreenConsole) -> Result<(), ExportError> {
        let pacing = self.options.pacing;
        let speed = Speed::Times(pacing.speed.max(1));
        let view = SessionView { run_state: RunState::Running, speed, ..console.view_of(player) };

        // The cycle of a mark at a phase has no outcome yet.
        if !player.debugger().is_mid_cycle() {
            self.mark_cycles(&view.scheduler)?;
        }
        for placed in player.marks() {
            let kind = match placed.mark.kind {
                MarkKind::Marker => "marker",
                MarkKind::Note => "note",
                MarkKind::Change => "change",
                MarkKind::Branch => "branch",
            };
            self.event("m", &format!("{kind}: {}", clean(&placed.mark.text)))?;
        }

        console.wait(Elapsed::from_millis(self.at));
        console.show(view);
        for caption in player.captions() {
            let until = self.at.saturating_add(pacing.frame_millis(player.duration(), &caption.text));
            match OffscreenConsole::of_note(player, &caption, &self.options.render) {
                Some(mut note) => self.draw(note.draw())?,
                None => {
                    console.wait(Elapsed::from_millis(self.at));
                    console.set_caption(&caption);
                    self.hold(console, until)?;
                }
            }
            self.at = until;
        }
        Ok(())
    }

    /// Writes a marker for each cycle that has finished since the last call.
    fn mark_cycles(&mut self, view: &View) -> Result<(), ExportError> {
        let newest = view.history.back().map_or(0, |line| line.number);
        // Skip cycles that finished before the range.
        let last = self.last_cycle.unwrap_or(newest);
        self.last_cycle = Some(last.max(newest));

        for line in view.history.iter().filter(|line| line.number > last) {
            let outcome = outcome_text(&line.outcome, view.observed_periods.contains_cycle(line.number));
            self.event("m", &clean(&format!("cycle {}: {} {outcome}", line.number, line.pod)))?;
        }
        Ok(())
    }

    /// Writes the difference between a frame and the previous one.
    fn draw(&mut self, buffer: &Buffer) -> Result<(), ExportError> {
        let output = ansi::difference(&self.screen, buffer);
        self.screen.clone_from(buffer);
        if output.is_empty() { Ok(()) } else { self.event("o", &output) }
    }

    /// Draws the console, and again whenever a highlight or a notice expires before `until`.
    fn hold(&mut self, console: &mut OffscreenConsole, until: u64) -> Result<(), ExportError> {
        loop {
            self.draw(console.draw())?;

            // Round the deadline up to a whole millisecond.
            let deadline = console
                .deadline()
                .map(|at| u64::try_from(at.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX));
            let Some(deadline) = deadline.filter(|at| *at > self.at && *at < until) else { return Ok(()) };
            self.at = deadline;
            console.wait(Elapsed::from_millis(deadline));
        }
    }
}
