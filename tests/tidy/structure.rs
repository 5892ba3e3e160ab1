//! Structural rules, checked on the syntax tree: typed errors, the location of inherent impls, and import cycles.
//!
//! Code under `#[cfg(test)]` is exempt.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use syn::visit::{self, Visit};

use super::{RUNNER, root};

/// The maximum number of files that may import each other, directly or indirectly.
const MAX_CYCLE: usize = 5;

/// A path such as `a::b::C`, by segment.
type ItemPath = Vec<String>;

/// What the rules need to know about one source file.
#[derive(Default)]
struct Module {
    /// The names of the child modules that have their own files.
    children: Vec<String>,
    /// The names of the structs and enums that the file defines.
    types: BTreeSet<String>,
    /// The types that have an inherent impl in the file.
    impls: Vec<String>,
    /// The path that each imported name stands for, including re-exports.
    names: BTreeMap<String, ItemPath>,
    /// The paths that the file imports or mentions. A re-export alone is not a use.
    uses: Vec<ItemPath>,
    /// The number of `Result` types whose error is text.
    string_errors: usize,
}

fn is_test_only(attributes: &[syn::Attribute]) -> bool {
    let is_cfg_test = |list: &syn::MetaList| list.path.is_ident("cfg") && list.tokens.to_string() == "test";
    attributes.iter().any(|attribute| attribute.meta.require_list().is_ok_and(is_cfg_test))
}

/// Returns the type arguments of a path segment.
fn type_arguments(segment: &syn::PathSegment) -> Vec<&syn::Type> {
    let syn::PathArguments::AngleBracketed(arguments) = &segment.arguments else { return Vec::new() };
    let types = arguments.args.iter().filter_map(|argument| match argument {
        syn::GenericArgument::Type(ty) => Some(ty),
        _ => None,
    });
    types.collect()
}

/// Returns whether a type is a string, or a reference to or a collection of strings.
fn is_text(ty: &syn::Type) -> bool {
    match ty {
        syn::Type::Reference(reference) => is_text(&reference.elem),
        syn::Type::Path(path) => path.path.segments.last().is_some_and(|last| {
            let is_one_of = |names: &[&str]| names.iter().any(|name| last.ident == name);
            is_one_of(&["String", "str", "Str"])
                || is_one_of(&["Vec", "Box", "Arc", "Cow"]) && type_arguments(last).into_iter().any(is_text)
        }),
        _ => false,
    }
}

impl Module {
    fn parse(text: &str) -> Self {
        let mut module = Self::default();
        module.visit_file(&syn::parse_file(text).expect("valid Rust"));
        module
    }

    fn import(&mut self, tree: &syn::UseTree, mut path: ItemPath, is_reexport: bool) {
        let (item, name) = match tree {
            syn::UseTree::Path(step) => {
                path.push(step.ident.to_string());
                return self.import(&step.tree, path, is_reexport);
            }
            syn::UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.import(tree, path.clone(), is_reexport));
            }
            syn::UseTree::Name(name) => (name.ident.to_string(), None),
            syn::UseTree::Rename(rename) => (rename.ident.to_string(), Some(rename.rename.to_string())),
            syn::UseTree::Glob(_) => ("*".to_owned(), None),
        };
        if item != "self" {
            path.push(item);
        }
        self.names.insert(name.unwrap_or_else(|| path[path.len() - 1].clone()), path.clone());
        if !is_reexport {
            self.uses.push(path);
        }
    }
}

impl Visit<'_> for Module {
    fn visit_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Mod(syn::ItemMod { attrs, .. })
            | syn::Item::Use(syn::ItemUse { attrs, .. })
            | syn::Item::Fn(syn::ItemFn { attrs, .. })
            | syn::Item::Impl(syn::ItemImpl { attrs, .. })
                if is_test_only(attrs) =>
            {
                return;
            }
            syn::Item::Mod(module) if module.content.is_none() => {
                self.children.push(module.ident.to_string())
            }
            syn::Item::Use(import) => {
                self.import(&import.tree, Vec::new(), !matches!(import.vis, syn::Visibility::Inherited));
            }
            syn::Item::Struct(syn::ItemStruct { ident, .. })
            | syn::Item::Enum(syn::ItemEnum { ident, .. }) => {
                self.types.insert(ident.to_string());
            }
            syn::Item::Impl(syn::ItemImpl { trait_: None, self_ty, .. }) => {
                if let syn::Type::Path(ty) = &**self_ty {
                    self.impls.extend(ty.path.segments.last().map(|last| last.ident.to_string()));
                }
            }
            // A macro such as `bitflags!` may define a type.
            syn::Item::Macro(call) => {
                let tokens = call.mac.tokens.to_string();
                let words: Vec<&str> = tokens.split(|c: char| !c.is_alphanumeric()).collect();
                let definitions = words.windows(2).filter(|pair| matches!(pair[0], "struct" | "enum"));
                self.types.extend(definitions.map(|pair| pair[1].to_owned()));
            }
            _ => {}
        }
        visit::visit_item(self, item);
    }

    fn visit_path(&mut self, path: &syn::Path) {
        self.uses.push(path.segments.iter().map(|segment| segment.ident.to_string()).collect());
        let result = path.segments.last().filter(|last| last.ident == "Result");
        if result.is_some_and(|result| type_arguments(result).get(1).is_some_and(|error| is_text(error))) {
            self.string_errors += 1;
        }
        visit::visit_path(self, path);
    }
}

/// The source files of a crate, by module path.
struct Crate(BTreeMap<ItemPath, Module>);

impl Crate {
    /// Parses the modules that are reachable from the root. `read` returns the text of a module.
    fn parse(read: impl Fn(&[String]) -> String) -> Self {
        let (mut modules, mut pending) = (BTreeMap::new(), vec![ItemPath::new()]);
        while let Some(path) = pending.pop() {
            let module = Module::parse(&read(&path));
            pending.extend(
                module.children.iter().map(|child| [&path[..], std::slice::from_ref(child)].concat()),
            );
            modules.insert(path, module);
        }
        Self(modules)
    }

    fn read(directory: &Path) -> Self {
        Self::parse(|module| {
            let stem = directory.join(module.join("/"));
            let candidates = [stem.join("lib.rs"), stem.join("mod.rs"), stem.with_extension("rs")];
            candidates.iter().find_map(|file| fs::read_to_string(file).ok()).expect("the file of a module")
        })
    }

    /// Returns the module that defines the item at `path`, as seen from the module `from`, following re-exports.
    /// Returns `None` for a module and for an item of another crate.
    fn definition(&self, from: &[String], path: &[String]) -> Option<ItemPath> {
        let (first, rest) = path.split_first()?;
        let module = &self.0[from];
        match first.as_str() {
            "crate" => self.item(&[], rest),
            "self" | "super" => self.item(from, path),
            _ if module.children.contains(first) => self.item(from, path),
            _ => {
                let imported = module.names.get(first).filter(|imported| imported[0] != *first)?;
                self.definition(from, &[imported, rest].concat())
            }
        }
    }

    /// Like `definition`, for a path that is known to name something in the module `within`.
    fn item(&self, within: &[String], path: &[String]) -> Option<ItemPath> {
        let (first, rest) = path.split_first()?;
        let module = &self.0[within];
        match first.as_str() {
            "self" => self.item(within, rest),
            "super" => self.item(within.split_last()?.1, rest),
            _ if module.children.contains(first)
                && !(rest.is_empty() && module.names.contains_key(first)) =>
            {
                self.item(&[within, &path[..1]].concat(), rest)
            }
            _ if first != "*" && module.names.contains_key(first) => {
                self.definition(within, &[&module.names[first], rest].concat())
            }
            _ => Some(within.to_vec()),
        }
    }

    /// Returns the groups of modules that import each other.
    fn cycles(&self) -> BTreeSet<Vec<String>> {
        let imports: BTreeMap<&ItemPath, BTreeSet<ItemPath>> = (self.0.iter())
            .map(|(from, module)| {
                (from, module.uses.iter().filter_map(|path| self.definition(from, path)).collect())
            })
            .collect();
        let reachable = |start: &ItemPath| {
            let (mut found, mut pending) = (BTreeSet::new(), vec![start.clone()]);
            while let Some(next) = pending.pop() {
                pending.extend(imports[&next].iter().filter(|&to| found.insert(to.clone())).cloned());
            }
            found
        };
        let reach: BTreeMap<_, _> = self.0.keys().map(|module| (module, reachable(module))).collect();
        let group = |(from, to): (&&ItemPath, &BTreeSet<ItemPath>)| {
            to.iter().filter(|other| reach[other].contains(*from)).map(|other| other.join("::")).collect()
        };
        reach.iter().map(group).filter(|group: &Vec<String>| group.len() > 1).collect()
    }
}

/// The crates of the workspace by name. Parsing them takes seconds, so the tests share the result.
static CRATES: LazyLock<BTreeMap<String, Crate>> = LazyLock::new(read_crates);

fn read_crates() -> BTreeMap<String, Crate> {
    let src = root().join("src");
    let members = fs::read_dir(&src).unwrap().map(|entry| entry.unwrap().path());
    let mut crates: BTreeMap<String, Crate> = members
        .filter(|directory| directory.join("Cargo.toml").exists())
        .map(|directory| {
            (directory.file_name().unwrap().to_string_lossy().into_owned(), Crate::read(&directory))
        })
        .collect();
    assert!(crates.contains_key("scheduler"), "the members of the workspace were not found");
    crates.insert("schedscope".to_owned(), Crate::read(&src));
    crates.insert("conformance".to_owned(), Crate::read(&root().join(RUNNER)));
    crates
}

/// Fails if `check` returns violations for any module. It receives the module's path, which starts with the crate.
#[track_caller]
fn check_modules(check: impl Fn(&str, &Module) -> Vec<String>) {
    let mut violations = Vec::new();
    for (name, modules) in &*CRATES {
        for (path, module) in &modules.0 {
            let path = format!("{name}::{}", path.join("::"));
            violations.extend(check(&path, module).iter().map(|violation| format!("{path}: {violation}")));
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn errors_are_types_and_not_strings() {
    check_modules(|_, module| vec!["a Result has a string as its error".to_owned(); module.string_errors]);
}

/// `Scheduler` is exempt, because its methods follow the files of kube-scheduler.
#[test]
fn inherent_impls_are_in_the_file_of_their_type() {
    check_modules(|path, module| {
        let is_exempt = |name: &str| name == "Scheduler" && path.starts_with("scheduler::");
        let foreign = module.impls.iter().filter(|name| !module.types.contains(*name) && !is_exempt(name));
        foreign.map(|name| format!("has an inherent impl of {name}, which is defined elsewhere")).collect()
    });
}

/// The contracts of the scheduling framework are exempt: plugins, handles and the runtime refer to each other.
#[test]
fn import_cycles_are_small() {
    let mut violations = Vec::new();
    for (name, modules) in &*CRATES {
        let is_framework = |module: &String| name == "scheduler" && module.starts_with("framework");
        let cycles = modules.cycles().into_iter();
        let large = cycles.filter(|cycle| cycle.len() > MAX_CYCLE && !cycle.iter().all(is_framework));
        violations.extend(large.map(|cycle| format!("{name}: {cycle:?} import each other")));
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
}

#[test]
fn string_errors_and_impls_are_found_outside_tests_only() {
    let module = Module::parse(
        "struct A; impl A {} impl<T> B<T> {} impl Clone for C {}
         fn f() -> Result<Vec<(u8, u8)>, String> {} type G = Result<(), Vec<&'static str>>;
         fn h() -> Result<String, Error> {}
         #[cfg(test)] mod tests { impl D {} fn f() -> Result<(), String> {} }",
    );
    assert_eq!(module.string_errors, 2);
    assert_eq!(module.impls, ["A", "B"]);
}

#[test]
fn cycles_are_found_through_reexports_and_inline_paths() {
    let modules = Crate::parse(|path| {
        let text = match path.join("::").as_str() {
            "" => "mod a; mod b; mod c; mod d; pub use b::B; pub use d::D;",
            "a" => "use crate::{B, D}; pub struct A;",
            "b" => "use super::c; pub struct B(c::C);",
            "c" => "pub struct C(crate::a::A);",
            _ => "use std::fmt; pub struct D; #[cfg(test)] use crate::a::A;",
        };
        text.to_owned()
    });
    assert_eq!(Vec::from_iter(modules.cycles()), [["a", "b", "c"]]);
}
