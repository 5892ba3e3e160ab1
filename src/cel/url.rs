//! URLs for the Kubernetes CEL URL library.
//!
//! The components are those of RFC 3986, section 3. Kubernetes accepts more characters than the RFC does; the sets
//! below were measured against it.

use std::collections::BTreeMap;
use std::fmt;
use std::net::Ipv6Addr;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};

use schedscope_api::go_quoted;

/// The punctuation of the RFC's `unreserved` and `sub-delims`, which every component accepts.
const COMMON_PUNCTUATION: &[u8] = b"-._~!$&'()*+,;=";
/// Further punctuation that a host may contain.
const HOST_PUNCTUATION: &[u8] = b":[]<>\"";
/// A query with more parameters than this is treated as empty.
const MAX_QUERY_PARAMETERS: usize = 10_000;

/// The characters that are percent-encoded when a component is formatted.
const ENCODED_IN_USERINFO: AsciiSet = except(NON_ALPHANUMERIC, b"-._~$&+,;=");
const ENCODED_IN_PATH: AsciiSet = except(&ENCODED_IN_USERINFO, b"/:@");
const ENCODED_IN_FRAGMENT: AsciiSet = except(&ENCODED_IN_PATH, b"?!()*");
const ENCODED_IN_HOST: AsciiSet = except(&except(NON_ALPHANUMERIC, COMMON_PUNCTUATION), HOST_PUNCTUATION);

const fn except(set: &AsciiSet, bytes: &[u8]) -> AsciiSet {
    match bytes {
        [] => set.union(AsciiSet::EMPTY),
        [first, rest @ ..] => except(&set.remove(*first), rest),
    }
}

/// A string that is not a valid URL.
// DIVERGES: In device selectors, the error message for an invalid URL can differ from kube-scheduler's.
#[derive(Debug, thiserror::Error)]
#[error("parse {}: {reason}", go_quoted(.text))]
pub(super) struct UrlError {
    text: String,
    reason: Reason,
}

#[derive(Debug, thiserror::Error)]
enum Reason {
    #[error("empty url")]
    Empty,
    #[error("net/url: invalid control character in URL")]
    ControlCharacter,
    #[error("missing protocol scheme")]
    EmptyScheme,
    #[error("invalid URI for request")]
    Relative,
    #[error("net/url: invalid userinfo")]
    Userinfo,
    #[error("invalid IP-literal")]
    IpLiteral,
    #[error("invalid character {} in host name", go_quoted(&.0.to_string()))]
    HostCharacter(char),
    #[error("invalid port {} after host", go_quoted(.0))]
    Port(String),
    #[error("invalid URL escape {}", go_quoted(.0))]
    Escape(String),
}

/// A parsed URL. It is displayed with a lower-case scheme and normalized percent-encoding.
#[derive(Clone, Debug)]
pub(super) struct Url {
    /// The scheme in lowercase, or empty if there is none.
    pub(super) scheme: String,
    /// The decoded host, with brackets and port.
    pub(super) host: String,
    /// The percent-encoded path. Empty for a rootless path, as in `mailto:a@example.com`.
    pub(super) escaped_path: String,
    query: String,
    normalized: String,
}

/// The unvalidated components of a URL, without the fragment.
struct Components<'a> {
    scheme: Option<&'a str>,
    authority: Option<&'a str>,
    path: &'a str,
    query: Option<&'a str>,
}

impl<'a> Components<'a> {
    fn split(text: &'a str) -> Self {
        let (rest, query) = split_optional(text, '?');
        let (scheme, rest) = match rest.split_once(':') {
            Some((scheme, rest)) if is_scheme(scheme) => (Some(scheme), rest),
            _ => (None, rest),
        };
        match rest.strip_prefix("//") {
            // Without a scheme, `///a` is a path.
            Some(rest) if scheme.is_some() || !rest.starts_with('/') => {
                let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                Self { scheme, authority: Some(authority), path, query }
            }
            _ => Self { scheme, authority: None, path: rest, query },
        }
    }

    fn is_rootless(&self) -> bool {
        self.scheme.is_some() && !self.path.starts_with('/')
    }
}

impl Url {
    /// Checks that `text` is an HTTP request target: an absolute URL, an absolute path or `*` (RFC 9112, section 3.2).
    ///
    /// A request target has no fragment, so `#` is an ordinary character here. This is the test of `isURL`.
    pub(super) fn validate(text: &str) -> Result<(), UrlError> {
        validate_request_target(text).map_err(|reason| UrlError { text: text.to_owned(), reason })
    }

    /// Parses a string that passes [`Self::validate`] as a URI reference.
    pub(super) fn parse(text: &str) -> Result<Self, UrlError> {
        Self::validate(text)?;
        let (rest, fragment) = split_optional(text, '#');
        Self::from_components(&Components::split(rest), fragment.unwrap_or_default())
            .map_err(|reason| UrlError { text: text.to_owned(), reason })
    }

    fn from_components(parts: &Components<'_>, fragment: &str) -> Result<Self, Reason> {
        let scheme = parts.scheme.unwrap_or_default().to_ascii_lowercase();
        let (userinfo, host) = match parts.authority.unwrap_or_default().rsplit_once('@') {
            Some((userinfo, host)) => (normalize_userinfo(userinfo)? + "@", host),
            None => (String::new(), parts.authority.unwrap_or_default()),
        };
        let host = decode_host(host, &scheme)?;
        let escaped_path =
            if parts.is_rootless() { String::new() } else { escape(parts.path, &ENCODED_IN_PATH)? };
        let fragment = escape(fragment, &ENCODED_IN_FRAGMENT)?;

        let authority = format!("{userinfo}{}", percent_encode(&host, &ENCODED_IN_HOST));
        let has_authority = parts.authority.is_some() && !(authority.is_empty() && parts.path.is_empty());
        let delimiter = |present: bool, delimiter: &'static str| if present { delimiter } else { "" };
        let query = parts.query.unwrap_or_default();
        let normalized = [
            scheme.as_str(),
            delimiter(parts.scheme.is_some(), ":"),
            delimiter(has_authority, "//"),
            &authority,
            if parts.is_rootless() { parts.path } else { &escaped_path },
            delimiter(parts.query.is_some(), "?"),
            query,
            delimiter(!fragment.is_empty(), "#"),
            &fragment,
        ]
        .concat();
        let host = String::from_utf8_lossy(&host).into_owned();
        Ok(Self { scheme, host, escaped_path, query: query.to_owned(), normalized })
    }

    /// Returns the host without port and brackets.
    pub(super) fn hostname(&self) -> &str {
        let (host, _) = self.host_and_port();
        host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host)
    }

    /// Returns the port, or an empty string if there is none.
    pub(super) fn port(&self) -> &str {
        self.host_and_port().1
    }

    fn host_and_port(&self) -> (&str, &str) {
        self.host.rsplit_once(':').filter(|(_, port)| is_port(port)).unwrap_or((&self.host, ""))
    }

    /// Returns the decoded query parameters, omitting those with a semicolon or an invalid escape.
    pub(super) fn query(&self) -> BTreeMap<String, Vec<String>> {
        let mut parameters: BTreeMap<String, Vec<String>> = BTreeMap::new();
        if self.query.split('&').count() > MAX_QUERY_PARAMETERS {
            return parameters;
        }
        let decode =
            |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();
        for pair in self.query.split('&') {
            if !pair.is_empty() && !pair.contains(';') && check_escapes(pair, |_| true).is_ok() {
                let (key, value) = split_optional(pair, '=');
                parameters.entry(decode(key)).or_default().push(decode(value.unwrap_or_default()));
            }
        }
        parameters
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.normalized)
    }
}

fn validate_request_target(text: &str) -> Result<(), Reason> {
    if text.contains(|c: char| c.is_ascii_control()) {
        return Err(Reason::ControlCharacter);
    }
    let parts = Components::split(text);
    match text {
        _ if parts.scheme.is_some() => Url::from_components(&parts, "").map(drop),
        _ if text.starts_with('/') => check_escapes(split_optional(text, '?').0, |_| true),
        "*" => Ok(()),
        "" => Err(Reason::Empty),
        _ if text.starts_with(':') => Err(Reason::EmptyScheme),
        _ => Err(Reason::Relative),
    }
}

fn split_optional(text: &str, delimiter: char) -> (&str, Option<&str>) {
    text.split_once(delimiter).map_or((text, None), |(before, after)| (before, Some(after)))
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte))
}

fn is_port(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns whether `byte` is a letter, a digit, common punctuation or one of `extra`.
fn is_allowed(byte: u8, extra: &[u8]) -> bool {
    byte.is_ascii_alphanumeric() || COMMON_PUNCTUATION.contains(&byte) || extra.contains(&byte)
}

/// Checks that every `%` starts a two-digit escape of a byte that `allowed` accepts.
fn check_escapes(text: &str, allowed: impl Fn(u8) -> bool) -> Result<(), Reason> {
    for (at, _) in text.match_indices('%') {
        let escape: String = text.split_at(at).1.chars().take(3).collect();
        let decoded: Vec<u8> = percent_decode_str(&escape).collect();
        if !matches!(decoded.as_slice(), [byte] if escape.len() == 3 && allowed(*byte)) {
            return Err(Reason::Escape(escape));
        }
    }
    Ok(())
}

fn reencode(text: &str, encoded: &'static AsciiSet) -> String {
    percent_encode(&percent_decode_str(text).collect::<Vec<u8>>(), encoded).to_string()
}

/// Returns a path or fragment unchanged if it needs no further encoding. Otherwise encodes all of it again.
fn escape(text: &str, encoded: &'static AsciiSet) -> Result<String, Reason> {
    check_escapes(text, |_| true)?;
    let is_encoded = text.bytes().all(|byte| is_allowed(byte, b"%/:@?[]"));
    Ok(if is_encoded { text.to_owned() } else { reencode(text, encoded) })
}

fn normalize_userinfo(userinfo: &str) -> Result<String, Reason> {
    if !userinfo.bytes().all(|byte| is_allowed(byte, b"%:@")) {
        return Err(Reason::Userinfo);
    }
    check_escapes(userinfo, |_| true)?;
    let user_and_password = userinfo.splitn(2, ':').map(|part| reencode(part, &ENCODED_IN_USERINFO));
    Ok(user_and_password.collect::<Vec<_>>().join(":"))
}

/// Validates and decodes `host[:port]`.
fn decode_host(text: &str, scheme: &str) -> Result<Vec<u8>, Reason> {
    let port = if text.contains('[') {
        let literal = text.strip_prefix('[').and_then(|rest| rest.rsplit_once(']'));
        let (address, port) = literal.ok_or(Reason::IpLiteral)?;
        check_ip_literal(address)?;
        port
    } else {
        // The RFC allows escapes in a name only for non-ASCII characters.
        check_escapes(text, |byte| !byte.is_ascii() || byte == b'%')?;
        // Other schemes may list several hosts, as in `postgres://a:1,b:2`.
        let colon = if matches!(scheme, "http" | "https") { text.find(':') } else { text.rfind(':') };
        text.split_at(colon.unwrap_or(text.len())).1
    };

    if !port.is_empty() && !port.strip_prefix(':').is_some_and(is_port) {
        return Err(Reason::Port(port.to_owned()));
    }

    match text.bytes().find(|byte| byte.is_ascii() && *byte != b'%' && !is_allowed(*byte, HOST_PUNCTUATION)) {
        Some(byte) => Err(Reason::HostCharacter(byte.into())),
        None => Ok(percent_decode_str(text).collect()),
    }
}

/// Checks the text between brackets: an IPv6 address with an optional zone (RFC 6874).
fn check_ip_literal(literal: &str) -> Result<(), Reason> {
    let (address, zone) =
        literal.split_once("%25").map_or((literal, None), |(address, zone)| (address, Some(zone)));
    if address.parse::<Ipv6Addr>().is_err() || zone.is_some_and(|zone| zone.is_empty() || zone.contains('['))
    {
        return Err(Reason::IpLiteral);
    }
    check_escapes(zone.unwrap_or_default(), |byte| {
        is_allowed(byte, HOST_PUNCTUATION) || b"% ".contains(&byte)
    })
}
