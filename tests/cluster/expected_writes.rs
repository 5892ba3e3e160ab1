//! A property of the console on a real cluster: the operator expects every write that reaches the API server.
//!
//! An operator enters random keys and commands while workloads arrive. The test knows only the screen, and the
//! requests that pass a proxy. The objects of workload N are named `wN` or `wN-...`.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;

use schedscope_api::Rng;

use super::confirmation::{GANG_GATES, create_gang, create_pod_with_volume, set_cordoned};
use super::console::{create_priority_class, node_of};
use super::harness::{ControlPlane, Options};
use super::proxy::Proxy;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{holds_within, wait_for, wait_for_with};

const N_ACTIONS: usize = 250;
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
    /// The prompts that were accepted.
    accepted: String,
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

impl Operator<'_> {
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

    fn act(&mut self) {
        let before = self.header();
        let action = match self.rng.below(10) {
            0 | 1 => self.change_cluster(),
            2..=4 if !before.is_armed => self.arm(),
            2..=6 if self.terminal.text().contains("to review") => self.answer(),
            _ => {
                let keys = KEYS[self.rng.below(KEYS.len())];
                self.terminal.send(keys);
                keys
            }
        };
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
        self.check_writes();
    }

    fn arm(&mut self) -> &'static str {
        self.terminal.send(":arm\r").wait_text("Type proxy to arm");
        self.terminal.send("proxy\r");
        wait_for_with("the session to be armed", || self.header().is_armed, || self.terminal.text());
        "arm"
    }

    fn answer(&mut self) -> &'static str {
        self.terminal.send(":confirm\r").wait_text("n decline");
        let is_accepted = self.rng.below(4) > 0;
        if is_accepted {
            // The prompt is the last frame on the screen.
            self.expected.accepted += self.terminal.text().rsplit('\u{256d}').next().unwrap();
        }
        self.terminal.send(if is_accepted { "yE" } else { "n" }).escape();
        if is_accepted { "accept" } else { "decline" }
    }

    fn change_cluster(&mut self) -> &'static str {
        let (cluster, name) = (self.cluster, format!("w{}", self.n_workloads));
        self.n_workloads += 1;
        match self.rng.below(5) {
            0 => create_gang(cluster, &name),
            1 => create_pod_with_volume(cluster, &name, &["n0", "n1"]),
            2 => {
                cluster.create_node(&name, "z0");
                cluster.create_pod_with(
                    &format!("{name}-victim"),
                    "default-scheduler",
                    "3",
                    json!({"nodeName": name}),
                );
                let spec =
                    json!({"priorityClassName": "high", "nodeSelector": {"kubernetes.io/hostname": name}});
                cluster.create_pod_with(&name, "default-scheduler", "2", spec);
            }
            3 => set_cordoned(cluster, "n0", self.rng.below(2) == 0),
            _ => cluster.create_pod(&name, "default-scheduler", "10m"),
        }
        "change"
    }

    fn check_writes(&mut self) {
        for exchange in
            ["POST", "PUT", "PATCH", "DELETE"].map(|method| self.proxy.exchanges(method, "")).concat()
        {
            let path = exchange.path.split('?').next().unwrap();
            let request = format!("{} {path}", exchange.method);
            let object = path
                .split('/')
                .find_map(|name| Some((name, name.strip_prefix('w')?.split('-').next()?.parse().ok()?)));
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
            let line = match path {
                _ if workload < self.expected.n_unasked || self.confirmed.contains(&request) => continue,
                _ if path.ends_with("/binding") => {
                    format!("bind default/{name} to {}", node_of(self.cluster, name).unwrap_or_default())
                }
                _ if exchange.method == "DELETE" || name.ends_with("-victim") => {
                    format!("evict default/{name} ")
                }
                _ if path.contains("/persistentvolume") => format!("to volume {name} "),
                _ => continue,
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
    let cluster = ControlPlane::start(Options { gates: GANG_GATES, ..Options::default() });
    ["n0", "n1"].iter().for_each(|node| cluster.create_node(node, "z0"));
    create_priority_class(&cluster);
    let proxy = Proxy::start(&cluster);
    let arguments =
        ["live", "--feature-gates", GANG_GATES, "--kubeconfig", proxy.kubeconfig().to_str().unwrap()];
    let terminal = PtyCommand::new(&arguments).size(200, 30).start();
    terminal.wait_text("nodes 2").wait_gone("not synced");
    let mut operator = Operator {
        cluster: &cluster,
        proxy,
        terminal,
        rng: Rng::new(seed),
        n_workloads: 0,
        expected: Expected::default(),
        actions: Vec::new(),
        confirmed: BTreeSet::new(),
    };
    // A run without a confirmed write would show nothing about confirmation.
    while operator.actions.len() < N_ACTIONS || operator.confirmed.is_empty() {
        operator.require(operator.actions.len() < 4 * N_ACTIONS, "no plan was carried out");
        operator.act();
    }
    operator.terminal.send("q");
    assert_eq!(operator.terminal.wait_exit(), 0);
    operator.check_writes();
    let n_bindings = operator.proxy.exchanges("POST", "/binding").len();
    eprintln!("seed {seed}: {n_bindings} bindings, {} confirmed writes", operator.confirmed.len());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn random_keys_and_cluster_events_cause_only_expected_writes() {
    let seeds = std::env::var("SCHEDSCOPE_OPERATOR_SEEDS").unwrap_or_else(|_| "1,2".to_owned());
    seeds.split(',').for_each(|seed| every_write_is_expected(seed.parse().unwrap()));
}
