//! Runs a program in a pseudo-terminal and reads its screen through a terminal emulator.
//!
//! The program is started by a shell that outlives it, as in normal use. The kernel resets a terminal when
//! its first process exits, so the shell is needed to check that the program itself restored the terminal.
//! Every wait is for an observable condition and has a deadline.
#![expect(clippy::disallowed_methods, reason = "the terminal emulator uses real time")]

use std::fmt::Write as _;
use std::io::{Read, Write};
use std::num::NonZeroU16;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, native_pty_system};
use rustix::process::{Pid, Signal, kill_process_group};
use vt100::{MouseProtocolMode, Screen};

pub use super::process::program;
use super::process::{Command, environment};
use super::wait::{DEADLINE, wait_for_with, within_deadline};

/// A builder for a program and the terminal that it runs in.
pub struct PtyCommand {
    program: PathBuf,
    args: Vec<String>,
    env: Vec<(String, String)>,
    size: (u16, u16),
    redirect: &'static str,
}

impl PtyCommand {
    /// Creates a builder for schedscope with `args`, in a terminal of 120 columns and 36 rows.
    pub fn new(args: &[&str]) -> Self {
        Self::with_program(program(), args)
    }

    /// Creates a builder for another program.
    pub fn with_program(program: &Path, args: &[&str]) -> Self {
        // Isolate the test from the user's settings.
        let env = [("TERM", "xterm-256color"), ("PS1", "$ "), ("SCHEDSCOPE_SETTINGS", "/nonexistent")];
        Self {
            program: program.to_owned(),
            args: args.iter().map(|arg| (*arg).to_owned()).collect(),
            env: env.map(|(name, value)| (name.to_owned(), value.to_owned())).to_vec(),
            size: (120, 36),
            redirect: "",
        }
    }

    /// Sets the terminal size.
    pub fn size(mut self, columns: u16, rows: u16) -> Self {
        self.size = (columns, rows);
        self
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.env.retain(|(existing, _)| existing != name);
        self.env.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Appends a shell redirection to the command.
    pub fn redirect(mut self, redirect: &'static str) -> Self {
        self.redirect = redirect;
        self
    }

    /// Starts the program and waits until it is running.
    pub fn start(self) -> Terminal {
        let script = format!(
            "echo 'before the program'\n\
             sh -c 'echo \"<pid $$>\"; exec \"$@\" {}' sh \"$@\"\n\
             echo \"<exit $?>\"\n\
             read line",
            self.redirect
        );
        let mut command = CommandBuilder::new("sh");
        command.args(["-c", &script, "sh"]);
        command.arg(&self.program);
        command.args(&self.args);
        let mut terminal = Terminal::open(command, &self.env, self.size);
        terminal.pid = Some(terminal.wait_for_number("<pid "));
        terminal
    }

    /// Starts an interactive shell with job control instead. `$program` holds the path of the program.
    pub fn start_shell(self) -> Terminal {
        let program = self.program.to_string_lossy().into_owned();
        let builder = self.env("program", &program).env("ENV", "/dev/null").env("HOME", "/");
        let mut command = CommandBuilder::new("sh");
        command.args(["-i"]);
        let terminal = Terminal::open(command, &builder.env, builder.size);
        terminal.wait_text("$ ");
        terminal
    }
}

/// The requests that the emulator received other than drawing.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    /// Bells, titles, resize and paste requests, and unknown sequences. Tests expect none of these.
    pub unwanted: Vec<String>,
    /// The texts copied to the clipboard, in base64.
    pub copied: Vec<String>,
    /// During a synchronized update, the screen from before it. A terminal displays that until the update ends.
    previous_frame: Option<Screen>,
    /// Whether line wrapping is disabled.
    is_wrap_off: bool,
    /// Number of complete frames drawn.
    n_frames: usize,
    /// When the first frame was completed.
    first_frame: Option<Instant>,
}

impl vt100::Callbacks for Requests {
    fn audible_bell(&mut self, _: &mut Screen) {
        self.unwanted.push("bell".to_owned());
    }
    fn visual_bell(&mut self, _: &mut Screen) {
        self.unwanted.push("visual bell".to_owned());
    }
    fn resize(&mut self, _: &mut Screen, size: (u16, u16)) {
        self.unwanted.push(format!("resize to {size:?}"));
    }
    fn set_window_icon_name(&mut self, _: &mut Screen, name: &[u8]) {
        self.unwanted.push(format!("icon name {:?}", String::from_utf8_lossy(name)));
    }
    fn set_window_title(&mut self, _: &mut Screen, title: &[u8]) {
        self.unwanted.push(format!("title {:?}", String::from_utf8_lossy(title)));
    }
    fn copy_to_clipboard(&mut self, _: &mut Screen, _: &[u8], data: &[u8]) {
        self.copied.push(String::from_utf8_lossy(data).into_owned());
    }
    fn paste_from_clipboard(&mut self, _: &mut Screen, _: &[u8]) {
        self.unwanted.push("paste from the clipboard".to_owned());
    }
    fn unhandled_char(&mut self, _: &mut Screen, c: char) {
        self.unwanted.push(format!("character {c:?}"));
    }
    fn unhandled_control(&mut self, _: &mut Screen, byte: u8) {
        self.unwanted.push(format!("control {byte:#x}"));
    }
    fn unhandled_escape(&mut self, _: &mut Screen, one: Option<u8>, two: Option<u8>, byte: u8) {
        self.unwanted.push(format!("escape {one:?} {two:?} {:?}", char::from(byte)));
    }
    fn unhandled_csi(
        &mut self,
        screen: &mut Screen,
        one: Option<u8>,
        two: Option<u8>,
        params: &[&[u16]],
        c: char,
    ) {
        // Handle what the emulator does not support: synchronized updates, line wrap and underline color.
        match (one, params, c) {
            (Some(b'?'), [[2026]], 'h') => {
                self.previous_frame.get_or_insert_with(|| screen.clone());
            }
            (Some(b'?'), [[2026]], 'l') => {
                self.n_frames += usize::from(self.previous_frame.take().is_some());
                // Real time: a benchmark reports the time to the first frame.
                self.first_frame.get_or_insert_with(Instant::now);
            }
            (Some(b'?'), [[7]], 'l') => self.is_wrap_off = true,
            (Some(b'?'), [[7]], 'h') => self.is_wrap_off = false,
            (None, [[59]], 'm') => {}
            _ => self.unwanted.push(format!("csi {one:?} {two:?} {params:?} {c:?}")),
        }
    }
    fn unhandled_osc(&mut self, _: &mut Screen, params: &[&[u8]]) {
        self.unwanted
            .push(format!("osc {:?}", params.iter().map(|p| String::from_utf8_lossy(p)).collect::<Vec<_>>()));
    }
}

struct Shared {
    bytes: Vec<u8>,
    /// When the first output arrived. The shell writes it just before starting the program.
    first_byte: Option<Instant>,
    emulator: vt100::Parser<Requests>,
    is_closed: bool,
    /// Whether reading is suspended, to simulate a stalled terminal.
    is_held: bool,
    /// Whether the reader should stop after its next read.
    is_closing: bool,
}

impl Shared {
    fn is_updating(&self) -> bool {
        self.emulator.callbacks().previous_frame.is_some()
    }

    /// Returns what a user sees, which is never a partial frame.
    fn displayed(&self) -> &Screen {
        self.emulator.callbacks().previous_frame.as_ref().unwrap_or_else(|| self.emulator.screen())
    }
}

/// The terminal modes that a program can change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Modes {
    alternate_screen: bool,
    cursor_hidden: bool,
    mouse: bool,
    bracketed_paste: bool,
    line_wrap_off: bool,
    synchronized_update: bool,
    /// The line discipline settings: raw mode, echo and special characters.
    line: String,
}

/// A terminal that runs a shell and a program. Both are killed on drop, with their descendants.
///
/// If the test program is killed, the terminal closes and they receive SIGHUP.
pub struct Terminal {
    master: Option<Box<dyn MasterPty + Send>>,
    writer: Option<Box<dyn Write + Send>>,
    shell: Box<dyn Child + Send + Sync>,
    shared: Arc<(Mutex<Shared>, Condvar)>,
    before: Modes,
    reader: Option<JoinHandle<()>>,
    pid: Option<u32>,
    /// Number of calls to [`Terminal::sync`].
    n_syncs: u32,
    /// The default state directory.
    _state: tempfile::TempDir,
}

const fn pty_size((columns, rows): (u16, u16)) -> PtySize {
    PtySize { rows, cols: columns, pixel_width: 0, pixel_height: 0 }
}

/// Clamps a dimension to at least 1, because the emulator does not support zero rows or columns.
fn emulated(n: u16) -> NonZeroU16 {
    NonZeroU16::new(n).unwrap_or(NonZeroU16::MIN)
}

impl Terminal {
    fn open(mut command: CommandBuilder, env: &[(String, String)], size: (u16, u16)) -> Self {
        let pair = native_pty_system().openpty(pty_size(size)).unwrap();
        command.env_clear();
        for (name, value) in environment() {
            command.env(name, value);
        }
        let state = tempfile::tempdir().unwrap();
        command.env("XDG_STATE_HOME", state.path());
        for (name, value) in env {
            command.env(name, value);
        }
        let directory = env.iter().find(|(name, _)| name == "PWD");
        command.cwd(directory.map_or_else(std::env::temp_dir, |(_, path)| path.into()));
        let (rows, columns) = (emulated(size.1), emulated(size.0));
        let emulator = vt100::Parser::new_with_callbacks(rows, columns, 100, Requests::default());
        let shared = Shared {
            bytes: Vec::new(),
            first_byte: None,
            emulator,
            is_closed: false,
            is_held: false,
            is_closing: false,
        };
        let shared = Arc::new((Mutex::new(shared), Condvar::new()));
        let reader = pair.master.try_clone_reader().unwrap();
        let writer = pair.master.take_writer().unwrap();
        let for_reader = Arc::clone(&shared);
        let reader = thread::spawn(move || read_all(reader, &for_reader));
        let line = line_settings(pair.master.as_ref());
        let shell = pair.slave.spawn_command(command).unwrap();
        let before = Modes {
            alternate_screen: false,
            cursor_hidden: false,
            mouse: false,
            bracketed_paste: false,
            line_wrap_off: false,
            synchronized_update: false,
            line,
        };
        Self {
            master: Some(pair.master),
            writer: Some(writer),
            shell,
            shared,
            before,
            reader: Some(reader),
            pid: None,
            n_syncs: 0,
            _state: state,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.0.lock().unwrap()
    }

    /// Returns the process ID of the program.
    pub fn pid(&self) -> u32 {
        self.pid.expect("a program")
    }

    /// Types these bytes.
    #[track_caller]
    pub fn send(&mut self, keys: impl AsRef<[u8]>) -> &mut Self {
        let (mut writer, keys) = (self.writer.take().unwrap(), keys.as_ref().to_vec());
        let write = move || writer.write_all(&keys).and_then(|()| writer.flush()).map(|()| writer);
        self.writer = Some(within_deadline("the program to read its input", write).unwrap());
        self
    }

    /// Sends the program a signal, named without the `SIG` prefix.
    pub fn signal(&self, name: &str) {
        kill(name, self.pid());
    }

    /// Changes the size of the terminal.
    pub fn resize(&self, columns: u16, rows: u16) {
        // Hold the lock so that no output is processed between the two resizes.
        let mut shared = self.lock();
        self.master.as_ref().unwrap().resize(pty_size((columns, rows))).unwrap();
        shared.emulator.set_size(emulated(rows), emulated(columns));
    }

    /// Waits until the screen satisfies `condition`.
    #[track_caller]
    pub fn wait(&self, what: &str, condition: impl Fn(&Screen) -> bool) -> &Self {
        // A terminal does not display a partial frame.
        let is_shown = |shared: &Shared| !shared.is_updating() && condition(shared.emulator.screen());
        let is_pending = |shared: &mut Shared| !shared.is_closed && !is_shown(shared);
        let seconds = std::env::var("SCHEDSCOPE_SCREEN_SECONDS").ok().map(|it| it.parse().unwrap());
        let deadline = seconds.map_or(DEADLINE, Duration::from_secs);
        let (shared, result) = self.shared.1.wait_timeout_while(self.lock(), deadline, is_pending).unwrap();
        if result.timed_out() || (shared.is_closed && !is_shown(&shared)) {
            let screen = shared.emulator.screen().contents();
            let why = if shared.is_closed { "the terminal was closed" } else { "timed out" };
            drop(shared);
            panic!("waiting for {what}: {why}; the screen:\n{screen}");
        }
        self
    }

    /// Waits until the screen shows a text.
    #[track_caller]
    pub fn wait_text(&self, text: &str) -> &Self {
        self.wait(&format!("{text:?}"), |screen| screen.contents().contains(text))
    }

    /// Waits until the dialog whose border starts with `top` shows a text. Where its lines break can depend on the length of
    /// the temporary directory's path.
    #[track_caller]
    pub fn wait_in_dialog(&self, top: &str, text: &str) -> &Self {
        self.wait(text, |screen| {
            let contents = screen.contents();
            let mut lines = contents.lines().skip_while(|line| !line.contains(top));
            let Some((margin, _)) = lines.next().and_then(|line| line.split_once(top)) else { return false };

            let left = margin.chars().count() + 1;
            let shown: String =
                lines.flat_map(|line| line.chars().skip(left).take_while(|sign| *sign != '│')).collect();
            shown.replace(' ', "").contains(&text.replace(' ', ""))
        })
    }

    /// Waits until the screen does not show a text.
    #[track_caller]
    pub fn wait_gone(&self, text: &str) -> &Self {
        self.wait(&format!("{text:?} to go"), |screen| !screen.contents().contains(text))
    }

    /// Waits for output of the form `prefix`, a number and `>`, and returns the number.
    #[track_caller]
    pub fn wait_for_number(&self, prefix: &str) -> u32 {
        // Search the raw output, because the screen may be too small to show it.
        let number = || -> Option<u32> {
            let text = String::from_utf8_lossy(&self.bytes()).into_owned();
            let (_, rest) = text.rsplit_once(prefix)?;
            rest.split_once('>')?.0.parse().ok()
        };
        self.wait_until(&format!("a number after {prefix:?}"), || number().is_some());
        number().unwrap()
    }

    /// Waits until the console has drawn its first frame.
    #[track_caller]
    pub fn wait_console(&self) -> &Self {
        self.wait_frame(0)
    }

    /// Waits until more than `n` frames were drawn on the alternate screen.
    #[track_caller]
    pub fn wait_frame(&self, n: usize) -> &Self {
        let is_drawn = |shared: &Shared| {
            shared.emulator.screen().alternate_screen() && shared.emulator.callbacks().n_frames > n
        };
        self.wait_until("a frame", || is_drawn(&self.lock()));
        self
    }

    /// Returns the time from just before the program started to its first complete frame.
    #[cfg(target_os = "linux")]
    pub fn time_to_first_frame(&self) -> Duration {
        let shared = self.lock();
        shared.emulator.callbacks().first_frame.unwrap() - shared.first_byte.unwrap()
    }

    /// Returns the number of frames drawn so far.
    pub fn n_frames(&self) -> usize {
        self.lock().emulator.callbacks().n_frames
    }

    /// Waits for the program to exit and returns its exit code.
    #[track_caller]
    pub fn wait_exit(&self) -> u32 {
        self.wait_for_number("<exit ")
    }

    /// Quits the console, also if that loses changes, and returns the exit code.
    #[track_caller]
    pub fn quit_without_saving(&mut self) -> u32 {
        self.send("q").confirm_exit()
    }

    /// Answers the question that a request to quit may cause, and returns the exit code.
    #[track_caller]
    pub fn confirm_exit(&mut self) -> u32 {
        const QUESTIONS: [&str; 2] = ["Quit without saving?", "Quit and hold"];
        let asks = |terminal: &Self| QUESTIONS.iter().any(|question| terminal.text().contains(question));
        let has_exited = |terminal: &Self| String::from_utf8_lossy(&terminal.bytes()).contains("<exit ");

        self.wait_until("an exit or a question", || asks(self) || has_exited(self));
        if asks(self) {
            self.send("y");
        }
        self.wait_exit()
    }

    /// Types the keys and waits for the next frame. Every key causes one, but the session may respond later.
    #[track_caller]
    pub fn press(&mut self, keys: impl AsRef<[u8]>) -> &mut Self {
        let n = self.n_frames();
        self.send(keys).wait_frame(n);
        self
    }

    /// Waits until the console has handled all keys so far, by requesting a full redraw. No overlay may be open.
    #[track_caller]
    pub fn redraw(&mut self) -> &mut Self {
        const CLEAR: &[u8] = b"\x1b[2J";
        let start = self.n_bytes();
        self.send("\x0c");
        self.wait_until("a full redraw", || {
            let shared = self.lock();
            shared.bytes[start..].windows(CLEAR.len()).any(|part| part == CLEAR) && !shared.is_updating()
        });
        self
    }

    /// Waits until the screen shows the result of all commands so far, by setting a new speed as a sentinel.
    #[track_caller]
    pub fn sync(&mut self) -> &mut Self {
        self.n_syncs += 1;
        let speed = 1_000 + self.n_syncs;
        self.send(format!(":speed {speed}\r")).wait_text(&format!("×{speed}"));
        self
    }

    /// Presses Escape, encoded as `CSI 27 u`. A bare `ESC` would merge with the next key into an Alt combination.
    pub fn escape(&mut self) -> &mut Self {
        self.send("\x1b[27u")
    }

    /// Waits until the program has copied text to the clipboard.
    #[track_caller]
    pub fn wait_until_copied(&self) {
        self.wait_until("the clipboard", || !self.requests().copied.is_empty());
    }

    /// Waits for a condition that is not visible on the screen.
    #[track_caller]
    pub fn wait_until(&self, what: &str, condition: impl Fn() -> bool) {
        wait_for_with(what, condition, || format!("the screen:\n{}", self.text()));
    }

    /// Returns the text on the screen.
    pub fn text(&self) -> String {
        self.lock().displayed().contents()
    }

    /// Returns a copy of the screen.
    pub fn screen(&self) -> Screen {
        self.lock().displayed().clone()
    }

    /// Returns all output so far.
    pub fn bytes(&self) -> Vec<u8> {
        self.lock().bytes.clone()
    }

    /// Returns the number of bytes written so far.
    pub fn n_bytes(&self) -> usize {
        self.lock().bytes.len()
    }

    /// Returns the requests to the terminal other than drawing.
    pub fn requests(&self) -> Requests {
        self.lock().emulator.callbacks().clone()
    }

    /// Returns the current terminal modes.
    pub fn modes(&self) -> Modes {
        let line = line_settings(self.master.as_ref().unwrap().as_ref());
        let shared = self.lock();
        let screen = shared.emulator.screen();
        Modes {
            alternate_screen: screen.alternate_screen(),
            cursor_hidden: screen.hide_cursor(),
            mouse: screen.mouse_protocol_mode() != MouseProtocolMode::None,
            bracketed_paste: screen.bracketed_paste(),
            line_wrap_off: shared.emulator.callbacks().is_wrap_off,
            synchronized_update: shared.is_updating(),
            line,
        }
    }

    /// Asserts that the program has put the terminal in raw, full-screen mode.
    #[track_caller]
    pub fn assert_taken(&self) {
        let now = self.modes();
        assert!(
            now.alternate_screen
                && now.cursor_hidden
                && now.mouse
                && now.bracketed_paste
                && now.line_wrap_off,
            "{now:?}"
        );
        assert_ne!(now.line, self.before.line, "the line discipline is not raw");
    }

    /// Asserts that the terminal modes and the original screen contents are restored.
    #[track_caller]
    pub fn assert_restored(&self) {
        self.assert_modes_restored();
        let text = self.text();
        assert!(text.contains("before the program"), "the original screen was not restored:\n{text}");
    }

    /// Asserts only that the modes are restored. Use this after shrinking the terminal, which loses its
    /// contents.
    #[track_caller]
    pub fn assert_modes_restored(&self) {
        assert_eq!(self.modes(), self.before);
        let attributes = self.lock().emulator.screen().attributes_formatted();
        assert!(
            attributes == "\x1b[m" || attributes.is_empty(),
            "colours or bold are left behind: {attributes:?}"
        );
    }

    /// Suspends or resumes reading the program's output.
    pub fn hold(&self, is_held: bool) {
        self.lock().is_held = is_held;
        self.shared.1.notify_all();
    }

    /// Closes the terminal, as closing its window would. The console must be running.
    pub fn close(&mut self) {
        self.lock().is_closing = true;
        // The reader also holds the terminal open and is blocked in a read. Request a redraw to unblock it.
        self.send(b"\x0c");
        let reader = self.reader.take().unwrap();
        within_deadline("the last output", move || reader.join()).unwrap();
        self.writer = None;
        self.master = None;
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if thread::panicking() {
            let mut message = String::new();
            let _ = write!(message, "the screen at the end:\n{}", self.text_unless_locked());
            let _ = writeln!(std::io::stderr(), "{message}");
        }
        // A shell with job control gives its job a group of its own. The kernel sends SIGHUP to stopped jobs.
        let job = self.master.as_ref().and_then(|master| master.process_group_leader());
        let shell = self.shell.process_id().map(u32::cast_signed);
        for group in [job, shell].into_iter().flatten().filter_map(Pid::from_raw) {
            // The processes can exit by themselves at any moment, so a failure is not an error.
            let _ = kill_process_group(group, Signal::KILL);
        }
        let _ = self.shell.wait();
    }
}

impl Terminal {
    fn text_unless_locked(&self) -> String {
        match self.shared.0.try_lock() {
            Ok(shared) => shared.emulator.screen().contents(),
            Err(_) => String::new(),
        }
    }
}

fn line_settings(master: &(dyn MasterPty + Send)) -> String {
    format!("{:?}", master.get_termios())
}

fn read_all(mut reader: Box<dyn Read + Send>, shared: &(Mutex<Shared>, Condvar)) {
    let mut buffer = [0; 4096];
    loop {
        let held = shared.1.wait_while(shared.0.lock().unwrap(), |shared| shared.is_held).unwrap();
        drop(held);
        let n = reader.read(&mut buffer).unwrap_or(0);
        let mut now = shared.0.lock().unwrap();
        // Real time: a benchmark reports the time to the first frame.
        now.first_byte.get_or_insert_with(Instant::now);
        now.bytes.extend_from_slice(&buffer[..n]);
        now.emulator.process(&buffer[..n]);
        now.is_closed = n == 0 || now.is_closing;
        let is_over = now.is_closed;
        drop(now);
        shared.1.notify_all();
        if is_over {
            return;
        }
    }
}

/// Sends a signal to a process.
pub fn kill(signal: &str, pid: u32) {
    // Use the shell builtin, because a `kill` binary may not be installed.
    let command = format!("kill -s {signal} {pid}");
    assert!(Command::new("sh").args(["-c", &command]).output().unwrap().status.success(), "{command}");
}

/// Returns whether a process exists and has not exited.
pub fn is_running(pid: u32) -> bool {
    state(pid).is_some_and(|state| state != 'Z' && state != 'X')
}

/// Returns the state of a process: R (running), S (sleeping), T (stopped) or Z (zombie).
pub fn state(pid: u32) -> Option<char> {
    // Many Linux containers have no `ps`.
    if cfg!(target_os = "linux") {
        return stat_fields(pid)?.first()?.chars().next();
    }

    let output = Command::new("ps").args(["-o", "stat=", "-p", &pid.to_string()]).output().unwrap();
    String::from_utf8_lossy(&output.stdout).trim().chars().next()
}

/// Returns the parent process ID.
#[cfg(target_os = "linux")]
pub fn parent(pid: u32) -> Option<u32> {
    stat_fields(pid)?.get(1)?.parse().ok()
}

/// Returns the CPU time used so far, in clock ticks.
#[cfg(target_os = "linux")]
pub fn cpu_ticks(pid: u32) -> u64 {
    let fields = stat_fields(pid).unwrap();
    [11, 12].iter().map(|at| fields[*at].parse::<u64>().unwrap()).sum()
}

/// Returns the total number of voluntary and involuntary context switches of the process's threads.
#[cfg(target_os = "linux")]
pub fn wake_ups(pid: u32) -> u64 {
    let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    tasks
        .filter_map(|task| std::fs::read_to_string(task.unwrap().path().join("status")).ok())
        .flat_map(|status| {
            let counts = status.lines().filter_map(|line| line.split_once("_ctxt_switches:"));
            counts.map(|(_, n)| n.trim().parse::<u64>().unwrap()).collect::<Vec<_>>()
        })
        .sum()
}

/// Returns the fields of `/proc/PID/stat` after the name, starting with the state.
fn stat_fields(pid: u32) -> Option<Vec<String>> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    Some(stat.rsplit_once(')')?.1.split_whitespace().map(ToOwned::to_owned).collect())
}
