//! Tests the console's pages and completions against a real scheduler.

use std::sync::Arc;

use schedscope_analysis::traces;
use schedscope_analysis::traces::ResultPhase;
use schedscope_api::NamespacedName;
use schedscope_debugger::inspect::inspect;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{apply, drain, node, pod, sandbox};
use schedscope_session::{AnalysisCommand, SessionCommand, SessionView};
use schedscope_tui::keymap::load::KeymapSource;
use schedscope_tui::panes::{PaneId, Subject};
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::{MouseInput, Shell, ShellEffect};
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{dark_shell, press, screen, shell, type_command};
use super::fixture;

/// A node as `kubectl cordon` and the node controller leave it.
const CORDONED: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: closed}\nspec: {unschedulable: true, taints: [{key: \
    node.kubernetes.io/unschedulable, effect: NoSchedule}]}\nstatus: {allocatable: {cpu: '8', memory: 8Gi, pods: '9'}}\n---\n";

struct Console {
    simulator: Sandbox,
    shell: Shell,
}

impl Console {
    /// `big` fits only on the cordoned node; `tiny` was tried last.
    fn new() -> Self {
        let pods = pod("big", "4", "", "")
            + &pod("tiny", "1", "", "")
            + &pod("held", "1", "", ", schedulingGates: [{name: a.io/b}]")
            + &pod("stray", "1", "", ", schedulerName: defualt");
        let mut simulator = sandbox(&(node("small", "2") + CORDONED + &pods));
        drain(&mut simulator);
        let shell = dark_shell(fixture::session(simulator.scheduler().view()));
        let mut console = Self { simulator, shell };
        console.apply_effects(Vec::new());
        console
    }

    /// Executes the inspection requests among `effects` and returns the resulting screen.
    fn apply_effects(&mut self, effects: Vec<ShellEffect>) -> String {
        for effect in effects {
            let ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::Inspect(query))) = effect
            else {
                continue;
            };
            let mut view = fixture::session(self.simulator.scheduler().view());
            view.inspected = Some(Arc::new(inspect(self.simulator.scheduler(), &query)));
            self.shell.on_view(Arc::new(view));
        }
        screen(&mut self.shell, (99, 40))
    }

    fn keys(&mut self, keys: &str) -> String {
        let effects = press(&mut self.shell, keys);
        self.apply_effects(effects)
    }

    fn command(&mut self, line: &str) -> String {
        let effects = type_command(&mut self.shell, line);
        self.apply_effects(effects)
    }
}

#[track_caller]
fn assert_has(screen: &str, texts: &[&str]) {
    for text in texts {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
}

#[test]
fn cordon_and_its_taint_are_one_change_and_the_map_marks_it() {
    let mut console = Console::new();
    assert_has(&console.command("explain big"), &["2 are one change away"]);
    assert_has(&console.command("explain big closed"), &["only because it is cordoned"]);
    assert_has(&console.keys(":show_nodes z"), &["≡ closed", "cordoned"]);
}

#[test]
fn clicking_a_node_on_a_pod_page_evaluates_the_pair() {
    let mut console = Console::new();
    let page = console.command("explain big");
    let y = u16::try_from(page.lines().position(|line| line.starts_with("│ small")).unwrap()).unwrap();
    console.shell.on_mouse(MouseInput::Click, 3, y);
    console.shell.on_mouse(MouseInput::Click, 3, y);
    let pair = Subject::Evaluation(NamespacedName::new("default", "big"), Some("small".into()));
    assert_eq!(console.shell.selected(), Some(&pair));
}

#[test]
fn scheduling_gates_and_unknown_scheduler_names_are_explained() {
    let mut console = Console::new();
    assert_has(&console.command("explain held"), &["Gated by a.io/b"]);
    assert_has(
        &console.keys(":find s t r a y enter"),
        &["has the schedulerName \"defualt\"", "default-scheduler"],
    );
    console.simulator.edit(&Edit::DeletePod(NamespacedName::new("default", "stray"))).unwrap();
    assert!(console.simulator.scheduler().view().foreign_pods.is_empty());
}

#[test]
fn a_search_scrolls_to_its_section_and_ends_on_the_next_page() {
    let mut console = Console::new();
    console.command("describe pod big");
    assert_has(&console.keys("y"), &["kind: Pod"]);
    console.command("describe profile default-scheduler");
    assert!(!screen(&mut console.shell, (99, 16)).contains("DefaultBinder"));
    press(&mut console.shell, "/ t B i n d e r enter");
    assert_has(&screen(&mut console.shell, (99, 16)), &["DefaultBinder"]);
    let next = console.command("describe node small");
    assert_has(&next, &["cpu is the scarcest"]);
    assert!(!next.contains("/tBinder"), "{next}");
}

#[test]
fn settings_can_be_changed_and_user_key_bindings_are_kept() {
    let mut console = Console::new();
    let files = vec![("keys.toml".to_owned(), "[[global]]\non = 'n'\nrun = 'show log'\n".to_owned())];
    let keymap_source = KeymapSource { files };
    let appearance =
        Appearance { keymap: keymap_source.read().unwrap(), ..Appearance::new(ColorDepth::TrueColor) };
    console.shell = Shell::new(Arc::clone(console.shell.view()), appearance);
    assert!(console.command("set ascii on").is_ascii());
    console.keys("n");
    assert_eq!(console.shell.focused(), PaneId::Log);
}

#[test]
fn conditions_plugins_changes_and_paths_are_completed() {
    let mut console = Console::new();
    for (typed, completed) in [
        ("break plu", "break plugin"),
        ("break plugin == TaintT", "break plugin == TaintToleration"),
        ("run to attempts > 1 && node == sm", "run to attempts > 1 && node == small"),
        ("weight Ima", "weight ImageLocality"),
        ("whatif dr", "whatif drain"),
        ("apply ../../themes/sol", "apply ../../themes/solarized.toml"),
        ("set mouse\u{a0}of", "set mouse off"),
    ] {
        console.keys(":");
        console.shell.on_paste(typed);
        assert_has(&console.keys("tab"), &[&format!(":{completed}")]);
        console.keys("esc");
    }
}

#[test]
fn abbreviations_and_symbols_are_explained() {
    let mut console = Console::new();
    assert_has(&console.command("help PodAff"), &["InterPodAffinity: plugin"]);
    assert_has(&console.keys("esc ? ⊘"), &["preemption cannot help"]);
    assert_has(&console.keys("⊘"), &["No matching key, command or term"]);
}

#[test]
fn a_node_that_the_filter_hides_is_not_cordoned() {
    let mut console = Console::new();
    console.keys(":show_nodes");
    assert_eq!(press(&mut console.shell, "/ z z enter :cordon"), []);
    assert!(!console.shell.has_overlay());
    assert_eq!(press(&mut console.shell, "esc :cordon y").len(), 1);
}

#[test]
fn pinned_details_show_an_explicitly_opened_object() {
    let mut console = Console::new();
    console.keys(":show_details :pane_follow");
    assert_has(&console.command("describe node small"), &["details · node small · for default/big ─"]);
}

#[test]
fn view_keeps_the_pod_names_from_when_it_was_created() {
    let mut simulator = Console::new().simulator;
    let before = simulator.scheduler().view();
    simulator.edit(&Edit::DeletePod(NamespacedName::new("default", "big"))).unwrap();
    apply(&mut simulator, &pod("late", "1", "", ""));
    drain(&mut simulator);
    let [before, apply_effects] = [before, simulator.scheduler().view()].map(|view| {
        let names =
            view.pod_names.iter().map(|pod| [pod.bare(), if pod.is_assigned { "*" } else { "" }].concat());
        names.collect::<Vec<_>>().join(" ")
    });
    assert_eq!((&*before, &*apply_effects), ("big held stray tiny*", "held late* stray tiny*"));
}

fn shell_with_many_fuzzy_matches() -> Shell {
    let names = (0..3_000).map(|i| format!("a/w-e-b-{i}")).chain(["z/web".to_owned()]);
    let mut view = fixture::empty_view();
    view.active_q =
        names.map(|name| fixture::queue_row(fixture::pod(&name).pod(), 0, fixture::now())).collect();
    dark_shell(fixture::session(view))
}

#[test]
fn best_match_is_found_after_thousands_of_fuzzy_matches() {
    for keys in [
        ":find w e b enter",
        ":find / space w e b enter",
        ":find w e b space ! q enter",
        ": d e s c r i b e space p o d space w e b tab enter",
    ] {
        let mut shell = shell_with_many_fuzzy_matches();
        press(&mut shell, keys);
        assert_eq!(shell.selected(), Some(&Subject::Pod(NamespacedName::new("z", "web"))), "{keys}");
    }
}

#[test]
fn truncated_name_lists_report_their_counts() {
    for (keys, expected) in [
        (":find a / w - e", "at least 2000 of"),
        (":find ^ a /", "at least 2000 of"),
        (": e x p l a i n space", "top 200"),
        (":find ^ z /", " 1 of "),
        (":find / space E B $", " 1 of "),
        (":find / W space ! - b -", " 1 of "),
    ] {
        let mut shell = shell_with_many_fuzzy_matches();
        press(&mut shell, keys);
        let screen = screen(&mut shell, (99, 40));
        assert!(screen.contains(expected), "{screen}");
    }
}

#[test]
fn a_pod_is_not_for_another_scheduler_once_a_profile_has_its_name() {
    let mut simulator = Console::new().simulator;
    let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{schedulerName: defualt}]";
    simulator.edit(&Edit::Configure { source: "test".to_owned(), text: text.to_owned() }).unwrap();
    let view = simulator.scheduler().view();
    assert_eq!(view.foreign_pods.keys().map(|key| &*key.name).collect::<Vec<_>>(), ["big", "held"]);
}

#[test]
fn pod_bound_to_a_missing_node_is_not_reported_as_deleted() {
    let mut console = Console::new();
    apply(&mut console.simulator, &pod("orphan", "1", "", ", nodeName: lost"));
    let scheduler = Arc::new(console.simulator.scheduler().view());
    console.shell.on_view(Arc::new(SessionView { scheduler, ..fixture::session(fixture::empty_view()) }));
    let screen = console.command("describe pod orphan");
    assert!(screen.contains("It is bound to lost, which does not exist."), "{screen}");
}

#[test]
fn completion_ranks_a_pending_pod_above_hundreds_of_bound_pods() {
    let running: String = (0..250).map(|i| pod(&format!("web-{i}"), "1m", "", ", nodeName: small")).collect();
    let view = sandbox(&(node("small", "2") + &running + &pod("web-z", "1", "", ""))).scheduler().view();
    for typed in ["", "d e f", "w e b", "w b"] {
        let mut shell = shell(fixture::session(view.clone()), Theme::mono(), false);
        press(&mut shell, &format!("5 : d e s c r i b e space p o d space {typed} tab enter"));
        assert_eq!(shell.selected(), Some(&Subject::Pod(NamespacedName::new("default", "web-z"))), "{typed}");
    }
}

#[test]
fn cell_does_not_suggest_preemption_when_no_victim_was_found() {
    for (priority, expected) in
        [("", "on this node and cannot help"), (", priority: 9", "Preemption may help")]
    {
        let pods = pod("there", "2", "", ", nodeName: small") + &pod("late", "1", "", priority);
        let mut simulator = sandbox(&(node("small", "2") + &pods));
        simulator.step_cycle();
        let trace = simulator.scheduler().view().cycle.unwrap();
        assert_has(
            &traces::plugin_result(&trace, ResultPhase::Filter, "small", "NodeResourcesFit").text(),
            &[expected],
        );
    }
}
