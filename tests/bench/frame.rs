//! Benchmarks frame rendering on a large cluster: 5,000 nodes and 100,000 pods, with every node filtered and
//! scored by 25 plugins.
//!
//!     cargo bench --bench frame [-- [--frames=N] TEXT]
//!
//! Each output line is a case whose name contains TEXT: a key or a new view, followed by a frame. The
//! columns are the time to render the frame into its buffer; the total time of the background jobs; the time
//! and bytes to update a terminal from the previous frame; and the console's peak memory, including views
//! that it kept alive. Without `--bench`, as under `cargo test`, the cluster is small and the cases are
//! short.

#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it measures and prints")]

mod large;

use std::sync::Arc;
use std::time::{Duration, Instant};

use peak_alloc::PeakAlloc;
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;

use schedscope_api::Time;
use schedscope_api::manifest::{Source, load};
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::{ClusterSnapshot, Sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::{Framework, PluginDefinition};
use schedscope_scheduler::framework::{
    CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, ScorePlugin, Status,
};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::view::View;
use schedscope_session::{Diagnoser, SessionView};
use schedscope_tui::keymap::{Key, load as keymaps};
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::Shell;
use schedscope_tui::theme::{ColorDepth, Theme};

use FrameInput::{Keys, NewerView, Nothing, ViewWithSameDiagnoser, ViewsAndKeys};
use large::{Scale, manifest, percentile};

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

/// Number of scheduling cycles to run. Cases loop through their views.
const N_VIEWS: usize = 12;
const START: Time = Time::from_secs(1_767_225_600);
/// The frame time target at the 99th percentile.
const TARGET: Duration = Duration::from_millis(4);

/// Extra plugins that, with the seven default Score plugins that apply to these pods, make 25.
const MORE_PLUGINS: [&str; 18] = [
    "Age",
    "Bandwidth",
    "Carbon",
    "Cost",
    "Disk",
    "Energy",
    "Firmware",
    "Heat",
    "Kernel",
    "Latency",
    "Licence",
    "Load",
    "Noise",
    "Numa",
    "Power",
    "Rack",
    "Spot",
    "Tenant",
];

/// A plugin that rejects one node in 500 and scores the others by a hash of their names, so that no rows
/// fold.
#[derive(Debug)]
struct Arbitrary(&'static str);

impl Arbitrary {
    fn number(&self, node: &NodeInfo) -> u32 {
        // This runs 180,000 times in a cycle, so an allocation here would outweigh the scheduler.
        let mut hasher = crc32fast::Hasher::new();
        hasher.update(node.name().as_bytes());
        hasher.update(self.0.as_bytes());
        hasher.finalize()
    }
}

impl Plugin for Arbitrary {
    fn name(&self) -> &'static str {
        self.0
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self)
    }
    fn as_score(&self) -> Option<&dyn ScorePlugin> {
        Some(self)
    }
}

impl FilterPlugin for Arbitrary {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, node: &NodeInfo) -> Status {
        if self.number(node).is_multiple_of(500) {
            Status::unresolvable("node(s) had bad luck")
        } else {
            Status::SUCCESS
        }
    }
}

impl ScorePlugin for Arbitrary {
    fn score(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, node: &NodeInfo) -> Result<i64, Status> {
        Ok(i64::from(self.number(node) % 101))
    }
}

fn session(sandbox: &Sandbox) -> Arc<SessionView> {
    let view = SessionView::new("large".into(), Arc::new(sandbox.scheduler().view()));
    let snapshot = ClusterSnapshot::new(sandbox.scheduler(), Arc::clone(sandbox.inventory()), sandbox.now());
    let diagnoser = Some(Diagnoser::new(snapshot));
    let internals = Some(sandbox.scheduler().internals().into());
    Arc::new(SessionView { elapsed: sandbox.elapsed(), diagnoser, internals, ..view })
}

/// Returns the views of consecutive cycles. The first is of a pod that fits and is scored, the last of a
/// preemption.
fn views(scale: Scale) -> Vec<Arc<SessionView>> {
    let sources = [Source { name: "large".to_owned(), text: manifest(scale) }];
    let (api, _) = SandboxApi::from_manifests(load(&sources).unwrap(), &sources, START).unwrap();
    let gates = FeatureGates::default();
    let mut registry = in_tree_registry();
    for name in MORE_PLUGINS {
        registry.add(PluginDefinition::new(name, move |_, _| Ok(Arbitrary(name)))).unwrap();
    }
    let enabled = MORE_PLUGINS.map(|name| format!("{{name: {name}}}")).join(", ");
    let config = format!(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
         profiles: [{{plugins: {{multiPoint: {{enabled: [{enabled}]}}}}}}]"
    );
    let options = ConfigLoadOptions { gates: &gates, has_plugin: &|name| registry.contains(name) };
    let profiles = SchedulerConfig::load(&config, options).unwrap().profiles;
    let profiles: Vec<Framework> =
        profiles.iter().map(|profile| Framework::new(profile, &registry, &gates).unwrap()).collect();
    let options = SchedulerOptions { percentage_of_nodes_to_score: 100, ..SchedulerOptions::default() };
    let mut sandbox = Sandbox::new(profiles, options, api, START).unwrap();
    let mut views: Vec<_> = (0..N_VIEWS)
        .map(|_| {
            sandbox.step_cycle();
            session(&sandbox)
        })
        .collect();
    let trace = |view: &SessionView| view.scheduler.cycle.clone().unwrap();
    assert!(trace(&views[0]).post_filter.as_ref().unwrap().nominated_node.is_some());
    views.rotate_left(1);
    assert_eq!(trace(&views[0]).score.as_ref().unwrap().scores.plugins.len(), 25);
    views
}

/// Returns a uniquely owned copy of a view, as a session publishes it, so that the console pays for dropping
/// or keeping it.
fn own_copy(view: &SessionView) -> Arc<SessionView> {
    let cycle = view.scheduler.cycle.as_deref().cloned().map(Arc::new);
    Arc::new(SessionView {
        scheduler: Arc::new(View { cycle, ..View::clone(&view.scheduler) }),
        ..view.clone()
    })
}

/// The measurements of one case.
#[derive(Default)]
struct Measurements {
    frame: Vec<Duration>,
    jobs: Vec<Duration>,
    terminal: Vec<Duration>,
    bytes: Vec<usize>,
}

/// A console with its previous and next frame buffers.
struct Console {
    shell: Shell,
    drawn: Buffer,
    next: Buffer,
    out: Vec<u8>,
}

impl Console {
    fn new(view: &Arc<SessionView>, (width, height): (u16, u16)) -> Self {
        let theme = Theme::dark(ColorDepth::TrueColor);
        // Include the cost of computing and highlighting changes.
        let keymap =
            keymaps::with_overrides(keymaps::built_in(), "keys.toml", include_str!("keys.toml")).unwrap();
        let appearance =
            Appearance { keymap, is_motion_reduced: false, ..Appearance::with_theme(theme, false) };
        let mut shell = Shell::new(Arc::clone(view), appearance);
        shell.enable_background_jobs();
        let area = Rect::new(0, 0, width, height);
        Self { shell, drawn: Buffer::empty(area), next: Buffer::empty(area), out: Vec::new() }
    }

    fn text(&self) -> String {
        let rows = self.drawn.content().chunks(self.drawn.area.width.into());
        rows.flat_map(|row| row.iter().map(Cell::symbol).chain(["\n"])).collect()
    }

    fn keys(&mut self, keys: &str) {
        for key in keys.split_whitespace() {
            self.frame(|shell| press(shell, key), &mut Measurements::default());
        }
    }

    /// Draws a frame, runs the jobs that it queued, and redraws until they produce nothing new.
    fn frame(&mut self, action: impl FnOnce(&mut Shell), measured: &mut Measurements) {
        self.draw(action, measured);
        let mut job_time = Duration::ZERO;
        loop {
            let started = Instant::now();
            let jobs = self.shell.take_jobs().into_iter().map(|job| usize::from(job.run()));
            let n_changed: usize = std::thread::spawn(|| jobs.sum()).join().unwrap();
            job_time += started.elapsed();
            if n_changed == 0 {
                return measured.jobs.push(job_time);
            }
            self.draw(|_| {}, measured);
        }
    }

    fn draw(&mut self, action: impl FnOnce(&mut Shell), measured: &mut Measurements) {
        let started = Instant::now();
        action(&mut self.shell);
        self.shell.draw(&mut self.next);
        measured.frame.push(started.elapsed());
        self.out.clear();
        let started = Instant::now();
        let mut backend = CrosstermBackend::new(&mut self.out);
        backend.draw(self.drawn.diff(&self.next).into_iter()).unwrap();
        Backend::flush(&mut backend).unwrap();
        measured.terminal.push(started.elapsed());
        measured.bytes.push(self.out.len());
        std::mem::swap(&mut self.drawn, &mut self.next);
    }
}

/// Presses a key, or types the text after `=`, with `_` for a space.
fn press(shell: &mut Shell, key: &str) {
    match key.strip_prefix('=') {
        Some(text) => shell.on_paste(&text.replace('_', " ")),
        None => shell.on_key(Key::parse(key).unwrap()),
    };
}

/// The cases of one pane or overlay.
struct Group {
    /// What the screen has after the setup keys of each case, so that none measures something else unnoticed.
    shows: &'static str,
    cases: &'static [Case],
}

/// A benchmark case: its setup keys and the input before each frame.
struct Case {
    name: &'static str,
    keys: &'static str,
    input: FrameInput,
}

enum FrameInput {
    /// No input: the frame is redrawn.
    Nothing,
    /// These keys, one per frame.
    Keys(&'static str),
    /// A newer view.
    NewerView,
    /// A newer view with the same diagnoser, which a running session keeps for many views.
    ViewWithSameDiagnoser,
    /// A newer view and one of these keys, alternating.
    ViewsAndKeys(&'static str),
}

const fn case(name: &'static str, keys: &'static str, input: FrameInput) -> Case {
    Case { name, keys, input }
}

const DOWN: FrameInput = Keys("j j pgdn j k");

/// The digits and capital letters are those of keys.toml.
const GROUPS: &[Group] = &[
    Group {
        shows: "activeQ ",
        cases: &[
            case("queues, still", "", Nothing),
            case("queues, moving", "1", DOWN),
            case("queues, newer views", "1", NewerView),
            case("queues, filtered, moving", "/ 9 enter", DOWN),
            case("queues, filtered, newer views", "/ 9 enter", NewerView),
            case("queues, typing a filter", "/", Keys("p e n backspace backspace backspace")),
            case("queues, far down, newer views", "J k", NewerView),
        ],
    },
    Group {
        shows: "cycle 2 ·",
        cases: &[case("cycle, moving", "2", DOWN), case("cycle, newer views", "2", NewerView)],
    },
    Group {
        shows: " · score · ",
        cases: &[
            case("matrix, moving", "3", DOWN),
            case("matrix, newer views", "3", NewerView),
            case("matrix, still", "3", Nothing),
            case("matrix, zoomed, newer views", "3 z", NewerView),
            case("matrix, all rows, moving", "3 }", DOWN),
            case("matrix, filtered, moving", "3 / =zone:zone-3 enter", DOWN),
            case("matrix, filtered, newer views", "3 / =zone:zone-3 enter", NewerView),
            case("matrix, typing a filter", "3 / =label:disk=", Keys("s s d backspace backspace backspace")),
            case("matrix, columns", "3", Keys("right right left")),
            case("matrix, sorting", "3", Keys("S S S S O O")),
            case("matrix, by zone, newer views", "3 S S S", NewerView),
        ],
    },
    Group {
        shows: "matrix · filter",
        cases: &[
            case("matrix verdicts, moving", "3 m }", DOWN),
            case("matrix verdicts, sorting", "3 m }", Keys("S S S S O O")),
            case("matrix verdicts, newer views", "3 m", ViewsAndKeys("m")),
        ],
    },
    Group {
        shows: "scores for ",
        cases: &[
            case("map of a cycle, moving", "3 m m", Keys("right j right k")),
            case("map of a cycle, newer views", "3 m m", NewerView),
        ],
    },
    Group {
        shows: "nodes 50",
        cases: &[
            case("nodes, moving", "5 z", DOWN),
            case("nodes, filtered, moving", "5 / 7 enter", DOWN),
            case("nodes, typing a filter", "5 /", Keys("z o n backspace backspace backspace")),
            case("map, zoomed, still", "5 z", Nothing),
            case("map, zoomed, newer views", "5 z", NewerView),
            case("map of a pod, moving", "j 5 z", Keys("right j right k")),
        ],
    },
    Group { shows: "node-00000", cases: &[case("table of nodes, newer views", "5 m z", NewerView)] },
    Group {
        shows: "pods are Pending",
        cases: &[
            case("overview, newer views", "0", ViewWithSameDiagnoser),
            case("pending, moving", "0", DOWN),
        ],
    },
    Group { shows: "times weight", cases: &[case("details of a cell, still", "3 enter", Nothing)] },
    Group {
        shows: "details · node node-",
        cases: &[case("details of a node, newer views", "5 j j enter", NewerView)],
    },
    Group {
        shows: "NodeResourcesFit at Filter",
        cases: &[case(
            "details of a plugin, newer views",
            ": =describe_plugin_NodeResourcesFit enter",
            NewerView,
        )],
    },
    Group {
        shows: "details · pod default/running",
        cases: &[case(
            "details of a pod, newer views",
            ": =describe_pod_running-000599-checkout-api-8c60fbdb-x2k4q enter",
            NewerView,
        )],
    },
    Group { shows: ", maxSkew ", cases: &[case("details of spread, newer views", "j enter m", NewerView)] },
    Group {
        shows: "CycleState",
        cases: &[case("inspector, moving", "9", DOWN), case("inspector, newer views", "9", NewerView)],
    },
    Group {
        shows: "log · all",
        cases: &[
            case("branches, moving", "4", DOWN),
            case("branches, newer views", "4", NewerView),
            case("log, moving", "7", DOWN),
            case("log, newer views", "7", NewerView),
            case("timeline, moving", "8", DOWN),
            case("timeline, newer views", "8", NewerView),
        ],
    },
    Group {
        shows: "activeQ ",
        cases: &[
            case("finder, opening", "", Keys("ctrl-p esc")),
            case("every pane in turn", "", ViewsAndKeys("0 1 2 3 4 5 6 7 8 9")),
        ],
    },
    Group {
        shows: " find ",
        cases: &[case("finder, typing", "ctrl-p", Keys("r u n 4 9 backspace backspace ctrl-u"))],
    },
    Group {
        shows: "explain default/",
        cases: &[case(
            "command, completing a pod",
            ": =explain_",
            Keys("r 4 9 backspace backspace backspace"),
        )],
    },
    Group { shows: "STEP AND RUN", cases: &[case("help, moving", "?", DOWN)] },
];

/// Opens a console and presses the setup keys of a case.
fn set_up(group: &Group, case: &Case, view: &Arc<SessionView>, size: (u16, u16)) -> Console {
    let mut console = Console::new(view, size);
    console.frame(|_| {}, &mut Measurements::default());
    console.keys(case.keys);
    console.frame(|_| {}, &mut Measurements::default());

    let screen = console.text();
    assert!(screen.contains(group.shows), "{}: no {:?} in\n{screen}", case.name, group.shows);
    console
}

fn measure(case: &Case, mut console: Console, views: &[Arc<SessionView>], n_frames: usize) -> Measurements {
    let mut measured = Measurements::default();
    let nth = |keys: &'static str, i: usize| keys.split(' ').cycle().nth(i).unwrap();
    // Allocate on another thread, as a session does: the allocator reclaims memory on the allocating thread.
    let newer = |i: usize| {
        let view = Arc::clone(&views[(i + 1) % views.len()]);
        std::thread::spawn(move || own_copy(&view)).join().unwrap()
    };
    for i in 0..n_frames {
        let (view, key) = match case.input {
            Nothing => (None, None),
            Keys(keys) => (None, Some(nth(keys, i))),
            ViewWithSameDiagnoser => {
                let diagnoser = views[0].diagnoser.clone();
                (Some(Arc::new(SessionView { diagnoser, ..Arc::unwrap_or_clone(newer(i)) })), None)
            }
            NewerView => (Some(newer(i)), None),
            ViewsAndKeys(_) if i % 2 == 0 => (Some(newer(i / 2)), None),
            ViewsAndKeys(keys) => (None, Some(nth(keys, i / 2))),
        };
        let action = |shell: &mut Shell| match (view, key) {
            (Some(view), _) => shell.on_view(view),
            (None, Some(key)) => press(shell, key),
            (None, None) => {}
        };
        console.frame(action, &mut measured);
    }
    measured
}

fn main() {
    let (scale, filter) = large::arguments();
    let views = views(scale);
    println!(
        "{} nodes, {} pods; all times in microseconds, the target is {} at the 99th percentile",
        scale.n_nodes,
        scale.n_running + scale.n_gated + scale.n_pending,
        TARGET.as_micros()
    );
    println!(
        "{:<34} {:>8}  {:>7} {:>7} {:>7}  {:>8}  {:>8} {:>7} {:>7}  {:>5}",
        "case", "size", "p50", "p99", "most", "jobs p99", "term p99", "B p50", "B most", "MB"
    );
    let mut n_slow = 0;
    let cases = GROUPS.iter().flat_map(|group| group.cases.iter().map(move |case| (group, case)));
    for (group, case) in cases.filter(|(_, case)| case.name.contains(&filter)) {
        for size in [(120, 36), (200, 60)] {
            HEAP.reset_peak_usage();
            let before = HEAP.current_usage();
            let Measurements { mut frame, mut jobs, mut terminal, mut bytes } =
                measure(case, set_up(group, case, &views[0], size), &views, scale.n_frames);
            let p99 = percentile(&mut frame, 99);
            n_slow += usize::from(p99 > TARGET);
            println!(
                "{:<34} {:>8}  {:>7} {:>7} {:>7}  {:>8}  {:>8} {:>7} {:>7}  {:>5}{}",
                case.name,
                format!("{}x{}", size.0, size.1),
                percentile(&mut frame, 50).as_micros(),
                p99.as_micros(),
                percentile(&mut frame, 100).as_micros(),
                percentile(&mut jobs, 99).as_micros(),
                percentile(&mut terminal, 99).as_micros(),
                percentile(&mut bytes, 50),
                percentile(&mut bytes, 100),
                (HEAP.peak_usage() - before).div_ceil(1_000_000),
                if p99 > TARGET { "  slow" } else { "" },
            );
        }
    }
    println!("{n_slow} cases above the target");
}
