//! What admission probably adds to the pods of a workload that has none, as the others in its namespace show it.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Str;
use schedscope_api::objects::Pod;

use super::injected::Injected;
use super::store::{Managed, WorkloadStore};
use super::templates;
use crate::store::SandboxApi;

/// The additions to the running workloads of each namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct Neighbors {
    by_namespace: Arc<BTreeMap<Str, Additions>>,
    /// Whether a new workload gets the containers that only some of the others have.
    pub gives_all_containers: bool,
}

#[derive(Clone, Debug)]
struct Additions {
    to_all: Injected,
    /// Like `to_all`, with every container that is added to any workload.
    to_any: Injected,
}

/// The injected containers that a simulated pod may have wrongly, or may lack.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UncertainSidecars {
    /// One that it has because all other workloads of its namespace do.
    pub given: Option<Str>,
    /// One that it lacks although some of them have it.
    pub withheld: Option<Str>,
}

impl Neighbors {
    pub(super) fn observe(&mut self, namespace: &Str, injected: &Injected) {
        let all = Arc::make_mut(&mut self.by_namespace);
        let earlier = all.remove(namespace);
        let to_all = injected.shared_with(earlier.as_ref().map_or(injected, |it| &it.to_all));

        let mut to_any = to_all.clone();
        to_any.add_containers_of(injected);
        earlier.iter().for_each(|it| to_any.add_containers_of(&it.to_any));
        all.insert(namespace.clone(), Additions { to_all, to_any });
    }

    /// Gives a workload the additions of its neighbors, unless its own pods have shown what it gets.
    pub(super) fn presume(&self, api: &SandboxApi, managed: &mut Managed) {
        let Some(additions) = self.by_namespace.get(&managed.workload.metadata.namespace) else { return };
        if managed.injected.is_some() {
            return;
        }

        let injected = if !api.may_inject_into(&templates::declared_pod(managed, "".into())) {
            additions.to_all.without_containers()
        } else if self.gives_all_containers {
            additions.to_any.clone()
        } else {
            additions.to_all.clone()
        };
        managed.presumed = Some(Arc::new(injected));
    }
}

/// Returns what is uncertain about the containers of a pod that a simulated controller has created.
pub(crate) fn uncertain_sidecars(
    store: &WorkloadStore,
    api: &SandboxApi,
    pod: &Pod,
) -> Option<UncertainSidecars> {
    let owner = store.controller_of(&pod.metadata).filter(|it| it.injected.is_none())?;
    let additions = store.neighbors.by_namespace.get(&pod.metadata.namespace)?;
    if !api.may_inject_into(pod) {
        return None;
    }

    let declared = &owner.workload.template().spec;
    let has = |spec: &schedscope_api::objects::PodSpec, name: &Str| {
        spec.containers.iter().chain(&spec.init_containers).any(|it| it.name == *name)
    };
    let injected =
        || additions.to_any.added_containers().map(|it| &it.name).filter(|name| !has(declared, name));
    Some(UncertainSidecars {
        given: injected().find(|name| has(&pod.spec, name)).cloned(),
        withheld: injected().find(|name| !has(&pod.spec, name)).cloned(),
    })
}
