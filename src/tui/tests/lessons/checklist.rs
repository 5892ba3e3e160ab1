//! Plays the table of mechanisms in `mechanisms.md`.

use std::sync::Arc;

use schedscope_debugger::recorded::RecordedSession;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{build, node, pod, sandbox_with_test_plugins};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::extender_policy::{ExtenderPolicy, ExtenderQuery, ExtenderTransport};
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse, ExtenderVerb};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{spawn_replay, spawn_sandbox};

use super::console::Console;

const PAGE: &str = include_str!("mechanisms.md");

/// An extender that rejects node `a` and prefers node `c`.
#[derive(Debug)]
struct Picky;

impl ExtenderTransport for Picky {
    fn query(&self, query: ExtenderQuery<'_>) -> ExtenderResponse {
        let body = match query.call().verb {
            ExtenderVerb::Filter => r#"{"NodeNames":["b","c"],"FailedNodes":{"a":"not this one"}}"#,
            _ => r#"[{"Host":"b","Score":0},{"Host":"c","Score":7}]"#,
        };
        ExtenderResponse::Http { status: 200, body: body.to_owned() }
    }
}

fn with_extender() -> Sandbox {
    let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nextenders:\n- {urlPrefix: \
        'http://127.0.0.1:1', filterVerb: filter, prioritizeVerb: prioritize, weight: 2, nodeCacheCapable: true}\n";
    let manifest = ["a", "b", "c"].map(|name| node(name, "4")).concat() + &pod("web", "1", "", "");
    let load = ConfigLoadOptions {
        gates: &FeatureGates::default(),
        has_plugin: &|name| in_tree_registry().contains(name),
    };
    let config = SchedulerConfig::load(text, load).unwrap();
    let options = SchedulerOptions {
        extenders: Extender::all_from_config(&config.extenders),
        ..SchedulerOptions::default()
    };
    build(&manifest, Some(text), &Calls::default(), options)
        .with_extenders(ExtenderPolicy::Query(Arc::new(Picky)))
}

/// Returns a sandbox whose Reserve plugin returns Pending for the pod `web`, and is requeued by a pod's deletion.
fn with_pending_plugin() -> Sandbox {
    let web = pod("web", "1", ", annotations: {test.schedscope.dev/reserve-a: pending}", "");
    sandbox_with_test_plugins(&(node("a", "4") + &pod("old", "1", "", ", nodeName: a") + &web)).0
}

/// Opens a recording, a sandbox with an extension, or a lesson at the answer to a question.
fn start(arguments: &str, question: &str) -> Console {
    let of_sandbox =
        |sandbox| Console::of_session(spawn_sandbox(sandbox, "test".into(), None, None).unwrap());
    match arguments.split_once(' ') {
        Some(("an", "extender")) => of_sandbox(with_extender()),
        Some(("a", "plugin")) => of_sandbox(with_pending_plugin()),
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
            let recorded =
                RecordedSession::read(schedscope_bundled::recordings::find(name).unwrap().bytes).unwrap();
            Console::of_session(spawn_replay(&recorded, &in_tree_registry(), name.into()).unwrap())
        }
        _ => panic!("unknown start {arguments:?}"),
    }
}

#[test]
#[ignore = "slow"]
fn the_keys_of_each_mechanism_show_it_and_at_least_50_are_taught() {
    play_checklist(120, 48);
}

#[test]
#[ignore = "slow"]
fn the_keys_of_each_mechanism_show_it_at_80x24() {
    play_checklist(80, 24);
}

fn play_checklist(width: u16, height: u16) {
    let (mut numbers, mut n_taught, mut missing) = (Vec::new(), 0, Vec::new());
    for line in PAGE.lines() {
        let cells: Vec<&str> = line.split('|').map(|cell| cell.trim().trim_matches('`')).collect();
        let ["", number, mechanism, arguments, question, keys, texts, taught, ""] = cells[..] else {
            continue;
        };
        let Ok(number) = number.parse::<usize>() else { continue };
        numbers.push(number);
        n_taught += usize::from(taught == "yes" && !question.is_empty());
        let mut console = start(arguments, question);
        for step in keys.split("`, `") {
            if let Some(command) = step.strip_prefix(':') {
                console.command(command);
                continue;
            }
            for key in step.split_whitespace() {
                console.screen(width, height);
                console.keys(key);
            }
        }
        // The lesson's own text is above the status line, and does not count.
        let screen = console.screen(width, height);
        let (_, panes) = screen.split_once("‖ paused").unwrap_or_else(|| panic!("{mechanism}:\n{screen}"));
        // A text can continue on the next line of its pane.
        let panes = panes.replace("│\n│", " ").split_whitespace().collect::<Vec<_>>().join(" ");
        let absent = texts.split("`, `").filter(|text| !panes.contains(text));
        missing.extend(absent.map(|text| format!("{mechanism}: no {text:?} in\n{screen}")));
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
    assert_eq!(numbers, (1..=59).collect::<Vec<_>>());

    assert!(n_taught >= 50, "{n_taught}");
}
