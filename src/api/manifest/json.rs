//! A JSON pull parser for one value or a stream of concatenated values.
//!
//! It follows RFC 8259 strictly. An unpaired surrogate becomes U+FFFD, as in Go.

use std::borrow::Cow;

use super::event::{Event, Events, Syntax, Token};
use super::limits::{MAX_OBJECT_BYTES, MAX_OBJECT_VALUES};
use super::tree::{Builder, MAX_DEPTH, Node, Value, duplicate, narrow};

/// A JSON parser over one part of a source.
pub struct Json<'a> {
    text: &'a str,
    /// The current byte offset in `text`.
    at: usize,
    /// The byte offset of `text` in the source.
    base: usize,
    /// The stack of open containers: `true` for a mapping, `false` for a list.
    open: Vec<bool>,
    expect: Expect,
}

/// The token that the parser expects next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Expect {
    /// A top-level value, or the end of the input.
    Document,
    /// A value, or the closing bracket if `first` is set.
    Value { first: bool },
    /// A key, or the closing brace if `first` is set.
    Key { first: bool },
    /// A comma or the end of the container.
    Next,
}

/// Returns a word of eight equal bytes.
const fn repeated(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

/// Returns a word whose first byte that is not zero is at the first byte of `word` that is below `limit`, an ASCII
/// character.
const fn first_below(word: u64, limit: u8) -> u64 {
    word.wrapping_sub(repeated(limit)) & !word & repeated(0x80)
}

/// Returns the number of zero bytes with which a word starts.
const fn leading_zero_bytes(word: u64) -> usize {
    word.trailing_zeros() as usize / 8
}

impl<'a> Json<'a> {
    /// Creates a parser for `text`, which starts at byte `base` of its source.
    pub fn new(text: &'a str, base: usize) -> Self {
        Self { text, at: 0, base, open: Vec::new(), expect: Expect::Document }
    }

    /// Returns the byte offset in the source up to which the text has been parsed.
    pub(super) const fn offset(&self) -> usize {
        self.base + self.at
    }

    /// Skips from the end of a list item to `offset`, the end of a later item of the same list.
    pub(super) const fn skip_items(&mut self, offset: usize) {
        self.at = offset - self.base;
    }

    /// At the end of a list item, returns a parser at what looks like the end of an item about `distance` bytes
    /// later: it is followed by the same text, up to the first key. The parser's text ends at twice the distance.
    ///
    /// The guess is correct only if this parser later reaches the same offset at the end of an item.
    pub(super) fn guess_later_item(&self, distance: usize) -> Option<Self> {
        /// Maximum length of the text from the end of an item to the end of the first key of the next one.
        const MAX_SEPARATOR: usize = 128;
        let text = self.text.get(..self.text.floor_char_boundary(self.at + 2 * distance))?;
        let next = text.as_bytes().get(self.at.checked_sub(1)?..)?;
        let separator = next.get(..=next.iter().take(MAX_SEPARATOR).position(|byte| *byte == b':')?)?;
        let start = self.at + distance;
        let at = start + memchr::memmem::find(text.as_bytes().get(start..)?, separator)? + 1;
        Some(Self { text, at, open: self.open.clone(), ..*self })
    }

    /// At the end of a list item, builds the tree of the next one without events, which takes half the time.
    ///
    /// Returns `false` and does not advance unless the item is a valid mapping of a usual size without duplicate
    /// keys. Parsing it as events then reports what is wrong.
    pub(super) fn read_next_item(&mut self, into: &mut Builder<'a>) -> bool {
        let start = self.at;
        self.skip_space();
        if self.expect == Expect::Next && self.eat(b',') {
            self.skip_space();
            if self.peek() == Some(b'{') {
                into.clear();
                if self.container(&mut into.nodes, 1).is_some() && self.at - start <= MAX_OBJECT_BYTES {
                    return true;
                }
            }
        }
        self.at = start;
        false
    }

    /// Appends the tree of the mapping or list that starts at the next byte.
    fn container(&mut self, nodes: &mut Vec<Node<'a>>, depth: usize) -> Option<()> {
        let index = nodes.len();
        let is_map = self.peek()? == b'{';
        let (value, close) = if is_map { (Value::Map, b'}') } else { (Value::Seq, b']') };
        nodes.push(Node { value, start: narrow(self.offset()), end: 0 });
        self.at += 1;
        self.skip_space();

        // One bit for the length and the last byte of each key. Only keys with the same bit can be equal.
        let mut key_bits = 0_u64;
        let mut may_have_duplicate = false;
        let mut is_closed = self.eat(close);
        while !is_closed {
            if nodes.len() > MAX_OBJECT_VALUES {
                return None;
            }

            if is_map {
                if self.peek()? != b'"' {
                    return None;
                }
                let start = narrow(self.offset());
                let key = self.string().ok()?;
                let bit = 1_u64 << ((key.len() * 7 + key.bytes().next_back().map_or(0, usize::from)) % 64);
                may_have_duplicate |= key_bits & bit != 0;
                key_bits |= bit;
                nodes.push(Node { value: Value::Text(key), start, end: narrow(nodes.len() + 1) });

                self.skip_space();
                if !self.eat(b':') {
                    return None;
                }
                self.skip_space();
            }

            let start = narrow(self.offset());
            let end = narrow(nodes.len() + 1);
            match self.peek()? {
                b'{' | b'[' if depth >= MAX_DEPTH => return None,
                b'{' | b'[' => self.container(nodes, depth + 1)?,
                b'"' => nodes.push(Node { value: Value::Text(self.string().ok()?), start, end }),
                b'-' | b'0'..=b'9' => {
                    nodes.push(Node { value: Value::Plain(self.number().ok()?.into()), start, end })
                }
                _ => nodes.push(Node { value: Value::Plain(self.keyword().ok()?.into()), start, end }),
            }

            self.skip_space();
            is_closed = self.eat(close);
            if !is_closed {
                if !self.eat(b',') {
                    return None;
                }
                self.skip_space();
            }
        }

        let end = narrow(nodes.len());
        nodes.get_mut(index)?.end = end;
        if may_have_duplicate && duplicate(nodes, index).is_some() {
            return None;
        }
        Some(())
    }

    /// Returns the next eight bytes, of which the first is the least significant.
    fn peek_word(&self) -> Option<u64> {
        Some(u64::from_le_bytes(*self.text.as_bytes().get(self.at..)?.first_chunk()?))
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Consumes the next byte if it is `byte`, and returns whether it did.
    #[inline]
    fn eat(&mut self, byte: u8) -> bool {
        let matches = self.peek() == Some(byte);
        self.at += usize::from(matches);
        matches
    }

    #[inline]
    fn skip_space(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
            // Indentation is more than half of what kubectl prints.
            self.at += self.peek_word().map_or(0, |word| leading_zero_bytes(word ^ repeated(b' ')));
        }
    }

    /// Advances to the next quote, backslash or control character, or to the end.
    #[inline]
    fn skip_characters(&mut self) {
        while let Some(word) = self.peek_word() {
            let special = first_below(word ^ repeated(b'"'), 1)
                | first_below(word ^ repeated(b'\\'), 1)
                | first_below(word, 0x20);
            self.at += leading_zero_bytes(special);
            if special != 0 {
                return;
            }
        }
        while !matches!(self.peek(), None | Some(b'"' | b'\\' | 0..=0x1f)) {
            self.at += 1;
        }
    }

    #[cold]
    fn error<T>(&self, reason: impl Into<String>) -> Result<T, Syntax> {
        Err(Syntax::new(reason, self.base + self.at))
    }

    /// Returns a syntax error that names the `expected` token.
    #[cold]
    fn unexpected<T>(&self, expected: &str) -> Result<T, Syntax> {
        match self.text.get(self.at..).and_then(|rest| rest.chars().next()) {
            None => self.error(format!("the JSON ends where {expected} is expected")),
            Some(found) => self.error(format!("{expected} is expected here, not {found:?}")),
        }
    }

    /// Resumes the enclosing container after a complete value.
    fn value_done(&mut self) {
        self.expect = if self.open.is_empty() { Expect::Document } else { Expect::Next };
    }

    fn open(&mut self, map: bool) -> Event<'a> {
        self.at += 1;
        self.open.push(map);
        self.expect = if map { Expect::Key { first: true } } else { Expect::Value { first: true } };
        if map { Event::MapStart } else { Event::SeqStart }
    }

    fn close(&mut self) -> Event<'a> {
        self.at += 1;
        let map = self.open.pop();
        self.value_done();
        if map == Some(true) { Event::MapEnd } else { Event::SeqEnd }
    }

    #[inline]
    fn key(&mut self) -> Result<Event<'a>, Syntax> {
        if self.peek() != Some(b'"') {
            return self.unexpected("a key in double quotes");
        }
        let key = self.string()?;
        self.skip_space();
        if !self.eat(b':') {
            return self.unexpected("a colon");
        }
        self.expect = Expect::Value { first: false };
        Ok(Event::Text(key))
    }

    #[inline]
    fn value(&mut self) -> Result<Event<'a>, Syntax> {
        let event = match self.peek() {
            Some(b'{') => return Ok(self.open(true)),
            Some(b'[') => return Ok(self.open(false)),
            Some(b'"') => Event::Text(self.string()?),
            Some(b'-' | b'0'..=b'9') => Event::Plain(Cow::Borrowed(self.number()?)),
            _ => Event::Plain(Cow::Borrowed(self.keyword()?)),
        };
        self.value_done();
        Ok(event)
    }

    fn keyword(&mut self) -> Result<&'a str, Syntax> {
        let rest = self.text.get(self.at..).unwrap_or_default();
        for keyword in ["null", "true", "false"] {
            if rest.starts_with(keyword) {
                self.at += keyword.len();
                return Ok(keyword);
            }
        }
        self.unexpected("a value")
    }

    fn digits(&mut self) -> Result<(), Syntax> {
        if !matches!(self.peek(), Some(b'0'..=b'9')) {
            return self.unexpected("a digit");
        }
        while matches!(self.peek(), Some(b'0'..=b'9')) {
            self.at += 1;
        }
        Ok(())
    }

    fn number(&mut self) -> Result<&'a str, Syntax> {
        let start = self.at;
        self.eat(b'-');
        if !self.eat(b'0') {
            self.digits()?;
        }
        if self.eat(b'.') {
            self.digits()?;
        }
        if self.eat(b'e') || self.eat(b'E') {
            _ = self.eat(b'+') || self.eat(b'-');
            self.digits()?;
        }
        Ok(self.text.get(start..self.at).unwrap_or_default())
    }

    /// Parses a string. The result is borrowed if it has no escapes.
    #[inline(always)]
    fn string(&mut self) -> Result<Cow<'a, str>, Syntax> {
        self.at += 1;
        let start = self.at;
        self.skip_characters();
        if self.peek() != Some(b'"') {
            return self.escaped_string(start).map(Cow::Owned);
        }
        self.at += 1;
        Ok(Cow::Borrowed(self.text.get(start..self.at - 1).unwrap_or_default()))
    }

    /// Parses the rest of a string whose characters begin at `start`.
    #[cold]
    fn escaped_string(&mut self, mut start: usize) -> Result<String, Syntax> {
        let mut unescaped = String::new();
        loop {
            match self.peek() {
                None => return self.error("the JSON ends inside a string"),
                Some(b'"') => break,
                Some(b'\\') => {
                    unescaped.push_str(self.text.get(start..self.at).unwrap_or_default());
                    self.at += 1;
                    unescaped.push(self.escape()?);
                    start = self.at;
                }
                Some(0..=0x1f) => return self.error("a control character inside a string must be escaped"),
                Some(_) => self.skip_characters(),
            }
        }

        let rest = self.text.get(start..self.at).unwrap_or_default();
        self.at += 1;
        unescaped.push_str(rest);
        Ok(unescaped)
    }

    fn escape(&mut self) -> Result<char, Syntax> {
        let Some(letter) = self.peek() else { return self.error("the JSON ends inside a string") };
        let plain = match letter {
            b'"' | b'\\' | b'/' => char::from(letter),
            b'b' => '\u{8}',
            b'f' => '\u{c}',
            b'n' => '\n',
            b'r' => '\r',
            b't' => '\t',
            b'u' => return self.unicode(),
            _ => return self.unexpected("one of \" \\ / b f n r t u after a backslash"),
        };
        self.at += 1;
        Ok(plain)
    }

    fn unicode(&mut self) -> Result<char, Syntax> {
        let high = self.hex()?;
        if (0xd800..0xdc00).contains(&high) && self.text.as_bytes().get(self.at..self.at + 2) == Some(b"\\u")
        {
            let before = self.at;
            self.at += 1;
            let low = self.hex()?;
            if (0xdc00..0xe000).contains(&low) {
                let code = 0x1_0000 + ((high - 0xd800) << 10) + (low - 0xdc00);
                return Ok(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
            }
            self.at = before;
        }
        Ok(char::from_u32(high).unwrap_or(char::REPLACEMENT_CHARACTER))
    }

    /// Parses the four hexadecimal digits after `u`.
    fn hex(&mut self) -> Result<u32, Syntax> {
        let digits = self.text.get(self.at + 1..self.at + 5).unwrap_or_default();
        let valid = digits.len() == 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        match u32::from_str_radix(digits, 16) {
            Ok(code) if valid => {
                self.at += 5;
                Ok(code)
            }
            _ => self.error("four hexadecimal digits are expected after \\u"),
        }
    }
}

impl<'a> Events<'a> for Json<'a> {
    #[inline]
    fn next(&mut self) -> Result<Option<Token<'a>>, Syntax> {
        self.skip_space();
        if self.expect == Expect::Next {
            match (self.peek(), self.open.last()) {
                (Some(b','), Some(is_map)) => {
                    self.at += 1;
                    self.expect =
                        if *is_map { Expect::Key { first: false } } else { Expect::Value { first: false } };
                    self.skip_space();
                }
                (Some(b'}'), Some(true)) | (Some(b']'), Some(false)) => {}
                (_, Some(true)) => return self.unexpected("a comma or a closing brace"),
                _ => return self.unexpected("a comma or a closing bracket"),
            }
        }

        let offset = self.base + self.at;
        let event = match (self.expect, self.peek()) {
            (Expect::Document, None) => return Ok(None),
            (Expect::Document | Expect::Value { .. }, Some(byte)) if byte != b']' => self.value()?,
            (Expect::Key { first: true }, Some(b'}'))
            | (Expect::Value { first: true }, Some(b']'))
            | (Expect::Next, _) => self.close(),
            (Expect::Key { .. }, _) => self.key()?,
            _ => return self.unexpected("a value"),
        };
        Ok(Some(Token { event, offset, anchor: 0 }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(text: &str) -> Result<Vec<Event<'_>>, Syntax> {
        let mut reader = Json::new(text, 0);
        let mut events = Vec::new();
        while let Some(token) = reader.next()? {
            events.push(token.event);
        }
        Ok(events)
    }

    fn plain(text: &str) -> Event<'_> {
        Event::Plain(Cow::Borrowed(text))
    }

    fn text(text: &str) -> Event<'_> {
        Event::Text(Cow::Borrowed(text))
    }

    #[test]
    fn values_become_events() {
        let found = events(r#" {"a":[1,-2.5e+3,true,null],"b":{},"c":"x"} [] "#).unwrap();
        assert_eq!(
            found,
            [
                Event::MapStart,
                text("a"),
                Event::SeqStart,
                plain("1"),
                plain("-2.5e+3"),
                plain("true"),
                plain("null"),
                Event::SeqEnd,
                text("b"),
                Event::MapStart,
                Event::MapEnd,
                text("c"),
                text("x"),
                Event::MapEnd,
                Event::SeqStart,
                Event::SeqEnd,
            ]
        );
    }

    #[test]
    fn escapes_are_resolved() {
        let found = events(r#""a\n\"\\\/\u0041\ud83d\ude00\ud83dx""#).unwrap();
        assert_eq!(found, [text("a\n\"\\/A\u{1f600}\u{fffd}x")]);
    }

    #[test]
    fn special_characters_are_found_at_every_position_of_a_string() {
        for length in 0..20 {
            for fill in ["a", " ", "é"] {
                let start = fill.repeat(length);
                let indent = " ".repeat(length);
                let input = format!("{indent}\"{start}\"\n{indent}\"{start}\\t{start}\"");
                assert_eq!(events(&input).unwrap(), [text(&start), text(&format!("{start}\t{start}"))]);
                let error = events(&format!("\"{start}\u{1f}{start}\"")).unwrap_err();
                assert_eq!(error.offset, start.len() + 1);
            }
        }
    }

    #[test]
    fn invalid_json_is_rejected_with_its_offset() {
        for (input, offset) in [
            ("{", 1),
            ("{\"a\"}", 4),
            ("{\"a\":}", 5),
            ("{\"a\":1,}", 7),
            ("{a:1}", 1),
            ("[1,]", 3),
            ("[1 2]", 3),
            ("[1}", 2),
            ("{\"a\":1]", 6),
            ("]", 0),
            ("01", 1),
            ("1.", 2),
            ("-", 1),
            ("1e", 2),
            ("nul", 0),
            ("\"a", 2),
            ("\"\\x\"", 2),
            ("\"\\u12g4\"", 2),
            ("\"\\u+123\"", 2),
            ("\"a\u{1}\"", 2),
        ] {
            let found = events(input);
            let expected = if input == "01" { None } else { Some(offset) };
            assert_eq!(found.err().map(|error| error.offset), expected, "{input}");
        }
    }
}
