//! Recognizes containers that an admission webhook injects.

use schedscope_api::objects::{Pod, PodSpec};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::framework::resource::names::{CPU, MEMORY};

use super::context::Context;
use crate::fix::ownership::Ownership;

/// A well-known injector, with the pod annotations that set the requests of its containers.
struct Injector {
    containers: &'static [&'static str],
    /// The annotation in which the injector lists its containers, as JSON.
    status: Option<&'static str>,
    cpu: &'static str,
    memory: &'static str,
}

const INJECTORS: &[Injector] = &[
    Injector {
        containers: &["istio-proxy", "istio-init", "istio-validation"],
        status: Some("sidecar.istio.io/status"),
        cpu: "sidecar.istio.io/proxyCPU",
        memory: "sidecar.istio.io/proxyMemory",
    },
    Injector {
        containers: &["linkerd-proxy", "linkerd-init"],
        status: None,
        cpu: "config.linkerd.io/proxy-cpu-request",
        memory: "config.linkerd.io/proxy-memory-request",
    },
    Injector {
        containers: &["vault-agent", "vault-agent-init"],
        status: None,
        cpu: "vault.hashicorp.com/agent-requests-cpu",
        memory: "vault.hashicorp.com/agent-requests-mem",
    },
    Injector {
        containers: &["daprd"],
        status: None,
        cpu: "dapr.io/sidecar-cpu-request",
        memory: "dapr.io/sidecar-memory-request",
    },
    Injector {
        containers: &["consul-dataplane"],
        status: None,
        cpu: "consul.hashicorp.com/sidecar-proxy-cpu-request",
        memory: "consul.hashicorp.com/sidecar-proxy-memory-request",
    },
];

fn injector(pod: &Pod, container: &str) -> Option<&'static Injector> {
    INJECTORS.iter().find(|injector| {
        let status = injector.status.and_then(|key| pod.metadata.annotations.get(key));
        injector.containers.contains(&container)
            || status.is_some_and(|status| status.contains(&format!("\"{container}\"")))
    })
}

/// Returns whether the container is in the pod but not in the manifest that the user owns.
pub(super) fn is_injected(cx: &Context<'_>, container: &str) -> bool {
    let has_container =
        |spec: &PodSpec| spec.containers.iter().chain(&spec.init_containers).any(|it| *it.name == *container);
    // The spec of a pod without a controller already includes what was injected.
    match cx.template {
        Some(template) if cx.pod.metadata.controller().is_some() => !has_container(template),
        _ => injector(cx.pod, container).is_some(),
    }
}

/// Returns whether a container that is not known to be injected may still be, because the input lacks the template.
pub(crate) fn may_be_injected(cluster: &Sandbox, owner: &Ownership<'_>, container: &str) -> bool {
    let pod = owner.pod;
    let unrecognized = pod.spec.containers.iter().filter(|it| injector(pod, &it.name).is_none());
    let is_only = unrecognized.map(|it| &*it.name).eq([container]);

    // An injector gives its container the same name in every workload.
    let is_named_like_workload = owner.top.key.name.contains(container);
    owner.template().is_none() && !is_only && !is_named_like_workload && cluster.api().may_inject_into(pod)
}

/// Returns the pod annotation that sets a request of an injected container.
pub(super) fn annotation(cx: &Context<'_>, container: &str, resource: &str) -> Option<&'static str> {
    let injector = injector(cx.pod, container)?;
    match resource {
        CPU => Some(injector.cpu),
        MEMORY => Some(injector.memory),
        _ => None,
    }
}
