//! Decodes Kubernetes protobuf request bodies into the equivalent JSON.
//!
//! client-go's typed clients, including kube-scheduler and `kubectl create`, send protobuf by default. Field
//! numbers come from `protobuf.schema`, which `tests/peer/protobuf_schema.py` generates for the supported
//! releases. Responses are always JSON, which these clients also accept. Empty strings are dropped, and so are
//! zeros and `false` in the fields that Go always encodes but omits from JSON, which the client must not come to own.
//! `prost` could decode the wire format too, but would need a type and a JSON serializer for each of the
//! hundreds of messages. A table and one generic decoder are less code.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Map, Value, json};

use schedscope_api::{Duration, Quantity, Time};
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;

const MAGIC: &[u8] = b"k8s\0";
const MAX_DEPTH: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Type {
    Text,
    Number,
    Bool,
    Bytes,
    Float,
    Quantity,
    IntOrString,
    /// A timestamp with second precision.
    Time,
    /// A timestamp with microsecond precision.
    MicroTime,
    /// A nested message, by its name in the schema.
    Message(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Cardinality {
    One,
    /// One value, which is unset if it is zero or `false`.
    NonZero,
    List,
    /// A map with string keys.
    Map,
    /// An embedded message whose fields are inlined into the parent.
    Inline,
}

#[derive(Debug)]
struct Field {
    number: u64,
    name: &'static str,
    cardinality: Cardinality,
    type_: Type,
}

#[derive(Debug, Default)]
struct Schema {
    kinds: BTreeMap<(&'static str, &'static str), &'static str>,
    messages: BTreeMap<&'static str, Vec<Field>>,
}

static SCHEMA: LazyLock<Schema> = LazyLock::new(|| Schema::parse(include_str!("protobuf.schema")));

impl Schema {
    fn parse(text: &'static str) -> Self {
        let mut schema = Self::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            if let Some(kind) = line.strip_prefix("= ") {
                let mut tokens = kind.split(' ');
                if let Some(version) = tokens.next()
                    && let Some(kind) = tokens.next()
                    && let Some(message) = tokens.next()
                {
                    schema.kinds.insert((version, kind), message);
                }
            } else if let Some((name, fields)) = line.split_once(':') {
                schema.messages.insert(name, fields.split(',').filter_map(parse_field).collect());
            }
        }
        schema
    }

    fn message_of(&self, api_version: &str, kind: &str) -> Option<&'static str> {
        let find = |version| self.kinds.iter().find(|(key, _)| **key == (version, kind));
        find("*").or_else(|| find(api_version)).map(|(_, message)| *message)
    }
}

fn parse_field(text: &'static str) -> Option<Field> {
    let mut tokens = text.trim().split(' ');
    let number = tokens.next()?.parse().ok()?;
    let name = tokens.next()?;
    let type_ = tokens.next()?;

    let (cardinality, type_) = match type_.split_at_checked(1)? {
        ("?", rest) => (Cardinality::NonZero, rest),
        ("*", rest) => (Cardinality::List, rest),
        ("%", rest) => (Cardinality::Map, rest),
        ("^", rest) => (Cardinality::Inline, rest),
        _ => (Cardinality::One, type_),
    };

    let type_ = match type_ {
        "s" => Type::Text,
        "i" => Type::Number,
        "b" => Type::Bool,
        "y" => Type::Bytes,
        "d" => Type::Float,
        "q" => Type::Quantity,
        "o" => Type::IntOrString,
        "t" => Type::Time,
        "u" => Type::MicroTime,
        message => Type::Message(message),
    };
    Some(Field { number, name, cardinality, type_ })
}

/// Replaces each quantity that is written as a number, such as `cpu: 1`, with a string. Typed clients accept nothing else.
///
/// `object` is an object of the resource, or a part of one such as a merge patch. The protobuf schema is the only table
/// that has the types of fields.
pub fn quantities_to_strings(id: ResourceId, object: &mut Value) {
    let resource = id.get();
    if let Some(message) = SCHEMA.message_of(&resource.api_version(), resource.kind) {
        convert_quantities(Type::Message(message), object);
    }
}

fn convert_quantities(type_: Type, value: &mut Value) {
    match (type_, &*value) {
        (Type::Quantity, Value::Number(number)) => {
            if let Ok(quantity) = number.to_string().parse::<Quantity>() {
                *value = quantity.to_string().into();
            }
        }
        (Type::Message(message), Value::Object(_)) => {
            for field in SCHEMA.messages.get(message).into_iter().flatten() {
                let convert = |value: &mut Value| convert_quantities(field.type_, value);
                if field.cardinality == Cardinality::Inline {
                    convert(value);
                    continue;
                }

                match (field.cardinality, value.get_mut(field.name)) {
                    (Cardinality::List, Some(Value::Array(items))) => items.iter_mut().for_each(convert),
                    (Cardinality::Map, Some(Value::Object(entries))) => {
                        entries.values_mut().for_each(convert)
                    }
                    (_, single) => single.into_iter().for_each(convert),
                }
            }
        }
        _ => {}
    }
}

/// Decodes a protobuf-encoded object into JSON.
///
/// # Errors
/// Returns 415 if the kind is not in the schema, and 400 if the message is malformed.
pub(super) fn decode(bytes: &[u8]) -> Result<Value, StatusError> {
    let malformed = || StatusError::bad_request("the protobuf in the request cannot be read");
    let envelope = bytes.strip_prefix(MAGIC).ok_or_else(malformed)?;

    let mut api_version = String::new();
    let mut kind = String::new();
    let mut raw = None;
    for entry in Entries(envelope) {
        match entry.ok_or_else(malformed)? {
            (1, Wire::Bytes(bytes)) => {
                for entry in Entries(bytes) {
                    match entry.ok_or_else(malformed)? {
                        (1, Wire::Bytes(text)) => api_version = String::from_utf8_lossy(text).into_owned(),
                        (2, Wire::Bytes(text)) => kind = String::from_utf8_lossy(text).into_owned(),
                        _ => {}
                    }
                }
            }
            (2, Wire::Bytes(bytes)) => raw = Some(bytes),
            _ => {}
        }
    }

    let schema = &*SCHEMA;
    let Some(name) = schema.message_of(&api_version, &kind) else {
        let message = format!(
            "protobuf is not supported for {kind} in {api_version}: configure the client to send \
             application/json"
        );
        return Err(StatusError::new(415, "UnsupportedMediaType", message));
    };

    let mut value = Map::new();
    value.insert("apiVersion".to_owned(), api_version.into());
    value.insert("kind".to_owned(), kind.into());
    message(schema, name, raw.unwrap_or_default(), 0, &mut value).ok_or_else(malformed)?;
    Ok(Value::Object(value))
}

/// A raw wire-format value.
#[derive(Clone, Copy)]
enum Wire<'a> {
    Number(u64),
    Bytes(&'a [u8]),
    Fixed64([u8; 8]),
    /// A 32-bit value, which no field in the schema uses.
    Fixed32,
}

/// An iterator over the fields of a message. Yields `None` for a malformed field.
struct Entries<'a>(&'a [u8]);

impl<'a> Entries<'a> {
    fn varint(&mut self) -> Option<u64> {
        let mut number = 0;
        for shift in (0..70).step_by(7) {
            let (byte, rest) = self.0.split_first()?;
            self.0 = rest;
            number |= u64::from(byte & 0x7f).checked_shl(shift)?;
            if byte & 0x80 == 0 {
                return Some(number);
            }
        }
        None
    }

    fn take(&mut self, n: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(n)?;
        self.0 = rest;
        Some(taken)
    }

    fn entry(&mut self) -> Option<(u64, Wire<'a>)> {
        let tag = self.varint()?;
        let wire = match tag & 7 {
            0 => Wire::Number(self.varint()?),
            1 => Wire::Fixed64(self.take(8)?.try_into().ok()?),
            2 => {
                let n = usize::try_from(self.varint()?).ok()?;
                Wire::Bytes(self.take(n)?)
            }
            5 => self.take(4).map(|_| Wire::Fixed32)?,
            _ => return None,
        };
        Some((tag >> 3, wire))
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Option<(u64, Wire<'a>)>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.0.is_empty() {
            return None;
        }
        let entry = self.entry();
        if entry.is_none() {
            self.0 = &[];
        }
        Some(entry)
    }
}

/// Decodes a message and adds its fields to `into`.
fn message(
    schema: &Schema,
    name: &str,
    bytes: &[u8],
    depth: usize,
    into: &mut Map<String, Value>,
) -> Option<()> {
    if depth > MAX_DEPTH {
        return None;
    }

    let fields = schema.messages.get(name)?;
    for entry in Entries(bytes) {
        let (number, wire) = entry?;
        let Some(field) = fields.iter().find(|field| field.number == number) else { continue };

        match (field.cardinality, field.type_, wire) {
            (Cardinality::NonZero, _, Wire::Number(0)) => {}
            (Cardinality::Inline, Type::Message(name), Wire::Bytes(bytes)) => {
                message(schema, name, bytes, depth + 1, into)?;
            }
            (Cardinality::Map, type_, Wire::Bytes(bytes)) => {
                let (key, entry_value) = map_entry(schema, type_, bytes, depth)?;
                into.entry(field.name).or_insert_with(|| json!({})).as_object_mut()?.insert(key, entry_value);
            }
            (Cardinality::List, type_, wire) => {
                let element = value(schema, type_, wire, depth)?.unwrap_or_else(|| "".into());
                into.entry(field.name).or_insert_with(|| json!([])).as_array_mut()?.push(element);
            }
            (_, type_, wire) => {
                if let Some(value) = value(schema, type_, wire, depth)? {
                    into.insert(field.name.to_owned(), value);
                }
            }
        }
    }
    Some(())
}

/// Decodes the key and the value of a map entry. Returns `None` if it is malformed.
fn map_entry(schema: &Schema, type_: Type, bytes: &[u8], depth: usize) -> Option<(String, Value)> {
    let mut key = String::new();
    let mut entry_value = None;
    for entry in Entries(bytes) {
        match entry? {
            (1, Wire::Bytes(text)) => key = std::str::from_utf8(text).ok()?.to_owned(),
            (2, wire) => entry_value = value(schema, type_, wire, depth)?,
            _ => {}
        }
    }
    Some((key, entry_value.unwrap_or_else(|| "".into())))
}

/// Converts a wire value to JSON. Returns `Some(None)` if it is unset, and `None` if it does not match the
/// type.
fn value(schema: &Schema, type_: Type, wire: Wire<'_>, depth: usize) -> Option<Option<Value>> {
    Some(match (type_, wire) {
        (Type::Number, Wire::Number(number)) => Some(number.cast_signed().into()),
        (Type::Bool, Wire::Number(number)) => Some((number != 0).into()),
        (Type::Float, Wire::Fixed64(bytes)) => Some(f64::from_le_bytes(bytes).into()),
        (Type::Text, Wire::Bytes(bytes)) => {
            let text = std::str::from_utf8(bytes).ok()?;
            (!text.is_empty()).then(|| text.into())
        }
        (Type::Bytes, Wire::Bytes(bytes)) => Some(BASE64_STANDARD.encode(bytes).into()),
        (Type::Quantity, Wire::Bytes(bytes)) => Some(quantity(bytes)?),
        (Type::IntOrString, Wire::Bytes(bytes)) => Some(int_or_string(bytes)?),
        (Type::Time, Wire::Bytes(bytes)) => time(bytes)?.map(|at| at.to_rfc3339().into()),
        (Type::MicroTime, Wire::Bytes(bytes)) => time(bytes)?.map(|at| at.to_rfc3339_micros().into()),
        (Type::Message(name), Wire::Bytes(bytes)) => {
            let mut value = Map::new();
            message(schema, name, bytes, depth + 1, &mut value)?;
            Some(Value::Object(value))
        }
        _ => return None,
    })
}

fn quantity(bytes: &[u8]) -> Option<Value> {
    let mut text = "0";
    for entry in Entries(bytes) {
        if let (1, Wire::Bytes(bytes)) = entry? {
            text = std::str::from_utf8(bytes).ok()?;
        }
    }
    Some(text.into())
}

fn int_or_string(bytes: &[u8]) -> Option<Value> {
    let mut is_text = false;
    let mut number = 0;
    let mut text = "";
    for entry in Entries(bytes) {
        match entry? {
            (1, Wire::Number(type_)) => is_text = type_ == 1,
            (2, Wire::Number(found)) => number = found.cast_signed(),
            (3, Wire::Bytes(bytes)) => text = std::str::from_utf8(bytes).ok()?,
            _ => {}
        }
    }
    Some(if is_text { text.into() } else { number.into() })
}

/// Decodes a timestamp of seconds and nanoseconds. Returns `Some(None)` for the zero time.
fn time(bytes: &[u8]) -> Option<Option<Time>> {
    let mut seconds = 0;
    let mut nanos = 0;
    for entry in Entries(bytes) {
        match entry? {
            (1, Wire::Number(number)) => seconds = number.cast_signed(),
            (2, Wire::Number(number)) => nanos = number,
            _ => {}
        }
    }
    // Go's zero time is before 1970.
    let Ok(seconds) = u64::try_from(seconds) else { return Some(None) };
    if (seconds, nanos) == (0, 0) {
        return Some(None);
    }
    Some(Some(Time::from_secs(seconds) + Duration::from_nanos(nanos.min(999_999_999))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        let mut field = vec![number << 3 | 2, u8::try_from(bytes.len()).unwrap()];
        field.extend_from_slice(bytes);
        field
    }

    fn envelope(api_version: &str, kind: &str, raw: &[u8]) -> Vec<u8> {
        let meta = [field(1, api_version.as_bytes()), field(2, kind.as_bytes())].concat();
        [MAGIC.to_vec(), field(1, &meta), field(2, raw)].concat()
    }

    #[test]
    fn decodes_binding() {
        let metadata = [field(1, b"web"), field(3, b"shop"), field(5, b"u"), field(2, b"")].concat();
        let raw = [field(1, &metadata), field(2, &[field(1, b"Node"), field(3, b"n1")].concat())].concat();
        assert_eq!(
            decode(&envelope("v1", "Binding", &raw)).unwrap(),
            json!({
                "metadata": {"name": "web", "namespace": "shop", "uid": "u"},
                "target": {"kind": "Node", "name": "n1"},
                "apiVersion": "v1", "kind": "Binding",
            })
        );
    }

    #[test]
    fn schema_covers_every_resource_and_referenced_message() {
        let schema = &*SCHEMA;
        for id in schedscope_sandbox::store::resources::ResourceId::all() {
            let resource = id.get();
            assert!(schema.message_of(&resource.api_version(), resource.kind).is_some(), "{}", resource.kind);
        }
        for field in schema.messages.values().flatten() {
            if let Type::Message(name) = field.type_ {
                assert!(schema.messages.contains_key(name), "{}", field.name);
            }
        }
    }

    #[test]
    fn decodes_quantities_int_or_string_and_inline_fields() {
        let quantity = field(2, &field(1, b"100m"));
        let requests = field(2, &[field(1, b"cpu"), quantity].concat());
        let volume = field(1, &[field(1, b"v"), field(2, &field(2, b""))].concat());
        let get =
            field(2, &[field(1, b"/"), field(2, &[vec![1 << 3, 1], field(3, b"http")].concat())].concat());
        let probe = field(10, &field(1, &get));
        let container = field(2, &[field(1, b"c"), field(8, &requests), probe].concat());
        let pod = decode(&envelope("v1", "Pod", &field(2, &[volume, container].concat()))).unwrap();
        assert_eq!(
            pod["spec"],
            json!({
                "volumes": [{"name": "v", "emptyDir": {}}],
                "containers": [{
                    "name": "c", "resources": {"requests": {"cpu": "100m"}},
                    "livenessProbe": {"httpGet": {"path": "/", "port": "http"}},
                }],
            })
        );
    }

    /// The API reference: `opaque` is a field of each item of `spec.devices.config`.
    #[test]
    fn decodes_the_configuration_of_a_claim_inline() {
        let config = field(3, &field(2, &field(1, &field(1, b"gpu.example.com"))));
        let claim =
            decode(&envelope("resource.k8s.io/v1", "ResourceClaim", &field(2, &field(1, &config)))).unwrap();
        assert_eq!(
            claim["spec"],
            json!({"devices": {"config": [{"opaque": {"driver": "gpu.example.com"}}]}})
        );
    }

    #[test]
    fn decodes_timestamps_lists_and_maps() {
        let label = field(11, &[field(1, b"a"), field(2, b"b")].concat());
        let metadata = [field(1, b"l"), label, field(14, b"x/y"), field(14, b"z")].concat();
        // 1,000,000 s as a varint.
        let at = field(4, &[vec![1 << 3, 0xc0, 0x84, 0x3d], vec![2 << 3, 0xe8, 0x07]].concat());
        let spec = field(2, &[field(1, b"me"), vec![2 << 3, 15], at].concat());
        let lease =
            decode(&envelope("coordination.k8s.io/v1", "Lease", &[field(1, &metadata), spec].concat()))
                .unwrap();
        assert_eq!(lease["metadata"]["labels"], json!({"a": "b"}));
        assert_eq!(lease["metadata"]["finalizers"], json!(["x/y", "z"]));
        assert_eq!(lease["spec"]["leaseDurationSeconds"], 15);
        assert_eq!(lease["spec"]["renewTime"], "1970-01-12T13:46:40.000001Z");
    }

    #[test]
    fn rejects_unknown_kinds_and_malformed_messages() {
        let error = decode(&envelope("example.com/v1", "Widget", b"")).unwrap_err();
        assert_eq!((error.code, error.message.contains("application/json")), (415, true));
        assert_eq!(decode(b"{}").unwrap_err().code, 400);
        let good = envelope("v1", "Binding", &field(1, &field(1, b"web")));
        for end in MAGIC.len() + 1..good.len() {
            if let Err(error) = decode(&good[..end]) {
                assert!(matches!(error.code, 400 | 415), "{end}");
            }
        }
        assert_eq!(decode(&envelope("v1", "Binding", &[0xff; 12])).unwrap_err().code, 400);
    }
}
