//! Builds the `Table` responses that kubectl prints.
//!
//! Implements the `Table` structure of `apimachinery/pkg/apis/meta/v1`. The columns are defined in
//! `crate::printers`.

use serde_json::{Value, json};

use schedscope_api::time::format_age;
use schedscope_api::{Duration, Time};
use schedscope_sandbox::store::resources::ResourceId;

use crate::printers::{Cell, cells};
use crate::watch_cache::CachedObject;

/// How much of the object each row includes (`includeObject`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Include {
    None,
    Metadata,
    Object,
}

impl Include {
    pub(super) fn parse(text: &str) -> Self {
        match text {
            "None" => Self::None,
            "Object" => Self::Object,
            _ => Self::Metadata,
        }
    }
}

pub(super) fn table<'a>(
    id: ResourceId,
    objects: impl IntoIterator<Item = &'a CachedObject>,
    metadata: &Value,
    include: Include,
    now: Time,
) -> Value {
    let column = |Cell { title, type_, is_wide, .. }: Cell| {
        let format = if title == "Name" { "name" } else { "" };
        json!({"name": title, "type": type_, "format": format, "description": "", "priority": i32::from(is_wide)})
    };

    // The columns do not depend on the object.
    let columns: Vec<Value> = cells(id, &Value::Null, now).into_iter().map(column).collect();
    let rows: Vec<Value> = objects.into_iter().map(|object| row(id, object, include, now)).collect();
    json!({
        "kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": metadata, "columnDefinitions": columns,
        "rows": rows,
    })
}

fn row(id: ResourceId, object: &CachedObject, include: Include, now: Time) -> Value {
    let value = object.to_value();
    let cells: Vec<Value> = cells(id, &value, now).into_iter().map(|cell| cell.value).collect();
    let mut row = json!({"cells": cells});
    match include {
        Include::None => {}
        Include::Metadata => row["object"] = partial(&value),
        Include::Object => row["object"] = value,
    }
    row
}

pub(super) fn partial(value: &Value) -> Value {
    json!({
        "kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1",
        "metadata": value.get("metadata").cloned().unwrap_or_else(|| json!({})),
    })
}

/// Formats the age of a timestamp with about two significant figures (`duration.HumanDuration`).
pub(super) fn age(at: Option<&Value>, now: Time) -> String {
    let at = at.and_then(Value::as_str).and_then(Time::parse_rfc3339);
    let Some(at) = at else { return "<unknown>".to_owned() };
    if at > now + Duration::from_secs(2) {
        return "<invalid>".to_owned();
    }
    format_age(now - at.min(now))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_formatted_like_kubectl() {
        for (seconds, text) in [
            (0, "0s"),
            (119, "119s"),
            (120, "2m"),
            (125, "2m5s"),
            (3_600, "60m"),
            (3 * 3_600, "3h"),
            (3 * 3_600 + 60, "3h1m"),
            (47 * 3_600, "47h"),
            (49 * 3_600, "2d1h"),
            (10 * 86_400, "10d"),
            (800 * 86_400, "2y70d"),
        ] {
            assert_eq!(format_age(Duration::from_secs(seconds)), text);
        }
        assert_eq!(age(None, Time::ZERO), "<unknown>");
        assert_eq!(age(Some(&"1970-01-01T00:01:00Z".into()), Time::ZERO), "<invalid>");
    }
}
