//! Indicators for a live cluster: the armed state and warning banners.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_api::summary::counted;
use schedscope_cluster::view::LiveView;
use schedscope_session::SessionView;

use super::appearance::ActiveAppearance;
use crate::action::{Action, Context};
use crate::keymap::Keymap;
use crate::login;
use crate::mode::{absence_warning, why_disarmed};
use crate::overlays::Contents;
use crate::overlays::plan_prompt::summary;
use crate::theme::Role;
use crate::widgets::text;

const MAX_LOGIN_LINES: usize = 8;

/// Returns whether the session writes to its cluster.
pub(super) fn is_armed(view: &SessionView) -> bool {
    view.live.as_ref().is_some_and(|live| live.control.is_armed())
}

/// Returns whether the session writes to its cluster, or will once it holds the lease.
pub(super) fn may_write(view: &SessionView) -> bool {
    view.live.as_ref().is_some_and(|live| live.control.may_write())
}

/// Returns the warnings to show above the footer, one line each.
pub(super) fn banners(view: &SessionView, keymap: &Keymap, is_plan_shown: bool, width: u16) -> Vec<String> {
    let Some(live) = &view.live else { return Vec::new() };

    let mut banners = Vec::from_iter(live.absence.and_then(|absence| absence_warning(absence, "a key")));
    banners.extend(why_disarmed(live));
    // A URL or a code must be shown in full.
    let login_problem = live.login_problem.iter().flat_map(login::describe);
    banners.extend(
        login_problem
            .flat_map(|line| text::wrap(&line, usize::from(width.saturating_sub(2)).max(1)))
            .take(MAX_LOGIN_LINES),
    );
    if live.target.is_insecure {
        banners.push(format!(
            "TLS IS NOT VERIFIED: an attacker on the path to {} can read and modify all traffic",
            live.target.server
        ));
    }
    if !is_plan_shown && let Some(proposal) = &live.proposal {
        let key = keymap.key_for(Action::ReviewPlan, &[Context::Global]);
        let key = key.unwrap_or_else(|| format!(":{}", Action::ReviewPlan));
        banners.push(format!("A plan waits, {key} to review: {}", summary(&proposal.plan)));
    }
    banners.extend(ignored_refusals(live));
    banners
}

/// Returns the warning for the holds and protections of a session that is no longer armed.
fn ignored_refusals(live: &LiveView) -> Option<String> {
    if live.control.is_armed() {
        return None;
    }

    let describe = |n_held: usize, n_protected: usize| {
        let parts = [("the hold on", n_held), ("the protection of", n_protected)].into_iter();
        let parts = parts.filter(|(_, n)| *n > 0).map(|(what, n)| format!("{what} {}", counted(n, "pod")));
        Some(parts.collect::<Vec<_>>().join(" and ")).filter(|text| !text.is_empty())
    };
    let own = || live.protected.iter().filter(|it| it.is_own);

    match describe(live.n_unreported_holds, own().filter(|it| !it.is_reported).count()) {
        Some(unwritten) => Some(format!("Not armed: every scheduler ignores {unwritten}: the write failed")),
        None => {
            Some(format!("Not armed: kube-scheduler ignores {}", describe(live.held.len(), own().count())?))
        }
    }
}

/// Returns the list of the protected and the held pods, if there are any.
pub(super) fn refusals(view: &SessionView) -> Option<Contents> {
    let live = view.live.as_ref().filter(|live| !live.protected.is_empty() || !live.held.is_empty())?;

    Some(Contents::new("protected and held pods", |out| {
        for protected in &live.protected {
            let unwritten = if protected.is_reported { "" } else { " (not written yet)" };
            out.paragraph(format!("{} is protected: {}{unwritten}", protected.pod, protected.message));
        }
        for pod in &live.held {
            out.paragraph(format!("{pod} is held"));
        }
        out.paragraph("To end either, enter :confirm release POD.");
    }))
}

pub(super) fn draw_banners(area: Rect, buf: &mut Buffer, banners: &[String], appearance: &ActiveAppearance) {
    let style = appearance.theme.style(Role::Armed);
    for (banner, y) in banners.iter().zip(area.y..area.bottom()) {
        buf.set_style(Rect { y, height: 1, ..area }, style);
        text::put(buf, area.x + 1, y, area.width.saturating_sub(2), banner, style, &appearance.glyphs);
    }
}

/// Draws `ARMED` in a frame's bottom border, so that the state is visible without colors.
pub(super) fn draw_armed_label(frame: Rect, buf: &mut Buffer, appearance: &ActiveAppearance) {
    const LABEL: &str = " ARMED ";
    let width = LABEL.len() as u16;
    if frame.width > width + 4 && frame.height > 1 {
        let style = appearance.theme.style(Role::Armed);
        text::put(buf, frame.x + 2, frame.bottom() - 1, width, LABEL, style, &appearance.glyphs);
    }
}
