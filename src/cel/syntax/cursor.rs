//! The parser's position in the tokens, and the syntax errors for that position.

use super::lexer::{Kind, Token, tokens};
use super::source::{Issue, Source};

/// Iterates over the tokens of an expression. Past the end, every token is [`Kind::Eof`].
pub(super) struct Cursor<'a> {
    source: &'a Source,
    tokens: Vec<Token>,
    position: usize,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(source: &'a Source) -> Self {
        Self { source, tokens: tokens(source), position: 0 }
    }

    fn peek(&self, ahead: usize) -> Token {
        let end = self.source.chars.len();
        self.tokens.get(self.position + ahead).copied().unwrap_or(Token { kind: Kind::Eof, start: end, end })
    }

    /// Returns the kind of the token `ahead` positions after the current one.
    pub(super) fn kind(&self, ahead: usize) -> Kind {
        self.peek(ahead).kind
    }

    pub(super) fn current(&self) -> Token {
        self.peek(0)
    }

    pub(super) fn text(&self, token: Token) -> String {
        self.source.chars.get(token.start..token.end).unwrap_or_default().iter().collect()
    }

    /// Consumes the current token.
    pub(super) fn take(&mut self) -> Token {
        let token = self.current();
        self.position += 1;
        token
    }

    pub(super) fn take_if(&mut self, kind: Kind) -> Option<Token> {
        (self.kind(0) == kind).then(|| self.take())
    }

    /// Checks that the current token is one of `expected`, without consuming it.
    pub(super) fn require(&self, expected: &[Kind]) -> Result<(), Issue> {
        if expected.contains(&self.kind(0)) { Ok(()) } else { Err(self.unexpected(expected)) }
    }

    /// Consumes a token of this kind. The error reports it as missing if the current token is one of
    /// `follow`.
    pub(super) fn expect(&mut self, kind: Kind, follow: &[Kind]) -> Result<Token, Issue> {
        match self.take_if(kind) {
            Some(token) => Ok(token),
            None if self.kind(1) != kind && follow.contains(&self.kind(0)) => {
                Err(self.error(self.current(), &format!("missing {} at {}", kind.name(), self.found())))
            }
            None => Err(self.unexpected(&[kind])),
        }
    }

    /// Returns the error for a current token that is not in `expected`. It is reported as extraneous if the
    /// next one is.
    pub(super) fn unexpected(&self, expected: &[Kind]) -> Issue {
        if expected.contains(&self.kind(1)) {
            return self.extraneous(expected);
        }
        self.error(
            self.current(),
            &format!("mismatched input {} expecting {}", self.found(), names(expected)),
        )
    }

    /// Returns the error that reports the current token as extraneous.
    pub(super) fn extraneous(&self, expected: &[Kind]) -> Issue {
        self.error(
            self.current(),
            &format!("extraneous input {} expecting {}", self.found(), names(expected)),
        )
    }

    /// Returns the error for a next token that cannot follow the current one.
    pub(super) fn invalid_pair(&self) -> Issue {
        let first = self.current();
        let second = self.peek(1);
        let text = quoted(&self.text(Token { end: second.end, ..first }));
        self.error(second, &format!("no viable alternative at input {text}"))
    }

    /// Returns the error for a dot that is not followed by a name. `.true`, `.false` and `.null` have their
    /// own message.
    pub(super) fn invalid_name(&self) -> Issue {
        let next = self.peek(1);
        if next.start > self.current().end || !matches!(next.kind, Kind::True | Kind::False | Kind::Null) {
            return self.invalid_pair();
        }
        self.error(next, &format!("mismatched input {} expecting {}", next.kind.name(), Kind::Ident.name()))
    }

    /// Formats the current token for an error message.
    fn found(&self) -> String {
        match self.kind(0) {
            Kind::Eof => quoted(&Kind::Eof.name()),
            _ => quoted(&self.text(self.current())),
        }
    }

    /// Creates a syntax error at a token. If the token is invalid, the lexical error replaces `message`.
    fn error(&self, at: Token, message: &str) -> Issue {
        let message = match at.kind {
            Kind::Invalid => format!("Syntax error: token recognition error at: '{}'", self.text(at)),
            _ => format!("Syntax error: {message}"),
        };
        Issue { position: Some(at.start), message }
    }
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\n', "\\n").replace('\r', "\\r").replace('\t', "\\t"))
}

/// Lists token kinds: `')'` or `{']', ','}`.
fn names(kinds: &[Kind]) -> String {
    let mut kinds = kinds.to_vec();
    kinds.sort();
    let names: Vec<String> = kinds.into_iter().map(Kind::name).collect();
    match names.as_slice() {
        [only] => only.clone(),
        _ => format!("{{{}}}", names.join(", ")),
    }
}
