//! The objects of the input that an API server would refuse, and the answers that they can change.

use schedscope_api::inventory::{InvalidObject, Inventory};
use schedscope_api::manifest::printable_text;
use schedscope_api::objects::Pod;
use schedscope_api::summary::counted;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName};

use super::answer::{Answer, Aspect};
use super::list::WarningsBuilder;
use super::warning::{Severity, WarningSubject};
use crate::cluster::dependencies::claim_keys;

/// Maximum number of objects that get a warning of their own, and of fields that one warning names.
const MAX_LISTED: usize = 3;

/// An invalid object, or those that are too many to list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum InvalidObjects {
    /// One object.
    Listed {
        /// The kind and the key, such as `Pod default/web`.
        object: String,
        /// Each invalid field, with its location and the reason.
        fields: Vec<String>,
    },
    /// This number of further objects.
    More(usize),
}

impl InvalidObjects {
    fn listed(kind: &str, key: &NamespacedName, invalid: &InvalidObject) -> Self {
        let fields = invalid.errors.iter().map(|error| {
            let line = error.place.as_ref().map(|place| format!(":{}", place.line)).unwrap_or_default();
            printable_text(&format!("{}{line}: {}: {}", error.source, error.path, error.reason))
        });
        Self::Listed { object: format!("{kind} {key}"), fields: fields.collect() }
    }

    pub(super) fn summary(&self) -> String {
        match self {
            Self::Listed { object, .. } => format!("{object} is invalid"),
            Self::More(n) => counted(*n, "more invalid object"),
        }
    }

    pub(super) fn message(&self) -> String {
        let (objects, fields) = match self {
            Self::Listed { object, fields } => (object.clone(), fields.as_slice()),
            Self::More(n) => (counted(*n, "more object"), [].as_slice()),
        };

        let mut sentences = vec![format!("An API server would refuse {objects}.")];
        sentences.extend(fields.iter().take(MAX_LISTED).map(|field| format!("{field}.")));
        if fields.len() > MAX_LISTED || matches!(self, Self::More(_)) {
            sentences.push("--strict lists more fields.".to_owned());
        }
        sentences.join(" ")
    }
}

/// Adds the invalid objects. Those that can change `answer` make it inconclusive.
pub(super) fn add(builder: &mut WarningsBuilder, inventory: &Inventory, answer: Option<&Answer<'_>>) {
    let rated = inventory.invalid_objects.iter().map(|((kind, key), invalid)| {
        let matters = invalid.is_decisive && answer.is_some_and(|answer| depends_on(answer, kind, key));
        (if matters { Severity::Inconclusive } else { Severity::Warning }, kind, key, invalid)
    });
    let mut rated: Vec<_> = rated.collect();
    rated.sort_by_key(|(severity, .., invalid)| (*severity, !invalid.is_decisive));

    for (severity, kind, key, invalid) in rated.iter().take(MAX_LISTED) {
        builder.add_general(*severity, WarningSubject::Invalid(InvalidObjects::listed(kind, key, invalid)));
    }
    if let Some((severity, ..)) = rated.get(MAX_LISTED) {
        builder
            .add_general(*severity, WarningSubject::Invalid(InvalidObjects::More(rated.len() - MAX_LISTED)));
    }
}

fn depends_on(answer: &Answer<'_>, kind: &str, key: &NamespacedName) -> bool {
    let objects = answer.sandbox.api().objects();
    let any_pod = |has: &dyn Fn(&Pod) -> bool| answer.pods.iter().any(|(pod, _)| has(pod));
    // A pod that waits takes nothing from the others.
    let pod_matters = |key: &NamespacedName| {
        !objects.pods.unassigned().contains_key(key) || any_pod(&|pod| pod.key() == *key)
    };

    let is_workload = WorkloadKind::from_name(kind).is_some();
    if answer.has(Aspect::AllPods) && (is_workload || kind == "Pod") {
        return true;
    }

    if is_workload {
        let workloads = answer.sandbox.workloads();
        let found = workloads.named(kind, &key.name).into_iter().find(|it| it.workload.key() == *key);
        let pods = found.map(|it| workloads.pods(it.workload)).unwrap_or_default();
        // The mistake may be why it has no pods.
        return pods.is_empty() || pods.iter().any(|pod| pod_matters(&pod.key()));
    }

    match Kind::ALL.iter().find(|known| known.as_str() == kind) {
        Some(Kind::Pod) => pod_matters(key),
        Some(Kind::PersistentVolumeClaim) => any_pod(&|pod| claim_keys(pod).any(|claim| claim == *key)),
        Some(kind) if *kind == Kind::PersistentVolume || kind.api_version().starts_with("storage.") => {
            any_pod(&|pod| !pod.spec.volumes.is_empty())
        }
        Some(Kind::ResourceClaim | Kind::ResourceClaimTemplate) => {
            any_pod(&|pod| !pod.spec.resource_claims.is_empty())
        }
        _ => true,
    }
}
