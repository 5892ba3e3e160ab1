//! Tests the output and exit codes of `audit`.

use schedscope_sandbox::testkit::sandboxes::{node, pod};
use serde_json::{Value, json};

use super::remedies::{edited, run, strings};
use super::{TestDir, text};
use crate::support::answer::console;
use crate::support::process::{Command, program};

/// Returns a dump of `tests/data/audit`.
pub(super) fn dump(name: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/data/audit/{name}.yaml", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

/// Runs a command on a cluster, and returns its JSON.
#[track_caller]
pub(super) fn report(command: &str, cluster: &str) -> Value {
    let done = run(&format!("{command} -o json"), cluster);
    serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
}

/// Returns nodes that each have one pod of a controller of this kind.
fn nodes_with_replicas(names: &[impl AsRef<str>], kind: &str) -> String {
    let owner = format!(
        ", ownerReferences: [{{apiVersion: apps/v1, kind: {kind}, name: web, uid: u, controller: true}}]"
    );
    let with_replica =
        |name| node(name, "8") + &pod(&format!("web-{name}"), "1", &owner, &format!(", nodeName: {name}"));
    names.iter().map(AsRef::as_ref).map(with_replica).collect()
}

/// Returns two nodes, each with one pod of a controller of this kind, and `rest`.
fn cluster(kind: &str, rest: &str) -> TestDir {
    TestDir::with(&[("cluster.yaml", &(nodes_with_replicas(&["a", "b"], kind) + rest))])
}

#[test]
#[ignore = "slow"]
fn audit_completes_on_a_main_thread_as_small_as_that_of_windows() {
    let script = r#"ulimit -s 1024 && exec "$0" audit --sample"#;
    let limited = Command::new("sh").args(["-c", script]).arg(program()).output().unwrap();
    let unlimited = Command::schedscope().args(["audit", "--sample"]).output().unwrap();

    assert!(!unlimited.stdout.is_empty());
    assert_eq!(limited, unlimited);
}

#[test]
fn the_verdict_is_printed_before_the_search_for_removable_nodes() {
    // The search takes several times as long as the checks. It is killed with the process.
    let names: Vec<String> = (0..150).map(|i| format!("n{i}")).collect();
    let manifest = nodes_with_replicas(&names, "ReplicaSet");
    let audit = Command::schedscope()
        .args(["audit", "--max-candidates=150", "-f", "-"])
        .input(manifest)
        .spawn()
        .unwrap();

    audit.wait_for_line("the verdict", |line| line.starts_with("SAFE: "));

    assert!(!audit.stdout().contains("can be removed"), "{}", audit.stdout());
}

#[test]
fn the_exit_code_is_that_of_the_worst_check() {
    for (kind, code, verdict) in
        [("ReplicaSet", 0, "SAFE: "), ("StatefulSet", 1, "DEGRADED: "), ("Database", 3, "UNKNOWN: ")]
    {
        let done = cluster(kind, "").run(&["audit", "-f", "cluster.yaml"]);
        assert!(done.code == code && done.stdout.starts_with(verdict), "{kind}: {}", done.stdout);
    }
}

#[test]
#[ignore = "slow"]
fn the_command_of_each_finding_shows_its_workload_with_the_same_verdict() {
    let backlog: String = (0..40).map(|n| pod(&format!("batch-{n}"), "100m", "", "")).collect();
    let dir = cluster("ReplicaSet", &backlog);
    let json = |line: &str| -> Value {
        let arguments: Vec<&str> = line.split(' ').skip(1).chain(["-o", "json"]).collect();
        serde_json::from_str(&dir.run(&arguments).stdout).unwrap()
    };
    for source in ["--sample", "-f cluster.yaml"] {
        let report = json(&format!("schedscope audit {source}"));
        assert_ne!(report["findings"], json!([]));
        for finding in report["findings"].as_array().unwrap() {
            let example = &finding["workloads"][0];
            let single = json(example["command"].as_str().unwrap());
            let is_named = |check: &&Value| {
                ["kind", "target"].iter().all(|key| check[key] == example["disruptions"][0][key])
            };
            let check = report["checks"].as_array().unwrap().iter().find(is_named).unwrap();
            assert_eq!(single["verdict"], check["verdict"], "{example}");
            let mut pods = single["pods"].as_array().unwrap().iter();
            assert!(
                example["workload"].is_null() || pods.any(|it| it["workload"] == example["workload"]),
                "{example}"
            );
        }
    }
}

/// Returns the workloads of all findings, by rank.
fn ranking(audit: &Value) -> Vec<&str> {
    audit["findings"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|it| strings(&it["workloads"], "workload"))
        .collect()
}

fn without(kind: &str, cluster: &str) -> String {
    edited(cluster, kind, |it| _ = it.take())
}

fn with_pods(prefix: &str, cluster: &str, edit: impl Fn(&mut Value)) -> String {
    edited(cluster, "Pod", |pod| {
        if text(&pod["metadata"]["name"]).starts_with(prefix) {
            edit(pod);
        }
    })
}

fn with_service(app: &str, cluster: &str) -> String {
    let metadata = json!({"namespace": "lab", "name": app});
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"selector": {"app": app}}});
    format!("{cluster}\n---\n{service}")
}

#[test]
#[ignore = "slow"]
fn findings_are_ranked_by_what_depends_on_the_workload_and_the_first_line_names_the_worst() {
    let cluster = dump("audit-ranks-dns-last");
    let audit = report("audit", &cluster);
    assert_eq!(ranking(&audit), ["deploy/coredns", "deploy/cleanup-tool", "deploy/report-tool", "pod/debug"]);
    assert!(text(&audit["summary"]).contains("deploy/coredns in kube-system is down"), "{audit:#}");

    let with_priority = with_pods("report-tool", &cluster, |pod| pod["spec"]["priority"] = 100.into());
    for cluster in [with_service("report-tool", &cluster), with_priority] {
        assert_eq!(ranking(&report("audit", &cluster))[1], "deploy/report-tool");
    }
}

#[test]
#[ignore = "slow"]
fn workloads_count_together_only_if_they_can_stand_in_for_each_other() {
    let both = dump("members-under-one-budget");
    let only_service = without("PodDisruptionBudget", &both);
    let other_image = with_pods("mon-a", &both, |pod| pod["spec"]["containers"][0]["image"] = "proxy".into());
    let other_sidecar = with_pods("mon-a", &both, |pod| {
        pod["spec"]["containers"].as_array_mut().unwrap().push(json!({"name": "mail", "image": "mail"}))
    });
    let other_role =
        with_pods("mon-a", &both, |pod| pod["metadata"]["labels"]["component"] = "primary".into());

    for (cluster, unit, n_left) in [
        (&both, "pdb/mon", 2),
        (&without("Service", &both), "pdb/mon", 2),
        (&with_service("mon-a", &both), "pdb/mon", 2),
        (&only_service, "svc/mon", 2),
        (&with_service("mon-a", &only_service), "deploy/mon-a", 0),
        (&without("Service", &only_service), "deploy/mon-a", 0),
        (&other_image, "deploy/mon-a", 0),
        (&other_role, "deploy/mon-a", 0),
        (&other_sidecar, "deploy/mon-a", 0),
        (&both.replace("mon-", "shard-"), "deploy/shard-a", 0),
    ] {
        let drain = report("whatif drain n1", cluster);
        assert_eq!(strings(&drain["workloads"], "workload"), [unit]);
        assert_eq!(drain["workloads"][0]["after"], n_left);
        assert_eq!(drain["verdict"], if n_left == 0 { "unsafe" } else { "degraded" });
    }

    assert_eq!(ranking(&report("audit", &both)), ["pdb/mon"]);
    assert_eq!(report("whatif down n1 n2", &both)["workloads"][0]["losesMajority"], true);
}

#[test]
#[ignore = "slow"]
fn the_preemption_of_a_placeholder_is_no_harm_but_that_of_real_work_is() {
    let cluster = dump("placeholder-preemption-is-no-harm");
    assert_eq!(strings(&report("whatif drain n1", &cluster)["pods"], "outcome"), ["yields", "moved"]);
    assert_eq!(report("audit", &cluster)["verdict"], "safe");

    let batch = cluster.replace("placeholder", "batch").replace("pause", "encoder");
    for cluster in [batch, with_service("placeholder", &cluster)] {
        assert_eq!(report("whatif drain n1", &cluster)["verdict"], "unsafe");
    }
}

#[test]
fn a_pod_that_each_node_has_for_itself_is_no_outage() {
    let guard = |node| pod(&format!("guard-{node}"), "1", "", &format!(", nodeName: {node}"));
    for (guards, verdict) in [(guard("a") + &guard("b"), "safe"), (guard("a"), "unsafe")] {
        assert_eq!(
            cluster("ReplicaSet", &guards).json_of(&["audit", "-f", "cluster.yaml"])["verdict"],
            verdict
        );
    }
}

#[test]
fn only_the_selected_namespaces_count() {
    let cluster = dump("audit-ranks-dns-last");

    let audit = report("audit -n kube-system", &cluster);
    assert_eq!((text(&audit["verdict"]), ranking(&audit)), ("downtime", vec!["deploy/coredns"]));
    assert_eq!(ranking(&report("audit -n kube-system,lab", &cluster)).len(), 4);

    let misspelled = run("audit -n kube-sytem", &cluster);
    assert!(misspelled.code == 2 && misspelled.stderr.contains("kube-sytem"), "{misspelled:?}");
}

#[test]
#[ignore = "slow"]
fn accepted_findings_do_not_fail_an_audit_and_entries_that_match_nothing_are_reported() {
    let dir = TestDir::with(&[("cluster.yaml", &dump("audit-ranks-dns-last"))]);
    let lab = "- {namespace: lab, reason: tools}\n";
    let dns =
        |cause| format!("{lab}- {{namespace: kube-system, workload: deploy/coredns, cause: {cause}}}\n");

    for (accepted, code, phrase) in [
        ("# None yet\n".to_owned(), 1, "3 findings"),
        (lab.to_owned(), 1, "DOWNTIME: deploy/coredns"),
        (dns("colocated"), 0, "2 accepted findings and no other"),
        (dns("single-replica"), 1, "workload: deploy/coredns, cause: single-replica"),
        ("- {namespace: lab, wrokload: pod/debug}".to_owned(), 2, "wrokload"),
        ("- {reason: all}".to_owned(), 2, "accepted.yaml: entry 1 has no namespace"),
    ] {
        dir.write("accepted.yaml", &accepted);
        let done = dir.run(&["audit", "-f", "cluster.yaml", "--accept", "accepted.yaml"]);
        assert!(
            done.code == code && [&done.stdout, &done.stderr].iter().any(|it| it.contains(phrase)),
            "{accepted}: {done:?}"
        );
    }
}

#[test]
fn the_console_selects_namespaces_and_accepts_findings() {
    let accepted = "- {cause: single-replica}\n- {namespace: lab, workload: deploy/gone}";
    let dir = TestDir::with(&[("cluster.yaml", &dump("audit-ranks-dns-last")), ("accepted.yaml", accepted)]);
    let [cluster, accepted] =
        ["cluster.yaml", "accepted.yaml"].map(|it| dir.path().join(it).display().to_string());

    let output = console(&["-f", &cluster], &[&format!("whatif audit -n lab --accept {accepted}")]);
    assert!(output.contains("UNSAFE: pod/debug in lab") && output.contains("deploy/gone"), "{output}");
    assert!(!output.contains("coredns") && !output.contains("-tool"), "{output}");
}

#[test]
fn a_cause_with_counts_names_the_disruption_that_it_is_from() {
    let audit = run("audit", &dump("unrelated-harm-makes-block-certain"));
    assert!(audit.stdout.contains("If n1 fails: A pod stays Pending"), "{audit:?}");
}

/// Returns the nodes `a`, `b` and `c`, and a StatefulSet with a pod on each of `members`.
fn ensemble(members: [&str; 3]) -> String {
    let owner =
        ", ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: zk, uid: u, controller: true}]";
    let pods = members
        .iter()
        .zip(0..)
        .map(|(node, n)| pod(&format!("zk-{n}"), "1", owner, &format!(", nodeName: {node}")));
    ["a", "b", "c"].map(|name| node(name, "8")).into_iter().chain(pods).collect()
}

#[test]
fn a_new_risk_to_a_quorum_is_neither_advised_nor_covered_by_an_earlier_acceptance() {
    let spread = ensemble(["a", "b", "c"]);
    assert_eq!(report("audit", &spread)["removal"]["order"], json!([]));

    for (cluster, code) in [(spread, 0), (ensemble(["a", "a", "c"]), 1)] {
        let dir = TestDir::with(&[("cluster.yaml", &cluster), ("accepted.yaml", "- {harm: degraded}")]);
        assert_eq!(dir.run(&["audit", "-f", "cluster.yaml", "--accept", "accepted.yaml"]).code, code);
    }
}
