//! Mutates each field of valid manifests, and compares the sandbox's verdicts with those of a real API server.

use schedscope_api::NamespacedName;
use schedscope_api::control_plane::Halted;
use schedscope_api::manifest::{Source, unstructured};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::store::requests::{ClientRequest, ClientVerb, invalid_fields};
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::testkit::sandboxes;
use serde_json::{Value, json};

use super::console::create_priority_class;
use super::harness::{ControlPlane, Options};
use crate::support::wait::wait_for;

const MANIFESTS: &str = include_str!("../data/valid-manifests.yaml");
const EXISTING: &str = "{apiVersion: v1, kind: Namespace, metadata: {name: default}}\n---\n\
    {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 1000}";

/// Returns the values that a user may write instead of `value`.
fn replacements(value: &Value) -> Vec<Value> {
    match value {
        Value::String(text) => {
            let other_case =
                if *text == text.to_lowercase() { text.to_uppercase() } else { text.to_lowercase() };
            let spellings =
                [other_case, format!("{text}s"), format!("-{text}"), format!("{text}/x"), "a".repeat(64)];
            let others = json!(["", "two words", "0", "1.5", "200%", "Exists", 7]);
            spellings.into_iter().map(Value::from).chain(others.as_array().unwrap().clone()).collect()
        }
        Value::Number(_) => json!([-1, 0, 101, 70_000, i32::MIN, "1"]).as_array().unwrap().clone(),
        Value::Bool(is_set) => vec![json!(!is_set), json!("true")],
        Value::Array(items) => vec![json!([]), json!([items[0], items[0]]), items[0].clone()],
        Value::Object(_) => vec![json!({}), Value::Null],
        Value::Null => Vec::new(),
    }
}

/// Returns every copy of `value` that has one mistake below it, with a description.
fn mutants(value: &Value) -> Vec<(String, Value)> {
    let variants = |child: &Value| {
        let replaced = replacements(child).into_iter().map(|new| (format!(" = {new}"), new));
        replaced.chain(mutants(child)).collect::<Vec<_>>()
    };
    let mut all = Vec::new();

    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        for (change, new) in variants(item) {
            let mut copy = value.clone();
            copy[index] = new;
            all.push((format!("[{index}]{change}"), copy));
        }
    }

    for (name, child) in value.as_object().into_iter().flatten() {
        let mut without = value.clone();
        without.as_object_mut().unwrap().shift_remove(name);

        let misspelled =
            [name.to_uppercase(), format!("{name}_")].map(|it| (format!(" as {it}"), it, child.clone()));
        let changed = variants(child).into_iter().map(|(change, new)| (change, name.clone(), new));
        for (change, new_name, new) in changed.chain(misspelled) {
            let mut copy = without.clone();
            copy[new_name] = new;
            all.push((format!(".{name}{change}"), copy));
        }
        all.push((format!(".{name} is omitted"), without));
    }
    all
}

fn resource_of(object: &Value) -> ResourceId {
    ResourceId::of_kind(object["apiVersion"].as_str().unwrap(), object["kind"].as_str().unwrap()).unwrap()
}

/// Sends the request of `kubectl create --dry-run=server`, and returns the refusal.
fn refusal_of_cluster(cluster: &ControlPlane, object: &Value) -> Option<String> {
    let resource = resource_of(object).get();
    let root = if resource.group.is_empty() { "api" } else { "apis" };
    let scope = if resource.is_namespaced { "/namespaces/default" } else { "" };
    let path = format!(
        "/{root}/{}{scope}/{}?dryRun=All&fieldValidation=Strict",
        resource.api_version(),
        resource.plural
    );
    cluster.send("POST", &path, "application/json", object).err()
}

fn refusal_of_apply(mut sandbox: Sandbox, object: &Value) -> Option<String> {
    sandbox
        .edit(&Edit::Apply { source: "case".to_owned(), text: object.to_string() })
        .err()
        .map(|it| it.to_string())
}

fn refusal_of_served_api(mut sandbox: Sandbox, object: &Value) -> Option<String> {
    let resource = resource_of(object);
    if let Some(unknown) = invalid_fields(resource, object).into_iter().find(|field| field.is_unknown) {
        return Some(unknown.path);
    }

    // The HTTP handler, which also refuses the unknown fields above, generates names.
    let name = object["metadata"]["name"].as_str().filter(|name| !name.is_empty());
    let name = name.unwrap_or(if resource.get().kind == "LimitRange" { "generated" } else { "" });
    let key = NamespacedName::new(if resource.get().is_namespaced { "default" } else { "" }, name);
    let verb = ClientVerb::Create(object.clone().into());
    sandbox
        .execute_request(&ClientRequest { resource, key, verb, manager: Default::default() })
        .err()
        .map(|it| it.message)
}

/// The cases in which the sandbox differs from the API server in one respect.
#[derive(Default)]
struct Differences {
    n_cases: usize,
    found: Vec<String>,
}

impl Differences {
    fn add(&mut self, is_different: bool, case: impl FnOnce() -> String) {
        self.n_cases += 1;
        self.found.extend(is_different.then(case));
    }

    /// Prints the differences, and returns whether they are within a percentage of at least 1,000 cases.
    #[expect(clippy::print_stdout, reason = "the tolerated differences are the report of a test that passes")]
    fn are_within(&self, percent: usize, what: &str) -> bool {
        self.found.iter().for_each(|case| println!("{what}: {case}"));
        println!("{what} in {} of {} cases", self.found.len(), self.n_cases);
        self.n_cases >= 1_000 && self.found.len() * 100 <= self.n_cases * percent
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_sandbox_refuses_what_an_api_server_refuses() {
    let cluster = ControlPlane::start(Options { gates: "GenericWorkload=true", ..Options::default() });
    create_priority_class(&cluster);
    // Halted controllers create no pods for 70,000 replicas.
    let halted = Halted { scheduling: true, controllers: true };
    let sandbox = sandboxes::sandbox(EXISTING).with_controllers(Controllers::new(1)).with_halted(halted);

    let [mut refused, mut applied, mut served, mut paths]: [Differences; 4] = Default::default();
    let objects: Vec<Value> =
        unstructured(&[Source { name: "valid".to_owned(), text: MANIFESTS.to_owned() }]).collect();
    assert_eq!(objects.len(), MANIFESTS.split("\n---\n").count());

    for valid in objects {
        wait_for(&format!("{valid} is valid"), || refusal_of_cluster(&cluster, &valid).is_none());
        assert_eq!(refusal_of_apply(sandbox.clone(), &valid), None);

        let has_same_type = |object: &Value| ["apiVersion", "kind"].iter().all(|it| object[it] == valid[it]);
        for (change, object) in mutants(&valid).into_iter().filter(|(_, object)| has_same_type(object)) {
            let case = format!("{} {change}", valid["kind"]);
            let by_apply = refusal_of_apply(sandbox.clone(), &object);
            let by_api = refusal_of_served_api(sandbox.clone(), &object);

            let Some(real) = refusal_of_cluster(&cluster, &object) else {
                refused.add(by_apply.is_some() || by_api.is_some(), || {
                    format!("{case}: {by_apply:?}, {by_api:?}")
                });
                continue;
            };
            applied.add(by_apply.is_none(), || format!("{case}: {real}"));
            served.add(by_api.is_none(), || format!("{case}: {real}"));

            if real.contains(" is invalid: ")
                && let Some(ours) = invalid_fields(resource_of(&object), &object).first()
            {
                let has_path =
                    [' ', '['].iter().any(|before| real.contains(&format!("{before}{}: ", ours.path)));
                paths.add(!has_path, || format!("{}: {real}", ours.path));
            }
        }
    }

    let results = [
        refused.are_within(0, "a valid object is refused"),
        applied.are_within(2, "an invalid object is applied"),
        served.are_within(2, "an invalid object is served"),
        paths.are_within(5, "another field is named"),
    ];
    assert_eq!(results, [true; 4]);
}
