//! Runs of the seeded simulation with generated rules, in which an operator steps through the phases.

use schedscope_api::objects::Pod;
use schedscope_api::{Object, Rng};
use schedscope_recording::recorder::{Recorder, RecorderOptions};
use schedscope_recording::{Header, handle_input};
use schedscope_sandbox::testkit::sandboxes::{START, api_of, pod};
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, Rule, RulePoint, SchedulerConfig};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::{Scheduler, SchedulerOptions};
use serde_json::json;

use crate::conformance::runs::SharedBuffer;
use crate::conformance::runs::registry;
use crate::simulation::cluster::SimulatedCluster;
use crate::simulation::plan::{Plan, one_in, pick};

const N_STEPS: usize = 60;
/// Pods that fail forever would fill the idle hours of a plan with equal attempts.
const MAX_GAP: schedscope_api::Duration = schedscope_api::Duration::from_secs(40);

const FAILURES: [&str; 6] =
    ["Error", "Unschedulable", "UnschedulableAndUnresolvable", "Pending", "Wait", "Skip"];

/// Returns a rule that returns any status for some pods, or for the first calls.
pub fn rule(name: &str, point: RulePoint, rng: &mut Rng) -> Rule {
    let status = match point {
        RulePoint::Permit if one_in(rng, 2) => pick(rng, &["Wait 2s", "Wait 20s", "Wait 60s"]),
        RulePoint::PreBind if one_in(rng, 2) => {
            pick(rng, &["Wait 5s", "Error after 3s", "Unschedulable after 8s"])
        }
        RulePoint::PostFilter if one_in(rng, 6) => "Success",
        _ => pick(rng, &FAILURES),
    };
    rule_with_status(name, point, status, rng)
}

fn rule_with_status(name: &str, point: RulePoint, status: &str, rng: &mut Rng) -> Rule {
    let usual = match point {
        RulePoint::Score => "50",
        RulePoint::PostFilter => "'Unschedulable'",
        RulePoint::Bind => "'Skip'",
        _ => "'Success'",
    };

    let digits = pick(rng, &["[0-2]", "[3-5]", "[6-9]", "[02468]"]);
    let mut condition = format!("calls < {} && pod.metadata.name.matches('{digits}$')", 1 + rng.below(3));
    if matches!(point, RulePoint::Filter | RulePoint::Score) && one_in(rng, 2) {
        condition += " && node.metadata.name.endsWith('1')";
    }
    Rule { name: name.to_owned(), point, expression: format!("{condition} ? dyn('{status}') : {usual}") }
}

/// Returns a configuration with a rule at about a third of the points, and sometimes an extender that is unreachable.
fn configuration(seed: u64, gates: &FeatureGates, rng: &mut Rng) -> SchedulerConfig {
    let mut document =
        json!({"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"});
    if one_in(rng, 3) {
        let verb = pick(rng, &["filterVerb", "prioritizeVerb", "bindVerb", "preemptVerb"]);
        let is_ignorable = !one_in(rng, 3);
        document["extenders"] = json!([{"urlPrefix": "http://absent.example.com", verb: "verb", "weight": 1, "ignorable": is_ignorable}]);
    }
    if one_in(rng, 10) {
        document["profiles"] = json!([{"plugins": {"score": {"disabled": [{"name": "*"}]}}}]);
    }

    let registry = in_tree_registry();
    let options = ConfigLoadOptions { gates, has_plugin: &|name| registry.contains(name) };
    let load = |text: String| SchedulerConfig::load(&text, options).unwrap_or_else(|error| panic!("{error}"));
    let base = load(document.to_string());
    let scheduler = Header::new(&base, &SchedulerOptions::default().configured(&base), START, "").unwrap();

    let mut with_rules = scheduler.scheduler(&registry, false).unwrap().configuration();
    for point in RulePoint::ALL.into_iter().chain([RulePoint::Permit, RulePoint::PreBind]) {
        if one_in(rng, 3) {
            rule(&format!("{point}{}", rng.below(2)), point, rng).add_to(&mut with_rules);
        }
    }

    // Consecutive seeds go through every pair of point and status, so that none depends on luck.
    let (turn, point) = (seed as usize / RulePoint::ALL.len(), seed as usize % RulePoint::ALL.len());
    rule_with_status("InTurn", RulePoint::ALL[point], FAILURES[turn % FAILURES.len()], rng)
        .add_to(&mut with_rules);
    load(with_rules.to_document().to_string())
}

/// Returns the next command of an operator who mostly steps, and sometimes intervenes.
fn command(scheduler: &Scheduler, rng: &mut Rng) -> Command {
    let waiting = scheduler.waiting_pods().iter().next();
    let waiting =
        waiting.and_then(|pod| Some((pod.pod_info.uid().clone(), pod.pending_plugins.keys().next()?)));
    let in_cycle = scheduler.in_flight_pods().pop().filter(|_| scheduler.is_in_cycle());

    match (rng.below(200), waiting, in_cycle) {
        (0..6, Some((uid, plugin)), _) => Command::AllowWaitingPod { uid, plugin: plugin.to_string() },
        (6, Some((uid, plugin)), _) => {
            Command::RejectWaitingPod { uid, plugin: plugin.to_string(), message: "not today".to_owned() }
        }
        (7..10, _, Some(_)) => Command::Abort { message: "declined by the operator".to_owned() },
        (10..13, _, Some(pod)) => {
            Command::SelectNode { uid: pod.uid().clone(), node: pick(rng, &["n0", "n1"]).into() }
        }
        (13, ..) if one_in(rng, 4) => {
            Command::Configure { configuration: scheduler.configuration().to_document().to_string() }
        }
        (14..30, ..) => Command::ScheduleOne,
        _ => Command::NextPhase,
    }
}

/// Returns a pending pod that a finalizer keeps, whose cycle is skipped. The simulation deletes pending pods at once.
fn terminating_pod() -> Object {
    let api = api_of(&pod("terminating", "1", "", ", priority: 100000"));
    let mut pod = Pod::clone(api.objects().pods.iter().next().unwrap().1);
    pod.metadata.deletion_timestamp = Some(START);
    Object::Pod(pod.into())
}

/// Returns the recording of a seed's run. The scheduler of that run is restored from snapshots now and then, and has
/// the same digests as the recorded one.
pub fn recording(seed: u64) -> Vec<u8> {
    let mut plan = Plan::new(seed, N_STEPS);
    plan.ops.iter_mut().for_each(|op| op.after = op.after.min(MAX_GAP));

    let mut rng = Rng::new(seed);
    let config = configuration(seed, &FeatureGates::parse_for(plan.release, plan.gates).unwrap(), &mut rng);
    let options = SchedulerOptions { seed, ..SchedulerOptions::default() }.configured(&config);
    let header = Header::new(&config, &options, START, "generated").unwrap();
    let mut scheduler = header.scheduler(&registry(&Default::default()), false).unwrap();

    let mut cluster = SimulatedCluster::new(&plan).with_scheduler(scheduler.clone());
    cluster.operator = Some(Box::new(move |scheduler| command(scheduler, &mut rng)));
    cluster.recorded = Some(Vec::new());
    cluster.run_steps().unwrap_or_else(|violation| panic!("seed {seed}: {violation:?}"));

    let bytes = SharedBuffer::default();
    let (recorder, mut log) =
        Recorder::start(Box::new(bytes.clone()), &header, RecorderOptions::default()).unwrap();
    for (now, input, digest) in cluster.recorded.take().unwrap() {
        handle_input(&mut scheduler, now, input, &mut [&mut log]);
        assert_eq!(scheduler.digest(), digest, "seed {seed}");
    }
    let now = scheduler.now();
    for input in [Input::Added(terminating_pod()), Input::Command(Command::ScheduleOne)] {
        handle_input(&mut scheduler, now, input, &mut [&mut log]);
    }
    log.finish(&scheduler, "the plan is over");
    recorder.finish().unwrap();
    bytes.contents()
}
