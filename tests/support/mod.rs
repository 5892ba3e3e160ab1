//! Shared test helpers.

use std::path::{Path, PathBuf};

pub mod answer;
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

/// The optimized program that benchmarks measure: `SCHEDSCOPE_PROGRAM`, or `target/dist/schedscope`.
pub fn dist_build() -> PathBuf {
    let built = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/dist/schedscope");
    let program = std::env::var_os("SCHEDSCOPE_PROGRAM").map_or(built, PathBuf::from);
    assert!(program.exists(), "{} does not exist: run cargo build --profile dist", program.display());
    program
}
