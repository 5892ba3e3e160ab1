//! Estimates the memory that a segment of the ring retains.
//!
//! An object is shared with the live scheduler until an input replaces or deletes it, so it is charged to that input.
//! The versions of a pod share their unchanged fields, which are charged to the last of them.
//! A checkpoint is shared too, and retains whatever the scheduler changes afterward.

use std::io::{self, Write};

use schedscope_api::Object;
use schedscope_debugger::live::LiveEntry;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::Input;

/// Bytes per entry, in the ring and in the history of a console together.
const ENTRY: usize = 700;
/// Bytes per input, without its objects and texts.
const INPUT: usize = 300;
/// Bytes per object, and per JSON object and JSON string in it. A map allocates room for eleven entries.
const OBJECT: usize = 1_000;
const JSON_OBJECT: usize = 150;
const JSON_STRING: usize = 24;
/// Bytes of shared tables that one input makes the scheduler copy.
const COPIED_PER_INPUT: usize = 8_000;
/// Bytes per object of a checkpoint that shares nothing, in addition to [`Scheduler::estimated_bytes`].
const UNSHARED_PER_OBJECT: usize = 300;

#[derive(Debug)]
pub(super) struct SegmentSize {
    entries: usize,
    checkpoint: usize,
    /// The size of the checkpoint once it shares nothing.
    checkpoint_max: usize,
}

impl SegmentSize {
    /// Returns the size of an empty segment that starts with a checkpoint of `scheduler`.
    pub fn new(scheduler: &Scheduler) -> Self {
        let checkpoint = scheduler.estimated_bytes();
        let checkpoint_max = checkpoint + scheduler.objects().len() * UNSHARED_PER_OBJECT;
        Self { entries: 0, checkpoint, checkpoint_max }
    }

    /// Adds an entry that `scheduler` has just handled.
    pub fn add(&mut self, entry: &LiveEntry, scheduler: &Scheduler) {
        self.entries += ENTRY;
        match entry {
            LiveEntry::Mark(mark) => self.entries += mark.text.len(),
            LiveEntry::Inputs { group, summary, .. } => {
                self.entries += group.inputs().map(input_bytes).sum::<usize>();
                self.entries += 2 * size_of_val(&*summary.stage_changes);
                // A traced cycle stores one verdict per node, which checkpoints retain.
                if summary.attempt.is_some() && scheduler.newest_trace().is_some() {
                    self.entries += scheduler.objects().nodes.len();
                }
                let copied = group.records.len().saturating_mul(COPIED_PER_INPUT);
                self.checkpoint = self.checkpoint.saturating_add(copied).min(self.checkpoint_max);
            }
        }
    }

    /// Returns whether the entries exceed `share` bytes. If the checkpoint is larger than that, the entries may grow
    /// to its size, up to twice the share: each new checkpoint makes the scheduler copy its tables again.
    pub fn is_full(&self, share: usize) -> bool {
        self.entries >= self.checkpoint.clamp(share, share.saturating_mul(2))
    }

    pub const fn total(&self) -> usize {
        self.entries + self.checkpoint
    }
}

fn input_bytes(input: &Input) -> usize {
    INPUT
        + match input {
            Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } => {
                object_bytes(&old.without_fields_shared_with(new).into())
            }
            Input::Updated { old: object, .. }
            | Input::Deleted(object)
            | Input::Written { result: Ok(object), .. } => object_bytes(object),
            Input::EffectDone { result: Err(failure), .. } | Input::Written { result: Err(failure), .. } => {
                failure.message.len()
            }
            Input::ExtenderResponded { answer: ExtenderResponse::Http { body, .. }, .. } => body.len(),
            Input::ExtenderResponded { answer: ExtenderResponse::Failed(text), .. } => text.len(),
            Input::Fact(fact) => OBJECT + serde_json::to_vec(&**fact).map_or(0, |text| text.len()),
            Input::ExtenderResponded { answer: ExtenderResponse::Omitted, .. }
            | Input::Added(_)
            | Input::EffectDone { .. }
            | Input::Timeout
            | Input::Command(_) => 0,
        }
}

/// Derives the size of an object from its JSON form, so that no field of any kind is missed.
fn object_bytes(object: &Object) -> usize {
    let mut counter = JsonSize(OBJECT);
    // The counter cannot fail, and an object that cannot be serialized is counted up to that point.
    let _ = object.serialize_fields(&mut serde_json::Serializer::new(&mut counter));
    counter.0
}

/// Counts the output of serde_json, which writes each delimiter separately.
struct JsonSize(usize);

impl Write for JsonSize {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += match bytes {
            b"{" => JSON_OBJECT,
            b"\"" => JSON_STRING / 2,
            _ => bytes.len(),
        };
        Ok(bytes.len())
    }

    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write(bytes).map(drop)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
