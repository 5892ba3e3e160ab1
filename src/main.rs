//! The `schedscope` binary, which runs the library with only kube-scheduler's in-tree plugins.

use std::process::ExitCode;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    schedscope::Main::new().run()
}
