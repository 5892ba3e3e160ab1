//! The command that lists and changes rules.

use schedscope_sandbox::edit::{Edit, RuleChange};
use schedscope_scheduler::config::{Rule, RuleError, RulePoint};
use schedscope_scheduler::framework::RulePlugin;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::ParsedCommand;
use super::requirement::shows_live_cluster;
use crate::widgets::text;

/// Commands that add a rule, each with its effect.
pub(crate) const EXAMPLES: [(&str, &str); 8] = [
    (":rule filter NotA node.metadata.name != 'a'", "Reject a node"),
    (":rule score Emptiest 100 - size(node.pods)", "Score each node"),
    (":rule preEnqueue Gate pod.spec.priority > 0", "Keep some pods out of activeQ"),
    (":rule reserve Full 'Unschedulable: no seat'", "Reject every pod at Reserve, with a message"),
    (":rule permit Hold 'Wait 30s'", "Make every pod wait at Permit, with a timeout"),
    (":rule preBind Slow 'Wait 10s'", "Make PreBind slow"),
    (":rule preBind Broken 'Error after 10s'", "Make PreBind fail late"),
    (":rule bind Flaky calls < 2 ? 'Error' : 'Skip'", "Fail the first 2 calls of Bind for each pod"),
];
/// Number of characters that an error shows before its position, and from it on.
const EXCERPT: (usize, usize) = (36, 22);

pub(super) fn rule(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Rules);
    }

    if let [point, _, _] = *call.args
        && point != "delete"
        && RulePoint::from_name(point).is_none()
    {
        return Err(CommandLineError::UnknownRulePoint(point.to_owned()));
    }

    let change = RuleChange::parse(call.args).ok_or(call.usage())?;
    if shows_live_cluster(call.view) {
        return Err(CommandLineError::LiveRule);
    }

    if let RuleChange::Set(rule) = &change {
        match RulePlugin::new(rule) {
            Err(RuleError::InvalidName) => return Err(CommandLineError::InvalidRuleName(rule.name.clone())),
            Err(RuleError::Expression(error)) => {
                let excerpt = error.offset().map(|offset| excerpt(&rule.expression, offset));
                let hint = error.suggestion().map(|it| format!("\n\n{it}")).unwrap_or_default();
                return Err(CommandLineError::InvalidExpression {
                    message: error.message().to_owned(),
                    excerpt: excerpt.unwrap_or_default() + &hint,
                });
            }
            _ => {}
        }
    }

    session(Edit::Rule(change))
}

/// Returns the words that can follow `:rule`.
pub(super) fn first_words() -> Vec<String> {
    RulePoint::ALL.map(RulePoint::field_name).into_iter().chain(["delete"]).map(str::to_owned).collect()
}

/// Completes a word of an expression: a status, or the field at its end, such as `size(node.po`. `previous` starts
/// with the point.
pub(super) fn expression_words(previous: &[&str], word: &str) -> Vec<String> {
    let Some(point) = previous.first().and_then(|name| RulePoint::from_name(name)) else { return Vec::new() };

    // A status can be the whole expression, or a branch of `? :`.
    let can_be_status = matches!(previous, [_, _] | [.., "?" | ":"]);
    if can_be_status && (word.is_empty() || word.starts_with('\'')) {
        return usual_statuses(point).iter().map(|status| format!("'{status}'")).collect();
    }

    let stem = word.trim_end_matches(char::is_alphanumeric);
    let path = stem.rsplit(|it: char| !it.is_alphanumeric() && it != '.').next().unwrap_or_default();
    let path: Vec<&str> = path.split_terminator('.').collect();
    let fields = if path.is_empty() { Vec::new() } else { RulePlugin::fields(point, &path) };
    fields.into_iter().map(|field| format!("{stem}{field}")).collect()
}

/// Returns the statuses to which the framework gives a meaning at a point.
const fn usual_statuses(point: RulePoint) -> &'static [&'static str] {
    const UNRESOLVABLE: &str = "UnschedulableAndUnresolvable";
    match point {
        RulePoint::PreEnqueue => &[UNRESOLVABLE, "Success"],
        RulePoint::PreFilter => &["Unschedulable", UNRESOLVABLE, "Error", "Skip", "Success"],
        RulePoint::Filter | RulePoint::PostFilter => &["Unschedulable", UNRESOLVABLE, "Error", "Success"],
        RulePoint::PreScore | RulePoint::PreBindPreFlight => &["Error", "Skip", "Success"],
        RulePoint::Score => &["Error"],
        RulePoint::Reserve => &["Unschedulable", "Pending", "Error", "Success"],
        RulePoint::Permit => &["Wait 30s", "Unschedulable", "Pending", "Error", "Success"],
        RulePoint::PreBind => &["Wait 10s", "Error", "Error after 10s", "Success"],
        RulePoint::Bind => &["Error", "Skip"],
    }
}

/// Returns lines to append to a message: a part of the expression that fits a dialog, and a caret under `offset`.
fn excerpt(expression: &str, offset: usize) -> String {
    let start = offset.saturating_sub(EXCERPT.0);
    let end = offset + EXCERPT.1;
    let part = |from: usize, to: usize| expression.chars().take(to).skip(from).collect::<String>();
    let ellipsis = |is_cut: bool| if is_cut { "..." } else { "" };
    let before = format!("{}{}", ellipsis(start > 0), part(start, offset));
    let after = format!("{}{}", part(offset, end), ellipsis(expression.chars().count() > end));
    format!("\n\n| {before}{after}\n| {}^", " ".repeat(text::width(&before)))
}

/// Returns the list of rules, or examples if there are none.
pub(crate) fn report(rules: &[Rule]) -> String {
    if rules.is_empty() {
        let examples = EXAMPLES.map(|(command, _)| command).join("\n");
        return format!(
            "There are no rules. A rule is a plugin written as a CEL expression over pod, node and calls. It returns \
             true, false, a score or a status:\n\n{examples}"
        );
    }

    let name_width = rules.iter().map(|rule| rule.name.len()).fold("NAME".len(), usize::max);
    let point_width = rules.iter().map(|rule| rule.point.as_str().len()).fold("Filter".len(), usize::max);
    let row = |name: &str, point: &str, expression: &str| {
        format!("{name:name_width$}  {point:point_width$}  {expression}\n")
    };
    let mut list = row("NAME", "POINT", "EXPRESSION");
    list.extend(rules.iter().map(|it| row(&it.name, it.point.as_str(), &it.expression)));
    list + "\nChange one with :edit rule NAME, or remove it with :rule delete NAME."
}
