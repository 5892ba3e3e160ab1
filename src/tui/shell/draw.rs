//! Draws a frame: the status bar, the panes, the footer, the lesson panel and the overlays.

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::appearance::ActiveAppearance;
use super::lesson::LessonPanel;
use super::model::Model;
use super::mouse::ScreenMap;
use super::overlay_stack::OverlayStack;
use super::workspace::Workspace;
use super::{live, watches, welcome};
use crate::action::Context;
use crate::footer::{self, Footer};
use crate::layout::{Layout, MIN_HEIGHT, MIN_WIDTH, PanePosition};
use crate::panes::{Content, Cx};
use crate::theme::Role;
use crate::widgets::{frame, text};
use crate::{chrome, input};

/// The key contexts that apply regardless of the focused pane.
const CONSOLE_CONTEXTS: &[Context] = &[Context::Stepper, Context::Global];

/// Draws the model on the whole of `buf` and returns where the panes are. The components are mutable because
/// their scroll positions depend on their sizes.
pub(super) fn draw(
    buf: &mut Buffer,
    model: &Model,
    workspace: &mut Workspace,
    overlays: &mut OverlayStack,
    lesson: Option<&mut LessonPanel>,
) -> ScreenMap {
    let Model { view, appearance, .. } = model;
    let screen = buf.area;
    let mut blank = Cell::EMPTY;
    blank.set_style(appearance.theme.style(Role::Screen));
    buf.content.fill(blank.clone());
    let mut map = ScreenMap { area: screen, ..ScreenMap::default() };

    let is_zoomed = workspace.arrangement.is_zoomed;
    let (lesson_area, main) =
        lesson.as_ref().map_or((Rect::ZERO, screen), |it| it.split(screen, is_zoomed, appearance));
    let has_focus = !lesson.as_ref().is_some_and(|lesson| lesson.is_focused());

    // The warning belongs to the status bar, which moves up by one row.
    let warning = if main.height > MIN_HEIGHT { input::headline(view) } else { None };
    let n_warnings = u16::from(warning.is_some());
    let main = Rect { y: main.y + n_warnings, height: main.height - n_warnings, ..main };

    let has_welcome = model.has_welcome && main.height >= MIN_HEIGHT + welcome::HEIGHT;
    let n_welcome = if has_welcome { welcome::HEIGHT } else { 0 };
    let main = Rect { y: main.y + n_welcome, height: main.height - n_welcome, ..main };

    let docked = overlays.docked_height(Rect { height: main.height.saturating_sub(1), ..screen }, view);
    let n_docked = docked.saturating_sub(1).min(main.height.saturating_sub(MIN_HEIGHT));
    let main = Rect { height: main.height - n_docked, ..main };

    let n_watches = watches::height(main, view);
    let banners = live::banners(view, &appearance.keymap, docked > 0, screen.width);
    let n_banners =
        u16::try_from(banners.len()).unwrap_or(0).min(main.height.saturating_sub(MIN_HEIGHT + n_watches));
    let main = Rect { height: main.height - n_watches - n_banners, ..main };

    // The lesson panel shows its own hints.
    let takes_letters = lesson.as_ref().is_some_and(|lesson| lesson.takes('n'));
    let beside_lesson = if takes_letters { &[] } else { CONSOLE_CONTEXTS };
    let contexts = overlays.contexts().or((!has_focus).then_some(beside_lesson));
    let contexts = contexts.map_or_else(|| workspace.contexts(), <[_]>::to_vec);
    let job = model.job_progress.as_ref();
    let job = job.map(|job| footer::job_line(job, &appearance.keymap, &contexts, &appearance.glyphs));
    let notice = model.notice();
    let notice = notice.as_ref().map(|(level, text)| (*level, &**text));
    let notice = footer::notice_lines(job, notice, main, &model.chrome_cx());
    // On a very small screen, the notice covers the panes.
    let n_notices = u16::try_from(notice.len()).unwrap_or(0).min(main.height.saturating_sub(MIN_HEIGHT));
    let main = Rect { height: main.height - n_notices, ..main };

    if let Layout::Panes { status, tabs, mut panes, footer } = workspace.layout(main, model) {
        let footer = Rect { y: footer.y + n_notices, ..footer };
        let above_footer = Rect { y: tabs.bottom(), height: footer.y - tabs.bottom(), ..footer };
        PaneRenderer { model, workspace, buf, map: &mut map, has_focus }.draw_all(&panes);
        // A pane builds its rows when it is drawn, so only now is its height known.
        if let Layout::Panes { panes: settled, .. } = workspace.layout(main, model)
            && settled != panes
        {
            panes = settled;
            for position in above_footer.positions() {
                buf[position].clone_from(&blank);
            }
            PaneRenderer { model, workspace, buf, map: &mut map, has_focus }.draw_all(&panes);
        }

        watches::draw(Rect { height: n_watches, ..footer }, buf, view, appearance);
        let banner_area = Rect { y: footer.y + n_watches, height: n_banners, ..footer };
        live::draw_banners(banner_area, buf, &banners, appearance);

        let status = Rect { y: status.y - n_welcome, ..status };
        welcome::draw(
            Rect { y: status.y + 1, height: n_welcome, ..status },
            buf,
            &model.pane_cx(None, &[], false),
        );
        if let Some(warning) = &warning {
            chrome::input_warning(status, buf, warning, &model.chrome_cx());
        }
        let status = Rect { y: status.y - n_warnings, ..status };
        chrome::status_bar(status, buf, model.log.n_dropped, &model.chrome_cx());
        if model.has_controls {
            map.tabs =
                chrome::tabs(tabs, buf, workspace.arrangement.view, &appearance.keymap, &model.chrome_cx());
        }
        map.places = panes;

        let contents = Footer {
            keymap: &appearance.keymap,
            contexts: &contexts,
            overlay_hints: overlays.hints(),
            selection: workspace.selection(model),
            can_escape: workspace.can_escape(),
            can_return_to_cluster: model.can_return_to_cluster(),
            may_write: live::may_write(view),
        };
        let footer = Rect { y: footer.y + n_watches + n_banners, ..footer };
        if model.has_controls {
            footer::draw(footer, buf, &contents, &model.chrome_cx());
        }

        if let Some(lesson) = lesson {
            for (_, area) in &map.contents {
                lesson.draw_evidence(*area, buf, appearance);
            }
            lesson.draw(lesson_area, buf, appearance);
        }

        // An overlay can act on the cluster, so it must not cover the mode and the cluster's name.
        // A dialog ends above the notice. A text input may take the place of the footer.
        let is_input = contexts.first() == Some(&Context::TextInput);
        let height = screen.bottom() - status.bottom() - if is_input || docked > 0 { 0 } else { n_notices };
        let below_status = Rect { y: status.bottom(), height, ..screen };
        workspace.with_overlay_cx(model, |cx| overlays.render(below_status, buf, cx));

        // The result of a key in an overlay must be visible too, but must not hide a line of a plan.
        let above_dock = Rect { height: screen.height - docked, ..screen };
        footer::draw_notice(above_footer.intersection(above_dock), buf, &notice, &model.chrome_cx());
    } else {
        workspace.visible.clear();
        // Keys still work, so the user must see which cluster they affect.
        if screen.height > 1 {
            chrome::status_bar(Rect { height: 1, ..screen }, buf, model.log.n_dropped, &model.chrome_cx());
        }
        draw_too_small(buf, appearance);
    }

    if model.jobs().is_some() {
        workspace.release_hidden_panes();
    }
    map
}

fn draw_too_small(buf: &mut Buffer, appearance: &ActiveAppearance) {
    let Rect { x, y, width, height } = buf.area;
    let times = appearance.glyphs.times;
    let line = format!("too small: {MIN_WIDTH}{times}{MIN_HEIGHT} is needed, this is {width}{times}{height}");
    text::put(
        buf,
        x,
        y + height / 2,
        width,
        &line,
        appearance.theme.style(Role::Warning),
        &appearance.glyphs,
    );
}

/// Draws the panes with their frames, and records their clickable areas.
struct PaneRenderer<'a> {
    model: &'a Model,
    workspace: &'a mut Workspace,
    buf: &'a mut Buffer,
    map: &'a mut ScreenMap,
    /// Whether a pane has the focus, rather than the lesson panel.
    has_focus: bool,
}

impl PaneRenderer<'_> {
    fn draw_all(&mut self, places: &[PanePosition]) {
        self.workspace.visible = places.iter().map(|place| place.pane).collect();
        self.map.contents.clear();
        // Draw the focused pane first: drawing may move its selection, which the others then follow in the
        // same frame.
        let (focused, others): (Vec<&PanePosition>, Vec<&PanePosition>) =
            places.iter().partition(|place| place.pane == self.workspace.focused());
        for place in focused.into_iter().chain(others) {
            self.draw_pane(place);
            self.workspace.look(self.model);
        }
    }

    fn draw_pane(&mut self, place: &PanePosition) {
        let PanePosition { pane: id, area, content, .. } = *place;
        let appearance = &self.model.appearance;
        let ActiveAppearance { theme, glyphs, .. } = appearance;
        let is_armed = live::is_armed(&self.model.view);
        let (border_role, title_role) = frame_roles(self.has_focus && id == self.workspace.focused());
        let border = theme.style(if is_armed { Role::ArmedBorder } else { border_role });
        frame::stacked(area, self.buf, (place.is_first, place.is_last), border, glyphs);

        let (mut title, n_hidden) = self.workspace.with_pane(id, self.model, |pane, cx| {
            let cx = &Cx { focused: cx.focused && self.has_focus, ..*cx };
            pane.render(place.inner(), self.buf, cx);
            // Get the title after rendering, so that its counts match.
            let mut title = pane.title(cx).style(theme.style(title_role));
            if place.is_collapsed()
                && let Content::Empty(message) = content
            {
                let message = format!(" {} {message}", glyphs.dot);
                title.push_span(text::span(message, theme.style(Role::Muted).not_bold()));
            }
            (title, if place.is_collapsed() { 0 } else { pane.n_hidden() })
        });

        if let Some(filter) = self.workspace.filter(id) {
            title.push_span(Span::raw(" "));
            title.push_span(text::span(format!("/{filter}"), theme.style(Role::Match)));
        }

        let counted = format!(" {n_hidden} hidden ");
        // A title has its corner and a space on each side.
        let has_room = title.width() + text::width(&counted) + 5 <= usize::from(area.width);
        let label = if n_hidden > 0 && has_room { counted } else { String::new() };

        let label_width = text::length(text::width(&label));
        let title_area = Rect { width: area.width.saturating_sub(label_width + 1), ..area };
        frame::put_title(title_area, self.buf, &title, glyphs);
        text::put(self.buf, title_area.right(), area.y, label_width, &label, theme.style(title_role), glyphs);

        if is_armed && place.is_last {
            live::draw_armed_label(area, self.buf, appearance);
        }
        self.map.contents.push((id, place.inner()));
    }
}

/// Returns the roles of a frame and its title.
const fn frame_roles(is_focused: bool) -> (Role, Role) {
    if is_focused { (Role::BorderFocused, Role::TitleFocused) } else { (Role::Border, Role::Title) }
}
