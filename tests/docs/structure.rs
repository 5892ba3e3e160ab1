//! Checks that the guide can be read: its links lead somewhere, its index is complete, and its first part is short.

use std::fs;
use std::path::Path;

use super::{assert_none, page_names, pages, root};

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

/// This also covers the commands that no test runs, such as those of kubectl.
#[test]
fn every_manifest_that_a_command_reads_is_in_the_repository_or_written_on_its_page() {
    let mut failures = Vec::new();
    for page in pages() {
        let mut written = Vec::new();
        for example in &page.examples {
            written.extend(example.written_files());

            let manifests = example.command.split([' ', ',']).filter(|word| word.ends_with(".yaml"));
            let missing = manifests.filter(|path| !written.contains(path) && !root().join(path).exists());
            failures.extend(missing.map(|path| format!("{}: add {path} to examples/", page.locate(example))));
        }
    }
    assert_none(&failures);
}

#[test]
fn a_block_that_names_a_file_shows_its_contents() {
    let files: Vec<_> = pages().into_iter().flat_map(|page| page.files).collect();

    assert!(!files.is_empty());
    for (path, text) in files {
        assert_eq!(read(&path), text, "{path}");
    }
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
fn each_reference_page_starts_with_its_purpose_and_an_example() {
    let mut failures = page_names();
    failures.retain(|name| {
        let text = read(name);
        let introduction = text.split("\n## ").next().unwrap();
        let purpose = introduction.split_once("```").map_or("", |(purpose, _)| purpose);

        name.starts_with("docs/reference/")
            && !purpose.lines().any(|line| line.starts_with(char::is_alphabetic) || line.starts_with('`'))
    });
    assert_none(&failures);
}

fn count_words(pages: impl IntoIterator<Item = String>) -> usize {
    pages.into_iter().map(|name| read(&name).split_whitespace().count()).sum()
}

#[test]
fn tutorial_and_guides_have_under_12000_words() {
    let pages = ["tutorial", "guides/operate", "guides/learn", "guides/debug", "guides/record"];
    let n_words = count_words(pages.map(|page| format!("docs/{page}.md")));
    assert!(n_words < 12_000, "{n_words} words");
}

#[test]
fn reference_has_under_50000_words() {
    let n_words = count_words(page_names().into_iter().filter(|name| name.starts_with("docs/reference/")));
    assert!(n_words < 50_000, "{n_words} words");
}
