//! Source checks that the compiler does not enforce: module layering, file headers and forbidden words.

mod build;
mod plugin_api;
mod structure;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use schedscope_scheduler::config::{Behavior, Release};

use crate::support::is_updating;

/// The layers of the scheduler crate, each with the layers that it may import. Cargo enforces the order of crates.
const SCHEDULER_LAYERS: &[(&str, &[&str])] = &[
    ("config", &[]),
    ("framework", &["config"]),
    ("plugins", &["config", "framework"]),
    ("queue", &["config", "framework"]),
    ("cache", &["config", "framework"]),
];

/// The modules of the analysis crate. Each may import only those before it.
const ANALYSIS_ORDER: &str = "
    wording document analysis provenance instruction cluster event_log past rerun
    causes autoscaling evidence diagnosis next_steps
    traces placement rollout limits warnings subject json
    questions/pending questions/explain questions/whatif questions/capacity questions/compare questions/fix questions/audit";

/// The module of the scheduler crate that every layer may import.
const SHARED_MACROS: &str = "named_enum";

/// APIs and crates that may be used only under the listed module paths.
const ONLY_IN: &[(&str, &[&str])] = &[
    (
        "std::fs",
        &[
            "cli",
            "cluster/audit",
            "cluster/metrics",
            "files",
            "https/certs",
            "input",
            "recording/index",
            "recording/recorder",
            "runner/bench",
            "session/flight/directory",
            "session/journal/directory",
            "tui/event_loop",
            "tui/commands",
            "tui/remote",
        ],
    ),
    ("std::env", &["cli", "tui/lib", "tui/terminal", "tui/event_loop"]),
    // Device selectors and the argument parsers only parse IP addresses. They open no connections.
    (
        "std::net",
        &[
            "cli/commands/sandbox",
            "cli/commands/serve",
            "apiserver",
            "cluster/extender",
            "https",
            "session/serving",
            "cel",
        ],
    ),
    (
        "std::thread",
        &[
            "cli/output/progress",
            "cluster",
            "input/threads",
            "recording/recorder",
            "runner/bench",
            "runner/lib",
            "session",
            "tui/event_loop",
            "tui/signals",
            "tui/terminal",
            "tui/remote",
        ],
    ),
    (
        "Instant::now",
        &[
            "apiserver",
            "cluster",
            "debugger/history",
            "debugger/recorded/scan",
            "https/listener",
            "metrics/plugin_latency",
            "recording/recorder",
            "runner/bench",
            "sandbox/job",
            "session",
            "tui/event_loop",
            "tui/plain",
            "tui/remote",
        ],
    ),
    ("quanta", &["metrics/meter"]),
    ("SystemTime", &["cluster/clock", "cli", "files/stamp", "tui/log_lines"]),
    ("ratatui", &["tui"]),
    ("crossterm", &["tui/terminal", "tui/event_loop", "tui/remote", "tui/keymap", "cli"]),
];

fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

fn rust_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).expect("a directory of the repository") {
        let path = entry.expect("an entry of it").path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    files
}

/// The package `schedscope-conformance`. It is below `tests`, but follows the rules for library code.
const RUNNER: &str = "tests/runner";

/// Returns the text of each library source file, without its unit tests, by path relative to `src` or `tests`.
fn sources() -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for (base, directory) in [("src", "src"), ("tests", RUNNER)] {
        for path in rust_files(&root().join(directory)) {
            let name = path.strip_prefix(root().join(base)).expect("below the base");
            if name.iter().nth(1) != Some("tests".as_ref()) {
                let text = fs::read_to_string(&path).expect("a source file");
                sources.insert(name.to_string_lossy().replace('\\', "/"), without_unit_tests(&text));
            }
        }
    }
    sources
}

/// Returns the text of a file up to its unit test module.
fn without_unit_tests(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let is_test_module = |at: usize| {
        lines[at] == "#[cfg(test)]"
            && lines[at..]
                .iter()
                .find(|line| !line.starts_with('#'))
                .is_some_and(|line| line.starts_with("mod tests {"))
    };
    let end = (0..lines.len()).find(|at| is_test_module(*at)).unwrap_or(lines.len());
    lines[..end].join("\n")
}

/// Returns the non-comment lines of a file, numbered from 1.
fn code_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.lines()
        .enumerate()
        .map(|(i, line)| (i + 1, line))
        .filter(|(_, line)| !line.trim_start().starts_with("//"))
}

#[test]
fn modules_of_the_analysis_crate_import_one_way() {
    let order: Vec<&str> = ANALYSIS_ORDER.split_whitespace().collect();
    // The crate re-exports the questions, so an import does not name their directory.
    let rank_of_import = |name: &str| order.iter().position(|path| path.rsplit('/').next() == Some(name));

    let mut violations = Vec::new();
    for (file, text) in sources() {
        let Some(path) = file.strip_prefix("analysis/") else { continue };
        if matches!(path, "lib.rs" | "questions/mod.rs") || path.ends_with("tests.rs") {
            continue;
        }

        let is_in = |module: &&str| Path::new(path.trim_end_matches(".rs")).starts_with(module);
        let rank = order.iter().position(is_in).unwrap_or_else(|| panic!("{file} is not in ANALYSIS_ORDER"));
        for (number, line) in code_lines(&text).filter(|(_, line)| !line.contains("cfg_attr(test")) {
            for part in line.split("crate::").skip(1) {
                let target: String = part.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                if rank_of_import(&target).is_none_or(|target| target > rank) {
                    violations.push(format!("{file}:{number}: {} must not import {target}", order[rank]));
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn modules_import_only_from_lower_layers() {
    let mut violations = Vec::new();
    let sources = sources();
    for (layer, allowed) in SCHEDULER_LAYERS {
        let directory = format!("scheduler/{layer}/");
        let files: Vec<_> = sources.iter().filter(|(file, _)| file.starts_with(&directory)).collect();
        assert!(!files.is_empty(), "{directory} has no source files");
        for (file, text) in files {
            for (number, line) in code_lines(text) {
                for part in line.split("crate::").skip(1) {
                    let target: String =
                        part.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                    if target != *layer && target != SHARED_MACROS && !allowed.contains(&target.as_str()) {
                        violations.push(format!("{file}:{number}: {layer} must not import {target}"));
                    }
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn sandbox_and_cluster_do_not_depend_on_each_other() {
    assert!(!dependencies("sandbox").contains_key("schedscope-cluster"));
    assert!(!dependencies("cluster").contains_key("schedscope-sandbox"));
}

#[test]
fn servers_do_not_depend_on_the_cluster_client() {
    for name in ["https", "apiserver"] {
        for forbidden in ["schedscope-cluster", "kube"] {
            assert!(!dependencies(name).contains_key(forbidden), "{name} depends on {forbidden}");
        }
    }
}

/// Returns the dependencies of the crate in `src/NAME`.
fn dependencies(name: &str) -> toml::Table {
    let manifest = fs::read_to_string(root().join("src").join(name).join("Cargo.toml")).unwrap();
    manifest.parse::<toml::Table>().unwrap()["dependencies"].as_table().unwrap().clone()
}

const CRATES_WITHOUT_IO: &[&str] = &[
    "api",
    "files",
    "cel",
    "scheduler",
    "metrics",
    "reconstruction",
    "recording",
    "sandbox",
    "debugger",
    "analysis",
];

#[test]
fn crates_without_io_do_not_depend_on_a_runtime_a_client_or_a_terminal() {
    for name in CRATES_WITHOUT_IO {
        for forbidden in ["tokio", "kube", "ratatui"] {
            assert!(!dependencies(name).contains_key(forbidden), "{name} depends on {forbidden}");
        }
    }
}

#[test]
fn conformance_runner_depends_only_on_crates_without_io() {
    let manifest = fs::read_to_string(root().join(RUNNER).join("Cargo.toml")).unwrap();
    let manifest: toml::Table = manifest.parse().unwrap();
    for name in manifest["dependencies"].as_table().unwrap().keys() {
        let is_allowed = match name.strip_prefix("schedscope-") {
            Some(member) => CRATES_WITHOUT_IO.contains(&member),
            None => !["schedscope", "tokio", "kube", "ratatui"].contains(&name.as_str()),
        };
        assert!(is_allowed, "{RUNNER} depends on {name}, which makes its optimized build slow");
    }
}

#[test]
fn a_plugin_does_not_import_another_plugin() {
    let mut violations = Vec::new();
    for (file, text) in sources() {
        let Some(rest) = file.strip_prefix("scheduler/plugins/") else { continue };
        let own = rest.split(['/', '.']).next().unwrap_or_default();
        if matches!(own, "mod" | "registry") {
            continue;
        }
        for (number, line) in code_lines(&text) {
            for part in line.split("crate::plugins::").skip(1) {
                let target: String = part.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
                if !["helper", "names", "fixtures", "", own].contains(&target.as_str()) {
                    violations.push(format!("{file}:{number}: imports the plugin {target}"));
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

/// The modules that may build a plugin registry: the program, the test kit, and the conformance runner, which
/// uses only kube-scheduler's in-tree plugins.
const COMPOSERS: &[&str] = &["cli/mod", "runner", "scheduler/plugins", "sandbox/testkit"];

#[test]
fn plugin_registry_is_built_only_in_allowed_modules() {
    let mut violations = Vec::new();
    for (file, text) in sources() {
        if COMPOSERS.iter().any(|place| file.starts_with(place)) {
            continue;
        }
        for (number, line) in code_lines(&text).filter(|(_, line)| line.contains("in_tree_registry")) {
            violations.push(format!(
                "{file}:{number}: take the registry of the program or of the scheduler: {line}"
            ));
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn clocks_files_threads_and_screens_stay_in_their_modules() {
    let mut violations = Vec::new();
    for (file, text) in sources() {
        for (what, places) in ONLY_IN {
            if places.iter().any(|place| file.starts_with(place)) {
                continue;
            }
            for (number, line) in code_lines(&text) {
                let at_word = line.match_indices(what).any(|(at, _)| {
                    !line[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == '"')
                });
                if at_word {
                    violations.push(format!("{file}:{number}: uses {what}"));
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn every_file_has_a_module_comment() {
    let mut violations = Vec::new();
    for directory in ["src", "tests", "examples"] {
        let directory = root().join(directory);
        for path in rust_files(&directory) {
            let text = fs::read_to_string(&path).expect("a source file");
            let name = path.display();
            if !text.starts_with("//!") {
                violations.push(format!("{name}: does not open with //!"));
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

/// Returns the test code of each file as the file name, the number of lines before the tests, and their text.
///
/// Skips benchmarks with their own harness, and these checks, which contain the patterns that they search for.
fn test_code() -> Vec<(String, usize, String)> {
    let files =
        ["src", "tests", "examples"].into_iter().flat_map(|directory| rust_files(&root().join(directory)));
    files
        .map(|path| {
            let name =
                path.strip_prefix(root()).expect("below the root").to_string_lossy().replace('\\', "/");
            let text = fs::read_to_string(&path).expect("a source file");
            let is_all_tests = !name.starts_with(RUNNER)
                && name.split('/').any(|part| part == "tests" || part.ends_with("tests.rs"));
            let offset = if is_all_tests { 0 } else { without_unit_tests(&text).lines().count() };
            (name, offset, text.lines().skip(offset).collect::<Vec<_>>().join("\n"))
        })
        .filter(|(name, ..)| !name.starts_with("tests/bench/") && !name.starts_with("tests/tidy/"))
        .collect()
}

#[test]
fn tests_wait_for_conditions_and_justify_each_use_of_real_time() {
    const SLEEPS: &[&str] = &["sleep(", "sleep_until(", "::sleep", "sleep 0", "sleep 1", "park_timeout("];
    const CLOCKS: &[&str] = &["Instant::now", " pause(", "wait::pause(", "pause_async("];
    let mut violations = Vec::new();
    for (file, offset, text) in test_code().into_iter().filter(|(file, ..)| file != "tests/support/wait.rs") {
        let lines: Vec<&str> = text.lines().collect();
        for (number, line) in code_lines(&text) {
            let has = |words: &[&str]| words.iter().any(|word| line.contains(word));
            let is_justified =
                lines[..number].iter().rev().take(4).any(|line| line.contains("// Real time: "));
            if has(SLEEPS) {
                violations.push(format!("{file}:{}: sleeps; use support::wait::wait_for", offset + number));
            } else if has(CLOCKS) && !is_justified {
                violations
                    .push(format!("{file}:{}: needs a `// Real time: REASON` comment", offset + number));
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn tests_start_processes_and_block_only_through_helpers_with_deadlines() {
    const BLOCKS: &[&str] = &[".recv()", ".blocking_recv()", ".join()", "runtime::Runtime"];
    let mut violations = Vec::new();
    for (file, offset, text) in
        test_code().into_iter().filter(|(file, ..)| !file.starts_with("tests/support/"))
    {
        let lines: Vec<&str> = text.lines().collect();
        for (number, line) in code_lines(&text) {
            let is_near = |word: &str| {
                lines.iter().take(number + 1).skip(number.saturating_sub(2)).any(|it| it.contains(word))
            };
            if is_near("// Bounded: ") {
                continue;
            }
            if line.contains("CARGO_BIN_EXE") || line.contains("std::process::") && line.contains("Command") {
                violations.push(format!("{file}:{}: use support::process::Command", offset + number));
            } else if BLOCKS.iter().any(|word| line.contains(word)) && !is_near("within_deadline(") {
                violations.push(format!("{file}:{}: has no deadline; use support::wait", offset + number));
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

/// `.ci/run` runs every ignored test unless its name starts with one of these prefixes. Each comes with the start of the
/// `#[ignore]` reason that it requires, so that no test is left out of CI by the accident of its name.
const NOT_IN_CI: &[(&str, &str)] = &[
    ("benchmark_", "benchmark"),
    ("soak_", "soak test"),
    ("child_process", "entry point"),
    ("on_real_nodes_", "requires real nodes"),
];

#[test]
fn ignored_tests_have_a_reason_that_agrees_with_whether_ci_runs_them() {
    let skips: Vec<String> = NOT_IN_CI.iter().map(|(prefix, _)| format!("test(::{prefix})")).collect();
    let expected = format!("not ({})", skips.join(" | "));
    let profiles = nextest_profiles();
    assert_eq!(profiles["ignored"]["default-filter"].as_str(), Some(&*expected), "CI skips other tests");
    let mut violations = Vec::new();
    for (file, _, text) in test_code() {
        for rest in text.split("#[ignore").skip(1) {
            let name =
                rest.split_once("fn ").and_then(|(_, rest)| rest.split('(').next()).unwrap_or_default();
            let Some(reason) = rest.strip_prefix(" = \"") else {
                violations.push(format!("{file}: {name} is ignored without a reason"));
                continue;
            };
            for (prefix, start) in NOT_IN_CI {
                if name.starts_with(prefix) != reason.starts_with(start) {
                    violations
                        .push(format!("{file}: {name}: the prefix {prefix} goes with the reason {start:?}"));
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

fn nextest_profiles() -> toml::Value {
    let text = fs::read_to_string(root().join(".config/nextest.toml")).expect("the nextest configuration");
    text.parse::<toml::Table>().unwrap()["profile"].clone()
}

/// After a rename, a test that must run alone would otherwise run beside others, and fail only now and then.
#[test]
fn nextest_overrides_name_existing_tests() {
    let (profiles, code) = (nextest_profiles(), test_code());
    for settings in profiles["default"]["overrides"].as_array().unwrap() {
        for rest in settings["filter"].as_str().unwrap().split("test(::").skip(1) {
            let (name, _) = rest.split_once(')').unwrap();
            let definition = format!("fn {name}");
            assert!(code.iter().any(|(_, _, text)| text.contains(&definition)), "no test is named {name}");
        }
    }
}

/// After a rename, a promise would otherwise seem to be tested.
#[test]
fn the_promises_about_security_name_existing_tests() {
    let page = fs::read_to_string(root().join("docs/SECURITY.md")).unwrap();
    let code = test_code();
    let names: Vec<&str> = page.split('`').skip(1).step_by(2).filter(|span| span.contains("::")).collect();
    assert!(!names.is_empty());

    for name in names {
        let is_module = root().join("tests").join(name.replace("::", "/")).with_extension("rs").is_file();
        let definition = format!("fn {}(", name.rsplit("::").next().unwrap());
        assert!(
            is_module || code.iter().any(|(_, _, text)| text.contains(&definition)),
            "no test is named {name}"
        );
    }
}

// Clippy denies `unwrap`, `expect`, `panic!` and `todo!` more reliably than a text search could.
#[test]
fn sources_contain_no_unfinished_work_markers() {
    let words = ["TODO", "FIXME", "XXX", "HACK"];
    let mut violations = Vec::new();
    for (file, text) in sources() {
        for (i, line) in text.lines().enumerate() {
            for word in words {
                if line.contains(word) {
                    violations.push(format!("{file}:{}: {word}", i + 1));
                }
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn intentional_differences_from_kube_scheduler_are_documented() {
    let page = fs::read_to_string(root().join("docs/reference/conformance.md"))
        .expect("docs/reference/conformance.md");
    let page = page.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut missing = Vec::new();
    for (file, text) in sources() {
        for part in text.split("// DIVERGES:").skip(1) {
            let (first, rest) = part.split_once('\n').unwrap_or((part, ""));
            let more = rest.lines().map_while(|line| line.trim().strip_prefix("// "));
            let reason = std::iter::once(first.trim()).chain(more).collect::<Vec<_>>().join(" ");
            let first_sentence = reason.split(". ").next().unwrap_or_default().trim_end_matches('.');
            if !page.contains(first_sentence) {
                missing.push(format!("{file}: {reason}"));
            }
        }
    }
    assert!(missing.is_empty(), "not in docs/reference/conformance.md:\n{}", missing.join("\n"));
}

/// Checks the table between two markers of a page, or replaces it in an update.
fn check_generated_table(page: &str, [begin, end]: [&str; 2], table: &str) {
    let path = root().join(page);
    let text = fs::read_to_string(&path).expect(page);
    let (before, rest) = text.split_once(begin).expect(begin);
    let (now, after) = rest.split_once(end).expect(end);
    if is_updating() {
        fs::write(&path, format!("{before}{begin}\n\n{}\n\n{end}{after}", table.trim())).expect(page);
        return;
    }
    assert_eq!(now.trim(), table.trim(), "{page} is outdated: run `.ci/run update`");
}

#[test]
fn documented_key_table_matches_the_keymap() {
    let markers = ["<!-- keys: made from the keymap -->", "<!-- end of keys -->"];
    let table = schedscope_tui::keymap::load::built_in().markdown();
    check_generated_table("docs/reference/keys.md", markers, &table);
}

#[test]
fn documented_behaviors_match_the_release_table() {
    let releases: BTreeSet<Release> = Release::compared().chain([Release::default()]).collect();
    let row = |name: &str, cell: &dyn Fn(Release) -> String, description: &str| {
        let cells: Vec<String> = releases.iter().copied().map(cell).collect();
        format!("| {name} | {} | {description} |\n", cells.join(" | "))
    };
    let mut table = row("Behavior", &|release| release.to_string(), "Description");
    table += &row("---", &|_| ":-:".to_owned(), "---");
    for behavior in Behavior::ALL {
        let cell =
            |release: Release| if release.behaviors().contains(*behavior) { "yes" } else { "-" }.to_owned();
        table += &row(&format!("`{behavior}`"), &cell, behavior.description());
    }
    let markers = ["<!-- behaviors: generated from the release table -->", "<!-- end of behaviors -->"];
    check_generated_table("docs/reference/conformance.md", markers, &table);
}
