//! Finds the names on a page that open another page.
//!
//! A word is a link only if the page has registered it, or if it is the exact name of something in the session. No
//! link leads to an object that does not exist.

use std::cell::LazyCell;
use std::ops::Range;

use ratatui::text::{Line, Span};

use schedscope_analysis::traces::glossary::{first_phase, is_plugin};
use schedscope_analysis::traces::locate_pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::parse::{kind_named, workload_kind};
use schedscope_scheduler::trace::CycleTrace;
use schedscope_session::SessionView;

use crate::panes::{Cx, Subject, predicted};
use crate::theme::Role;
use crate::widgets::text::width;

/// A navigable name and its position.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Link {
    /// The link target.
    pub(super) to: Subject,
    /// The line index on the page.
    pub(super) line: usize,
    /// The columns that the name occupies.
    pub(super) columns: Range<usize>,
    /// The byte range of the name in the line's text.
    range: (usize, usize),
}

/// Returns the links in a page's lines, excluding links to the page's own subject.
pub(super) fn links(
    lines: &[Line<'_>],
    about: &Subject,
    names: &[(String, Subject)],
    cx: &Cx<'_>,
) -> Vec<Link> {
    let view = &cx.view.scheduler;
    // On a pending pod's page, a node link opens the evaluation of that pod on that node.
    let pending_pod = match about {
        Subject::Evaluation(pod, None) => Some(pod),
        Subject::Pod(pod) => locate_pod(view, pod).and_then(|location| location.queue_row()).map(|_| pod),
        _ => None,
    };
    let paired = |to| match (to, pending_pod) {
        (Subject::Node(node), Some(pod)) => Subject::Evaluation(pod.clone(), Some(node)),
        (to, _) => to,
    };

    // Copying the cluster reads every pod, and most pages name only pods and nodes.
    let cluster = LazyCell::new(|| cx.view.diagnoser.as_ref().map(|diagnoser| diagnoser.cluster()));
    let namespace = match about {
        Subject::Workload(_, key) | Subject::Object(_, key) => Some(key.namespace.clone()),
        _ => about.pod_in(cx.view).map(|pod| pod.namespace),
    };
    let session = Session { view: cx.view, cluster: &|| (*cluster).as_ref(), namespace };

    let mut links = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let text = text_of(line);
        let mut before = "";
        for (start, word) in words(&text) {
            let registered = names.iter().find(|(name, _)| name == word).map(|(_, to)| to.clone());
            let to = registered.and_then(|to| session.existing(to)).or_else(|| session.find(before, word));
            if let Some(to) = to.map(paired).filter(|to| to != about) {
                let column = width(&text[..start]);
                links.push(Link {
                    to,
                    line: index,
                    columns: column..column + width(word),
                    range: (start, start + word.len()),
                });
            }

            // In `claims default/a, default/b`, the kind applies to the whole list.
            if !word.contains('/') {
                before = word;
            }
        }
    }

    links
}

/// Returns the line with the link highlighted.
pub(super) fn marked(line: &Line<'static>, link: &Link, cx: &Cx<'_>) -> Line<'static> {
    let style = cx.theme.style(Role::Selection);
    let mut spans = Vec::new();
    let mut start = 0;

    for span in &line.spans {
        let end = start + span.content.len();
        let cut = |offset: usize| offset.clamp(start, end) - start;
        let from = cut(link.range.0);
        let to = cut(link.range.1);
        for (part, is_link) in [(0..from, false), (from..to, true), (to..end - start, false)] {
            let Some(part) = span.content.get(part).filter(|part| !part.is_empty()) else { continue };
            let style = if is_link { span.style.patch(style) } else { span.style };
            spans.push(Span::styled(part.to_owned(), style));
        }
        start = end;
    }

    Line { spans, ..line.clone() }
}

fn text_of(line: &Line<'_>) -> String {
    line.spans.iter().map(|span| span.content.as_ref()).collect()
}

/// Returns the words, stripped of punctuation, with their byte offsets.
fn words(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let is_separator =
        |c: char| c.is_whitespace() || matches!(c, ',' | ';' | '(' | ')' | '"' | '[' | ']' | '=');
    let mut rest = 0;
    std::iter::from_fn(move || {
        let start = rest + text.get(rest..)?.find(|c: char| !is_separator(c))?;
        let end = text[start..].find(is_separator).map_or(text.len(), |length| start + length);
        rest = end;
        let word = text[start..end].trim_end_matches(['.', ':', '!', '?', '\'']);
        Some((start, word))
    })
    .filter(|(_, word)| !word.is_empty())
}

/// What a word is looked up in.
struct Session<'a> {
    view: &'a SessionView,
    /// Returns all objects and workloads, if the session has them.
    cluster: &'a dyn Fn() -> Option<&'a Sandbox>,
    /// The namespace of the page's own subject, in which `deploy/web` is looked up first.
    namespace: Option<Str>,
}

impl Session<'_> {
    /// Returns what a word names. The word before it may be its kind.
    fn find(&self, before: &str, word: &str) -> Option<Subject> {
        let number = word.strip_prefix('#').or(matches!(before, "cycle" | "Cycle").then_some(word));
        if let Some(number) = number.and_then(|number| number.parse().ok()) {
            return self.existing(Subject::Attempt(number));
        }

        match word.split('/').collect::<Vec<_>>()[..] {
            [name] => self
                .of_kind(before, "", name)
                .or_else(|| self.existing(Subject::Node(name.into())))
                .or_else(|| self.plugin(name)),
            [first, name] => self
                .of_kind(before, first, name)
                .or_else(|| self.existing(Subject::Pod(NamespacedName::new(first, name))))
                .or_else(|| self.workload(workload_kind(first)?, None, name)),
            [namespace, kind, name] => self.of_kind(kind, namespace, name),
            _ => None,
        }
    }

    /// Returns the object of a kind, given as kubectl or a report calls it. An empty namespace stands for none.
    fn of_kind(&self, kind: &str, namespace: &str, name: &str) -> Option<Subject> {
        let kinds = match kind.to_lowercase().trim_end_matches('s') {
            "claim" => vec![Kind::PersistentVolumeClaim, Kind::ResourceClaim],
            "volume" => vec![Kind::PersistentVolume],
            "budget" => vec![Kind::PodDisruptionBudget],
            "group" => vec![Kind::PodGroup],
            "slice" => vec![Kind::ResourceSlice],
            _ if let Some(kind) = workload_kind(kind) => return self.workload(kind, Some(namespace), name),
            _ => vec![kind_named(kind)?],
        };

        let key = NamespacedName::new(namespace, name);
        let subject = |kind| match kind {
            Kind::Pod => Subject::Pod(key.clone()),
            Kind::Node => Subject::Node(key.name.clone()),
            kind => Subject::Object(kind, key.clone()),
        };
        let possible = kinds.into_iter().filter(|kind| kind.is_namespaced() != namespace.is_empty());
        possible.map(subject).find(|subject| self.has(subject) == Some(true))
    }

    fn workload(&self, kind: WorkloadKind, namespace: Option<&str>, name: &str) -> Option<Subject> {
        if namespace == Some("") {
            return None;
        }
        let namesakes = (self.cluster)()?.workloads().named(kind.as_str(), name);
        let is_in = |wanted: &str| namesakes.iter().find(|it| *it.workload.metadata.namespace == *wanted);

        let found = match (namespace, &namesakes[..]) {
            (Some(namespace), _) => is_in(namespace)?,
            (None, [only]) => only,
            (None, _) => is_in(self.namespace.as_deref()?)?,
        };
        Some(Subject::Workload(kind, found.workload.key()))
    }

    fn plugin(&self, name: &str) -> Option<Subject> {
        let has_run = |trace: &CycleTrace| {
            let filter = trace.filter.as_ref().is_some_and(|filter| filter.plugins.contains(&name));
            filter || trace.pre_filter.iter().flatten().any(|verdict| verdict.plugin == name)
        };
        let view = &self.view.scheduler;
        let is_known = is_plugin(view, name) || view.cycle.as_deref().is_some_and(has_run);
        is_known.then(|| Subject::Plugin { plugin: name.into(), phase: first_phase(view, name) })
    }

    /// Returns the subject, unless its page would only say that it does not exist.
    fn existing(&self, subject: Subject) -> Option<Subject> {
        (self.has(&subject) != Some(false)).then_some(subject)
    }

    /// Returns `None` if the session cannot tell.
    fn has(&self, subject: &Subject) -> Option<bool> {
        let view = &self.view.scheduler;
        Some(match subject {
            Subject::Pod(pod) => {
                view.pods.contains_key(pod)
                    || view.foreign_pods.contains_key(pod)
                    || predicted::has_ended(self.view, pod)
            }
            Subject::Node(name) => view.nodes.binary_search_by(|node| node.name().cmp(name)).is_ok(),
            Subject::Attempt(number) => view.history.iter().any(|cycle| cycle.number == *number),
            Subject::Profile(name) => view.profiles.get(name).is_some(),
            Subject::Object(kind, key) => (self.cluster)()?.scheduler().objects().get(*kind, key).is_some(),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_exclude_surrounding_punctuation() {
        let found: Vec<_> = words("on a-1 (shop/web-1), then \"b\".").collect();
        assert_eq!(found, [(0, "on"), (3, "a-1"), (8, "shop/web-1"), (21, "then"), (27, "b")]);
    }
}
