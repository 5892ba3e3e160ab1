//! Formats counts and lists for sentences.

use std::fmt::Display;

use crate::framework::HostPort;

/// Formats a count with its noun: `1 pod`, `2 pods`.
pub fn counted(n: usize, one: &str) -> String {
    if n == 1 { format!("1 {one}") } else { format!("{n} {one}s") }
}

/// Joins items as `a`, `a and b` or `a, b and c`. Items beyond `max` are only counted.
pub fn listed<S: AsRef<str>>(items: &[S], max: usize) -> String {
    match items {
        [first @ .., last] if !first.is_empty() && items.len() <= max => {
            format!("{} and {}", first_and_more(first.iter().map(S::as_ref), max), last.as_ref())
        }
        _ => first_and_more(items.iter().map(S::as_ref), max.max(1)),
    }
}

/// Joins the first `max` items with commas and counts the rest: `a, b and 3 more`.
pub fn first_and_more(items: impl ExactSizeIterator<Item = impl Display>, max: usize) -> String {
    let n_more = items.len().saturating_sub(max);
    let first = items.take(max).map(|item| item.to_string()).collect::<Vec<_>>().join(", ");
    if n_more > 0 { format!("{first} and {n_more} more") } else { first }
}

/// Formats a host port: `80/TCP`, or `10.0.0.1:80/TCP` if it is bound to one address.
pub fn describe_port(port: &HostPort) -> String {
    if port.ip.as_ref() == "0.0.0.0" {
        format!("{}/{}", port.port, port.protocol)
    } else {
        format!("{}:{}/{}", port.ip, port.port, port.protocol)
    }
}

/// Returns a label key without its prefix: `zone` for `topology.kubernetes.io/zone`.
pub fn short_key(key: &str) -> &str {
    key.rsplit('/').next().unwrap_or(key)
}

/// Joins a few items for the summary of a CycleState entry, or returns `if_empty`.
pub(crate) fn summary(items: impl IntoIterator<Item = impl Display>, if_empty: &str) -> String {
    let items: Vec<_> = items.into_iter().collect();
    if items.is_empty() { if_empty.to_owned() } else { first_and_more(items.iter(), 3) }
}
