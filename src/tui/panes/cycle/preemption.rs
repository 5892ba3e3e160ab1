//! Tree rows for PostFilter: preemption candidates, their victims and the deciding criterion.

use std::sync::Arc;

use ratatui::text::Span;
use tui_tree_widget::TreeItem;

use schedscope_scheduler::framework::preemption::{Candidate, PreemptionEvidence};
use schedscope_scheduler::trace::Phase;

use super::{Item, RowId, TreeDrawer};
use crate::action::Action;
use crate::panes::names;
use crate::theme::Role;
use crate::widgets::text;

/// Maximum number of candidate rows, in addition to the selected candidate.
const N_CANDIDATES: usize = 30;

pub(super) fn post_filter_rows(drawer: &TreeDrawer<'_>, plugins: Vec<Item>) -> Vec<Item> {
    let Some(post_filter) = &drawer.trace.post_filter else { return Vec::new() };
    let Some(evidence) = &post_filter.evidence else { return plugins };

    // The selected candidate comes first, so that its victims are visible in a short pane.
    let (selected, others): (Vec<_>, Vec<_>) = (evidence.candidates.iter())
        .filter(|candidate| drawer.find.matches([&*candidate.node_name, "PostFilter"]))
        .partition(|candidate| evidence.is_selected(candidate));

    let n_more = others.len().saturating_sub(N_CANDIDATES);
    let shown = selected.into_iter().chain(others.into_iter().take(N_CANDIDATES));
    let mut items: Vec<Item> = shown.filter_map(|it| candidate_row(drawer, evidence, it)).collect();

    if n_more > 0 {
        let message = format!("  {n_more} more candidates: {} to search", drawer.cx.key(Action::StartFilter));
        items.push(TreeItem::new_leaf(
            RowId::MoreCandidates,
            drawer.line(vec![Span::styled(message, drawer.style(Role::Muted))], 1),
        ));
    }

    if let Some(criterion) = evidence.criterion {
        let spans = vec![
            Span::styled("decided by ", drawer.style(Role::Muted)),
            Span::styled(criterion.as_str(), drawer.style(Role::Strong)),
        ];
        items.push(TreeItem::new_leaf(RowId::Note(Phase::PostFilter), drawer.line(spans, 1)));
    }

    items.extend(plugins);
    if let Some(error) = &post_filter.eviction_error {
        let message = format!("{} an eviction failed: {error}", drawer.cx.glyphs.error);
        let line = drawer.line(vec![text::span(message, drawer.style(Role::StatusError))], 1);
        items.insert(0, TreeItem::new_leaf(RowId::EvictionError, line));
    }
    items
}

fn candidate_row(
    drawer: &TreeDrawer<'_>,
    evidence: &Arc<PreemptionEvidence>,
    candidate: &Candidate,
) -> Option<Item> {
    let is_chosen = evidence.is_selected(candidate);
    let victims = &candidate.victims;
    let sign = if is_chosen { drawer.cx.glyphs.winner } else { " " };
    let style = drawer.style(if is_chosen { Role::Winner } else { Role::Name });

    let highest = victims.pods.iter().map(|victim| victim.pod.priority()).max();
    let n_victims = victims.pods.len();
    let mut note = format!("  {n_victims} {}", if n_victims == 1 { "victim" } else { "victims" });
    if let Some(highest) = highest {
        note.push_str(&format!(", prio up to {}", names::priority(highest)));
    }
    if victims.num_pdb_violations > 0 {
        note.push_str(&format!(", {} violating a PDB", victims.num_pdb_violations));
    }

    let spans = vec![
        Span::styled(format!("{sign} "), style),
        text::span(&candidate.node_name, style),
        Span::styled(note, drawer.style(Role::Muted)),
    ];

    let id = RowId::Candidate(candidate.node_name.clone());
    let is_open = drawer.tree.opened().contains([RowId::Phase(Phase::PostFilter), id.clone()].as_slice());
    // One child is enough for the widget to show that a row can be unfolded.
    let children = victims
        .pods
        .iter()
        .take(if is_open { n_victims } else { 1 })
        .map(|victim| {
            let key = victim.pod.key();
            let priority = format!("  prio {}", names::priority(victim.pod.priority()));
            let spans = vec![
                text::span(key.to_string(), drawer.style(Role::Name)),
                Span::styled(priority, drawer.style(Role::Muted)),
            ];
            TreeItem::new_leaf(RowId::Victim(victim.uid().clone()), drawer.line(spans, 2))
        })
        .collect();

    TreeItem::new(id, drawer.line(spans, 1), children).ok()
}
