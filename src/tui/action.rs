//! The table of all actions that a key or a command can trigger.
//!
//! Dispatch, the keymap parser, the footer, the help overlay, the command palette and docs/keys.md
//! are all derived from it. The panes and the shell implement the actions.

use std::fmt;

/// A scope in which keys can be bound. Lookup searches the contexts of the focused element first, then
/// [`Stepper`](Self::Stepper), then [`Global`](Self::Global).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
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
    /// The waiting pane.
    Waiting,
    /// The nodes pane.
    Nodes,
    /// The details pane.
    Details,
    /// The log pane.
    Log,
    /// The timeline pane.
    Timeline,
    /// The agreement pane, which shows predictions, decisions and writes.
    Agreement,
    /// The prompt for binds that await confirmation.
    BindPrompt,
    /// Overlays.
    Overlay,
    /// A confirmation dialog.
    Confirm,
    /// Text input. Unbound keys are inserted as text.
    TextInput,
}

impl Context {
    /// Every context.
    pub const ALL: [Self; 16] = [
        Self::Global,
        Self::Stepper,
        Self::List,
        Self::Queues,
        Self::Cycle,
        Self::Matrix,
        Self::Waiting,
        Self::Nodes,
        Self::Details,
        Self::Log,
        Self::Timeline,
        Self::Agreement,
        Self::BindPrompt,
        Self::Overlay,
        Self::Confirm,
        Self::TextInput,
    ];

    /// Returns the name of the context's table in a keymap file.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Global => "global",
            Self::Stepper => "stepper",
            Self::List => "list",
            Self::Queues => "queues",
            Self::Cycle => "cycle",
            Self::Matrix => "matrix",
            Self::Waiting => "waiting",
            Self::Nodes => "nodes",
            Self::Details => "details",
            Self::Log => "log",
            Self::Timeline => "timeline",
            Self::Agreement => "agreement",
            Self::BindPrompt => "bind-prompt",
            Self::Overlay => "overlay",
            Self::Confirm => "confirm",
            Self::TextInput => "text-input",
        }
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
    /// The drop order: if space is short, hints with the highest rank are omitted first.
    pub rank: u8,
    /// A one-word label.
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
    /// The footer hint, if any.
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
    StepCycle "step-cycle" [Stepper] hint 2 "cycle" "Finish the current scheduling cycle, or run the next one";
    StepPhase "step-phase" [Stepper] hint 3 "phase" "Run the next phase of the scheduling cycle";
    StepPlacement "step-placement" [Stepper] palette true "Run the next placement of a pod group, or the next phase";
    BackPhase "back-phase" [Stepper] hint 8 "back" "Step back one phase";
    BackCycle "back-cycle" [Stepper] "Step back to the start of the current or last cycle";
    BackToChange "back-to-change" [Stepper] "Go back to the last change of the selected pod or node";
    BackToStart "back-to-start" [Stepper] "Go to the start of the history";
    BreakHere "break-here" [Stepper] "Set a breakpoint on the selected pod, node, plugin or cell";
    Branches "branches" [Stepper] palette true "List the branches with their fork points, changes and results";
    Fork "fork" [Stepper] "Create a branch here; on a live cluster, fork a paused sandbox";
    Breakpoints "breakpoints" [Stepper] "List the breakpoints and watches with their hit counts";
    GoToEnd "go-to-end" [Stepper] "Go to the end of the history";
    RunToOutcome "run-to-outcome" [Stepper] hint 16 "outcome" "Run until a pod is bound or rejected";
    Run "run" [Stepper] "Run continuously";
    Pause "pause" [Stepper] "Pause the scheduler";
    ToggleRun "toggle-run" [Stepper] hint 4 "run" "Run or pause";
    Faster "faster" [Stepper] "Run faster";
    Slower "slower" [Stepper] "Run slower";
    AdvanceToTimeout "advance-to-timeout" [Stepper] hint 9 "timeout" "Advance simulated time to the next timer";
    AdvanceBy "advance-by" [Stepper] "Advance simulated time by a given duration";
    NextMarker "next-marker" [Stepper] "Go to the next marker or note";
    PreviousMarker "previous-marker" [Stepper] "Go to the previous marker or note";
    NextFailure "next-failure" [Stepper] "Go to the next failed attempt";
    PreviousFailure "previous-failure" [Stepper] "Go to the previous failed attempt";
    NextPreemption "next-preemption" [Stepper] "Go to the next preemption";
    PreviousPreemption "previous-preemption" [Stepper] "Go to the previous preemption";
    NextCycleOfPod "next-cycle-of-pod" [Stepper] "Go to the next attempt of the selected pod";
    PreviousCycleOfPod "previous-cycle-of-pod" [Stepper] "Go to the previous attempt of the selected pod";
    Search "search" [Stepper] "Search the history for a pod, a node, a plugin or a message";
    SearchNext "search-next" [Stepper] "Go to the next search match";
    SearchPrevious "search-previous" [Stepper] "Go to the previous search match";
    AddMarker "add-marker" [Stepper] "Add a named marker at this position";
    ToggleRecording "toggle-recording" [Stepper] "Record the session from its start, or stop recording";

    SelectNext "select-next" [List] "Select the next row";
    SelectPrevious "select-previous" [List] "Select the previous row";
    SelectFirst "select-first" [List] "Select the first row";
    SelectLast "select-last" [List] "Select the last row";
    PageDown "page-down" [List] "Scroll down one page";
    PageUp "page-up" [List] "Scroll up one page";
    ScrollLeft "scroll-left" [List] "Scroll left";
    ScrollRight "scroll-right" [List] "Scroll right";
    Open "open" [List] hint 7 "open" "Open the selected item";
    NextSection "next-section" [List] "Go to the next section of the pane";
    PreviousSection "previous-section" [List] "Go to the previous section";
    Fold "fold" [Cycle Matrix Nodes] "Fold the selected row, or go to its parent";
    Unfold "unfold" [Cycle Matrix Nodes] "Unfold the selected row";
    ToggleFold "toggle-fold" [Cycle Matrix Nodes] hint 11 "fold" "Fold or unfold the selected row";
    FoldAll "fold-all" [Cycle Matrix Nodes] "Fold everything";
    UnfoldAll "unfold-all" [Cycle Matrix Nodes] "Unfold everything";
    NextMode "next-mode" [Matrix Nodes Details Log Timeline Agreement] hint 10 "mode" "Show the pane's next mode";
    PreviousMode "previous-mode" [Matrix Nodes Details Log Timeline Agreement] "Show the pane's previous mode";
    NextSort "next-sort" [Matrix Nodes] "Switch to the next sort order";
    SortByColumn "sort-by-column" [Matrix] hint 17 "sort" "Sort by the selected column, or reverse the order";
    ReverseSort "reverse-sort" [Matrix] "Reverse the sort order";
    DecidingFirst "deciding-first" [Matrix] "Show the deciding columns first, or use the profile's order";
    NextLink "next-link" [Details] hint 12 "name" "Select the next link";
    PreviousLink "previous-link" [Details] "Select the previous link";
    AllowWaiting "allow-waiting" [Waiting] hint 17 "allow" "Allow the selected pod waiting at Permit, after confirmation";
    RejectWaiting "reject-waiting" [Waiting] hint 18 "reject" "Reject the selected pod waiting at Permit, after confirmation";
    ToggleFollow "toggle-follow" [Log Details] hint 12 "follow" "Toggle following the newest entry";

    AddPod "add-pod" [Global] hint 14 "add" "Add a pod from a template";
    Delete "delete" [Global] hint 15 "delete" "Delete the selected pod or node, after confirmation";
    ToggleCordon "toggle-cordon" [Global] "Cordon or uncordon the selected node";
    FindFix "find-fix" [Global] "Find fixes for the selected pod, each verified by simulation";
    CopyName "copy-name" [Global] "Copy the name of the selected item";
    CopyText "copy-text" [Global] "Copy the details of the selected item";

    FocusNext "focus-next" [Global] "Go to the next pane";
    FocusPrevious "focus-previous" [Global] "Go to the previous pane";
    FocusQueues "focus-queues" [Global] "Go to the queues";
    FocusCycle "focus-cycle" [Global] "Go to the current attempt";
    FocusMatrix "focus-matrix" [Global] "Go to the matrix of nodes and plugins";
    FocusWaiting "focus-waiting" [Global] "Go to the waiting pods and binding cycles";
    FocusNodes "focus-nodes" [Global] "Go to the nodes";
    FocusDetails "focus-details" [Global] "Go to the details of the selected item";
    FocusLog "focus-log" [Global] "Go to the events and log lines";
    FocusTimeline "focus-timeline" [Global] "Go to the timeline";
    FocusAgreement "focus-agreement" [Global] "On a live cluster: go to predictions, actual decisions and writes";
    FocusKinds "focus-kinds" [Global] "On a live cluster: go to the watch status of each resource kind";
    Arm "arm-disarm" [Global] "On a live cluster: arm after confirmation, or disarm immediately";
    ToggleConfirming "toggle-confirming" [Global] "On a live cluster: toggle confirmation of each bind";
    ReviewBinds "review-binds" [Global] "On a live cluster: confirm or reject the waiting binds";
    JumpBack "jump-back" [Global] "Go back to the previous pane and selection";
    JumpForward "jump-forward" [Global] "Go forward again after going back";
    ToggleBookmark "toggle-bookmark" [Global] "Toggle a bookmark on the selected item";
    NextBookmark "next-bookmark" [Global] "Go to the next bookmark; the finder lists bookmarks first";
    OpenFinder "open-finder" [Global] "Find a pod, node, plugin, action or glossary term by name";
    NextLayout "next-layout" [Global] "Switch to the next layout: operate, teach, debug";
    Wider "wider" [Global] "Make the focused pane wider";
    Narrower "narrower" [Global] "Make the focused pane narrower";
    Taller "taller" [Global] "Make the focused pane taller";
    Shorter "shorter" [Global] "Make the focused pane shorter";
    ResetSizes "reset-sizes" [Global] palette true "Reset all panes to their default size";
    Zoom "zoom" [Global] hint 13 "zoom" "Zoom the focused pane to full screen, or restore it";
    Split "split" [Global] "Split the screen between this pane and the next one focused, or unsplit";
    StartFilter "start-filter" [Global] hint 5 "find" "Find in the focused pane";
    OpenPalette "open-palette" [Global] hint 6 "command" "Type a command";
    OpenHelp "open-help" [Global] hint 1 "help" "Show the keys of the focused pane";
    Back "back" [Global] "Clear the filter, leave zoom, cancel the running operation, or leave the details";
    LessonAnswer "lesson-answer" [Global] "In a lesson: answer the question, or continue";
    LessonText "lesson-text" [Global] "In a lesson: read the whole text";
    LessonMore "lesson-more" [Global] "In a lesson: show more of the text in its panel";
    LessonHint "lesson-hint" [Global] "In a lesson: get a hint";
    LessonReveal "lesson-reveal" [Global] "In a lesson: reveal the answer";
    LessonNext "lesson-next" [Global] "In a lesson: go to the next lesson";
    LessonPrevious "lesson-previous" [Global] "In a lesson: go to the previous lesson";
    LessonRestart "lesson-restart" [Global] "In a lesson: restart it";
    LessonList "lesson-list" [Global] "In a lesson: list the lessons";
    LessonPanel "lesson-panel" [Global] "In a lesson: hide or show its panel";
    ThemeDark "theme-dark" [Global] palette true "Use the dark theme";
    ThemeLight "theme-light" [Global] palette true "Use the light theme";
    NextTheme "next-theme" [Global] palette true "Switch to the next theme";
    Redraw "redraw" [Global] "Redraw the screen";
    Suspend "suspend" [Global] "Suspend to the shell; resume with `fg`";
    Quit "quit" [Global] "Quit";

    ConfirmBind "confirm-bind" [BindPrompt] hint 1 "bind" "Bind the pod";
    DeclineBind "decline-bind" [BindPrompt] hint 2 "decline" "Reject the bind: the pod is retried after its backoff";
    ConfirmAllBinds "confirm-all-binds" [BindPrompt] hint 3 "bind all" "Bind all waiting pods";
    DeclineAllBinds "decline-all-binds" [BindPrompt] "Reject all waiting binds";
    DeferBinds "defer-binds" [BindPrompt] hint 4 "later" "Leave the binds waiting";
    Close "close" [Overlay] hint 2 "close" "Close the overlay";
    CompareBranch "compare-branch" [Overlay] "Compare the selected branch with the current one";
    ToggleBreak "toggle-break" [Overlay] "Enable or disable a breakpoint";
    DeleteBreak "delete-break" [Overlay] "Delete a breakpoint or a watch";
    CopyCommands "copy-commands" [Overlay] "Copy the commands of the selected fix";
    Accept "accept" [Overlay Confirm TextInput] hint 1 "accept" "Confirm the action";
    Decline "decline" [Confirm] hint 2 "no" "Decline the action";
    Cancel "cancel" [TextInput] hint 2 "cancel" "Cancel and close";
    Complete "complete" [TextInput] hint 3 "complete" "Complete the input";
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
    pub fn is_pane_action(self) -> bool {
        use Context::{Cycle, Details, List, Log, Matrix, Nodes};
        self.info()
            .contexts
            .iter()
            .any(|context| matches!(context, List | Cycle | Matrix | Nodes | Details | Log))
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
    fn names_are_kebab_case_and_unique() {
        let names: BTreeSet<_> = Action::TABLE.iter().map(|info| info.name).collect();
        assert_eq!(names.len(), Action::TABLE.len());
        for name in names {
            assert!(name.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{name}");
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
