//! Tests for the pending pane, which is the first screen for a dump.

use std::path::Path;
use std::sync::Arc;

use schedscope_analysis::Analysis as _;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::diagnosis::diagnose;
use schedscope_analysis::pending::{PendingQuery, PendingReason};
use schedscope_api::inventory::{Coverage, Inventory, PendingPod};
use schedscope_api::manifest::{Source, load};
use schedscope_api::summary::LoadSummary;
use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_debugger::StepSize;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{Advance, Backend as _, LoadMessages, RunCommand, SandboxBackend, SessionCommand};
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::shell::{MouseInput, Shell, ShellEffect};

use super::console::{dark_shell, press, screen, snapshot, type_text};

const SMALL: (u16, u16) = (80, 24);
/// The time of the dump, which is long after the start of simulated time.
const CAPTURED: Time = Time::from_secs(1_800_000_000);

fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

/// Returns a session on a dump with one node. The first pod is 15 hours old, and each further one an hour younger.
fn dump(pods: &[(&str, &str, &str)]) -> SandboxBackend {
    dump_with_ages_in(3_600, pods)
}

/// Like `dump`, with this number of seconds in place of an hour.
fn dump_with_ages_in(unit: u64, pods: &[(&str, &str, &str)]) -> SandboxBackend {
    let manifest: String = pods.iter().map(|(name, cpu, spec)| pod(name, cpu, "", spec)).collect();
    let pending = pods.iter().zip(0..).map(|((name, ..), n)| {
        let created = Some(Time::from_secs(1_800_000_000 - (15 - n % 12) * unit));
        (
            key(name),
            PendingPod {
                has_kubelet_status: true,
                uid: "".into(),
                node: "".into(),
                created,
                container: None,
            },
        )
    });
    let inventory = Inventory {
        is_snapshot: true,
        captured_at: Some(CAPTURED),
        pending_pods: pending.collect(),
        kinds: ["Node", "Pod"].map(|kind| (kind.into(), Coverage::Listed)).into(),
        ..Inventory::default()
    };
    SandboxBackend::new(sandbox(&(node("a", "4") + &manifest)).with_inventory(inventory))
}

fn three_pods() -> SandboxBackend {
    dump(&[
        ("huge", "40", ""),
        ("picky", "1", ", nodeSelector: {disk: ssd}"),
        ("gated", "1", ", schedulingGates: [{name: example.com/quota}]"),
    ])
}

fn open(backend: &mut SandboxBackend) -> Shell {
    let mut shell = dark_shell(backend.view(0));
    screen(&mut shell, SMALL);
    shell
}

/// Returns the words on the screen, without frames and line breaks.
fn words(shell: &mut Shell, size: (u16, u16)) -> String {
    let text = screen(shell, size).replace(['│', '┃'], " ");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_dump_opens_on_the_table_and_handwritten_manifests_on_the_queues() {
    let mut shell = open(&mut three_pods());
    assert_eq!((shell.focused(), shell.selected()), (PaneId::Pending, Some(&Subject::Pod(key("huge")))));
    for (name, size) in [("80x24", SMALL), ("120x36", (120, 36))] {
        snapshot(format!("pending_{name}"), &screen(&mut shell, size));
    }
    let mut manifests = SandboxBackend::new(sandbox(&(node("a", "4") + &pod("huge", "40", "", ""))));
    let mut shell = open(&mut manifests);
    assert_eq!(shell.focused(), PaneId::Queues);
    press(&mut shell, "1");
    assert!(words(&mut shell, SMALL).contains("default pod/huge 1 of 1 0s"));
}

#[test]
fn the_overview_previews_the_selected_row_without_a_key() {
    let mut shell = open(&mut three_pods());
    for (keys, pod) in [("", "default/huge"), ("j", "default/picky")] {
        press(&mut shell, keys);
        let words = words(&mut shell, (120, 36));
        let parts = [format!("rejects {pod}"), format!("details · pod {pod}")];
        assert!(parts.iter().all(|part| words.contains(part)), "{words}");
    }
}

#[test]
fn a_cause_is_complete_at_every_width() {
    let mut shell = open(&mut three_pods());
    for width in (40..=200).step_by(8) {
        let words = words(&mut shell, (width, 30));
        let row = "default pod/huge 1 of 1 15h Insufficient cpu: requests 40, node a has 4";
        assert!(words.contains(row), "{width}: {words}");
    }
}

#[test]
fn ages_are_those_of_the_dump_plus_the_simulated_time() {
    let mut backend = three_pods();
    backend.command(RunCommand::Advance(Advance::By(Duration::from_secs(2 * 3_600))));
    let words = words(&mut open(&mut backend), SMALL);
    assert!(words.contains("pod/huge 1 of 1 17h") && words.contains("pod/picky 1 of 1 16h"), "{words}");
}

#[test]
fn enter_shows_the_evidence_on_the_whole_screen_and_escape_returns() {
    let mut shell = open(&mut three_pods());
    press(&mut shell, "j enter");
    let page = words(&mut shell, (200, 60));
    assert!(page.contains("pod default/picky") && page.contains("NodeAffinity"), "{page}");
    assert!(!page.contains("default/huge"), "{page}");
    press(&mut shell, "esc");
    assert_eq!((shell.focused(), shell.selected()), (PaneId::Pending, Some(&Subject::Pod(key("picky")))));
}

#[test]
fn the_page_of_a_pod_that_fits_only_alone_starts_with_the_cause_of_its_row() {
    let manifest = node("a", "4") + &pod("first", "3", "", "") + &pod("second", "3", "", "");
    let mut shell = open(&mut SandboxBackend::new(sandbox(&manifest)));
    press(&mut shell, "1");
    screen(&mut shell, SMALL);
    press(&mut shell, "enter");
    let page = screen(&mut shell, SMALL);
    let first_line = page.lines().skip_while(|line| !line.contains("pod default/")).nth(1).unwrap();
    assert!(
        first_line.contains("Once the Pending pods ahead of it are scheduled: Insufficient cpu"),
        "{page}"
    );
    assert!(page.lines().last().unwrap().contains("n schedule default/second"), "{page}");
}

#[test]
fn the_step_keys_apply_to_the_selected_pod_and_show_its_cycle() {
    for (keys, step) in [("j n", StepSize::Cycle), ("j s", StepSize::Phase), ("j enter s", StepSize::Phase)] {
        let mut shell = open(&mut three_pods());
        assert_eq!(
            press(&mut shell, keys),
            [ShellEffect::Session(SessionCommand::StepPod(key("picky"), step))]
        );
        assert_eq!(shell.focused(), PaneId::Cycle);
    }
}

#[test]
fn the_table_stays_open_for_a_pod_that_has_no_cycle() {
    let mut backend = three_pods();
    let mut shell = open(&mut backend);
    for effect in press(&mut shell, "G n") {
        let ShellEffect::Session(command) = effect else { panic!("{effect:?}") };
        backend.command(command);
    }
    shell.on_view(Arc::new(backend.view(1)));
    assert_eq!(shell.focused(), PaneId::Pending);
    assert!(words(&mut shell, (120, 36)).contains("default/gated is gated by SchedulingGates"));
}

#[test]
fn the_table_follows_the_cluster_and_keeps_the_selected_workload() {
    let mut backend = three_pods();
    let mut shell = open(&mut backend);
    press(&mut shell, "j");
    backend.command(Edit::DeletePod(key("huge")));
    backend.command(Edit::Label { node: "a".into(), label: "disk=ssd".to_owned() });
    shell.on_view(Arc::new(backend.view(2)));
    let words = words(&mut shell, SMALL);
    assert!(words.contains("2 pods are Pending") && !words.contains("matches no node"), "{words}");
    assert_eq!(shell.selected(), Some(&Subject::Pod(key("picky"))));
}

#[test]
fn no_key_acts_on_a_pod_that_the_filter_hides() {
    let mut shell = open(&mut three_pods());
    press(&mut shell, "/");
    type_text(&mut shell, "nodeselector");
    press(&mut shell, "enter");
    assert!(words(&mut shell, SMALL).contains("1 of 3 match"));
    assert_eq!(shell.selected(), Some(&Subject::Pod(key("picky"))));
    press(&mut shell, "/");
    type_text(&mut shell, "nothing");
    press(&mut shell, "enter");
    assert_eq!(press(&mut shell, "n f x e"), []);
    assert_eq!((shell.focused(), shell.selected()), (PaneId::Pending, None));
}

#[test]
fn workloads_that_simply_fit_are_one_row_until_it_is_opened_or_a_filter_is_set() {
    let pods = [("huge", "40", ""), ("small-1", "1", ""), ("small-2", "1", ""), ("small-3", "1", "")];
    // Pods that fit and have waited for hours show that the scheduler is down.
    let mut shell = open(&mut dump_with_ages_in(1, &pods));
    let folded = words(&mut shell, (120, 36));
    assert!(folded.contains("3 workloads 3 of 3") && !folded.contains("pod/small"), "{folded}");
    assert_eq!(press(&mut shell, "j n f"), []);
    press(&mut shell, "enter");
    assert_eq!(words(&mut shell, (120, 36)).matches("pod/small").count(), 3);
    press(&mut shell, "h / l - 2 enter");
    screen(&mut shell, SMALL);
    assert_eq!(shell.selected(), Some(&Subject::Pod(key("small-2"))));
}

#[test]
fn a_long_table_scrolls_to_the_selection_and_a_click_selects_a_row() {
    let names: Vec<String> = (10..40).map(|n| format!("pod-{n}")).collect();
    let pods: Vec<_> = names.iter().map(|name| (name.as_str(), "40", "")).collect();
    let mut shell = open(&mut dump(&pods));
    press(&mut shell, "G");
    let text = screen(&mut shell, SMALL);
    // The youngest pod comes last.
    assert!(text.contains("-30 of 30") && text.contains("pod/pod-33"), "{text}");
    let y = text.lines().position(|line| line.contains("pod/pod-21")).unwrap();
    shell.on_mouse(MouseInput::Click, 20, u16::try_from(y).unwrap());
    assert_eq!(shell.selected(), Some(&Subject::Pod(key("pod-21"))));
}

#[test]
fn hidden_rows_are_counted_and_get_the_lines_of_the_footnote_and_those_that_the_map_leaves() {
    // Twelve bars do not fit, and twelve cells are one line.
    let nodes: String = (0..12).map(|n| node(&format!("node-{n}"), "4")).collect();
    let pods: String = (10..40).map(|n| pod(&format!("big-{n}"), "40", "", "")).collect();
    let mut backend = SandboxBackend::new(sandbox(&(nodes + &pods)));
    let summary = LoadSummary { source: "a.yaml".into(), ..LoadSummary::default() };
    backend.set_load_messages(Some(LoadMessages { summary, notes: Vec::new() }));
    let mut shell = open(&mut backend);
    press(&mut shell, "1");
    let text = screen(&mut shell, (80, 30));
    let line_of = |part: &str| text.lines().position(|line| line.contains(part)).unwrap();
    assert!(line_of("╰─") - line_of("├ nodes") <= 5 && !text.contains("│ Loaded"), "{text}");
    let (_, title) = text.split_once("rows 1-").unwrap();
    let n_shown: usize = title.split(' ').next().unwrap().parse().unwrap();
    assert!(title.contains(&format!(" of 30, {} hidden", 30 - n_shown)), "{text}");
}

#[test]
fn an_empty_table_differs_from_an_unknown_one() {
    let empty = words(&mut open(&mut dump(&[])), SMALL);
    assert!(empty.contains("No pod is Pending.") && empty.contains("├ nodes 1"), "{empty}");
    let kinds = [("Pod".into(), Coverage::Forbidden)].into();
    let inventory = Inventory { is_snapshot: true, kinds, ..Inventory::default() };
    let mut forbidden = SandboxBackend::new(sandbox(&node("a", "4")).with_inventory(inventory));
    let unknown = words(&mut open(&mut forbidden), SMALL);
    assert!(unknown.contains("The pods are unknown") && !unknown.contains("No pod is Pending"), "{unknown}");
}

#[test]
fn many_pending_pods_are_diagnosed_outside_the_frame() {
    let nodes: String = (0..60).map(|n| node(&format!("node-{n}"), "1")).collect();
    let pods: String = (0..50).map(|n| pod(&format!("pod-{n}"), "2", "", "")).collect();
    let mut shell = dark_shell(SandboxBackend::new(sandbox(&(nodes + &pods))).view(0));
    shell.enable_background_jobs();
    assert_eq!(press(&mut shell, "1 j n"), []);
    assert!(words(&mut shell, SMALL).contains("Diagnosing the Pending pods"));
    shell.take_jobs().into_iter().for_each(|job| _ = job.run());
    assert!(words(&mut shell, SMALL).contains("50 pods are Pending."));
}

#[test]
fn the_first_rows_of_a_large_cluster_appear_before_its_report() {
    let nodes: String = (0..700).map(|n| node(&format!("node-{n}"), "1")).collect();
    let pods: String = (0..720).map(|n| pod(&format!("pod-{n:03}"), "2", "", "")).collect();
    let mut shell = dark_shell(SandboxBackend::new(sandbox(&(nodes + &pods))).view(0));
    shell.enable_background_jobs();
    press(&mut shell, "1");
    screen(&mut shell, SMALL);

    // The first job of the pane is the whole report.
    let mut jobs = shell.take_jobs().into_iter();
    let report = jobs.next().unwrap();
    jobs.for_each(|job| _ = job.run());
    let early = words(&mut shell, SMALL);
    assert!(early.contains("These have waited longest") && early.contains("pod-000"), "{early}");
    assert!(!early.contains("pods are Pending"), "{early}");

    report.run();
    let whole = words(&mut shell, SMALL);
    assert!(whole.contains("720 pods are Pending.") && whole.contains("rows 1-"), "{whole}");
}

#[test]
fn the_load_summary_does_not_displace_the_keys() {
    let mut backend = three_pods();
    let summary =
        LoadSummary { source: "a.yaml".into(), nodes: 1, pods: 3, pending: 3, ..LoadSummary::default() };
    backend.set_load_messages(Some(LoadMessages { summary, notes: Vec::new() }));
    let text = screen(&mut open(&mut backend), SMALL);
    assert!(text.contains("Loaded 1 node, 3 pods (3 pending) from a.yaml"), "{text}");
    let footer = text.lines().last().unwrap();
    assert!(
        ["s step it", "enter cause", "f fix", "e edit"].iter().all(|hint| footer.contains(hint)),
        "{text}"
    );
}

fn fixture(file: &Path) -> Sandbox {
    let text = std::fs::read_to_string(file).unwrap();
    let loaded = load(&[Source { name: "test".to_owned(), text: text.clone() }]).unwrap();
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, true);
    sandbox(&text).with_inventory(loaded.inventory).with_controllers(Controllers::new(1).with_input(input))
}

#[test]
#[ignore = "slow"]
fn table_and_details_agree_with_pending_and_explain_on_every_fixture() {
    /// No cause is wrapped at this size.
    const LARGE: (u16, u16) = (600, 80);
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/data");
    let cases = ["advice", "verdicts"].into_iter().flat_map(|group| data.join(group).read_dir().unwrap());
    let files = cases.map(|entry| entry.unwrap().path().join("cluster.yaml")).filter(|file| file.exists());
    let mut n_compared = 0;
    for file in files {
        let cluster = fixture(&file);
        let report = PendingQuery::default().run(&cluster, &JobHandle::default()).unwrap();
        let mut backend = SandboxBackend::new(cluster.clone());
        for (row, group) in report.groups.iter().enumerate() {
            let mut shell = open(&mut backend);
            if shell.focused() != PaneId::Pending {
                press(&mut shell, "1");
            }
            let table = words(&mut shell, LARGE);
            assert!(table.contains(&group.clause()), "{file:?}: {table}");
            let (PendingReason::Blocked(_), Some(first)) = (&*group.reason, group.pods.first()) else {
                continue;
            };
            for _ in 0..row {
                press(&mut shell, "j");
            }
            press(&mut shell, "enter");
            let page = words(&mut shell, LARGE);
            let state = ClusterState::of(&cluster);
            let diagnosis = diagnose(state, state.objects().pods.get(&first.key).unwrap());
            let cause = diagnosis.cause().unwrap().to_string();
            assert!(page.contains(&format!("pod {}", first.key)), "{file:?}: {page}");
            assert!(page.contains(&cause), "{file:?}: {page}");
            n_compared += 1;
        }
    }
    assert!(n_compared >= 10, "{n_compared}");
}

#[test]
fn a_pod_that_is_stuck_terminating_has_its_age_in_the_dump_and_is_not_called_unstarted() {
    let manifest = r#"
{apiVersion: v1, kind: Node, metadata: {name: a, uid: a}, status: {allocatable: {cpu: 4, pods: 9},
  conditions: [{type: Ready, status: "True", lastHeartbeatTime: "2021-01-01T02:30:00Z"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: p, uid: p, finalizers: [example.com/keep],
  creationTimestamp: "2021-01-01T00:00:00Z", deletionTimestamp: "2021-01-01T01:00:00Z"},
  spec: {nodeName: a, containers: [{name: c, image: c}]}, status: {phase: Running}}"#;
    let inventory =
        load(&[Source { name: "dump.yaml".to_owned(), text: manifest.to_owned() }]).unwrap().inventory;
    let mut shell = open(&mut SandboxBackend::new(sandbox(manifest).with_inventory(inventory)));
    press(&mut shell, "1");

    let words = words(&mut shell, SMALL);
    assert!(words.contains("No pod is Pending; 1 has started and is stuck."), "{words}");
    assert!(words.contains("pod/p 1 of 1 150m"), "{words}");
}
