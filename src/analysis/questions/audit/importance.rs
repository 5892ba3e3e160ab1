//! What the input shows about how much a workload matters.

use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::eviction::budgets_of;

use crate::whatif::services_of;

/// The namespaces and labels of the pods of the cluster's DNS. Not every distribution gives them a priority.
const DNS_PODS: [(&str, &str, &str); 3] = [
    ("kube-system", "k8s-app", "coredns"),
    ("kube-system", "k8s-app", "kube-dns"),
    ("openshift-dns", "dns.operator.openshift.io/daemonset-dns", "default"),
];

/// A sign that others depend on a workload. The strongest variant is first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Signal {
    /// It is the cluster's DNS.
    Dns,
    /// It serves a webhook without which pods are not created or evicted.
    Webhook,
    /// It has one of the built-in PriorityClasses.
    SystemPriority,
    /// It has another priority above the default.
    Priority,
    /// A PodDisruptionBudget covers it.
    Budget,
    /// A Service selects it.
    Service,
}

impl Signal {
    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }
}

/// How much a workload matters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Importance {
    /// The evidence, sorted.
    pub signals: Vec<Signal>,
    /// Whether its owner has given it no controller or a negative priority, and so accepts its loss.
    is_disposable: bool,
}

impl Importance {
    /// Judges a workload by one of its pods.
    pub(super) fn of(pod: &Pod, cluster: &Sandbox) -> Self {
        let is_dns = DNS_PODS.iter().any(|(namespace, key, value)| {
            *pod.metadata.namespace == **namespace
                && pod.metadata.labels.get(*key).is_some_and(|it| **it == **value)
        });

        let services: Vec<_> = services_of(pod, cluster).map(|service| service.metadata.key()).collect();
        let required = cluster.inventory().pod_webhooks.values().flatten().filter(|it| !it.fails_open);
        let is_webhook = required.filter_map(|it| it.service.as_ref()).any(|it| services.contains(it));

        let mut classes = cluster.api().objects().priority_classes.values();
        let default_priority = classes.find(|class| class.global_default).map_or(0, |class| class.value);
        let is_system = pod.has_critical_priority();

        let signals = [
            (Signal::Dns, is_dns),
            (Signal::Webhook, is_webhook),
            (Signal::SystemPriority, is_system),
            (Signal::Priority, !is_system && pod.priority() > default_priority),
            (Signal::Budget, !budgets_of(cluster.api(), pod).is_empty()),
            (Signal::Service, !services.is_empty()),
        ];
        Self {
            signals: signals.into_iter().filter(|(_, applies)| *applies).map(|(signal, _)| signal).collect(),
            is_disposable: pod.metadata.controller().is_none() || pod.priority() < 0,
        }
    }

    /// Returns the workload's rank by importance: 0 if the whole cluster depends on it, and higher for less important
    /// ones.
    pub(super) fn tier(&self) -> usize {
        let by_signals = match self.signals[..] {
            [Signal::Dns | Signal::Webhook, ..] => return 0,
            [_, _, ..] => 1,
            [_] => 2,
            [] => 4,
        };
        if self.is_disposable { by_signals + 3 } else { by_signals }
    }
}
