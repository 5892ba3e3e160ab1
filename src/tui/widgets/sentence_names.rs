//! Gives the nodes and pods in a sentence the short names that they have in the matrix and in the tables.

use std::borrow::Cow;
use std::cell::RefCell;

use schedscope_api::{NamespacedName, Str};
use schedscope_scheduler::view::View;

use super::glyphs::Glyphs;
use super::short_names::{ShortNames, shorten};
use super::text::clean;

/// The width of the matrix's names on a screen of 120 columns.
const NODE_WIDTH: usize = 24;
/// A name that is hardly longer gains too little.
const LONG_NODE: usize = 28;
const POD_WIDTH: usize = 44;
/// A node is told apart from this many on each side in the order of names, which are the most alike.
const N_NEIGHBORS: usize = 16;

/// An object whose name was shortened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shortened {
    Node(Str),
    Pod(NamespacedName),
}

/// Shortens the names in sentences, and remembers what each stands for.
pub(crate) struct SentenceNames<'a> {
    /// `None` if all names stay whole.
    view: Option<&'a View>,
    glyphs: &'a Glyphs,
    used: RefCell<Vec<(String, Shortened)>>,
}

impl<'a> SentenceNames<'a> {
    pub(crate) const fn new(view: Option<&'a View>, glyphs: &'a Glyphs) -> Self {
        Self { view, glyphs, used: RefCell::new(Vec::new()) }
    }

    /// Returns a text with the short name of each existing node or pod that has a long one.
    pub(crate) fn shorten<'t>(&self, text: &'t str) -> Cow<'t, str> {
        let Some(view) = self.view else { return text.into() };
        let is_separator = |c: char| !c.is_ascii_alphanumeric() && !matches!(c, '-' | '.' | '/');
        let has_long_word = text.split(is_separator).any(|word| word.len() > LONG_NODE);
        // A sentence can quote a command of kubectl, which takes only whole names.
        if !has_long_word || text.contains("kubectl ") {
            return text.into();
        }

        let with_short_name = |piece: &str| {
            let word = piece.trim_end_matches(is_separator).trim_end_matches('.');
            // kubectl's messages have `node/NAME`.
            let (kind, name) = word.split_at(if word.starts_with("node/") { "node/".len() } else { 0 });
            match self.short_name(name, view) {
                Some(short) => format!("{kind}{short}{}", &piece[word.len()..]),
                None => piece.to_owned(),
            }
        };
        text.split_inclusive(is_separator).map(with_short_name).collect::<String>().into()
    }

    fn short_name(&self, word: &str, view: &View) -> Option<String> {
        let (short, object) = match word.split_once('/') {
            Some((namespace, name)) if word.len() > POD_WIDTH => {
                let pod = view.pods.get(&NamespacedName::new(namespace, name))?;
                (shorten(word, POD_WIDTH, self.glyphs), Shortened::Pod(pod.key()))
            }
            None if word.len() > LONG_NODE => {
                let at = view.nodes.binary_search_by(|node| (**node.name()).cmp(word)).ok()?;
                let near = view.nodes.iter().skip(at.saturating_sub(N_NEIGHBORS)).take(2 * N_NEIGHBORS + 1);
                // The two ends show which words all names start with.
                let others = near.chain(view.nodes.first()).chain(view.nodes.last());
                let names = ShortNames::new(others.map(|node| clean(node.name())), NODE_WIDTH);
                (names.text(word, self.glyphs), Shortened::Node(word.into()))
            }
            _ => return None,
        };

        self.used.borrow_mut().push((short.clone(), object));
        Some(short)
    }

    /// Returns the short names that were written, each with its object.
    pub(crate) fn into_used(self) -> Vec<(String, Shortened)> {
        self.used.into_inner()
    }
}
