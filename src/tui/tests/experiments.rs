//! Tests for trying a change on the cycle that is shown.

use schedscope_tui::panes::PaneId;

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
