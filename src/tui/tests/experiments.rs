//! Tests for trying a change on the cycle that is shown, and for the list of changes.

use schedscope_tui::panes::PaneId;
use schedscope_tui::shell::ShellEffect;

use super::console::press;
use super::driver::{Console, assert_shows};

const MEDIUM: (u16, u16) = (120, 36);

#[test]
fn a_digit_runs_the_cycle_of_a_bound_pod_again_with_a_listed_weight() {
    for keys in ["n", "n n n :describe_pod_search-3"] {
        let mut console = Console::sample(MEDIUM);
        console.keys(keys);

        assert_shows(&console.keys("w"), &["weights that move shop/search-3", "selects another node"], &[]);
        assert_shows(
            &console.keys("1"),
            &["search-3 now goes to", "cycle 1 · shop/search-3"],
            &["weights that move"],
        );
        assert_eq!(console.shell.focused(), PaneId::Cycle);
    }
}

#[test]
fn the_explanation_of_a_bound_pod_lists_the_weights() {
    let page = Console::sample((120, 100)).keys("n n n :explain_search-3");
    assert_shows(&page, &["weights that select another node", ":weight "], &[]);
}

#[test]
fn history_lists_the_changes_and_a_key_switches_one_off_and_on() {
    let mut console = Console::sample(MEDIUM);
    console.keys(":cordon_c-2 n :label_a-1_team=x n");

    let list = console.keys(":branch");
    assert_shows(&list, &["change 1: cordoned c-2", "change 2: labeled a-1 team=x", "U switch off"], &[]);
    assert_shows(&console.keys("enter"), &["spec.unschedulable: added true", "$ kubectl cordon c-2"], &[]);
    assert_eq!(press(&mut console.shell, "c"), [ShellEffect::Copy("kubectl cordon c-2".to_owned())]);

    let list = console.keys("esc U");
    assert_shows(
        &list,
        &["change 1 (off): cordoned c-2", "change 2: labeled a-1 team=x", "U switch on"],
        &[],
    );
    assert_shows(&console.keys("U"), &["change 1: cordoned c-2", "change 1 is on"], &["(off)"]);
}

#[test]
fn a_cycle_that_is_paused_after_score_is_explained_and_runs_again_with_a_weight() {
    let after_score = || {
        let mut console = Console::sample((120, 100));
        assert_shows(&console.keys("s s s s s"), &["c-2 leads with 641"], &[]);
        console
    };

    assert_shows(&after_score().keys("x"), &["In cycle 1: c-2 leads", "+200 NodeAffinity"], &[]);
    for keys in ["w 1", ":weight_NodeAffinity_0"] {
        assert_shows(&after_score().keys(keys), &["search-3 now goes to", "not to c-2"], &[]);
    }
}
