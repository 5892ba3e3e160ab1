//! Tests for lessons in the console: the panel, key bindings and their effect on the session.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::{BackTo, Command, NavigateCommand, SessionHandle, spawn_sandbox};
use schedscope_tui::keymap::Key;
use schedscope_tui::keymap::key::parse_chord;
use schedscope_tui::lessons::{Course, Progress, bundled};
use schedscope_tui::settings::Appearance;
use schedscope_tui::shell::{Effect, Shell};
use schedscope_tui::theme::{ColorDepth, Theme};

struct Console {
    shell: Shell,
    session: SessionHandle,
}

impl Console {
    fn open(id: &str, theme: Theme) -> Self {
        let lessons = bundled::course().unwrap();
        let at = lessons.iter().position(|lesson| lesson.id == id).unwrap();
        let course = Course::open(lessons.into(), at, in_tree_registry(), Progress::default(), None).unwrap();
        let session = spawn_sandbox(course.initial(), "lesson".into(), None, None).unwrap();
        let mut shell = Shell::new(session.view(), Appearance::with_theme(theme, false));
        shell.open_course(course);
        Self { shell, session }
    }

    fn keys(&mut self, keys: &str) {
        let keys: Vec<Key> = parse_chord(keys).unwrap();
        for key in keys {
            for effect in self.shell.on_key(key) {
                let Effect::Session(command) = effect else { continue };
                self.send(command);
            }
        }
    }

    /// Sends a command to the session and waits until it has been processed.
    fn send(&mut self, command: Command) {
        let number = self.session.n_sent() + 1;
        assert!(self.session.send(command));
        let mut views = self.session.watch();
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(async {
            while views.borrow_and_update().n_processed < number {
                views.changed().await.unwrap();
            }
        });
        let view = self.session.view();
        self.shell.on_view(Arc::clone(&view));
    }

    fn screen(&mut self, width: u16, height: u16) -> String {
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
    bundled::course().unwrap().len()
}

#[test]
fn whole_lesson_fits_beside_the_panes() {
    let mut console = Console::open("filter", dark());
    let screen = console.screen(120, 36);
    assert!(screen.contains(&format!("lesson 4/{}", n_lessons())), "{screen}");
    assert!(screen.contains("On how many") && screen.contains("Q answer"), "{screen}");
    insta::assert_snapshot!("lesson_120", screen);
    assert!(!console.shell.has_overlay());
}

#[test]
fn on_a_small_screen_the_question_stays_above_the_panes() {
    let mut console = Console::open("filter", dark());
    let screen = console.screen(80, 24);
    assert!(!console.shell.has_overlay(), "the text fits in the panel: {screen}");
    assert!(screen.contains("On how many nodes can it run?"), "{screen}");
    insta::assert_snapshot!("lesson_80", screen);
}

#[test]
fn lesson_text_that_does_not_fit_opens_in_an_overlay() {
    let mut console = Console::open("filter", dark());
    let screen = console.screen(60, 20);
    assert!(console.shell.has_overlay(), "{screen}");
    assert!(screen.contains("Actual container usage"), "{screen}");
    console.keys("enter");
    let screen = console.screen(60, 20);
    assert!(!console.shell.has_overlay() && screen.contains("On how many"), "{screen}");
}

#[test]
fn correct_answer_advances_the_session_to_show_the_result() {
    let mut console = Console::open("filter", dark());
    console.screen(200, 60);
    console.keys("Q");
    assert!(console.shell.has_overlay());
    console.keys("3 enter");
    let screen = console.screen(200, 60);
    assert!(screen.contains("Not 3."), "{screen}");
    assert_eq!(console.session.view().scheduler.counts.cycles, 0, "a wrong answer changes nothing");
    console.keys("Q 1 enter");
    let screen = console.screen(200, 60);
    assert!(screen.contains("Right: 1."), "{screen}");
    assert_eq!(console.session.view().scheduler.counts.cycles, 1);
    // Rewinding returns to the start of the lesson.
    console.send(Command::Navigate(NavigateCommand::Back(BackTo::Start)));
    assert_eq!(console.session.view().scheduler.counts.cycles, 0);
    console.keys("Q");
    let screen = console.screen(200, 60);
    assert!(screen.contains("2/2 Could preemption help"), "{screen}");
    insta::assert_snapshot!("lesson_200", screen);
}

#[test]
fn keys_switch_list_and_close_lessons() {
    let mut console = Console::open("queues", dark());
    console.keys(": l e s s o n - n e x t enter");
    assert!(console.screen(120, 36).contains(&format!("lesson 2/{}", n_lessons())));
    console.keys(": l e s s o n - p r e v i o u s enter : l e s s o n - l i s t enter");
    assert!(console.screen(120, 36).contains(&format!("0 of {} done", n_lessons())));
    console.keys("esc : l e s s o n - p a n e l enter");
    let screen = console.screen(120, 36);
    assert!(!screen.contains("lesson 1/"), "{screen}");
}

#[test]
fn drawing_does_not_panic_at_any_size() {
    let mut console = Console::open("reading", dark());
    for width in (0..=250).step_by(7) {
        for height in (0..=70).step_by(3) {
            console.screen(width, height);
        }
    }
}

#[test]
fn lesson_and_console_keys_work_while_the_lesson_text_is_open() {
    let mut console = Console::open("filter", dark());
    console.keys(": l e s s o n - t e x t enter");
    assert!(console.screen(120, 36).contains("On how many"));
    assert!(console.shell.has_overlay());
    console.keys("Q 1 enter");
    console.screen(120, 36);
    console.keys(": l e s s o n - t e x t enter : l e s s o n - l i s t enter");
    let n = n_lessons();
    assert!(console.screen(120, 36).contains(&format!("0 of {n} done")), "the list replaces the text");
    console.keys("esc : l e s s o n - t e x t enter n");
    assert!(!console.shell.has_overlay(), "a step shows the panes");
    assert_eq!(console.session.view().scheduler.counts.cycles, 1);
}

#[test]
fn panes_stay_visible_after_an_answer_and_the_text_is_paged() {
    let mut console = Console::open("filter", dark());
    console.screen(80, 24);
    console.keys("Q 3 enter Q 1 enter");
    let screen = console.screen(80, 24);
    assert!(!console.shell.has_overlay(), "{screen}");
    assert!(screen.contains("matrix") && screen.contains("P more"), "{screen}");
    let mut seen = screen;
    for _ in 0..8 {
        console.keys("P");
        seen.push_str(&console.screen(80, 24));
        if seen.contains("P from the top") {
            break;
        }
    }
    assert!(seen.contains("Right: 1.") && seen.contains("P from the top"), "{seen}");
}

#[test]
fn wrong_answer_evidence_is_not_repeated_for_the_correct_answer() {
    let mut console = Console::open("filter", dark());
    console.screen(200, 60);
    console.keys("Q 3 enter Q 1 enter");
    let screen = console.screen(200, 60);
    assert!(screen.contains("Not 3.") && screen.contains("Right: 1."), "{screen}");
    let panel: Vec<&str> = screen.lines().filter_map(|line| line.rsplit('│').nth(1)).collect();
    let evidence =
        panel.iter().filter(|line| line.contains("node(s) had") || line.contains("Insufficient")).count();
    assert!(evidence <= 3, "{screen}");
}
