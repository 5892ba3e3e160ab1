//! Rules: plugins that a configuration defines as CEL expressions.
//!
//! A rule is an entry of `pluginConfig` whose args have the kind `CELRule`. It is enabled like any other plugin.

use serde_json::{Value, json};

use super::plugin_names::{PluginCatalog, is_in_tree};
use super::plugins::{ExtensionPoint, PluginRef, Plugins};
use super::v1::{KubeSchedulerConfiguration, KubeSchedulerProfile, PluginArgs, PluginConfig};
use crate::named_enum::named_enum;
use schedscope_cel::ExpressionError;

/// `kind` of the args of a rule.
pub(super) const RULE_KIND: &str = "CELRule";
const MAX_NAME_LEN: usize = 40;

named_enum! {
    /// The plugin method that a rule implements. These are all that return a status for a pod.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
    #[strum(serialize_all = "camelCase")]
    #[expect(missing_docs, reason = "the names are those of the Scheduling Framework")]
    pub enum RulePoint {
        PreEnqueue,
        PreFilter,
        Filter,
        PostFilter,
        PreScore,
        Score,
        Reserve,
        Permit,
        PreBindPreFlight,
        PreBind,
        Bind,
    }
}

impl RulePoint {
    /// Returns the point's field name in the args of a rule, such as `preBind`.
    pub fn field_name(self) -> &'static str {
        self.into()
    }

    /// Returns the point with this name, in any case.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|point| point.as_str().eq_ignore_ascii_case(name))
    }

    /// Returns the extension point at which the rule is enabled.
    pub const fn extension_point(self) -> ExtensionPoint {
        match self {
            Self::PreEnqueue => ExtensionPoint::PreEnqueue,
            Self::PreFilter => ExtensionPoint::PreFilter,
            Self::Filter => ExtensionPoint::Filter,
            Self::PostFilter => ExtensionPoint::PostFilter,
            Self::PreScore => ExtensionPoint::PreScore,
            Self::Score => ExtensionPoint::Score,
            Self::Reserve => ExtensionPoint::Reserve,
            Self::Permit => ExtensionPoint::Permit,
            Self::PreBindPreFlight | Self::PreBind => ExtensionPoint::PreBind,
            Self::Bind => ExtensionPoint::Bind,
        }
    }
}

/// An invalid rule.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleError {
    /// The name is not an identifier.
    #[error(
        "the name of a rule must be a letter followed by letters and digits, at most {MAX_NAME_LEN} in all"
    )]
    InvalidName,
    /// A plugin that is not a rule has the name.
    #[error("a plugin with this name already exists; choose another name")]
    NameTaken,
    /// The args have other fields than expected.
    #[error(
        "args of kind {RULE_KIND} must have one more field, with a CEL expression: one of {}",
        RulePoint::ALL.map(RulePoint::field_name).join(", ")
    )]
    InvalidArgs,
    /// The expression does not compile.
    #[error(transparent)]
    Expression(#[from] ExpressionError),
    /// A string is not a status.
    #[error(
        "{0:?} is not a status: write Success, Error, Unschedulable, UnschedulableAndUnresolvable, Pending, Skip or \
         Wait, and optionally `: MESSAGE`"
    )]
    UnknownStatus(String),
    /// A status has a duration that is invalid, or that its point has no use for.
    #[error(
        "{0:?} has an invalid duration: write 'Wait 30s' at Permit or PreBind, or 'Error after 30s' at PreBind"
    )]
    InvalidDuration(String),
    /// A Bind rule claims to have bound the pod.
    #[error(
        "a rule cannot bind a pod, so it cannot return Success at Bind: 'Skip' leaves the pod to the next plugin"
    )]
    SuccessAtBind,
    /// The process has reached its limit of distinct rule names.
    #[error("too many different rule names were used; reuse a name, or restart the program")]
    TooManyNames,
}

/// A plugin that is defined by an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rule {
    /// The plugin name.
    pub name: String,
    /// The extension point.
    pub point: RulePoint,
    /// The CEL expression.
    pub expression: String,
}

impl Rule {
    /// Returns whether the args of a plugin define a rule, valid or not.
    pub fn is_defined_by(args: &Value) -> bool {
        args.get("kind").is_some_and(|kind| kind == RULE_KIND)
    }

    /// Decodes args that define a rule. The expression is compiled only when the profile is built.
    pub(crate) fn from_args(name: &str, args: &Value) -> Result<Self, RuleError> {
        Self::check_name(name)?;

        let mut fields = args.as_object().into_iter().flatten().filter(|(key, _)| *key != "kind");
        let Some((key, Value::String(expression))) = fields.next() else {
            return Err(RuleError::InvalidArgs);
        };
        if fields.next().is_some() {
            return Err(RuleError::InvalidArgs);
        }

        let point = RulePoint::from_name(key).ok_or(RuleError::InvalidArgs)?;
        Ok(Self { name: name.to_owned(), point, expression: expression.clone() })
    }

    pub(crate) fn check_name(name: &str) -> Result<(), RuleError> {
        let is_identifier = name.starts_with(|c: char| c.is_ascii_alphabetic())
            && name.chars().all(|c| c.is_ascii_alphanumeric());
        if !is_identifier || name.len() > MAX_NAME_LEN {
            return Err(RuleError::InvalidName);
        }
        // Rejections by extenders are attributed to `Extender`, and their scores to `Extender1` and so on.
        let is_extender = name.trim_end_matches(|c: char| c.is_ascii_digit()) == "Extender";
        if is_in_tree(name) || is_extender { Err(RuleError::NameTaken) } else { Ok(()) }
    }

    /// Returns the valid rules of all profiles. Equal ones are returned once.
    pub fn all_in(config: &KubeSchedulerConfiguration) -> Vec<Self> {
        let mut rules = Vec::new();
        for rule in config.profiles.iter().flat_map(rules_of).filter_map(|(_, rule)| rule.ok()) {
            if !rules.contains(&rule) {
                rules.push(rule);
            }
        }
        rules
    }

    /// Enables the rule in every profile. If it replaces one at the same point, it keeps its position and weight.
    pub fn add_to(&self, config: &mut KubeSchedulerConfiguration) {
        let args = PluginArgs::Other(json!({"kind": RULE_KIND, (self.point.field_name()): self.expression}));

        for profile in &mut config.profiles {
            let is_replaced = |old: Self| old.name == self.name && old.point == self.point;
            if !rules_of(profile).any(|(_, old)| old.is_ok_and(is_replaced)) {
                remove_plugin(profile, &self.name);
            }

            let plugins = profile.plugins.get_or_insert_default();
            if !plugins.enabled_names().contains(&self.name.as_str()) {
                self.enable(plugins);
            }

            match profile.plugin_config.iter_mut().find(|entry| entry.name == self.name) {
                Some(entry) => entry.args = args.clone(),
                None => {
                    profile.plugin_config.push(PluginConfig { name: self.name.clone(), args: args.clone() })
                }
            }
        }
    }

    fn enable(&self, plugins: &mut Plugins) {
        let plugin = PluginRef::new(&self.name);
        if self.point != RulePoint::Bind {
            return plugins.at_mut(self.point.extension_point()).enabled.push(plugin);
        }

        // No plugin runs after DefaultBinder. One precedes those of MultiPoint only if it overrides an entry there.
        plugins.multi_point.enabled.push(plugin.clone());
        plugins.at_mut(ExtensionPoint::Bind).enabled.insert(0, plugin);
    }

    /// Removes the rule with this rule's name from every profile.
    pub fn remove_from(&self, config: &mut KubeSchedulerConfiguration) {
        config.profiles.iter_mut().for_each(|profile| remove_plugin(profile, &self.name));
    }
}

fn remove_plugin(profile: &mut KubeSchedulerProfile, name: &str) {
    profile.plugin_config.retain(|entry| entry.name != name);
    let Some(plugins) = &mut profile.plugins else { return };
    plugins.multi_point.enabled.retain(|plugin| plugin.name != name);
    for point in ExtensionPoint::ALL {
        plugins.at_mut(point).enabled.retain(|plugin| plugin.name != name);
    }
}

/// Iterates over the rules that a profile defines, with their names.
pub(super) fn rules_of(
    profile: &KubeSchedulerProfile,
) -> impl Iterator<Item = (&str, Result<Rule, RuleError>)> {
    profile.plugin_config.iter().filter_map(|entry| match &entry.args {
        PluginArgs::Other(args) if Rule::is_defined_by(args) => {
            Some((entry.name.as_str(), Rule::from_args(&entry.name, args)))
        }
        _ => None,
    })
}

/// Returns the plugins that a profile may enable: those of `catalog`, and its own rules.
pub(super) fn catalog_of(profile: &KubeSchedulerProfile, catalog: &PluginCatalog) -> PluginCatalog {
    let rules = rules_of(profile).filter_map(|(_, rule)| rule.ok());
    rules.fold(catalog.clone(), |catalog, rule| catalog.with(rule.name, [rule.point.extension_point()]))
}
