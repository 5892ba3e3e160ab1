//! The variables that an expression may read: their declared types, and their values.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Features;
use super::map::{Entries, LazyObject, Map};
use super::types::{self, Type};
use super::value::Value;

/// The declared type of a variable or a field.
#[derive(Clone, Debug)]
pub enum Shape {
    /// `bool`.
    Bool,
    /// `int`.
    Int,
    /// `string`.
    String,
    /// A `string` that is a quantity in canonical form. Comparing the order of such strings is an error.
    Quantity,
    /// `dyn`: any value. Its use is checked only during evaluation.
    Dyn,
    /// A list of elements of this type.
    List(Box<Self>),
    /// A map from strings to this type.
    Map(Box<Self>),
    /// An object: the unique name of its type, and its fields.
    Object(&'static str, Vec<(&'static str, Self)>),
}

impl Shape {
    fn holds_quantities(&self) -> bool {
        match self {
            Self::List(element) | Self::Map(element) => element.holds_quantities(),
            other => matches!(other, Self::Quantity),
        }
    }
}

type Fields = Vec<(&'static str, Type)>;

/// The variables of an expression, and the object types that they contain.
#[derive(Debug, Default)]
pub struct Declarations {
    variables: Fields,
    objects: BTreeMap<&'static str, Fields>,
    /// The fields that hold [`Shape::Quantity`], each after the name of its object type.
    pub(super) quantity_fields: Vec<(&'static str, &'static str)>,
}

impl Declarations {
    /// Declares variables by name.
    pub fn new(variables: &[(&'static str, Shape)]) -> Self {
        let mut declarations = Self::default();
        declarations.variables = declarations.declare_all(variables);
        declarations
    }

    /// Declares `device`, as documented for `CELDeviceSelector` in `resource.k8s.io/v1`.
    pub(super) fn for_device(features: Features) -> Self {
        let by_domain = |value| Type::map(Type::String, Type::map(Type::String, value));
        let fields = vec![
            ("driver", Type::String),
            ("allowMultipleAllocations", Type::Bool),
            ("attributes", by_domain(if features.list_type_attributes { Type::Dyn } else { Type::Any })),
            ("capacity", by_domain(Type::Struct(types::QUANTITY))),
        ];
        let device = Type::Struct(types::DEVICE);
        Self {
            variables: vec![("device", device.clone()), (types::DEVICE, Type::Type(Some(device.into())))],
            objects: [(types::DEVICE, fields)].into(),
            quantity_fields: Vec::new(),
        }
    }

    fn declare_all(&mut self, fields: &[(&'static str, Shape)]) -> Fields {
        fields.iter().map(|(name, shape)| (*name, self.declare(shape))).collect()
    }

    fn declare(&mut self, shape: &Shape) -> Type {
        match shape {
            Shape::Bool => Type::Bool,
            Shape::Int => Type::Int,
            Shape::String | Shape::Quantity => Type::String,
            Shape::Dyn => Type::Dyn,
            Shape::List(element) => Type::list(self.declare(element)),
            Shape::Map(value) => Type::map(Type::String, self.declare(value)),
            Shape::Object(name, fields) => {
                let quantities = fields.iter().filter(|(_, shape)| shape.holds_quantities());
                self.quantity_fields.extend(quantities.map(|(field, _)| (*name, *field)));
                let fields = self.declare_all(fields);
                self.objects.insert(name, fields);
                Type::Struct(name)
            }
        }
    }

    /// Returns the type of a global variable. Those that hold a type pass the type checker but are rejected
    /// afterwards.
    pub(super) fn variable(&self, name: &str) -> Option<Type> {
        let named = match name {
            "duration" => Type::Duration,
            "timestamp" => Type::Timestamp,
            "google.protobuf.Any" => Type::Any,
            _ => return self.variables.iter().find(|(other, _)| *other == name).map(|(_, ty)| ty.clone()),
        };
        Some(Type::Type(Some(named.into())))
    }

    /// Returns the names that can follow a path such as `["node", "spec"]`. The variables follow the empty path.
    pub fn names_after(&self, path: &[&str]) -> Vec<&'static str> {
        let fields = path.iter().try_fold(self.variables.as_slice(), |fields, name| {
            let (_, Type::Struct(object)) = fields.iter().find(|(field, _)| field == name)? else {
                return None;
            };
            self.fields(object)
        });
        fields.unwrap_or_default().iter().map(|(name, _)| *name).collect()
    }

    /// Returns the fields of a declared object type.
    pub(super) fn fields(&self, object: &str) -> Option<&[(&'static str, Type)]> {
        self.objects.get(object).map(Vec::as_slice)
    }
}

/// The value of a variable or a field.
#[derive(Clone, Debug)]
pub struct Data(pub(super) Value);

impl Data {
    /// Creates a `bool`.
    pub const fn bool(value: bool) -> Self {
        Self(Value::Bool(value))
    }

    /// Creates an `int`.
    pub const fn int(value: i64) -> Self {
        Self(Value::Int(value))
    }

    /// Creates a `string`.
    pub fn string(text: impl Into<Arc<str>>) -> Self {
        Self(Value::string(text))
    }

    /// Creates a list.
    pub fn list(elements: impl Iterator<Item = Self>) -> Self {
        Self(Value::list(elements.map(|element| element.0).collect()))
    }

    /// Creates a map.
    pub fn map(entries: impl Iterator<Item = (Arc<str>, Self)>) -> Self {
        let mut map = Entries::default();
        entries.for_each(|(key, value)| map.put(Value::String(key), value.0));
        Self(Value::Map(Map::new(map)))
    }

    /// Creates an object whose fields are computed when they are read. As in a protobuf message, every field can
    /// be read, and `has` is false for one with a zero value.
    pub fn object(
        fields: &'static [&'static str],
        read: impl Fn(&str) -> Option<Self> + Send + Sync + 'static,
    ) -> Self {
        let read = Arc::new(move |name: &str| read(name).map(|data| data.0));
        Self(Value::Map(Map::Object(LazyObject { fields, read })))
    }

    /// Converts JSON.
    pub fn json(json: &serde_json::Value) -> Self {
        use serde_json::Value as Json;
        match json {
            Json::Null => Self(Value::Null),
            Json::Bool(value) => Self::bool(*value),
            Json::Number(number) => match number.as_i64() {
                Some(value) => Self::int(value),
                None => Self(number.as_f64().map_or(Value::Null, Value::Double)),
            },
            Json::String(text) => Self::string(text.as_str()),
            Json::Array(items) => Self::list(items.iter().map(Self::json)),
            Json::Object(map) => Self::map(map.iter().map(|(key, it)| (key.as_str().into(), Self::json(it)))),
        }
    }
}
