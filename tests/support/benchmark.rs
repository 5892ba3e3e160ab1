//! What the benchmarks of the whole program measure.

use std::path::{Path, PathBuf};

/// Whether a benchmark only shows that it still runs, with a small input and the unoptimized program, as in `.ci/run deep`.
pub fn is_smoke_test() -> bool {
    std::env::var_os("SCHEDSCOPE_SMOKE_TEST").is_some()
}

/// Returns `SCHEDSCOPE_PROGRAM`, or else `target/dist/schedscope`. A smoke test needs neither.
pub fn measured_program() -> PathBuf {
    if is_smoke_test() {
        return super::process::program().to_owned();
    }

    let built = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/dist/schedscope");
    let program = std::env::var_os("SCHEDSCOPE_PROGRAM").map_or(built, PathBuf::from);
    assert!(program.exists(), "{} does not exist: run cargo build --profile dist", program.display());
    program
}
