//! Enforces the Pod Security Standards that the labels of a namespace select.
//!
//! The controls are those of <https://kubernetes.io/docs/concepts/security/pod-security-standards/>, under the names
//! that kube-apiserver reports. The defaults and exemptions in its configuration file are not known.

use std::iter::once;

use schedscope_api::objects::{Container, Pod, SecurityContext, SecurityProfile};
use schedscope_api::{NamespacedName, ObjectStore};

use crate::store::denial::Denial;

const LEVEL_LABEL: &str = "pod-security.kubernetes.io/enforce";
const VERSION_LABEL: &str = "pod-security.kubernetes.io/enforce-version";
const APP_ARMOR_ANNOTATION: &str = "container.apparmor.security.beta.kubernetes.io/";

const DEFAULT_CAPABILITIES: [&str; 13] = [
    "AUDIT_WRITE",
    "CHOWN",
    "DAC_OVERRIDE",
    "FOWNER",
    "FSETID",
    "KILL",
    "MKNOD",
    "NET_BIND_SERVICE",
    "SETFCAP",
    "SETGID",
    "SETPCAP",
    "SETUID",
    "SYS_CHROOT",
];
/// The fields of a volume that the restricted level allows.
const VOLUME_FIELDS: [&str; 10] = [
    "name",
    "configMap",
    "csi",
    "downwardAPI",
    "emptyDir",
    "ephemeral",
    "image",
    "persistentVolumeClaim",
    "projected",
    "secret",
];
/// Each with the minor version since which it is allowed.
const SE_LINUX_TYPES: [(&str, u32); 5] = [
    ("", 0),
    ("container_t", 0),
    ("container_init_t", 0),
    ("container_kvm_t", 0),
    ("container_engine_t", 31),
];
/// Each with the minor version since which it is allowed.
const SAFE_SYSCTLS: [(&str, u32); 12] = [
    ("kernel.shm_rmid_forced", 0),
    ("net.ipv4.ip_local_port_range", 0),
    ("net.ipv4.ip_unprivileged_port_start", 0),
    ("net.ipv4.ping_group_range", 0),
    ("net.ipv4.tcp_syncookies", 0),
    ("net.ipv4.ip_local_reserved_ports", 27),
    ("net.ipv4.tcp_fin_timeout", 29),
    ("net.ipv4.tcp_keepalive_intvl", 29),
    ("net.ipv4.tcp_keepalive_probes", 29),
    ("net.ipv4.tcp_keepalive_time", 29),
    ("net.ipv4.tcp_rmem", 32),
    ("net.ipv4.tcp_wmem", 32),
];

/// Checks a new pod. `latest` is the minor version of the API server.
pub(super) fn check(objects: &ObjectStore, pod: &Pod, latest: u32) -> Result<(), Denial> {
    let namespace = pod.metadata.namespace.clone();
    let Some(object) = objects.namespaces.get(&NamespacedName::cluster(namespace.clone())) else {
        return Ok(());
    };

    let label = |key| object.metadata.labels.get(key).map(|value| &**value);
    let level = match label(LEVEL_LABEL) {
        None | Some("privileged") => return Ok(()),
        Some("baseline") => "baseline",
        Some(_) => "restricted",
    };
    let pinned = label(VERSION_LABEL).and_then(|version| version.strip_prefix("v1.")?.parse::<u32>().ok());
    let subject =
        Subject { pod, version: pinned.unwrap_or(latest).min(latest), is_restricted: level == "restricted" };

    let controls = subject.baseline().into_iter().chain(subject.restricted());
    let violations: Vec<&str> =
        controls.filter(|(_, is_violated)| *is_violated).map(|(name, _)| name).collect();
    if violations.is_empty() {
        return Ok(());
    }

    let version = pinned.map_or_else(|| "latest".to_owned(), |minor| format!("v1.{minor}"));
    Err(Denial::PodSecurity { namespace, policy: format!("{level}:{version}"), violations })
}

/// A pod under a policy.
struct Subject<'a> {
    pod: &'a Pod,
    /// The minor version of the standards.
    version: u32,
    is_restricted: bool,
}

impl Subject<'_> {
    /// Returns each baseline control, and whether the pod violates it. If the restricted level applies and has a
    /// stricter form of a control, the violation is reported only there.
    fn baseline(&self) -> [(&'static str, bool); 12] {
        let spec = &self.pod.spec;
        let allows =
            |list: &[(&str, u32)], value: &str| list.iter().any(|it| it.0 == value && it.1 <= self.version);
        let has_host_path =
            spec.volumes.iter().any(|volume| volume.get("hostPath").is_some_and(|it| !it.is_null()));
        let has_custom_label = self.contexts().map(|it| &it.se_linux_options).any(|label| {
            !label.user.is_empty() || !label.role.is_empty() || !allows(&SE_LINUX_TYPES, &label.type_)
        });

        [
            ("forbidden AppArmor profile", self.disables_app_armor()),
            (
                "non-default capabilities",
                !self.restricts_since(22) && self.adds_other_capability_than(&DEFAULT_CAPABILITIES),
            ),
            ("host namespaces", spec.host_network || spec.host_pid || spec.host_ipc),
            ("hostPath volumes", !self.is_restricted && has_host_path),
            ("hostPort", self.containers().flat_map(|it| &it.ports).any(|port| port.host_port != 0)),
            ("probe or lifecycle host", self.version >= 34 && self.containers().any(connects_to_other_host)),
            ("privileged", self.contexts().any(|it| it.privileged)),
            ("procMount", !self.restricts_since(35) && !self.has_user_namespace() && self.unmasks_proc()),
            ("seLinuxOptions", has_custom_label),
            ("seccompProfile", !self.is_restricted && self.version >= 19 && self.disables_seccomp()),
            (
                "forbidden sysctls",
                spec.security_context.sysctls.iter().any(|it| !allows(&SAFE_SYSCTLS, &it.name)),
            ),
            ("hostProcess", self.contexts().any(|it| it.windows_options.host_process)),
        ]
    }

    /// Returns whether the pod violates each control that the restricted level adds.
    fn restricted(&self) -> [(&'static str, bool); 7] {
        let spec = &self.pod.spec;
        let is_windows = self.version >= 25 && spec.os.as_ref().is_some_and(|os| &*os.name == "windows");
        let on_linux_since = |version| self.restricts_since(version) && !is_windows;
        let for_host_users_since = |version| self.restricts_since(version) && !self.has_user_namespace();

        let mut volume_fields = spec.volumes.iter().flat_map(|volume| volume.iter());
        let has_other_volume =
            volume_fields.any(|(field, value)| !value.is_null() && !VOLUME_FIELDS.contains(&field.as_str()));
        let may_escalate = !self.holds_for_all(|it| it.allow_privilege_escalation == Some(false));
        let keeps_capabilities = !self
            .holds_for_all(|it| it.capabilities.drop.iter().any(|name| &**name == "ALL"))
            || self.adds_other_capability_than(&["NET_BIND_SERVICE"]);
        let may_be_root = !self.holds_for_all(|it| it.run_as_non_root.is_some())
            || self.contexts().any(|it| it.run_as_non_root == Some(false));
        let lacks_seccomp = !self.holds_for_all(|it| it.seccomp_profile.is_some()) || self.disables_seccomp();

        [
            ("allowPrivilegeEscalation != false", on_linux_since(8) && may_escalate),
            ("unrestricted capabilities", on_linux_since(22) && keeps_capabilities),
            ("procMount", self.restricts_since(35) && self.unmasks_proc()),
            ("restricted volume types", self.is_restricted && has_other_volume),
            ("runAsNonRoot != true", for_host_users_since(0) && may_be_root),
            ("runAsUser=0", for_host_users_since(23) && self.contexts().any(|it| it.run_as_user == Some(0))),
            ("seccompProfile", on_linux_since(19) && lacks_seccomp),
        ]
    }

    const fn restricts_since(&self, version: u32) -> bool {
        self.is_restricted && self.version >= version
    }

    /// Root in a user namespace has no privileges on the host (KEP-127).
    fn has_user_namespace(&self) -> bool {
        self.version >= 35 && self.pod.spec.host_users == Some(false)
    }

    fn containers(&self) -> impl Iterator<Item = &Container> {
        self.pod.spec.containers.iter().chain(&self.pod.spec.init_containers)
    }

    fn contexts(&self) -> impl Iterator<Item = &SecurityContext> {
        once(&*self.pod.spec.security_context).chain(self.containers().map(|it| &*it.security_context))
    }

    /// Whether each container has a setting, or inherits it from the pod.
    fn holds_for_all(&self, is_set: fn(&SecurityContext) -> bool) -> bool {
        is_set(&self.pod.spec.security_context) || self.containers().all(|it| is_set(&it.security_context))
    }

    fn adds_other_capability_than(&self, allowed: &[&str]) -> bool {
        self.contexts().flat_map(|it| &it.capabilities.add).any(|name| !allowed.contains(&&**name))
    }

    fn unmasks_proc(&self) -> bool {
        self.contexts().any(|it| it.proc_mount.as_deref().is_some_and(|mount| mount != "Default"))
    }

    fn disables_seccomp(&self) -> bool {
        self.contexts().flat_map(|it| &it.seccomp_profile).any(is_unconfined)
    }

    fn disables_app_armor(&self) -> bool {
        let mut annotations = self.pod.metadata.annotations.iter();
        annotations.any(|(key, value)| key.starts_with(APP_ARMOR_ANNOTATION) && &**value == "unconfined")
            || self.contexts().flat_map(|it| &it.app_armor_profile).any(is_unconfined)
    }
}

/// Whether every kubelet of a supported release allows a sysctl, without listing it in `allowedUnsafeSysctls`.
pub fn is_safe_sysctl(name: &str) -> bool {
    SAFE_SYSCTLS.iter().any(|(safe, _)| *safe == name.replace('/', "."))
}

fn is_unconfined(profile: &SecurityProfile) -> bool {
    &*profile.type_ == "Unconfined"
}

fn connects_to_other_host(container: &Container) -> bool {
    let Container { liveness_probe, readiness_probe, startup_probe, lifecycle, .. } = container;
    let handlers =
        [liveness_probe, readiness_probe, startup_probe, &lifecycle.post_start, &lifecycle.pre_stop];
    handlers
        .into_iter()
        .any(|handler| !handler.http_get.host.is_empty() || !handler.tcp_socket.host.is_empty())
}
