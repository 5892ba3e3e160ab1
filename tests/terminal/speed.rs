//! Keys are handled while the scheduler runs at full speed, and a frame writes only what has changed.
//!
//! `cargo bench --bench keys` measures the latency of keys.

use crate::support::pty::PtyCommand;

/// Returns a cluster with enough pending pods to keep the scheduler busy.
fn manifest() -> String {
    let mut text = String::new();
    for i in 0..200 {
        text.push_str(&format!(
            "apiVersion: v1\nkind: Node\nmetadata: {{name: node-{i:03}}}\n\
             status: {{allocatable: {{cpu: '64', memory: 256Gi, pods: '250'}}}}\n---\n"
        ));
    }
    for i in 0..6_000 {
        text.push_str(&format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: pod-{i:05}, namespace: shop}}\nspec: {{containers: \
             [{{name: c, image: i, resources: {{requests: {{cpu: 100m}}}}}}]}}\n---\n"
        ));
    }
    text
}

#[test]
#[ignore = "slow"]
fn keys_are_handled_while_the_scheduler_runs_at_full_speed() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("cluster.yaml");
    std::fs::write(&path, manifest()).unwrap();
    let mut terminal = PtyCommand::new(&["sandbox", "-f", &path.display().to_string()]).start();
    terminal.wait_console().wait_text("pending 6000");
    terminal.send(":speed max\r").wait_text("max");
    terminal.send(":run\r").wait_text("running");
    for _ in 0..15 {
        terminal.send("?").wait_text("STEP AND RUN");
        terminal.send("\x1b").wait_gone("STEP AND RUN");
    }
    assert!(terminal.text().contains("running"), "it was running all the while:\n{}", terminal.text());
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();
}

#[test]
fn a_frame_writes_what_has_changed_and_nothing_else() {
    let mut terminal = PtyCommand::new(&[]).size(200, 60).start();
    terminal.wait_console();
    let whole = terminal.n_bytes();
    // The first key also closes the welcome text, which moves every pane.
    terminal.press("g");
    for keys in ["j", "k", "j"] {
        let before = terminal.n_bytes();
        terminal.press(keys);
        let n = terminal.n_bytes() - before;
        // Only two queue rows and the details pane change.
        assert!(n < whole / 2, "{n} bytes for a step of the selection, {whole} for the first frame");
    }
    // In the first row, the same key changes nothing.
    terminal.send("g").redraw();
    let before = terminal.n_bytes();
    terminal.press("k");
    assert!(terminal.n_bytes() - before < 64, "a frame that shows the same is all but empty");
}

#[test]
fn keys_that_arrive_together_are_handled_in_one_frame() {
    let mut terminal = PtyCommand::new(&[]).size(200, 60).start();
    terminal.wait_console();
    let before = terminal.redraw().n_frames();
    terminal.send(format!(":{}the-last", "x".repeat(240))).wait_text("the-last");
    let n_frames = terminal.n_frames() - before;
    // Normally one frame, unless the process is descheduled between two keys.
    assert!(n_frames <= 3, "{n_frames} frames");
}
