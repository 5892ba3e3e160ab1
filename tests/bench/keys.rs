//! Benchmarks key-to-screen latency on a real pseudo-terminal while the scheduler runs at full speed on 5,000
//! nodes and 100,000 pods.
//!
//!     cargo bench --bench keys [-- [--frames=N] TEXT]
//!
//! A key is timed from its write until a terminal emulator shows a complete frame with its effect. Keys are
//! sent at varying delays after the previous frame, including none. Bursts of keys, as from a macro or a slow
//! link, are timed from the first key. Each case toggles between two states, and the slower direction is
//! reported.

#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it measures and prints")]
#![expect(clippy::panic, reason = "a benchmark may end at once")]

mod large;
#[expect(dead_code, reason = "only the terminal uses it here")]
#[path = "../support/process.rs"]
mod process;
#[expect(dead_code, reason = "only the tests use the rest")]
#[path = "../support/pty.rs"]
mod pty;
#[expect(dead_code, reason = "only the terminal uses it here")]
#[path = "../support/wait.rs"]
mod wait;

use std::path::Path;
use std::time::{Duration, Instant};

use large::{Scale, manifest, percentile};
use pty::{PtyCommand, Terminal};

/// The key latency target at the 99th percentile.
const TARGET: Duration = Duration::from_millis(30);

const KEYMAP: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/bench/keys.toml");

const OPEN_RUNNING: &str = ":describe pod running-004999-checkout-api-24366b47-x2k4q\r";
const OPEN_PENDING: &str = ":describe pod pending-019999-checkout-api-ad7b0aad-x2k4q\r";

const SORTING: &str = "sorting the matrix";

/// A case: name, setup keys, keys that make a text appear, that text, and keys that remove it.
type Case = (&'static str, &'static str, &'static str, &'static str, &'static str);

/// The cases after these refer to the names and counts of the large cluster.
const N_CASES_FOR_ANY_SIZE: usize = 3;

const CASES: &[Case] = &[
    ("help", "1", "?", "STEP AND RUN", "?"),
    (SORTING, "3", "O", "reversed", "O"),
    ("the map", "5m", "m", "100% requested", "m"),
    ("filtering the queues", "1/gated-01", "7", "unschedulable 1000 of", "\x7f"),
    ("a filter's first letter", "1/", "z", "unschedulable 0 of", "\x7f"),
    ("filtering the nodes", "5mz/-04", "9", "nodes 100 of", "\x7f"),
    ("opening the finder", "1", "\x10", " of 105", "\x03"),
    ("finder, a common letter", "5z\x10", "u", "default/urgent", "\x7f"),
    ("finder, a name", "5z\x10running-05", "9", "running-059000", "\x7f"),
    ("finder, with signs", "5z\x10!gated ^default/", "r", "default/running", "\x7f"),
    ("completion, all pods", "1:explain", " ", "explain default/gated", "\x7f"),
    ("completion, a letter", "1:explain ", "r", "explain default/running", "\x7f"),
    ("completion, a name", "1:explain running-05", "9", "explain default/running-059000", "\x7f"),
    ("page of spread", OPEN_PENDING, "m", ", maxSkew ", "d"),
    ("a cell and back", "3z}", "\r", "details ·", "3"),
    ("hidden matrix, shown", "1z", "3", "matrix of", "1"),
    ("hidden nodes, shown", "1z", "5", "node-00000", "1"),
    ("hidden queues, filtered", "4z", "1/\x15gated-017\r", "unschedulable 1000 of", "4"),
    ("at once: queue filter", "1/", "gated-017", "unschedulable 1000 of", "\x15"),
    ("at once: filter, enter", "1", "/gated-017\r", "unschedulable 1000 of", "/\x15\r"),
    ("at once: node filter", "5mz/", "node-0499", "nodes 10 of", "\x15"),
    ("at once: finder", "5z\x10", "run059999", "running-059999", "\x15"),
    ("at once: finder, signs", "5z\x10", "!gated 59999 q$", "running-059999", "\x15"),
    ("at once: finder, enter", "6z", "\x10run 054999\r", "node-04999", "\x10urgent\r"),
    ("at once: completion", "1:", "explain running-059", "explain default/running-059000", "\x15"),
    ("at once: tab", "1:", "explain g-059999\t", "explain default/running-059999", "\x15"),
    ("at once: page of a pod", "6z", OPEN_RUNNING, "node-04999", OPEN_PENDING),
    (
        "at once: page of a node",
        "6z",
        ":describe node node-04999\r",
        "running-054999",
        ":describe node node-00001\r",
    ),
    ("at once: finder, words", "5z\x10", "api checkout run", "default/running", "\x15"),
    ("at once: finder, nothing", "5z\x10", "api checkout 0 k4$", "No matches", "\x15"),
    (
        "at once: go to a pod",
        "1",
        "\x10gated-017000\r",
        "details · pod default/gated-017000",
        "\x10gated-003000\r",
    ),
    ("at once: go to a node", "1", "\x10node-04999\r", "details · node node-04999", "\x10node-00001\r"),
    (
        "at once: filter and open",
        "1",
        "1/\x15gated-017000\r\r",
        "details · pod default/gated-017000",
        "1/\x15gated-003000\r\r",
    ),
    ("pause and resume", "1", " ", "‖ paus", " "),
    // This also waits for the scheduler to finish its current cycle, view or checkpoint.
    ("until it has paused", "1", " ", "paused", " "),
];

/// The latencies of a case in both directions, and the scheduler's progress meanwhile.
#[derive(Default)]
struct Measurements {
    forward: Vec<Duration>,
    back: Vec<Duration>,
    n_cycles: usize,
    elapsed: Duration,
}

/// Starts a console whose scheduler runs at full speed, and sends the setup keys of a case.
fn start((name, setup, ..): Case, cluster: &Path) -> Terminal {
    let arguments = ["sandbox", "-f", &cluster.display().to_string(), "--keymap", KEYMAP];
    let mut terminal = PtyCommand::new(&arguments).size(200, 60).start();
    terminal.wait_console();

    // The first cycle preempts, so its verdicts are behind the map.
    terminal.send(":speed max\rn").wait_text("preemption for default/urgent");
    terminal.send("3m").wait_text("matrix · filter");

    // Verdicts and scores have separate sort orders, so set both while paused. Only the order of a column can be
    // reversed, so that case uses the last Filter column, NodeResourcesFit, which also has scores.
    let (column, sort) = if name == SORTING { ("llll", "O") } else { ("", "SS") };
    terminal.send(format!("{column}{sort}n")).wait_text("matrix · score");
    terminal.send(format!("{sort} ")).wait_text("▶ running");

    terminal.send(setup);
    std::thread::sleep(Duration::from_millis(500));
    terminal
}

/// Returns the number of cycles in the status bar.
fn cycle(terminal: &Terminal) -> usize {
    terminal.text().split("cycle ").nth(1).unwrap().split(' ').next().unwrap().parse().unwrap()
}

/// Measures a case. The scheduler can run out of pods first, and then a new console takes over.
fn measure(case: Case, cluster: &Path, scale: Scale) -> Measurements {
    let (name, _, on, text, off) = case;
    let mut measured = Measurements::default();
    let mut pauses = (0..23).cycle().map(Duration::from_millis);

    while measured.back.len() < scale.n_frames {
        let mut terminal = start(case, cluster);
        let began = Instant::now();
        let first_cycle = cycle(&terminal);
        assert!(first_cycle < scale.n_pending, "{name}: the scheduler was done before the first key");

        while measured.back.len() < scale.n_frames && cycle(&terminal) < scale.n_pending {
            for (keys, is_shown, times) in
                [(on, false, &mut measured.forward), (off, true, &mut measured.back)]
            {
                std::thread::sleep(pauses.next().unwrap());
                assert_eq!(terminal.text().contains(text), is_shown, "{name}: the key would change nothing");

                let sent = Instant::now();
                terminal.send(keys);
                if is_shown {
                    terminal.wait_gone(text);
                } else {
                    terminal.wait_text(text);
                }
                times.push(sent.elapsed());
            }
        }

        measured.n_cycles += cycle(&terminal) - first_cycle;
        measured.elapsed += began.elapsed();
    }

    measured
}

fn main() {
    let (scale, filter) = large::arguments();
    // On a small cluster too, the scheduler must stay busy.
    let scale = Scale { n_pending: scale.n_pending.max(5_000), ..scale };
    let cases = if scale.n_nodes == large::LARGE.n_nodes { CASES } else { &CASES[..N_CASES_FOR_ANY_SIZE] };

    let directory = tempfile::tempdir().unwrap();
    let cluster = directory.path().join("cluster.yaml");
    std::fs::write(&cluster, manifest(scale)).unwrap();

    println!("all times in microseconds, the target is {} at the 99th percentile", TARGET.as_micros());
    println!("{:<24} {:>7} {:>7} {:>7}  {:>10}", "case", "p50", "p99", "most", "attempts/s");

    for case @ (name, ..) in cases.iter().copied().filter(|(name, ..)| name.contains(&filter)) {
        let Measurements { mut forward, mut back, n_cycles, elapsed } = measure(case, &cluster, scale);

        let [p50, p99, most] = [50, 99, 100]
            .map(|percent| percentile(&mut forward, percent).max(percentile(&mut back, percent)).as_micros());
        let rate = n_cycles as u128 * 1_000_000 / elapsed.as_micros().max(1);
        let remark = if p99 > TARGET.as_micros() { "  slow" } else { "" };
        println!("{name:<24} {p50:>7} {p99:>7} {most:>7}  {rate:>10}{remark}");
    }
}
