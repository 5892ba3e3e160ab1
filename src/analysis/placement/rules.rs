//! Derives the goals of a workload from its pod spec, or else from the profile.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::distribution::Topology;
use schedscope_api::label::HOSTNAME;
use schedscope_api::node_selector::{PreferredSchedulingTerms, RequiredNodeAffinity};
use schedscope_api::objects::{
    Labels, Node, Pod, PodAffinityTerm, PreferredSchedulingTerm, Taint, TopologySpreadConstraint,
};
use schedscope_api::selector::Operator;
use schedscope_api::{Selector, Str};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::framework::index::PodClass;
use schedscope_scheduler::framework::{AffinityTerm, NodeInfo, PodTerm, ScoreRule};
use schedscope_scheduler::plugins::helper::spread::merged;
use schedscope_scheduler::plugins::helper::taints::first_untolerated;
use schedscope_scheduler::trace::CycleTrace;

use super::goal::{Aim, Defect, Domains, Goal};
use super::load::NodeLoads;
use super::replicas::{Replicas, nodes_of};
use crate::cluster::node_outage::is_temporary;

/// Resolves the rules in pod specs against one cluster. It runs no plugin.
pub(super) struct RuleResolver {
    scheduler: Scheduler,
    /// The domains found so far, each with a pod that can use them. Most workloads can use the same nodes.
    eligible: Vec<(Arc<Pod>, Topology, Domains)>,
    /// The goals of preferred node affinities so far, each with a pod that has it. Each takes a pass over the nodes.
    preferred: Vec<(Arc<Pod>, Option<Goal>)>,
}

impl RuleResolver {
    pub fn new(scheduler: &Scheduler) -> Self {
        let mut scheduler = scheduler.clone();
        scheduler.update_snapshot();
        Self { scheduler, eligible: Vec::new(), preferred: Vec::new() }
    }

    /// Returns the goals in the spec of the replicas, the required ones first. An invalid rule has none.
    pub fn goals(&mut self, replicas: &Replicas) -> Vec<Goal> {
        let spec = &replicas.newest.spec;
        let mut goals = Vec::from_iter(self.required_nodes(replicas));

        for (position, constraint) in spec.topology_spread_constraints.iter().enumerate() {
            goals.extend(self.spread(replicas, position, constraint));
        }

        if let Some(affinity) = spec.affinity.as_ref() {
            goals.extend(self.preferred_nodes(&replicas.newest));

            for (rules, is_anti) in [(&affinity.pod_anti_affinity, true), (&affinity.pod_affinity, false)] {
                let Some(rules) = rules else { continue };
                for term in &rules.required {
                    let goal = self.pod_affinity(replicas, term, is_anti);
                    goals.extend(goal.map(|goal| Goal { is_required: true, ..goal }));
                }

                let entry = if is_anti { PodTerm::PodAntiAffinity } else { PodTerm::PodAffinity };
                for (position, weighted) in rules.preferred.iter().enumerate() {
                    let goal = self.pod_affinity(replicas, &weighted.pod_affinity_term, is_anti);
                    goals.extend(goal.map(|goal| Goal { terms: vec![entry(position)], ..goal }));
                }
            }
        }

        for goal in &mut goals {
            goal.by_hostname = self.by_hostname(&replicas.newest, goal).map(Box::new);
        }
        goals.sort_by_key(|goal| !goal.is_required);
        goals
    }

    fn by_hostname(&mut self, pod: &Arc<Pod>, goal: &Goal) -> Option<Goal> {
        if !matches!(goal.defect, Some(Defect::NoDomain | Defect::OneValue(_))) {
            return None;
        }

        let topology = Topology::Label(HOSTNAME.into());
        let eligible = self.eligible(pod, &topology);
        (eligible.len() > 1).then(|| Goal::new(goal.aim.clone(), topology, eligible))
    }

    /// Returns the key of another preferred constraint than `own` that no usable node has.
    fn missing_key(&mut self, pod: &Arc<Pod>, own: &TopologySpreadConstraint) -> Option<Str> {
        let is_preferred = |it: &TopologySpreadConstraint| it.when_unsatisfiable == "ScheduleAnyway";
        if !is_preferred(own) {
            return None;
        }

        let others = pod.spec.topology_spread_constraints.iter().filter(|it| is_preferred(it));
        let mut keys = others.map(|it| Str::from(it.topology_key.as_str()));
        keys.find(|key| self.eligible(pod, &Topology::Label(key.clone())).is_empty())
    }

    /// Returns the goal for the node selector and required node affinity, but only if a replica runs on a node that no
    /// longer matches them. Otherwise they express no preference among the matching nodes.
    fn required_nodes(&mut self, replicas: &Replicas) -> Option<Goal> {
        let is_misplaced = |pod: &Arc<Pod>| {
            let node = self.scheduler.objects().node(&pod.spec.node_name);
            node.is_some_and(|node| !RequiredNodeAffinity::of(pod).matches(node))
        };
        if !replicas.pods.iter().any(is_misplaced) {
            return None;
        }

        let required = RequiredNodeAffinity::of(&replicas.newest);
        let matching = self.names_of_nodes(|node| required.matches(node));
        let eligible = self.eligible(&replicas.newest, &Topology::Node);
        let defect = eligible.is_empty().then_some(Defect::NoNode);
        Some(Goal {
            is_required: true,
            defect,
            ..Goal::new(Aim::Nodes(matching, Vec::new()), Topology::Node, eligible)
        })
    }

    fn preferred_nodes(&mut self, pod: &Arc<Pod>) -> Option<Goal> {
        let is_alike =
            |other: &Pod| preferred_terms(pod) == preferred_terms(other) && can_use_same_nodes(pod, other);
        if let Some((_, goal)) = self.preferred.iter().find(|(other, _)| is_alike(other)) {
            return goal.clone();
        }

        let goal = self.best_nodes(pod, preferred_terms(pod));
        self.preferred.push((Arc::clone(pod), goal.clone()));
        goal
    }

    fn best_nodes(&mut self, pod: &Arc<Pod>, preferred: &[PreferredSchedulingTerm]) -> Option<Goal> {
        let parsed = PreferredSchedulingTerms::new(preferred, "").ok().filter(|it| !it.terms().is_empty())?;
        let eligible = self.eligible(pod, &Topology::Node);
        let usable = self.scheduler.objects().nodes.values().filter(|node| eligible.contains(node.name()));
        let best = usable.max_by_key(|node| parsed.score(node))?;
        let highest = parsed.score(best);

        // Of alternatives with different weights, the goal is what the best node offers.
        let is_offered = |term: &PreferredSchedulingTerm| {
            highest == 0
                || PreferredSchedulingTerms::new(std::slice::from_ref(term), "")
                    .is_ok_and(|it| it.score(best) > 0)
        };
        let offered = preferred.iter().enumerate().filter(|(_, term)| is_offered(term));
        let (terms, selectors) = offered
            .map(|(position, term)| (PodTerm::NodeAffinity(position), term.preference.clone()))
            .unzip();

        let matching = self.names_of_nodes(|node| parsed.score(node) >= highest.max(1));
        let defect = (highest == 0).then_some(Defect::NoNode);
        Some(Goal { terms, defect, ..Goal::new(Aim::Nodes(matching, selectors), Topology::Node, eligible) })
    }

    fn spread(
        &mut self,
        replicas: &Replicas,
        position: usize,
        constraint: &TopologySpreadConstraint,
    ) -> Option<Goal> {
        let pod = &replicas.newest;
        let topology = Topology::Label(constraint.topology_key.as_str().into());
        let eligible = self.eligible(pod, &topology);

        let mut selector = Selector::from_label_selector(constraint.label_selector.as_ref()).ok()?;
        if !selector.is_nothing() {
            let mut shared = pod.metadata.labels.clone();
            shared.retain(|key, _| constraint.match_label_keys.iter().any(|wanted| **wanted == **key));
            selector = merged(&selector, &Selector::from_labels(&shared));
        }

        // Unlike elsewhere in Kubernetes, an empty selector counts no pod.
        let has_selector = !selector.is_nothing() && !selector.is_empty();
        let namespace = &pod.metadata.namespace;
        let selects =
            |other: &Str, labels: &Labels| has_selector && other == namespace && selector.matches(labels);
        let classes = self.scheduler.snapshot().pods().candidates_in(namespace, &selector);
        let others = self.others(replicas, &topology, classes, selects);

        let defect = if !has_selector {
            Some(Defect::NoSelector)
        } else if selects(namespace, &pod.metadata.labels) {
            let lack = self.lack_of_domains(replicas, &topology, &eligible);
            lack.or_else(|| self.missing_key(pod, constraint).map(Defect::OtherKeyMissing))
        } else {
            Some(Defect::SelectsNoReplica(selector.to_string()))
        };

        let aim = Aim::Spread { max_skew: usize::try_from(constraint.max_skew).ok()? };
        Some(Goal {
            is_required: constraint.when_unsatisfiable == "DoNotSchedule",
            others: if defect.is_some() { BTreeMap::new() } else { others },
            defect,
            terms: vec![PodTerm::Spread(position)],
            selector: Some(selector),
            ..Goal::new(aim, topology, eligible)
        })
    }

    fn pod_affinity(&mut self, replicas: &Replicas, term: &PodAffinityTerm, is_anti: bool) -> Option<Goal> {
        let pod = &replicas.newest;
        let topology = Topology::Label(term.topology_key.as_str().into());
        let eligible = self.eligible(pod, &topology);

        let term = AffinityTerm::new(&pod.metadata.namespace, term).ok()?;
        let term = term.with_selected_namespaces(self.scheduler.objects(), true);
        let selects = |namespace: &Str, labels: &Labels| term.matches(namespace, labels, &Labels::new());
        let selects_itself = selects(&pod.metadata.namespace, &pod.metadata.labels);
        let others =
            self.others(replicas, &topology, self.scheduler.snapshot().pods().candidates_of(&term), selects);

        let selector = term.selector().to_string();
        let (aim, defect) = match (is_anti, selects_itself) {
            (true, true) => (Aim::Apart, self.lack_of_domains(replicas, &topology, &eligible)),
            (true, false) if term.selector().is_nothing() => (Aim::Apart, Some(Defect::NoSelector)),
            (true, false) if !others.is_empty() => (Aim::Avoid(selector), None),
            (true, false) if names_own_label(term.selector(), pod) => {
                (Aim::Apart, Some(Defect::SelectsNoPod(selector)))
            }
            (true, false) => return None,
            (false, false) if term.selector().is_nothing() => {
                (Aim::Join("the intended labels".to_owned()), Some(Defect::NoSelector))
            }
            (false, false) if others.is_empty() && selects_other_revisions(term.selector(), pod) => {
                return None;
            }
            (false, false) if others.is_empty() => {
                (Aim::Join(selector.clone()), Some(Defect::SelectsNoPod(selector)))
            }
            (false, _) => (Aim::Join(selector), None),
        };
        let selector = selects_itself.then(|| term.selector().clone());
        Some(Goal { defect, others, selector, ..Goal::new(aim, topology, eligible) })
    }

    fn lack_of_domains(
        &self,
        replicas: &Replicas,
        topology: &Topology,
        eligible: &Domains,
    ) -> Option<Defect> {
        let nodes = nodes_of(&replicas.pods, self.scheduler.objects());
        let mut domains = eligible.iter().chain(nodes.iter().filter_map(|node| topology.domain_of(node)));

        let Some(first) = domains.next() else { return Some(Defect::NoDomain) };
        if domains.any(|domain| domain != first) {
            return None;
        }

        let nodes = &self.scheduler.objects().nodes;
        let is_everywhere =
            nodes.len() > 1 && nodes.values().all(|node| topology.domain_of(node) == Some(first));
        Some(if is_everywhere { Defect::OneValue(first.clone()) } else { Defect::OneDomain(first.clone()) })
    }

    /// Counts the selected pods of `classes` by domain, apart from the replicas.
    fn others(
        &self,
        replicas: &Replicas,
        topology: &Topology,
        classes: Vec<&PodClass>,
        selects: impl Fn(&Str, &Labels) -> bool,
    ) -> BTreeMap<Str, usize> {
        let snapshot = self.scheduler.snapshot();
        let domain_at = |position: usize| topology.domain_of(snapshot.list().get(position)?.node()?);
        let is_counted = |class: &&PodClass| {
            !class.key().is_terminating() && selects(class.key().namespace(), class.key().labels())
        };

        let mut counts: BTreeMap<Str, usize> = BTreeMap::new();
        for (position, n_pods) in classes.into_iter().filter(is_counted).flat_map(PodClass::nodes) {
            if let Some(domain) = domain_at(position) {
                *counts.entry(domain.clone()).or_default() += n_pods as usize;
            }
        }

        for pod in replicas.pods.iter().filter(|pod| selects(&pod.metadata.namespace, &pod.metadata.labels)) {
            let domain = snapshot.position(&pod.spec.node_name).and_then(domain_at);
            if let Some(n_pods) = domain.and_then(|domain| counts.get_mut(domain)) {
                *n_pods = n_pods.saturating_sub(1);
            }
        }

        counts.retain(|_, n_pods| *n_pods > 0);
        counts
    }

    /// Returns the nodes that the pod selects and tolerates.
    pub fn usable_nodes(&mut self, pod: &Arc<Pod>) -> Domains {
        self.eligible(pod, &Topology::Node)
    }

    /// Returns the domains with a node that the pod selects and tolerates. An outage does not excuse a violation, so a
    /// node counts while it is cordoned or down.
    fn eligible(&mut self, pod: &Arc<Pod>, topology: &Topology) -> Domains {
        let mut known = self.eligible.iter();
        if let Some((.., domains)) =
            known.find(|(other, it, _)| it == topology && can_use_same_nodes(pod, other))
        {
            return Arc::clone(domains);
        }

        let required = RequiredNodeAffinity::of(pod);
        let compares = self.scheduler.gates().is_enabled(Gate::TaintTolerationComparisonOperators);
        let usable = self.scheduler.objects().nodes.values().filter(|node| {
            let lasting: Vec<Taint> =
                node.spec.taints.iter().filter(|it| !is_temporary(it)).cloned().collect();
            required.matches(node) && first_untolerated(&lasting, &pod.spec.tolerations, compares).is_none()
        });

        let domains: Domains =
            Arc::new(usable.filter_map(|node| topology.domain_of(node)).cloned().collect());
        self.eligible.push((Arc::clone(pod), topology.clone(), Arc::clone(&domains)));
        domains
    }

    fn names_of_nodes(&self, is_selected: impl Fn(&Node) -> bool) -> Domains {
        let nodes = self.scheduler.objects().nodes.values().filter(|node| is_selected(node));
        Arc::new(nodes.map(|node| node.name().clone()).collect())
    }
}

/// Returns whether a selector that matches no pod was probably meant for `pod`, because only its keys are wrong.
fn names_own_label(selector: &Selector, pod: &Pod) -> bool {
    let is_own = |value: &Str| pod.metadata.labels.values().any(|own| own == value);
    selector
        .requirements()
        .iter()
        .all(|requirement| requirement.operator() == Operator::In && requirement.values().iter().any(is_own))
}

/// Returns whether a selector excludes `pod` only through `NotIn` requirements, as `mismatchLabelKeys` creates them.
/// Such a selector is meant for other revisions, so it is normal that it matches no pod outside a rollout.
fn selects_other_revisions(selector: &Selector, pod: &Pod) -> bool {
    let mut unmatched =
        selector.requirements().iter().filter(|it| !it.matches(&pod.metadata.labels)).peekable();
    unmatched.peek().is_some() && unmatched.all(|requirement| requirement.operator() == Operator::NotIn)
}

fn preferred_terms(pod: &Pod) -> &[PreferredSchedulingTerm] {
    let affinity = pod.spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    affinity.map_or(&[], |affinity| &affinity.preferred)
}

fn can_use_same_nodes(a: &Pod, b: &Pod) -> bool {
    let [of_a, of_b] =
        [a, b].map(|pod| pod.spec.affinity.as_ref()?.node_affinity.as_ref()?.required.as_ref());
    a.spec.node_selector == b.spec.node_selector && a.spec.tolerations == b.spec.tolerations && of_a == of_b
}

/// Returns what the profile asks of replicas without rules. `first` is the cycle of one on the cluster without any, and
/// `usable` are the nodes that they select and tolerate.
pub(super) fn profile_goals(first: &CycleTrace, usable: &Domains, n_replicas: usize) -> Vec<Goal> {
    let Some(score) = &first.score else { return Vec::new() };
    let is_out = |node: &&Node| node.spec.unschedulable || node.spec.taints.iter().any(is_temporary);
    let out: Vec<&Node> = usable
        .iter()
        .filter_map(|name| first.snapshot.get(name)?.node())
        .map(Arc::as_ref)
        .filter(is_out)
        .collect();

    // The default constraints count the pods of one ReplicaSet.
    let mut revision = first.pod_info.pod.metadata.labels.clone();
    revision.retain(|key, _| &**key == "pod-template-hash");

    let feasible: Vec<&NodeInfo> =
        score.nodes.iter().filter_map(|name| Some(&**first.snapshot.get(name)?)).collect();
    let goal = |aim, topology: Topology| {
        let is_spread = matches!(aim, Aim::DefaultSpread { .. });
        let out = if is_spread { &out[..] } else { &[] };
        let nodes =
            feasible.iter().filter_map(|info| info.node()).map(Arc::as_ref).chain(out.iter().copied());

        let domains = nodes.filter_map(|node| topology.domain_of(node)).cloned().collect();
        let selector = is_spread.then(|| Selector::from_labels(&revision));
        Goal { selector, ..Goal::new(aim, topology, Arc::new(domains)) }
    };

    let mut spreading = Vec::new();
    let mut balance = None;
    let plugins = score.scores.plugins.iter().filter(|scores| scores.weight > 0);
    for term in plugins.flat_map(|scores| first.score_terms(scores.plugin)) {
        match term.rule {
            ScoreRule::Spread(constraints) => {
                spreading.extend(constraints.into_iter().map(|(key, max_skew)| {
                    goal(
                        Aim::DefaultSpread { max_skew: usize::try_from(max_skew).unwrap_or(1) },
                        Topology::Label(key),
                    )
                }))
            }
            ScoreRule::Allocation { packs, resources, .. } => {
                let loads =
                    NodeLoads::new(feasible.iter().copied(), &first.pod_info.resources.requests, &resources);
                // Packing is always configured on purpose, so it takes precedence over the defaults.
                if packs {
                    return vec![goal(Aim::Pack(loads.packed(n_replicas)), Topology::Node)];
                }
                balance = Some(loads);
            }
            ScoreRule::Other(_) => {}
        }
    }

    spreading.retain(|goal| goal.eligible.len() > 1);
    if spreading.is_empty() {
        return Vec::from_iter(balance.map(|loads| goal(Aim::Balance(loads), Topology::Node)));
    }
    spreading
}
