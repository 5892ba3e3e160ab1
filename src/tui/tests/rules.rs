//! Tests for `:rule`.

use std::time::Duration;

use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::config::{Rule, RulePoint};
use schedscope_session::{SessionCommand, SessionView};
use schedscope_tui::shell::ShellEffect;

use super::console::{dark_shell, press, screen, session, type_command, type_text};
use super::live_view::on_live;

/// Returns the changes that a command line sends, and the screen.
fn run(view: SessionView, line: &str) -> (Vec<String>, String) {
    let mut shell = dark_shell(view);
    let sent = type_command(&mut shell, line).into_iter().filter_map(|effect| match effect {
        ShellEffect::Session(SessionCommand::Edit(Edit::Rule(change))) => Some(change.to_string()),
        _ => None,
    });
    (sent.collect(), screen(&mut shell, (80, 24)))
}

#[test]
fn rule_is_sent_as_typed_but_never_to_a_live_cluster() {
    for arguments in ["filter A node.metadata.name != 'a  b'", "score B 100 - size(node.pods)", "delete A"] {
        let line = format!("rule {arguments}");
        assert_eq!(run(session(1), &line).0, [arguments]);
        let (sent, screen) = run(on_live(session(1), true, ""), &line);
        assert!(sent.is_empty() && screen.contains(":fork first"), "{screen}");
    }
}

#[test]
fn caret_is_under_the_error_in_a_long_expression() {
    let (sent, screen) = run(session(1), &format!("rule filter A {}nod.spec", "true && ".repeat(20)));
    assert_eq!(sent, [""; 0]);
    let position = |needle: &str| {
        let mut lines = screen.lines().enumerate().filter(|(_, line)| line.contains("| "));
        lines.find_map(|(y, line)| Some((line.split_once(needle)?.0.chars().count(), y)))
    };
    let (x, y) = position("nod.spec").expect(&screen);
    assert_eq!(position("^"), Some((x, y + 1)), "{screen}");
}

#[test]
fn rule_without_arguments_lists_the_rules_or_shows_examples() {
    assert!(run(session(1), "rule").1.contains(":rule score Emptiest"));
    let rule = Rule { name: "Mine".to_owned(), point: RulePoint::Score, expression: "40 + 2".to_owned() };
    let (_, screen) = run(SessionView { rules: vec![rule], ..session(1) }, "rule");
    assert!(screen.contains("Mine  Score   40 + 2"), "{screen}");
}

#[test]
fn errors_show_the_usage_for_a_missing_name_and_how_to_compare_a_quantity() {
    for (line, part) in [
        ("rule filter node.metadata.name == 'a'", "usage: :rule POINT NAME"),
        ("rule postBind A true", "is not a POINT: preEnqueue"),
        ("rule permit A calls < 1 ? 'Wait' : true", "same type"),
        ("rule filter A node.status.allocatable.cpu > 2", "Quantities are strings"),
    ] {
        let (sent, screen) = run(session(1), line);
        assert!(sent.is_empty() && screen.contains(part), "{screen}");
    }
}

#[test]
fn tab_completes_a_field_and_help_has_the_syntax() {
    let mut shell = dark_shell(session(1));
    press(&mut shell, ":");
    type_text(&mut shell, "rule score A 100 - size(node.spec.tai");
    press(&mut shell, "tab");
    type_text(&mut shell, ")");
    let line = screen(&mut shell, (80, 24));
    assert!(line.contains("100 - size(node.spec.taints)"), "{line}");
    for line in ["help rule", "help CEL"] {
        assert!(run(session(1), line).1.contains("EXPRESSION"), "{line}");
    }
}

#[test]
fn tab_completes_a_point_and_its_statuses() {
    let mut shell = dark_shell(session(1));
    press(&mut shell, ":");
    type_text(&mut shell, "rule perm");
    press(&mut shell, "tab");
    type_text(&mut shell, "Hold 'Wa");
    press(&mut shell, "tab");
    let line = screen(&mut shell, (80, 24));
    assert!(line.contains("rule permit Hold 'Wait 30s'"), "{line}");
}

#[test]
fn every_example_of_the_help_is_a_valid_rule() {
    let (_, list) = run(session(1), "rule");
    let examples =
        list.lines().filter_map(|line| Some(line.split_once(":rule ")?.1.split('│').next()?.trim()));
    let examples: Vec<&str> = examples.collect();
    assert_eq!(examples.len(), 8, "{list}");

    for arguments in examples {
        assert_eq!(run(session(1), &format!("rule {arguments}")).0, [arguments]);
    }
    assert!(run(session(1), "help wait permit").1.contains(":rule permit Hold"));
}

#[test]
fn a_cycle_that_takes_long_is_shown_in_a_small_cluster_too() {
    let mut shell = dark_shell(session(1));
    for (seconds, is_pending, is_shown) in [(0, true, false), (1, true, true), (2, false, false)] {
        let is_frame_due = shell.set_now(Duration::from_secs(seconds));
        shell.set_redraw_pending(is_pending);
        assert_eq!(screen(&mut shell, (80, 24)).contains("updating"), is_shown, "after {seconds}s");
        assert!(is_frame_due || !is_shown);
    }
}
