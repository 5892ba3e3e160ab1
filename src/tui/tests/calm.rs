//! Tests that screens stay easy to read with the long names of managed clusters.

use proptest::prelude::*;
use regex::Regex;

use super::driver::{Console, assert_shows};
use super::managed_cluster::{ManagedCluster, managed_cluster};

const MEDIUM: (u16, u16) = (120, 36);

fn gke(size: (u16, u16)) -> Console {
    Console::new(ManagedCluster::of_gke().sandbox(), size)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]

    #[test]
    fn the_explanation_of_a_bound_pod_has_no_long_node_name_and_one_table_of_scores(
        cluster in managed_cluster(),
        width in 60_u16..140,
    ) {
        let mut console = Console::new(cluster.sandbox(), (width, 120));
        let pod = console.shell.view().scheduler.active_q[0].pod.key();
        let page = console.keys(&format!("n n :explain_{pod} z"));

        let long: Vec<&str> = cluster.nodes.iter().map(String::as_str).filter(|name| name.len() > 28).collect();
        assert_shows(&page, &[], &long);
        prop_assert!(page.matches("PLUGIN").count() <= 2, "{}", page);
    }
}

#[test]
fn the_verdict_of_a_cycle_names_its_node_as_the_matrix_does() {
    let screen = gke(MEDIUM).keys("n");

    let selected = Regex::new("★ (\\S+)").unwrap().captures(&screen).unwrap()[1].to_owned();
    assert_shows(&screen, &[&format!("bound to {selected}")], &[]);
}

#[test]
fn a_shortened_name_in_a_sentence_is_a_link() {
    let mut console = gke(MEDIUM);
    console.keys("n :explain");

    let opens_node = |n_moves| {
        let page = console.keys(&format!("{} enter", "l ".repeat(n_moves)));
        console.keys("esc");
        page.lines().any(|line| line.contains("details · ") && line.contains(" × "))
    };
    assert!((1..4).any(opens_node));
}

#[test]
fn only_the_top_overlay_is_drawn_and_no_notice_repeats_it() {
    let mut console = gke(MEDIUM);
    console.keys(&"n ".repeat(12));

    assert_shows(&console.keys(":fix_operator"), &["fixes for"], &[":fix apply 1"]);
    assert_shows(&console.keys("?"), &["╭ help"], &["fixes for"]);
    assert_shows(&console.keys("esc"), &["fixes for"], &["╭ help"]);
}

#[test]
fn bars_have_the_number_of_their_resource_and_sort_by_it() {
    let mut console = gke(MEDIUM);
    console.keys(&"n ".repeat(12));
    console.enter("create pod cache cpu=10m memory=14Gi");

    let screen = console.keys("n 1 esc :show_nodes >");

    let first_number = Regex::new("(?m)^.*…[^%]*?(cpu|mem) +([0-9]+)%").unwrap();
    let numbers: Vec<(String, u32)> =
        first_number.captures_iter(&screen).map(|it| (it[1].to_owned(), it[2].parse().unwrap())).collect();
    assert!(screen.contains("memory requests") && numbers.len() == 6, "{screen}");
    assert!(numbers.iter().all(|(resource, _)| resource == "mem"), "{screen}");
    assert!(numbers.is_sorted_by(|a, b| a.1 >= b.1) && numbers[0].1 > 80, "{screen}");
}

#[test]
fn a_comparison_starts_with_what_moved_and_has_the_verdict_of_a_drain() {
    let mut console = gke(MEDIUM);
    console.keys(&"n ".repeat(12));

    let screen = console.keys(":drain_j5ls =");

    let first_line = screen.lines().skip_while(|line| !line.contains("without (baseline)")).nth(1).unwrap();
    assert!(first_line.contains("placed differently"), "{screen}");
    assert_shows(&screen, &["Verdict "], &[]);
}
