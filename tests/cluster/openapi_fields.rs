//! Compares the field table behind the warnings about unknown fields with the OpenAPI of a real API server.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use schedscope_api::Kind;
use schedscope_api::workloads::WorkloadKind;
use serde_json::Value;

use super::harness::{ControlPlane, Options};
use crate::support::is_updating;

/// The fields of each type in the table's notation, by their names.
type Table = BTreeMap<String, BTreeMap<String, String>>;

fn parse(text: &str) -> Table {
    let field = |field: &str| (field.split([':', '[', '{']).next().unwrap().to_owned(), field.to_owned());
    let types = text.lines().map(|line| line.split_once(' ').unwrap());
    types.map(|(name, fields)| (name.to_owned(), fields.split(' ').map(field).collect())).collect()
}

/// Shortens `io.k8s.api.core.v1.Pod` to `core.v1.Pod`.
fn short_name(definition: &str) -> String {
    let parts: Vec<&str> = definition.split('.').collect();
    parts[parts.len() - 3..].join(".")
}

/// Returns the types of the kinds that are read, and the types that they contain.
fn served_types(definitions: &Value) -> Table {
    let kinds = Kind::ALL.iter().map(|kind| kind.as_str());
    let kinds: BTreeSet<&str> = kinds.chain(WorkloadKind::ALL.iter().map(|kind| kind.as_str())).collect();
    let names = definitions.as_object().unwrap().keys().map(String::as_str);
    let mut queue: Vec<&str> =
        names.filter(|name| kinds.contains(name.rsplit('.').next().unwrap())).collect();
    let mut table = Table::new();
    while let Some(definition) = queue.pop() {
        let fields = table.entry(short_name(definition)).or_default();
        for (name, property) in definitions[definition]["properties"].as_object().unwrap() {
            let (shape, schema) = match (property.get("items"), property.get("additionalProperties")) {
                (Some(item), _) => ("[]", item),
                (None, Some(value)) => ("{}", value),
                (None, None) => ("", property),
            };
            let child = schema["$ref"].as_str().map(|link| link.trim_start_matches("#/definitions/"));
            let child = child.filter(|child| definitions[*child].get("properties").is_some());
            let field =
                child.map_or_else(|| name.clone(), |child| format!("{name}{shape}:{}", short_name(child)));
            if fields.insert(name.clone(), field).is_none() {
                queue.extend(child);
            }
        }
    }
    table
}

/// The table is the union of several releases. With `SCHEDSCOPE_UPDATE=1`, this adds the fields of the server to it.
#[test]
#[ignore = "needs a real control plane, built with Go"]
fn field_table_has_every_field_of_the_api_server() {
    let cluster = ControlPlane::start(Options::default());
    let openapi = cluster.send("GET", "/openapi/v2", "application/json", &Value::Null).unwrap();
    let served = served_types(&openapi["definitions"]);
    assert_eq!(served["core.v1.PodSpec"]["tolerations"], "tolerations[]:core.v1.Toleration");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/api/manifest/fields.txt");
    let mut table = parse(&std::fs::read_to_string(&path).unwrap());
    let mut missing = Vec::new();
    for (type_name, fields) in served {
        for (name, field) in fields {
            if table.entry(type_name.clone()).or_default().insert(name, field.clone()).as_ref()
                != Some(&field)
            {
                missing.push(format!("{type_name} {field}"));
            }
        }
    }
    if is_updating() {
        let line = |(name, fields): (String, BTreeMap<String, String>)| {
            format!("{name} {}\n", Vec::from_iter(fields.into_values()).join(" "))
        };
        std::fs::write(path, table.into_iter().map(line).collect::<String>()).unwrap();
        return;
    }
    assert_eq!(missing, Vec::<String>::new(), "run this test with SCHEDSCOPE_UPDATE=1");
}
