//! Checks that the guide can be read: its links lead somewhere, its index is complete, and its first part is short.

use std::fs;
use std::path::Path;

use super::{assert_none, page_names, root};

fn read(name: &str) -> String {
    fs::read_to_string(root().join(name)).unwrap()
}

/// Returns the targets of the links that stay in the repository.
fn links(text: &str) -> impl Iterator<Item = &str> {
    let targets = text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
    targets.filter(|target| !target.contains([':', ' ']))
}

/// Returns whether a page has a heading for which GitHub makes this anchor.
fn has_anchor(page: &Path, anchor: &str) -> bool {
    let anchor_of = |heading: &str| {
        let words = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        words.replace(|c: char| !c.is_alphanumeric() && !"-_".contains(c), "")
    };
    let text = fs::read_to_string(page).unwrap();
    text.lines().any(|line| line.starts_with('#') && anchor_of(line) == anchor)
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut failures = Vec::new();
    for name in page_names() {
        let page = root().join(&name);
        for link in links(&read(&name)) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };

            if !target.exists() || !anchor.is_empty() && !has_anchor(&target, anchor) {
                failures.push(format!("{name}: {link}"));
            }
        }
    }
    assert_none(&failures);
}

#[test]
fn index_lists_every_page() {
    let index = read("docs/README.md");
    let mut missing = page_names();
    missing.retain(|name| {
        !name.ends_with("README.md") && links(&index).all(|link| format!("docs/{link}") != *name)
    });
    assert_none(&missing);
}

#[test]
fn tutorial_and_guides_have_under_12000_words() {
    let pages = ["tutorial", "guides/operate", "guides/learn", "guides/debug", "guides/record"];
    let n_words: usize =
        pages.iter().map(|page| read(&format!("docs/{page}.md")).split_whitespace().count()).sum();
    assert!(n_words < 12_000, "{n_words} words");
}
