//! The API types of plugin args.
//!
//! The args of in-tree plugins are typed; those of other plugins are kept as raw JSON.

use serde_json::Value;

use super::API_VERSION;
use super::configuration::with_type;
use crate::config::decode::{Decode, DecodeErrors, Encode, Path, Slice, object};
use crate::config::gates::{FeatureGates, Gate};
use crate::config::plugin_names::DYNAMIC_RESOURCES;
use schedscope_api::go_text::{GoDuration, quoted};
use schedscope_api::manifest::value::{self, Entry, Node};

macro_rules! kinds {
    ($($kind:ident = $plugin:ident, $name:literal;)+) => {
        /// The arguments of a plugin.
        #[derive(Clone, Debug, PartialEq)]
        pub enum PluginArgs {
            $(
                #[doc = concat!("The args of ", $name, ".")]
                $plugin($kind),
            )+
            /// The raw args of an out-of-tree plugin, or of an in-tree plugin without an args type.
            Other(Value),
        }

        impl PluginArgs {
            /// Returns the plugin's args with no field set, or `None` if it has no args type in the release.
            pub fn empty(plugin: &str, gates: &FeatureGates) -> Option<Self> {
                match plugin {
                    // The type was introduced with its first field.
                    DYNAMIC_RESOURCES if !gates.has_feature(Gate::DRASchedulerFilterTimeout) => None,
                    $($name => Some(Self::$plugin($kind::default())),)+
                    _ => None,
                }
            }

            fn decode_typed(plugin: &str, node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Option<Self> {
                match plugin {
                    $($name => Some(Self::$plugin($kind::decode(node, path, errors))),)+
                    _ => None,
                }
            }

            /// Encodes the args as JSON. Typed args include their `apiVersion` and `kind`.
            pub fn encode(&self) -> Value {
                match self {
                    $(Self::$plugin(args) => with_type(args.encode(), stringify!($kind)),)+
                    Self::Other(value) => value.clone(),
                }
            }
        }
    };
}

kinds! {
    DefaultPreemptionArgs = DefaultPreemption, "DefaultPreemption";
    DynamicResourcesArgs = DynamicResources, "DynamicResources";
    InterPodAffinityArgs = InterPodAffinity, "InterPodAffinity";
    NodeAffinityArgs = NodeAffinity, "NodeAffinity";
    NodeResourcesBalancedAllocationArgs = NodeResourcesBalancedAllocation, "NodeResourcesBalancedAllocation";
    NodeResourcesFitArgs = NodeResourcesFit, "NodeResourcesFit";
    PodTopologySpreadArgs = PodTopologySpread, "PodTopologySpread";
    VolumeBindingArgs = VolumeBinding, "VolumeBinding";
}

impl PluginArgs {
    /// Returns whether these are non-null args of a plugin without an args type.
    pub(in crate::config) fn is_untyped_and_set(&self) -> bool {
        matches!(self, Self::Other(value) if !value.is_null())
    }

    pub(super) fn decode(
        plugin: &str,
        node: Option<&Node>,
        path: &Path<'_>,
        errors: &mut DecodeErrors,
    ) -> Self {
        let missing = Node { value: value::Value::Null, offset: 0 };
        let node = node.unwrap_or(&missing);
        if Self::empty(plugin, &errors.gates).is_none() {
            errors.untyped(path, node);
            return Self::Other(node.to_json());
        }
        check_type(plugin, node, path, errors);
        let untyped = without_type(node);
        Self::decode_typed(plugin, &untyped, path, errors).unwrap_or_default()
    }
}

impl Default for PluginArgs {
    fn default() -> Self {
        Self::Other(Value::Null)
    }
}

/// Returns the mapping without `apiVersion` and `kind`, which are checked separately.
pub(in crate::config) fn without_type(node: &Node) -> Node {
    let value::Value::Map(entries) = &node.value else { return node.clone() };
    let is_field = |entry: &&Entry| entry.key != "apiVersion" && entry.key != "kind";
    let fields = entries.iter().filter(is_field).cloned().collect();
    Node { value: value::Value::Map(fields), offset: node.offset }
}

/// Checks that `apiVersion` and `kind`, which are optional, match the plugin's args type.
fn check_type(plugin: &str, node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) {
    let mut text = |name: &'static str| {
        let node = node.get(name).map(|entry| &entry.value);
        let text = node.map(|node| String::decode(node, &Path::Field(path, name), errors));
        (text.unwrap_or_default(), node.map_or(0, |node| node.offset))
    };
    let (api_version, version_offset) = text("apiVersion");
    let (kind, kind_offset) = text("kind");

    let expected = format!("{plugin}Args");
    let (group, _) = API_VERSION.split_once('/').unwrap_or_default();
    let is_default = api_version.is_empty() || api_version == "/" || api_version == format!("{group}/");
    if !is_default && api_version != API_VERSION {
        let kind = if kind.is_empty() { &expected } else { &kind };
        let text = format!(
            "{path}: decoding args for plugin {plugin}: no kind {} is registered for version {}",
            quoted(kind),
            quoted(&api_version)
        );
        errors.invalid(&Path::Field(path, "apiVersion"), version_offset, text);
    } else if !kind.is_empty() && kind != expected {
        let text = format!(
            "{path}: args for plugin {plugin} were not of type {expected}.{group}, got {}.{group}",
            kind.escape_debug()
        );
        errors.invalid(&Path::Field(path, "kind"), kind_offset, text);
    }
}

object! {
    /// The arguments of DefaultPreemption.
    pub struct DefaultPreemptionArgs {
        /// Minimum number of preemption candidates to find, as a percentage of the nodes.
        pub min_candidate_nodes_percentage: Option<i32> = "minCandidateNodesPercentage" empty,
        /// Minimum absolute number of preemption candidates to find.
        pub min_candidate_nodes_absolute: Option<i32> = "minCandidateNodesAbsolute" empty,
    }
}

object! {
    /// The arguments of InterPodAffinity.
    pub struct InterPodAffinityArgs {
        /// The score weight of the required affinity terms of existing pods.
        pub hard_pod_affinity_weight: Option<i32> = "hardPodAffinityWeight" empty,
        /// Whether the preferred terms of existing pods are ignored unless the incoming pod has preferred
        /// terms too.
        pub ignore_preferred_terms_of_existing_pods: bool = "ignorePreferredTermsOfExistingPods" always,
    }
}

object! {
    /// The arguments of NodeResourcesFit.
    pub struct NodeResourcesFitArgs {
        /// Extended resources that Filter ignores.
        pub ignored_resources: Vec<String> = "ignoredResources" empty,
        /// Domains of extended resources that Filter ignores.
        pub ignored_resource_groups: Vec<String> = "ignoredResourceGroups" empty,
        /// The scoring strategy.
        pub scoring_strategy: Option<ScoringStrategy> = "scoringStrategy" empty,
    }
}

object! {
    /// How NodeResourcesFit scores a node.
    pub struct ScoringStrategy {
        /// `LeastAllocated`, `MostAllocated` or `RequestedToCapacityRatio`.
        pub strategy: String = "type" empty,
        /// The resources to score, with their weights.
        pub resources: Vec<ResourceSpec> = "resources" empty,
        /// The parameters of `RequestedToCapacityRatio`.
        pub requested_to_capacity_ratio: Option<RequestedToCapacityRatioParam> = "requestedToCapacityRatio" empty,
    }
}

object! {
    /// The parameters of `RequestedToCapacityRatio`.
    pub struct RequestedToCapacityRatioParam {
        /// The points of the scoring function.
        pub shape: Vec<UtilizationShapePoint> = "shape" empty,
    }
}

object! {
    /// A point of a function from utilization to score.
    #[derive(Copy, Eq)]
    pub struct UtilizationShapePoint {
        /// The utilization in percent, 0 to 100.
        pub utilization: i32 = "utilization" always,
        /// The score at that utilization, 0 to 10.
        pub score: i32 = "score" always,
    }
}

object! {
    /// A resource and its weight in a score.
    #[derive(Eq)]
    pub struct ResourceSpec {
        /// The resource name.
        pub name: String = "name" always,
        /// The weight, 1 to 100.
        pub weight: i64 = "weight" empty,
    }
}

object! {
    /// The arguments of NodeResourcesBalancedAllocation.
    pub struct NodeResourcesBalancedAllocationArgs {
        /// The resources whose utilization is balanced.
        pub resources: Vec<ResourceSpec> = "resources" empty,
    }
}

object! {
    /// The arguments of PodTopologySpread.
    pub struct PodTopologySpreadArgs {
        /// The constraints for pods that specify none.
        pub default_constraints: Vec<TopologySpreadConstraint> = "defaultConstraints" empty,
        /// `System` for the built-in constraints, or `List` for `default_constraints`.
        pub defaulting_type: String = "defaultingType" empty,
    }
}

object! {
    /// A topology spread constraint of the core API.
    pub struct TopologySpreadConstraint {
        /// Maximum difference in matching pods between two domains.
        pub max_skew: i32 = "maxSkew" always,
        /// The node label whose values define the domains.
        pub topology_key: String = "topologyKey" always,
        /// `DoNotSchedule` or `ScheduleAnyway`.
        pub when_unsatisfiable: String = "whenUnsatisfiable" always,
        /// The pods that are counted; not allowed in default constraints.
        pub label_selector: Option<LabelSelector> = "labelSelector" empty,
        /// Minimum number of eligible domains.
        pub min_domains: Option<i32> = "minDomains" empty,
        /// Whether the skew calculation honors the pod's node affinity.
        pub node_affinity_policy: Option<String> = "nodeAffinityPolicy" empty,
        /// Whether the skew calculation honors node taints.
        pub node_taints_policy: Option<String> = "nodeTaintsPolicy" empty,
        /// Keys of pod labels whose values are added to the selector.
        pub match_label_keys: Vec<String> = "matchLabelKeys" empty,
    }
}

/// A label selector of the core API. Its contents are discarded, because default constraints must not have
/// one.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct LabelSelector;

object! {
    /// An expression of a label selector.
    pub struct LabelSelectorRequirement {
        /// The label key.
        pub key: String = "key" always,
        /// `In`, `NotIn`, `Exists` or `DoesNotExist`.
        pub operator: String = "operator" always,
        /// The values.
        pub values: Vec<String> = "values" empty,
    }
}

impl Decode for LabelSelector {
    fn decode(node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Self {
        let mut fields = crate::config::decode::Fields::new(node, path, errors);
        let _: Vec<LabelSelectorRequirement> = fields.take("matchExpressions", errors);
        let _: Labels = fields.take("matchLabels", errors);
        fields.finish(errors);
        Self
    }
}

impl Encode for LabelSelector {
    fn encode(&self) -> Value {
        Value::Object(serde_json::Map::new())
    }
}

/// A label map that is type-checked and then discarded.
#[derive(Default)]
struct Labels;

impl Decode for Labels {
    fn decode(node: &Node, path: &Path<'_>, errors: &mut DecodeErrors) -> Self {
        match &node.value {
            value::Value::Map(entries) => {
                for entry in entries {
                    String::decode(&entry.value, &Path::Field(path, &entry.key), errors);
                }
            }
            value::Value::Null => {}
            _ => errors.mismatch(path, node, "a mapping"),
        }
        Self
    }
}

object! {
    /// The arguments of VolumeBinding.
    pub struct VolumeBindingArgs {
        /// The timeout for volume binding, in seconds.
        pub bind_timeout_seconds: Option<i64> = "bindTimeoutSeconds" empty,
        /// The function from storage utilization to score. Requires the StorageCapacityScoring gate.
        pub shape: Slice<UtilizationShapePoint> = "shape" empty,
    }
}

object! {
    /// The arguments of DynamicResources.
    pub struct DynamicResourcesArgs {
        /// The timeout for Filter on one node; 0 means no timeout.
        pub filter_timeout: Option<GoDuration> = "filterTimeout" always,
        /// Maximum time that PreBind waits for device binding conditions.
        pub binding_timeout: Option<GoDuration> = "bindingTimeout" empty with BindingTimeoutArgument,
    }
}

object! {
    /// The arguments of NodeAffinity.
    pub struct NodeAffinityArgs {
        /// Node affinity that applies to every pod in addition to its own.
        pub added_affinity: Option<NodeAffinity> = "addedAffinity" empty,
    }
}

object! {
    /// Node affinity of the core API.
    pub struct NodeAffinity {
        /// The required node selector.
        pub required: Option<NodeSelector> = "requiredDuringSchedulingIgnoredDuringExecution" empty,
        /// The preferred terms.
        pub preferred: Vec<PreferredSchedulingTerm> = "preferredDuringSchedulingIgnoredDuringExecution" empty,
    }
}

object! {
    /// A node selector. Its terms are ORed.
    pub struct NodeSelector {
        /// The terms.
        pub node_selector_terms: Slice<NodeSelectorTerm> = "nodeSelectorTerms" always,
    }
}

object! {
    /// A node selector term. Its requirements are ANDed.
    pub struct NodeSelectorTerm {
        /// Requirements on node labels.
        pub match_expressions: Vec<NodeSelectorRequirement> = "matchExpressions" empty,
        /// Requirements on node fields.
        pub match_fields: Vec<NodeSelectorRequirement> = "matchFields" empty,
    }
}

object! {
    /// A requirement on a node label or field.
    pub struct NodeSelectorRequirement {
        /// The label key or field name.
        pub key: String = "key" always,
        /// `In`, `NotIn`, `Exists`, `DoesNotExist`, `Gt` or `Lt`.
        pub operator: String = "operator" always,
        /// The values.
        pub values: Slice<String> = "values" empty,
    }
}

object! {
    /// A preferred term with its weight.
    pub struct PreferredSchedulingTerm {
        /// The weight, 1 to 100.
        pub weight: i32 = "weight" always,
        /// The term.
        pub preference: NodeSelectorTerm = "preference" always,
    }
}

impl NodeAffinity {
    /// Converts to the object type that is used for matching nodes.
    pub(crate) fn to_object(&self) -> schedscope_api::objects::NodeAffinity {
        use schedscope_api::objects;
        let requirement = |requirement: &NodeSelectorRequirement| objects::NodeSelectorRequirement {
            key: requirement.key.clone(),
            operator: requirement.operator.clone(),
            values: requirement.values.items().to_vec(),
        };
        let term = |term: &NodeSelectorTerm| objects::NodeSelectorTerm {
            match_expressions: term.match_expressions.iter().map(requirement).collect(),
            match_fields: term.match_fields.iter().map(requirement).collect(),
        };

        objects::NodeAffinity {
            required: self.required.as_ref().map(|selector| objects::NodeSelector {
                node_selector_terms: selector.node_selector_terms.items().iter().map(term).collect(),
            }),
            preferred: self
                .preferred
                .iter()
                .map(|preferred| objects::PreferredSchedulingTerm {
                    weight: preferred.weight,
                    preference: term(&preferred.preference),
                })
                .collect(),
        }
    }
}
