//! Tests KubeSchedulerConfiguration on the command line. Its validation is tested elsewhere.

use super::{TestDir, dumps, placements, shop};

fn dir() -> TestDir {
    let configuration = std::fs::read_to_string(dumps().join("scheduler.yaml")).unwrap();
    TestDir::with(&[("scheduler.yaml", &configuration), ("dump.yaml", &shop()), ("broken.yaml", "kind: [")])
}

#[test]
fn configured_profiles_schedule_their_pods() {
    let dir = dir();
    // One pod in the dump has the scheduler name volcano, for which this configuration has a profile.
    let gang = |report: &serde_json::Value| placements(report)[0].1.to_owned();
    assert_eq!(gang(&dir.json(&["-f", "dump.yaml"])), "ignored");
    assert_eq!(gang(&dir.json(&["--config", "scheduler.yaml", "-f", "dump.yaml"])), "bound");
}

#[test]
fn invalid_config_fails_every_command_before_any_output() {
    let dir = dir();
    for args in [
        &["run", "--config", "broken.yaml"][..],
        &["run", "--feature-gates", "NoSuchGate=true"],
        &["run", "--config", "nowhere.yaml"],
        &["sandbox", "--config", "broken.yaml"],
        &["config", "view", "broken.yaml"],
        &["config", "view", "--changed", "broken.yaml"],
        &["config", "validate", "broken.yaml"],
        &["config", "validate", "nowhere.yaml"],
        &["run", "--config", "-", "-f", "-"],
    ] {
        let done = dir.run(args);
        assert_eq!((done.code, done.stdout.as_str()), (2, ""), "{args:?}: {done:?}");
        assert!(!done.stderr.is_empty() && !done.stderr.contains("panicked"), "{args:?}: {done:?}");
    }
}

#[test]
fn config_view_output_round_trips() {
    let dir = dir();
    let printed = dir.run(&["config", "view", "-o", "yaml", "scheduler.yaml"]);
    assert_eq!(printed.code, 0, "{printed:?}");
    // The second document lists the enabled plugins and is not a configuration.
    let configuration = printed.stdout.split("\n---\n").next().unwrap();
    dir.write("again.yaml", configuration);
    let again = dir.run(&["config", "view", "-o", "yaml", "again.yaml"]);
    assert_eq!((again.code, again.stdout), (0, printed.stdout));
}

#[test]
fn control_characters_in_a_config_are_escaped() {
    let evil = "\\e]2;pwned\\a\\u202e\\u009b31m";
    let head = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n";
    let dir = TestDir::with(&[
        ("name.yaml", &format!("{head}profiles: [{{schedulerName: \"x{evil}\"}}]\n")),
        ("field.yaml", &format!("{head}\"x{evil}\": 1\n")),
        (
            "plugin.yaml",
            &format!("{head}profiles: [{{plugins: {{filter: {{enabled: [{{name: \"x{evil}\"}}]}}}}}}]\n"),
        ),
    ]);
    for file in ["name.yaml", "field.yaml", "plugin.yaml"] {
        for args in [
            &["config", "view", file][..],
            &["config", "view", "-o", "yaml", file],
            &["config", "view", "--changed", file],
            &["config", "validate", file],
            &["run", "--config", file],
        ] {
            let done = dir.run(args);
            let text = done.stdout + &done.stderr;
            let hidden = text.chars().find(|c| (c.is_control() && *c != '\n') || *c == '\u{202e}');
            assert_eq!(hidden, None, "{args:?}: {text:?}");
        }
    }
}
