//! Shared test helpers.

pub mod answer;
#[cfg(target_os = "linux")]
pub mod benchmark;
pub mod extender;
pub mod hostile;
#[cfg(unix)]
pub mod process;
#[cfg(unix)]
pub mod pty;
pub mod svg;
pub mod sweep;
#[cfg(unix)]
mod tests;
#[expect(dead_code, reason = "only the tests of the console use `assert_subquadratic`")]
pub mod timing;
pub mod wait;

/// Whether a test that checks a generated file rewrites it instead. `.ci/run update` sets the variable.
pub fn is_updating() -> bool {
    std::env::var_os("SCHEDSCOPE_UPDATE").is_some()
}
