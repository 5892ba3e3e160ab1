//! Tests for what-if analysis, with and without changes, on generated and small clusters.

use std::collections::BTreeSet;

use schedscope_analysis::whatif::{PodOutcome, WhatIfQuery, WhatIfReport};
use schedscope_analysis::{Analysis, AnalysisError};
use schedscope_api::{Duration, Kind};
use schedscope_debugger::{Machine, Operation, Target};
use schedscope_recording::recorder::InputLog;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{DrainMode, Edit, parse};
use schedscope_sandbox::generate::{GenerateOptions, WorkloadType, manifests};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::{run_until_idle, run_with_observer};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{START, api_of, frameworks, node, pod, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;
use schedscope_session::{
    AnalysisCommand, Backend, NavigateCommand, SandboxBackend, WhatIfRequest, WhatIfStatus,
};

use crate::helpers::{digest, step_cycles};

fn generated(seed: u64) -> Sandbox {
    let mix = vec![
        (WorkloadType::Web, 3),
        (WorkloadType::Api, 2),
        (WorkloadType::Batch, 2),
        (WorkloadType::System, 1),
    ];
    let options = GenerateOptions { nodes: 9, pods: 90, pending: 6, seed, mix, ..GenerateOptions::default() };
    sandbox(&manifests(&options).concat())
}

fn edits(line: &str) -> Vec<Edit> {
    let split: Vec<&str> = line.split_whitespace().collect();
    parse::parse(&split, &|name| Err(format!("{name} is not read here").into())).unwrap()
}

fn what_if(cluster: &Sandbox, line: &str) -> WhatIfReport {
    WhatIfQuery { edits: edits(line) }.run(cluster, &JobHandle::default()).unwrap()
}

fn on(node: &str) -> String {
    format!(", nodeName: {node}")
}

fn owned(name: &str, kind: &str, node: &str) -> String {
    let owner = format!(
        ", ownerReferences: [{{apiVersion: apps/v1, kind: {kind}, name: owner, uid: u-{kind}, controller: true}}]"
    );
    pod(name, "1", &owner, &on(node))
}

fn web(name: &str, node: &str) -> String {
    owned(name, "ReplicaSet", node).replace("metadata: {", "metadata: {labels: {app: web}, ")
}

fn budget(name: &str, spec: &str) -> String {
    let metadata = format!("{{name: {name}, namespace: default}}");
    format!(
        "{{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {metadata}, spec: {{{spec}}}}}\n---\n"
    )
}

#[test]
fn what_if_without_changes_reports_no_differences() {
    for seed in 1..5 {
        let cluster = generated(seed);
        let before = cluster.scheduler().digest();
        let report = WhatIfQuery { edits: Vec::new() }.run(&cluster, &JobHandle::default()).unwrap();
        assert!(report.pods.is_empty(), "{report:?}");
        assert_eq!(report.totals[0], report.totals[1]);
        assert_eq!(cluster.scheduler().digest(), before, "the original is unchanged");
    }
}

#[test]
#[ignore = "slow"]
fn drain_equals_cordon_plus_deleting_and_recreating_each_pod() {
    for seed in 1..4 {
        let mut cluster = generated(seed);
        // Remove the budgets, because manual deletion bypasses them.
        let budgets: Vec<_> = cluster.api().objects().pod_disruption_budgets.keys().cloned().collect();
        for key in budgets {
            cluster.edit(&Edit::Delete { kind: Kind::PodDisruptionBudget, key }).unwrap();
        }
        let drained = "general-a-0001";
        let report = what_if(&cluster, &format!("drain {drained}"));
        // Perform the drain manually on a copy, pod by pod.
        let mut manual = cluster.clone();
        manual.edit(&Edit::Cordon(drained.into())).unwrap();
        let pods: Vec<_> = manual
            .api()
            .objects()
            .pods
            .values()
            .filter(|pod| &*pod.spec.node_name == drained)
            .filter(|pod| pod.metadata.controller().is_some_and(|owner| owner.kind != "DaemonSet"))
            .cloned()
            .collect();
        for pod in &pods {
            manual.edit(&Edit::DeletePod(pod.key())).unwrap();
            let mut replacement = (**pod).clone();
            replacement.metadata.name = format!("{}-again", pod.metadata.name).into();
            replacement.metadata.uid = "".into();
            replacement.metadata.creation_timestamp = None;
            replacement.spec.node_name = "".into();
            replacement.status = Default::default();
            manual.apply_external_change(|api, now| api.create(replacement.into(), now)).unwrap();
        }
        let mut manual = manual.with_prediction(Default::default());
        run_until_idle(&mut manual);
        let placed = manual.api().objects().pods.values().filter(|pod| pod.is_assigned()).count();
        assert_eq!(report.totals[1].placed, placed, "seed {seed}");
        let evicted = report.pods.iter().filter(|effect| effect.replacement.is_some());
        let evicted = evicted.filter(|effect| effect.from.as_deref() == Some(drained));
        let from: BTreeSet<_> = evicted.map(|effect| effect.pod.clone()).collect();
        assert_eq!(from, pods.iter().map(|pod| pod.key()).collect(), "seed {seed}");
        assert_eq!(report.count(PodOutcome::Lost) + report.count(PodOutcome::Removed), 0);
    }
}

/// Evictions continue as replacement pods are bound, and the number of healthy pods never drops below the
/// budget.
#[test]
fn drain_evicts_only_as_many_pods_at_a_time_as_the_budget_allows() {
    let budget = &budget("web", "maxUnavailable: 1, selector: {matchLabels: {app: web}}");
    let manifest = node("a", "4")
        + &node("b", "4")
        + budget
        + &web("web-1-x", "a")
        + &web("web-1-y", "a")
        + &web("web-1-z", "a");
    let report = what_if(&sandbox(&manifest), "drain a");
    assert_eq!((report.count(PodOutcome::Moved), report.pods.len()), (3, 3), "{report:?}");
    let mut cluster = sandbox(&manifest);
    let outcome = cluster.edit(&edits("drain a")[0]).unwrap();
    assert_eq!(
        outcome.to_string(),
        "node/a is being drained: budgets hold back 2 evictions for now, 1 pod recreated"
    );
    let healthy = |cluster: &Sandbox| {
        let pods = cluster.api().objects().pods.values();
        pods.filter(|pod| pod.is_assigned() && !pod.is_terminating()).count()
    };
    run_with_observer(&mut cluster, Duration::ZERO, &mut |cluster, _| {
        assert!(healthy(cluster) >= 2);
        true
    })
    .unwrap();
    assert!(cluster.api().objects().pods.values().all(|pod| &*pod.spec.node_name == "b"));
}

#[test]
fn canceled_run_returns_an_error() {
    let job = JobHandle::default();
    job.cancel_all();
    let error = WhatIfQuery { edits: Vec::new() }.run(&generated(1), &job).unwrap_err();
    assert!(matches!(error, AnalysisError::Canceled(_)), "{error}");
}

#[test]
fn what_if_on_copies_is_not_recorded_in_the_session() {
    let manifest = node("a", "4") + &node("b", "4") + &owned("web-1-x", "ReplicaSet", "a");
    let manifest = manifest + &pod("new", "1", "", "") + &pod("newer", "1", "", "");
    let profiles = frameworks(None, &Calls::default(), &FeatureGates::default());
    let options = SchedulerOptions::default();
    let log = Some(InputLog::default());
    let mut cluster = Sandbox::recorded(profiles, options, api_of(&manifest), START, log).unwrap();
    cluster.step_cycle();
    let n = cluster.input_log().unwrap().inputs();
    assert!(n > 0);
    what_if(&cluster, "drain a");
    run_until_idle(&mut cluster.clone());
    assert_eq!(cluster.input_log().unwrap().inputs(), n);
    run_until_idle(&mut cluster);
    assert!(cluster.input_log().unwrap().inputs() > n, "the session itself is still recorded");
}

#[test]
fn drain_is_reproduced_when_replayed() {
    let drain = Operation::Edit(Edit::Drain { nodes: "general-a-0001".into(), mode: DrainMode::Force });
    let mut one = Target::from(generated(2));
    let mut other = one.clone();
    let first = one.apply(&drain, None);
    let second = other.apply(&drain, Some(&first.external));
    assert_eq!(first.output, second.output);
    assert_eq!(one.scheduler().digest(), other.scheduler().digest());
    assert_eq!(one.sandbox().unwrap().api(), other.sandbox().unwrap().api());
}

#[test]
fn what_if_leaves_the_session_unchanged_and_can_be_applied_as_a_branch() {
    let mut session = SandboxBackend::new(generated(3));
    step_cycles(&mut session, 5);
    let before = (session.position(), digest(&session));
    session.command(AnalysisCommand::WhatIf(WhatIfRequest::new("drain general-a-0001")));
    let WhatIfStatus::Finished(report) = result(&mut session) else { panic!("{:?}", session.what_if()) };
    assert_ne!(report.count(PodOutcome::Moved), 0);
    assert_eq!((session.position(), digest(&session)), before);
    session.command(AnalysisCommand::ApplyWhatIf);
    assert_eq!((session.position().branch, session.position().n_branches), (1, 2));
    assert!(session.what_if().is_none());
    // The branch ends as predicted. What-if analysis also recreates preempted pods, so enable that here too.
    let mut branch = session.target().to_sandbox().with_prediction(Default::default());
    run_until_idle(&mut branch);
    let pods = &branch.api().objects().pods;
    for moved in report.with_outcome(PodOutcome::Moved) {
        let node = pods.get(moved.current()).map(|pod| pod.spec.node_name.clone());
        assert_eq!(node, moved.to, "{}", moved.pod);
    }
    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(digest(&session), before.1);
    session.command(AnalysisCommand::WhatIf(WhatIfRequest::new("explode")));
    assert!(session.notice().is_some_and(|notice| notice.text.starts_with("unknown change \"explode\"")));
}

#[test]
fn an_applied_what_if_starts_the_pods_that_its_report_started() {
    let pods = [pod("first", "1", "", ""), pod("second", "3", "", "")].concat();
    let mut session = SandboxBackend::new(sandbox(&[node("a", "4"), pods].concat()));
    step_cycles(&mut session, 1);

    session.command(AnalysisCommand::WhatIf(WhatIfRequest::new("drain a")));
    let WhatIfStatus::Finished(report) = result(&mut session) else { panic!("{:?}", session.what_if()) };
    assert_eq!((report.startup.pods.len(), report.count(PodOutcome::Lost)), (1, 2));

    session.command(AnalysisCommand::ApplyWhatIf);
    let mut branch = session.target().to_sandbox();
    run_until_idle(&mut branch);
    assert_eq!(branch.api().objects().pods.len(), 0);

    session.command(NavigateCommand::ToBranch(0));
    assert_eq!(session.target().to_sandbox().api().objects().pods.unassigned().len(), 1);
}

pub fn result(session: &mut SandboxBackend) -> WhatIfStatus {
    loop {
        match &session.what_if().expect("a query").status {
            WhatIfStatus::Running(_) => std::thread::yield_now(),
            status => return status.clone(),
        }
    }
}

#[test]
fn closing_the_what_if_for_a_finding_returns_to_the_audit() {
    let mut session =
        SandboxBackend::new(sandbox(&[node("a", "4"), node("b", "4"), web("web-0", "a")].concat()));
    session.command(AnalysisCommand::WhatIf(WhatIfRequest::new("audit")));
    let WhatIfStatus::Audited(audit) = result(&mut session) else { panic!("{:?}", session.what_if()) };
    session.command(AnalysisCommand::WhatIf(WhatIfRequest::new(
        audit.findings[0].example().disruptions[0].change(),
    )));
    assert!(matches!(result(&mut session), WhatIfStatus::Finished(it) if it.verdict() == audit.verdict()));
    session.command(AnalysisCommand::DiscardWhatIf);
    assert_eq!(result(&mut session), WhatIfStatus::Audited(audit));
    session.command(AnalysisCommand::DiscardWhatIf);
    assert!(session.what_if().is_none());
}
