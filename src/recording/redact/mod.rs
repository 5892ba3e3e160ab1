//! Redacts recordings: replaces every name, namespace, label, image and UID with a pseudonym while preserving
//! all scheduling decisions.
//!
//! The decisions are verified. A second scheduler receives the redacted inputs, and its effects are compared
//! with the original scheduler's after each input. Its effects, digests and snapshots are recorded, so the
//! result replays like any other recording.

mod attributes;
mod dump;
mod facts;
mod fields;
mod integers;
mod known;
mod names;
mod pseudonyms;
mod redactor;
mod rewind_log;
mod session;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, Write};

use schedscope_scheduler::framework::runtime::Registry;

use super::mask::Masking;
use super::reader::{Open, ReadError, RecordingReader, read_rewind_targets};
use super::record::Record;
use super::replay::Replayer;
use super::writer::{Compression, RecordingWriter};
pub use dump::{DUMP_REDACTION_NOTICE, redact_dump};
use names::Names;
pub use redactor::RedactError;
use redactor::RedactionVerifier;
pub(crate) use session::SessionRedaction;

/// The information that redaction preserves, shown to users before they share a recording.
pub const REDACTION_NOTICE: &[&str] = &[
    "the number of objects, their kinds except those of uncommon custom resources, and all timestamps",
    "resource quantities, priorities, ports, resource versions, and integers below 1000 in label and taint values",
    "the sort order of names and of larger integers, which names share a word, and which objects a sandbox created",
    "the values that Kubernetes defines: API keywords, condition types and reasons, native resources, well-known keys of labels, annotations and taints, operating systems, architectures and the drivers of in-tree volumes",
    "the names of plugins and feature gates, and the name default-scheduler",
    "the drivers and capacities of devices, the expressions that select them, without their comments, and the attributes that those or a constraint name",
];

/// The result of a redaction.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct RedactReport {
    /// Number of inputs that were redacted and verified.
    pub inputs: u64,
    /// Number of words replaced.
    pub words: usize,
    /// Number of UIDs replaced.
    pub uids: usize,
    /// The truncation error, if the original is truncated. The output ends at the same point.
    pub truncation: Option<String>,
}

/// Maximum number of retries. A failed redaction is retried only if it collected new message mappings.
const RETRIES_MAX: usize = 20;

/// Writes a redacted copy of a recording.
///
/// Each retry calls `open` to reopen the original and `create` to get an empty sink. The last sink holds the
/// result.
///
/// # Errors
/// Returns an error if reading or writing fails, or if redaction changes a decision.
pub fn redact<R: BufRead, W: Write>(
    open: Open<'_, R>,
    create: &mut dyn FnMut() -> std::io::Result<W>,
    compression: Compression,
    registry: &Registry,
) -> Result<RedactReport, RedactError> {
    let rewind_targets = read_rewind_targets(open()?)?;
    let mut names = Names::default();
    let mut retries = 1..=RETRIES_MAX;

    loop {
        let reader = RecordingReader::new(open()?)?;
        let (mut verifier, header) = RedactionVerifier::new(names.clone(), reader.header(), registry)?;
        let writer = RecordingWriter::new(create()?, compression, &header, Masking::default())?;
        let outcome = redact_once(reader, writer, &mut verifier, &rewind_targets, registry);

        let has_new_mappings = verifier.names().n_messages() > names.n_messages();
        match outcome {
            Err(RedactError::Diverged { .. }) if has_new_mappings && retries.next().is_some() => {
                names = verifier.names().for_retry();
            }
            // The devices were written before their selectors were known. Now all of those are.
            Ok(_) if verifier.has_revised_devices() && verifier.names().attributes != names.attributes => {
                names = verifier.names().for_retry();
            }
            outcome => return outcome,
        }
    }
}

fn redact_once<R: BufRead, W: Write>(
    mut reader: RecordingReader<R>,
    mut writer: RecordingWriter<W>,
    verifier: &mut RedactionVerifier,
    rewind_targets: &BTreeSet<u64>,
    registry: &Registry,
) -> Result<RedactReport, RedactError> {
    let mut original = Replayer::new(reader.header(), registry, false)?;
    let mut checkpoints = BTreeMap::new();
    let mut report = RedactReport::default();
    let mut ends_with_digest = false;

    let reason = loop {
        if rewind_targets.contains(&report.inputs) && !checkpoints.contains_key(&report.inputs) {
            checkpoints.insert(report.inputs, (original.clone(), verifier.replayer.clone()));
        }

        let entry = match reader.next_entry() {
            Ok(Some(entry)) => entry,
            Ok(None) => break "the recording ended".to_owned(),
            Err(error @ ReadError::Truncated { .. }) => {
                report.truncation = Some(error.to_string());
                break "the original was cut off".to_owned();
            }
            Err(error) => return Err(error.into()),
        };

        // Avoid writing the final digest twice.
        ends_with_digest = match &entry.record {
            Record::End { .. } => ends_with_digest,
            record => matches!(record, Record::Digest { .. }),
        };

        match entry.record {
            Record::Input { at, input, .. } => {
                if let Some(gap) = verifier.revise_devices(at, &input)? {
                    writer.snapshot(at, verifier.scheduler(), Some(gap))?;
                }
                original.input(at, (*input).clone());
                let (redacted, decided) = verifier.input(at, &input, original.effects())?;
                writer.input(at, &redacted, decided)?;
                report.inputs += 1;
            }
            Record::Digest { .. } => writer.digest(&verifier.scheduler().digest_parts())?,
            Record::Snapshot(snapshot) => {
                if !snapshot.is_continuous() {
                    original.restore(&snapshot)?;
                    verifier.restore(snapshot.at, original.scheduler())?;
                }
                writer.snapshot(snapshot.at, verifier.scheduler(), snapshot.gap)?;
            }
            Record::Mark(mark) => {
                if let Some(redacted) = verifier.redact_mark(&mark) {
                    writer.mark(&redacted)?;
                }
            }
            Record::Rewind { input } => {
                if let Some((earlier_original, earlier_redacted)) = checkpoints.get(&input) {
                    original.clone_from(earlier_original);
                    verifier.rewind(earlier_redacted.clone());
                }
                writer.rewind(input)?;
            }
            Record::End { reason, .. } => break reason,
        }
    };

    if !ends_with_digest {
        writer.digest(&verifier.scheduler().digest_parts())?;
    }
    writer.end(&reason)?;

    let (n_words, n_uids) = verifier.names().count();
    report.words = n_words;
    report.uids = n_uids;
    Ok(report)
}
