//! What the cells of the map mean: the load, the rejections of a pod, a scheduling cycle, a what-if or an audit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_analysis::audit::{AuditReport, DisruptionKind};
use schedscope_analysis::causes::{DiagnosisOutcome, Funnel, FunnelRow, Obstacle, UNTOLERATED_TAINT};
use schedscope_analysis::pending::PendingReason;
use schedscope_analysis::traces;
use schedscope_analysis::traces::{DecisionMode, FilterSummary};
use schedscope_analysis::whatif::{Harm, PodOutcome, Startup, WhatIfReport};
use schedscope_analysis::wording::{amount, counted};
use schedscope_api::objects::{Node, Pod};
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::framework::preemption::PreemptionEvidence;
use schedscope_scheduler::framework::{NodeInfo, PodInfo};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict, ScoreTrace};
use schedscope_session::SessionView;

use super::pools::PoolArrivals;
use super::topic::{Topic, finished_audit, finished_what_if};
use crate::panes::names;
use crate::panes::predicted::{decision_in, has_predicted_pods, reevaluation_name};
use crate::panes::sign::Sign;
use crate::resource_list::replicas_by_node;

/// A state of a node, with its sign, its name and its test.
type State = (Sign, &'static str, fn(&Node) -> bool);

/// The states that every layer shows.
pub(super) const STATES: [State; 2] = [
    (Sign::NotReady, "not ready", |node| {
        node.status.conditions.iter().any(|it| it.type_ == "Ready" && it.status != "True")
    }),
    (Sign::Cordon, "cordoned", |node| node.spec.unschedulable),
];

/// Nodes that the map draws alike: an entry of the legend.
#[derive(Debug)]
pub(super) struct Class {
    pub(super) sign: Sign,
    /// The number of nodes, or `None` if the legend has no use for it.
    pub(super) count: Option<usize>,
    pub(super) label: String,
    /// The label for a narrow column.
    pub(super) brief: String,
    /// Whether the nodes are part of the result, so that even one of them is the note of its row.
    pub(super) is_result: bool,
    /// Whether any node is drawn with this class's sign. A node in several classes is drawn only as the most notable.
    pub(super) is_drawn: bool,
}

impl Class {
    fn new(sign: Sign, count: Option<usize>, label: &str) -> Self {
        Self {
            sign,
            count,
            label: label.to_owned(),
            brief: label.to_owned(),
            is_result: false,
            is_drawn: false,
        }
    }

    fn result(self, brief: &str) -> Self {
        Self { brief: brief.to_owned(), is_result: true, ..self }
    }

    pub(super) fn legend(&self) -> String {
        self.count.map_or_else(|| self.label.clone(), |n| format!("{n} {}", self.label))
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Mark {
    pub(super) class: Option<usize>,
    /// The class that the node counts for in its row: the first that is not a mere annotation.
    pub(super) counted: Option<usize>,
    /// The percentage that the glyph shows, if it is that of a load or a score.
    pub(super) level: u8,
}

/// A mark for every node, with a legend and a title. No text is sanitized.
#[derive(Debug, Default)]
pub(super) struct Layer {
    pub(super) title: String,
    /// The nodes, sorted by name. The other fields refer to them by index.
    pub(super) nodes: Vec<Arc<NodeInfo>>,
    pub(super) marks: Vec<Mark>,
    /// Most notable first. A node of several classes counts in each, and is drawn as the first.
    pub(super) classes: Vec<Class>,
    /// What is known about a node beyond its class.
    pub(super) details: BTreeMap<usize, String>,
    /// The total score of each scored node.
    pub(super) scores: BTreeMap<usize, i64>,
    /// The pod that needs a node.
    pub(super) pod: Option<Arc<PodInfo>>,
    /// The resource that most nodes lack for that pod.
    pub(super) resource: Option<Str>,
    pub(super) pools: PoolArrivals,
    pub(super) leaving: BTreeSet<NamespacedName>,
    /// Whether those pods are gone in the state that is shown. The victims of a preemption are not.
    have_left: bool,
    pub(super) arriving: BTreeMap<usize, Vec<Arc<PodInfo>>>,
}

impl Layer {
    /// Returns the layer for a topic, or that of the load if the view has nothing about it.
    pub(super) fn new(topic: &Topic, view: &SessionView) -> Self {
        let layer = match topic {
            Topic::Load => None,
            Topic::Pod(key) => view.scheduler.pods.get(key).and_then(|pod| Self::of_pod(pod, view)),
            Topic::Cycle => view.scheduler.cycle.as_ref().map(|trace| Self::of_cycle(trace, view)),
            Topic::WhatIf => finished_what_if(view).map(|report| Self::of_what_if(report, view)),
            Topic::Audit => finished_audit(view).map(|report| Self::of_audit(report, view)),
        };
        if let Some(layer) = layer {
            return layer;
        }

        let mut layer = Self::blank(view.scheduler.nodes.clone(), String::new());
        if let Topic::Pod(key) = topic {
            layer.title = format!("load; {key} is not evaluated");
        } else {
            let next = view.scheduler.active_q.first();
            layer.pod = next.map(|row| Arc::new(PodInfo::new(Arc::clone(&row.pod))));
        }
        layer.with_load(view)
    }

    fn blank(nodes: Vec<Arc<NodeInfo>>, title: String) -> Self {
        Self { title, marks: vec![Mark::default(); nodes.len()], nodes, ..Self::default() }
    }

    pub(super) fn index_of(&self, name: &str) -> Option<usize> {
        self.nodes.binary_search_by(|node| (**node.name()).cmp(name)).ok()
    }

    pub(super) fn class_of(&self, node: usize) -> Option<&Class> {
        self.classes.get(self.marks.get(node)?.class?)
    }

    /// Returns what the layer states about a node, unless that is only its load.
    pub(super) fn describe(&self, node: usize) -> Option<&str> {
        let class = self.class_of(node).filter(|class| class.sign != Sign::Load);
        let words = class.map(|class| match class.sign {
            Sign::Feasible => "fits",
            _ if class.is_result => &class.label,
            _ => &class.brief,
        });
        self.details.get(&node).map(String::as_str).or(words)
    }

    /// Returns a node after the moves that the layer shows.
    pub(super) fn loaded(&self, node: usize) -> Arc<NodeInfo> {
        let mut info = Arc::clone(&self.nodes[node]);
        let pods = if self.have_left { self.nodes[node].pods() } else { &[] };
        for pod in pods.iter().filter(|it| self.leaving.contains(&it.pod.key())) {
            Arc::make_mut(&mut info).remove_pod(&pod.pod);
        }
        for pod in self.arriving.get(&node).into_iter().flatten() {
            Arc::make_mut(&mut info).add_pod(Arc::clone(pod));
        }
        info
    }

    fn indexes<'n>(&self, names: impl IntoIterator<Item = &'n Str>) -> Vec<usize> {
        names.into_iter().filter_map(|name| self.index_of(name)).collect()
    }

    /// Adds nodes to a class. Classes that would look and read alike are one.
    fn paint(&mut self, nodes: &[usize], class: Class) {
        if nodes.is_empty() {
            return;
        }

        let is_alike = |other: &Class| other.sign == class.sign && other.brief == class.brief;
        let index = self.classes.iter().position(is_alike).unwrap_or(self.classes.len());
        match self.classes.get_mut(index) {
            Some(alike) => {
                alike.count = alike.count.map(|n| n + nodes.len());
                alike.label = class.brief;
            }
            None => self.classes.push(class),
        }

        let class = &mut self.classes[index];
        let is_counted = class.is_result || class.count.is_some() || class.sign == Sign::Load;
        for node in nodes {
            let mark = &mut self.marks[*node];
            class.is_drawn |= *mark.class.get_or_insert(index) == index;
            mark.counted = mark.counted.or(is_counted.then_some(index));
        }
    }

    fn paint_counted(&mut self, nodes: &[usize], sign: Sign, label: &str) {
        self.paint(nodes, Class::new(sign, Some(nodes.len()), label));
    }

    fn paint_rejected(&mut self, nodes: &[usize], sign: Sign, label: &str) {
        let brief = match sign {
            // The class of the state has these nodes.
            Sign::Cordon => return,
            Sign::Taint => UNTOLERATED_TAINT,
            _ => label,
        };

        // A node that is out of service counts only as such, so that the legend adds up to the number of nodes.
        let is_state = |class: &Class| STATES.iter().any(|(sign, ..)| *sign == class.sign);
        let (out_of_service, nodes): (Vec<usize>, Vec<usize>) = (nodes.iter())
            .partition(|node| self.marks[**node].counted.is_some_and(|class| is_state(&self.classes[class])));

        // The details count all of them for the reason.
        let state = out_of_service.first().and_then(|node| self.marks[*node].counted);
        let label = match state.map(|class| &self.classes[class].label) {
            Some(state) => format!("{label} (+{} {state})", out_of_service.len()),
            None => label.to_owned(),
        };
        self.paint(&nodes, Class { brief: brief.to_owned(), ..Class::new(sign, Some(nodes.len()), &label) });
    }

    /// Marks the nodes that are out of service. Only a result is more notable.
    fn paint_states(&mut self) {
        for (sign, label, test) in STATES {
            let has_state = |at: &usize| self.nodes[*at].node().is_some_and(|node| test(node));
            let nodes: Vec<usize> = (0..self.nodes.len()).filter(has_state).collect();
            self.paint_counted(&nodes, sign, label);
        }
    }

    fn paint_winner(&mut self, node: &Str, label: &str, brief: &str) {
        self.paint(&self.indexes([node]), Class::new(Sign::Winner, None, label).result(brief));
    }

    fn unpainted(&self) -> Vec<usize> {
        (0..self.marks.len()).filter(|node| self.marks[*node].class.is_none()).collect()
    }

    /// Marks the remaining nodes by their state or their load.
    fn with_load(mut self, view: &SessionView) -> Self {
        if self.title.is_empty() {
            self.title = String::from("load of each node's fullest resource");
        }
        if has_predicted_pods(view) {
            self.title.push_str(", with predicted pods");
        }
        self.paint_states();
        for (mark, node) in self.marks.iter_mut().zip(&self.nodes) {
            let fullest = traces::resource_uses(node).iter().filter_map(|used| used.percent()).max();
            mark.level = as_level(fullest.unwrap_or_default());
        }
        self.paint(&self.unpainted(), Class::new(Sign::Load, None, "0 to 100% requested"));
        self
    }

    fn of_pod(pod: &Arc<Pod>, view: &SessionView) -> Option<Self> {
        let mut layer = Self::blank(view.scheduler.nodes.clone(), String::new());
        if pod.is_assigned() {
            let nodes = layer.indexes(replicas_by_node(pod, view).into_keys());
            if nodes.len() > 1 {
                let workload = apparent_owner(pod);
                layer.title = format!("load, and the nodes of {workload}");
                let class = Class::new(Sign::Winner, Some(nodes.len()), &format!("with pods of {workload}"));
                layer.paint(&nodes, class.result("has a replica"));
            } else {
                layer.title = format!("load, and the node of {}", pod.key());
                layer.paint_winner(&pod.spec.node_name, &format!("has {}", pod.key()), "has the pod");
            }
            return Some(layer.with_load(view));
        }

        let diagnosis = view.diagnoser.as_ref()?.diagnose(pod).filter(|it| it.causes.funnel.n_nodes > 0)?;
        let info = Arc::new(PodInfo::new(Arc::clone(pod)));
        let reason = view.diagnoser.as_ref()?.displacement(&pod.key());
        if diagnosis.causes.expects_node()
            && let Some(PendingReason::Displaced(displacement)) = reason.as_deref()
        {
            layer.title = format!("why each node rejects {} after the other Pending pods", pod.key());
            for placed in &displacement.turnover.placed {
                layer.add_arriving(placed);
            }
            layer.leaving.extend(displacement.turnover.gone.iter().cloned());
            layer.paint_funnel(&displacement.funnel);
            return Some(Self { pod: Some(info), have_left: true, ..layer });
        }

        layer.title = match diagnosis.causes.funnel.n_feasible {
            0 => format!("why each node rejects {}", pod.key()),
            _ => format!("where {} fits", pod.key()),
        };
        if has_predicted_pods(view) {
            layer.title.push_str("; load with predicted pods");
        }

        if let DiagnosisOutcome::Preempts { node, victims } = &diagnosis.causes.outcome {
            let label = format!("would preempt {} on {node}", counted(victims.len(), "pod"));
            layer.paint_winner(node, &label, "would preempt");
            layer.leaving.extend(victims.iter().cloned());
        }

        layer.paint_funnel(&diagnosis.causes.funnel);
        layer.pools = PoolArrivals::new(&diagnosis, |node| layer.index_of(node));
        Some(Self { pod: Some(info), ..layer })
    }

    /// Adds a pod to its node, unless the view has already assumed it there.
    fn add_arriving(&mut self, pod: &Arc<Pod>) {
        let is_new = |at: &usize| self.nodes[*at].pods().iter().all(|it| it.uid() != pod.uid());
        if let Some(at) = self.index_of(&pod.spec.node_name).filter(is_new) {
            self.arriving.entry(at).or_default().push(Arc::new(PodInfo::new(Arc::clone(pod))));
        }
    }

    fn paint_funnel(&mut self, funnel: &Funnel) {
        if funnel.n_feasible > 0 {
            let rejected: BTreeSet<&Str> = funnel.rows.iter().flat_map(|row| &row.nodes).collect();
            let feasible =
                self.indexes(self.nodes.iter().map(|it| it.name()).filter(|it| !rejected.contains(it)));
            let class = Class::new(Sign::Feasible, Some(feasible.len()), "feasible").result("feasible");
            self.paint(&feasible, class);
        }
        if funnel.n_feasible == 0
            && let Some(row) = funnel.rows.last()
            && let Obstacle::Insufficient(resource) | Obstacle::TooSmall(resource) = &row.reason
        {
            self.paint_closest(row, resource);
        }

        self.paint_states();
        for row in funnel.rows.iter().rev() {
            let nodes = self.indexes(&row.nodes);
            let reason = &row.reason;
            if let Obstacle::Insufficient(resource) | Obstacle::TooSmall(resource) = reason {
                self.resource.get_or_insert_with(|| resource.clone());
            }

            let sign = match reason {
                Obstacle::TooSmall(_) | Obstacle::Lacks(_) => Sign::TooSmall,
                _ => Sign::of_plugin(reason.plugin()),
            };
            if sign == Sign::Taint
                && let Some(taint) = &row.taint
            {
                self.details.extend(nodes.iter().map(|at| (*at, names::untolerated(taint))));
            }
            self.paint_rejected(&nodes, sign, &reason.to_string());
        }
    }

    /// Notes how much of a resource each of the nodes lacks, and marks the one that lacks least.
    fn paint_closest(&mut self, row: &FunnelRow, resource: &str) {
        let shortages = row.shortfalls.iter().zip(&row.nodes);
        let shortages: Vec<(i64, usize)> =
            shortages.filter_map(|(n, node)| Some((*n, self.index_of(node)?))).collect();
        let words = |shortage: i64| format!("{resource} {} short", amount::short(resource, shortage));
        self.details.extend(shortages.iter().map(|(shortage, at)| (*at, words(*shortage))));
        let least = shortages.iter().min();
        let most = shortages.iter().max();
        if let Some((shortage, at)) = least.filter(|least| most.is_some_and(|most| most.0 > least.0)) {
            self.paint(&[*at], Class::new(Sign::Closest, None, &format!("closest: {}", words(*shortage))));
        }
    }

    fn of_cycle(trace: &CycleTrace, view: &SessionView) -> Self {
        let mut nodes = trace.nodes().to_vec();
        nodes.sort_by(|a, b| a.name().cmp(b.name()));

        let is_predicted = decision_in(view, trace.number) == DecisionMode::Predicted;
        let subject = match (&trace.score, trace.preemption()) {
            (Some(_), _) => "scores",
            (None, Some(evidence)) if !evidence.candidates.is_empty() => "preemption",
            (None, _) => "Filter",
        };
        let prefix = if is_predicted { "predicted " } else { "" };
        let age =
            names::ago(trace.started, view.scheduler.now).map(|ago| format!(", {ago}")).unwrap_or_default();
        let title = match reevaluation_name(view, trace.number) {
            Some(name) => format!("{name}: {subject} for {}", trace.pod_key()),
            None => format!("{prefix}{subject} for {}, cycle {}{age}", trace.pod_key(), trace.number),
        };
        let mut layer = Self { pod: Some(Arc::clone(&trace.pod_info)), ..Self::blank(nodes, title) };

        if let Some(node) = trace.selected_node() {
            layer.paint_winner(node, &format!("selected {node}"), "selected");
            if !matches!(trace.outcome, CycleOutcome::Unschedulable { .. } | CycleOutcome::Error { .. }) {
                layer.arriving.extend(layer.index_of(node).zip(layer.pod.take().map(|pod| vec![pod])));
            }
        }
        if let Some(evidence) = trace.preemption() {
            layer.paint_preemption(evidence, if trace.is_resize() { "selected" } else { "nominated" });
        }

        let with_verdict = |verdict: NodeVerdict| {
            let verdicts = trace.filter.iter().flat_map(|filter| &filter.verdicts).zip(trace.nodes());
            layer.indexes(verdicts.filter(|(other, _)| **other == verdict).map(|(_, node)| node.name()))
        };
        let [feasible, excluded, outside, skipped] = [
            NodeVerdict::Feasible,
            NodeVerdict::Excluded,
            NodeVerdict::OutsidePlacement,
            NodeVerdict::NotEvaluated,
        ]
        .map(with_verdict);
        let class = Class::new(Sign::Feasible, Some(feasible.len()), "feasible").result("feasible");
        let class = match &trace.score {
            Some(score) => Class { sign: Sign::Score, label: layer.set_scores(score), ..class },
            None => class,
        };
        layer.paint(&feasible, class);

        let rest = if trace.filter.is_none() { layer.unpainted() } else { Vec::new() };
        layer.paint_states();
        layer.paint_filter_rejections(trace);
        layer.paint_counted(&excluded, Sign::NotEvaluated, "excluded by PreFilter");
        layer.paint_counted(&outside, Sign::NotEvaluated, "outside the placement");
        if let Some((position, error)) = trace.filter.as_ref().and_then(|filter| filter.error()) {
            let failed = layer.indexes(trace.nodes().get(position).map(|node| node.name()));
            layer.paint_counted(&failed, Sign::OtherReason, &format!("Error in {}", error.plugin()));
        }
        layer.paint_counted(&skipped, Sign::NotEvaluated, "not evaluated");
        match trace.pre_filter.iter().flatten().find(|verdict| verdict.status.is_rejected()) {
            Some(verdict) => layer.paint_counted(
                &rest,
                Sign::of_plugin(verdict.plugin),
                &names::rejection(verdict.plugin, &verdict.status),
            ),
            None if trace.phases.is_over() => layer.paint_counted(&rest, Sign::NotEvaluated, "not evaluated"),
            None => layer.paint_counted(&rest, Sign::NotEvaluated, "not evaluated yet"),
        }

        layer
    }

    /// Sets the levels of the scored nodes, and returns their label.
    fn set_scores(&mut self, score: &ScoreTrace) -> String {
        let totals = &score.scores.totals;
        let [lowest, highest] = [totals.iter().min(), totals.iter().max()].map(|it| it.copied().unwrap_or(0));
        for (name, total) in score.nodes.iter().zip(totals) {
            let Some(at) = self.index_of(name) else { continue };
            let share = amount::percent(total.saturating_sub(lowest), highest.saturating_sub(lowest));
            self.marks[at].level = as_level(share.unwrap_or(100));
            let lead = if *total == highest && lowest < highest { ", highest" } else { "" };
            self.details.insert(at, format!("score {total}{lead}"));
            self.scores.insert(at, *total);
        }
        if lowest == highest {
            format!("feasible, score {highest}")
        } else {
            format!("feasible, scores {lowest} to {highest}")
        }
    }

    fn paint_filter_rejections(&mut self, trace: &CycleTrace) {
        let summary = FilterSummary::of_cycle(trace);
        let plugins: BTreeSet<&str> = summary.by_reason().iter().map(|it| it.plugin).collect();
        let mut groups: Vec<_> = plugins.into_iter().flat_map(|plugin| summary.groups_of(plugin)).collect();
        groups.sort_by_key(|group| Reverse(group.positions.len()));

        for group in groups {
            let nodes: Vec<_> = group.positions.iter().filter_map(|at| trace.nodes().get(*at)).collect();
            let indexes = self.indexes(nodes.iter().map(|node| node.name()));
            let resource = group.status.reasons().iter().find_map(|reason| reason.resource());
            self.resource = self.resource.take().or(resource.cloned());

            let sign = Sign::of_plugin(group.plugin);
            let name = names::rejection(group.plugin, &group.status);
            let label = match group.plugin {
                // An extender's reason is free text, which does not show where it comes from.
                EXTENDER_NAME => format!("{EXTENDER_NAME}: {name}"),
                _ => name,
            };

            if sign == Sign::Taint {
                for (node, index) in nodes.iter().zip(&indexes) {
                    if let Some(taint) = trace.evidence(group.plugin, node).taints.first() {
                        self.details.insert(*index, names::untolerated(taint));
                    }
                }
            }
            self.paint_rejected(&indexes, sign, &label);
        }
    }

    fn paint_preemption(&mut self, evidence: &PreemptionEvidence, verb: &str) {
        if let Some(node) = &evidence.selected {
            self.paint_winner(node, &format!("{verb} {node}"), verb);
        }

        let others = evidence.candidates.iter().filter(|candidate| !evidence.is_selected(candidate));
        let others = self.indexes(others.map(|candidate| &candidate.node_name));
        let label = if others.len() == 1 { "other candidate" } else { "other candidates" };
        self.paint(&others, Class::new(Sign::Candidate, Some(others.len()), label).result("can preempt"));

        for candidate in &evidence.candidates {
            let victims = &candidate.victims.pods;
            let highest = victims.iter().map(|victim| victim.priority).max().unwrap_or_default();
            // Budgets are the first criterion.
            let budgets = match candidate.victims.num_pdb_violations {
                0 => String::new(),
                1 => String::from("violates a PDB, "),
                n => format!("{n} PDB violations, "),
            };
            let detail = format!(
                "{budgets}{}, prio up to {}",
                counted(victims.len(), "victim"),
                names::priority(highest)
            );

            if let Some(node) = self.index_of(&candidate.node_name) {
                self.details.insert(node, detail);
            }
            self.leaving.extend(victims.iter().map(|victim| victim.pod.key()));
        }
    }

    fn of_audit(report: &AuditReport, view: &SessionView) -> Self {
        let mut layer =
            Self::blank(nodes_after(&report.startup, view), String::from("if each node fails or is drained"));
        let classes: [(&[Option<Harm>], Sign, &str); 5] = [
            (&[Some(Harm::Blocked)], Sign::Blocked, "cannot be drained"),
            (&[Harm::Down, Harm::Disrupted, Harm::Downtime].map(Some), Sign::Disrupted, "harmful to lose"),
            (&[Some(Harm::Degraded)], Sign::Degraded, "costing replicas"),
            (&[Some(Harm::Unknown)], Sign::Unknown, "unknown"),
            (&[None], Sign::Unchanged, "safe to lose"),
        ];

        for (harms, sign, label) in classes {
            let checks = report.checks.iter().filter(|it| it.disruption.kind != DisruptionKind::ZoneOutage);
            let names: BTreeSet<&Str> =
                checks.filter(|it| harms.contains(&it.harm())).map(|it| &it.disruption.target).collect();
            let mut nodes = layer.indexes(names);
            nodes.retain(|node| layer.marks[*node].class.is_none());
            let class = Class::new(sign, Some(nodes.len()), label);
            layer.paint(&nodes, if sign == Sign::Unchanged { class } else { class.result(label) });
        }

        layer.paint_states();
        layer.paint_counted(&layer.unpainted(), Sign::NotEvaluated, "added since");

        for node in layer.indexes(report.removal.iter().flat_map(|plan| &plan.order)) {
            let detail = format!("{}, removable", layer.describe(node).unwrap_or_default());
            layer.details.insert(node, detail);
        }

        layer
    }

    fn of_what_if(report: &WhatIfReport, view: &SessionView) -> Self {
        let mut layer = Self::blank(nodes_after(&report.startup, view), String::from("simulated moves"));
        let mut lost = BTreeMap::<usize, usize>::new();
        let mut gained = BTreeMap::<usize, usize>::new();
        let mut blocked = BTreeSet::new();
        let mut harmed = BTreeSet::new();

        for effect in &report.pods {
            let [from, to] = [&effect.from, &effect.to].map(|node| layer.index_of(node.as_ref()?));
            if effect.outcome == PodOutcome::Blocked {
                blocked.extend(from);
                continue;
            }

            if effect.is_harmful() {
                harmed.extend(from);
            }
            if let Some(from) = from {
                *lost.entry(from).or_default() += 1;
                layer.leaving.insert(effect.pod.clone());
            }
            if let Some(to) = to {
                *gained.entry(to).or_default() += 1;

                // The view lacks the pods that a StatefulSet created during the startup.
                let on_node = from
                    .and_then(|from| layer.nodes[from].pods().iter().find(|it| it.pod.key() == effect.pod));
                let pod = view.scheduler.pods.get(&effect.pod).or(on_node.map(|it| &it.pod));
                let pod = pod.map(|pod| Arc::new(PodInfo::new(Arc::clone(pod))));
                layer.arriving.entry(to).or_default().extend(pod);
            }
        }

        for node in lost.keys().chain(gained.keys()) {
            let change = |verb: &str, n: Option<&usize>| n.map(|n| format!("{verb} {}", counted(*n, "pod")));
            let changes = [change("loses", lost.get(node)), change("gains", gained.get(node))];
            layer.details.insert(*node, changes.into_iter().flatten().collect::<Vec<_>>().join(", "));
        }

        let moves = |verb: &str, counts: &BTreeMap<usize, usize>| {
            (
                Vec::from_iter(counts.keys().copied()),
                format!("{verb} {}", counted(counts.values().sum(), "pod")),
            )
        };
        let classes = [
            (Sign::Blocked, (Vec::from_iter(blocked), String::from("with a blocked eviction")), "blocked"),
            (Sign::Disrupted, (Vec::from_iter(harmed), String::from("with a disrupted pod")), "disrupted"),
            (Sign::Loss, moves("losing", &lost), "losing pods"),
            (Sign::Gain, moves("gaining", &gained), "gaining pods"),
        ];
        for (sign, (nodes, label), brief) in classes {
            layer.paint(&nodes, Class::new(sign, Some(nodes.len()), &label).result(brief));
        }

        let unchanged = layer.unpainted();
        layer.paint_states();
        layer.paint_counted(&unchanged, Sign::Unchanged, "unchanged");
        Self { have_left: true, ..layer }
    }
}

/// Returns the nodes from which a what-if or an audit has started.
fn nodes_after(startup: &Startup, view: &SessionView) -> Vec<Arc<NodeInfo>> {
    startup.nodes.as_ref().unwrap_or(&view.scheduler.nodes).clone()
}

fn as_level(percent: i64) -> u8 {
    u8::try_from(percent.clamp(0, 100)).unwrap_or(100)
}
