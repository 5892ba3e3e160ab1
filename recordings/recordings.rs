//! Recordings embedded in the binary: short examples for learning and teaching, with notes at their markers.
//!
//! The tests generate them and verify that they replay without divergence (`tests/recordings/bundled.rs`).

/// A recording embedded in the binary.
#[derive(Clone, Copy, Debug)]
pub struct BundledRecording {
    /// Name used on the command line.
    pub name: &'static str,
    /// One-line description.
    pub description: &'static str,
    /// Contents of the recording file.
    pub bytes: &'static [u8],
}

macro_rules! bundled {
    ($name:literal, $description:literal) => {
        BundledRecording {
            name: $name,
            description: $description,
            bytes: include_bytes!(concat!($name, ".rec.zst")),
        }
    };
}

/// All bundled recordings, sorted by name.
pub const ALL: &[BundledRecording] = &[
    bundled!("backoff-storm", "unschedulable pods that are retried repeatedly, in bursts"),
    bundled!("flush-only", "a pod that would fit but is requeued only by the flush"),
    bundled!("gang-permit", "v1.36: a gang waits at Permit until it is complete; another never is"),
    bundled!("preemption-pdb", "preemption victims when budgets protect some of the pods"),
    bundled!("spread-volumes", "a pod whose volume zone conflicts with its topology spread"),
];

/// Returns the bundled recording called `name`.
pub fn find(name: &str) -> Option<&'static BundledRecording> {
    ALL.iter().find(|bundled| bundled.name == name)
}
