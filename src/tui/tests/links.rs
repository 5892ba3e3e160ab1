//! Tests that every link in the details opens something.

use proptest::prelude::*;

use schedscope_tui::panes::PaneId;

use super::console::press;
use super::driver::{Console, assert_shows};
use super::managed_cluster::managed_cluster;

const MEDIUM: (u16, u16) = (120, 36);

/// Follows each link of the page that `keys` open. Returns the number of links.
fn check_links(console: &mut Console, keys: &str) -> usize {
    console.keys(keys);
    assert_eq!(console.shell.focused(), PaneId::Details);
    let page = console.shell.selected().cloned();

    let mut opened = Vec::new();
    for n_moves in 1..=24 {
        press(&mut console.shell, &"l ".repeat(n_moves));
        let screen = console.keys("enter").to_lowercase();
        if console.shell.selected() == page.as_ref() {
            break;
        }

        let first_lines: String =
            screen.lines().skip_while(|line| !line.contains("details ·")).take(3).collect();
        let dead_ends = ["pod not found", "node not found", "not found.", "no such", "no longer"];
        assert_shows(&first_lines, &[], &dead_ends);
        opened.push(console.shell.selected().cloned());
        console.keys("esc");

        // The cursor stays on the last link.
        if opened.len() > 2 && opened[opened.len() - 3..].iter().all(|it| Some(it) == opened.last()) {
            break;
        }
    }
    opened.len()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2))]

    #[test]
    fn every_link_opens_something(cluster in managed_cluster()) {
        let mut console = Console::new(cluster.sandbox(), MEDIUM);
        console.keys(&"n ".repeat(12));
        let pods: Vec<String> = console.shell.view().scheduler.pods.keys().step_by(2).map(ToString::to_string).collect();

        let mut n_links = check_links(&mut console, &format!(":describe_node_{}", cluster.nodes[3]));
        for pod in pods {
            n_links += check_links(&mut console, &format!(":describe_pod_{pod}"));
            n_links += check_links(&mut console, &format!(":explain_{pod}"));
        }
        prop_assert!(n_links > 5);
    }
}

#[test]
fn every_link_of_the_samples_pending_pods_opens_something() {
    let mut console = Console::sample(MEDIUM);
    console.keys(&"n ".repeat(14));
    let view = &console.shell.view().scheduler;
    let pods: Vec<String> = view.unschedulable_pods.iter().map(|row| row.pod.key().to_string()).collect();

    assert!(pods.len() > 2);
    for pod in pods {
        assert!(check_links(&mut console, &format!(":describe_pod_{pod}")) > 0);
    }
}

#[test]
fn the_name_of_a_workload_opens_its_page() {
    let mut console = Console::sample(MEDIUM);
    let page = console.keys(":explain_sts/postgres");
    assert_shows(&page, &["sts/postgres"], &[]);

    let opens_workload = |n_moves| {
        let page = console.keys(&format!("{} enter", "l ".repeat(n_moves)));
        console.keys("esc");
        page.contains("details · statefulset db/postgres")
    };
    assert!((1..6).any(opens_workload), "{page}");
}
