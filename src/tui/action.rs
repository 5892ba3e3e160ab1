//! The table of actions: the controls that take no arguments.
//!
//! An action's name is the command line that runs it, both after `:` and in a keymap file. If that line starts
//! with a command of the command table, as `back cycle` does, the command implements the action. The panes and
//! the shell implement the others.

use std::fmt;

/// A scope in which keys can be bound. Lookup searches the contexts of the focused element first, then
/// [`Stepper`](Self::Stepper), then [`Global`](Self::Global).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Context {
    /// Everywhere, except during text input or while an overlay is open.
    Global,
    /// Session control. Active wherever `Global` is.
    Stepper,
    /// Any pane or overlay with rows.
    List,
    /// The queues pane.
    Queues,
    /// The cycle pane.
    Cycle,
    /// The matrix pane.
    Matrix,
    /// The branches pane.
    Branches,
    /// The nodes pane.
    Nodes,
    /// The details pane.
    Details,
    /// The log pane.
    Log,
    /// The timeline pane.
    Timeline,
    /// The inspector pane.
    Inspector,
    /// The pending pane.
    Pending,
    /// The agreement pane, which shows predictions, decisions and writes.
    Agreement,
    /// The details pane while it is searched.
    Search,
    /// The prompt for a plan that awaits confirmation.
    PlanPrompt,
    /// Overlays.
    Overlay,
    /// A confirmation dialog.
    Confirm,
    /// Text input. Unbound keys are inserted as text.
    TextInput,
}

impl Context {
    /// Every context.
    pub const ALL: [Self; 19] = [
        Self::Global,
        Self::Stepper,
        Self::List,
        Self::Queues,
        Self::Cycle,
        Self::Matrix,
        Self::Branches,
        Self::Nodes,
        Self::Details,
        Self::Log,
        Self::Timeline,
        Self::Inspector,
        Self::Pending,
        Self::Agreement,
        Self::Search,
        Self::PlanPrompt,
        Self::Overlay,
        Self::Confirm,
        Self::TextInput,
    ];

    /// Returns the name of the context's table in a keymap file.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the context with the given name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|context| context.as_str() == name)
    }
}

impl fmt::Display for Context {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A key hint in the footer. Hints are shown in table order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hint {
    /// The drop order: if space is short, hints with the highest rank are omitted first. Rank 0 is always shown.
    pub rank: u8,
    /// A short label.
    pub label: &'static str,
}

/// A row of the action table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActionInfo {
    /// The action.
    pub action: Action,
    /// The name in keymap files and in the palette.
    pub name: &'static str,
    /// The contexts in which the action can be bound.
    pub contexts: &'static [Context],
    /// The footer hint, if any. The actions on the selection have theirs in the table of offers.
    pub hint: Option<Hint>,
    /// Whether the action has no default key and is run from the palette.
    pub is_palette_only: bool,
    /// The description, in the imperative and without a final period.
    pub description: &'static str,
}

macro_rules! actions {
    ($(
        $variant:ident $name:literal [$($context:ident)+]
        $(hint $rank:literal $label:literal)? $(palette $palette:literal)? $description:literal;
    )+) => {
        /// An action that a key or a command can trigger.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Action {
            $(#[doc = $description] $variant,)+
        }

        impl Action {
            /// All actions, in variant order.
            pub const TABLE: &'static [ActionInfo] = &[$(ActionInfo {
                action: Self::$variant,
                name: $name,
                contexts: &[$(Context::$context),+],
                hint: actions!(@hint $($rank $label)?),
                is_palette_only: actions!(@palette $($palette)?),
                description: $description,
            },)+];
        }
    };
    (@hint) => { None };
    (@hint $rank:literal $label:literal) => { Some(Hint { rank: $rank, label: $label }) };
    (@palette) => { false };
    (@palette $palette:literal) => { $palette };
}

actions! {
    StepCycle "cycle" [Stepper] hint 2 "cycle" "Finish the current scheduling cycle, or run the next one";
    StepPhase "phase" [Stepper] hint 4 "phase" "Run the next phase of the scheduling cycle";
    StepInto "into" [Queues Cycle Matrix Inspector] hint 6 "calls" "Step into the last phase, one plugin call at a time";
    Pick "cycle pick" [Stepper PlanPrompt] "Continue the paused cycle with the selected node, or take the selected pod next";
    BackCycle "back cycle" [Stepper] hint 7 "back" "Step back to the start of the current or last cycle";
    BackPhase "back phase" [Stepper] "Step back one phase";
    Undo "undo" [Global] hint 4 "undo" "Undo the last change, or switch the selected one off or on";
    Redo "redo" [Global] hint 5 "redo" "Redo the change that was undone";
    Compare "compare" [Global] hint 3 "compare" "Show what your last changes did, against a baseline without them";
    ToggleRun "toggle-run" [Stepper] hint 5 "run" "Run or pause";
    Run "run" [Stepper] palette true "Run continuously";
    Pause "pause" [Stepper] palette true "Pause the scheduler";
    Faster "faster" [Stepper] "Run faster";
    Slower "slower" [Stepper] "Run slower";
    AdvanceToTimeout "advance" [Stepper] hint 13 "timer" "Advance simulated time to the next timer";
    NextMarker "next marker" [Stepper] hint 1 "next marker" "Go to the next marker or note";
    BreakHere "break here" [Stepper] "Set a breakpoint on the selected pod, node, plugin or cell";
    Breakpoints "break" [Stepper] palette true "List the breakpoints and watches with their hit counts";
    Fork "fork" [Stepper] palette true "Create a branch here; a replay or a live cluster becomes a sandbox";
    ToggleRecording "record" [Stepper] "Record the session from here on, or stop recording";

    SelectNext "select-next" [List] "Select the next row";
    SelectPrevious "select-previous" [List] "Select the previous row";
    SelectFirst "select-first" [List] "Select the first row";
    SelectLast "select-last" [List] "Select the last row";
    PageDown "page-down" [List] "Scroll down one page";
    PageUp "page-up" [List] "Scroll up one page";
    ScrollLeft "left" [List] "Move left, fold the row, or select the previous link";
    ScrollRight "right" [List] "Move right, unfold the row, or select the next link";
    Open "open" [List] "Open the selected item";
    NextSection "pane next-queue" [Queues] palette true "Select the first pod of the next queue";
    PreviousSection "pane previous-queue" [Queues] palette true "Select the first pod of this or the previous queue";
    FoldAll "pane fold" [Cycle Matrix] palette true "Fold all rows of the pane";
    UnfoldAll "pane unfold" [Cycle Matrix] palette true "Unfold all rows of the pane";
    NextMode "mode" [Matrix Nodes Details Log Timeline Inspector Agreement] hint 11 "mode" "Show the pane's next mode";
    NextSort "sort" [List Matrix Nodes] "Sort by the next column; an upper-case letter sorts by the column with that initial";
    CompareBranch "compare-branch" [Branches] hint 3 "compare" "Compare the selected branch with the current one";
    NextMatch "next-match" [Search] hint 1 "next match" "Go to the next line that matches the search";
    PreviousMatch "previous-match" [Search] hint 3 "previous" "Go to the previous line that matches the search";
    SortByColumn "pane sort-by-column" [Matrix] palette true "Sort the matrix by the selected column, or reverse it";
    ToggleFollow "pane follow" [Log Details] palette true "Toggle following the newest entry or the selection";

    Allow "permit allow" [Global] "Allow the selected pod that waits at Permit, after confirmation";
    Reject "permit reject" [Global] "Reject the selected pod that waits at Permit, after confirmation";
    GoToCycle "goto" [Global] "Go to the scheduling cycle of the selected Event, or to the last one of the selected pod";
    Explain "explain" [Global] "Explain why the selected pod fits or does not fit each node";
    Fix "fix" [Global] "Find fixes for the selected pod, each verified by simulation";
    Weights "weight" [Global] "List the smallest changes of weight that select another node for the pod, and try them";
    Edit "edit" [Global Overlay] "Edit the selected object in $EDITOR, and retry on a new branch";
    Describe "describe" [Global] "Describe the selected item";
    Yaml "yaml" [Global] "Show the selected object as YAML";
    CopyName "copy" [Global] "Copy the name of the selected item, or the command of a change";
    CopyText "pane copy" [Global] palette true "Copy the text of the focused pane";
    Delete "delete" [Global] "Delete the selected pod or node, after confirmation";
    ToggleCordon "toggle-cordon" [Global] "Cordon or uncordon the selected node, after confirmation";
    Drain "drain" [Global] "Drain the selected node, after confirmation";
    AddPod "create pod" [Global] palette true "Add a pod from a template";

    FocusNext "next-pane" [Global] "Go to the next pane of the view";
    FocusPrevious "previous-pane" [Global] "Go to the previous pane of the view";
    ShowOverview "show overview" [Global] "Show what is wrong in the cluster, and the map";
    ShowStep "show step" [Global] "Show the queues, the waiting pods, the cycle and the matrix";
    ShowInspect "show inspect" [Global] "Show CycleState, the calls, the cache, the heaps and the plugins";
    ShowHistory "show history" [Global] "Show the timeline, the log and the branches";
    ReviewPlan "confirm" [Global] palette true "On a live cluster: review the waiting plan, or list the protected and held pods";
    OpenFinder "find" [Global] palette true "Find a pod, node or plugin by part of its name";
    Zoom "zoom" [Global] hint 16 "zoom" "Zoom the focused pane to full screen, or restore it";
    StartFilter "filter" [Global] hint 14 "filter" "Filter the rows by REGEX, !REGEX or -l SELECTOR, or search the details";
    Back "escape" [Global] hint 3 "close" "Clear the filter, leave zoom or the details, or cancel an operation";
    OpenPalette "palette" [Global] hint 9 "command" "Type a command";
    OpenHelp "help" [Global] hint 0 "help" "Show the keys, and search commands and terms";
    Redraw "redraw" [Global] "Redraw the screen";
    Suspend "suspend" [Global] "Suspend to the shell; resume with `fg`";
    Quit "quit" [Global] hint 0 "quit" "Quit";

    Close "close" [Overlay PlanPrompt] hint 0 "close" "Close the overlay";
    Stay "stay" [Overlay] "Close a comparison, and stay at the cycle that it has opened";
    ToggleBreak "toggle-break" [Overlay] "Enable or disable a breakpoint";
    DeleteBreak "delete-break" [Overlay] "Delete a breakpoint or a watch";
    ShowReport "show-report" [Overlay] "Show the whole report of a what-if, an audit or the fixes, as -v prints it";
    CopyCommands "copy-commands" [Overlay] "Copy the commands of the selected fix";
    Accept "accept" [Overlay Confirm TextInput PlanPrompt] "Confirm the action";
    Evict "accept-eviction" [PlanPrompt] "Accept a plan that evicts pods";
    Spare "spare-victim" [PlanPrompt] "Protect one victim of a plan, and show the next plan";
    Hold "hold" [PlanPrompt] "Protect the victims of a plan, and hold its pods";
    Decline "decline" [Confirm PlanPrompt] hint 0 "cancel" "Decline the action";
    Cancel "cancel" [TextInput] hint 0 "cancel" "Cancel and close";
    Complete "complete" [TextInput] "Complete the input";
    HistoryPrevious "history-previous" [TextInput] "Select the previous suggestion or history entry";
    HistoryNext "history-next" [TextInput] "Select the next suggestion or history entry";
    CursorLeft "cursor-left" [TextInput] "Move the cursor left";
    CursorRight "cursor-right" [TextInput] "Move the cursor right";
    CursorWordLeft "cursor-word-left" [TextInput] "Move the cursor a word left";
    CursorWordRight "cursor-word-right" [TextInput] "Move the cursor a word right";
    CursorStart "cursor-start" [TextInput] "Move the cursor to the start";
    CursorEnd "cursor-end" [TextInput] "Move the cursor to the end";
    DeleteBackward "delete-backward" [TextInput] "Delete the character before the cursor";
    DeleteForward "delete-forward" [TextInput] "Delete the character under the cursor";
    DeleteWord "delete-word" [TextInput] "Delete the word before the cursor";
    DeleteToStart "delete-to-start" [TextInput] "Delete everything before the cursor";
    DeleteToEnd "delete-to-end" [TextInput] "Delete from the cursor to the end";
}

impl Action {
    /// Returns whether only the focused pane handles the action.
    pub(crate) fn is_pane_action(self) -> bool {
        use Context::{Branches, Cycle, Details, List, Log, Matrix, Nodes, Queues};
        self.info().contexts.iter().any(|context| {
            matches!(context, List | Queues | Cycle | Matrix | Nodes | Details | Log | Branches)
        })
    }

    /// Returns whether the action applies outside overlays and text input.
    pub(crate) fn is_runnable(self) -> bool {
        use Context::{Confirm, Overlay, PlanPrompt, TextInput};
        !self
            .info()
            .contexts
            .iter()
            .all(|context| matches!(context, PlanPrompt | Overlay | Confirm | TextInput))
    }

    /// Returns whether the palette lists the action by itself. The others have a key, which the help shows, or are a
    /// form of a command.
    pub(crate) const fn is_listed(self) -> bool {
        matches!(self, Self::Pause | Self::Fork)
    }

    /// Returns the action's row in the table.
    pub fn info(self) -> &'static ActionInfo {
        // The table is generated in variant order.
        &Self::TABLE[self as usize]
    }

    /// Returns the name in keymap files and in the palette.
    pub fn name(self) -> &'static str {
        self.info().name
    }

    /// Returns the action with the given name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::TABLE.iter().find(|info| info.name == name).map(|info| info.action)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn table_lookup_and_name_parsing_round_trip() {
        for info in Action::TABLE {
            assert_eq!(info.action.info(), info);
            assert_eq!(Action::parse(info.name), Some(info.action));
        }
    }

    #[test]
    fn names_are_lowercase_and_unique() {
        let names: BTreeSet<_> = Action::TABLE.iter().map(|info| info.name).collect();
        assert_eq!(names.len(), Action::TABLE.len());
        for name in names {
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-' || c == ' '), "{name}");
        }
    }

    #[test]
    fn descriptions_are_capitalized_without_a_final_period() {
        for info in Action::TABLE {
            assert!(info.description.starts_with(|c: char| c.is_ascii_uppercase()), "{}", info.name);
            assert!(!info.description.ends_with('.'), "{}", info.name);
        }
    }
}
