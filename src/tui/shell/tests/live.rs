//! Tests of arming, bind confirmation and the live cluster panes.

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::{Kind, Time};
use schedscope_cluster::agreement::{Agreement, Comparison, Decision, Share};
use schedscope_cluster::alternatives::{BestMatch, ProfileChoice};
use schedscope_cluster::confirmation::{Proposal, Refusal};
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::control::{Control, Leadership};
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::mutation_log::OperatorView;
use schedscope_cluster::preflight::UserIdentity;
use schedscope_cluster::view::{InformerRow, LiveView};
use schedscope_sandbox::testkit::sandboxes;
use schedscope_scheduler::config::{Preset, Release};
use schedscope_scheduler::plan::{OtherNode, Plan, PlannedChange};

use super::*;

const ARMED: Control = Control { leadership: Leadership::Unguarded, is_paused: true, is_confirming: false };

fn live() -> LiveView {
    let operator = OperatorView {
        read_only: None,
        lease: None,
        user: UserIdentity { name: "ann".to_owned(), is_from_server: true },
        preflight: None,
        mutations: Vec::new(),
        n_mutations: 0,
        n_bound: 0,
        n_evicted: 0,
        audit: None,
        kubectl: ConnectionFlags(vec![("--context", "prod".to_owned())]),
    };
    let forbidden = InformerState::Forbidden { message: "no".to_owned() };
    LiveView {
        target: ConnectionInfo {
            context: "prod".to_owned(),
            is_from_kubeconfig: true,
            user: "ann".to_owned(),
            server: "https://api/".to_owned(),
            is_insecure: true,
        },
        profiles: vec!["ours".into()],
        control: Control::default(),
        n_unscheduled: 0,
        held: Vec::new(),
        n_unreported_holds: 0,
        protected: Vec::new(),
        absence: None,
        login_problem: None,
        proposal: None,
        informers: vec![InformerRow {
            kind: Kind::CSINode,
            state: forbidden,
            namespace: None,
            n_objects: 0,
            n_unreadable: 0,
            unreadable: Vec::new(),
            last_report: None,
            n_lists: 0,
            n_changes: 0,
        }],
        has_started: true,
        partial: None,
        comparisons: Arc::new(vec![Comparison {
            number: 1,
            at: Time::ZERO,
            pod: NamespacedName::new("shop", "a"),
            ours: Some(Decision::Node("n1".into())),
            theirs: Decision::Node("n2".into()),
            agreement: Agreement::Different,
            explanation: "n1 leads n2 by 3: ImageLocality +3".into(),
        }]),
        counts: vec![(Agreement::Different, 1)],
        rate: Some(Share { count: 0, total: 1 }),
        best_match: None,
        open: vec![(NamespacedName::new("shop", "b"), Decision::Node("n3".into()), Duration::ZERO)],
        n_withheld: 0,
        operator: Arc::new(operator),
    }
}

fn view(live: Option<LiveView>) -> SessionView {
    let source = Str::from("prod");
    SessionView {
        live: live.map(Arc::new),
        source,
        speed: Speed::Times(1),
        elapsed: Duration::ZERO,
        ..session_view()
    }
}

fn live_command(command: LiveCommand) -> Vec<ShellEffect> {
    vec![ShellEffect::Session(SessionCommand::Live(command))]
}

#[test]
fn arming_requires_the_context_name_and_disarming_does_not() {
    let mut console = Console::with_view(view(Some(live())));
    assert_eq!(console.command("arm").take_effects(), live_command(LiveCommand::PreflightCheck));
    let screen = console.screen(80, 24);
    for part in ["prod", "https://api/", "ann (reported by the API server)", "ours", "NOT verified"] {
        assert!(screen.contains(part), "{part} is missing:\n{screen}");
    }
    assert_eq!(console.press("enter").take_effects(), [], "nothing was typed");
    console.type_("production");
    assert_eq!(console.press("enter").take_effects(), []);
    assert!(console.screen(80, 24).contains("does not match prod"));
    console.press("ctrl-u");
    console.type_("prod");
    assert_eq!(console.press("enter").take_effects(), live_command(LiveCommand::Arm));
    let mut armed = Console::with_view(view(Some(LiveView { control: ARMED, ..live() })));
    assert!(armed.footer(40).contains(":disarm"));
    assert_eq!(armed.command("disarm").take_effects(), live_command(LiveCommand::Disarm));
}

#[test]
fn armed_is_shown_in_the_status_bar_and_in_a_frame_at_every_size() {
    for (width, height) in [(80, 24), (120, 36), (200, 60)] {
        let mut console = Console::with_view(view(Some(LiveView { control: ARMED, ..live() })));
        assert!(console.screen(width, height).contains("+- ARMED -"), "on the pending table");
        let screen = console.press(":show_queues").screen(width, height);
        let (status, panes) = screen.split_once('\n').unwrap();
        assert!(status.contains(" ARMED ") && panes.contains("+- ARMED -"), "{screen}");
        assert!(screen.contains("TLS IS NOT VERIFIED"));
    }
}

#[test]
fn a_step_of_the_armed_scheduler_takes_the_pod_that_the_user_has_selected_in_the_queues() {
    let pods = ["a", "b", "c"].map(|name| sandboxes::pod(name, "1", "", "")).concat();
    let scheduler = Arc::new(sandboxes::sandbox(&pods).scheduler().view());
    let step_after = |control, keys| {
        let view = view(Some(LiveView { control, ..live() }));
        let mut console = Console::with_view(SessionView { scheduler: Arc::clone(&scheduler), ..view });
        console.press(":show_queues").screen(120, 36);
        let footer = console.press(keys).footer(120);
        (footer, console.press("n").take_effects())
    };

    let (footer, effects) = step_after(ARMED, "j j");
    let third = SessionCommand::StepPod(NamespacedName::new("default", "c"), StepSize::Cycle);
    assert!(footer.contains("n schedule default/c"), "{footer}");
    assert_eq!(effects, [ShellEffect::Session(third)]);

    let next = [ShellEffect::Session(RunCommand::StepCycle.into())];
    assert_eq!(step_after(ARMED, "").1, next);
    assert_eq!(step_after(Control { is_paused: true, ..Control::default() }, "j j").1, next);
}

/// Returns a view whose proposal binds the pods `shop/p0`, `shop/p1` and so on to `n1`.
fn asking(number: u64, n_pods: usize) -> SessionView {
    let bind = |i| PlannedChange::Bind {
        pod: NamespacedName::new("shop", format!("p{i}")),
        uid: "u".into(),
        node: "n1".into(),
    };
    proposing(number, (0..n_pods).map(bind).collect())
}

fn proposing(number: u64, changes: Vec<PlannedChange>) -> SessionView {
    let plan = Arc::new(Plan { changes, ..Plan::default() });
    view(Some(LiveView {
        control: ARMED,
        proposal: Some(Proposal { number, plan, other_nodes: Arc::default(), since: Time::ZERO }),
        ..live()
    }))
}

impl Console {
    fn wait_millis(&mut self, millis: u64) -> &mut Self {
        self.shell.set_now(self.shell.model.now + Duration::from_millis(millis));
        self.effects.extend(self.shell.take_queries());
        self
    }

    /// Presses keys with a pause after each, and returns the effects.
    fn answer(&mut self, keys: &str) -> Vec<ShellEffect> {
        for key in keys.split(' ') {
            self.press(key).wait_millis(400);
        }
        self.take_effects()
    }
}

fn answered(number: u64, is_approved: bool) -> Vec<ShellEffect> {
    live_command(if is_approved {
        LiveCommand::Accept(number)
    } else {
        LiveCommand::Refuse(number, Refusal::Decline)
    })
}

#[test]
fn a_long_plan_is_accepted_only_after_all_of_it_was_shown() {
    let mut console = Console::with_view(asking(7, 30));
    console.command("confirm");
    let mut shown = console.screen(80, 24);
    assert_eq!(console.answer("y y y y y y"), [], "keys typed ahead skip no page");
    let answer = (0..30).find_map(|_| {
        console.shell.notify(NoticeLevel::Info, "A notice covers no line of the plan.");
        shown += &console.screen(80, 24);
        Some(console.answer("y")).filter(|effects| !effects.is_empty())
    });
    assert_eq!(answer, Some(live_command(LiveCommand::Accept(7))));
    assert!((0..30).all(|i| shown.contains(&format!("bind shop/p{i} to n1"))), "{shown}");
}

#[test]
fn confirmation_requires_the_prompt_and_applies_to_the_shown_plan() {
    let mut console = Console::with_view(asking(7, 1));
    assert!(console.screen(80, 24).contains("A plan waits, :confirm to review: bind shop/p0 to n1"));
    assert!(
        !console.press("y").take_effects().iter().any(|effect| matches!(effect, ShellEffect::Session(_)))
    );
    console.command("confirm");
    assert_eq!(console.shell.focused(), PaneId::Matrix);
    console.screen(80, 24);
    console.shell.on_view(Arc::new(asking(8, 2)));
    assert_eq!(console.answer("y"), answered(7, true));
    assert_eq!(console.answer("n"), answered(7, false));
    console.shell.on_view(Arc::new(view(Some(live()))));
    assert!(!console.shell.has_overlay(), "no bind is pending");
}

#[test]
fn a_plan_that_replaces_another_is_accepted_only_after_it_was_shown_for_a_second() {
    let replaced = || {
        let mut console = Console::with_view(asking(7, 1));
        console.command("confirm").screen(80, 24);
        console.shell.on_view(Arc::new(asking(8, 1)));
        console.screen(80, 24);
        console
    };

    let mut console = replaced();
    for (millis, key) in [(0, "y"), (120, "n"), (999, "y")] {
        console.shell.set_now(Duration::from_millis(millis));
        let screen = console.screen(80, 24);
        assert!(screen.contains("NEW PLAN") && !screen.contains("y accept"), "{screen}");
        assert_eq!(console.press(key).press("esc").take_effects(), []);
        console = replaced();
    }

    assert!(console.shell.set_now(Duration::from_secs(1)), "a frame is due");
    assert_eq!(console.wait_millis(400).answer("y"), [], "the terminal may have been frozen");
    assert!(console.screen(80, 24).contains("y accept"));
    assert_eq!(console.answer("y"), answered(8, true));
}

fn evicting(number: u64) -> SessionView {
    let eviction = PlannedChange::Evict {
        pod: NamespacedName::new("shop", "bare"),
        uid: "u".into(),
        node: "n1".into(),
        controller: None,
        violates_budget: false,
    };
    proposing(number, vec![eviction])
}

#[test]
fn a_victim_is_spared_or_a_plan_is_held_only_by_a_key_that_is_not_part_of_a_word() {
    let spare = Refusal::Spare(NamespacedName::new("shop", "bare"));
    for (keys, refusal) in [("v enter", spare), ("H", Refusal::Hold)] {
        let mut console = Console::with_view(evicting(7));
        console.command("confirm").screen(80, 24);
        assert_eq!(console.answer(keys), live_command(LiveCommand::Refuse(7, refusal)));
    }

    let mut console = Console::with_view(evicting(7));
    console.command("confirm").screen(80, 24);
    for key in ["y", "v", "H", "v"] {
        console.press(key);
    }
    assert_eq!(console.answer("enter"), []);
}

#[test]
fn the_prompt_closes_if_an_eviction_replaces_an_unanswered_one() {
    for (key, stays_open) in [("E", true), ("n", true), ("y", false)] {
        let mut console = Console::with_view(evicting(7));
        console.command("confirm").screen(80, 24);
        console.answer(key);
        console.screen(80, 24);

        console.shell.on_view(Arc::new(evicting(8)));
        assert_eq!(console.shell.has_overlay(), stays_open, "after {key}");
    }
}

#[test]
fn an_eviction_and_a_binding_are_accepted_with_different_keys() {
    for (view, wrong, right) in [(evicting(7), "y enter", "E"), (asking(7, 1), "E enter", "y")] {
        let mut console = Console::with_view(view);
        console.command("confirm").screen(80, 24);

        assert!(!console.answer(wrong).contains(&answered(7, true)[0]));
        assert_eq!(console.answer(right), answered(7, true));
    }
}

fn reviewing(view: SessionView) -> Console {
    let mut console = Console::with_view(view);
    console.command("confirm").screen(80, 24);
    console
}

fn has_answer(effects: &[ShellEffect]) -> bool {
    effects.iter().any(|it| {
        matches!(
            it,
            ShellEffect::Session(SessionCommand::Live(LiveCommand::Accept(_) | LiveCommand::Refuse(..)))
        )
    })
}

#[test]
fn text_that_is_typed_or_pasted_answers_no_plan() {
    let texts =
        ["cycle pick n0", "confirm off", "Error", "E: no", "yaml", "node-1", "my", "nnnn", ":cycle pick n0"];
    for (view, text) in texts.into_iter().flat_map(|text| [(asking(7, 1), text), (evicting(7), text)]) {
        for millis_per_key in [0, 150, 399] {
            let mut console = reviewing(view.clone());
            for character in text.chars() {
                console.type_(&character.to_string()).wait_millis(millis_per_key).screen(80, 24);
            }
            let effects = console.press("enter").wait_millis(5_000).take_effects();
            assert!(!has_answer(&effects), "{text}, {millis_per_key} ms for each key");
        }

        let mut console = reviewing(view);
        assert_eq!(console.shell.on_paste(text), []);
        assert!(console.screen(80, 24).contains("Text is not an answer"));
    }
}

#[test]
fn text_answers_no_dialog() {
    let mut console = Console::with_view(view(None));
    let question = || Confirm::new("Sure?".to_owned(), String::new(), SessionCommand::Quit);
    console.shell.overlays.open(question());
    assert_eq!(console.type_("deny").press("enter").take_effects(), []);
    assert_eq!(console.wait_millis(1_500).press("enter").take_effects(), [ShellEffect::Quit]);

    console.shell.overlays.open(question());
    assert_eq!(console.command("redraw").take_effects(), [ShellEffect::Redraw]);
    assert!(!console.shell.has_overlay());
}

#[test]
fn commands_and_help_work_in_the_prompts() {
    let mut console = reviewing(evicting(7));
    assert!(console.press("?").screen(80, 24).contains("Press E to accept a plan that evicts pods"));
    assert!(console.press("esc : esc").screen(80, 24).contains("E evict"));
    assert_eq!(console.command("disarm").take_effects(), live_command(LiveCommand::Disarm));

    let mut console = Console::with_view(view(Some(live())));
    console.command("arm").take_effects();
    assert_eq!(console.command("redraw").take_effects(), [ShellEffect::Redraw]);
    assert!(console.command("arm").type_("arn:aws").screen(80, 24).contains("arn:aws"));
}

#[test]
fn a_new_plan_is_shown_by_itself_unless_it_follows_an_unanswered_eviction() {
    let idle = || Arc::new(view(Some(LiveView { control: ARMED, ..live() })));
    let mut console = Console::with_view(Arc::unwrap_or_clone(idle()));
    console.screen(80, 24);

    console.shell.on_view(Arc::new(evicting(7)));
    let screen = console.screen(80, 24);
    assert!(screen.contains("evict shop/bare from n1") && screen.contains("NEW PLAN"), "{screen}");

    console.shell.on_view(idle());
    console.shell.on_view(Arc::new(evicting(8)));
    assert!(console.screen(80, 24).contains(":confirm to review"));
}

#[test]
fn quitting_asks_before_it_holds_the_pod_of_an_unanswered_eviction() {
    let mut view = evicting(7);
    let proposal = Arc::make_mut(view.live.as_mut().unwrap()).proposal.as_mut().unwrap();
    Arc::make_mut(&mut proposal.plan).pods = vec![(NamespacedName::new("shop", "db"), "u".into())];

    let mut console = Console::with_view(view);
    assert!(console.press("q").screen(80, 24).contains("Quit and hold shop/db?"));
    assert_eq!(console.command("cycle abort").take_effects(), live_command(LiveCommand::AbortCycle));
    assert_eq!(console.press("q y").take_effects(), [ShellEffect::Quit]);
}

#[test]
fn no_key_accepts_the_planned_node_while_another_one_is_selected() {
    let mut view = asking(7, 1);
    let proposal = Arc::make_mut(view.live.as_mut().unwrap()).proposal.as_mut().unwrap();
    let pod = NamespacedName::new("shop", "p0");
    Arc::make_mut(&mut proposal.plan).pods = vec![(pod.clone(), "u".into())];
    let other =
        |i: i64| OtherNode { node: format!("n{i}").into(), total: Some(500 - i), evictions: Vec::new() };
    proposal.other_nodes = (2..12).map(other).collect();

    for key in ["p", "enter", "y"] {
        let mut console = reviewing(view.clone());
        assert!(console.screen(80, 24).contains("10 other feasible nodes"));
        assert!(console.press("j j j j j j").screen(80, 24).contains("> n7: score 493"));

        let picked = ShellEffect::Session(Edit::SelectNode(pod.clone(), "n7".into()).into());
        assert_eq!(console.wait_millis(400).answer(key), [picked]);
    }
}

#[test]
fn forbidden_kind_shows_the_rbac_rule_and_the_impact() {
    let mut console = Console::with_view(view(Some(live())));
    console.command("show informers");
    let screen = console.screen(80, 24);
    assert!(screen.contains("resources: [\"csinodes\"]"), "{screen}");
    assert!(screen.contains("not enforced"), "{screen}");
    let copied = console.press("c").take_effects();
    assert!(
        matches!(&copied[..], [ShellEffect::Copy(rule)] if rule.starts_with("- apiGroups: [\"storage.k8s.io\"]"))
    );
}

#[test]
fn disagreement_names_the_plugin_and_prediction_shows_would_bind() {
    let mut console = Console::with_view(view(Some(live())));
    console.press(":show_agreement");
    let screen = console.screen(80, 24);
    for part in ["this scheduler would bind to n1", "ImageLocality +3", "Not explained by a tie"] {
        assert!(screen.contains(part), "{part} is missing:\n{screen}");
    }
    console.press("m");
    console.press("m");
    let screen = console.screen(80, 24);
    assert!(screen.contains("would bind to n3") && !screen.contains("bound to"), "{screen}");
}

#[test]
fn best_match_is_named_in_the_header_and_in_full_in_the_agreement_pane() {
    let best_match = Some(BestMatch {
        releases: Release::all().take(2).collect(),
        profile: Some(ProfileChoice::Preset(Preset::EksMostAllocated)),
        matched: Share { count: 48, total: 50 },
        current: Share { count: 5, total: 50 },
    });
    let mut console = Console::with_view(view(Some(LiveView { best_match, ..live() })));
    let name = "cluster's decisions match MostAllocated scoring on Kubernetes v1.33 or v1.34";
    assert!(console.screen(120, 36).contains(name));
    console.press(":show_agreement");
    let screen = console.screen(120, 36);
    for part in ["96.0% of 50", "10.0%", "eks-most-allocated", "ImageLocality +3"] {
        assert!(screen.contains(part), "{part} is missing:\n{screen}");
    }
}

#[test]
fn live_commands_show_a_notice_without_a_live_cluster() {
    let mut console = Console::with_view(view(None));
    assert_eq!(console.command("arm").take_effects(), []);
    assert!(console.screen(80, 24).contains("requires a live cluster"));
}

#[test]
fn suggested_commands_select_the_cluster_of_the_session() {
    let partial = Some(schedscope_cluster::informers::PartialView::Forbidden(Kind::Pod));
    let mut console = Console::with_view(view(Some(LiveView { partial, ..live() })));
    console.command("show input");
    let screen = console.screen(200, 60);
    assert!(screen.contains("schedscope live -n NAMESPACE --context=prod"), "{screen}");
}
