//! `pending` lists the Pending pods by workload, and `explain` shows the same causes.

use serde_json::{Value, json};

use super::{DOES_NOT_FIT, FITS, NODE, RunOutput, TestDir, shop};

const MULTI_ATTACH: &str = include_str!("../data/advice/multi-attach-unmentioned/cluster.yaml");
const VOLUME_IN_USE: &str = "on n2, but the ReadWriteOnce volume of claim data is in use on n1 by the old pod \
                             blog-6d5f8c7b9-aaaaa, which the rolling update keeps until this pod is ready";

fn run(cluster: &str, args: &[&str]) -> RunOutput {
    TestDir::with(&[("cluster.yaml", cluster)]).run(&[args, &["-f", "cluster.yaml"]].concat())
}

#[test]
fn table_has_the_cause_and_a_next_command_that_shows_it() {
    let done = run(MULTI_ATTACH, &["pending"]);
    let expected = format!(
        "NAMESPACE  WORKLOAD     PENDING  AGE  CAUSE\n\
         shop       deploy/blog  1 of 2   -    Scheduled on n2, but the ReadWriteOnce volume of claim data is in use \
         on n1 by the old pod blog-6d5f8c7b9-aaaaa, which the rolling update keeps until this pod is ready\n\n{}\n\
         Next: schedscope explain pod/blog-7c9b4d6f8-bbbbb -n shop -f cluster.yaml\n",
        super::SOURCE
    );
    assert_eq!((done.code, done.stdout), (1, expected));
    let done = run(MULTI_ATTACH, &["explain", "pod/blog-7c9b4d6f8-bbbbb", "-n", "shop"]);
    let headline = format!("Pod shop/blog-7c9b4d6f8-bbbbb is Pending: scheduled {VOLUME_IN_USE}.");
    assert_eq!((done.code, done.stdout.lines().next()), (1, Some(&*headline)));
}

#[test]
fn wide_table_adds_the_code_the_pods_and_their_nodes() {
    let table = run(MULTI_ATTACH, &["pending", "-o", "wide"]).stdout;
    let start = "NAMESPACE  WORKLOAD     PENDING  AGE  CODE           NAMES                 NODES  CAUSE\n\
                 shop       deploy/blog  1 of 2   -    volume-in-use  blog-7c9b4d6f8-bbbbb  n2     Scheduled";
    assert!(table.starts_with(&format!("{start} {VOLUME_IN_USE}\n")), "{table}");
}

#[test]
fn many_pods_that_fit_are_one_line_except_in_the_wide_table() {
    let pods: Vec<String> = (0..4).map(|n| FITS.replace("name: web", &format!("name: web-{n}"))).collect();
    let cluster = [NODE, DOES_NOT_FIT, &pods.join("---\n")].join("---\n");
    let table = run(&cluster, &["pending"]).stdout;
    let lines: Vec<&str> = table.lines().collect();
    assert!(lines[1].contains("pod/huge"), "{table}");
    assert_eq!(
        lines[2..4],
        ["", "4 pods of 4 workloads fit, and are not scheduled yet (-o wide lists them)."]
    );
    assert_eq!(run(&cluster, &["pending", "-o", "wide"]).stdout.matches("Fits, and is not").count(), 4);
}

#[test]
fn output_for_scripts_has_only_rows_and_the_source_goes_to_standard_error() {
    let cluster = [NODE, FITS, DOES_NOT_FIT].join("---\n");
    assert_eq!(run(&cluster, &["pending", "-o", "name"]).stdout, "pod/huge\npod/web\n");
    for command in ["pending", "run"] {
        let done = run(&cluster, &[command, "--no-headers"]);
        assert_eq!(done.stdout.lines().map(|row| row.starts_with("shop")).collect::<Vec<_>>(), [true; 2]);
        assert!(done.code == 1 && done.stderr.contains(super::SOURCE), "{done:?}");
    }
    assert_eq!(run(NODE, &["pending", "--no-headers"]).stdout, "");
}

#[test]
fn exit_code_is_0_unless_a_pod_stays_pending() {
    let (fits, stuck) = ([NODE, FITS].join("---\n"), [NODE, FITS, DOES_NOT_FIT].join("---\n"));
    for (cluster, args, code) in [
        (NODE, &[][..], 0),
        (&fits, &["-A"], 0),
        (&stuck, &["-n", "shop"], 1),
        (&stuck, &["-l", "app=web"], 0),
        (&stuck, &["-l", "a b"], 2),
        (&stuck, &["-n", "shpo"], 2),
        (&stuck, &["--watch"], 2),
    ] {
        let done = run(cluster, &[&["pending"], args].concat());
        assert_eq!(done.code, code, "{args:?}: {done:?}");
    }
    assert_eq!(run(NODE, &["pending"]).stdout, format!("No Pending pods.\n\n{}\n", super::SOURCE));
}

#[test]
fn json_and_yaml_are_the_same_document_and_match_the_schema() {
    let schema: Value = serde_json::from_str(include_str!("../../docs/pending.schema.json")).unwrap();
    let validator = jsonschema::validator_for(&schema).unwrap();
    for cluster in [MULTI_ATTACH, &shop(), NODE] {
        let document: Value = serde_json::from_str(&run(cluster, &["pending", "-o", "json"]).stdout).unwrap();
        assert_eq!(validator.iter_errors(&document).map(|it| it.to_string()).collect::<Vec<_>>(), [""; 0]);
        let yaml: Value = serde_saphyr::from_str(&run(cluster, &["pending", "-o", "yaml"]).stdout).unwrap();
        assert_eq!(yaml, document);
    }
}

#[test]
fn pods_that_a_quota_rejects_are_listed_and_explained() {
    let manifests = "
{apiVersion: v1, kind: ResourceQuota, metadata: {name: small}, spec: {hard: {pods: '1'}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 3, selector: {matchLabels: {app: web}},
 template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: i}]}}}}
";
    let cluster = [NODE, manifests].join("---");
    let message =
        "Pods cannot be created: exceeded quota: small, requested: pods=1, used: pods=1, limited: pods=1";
    let document: Value = serde_json::from_str(&run(&cluster, &["pending", "-o", "json"]).stdout).unwrap();
    let group = &document["groups"][0];
    assert_eq!(
        json!([group["count"], group["total"], group["cause"]]),
        json!([2, 3, {"code": "quota", "message": message}])
    );
    let done = run(&cluster, &["explain", "deploy/web"]);
    assert_eq!(
        (done.code, done.stdout.lines().next()),
        (1, Some(&*format!("deploy/web lacks 2 pods. {message}.")))
    );
}

#[test]
fn hostile_image_name_cannot_reach_the_terminal() {
    let cluster = MULTI_ATTACH
        .replace("image: example.test/app:1", "image: \"a\\e[2Jb\\nc\"")
        .replace("ContainerCreating", "ErrImagePull");
    for format in ["table", "wide", "json", "yaml"] {
        let done = run(&cluster, &["pending", "-o", format]);
        assert!(done.stdout.contains("cannot be pulled") && !done.stdout.contains('\x1b'), "{done:?}");
    }
}

#[test]
fn recording_shows_the_pods_that_are_pending_at_a_position() {
    let dir = TestDir::with(&[("cluster.yaml", &[NODE, FITS, DOES_NOT_FIT].join("---\n"))]);
    dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec"]);
    let groups = dir.json_of(&["pending", "--rec", "a.rec"])["groups"].take();
    let rows: Vec<Value> = groups
        .as_array()
        .unwrap()
        .iter()
        .map(|it| json!([it["workload"]["name"], it["cause"]["code"]]))
        .collect();
    assert_eq!(rows, [json!(["huge", "too-large"])]);
}
