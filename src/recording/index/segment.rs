//! One segment in memory, as text from which objects and watch events are decoded on demand.

use std::collections::BTreeSet;
use std::io::{self, BufRead};
use std::sync::Arc;

use memchr::memmem::Finder;

use schedscope_api::{ObjectStore, Time};
use schedscope_files::InputBudget;
use schedscope_scheduler::input::Input;

use super::summary::metadata_names;
use crate::decode;
use crate::input_group::changed_object;
use crate::reader::{Entry, ReadError, RecordingReader};
use crate::record::Record;
use crate::snapshot::{InvalidRecord, RecordedSnapshot};

/// What the watches reported in one segment. It has none of the recorded scheduler's own decisions.
#[derive(Debug, Default)]
pub struct Segment {
    snapshot: Option<Arc<RecordedSnapshot>>,
    /// The number and the text of the line of each watch event.
    lines: Vec<(u64, Vec<u8>)>,
}

impl Segment {
    pub(super) fn read(mut reader: RecordingReader<impl BufRead>) -> Result<Self, ReadError> {
        let mut segment = Self::default();
        let mut line = Vec::new();
        let budget = InputBudget::default();
        let start = reader.bytes_read();

        while let Some(entry) = reader.next_encoded(&mut line)? {
            budget.check(reader.bytes_read() - start).map_err(io::Error::from)?;
            match entry {
                Entry::Input(_) if decode::may_be_watch_event(&line) => {
                    segment.lines.push((reader.lines_read(), line.clone()));
                }
                Entry::Other(Record::Snapshot(snapshot)) => segment.snapshot = Some(snapshot),
                Entry::Input(_) | Entry::Other(_) => {}
            }
            line.clear();
        }
        Ok(segment)
    }

    /// Decodes the objects at the start of the segment, as the watches reported them.
    ///
    /// # Errors
    /// Returns an error if the snapshot is invalid.
    pub fn objects(&self) -> Result<ObjectStore, InvalidRecord> {
        self.snapshot.as_deref().map_or_else(|| Ok(ObjectStore::default()), RecordedSnapshot::objects)
    }

    /// Returns the size of the text of the watch events.
    pub fn n_event_bytes(&self) -> u64 {
        self.lines.iter().map(|(_, line)| line.len() as u64).sum()
    }

    /// Returns the inputs `Added`, `Updated`, `Deleted` and `Fact` in order. Each is decoded when the iterator reaches it.
    pub fn events(&self) -> impl Iterator<Item = Result<(Time, Input), InvalidRecord>> + use<'_> {
        decode_events(self.lines.iter())
    }

    /// Like [`Self::events`], but only for the objects that contain `text` in any of their events, such as in their
    /// name, an owner's name or a node name. It may also return events of other objects.
    pub fn events_mentioning(
        &self,
        text: &str,
    ) -> impl Iterator<Item = Result<(Time, Input), InvalidRecord>> + use<'_> {
        // A line may refer to the previous one of its object, so the lines of an object are selected together.
        let finder = Finder::new(text);
        let matching =
            self.lines.iter().filter(|(_, line)| finder.find(line).is_some() || decode::is_outage(line));
        let names: BTreeSet<_> = matching.map(|(_, line)| metadata_names(line).next()).collect();
        decode_events(self.lines.iter().filter(move |(_, line)| names.contains(&metadata_names(line).next())))
    }
}

fn decode_events<'a>(
    lines: impl Iterator<Item = &'a (u64, Vec<u8>)>,
) -> impl Iterator<Item = Result<(Time, Input), InvalidRecord>> {
    let mut store = ObjectStore::default();
    lines.filter_map(move |(line, text)| match decode::input(text, &mut store) {
        Ok(Record::Input { at, input, .. })
            if changed_object(&input).is_some() || matches!(*input, Input::Fact(_)) =>
        {
            Some(Ok((at, *input)))
        }
        Ok(_) => None,
        Err(error) => Some(Err(InvalidRecord { line: *line, reason: error.to_string() })),
    })
}
