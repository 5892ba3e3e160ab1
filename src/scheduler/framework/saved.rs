//! Converts parts of the scheduler's state to and from JSON, for a [`StateSnapshot`](crate::state::StateSnapshot).
//!
//! API objects and strings are stored once in tables, and the JSON has their indexes. A recording can therefore mask and
//! redact a snapshot without interpreting it. The JSON is untrusted when it is read.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;

use rustc_hash::FxHashMap;
pub use serde_json::Value;

use super::pod_info::PodInfo;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Quantity, Str, Time, TypedObject};

/// A value that can be part of a snapshot.
pub trait Saved: Sized {
    /// Returns the value as JSON. Objects and strings are added to `writer`.
    fn save(&self, writer: &mut StateWriter) -> Value;

    /// Reads what [`Self::save`] returned.
    ///
    /// # Errors
    /// Returns an error if `saved` has any other form.
    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError>;
}

/// A string of a snapshot that may come from the cluster. Its variant determines how it is redacted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Text {
    /// The name of a node, a namespace, another object or a scheduler.
    Name(Str),
    /// The UID of an object.
    Uid(Str),
    /// An image reference.
    Image(Str),
    /// A message for humans.
    Message(Str),
}

/// How [`StateWriter`] stores strings: as a variant of [`Text`], or inline.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TextKind {
    /// [`Text::Name`].
    #[default]
    Name,
    /// [`Text::Uid`].
    Uid,
    /// [`Text::Image`].
    Image,
    /// [`Text::Message`].
    Message,
    /// A string that redaction preserves, such as the name of a plugin or of a driver.
    Keyword,
}

/// Why a scheduler's state cannot be saved.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SaveError {
    /// A plugin has a [`PluginState`](super::PluginState) without `save`.
    #[error(
        "the plugin {0} has state that cannot be saved: implement PluginState::save and PluginState::restore"
    )]
    PluginState(&'static str),
    /// A plugin has data in the [`CycleState`](super::CycleState) of a binding cycle, and is no
    /// [`SavePlugin`](super::SavePlugin).
    #[error("the plugin {0} has data in a binding cycle that cannot be saved: implement SavePlugin")]
    CycleState(&'static str),
    /// A plugin made a request at an extension point after which requests are not executed.
    #[error("a plugin has made a request that is only executed in the next scheduling cycle")]
    PendingRequest,
    /// A plugin blocked a scheduling cycle at an extension point other than PostFilter.
    #[error("a plugin has blocked the scheduling cycle")]
    BlockedCycle,
    /// The driver has not drained the effects of the last input.
    #[error("the effects of the last input have not been polled")]
    EffectsNotPolled,
}

/// Why a snapshot cannot be restored.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}expected {expected}", FieldPath(.path))]
pub struct RestoreError {
    /// The fields that contain the invalid value, innermost first.
    path: Vec<&'static str>,
    expected: &'static str,
}

struct FieldPath<'a>(&'a [&'static str]);

impl fmt::Display for FieldPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut fields = self.0.iter().enumerate().rev();
        fields.try_for_each(|(depth, field)| write!(f, "{field}{}", if depth == 0 { ": " } else { "." }))
    }
}

impl RestoreError {
    /// Creates the error for a value that is not what is `expected`, such as `a number`.
    pub const fn expected(expected: &'static str) -> Self {
        Self { path: Vec::new(), expected }
    }

    /// Adds the field that contains the invalid value.
    #[must_use]
    pub fn within(mut self, field: &'static str) -> Self {
        self.path.push(field);
        self
    }
}

/// Collects the objects and strings of a snapshot.
#[derive(Debug, Default)]
pub struct StateWriter {
    objects: Vec<Object>,
    /// The indexes in `objects`, by the address of the object, which `objects` keeps alive.
    object_indexes: FxHashMap<usize, usize>,
    texts: indexmap::IndexSet<Text, rustc_hash::FxBuildHasher>,
    text_kind: TextKind,
    has_plugin_data: bool,
}

impl StateWriter {
    /// Saves a value whose strings are of this kind, unless a nested struct specifies another one.
    pub fn save_as(&mut self, kind: TextKind, value: &impl Saved) -> Value {
        let outer = std::mem::replace(&mut self.text_kind, kind);
        let saved = value.save(self);
        self.text_kind = outer;
        saved
    }

    /// Records whether `saved`, the data of `plugin`, may have strings that are not in the tables.
    pub(super) fn check_plugin_data(&mut self, plugin: &str, saved: &Value) {
        self.has_plugin_data |= !saved.is_null() && !crate::config::plugin_names::is_in_tree(plugin);
    }

    /// Returns whether an out-of-tree plugin has saved data.
    pub(crate) const fn has_plugin_data(&self) -> bool {
        self.has_plugin_data
    }

    /// Returns the tables that the saved values refer to by index.
    pub(crate) fn finish(self) -> (Vec<Object>, Vec<Text>) {
        (self.objects, self.texts.into_iter().collect())
    }

    fn text(&mut self, text: Str) -> Value {
        let text = match self.text_kind {
            TextKind::Name => Text::Name(text),
            TextKind::Uid => Text::Uid(text),
            TextKind::Image => Text::Image(text),
            TextKind::Message => Text::Message(text),
            TextKind::Keyword => return (*text).into(),
        };
        self.texts.insert_full(text).0.into()
    }
}

/// Resolves the indexes in the JSON of a snapshot.
pub struct StateReader<'a> {
    objects: &'a [Object],
    texts: &'a [Text],
    /// The names of the plugins and of their events.
    keywords: BTreeSet<&'static str>,
    parse_pod: &'a dyn Fn(Arc<Pod>) -> Arc<PodInfo>,
    pod_infos: RefCell<FxHashMap<usize, Arc<PodInfo>>>,
}

impl fmt::Debug for StateReader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StateReader").finish_non_exhaustive()
    }
}

impl<'a> StateReader<'a> {
    pub(crate) fn new(
        objects: &'a [Object],
        texts: &'a [Text],
        keywords: BTreeSet<&'static str>,
        parse_pod: &'a dyn Fn(Arc<Pod>) -> Arc<PodInfo>,
    ) -> Self {
        Self { objects, texts, keywords, parse_pod, pod_infos: RefCell::default() }
    }

    /// Restores a field of a JSON object.
    ///
    /// # Errors
    /// Returns an error if the field is missing or invalid.
    pub fn field<T: Saved>(&self, saved: &Value, name: &'static str) -> Result<T, RestoreError> {
        with_field(saved, name, |value| T::restore(value, self))
    }
}

/// Passes a field of a JSON object to `read`, and adds its name to an error.
pub(crate) fn with_field<T>(
    saved: &Value,
    name: &'static str,
    read: impl FnOnce(&Value) -> Result<T, RestoreError>,
) -> Result<T, RestoreError> {
    saved
        .get(name)
        .ok_or(RestoreError::expected("this field"))
        .and_then(read)
        .map_err(|error| error.within(name))
}

/// Returns the items of a JSON array.
pub(crate) fn items(saved: &Value) -> Result<&[Value], RestoreError> {
    saved.as_array().map(Vec::as_slice).ok_or(RestoreError::expected("a list"))
}

/// Saves values as a JSON array.
pub(crate) fn save_all<'a, T: Saved + 'a>(
    values: impl IntoIterator<Item = &'a T>,
    writer: &mut StateWriter,
) -> Value {
    values.into_iter().map(|value| value.save(writer)).collect()
}

/// Builds a JSON object. `name: value => Uid` specifies the [`TextKind`] of a field, which is `Name` otherwise.
macro_rules! save_fields {
    ($writer:ident; $($name:ident: $value:expr $(=> $kind:ident)?),* $(,)?) => {{
        use $crate::framework::saved;
        let fields: Vec<(String, saved::Value)> = vec![$(
            (stringify!($name).to_owned(), $writer.save_as([$(saved::TextKind::$kind,)? saved::TextKind::Name][0], &$value))
        ),*];
        saved::Value::Object(fields.into_iter().collect())
    }};
}

/// Implements [`Saved`] for a struct. The fields after `;` are not saved, and get the given values.
macro_rules! saved_struct {
    ($type:ty { $($name:ident $(=> $kind:ident)?),* $(; $($omitted:ident: $default:expr),+)? $(,)? }) => {
        impl $crate::framework::Saved for $type {
            fn save(&self, writer: &mut $crate::framework::StateWriter) -> $crate::framework::saved::Value {
                $crate::framework::saved::save_fields!(writer; $($name: self.$name $(=> $kind)?),*)
            }

            fn restore(
                saved: &$crate::framework::saved::Value,
                reader: &$crate::framework::StateReader<'_>,
            ) -> Result<Self, $crate::framework::RestoreError> {
                Ok(Self { $($name: reader.field(saved, stringify!($name))?,)* $($($omitted: $default,)+)? })
            }
        }
    };
}

/// Implements [`Saved`] for an enum whose variants have named fields or none.
macro_rules! saved_enum {
    ($type:ty { $($variant:ident $({ $($name:ident $(=> $kind:ident)?),+ })?),+ $(,)? }) => {
        impl $crate::framework::Saved for $type {
            #[allow(unused_variables, reason = "no variant may have fields")]
            fn save(&self, writer: &mut $crate::framework::StateWriter) -> $crate::framework::saved::Value {
                let (variant, mut saved) = match self {
                    $(Self::$variant { $($($name),+)? } => (
                        stringify!($variant),
                        $crate::framework::saved::save_fields!(writer; $($($name: *$name $(=> $kind)?),+)?),
                    )),+
                };
                saved["variant"] = variant.into();
                saved
            }

            #[allow(unused_variables, reason = "no variant may have fields")]
            fn restore(
                saved: &$crate::framework::saved::Value,
                reader: &$crate::framework::StateReader<'_>,
            ) -> Result<Self, $crate::framework::RestoreError> {
                match saved.get("variant").and_then(|variant| variant.as_str()) {
                    $(Some(stringify!($variant)) => {
                        Ok(Self::$variant { $($($name: reader.field(saved, stringify!($name))?),+)? })
                    })+
                    _ => Err($crate::framework::RestoreError::expected("a known variant")),
                }
            }
        }
    };
}

pub(crate) use {save_fields, saved_enum, saved_struct};

/// Implements [`Saved`] for unsigned counters. Half of their range is rejected, so that counting cannot overflow.
macro_rules! saved_counters {
    ($($type:ty),+) => {$(
        impl Saved for $type {
            fn save(&self, _: &mut StateWriter) -> Value {
                (*self).into()
            }

            fn restore(saved: &Value, _: &StateReader<'_>) -> Result<Self, RestoreError> {
                let number = saved.as_u64().and_then(|number| Self::try_from(number).ok());
                number.filter(|number| *number <= Self::MAX / 2).ok_or(RestoreError::expected("a count"))
            }
        }
    )+};
}

saved_counters!(u32, u64, usize);

/// Implements [`Saved`] for a type that is a JSON scalar.
macro_rules! saved_scalar {
    ($type:ty, $expected:literal, $to:expr, $from:expr) => {
        impl Saved for $type {
            fn save(&self, _: &mut StateWriter) -> Value {
                $to(*self).into()
            }

            fn restore(saved: &Value, _: &StateReader<'_>) -> Result<Self, RestoreError> {
                $from(saved).ok_or(RestoreError::expected($expected))
            }
        }
    };
}

saved_scalar!(bool, "true or false", Value::Bool, Value::as_bool);
saved_scalar!(i64, "an integer", Value::from, Value::as_i64);
saved_scalar!(i32, "a 32-bit integer", Value::from, |it: &Value| i32::try_from(it.as_i64()?).ok());
saved_scalar!(Time, "a time", Time::as_nanos, |it: &Value| it.as_u64().map(Time::from_nanos));
saved_scalar!(Duration, "a duration", |it| (Time::ZERO + it).as_nanos(), |it: &Value| it
    .as_u64()
    .map(Duration::from_nanos));
saved_scalar!(Quantity, "a quantity", |it: Quantity| it.to_string(), |it: &Value| it.as_str()?.parse().ok());
saved_scalar!(Kind, "a kind", Kind::as_str, |it: &Value| Kind::ALL
    .iter()
    .copied()
    .find(|kind| it.as_str() == Some(kind.as_str())));

impl Saved for () {
    fn save(&self, _: &mut StateWriter) -> Value {
        Value::Array(Vec::new())
    }

    fn restore(saved: &Value, _: &StateReader<'_>) -> Result<Self, RestoreError> {
        items(saved).map(drop)
    }
}

impl Saved for Str {
    fn save(&self, writer: &mut StateWriter) -> Value {
        writer.text(self.clone())
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        if let Some(keyword) = saved.as_str() {
            return Ok(keyword.into());
        }
        match reader.texts.get(usize::restore(saved, reader)?) {
            Some(Text::Name(text) | Text::Uid(text) | Text::Image(text) | Text::Message(text)) => {
                Ok(text.clone())
            }
            None => Err(RestoreError::expected("the index of a string")),
        }
    }
}

impl Saved for String {
    fn save(&self, writer: &mut StateWriter) -> Value {
        writer.text(self.as_str().into())
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        Str::restore(saved, reader).map(|text| (*text).to_owned())
    }
}

/// The name of a plugin or of an event.
impl Saved for &'static str {
    fn save(&self, _: &mut StateWriter) -> Value {
        (*self).into()
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let keyword = saved.as_str().and_then(|text| reader.keywords.get(text));
        keyword.copied().ok_or(RestoreError::expected("the name of an enabled plugin or of its event"))
    }
}

saved_struct!(NamespacedName { namespace, name });

impl Saved for Object {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let address = std::ptr::from_ref(self.metadata()).addr();
        let index = writer.object_indexes.entry(address).or_insert_with(|| {
            writer.objects.push(self.clone());
            writer.objects.len() - 1
        });
        (*index).into()
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let object = reader.objects.get(usize::restore(saved, reader)?);
        object.cloned().ok_or(RestoreError::expected("the index of an object"))
    }
}

/// Implements [`Saved`] for shared API objects.
macro_rules! saved_objects {
    ($($kind:ident),+) => {$(
        impl Saved for Arc<schedscope_api::objects::$kind> {
            fn save(&self, writer: &mut StateWriter) -> Value {
                Object::from(Self::clone(self)).save(writer)
            }

            fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
                let object = Object::restore(saved, reader)?;
                TypedObject::of(&object).cloned().ok_or(RestoreError::expected(concat!("a ", stringify!($kind))))
            }
        }
    )+};
}

saved_objects!(
    Pod,
    Node,
    PersistentVolume,
    PersistentVolumeClaim,
    CSIStorageCapacity,
    ResourceClaim,
    DeviceClass
);

/// Only the pod is stored, because the rest is derived from it.
impl Saved for Arc<PodInfo> {
    fn save(&self, writer: &mut StateWriter) -> Value {
        self.pod.save(writer)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let index = usize::restore(saved, reader)?;
        let pod = Saved::restore(saved, reader)?;
        Ok(Self::clone(reader.pod_infos.borrow_mut().entry(index).or_insert_with(|| (reader.parse_pod)(pod))))
    }
}

impl<T: Saved> Saved for Option<T> {
    fn save(&self, writer: &mut StateWriter) -> Value {
        self.as_ref().map_or(Value::Null, |value| value.save(writer))
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        (!saved.is_null()).then(|| T::restore(saved, reader)).transpose()
    }
}

impl<T: Saved, E: Saved> Saved for Result<T, E> {
    fn save(&self, writer: &mut StateWriter) -> Value {
        match self {
            Ok(value) => save_fields!(writer; ok: *value),
            Err(error) => save_fields!(writer; error: *error),
        }
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        if saved.get("ok").is_some() {
            reader.field(saved, "ok").map(Ok)
        } else {
            reader.field(saved, "error").map(Err)
        }
    }
}

/// Implements [`Saved`] for tuples, as JSON arrays.
macro_rules! saved_tuples {
    ($(($($type:ident $item:ident),+)),+) => {$(
        impl<$($type: Saved),+> Saved for ($($type,)+) {
            fn save(&self, writer: &mut StateWriter) -> Value {
                let ($($item,)+) = self;
                Value::Array(vec![$($item.save(writer)),+])
            }

            fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
                let [$($item),+] = items(saved)? else { return Err(RestoreError::expected("a list of another length")) };
                Ok(($($type::restore($item, reader)?,)+))
            }
        }
    )+};
}

saved_tuples!((A a, B b), (A a, B b, C c));

/// Implements [`Saved`] for collections, as JSON arrays.
macro_rules! saved_collections {
    ($($collection:ident $(: $bound:ident)?),+) => {$(
        impl<T: Saved $(+ $bound)?> Saved for $collection<T> {
            fn save(&self, writer: &mut StateWriter) -> Value {
                save_all(self, writer)
            }

            fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
                items(saved)?.iter().map(|item| T::restore(item, reader)).collect()
            }
        }
    )+};
}

saved_collections!(Vec, VecDeque, BTreeSet: Ord);

impl<K: Saved + Ord, V: Saved> Saved for BTreeMap<K, V> {
    fn save(&self, writer: &mut StateWriter) -> Value {
        self.iter().map(|(key, value)| Value::Array(vec![key.save(writer), value.save(writer)])).collect()
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        items(saved)?.iter().map(|entry| Saved::restore(entry, reader)).collect()
    }
}
