//! Evaluates the calculations in explanations, as a reader would.
//!
//! A calculation of whole numbers truncates each division, as Go does. In one with decimals, each of them may be off by
//! one in its last digit, unless they are amounts of a resource: `1.5` cores are exactly 1500m.
//! Words and the remarks in parentheses are ignored.

use std::iter::Peekable;

const RELATIONS: [&str; 4] = ["=", ">", "<=", ">="];
const UNITS: [(&str, i32); 7] =
    [("", 0), ("m", 0), ("Ki", 10), ("Mi", 20), ("Gi", 30), ("Ti", 40), ("Pi", 50)];

/// A number, and how far the value that it stands for may be from it.
#[derive(Clone, Copy, Debug)]
struct Number {
    value: f64,
    margin: f64,
}

impl Number {
    fn parse(word: &str) -> Option<Self> {
        let digits = word.trim_end_matches(char::is_alphabetic);
        let (_, exponent) = UNITS.iter().find(|(unit, _)| *unit == &word[digits.len()..])?;
        let unit = 2_f64.powi(*exponent);
        let margin = digits.split_once('.').map_or(0.0, |(_, decimals)| 0.1_f64.powi(decimals.len() as i32));
        Some(Self { value: digits.parse::<f64>().ok()? * unit, margin: margin * unit })
    }

    fn equals(self, other: Self) -> bool {
        (self.value - other.value).abs() <= self.margin + other.margin + 1e-9
    }
}

struct Parser<'a> {
    tokens: Peekable<std::slice::Iter<'a, &'a str>>,
    truncates: bool,
}

impl Parser<'_> {
    fn eat(&mut self, token: &str) -> bool {
        self.tokens.next_if(|next| **next == token).is_some()
    }

    fn sum(&mut self) -> Option<Number> {
        let mut sum = self.product()?;
        while let Some(operator) = self.tokens.next_if(|next| ["+", "-"].contains(*next)) {
            let term = self.product()?;
            sum.value += if *operator == "+" { term.value } else { -term.value };
            sum.margin += term.margin;
        }
        Some(sum)
    }

    fn product(&mut self) -> Option<Number> {
        let mut left = self.operand()?;
        while let Some(operator) = self.tokens.next_if(|next| ["x", "/"].contains(*next)) {
            let right = self.operand()?;
            left = if *operator == "x" {
                let margin = left.margin * right.value.abs() + right.margin * left.value.abs();
                Number { value: left.value * right.value, margin }
            } else {
                let quotient = left.value / right.value;
                let value = if self.truncates { quotient.trunc() } else { quotient };
                Number { value, margin: left.margin / right.value.abs() }
            };
        }
        Some(left)
    }

    fn operand(&mut self) -> Option<Number> {
        match *self.tokens.next()? {
            "(" => self.sum().filter(|_| self.eat(")")),
            "|" => self.sum().filter(|_| self.eat("|")).map(|it| Number { value: it.value.abs(), ..it }),
            "stddev" if self.eat("(") => {
                let mut all = vec![self.sum()?];
                while !self.eat(")") {
                    all.push(self.sum()?);
                }
                let mean =
                    |f: &dyn Fn(f64) -> f64| all.iter().map(|it| f(it.value)).sum::<f64>() / all.len() as f64;
                let center = mean(&|value| value);
                let margin = all.iter().map(|it| it.margin).fold(0.0, f64::max);
                Some(Number { value: mean(&|value| (value - center).powi(2)).sqrt(), margin })
            }
            word => Number::parse(word),
        }
    }
}

/// Removes the remarks, such as `(the pod itself)`, and the commas between arguments.
fn without_remarks(line: &str) -> String {
    let mut parts = line.split('(');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(')') {
            Some((inside, rest)) if inside.starts_with(char::is_alphabetic) && !inside.contains(" - ") => {
                text += rest
            }
            Some((inside, rest)) => text += &format!("({}){rest}", inside.replace(',', "")),
            None => text += &format!("({part}"),
        }
    }
    text
}

/// Returns the values of the sides of a clause such as `3 > 4 - 2 = 2`, or `None` unless all its relations hold.
fn sides(clause: &str) -> Option<Vec<Number>> {
    let spaced = clause.replace('(', " ( ").replace(')', " ) ").replace('|', " | ");
    let is_word = |token: &str| token.chars().all(|c| c.is_alphabetic() || c == '%');
    let tokens = spaced.split_whitespace().take_while(|token| *token != "of");
    let tokens: Vec<&str> =
        tokens.filter(|token| !is_word(token) || ["x", "stddev"].contains(token)).collect();
    let mut parser = Parser { tokens: tokens.iter().peekable(), truncates: !clause.contains('.') };
    let mut sides = vec![parser.sum()?];
    while let Some(relation) = parser.tokens.next() {
        let (left, right) = (sides[sides.len() - 1], parser.sum()?);
        let holds = match *relation {
            "=" => left.equals(right),
            ">" => left.value > right.value,
            "<=" => left.value <= right.value,
            ">=" => left.value >= right.value,
            _ => false,
        };
        sides.push(holds.then_some(right)?);
    }
    Some(sides)
}

/// Returns the number of calculations in a line, or `None` if one of them is wrong or cannot be read.
pub fn evaluate(line: &str) -> Option<usize> {
    let line = without_remarks(line).replace(": ", ", ").replace("; ", ", ");
    let (mut n_calculations, mut previous) = (0, Vec::new());
    for clause in line.split(", ") {
        let after = |words: &str| clause.strip_prefix(words).and_then(Number::parse).map(|it| it.value);
        let result = previous.last().copied().unwrap_or(Number { value: f64::NAN, margin: 0.0 });
        let holds = if let Some(whole) = after("truncated to ") {
            (0.0..1.0).contains(&(result.value - whole))
        } else if let Some(whole) = after("rounded to ") {
            (result.value - whole).abs() <= 0.5
        } else if let Some(shortfall) = after("short by ") {
            Number { value: previous.first()?.value - result.value, ..result }
                .equals(Number { value: shortfall, margin: 0.0 })
        } else if clause.split(' ').any(|word| RELATIONS.contains(&word)) {
            previous = sides(clause)?;
            true
        } else {
            previous = Number::parse(clause).into_iter().collect();
            continue;
        };
        n_calculations += holds.then_some(1)?;
    }
    Some(n_calculations)
}

/// Like [`evaluate`], for a line whose decimals are amounts of one resource. They must add up exactly as shown.
pub fn evaluate_amounts(line: &str) -> Option<usize> {
    let (mut words, mut is_percentage) = (Vec::new(), false);
    let mut previous = "";
    for word in line.split(' ') {
        // The factor 100 and what follows from the division are no amounts.
        is_percentage |= previous == "=" && line.contains(" / ");
        let digits = word.trim_matches(|c: char| !c.is_ascii_digit());
        words.push(match digits.parse::<f64>() {
            Ok(amount) if previous != "x" && !is_percentage => {
                word.replace(digits, &format!("{:.0}", amount * 1000.0))
            }
            _ => word.to_owned(),
        });
        previous = word;
    }
    evaluate(&words.join(" "))
}

#[test]
fn amounts_with_decimals_have_no_margin() {
    let pairs = [
        ("cpu: 1.5 > 4 - 2.8 = 1.2, short by 0.3", "2.8", "2.801"),
        ("cpu: (8 - 0.75) x 100 / 8 = 90", "90", "91"),
        ("memory: (16Gi - 8.06Gi) x 100 / 16Gi = 49", "49", "50"),
    ];
    for (line, right, wrong) in pairs {
        assert!(evaluate_amounts(line).is_some_and(|n| n > 0), "{line}");
        assert_eq!(evaluate_amounts(&line.replace(right, wrong)), None, "{line} with {wrong}");
    }
}

#[test]
fn the_evaluator_accepts_only_correct_calculations() {
    let pairs = [
        ("cpu: 1500m > 4000m - 3000m = 1000m, short by 500m", "by 500m", "by 400m"),
        ("cpu: 1000m <= 4000m - 3000m = 1000m", "<=", ">"),
        ("memory: (16Gi - 6144Mi) x 100 / 16Gi = 62", "62", "63"),
        (
            "zone=a: 3 matching + 1 (the pod itself) - 1 (minimum, in b) = 3 > maxSkew 2",
            "maxSkew 2",
            "maxSkew 3",
        ),
        ("100 - |40 - 25| / 2 = 92.50, truncated to 92", "to 92", "to 93"),
        ("100 - stddev(10, 10, 40) = 85.86, truncated to 85", "85.86", "85.80"),
        ("zone=a: 3 matching x 1.386 + (maxSkew 2 - 1) = 5.16", "5.16", "5.20"),
        ("raw: 5.16, rounded to 5; lower is better", "to 5", "to 6"),
        ("least allocated: (22 + 62) / 2 = 42", "22 + 62", ""),
    ];
    for (line, right, wrong) in pairs {
        assert!(evaluate(line).is_some_and(|n| n > 0), "{line}");
        assert_eq!(evaluate(&line.replace(right, wrong)), None, "{line} with {wrong}");
    }
}
