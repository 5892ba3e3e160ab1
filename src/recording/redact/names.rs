//! Rules for which parts of names are replaced and which are preserved because the scheduler interprets them.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::autoscaling::labels::PROVIDER_PREFIXES;
use schedscope_api::is_generated_uid;
use schedscope_api::objects::STORAGE_CLASS_QUOTA_INFIX;
use schedscope_api::url::mask_urls;

use super::attributes::UsedAttributes;
use super::integers::Integers;
use super::known;
use super::pseudonyms::Words;

/// Word separators in names. They all sort before letters and digits, so names keep their order.
const SEPARATORS: [char; 3] = ['-', '.', '/'];
/// The separator between the zones of a multi-zone volume.
const ZONE_DELIMITER: &str = "__";
/// A resource whose name contains this is native, not extended.
const NATIVE_DOMAIN: &str = "kubernetes.io/";
/// The default scheduler name, which is preserved.
const DEFAULT_SCHEDULER: &str = "default-scheduler";

/// All names with their pseudonyms.
#[derive(Clone, Debug, Default)]
pub(super) struct Names {
    words: Words,
    uids: Words,
    integers: Integers,
    pub attributes: UsedAttributes,
    /// The scheduler's messages, with masked URLs as in a decoded condition, mapped to their redacted equivalents.
    messages: BTreeMap<String, String>,
    /// Public names that the simulated controllers or admission interpret.
    preserved: BTreeSet<String>,
    /// The last word of each StatefulSet's name. A number that follows one is the ordinal of a pod.
    before_ordinals: BTreeSet<String>,
}

impl Names {
    /// Exempts a name or key from redaction.
    pub(super) fn preserve(&mut self, name: &str) {
        self.preserved.insert(name.to_owned());
    }

    /// Returns whether a name or key is exempt from redaction.
    pub(super) fn is_preserved(&self, name: &str) -> bool {
        self.preserved.contains(name)
    }

    /// Preserves the ordinals in the names of a StatefulSet's pods and claims.
    pub(super) fn preserve_ordinals(&mut self, stateful_set: &str) {
        self.before_ordinals.extend(stateful_set.rsplit(SEPARATORS).next().map(str::to_owned));
    }

    /// Assigns the shortest pseudonyms to the words seen so far. This invalidates the earlier pseudonyms.
    pub(super) fn shorten(&mut self) {
        self.words.shorten();
        self.uids.shorten();
        self.integers.respace();
    }

    /// Redacts a name word by word, so that a concatenation of names maps to the concatenation of their
    /// pseudonyms.
    pub(super) fn name(&mut self, name: &str) -> String {
        let is_public = self.is_preserved(name) || known::is_qualified_name(name);
        if is_public { name.to_owned() } else { self.split(name, &SEPARATORS) }
    }

    /// Redacts the value of a field, unless the API defines it for that field.
    pub(super) fn value(&mut self, field: &str, value: &str) -> String {
        if known::is_keyword(field, value) { value.to_owned() } else { self.name(value) }
    }

    /// Redacts a kind. Its pseudonym is capitalized, like a kind.
    pub(super) fn kind(&mut self, kind: &str) -> String {
        if known::is_kind(kind) {
            return kind.to_owned();
        }
        let mut pseudonym = self.split(kind, &[]);
        if let Some(first) = pseudonym.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        pseudonym
    }

    /// Redacts an API group.
    pub(super) fn group(&mut self, group: &str) -> String {
        if known::is_group(group) { group.to_owned() } else { self.name(group) }
    }

    /// Redacts `GROUP/VERSION` or `VERSION`.
    pub(super) fn api_version(&mut self, api_version: &str) -> String {
        let (group, version) = match api_version.split_once('/') {
            Some((group, version)) => (self.group(group) + "/", version),
            None => (String::new(), api_version),
        };
        if known::is_version(version) { group + version } else { group + &self.name(version) }
    }

    fn split(&mut self, text: &str, separators: &[char]) -> String {
        let mut out = String::new();
        let mut is_ordinal = false;
        for piece in text.split_inclusive(separators) {
            let (word, separator) = match piece.strip_suffix(separators) {
                Some(word) => (word, piece.get(word.len()..).unwrap_or_default()),
                None => (piece, ""),
            };

            if is_ordinal && word.parse::<u16>().is_ok() {
                out.push_str(word);
            } else if !word.is_empty() {
                out.push_str(&self.words.get(word));
            }
            is_ordinal = separator == "-" && self.before_ordinals.contains(word);
            out.push_str(separator);
        }
        out
    }

    /// Redacts a UID. One that a sandbox has generated stays recognizable, because a what-if starts such pods first.
    pub(super) fn uid(&mut self, uid: &str) -> String {
        if uid.is_empty() {
            return String::new();
        }

        // A slash sorts before every character of a pseudonym, so it does not change their order.
        let pseudonym = self.uids.get(uid);
        if is_generated_uid(uid) { pseudonym + "/" } else { pseudonym }
    }

    /// Redacts the key of a label, annotation or taint. Of an unknown key, preserves only the part that gives it a
    /// meaning.
    pub(super) fn label_key(&mut self, key: &str) -> String {
        if self.is_preserved(key) || known::is_qualified_name(key) {
            return key.to_owned();
        }
        for prefix in known::PREFIXES.iter().chain(&PROVIDER_PREFIXES) {
            if let Some(rest) = key.strip_prefix(*prefix) {
                return format!("{prefix}{}", self.name(rest));
            }
        }
        match key.split_once(NATIVE_DOMAIN) {
            Some((subdomain, rest)) => format!("{}{NATIVE_DOMAIN}{}", self.name(subdomain), self.name(rest)),
            None => self.name(key),
        }
    }

    /// Redacts the value of a label or taint. An integer remains an integer of the same rank.
    pub(super) fn label_value(&mut self, key: &str, value: &str) -> String {
        // A label whose key is the name of a field has no keywords.
        if key.contains('/') && known::is_keyword(key, value) {
            return value.to_owned();
        }
        if let Some(integer) = self.integers.get(value) {
            return integer;
        }
        let parts: Vec<String> = value.split(ZONE_DELIMITER).map(|part| self.name(part)).collect();
        parts.join(ZONE_DELIMITER)
    }

    /// Redacts a resource name. A native resource remains native, and an extended one extended.
    pub(super) fn resource(&mut self, resource: &str) -> String {
        if known::is_resource(resource) { resource.to_owned() } else { self.label_key(resource) }
    }

    /// Redacts a resource name of a ResourceQuota, so that it still refers to the redacted resource or class.
    pub(super) fn quota_resource(&mut self, resource: &str) -> String {
        for infix in [STORAGE_CLASS_QUOTA_INFIX, ".deviceclass.resource.k8s.io/"] {
            if let Some((class, rest)) = resource.split_once(infix).filter(|(class, _)| !class.is_empty()) {
                return format!("{}{infix}{}", self.name(class), self.limited_resource(rest));
            }
        }
        self.limited_resource(resource)
    }

    fn limited_resource(&mut self, resource: &str) -> String {
        for prefix in ["requests.", "limits.", "count/"] {
            if let Some(rest) = resource.strip_prefix(prefix) {
                return format!("{prefix}{}", self.resource(rest));
            }
        }
        self.resource(resource)
    }

    /// Redacts an image reference. Preserves the default tag `latest`.
    pub(super) fn image(&mut self, image: &str) -> String {
        if let Some(untagged) = image.strip_suffix(":latest") {
            return format!("{}:latest", self.image(untagged));
        }
        self.split(image, &['-', '.', '/', ':', '@'])
    }

    /// Redacts a scheduler name.
    pub(super) fn scheduler(&mut self, name: &str) -> String {
        if name == DEFAULT_SCHEDULER { name.to_owned() } else { self.name(name) }
    }

    /// Redacts a free-text message. A message from the scheduler maps to the redacted scheduler's equivalent.
    pub(super) fn message(&mut self, message: &str) -> String {
        let message = mask_urls(message);
        match self.messages.get(&*message) {
            _ if message.is_empty() => String::new(),
            Some(replacement) => replacement.clone(),
            None => format!("redacted {}", self.uids.get(&format!("message {message}"))),
        }
    }

    /// Records that `replacement` is the redacted equivalent of the scheduler's `message`.
    pub(super) fn map_message(&mut self, message: &str, replacement: &str) {
        if !message.is_empty() {
            self.messages.insert(mask_urls(message).into_owned(), replacement.to_owned());
        }
    }

    /// Returns what a new attempt at the same recording starts with: the messages and the used attributes.
    pub(super) fn for_retry(&self) -> Self {
        Self { attributes: self.attributes.clone(), messages: self.messages.clone(), ..Self::default() }
    }

    /// Returns the number of message mappings.
    pub(super) fn n_messages(&self) -> usize {
        self.messages.len()
    }

    /// Returns the number of words and of UIDs replaced.
    pub(super) fn count(&self) -> (usize, usize) {
        (self.words.len(), self.uids.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pseudonyms_preserve_concatenation() {
        let mut names = Names::default();
        let pod = names.name("web-1");
        let volume = names.name("data");
        let claim = names.name("web-1-data");
        assert_eq!(format!("{pod}-{volume}"), claim);
        assert_eq!(names.image("registry/nginx:latest"), format!("{}:latest", names.image("registry/nginx")));
        assert_eq!(names.name(""), "");
        assert_eq!(names.name("-a-"), format!("-{}-", names.name("a")));
    }

    #[test]
    fn known_keys_native_resources_and_small_numbers_are_preserved() {
        let mut names = Names::default();
        for key in ["topology.kubernetes.io/zone", "kubernetes.io/hostname"] {
            assert_eq!(names.label_key(key), key);
        }
        assert_ne!(names.label_key("notkubernetes.io/zone"), "notkubernetes.io/zone");
        for resource in ["cpu", "hugepages-2Mi"] {
            assert_eq!(names.resource(resource), resource);
        }
        let gpu = names.resource("nvidia.com/gpu");
        assert_eq!(gpu.split_once('/').map(|(domain, _)| domain), Some(&*names.name("nvidia.com")));
        assert_eq!(names.label_value("a", "-17"), "-17");
        let zone = names.label_value("z", "a");
        assert_eq!(names.label_value("z", "a__a"), format!("{zone}__{zone}"));
    }

    #[test]
    fn invented_keys_and_resources_keep_only_the_part_that_has_a_meaning() {
        let mut names = Names::default();
        let word = names.name("payroll");
        for form in
            ["node-role.kubernetes.io/X", "X.kubernetes.io/X", "attachable-volumes-X", "hugepages-X", "X"]
        {
            assert_eq!(names.resource(&form.replace('X', "payroll")), form.replace('X', &word));
        }
        assert_eq!(names.label_value("kubernetes.io/os", "payroll"), word);
        assert_eq!(names.label_value("kubernetes.io/os", "linux"), "linux");
    }

    #[test]
    fn container_names_in_annotation_keys_are_redacted() {
        let mut names = Names::default();
        let key = names.label_key("container.apparmor.security.beta.kubernetes.io/billing");
        assert_eq!(key, format!("container.apparmor.security.beta.kubernetes.io/{}", names.name("billing")));
    }

    #[test]
    fn quota_resources_refer_to_the_redacted_resources_and_classes() {
        let mut names = Names::default();
        for resource in ["pods", "count/pods", "limits.cpu", "requests.hugepages-2Mi", "requests.storage"] {
            assert_eq!(names.quota_resource(resource), resource);
        }
        let gpu = names.resource("example.com/gpu");
        let gold = names.name("gold");
        assert_eq!(names.quota_resource("requests.example.com/gpu"), format!("requests.{gpu}"));
        assert_eq!(
            names.quota_resource("gold.storageclass.storage.k8s.io/requests.storage"),
            format!("{gold}.storageclass.storage.k8s.io/requests.storage")
        );
        assert!(!names.quota_resource("count/widgets.example.com").contains("widgets"));
    }

    #[test]
    fn scheduler_messages_map_to_their_redacted_equivalents() {
        let mut names = Names::default();
        names.map_message("0/1 nodes: a", "0/1 nodes: b");
        assert_eq!(names.message("0/1 nodes: a"), "0/1 nodes: b");
        let other = names.message("secret");
        assert!(!other.contains("secret"));
        assert_eq!(names.message("secret"), other);
        assert_eq!(names.message(""), "");
    }
}
