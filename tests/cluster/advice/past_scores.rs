//! Compares the decisions that are rebuilt from the Events of a dump with the log of kube-scheduler.

use std::collections::BTreeMap;

use serde_json::Value;

use super::state::text;
use super::testbed::{Step, Testbed, read_data};
use crate::support::answer::items;

/// The total score of each node.
type Totals = BTreeMap<String, i64>;

/// Returns the totals by pod. Each pod of the rollouts is scored at most once.
fn logged_totals(log: &str) -> BTreeMap<String, Totals> {
    let mut pods: BTreeMap<String, Totals> = BTreeMap::new();
    for line in log.lines().filter(|line| line.contains("Calculated node's final score for pod")) {
        let entry: Value = serde_json::from_str(line).unwrap();
        let totals = pods.entry(text(&entry["pod"]["name"]).to_owned()).or_default();
        totals.insert(text(&entry["node"]).to_owned(), entry["score"].as_i64().unwrap());
    }
    pods
}

/// Returns the totals of a report that shows the real node among the best.
fn rebuilt_totals(report: &Value) -> Option<Totals> {
    let total = |node: &Value| (text(&node["node"]).to_owned(), node["total"].as_i64().unwrap());
    let is_among_best = matches!(text(&report["decision"]["certainty"]["level"]), "reproduced" | "tied");
    is_among_best.then(|| items(&report["choice"]["ranking"]).map(total).collect())
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scores_that_are_rebuilt_from_events_equal_those_in_the_log() {
    let log = tempfile::NamedTempFile::new().unwrap();
    let (testbed, _scheduler) = Testbed::with_scheduler_log(log.reopen().unwrap());
    testbed.establish("shop", &read_data::<Vec<Step>>("past_scores.yaml")).unwrap();
    testbed
        .shell
        .succeed("schedscope dump -o dump.tar.gz && schedscope dump --redact -o redacted.yaml")
        .unwrap();

    let logged = logged_totals(&std::fs::read_to_string(log.path()).unwrap());
    let mut n_among_best = 0;
    let mut n_equal = 0;
    for (pod, real) in &logged {
        let line = format!("schedscope explain shop/{pod} -f dump.tar.gz --kubernetes-version 1.34");
        let rebuilt = rebuilt_totals(&testbed.shell.json(&line).unwrap());

        n_among_best += usize::from(rebuilt.is_some());
        if rebuilt.as_ref() == Some(real) {
            n_equal += 1;
        } else {
            eprintln!("{pod}: {real:?} in the log, but {rebuilt:?}");
        }
    }

    let total = logged.len();
    eprintln!(
        "Of {total} decisions, {n_among_best} have the real node among the best, and {n_equal} have equal totals."
    );
    assert!(total >= 60 && 100 * n_among_best >= 95 * total && 100 * n_equal >= 70 * total);

    let last_bound = r"grep -o 'Successfully assigned [^ ]*' redacted.yaml | tail -n 1 | cut -d ' ' -f 3";
    let line = format!("schedscope explain $({last_bound}) -f redacted.yaml --kubernetes-version 1.34");
    let report = testbed.shell.run(&line).unwrap().stdout;
    assert!(report.contains("rebuilt from Events") && !report.contains("shop"), "{report}");
}
