//! Tests files as people save, cut and copy them.

use super::{FITS, NODE, TestDir, placements, shop};
use crate::support::process::{Command, Process};
use crate::support::wait::wait_for;

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn with_bom(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").into_bytes()
}

#[test]
fn every_reader_gives_the_same_result_for_utf_16_and_for_a_byte_order_mark() {
    let config = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let readers: [(&str, &str, &[&str], &str); 8] = [
        ("a.yaml", NODE, &["run", "-f", "a.yaml"], ""),
        ("a.yaml", config, &["run", "--sample", "--config", "a.yaml"], ""),
        (
            "a.yaml",
            "- {namespace: shop}\n",
            &["audit", "--sample", "--max-candidates=0", "--accept", "a.yaml"],
            "",
        ),
        ("a.yaml", FITS, &["--plain"], "apply a.yaml\n"),
        ("a.yaml", FITS, &["--plain"], "whatif apply a.yaml\n"),
        ("a.yaml", config, &["--plain"], "set config a.yaml\n"),
        ("own/settings.toml", "theme = \"light\"\n", &["--plain", "--settings", "own"], "where\n"),
        ("a.toml", "", &["--plain", "--keymap", "a.toml"], "where\n"),
    ];

    for (name, text, args, script) in readers {
        let run = |encode: fn(&str) -> Vec<u8>| {
            let dir = TestDir::new();
            dir.write(name, encode(text));
            let done = dir.run_with(args, encode(script));
            (done.code, done.stdout)
        };

        let clean = run(|text| text.into());
        assert_ne!(clean.0, 2, "{args:?} {script}: {}", clean.1);
        assert_eq!(run(utf16), clean, "{args:?} {script}");
        assert_eq!(run(with_bom), clean, "{args:?} {script}");
    }
}

#[test]
fn a_comment_ends_at_every_kind_of_line_end() {
    let text = format!("# Nodes\n{NODE}\n--- # more\n# The second\n{}\n...\n", NODE.replace("n1", "n2"));

    for end in ["\n", "\r\n", "\r"] {
        let dir = TestDir::with(&[("input/a.yaml", &text.replace('\n', end))]);
        for path in ["input", "input/a.yaml"] {
            let done = dir.run(&["pending", "-f", path]);
            assert!(format!("{done:?}").contains("Loaded 2 nodes"), "{end:?}: {done:?}");
        }
    }
}

#[test]
fn a_markdown_fence_and_the_log_of_helm_are_no_part_of_a_manifest() {
    let helm = "install.go:225: 2026-05-01 10:00:00 +0000 UTC [debug] Original chart version: \"\"\n\nNAME: web\nMANIFEST:\n---\n";
    for text in [format!("```yaml\n{FITS}```\n"), format!("{helm}{FITS}")] {
        let dir = TestDir::with(&[("node.yaml", NODE), ("pod.yaml", &text)]);

        let report = dir.json(&["-f", "node.yaml", "-f", "pod.yaml"]);
        assert_eq!(placements(&report), [("shop/web", "bound", "n1")], "{text}");
        let console = dir.run_with(&["sandbox", "--plain", "-f", "node.yaml"], "apply pod.yaml\n");
        assert_eq!(console.code, 0, "{console:?}");
    }
}

/// An API server v1.34 stores these requests for the manifests of kubectl.
#[test]
fn a_merge_key_overrides_the_keys_before_it() {
    for (requests, fits) in [
        ("{cpu: '1', <<: *large}", false),
        ("{<<: *large, cpu: '1'}", true),
        ("{<<: *small, <<: *large}", false),
        ("{<<: [*small, *large]}", true),
    ] {
        let pod = format!(
            "apiVersion: v1\nkind: Pod\nmetadata: {{name: web, labels: &small {{cpu: '1'}}}}\nspec: {{containers: [{{name: c, \
             image: i, resources: {{limits: &large {{cpu: '8'}}, requests: {requests}}}}}]}}\n"
        );
        let done = TestDir::with(&[("a.yaml", &format!("{NODE}---\n{pod}"))]).run(&["run", "-f", "a.yaml"]);
        assert_eq!(done.code, i32::from(!fits), "{requests}: {done:?}");
    }
}

/// Returns a directory with a dump of the shop, whose budget blocks a drain.
fn dumped(name: &str) -> TestDir {
    let dir = TestDir::with(&[("shop.yaml", &shop())]);
    dir.run(&["run", "-f", "shop.yaml", "--record", "a.rec"]);
    let done = dir.run(&["dump", "--rec", "a.rec", "-o", name]);
    assert_eq!(done.code, 0, "{done:?}");
    dir
}

#[test]
fn a_yaml_dump_that_is_cut_anywhere_is_refused() {
    let dir = dumped("whole.yaml");
    let whole = std::fs::read_to_string(dir.path().join("whole.yaml")).unwrap();
    assert!(dir.run(&["pending", "-f", "whole.yaml"]).code < 2);

    let last_document = whole.rfind("---").unwrap();
    let documents = whole.match_indices("\n---").map(|(at, _)| at + 1);
    let anywhere = (1..20).map(|part| last_document * part / 20).chain((1..12).map(|n| n * 20));
    for length in documents.step_by(3).chain(anywhere).chain([last_document]) {
        dir.write("cut/dump.yaml", &whole.as_bytes()[..length]);
        for path in ["cut/dump.yaml", "cut"] {
            let done = dir.run(&["pending", "-f", path]);
            assert_eq!(done.code, 2, "{length} bytes: {done:?}");
        }
    }

    let done = dir.run(&["pending", "-f", "cut/dump.yaml"]);
    assert!(
        done.stderr.contains("cut/dump.yaml") && done.stderr.contains("this dump is truncated"),
        "{done:?}"
    );
}

#[test]
fn a_yaml_dump_still_loads_after_an_edit_and_as_one_file_for_each_document() {
    let dir = dumped("whole.yaml");
    let whole = std::fs::read_to_string(dir.path().join("whole.yaml")).unwrap();
    let documents: Vec<&str> = whole.split("---\n").filter(|it| !it.contains("kind: Service\n")).collect();

    dir.write("edited.yaml", documents.join("---\n"));
    for (number, document) in documents.iter().rev().enumerate() {
        dir.write(&format!("split/{number:03}.yaml"), document);
    }
    for path in ["edited.yaml", "split"] {
        let done = dir.run(&["pending", "-f", path]);
        assert!(done.code < 2, "{done:?}");
    }
}

/// Dumps a cluster with one workload and its budget to `a.tar`, and unpacks it to `cluster-dump`.
fn unpacked_dump(max_unavailable: u32) -> TestDir {
    let budget = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web, namespace: shop}, \
                  spec: {maxUnavailable: MAX, selector: {}}}";
    let budget = &budget.replace("MAX", &max_unavailable.to_string());
    let workload = "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {replicas: 2, \
                    selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, \
                    spec: {containers: [{name: c, image: i}]}}}}";
    let dir =
        TestDir::with(&[("a.yaml", &[NODE, &NODE.replace("n1", "n2"), workload, budget].join("\n---\n"))]);
    dir.run(&["run", "-f", "a.yaml", "--controllers", "--record", "a.rec"]);
    dir.run(&["dump", "--rec", "a.rec", "-o", "a.tar"]);
    Command::new("tar").current_dir(dir.path()).args(["-xf", "a.tar"]).output().unwrap();
    dir
}

#[test]
fn a_whole_dump_whose_objects_are_in_one_namespace_passes_a_drain() {
    let dir = unpacked_dump(2);

    for path in ["a.tar", "cluster-dump"] {
        let done = dir.run(&["whatif", "drain", "n1", "-f", path]);
        assert!(done.code == 0 && done.stdout.starts_with("SAFE"), "{done:?}");
    }
}

#[test]
fn an_unpacked_dump_that_has_lost_a_file_passes_no_drain() {
    let dir = unpacked_dump(0);

    let drain = || dir.run(&["whatif", "drain", "n1", "-f", "cluster-dump"]);
    assert!(drain().stdout.starts_with("BLOCKED"), "{:?}", drain());
    std::fs::remove_file(dir.path().join("cluster-dump/resources/poddisruptionbudgets.policy.json")).unwrap();
    assert_eq!(drain().code, 3, "{:?}", drain());
}

#[test]
fn the_credentials_in_volume_handles_reach_no_file_and_the_handles_stay_distinct() {
    let volume = |name: &str, handle: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: PersistentVolume, metadata: {{name: {name}}}, spec: {{capacity: {{storage: 1Gi}}, \
             accessModes: [ReadWriteMany], csi: {{driver: files.example.com, volumeHandle: '{handle}'}}}}}}\n"
        )
    };
    let handles = [
        "smb://u:canary 1@h/share",
        "smb://u:canary2@h/share",
        "https://h/a?sig=canary3",
        "group#account#share",
    ];
    let volumes: String =
        handles.iter().zip(["a", "b", "c", "d"]).map(|(it, name)| volume(name, it)).collect();
    let dir = TestDir::with(&[("a.yaml", &format!("{NODE}{volumes}"))]);

    dir.run(&["run", "-f", "a.yaml", "--record", "a.rec"]);
    dir.run(&["dump", "--rec", "a.rec", "-o", "dump.yaml"]);
    dir.run_with(&["sandbox", "--plain", "-f", "a.yaml"], "save-last saved.yaml\n");

    for name in ["a.rec", "dump.yaml", "saved.yaml"] {
        let text = std::fs::read_to_string(dir.path().join(name)).unwrap();
        assert!(!text.contains("canary") && text.contains("group#account#share"), "{text}");
        assert!(["share#hidden:#1", "share#hidden:#2"].iter().all(|it| text.contains(it)), "{text}");
    }
}

#[test]
fn a_refused_what_if_fails_a_script() {
    let done = TestDir::new().run_with(&["--plain"], "whatif add 1000000000 like a-1\n");
    assert_eq!(done.code, 2, "{done:?}");
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "reads 3 GiB"]
fn input_past_the_limit_is_refused_within_2_gib_of_address_space() {
    let dir = TestDir::new();
    let endless = format!("(echo 'apiVersion: v1'; yes '# {}')", "filler ".repeat(300));
    dir.write("large.yaml", format!("apiVersion: v1\n# {}", "a".repeat(1 << 20)));
    std::fs::File::options()
        .write(true)
        .open(dir.path().join("large.yaml"))
        .unwrap()
        .set_len(3 << 30)
        .unwrap();

    for arguments in ["run -f -", "run --sample --config -", "run -f large.yaml"] {
        let line = format!("ulimit -v 2097152; {endless} | \"$0\" {arguments}");
        let output = Command::new("sh")
            .current_dir(dir.path())
            .args(["-c", &line])
            .arg(crate::support::process::program())
            .output()
            .unwrap();

        let done = super::done(output);
        assert!(
            done.code == 2 && done.stderr.contains("exceeds the limit of 1024 MiB"),
            "{arguments}: {done:?}"
        );
    }
}

#[test]
fn a_second_served_sandbox_leaves_the_kubeconfig_of_the_first() {
    let dir = TestDir::new();
    let serve = |flags: &[&str]| {
        let mut command = Command::schedscope();
        command
            .args(["sandbox", "--serve-api", "--no-console"])
            .args(flags)
            .env("XDG_STATE_HOME", dir.path());
        command.spawn().unwrap()
    };
    let [default, numbered] =
        ["sandbox", "sandbox-2"].map(|it| dir.path().join(format!("schedscope/{it}.kubeconfig")));
    let has_started = |process: &Process| (process.stdout() + &process.stderr()).contains(".kubeconfig");

    let first = serve(&[]);
    wait_for("the first sandbox is served", || has_started(&first));
    let text = std::fs::read_to_string(&default).unwrap();
    let second = serve(&[]);
    wait_for("the second has its own file", || has_started(&second) && numbered.exists());
    second.terminate();
    let third = serve(&["--kubeconfig-out", default.to_str().unwrap()]);

    assert_eq!(third.wait().code(), Some(2));
    assert_eq!(std::fs::read_to_string(&default).unwrap(), text);
}
