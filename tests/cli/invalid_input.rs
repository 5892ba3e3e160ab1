//! Tests invalid input: the error message, its location, and the absence of other output.

use super::{FITS, NODE, TestDir};

/// Asserts that `run` and `sandbox` reject `text` as `broken.yaml` with the same error, and returns that
/// error.
#[track_caller]
fn error_for(text: &str) -> String {
    let dir = TestDir::with(&[("broken.yaml", text)]);
    let done = dir.run(&["run", "-f", "broken.yaml"]);
    assert_eq!((done.code, done.stdout.as_str()), (2, ""), "{done:?}");
    let console = dir.run(&["sandbox", "-f", "broken.yaml"]);
    assert_eq!((console.code, console.stdout.as_str()), (2, ""), "{console:?}");
    assert_eq!(console.stderr, done.stderr, "`run` and `sandbox` disagree");
    done.stderr
}

#[test]
fn error_names_file_document_object_field_and_position() {
    let text = format!("{NODE}---\n{}", FITS.replace("cpu: '1'", "cpu: 1x"));
    assert_eq!(
        error_for(&text),
        "schedscope: broken.yaml:9:69: document 2: Pod shop/web: spec.containers[0].resources.requests.cpu: \"1x\" is \
         not a quantity: it must be a number and a suffix, like 500m, 1.5Gi or 2e3\n"
    );
}

#[test]
fn position_is_the_start_of_the_invalid_value() {
    for (text, at) in [
        (FITS.replace("cpu: '1'", "cpu: 1x"), "1x"),
        (FITS.replace("containers: [", "priority: soon, containers: ["), "soon"),
        (FITS.replace("containers: [", "nodeName: [n1], containers: ["), "[n1]"),
        (NODE.replace("cpu: '4'", "cpu: '4 cores'"), "'4 cores'"),
        (NODE.replace("labels: {", "labels: {a: [b], "), "[b]"),
        ("apiVersion: v1\nkind: Pod\nmetadata:\n\tname: x\n".to_owned(), "name: x"),
    ] {
        let stderr = error_for(&text);
        let position: Vec<usize> =
            stderr.split(':').skip(2).take(2).map(|number| number.parse().unwrap()).collect();
        let pointed: String =
            text.lines().nth(position[0] - 1).unwrap().chars().skip(position[1] - 1).collect();
        assert!(pointed.starts_with(at), "{pointed:?} is pointed at, not {at:?}:\n{stderr}");
    }
}

#[test]
fn multiple_errors_are_reported_together() {
    let text = format!(
        "{}---\n{}---\n{}",
        NODE.replace("cpu: '4'", "cpu: four"),
        FITS.replace("cpu: '1'", "cpu: 1x"),
        FITS.replace("name: web", "name: ''")
    );
    let stderr = error_for(&text);
    for part in [
        "document 1: Node n1: status.allocatable.cpu",
        "document 2: Pod shop/web: spec.containers[0]",
        "document 3: Pod",
    ] {
        assert!(stderr.contains(part), "{part} is not in\n{stderr}");
    }
}

#[test]
fn objects_that_admission_would_reject_are_rejected() {
    for (text, words) in [
        (FITS.replace("containers: [", "priorityClassName: lost, containers: ["), &["shop/web", "lost"][..]),
        (
            FITS.replace("cpu: '1'", "cpu: '-2'").replace("name: web", "name: web, uid: stored"),
            &[
                "broken.yaml:4:",
                "Pod shop/web: spec.containers[0].resources.requests.cpu: Invalid value: \"-2\": must be greater \
                     than or equal to 0",
            ][..],
        ),
    ] {
        let stderr = error_for(&text);
        for word in words {
            assert!(stderr.contains(word), "{word} is not in\n{stderr}");
        }
    }
}

#[test]
fn non_manifest_input_is_rejected_with_a_message() {
    for (text, word) in [
        ("hello, world\n", "document 1"),
        ("- a\n- b\n", "document 1"),
        ("{\"kind\": \"Pod\"", "broken.yaml:1"),
        ("<html><body>502 Bad Gateway</body></html>\n", "document 1"),
        ("kind: Pod\nkind: Node\n", "kind"),
        ("a: &a [*a]\n", "broken.yaml:1"),
        ("a: *nowhere\n", "broken.yaml:1"),
        ("apiVersion: v1\nkind: Pod\n", "metadata"),
        ("apiVersion: v1\nkind: List\nitems: {}\n", "items"),
        ("kind: Pod\nmetadata: {name: x}\n", "apiVersion"),
        ("error: the server doesn't have a resource type \"podz\"\n", "an error of kubectl"),
        ("%YAML 9.9\n---\n\u{0}\n", "broken.yaml"),
    ] {
        let stderr = error_for(text);
        assert!(stderr.starts_with("schedscope: broken.yaml"), "{stderr}");
        assert!(stderr.contains(word), "{word} is not in\n{stderr}");
        assert!(!stderr.contains("panicked"), "{stderr}");
    }
}

#[test]
fn deep_nesting_and_alias_bombs_are_rejected() {
    let deep = format!("a: {}{}", "[".repeat(100_000), "]".repeat(100_000));
    let deep_json = format!("{}{}", "{\"a\":".repeat(100_000), "}".repeat(100_000));
    let mut laughs = String::from("a0: &a0 [x,x,x,x,x,x,x,x,x]\n");
    for i in 1..40 {
        laughs.push_str(&format!("a{i}: &a{i} [{}]\n", vec![format!("*a{}", i - 1); 9].join(",")));
    }
    for text in [deep, deep_json, laughs] {
        let stderr = error_for(&text);
        assert!(
            stderr.len() < 3000 && !stderr.contains("panicked"),
            "{} bytes: {}",
            stderr.len(),
            &stderr[..300]
        );
    }
}

#[test]
fn unreadable_files_are_named_in_the_error() {
    let dir = TestDir::new();
    std::fs::create_dir(dir.path().join("empty")).unwrap();
    dir.write("latin1.yaml", b"kind: Pod # caf\xe9\n");
    for (file, words) in [
        ("nowhere.yaml", &["nowhere.yaml", "no such file"][..]),
        ("empty", &["no objects found in empty"]),
        ("latin1.yaml", &["latin1.yaml", "UTF-8"]),
    ] {
        let done = dir.run(&["run", "-f", file]);
        assert_eq!((done.code, done.stdout.as_str()), (2, ""), "{file}: {done:?}");
        for word in words {
            assert!(done.stderr.contains(word), "{file}: {word} is not in\n{}", done.stderr);
        }
    }
    let done = dir.run(&["run", "-f", "-", "-f", "-"]);
    assert!(done.code == 2 && done.stderr.contains("twice"), "{done:?}");
}

#[test]
fn one_invalid_file_fails_the_whole_run() {
    let dir = TestDir::with(&[("a.yaml", NODE), ("b.yaml", &FITS.replace("name: c", "name: [c]"))]);
    let done = dir.run(&["run", "-f", "a.yaml", "-f", "b.yaml"]);
    assert_eq!((done.code, done.stdout.as_str()), (2, ""));
    assert!(done.stderr.starts_with("schedscope: b.yaml:4:"), "{}", done.stderr);
}
