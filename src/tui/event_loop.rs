//! The event loop: waits for signals, the terminal, the session and the log, and redraws on changes.
//!
//! All ready events are handled before a frame is drawn. Frames are at least 16 ms apart, except in response
//! to a key, and an idle console writes nothing. This is the only part of the console that accesses the
//! clock, files and the clipboard.

#![expect(clippy::disallowed_methods, reason = "the loop owns its clock")]

use std::io::Write as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossterm::event::Event;

use schedscope_sandbox::edit::EditTarget;
use schedscope_session::{NoticeLevel, SessionCommand, SessionHandle};

use crate::TuiOptions;
use crate::commands::LessonCommand;
use crate::exit::{ExitReason, TuiError};
use crate::export::format::export_command;
use crate::log_lines::LogRing;
use crate::panes::Subject;
use crate::prepared::JobPriority;
use crate::settings::SettingsSource;
use crate::shell::{Shell, ShellEffect};
use crate::signals::{Signal, Signals};
use crate::terminal::Terminal;

#[cfg(unix)]
mod decoder;
pub(crate) mod editor;
pub(crate) mod files;
pub(crate) mod frame_limiter;
pub(crate) mod input;
mod lesson_session;
pub mod loading;
#[cfg(any(windows, test))]
mod paste;
mod screenshot;
#[cfg_attr(windows, expect(dead_code, reason = "the Windows console decodes keys itself"))]
pub(crate) mod sequences;
mod settings_watch;
#[cfg(unix)]
mod tty;
pub(crate) mod wait;
pub(crate) mod workers;

use editor::{Editor, Unapplied};
use frame_limiter::FrameLimiter;
use input::TerminalInput;
use lesson_session::LessonSession;
use settings_watch::SettingsWatch;
use wait::{ready, until};
use workers::Workers;

const SESSION_ENDED: &str = "The session has ended. Press q to quit.";
/// Minimum interval between frames that do not respond to input.
const FRAME_INTERVAL: Duration = Duration::from_millis(16);

/// Takes over the terminal and runs the console until it exits.
///
/// # Errors
/// Returns an error if terminal I/O fails.
pub async fn run(
    mut shell: Shell,
    session: SessionHandle,
    options: TuiOptions,
) -> Result<ExitReason, TuiError> {
    let TuiOptions { has_mouse, log, source: settings, lessons, .. } = options;
    let directories = settings.as_ref().map(|source| source.directories()).unwrap_or_default();
    let watch = SettingsWatch::new(&directories);

    // Install the signal handlers first, so that a signal always restores the terminal.
    let signals = Signals::new()?;
    let terminal = Terminal::acquire(has_mouse)?;

    shell.enable_background_jobs();
    if let Some(settings) = &settings {
        shell.load_history(settings.history());
    }

    let console = Console {
        shell,
        terminal,
        session,
        log,
        input: TerminalInput::start(),
        signals,
        started: Instant::now(),
        settings,
        watch,
        lesson: LessonSession::new(lessons),
        workers: Workers::default(),
        limiter: FrameLimiter::new(FRAME_INTERVAL, Instant::now()),
        is_session_alive: true,
        screenshots: screenshot::Screenshots::default(),
        is_dirty: true,
        handover: None,
        exit_reason: None,
    };
    console.run().await
}

struct Console {
    shell: Shell,
    terminal: Terminal,
    session: SessionHandle,
    log: LogRing,
    input: TerminalInput,
    signals: Signals,
    started: Instant,
    settings: Option<Arc<dyn SettingsSource>>,
    watch: SettingsWatch,
    lesson: LessonSession,
    workers: Workers,
    limiter: FrameLimiter,
    is_session_alive: bool,
    screenshots: screenshot::Screenshots,
    is_dirty: bool,
    handover: Option<Handover>,
    exit_reason: Option<ExitReason>,
}

/// What gets the terminal next.
enum Handover {
    Editor(EditTarget),
    CredentialPlugin,
    ParentShell,
}

enum WakeReason {
    Signal(Signal),
    Terminal(Option<std::io::Result<Event>>),
    View(bool),
    Job(JobPriority),
    Log,
    Settings,
    Deadline,
}

impl Console {
    async fn run(mut self) -> Result<ExitReason, TuiError> {
        loop {
            self.is_dirty |= self.shell.set_now(self.started.elapsed());
            self.sync_pending_state();
            for query in self.shell.take_queries() {
                self.apply_effect(query)?;
            }

            if let Some(reason) = self.exit_reason {
                self.lesson.close(&mut self.shell, &mut self.session);
                self.save_history();
                // Sending fails only if the session has already ended, which is the goal here.
                self.session.send(SessionCommand::Quit);
                return Ok(reason);
            }

            let next_frame = self.limiter.next_frame();
            if self.is_dirty && Instant::now() >= next_frame {
                self.limiter.record_frame(Instant::now());
                self.sync_pending_state();
                self.terminal.draw(|buf| {
                    self.shell.draw(buf);
                    self.shell.caret()
                })?;
                self.session.set_needs(self.shell.needs());
                self.is_dirty = false;
            }

            self.workers.start(self.shell.take_jobs());

            let deadline = if self.is_dirty {
                Some(next_frame)
            } else {
                let shell = self.shell.deadline().map(|at| self.started + at);
                [shell, self.watch.due()].into_iter().flatten().min()
            };
            let reason = self.wait(deadline).await;

            self.is_dirty |= self.shell.set_now(self.started.elapsed());
            self.handle(reason)?;
            self.drain().await?;

            match self.handover.take() {
                Some(Handover::Editor(target)) => self.run_editor(target).await?,
                Some(Handover::CredentialPlugin) => self.log_in().await?,
                Some(Handover::ParentShell) => self.suspend().await?,
                None => {}
            }
            if self.watch.take_due(Instant::now()) {
                self.read_settings();
            }
        }
    }

    fn sync_pending_state(&mut self) {
        let is_awaiting_reply =
            self.is_session_alive && self.shell.view().n_processed < self.session.n_sent();
        self.shell.set_awaiting_reply(is_awaiting_reply);
        self.shell.set_redraw_pending(is_awaiting_reply || self.workers.has_late_job());
    }

    async fn wait(&mut self, deadline: Option<Instant>) -> WakeReason {
        tokio::select! {
            biased;
            signal = self.signals.next() => WakeReason::Signal(signal),
            event = self.input.next() => WakeReason::Terminal(event),
            is_alive = self.session.changed(), if self.is_session_alive => WakeReason::View(is_alive),
            priority = self.workers.changed() => WakeReason::Job(priority),
            // The lines wait for the console of the session that they are about.
            () = self.log.arrived(), if !self.lesson.is_open() => WakeReason::Log,
            () = self.watch.changed() => WakeReason::Settings,
            () = until(deadline) => WakeReason::Deadline,
        }
    }

    /// Handles all ready events without blocking.
    async fn drain(&mut self) -> Result<(), TuiError> {
        while self.exit_reason.is_none() && self.handover.is_none() {
            if let Some(signal) = ready(self.signals.next()).await {
                self.handle(WakeReason::Signal(signal))?;
            } else if let Some(event) = ready(self.input.next()).await {
                self.handle(WakeReason::Terminal(event))?;
            } else {
                break;
            }
        }
        if self.is_session_alive
            && let Some(is_alive) = ready(self.session.changed()).await
        {
            self.handle(WakeReason::View(is_alive))?;
        }
        Ok(())
    }

    fn handle(&mut self, reason: WakeReason) -> Result<(), TuiError> {
        match reason {
            WakeReason::Signal(Signal::Terminate(number)) => {
                self.exit_reason = Some(ExitReason::Signal(number))
            }
            WakeReason::Signal(Signal::Stop) => self.handover = Some(Handover::ParentShell),
            WakeReason::Signal(Signal::Continue) => {
                self.input.resume(&mut self.terminal)?;
                self.is_dirty = true;
            }
            WakeReason::Signal(Signal::Resized) => self.on_resized(),
            WakeReason::Terminal(Some(Ok(event))) => self.on_terminal(event)?,
            // The terminal is gone, so exit.
            WakeReason::Terminal(Some(Err(_)) | None) => self.exit_reason = Some(ExitReason::TerminalGone),
            WakeReason::View(true) => {
                let view = self.session.view();
                if !Arc::ptr_eq(self.shell.view(), &view) {
                    self.limiter.record_view(self.shell.view(), &view, Instant::now());
                    self.shell.on_view(view);
                }
                self.shell.set_job_progress(self.session.job());
                self.is_dirty = true;
            }
            WakeReason::View(false) => {
                self.is_session_alive = false;
                self.shell.on_view(self.session.view());
                self.shell.notify(NoticeLevel::Error, SESSION_ENDED);
                self.is_dirty = true;
            }
            WakeReason::Log => self.is_dirty |= self.log.drain_into(self.shell.log_mut()),
            WakeReason::Settings => self.watch.record_change(Instant::now()),
            WakeReason::Job(priority) => {
                self.limiter.record_job(priority, Instant::now());
                self.is_dirty = true;
            }
            WakeReason::Deadline => self.is_dirty = true,
        }
        Ok(())
    }

    /// Saves the command history. A failure is logged and does not change the exit status.
    fn save_history(&self) {
        let Some(settings) = &self.settings else { return };
        let Some(lines) = self.shell.changed_history() else { return };
        if let Err(error) = settings.save_history(lines) {
            tracing::warn!(target: "settings", "cannot save the command history: {error}");
        }
    }

    /// Reloads the settings files. If they are invalid, reports the errors and keeps the current settings.
    fn read_settings(&mut self) {
        match self.settings.as_ref().map(|source| source.read()) {
            Some(Ok(appearance)) => self.shell.reload_appearance(appearance),
            Some(Err(error)) => self.shell.report_settings_errors(&error.to_string()),
            None => {}
        }
        self.is_dirty = true;
    }

    /// Forces a full redraw: a terminal that shrank briefly has lost content, even if it is back at its old
    /// size.
    fn on_resized(&mut self) {
        self.terminal.invalidate();
        self.is_dirty = true;
    }

    fn on_terminal(&mut self, event: Event) -> Result<(), TuiError> {
        self.sync_pending_state();
        if matches!(event, Event::Resize(..)) {
            self.on_resized();
        }
        if input::is_from_user(&event) {
            self.session.record_presence();
        }

        let Some(effects) = input::dispatch(event, &mut self.shell) else { return Ok(()) };
        self.is_dirty = true;
        self.limiter.record_input();
        for effect in effects {
            self.apply_effect(effect)?;
        }
        Ok(())
    }

    fn apply_effect(&mut self, effect: ShellEffect) -> Result<(), TuiError> {
        match effect {
            ShellEffect::Session(command) => self.send(command),
            ShellEffect::LoadFile(kind, path) => match files::read_command(kind, path) {
                Ok(command) => self.send(command),
                Err(error) => self.shell.notify(NoticeLevel::Error, error.to_string()),
            },
            ShellEffect::Edit(target) => self.handover = Some(Handover::Editor(target)),
            ShellEffect::Login => self.handover = Some(Handover::CredentialPlugin),
            ShellEffect::Export(name) => match self.screenshots.save(&mut self.shell, name.as_deref()) {
                Ok(path) => self
                    .shell
                    .notify(NoticeLevel::Info, format!("exported the screen as it is to {}", path.display())),
                Err(error) => self.shell.notify(NoticeLevel::Error, error.to_string()),
            },
            ShellEffect::ExportSession(request) => {
                self.send(export_command(request, self.shell.theme().clone()))
            }
            ShellEffect::Copy(text) => self.terminal.copy(&text)?,
            ShellEffect::Mouse(is_on) => self.terminal.set_mouse(is_on)?,
            ShellEffect::Redraw => self.terminal.invalidate(),
            ShellEffect::Suspend => self.handover = Some(Handover::ParentShell),
            ShellEffect::OpenLesson(command) => self.open_lesson(&command)?,
            ShellEffect::Quit => {
                if self.lesson.close(&mut self.shell, &mut self.session) {
                    self.follow_other_session()?;
                } else {
                    self.exit_reason = Some(ExitReason::Quit);
                }
            }
        }
        Ok(())
    }

    fn open_lesson(&mut self, command: &LessonCommand) -> Result<(), TuiError> {
        match self.lesson.open(command, &mut self.shell, &mut self.session) {
            Ok(effects) => {
                self.follow_other_session()?;
                effects.into_iter().try_for_each(|effect| self.apply_effect(effect))?;
            }
            Err(error) => self.shell.notify(NoticeLevel::Error, error.to_string()),
        }
        Ok(())
    }

    /// Continues with a session that has taken the place of another. If it has ended, the next wait reports that.
    fn follow_other_session(&mut self) -> Result<(), TuiError> {
        self.is_session_alive = true;
        self.handle(WakeReason::View(true))
    }

    fn send(&mut self, command: SessionCommand) {
        if !self.session.send(command) {
            self.shell.notify(NoticeLevel::Error, SESSION_ENDED);
        }
    }

    /// Hands the terminal to the user's editor.
    async fn run_editor(&mut self, target: EditTarget) -> Result<(), TuiError> {
        self.is_dirty = true;
        let selected = self.shell.selected().and_then(Subject::pod).cloned();
        let result = match Editor::open(&self.session, target, selected).await {
            Ok(editor) => {
                let edit = async {
                    let result = editor.run(&self.session, &mut self.signals).await;
                    // The main screen keeps the name of the file after the console has exited.
                    if let Some(unapplied) = result.as_ref().err().filter(|it| it.kept.is_some()) {
                        let _ = writeln!(std::io::stderr(), "{unapplied}");
                    }
                    result
                };
                let (result, reacquired) = self.input.release_during(&mut self.terminal, edit).await;

                self.exit_reason = result.as_ref().err().and_then(Unapplied::signal).map(ExitReason::Signal);
                if self.exit_reason.is_none() {
                    reacquired?;
                }
                result
            }
            Err(error) => Err(error.into()),
        };

        self.shell.set_now(self.started.elapsed());
        match result {
            Ok(Some(pod)) => self.shell.show_cycle_of(pod),
            Ok(None) => {}
            Err(unapplied) if unapplied.is_canceled() => {
                self.shell.notify(NoticeLevel::Info, unapplied.to_string())
            }
            Err(unapplied) => self.shell.report_error("edit", unapplied.to_string()),
        }
        Ok(())
    }

    async fn log_in(&mut self) -> Result<(), TuiError> {
        self.is_dirty = true;
        let login = crate::login::run(&self.session, &mut self.signals);
        let (result, reacquired) = self.input.release_during(&mut self.terminal, login).await;

        self.shell.set_now(self.started.elapsed());
        match result {
            Ok((level, text)) => {
                reacquired?;
                self.shell.notify(level, text);
            }
            Err(reason) => self.exit_reason = Some(reason),
        }
        Ok(())
    }

    async fn suspend(&mut self) -> Result<(), TuiError> {
        self.session.prepare_suspension().await;
        self.input.suspend(&mut self.terminal)?;
        self.is_dirty = true;
        Ok(())
    }
}
