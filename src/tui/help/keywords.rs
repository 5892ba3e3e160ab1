//! The words by which users look for a command, if its name and its description lack them.

/// The name of a command or an action, and its further words.
const KEYWORDS: &[(&str, &str)] = &[
    ("undo", "revert rollback restore mistake"),
    ("branch", "changes edits history patch"),
    ("compare", "diff difference effect impact changed"),
    ("permit allow", "approve accept unblock release waiting"),
    ("permit reject", "deny refuse waiting"),
    ("permit", "approve accept deny"),
    ("cycle pick", "choose force override manually turn priority retry activate requeue"),
    ("cycle", "step schedule forward"),
    ("phase", "step extension point forward"),
    ("back cycle", "rewind previous earlier reverse"),
    ("toggle-run", "play continue resume stop start"),
    ("advance", "wait skip clock timeout backoff"),
    ("goto", "jump seek rewind restart beginning"),
    ("explain", "why pending stuck reason cause diagnose unschedulable"),
    ("fix", "repair remedy solve suggest pending"),
    ("capacity", "headroom room scale"),
    ("whatif", "try dry-run safe preview maintenance upgrade outage zone remove"),
    ("create", "new"),
    ("delete", "remove kill evict"),
    ("edit", "change modify patch toleration requests selector"),
    ("apply", "load import yaml"),
    ("export", "share send publish screenshot image picture report page markdown asciicast"),
    ("save-last", "share write keep file replay dump snapshot manifest yaml cluster"),
    ("record", "capture replay reopen"),
    ("mark", "bookmark annotate comment"),
    ("break", "breakpoint stop pause when"),
    ("break here", "stop pause"),
    ("filter", "find grep"),
    ("find", "search lookup locate"),
    ("mode", "switch raw normalized weighted verdicts map table"),
    ("describe", "profile plugins weights"),
    ("weight", "tune scoring"),
    ("config", "profile KubeSchedulerConfiguration disable enable plugin strategy"),
    ("set", "color dark light ascii mouse"),
    ("fault", "fail crash break outage delay"),
    ("rule", "status custom expression"),
    ("lesson", "learn tutorial course teach quiz"),
    ("show history", "events"),
    ("into", "debug inside"),
    ("zoom", "maximize enlarge"),
    ("copy", "clipboard yank"),
    ("quit", "exit leave"),
];

/// Returns the further words for a command or an action.
pub(super) fn of(name: &str) -> &'static str {
    KEYWORDS.iter().find(|(other, _)| *other == name).map_or("", |(_, words)| words)
}

/// Returns the commands and actions that have a further word.
pub(super) fn commands_with(word: &str) -> impl Iterator<Item = &'static str> {
    let has_word = move |words: &str| words.split(' ').any(|it| it.eq_ignore_ascii_case(word));
    KEYWORDS.iter().filter(move |(_, words)| has_word(words)).map(|(name, _)| *name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::commands::CommandInfo;

    #[test]
    fn every_row_names_a_command_or_an_action() {
        for (name, _) in KEYWORDS {
            assert!(Action::parse(name).is_some() || CommandInfo::find(name).is_some(), "{name}");
        }
    }
}
