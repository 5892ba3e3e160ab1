//! Every subcommand and every kind of console session, beside an extender that logs its calls.

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::process::{PODS, Sandbox};
use crate::support::extender::{ExtenderServer, accept_all};
use crate::support::process::{Command, Process};
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::wait_for;

const ALLOW: &str = "--allow-extenders";
const WARNING: &str = "Extenders omitted from the configuration";

/// The input of every plain console. It runs each kind of simulation, and continues on a new branch.
const CONSOLE: &str = "fix web\ncapacity web\nwhatif apply new.json\nmode\ncycle\ncycle\nback cycle\napply new.json\ncycle\n\
                       cycle\nshow input\n";

/// What a command line does with the extender of its input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Use {
    /// It warns that the extender is omitted, or queries it with the flag.
    Simulates,
    /// It warns that the extender is omitted, with the flag too.
    AlwaysOmits,
    /// Like `AlwaysOmits`, and it has no such flag.
    OmitsWithoutFlag,
    /// It runs no new scheduling cycle, or prints no report.
    Reads,
    /// Like `Simulates`, and it runs until it is stopped.
    Observes,
}

/// Returns the arguments with which a subcommand is run.
fn invocations(subcommand: &str) -> Vec<(String, Use)> {
    use Use::{AlwaysOmits, Observes, OmitsWithoutFlag, Reads, Simulates};

    let rows = |rows: &[(&str, Use)]| rows.iter().map(|(line, kind)| ((*line).to_owned(), *kind)).collect();
    let from_each_source = |question: &str| {
        vec![
            (format!("{question} -f cluster.json --config config.json"), Simulates),
            (format!("{question} --live --config config.json"), Simulates),
            (format!("{question} --rec called.rec@0"), AlwaysOmits),
        ]
    };

    match subcommand {
        "pending" | "audit" => from_each_source(""),
        "explain" => from_each_source("--pod new.json"),
        "fix" | "capacity" => from_each_source("web"),
        "whatif" => [
            from_each_source("apply new.json"),
            rows(&[("version 1.35 -f cluster.json --config config.json", AlwaysOmits)]),
        ]
        .concat(),
        "run" => rows(&[
            ("-f cluster.json --config config.json", Simulates),
            ("--scenario scenario.yaml", Simulates),
        ]),
        "compare" => rows(&[
            ("--configs default,config.json -f cluster.json", Simulates),
            ("--configs default,config.json --scenario scenario.yaml", Simulates),
            ("--configs config.json --rec called.rec", AlwaysOmits),
        ]),
        "sandbox" => rows(&[
            ("--plain -f cluster.json --config config.json", Simulates),
            ("--plain --scenario scenario.yaml", Simulates),
            (
                "--no-console --serve-api --kubeconfig-out served -f cluster.json --config config.json",
                Observes,
            ),
        ]),
        "replay" => rows(&[
            ("--plain called.rec", OmitsWithoutFlag),
            ("--plain called.rec --kubernetes-version 1.35", OmitsWithoutFlag),
            ("--check called.rec", Reads),
        ]),
        "learn" => rows(&[("--plain lesson.toml", Reads), ("--check lesson.toml", Reads)]),
        "live" => {
            rows(&[("--plain --config config.json", Observes), ("-o json --config config.json", Observes)])
        }
        // `Bench::observe` attaches a console to it.
        "serve" => rows(&[(
            "--observe --secure-port=0 --console-socket=./console.sock --config config.json",
            Observes,
        )]),
        "attach" => Vec::new(),
        "dump" => rows(&[("-o dump.yaml", Reads), ("--rec called.rec -o moment.yaml", Reads)]),
        "recording save" => rows(&[("--from called.rec -o saved.rec", Reads)]),
        "recording diff" => rows(&[("called.rec called.rec", Reads)]),
        "recording redact" => rows(&[("called.rec redacted.rec", Reads)]),
        "recording export" => rows(&[("called.rec --html", Reads), ("called.rec --markdown", Reads)]),
        "config view" | "config validate" => rows(&[("config.json", Reads)]),
        "generate" => rows(&[("--nodes 1", Reads)]),
        "completions" => rows(&[("bash", Reads)]),
        "man" | "options" | "version" => rows(&[("", Reads)]),
        _ => panic!("add `{subcommand}` to this table, with every input that can have an extender"),
    }
}

fn subcommands(command: &clap::Command) -> Vec<String> {
    let mut names = Vec::new();
    for child in command.get_subcommands().filter(|child| child.get_name() != "help") {
        if child.has_subcommands() {
            names.extend(subcommands(child).iter().map(|name| format!("{} {name}", child.get_name())));
        } else {
            names.push(child.get_name().to_owned());
        }
    }
    names
}

fn node(name: &str) -> Value {
    let status = json!({"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}});
    json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}, "status": status})
}

fn pod(name: &str, cpu: &str, mut spec: Value) -> Value {
    spec["containers"] = json!([{"name": "app", "image": "app:1", "resources": {"requests": {"cpu": cpu}}}]);
    json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
}

/// An extender, and one cluster as files, as a recording and behind an API server that has no scheduler.
///
/// Of three nodes, one is full. `web` fits on the other two, and `urgent` must preempt.
struct Bench {
    extender: ExtenderServer,
    cluster: Sandbox,
    dir: TempDir,
}

impl Bench {
    fn start() -> Self {
        let bench = Self {
            extender: ExtenderServer::start(accept_all),
            cluster: Sandbox::start(1024),
            dir: TempDir::new().unwrap(),
        };

        let mut full = node("full");
        full["metadata"]["labels"] = json!({"pool": "full"});
        let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 9});
        let mut items = vec![node("node-1")];
        for (path, object) in [
            ("/api/v1/nodes", node("node-2")),
            ("/api/v1/nodes", full),
            ("/apis/scheduling.k8s.io/v1/priorityclasses", class),
            (PODS, pod("victim", "4", json!({"nodeName": "full"}))),
            (
                PODS,
                pod("urgent", "4", json!({"priorityClassName": "high", "nodeSelector": {"pool": "full"}})),
            ),
            (PODS, pod("web", "1", json!({}))),
        ] {
            bench.cluster.create(path, &object);
            items.push(object);
        }

        bench.write("cluster.json", &json!({"apiVersion": "v1", "kind": "List", "items": items}));
        bench.write("new.json", &pod("new", "1", json!({})));
        bench.write("config.json", &bench.extender.configuration());
        bench.write("scenario.yaml", &"cluster: {files: [cluster.json]}\nconfig: config.json\nlasts: 1m");
        bench.write(
            "lesson.toml",
            &"title = 't'\ntopic = 't'\ntext = 't'\nfiles = ['cluster.json']\nconfig-file = 'config.json'\n\
              [[question]]\nask = 'Which node?'\nanswer = 'node(default/urgent)'\nexpect = 'full'\n",
        );

        bench.run(&format!("run -f cluster.json --config config.json --record called.rec {ALLOW}"));
        let verbs = bench.extender.take_verbs();
        assert!(["filter", "prioritize", "preempt"].iter().all(|verb| verbs.contains(*verb)), "{verbs:?}");
        bench
    }

    fn write(&self, name: &str, contents: &impl ToString) {
        fs::write(self.dir.path().join(name), contents.to_string()).unwrap();
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::schedscope();
        command.args(line.split_whitespace()).current_dir(self.dir.path());
        command.env("KUBECONFIG", self.cluster.kubeconfig());
        command
    }

    /// Runs a command to its end, and returns all of its output.
    fn run(&self, line: &str) -> String {
        self.run_with(line, CONSOLE)
    }

    fn run_with(&self, line: &str, input: &str) -> String {
        let process = self.command(line).input(input).spawn().unwrap();
        assert!(matches!(process.wait().code(), Some(0 | 1 | 3)), "{line}");
        output_of(&process)
    }

    /// Runs a script of which a command fails, and returns all of its output.
    fn run_failing(&self, line: &str, input: &str) -> String {
        let process = self.command(line).input(input).spawn().unwrap();
        assert_eq!(process.wait().code(), Some(2), "{line}");
        output_of(&process)
    }

    /// Runs a session until both Pending pods have had a cycle, and returns all of its output.
    fn observe(&self, line: &str) -> String {
        let directory = TempDir::new().unwrap();
        let recording = directory.path().join("session.rec");
        let process = self.command(line).arg("--record").arg(&recording).keep_stdin_open().spawn().unwrap();
        wait_for("a response for each of the four verbs", || {
            assert_eq!(process.status(), None);
            fs::read_to_string(&recording).unwrap_or_default().matches("\"answered\"").count() >= 4
        });

        if line.starts_with("serve") {
            let socket = self.dir.path().join("console.sock");
            wait_for("the console socket", || socket.exists());
            let mut console =
                PtyCommand::new(&["attach", "--operate", "--socket", socket.to_str().unwrap()]).start();
            console.wait_text("in control");
            console.send(":capacity web\r").wait_text("more pods");
        }

        process.terminate();
        output_of(&process)
    }

    fn live_console(&self) -> Terminal {
        let config = self.dir.path().join("config.json");
        PtyCommand::new(&["live", "--leader-elect=false", "--config", config.to_str().unwrap()])
            .env("KUBECONFIG", self.cluster.kubeconfig().to_str().unwrap())
            .start()
    }
}

fn output_of(process: &Process) -> String {
    (process.stdout() + &process.stderr()).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow"]
fn no_subcommand_calls_an_extender_unless_allowed_and_none_calls_it_to_bind() {
    let bench = Bench::start();
    let mut breaches = Vec::new();

    for subcommand in subcommands(&schedscope::cli::command()) {
        for (arguments, kind) in invocations(&subcommand) {
            let flags =
                if matches!(kind, Use::Reads | Use::OmitsWithoutFlag) { &[""][..] } else { &["", ALLOW] };
            for flag in flags {
                let line = format!("{subcommand} {arguments} {flag}");
                let output = if kind == Use::Observes { bench.observe(&line) } else { bench.run(&line) };
                let verbs = bench.extender.take_verbs();

                let is_allowed = *flag == ALLOW && kind != Use::AlwaysOmits;
                if verbs.contains("bind") || verbs.is_empty() == is_allowed {
                    breaches.push(format!("{line}: called {verbs:?}"));
                } else if kind != Use::Reads && output.contains(WARNING) != verbs.is_empty() {
                    breaches.push(format!("{line}: called {verbs:?}, and the warning disagrees"));
                }
            }
        }
    }

    assert!(breaches.is_empty(), "{} breaches:\n{}", breaches.len(), breaches.join("\n"));
}

#[test]
fn a_live_console_calls_extenders_only_while_it_is_armed() {
    let bench = Bench::start();
    let mut console = bench.live_console();
    console.wait_console();
    console.send("2").wait_text("activeQ").wait_text("1 extender omitted").wait_gone("not synced");

    // Two nodes have four CPUs each, and `web` takes one.
    console.send(":capacity web\r").wait_text("7 more pods");
    assert_eq!(bench.extender.take_verbs(), BTreeSet::new());

    console.escape().send(":arm anyway\r").wait_text("Type schedscope to arm");
    console.send("schedscope\r");
    console.wait_text("ARMED").wait_gone("extender omitted");
    console.send(" ");
    console.wait_until("the extender binds", || bench.extender.take_verbs().contains("bind"));
}

#[test]
fn an_omitted_extender_changes_no_placement_and_makes_it_inconclusive() {
    let bench = Bench::start();
    let pods = |flags: &str, code| {
        let output = bench.command(&format!("run -f cluster.json -o json {flags}")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        serde_json::from_slice::<Value>(&output.stdout).unwrap()["pods"].take()
    };

    assert_eq!(pods("--config config.json --record omitted.rec", 3), pods("", 0));
    assert!(bench.command("replay --check omitted.rec").output().unwrap().status.success());
    for recording in ["called.rec", "omitted.rec"] {
        let output = bench.run(&format!("capacity web --rec {recording}"));
        assert!(output.contains("7 more pods"), "{output}");
    }
}

#[test]
fn a_recorded_decision_has_the_warning_only_if_its_cycle_omitted_the_extender() {
    let bench = Bench::start();
    bench.run("run -f cluster.json --config config.json --record omitted.rec");

    for command in ["explain web --rec", "recording export --markdown", "replay --plain"] {
        for (recording, is_omitted) in [("omitted.rec", true), ("called.rec", false)] {
            let output = bench.run_with(&format!("{command} {recording}"), "show input\n");
            assert_eq!(output.contains(WARNING), is_omitted, "{command} {recording}: {output}");
        }
    }
}

#[test]
fn a_configuration_can_be_changed_unless_its_extenders_are_called() {
    let bench = Bench::start();
    let add_rule = "rule filter Any true\nshow input\n";

    for (flags, input) in
        [("--config config.json", add_rule), ("--record set.rec", "set config config.json\nshow input\n")]
    {
        let output = bench.run_with(&format!("sandbox --plain -f cluster.json {flags}"), input);
        assert!(output.contains("restarted") && output.contains(WARNING), "{output}");
    }
    assert!(bench.run("capacity web --rec set.rec").contains(WARNING));

    let mut without = bench.extender.configuration();
    without["extenders"] = json!([]);
    bench.write("without.json", &without);
    let output = bench
        .run_with("--plain -f cluster.json --config config.json", "set config without.json\nexplain web\n");
    assert!(!output.split_once("restarted").unwrap().1.contains(WARNING), "{output}");

    let output =
        bench.run_failing(&format!("sandbox --plain -f cluster.json --config config.json {ALLOW}"), add_rule);
    assert!(output.contains("cannot be edited while its extenders are called"), "{output}");
}

#[test]
fn the_tls_files_of_an_omitted_extender_need_not_exist() {
    let bench = Bench::start();
    let mut configuration = bench.extender.configuration();
    configuration["extenders"][0]["tlsConfig"] = json!({"caFile": "/nonexistent/ca.crt"});
    bench.write("config.json", &configuration);

    assert!(bench.run("pending -f cluster.json --config config.json").contains(WARNING));
    let output = bench.run_failing("live --plain --config config.json", "arm anyway\n");
    assert!(output.contains("cannot arm: the tlsConfig") && output.contains("ca.crt"), "{output}");
}

#[test]
fn a_pod_that_a_called_extender_rejects_is_not_reported_as_fitting() {
    let bench = Bench::start();
    let rejecting = ExtenderServer::start(|verb, request| match verb {
        "filter" => Some(json!({"FailedAndUnresolvableNodes": {"node-1": "no GPU memory"}})),
        _ => accept_all(verb, request),
    });
    bench.write("rejecting.json", &rejecting.configuration());

    for question in ["pending", "explain web", "fix web"] {
        for (config, code) in [("config.json", 0), ("rejecting.json", 3)] {
            let process = bench
                .command(&format!("{question} -f cluster.json --config {config} {ALLOW}"))
                .spawn()
                .unwrap();
            assert_eq!(process.wait().code(), Some(code));
            assert_eq!(output_of(&process).contains("1 no GPU memory"), code == 3);
        }
    }
}

#[test]
fn an_extender_that_is_found_in_a_dump_is_never_called() {
    let bench = Bench::start();
    bench.run("dump -o dump.json");
    let config_map = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "kube-system", "name": "scheduler"},
        "data": {"config": bench.extender.configuration().to_string()},
    });
    let dump = fs::read_to_string(bench.dir.path().join("dump.json")).unwrap();
    bench.write("dump.json", &format!("{dump}\n{config_map}"));

    let output = bench.run(&format!("run -f dump.json {ALLOW}"));
    assert!(output.contains(WARNING) && output.contains("--allow-extenders has no effect"), "{output}");
    assert_eq!(bench.extender.take_verbs(), BTreeSet::new());
}

#[test]
fn a_rejection_in_the_cluster_is_attributed_to_the_omitted_extender() {
    let bench = Bench::start();
    let mut rejected = pod("web", "1", json!({}));
    let message = "0/1 nodes are available: 1 no GPU memory.";
    let condition =
        json!({"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message});
    rejected["metadata"]["uid"] = "u1".into();
    rejected["status"] = json!({"phase": "Pending", "conditions": [condition]});
    bench.write("dump.json", &format!("{}\n{rejected}", node("node-1")));

    let output = bench.run("explain web -f dump.json --config config.json");
    assert!(
        output.starts_with("INCONCLUSIVE") && output.contains("check the log of the extender"),
        "{output}"
    );
}

#[test]
fn an_omitted_extender_has_no_check_mark_in_its_cycle() {
    let bench = Bench::start();
    let [cluster, config] =
        ["cluster.json", "config.json"].map(|name| bench.dir.path().join(name).display().to_string());
    let mut console = PtyCommand::new(&["-f", &cluster, "--config", &config]).size(160, 60).start();
    console.wait_console();

    console.send("2nn").wait_text("bound to").wait_text("✓ NodeName");
    assert!(!console.text().contains("✓ Extender"), "{}", console.text());
}
