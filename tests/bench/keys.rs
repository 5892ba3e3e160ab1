//! How long a key takes to the screen of a real pseudo-terminal while the scheduler runs as fast as it can, on 5,000
//! nodes and 100,000 pods.
//!
//!     cargo bench --bench keys [-- TEXT]
//!
//! A key is timed from its write until a terminal emulator shows a whole frame with what the key does. Keys come at all
//! distances from the frame before, the shortest included.

#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it measures and prints")]
#![expect(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a benchmark may end at once")]

mod large;
#[expect(dead_code, reason = "tests ask more of a terminal")]
#[path = "../support/pty.rs"]
mod pty;

use std::time::{Duration, Instant};

use large::{manifest, percentile};
use pty::Stage;

/// What a key may take at the 99th percentile.
const TARGET: Duration = Duration::from_millis(30);

/// Of keys that are written `LEAD|LAST` only the last are timed; the lead is sent so long before them.
const LEAD: Duration = Duration::from_millis(30);

/// Name, keys that lead to the scene, a key that brings a text onto the screen, that text, a key that takes it away.
const SCENES: &[(&str, &str, &str, &str, &str)] = &[
    ("help", "1", "?", "help · queues", "?"),
    ("sorting the matrix", "3SS", "I", "reversed", "I"),
    ("the packing picture", "5", "M", "packing", "m"),
    ("filtering the queues", "1/gated-01", "7", "unschedulable 1000 of", "\x7f"),
    ("a filter's first letter", "1/", "z", "unschedulable 0 of", "\x7f"),
    ("filtering the nodes", "5z/-04", "9", "node-04990", "\x7f"),
    ("opening the finder", "1", "\x10", " of 105", "\x03"),
    ("finder, a common letter", "5z\x10", "u", "default/urgent", "\x7f"),
    ("finder, a name", "5z\x10running-05", "9", "running-059000", "\x7f"),
    ("finder, with signs", "5z\x10!gated ^default/", "r", "default/running", "\x7f"),
    ("finder, enter at once", "6z", "\x10run5499|9\r", "node-04999", "\x10urgen|t\r"),
    ("completion, all pods", "1:why", " ", "why default/gated", "\x7f"),
    ("completion, a letter", "1:why ", "r", "why default/running", "\x7f"),
    ("completion, a name", "1:why running-05", "9", "why default/running-059000", "\x7f"),
    ("page of a pod", "6z", ":open pod running-004999|\r", "node-04999", ":open pod pending-019999|\r"),
    ("page of a node", "6z", ":open node node-04999|\r", "running-054999", ":open node node-00001|\r"),
    ("page of spread", ":open pod pending-019999\r", "m", "skew at most", "M"),
    ("asking to pause and run", "1", " ", "‖ paus", " "),
    // That waits for the scheduler, too: for the attempt, the view or the checkpoint under way.
    ("until it has paused", "1", " ", "paused", " "),
];

fn main() {
    let (scale, wanted) = large::wanted();
    // A small cluster would come to rest, and what is timed without optimization says nothing.
    if cfg!(debug_assertions) {
        return println!("run it with cargo bench");
    }
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("cluster.yaml");
    std::fs::write(&path, manifest(scale)).unwrap();
    println!("all times in microseconds, the target is {} at the 99th percentile", TARGET.as_micros());
    println!("{:<24} {:>7} {:>7} {:>7}  {:>10}", "scene", "p50", "p99", "most", "attempts/s");
    for (name, way, on, text, off) in SCENES.iter().copied().filter(|(name, ..)| name.contains(&wanted)) {
        let mut terminal = Stage::new(&["sandbox", "-f", &path.display().to_string()]).size(200, 60).start();
        terminal.wait_console();
        // Verdicts and scores each have their order: that of verdicts is set here, where the first attempt has failed.
        terminal.send(":speed max\rn").wait_text("cycle 1 ");
        terminal.send("3SSn").wait_text("cycle 2 ");
        terminal.send("r").wait_text("▶ running");
        terminal.send(way);
        std::thread::sleep(Duration::from_millis(500));
        let began = Instant::now();
        let mut took = Vec::new();
        for (key, pause) in [on, off].into_iter().cycle().zip((0..23).cycle()).take(scale.n_frames) {
            let key = key.split_once('|').map_or(key, |(lead, last)| {
                terminal.send(lead);
                std::thread::sleep(LEAD);
                last
            });
            std::thread::sleep(Duration::from_millis(pause));
            assert_eq!(
                terminal.text().contains(text),
                took.len() % 2 == 1,
                "{name}: the key would change nothing"
            );
            let started = Instant::now();
            match took.len() % 2 {
                0 => terminal.send(key).wait_text(text),
                _ => terminal.send(key).wait_gone(text),
            };
            took.push(started.elapsed());
        }
        let screen = terminal.text();
        let n_attempts: f64 =
            screen.split("cycle ").nth(1).unwrap().split(' ').next().unwrap().parse().unwrap();
        let [p50, p99, most] = [50, 99, 100].map(|percent| percentile(&mut took, percent).as_micros());
        let rate = n_attempts / began.elapsed().as_secs_f64();
        let remark = if p99 > TARGET.as_micros() { "  slow" } else { "" };
        println!("{name:<24} {p50:>7} {p99:>7} {most:>7}  {rate:>10.0}{remark}");
    }
}
