//! Named formats, such as `format.dns1123Label().validate(text)`.
//!
//! See "Kubernetes format library" in the documentation of CEL in Kubernetes.

use base64::Engine;
use base64::engine::general_purpose::{GeneralPurpose, PAD};

use super::super::regex::Regex;
use super::super::time::Timestamp;
use super::super::url::Url;
use super::super::value::{Fault, Native, Outcome, Value};
use schedscope_api::label::{self, NameFormat};

const NAMES: [(&str, u64); 13] = [
    ("dns1123Label", 30),
    ("dns1123Subdomain", 60),
    ("dns1035Label", 30),
    ("qualifiedName", 60),
    ("dns1123LabelPrefix", 30),
    ("dns1123SubdomainPrefix", 60),
    ("dns1035LabelPrefix", 30),
    ("labelValue", 40),
    ("uri", 1_103),
    ("uuid", 70),
    ("byte", 84),
    ("date", 71),
    ("datetime", 71),
];

/// Returns the regular expression length assumed for the cost of a format.
pub(in super::super) fn size(name: &str) -> u64 {
    NAMES.iter().find(|(candidate, _)| *candidate == name).map_or(1, |(_, size)| *size)
}

pub(super) fn native(overload: &str) -> Option<Native> {
    Some(match overload {
        "format-named" => |args| match args {
            [Value::String(name)] => {
                let found = NAMES.iter().find(|(candidate, _)| *candidate == &**name);
                Ok(Value::Optional(found.map(|(name, _)| Value::Format(name).into())))
            }
            _ => Err(Fault::no_overload()),
        },
        "format-validate" => validate,
        "format.dns1123Label" => |_| Ok(Value::Format("dns1123Label")),
        "format.dns1123Subdomain" => |_| Ok(Value::Format("dns1123Subdomain")),
        "format.dns1035Label" => |_| Ok(Value::Format("dns1035Label")),
        "format.qualifiedName" => |_| Ok(Value::Format("qualifiedName")),
        "format.dns1123LabelPrefix" => |_| Ok(Value::Format("dns1123LabelPrefix")),
        "format.dns1123SubdomainPrefix" => |_| Ok(Value::Format("dns1123SubdomainPrefix")),
        "format.dns1035LabelPrefix" => |_| Ok(Value::Format("dns1035LabelPrefix")),
        "format.labelValue" => |_| Ok(Value::Format("labelValue")),
        "format.uri" => |_| Ok(Value::Format("uri")),
        "format.uuid" => |_| Ok(Value::Format("uuid")),
        "format.byte" => |_| Ok(Value::Format("byte")),
        "format.date" => |_| Ok(Value::Format("date")),
        "format.datetime" => |_| Ok(Value::Format("datetime")),
        _ => return None,
    })
}

fn validate(args: &[Value]) -> Outcome {
    let [Value::Format(format), Value::String(text)] = args else { return Err(Fault::no_overload()) };
    let errors = errors(format, text);
    if errors.is_empty() {
        return Ok(Value::Optional(None));
    }
    Ok(Value::some(Value::list(errors.into_iter().map(Value::string).collect())))
}

/// The time of day of a `datetime`, in lower case. Any character may introduce the fraction, and offsets are not checked.
const TIME: &str = "([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](.[0-9]+)?(z|[+-][0-9]{2}:[0-9]{2})";

/// Returns the validation errors of `text` in the named format.
fn errors(format: &str, text: &str) -> Vec<String> {
    // A prefix is completed by a generated suffix, so a final dash, and the byte before it, count as one letter.
    if let Some(format) = format.strip_suffix("Prefix")
        && let [start @ .., _, b'-'] = text.as_bytes()
    {
        return errors(format, &format!("{}a", String::from_utf8_lossy(start)));
    }

    match format.trim_end_matches("Prefix") {
        "dns1123Label" => NameFormat::DNS_1123_LABEL.errors(text).collect(),
        "dns1123Subdomain" => NameFormat::DNS_1123_SUBDOMAIN.errors(text).collect(),
        "dns1035Label" => NameFormat::DNS_1035_LABEL.errors(text).collect(),
        "qualifiedName" => label::key_errors(text),
        "labelValue" => label::value_errors(text),
        "uri" => Url::validate(text).err().iter().map(ToString::to_string).collect(),
        "uuid" => unless(
            matches(text, "(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}"),
            "does not match the UUID format",
        ),
        "byte" => unless(is_base64(text), "invalid base64"),
        "date" => unless(is_date(text), "invalid date"),
        _ => {
            let text = text.to_lowercase();
            let mut parts = text.split('t');
            let is_valid =
                parts.next().is_some_and(is_date) && parts.next().is_some_and(|time| matches(time, TIME));
            unless(is_valid, "invalid datetime")
        }
    }
}

fn is_date(text: &str) -> bool {
    text.len() == 10 && Timestamp::parse(&format!("{text}T00:00:00Z")).is_some()
}

fn unless(is_valid: bool, error: &str) -> Vec<String> {
    if is_valid { Vec::new() } else { vec![error.to_owned()] }
}

fn matches(text: &str, pattern: &str) -> bool {
    Regex::new(&format!("^(?:{pattern})$")).is_ok_and(|regex| regex.is_match(text))
}

/// Returns whether `text` is non-empty, padded base64. Unused bits of the last character need not be zero.
fn is_base64(text: &str) -> bool {
    const ENGINE: GeneralPurpose =
        GeneralPurpose::new(&base64::alphabet::STANDARD, PAD.with_decode_allow_trailing_bits(true));
    !text.is_empty() && ENGINE.decode(text).is_ok()
}
