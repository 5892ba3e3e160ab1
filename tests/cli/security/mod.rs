//! The guarantees of `docs/SECURITY.md`, tested on the program with hostile input.

#[cfg(unix)]
mod commands;
mod confinement;
mod credentials;
mod limits;
mod tenants;

use super::RunOutput;

/// Asserts exit code 2 and an error that contains every fragment.
#[track_caller]
fn assert_rejected(done: &RunOutput, fragments: &[&str]) {
    assert_eq!(done.code, 2, "{done:?}");
    for fragment in fragments {
        assert!(done.stderr.contains(fragment), "{fragment:?} is not in {done:?}");
    }
}

/// A scheduler configuration on one line, with one extender that has these fields.
fn config_with_extender(fields: &str) -> String {
    format!(
        "{{\"apiVersion\": \"kubescheduler.config.k8s.io/v1\", \"kind\": \"KubeSchedulerConfiguration\", \
         \"extenders\": [{{{fields}}}]}}"
    )
}
