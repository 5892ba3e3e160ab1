//! Applies a [`TemplateEdit`] to a pod spec.

use schedscope_api::label::HOSTNAME;
use schedscope_api::objects::{
    LabelSelector, NodeSelectorRequirement, NodeSelectorTerm, PodAffinity, PodAffinityTerm, PodSpec,
    PreferredSchedulingTerm, ResourceRequirements, TopologySpreadConstraint, WeightedPodAffinityTerm,
};
use schedscope_api::{Quantity, Str};
use schedscope_scheduler::framework::PodTerm;

use super::change::{ReplicaSpreadEdit, SpreadEdit, TemplateEdit};

/// The weight of a preference that was a requirement: the highest that the API allows.
const FULL_WEIGHT: i32 = 100;
const SCHEDULE_ANYWAY: &str = "ScheduleAnyway";

/// Applies an edit. `revision_label` is the label that tells the workload's revisions apart. Returns false if the
/// spec does not have what the edit refers to, or already has the result.
pub(super) fn apply(spec: &mut PodSpec, edit: &TemplateEdit, revision_label: &str) -> bool {
    let before = spec.clone();

    match edit {
        TemplateEdit::AddToleration(toleration) => add(&mut spec.tolerations, toleration.clone()),
        TemplateEdit::CorrectNodeSelector { from, to } => {
            if spec.node_selector.get(&from.0) == Some(&from.1) {
                spec.node_selector.remove(&from.0);
                spec.node_selector.insert(to.0.clone(), to.1.clone());
            }
        }
        TemplateEdit::RemoveNodeSelector(key) => spec.node_selector.retain(|other, _| other != key),
        TemplateEdit::CorrectNodeAffinity { from, to } => {
            let required = spec.affinity.iter_mut().flat_map(|it| &mut it.node_affinity);
            let terms = required.flat_map(|it| &mut it.required).flat_map(|it| &mut it.node_selector_terms);
            let expressions = terms.flat_map(|term| &mut term.match_expressions);
            for expression in expressions.filter(|it| **it == *from) {
                expression.clone_from(to);
            }
        }
        TemplateEdit::PreferNodeAffinity(expression) => prefer_nodes(spec, expression),
        TemplateEdit::RestrictNodes(expression) => {
            let affinity = spec.affinity.get_or_insert_default().node_affinity.get_or_insert_default();
            let terms = &mut affinity.required.get_or_insert_default().node_selector_terms;
            if terms.is_empty() {
                terms.push(NodeSelectorTerm::default());
            }
            for term in terms {
                add(&mut term.match_expressions, expression.clone());
            }
        }
        TemplateEdit::SetRequest { container, resource, to, .. } => {
            let mut containers = spec.containers.iter_mut().chain(&mut spec.init_containers);
            let resources = match container {
                Some(name) => containers.find(|it| it.name == *name).map(|it| &mut *it.resources),
                None => spec.resources.as_mut(),
            };
            if let Some(resources) = resources {
                set_request(resources, resource, *to);
            }
        }
        TemplateEdit::RenameResource { from, to } => {
            let containers = spec.containers.iter_mut().chain(&mut spec.init_containers);
            for resources in containers.map(|it| &mut *it.resources).chain(spec.resources.as_mut()) {
                for list in [&mut resources.requests, &mut resources.limits] {
                    if let Some(amount) = list.remove(from) {
                        list.insert(to.clone(), amount);
                    }
                }
            }
        }
        TemplateEdit::RemoveResource(resource) => {
            for container in spec.containers.iter_mut().chain(&mut spec.init_containers) {
                container.resources.requests.remove(resource);
                container.resources.limits.remove(resource);
            }
        }
        TemplateEdit::SetPriorityClass(name) => spec.priority_class_name = name.to_string(),
        TemplateEdit::PreferAntiAffinity(key) => {
            for rules in spec.affinity.iter_mut().flat_map(|it| &mut it.pod_anti_affinity) {
                prefer(rules, key);
            }
        }
        TemplateEdit::PreferAffinity(key) => {
            for rules in spec.affinity.iter_mut().flat_map(|it| &mut it.pod_affinity) {
                prefer(rules, key);
            }
        }
        TemplateEdit::JoinPod { labels, .. } => {
            let term = PodAffinityTerm {
                label_selector: Some(LabelSelector {
                    match_labels: labels.clone(),
                    ..LabelSelector::default()
                }),
                topology_key: HOSTNAME.to_owned(),
                ..PodAffinityTerm::default()
            };
            add(
                &mut spec.affinity.get_or_insert_default().pod_affinity.get_or_insert_default().required,
                term,
            );
        }
        TemplateEdit::AffinityNamespace { topology_key, namespace } => {
            let affinity = spec.affinity.as_mut().and_then(|it| it.pod_affinity.as_mut());
            terms(affinity, topology_key).for_each(|term| add(&mut term.namespaces, namespace.to_string()));
        }
        TemplateEdit::CorrectTopologyKey { from, to } => correct_topology_key(spec, from, to),
        TemplateEdit::Spread { topology_key, edit } => edit_spread(spec, topology_key, *edit, revision_label),
        TemplateEdit::SpreadReplicas { topology_key, edit, selector } => {
            spread_replicas(spec, topology_key, *edit, selector, revision_label)
        }
        TemplateEdit::RemoveSpread(key) => {
            spec.topology_spread_constraints
                .retain(|it| *it.topology_key != **key || it.when_unsatisfiable != SCHEDULE_ANYWAY);
        }
        TemplateEdit::RequireTerm(term) => require(spec, *term),
        TemplateEdit::CorrectClaimName { from, to } => {
            let claims = spec.volumes.iter_mut().filter_map(|volume| volume.get_mut("persistentVolumeClaim"));
            let names = claims.filter_map(|claim| claim.get_mut("claimName"));
            for name in names.filter(|name| name.as_str() == Some(&**from)) {
                *name = (&**to).into();
            }
        }
        TemplateEdit::SetSchedulerName(name) => spec.scheduler_name = name.clone(),
        TemplateEdit::RemoveGate(name) => spec.scheduling_gates.retain(|gate| *gate.name != **name),
    }

    *spec != before
}

fn add<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if !list.contains(&item) {
        list.push(item);
    }
}

fn set_request(resources: &mut ResourceRequirements, resource: &Str, amount: Quantity) {
    let old = resources.requests.insert(resource.clone(), amount);
    // An equal limit stays equal: extended resources require it, and it preserves the QoS class.
    if let Some(limit) = resources.limits.get_mut(resource)
        && (old.is_none_or(|old| old == *limit) || *limit < amount)
    {
        *limit = amount;
    }
}

fn prefer_nodes(spec: &mut PodSpec, expression: &NodeSelectorRequirement) {
    let Some(affinity) = spec.affinity.as_mut().and_then(|it| it.node_affinity.as_mut()) else { return };
    let Some(required) = &mut affinity.required else { return };
    let terms = &mut required.node_selector_terms;
    if !terms.iter().any(|term| term.match_expressions.contains(expression)) {
        return;
    }

    // An empty term matches no node, whereas a term without its last expression must match all of them.
    let is_only = |term: &NodeSelectorTerm| {
        term.match_fields.is_empty() && term.match_expressions == std::slice::from_ref(expression)
    };
    if terms.iter().any(is_only) {
        affinity.required = None;
    } else {
        for term in terms {
            term.match_expressions.retain(|it| it != expression);
        }
    }

    let preference =
        NodeSelectorTerm { match_expressions: vec![expression.clone()], match_fields: Vec::new() };
    affinity.preferred.push(PreferredSchedulingTerm { weight: FULL_WEIGHT, preference });
}

/// Returns the required terms with a topology key.
fn terms<'a>(
    affinity: Option<&'a mut PodAffinity>,
    key: &'a str,
) -> impl Iterator<Item = &'a mut PodAffinityTerm> {
    affinity.into_iter().flat_map(|it| &mut it.required).filter(move |term| term.topology_key == key)
}

fn prefer(affinity: &mut PodAffinity, key: &str) {
    for pod_affinity_term in affinity.required.extract_if(.., |term| term.topology_key == key) {
        affinity.preferred.push(WeightedPodAffinityTerm { weight: FULL_WEIGHT, pod_affinity_term });
    }
}

fn correct_topology_key(spec: &mut PodSpec, from: &str, to: &str) {
    for constraint in spec.topology_spread_constraints.iter_mut().filter(|it| it.topology_key == from) {
        constraint.topology_key = to.to_owned();
    }
    let Some(affinity) = spec.affinity.as_mut() else { return };
    for rules in [affinity.pod_affinity.as_mut(), affinity.pod_anti_affinity.as_mut()].into_iter().flatten() {
        let preferred = rules.preferred.iter_mut().map(|weighted| &mut weighted.pod_affinity_term);
        for term in rules.required.iter_mut().chain(preferred).filter(|term| term.topology_key == from) {
            to.clone_into(&mut term.topology_key);
        }
    }
}

fn require(spec: &mut PodSpec, term: PodTerm) {
    let Some(affinity) = spec.affinity.as_mut() else { return };
    let (rules, position) = match term {
        PodTerm::PodAffinity(position) => (&mut affinity.pod_affinity, position),
        PodTerm::PodAntiAffinity(position) => (&mut affinity.pod_anti_affinity, position),
        PodTerm::NodeAffinity(_) | PodTerm::Spread(_) | PodTerm::ResourceClaims => return,
    };

    if let Some(rules) = rules.as_mut().filter(|rules| position < rules.preferred.len()) {
        rules.required.push(rules.preferred.remove(position).pod_affinity_term);
    }
}

fn strictest<'c>(
    constraints: &'c mut [TopologySpreadConstraint],
    key: &str,
) -> Option<&'c mut TopologySpreadConstraint> {
    let with_key = constraints.iter_mut().filter(|constraint| constraint.topology_key == key);
    with_key.min_by_key(|constraint| constraint.when_unsatisfiable == SCHEDULE_ANYWAY)
}

fn spread_replicas(
    spec: &mut PodSpec,
    key: &str,
    edit: ReplicaSpreadEdit,
    selector: &LabelSelector,
    revision_label: &str,
) {
    let constraints = &mut spec.topology_spread_constraints;
    if strictest(constraints, key).is_none() {
        constraints.push(TopologySpreadConstraint {
            max_skew: 1,
            topology_key: key.to_owned(),
            when_unsatisfiable: SCHEDULE_ANYWAY.to_owned(),
            label_selector: Some(selector.clone()),
            ..TopologySpreadConstraint::default()
        });
    }
    let Some(constraint) = strictest(constraints, key) else { return };

    match edit {
        ReplicaSpreadEdit::Select => constraint.label_selector = Some(selector.clone()),
        ReplicaSpreadEdit::Prefer => {}
        ReplicaSpreadEdit::Require => {
            constraint.when_unsatisfiable = "DoNotSchedule".to_owned();
            // A tainted node would count as an empty domain, and keep the pods out of all others.
            constraint.node_taints_policy = Some("Honor".to_owned());
        }
    }

    // A StatefulSet deletes a pod before it creates the replacement, so all its revisions must count.
    if revision_label != "controller-revision-hash" {
        add(&mut constraint.match_label_keys, revision_label.to_owned());
    }
}

fn edit_spread(spec: &mut PodSpec, key: &str, edit: SpreadEdit, revision_label: &str) {
    let constraints = &mut spec.topology_spread_constraints;
    let has_soft =
        constraints.iter().any(|it| it.topology_key == key && it.when_unsatisfiable == SCHEDULE_ANYWAY);
    if edit == SpreadEdit::ScheduleAnyway && has_soft {
        // The API allows one constraint for each key and action.
        return constraints.retain(|it| it.topology_key != key || it.when_unsatisfiable == SCHEDULE_ANYWAY);
    }

    let Some(constraint) = strictest(constraints, key) else { return };
    match edit {
        SpreadEdit::HonorTaints => constraint.node_taints_policy = Some("Honor".to_owned()),
        SpreadEdit::HonorAffinity => constraint.node_affinity_policy = Some("Honor".to_owned()),
        SpreadEdit::PerRevision => add(&mut constraint.match_label_keys, revision_label.to_owned()),
        SpreadEdit::MinDomains(n) => constraint.min_domains = Some(n),
        SpreadEdit::ScheduleAnyway => {
            constraint.when_unsatisfiable = SCHEDULE_ANYWAY.to_owned();
            constraint.min_domains = None;
        }
    }
}
