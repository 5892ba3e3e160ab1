//! Groups the writes of API clients into changes, because one kubectl command can make many.

use std::sync::Arc;
use std::time::{Duration, Instant};

use schedscope_api::summary::counted;
use schedscope_debugger::{Debugger, Operation, OperationResult};
use schedscope_sandbox::store::requests::ClientRequest;

/// The pause after which a write is another change. The default rate limit of client-go spaces requests by 200 ms.
const PAUSE: Duration = Duration::from_millis(500);
/// The resources that controllers write constantly. Such a write is not recorded as a change, so that undo still
/// reverts the user's last one.
const BOOKKEEPING: [&str; 2] = ["events", "leases"];

#[derive(Debug, Default)]
pub(super) struct ClientWrites {
    open: Option<Burst>,
}

/// Successful client writes in quick succession, which count as one undoable change.
#[derive(Debug)]
struct Burst {
    first: String,
    n_more: usize,
    last_at: Instant,
}

impl ClientWrites {
    /// Applies a write as a new change, or as part of the previous one.
    pub fn apply(
        &mut self,
        debugger: &mut Debugger,
        request: &Arc<ClientRequest>,
        now: Instant,
    ) -> OperationResult {
        let op = Operation::Request(Arc::clone(request));
        if BOOKKEEPING.contains(&request.resource.get().plural) {
            return debugger.apply(op);
        }

        self.open.take_if(|burst| now - burst.last_at >= PAUSE);
        let result = if self.open.is_some() { debugger.continue_change(&op) } else { debugger.change(&op) };
        if !matches!(result, OperationResult::Responded(Ok(_))) {
            return result;
        }

        if let Some(burst) = &mut self.open {
            burst.n_more += 1;
            burst.last_at = now;
            let description = format!("{}, and {}", burst.first, counted(burst.n_more, "more write"));
            debugger.extend_change(Some(description.into()));
        } else {
            self.open = Some(Burst { first: request.text(), n_more: 0, last_at: now });
        }
        result
    }

    /// Ends the current group of writes, so that the next write starts a new undoable change.
    pub fn end(&mut self) {
        self.open = None;
    }
}

#[cfg(test)]
mod tests {
    use schedscope_api::NamespacedName;
    use schedscope_sandbox::store::field_manager::FieldManager;
    use schedscope_sandbox::store::requests::ClientVerb;
    use schedscope_sandbox::store::resources::ResourceId;
    use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

    use super::*;

    #[test]
    fn writes_are_undone_together_unless_a_pause_separates_them() {
        let pods = ["a", "b", "c"].map(|name| pod(name, "1", "", "")).concat();
        let mut debugger = Debugger::new(sandbox(&(node("big", "8") + &pods)));
        let mut writes = ClientWrites::default();
        // Real time: an `Instant` has no other constructor. Only the offsets from it matter.
        let start = Instant::now();

        for (name, millis) in [("a", 0), ("missing", 100), ("b", 200), ("c", 2_000)] {
            let request = ClientRequest {
                resource: ResourceId::of("", "pods").unwrap(),
                key: NamespacedName::new("default", name),
                verb: ClientVerb::Bind { node: "big".into(), uid: None },
                manager: FieldManager { name: "kubectl".to_owned(), subresource: String::new() },
            };
            writes.apply(&mut debugger, &Arc::new(request), start + Duration::from_millis(millis));
        }

        assert_eq!(debugger.undo().as_deref(), Some("bound default/c to big"));
        assert_eq!(debugger.undo().as_deref(), Some("bound default/a to big, and 1 more write"));
        assert!(!debugger.can_undo());
    }

    #[test]
    fn a_lease_is_not_a_change() {
        let namespace = "apiVersion: v1\nkind: Namespace\nmetadata: {name: default}\n";
        let mut debugger = Debugger::new(sandbox(&(node("big", "8") + namespace)));
        let lease =
            r#"{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": "leader"}}"#;
        let request = ClientRequest {
            resource: ResourceId::of("coordination.k8s.io", "leases").unwrap(),
            key: NamespacedName::new("default", "leader"),
            verb: ClientVerb::Create(Arc::new(lease.parse().unwrap())),
            manager: FieldManager { name: "kube-scheduler".to_owned(), subresource: String::new() },
        };

        // Real time: an `Instant` has no other constructor, and its value does not matter.
        let result = ClientWrites::default().apply(&mut debugger, &Arc::new(request), Instant::now());

        assert!(matches!(result, OperationResult::Responded(Ok(_))), "{result:?}");
        assert!(!debugger.can_undo());
    }
}
