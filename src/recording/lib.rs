//! Recordings: files that store the inputs of a session, so that it replays identically on any machine.
//!
//! The scheduler is deterministic, so its configuration and its timestamped inputs reproduce every decision. A
//! recording is JSON Lines, plain or zstd-compressed: a header, one line per input, periodic digests of the
//! scheduler's components, markers, notes and an end record. Snapshots of the scheduler divide it into segments,
//! each of which can be replayed alone. Every line has a checksum that is chained to the previous one.
//! `docs/recording.md` describes the format field by field.
//!
//! The format itself uses no files, threads or clocks; those are confined to `files`, `index`, `secret_file` and
//! `recorder`. The writer takes any [`std::io::Write`], the reader any [`std::io::BufRead`].

mod branch;
mod checksum;
pub mod comparison;
mod decisions;
mod decode;
mod encode;
mod encoder;
pub mod files;
mod frames;
mod header;
mod index;
pub mod input_group;
mod inventory;
mod join;
pub mod lazy;
mod lossless_json;
mod mask;
mod reader;
mod record;
pub mod recorder;
mod redact;
mod replay;
pub mod secret_file;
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
pub use mask::{Masking, READ_ANNOTATIONS};
pub use reader::{Location, Open, ReadError, RecordLine, RecordingReader};
pub use record::Record;
pub use redact::{DUMP_REDACTION_NOTICE, REDACTION_NOTICE, RedactError, RedactReport, redact, redact_dump};
pub use replay::{CheckReport, Divergence, ReplayError, Replayer, RestoreFailure, check};
pub use sink::{InputSink, MarkKind, handle_input};
pub use snapshot::{Gap, InvalidRecord, RecordedSnapshot};
pub use writer::{Compression, RecordingWriter, SnapshotError};
