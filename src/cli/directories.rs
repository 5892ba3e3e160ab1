//! Locations of user files, following the XDG Base Directory Specification and the Windows conventions.

use std::path::PathBuf;

/// A function that looks up an environment variable.
type Var<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns an environment variable of this process.
#[expect(clippy::disallowed_methods, reason = "the command line reads the environment")]
pub(super) fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Returns the directory of settings, key bindings and themes, or `None` if there is no home directory.
pub(super) fn config(var: Var<'_>) -> Option<PathBuf> {
    first_of([("XDG_CONFIG_HOME", ""), ("HOME", ".config"), ("APPDATA", "")], var)
}

/// Returns the path of a state file that persists across runs, or `None` if there is no home directory.
pub(super) fn state_file(name: &str, var: Var<'_>) -> Option<PathBuf> {
    Some(first_of([("XDG_STATE_HOME", ""), ("HOME", ".local/state"), ("LOCALAPPDATA", "")], var)?.join(name))
}

/// Returns the program's directory under the first variable that holds an absolute path. Relative paths must
/// be ignored.
fn first_of(candidates: [(&str, &str); 3], var: Var<'_>) -> Option<PathBuf> {
    candidates.into_iter().find_map(|(name, subdirectory)| {
        let base = PathBuf::from(var(name)?);
        base.is_absolute().then(|| base.join(subdirectory).join("schedscope"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_variable_with_an_absolute_path_is_used() {
        let resolve = |set: &[(&str, &str)]| {
            state_file("f", &|name| {
                set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
            })
        };
        let home = ("HOME", "/home/ann");
        assert_eq!(resolve(&[("XDG_STATE_HOME", "/state"), home]), Some("/state/schedscope/f".into()));
        assert_eq!(
            resolve(&[("XDG_STATE_HOME", "state"), home]),
            Some("/home/ann/.local/state/schedscope/f".into())
        );
        assert_eq!(resolve(&[("LOCALAPPDATA", "/local")]), Some("/local/schedscope/f".into()));
        assert_eq!(resolve(&[]), None);
    }
}
