//! The fields of pods and containers that Pod Security admission reads, and the delays of probes and hooks.

use std::sync::LazyLock;

use super::meta::str_is_empty;
use crate::shared::Shareable;
use crate::{Shared, Str};

api_types! {
    /// The `securityContext` of a pod or a container. Each has only some of these fields.
    pub struct SecurityContext {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub allow_privilege_escalation: Option<bool>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub app_armor_profile: Option<SecurityProfile>,
        #[serde(skip_serializing_if = "is_default")]
        pub capabilities: Capabilities,
        #[serde(skip_serializing_if = "is_default")]
        pub cgroup_options: CgroupOptions,
        #[serde(skip_serializing_if = "is_default")]
        pub privileged: bool,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub proc_mount: Option<Str>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub run_as_non_root: Option<bool>,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub run_as_user: Option<i64>,
        #[serde(skip_serializing_if = "is_default")]
        pub se_linux_options: SeLinuxOptions,
        #[serde(skip_serializing_if = "Option::is_none")]
        pub seccomp_profile: Option<SecurityProfile>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub sysctls: Vec<Named>,
        #[serde(skip_serializing_if = "is_default")]
        pub windows_options: WindowsOptions,
    }

    /// An AppArmor or seccomp profile: `RuntimeDefault`, `Localhost` or `Unconfined`.
    pub struct SecurityProfile {
        #[serde(rename = "type")]
        pub type_: Str,
    }

    /// The changes to the default POSIX capabilities of a container.
    pub struct Capabilities {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub add: Vec<Str>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        pub drop: Vec<Str>,
    }

    /// How the cgroup file system is mounted in a container. Its node must support any setting.
    pub struct CgroupOptions {
        #[serde(skip_serializing_if = "Option::is_none")]
        pub mount_mode: Option<Str>,
    }

    /// An SELinux label, without its level.
    pub struct SeLinuxOptions {
        #[serde(skip_serializing_if = "str_is_empty")]
        pub role: Str,
        #[serde(rename = "type", skip_serializing_if = "str_is_empty")]
        pub type_: Str,
        #[serde(skip_serializing_if = "str_is_empty")]
        pub user: Str,
    }

    /// Whether a Windows container runs as a process of the host.
    #[derive(Copy)]
    pub struct WindowsOptions {
        pub host_process: bool,
    }

    /// A sysctl, an operating system or a reference, of which only the name is read.
    pub struct Named {
        pub name: Str,
    }

    /// A probe or a lifecycle hook. It is empty unless it has a delay, or connects to another host than the pod.
    pub struct Handler {
        #[serde(skip_serializing_if = "is_default")]
        pub http_get: HandlerTarget,
        #[serde(skip_serializing_if = "is_default")]
        pub tcp_socket: HandlerTarget,
        /// The time from the container's start to the first probe.
        #[serde(skip_serializing_if = "is_default")]
        pub initial_delay_seconds: i32,
        #[serde(skip_serializing_if = "is_default")]
        pub sleep: SleepAction,
    }

    /// A hook that only waits (KEP-3960).
    #[derive(Copy)]
    pub struct SleepAction {
        pub seconds: i64,
    }

    /// Where the kubelet connects for a probe or a hook.
    pub struct HandlerTarget {
        pub host: String,
    }

    /// The hooks that run when a container starts and before it stops.
    pub struct Lifecycle {
        #[serde(skip_serializing_if = "is_default")]
        pub post_start: Shared<Handler>,
        #[serde(skip_serializing_if = "is_default")]
        pub pre_stop: Shared<Handler>,
    }
}

pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Shareable for SecurityContext {
    fn empty() -> &'static Self {
        static EMPTY: LazyLock<SecurityContext> = LazyLock::new(SecurityContext::default);
        &EMPTY
    }
}

impl Shareable for Handler {
    fn empty() -> &'static Self {
        static EMPTY: LazyLock<Handler> = LazyLock::new(Handler::default);
        &EMPTY
    }
}
