//! Plain mode: a line-based interface with the same commands as the full-screen console.
//!
//! Intended for screen readers, dumb terminals and scripts. It reads a line, executes it and prints the
//! result. Output is append-only and has no colors or cursor movement.

use std::io;
use std::io::{IsTerminal as _, Write};
use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use ratatui::layout::Rect;

use schedscope_api::Kind;
use schedscope_cluster::absence::Absence;
use schedscope_cluster::confirmation::Refusal;
use schedscope_debugger::breakpoints::DebugCommand;
use schedscope_sandbox::edit::EditTarget;
use schedscope_sandbox::job::JobProgress;
use schedscope_session::{
    AnalysisCommand, LiveCommand, Need, NoticeLevel, RunState, SessionCommand, SessionHandle, SessionView,
    WhatIfStatus,
};

use crate::action::{Action, Context};
use crate::commands::is_list;
use crate::console_view::ConsoleView;
use crate::event_loop::editor::Editor;
use crate::event_loop::files;
use crate::event_loop::sequences::typed_text;
use crate::exit::{ExitReason, TuiError};
use crate::export::format::export_command;
use crate::help::{self, Entry, HelpIndex};
use crate::keymap::Keymap;
use crate::log_lines::LogRing;
use crate::mode;
use crate::overlays::plan_prompt;
use crate::panes::{PaneId, Subject};
use crate::shell::{ExpectedInput, Shell, ShellEffect};
use crate::signals::{Signal, Signals, suspend};
use crate::suggest::nearest;
use crate::theme::{ColorDepth, Theme};
use crate::widgets::glyphs::{ASCII, UNICODE};
use crate::widgets::text::clean;
use crate::{chrome, input, login};

mod cycles;
mod input_lines;
mod writes;

pub use cycles::CycleLines;
use input_lines::InputLines;
use writes::WriteLines;

/// Width at which panes are rendered, large enough that sentences do not wrap.
const WIDTH: u16 = 800;
/// Maximum number of lines printed per pane.
const HEIGHT: u16 = 500;
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// Longer than an ending session waits for its writes. Only a session that has stalled reaches it.
const QUIT_TIMEOUT: Duration = Duration::from_secs(5);

const PLAIN_COMMANDS: [(&str, &str); 4] = [
    ("show [PANE] [TEXT]", "Print a pane, or only its lines that contain the text"),
    ("select pod NS/NAME", "Select a pod for `show details`"),
    ("select node NAME", "Select a node"),
    ("where", "Print the session status"),
];

/// Runs plain mode until it exits. Set `is_interactive` to print prompts.
pub(crate) async fn run(
    mut shell: Shell,
    mut session: SessionHandle,
    log: LogRing,
    is_interactive: bool,
) -> Result<ExitReason, TuiError> {
    shell.clear_keymap();
    if !is_interactive {
        shell.run_as_script();
    }
    // Without a screen, nothing shows the row to which the pending table would apply a step.
    if shell.focused() == PaneId::Pending {
        shell.focus_pane(PaneId::Queues);
    }
    let signals = Signals::new()?;
    let printed = Printed::new(shell.view());
    let input = InputLines::default();
    let writes = WriteLines(session.take_write_reports());

    let mut plain = Plain {
        shell,
        session,
        log,
        signals,
        input,
        writes,
        printed,
        is_interactive,
        is_alive: true,
        has_input_ended: false,
        n_failed: 0,
    };
    let reason = plain.run().await?;
    let n_failed = plain.n_failed;
    plain.quit().await?;

    // At a prompt, the user has seen each error and could correct it.
    if n_failed > 0 && !is_interactive && !matches!(reason, ExitReason::Signal(_)) {
        return Err(TuiError::ScriptFailed(n_failed));
    }
    Ok(reason)
}

struct Plain {
    shell: Shell,
    session: SessionHandle,
    log: LogRing,
    signals: Signals,
    input: InputLines,
    writes: WriteLines,
    printed: Printed,
    is_interactive: bool,
    is_alive: bool,
    /// Whether the input has ended since the last line.
    has_input_ended: bool,
    /// The number of lines that have caused an error.
    n_failed: usize,
}

impl Plain {
    async fn run(&mut self) -> Result<ExitReason, TuiError> {
        if !self.is_interactive {
            // A script's first command would otherwise run on an empty cluster, or before a lesson is set up.
            let n_sent = self.session.n_sent();
            let is_synced = move |view: &SessionView| {
                view.n_processed >= n_sent && view.live.as_ref().is_none_or(|live| live.has_started)
            };
            if let Some(reason) = self.wait_until(is_synced).await? {
                return Ok(reason);
            }
            self.shell.on_view(self.session.view());
            self.printed.warning = input::headline(self.shell.view());
        }

        if let Some(loaded) = self.shell.view().loaded.clone() {
            for line in [&loaded.summary.to_string()].into_iter().chain(&loaded.notes) {
                writeln!(io::stderr(), "{}", clean(line))?;
            }
            if let Some(notice) = self.shell.take_notice().filter(|notice| *notice != loaded.headline()) {
                print(&notice)?;
            }
        }

        print(&status_summary(self.shell.view()))?;
        let view = self.shell.view();
        if view.replay.is_some()
            && view.notice.as_ref().is_some_and(|notice| notice.level != NoticeLevel::Info)
            && let Some(warning) = self.shell.take_notice()
        {
            print(&warning)?;
        }
        if self.is_interactive {
            print("Type help for the commands, quit to end.")?;
        }
        for line in self.shell.take_unread_lesson_text() {
            print(&line)?;
        }

        loop {
            self.prompt()?;
            let reason = tokio::select! {
                biased;
                signal = self.signals.next() => self.handle_signal(signal).await?,
                line = self.input.next() => match line? {
                    Some(line) => {
                        self.has_input_ended = false;
                        self.session.record_presence();

                        let n_errors = self.shell.n_errors();
                        let reason = self.handle_line(typed_text(line.trim_end()).trim()).await?;
                        self.n_failed += usize::from(self.shell.n_errors() > n_errors);
                        reason
                    }
                    None => self.handle_end_of_input(),
                },
                Some(line) = self.writes.next() => {
                    print(&line)?;
                    None
                }
                is_alive = self.session.changed(), if self.is_alive => {
                    self.is_alive = is_alive;
                    self.print_updates()?;
                    None
                }
            };
            if let Some(reason) = reason {
                return Ok(reason);
            }
        }
    }

    /// Treats ctrl-d as `quit`. A terminal that is gone ends its input again, which cannot be answered.
    fn handle_end_of_input(&mut self) -> Option<ExitReason> {
        if !self.is_interactive || std::mem::replace(&mut self.has_input_ended, true) {
            return Some(ExitReason::TerminalGone);
        }

        while self.shell.has_overlay() {
            self.shell.close_overlay();
        }
        if self.shell.run_line("quit").contains(&ShellEffect::Quit) {
            return Some(ExitReason::Quit);
        }

        // Printing fails if the terminal is gone.
        let printed = print("").and_then(|()| self.print_overlays());
        printed.is_err().then_some(ExitReason::TerminalGone)
    }

    /// Ends the session, and prints the writes that were in flight.
    async fn quit(mut self) -> io::Result<()> {
        // A failed send means that the session has already ended, which is the goal.
        self.session.send(SessionCommand::Quit);

        while let Ok(Some(line)) = tokio::time::timeout(QUIT_TIMEOUT, self.writes.next()).await {
            print(&line)?;
        }
        Ok(())
    }

    async fn handle_signal(&self, signal: Signal) -> io::Result<Option<ExitReason>> {
        match signal {
            Signal::Terminate(number) => return Ok(Some(ExitReason::Signal(number))),
            Signal::Stop => suspend(&self.session).await?,
            Signal::Continue | Signal::Resized => {}
        }
        Ok(None)
    }

    /// Prints an error of plain mode itself, which counts like one of the shell.
    fn fail(&mut self, text: &str) -> io::Result<()> {
        self.n_failed += 1;
        print(text)
    }

    fn prompt(&self) -> io::Result<()> {
        if self.is_interactive {
            let mut out = io::stdout().lock();
            out.write_all(b"> ")?;
            out.flush()?;
        }
        Ok(())
    }

    async fn handle_line(&mut self, line: &str) -> Result<Option<ExitReason>, TuiError> {
        let n_opened = self.shell.n_details_opened();
        let n_errors = self.shell.n_errors();
        let selected = self.shell.selected().cloned();
        let is_command = !matches!(self.shell.expected_input(), Some(ExpectedInput::Text));
        let words: Vec<&str> = line.trim_start_matches(':').split_whitespace().collect();
        // Plain mode prints panes, so a view stands for its first one.
        let pane = match words[..] {
            ["branch"] => Some(PaneId::Branches),
            ["show", name] => ConsoleView::parse(name).map(|view| view.panes()[0]),
            _ => None,
        };
        if is_command && let Some(pane) = pane {
            return Box::pin(self.handle_line(&format!("show {}", pane.as_str()))).await;
        }

        let shows_causes = matches!(
            words[..],
            ["show", "pending" | "details", ..] | ["explain" | "describe" | "select", ..]
        );
        if shows_causes && let Some(reason) = self.wait_for_reads(vec![Need::Supplement]).await? {
            return Ok(Some(reason));
        }

        let Some(effects) = self.submit(line)? else { return Ok(None) };
        for effect in effects {
            if let Some(reason) = self.apply_effect(effect).await? {
                return Ok(Some(reason));
            }
        }
        self.print_updates()?;
        self.print_overlays()?;

        let shown: &[&str] = if is_command
            && matches!(words[..], ["show", name, ..] if PaneId::parse(name).is_some())
        {
            &words[1..]
        } else if is_command && is_list(line.trim_start_matches(':')) && self.shell.n_errors() == n_errors {
            &[]
        } else if self.shell.n_details_opened() > n_opened {
            &[PaneId::Details.as_str()]
        } else if let Some(action) =
            Action::parse(line.trim_start_matches(':')).filter(|action| action.is_pane_action())
        {
            // Print the result, which the full-screen console would have shown.
            match self.shell.selected().filter(|current| Some(*current) != selected.as_ref()) {
                Some(current) if action.info().contexts == [Context::List] => {
                    print(&clean(&current.title(&ASCII)))?;
                    return Ok(None);
                }
                _ => &[],
            }
        } else {
            return Ok(None);
        };

        let pane = shown.first().and_then(|name| PaneId::parse(name)).unwrap_or(self.shell.focused());
        let needs = self.shell.needs_of(pane);
        if let Some(reason) = self.wait_for_reads(needs).await? {
            return Ok(Some(reason));
        }
        self.print_updates()?;
        self.show(shown)?;
        Ok(None)
    }

    /// Waits for the first read of what a live session does not watch. A screen is redrawn after it, but printed text is not.
    async fn wait_for_reads(&mut self, needs: Vec<Need>) -> Result<Option<ExitReason>, TuiError> {
        self.session.set_needs(needs.iter().cloned().collect());
        let is_read =
            |view: &SessionView| view.reads.iter().all(|reads| needs.iter().all(|need| reads.has(need)));
        if is_read(&self.session.view()) {
            return Ok(None);
        }

        match self.wait_until(is_read).await? {
            Some(reason) => Ok(Some(reason)),
            None => self.send(LiveCommand::Refresh.into()).await,
        }
    }

    /// Returns the number of the waiting plan, if its summary was printed and a step would go to the live scheduler.
    fn announced_plan(&self) -> Option<u64> {
        let view = self.shell.view();
        let number = plan_prompt::proposal(view).filter(|_| view.fork_view.is_none())?.number;
        self.printed.proposal.filter(|printed| *printed == number)
    }

    /// Passes a line to the shell. Returns `None` if plain mode handled it instead.
    fn submit(&mut self, line: &str) -> io::Result<Option<Vec<ShellEffect>>> {
        let command = line.strip_prefix(':').unwrap_or(line);
        let words: Vec<&str> = command.split_whitespace().collect();

        match (self.shell.expected_input(), words.as_slice()) {
            (Some(ExpectedInput::Plan(accept)), _) => return self.answer_plan(line, accept),
            (Some(ExpectedInput::Text | ExpectedInput::Confirmation), _) if line.is_empty() => {
                self.shell.close_overlay();
                return Ok(Some(Vec::new()));
            }
            (Some(ExpectedInput::Confirmation), _) => match line.to_ascii_lowercase().as_str() {
                "y" | "yes" => return Ok(Some(self.shell.answer(Action::Accept))),
                "n" | "no" => return Ok(Some(self.shell.answer(Action::Decline))),
                _ => self.fail("Answer yes or no.")?,
            },
            (Some(ExpectedInput::Text), _) => return Ok(Some(self.shell.submit_text(line))),
            // As at the prompt of the console. No cycle can start while a plan waits, so `n` has no other use.
            (_, ["n" | "no"]) if let Some(number) = self.announced_plan() => {
                return Ok(Some(vec![ShellEffect::Session(
                    LiveCommand::Refuse(number, Refusal::Decline).into(),
                )]));
            }
            (_, []) => {}
            (_, ["help" | "h" | "?", query @ ..]) => {
                print(&search_help(&query.join(" "), self.shell.view()))?
            }
            // A script cannot answer a question.
            (_, ["quit" | "q" | "exit"]) if !self.is_interactive => return Ok(Some(vec![ShellEffect::Quit])),
            (_, ["where"]) => print(&status_summary(self.shell.view()))?,
            (_, ["show", "input"]) => return Ok(Some(self.shell.run_line(command))),
            // The pane is printed once the session has answered its query.
            (_, ["show", name, ..]) if let Some(id) = PaneId::parse(name) => {
                self.shell.focus_pane(id);
                return Ok(Some(self.shell.take_effects()));
            }
            (_, ["show", rest @ ..]) => self.show(rest)?,
            (_, ["select", kind @ ("pod" | "node"), name]) => {
                return Ok(Some(self.shell.run_line(&format!("describe {kind} {name}"))));
            }
            (_, ["select", ..]) => self.fail("Usage: select pod NS/NAME, or select node NAME.")?,
            (_, ["set", "mouse", ..]) => {
                print("Plain mode has no mouse. Type help for the commands.")?;
            }
            _ => return Ok(Some(self.shell.run_line(command))),
        }

        Ok(None)
    }

    /// Answers the plan that was printed. Its prompt then closes, so that a line that is typed ahead cannot answer the
    /// next plan. Any other line leaves the plan waiting, and is a command.
    fn answer_plan(&mut self, line: &str, accept: Action) -> io::Result<Option<Vec<ShellEffect>>> {
        let action = match line.to_ascii_lowercase().as_str() {
            "y" | "yes" => Action::Accept,
            "evict" => Action::Evict,
            "n" | "no" => Action::Decline,
            _ => {
                self.shell.close_overlay();
                return self.submit(line);
            }
        };
        if action != accept && action != Action::Decline {
            print(&format!("Answer {}.", plan_answers(accept)))?;
            return Ok(None);
        }

        let effects = self.shell.answer(action);
        if !effects.is_empty() {
            self.shell.close_overlay();
        }
        Ok(Some(effects))
    }

    async fn apply_effect(&mut self, effect: ShellEffect) -> Result<Option<ExitReason>, TuiError> {
        match effect {
            ShellEffect::Session(command) => return self.send(command).await,
            ShellEffect::LoadFile(kind, path) => match files::read_command(kind, path) {
                Ok(command) => return self.send(command).await,
                Err(error) => self.fail(&error.to_string())?,
            },
            ShellEffect::Edit(target) => return self.edit(target).await,
            ShellEffect::Login => match login::run(&self.session, &mut self.signals).await {
                Ok((_, text)) => print(&text)?,
                Err(reason) => return Ok(Some(reason)),
            },
            ShellEffect::Export(_) => self.fail(
                "Plain mode has no screen to export. Name an .html, .md or .cast file for the session.",
            )?,
            ShellEffect::ExportSession(request) => {
                return self.send(export_command(request, Theme::dark(ColorDepth::TrueColor))).await;
            }
            ShellEffect::OpenLesson(_) => {
                self.fail("For lessons in plain mode, run: schedscope learn --plain")?
            }
            ShellEffect::Copy(text) => print(&text)?,
            ShellEffect::Quit => return Ok(Some(ExitReason::Quit)),
            ShellEffect::Mouse(_) | ShellEffect::Redraw | ShellEffect::Suspend => {}
        }
        Ok(None)
    }

    /// Runs the user's editor, and waits until the session shows the result.
    async fn edit(&mut self, target: EditTarget) -> Result<Option<ExitReason>, TuiError> {
        let selected = self.shell.selected().and_then(Subject::pod).cloned();
        let result = match Editor::open(&self.session, target, selected).await {
            Ok(editor) => editor.run(&self.session, &mut self.signals).await,
            Err(error) => Err(error.into()),
        };
        match result {
            Ok(Some(pod)) => self.shell.select(Subject::Pod(pod)),
            Ok(None) => {}
            Err(unapplied) => {
                self.fail(&unapplied.to_string())?;
                return Ok(unapplied.signal().map(ExitReason::Signal));
            }
        }
        let n_sent = self.session.n_sent();
        self.wait_until(|view| view.n_processed >= n_sent).await
    }

    /// Sends a command to the session and waits until it is complete.
    async fn send(&mut self, command: SessionCommand) -> Result<Option<ExitReason>, TuiError> {
        let number = self.session.n_sent() + 1;
        // At a prompt, the user can enter `pause` instead of waiting for a condition that never holds.
        let awaits_pause =
            !self.is_interactive && matches!(command, SessionCommand::Debug(DebugCommand::RunTo(_)));
        let is_what_if = matches!(command, SessionCommand::Analyze(AnalysisCommand::WhatIf(_)));
        let earlier_what_if = self.session.view().what_if.as_ref().map(|it| it.number);
        let awaits_check = command == SessionCommand::Live(LiveCommand::PreflightCheck);

        if !self.session.send(command) {
            self.fail("The session has ended.")?;
            return Ok(None);
        }

        // A command is complete only after its run-to-outcome has paused and its what-if or search has finished.
        let reason = self.wait_until(|view| {
            let is_simulating =
                matches!(&view.what_if, Some(what_if) if matches!(what_if.status, WhatIfStatus::Running(_)));
            let is_seeking = view.replay.as_ref().is_some_and(|replay| replay.is_seeking);
            let is_running = match view.run_state {
                RunState::Paused => false,
                RunState::Running => awaits_pause,
                RunState::RunningToOutcome => true,
            };
            let is_checking =
                awaits_check && view.live.as_ref().is_some_and(|live| live.operator.preflight.is_none());
            view.n_processed >= number && !is_checking && !is_running && !is_simulating && !is_seeking
        })
        .await?;

        // A what-if that is refused has its error in a dialog, which the shell does not count.
        let what_if = self.session.view().what_if.clone().filter(|it| Some(it.number) != earlier_what_if);
        let has_failed = what_if.is_some_and(|it| matches!(it.status, WhatIfStatus::Failed(_)));
        self.n_failed += usize::from(is_what_if && has_failed);
        Ok(reason)
    }

    /// Waits for a view that satisfies `is_complete`, and prints the progress of jobs meanwhile.
    async fn wait_until(
        &mut self,
        is_complete: impl Fn(&SessionView) -> bool,
    ) -> Result<Option<ExitReason>, TuiError> {
        let mut last_printed = None;
        let mut deadline = tokio::time::Instant::now() + REPLY_TIMEOUT;
        while self.is_alive && !is_complete(&self.session.view()) {
            let job = self.session.job();
            let had_job = job.is_some();
            tokio::select! {
                biased;
                signal = self.signals.next() => if let Some(reason) = self.handle_signal(signal).await? {
                    // During a long job, an interrupt cancels only that job.
                    match job {
                        Some(job) => _ = self.session.send(SessionCommand::CancelJob(job.number)),
                        None => return Ok(Some(reason)),
                    }
                },
                Some(line) = self.writes.next() => print(&line)?,
                is_alive = self.session.changed() => self.is_alive = is_alive,
                () = tokio::time::sleep_until(deadline), if job.is_none() => {
                    print("No response yet: the session is still busy.")?;
                    break;
                }
            }

            // A job ends before the view with its result is published, so its time must not count.
            if had_job {
                deadline = tokio::time::Instant::now() + REPLY_TIMEOUT;
            }
            if let Some(line) = self.session.job().and_then(|job| progress(&job, &mut last_printed)) {
                print(&line)?;
            }
        }

        Ok(None)
    }

    /// Prints the changes in the latest view.
    fn print_updates(&mut self) -> io::Result<()> {
        let view = self.session.view();
        self.shell.on_view(view);
        self.log.drain_into(self.shell.log_mut());
        let lines = self.printed.update(self.shell.view());
        for line in lines {
            // Sanitize first, so that a newline in a name cannot start a new line.
            print(&clean(&line))?;
        }
        while let Some(notice) = self.shell.take_notice() {
            print(&notice)?;
        }
        for line in self.shell.take_unread_lesson_text() {
            print(&line)?;
        }
        Ok(())
    }

    /// Prints the open overlays and closes those that need no input.
    fn print_overlays(&mut self) -> io::Result<()> {
        while let Some(contents) = self.shell.overlay_contents() {
            // Sanitizing the text again could change the arguments of a command.
            writeln!(io::stdout(), "{}", contents.to_text().trim_end())?;

            match self.shell.expected_input().unwrap_or(ExpectedInput::Nothing) {
                ExpectedInput::Plan(accept) => return print(&format!("{}?", plan_answers(accept))),
                ExpectedInput::Confirmation => return print("yes or no?"),
                ExpectedInput::Text => return print("Enter a value, or an empty line to cancel."),
                ExpectedInput::Nothing => self.shell.close_overlay(),
            }
        }
        Ok(())
    }

    fn show(&mut self, words: &[&str]) -> io::Result<()> {
        let (name, filter) = match words {
            [] => (self.shell.focused().as_str(), String::new()),
            [name, rest @ ..] => (*name, rest.join(" ")),
        };
        let Some(id) = PaneId::parse(name) else {
            let names = PaneId::ALL.map(PaneId::as_str);
            return self.fail(&format!(
                "Unknown pane {name:?}{}; valid panes: {}.",
                nearest(name, names),
                names.join(", ")
            ));
        };

        self.shell.focus_pane(id);
        // Keep the filter, so that the next command applies to the printed rows.
        if !words.is_empty() {
            self.shell.set_filter((!filter.is_empty()).then_some(filter));
        }

        let (lines, is_truncated) = self.shell.focused_pane_text(Rect::new(0, 0, WIDTH, HEIGHT));
        print(&linearize(&lines))?;
        if is_truncated {
            print(&format!("Output truncated: use show {name} TEXT to print only matching lines."))?;
        }
        Ok(())
    }
}

fn plan_answers(accept: Action) -> &'static str {
    if accept == Action::Evict { "evict or no" } else { "yes or no" }
}

fn search_help(query: &str, view: &SessionView) -> String {
    let own = PLAIN_COMMANDS.map(|(usage, description)| Entry::new(usage, description));
    let index = HelpIndex::new(&Keymap::default(), &UNICODE).with_commands("PLAIN COMMANDS", own.into());

    match index.search(query, &view.scheduler).as_slice() {
        [] => format!("{} Type help to list all commands.", help::no_match(query, &view.scheduler)),
        sections => help::to_text(sections),
    }
}

/// Prints lines of text, sanitized because they may quote cluster data.
fn print(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    for line in text.split('\n') {
        writeln!(out, "{}", clean(line))?;
    }
    out.flush()
}

/// Joins a pane's lines without purely visual elements: column gaps, repeated blank lines and rows of
/// symbols.
fn linearize(lines: &[String]) -> String {
    /// Maximum indentation that is kept, deep enough for YAML.
    const INDENT_MAX: usize = 24;
    let compact = |line: &String| {
        if !line.contains(char::is_alphanumeric) {
            return String::new();
        }
        let columns: Vec<&str> =
            line.split("  ").map(str::trim).filter(|column| !column.is_empty()).collect();
        " ".repeat((line.len() - line.trim_start().len()).min(INDENT_MAX)) + &columns.join("  ")
    };
    let mut lines: Vec<String> = lines.iter().map(compact).collect();
    lines.dedup_by(|a, b| a.is_empty() && b.is_empty());
    lines.join("\n")
}

/// Returns a progress line when a job is first seen and at every 25%. `last_printed` holds the job and
/// quarter last reported.
fn progress(job: &JobProgress, last_printed: &mut Option<(u64, u8)>) -> Option<String> {
    let quarter = job.percent().map_or(0, |percent| percent / 25);
    let current = Some((job.number, quarter));
    if *last_printed == current {
        return None;
    }
    *last_printed = current;
    let percent = job.percent().map(|percent| format!(": {percent} %")).unwrap_or_default();
    Some(format!("{}{percent}; ctrl-c stops it.", job.label))
}

/// Returns a summary of the session's state, with more lines for controllers and incomplete input.
fn status_summary(view: &SessionView) -> String {
    let labels: Vec<String> = mode::labels(view, None).into_iter().map(|label| label.text).collect();
    let state = labels.join(", ");

    let counts = &view.scheduler.counts;
    let (bound, n_bound) = chrome::bound_count(view);
    let pods = |n| input::count(view, Kind::Pod, n);
    let not_evaluated = match view.scheduler.foreign_pods.len() {
        0 => String::new(),
        n => format!("{n} not evaluated, "),
    };
    let nodes = if counts.nodes == 1 { "node" } else { "nodes" };
    let controllers = input::controllers(view).map(|text| format!("\nSimulated controllers: {text}."));
    let warning = input::headline(view).map(|headline| format!("\n{}", clean(&warning_line(&headline))));
    let why_disarmed =
        view.live.as_deref().and_then(mode::why_disarmed).map(|line| format!("\n{}.", clean(&line)));

    format!(
        "{}, {state}, time {}: cycle {}, {n_bound} {bound}, {} in activeQ, {} in backoffQ, {} unschedulable, {} waiting, {not_evaluated}{} {nodes}.{}{}{}",
        clean(&view.source),
        schedscope_api::time::human_duration(view.elapsed),
        counts.cycles,
        pods(counts.active),
        pods(counts.backoff),
        pods(counts.unschedulable),
        counts.waiting,
        input::count(view, Kind::Node, counts.nodes),
        controllers.unwrap_or_default(),
        warning.unwrap_or_default(),
        why_disarmed.unwrap_or_default(),
    )
}

fn warning_line(headline: &str) -> String {
    format!("Warning: {headline}. Type input for details.")
}

#[derive(Default)]
struct Printed {
    cycles: CycleLines,
    watches: Vec<String>,
    /// The warning about incomplete input.
    warning: Option<String>,
    /// The number of the last proposal.
    proposal: Option<u64>,
    /// A countdown is announced only once.
    absence: Option<Discriminant<Absence>>,
    why_disarmed: Option<String>,
    login_problem: Vec<String>,
}

impl Printed {
    fn new(view: &SessionView) -> Self {
        let mut printed = Self::default();
        printed.update(view);
        printed
    }

    /// Returns lines for the changes since the last call.
    fn update(&mut self, view: &SessionView) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some(proposal) = plan_prompt::proposal(view)
            && self.proposal.replace(proposal.number) != Some(proposal.number)
        {
            lines.push(format!(
                "A plan waits: {}. Type confirm to review it, or no to decline it.",
                plan_prompt::summary(&proposal.plan)
            ));
        }

        let absence = view.live.as_ref().and_then(|live| live.absence);
        if absence.as_ref().map(discriminant) != self.absence {
            self.absence = absence.as_ref().map(discriminant);
            lines.extend(
                absence.and_then(|absence| mode::absence_warning(absence, "Enter")).map(|line| line + "."),
            );
        }

        let why_disarmed = view.live.as_deref().and_then(mode::why_disarmed);
        if why_disarmed != self.why_disarmed {
            lines.extend(why_disarmed.iter().map(|line| format!("{line}.")));
            self.why_disarmed = why_disarmed;
        }

        let problem = view.live.as_ref().and_then(|live| live.login_problem.as_ref());
        let login_problem = problem.map(login::describe).unwrap_or_default();
        if login_problem != self.login_problem {
            // Only a terminal gets the words of the plugin.
            let n_lines = if io::stdout().is_terminal() { usize::MAX } else { 1 };
            lines.extend(login_problem.iter().take(n_lines).cloned());
            self.login_problem = login_problem;
        }

        let warning = input::headline(view);
        if warning != self.warning {
            lines.push(
                warning.as_deref().map_or_else(|| "The warning no longer applies.".to_owned(), warning_line),
            );
            self.warning = warning;
        }

        lines.extend(self.cycles.update(view));
        if view.scheduler.cycle.is_none() || view.cycle_source.is_some() {
            return lines;
        }

        let watches = view
            .debug
            .watches
            .iter()
            .map(|watch| format!("Watch {}, {}: {}.", watch.number, watch.expression, watch.value));
        let last_printed = std::mem::replace(&mut self.watches, watches.collect());
        lines.extend(self.watches.iter().filter(|line| !last_printed.contains(line)).cloned());
        lines
    }
}
