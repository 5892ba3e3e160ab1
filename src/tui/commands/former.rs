//! The names of earlier versions, which may remain in keymap files, scripts and the command history.

use super::error::CommandLineError;
use crate::panes::PaneId;

const REMOVED: [&str; 10] = [
    "deciding-first",
    "jump-forward",
    "toggle-bookmark",
    "next-bookmark",
    "split",
    "wider",
    "narrower",
    "taller",
    "shorter",
    "reset-sizes",
];

/// Returns the error for a name that is no longer in use, or `None` for any other name.
pub(super) fn error(name: &str) -> Option<CommandLineError> {
    if REMOVED.contains(&name) {
        return Some(CommandLineError::Removed { name: name.to_owned() });
    }
    let pane = PaneId::ALL.into_iter().find(|id| name.strip_prefix("focus-") == Some(id.as_str()));
    let replacement = match pane {
        Some(id) => format!("show {}", id.as_str()),
        None => replacement(name)?.to_owned(),
    };
    Some(CommandLineError::Renamed { name: name.to_owned(), replacement })
}

fn replacement(name: &str) -> Option<&'static str> {
    Some(match name {
        "step" | "step-phase" => "phase",
        "step-cycle" => "cycle",
        "step-placement" => "placement",
        "back-phase" => "back phase",
        "back-cycle" => "back cycle",
        "back-to-start" => "back start",
        "back-to-change" => "changed",
        "go-to-end" => "end",
        "run-to-outcome" => "outcome",
        "advance-to-timeout" | "advance-by" => "advance",
        "next-marker" => "next marker",
        "previous-marker" => "previous marker",
        "next-failure" => "next failure",
        "previous-failure" => "previous failure",
        "next-preemption" => "next preemption",
        "previous-preemption" => "previous preemption",
        "next-cycle-of-pod" => "next pod",
        "previous-cycle-of-pod" => "previous pod",
        "search-next" => "next match",
        "search-previous" => "previous match",
        "add-marker" => "mark",
        "break-here" => "break",
        "toggle-recording" => "record",
        "leave" => "fork",
        "why" => "explain",
        "find-fix" => "fix",
        "scroll-left" | "previous-link" => "left",
        "scroll-right" | "next-link" => "right",
        "toggle-fold" => "open",
        "next-section" => "next-queue",
        "previous-section" => "previous-queue",
        "fold-all" => "fold",
        "unfold-all" => "unfold",
        "next-mode" | "previous-mode" => "mode",
        "next-sort" => "sort",
        "reverse-sort" => "sort-by-column",
        "toggle-follow" => "follow",
        "allow-waiting" => "allow",
        "reject-waiting" => "reject",
        "toggle-cordon" => "cordon",
        "copy-name" => "copy",
        "copy-text" => "copy-details",
        "focus-next" => "next-pane",
        "focus-previous" => "previous-pane",
        "focus-agreement" => "show agreement",
        "focus-kinds" => "show informers",
        "lesson-answer" => "answer",
        _ if name.starts_with("lesson-") => "lesson",
        "arm-disarm" => "arm",
        "toggle-confirming" => "confirm",
        "jump-back" => "escape",
        "open-finder" => "find",
        "open-palette" => "palette",
        "open-help" => "help",
        "start-filter" => "filter",
        "next-layout" => "layout",
        "theme-dark" | "theme-light" | "next-theme" => "theme",
        _ => return None,
    })
}
