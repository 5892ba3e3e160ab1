//! The node affinity of an in-tree PersistentVolume on a node that has migrated to the CSI driver (KEP-625).
//!
//! Some drivers label nodes with a zone key of their own. The rules below were derived from the nodes that
//! kube-scheduler v1.36 accepts for such volumes:
//!
//! 1. A volume uses either the current or the deprecated topology labels. Its zone key decides which: node affinity
//!    takes precedence over labels, and within each the current key over the deprecated one.
//! 2. In the node affinity, that zone key becomes the driver's key and that region key becomes the current one. A key
//!    for which no requirement lists a value stays as it is.
//! 3. If the node affinity lists no zone, every term also requires one of the zones in the volume's zone label.

use std::collections::BTreeSet;

use super::InTreePlugin;
use schedscope_api::label::ZONE;
use schedscope_api::objects::{Labels, NodeSelector, NodeSelectorRequirement, NodeSelectorTerm};

/// Separates the zones of a multi-zone volume in its zone label.
pub(super) const ZONE_DELIMITER: &str = "__";
/// The deprecated zone label.
pub(super) const BETA_ZONE: &str = "failure-domain.beta.kubernetes.io/zone";
const REGION: &str = "topology.kubernetes.io/region";
const BETA_REGION: &str = "failure-domain.beta.kubernetes.io/region";

/// Returns the driver's zone label, or `None` if the scheduler uses the volume's node affinity unchanged.
const fn driver_zone_key(plugin: InTreePlugin) -> Option<&'static str> {
    match plugin {
        InTreePlugin::GcePersistentDisk => Some("topology.gke.io/zone"),
        InTreePlugin::AwsElasticBlockStore => Some("topology.ebs.csi.aws.com/zone"),
        InTreePlugin::Cinder => Some("topology.cinder.csi.openstack.org/zone"),
        _ => None,
    }
}

/// Returns the required node affinity after migration, given the volume's own and its labels. `None` allows all nodes.
pub(super) fn translate(
    plugin: InTreePlugin,
    affinity: Option<&NodeSelector>,
    labels: &Labels,
) -> Option<NodeSelector> {
    let Some(driver_key) = driver_zone_key(plugin) else { return affinity.cloned() };
    let terms = affinity.map_or(&[][..], |affinity| &affinity.node_selector_terms);
    let on_key = |key: &'static str| {
        terms.iter().flat_map(|term| &term.match_expressions).filter(move |expression| expression.key == key)
    };
    let lists_values = |key| on_key(key).any(|expression| !expression.values.is_empty());

    let zone_keys = [ZONE, BETA_ZONE].into_iter();
    let in_affinity = zone_keys.clone().filter(|key| on_key(key).next().is_some());
    let in_labels = zone_keys.filter(|key| labels.contains_key(*key));
    let Some(zone_key) = in_affinity.chain(in_labels).next() else { return affinity.cloned() };

    let lists_zones = lists_values(zone_key);
    let renames_region = zone_key == BETA_ZONE && lists_values(BETA_REGION);
    let mut terms = terms.to_vec();
    for expression in terms.iter_mut().flat_map(|term| &mut term.match_expressions) {
        match expression.key.as_str() {
            key if key == zone_key && lists_zones => driver_key.clone_into(&mut expression.key),
            BETA_REGION if renames_region => REGION.clone_into(&mut expression.key),
            _ => {}
        }
    }

    let label = if lists_zones { None } else { labels.get(zone_key) };
    let Some(in_zones) = label.and_then(|label| zone_requirement(driver_key, label)) else {
        return affinity.map(|_| NodeSelector { node_selector_terms: terms });
    };
    terms.resize_with(terms.len().max(1), NodeSelectorTerm::default);
    for term in &mut terms {
        term.match_expressions.push(in_zones.clone());
    }
    Some(NodeSelector { node_selector_terms: terms })
}

/// Converts a zone label such as `a__b` to `key In (a, b)`. Returns `None` if the label names no zone.
fn zone_requirement(key: &str, label: &str) -> Option<NodeSelectorRequirement> {
    let zones: BTreeSet<&str> =
        label.split(ZONE_DELIMITER).map(str::trim).filter(|zone| !zone.is_empty()).collect();
    (!zones.is_empty()).then(|| NodeSelectorRequirement {
        key: key.to_owned(),
        operator: "In".to_owned(),
        values: zones.into_iter().map(str::to_owned).collect(),
    })
}

/// Each expected affinity selects the nodes that kube-scheduler v1.36.3 accepts for that volume.
#[cfg(test)]
mod tests {
    use super::*;

    const AWS: InTreePlugin = InTreePlugin::AwsElasticBlockStore;
    const EBS_ZONE: &str = "topology.ebs.csi.aws.com/zone";

    /// Builds a node selector from terms of `(key, values)`. The operator is `In`, or `Exists` without
    /// values.
    fn affinity(terms: &[&[(&str, &str)]]) -> Option<NodeSelector> {
        let expression = |(key, values): &(&str, &str)| NodeSelectorRequirement {
            key: (*key).to_owned(),
            operator: if values.is_empty() { "Exists" } else { "In" }.to_owned(),
            values: values.split_whitespace().map(str::to_owned).collect(),
        };
        let term = |term: &&[(&str, &str)]| NodeSelectorTerm {
            match_expressions: term.iter().map(expression).collect(),
            match_fields: Vec::new(),
        };
        (!terms.is_empty()).then(|| NodeSelector { node_selector_terms: terms.iter().map(term).collect() })
    }

    fn migrated(
        plugin: InTreePlugin,
        terms: &[&[(&str, &str)]],
        labels: &[(&str, &str)],
    ) -> Option<NodeSelector> {
        let labels: Labels = labels.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect();
        translate(plugin, affinity(terms).as_ref(), &labels)
    }

    #[test]
    fn zones_in_the_affinity_get_the_driver_key_and_override_the_label() {
        assert_eq!(migrated(AWS, &[&[(ZONE, "a")]], &[(ZONE, "b")]), affinity(&[&[(EBS_ZONE, "a")]]));
        assert_eq!(migrated(AWS, &[&[(BETA_ZONE, "a")]], &[(ZONE, "b")]), affinity(&[&[(EBS_ZONE, "a")]]));
        assert_eq!(
            migrated(AWS, &[&[(ZONE, "a")], &[(BETA_ZONE, "b")]], &[]),
            affinity(&[&[(EBS_ZONE, "a")], &[(BETA_ZONE, "b")]])
        );
    }

    #[test]
    fn the_zone_label_applies_if_the_affinity_lists_no_zone() {
        assert_eq!(migrated(AWS, &[], &[(ZONE, "a__ b ")]), affinity(&[&[(EBS_ZONE, "a b")]]));
        assert_eq!(migrated(AWS, &[], &[(ZONE, "a"), (BETA_ZONE, "b")]), affinity(&[&[(EBS_ZONE, "a")]]));
        assert_eq!(migrated(AWS, &[], &[(ZONE, ""), (BETA_ZONE, "b")]), None);
        assert_eq!(
            migrated(AWS, &[&[(ZONE, "")]], &[(ZONE, "a")]),
            affinity(&[&[(ZONE, ""), (EBS_ZONE, "a")]])
        );
        assert_eq!(
            migrated(AWS, &[&[(REGION, "r")], &[(BETA_REGION, "r")]], &[(ZONE, "a")]),
            affinity(&[&[(REGION, "r"), (EBS_ZONE, "a")], &[(BETA_REGION, "r"), (EBS_ZONE, "a")]])
        );
    }

    #[test]
    fn the_deprecated_region_key_is_replaced_only_together_with_the_deprecated_zone_key() {
        assert_eq!(
            migrated(AWS, &[&[(BETA_ZONE, "a"), (BETA_REGION, "r")]], &[]),
            affinity(&[&[(EBS_ZONE, "a"), (REGION, "r")]])
        );
        assert_eq!(migrated(AWS, &[&[(BETA_REGION, "r")]], &[]), affinity(&[&[(BETA_REGION, "r")]]));
    }

    #[test]
    fn azure_vsphere_and_portworx_volumes_keep_their_affinity() {
        use InTreePlugin::{AzureDisk, AzureFile, Portworx, Vsphere};
        for plugin in [AzureDisk, AzureFile, Vsphere, Portworx] {
            assert_eq!(migrated(plugin, &[&[(ZONE, "a")]], &[]), affinity(&[&[(ZONE, "a")]]));
            assert_eq!(migrated(plugin, &[], &[(ZONE, "a")]), None);
        }
    }
}
