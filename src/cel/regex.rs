//! Regular expressions with the RE2 syntax, as Go's `regexp` package implements it.
//!
//! The `regex` crate does the matching. Its syntax differs from RE2's in many details, so [`translate`] first rewrites
//! a pattern into a subset that has the same meaning in both.

mod classes;
mod translate;

use regex_syntax::hir::{Class, Hir, HirKind};

use translate::translate;

/// Maximum size of a compiled expression, in bytes.
// DIVERGES: Regular expressions in device selectors have different size and nesting limits than in kube-scheduler,
// and newer Unicode tables. The limits here are this size, which `\pL{400}` exceeds, and 60 or more nested groups.
const SIZE_LIMIT: usize = 16 << 20;

/// A compiled expression.
#[derive(Clone, Debug)]
pub(super) struct Regex(::regex::Regex);

/// An invalid pattern.
// DIVERGES: In device selectors, the error message for an invalid regular expression can differ from
// kube-scheduler's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("error parsing regexp: {reason}: `{excerpt}`")]
pub(super) struct RegexError {
    reason: Reason,
    /// The invalid part of the pattern.
    excerpt: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
enum Reason {
    #[error("invalid character class range")]
    ClassRange,
    #[error("missing closing ]")]
    UnclosedClass,
    #[error("invalid escape sequence")]
    Escape,
    #[error("invalid or unsupported Perl syntax")]
    GroupSyntax,
    #[error("invalid named capture")]
    GroupName,
    #[error("missing closing )")]
    UnclosedGroup,
    #[error("unexpected )")]
    UnopenedGroup,
    #[error("missing argument to repetition operator")]
    NothingToRepeat,
    #[error("invalid nested repetition operator")]
    NestedRepetition,
    #[error("invalid repeat count")]
    RepeatCount,
    #[error("expression too large")]
    TooLarge,
}

impl Reason {
    fn at(self, excerpt: &str) -> RegexError {
        RegexError { reason: self, excerpt: excerpt.to_owned() }
    }
}

impl Regex {
    /// Compiles a pattern.
    pub(super) fn new(pattern: &str) -> Result<Self, RegexError> {
        let compiled = ::regex::RegexBuilder::new(&translate(pattern)?).size_limit(SIZE_LIMIT).build();
        // A translated pattern is valid, so only the limits on size and nesting can reject it.
        compiled.map(Self).map_err(|_| Reason::TooLarge.at(pattern))
    }

    /// Returns the length of a pattern, plus its literal bytes and character ranges with repetitions written out.
    /// Compiling takes time in proportion to this.
    pub(super) fn expanded_size(pattern: &str) -> u64 {
        let parsed = translate(pattern).ok().and_then(|it| regex_syntax::parse(&it).ok());
        parsed.as_ref().map_or(0, expanded_size).saturating_add(pattern.len() as u64)
    }

    pub(super) fn is_match(&self, text: &str) -> bool {
        self.0.is_match(text)
    }

    /// Returns the leftmost match.
    pub(super) fn find<'t>(&self, text: &'t str) -> Option<&'t str> {
        self.0.find(text).map(|found| found.as_str())
    }

    /// Returns all non-overlapping matches.
    pub(super) fn find_all<'t>(&self, text: &'t str) -> impl Iterator<Item = &'t str> {
        self.0.find_iter(text).map(|found| found.as_str())
    }
}

fn expanded_size(expression: &Hir) -> u64 {
    match expression.kind() {
        HirKind::Literal(literal) => literal.0.len() as u64,
        HirKind::Class(Class::Unicode(class)) => class.ranges().len() as u64,
        HirKind::Repetition(it) => {
            expanded_size(&it.sub).saturating_mul(it.max.unwrap_or(it.min).max(1).into())
        }
        other => other.subs().iter().map(expanded_size).fold(1, u64::saturating_add),
    }
}
