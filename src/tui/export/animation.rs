//! Exports a recording as an animated SVG, with one frame per scheduling cycle or marker.
//!
//! The animation uses only CSS, so it also plays where scripts are blocked, such as in a README. Each distinct
//! element is stored once. A viewer without animations, or a user who prefers reduced motion, gets the first frame.

use std::collections::BTreeMap;

use schedscope_api::{Duration, Time};
use schedscope_session::SessionView;

use super::offscreen::{OffscreenConsole, RenderOptions};
use super::playback::{Caption, Playback, Stops};
use super::{ExportError, MAX_FRAMES, Pacing, svg};

/// Options for the animated SVG export.
#[derive(Clone, Debug)]
pub struct AnimationOptions {
    /// The appearance of the console.
    pub render: RenderOptions,
    /// The duration of frames.
    pub pacing: Pacing,
}

/// Renders a part of a recording as an SVG that repeats indefinitely.
pub(super) fn animation(playback: &Playback<'_>, options: &AnimationOptions) -> Result<String, ExportError> {
    let mut frames = Frames { options, elements: BTreeMap::new(), starts: Vec::new(), millis: 0 };
    let mut console = None;
    let mut candidate: Option<Candidate> = None;

    playback.play(Stops::Operations, |player| {
        let console = console.get_or_insert_with(|| OffscreenConsole::open(player, &options.render, true));
        let view = console.view_of(player);
        let cycle = view.scheduler.counts.cycles;
        let captions = player.captions();

        let mut since = view.now;
        match candidate.take() {
            // The last position of a cycle shows its outcome.
            Some(last) if last.view.scheduler.counts.cycles == cycle => since = last.since,
            Some(last) => {
                console.show(last.view);
                frames.push(console, &Caption::of_marks(&[]), since - last.since)?;
            }
            None => {}
        }
        if !player.is_last() && captions.iter().all(|caption| caption.text.is_empty()) {
            candidate = Some(Candidate { view, since });
            return Ok(());
        }

        let recorded = if player.is_last() { Duration::MAX } else { player.duration() };
        console.show(view);
        for caption in &captions {
            let mut of_note = OffscreenConsole::of_note(player, caption, &options.render);
            frames.push(of_note.as_mut().unwrap_or(console), caption, recorded)?;
        }
        Ok(())
    })?;

    Ok(frames.document(&format!("schedscope: {}", playback.title())))
}

/// A position without a caption, which becomes a frame unless a later one of its cycle replaces it.
struct Candidate {
    view: SessionView,
    /// The recorded time at which the frame starts.
    since: Time,
}

struct Frames<'a> {
    options: &'a AnimationOptions,
    /// The frames that show each element, by its layer and text.
    elements: BTreeMap<(usize, String), Vec<usize>>,
    /// The playback time at which each frame appears, in milliseconds.
    starts: Vec<u64>,
    /// The total duration.
    millis: u64,
}

impl Frames<'_> {
    /// Draws a frame that lasted for `recorded` in the recording.
    fn push(
        &mut self,
        console: &mut OffscreenConsole,
        caption: &Caption,
        recorded: Duration,
    ) -> Result<(), ExportError> {
        if self.starts.len() == MAX_FRAMES {
            return Err(ExportError::TooManyFrames);
        }

        let render = &self.options.render;
        console.set_caption(caption);
        for (layer, elements) in svg::layers(console.draw(), render).into_iter().enumerate() {
            for element in elements {
                self.elements.entry((layer, element)).or_default().push(self.starts.len());
            }
        }

        self.starts.push(self.millis);
        self.millis =
            self.millis.saturating_add(self.options.pacing.frame_millis(recorded, &caption.text).max(1));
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
