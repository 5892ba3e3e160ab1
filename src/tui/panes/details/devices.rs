//! Shows a node's devices as evaluated for each request of the current pod's ResourceClaims.

use schedscope_analysis::traces;
use schedscope_analysis::traces::RequestEvaluation;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::trace::CycleTrace;

use super::page::Page;
use crate::panes::Cx;
use crate::theme::Role;

/// Adds the device table, unless the pod has no claims.
pub(super) fn table(page: &mut Page, trace: &CycleTrace, node: &NodeInfo, cx: &Cx<'_>) {
    let Some((pools, claims)) = traces::devices(&cx.view.scheduler, trace, node) else { return };
    page.heading("devices for the pod's claims");
    for problem in pools {
        page.text(problem, Role::Warning);
    }
    for claim in claims {
        page.text(claim.headline, Role::Strong);
        for request in claim.requests {
            of_request(page, request, cx);
        }
    }
}

fn of_request(page: &mut Page, request: RequestEvaluation, cx: &Cx<'_>) {
    page.text(request.headline, Role::Text);
    for (letter, expression) in request.selectors {
        page.item_in(format!("selector {letter}"), expression, Role::Muted);
    }

    for device in request.devices {
        let (sign, role) = if device.is_usable {
            (cx.glyphs.success, Role::StatusSuccess)
        } else {
            (cx.glyphs.failure, Role::StatusUnschedulable)
        };
        let verdicts =
            if device.verdicts.is_empty() { String::new() } else { format!("  {}", device.verdicts) };
        page.title(vec![(format!("{sign} "), role), (device.device, Role::Name), (verdicts, Role::Muted)]);
        if !device.why_not.is_empty() {
            page.note(device.why_not.join("; "), Role::Text);
        }
    }

    page.more(request.n_more, 0);
}
