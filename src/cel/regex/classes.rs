//! RE2's character classes in the syntax of the `regex` crate.
//!
//! Every result is valid inside brackets. All but that of [`range`] are also valid outside.

use regex_syntax::ast::ClassAsciiKind;

/// The class without members.
const EMPTY: &str = r"[^\x00-\x{10FFFF}]";

/// The Unicode general categories and their aliases.
const CATEGORIES: &str = "\
    Any ASCII Assigned C Cc Cf Cn Co Cs L LC Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S \
    Sc Sk Sm So Z Zl Zp Zs CasedLetter ClosePunctuation CombiningMark ConnectorPunctuation Control \
    CurrencySymbol DashPunctuation DecimalNumber EnclosingMark FinalPunctuation Format InitialPunctuation \
    Letter LetterNumber LineSeparator LowercaseLetter Mark MathSymbol ModifierLetter ModifierSymbol \
    NonspacingMark Number OpenPunctuation Other OtherLetter OtherNumber OtherPunctuation OtherSymbol \
    ParagraphSeparator PrivateUse Punctuation Separator SpaceSeparator SpacingMark Surrogate Symbol \
    TitlecaseLetter Unassigned UppercaseLetter cntrl digit punct";

/// The Unicode scripts that Go 1.26 accepts. It rejects abbreviations and names of more than one word.
const SCRIPTS: &str = "\
    Adlam Ahom Arabic Armenian Avestan Balinese Bamum Batak Bengali Bhaiksuki Bopomofo Brahmi Braille \
    Buginese Buhid Carian Chakma Cham Cherokee Chorasmian Common Coptic Cuneiform Cypriot Cyrillic Deseret \
    Devanagari Dogra Duployan Elbasan Elymaic Ethiopic Georgian Glagolitic Gothic Grantha Greek Gujarati \
    Gurmukhi Han Hangul Hanunoo Hatran Hebrew Hiragana Inherited Javanese Kaithi Kannada Katakana Kawi \
    Kharoshthi Khmer Khojki Khudawadi Lao Latin Lepcha Limbu Lisu Lycian Lydian Mahajani Makasar Malayalam \
    Mandaic Manichaean Marchen Medefaidrin Miao Modi Mongolian Mro Multani Myanmar Nabataean Nandinagari \
    Newa Nko Nushu Ogham Oriya Osage Osmanya Palmyrene Phoenician Rejang Runic Samaritan Saurashtra \
    Sharada Shavian Siddham Sinhala Sogdian Soyombo Sundanese Syriac Tagalog Tagbanwa Takri Tamil Tangsa \
    Tangut Telugu Thaana Thai Tibetan Tifinagh Tirhuta Toto Ugaritic Vai Vithkuqi Wancho Yezidi Yi";

pub(super) fn bracket(members: &str, negated: bool) -> String {
    format!("[{}{members}]", if negated { "^" } else { "" })
}

/// Translates a single code point. A surrogate matches nothing, because strings cannot contain one.
pub(super) fn character(code: u32) -> String {
    if char::from_u32(code).is_some() { format!(r"\x{{{code:X}}}") } else { EMPTY.to_owned() }
}

/// Translates the code points from `first` to `last`, without surrogates.
pub(super) fn range(first: u32, last: u32) -> String {
    let first = char::from_u32(first).unwrap_or('\u{E000}');
    let last = char::from_u32(last).unwrap_or('\u{D7FF}');
    if first > last {
        return EMPTY.to_owned();
    }
    format!("{}-{}", character(first.into()), character(last.into()))
}

/// Translates the class `\d`, `\s` or `\w`, which are ASCII-only, or its uppercase negation.
pub(super) fn perl(letter: char) -> Option<String> {
    let members = match letter.to_ascii_lowercase() {
        'd' => "0-9",
        's' => r"\t\n\f\r ",
        'w' => "0-9A-Za-z_",
        _ => return None,
    };
    Some(bracket(members, letter.is_ascii_uppercase()))
}

/// Translates the class `[:name:]` or `[:^name:]`.
pub(super) fn ascii(name: &str) -> Option<String> {
    ClassAsciiKind::from_name(name.strip_prefix('^').unwrap_or(name)).map(|_| format!("[[:{name}:]]"))
}

/// Translates the class `\p{name}` or `\p{^name}`. Case, spaces, hyphens and underscores in the name are
/// ignored.
pub(super) fn unicode(name: &str, negated: bool) -> Option<String> {
    let (name, negated) = name.strip_prefix('^').map_or((name, negated), |name| (name, !negated));
    let name = name.replace([' ', '-', '_'], "").to_ascii_lowercase();
    let is_in = |names: &str| names.split(' ').any(|candidate| candidate.eq_ignore_ascii_case(&name));
    let members = match name.as_str() {
        "cs" | "surrogate" => EMPTY.to_owned(),
        _ if is_in(CATEGORIES) => format!(r"\p{{gc={name}}}"),
        _ if is_in(SCRIPTS) => format!(r"\p{{sc={name}}}"),
        _ => return None,
    };
    Some(bracket(&members, negated))
}
