//! Locations of user files, following the XDG Base Directory Specification and the Windows conventions.

use std::env::consts::OS;
use std::path::PathBuf;

use schedscope_session::journal::JournalDirectory;

/// A function that looks up an environment variable.
type Var<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Returns an environment variable of this process.
#[expect(clippy::disallowed_methods, reason = "the command line reads the environment")]
pub(super) fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// The environment variables and the default below the home directory that locate one base directory.
struct BaseDirectory {
    xdg_variable: &'static str,
    windows_variable: &'static str,
    below_home: &'static str,
}

const CONFIG: BaseDirectory =
    BaseDirectory { xdg_variable: "XDG_CONFIG_HOME", windows_variable: "APPDATA", below_home: ".config" };
const STATE: BaseDirectory = BaseDirectory {
    xdg_variable: "XDG_STATE_HOME",
    windows_variable: "LOCALAPPDATA",
    below_home: ".local/state",
};

impl BaseDirectory {
    /// Returns the program's directory on an operating system. The specification requires that relative paths are ignored.
    fn resolve(&self, os: &str, var: Var<'_>) -> Option<PathBuf> {
        let absolute = |name| var(name).map(PathBuf::from).filter(|path| path.is_absolute());

        // On Windows, only some shells set `HOME`, and the files must not depend on the shell.
        let default = if os == "windows" {
            absolute(self.windows_variable)
        } else {
            absolute("HOME").map(|home| home.join(self.below_home))
        };
        Some(absolute(self.xdg_variable).or(default)?.join("schedscope"))
    }
}

/// Returns the directory of settings, key bindings and themes, or `None` if there is no home directory.
pub(super) fn config(var: Var<'_>) -> Option<PathBuf> {
    CONFIG.resolve(OS, var)
}

/// Returns the path of a state file that persists across runs, or `None` if there is no home directory.
pub(super) fn state_file(name: &str, var: Var<'_>) -> Option<PathBuf> {
    Some(STATE.resolve(OS, var)?.join(name))
}

/// Returns the directory of the consoles' journals, or `None` if there is no home directory.
pub(super) fn journals() -> Option<JournalDirectory> {
    state_file("sessions", &environment).map(JournalDirectory)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOME: (&str, &str) = ("HOME", "/home/ann");

    fn state(os: &str, set: &[(&str, &str)]) -> Option<PathBuf> {
        STATE.resolve(os, &|name| {
            set.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned())
        })
    }

    #[test]
    fn first_variable_with_an_absolute_path_is_used() {
        assert_eq!(state("linux", &[("XDG_STATE_HOME", "/state"), HOME]), Some("/state/schedscope".into()));
        assert_eq!(
            state("linux", &[("XDG_STATE_HOME", "state"), HOME]),
            Some("/home/ann/.local/state/schedscope".into())
        );
        assert_eq!(state("linux", &[]), None);
    }

    #[test]
    fn git_bash_and_powershell_use_the_same_directory() {
        let local = ("LOCALAPPDATA", "/local");
        assert_eq!(state("windows", &[local]), Some("/local/schedscope".into()));
        assert_eq!(state("windows", &[HOME, local]), Some("/local/schedscope".into()));
    }
}
