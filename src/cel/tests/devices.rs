//! Tests of device access: domains, unreadable attributes and feature gates.

use super::matches;
use crate::{Attribute, Device, DeviceSelector, Features, SelectorCache};
use schedscope_api::Str;

fn gpu(attributes: Vec<(&str, Attribute)>) -> Device {
    Device::new("gpu.example.com", attributes, [], None)
}

#[test]
fn a_name_without_domain_belongs_to_the_driver() {
    let device = gpu(vec![("a", Attribute::Int(1)), ("other.com/a", Attribute::Int(2))]);
    assert_eq!(matches(r#"device.attributes["gpu.example.com"].a == 1"#, &device), Ok(true));
    assert_eq!(matches(r#"device.attributes["other.com"].a == 2"#, &device), Ok(true));
}

#[test]
fn a_missing_domain_is_an_empty_map() {
    let device = gpu(vec![]);
    assert_eq!(matches(r#"device.attributes["nope"].size() == 0"#, &device), Ok(true));
    assert_eq!(matches(r#""nope" in device.attributes"#, &device), Ok(false));
    assert_eq!(matches(r#"device.attributes["nope"].x"#, &device), Err("no such key: x".to_owned()));
    assert_eq!(matches(r#"device.capacity["nope"].x"#, &device).unwrap_err().lines().count(), 1);
}

#[test]
fn an_attribute_that_cannot_be_read_fails_every_selector() {
    let unreadable = gpu(vec![("v", Attribute::Version(Str::from("1.2"))), ("u", Attribute::Unset)]);
    assert_eq!(matches("true", &unreadable), Err("attribute u: unsupported attribute value".to_owned()));
    let version = gpu(vec![("v", Attribute::Version(Str::from("1.2")))]);
    let text = "attribute v: parse semantic version: No Major.Minor.Patch elements found";
    assert_eq!(matches("true", &version), Err(text.to_owned()));
}

#[test]
fn list_attributes_require_their_feature_gate() {
    let device = gpu(vec![("l", Attribute::Ints(vec![1, 2]))]);
    let expression = r#"device.attributes["gpu.example.com"].l.exists(x, x == 2)"#;
    let features = Features { list_type_attributes: true, ..Features::default() };
    assert_eq!(matches("true", &device), Err("attribute l: unsupported attribute value".to_owned()));
    let selector = DeviceSelector::compile(expression, features).unwrap();
    assert_eq!(selector.matches(&device), Ok(true));
    assert!(DeviceSelector::compile(expression, Features::default()).is_err());
}

#[test]
fn allow_multiple_allocations_defaults_to_false() {
    let device_with = |value| Device::new("d", [], [], value);
    assert_eq!(matches("device.allowMultipleAllocations", &device_with(None)), Ok(false));
    assert_eq!(matches("device.allowMultipleAllocations", &device_with(Some(true))), Ok(true));
}

#[test]
fn cache_returns_the_same_results_as_compiling() {
    let cache = SelectorCache::new(Features::default());
    let device = gpu(vec![]);
    for _ in 0..2 {
        let selector = cache.get_or_compile(r#"device.driver == "gpu.example.com""#).unwrap();
        assert_eq!(selector.matches(&device), Ok(true));
        assert_eq!(
            cache.get_or_compile("nope").unwrap_err(),
            DeviceSelector::compile("nope", Features::default()).unwrap_err()
        );
    }
    for number in 0..1000 {
        assert!(cache.get_or_compile(&format!("{number} == {number}")).is_ok());
    }
}
