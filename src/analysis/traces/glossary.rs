//! The glossary: a two-sentence definition of each term, with a reference to the documentation.
//!
//! It covers plugins, extension points, the other steps of a scheduling cycle, status codes, queues, the main
//! fields and the scheduler's internals. The definitions are general. The other modules of [`explain`](crate::traces) describe
//! specific cycles. References are page titles on kubernetes.io/docs or KEP numbers in
//! kubernetes/enhancements.

use std::sync::LazyLock;

use schedscope_scheduler::config::plugin_names;
use schedscope_scheduler::framework::About;
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::plugins::registry::in_tree_explainers;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::{OutOfTreePlugin, View};

/// The category of a glossary term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TermKind {
    /// An in-tree plugin of kube-scheduler.
    Plugin,
    /// An out-of-tree plugin.
    OutOfTreePlugin,
    /// An extension point of the Scheduling Framework.
    ExtensionPoint,
    /// A method of a plugin that is not an extension point of its own.
    Method,
    /// A step of the scheduler that calls no plugin.
    Step,
    /// A plugin status code.
    Code,
    /// A queue or other set of waiting pods.
    Queue,
    /// A field of an object, or a value that the scheduler maintains.
    Field,
    /// A component or a mechanism of the scheduler.
    Concept,
}

impl TermKind {
    const ALL: [Self; 9] = [
        Self::Plugin,
        Self::OutOfTreePlugin,
        Self::ExtensionPoint,
        Self::Method,
        Self::Step,
        Self::Code,
        Self::Queue,
        Self::Field,
        Self::Concept,
    ];

    /// Returns a short label, such as `plugin`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Plugin => "plugin",
            Self::OutOfTreePlugin => "out-of-tree plugin",
            Self::ExtensionPoint => "extension point",
            Self::Method => "plugin method",
            Self::Step => "step",
            Self::Code => "status code",
            Self::Queue => "queue",
            Self::Field => "field",
            Self::Concept => "concept",
        }
    }
}

/// A term and its definition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GlossaryEntry {
    /// The term, as spelled in Kubernetes.
    pub term: &'static str,
    /// Other terms that the definition covers, separated by ` | `.
    synonyms: &'static str,
    /// The term's category.
    pub kind: TermKind,
    /// The corresponding type or function in kube-scheduler. Empty for a plugin that describes itself.
    pub upstream: &'static str,
    /// The definition, in two sentences.
    pub text: &'static str,
    /// References for further reading.
    pub see: &'static str,
}

impl GlossaryEntry {
    const fn of_plugin(term: &'static str, kind: TermKind, about: &About) -> Self {
        Self { term, synonyms: "", kind, upstream: "", text: about.text, see: about.see }
    }

    /// Returns the term and its synonyms.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        std::iter::once(self.term).chain(self.synonyms.split_terminator(" | "))
    }

    /// Returns the definition, and the upstream name and the references as a second paragraph.
    pub fn body(&self) -> String {
        if self.see.is_empty() {
            return self.text.to_owned();
        }
        let is_complete = self.kind == TermKind::OutOfTreePlugin || self.see.starts_with("KEP-");
        let site = if is_complete { "" } else { "kubernetes.io/docs: " };
        let upstream = if self.upstream.is_empty() {
            String::new()
        } else {
            format!("In kube-scheduler: {}\n", self.upstream)
        };
        format!("{}\n\n{upstream}More: {site}{}", self.text, self.see)
    }
}

/// All built-in entries, grouped by category.
pub static ENTRIES: LazyLock<Vec<GlossaryEntry>> = LazyLock::new(|| {
    let plugins = in_tree_explainers().iter();
    let plugins =
        plugins.map(|plugin| GlossaryEntry::of_plugin(plugin.name(), TermKind::Plugin, &plugin.about()));
    plugins.chain(parse(GLOSSARY)).collect()
});

/// Returns the description of an in-tree plugin or a plugin of the session, which is empty if there is none.
pub(super) fn about(view: &View, plugin: &str) -> About {
    match view.out_of_tree_plugins.iter().find(|custom| custom.name == plugin) {
        Some(custom) => custom.about.unwrap_or_default(),
        None => in_tree_explainers().about(plugin),
    }
}

/// Looks up a term or a synonym, ignoring case, spaces, punctuation and a plural s.
pub fn entry(term: &str) -> Option<&'static GlossaryEntry> {
    // The columns of several extenders are numbered.
    let is_extender = term.trim_end_matches(char::is_numeric) == EXTENDER_NAME;
    let key = folded(if is_extender { EXTENDER_NAME } else { term });
    let find = |key: &str| ENTRIES.iter().find(|entry| entry.names().any(|name| folded(name) == key));
    // Some terms differ only in case, such as the status code Unschedulable and the queue.
    let exact = ENTRIES.iter().find(|entry| entry.term == term);
    exact.or_else(|| find(&key)).or_else(|| find(key.strip_suffix('s')?))
}

/// Builds the entry for an out-of-tree plugin from its own description.
fn out_of_tree_entry(plugin: &OutOfTreePlugin) -> GlossaryEntry {
    const NO_TEXT: &str =
        "An out-of-tree plugin that provides no description. See the plugin's own documentation.";
    let about = plugin.about.unwrap_or_else(|| About { text: NO_TEXT, ..About::default() });
    GlossaryEntry::of_plugin(plugin.name, TermKind::OutOfTreePlugin, &about)
}

/// Returns the entries for a session's out-of-tree plugins, followed by all built-in entries.
pub fn session_entries(view: &View) -> impl Iterator<Item = GlossaryEntry> {
    view.out_of_tree_plugins.iter().map(out_of_tree_entry).chain(ENTRIES.iter().copied())
}

/// Looks up a term, including the session's out-of-tree plugins. Ignores case, spaces and punctuation.
pub fn entry_of(view: &View, term: &str) -> Option<GlossaryEntry> {
    let key = folded(term);
    let custom = view.out_of_tree_plugins.iter().find(|plugin| folded(plugin.name) == key);
    custom.map(out_of_tree_entry).or_else(|| entry(term).copied())
}

/// Returns whether an in-tree plugin or a plugin of the session has exactly this name.
pub fn is_plugin(view: &View, name: &str) -> bool {
    plugin_names::is_in_tree(name) || view.out_of_tree_plugins.iter().any(|plugin| plugin.name == name)
}

/// Returns the most informative phase for a plugin: Filter or Score, or else the first phase in which it
/// runs.
pub fn first_phase(view: &View, plugin: &str) -> Phase {
    if let Some(custom) = view.out_of_tree_plugins.iter().find(|custom| custom.name == plugin) {
        return if custom.scores && !custom.filters { Phase::Score } else { Phase::Filter };
    }
    let is_at = |phase: &Phase| plugin_names::in_tree_points(plugin).any(|it| it.as_str() == phase.as_str());
    [Phase::Filter, Phase::Score].into_iter().chain(Phase::ALL).find(is_at).unwrap_or(Phase::Filter)
}

/// Returns only the letters and digits of `term`, in lowercase.
fn folded(term: &str) -> String {
    term.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// The entries other than those of implemented plugins: paragraphs under the label of their kind.
const GLOSSARY: &str = include_str!("glossary.txt");

fn parse(glossary: &'static str) -> impl Iterator<Item = GlossaryEntry> {
    let mut kind = TermKind::Plugin;
    glossary.split("\n\n").filter_map(move |paragraph| {
        let lines: Vec<&str> = paragraph.lines().collect();
        let [names, upstream, text, see] = lines[..] else {
            let label = paragraph.trim_matches(['[', ']']);
            kind = TermKind::ALL.into_iter().find(|kind| kind.as_str() == label)?;
            return None;
        };
        let (term, synonyms) = names.split_once(" | ").unwrap_or((names, ""));
        Some(GlossaryEntry { term, synonyms, kind, upstream, text, see })
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use schedscope_scheduler::config::ExtensionPoint;
    use schedscope_scheduler::framework::Code;

    fn kind_of(term: &str) -> Option<TermKind> {
        entry(term).map(|entry| entry.kind)
    }

    #[test]
    fn every_plugin_of_kube_scheduler_is_explained() {
        for name in plugin_names::ALL {
            assert_eq!(kind_of(name), Some(TermKind::Plugin), "{name}");
        }
    }

    #[test]
    fn every_extension_point_phase_and_code_is_explained() {
        for point in ExtensionPoint::ALL {
            assert_eq!(kind_of(point.as_str()), Some(TermKind::ExtensionPoint), "{}", point.as_str());
        }
        for phase in Phase::ALL {
            assert!(entry(phase.as_str()).is_some(), "{phase}");
        }
        use Code::{Error, Pending, Skip, Success, Unschedulable, UnschedulableAndUnresolvable, Wait};
        for code in [Success, Error, Unschedulable, UnschedulableAndUnresolvable, Wait, Skip, Pending] {
            assert!(ENTRIES.iter().any(|entry| entry.kind == TermKind::Code && entry.term == code.as_str()));
        }
    }

    #[test]
    fn every_queue_is_explained() {
        for queue in ["activeQ", "backoffQ", "waiting", "binding", "in-flight"] {
            assert_eq!(kind_of(queue), Some(TermKind::Queue), "{queue}");
        }
        assert!(ENTRIES.iter().any(|entry| entry.kind == TermKind::Queue && entry.term == "unschedulable"));
    }

    #[test]
    fn every_paragraph_of_the_file_is_a_label_or_an_entry() {
        let paragraphs = GLOSSARY.split("\n\n").skip(1);
        let (labels, entries): (Vec<&str>, Vec<&str>) = paragraphs.partition(|it| it.starts_with('['));
        assert_eq!(parse(GLOSSARY).count(), entries.len());
        assert_eq!(parse(GLOSSARY).map(|entry| entry.kind).collect::<BTreeSet<_>>().len(), labels.len());
    }

    #[test]
    fn every_entry_has_two_sentences_and_a_reference() {
        for entry in ENTRIES.iter() {
            let n_ends = entry.text.matches(". ").count() + usize::from(entry.text.ends_with('.'));
            assert_eq!(n_ends, 2, "{}: {}", entry.term, entry.text);
            assert!(!entry.text.contains("  ") && !entry.see.contains("  "), "{}", entry.term);
            assert!(entry.see.contains(" / ") || entry.see.contains("KEP-"), "{}: {}", entry.term, entry.see);
        }
    }

    #[test]
    fn terms_are_unique_except_for_two_pairs_that_differ_in_case() {
        let mut seen = BTreeSet::new();
        let twice: Vec<&str> =
            ENTRIES.iter().flat_map(GlossaryEntry::names).filter(|name| !seen.insert(folded(name))).collect();
        assert_eq!(twice, ["unschedulable", "schedulingGates"]);
        for term in ["unschedulable", "Unschedulable", "schedulingGates", "SchedulingGates"] {
            assert_eq!(entry(term).map(|entry| entry.term), Some(term));
        }
    }

    #[test]
    fn out_of_tree_plugin_provides_its_own_entry() {
        let about = About { text: "It likes even names. It is an example.", ..About::default() };
        let plugin = |name, about| OutOfTreePlugin { name, about, filters: false, scores: true };
        let view = View {
            out_of_tree_plugins: [plugin("EvenNames", Some(about)), plugin("Silent", None)].into(),
            ..View::default()
        };
        let entry = entry_of(&view, "even-names").map(|entry| (entry.kind, entry.body()));
        assert_eq!(entry, Some((TermKind::OutOfTreePlugin, about.text.to_owned())));
        assert!(
            entry_of(&view, "Silent").is_some_and(|entry| entry.text.contains("provides no description"))
        );
        assert_eq!(entry_of(&View::default(), "EvenNames"), None);
        assert!(is_plugin(&view, "EvenNames") && !is_plugin(&View::default(), "EvenNames"));
        assert_eq!(first_phase(&view, "EvenNames"), Phase::Score);
        assert_eq!(first_phase(&view, "NodeResourcesFit"), Phase::Filter);
    }

    #[test]
    fn lookup_ignores_case_and_punctuation() {
        assert_eq!(entry("node-resources-fit").map(|entry| entry.term), Some("NodeResourcesFit"));
        assert_eq!(entry("QUEUEING HINT").map(|entry| entry.term), Some("queueing hint"));
        assert!(entry("bananas").is_none());
    }
}
