//! Oversized input fails with an error that names the limit and the flag that raises it.

use super::assert_rejected;
use crate::cli::{FITS, NODE, TestDir};
use crate::support::extender::ExtenderServer;

const OBJECTS: &str = "exceeds the limit of 200000 simulated objects; raise the limit with --max-objects";
const SIZE: &str = "exceeds the limit of 1 MiB; raise the limit with --max-input-size";

/// Returns a workload manifest on one line.
fn workload(kind: &str, name: &str, fields: &str) -> String {
    let (version, restart) = if kind == "Job" { ("batch/v1", "Never") } else { ("apps/v1", "Always") };
    format!(
        "{{apiVersion: {version}, kind: {kind}, metadata: {{name: {name}}}, spec: {{{fields}, selector: {{matchLabels: \
         {{app: {name}}}}}, template: {{metadata: {{labels: {{app: {name}}}}}, spec: {{restartPolicy: {restart}, \
         containers: [{{name: c, image: i}}]}}}}}}}}"
    )
}

#[test]
fn a_huge_workload_is_rejected_wherever_it_enters() {
    for (kind, field) in [
        ("Deployment", "replicas"),
        ("ReplicaSet", "replicas"),
        ("StatefulSet", "replicas"),
        ("Job", "parallelism"),
        ("Job", "completions"),
    ] {
        let huge = workload(kind, "w", &format!("{field}: 2000000000"));
        let dir = TestDir::with(&[
            ("node.yaml", NODE),
            ("huge.yaml", &format!("---\n{huge}")),
            (
                "scenario.yaml",
                &format!("cluster: {{files: [node.yaml]}}\nsteps: [{{at: 1s, apply: {huge}}}]"),
            ),
        ]);
        for args in [
            &["run", "-f", "node.yaml", "-f", "huge.yaml"][..],
            &["run", "-f", "node.yaml", "-f", "huge.yaml", "--controllers"],
            &["whatif", "add", "huge.yaml", "-f", "node.yaml"],
            &["run", "--scenario", "scenario.yaml"],
        ] {
            assert_rejected(
                &dir.run(args),
                &[&format!("{kind} default/w: spec.{field}: 2000000000 {OBJECTS}")],
            );
        }
    }
}

#[test]
fn huge_counts_in_changes_scenarios_and_flags_are_rejected() {
    let cluster = format!("{NODE}---\n{}", workload("Deployment", "w", "replicas: 1"));
    let dir = TestDir::with(&[
        ("cluster.yaml", &cluster),
        ("nodes.yaml", "cluster: {generate: {nodes: 2000000000}}"),
        ("pods.yaml", "cluster: {generate: {pods: 2000000000}}"),
        (
            "scale.yaml",
            "cluster: {files: [cluster.yaml]}\ncontrollers: all\nsteps: [{at: 1s, do: scale deploy/w 2000000000}]",
        ),
        ("drivers.yaml", "[{driver: d.example.com, devices: [{name: gpu, count: 2000000000}]}]"),
    ]);
    for command in [
        "run --scenario nodes.yaml",
        "run --scenario pods.yaml",
        "run --scenario scale.yaml",
        "run -f cluster.yaml --device-drivers drivers.yaml",
        "generate --nodes 2000000000",
        "whatif add 2000000000 like n1 -f cluster.yaml",
        "whatif scale deploy/w 2000000000 -f cluster.yaml",
        "whatif scale deploy/w 2000000000 -f cluster.yaml --controllers",
    ] {
        assert_rejected(&dir.run(&command.split(' ').collect::<Vec<_>>()), &[OBJECTS]);
    }
}

#[test]
fn the_limit_applies_to_the_sum_and_the_flag_raises_it() {
    let sets = ["a", "b", "c"].map(|name| workload("ReplicaSet", name, "replicas: 10")).join("\n---\n");
    let arrivals = "arrivals: [{process: every, every: 1s, count: 30, file: pod.yaml}]";
    let dir = TestDir::with(&[
        ("node.yaml", NODE),
        ("pod.yaml", FITS),
        ("sets.yaml", &format!("---\n{sets}")),
        ("scenario.yaml", &format!("cluster: {{files: [node.yaml]}}\n{arrivals}")),
    ]);
    for command in [
        "run -f node.yaml -f sets.yaml --controllers",
        "run --scenario scenario.yaml",
        "whatif add sets.yaml -f node.yaml",
        "compare --configs default,default --scenario scenario.yaml",
    ] {
        let run = |limit| dir.run(&command.split(' ').chain(["--max-objects", limit]).collect::<Vec<_>>());
        assert_rejected(&run("20"), &["limit of 20 simulated objects", "--max-objects"]);
        let done = run("40");
        assert!(done.code < 2, "{done:?}");
    }
    let capacity = dir.run(&["capacity", "--pod", "pod.yaml", "-f", "node.yaml", "--max-objects", "2"]);
    assert_rejected(&capacity, &["--max-objects"]);
}

#[test]
fn a_huge_max_surge_does_not_hide_the_pods_of_a_deployment() {
    let deployment =
        workload("Deployment", "w", "replicas: 3, strategy: {rollingUpdate: {maxSurge: 2147483647}}");
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{deployment}"))]);
    assert_eq!(dir.json(&["-f", "cluster.yaml", "--controllers"])["pods"].as_array().unwrap().len(), 3);
}

#[cfg(unix)]
#[test]
fn an_endless_file_is_rejected_by_every_reader() {
    let config =
        super::config_with_extender(r#""urlPrefix": "https://h", "tlsConfig": {"caFile": "/dev/zero"}"#);
    let dir = TestDir::with(&[("config.json", &config), ("cluster.yaml", NODE)]);
    for command in [
        "run -f /dev/zero",
        "run --config /dev/zero",
        "run --config config.json --allow-extenders",
        "run --scenario /dev/zero",
        "run --device-drivers /dev/zero",
        "explain --pod /dev/zero --sample",
        "whatif add /dev/zero",
        "learn --check /dev/zero",
        "config validate /dev/zero",
    ] {
        let args: Vec<&str> = command.split(' ').chain(["--max-input-size", "1"]).collect();
        assert_rejected(&dir.run(&args), &["/dev/zero", SIZE]);
    }
}

#[test]
fn the_size_limit_applies_to_the_sum_and_the_flag_raises_it() {
    let padding = format!("# {}\n", "x".repeat(600 << 10));
    let (node, pod) = (format!("{padding}{NODE}"), format!("{padding}{FITS}"));
    let dir = TestDir::with(&[
        ("node.yaml", &node),
        ("pod.yaml", &pod),
        ("files.yaml", "cluster: {files: [node.yaml, pod.yaml]}"),
        (
            "copies.yaml",
            "cluster: {sample: true}\narrivals: [{process: every, every: 1s, count: 1, copies: 2, file: pod.yaml}]",
        ),
    ]);
    for command in ["run -f node.yaml -f -", "run --scenario files.yaml", "run --scenario copies.yaml"] {
        let run = |mib| {
            dir.run_with(&command.split(' ').chain(["--max-input-size", mib]).collect::<Vec<_>>(), &pod)
        };
        assert_rejected(&run("1"), &[SIZE]);
        let done = run("2");
        assert_eq!(done.code, 0, "{done:?}");
    }
}

#[test]
fn small_text_that_decodes_to_large_values_reaches_the_limit() {
    let empty = format!("[{}{{}}]", "{},".repeat(1_000));
    let pod =
        |n| format!("{{apiVersion: v1, kind: Pod, metadata: {{name: p{n}}}, spec: {{containers: {empty}}}}}");
    let pods: Vec<String> = (0..20).map(pod).collect();
    let dir = TestDir::with(&[
        ("documents.yaml", &pods.join("\n---\n")),
        ("list.yaml", &format!("{{apiVersion: v1, kind: List, items: [{}]}}", pods.join(", "))),
        ("scenario.yaml", &format!("about: [{}]", pods.join(", "))),
    ]);
    for [flag, path] in
        [["-f", "documents.yaml"], ["-f", "list.yaml"], ["-f", "."], ["--scenario", "scenario.yaml"]]
    {
        assert_rejected(
            &dir.run(&["run", flag, path, "--max-input-size", "1"]),
            &["decoding the input", SIZE],
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_configuration_with_endless_profiles_is_rejected() {
    let header = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration";
    let dir = TestDir::with(&[("config.yaml", &format!("{header}\nprofiles: [{}]", "{}, ".repeat(60_000)))]);
    assert_rejected(
        &dir.run(&["run", "--config", "config.yaml"]),
        &["config.yaml", "more than 50000 values"],
    );
}

#[test]
fn a_compressed_recording_is_limited_by_its_decompressed_size() {
    let pod = FITS.replace("image: i", &format!("image: {}", "x".repeat(2 << 20)));
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{pod}"))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec.zst"]).code, 0);
    assert_rejected(&dir.run(&["explain", "web", "--rec", "a.rec.zst", "--max-input-size", "1"]), &[SIZE]);
}

#[test]
fn a_recording_is_limited_by_the_memory_of_its_objects() {
    let tolerations = vec!["{key: a}"; 2_000].join(",");
    let pod = FITS.replace("spec: {", &format!("spec: {{tolerations: [{tolerations}], "));
    let pods: Vec<String> = (0..4).map(|i| pod.replace("name: web", &format!("name: web-{i}"))).collect();
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{}", pods.join("\n---\n")))]);
    assert_eq!(dir.run(&["run", "-f", "cluster.yaml", "--record", "a.rec"]).code, 0);
    let readers: [&[&str]; 3] = [
        &["replay", "--check", "a.rec"],
        &["explain", "web-0", "--rec", "a.rec"],
        &["recording", "redact", "a.rec", "b.rec"],
    ];
    for reader in readers {
        let done = dir.run(&[reader, &["--max-input-size", "1"]].concat());
        assert_rejected(&done, &["a.rec", "decoding the input exceeds the limit of 1 MiB"]);
    }
    assert_eq!(dir.run(&["replay", "--check", "a.rec"]).code, 0);
}

#[test]
fn an_endless_command_line_ends_the_plain_console() {
    assert_rejected(
        &TestDir::new().run_with(&["sandbox", "--plain"], "x".repeat(2 << 20)),
        &["longer than 1 MiB"],
    );
}

#[test]
fn aliases_of_one_long_text_are_limited() {
    let list = format!("[&long {}{}]", "x".repeat(200_000), ", *long".repeat(30_000));
    let dir = TestDir::with(&[
        (
            "pod.yaml",
            &FITS.replace("spec: {", &format!("spec: {{volumes: [{{name: v, rbd: {{monitors: {list}}}}}], ")),
        ),
        ("scenario.yaml", &format!("about: {list}")),
    ]);
    for args in [["run", "-f", "pod.yaml"], ["run", "--scenario", "scenario.yaml"]] {
        assert_rejected(&dir.run(&args), &["aliases expand to more than"]);
    }
}

#[test]
fn endlessly_failing_job_reaches_the_limit() {
    let job = workload("Job", "w", "backoffLimit: 2147483647").replace(
        "template: {metadata: {",
        "template: {metadata: {annotations: {sandbox.schedscope.dev/outcome: Failed}, ",
    );
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{job}"))]);
    let done = dir.run(&["run", "-f", "cluster.yaml", "--controllers", "--max-objects", "5"]);
    assert_rejected(&done, &["Job default/w: failed pods: 6 exceeds the limit of 5"]);
}

#[test]
fn ordinals_beyond_32_bits_are_rejected() {
    let set = workload("StatefulSet", "w", "replicas: 3, ordinals: {start: 2147483646}");
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{set}"))]);
    assert_rejected(&dir.run(&["run", "-f", "cluster.yaml", "--controllers"]), &["spec.ordinals.start"]);
}

#[test]
fn pod_counts_toward_the_object_limit_by_its_containers() {
    let containers: Vec<String> = (0..100).map(|number| format!("{{name: c{number}, image: i}}")).collect();
    let large = |name| {
        workload("Deployment", name, "replicas: 10").replace("{name: c, image: i}", &containers.join(", "))
    };
    let dir = TestDir::with(&[
        ("one.yaml", &format!("{NODE}---\n{}", large("a"))),
        ("two.yaml", &format!("{NODE}---\n{}\n---\n{}", large("a"), large("b"))),
    ]);
    let run = |file, limit| dir.run(&["run", "-f", file, "--max-objects", limit]);
    assert_rejected(&run("one.yaml", "50"), &["spec.replicas, times 6", "60 exceeds the limit of 50"]);
    assert_ne!(run("one.yaml", "100").code, 2);
    assert_rejected(&run("two.yaml", "100"), &["exceeds the limit of 100 simulated objects"]);
}

#[test]
fn rest_of_a_yaml_document_that_is_too_large_is_not_parsed() {
    let pod = format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: p}}\na: {}\nb: 1\nc: : [\n",
        "a".repeat(7 << 20)
    );
    let dir = TestDir::with(&[("pod.yaml", &pod)]);
    assert_rejected(&dir.run(&["run", "-f", "pod.yaml"]), &["more than 6 MiB of text"]);
}

#[test]
fn a_huge_response_of_an_extender_fails_its_call() {
    let extender = ExtenderServer::start(|_, _| Some("x".repeat(2 << 20).into()));
    let config = extender.configuration().to_string();
    let dir = TestDir::with(&[("cluster.yaml", &format!("{NODE}---\n{FITS}")), ("config.json", &config)]);

    let report =
        dir.json(&["-f=cluster.yaml", "--config=config.json", "--allow-extenders", "--max-input-size=1"]);
    assert!(report.to_string().contains(SIZE), "{report}");
}
