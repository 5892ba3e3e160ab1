//! Remedies for pods that run, but not where their rules or the profile ask.

use schedscope_api::distribution::Topology;
use schedscope_api::label::HOSTNAME;
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::workloads::{Workload, WorkloadKind};
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_scheduler::framework::{ScoreOrigin, ScoreTerm};
use schedscope_scheduler::plugins::names;

use super::advice::Advice;
use super::proposal::{Proposal, Remedies};
use crate::fix::change::{Change, ReplicaSpreadEdit, Risk, SpreadEdit, TemplateEdit};
use crate::fix::profile_edit::ProfileEdit;
use crate::placement::{Aim, Attribution, Defect, Factor, Goal, Placement, PlacementCause};

/// The number of sufficient weights that are proposed. A rollout may need more than new pods, because the old ones count.
const N_WEIGHTS: usize = 3;

/// Proposes changes for the unmet goal of a placement. `workload` controls the pods, if it is simulated.
pub(crate) fn for_placement(
    placement: &Placement<'_>,
    workload: Option<&Workload>,
    job: &JobHandle,
) -> Result<Remedies, Canceled> {
    let mut remedies = Remedies::default();
    let Some((goal, attribution)) = placement.unmet().zip(placement.attribution.as_ref()) else {
        return Ok(remedies);
    };
    let Attribution { cause, is_reproduced, repeated, .. } = attribution;
    let has_ended = cause.can_end() && repeated.as_ref().is_some_and(|it| it.is_better);

    // The pods of other kinds can only be deleted, which loses their work.
    let workload =
        workload.filter(|it| matches!(it.kind(), WorkloadKind::Deployment | WorkloadKind::StatefulSet));
    // A trial would show what the simulated scheduler does, which is not what the real one did.
    let workload = if *is_reproduced { workload } else { None };
    remedies.advice.extend((!is_reproduced).then_some(Advice::NotReproduced));

    let factors: Vec<&Factor> = match cause {
        PlacementCause::Outweighed(results) => results.iter().take(1).map(|(factor, _)| factor).collect(),
        PlacementCause::OutweighedTogether(factors, _) => factors.iter().collect(),
        _ => Vec::new(),
    };
    remedies.advice.extend(factors.iter().filter_map(|factor| advice_on(factor)));

    let dispensable = factors.iter().filter_map(|factor| removal_of(factor));
    let Some(workload) = workload else {
        remedies.advice.extend(dispensable.map(Advice::EditProfile).chain(advice_for(cause, has_ended)));
        return Ok(remedies);
    };

    let rule_changes = rule_changes(placement, goal, workload);
    if rule_changes.is_empty() || goal.defect.is_none() {
        remedies.advice.extend(advice_for(cause, has_ended));
    }
    if cause.is_rejection() && !has_ended || matches!(cause, PlacementCause::TooManyReplicas) {
        return Ok(remedies);
    }

    if has_ended {
        remedies.add(Proposal::new(Risk::Low, [Change::Restart]));
    }
    for proposal in rule_changes {
        // No rule governs which pods a scale-down deletes.
        let recurs = matches!(cause, PlacementCause::ScaleDown).then_some(Advice::Descheduler);
        remedies.add(proposal.with_notes(recurs));
    }

    let sufficient = if factors.is_empty() { &[] } else { placement.sufficient_weights(job)? };
    let raised =
        sufficient.iter().take(N_WEIGHTS).map(|weight| ProfileEdit::ScoreWeight(goal.plugin(), *weight));
    for edit in dispensable.chain(raised) {
        let changes = [Change::Profile(edit), Change::Restart];
        let cost = (edit == ProfileEdit::NoDefaultSpread).then_some(Advice::LessSpread);
        remedies
            .add(Proposal::new(Risk::Medium, changes).with_notes([Advice::ProfileChange]).with_notes(cost));
    }
    Ok(remedies)
}

/// Returns the edits of the template that repair or strengthen the goal's rule, the mildest first.
fn rule_changes(placement: &Placement<'_>, goal: &Goal, workload: &Workload) -> Vec<Proposal> {
    let mild = |edit| Proposal::edit(Risk::Low, edit);
    let hard = |edits: Vec<TemplateEdit>| {
        Proposal::new(Risk::Medium, edits.into_iter().map(Change::Template)).with_notes([Advice::HardRule])
    };

    match (&goal.defect, &goal.topology) {
        (Some(Defect::OtherKeyMissing(key)), _) => {
            return vec![mild(TemplateEdit::RemoveSpread(key.clone()))];
        }
        (Some(_), Topology::Label(key))
            if placement.target().is_some_and(|it| it.topology != goal.topology) =>
        {
            return vec![mild(TemplateEdit::CorrectTopologyKey { from: key.clone(), to: HOSTNAME.into() })];
        }
        (Some(defect), _) if defect.lacks_domains() || *defect == Defect::NoNode => return Vec::new(),
        _ => {}
    }
    if let Aim::Nodes(_, terms) = &goal.aim {
        let expressions = terms.iter().flat_map(|term| term.match_expressions.iter().cloned());
        return vec![hard(expressions.map(TemplateEdit::RestrictNodes).collect())];
    }

    let Topology::Label(key) = &goal.topology else { return Vec::new() };
    let Some(selector) = workload.label_selector() else { return Vec::new() };
    let spread =
        |edit| TemplateEdit::SpreadReplicas { topology_key: key.clone(), edit, selector: selector.clone() };
    let [select, prefer, require] =
        [ReplicaSpreadEdit::Select, ReplicaSpreadEdit::Prefer, ReplicaSpreadEdit::Require].map(spread);

    let (first, second) = match goal.aim {
        Aim::Spread { .. } if goal.defect.is_some() => (Some(select.clone()), vec![select, require]),
        Aim::Spread { .. } => {
            let per_revision =
                TemplateEdit::Spread { topology_key: key.clone(), edit: SpreadEdit::PerRevision };
            ((workload.kind() == WorkloadKind::Deployment).then_some(per_revision), vec![require])
        }
        Aim::DefaultSpread { .. } | Aim::Apart => (Some(prefer), vec![require]),
        _ if goal.defect.is_some() => return Vec::new(),
        _ => (None, goal.terms.iter().copied().map(TemplateEdit::RequireTerm).collect()),
    };
    first.map(mild).into_iter().chain((!goal.is_required).then(|| hard(second))).collect()
}

/// Returns the change that removes a factor, if a cluster can do without it.
fn removal_of(factor: &Factor) -> Option<ProfileEdit> {
    let Factor::Score(plugin, term) = factor else { return None };
    match *plugin {
        names::IMAGE_LOCALITY | names::NODE_RESOURCES_BALANCED_ALLOCATION => {
            Some(ProfileEdit::DisableScore(plugin))
        }
        names::POD_TOPOLOGY_SPREAD if term.origin == ScoreOrigin::Default => {
            Some(ProfileEdit::NoDefaultSpread)
        }
        _ => None,
    }
}

fn advice_on(factor: &Factor) -> Option<Advice> {
    match factor {
        Factor::Extenders => Some(Advice::NodeCacheCapable),
        Factor::Sampling => Some(Advice::ScoreAllNodes),
        Factor::Score(_, ScoreTerm { origin: ScoreOrigin::OtherPod(pod), .. }) => {
            Some(Advice::ForeignTerm(apparent_owner(pod)))
        }
        Factor::Score(..) => None,
    }
}

/// `has_ended` is whether the cause no longer applies to new pods.
const fn advice_for(cause: &PlacementCause, has_ended: bool) -> Option<Advice> {
    match cause {
        _ if has_ended => Some(Advice::Descheduler),
        _ if cause.is_rejection() => Some(Advice::ProvideNodes),
        PlacementCause::IneffectiveRule(Defect::OneDomain(_)) => Some(Advice::ProvideNodes),
        PlacementCause::IneffectiveRule(_) => Some(Advice::CorrectRule),
        PlacementCause::Conflict(_) => Some(Advice::ChooseRule),
        _ => None,
    }
}
