//! Model-based tests that apply random commands to the scheduler and check the state of each pod.
//!
//! Unlike in a plan, nothing happens automatically: commands complete calls in any order, deliver watch
//! events and step cycles phase by phase. The model is that of [`super::checks`]: the events and responses
//! that the scheduler has received determine the one state that each pod can be in.

use std::collections::VecDeque;

use proptest::prelude::*;

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Kind, Rng, Time};
use schedscope_sandbox::store::{SandboxApi, writes};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Release;
use schedscope_scheduler::effect::{ApiFailure, Effect, EffectKind};
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::{Command, Input};

use super::calls::failure;
use super::checks::{Checks, Violation};
use super::cluster::{execute_call, key, scheduler};
use super::objects::{NodePlan, cluster_objects, pod_plan};
use super::plan::{FailureKind, Plan, release_for};
use super::watch::Watches;

/// A random command. Its numbers select among the existing objects or calls.
#[derive(Clone, Debug)]
enum ModelCommand {
    Pod {
        name: usize,
        seed: u64,
    },
    /// Changes the pod's labels, removes its scheduling gates or nominates it to a node.
    Change {
        name: usize,
        change_index: usize,
    },
    Delete {
        name: usize,
    },
    End {
        name: usize,
    },
    Node {
        index: usize,
        seed: u64,
    },
    DeleteNode {
        index: usize,
    },
    /// Replaces or deletes an object other than a node or pod.
    Object {
        index: usize,
        is_deleted: bool,
    },
    /// Delivers up to `n` watch events.
    Deliver {
        n: usize,
    },
    /// Completes an in-flight call.
    Complete {
        index: usize,
        failure_kind: Option<FailureKind>,
    },
    Step,
    Phase,
    Wait {
        millis: u64,
    },
    Activate {
        name: usize,
    },
    Allow {
        name: usize,
        is_a: bool,
    },
    Reject {
        name: usize,
        is_by_plugin: bool,
    },
}

fn failure_kind() -> impl Strategy<Value = Option<FailureKind>> {
    prop_oneof![
        6 => Just(None),
        1 => Just(Some(FailureKind::Error)),
        1 => Just(Some(FailureKind::Conflict)),
        1 => Just(Some(FailureKind::NotFound)),
        1 => Just(Some(FailureKind::ResponseLost)),
    ]
}

fn command() -> impl Strategy<Value = ModelCommand> {
    let name = || 0..6_usize;
    prop_oneof![
        6 => (name(), any::<u64>()).prop_map(|(name, seed)| ModelCommand::Pod { name, seed }),
        2 => (name(), 0..4_usize).prop_map(|(name, change_index)| ModelCommand::Change { name, change_index }),
        1 => name().prop_map(|name| ModelCommand::Delete { name }),
        2 => name().prop_map(|name| ModelCommand::End { name }),
        1 => (0..3_usize, any::<u64>()).prop_map(|(index, seed)| ModelCommand::Node { index, seed }),
        1 => (0..3_usize).prop_map(|index| ModelCommand::DeleteNode { index }),
        1 => (0..30_usize, any::<bool>()).prop_map(|(index, is_deleted)| ModelCommand::Object { index, is_deleted }),
        8 => (1..6_usize).prop_map(|n| ModelCommand::Deliver { n }),
        8 => (0..8_usize, failure_kind()).prop_map(|(index, failure_kind)| ModelCommand::Complete { index, failure_kind }),
        8 => Just(ModelCommand::Step),
        6 => Just(ModelCommand::Phase),
        4 => prop_oneof![1..3_000_u64, 20_000..400_000_u64].prop_map(|millis| ModelCommand::Wait { millis }),
        1 => name().prop_map(|name| ModelCommand::Activate { name }),
        1 => (name(), any::<bool>()).prop_map(|(name, is_a)| ModelCommand::Allow { name, is_a }),
        1 => (name(), any::<bool>()).prop_map(|(name, is_by_plugin)| ModelCommand::Reject { name, is_by_plugin }),
    ]
}

/// Draws a release and its feature gates.
fn settings() -> impl Strategy<Value = (Release, &'static str)> {
    let gates = prop::sample::select(vec![
        "",
        "",
        "SchedulerAsyncPreemption=false",
        "SchedulerPopFromBackoffQ=false",
        "NominatedNodeNameForExpectation=false",
        "GenericWorkload=true,GangScheduling=true",
    ]);
    (gates, any::<u64>()).prop_map(|(gates, number)| (release_for(gates, number), gates))
}

struct Model {
    plan: Plan,
    core: Scheduler,
    plugin_calls: Calls,
    api: SandboxApi,
    watches: Watches,
    checks: Checks,
    calls: VecDeque<Effect>,
    now: Time,
    inputs: Vec<(Time, Input, u64)>,
}

type Checked = Result<(), Violation>;

impl Model {
    fn new((release, gates): (Release, &'static str)) -> Self {
        let plan = Plan {
            seed: 7,
            release,
            gates,
            has_extender: false,
            has_latency: false,
            restart_interval: None,
            ops: Vec::new(),
        };
        let plugin_calls = Calls::default();
        let mut model = Self {
            core: scheduler(&plan, &plugin_calls),
            plugin_calls,
            plan,
            api: SandboxApi::default(),
            watches: Watches::default(),
            checks: Checks::default(),
            calls: VecDeque::new(),
            now: START,
            inputs: Vec::new(),
        };
        for (_, _, yaml) in cluster_objects(model.has_groups()) {
            model.apply(&yaml);
        }
        for index in 0..2 {
            model.apply(&NodePlan::new(index, &mut Rng::new(index as u64)).yaml());
        }
        model
    }

    fn has_groups(&self) -> bool {
        self.plan.gates.contains("GangScheduling")
    }

    fn apply(&mut self, yaml: &str) {
        let sources = [Source { name: "model".to_owned(), text: yaml.to_owned() }];
        for object in load(&sources).unwrap().objects {
            self.api.apply(object, self.now).unwrap();
        }
    }

    fn pod(&self, name: usize) -> Option<Pod> {
        let pods = &self.api.objects().pods;
        pods.get(&key(Kind::Pod, &format!("p{name}"))).map(|pod| Pod::clone(pod))
    }

    fn change_pod(&mut self, name: usize, change: impl FnOnce(&mut Pod)) {
        if let Some(mut pod) = self.pod(name) {
            change(&mut pod);
            self.api.apply(pod.into(), self.now).unwrap();
        }
    }

    fn execute(&mut self, command: &ModelCommand) -> Checked {
        self.now += Duration::from_micros(1);
        match command {
            ModelCommand::Pod { name, seed } => {
                if self.pod(*name).is_none() {
                    let plan = pod_plan(&format!("p{name}"), &mut Rng::new(*seed), self.has_groups());
                    self.apply(&plan.yaml());
                }
            }
            ModelCommand::Change { name, change_index } => self.change_pod(*name, |pod| match change_index {
                0 => pod.spec.scheduling_gates.clear(),
                1 => pod.status.nominated_node_name = "n0".into(),
                2 => _ = pod.metadata.labels.insert("test.schedscope.dev/go".into(), "1".into()),
                _ => _ = pod.metadata.labels.remove("app"),
            }),
            ModelCommand::Delete { name } => {
                if self.pod(*name).is_some() {
                    self.api.delete(Kind::Pod, &key(Kind::Pod, &format!("p{name}")), self.now).unwrap();
                }
            }
            ModelCommand::End { name } => {
                self.change_pod(*name, |pod| pod.status.phase = "Succeeded".to_owned())
            }
            ModelCommand::Node { index, seed } => {
                self.checks.allow_overcommit(&format!("n{index}").as_str().into());
                self.apply(&NodePlan::new(*index, &mut Rng::new(*seed)).yaml());
            }
            ModelCommand::DeleteNode { index } => {
                let _ = self.api.delete(Kind::Node, &key(Kind::Node, &format!("n{index}")), self.now);
            }
            ModelCommand::Object { index, is_deleted } => {
                let mut objects = cluster_objects(self.has_groups());
                let (kind, name, yaml) = objects.swap_remove(index % objects.len());
                if *is_deleted {
                    let _ = self.api.delete(kind, &key(kind, &name), self.now);
                } else {
                    self.apply(&yaml);
                }
            }
            ModelCommand::Deliver { n } => {
                self.forward_events();
                for _ in 0..*n {
                    let Some(input) = self.watches.take(self.api.objects(), self.now) else { break };
                    self.handle(input)?;
                }
            }
            ModelCommand::Complete { index, failure_kind } => self.answer(*index, *failure_kind)?,
            ModelCommand::Step => self.handle(Input::Command(Command::ScheduleOne))?,
            ModelCommand::Phase => self.handle(Input::Command(Command::NextPhase))?,
            ModelCommand::Wait { millis } => self.wait(Duration::from_millis(*millis))?,
            ModelCommand::Activate { name } => {
                let key = key(Kind::Pod, &format!("p{name}"));
                let pod = self.core.objects().pods.get(&key).filter(|pod| !pod.is_assigned()).cloned();
                self.handle(Input::Command(Command::Activate(pod.into_iter().collect())))?;
            }
            ModelCommand::Allow { name, is_a } => {
                let plugin = if *is_a { "TestPermitA" } else { "TestPermitB" }.to_owned();
                if let Some(pod) = self.pod(*name) {
                    let uid = pod.uid().clone();
                    self.handle(Input::Command(Command::AllowWaitingPod { uid, plugin }))?;
                }
            }
            ModelCommand::Reject { name, is_by_plugin } => {
                let plugin = if *is_by_plugin { "TestPermitA" } else { "" }.to_owned();
                if let Some(pod) = self.pod(*name) {
                    let (uid, message) = (pod.uid().clone(), "removed".to_owned());
                    self.handle(Input::Command(Command::RejectWaitingPod { uid, plugin, message }))?;
                }
            }
        }
        Ok(())
    }

    fn forward_events(&mut self) {
        for event in self.api.take_events() {
            self.watches.push(event, self.now);
        }
    }

    fn answer(&mut self, index: usize, failure_kind: Option<FailureKind>) -> Checked {
        if self.calls.is_empty() {
            return Ok(());
        }
        let Some(Effect { id, kind }) = self.calls.remove(index % self.calls.len()) else { return Ok(()) };
        let lost = failure_kind.map(|failure_kind| failure(failure_kind, "it"));
        let is_done = failure_kind.is_none_or(|failure_kind| failure_kind == FailureKind::ResponseLost);
        let (api, now) = (&mut self.api, self.now);
        let answer = match kind {
            EffectKind::CallExtender(_) => {
                Input::ExtenderResponded { id, answer: ExtenderResponse::Failed("not there".to_owned()) }
            }
            EffectKind::Write(write) => {
                if lost.is_some() {
                    self.checks.write_response_lost();
                }
                let result = if is_done {
                    writes::execute(api, &write, now).map_err(ApiFailure::from)
                } else {
                    Ok(write.object)
                };
                Input::Written { id, result: lost.map_or(result, Err) }
            }
            kind => {
                let result = if is_done { execute_call(api, &kind, now) } else { Ok(()) };
                if let EffectKind::Bind { uid, node, .. } = &kind
                    && is_done
                    && result.is_ok()
                {
                    if lost.is_some() {
                        self.checks.allow_overcommit(node);
                    }
                    self.checks.bound(api, uid, node, now)?;
                }
                Input::EffectDone { id, result: lost.map_or(result, Err) }
            }
        };
        self.handle(answer)
    }

    /// Advances time, stopping at each of the scheduler's timeouts.
    fn wait(&mut self, time: Duration) -> Checked {
        let end = self.now + time;
        while let Some(at) = self.core.poll_timeout().filter(|at| *at <= end) {
            self.now = at.max(self.now + Duration::from_nanos(1));
            self.api.advance(self.now);
            let before = self.inputs.last().map(|(at, input, _)| (*at, input.clone()));
            self.handle(Input::Timeout)?;
            let is_settled = before.is_some_and(|(at, input)| at == self.now && input == Input::Timeout);
            assert!(!is_settled, "the timeout at {at:?} had no effect");
        }
        self.now = self.now.max(end);
        self.api.advance(self.now);
        self.handle(Input::Timeout)
    }

    fn handle(&mut self, input: Input) -> Checked {
        self.checks.before(&self.core, &input);
        self.core.handle(self.now, input.clone());
        while let Some(effect) = self.core.poll_effect() {
            if !matches!(effect.kind, EffectKind::Event(_)) {
                self.checks.called(&effect, self.now)?;
                self.calls.push_back(effect);
            }
        }
        self.inputs.push((self.now, input, self.core.digest()));
        self.checks.after(&self.core, &self.api, self.now)
    }

    /// Runs to quiescence: completes all calls successfully, delivers all events and retries every pod.
    fn settle(&mut self) -> Checked {
        for pod in self.api.objects().pods.values().cloned().collect::<Vec<_>>() {
            // Finish pods that would never settle because a plugin holds them forever or their node is gone.
            let is_orphan = pod.is_assigned() && self.api.objects().node(&pod.spec.node_name).is_none();
            if is_orphan || pod.metadata.annotations.keys().any(|key| key.starts_with("test.schedscope.dev/"))
            {
                let mut pod = Pod::clone(&pod);
                pod.status.phase = "Succeeded".to_owned();
                self.api.apply(pod.into(), self.now).unwrap();
            }
        }
        for _ in 0..26 {
            for _ in 0..200 {
                self.execute(&ModelCommand::Deliver { n: 50 })?;
                if self.calls.is_empty() && !self.core.can_schedule() {
                    break;
                }
                self.answer(0, None)?;
                if self.core.can_schedule() {
                    self.execute(&ModelCommand::Step)?;
                }
            }
            self.wait(Duration::from_secs(30))?;
        }
        Ok(())
    }
}

/// Replays `inputs` on `core` and compares the digest at every step.
fn assert_replay(mut core: Scheduler, inputs: &[(Time, Input, u64)]) {
    for (now, input, digest) in inputs {
        core.handle(*now, input.clone());
        while core.poll_effect().is_some() {}
        assert_eq!(core.digest(), *digest, "{input:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow"]
    fn every_pod_is_in_exactly_one_state_and_settles(
        settings in settings(),
        commands in prop::collection::vec(command(), 1..120),
    ) {
        let mut model = Model::new(settings);
        for command in &commands {
            prop_assert_eq!(model.execute(command), Ok(()));
        }
        prop_assert_eq!(model.settle(), Ok(()));
        if !model.core.can_schedule() && model.calls.is_empty() {
            // Pods may still wait for volumes, because no controllers run here.
            let n_binding = model.core.view().binding.len();
            prop_assert_eq!(model.core.in_flight_pods().len(), 0);
            prop_assert_eq!(model.core.n_in_flight_events(), 0);
            prop_assert!(model.core.assumed_pods().count() <= n_binding, "a pod stays assumed");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn replay_and_clone_give_the_same_digests(
        settings in settings(),
        commands in prop::collection::vec(command(), 1..80),
        copied_after in 0..80_usize,
    ) {
        let mut model = Model::new(settings);
        let mut copy = None;
        for (index, command) in commands.iter().enumerate() {
            if index == copied_after {
                copy = Some((model.core.clone(), model.plugin_calls.copy(), model.inputs.len()));
                prop_assert_eq!(model.core.clone().digest(), model.core.digest());
            }
            prop_assert_eq!(model.execute(command), Ok(()));
        }
        assert_replay(scheduler(&model.plan, &Calls::default()), &model.inputs);
        if let Some((copy, plugin_calls, at)) = copy {
            // Test plugins count calls outside the scheduler, so the clone shares the original's counters.
            model.plugin_calls.restore(&plugin_calls);
            assert_replay(copy, &model.inputs[at..]);
        }
    }
}
