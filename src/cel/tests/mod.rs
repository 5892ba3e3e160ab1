//! Compares selectors with the recorded results of `k8s.io/dynamic-resource-allocation/cel` v0.36.3, which
//! `tests/peer/cel` writes.

mod devices;
mod libraries;
mod limits;
mod robustness;

use serde_json::Value as Json;

use super::{Attribute, Device, DeviceSelector, Features};
use schedscope_api::Str;

/// Devices in the API's JSON format, one per line.
const DEVICES: &str = include_str!("devices.jsonl");
/// Expressions, each with the index of its device and upstream's result: `match`, `error` or `compileError`,
/// and the cost of the evaluation.
const RESULTS: &str = include_str!("results.jsonl");

/// More results in the same format, for generated expressions that exercise type inference and syntax errors.
const GENERATED_RESULTS: &str = include_str!("generated_results.jsonl");

fn matches(expression: &str, device: &Device) -> Result<bool, String> {
    let selector =
        DeviceSelector::compile(expression, Features::default()).map_err(|error| error.to_string())?;
    selector.matches(device).map_err(|error| error.to_string())
}

/// Builds a device from its JSON.
fn device(json: &Json) -> Device {
    let object = |name: &str| json.get(name).and_then(Json::as_object).cloned().unwrap_or_default();
    let attributes = object("attributes");
    let capacity = object("capacity");
    let attributes = attributes.iter().map(|(name, value)| (name.as_str(), attribute(value)));
    let capacity = capacity.iter().map(|(name, value)| {
        let text = value.get("value").and_then(Json::as_str).unwrap_or("0");
        (name.as_str(), text.parse().unwrap())
    });
    let driver = json.get("driver").and_then(Json::as_str).unwrap_or_default();
    Device::new(driver, attributes, capacity, json.get("allowMultipleAllocations").and_then(Json::as_bool))
}

fn attribute(json: &Json) -> Attribute {
    let text = |value: &Json| Str::from(value.as_str().unwrap());
    let (kind, value) = json.as_object().unwrap().iter().next().unwrap();
    let list = || value.as_array().unwrap().iter();
    match kind.as_str() {
        "ints" => Attribute::Ints(list().map(|v| v.as_i64().unwrap()).collect()),
        "bools" => Attribute::Bools(list().map(|v| v.as_bool().unwrap()).collect()),
        "strings" => Attribute::Strings(list().map(text).collect()),
        "versions" => Attribute::Versions(list().map(text).collect()),
        "int" => Attribute::Int(value.as_i64().unwrap()),
        "bool" => Attribute::Bool(value.as_bool().unwrap()),
        "string" => Attribute::String(text(value)),
        _ => Attribute::Version(text(value)),
    }
}

/// Evaluates an expression and returns the result in the format of upstream's recorded results.
fn evaluate_to_json(expression: &str, features: Features, device: &Device) -> Json {
    let selector = match DeviceSelector::compile(expression, features) {
        Ok(selector) => selector,
        Err(error) => return serde_json::json!({ "compileError": error.to_string() }),
    };
    let (result, cost) = selector.evaluate(device);
    match result {
        Ok(matches) => serde_json::json!({ "match": matches, "cost": cost }),
        Err(error) => serde_json::json!({ "error": error.to_string(), "cost": cost }),
    }
}

/// Removes the errors after the first syntax error from a recorded result. Returns whether there were any.
fn drop_follow_up_errors(result: &mut Json) -> bool {
    let Some(Json::String(text)) = result.get_mut("compileError") else { return false };
    let Some(first) = text.find("Syntax error: ") else { return false };
    let Some(length) = text[first..].find("\nERROR: <input>:") else { return false };
    text.truncate(first + length);
    true
}

#[test]
fn every_result_and_cost_matches_upstream() {
    assert!(RESULTS.lines().count() > 1000, "the file has cases");
    assert_eq!(compare(RESULTS), 20, "results with follow-up syntax errors");
}

#[test]
fn generated_expressions_match_upstream() {
    assert_eq!(compare(GENERATED_RESULTS), 17, "results with follow-up syntax errors");
}

/// Asserts that all recorded results are reproduced. Returns how many of them have follow-up syntax errors,
/// which are not compared.
fn compare(results: &str) -> usize {
    let devices: Vec<Device> =
        DEVICES.lines().map(|line| device(&serde_json::from_str(line).unwrap())).collect();
    let mut mismatches = Vec::new();
    let mut count = 0;
    let mut shortened = 0;
    for line in results.lines() {
        let mut expected: Json = serde_json::from_str(line).unwrap();
        shortened += usize::from(drop_follow_up_errors(&mut expected));
        let fields = expected.as_object_mut().unwrap();
        let expression = fields.shift_remove("expr").unwrap();
        let expression = expression.as_str().unwrap();
        let device_index = fields.shift_remove("on").and_then(|index| index.as_u64()).unwrap();
        let lists = fields.shift_remove("lists").is_some();
        let features = Features { list_type_attributes: lists, ..Features::default() };
        let mut actual =
            evaluate_to_json(expression, features, &devices[usize::try_from(device_index).unwrap()]);
        if !fields.contains_key("cost") {
            // An unreadable device fails before evaluation, so upstream reports no cost.
            actual.as_object_mut().unwrap().shift_remove("cost");
        }
        count += 1;
        if actual != expected && libraries::message_difference(&expected, &actual).is_none() {
            mismatches.push(format!("{expression}\n  expected {expected}\n  got      {actual}"));
        }
    }
    assert!(mismatches.is_empty(), "{} of {count} differ:\n{}", mismatches.len(), mismatches.join("\n"));
    shortened
}
