//! `recording export` on the command line, and snapshots of kube-scheduler-simulator.

use std::fs;

use serde_json::{Value, json};

use super::{TestDir, shop};
use crate::support::process::{Command, program};
use crate::support::svg::{frames, still};

fn recorded() -> TestDir {
    let dir = TestDir::with(&[("shop.yaml", &shop())]);
    let done = dir.run(&["run", "-f", "shop.yaml", "--record", "a.rec"]);
    assert!(done.stderr.contains(" inputs to a.rec"), "{done:?}");
    dir
}

#[test]
fn recording_exports_as_asciicast_markdown_and_svg() {
    let dir = recorded();
    let asciicast = dir.run(&["recording", "export", "a.rec", "--cast"]);
    assert_eq!((asciicast.code, &*asciicast.stderr), (0, ""));
    let header: Value = serde_json::from_str(asciicast.stdout.lines().next().unwrap()).unwrap();
    assert_eq!((&header["version"], &header["term"]["cols"]), (&json!(3), &json!(120)));
    let report = dir.run(&["recording", "export", "a.rec", "--markdown", "--from", "1", "--to", "cycle:2"]);
    assert_eq!(report.code, 0, "{report:?}");
    assert!(
        report.stdout.starts_with("# shop.yaml\n") && report.stdout.contains("## Summary: "),
        "{report:?}"
    );
    let done = dir.run(&[
        "recording",
        "export",
        "a.rec",
        "--svg",
        "--at",
        "1",
        "--size",
        "80x24",
        "--theme",
        "light",
        "-o",
        "a.svg",
    ]);
    assert_eq!((done.code, &*done.stdout, &*done.stderr), (0, "", ""));
    let svg = fs::read_to_string(dir.path().join("a.svg")).unwrap();
    assert!(svg.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"738\""));
    let again = dir.run(&["recording", "export", "a.rec", "--svg", "-o", "a.svg"]);
    assert_eq!(again.code, 2, "{again:?}");
    assert_eq!(fs::read_to_string(dir.path().join("a.svg")).unwrap(), svg, "nothing is replaced");
}

#[test]
#[ignore = "slow"]
fn extension_of_the_output_selects_the_format() {
    let dir = recorded();
    for (name, start) in
        [("a.html", "<!DOCTYPE html>"), ("a.MD", "# shop"), ("a.cast", "{"), ("a.svg", "<svg")]
    {
        let done = dir.run(&["recording", "export", "a.rec", "--to", "1", "-o", name]);
        assert_eq!((done.code, &*done.stderr), (0, ""));
        assert!(fs::read_to_string(dir.path().join(name)).unwrap().starts_with(start), "{name}");
    }

    let done = dir.run(&["recording", "export", "a.rec", "--cast", "-o", "b.html"]);
    assert!(done.code == 2 && done.stderr.contains("omit the flag"), "{done:?}");
}

#[test]
fn built_in_recordings_replace_no_file() {
    let dir = TestDir::with(&[("index.html", "mine")]);
    let done = dir.run(&["recording", "export", "--built-in", "-o", "."]);
    assert!(done.code == 2 && done.stderr.contains("not empty"), "{done:?}");
    assert_eq!(fs::read_to_string(dir.path().join("index.html")).unwrap(), "mine");
}

#[test]
fn animation_shows_one_cycle_at_a_time_and_the_first_without_css() {
    use schedscope_sandbox::testkit::sandboxes::{node, pod};
    let pods: String = (1..=3).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    let dir = TestDir::with(&[("three.yaml", &(node("node-1", "4") + &pods))]);
    dir.run(&["run", "-f", "three.yaml", "--record", "a.rec"]);
    let export = "recording export a.rec --animated-svg --from 1 --to 3 --frame-min 1s --frame-max 2s";
    let done = dir.run(&export.split(' ').collect::<Vec<_>>());
    assert_eq!((done.code, &*done.stderr), (0, ""));
    let (svg, frames) = (&done.stdout, frames(&done.stdout));
    // The frames last 1s, 1s and 2s.
    assert_eq!(frames.keys().copied().collect::<Vec<_>>(), [0, 25_000, 50_000]);
    assert!(svg.contains("animation:4000ms step-end infinite"));
    assert_eq!(still(svg), frames[&0]);
    for (cycle, frame) in (1..).zip(frames.values()) {
        let shown: Vec<bool> =
            (1..=3).map(|n| frame.to_lowercase().contains(&format!("cycle {n}"))).collect();
        assert!(shown[cycle - 1] && !shown[cycle..].contains(&true), "cycle {cycle}: {frame}");
    }
    assert!(!svg.contains("<script"));
}

#[test]
#[ignore = "slow"]
fn animation_of_too_many_cycles_is_refused() {
    use schedscope_sandbox::testkit::sandboxes::{node, pod};
    let pods: String = (0..301).map(|n| pod(&format!("web-{n}"), "8", "", "")).collect();
    let dir = TestDir::with(&[("many.yaml", &(node("node-1", "4") + &pods))]);
    dir.run(&["run", "-f", "many.yaml", "--record", "a.rec"]);
    let done = dir.run(&["recording", "export", "a.rec", "--animated-svg", "--size", "80x24"]);
    assert!(done.code == 2 && done.stdout.is_empty() && done.stderr.contains("--from and --to"), "{done:?}");
}

#[test]
fn failed_export_reports_an_error_and_leaves_no_file() {
    let dir = recorded();
    let assert_fails = |args: &[&str], code: i32, words: &str| {
        let mut all = vec!["recording", "export"];
        all.extend(args);
        all.extend(["-o", "out"]);
        let done = dir.run(&all);
        assert_eq!(done.code, code, "{args:?}: {done:?}");
        assert!(done.stderr.contains(words), "{args:?}: {done:?}");
        assert!(!dir.path().join("out").exists(), "{args:?}");
    };
    assert_fails(&["a.rec", "--cast", "--to", "marker:x"], 2, "has no marker \"x\": it has no markers");
    assert_fails(&["a.rec", "--cast", "--size", "20x5"], 2, "--size: \"20x5\" is not a size such as 120x36");
    assert_fails(&["a.rec", "--svg", "--at", "soon"], 2, "has no marker \"soon\"");
    assert_fails(&["a.rec", "--svg", "--at", "101%"], 2, "\"101%\" is not a position: expected 12 or");
    assert_fails(&["a.rec", "--svg", "--theme", "pink"], 2, "unknown theme \"pink\"");
    assert_fails(&["a.rec"], 2, "name an .html, .md, .cast or .svg file with -o");
    assert_fails(&["a.rec", "--html", "--at", "1"], 2, "--at is only for an SVG screenshot");
    assert_fails(&["a.rec", "--markdown", "--ascii"], 2, "cannot be used with Markdown");
    assert_fails(&["a.rec", "--cast", "--svg"], 2, "cannot be used with");
    assert_fails(&["shop.yaml", "--cast"], 2, "it is not a recording");
    let mut bytes = fs::read(dir.path().join("a.rec")).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    dir.write("damaged.rec", &bytes);
    assert_fails(&["damaged.rec", "--markdown"], 4, "is damaged");
}

#[test]
fn truncated_recording_is_exported_up_to_the_truncation() {
    let dir = recorded();
    let bytes = fs::read(dir.path().join("a.rec")).unwrap();
    dir.write("cut.rec", &bytes[..bytes.len() - 40]);
    let done = dir.run(&["recording", "export", "cut.rec", "--markdown"]);
    assert_eq!(done.code, 1, "{done:?}");
    assert!(done.stderr.contains("it is truncated at byte"), "{done:?}");
    assert!(done.stdout.contains("The recording is incomplete: it is truncated"), "{done:?}");
}

#[test]
#[ignore = "slow"]
fn recordings_and_asciicasts_are_the_same_in_every_time_zone_and_locale() {
    assert_reproducible(Command::schedscope);
}

#[test]
#[ignore = "needs taskset"]
fn recordings_and_asciicasts_are_the_same_on_one_cpu() {
    // CPU 0 need not be available in a container.
    let status = fs::read_to_string("/proc/self/status").expect("taskset needs Linux");
    let allowed = status.lines().find_map(|line| line.strip_prefix("Cpus_allowed_list:")).unwrap();
    let cpu = allowed.trim().split([',', '-']).next().unwrap();
    assert_reproducible(|| {
        let mut command = Command::new("taskset");
        command.args(["-c", cpu]).arg(program());
        command
    });
}

/// Checks that the program, started by `command`, writes the same bytes in several time zones and locales.
fn assert_reproducible(command: impl Fn() -> Command) {
    let dir = recorded();
    let places: &[&[(&str, &str)]] = &[
        &[("TZ", "Asia/Kathmandu"), ("LANG", "tr_TR.UTF-8"), ("LC_ALL", "tr_TR.UTF-8")],
        &[("TZ", "America/St_Johns"), ("LANG", "C"), ("LC_ALL", "C"), ("NO_COLOR", "1"), ("TERM", "dumb")],
        &[("TZ", "UTC"), ("COLORTERM", "truecolor"), ("LC_ALL", "ar_EG.UTF-8"), ("COLUMNS", "40")],
    ];
    let asciicast = dir.run(&["recording", "export", "a.rec", "--cast"]).stdout;
    let checked = dir.run(&["replay", "--check", "a.rec"]).stdout;
    for (number, place) in places.iter().enumerate() {
        let run = |args: &[&str]| {
            let mut command = command();
            command.args(args).current_dir(dir.path()).envs(place.iter().copied());
            let done = command.output().unwrap();
            String::from_utf8(done.stdout).unwrap()
        };
        assert_eq!(run(&["replay", "--check", "a.rec"]), checked);
        assert!(run(&["recording", "export", "a.rec", "--cast"]) == asciicast, "{place:?}");
        let name = format!("{number}.rec");
        run(&["run", "-f", "shop.yaml", "--record", &name]);
        let read = |name: &str| fs::read(dir.path().join(name)).unwrap();
        assert!(read(&name) == read("a.rec"), "{place:?}");
    }
}

/// Returns a snapshot as the simulator exports it, whose items have no `kind`.
fn snapshot() -> Value {
    json!({
        "pods": [{"metadata": {"name": "web", "namespace": "shop"},
                  "spec": {"containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}]}}],
        "nodes": [{"metadata": {"name": "n1"}, "status": {"allocatable": {"cpu": "4", "memory": "1Gi", "pods": "9"}}}],
        "pvs": [], "pvcs": null,
        "storageClasses": [{"metadata": {"name": "slow"}, "provisioner": "x"}],
        "priorityClasses": [{"metadata": {"name": "high"}, "value": 1000}],
        "namespaces": [{"metadata": {"name": "shop"}}],
        "schedulerConfig": {"parallelism": 16, "profiles": [{"schedulerName": "default-scheduler"}]}
    })
}

#[test]
fn simulator_snapshot_can_be_run() {
    let dir = TestDir::with(&[("snapshot.json", &snapshot().to_string())]);
    let done = dir.run(&["run", "-f", "snapshot.json"]);
    assert_eq!(done.code, 0, "{done:?}");
    assert!(done.stdout.contains("shop/web") && done.stdout.contains("1 bound, 0 pending"), "{done:?}");
    assert!(done.stderr.contains("snapshot.json: its schedulerConfig is not read"), "{done:?}");

    let mut wrong = snapshot();
    wrong["nodes"][0]["status"]["allocatable"]["cpu"] = "lots".into();
    wrong["pods"][0]["metadata"]["name"] = Value::Null;
    dir.write("wrong.json", serde_json::to_string_pretty(&wrong).unwrap());
    let done = dir.run(&["run", "-f", "wrong.json"]);
    assert_eq!(done.code, 2, "{done:?}");
    for word in ["wrong.json", "Node n1", "status.allocatable", "lots", "Pod pods[0]", ":30:18"] {
        assert!(done.stderr.contains(word), "{word} is not in {}", done.stderr);
    }
}
