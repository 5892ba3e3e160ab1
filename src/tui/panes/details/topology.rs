//! A pod's topology spread and inter-pod affinity rules per domain, and where the next replica may be
//! scheduled.

use schedscope_analysis::traces;
use schedscope_analysis::traces::{AffinityKind, AffinityView, SpreadView};
use schedscope_analysis::wording;
use schedscope_api::NamespacedName;
use schedscope_scheduler::framework::PodInfo;

use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;

const N_DOMAINS: usize = 40;

pub(super) fn rules(key: &NamespacedName, cx: &Cx<'_>) -> Page {
    let view = &cx.view.scheduler;
    let mut page = Page::default();
    page.title(vec![
        (String::from("pod "), Role::Muted),
        (key.to_string(), Role::Strong),
        (String::from(", spread and affinity"), Role::Muted),
    ]);

    let Some(location) = traces::locate_pod(view, key) else {
        page.text(super::pod::why_not_found(view, key), Role::Muted);
        return page;
    };

    let pod = location.pod();
    let spreads = traces::spreads(view, pod);
    let affinities = traces::affinities(&view.nodes, &PodInfo::new(std::sync::Arc::clone(pod)));

    if spreads.is_empty() && affinities.is_empty() {
        page.text(
            "The pod has no topology spread constraints or pod affinity, and matches no running pod's anti-affinity. The profile's default spread constraints only affect the score.",
            Role::Muted,
        );
    }
    if location.is_on_node() {
        page.text("The pod is on a node. For the next identical pod:", Role::Text);
    }

    for view in &spreads {
        spread(&mut page, view);
    }
    for view in &affinities {
        affinity(&mut page, view);
    }
    page
}

fn spread(page: &mut Page, view: &SpreadView) {
    let kind = if view.is_hard { "DoNotSchedule" } else { "ScheduleAnyway" };
    page.heading(format!("spread over {}, maxSkew {} ({kind})", view.key, view.max_skew));
    if view.selector.is_empty() {
        page.text(
            "The constraint has no labelSelector, so it counts no pod and has no effect.",
            Role::Warning,
        );
    } else {
        let itself = if view.counts_itself { "this pod matches" } else { "this pod does not match" };
        page.text(format!("Counts pods with {}; {itself}.", view.selector), Role::Muted);
    }

    if let Some(min) = view.too_few_domains {
        page.text(format!("Fewer domains than minDomains {min}: the global minimum is 0."), Role::Warning);
    }
    if view.domains.is_empty() {
        page.text(
            "No eligible nodes: none has the label, or the node inclusion policies exclude all.",
            Role::Warning,
        );
    }

    let most = view.domains.iter().map(|row| row.n_pods).max().unwrap_or_default();
    let total = usize::try_from(most).unwrap_or_default().max(1);
    for row in view.domains.iter().take(N_DOMAINS) {
        let (word, role) = match (view.is_hard, row.is_allowed) {
            (true, true) => ("allowed", Role::StatusSuccess),
            (true, false) => ("not allowed", Role::StatusUnschedulable),
            (false, _) => ("affects the score", Role::Text),
        };
        let nodes = wording::counted(row.n_nodes, "node");
        let description = format!("{}: skew {} with next pod, {word} ({nodes})", row.name, row.skew);
        page.count(usize::try_from(row.n_pods).unwrap_or_default(), total, description, role);
    }
    more(page, view.domains.len());

    let n_pods = view.domains.iter().map(|row| usize::try_from(row.n_pods).unwrap_or_default()).sum();
    matching(page, &view.examples, n_pods);

    let allowed: Vec<&str> =
        view.domains.iter().filter(|row| row.is_allowed).map(|row| row.name.as_ref()).collect();
    if view.is_hard {
        let verdict = if allowed.is_empty() {
            String::from("No domain allows the next pod.")
        } else {
            format!(
                "The next pod is allowed in {}, if a node there passes the other plugins.",
                wording::listed(&allowed, 8)
            )
        };
        page.text(verdict, Role::Strong);
    }

    if view.n_left_out > 0 {
        let why = if view.is_hard { "rejected, or not counted" } else { "not counted" };
        page.text(
            format!(
                "{} without the label or excluded by a policy: {why}.",
                wording::counted(view.n_left_out, "node")
            ),
            Role::Muted,
        );
    }
}

fn affinity(page: &mut Page, view: &AffinityView) {
    page.heading(match view.kind {
        AffinityKind::ExistingAnti => {
            format!("excluded by the anti-affinity of {}, by {}", view.pods, view.key)
        }
        kind => format!("{} pods with {}, by {}", kind.as_str(), view.pods, view.key),
    });
    if view.domains.is_empty() {
        page.text("No node has such a pod.", Role::Muted);
    }

    let total = view.domains.iter().map(|(_, n)| *n).max().unwrap_or(1);
    for (domain, n) in view.domains.iter().take(N_DOMAINS) {
        page.count(*n, total, domain.to_string(), Role::Text);
    }
    more(page, view.domains.len());
    matching(page, &view.examples, view.domains.iter().map(|(_, n)| n).sum());

    let domains: Vec<&str> = view.domains.iter().map(|(domain, _)| &**domain).collect();
    let verb = match view.kind {
        AffinityKind::Required => "is only allowed in",
        AffinityKind::Preferred => "scores higher in",
        AffinityKind::PreferredAnti => "scores lower in",
        AffinityKind::RequiredAnti | AffinityKind::ExistingAnti => "is not allowed in",
    };
    if !domains.is_empty() {
        page.text(format!("The next pod {verb} {}.", wording::listed(&domains, 8)), Role::Strong);
    }
    if view.has_namespace_selector {
        page.text("Namespaces matched by namespaceSelector are not counted here.", Role::Warning);
    }
}

fn more(page: &mut Page, n: usize) {
    if n > N_DOMAINS {
        page.text(format!("{} more domains", n - N_DOMAINS), Role::Muted);
    }
}

/// Adds example names of the `n` matching pods.
fn matching(page: &mut Page, examples: &[NamespacedName], n: usize) {
    let mut names: Vec<String> = examples.iter().map(ToString::to_string).collect();
    if (1..n).contains(&names.len()) {
        names.push(format!("{} more", n - names.len()));
    }
    page.item("matching", names.join(", "));
}
