//! Themes: a style for each role, looked up by index during rendering.
//!
//! A theme is parsed from TOML (`load`) and converted to the terminal's color depth (`color`) once, so
//! rendering does no string lookups.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use ratatui::style::{Color, Modifier, Style};

pub mod color;
pub mod library;
pub mod load;
pub mod role;

pub use color::ColorDepth;
pub use role::Role;

use schedscope_scheduler::framework::Code;

/// The name of the monochrome theme.
pub const MONO: &str = "mono";

/// The kind of background that a theme is designed for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Variant {
    /// Light text on a dark background.
    Dark,
    /// Dark text on a light background.
    Light,
}

/// A style for every role.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Theme {
    name: String,
    variant: Variant,
    depth: ColorDepth,
    styles: Vec<Style>,
}

impl Theme {
    /// Creates a theme. `styles` has an entry for each of [`Role::ALL`], in that order; missing entries are
    /// unstyled.
    pub(super) fn new(name: String, variant: Variant, depth: ColorDepth, mut styles: Vec<Style>) -> Self {
        styles.resize(Role::ALL.len(), Style::new());
        Self { name, variant, depth, styles }
    }

    /// Returns the named built-in theme at this depth, or [`Theme::mono`] if the terminal has no colors.
    pub fn built_in(name: &str, depth: ColorDepth) -> Option<Self> {
        if depth == ColorDepth::None {
            return schedscope_themes::find(name).map(|_| Self::mono());
        }
        let text = schedscope_themes::find(name)?;
        Some(load::load(name, text, depth, &|_| None).0)
    }

    /// Returns the dark theme.
    pub fn dark(depth: ColorDepth) -> Self {
        // Every appearance starts with this theme, so it is parsed only once.
        static BY_DEPTH: Mutex<BTreeMap<ColorDepth, Theme>> = Mutex::new(BTreeMap::new());
        let mut by_depth = BY_DEPTH.lock().unwrap_or_else(PoisonError::into_inner);
        by_depth
            .entry(depth)
            .or_insert_with(|| Self::built_in("dark", depth).unwrap_or_else(Self::mono))
            .clone()
    }

    /// Returns the light theme.
    pub fn light(depth: ColorDepth) -> Self {
        Self::built_in("light", depth).unwrap_or_else(Self::mono)
    }

    /// Returns the monochrome theme, which uses the terminal's default colors and distinguishes roles with
    /// bold, dim, italic, underline and reverse.
    pub fn mono() -> Self {
        let styles = Role::ALL.iter().map(|role| Style::reset().add_modifier(mono_modifier(*role))).collect();
        Self::new(MONO.to_owned(), Variant::Dark, ColorDepth::None, styles)
    }

    /// Returns the theme's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the kind of background that the theme is designed for.
    pub const fn variant(&self) -> Variant {
        self.variant
    }

    /// Returns the color depth that the theme was converted to.
    pub const fn depth(&self) -> ColorDepth {
        self.depth
    }

    /// Returns whether colors can distinguish roles.
    pub(crate) fn has_colors(&self) -> bool {
        self.depth != ColorDepth::None
    }

    /// Returns a role's style. Patch it onto the underlying style: roles without a background are
    /// transparent.
    pub fn style(&self, role: Role) -> Style {
        self.styles.get(role as usize).copied().unwrap_or_default()
    }

    /// Returns the style of a status code.
    pub fn code(&self, code: Code) -> Style {
        self.style(code_role(code))
    }

    /// Returns the style of a load in percent. The colors of the roles are blended if the terminal can show that.
    pub(crate) fn load(&self, percent: u8) -> Style {
        const STOPS: [(u8, Role); 4] =
            [(20, Role::LoadLow), (55, Role::LoadMiddle), (80, Role::LoadHigh), (100, Role::LoadFull)];
        // Few distinct colors keep the output to the terminal small.
        let percent = (percent / 5 * 5).clamp(20, 100);
        let above = STOPS.iter().position(|(stop, _)| percent < *stop).unwrap_or(STOPS.len());
        let (from, role) = STOPS[above - 1];
        let style = self.style(role);
        let Some((to, next)) = STOPS.get(above).copied() else { return style };
        let Some(Color::Rgb(r0, g0, b0)) = style.fg else { return style };
        let Some(Color::Rgb(r1, g1, b1)) = self.style(next).fg else { return style };
        let blend = |low: u8, high: u8| {
            let sum = u16::from(low) * u16::from(to - percent) + u16::from(high) * u16::from(percent - from);
            u8::try_from(sum / u16::from(to - from)).unwrap_or(high)
        };
        style.fg(Color::Rgb(blend(r0, r1), blend(g0, g1), blend(b0, b1)))
    }

    /// Returns the style of a score of `part` out of `whole`.
    pub fn score(&self, part: i64, whole: i64) -> Style {
        let fifth = if whole <= 0 { 0 } else { part.saturating_mul(5) / whole };
        self.style(match fifth {
            i64::MIN..=0 => Role::ScoreLowest,
            1 => Role::ScoreLow,
            2 => Role::ScoreMiddle,
            3 => Role::ScoreHigh,
            _ => Role::ScoreHighest,
        })
    }
}

/// Returns the text attributes that distinguish a role without color.
fn mono_modifier(role: Role) -> Modifier {
    match role {
        Role::Strong
        | Role::Heading
        | Role::Accent
        | Role::TitleFocused
        | Role::BorderFocused
        | Role::ArmedBorder
        | Role::StatusBarName
        | Role::StatusBarValue
        | Role::Key
        | Role::QueueActive
        | Role::QueueBackoff
        | Role::QueueUnschedulable
        | Role::Warning
        | Role::Paused
        | Role::Running
        | Role::StatusUnschedulable
        | Role::Winner
        | Role::Tie
        | Role::ScoreHighest
        | Role::LogWarn => Modifier::BOLD,
        Role::Muted
        | Role::Label
        | Role::Border
        | Role::StatusBarLabel
        | Role::KeyLabel
        | Role::StatusSkip
        | Role::QueueGated
        | Role::BarFree
        | Role::Scrollbar
        | Role::ScoreLowest
        | Role::LogTrace
        | Role::LogDebug => Modifier::DIM,
        Role::Selection | Role::Cursor | Role::TabFocused => Modifier::REVERSED,
        Role::Error | Role::Danger | Role::Armed | Role::StatusError | Role::LogError => {
            Modifier::BOLD.union(Modifier::REVERSED)
        }
        Role::Match => Modifier::UNDERLINED,
        Role::Lit => Modifier::BOLD.union(Modifier::UNDERLINED),
        Role::StatusWait => Modifier::ITALIC,
        Role::StatusPending => Modifier::DIM.union(Modifier::ITALIC),
        Role::StatusUnresolvable => Modifier::BOLD.union(Modifier::ITALIC),
        Role::Screen
        | Role::Text
        | Role::Name
        | Role::Number
        | Role::Title
        | Role::StatusBar
        | Role::Footer
        | Role::Tab
        | Role::Overlay
        | Role::OverlayBorder
        | Role::Input
        | Role::Info
        | Role::StatusSuccess
        | Role::BarUsed
        | Role::BarHigh
        | Role::BarFull
        | Role::LoadLow
        | Role::LoadMiddle
        | Role::LoadHigh
        | Role::LoadFull
        | Role::ScoreLow
        | Role::ScoreMiddle
        | Role::ScoreHigh
        | Role::LogInfo => Modifier::empty(),
    }
}

pub(crate) const fn code_role(code: Code) -> Role {
    match code {
        Code::Success => Role::StatusSuccess,
        Code::Error => Role::StatusError,
        Code::Unschedulable => Role::StatusUnschedulable,
        Code::UnschedulableAndUnresolvable => Role::StatusUnresolvable,
        Code::Wait => Role::StatusWait,
        Code::Skip => Role::StatusSkip,
        Code::Pending => Role::StatusPending,
    }
}
