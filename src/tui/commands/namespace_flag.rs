//! Moves kubectl's `-n NAMESPACE` into the name that it qualifies.

use super::resolver::Wanted;

/// The commands whose first argument is the name of an object. The changes parse their own flags.
const COMMANDS: [&str; 5] = ["capacity", "describe", "edit", "explain", "fix"];

/// Returns the arguments with `[KIND/]NAMESPACE/NAME` in place of the name and the flag, if the command has both.
pub(super) fn fold(command: &str, args: &[&str]) -> Option<Vec<String>> {
    if !COMMANDS.contains(&command) {
        return None;
    }

    let is_flag = |word: &str| matches!(word, "-n" | "--namespace");
    let mut words: Vec<&str> = Vec::new();
    for arg in args {
        match arg.split_once('=') {
            Some((flag, value)) if is_flag(flag) => words.extend([flag, value]),
            _ => words.push(arg),
        }
    }
    let flag = words.iter().position(|word| is_flag(word))?;
    let namespace = *words.get(flag + 1)?;
    words.drain(flag..=flag + 1);

    let starts_with_kind = words.len() > 1 && (Wanted::of_kind(words[0]).is_some() || words[0] == "workload");
    let at = usize::from(starts_with_kind);
    let qualified = match words.get(at)?.split('/').collect::<Vec<_>>()[..] {
        [name] => format!("{namespace}/{name}"),
        [kind, name] if Wanted::of_kind(kind).is_some() => format!("{kind}/{namespace}/{name}"),
        _ => return None,
    };

    let mut words: Vec<String> = words.into_iter().map(str::to_owned).collect();
    words[at] = qualified;
    Some(words)
}
