//! Tests what the console saves: a cluster as YAML, files with pseudonyms, and a file that is saved twice.

use std::collections::BTreeMap;
use std::path::Path;

use schedscope_api::{Object, Rng};
use schedscope_input::LoadedInput;
use serde_json::Value;

use super::{RunOutput, TestDir, shop, text};
use crate::recordings::privacy::{SECRET, manifest};
use crate::support::sweep::Sweep;

impl TestDir {
    #[track_caller]
    fn console(&self, args: &[&str], script: &str) -> RunOutput {
        let done = self.run_with(&[args, &["--plain"]].concat(), script);
        assert_eq!(done.code, 0, "{script}: {done:?}");
        done
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path().join(name)).unwrap()
    }

    /// Returns the node of each pod in a file.
    fn nodes_of_pods(&self, name: &str) -> BTreeMap<String, String> {
        let source = schedscope_input::read_file(&self.path().join(name)).unwrap();
        let objects = LoadedInput::from_sources(vec![source]).unwrap().loaded.objects.into_iter();
        let pod = |object| if let Object::Pod(pod) = object { Some(pod) } else { None };
        objects.filter_map(pod).map(|pod| (pod.key().to_string(), pod.spec.node_name.to_string())).collect()
    }

    /// Returns the code of the cause of each Pending pod that has no node.
    fn causes(&self, source: &[&str]) -> BTreeMap<String, String> {
        let done = self.run(&[&["pending", "-o", "json"], source].concat());
        let report: Value =
            serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{source:?}: {done:?}"));

        let mut causes = BTreeMap::new();
        for group in report["groups"].as_array().unwrap() {
            for pod in group["pods"].as_array().unwrap().iter().filter(|pod| pod["node"].is_null()) {
                let key = format!("{}/{}", text(&group["namespace"]), text(&pod["name"]));
                causes.insert(key, pod["cause"]["code"].to_string());
            }
        }
        causes
    }
}

/// Returns commands that change a cluster and schedule its pods.
fn random_script(rng: &mut Rng) -> String {
    let mut script = String::from("create node own cpu=2 memory=4Gi\n");
    for number in 0..2 + rng.below(10) {
        script += &match rng.below(9) {
            0 => format!("create node extra-{number} cpu={}\n", 1 + rng.below(8)),
            1 => format!("create pod big-{number} cpu={} count=2\n", 1 + rng.below(40)),
            2 => format!("create pod picky-{number} select:disk=none\n"),
            3 => format!("taint own key-{number}=a:NoSchedule\n"),
            4 => "advance 5s\n".to_owned(),
            5 => format!("rule filter Rule{number} node.metadata.name != \"own\"\n"),
            _ => "cycle\n".repeat(1 + rng.below(5)),
        };
    }
    script
}

#[test]
fn a_saved_cluster_has_the_pods_the_nodes_and_the_causes_of_the_session() {
    let sources: [&[&str]; 4] =
        [&["--sample=empty"], &["--sample=workloads"], &["--sample"], &["-f", "shop.yaml"]];
    let mut n_compared = 0;
    for seed in Sweep::one_in(7).select(0..70) {
        let dir = TestDir::with(&[("shop.yaml", &shop())]);
        let script = random_script(&mut Rng::new(seed)) + "save a.rec\nsave a.yaml\nwhere\n";
        let source = sources[seed as usize % sources.len()];
        let stdout = dir.console(&[&["sandbox"], source].concat(), &script).stdout;

        // The recording is an independent account of the session.
        dir.run(&["dump", "--rec", "a.rec", "-o", "recorded.json"]);
        assert_eq!(dir.nodes_of_pods("a.yaml"), dir.nodes_of_pods("recorded.json"), "{source:?}\n{script}");

        // As in a dump of a real cluster, a pod that waits at Permit keeps only its nomination, and not its reservation.
        if stdout.lines().last().unwrap().contains(", 0 waiting") {
            assert_eq!(
                dir.causes(&["-f", "a.yaml"]),
                dir.causes(&["--rec", "a.rec"]),
                "{source:?}\n{script}"
            );
            n_compared += 1;
        }
    }
    assert!(n_compared >= Sweep::one_in(7).scale(42), "{n_compared}");
}

/// The causes that describe the scheduler of the original cluster. A sandbox has its own, and saves no Events or Leases.
const FROM_EVENTS_OR_LEASES: [&str; 3] = ["not-retried", "preemption-loop", "scheduler-down"];

#[test]
fn saving_a_dump_changes_no_cause_and_loads_without_an_error() {
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data");
    let entries =
        |path: &Path| std::fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    let cases = entries(&data).flat_map(|topic| entries(&topic).collect::<Vec<_>>());
    let mut files: Vec<_> =
        cases.map(|case| case.join("cluster.yaml")).filter(|file| file.exists()).collect();
    files.sort();

    let mut differences = Vec::new();
    for file in Sweep::one_in(8).select(files) {
        let (dir, file) = (TestDir::new(), file.to_str().unwrap());
        if dir.run(&["pending", "-f", file]).code == 2 {
            continue;
        }

        dir.console(&["sandbox", "-f", file], "save a.yaml\n");
        let [mut before, mut after] = [file, "a.yaml"].map(|name| dir.causes(&["-f", name]));
        for (pod, _) in
            before.extract_if(.., |_, code| FROM_EVENTS_OR_LEASES.iter().any(|it| code.contains(it)))
        {
            after.remove(&pod);
        }
        let [was_clean, is_clean] = [file, "a.yaml"].map(|name| {
            let stderr = dir.run(&["pending", "-f", name]).stderr;
            !stderr.contains("would refuse") && !stderr.contains("skipped a.yaml")
        });
        let [old_code, new_code] = [file, "a.yaml"].map(|name| dir.run(&["pending", "-f", name]).code);
        if before != after || old_code == 3 && new_code != 3 || was_clean && !is_clean {
            differences.push(format!(
                "{file}: {before:?} became {after:?}, clean: {is_clean}, {old_code} -> {new_code}"
            ));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn a_saved_cluster_has_its_workloads_with_their_templates() {
    let dir = TestDir::new();
    dir.console(&["sandbox", "--sample=workloads"], "scale deploy/web 7\nrun\npause\nsave a.yaml\n");

    let done = dir.run(&["whatif", "rollout", "restart", "deploy/web", "-n", "shop", "-f", "a.yaml"]);
    assert!(done.code < 2 && !done.stdout.contains("inferred"), "{done:?}");
    let workloads = dir.console(&["sandbox", "-f", "a.yaml"], "get deploy\n").stdout;
    assert!(workloads.lines().any(|row| row.contains("shop  web  7  7")), "{workloads}");
}

#[test]
fn a_saved_cluster_has_no_secret() {
    let deployment = format!(
        "{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: d, annotations: {{a: {SECRET}}}}}, spec: {{selector: \
         {{matchLabels: {{a: b}}}}, template: {{metadata: {{labels: {{a: b}}, annotations: {{a: {SECRET}}}}}, spec: {{containers: \
         [{{name: c, image: i, env: [{{name: A, value: {SECRET}}}]}}], volumes: [{{name: v, csi: {{driver: d, \
         volumeAttributes: {{a: {SECRET}}}}}}}]}}}}}}}}"
    );
    let dir = TestDir::with(&[("in.yaml", &(manifest() + &deployment))]);

    dir.console(&["sandbox", "-f", "in.yaml"], "cycle\nsave a.yaml\n");

    let saved = dir.read("a.yaml");
    assert!(saved.contains("kind: Deployment") && !saved.contains(SECRET), "{saved}");
}

#[test]
fn every_format_can_be_redacted_and_saved_twice_by_either_command() {
    let dir = TestDir::new();
    for (command, name) in ["save", "export"].into_iter().cycle().zip(["a.rec", "a.yaml", "a.md", "a.cast"]) {
        let script =
            format!("cycle\n{command} {name}\ncycle\n{command} {name}\n{command} --redact shared-{name}\n");
        dir.console(&["sandbox"], &script);

        assert!(dir.read(name).contains("a-4"), "{name}");
        assert!(!dir.read(&format!("shared-{name}")).contains("a-4"), "{name}");
    }
}

#[test]
fn a_save_replaces_no_file_that_has_anything_else() {
    let dir = TestDir::with(&[("theirs.rec", "theirs")]);
    dir.console(&["sandbox"], "cycle\nsave earlier.rec\n");

    for (script, name) in [
        ("save theirs.rec\n", "theirs.rec"),
        ("save earlier.rec\n", "earlier.rec"),
        ("mark kept\nsave own.rec\nsave own.rec --redact\n", "own.rec"),
    ] {
        let done = dir.run_with(&["sandbox", "--plain"], script);
        assert!(
            done.code == 2 && done.stdout.contains(&format!("{name}: the file already exists")),
            "{done:?}"
        );
    }
    assert!(dir.read("theirs.rec") == "theirs" && dir.read("own.rec").contains("kept"));
}

#[test]
fn an_opened_recording_is_replaced_only_by_a_complete_copy_with_notes() {
    let dir = TestDir::new();
    dir.console(&["sandbox"], "cycle\ncycle\nsave a.rec\n");

    dir.console(&["replay", "a.rec"], "mark --note first\nsave a.rec\nmark --note second\nsave a.rec\n");
    let annotated = dir.read("a.rec");
    assert!(annotated.contains("first") && annotated.contains("second"));

    dir.write("cut.rec", &annotated[..annotated.len() - 20]);
    for (name, script) in
        [("a.rec", "mark m\nsave a.rec\nfork\nsave a.rec\n"), ("cut.rec", "mark m\nsave cut.rec\n")]
    {
        let done = dir.run_with(&["replay", name, "--plain"], script);
        assert!(done.code == 2 && done.stdout.contains("already exists"), "{done:?}");
    }
}

#[test]
fn a_save_counts_the_branches_that_the_session_has_discarded() {
    let changes: String =
        (0..260).map(|number| format!("branch 0\ngoto start\ncreate node n{number}\n")).collect();

    let stdout = TestDir::new()
        .console(&["sandbox", "--sample=empty"], &format!("create node a\n{changes}save a.rec\n"))
        .stdout;

    assert!(
        stdout.ends_with("in 256 branches; the session has discarded 5 older ones\n"),
        "{:?}",
        stdout.lines().last()
    );
}

#[test]
fn each_way_to_fork_a_recording_says_what_the_fork_lacks() {
    let dir = TestDir::new();
    dir.console(&["sandbox"], "fault bind fail count=all\nsave a.rec\n");

    for command in ["fork", "cordon a-1", "weight ImageLocality 5"] {
        let stdout = dir.console(&["replay", "a.rec"], &format!("goto end\n{command}\ncordon a-2\n")).stdout;
        assert_eq!(stdout.matches("faults and scenario").count(), 1, "{stdout}");
    }
}
