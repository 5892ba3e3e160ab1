//! The signs of nodes in the map, the matrix and the details. Each has one meaning, one color and its own shape, so
//! that it can be read without color.

use ratatui::style::Style;

use schedscope_scheduler::plugins::names;

use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;

/// How a class of nodes is drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sign {
    /// A glyph that is filled in proportion to the utilization of the node's fullest resource.
    Load,
    /// A level for the node's score, between the lowest and the highest.
    Score,
    Winner,
    Feasible,
    Closest,
    Insufficient,
    Selector,
    NotEvaluated,
    Taint,
    TooSmall,
    VolumeOrDevice,
    Topology,
    OtherReason,
    Cordon,
    NotReady,
    /// A candidate for preemption that was not nominated.
    Candidate,
    Gain,
    Loss,
    Blocked,
    Disrupted,
    Degraded,
    Unknown,
    Unchanged,
}

impl Sign {
    /// Returns the sign of the nodes that a plugin rejects. It is the same for every pod, so that it can be learned.
    pub(super) fn of_plugin(plugin: &str) -> Self {
        match plugin {
            names::NODE_AFFINITY | names::NODE_NAME => Self::Selector,
            names::NODE_UNSCHEDULABLE => Self::Cordon,
            names::TAINT_TOLERATION => Self::Taint,
            names::NODE_RESOURCES_FIT => Self::Insufficient,
            names::INTER_POD_AFFINITY | names::POD_TOPOLOGY_SPREAD => Self::Topology,
            names::VOLUME_BINDING
            | names::VOLUME_RESTRICTIONS
            | names::VOLUME_ZONE
            | names::NODE_VOLUME_LIMITS
            | names::DYNAMIC_RESOURCES => Self::VolumeOrDevice,
            _ => Self::OtherReason,
        }
    }

    /// Returns how irrelevant the nodes with this sign are to the result, from 0 to 2. A high rank marks nodes that the
    /// pod is not meant for, such as those that its selector excludes.
    pub(super) const fn rank(self) -> u8 {
        match self {
            Self::Load | Self::Selector | Self::NotEvaluated | Self::Unchanged => 2,
            Self::Taint | Self::TooSmall | Self::Cordon | Self::NotReady => 1,
            _ => 0,
        }
    }

    pub(super) const fn is_level(self) -> bool {
        matches!(self, Self::Load | Self::Score)
    }

    /// Returns the Unicode and the ASCII glyph, and the role of the words that go with the sign.
    const fn look(self) -> (&'static str, &'static str, Role) {
        match self {
            Self::Load => ("", "", Role::Muted),
            Self::Score => ("", "", Role::Text),
            Self::Winner => ("★", "*", Role::Winner),
            Self::Feasible => ("✓", "+", Role::StatusSuccess),
            Self::Closest => ("◆", "@", Role::Tie),
            Self::Insufficient => ("■", "#", Role::StatusUnschedulable),
            Self::Selector => ("·", ".", Role::Muted),
            Self::NotEvaluated => ("○", "o", Role::Muted),
            Self::Taint => ("▲", "^", Role::StatusPending),
            Self::TooSmall => ("▼", "v", Role::StatusUnresolvable),
            Self::VolumeOrDevice => ("◄", "<", Role::StatusWait),
            Self::Topology => ("►", ">", Role::Accent),
            Self::OtherReason => ("•", "%", Role::Warning),
            Self::Cordon => ("≡", "C", Role::StatusPending),
            Self::NotReady => ("N", "N", Role::StatusUnresolvable),
            Self::Candidate => ("◊", "&", Role::Tie),
            Self::Gain => ("↑", "G", Role::StatusSuccess),
            Self::Loss => ("↓", "L", Role::StatusUnschedulable),
            Self::Blocked => ("B", "B", Role::Warning),
            Self::Disrupted => ("D", "D", Role::StatusUnresolvable),
            Self::Degraded => ("d", "d", Role::StatusPending),
            Self::Unknown => ("?", "?", Role::Warning),
            Self::Unchanged => ("_", "_", Role::Muted),
        }
    }

    pub(super) const fn role(self) -> Role {
        self.look().2
    }

    /// Returns the glyph. It is empty for `Load` and `Score`, whose glyph depends on a percentage.
    pub(crate) const fn glyph(self, glyphs: &Glyphs) -> &'static str {
        let (unicode, ascii, _) = self.look();
        if glyphs.is_ascii { ascii } else { unicode }
    }

    /// Returns the glyph and its style. `level` is a percentage, which only the level signs show.
    pub(super) fn draw(self, level: u8, cx: &Cx<'_>) -> (&'static str, Style) {
        let levels = cx.glyphs.levels();
        let filled = levels[(usize::from(level) * levels.len() / 100).min(levels.len() - 1)];
        match self {
            Self::Load => (filled, cx.theme.load(level)),
            Self::Score => (filled, cx.theme.score(i64::from(level), 100)),
            _ => (self.glyph(cx.glyphs), cx.theme.style(self.role())),
        }
    }

    /// Returns what stands for the sign in a legend: its glyph, or all of its levels.
    pub(super) fn key(self, cx: &Cx<'_>) -> Vec<(&'static str, Style)> {
        let n = if self.is_level() { cx.glyphs.levels().len() } else { 1 };
        let level = |step: usize| u8::try_from(step * 100 / (n - 1).max(1)).unwrap_or(100);
        (0..n).map(|step| self.draw(level(step), cx)).collect()
    }
}
