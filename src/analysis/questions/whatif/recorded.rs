//! The pod arrivals of a recorded session.

use std::io::BufRead;

use schedscope_api::{Duration, Object};
use schedscope_files::InputBudget;
use schedscope_recording::{BranchReader, Open, ReadError, Record};
use schedscope_sandbox::controllers::pod_replacement::recreated_pod;
use schedscope_scheduler::input::Input;

/// Returns the pods created during a recording, in their initial state and with their offset from the start,
/// for use as scenario arrivals. Pods that existed at the start or were created in a gap are excluded.
///
/// # Errors
/// Returns an error if the recording cannot be read.
pub fn recorded_arrivals<R: BufRead>(open: Open<'_, R>) -> Result<Vec<(Duration, Object)>, ReadError> {
    let mut branch = BranchReader::open(open)?;
    let start = branch.header().start;

    let mut pods = Vec::new();
    let mut has_started = false;
    let budget = InputBudget::default();

    while let Some(record) = branch.next_record()? {
        budget.check(branch.bytes_read()).map_err(|error| ReadError::Io(error.into()))?;
        has_started |= matches!(record, Record::Snapshot(_));
        let Record::Input { at, input, .. } = record else { continue };
        match *input {
            Input::Added(Object::Pod(pod)) if has_started && !pod.is_assigned() => {
                pods.push((at - start, recreated_pod(&pod, pod.metadata.name.clone()).into()));
            }
            Input::Command(_) => has_started = true,
            _ => {}
        }
    }
    Ok(pods)
}
