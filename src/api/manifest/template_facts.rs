//! What a workload keeps of the fields of its pod template that are not decoded.

use serde::Deserialize as _;

use super::decode::Decoder;
use super::memo::{Memo, encode};
use super::tree::{Node, get, get_all, get_path, items, text};
use crate::dump::removed_facts::lacks_readiness_probe;
use crate::template_digest::{TemplateDigest, default_pull_policy};

#[derive(Clone, Copy, Default)]
pub(super) struct TemplateFacts {
    pub digest: TemplateDigest,
    pub lacks_readiness_probe: bool,
}

/// A pod template in a value tree.
#[derive(Clone, Copy)]
pub(super) struct TemplateSource<'t, 'a> {
    pub nodes: &'t [Node<'a>],
    pub root: usize,
    /// Whether the workload was read from an API server.
    pub is_stored: bool,
    /// The digest that [`TemplateDigest::record`] has added to the workload.
    pub recorded: Option<&'t str>,
}

impl TemplateSource<'_, '_> {
    /// Returns the facts, which most revisions of a workload share.
    pub fn facts(self, known: &mut Memo<TemplateFacts>) -> Option<TemplateFacts> {
        if self.recorded.is_some() {
            return self.read();
        }
        known.get(|key| self.write_key(key), || self.read())
    }

    fn read(self) -> Option<TemplateFacts> {
        let template = serde_json::Value::deserialize(Decoder::new(self.nodes, self.root)).ok()?;
        Some(TemplateFacts {
            digest: TemplateDigest::read(&template, self.is_stored, self.recorded),
            lacks_readiness_probe: lacks_readiness_probe(&template, self.is_stored),
        })
    }

    /// Appends all that the facts depend on. Labels and resources are compared in typed form, and an image matters only
    /// for its default pull policy.
    fn write_key(self, key: &mut Vec<u8>) {
        let Self { nodes, root, .. } = self;
        let mut skipped = Vec::from_iter(get_path(nodes, root, &["metadata", "labels"]));

        let spec = get(nodes, root, "spec");
        let lists = spec.into_iter().flat_map(|spec| get_all(nodes, spec, ["containers", "initContainers"]));
        for container in lists.flatten().flat_map(|list| items(nodes, list)) {
            let [image, resources] = get_all(nodes, container, ["image", "resources"]);
            let name = image.and_then(|image| text(nodes, image)).unwrap_or_default();
            key.extend_from_slice(default_pull_policy(name).as_bytes());
            skipped.extend(image.into_iter().chain(resources));
        }

        skipped.sort_unstable();
        key.push(self.is_stored.into());
        encode(nodes, root, &[], &skipped, key);
    }
}
