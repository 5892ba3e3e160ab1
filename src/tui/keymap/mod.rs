//! Maps keys to actions and command lines per context.
//!
//! A keymap is a list of bindings parsed from TOML (`load`): the built-in ones plus the user's overrides. This
//! module is independent of the terminal; `key` converts terminal key events.

use std::sync::Arc;

use crate::action::{Action, Context};

pub mod key;
pub mod load;

pub use key::Key;

/// What a key runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyTarget {
    /// An action.
    Action(Action),
    /// A command line that is not the name of an action.
    Command(String),
}

/// A key bound in a context.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Binding {
    /// The context in which the binding is active.
    pub context: Context,
    /// The key.
    pub key: Key,
    /// What the key runs, or `None` if the key was unbound.
    pub target: Option<KeyTarget>,
    /// A user-defined description.
    pub description: Option<String>,
}

impl Binding {
    /// Returns the bound action, unless the key is unbound or runs a command line.
    pub const fn action(&self) -> Option<Action> {
        match self.target {
            Some(KeyTarget::Action(action)) => Some(action),
            _ => None,
        }
    }
}

/// A set of key bindings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Keymap {
    bindings: Arc<Vec<Binding>>,
}

impl Keymap {
    /// Returns all bindings.
    pub fn bindings(&self) -> &[Binding] {
        &self.bindings
    }

    /// Looks up a key in `contexts`, which are ordered most specific first. The first context that binds the
    /// key wins. In a text input, characters take precedence over the bindings of the other contexts.
    pub fn lookup(&self, contexts: &[Context], key: Key) -> Option<&KeyTarget> {
        let contexts = match contexts {
            [Context::TextInput, ..] if key.typed().is_some() => &[Context::TextInput],
            _ => contexts,
        };
        self.within(contexts).find(|binding| binding.key == key)?.target.as_ref()
    }

    /// Returns the keys bound to an action in `contexts`, in binding order. Keys shadowed by a more specific
    /// context are omitted.
    pub(crate) fn keys_for(&self, action: Action, contexts: &[Context]) -> impl Iterator<Item = String> {
        // Filter by action first: every frame queries many actions, and `reaches` scans all bindings.
        self.within(contexts)
            .filter(move |binding| binding.action() == Some(action))
            .filter(move |binding| self.reaches(contexts, binding))
            .map(|binding| binding.key.to_string())
    }

    /// Returns the first key bound to an action in `contexts`.
    pub(crate) fn key_for(&self, action: Action, contexts: &[Context]) -> Option<String> {
        self.keys_for(action, contexts).next()
    }

    /// Returns the bindings of `contexts`, most specific context first.
    fn within<'k>(&'k self, contexts: &[Context]) -> impl Iterator<Item = &'k Binding> {
        contexts
            .iter()
            .flat_map(|context| self.bindings.iter().filter(move |binding| binding.context == *context))
    }

    /// Returns the reachable bindings of `contexts`, most specific context first.
    pub fn active(&self, contexts: &[Context]) -> Vec<&Binding> {
        self.within(contexts).filter(|binding| self.reaches(contexts, binding)).collect()
    }

    /// Returns whether the binding's key resolves to its target.
    fn reaches(&self, contexts: &[Context], binding: &Binding) -> bool {
        binding.target.is_some() && self.lookup(contexts, binding.key) == binding.target.as_ref()
    }

    /// Renders all bound actions as a Markdown table: the key table of docs/reference/keys.md.
    pub fn markdown(&self) -> String {
        let mut table = String::from("| Key | Command | Context | Description |\n|---|---|---|---|\n");
        for info in Action::TABLE {
            // Contexts with the same keys share a row.
            let mut rows: Vec<(Vec<String>, Vec<&str>)> = Vec::new();
            for context in info.contexts {
                let keys: Vec<_> =
                    self.keys_for(info.action, &[*context]).map(|key| format!("`{key}`")).collect();
                match rows.iter_mut().find(|(other, _)| *other == keys) {
                    Some((_, contexts)) => contexts.push(context.as_str()),
                    None if keys.is_empty() => {}
                    None => rows.push((keys, vec![context.as_str()])),
                }
            }

            for (keys, contexts) in rows {
                let keys = keys.join(" ");
                let contexts = contexts.join(", ");
                table
                    .push_str(&format!("| {keys} | `{}` | {contexts} | {} |\n", info.name, info.description));
            }
        }

        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lookup(contexts: &[Context], key: &str) -> Option<KeyTarget> {
        load::built_in().lookup(contexts, Key::parse(key).unwrap()).cloned()
    }

    #[test]
    fn most_specific_context_wins() {
        assert_eq!(lookup(&[Context::Stepper], "n"), Some(KeyTarget::Action(Action::StepCycle)));
        assert_eq!(
            lookup(&[Context::Confirm, Context::Stepper], "n"),
            Some(KeyTarget::Action(Action::Decline))
        );
        assert_eq!(lookup(&[Context::Stepper], "Z"), None);
    }

    #[test]
    fn characters_are_not_keys_of_other_contexts_in_a_text_input() {
        let contexts = [Context::TextInput, Context::List];
        assert_eq!(lookup(&contexts, "j"), None);
        assert_eq!(lookup(&contexts, "pgdn"), Some(KeyTarget::Action(Action::PageDown)));
    }

    #[test]
    fn every_action_is_bound_in_each_of_its_contexts_or_palette_only() {
        let keymap = load::built_in();
        for info in Action::TABLE {
            for context in info.contexts {
                let is_bound = keymap.key_for(info.action, &[*context]).is_some();
                assert_ne!(is_bound, info.is_palette_only, "{} in {context}", info.name);
            }
        }
    }

    #[test]
    fn key_table_lists_bound_actions() {
        let table = load::built_in().markdown();
        assert!(table.contains("| `g` `home` | `select-first` | list | Select the first row |"), "{table}");
        assert_eq!(table.matches("| `mode` |").count(), 1, "{table}");
    }
}
