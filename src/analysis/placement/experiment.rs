//! Schedules the replicas of a workload again, on a copy of the scheduler in which one thing is different.

use std::sync::Arc;

use schedscope_api::objects::{Node, Pod, PodSpec};
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::{Object, Str};
use schedscope_sandbox::reevaluation::unbound;
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::extender_policy::ExtenderPolicy;
use schedscope_scheduler::framework::{PodTerm, ScoreOrigin, ScoreTerm};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::{Scheduler, TieBreak};

/// Something that influences a placement, and that an experiment can leave out.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Factor {
    /// A term of a Score plugin. Leaving out one that is in no pod disables the plugin's score.
    Score(&'static str, ScoreTerm),
    /// Extenders that return whole nodes, which are then scored without their pods.
    Extenders,
    /// `percentageOfNodesToScore`.
    Sampling,
}

/// A cluster without the replicas, and the replicas without their nodes.
#[derive(Clone)]
pub(super) struct Experiment {
    scheduler: Scheduler,
    pods: Vec<Arc<Pod>>,
}

impl Experiment {
    /// `replicas` have a node in `scheduler`, or wait for one.
    pub fn new(scheduler: &Scheduler, replicas: &[Arc<Pod>]) -> Self {
        let mut experiment = Self { scheduler: scheduler.clone(), pods: Vec::new() };
        experiment.scheduler.set_tracing(false);
        experiment.scheduler.disable_metrics();
        if scheduler.is_in_cycle() {
            experiment.handle(Input::Command(Command::ScheduleOne));
        }

        for bound in replicas {
            experiment.handle(Input::Deleted(Object::Pod(Arc::clone(bound))));

            // Each pod gets one cycle, in which it can neither wait for victims nor for its group.
            let mut pod = unbound(bound);
            pod.spec.preemption_policy = Some("Never".to_owned()).into();
            pod.spec.scheduling_group = None.into();
            experiment.pods.push(Arc::new(pod));
        }

        experiment.scheduler.update_snapshot();
        experiment
    }

    /// Returns a dry run of the newest replica, before any other has a node.
    pub fn first_cycle(&self) -> Option<CycleTrace> {
        self.scheduler.evaluate(self.pods.last()?)
    }

    pub fn without(&self, factors: &[Factor]) -> Self {
        let mut changed = self.clone();

        // In reverse, so that a removal does not shift the position of another term.
        for factor in factors.iter().rev() {
            match factor {
                Factor::Extenders => changed.scheduler.remove_extenders(),
                Factor::Sampling => changed.scheduler.evaluate_all_nodes(),
                Factor::Score(plugin, term) => match &term.origin {
                    ScoreOrigin::Default
                    | ScoreOrigin::Profile
                    | ScoreOrigin::Pod(PodTerm::ResourceClaims) => changed.set_weight(plugin, 0),
                    ScoreOrigin::OtherPod(pod) => changed.remove_terms_of_workload(pod),
                    ScoreOrigin::Pod(term) => {
                        for pod in &mut changed.pods {
                            remove_term(&mut Arc::make_mut(pod).spec, *term);
                        }
                    }
                },
            }
        }
        changed
    }

    pub fn with_weight(&self, plugin: &str, weight: i64) -> Self {
        let mut changed = self.clone();
        changed.set_weight(plugin, weight);
        changed
    }

    pub fn without_objects(&self, objects: impl IntoIterator<Item = Object>) -> Self {
        let mut changed = self.clone();
        for object in objects {
            changed.handle(Input::Deleted(object));
        }
        changed
    }

    pub fn n_pods(&self) -> usize {
        self.pods.len()
    }

    /// Schedules the replicas in turn, and returns the node of each that gets one. Run 0 gives every tie to the first
    /// node, as kube-scheduler tends to since v1.35. The others break ties at random.
    pub fn run(&self, number: u64) -> Vec<Arc<Node>> {
        let mut copy = self.clone();
        copy.scheduler.reseed(self.scheduler.seed().wrapping_add(number));
        copy.scheduler.set_tie_break(if number == 0 { TieBreak::ByName } else { TieBreak::Random });

        let names = self.pods.iter().filter_map(|pod| copy.schedule(pod));
        names.filter_map(|name| self.scheduler.objects().node(&name).cloned()).collect()
    }

    fn schedule(&mut self, pod: &Arc<Pod>) -> Option<Str> {
        self.handle(Input::Added(Object::Pod(Arc::clone(pod))));
        self.handle(Input::Command(Command::Pop(pod.uid().clone())));
        if self.scheduler.is_in_cycle() {
            self.handle(Input::Command(Command::ScheduleOne));
        }

        let assumed = self.scheduler.assumed_pod(pod)?;
        Some(assumed.spec.node_name.clone())
    }

    fn set_weight(&mut self, plugin: &str, weight: i64) {
        self.handle(Input::Command(Command::SetWeight { plugin: plugin.to_owned(), weight }));
    }

    /// Removes the pod affinity terms that add to scores from the pods of the workload of `example`.
    fn remove_terms_of_workload(&mut self, example: &Pod) {
        let workload = apparent_owner(example);
        let belongs = |pod: &&Arc<Pod>| {
            pod.metadata.labels == example.metadata.labels || apparent_owner(pod) == workload
        };
        let pods: Vec<Arc<Pod>> =
            self.scheduler.objects().pods_in(&workload.key.namespace).filter(belongs).cloned().collect();

        for old in pods {
            let mut new = Pod::clone(&old);
            let Some(affinity) = new.spec.affinity.as_mut() else { continue };
            affinity.pod_affinity = None;
            if let Some(anti_affinity) = &mut affinity.pod_anti_affinity {
                anti_affinity.preferred.clear();
            }
            self.handle(Input::Updated { old: Object::Pod(old), new: new.into() });
        }
    }

    /// Handles an input, and answers the calls of a scheduling cycle. No binding completes, so the pods stay assumed.
    fn handle(&mut self, input: Input) {
        let now = self.scheduler.now();
        self.scheduler.handle(now, input);

        while let Some(effect) = self.scheduler.poll_effect() {
            if let EffectKind::CallExtender(call) = &effect.kind {
                self.scheduler.handle(
                    now,
                    Input::ExtenderResponded {
                        id: effect.id,
                        answer: ExtenderPolicy::AcceptAll.respond(call),
                    },
                );
            }
        }
    }
}

/// Disables a scoring term in a pod spec. Does nothing if the spec lacks it, as that of another revision may.
fn remove_term(spec: &mut PodSpec, term: PodTerm) {
    fn remove<T>(list: Option<&mut Vec<T>>, position: usize) {
        if let Some(list) = list.filter(|list| position < list.len()) {
            list.remove(position);
        }
    }

    let affinity = spec.affinity.get_or_insert_default();
    match term {
        PodTerm::NodeAffinity(position) => {
            remove(affinity.node_affinity.as_mut().map(|it| &mut it.preferred), position)
        }
        PodTerm::PodAffinity(position) => {
            remove(affinity.pod_affinity.as_mut().map(|it| &mut it.preferred), position)
        }
        PodTerm::PodAntiAffinity(position) => {
            remove(affinity.pod_anti_affinity.as_mut().map(|it| &mut it.preferred), position)
        }
        PodTerm::Spread(position) => {
            // Without a selector it counts nothing. Without the constraint, the default ones could apply.
            if let Some(constraint) = spec.topology_spread_constraints.get_mut(position) {
                constraint.label_selector = None;
            }
        }
        PodTerm::ResourceClaims => {}
    }
}
