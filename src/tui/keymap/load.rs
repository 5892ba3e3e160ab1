//! Parses keymaps from TOML.
//!
//! Unlike a theme, an invalid keymap is rejected: a key that does something other than what the user
//! configured is worse than an error. Every error has a line and column and suggests the closest valid name.

use std::ops::Range;
use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Serialize};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::{Binding, Key, KeyTarget, Keymap};
use crate::action::{Action, Context};
use crate::commands::check_name;
use crate::file_error::{FileError, position};
use crate::suggest::nearest;

const DEFAULT: &str = include_str!("default.toml");

/// The files that override the built-in keymap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeymapSource {
    /// File names and contents. Later files override earlier ones.
    pub files: Vec<(String, String)>,
}

impl KeymapSource {
    /// Builds the keymap.
    ///
    /// # Errors
    /// Returns the errors of the first invalid file.
    pub fn read(&self) -> Result<Keymap, Vec<FileError>> {
        let mut keymap = built_in();
        for (file, text) in &self.files {
            keymap = with_overrides(keymap, file, text)?;
        }
        Ok(keymap)
    }
}

/// Returns the built-in keymap.
pub fn built_in() -> Keymap {
    static KEYMAP: LazyLock<Keymap> = LazyLock::new(|| {
        // A test checks that the file parses without errors.
        let bindings = Reader { file: "default.toml", text: DEFAULT, errors: Vec::new() }.read();
        Keymap { bindings: Arc::new(bindings.into_iter().map(|(binding, _)| binding).collect()) }
    });
    KEYMAP.clone()
}

/// Applies the user's bindings in `text` to `keymap`. `file` is used in error messages.
pub fn with_overrides(mut keymap: Keymap, file: &str, text: &str) -> Result<Keymap, Vec<FileError>> {
    let mut reader = Reader { file, text, errors: Vec::new() };
    let bindings = reader.read();
    reader.check_conflicts(&bindings);
    if !reader.errors.is_empty() {
        return Err(reader.errors);
    }
    // A user's global binding must not be shadowed by a stepper binding, which is also active everywhere.
    let is_taken =
        |old: &Binding| bindings.iter().any(|(new, _)| new.context == Context::Global && old.key == new.key);
    Arc::make_mut(&mut keymap.bindings).retain(|old| old.context != Context::Stepper || !is_taken(old));
    merge_bindings(&mut keymap, bindings);
    Ok(keymap)
}

fn merge_bindings(keymap: &mut Keymap, bindings: Vec<(Binding, Range<usize>)>) {
    let all = Arc::make_mut(&mut keymap.bindings);
    for (binding, _) in bindings.into_iter().rev() {
        all.retain(|old| old.context != binding.context || old.key != binding.key);
        // Hints show the first key of an action, which should be the one from the override.
        let first = all.iter().position(|old| old.target == binding.target);
        all.insert(first.unwrap_or(all.len()), binding);
    }
}

struct Reader<'a> {
    file: &'a str,
    text: &'a str,
    errors: Vec<FileError>,
}

impl Reader<'_> {
    fn read(&mut self) -> Vec<(Binding, Range<usize>)> {
        let (table, errors) = DeTable::parse_recoverable(self.text);
        // Errors after the first syntax error are unreliable, so report only the first.
        if let Some(error) = errors.first() {
            self.error(error.span().unwrap_or_default(), error.message().to_owned());
            return Vec::new();
        }

        let mut found = Vec::new();
        for (name, value) in table.get_ref() {
            let Some(context) = Context::parse(name.get_ref()) else {
                let hint = nearest(name.get_ref(), Context::ALL.iter().map(|context| context.as_str()));
                self.error(name.span(), format!("unknown context {:?}{hint}", name.get_ref()));
                continue;
            };
            let Some(entries) = value.get_ref().as_array() else {
                self.error(
                    value.span(),
                    format!("write [[{context}]], with two brackets, before each binding"),
                );
                continue;
            };

            found.extend(entries.iter().filter_map(|entry| self.read_binding(context, entry)));
        }

        // TOML tables are sorted by name; restore the file order.
        found.sort_by_key(|(_, span)| span.start);
        found
    }

    fn read_binding(
        &mut self,
        context: Context,
        entry: &Spanned<DeValue<'_>>,
    ) -> Option<(Binding, Range<usize>)> {
        let Some(table) = entry.get_ref().as_table() else {
            return self.fail(entry.span(), "expected a table with \"on\" and \"run\"".to_owned());
        };

        let mut bound_key = None;
        let mut target = None;
        let mut description = None;
        for (key, value) in table {
            let Some(text) = value.get_ref().as_str() else {
                return self
                    .fail(value.span(), format!("expected a string, found {}", value.get_ref().type_str()));
            };
            match key.get_ref().as_ref() {
                "on" if text.split_whitespace().count() > 1 => {
                    return self.fail(value.span(), format!("{text:?} is a key sequence; bind a single key"));
                }
                "on" => match Key::parse(text) {
                    Ok(parsed) => bound_key = Some((parsed, value.span())),
                    Err(error) => return self.fail(value.span(), error.to_string()),
                },
                "run" => target = Some(self.read_target(context, text, value.span())?),
                "desc" => description = Some(text.to_owned()),
                other => {
                    let hint = nearest(other, ["on", "run", "desc"]);
                    return self.fail(key.span(), format!("unknown key {other:?}{hint}"));
                }
            }
        }

        match (bound_key, target) {
            (Some((key, span)), Some(target)) => Some((Binding { context, key, target, description }, span)),
            (None, _) => self.fail(entry.span(), "missing field \"on\" (the key to bind)".to_owned()),
            (_, None) => self.fail(entry.span(), "missing field \"run\" (the command to run)".to_owned()),
        }
    }

    /// Parses a command line. Returns `Some(None)` for `none`, and `None` after an error.
    fn read_target(&mut self, context: Context, text: &str, span: Range<usize>) -> Option<Option<KeyTarget>> {
        let line = text.trim().trim_start_matches(':');
        if line == "none" {
            return Some(None);
        }

        let (target, contexts) = match Action::parse(line) {
            Some(action) => (KeyTarget::Action(action), action.info().contexts),
            None => match check_name(line) {
                Ok(()) => (KeyTarget::Command(line.to_owned()), &[Context::Global][..]),
                Err(error) => return self.fail(span, error.to_string()),
            },
        };

        if !can_be_bound(contexts, context) {
            let valid = contexts.iter().map(|context| context.as_str()).collect::<Vec<_>>().join(", ");
            return self
                .fail(span, format!("{line:?} has no effect in {context}; it can be bound in {valid}"));
        }

        Some(Some(target))
    }

    /// Reports keys that are bound twice within one context of one file.
    fn check_conflicts(&mut self, bindings: &[(Binding, Range<usize>)]) {
        for (index, (binding, span)) in bindings.iter().enumerate() {
            let before = &bindings[..index];
            let other =
                before.iter().find(|(old, _)| old.context == binding.context && old.key == binding.key);
            if let Some((_, old_span)) = other {
                let (line, _) = position(self.text, old_span);
                let message = format!("\"{}\" is already bound in line {line}", binding.key);
                self.error(span.clone(), message);
            }
        }
    }

    /// Records an error and returns `None`.
    fn fail<T>(&mut self, span: Range<usize>, message: String) -> Option<T> {
        self.error(span, message);
        None
    }

    fn error(&mut self, span: Range<usize>, message: String) {
        self.errors.push(FileError::at(self.file, self.text, &span, message));
    }
}

/// Returns whether a control of `contexts` has an effect in `context`. Global ones can also be bound in a
/// single pane.
fn can_be_bound(contexts: &[Context], context: Context) -> bool {
    let is_pane =
        !matches!(context, Context::PlanPrompt | Context::Overlay | Context::Confirm | Context::TextInput);
    let is_wide =
        contexts.iter().any(|context| matches!(context, Context::Global | Context::Stepper | Context::List));
    contexts.contains(&context) || (is_pane && is_wide)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PANE: [Context; 4] = [Context::Queues, Context::List, Context::Stepper, Context::Global];

    fn errors(text: &str) -> Vec<String> {
        with_overrides(built_in(), "keys.toml", text).unwrap_err().iter().map(FileError::to_string).collect()
    }

    #[test]
    fn built_in_keymap_has_no_errors_or_conflicts() {
        let mut reader = Reader { file: "default.toml", text: DEFAULT, errors: Vec::new() };
        let bindings = reader.read();
        reader.check_conflicts(&bindings);
        assert_eq!(reader.errors, []);
    }

    #[test]
    fn user_bindings_override_defaults_and_none_unbinds() {
        let text = "[[stepper]]\non = 'N'\nrun = 'cycle'\n[[queues]]\non = 'n'\nrun = 'none'\n";
        let keymap = with_overrides(built_in(), "keys.toml", text).unwrap();
        let key = |text: &str| Key::parse(text).unwrap();
        assert_eq!(keymap.lookup(&PANE, key("N")), Some(&KeyTarget::Action(Action::StepCycle)));
        assert_eq!(keymap.lookup(&PANE, key("n")), None);
        assert_eq!(keymap.lookup(&PANE[1..], key("n")), Some(&KeyTarget::Action(Action::StepCycle)));
    }

    #[test]
    fn any_command_line_can_be_bound() {
        let keymap = with_overrides(built_in(), "keys.toml", "[[global]]\non = 'n'\nrun = ':next failure'\n");
        let command = KeyTarget::Command("next failure".to_owned());
        assert_eq!(keymap.unwrap().lookup(&PANE, Key::parse("n").unwrap()), Some(&command));
        assert_eq!(
            errors("[[overlay]]\non = 'n'\nrun = 'next failure'\n"),
            ["keys.toml:3:7: \"next failure\" has no effect in overlay; it can be bound in global"]
        );
    }

    #[test]
    fn errors_include_line_and_column() {
        assert_eq!(
            errors("[[list]]\non = \"j\"\nrun = \"select-nxt\"\n"),
            ["keys.toml:3:7: unknown command \"select-nxt\"; did you mean \"select-next\"?"]
        );
        assert_eq!(
            errors("[[lists]]\non = \"j\"\nrun = \"select-next\"\n"),
            ["keys.toml:1:3: unknown context \"lists\"; did you mean \"list\"?"]
        );
        assert_eq!(
            errors("[[list]]\non = \"entr\"\nrun = \"open\"\n"),
            ["keys.toml:2:6: unknown key \"entr\"; did you mean \"enter\"?"]
        );
        assert_eq!(
            errors("[[list]]\non = \"j\"\nrun = \"close\"\n"),
            ["keys.toml:3:7: \"close\" has no effect in list; it can be bound in overlay, plan-prompt"]
        );
        assert_eq!(
            errors("[[list]]\non = 'g'\nrun = 'open'\n[[list]]\non = 'g g'\nrun = 'open'\n"),
            ["keys.toml:5:6: \"g g\" is a key sequence; bind a single key"]
        );
        assert_eq!(
            errors("[[list]]\non = 'g'\nrun = 'open'\n[[list]]\non = 'g'\nrun = 'open'\n"),
            ["keys.toml:5:6: \"g\" is already bound in line 2"]
        );
        assert_eq!(errors("[list]\non = 'g'\n").len(), 1);
        assert_eq!(errors("[[list]\n").len(), 1, "broken TOML is one error");
    }
}
