//! Splits an expression into tokens. The longest match wins.

use super::source::Source;

/// Kinds of tokens, in the order in which syntax errors list them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Eof,
    Equals,
    NotEquals,
    In,
    Less,
    LessEquals,
    GreaterEquals,
    Greater,
    And,
    Or,
    LeftBracket,
    RightBracket,
    LeftBrace,
    RightBrace,
    LeftParen,
    RightParen,
    Dot,
    Comma,
    Minus,
    Not,
    Question,
    Colon,
    Plus,
    Star,
    Slash,
    Percent,
    True,
    False,
    Null,
    Float,
    Int,
    Uint,
    String,
    Bytes,
    Ident,
    EscapedIdent,
    /// Text that is not a token, up to and including the first character that rules out every token.
    Invalid,
}

/// Symbols, longer ones before their prefixes.
const SYMBOLS: [(&str, Kind); 24] = [
    ("==", Kind::Equals),
    ("!=", Kind::NotEquals),
    ("<=", Kind::LessEquals),
    (">=", Kind::GreaterEquals),
    ("&&", Kind::And),
    ("||", Kind::Or),
    ("<", Kind::Less),
    (">", Kind::Greater),
    ("[", Kind::LeftBracket),
    ("]", Kind::RightBracket),
    ("{", Kind::LeftBrace),
    ("}", Kind::RightBrace),
    ("(", Kind::LeftParen),
    (")", Kind::RightParen),
    (".", Kind::Dot),
    (",", Kind::Comma),
    ("-", Kind::Minus),
    ("!", Kind::Not),
    ("?", Kind::Question),
    (":", Kind::Colon),
    ("+", Kind::Plus),
    ("*", Kind::Star),
    ("/", Kind::Slash),
    ("%", Kind::Percent),
];

impl Kind {
    /// Returns the name used in syntax errors.
    pub(super) fn name(self) -> String {
        let name = match self {
            Self::Eof => "<EOF>",
            Self::In => "'in'",
            Self::True => "'true'",
            Self::False => "'false'",
            Self::Null => "'null'",
            Self::Float => "NUM_FLOAT",
            Self::Int => "NUM_INT",
            Self::Uint => "NUM_UINT",
            Self::String => "STRING",
            Self::Bytes => "BYTES",
            Self::Ident => "IDENTIFIER",
            Self::EscapedIdent => "ESC_IDENTIFIER",
            _ => match SYMBOLS.iter().find(|(_, kind)| *kind == self) {
                Some((symbol, _)) => return format!("'{symbol}'"),
                None => "<INVALID>",
            },
        };
        name.to_owned()
    }
}

/// A token and its position, in characters.
#[derive(Clone, Copy, Debug)]
pub(super) struct Token {
    pub(super) kind: Kind,
    pub(super) start: usize,
    pub(super) end: usize,
}

/// Returns the tokens up to the end of the text or the first [`Kind::Invalid`] one.
pub(super) fn tokens(source: &Source) -> Vec<Token> {
    let mut out = Vec::new();
    let mut at = 0;
    while at < source.chars.len() {
        let scan = Scan { chars: &source.chars, start: at };
        if let Some(end) = scan.trivia_end() {
            at = end;
            continue;
        }

        match scan.token() {
            Ok(token) => {
                at = token.end;
                out.push(token);
            }
            Err(failed) => {
                let end = (failed + 1).min(source.chars.len());
                out.push(Token { kind: Kind::Invalid, start: at, end });
                break;
            }
        }
    }
    out
}

struct Scan<'a> {
    chars: &'a [char],
    start: usize,
}

impl Scan<'_> {
    fn at(&self, index: usize) -> Option<char> {
        self.chars.get(index).copied()
    }

    fn skip_while(&self, from: usize, accept: impl Fn(char) -> bool) -> usize {
        let rest = self.chars.get(from..).unwrap_or_default();
        from + rest.iter().take_while(|c| accept(**c)).count()
    }

    fn starts(&self, at: usize, text: &str) -> bool {
        text.chars().enumerate().all(|(i, c)| self.at(at + i) == Some(c))
    }

    /// Returns the end of the white space or comment here, if there is any.
    fn trivia_end(&self) -> Option<usize> {
        if self.starts(self.start, "//") {
            return Some(self.skip_while(self.start, |c| c != '\n'));
        }
        let end = self.skip_while(self.start, |c| matches!(c, '\t' | ' ' | '\r' | '\n' | '\u{c}'));
        (end > self.start).then_some(end)
    }

    /// Returns the longest token here, or the index of the first character that rules out every token.
    fn token(&self) -> Result<Token, usize> {
        // The longest match wins. Without a match, the error is where a candidate got furthest.
        let mut failed = self.start;
        let mut best: Option<(Kind, usize)> = None;
        let mut consider = |kind, result: Result<usize, usize>| match result {
            Ok(end) if best.is_none_or(|(_, longest)| end > longest) => best = Some((kind, end)),
            Ok(_) => {}
            Err(at) => failed = failed.max(at),
        };

        for (symbol, kind) in SYMBOLS {
            if self.starts(self.start, symbol) {
                consider(kind, Ok(self.start + symbol.len()));
            } else if symbol.len() == 2 && self.at(self.start) == symbol.chars().next() {
                consider(kind, Err(self.start + 1));
            }
        }

        consider(Kind::Ident, self.ident());
        for (word, kind) in
            [("in", Kind::In), ("true", Kind::True), ("false", Kind::False), ("null", Kind::Null)]
        {
            // A keyword takes precedence over an identifier of the same length.
            if self.starts(self.start, word) && self.ident() == Ok(self.start + word.len()) {
                return Ok(Token { kind, start: self.start, end: self.start + word.len() });
            }
        }

        for (kind, end) in self.numbers() {
            consider(kind, Ok(end));
        }
        let bytes = matches!(self.at(self.start), Some('b' | 'B'));
        let (kind, from) = if bytes { (Kind::Bytes, self.start + 1) } else { (Kind::String, self.start) };
        consider(kind, self.string(from));
        consider(Kind::EscapedIdent, self.escaped_ident());

        match best {
            Some((kind, end)) => Ok(Token { kind, start: self.start, end }),
            None => Err(failed),
        }
    }

    fn ident(&self) -> Result<usize, usize> {
        match self.at(self.start) {
            Some(c) if c.is_ascii_alphabetic() || c == '_' => {
                Ok(self.skip_while(self.start, |c| c.is_ascii_alphanumeric() || c == '_'))
            }
            _ => Err(self.start),
        }
    }

    fn escaped_ident(&self) -> Result<usize, usize> {
        if self.at(self.start) != Some('`') {
            return Err(self.start);
        }
        let inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '/' | ' ');
        let end = self.skip_while(self.start + 1, inside);
        if end > self.start + 1 && self.at(end) == Some('`') { Ok(end + 1) } else { Err(end) }
    }

    fn numbers(&self) -> Vec<(Kind, usize)> {
        let mut found = Vec::new();
        let whole = self.skip_while(self.start, |c| c.is_ascii_digit());
        let mut integer = |end: usize| {
            found.push((Kind::Int, end));
            if matches!(self.at(end), Some('u' | 'U')) {
                found.push((Kind::Uint, end + 1));
            }
        };

        if whole > self.start {
            integer(whole);
        }
        if self.starts(self.start, "0x") {
            let end = self.skip_while(self.start + 2, |c| c.is_ascii_hexdigit());
            if end > self.start + 2 {
                integer(end);
            }
        }

        let fraction = match self.at(whole) {
            Some('.') => self.skip_while(whole + 1, |c| c.is_ascii_digit()),
            _ => whole,
        };
        let has_fraction = fraction > whole + 1;
        if has_fraction {
            found.push((Kind::Float, fraction));
        }

        let mantissa = if has_fraction { fraction } else { whole };
        if mantissa > self.start && matches!(self.at(mantissa), Some('e' | 'E')) {
            let has_sign = matches!(self.at(mantissa + 1), Some('+' | '-'));
            let digits = mantissa + 1 + usize::from(has_sign);
            let end = self.skip_while(digits, |c| c.is_ascii_digit());
            if end > digits {
                found.push((Kind::Float, end));
            }
        }

        found
    }

    fn string(&self, from: usize) -> Result<usize, usize> {
        let raw = matches!(self.at(from), Some('r' | 'R'));
        let open = if raw { from + 1 } else { from };
        let Some(quote @ ('"' | '\'')) = self.at(open) else { return Err(open) };
        let short = self.quoted(open + 1, quote, raw, false);
        if self.at(open + 1) == Some(quote) && self.at(open + 2) == Some(quote) {
            // Three quotes start a triple-quoted string if it is terminated. Otherwise the first two are an
            // empty string.
            return self.quoted(open + 3, quote, raw, true).or(short);
        }
        short
    }

    /// Returns the end of a string whose content starts at `at`.
    fn quoted(&self, mut at: usize, quote: char, raw: bool, triple: bool) -> Result<usize, usize> {
        loop {
            let Some(c) = self.at(at) else { return Err(at) };
            if c == quote {
                if !triple {
                    return Ok(at + 1);
                }
                if self.at(at + 1) == Some(quote) && self.at(at + 2) == Some(quote) {
                    return Ok(at + 3);
                }
            }
            at = match c {
                '\\' if !raw => self.escape(at + 1)?,
                '\n' | '\r' if !triple => return Err(at),
                _ => at + 1,
            };
        }
    }

    /// Returns the end of an escape sequence whose backslash precedes `at`.
    fn escape(&self, at: usize) -> Result<usize, usize> {
        let digits = |from: usize, count: usize, radix: u32| {
            let invalid = (from..from + count).find(|i| !self.at(*i).is_some_and(|c| c.is_digit(radix)));
            invalid.map_or(Ok(from + count), Err)
        };
        match self.at(at) {
            Some('a' | 'b' | 'f' | 'n' | 'r' | 't' | 'v' | '"' | '\'' | '\\' | '?' | '`') => Ok(at + 1),
            Some('x' | 'X') => digits(at + 1, 2, 16),
            Some('u') => digits(at + 1, 4, 16),
            Some('U') => digits(at + 1, 8, 16),
            Some('0'..='3') => digits(at + 1, 2, 8),
            _ => Err(at),
        }
    }
}
