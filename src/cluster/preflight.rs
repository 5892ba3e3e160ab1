//! The pre-flight check: finds other schedulers that serve the same pods, and determines the authenticated
//! user.
//!
//! A Lease shows its holder and duration, but not which pods the holder schedules, so the check relies on
//! convention. kube-scheduler's Lease is `kube-system/kube-scheduler` and its default profile serves
//! `default-scheduler`; a second scheduler usually names its Lease after the scheduler name that it serves.
//! The holder of this program's own Lease is no conflict, because leader election puts the second
//! instance on standby. A scheduler without a known Lease shows itself by its bindings, or by the flags of its pod.
//!
//! Clocks are not trusted: a Lease that appears expired is read again after a delay and counts as held if it
//! has changed.

use std::fmt;
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::{Api, Client};
use serde_json::{Value, json};
use tokio::time::sleep;

use schedscope_api::control_plane::OWN_NAME;
use schedscope_api::{Str, Time};

use crate::connect::describe_error;
use crate::foreign_bindings::ForeignBinding;
use crate::leader_election::{LeaseName, record_of};
use crate::lease::LeaseRecord;
use crate::list::scheduler_without_election;

const DEFAULT_SCHEDULER: &str = "default-scheduler";
/// The namespace of the control plane's Leases.
const SYSTEM_NAMESPACE: &str = "kube-system";
const DEFAULT_LEASE: &str = "kube-scheduler";
/// Delay before a Lease is read again. With upstream's defaults a holder renews sooner (`retryPeriod` is 2
/// s).
const LEASE_RECHECK_DELAY: Duration = Duration::from_secs(3);
/// The time after the expiry of a Lease in which the last bindings of its holder can be observed.
const HANDOVER: Duration = Duration::from_secs(3);

/// The holder of a Lease that, by convention, serves a scheduler name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The schedulerName.
    pub serves: Str,
    /// The Lease, as `namespace/name`.
    pub lease: String,
    /// The holder's identity.
    pub holder: String,
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is already served: {} holds the lease {}", self.serves, self.holder, self.lease)
    }
}

/// Evidence that another scheduler serves the same pods.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rival {
    /// It holds a Lease for which this program does not compete.
    Lease(Holder),
    /// It has bound a pod while no other scheduler held a known Lease.
    Binding(ForeignBinding),
    /// This pod, as `NAMESPACE/NAME`, runs kube-scheduler without leader election.
    Pod(String),
}

impl fmt::Display for Rival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lease(holder) => holder.fmt(f),
            Self::Binding(binding) => write!(f, "{binding} without holding a known lease"),
            Self::Pod(pod) => {
                write!(f, "{DEFAULT_SCHEDULER} is already served: {pod} runs with --leader-elect=false")
            }
        }
    }
}

/// The identity with which this program authenticates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserIdentity {
    /// The user's name.
    pub name: String,
    /// Whether the API server reported the name. Otherwise it is the kubeconfig's user name.
    pub is_from_server: bool,
}

/// The state of the Lease for which this program would compete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OwnLease {
    /// It has no holder, or leader election is disabled.
    Free,
    /// It has a holder, which may have stopped renewing it.
    Held {
        /// The holder's identity.
        holder: String,
    },
    /// The request for it failed.
    Unreadable {
        /// One line that names the Lease, with the RBAC rule if it is forbidden.
        error: String,
    },
}

/// The result of the pre-flight check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PreflightCheck {
    /// The authenticated user name, if the server reports it.
    pub user: Option<String>,
    /// The other schedulers.
    pub rivals: Vec<Rival>,
    /// The state of this program's own Lease.
    pub own_lease: OwnLease,
    /// The other Leases that could not be read, with the error messages.
    pub unreadable: Vec<(String, String)>,
}

impl PreflightCheck {
    /// Returns the message that refuses arming, if another scheduler serves the same pods.
    pub fn conflict_message(&self) -> Option<String> {
        let all: Vec<String> = self.rivals.iter().map(ToString::to_string).collect();
        (!all.is_empty()).then(|| {
            format!(
                "{}. Two schedulers would bind the same pods: stop the other one, share its lease \
                 (leaderElection), or use --serve-anyway or :arm anyway",
                all.join("; ")
            )
        })
    }
}

/// Finds other schedulers that serve `names`, and the authenticated user. `own_lease` is this program's leader
/// election Lease, and `binding` the latest one that it has seen another component make.
pub async fn run_preflight(
    client: &Client,
    names: &[Str],
    own_lease: Option<&LeaseName>,
    mut binding: Option<ForeignBinding>,
) -> PreflightCheck {
    let mut check = PreflightCheck {
        user: who_am_i(client).await,
        rivals: Vec::new(),
        own_lease: OwnLease::Free,
        unreadable: Vec::new(),
    };

    // This program's own Lease serves no name here, because its holder is no rival.
    let own = own_lease.map(|lease| (lease.clone(), None));
    let others = candidates(names, own_lease).into_iter().map(|(lease, serves)| (lease, Some(serves)));
    let mut stale = Vec::new();
    for (lease, serves) in own.into_iter().chain(others) {
        let record = match (read(client, &lease).await, &serves) {
            (Ok(Some(record)), _) => record,
            (Ok(None), _) => continue,
            (Err(error), None) => {
                check.own_lease = OwnLease::Unreadable { error: lease.describe_error(&error) };
                continue;
            }
            (Err(error), Some(_)) => {
                check.unreadable.push((lease.to_string(), describe_error(&error)));
                continue;
            }
        };

        binding.take_if(|binding| explains_binding(&record, binding.at));
        match serves {
            _ if record.holder.is_empty() => {}
            Some(serves) if is_fresh(&record, crate::clock::now()) => {
                check.rivals.push(holder(&lease, serves, record))
            }
            Some(_) => stale.push((lease, serves, record)),
            None => {
                check.own_lease = OwnLease::Held { holder: record.holder.clone() };
                stale.extend(binding.is_some().then_some((lease, None, record)));
            }
        }
    }

    // The clock of a holder may be behind, so a Lease that looks expired still counts if it changes.
    if !stale.is_empty() {
        sleep(LEASE_RECHECK_DELAY).await;
    }
    for (lease, serves, first) in stale {
        if let Ok(Some(record)) = read(client, &lease).await
            && record != first
            && !record.holder.is_empty()
        {
            binding = None;
            check.rivals.extend(serves.map(|serves| holder(&lease, serves, record)));
        }
    }

    check.rivals.extend(binding.map(Rival::Binding));
    if names.iter().any(|name| &**name == DEFAULT_SCHEDULER) {
        check.rivals.extend(scheduler_without_election(client, SYSTEM_NAMESPACE).await.map(Rival::Pod));
    }
    check
}

fn holder(lease: &LeaseName, serves: Str, record: LeaseRecord) -> Rival {
    Rival::Lease(Holder { serves, lease: lease.to_string(), holder: record.holder })
}

/// Returns the Leases whose holders, by convention, serve one of the names.
fn candidates(names: &[Str], own_lease: Option<&LeaseName>) -> Vec<(LeaseName, Str)> {
    let lease = LeaseName::of_scheduler;
    let mut all: Vec<(LeaseName, Str)> = Vec::new();
    for name in names {
        let mut leases = vec![lease(SYSTEM_NAMESPACE, name)];
        if &**name == DEFAULT_SCHEDULER {
            leases.insert(0, lease(SYSTEM_NAMESPACE, DEFAULT_LEASE));
        }
        // The Lease of the manifests in deploy/.
        leases.extend((&**name == OWN_NAME).then(|| lease(OWN_NAME, OWN_NAME)));
        leases.extend(own_lease.map(|own_lease| lease(&own_lease.namespace, name)));
        for lease in leases {
            if Some(&lease) != own_lease && !all.iter().any(|(existing, _)| *existing == lease) {
                all.push((lease, name.clone()));
            }
        }
    }
    all
}

fn expiry(record: &LeaseRecord) -> Option<Time> {
    let duration = Duration::from_secs(u64::try_from(record.duration_secs).unwrap_or_default());
    Some(record.renewed? + duration)
}

/// Returns whether a Lease had not expired at a time of the local clock.
fn is_fresh(record: &LeaseRecord, now: Time) -> bool {
    expiry(record).is_some_and(|expiry| now < expiry)
}

/// Returns whether a holder of the Lease can have made a binding that was observed at this time.
fn explains_binding(record: &LeaseRecord, observed: Time) -> bool {
    expiry(record).is_some_and(|expiry| observed < expiry + HANDOVER)
}

async fn read(client: &Client, lease: &LeaseName) -> Result<Option<LeaseRecord>, kube::Error> {
    let api: Api<Lease> = Api::namespaced(client.clone(), &lease.namespace);
    Ok(api.get_opt(&lease.name).await?.as_ref().map(record_of))
}

/// Returns the authenticated user name from a `SelfSubjectReview`, which any user may create and which
/// modifies nothing.
async fn who_am_i(client: &Client) -> Option<String> {
    let body = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"});
    let request = http::Request::builder()
        .method("POST")
        .uri("/apis/authentication.k8s.io/v1/selfsubjectreviews")
        .header("Content-Type", "application/json")
        .body(serde_json::to_vec(&body).ok()?)
        .ok()?;
    let review = client.request::<Value>(request).await.ok()?;
    review.pointer("/status/userInfo/username")?.as_str().map(ToOwned::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(namespace: &str, name: &str) -> LeaseName {
        LeaseName { namespace: namespace.to_owned(), name: name.to_owned() }
    }

    fn texts(names: &[&str], own_lease: Option<&LeaseName>) -> Vec<String> {
        let names: Vec<Str> = names.iter().map(|name| Str::from(*name)).collect();
        candidates(&names, own_lease).iter().map(|(lease, serves)| format!("{lease}:{serves}")).collect()
    }

    #[test]
    fn the_default_scheduler_is_served_by_the_holder_of_the_default_lease() {
        let expected = [
            "kube-system/kube-scheduler:default-scheduler",
            "kube-system/default-scheduler:default-scheduler",
        ];
        assert_eq!(texts(&["default-scheduler"], None), expected);
    }

    #[test]
    fn other_scheduler_name_is_served_by_the_holder_of_a_lease_of_that_name() {
        let own_lease = name("team", "lease");
        assert_eq!(texts(&["mine"], Some(&own_lease)), ["kube-system/mine:mine", "team/mine:mine"]);
    }

    #[test]
    fn the_profile_of_the_manifests_is_served_by_the_holder_of_their_lease() {
        assert!(texts(&["schedscope"], None).contains(&"schedscope/schedscope:schedscope".to_owned()));
    }

    #[test]
    fn lease_of_a_qualified_scheduler_name_is_a_dns_subdomain() {
        assert_eq!(texts(&["example.com/Batch"], None), ["kube-system/example.com-batch:example.com/Batch"]);
    }

    #[test]
    fn own_lease_is_not_checked() {
        let own_lease = name("kube-system", "kube-scheduler");
        assert_eq!(
            texts(&["default-scheduler"], Some(&own_lease)),
            ["kube-system/default-scheduler:default-scheduler"]
        );
    }

    #[test]
    fn lease_is_fresh_until_its_duration_elapses() {
        let record = LeaseRecord {
            holder: "a".to_owned(),
            duration_secs: 15,
            renewed: Some(Time::from_secs(100)),
            ..LeaseRecord::default()
        };
        assert!(is_fresh(&record, Time::from_secs(114)));
        assert!(!is_fresh(&record, Time::from_secs(115)));
    }

    #[test]
    fn released_lease_explains_the_bindings_that_were_still_on_their_way() {
        let record =
            LeaseRecord { duration_secs: 1, renewed: Some(Time::from_secs(100)), ..LeaseRecord::default() };
        assert!(explains_binding(&record, Time::from_secs(102)));
        assert!(!explains_binding(&record, Time::from_secs(110)));
    }

    #[test]
    fn error_message_names_holder_and_lease() {
        let holder = Holder {
            serves: "default-scheduler".into(),
            lease: "kube-system/kube-scheduler".to_owned(),
            holder: "cp-1_9f".to_owned(),
        };
        let check = PreflightCheck {
            user: None,
            rivals: vec![Rival::Lease(holder)],
            own_lease: OwnLease::Free,
            unreadable: Vec::new(),
        };
        let text = check.conflict_message().unwrap_or_default();
        assert!(text.starts_with(
            "default-scheduler is already served: cp-1_9f holds the lease kube-system/kube-scheduler."
        ));
        assert!(text.contains("--serve-anyway"));
        assert_eq!(PreflightCheck { rivals: Vec::new(), ..check }.conflict_message(), None);
    }
}
