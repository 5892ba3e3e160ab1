//! Knowing less never helps: an answer that is no with the whole input is not yes with a part of it.

use std::collections::BTreeSet;

use schedscope_api::dump::{Additions, retain_allowed_fields};
use serde_json::{Value, json};

use super::clusters::{Cluster, manifest};
use super::{Tally, for_all_clusters};
use crate::cli::same_answer::{record, stored_clusters};
use crate::cli::{TestDir, text};
use crate::support::extender::{ExtenderServer, accept_all};
use crate::support::sweep::Sweep;

const WHOLE: &str = "-f cluster.yaml";

/// The questions about one cluster to which the answer is no.
struct Failures {
    dir: TestDir,
    questions: Vec<String>,
}

impl Failures {
    fn of(cluster: &Cluster, dir: TestDir, source: &str) -> Self {
        let mut questions = cluster.questions();
        questions.retain(|question| ask(&dir, question, source) == 1);
        Self { dir, questions }
    }

    fn stay_with(&self, source: &str, tally: &mut Tally) {
        for question in &self.questions {
            tally.compare(ask(&self.dir, question, source) != 0, || format!("{question} {source}"));
        }
    }
}

fn ask(dir: &TestDir, question: &str, source: &str) -> i32 {
    dir.run(&Vec::from_iter(question.split(' ').chain(source.split(' ')))).code
}

/// Returns the API versions and kinds of a cluster's objects.
fn kinds(cluster: &Cluster) -> BTreeSet<(&str, &str)> {
    let all = cluster.objects.iter().map(|it| (text(&it["apiVersion"]), text(&it["kind"])));
    all.filter(|(_, kind)| !kind.ends_with("List") && !["ClusterDump", "Node"].contains(kind)).collect()
}

/// Returns the dump of a cluster by a user who may not list a kind.
fn forbidding(cluster: &Cluster, kind: &str) -> String {
    let mut objects = Vec::from_iter(cluster.objects.iter().filter(|it| it["kind"] != kind).cloned());
    let dumps = objects.iter_mut().filter_map(|it| it.get_mut("resources")?.as_array_mut());
    dumps.for_each(|resources| resources.retain(|it| it["kind"] != kind));

    let api_version = &cluster.of_kind(kind).next().unwrap()["apiVersion"];
    let resource = format!("{}s", kind.to_lowercase());
    let refusal =
        json!({"apiVersion": api_version, "kind": kind, "resource": resource, "outcome": "Forbidden"});
    objects.push(json!({"apiVersion": "schedscope.dev/v1", "kind": "ClusterDump", "resources": [refusal]}));
    manifest(&objects)
}

#[test]
#[ignore = "slow"]
fn a_forbidden_kind_turns_no_failure_into_a_pass() {
    for_all_clusters(Sweep::one_in(20), 2_000, |cluster, tally| {
        let failures = Failures::of(cluster, cluster.directory(), WHOLE);
        for (_, kind) in kinds(cluster) {
            let file = format!("forbidden-{kind}.yaml");
            failures.dir.write(&file, forbidding(cluster, kind));
            failures.stay_with(&format!("-f {file}"), tally);
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_damaged_or_skipped_file_turns_no_failure_into_a_pass() {
    for_all_clusters(Sweep::one_in(20), 2_000, |cluster, tally| {
        let failures = Failures::of(cluster, cluster.directory(), WHOLE);
        for (index, (api_version, kind)) in kinds(cluster).into_iter().enumerate() {
            // Half of the objects of a kind remain, so that their absence does not give the loss away.
            let lost: Vec<&Value> = cluster.of_kind(kind).step_by(2).collect();
            let rest = cluster.objects.iter().filter(|it| !lost.contains(it));
            failures.dir.write(&format!("{kind}/cluster.yaml"), manifest(rest));

            // One file is cut in its first object, and the other passes for the log of a container.
            let cut = format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: ");
            let (file, text) =
                if index % 2 == 0 { ("more.yaml", cut) } else { ("logs/all.yaml", manifest(lost)) };
            failures.dir.write(&format!("{kind}/{file}"), text);
            failures.stay_with(&format!("-f {kind}"), tally);
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_file_of_several_kinds_that_is_cut_turns_no_failure_into_a_pass() {
    for_all_clusters(Sweep::one_in(20), 2_000, |cluster, tally| {
        let failures = Failures::of(cluster, cluster.directory(), WHOLE);
        for (index, (_, kind)) in kinds(cluster).into_iter().enumerate() {
            // The file is cut in an object of a harmless kind, after which came half of the objects of this one.
            let lost: Vec<&Value> = cluster.of_kind(kind).step_by(2).collect();
            let rest = Vec::from_iter(cluster.objects.iter().filter(|it| !lost.contains(it)));
            let items = String::from_iter(rest.iter().map(|it| format!("{it},")));

            let text = match (index + cluster.objects.len()) % 6 {
                0 => manifest(rest) + "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ",
                1 => manifest(rest) + "apiVersion: v1\nkind: Service\nmetadata:\n  na",
                2 => manifest(rest) + r#"{"apiVersion": "v1", "kind": "ServiceList", "items": [{"meta"#,
                3 => manifest(rest) + "apiVersion: v1\nkind: Service\n",
                4 => manifest(rest) + "apiVersion: v1\n",
                _ => format!(r#"{{"apiVersion": "v1", "items": [{items}{{"kind": "CSIDriver", "meta"#),
            };
            failures.dir.write(&format!("{kind}/all.yaml"), text);
            failures.stay_with(&format!("-f {kind}"), tally);
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_dump_or_a_recording_turns_no_failure_into_a_pass() {
    for_all_clusters(Sweep::one_in(10), 600, |cluster, tally| {
        let failures = Failures::of(cluster, cluster.directory(), WHOLE);

        let reduced = cluster.objects.iter().map(|it| match text(&it["kind"]) {
            kind if kind.ends_with("List") || kind == "ClusterDump" => it.clone(),
            kind => retain_allowed_fields(text(&it["apiVersion"]), kind, it.clone(), Additions::default()),
        });
        failures.dir.write("dump.yaml", manifest(&Vec::from_iter(reduced)));
        failures.stay_with("-f dump.yaml", tally);

        record(&failures.dir, failures.dir.path().join("cluster.yaml").to_str().unwrap(), &[], &[]);
        failures.stay_with("--rec session.rec", tally);
    });
}

#[test]
#[ignore = "slow"]
fn an_omitted_plugin_turns_no_failure_into_a_pass() {
    let configuration = |arguments: Value| {
        let profile = json!({"plugins": {"multiPoint": {"enabled": [{"name": "Headroom"}]}}, "pluginConfig": arguments});
        let version = "kubescheduler.config.k8s.io/v1";
        json!({"apiVersion": version, "kind": "KubeSchedulerConfiguration", "profiles": [profile]})
            .to_string()
    };
    let filter = "node.requested.milliCPU + pod.requests.milliCPU <= node.allocatable.milliCPU / 2";

    for_all_clusters(Sweep::one_in(20), 500, |cluster, tally| {
        let dir = cluster.directory();
        dir.write(
            "rule.json",
            configuration(json!([{"name": "Headroom", "args": {"kind": "CELRule", "filter": filter}}])),
        );
        dir.write("unknown.json", configuration(json!([])));

        let failures = Failures::of(cluster, dir, &format!("{WHOLE} --config rule.json"));
        failures.stay_with(&format!("{WHOLE} --config unknown.json --ignore-unknown-plugins"), tally);
    });
}

#[test]
#[ignore = "slow"]
fn an_omitted_extender_turns_no_failure_into_a_pass() {
    for_all_clusters(Sweep::one_in(20), 500, |cluster, tally| {
        let allowed = cluster.nodes().next().unwrap().to_owned();
        let extender = ExtenderServer::start(move |verb, request| {
            if verb != "filter" {
                return accept_all(verb, request);
            }
            let names = request["NodeNames"].as_array()?.iter().filter(|it| **it == *allowed);
            Some(json!({"NodeNames": Vec::from_iter(names)}))
        });

        let dir = cluster.directory();
        dir.write("extender.json", extender.configuration().to_string());
        let failures =
            Failures::of(cluster, dir, &format!("{WHOLE} --config extender.json --allow-extenders"));
        failures.stay_with(&format!("{WHOLE} --config extender.json"), tally);
    });
}

#[test]
fn the_kinds_behind_a_webhook_a_template_or_a_claim_are_needed_for_a_pass() {
    let restart = "whatif rollout restart deploy/batch-system/batch-webhook";
    for (name, kind, question) in [
        ("binding-webhook-drain-passes", "Service", "whatif drain gpu-1"),
        ("binding-webhook-blocks-itself", "MutatingWebhookConfiguration", restart),
        ("two-local-volumes-on-one-node", "PersistentVolumeClaim", "whatif drain worker-1"),
        ("stateful-set-with-larger-template", "StatefulSet", "whatif drain n1"),
    ] {
        let path = stored_clusters().into_iter().find(|it| it.parent().unwrap().ends_with(name)).unwrap();
        let cluster = Cluster::stored(&path);
        let dir = cluster.directory();
        dir.write("forbidden.yaml", forbidding(&cluster, kind));

        assert_eq!([WHOLE, "-f forbidden.yaml"].map(|source| ask(&dir, question, source)), [1, 3], "{name}");
    }
}
