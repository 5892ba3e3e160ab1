//! Finds the expectations that test nothing, because what they name never exists.
//!
//! `{pods: "wbe-*", pending: 0}` is always met. That no pod matches when it is checked proves nothing, since the pods may be
//! gone or still to come. So a reference is open until any object of the run matches it.

use schedscope_api::label::ZONE;
use schedscope_api::{NamespacedName, Object, Str};

use super::check::{Mismatch, describe, pod_key};
use super::plan::{Expect, Expectation, Plan, PodFilter};

/// What an expectation names.
#[derive(Clone, Debug)]
enum Reference {
    Pod(NamespacedName),
    /// The filter has neither a node nor a zone.
    Pods(PodFilter),
    Node(Str),
    Zone(Str),
}

/// The references that no object has matched yet, each with the line of its expectation.
#[derive(Clone, Debug, Default)]
pub(super) struct OpenReferences(Vec<(usize, Reference)>);

impl OpenReferences {
    pub fn new(plan: &Plan) -> Self {
        let mut open = Vec::new();
        for Expectation { condition, line } in plan.expectations() {
            open.extend(Reference::all_in(condition).into_iter().map(|reference| (*line, reference)));
        }
        Self(open)
    }

    pub fn observe(&mut self, object: &Object) {
        self.0.retain(|(_, reference)| !reference.matches(object));
    }

    /// Removes the open references, and returns each as the failure of the expectation in a line.
    pub fn take_failures(&mut self) -> Vec<(usize, Mismatch)> {
        self.0.drain(..).map(|(line, reference)| (line, reference.mismatch())).collect()
    }

    /// Closes the references to pods. Use it if admission has rejected some, which then never existed on purpose.
    pub fn close_pods(&mut self) {
        self.0.retain(|(_, reference)| matches!(reference, Reference::Node(_) | Reference::Zone(_)));
    }
}

impl Reference {
    fn all_in(condition: &Expect) -> Vec<Self> {
        match condition {
            Expect::Pod { pod, .. } => vec![Self::Pod(pod_key(pod))],
            Expect::Pods { filter, .. } => {
                let pods = Self::Pods(PodFilter { node: None, zone: None, ..filter.clone() });
                let places = [filter.node.clone().map(Self::Node), filter.zone.clone().map(Self::Zone)];
                std::iter::once(pods).chain(places.into_iter().flatten()).collect()
            }
            Expect::Totals { .. } => Vec::new(),
        }
    }

    fn matches(&self, object: &Object) -> bool {
        match (self, object) {
            (Self::Pod(key), Object::Pod(pod)) => pod.key() == *key,
            (Self::Pods(filter), Object::Pod(pod)) => filter.names(pod),
            (Self::Node(name), Object::Node(node)) => node.name() == name,
            (Self::Zone(zone), Object::Node(node)) => node.label(ZONE) == Some(&**zone),
            _ => false,
        }
    }

    fn mismatch(&self) -> Mismatch {
        let subject = match self {
            Self::Pod(key) => format!("a pod {key}"),
            Self::Pods(filter) => describe(filter),
            Self::Node(name) => format!("a node {name}"),
            Self::Zone(zone) => format!("a node in zone {zone}"),
        };
        let actual = "there never was one, so the expectation tests nothing".to_owned();
        Mismatch { expected: format!("{subject} at some time"), actual }
    }
}
