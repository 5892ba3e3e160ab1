//! Tests that drive the shell with keys, using fake panes that record their actions.

use std::cell::RefCell;
use std::rc::Rc;

use schedscope_api::objects::{Node, ObjectMeta};
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::view::View;
use schedscope_session::{Notice, Speed};

use super::*;
use crate::keymap::{key, load};
use crate::panes::Cx;
use crate::theme::{ColorDepth, Theme};

mod live;

type ActionLog = Rc<RefCell<Vec<(PaneId, Action)>>>;

/// A pane that records every action and handles a fixed set of them.
struct FakePane {
    id: PaneId,
    actions: ActionLog,
    selected: Option<Subject>,
}

impl Pane for FakePane {
    fn id(&self) -> PaneId {
        self.id
    }

    fn title(&self, _cx: &Cx<'_>) -> ratatui::text::Line<'static> {
        self.id.as_str().into()
    }

    fn contexts(&self) -> &'static [Context] {
        match self.id {
            PaneId::Cycle => &[Context::Cycle, Context::List],
            _ => &[Context::List],
        }
    }

    fn handle(&mut self, action: Action, _cx: &Cx<'_>) -> Outcome {
        self.actions.borrow_mut().push((self.id, action));
        match action {
            Action::SelectNext | Action::SelectPrevious | Action::SelectFirst => Outcome::Changed,
            Action::Open if self.id == PaneId::Queues => {
                Outcome::Request(Request::OpenDetails(Subject::Node(Str::from("n"))))
            }
            _ => Outcome::Ignored,
        }
    }

    fn render(&mut self, _area: Rect, _buf: &mut Buffer, _cx: &Cx<'_>) {}

    fn hit(&mut self, _position: Position, _cx: &Cx<'_>) -> Outcome {
        self.actions.borrow_mut().push((self.id, Action::Open));
        Outcome::Changed
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        let pod = |name: &str| Subject::Pod(NamespacedName::new("filtered", name));
        self.selected = filter.map(pod);
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.selected.clone()
    }
}

struct Console {
    shell: Shell,
    actions: ActionLog,
    effects: Vec<ShellEffect>,
}

fn session_view() -> SessionView {
    SessionView {
        speed: Speed::Times(10),
        elapsed: Duration::from_secs(134),
        ..SessionView::new(Str::from("sample"), Arc::new(View::default()))
    }
}

impl Console {
    fn new() -> Self {
        let actions = ActionLog::default();
        let panes = PaneId::ALL.map(|id| -> Box<dyn Pane> {
            let node = Subject::Node(Str::from("node-1"));
            let selected = (id == PaneId::Nodes).then_some(node);
            Box::new(FakePane { id, actions: Rc::clone(&actions), selected })
        });
        let shell =
            Shell::with_panes(panes, Arc::new(session_view()), Appearance::new(ColorDepth::TrueColor));
        Self { shell, actions, effects: Vec::new() }
    }

    /// Creates a console with the real panes.
    fn with_view(view: SessionView) -> Self {
        let shell = Shell::new(Arc::new(view), Appearance::with_theme(Theme::mono(), true));
        Self { shell, actions: ActionLog::default(), effects: Vec::new() }
    }

    fn take_effects(&mut self) -> Vec<ShellEffect> {
        mem::take(&mut self.effects)
    }

    /// Presses keys given in keymap syntax. A word such as `:show_log` goes to a pane.
    fn press(&mut self, keys: &str) -> &mut Self {
        for word in keys.split_whitespace() {
            match word.strip_prefix(":show_") {
                Some(pane) => _ = self.command(&format!("show {pane}")),
                None => self.effects.extend(self.shell.on_key(Key::parse(word).unwrap())),
            }
        }
        self
    }

    /// Types characters.
    fn type_(&mut self, text: &str) -> &mut Self {
        for c in text.chars() {
            self.effects.extend(self.shell.on_key(Key::plain(key::Code::Char(c))));
        }
        self
    }

    /// Types a command line and submits it.
    fn command(&mut self, line: &str) -> &mut Self {
        self.press(":").type_(line).press("enter")
    }

    fn footer(&mut self, width: u16) -> String {
        self.screen(width, 24).lines().last().unwrap().to_owned()
    }

    fn notice_line(&mut self, width: u16) -> String {
        self.screen(width, 24).lines().nth_back(1).unwrap().to_owned()
    }

    fn actions(&self) -> Vec<(PaneId, Action)> {
        self.actions.borrow().clone()
    }

    fn screen(&mut self, width: u16, height: u16) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
        self.shell.draw(&mut buf);
        let rows = buf.content().chunks(usize::from(width.max(1)));
        rows.map(|row| row.iter().map(|cell| cell.symbol()).collect::<String>() + "\n").collect()
    }
}

#[test]
fn key_goes_to_the_focused_pane_before_the_shell() {
    let mut console = Console::new();
    console.press("j n");
    assert_eq!(
        console.actions(),
        [(PaneId::Queues, Action::SelectNext), (PaneId::Queues, Action::StepCycle)]
    );
    assert_eq!(console.effects, [ShellEffect::Session(SessionCommand::Run(RunCommand::StepCycle))]);
}

#[test]
fn user_key_runs_a_command_line_in_its_pane_only() {
    let mut console = Console::new();
    let text = "[[cycle]]\non = 'n'\nrun = 'speed 60'\n";
    console.shell.model.appearance.keymap =
        load::with_overrides(load::built_in(), "keys.toml", text).unwrap();
    let expected = [RunCommand::StepCycle, RunCommand::SetSpeed(Speed::Times(60))];
    assert_eq!(
        console.press("n :show_cycle n").take_effects(),
        expected.map(|command| ShellEffect::Session(command.into()))
    );
    assert!(console.press("?").screen(120, 36).contains(":speed 60"));
}

#[test]
fn focus_cycles_with_tab_and_jumps_by_number() {
    let mut console = Console::new();
    console.press("tab");
    assert_eq!(console.shell.focused(), PaneId::Cycle);
    console.press("backtab backtab");
    assert_eq!(console.shell.focused(), PaneId::Details);
    console.press("3");
    assert_eq!(console.shell.focused(), PaneId::Inspector);
    console.press(":show_nodes");
    assert_eq!(console.shell.focused(), PaneId::Nodes);
    assert_eq!(console.shell.selected(), Some(&Subject::Node(Str::from("node-1"))));
}

#[test]
fn enter_opens_details_and_esc_returns() {
    let mut console = Console::new();
    console.press("enter");
    assert_eq!(console.shell.focused(), PaneId::Details);
    assert_eq!(console.shell.selected(), Some(&Subject::Node(Str::from("n"))));
    console.press("esc");
    assert_eq!(console.shell.focused(), PaneId::Queues);
}

#[test]
fn filter_applies_while_typing_and_captures_keys() {
    let mut console = Console::new();
    console.press("/").type_("nq");
    assert_eq!(console.effects, []);
    assert_eq!(console.shell.selected(), Some(&Subject::Pod(NamespacedName::new("filtered", "nq"))));
    console.press("down");
    assert_eq!(console.actions().last(), Some(&(PaneId::Queues, Action::SelectNext)));
    console.press("enter");
    assert!(!console.shell.has_overlay());
    assert!(console.screen(80, 24).contains("queues /nq"));
    console.press("esc");
    assert!(!console.screen(80, 24).contains("/nq"));
}

#[test]
fn delete_prompts_once_with_the_object_name() {
    let mut console = Console::new();
    let metadata = ObjectMeta { name: Str::from("node-1"), ..ObjectMeta::default() };
    let nodes = vec![Arc::new(NodeInfo::with_node(Arc::new(Node { metadata, ..Node::default() })))];
    console.shell.on_view(Arc::new(SessionView {
        scheduler: Arc::new(View { nodes, ..View::default() }),
        ..session_view()
    }));
    console.press(":show_nodes ctrl-d");
    assert!(console.screen(80, 24).contains("Delete node node-1?"));
    console.press("n");
    assert_eq!(console.effects, []);
    console.press("ctrl-d y");
    let edit = Edit::DeleteNode(Str::from("node-1"));
    assert_eq!(console.effects, [ShellEffect::Session(SessionCommand::Edit(edit))]);
    assert!(!console.shell.has_overlay());
}

#[test]
fn actions_without_a_selection_only_show_a_notice() {
    let mut console = Console::new();
    console.press("ctrl-d x f d y c");
    assert_eq!(console.effects, []);
    assert!(console.screen(80, 24).contains("The selection has no name."));
}

#[test]
fn command_line_is_executed_and_added_to_history() {
    let mut console = Console::new();
    console.press(":").type_("speed 60").press("enter");
    let set = ShellEffect::Session(SessionCommand::Run(RunCommand::SetSpeed(Speed::Times(60))));
    assert_eq!(console.effects, std::slice::from_ref(&set));
    console.press(": up enter");
    assert_eq!(console.effects, [set.clone(), set]);
}

#[test]
fn enter_completes_a_partial_name_and_runs_a_full_one() {
    let mut console = Console::new();
    console.press(":").type_("pau").press("enter");
    assert_eq!(console.effects, []);
    console.press("enter");
    assert_eq!(console.effects, [ShellEffect::Session(SessionCommand::Run(RunCommand::Pause))]);
    console.press(":").type_("spe").press("enter").type_("max").press("enter");
    assert_eq!(
        console.effects.last(),
        Some(&ShellEffect::Session(SessionCommand::Run(RunCommand::SetSpeed(Speed::Max))))
    );
}

#[test]
fn palette_does_not_run_fuzzy_matches() {
    let mut console = Console::new();
    // A subsequence of "save-last".
    console.press(":").type_("svl").press("enter");
    assert!(console.effects.is_empty(), "{:?}", console.effects);
    assert!(console.screen(120, 36).contains("unknown command \"svl\""), "{}", console.screen(120, 36));
    for quit in ["q", "q!", "exit", "quit"] {
        let mut console = Console::new();
        console.press(":").type_(quit).press("enter");
        assert_eq!(console.effects, [ShellEffect::Quit], "{quit}");
    }
}

#[test]
fn no_part_of_a_command_name_has_an_effect() {
    for command in commands::command_names() {
        let name = command.line;
        for part in (1..name.len()).flat_map(|at| [&name[..at], &name[at..]]) {
            if commands::check_name(part).is_err() {
                let mut console = Console::new();
                assert_eq!(console.press(":show_nodes").command(part).take_effects(), [], "{part}");
            }
        }
    }
}

#[test]
fn a_candidate_runs_only_if_the_user_selected_it() {
    let mut console = Console::new();
    assert_eq!(console.command("speed ").take_effects(), []);
    let first = ShellEffect::Session(RunCommand::SetSpeed(Speed::Times(1)).into());
    assert_eq!(console.press(":").type_("speed ").press("down enter").take_effects(), [first]);
}

#[test]
fn node_command_shows_the_nodes_as_in_k9s() {
    let mut console = Console::new();
    assert_eq!(console.command("node").take_effects(), []);
    assert_eq!(console.shell.focused(), PaneId::Nodes);
}

#[test]
fn unknown_command_suggests_the_nearest_name() {
    let mut console = Console::new();
    console.press(":").type_("uncordn node-1").press("enter");
    assert!(console.screen(120, 36).contains("unknown command \"uncordn\"; did you mean \"uncordon\"?"));
}

#[test]
fn a_pod_is_added_from_a_template() {
    let mut console = Console::new();
    console.command("create pod").press("enter");
    let [ShellEffect::Session(SessionCommand::Edit(Edit::Apply { source, text }))] =
        console.effects.as_slice()
    else {
        panic!("{:?}", console.effects);
    };
    assert_eq!(source, "create pod pod-1");
    assert!(text.contains("\"cpu\":\"500m\""), "{text}");
}

#[test]
fn paste_inserts_text_and_never_triggers_key_bindings() {
    let mut console = Console::new();
    console.effects.extend(console.shell.on_paste("nnn\nq"));
    assert_eq!(console.effects, []);
    console.press(":");
    console.effects.extend(console.shell.on_paste("speed 2\n"));
    assert_eq!(console.effects, [], "a pasted line feed does not submit the line");
    console.press("enter");
    assert_eq!(
        console.effects,
        [ShellEffect::Session(SessionCommand::Run(RunCommand::SetSpeed(Speed::Times(2))))]
    );
}

#[test]
fn pasted_manifest_prompts_to_apply() {
    let mut console = Console::new();
    console.effects.extend(console.shell.on_paste("apiVersion: v1\nkind: Pod\n"));
    assert!(console.screen(80, 24).contains("Apply the pasted manifest?"));
    console.press("y");
    assert_eq!(console.effects.len(), 1);
}

#[test]
fn help_has_the_main_keys_on_its_first_screen_in_every_pane_and_is_searchable() {
    let mut console = Console::with_view(session_view());
    for pane in PaneId::of(false) {
        let help = console.press(&format!(":show_{} ?", pane.as_str())).screen(80, 24);
        for part in ["next, previous cycle", "undo, redo", "all other commands", "quit"] {
            assert!(help.contains(part), "{part}: {help}");
        }
        let all = help + &(0..3).map(|_| console.press("pgdn").screen(80, 24)).collect::<String>();
        assert!(all.contains("ctrl-d") && all.to_lowercase().contains("suspend"), "{all}");
        console.press("esc");
    }
    let help = console.press("?").type_("cordon").screen(80, 24);
    assert!(help.contains(":node cordon [NODE]") && !help.contains("previous cycle"), "{help}");
    console.press("esc esc");
    assert!(!console.shell.has_overlay());
}

#[test]
fn help_finds_an_entry_by_words_that_are_not_adjacent() {
    let help = Console::with_view(session_view()).press("?").type_("add node").screen(80, 24);
    assert!(help.contains(":create pod | node NAME"), "{help}");
}

#[test]
fn ctrl_c_and_q_quit_only_without_an_overlay() {
    let mut console = Console::new();
    console.command("breakpoints").press("q : ctrl-c ? q u e u e ctrl-c");
    assert_eq!(console.effects, []);
    console.press("ctrl-c");
    assert_eq!(console.effects, [ShellEffect::Quit]);
}

#[test]
fn notice_is_shown_once_and_expires() {
    let mut console = Console::new();
    let notice =
        |number| Some(Notice { number, level: NoticeLevel::Info, text: "b-1 wins by 14".to_owned() });
    console.shell.on_view(Arc::new(SessionView { notice: notice(1), ..session_view() }));
    assert!(console.screen(80, 24).contains("b-1 wins by 14"));
    let until = console.shell.deadline().unwrap();
    assert!(!console.shell.set_now(until / 2));
    assert!(console.shell.set_now(until), "an expired notice makes a frame due");
    assert!(!console.shell.set_now(until * 2));
    console.shell.on_view(Arc::new(SessionView { notice: notice(1), ..session_view() }));
    assert!(!console.screen(80, 24).contains("b-1 wins by 14"));
    assert_eq!(console.shell.deadline(), None, "no deadline remains");
}

#[test]
fn redraw_keeps_the_notice_and_another_key_dismisses_it() {
    let mut console = Console::new();
    console.shell.notify(NoticeLevel::Info, "b-1 wins by 14");

    assert!(console.press("ctrl-l").notice_line(120).contains("b-1 wins by 14"));
    assert!(!console.press("down").notice_line(120).contains("b-1 wins by 14"));
}

fn view_with_notice(number: u64, text: &str) -> Arc<SessionView> {
    let notice = Notice { number, level: NoticeLevel::Warning, text: text.to_owned() };
    Arc::new(SessionView { notice: Some(notice), ..session_view() })
}

#[test]
fn session_notice_waits_until_the_error_of_the_last_key_has_been_shown() {
    let mut console = Console::new();
    console.shell.notify(NoticeLevel::Error, "no editor");
    console.shell.on_view(view_with_notice(1, "lease acquired"));
    assert!(console.notice_line(120).contains("no editor"));
    let until = console.shell.deadline().unwrap();
    assert!(console.shell.set_now(until));
    assert!(console.notice_line(120).contains("lease acquired"));
}

#[test]
fn reply_to_a_later_key_replaces_an_error_at_once() {
    let mut console = Console::new();
    console.shell.notify(NoticeLevel::Error, "no editor");
    console.press("n").shell.on_view(view_with_notice(1, "nothing to schedule"));
    assert!(console.notice_line(120).contains("nothing to schedule"));
}

#[test]
fn multiline_errors_and_session_failures_are_shown_in_full() {
    let mut console = Console::new();
    let text = "a.yaml: document 2\n  cpu: 5oom\n       ^^^^".to_owned();
    let notice = Some(Notice { number: 1, level: NoticeLevel::Error, text });
    console.shell.on_view(Arc::new(SessionView { notice, ..session_view() }));
    assert!(console.screen(80, 24).contains("       ^^^^"));
    console.press("esc");
    let failure = Some(Str::from("the queue lost pod shop/web"));
    console.shell.on_view(Arc::new(SessionView { failure, ..session_view() }));
    let screen = console.screen(80, 24);
    assert!(screen.contains("the queue lost pod shop/web") && screen.contains("failed"), "{screen}");
}

#[test]
fn click_focuses_a_pane_or_tab_and_selects() {
    let mut console = Console::new();
    console.screen(120, 36);
    console.shell.on_mouse(MouseInput::Click, 100, 5);
    assert_eq!(console.shell.focused(), PaneId::Cycle);
    assert_eq!(console.actions(), [(PaneId::Cycle, Action::Open)]);
    let screen = console.screen(80, 24);
    let x = screen.lines().nth(1).unwrap().find("4 History").unwrap();
    console.shell.on_mouse(MouseInput::Click, u16::try_from(x).unwrap(), 1);
    assert_eq!(console.shell.focused(), PaneId::Timeline);
}

#[test]
fn wheel_scrolls_the_pane_under_the_pointer_without_focusing_it() {
    let mut console = Console::new();
    console.screen(120, 36);
    console.shell.on_mouse(MouseInput::ScrollDown, 100, 5);
    assert_eq!(console.actions(), [(PaneId::Cycle, Action::SelectNext); 3]);
    assert_eq!(console.shell.focused(), PaneId::Queues);
}

#[test]
fn status_bar_drops_the_least_important_parts_first() {
    let mut console = Console::new();
    let top = |console: &mut Console, width| console.screen(width, 12).lines().next().unwrap().to_owned();
    let wide = top(&mut console, 120);
    for part in
        ["schedscope", "sandbox sample", "paused", "sim 00:02:14", "×10", "cycle 0", "bound 0", "pending 0"]
    {
        assert!(wide.contains(part), "{part}: {wide}");
    }
    let usual = top(&mut console, 80);
    assert!(usual.contains("sim 00:02:14") && usual.contains("cycle 0"), "{usual}");
    let narrow = top(&mut console, 40);
    assert!(narrow.contains("paused") && narrow.contains("sandbox sample"), "{narrow}");
    assert!(!narrow.contains("schedscope"), "{narrow}");
}

#[test]
fn too_small_screen_shows_the_required_size() {
    let mut console = Console::new();
    assert!(console.screen(39, 10).contains("too small: 40×10 is needed"));
    for (width, height) in [(0, 0), (1, 1), (250, 1), (1, 250)] {
        console.screen(width, height);
    }
}

#[test]
fn footer_shows_help_and_quit_at_every_width_even_with_a_notice() {
    let mut console = Console::new();
    for has_notice in [false, true] {
        for width in 40..=120 {
            if has_notice {
                console.shell.notify(NoticeLevel::Info, "a long notice ".repeat(20));
            }
            let footer = console.footer(width);
            assert!(footer.contains("? help  q quit"), "{width}: {footer}");
        }
    }
}

#[test]
fn footer_shows_only_keys_that_apply() {
    let mut console = Console::new();
    let footer = console.footer(200);
    assert!(footer.contains("n cycle") && footer.contains("space run"), "{footer}");
    for hint in ["b back", "t timer", "marker", "x explain", "f fix", "y yaml", "esc"] {
        assert!(!footer.contains(hint), "{hint}: {footer}");
    }
    let footer = console.press(":show_nodes z").footer(200);
    assert!(
        footer.contains("y yaml") && footer.contains("esc close") && !footer.contains("f fix"),
        "{footer}"
    );
    console.shell.on_view(Arc::new(SessionView { run_state: RunState::Running, ..session_view() }));
    assert!(console.footer(80).contains("space pause"));
    console.shell.set_session_role(SessionRole::Observer);
    assert!(!console.footer(200).contains("n cycle"));
    assert_eq!(console.press("?").footer(80).trim(), "esc cancel");
}

#[test]
fn long_job_is_shown_with_its_cancel_key() {
    let mut console = Console::new();
    console.shell.notify(NoticeLevel::Info, "an older notice");
    let job = JobProgress { number: 7, label: "going to 62 %".into(), done: 3, total: 10 };
    console.shell.set_job_progress(Some(job.clone()));
    for width in [80, 120] {
        let line = console.notice_line(width);
        assert!(line.contains("going to 62 %  ━━━───────") && line.contains("30 %  esc to cancel"), "{line}");
        assert!(console.footer(width).contains("? help"));
    }
    console.press(":show_nodes esc");
    assert_eq!(console.effects, [ShellEffect::Session(SessionCommand::CancelJob(7))]);
    // The total is not always known.
    console.shell.set_job_progress(Some(JobProgress { total: 0, done: 1200, ..job }));
    assert!(console.screen(80, 24).contains("1200 steps  esc to cancel"));
    console.shell.set_job_progress(None);
    assert!(console.screen(80, 24).contains("an older notice"));
}

#[test]
fn every_pane_name_allowed_in_lessons_exists() {
    for name in crate::lessons::file::PANES {
        match name.strip_prefix("inspector/") {
            Some(panel) => assert!(crate::panes::inspector::PANEL_NAMES.contains(&panel), "{name}"),
            None => assert!(PaneId::parse(name).is_some(), "{name}"),
        }
    }
}
