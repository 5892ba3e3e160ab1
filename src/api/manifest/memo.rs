//! Remembers what has been computed from a part of a value tree, for the next part with the same source.

use rustc_hash::FxHashMap;
use serde::de::DeserializeOwned;

use super::decode::Decoder;
use super::tree::{Node, Value, entries, items, text};

/// The total size of the keys at which a [`Memo`] is emptied, in bytes. The pods of a template are adjacent in a
/// dump, so little sharing is lost.
const MAX_KEY_BYTES: usize = 1 << 20;

/// The marks that structure an encoded value. None of these bytes occurs in UTF-8.
const PLAIN: u8 = 0xf8;
const TEXT: u8 = 0xf9;
const MAP: u8 = 0xfa;
const LIST: u8 = 0xfb;
const END: u8 = 0xfc;

/// Values of one type, by an encoding of their source.
#[derive(Default)]
pub(super) struct Memo<T> {
    values: FxHashMap<Box<[u8]>, T>,
    key_bytes: usize,
    /// The buffer for the current key.
    key: Vec<u8>,
}

impl<T: Clone> Memo<T> {
    /// Returns the value for the key that `write_key` appends, and computes it if it is new.
    pub fn get(
        &mut self,
        write_key: impl FnOnce(&mut Vec<u8>),
        compute: impl FnOnce() -> Option<T>,
    ) -> Option<T> {
        self.key.clear();
        write_key(&mut self.key);
        if let Some(value) = self.values.get(self.key.as_slice()) {
            return Some(value.clone());
        }

        let value = compute()?;
        self.key_bytes += self.key.len();
        if self.key_bytes > MAX_KEY_BYTES {
            self.values.clear();
            self.key_bytes = self.key.len();
        }
        self.values.insert(self.key.as_slice().into(), value.clone());
        Some(value)
    }
}

impl<T: Clone + Default + DeserializeOwned> Memo<T> {
    /// Returns the value at `index`, the default if there is none, or `None` if it is invalid. Unless
    /// `item_fields` is empty, the value is a list, and only these fields of its items affect the result.
    pub fn decode(&mut self, nodes: &[Node<'_>], index: Option<usize>, item_fields: &[&str]) -> Option<T> {
        self.decode_with(nodes, index, item_fields, |value| value)
    }

    /// Like [`Self::decode`], but a new value passes through `finish`.
    pub fn decode_with(
        &mut self,
        nodes: &[Node<'_>],
        index: Option<usize>,
        item_fields: &[&str],
        finish: impl FnOnce(T) -> T,
    ) -> Option<T> {
        let Some(index) = index else { return Some(T::default()) };
        let decode = || T::deserialize(Decoder::new(nodes, index)).ok().map(finish);
        self.get(|key| encode(nodes, index, item_fields, &[], key), decode)
    }
}

/// Appends an unambiguous encoding of the value at `index`, without the fields whose values are at the indices
/// `skipped`, which are sorted. Unless `fields` is empty, the outermost mappings are reduced to these fields.
pub(super) fn encode(
    nodes: &[Node<'_>],
    index: usize,
    fields: &[&str],
    skipped: &[usize],
    into: &mut Vec<u8>,
) {
    let Some(node) = nodes.get(index) else { return };
    match &node.value {
        Value::Plain(text) => {
            into.push(PLAIN);
            into.extend_from_slice(text.as_bytes());
        }
        Value::Text(text) => {
            into.push(TEXT);
            into.extend_from_slice(text.as_bytes());
        }
        Value::Seq => {
            into.push(LIST);
            items(nodes, index).for_each(|item| encode(nodes, item, fields, skipped, into));
            into.push(END);
        }
        Value::Map => {
            into.push(MAP);
            for (key, value) in
                entries(nodes, index).filter(|(_, value)| skipped.binary_search(value).is_err())
            {
                if fields.is_empty() || text(nodes, key).is_none_or(|name| fields.contains(&name)) {
                    encode(nodes, key, &[], &[], into);
                    encode(nodes, value, &[], skipped, into);
                }
            }
            into.push(END);
        }
    }
}
