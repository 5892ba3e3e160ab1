//! A rerun is checked against the scenario from which its recording was made: the scenario's own controllers, with the
//! same configuration, are the reference.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use schedscope_api::{Duration, Object, Rng, Time};
use schedscope_recording::{BranchReader, Record};
use schedscope_scheduler::input::Input;

use super::TestDir;
use crate::support::sweep::Sweep;

pub(super) const PACKING: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- pluginConfig:
  - {name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}
  plugins: {score: {disabled: [{name: NodeResourcesBalancedAllocation}, {name: PodTopologySpread}]}}
";

/// Removes the chance from the kubelets, which two runs of a scenario would draw in different orders.
pub(super) const EXACT_START: &str =
    "sandbox.schedscope.dev/start-time: 0s, sandbox.schedscope.dev/image-size: '1'";

/// What happened to a pod, and when.
type Events = BTreeMap<String, Vec<(String, Time)>>;

fn events(dir: &TestDir, file: &str) -> Events {
    let bytes = std::fs::read(dir.path().join(file)).unwrap();
    let mut branch = BranchReader::open(&mut || Ok(&*bytes)).unwrap();

    let mut events = Events::new();
    while let Some(record) = branch.next_record().unwrap() {
        let Record::Input { at, input, .. } = record else { continue };
        let (pod, what) = match *input {
            Input::Added(Object::Pod(pod)) => (pod, "created".to_owned()),
            Input::Deleted(Object::Pod(pod)) => (pod, "gone".to_owned()),
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => {
                if new.is_assigned() && !old.is_assigned() {
                    let what = format!("bound to {}", new.spec.node_name);
                    (new, what)
                } else if new.is_terminating() && !old.is_terminating() {
                    let what = if new.is_preempted() { "preempted" } else { "terminating" };
                    (new, what.to_owned())
                } else {
                    continue;
                }
            }
            _ => continue,
        };
        events.entry(pod.metadata.name.to_string()).or_default().push((what, at));
    }
    events
}

/// Returns the events of all pods in order, without the generated suffixes of their names.
fn anonymous(events: &Events) -> Events {
    let mut by_workload = Events::new();
    for (pod, own) in events {
        let workload = pod.split('-').next().unwrap();
        by_workload.entry(workload.to_owned()).or_default().extend(own.iter().cloned());
    }
    by_workload.values_mut().for_each(|events| events.sort());
    by_workload
}

fn count(events: &Events, what: &str) -> usize {
    events.values().flatten().filter(|(event, _)| event == what).count()
}

fn assert_close(found: &Events, expected: &Events, context: &str) {
    assert_eq!(found.keys().collect::<Vec<_>>(), expected.keys().collect::<Vec<_>>(), "{context}");
    for (pod, expected) in expected {
        let is_close = |((a, at), (b, bt)): (&(String, Time), &(String, Time))| {
            a == b && at.saturating_since(*bt).max(bt.saturating_since(*at)) < Duration::from_millis(200)
        };
        assert!(
            found[pod].len() == expected.len() && found[pod].iter().zip(expected).all(is_close),
            "{context}: {pod}: {:?}, but the scenario has {expected:?}",
            found[pod]
        );
    }
}

/// Records a scenario with one configuration and reruns it with another. Returns the rerun and the scenario's own run.
fn rerun_and_reference(scenario: &str, recorded: &str, other: &str) -> [Events; 2] {
    let default = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let dir = TestDir::with(&[("s.yaml", scenario), ("pack.yaml", PACKING), ("spread.yaml", default)]);

    for (config, file) in [(recorded, "recorded.rec"), (other, "reference.rec")] {
        let done = dir.run(&["run", "--scenario", "s.yaml", "--config", config, "--record", file]);
        assert_eq!(done.code, 0, "{done:?}");
    }
    let done = dir.run(&[
        "compare",
        "--configs",
        other,
        "--rec",
        "recorded.rec",
        "--seeds",
        "1",
        "--record",
        "rerun.rec",
    ]);
    assert_eq!(done.code, 0, "{done:?}");

    [events(&dir, "rerun.rec"), events(&dir, "reference.rec")]
}

pub(super) fn scenario(controllers: &str, nodes: &[u32], steps: &str) -> String {
    let mut text = format!("name: test\ncontrollers: {controllers}\nlasts: 60m\ncluster:\n  objects:\n");
    for (index, cpu) in nodes.iter().enumerate() {
        let status = format!("{{allocatable: {{cpu: '{cpu}', memory: 64Gi, pods: '110'}}}}");
        writeln!(text, "  - {{apiVersion: v1, kind: Node, metadata: {{name: n{index}}}, status: {status}}}")
            .unwrap();
    }
    text + "steps:\n" + steps
}

pub(super) fn spec(cpu: usize, more: &str) -> String {
    format!("{{containers: [{{name: c, image: job, resources: {{requests: {{cpu: '{cpu}'}}}}}}], {more}}}")
}

pub(super) fn pod_step(at: &str, name: &str, annotations: &str, spec: &str) -> String {
    let metadata = format!("{{name: {name}, annotations: {{{annotations}}}}}");
    format!("- {{at: {at}, apply: {{apiVersion: v1, kind: Pod, metadata: {metadata}, spec: {spec}}}}}\n")
}

pub(super) fn job_pod(at: &str, name: &str, cpu: usize, run_time: &str, priority: usize) -> String {
    let annotations = format!("{EXACT_START}, sandbox.schedscope.dev/run-time: {run_time}");
    pod_step(at, name, &annotations, &spec(cpu, &format!("restartPolicy: Never, priority: {priority}")))
}

fn workload_step(kind: &str, name: &str, fields: &str, annotations: &str, spec: &str) -> String {
    let group = if kind == "Job" { "batch" } else { "apps" };
    let selector =
        if kind == "Job" { String::new() } else { format!("selector: {{matchLabels: {{app: {name}}}}}, ") };
    let template =
        format!("{{metadata: {{labels: {{app: {name}}}, annotations: {{{annotations}}}}}, spec: {spec}}}");
    format!(
        "- {{at: 1s, apply: {{apiVersion: {group}/v1, kind: {kind}, metadata: {{name: {name}}}, \
         spec: {{{fields}, {selector}template: {template}}}}}}}\n"
    )
}

/// Returns the steps of forty pods of three priorities that overload a small cluster.
pub(super) fn random_pods(rng: &mut Rng, annotations: &str) -> String {
    let mut steps = String::new();
    let mut at = 0;
    for index in 0..40 {
        at += 1_000 + rng.below(90_000);
        let run_time = 30_000 + rng.below(600_000);
        let annotations = format!("{annotations}, sandbox.schedscope.dev/run-time: {run_time}ms");
        let more = format!("restartPolicy: Never, priority: {}", rng.below(3));
        steps +=
            &pod_step(&format!("{at}ms"), &format!("p{index}"), &annotations, &spec(1 + rng.below(4), &more));
    }
    steps
}

#[test]
#[ignore = "slow"]
fn rerun_with_the_recorded_configuration_equals_the_recording() {
    let mut n_preempted = 0;
    for seed in Sweep::one_in(6).select(0..24) {
        let mut rng = Rng::new(seed);
        let random_run_time = "sandbox.schedscope.dev/run-time: 1m-4m";
        let steps = [
            workload_step("Deployment", "web", "replicas: 3", "", &spec(1, "priority: 0")),
            workload_step("StatefulSet", "db", "replicas: 2, serviceName: db", "", &spec(1, "priority: 0")),
            workload_step(
                "Job",
                "batch",
                "completions: 9, parallelism: 2, backoffLimit: 99",
                random_run_time,
                &spec(1, "restartPolicy: Never"),
            ),
            random_pods(&mut rng, "a: b"),
            format!("- {{at: {}s, do: drain n1 --force}}\n", 300 + rng.below(600)),
            "- {at: 20m, do: uncordon n1}\n- {at: 25m, do: scale deployment/web 1}\n".to_owned(),
            format!("- {{at: {}s, do: delete node n2}}\n", 1_500 + rng.below(600)),
        ];

        let scenario = scenario("all", &[4, 4, 6, 8], &steps.concat()) + &format!("seed: {seed}\n");
        let [rerun, recorded] = rerun_and_reference(&scenario, "spread.yaml", "spread.yaml");
        for (pod, expected) in &recorded {
            assert_eq!(rerun.get(pod), Some(expected), "seed {seed}: {pod}");
        }
        assert_eq!(rerun.len(), recorded.len(), "seed {seed}");
        n_preempted += count(&recorded, "preempted");
    }
    assert!(n_preempted > 10, "{n_preempted}");
}

#[test]
#[ignore = "slow"]
fn rerun_with_another_configuration_equals_its_run_of_the_scenario() {
    let mut n_preempted = 0;
    for seed in Sweep::one_in(6).select(0..24) {
        let steps = random_pods(&mut Rng::new(seed), EXACT_START);
        let scenario = scenario("kubelets", &[4, 4, 6], &steps) + &format!("seed: {seed}\n");

        for [recorded, other] in [["spread.yaml", "pack.yaml"], ["pack.yaml", "spread.yaml"]] {
            let [rerun, reference] = rerun_and_reference(&scenario, recorded, other);
            assert_close(&rerun, &reference, &format!("seed {seed}, {other}"));
            n_preempted += count(&reference, "preempted");
        }
    }
    assert!(n_preempted > 10, "{n_preempted}");
}

#[test]
fn starved_pod_keeps_its_run_time_from_its_new_binding() {
    let steps = job_pod("1s", "a", 2, "30m", 0)
        + &job_pod("2s", "b", 2, "30m", 0)
        + &job_pod("1m", "large", 4, "10m", 0);
    let [rerun, reference] =
        rerun_and_reference(&scenario("kubelets", &[4, 4], &steps), "pack.yaml", "spread.yaml");

    assert_close(&rerun, &reference, "");
    let [(_, created), (_, bound), (_, gone)] = &rerun["large"][..] else { panic!("{rerun:?}") };
    assert_eq!([*bound - *created, *gone - *bound].map(|time| time.as_secs() / 60), [29, 10]);
}

#[test]
fn victim_is_replaced_only_in_the_run_that_preempts_it() {
    for (kind, fields) in [("Deployment", "replicas: 2"), ("StatefulSet", "replicas: 2, serviceName: web")] {
        let steps = workload_step(kind, "web", fields, EXACT_START, &spec(2, "priority: 0"))
            + &job_pod("1m", "urgent", 4, "5m", 9);
        let scenario = scenario("all", &[4, 4], &steps);

        for (recorded, other, n_victims) in [("spread.yaml", "pack.yaml", 0), ("pack.yaml", "spread.yaml", 1)]
        {
            let [rerun, reference] = rerun_and_reference(&scenario, recorded, other);
            assert_close(&anonymous(&rerun), &anonymous(&reference), &format!("{kind}, {other}"));
            assert_eq!(count(&rerun, "preempted"), n_victims, "{kind}, {other}");
        }
    }
}

#[test]
fn next_pod_of_a_job_waits_for_its_predecessor() {
    let annotations = format!("{EXACT_START}, sandbox.schedscope.dev/run-time: 5m");
    let job = workload_step("Job", "batch", "completions: 3", &annotations, &spec(4, "restartPolicy: Never"));
    let steps = job_pod("100ms", "a", 2, "30m", 0) + &job_pod("500ms", "b", 2, "30m", 0) + &job;
    let [rerun, reference] =
        rerun_and_reference(&scenario("all", &[4, 4], &steps), "pack.yaml", "spread.yaml");

    let times = |events: &Events| -> Vec<u64> {
        let created = anonymous(events)["batch"].clone().into_iter().filter(|(what, _)| what == "created");
        created.map(|(_, at)| (at - events["a"][0].1).as_secs() / 60).collect()
    };
    assert_eq!(times(&rerun), [0, 35, 40]);
    assert_eq!(times(&rerun), times(&reference));
}

#[test]
fn drain_evicts_the_pods_that_the_rerun_has_on_the_node() {
    let steps = workload_step("Deployment", "web", "replicas: 4", EXACT_START, &spec(1, "priority: 0"))
        + "- {at: 5m, do: drain n0}\n";
    let scenario = scenario("all", &[4, 6], &steps);

    for [recorded, other] in [["spread.yaml", "pack.yaml"], ["pack.yaml", "spread.yaml"]] {
        let [rerun, reference] = rerun_and_reference(&scenario, recorded, other);
        assert_close(&anonymous(&rerun), &anonymous(&reference), other);
        assert!(count(&rerun, "terminating") > 0);
    }
}

#[test]
fn rerun_names_the_inputs_that_keep_their_recorded_time() {
    let web = workload_step("Deployment", "web", "replicas: 4", EXACT_START, &spec(1, "priority: 0"));
    let budget = "- {at: 1m, apply: {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, \
                  spec: {maxUnavailable: 4, selector: {matchLabels: {app: web}}}}}\n";
    let failure = "sandbox.schedscope.dev/run-time: 1m, sandbox.schedscope.dev/outcome: Failed";
    let failing_job =
        workload_step("Job", "batch", "backoffLimit: 3", failure, &spec(1, "restartPolicy: Never"));
    let notes_after = |steps: &str| {
        let scenario = scenario("all", &[4, 6], &format!("{web}{steps}"));
        let dir = TestDir::with(&[("s.yaml", &scenario), ("pack.yaml", PACKING)]);
        assert_eq!(dir.run(&["run", "--scenario", "s.yaml", "--record", "a.rec"]).code, 0);

        let done = dir.run(&["compare", "--configs", "pack.yaml", "--rec", "a.rec", "--seeds", "1"]);
        done.stderr.split_whitespace().collect::<Vec<_>>().join(" ")
    };

    for (steps, expected) in [
        ("- {at: 5m, do: cordon n0}\n", "1 node cordoned without an eviction"),
        ("- {at: 5m, do: scale deployment/web 1}\n", "3 pods of workloads deleted at the recorded times"),
        (&format!("{budget}- {{at: 5m, do: scale deployment/web 5}}\n"), "of PodDisruptionBudgets repeated"),
        (&failing_job, "3 pods of Jobs created at the recorded times"),
    ] {
        let notes = notes_after(steps);
        assert!(notes.contains(expected), "{notes}");
    }

    let notes = notes_after("- {at: 5m, do: drain n0}\n");
    assert!(!notes.contains("a rerun"), "{notes}");
}

#[test]
fn unknown_run_time_that_keeps_a_pod_pending_is_inconclusive() {
    let annotations = "sandbox.schedscope.dev/run-time: 9m-11m";
    let uncertain = |at, name| pod_step(at, name, annotations, &spec(2, "restartPolicy: Never"));
    let steps = [
        uncertain("1s", "a"),
        uncertain("2s", "b"),
        job_pod("1m", "urgent", 4, "5m", 9),
        job_pod("30m", "late-1", 4, "40m", 0),
        job_pod("30m", "late-2", 4, "40m", 0),
    ];
    let dir =
        TestDir::with(&[("s.yaml", &scenario("kubelets", &[4, 4], &steps.concat())), ("pack.yaml", PACKING)]);
    dir.run(&["run", "--scenario", "s.yaml", "--record", "a.rec"]);

    let done = dir.run(&["compare", "--configs", "pack.yaml", "--rec", "a.rec"]);
    let report = done.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(done.code == 3 && report.contains("1 pod runs longer than the recording shows"), "{done:?}");
    assert_eq!(dir.run(&["compare", "--configs", "default", "--rec", "a.rec"]).code, 0);
}
