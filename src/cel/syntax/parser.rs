//! A recursive descent parser for the grammar in the CEL language definition.

use std::sync::Arc;

use super::super::stack::with_stack;
use super::ast::{Element, Expr, ExprKind, Field, Id, Literal, MapEntry, operator};
use super::cursor::Cursor;
use super::escape::unescape;
use super::lexer::{Kind, Token};
use super::macros::expand;
use super::source::{Issue, Position, Source};

/// The maximum length of an expression, in characters.
const MAX_LENGTH: usize = 100_000;
/// The maximum nesting depth of rules and of nodes.
const MAX_DEPTH: u32 = 250;

/// A parsed expression: the tree and the source position of every node.
#[derive(Debug)]
pub(crate) struct Parsed {
    pub(crate) root: Expr,
    pub(crate) positions: Vec<Position>,
}

/// Parses an expression.
pub(crate) fn parse(source: &Source) -> Result<Parsed, Vec<Issue>> {
    if source.chars.len() > MAX_LENGTH {
        let message = format!(
            "expression code point size exceeds limit: size: {}, limit {MAX_LENGTH}",
            source.chars.len()
        );
        return Err(vec![Issue { position: None, message }]);
    }

    let mut parser = Parser {
        tokens: Cursor::new(source),
        positions: Vec::new(),
        issues: Vec::new(),
        depth: [0; 5],
        after: vec![Kind::Eof],
    };
    match parser.start() {
        Ok(root) if parser.issues.is_empty() => return Ok(Parsed { root, positions: parser.positions }),
        Ok(_) => {}
        // DIVERGES: kube-scheduler continues after a syntax error in a device selector and reports follow-up errors;
        // here parsing stops at the first one. The same expressions are rejected. If invalid characters come directly
        // after the unexpected token, that token may be called mismatched where kube-scheduler calls it extraneous.
        Err(issue) => parser.issues.push(issue),
    }
    Err(parser.issues)
}

/// A node and its depth, counting only the nodes to which [`MAX_DEPTH`] applies.
struct Node {
    expr: Expr,
    depth: u32,
}

struct Parser<'a> {
    tokens: Cursor<'a>,
    positions: Vec<Position>,
    /// Errors in well-formed text, such as an integer that is out of range. They do not stop the parser.
    issues: Vec<Issue>,
    /// The current nesting depth of each [`Rule`].
    depth: [u32; 5],
    /// The tokens that may end the current expression.
    after: Vec<Kind>,
}

/// The rules whose nesting depth is limited.
#[derive(Clone, Copy)]
enum Rule {
    Expr,
    Relation,
    Calc,
    Member,
    Primary,
}

/// The tokens that can start an expression.
const FIRST: &[Kind] = &[
    Kind::LeftBracket,
    Kind::LeftBrace,
    Kind::LeftParen,
    Kind::Dot,
    Kind::Minus,
    Kind::Not,
    Kind::True,
    Kind::False,
    Kind::Null,
    Kind::Float,
    Kind::Int,
    Kind::Uint,
    Kind::String,
    Kind::Bytes,
    Kind::Ident,
];
/// The tokens that can start a primary expression.
const FIRST_PRIMARY: &[Kind] = &[
    Kind::LeftBracket,
    Kind::LeftBrace,
    Kind::LeftParen,
    Kind::Dot,
    Kind::Minus,
    Kind::True,
    Kind::False,
    Kind::Null,
    Kind::Float,
    Kind::Int,
    Kind::Uint,
    Kind::String,
    Kind::Bytes,
    Kind::Ident,
];
const RELATION: &[Kind] = &[
    Kind::Less,
    Kind::LessEquals,
    Kind::GreaterEquals,
    Kind::Greater,
    Kind::Equals,
    Kind::NotEquals,
    Kind::In,
];
const SUMS: &[Kind] = &[Kind::Plus, Kind::Minus];
const PRODUCTS: &[Kind] = &[Kind::Star, Kind::Slash, Kind::Percent];
const SUFFIX: &[Kind] = &[Kind::Dot, Kind::LeftBracket];
const QUESTION: &[Kind] = &[Kind::Question];
const NAMES: &[Kind] = &[Kind::Ident, Kind::EscapedIdent];

/// Names that may not be used for variables and functions.
const RESERVED: [&str; 21] = [
    "as",
    "break",
    "const",
    "continue",
    "else",
    "false",
    "for",
    "function",
    "if",
    "import",
    "in",
    "let",
    "loop",
    "package",
    "namespace",
    "null",
    "return",
    "true",
    "var",
    "void",
    "while",
];

/// A parse result. The error is a syntax error or an exceeded limit.
type ParseResult<T> = Result<T, Issue>;

impl Parser<'_> {
    fn new_id(&mut self, position: Position) -> Id {
        self.positions.push(position);
        self.positions.len() - 1
    }

    /// Consumes a token and creates a node id at its position.
    fn take_as_id(&mut self) -> Id {
        let token = self.tokens.take();
        self.new_id(Some(token.start))
    }

    fn leaf(&mut self, position: usize, kind: ExprKind) -> Node {
        self.node(Some(position), kind, 0)
    }

    fn node(&mut self, position: Position, kind: ExprKind, depth: u32) -> Node {
        Node { expr: Expr { id: self.new_id(position), kind }, depth }
    }

    /// Records an error that does not stop the parser, and returns a placeholder node.
    fn report(&mut self, position: Position, message: String) -> Node {
        self.issues.push(Issue { position, message });
        self.node(position, ExprKind::Broken, 0)
    }

    fn start(&mut self) -> ParseResult<Expr> {
        let node = self.expr()?;
        self.tokens.require(&[Kind::Eof])?;
        if node.depth > MAX_DEPTH {
            self.report(None, "max recursion depth exceeded".to_owned());
        }
        Ok(node.expr)
    }

    /// Parses one nesting level of `rule`.
    fn nested(
        &mut self,
        rule: Rule,
        parse: impl FnOnce(&mut Self) -> ParseResult<Node>,
    ) -> ParseResult<Node> {
        let outer = self.depth;
        if let Some(depth) = self.depth.get_mut(rule as usize) {
            *depth += 1;
            if *depth > MAX_DEPTH {
                let message = format!("expression recursion limit exceeded: {MAX_DEPTH}");
                return Err(Issue { position: None, message });
            }
        }
        let result = parse(self);
        self.depth = outer;
        result
    }

    /// Parses something that must be followed by one of `after`.
    fn followed_by(
        &mut self,
        after: &[Kind],
        parse: impl FnOnce(&mut Self) -> ParseResult<Node>,
    ) -> ParseResult<Node> {
        let outer = std::mem::replace(&mut self.after, after.to_vec());
        let result = parse(self);
        self.after = outer;
        result
    }

    /// Consumes the bracket that ends an operand.
    fn close(&mut self, bracket: Kind) -> ParseResult<Token> {
        let follow = [SUFFIX, PRODUCTS, SUMS, RELATION, &[Kind::And, Kind::Or], &self.after].concat();
        self.tokens.expect(bracket, &follow)
    }

    fn expr(&mut self) -> ParseResult<Node> {
        self.nested(Rule::Expr, |parser| with_stack(|| parser.conditional()))
    }

    fn conditional(&mut self) -> ParseResult<Node> {
        let condition = self.followed_by(&[self.after.as_slice(), QUESTION].concat(), Self::or)?;
        let Some(question) = self.tokens.take_if(Kind::Question) else { return Ok(condition) };
        let id = self.new_id(Some(question.start));
        let if_true = self.followed_by(&[Kind::Colon], Self::or)?;
        self.tokens.expect(Kind::Colon, FIRST)?;
        let if_false = self.expr()?;
        let depth = 1 + condition.depth.max(if_true.depth).max(if_false.depth);
        let args = vec![condition.expr, if_true.expr, if_false.expr];
        let expr = self.call_or_macro(id, operator::CONDITIONAL.to_owned(), None, args);
        Ok(Node { expr, depth })
    }

    fn or(&mut self) -> ParseResult<Node> {
        self.logical(Kind::Or, operator::OR, |parser| {
            parser.logical(Kind::And, operator::AND, |parser| parser.nested(Rule::Relation, Self::relation))
        })
    }

    /// Parses terms joined by `&&` or `||` into a balanced tree.
    fn logical(
        &mut self,
        kind: Kind,
        function: &str,
        term: impl Fn(&mut Self) -> ParseResult<Node>,
    ) -> ParseResult<Node> {
        let first = term(self)?;
        let mut depth = first.depth;
        let mut terms = vec![Some(first.expr)];
        let mut operators = Vec::new();

        while let Some(token) = self.tokens.take_if(kind) {
            let next = term(self)?;
            depth = depth.max(next.depth);
            terms.push(Some(next.expr));
            operators.push(self.new_id(Some(token.start)));
        }

        Ok(Node { expr: balanced(function, &mut terms, &operators), depth })
    }

    fn relation(&mut self) -> ParseResult<Node> {
        let mut left = self.sum()?;
        while RELATION.contains(&self.tokens.kind(0)) {
            let token = self.tokens.take();
            let function = match token.kind {
                Kind::Less => operator::LESS,
                Kind::LessEquals => operator::LESS_EQUALS,
                Kind::Greater => operator::GREATER,
                Kind::GreaterEquals => operator::GREATER_EQUALS,
                Kind::Equals => operator::EQUALS,
                Kind::NotEquals => operator::NOT_EQUALS,
                _ => operator::IN,
            };

            let id = self.new_id(Some(token.start));
            let right = self.nested(Rule::Relation, Self::sum)?;
            left = self.binary(id, function, left, right);
        }
        Ok(left)
    }

    fn binary(&mut self, id: Id, function: &str, left: Node, right: Node) -> Node {
        let depth = 1 + left.depth.max(right.depth);
        let expr = self.call_or_macro(id, function.to_owned(), None, vec![left.expr, right.expr]);
        Node { expr, depth }
    }

    fn sum(&mut self) -> ParseResult<Node> {
        self.nested(Rule::Calc, |parser| parser.arithmetic(SUMS))
    }

    /// Parses operands that are joined by [`PRODUCTS`] or by `sums`, which is empty within a product.
    fn arithmetic(&mut self, sums: &[Kind]) -> ParseResult<Node> {
        let mut left = self.unary()?;
        while PRODUCTS.contains(&self.tokens.kind(0)) || sums.contains(&self.tokens.kind(0)) {
            let token = self.tokens.take();
            let function = match token.kind {
                Kind::Plus => operator::ADD,
                Kind::Minus => operator::SUBTRACT,
                Kind::Star => operator::MULTIPLY,
                Kind::Slash => operator::DIVIDE,
                _ => operator::MODULO,
            };

            let id = self.new_id(Some(token.start));
            let is_sum = SUMS.contains(&token.kind);
            let right = self
                .nested(Rule::Calc, |parser| if is_sum { parser.arithmetic(&[]) } else { parser.unary() })?;
            left = self.binary(id, function, left, right);
        }
        Ok(left)
    }

    fn unary(&mut self) -> ParseResult<Node> {
        self.tokens.require(FIRST)?;
        let kind = self.tokens.kind(0);
        let next = self.tokens.kind(1);
        let function = match kind {
            Kind::Not => operator::NOT,
            Kind::Minus if !matches!(next, Kind::Int | Kind::Float) => operator::NEGATE,
            _ => return self.nested(Rule::Member, Self::member),
        };

        let mut operators = Vec::new();
        while self.tokens.kind(0) == kind {
            if kind == Kind::Minus && !FIRST_PRIMARY.contains(&self.tokens.kind(1)) {
                return Err(self.tokens.invalid_pair());
            }
            operators.push(self.tokens.take());
        }
        if !FIRST.contains(&self.tokens.kind(0)) {
            return Err(self.tokens.extraneous(FIRST));
        }

        let operand = self.nested(Rule::Member, Self::member)?;
        // An even number of operators cancels out.
        match operators.first() {
            Some(first) if operators.len() % 2 == 1 => {
                let id = self.new_id(Some(first.start));
                let expr = self.call_or_macro(id, function.to_owned(), None, vec![operand.expr]);
                Ok(Node { expr, depth: operand.depth })
            }
            _ => Ok(operand),
        }
    }

    fn member(&mut self) -> ParseResult<Node> {
        let mut node = self.nested(Rule::Primary, Self::primary)?;
        while SUFFIX.contains(&self.tokens.kind(0)) {
            let next = self.tokens.kind(1);
            if self.tokens.kind(0) == Kind::Dot && next != Kind::Question && !NAMES.contains(&next) {
                return Err(self.tokens.invalid_name());
            }
            node = if self.tokens.kind(0) == Kind::LeftBracket {
                self.index(node)?
            } else if next == Kind::Ident && self.tokens.kind(2) == Kind::LeftParen {
                self.member_call(node)?
            } else {
                self.select(node)?
            };
        }
        Ok(node)
    }

    fn select(&mut self, operand: Node) -> ParseResult<Node> {
        let dot = self.tokens.take();
        let optional = self.tokens.take_if(Kind::Question).is_some();
        let depth = operand.depth + 1;
        let (token, field) = self.field_name()?;

        if optional {
            let id = self.new_id(Some(dot.start));
            let field = self.leaf(token.start, ExprKind::Literal(Literal::String(field.into())));
            let kind = ExprKind::Call {
                target: None,
                function: operator::OPTIONAL_SELECT.to_owned(),
                args: vec![operand.expr, field.expr],
            };
            return Ok(Node { expr: Expr { id, kind }, depth });
        }

        let kind = ExprKind::Select { operand: Box::new(operand.expr), field, test_only: false };
        Ok(self.node(Some(dot.start), kind, depth))
    }

    /// Parses a field name, after a dot or in a message.
    fn field_name(&mut self) -> ParseResult<(Token, String)> {
        self.tokens.require(NAMES)?;
        let token = self.tokens.take();
        let text = self.tokens.text(token);
        if token.kind == Kind::EscapedIdent {
            self.report(Some(token.start), "unsupported syntax: '`'".to_owned());
            return Ok((token, String::new()));
        }
        Ok((token, text))
    }

    fn member_call(&mut self, target: Node) -> ParseResult<Node> {
        self.tokens.take();
        let name = self.tokens.take();
        let function = self.tokens.text(name);
        let id = self.take_as_id();
        let (args, depth) = self.arguments()?;
        let depth = 1 + depth.max(target.depth);
        let expr = self.call_or_macro(id, function, Some(target.expr), args);
        Ok(Node { expr, depth })
    }

    fn index(&mut self, target: Node) -> ParseResult<Node> {
        let id = self.take_as_id();
        self.tokens.require(&[FIRST, QUESTION].concat())?;
        let optional = self.tokens.take_if(Kind::Question).is_some();
        let index = self.followed_by(&[Kind::RightBracket], Self::expr)?;
        self.close(Kind::RightBracket)?;
        let function = if optional { operator::OPTIONAL_INDEX } else { operator::INDEX };
        Ok(self.binary(id, function, target, index))
    }

    /// Parses call arguments through the closing parenthesis. Also returns their maximum depth.
    fn arguments(&mut self) -> ParseResult<(Vec<Expr>, u32)> {
        let close: &[Kind] = &[Kind::RightParen];
        self.tokens.require(&[FIRST, close].concat())?;

        let mut args = Vec::new();
        let mut depth = 0;
        if FIRST.contains(&self.tokens.kind(0)) {
            loop {
                let node = self.followed_by(&[Kind::RightParen, Kind::Comma], Self::expr)?;
                depth = depth.max(node.depth);
                args.push(node.expr);
                if self.tokens.take_if(Kind::Comma).is_none() {
                    break;
                }
            }
        }

        self.close(Kind::RightParen)?;
        Ok((args, depth))
    }

    fn primary(&mut self) -> ParseResult<Node> {
        let token = self.tokens.current();
        match token.kind {
            Kind::Dot | Kind::Ident => self.named(),
            Kind::LeftParen => {
                self.tokens.take();
                let node = self.followed_by(&[Kind::RightParen], Self::expr)?;
                self.close(Kind::RightParen)?;
                Ok(node)
            }
            Kind::LeftBracket => self.list(),
            Kind::LeftBrace => self.map(),
            Kind::Minus if !matches!(self.tokens.kind(1), Kind::Int | Kind::Float) => {
                Err(self.tokens.invalid_pair())
            }
            Kind::Minus | Kind::Int | Kind::Float => Ok(self.number()),
            Kind::Uint => {
                self.tokens.take();
                let text = self.tokens.text(token);
                let value = unsigned(text.trim_end_matches(['u', 'U']));
                Ok(match value {
                    Some(value) => self.leaf(token.start, ExprKind::Literal(Literal::Uint(value))),
                    None => self.report(Some(token.start), "invalid uint literal".to_owned()),
                })
            }
            Kind::String | Kind::Bytes => Ok(self.text_literal()),
            Kind::True | Kind::False | Kind::Null => {
                self.tokens.take();
                let literal = match token.kind {
                    Kind::Null => Literal::Null,
                    kind => Literal::Bool(kind == Kind::True),
                };
                Ok(self.leaf(token.start, ExprKind::Literal(literal)))
            }
            _ => Err(self.tokens.unexpected(FIRST_PRIMARY)),
        }
    }

    fn number(&mut self) -> Node {
        let first = self.tokens.take();
        let negative = first.kind == Kind::Minus;
        let token = if negative { self.tokens.take() } else { first };
        let text = self.tokens.text(token);
        let sign = if negative { "-" } else { "" };

        if token.kind == Kind::Float {
            let value: Option<f64> = format!("{sign}{text}").parse().ok().filter(|v: &f64| v.is_finite());
            return match value {
                Some(value) => self.leaf(first.start, ExprKind::Literal(Literal::Double(value))),
                None => self.report(Some(first.start), "invalid double literal".to_owned()),
            };
        }

        let value = match text.strip_prefix("0x") {
            Some(digits) => i64::from_str_radix(&format!("{sign}{digits}"), 16),
            None => format!("{sign}{text}").parse(),
        };
        match value {
            Ok(value) => self.leaf(first.start, ExprKind::Literal(Literal::Int(value))),
            Err(_) => self.report(Some(first.start), "invalid int literal".to_owned()),
        }
    }

    fn text_literal(&mut self) -> Node {
        let token = self.tokens.take();
        let text = self.tokens.text(token);
        let bytes = token.kind == Kind::Bytes;
        let literal = if bytes { text.get(1..).unwrap_or_default() } else { &text };
        let value = match unescape(literal, bytes) {
            Ok(value) => value,
            Err(error) => return self.report(Some(token.start), error.to_string()),
        };
        let literal = if bytes {
            Literal::Bytes(value.into())
        } else {
            Literal::String(Arc::from(String::from_utf8_lossy(&value)))
        };
        self.leaf(token.start, ExprKind::Literal(literal))
    }

    /// Parses a variable, a function call or a message, with an optional leading dot.
    fn named(&mut self) -> ParseResult<Node> {
        let first = self.tokens.current();
        let has_leading_dot = first.kind == Kind::Dot;
        if has_leading_dot && self.tokens.kind(1) != Kind::Ident {
            return Err(self.tokens.invalid_name());
        }

        // A dotted name before a brace is the type of a message.
        let mut last = usize::from(has_leading_dot);
        while self.tokens.kind(last + 1) == Kind::Dot && self.tokens.kind(last + 2) == Kind::Ident {
            last += 2;
        }
        if self.tokens.kind(last + 1) == Kind::LeftBrace {
            return self.message(has_leading_dot, last);
        }

        if has_leading_dot {
            self.tokens.take();
        }
        let token = self.tokens.take();
        let name = self.tokens.text(token);
        let reserved = RESERVED.contains(&name.as_str());
        let full = if has_leading_dot { format!(".{name}") } else { name.clone() };

        let Some(open) = self.tokens.take_if(Kind::LeftParen) else {
            return Ok(if reserved {
                self.report(Some(first.start), format!("reserved identifier: {name}"))
            } else {
                self.leaf(token.start, ExprKind::Ident(full))
            });
        };

        if reserved {
            self.report(Some(first.start), format!("reserved identifier: {name}"));
        }
        let id = self.new_id(Some(open.start));
        let (args, depth) = self.arguments()?;
        Ok(Node { expr: self.call_or_macro(id, full, None, args), depth })
    }

    /// Parses the comma-separated items of a literal, through its closing `bracket`. An item starts with `?` or one of
    /// `first`. `item` receives whether there was a `?`, and returns the item and its depth. Also returns the maximum depth.
    fn items<T>(
        &mut self,
        first: &[Kind],
        bracket: Kind,
        item: impl Fn(&mut Self, bool) -> ParseResult<(T, u32)>,
    ) -> ParseResult<(Vec<T>, u32)> {
        let close: &[Kind] = &[Kind::Comma, bracket];
        let first = [first, QUESTION].concat();
        self.tokens.require(&[first.as_slice(), close].concat())?;

        let mut items = Vec::new();
        let mut depth = 0;
        while first.contains(&self.tokens.kind(0)) {
            let optional = self.tokens.take_if(Kind::Question).is_some();
            let (parsed, item_depth) = item(self, optional)?;
            items.push(parsed);
            depth = depth.max(item_depth);
            if self.tokens.kind(0) != Kind::Comma || !first.contains(&self.tokens.kind(1)) {
                break;
            }
            self.tokens.take();
        }

        self.tokens.require(close)?;
        self.tokens.take_if(Kind::Comma);
        self.close(bracket)?;
        Ok((items, depth))
    }

    fn list(&mut self) -> ParseResult<Node> {
        let id = self.take_as_id();
        let (elements, depth) = self.items(FIRST, Kind::RightBracket, |parser, optional| {
            let value = parser.followed_by(&[Kind::Comma, Kind::RightBracket], Self::expr)?;
            Ok((Element { value: value.expr, optional }, value.depth))
        })?;
        Ok(Node { expr: Expr { id, kind: ExprKind::List(elements) }, depth })
    }

    fn map(&mut self) -> ParseResult<Node> {
        let id = self.take_as_id();
        let (entries, depth) = self.items(FIRST, Kind::RightBrace, |parser, optional| {
            let key = parser.followed_by(&[Kind::Colon], Self::expr)?;
            parser.tokens.expect(Kind::Colon, FIRST)?;
            let value = parser.followed_by(&[Kind::Comma, Kind::RightBrace], Self::expr)?;
            Ok((MapEntry { key: key.expr, value: value.expr, optional }, key.depth.max(value.depth)))
        })?;
        Ok(Node { expr: Expr { id, kind: ExprKind::Map(entries) }, depth })
    }

    /// Parses a message whose name ends with the token at `last`.
    fn message(&mut self, leading_dot: bool, last: usize) -> ParseResult<Node> {
        let mut name = String::new();
        for index in 0..=last {
            let token = self.tokens.take();
            if index > 0 || leading_dot || token.kind == Kind::Ident {
                name.push_str(&self.tokens.text(token));
            }
        }

        let id = self.take_as_id();
        let (fields, depth) = self.items(NAMES, Kind::RightBrace, |parser, optional| {
            let (_, name) = parser.field_name()?;
            let colon = parser.tokens.expect(Kind::Colon, FIRST)?;
            let id = parser.new_id(Some(colon.start));
            let value = parser.followed_by(&[Kind::Comma, Kind::RightBrace], Self::expr)?;
            Ok((Field { id, name, value: value.expr, optional }, value.depth))
        })?;
        Ok(Node { expr: Expr { id, kind: ExprKind::Struct { name, fields } }, depth })
    }

    fn call_or_macro(&mut self, id: Id, function: String, target: Option<Expr>, args: Vec<Expr>) -> Expr {
        match expand(&mut self.positions, id, function, target, args) {
            Ok(expr) => expr,
            Err(issue) => self.report(issue.position, issue.message).expr,
        }
    }
}

fn unsigned(text: &str) -> Option<u64> {
    match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}

/// Builds a tree of minimal depth over `terms`, consuming each term once.
fn balanced(function: &str, terms: &mut [Option<Expr>], operators: &[Id]) -> Expr {
    if operators.is_empty() {
        let broken = Expr { id: 0, kind: ExprKind::Broken };
        return terms.first_mut().and_then(Option::take).unwrap_or(broken);
    }
    let middle = operators.len() / 2;
    let (left_terms, right_terms) = terms.split_at_mut(middle + 1);
    let (left_operators, rest) = operators.split_at(middle);
    let (id, right_operators) = rest.split_first().map_or((0, rest), |(id, rest)| (*id, rest));
    let left = balanced(function, left_terms, left_operators);
    let right = balanced(function, right_terms, right_operators);
    let kind = ExprKind::Call { target: None, function: function.to_owned(), args: vec![left, right] };
    Expr { id, kind }
}
