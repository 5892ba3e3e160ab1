//! A handwritten live session view with a forbidden kind, a comparison, an open prediction and a binding
//! awaiting confirmation.

use std::sync::Arc;

use schedscope_api::shell::ConnectionFlags;
use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_cluster::agreement::{Agreement, Comparison, Decision, Share};
use schedscope_cluster::confirmation::Proposal;
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::control::{Control, Leadership};
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::mutation_log::OperatorView;
use schedscope_cluster::preflight::UserIdentity;
use schedscope_cluster::view::{InformerRow, LiveView};
use schedscope_scheduler::plan::{OtherNode, Plan, PlannedChange};
use schedscope_scheduler::view::Counts;
use schedscope_session::SessionView;

/// Returns a live view that observes or, if `is_armed`, requires confirmation for each binding. `suffix` is
/// appended to all names.
pub fn live(is_armed: bool, suffix: &str) -> LiveView {
    let name = |name: &str| Str::from(format!("{name}{suffix}").as_str());
    let pod = |pod: &str| NamespacedName::new("shop", name(pod));
    let operator = OperatorView {
        read_only: None,
        lease: None,
        user: UserIdentity { name: name("ann").to_string(), is_from_server: true },
        preflight: None,
        mutations: Vec::new(),
        n_mutations: 0,
        n_bound: 3,
        n_evicted: 0,
        audit: None,
        kubectl: ConnectionFlags::default(),
    };
    let row = |kind, state, n_objects| InformerRow {
        kind,
        state,
        namespace: None,
        n_objects,
        n_unreadable: 0,
        unreadable: Vec::new(),
        last_report: Some(Time::from_secs(3)),
        n_lists: 1,
        n_changes: 40,
    };
    let forbidden = InformerState::Forbidden { message: format!("csinodes is forbidden{suffix}") };
    LiveView {
        target: ConnectionInfo {
            context: name("prod").to_string(),
            is_from_kubeconfig: true,
            user: name("ann").to_string(),
            server: "https://api.example.com:6443/".to_owned(),
            is_insecure: false,
        },
        profiles: vec!["ours".into()],
        control: Control {
            leadership: if is_armed { Leadership::Unguarded } else { Leadership::None },
            is_paused: false,
            is_confirming: is_armed,
        },
        n_unscheduled: 4,
        held: Vec::new(),
        n_unreported_holds: 0,
        protected: Vec::new(),
        absence: None,
        login_problem: None,
        proposal: is_armed.then(|| {
            let changes = vec![
                PlannedChange::Bind { pod: pod("asks"), uid: name("uid"), node: name("node-1") },
                PlannedChange::Volume { claim: pod("data"), volume: Some(name("local-1")) },
            ];
            Proposal {
                number: 7,
                plan: Arc::new(Plan { changes, ..Plan::default() }),
                other_nodes: Arc::new([OtherNode {
                    node: name("node-2"),
                    total: Some(412),
                    evictions: Vec::new(),
                }]),
                since: Time::from_secs(16),
            }
        }),
        informers: vec![row(Kind::CSINode, forbidden, 0), row(Kind::Pod, InformerState::Listing, 12)],
        has_started: true,
        partial: None,
        comparisons: Arc::new(vec![Comparison {
            number: 1,
            at: Time::ZERO,
            pod: pod("a"),
            ours: Some(Decision::Node(name("node-1"))),
            theirs: Decision::Node(name("node-2")),
            agreement: Agreement::Different,
            explanation: format!("node-1 leads node-2 by 3: ImageLocality +3{suffix}").as_str().into(),
        }]),
        counts: vec![(Agreement::Different, 1)],
        rate: Some(Share { count: 0, total: 1 }),
        best_match: None,
        open: vec![(pod("b"), Decision::Node(name("node-3")), Duration::from_secs(61))],
        n_withheld: 2,
        operator: Arc::new(operator),
    }
}

/// Adds the live view to a session view.
pub fn on_live(mut view: SessionView, is_armed: bool, suffix: &str) -> SessionView {
    let periods = &mut Arc::make_mut(&mut view.scheduler).observed_periods;
    periods.set_observing(true, Time::ZERO, Counts::default());
    periods.set_observing(!is_armed, Time::ZERO, Counts::default());
    let counts = &view.scheduler.counts;
    let n_unscheduled = counts.active + counts.backoff + counts.unschedulable;
    let n_predicted = if is_armed { 0 } else { counts.waiting + counts.binding };
    Arc::make_mut(&mut view.scheduler).n_unscheduled = n_unscheduled + n_predicted;
    SessionView { live: Some(Arc::new(LiveView { n_unscheduled, ..live(is_armed, suffix) })), ..view }
}
