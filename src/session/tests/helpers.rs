//! Helpers that drive and inspect a session.

use schedscope_session::{Backend, RunCommand, SandboxBackend};

pub fn digest(session: &SandboxBackend) -> u64 {
    session.target().scheduler().digest()
}

pub fn notice(session: &SandboxBackend) -> String {
    session.notice().map(|notice| notice.text.clone()).unwrap_or_default()
}

pub fn step_cycles(session: &mut SandboxBackend, n: usize) {
    (0..n).for_each(|_| session.command(RunCommand::StepCycle));
}

#[track_caller]
pub fn assert_notice_starts_with(session: &SandboxBackend, prefix: &str) {
    assert!(notice(session).starts_with(prefix), "{}", notice(session));
}
