//! Changes to a profile of the scheduler, for which there is no kubectl command.

use std::fmt;

use serde_json::{Value, json};

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, EditTarget};
use schedscope_scheduler::plugins::names::POD_TOPOLOGY_SPREAD;

/// A change to a profile. `Display` gives it in the imperative, starting in lower case.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum ProfileEdit {
    /// Sets the weight of a Score plugin.
    ScoreWeight(&'static str, i64),
    /// Disables a plugin at the Score extension point.
    DisableScore(&'static str),
    /// Removes the default topology spread constraints. Those of pods stay in effect.
    NoDefaultSpread,
}

impl ProfileEdit {
    /// Returns the fields of the profile that change.
    pub(super) fn fields(self) -> Value {
        match self {
            Self::ScoreWeight(plugin, weight) => {
                json!({"plugins": {"score": {"enabled": [{"name": plugin, "weight": weight}]}}})
            }
            Self::DisableScore(plugin) => json!({"plugins": {"score": {"disabled": [{"name": plugin}]}}}),
            Self::NoDefaultSpread => json!({"pluginConfig": [without_default_constraints()]}),
        }
    }

    /// Returns the same change for a sandbox, or `None` if its configuration cannot be edited.
    pub(super) fn edit(self, cluster: &Sandbox, profile: &str) -> Option<Edit> {
        match self {
            Self::ScoreWeight(plugin, weight) => Some(Edit::Weight { plugin: plugin.into(), weight }),
            Self::DisableScore(plugin) => Some(Edit::Weight { plugin: plugin.into(), weight: 0 }),
            Self::NoDefaultSpread => {
                let current = cluster.editable_manifest(&EditTarget::Configuration).ok()?;
                let mut configuration: Value = serde_saphyr::from_str(&current.yaml).ok()?;

                let profiles = configuration["profiles"].as_array_mut()?;
                let own = profiles.iter_mut().find(|it| it["schedulerName"] == profile)?;
                let others = own["pluginConfig"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .filter(|it| it["name"] != POD_TOPOLOGY_SPREAD);
                own["pluginConfig"] = others.cloned().chain([without_default_constraints()]).collect();

                Some(Edit::Configure { source: "the fix".to_owned(), text: configuration.to_string() })
            }
        }
    }
}

fn without_default_constraints() -> Value {
    json!({"name": POD_TOPOLOGY_SPREAD, "args": {"defaultingType": "List"}})
}

impl fmt::Display for ProfileEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::ScoreWeight(plugin, weight) => write!(f, "set the weight of {plugin} to {weight}"),
            Self::DisableScore(plugin) => write!(f, "disable the score of {plugin}"),
            Self::NoDefaultSpread => f.write_str("turn off the default spreading"),
        }
    }
}
