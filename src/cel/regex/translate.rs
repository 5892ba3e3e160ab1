//! Rewrites an RE2 pattern in the syntax of the `regex` crate.
//!
//! The grammar is that of <https://github.com/google/re2/wiki/Syntax>. The output has no captures, spells out
//! characters as `\x{..}` and repeats the active flags on every atom, so that none of the crate's extensions apply.

use std::collections::BTreeSet;

use super::{Reason, RegexError, classes};

/// The highest repetition count, also for the product of nested counts.
const MAX_REPEAT: u32 = 1000;

type Result<T> = std::result::Result<T, RegexError>;

pub(super) fn translate(pattern: &str) -> Result<String> {
    let mut input = Input { rest: pattern };
    let mut output = Output::default();
    while !input.rest.is_empty() {
        let start = input;
        if let Some(repetition) = input.repetition() {
            let operator = input.since(start);
            if input.repetition().is_some() {
                return Err(Reason::NestedRepetition.at(input.since(start)));
            }
            output.repeat(&repetition).map_err(|reason| reason.at(operator))?;
        } else if input.eat("(") {
            let (flags, opens_group) = input.group_header(start, output.group.flags.clone())?;
            if opens_group {
                output.open_group();
            }
            output.group.flags = flags;
        } else if input.eat(")") {
            output.close_group().map_err(|reason| reason.at(pattern))?;
        } else if input.eat("|") {
            output.alternative();
        } else if input.eat(r"\Q") {
            let (quoted, rest) = input.rest.split_once(r"\E").unwrap_or((input.rest, ""));
            for c in quoted.chars() {
                output.atom(&classes::character(c.into()));
            }
            input.rest = rest;
        } else {
            output.atom(&input.atom()?);
        }
    }
    output.finish().map_err(|reason| reason.at(pattern))
}

/// The active flags, of `i`, `m`, `s` and `U`.
type Flags = BTreeSet<char>;

struct Repetition {
    min: u32,
    max: Option<u32>,
    lazy: bool,
}

/// The unread part of a pattern.
#[derive(Clone, Copy)]
struct Input<'a> {
    rest: &'a str,
}

impl<'a> Input<'a> {
    /// Returns the text consumed since `start`.
    fn since(self, start: Self) -> &'a str {
        start.rest.strip_suffix(self.rest).unwrap_or(start.rest)
    }

    fn next(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }

    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    /// Consumes up to and including `end`, and returns what precedes it.
    fn until(&mut self, end: &str) -> Option<&'a str> {
        let (text, rest) = self.rest.split_once(end)?;
        self.rest = rest;
        Some(text)
    }

    /// Consumes at most `limit` digits.
    fn digits(&mut self, radix: u32, limit: usize) -> &'a str {
        let count = self.rest.chars().take(limit).take_while(|c| c.is_digit(radix)).count();
        let (digits, rest) = self.rest.split_at(count);
        self.rest = rest;
        digits
    }

    /// Runs `parse`, and consumes nothing if it fails.
    fn attempt<T>(&mut self, parse: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut ahead = *self;
        parse(&mut ahead).inspect(|_| *self = ahead)
    }

    /// Consumes a repetition operator. Braces that do not form one are ordinary characters.
    fn repetition(&mut self) -> Option<Repetition> {
        let (min, max) = self.attempt(|input| match input.next()? {
            '*' => Some((0, None)),
            '+' => Some((1, None)),
            '?' => Some((0, Some(1))),
            '{' => {
                let min = input.count()?;
                let max = if input.eat(",") { input.attempt(Self::count) } else { Some(min) };
                input.eat("}").then_some((min, max))
            }
            _ => None,
        })?;
        Some(Repetition { min, max, lazy: self.eat("?") })
    }

    /// Consumes a decimal number without leading zeros.
    fn count(&mut self) -> Option<u32> {
        let digits = self.digits(10, usize::MAX);
        (digits == "0" || digits.starts_with(|c| c != '0')).then(|| digits.parse().unwrap_or(u32::MAX))
    }

    /// Consumes what follows `(`. Returns the new flags, and `false` for `(?flags)`, which opens no group.
    fn group_header(&mut self, start: Self, mut flags: Flags) -> Result<(Flags, bool)> {
        if self.eat("?P<") || self.eat("?<") {
            let is_word = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            return match self.until(">") {
                Some(name) if !name.is_empty() && is_word(name) => Ok((flags, true)),
                Some(_) => Err(Reason::GroupName.at(self.since(start))),
                None => Err(Reason::GroupName.at(start.rest)),
            };
        }

        if !self.eat("?") {
            return Ok((flags, true));
        }

        flags.extend(self.flag_letters().chars());
        let cleared = self.eat("-").then(|| self.flag_letters());
        flags.retain(|flag| !cleared.is_some_and(|cleared| cleared.contains(*flag)));
        match self.next() {
            Some(end @ (':' | ')')) if cleared != Some("") => Ok((flags, end == ':')),
            _ => Err(Reason::GroupSyntax.at(self.since(start))),
        }
    }

    fn flag_letters(&mut self) -> &'a str {
        let start = *self;
        self.rest = self.rest.trim_start_matches(['i', 'm', 's', 'U']);
        self.since(start)
    }

    /// Consumes and translates an assertion or an expression for a single character.
    fn atom(&mut self) -> Result<String> {
        const FIXED: [(&str, &str); 7] = [
            (".", "."),
            ("^", "^"),
            ("$", "$"),
            (r"\A", r"\A"),
            (r"\z", r"\z"),
            (r"\b", r"(?-u:\b)"),
            (r"\B", r"(?-u:\B)"),
        ];
        if let Some((_, translated)) = FIXED.iter().find(|(syntax, _)| self.eat(syntax)) {
            Ok((*translated).to_owned())
        } else if self.rest.starts_with('[') {
            self.bracketed_class()
        } else if let Some(class) = self.escaped_class()? {
            Ok(class)
        } else {
            self.code_point().map(classes::character)
        }
    }

    /// Consumes `[...]`. A `]` in first place is an ordinary character.
    fn bracketed_class(&mut self) -> Result<String> {
        let start = *self;
        self.next();
        let negated = self.eat("^");
        let mut members = String::new();
        while members.is_empty() || !self.eat("]") {
            if self.rest.is_empty() {
                return Err(Reason::UnclosedClass.at(start.rest));
            }
            members += &self.class_member()?;
        }
        Ok(classes::bracket(&members, negated))
    }

    /// Consumes a named class, a range or a character. A `-` that is not between two characters is an ordinary one.
    fn class_member(&mut self) -> Result<String> {
        let start = *self;
        if let Some(name) = self.attempt(|input| input.eat("[:").then(|| input.until(":]"))?) {
            return classes::ascii(name).ok_or_else(|| Reason::ClassRange.at(self.since(start)));
        }
        if let Some(class) = self.escaped_class()? {
            return Ok(class);
        }
        let first = self.code_point()?;
        let is_range = self.rest != "-" && !self.rest.starts_with("-]") && self.eat("-");
        let last = if is_range { self.code_point()? } else { first };
        if first > last {
            return Err(Reason::ClassRange.at(self.since(start)));
        }
        Ok(classes::range(first, last))
    }

    /// Consumes a class such as `\d`, `\pL` or `\P{Greek}`, if one follows.
    fn escaped_class(&mut self) -> Result<Option<String>> {
        let start = *self;
        let negated = self.eat(r"\P");
        if !negated && !self.eat(r"\p") {
            return Ok(self.attempt(|input| input.eat(r"\").then(|| classes::perl(input.next()?))?));
        }
        let name =
            if self.eat("{") { self.until("}").map(str::to_owned) } else { self.next().map(String::from) };
        let class = name.and_then(|name| classes::unicode(&name, negated));
        class.map(Some).ok_or_else(|| Reason::ClassRange.at(self.since(start)))
    }

    /// Consumes a literal or escaped character. The result can be a surrogate, which is not a `char`.
    fn code_point(&mut self) -> Result<u32> {
        let start = *self;
        let code = if self.eat(r"\") { self.escape() } else { self.next().map(u32::from) };
        code.ok_or_else(|| Reason::Escape.at(self.since(start)))
    }

    /// Consumes what follows a backslash.
    fn escape(&mut self) -> Option<u32> {
        let octal = self.digits(8, 3);
        if !octal.is_empty() {
            // A single digit other than 0 would be a backreference.
            return u32::from_str_radix(octal, 8).ok().filter(|code| octal.len() > 1 || *code == 0);
        }

        match self.next()? {
            'a' => Some(0x07),
            't' => Some(0x09),
            'n' => Some(0x0A),
            'v' => Some(0x0B),
            'f' => Some(0x0C),
            'r' => Some(0x0D),
            'x' if self.eat("{") => {
                let code = u32::from_str_radix(self.digits(16, usize::MAX), 16).ok();
                code.filter(|code| *code <= u32::from(char::MAX) && self.eat("}"))
            }
            'x' => {
                let digits = self.digits(16, 2);
                if digits.len() != 2 {
                    return None;
                }
                u32::from_str_radix(digits, 16).ok()
            }
            c => (c.is_ascii() && !c.is_ascii_alphanumeric()).then_some(c.into()),
        }
    }
}

/// The translated pattern so far.
#[derive(Default)]
struct Output {
    pieces: Vec<String>,
    /// The innermost open group, or the whole pattern.
    group: Group,
    /// The groups around it.
    enclosing: Vec<Group>,
}

#[derive(Default)]
struct Group {
    flags: Flags,
    /// Index of the first piece.
    start: usize,
    /// The highest product of nested repetition counts among the operands before `last`.
    copies: u32,
    /// The operand that a repetition operator would apply to.
    last: Option<Operand>,
}

struct Operand {
    /// Index of the first piece, which contains only the `(?:` of the groups that start there.
    start: usize,
    /// The highest product of nested repetition counts.
    copies: u32,
    /// Whether it ends with a repetition operator.
    repeated: bool,
}

impl Group {
    fn set_last(&mut self, operand: Option<Operand>) {
        if let Some(previous) = std::mem::replace(&mut self.last, operand) {
            self.copies = self.copies.max(previous.copies);
        }
    }
}

impl Output {
    fn atom(&mut self, atom: &str) {
        self.group.set_last(Some(Operand { start: self.pieces.len(), copies: 1, repeated: false }));
        self.pieces.push(String::new());
        let flags: String = self.group.flags.iter().collect();
        self.pieces.push(if flags.is_empty() { atom.to_owned() } else { format!("(?{flags}:{atom})") });
    }

    fn alternative(&mut self) {
        self.group.set_last(None);
        self.pieces.push("|".to_owned());
    }

    fn open_group(&mut self) {
        let inner = Group { start: self.pieces.len(), copies: 1, ..Group::default() };
        self.enclosing.push(std::mem::replace(&mut self.group, inner));
        self.pieces.push("(?:".to_owned());
    }

    fn close_group(&mut self) -> std::result::Result<(), Reason> {
        self.group.set_last(None);
        let outer = self.enclosing.pop().ok_or(Reason::UnopenedGroup)?;
        let Group { start, copies, .. } = std::mem::replace(&mut self.group, outer);
        self.group.set_last(Some(Operand { start, copies, repeated: false }));
        self.pieces.push(")".to_owned());
        Ok(())
    }

    fn repeat(&mut self, &Repetition { min, max, lazy }: &Repetition) -> std::result::Result<(), Reason> {
        let operand = self.group.last.as_mut().ok_or(Reason::NothingToRepeat)?;
        let count = max.unwrap_or(min.max(1));
        operand.copies = operand.copies.saturating_mul(count).max(1);
        if count < min || operand.copies > MAX_REPEAT {
            return Err(Reason::RepeatCount);
        }
        // Two operators can meet across an empty construct, as in `a+(?i)?`.
        if std::mem::replace(&mut operand.repeated, true)
            && let Some(first) = self.pieces.get_mut(operand.start)
        {
            first.push_str("(?:");
            self.pieces.push(")".to_owned());
        }
        let max = max.map(|max| max.to_string()).unwrap_or_default();
        let lazy = if lazy == self.group.flags.contains(&'U') { "" } else { "?" };
        self.pieces.push(format!("{{{min},{max}}}{lazy}"));
        Ok(())
    }

    fn finish(self) -> std::result::Result<String, Reason> {
        if self.enclosing.is_empty() { Ok(self.pieces.concat()) } else { Err(Reason::UnclosedGroup) }
    }
}
