//! What other components do between the operator's actions.

use std::time::{Duration, Instant};

use super::Operator;
use crate::cluster::arming::holder;
use crate::cluster::harness::is_bound;
use crate::cluster::proxy::{Fault, bind, binding};
use crate::cluster::serve_process::ServeProcess;
use crate::support::pty::program;
use crate::support::wait::{holds_within, wait_for};

impl Operator<'_> {
    /// Replaces the preemptor of a victim that the operator has protected, as a rollout does.
    pub(super) fn replace_preemptor(&mut self) -> String {
        let protected: Vec<usize> = self.expected.protected.keys().copied().collect();
        let name = format!("w{}", protected[self.rng.below(protected.len())]);

        let prefix = format!("{name}-replica");
        for pod in self.cluster.pods() {
            let pod = pod["metadata"]["name"].as_str().unwrap();
            if pod == name || pod.starts_with(&prefix) {
                self.cluster.delete_pod(pod);
            }
        }
        self.create_replica(&name);
        "replace a preemptor".to_owned()
    }

    /// Leaves the cluster to `serve` until that has worked through the queue.
    pub(super) fn change_leader(&mut self) -> String {
        self.terminal.send(":disarm\r");
        wait_for("the Lease to be released", || holder(self.cluster, "kube-scheduler").is_none());

        let sentinel = self.create_small_pod();
        self.expected.run_freely(self.n_workloads);
        let flags = ["--feature-gates", super::GANG_GATES];
        let mut leader = ServeProcess::spawn(program(), &["serve"], self.proxy.kubeconfig(), &flags);
        wait_for("the next leader to bind", || is_bound(self.cluster, &sentinel));
        assert_eq!(leader.end(), Some(0), "{}", leader.log());
        "change the leader".to_owned()
    }

    /// Lets a scheduler without a Lease win three races, with the session's node or with another one.
    pub(super) fn meet_rival(&mut self) -> String {
        for _ in 0..3 {
            self.proxy.fault("POST", &[&binding(&format!("w{}", self.n_workloads))], Fault::Held, 1);
            let n_held = self.proxy.n_held();
            let pod = self.create_small_pod();
            holds_within(Duration::from_millis(300), || self.proxy.n_held() > n_held);
            bind(self.cluster, &pod, ["n0", "n1"][self.rng.below(2)]);
        }
        self.proxy.release();
        self.has_met_rival = true;

        // Real time: the watch and the responses need time to arrive, and so would a wrong write.
        holds_within(Duration::from_secs(5), || !self.header().is_armed);
        let start = Instant::now();
        self.create_small_pod();
        let has_written = || !self.proxy.scheduling_writes_since(start).is_empty();
        self.require(!holds_within(Duration::from_millis(500), has_written), "a write beside a rival");
        "meet a rival".to_owned()
    }
}
