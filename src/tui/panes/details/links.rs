//! Detects navigable names in rendered text.
//!
//! Names are recognized by their syntax, and nodes by their existence: `NAMESPACE/NAME` is a pod, `#7` or
//! `cycle 7` is a cycle that is still in the history, and so on. Pods are not checked here; a pod's page
//! reports if it no longer exists.

use std::ops::Range;

use ratatui::text::{Line, Span};

use schedscope_analysis::traces::glossary::{first_phase, is_plugin};
use schedscope_analysis::traces::locate_pod;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::view::View;

use crate::panes::{Cx, Subject};
use crate::theme::Role;
use crate::widgets::text::width;

const NAME_MAX: usize = 253;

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

    let mut links = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let text = text_of(line);
        let mut before = "";
        let mut kind = None;
        for (start, word) in words(&text) {
            // In `claims default/a, default/b`, the kind applies to the whole list.
            if !is_key(word) {
                kind = None;
            }
            kind = parse_kind_word(before).or(kind);

            let named = || names.iter().find(|(name, _)| name == word).map(|(_, to)| to.clone());
            let by_kind = || kind.and_then(|kind| object(kind, word, view));
            let to = named().or_else(by_kind).or_else(|| target(word, before, view));
            if let Some(to) = to.map(paired).filter(|to| to != about) {
                let column = width(&text[..start]);
                links.push(Link {
                    to,
                    line: index,
                    columns: column..column + width(word),
                    range: (start, start + word.len()),
                });
            }

            before = word;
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

/// Returns the kind that a word implies for the name after it.
fn parse_kind_word(word: &str) -> Option<Kind> {
    Some(match word {
        "claim" | "Claim" | "claims" | "Claims" | "persistentvolumeclaim" | "PersistentVolumeClaim" => {
            Kind::PersistentVolumeClaim
        }
        "resourceclaim" | "ResourceClaim" | "resourceclaims" => Kind::ResourceClaim,
        "volume" | "volumes" | "PersistentVolume" | "persistentvolume" => Kind::PersistentVolume,
        "budget" | "budgets" | "PDB" | "PodDisruptionBudget" => Kind::PodDisruptionBudget,
        "group" | "PodGroup" | "podgroup" => Kind::PodGroup,
        "slice" | "slices" | "ResourceSlice" => Kind::ResourceSlice,
        "CSINode" => Kind::CSINode,
        "StorageClass" | "storageclass" => Kind::StorageClass,
        "DeviceClass" | "deviceclass" => Kind::DeviceClass,
        _ => return None,
    })
}

/// Returns whether a word has the form `NAMESPACE/NAME`.
fn is_key(word: &str) -> bool {
    word.split_once('/').is_some_and(|(namespace, name)| is_pod(namespace, name))
}

/// Returns the object of `kind` that `word` names, if it looks like a name.
fn object(kind: Kind, word: &str, view: &View) -> Option<Subject> {
    if kind.is_namespaced() {
        if !is_key(word) {
            return None;
        }
        let (namespace, name) = word.split_once('/')?;
        let key = NamespacedName::new(namespace, name);

        let is_device_claim = || {
            view.device_claims
                .iter()
                .any(|claim| claim.metadata.namespace == key.namespace && claim.metadata.name == key.name)
        };
        let kind = match kind {
            Kind::PersistentVolumeClaim if is_device_claim() => Kind::ResourceClaim,
            kind => kind,
        };
        return Some(Subject::Object(kind, key));
    }

    // The word after a kind is not always a name: `volume limits`, `the slice is`.
    let is_name =
        is_pod("x", word) && word.contains(['-', '.', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9']);
    is_name.then(|| Subject::Object(kind, NamespacedName::cluster(word)))
}

fn target(word: &str, before: &str, view: &View) -> Option<Subject> {
    let number = match word.strip_prefix('#') {
        Some(number) => Some(number),
        None if matches!(before, "cycle" | "Cycle") => Some(word),
        None => None,
    };
    if let Some(number) = number.and_then(|number| number.parse::<u64>().ok()) {
        let is_known = view.history.iter().any(|line| line.number == number);
        return is_known.then_some(Subject::Attempt(number));
    }

    if let Some((namespace, name)) = word.split_once('/') {
        return is_pod(namespace, name).then(|| Subject::Pod(NamespacedName::new(namespace, name)));
    }
    if view.nodes.binary_search_by(|node| node.name().as_ref().cmp(word)).is_ok() {
        return Some(Subject::Node(Str::from(word)));
    }

    let has_run = |trace: &CycleTrace| {
        let filter = trace.filter.as_ref().is_some_and(|filter| filter.plugins.contains(&word));
        filter || trace.pre_filter.iter().flatten().any(|verdict| verdict.plugin == word)
    };
    let is_known = is_plugin(view, word) || view.cycle.as_ref().is_some_and(|trace| has_run(trace));
    is_known.then(|| Subject::Plugin { plugin: Str::from(word), phase: first_phase(view, word) })
}

/// Returns whether the parts can be a namespace and a name, rather than a fraction or a label key with a
/// dotted prefix.
fn is_pod(namespace: &str, name: &str) -> bool {
    let is_name = |text: &str, dots: bool| {
        !text.is_empty()
            && text.len() <= NAME_MAX
            && text.bytes().all(|byte| {
                byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-' || (dots && byte == b'.')
            })
            && text.starts_with(|c: char| c.is_ascii_alphanumeric())
    };
    is_name(namespace, false)
        && is_name(name, true)
        && namespace.bytes().any(|byte| byte.is_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_keys_are_distinguished_from_fractions_and_labels() {
        assert!(is_pod("shop", "web-1"));
        assert!(is_pod("kube-system", "kube-proxy-x.y"));
        assert!(!is_pod("0", "12"));
        assert!(!is_pod("example.com", "gpu"));
        assert!(!is_pod("Shop", "web"));
        assert!(!is_pod("", "web"));
    }

    #[test]
    fn words_exclude_surrounding_punctuation() {
        let found: Vec<_> = words("on a-1 (shop/web-1), then \"b\".").collect();
        assert_eq!(found, [(0, "on"), (3, "a-1"), (8, "shop/web-1"), (21, "then"), (27, "b")]);
    }
}
