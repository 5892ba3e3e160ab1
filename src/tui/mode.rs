//! The words for what a session is doing, in the status bar and in plain mode.

use schedscope_api::Duration;
use schedscope_api::time::human_duration;
use schedscope_cluster::absence::{Absence, GiveWay};
use schedscope_cluster::control::{DisarmReason, Leadership};
use schedscope_cluster::view::LiveView;
use schedscope_session::{ForkView, RunState, SessionView};

use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;

/// A status bar label that shows one aspect of the session's mode.
pub(crate) struct ModeLabel {
    /// Labels with a higher rank are omitted first if space is short.
    pub rank: u8,
    pub text: String,
    pub role: Role,
    glyph: Option<fn(&Glyphs) -> &'static str>,
}

impl ModeLabel {
    fn new(text: impl Into<String>, role: Role) -> Self {
        Self { rank: 0, text: text.into(), role, glyph: None }
    }

    fn paused(text: &str, role: Role) -> Self {
        Self { glyph: Some(|glyphs| glyphs.paused), ..Self::new(text, role) }
    }

    fn running(text: &str, role: Role) -> Self {
        Self { glyph: Some(|glyphs| glyphs.running), ..Self::new(text, role) }
    }

    /// Returns the text as the status bar shows it.
    pub fn with_glyph(&self, glyphs: &Glyphs) -> String {
        match self.glyph {
            Some(glyph) => format!("{} {}", glyph(glyphs), self.text),
            // This role has a background color.
            None if self.role == Role::Armed => format!(" {} ", self.text),
            None => self.text.clone(),
        }
    }
}

/// Returns the labels of a view, most important first. `requested` is a run state that the view may not have yet.
pub(crate) fn labels(view: &SessionView, requested: Option<RunState>) -> Vec<ModeLabel> {
    let Some(live) = &view.live else { return vec![run_state(view, requested)] };
    let control = &live.control;

    let mut labels = vec![write_access(live, view.fork_view.is_none())];
    if view.fork_view.is_none() {
        labels.push(run_state(view, requested));
    } else if control.is_paused {
        labels.push(ModeLabel {
            rank: u8::from(!control.may_write()),
            ..ModeLabel::paused("live paused", Role::Paused)
        });
    } else if control.may_write() {
        labels.push(ModeLabel::running("live running", Role::Running));
    }

    if (control.is_paused || live.proposal.is_some()) && control.leadership == Leadership::Leading {
        let pods = if live.n_unscheduled == 1 { "pod waits" } else { "pods wait" };
        labels.push(ModeLabel::new(format!("holds Lease, {} {pods}", live.n_unscheduled), Role::Warning));
    }
    if control.is_confirming {
        labels.push(ModeLabel::new("confirm on", Role::StatusBarValue));
    }
    if live.proposal.is_some() {
        labels.push(ModeLabel::new("asking", Role::Warning));
    }
    if !live.protected.is_empty() {
        let text = format!("{} protected", live.protected.len());
        labels.push(ModeLabel { rank: 1, ..ModeLabel::new(text, Role::StatusBarValue) });
    }

    let place = match view.fork_view {
        None => return labels,
        Some(ForkView::Past { ahead }) => {
            format!("{} behind", human_duration(Duration::from_secs(ahead.as_secs())))
        }
        Some(ForkView::Fork) => "sandbox".to_owned(),
    };
    labels.push(ModeLabel::new(place, Role::Warning));

    // Beside a scheduler that writes, "paused" and "running" must not refer to anything else.
    if !control.may_write() {
        labels.push(run_state(view, requested));
    } else if view.run_state != RunState::Paused {
        labels.push(ModeLabel::new("playing", Role::Running));
    }

    labels
}

/// Returns the warning for an absent operator. `key` names what the operator can press.
pub(crate) fn absence_warning(absence: Absence, key: &str) -> Option<String> {
    Some(match absence {
        Absence::Countdown(give_way, left) => {
            let action = match give_way {
                GiveWay::Disarm => "disarming",
                GiveWay::Resume => "resuming without confirmation",
            };
            format!("Pods wait: {action} in {}s, unless you press {key}", left.as_millis().div_ceil(1_000))
        }
        // `why_disarmed` has this.
        Absence::Expired(GiveWay::Disarm) => return None,
        Absence::Expired(GiveWay::Resume) => {
            "Resumed without confirmation, because pods waited and no key was pressed".to_owned()
        }
    })
}

/// Returns why a session does not write although its operator has armed it, and how to go on.
pub(crate) fn why_disarmed(live: &LiveView) -> Option<String> {
    Some(match &live.control.leadership {
        Leadership::Disarmed(DisarmReason::Command) => return None,
        Leadership::Disarmed(reason) => format!("Disarmed, because {reason}. :arm to resume"),
        Leadership::Lost => "Disarmed, because the Lease was lost. :arm to resume".to_owned(),
        Leadership::StandingDown(binding) => {
            format!("Standing down, because {binding}. Writing resumes when pods wait")
        }
        Leadership::Refused { .. } => {
            "Not armed, because another scheduler serves these pods. :arm shows it".to_owned()
        }
        _ => return None,
    })
}

fn write_access(live: &LiveView, is_displayed: bool) -> ModeLabel {
    let (text, role) = match live.control.leadership {
        Leadership::Leading | Leadership::Unguarded => ("ARMED", Role::Armed),
        Leadership::Checking => ("arming", Role::Warning),
        Leadership::Waiting { .. } => ("standby", Role::Warning),
        Leadership::StandingDown(_) => ("standing down", Role::Warning),
        Leadership::Vacant => ("standby, Lease free", Role::Warning),
        Leadership::None | Leadership::Disarmed(_) | Leadership::Lost | Leadership::Refused { .. } => {
            ("observes only", Role::StatusBarValue)
        }
    };
    if is_displayed { ModeLabel::new(text, role) } else { ModeLabel::new(format!("live {text}"), role) }
}

fn run_state(view: &SessionView, requested: Option<RunState>) -> ModeLabel {
    match (view.run_state, requested) {
        _ if view.failure.is_some() => {
            ModeLabel { glyph: Some(|glyphs| glyphs.error), ..ModeLabel::new("failed", Role::Error) }
        }
        (RunState::Paused, Some(RunState::Running)) => ModeLabel::running("starting", Role::Warning),
        (RunState::Running, Some(RunState::Paused)) => ModeLabel::paused("pausing", Role::Warning),
        (RunState::Paused, _) => ModeLabel::paused("paused", Role::Paused),
        (RunState::Running, _) => ModeLabel::running("running", Role::Running),
        (RunState::RunningToOutcome, _) => ModeLabel::running("to outcome", Role::Running),
    }
}
