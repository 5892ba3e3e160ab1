//! Connection limits of the console socket.

use std::io::{self, Read, Write as _};
use std::num::NonZeroU16;
use std::os::unix::net::UnixStream;
use std::path::Path;

use crossterm::event::{Event, KeyCode};
use schedscope_tui::remote::{FrameKind, Hello, PROTOCOL};

use super::client::read_to_close;
use super::process::{FLOOD, Scheduler, prepare_flood};
use crate::support::wait::{DEADLINE, UntilDeadline, within_deadline};

fn connect(socket: &Path) -> UnixStream {
    let socket = socket.to_owned();
    let stream = within_deadline("a connection", move || UnixStream::connect(socket)).unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    stream
}

/// Sends the handshake and `input` in one write.
fn attach(socket: &Path, input: &str) -> UntilDeadline<UnixStream> {
    let themes = schedscope_tui::theme::library::Themes::default();
    let theme = themes.names().next().unwrap().to_owned();
    let hello = Hello {
        protocol: PROTOCOL,
        name: "test".to_owned(),
        size: (80, 24),
        theme,
        depth: "none".to_owned(),
        is_ascii: true,
        is_motion_reduced: true,
        themes,
        keymap: Default::default(),
        requests_control: false,
    };
    let lines = format!("{}\n{input}", serde_json::to_string(&hello).unwrap());
    let mut stream = connect(socket);
    stream.write_all(lines.as_bytes()).unwrap();
    UntilDeadline::new(stream)
}

fn read_frame(stream: &mut impl Read) -> io::Result<(FrameKind, String)> {
    let mut header = [0; 5];
    stream.read_exact(&mut header)?;
    let [kind, length @ ..] = header;
    let mut payload = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut payload)?;
    Ok((FrameKind::from_byte(kind).unwrap(), String::from_utf8_lossy(&payload).into_owned()))
}

#[test]
#[ignore = "slow"]
fn silent_connections_do_not_count_towards_the_32_consoles() {
    let _exclusive = prepare_flood();
    let scheduler = Scheduler::start(1024);
    let socket = scheduler.console_socket();
    let mut silent: Vec<UnixStream> = (0..FLOOD).map(|_| connect(&socket)).collect();
    let mut consoles = Vec::new();
    for _ in 0..32 {
        let mut console = attach(&socket, "");
        let (kind, text) = read_frame(&mut console).unwrap();
        assert_eq!(kind, FrameKind::Draw, "{text}");
        consoles.push(console);
    }
    assert!(read_to_close(&mut silent[0]));
    let rejection = (FrameKind::End, "too many consoles are attached (the limit is 32)".to_owned());
    assert_eq!(read_frame(&mut attach(&socket, "")).unwrap(), rejection);
}

#[test]
fn input_that_arrives_together_with_the_handshake_is_processed() {
    let scheduler = Scheduler::start(1024);
    let quit = serde_json::to_string(&Event::Key(KeyCode::Char('q').into())).unwrap();
    let mut console = attach(&scheduler.console_socket(), &format!("{quit}\n"));
    let mut frames = std::iter::repeat_with(|| read_frame(&mut console).unwrap()).take(100);
    assert_eq!(frames.find(|(kind, _)| *kind == FrameKind::End), Some((FrameKind::End, String::new())));
}

#[test]
fn attached_console_cannot_open_an_editor_on_the_server() {
    assert_reply(&Scheduler::start(1024), ":edit config", "an attached console cannot open an editor");
}

#[test]
fn attached_console_can_neither_read_a_file_on_the_server_nor_export_there() {
    let scheduler = Scheduler::start(1024);
    for command in [":whatif apply a.yaml", ":whatif audit --accept a.txt", ":export a.svg"] {
        assert_reply(&scheduler, command, "files cannot be read or written");
    }
}

/// Enters a command in a new console, and waits for `reply`.
fn assert_reply(scheduler: &Scheduler, command: &str, reply: &str) {
    let keys = command.chars().map(KeyCode::Char).chain([KeyCode::Enter]);
    let input: String =
        keys.map(|key| serde_json::to_string(&Event::Key(key.into())).unwrap() + "\n").collect();
    let mut console = attach(&scheduler.console_socket(), &input);
    // A frame has only the cells that have changed, so only a terminal shows the whole message.
    let [rows, columns] = [24, 80].map(|n| NonZeroU16::new(n).unwrap());
    let mut terminal = vt100::Parser::new(rows, columns, 0);
    while !terminal.screen().contents().contains(reply) {
        match read_frame(&mut console) {
            Ok((_, text)) => terminal.process(text.as_bytes()),
            Err(error) => panic!("{error}; the screen:\n{}", terminal.screen().contents()),
        }
    }
}
