//! Tests for lessons in the console: the panel, key bindings and their effect on the session.

use std::sync::Arc;
use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{SessionCommand, SessionHandle, spawn_sandbox};
use schedscope_tui::keymap::Key;
use schedscope_tui::keymap::load::{built_in, with_overrides};
use schedscope_tui::lessons::{Course, CourseProgress};
use schedscope_tui::panes::PaneId;
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::{MouseInput, Shell, ShellEffect};
use schedscope_tui::theme::{ColorDepth, Theme};

pub struct Console {
    shell: Shell,
    session: SessionHandle,
}

impl Console {
    pub fn of_session(session: SessionHandle) -> Self {
        Self { shell: Shell::new(session.view(), Appearance::with_theme(dark(), false)), session }
    }

    pub fn open(id: &str) -> Self {
        Self::with_appearance(id, Appearance::with_theme(dark(), false))
    }

    fn with_appearance(id: &str, appearance: Appearance) -> Self {
        let lessons = super::course();
        let at = lessons.iter().position(|lesson| lesson.is_named(id)).unwrap();
        let course =
            Course::open(lessons.into(), at, in_tree_registry(), CourseProgress::default(), None).unwrap();
        let session = spawn_sandbox(course.initial(), "lesson".into(), None, None).unwrap();
        let mut shell = Shell::new(session.view(), appearance);
        let effects = shell.open_course(course);
        let mut console = Self { shell, session };
        console.apply(effects);
        console
    }

    pub fn keys(&mut self, keys: &str) {
        for key in keys.split(' ') {
            let effects = self.shell.on_key(Key::parse(key).unwrap());
            self.apply(effects);
        }
    }

    pub fn command(&mut self, line: &str) {
        self.keys(":");
        self.shell.on_paste(line);
        self.keys("enter");
    }

    fn apply(&mut self, effects: Vec<ShellEffect>) {
        for effect in effects {
            let ShellEffect::Session(command) = effect else { continue };
            self.send(command);
        }
    }

    fn n_cycles(&self) -> u64 {
        self.session.view().scheduler.counts.cycles
    }

    /// Sends a command to the session and waits until it has been processed.
    fn send(&mut self, command: SessionCommand) {
        let number = self.session.n_sent() + 1;
        assert!(self.session.send(command));
        let mut views = self.session.watch();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime.block_on(async {
            let processed = views.wait_for(|view| view.n_processed >= number);
            tokio::time::timeout(Duration::from_secs(60), processed).await.unwrap().unwrap();
        });
        let view = self.session.view();
        self.shell.on_view(Arc::clone(&view));
    }

    pub fn screen(&mut self, width: u16, height: u16) -> String {
        let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
        self.shell.draw(&mut buffer);
        // Draw twice, because the second frame uses state computed by the first.
        self.shell.draw(&mut buffer);
        let row = |y: u16| -> String {
            (0..width).map(|x| buffer.cell((x, y)).map_or(" ", |cell| cell.symbol())).collect::<String>()
        };
        (0..height).map(|y| row(y).trim_end().to_owned()).collect::<Vec<_>>().join("\n")
    }
}

fn dark() -> Theme {
    Theme::dark(ColorDepth::TrueColor)
}

fn n_lessons() -> usize {
    super::course().len()
}

/// Returns the column and row at which a text starts.
fn find(screen: &str, text: &str) -> (usize, usize) {
    let position = |(y, line): (usize, &str)| Some((line[..line.find(text)?].chars().count(), y));
    screen.lines().enumerate().find_map(position).unwrap_or_else(|| panic!("no {text:?} in\n{screen}"))
}

#[test]
fn queues_are_beside_the_cycle_and_the_matrix_where_there_is_room() {
    for (width, height) in [(120, 36), (200, 60)] {
        let mut console = Console::open("score");
        console.keys("n");
        let screen = console.screen(width, height);
        assert_eq!(find(&screen, "╭ cycle").1, find(&screen, "╭ activeQ").1, "{screen}");
        assert_eq!(find(&screen, "╭ cycle").0, find(&screen, "├ matrix").0, "{screen}");
        assert!(screen.contains("Both nodes are feasible") && screen.contains("[Hint]"), "{screen}");
    }
}

#[test]
fn lesson_shows_its_cluster_beside_the_question() {
    for (width, height) in [(80, 24), (120, 36), (200, 60)] {
        let screen = Console::open("preemption").screen(width, height);
        let (_, panes) = screen.split_once("4 History").unwrap();
        assert!(
            [" node-1 ", " node-2 ", "catalog prio 100"].iter().all(|row| panes.contains(row)),
            "{screen}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn every_lesson_opens_with_the_map_or_the_inspector() {
    for lesson in super::course() {
        let screen = Console::open(&lesson.id).screen(120, 36);
        let is_about_rules = ["rules", "reserve", "permit"].contains(&lesson.id.as_str());
        let pane = if lesson.course == "internals" && !is_about_rules || lesson.id == "sampling" {
            "inspector"
        } else {
            "nodes"
        };
        assert!(screen.contains(&format!("├ {pane} ")) || screen.contains(&format!("╭ {pane} ")), "{screen}");
    }
}

#[test]
fn the_steps_of_the_first_question_are_applied_when_a_lesson_opens() {
    let mut console = Console::open("binding");
    console.keys("n 3");
    let view = console.session.view();
    assert!(
        view.internals
            .as_ref()
            .unwrap()
            .nodes
            .get(&"node-1".into())
            .assumed
            .iter()
            .any(|pod| &*pod.name == "web")
    );
}

#[test]
fn an_answer_shows_its_panel_of_the_inspector_and_the_keys_of_the_pane_work_at_once() {
    let mut console = Console::open("internals");
    console.command("lesson reveal");
    let screen = console.screen(120, 36);
    assert!(screen.contains("PreFilterResult restricts the search"), "{screen}");
    console.keys("S");
    let screen = console.screen(120, 36);
    assert!(screen.contains("Filter, call 1 of"), "{screen}");
}

#[test]
fn at_80x24_an_answer_shows_rows_of_the_inspector_and_its_instructions_stay() {
    let mut console = Console::open("domain-counts");
    console.command("lesson reveal");
    let screen = console.screen(80, 24);
    assert!(screen.split_once("╭ inspector").unwrap().1.contains("PreFilterPodTopologySpread"), "{screen}");
    console.keys("s");
    let screen = console.screen(80, 24);
    assert!(screen.contains("The skew is measured"), "{screen}");
}

#[test]
fn evidence_is_covered_at_every_size_until_any_answer_is_given() {
    for (width, height) in [(80, 24), (120, 36), (200, 60)] {
        let mut console = Console::open("heaps");
        console.command("lesson reveal");
        console.keys("enter tab");
        assert!(!console.screen(width, height).contains("next pop"));

        console.command("answer checkout");
        let screen = console.screen(width, height);
        assert!(
            screen.contains("next pop: default/report-job") && screen.contains("Only podBackoffQ"),
            "{screen}"
        );
    }
}

/// A row that has a different text at another width would not be covered there.
#[test]
#[ignore = "slow"]
fn all_evidence_is_also_found_on_larger_screens() {
    let mut missing = Vec::new();
    for lesson in super::course().iter().filter(|lesson| !lesson.questions[0].evidence.is_empty()) {
        let mut console = Console::open(&lesson.id);
        for question in &lesson.questions {
            console.command("lesson reveal");
            for (width, height) in [(120, 36), (160, 48)] {
                let screen = console.screen(width, height);
                let panes =
                    screen.split_once("‖ paused").unwrap().1.split_whitespace().collect::<Vec<_>>().join(" ");
                let absent = question.evidence.iter().filter(|row| !panes.contains(row.text()));
                missing.extend(absent.map(|row| format!("no {:?} in\n{screen}", row.text())));
            }
            console.command("answer");
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n"));
}

#[test]
fn one_escape_returns_from_the_inspector_to_the_lesson() {
    for keys in ["s s s m m esc", "s s s S S esc"] {
        let mut console = Console::open("skip");
        console.keys(keys);
        assert!(console.screen(80, 24).contains("enter confirm"), "{keys}");
    }
}

#[test]
fn the_question_that_gives_way_to_the_evidence_is_one_key_away() {
    let mut console = Console::open("skip");
    console.command("lesson reveal");
    assert!(!console.screen(80, 24).contains("There are 4 nodes"));
    console.keys("pgup");
    assert!(console.screen(80, 24).contains("There are 4 nodes"));
}

#[test]
fn names_of_a_choice_can_be_given_in_any_order() {
    let mut console = Console::open("preemption");
    console.command("answer batch-2, batch-1");
    assert!(console.screen(80, 24).contains("Correct: batch-1, batch-2"));
}

#[test]
fn typing_starts_the_answer_and_leaves_the_question_visible() {
    let mut console = Console::open("score");
    console.keys("6 0");
    assert!(console.screen(80, 24).contains("What is the NodeResourcesFit score"));
    console.keys("enter");
    assert!(console.screen(80, 24).contains("Correct: 60"));

    // Its choices are numbers.
    let mut console = Console::open("skip");
    console.keys("2 enter");
    assert!(console.screen(80, 24).contains("Correct: 2"));
}

#[test]
fn letters_start_a_name_and_are_keys_again_after_tab() {
    let mut console = Console::open("reading");
    console.command("lesson reveal");
    console.keys("enter");
    let before = console.n_cycles();

    console.keys("n o n e");
    assert!(console.screen(80, 24).contains("❯ none"));
    assert_eq!(console.n_cycles(), before);

    console.keys("esc tab n");
    assert_eq!(console.n_cycles(), before + 1);
}

#[test]
fn internals_are_built_only_while_the_inspector_is_shown() {
    let mut console = Console::open("queues");
    for (key, is_built) in [("n", false), ("3", true), ("n", true), ("2", false)] {
        console.keys(key);
        assert_eq!(console.session.view().internals.is_some(), is_built, "after {key}");
    }
}

#[test]
fn lesson_screens() {
    let mut console = Console::open("ports");
    insta::assert_snapshot!("lesson_80", console.screen(80, 24));
    console.keys("enter");
    insta::assert_snapshot!("lesson_120", console.screen(120, 36));
    console.keys("enter");
    insta::assert_snapshot!("lesson_200", console.screen(200, 60));
}

#[test]
#[ignore = "slow"]
fn every_question_fits_at_80x24_and_the_course_can_be_completed() {
    let mut console = Console::open("overview");
    for lesson in super::course() {
        for question in &lesson.questions {
            let screen = console.screen(80, 24);
            assert!(screen.contains(&lesson.title) && screen.contains("[Show answer]"), "{screen}");
            assert!(!screen.contains("more above") && !screen.contains("more below"), "{screen}");
            match question.choices.iter().position(|choice| *choice == question.expect) {
                Some(index) => console.keys(&format!("{}enter", "down ".repeat(index))),
                None => {
                    console.keys("enter");
                    console.shell.on_paste(&question.expect);
                    console.keys("enter");
                }
            }
            let screen = console.screen(80, 24);
            assert!(screen.contains("Correct: "), "{screen}");
            console.keys("enter");
        }
    }
    let n = n_lessons();
    assert!(console.screen(80, 24).contains(&format!("{n} of {n} completed")));
}

#[test]
fn at_80x24_a_step_shows_the_question_the_cycle_and_the_matrix() {
    let mut console = Console::open("filter");
    console.keys("n");
    let screen = console.screen(80, 24);
    for text in ["On how many nodes", " cycle 1 · ", " matrix · ", "★ node-4", "esc back to the lesson"] {
        assert!(screen.contains(text), "no {text:?} in\n{screen}");
    }
    console.keys("esc");
    assert!(console.screen(80, 24).contains("Actual container usage"));
}

#[test]
fn incorrect_answer_advances_the_session_and_shows_the_whole_reason() {
    let mut console = Console::open("filter");
    console.keys("3 enter");
    let screen = console.screen(80, 24);
    assert!(screen.contains("Incorrect: 3. Answer: 1") && screen.contains("only 2Gi of memory."), "{screen}");
    assert_eq!(console.n_cycles(), 1);
    console.keys("b");
    assert_eq!(console.n_cycles(), 0);
    console.keys("esc enter");
    assert!(console.screen(120, 36).contains("2/2 Could preemption help"));
}

#[test]
fn letters_and_digits_keep_their_meaning_if_the_choices_are_names() {
    let mut console = Console::open("queues");
    for key in ('a'..='z').chain('A'..='Z').chain('0'..='9') {
        console.shell.on_key(Key::parse(&key.to_string()).unwrap());
        console.keys("esc esc esc");
        let screen = console.screen(120, 36);
        assert!(!screen.contains("orrect: ") && screen.contains("enter confirm"), "{key}: {screen}");
    }
    console.keys("4");
    assert_eq!(console.shell.focused(), PaneId::Timeline);
    console.keys("esc");
    assert_eq!(console.shell.on_key(Key::parse("q").unwrap()), [ShellEffect::Quit]);
}

#[test]
fn menu_follows_the_users_keymap() {
    let keys = "[[list]]\non = 'enter'\nrun = 'none'\n[[list]]\non = 'o'\nrun = 'open'\n\
                [[stepper]]\non = 'a'\nrun = 'cycle'\n";
    let mut appearance = Appearance::with_theme(dark(), false);
    appearance.keymap = with_overrides(built_in(), "keys.toml", keys).unwrap();
    let mut console = Console::with_appearance("queues", appearance);
    console.keys("enter");
    let screen = console.screen(80, 24);
    assert!(screen.contains("o confirm") && !screen.contains("Incorrect"), "{screen}");
    console.keys("o");
    assert!(console.screen(80, 24).contains("Incorrect: report-job"));
    console.keys("a");
    assert_eq!(console.n_cycles(), 2);
}

#[test]
fn list_keys_go_to_the_panes_after_tab() {
    let mut console = Console::open("queues");
    console.screen(120, 36);
    console.keys("tab down enter");
    assert_eq!(console.shell.focused(), PaneId::Details);
    assert!(!console.screen(120, 36).contains("Incorrect"));
    console.keys("esc enter");
    assert_eq!(console.shell.focused(), PaneId::Queues);
    assert!(console.screen(120, 36).contains("Incorrect: report-job"));
}

#[test]
fn click_on_a_choice_submits_it() {
    let mut console = Console::open("queues");
    let (x, y) = find(&console.screen(80, 24), "[checkout]");
    let effects = console.shell.on_mouse(MouseInput::Click, x.try_into().unwrap(), y.try_into().unwrap());
    console.apply(effects);
    assert!(console.screen(80, 24).contains("Correct: checkout"));
}

#[test]
fn commands_and_the_list_switch_lessons() {
    let mut console = Console::open("overview");
    console.command("lesson next");
    assert!(console.screen(120, 36).contains(&format!("lesson 2/{}", n_lessons())));
    console.keys("G enter");
    assert!(console.screen(120, 36).contains(&format!("0 of {} completed", n_lessons())));
    console.keys("up enter");
    assert!(console.screen(120, 36).contains("lesson 1/"));
}

#[test]
fn zoom_hides_the_panel() {
    let mut console = Console::open("overview");
    console.keys("z");
    assert!(!console.screen(120, 36).contains("lesson 1/"));
    console.keys("esc");
    assert!(console.screen(120, 36).contains("lesson 1/"));
}

#[test]
fn text_that_does_not_fit_is_paged_and_the_menu_stays() {
    for (width, height) in [(60, 20), (40, 12)] {
        let mut console = Console::open("backoff");
        let screen = console.screen(width, height);
        assert!(screen.contains("1/3 What is") && !screen.contains("Pod postgres"), "{screen}");
        console.keys(&["pgup"; 8].join(" "));
        let screen = console.screen(width, height);
        for text in ["Pod postgres", "pgdn more below", "[unschedulable]"] {
            assert!(screen.contains(text), "no {text:?} in\n{screen}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn drawing_does_not_panic_at_any_size() {
    let mut console = Console::open("reading");
    for key in ["enter", "tab"] {
        console.keys(key);
        for width in (0..=250).step_by(13) {
            for height in (0..=70).step_by(5) {
                console.screen(width, height);
            }
        }
    }
}
