//! What a session's author adds to the scheduler's inputs: markers, notes and descriptions of changes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use schedscope_api::{Str, Time};

/// The kind of a [`Mark`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkKind {
    /// A named position that a user can seek to.
    Marker,
    /// A comment for the viewer.
    Note,
    /// What the user has just changed, such as `cordoned node-1`. The inputs have only its consequences.
    Change,
    /// The start of a branch, with what sets it apart. Unlike a rewind, it can be at the end of its parent, and the
    /// branch can have no inputs.
    Branch,
}

/// A text that follows an input. No decision depends on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The scheduler's time.
    pub at: Time,
    /// What the text is.
    pub kind: MarkKind,
    /// Free text, which is not sanitized.
    pub text: Str,
    /// The number of phases that had been stepped into the next cycle, if that cycle is recorded as one input.
    pub phases: usize,
    /// What the console showed when a note was made.
    pub view: Option<Box<SavedView>>,
}

impl Mark {
    /// Creates a mark that is between two inputs and has no view.
    pub fn new(at: Time, kind: MarkKind, text: &str) -> Self {
        Self { at, kind, text: text.into(), phases: 0, view: None }
    }
}

/// The state of a console, by the console's own names. It ignores those that it does not know.
///
/// The default is the Step view, which follows the current cycle.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedView {
    /// The name of the view, such as `Overview`.
    #[serde(skip_serializing_if = "is_default")]
    pub name: String,
    /// The name of the focused pane.
    #[serde(skip_serializing_if = "is_default")]
    pub focus: String,
    /// Whether the focused pane fills the screen.
    #[serde(rename = "zoomed", skip_serializing_if = "is_default")]
    pub is_zoomed: bool,
    /// The type of the selection and then its names, such as `["pod", "shop", "web-1"]`.
    #[serde(skip_serializing_if = "is_default")]
    pub selection: Vec<String>,
    /// If a node is selected, what the map and the details show it for, in the form of `selection`.
    #[serde(skip_serializing_if = "is_default")]
    pub topic: Vec<String>,
    /// The visible panes that are not in their default state, by name.
    #[serde(skip_serializing_if = "is_default")]
    pub panes: BTreeMap<String, SavedPane>,
}

/// The state of one pane in a [`SavedView`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedPane {
    /// Which of its contents the pane shows, such as `yaml`.
    #[serde(skip_serializing_if = "is_default")]
    pub mode: String,
    /// The scroll position or the selected row, from 0, in a pane whose rows have no names.
    #[serde(skip_serializing_if = "is_default")]
    pub row: usize,
    /// The filter, as it was typed.
    #[serde(skip_serializing_if = "is_default")]
    pub filter: Option<String>,
}

impl SavedPane {
    /// Creates the state of a pane that is at its first row and has no filter.
    pub fn in_mode(mode: &str) -> Self {
        Self { mode: mode.to_owned(), ..Self::default() }
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
