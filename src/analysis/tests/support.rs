//! Helpers that several test modules share.

use std::sync::Arc;

use schedscope_api::NamespacedName;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::sandboxes::{drain, sandbox};
use schedscope_scheduler::trace::CycleTrace;

pub fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

/// Returns a sandbox whose scheduler has tried all pods of `manifest`.
pub fn drained(manifest: &str) -> Sandbox {
    let mut sandbox = sandbox(manifest);
    drain(&mut sandbox);
    sandbox
}

/// Returns the trace of the first scheduling cycle for `objects`.
pub fn first_cycle(objects: &[String]) -> Arc<CycleTrace> {
    let mut sandbox = sandbox(&objects.concat());
    sandbox.step_cycle();
    sandbox.scheduler().view().cycle.unwrap()
}

#[track_caller]
pub fn assert_starts_with(text: &str, prefix: &str) {
    assert!(text.starts_with(prefix), "{text}");
}
