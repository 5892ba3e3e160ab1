//! Checks that the commands of the README share their build, and that each crate can be built alone.

use std::collections::BTreeSet;

use super::{root, sources};
use crate::support::process::Command;

/// Returns the edges of a dependency graph, each as `PARENT FEATURES -> CHILD FEATURES`.
///
/// Cargo resolves the features of a package separately for build scripts and for the program, so a list of packages
/// would not show every difference.
fn dependency_edges(selection: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .envs(std::env::vars_os())
        .current_dir(root())
        .args(["tree", "--locked", "--color=never", "--target=host-tuple"])
        .args(["--prefix=depth", "--format= {p} [{f}]"])
        .args(selection)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let tree = String::from_utf8_lossy(&output.stdout);
    let mut ancestors: Vec<&str> = Vec::new();
    let mut edges = BTreeSet::new();
    for (depth, package) in tree.lines().filter_map(|line| line.split_once(' ')) {
        let package = package.trim_end_matches(" (*)");
        ancestors.truncate(depth.parse().unwrap());
        if let Some(parent) = ancestors.last() {
            edges.insert(format!("{parent} -> {package}"));
        }
        ancestors.push(package);
    }
    edges
}

#[test]
fn cargo_test_reuses_every_package_that_cargo_run_built() {
    let run = dependency_edges(&["--package=schedscope", "--edges=normal,build"]);
    let test = dependency_edges(&["--edges=normal,build,dev"]);
    assert!(!run.is_empty(), "cargo tree listed no dependencies");
    let rebuilt: Vec<&str> = run.difference(&test).map(String::as_str).collect();
    assert!(
        rebuilt.is_empty(),
        "tests enable more features of these packages; enable them in [dependencies] of Cargo.toml too:\n{}",
        rebuilt.join("\n")
    );
}

/// `cargo package` finds this too, but only after building every crate again.
#[test]
fn a_crate_embeds_only_its_own_files() {
    let mut violations = Vec::new();
    for (file, text) in sources().into_iter().filter(|(file, _)| !file.ends_with("/tests.rs")) {
        let code: String = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let depth = file.matches('/').count().saturating_sub(1);

        for arguments in code.split("include_str!").skip(1).chain(code.split("include_bytes!").skip(1)) {
            let path = arguments.split('"').nth(1).unwrap();
            // The root package includes this page, whose examples are its documentation tests.
            if path.matches("../").count() > depth && !path.ends_with("plugins.md") {
                violations.push(format!("{file}: {path}"));
            }
        }
    }
    assert!(violations.is_empty(), "these are not in the published package:\n{}", violations.join("\n"));
}
