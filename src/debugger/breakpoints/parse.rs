//! The parser for breakpoint conditions. Any input yields a condition or an error with a location.
//!
//! ```text
//! or      = and { ("||" | "or") and }
//! and     = not { ("&&" | "and") not }
//! not     = ("!" | "not") not | "(" or ")" | term
//! term    = operand [ ("==" | "=" | "!=" | "~" | "!~" | "<" | "<=" | ">" | ">=") operand ]
//! operand = field | function "(" word ")" | word | "text" | number | duration
//! ```

use std::fmt;
use std::ops::Range;

use schedscope_scheduler::trace::Phase;

use super::expr::{Expr, Field, Kind, Op, Operand, ScoreKind};
use super::relation::Relation;

const DEPTH_MAX: usize = 64;
/// Maximum length of a condition, in bytes.
const LENGTH_MAX: usize = 4_096;

/// A parse error. Displays as the input, a line of carets under the error, and the message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BreakpointParseError {
    text: String,
    /// The byte range of the error in the input.
    pub at: Range<usize>,
    /// The error message.
    pub message: String,
}

impl BreakpointParseError {
    /// Returns the zero-based column of the error.
    pub fn column(&self) -> usize {
        self.text.get(..self.at.start).map_or(0, |before| before.chars().count())
    }
}

impl fmt::Display for BreakpointParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let marked = self.text.get(self.at.clone()).map_or(0, |part| part.chars().count());
        let indent = " ".repeat(self.column());
        write!(f, "{}\n{indent}{}\n{}", self.text, "^".repeat(marked.max(1)), self.message)
    }
}

impl std::error::Error for BreakpointParseError {}

pub(super) fn condition(text: &str) -> Result<Expr, BreakpointParseError> {
    let mut parser = Parser::new(text)?;
    if parser.tokens.is_empty() {
        return Err(parser.error(0..0, "expected a condition, such as node == a-1"));
    }
    let expr = parser.or(0)?;
    match parser.peek() {
        None => Ok(expr),
        Some(token) => Err(parser.error(token.at.clone(), "expected && or || before this")),
    }
}

/// Parses a bare field. Returns `None` if `text` is anything else.
pub(super) fn value(text: &str) -> Option<Operand> {
    let mut parser = Parser::new(text).ok()?;
    let operand = parser.operand(Side::Left).ok()?;
    parser.peek().is_none().then_some(operand)
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum TokenKind {
    Word(String),
    Quoted(String),
    Op(Op),
    And,
    Or,
    Not,
    Open,
    Close,
}

#[derive(Clone, Debug)]
struct Token {
    kind: TokenKind,
    at: Range<usize>,
}

/// The side of a comparison that an operand is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Left,
    Right,
}

struct Parser<'a> {
    text: &'a str,
    tokens: Vec<Token>,
    next: usize,
}

/// Returns whether `c` is allowed in an unquoted word, such as a name, a label, a pattern or `Node/Update`.
fn is_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '.' | '/' | '*' | '?' | ':' | '@' | '%' | '+')
}

impl<'a> Parser<'a> {
    fn new(text: &'a str) -> Result<Self, BreakpointParseError> {
        let mut parser = Self { text, tokens: Vec::new(), next: 0 };
        if text.len() > LENGTH_MAX {
            return Err(parser.error(0..0, "the condition is longer than 4096 bytes"));
        }

        let mut rest = text.char_indices().peekable();
        while let Some((start, c)) = rest.next() {
            let mut eat = |expected: char| rest.next_if(|(_, c)| *c == expected).is_some();
            let kind = match c {
                c if c.is_whitespace() => continue,
                '(' => TokenKind::Open,
                ')' => TokenKind::Close,
                '&' => {
                    eat('&');
                    TokenKind::And
                }
                '|' => {
                    eat('|');
                    TokenKind::Or
                }
                '!' if eat('~') => TokenKind::Op(Op::NotLike),
                '=' if eat('~') => TokenKind::Op(Op::Like),
                '~' => TokenKind::Op(Op::Like),
                '!' | '=' | '<' | '>' => match Relation::at_start(&text[start..]) {
                    Some((_, relation)) => {
                        // Every operator of two characters ends in `=`.
                        eat('=');
                        TokenKind::Op(Op::Relation(relation))
                    }
                    None => TokenKind::Not,
                },
                '"' | '\'' => {
                    let mut quoted = String::new();
                    loop {
                        match rest.next() {
                            Some((_, end)) if end == c => break,
                            Some((_, other)) => quoted.push(other),
                            None => return Err(parser.error(start..text.len(), "unterminated string")),
                        }
                    }
                    TokenKind::Quoted(quoted)
                }
                c if is_word(c) => {
                    let mut word = String::from(c);
                    while let Some((_, c)) = rest.next_if(|(_, c)| is_word(*c)) {
                        word.push(c);
                    }
                    match word.as_str() {
                        "and" | "AND" => TokenKind::And,
                        "or" | "OR" => TokenKind::Or,
                        "not" | "NOT" => TokenKind::Not,
                        _ => TokenKind::Word(word),
                    }
                }
                other => {
                    let message = format!("unexpected character {other:?}; quote names that contain it");
                    return Err(parser.error(start..start + other.len_utf8(), message));
                }
            };

            let end = rest.peek().map_or(text.len(), |(at, _)| *at);
            parser.tokens.push(Token { kind, at: start..end });
        }
        Ok(parser)
    }

    fn error(&self, at: Range<usize>, message: impl Into<String>) -> BreakpointParseError {
        BreakpointParseError { text: self.text.to_owned(), at, message: message.into() }
    }

    fn end(&self) -> Range<usize> {
        self.text.len()..self.text.len()
    }

    /// Returns the range of the next token, or the end of the input.
    fn next_span(&self) -> Range<usize> {
        self.peek().map_or_else(|| self.end(), |token| token.at.clone())
    }

    fn peek(&self) -> Option<&Token> {
        self.tokens.get(self.next)
    }

    fn take(&mut self) -> Option<Token> {
        let token = self.tokens.get(self.next).cloned();
        self.next += 1;
        token
    }

    fn take_if(&mut self, expected: &TokenKind) -> bool {
        let is_match = self.peek().is_some_and(|token| token.kind == *expected);
        self.next += usize::from(is_match);
        is_match
    }

    fn or(&mut self, depth: usize) -> Result<Expr, BreakpointParseError> {
        let mut left = self.and(depth)?;
        while self.take_if(&TokenKind::Or) {
            left = Expr::Or(Box::new(left), Box::new(self.and(depth)?));
        }
        Ok(left)
    }

    fn and(&mut self, depth: usize) -> Result<Expr, BreakpointParseError> {
        let mut left = self.not(depth)?;
        while self.take_if(&TokenKind::And) {
            left = Expr::And(Box::new(left), Box::new(self.not(depth)?));
        }
        Ok(left)
    }

    fn not(&mut self, depth: usize) -> Result<Expr, BreakpointParseError> {
        let at = self.next_span();
        if depth > DEPTH_MAX {
            return Err(self.error(at, "the condition is nested too deeply"));
        }
        if self.take_if(&TokenKind::Not) {
            return Ok(Expr::Not(Box::new(self.not(depth + 1)?)));
        }
        if self.take_if(&TokenKind::Open) {
            let inner = self.or(depth + 1)?;
            if self.take_if(&TokenKind::Close) {
                return Ok(inner);
            }
            return Err(self.error(self.next_span(), "a closing parenthesis is missing"));
        }
        self.term()
    }

    fn term(&mut self) -> Result<Expr, BreakpointParseError> {
        let left_at = self.next_span();
        let left = self.operand(Side::Left)?;
        let Some(Token { kind: TokenKind::Op(op), at }) = self.peek().cloned() else {
            return Ok(Expr::Is(left));
        };
        self.next += 1;
        let right_at = self.next_span();
        let right = self.operand(Side::Right)?;
        let right = self.coerce(&left, op, &at, right, right_at)?;
        if left.is_variable() {
            return Ok(Expr::Compare { left, op, right });
        }
        Err(self.error(left_at, "the left side must be a field, such as pod, node or plugin"))
    }

    fn operand(&mut self, side: Side) -> Result<Operand, BreakpointParseError> {
        let expected = if side == Side::Left { "a field such as pod or node" } else { "a value" };
        let Some(token) = self.take() else {
            return Err(self.error(self.end(), format!("{expected} is missing here")));
        };
        let word = match token.kind {
            TokenKind::Word(word) => word,
            TokenKind::Quoted(text) if side == Side::Right => return Ok(Operand::Text(text)),
            _ => return Err(self.error(token.at, format!("expected {expected}"))),
        };

        if self.peek().is_some_and(|next| next.kind == TokenKind::Open)
            && let Some(function) = Function::named(&word)
        {
            self.next += 1;
            return self.argument(function);
        }
        if let Some(field) = Field::named(&word) {
            return Ok(Operand::Field(field));
        }
        if side == Side::Right {
            return Ok(literal(word));
        }

        if Function::named(&word).is_some() {
            let at = token.at.end..token.at.end;
            return Err(self.error(at, format!("write {word}(PLUGIN), or label(KEY)")));
        }

        let fields: Vec<&str> = Field::ALL.iter().map(|field| field.name()).collect();
        let hint = match nearest(&word, &fields) {
            Some(near) => format!("did you mean {near}?"),
            None => format!("fields are {}", fields.join(", ")),
        };
        Err(self.error(token.at, format!("unknown field {word:?}; {hint}")))
    }

    fn argument(&mut self, function: Function) -> Result<Operand, BreakpointParseError> {
        let argument = match self.take() {
            Some(Token { kind: TokenKind::Word(word) | TokenKind::Quoted(word), .. }) => word,
            Some(token) => return Err(self.error(token.at, "expected a name between the parentheses")),
            None => return Err(self.error(self.end(), "expected a name between the parentheses")),
        };
        if !self.take_if(&TokenKind::Close) {
            return Err(self.error(self.next_span(), "a closing parenthesis is missing"));
        }
        Ok(match function {
            Function::Label => Operand::Label(argument),
            Function::Score(kind) => Operand::Score(kind, argument),
        })
    }

    /// Checks the operator and converts the right operand to the type of the left one.
    fn coerce(
        &self,
        left: &Operand,
        op: Op,
        op_at: &Range<usize>,
        right: Operand,
        at: Range<usize>,
    ) -> Result<Operand, BreakpointParseError> {
        let kind = match left {
            Operand::Field(field) => field.kind(),
            Operand::Score(..) => Kind::Number,
            _ => Kind::Text,
        };

        let is_pattern = matches!(op, Op::Like | Op::NotLike);
        let is_order = !is_pattern && !matches!(op, Op::Relation(Relation::Equal | Relation::NotEqual));
        let is_amount = matches!(kind, Kind::Number | Kind::Duration);
        if is_order && !is_amount || is_pattern && (is_amount || kind == Kind::Flag) {
            let expected = if is_order { "== or ~" } else { "==, < or >" };
            return Err(self.error(op_at.clone(), format!("{left} must be compared with {expected}")));
        }

        // A comparison of two fields, as in `chosen != last`.
        if right.is_variable() {
            return Ok(right);
        }

        let invalid = |message: String| Err(self.error(at.clone(), message));
        let one_of =
            |names: &[&str], text: &str| match names.iter().find(|name| name.eq_ignore_ascii_case(text)) {
                Some(name) => Ok(Operand::Text((*name).to_owned())),
                None => invalid(format!("{text:?} is not one of {}", names.join(", "))),
            };

        match (kind, right) {
            (Kind::Number, number @ Operand::Number(_)) => Ok(number),
            (Kind::Number, _) => invalid(format!("{left} is a number")),
            (Kind::Duration, millis @ Operand::Millis(_)) => Ok(millis),
            (Kind::Duration, Operand::Number(seconds)) => Ok(Operand::Millis(seconds.saturating_mul(1_000))),
            (Kind::Duration, _) => invalid(format!("{left} is a duration such as 10s or 500ms")),
            (Kind::Flag, flag @ Operand::Flag(_)) => Ok(flag),
            (Kind::Flag, _) => invalid(format!("{left} is true or false")),
            (Kind::Code, Operand::Text(text)) if !is_pattern => one_of(&CODES, &text),
            (Kind::Outcome, Operand::Text(text)) if !is_pattern => one_of(&OUTCOMES, &text),
            (Kind::Point, Operand::Text(text)) if !is_pattern => {
                one_of(&Phase::ALL.map(Phase::as_str), &text)
            }
            (_, Operand::Text(text)) => Ok(Operand::Text(text)),
            // Names may look like numbers.
            (_, _) => Ok(Operand::Text(self.text.get(at).unwrap_or_default().trim().to_owned())),
        }
    }
}

const CODES: [&str; 7] =
    ["Success", "Error", "Unschedulable", "UnschedulableAndUnresolvable", "Wait", "Skip", "Pending"];
const OUTCOMES: [&str; 5] = ["Bound", "Unschedulable", "Error", "Skipped", "ResizeFits"];

#[derive(Clone, Copy)]
enum Function {
    Label,
    Score(ScoreKind),
}

impl Function {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "label" => Self::Label,
            "score" => Self::Score(ScoreKind::Normalized),
            "raw" => Self::Score(ScoreKind::Raw),
            "weighted" => Self::Score(ScoreKind::Weighted),
            _ => return None,
        })
    }
}

fn literal(word: String) -> Operand {
    if let Ok(number) = word.parse() {
        return Operand::Number(number);
    }
    match word.as_str() {
        "true" | "yes" => return Operand::Flag(true),
        "false" | "no" => return Operand::Flag(false),
        _ => {}
    }
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000)];
    let duration = units.into_iter().find_map(|(unit, millis)| {
        let number: i64 = word.strip_suffix(unit)?.parse().ok()?;
        Some(number.saturating_mul(millis))
    });
    duration.map_or(Operand::Text(word), Operand::Millis)
}

/// Returns the name most similar to `typed`, if any is close enough.
fn nearest<'n>(typed: &str, names: &[&'n str]) -> Option<&'n str> {
    let begins = |name: &&&str| typed.len() > 1 && name.starts_with(typed);
    if let Some(name) = names.iter().find(begins) {
        return Some(name);
    }
    let distances = names.iter().map(|name| (strsim::levenshtein(typed, name), *name));
    distances.filter(|(distance, name)| *distance <= 1 + name.len() / 4).min().map(|(_, name)| name)
}
