//! The nodes that a change applies to.

use std::collections::BTreeSet;
use std::fmt;

use schedscope_api::label::ZONE;
use schedscope_api::{Selector, Str};

use super::kubectl::get_node;
use super::outcome::EditError;
use crate::store::SandboxApi;

/// A set of nodes, as in the arguments of `kubectl drain`. `Display` gives those arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeSelection {
    /// The nodes with these names.
    Names(Vec<Str>),
    /// The nodes that match a label selector.
    Labels {
        /// The selector as it was written.
        text: String,
        /// The parsed selector.
        selector: Selector,
    },
}

impl NodeSelection {
    /// Selects the nodes of a zone.
    pub fn zone(zone: &str) -> Self {
        let labels = [(ZONE.into(), zone.into())].into_iter().collect();
        Self::Labels { text: format!("{}={zone}", ZONE), selector: Selector::from_labels(&labels) }
    }

    /// Returns the names of the selected nodes in kubectl's order: as named, or sorted if a selector matches them.
    ///
    /// # Errors
    /// Returns an error if a named node does not exist, or if the selector matches none.
    pub fn resolve(&self, api: &SandboxApi) -> Result<Vec<Str>, EditError> {
        let mut names: Vec<Str> = match self {
            Self::Names(names) => {
                for name in names {
                    get_node(api, name)?;
                }
                names.clone()
            }
            Self::Labels { selector, .. } => {
                let nodes = api.objects().nodes.values();
                let nodes = nodes.filter(|node| selector.matches(&node.metadata.labels));
                nodes.map(|node| node.name().clone()).collect()
            }
        };

        let mut seen = BTreeSet::new();
        names.retain(|name| seen.insert(name.clone()));
        if names.is_empty() { Err(EditError::NoNodeSelected) } else { Ok(names) }
    }
}

impl From<&str> for NodeSelection {
    fn from(name: &str) -> Self {
        Self::Names(vec![name.into()])
    }
}

impl fmt::Display for NodeSelection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Names(names) => {
                f.write_str(&names.iter().map(|name| &**name).collect::<Vec<_>>().join(" "))
            }
            Self::Labels { text, .. } => write!(f, "-l {text}"),
        }
    }
}
