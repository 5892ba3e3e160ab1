//! With `--redact`, every file that a console writes has pseudonyms.

use super::process::Sandbox;
use crate::support::pty::PtyCommand;

#[test]
fn every_export_is_redacted_or_refused() {
    let cluster = Sandbox::start(1024);
    cluster.create_pod("postgres");

    for session in ["sandbox", "live"] {
        let home = tempfile::tempdir().unwrap();
        let recording = home.path().join("session.rec");
        let mut console = PtyCommand::new(&[session, "--redact", "--record", recording.to_str().unwrap()])
            .env("KUBECONFIG", cluster.kubeconfig().to_str().unwrap())
            .env("HOME", home.path().to_str().unwrap())
            .start();
        console.wait_text("postgres");

        console.send(":export ~/screen.svg\r").wait_text("the screen has real names");
        assert!(!home.path().join("screen.svg").exists());

        for (command, file, reply) in [
            ("export", "a.md", "a.md, with pseudonyms"),
            ("export", "a.cast", "a.cast, with pseudonyms"),
            ("save-last", "a.rec", "saved "),
        ] {
            console.send(format!(":{command} ~/{file}\r")).wait_text(reply);
            let text = std::fs::read_to_string(home.path().join(file)).unwrap();
            assert!(!text.is_empty() && !text.contains("postgres"), "{session}: {file}");
        }
    }
}
