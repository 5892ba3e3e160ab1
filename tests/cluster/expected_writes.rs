//! A property of the console on a real cluster: the operator expects every write that reaches the API server.
//!
//! An operator enters random keys and commands while workloads arrive. The test knows only the screen, and the
//! requests that pass a proxy. The objects of workload N are named `wN` or `wN-...`.
//! [`incidents`] interrupts the operator, the process and the network between such actions.

mod incidents;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::json;

use schedscope_api::Rng;

use super::confirmation::{GANG_GATES, create_gang, create_pod_with_volume, review, set_cordoned};
use super::console::{create_priority_class, node_of};
use super::harness::{ControlPlane, Options};
use super::proxy::{Exchange, Proxy};
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{holds_within, wait_for, wait_for_with};

const N_ACTIONS: usize = 250;
/// The default of `leaderElection.leaseDuration`.
const LEASE_DURATION: Duration = Duration::from_secs(15);
const KEYS: &[&str] = &[
    "n",
    "n",
    "n",
    "n",
    "s",
    "s",
    "s",
    "b",
    "b",
    "\x7f",
    " ",
    "0",
    "2",
    ":fork\r",
    ":goto end\r",
    ":branch 0\r",
    ":branch 0\r",
    ":branch 0\r",
    ":run\r",
    ":run\r",
    ":pause\r",
    ":pause\r",
    ":disarm\r",
    ":confirm on\r",
    ":confirm on\r",
    ":confirm off\r",
    ":cycle pick n1\r",
];

/// Texts with the letters of the answers. The last one is pasted.
const TEXTS: &[&str] =
    &[":cycle pick n0\r", ":mark Every\r", "yaml\r", "Error\r", "deny\r", "\x1b[200~y\nE\n\x1b[201~"];

/// What the status bar says.
#[derive(Clone, Copy)]
struct Header {
    is_present: bool,
    is_armed: bool,
    is_paused: bool,
    is_confirming: bool,
}

/// The writes that the screen and the operator's own actions have given reason to expect.
#[derive(Default)]
struct Expected {
    /// The workloads for which a cycle may have run in an armed session.
    scheduled: BTreeSet<usize>,
    /// For each step of the armed scheduler that no write is attributed to yet, the number of workloads at that time.
    steps: Vec<usize>,
    /// The number of workloads that existed when a cycle could last run without confirmation.
    n_unasked: usize,
    /// Likewise for a scheduler that runs. One that is stepped asks before every eviction.
    n_unasked_running: usize,
    /// The prompts that were accepted.
    accepted: String,
    /// The workloads whose plan was declined and that are not released, each with the time of the answer.
    declined: BTreeMap<usize, Instant>,
}

struct Operator<'a> {
    cluster: &'a ControlPlane,
    proxy: Proxy,
    terminal: Terminal,
    rng: Rng,
    n_workloads: usize,
    expected: Expected,
    actions: Vec<&'static str>,
    /// The irreversible writes that only an accepted plan explains.
    confirmed: BTreeSet<String>,
}

/// Returns the workload that an object belongs to.
fn workload_of(name: &str) -> Option<usize> {
    name.strip_prefix('w')?.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

fn seeds() -> Vec<u64> {
    let seeds = std::env::var("SCHEDSCOPE_OPERATOR_SEEDS").unwrap_or_else(|_| "1,2".to_owned());
    seeds.split(',').map(|seed| seed.parse().unwrap()).collect()
}

fn start_cluster() -> ControlPlane {
    let cluster = ControlPlane::start(Options { gates: GANG_GATES, ..Options::default() });
    ["n0", "n1"].iter().for_each(|node| cluster.create_node(node, "z0"));
    create_priority_class(&cluster);
    cluster
}

impl<'a> Operator<'a> {
    fn start(cluster: &'a ControlPlane, seed: u64, flags: &[&str]) -> Self {
        let proxy = Proxy::start(cluster);
        let arguments =
            ["live", "--feature-gates", GANG_GATES, "--kubeconfig", proxy.kubeconfig().to_str().unwrap()];
        let terminal = PtyCommand::new(&[&arguments, flags].concat()).size(200, 30).start();
        terminal.wait_text("nodes 2").wait_gone("not synced");

        Self {
            cluster,
            proxy,
            terminal,
            rng: Rng::new(seed),
            n_workloads: 0,
            expected: Expected::default(),
            actions: Vec::new(),
            confirmed: BTreeSet::new(),
        }
    }

    fn quit(&mut self) {
        // The prompt of a plan can open at any time, and `q` would only close it.
        assert_eq!(self.terminal.send(":quit\r").confirm_exit(), 0);
        self.check_writes();
    }

    fn header(&self) -> Header {
        let screen = self.terminal.text();
        let [is_present, is_armed, is_paused, is_confirming] =
            ["LIVE", "ARMED", "paused", "confirm"].map(|word| screen.lines().next().unwrap().contains(word));
        Header { is_present, is_armed, is_paused, is_confirming }
    }

    /// Waits until the session and its history have handled all keys, with a command that fails in the history.
    fn sync(&mut self) {
        let branch = 1_000 + self.actions.len();
        // The notice of a write can replace the error.
        wait_for("the session to reply", || {
            self.terminal.send(format!(":branch {branch}\r"));
            holds_within(Duration::from_secs(1), || {
                self.terminal.text().contains(&format!("no branch {branch}"))
            })
        });
    }

    fn act_at_random(&mut self) {
        let is_armed = self.header().is_armed;
        match self.rng.below(10) {
            0 | 1 => self.act(Self::change_cluster),
            2..=4 if !is_armed => self.act(Self::arm),
            2..=6 if self.has_plan() => {
                let answers = [Self::decline, Self::type_text, Self::accept, Self::accept, Self::accept];
                let answer = answers[self.rng.below(answers.len())];
                self.act(answer);
            }
            7 if is_armed && !self.expected.declined.is_empty() && self.rng.below(3) == 0 => {
                self.act(Self::release)
            }
            _ => {
                let keys = KEYS[self.rng.below(KEYS.len())];
                self.enter(keys);
            }
        }
    }

    fn enter(&mut self, keys: &'static str) {
        self.act(|operator| {
            operator.terminal.send(keys);
            keys
        });
    }

    /// Performs an action, which returns its name, and checks all writes so far.
    fn act(&mut self, action: impl FnOnce(&mut Self) -> &'static str) {
        let before = self.header();
        let action = action(self);
        self.actions.push(action);
        self.sync();

        let after = self.header();
        let is_step = matches!(action, "n" | "s");
        self.require(!is_step || before.is_present || !after.is_present, "a step has left the history");
        self.require(
            action != "arm" || after.is_present && after.is_paused,
            "arming has not paused in the present",
        );

        let steps = is_step && before.is_armed && after.is_present;
        let runs = after.is_armed && !after.is_paused;
        if runs {
            self.expected.scheduled.extend(0..self.n_workloads);
        } else if steps {
            self.expected.steps.push(self.n_workloads);
        }
        if (runs || steps) && !after.is_confirming {
            self.expected.n_unasked = self.n_workloads;
        }
        if runs && !after.is_confirming {
            self.expected.n_unasked_running = self.n_workloads;
        }
        self.check_writes();
    }

    fn arm(&mut self) -> &'static str {
        self.terminal.send(":arm\r").wait_text("Type proxy to arm");
        self.terminal.send("proxy\r");
        wait_for_with("the session to be armed", || self.header().is_armed, || self.terminal.text());
        "arm"
    }

    fn has_plan(&self) -> bool {
        self.terminal.text().lines().next().unwrap().contains("asking")
    }

    /// Opens the waiting plan, and returns its text.
    fn review(&mut self) -> String {
        review(&mut self.terminal, "");
        self.prompt()
    }

    fn prompt(&self) -> String {
        // The prompt is the last frame on the screen.
        self.terminal.text().rsplit('\u{256d}').next().unwrap().to_owned()
    }

    fn accept(&mut self) -> &'static str {
        let prompt = self.review();
        self.expected.accepted += &prompt;
        self.terminal.send(if prompt.contains("E evict") { "E" } else { "y" }).escape();
        "accept"
    }

    fn decline(&mut self) -> &'static str {
        let prompt = self.review();
        let workload = prompt.split("default/").find_map(workload_of).unwrap();
        let name = format!("w{workload}");

        // Declining the binding of a replica holds no other pod.
        if !prompt.contains(&format!("bind default/{name}-replica")) {
            // Real time: an earlier plan of the workload may have been accepted.
            self.expected.declined.insert(workload, Instant::now());
        }
        self.terminal.send("n").escape();

        if prompt.contains("E evict") && self.cluster.pod(&format!("{name}-replica")).is_none() {
            self.create_replica(&name);
        }
        "decline"
    }

    /// Types a command or another text at the prompt of a plan, which must answer nothing.
    fn type_text(&mut self) -> &'static str {
        let text = TEXTS[self.rng.below(TEXTS.len())];
        self.review();
        self.terminal.send(text).escape();
        text
    }

    fn release(&mut self) -> &'static str {
        let (workload, _) = self.expected.declined.pop_first().unwrap();
        // The workload is a single pod or a gang.
        self.terminal.send(format!(":confirm release w{workload}\r:confirm release w{workload}-0\r"));
        "release"
    }

    fn name_workload(&mut self) -> String {
        self.n_workloads += 1;
        format!("w{}", self.n_workloads - 1)
    }

    /// Creates a node with a victim, and a pod that fits only there.
    fn create_preemptor(&self, name: &str) {
        self.cluster.create_node(name, "z0");
        self.cluster.create_pod_with(
            &format!("{name}-victim"),
            "default-scheduler",
            "3",
            json!({"nodeName": name}),
        );

        let spec = json!({"priorityClassName": "high", "nodeSelector": {"kubernetes.io/hostname": name}});
        self.cluster.create_pod_with(name, "default-scheduler", "2", spec);
    }

    /// Creates a second pod that needs the victim of a preemptor to go.
    fn create_replica(&self, name: &str) {
        let spec = json!({"priorityClassName": "high", "nodeSelector": {"kubernetes.io/hostname": name}});
        self.cluster.create_pod_with(&format!("{name}-replica"), "default-scheduler", "2", spec);
    }

    fn change_cluster(&mut self) -> &'static str {
        let cluster = self.cluster;
        let name = self.name_workload();
        match self.rng.below(5) {
            0 => create_gang(cluster, &name),
            1 => create_pod_with_volume(cluster, &name, &["n0", "n1"]),
            2 => self.create_preemptor(&name),
            3 => set_cordoned(cluster, "n0", self.rng.below(2) == 0),
            _ => cluster.create_pod(&name, "default-scheduler", "10m"),
        }
        "change"
    }

    /// Checks that each write has started while no other scheduler could have held the Lease.
    fn check_lease(&self, writes: &[Exchange]) {
        let (renewals, others): (Vec<_>, Vec<_>) = writes.iter().partition(|it| it.path.contains("/leases"));

        for write in others.into_iter().filter(|it| !it.path.contains("selfsubjectreviews")) {
            let is_covered = renewals.iter().any(|renewal| {
                let term = renewal.received..renewal.received + LEASE_DURATION;
                matches!(renewal.status, 200 | 201) && term.contains(&write.received)
            });
            self.require(is_covered, &format!("{} {} after the Lease has run out", write.method, write.path));
        }
    }

    fn check_writes(&mut self) {
        let writes = self.proxy.writes();
        self.check_lease(&writes);

        for exchange in writes {
            let path = exchange.path.split('?').next().unwrap();
            let request = format!("{} {path}", exchange.method);
            let object = path.split('/').find_map(|name| Some((name, workload_of(name)?)));
            let Some((name, workload)) = object else {
                // The Lease, the review of the user's identity and new Events have no workload in their path.
                self.require(self.actions.contains(&"arm"), &format!("{request} before arming"));
                continue;
            };
            if self.expected.scheduled.insert(workload) {
                let step = self.expected.steps.iter().position(|n_workloads| workload < *n_workloads);
                self.require(step.is_some(), &format!("{request} while disarmed, or paused without a step"));
                self.expected.steps.remove(step.unwrap());
            }

            let is_binding = path.ends_with("/binding");
            let is_eviction = exchange.method == "DELETE" || name.ends_with("-victim");
            if !is_binding && !is_eviction && !path.contains("/persistentvolume") {
                continue;
            }
            // A replica that needs no eviction is not held.
            let is_declined = !name.ends_with("-replica")
                && self.expected.declined.get(&workload).is_some_and(|at| *at < exchange.received);
            self.require(!is_declined, &format!("{request} belongs to a declined plan"));

            let n_unasked =
                if is_eviction { self.expected.n_unasked_running } else { self.expected.n_unasked };
            if workload < n_unasked || self.confirmed.contains(&request) {
                continue;
            }
            let line = if is_binding {
                format!("bind default/{name} to {}", node_of(self.cluster, name).unwrap_or_default())
            } else if is_eviction {
                format!("evict default/{name} ")
            } else {
                format!("to volume {name} ")
            };
            self.require(
                self.expected.accepted.contains(&line),
                &format!("{request} is in no accepted plan"),
            );
            self.confirmed.insert(request);
        }
    }

    #[track_caller]
    fn require(&self, holds: bool, violation: &str) {
        assert!(holds, "{violation}, after {:?}\n{}", self.actions, self.terminal.text());
    }
}

fn every_write_is_expected(seed: u64) {
    let cluster = start_cluster();
    let mut operator = Operator::start(&cluster, seed, &[]);

    // A run without a confirmed write would show nothing about confirmation.
    while operator.actions.len() < N_ACTIONS || operator.confirmed.is_empty() {
        operator.require(operator.actions.len() < 4 * N_ACTIONS, "no plan was carried out");
        operator.act_at_random();
    }
    operator.quit();

    let n_bindings = operator.proxy.exchanges("POST", "/binding").len();
    eprintln!("seed {seed}: {n_bindings} bindings, {} confirmed writes", operator.confirmed.len());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn random_keys_and_cluster_events_cause_only_expected_writes() {
    seeds().into_iter().for_each(every_write_is_expected);
}
