//! Exports a recording as an animated SVG, with one frame per scheduling cycle or marker.
//!
//! The animation uses only CSS, so it also plays where scripts are blocked, such as in a README. Each distinct row
//! is stored once. A viewer without animations, or a user who prefers reduced motion, gets the first frame.

use std::collections::BTreeMap;
use std::io::BufRead;

use schedscope_api::{Duration, Time};
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::{RunState, SessionView, Speed};

use super::offscreen::{OffscreenConsole, RenderOptions};
use super::playback::Outline;
use super::{ExportError, MAX_FRAMES, Pacing, Range, play_range, session_view, svg};
use crate::widgets::text::clean;

/// Options for the animated SVG export.
#[derive(Clone, Debug)]
pub struct AnimationOptions {
    /// The appearance of the console.
    pub render: RenderOptions,
    /// The part of the recording to export.
    pub range: Range,
    /// The duration of frames.
    pub pacing: Pacing,
}

/// Renders a part of a recording as an SVG that repeats indefinitely.
///
/// # Errors
/// Returns an error if the recording cannot be replayed, or the range does not exist or is too long.
pub fn animation(
    outline: &Outline,
    reader: impl BufRead,
    registry: &Registry,
    options: &AnimationOptions,
) -> Result<String, ExportError> {
    let mut frames = Frames { options, console: None, rows: BTreeMap::new(), frames: Vec::new(), millis: 0 };
    let mut n_notices = 0;
    let mut latest: Option<Candidate> = None;
    play_range(outline, reader, registry, &options.range, &mut |point| {
        let cycle = point.scheduler().counts().cycles;
        let mut since = point.now();
        match latest.take() {
            // The last position of a cycle shows its outcome.
            Some(last) if last.cycle == cycle && !last.is_marked => since = last.since,
            Some(last) => frames.push(last.view, since - last.since)?,
            None => {}
        }
        let view = session_view(point, RunState::Paused, Speed::Times(1), &mut n_notices);
        latest = Some(Candidate { view, cycle, since, is_marked: !point.marks.is_empty() });
        Ok(())
    })?;
    if let Some(last) = latest {
        frames.push(last.view, Duration::MAX)?;
    }
    Ok(frames.document(&format!("schedscope: {}", clean(&outline.header.source))))
}

/// A position that becomes a frame unless a later one replaces it.
struct Candidate {
    view: SessionView,
    cycle: u64,
    /// The recorded time at which the frame starts.
    since: Time,
    is_marked: bool,
}

struct Frame {
    /// The playback time at which the frame appears, in milliseconds.
    start: u64,
    rows: Vec<usize>,
}

struct Frames<'a> {
    options: &'a AnimationOptions,
    console: Option<OffscreenConsole>,
    /// The number of each distinct row, by its elements.
    rows: BTreeMap<String, usize>,
    frames: Vec<Frame>,
    /// The total duration.
    millis: u64,
}

impl Frames<'_> {
    /// Draws a frame that lasted for `recorded` in the recording.
    fn push(&mut self, view: SessionView, recorded: Duration) -> Result<(), ExportError> {
        if self.frames.len() == MAX_FRAMES {
            return Err(ExportError::TooManyFrames);
        }
        let render = &self.options.render;
        let mut console = match self.console.take() {
            Some(mut console) => {
                console.show(view, Duration::from_millis(self.millis));
                console
            }
            None => OffscreenConsole::new(view, render, true),
        };
        let buffer = console.draw();
        let rows = (0..render.rows).map(|y| {
            let next = self.rows.len();
            *self.rows.entry(svg::row(buffer, y, render)).or_insert(next)
        });
        self.frames.push(Frame { start: self.millis, rows: rows.collect() });
        self.millis = self.millis.saturating_add(self.options.pacing.frame_millis(recorded).max(1));
        self.console = Some(console);
        Ok(())
    }

    fn document(&self, title: &str) -> String {
        let render = &self.options.render;
        let percent = |millis: u64| {
            let thousandths = u128::from(millis) * 100_000 / u128::from(self.millis.max(1));
            format!("{}.{:03}%", thousandths / 1000, thousandths % 1000)
        };
        let (mut style, mut groups) = (String::new(), String::new());
        for (number, frame) in self.frames.iter().enumerate() {
            let end = self.frames.get(number + 1).map_or(self.millis, |next| next.start);
            style.push_str(&format!(
                "@keyframes f{number}{{0%{{opacity:0}}{}{{opacity:1}}{}{{opacity:0}}}}\n\
                 #f{number}{{animation:f{number} {}ms step-end infinite}}\n",
                percent(frame.start),
                percent(end),
                self.millis
            ));
            groups.push_str(&format!("<g id=\"f{number}\" opacity=\"{}\">", u8::from(number == 0)));
            groups.extend(frame.rows.iter().map(|row| format!("<use href=\"#r{row}\"/>")));
            groups.push_str("</g>\n");
        }
        let mut out = svg::header((render.columns, render.rows), render, title);
        out.push_str(&format!(
            "<style>\n{style}@media (prefers-reduced-motion:reduce){{g{{animation:none!important}}}}\n</style>\n<defs>\n"
        ));
        out.extend(
            self.rows.iter().map(|(elements, number)| format!("<g id=\"r{number}\">\n{elements}</g>\n")),
        );
        out + "</defs>\n" + &groups + "</svg>\n"
    }
}
