//! Tests for navigation history, layouts, the glossary and the finder.

use std::sync::Arc;

use schedscope_api::objects::{Node, ObjectMeta};
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::shell::Shell;

use super::console::{dark_shell, press, screen, session, type_command, type_text};
use super::fixture;
use crate::timing::{assert_subquadratic, time};

/// Returns a console on a small session, drawn once.
fn console() -> Shell {
    let mut shell = dark_shell(session(3));
    screen(&mut shell, (120, 36));
    shell
}

#[test]
fn describe_yaml_and_explain_open_their_pages_of_the_selection() {
    let mut shell = dark_shell(fixture::session(fixture::scheduler(fixture::Stage::Filtered)));
    screen(&mut shell, (80, 24));
    let pod = shell.selected().and_then(Subject::pod).cloned().unwrap();
    let mut shows_yaml = |keys| {
        press(&mut shell, keys);
        assert_eq!(shell.focused(), PaneId::Details, "{keys}");
        screen(&mut shell, (80, 24)).contains("kind: Pod")
    };
    assert_eq!(
        ["y", "d", "y", "esc enter", "x", "y"].map(&mut shows_yaml),
        [true, false, true, false, false, true]
    );
    press(&mut shell, "x");
    assert_eq!(shell.selected(), Some(&Subject::Evaluation(pod.clone(), None)));
    press(&mut shell, "d");
    assert_eq!(shell.selected(), Some(&Subject::Pod(pod)));
}

#[test]
fn esc_returns_from_the_details_to_the_previous_pane() {
    let mut shell = console();
    press(&mut shell, ":show_nodes enter esc");
    assert_eq!(shell.focused(), PaneId::Nodes);
    press(&mut shell, "esc");
    assert_eq!(shell.focused(), PaneId::Nodes, "esc leaves only the details");
}

#[test]
fn links_in_the_details_can_be_followed_and_navigated_back() {
    let mut shell = dark_shell(fixture::session(fixture::scheduler(fixture::Stage::Filtered)));
    screen(&mut shell, (120, 40));
    press(&mut shell, ":show_nodes");
    screen(&mut shell, (120, 40));
    // The first row may be a zone header.
    while shell.selected().and_then(Subject::node).is_none() || {
        let name = shell.selected().and_then(Subject::node).cloned().unwrap();
        shell.view().scheduler.nodes.iter().any(|node| *node.name() == name && node.pods().is_empty())
    } {
        let before = shell.selected().cloned();
        press(&mut shell, "j");
        screen(&mut shell, (120, 40));
        assert_ne!(shell.selected().cloned(), before, "no node has a pod");
    }
    let node = shell.selected().cloned();
    press(&mut shell, "enter z");
    screen(&mut shell, (120, 40));
    for _ in 0..60 {
        press(&mut shell, "l");
        screen(&mut shell, (120, 40));
    }
    press(&mut shell, "enter");
    screen(&mut shell, (120, 40));
    assert_ne!(shell.selected().cloned(), node, "the last link was followed");
    press(&mut shell, "esc esc");
    assert_eq!((shell.focused(), shell.selected().cloned()), (PaneId::Details, node));
}

#[test]
fn terms_are_explained_with_references() {
    let mut shell = console();
    type_command(&mut shell, "help podtopologyspread");
    let text = screen(&mut shell, (120, 36));
    assert!(text.contains("PodTopologySpread: plugin") && text.contains("KEP-3022"), "{text}");
    press(&mut shell, "esc");
    type_command(&mut shell, "help NodeResourceFit");
    assert!(screen(&mut shell, (120, 36)).contains("did you mean \"NodeResourcesFit\"?"));
}

#[test]
fn explain_defines_a_selected_plugin_and_help_finds_terms() {
    let mut shell = console();
    let plugin = Subject::Plugin { plugin: Str::from("TaintToleration"), phase: Phase::Filter };
    press(&mut shell, ":show_details");
    shell.select(plugin);
    press(&mut shell, "x");
    let text = screen(&mut shell, (120, 50));
    assert!(text.contains("TaintToleration") && text.contains("Taints and Tolerations"), "{text}");
    press(&mut shell, "esc ?");
    type_text(&mut shell, "backoffq");
    let text = screen(&mut shell, (120, 50));
    assert!(text.contains("podInitialBackoffSeconds"), "{text}");
}

#[test]
fn finder_matches_part_of_a_name() {
    let mut shell = console();
    press(&mut shell, ":find");
    type_text(&mut shell, "node-2");
    press(&mut shell, "enter");
    assert_eq!(shell.focused(), PaneId::Details);
    assert_eq!(shell.selected(), Some(&Subject::Node(Str::from("node-2"))));
    press(&mut shell, ":find");
    type_text(&mut shell, "tainttol");
    assert!(screen(&mut shell, (120, 36)).contains("TaintToleration"));
    type_text(&mut shell, "zzzzqqq");
    assert!(screen(&mut shell, (120, 36)).contains("Try a shorter query"));
    press(&mut shell, "esc");
    assert!(!shell.has_overlay());
}

/// Returns a console with 5,000 nodes and `pods` pending pods.
fn large_shell(pods: usize) -> Shell {
    let base = session(1);
    let row = base.scheduler.active_q[0].clone();
    let rows = (0..pods).map(|i| {
        let metadata = ObjectMeta {
            name: Str::from(format!("checkout-{i}")),
            namespace: Str::from("shop"),
            ..ObjectMeta::default()
        };
        let pod = schedscope_api::objects::Pod { metadata, ..Default::default() };
        schedscope_scheduler::view::QueueRow { pod: Arc::new(pod), ..row.clone() }
    });
    let node = |i: usize| {
        let metadata = ObjectMeta { name: Str::from(format!("node-{i:04}")), ..ObjectMeta::default() };
        Arc::new(NodeInfo::with_node(Arc::new(Node { metadata, ..Node::default() })))
    };
    let view = View { active_q: rows.collect(), nodes: (0..5_000).map(node).collect(), ..View::default() };
    dark_shell(fixture::session(view))
}

#[test]
#[ignore = "benchmark"]
fn benchmark_finder_by_number_of_pods() {
    assert_subquadratic("the finder", 100_000, |pods| {
        let mut shell = large_shell(pods);
        time(|| {
            press(&mut shell, ":find");
            type_text(&mut shell, "shopcheck99999");
        })
    });
}

#[test]
#[ignore = "slow"]
fn the_finder_selects_one_of_a_hundred_thousand_pods() {
    let mut shell = large_shell(100_000);
    press(&mut shell, ":find");
    type_text(&mut shell, "shopcheck99999");
    let found = screen(&mut shell, (120, 36));
    assert!(found.contains("shop/checkout-99999"), "{found}");
    press(&mut shell, "enter");
    let expected = Subject::Pod(NamespacedName::new("shop", "checkout-99999"));
    assert_eq!(shell.selected(), Some(&expected));
    // The pod is also selected in the queues pane.
    press(&mut shell, ":show_queues");
    assert_eq!(shell.selected(), Some(&expected));
}
