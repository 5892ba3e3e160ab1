//! Follows "Schedule pods from the console" in docs/guides/operate.md, on a cluster whose kube-scheduler runs.

use std::path::Path;

use super::console::node_of;
use super::harness::{ControlPlane, Options, is_bound, kubectl};
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::support::wait::wait_for;

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_steps_of_the_guide_bind_its_pod_beside_kube_scheduler() {
    let cluster = ControlPlane::start(Options { has_scheduler: true, has_lease: true, ..Options::default() });
    cluster.create_node("n0", "z0");
    cluster.create_pod("theirs", "default-scheduler", "10m");
    wait_for("kube-scheduler runs", || is_bound(&cluster, "theirs"));

    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page = std::fs::read_to_string(root.join("docs/guides/operate.md")).unwrap();
    let (_, section) = page.split_once("## Schedule pods from the console").unwrap();
    let (block, steps) = section.split_once("```sh\n").unwrap().1.split_once("```").unwrap();

    let arguments = |line: &str| -> Vec<String> {
        let is_path = |word: &str| word.starts_with("deploy/") || word.starts_with("examples/");
        let resolve =
            |word: &str| if is_path(word) { root.join(word).display().to_string() } else { word.to_owned() };

        let words = line.split(' ').skip(1).map(resolve);
        words.chain([format!("--kubeconfig={}", cluster.kubeconfig().display())]).collect()
    };

    let (setup, live) = block.trim_end().rsplit_once('\n').unwrap();
    for line in setup.lines() {
        let output = Command::new(kubectl()).args(arguments(line)).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }

    let live = arguments(live);
    let mut terminal =
        PtyCommand::new(&live.iter().map(String::as_str).collect::<Vec<_>>()).size(80, 24).start();
    terminal.wait_text("schedscope-example");
    let keys = [
        (":arm", ":arm\r", "no other scheduler holds a lease"),
        ("ARMED", "test\r", "holds Lease"),
        ("example", "/example\r", "n schedule"),
        ("n", "n", "bound to n0"),
        (":disarm", ":disarm\r", "observes only"),
    ];
    for (mentioned, typed, shown) in keys {
        assert!(steps.contains(&format!("`{mentioned}`")), "{mentioned}");
        terminal.send(typed).wait_text(shown);
    }

    wait_for("the pod is bound", || node_of(&cluster, "schedscope-example").as_deref() == Some("n0"));
    assert_eq!(terminal.quit_without_saving(), 0);
}
