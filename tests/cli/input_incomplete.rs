//! Tests the warnings about incomplete input and the cluster's own verdict in every command and format.

use schedscope_analysis::warnings::WarningCode;
use serde_json::{Value, json};
use strum::VariantNames as _;

use super::{FITS, NODE, TestDir};
use crate::support::process::{Command, program};

const WITHOUT_CLAIMS: &str = include_str!("../data/input/readme-dump-lacks-volumes/cluster.yaml");
const PENDING_WITHOUT_CLAIMS: &str = include_str!("../data/input/readme-dump-lacks-volumes/pending.yaml");
const ONE_NAMESPACE: &str = include_str!("../data/input/recorded-verdict-ignored/cluster.yaml");
const WEB: &str = "web-6d5f8c7b9-aaaaa";

fn document(dir: &TestDir, args: &[&str]) -> (i32, Value) {
    let done = dir.run(&[args, &["-f", "dump.yaml", "-o", "json"]].concat());
    (done.code, serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}")))
}

#[test]
fn drain_is_inconclusive_if_a_running_pod_uses_a_claim_that_is_not_in_the_dump() {
    let dir = TestDir::with(&[("dump.yaml", WITHOUT_CLAIMS)]);
    let message = "The input is incomplete: it has no PersistentVolumeClaims, but the running Pod shop/db-0 uses \
                   data-db-0. This affects volume binding: shop/db-0 may fit in the cluster.";
    let remedy = "Create a complete dump with \"schedscope dump -o cluster.tar.gz\", or add the output of: \
                  kubectl get persistentvolumeclaims,persistentvolumes,storageclasses,csinodes -A -o yaml";
    let text = dir.run(&["whatif", "drain", "n1", "-f", "dump.yaml"]);
    assert_eq!(text.code, 3);
    assert!(text.stderr.contains(&format!("\nwarning: {message}\n  {remedy}\n")), "{text:?}");
    assert!(text.stdout.starts_with("UNKNOWN: PersistentVolumeClaims missing. "), "{text:?}");
    assert!(text.stdout.contains("PersistentVolumeClaim data-db-0 is not in the input.\n"), "{text:?}");

    let markdown = dir.run(&["whatif", "drain", "n1", "-f", "dump.yaml", "-o", "markdown"]);
    assert_eq!(markdown.code, 3);
    assert!(markdown.stdout.contains(&format!("> **Warning:** {message}\n\n- {remedy}\n")), "{markdown:?}");

    let (code, report) = document(&dir, &["whatif", "drain", "n1"]);
    assert_eq!((code, &report["inconclusive"]), (3, &json!(true)));
    assert_eq!(
        report["warnings"][0],
        json!({"code": "kind-missing", "severity": "inconclusive", "kinds": ["PersistentVolumeClaim"],
            "pods": ["shop/db-0"], "message": message, "remedy": remedy})
    );
}

#[test]
fn no_command_states_that_a_claim_does_not_exist_if_the_dump_has_no_claims() {
    let dir = TestDir::with(&[("dump.yaml", PENDING_WITHOUT_CLAIMS)]);
    for command in [
        &["run"] as &[&str],
        &["explain", "db-0"],
        &["fix", "db-0"],
        &["capacity", "db-0"],
        &["compare", "--configs", "default"],
    ] {
        let text = dir.run(&[command, &["-f", "dump.yaml"]].concat());
        let (code, report) = document(&dir, command);
        assert_eq!((text.code, code), (3, 3), "{text:?}");
        assert_eq!(report["warnings"][0]["kinds"], json!(["PersistentVolumeClaim"]), "{command:?}");
        assert!(!format!("{}{report}", text.stdout).contains("not found"), "{text:?}\n{report}");
    }
}

#[test]
fn claim_does_not_exist_if_claims_are_listed() {
    let listed = format!(
        "{PENDING_WITHOUT_CLAIMS}---\n{{apiVersion: v1, kind: PersistentVolumeClaimList, items: []}}\n"
    );
    let (code, report) = document(&TestDir::with(&[("dump.yaml", &listed)]), &["explain", "db-0"]);
    assert_eq!((code, &report["warnings"]), (1, &json!([])));
    assert_eq!(report["reasons"][0]["reason"], "persistentvolumeclaim \"data-db-0\" not found");
}

#[test]
fn disagreement_with_the_cluster_comes_first_and_is_inconclusive() {
    let dir = TestDir::with(&[("dump.yaml", ONE_NAMESPACE)]);
    for command in [&["run"] as &[&str], &["explain", WEB], &["fix", WEB]] {
        let done = dir.run(&[command, &["-f", "dump.yaml"]].concat());
        assert_eq!(done.code, 3, "{done:?}");
        assert_eq!(
            done.stdout.lines().take(2).collect::<Vec<_>>(),
            [
                "INCONCLUSIVE: the cluster's scheduler disagrees. The result below may not hold in the cluster.",
                "Cluster's message for shop/web-6d5f8c7b9-aaaaa (disagrees): 0/2 nodes are available: 2 Insufficient cpu."
            ]
        );
        let warning = "warning: The cluster's scheduler rejected shop/web-6d5f8c7b9-aaaaa, but the simulation finds a \
                       node. Likely reason: the input lacks pods of other namespaces (it has no running Pods).\n";
        assert!(done.stderr.contains(warning), "{done:?}");
        assert!(!done.stdout.contains("No fix is needed"), "{done:?}");
    }
}

#[test]
fn explain_json_with_warnings_matches_the_published_schema() {
    let schema: Value = serde_json::from_str(include_str!("../../docs/explain.schema.json")).unwrap();
    let variants = schema["$defs"]["WarningCode"]["oneOf"].as_array().unwrap();
    let codes: Vec<_> = variants.iter().map(|variant| &variant["const"]).collect();
    assert_eq!(codes, WarningCode::VARIANTS);
    for code in WarningCode::VARIANTS {
        assert!(include_str!("../../docs/reference/input.md").contains(&format!("| `{code}` |")), "{code}");
    }
    let (_, report) = document(&TestDir::with(&[("dump.yaml", ONE_NAMESPACE)]), &["explain", WEB]);
    assert_eq!(report["clusterVerdicts"][0]["agreement"], "disagrees");
    jsonschema::validator_for(&schema).unwrap().validate(&report).unwrap();
}

#[test]
fn pod_of_another_scheduler_is_inconclusive_in_every_command() {
    let pod = FITS.replace("spec: {", "spec: {schedulerName: volcano, ");
    let dir = TestDir::with(&[("dump.yaml", &format!("{NODE}---\n{pod}"))]);
    for command in [
        &["run"] as &[&str],
        &["explain", "web"],
        &["fix", "web"],
        &["capacity", "web"],
        &["compare", "--configs", "default"],
    ] {
        let (code, report) = document(&dir, command);
        assert_eq!(
            (code, &report["warnings"][0]["code"]),
            (3, &json!("scheduler-not-evaluated")),
            "{command:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn handwritten_clusters_and_the_sample_have_no_warnings() {
    let running = FITS.replace("web", "old").replace("spec: {", "spec: {nodeName: n1, ");
    let dir = TestDir::with(&[("dump.yaml", &format!("{NODE}---\n{running}---\n{FITS}"))]);
    for command in
        [&["run"] as &[&str], &["explain", "web"], &["capacity", "web"], &["whatif", "drain", "n1"]]
    {
        assert_eq!(document(&dir, command).1["warnings"], json!([]), "{command:?}");
    }
    for command in [&["run"] as &[&str], &["explain", "web-5"], &["whatif", "drain", "a-1"]] {
        assert_eq!(dir.json_of(&[command, &["--sample"]].concat())["warnings"], json!([]), "{command:?}");
    }
}

#[test]
fn missing_services_are_noted_for_the_choice_of_a_node_but_not_for_whether_a_pod_fits() {
    let node = |name| {
        NODE.replace("n1", name).replace("status: {", "status: {nodeInfo: {kubeletVersion: v1.36.3}, ")
    };
    let owner = "{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: u, controller: true}";
    let pod =
        FITS.replace("name: web,", &format!("name: web, labels: {{app: web}}, ownerReferences: [{owner}],"));
    let dir = TestDir::with(&[("c.yaml", &[node("n1"), node("n2"), pod].join("---\n"))]);
    for (command, has_note) in
        [(&["explain", "web"][..], true), (&["fix", "web"], false), (&["pending"], false)]
    {
        let done = dir.run(&[command, &["-f", "c.yaml"]].concat());
        assert_eq!(done.stderr.contains("Services are not in the input"), has_note, "{done:?}");
    }
    for flags in [&[][..], &["-v"]] {
        let done =
            dir.run(&[&["whatif", "scale", "rs/web", "2", "-n", "shop", "-f", "c.yaml"], flags].concat());
        assert_eq!(done.stderr.contains("Services are not in the input"), !flags.is_empty(), "{done:?}");
    }
}

#[test]
fn a_terminal_shows_the_verdict_before_the_caveats() {
    let dir = TestDir::with(&[("dump.yaml", WITHOUT_CLAIMS)]);
    let mut shell = Command::new("sh");
    shell.args(["-c", "\"$0\" whatif drain n1 -f dump.yaml 2>&1"]).arg(program()).current_dir(dir.path());
    let output = String::from_utf8(shell.output().unwrap().stdout).unwrap();
    let row = |start| output.lines().position(|line| line.starts_with(start));
    assert_eq!(row("UNKNOWN: "), Some(1), "{output}");
    assert!(row("warning: ") > row("Source: "), "{output}");
}
