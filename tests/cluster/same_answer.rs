//! A real cluster has one answer, however it is asked. same_answer.sh describes the cluster.

use super::advice::CONTROLLER_MANAGER_FLAGS;
use super::harness::{ControlPlane, Options, controller_manager, kubectl};
use super::serve_process::ServeProcess;
use crate::support::answer::{Answer, console};
use crate::support::process::{Command, program};
use crate::support::pty::PtyCommand;
use crate::support::wait::wait_for;

/// Each node has a pod of the Deployment in the namespace of the same name.
const DRAINS: [(&str, &str); 4] =
    [("healthy", "safe"), ("quota", "degraded"), ("limits", "degraded"), ("webhook", "unsafe")];

fn run_script(cluster: &ControlPlane, script: &str) {
    let output = Command::new("bash")
        .args(["-c", &format!("kubectl() {{ \"$KUBECTL\" \"$@\"; }}\n{script}")])
        .env("KUBECTL", kubectl())
        .env("KUBECONFIG", cluster.kubeconfig())
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
}

fn has_replica_failure(cluster: &ControlPlane, namespace: &str) -> bool {
    let sets = cluster.list("apps/v1", "ReplicaSet", "replicasets", Some(namespace));
    sets.iter().any(|set| set["status"]["conditions"][0]["type"] == "ReplicaFailure")
}

/// Returns the answers of the command line, which are checked against how the cluster was built.
fn expected_answers(cluster: &ControlPlane, live: &[&str]) -> Vec<Answer> {
    let mut cases = vec![("pending".to_owned(), vec!["image-pull", "quota", "too-large"])];
    cases.extend(DRAINS.map(|(node, verdict)| (format!("whatif drain {node}"), vec![verdict])));
    for (namespace, cause) in [("large", "too-large"), ("image", "image-pull")] {
        let pods = cluster.list("v1", "Pod", "pods", Some(namespace));
        let name = pods[0]["metadata"]["name"].as_str().unwrap();
        cases.extend(["explain", "fix"].map(|verb| (format!("{verb} {namespace}/{name}"), vec![cause])));
    }

    let ask = |(question, codes): (String, Vec<&str>)| {
        let answer = Answer::of(&question, live);
        assert_eq!(answer.codes(), codes, "{question}");
        answer
    };
    cases.into_iter().map(ask).collect()
}

fn check_attached_console(cluster: &ControlPlane, answers: &[Answer]) {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("run/console.sock");
    let socket = socket.to_str().unwrap();
    let flags = ["--observe", "--console-socket", socket];
    let served = ServeProcess::spawn(program(), &["serve"], &cluster.kubeconfig(), &flags);
    wait_for("the scheduler is ready", || served.status(cluster, "", "/readyz") == Some(200));

    let mut terminal = PtyCommand::new(&["attach", "--operate", "--socket", socket]).size(240, 50).start();
    terminal.wait_text("in control").wait_text("workloads not read");

    for answer in answers.iter().filter(|it| it.console_command().starts_with("whatif")) {
        terminal.send(format!(":{}\r", answer.console_command()));
        terminal.wait_text("UNKNOWN").wait_text("ResourceQuotas, LimitRanges, webhooks");
        terminal.escape().wait_gone("UNKNOWN");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn every_source_gives_the_same_answer_or_says_what_it_lacks() {
    let cluster = ControlPlane::start(Options::default());
    let kubeconfig = cluster.kubeconfig();
    let live = ["--kubeconfig", kubeconfig.to_str().unwrap()];
    let _controllers =
        Command::new(controller_manager()).args(live).args(CONTROLLER_MANAGER_FLAGS).spawn().unwrap();
    run_script(&cluster, include_str!("same_answer.sh"));
    wait_for("a quota rejects pods", || has_replica_failure(&cluster, "uncreated"));
    let answers = expected_answers(&cluster, &live);

    let directory = tempfile::tempdir().unwrap();
    let [dump, of_dump, of_live] = ["dump.tar.gz", "dump.rec", "live.rec"]
        .map(|name| directory.path().join(name).to_str().unwrap().to_owned());
    assert!(Command::schedscope().args(["dump", "-o", &dump]).args(live).output().unwrap().status.success());
    console(&["-f", &dump, "--record", &of_dump], &[]);
    let live_console = ["live", live[0], live[1]];
    console(&[&live_console[..], &["--record", &of_live]].concat(), &["show pending"]);

    for answer in &answers {
        let command = answer.console_command();
        for (source, output) in [
            ("dump", console(&["-f", &dump], &[command])),
            ("live", console(&live_console, &[command])),
            ("fork", console(&live_console, &["fork", command])),
            ("fork after a rewind", console(&live_console, &["fork", "branch 0", "branch 1", command])),
        ] {
            assert!(
                answer.is_in(&output) && !output.contains("not in the input"),
                "{source}: {command}\n{output}"
            );
        }

        answer.assert_same_or_unknown(&["-f", &dump]);
        for recording in [&of_dump, &of_live] {
            answer.assert_same_or_unknown(&["--rec", recording]);
            let output = console(&["replay", recording], &["goto end", command]);
            assert!(answer.is_in_or_unknown(&output), "{recording}: {command}\n{output}");
        }
    }
    for (node, verdict) in DRAINS {
        assert_eq!(Answer::of(&format!("whatif drain {node}"), &["--rec", &of_dump]).codes(), [verdict]);
    }
    check_attached_console(&cluster, &answers);

    run_script(&cluster, "kubectl drain healthy quota limits webhook");
    for (namespace, verdict) in DRAINS {
        wait_for(&format!("the drain of {namespace} turns out {verdict}"), || {
            let n_pods = cluster.list("v1", "Pod", "pods", Some(namespace)).len();
            if verdict == "safe" {
                n_pods == 2
            } else {
                n_pods == 1 && has_replica_failure(&cluster, namespace)
            }
        });
    }
}
