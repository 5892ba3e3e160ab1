//! The search behind `?` and `:help`: keys, commands, symbols, breakpoint conditions and the glossary.

mod keywords;
mod legend;
pub(crate) mod terms;

use schedscope_analysis::traces::glossary;
use schedscope_analysis::traces::glossary::GlossaryEntry;
use schedscope_scheduler::view::View;

use crate::action::Action;
use crate::commands::COMMANDS;
use crate::keymap::{Binding, KeyTarget, Keymap};
use crate::panes::names;
use crate::suggest::nearest;
use crate::widgets::glyphs::Glyphs;

/// Words of a query that any sentence might have.
const STOP_WORDS: [&str; 16] =
    ["a", "an", "the", "to", "of", "in", "on", "is", "it", "i", "do", "does", "how", "what", "my", "for"];

/// A key, command or symbol with its description.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    /// What the user presses, types or sees.
    pub(crate) name: String,
    pub(crate) description: String,
    /// Further words by which the entry is found.
    keywords: &'static str,
}

impl Entry {
    pub(crate) fn new(name: impl Into<String>, description: impl Into<String>) -> Self {
        Self { name: name.into(), description: description.into(), keywords: "" }
    }

    fn of_command(name: String, line: &str, description: &str) -> Self {
        Self { keywords: keywords::of(line), ..Self::new(name, description) }
    }
}

/// A part of the results. No text is sanitized.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    /// Entries under a title.
    Entries(&'static str, Vec<Entry>),
    /// A term and its definition.
    Definition(String, String),
}

/// Everything that can be found, other than the glossary.
#[derive(Clone, Debug)]
pub(crate) struct HelpIndex {
    sections: Vec<(&'static str, Vec<Entry>)>,
}

impl HelpIndex {
    pub(crate) fn new(keymap: &Keymap, glyphs: &Glyphs) -> Self {
        let sections = vec![
            ("KEYS", keys(keymap.bindings())),
            ("COMMANDS", commands(keymap)),
            ("RULES", crate::commands::RULE_EXAMPLES.map(|(line, effect)| Entry::new(line, effect)).into()),
            ("SYMBOLS", legend::symbols(glyphs)),
            ("COLUMNS", legend::columns()),
            ("CONDITIONS", legend::conditions()),
        ];
        Self { sections }
    }

    /// Adds commands of the front end.
    pub(crate) fn with_commands(mut self, title: &'static str, commands: Vec<Entry>) -> Self {
        self.sections.insert(0, (title, commands));
        self
    }

    /// Returns what contains all words of the query, or else what contains most of them. The definition of a term that is
    /// the query comes first. An empty query finds all commands.
    pub(crate) fn search(&self, query: &str, view: &View) -> Vec<Section> {
        let query = query.trim();
        let words = Words::new(query);
        let of_entry = |it: &Entry| words.count_in(&[&it.name, &it.description, it.keywords]);
        let of_names = |it: &GlossaryEntry| words.count_in(&it.names().collect::<Vec<_>>());
        let of_term = |it: &GlossaryEntry| words.count_in(&it.names().chain([it.text]).collect::<Vec<_>>());

        let terms: Vec<GlossaryEntry> = glossary::session_entries(view).collect();
        let entries = self.sections.iter().flat_map(|(_, entries)| entries);
        let most = entries.map(of_entry).chain(terms.iter().map(of_term)).max().unwrap_or(0).max(1);

        let by_abbreviation = || terms.iter().copied().find(|it| names::is_short_for(query, it.term));
        let exact = glossary::entry_of(view, query).or_else(by_abbreviation);
        let mut found = Vec::from_iter(exact.as_ref().map(definition));

        for (title, entries) in &self.sections {
            let is_named =
                title.eq_ignore_ascii_case(query) || query.is_empty() && title.ends_with("COMMANDS");
            let entries: Vec<Entry> =
                entries.iter().filter(|it| is_named || of_entry(it) == most).cloned().collect();
            found.extend((!entries.is_empty()).then_some(Section::Entries(title, entries)));
        }

        let others = terms.iter().filter(|it| Some(**it) != exact && of_term(it) == most);
        let (named, mentioning): (Vec<_>, Vec<_>) = others.partition(|it| of_names(it) == most);
        found.extend(named.into_iter().map(definition));

        // A common word occurs in dozens of definitions, which would bury what was found by its name.
        if exact.is_none() {
            found.extend(mentioning.into_iter().map(definition));
        } else if !mentioning.is_empty() {
            let names: Vec<&str> = mentioning.iter().map(|it| it.term).collect();
            found.push(Section::Definition("SEE ALSO".to_owned(), names.join(", ")));
        }
        found
    }
}

/// Returns the usage of the command that the help has under a word, such as `mark --note TEXT` for `note`.
pub(crate) fn command_for(word: &str) -> Option<String> {
    let has_word =
        |text: &str| text.split(|c: char| !c.is_alphanumeric()).any(|it| it.eq_ignore_ascii_case(word));
    if STOP_WORDS.contains(&word) {
        return None;
    }

    let by_argument = COMMANDS.iter().find_map(|info| {
        // Placeholders are in upper case.
        let form = info
            .arguments
            .trim_matches(['[', ']'])
            .split(" | ")
            .find(|it| has_word(it) && it.contains(word))?;
        Some(format!("{} {form}", info.name))
    });
    let by_keyword = || keywords::commands_with(word).next().map(str::to_owned);
    let by_description =
        || COMMANDS.iter().find(|info| has_word(info.description)).map(|it| it.name.to_owned());
    by_keyword().or(by_argument).or_else(by_description)
}

/// Returns the message for a query that finds nothing.
pub(crate) fn no_match(query: &str, view: &View) -> String {
    let terms = glossary::session_entries(view).flat_map(|entry| entry.names());
    let hint = nearest(query, terms.chain(COMMANDS.iter().map(|info| info.name)));
    format!("No matching key, command or term{}", if hint.is_empty() { "." } else { &hint })
}

fn definition(entry: &GlossaryEntry) -> Section {
    Section::Definition(format!("{}: {}", entry.term, entry.kind.as_str()), entry.body())
}

/// Returns an entry for each bound action and command line.
pub(crate) fn keys<'a>(bindings: impl IntoIterator<Item = &'a Binding>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for binding in bindings {
        let (line, description) = match &binding.target {
            Some(KeyTarget::Action(action)) if action.is_runnable() => {
                (action.name(), action.info().description.to_owned())
            }
            Some(KeyTarget::Command(line)) => (line.as_str(), format!(":{line}")),
            _ => continue,
        };

        let key = binding.key.to_string();
        let description = binding.description.as_ref().unwrap_or(&description);
        match entries.iter_mut().find(|entry| entry.description == *description) {
            Some(entry) if entry.name.split(' ').any(|other| other == key) => {}
            Some(entry) => entry.name = format!("{} {key}", entry.name),
            None => entries.push(Entry::of_command(key, line, description)),
        }
    }
    entries
}

/// Returns the commands, followed by the actions that have no key.
fn commands(keymap: &Keymap) -> Vec<Entry> {
    let commands = COMMANDS.iter().map(|info| {
        let usage = format!(":{} {}", info.full_name(), info.arguments);
        Entry::of_command(usage.trim_end().to_owned(), info.name, info.description)
    });

    let is_bound = |action| keymap.bindings().iter().any(|binding| binding.action() == Some(action));
    let is_command = |name| COMMANDS.iter().any(|info| info.name == name);
    let actions = Action::TABLE
        .iter()
        .filter(|info| info.action.is_runnable() && !is_bound(info.action) && !is_command(info.name))
        .map(|info| Entry::of_command(format!(":{}", info.name), info.name, info.description));
    commands.chain(actions).collect()
}

/// The words of a query, in lower case and without a plural s.
struct Words(Vec<String>);

impl Words {
    fn new(query: &str) -> Self {
        let query = query.to_lowercase();
        let mut words: Vec<&str> = query.split_whitespace().collect();
        if words.iter().any(|word| !STOP_WORDS.contains(word)) {
            words.retain(|word| !STOP_WORDS.contains(word));
        }

        let singular =
            |word: &str| word.strip_suffix('s').filter(|it| it.len() > 2).unwrap_or(word).to_owned();
        Self(words.into_iter().map(singular).collect())
    }

    /// Returns how many of the words occur in the texts. A word of one or two characters, such as a key, must stand alone.
    fn count_in(&self, texts: &[&str]) -> usize {
        let text = texts.join(" ").to_lowercase();
        let occurs = |word: &&String| {
            if word.chars().count() > 2 {
                text.contains(word.as_str())
            } else {
                text.split(' ').any(|other| other == word.as_str())
            }
        };
        self.0.iter().filter(occurs).count()
    }
}

/// Formats results as lines of text, for a console without a screen.
pub(crate) fn to_text(sections: &[Section]) -> String {
    let mut lines = Vec::new();
    for section in sections {
        match section {
            Section::Entries(_, entries) => lines.extend(
                entries.iter().map(|it| format!("{}: {}.", it.name.trim_start_matches(':'), it.description)),
            ),
            Section::Definition(term, body) => lines.push(format!("{term}\n{}", body.replace("\n\n", "\n"))),
        }
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keymap::load::built_in;
    use crate::widgets::glyphs::UNICODE;

    /// Returns the results that fit on the first screen.
    fn first_results(query: &str) -> String {
        let found = HelpIndex::new(&built_in(), &UNICODE).search(query, &View::default());
        to_text(&found).lines().take(10).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn the_words_that_users_type_find_the_control_or_the_definition() {
        for (query, expected) in [
            ("undo", "U: Undo"),
            ("approve", "a: Allow"),
            ("add pod", "create "),
            ("how do I save the session", "save-last"),
            ("share", "export "),
            ("disable", ":edit config"),
            ("disable plugin", ":edit config"),
            ("GAP", "best total"),
            ("PDB", "PodDisruptionBudget:"),
            ("NoExecute", "evicts"),
            ("anti-affinity", "podAntiAffinity:"),
            ("ScheduleAnyway", "maxSkew:"),
            ("PriorityClass", "priority:"),
            ("limits", "requests:"),
            ("predicates", "Filter:"),
            ("binding cycle", "WaitOnPermit"),
            ("Fit", "NodeResourcesFit:"),
            ("u", "Cordon or uncordon"),
            ("▲", "taint"),
        ] {
            let results = first_results(query);
            assert!(results.contains(expected), "{query}:\n{results}");
        }
    }

    #[test]
    fn a_definition_is_found_by_its_text() {
        assert!(first_results("idempotent").starts_with("Unreserve:"));
    }

    #[test]
    fn an_unknown_word_finds_nothing_and_does_not_hide_a_known_one() {
        assert_eq!(first_results("bananas"), "");
        assert!(first_results("undo bananas").contains("U: Undo"));
    }
}
