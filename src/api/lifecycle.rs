//! The Events that show when pods were created, rejected, bound, preempted and deleted, and when nodes could not take them.
//!
//! The API server keeps an Event for an hour by default. A controller combines or drops its Events after about ten similar
//! ones, so any of them can be missing.

use crate::label::NameFormat;
use crate::{NamespacedName, Str, Time, Uid};

/// What a recorder puts before the last of several messages that it has combined.
const COMBINED: &str = "(combined from similar events): ";

/// The messages of kube-scheduler and the built-in controllers, by reason. A word in braces stands for a name.
const FORMATS: [(&str, &str); 7] = [
    ("Scheduled", "Successfully assigned {pod} to {node}"),
    ("Preempted", "Preempted by pod {uid} on node {node}"),
    ("Preempted", "Preempted by a pod on node {node}"),
    ("SuccessfulCreate", "Created pod: {pod}"),
    ("SuccessfulCreate", "Create Pod {pod} in StatefulSet {set} successful"),
    ("SuccessfulDelete", "Deleted pod: {pod}"),
    ("SuccessfulDelete", "Delete Pod {pod} in StatefulSet {set} successful"),
];

/// One step in the life of a pod.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LifecycleEvent {
    /// When it was reported, on the clock of the reporter.
    pub at: Time,
    /// The pod, which may no longer exist.
    pub pod: NamespacedName,
    /// The UID of the pod. It is empty in the Events of controllers.
    pub uid: Uid,
    /// What happened.
    pub step: LifecycleStep,
}

/// The kinds of [`LifecycleEvent`].
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LifecycleStep {
    /// The controller with this name created the pod.
    Created(Str),
    /// A scheduler found no node.
    Rejected {
        /// Its message.
        message: Str,
        /// Whether the Event also stands for later attempts.
        is_repeated: bool,
    },
    /// A scheduler bound the pod.
    Bound {
        /// The node.
        node: Str,
        /// The name of the scheduler, or an empty string.
        scheduler: Str,
        /// The `resourceVersion` of the pod in that cycle. It gives the order in which new pods entered the queue.
        version: Option<u64>,
    },
    /// A scheduler selected the pod as a victim.
    Preempted(Preemption),
    /// The controller with this name deleted the pod.
    Deleted(Str),
    /// The kubelet of this node stopped a container, and not to restart it.
    Stopped(Str),
}

/// A change in whether a node takes new pods.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeTransition {
    /// When it was reported. A kubelet reports with its next status, up to 10 seconds late.
    pub at: Time,
    /// The node.
    pub node: Str,
    /// The kind of outage that began or ended.
    pub outage: NodeOutage,
    /// Whether the outage began, rather than ended.
    pub is_start: bool,
}

/// Why a node takes no new pod for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeOutage {
    /// It is cordoned.
    Cordon,
    /// Its `Ready` condition is not true.
    NotReady,
}

impl NodeOutage {
    /// Returns what the Event of a node with this reason reports, and whether that is the start.
    pub fn of_reason(reason: &str) -> Option<(Self, bool)> {
        Some(match reason {
            "NodeNotSchedulable" => (Self::Cordon, true),
            "NodeSchedulable" => (Self::Cordon, false),
            "NodeNotReady" => (Self::NotReady, true),
            "NodeReady" => (Self::NotReady, false),
            _ => return None,
        })
    }
}

/// What the Event of a victim states.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Preemption {
    /// The node of the victim.
    pub node: Str,
    /// The preemptor, if the Event has `related`.
    pub preemptor: Option<NamespacedName>,
    /// The UID of the preemptor, or an empty string.
    pub preemptor_uid: Uid,
}

/// A message in one of the known formats. It contains nothing but names, so it can be shared.
#[derive(Clone, Debug)]
pub struct LifecycleMessage<'m> {
    format: &'static str,
    text: &'m str,
}

impl<'m> LifecycleMessage<'m> {
    /// Returns `None` unless the message has a format of this reason, with valid names.
    pub fn parse(reason: &str, message: &'m str) -> Option<Self> {
        let text = message.strip_prefix(COMBINED).unwrap_or(message);
        let formats = FORMATS.into_iter().filter(|(known, _)| *known == reason);
        formats.map(|(_, format)| Self { format, text }).find(Self::is_valid)
    }

    fn is_valid(&self) -> bool {
        let is_name = |name| NameFormat::DNS_1123_SUBDOMAIN.errors(name).next().is_none();

        self.format.split(' ').count() == self.text.split(' ').count()
            && self.words().all(|(expected, word)| {
                if expected.starts_with('{') {
                    word.splitn(2, '/').all(is_name)
                } else {
                    word.eq_ignore_ascii_case(expected)
                }
            })
    }

    fn words(&self) -> impl Iterator<Item = (&'static str, &'m str)> {
        self.format.split(' ').zip(self.text.split(' '))
    }

    /// Returns the word in the place of `placeholder`, such as `{node}`.
    pub(crate) fn get(&self, placeholder: &str) -> Option<&'m str> {
        self.words().find(|(expected, _)| *expected == placeholder).map(|(_, word)| word)
    }

    /// Returns the message with each name replaced. `replace` also receives whether the name is a UID.
    pub fn with_names(&self, mut replace: impl FnMut(&str, bool) -> String) -> String {
        let mut words = Vec::new();
        for (expected, word) in self.words() {
            if expected.starts_with('{') {
                words.push(
                    word.split('/')
                        .map(|name| replace(name, expected == "{uid}"))
                        .collect::<Vec<_>>()
                        .join("/"),
                );
            } else {
                words.push(expected.to_owned());
            }
        }
        words.join(" ")
    }
}

/// Returns whether an otherwise routine Event is a step in the life of a pod or a node.
pub fn is_lifecycle_event(reason: &str, message: &str) -> bool {
    reason == "Killing" && !message.contains("will be restarted")
        || NodeOutage::of_reason(reason).is_some()
        || LifecycleMessage::parse(reason, message).is_some()
}

/// Returns the time with which the name of an Event ends, as hexadecimal nanoseconds, if it is within `second`.
pub fn time_in_event_name(name: &str, second: Time) -> Option<Time> {
    let nanoseconds = u64::from_str_radix(name.rsplit('.').next()?, 16).ok()?;
    Some(Time::from_nanos(nanoseconds)).filter(|time| time.truncate_to_second() == second)
}
