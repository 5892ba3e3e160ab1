//! The command that lists and changes rules.

use schedscope_sandbox::edit::{Edit, RuleChange};
use schedscope_scheduler::config::{Rule, RuleError};
use schedscope_scheduler::framework::RulePlugin;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::ParsedCommand;
use super::requirement::shows_live_cluster;
use crate::widgets::text;

const EXAMPLES: &str = "\
A rule is a plugin written as a CEL expression over pod and node:

:rule filter SsdOnly node.metadata.labels[?'disk'].orValue('') == 'ssd'
:rule score Emptiest 100 - size(node.pods)";
/// Number of characters that an error shows before its position, and from it on.
const EXCERPT: (usize, usize) = (36, 22);

pub(super) fn rule(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Rules);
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

/// Completes the field at the end of a word of an expression, such as `size(node.po`.
pub(super) fn fields(word: &str) -> Vec<String> {
    let stem = word.trim_end_matches(char::is_alphanumeric);
    let path = stem.rsplit(|it: char| !it.is_alphanumeric() && it != '.').next().unwrap_or_default();
    let path: Vec<&str> = path.split_terminator('.').collect();
    let fields = if path.is_empty() { Vec::new() } else { RulePlugin::fields(&path) };
    fields.into_iter().map(|field| format!("{stem}{field}")).collect()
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
        return format!("There are no rules. {EXAMPLES}");
    }
    let width = rules.iter().map(|rule| rule.name.len()).fold("NAME".len(), usize::max);
    let row = |name: &str, point: &str, expression: &str| format!("{name:width$}  {point:6}  {expression}\n");
    let mut list = row("NAME", "POINT", "EXPRESSION");
    list.extend(rules.iter().map(|it| row(&it.name, it.point.extension_point().as_str(), &it.expression)));
    list + "\nChange one with :edit rule NAME, or remove it with :rule delete NAME."
}
