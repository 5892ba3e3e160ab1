//! Tests that a screen answers for the pod and the moment that it names, with keys that reach a real session.

use proptest::prelude::*;

use schedscope_api::NamespacedName;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{AnalysisCommand, SessionCommand};
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::shell::ShellEffect;

use super::console::press;
use super::driver::{Console, assert_shows};
use super::map::pool;

const SMALL: (u16, u16) = (80, 24);
const MEDIUM: (u16, u16) = (120, 36);
const LARGE: (u16, u16) = (200, 60);

impl Console {
    /// Returns the pod in the title of the focused pane, which is the first line of its copy.
    fn pod_in_title(&mut self) -> Option<NamespacedName> {
        let effects = press(&mut self.shell, ":pane_copy");
        let [ShellEffect::Copy(text)] = effects.as_slice() else { panic!("{effects:?}") };
        let mut words = text.lines().next()?.split([' ', ',']);
        words
            .find_map(|word| word.split_once('/'))
            .map(|(namespace, name)| NamespacedName::new(namespace, name))
    }

    fn pod_to_fix(&mut self) -> Option<NamespacedName> {
        press(&mut self.shell, "f").into_iter().find_map(|effect| match effect {
            ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::Fix(name))) => {
                Some(NamespacedName::new(name.namespace?, name.text))
            }
            _ => None,
        })
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    #[ignore = "slow"]
    fn the_pod_in_an_answer_is_the_pod_in_the_title_of_the_focused_pane(
        keys in proptest::collection::vec(
            proptest::sample::select(["n", "s", "b", "1", "1 :show_nodes", ":show_queues", ":show_cycle", ":show_matrix", ":show_nodes", ":show_details", "j", "G", "m", "x", "enter", "esc"].as_slice()),
            1..14,
        ),
    ) {
        let mut console = Console::sample(MEDIUM);
        for key in keys {
            let (pane, titled) = (console.shell.focused(), console.pod_in_title());
            let shown = console.keys(key);
            if console.shell.has_overlay() {
                console.keys("esc");
            } else if pane == PaneId::Nodes && matches!(key, "x" | "enter") {
                prop_assert_eq!(&console.pod_in_title(), &titled, "{}", shown);
                let stepped = console.shell.view().scheduler.cycle.as_ref().map(|it| it.pod_key());
                if let Some(other) = stepped.filter(|pod| Some(pod) != titled.as_ref()) {
                    assert_shows(&shown, &[], &[&format!("to schedule {other}")]);
                }
            }
            let titled = console.pod_in_title();
            if titled.is_some() || matches!(console.shell.selected(), Some(Subject::Node(_))) && console.shell.focused() == PaneId::Nodes {
                prop_assert_eq!(console.pod_to_fix(), titled, "{}", shown);
            }
        }
    }
}

#[test]
fn a_node_that_is_opened_on_the_map_answers_for_the_pod_of_the_map() {
    let mut console = Console::sample(MEDIUM);
    assert_shows(
        &console.keys("n 1 j j j j j j :show_nodes"),
        &["why each node rejects batch/report-2", "f fix"],
        &[],
    );
    let page = console.keys("/ c - 1 enter enter");
    let answers =
        ["node c-1 · for batch/report-2", "Rejected by NodeResourcesFit", "possible preemption victims"];
    assert_shows(&page, &answers, &["search-3"]);
    assert_shows(&console.keys("enter"), &["explain batch/report-2 × c-1"], &[]);
}

#[test]
fn escape_on_the_overview_shows_the_load_until_the_cursor_moves() {
    let mut console = Console::sample(MEDIUM);
    assert_shows(&console.keys("n 1"), &["why each node rejects", "esc shows the load"], &[]);
    assert_shows(&console.keys("esc"), &["cpu requests"], &["why each node rejects", "scores for"]);
    assert_shows(&console.keys("j k"), &["why each node rejects"], &[]);
}

#[test]
fn an_old_cycle_has_its_age_and_its_own_load_and_is_not_on_the_overview() {
    let manifest = node("a", "4") + &pod("old", "2", "", ", nodeName: a") + &pod("web", "1", "", "");
    let mut console = Console::new(sandbox(&manifest), LARGE);
    assert_shows(&console.keys("n :delete_pod_old y :advance_5m"), &["· 5m ago", " 50% ▆"], &[]);
    let overview = console.keys("1 :create_pod_new_cpu=1 :goto_start :goto_end");
    assert_shows(&overview, &["cpu 25%"], &["for default/web"]);
}

#[test]
fn explain_counts_the_rejections_as_the_command_does_and_says_how_the_cycle_differs() {
    let shown = Console::sample(LARGE).keys("n n n n x");
    assert_shows(
        &shown,
        &["12 affinity/selector mismatch", "9 affinity/selector mismatch", "first plugin"],
        &[],
    );
}

#[test]
fn the_fullest_nodes_fill_a_large_screen() {
    let nodes: String = (0..61).map(|n| node(&format!("n-{n:02}"), "4")).collect();
    let cluster = sandbox(&(nodes + &pod("load", "3", "", ", nodeName: n-57")));
    let shown = Console::new(cluster, LARGE).keys("1");
    let first_bar = shown.lines().skip_while(|line| !line.contains("of 61 nodes, fullest first")).nth(2);
    assert_shows(first_bar.unwrap_or(&shown), &["n-57", "cpu 75%"], &[]);
    assert!(shown.lines().filter(|line| line.trim_matches(['│', ' ']).is_empty()).count() < 6, "{shown}");
}

#[test]
fn the_map_draws_the_cause_of_a_pod_that_fits_only_alone() {
    let shown = Console::sample(LARGE).keys("1");
    assert_shows(
        &shown,
        &["rejects ml/tune-1 after the other Pending pods", "example.com/gpu 2 short"],
        &["feasible"],
    );
}

#[test]
fn a_refusal_has_no_check_mark() {
    assert_shows(&Console::sample(MEDIUM).keys(":record_stop"), &["is not being recorded"], &["✓ this"]);
}

#[test]
fn lists_follow_the_habits_of_k9s() {
    let mut console = Console::sample(MEDIUM);
    assert_shows(&console.keys(":jobs"), &["jobs 9", "nightly"], &["postgres"]);
    console.keys(":sts");
    assert_eq!(press(&mut console.shell, "R"), []);
    assert_shows(&console.keys(":ns_db"), &["pods in db 5"], &[]);
    assert_shows(&console.keys(":sts"), &["statefulsets in db 2"], &["prometheus"]);
    assert_shows(&console.keys(":ns_all :pvc"), &["persistentvolumeclaims"], &[" in db"]);
}

#[test]
fn causes_are_whole_before_a_chart_gets_a_line() {
    let shown = Console::sample(SMALL).keys("n 1");
    assert_shows(
        &shown,
        &["node a-4 has none free", "across 2 nodes", "matches no node", " hidden"],
        &["…", "├ nodes"],
    );
}

#[test]
fn the_pool_with_the_cause_is_not_folded() {
    let pools: String = (0..30).map(|n| pool(&format!("other-{n}"), 3, "4", "")).collect();
    let pods = pod("web", "8", "", ", nodeSelector: {karpenter.sh/nodepool: tiny}");
    let shown = Console::new(sandbox(&(pools + &pool("tiny", 1, "4", "") + &pods)), SMALL).keys("1");
    assert_shows(&shown, &["│ tiny ", " others "], &[]);
}

#[test]
fn a_low_matrix_has_all_rejections_and_counts_the_hidden_rows() {
    let shown = Console::sample(SMALL).keys("s s s");
    assert_eq!(shown.split_once("├ matrix").unwrap().1.matches('⊘').count(), 5, "{shown}");
    assert_shows(&shown, &["rejections first", " 2 hidden "], &[]);
}

#[test]
fn a_constant_queue_has_a_low_chart() {
    let mut console = Console::new(sandbox(&(node("a", "1") + &pod("big", "2", "", ""))), LARGE);
    let shown = console.keys("n :advance_1m 1 :show_timeline");
    assert!(
        (1..=3).contains(&shown.lines().filter(|line| line.contains(&"█".repeat(40))).count()),
        "{shown}"
    );
}

#[test]
fn a_pod_that_is_bound_at_once_is_not_drawn_as_queued() {
    let mut console = Console::new(sandbox(&node("a", "4")), MEDIUM);
    let shown = console.keys(":advance_1m :create_pod_web n :advance_1m 4");
    assert_shows(&shown, &["no pod had to wait"], &["peak of"]);
}

#[test]
fn under_scores_a_higher_score_has_a_longer_bar() {
    let shown = Console::sample(LARGE).keys("s s s s s :show_nodes z");
    let bars = shown.lines().filter_map(|line| {
        let (bar, note) = line.split_once(" eu-1")?.1.split_once("score ")?;
        Some((note[..3].parse::<u32>().ok()?, bar.matches('▆').count()))
    });
    let mut bars: Vec<_> = bars.collect();
    bars.sort_unstable();
    assert!(
        bars.len() == 7 && bars.is_sorted_by_key(|(_, length)| *length) && bars[0].1 < bars[6].1,
        "{shown}"
    );
    assert_eq!(shown.matches("highest").count(), 1, "{shown}");
}

#[test]
fn a_bar_names_its_pool_its_pods_without_requests_and_the_labels_that_matter() {
    let pods =
        pod("idle", "0", "", ", nodeName: small-0000") + &pod("web", "1", "", ", nodeSelector: {rack: r1}");
    let shown = Console::new(sandbox(&(pool("small", 2, "4", "") + &pods)), MEDIUM).keys("1");
    assert_shows(&shown, &["small-0000 small zone-0 idle ", "rack=r0", "rack=r1"], &[]);
}

#[test]
fn a_candidate_that_loses_for_a_budget_says_so() {
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {name: db}\n\
        spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}\n---\n";
    let pods = pod("db", "4", ", labels: {app: db}", ", nodeName: a, priority: 10")
        + &pod("web", "4", "", ", nodeName: b, priority: 100")
        + &pod("urgent", "4", "", ", priority: 1000");
    let shown = Console::new(sandbox(&(node("a", "4") + &node("b", "4") + budget + &pods)), SMALL).keys("n");
    let loser = shown.lines().find(|line| line.contains("◊ a "));
    assert_shows(loser.unwrap_or_default(), &["violates a PDB"], &[]);
}

#[test]
fn the_page_of_a_pending_pod_counts_the_nodes_by_plugin() {
    let mut console = Console::sample(MEDIUM);
    assert_shows(&console.keys("1 enter"), &["11 no example.com/gpu  NodeResourcesFit"], &[]);
    assert_shows(&console.keys("esc j enter"), &["affinity/selector mismatch  NodeAffinity"], &[]);
}

#[test]
fn the_plugin_that_rejects_a_node_comes_before_those_that_accept_it() {
    let shown = Console::sample(SMALL).keys(":explain_urgent-1_b-1");
    let mut lines = shown.lines().skip_while(|line| !line.starts_with("│ Filter "));
    assert!(lines.nth(1).is_some_and(|line| line.contains("Unschedulable  NodeResourcesFit")), "{shown}");
}

#[test]
fn the_load_after_the_other_pending_pods_omits_their_victims() {
    let manifest = [
        node("a", "4"),
        pod("victim", "3", "", ", nodeName: a, priority: 1"),
        pod("first", "3", "", ", priority: 9"),
        pod("second", "3", "", ", priority: 5"),
    ];

    let shown = Console::new(sandbox(&manifest.concat()), LARGE).keys("1");

    assert_shows(&shown, &["rejects default/second after the other Pending pods", "cpu 75%"], &["cpu 150%"]);
}

#[test]
fn fix_says_when_its_figures_are_those_after_the_other_pending_pods() {
    let fix_beside = |other: &str| {
        let manifest =
            node("a", "4") + &pod("db", "2", "", ", nodeName: a") + &pod("web", "3", "", "") + other;
        Console::new(sandbox(&manifest), LARGE).keys(":fix_web")
    };

    let with_rival = fix_beside(&pod("small", "1", "", ""));
    assert_shows(&with_rival, &["web stays Pending once the other Pending pods are scheduled"], &[]);

    let without_rival = fix_beside(&pod("huge", "9", "", ""));
    assert_shows(&without_rival, &["fixes for default/web", "web is Pending: "], &["once the other"]);
}

#[test]
fn back_undoes_the_whole_cycle_however_it_was_stepped() {
    for steps in ["n", "s s", "n backspace", "s s n", "s s n backspace", "s s n b s s s"] {
        let mut console = Console::sample(SMALL);
        let before = console.backend.target().scheduler().digest();

        console.keys(steps);
        console.keys("b");

        assert_eq!(console.backend.target().scheduler().digest(), before, "{steps}");
    }
}

#[test]
fn the_log_gets_the_lines_that_a_low_chart_leaves() {
    let shown = Console::sample(SMALL).keys("n 4");
    let line_of = |text| shown.lines().position(|line| line.contains(text)).unwrap();

    // The line below the axis is for markers.
    assert_eq!(line_of("log ·"), line_of("┴step 0") + 2, "{shown}");
}

#[test]
fn a_sort_sign_neither_hides_a_letter_nor_joins_two_headings() {
    assert_shows(&Console::sample(SMALL).keys(":sts R"), &[" READY↓ PENDING"], &[]);
}

#[test]
fn the_loads_of_the_rows_of_the_map_line_up_behind_a_long_reason() {
    let shown = Console::sample(SMALL).keys("n n n n n n");

    let rows = shown.lines().filter_map(|line| line.split_once("  cpu "));
    let columns: Vec<usize> = rows.map(|(before, _)| before.chars().count()).collect();

    assert_eq!(columns, [columns[0]; 6], "{shown}");
}
