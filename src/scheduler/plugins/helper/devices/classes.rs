//! DeviceClasses and the extended resources that they back (KEP-5004).
//!
//! Before v1.38, the result depends on the order of events: a class that loses an explicit name when it is added
//! does not get its implicit name either, and no class takes over the name of a deleted one.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use crate::framework::saved::{RestoreError, Saved, StateReader, StateWriter, Value};
use schedscope_api::Str;
use schedscope_api::objects::{DeviceClass, RESOURCE_DEVICE_CLASS_PREFIX};

/// DeviceClasses by name.
pub type DeviceClasses = BTreeMap<Str, Arc<DeviceClass>>;

/// DeviceClasses by the name of the extended resource that they back.
#[derive(Clone, Debug, Default)]
pub struct ExtendedResources {
    by_resource: BTreeMap<Str, Arc<DeviceClass>>,
}

fn explicit(class: &DeviceClass) -> Option<&str> {
    class.spec.extended_resource_name.as_deref()
}

/// Returns the implicit name of the resource that a class backs, and the explicit one, if any.
fn resource_names(class: &DeviceClass) -> impl Iterator<Item = Str> {
    let implicit = format!("{RESOURCE_DEVICE_CLASS_PREFIX}{}", class.metadata.name);
    std::iter::once(implicit.into()).chain(explicit(class).map(Str::from))
}

/// Returns the precedence key of a class: the newer class wins, then the one whose name sorts first.
fn precedence(class: &DeviceClass) -> impl Ord {
    (class.metadata.creation_timestamp, Reverse(&class.metadata.name))
}

impl ExtendedResources {
    /// Indexes the classes by their explicit names alone.
    pub(crate) fn explicit_only(classes: &DeviceClasses) -> Self {
        let named = classes.values().filter_map(|class| Some((explicit(class)?.into(), Arc::clone(class))));
        Self { by_resource: named.collect() }
    }

    /// Indexes the classes by all their names. Of several with one explicit name, the newest has it.
    pub(crate) fn by_precedence(classes: &DeviceClasses) -> Self {
        let mut classes: Vec<&Arc<DeviceClass>> = classes.values().collect();
        classes.sort_by_key(|class| precedence(class));

        let mut by_resource = BTreeMap::new();
        for class in classes {
            by_resource.extend(resource_names(class).map(|name| (name, Arc::clone(class))));
        }
        Self { by_resource }
    }

    /// Returns the class that backs a resource.
    pub fn class(&self, resource: &str) -> Option<&Arc<DeviceClass>> {
        self.by_resource.get(resource)
    }

    /// Whether no class backs any resource.
    pub fn is_empty(&self) -> bool {
        self.by_resource.is_empty()
    }

    /// Applies a watch event. A class is ignored if another class with the same or higher precedence has its explicit name.
    pub fn changed(&mut self, old: Option<&DeviceClass>, new: Option<&Arc<DeviceClass>>) {
        let holder = new.and_then(|new| self.class(explicit(new)?));
        if holder.zip(new).is_some_and(|(holder, new)| precedence(holder) >= precedence(new)) {
            return;
        }
        for name in old.into_iter().flat_map(resource_names) {
            self.by_resource.remove(&name);
        }
        if let Some(new) = new {
            self.by_resource.extend(resource_names(new).map(|name| (name, Arc::clone(new))));
        }
    }
}

/// Each entry is saved as its class, and whether it is for the explicit name of the class.
impl Saved for ExtendedResources {
    fn save(&self, writer: &mut StateWriter) -> Value {
        let entries =
            self.by_resource.iter().map(|(name, class)| (Arc::clone(class), explicit(class) == Some(name)));
        entries.collect::<Vec<_>>().save(writer)
    }

    fn restore(saved: &Value, reader: &StateReader<'_>) -> Result<Self, RestoreError> {
        let entry = |(class, is_explicit): (Arc<DeviceClass>, bool)| {
            let name = resource_names(&class).nth(usize::from(is_explicit))?;
            Some((name, class))
        };
        let by_resource: Option<_> = Vec::restore(saved, reader)?.into_iter().map(entry).collect();
        Ok(Self {
            by_resource: by_resource.ok_or(RestoreError::expected("a class with an extended resource"))?,
        })
    }
}
