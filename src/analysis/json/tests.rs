//! Generates the published JSON schemas, and checks that the files in `docs` are current.
//!
//! The types derive `JsonSchema` only in tests, so the program does not depend on schemars.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::Path;
use std::{env, fs};

use schedscope_scheduler::framework::{self, Code};
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};
use strum::VariantNames as _;

use super::JsonReport;
use crate::causes::Cause;
use crate::explain::Explanation;
use crate::pending::PendingDocument;

/// Declares a type that stands for a list of codes, for the fields that hold one as a string.
macro_rules! code_list {
    ($name:ident, $description:literal, $codes:expr) => {
        pub(crate) enum $name {}

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({"description": $description, "enum": $codes})
            }
        }
    };
}

code_list!(CauseCode, "See Causes in explain.md.", Cause::codes());
code_list!(
    ReasonCode,
    "See Reason codes in explain.md.",
    framework::ReasonCode::ALL.iter().map(|code| code.as_str()).collect::<Vec<_>>()
);
code_list!(StatusCode, "A status code, as spelled in kube-scheduler.", Code::ALL.map(Code::as_str));
code_list!(VersionSource, "See Kubernetes version in input.md.", schedscope_api::VersionSource::VARIANTS);

/// The number of pods in each topology domain.
#[derive(JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(dead_code, reason = "it only describes the JSON form of a type of another crate")]
pub(crate) struct Distribution {
    /// The node label, or null if each node is a domain.
    topology_key: Option<String>,
    /// The number of pods by domain.
    pods: BTreeMap<String, usize>,
}

/// Makes the schema of an object reject what no report has: other keys, and null for a key that is omitted instead.
fn close_object(schema: &mut Schema) {
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    let Some(Value::Object(properties)) = schema.get_mut("properties") else { return };

    for (_, optional) in properties.iter_mut().filter(|(key, _)| !required.contains(&json!(key))) {
        let Value::Object(optional) = optional else { continue };
        if let Some(Value::Array(types)) = optional.get("type") {
            optional["type"] = types[0].clone();
        }
        if let Some(alternatives) = optional.shift_remove("anyOf") {
            optional.extend(alternatives[0].as_object().cloned().unwrap());
        }
    }
    schema.insert("additionalProperties".into(), false.into());
}

/// Removes what describes the Rust source, and not the report: the width of a number, and the line breaks of a comment.
fn remove_source_details(schema: &mut Schema) {
    schema.remove("format");
    if let Some(Value::String(description)) = schema.get_mut("description") {
        *description = description.replace('\n', " ");
    }
}

fn check_schema<T: JsonSchema>(command: &str) {
    let generator = SchemaSettings::draft2020_12()
        .for_serialize()
        .with_transform(RecursiveTransform(close_object))
        .with_transform(RecursiveTransform(remove_source_details))
        .into_generator();

    let mut schema = generator.into_root_schema_for::<JsonReport<'_, T>>();
    schema.insert("$id".into(), format!("https://schedscope.dev/{command}/v1").into());
    schema.insert("title".into(), format!("schedscope {command} -o json").into());
    schema.remove("description");
    let text = serde_json::to_string_pretty(&schema).unwrap() + "\n";

    let name = format!("docs/{command}.schema.json");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(&name);
    if env::var_os("SCHEDSCOPE_UPDATE").is_some() {
        return fs::write(path, text).unwrap();
    }
    assert!(fs::read_to_string(path).unwrap() == text, "{name} is outdated: run `.ci/run update`");
}

#[test]
fn published_schemas_match_the_types() {
    check_schema::<Explanation>("explain");
    check_schema::<PendingDocument<'_>>("pending");
}
