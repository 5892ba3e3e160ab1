//! Shows the loading of a large cluster on the console's screen.

use std::cell::OnceCell;

use schedscope_input::{Progress, Task};
use schedscope_tui::event_loop::loading::{LoadingScreen, LoadingStatus};
use schedscope_tui::{ExitReason, TuiOptions};

use crate::cli::exit_code;
use crate::cli::output::progress;

/// The size of the manifests from which the screen opens. Less is loaded before anyone could read it.
const MIN_BYTES: u64 = 8 << 20;

/// The loading of a console's cluster. Dropping it restores the terminal, so that an error can be printed.
pub(crate) struct Loading {
    options: TuiOptions,
    screen: OnceCell<LoadingScreen>,
}

impl Loading {
    pub fn new(options: &TuiOptions) -> Self {
        Self { options: options.clone(), screen: OnceCell::new() }
    }

    /// Returns whether the screen has taken over the terminal.
    pub fn is_shown(&self) -> bool {
        self.screen.get().is_some()
    }

    /// Starts a task. The screen opens only after all paths are read, because the writer of a pipe may prompt on the
    /// same terminal.
    pub fn start(&self, task: Task<'_>, total: u64) -> Box<dyn Progress> {
        let is_long = task == Task::Decoding && total >= MIN_BYTES;
        if !is_long || self.options.is_plain || schedscope_tui::check(false).is_err() {
            return progress::start(task, total);
        }

        let (progress, bar) = progress::start_hidden(total);
        let status = move || match bar.is_finished() {
            false => LoadingStatus { task: Task::Decoding.to_string(), bytes: Some((bar.position(), total)) },
            true => LoadingStatus { task: "Starting the scheduler".to_owned(), bytes: None },
        };

        // If no thread can be started, the work proceeds without a screen.
        if let Ok(screen) = LoadingScreen::open(self.options.appearance.clone(), status, exit) {
            _ = self.screen.set(screen);
        }
        progress
    }
}

/// Nothing can interrupt the loading, and it has no work to lose.
fn exit(reason: ExitReason) {
    std::process::exit(exit_code::from_console(reason).into());
}
