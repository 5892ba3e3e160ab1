//! What each kind of user does with the console, and how many keys it takes.

mod operator;
mod plugin_author;
mod teacher;

use crate::support::pty::{PtyCommand, Terminal};

/// A console that counts the user's inputs.
struct Story {
    terminal: Terminal,
    n_inputs: usize,
}

impl Story {
    fn start(command: PtyCommand) -> Self {
        let terminal = command.start();
        terminal.wait_console();
        Self { terminal, n_inputs: 0 }
    }

    /// Presses one key.
    fn press(&mut self, key: &str) -> &mut Self {
        assert_eq!(key.chars().count(), 1, "{key:?} is not one key");
        self.terminal.send(key);
        self.n_inputs += 1;
        self
    }

    /// Types and submits a command or a filter, which counts as one input.
    fn enter(&mut self, line: &str) -> &mut Self {
        self.terminal.send(format!("{line}\r"));
        self.n_inputs += 1;
        self
    }

    /// Waits until one screen shows all of the texts.
    #[track_caller]
    fn sees(&self, texts: &[&str]) {
        self.terminal.wait(&format!("{texts:?}"), |screen| {
            let contents = screen.contents();
            texts.iter().all(|text| contents.contains(text))
        });
    }

    /// Quits, and returns the number of inputs before that.
    fn finish(mut self) -> usize {
        assert_eq!(self.terminal.quit_without_saving(), 0);
        self.n_inputs
    }
}
