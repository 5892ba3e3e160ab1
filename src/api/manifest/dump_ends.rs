//! Finds the YAML dumps that announce an end marker, and end without one.

use super::error::ManifestError;

/// The sources in which dumps start and end. A tool may have split a dump into one file for each document.
#[derive(Debug, Default)]
pub(super) struct DumpEnds {
    /// The sources whose dump has not ended in the same source.
    open: Vec<String>,
    n_ends_elsewhere: usize,
}

impl DumpEnds {
    pub fn start(&mut self, source: &str) {
        self.open.push(source.to_owned());
    }

    pub fn end(&mut self, source: &str) {
        if self.open.pop_if(|last| last == source).is_none() {
            self.n_ends_elsewhere += 1;
        }
    }

    /// Returns an error for each dump without an end. What is missing is unknown, so no answer would be safe.
    pub fn errors(self) -> impl Iterator<Item = ManifestError> {
        self.open.into_iter().skip(self.n_ends_elsewhere).map(|source| ManifestError {
            source,
            document: 1,
            object: String::new(),
            path: String::new(),
            reason: "this dump is truncated: its last document, with clusterDumpEnd, is missing. Copy or create it again"
                .to_owned(),
            place: None,
        })
    }
}
