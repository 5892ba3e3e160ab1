//! The PreBind state machine: writes a pod's volumes and claims one at a time, then polls once a second until
//! the controllers have bound them all.
//!
//! The checks read the watch cache, never assumed objects.

use std::sync::Arc;

use crate::framework::api_write::ApiFailure;
use crate::framework::saved::saved_struct;
use crate::framework::{ApiWrite, WriteResult, WriteVerb};
use schedscope_api::objects::{Node, ObjectMeta, PersistentVolumeClaim};
use schedscope_api::{Duration, Kind, NamespacedName, Object, ObjectStore, Str, Time, TypedObject};

use super::annotations::SELECTED_NODE;
use super::assume_cache::VolumeState;
use super::binder::{Binding, PodVolumes};
use super::claims::is_fully_bound;
use super::error::{BindError, VolumeError};
use super::volumes::ParsedVolume;

/// The polling interval for the bindings. [`PreBindStage::poll`] relies on it being one second.
const PERIOD: Duration = Duration::from_secs(1);

/// The next action of PreBind.
#[derive(Clone, Debug, PartialEq)]
pub enum PreBindAction {
    /// Issue this write and report its result.
    Write(ApiWrite),
    /// A write is in flight.
    Wait,
    /// All writes are done; poll the bindings.
    Poll,
}

/// The progress of PreBind.
#[derive(Clone, Debug, PartialEq)]
pub struct PreBindStage {
    /// The claims to provision. Each is replaced by the API server's response once it is written.
    claims: Vec<Arc<PersistentVolumeClaim>>,
    /// The number of completed writes.
    pub n_written: usize,
    /// Whether a write is in flight.
    pub is_writing: bool,
    schedule: Option<PollSchedule>,
}

/// The polling schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct PollSchedule {
    next: Time,
    deadline: Time,
}

impl PreBindStage {
    /// Creates the initial state for a volume plan.
    pub fn new(volumes: &PodVolumes) -> Self {
        let claims = volumes.provisions.iter().map(|provision| Arc::clone(&provision.claim)).collect();
        Self { claims, n_written: 0, is_writing: false, schedule: None }
    }

    /// Returns the deadline and the next poll time, or `None` before polling starts.
    pub(crate) fn poll_times(&self) -> Option<(Time, Time)> {
        self.schedule.map(|schedule| (schedule.deadline, schedule.next))
    }

    /// Returns the next action, and marks a returned write as in flight.
    pub fn next_step(&mut self, bindings: &[Binding]) -> PreBindAction {
        if self.is_writing {
            return PreBindAction::Wait;
        }
        let object = match bindings.get(self.n_written) {
            Some(binding) => Object::PersistentVolume(Arc::clone(&binding.volume)),
            None => match self.claims.get(self.n_written - bindings.len()) {
                Some(claim) => Object::PersistentVolumeClaim(Arc::clone(claim)),
                None => return PreBindAction::Poll,
            },
        };
        self.is_writing = true;
        PreBindAction::Write(ApiWrite { verb: WriteVerb::Update, object })
    }

    /// Records the result of a write. The returned object is the baseline for later checks.
    ///
    /// # Errors
    /// Returns the API server's error if the write failed.
    pub fn written(&mut self, bindings: &mut [Binding], result: WriteResult) -> Result<(), ApiFailure> {
        self.is_writing = false;
        let object = result?;
        let index = self.n_written;
        self.n_written += 1;
        let n_bindings = bindings.len();
        if let Some(binding) = bindings.get_mut(index) {
            if let Some(volume) = TypedObject::of(&object) {
                binding.volume = Arc::clone(volume);
            }
        } else if let Some(claim) = self.claims.get_mut(index - n_bindings)
            && let Some(written) = TypedObject::of(&object)
        {
            *claim = Arc::clone(written);
        }
        Ok(())
    }

    /// Returns the part of the plan that was assumed but not written.
    pub(crate) fn not_written(&self, volumes: &PodVolumes) -> PodVolumes {
        let n_provisioned = self.n_written.saturating_sub(volumes.bindings.len());
        PodVolumes {
            bindings: volumes.bindings.iter().skip(self.n_written).cloned().collect(),
            provisions: volumes.provisions.iter().skip(n_provisioned).cloned().collect(),
        }
    }

    /// Polls the bindings if a poll is due. Returns `None` if all are bound, otherwise the time at which to
    /// call again.
    ///
    /// # Errors
    /// Returns an error if binding failed or timed out.
    pub fn poll(
        &mut self,
        now: Time,
        timeout: Duration,
        check: impl Fn(&[Arc<PersistentVolumeClaim>]) -> Result<bool, BindError>,
    ) -> Result<Option<Time>, BindError> {
        let schedule =
            self.schedule.get_or_insert(PollSchedule { next: now + PERIOD, deadline: now + timeout });

        // If a poll and the deadline coincide, the poll runs first. Upstream is nondeterministic here,
        // because the ticker and the context deadline are separate timers.
        if schedule.next <= now && schedule.next <= schedule.deadline {
            if check(&self.claims)? {
                return Ok(None);
            }
            schedule.next += Duration::from_secs((now - schedule.next).as_secs()) + PERIOD;
        }

        if schedule.deadline <= now {
            return Err(BindError::TimedOut);
        }
        Ok(Some(schedule.next.min(schedule.deadline)))
    }
}

/// The context for checking a pod's bindings.
#[derive(Clone, Copy, Debug)]
pub struct Checker<'a> {
    pub pod: &'a NamespacedName,
    pub node_name: &'a Str,
    /// The objects as reported by watches.
    pub objects: &'a ObjectStore,
    /// The volumes with their selectors parsed.
    pub state: &'a VolumeState,
    /// Whether a missing object is reported in the API server's words.
    pub has_api_messages: bool,
}

/// The reason why a PreBind write has not taken effect.
enum Incomplete {
    /// The controller has yet to act, or the watch has yet to report it.
    Pending,
    /// The write will never take effect.
    Failed(BindError),
}

impl From<BindError> for Incomplete {
    fn from(error: BindError) -> Self {
        Self::Failed(error)
    }
}

fn require(condition: bool, otherwise: impl FnOnce() -> Incomplete) -> Result<(), Incomplete> {
    if condition { Ok(()) } else { Err(otherwise()) }
}

/// Requires the cached object to be at least as new as the write. An older one does not reflect its outcome.
fn require_current(cached: &ObjectMeta, written: &ObjectMeta) -> Result<(), Incomplete> {
    require(version(&cached.resource_version) >= version(&written.resource_version), || Incomplete::Pending)
}

impl Checker<'_> {
    /// Whether all claims are bound. `bindings` and `claims` hold the objects as the API server returned them.
    ///
    /// # Errors
    /// Returns an error if the node or the pod no longer exists, or the first incomplete write has failed.
    pub fn check(
        &self,
        bindings: &[Binding],
        claims: &[Arc<PersistentVolumeClaim>],
    ) -> Result<bool, BindError> {
        let node = match (self.objects.node(self.node_name), self.objects.pods.contains_key(self.pod)) {
            (Some(node), true) => node,
            (None, _) => return Err(BindError::NodeNotFound(self.node_name.clone())),
            (_, false) => return Err(BindError::PodNotFound(self.pod.name.clone())),
        };

        let bound = bindings.iter().map(|binding| self.bound_claim(binding, node));
        let provisioned = claims.iter().map(|claim| self.provisioned_claim(claim, node));
        match bound.chain(provisioned).find(|claim| !claim.as_ref().is_ok_and(|claim| is_fully_bound(claim)))
        {
            None => Ok(true),
            Some(Ok(_) | Err(Incomplete::Pending)) => Ok(false),
            Some(Err(Incomplete::Failed(error))) => Err(error),
        }
    }

    /// Returns the cached claim of a static binding, if the volume is still reserved and usable on the node.
    fn bound_claim(&self, written: &Binding, node: &Node) -> Result<&PersistentVolumeClaim, Incomplete> {
        let name = written.volume.name();
        let missing = || self.missing(Kind::PersistentVolume, written.volume.metadata.key());
        let parsed = self.state.index.volume(name).ok_or_else(missing).map_err(BindError::CheckBinding)?;
        let claim = self.cached_claim(&written.claim).map_err(BindError::CheckBinding)?;
        require_current(&parsed.volume.metadata, &written.volume.metadata)?;
        self.require_node_affinity(parsed, node, BindError::Translation)?;
        let is_reserved = parsed.volume.spec.claim_ref.as_ref().is_some_and(|claim| !claim.uid.is_empty());
        require(is_reserved, || BindError::ClaimRefReset(name.clone()).into())?;
        Ok(claim)
    }

    /// Returns the cached version of a claim that is being provisioned, if it is still provisioned for the
    /// node.
    fn provisioned_claim(
        &self,
        written: &PersistentVolumeClaim,
        node: &Node,
    ) -> Result<&PersistentVolumeClaim, Incomplete> {
        let claim = self.cached_claim(written).map_err(BindError::CheckProvisioning)?;
        require_current(&claim.metadata, &written.metadata)?;

        let ObjectMeta { name, annotations, .. } = &claim.metadata;
        // The provisioner removes the annotation to request another node.
        require(annotations.get(SELECTED_NODE) == Some(self.node_name), || {
            let error = if annotations.is_empty() {
                BindError::SelectedNodeReset
            } else {
                BindError::ProvisioningFailed
            };
            error(name.clone()).into()
        })?;

        let volume = self.state.index.volume(&claim.spec.volume_name).ok_or(Incomplete::Pending)?;
        self.require_node_affinity(volume, node, BindError::Other)?;
        Ok(claim)
    }

    fn cached_claim(&self, written: &PersistentVolumeClaim) -> Result<&PersistentVolumeClaim, VolumeError> {
        let key = written.key();
        let cached = self.objects.persistent_volume_claims.get(&key).map(AsRef::as_ref);
        cached.ok_or_else(|| self.missing(Kind::PersistentVolumeClaim, key))
    }

    fn missing(&self, kind: Kind, key: NamespacedName) -> VolumeError {
        if self.has_api_messages {
            VolumeError::NotFound { kind, key }
        } else {
            VolumeError::NotCached { kind, key }
        }
    }

    /// Checks the volume's node affinity against the node. `context` wraps a CSI translation error.
    fn require_node_affinity(
        &self,
        parsed: &ParsedVolume,
        node: &Node,
        context: fn(VolumeError) -> BindError,
    ) -> Result<(), BindError> {
        let affinity = self.state.index.migrated.node_affinity_on(node.name(), parsed).map_err(context)?;
        affinity.check(&node.metadata.labels).map_err(|source| BindError::NodeAffinity {
            volume: parsed.volume.name().clone(),
            node: node.name().clone(),
            source,
        })
    }
}

/// Parses a resourceVersion as a number, as the API server's storage layer does for comparisons.
fn version(text: &str) -> u64 {
    text.parse().unwrap_or(0)
}

saved_struct!(PreBindStage { claims, n_written, is_writing, schedule });
saved_struct!(PollSchedule { next, deadline });
