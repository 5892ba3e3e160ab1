//! The flags that are on the page of `schedscope options` instead of in the help of each command, as in kubectl.

use clap::{Arg, Args as _, Command, Id};

use super::{ConnectionArgs, ConsoleArgs, GateArgs, HistoryArgs, InputArgs, InputLimitArgs, RecordArgs};
use crate::cli::configuration::profiles::ProfileArgs;

/// Adds flags to a command.
type AddFlags = fn(Command) -> Command;

/// The sections of the page. A flag is in the first one that has it.
const SECTIONS: [(&str, AddFlags); 7] = [
    ("Connection", ConnectionArgs::augment_args),
    ("Scheduler", |it| GateArgs::augment_args(ProfileArgs::augment_args(it))),
    ("Simulation", InputArgs::augment_args),
    ("Console", ConsoleArgs::augment_args),
    ("Recording", RecordArgs::augment_args),
    ("Flight recorder", HistoryArgs::augment_args),
    ("All commands", InputLimitArgs::augment_args),
];

/// The shared flags that are used so often that each command also lists them.
const FREQUENT: [&str; 6] = ["filename", "sample", "verbose", "config", "context", "record"];

/// The shared flags by section.
pub(crate) struct SharedFlags {
    sections: [(&'static str, Command); SECTIONS.len()],
}

impl SharedFlags {
    pub fn new() -> Self {
        Self { sections: SECTIONS.map(|(title, add_flags)| (title, add_flags(Command::default()))) }
    }

    /// Returns a command whose flags are those of the page, under the titles of their sections.
    pub fn page(&self) -> Command {
        let flags = self.sections.iter().flat_map(|(title, section)| {
            let is_own = move |flag: &&Arg| self.title_of(flag.get_id()) == Some(*title);
            section.get_arguments().filter(is_own).map(move |flag| flag.clone().help_heading(*title))
        });
        Command::new("options").disable_help_flag(true).args(flags)
    }

    /// Hides the sections of which `command` has all flags, and returns their titles. A flag to which the command
    /// gives a meaning of its own stays.
    pub fn hide(&self, command: Command) -> (Command, Vec<&'static str>) {
        let has = |flag: &Arg| command.get_arguments().any(|it| it.get_id() == flag.get_id());
        let sections: Vec<_> = self.sections.iter().filter(|(_, it)| it.get_arguments().all(&has)).collect();
        let command = command.mut_args(|flag| {
            let mut shared = sections.iter().flat_map(|(_, section)| section.get_arguments());
            let is_shared = shared.any(|it| it.get_id() == flag.get_id() && it.get_help() == flag.get_help());
            if is_shared && !flag.get_long().is_some_and(|name| FREQUENT.contains(&name)) {
                flag.hide(true)
            } else if SECTIONS.iter().any(|(title, _)| flag.get_help_heading() == Some(*title)) {
                flag.help_heading(None)
            } else {
                flag
            }
        });
        (command, sections.iter().map(|(title, _)| *title).collect())
    }

    fn title_of(&self, id: &Id) -> Option<&'static str> {
        let has_flag = |section: &Command| section.get_arguments().any(|flag| flag.get_id() == id);
        self.sections.iter().find(|(_, section)| has_flag(section)).map(|(title, _)| *title)
    }
}
