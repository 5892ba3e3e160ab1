//! The console: panes, overlays, keys, themes and the loop that draws them.
//!
//! The [`shell`] does no I/O, so this example needs no terminal. It draws a frame, and turns a key into a command for the
//! session:
//!
//! ```
//! use ratatui::buffer::Buffer;
//! use ratatui::layout::Rect;
//! use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
//! use schedscope_tui::keymap::Key;
//! use schedscope_tui::settings::Appearance;
//! use schedscope_tui::shell::{Shell, ShellEffect};
//! use schedscope_tui::theme::ColorDepth;
//!
//! let manifest = node("node-1", "2") + &pod("web", "1", "", "");
//! let session = schedscope_session::spawn_sandbox(sandbox(&manifest), "example".into(), None, None)?;
//! let mut shell = Shell::new(session.view(), Appearance::new(ColorDepth::TrueColor));
//!
//! let mut frame = Buffer::empty(Rect::new(0, 0, 120, 36));
//! shell.draw(&mut frame);
//! let text: String = frame.content().iter().map(|cell| cell.symbol()).collect();
//! assert!(text.contains("web"));
//!
//! let effects = shell.on_key(Key::parse("n")?);
//! assert!(effects.iter().any(|effect| matches!(effect, ShellEffect::Session(_))));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! In the program, [`run`] starts the [`event_loop`], which owns the clock, the terminal and files. It feeds the shell,
//! and passes the shell's commands to a [`SessionHandle`].
//!
//! The shell maps keys through the [`keymap`] to [`action`]s, dispatches them to [`overlays`] and [`panes`], and draws
//! these according to the [`layout`] and the [`theme`]. Work that grows with the size of the cluster is [`prepared`]
//! outside of rendering. [`lessons`] has the courses, and [`export`] the asciicast, SVG and Markdown exports.

use std::io;
use std::io::IsTerminal as _;
use std::sync::Arc;

use schedscope_scheduler::framework::runtime::Registry;
use schedscope_session::SessionHandle;

use crate::lessons::{Course, ProgressStore};
use crate::shell::ShellEffect;

pub mod action;
mod change_report;
pub mod changes;
pub mod chrome;
pub mod commands;
pub mod console_view;
pub mod event_loop;
mod exit;
pub mod export;
mod faults;
pub mod file_error;
mod footer;
mod help;
pub mod input;
pub mod keymap;
pub mod layout;
pub mod lesson_check;
pub mod lesson_text;
pub mod lessons;
pub mod log_lines;
mod login;
mod mode;
pub mod overlays;
pub mod panes;
mod plain;
pub mod prepared;
pub mod recovery;
#[cfg(unix)]
pub mod remote;
pub mod resource_list;
mod selection;
pub mod settings;
pub mod shell;
mod signals;
pub mod suggest;
pub mod terminal;
pub mod theme;
mod unwatched;
pub mod widgets;

pub use exit::{ExitReason, TuiError};
use log_lines::LogRing;
pub use plain::CycleLines;
use settings::{Appearance, SettingsSource};
use shell::Shell;
use theme::ColorDepth;

/// Console options.
#[derive(Clone, Debug)]
pub struct TuiOptions {
    /// The theme and the keymap.
    pub appearance: Appearance,
    /// The source from which the appearance is reloaded when files change.
    pub source: Option<Arc<dyn SettingsSource>>,
    /// Whether mouse input is enabled.
    pub has_mouse: bool,
    /// Whether to use line-based input and output instead of a full screen.
    pub is_plain: bool,
    /// Whether to start with the introduction to the sample cluster.
    pub has_welcome: bool,
    /// What the console needs to open a lesson, or `None` if it offers none.
    pub lessons: Option<LessonOptions>,
    /// Where unsaved work is kept, or `None` if it is not.
    pub recovery: Option<recovery::RecoveryOptions>,
    /// The source of the program's own log lines.
    pub log: LogRing,
}

/// Options for the lessons that are opened from the console.
#[derive(Clone, Debug)]
pub struct LessonOptions {
    /// The plugins of the program.
    pub registry: Registry,
    /// Where the results are kept.
    pub progress: Arc<dyn ProgressStore>,
}

impl TuiOptions {
    /// Returns the default options: dark theme, Unicode, mouse enabled and the built-in keymap.
    pub fn new(depth: ColorDepth) -> Self {
        Self {
            appearance: Appearance::new(depth),
            source: None,
            has_mouse: true,
            is_plain: false,
            has_welcome: false,
            lessons: None,
            recovery: None,
            log: LogRing::default(),
        }
    }
}

/// Checks that a full-screen terminal is available, unless `is_plain` is set.
///
/// # Errors
/// Returns an error if there is no usable terminal.
pub fn check(is_plain: bool) -> Result<(), TuiError> {
    if is_plain { Ok(()) } else { terminal::check() }
}

/// Runs the console on a session until it exits. The terminal is always restored.
///
/// # Errors
/// Returns an error if there is no usable terminal or terminal I/O fails.
pub fn run(session: SessionHandle, options: TuiOptions) -> Result<ExitReason, TuiError> {
    run_with(session, options, None)
}

/// Like `run`, with an optional course. The session must be a sandbox, which the lessons replace.
///
/// # Errors
/// See [`run`].
pub fn run_with(
    mut session: SessionHandle,
    options: TuiOptions,
    course: Option<Course>,
) -> Result<ExitReason, TuiError> {
    check(options.is_plain)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    for warning in &options.appearance.warnings {
        tracing::warn!(target: "settings", "{warning}");
    }

    let first_warning = options.appearance.warnings.first().cloned();
    let mut shell = Shell::new(session.view(), options.appearance.clone());
    if let Some(warning) = first_warning {
        shell.notify(schedscope_session::NoticeLevel::Warning, warning);
    }
    if options.has_welcome {
        shell.show_welcome();
    }

    // A lesson has nothing to save.
    let recovery = options.recovery.as_ref().filter(|_| course.is_none());
    if let Some(line) = recovery.and_then(|it| it.offer()).filter(|_| !options.is_plain) {
        shell.notify(schedscope_session::NoticeLevel::Warning, line);
    }
    let journal = recovery.and_then(|it| it.start(&session));

    if let Some(course) = course {
        for effect in shell.open_course(course) {
            if let ShellEffect::Session(command) = effect {
                // If the session has already ended, the loop reports it.
                session.send(command);
            }
        }
    }

    let is_plain = options.is_plain;
    let result = if is_plain {
        let is_interactive = io::stdin().is_terminal() && io::stdout().is_terminal();
        runtime.block_on(plain::run(shell, session, options.log, is_interactive))
    } else {
        // The screen lists the writes in a pane.
        drop(session.take_write_reports());
        runtime.block_on(event_loop::run(shell, session, options))
    };

    // Do not wait for running jobs, the rest of a paste or a blocked read of standard input.
    runtime.shutdown_background();
    if let Some(journal) = journal {
        journal.end(&result);
    }

    match result {
        // The reader, such as `head`, closed the pipe.
        Err(TuiError::Io(error)) if is_plain && error.kind() == io::ErrorKind::BrokenPipe => {
            Ok(ExitReason::TerminalGone)
        }
        result => result,
    }
}
