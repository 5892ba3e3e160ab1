//! Tests of arming, bind confirmation and the live cluster panes.

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::{Kind, Time};
use schedscope_cluster::agreement::{Agreement, Comparison, Decision, Share};
use schedscope_cluster::alternatives::{BestMatch, ProfileChoice};
use schedscope_cluster::confirmation::Proposal;
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::control::{Control, Leadership};
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::mutation_log::OperatorView;
use schedscope_cluster::preflight::UserIdentity;
use schedscope_cluster::view::{InformerRow, LiveView};
use schedscope_scheduler::config::{Preset, Release};
use schedscope_scheduler::plan::{Plan, PlannedChange};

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
        absence: None,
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
        proposal: Some(Proposal { number, plan, since: Time::ZERO }),
        ..live()
    }))
}

#[test]
fn a_long_plan_is_accepted_only_after_all_of_it_was_shown() {
    let mut console = Console::with_view(asking(7, 30));
    console.command("confirm");
    let mut shown = console.screen(80, 24);
    assert_eq!(console.press("y y y y y y").take_effects(), [], "keys typed ahead skip no page");
    let answer = (0..30).find_map(|_| {
        console.shell.notify(NoticeLevel::Info, "A notice covers no line of the plan.");
        shown += &console.screen(80, 24);
        Some(console.press("y").take_effects()).filter(|effects| !effects.is_empty())
    });
    assert_eq!(answer, Some(live_command(LiveCommand::Confirm { number: 7, is_approved: true })));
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
    assert_eq!(
        console.press("y").take_effects(),
        live_command(LiveCommand::Confirm { number: 7, is_approved: true })
    );
    assert_eq!(
        console.press("n").take_effects(),
        live_command(LiveCommand::Confirm { number: 7, is_approved: false })
    );
    console.shell.on_view(Arc::new(view(Some(live()))));
    assert!(!console.shell.has_overlay(), "no bind is pending");
}

#[test]
fn a_plan_that_replaces_another_is_accepted_only_after_it_was_shown_for_a_second() {
    let mut console = Console::with_view(asking(7, 1));
    console.command("confirm").screen(80, 24);
    console.shell.on_view(Arc::new(asking(8, 1)));

    for millis in [0, 120, 999] {
        console.shell.set_now(Duration::from_millis(millis));
        let screen = console.screen(80, 24);
        assert!(screen.contains("NEW PLAN") && !screen.contains("y accept"), "{screen}");
        assert_eq!(console.press("y n").take_effects(), []);
    }

    assert!(console.shell.set_now(Duration::from_secs(1)), "a frame is due");
    assert_eq!(console.press("y").take_effects(), [], "the terminal may have been frozen");
    assert!(console.screen(80, 24).contains("y accept"));
    assert_eq!(
        console.press("y").take_effects(),
        live_command(LiveCommand::Confirm { number: 8, is_approved: true })
    );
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
fn the_prompt_closes_if_an_eviction_replaces_an_unanswered_one() {
    for (key, stays_open) in [("E", true), ("n", true), ("y", false)] {
        let mut console = Console::with_view(evicting(7));
        console.command("confirm").screen(80, 24);
        console.press(key).screen(80, 24);

        console.shell.on_view(Arc::new(evicting(8)));
        assert_eq!(console.shell.has_overlay(), stays_open, "after {key}");
    }
}

#[test]
fn an_eviction_and_a_binding_are_accepted_with_different_keys() {
    for (view, wrong, right) in [(evicting(7), "y enter", "E"), (asking(7, 1), "E enter", "y")] {
        let mut console = Console::with_view(view);
        console.command("confirm").screen(80, 24);

        let accepted = live_command(LiveCommand::Confirm { number: 7, is_approved: true });
        assert!(!console.press(wrong).take_effects().contains(&accepted[0]));
        assert_eq!(console.press(right).take_effects(), accepted);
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
