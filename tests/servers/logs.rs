//! The log of `serve` contains no credentials at any verbosity.

use serde_json::json;

use super::process::Scheduler;
use crate::support::wait::wait_for;

const SECRET: &str = "hunter2marker";
/// `printf user:hunter2marker | base64`
const BASIC_CREDENTIALS: &str = "dXNlcjpodW50ZXIybWFya2Vy";

#[test]
#[ignore = "slow"]
fn no_verbosity_logs_the_credentials_of_an_extender_or_of_the_api_server() {
    let extender = json!({
        "urlPrefix": format!("http://user:{SECRET}@127.0.0.1:9"), "filterVerb": format!("filter?token={SECRET}"),
    });
    let configuration = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration", "extenders": [extender],
    });
    let file = tempfile::NamedTempFile::with_suffix(".json").unwrap();
    std::fs::write(file.path(), configuration.to_string()).unwrap();
    for verbosity in 0..=10 {
        let path = file.path().to_str().unwrap();
        let scheduler = Scheduler::start_with(1024, &["--config", path, "-v", &verbosity.to_string()]);
        scheduler.sandbox.create_pod("web");
        wait_for("the error of the extender", || scheduler.log().contains("user:***@127.0.0.1:9/filter?***"));
        let log = scheduler.log();
        for secret in [SECRET, BASIC_CREDENTIALS, &scheduler.sandbox.token] {
            assert!(!log.contains(secret), "-v {verbosity}:\n{log}");
        }
    }
}
