//! Plays the table of mechanisms in docs/internals.md.

use schedscope_debugger::recorded::{RecordedSession, bundled};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::spawn_replay;

use super::console::Console;

const PAGE: &str = include_str!("../../../../docs/internals.md");

/// Opens a recording, or a lesson at the answer to a question.
fn start(arguments: &str, question: &str) -> Console {
    match arguments.split_once(' ') {
        Some(("learn", lesson)) => {
            let mut console = Console::open(lesson);
            console.command("lesson reveal");
            for _ in 1..question.parse::<usize>().unwrap() {
                console.command("answer");
                console.command("lesson reveal");
            }
            console
        }
        Some(("replay", name)) => {
            let recorded = RecordedSession::read(bundled::find(name).unwrap().bytes).unwrap();
            Console::of_session(spawn_replay(&recorded, &in_tree_registry(), name.into()).unwrap())
        }
        _ => panic!("unknown start {arguments:?}"),
    }
}

#[test]
fn the_keys_of_each_mechanism_show_it_and_at_least_50_are_taught() {
    let (mut numbers, mut unplayed, mut n_taught, mut missing) = (Vec::new(), Vec::new(), 0, Vec::new());
    for line in PAGE.lines() {
        let cells: Vec<&str> = line.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        let ["", number, mechanism, arguments, question, keys, text, taught, ""] = cells[..] else {
            continue;
        };
        let Ok(number) = number.parse::<usize>() else { continue };
        numbers.push(number);
        n_taught += usize::from(taught == "yes" && !question.is_empty());
        if arguments.is_empty() {
            unplayed.push(mechanism);
            continue;
        }
        let mut console = start(arguments, question);
        for key in keys.split_whitespace() {
            console.screen(120, 48);
            console.keys(key);
        }
        // The lesson's own text is above the status line, and does not count.
        let screen = console.screen(120, 48);
        let (_, panes) = screen.split_once("‖ paused").unwrap_or_else(|| panic!("{mechanism}:\n{screen}"));
        if !panes.split_whitespace().collect::<Vec<_>>().join(" ").contains(text) {
            missing.push(format!("{mechanism}: no {text:?} in\n{screen}"));
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
    assert_eq!(numbers, (1..=58).collect::<Vec<_>>());
    assert_eq!(unplayed, ["Extenders", "Startup"], "only these need a server");
    assert!(n_taught >= 50, "{n_taught}");
}
