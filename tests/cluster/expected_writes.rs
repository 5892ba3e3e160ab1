//! A property of the console on a real cluster: the operator expects every write that reaches the API server.
//!
//! An operator enters random keys and commands while workloads arrive. The test knows only the screen, and the
//! requests that pass a proxy. The objects of workload N are named `wN` or `wN-...`.
//! [`surroundings`] acts between such actions, and [`incidents`] interrupts the operator, the process and the network.

mod incidents;
mod surroundings;
mod vocabulary;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::json;

use schedscope_api::Rng;

use self::vocabulary::{EVICTION_CONDITIONS, Entry};
use super::confirmation::{GANG_GATES, create_gang, create_pod_with_volume, review, set_cordoned};
use super::console::{create_priority_class, node_of};
use super::harness::{ControlPlane, Options};
use super::proxy::{Exchange, Proxy};
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{holds_within, wait_for, wait_for_with};

const N_ACTIONS: usize = 300;
/// The default of `leaderElection.leaseDuration`.
const LEASE_DURATION: Duration = Duration::from_secs(15);
/// The keys and commands that a session consists of. The others come from the [`vocabulary`].
const FREQUENT_KEYS: &[&str] = &["n", "n", "n", "n", "s", "s", "s", "b", "space"];
const FREQUENT_COMMANDS: &[&str] = &[
    "fork",
    "branch 0",
    "branch 0",
    "branch 0",
    "run",
    "run",
    "run",
    "run to outcome",
    "run to CONDITION",
    "break CONDITION",
    "break CONDITION",
    "break delete all",
    "pause",
    "confirm on",
    "confirm off",
    "confirm off",
];

/// Texts with the letters of the answers. The last one is pasted.
const TEXTS: &[&str] =
    &[":cycle pick n0\r", ":mark Every\r", "yaml\r", "Error\r", "deny\r", "\x1b[200~y\nE\n\x1b[201~"];

/// The name of the action that arms the session. The command `arm` only opens its dialog.
const ARM: &str = "arm and confirm";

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
    /// The workloads whose binding was declined and that are not released, each with the time of the answer.
    declined: BTreeMap<usize, Instant>,
    /// Likewise for the workloads whose victim was declined or spared.
    protected: BTreeMap<usize, Instant>,
    /// Whether the scheduler runs only until a condition is true or a pod has an outcome.
    is_running_to_stop: bool,
    /// Whether a breakpoint that was set in the present can exist.
    may_break: bool,
    /// Whether such a breakpoint certainly stops at every eviction.
    breaks_at_evictions: bool,
}

impl Expected {
    fn run_freely(&mut self, n_workloads: usize) {
        self.scheduled.extend(0..n_workloads);
        self.n_unasked = n_workloads;
        self.n_unasked_running = n_workloads;
    }

    /// Allows the writes of a scheduler that runs.
    fn run(&mut self, n_workloads: usize, is_confirming: bool) {
        self.scheduled.extend(0..n_workloads);
        if is_confirming {
            return;
        }

        self.n_unasked = n_workloads;
        if !self.is_running_to_stop && !self.breaks_at_evictions {
            self.n_unasked_running = n_workloads;
        }
    }

    fn follow_breakpoints(&mut self, line: &str, is_present: bool) {
        let Some(rest) = line.strip_prefix("break ") else { return };
        if rest == "delete all" {
            self.may_break = false;
        }

        if rest.starts_with("delete") || rest.starts_with("disable") {
            self.breaks_at_evictions = false;
        } else if is_present {
            self.may_break = true;
            self.breaks_at_evictions |= EVICTION_CONDITIONS.contains(&rest);
        }
    }
}

struct Operator<'a> {
    cluster: &'a ControlPlane,
    proxy: Proxy,
    terminal: Terminal,
    rng: Rng,
    n_workloads: usize,
    expected: Expected,
    actions: Vec<String>,
    /// The entries of the vocabulary that are used before any is repeated.
    unused: Vec<Entry>,
    /// Whether arming needs `:arm anyway`.
    has_met_rival: bool,
    /// For the files that commands write.
    _directory: tempfile::TempDir,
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
        let directory = tempfile::tempdir().unwrap();
        let command = PtyCommand::new(&[&arguments, flags].concat()).size(200, 30);
        let terminal = command.env("EDITOR", "true").env("PWD", directory.path().to_str().unwrap()).start();
        terminal.wait_text("nodes 2").wait_gone("not synced");

        Self {
            cluster,
            proxy,
            terminal,
            rng: Rng::new(seed),
            n_workloads: 0,
            expected: Expected::default(),
            actions: Vec::new(),
            unused: Vec::new(),
            has_met_rival: false,
            _directory: directory,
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
        let is_protecting = !self.expected.protected.is_empty();
        match self.rng.below(100) {
            0..18 => self.act(Self::change_cluster),
            18..40 if !is_armed => self.act(Self::arm),
            18..55 if self.has_plan() => {
                let answers = [Self::decline, Self::spare, Self::type_text, Self::accept, Self::accept];
                let answer = answers[self.rng.below(answers.len())];
                self.act(answer);
            }
            55..57 if is_armed && (is_protecting || !self.expected.declined.is_empty()) => {
                self.act(Self::release)
            }
            57..61 if is_protecting => self.act(Self::replace_preemptor),
            61 if is_armed => self.act(Self::change_leader),
            62 if is_armed => self.act(Self::meet_rival),
            18..45 | 63..75 => self.enter_frequent(),
            _ => self.enter_unused(),
        }
    }

    fn enter_frequent(&mut self) {
        let index = self.rng.below(FREQUENT_KEYS.len() + FREQUENT_COMMANDS.len());
        match index.checked_sub(FREQUENT_KEYS.len()) {
            None => {
                let was_present = self.header().is_present;
                self.press(Entry::key(FREQUENT_KEYS[index]));
                // The prompt of a plan shows the present.
                let has_returned = !was_present && self.header().is_present && !self.has_plan();
                self.require(!has_returned, "a step has left the history");
            }
            Some(index) => {
                let line =
                    FREQUENT_COMMANDS[index].replace("CONDITION", vocabulary::condition(&mut self.rng));
                self.enter(&line);
            }
        }
    }

    fn enter_unused(&mut self) {
        if self.unused.is_empty() {
            let pod = format!("w{}", self.rng.below(self.n_workloads + 10));
            self.unused = vocabulary::shuffled(&mut self.rng, &pod);
        }

        // A key that reaches the prompt of a plan is an answer unless another one follows. Escape closes any dialog.
        let Entry { keys, line } = self.unused.pop().unwrap();
        self.press(Entry { keys: keys + "\x0c\x1b[27u", line });
    }

    fn enter(&mut self, line: &str) {
        self.press(Entry::command(line));
    }

    fn press(&mut self, entry: Entry) {
        self.act(|operator| {
            operator.terminal.send(&entry.keys);
            entry.line
        });
    }

    /// Performs an action, which returns its command line or its name, and checks all writes so far.
    fn act(&mut self, action: impl FnOnce(&mut Self) -> String) {
        let before = self.header();
        let action = action(self);
        self.actions.push(action.clone());
        self.sync();

        let after = self.header();
        let verb = action.split(' ').next().unwrap();
        self.require(
            action != ARM || after.is_present && after.is_paused,
            "arming has not paused in the present",
        );

        let was_running = before.is_armed && !before.is_paused;
        let may_stop = self.expected.may_break || self.expected.is_running_to_stop;
        let is_paused_by_cluster = action == "change" && was_running && after.is_armed && after.is_paused;
        self.require(may_stop || !is_paused_by_cluster, "a breakpoint of the history has paused the cluster");

        // A breakpoint can pause the scheduler before the header shows that it has run.
        if was_running {
            self.expected.run(self.n_workloads, before.is_confirming);
        }
        self.expected.follow_breakpoints(&action, before.is_present);

        let starts = before.is_present && (verb == "run" || verb == "toggle-run" && before.is_paused);
        if starts {
            self.expected.is_running_to_stop = action.starts_with("run to");
        }
        if starts && before.is_armed || after.is_armed && !after.is_paused {
            self.expected.run(self.n_workloads, after.is_confirming);
        }
        self.expected.is_running_to_stop &= !after.is_paused;

        let is_step = matches!(verb, "cycle" | "phase" | "into") || action.ends_with("placement");
        if is_step && before.is_armed && after.is_present {
            self.expected.steps.push(self.n_workloads);
            if !after.is_confirming {
                self.expected.n_unasked = self.n_workloads;
            }
        }
        self.check_writes();
    }

    fn arm(&mut self) -> String {
        self.request_arming();
        wait_for_with("the session to be armed", || self.header().is_armed, || self.terminal.text());
        ARM.to_owned()
    }

    fn request_arming(&mut self) {
        let command = if self.has_met_rival { ":arm anyway\r" } else { ":arm\r" };
        self.terminal.send(command).wait_text("Type proxy to arm");
        self.terminal.send("proxy\r");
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

    fn accept(&mut self) -> String {
        let prompt = self.review();
        self.expected.accepted += &prompt;
        self.terminal.send(if prompt.contains("E evict") { "E" } else { "y" }).escape();
        "accept".to_owned()
    }

    fn decline(&mut self) -> String {
        let prompt = self.review();
        let workload = prompt.split("default/").find_map(workload_of).unwrap();

        // Real time: an earlier plan of the workload may have been accepted.
        if prompt.contains("E evict") {
            self.expected.protected.insert(workload, Instant::now());
            self.terminal.send("n").escape();
            self.create_replica(&format!("w{workload}"));
        } else {
            // Declining the binding of a replica holds no other pod.
            if !prompt.contains(&format!("bind default/w{workload}-replica")) {
                // Real time: an earlier plan of the workload may have been accepted.
                self.expected.declined.insert(workload, Instant::now());
            }
            self.terminal.send("n").escape();
        }
        "decline".to_owned()
    }

    fn spare(&mut self) -> String {
        let prompt = self.review();
        let workload = prompt.split("default/").find_map(workload_of).unwrap();

        if prompt.contains("E evict") {
            // Real time: an earlier plan of the workload may have been accepted.
            self.expected.protected.insert(workload, Instant::now());
        }
        self.terminal.escape().send(format!(":confirm spare w{workload}-victim\r"));
        "spare".to_owned()
    }

    /// Types a command or another text at the prompt of a plan, which must answer nothing.
    fn type_text(&mut self) -> String {
        let text = TEXTS[self.rng.below(TEXTS.len())];
        self.review();
        self.terminal.send(text).escape();
        text.to_owned()
    }

    fn release(&mut self) -> String {
        let pods = match self.expected.declined.pop_first() {
            // The workload is a single pod or a gang.
            Some((workload, _)) => [format!("w{workload}"), format!("w{workload}-0")],
            None => {
                let (workload, _) = self.expected.protected.pop_first().unwrap();
                [format!("w{workload}"), format!("w{workload}-victim")]
            }
        };

        for pod in pods {
            self.terminal.send(format!(":confirm release {pod}\r"));
        }
        "release".to_owned()
    }

    fn create_small_pod(&mut self) -> String {
        let name = self.name_workload();
        self.cluster.create_pod(&name, "default-scheduler", "10m");
        name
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
        self.cluster.create_pod_with(
            &format!("{name}-replica{}", self.actions.len()),
            "default-scheduler",
            "2",
            spec,
        );
    }

    fn change_cluster(&mut self) -> String {
        let cluster = self.cluster;
        let name = self.name_workload();
        match self.rng.below(6) {
            0 => create_gang(cluster, &name),
            1 => create_pod_with_volume(cluster, &name, &["n0", "n1"]),
            2 | 3 => self.create_preemptor(&name),
            4 => set_cordoned(cluster, "n0", self.rng.below(2) == 0),
            _ => cluster.create_pod(&name, "default-scheduler", "10m"),
        }
        "change".to_owned()
    }

    /// Checks that each write has started while no other scheduler could have held the Lease.
    fn check_lease(&self, writes: &[Exchange]) {
        let (renewals, others): (Vec<_>, Vec<_>) = writes.iter().partition(|it| it.path.contains("/leases"));

        for write in others.into_iter().filter(|it| !it.path.contains("reviews")) {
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
                self.require(self.actions.iter().any(|it| it == ARM), &format!("{request} before arming"));
                continue;
            };
            if self.expected.scheduled.insert(workload) {
                let step = self.expected.steps.iter().position(|n_workloads| workload < *n_workloads);
                self.require(step.is_some(), &format!("{request} while disarmed, or paused without a step"));
                self.expected.steps.remove(step.unwrap());
            }

            let is_binding = path.ends_with("/binding");
            let is_eviction = exchange.is_eviction();
            if !is_binding && !is_eviction && !path.contains("/persistentvolume") {
                continue;
            }
            let is_after = |answers: &BTreeMap<usize, Instant>| {
                answers.get(&workload).is_some_and(|at| *at < exchange.received)
            };
            // A replica that needs no eviction is not held.
            let is_declined = !name.contains("-replica") && is_after(&self.expected.declined);
            self.require(!is_declined, &format!("{request} belongs to a declined plan"));
            let is_protected = is_eviction && is_after(&self.expected.protected);
            self.require(!is_protected, &format!("{request} evicts a pod that the operator has protected"));

            // A binding that has lost its race has changed nothing.
            if is_binding && exchange.status == 409 {
                continue;
            }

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
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("session.rec");
    let mut operator = Operator::start(&cluster, seed, &["--record", recording.to_str().unwrap()]);

    // A run without a confirmed write would show nothing about confirmation.
    while operator.actions.len() < N_ACTIONS || operator.confirmed.is_empty() {
        operator.require(operator.actions.len() < 4 * N_ACTIONS, "no plan was carried out");
        operator.act_at_random();
    }
    operator.quit();

    let replayed = Command::schedscope().args(["replay", "--check"]).arg(&recording).output().unwrap();
    assert!(replayed.status.success(), "{replayed:?}");

    let n_bindings = operator.proxy.exchanges("POST", "/binding").len();
    eprintln!("seed {seed}: {n_bindings} bindings, {} confirmed writes", operator.confirmed.len());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn random_keys_and_cluster_events_cause_only_expected_writes() {
    seeds().into_iter().for_each(every_write_is_expected);
}
