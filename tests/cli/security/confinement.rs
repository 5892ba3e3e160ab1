//! Scenarios, lessons and snapshots read only regular files below their directory and call extenders
//! only if allowed.

use super::{assert_rejected, config_with_extender};
use crate::cli::{FITS, NODE, TestDir};
use crate::support::extender::ExtenderServer;

const OUTSIDE: &str = "only files below";

fn dir() -> TestDir {
    let cluster = format!("{NODE}---\n{FITS}");
    TestDir::with(&[("private.yaml", &cluster), ("received/data/cluster.yaml", &cluster)])
}

/// A scenario for each field that names a file.
fn scenarios(file: &str) -> [String; 7] {
    let sample = "cluster: {sample: true}\n";
    [
        format!("cluster: {{files: ['{file}']}}"),
        format!("{sample}config: '{file}'"),
        format!("{sample}steps: [{{at: 1s, do: 'apply {file}'}}]"),
        format!("{sample}steps: [{{at: 1s, do: 'add {file}'}}]"),
        format!("{sample}steps: [{{at: 1s, do: 'config {file}'}}]"),
        format!("{sample}arrivals: [{{process: every, every: 1s, count: 1, file: '{file}'}}]"),
        format!("{sample}arrivals: [{{process: recording, recording: '{file}'}}]"),
    ]
}

fn lesson(file: &str) -> String {
    format!(
        "title = 't'\ntopic = 't'\ntext = 't'\nfiles = ['{file}']\n\
         [[question]]\nask = 'Which node?'\nanswer = 'node(shop/web)'\nexpect = 'n1'\n"
    )
}

#[track_caller]
fn assert_unreadable(dir: &TestDir, file: &str, reason: &str) {
    for scenario in scenarios(file) {
        dir.write("received/scenario.yaml", scenario);
        assert_rejected(&dir.run(&["run", "--scenario", "received/scenario.yaml"]), &[file, reason]);
    }
    dir.write("received/lesson.toml", lesson(file));
    assert_rejected(&dir.run(&["learn", "--check", "received/lesson.toml"]), &[file, reason]);
}

#[test]
fn a_file_below_the_directory_is_read() {
    let dir = dir();
    dir.write("received/scenario.yaml", &scenarios("./data/cluster.yaml")[0]);
    let done = dir.run(&["run", "--scenario", "received/scenario.yaml"]);
    assert!(done.code == 0 && done.stdout.contains("shop/web"), "{done:?}");
}

#[test]
fn a_path_that_leaves_the_directory_is_rejected() {
    let dir = dir();
    let absolute = dir.path().join("private.yaml");
    for file in ["../private.yaml", "data/../../private.yaml", "../missing.yaml", absolute.to_str().unwrap()]
    {
        assert_unreadable(&dir, file, OUTSIDE);
    }
}

#[cfg(unix)]
#[test]
fn a_link_that_leaves_the_directory_is_rejected() {
    let dir = dir();
    std::os::unix::fs::symlink("../private.yaml", dir.path().join("received/link.toml")).unwrap();
    std::os::unix::fs::symlink("..", dir.path().join("received/up")).unwrap();
    assert_rejected(&dir.run(&["learn", "--check", "received"]), &["link.toml", OUTSIDE]);
    assert_unreadable(&dir, "link.toml", OUTSIDE);
    assert_unreadable(&dir, "up/private.yaml", OUTSIDE);
}

#[cfg(unix)]
#[test]
fn only_regular_files_are_opened() {
    let dir = dir();
    let _socket = std::os::unix::net::UnixListener::bind(dir.path().join("received/socket")).unwrap();
    assert_unreadable(&dir, "socket", "not a regular file");
    assert_unreadable(&dir, "data", "not a regular file");
}

#[test]
fn a_dash_is_a_file_name_and_not_standard_input() {
    let dir = TestDir::with(&[("scenario.yaml", &scenarios("-")[0])]);
    assert_rejected(&dir.run_with(&["run", "--scenario", "scenario.yaml"], NODE), &["-: no such file"]);
}

#[test]
fn an_embedded_extender_is_called_only_with_the_flag() {
    let server = ExtenderServer::start(|_, _| None);
    let address = server.address;
    let config = config_with_extender(&format!(r#""urlPrefix": "http://{address}", "filterVerb": "filter""#));
    let dir = dir();
    dir.write("received/config.json", &config);
    dir.write("received/inline.yaml", format!("cluster: {{sample: true}}\nlasts: 1s\nconfig: {config}"));
    dir.write("received/file.yaml", "cluster: {sample: true}\nlasts: 1s\nconfig: config.json");
    for args in [
        &["run", "--scenario", "received/inline.yaml"][..],
        &["run", "--scenario", "received/file.yaml"],
        &["compare", "--configs", "default,default", "--scenario", "received/file.yaml"],
    ] {
        let done = dir.run(args);
        let warning = format!("Extenders omitted from the configuration: http://{address}");
        assert!(done.stdout.contains(&warning) || done.stderr.contains(&warning), "{done:?}");
        assert_eq!(server.take_requests().len(), 0, "{args:?}");
        let done = dir.run(&[args, &["--allow-extenders"]].concat());
        assert!(done.code == 0 && !server.take_requests().is_empty(), "{done:?}");
    }

    let with_extender = format!("config-file = 'config.json'\n{}", lesson("data/cluster.yaml"));
    dir.write("received/lesson.toml", with_extender);
    let done = dir.run(&["learn", "--check", "received/lesson.toml"]);
    assert!(done.code < 2 && server.take_requests().is_empty(), "{done:?}");
}

#[test]
fn an_allowed_extender_cannot_use_a_key_outside_the_directory() {
    let config = config_with_extender(
        r#""urlPrefix": "https://127.0.0.1:9", "tlsConfig": {"keyFile": "../private.yaml"}"#,
    );
    let dir = dir();
    dir.write("received/scenario.yaml", format!("cluster: {{sample: true}}\nconfig: {config}"));
    let done = dir.run(&["run", "--scenario", "received/scenario.yaml", "--allow-extenders"]);
    assert_rejected(&done, &["extenders[0].tlsConfig.keyFile", OUTSIDE]);

    let config_map =
        format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: c}}\ndata: {{config: '{config}'}}");
    dir.write("received/map.yaml", config_map);
    let done = dir.run(&["run", "--config", "received/map.yaml", "--allow-extenders"]);
    assert_rejected(&done, &["extenders[0].tlsConfig.keyFile", OUTSIDE]);
}
