//! A console whose commands reach a real session, on the test's own thread.

use std::sync::Arc;

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_session::{Backend as _, SandboxBackend};
use schedscope_tui::shell::{Shell, ShellEffect};

use super::console::{dark_shell, press, screen, type_command};
use super::stepping::sample_after;

pub struct Console {
    pub backend: SandboxBackend,
    pub shell: Shell,
    pub size: (u16, u16),
}

impl Console {
    pub fn new(cluster: Sandbox, size: (u16, u16)) -> Self {
        let mut backend = SandboxBackend::new(cluster);
        Self { shell: dark_shell(backend.view(0)), backend, size }
    }

    pub fn sample(size: (u16, u16)) -> Self {
        Self::new(
            sample_after(0).with_controllers(Controllers::default().with_input(ClusterInput::default())),
            size,
        )
    }

    /// Presses keys, with a frame before each, and returns the last screen.
    pub fn keys(&mut self, keys: &str) -> String {
        for key in keys.split_whitespace() {
            screen(&mut self.shell, self.size);
            let effects = press(&mut self.shell, key);
            self.send(effects);
        }
        screen(&mut self.shell, self.size)
    }

    /// Types a command line, and returns the screen after it.
    pub fn enter(&mut self, line: &str) -> String {
        let effects = type_command(&mut self.shell, line);
        self.send(effects);
        screen(&mut self.shell, self.size)
    }

    fn send(&mut self, effects: Vec<ShellEffect>) {
        for effect in effects {
            let ShellEffect::Session(command) = effect else { continue };
            self.backend.command(command);
            self.shell.on_view(Arc::new(self.backend.view(0)));
        }
    }
}

#[track_caller]
pub fn assert_shows(screen: &str, present: &[&str], absent: &[&str]) {
    for text in present {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
    for text in absent {
        assert!(!screen.contains(text), "{text:?} in\n{screen}");
    }
}
