//! Checks the example alert rules against the metrics of a running observer. promtool tests their logic.

use std::io::{ErrorKind, Read as _};

use serde_json::Value;

use super::client::{Client, Version};
use super::process::Scheduler;
use crate::support::wait::{UntilDeadline, wait_for};

fn expressions() -> Vec<String> {
    let file: Value = serde_saphyr::from_str(include_str!("../../deploy/observer/alerts.yaml")).unwrap();
    let rules = file["groups"].as_array().unwrap().iter().flat_map(|it| it["rules"].as_array().unwrap());
    rules.map(|rule| rule["expr"].as_str().unwrap().to_owned()).collect()
}

/// Returns the metric at the start of `text`, with the label and the value of its first matcher.
fn parse_selector(text: &str) -> (&str, Option<(&str, &str)>) {
    let end = text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let matcher = rest.strip_prefix('{').map(|matchers| {
        let mut parts = matchers.split('"');
        (parts.next().unwrap().trim_end_matches(['=', '!', '~']), parts.next().unwrap())
    });
    (name, matcher)
}

fn scrape(client: &Client) -> String {
    let request = b"GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n";
    let mut response = Vec::new();
    if let Err(error) = UntilDeadline::new(client.tls(Version::Http1, request)).read_to_end(&mut response) {
        // The server may close the connection without a TLS alert.
        assert_eq!(error.kind(), ErrorKind::UnexpectedEof, "{error}");
    }
    String::from_utf8(response).unwrap()
}

#[test]
fn alerts_use_only_metrics_and_labels_that_an_observer_serves() {
    let arguments = ["--observe", "--history-dir=history", "--authorization-always-allow-paths=/metrics"];
    let observer = Scheduler::start_with(1024, &arguments);
    observer.sandbox.create_pod("web");
    let mut metrics = String::new();
    wait_for("the Pending pod is reported", || {
        metrics = scrape(&observer.client);
        metrics.contains("\nschedscope_pending_pods{")
    });

    let causes =
        [include_str!("../../docs/reference/explain.md"), include_str!("../../docs/reference/pending.md")]
            .concat();
    for expression in expressions() {
        let selectors: Vec<_> = expression
            .match_indices("schedscope_")
            .map(|(at, _)| parse_selector(&expression[at..]))
            .collect();
        assert!(!selectors.is_empty(), "{expression}");
        for (name, matcher) in selectors {
            let labels = match matcher {
                None => String::new(),
                // A cause has a series only while it has pods.
                Some(("cause", pattern)) => {
                    for code in pattern.split('|').map(|code| code.trim_end_matches(".*")) {
                        assert!(causes.contains(&format!("| `{code}` |")), "{code} is not a cause");
                    }
                    "cause=".to_owned()
                }
                Some((label, value)) => format!("{label}=\"{value}\""),
            };
            let mut series = metrics.lines().filter(|line| line.split(['{', ' ']).next() == Some(name));
            assert!(series.any(|line| line.contains(&labels)), "{name} {labels} is not in:\n{metrics}");
        }
    }
}
