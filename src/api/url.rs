//! URLs that may contain credentials.
//!
//! The password, the query and the fragment of a URL are treated as secret, and so is a user name without a password,
//! which is commonly a token. Each is shown as `***`, as in kube-scheduler's `http://user:***@host`. Redaction works on
//! the text, without validating it, because a malformed URL holds the same secrets as a valid one.
//!
//! In free text, the path is secret too: the API server quotes the URLs of webhooks, whose path is often their only
//! credential. Text from a cluster is masked where it enters the program: in the message of a
//! [`Condition`](crate::objects::Condition), of an Event and of an API error.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;

use serde::{Serialize, Serializer};

const REDACTED: &str = "***";

/// A URL or a relative reference. `Display`, `Debug` and `Serialize` write it redacted.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Url {
    secret: String,
    redacted: String,
}

impl Url {
    /// Returns the URL with its credentials replaced by `***`.
    pub fn redacted(&self) -> &str {
        &self.redacted
    }

    /// Returns the URL with its credentials, for making a request. It must not reach any output.
    pub fn expose_secret(&self) -> &str {
        &self.secret
    }

    /// Returns the URL with its credentials removed, for a command that the user can run.
    pub fn without_credentials(&self) -> String {
        let parts = Parts::split(&self.secret);
        let scheme = self.secret.get(..parts.userinfo.start);
        let address = self.secret.get(parts.address);
        format!("{}{}", scheme.unwrap_or_default(), address.unwrap_or_default())
    }

    /// Returns whether the URL is the empty string.
    pub const fn is_empty(&self) -> bool {
        self.secret.is_empty()
    }

    /// Appends `path` after exactly one slash.
    #[must_use]
    pub fn join(&self, path: &Self) -> Self {
        let join = |base: &str, path: &str| format!("{}/{path}", base.trim_end_matches('/'));
        // Derived from the redacted parts, so that a replay, which has only those, produces the same messages.
        let redacted = redact(&join(&self.redacted, &path.redacted));
        Self { secret: join(&self.secret, &path.secret), redacted }
    }
}

impl From<String> for Url {
    fn from(secret: String) -> Self {
        Self { redacted: redact(&secret), secret }
    }
}

impl From<&str> for Url {
    fn from(secret: &str) -> Self {
        secret.to_owned().into()
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.redacted.fmt(f)
    }
}

impl fmt::Debug for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.redacted)
    }
}

impl Serialize for Url {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.redacted)
    }
}

/// Byte ranges of `[SCHEME://][USERINFO@]ADDRESS[?QUERY]`.
struct Parts {
    userinfo: Range<usize>,
    /// The host, the port and the path.
    address: Range<usize>,
}

impl Parts {
    fn split(url: &str) -> Self {
        let is_scheme =
            |scheme: &str| scheme.is_empty() || scheme.ends_with(':') && !scheme.contains(['@', '?', '#']);
        let scheme = url.split_once("//").filter(|(scheme, _)| is_scheme(scheme));
        let (start, rest) = scheme.map_or((0, url), |(scheme, rest)| (scheme.len() + "//".len(), rest));

        let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
        // A password may contain an unescaped delimiter, so the userinfo extends to the last `@` of the whole URL.
        let may_have_userinfo = authority.contains([':', '@']);
        let userinfo = match rest.rsplit_once('@') {
            Some((userinfo, _)) if may_have_userinfo => Some(userinfo),
            _ => None,
        };
        if userinfo.is_some_and(|userinfo| userinfo.contains(['?', '#'])) {
            // The text on either side of the `@` may be secret: a password before it, or a query after it.
            return Self { userinfo: start..url.len(), address: url.len()..url.len() };
        }

        let address_start = start + userinfo.map_or(0, |userinfo| userinfo.len() + 1);
        let address = url.get(address_start..).and_then(|rest| rest.split(['?', '#']).next());
        Self {
            userinfo: start..start + userinfo.map_or(0, str::len),
            address: address_start..address_start + address.map_or(0, str::len),
        }
    }
}

/// Returns the byte ranges of a URL that are secret, in order.
fn secrets(url: &str) -> impl Iterator<Item = Range<usize>> + use<> {
    let Parts { userinfo, address } = Parts::split(url);
    let user = url.get(userinfo.clone()).and_then(|userinfo| userinfo.split_once(':'));
    // If the user name has a delimiter, the URL is malformed, and no part of the userinfo is safe to show.
    let user = user.filter(|(user, _)| !user.contains(['@', '/', '?', '#']));
    let password = userinfo.start + user.map_or(0, |(user, _)| user.len() + 1)..userinfo.end;
    // With these passwords, the user name is a token.
    let credentials =
        if matches!(url.get(password.clone()), Some("" | "x-oauth-basic")) { userinfo } else { password };
    [credentials, address.end + 1..url.len()].into_iter().filter(|range| !range.is_empty())
}

fn redact(url: &str) -> String {
    replace_secrets(url, secrets(url).collect()).into_owned()
}

/// Returns the byte range after the slash that ends the authority of the first HTTP URL in a word.
fn http_path(word: &str) -> Option<Range<usize>> {
    let lower = word.to_ascii_lowercase();
    let after = |scheme: &str| Some(lower.find(scheme)? + scheme.len());
    let authority = after("http://").into_iter().chain(after("https://")).min()?;
    Some(authority + word.get(authority..)?.find('/')? + 1..word.len())
}

/// Returns the byte ranges to mask in a word. Empty unless it is a URL.
fn secrets_of_word(word: &str) -> Vec<Range<usize>> {
    // JSON may escape slashes, and does so again each time that it is quoted.
    if word.contains("\\/") {
        let kept: Vec<usize> =
            word.bytes().enumerate().filter(|(_, byte)| *byte != b'\\').map(|(at, _)| at).collect();
        let original = |at: usize| kept.get(at).copied().unwrap_or(word.len());
        let unescaped = secrets_of_word(&word.replace('\\', ""));
        return unescaped.into_iter().map(|secret| original(secret.start)..original(secret.end)).collect();
    }

    let has_query = word.split_once('?').is_some_and(|(_, query)| query.contains('='));
    // An image with a tag and a digest has the same shape as `user:password@host`.
    let has_password =
        word.split_once('@').is_some_and(|(user, host)| user.contains(':') && !host.starts_with("sha"));
    if has_query || has_password || word.contains("://") {
        secrets(word).chain(http_path(word)).collect()
    } else {
        Vec::new()
    }
}

/// Returns the byte ranges to mask in free text, in no order. They can overlap.
fn secrets_of_text(text: &str) -> Vec<Range<usize>> {
    // The scheduler compares two messages in each failed cycle, and hardly any has a URL.
    if !text.bytes().any(|byte| matches!(byte, b'?' | b'@' | b'\\')) && !text.contains("://") {
        return Vec::new();
    }

    let mut secrets = Vec::new();
    let mut start = 0;
    for word in text.split(|c: char| c.is_ascii_whitespace() || c == '"') {
        secrets
            .extend(secrets_of_word(word).into_iter().map(|secret| start + secret.start..start + secret.end));
        start += word.len() + 1;
    }
    secrets
}

/// Replaces each run of secret bytes by `***`, which does not reveal its length.
fn replace_secrets(text: &str, mut secrets: Vec<Range<usize>>) -> Cow<'_, str> {
    secrets.retain(|secret| !secret.is_empty());
    if secrets.is_empty() {
        return Cow::Borrowed(text);
    }
    secrets.sort_by_key(|secret| secret.start);

    let mut masked = String::new();
    let mut end = None;
    for secret in secrets {
        if end.is_none_or(|end| end < secret.start) {
            masked.push_str(text.get(end.unwrap_or(0)..secret.start).unwrap_or_default());
            masked.push_str(REDACTED);
        }
        end = end.max(Some(secret.end));
    }
    Cow::Owned(masked + text.get(end.unwrap_or(0)..).unwrap_or_default())
}

/// Masks the credentials and the HTTP path of every URL in free text. A password becomes `***`. The rest keeps its length,
/// by which the scheduler still notices most changes of a message.
///
/// A URL is a word, delimited by white space or double quotes, that contains `://`, `user:password@` or a
/// `?key=value` query.
pub fn mask_urls(text: &str) -> Cow<'_, str> {
    let masked = mask_urls_in_place(text);
    if matches!(masked, Cow::Borrowed(_)) {
        return masked;
    }

    let ends = masked.match_indices("*@").map(|(at, _)| at + 1);
    let passwords = ends.filter_map(|end| Some(masked.get(..end)?.trim_end_matches('*').len()..end));
    Cow::Owned(replace_secrets(&masked, passwords.collect()).into_owned())
}

/// Like [`mask_urls`], for a value that is one URL even if it has spaces. Returns `None` if nothing in it is secret.
pub fn mask_url(value: &str) -> Option<String> {
    match replace_secrets(value, secrets_of_word(value)) {
        Cow::Borrowed(_) => None,
        Cow::Owned(masked) => Some(masked),
    }
}

/// Like [`mask_urls`], with one `*` for each byte, so that the position of an error in the text remains valid.
pub(crate) fn mask_urls_in_place(text: &str) -> Cow<'_, str> {
    let mut masked = Cow::Borrowed(text);
    for secret in secrets_of_text(text) {
        let stars = "*".repeat(secret.len());
        masked.to_mut().replace_range(secret, &stars);
    }
    masked
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn credentials_are_redacted_and_the_rest_is_kept() {
        for (url, expected) in [
            ("http://user:pw@127.0.0.1:9/ext", "http://user:***@127.0.0.1:9/ext"),
            ("https://token@git.example.com/a.git", "https://***@git.example.com/a.git"),
            ("https://token:@git.example.com", "https://***@git.example.com"),
            ("https://example.com/ext?token=t#f", "https://example.com/ext?***"),
            ("https://user:p/w@d@example.com/?t=1", "https://user:***@example.com/?***"),
            ("https://user:p#w@example.com/", "https://user:***"),
            ("https://example.com/?mail=a@b&token=t", "https://example.com/?***"),
            ("user:pw@example.com", "user:***@example.com"),
            ("//user:pw@example.com", "//user:***@example.com"),
            ("https://token:x-oauth-basic@example.com", "https://***@example.com"),
            ("filter?token=t", "filter?***"),
            ("http://[::1]:8888/ext//", "http://[::1]:8888/ext//"),
            ("", ""),
        ] {
            let url = Url::from(url);
            assert_eq!(url.to_string(), expected);
            assert_eq!(format!("{url:?}"), format!("{expected:?}"));
            assert_eq!(serde_json::json!(url), expected);
        }
    }

    #[test]
    fn a_url_for_a_command_has_no_userinfo_and_no_query() {
        assert_eq!(Url::from("https://u:pw@k8s:6443/a?t=1").without_credentials(), "https://k8s:6443/a");
    }

    #[test]
    fn masking_hides_the_length_of_a_password() {
        for text in ["see smb://u:p@h/x.", "see smb://u:a-long-password@h/x."] {
            assert_eq!(mask_urls(text), "see smb://u:***@h/x.");
        }
    }

    #[test]
    fn masking_in_place_keeps_the_length_and_the_surrounding_text() {
        assert_eq!(
            mask_urls_in_place(r#"{urlPrefix: "http://u:päss@h/x", filterVerb: f?t=12 } why?"#),
            r#"{urlPrefix: "http://u:*****@h/*", filterVerb: f?**** } why?"#
        );
    }

    #[test]
    fn masking_keeps_only_the_scheme_the_host_and_the_port_of_an_http_url() {
        for (text, expected) in [
            (
                r#"Post "https://h:8443/key?timeout=10s": EOF"#,
                r#"Post "https://h:8443/***************": EOF"#,
            ),
            (r"https:\/\/h\/MARK7", r"https:\/\/h\/*****"),
            (r"https:\\/\\/u:pw@h\\/ä\\/b", r"https:\\/\\/u:***@h\\/******"),
            ("url=HTTP://h/a@b/c", "url=HTTP://h/*****"),
            ("https://h/ https://h unix:///run/a.sock", "https://h/ https://h unix:///run/a.sock"),
        ] {
            assert_eq!(mask_urls(text), expected);
            assert_eq!(mask_urls(expected), expected);
        }
        assert!(!mask_urls("https://h:443/SECRET@SECRET/SECRET").contains("SECRET"));
    }

    #[test]
    fn a_proxy_without_a_scheme_is_masked_and_an_image_is_not() {
        assert_eq!(
            mask_urls("proxy u:pw@h:1 image app:1.2@sha256:0a"),
            "proxy u:***@h:1 image app:1.2@sha256:0a"
        );
    }

    proptest! {
        #[test]
        fn no_password_or_query_survives(before in "[ab:/@?#]{0,4}", after in "[ab:/@?#]{0,4}", path in "[ab:/@]{0,4}") {
            for text in [
                format!("http://user:{before}SECRET{after}@host/{path}"),
                format!("http://host:80/{path}?t={before}SECRET{after}"),
            ] {
                prop_assert!(!mask_urls(&text).contains("SECRET"), "{}", text);
                prop_assert!(!Url::from(text.as_str()).redacted().contains("SECRET"), "{}", text);
            }
        }
    }

    // A recording stores redacted URLs, and its replay must produce the same messages.
    #[test]
    fn redacting_twice_changes_nothing() {
        let mut texts = vec![String::new(), "http://".to_owned()];
        for _ in 0..6 {
            texts =
                texts.iter().flat_map(|text| "ä:/@?#".chars().map(move |c| format!("{text}{c}"))).collect();
            for text in &texts {
                let once = redact(text);
                assert_eq!(redact(&once), once, "{text}");
            }
        }
    }
}
