//! Human-readable descriptions of cluster writes, and how to undo them.
//!
//! A scheduler makes few kinds of writes: bindings, evictions, nominations and conditions, updates of volumes
//! and claims, and Events. Each is described once, before it is sent, for the log, the list of writes and the
//! audit file. A write that cannot be undone is marked as such: for example, a bound pod stays on its node
//! for its lifetime.

use std::fmt;

use serde_json::{Value, json};

use schedscope_api::backup::Backup;
use schedscope_api::objects::Pod;
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::framework::WriteVerb;
use schedscope_scheduler::framework::extender::ExtenderVerb;
use schedscope_scheduler::view::ObjectEvent;

/// The annotation of a PersistentVolumeClaim that names the node for which its volume is provisioned.
const SELECTED_NODE: &str = "volume.kubernetes.io/selected-node";

/// How to undo a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undo {
    /// The command that undoes the write, if there is one.
    pub command: Option<String>,
    /// A note on the effect or limits of the undo.
    pub note: String,
}

impl Undo {
    /// Creates an undo from a command. If the command cannot be printed safely, the note gives the reason
    /// instead.
    fn new(command: Option<ShellCommand>, note: &str, connection: &ConnectionFlags) -> Self {
        match command.map(|command| command.line(connection)).transpose() {
            Ok(command) => Self { command, note: note.to_owned() },
            Err(error) => Self { command: None, note: format!("no command: {error}") },
        }
    }
}

/// A description of a cluster write, created before it is sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Mutation {
    /// The API verb, such as `create` or `patch`.
    pub verb: &'static str,
    /// The resource with its subresource, such as `pods/binding`.
    pub resource: String,
    /// The object.
    pub object: NamespacedName,
    /// The object's UID. Empty if unknown.
    pub uid: Str,
    /// The relevant fields of the request body.
    pub body_summary: Value,
    /// A human-readable summary, such as `bind shop/cart-5 to a-1`.
    pub summary: String,
    /// How to undo the write. `None` if that does not apply, as for an Event.
    pub undo: Option<Undo>,
}

/// The outcome of a write.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum MutationOutcome {
    /// The write succeeded.
    Done,
    /// The write was sent without waiting for a response.
    Sent,
    /// The server rejected the write or did not respond.
    Failed(String),
    /// The write was not sent, because the session is read-only.
    Withheld,
    /// The user declined the write.
    Declined,
    /// The session ended before the response arrived.
    Unknown,
}

impl MutationOutcome {
    /// Returns the outcome as one word.
    pub fn as_str(&self) -> &'static str {
        self.into()
    }
}

/// A write with its outcome.
#[derive(Clone, Debug, PartialEq)]
pub struct MutationRow {
    /// The sequence number, starting at 1.
    pub number: u64,
    /// When the outcome was determined.
    pub at: Time,
    /// The write.
    pub mutation: Mutation,
    /// The outcome.
    pub outcome: MutationOutcome,
}

/// A write that was attempted, for one line of a log. Displays with the command that undoes it.
#[derive(Clone, Debug)]
pub struct WriteReport {
    summary: String,
    undo: Option<Undo>,
    outcome: MutationOutcome,
}

impl WriteReport {
    pub(crate) fn new(mutation: &Mutation, outcome: &MutationOutcome) -> Self {
        Self { summary: mutation.summary.clone(), undo: mutation.undo.clone(), outcome: outcome.clone() }
    }
}

impl fmt::Display for WriteReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.outcome.as_str(), self.summary)?;
        match (&self.outcome, &self.undo) {
            (MutationOutcome::Failed(error), _) => write!(f, ": {error}"),
            (_, Some(Undo { command: Some(command), .. })) => write!(f, "; to revert: {command}"),
            (_, Some(Undo { note, .. })) => write!(f, "; it cannot be undone: {note}"),
            (_, None) => Ok(()),
        }
    }
}

impl Mutation {
    /// Describes an effect. `kubectl` holds the flags that select this cluster. Returns `None` for extender
    /// calls other than bind, which do not write to the cluster.
    pub(crate) fn from_effect(
        effect: &EffectKind,
        objects: &ObjectStore,
        kubectl: &ConnectionFlags,
    ) -> Option<Self> {
        let cached = |pod| objects.pods.get(pod).map(AsRef::as_ref);
        Some(match effect {
            EffectKind::Bind { pod, uid, node } => Self {
                uid: uid.clone(),
                body_summary: json!({"node": &**node}),
                undo: Some(undo_bind(pod, cached(pod), kubectl)),
                ..Self::new("create", "pods/binding", pod, format!("bind {pod} to {node}"))
            },
            EffectKind::DeletePod { pod, uid } => Self {
                uid: uid.clone(),
                body_summary: json!({"reason": "preemption"}),
                undo: Some(undo_eviction(cached(pod))),
                ..Self::new("delete", "pods", pod, format!("evict {pod}"))
            },
            EffectKind::PatchPodStatus { pod, uid, condition, nominated_node_name, base } => {
                let nominated =
                    nominated_node_name.as_deref().filter(|node| **node != *base.status.nominated_node_name);
                let summary = match (nominated, condition) {
                    (Some(""), _) => format!("clear the nomination of {pod}"),
                    (Some(node), _) => format!("nominate {pod} for {node}"),
                    (None, Some(it)) => format!("set {}={} ({}) on {pod}", it.type_, it.status, it.reason),
                    (None, None) => format!("update the status of {pod}"),
                };

                let condition = condition.as_ref().map(|condition| {
                    json!({
                        "type": condition.type_, "status": condition.status,
                        "reason": condition.reason, "message": condition.message,
                    })
                });
                Self {
                    uid: uid.clone(),
                    body_summary: json!({"condition": condition, "nominatedNodeName": nominated}),
                    undo: nominated
                        .is_some_and(|node| !node.is_empty())
                        .then(|| undo_nomination(pod, kubectl)),
                    ..Self::new("patch", "pods/status", pod, summary)
                }
            }
            EffectKind::PatchPodGroupStatus { pod_group: group, condition, .. } => {
                let summary = format!("update the status of pod group {group}");
                Self {
                    body_summary: json!({"condition": {
                        "type": condition.type_, "status": condition.status, "reason": condition.reason,
                    }}),
                    ..Self::new("patch", "podgroups/status", group, summary)
                }
            }
            EffectKind::CallExtender(call) if call.verb == ExtenderVerb::Bind => {
                // The body is an `ExtenderBindingArgs`.
                let args: Value = serde_json::from_str(&call.body).unwrap_or_default();
                let arg = |name: &str| args[name].as_str().unwrap_or_default();
                let pod = NamespacedName::new(arg("PodNamespace"), arg("PodName"));
                let summary = format!("bind {pod} to {} through an extender", arg("Node"));
                Self::new("bind", "extender", &pod, summary)
            }
            EffectKind::CallExtender(_) => return None,
            EffectKind::Write(write) => from_write(write.verb, &write.object, objects, kubectl),
            EffectKind::Event(ObjectEvent { reason, note, regarding, .. }) => Self {
                body_summary: json!({"reason": reason, "note": note}),
                ..Self::new("create", "events", regarding, format!("emit event {reason} for {regarding}"))
            },
        })
    }

    fn new(verb: &'static str, resource: &str, object: &NamespacedName, summary: String) -> Self {
        let resource = resource.to_owned();
        let object = object.clone();
        Self { verb, resource, object, uid: Str::from(""), body_summary: Value::Null, summary, undo: None }
    }
}

fn from_write(
    verb: WriteVerb,
    object: &Object,
    objects: &ObjectStore,
    kubectl: &ConnectionFlags,
) -> Mutation {
    let kind = object.kind();
    let key = object.key();
    let (verb_name, subresource) = match verb {
        WriteVerb::Create => ("create", ""),
        WriteVerb::Delete => ("delete", ""),
        WriteVerb::Update => ("update", ""),
        WriteVerb::UpdateStatus => ("update", "/status"),
        WriteVerb::PatchStatus | WriteVerb::RemoveReservation => ("patch", "/status"),
    };

    let (body_summary, undo) = match object {
        Object::PersistentVolume(volume) => {
            let claim =
                volume.spec.claim_ref.as_ref().map(|claim| format!("{}/{}", claim.namespace, claim.name));
            (json!({"claimRef": claim}), undo_volume_binding(&key, claim.as_deref(), kubectl))
        }
        Object::PersistentVolumeClaim(claim) => {
            let node = claim.metadata.annotations.get(SELECTED_NODE).map(|node| node.to_string());
            (json!({"selectedNode": node}), undo_node_selection(&key, node.is_some(), kubectl))
        }
        Object::ResourceClaim(_) => {
            (Value::Null, undo_claim(verb, &key, objects.get(kind, &key).is_some(), kubectl))
        }
        _ => (Value::Null, Undo { command: None, note: "no command reverts it".to_owned() }),
    };

    let status_prefix = if subresource.is_empty() { "" } else { "status of the " };
    Mutation {
        verb: verb_name,
        resource: format!("{}{subresource}", kind.resource()),
        summary: format!("{verb_name} the {status_prefix}{kind} {key}"),
        uid: (*object.metadata().uid).into(),
        object: key,
        body_summary,
        undo: Some(undo),
    }
}

fn undo_volume_binding(key: &NamespacedName, claim: Option<&str>, kubectl: &ConnectionFlags) -> Undo {
    let note = match claim {
        Some(claim) => format!("releases the volume from claim {claim}, if it is not bound yet"),
        None => "no claim was bound to it".to_owned(),
    };
    let command = ShellCommand::kubectl("patch")
        .object("persistentvolume", &key.name)
        .flag("--type", "json")
        .flag("-p", r#"[{"op":"remove","path":"/spec/claimRef"}]"#);
    Undo::new(claim.is_some().then_some(command), &note, kubectl)
}

fn undo_node_selection(key: &NamespacedName, has_node: bool, kubectl: &ConnectionFlags) -> Undo {
    let command = ShellCommand::kubectl("annotate")
        .object("persistentvolumeclaim", &key.name)
        .arg(&format!("{SELECTED_NODE}-"))
        .namespace(&key.namespace);
    let note = "cancels provisioning for that node, if the volume does not exist yet";
    Undo::new(has_node.then_some(command), note, kubectl)
}

fn undo_claim(verb: WriteVerb, key: &NamespacedName, exists: bool, kubectl: &ConnectionFlags) -> Undo {
    match verb {
        WriteVerb::Create => {
            let delete =
                ShellCommand::kubectl("delete").object("resourceclaim", &key.name).namespace(&key.namespace);
            // The server may have generated the name.
            let note = "the claim was created for the pod and is deleted with it";
            Undo::new(exists.then_some(delete), note, kubectl)
        }
        WriteVerb::Delete => Undo { command: None, note: "a deleted claim cannot be restored".to_owned() },
        WriteVerb::Update => Undo {
            command: None,
            note: "the finalizer is removed with the allocation, which is released automatically".to_owned(),
        },
        WriteVerb::RemoveReservation => {
            Undo { command: None, note: "the next attempt of the pod reserves the claim again".to_owned() }
        }
        WriteVerb::UpdateStatus | WriteVerb::PatchStatus => {
            let patch = patch_status("resourceclaim", key, &json!({"allocation": null, "reservedFor": null}));
            Undo::new(Some(patch), "releases the devices; do not run it while a pod uses them", kubectl)
        }
    }
}

fn undo_bind(key: &NamespacedName, pod: Option<&Pod>, kubectl: &ConnectionFlags) -> Undo {
    let Some(owner) = pod.and_then(|pod| pod.metadata.controller()) else {
        let note = "a bound pod stays on its node, and no controller recreates it, so it is saved first";
        return Undo::new(Some(Backup::new("Pod", key).save_and_delete()), note, kubectl);
    };
    let note = format!(
        "a bound pod stays on its node; {} {} creates a replacement, which is scheduled again",
        owner.kind, owner.name
    );
    let delete = ShellCommand::kubectl("delete").object("pod", &key.name).namespace(&key.namespace);
    Undo::new(Some(delete), &note, kubectl)
}

fn undo_eviction(pod: Option<&Pod>) -> Undo {
    let note = match pod.and_then(|pod| pod.metadata.controller()) {
        Some(owner) => format!("{} {} creates a replacement", owner.kind, owner.name),
        None => "a deleted pod cannot be restored, and no controller recreates it".to_owned(),
    };
    Undo { command: None, note }
}

fn undo_nomination(key: &NamespacedName, kubectl: &ConnectionFlags) -> Undo {
    let patch = patch_status("pod", key, &json!({"nominatedNodeName": null}));
    Undo::new(Some(patch), "capacity on the node is no longer reserved for it", kubectl)
}

fn patch_status(kind: &str, key: &NamespacedName, status: &Value) -> ShellCommand {
    ShellCommand::kubectl("patch")
        .object(kind, &key.name)
        .namespace(&key.namespace)
        .flag("--subresource", "status")
        .flag("--type", "merge")
        .flag("-p", &json!({"status": status}).to_string())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use schedscope_api::Uid;

    fn bind() -> EffectKind {
        EffectKind::Bind { pod: NamespacedName::new("shop", "a"), uid: Uid::from("u"), node: "n1".into() }
    }

    fn command(mutation: Option<Mutation>) -> Option<String> {
        mutation.and_then(|mutation| mutation.undo).and_then(|undo| undo.command)
    }

    #[test]
    fn undo_of_binding_saves_and_deletes_the_pod_in_the_same_cluster() {
        let connection = ConnectionFlags(vec![("--context", "my cluster".to_owned())]);
        let mutation = Mutation::from_effect(&bind(), &ObjectStore::default(), &connection);
        assert_eq!(mutation.as_ref().map(|mutation| mutation.summary.as_str()), Some("bind shop/a to n1"));
        let expected = "(umask 077; kubectl get pod a -n shop -o json --context='my cluster' >> pod_shop_a.saved.json) && \
                        kubectl delete pod a -n shop --context='my cluster'";
        assert_eq!(command(mutation), Some(expected.to_owned()));
    }

    #[test]
    fn only_setting_a_nomination_has_a_status_undo_command() {
        let patch = |node: Option<&str>| EffectKind::PatchPodStatus {
            pod: NamespacedName::new("shop", "a"),
            uid: Uid::from("u"),
            condition: None,
            nominated_node_name: node.map(Str::from),
            base: Arc::new(Pod::default()),
        };
        let undo =
            |node| command(Mutation::from_effect(&patch(node), &ObjectStore::default(), &Default::default()));
        let expected = "kubectl patch pod a -n shop --subresource=status --type=merge -p \
                        '{\"status\":{\"nominatedNodeName\":null}}'";
        assert_eq!(undo(Some("n1")), Some(expected.to_owned()));
        assert_eq!(undo(None), None);
        assert_eq!(undo(Some("")), None);
    }

    #[test]
    fn a_pod_whose_name_looks_like_a_flag_gets_no_undo_command() {
        let pod = NamespacedName::new("shop", "--all");
        let bind = EffectKind::Bind { pod, uid: Uid::from("u"), node: "n1".into() };
        let undo = Mutation::from_effect(&bind, &ObjectStore::default(), &ConnectionFlags::default())
            .and_then(|it| it.undo);
        let note = "no command: \"--all\" would be parsed as a flag".to_owned();
        assert_eq!(undo, Some(Undo { command: None, note }));
    }
}
