//! Tests what the commands print and return for directory trees, archives and files that are not manifests.

use super::{FITS, NODE, RunOutput, TestDir};

/// Runs `schedscope run -f INPUT` on a file in `tests/data/input`.
fn run_case(input: &str) -> RunOutput {
    TestDir::new().run(&["run", "-f", &format!("{}/tests/data/input/{input}", env!("CARGO_MANIFEST_DIR"))])
}

#[test]
fn the_pending_pod_is_found_in_every_layout() {
    for (input, name, files) in [
        ("cluster-info-dump-stdout/dump.txt", "dump.txt", ""),
        ("dump-tree-subfolders-skipped/dump", "dump", ": 2 files"),
        ("support-bundle-odd-files/bundle", "bundle", ": 4 files, 2 skipped (-v lists them)"),
        ("support-bundle-odd-files/bundle.tar.gz", "bundle.tar.gz", ": 4 files, 2 skipped (-v lists them)"),
    ] {
        let done = run_case(input);
        let summary = format!("Loaded 2 nodes, 2 pods (1 pending) from {name}{files}");
        assert_eq!((done.code, done.stderr.lines().next()), (1, Some(summary.as_str())), "{done:?}");
        let row = done.stdout.lines().find(|line| line.starts_with("shop/web-6d5f8c7b9-bbbbb")).unwrap();
        assert!(row.contains("0/2 nodes are available: 2 Insufficient cpu."), "{done:?}");
    }
}

#[test]
fn a_file_for_another_flag_is_named_with_that_flag() {
    let kubeconfig = run_case("kubeconfig-as-input/config");
    assert_eq!(kubeconfig.code, 2);
    let message =
        "config: a kubeconfig, not a manifest. To read its cluster, use: --live --kubeconfig FILE\n";
    assert!(kubeconfig.stderr.ends_with(message), "{kubeconfig:?}");

    let configuration = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let dir = TestDir::with(&[("node.yaml", NODE), ("scheduler.yaml", configuration)]);
    dir.run(&["run", "-f", "node.yaml", "--record", "a.rec"]);
    dir.run(&["run", "-f", "node.yaml", "--record", "a.rec.zst"]);
    for (file, flag) in [("scheduler.yaml", "--config"), ("a.rec", "--rec"), ("a.rec.zst", "--rec")] {
        let done = dir.run(&["run", "-f", "node.yaml", "-f", file]);
        assert_eq!((done.code, done.stdout.as_str()), (2, ""), "{done:?}");
        assert!(done.stderr.starts_with(&format!("schedscope: {file}: a ")), "{done:?}");
        assert!(done.stderr.contains(flag), "{done:?}");
    }
}

#[test]
fn input_without_nodes_is_an_error_for_every_analysis() {
    let dir = TestDir::with(&[("pod.yaml", FITS)]);
    for command in [
        "run",
        "explain web",
        "fix web",
        "capacity web",
        "whatif drain n1",
        "compare --configs default,default",
    ] {
        let done = dir.run(&command.split(' ').chain(["-f", "pod.yaml"]).collect::<Vec<_>>());
        let error = "schedscope: pod.yaml has no Nodes. To use those of the built-in sample, add --sample. For other nodes, \
                     add -f with the output of schedscope generate, or with a dump: schedscope dump -o cluster.tar.gz\n";
        assert_eq!((done.code, done.stdout.as_str(), done.stderr.as_str()), (2, "", error), "{command}");
    }
}

#[test]
fn the_error_for_missing_nodes_names_the_likely_cause() {
    let dir = TestDir::with(&[
        ("described/pod.yaml", FITS),
        ("described/nodes.txt", "Name:               n1\nRoles:              <none>\n"),
        ("bundle/cluster-resources/pods/shop.json", "[]"),
        ("bundle/cluster-resources/nodes-errors.json", r#"["nodes is forbidden: User \"a\" cannot list"]"#),
    ]);
    let hint = "\nskipped described/nodes.txt: the output of kubectl describe, not a manifest. Save the objects with: \
                kubectl get -o yaml\n";
    let described = dir.run(&["run", "-f", "described"]);
    assert!(described.stderr.ends_with(hint), "{described:?}");
    let bundle = dir.run(&["run", "-f", "bundle"]);
    assert!(
        bundle.stderr.starts_with("schedscope: bundle has no Nodes: listing them was forbidden."),
        "{bundle:?}"
    );
}

#[test]
fn an_invalid_object_in_a_directory_is_skipped_unless_strict() {
    let invalid = FITS.replace("name: web", "name: bad").replace("cpu: '1'", "cpu: 1x");
    let dir = TestDir::with(&[("d/node.yaml", NODE), ("d/pods/all.yaml", &format!("{FITS}---\n{invalid}"))]);
    let location =
        "d/pods/all.yaml:9:69: document 2: Pod shop/bad: spec.containers[0].resources.requests.cpu";
    let lenient = dir.run(&["run", "-f", "d"]);
    assert!(
        lenient.stderr.starts_with("Loaded 1 node, 1 pod (1 pending) from d: 1 invalid object, 2 files\n")
    );
    assert!(lenient.stderr.contains(location) && lenient.stdout.contains("1 bound"), "{lenient:?}");
    let strict = dir.run(&["run", "-f", "d", "--strict"]);
    assert_eq!((strict.code, strict.stdout.as_str()), (2, ""));
    assert!(strict.stderr.starts_with(&format!("schedscope: {location}")), "{strict:?}");
}

#[test]
fn skipped_files_and_many_unused_kinds_are_listed_only_with_verbose() {
    let widgets: String = (0..7)
        .map(|n| format!("---\napiVersion: example.com/v1\nkind: Widget{n}\nmetadata: {{name: w}}\n"))
        .collect();
    let dir =
        TestDir::with(&[("d/node.yaml", NODE), ("d/widgets.yaml", &widgets), ("d/a\x1b[2J.log", "up\n")]);
    assert_eq!(
        dir.run(&["run", "-f", "d"]).stderr,
        "Loaded 1 node, 0 pods (0 pending) from d: 3 files, 1 skipped (-v lists them)\n\
         schedscope: skipped 7 objects of 7 kinds that no plugin uses (-v lists them)\n"
    );
    let verbose = dir.run(&["run", "-f", "d", "-v"]);
    assert!(
        verbose.notices().starts_with("schedscope: skipped d/a\u{fffd}[2J.log: not a manifest\n"),
        "{verbose:?}"
    );
    assert!(verbose.notices().contains("example.com/v1/Widget6 (1)"), "{verbose:?}");
}

#[test]
fn input_without_objects_lists_the_first_skipped_files() {
    let dir = TestDir::with(&[("d/a", "x"), ("d/b", "x"), ("d/c", "x"), ("d/nodes", "NAME   STATUS\n")]);
    let done = dir.run(&["run", "-f", "d"]);
    assert_eq!(done.code, 2);
    assert_eq!(
        done.stderr,
        "schedscope: no objects found in d. Create a complete dump with: schedscope dump -o cluster.tar.gz\n\
         skipped d/nodes: a table, not a manifest. Save the objects with: kubectl get -o yaml\n\
         skipped d/a: not a manifest\n\
         skipped d/b: not a manifest\n\
         skipped 1 more file (-v lists them)\n"
    );
}

#[test]
fn pasted_text_is_named_and_answered_with_the_command_to_run() {
    let rejection =
        "0/2 nodes are available: 2 node(s) didn't match pod anti-affinity rules. preemption: not eligible";
    let dump = "schedscope dump -o cluster.tar.gz";

    for (text, what, command) in [
        (
            format!("Warning  FailedScheduling  16s  default-scheduler  {rejection}"),
            "a scheduler's message",
            dump,
        ),
        (rejection.to_owned(), "a scheduler's message", dump),
        (
            format!("LAST SEEN   TYPE      REASON\n16s   Warning   FailedScheduling   {rejection}"),
            "a table",
            dump,
        ),
        ("$ kubectl get pods\nNAME READY STATUS\nweb 0/1 Pending".to_owned(), "a table", dump),
        (
            format!("I0301 12:00:00.1 1 scheduler.go:9] \"Unable to schedule pod\" err=\"{rejection}\""),
            "a log",
            dump,
        ),
        (r#"{"level":"ERROR","message":"could not schedule pod"}"#.to_owned(), "a log", dump),
        (
            "QoS Class:  Burstable\nNode-Selectors:  disk=ssd".to_owned(),
            "the output of kubectl describe",
            dump,
        ),
        (
            "Events:\n  Type  Reason\n  Warning  FailedMount  x: y: z".to_owned(),
            "the output of kubectl describe",
            dump,
        ),
        (
            "kind: Deployment\nreplicaCount: 2\nimage:\n  tag: v1".to_owned(),
            "the values of a Helm chart",
            "helm template",
        ),
    ] {
        let done = TestDir::with(&[("pasted.txt", &text)]).run(&["pending", "-f", "pasted.txt"]);

        assert_eq!(done.code, 2, "{done:?}");
        assert!(done.stderr.contains(&format!("pasted.txt: {what}, not a manifest")), "{text}: {done:?}");
        assert!(done.stderr.contains(command), "{done:?}");
    }
}

#[test]
fn a_broken_manifest_that_quotes_a_message_keeps_its_syntax_error() {
    let text = "apiVersion: v1\nkind: Pod\nstatus:\n  message: 0/2 nodes are available: 2 Insufficient cpu";
    let done = TestDir::with(&[("pod.yaml", text)]).run(&["pending", "-f", "pod.yaml"]);

    assert!(done.stderr.contains("mapping values are not allowed"), "{done:?}");
}
