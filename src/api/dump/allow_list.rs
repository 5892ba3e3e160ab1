//! The fields that a dump may contain.
//!
//! Anything that is not listed here is removed, including fields of future API versions. A field is retained with all
//! of its content only if the API defines no free text below it. The list covers what the scheduler, admission and the
//! simulated controllers read, and the status that explains why a pod is not running.

use serde_json::{Map, Value};

use super::removed_facts;
use crate::autoscaling::Status;
use crate::conversion::{api_group, supported_versions};
use crate::lifecycle::LifecycleMessage;
use crate::reported::{RELATED_KINDS, is_shareable, probe_result};
use crate::startup::{STARTUP_EVENT_REASONS, StartupError};
use crate::url::{Url, mask_urls};

/// The part of a value to retain. For a list, it applies to each item.
enum Retain {
    /// The fields of a mapping: those in the space-separated string entirely, and the others in part. The name `*`
    /// matches every other field.
    Fields(&'static str, &'static [(&'static str, &'static Self)]),
    /// The annotations in [`ANNOTATIONS`].
    Annotations,
    /// A string, without the credentials of the URLs in it.
    Text,
    /// A string that is one URL, without its credentials.
    Address,
    /// A message of the kubelet, reduced to the [`StartupError`] that it reports.
    KubeletMessage,
    /// An Event, a condition or a pod's status with these fields, whose reason decides how much of its message remains.
    Report(&'static Self),
    /// The status of cluster-autoscaler, reduced to the fields of [`Status`].
    AutoscalerStatus,
    /// These fields of a mapping, which is removed if it has none of them.
    NonEmpty(&'static Self),
}
use Retain::{Address, Annotations, AutoscalerStatus, Fields, KubeletMessage, NonEmpty, Report, Text};

/// What is retained in addition to the allow list.
#[derive(Clone, Copy, Debug, Default)]
pub struct Additions<'a> {
    /// Further annotations, such as those that custom plugins read.
    pub annotations: &'a [String],
    /// Whether Events, conditions and waiting containers keep their messages, which can contain credentials.
    pub has_all_messages: bool,
}

/// The annotations that affect scheduling, admission, eviction or autoscaling. An entry that ends with `/` is a prefix.
const ANNOTATIONS: &[&str] = &[
    "batch.kubernetes.io/job-completion-index",
    "batch.kubernetes.io/job-index-failure-count",
    "cluster-autoscaler.kubernetes.io/",
    "cluster.x-k8s.io/machine",
    "container.apparmor.security.beta.kubernetes.io/",
    "controller.kubernetes.io/pod-deletion-cost",
    "deployment.kubernetes.io/",
    "karpenter.sh/do-not-consolidate",
    "karpenter.sh/do-not-disrupt",
    "karpenter.sh/do-not-evict",
    "kubectl.kubernetes.io/restartedAt",
    "kubernetes.io/config.mirror",
    "kubernetes.io/config.source",
    "machine.openshift.io/machine",
    "openshift.io/node-selector",
    "pv.kubernetes.io/",
    "resource.kubernetes.io/extended-resource-claim",
    "resource.kubernetes.io/pod-claim-name",
    "rollout.argoproj.io/revision",
    "sandbox.schedscope.dev/",
    removed_facts::APPLIED_REPLICAS,
    removed_facts::NO_READINESS_PROBE,
    removed_facts::POLICY_FIELDS,
    "scheduler.alpha.kubernetes.io/node-selector",
    "scheduling.k8s.io/group-name",
    "storage.alpha.kubernetes.io/migrated-plugins",
    "storageclass.beta.kubernetes.io/is-default-class",
    "storageclass.kubernetes.io/is-default-class",
    "volume.beta.kubernetes.io/storage-class",
    "volume.beta.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/selected-node",
    "volume.kubernetes.io/storage-provisioner",
];

/// The in-tree plugins that have arguments. Those of other plugins may hold credentials.
const PLUGINS_WITH_ARGUMENTS: &[&str] = &[
    "DefaultPreemption",
    "DynamicResources",
    "InterPodAffinity",
    "NodeAffinity",
    "NodeResourcesBalancedAllocation",
    "NodeResourcesFit",
    "PodTopologySpread",
    "VolumeBinding",
];

const METADATA: Retain = Fields(
    "name generateName namespace uid resourceVersion generation creationTimestamp deletionTimestamp \
     deletionGracePeriodSeconds labels ownerReferences finalizers",
    &[("annotations", &Annotations)],
);
const CONDITION_FIELDS: &str = "type status reason lastTransitionTime observedGeneration";
const CONDITION: Retain = Fields(CONDITION_FIELDS, &[("message", &Text)]);

const SECURITY_CONTEXT: Retain = Fields(
    "allowPrivilegeEscalation capabilities cgroupOptions privileged procMount runAsNonRoot runAsUser",
    &[
        ("appArmorProfile", &Fields("type", &[])),
        ("seLinuxOptions", &Fields("role type user", &[])),
        ("seccompProfile", &Fields("type", &[])),
        ("sysctls", &Fields("name", &[])),
        ("windowsOptions", &Fields("hostProcess", &[])),
    ],
);
/// Pod Security admission forbids a probe or a hook that connects to another host. Its delays count as downtime.
const HANDLER: Retain =
    NonEmpty(&Fields("initialDelaySeconds", &[("*", &NonEmpty(&Fields("seconds", &[("host", &Address)])))]));
const CONTAINER: Retain = Fields(
    "name hostCgroupNamespace image imagePullPolicy resources ports resizePolicy restartPolicy restartPolicyRules",
    &[
        ("lifecycle", &NonEmpty(&Fields("", &[("*", &HANDLER)]))),
        ("livenessProbe", &HANDLER),
        ("readinessProbe", &HANDLER),
        ("securityContext", &NonEmpty(&SECURITY_CONTEXT)),
        ("startupProbe", &HANDLER),
    ],
);
const CONTAINER_STATE: Retain = Fields(
    "",
    &[
        ("waiting", &Fields("reason", &[("message", &KubeletMessage)])),
        ("*", &Fields("reason exitCode", &[])),
    ],
);
const CONTAINER_STATUS: Retain = Fields(
    "name ready started restartCount allocatedResources resources",
    &[("state", &CONTAINER_STATE), ("lastState", &CONTAINER_STATE)],
);
const CLAIM_SPEC: Retain = Fields(
    "accessModes selector resources volumeName storageClassName volumeMode volumeAttributesClassName",
    &[],
);
const CLAIM_TEMPLATE: Retain = Fields("", &[("metadata", &METADATA), ("spec", &CLAIM_SPEC)]);
/// Some types of keys need a node that declares them.
const PROJECTED_SOURCES: Retain = NonEmpty(&Fields("", &[("podCertificate", &Fields("keyType", &[]))]));
/// The fields that identify a volume, for every type of volume source. Driver options are not among them.
const VOLUME_SOURCE: Retain = Fields(
    "claimName diskName driver image iqn kind lun medium monitors name partition path pdName pool readOnly reference \
     secretName secretNamespace server shareName sizeLimit targetPortal volumeHandle volumeID volumePath",
    &[("diskURI", &Address), ("sources", &PROJECTED_SOURCES), ("volumeClaimTemplate", &CLAIM_TEMPLATE)],
);
const POD_SPEC: Retain = Fields(
    "activeDeadlineSeconds affinity hostIPC hostNetwork hostPID hostUsers nodeName nodeSelector os overhead podNetwork \
     preemptionPolicy priority priorityClassName resourceClaims resources restartPolicy runtimeClassName schedulerName \
     schedulingGates schedulingGroup terminationGracePeriodSeconds tolerations topologySpreadConstraints workloadRef",
    &[
        ("containers", &CONTAINER),
        ("initContainers", &CONTAINER),
        ("securityContext", &NonEmpty(&SECURITY_CONTEXT)),
        ("volumes", &Fields("name", &[("*", &VOLUME_SOURCE)])),
    ],
);
const POD_STATUS: Retain = Fields(
    "allocatedResources extendedResourceClaimStatus nodeAllocatableResourceClaimStatuses nominatedNodeName phase \
     qosClass reason resourceClaimStatuses resources startTime",
    &[
        ("conditions", &CONDITION),
        ("containerStatuses", &CONTAINER_STATUS),
        ("initContainerStatuses", &CONTAINER_STATUS),
        ("message", &Text),
    ],
);
const POD_TEMPLATE: Retain = Fields("", &[("metadata", &METADATA), ("spec", &POD_SPEC)]);

const ROLLING_UPDATE: Retain = Fields("maxSurge maxUnavailable partition", &[]);
const STRATEGY: Retain = Fields(
    "type",
    &[("rollingUpdate", &ROLLING_UPDATE), ("canary", &ROLLING_UPDATE), ("blueGreen", &Fields("", &[]))],
);
const JOB_SPEC: Retain = Fields(
    "activeDeadlineSeconds backoffLimit backoffLimitPerIndex completionMode completions manualSelector \
     maxFailedIndexes parallelism podFailurePolicy podReplacementPolicy selector suspend ttlSecondsAfterFinished",
    &[("template", &POD_TEMPLATE)],
);
const CRON_JOB_SPEC: Retain = Fields(
    "concurrencyPolicy failedJobsHistoryLimit schedule startingDeadlineSeconds successfulJobsHistoryLimit suspend \
     timeZone",
    &[("jobTemplate", &Fields("", &[("metadata", &METADATA), ("spec", &JOB_SPEC)]))],
);
const WORKLOAD_SPEC: Retain = Fields(
    "minReadySeconds ordinals paused persistentVolumeClaimRetentionPolicy podManagementPolicy \
     progressDeadlineSeconds replicas revisionHistoryLimit selector",
    &[
        ("strategy", &STRATEGY),
        ("template", &POD_TEMPLATE),
        ("updateStrategy", &STRATEGY),
        ("volumeClaimTemplates", &CLAIM_TEMPLATE),
        ("workloadRef", &Fields("apiVersion kind name", &[])),
    ],
);
const WORKLOAD_STATUS: Retain = Fields(
    "active availableReplicas completedIndexes completionTime currentNumberScheduled currentReplicas currentRevision \
     desiredNumberScheduled failed failedIndexes lastScheduleTime numberAvailable numberReady observedGeneration \
     ready readyReplicas replicas startTime succeeded updateRevision updatedNumberScheduled updatedReplicas",
    &[("conditions", &CONDITION)],
);
/// The messages of a custom controller may quote anything.
const CUSTOM_STATUS: Retain = Fields(
    "availableReplicas observedGeneration readyReplicas replicas updatedReplicas",
    &[("conditions", &Report(&CONDITION))],
);

const NODE_STATUS: Retain = Fields(
    "allocatable capacity declaredFeatures images",
    &[("conditions", &CONDITION), ("nodeInfo", &Fields("kubeletVersion", &[]))],
);
const VOLUME_SPEC: Retain = Fields(
    "accessModes capacity claimRef nodeAffinity persistentVolumeReclaimPolicy storageClassName \
     volumeAttributesClassName volumeMode",
    &[("*", &VOLUME_SOURCE)],
);

/// The parameters of a device configuration are opaque and may hold anything.
const DEVICE_CONFIGURATION: Retain = Fields("requests source", &[("opaque", &Fields("driver", &[]))]);
const DEVICE_CLAIM_SPEC: Retain =
    Fields("", &[("devices", &Fields("constraints requests", &[("config", &DEVICE_CONFIGURATION)]))]);
const DEVICE_ALLOCATION: Retain = Fields(
    "allocationTimestamp nodeSelector",
    &[("devices", &Fields("results", &[("config", &DEVICE_CONFIGURATION)]))],
);
const DEVICE_STATUS: Retain =
    Fields("device driver pool shareID", &[("conditions", &Fields(CONDITION_FIELDS, &[]))]);

const CONFIGURATION: Retain = Fields(
    "apiVersion kind parallelism percentageOfNodesToScore podInitialBackoffSeconds podMaxBackoffSeconds",
    &[
        (
            "profiles",
            &Fields(
                "percentageOfNodesToScore plugins schedulerName",
                &[("pluginConfig", &Fields("args name", &[]))],
            ),
        ),
        (
            "extenders",
            &Fields(
                "enableHTTPS httpTimeout ignorable managedResources nodeCacheCapable weight",
                &[
                    ("urlPrefix", &Address),
                    ("bindVerb", &Address),
                    ("filterVerb", &Address),
                    ("preemptVerb", &Address),
                    ("prioritizeVerb", &Address),
                ],
            ),
        ),
    ],
);

/// A URL, a path and an expression can hold credentials.
const WEBHOOK: Retain = Fields(
    "failurePolicy name namespaceSelector objectSelector rules",
    &[
        ("clientConfig", &Fields("", &[("service", &Fields("name namespace", &[]))])),
        ("matchConditions", &Fields("name", &[])),
    ],
);
/// The spec of a policy or a binding, without its expressions and messages.
const ADMISSION_POLICY: Retain = Fields("matchConstraints matchResources policyName validationActions", &[]);

const NODE_TEMPLATE: Retain =
    Fields("", &[("metadata", &METADATA), ("spec", &Fields("nodeClassRef requirements taints", &[]))]);
const KARPENTER_STATUS: Retain = Fields(
    "allocatable nodeName resources",
    &[("conditions", &Report(&CONDITION)), ("subnets", &Fields("zone", &[]))],
);
const NODE_POOL: Retain = Fields(
    "",
    &[
        ("spec", &Fields("disruption limits replicas weight", &[("template", &NODE_TEMPLATE)])),
        ("status", &KARPENTER_STATUS),
    ],
);

/// The fields of a kind that is not built in. Most custom controllers follow the conventions of Deployments.
const CUSTOM: Retain = Fields("", &[("spec", &WORKLOAD_SPEC), ("status", &CUSTOM_STATUS)]);

/// Returns the fields of a kind apart from `metadata`.
fn fields_of(api_version: &str, kind: &str) -> &'static Retain {
    let group = api_group(api_version);
    let is_built_in = supported_versions(kind).iter().any(|version| api_group(version) == group);

    match kind {
        "Event" if group.is_empty() => &Report(&Fields(
            "count eventTime firstTimestamp involvedObject lastTimestamp reason reportingComponent series type",
            &[
                ("message", &Text),
                ("related", &Fields("kind name namespace uid", &[])),
                ("source", &Fields("component host", &[])),
            ],
        )),
        "Scheduler" if group == "config.openshift.io" => {
            &Fields("", &[("spec", &Fields("defaultNodeSelector mastersSchedulable profile", &[]))])
        }
        "Lease" if group == "coordination.k8s.io" => {
            &Fields("", &[("spec", &Fields("holderIdentity leaseDurationSeconds renewTime", &[]))])
        }
        _ if api_version == crate::webhooks::API_VERSION => {
            &Fields("", &[("spec", &ADMISSION_POLICY), ("webhooks", &WEBHOOK)])
        }
        "HorizontalPodAutoscaler" if group == "autoscaling" => {
            &Fields("", &[("spec", &Fields("maxReplicas minReplicas scaleTargetRef", &[]))])
        }
        "PodGroup" if RELATED_KINDS.contains(&(group, kind)) => {
            &Fields("", &[("spec", &Fields("minMember", &[])), ("status", &CUSTOM_STATUS)])
        }
        "NodePool" if group == "karpenter.sh" => &NODE_POOL,
        // The spec of a node class has the nodes' user data.
        "NodeClaim" | "NodeClass" | "EC2NodeClass" if RELATED_KINDS.contains(&(group, kind)) => {
            &Fields("", &[("status", &KARPENTER_STATUS)])
        }
        "ConfigMap" if group.is_empty() => {
            &Fields("", &[("data", &NonEmpty(&Fields("", &[("status", &AutoscalerStatus)])))])
        }
        _ if !is_built_in => &CUSTOM,
        "Pod" => &Fields("", &[("spec", &POD_SPEC), ("status", &Report(&POD_STATUS))]),
        "Node" => &Fields(
            "",
            &[("spec", &Fields("podPreemptionPolicy taints unschedulable", &[])), ("status", &NODE_STATUS)],
        ),
        "Service" => &Fields("", &[("spec", &Fields("selector", &[]))]),
        "DaemonSet" | "Deployment" | "ReplicaSet" | "ReplicationController" | "StatefulSet" => {
            &Fields("", &[("spec", &WORKLOAD_SPEC), ("status", &WORKLOAD_STATUS)])
        }
        "Job" => &Fields("", &[("spec", &JOB_SPEC), ("status", &WORKLOAD_STATUS)]),
        "CronJob" => &Fields("", &[("spec", &CRON_JOB_SPEC), ("status", &WORKLOAD_STATUS)]),
        "PriorityClass" => &Fields("globalDefault preemptionPolicy value", &[]),
        "RuntimeClass" => &Fields("handler overhead scheduling", &[]),
        "CSINode" | "DeviceTaintRule" | "LimitRange" | "ResourceSlice" => &Fields("spec", &[]),
        "PodDisruptionBudget" | "PodGroup" | "ResourceQuota" => &Fields(
            "spec",
            &[(
                "status",
                &Fields(
                    "currentHealthy desiredHealthy disruptedPods disruptionsAllowed expectedPods hard \
                     observedGeneration used",
                    &[("conditions", &CONDITION)],
                ),
            )],
        ),
        "PersistentVolume" => &Fields("", &[("spec", &VOLUME_SPEC), ("status", &Fields("phase", &[]))]),
        "PersistentVolumeClaim" => {
            &Fields("", &[("spec", &CLAIM_SPEC), ("status", &Fields("accessModes capacity phase", &[]))])
        }
        "StorageClass" => &Fields("allowedTopologies provisioner reclaimPolicy volumeBindingMode", &[]),
        "CSIDriver" => &Fields(
            "",
            &[("spec", &Fields("attachRequired preventPodSchedulingIfMissing storageCapacity", &[]))],
        ),
        "CSIStorageCapacity" => &Fields("capacity maximumVolumeSize nodeTopology storageClassName", &[]),
        "VolumeAttachment" => &Fields(
            "",
            &[
                ("spec", &Fields("attacher nodeName", &[("source", &Fields("persistentVolumeName", &[]))])),
                ("status", &Fields("attached", &[])),
            ],
        ),
        "DeviceClass" => &Fields(
            "",
            &[("spec", &Fields("extendedResourceName selectors", &[("config", &DEVICE_CONFIGURATION)]))],
        ),
        "ResourceClaim" => &Fields(
            "",
            &[
                ("spec", &DEVICE_CLAIM_SPEC),
                (
                    "status",
                    &Fields(
                        "reservedFor",
                        &[("allocation", &DEVICE_ALLOCATION), ("devices", &DEVICE_STATUS)],
                    ),
                ),
            ],
        ),
        "ResourceClaimTemplate" => {
            &Fields("", &[("spec", &Fields("", &[("metadata", &METADATA), ("spec", &DEVICE_CLAIM_SPEC)]))])
        }
        _ => &Fields("", &[]),
    }
}

/// Returns an object with its type, reduced to the fields that a dump may contain.
pub fn retain_allowed_fields(
    api_version: &str,
    kind: &str,
    mut object: Value,
    additions: Additions<'_>,
) -> Value {
    removed_facts::annotate(kind, &mut object);

    let mut metadata = object.get_mut("metadata").map(Value::take).unwrap_or_default();
    let mut result = Map::new();
    result.insert("apiVersion".to_owned(), api_version.into());
    result.insert("kind".to_owned(), kind.into());

    if retain(&mut metadata, &METADATA, additions) {
        result.insert("metadata".to_owned(), metadata);
    }
    if retain(&mut object, fields_of(api_version, kind), additions)
        && let Value::Object(fields) = object
    {
        result.extend(fields);
    }

    result.into()
}

/// Returns a pod template, reduced to the fields that a dump may contain.
pub(crate) fn retain_allowed_template(mut template: Value) -> Value {
    if retain(&mut template, &POD_TEMPLATE, Additions::default()) { template } else { Value::Null }
}

/// Reduces a `KubeSchedulerConfiguration` to the fields that a dump may contain. Connection and TLS settings, the
/// credentials in URLs and the arguments of out-of-tree plugins are removed.
pub fn retain_allowed_configuration(configuration: &mut Value) {
    if !retain(configuration, &CONFIGURATION, Additions::default()) {
        *configuration = Value::Null;
    }
    for profile in configuration.get_mut("profiles").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some(Value::Array(plugins)) = profile.get_mut("pluginConfig") {
            plugins.retain(|plugin| {
                plugin
                    .get("name")
                    .and_then(Value::as_str)
                    .is_some_and(|name| PLUGINS_WITH_ARGUMENTS.contains(&name))
            });
        }
    }
}

/// Removes the message of an Event or a condition, or the part of it that can contain credentials.
fn reduce_message(report: &mut Value, additions: Additions<'_>) {
    let Value::Object(fields) = report else { return };
    let reason = fields.get("reason").and_then(Value::as_str).unwrap_or_default();
    let message = fields.get("message").and_then(Value::as_str).unwrap_or_default();
    let is_whole = additions.has_all_messages
        || is_shareable(reason)
        || LifecycleMessage::parse(reason, message).is_some();
    if !is_whole && let Some(result) = probe_result(reason, message) {
        let result = Value::from(result);
        fields.insert("message".to_owned(), result);
        return;
    }

    let is_startup = STARTUP_EVENT_REASONS.contains(&reason);
    let is_retained = is_whole
        || is_startup && fields.get_mut("message").is_some_and(|it| retain(it, &KubeletMessage, additions));
    if !is_retained {
        fields.shift_remove("message");
    }
}

/// Removes the other parts of a value. Returns `false` if the value must be removed as a whole, because it has an
/// unexpected type or is a collection of which nothing remains.
fn retain(value: &mut Value, part: &Retain, additions: Additions<'_>) -> bool {
    match (value, part) {
        (Value::Array(items), _) => {
            items.retain_mut(|item| retain(item, part, additions));
            return !items.is_empty();
        }
        (Value::Object(fields), Fields(whole, nested)) => fields.retain(|name, value| {
            if whole.split_ascii_whitespace().any(|field| field == name) {
                return true;
            }
            let inner = nested.iter().find(|(field, _)| *field == name.as_str() || *field == "*");
            inner.is_some_and(|(_, part)| retain(value, part, additions))
        }),
        (Value::Object(fields), Annotations) => {
            let matches =
                |key: &str, entry: &str| key == entry || entry.ends_with('/') && key.starts_with(entry);
            fields.retain(|key, _| {
                additions.annotations.contains(key) || ANNOTATIONS.iter().any(|entry| matches(key, entry))
            });
            return !fields.is_empty();
        }
        (value, NonEmpty(fields)) => {
            return retain(value, fields, additions) && value.as_object().is_some_and(|it| !it.is_empty());
        }
        (value, Report(fields)) => {
            reduce_message(value, additions);
            return retain(value, fields, additions);
        }
        (Value::String(text), KubeletMessage) if additions.has_all_messages => {
            *text = mask_urls(text).into_owned()
        }
        (Value::String(text), AutoscalerStatus) => {
            // The loader reports a ConfigMap without a status.
            let Ok(mut status) = Status::parse(text) else { return false };
            if !additions.has_all_messages {
                status.remove_messages();
            }
            *text = serde_json::json!(status).to_string();
        }
        (Value::String(text), Text) => *text = mask_urls(text).into_owned(),
        (Value::String(text), Address) => *text = Url::from(text.as_str()).without_credentials(),
        (Value::String(text), KubeletMessage) => match StartupError::parse(text) {
            Some(error) => *text = error.to_string(),
            None => return false,
        },
        _ => return false,
    }
    true
}
