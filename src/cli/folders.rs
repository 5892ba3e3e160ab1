//! Where a person's own files lie: by the XDG Base Directory Specification, and where Windows has them.

use std::path::PathBuf;

/// Reads a variable of the environment.
type Var<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A variable of this process.
#[expect(clippy::disallowed_methods, reason = "the command line reads the environment")]
pub(super) fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// The folder of settings, keys and themes; absent where no home is known.
pub(super) fn config(var: Var<'_>) -> Option<PathBuf> {
    first_of([("XDG_CONFIG_HOME", ""), ("HOME", ".config"), ("APPDATA", "")], var)
}

/// A file that is kept from one run to the next; absent where no home is known.
pub(super) fn state_file(name: &str, var: Var<'_>) -> Option<PathBuf> {
    Some(first_of([("XDG_STATE_HOME", ""), ("HOME", ".local/state"), ("LOCALAPPDATA", "")], var)?.join(name))
}

/// The program's folder below the first of these variables that has an absolute path: others are to be ignored.
fn first_of(places: [(&str, &str); 3], var: Var<'_>) -> Option<PathBuf> {
    places.into_iter().find_map(|(name, below)| {
        let base = PathBuf::from(var(name)?);
        base.is_absolute().then(|| base.join(below).join("schedscope"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_variable_with_an_absolute_path_counts() {
        let of = |set: &[(&str, &str)]| {
            state_file("f", &|name| {
                set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
            })
        };
        let home = ("HOME", "/home/ann");
        assert_eq!(of(&[("XDG_STATE_HOME", "/state"), home]), Some("/state/schedscope/f".into()));
        assert_eq!(
            of(&[("XDG_STATE_HOME", "state"), home]),
            Some("/home/ann/.local/state/schedscope/f".into())
        );
        assert_eq!(of(&[("LOCALAPPDATA", "/local")]), Some("/local/schedscope/f".into()));
        assert_eq!(of(&[]), None);
    }
}
