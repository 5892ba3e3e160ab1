//! Validation of label keys, label values and object names, with the messages of the API server.
//!
//! The rules are those of "Labels and Selectors" and "Object Names and IDs" in the Kubernetes documentation.

/// The well-known label with a node's host name, which is the topology key of a single node.
pub const HOSTNAME: &str = "kubernetes.io/hostname";
/// The well-known label with a node's zone.
pub const ZONE: &str = "topology.kubernetes.io/zone";

const NAME_RULE: &str = "must consist of alphanumeric characters, '-', '_' or '.', and must start and end with an \
                         alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex used for \
                         validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')";
const VALUE_RULE: &str = "a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or \
                          '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or \
                          'my_value',  or '12345', regex used for validation is \
                          '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')";
const LABEL_RULE: &str = "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and \
                          must start and end with an alphanumeric character (e.g. 'my-name',  or '123-abc', regex \
                          used for validation is '[a-z0-9]([-a-z0-9]*[a-z0-9])?')";
const SUBDOMAIN_RULE: &str = "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, \
                              '-' or '.', and must start and end with an alphanumeric character (e.g. \
                              'example.com', regex used for validation is \
                              '[a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*')";

const RFC_1035_RULE: &str = "a DNS-1035 label must consist of lower case alphanumeric characters or '-', start with an \
                             alphabetic character, and end with an alphanumeric character (e.g. 'my-name',  or \
                             'abc-123', regex used for validation is '[a-z]([-a-z0-9]*[a-z0-9])?')";
const EMPTY: &str = "must be non-empty";

/// A name format: a length limit and a syntax check.
#[derive(Clone, Copy, Debug)]
pub struct NameFormat {
    /// Maximum length in bytes.
    max_length: usize,
    /// The unit of `max_length` as it appears in the error message.
    unit: &'static str,
    /// Returns the syntax error messages for a string.
    check: fn(&str) -> &'static [&'static str],
}

impl NameFormat {
    /// An RFC 1123 label, such as the name of a namespace.
    pub const DNS_1123_LABEL: Self = Self {
        max_length: 63,
        unit: "characters",
        check: |text| match (is_dns_label(text), is_subdomain(text)) {
            (true, _) => &[],
            (false, true) => &["must not contain dots"],
            (false, false) => &[LABEL_RULE],
        },
    };
    /// An RFC 1035 label: an RFC 1123 label that starts with a letter.
    pub const DNS_1035_LABEL: Self = Self {
        max_length: 63,
        unit: "characters",
        check: |text| {
            let is_valid = is_dns_label(text) && !text.starts_with(|c: char| c.is_ascii_digit());
            if is_valid { &[] } else { &[RFC_1035_RULE] }
        },
    };
    /// An RFC 1123 subdomain, such as the name of a pod.
    pub const DNS_1123_SUBDOMAIN: Self = Self {
        max_length: 253,
        unit: "characters",
        check: |text| if is_subdomain(text) { &[] } else { &[SUBDOMAIN_RULE] },
    };
    const LABEL_VALUE: Self = Self {
        max_length: 63,
        unit: "bytes",
        check: |text| if text.is_empty() || is_name(text) { &[] } else { &[VALUE_RULE] },
    };
    const KEY_PREFIX: Self = Self {
        max_length: 253,
        unit: "bytes",
        check: |text| if text.is_empty() { &[EMPTY] } else { (Self::DNS_1123_SUBDOMAIN.check)(text) },
    };
    const KEY_NAME: Self = Self {
        max_length: 63,
        unit: "bytes",
        check: |text| match text {
            "" => &[EMPTY, NAME_RULE],
            _ if is_name(text) => &[],
            _ => &[NAME_RULE],
        },
    };

    /// Returns the validation errors of a string; empty if it is valid.
    pub fn errors(self, text: &str) -> impl Iterator<Item = String> + use<> {
        let Self { max_length, unit, check } = self;
        let too_long = (text.len() > max_length).then(|| format!("must be no more than {max_length} {unit}"));
        too_long.into_iter().chain(check(text).iter().map(ToString::to_string))
    }
}

/// Returns the validation errors of a label key, `[PREFIX/]NAME`; empty if it is valid.
pub fn key_errors(key: &str) -> Vec<String> {
    if key.matches('/').count() > 1 {
        let shape = "with an optional DNS subdomain prefix and '/' (e.g. 'example.com/MyName')";
        return vec![format!("a valid label key {NAME_RULE} {shape}")];
    }
    // Parts are paired from the right, so a key without a slash has only a name.
    let parts = key.rsplit('/').zip([("name", NameFormat::KEY_NAME), ("prefix", NameFormat::KEY_PREFIX)]);
    parts.fold(Vec::new(), |later, (text, (part, format))| {
        format.errors(text).map(|error| format!("{part} part {error}")).chain(later).collect()
    })
}

/// Returns the validation errors of a label value; empty if it is valid.
pub fn value_errors(value: &str) -> Vec<String> {
    NameFormat::LABEL_VALUE.errors(value).collect()
}

/// Returns the validation errors of an object name, for kinds that require a DNS subdomain.
pub fn name_errors(name: &str) -> Vec<String> {
    NameFormat::DNS_1123_SUBDOMAIN.errors(name).collect()
}

/// Returns the validation errors of an object name, for kinds that only require that it can be a segment of a URL.
pub fn path_segment_errors(name: &str) -> Vec<String> {
    if matches!(name, "." | "..") {
        return vec![format!("may not be '{name}'")];
    }
    ['/', '%'].into_iter().filter(|c| name.contains(*c)).map(|c| format!("may not contain '{c}'")).collect()
}

/// Returns the validation errors of a namespace name.
pub fn namespace_errors(name: &str) -> Vec<String> {
    NameFormat::DNS_1123_LABEL.errors(name).collect()
}

fn is_dns_label(text: &str) -> bool {
    is_bounded(text, |c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-', |c| c != '-')
}

fn is_subdomain(text: &str) -> bool {
    text.split('.').all(is_dns_label)
}

/// Returns whether `text` consists of alphanumerics, `-`, `_` and `.`, and starts and ends with an
/// alphanumeric. The length is not checked.
fn is_name(text: &str) -> bool {
    let is_inner = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    is_bounded(text, is_inner, |c| c.is_ascii_alphanumeric())
}

fn is_bounded(text: &str, is_inner: impl Fn(char) -> bool, is_end: impl Fn(char) -> bool) -> bool {
    text.chars().all(is_inner) && text.starts_with(&is_end) && text.ends_with(is_end)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_names_with_an_optional_domain() {
        // The rules of "Syntax and character set" in the documentation of labels.
        let longest = format!("{}/{}", "d".repeat(253), "n".repeat(63));
        for key in ["tier", "Rack_07.b", "9", "app.kubernetes.io/part-of", "3scale.net/Zone", &longest] {
            assert_eq!(key_errors(key), Vec::<String>::new(), "{key}");
        }
        let long_name = format!("{longest}n");
        let long_prefix = format!("d{longest}");
        for key in
            ["", "gpu model", ".tier", "tier_", "Acme.io/tier", "acme.io/", "a/b/c", &long_name, &long_prefix]
        {
            assert_ne!(key_errors(key), Vec::<String>::new(), "{key}");
        }
        assert_eq!(key_errors("/x"), ["prefix part must be non-empty"]);
    }

    #[test]
    fn object_names_are_dns_subdomains_and_namespaces_are_dns_labels() {
        assert!(name_errors("web-0.example.com").is_empty());
        for invalid in ["", "A", "a_b", "a/b", "-a", "a-", "a..b", "a b"] {
            assert_eq!(name_errors(invalid), [SUBDOMAIN_RULE], "{invalid:?}");
        }
        assert!(namespace_errors("kube-system").is_empty());
        for invalid in ["", "A", "a-"] {
            assert_eq!(namespace_errors(invalid), [LABEL_RULE], "{invalid:?}");
        }
        assert_eq!(namespace_errors("a.b"), ["must not contain dots"]);
        assert_eq!(namespace_errors(&"a".repeat(64)), ["must be no more than 63 characters"]);
    }

    #[test]
    fn values_may_be_empty_and_have_63_characters_at_most() {
        for value in ["", "a", "MyValue", "v1.2_3-4", &"a".repeat(63)] {
            assert_eq!(value_errors(value), Vec::<String>::new(), "{value}");
        }
        assert_eq!(value_errors(&"a".repeat(64)), ["must be no more than 63 bytes"]);
        assert_eq!(value_errors("-5").len(), 1);
    }
}
