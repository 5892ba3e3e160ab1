//! Texts about the injected faults of a sandbox: the indicator in the status bar, and the list.

use schedscope_api::time::human_duration;
use schedscope_sandbox::faults::{FORMS, FaultsView, HeldCall};

/// Returns the text for the status bar, or `None` if no fault is active and nothing is held back.
pub(crate) fn indicator(view: &FaultsView) -> Option<String> {
    Some(match (view.faults.as_slice(), view.calls.as_slice()) {
        ([], []) => return None,
        ([fault], []) => {
            // The options are in the list.
            let text = fault.to_string();
            let words: Vec<&str> = text.split(' ').filter(|word| !word.contains('=')).collect();
            format!("FAULT {}", words.join(" "))
        }
        ([], [call]) if call.remaining.is_none() => format!("FAULT {} hangs", call.verb),
        ([], [call]) => format!("FAULT {} is slow", call.verb),
        (faults, _) => format!("FAULTS {}", faults.len() + view.n_calls),
    })
}

/// Returns the text of `:fault`: the active faults and what they hold back, or else how to inject one.
pub(crate) fn report(view: &FaultsView) -> String {
    if view.is_empty() {
        let width = FORMS.iter().map(|(form, _)| form.len()).max().unwrap_or(0);
        let forms = FORMS.map(|(form, description)| format!(":fault {form:width$}  {description}"));
        return format!(
            "No faults are active.\n\n{}\n\nOptions: pod=NAME, count=N|all, error=conflict|notfound|forbidden",
            forms.join("\n")
        );
    }

    let mut lines: Vec<String> =
        view.faults.iter().map(|fault| format!("Active: {}", fault.description())).collect();
    lines.extend(view.calls.iter().map(held_call));
    if let n @ 1.. = view.n_calls - view.calls.len() {
        lines.push(format!("In flight: {n} more"));
    }
    match view.n_events {
        0 => {}
        1 => lines.push("Delayed: 1 watch event".to_owned()),
        n => lines.push(format!("Delayed: {n} watch events")),
    }

    format!("{}\n\n:fault clear removes all faults and completes the delayed calls.", lines.join("\n"))
}

fn held_call(HeldCall { verb, kind, object, remaining }: &HeldCall) -> String {
    let state =
        remaining.map_or_else(|| "hangs".to_owned(), |it| format!("completes in {}", human_duration(it)));
    format!("In flight: {verb} {} {object} {state}", kind.as_str().to_lowercase())
}
