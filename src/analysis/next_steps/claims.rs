//! What follows from the state of a pod's PersistentVolumeClaims and ResourceClaims.

use schedscope_api::objects::NO_PROVISIONER;
use schedscope_api::{NamespacedName, Str};

use super::context::Context;
use crate::causes::{ClaimCause, DeviceCause, VolumeLocation, VolumeMismatch};
use crate::instruction::Instruction;
use crate::wording::listed;

/// Maximum number of claims that are named.
const MAX_NAMES: usize = 3;
/// The phrases with which a provisioner refuses an access mode.
const ACCESS_MODE_PHRASES: [&str; 4] = ["access mode", "accessmode", "multi_node", "volume capabilit"];
/// Other phrases in the errors of provisioners, and what to do about them. The first match applies.
const PROVISIONING_ERRORS: [(&[&str], &str); 3] = [
    (
        &["quota", "no space", "not enough", "insufficient", "resourceexhausted"],
        "Add space or quota to the storage, or recreate the claim with a smaller request.",
    ),
    (
        &["unauthorized", "not authorized", "denied", "forbidden", "credential", "unauthenticated"],
        "Give the provisioner the credentials and the permissions that its error names, such as an IAM role.",
    ),
    (&["parameter"], "Recreate the StorageClass with parameters that its provisioner accepts."),
];

pub(super) fn for_claim(cx: Context<'_>, key: &NamespacedName, detail: &ClaimCause) -> Option<Instruction> {
    let claim = &key.name;

    Some(match detail {
        ClaimCause::Missing { nearest } => for_missing_claim(cx, key, nearest.is_some()),
        ClaimCause::Terminating => Instruction::owner(format!(
            "The claim {claim} is removed when no pod uses it. Back up its data, let the deletion finish, and \
             create the claim again. A StatefulSet does that when its Pending pod is deleted."
        )),
        ClaimCause::InUse(pod) => Instruction::owner(format!(
            "Only one pod at a time can use the claim {claim}. Wait until {pod} has finished, or give each pod its \
             own claim."
        )),
        ClaimCause::VolumeMissing(volume) => Instruction::administrator(format!(
            "Recreate the PersistentVolume {volume} if its disk still exists. Otherwise restore the claim {claim} \
             from a backup."
        )),
        ClaimCause::ClassMissing { class, nearest: None, .. } => Instruction::administrator(format!(
            "To keep the claim as it is, create the StorageClass {class} and install its provisioner."
        )),
        ClaimCause::NoClass { existing, is_opted_out } => {
            return for_no_class(cx, claim, existing, *is_opted_out);
        }
        ClaimCause::NotProvisioned { provisioner, is_driver_missing: true, .. }
        | ClaimCause::Capacity { unregistered_driver: Some(provisioner), .. } => install_driver(provisioner),
        ClaimCause::NotProvisioned { .. } => return for_provisioning(cx, key),
        ClaimCause::NoVolume { closest: Some((volume, mismatch)), .. } => {
            return for_volume(claim, volume, mismatch);
        }
        ClaimCause::NoVolume { closest: None, .. } => create_volume(claim),
        // What resolves these is tried in the simulation, or does not follow from the input.
        ClaimCause::SelectedNode(_)
        | ClaimCause::ClassMissing { .. }
        | ClaimCause::ClassTopology(_)
        | ClaimCause::Capacity { .. } => return None,
    })
}

pub(super) fn create_volume(claim: &str) -> Instruction {
    Instruction::administrator(format!(
        "Create a PersistentVolume with the class, size and access modes of the claim {claim}, on a node that can run \
         the pod."
    ))
}

fn for_missing_claim(cx: Context<'_>, key: &NamespacedName, has_similar_name: bool) -> Instruction {
    let claim = &key.name;
    let is_from_template = cx.pod.is_some_and(|pod| cx.cluster.claim_template(pod, key).is_some());

    Instruction::owner(if is_from_template {
        format!(
            "Delete the pod {}, and its StatefulSet creates it with a new, empty claim. To keep the data of a \
             retained volume, create the claim for that volume instead.",
            cx.key.name
        )
    } else if has_similar_name {
        format!("If the name {claim} is right, create that PersistentVolumeClaim.")
    } else {
        format!("Create the PersistentVolumeClaim {claim} in the pod's namespace.")
    })
}

/// Returns what to do about a claim without a StorageClass, or `None` if it could use a class that provisions volumes.
/// That change is simulated as a fix instead.
fn for_no_class(cx: Context<'_>, claim: &str, classes: &[Str], is_opted_out: bool) -> Option<Instruction> {
    let provisions = |name: &&Str| {
        let class = cx.cluster.objects().storage_classes.get(&NamespacedName::cluster(Str::clone(name)));
        class.is_some_and(|class| &*class.provisioner != NO_PROVISIONER)
    };

    Some(Instruction::administrator(match classes.iter().find(provisions) {
        None => format!(
            "No StorageClass creates volumes. Create a PersistentVolume that matches the claim {claim}, or install a \
             provisioner with a default class."
        ),
        Some(_) if is_opted_out => format!(
            "The empty storageClassName of the claim {claim} turns off provisioning. If that is intended, create a \
             PersistentVolume without a class for it."
        ),
        Some(_) => return None,
    }))
}

/// Returns the error with which the provisioner of a claim has failed, in lower case. Such a provisioner runs.
fn provisioning_error(cx: Context<'_>) -> Option<String> {
    let report = cx.reports.iter().find(|it| it.reason == "ProvisioningFailed")?;
    Some(report.message.to_lowercase())
}

/// Returns what to do about a claim for which its provisioner has created no volume.
pub(super) fn for_provisioning(cx: Context<'_>, key: &NamespacedName) -> Option<Instruction> {
    let error = provisioning_error(cx)?;
    let has_any = |phrases: &[&str]| phrases.iter().any(|phrase| error.contains(phrase));

    let modes = &cx.cluster.objects().persistent_volume_claims.get(key)?.spec.access_modes;
    if let Some(mode) = modes.iter().find(|mode| *mode != "ReadWriteOnce")
        && has_any(&ACCESS_MODE_PHRASES)
    {
        return Some(Instruction::owner(format!(
            "Recreate the claim {} with ReadWriteOnce, or with a StorageClass that supports {mode}.",
            key.name
        )));
    }

    let (_, text) = PROVISIONING_ERRORS.iter().find(|(phrases, _)| has_any(phrases))?;
    Some(Instruction::administrator(*text))
}

pub(super) fn install_driver(driver: &str) -> Instruction {
    Instruction::administrator(format!("Install the CSI driver {driver}."))
}

/// Returns what to do about the one attribute in which the closest volume does not match a claim.
fn for_volume(claim: &str, volume: &str, mismatch: &VolumeMismatch) -> Option<Instruction> {
    let recreate = |setting: &str| format!("recreate the claim {claim} with {setting}");

    let change = match mismatch {
        VolumeMismatch::Bound(_) => {
            return Some(Instruction::administrator(format!(
                "Create another PersistentVolume like {volume} with storage of its own: each serves one claim."
            )));
        }
        VolumeMismatch::Released(_) => {
            "remove its spec.claimRef, which gives the pod the data of its former claim".to_owned()
        }
        VolumeMismatch::NodeAffinity => {
            "let the pod run on the node in its nodeAffinity, or recreate it for the right node".to_owned()
        }
        VolumeMismatch::Selector => format!("give it the labels that the claim {claim} selects"),
        VolumeMismatch::AccessMode(mode) => {
            format!("add {mode} to it if its storage supports that, or {}", recreate("its access mode"))
        }
        VolumeMismatch::TooSmall { capacity, .. } => recreate(&format!("a request of at most {capacity}")),
        VolumeMismatch::VolumeMode(mode) => recreate(&format!("volumeMode: {mode}")),
        VolumeMismatch::Class(class) if class.is_empty() => recreate("storageClassName: \"\""),
        VolumeMismatch::Class(_) => return None,
    };

    Some(Instruction::administrator(format!(
        "To use the PersistentVolume {volume}, {change}. Otherwise create a volume that matches the claim."
    )))
}

pub(super) fn for_conflict(volumes: &[VolumeLocation]) -> Instruction {
    let claims: Vec<Str> = volumes.iter().map(|it| it.claim.name.clone()).collect();

    Instruction::owner(format!(
        "Move the data of the claims {} to one place, for example with a snapshot. A StorageClass with \
         volumeBindingMode: WaitForFirstConsumer prevents this for new claims.",
        listed(&claims, MAX_NAMES)
    ))
}

pub(super) fn for_devices(detail: &DeviceCause) -> Option<Instruction> {
    Some(match detail {
        DeviceCause::ClaimMissing => Instruction::owner("Create the ResourceClaim in the pod's namespace."),
        DeviceCause::TemplateMissing(name) => {
            Instruction::owner(format!("Create the ResourceClaimTemplate {name} in the pod's namespace."))
        }
        DeviceCause::ClassMissing(class) => Instruction::administrator(format!(
            "Install the DRA driver that provides the DeviceClass {class}, or correct the class name."
        )),
        DeviceCause::NodeFeatureMissing => Instruction::administrator(
            "Upgrade the kubelets of these nodes, or configure the DRA driver not to set skipNodeOperations."
                .to_owned(),
        ),
        DeviceCause::Tainted(taint) => Instruction::administrator(format!(
            "Delete the DeviceTaintRule {} if the devices can be used again, or recreate the claim with a toleration.",
            taint.rule.as_ref()?
        )),
        DeviceCause::NoMatch { .. } | DeviceCause::Exhausted { .. } => return None,
    })
}
