//! Tests of what the console shows after a step, with a real scheduler on the sample cluster.

use std::sync::Arc;

use proptest::prelude::*;

use schedscope_analysis::traces;
use schedscope_analysis::traces::{FilterSummary, PodLocation};
use schedscope_api::NamespacedName;
use schedscope_sandbox::edit::{DrainMode, Edit};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::build;
use schedscope_sandbox::{Sandbox, sample};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::view::View;
use schedscope_session::{RunState, SessionCommand, SessionView};
use schedscope_tui::action::Action;
use schedscope_tui::panes::cycle::CyclePane;
use schedscope_tui::panes::matrix::MatrixPane;
use schedscope_tui::panes::{CellKind, PaneId, Subject};
use schedscope_tui::shell::{Shell, ShellEffect};
use schedscope_tui::theme::{ColorDepth, Role, Theme};

use super::console::{dark_shell, draw, press, screen};
use super::fixture;
use super::harness::Screen;

const LARGE: (u16, u16) = (200, 60);

/// Returns the sample cluster after a number of cycles.
pub fn sample_after(n_cycles: usize) -> Sandbox {
    let gates = FeatureGates::parse(&sample::feature_gates("", Default::default())).unwrap();
    let options =
        SchedulerOptions { gates, is_grouping: false, is_tracing: true, ..SchedulerOptions::default() };
    let mut sandbox =
        build(sample::TEXT, None, &Calls::default(), options).with_cycle_time(sample::CYCLE_TIME);
    for _ in 0..n_cycles {
        assert!(sandbox.step_cycle());
    }
    sandbox
}

/// Returns the sample cluster after the first cycle that makes a condition true.
pub fn sample_until(condition: impl Fn(&View) -> bool) -> Sandbox {
    let mut sandbox = sample_after(0);
    while !condition(&sandbox.scheduler().view()) {
        assert!(sandbox.step_cycle());
    }
    sandbox
}

struct Console {
    sandbox: Sandbox,
    shell: Shell,
}

impl Console {
    fn new() -> Self {
        let sandbox = sample_after(0);
        let mut shell = dark_shell(fixture::session(sandbox.scheduler().view()));
        screen(&mut shell, LARGE);
        Self { sandbox, shell }
    }

    fn step(&mut self, run_state: RunState) -> String {
        assert!(self.sandbox.step_cycle());
        let view = SessionView { run_state, ..fixture::session(self.sandbox.scheduler().view()) };
        self.shell.on_view(Arc::new(view));
        screen(&mut self.shell, LARGE)
    }

    fn next_cycle(&mut self) -> String {
        self.step(RunState::Paused)
    }

    fn keys(&mut self, keys: &str) -> String {
        press(&mut self.shell, keys);
        screen(&mut self.shell, LARGE)
    }
}

#[track_caller]
fn assert_has(screen: &str, texts: &[&str]) {
    for text in texts {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
}

/// Returns a line of a pane's contents.
fn line(screen: &mut Screen, index: usize) -> String {
    screen.text().lines().nth(index + 1).unwrap().trim_matches(['│', '|', ' ']).to_owned()
}

#[test]
fn first_ten_cycles_of_the_sample_show_every_queue_a_preemption_and_permit() {
    let views: Vec<_> = (1..=10).map(|n| sample_after(n).scheduler().view()).collect();
    let first = views[0].cycle.as_ref().unwrap();
    assert!(!FilterSummary::of_cycle(first).by_plugin().is_empty());
    assert!(first.selection.as_ref().unwrap().runner_up.is_some());
    assert!(views.iter().all(|view| view.cycle.as_ref().unwrap().number <= 10));
    assert!(views.iter().any(|view| view.unschedulable_pods.iter().any(|row| row.gated_by.is_none())));
    assert!(views.iter().any(|view| view.backoff_q.iter().any(|row| row.nominated_node.is_some())));
    assert!(views.iter().any(|view| view.waiting.len() == 2));
}

#[test]
fn pipeline_marks_each_phase_without_color_at_every_width() {
    let mut sandbox = sample_after(0);
    for phase in ["Pop", "PreFilter", "Filter", "PreScore", "Score", "Select", "Assume", "Reserve", "Permit"]
    {
        sandbox.step_phase();
        let view = sandbox.scheduler().view();
        for width in 24..=130 {
            let mut screen = Screen::new(CyclePane::new(), view.clone(), width, 4).ascii();
            let pipeline = line(&mut screen, 0);
            assert!(pipeline.contains(&format!("[{phase}]")), "{width} columns: {pipeline}");
            assert!(
                pipeline.ends_with("PostBind") || pipeline.ends_with(" ~"),
                "{width} columns: {pipeline}"
            );
        }
    }
}

#[test]
fn pipeline_omits_arrows_and_then_distant_phases() {
    let mut sandbox = sample_after(0);
    for _ in 0..5 {
        sandbox.step_phase();
    }
    let pipeline = |width| line(&mut Screen::new(CyclePane::new(), sandbox.scheduler().view(), width, 8), 0);
    assert_eq!(pipeline(80), "Pop PreFilter Filter PreScore [Score] Select Assume Reserve Permit …");
    assert_eq!(pipeline(40), "… [Score] Select Assume Reserve …");
    assert!(pipeline(120).ends_with("Permit │ binding cycle: PreBind Bind PostBind"));
    assert!(pipeline(140).starts_with("Pop › PreFilter › Filter › PreScore › [Score] › Select › "));
}

#[test]
fn pipeline_of_an_unschedulable_pod_ends_with_post_filter() {
    let mut screen = Screen::new(CyclePane::new(), sample_after(3).scheduler().view(), 80, 8);
    assert_eq!(line(&mut screen, 0), "Pop PreFilter Filter [PostFilter]");
    assert!(line(&mut screen, 1).starts_with("none of 12 nodes fits"));
}

#[test]
fn victims_are_visible_in_a_short_pane() {
    let mut screen = Screen::new(CyclePane::new(), sample_after(6).scheduler().view(), 80, 9);
    assert!(line(&mut screen, 1).starts_with("nominated to a-3, preempting batch/nightly-1"));
    assert_has(&screen.text(), &["★ a-3", "batch/nightly-1  prio 100"]);
}

#[test]
fn scores_and_rejected_nodes_share_the_matrix() {
    let mut screen = Screen::new(MatrixPane::new(), sample_after(1).scheduler().view(), 80, 16);
    assert!(line(&mut screen, 0).starts_with("Score: c-2 wins"));
    assert_has(&screen.text(), &["★ c-2", "Filter: 7 of 12 fit", "untolerated taint"]);
    screen.act(&[Action::NextMode]);
    assert!(line(&mut screen, 0).starts_with("Filter: 7 of 12 fit"));
}

#[test]
fn at_80x24_score_shows_all_seven_nodes_and_each_verdict_once() {
    let Console { mut sandbox, mut shell } = Console::new();
    let mut step = || {
        sandbox.step_phase();
        shell.on_view(Arc::new(fixture::session(sandbox.scheduler().view())));
        screen(&mut shell, (80, 24))
    };
    let [_, _, filter, _, score] = [(); 5].map(|()| step());
    assert_has(&filter, &["[Filter]", "taint control-plane", "untolerated taint dedicated=db"]);
    let scored = sandbox.scheduler().view().cycle.unwrap().score.as_ref().unwrap().nodes.clone();
    assert_eq!(scored.len(), 7);
    for node in scored {
        assert_has(&score, &[&format!("│  {node}  ")]);
    }
    assert_eq!(score.matches("leads with").count(), 1, "{score}");
}

#[test]
fn at_80x24_the_verdict_of_a_preemption_is_complete_above_the_map() {
    let mut console = Console::new();
    (0..6).for_each(|_| drop(console.next_cycle()));
    let text = screen(&mut console.shell, (80, 24));
    assert_has(
        &text,
        &["nominated to a-3", "2 Insufficient cpu, 1 ", "│ cordoned", "preemption for shop/checkout-3"],
    );
}

#[test]
fn columns_that_treat_all_nodes_alike_are_folded_until_they_are_unfolded() {
    let mut screen = Screen::new(MatrixPane::new(), sample_after(1).scheduler().view(), 250, 30);
    let folded = screen.text();
    assert!(!folded.contains("DynamicResources") && !folded.contains("NodeName"), "{folded}");
    assert_has(&folded, &["NodeAffinity", "NodeUnschedulable", "rejected no node"]);
    screen.act(&[Action::UnfoldAll]);
    assert_has(&screen.text(), &["DynamicResources", "Name"]);
}

#[test]
fn post_filter_omits_a_plugin_that_does_not_apply_to_the_pod() {
    let text = Screen::new(CyclePane::new(), sample_after(3).scheduler().view(), 200, 40).text();
    assert!(text.contains("DefaultPreemption") && !text.contains("deallocate"), "{text}");
}

#[test]
fn clicking_a_rejected_node_selects_its_verdict() {
    let mut screen = Screen::new(MatrixPane::new(), sample_after(1).scheduler().view(), 100, 24);
    let y = screen.text().lines().position(|line| line.contains(" b-4 ")).unwrap();
    screen.click(4, u16::try_from(y).unwrap());
    let cell =
        Subject::Cell { node: "b-4".into(), plugin: "NodeUnschedulable".into(), kind: CellKind::Filter };
    assert_eq!(screen.subject(), Some(cell));
}

#[test]
fn details_follow_the_cycle() {
    let mut console = Console::new();
    assert_has(&console.next_cycle(), &["details · cycle 1", "score margin by plugin"]);
    for number in 2..=5 {
        assert_has(&console.next_cycle(), &[&format!("details · cycle {number}")]);
    }
}

#[test]
fn after_a_step_keys_apply_to_the_stepped_pod_until_the_cursor_moves() {
    let mut console = Console::new();
    for _ in 0..5 {
        console.next_cycle();
        let stepped = console.sandbox.scheduler().view().cycle.unwrap().pod_key();
        assert_eq!(console.shell.selected(), Some(&Subject::Pod(stepped)));
    }
    let mut console = Console::new();
    console.next_cycle();
    assert_has(&console.keys("x"), &["details · explain shop/search-3"]);
    assert_has(&console.keys("esc :show_queues x"), &["details · explain shop/web-5"]);
}

/// Returns the words on the highlighted row of the focused pane, without namespaces.
pub fn highlighted_words(shell: &mut Shell) -> Vec<String> {
    let selection = Theme::dark(ColorDepth::TrueColor).style(Role::Selection).bg;
    let buf = draw(shell, LARGE);
    let cells = buf.content().iter().map(|cell| if Some(cell.bg) == selection { cell.symbol() } else { " " });
    cells
        .collect::<String>()
        .split([' ', '/', ':'])
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    #[ignore = "slow"]
    fn a_key_that_deletes_names_its_target_which_is_the_highlighted_row(
        keys in proptest::collection::vec(
            proptest::sample::select(["n", ":show_queues", ":show_cycle", ":show_matrix", ":show_queues", ":show_nodes", ":show_details", ":show_timeline", "j", "k", "g", "G", "m", "esc"].as_slice()),
            1..16,
        ),
    ) {
        let mut console = Console::new();
        for key in keys {
            let shown = if key == "n" { console.next_cycle() } else { console.keys(key) };
            let words = highlighted_words(&mut console.shell);
            let prompt = console.keys("ctrl-d");
            if !console.shell.has_overlay() {
                continue;
            }
            let (target, name) = match press(&mut console.shell, "y").as_slice() {
                [ShellEffect::Session(SessionCommand::Edit(Edit::DeletePod(pod)))] => (format!("pod {pod}"), pod.name.clone()),
                [ShellEffect::Session(SessionCommand::Edit(Edit::DeleteNode(node)))] => (format!("node {node}"), node.clone()),
                other => panic!("{other:?}"),
            };
            assert_has(&prompt, &[&format!("Delete {target}?")]);
            let view = console.sandbox.scheduler().view();
            let is_stepped = view.cycle.as_ref().is_some_and(|cycle| cycle.pod_key().name == name);
            let has_pod = words.iter().any(|word| view.pods.keys().any(|pod| *pod.name == **word));
            let has_node = words.iter().any(|word| view.nodes.iter().any(|node| **node.name() == **word));
            let is_right = match console.shell.focused() {
                _ if has_pod || has_node => words.iter().any(|word| **word == *name),
                PaneId::Queues | PaneId::Cycle => is_stepped,
                // A cell of the map, a group of equal nodes and a page have no name on a highlighted row.
                PaneId::Nodes | PaneId::Matrix => target.starts_with("node ") && shown.contains(&*name),
                PaneId::Details => shown.contains(&*name),
                _ => false,
            };
            assert!(is_right, "{target} is not highlighted in\n{shown}");
        }
    }
}

#[test]
fn keys_cordon_uncordon_and_drain_the_selected_node() {
    let mut console = Console::new();
    let mut edit = |keys: &str| match press(&mut console.shell, keys).as_slice() {
        [ShellEffect::Session(SessionCommand::Edit(edit))] => edit.clone(),
        other => panic!("{keys}: {other:?}"),
    };
    assert_eq!(edit(":describe_node/a-1 u y"), Edit::Cordon("a-1".into()));
    assert_eq!(edit("r y"), Edit::Drain { nodes: "a-1".into(), mode: DrainMode::Default });
    assert_eq!(edit(":describe_node/b-4 u y"), Edit::Uncordon("b-4".into()));
}

#[test]
fn the_palette_omits_commands_that_do_not_apply() {
    let mut console = Console::new();
    assert!(!console.keys(": a r").contains("Enable writes"));
    assert_has(&console.keys("m enter"), &["requires a live cluster"]);
    assert_has(&console.keys(": s p"), &["wall-clock speed"]);
}

#[test]
fn details_keep_what_the_user_selected_until_esc() {
    let mut console = Console::new();
    console.next_cycle();
    assert_has(&console.keys("j j j"), &["details · pod db/redis-1"]);
    assert_has(&console.next_cycle(), &["details · pod db/redis-1"]);
    assert_has(&console.keys("esc"), &["details · cycle 2"]);
}

#[test]
fn details_return_to_the_cycle_when_the_selected_pod_leaves_the_queues() {
    let mut console = Console::new();
    console.keys("j");
    assert_has(&console.next_cycle(), &["details · pod shop/web-5"]);
    assert_has(&console.next_cycle(), &["details · cycle 2"]);
}

#[test]
fn running_does_not_take_the_details_from_the_focused_pane() {
    assert_has(&Console::new().step(RunState::Running), &["details · pod "]);
}

#[test]
fn commands_in_the_cycle_and_details_panes_apply_to_the_pod_of_the_cycle() {
    for key in [":show_cycle", ":show_details"] {
        let mut console = Console::new();
        console.next_cycle();
        assert_has(&console.keys(key), &["details · cycle 1"]);
        assert_eq!(console.shell.selected(), Some(&Subject::Pod(NamespacedName::new("shop", "search-3"))));
    }
}

#[test]
fn first_key_dismisses_the_welcome_and_still_acts() {
    let mut shell = Console::new().shell;
    shell.show_welcome();
    let first = screen(&mut shell, (80, 24));
    let welcome: Vec<&str> = first.lines().skip(1).take(5).collect();
    assert!(welcome[0].contains("Welcome") && welcome[4].contains("schedscope learn"), "{first}");
    assert!(welcome.iter().all(|line| line.ends_with('.')), "{first}");
    assert_has(&first, &["Press n to", "shop/search-3"]);
    assert!(matches!(press(&mut shell, "n").as_slice(), [ShellEffect::Session(_)]));
    assert!(!screen(&mut shell, (80, 24)).contains("Welcome"));
}

#[test]
fn phases_are_named_once_and_the_binding_cycle_is_marked() {
    let text = Screen::new(CyclePane::new(), sample_after(1).scheduler().view(), 80, 20).text();
    let position = |part: &str| text.find(part).unwrap_or_else(|| panic!("no {part} in\n{text}"));

    assert_eq!(text.matches("Assume").count(), 1, "{text}");
    assert!(
        position("Permit") < position("binding cycle") && position("binding cycle") < position("PreBind")
    );
}

#[test]
fn filter_plugin_that_no_node_reached_has_no_check_mark() {
    // Its nodeSelector matches no node, and NodeAffinity runs before NodeResourcesFit.
    let sandbox =
        sample_until(|view| view.cycle.as_ref().is_some_and(|it| &*it.pod_key().name == "postgres-2"));
    let text = Screen::new(CyclePane::new(), sandbox.scheduler().view(), 100, 60).text();

    let (_, filter) = text.split_once("0 of 12 fit").unwrap();
    let row = filter.lines().find(|line| line.contains("NodeResourcesFit")).unwrap();
    assert!(row.contains("not reached") && !row.contains('✓'), "{text}");
}

#[test]
fn pod_is_still_pending_while_it_is_in_a_cycle() {
    let mut sandbox = sample_after(0);
    let status = |sandbox: &Sandbox| {
        let text = screen(&mut dark_shell(fixture::session(sandbox.scheduler().view())), LARGE);
        text.split_once("pending ").unwrap().1.split(' ').next().unwrap().to_owned()
    };

    let before = status(&sandbox);
    sandbox.step_phase();
    assert_eq!(status(&sandbox), before);
}

#[test]
fn first_ten_cycles_of_the_sample_show_scores_a_rejection_a_wait_and_a_whole_preemption() {
    let views: Vec<View> = (1..=10).map(|n| sample_after(n).scheduler().view()).collect();
    let n_scored =
        views.iter().filter(|view| view.cycle.as_ref().is_some_and(|it| it.score.is_some())).count();
    assert!(n_scored >= 3, "{n_scored}");
    assert!(views.iter().any(|view| !view.waiting.is_empty()));

    let preemptor = NamespacedName::new("shop", "checkout-3");
    let mut places: Vec<&str> = (views.iter())
        .map(|view| match traces::locate_pod(view, &preemptor) {
            Some(PodLocation::Active(..)) => "activeQ",
            Some(PodLocation::Unschedulable(_)) => "unschedulablePods",
            Some(PodLocation::Backoff(_)) => "backoffQ",
            Some(PodLocation::Assigned(..)) => "bound",
            _ => "elsewhere",
        })
        .collect();
    places.dedup();
    assert_eq!(places, ["activeQ", "unschedulablePods", "backoffQ", "activeQ", "bound"]);
}

#[test]
fn phases_take_as_long_as_whole_cycles() {
    let mut by_phase = sample_after(0);
    while by_phase.scheduler().counts().cycles <= 10 {
        assert!(by_phase.step_phase());
    }
    assert_eq!(by_phase.elapsed().as_millis(), sample_after(10).elapsed().as_millis());
}

#[test]
fn small_queue_follows_a_waiting_pod_and_its_cycle_says_that_the_gang_is_split() {
    let mut console = Console::new();
    screen(&mut console.shell, (80, 24));
    while console.sandbox.scheduler().view().waiting.is_empty() {
        assert!(console.sandbox.step_cycle());
        console.shell.on_view(Arc::new(fixture::session(console.sandbox.scheduler().view())));
        screen(&mut console.shell, (80, 24));
    }

    let text = screen(&mut console.shell, (80, 24));
    assert!(text.contains("Permit on a-4") && text.contains("a whole gang one cycle"), "{text}");
}
