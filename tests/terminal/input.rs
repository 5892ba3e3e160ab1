//! Tests for keyboard, mouse, paste and malformed input.

use std::time::Duration;

use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{pause, wait_for};

fn console() -> Terminal {
    let terminal = PtyCommand::new(&[]).start();
    terminal.wait_console();
    terminal
}

#[test]
fn malformed_input_is_tolerated() {
    let mut terminal = console();
    for garbage in [
        &b"\xff\xfe\x80\xc3\x28\xf0\x9f"[..],
        b"\x1b[999;999;999R\x1b[?62;1c\x1b[>0;276;0c",
        b"\x1b]11;rgb:0000/0000/0000\x1b\\",
        b"\x1bP1+r544e\x1b\\",
        b"\x1b[I\x1b[O",
        b"\x1b[<0;999;999M\x1b[<64;-1;0M",
        b"\x1b[200~\x1b\x1bp\x1b[201~",
        b"\x1b[201~",
        b"\x1bOP\x1b[24~\x1b[1;5A\x1b[27;5;9~\x1b[97;5u",
        b"\x00\x01\x02\x05\x06\x07\x0b\x0e\x0f\x10\x12\x13\x14\x16\x18\x19\x1c\x1d\x1e\x1f",
    ] {
        terminal.send(garbage);
        // Some of these are keys, and one of them may have opened an overlay.
        terminal.press("\x1b\x1bp");
        terminal.assert_taken();
    }
    terminal.escape().escape().escape().send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn replies_of_the_terminal_are_not_keys() {
    let mut terminal = console();
    // As keys, `n` would run a cycle, `e` start the editor, `c` copy a name and `q` quit.
    for reply in [
        &b"\x1bP1+r544e\x1b\\"[..],
        b"\x1b]lnq\x07",
        b"\x1b_nq\x1b\\",
        b"\x1b^nq\x1b\\",
        b"\x1bXnq\x1b\\",
        b"\x90nq\x9c",
        b"\x1b[>0;276;0c",
        b"\x1b[?2026;2$y",
    ] {
        terminal.send(reply).sync().wait_text("cycle 0");
        terminal.assert_taken();
    }
    assert!(terminal.requests().copied.is_empty());
}

#[test]
fn typing_continues_after_a_key_that_looks_like_the_start_of_a_reply() {
    let mut terminal = console();
    terminal.wait_text("cycle 0");
    terminal.send("\x1bP");
    wait_for("a key to run a cycle", || {
        // Real time: the keys must arrive at the pace of typing, which distinguishes them from a reply.
        pause(Duration::from_millis(100));
        terminal.send("n").text().contains("matrix · ")
    });
}

#[test]
fn keys_are_handled_one_byte_at_a_time_or_all_at_once() {
    let mut terminal = console();
    // A lone ESC is a key after a short time. Terminals write each sequence at once.
    terminal.send("\x1b[B").send("\x1b[B").send("\x1b[6~");
    for byte in "jjknn".bytes() {
        terminal.send([byte]);
    }
    terminal.wait_text("cycle 2");
    terminal.send("n".repeat(60)).wait_text("cycle 15");
    terminal.send("jjjjkkkkGgg".repeat(50));
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
}

const POD: &str = "apiVersion: v1\nkind: Pod\nmetadata: {name: pasted, namespace: shop}\nspec: {containers: [{name: c, image: i}]}\n";

fn paste(terminal: &mut Terminal, text: &str) {
    terminal.send("\x1b[200~").send(text).send("\x1b[201~");
}

#[test]
fn pasted_manifest_is_applied_after_confirmation() {
    let mut terminal = console();
    paste(&mut terminal, POD);
    terminal.wait_text("Apply the pasted manifest?");
    terminal.send("y").wait_text("pending 16");
}

#[test]
fn pasted_text_is_not_interpreted_as_keys() {
    let mut terminal = console();
    paste(&mut terminal, "qqq nnn :q\r");
    terminal.sync();
    terminal.assert_taken();
    terminal.wait_text("cycle 0");
    terminal.send("/");
    paste(&mut terminal, "train\x1b[31m\u{202e}");
    terminal.send("-sentinel").wait_text("-sentinel").wait_text("train");
    terminal.assert_taken();
    assert_eq!(terminal.requests().unwanted, Vec::<String>::new());
}

#[test]
fn invalid_pasted_manifest_is_reported_with_its_location() {
    let mut terminal = console();
    paste(&mut terminal, &POD.replace("name: c", "name: [c]"));
    terminal.wait_text("Apply the pasted manifest?");
    terminal.send("y").wait_text("spec.containers[0].name").wait_text(":4:28");
    terminal.send("\x1b").wait_gone("command failed");
    terminal.wait_text("pending 15");
}

#[test]
fn a_click_selects_and_the_wheel_scrolls() {
    let mut terminal = console();
    terminal.wait_text("db/redis-1");
    let before = terminal.text();
    let row = before.lines().position(|line| line.contains("db/redis-1")).unwrap();
    terminal.send(format!("\x1b[<0;6;{}M\x1b[<0;6;{}m", row + 1, row + 1)).redraw();
    terminal.send("c").wait_until_copied();
    assert_eq!(terminal.requests().copied, ["ZGIvcmVkaXMtMQ=="]);
    terminal.send("\x1b[<65;6;5M").redraw();
    terminal.assert_taken();
}

#[test]
fn no_mouse_flag_disables_mouse_capture() {
    let terminal = PtyCommand::new(&["--no-mouse"]).start();
    terminal.wait_console();
    let bytes = String::from_utf8_lossy(&terminal.bytes()).into_owned();
    assert!(!bytes.contains("\x1b[?1000h") && !bytes.contains("\x1b[?1006h"));
}

#[test]
fn stalled_terminal_eventually_gets_the_latest_frame() {
    let mut terminal = console();
    terminal.hold(true);
    // The terminal's buffer fills up, but the scheduler is not blocked.
    terminal.send(":speed max\r").send(":run\r");
    for _ in 0..200 {
        terminal.send("\x0c");
    }
    terminal.hold(false);
    terminal.wait_text("idle: nothing").wait_text("bound 9");
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn the_mouse_can_be_turned_off() {
    use vt100::MouseProtocolMode;
    let mut terminal = PtyCommand::new(&[]).start();
    assert_ne!(terminal.wait_console().screen().mouse_protocol_mode(), MouseProtocolMode::None);
    terminal
        .send(":set mouse off\r")
        .wait("no mouse", |screen| screen.mouse_protocol_mode() == MouseProtocolMode::None);
}

#[test]
fn esc_and_the_next_key_both_arrive_when_tmux_sends_them_together() {
    let mut terminal = console();
    terminal.send(":pods\r").wait_text("READY");
    terminal.send("\x1b:sts").wait_text("tab complete").wait_gone("READY");
    terminal.send("\r").wait_text("statefulsets 5");
}

#[test]
fn the_cursor_of_the_terminal_follows_the_caret() {
    let mut terminal = console();
    terminal.send(":mark --note abc\x1b[D").wait("the cursor before the last letter", |screen| {
        let (row, column) = screen.cursor_position();
        screen.contents_between(row, 0, row, column).ends_with("--note ab")
            && screen.contents().contains("abc")
    });
}

#[test]
fn every_command_reads_a_path_with_a_tilde_and_quotes() {
    let home = tempfile::tempdir().unwrap();
    let manifest = "apiVersion: v1\nkind: Node\nmetadata: {name: extra}\n";
    std::fs::write(home.path().join("my node.yaml"), manifest).unwrap();
    let mut terminal = PtyCommand::new(&[]).env("HOME", home.path().to_str().unwrap()).start();
    terminal.wait_console();

    terminal.send(":whatif add '~/my node.yaml'\r").wait_text("nodes 12 to 13");
    terminal.escape().send(":apply '~/my node.yaml'\r").wait_text("nodes 13");
    for (command, file) in [
        ("save-last \"~/my  run.rec\"", "my  run.rec"),
        ("export ~/\"my screen.svg\"", "my screen.svg"),
        ("record ~/next run.rec", "next run.rec"),
    ] {
        terminal.send(format!(":{command}\r")).wait_until(file, || home.path().join(file).exists());
    }
}
