//! Makes a bound pod pending again and starts its cycle, which no API server allows.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodStatus};
use schedscope_api::{Kind, Object, ObjectStore, Str};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::{EvaluatedState, PriorBinding};

use crate::sandbox::Sandbox;
use crate::store::SandboxApi;

/// A new scheduling cycle for a pod that was already bound.
#[derive(Clone, Debug, PartialEq)]
pub struct Reevaluation {
    /// The pod without its node.
    pod: Arc<Pod>,
    binding: PriorBinding,
    /// The objects before the binding, if they are known.
    past: Option<ObjectStore>,
    /// The configuration of the scheduler that bound the pod, as JSON, unless it is the sandbox's.
    configuration: Option<String>,
}

// No object has a floating-point field.
impl Eq for Reevaluation {}

impl Reevaluation {
    /// Evaluates a bound pod on the cluster as it is.
    pub fn in_present(bound: &Pod) -> Self {
        let binding = PriorBinding {
            uid: bound.uid().clone(),
            node: bound.spec.node_name.clone(),
            state: EvaluatedState::Present,
            sample: Vec::new(),
        };
        Self { pod: Arc::new(unbound(bound)), binding, past: None, configuration: None }
    }

    /// Evaluates a pod on the `objects` that the cluster had just before it bound `pending`.
    pub const fn in_past(pending: Arc<Pod>, binding: PriorBinding, objects: ObjectStore) -> Self {
        Self { pod: pending, binding, past: Some(objects), configuration: None }
    }

    /// Restarts the scheduler first with this `KubeSchedulerConfiguration`, as JSON, if there is one.
    #[must_use]
    pub fn with_configuration(self, configuration: Option<String>) -> Self {
        Self { configuration, ..self }
    }

    /// Returns the pod as it enters the queue.
    pub fn pod(&self) -> &Pod {
        &self.pod
    }

    /// Changes the cluster, and runs the Pop phase of the pod ahead of the queue. Returns false if that starts no
    /// cycle, for example because the pod is gated.
    pub fn start(&self, sandbox: &mut Sandbox) -> bool {
        sandbox.change(|api, _| {
            if let Some(objects) = &self.past {
                restore(api, objects);
            }
            overwrite(api, Object::Pod(Arc::clone(&self.pod)));
        });

        if let Some(configuration) = self.configuration.clone() {
            sandbox.input(Input::Command(Command::Configure { configuration }));
        }

        let n_cycles = sandbox.scheduler().counts().cycles;
        sandbox.input(Input::Command(Command::Reevaluate(self.binding.clone())));
        sandbox.scheduler().counts().cycles > n_cycles
    }
}

/// Returns a bound pod as it was before its binding. It keeps its identity and its claims.
pub fn unbound(bound: &Pod) -> Pod {
    let status = PodStatus {
        phase: "Pending".to_owned(),
        resource_claim_statuses: bound.status.resource_claim_statuses.clone(),
        ..PodStatus::default()
    };

    let mut pod = Pod { status: status.into(), ..bound.clone() };
    pod.spec.node_name = Str::default();
    pod.metadata.deletion_timestamp = None;
    pod
}

/// Makes the objects of the kinds that a scheduler watches equal to those of `past`.
fn restore(api: &mut SandboxApi, past: &ObjectStore) {
    for &kind in Kind::ALL.iter().filter(|kind| kind.is_watched()) {
        for object in api.objects().of_kind(kind) {
            if past.get(kind, &object.key()).is_none() {
                api.remove(kind, &object.key());
            }
        }

        for object in past.of_kind(kind) {
            if api.objects().get(kind, &object.key()).as_ref() != Some(&object) {
                overwrite(api, object);
            }
        }
    }
}

fn overwrite(api: &mut SandboxApi, object: Object) {
    // No update can unbind a pod.
    if object.kind() == Kind::Pod {
        api.remove(Kind::Pod, &object.key());
    }
    api.write(object);
}
