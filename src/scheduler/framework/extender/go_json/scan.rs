//! Finds the end of the first JSON value in a text, with the syntax errors of Go's `encoding/json`
//! (`scanner.go`, and `Decoder.readValue` in `stream.go`).

use std::ops::Range;

use super::JsonError;

/// Maximum nesting depth of arrays and objects.
const MAX_NESTING_DEPTH: usize = 10_000;

/// The token that the scanner expects next.
#[derive(Clone, Copy)]
enum Expect {
    Value,
    /// A value or the end of an array.
    FirstElement,
    Key,
    /// A key or the end of an object.
    FirstKey,
    Colon,
    /// A comma or the end of the container.
    Next,
}

/// A container that is open.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Open {
    Object,
    Array,
}

struct Scanner<'a> {
    text: &'a [u8],
    at: usize,
    open: Vec<Open>,
}

/// Returns the byte range of the first value in the text. Anything after it is ignored.
///
/// # Errors
/// Returns the error of Go's decoder if the text does not start with a complete value.
pub(super) fn first_value(text: &str) -> Result<Range<usize>, JsonError> {
    let mut scanner = Scanner { text: text.as_bytes(), at: 0, open: Vec::new() };
    scanner.skip_space();
    let start = scanner.at;
    if start == text.len() {
        return Err(JsonError::Empty);
    }
    scanner.value()?;
    Ok(start..scanner.at)
}

impl Scanner<'_> {
    fn skip_space(&mut self) {
        while matches!(self.text.get(self.at), Some(b' ' | b'\t' | b'\r' | b'\n')) {
            self.at += 1;
        }
    }

    fn peek(&self) -> Result<u8, JsonError> {
        self.text.get(self.at).copied().ok_or(JsonError::UnexpectedEnd)
    }

    fn unexpected<T>(&self, context: &str) -> Result<T, JsonError> {
        Err(JsonError::InvalidCharacter { byte: self.peek()?, context: context.to_owned() })
    }

    /// Scans one complete value.
    fn value(&mut self) -> Result<(), JsonError> {
        let mut expect = Expect::Value;
        loop {
            self.skip_space();
            let byte = self.peek()?;
            expect = match (expect, byte) {
                (Expect::FirstElement, b']') | (Expect::FirstKey, b'}') => {
                    self.close();
                    Expect::Next
                }
                (Expect::Value | Expect::FirstElement, _) => self.begin(byte)?,
                (Expect::Key | Expect::FirstKey, b'"') => {
                    self.string()?;
                    Expect::Colon
                }
                (Expect::Key | Expect::FirstKey, _) => {
                    return self.unexpected("looking for beginning of object key string");
                }
                (Expect::Colon, b':') => {
                    self.at += 1;
                    Expect::Value
                }
                (Expect::Colon, _) => return self.unexpected("after object key"),
                (Expect::Next, _) => self.next(byte)?,
            };
            if self.open.is_empty() {
                return Ok(());
            }
        }
    }

    fn close(&mut self) {
        self.at += 1;
        self.open.pop();
    }

    /// Scans a scalar value, or the opening bracket of a container.
    fn begin(&mut self, byte: u8) -> Result<Expect, JsonError> {
        match byte {
            b'{' => return self.open(Open::Object),
            b'[' => return self.open(Open::Array),
            b'"' => self.string()?,
            b'-' | b'0'..=b'9' => self.number()?,
            b't' => self.word("true")?,
            b'f' => self.word("false")?,
            b'n' => self.word("null")?,
            _ => return self.unexpected("looking for beginning of value"),
        }
        Ok(Expect::Next)
    }

    fn open(&mut self, container: Open) -> Result<Expect, JsonError> {
        if self.open.len() == MAX_NESTING_DEPTH {
            return self.unexpected("exceeded max depth");
        }
        self.at += 1;
        self.open.push(container);
        Ok(if container == Open::Object { Expect::FirstKey } else { Expect::FirstElement })
    }

    /// Scans the comma or closing bracket after a value in a container.
    fn next(&mut self, byte: u8) -> Result<Expect, JsonError> {
        match (self.open.last(), byte) {
            (Some(Open::Object), b'}') | (Some(Open::Array), b']') => {
                self.close();
                return Ok(Expect::Next);
            }
            (_, b',') => self.at += 1,
            (Some(Open::Object), _) => return self.unexpected("after object key:value pair"),
            _ => return self.unexpected("after array element"),
        }
        Ok(if self.open.last() == Some(&Open::Object) { Expect::Key } else { Expect::Value })
    }

    fn word(&mut self, word: &str) -> Result<(), JsonError> {
        self.at += 1;
        for expected in word.chars().skip(1) {
            if char::from(self.peek()?) != expected {
                return self.unexpected(&format!("in literal {word} (expecting '{expected}')"));
            }
            self.at += 1;
        }
        Ok(())
    }

    fn string(&mut self) -> Result<(), JsonError> {
        self.at += 1;
        loop {
            match self.peek()? {
                b'"' => break,
                b'\\' => {
                    self.at += 1;
                    self.escape()?;
                }
                0..=0x1f => return self.unexpected("in string literal"),
                _ => self.at += 1,
            }
        }
        self.at += 1;
        Ok(())
    }

    /// Scans the escape sequence after a backslash.
    fn escape(&mut self) -> Result<(), JsonError> {
        match self.peek()? {
            b'b' | b'f' | b'n' | b'r' | b't' | b'\\' | b'/' | b'"' => self.at += 1,
            b'u' => {
                self.at += 1;
                for _ in 0..4 {
                    if !self.peek()?.is_ascii_hexdigit() {
                        return self.unexpected("in \\u hexadecimal character escape");
                    }
                    self.at += 1;
                }
            }
            _ => return self.unexpected("in string escape code"),
        }
        Ok(())
    }

    /// Scans one or more digits.
    fn digits(&mut self, context: &str) -> Result<(), JsonError> {
        if !self.peek()?.is_ascii_digit() {
            return self.unexpected(context);
        }
        while self.text.get(self.at).is_some_and(u8::is_ascii_digit) {
            self.at += 1;
        }
        Ok(())
    }

    fn number(&mut self) -> Result<(), JsonError> {
        if self.peek()? == b'-' {
            self.at += 1;
        }
        if self.peek()? == b'0' {
            self.at += 1;
        } else {
            self.digits("in numeric literal")?;
        }
        if self.text.get(self.at) == Some(&b'.') {
            self.at += 1;
            self.digits("after decimal point in numeric literal")?;
        }
        if matches!(self.text.get(self.at), Some(b'e' | b'E')) {
            self.at += 1;
            if matches!(self.peek()?, b'+' | b'-') {
                self.at += 1;
            }
            self.digits("in exponent of numeric literal")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scan(text: &str) -> String {
        match first_value(text) {
            Ok(range) => text.get(range).unwrap_or_default().to_owned(),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn only_the_first_value_is_read() {
        for (text, value) in [
            (" {} x", "{}"),
            ("null x", "null"),
            ("nullx", "null"),
            ("12x", "12"),
            ("01", "0"),
            ("\"a\" {", "\"a\""),
            ("[1,[2,{\"a\":[]}],-0.5e+3] ]", "[1,[2,{\"a\":[]}],-0.5e+3]"),
            ("\n\t[]\r\n", "[]"),
            (r#""\"\u00e9\\""#, r#""\"\u00e9\\""#),
        ] {
            assert_eq!(scan(text), value, "{text}");
        }
    }

    /// The expected messages come from Go 1.26: `json.NewDecoder(strings.NewReader(text)).Decode(&value)`.
    #[test]
    fn syntax_errors_match_go() {
        for (text, error) in [
            ("", "EOF"),
            (" \n", "EOF"),
            ("{", "unexpected EOF"),
            ("[1", "unexpected EOF"),
            ("\"a", "unexpected EOF"),
            ("nul", "unexpected EOF"),
            ("-", "unexpected EOF"),
            ("1.", "unexpected EOF"),
            ("1e", "unexpected EOF"),
            ("1e+", "unexpected EOF"),
            ("{\"a\":1", "unexpected EOF"),
            ("not json", "invalid character 'o' in literal null (expecting 'u')"),
            ("tru\"", "invalid character '\"' in literal true (expecting 'e')"),
            ("fAlse", "invalid character 'A' in literal false (expecting 'a')"),
            ("<html>", "invalid character '<' looking for beginning of value"),
            ("'x'", "invalid character '\\'' looking for beginning of value"),
            ("]", "invalid character ']' looking for beginning of value"),
            ("[,", "invalid character ',' looking for beginning of value"),
            ("[1,]", "invalid character ']' looking for beginning of value"),
            ("[1 2]", "invalid character '2' after array element"),
            ("[1}", "invalid character '}' after array element"),
            ("{a", "invalid character 'a' looking for beginning of object key string"),
            ("{\"a\":1,}", "invalid character '}' looking for beginning of object key string"),
            ("{\"a\" 1}", "invalid character '1' after object key"),
            ("{\"a\":1]", "invalid character ']' after object key:value pair"),
            ("{\"a\":01}", "invalid character '1' after object key:value pair"),
            ("\"a\nb\"", "invalid character '\\n' in string literal"),
            ("\"\\x\"", "invalid character 'x' in string escape code"),
            ("\"\\u12g4\"", "invalid character 'g' in \\u hexadecimal character escape"),
            ("-a", "invalid character 'a' in numeric literal"),
            ("1.x", "invalid character 'x' after decimal point in numeric literal"),
            ("1ex", "invalid character 'x' in exponent of numeric literal"),
            ("\\", "invalid character '\\\\' looking for beginning of value"),
            ("\u{1}", "invalid character '\\x01' looking for beginning of value"),
            ("\u{7f}", "invalid character '\\x7f' looking for beginning of value"),
            ("é", "invalid character 'Ã' looking for beginning of value"),
            ("\u{80}", "invalid character 'Â' looking for beginning of value"),
            ("\u{feff}{}", "invalid character 'ï' looking for beginning of value"),
        ] {
            assert_eq!(scan(text), error, "{text:?}");
        }
    }

    #[test]
    fn nesting_has_a_limit() {
        assert_eq!(scan(&"[".repeat(10_000)), "unexpected EOF");
        assert_eq!(scan(&"[".repeat(10_001)), "invalid character '[' exceeded max depth");
    }
}
