//! Loads a recording into memory without decoding its inputs.
//!
//! Decoding objects takes most of the time of reading. The inputs between two snapshots or rewinds refer only to
//! each other, so they are decoded together, when the first of them is used.

use std::io::BufRead;
use std::sync::{Arc, LazyLock};

use schedscope_api::{ObjectStore, Time};
use schedscope_files::InputBudget;

use super::decode;
use super::reader::{Entry, ReadError, RecordingReader};
use super::record::{InputGroupKind, Record};
use super::snapshot::InvalidRecord;

/// Consecutive inputs, up to the first that cannot be decoded.
type Decoded = (Vec<Record>, Option<InvalidRecord>);
type LazyInputs = LazyLock<Decoded, Box<dyn FnOnce() -> Decoded + Send>>;

/// An input that is decoded on first use.
#[derive(Clone, Debug)]
pub struct LazyInput {
    /// Time of the input.
    pub at: Time,
    /// The kind of the input group that the input would start.
    pub kind: InputGroupKind,
    inputs: Arc<LazyInputs>,
    index: usize,
}

/// A record that may not be decoded yet.
#[derive(Clone, Debug)]
pub enum LazyRecord {
    /// A decoded record.
    Decoded(Record),
    /// An input.
    Encoded(LazyInput),
}

impl LazyRecord {
    /// Returns the record, and decodes it if necessary.
    ///
    /// # Errors
    /// Returns an error if this input or one that precedes it in its segment cannot be decoded.
    pub fn get(&self) -> Result<&Record, InvalidRecord> {
        match self {
            Self::Decoded(record) => Ok(record),
            Self::Encoded(LazyInput { inputs, index, .. }) => {
                let (records, error) = &***inputs;
                records.get(*index).ok_or_else(|| error.clone().unwrap_or_default())
            }
        }
    }
}

/// Reads all remaining records. Also returns the error that ended the reading, if any.
pub fn read_lazily<R: BufRead>(reader: &mut RecordingReader<R>) -> (Vec<LazyRecord>, Result<(), ReadError>) {
    let mut records = Vec::new();
    let mut pending = Pending::default();
    let budget = InputBudget::default();
    let start = reader.bytes_read();

    let result = loop {
        if let Err(error) = budget.check(reader.bytes_read() - start) {
            break Err(ReadError::Io(error.into()));
        }
        match reader.next_encoded(&mut pending.text) {
            Ok(Some(entry)) => {
                let is_boundary = matches!(entry, Entry::Other(Record::Snapshot(_) | Record::Rewind { .. }));
                if matches!(entry, Entry::Input(_)) {
                    pending.ends.push((reader.lines_read(), pending.text.len()));
                }
                pending.entries.push(entry);
                if is_boundary {
                    records.extend(std::mem::take(&mut pending).into_records());
                }
            }
            other => break other.map(drop),
        }
    };

    records.extend(pending.into_records());
    (records, result)
}

/// The records since the last snapshot or rewind.
#[derive(Default)]
struct Pending {
    entries: Vec<Entry<(Time, InputGroupKind)>>,
    /// The lines of the inputs.
    text: Vec<u8>,
    /// The line number of each input, and its end in `text`.
    ends: Vec<(u64, usize)>,
}

impl Pending {
    fn into_records(self) -> impl Iterator<Item = LazyRecord> {
        let Self { entries, mut text, ends } = self;
        text.shrink_to_fit();
        let inputs = Arc::new(LazyInputs::new(Box::new(move || decode_inputs(&text, &ends))));
        let mut n_inputs = 0;
        entries.into_iter().map(move |entry| match entry {
            Entry::Other(record) => LazyRecord::Decoded(record),
            Entry::Input((at, kind)) => {
                n_inputs += 1;
                LazyRecord::Encoded(LazyInput { at, kind, inputs: Arc::clone(&inputs), index: n_inputs - 1 })
            }
        })
    }
}

fn decode_inputs(text: &[u8], ends: &[(u64, usize)]) -> Decoded {
    let mut records = Vec::with_capacity(ends.len());
    let mut store = ObjectStore::default();
    let mut start = 0;
    for &(line, end) in ends {
        match decode::input(text.get(start..end).unwrap_or_default(), &mut store) {
            Ok(record) => records.push(record),
            Err(error) => return (records, Some(InvalidRecord { line, reason: error.to_string() })),
        }
        start = end;
    }
    (records, None)
}
