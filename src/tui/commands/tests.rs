//! Tests of command line parsing and completion.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::{Node, ObjectMeta, Pod};
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::view::View;
use schedscope_session::{SessionCommand, SessionView};

use super::*;
use crate::panes::Subject;
use crate::theme::library::Themes;

fn view() -> SessionView {
    let nodes = ["a-1", "a-2", "b-1"].map(|name| {
        let metadata = ObjectMeta { name: Str::from(name), ..ObjectMeta::default() };
        Arc::new(NodeInfo::with_node(Arc::new(Node { metadata, ..Node::default() })))
    });
    let metadata = ObjectMeta { namespace: "shop".into(), name: "web".into(), ..ObjectMeta::default() };
    let in_flight = vec![Arc::new(Pod { metadata, ..Pod::default() })];
    let pods = in_flight.iter().map(|pod| (pod.key(), Arc::clone(pod))).collect();
    let mut view = View { nodes: nodes.to_vec(), in_flight, pods, ..View::default() };
    view.pod_names.insert(&view.in_flight[0]);
    SessionView::new(Str::from("sample"), Arc::new(view))
}

fn parse_line(line: &str, selected: Option<&Subject>) -> Result<ParsedCommand, String> {
    parse(
        line,
        &CommandCx {
            view: &view(),
            selected,
            pod: selected.and_then(Subject::pod),
            themes: &Themes::default(),
            is_script: false,
        },
    )
    .map_err(|error| error.to_string())
}

fn edit(line: &str) -> Edit {
    let node = Subject::Node(Str::from("a-1"));
    match parse_line(line, Some(&node)).unwrap() {
        ParsedCommand::Session(SessionCommand::Edit(edit))
        | ParsedCommand::Confirm { command: SessionCommand::Edit(edit), .. } => edit,
        other => unreachable!("{other:?}"),
    }
}

#[test]
fn durations_are_parsed_like_kubectl() {
    let millis = |text: &str| parse_duration(text).map(|duration| duration.as_millis());
    assert_eq!(millis("10s"), Ok(10_000));
    assert_eq!(millis("1m30s"), Ok(90_000));
    assert_eq!(millis("500ms"), Ok(500));
    assert_eq!(millis("2h"), Ok(7_200_000));
    assert_eq!(millis("7"), Ok(7_000));
    assert_eq!(millis("1.5s"), Ok(1_500));
    for invalid in ["", "s", "10x", "1m30", "-1s"] {
        assert!(parse_duration(invalid).is_err(), "{invalid}");
    }
}

#[test]
fn omitted_arguments_default_to_the_selection() {
    let a = || Str::from("a-1");
    assert_eq!(edit("cordon"), Edit::Cordon(a()));
    assert_eq!(edit("uncordon b-1"), Edit::Uncordon(Str::from("b-1")));
    let taint = |node: &str| Edit::Taint { node: Str::from(node), taint: "gpu=yes:NoSchedule".to_owned() };
    assert_eq!(edit("taint gpu=yes:NoSchedule"), taint("a-1"));
    assert_eq!(edit("taint b-1 gpu=yes:NoSchedule"), taint("b-1"));
    assert_eq!(edit("label b-1 disk-"), Edit::Label { node: Str::from("b-1"), label: "disk-".to_owned() });
    assert_eq!(edit("delete"), Edit::DeleteNode(a()));
    assert_eq!(edit("delete pod shop/web"), Edit::DeletePod(NamespacedName::new("shop", "web")));
    assert_eq!(parse_line("cordon", None), Err("no node is selected: specify one".to_owned()));
}

#[test]
fn deletions_require_confirmation() {
    let parsed = parse_line("delete node a-1", None).unwrap();
    assert!(matches!(parsed, ParsedCommand::Confirm { prompt, .. } if prompt == "Delete node a-1?"));
    let key = NamespacedName::new("shop", "data");
    assert_eq!(edit("delete pvc shop/data"), Edit::Delete { kind: Kind::PersistentVolumeClaim, key });
    let key = NamespacedName::cluster("fast");
    assert_eq!(edit("delete storageclass fast"), Edit::Delete { kind: Kind::StorageClass, key });
    assert!(parse_line("delete thing x", None).is_err());
    assert_eq!(parse_line("delete pod shop/nope", None), Err("pod shop/nope not found".to_owned()));
    assert_eq!(
        parse_line("delete node z-1", None),
        Err("there is no node z-1; did you mean \"a-1\"?".to_owned())
    );
}

#[test]
fn create_builds_a_pod_or_prompts_for_one() {
    assert_eq!(parse_line("create pod", None), Ok(ParsedCommand::Action(Action::AddPod)));
    let Edit::Apply { source, text } = edit("create pod shop/new cpu=1") else { unreachable!() };
    assert_eq!(source, "create pod shop/new");
    assert!(text.contains("\"namespace\":\"shop\""), "{text}");
}

#[test]
fn the_name_of_an_action_is_a_command_line() {
    for info in Action::TABLE.iter().filter(|info| info.action.is_runnable()) {
        assert_eq!(check_name(info.name), Ok(()), "{}", info.name);
    }
    assert_eq!(parse_line("select-last", None), Ok(ParsedCommand::Action(Action::SelectLast)));
    assert!(parse_line("delete-backward", None).is_err());
}

#[test]
fn palette_lists_each_name_and_description_once_and_no_cursor_movement() {
    let names: BTreeSet<_> = command_names().map(|candidate| candidate.line).collect();
    let descriptions: BTreeSet<_> = command_names().map(|candidate| candidate.description).collect();
    assert_eq!((names.len(), descriptions.len()), (command_names().count(), command_names().count()));
    assert!(names.contains("cycle") && !names.contains("select-next") && !names.contains("accept"));
    for info in Action::TABLE.iter().filter(|info| info.is_palette_only) {
        let command = info.name.split(' ').next().unwrap();
        assert!(names.contains(command), "{} has no key and is not in the palette", info.name);
    }

    let n_commands = completions("").len();
    assert!(n_commands <= 40, "{n_commands} commands: make a new one a form of an existing one");
}

fn completions(line: &str) -> Vec<String> {
    let cx =
        CommandCx { view: &view(), selected: None, pod: None, themes: &Themes::default(), is_script: false };
    complete(line, &cx).into_iter().map(|candidate| candidate.line).collect()
}

#[test]
fn a_form_is_completed_after_its_parent_and_also_runs_without_it() {
    for form in COMMANDS {
        let Some(parent) = form.parent else { continue };
        assert!(completions(&format!("{parent} ")).contains(&form.full_name()), "{}", form.name);
    }
    assert_eq!(completions("node cordon b"), ["node cordon b-1"]);

    for line in ["set speed 5", "node cordon a-1", "branch compare 0 1", "goto next failure", "get pods shop"]
    {
        let (_, short) = line.split_once(' ').unwrap();
        assert_eq!(parse_line(line, None).unwrap(), parse_line(short, None).unwrap(), "{line}");
    }
}

#[test]
fn a_change_of_the_selected_node_names_it_and_requires_confirmation() {
    let node = Subject::Node(Str::from("a-2"));
    for line in ["cordon", "uncordon", "drain", "drain --force", "taint a=b:NoSchedule", "label a=b"] {
        let parsed = parse_line(line, Some(&node)).unwrap();
        let expected = format!("Run :{line} on node a-2?");
        assert!(
            matches!(&parsed, ParsedCommand::Confirm { prompt, .. } if *prompt == expected),
            "{parsed:?}"
        );
    }
    assert!(matches!(parse_line("cordon a-1", Some(&node)), Ok(ParsedCommand::Session(_))));
}

#[test]
fn explain_evaluates_a_pod_and_help_defines_a_term() {
    let evaluation = Subject::Evaluation(NamespacedName::new("shop", "web"), None);
    assert_eq!(parse_line("explain shop/web", None), Ok(ParsedCommand::Open(evaluation)));
    assert_eq!(parse_line("help backoffQ", None), Ok(ParsedCommand::Help("backoffQ".to_owned())));
    assert!(matches!(parse_line("explain backoffQ", None), Ok(ParsedCommand::Definitions(_))));
}

#[test]
fn completion_offers_commands_then_their_arguments() {
    let lines = |line| completions(line);
    assert_eq!(lines("unc")[0], "uncordon");
    assert_eq!(lines("q")[0], "quit");
    assert_eq!(lines("cordon a"), ["cordon a-1", "cordon a-2"]);
    assert_eq!(lines("delete ")[..2], ["delete pod", "delete node"]);
    assert!(lines("delete p").contains(&"delete persistentvolumeclaim".to_owned()));
    assert_eq!(lines("permit "), ["permit allow", "permit reject"]);
    assert_eq!(lines("advance ").len(), 5);
    assert_eq!(lines("create node n cpu=4 m"), ["create node n cpu=4 memory="]);
    assert!(!lines("create pod web cpu=1 ").contains(&"create pod web cpu=1 cpu=".to_owned()));
    assert_eq!(lines("delete node b"), ["delete node b-1"]);
    assert_eq!(lines("taint a-1 ").len(), 3);
    assert_eq!(lines("set theme lig"), ["set theme light"]);
    assert_eq!(lines("pause x"), [""; 0]);
}

#[test]
fn every_form_of_a_name_that_kubectl_accepts_has_the_same_meaning() {
    let lines =
        ["cordon {}", "drain {} --force", "taint {} a=b:NoSchedule", "describe {}", "delete {}", "edit {}"];
    let of_nodes = lines.map(|line| (line, "node a-2", ["node/a-2", "nodes/a-2", "no a-2"]));
    let lines =
        ["explain {}", "explain {} node/a-1", "fix {}", "capacity {}", "delete {}", "previous change {}"];
    let of_pods = lines.map(|line| (line, "pod shop/web", ["pod/shop/web", "po/shop/web", "pods shop/web"]));
    for (line, canonical, forms) in of_nodes.into_iter().chain(of_pods) {
        let expected = parse_line(&line.replace("{}", canonical), None).unwrap();
        for form in forms {
            assert_eq!(parse_line(&line.replace("{}", form), None).as_ref(), Ok(&expected), "{line} {form}");
        }
    }
    assert_eq!(edit("cordon node/a-2"), Edit::Cordon(Str::from("a-2")));
}

#[test]
fn a_condition_on_an_unknown_node_is_rejected_with_a_suggestion() {
    for line in
        ["break node == a-77", "run to chosen != a-77", "back to feasible > 1 && !(nominated == a-77)"]
    {
        let error = parse_line(line, None).unwrap_err();
        assert!(error.starts_with("there is no node a-77"), "{line}: {error}");
    }
    assert!(parse_line("break node == b-2", None).unwrap_err().contains("did you mean"));
    assert!(parse_line("break node == a-1 || node ~ new-*", None).is_ok());
}

/// The check of a lesson executes session commands, and reads no file.
#[test]
fn a_what_if_with_a_file_is_no_session_command() {
    for arguments in ["apply /a.yaml", "audit --accept /a.txt"] {
        let expected = ParsedCommand::LoadFile(FileKind::WhatIf, arguments.to_owned());
        assert_eq!(parse_line(&format!("whatif {arguments}"), None), Ok(expected));
    }
}

#[test]
fn replay_says_how_to_open_a_recording() {
    assert!(parse_line("replay a.rec", None).unwrap_err().contains("run schedscope replay FILE"));
}
