//! Loads golden data from the packed archives or from a directory with the same layout.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::Read;
use std::path::Path;

/// File contents by directory and file name.
pub type Texts = BTreeMap<String, BTreeMap<String, String>>;

/// Reads an archive in `data`. Top-level files are stored under the empty directory name.
pub fn read_packed(name: &str) -> Texts {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conformance/data").join(name);
    let file = fs::File::open(&path).expect("the packed data");
    let mut archive = tar::Archive::new(zstd::Decoder::new(file).expect("a zstd stream"));
    let mut texts = Texts::new();
    for entry in archive.entries().expect("a tar archive") {
        let mut entry = entry.expect("an entry");
        if !entry.header().entry_type().is_file() {
            continue;
        }
        let path = entry.path().expect("a path").to_string_lossy().into_owned();
        let path = path.trim_start_matches("./");
        let (directory, file) = path.rsplit_once('/').unwrap_or(("", path));
        let (directory, file) = (directory.to_owned(), file.to_owned());
        let mut text = String::new();
        entry.read_to_string(&mut text).expect("a text");
        texts.entry(directory).or_default().insert(file, text);
    }
    texts
}

/// Reads every subdirectory of `directory`.
pub fn read_directory(directory: &Path) -> Texts {
    let mut texts = Texts::new();
    for entry in fs::read_dir(directory).expect("the directory of golden cases") {
        let path = entry.expect("an entry").path();
        if !path.is_dir() {
            continue;
        }
        let mut files = BTreeMap::new();
        for file in fs::read_dir(&path).expect("a case") {
            let file = file.expect("a file").path();
            if let Ok(text) = fs::read_to_string(&file) {
                files.insert(file.file_name().expect("a name").to_string_lossy().into_owned(), text);
            }
        }
        texts.insert(path.file_name().expect("a name").to_string_lossy().into_owned(), files);
    }
    texts
}

/// Returns the family of a case named `FAMILY-NNN`. The reproductions of bug reports, which start with a number, are `cases`.
pub fn family_of(name: &str) -> &str {
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        return "cases";
    }
    name.rsplit_once('-').map_or(name, |(family, _)| family)
}

/// Returns the sample of the default suite.
pub fn first_of_each_family(mut cases: Texts) -> Texts {
    let mut families = BTreeSet::new();
    cases.retain(|name, _| families.insert(family_of(name).to_owned()));
    cases
}
