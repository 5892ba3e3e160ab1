//! The syntax of changes to rules.

use std::fmt;

use schedscope_scheduler::config::{Rule, RulePoint};

/// A change to the rules of every profile. `Display` formats it as the arguments of `:rule`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RuleChange {
    /// Adds a rule, or replaces the one with its name.
    Set(Rule),
    /// Deletes the rule with this name.
    Delete(String),
}

/// Splits a command into words. The expression of a `rule` command is one word, because its whitespace can be part of a
/// string or end a comment. So is a quoted text, such as a path, which keeps its quotes.
pub fn command_words(line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    let mut rest = line.trim();
    while !rest.is_empty() {
        // The expression of a rule is the rest of the line, with its spaces.
        if matches!(words[..], ["rule", _, _]) {
            words.push(rest);
            break;
        }

        let (word, after) = rest.split_at(word_end(rest));
        words.push(word);
        rest = after.trim_start();
    }
    words
}

fn word_end(text: &str) -> usize {
    let after_quotes = |quote: char| Some(text.strip_prefix(quote)?.find(quote)? + 2);
    let start = after_quotes('"').or_else(|| after_quotes('\'')).unwrap_or(0);
    text[start..].find(char::is_whitespace).map_or(text.len(), |length| start + length)
}

impl RuleChange {
    /// Parses `POINT NAME EXPRESSION` or `delete NAME`.
    pub fn parse(words: &[&str]) -> Option<Self> {
        match *words {
            ["delete", name] => Some(Self::Delete(name.to_owned())),
            [point, name, ref expression @ ..] if !expression.is_empty() => Some(Self::Set(Rule {
                name: name.to_owned(),
                point: RulePoint::from_name(point)?,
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
                write!(f, "{} {name} {expression}", point.field_name())
            }
            Self::Delete(name) => write!(f, "delete {name}"),
        }
    }
}
