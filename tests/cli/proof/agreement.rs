//! The commands agree with each other, and with the console.

use std::path::Path;

use schedscope_analysis::Analysis as _;
use schedscope_analysis::fix::{Consequence, FixQuery};
use schedscope_analysis::whatif::{Verdict, WhatIfQuery};
use schedscope_api::NamespacedName;
use schedscope_api::manifest::{Source, load};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::testkit::sandboxes::sandbox;
use serde_json::Value;

use super::clusters::{Cluster, manifest};
use super::for_all_clusters;
use crate::cli::same_answer::record;
use crate::cli::{TestDir, text};
use crate::support::answer::items;
use crate::support::sweep::Sweep;

/// Returns the JSON report, or null if the question is refused.
fn report(dir: &TestDir, command: &str) -> Value {
    let done = dir.run(&Vec::from_iter(command.split(' ').chain(["-o", "json"])));
    serde_json::from_str(&done.stdout).unwrap_or_default()
}

fn words(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[test]
#[ignore = "slow"]
fn each_check_of_an_audit_has_the_verdict_of_its_whatif() {
    for_all_clusters(Sweep::one_in(10), 2_000, |cluster, tally| {
        let dir = cluster.directory();
        let audit = report(&dir, "audit -f cluster.yaml");
        let exhaustive = report(&dir, "audit -f cluster.yaml --exhaustive");
        for path in ["/verdict", "/removal/order", "/removal/verdict"] {
            tally.compare(audit.pointer(path) == exhaustive.pointer(path), || {
                format!("--exhaustive changes {path}")
            });
        }

        for (check, repeated) in items(&audit["checks"]).zip(items(&exhaustive["checks"])) {
            let change = match text(&check["kind"]) {
                "drain" => "drain",
                "node-failure" => "down",
                _ => "down --zone",
            };
            let command = format!("whatif {change} {} -f cluster.yaml", text(&check["target"]));
            let whatif = report(&dir, &command)["verdict"].as_str().unwrap_or("unknown").to_owned();

            for verdict in [&check["verdict"], &repeated["verdict"]] {
                tally.compare(*verdict == whatif, || {
                    format!("{command} is {whatif}, but the audit has {verdict}")
                });
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn explain_names_the_node_that_run_selects() {
    for_all_clusters(Sweep::one_in(2), 50, |cluster, tally| {
        let dir = cluster.directory();
        let run = report(&dir, "run -f cluster.yaml");

        for result in items(&run["pods"]).filter(|it| it["state"] == "bound") {
            let (pod, node) = (text(&result["pod"]), text(&result["node"]));
            let explanation = report(&dir, &format!("explain {pod} -f cluster.yaml"));
            let summary = dir.run(&["explain", pod, "-f", "cluster.yaml"]).stdout;

            for headline in
                [explanation["diagnosis"]["headline"].as_str().unwrap_or_default(), &words(&summary)]
            {
                let Some((_, rest)) = headline.split_once("would be placed on ") else { continue };
                tally.compare(rest.starts_with(&format!("{node} ")), || {
                    format!("{pod} runs on {node}: {headline}")
                });
            }
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_fix_has_the_result_of_whatif_for_its_change() {
    for_all_clusters(Sweep::one_in(2), 80, |cluster, tally| {
        let Some(sandbox) = sandbox_of(cluster) else { return };
        let job = JobHandle::default();

        for pod in cluster.pending_pods().take(2) {
            let (namespace, name) = pod.split_once('/').unwrap();
            let Ok(report) = FixQuery::new(NamespacedName::new(namespace, name)).run(&sandbox, &job) else {
                continue;
            };

            for fix in &report.fixes {
                let edits = fix.steps.iter().flat_map(|step| step.edits()).collect();
                let Ok(whatif) = WhatIfQuery { edits }.run(&sandbox, &job) else { continue };

                let is_qualified = fix.consequences.iter().any(|it| {
                    matches!(it, Consequence::Inconclusive(_) | Consequence::DependsOnChance { .. })
                });
                let verdict = whatif.verdict();
                let has_no_result = matches!(verdict, Verdict::Stalls | Verdict::Unknown | Verdict::NoEffect);
                tally.compare(is_qualified || report.warnings.is_inconclusive() || !has_no_result, || {
                    let summary = schedscope_analysis::whatif::text::summary(&whatif);
                    format!("fix {pod}: {}, but whatif is {summary}", fix.title())
                });
            }
        }
    });
}

/// Loads a cluster as the command line does, unless it needs one of the command line's tolerances.
fn sandbox_of(cluster: &Cluster) -> Option<Sandbox> {
    let text = manifest(&cluster.objects);
    let loaded = load(&[Source { name: "cluster.yaml".to_owned(), text: text.clone() }]).ok()?;
    let input = ClusterInput::new(&loaded.objects, loaded.controller_objects, loaded.inventory.is_snapshot);
    Some(
        sandbox(&text)
            .with_inventory(loaded.inventory)
            .with_controllers(Controllers::new(1).with_input(input)),
    )
}

/// Compares the first line of the command line's report with the output of a console.
fn is_in_console(
    dir: &TestDir,
    question: &str,
    source: &[&str],
    console: &[&str],
    preparation: &str,
) -> Option<bool> {
    let done = dir.run(&[&Vec::from_iter(question.split(' ')), source].concat());
    let first_line = words(done.stdout.lines().next()?);

    let output = dir.run_with(&[console, &["--plain"]].concat(), format!("{preparation}{question}\n"));
    Some(words(&output.stdout).contains(&first_line))
}

#[test]
#[ignore = "slow"]
fn the_console_gives_the_answer_of_the_command_line() {
    for_all_clusters(Sweep::one_in(20), 1_000, |cluster, tally| {
        let dir = cluster.directory();
        let source = ["-f", "cluster.yaml"];

        for question in cluster.questions() {
            let Some(is_same) = is_in_console(&dir, &question, &source, &source, "") else { continue };
            tally.compare(is_same, || question);
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_replay_gives_the_answer_of_the_command_line_for_its_recording() {
    for_all_clusters(Sweep::one_in(10), 400, |cluster, tally| {
        let dir = cluster.directory();
        let file = dir.path().join("cluster.yaml");
        let recording = record(&dir, file.to_str().unwrap(), &[], &["cycle"; 4]);
        let recording = Path::new(&recording).file_name().unwrap().to_str().unwrap();

        let mut questions =
            Vec::from_iter(cluster.nodes().take(2).map(|node| format!("explain node/{node}")));
        questions.extend(cluster.questions().into_iter().filter(|it| !it.starts_with("whatif")));
        for question in questions {
            let is_same =
                is_in_console(&dir, &question, &["--rec", recording], &["replay", recording], "goto end\n");
            let Some(is_same) = is_same else { continue };
            tally.compare(is_same, || question);
        }
    });
}
