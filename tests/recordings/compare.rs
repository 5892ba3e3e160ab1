//! Tests the keys that compare a change with its baseline, and open the cycles that differ.

use schedscope_sandbox::testkit::sandboxes::{node, pod};

use super::console::{Console, assert_has, single_spaced};

fn cluster() -> String {
    node("big", "8") + &node("small", "2") + &pod("web", "1", "", "")
}

#[test]
fn enter_opens_the_first_difference_on_each_side_and_esc_returns() {
    let recording = Console::record(&cluster(), |console| {
        let list = console.press(":cordon_big n =");
        assert_has(&list, &["First difference: default/web in cycle 1, decided by NodeUnschedulable"]);
        let before = console.backend.position();

        assert_has(&console.press("enter"), &["bound to big", "default/web in baseline"]);
        assert_has(&console.press("enter"), &["bound to small", "default/web in experiment"]);
        assert_has(&console.press("enter esc"), &["First difference"]);

        let after = console.backend.position();
        assert_eq!((after.branch, after.index, after.n_branches), (before.branch, before.index, 2));
        assert_has(&console.press("esc :branch"), &["baseline without: cordoned big"]);
    });

    assert_has(&Console::replay(&recording).press(":branch_0"), &["bound to small"]);
}

#[test]
fn a_difference_that_has_not_happened_yet_is_labeled_and_does_not_advance_the_session() {
    Console::record(&cluster(), |console| {
        assert_has(
            &console.press(":cordon_big ="),
            &["1 of 1 pod placed differently: 0 so far", "1 (future)"],
        );
        assert_has(&console.press("enter enter"), &["bound to small"]);

        assert_has(&console.press("esc esc backspace"), &["undone: cordoned big"]);
    });
}

#[test]
fn tab_stays_in_the_baseline() {
    Console::record(&cluster(), |console| {
        assert_has(&console.press(":cordon_big n = enter tab"), &["bound to big", ":branch 0 returns"]);
        assert!(!console.shell.has_overlay());
    });
}

#[test]
fn a_pod_that_only_the_change_requeues_is_explained_by_its_last_failure() {
    Console::record(&cluster(), |console| {
        let list = console.press(":cordon_big :cordon_small s s s n :uncordon_big =");

        assert_has(&list, &["decided by NodeUnschedulable", "baseline: NodeUnschedulable rejects big"]);
        assert_has(&console.press("enter"), &["0/2 nodes"]);
    });
}

#[test]
fn a_victim_is_preempted_on_one_side() {
    let running = |name, node: &str, priority: u8| {
        pod(name, "2", "", &format!(", nodeName: {node}, priority: {priority}"))
    };
    let nodes = node("a", "2") + &node("b", "2");
    let pods = running("low", "a", 1) + &running("mid", "b", 2) + &pod("high", "2", "", ", priority: 9");

    Console::record(&(nodes + &pods), |console| {
        let list = single_spaced(&console.press(":cordon_a n ="));

        assert_has(
            &list,
            &[
                "default/high in cycle 1, decided by NodeUnschedulable",
                "default/low preempted a 1 preempted in baseline",
                "default/mid b preempted 1 preempted in experiment",
            ],
        );
        assert_has(&console.press("down enter"), &["preempting default/low"]);
        assert_has(&console.press("enter"), &["preempting default/mid"]);
    });
}

#[test]
fn a_recorded_change_has_a_baseline_that_states_its_limit() {
    let recording = Console::record(&cluster(), |console| drop(console.press(":advance_1s :cordon_big n")));
    let mut replay = Console::replay(&recording);

    assert_has(&replay.press("n ="), &["decided by NodeUnschedulable", "The baseline is simulated"]);
    assert_has(&replay.press("enter"), &["bound to big"]);
    assert_has(&replay.press("enter"), &["bound to small"]);
}
