//! Exports a recording as an animated SVG, with one frame per scheduling cycle or marker.
//!
//! The animation uses only CSS, so it also plays where scripts are blocked, such as in a README. Each distinct
//! element is stored once. A viewer without animations, or a user who prefers reduced motion, gets the first frame.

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
    let mut frames =
        Frames { options, console: None, elements: BTreeMap::new(), starts: Vec::new(), millis: 0 };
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

struct Frames<'a> {
    options: &'a AnimationOptions,
    console: Option<OffscreenConsole>,
    /// The frames that show each element, by its layer and text.
    elements: BTreeMap<(usize, String), Vec<usize>>,
    /// The playback time at which each frame appears, in milliseconds.
    starts: Vec<u64>,
    /// The total duration.
    millis: u64,
}

impl Frames<'_> {
    /// Draws a frame that lasted for `recorded` in the recording.
    fn push(&mut self, view: SessionView, recorded: Duration) -> Result<(), ExportError> {
        if self.starts.len() == MAX_FRAMES {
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

        for (layer, elements) in svg::layers(console.draw(), render).into_iter().enumerate() {
            for element in elements {
                self.elements.entry((layer, element)).or_default().push(self.starts.len());
            }
        }

        self.starts.push(self.millis);
        self.millis = self.millis.saturating_add(self.options.pacing.frame_millis(recorded).max(1));
        self.console = Some(console);
        Ok(())
    }

    /// Returns the CSS keyframes of elements that are shown in these frames, which are in ascending order.
    fn keyframes(&self, frames: &[usize]) -> String {
        let mut text = String::new();
        let mut previous = None;
        for (frame, start) in self.starts.iter().enumerate() {
            let opacity = u8::from(frames.binary_search(&frame).is_ok());
            if previous.replace(opacity) != Some(opacity) {
                let share = u128::from(*start) * 100_000 / u128::from(self.millis.max(1));
                text.push_str(&format!("{}.{:03}%{{opacity:{opacity}}}", share / 1000, share % 1000));
            }
        }
        text
    }

    fn document(&self, title: &str) -> String {
        let mut groups: BTreeMap<(usize, &[usize]), String> = BTreeMap::new();
        for ((layer, element), frames) in &self.elements {
            groups.entry((*layer, frames.as_slice())).or_default().push_str(element);
        }

        let mut style = String::new();
        let mut body = String::new();
        for (number, ((_, frames), elements)) in groups.into_iter().enumerate() {
            let keyframes = self.keyframes(frames);
            style.push_str(&format!(
                "@keyframes g{number}{{{keyframes}}}#g{number}{{animation-name:g{number}}}\n"
            ));
            let opacity = u8::from(frames.first() == Some(&0));
            body.push_str(&format!("<g id=\"g{number}\" opacity=\"{opacity}\">\n{elements}</g>\n"));
        }

        let render = &self.options.render;
        format!(
            "{}<style>\ng{{animation:{}ms step-end infinite}}\n{style}\
             @media (prefers-reduced-motion:reduce){{g{{animation:none!important}}}}\n</style>\n{body}</svg>\n",
            svg::header((render.columns, render.rows), render, title),
            self.millis
        )
    }
}
