//! Decodes well-formed JSON into a Go type (`decode.go` in `encoding/json`).

use serde_json::{Map, Value};

use super::text::{is_name, unquote};
use super::{GoField, GoStruct, GoType, JsonError, time};
use schedscope_api::Quantity;

/// Decodes a well-formed JSON value as `ty`.
pub(super) fn decode(text: &str, ty: &GoType) -> Result<Value, JsonError> {
    let mut decoder = Decoder { text, at: 0, context: Context::default(), saved: None };
    let mut value = Value::Null;
    // An error that aborts decoding takes precedence over a saved type error.
    decoder.value(&mut value, ty)?;
    decoder.saved.map_or(Ok(value), Err)
}

/// The decoder's position within the Go type, for error messages.
#[derive(Default)]
struct Context {
    /// The name of the innermost struct, or empty outside any struct.
    name: &'static str,
    /// The field path, outermost first. Array indexes and map keys are not included.
    fields: Vec<&'static str>,
}

struct Decoder<'a> {
    text: &'a str,
    at: usize,
    context: Context,
    /// The error for the first value of a wrong type.
    saved: Option<JsonError>,
}

impl<'a> Decoder<'a> {
    fn skip_space(&mut self) {
        while matches!(self.peek(), b' ' | b'\t' | b'\r' | b'\n') {
            self.at += 1;
        }
    }

    /// Returns the next byte, or 0 at the end, which well-formed input never reaches.
    fn peek(&self) -> u8 {
        self.text.as_bytes().get(self.at).copied().unwrap_or(0)
    }

    /// Consumes the next value and returns its text.
    fn take(&mut self) -> &'a str {
        let start = self.at;
        let mut depth = 0usize;
        loop {
            match self.peek() {
                b'{' | b'[' => {
                    depth += 1;
                    self.at += 1;
                }
                b'}' | b']' => {
                    depth = depth.saturating_sub(1);
                    self.at += 1;
                }
                b'"' => self.string(),
                0 => break,
                b' ' | b'\t' | b'\r' | b'\n' | b',' | b':' => self.at += 1,
                _ => self.word(),
            }
            if depth == 0 {
                break;
            }
        }
        self.text.get(start..self.at).unwrap_or_default()
    }

    fn string(&mut self) {
        self.at += 1;
        loop {
            match self.peek() {
                b'"' | 0 => break,
                b'\\' => self.at += 2,
                _ => self.at += 1,
            }
        }
        self.at += 1;
    }

    fn word(&mut self) {
        while matches!(self.peek(), b'-' | b'+' | b'.' | b'0'..=b'9' | b'a'..=b'z' | b'E') {
            self.at += 1;
        }
    }

    /// Decodes the next value into `target`.
    fn value(&mut self, target: &mut Value, ty: &GoType) -> Result<(), JsonError> {
        let first = self.peek();
        if let GoType::Pointer(to) = ty {
            if first == b'n' {
                self.take();
                *target = Value::Null;
                return Ok(());
            }
            return self.value(target, to);
        }
        match (first, ty) {
            (_, GoType::Quantity | GoType::Time | GoType::Anything) => {
                *target = self.custom(ty)?;
                Ok(())
            }
            (b'[', GoType::Slice(_, element)) => self.array(target, element),
            (b'{', GoType::Map(_, element)) => self.map(target, element),
            (b'{', GoType::Struct(go_struct)) => self.object(target, go_struct),
            (b'[', _) => {
                self.skip_mismatch("array", ty);
                Ok(())
            }
            (b'{', _) => {
                self.skip_mismatch("object", ty);
                Ok(())
            }
            _ => {
                self.literal(target, ty);
                Ok(())
            }
        }
    }

    /// Skips the next value and saves a type error for it.
    fn skip_mismatch(&mut self, value: &str, ty: &GoType) {
        self.take();
        self.save(value, ty.name());
    }

    fn save(&mut self, value: &str, ty: &'static str) {
        if self.saved.is_none() {
            self.saved = Some(self.type_error(value, ty));
        }
    }

    fn type_error(&self, value: &str, ty: &'static str) -> JsonError {
        let value = value.to_owned();
        if self.context.fields.is_empty() {
            return JsonError::ValueType { value, ty };
        }
        JsonError::FieldType { value, owner: self.context.name, path: self.context.fields.clone(), ty }
    }

    fn literal(&mut self, target: &mut Value, ty: &GoType) {
        let item = self.take();
        match (item.as_bytes().first(), ty) {
            // `null` resets only types that can be nil.
            (Some(b'n'), GoType::Slice(..) | GoType::Map(..)) => *target = Value::Null,
            (Some(b'n'), _) => {}
            (Some(b't' | b'f'), GoType::Bool) => *target = Value::Bool(item == "true"),
            (Some(b't' | b'f'), _) => self.save("bool", ty.name()),
            (Some(b'"'), GoType::Text(_)) => *target = Value::String(unquote(item)),
            (Some(b'"'), _) => self.save("string", ty.name()),
            (_, GoType::Int32) if item.parse::<i32>().is_ok() => *target = number(item),
            (_, GoType::Int64) if item.parse::<i64>().is_ok() => *target = number(item),
            (_, GoType::Int32 | GoType::Int64) => self.save(&format!("number {item}"), ty.name()),
            _ => self.save("number", ty.name()),
        }
    }

    fn array(&mut self, target: &mut Value, element: &GoType) -> Result<(), JsonError> {
        if !target.is_array() {
            *target = Value::Array(Vec::new());
        }
        let Value::Array(elements) = target else { return Ok(()) };
        let mut count = 0;
        self.at += 1;
        self.skip_space();
        while self.peek() != b']' {
            // For a duplicate key, the earlier array is overwritten element by element.
            if elements.len() == count {
                elements.push(empty(element));
            }
            if let Some(slot) = elements.get_mut(count) {
                self.value(slot, element)?;
            }
            count += 1;
            self.separator();
        }
        self.at += 1;
        elements.truncate(count);
        Ok(())
    }

    /// Skips an optional comma and the white space around it.
    fn separator(&mut self) {
        self.skip_space();
        if self.peek() == b',' {
            self.at += 1;
            self.skip_space();
        }
    }

    fn key(&mut self) -> String {
        let key = unquote(self.take());
        self.skip_space();
        self.at += 1;
        self.skip_space();
        key
    }

    fn map(&mut self, target: &mut Value, element: &GoType) -> Result<(), JsonError> {
        if !target.is_object() {
            *target = Value::Object(Map::new());
        }
        let Value::Object(entries) = target else { return Ok(()) };
        self.at += 1;
        self.skip_space();
        while self.peek() != b'}' {
            let key = self.key();
            let mut value = empty(element);
            self.value(&mut value, element)?;
            entries.insert(key, value);
            self.separator();
        }
        self.at += 1;
        Ok(())
    }

    fn object(&mut self, target: &mut Value, go_struct: &'static GoStruct) -> Result<(), JsonError> {
        if !target.is_object() {
            *target = empty_struct(go_struct);
        }
        let Value::Object(members) = target else { return Ok(()) };
        self.at += 1;
        self.skip_space();
        while self.peek() != b'}' {
            let key = self.key();
            match find(go_struct, &key) {
                Some(field) => {
                    let (name, depth) = (self.context.name, self.context.fields.len());
                    self.context.name = go_struct.name;
                    if !field.embedded.is_empty() {
                        self.context.fields.push(field.embedded);
                    }
                    self.context.fields.push(field.name);
                    let slot = members.entry(field.name).or_insert(Value::Null);
                    self.value(slot, field.ty)?;
                    self.context.fields.truncate(depth);
                    self.context.name = name;
                }
                None => {
                    self.take();
                }
            }
            self.separator();
        }
        self.at += 1;
        Ok(())
    }

    /// Decodes a type that has its own `UnmarshalJSON`. An error aborts decoding.
    fn custom(&mut self, ty: &GoType) -> Result<Value, JsonError> {
        let item = self.take();
        match ty {
            _ if item == "null" => Ok(Value::Null),
            GoType::Quantity => quantity(item),
            GoType::Time => {
                let value = match item.as_bytes().first() {
                    Some(b'"') => return Ok(Value::String(time::normalize(&unquote(item))?)),
                    Some(b'[') => "array",
                    Some(b'{') => "object",
                    Some(b't' | b'f') => "bool",
                    _ => "number",
                };
                Err(self.type_error(value, "string"))
            }
            _ => Ok(Value::Null),
        }
    }
}

fn number(item: &str) -> Value {
    item.parse::<i64>().map_or(Value::Null, Value::from)
}

/// Decodes like `Quantity.UnmarshalJSON`, which does not resolve escapes.
fn quantity(item: &str) -> Result<Value, JsonError> {
    let text = item.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(item).trim();
    match text.parse::<Quantity>() {
        Ok(_) => Ok(Value::String(text.to_owned())),
        Err(error) => Err(JsonError::Quantity(error.reason)),
    }
}

/// Returns the field for a key: an exact match, or else a case-insensitive one.
fn find(go_struct: &'static GoStruct, key: &str) -> Option<&'static GoField> {
    let exact = go_struct.fields.iter().find(|field| field.name == key);
    exact.or_else(|| go_struct.fields.iter().find(|field| is_name(key, field.name)))
}

fn empty(ty: &GoType) -> Value {
    match ty {
        GoType::Text(_) => Value::String(String::new()),
        GoType::Struct(go_struct) => empty_struct(go_struct),
        _ => Value::Null,
    }
}

/// Returns the zero value of a struct, in which only the string fields are present.
fn empty_struct(go_struct: &GoStruct) -> Value {
    let texts = go_struct.fields.iter().filter(|field| matches!(field.ty, GoType::Text(_)));
    Value::Object(texts.map(|field| (field.name.to_owned(), empty(field.ty))).collect())
}
