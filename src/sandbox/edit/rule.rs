//! Edits that add, replace and delete rules.

use schedscope_api::manifest::printable_text;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::{Rule, RuleError};
use schedscope_scheduler::framework::RulePlugin;

use super::outcome::{EditError, EditOutcome};
use super::rule_change::RuleChange;

/// Returns the configuration with the changed rules, and the outcome of restarting with it.
pub(super) fn configuration(
    scheduler: &Scheduler,
    change: &RuleChange,
) -> Result<(String, EditOutcome), EditError> {
    let mut configuration = scheduler.configuration();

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

    Ok((configuration.to_document().to_string(), EditOutcome::RuleChanged(name.clone(), operation)))
}

/// Returns a rule's expression for an editor.
pub(super) fn editable(scheduler: &Scheduler, name: &str) -> Result<String, EditError> {
    Ok(find(scheduler, name)?.expression.lines().map(|line| format!("{}\n", printable_text(line))).collect())
}

/// Returns the change, if any, that the text from an editor makes to a rule. Lines that start with `#` are comments.
pub(super) fn edited(scheduler: &Scheduler, name: &str, text: &str) -> Result<Option<RuleChange>, EditError> {
    let old = find(scheduler, name)?;
    // Comments become empty lines, so that an error has the line number of the file.
    let lines = text.lines().map(|line| if line.trim_start().starts_with('#') { "" } else { line });
    let mut new = Rule { expression: lines.collect::<Vec<_>>().join("\n"), ..old.clone() };
    check(scheduler, &new)?;
    new.expression = new.expression.trim().to_owned();
    Ok((new != old).then_some(RuleChange::Set(new)))
}

fn check(scheduler: &Scheduler, rule: &Rule) -> Result<(), EditError> {
    let result = match scheduler.registry().contains(&rule.name) {
        true => Err(RuleError::NameTaken),
        false => RulePlugin::new(rule).map(drop),
    };
    result.map_err(|error| EditError::InvalidRule(rule.name.clone(), error))
}

fn find(scheduler: &Scheduler, name: &str) -> Result<Rule, EditError> {
    let found = scheduler.rules().into_iter().find(|rule| rule.name == name);
    found.ok_or_else(|| EditError::RuleNotFound(name.to_owned()))
}
