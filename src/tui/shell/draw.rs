//! Draws a frame: the status bar, the panes, the footer, the lesson panel and the overlays.

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use super::appearance::ActiveAppearance;
use super::lesson::LessonPanel;
use super::model::Model;
use super::mouse::ScreenMap;
use super::overlay_stack::OverlayStack;
use super::workspace::Workspace;
use super::{live, watches, welcome};
use crate::footer::Footer;
use crate::layout::{Arrangement, Layout, MIN_HEIGHT, MIN_WIDTH, Place, SHARED};
use crate::panes::PaneId;
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::{frame, text};
use crate::{chrome, input, layout};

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
    buf.content.fill(blank);
    let mut map = ScreenMap { area: screen, ..ScreenMap::default() };
    workspace.visible.clear();

    let is_zoomed = workspace.arrangement.is_zoomed;
    let (lesson_area, main) =
        lesson.as_ref().map_or((Rect::ZERO, screen), |it| it.split(screen, is_zoomed, &appearance.glyphs));
    let has_focus = !lesson.as_ref().is_some_and(|lesson| lesson.is_focused());
    // The warning belongs to the status bar, which moves up by one row.
    let warning = input::headline(view).filter(|_| main.height > MIN_HEIGHT);
    let n_warnings = u16::from(warning.is_some());
    let main = Rect { y: main.y + n_warnings, height: main.height - n_warnings, ..main };
    let has_welcome = model.has_welcome && main.height >= MIN_HEIGHT + welcome::HEIGHT;
    let n_welcome = if has_welcome { welcome::HEIGHT } else { 0 };
    let main = Rect { y: main.y + n_welcome, height: main.height - n_welcome, ..main };
    let n_watches = watches::height(main, view);
    let banners = live::banners(view, &appearance.keymap);
    let n_banners =
        u16::try_from(banners.len()).unwrap_or(0).min(main.height.saturating_sub(MIN_HEIGHT + n_watches));
    let main = Rect { height: main.height - n_watches - n_banners, ..main };
    // A replay shows the timeline strip whenever it fits.
    let has_strip = view.replay.is_some();
    let arrangement = Arrangement { has_strip, is_live: view.live.is_some(), ..workspace.arrangement };

    if let Layout::Panes { status, tabs, panes, footer } = layout::layout(main, &arrangement) {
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
        PaneRenderer { model, workspace, buf, map: &mut map, has_focus }.draw_all(&panes, tabs, has_strip);
        map.places = panes;

        let contexts = overlays.contexts().map_or_else(|| workspace.contexts(), <[_]>::to_vec);
        let contents = Footer {
            keymap: &appearance.keymap,
            contexts: &contexts,
            overlay_hints: overlays.hints(),
            selected: workspace.selected.as_ref(),
            can_escape: workspace.can_escape(),
            may_write: live::may_write(view),
            notice: model.notice(),
            job: model.job_progress.as_ref(),
        };
        let footer = Rect { y: footer.y + n_watches + n_banners, ..footer };
        crate::footer::draw(footer, buf, &contents, &model.chrome_cx());

        if let Some(lesson) = lesson {
            lesson.draw(lesson_area, buf, appearance);
        }
        workspace.with_overlay_cx(model, |cx| overlays.render(buf, cx));
    } else {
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

/// Draws the panes with their frames and tabs, and records their clickable areas.
struct PaneRenderer<'a> {
    model: &'a Model,
    workspace: &'a mut Workspace,
    buf: &'a mut Buffer,
    map: &'a mut ScreenMap,
    /// Whether a pane has the focus, rather than the lesson panel.
    has_focus: bool,
}

impl PaneRenderer<'_> {
    fn draw_all(&mut self, places: &[Place], tabs: Option<Rect>, has_strip: bool) {
        self.workspace.visible.extend(places.iter().map(|place| place.pane));
        // The timeline strip has its own slot.
        let is_shared = |id: PaneId| SHARED.contains(&id) && !(has_strip && id == PaneId::Timeline);
        let has_shared_slot = places.iter().filter(|place| is_shared(place.pane)).count() == 1;
        // Draw the focused pane first: drawing may move its selection, which the others then follow in the
        // same frame.
        let (focused, others): (Vec<&Place>, Vec<&Place>) =
            places.iter().partition(|place| place.pane == self.workspace.focused());
        for place in focused.into_iter().chain(others) {
            self.draw_pane(place.pane, place.area, tabs.is_none());
            self.workspace.follow_selection(self.model);
            if tabs.is_none() && has_shared_slot && is_shared(place.pane) {
                self.draw_shared_labels(place.pane, place.area);
            }
        }
        if let Some(area) = tabs {
            let counts = PaneId::ALL
                .map(|id| self.workspace.with_pane(id, self.model, |pane, cx| pane.tab_counts(cx)));
            let (visible, focused) = (&self.workspace.visible, self.workspace.focused());
            self.map.tabs.extend(chrome::tabs(
                area,
                self.buf,
                visible,
                focused,
                &counts,
                &self.model.chrome_cx(),
            ));
        }
    }

    fn draw_pane(&mut self, id: PaneId, area: Rect, is_numbered: bool) {
        let appearance = &self.model.appearance;
        let ActiveAppearance { theme, glyphs, .. } = appearance;
        let is_armed = live::is_armed(&self.model.view);
        let (border_role, title_role) = frame_roles(self.has_focus && id == self.workspace.focused());
        let border = theme.style(if is_armed { Role::ArmedBorder } else { border_role });
        let inner = frame::frame(area, self.buf, &Line::default(), border, glyphs);
        let mut title = self.workspace.with_pane(id, self.model, |pane, cx| {
            pane.render(inner, self.buf, cx);
            // Get the title after rendering, so that its counts match.
            pane.title(cx).style(theme.style(title_role))
        });
        if let Some(filter) = self.workspace.filter(id) {
            title.push_span(Span::raw(" "));
            title.push_span(text::span(format!("/{filter}"), theme.style(Role::Match)));
        }
        let reserved = if is_numbered { 8 } else { 4 };
        let title = truncate(title, usize::from(area.width).saturating_sub(reserved), glyphs);
        frame::put_title(area.intersection(self.buf.area), self.buf, &title, glyphs);
        if is_armed {
            live::draw_armed_label(area, self.buf, appearance);
        }
        self.map.contents.push((id, inner));
        if is_numbered {
            self.draw_labels(&[(id, id.label().to_owned())], id, Rect { height: 1, ..area });
        }
    }

    /// Draws the names of the panes that share a slot in its bottom border.
    fn draw_shared_labels(&mut self, current: PaneId, area: Rect) {
        let available = SHARED.into_iter().filter(|id| self.model.available_panes().contains(id));
        let labels: Vec<_> = available.map(|id| (id, format!("{} {}", id.label(), id.as_str()))).collect();
        self.draw_labels(&labels, current, Rect { y: area.bottom() - 1, height: 1, ..area });
    }

    /// Draws clickable labels at the right end of a border, if all of them fit.
    fn draw_labels(&mut self, labels: &[(PaneId, String)], current: PaneId, border: Rect) {
        let ActiveAppearance { theme, glyphs, .. } = &self.model.appearance;
        let width = labels.iter().map(|(_, label)| text::width(label) + 2).sum::<usize>();
        let Some(offset) = usize::from(border.width).checked_sub(width + 2) else { return };
        let (_, title_role) = frame_roles(current == self.workspace.focused());
        let mut x = border.x + 1 + u16::try_from(offset).unwrap_or(0);
        for (id, label) in labels {
            let style = theme.style(if *id == current { title_role } else { Role::Muted });
            let end = text::put(self.buf, x, border.y, border.width, &format!(" {label} "), style, glyphs);
            self.map.tabs.push((*id, Rect { x, width: end - x, ..border }));
            x = end;
        }
    }
}

/// Returns the roles of a frame and its title.
const fn frame_roles(is_focused: bool) -> (Role, Role) {
    if is_focused { (Role::BorderFocused, Role::TitleFocused) } else { (Role::Border, Role::Title) }
}

/// Truncates a title to `columns` columns.
fn truncate(line: Line<'static>, columns: usize, glyphs: &Glyphs) -> Line<'static> {
    if line.width() <= columns {
        return line;
    }
    let mut remaining = columns.saturating_sub(text::width(glyphs.ellipsis));
    let mut spans = Vec::new();
    for span in line.spans {
        let head = text::prefix(&span.content, remaining).to_owned();
        remaining -= text::width(&head);
        let is_truncated = head.len() < span.content.len();
        spans.push(Span::styled(head, span.style));
        if is_truncated {
            spans.push(Span::styled(glyphs.ellipsis, span.style));
            break;
        }
    }
    Line { spans, ..Line::default().style(line.style) }
}
