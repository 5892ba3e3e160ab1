//! Parses keymaps from TOML.
//!
//! Unlike a theme, an invalid keymap is rejected: a key that does something other than what the user
//! configured is worse than an error. Every error has a line and column and suggests the closest valid name.

use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::key::{chord_to_string, parse_chord};
use super::{Binding, Keymap};
use crate::action::{Action, Context};
use crate::file_error::{FileError, position};
use crate::suggest::nearest;

const DEFAULT: &str = include_str!("default.toml");
const VIM: &str = include_str!("vim.toml");
const ARROWS: &str = include_str!("arrows.toml");

/// A built-in set of key bindings.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Preset {
    /// Both letter and arrow keys.
    #[default]
    Default,
    /// Additional vim keys for windows, jumps and half-page scrolling.
    Vim,
    /// Navigation without letter keys: arrows, page keys and function keys.
    Arrows,
}

impl Preset {
    /// All presets.
    pub const ALL: [Self; 3] = [Self::Default, Self::Vim, Self::Arrows];

    /// Returns the preset's name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Default => "default",
            Self::Vim => "vim",
            Self::Arrows => "arrows",
        }
    }

    /// Parses a preset name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|preset| preset.as_str() == name)
    }

    /// Returns the TOML that overrides the built-in bindings, if any.
    const fn text(self) -> Option<&'static str> {
        match self {
            Self::Default => None,
            Self::Vim => Some(VIM),
            Self::Arrows => Some(ARROWS),
        }
    }
}

/// The sources of a keymap: a preset and the files that override it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeymapSource {
    /// The preset's name. Empty means the default preset.
    pub preset: String,
    /// File names and contents. Later files override earlier ones.
    pub files: Vec<(String, String)>,
}

impl KeymapSource {
    /// Builds the keymap. An unknown preset falls back to the default.
    ///
    /// # Errors
    /// Returns the errors of the first invalid file.
    pub fn read(&self) -> Result<Keymap, Vec<FileError>> {
        let mut keymap = preset(Preset::parse(&self.preset).unwrap_or_default());
        for (file, text) in &self.files {
            keymap = with_overrides(keymap, file, text)?;
        }
        Ok(keymap)
    }
}

/// Returns the built-in keymap.
pub fn built_in() -> Keymap {
    // A test checks that the file parses without errors.
    let bindings = Reader { file: "default.toml", text: DEFAULT, errors: Vec::new() }.read();
    Keymap { bindings: Arc::new(bindings.into_iter().map(|(binding, _)| binding).collect()) }
}

/// Returns the keymap of a preset. A test checks that every preset parses without errors.
pub fn preset(preset: Preset) -> Keymap {
    let mut keymap = built_in();
    if let Some(text) = preset.text() {
        let bindings = Reader { file: preset.as_str(), text, errors: Vec::new() }.read();
        merge_bindings(&mut keymap, bindings);
    }
    keymap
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
        |old: &Binding| bindings.iter().any(|(new, _)| new.context == Context::Global && overlaps(old, new));
    Arc::make_mut(&mut keymap.bindings).retain(|old| old.context != Context::Stepper || !is_taken(old));
    merge_bindings(&mut keymap, bindings);
    Ok(keymap)
}

fn merge_bindings(keymap: &mut Keymap, bindings: Vec<(Binding, Range<usize>)>) {
    let all = Arc::make_mut(&mut keymap.bindings);
    for (binding, _) in bindings.into_iter().rev() {
        // Remove bindings that the new one makes unreachable.
        all.retain(|old| old.context != binding.context || !overlaps(old, &binding));
        // Hints show the first key of an action, which should be the one from the override.
        let first = all.iter().position(|old| old.action == binding.action);
        all.insert(first.unwrap_or(all.len()), binding);
    }
}

/// Returns whether one chord is a prefix of the other, which makes them ambiguous.
fn overlaps(a: &Binding, b: &Binding) -> bool {
    a.keys.starts_with(&b.keys) || b.keys.starts_with(&a.keys)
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
        let mut keys = None;
        let mut action = None;
        let mut description = None;
        for (key, value) in table {
            let Some(text) = value.get_ref().as_str() else {
                return self
                    .fail(value.span(), format!("expected a string, found {}", value.get_ref().type_str()));
            };
            match key.get_ref().as_ref() {
                "on" => match parse_chord(text) {
                    Ok(chord) => keys = Some((chord, value.span())),
                    Err(error) => return self.fail(value.span(), error.to_string()),
                },
                "run" => action = Some(self.read_action(context, text, value.span())?),
                "desc" => description = Some(text.to_owned()),
                other => {
                    let hint = nearest(other, ["on", "run", "desc"]);
                    return self.fail(key.span(), format!("unknown key {other:?}{hint}"));
                }
            }
        }
        match (keys, action) {
            (Some((keys, span)), Some(action)) => {
                Some((Binding { context, keys, action, description }, span))
            }
            (None, _) => self.fail(entry.span(), "missing field \"on\" (the key to bind)".to_owned()),
            (_, None) => self.fail(entry.span(), "missing field \"run\" (the action to run)".to_owned()),
        }
    }

    /// Parses an action name. Returns `Some(None)` for `none`, and `None` after an error.
    fn read_action(&mut self, context: Context, name: &str, span: Range<usize>) -> Option<Option<Action>> {
        if name == "none" {
            return Some(None);
        }
        let Some(action) = Action::parse(name) else {
            let hint = nearest(name, Action::TABLE.iter().map(|info| info.name));
            return self.fail(span, format!("unknown action {name:?}{hint}"));
        };
        if !can_be_bound(action, context) {
            let valid_contexts: Vec<_> =
                action.info().contexts.iter().map(|context| context.as_str()).collect();
            return self.fail(
                span,
                format!(
                    "{name:?} has no effect in {context}; it can be bound in {}",
                    valid_contexts.join(", ")
                ),
            );
        }
        Some(Some(action))
    }

    /// Reports ambiguous bindings within one context of one file.
    fn check_conflicts(&mut self, bindings: &[(Binding, Range<usize>)]) {
        for (index, (binding, span)) in bindings.iter().enumerate() {
            let before = &bindings[..index];
            let other =
                before.iter().find(|(old, _)| old.context == binding.context && overlaps(old, binding));
            if let Some((old, old_span)) = other {
                let (line, _) = position(self.text, old_span);
                let message = format!(
                    "{:?} conflicts with {:?} in line {line}",
                    chord_to_string(&binding.keys),
                    chord_to_string(&old.keys)
                );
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

/// Returns whether the action has an effect in the context. Global actions can also be bound in a single
/// pane.
fn can_be_bound(action: Action, context: Context) -> bool {
    let contexts = action.info().contexts;
    let is_pane = !matches!(context, Context::Overlay | Context::Confirm | Context::TextInput);
    let is_wide =
        contexts.iter().any(|context| matches!(context, Context::Global | Context::Stepper | Context::List));
    contexts.contains(&context) || (is_pane && is_wide)
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a keymap that cannot be read is a failure of the test")]
mod tests {
    use super::super::Lookup;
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
    fn presets_are_valid_and_bind_every_action() {
        for name in Preset::ALL {
            let mut reader =
                Reader { file: name.as_str(), text: name.text().unwrap_or_default(), errors: Vec::new() };
            let bindings = reader.read();
            reader.check_conflicts(&bindings);
            assert_eq!(reader.errors, []);
            let keymap = preset(name);
            for info in Action::TABLE.iter().filter(|info| !info.is_palette_only) {
                let is_bound = keymap.bindings().iter().any(|binding| binding.action == Some(info.action));
                assert!(is_bound, "{}: {} has no key", name.as_str(), info.name);
            }
        }
    }

    #[test]
    fn arrows_preset_uses_no_letters_for_navigation() {
        use Action as A;
        let moves =
            [A::SelectNext, A::SelectPrevious, A::SelectFirst, A::SelectLast, A::ScrollLeft, A::ScrollRight];
        let keymap = preset(Preset::Arrows);
        for action in moves {
            let keys: Vec<String> = keymap.keys_for(action, &PANE).collect();
            assert!(!keys.is_empty(), "{action:?}");
            assert!(keys.iter().all(|key| key.len() > 1 && !key.contains(' ')), "{action:?}: {keys:?}");
        }
    }

    #[test]
    fn user_bindings_override_defaults_and_none_unbinds() {
        let text = "[[stepper]]\non = 'N'\nrun = 'step-cycle'\n[[queues]]\non = 'n'\nrun = 'none'\n";
        let keymap = with_overrides(built_in(), "keys.toml", text).unwrap();
        let key = |text: &str| parse_chord(text).unwrap();
        assert_eq!(keymap.lookup(&PANE, &key("N")), Lookup::Action(Action::StepCycle));
        assert_eq!(keymap.lookup(&PANE, &key("n")), Lookup::Nothing);
        assert_eq!(keymap.lookup(&PANE[1..], &key("n")), Lookup::Action(Action::StepCycle));
    }

    #[test]
    fn binding_a_chord_prefix_replaces_the_chord() {
        let keymap =
            with_overrides(built_in(), "keys.toml", "[[list]]\non = 'g'\nrun = 'select-first'\n").unwrap();
        let key = |text: &str| parse_chord(text).unwrap();
        assert_eq!(keymap.lookup(&PANE, &key("g")), Lookup::Action(Action::SelectFirst));
        assert!(keymap.keys_for(Action::SelectLast, &PANE).all(|keys| keys != "g e"));
    }

    #[test]
    fn errors_include_line_and_column() {
        assert_eq!(
            errors("[[list]]\non = \"j\"\nrun = \"select-nxt\"\n"),
            ["keys.toml:3:7: unknown action \"select-nxt\"; did you mean \"select-next\"?"]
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
            ["keys.toml:3:7: \"close\" has no effect in list; it can be bound in overlay"]
        );
        assert_eq!(
            errors("[[list]]\non = 'g'\nrun = 'open'\n[[list]]\non = 'g g'\nrun = 'open'\n"),
            ["keys.toml:5:6: \"g g\" conflicts with \"g\" in line 2"]
        );
        assert_eq!(errors("[list]\non = 'g'\n").len(), 1);
        assert_eq!(errors("[[list]\n").len(), 1, "broken TOML is one error");
    }
}
