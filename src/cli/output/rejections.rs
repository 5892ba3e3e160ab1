//! Formats the pods and claims that admission rejected.

use schedscope_sandbox::store::CreateRejections;

/// Maximum number of rejections that are listed after loading.
const MAX_NOTES: usize = 10;

/// Returns the notices about the objects of the input that admission rejected.
pub(crate) fn notes(rejections: &CreateRejections) -> Vec<String> {
    let note = |rejection| format!("rejected by admission: {rejection}");
    let mut notes: Vec<String> = rejections.iter().take(MAX_NOTES).map(note).collect();
    if let n @ 1.. = rejections.iter().skip(MAX_NOTES).count() {
        notes.push(format!("rejected by admission: {n} more"));
    }
    notes
}
