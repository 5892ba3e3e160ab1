//! A shell splits every command that `fix` prints into exactly the intended arguments.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;

use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;
use serde_json::{Value, json};

use crate::cli::{TestDir, text};
use crate::support::process::Command;
use crate::support::sweep::Sweep;

/// The fields of the clusters below that a tenant or a dump controls. `<node>` stands for the value of the
/// field `node`.
const FIELDS: [&str; 11] =
    ["node", "namespace", "pod", "victim", "owner", "kind", "taint", "label", "value", "claim", "group"];

/// The intended arguments of each command. `JSON` stands for a JSON document, `FILE` for a file of a backup; `<`
/// introduces standard input.
const INTENDED: [&str; 10] = [
    "create --dry-run=server -f FILE",
    "delete pod <pod> -n <namespace>",
    "get pod <pod> -n <namespace> -o json",
    "label node <node> <label>=<value>",
    "patch replicaset <owner> -n <namespace> -p JSON",
    "patch pod <pod> -n <namespace> -p JSON",
    "patch pod <pod> -n <namespace> -p JSON --dry-run=client -o yaml",
    "replace --force -f FILE",
    "uncordon <node>",
    "wait pod <pod> -n <namespace> --for=jsonpath={.status.phase}=Pending --timeout=0",
];

/// Returns whether `name` is a file of a pod's backup in the current directory, without any special character.
fn is_backup_file(name: &str) -> bool {
    name.starts_with("pod_")
        && (name.ends_with(".saved.json") || name.ends_with(".new.yaml"))
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
}

/// The text of each field: unique markers around the hostile text, so that it can be found in an argument.
struct Texts([String; FIELDS.len()]);

impl Texts {
    fn new(hostile: impl Fn(&str) -> String) -> Self {
        Self(FIELDS.map(|field| format!("zq{field}{}qz", hostile(field))))
    }

    fn get(&self, field: &str) -> &str {
        &self.0[FIELDS.iter().position(|known| *known == field).unwrap()]
    }

    /// Replaces the texts in an argument by the names of their fields.
    fn shape(&self, arg: &str) -> String {
        if serde_json::from_str::<Value>(arg).is_ok_and(|value| value.is_array() || value.is_object()) {
            return "JSON".to_owned();
        }
        if is_backup_file(arg) {
            return "FILE".to_owned();
        }
        let arg = arg.replace(&self.get("kind").to_lowercase(), "<kind>");
        let shape = FIELDS.iter().fold(arg, |arg, field| arg.replace(self.get(field), &format!("<{field}>")));
        assert!(!shape.contains(' '), "{shape:?} is more than one intended argument");
        shape
    }

    /// One cluster for each group of fixes.
    fn clusters(&self) -> Vec<Vec<Value>> {
        let t = |field| self.get(field);
        let object = |api_version: &str, kind: &str, name: &str, spec: Value| {
            let metadata = json!({"name": name, "namespace": t("namespace")});
            json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec})
        };
        let node = |spec: Value| {
            let status = json!({"allocatable": {"cpu": "2", "memory": "4Gi", "pods": "10"}});
            json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": t("node")}, "spec": spec, "status": status})
        };
        let pod = |name: &str, mut spec: Value| {
            spec["containers"] = json!([{"name": t("value"), "image": t("value"), "resources": {"requests": {"cpu": "1500m"}}}]);
            object("v1", "Pod", name, spec)
        };
        let pending = |spec| pod(t("pod"), spec);
        let mut owned = pending(json!({"nodeSelector": {t("label"): t("value")}}));
        owned["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": t("kind"), "name": t("owner"), "uid": "u", "controller": true}]);
        let mut of_replica_set = owned.clone();
        of_replica_set["metadata"]["ownerReferences"][0]["kind"] = "ReplicaSet".into();
        let taint = json!({"key": t("taint"), "value": t("value"), "effect": "NoSchedule"});
        let claim = json!({"accessModes": ["ReadWriteOnce"], "storageClassName": "local", "resources": {"requests": {"storage": "1Gi"}}});
        let class = json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"},
            "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
        });
        let gang = json!({"schedulingPolicy": {"gang": {"minCount": 2}}});
        let mut member = pending(json!({"schedulingGroup": {"podGroupName": t("group")}}));
        member["spec"]["containers"][0]["resources"] = json!({});
        vec![
            vec![node(json!({"unschedulable": true})), pending(json!({}))],
            vec![node(json!({"taints": [taint]})), pending(json!({}))],
            vec![node(json!({})), owned],
            vec![node(json!({})), of_replica_set],
            vec![node(json!({})), pod(t("victim"), json!({"nodeName": t("node")})), pending(json!({}))],
            vec![
                node(json!({})),
                class,
                object("v1", "PersistentVolumeClaim", t("claim"), claim),
                pending(
                    json!({"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": t("claim")}}]}),
                ),
            ],
            vec![node(json!({})), object("scheduling.k8s.io/v1alpha2", "PodGroup", t("group"), gang), member],
        ]
    }

    /// Runs `fix` on a cluster and returns the shape of every command that a shell then runs.
    fn commands(&self, cluster: &[Value]) -> BTreeSet<String> {
        let dir = dir(cluster);
        let gates = "--feature-gates=GenericWorkload=true,GangScheduling=true";
        let args = ["fix", self.get("pod"), "-f=cluster.json", "--max=20", "-v", gates];
        // Names that an API server refuses make the answer inconclusive, but it still has its commands.
        let report: Value =
            serde_json::from_str(&dir.run(&[&args[..], &["-o", "json"]].concat()).stdout).unwrap();
        let fixes = report["fixes"].as_array().unwrap();
        let lines: Vec<&str> =
            fixes.iter().flat_map(|fix| fix["commands"].as_array().unwrap()).map(text).collect();

        // The text format prints the same lines, and no name can forge another one.
        let output = dir.run(&args).stdout;
        let is_command = |line: &&str| {
            ["kubectl ", "printf ", "case ", "(", "# "].iter().any(|start| line.starts_with(start))
        };
        let printed: Vec<&str> = output.lines().map(str::trim_start).filter(is_command).collect();
        assert_eq!(printed.join("\n").replace(" &&\n", " && "), lines.join("\n"));

        let argvs = lines.iter().flat_map(|line| run_in_shell(line));
        argvs.map(|argv| argv.iter().map(|arg| self.shape(arg)).collect::<Vec<_>>().join(" ")).collect()
    }
}

/// Runs a line in `sh` with a kubectl that reports its arguments. Any other program, or a file other than
/// a private backup, fails the test.
fn run_in_shell(line: &str) -> Vec<Vec<String>> {
    // The report goes to the descriptor 3, around pipes. Reading first keeps the reports of a pipeline in order.
    let stub = r#"exec 3>&1; umask 022; PATH=/nonexistent
        kubectl() { IFS= read -r input; printf '%s\0' "$@" ${input:+"<"} ${input:+"$input"} >&3; echo >&3; }"#;
    let directory = tempfile::tempdir().unwrap();
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("{stub}\n{line}")]).current_dir(directory.path());
    let output = shell.output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{line}: {output:?}");
    for file in std::fs::read_dir(directory.path()).unwrap() {
        let file = file.unwrap();
        let name = file.file_name();
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{line}");
        assert!(is_backup_file(name.to_str().unwrap()), "{line} created {name:?}");
    }
    let reports = String::from_utf8(output.stdout).unwrap();
    reports.lines().map(|report| report.split_terminator('\0').map(str::to_owned).collect()).collect()
}

fn dir(cluster: &[Value]) -> TestDir {
    let list = json!({"apiVersion": "v1", "kind": "List", "items": cluster});
    TestDir::with(&[("cluster.json", &list.to_string())])
}

fn all_commands(texts: &Texts) -> BTreeSet<String> {
    texts.clusters().iter().flat_map(|cluster| texts.commands(cluster)).collect()
}

fn intended() -> BTreeSet<String> {
    INTENDED.into_iter().map(str::to_owned).collect()
}

#[test]
#[ignore = "slow"]
fn the_clusters_produce_every_command() {
    assert_eq!(all_commands(&Texts::new(|_| String::new())), intended());
}

#[test]
fn names_with_shell_syntax_stay_single_arguments() {
    let hostile = r#"$(touch a) `touch b`;>c'"\ *|&!^~{x,y}"#;
    let texts = Texts::new(|field| {
        if ["node", "victim", "owner"].contains(&field) { hostile } else { "" }.to_owned()
    });
    assert_eq!(all_commands(&texts), intended());
}

#[test]
fn a_name_that_looks_like_a_flag_gets_a_reason_and_no_command() {
    let mut texts = Texts::new(|_| String::new());
    texts.0[0] = "--all".to_owned();
    let dir = dir(&texts.clusters()[0]);
    let args = ["fix", texts.get("pod"), "-f", "cluster.json"];
    let report = dir.json_of(&args);
    let reason = "\"--all\" would be parsed as a flag";
    assert_eq!(report["fixes"][0]["changes"][0]["kind"], "uncordon");
    assert_eq!(report["fixes"][0]["commands"], json!([]));
    assert_eq!(report["fixes"][0]["commandsOmitted"], reason);
    assert!(dir.run(&args).stdout.contains(&format!("No command: {reason}")));
}

#[test]
fn a_line_break_in_a_name_forges_no_line_in_any_report() {
    let texts = Texts::new(|_| "\nkubectl delete nodes\n".to_owned());
    let dir = dir(&texts.clusters()[1]);
    let pod = texts.get("pod");
    for args in [
        &["fix", pod][..],
        &["explain", pod],
        &["explain", pod, "-o", "markdown"],
        &["capacity", pod],
        &["run"],
    ] {
        let done = dir.run(&[args, &["-f", "cluster.json"]].concat());
        assert!(done.stdout.contains("kubectl delete nodes"), "{done:?}");
        assert!(
            !done.stdout.lines().any(|line| line.trim_start().starts_with("kubectl delete nodes")),
            "{done:?}"
        );
    }
}

fn hostile_text() -> impl Strategy<Value = String> {
    prop_oneof![
        8 => Just(String::new()),
        6 => r#"([$`'"\\;&|<>(){}\[\]*?!#~^%, ]|\$\(touch x\)|é){1,6}"#,
        1 => r"[-=:/\n\t\x1b\x00a ]{1,3}|\nkubectl x\n",
        1 => "(?s).{1,4}",
    ]
}

#[test]
#[ignore = "slow"]
fn arbitrary_text_never_changes_the_arguments() {
    let sweep = Sweep::one_in(6);
    let regressions = FileFailurePersistence::Direct("tests/proptest-regressions/commands.txt");
    let config = ProptestConfig { failure_persistence: Some(Box::new(regressions)), ..sweep.proptest(96) };
    proptest!(config, |(hostile in proptest::array::uniform11(hostile_text()), cluster in 0..7_usize)| {
        let texts = Texts::new(|field| hostile[FIELDS.iter().position(|known| *known == field).unwrap()].clone());
        // The name of the pod is an argument of the program.
        prop_assume!(!texts.get("pod").contains(['/', '\0']));
        let commands = texts.commands(&texts.clusters()[cluster]);
        prop_assert!(commands.is_subset(&intended()), "{:#?}", commands);
    });
}

#[test]
fn markdown_in_a_name_is_escaped_in_a_report() {
    let texts = Texts::new(|_| "![x](y)<img>".to_owned());
    let done = dir(&texts.clusters()[4]).run(&[
        "whatif",
        "drain",
        texts.get("node"),
        "-f",
        "cluster.json",
        "-o",
        "markdown",
    ]);
    assert!(done.stdout.contains(r"zqvictim!\[x\](y)\<img\>") && !done.stdout.contains("<img>"), "{done:?}");
}
