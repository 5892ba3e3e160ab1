//! One setting of a pod's spec, with its value as text.

use std::fmt::{self, Display, Formatter};

/// The part of a pod's spec that a cause is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// What is set, such as `memory request`.
    pub name: String,
    /// The value, or `None` if it is not set.
    pub value: Option<String>,
}

impl Display for Setting {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.value {
            Some(value) => write!(f, "the {} {value}", self.name),
            None => write!(f, "no such {}", self.name),
        }
    }
}
