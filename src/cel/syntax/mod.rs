//! Parses the text of an expression into a tree.
//!
//! The language, its optional syntax, the macros, the limits and the error messages are those of cel-go.

pub(super) mod ast;
mod cursor;
mod escape;
mod lexer;
mod macros;
mod parser;
pub(super) mod source;

pub(super) use parser::parse;

/// Returns an expression with each run of comments and white space replaced by one space. An expression with an
/// invalid token ends with that token.
pub fn without_comments(expression: &str) -> String {
    let source = source::Source::new(expression);
    let mut text = String::new();
    let mut end = 0;
    for token in lexer::tokens(&source) {
        if !text.is_empty() && token.start > end {
            text.push(' ');
        }
        text.extend(source.chars.get(token.start..token.end).unwrap_or_default());
        end = token.end;
    }
    text
}

/// Returns the text of each token of an expression, which need not be valid. String literals keep their quotes.
pub fn token_texts(expression: &str) -> Vec<String> {
    let source = source::Source::new(expression);
    let mut texts = Vec::new();
    for token in lexer::tokens(&source) {
        texts.extend(source.chars.get(token.start..token.end).map(String::from_iter));
    }
    texts
}
