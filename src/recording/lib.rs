//! Recordings: files that store the inputs of a session, so that it replays identically on any machine.
//!
//! This example replays a bundled recording, and checks that the scheduler reaches each recorded state:
//!
//! ```
//! use schedscope_recording::{CheckReport, check};
//! use schedscope_scheduler::plugins::registry::in_tree_registry;
//!
//! let recording: &[u8] = include_bytes!("../../recordings/preemption-pdb.rec.zst");
//! let mut report = CheckReport::default();
//! check(&mut || Ok(recording), &in_tree_registry(), &mut report)?;
//!
//! assert!(report.compares_digests && report.digests > 0);
//! # Ok::<(), schedscope_recording::ReplayError>(())
//! ```
//!
//! The scheduler is deterministic, so its configuration and its timestamped inputs reproduce every decision. A recording
//! is JSON Lines, plain or compressed with zstd: a header, one line for each input, periodic digests of the scheduler's
//! components, markers, notes and an end record. Every line has a checksum that is chained to the previous one.
//! `docs/development/recording-format.md` describes the format field by field.
//!
//! # Segments
//!
//! A *segment* is a snapshot of the scheduler and the inputs up to the next one. It can be replayed alone, and a
//! [`RecordingIndex`] finds it by time or by name without reading the others. An *input group* is the inputs of one step
//! of a replay.
//!
//! # Writing
//!
//! An [`InputSink`] receives the inputs and effects of a running scheduler, and hands them to an [`Encoder`] on another
//! thread. The [`recorder`] has a bounded queue and blocks, so it loses nothing. The flight recorder of a live session has
//! a ring and never blocks.
//!
//! # Comparing
//!
//! [`comparison`] is the one model for comparing runs: recordings, branches and simulations.

mod branch;
mod checksum;
pub mod comparison;
mod decisions;
mod decode;
pub mod dump_file;
mod encode;
mod encoder;
mod frames;
mod header;
mod index;
pub mod input_group;
mod inventory;
mod join;
pub mod lazy;
mod lossless_json;
mod mark;
mod mask;
mod migration;
mod placeholders;
mod reader;
mod record;
pub mod recorder;
mod redact;
mod replay;
mod sink;
mod snapshot;
mod writer;

pub use branch::{BranchReader, final_branch};
pub use decisions::decisions_checksum;
pub use encoder::{EncodeError, Encoder};
pub use header::{
    DIGEST_VERSION, FORMAT_VERSION, Header, HeaderError, MAGIC, QueueHeader, without_connection_settings,
};
pub use index::{IndexedSegment, RecordingIndex, Segment, read_segments};
pub use inventory::RecordedInventory;
pub use join::{Damage, JoinError, JoinReport, Part, join};
pub use mark::{Mark, MarkKind, SavedPane, SavedView};
pub use mask::{Masking, READ_ANNOTATIONS};
pub use placeholders::{NoRandomKey, Placeholders, is_masked};
pub use reader::{Location, Open, ReadError, RecordLine, RecordingReader};
pub use record::Record;
pub use redact::{DUMP_REDACTION_NOTICE, REDACTION_NOTICE, RedactError, RedactReport, redact, redact_dump};
pub use replay::{CheckReport, Divergence, ReplayError, Replayer, RestoreFailure, check, object_changes};
pub use sink::{InputSink, handle_input};
pub use snapshot::{Gap, InvalidRecord, RecordedSnapshot};
pub use writer::{Compression, RecordingWriter, SnapshotError};
