//! Workload types: Deployment, ReplicaSet, StatefulSet, DaemonSet, Job and CronJob.
//!
//! The scheduler reads only the selectors of ReplicaSets and StatefulSets, which have separate types in
//! [`super::objects`]. The sandbox's simulated controllers run these workloads, and its autoscaler uses the
//! custom `NodeGroup` kind. Each type has the fields that its simulated controller reads; pod templates are
//! decoded with the pod types. Field names and semantics follow the Kubernetes API v1.36.

use std::fmt;

use serde::{Deserialize, Deserializer};

use super::autoscaling::NodeGroup;
use super::objects::meta::is_zero;
use super::objects::{
    Condition, IntOrString, LabelSelector, ObjectMeta, OwnerReference, PersistentVolumeClaim, PodSpec,
    nullable,
};
use super::template_digest::TemplateDigest;
use super::{NamespacedName, Selector, Time};

/// A workload kind. Owners sort before the kinds that they own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
pub enum WorkloadKind {
    /// Any other kind with a replica count and a pod template. See [`Workload::custom`].
    #[strum(serialize = "Workload")]
    Custom,
    /// Creates Jobs on a schedule.
    CronJob,
    /// Runs pods until a specified number of them succeed.
    Job,
    /// Maintains a number of replicas and rolls out changes.
    Deployment,
    /// Maintains a number of replicas.
    ReplicaSet,
    /// Maintains pods with stable names and their own volumes.
    StatefulSet,
    /// Runs a pod on every node.
    DaemonSet,
}

impl WorkloadKind {
    /// Every kind except `Custom`.
    pub const ALL: &'static [Self] =
        &[Self::CronJob, Self::Job, Self::Deployment, Self::ReplicaSet, Self::StatefulSet, Self::DaemonSet];

    /// Returns the `kind` name used in manifests.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the API group and version, which are empty for `Custom`.
    pub const fn api_version(self) -> &'static str {
        match self {
            Self::Custom => "",
            Self::CronJob | Self::Job => "batch/v1",
            Self::Deployment | Self::ReplicaSet | Self::StatefulSet | Self::DaemonSet => "apps/v1",
        }
    }

    /// Looks up a kind by name and API group, ignoring the version.
    pub fn find(api_version: &str, kind: &str) -> Option<Self> {
        let group = api_version.split_once('/').map_or("", |(group, _)| group);
        let matches = |candidate: &Self| {
            candidate.as_str() == kind && candidate.api_version().split('/').next() == Some(group)
        };
        Self::ALL.iter().copied().find(matches)
    }

    /// Returns the kind that an owner reference names.
    pub fn of_owner(owner: &OwnerReference) -> Self {
        let found = match owner.api_version.as_str() {
            // Handwritten references often omit the version, and old clusters have these kinds in `extensions`.
            "" | "extensions/v1beta1" => Self::from_name(&owner.kind),
            version => Self::find(version, &owner.kind),
        };
        found.unwrap_or(Self::Custom)
    }

    /// Parses a kind from its name, its plural or its kubectl short name, ignoring case.
    pub fn from_name(text: &str) -> Option<Self> {
        let text = text.to_ascii_lowercase();
        if text.eq_ignore_ascii_case(Self::Custom.as_str()) {
            return Some(Self::Custom);
        }

        let short = |kind: Self| match kind {
            Self::Custom => "",
            Self::CronJob => "cj",
            Self::Job => "job",
            Self::Deployment => "deploy",
            Self::ReplicaSet => "rs",
            Self::StatefulSet => "sts",
            Self::DaemonSet => "ds",
        };

        Self::ALL.iter().copied().find(|kind| {
            let name = kind.as_str().to_ascii_lowercase();
            text == name || text == short(*kind) || text.strip_suffix('s') == Some(&name)
        })
    }
}

impl fmt::Display for WorkloadKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A workload of any kind, as declared in its manifest.
#[derive(Clone, Debug, PartialEq)]
pub struct Workload {
    /// The object metadata.
    pub metadata: ObjectMeta,
    /// The desired state.
    pub spec: WorkloadSpec,
    /// The status in the manifest.
    pub status: WorkloadStatus,
    /// The type of a custom workload or a ReplicationController, whose `spec` is then that of the built-in kind
    /// that it is simulated as: a Deployment or a ReplicaSet.
    pub custom: Option<CustomType>,
    /// Stands in for the fields of the pod template that are not stored.
    pub template_digest: TemplateDigest,
    /// Whether the pod template is known to have nothing that delays readiness until the application answers.
    pub lacks_readiness_probe: bool,
}

/// The type of a workload of the kind [`WorkloadKind::Custom`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CustomType {
    /// The API group and version, such as `argoproj.io/v1alpha1`.
    pub api_version: String,
    /// The kind, such as `Rollout`.
    pub kind: String,
}

/// The desired state of a workload, by kind.
#[derive(Clone, Debug, PartialEq)]
#[expect(missing_docs, reason = "the kinds are those of the Kubernetes API reference")]
pub enum WorkloadSpec {
    CronJob(Box<CronJobSpec>),
    Job(Box<JobSpec>),
    Deployment(Box<DeploymentSpec>),
    ReplicaSet(Box<ReplicaSetSpec>),
    StatefulSet(Box<StatefulSetSpec>),
    DaemonSet(Box<DaemonSetSpec>),
}

macro_rules! specs {
    ($($(#[$doc:meta])* struct $name:ident { $($(#[$attr:meta])* $field:ident: $type:ty),+ $(,)? })+) => {
        $($(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Default, Deserialize, serde::Serialize)]
        #[serde(rename_all = "camelCase")]
        #[expect(missing_docs, reason = "the fields are those of the Kubernetes API reference")]
        pub struct $name {
            $(#[serde(default, deserialize_with = "nullable", skip_serializing_if = "is_zero")] $(#[$attr])* pub $field: $type),+
        })+
    };
}

specs! {
    /// The `status` fields of any workload that a controller cannot recompute, and its counts of ready pods.
    #[derive(Eq)]
    struct WorkloadStatus {
        succeeded: i32,
        failed: i32,
        completed_indexes: String,
        failed_indexes: String,
        conditions: Vec<Condition>,
        start_time: Option<Time>,
        last_schedule_time: Option<Time>,
        observed_generation: i64,
        update_revision: String,
        ready_replicas: i32,
        available_replicas: i32,
        number_ready: i32,
    }
    /// The template of a workload's pods.
    struct PodTemplate {
        metadata: ObjectMeta,
        spec: PodSpec,
    }
    /// The desired replicas of a Deployment, and how it replaces them when its template changes.
    struct DeploymentSpec {
        replicas: Option<i32>,
        selector: Option<LabelSelector>,
        template: PodTemplate,
        strategy: Strategy,
        min_ready_seconds: i32,
        revision_history_limit: Option<i32>,
        progress_deadline_seconds: Option<i32>,
        paused: bool,
    }
    /// An update strategy. Depending on the kind, `type` is `RollingUpdate`, `Recreate` or `OnDelete`.
    struct Strategy {
        #[serde(rename = "type")]
        type_: String,
        rolling_update: RollingUpdate,
    }
    /// Limits on surge and unavailable pods during a rolling update. `partition` applies only to
    /// StatefulSets.
    struct RollingUpdate {
        max_surge: Option<IntOrString>,
        max_unavailable: Option<IntOrString>,
        partition: i32,
    }
    /// The number of interchangeable pods that a ReplicaSet maintains.
    struct ReplicaSetSpec {
        replicas: Option<i32>,
        selector: Option<LabelSelector>,
        template: PodTemplate,
        min_ready_seconds: i32,
    }
    /// The desired replicas of a StatefulSet, which have stable names and their own claims.
    struct StatefulSetSpec {
        replicas: Option<i32>,
        selector: Option<LabelSelector>,
        template: PodTemplate,
        volume_claim_templates: Vec<PersistentVolumeClaim>,
        pod_management_policy: String,
        update_strategy: Strategy,
        ordinals: Ordinals,
        persistent_volume_claim_retention_policy: ClaimRetention,
        min_ready_seconds: i32,
    }
    /// The ordinal of the first pod of a StatefulSet.
    struct Ordinals { start: i32 }
    /// The retention policy for a StatefulSet's claims when it is deleted or scaled down: `Retain` or
    /// `Delete`.
    struct ClaimRetention {
        when_deleted: String,
        when_scaled: String,
    }
    /// The pod that a DaemonSet runs on each eligible node.
    struct DaemonSetSpec {
        selector: Option<LabelSelector>,
        template: PodTemplate,
        update_strategy: Strategy,
        min_ready_seconds: i32,
    }
    /// The pods that a Job runs to completion, and how many run at a time.
    struct JobSpec {
        parallelism: Option<i32>,
        completions: Option<i32>,
        backoff_limit: Option<i32>,
        backoff_limit_per_index: Option<i32>,
        max_failed_indexes: Option<i32>,
        pod_failure_policy: Option<PodFailurePolicy>,
        pod_replacement_policy: String,
        completion_mode: String,
        active_deadline_seconds: Option<i64>,
        ttl_seconds_after_finished: Option<i64>,
        suspend: bool,
        manual_selector: bool,
        selector: Option<LabelSelector>,
        template: PodTemplate,
    }
    /// How a Job handles failed pods. The first rule that matches a pod applies.
    struct PodFailurePolicy { rules: Vec<PodFailureRule> }
    /// The action for failed pods that have certain exit codes, or else one of several conditions.
    struct PodFailureRule {
        action: String,
        on_exit_codes: Option<ExitCodesRequirement>,
        on_pod_conditions: Vec<PodConditionPattern>,
    }
    /// The exit codes that a container has (`In`) or does not have (`NotIn`).
    struct ExitCodesRequirement {
        container_name: Option<String>,
        operator: String,
        values: Vec<i32>,
    }
    /// A condition of a pod. `status` defaults to `True`.
    struct PodConditionPattern {
        #[serde(rename = "type")]
        type_: String,
        status: Option<String>,
    }
    /// The Job that a CronJob creates on its schedule.
    struct CronJobSpec {
        schedule: String,
        time_zone: String,
        starting_deadline_seconds: Option<i64>,
        concurrency_policy: String,
        suspend: bool,
        job_template: JobTemplate,
        successful_jobs_history_limit: Option<i32>,
        failed_jobs_history_limit: Option<i32>,
    }
    /// The template of a CronJob's Jobs.
    struct JobTemplate {
        metadata: ObjectMeta,
        spec: JobSpec,
    }
}

impl Strategy {
    /// Returns whether all old pods are deleted before the first new one is created.
    pub fn is_recreate(&self) -> bool {
        self.type_ == "Recreate"
    }

    /// Returns the number of a StatefulSet's lowest ordinals that keep their revision.
    pub fn partition(&self) -> i32 {
        if self.is_recreate() { 0 } else { self.rolling_update.partition }
    }
}

impl JobSpec {
    /// Returns `backoffLimit` or its default, which is unlimited if each index has a limit of its own.
    pub fn effective_backoff_limit(&self) -> i32 {
        self.backoff_limit.unwrap_or(if self.backoff_limit_per_index.is_some() { i32::MAX } else { 6 })
    }

    /// Returns the rules of `podFailurePolicy`.
    pub fn failure_rules(&self) -> &[PodFailureRule] {
        self.pod_failure_policy.as_ref().map_or(&[], |policy| &policy.rules)
    }

    /// Returns whether a deleted pod is counted and replaced only once it has stopped. That is the
    /// `podReplacementPolicy` `Failed`, which a `podFailurePolicy` implies.
    pub fn waits_for_termination(&self) -> bool {
        self.pod_replacement_policy == "Failed" || self.pod_failure_policy.is_some()
    }
}

/// A validation error in a workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkloadValidationError {
    /// The field path, such as `spec.selector`.
    pub path: String,
    /// The error message.
    pub reason: String,
}

#[derive(Deserialize)]
struct RawWorkload<S: Default> {
    #[serde(default, deserialize_with = "nullable")]
    metadata: ObjectMeta,
    #[serde(default, deserialize_with = "nullable", bound(deserialize = "S: Deserialize<'de>"))]
    spec: S,
    #[serde(default, deserialize_with = "nullable")]
    status: WorkloadStatus,
}

impl Workload {
    /// Creates a workload of a built-in kind, without a status.
    pub fn new(metadata: ObjectMeta, spec: WorkloadSpec) -> Self {
        let status = WorkloadStatus::default();
        let template_digest = TemplateDigest::Unknown;
        Self { metadata, spec, status, custom: None, template_digest, lacks_readiness_probe: false }
    }

    /// Deserializes a workload of the given kind.
    ///
    /// # Errors
    /// Returns the deserializer's error if a field is invalid.
    pub fn deserialize_kind<'de, D: Deserializer<'de>>(
        kind: WorkloadKind,
        deserializer: D,
    ) -> Result<Self, D::Error> {
        fn read<'de, D, S>(
            deserializer: D,
            make: impl FnOnce(Box<S>) -> WorkloadSpec,
        ) -> Result<Workload, D::Error>
        where
            D: Deserializer<'de>,
            S: Default + Deserialize<'de>,
        {
            let RawWorkload { metadata, spec, status } = RawWorkload::<S>::deserialize(deserializer)?;
            Ok(Workload { status, ..Workload::new(metadata, make(Box::new(spec))) })
        }

        match kind {
            WorkloadKind::Custom => Err(serde::de::Error::custom("the kind has no fixed schema")),
            WorkloadKind::CronJob => read(deserializer, WorkloadSpec::CronJob),
            WorkloadKind::Job => read(deserializer, |mut spec: Box<JobSpec>| {
                if spec.completion_mode == "Indexed" && spec.parallelism.is_none() {
                    spec.completions.get_or_insert(1);
                }
                WorkloadSpec::Job(spec)
            }),
            WorkloadKind::Deployment => read(deserializer, WorkloadSpec::Deployment),
            WorkloadKind::ReplicaSet => read(deserializer, WorkloadSpec::ReplicaSet),
            WorkloadKind::StatefulSet => read(deserializer, WorkloadSpec::StatefulSet),
            WorkloadKind::DaemonSet => read(deserializer, WorkloadSpec::DaemonSet),
        }
    }

    /// Returns the workload's kind.
    pub const fn kind(&self) -> WorkloadKind {
        match &self.spec {
            _ if self.custom.is_some() => WorkloadKind::Custom,
            WorkloadSpec::CronJob(_) => WorkloadKind::CronJob,
            WorkloadSpec::Job(_) => WorkloadKind::Job,
            WorkloadSpec::Deployment(_) => WorkloadKind::Deployment,
            WorkloadSpec::ReplicaSet(_) => WorkloadKind::ReplicaSet,
            WorkloadSpec::StatefulSet(_) => WorkloadKind::StatefulSet,
            WorkloadSpec::DaemonSet(_) => WorkloadKind::DaemonSet,
        }
    }

    /// Returns the `kind` in the workload's manifest, such as `Deployment` or `Rollout`.
    pub fn kind_name(&self) -> &str {
        self.custom.as_ref().map_or(self.kind().as_str(), |custom| &custom.kind)
    }

    /// Returns the `apiVersion` in the workload's manifest.
    pub fn api_version(&self) -> &str {
        self.custom.as_ref().map_or(self.kind().api_version(), |custom| &custom.api_version)
    }

    /// Formats the kind and name as `deployment/web`.
    pub fn label(&self) -> String {
        format!("{}/{}", self.kind_name().to_lowercase(), self.metadata.name)
    }

    /// Returns whether `text` is kubectl's name, plural or short name for the workload's kind, with or without
    /// the API group.
    pub fn has_kind_named(&self, text: &str) -> bool {
        let text = text.split('.').next().unwrap_or_default().to_ascii_lowercase();
        let Some(custom) = &self.custom else { return WorkloadKind::from_name(&text) == Some(self.kind()) };
        let name = custom.kind.to_ascii_lowercase();
        text == name
            || text.strip_suffix('s') == Some(&name)
            || matches!((&*text, &*name), ("rc", "replicationcontroller") | ("ro", "rollout"))
    }

    /// Returns whether the workload has none of the fields that an API server and a controller set, apart from
    /// a UID.
    pub fn is_handwritten(&self) -> bool {
        let ObjectMeta { resource_version, generation, creation_timestamp, .. } = &self.metadata;
        resource_version.is_empty()
            && *generation == 0
            && creation_timestamp.is_none()
            && self.metadata.controller().is_none()
            && self.status == WorkloadStatus::default()
    }

    /// Returns the namespace and name.
    pub fn key(&self) -> NamespacedName {
        self.metadata.key()
    }

    /// Returns the pod template. For a CronJob, this is the pod template of its job template.
    pub fn template(&self) -> &PodTemplate {
        match &self.spec {
            WorkloadSpec::CronJob(spec) => &spec.job_template.spec.template,
            WorkloadSpec::Job(spec) => &spec.template,
            WorkloadSpec::Deployment(spec) => &spec.template,
            WorkloadSpec::ReplicaSet(spec) => &spec.template,
            WorkloadSpec::StatefulSet(spec) => &spec.template,
            WorkloadSpec::DaemonSet(spec) => &spec.template,
        }
    }

    /// Returns the pod template mutably.
    pub fn template_mut(&mut self) -> &mut PodTemplate {
        match &mut self.spec {
            WorkloadSpec::CronJob(spec) => &mut spec.job_template.spec.template,
            WorkloadSpec::Job(spec) => &mut spec.template,
            WorkloadSpec::Deployment(spec) => &mut spec.template,
            WorkloadSpec::ReplicaSet(spec) => &mut spec.template,
            WorkloadSpec::StatefulSet(spec) => &mut spec.template,
            WorkloadSpec::DaemonSet(spec) => &mut spec.template,
        }
    }

    /// Returns `spec.selector`, or `None` if it is unset or the kind has none.
    pub fn label_selector(&self) -> Option<&LabelSelector> {
        match &self.spec {
            WorkloadSpec::CronJob(_) => None,
            WorkloadSpec::Job(spec) => spec.selector.as_ref(),
            WorkloadSpec::Deployment(spec) => spec.selector.as_ref(),
            WorkloadSpec::ReplicaSet(spec) => spec.selector.as_ref(),
            WorkloadSpec::StatefulSet(spec) => spec.selector.as_ref(),
            WorkloadSpec::DaemonSet(spec) => spec.selector.as_ref(),
        }
    }

    /// Returns the parsed selector. A missing or invalid selector matches nothing.
    pub fn selector(&self) -> Selector {
        Selector::from_label_selector(self.label_selector()).unwrap_or_default()
    }

    /// Returns the desired replicas (`parallelism` for a Job), which default to 1. Returns `None` for a
    /// CronJob or DaemonSet.
    pub fn replicas(&self) -> Option<i32> {
        match &self.spec {
            WorkloadSpec::Deployment(spec) => Some(spec.replicas.unwrap_or(1)),
            WorkloadSpec::ReplicaSet(spec) => Some(spec.replicas.unwrap_or(1)),
            WorkloadSpec::StatefulSet(spec) => Some(spec.replicas.unwrap_or(1)),
            WorkloadSpec::Job(spec) => Some(spec.parallelism.unwrap_or(1)),
            WorkloadSpec::CronJob(_) | WorkloadSpec::DaemonSet(_) => None,
        }
    }

    /// Returns the number of seconds that a pod must be ready before it counts as available.
    pub fn min_ready_seconds(&self) -> u64 {
        let seconds = match &self.spec {
            WorkloadSpec::Deployment(spec) => spec.min_ready_seconds,
            WorkloadSpec::ReplicaSet(spec) => spec.min_ready_seconds,
            WorkloadSpec::StatefulSet(spec) => spec.min_ready_seconds,
            WorkloadSpec::DaemonSet(spec) => spec.min_ready_seconds,
            WorkloadSpec::CronJob(_) | WorkloadSpec::Job(_) => 0,
        };
        u64::try_from(seconds).unwrap_or(0)
    }

    /// Validates the workload as the API server would.
    ///
    /// # Errors
    /// Returns the first invalid field.
    pub fn check(&self) -> Result<(), WorkloadValidationError> {
        let invalid =
            |path: &str, reason: String| Err(WorkloadValidationError { path: path.to_owned(), reason });

        let template = if self.kind() == WorkloadKind::CronJob {
            "spec.jobTemplate.spec.template"
        } else {
            "spec.template"
        };
        if let Some((field, reason)) = self.template().spec.find_negative_quantity() {
            return invalid(&format!("{template}.spec.{field}"), reason);
        }

        if let Some(replicas) = self.replicas()
            && replicas < 0
        {
            let path = if self.kind() == WorkloadKind::Job { "spec.parallelism" } else { "spec.replicas" };
            return invalid(path, format!("{replicas} is negative"));
        }
        if let WorkloadSpec::StatefulSet(spec) = &self.spec
            && spec.ordinals.start.checked_add(spec.replicas.unwrap_or(1)).is_none()
        {
            return invalid(
                "spec.ordinals.start",
                format!("start plus replicas must not exceed {}", i32::MAX),
            );
        }

        let restart = self.template().spec.restart_policy();
        let restart_path = format!("{template}.spec.restartPolicy");
        if matches!(self.spec, WorkloadSpec::CronJob(_) | WorkloadSpec::Job(_)) {
            if restart == "Always" {
                return invalid(&restart_path, "the pods of a job need OnFailure or Never here".to_owned());
            }
            if let WorkloadSpec::Job(spec) = &self.spec
                && spec.completion_mode == "Indexed"
                && spec.completions.is_none()
            {
                return invalid("spec.completions", "it is missing: an Indexed job needs it".to_owned());
            }
            return Ok(());
        }
        if restart != "Always" {
            return invalid(&restart_path, format!("{restart:?} is not supported here, only Always is"));
        }

        let Some(selector) = self.label_selector() else {
            return invalid("spec.selector", "it is missing".to_owned());
        };
        match Selector::from_label_selector(Some(selector)) {
            Err(error) => invalid("spec.selector", error.to_string()),
            Ok(selector) if selector.is_empty() => {
                invalid("spec.selector", "it is empty: it would select every pod".to_owned())
            }
            Ok(selector) if !selector.matches(&self.template().metadata.labels) => {
                let reason = "the selector does not match the labels of the template".to_owned();
                invalid("spec.template.metadata.labels", reason)
            }
            Ok(_) => Ok(()),
        }
    }
}

/// The API version of the sandbox's own kinds.
pub const SANDBOX_API_VERSION: &str = "sandbox.schedscope.dev/v1alpha1";

/// An object that the simulated controllers read and the scheduler does not.
#[derive(Clone, Debug, PartialEq)]
pub enum ControllerObject {
    /// A workload.
    Workload(Box<Workload>),
    /// A group of nodes.
    NodeGroup(Box<NodeGroup>),
}

/// The kind of a [`ControllerObject`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ControllerObjectKind {
    /// A workload of that kind.
    Workload(WorkloadKind),
    /// A group of nodes.
    NodeGroup,
}

impl ControllerObjectKind {
    /// Looks up a kind by name and API group, ignoring the version.
    pub fn find(api_version: &str, kind: &str) -> Option<Self> {
        let is_sandbox_group = api_version.split('/').next() == SANDBOX_API_VERSION.split('/').next();
        match WorkloadKind::find(api_version, kind) {
            Some(kind) => Some(Self::Workload(kind)),
            None => (is_sandbox_group && kind == "NodeGroup").then_some(Self::NodeGroup),
        }
    }

    /// Returns the `kind` name used in manifests.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Workload(kind) => kind.as_str(),
            Self::NodeGroup => "NodeGroup",
        }
    }

    /// Returns whether the kind is namespaced.
    pub const fn is_namespaced(self) -> bool {
        matches!(self, Self::Workload(_))
    }
}

impl ControllerObject {
    /// Deserializes an object of the given kind.
    ///
    /// # Errors
    /// Returns the deserializer's error if a field is invalid.
    pub fn deserialize_kind<'de, D: Deserializer<'de>>(
        kind: ControllerObjectKind,
        deserializer: D,
    ) -> Result<Self, D::Error> {
        match kind {
            ControllerObjectKind::Workload(kind) => {
                let workload = Workload::deserialize_kind(kind, deserializer)?;
                Ok(Self::Workload(Box::new(workload)))
            }
            ControllerObjectKind::NodeGroup => {
                Ok(Self::NodeGroup(Box::new(NodeGroup::deserialize(deserializer)?)))
            }
        }
    }

    /// Returns the workload, or `None` for a node group.
    pub fn as_workload(&self) -> Option<&Workload> {
        match self {
            Self::Workload(workload) => Some(workload),
            Self::NodeGroup(_) => None,
        }
    }

    /// Returns the object's metadata.
    pub fn metadata(&self) -> &ObjectMeta {
        match self {
            Self::Workload(workload) => &workload.metadata,
            Self::NodeGroup(group) => &group.metadata,
        }
    }

    /// Returns the object's metadata mutably.
    pub fn metadata_mut(&mut self) -> &mut ObjectMeta {
        match self {
            Self::Workload(workload) => &mut workload.metadata,
            Self::NodeGroup(group) => &mut group.metadata,
        }
    }

    /// Formats the object's type as `apps/v1/Deployment`.
    pub fn type_name(&self) -> String {
        match self {
            Self::Workload(workload) => format!("{}/{}", workload.api_version(), workload.kind_name()),
            Self::NodeGroup(_) => format!("{SANDBOX_API_VERSION}/NodeGroup"),
        }
    }

    /// Formats the kind and name as `deployment/web`.
    pub fn label(&self) -> String {
        match self {
            Self::Workload(workload) => workload.label(),
            Self::NodeGroup(group) => format!("nodegroup/{}", group.metadata.name),
        }
    }

    /// Validates the object as the API server would.
    ///
    /// # Errors
    /// Returns the first invalid field.
    pub fn check(&self) -> Result<(), WorkloadValidationError> {
        match self {
            Self::Workload(workload) => workload.check(),
            Self::NodeGroup(group) if group.spec.max < group.spec.min => Err(WorkloadValidationError {
                path: "spec.max".to_owned(),
                reason: format!("{} is less than min, which is {}", group.spec.max, group.spec.min),
            }),
            Self::NodeGroup(group)
                if group.spec.template.status.allocatable.is_empty()
                    && group.spec.template.status.capacity.is_empty() =>
            {
                let path = "spec.template.status.allocatable".to_owned();
                Err(WorkloadValidationError {
                    path,
                    reason: "it is missing: nodes of the group would be empty".to_owned(),
                })
            }
            Self::NodeGroup(_) => Ok(()),
        }
    }
}
