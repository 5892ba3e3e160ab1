//! Unescapes string and bytes literals, following cel-go's `parser/unescape.go`.

/// An invalid escape sequence or literal. The messages match cel-go's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum EscapeError {
    #[error("unable to unescape string")]
    Invalid,
    #[error("unable to unescape octal sequence in string")]
    InvalidOctal,
    #[error("unable to unescape string, found '\\' as last character")]
    TrailingBackslash,
    #[error("invalid unicode code point")]
    InvalidCodePoint,
}

/// Returns the value of a quoted literal. If `bytes` is set, numeric escapes denote bytes rather than
/// characters.
pub(super) fn unescape(literal: &str, bytes: bool) -> Result<Vec<u8>, EscapeError> {
    let text = literal.replace("\r\n", "\n").replace('\r', "\n");
    let (raw, quoted) = match text.strip_prefix(['r', 'R']) {
        Some(rest) => (true, rest),
        None => (false, text.as_str()),
    };

    let quote = quoted.chars().next().filter(|c| matches!(c, '"' | '\'')).ok_or(EscapeError::Invalid)?;
    let triple = quote.to_string().repeat(3);
    let content = if quoted.len() >= 6 && quoted.starts_with(&triple) {
        quoted.get(3..).and_then(|rest| rest.strip_suffix(&triple)).ok_or(EscapeError::Invalid)?
    } else {
        quoted.get(1..).and_then(|rest| rest.strip_suffix(quote)).ok_or(EscapeError::Invalid)?
    };

    if raw {
        return Ok(content.as_bytes().to_vec());
    }

    let mut out = Vec::with_capacity(content.len());
    let mut rest = content;
    while let Some(c) = rest.chars().next() {
        rest = rest.get(c.len_utf8()..).unwrap_or_default();
        if c == '\\' {
            rest = escape(rest, bytes, &mut out)?;
        } else {
            push(&mut out, c);
        }
    }
    Ok(out)
}

fn push(out: &mut Vec<u8>, c: char) {
    out.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
}

/// Decodes the escape sequence after a backslash into `out` and returns the remaining text.
fn escape<'a>(text: &'a str, bytes: bool, out: &mut Vec<u8>) -> Result<&'a str, EscapeError> {
    let kind = text.chars().next().ok_or(EscapeError::TrailingBackslash)?;
    let rest = text.get(kind.len_utf8()..).unwrap_or_default();

    let simple = match kind {
        'a' => 7,
        'b' => 8,
        'f' => 12,
        'n' => b'\n',
        'r' => b'\r',
        't' => b'\t',
        'v' => 11,
        '\\' => b'\\',
        '\'' => b'\'',
        '"' => b'"',
        '`' => b'`',
        '?' => b'?',
        'x' | 'X' => return numeric(rest, 2, 16, bytes, EscapeError::Invalid, out),
        'u' if !bytes => return numeric(rest, 4, 16, bytes, EscapeError::Invalid, out),
        'U' if !bytes => return numeric(rest, 8, 16, bytes, EscapeError::Invalid, out),
        '0'..='3' => return numeric(text, 3, 8, bytes, EscapeError::InvalidOctal, out),
        _ => return Err(EscapeError::Invalid),
    };
    out.push(simple);
    Ok(rest)
}

fn numeric<'a>(
    text: &'a str,
    digits: usize,
    radix: u32,
    bytes: bool,
    invalid: EscapeError,
    out: &mut Vec<u8>,
) -> Result<&'a str, EscapeError> {
    let (number, rest) = text.split_at_checked(digits).ok_or(invalid)?;
    if !number.chars().all(|c| c.is_digit(radix)) {
        return Err(invalid);
    }

    let value = u32::from_str_radix(number, radix).map_err(|_| invalid)?;
    if bytes {
        out.push(u8::try_from(value).map_err(|_| invalid)?);
    } else {
        push(out, char::from_u32(value).ok_or(EscapeError::InvalidCodePoint)?);
    }
    Ok(rest)
}
