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
#![expect(clippy::unwrap_used, reason = "a benchmark may end at once")]

mod large;

use std::sync::Arc;
use std::time::{Duration, Instant};

use peak_alloc::PeakAlloc;
use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::Buffer;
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
        crc32fast::hash(format!("{}{}", node.name(), self.0).as_bytes())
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
    Arc::new(SessionView { elapsed: sandbox.elapsed(), diagnoser, ..view })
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

/// A benchmark case: its setup keys and the input before each frame.
struct Case {
    name: String,
    keys: &'static str,
    input: FrameInput,
}

enum FrameInput {
    /// No input: the frame is redrawn.
    Nothing,
    /// These keys, one per frame.
    Keys(&'static str),
    /// A newer view.
    View,
    /// A newer view and one of these keys, alternating.
    ViewsAndKeys(&'static str),
}

fn cases() -> Vec<Case> {
    const DOWN: FrameInput = FrameInput::Keys("j j pgdn j k");
    let case = |name: &str, keys, input| Case { name: name.to_owned(), keys, input };
    let mut cases = vec![
        case("queues, still", "", FrameInput::Nothing),
        case("queues, filtered, moving", "/ 9 enter", DOWN),
        case("queues, filtered, newer views", "/ 9 enter", FrameInput::View),
        case("queues, typing a filter", "/", FrameInput::Keys("p e n backspace backspace backspace")),
        case("queues, far down, newer views", "J k", FrameInput::View),
        case("matrix, still", "3", FrameInput::Nothing),
        case("matrix, zoomed, newer views", "3 z", FrameInput::View),
        case("matrix, all rows, moving", "3 }", DOWN),
        case("matrix, filtered, moving", "3 / =zone:zone-3 enter", DOWN),
        case("matrix, filtered, newer views", "3 / =zone:zone-3 enter", FrameInput::View),
        case(
            "matrix, typing a filter",
            "3 / =label:disk=",
            FrameInput::Keys("s s d backspace backspace backspace"),
        ),
        case("matrix, columns", "3", FrameInput::Keys("right right left")),
        case("matrix, sorting", "3", FrameInput::Keys("S S S S O O")),
        case("matrix, by zone, newer views", "3 S S S", FrameInput::View),
        case("matrix verdicts, moving", "3 m }", DOWN),
        case("matrix verdicts, sorting", "3 m }", FrameInput::Keys("S S S S O O")),
        case("matrix verdicts, newer views", "3 m", FrameInput::ViewsAndKeys("m")),
        case("nodes, filtered, moving", "5 / 7 enter", DOWN),
        case("nodes, typing a filter", "5 /", FrameInput::Keys("z o n backspace backspace backspace")),
        case("map, zoomed, still", "5 z", FrameInput::Nothing),
        case("map, zoomed, newer views", "5 z", FrameInput::View),
        case("map of a pod, moving", "j 5 z", FrameInput::Keys("right j right k")),
        case("table of nodes, newer views", "5 m z", FrameInput::View),
        case("details of a cell, still", "3 enter", FrameInput::Nothing),
        case("details of a node, newer views", "5 j j enter", FrameInput::View),
        case(
            "details of a plugin, newer views",
            ": =describe_plugin_NodeResourcesFit enter",
            FrameInput::View,
        ),
        case(
            "details of a pod, newer views",
            ": =describe_pod_running-004999-checkout-api-24366b47-x2k4q enter",
            FrameInput::View,
        ),
        case("details of spread, newer views", "j enter m", FrameInput::View),
        case("finder, opening", "", FrameInput::Keys("ctrl-p esc")),
        case("finder, typing", "ctrl-p", FrameInput::Keys("r u n 4 9 backspace backspace ctrl-u")),
        case(
            "command, completing a pod",
            ": =explain_",
            FrameInput::Keys("r 4 9 backspace backspace backspace"),
        ),
        case("help, moving", "?", DOWN),
        case("every pane by turns", "", FrameInput::ViewsAndKeys("0 1 2 3 4 5 6 7 8 9")),
        // Each newer view would run the report of the Pending pods, so the cases of the map that have one are zoomed.
        case("pending, moving", "0", DOWN),
    ];
    let panes = [
        ("queues", "1"),
        ("cycle", "2"),
        ("matrix", "3"),
        ("branches", "4"),
        ("nodes", "5 z"),
        ("log", "7"),
        ("timeline", "8"),
    ];
    cases.extend(panes.map(|(pane, key)| case(&format!("{pane}, moving"), key, DOWN)));
    cases.extend(panes.map(|(pane, key)| case(&format!("{pane}, newer views"), key, FrameInput::View)));
    cases
}

fn measure(case: &Case, views: &[Arc<SessionView>], size: (u16, u16), n_frames: usize) -> Measurements {
    let mut console = Console::new(&views[0], size);
    console.frame(|_| {}, &mut Measurements::default());
    console.keys(case.keys);
    console.frame(|_| {}, &mut Measurements::default());
    let mut measured = Measurements::default();
    let nth = |keys: &'static str, i: usize| keys.split(' ').cycle().nth(i).unwrap();
    // Allocate on another thread, as a session does: the allocator reclaims memory on the allocating thread.
    let newer = |i: usize| {
        let view = Arc::clone(&views[(i + 1) % views.len()]);
        std::thread::spawn(move || own_copy(&view)).join().unwrap()
    };
    for i in 0..n_frames {
        let (view, key) = match case.input {
            FrameInput::Nothing => (None, None),
            FrameInput::Keys(keys) => (None, Some(nth(keys, i))),
            FrameInput::View => (Some(newer(i)), None),
            FrameInput::ViewsAndKeys(_) if i % 2 == 0 => (Some(newer(i / 2)), None),
            FrameInput::ViewsAndKeys(keys) => (None, Some(nth(keys, i / 2))),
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
    for case in cases().iter().filter(|case| case.name.contains(&filter)) {
        for size in [(120, 36), (200, 60)] {
            HEAP.reset_peak_usage();
            let before = HEAP.current_usage();
            let Measurements { mut frame, mut jobs, mut terminal, mut bytes } =
                measure(case, &views, size, scale.n_frames);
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
