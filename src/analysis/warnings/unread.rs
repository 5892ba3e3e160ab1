//! The kinds that affect a result although no scheduler watches them, and whether the source has read them.
//!
//! A dump without ResourceQuotas most likely comes from a cluster that has none. If the source never lists them, or is
//! forbidden to, their absence proves nothing, so a result that depends on them is unknown.

use schedscope_api::admission_policies::ADMISSION_KINDS;
use schedscope_api::inventory::{Coverage, Inventory};
use schedscope_api::objects::{Pod, PriorityClass};

use super::assumption::Assumption;
use super::code::WarningCode;
use crate::wording::listed;

/// A group of kinds that no scheduler watches completely.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Unwatched {
    Quotas,
    LimitRanges,
    Webhooks,
    Namespaces,
    PriorityClasses,
    RuntimeClasses,
    Workloads,
    NodeGroups,
    Leases,
}

struct Row {
    name: &'static str,
    /// Each kind with its resource.
    kinds: &'static [(&'static str, &'static str)],
    decides: &'static str,
}

impl Unwatched {
    const fn row(self) -> Row {
        const ADMISSION: &str = "whether new pods are admitted";

        match self {
            Self::Quotas => Row {
                name: "ResourceQuotas",
                kinds: &[("ResourceQuota", "resourcequotas")],
                decides: ADMISSION,
            },
            Self::LimitRanges => {
                Row { name: "LimitRanges", kinds: &[("LimitRange", "limitranges")], decides: ADMISSION }
            }
            Self::Webhooks => Row { name: "webhooks", kinds: &ADMISSION_KINDS, decides: ADMISSION },
            Self::Namespaces => {
                Row { name: "Namespaces", kinds: &[("Namespace", "namespaces")], decides: ADMISSION }
            }
            Self::PriorityClasses => Row {
                name: "PriorityClasses",
                kinds: &[("PriorityClass", "priorityclasses")],
                decides: ADMISSION,
            },
            Self::RuntimeClasses => Row {
                name: "RuntimeClasses",
                kinds: &[("RuntimeClass", "runtimeclasses")],
                decides: ADMISSION,
            },
            Self::Workloads => Row {
                name: "workloads",
                kinds: &[
                    ("Deployment", "deployments"),
                    ("ReplicaSet", "replicasets"),
                    ("StatefulSet", "statefulsets"),
                    ("DaemonSet", "daemonsets"),
                    ("Job", "jobs"),
                ],
                decides: "which pods should exist",
            },
            Self::NodeGroups => Row {
                name: "node groups",
                kinds: &[("NodePool", "nodepools")],
                decides: "whether a node is added",
            },
            Self::Leases => Row {
                name: "Leases",
                kinds: &[("Lease", "leases")],
                decides: "whether the control plane works",
            },
        }
    }

    /// Returns the groups of unwatched kinds whose objects could disprove an assumption.
    pub(super) const fn behind(assumption: &Assumption) -> &'static [Self] {
        match assumption {
            Assumption::AdmittedUnchanged(_) => {
                &[Self::Quotas, Self::LimitRanges, Self::Webhooks, Self::Namespaces]
            }
            Assumption::NoNodeAdded(None) => &[Self::NodeGroups],
            _ => &[],
        }
    }

    /// Returns the groups of the classes that a new pod names. Admission rejects the pod if one has been deleted.
    pub(super) fn classes_of(pod: &Pod) -> impl Iterator<Item = Self> {
        let priority = &pod.spec.priority_class_name;
        let has_priority = !priority.is_empty() && PriorityClass::built_in_value(priority).is_none();
        let has_runtime = pod.spec.runtime_class_name.is_some();
        has_priority
            .then_some(Self::PriorityClasses)
            .into_iter()
            .chain(has_runtime.then_some(Self::RuntimeClasses))
    }

    /// Returns the kinds of the group that the source has not read, and why.
    pub(super) fn unread_in(self, inventory: &Inventory) -> impl Iterator<Item = (UnreadReason, UnreadKind)> {
        self.row().kinds.iter().filter_map(move |&(kind, resource)| {
            let reason = match inventory.coverage(kind) {
                Coverage::NotRead => UnreadReason::NotRead,
                Coverage::Forbidden => UnreadReason::Forbidden,
                Coverage::Unavailable => UnreadReason::Unavailable,
                _ if inventory.has_lost(kind) => UnreadReason::Damaged,
                Coverage::Absent | Coverage::Present | Coverage::Listed | Coverage::Namespaces(_) => {
                    return None;
                }
            };
            Some((reason, UnreadKind { group: self, kind, resource }))
        })
    }
}

/// Why a kind is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum UnreadReason {
    NotRead,
    Forbidden,
    Unavailable,
    /// Some of its objects are invalid or cut off.
    Damaged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct UnreadKind {
    group: Unwatched,
    pub kind: &'static str,
    resource: &'static str,
}

/// The kinds on which an answer depends, and that its source has not read for one reason.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unread {
    pub(super) reason: UnreadReason,
    /// Sorted, and not empty.
    pub(super) kinds: Vec<UnreadKind>,
}

impl Unread {
    pub(super) fn includes(&self, group: Unwatched) -> bool {
        self.kinds.iter().any(|kind| kind.group == group)
    }

    pub(super) const fn code(&self) -> WarningCode {
        match self.reason {
            UnreadReason::NotRead => WarningCode::KindNotRead,
            UnreadReason::Forbidden => WarningCode::KindForbidden,
            UnreadReason::Unavailable => WarningCode::KindUnavailable,
            UnreadReason::Damaged => WarningCode::ObjectsSkipped,
        }
    }

    pub(super) fn summary(&self) -> String {
        let state = match self.reason {
            UnreadReason::NotRead => "not read",
            UnreadReason::Forbidden => "forbidden",
            UnreadReason::Unavailable => "unavailable",
            UnreadReason::Damaged => "skipped",
        };
        format!("{} {state}", self.list(|row| row.name))
    }

    pub(super) fn message(&self) -> String {
        let names = self.list(|row| row.name);
        let clause = match self.reason {
            UnreadReason::NotRead => format!("{names} are not watched or recorded"),
            UnreadReason::Forbidden => format!("listing {names} is forbidden"),
            UnreadReason::Unavailable => format!("listing {names} failed"),
            UnreadReason::Damaged => format!("some of its {names} are invalid or cut off"),
        };
        format!("The input is incomplete: {clause}. They show {}.", self.list(|row| row.decides))
    }

    pub(super) fn remedy(&self) -> String {
        let resources: Vec<&str> = self.kinds.iter().map(|it| it.resource).collect();
        match self.reason {
            UnreadReason::NotRead => "Ask the cluster itself, or a dump of it.".to_owned(),
            UnreadReason::Forbidden => {
                format!("Use credentials that may list {}.", listed(&resources, usize::MAX))
            }
            UnreadReason::Unavailable => {
                format!("Try again, or add the output of: kubectl get {} -A -o yaml", resources.join(","))
            }
            UnreadReason::Damaged => "Correct the input; --strict prints each error.".to_owned(),
        }
    }

    fn list(&self, column: fn(Row) -> &'static str) -> String {
        let mut texts: Vec<&str> = self.kinds.iter().map(|it| column(it.group.row())).collect();
        texts.dedup();
        listed(&texts, usize::MAX)
    }
}
