//! Checks that the exports of `src/lib.rs` are enough to implement each exported trait.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use syn::visit::{self, Visit};

use super::root;

/// The directories that define the exported types.
const DIRECTORIES: [&str; 2] = ["src/api/objects", "src/scheduler/framework"];

/// The names that the `use` items of a file import.
#[derive(Default)]
struct Imports {
    names: BTreeSet<String>,
    has_glob: bool,
}

impl Visit<'_> for Imports {
    fn visit_use_name(&mut self, name: &syn::UseName) {
        self.names.insert(name.ident.to_string());
    }

    fn visit_use_glob(&mut self, _: &syn::UseGlob) {
        self.has_glob = true;
    }
}

/// The names in the signatures of a trait, in the variants of an enum, or in a type alias.
#[derive(Default)]
struct Mentions(BTreeSet<String>);

impl Visit<'_> for Mentions {
    fn visit_path_segment(&mut self, segment: &syn::PathSegment) {
        self.0.insert(segment.ident.to_string());
        visit::visit_path_segment(self, segment);
    }

    // The body of a default method is not a part of its interface.
    fn visit_block(&mut self, _: &syn::Block) {}
}

fn parse(path: &Path) -> syn::File {
    syn::parse_file(&fs::read_to_string(path).unwrap()).unwrap()
}

/// Adds the types below a directory. A struct mentions nothing, since its fields can be used without naming their types.
fn add_types(directory: &Path, types: &mut BTreeMap<String, Mentions>) {
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            add_types(&path, types);
            continue;
        }

        for item in parse(&path).items {
            let (name, visibility) = match &item {
                syn::Item::Struct(it) => (&it.ident, &it.vis),
                syn::Item::Enum(it) => (&it.ident, &it.vis),
                syn::Item::Trait(it) => (&it.ident, &it.vis),
                syn::Item::Type(it) => (&it.ident, &it.vis),
                _ => continue,
            };
            if !matches!(visibility, syn::Visibility::Public(_)) {
                continue;
            }

            let mentions = types.entry(name.to_string()).or_default();
            if !matches!(item, syn::Item::Struct(_)) {
                mentions.visit_item(&item);
            }
        }
    }
}

#[test]
fn every_type_that_an_exported_trait_or_enum_names_is_exported_by_name() {
    let mut exports = Imports::default();
    exports.visit_file(&parse(&root().join("src/lib.rs")));
    assert!(!exports.has_glob, "src/lib.rs must list its exports");

    let mut types = BTreeMap::new();
    for directory in DIRECTORIES {
        add_types(&root().join(directory), &mut types);
    }
    assert!(types["FilterPlugin"].0.contains("NodeInfo"));

    let missing: Vec<String> = types
        .iter()
        .filter(|(name, _)| exports.names.contains(*name))
        .flat_map(|(name, mentions)| mentions.0.iter().map(move |mentioned| (name, mentioned)))
        .filter(|(_, mentioned)| types.contains_key(*mentioned) && !exports.names.contains(*mentioned))
        .map(|(name, mentioned)| format!("{mentioned}, which {name} names"))
        .collect();
    assert!(missing.is_empty(), "src/lib.rs does not export:\n{}", missing.join("\n"));
}
