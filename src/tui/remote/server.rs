//! The server side of remote consoles: accepts connections from the same user and renders a console for each.

#![expect(clippy::disallowed_methods, reason = "frames have a clock")]

use std::future::poll_fn;
use std::io::{Cursor, Write};
use std::os::unix::fs::{DirBuilderExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{fs, io};

use crossterm::clipboard::CopyToClipboard;
use crossterm::event::Event;
use crossterm::execute;
use crossterm::style::force_color_output;
use crossterm::terminal::{Clear, ClearType};
use ratatui::backend::CrosstermBackend;
use ratatui::layout::Rect;
use ratatui::{TerminalOptions, Viewport};
use thiserror::Error;
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::unix::OwnedWriteHalf;
use tokio::net::{UnixListener, UnixStream};
use tokio::time::timeout;

use schedscope_https::listener::{ConnectionTable, Peer};
use schedscope_session::flight::{Download, FlightError, FlightRecorder};
use schedscope_session::{
    LiveCommand, NoticeLevel, RecordCommand, SaveContent, SessionCommand, SessionHandle,
};

use super::save::SaveRequest;
use super::{FrameKind, Hello, PROTOCOL};
use crate::chrome::SessionRole;
use crate::event_loop::frame_limiter::FrameLimiter;
use crate::event_loop::input;
use crate::event_loop::wait::until;
use crate::event_loop::workers::Workers;
use crate::file_error::{self, FileError};
use crate::settings::Appearance;
use crate::shell::{Shell, ShellEffect};
use crate::theme::ColorDepth;

/// Minimum interval between frames that the user is not waiting for.
const FRAME_INTERVAL: Duration = Duration::from_millis(33);
/// Time for a client to read a frame.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for a client to send its [`Hello`].
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of connections that have not sent their [`Hello`] yet. They do not count as consoles.
const MAX_HANDSHAKES: usize = 32;
const MAX_CONSOLES: usize = 32;
/// Maximum length in bytes of a client's line, which may hold a keymap or a paste.
const MAX_LINE_BYTES: u64 = 4 << 20;
/// Maximum number of columns and of rows.
const MAX_SIZE: u16 = 1_000;

/// The attached consoles.
#[derive(Debug, Default)]
struct Consoles {
    /// The ID and name of the console that has control.
    operator: Option<(u64, String)>,
    n_attached: usize,
    last_id: u64,
}

impl Consoles {
    /// Returns the ID for a new console, or `None` if too many are attached.
    fn attach(&mut self) -> Option<u64> {
        (self.n_attached < MAX_CONSOLES).then(|| {
            self.n_attached += 1;
            self.last_id += 1;
            self.last_id
        })
    }

    fn detach(&mut self, id: u64) {
        self.n_attached -= 1;
        self.release_control(id);
    }

    fn has_control(&self, id: u64) -> bool {
        self.operator.as_ref().is_some_and(|(operator, _)| *operator == id)
    }

    /// Returns whether the console had control.
    fn release_control(&mut self, id: u64) -> bool {
        self.operator.take_if(|(operator, _)| *operator == id).is_some()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The console server of a session. Dropping it removes the socket.
#[derive(Debug)]
pub struct Server {
    path: PathBuf,
}

impl Drop for Server {
    fn drop(&mut self) {
        // Ignore errors: the socket may already be gone.
        let _ = fs::remove_file(&self.path);
    }
}

type Session = Arc<Mutex<SessionHandle>>;

/// Binds a socket that only the current user can access and starts accepting clients. Requires a tokio
/// runtime.
///
/// # Errors
/// Returns an error if the socket cannot be bound or another instance is using it.
pub fn open(path: &Path, session: Session, flight: Option<FlightRecorder>) -> io::Result<Server> {
    // Colors are for the clients' terminals, so ignore this process's own color settings.
    force_color_output(true);
    if let Some(directory) = path.parent().filter(|directory| !directory.exists()) {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    }
    remove_stale_socket(path)?;
    let listener = UnixListener::bind(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    let own_uid = fs::metadata(path)?.uid();
    tokio::spawn(accept(listener, own_uid, session, flight));
    Ok(Server { path: path.to_owned() })
}

/// Removes a stale socket at `path`. Fails if the path is a live socket or another kind of file.
fn remove_stale_socket(path: &Path) -> io::Result<()> {
    let Ok(metadata) = fs::symlink_metadata(path) else { return Ok(()) };
    if !metadata.file_type().is_socket() {
        let text = format!("{} already exists and is not a socket", path.display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, text));
    }
    if std::os::unix::net::UnixStream::connect(path).is_ok() {
        let text = format!("another instance is using {}", path.display());
        return Err(io::Error::new(io::ErrorKind::AddrInUse, text));
    }
    fs::remove_file(path)
}

async fn accept(listener: UnixListener, own_uid: u32, session: Session, flight: Option<FlightRecorder>) {
    let consoles = Arc::new(Mutex::new(Consoles::default()));
    let mut handshakes = ConnectionTable::new(MAX_HANDSHAKES);
    loop {
        let (stream, _) = handshakes.accept(|| listener.accept()).await;
        let Ok(peer) = stream.peer_cred() else { continue };
        if peer.uid() != own_uid {
            tracing::warn!(uid = peer.uid(), "Rejected a console connection from another user");
            continue;
        }

        let pid = peer.pid().unwrap_or_default();
        let slot = handshakes.admit(Peer::Process(pid)).await;
        let session = Arc::clone(&session);
        let consoles = Arc::clone(&consoles);
        let flight = flight.clone();
        tokio::spawn(async move {
            match slot.run(read_hello(stream, HANDSHAKE_TIMEOUT)).await {
                Some(Ok(client)) => {
                    if let Ok(SaveRequest { save_since }) = serde_json::from_str(&client.hello) {
                        let user = format!("uid {own_uid}");
                        let address = format!("pid {pid}");
                        let download = Download::start(flight.as_ref(), save_since, user, address);
                        // A client closes the connection as soon as it has read the last record.
                        if let Err(error) = send_recording(client.stream, download).await
                            && error.kind() != io::ErrorKind::BrokenPipe
                        {
                            tracing::warn!(pid, err = %error, "Unable to send a recording");
                        }
                    } else if let Err(error) = start_console(client, pid, session, &consoles).await {
                        tracing::warn!(pid, err = %error, "Unable to open a console");
                    }
                }
                Some(Err(error)) => tracing::debug!(pid, err = %error, "Console handshake failed"),
                None => tracing::debug!(pid, "Console connection closed to make room for a new one"),
            }
        });
    }
}

/// A client that has sent its first line.
#[derive(Debug)]
struct Client {
    /// The first line, which should be a [`Hello`].
    hello: String,
    /// The connection, with any input that arrived after that line.
    stream: BufReader<UnixStream>,
}

async fn read_hello(stream: UnixStream, limit: Duration) -> io::Result<Client> {
    let mut stream = BufReader::new(stream);
    let hello = timeout(limit, next_line(&mut stream)).await??.ok_or(io::ErrorKind::UnexpectedEof)?;
    Ok(Client { hello, stream })
}

async fn send_recording(
    mut stream: BufReader<UnixStream>,
    download: Result<Download, FlightError>,
) -> io::Result<()> {
    let mut download = match download {
        Ok(download) => download,
        Err(error) => return send(&mut stream, FrameKind::End, error.to_string().as_bytes()).await,
    };
    while let Some(chunk) = poll_fn(|context| download.poll_chunk(context)).await {
        match chunk {
            Ok(bytes) => send(&mut stream, FrameKind::Recording, &bytes).await?,
            Err(error) => return send(&mut stream, FrameKind::End, error.to_string().as_bytes()).await,
        }
    }
    send(&mut stream, FrameKind::End, &[]).await
}

/// Starts a thread that runs the client's console, unless too many consoles are attached.
async fn start_console(
    client: Client,
    pid: i32,
    session: Session,
    consoles: &Arc<Mutex<Consoles>>,
) -> io::Result<()> {
    let Client { hello, mut stream } = client;
    let Some(id) = lock(consoles).attach() else {
        let message = format!("too many consoles are attached (the limit is {MAX_CONSOLES})");
        send(&mut stream, FrameKind::End, message.as_bytes()).await?;
        return Err(io::Error::other(message));
    };

    let buffered = stream.buffer().to_vec();
    let stream = stream.into_inner().into_std();
    let shared = Arc::clone(consoles);
    let started = std::thread::Builder::new().name("console".to_owned()).spawn(move || {
        let result = stream.and_then(|stream| console(stream, &hello, buffered, id, &session, &shared));
        lock(&shared).detach(id);
        // Wakes the session, which resumes if this was the last console.
        lock(&session).send(LiveCommand::Refresh);
        match result {
            Ok(()) => tracing::info!(pid, "Console detached"),
            Err(error) => tracing::info!(pid, err = %error, "Console dropped"),
        }
    });

    if started.is_err() {
        lock(consoles).detach(id);
    }
    started.map(drop)
}

/// Runs a console until it ends. `buffered` is the input that was read from `stream` after `hello`.
fn console(
    stream: std::os::unix::net::UnixStream,
    hello: &str,
    buffered: Vec<u8>,
    id: u64,
    session: &Session,
    consoles: &Mutex<Consoles>,
) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let (reader, mut writer) = UnixStream::from_std(stream)?.into_split();
        let lines = BufReader::new(Cursor::new(buffered).chain(reader));
        let (hello, appearance) = match parse_hello(hello) {
            Ok(parsed) => parsed,
            Err(error) => return send(&mut writer, FrameKind::End, error.to_string().as_bytes()).await,
        };

        let view = lock(session).view();
        let shell = Shell::new(view, appearance);
        tracing::info!(name = hello.name, "Console attached");
        Console::new(shell, &hello, id, session, consoles)?.run(lines, writer).await
    })
}

async fn next_line(lines: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    let n = lines.take(MAX_LINE_BYTES).read_until(b'\n', &mut line).await?;
    if n == 0 {
        return Ok(None);
    }
    let text = String::from_utf8(line).map_err(|_| io::Error::from(io::ErrorKind::InvalidData))?;
    Ok(Some(text))
}

async fn send(writer: &mut (impl AsyncWrite + Unpin), kind: FrameKind, bytes: &[u8]) -> io::Result<()> {
    let length = u32::try_from(bytes.len()).map_err(|_| io::Error::from(io::ErrorKind::InvalidData))?;
    let mut frame = Vec::with_capacity(bytes.len() + 5);
    frame.push(kind.byte());
    frame.extend(length.to_be_bytes());
    frame.extend(bytes);
    match timeout(WRITE_TIMEOUT, writer.write_all(&frame)).await {
        Ok(written) => written,
        Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, "the console stopped reading frames")),
    }
}

/// The reason a client's [`Hello`] is rejected.
#[derive(Debug, Error)]
enum HandshakeError {
    #[error("invalid message: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("this instance uses protocol version {PROTOCOL}, not {0}")]
    Protocol(u32),
    #[error("unknown theme {0:?}")]
    UnknownTheme(String),
    #[error("{}", file_error::lines(.0))]
    Keymap(Vec<FileError>),
}

fn parse_hello(line: &str) -> Result<(Hello, Appearance), HandshakeError> {
    let hello: Hello = serde_json::from_str(line)?;
    if hello.protocol != PROTOCOL {
        return Err(HandshakeError::Protocol(hello.protocol));
    }

    let depth = match hello.depth.as_str() {
        "truecolor" => ColorDepth::TrueColor,
        "256" => ColorDepth::Ansi256,
        "16" => ColorDepth::Ansi16,
        _ => ColorDepth::None,
    };
    let theme = hello.themes.load(&hello.theme, depth);
    let (theme, _) = theme.ok_or_else(|| HandshakeError::UnknownTheme(hello.theme.clone()))?;

    let appearance = Appearance {
        is_motion_reduced: hello.is_motion_reduced,
        themes: hello.themes.clone(),
        keymap: hello.keymap.read().map_err(HandshakeError::Keymap)?,
        keymap_source: hello.keymap.clone(),
        ..Appearance::with_theme(theme, hello.is_ascii)
    };
    Ok((hello, appearance))
}

/// Rendered output that has not been sent yet.
#[derive(Clone, Debug, Default)]
struct Output(Arc<Mutex<Vec<u8>>>);

impl Output {
    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut *lock(&self.0))
    }
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        lock(&self.0).extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Console<'a> {
    shell: Shell,
    terminal: ratatui::Terminal<CrosstermBackend<Output>>,
    output: Output,
    id: u64,
    name: String,
    session: &'a Session,
    consoles: &'a Mutex<Consoles>,
    started: Instant,
    limiter: FrameLimiter,
    is_dirty: bool,
    is_suspending: bool,
    is_closed: bool,
}

fn area(size: (u16, u16)) -> Rect {
    Rect::new(0, 0, size.0.clamp(1, MAX_SIZE), size.1.clamp(1, MAX_SIZE))
}

fn terminal(output: &Output, area: Rect) -> io::Result<ratatui::Terminal<CrosstermBackend<Output>>> {
    let options = TerminalOptions { viewport: Viewport::Fixed(area) };
    ratatui::Terminal::with_options(CrosstermBackend::new(output.clone()), options)
}

impl<'a> Console<'a> {
    fn new(
        shell: Shell,
        hello: &Hello,
        id: u64,
        session: &'a Session,
        consoles: &'a Mutex<Consoles>,
    ) -> io::Result<Self> {
        let output = Output::default();
        let mut console = Self {
            shell,
            terminal: terminal(&output, area(hello.size))?,
            output,
            id,
            name: hello.name.clone(),
            session,
            consoles,
            started: Instant::now(),
            limiter: FrameLimiter::new(FRAME_INTERVAL, Instant::now()),
            is_dirty: true,
            is_suspending: false,
            is_closed: false,
        };

        if hello.requests_control {
            console.take_control();
        }
        Ok(console)
    }

    async fn run(
        mut self,
        mut lines: impl AsyncBufRead + Send + Unpin + 'static,
        mut writer: OwnedWriteHalf,
    ) -> io::Result<()> {
        let (mut views, mut jobs) = {
            let session = lock(self.session);
            (session.watch(), session.watch_job())
        };

        // The session builds views only while a console is attached.
        lock(self.session).send(LiveCommand::Refresh);
        self.shell.enable_background_jobs();
        let mut workers = Workers::default();

        // Read lines in a separate task, so that `select!` cannot discard a partially read line.
        let (sender, mut events) = tokio::sync::mpsc::channel(64);
        let reading = tokio::spawn(async move {
            while let Ok(Some(line)) = next_line(&mut lines).await {
                if sender.send(line).await.is_err() {
                    return;
                }
            }
        });

        loop {
            self.is_dirty |= self.shell.set_now(self.started.elapsed());
            for query in self.shell.take_queries() {
                self.apply_effect(query)?;
            }

            if self.is_dirty && Instant::now() >= self.limiter.next_frame() {
                self.limiter.record_frame(Instant::now());
                self.is_dirty = false;
                self.shell.set_session_role(self.session_role());
                self.sync_pending_reply();
                self.shell.set_redraw_pending(workers.has_late_job());
                self.terminal.draw(|frame| self.shell.draw(frame.buffer_mut()))?;
                if let Some(caret) = self.shell.caret() {
                    self.terminal.set_cursor_position(caret)?;
                }
            }

            workers.start(self.shell.take_jobs());

            let bytes = self.output.take();
            if !bytes.is_empty() {
                send(&mut writer, FrameKind::Draw, &bytes).await?;
            }
            if std::mem::take(&mut self.is_suspending) {
                send(&mut writer, FrameKind::Suspend, &[]).await?;
            }
            if self.is_closed {
                reading.abort();
                return send(&mut writer, FrameKind::End, &[]).await;
            }

            let deadline = if self.is_dirty {
                Some(self.limiter.next_frame())
            } else {
                self.shell.deadline().map(|at| self.started + at)
            };
            tokio::select! {
                line = events.recv() => match line {
                    Some(line) => self.on_line(&line)?,
                    None => return Ok(()),
                },
                priority = workers.changed() => {
                    self.limiter.record_job(priority, Instant::now());
                    self.is_dirty = true;
                }
                changed = views.changed() => {
                    if changed.is_err() {
                        return send(&mut writer, FrameKind::End, b"the instance has ended").await;
                    }
                    let view = Arc::clone(&views.borrow_and_update());
                    self.limiter.record_view(self.shell.view(), &view, Instant::now());
                    self.shell.on_view(view);
                    self.is_dirty = true;
                }
                Ok(()) = jobs.changed() => {
                    self.shell.set_job_progress(jobs.borrow_and_update().clone());
                    self.is_dirty = true;
                }
                () = until(deadline) => self.is_dirty = true,
            }

            while !self.is_closed
                && let Ok(line) = events.try_recv()
            {
                self.on_line(&line)?;
            }
        }
    }

    /// Makes the next frame draw all of `area`. ratatui's `resize` would ask for the size of this process's own terminal,
    /// and fail if it has none.
    fn clear(&mut self, area: Rect) -> io::Result<()> {
        self.terminal = terminal(&self.output, area)?;
        execute!(self.output, Clear(ClearType::All))
    }

    fn sync_pending_reply(&mut self) {
        let n_sent = lock(self.session).n_sent();
        self.shell.set_awaiting_reply(self.shell.view().n_processed < n_sent);
    }

    fn on_line(&mut self, line: &str) -> io::Result<()> {
        let event: Event = serde_json::from_str(line)?;
        self.is_dirty |= self.shell.set_now(self.started.elapsed());
        self.sync_pending_reply();
        if let Event::Resize(columns, rows) = event {
            self.clear(area((columns, rows)))?;
        }
        if input::is_from_user(&event) && self.session_role() == SessionRole::Operator {
            lock(self.session).record_presence();
        }

        let Some(effects) = input::dispatch(event, &mut self.shell) else { return Ok(()) };
        self.is_dirty = true;
        self.limiter.record_input();
        for effect in effects {
            self.apply_effect(effect)?;
        }
        Ok(())
    }

    fn apply_effect(&mut self, effect: ShellEffect) -> io::Result<()> {
        match effect {
            // A client must not change a file of the server, or read the cluster with its credentials.
            ShellEffect::Session(SessionCommand::Record(RecordCommand::Save(mut request))) => {
                request.may_replace = false;
                if request.content == SaveContent::Recording {
                    self.send_command(RecordCommand::Save(request).into());
                } else {
                    self.shell.notify(NoticeLevel::Error, "an attached console saves only recordings");
                }
            }
            ShellEffect::Session(command) => self.send_command(command),
            // The client's files are not available here, and the client must not access the server's files.
            ShellEffect::LoadFile(..) | ShellEffect::Export(_) | ShellEffect::ExportSession(_) => {
                self.shell.notify(NoticeLevel::Error, "files cannot be read or written over the socket");
            }
            // An editor would give the client a shell on the server.
            ShellEffect::Edit(_) => {
                let text = "an attached console cannot open an editor: use schedscope live";
                self.shell.notify(NoticeLevel::Error, text);
            }
            ShellEffect::OpenLesson(_) => self
                .shell
                .notify(NoticeLevel::Error, "an attached console has no lessons: run schedscope learn"),
            ShellEffect::Login => {
                self.shell.notify(NoticeLevel::Error, "an attached console cannot log in for serve")
            }
            ShellEffect::Copy(text) => execute!(self.output, CopyToClipboard::to_clipboard_from(text))?,
            ShellEffect::Redraw => {
                let area = self.terminal.get_frame().area();
                self.clear(area)?;
            }
            ShellEffect::Mouse(_) => {
                self.shell.notify(NoticeLevel::Warning, "attach again, with or without --no-mouse")
            }
            ShellEffect::Suspend => self.is_suspending = true,
            ShellEffect::Quit => self.is_closed = true,
        }

        Ok(())
    }

    /// Handles a session command. Only the console that has control may send commands to the session.
    fn send_command(&mut self, command: SessionCommand) {
        match command {
            SessionCommand::Quit => self.is_closed = true,
            SessionCommand::Live(LiveCommand::TakeControl) => self.take_control(),
            SessionCommand::Live(LiveCommand::ReleaseControl) => {
                let had_control = lock(self.consoles).release_control(self.id);
                let text = if had_control { "control released" } else { "you do not have control" };
                self.shell.notify(NoticeLevel::Info, text);
            }
            command => {
                let operator = lock(self.consoles).operator.clone();
                match operator {
                    Some((id, _)) if id == self.id => {
                        if !lock(self.session).send(command) {
                            self.shell.notify(NoticeLevel::Error, "the instance has ended");
                        }
                    }
                    Some((_, name)) => {
                        self.shell.notify(NoticeLevel::Error, format!("read-only: {name} has control"));
                    }
                    None => {
                        let text =
                            "this console is read-only: no console has control; run :control take to take it";
                        self.shell.notify(NoticeLevel::Error, text);
                    }
                }
            }
        }
    }

    fn session_role(&self) -> SessionRole {
        if lock(self.consoles).has_control(self.id) { SessionRole::Operator } else { SessionRole::Observer }
    }

    fn take_control(&mut self) {
        let mut consoles = lock(self.consoles);
        if let Some((id, name)) = &consoles.operator
            && *id != self.id
        {
            return self.shell.notify(NoticeLevel::Error, format!("read-only: {name} has control"));
        }
        consoles.operator = Some((self.id, self.name.clone()));
        drop(consoles);

        lock(self.session).send(LiveCommand::SetOperator(self.name.clone()));
        self.shell.notify(NoticeLevel::Warning, "you have control; run :control release to release it");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_sandbox::testkit::sandboxes::sandbox;
    use schedscope_session::spawn_sandbox;
    use std::os::unix::net::UnixListener;

    #[test]
    fn only_a_stale_socket_is_replaced() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("notes");
        fs::write(&file, "kept").unwrap();
        assert_eq!(remove_stale_socket(&file).unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read_to_string(&file).unwrap(), "kept");

        let socket = directory.path().join("socket");
        let listener = UnixListener::bind(&socket).unwrap();
        assert_eq!(remove_stale_socket(&socket).unwrap_err().kind(), io::ErrorKind::AddrInUse);
        drop(listener);
        remove_stale_socket(&socket).unwrap();
        assert!(!socket.exists());
    }

    #[tokio::test]
    async fn only_a_process_of_the_same_user_gets_a_response() {
        let directory = tempfile::tempdir().unwrap();
        let client_uid = fs::metadata(directory.path()).unwrap().uid();
        let session = spawn_sandbox(sandbox(""), "test".into(), None, None).unwrap();
        let session = Arc::new(Mutex::new(session));

        for server_uid in [client_uid, client_uid + 1] {
            let path = directory.path().join(server_uid.to_string());
            let listener = tokio::net::UnixListener::bind(&path).unwrap();
            tokio::spawn(accept(listener, server_uid, Arc::clone(&session), None));

            let mut client = UnixStream::connect(&path).await.unwrap();
            let exchange = async {
                client.write_all(b"{}\n").await?;
                client.read_u8().await
            };
            let response = timeout(Duration::from_secs(60), exchange).await.unwrap();
            assert_eq!(response.is_ok(), server_uid == client_uid, "{response:?}");
        }
    }

    #[tokio::test]
    async fn a_client_that_does_not_finish_its_hello_is_disconnected() {
        let (mut client, server) = UnixStream::pair().unwrap();
        client.write_all(b"{").await.unwrap();
        let deadline = Duration::from_secs(60);
        let error =
            timeout(deadline, read_hello(server, Duration::from_millis(50))).await.unwrap().unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        assert_eq!(timeout(deadline, client.read(&mut [0])).await.unwrap().unwrap(), 0);
    }
}
