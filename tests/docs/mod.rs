//! Checks the commands and outputs in the README, the user guide and `--help`. See docs/development/testing.md for the rules.

mod generated;
mod output;
mod page;
mod shell;
mod structure;
mod syntax;

use std::fs;
use std::path::{Path, PathBuf};

use crate::support::{is_updating, svg};
use page::{Example, Page};
use shell::{Fixtures, Shell};

const DIRECTORIES: [&str; 4] = ["docs", "docs/guides", "docs/reference", "docs/development"];
const README: &str = "README.md";
const GALLERY: &str = "docs/gallery.md";
const IMAGES: &str = "docs/gallery";
/// Maximum size of an image.
const MAX_IMAGE_BYTES: usize = 250_000;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn files_in(directory: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> =
        fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

fn read_page(name: &str) -> Page {
    Page::parse(name, &fs::read_to_string(root().join(name)).unwrap())
}

/// Returns the paths of the README and of all pages of the guide, from the root of the repository.
fn page_names() -> Vec<String> {
    let files = DIRECTORIES.iter().flat_map(|directory| files_in(&root().join(directory)));
    let pages = files.filter(|path| path.extension() == Some("md".as_ref()));
    let names = pages.map(|path| path.strip_prefix(root()).unwrap().display().to_string());
    std::iter::once(README.to_owned()).chain(names).collect()
}

fn pages() -> Vec<Page> {
    page_names().iter().map(|name| read_page(name)).collect()
}

/// Returns the examples in the help of a command and of its subcommands, as one page each.
fn help_pages(command: &mut clap::Command) -> Vec<Page> {
    let name = command.get_bin_name().unwrap_or("schedscope").to_owned();
    let help = command.render_long_help().to_string();
    let examples = help.split_once("Examples:\n").and_then(|(_, rest)| rest.split_once("\nUsage:"));
    let examples = examples.map_or("", |(examples, _)| examples);
    assert!(examples.contains(&format!("  {name}")), "{name} --help has no example of the command");
    let mut pages = vec![Page::parse(&format!("{name} --help"), &format!("```sh\n{examples}```\n"))];
    let visible = command.get_subcommands_mut().filter(|it| !it.is_hide_set() && it.get_name() != "help");
    pages.extend(visible.flat_map(help_pages));
    pages
}

#[track_caller]
fn assert_none(failures: &[String]) {
    assert!(failures.is_empty(), "{} failures:\n\n{}", failures.len(), failures.join("\n\n"));
}

/// Runs the examples of a page. Returns the failures, and the new output of each example whose output is outdated.
fn run_page<'a>(page: &'a Page, shell: &Shell<'_>) -> (Vec<String>, Vec<(&'a Example, Vec<String>)>) {
    let (mut failures, mut outdated) = (Vec::new(), Vec::new());
    for example in &page.examples {
        match shell.run(example) {
            Err(error) => failures.push(format!("{}: {error:#}", page.locate(example))),
            Ok(Some(printed)) if !output::matches(&example.output, &printed) => {
                outdated.push((example, output::update(&example.output, &printed)));
            }
            Ok(_) => {}
        }
    }
    (failures, outdated)
}

/// Runs the pages whose names contain `DOCS_PAGE`.
fn check(pages: Vec<Page>) {
    let fixtures = Fixtures::start();
    let only = std::env::var_os("DOCS_PAGE").unwrap_or_default().display().to_string();
    let mut failures = Vec::new();
    for page in pages.into_iter().filter(|page| !page.examples.is_empty() && page.name.contains(&only)) {
        let is_help = page.name.ends_with("--help");
        let shell = if is_help { Shell::for_help(&fixtures, &page) } else { Shell::new(&fixtures) };

        let (errors, outdated) = run_page(&page, &shell);
        failures.extend(errors);
        if is_updating() && !outdated.is_empty() {
            fs::write(root().join(&page.name), page.with_outputs(&outdated)).unwrap();
            continue;
        }
        failures.extend(outdated.iter().map(|(example, new)| {
            let (old, new) = (example.output.join("\n"), new.join("\n"));
            format!(
                "{}\ndocumented:\n{old}\nprinted (`.ci/run update` accepts it):\n{new}",
                page.locate(example)
            )
        }));
    }
    assert_none(&failures);
}

#[test]
fn readme_commands_run_and_print_what_is_documented() {
    let readme = read_page(README);
    assert!(readme.examples.iter().any(|example| !example.output.is_empty()));
    check(vec![readme]);
}

#[test]
#[ignore = "slow"]
fn guide_commands_run_and_print_what_is_documented() {
    let mut pages = pages();
    pages.retain(|page| page.name != README && page.name != GALLERY);
    check(pages);
}

#[test]
#[ignore = "slow"]
fn every_command_has_examples_in_its_help_that_run() {
    let mut command = schedscope::cli::command();
    command.build();
    check(help_pages(&mut command));
}

#[test]
fn mentioned_commands_exist_and_no_block_is_unchecked() {
    let mut failures = Vec::new();
    for page in pages() {
        let name = &page.name;
        failures.extend(page.unchecked.iter().map(|line| {
            format!(
                "{name}:{line}: use a sh or console block, or precede it with <!-- not checked: REASON -->"
            )
        }));
        for (line, code) in &page.mentions {
            failures.extend(
                syntax::check_mention(code).err().map(|error| format!("{name}:{line}: {code}: {error}")),
            );
        }
    }
    assert_none(&failures);
}

#[test]
fn gallery_images_are_up_to_date() {
    let (fixtures, page) = (Fixtures::start(), read_page(GALLERY));
    let shell = Shell::new(&fixtures);
    let generated = shell.directory().join(IMAGES);
    fs::create_dir_all(&generated).unwrap();
    let (mut failures, _) = run_page(&page, &shell);
    assert_none(&failures);
    for path in files_in(&generated) {
        let (image, stored) = (fs::read(&path).unwrap(), root().join(IMAGES).join(path.file_name().unwrap()));
        assert!(image.len() < MAX_IMAGE_BYTES, "{} has {} bytes", stored.display(), image.len());
        if is_updating() {
            fs::write(stored, image).unwrap();
        } else if fs::read(&stored).ok() != Some(image) {
            failures.push(format!("{} is outdated: run `.ci/run update`", stored.display()));
        }
    }
    for stored in files_in(&root().join(IMAGES)) {
        if !generated.join(stored.file_name().unwrap()).exists() {
            failures.push(format!("no command in {GALLERY} writes {}", stored.display()));
        }
    }
    assert_none(&failures);
}

#[test]
fn readme_opens_with_an_animation_whose_first_frame_shows_a_scored_cycle() {
    let readme = fs::read_to_string(root().join(README)).unwrap();
    let (_, image) = readme.split("\n## ").next().unwrap().split_once("](").unwrap();
    let svg = fs::read_to_string(root().join(image.split_once(')').unwrap().0)).unwrap();
    assert!(svg::frames(&svg).len() >= 5 && !svg.contains("<script"));
    let first = svg::still(&svg);
    assert!(first.contains("Filter") && first.contains("Score"), "{first}");
}

#[test]
fn errors_in_a_page_are_found() {
    let text = "```console\n$ schedscope --version\nschedscope 0.0.0\n$ schedscope run -f nowhere.yaml | cat\n\
                $ schedscope serve --no-such-flag\n$ schedscope attach\nattached\n$ no-such-tool\n\
                $ schedscope run -f examples/cluster.yaml\n```\n\n```text\nsome output\n```\n\n    schedscope run\n";
    let (fixtures, page) = (Fixtures::start(), Page::parse("page", text));
    let (failures, outdated) = run_page(&page, &Shell::new(&fixtures));
    let lines: Vec<&str> = failures.iter().map(|failure| failure.split(':').nth(1).unwrap()).collect();
    assert_eq!(lines, ["4", "5", "6", "8"], "{failures:#?}");
    assert_eq!(page.with_outputs(&outdated), text.replace("0.0.0", env!("CARGO_PKG_VERSION")));
    assert_eq!(page.unchecked, [12, 16]);
    for code in [":nothing", ":speed fast", ":break ==", "schedscope export FILE", "replay --nothing"] {
        assert!(syntax::check_mention(code).is_err(), "{code}");
    }
}
