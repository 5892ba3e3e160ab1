//! Tests of the cluster map, with a real scheduler.

use std::sync::Arc;
use std::time::{Duration, Instant};

use schedscope_api::NamespacedName;
use schedscope_api::manifest::{Source, load};
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
use schedscope_session::{
    AnalysisCommand, BackTo, Backend as _, NavigateCommand, RunCommand, SandboxBackend, SessionView,
    WhatIfRequest, WhatIfStatus,
};
use schedscope_tui::action::Action::{self, NextMode, Open, ScrollRight, SelectNext, UnfoldAll};
use schedscope_tui::panes::map::{Grouping, MapOrTable};
use schedscope_tui::panes::matrix::MatrixPane;
use schedscope_tui::panes::{Outcome, Request, Subject};
use schedscope_tui::shell::{Shell, ShellEffect};
use schedscope_tui::theme::Theme;

use super::console::{dark_shell, press, screen};
use super::harness::{Screen, check};

/// Returns the nodes of a pool, which are spread over three zones.
pub fn pool(name: &str, n: usize, cpu: &str, spec: &str) -> String {
    let node = |i: usize| {
        format!(
            "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}-{i:04}, labels: {{karpenter.sh/nodepool: {name}, \
             topology.kubernetes.io/zone: zone-{}, rack: r{}}}}}\nspec: {{{spec}}}\n\
             status: {{allocatable: {{cpu: '{cpu}', memory: 64Gi, pods: '110'}}}}\n---\n",
            i % 3,
            i % 20,
        )
    };
    (0..n).map(node).collect()
}

/// Returns 60 nodes and a pod for the compute pool. Each of its 24 nodes has 2 CPUs free, except one with 3.
fn cluster(request: &str) -> SandboxBackend {
    let mut manifest = pool("general", 30, "4", "") + &pool("compute", 24, "8", "");
    manifest += &pool("gpu", 6, "8", "taints: [{key: gpu, effect: NoSchedule}]");
    for i in 0..24 {
        let cpu = if i == 7 { "5" } else { "6" };
        manifest += &pod(&format!("load-{i}"), cpu, "", &format!(", nodeName: compute-{i:04}"));
    }
    manifest += &pod("web", request, "", ", nodeSelector: {karpenter.sh/nodepool: compute}");
    SandboxBackend::new(sandbox(&manifest))
}

fn map(view: SessionView, subject: Option<Subject>, (width, height): (u16, u16)) -> Screen {
    let mut screen = Screen::new(MapOrTable::default(), Default::default(), width, height);
    (screen.view, screen.selected) = (view, subject);
    screen
}

fn web() -> Option<Subject> {
    Some(Subject::Pod(NamespacedName::new("default", "web")))
}

fn cycle(backend: &mut SandboxBackend) -> String {
    map(backend.view(0), Some(Subject::Attempt(1)), (120, 20)).text()
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in\n{text}");
    }
}

fn row<'t>(text: &'t str, name: &str) -> &'t str {
    text.lines().find(|line| line.starts_with(&format!("│ {name} "))).unwrap_or_else(|| panic!("{text}"))
}

#[test]
fn load_shows_which_pool_is_full() {
    let text = map(cluster("1").view(0), None, (80, 20)).text();
    assert_has(&text, &["zone-0", "zone-1", "zone-2"]);
    // 143 of 192 CPUs.
    assert_has(row(&text, "compute"), &["▆", "cpu 74%"]);
    assert_has(row(&text, "general"), &["▁", "cpu  0%"]);
}

#[test]
fn selected_pod_shows_why_each_node_rejects_it() {
    let mut screen = map(cluster("3200m").view(0), web(), (120, 20));
    let text = screen.text();
    assert_has(&text, &["why each node rejects default/web", "■ 24 ", "closest: cpu 0.2 short"]);
    assert_has(row(&text, "compute"), &["■", "◆", "Insufficient cpu"]);
    assert_has(row(&text, "general"), &["·", "selector mismatch"]);
    check!("map_rejections", screen);
    assert!(screen.ascii().text().is_ascii());
}

#[test]
fn cycle_has_the_numbers_of_the_matrix_also_after_a_rewind() {
    let mut backend = cluster("2500m");
    backend.command(RunCommand::StepPhase);
    assert_has(&cycle(&mut backend), &["○ 60 not evaluated yet"]);
    backend.command(RunCommand::StepPhase);
    backend.command(RunCommand::StepPhase);
    let filtered = cycle(&mut backend);
    let mut matrix = Screen::new(MatrixPane::new(), (*backend.view(0).scheduler).clone(), 120, 80);
    matrix.act(&[UnfoldAll]);
    let rows = matrix.pane.accessible_text().unwrap();
    for (sign, verdict, n) in [
        ("✓", ": fits", 1),
        ("■", "by NodeResourcesFit:", 23),
        ("·", "by NodeAffinity:", 30),
        ("▲", "by TaintToleration:", 6),
    ] {
        assert_eq!(rows.iter().skip(1).filter(|row| row.contains(verdict)).count(), n, "{rows:?}");
        assert_has(&filtered, &[&format!("{sign} {n} ")]);
        // The cells, and the entry of the legend.
        assert_eq!(
            filtered.lines().skip(1).map(|line| line.matches(sign).count()).sum::<usize>(),
            n + 1,
            "{filtered}"
        );
    }
    backend.command(RunCommand::StepPhase);
    assert_has(&cycle(&mut backend), &["★ selected compute-0007"]);
    backend.command(NavigateCommand::Back(BackTo::Phase));
    assert_eq!(cycle(&mut backend), filtered);
}

#[test]
fn scores_have_levels_and_nodes_that_were_skipped_are_counted() {
    // With fewer than 100 nodes to find, the scheduler still looks for 100.
    let mut backend =
        SandboxBackend::new(sandbox(&(pool("general", 150, "4", "") + &pod("web", "1", "", ""))));
    backend.command(RunCommand::StepCycle);
    assert_has(
        &cycle(&mut backend),
        &["scores for default/web", "100 feasible, score ", "○ 50 not evaluated", "★"],
    );
}

#[test]
fn few_nodes_are_bars_with_the_victims_of_a_preemption() {
    let on = |name, cpu, node: &str, priority: i32| {
        pod(name, cpu, "", &format!(", nodeName: {node}, priority: {priority}"))
    };
    let manifest = [
        node("node-1", "4") + &on("api", "2", "node-1", 1000) + &on("batch", "2", "node-1", 10),
        node("node-2", "4") + &on("db", "4", "node-2", 1000),
        pod("urgent", "2", "", ", priority: 500"),
    ];
    let mut backend = SandboxBackend::new(sandbox(&manifest.concat()));
    backend.command(RunCommand::StepCycle);
    let text = cycle(&mut backend);
    assert_has(row(&text, "★ node-1"), &["api prio 1000", "- batch prio 10", "1 victim"]);
    assert_has(row(&text, "■ node-2"), &["db prio 1000", "Insufficient cpu"]);
    assert_has(row(&text, "  Pending"), &["urgent prio 500", "requests cpu 2"]);
    assert!(!text.contains('◆') && text.matches('■').count() == 2, "{text}");
    // The victim is gone, so the pod would fit now.
    let urgent = Subject::Pod(NamespacedName::new("default", "urgent"));
    assert_eq!(map(backend.view(0), Some(urgent), (120, 20)).text(), text);
    check!("map_bars", map(backend.view(0), Some(Subject::Attempt(1)), (80, 12)));
}

#[test]
fn without_color_each_pod_of_a_bar_has_an_edge_that_the_legend_names() {
    let pods = ["a", "b", "c"].map(|name| pod(name, "1", "", ", nodeName: general-0000")).concat();
    let mut backend = SandboxBackend::new(sandbox(&(pool("general", 8, "4", "") + &pods)));
    let mut screen = map(backend.view(0), None, (80, 14));
    screen.theme = Theme::mono();
    let text = screen.text();
    let bar = text.lines().find(|line| line.contains("general-0000")).unwrap();
    assert_eq!(bar.matches("▐▆").count(), 3, "{text}");
    assert_has(&text, &["▐▆ pod  ▁ free"]);
}

#[test]
fn cordon_is_marked_whatever_else_rejects_the_pod() {
    let selective = pod("web", "1", "", ", nodeSelector: {karpenter.sh/nodepool: new}");
    let manifest = pool("old", 1, "4", "unschedulable: true") + &pool("spot", 20, "4", "") + &selective;
    let text = map(SandboxBackend::new(sandbox(&manifest)).view(0), web(), (120, 20)).text();
    assert_has(row(&text, "old"), &["≡", "cordoned"]);
    assert_has(&text, &["≡ 1 cordoned", "20 affinity/selector mismatch (+1 cordoned)"]);
}

#[test]
fn reason_has_one_entry_and_the_same_sign_for_every_pod() {
    let tainted = |key: &str| pool(key, 10, "4", &format!("taints: [{{key: {key}, effect: NoSchedule}}]"));
    // The taints are the root cause for the first pod only.
    for others in [String::new(), pool("general", 3, "4", "")] {
        let manifest = tainted("db") + &tainted("gpu") + &others + &pod("web", "1", "", "");
        let text = map(SandboxBackend::new(sandbox(&manifest)).view(0), web(), (120, 20)).text();
        assert_has(&text, &["▲ 20 untolerated taint"]);
    }
}

#[test]
fn load_of_the_selected_node_includes_the_pod_that_was_bound() {
    let mut backend = SandboxBackend::new(sandbox(&(node("node-1", "4") + &pod("web", "1", "", ""))));
    backend.command(RunCommand::StepCycle);
    assert_has(row(&cycle(&mut backend), "★ node-1"), &["cpu 25%"]);
}

/// Returns a console with the result of a query about 30 nodes, the first of which has the only pod.
fn after_what_if(query: &str) -> Shell {
    let owner =
        ", ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: u, controller: true}]";
    let manifest = pool("general", 30, "4", "") + &pod("web-1", "1", owner, ", nodeName: general-0000");
    after_what_if_in(SandboxBackend::new(sandbox(&manifest)), query)
}

fn with_inventory(manifest: &str) -> SandboxBackend {
    let inventory = load(&[Source { name: String::new(), text: manifest.to_owned() }]).unwrap().inventory;
    SandboxBackend::new(sandbox(manifest).with_inventory(inventory))
}

#[expect(clippy::disallowed_methods, reason = "the wait has a deadline")]
fn after_what_if_in(mut backend: SandboxBackend, query: &str) -> Shell {
    backend.command(AnalysisCommand::WhatIf(WhatIfRequest::new(query)));
    // Real time: only a deadline for the thread that runs the what-if.
    let deadline = Instant::now() + Duration::from_secs(60);
    while backend.what_if().is_some_and(|it| matches!(it.status, WhatIfStatus::Running(_))) {
        assert!(Instant::now() < deadline, "the what-if is still running");
        std::thread::yield_now();
    }
    let mut shell = dark_shell(cluster("1").view(0));
    shell.on_view(Arc::new(backend.view(0)));
    shell
}

#[test]
fn audit_shows_the_nodes_by_their_worst_result_and_enter_opens_the_what_if() {
    let mut shell = after_what_if("audit");
    for size in [(80, 24), (120, 36)] {
        assert_has(
            &screen(&mut shell, size),
            &["D 1 harmful to lose", "29 safe to lose", "rs/web in default", "one ready pod"],
        );
    }
    for (width, height) in (0..60).step_by(7).flat_map(|width| (0..14).map(move |height| (width, height))) {
        screen(&mut shell, (width, height));
    }
    let what_if = AnalysisCommand::WhatIf(WhatIfRequest::new("down general-0000"));
    assert_eq!(press(&mut shell, "enter"), [ShellEffect::Session(what_if.into())]);
}

#[test]
fn what_if_shows_the_nodes_that_lose_and_gain_pods() {
    let mut shell = after_what_if("drain general-0000");
    for size in [(80, 24), (120, 36)] {
        assert_has(
            &screen(&mut shell, size),
            &["↓ 1 losing 1 pod", "↑ 1 gaining 1 pod", "28 unchanged", "default/web-1"],
        );
    }
}

#[test]
fn what_if_shows_the_load_of_the_pods_that_it_started_first() {
    let manifest = [node("a", "4"), node("b", "1"), pod("new", "3", "", "")].concat();
    let mut shell = after_what_if_in(SandboxBackend::new(sandbox(&manifest)), "audit");
    assert_has(&screen(&mut shell, (120, 36)), &["cpu 75%"]);

    let manifest = manifest + &pod("old", "1", "", ", nodeName: b");
    let mut shell = after_what_if_in(SandboxBackend::new(sandbox(&manifest)), "drain b");
    assert_has(&screen(&mut shell, (120, 36)), &["1 pod had not run yet", "cpu 75%"]);
}

#[test]
#[ignore = "slow"]
fn five_thousand_nodes_fit_a_small_screen_and_a_single_cordon_stays_visible() {
    let manifest = pool("general", 4_000, "4", "")
        + &pool("spot", 999, "4", "")
        + &pool("old", 1, "4", "unschedulable: true");
    let mut backend = SandboxBackend::new(sandbox(&manifest));
    let mut screen = map(backend.view(0), None, (80, 21));
    let text = screen.text();
    assert_has(&text, &["nodes 5000", "1 cell = ", "≡ 1 cordoned"]);
    assert_has(row(&text, "old"), &["≡"]);
    assert_has(row(&text, "spot"), &["▁"]);
    screen.act(&[Action::SelectLast]);
    assert!(screen.subject().unwrap().node().unwrap().starts_with("spot-"));
}

#[test]
fn cells_are_selected_by_keys_and_mouse_and_lead_to_the_node() {
    let named = |name: &str| Subject::Node(name.into());
    let mut screen = map(cluster("1").view(0), None, (140, 20));
    // The row of the compute pool has 8 nodes in each zone, and so has one line at this width.
    assert_eq!(
        screen.act(&[ScrollRight, SelectNext, Open]),
        Outcome::Request(Request::OpenDetails(named("general-0003")))
    );
    let text = screen.text();
    let y = text.lines().position(|line| line == row(&text, "gpu")).unwrap();
    let x = row(&text, "gpu").chars().position(|glyph| glyph == '▁').unwrap();
    screen.click(x as u16, y as u16);
    assert_eq!(screen.subject(), Some(named("gpu-0000")));
    screen.act(&[NextMode]);
    assert_has(&screen.text(), &["MEMORY"]);
    assert_eq!(screen.subject(), Some(named("gpu-0000")));
}

#[test]
fn filter_dims_the_other_nodes_and_moves_the_selection() {
    let mut screen = map(cluster("1").view(0), None, (120, 20));
    screen.pane.set_filter(Some("gpu"));
    let text = screen.text();
    assert_has(&text, &["nodes 6 of 60"]);
    assert!(!row(&text, "compute").contains('▆'), "{text}");
    screen.act(&[Action::SelectFirst]);
    assert_eq!(screen.subject(), Some(Subject::Node("gpu-0000".into())));
    screen.pane.set_filter(Some("nothing"));
    assert_has(&screen.text(), &["No node matches"]);
    assert_eq!(screen.subject(), None);
}

#[test]
fn any_label_groups_the_nodes_and_rows_that_do_not_fit_are_merged() {
    let mut shell = dark_shell(cluster("1").view(0));
    press(&mut shell, ":group_rack_nodepool z");
    assert_has(&screen(&mut shell, (120, 36)), &["│ r19 ", "compute", "general"]);
    press(&mut shell, ":group_rock");
    assert_has(&screen(&mut shell, (120, 36)), &["no node has the label \"rock\"; did you mean \"rack\"?"]);
    let mut low = map(cluster("1").view(0), None, (80, 10));
    low.pane.set_grouping(Grouping::Labels("rack".into(), None));
    assert_has(&low.text(), &["16 others"]);
}

#[test]
fn map_of_the_step_view_has_the_scores_and_escape_returns_the_overview_to_the_load() {
    let mut backend = cluster("1");
    let mut shell = dark_shell(backend.view(0));
    press(&mut shell, ":show_nodes");
    assert_has(&screen(&mut shell, (120, 36)), &["default/web"]);
    press(&mut shell, "esc");
    assert_has(&screen(&mut shell, (120, 36)), &["100% requested"]);
    backend.command(RunCommand::StepCycle);
    shell.on_view(Arc::new(backend.view(0)));
    press(&mut shell, ":show_matrix m m right");
    assert_has(&screen(&mut shell, (120, 36)), &["scores for default/web"]);
    press(&mut shell, "1");
    for _ in 0..3 {
        press(&mut shell, "esc");
        assert_has(&screen(&mut shell, (120, 36)), &["100% requested"]);
    }
}

#[test]
fn screen_readers_get_sentences() {
    let mut screen = map(cluster("3200m").view(0), web(), (120, 20));
    screen.draw();
    let text = screen.pane.accessible_text().unwrap().join("\n");
    assert_has(&text, &["compute: 24 nodes, Insufficient cpu, cpu 74%", "compute-0007: cpu 0.2 short"]);
}

#[test]
fn map_stays_inside_any_area() {
    let few = SandboxBackend::new(sandbox(&(pool("a", 3, "4", "") + &pod("web", "9", "", "")))).view(0);
    for view in [few, cluster("3200m").view(0)] {
        for size in [0, 1, 2, 3, 9, 41, 42, 47, 63]
            .into_iter()
            .flat_map(|width| (0..9).map(move |height| (width, height)))
        {
            assert!(map(view.clone(), web(), size).stays_inside(), "{size:?}");
        }
    }
}

#[test]
fn row_of_a_pool_says_whether_a_node_can_come_and_an_empty_pool_is_in_the_legend() {
    let mut manifest = pool("general", 30, "4", "")
        + &pool("large", 30, "8", "unschedulable: true")
        + &pod("web", "6", "", "");
    for (name, limit) in [("general", 120), ("large", 900), ("empty", 0)] {
        manifest += &format!(
            "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {{name: {name}}}\n\
             spec: {{limits: {{cpu: {limit}}}, template: {{spec: {{nodeClassRef: {{name: default}}}}}}}}\n---\n"
        );
    }
    let text = map(with_inventory(&manifest).view(0), web(), (80, 16)).text();
    for (pool, answer) in [
        ("general ", "no node can come"),
        ("large ", "a node can come"),
        ("a new node", "needs capacity in the cloud"),
        ("NodePool empty", "no node can come"),
    ] {
        assert!(text.lines().any(|line| line.contains(pool) && line.contains(answer)), "{text}");
    }
}

#[test]
fn audit_says_why_an_autoscaler_keeps_a_removable_node() {
    let manifest = pool("general", 4, "4", "")
        + "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: general}\n\
           spec: {disruption: {consolidateAfter: Never}, template: {spec: {nodeClassRef: {name: default}}}}\n";
    let mut shell = after_what_if_in(with_inventory(&manifest), "audit");
    assert_has(&screen(&mut shell, (80, 24)), &["Karpenter keeps the node, because spec.disruption"]);
}
