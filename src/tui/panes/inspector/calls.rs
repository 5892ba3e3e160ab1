//! The panel of plugin calls: their numbers by phase, or the calls of the phase that the user has stepped into.

use schedscope_analysis::wording::{amount, counted};
use schedscope_debugger::calls::{
    ApiRequest, CallLog, CallResult, FilterPass, PhaseCalls, PluginCall, WrittenPart,
};
use schedscope_scheduler::framework::call_observer::Method;
use schedscope_scheduler::framework::{Code, Status};
use schedscope_scheduler::trace::{NodeVerdict, Phase, Shortcut};
use schedscope_session::RunState;

use super::panel::{Body, Panel, PanelRow, is_predicted, labeled, span, table};
use super::stepper::{CurrentCall, call_log, why_unavailable};
use crate::action::{Action, Context};
use crate::panes::cycle::pipeline;
use crate::panes::{Cx, Subject, names};
use crate::theme::{Role, code_role};
use crate::widgets::grid::{Cell, GridColumn, cell};
use crate::widgets::text;

const COLUMNS: [GridColumn; 5] = [
    GridColumn::left(""),
    GridColumn::name("NODE"),
    GridColumn::text("CALL"),
    GridColumn::left("PLUGIN"),
    GridColumn::text("RESULT"),
];
/// Maximum number of calls that are shown before the current one.
const N_EARLIER: usize = 40;
/// Maximum number of nodes that a result names.
const N_NAMED: usize = 8;

#[derive(Default)]
pub(super) struct CallsPanel {
    n_before: Option<usize>,
}

impl Panel for CallsPanel {
    fn body(&self, width: usize, _is_expanded: bool, cx: &Cx<'_>) -> Body {
        let key = cx.key_in(Action::StepInto, &[Context::Inspector]);
        let summarized = |summary: String| Body { summary, ..Body::default() };

        let body = match (call_log(cx), self.n_before) {
            (Some(log), Some(n_before)) => match CurrentCall::at(n_before, cx) {
                Some(current) => calls(current, &key, width, cx),
                None => summarized(format!(
                    "no more calls up to {}: {key} runs the next phase",
                    log.trace.phases.last()
                )),
            },
            (Some(log), None) => overview(log, &key, cx),
            (None, _) if cx.view.run_state != RunState::Paused && cx.view.live.is_none() => {
                summarized("shown while paused".to_owned())
            }
            (None, _) => {
                summarized(why_unavailable(cx).map_or_else(|| format!("{key} steps in"), str::to_owned))
            }
        };

        Body { name: "Calls", ..body }
    }

    fn folded_rows(&self, width: usize, cx: &Cx<'_>) -> Vec<PanelRow> {
        let log = if self.n_before.is_none() { call_log(cx) } else { None };
        let phase = log.and_then(|log| log.phases.get(&pipeline::current(&log.trace)));
        let calls = phase.into_iter().flat_map(|phase| &phase.calls);
        table(&COLUMNS, calls.map(|call| cells(call, false, width, cx)), width, cx).1
    }

    fn is_primary(&self) -> bool {
        false
    }

    fn follow_call(&mut self, n_before: Option<usize>) {
        self.n_before = n_before;
    }
}

fn overview(log: &CallLog, key: &str, cx: &Cx<'_>) -> Body {
    let current = Some(pipeline::current(&log.trace)).filter(|phase| *phase != Phase::Pop);

    let mut rows = Vec::new();
    for (phase, calls) in &log.phases {
        let lines =
            [counts(calls, cx)].into_iter().chain(savings(log, *phase, calls)).chain(signature(calls));
        rows.extend(lines.enumerate().map(|(index, line)| {
            let label = if index == 0 { label(*phase) } else { "" };
            PanelRow::new(labeled(label, line, cx))
                .of(Subject::Phase(*phase))
                .changed(Some(*phase) == current)
        }));
    }

    let last = match current.and_then(|phase| log.phases.get(&phase)) {
        Some(calls) => format!(" {} {}", cx.glyphs.dot, counts(calls, cx)),
        None => String::new(),
    };
    Body { summary: format!("{key} steps in{last}"), rows, ..Body::default() }
}

/// Returns when the calls that are listed under a phase were made.
const fn label(phase: Phase) -> &'static str {
    match phase {
        Phase::Pop => "At enqueue",
        phase => phase.as_str(),
    }
}

/// Formats the numbers of calls of a phase, such as `Filter ×12, on 4 nodes`.
fn counts(calls: &PhaseCalls, cx: &Cx<'_>) -> String {
    let count = |method: Method| {
        // Every AddPod and RemovePod of a plugin belongs to one of the framework.
        let n = match (method, calls.counts.n_calls(method, None), calls.counts.n_plugin_calls(method)) {
            (Method::AddPod | Method::RemovePod, n_steps, _) => n_steps,
            (_, n_steps, n_plugin_calls) => n_steps + n_plugin_calls,
        };
        (n > 0).then(|| format!("{method} {}{n}", cx.glyphs.times))
    };
    let n_nodes = calls.listed_nodes.len() + calls.omitted_nodes.len();
    let nodes = (n_nodes > 0).then(|| format!("on {}", counted(n_nodes, "node")));
    Method::ALL.into_iter().filter_map(count).chain(nodes).collect::<Vec<_>>().join(", ")
}

/// Returns a line for each mechanism that saves calls of a phase.
fn savings(log: &CallLog, phase: Phase, calls: &PhaseCalls) -> Vec<String> {
    let trace = &log.trace;
    let (earlier, method, skipped) = match (phase, &trace.filter, &trace.score) {
        (Phase::Filter, Some(filter), _) => (Method::PreFilter, Method::Filter, filter.skipped.len()),
        (Phase::Score, _, Some(score)) => (Method::PreScore, Method::Score, score.skipped.len()),
        (Phase::PreBind, ..) => {
            let verdicts = trace.pre_bind_pre_flight.iter().flatten();
            (Method::PreBindPreFlight, Method::PreBind, verdicts.filter(|it| it.status.is_skip()).count())
        }
        _ => return Vec::new(),
    };

    let mut lines = Vec::new();
    if skipped > 0 {
        lines.push(format!("no {method} for {} that returned Skip at {earlier}", counted(skipped, "plugin")));
    }

    if phase == Phase::Filter
        && let Some(filter) = &trace.filter
    {
        let n_called = calls.listed_nodes.len() + calls.omitted_nodes.len();
        let n_saved = filter.verdicts.len().saturating_sub(n_called);
        let why = match &filter.shortcut {
            Some(Shortcut::Hint(node)) => format!("the hint {node} passed"),
            Some(Shortcut::Nominated(node)) => format!("the nominated node {node} passed"),
            None if filter.error().is_some() => "the search ended with an error".to_owned(),
            None if trace.verdicts(Phase::PreFilter).iter().any(|it| it.node_names.is_some()) => {
                "PreFilterResult restricts the search".to_owned()
            }
            None if filter.verdicts.contains(&NodeVerdict::OutsidePlacement) => {
                "the placement restricts the search".to_owned()
            }
            None => "the search ended before them".to_owned(),
        };
        if n_saved > 0 {
            lines.push(format!("no Filter on {}: {why}", counted(n_saved, "node")));
        }

        if filter.node_hint.is_some() {
            lines.push("same signature as the last pod: its ranking gives a hint".to_owned());
        } else if filter
            .search
            .is_some_and(|it| it.n_feasible == filter.n_to_find && n_called > it.n_processed)
        {
            lines.push("one more node than needed ends the search, and is not counted".to_owned());
        }
    }

    lines
}

/// Returns what the SignPod calls of a phase mean for batching.
fn signature(calls: &PhaseCalls) -> Option<String> {
    let last = calls.calls.iter().rfind(|call| call.method == Method::SignPod)?;
    Some(match (&last.result, last.plugin) {
        (CallResult::Signature(None), Some(plugin)) => {
            format!("no signature, so no batching: {plugin} cannot sign")
        }
        _ => "signed: the next pod with this signature can reuse the ranking".to_owned(),
    })
}

fn calls(current: CurrentCall<'_>, key: &str, width: usize, cx: &Cx<'_>) -> Body {
    let CurrentCall { log, phase, index, call } = current;
    let all = log.calls(phase);
    let shown = &all[index.saturating_sub(N_EARLIER)..=index];
    let row = |(at, call): (usize, &PluginCall)| cells(call, at + 1 == shown.len(), width, cx);
    let (heading, lines) = table(&COLUMNS, shown.iter().enumerate().map(row), width, cx);
    let with_subject = |(line, call): (PanelRow, &PluginCall)| match call.plugin {
        Some(plugin) => line.of(Subject::Plugin { plugin: plugin.into(), phase }),
        None => line,
    };

    let mut notes = Vec::new();
    if lines.last().is_some_and(|row| row.line.to_string().contains(cx.glyphs.ellipsis)) {
        notes.extend(text::wrap(&result(call, cx).0, width));
    }
    if let Some(purpose) = purpose(call, phase) {
        notes.extend(text::wrap(purpose, width));
    }
    if let Some(calls) = log.phases.get(&phase).filter(|calls| !calls.omitted_nodes.is_empty()) {
        let omitted = counted(calls.omitted_nodes.len(), "more node");
        notes.push(format!("Calls on {omitted} are not listed. In all: {}", counts(calls, cx)));
    }

    let back = cx.key(Action::BackPhase);
    let out = cx.key(Action::StepPhase);
    let when = label(phase);
    let number = index + 1;
    let dot = cx.glyphs.dot;
    Body {
        summary: format!("{when}, call {number} of {} {dot} {key} next, {back} back, {out} out", all.len()),
        heading: vec![heading],
        rows: lines.into_iter().zip(shown).map(with_subject).collect(),
        notes: notes.into_iter().map(|note| PanelRow::new(span(note, Role::Muted, cx))).collect(),
        ..Body::default()
    }
}

fn cells(call: &PluginCall, is_current: bool, width: usize, cx: &Cx<'_>) -> Vec<Cell> {
    let text = |text: &str, role| cell(text, cx.theme.style(role));
    let method = match (&call.other_pod, call.pass) {
        (Some(pod), _) => format!("{} {}", call.method, pod.metadata.name),
        (None, Some(FilterPass::WithNominatedPods)) => "Filter, pass 1".to_owned(),
        (None, Some(FilterPass::WithoutNominatedPods)) => "Filter, pass 2".to_owned(),
        (None, None) => call.method.to_string(),
    };
    let plugin = match (call.plugin, call.method) {
        (Some(plugin), _) => text(names::plugin(plugin, width / 3), Role::Text),
        (None, Method::AddPod | Method::RemovePod) => text("(NodeInfo)", Role::Muted),
        (None, _) => Cell::default(),
    };
    let (result, role) = result(call, cx);

    vec![
        text(if is_current { cx.glyphs.next } else { "" }, Role::Accent),
        text(call.node_name().map_or("", |name| &**name), Role::Name),
        text(&method, if call.plugin.is_some() { Role::Text } else { Role::Strong }),
        plugin,
        text(&result, role),
    ]
}

fn result(call: &PluginCall, cx: &Cx<'_>) -> (String, Role) {
    let coded = |code: Code, text: String| (format!("{} {text}", cx.glyphs.code(code)), code_role(code));
    let priority = call.other_pod.as_ref().map_or(0, |pod| pod.priority());

    match (&call.result, call.method) {
        (CallResult::Nothing, Method::Reprieve) => {
            coded(Code::Success, format!("stays (priority {priority})"))
        }
        (CallResult::Status(status), Method::Reprieve) => {
            coded(status.code(), format!("victim (priority {priority}): {}", status.message()))
        }
        (CallResult::Copied(plugins), _) => {
            let what = if plugins.is_empty() {
                "a copy".to_owned()
            } else {
                format!("{} copied", plugins.join(", "))
            };
            let purpose = if call.scope.has_nominated_pods { "nominated pods" } else { "dry run" };
            (format!("{what} for the {purpose}"), Role::Text)
        }
        (CallResult::Nothing, _) => match &call.node {
            Some(node) => {
                let [used, allocatable] = [node.milli_cpu, node.allocatable_milli_cpu].map(amount::cores);
                (format!("{}, cpu {used} of {allocatable}", counted(node.n_pods, "pod")), Role::Text)
            }
            None => coded(Code::Success, "done".to_owned()),
        },
        (CallResult::Status(status), _) => coded(status.code(), status_text(status)),
        (CallResult::Restricted(nodes), _) => {
            coded(Code::Success, format!("only {}", first_of(nodes.iter().map(ToString::to_string))))
        }
        (CallResult::Parallel, _) => coded(Code::Success, "Success, may run in parallel".to_owned()),
        (CallResult::Score(score), _) => (score.to_string(), Role::Number),
        (CallResult::Normalized(nodes), _) => {
            let scores =
                nodes.iter().map(|(node, raw, new)| format!("{node} {raw} {} {new}", cx.glyphs.arrow));
            (first_of(scores), Role::Number)
        }
        (CallResult::Signature(None), _) => coded(Code::Unschedulable, "cannot sign this pod".to_owned()),
        (CallResult::Signature(Some(fragments)), _) if fragments.is_empty() => {
            coded(Code::Success, "adds nothing".to_owned())
        }
        (CallResult::Signature(Some(fragments)), _) => {
            coded(Code::Success, first_of(fragments.iter().map(|it| it.key.to_owned())))
        }
        (CallResult::Blocked, _) => coded(Code::Wait, "waits for the API server".to_owned()),
        (CallResult::Sent(request), _) if is_predicted(cx) => {
            (format!("not sent: {}", request_text(request)), Role::Accent)
        }
        (CallResult::Sent(request), _) => (request_text(request), Role::Accent),
    }
}

fn status_text(status: &Status) -> String {
    match status.message() {
        message if message.is_empty() => status.code().to_string(),
        message => message,
    }
}

fn request_text(ApiRequest { verb, kind, key, part }: &ApiRequest) -> String {
    let name = &key.name;
    match part {
        None => format!("{verb} {kind} {name}"),
        Some(WrittenPart::Binding(node)) => format!("{verb} Binding of {name} to {node}"),
        Some(WrittenPart::Nomination(node)) => format!("{verb} {kind} {name}: nominatedNodeName={node}"),
        Some(WrittenPart::Condition(condition)) => format!("{verb} {kind} {name}: condition {condition}"),
    }
}

/// Joins the first items, and marks that there are more.
fn first_of(mut items: impl Iterator<Item = String>) -> String {
    let first = items.by_ref().take(N_NAMED).collect::<Vec<_>>().join(", ");
    if items.next().is_some() { first + " and more" } else { first }
}

/// Returns why the framework makes a call, unless its name says so.
fn purpose(call: &PluginCall, phase: Phase) -> Option<&'static str> {
    let is_skip = matches!(&call.result, CallResult::Status(status) if status.is_skip());
    let is_failure = matches!(&call.result, CallResult::Status(status) if !status.is_success());

    Some(match (call.method, call.pass) {
        (Method::PreFilter, _) if is_skip => "Skip: this plugin's Filter, AddPod and RemovePod do not run.",
        (Method::PreScore, _) if is_skip => "Skip: this plugin's Score does not run.",
        (Method::PreBindPreFlight, _) if is_skip => "Skip: this plugin's PreBind does not run.",
        (Method::Filter, _) if is_failure => "The first rejection ends Filter on this node.",
        (_, Some(FilterPass::WithNominatedPods)) => "Pass 1: the pod must fit if the nominated pods arrive.",
        (_, Some(FilterPass::WithoutNominatedPods)) => "Pass 2: the pod must also fit if they never arrive.",
        (Method::Filter, _) if !call.written.is_empty() => {
            "The plugin locks its entry to store this result, because workers share it."
        }
        (Method::Filter, _) if phase == Phase::Filter => {
            "kube-scheduler filters nodes in parallel; schedscope takes one at a time."
        }
        (Method::SignPod, _) if phase == Phase::Pop => {
            "Called when the queue added or updated the pod, not in each attempt."
        }
        (Method::Clone, _) => "Each entry's Clone runs now, and copies what AddPod and RemovePod can change.",
        (Method::AddPod | Method::RemovePod, _) if call.plugin.is_some() => {
            "The plugin updates its entry, so that PreFilter need not run again."
        }
        (Method::AddPod, _) if call.scope.has_nominated_pods => {
            "A nominated pod of equal or higher priority counts."
        }
        (Method::AddPod, _) => "The removed pods are added back one by one, to find those that can stay.",
        (Method::RemovePod, _) => {
            "All pods of lower priority are removed first, and a victim is removed again."
        }
        (Method::NormalizeScore, _) => {
            "Runs once, after Score on all nodes. The weight is applied afterward."
        }
        _ => return None,
    })
}
