//! Edits that add, replace and delete rules.

use std::fmt;

use schedscope_api::manifest::printable_text;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::{Rule, RuleError, RulePoint};
use schedscope_scheduler::framework::RulePlugin;

use super::outcome::{EditError, EditOutcome};
use super::restart;
use crate::sandbox::Sandbox;

/// A change to the rules of every profile. `Display` formats it as the arguments of `:rule`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuleChange {
    /// Adds a rule, or replaces the one with its name.
    Set(Rule),
    /// Deletes the rule with this name.
    Delete(String),
}

impl RuleChange {
    /// Parses `filter NAME EXPRESSION`, `score NAME EXPRESSION` or `delete NAME`.
    pub fn parse(words: &[&str]) -> Option<Self> {
        match *words {
            ["delete", name] => Some(Self::Delete(name.to_owned())),
            [point, name, ref expression @ ..] if !expression.is_empty() => Some(Self::Set(Rule {
                name: name.to_owned(),
                point: RulePoint::from_field_name(point)?,
                expression: expression.join(" "),
            })),
            _ => None,
        }
    }
}

impl fmt::Display for RuleChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Set(Rule { name, point, expression }) => {
                write!(f, "{} {name} {expression}", point.extension_point().field_name())
            }
            Self::Delete(name) => write!(f, "delete {name}"),
        }
    }
}

/// Restarts the scheduler with the changed rules.
pub(super) fn apply(sandbox: &mut Sandbox, change: &RuleChange) -> Result<EditOutcome, EditError> {
    let scheduler = sandbox.scheduler();
    let mut configuration = scheduler.configuration();
    if !configuration.extenders.is_empty() {
        return Err(EditError::ConfigurationHasExtenders);
    }
    let (name, operation) = match change {
        RuleChange::Set(rule) => {
            check(scheduler, rule)?;
            let exists = Rule::all_in(&configuration).iter().any(|other| other.name == rule.name);
            rule.add_to(&mut configuration);
            (&rule.name, if exists { "replaced" } else { "added" })
        }
        RuleChange::Delete(name) => {
            find(scheduler, name)?.remove_from(&mut configuration);
            (name, "deleted")
        }
    };
    restart::with_edited_configuration(sandbox, name, &configuration.to_document().to_string())?;
    Ok(EditOutcome::RuleChanged(name.clone(), operation))
}

/// Returns a rule's expression for an editor.
pub(super) fn editable(scheduler: &Scheduler, name: &str) -> Result<String, EditError> {
    Ok(find(scheduler, name)?.expression.lines().map(|line| format!("{}\n", printable_text(line))).collect())
}

/// Replaces a rule's expression with the text from an editor, in which lines that start with `#` are comments.
pub(super) fn replace(sandbox: &mut Sandbox, name: &str, text: &str) -> Result<EditOutcome, EditError> {
    let old = find(sandbox.scheduler(), name)?;
    // Comments become empty lines, so that an error has the line number of the file.
    let lines = text.lines().map(|line| if line.trim_start().starts_with('#') { "" } else { line });
    let mut new = Rule { expression: lines.collect::<Vec<_>>().join("\n"), ..old.clone() };
    check(sandbox.scheduler(), &new)?;
    new.expression = new.expression.trim().to_owned();
    if new == old { Ok(EditOutcome::Unchanged) } else { apply(sandbox, &RuleChange::Set(new)) }
}

fn check(scheduler: &Scheduler, rule: &Rule) -> Result<(), EditError> {
    let result = match scheduler.registry().contains(&rule.name) {
        true => Err(RuleError::NameTaken),
        false => RulePlugin::new(rule).map(drop),
    };
    result.map_err(|error| EditError::InvalidRule(rule.name.clone(), error))
}

fn find(scheduler: &Scheduler, name: &str) -> Result<Rule, EditError> {
    let found = Rule::all_in(&scheduler.configuration()).into_iter().find(|rule| rule.name == name);
    found.ok_or_else(|| EditError::RuleNotFound(name.to_owned()))
}
