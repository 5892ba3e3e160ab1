//! Errors for command lines of earlier versions, which name the replacement.

use std::ffi::OsString;

/// A command that no longer exists.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("`{old}` was replaced. Use: schedscope {new}")]
pub(super) struct Replaced {
    /// The subcommand, and a flag that may follow anywhere.
    old: &'static str,
    new: &'static str,
}

/// The first entry that matches applies.
const REPLACED: [Replaced; 6] = [
    Replaced { old: "diff --config", new: "compare --configs FILE --rec RECORDING" },
    Replaced { old: "diff", new: "recording diff" },
    Replaced { old: "redact", new: "recording redact" },
    Replaced { old: "export", new: "recording export" },
    Replaced { old: "import", new: "recording import" },
    Replaced { old: "config diff", new: "config view --changed" },
];

/// Returns the replaced command that the arguments use. The first argument is the program name.
pub(super) fn find(arguments: &[OsString]) -> Option<Replaced> {
    let words: Vec<&str> = arguments.iter().skip(1).map(|word| word.to_str().unwrap_or_default()).collect();
    let words = words.strip_prefix(&["help"]).unwrap_or(&words);
    let has_flag = |flag: &str| words.iter().any(|word| word.split('=').next() == Some(flag));
    REPLACED.into_iter().find(|replaced| {
        replaced.old.split(' ').enumerate().all(|(at, part)| {
            if part.starts_with("--") { has_flag(part) } else { words.get(at) == Some(&part) }
        })
    })
}
