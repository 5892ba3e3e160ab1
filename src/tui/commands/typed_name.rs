//! How closely a word that the user has typed fits the name of an object.

use crate::widgets::glyphs::{ASCII, UNICODE};

const SEPARATORS: [char; 3] = ['-', '.', '_'];

/// The ways in which a word can stand for a name, the closest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fit {
    /// The whole name, with or without its namespace.
    Exact,
    /// The name as a screen shortens it, with this many cuts inside a word.
    Shortened(usize),
    /// One or more whole words of the name.
    Words,
    /// Any other part.
    Part,
}

/// `[NAMESPACE/]NAME`, either of which can be partial or shortened.
pub(super) struct TypedName<'a> {
    namespace: Option<Pattern<'a>>,
    name: Pattern<'a>,
}

impl<'a> TypedName<'a> {
    pub fn new(text: &'a str) -> Self {
        match text.split_once('/') {
            Some((namespace, name)) => {
                Self { namespace: Some(Pattern::new(namespace)), name: Pattern::new(name) }
            }
            None => Self { namespace: None, name: Pattern::new(text) },
        }
    }

    pub fn is_shortened(&self) -> bool {
        self.namespace.iter().chain([&self.name]).any(|pattern| pattern.pieces.len() > 1)
    }

    /// Returns the characters that a fitting name has, in any order.
    pub fn letters(&self) -> String {
        self.name.pieces.concat()
    }

    /// `namespace` is empty for an object that has none.
    pub fn fit(&self, namespace: &str, name: &str) -> Option<Fit> {
        let of_name = self.name.fit(name)?;
        let Some(pattern) = &self.namespace else { return Some(of_name) };
        if namespace.is_empty() {
            return None;
        }

        // A namespace that is written out is meant as it stands: `shop/web` is never `shop-staging/web`.
        Some(match (pattern.fit(namespace)?, of_name) {
            (Fit::Words | Fit::Part, _) => return None,
            (Fit::Shortened(before), Fit::Shortened(after)) => Fit::Shortened(before + after),
            (of_namespace, _) => of_namespace.max(of_name),
        })
    }
}

/// The texts between the ellipses of a word.
struct Pattern<'a> {
    pieces: Vec<&'a str>,
}

impl<'a> Pattern<'a> {
    fn new(text: &'a str) -> Self {
        let pieces = text.split(UNICODE.ellipsis).flat_map(|piece| piece.split(ASCII.ellipsis));
        Self { pieces: pieces.collect() }
    }

    fn fit(&self, name: &str) -> Option<Fit> {
        match self.pieces[..] {
            [whole] if whole == name => Some(Fit::Exact),
            [""] => None,
            [part] => {
                // `node-1` must not stand for `node-10`.
                let ends = name.match_indices(part).map(|(start, _)| [start, start + part.len()]);
                let ends = ends.filter(|[_, end]| !is_within_number(name, *end));
                ends.map(
                    |ends| {
                        if ends.iter().any(|at| is_within_word(name, *at)) { Fit::Part } else { Fit::Words }
                    },
                )
                .min()
            }
            _ => {
                let unanchored =
                    || n_cuts(&[&[""], &self.pieces[..], &[""]].concat(), name).map(|_| Fit::Part);
                n_cuts(&self.pieces, name).map(Fit::Shortened).or_else(unanchored)
            }
        }
    }
}

/// Returns the fewest cuts inside a word with which the pieces make up a name, from its start to its end.
fn n_cuts(pieces: &[&str], name: &str) -> Option<usize> {
    let [first, middle @ .., last] = pieces else { return None };
    if !name.starts_with(first) || !name.ends_with(last) {
        return None;
    }
    let cut = |at: usize| usize::from(is_within_word(name, at));
    let fewest_before = |ways: &[(usize, usize)], start: usize| {
        ways.iter().filter(|(end, _)| *end <= start).map(|(_, n_cuts)| n_cuts + cut(start)).min()
    };

    // Where the pieces so far can end, each with the cuts on the way there.
    let mut ways = vec![(first.len(), cut(first.len()))];
    for piece in middle.iter().filter(|piece| !piece.is_empty()) {
        let places = name.match_indices(piece).map(|(start, _)| (start, start + piece.len()));
        ways =
            places.filter_map(|(start, end)| Some((end, fewest_before(&ways, start)? + cut(end)))).collect();
    }
    fewest_before(&ways, name.len() - last.len())
}

fn neighbors(name: &str, at: usize) -> Option<[char; 2]> {
    let (before, after) = name.split_at_checked(at)?;
    Some([before.chars().next_back()?, after.chars().next()?])
}

fn is_within_word(name: &str, at: usize) -> bool {
    neighbors(name, at).is_some_and(|both| !both.iter().any(|it| SEPARATORS.contains(it)))
}

fn is_within_number(name: &str, at: usize) -> bool {
    neighbors(name, at).is_some_and(|both| both.iter().all(char::is_ascii_digit))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_fits_a_name_as_a_whole_shortened_or_in_part() {
        for (typed, expected) in [
            ("checkout-api-10-x2k9p", Some(Fit::Exact)),
            ("payments/checkout-api-10-x2k9p", Some(Fit::Exact)),
            ("…/checkout…x2k9p", Some(Fit::Shortened(0))),
            ("payme~/check~x2k9p", Some(Fit::Shortened(2))),
            ("payments/api-10", Some(Fit::Words)),
            ("api…x2k9p", Some(Fit::Part)),
            ("k9p", Some(Fit::Part)),
            ("api-1", None),
            ("pay/checkout-api-10-x2k9p", None),
            ("payments", None),
            ("payments/", None),
            ("x2k9p…checkout", None),
        ] {
            assert_eq!(TypedName::new(typed).fit("payments", "checkout-api-10-x2k9p"), expected, "{typed}");
        }
    }
}
