//! Hostile recordings are read within the documented memory limits. macOS does not enforce `ulimit -v`.
#![cfg(target_os = "linux")]

use std::io::Write as _;

use super::fuzz::{bodies, varied_recording, with_checksums};
use crate::support::process::{Command, program};

/// Runs `replay --check` with an address space limit in KiB and returns the exit code and stderr. Exceeding
/// the limit kills the process.
fn check_within(kib: u64, name: &str, bytes: &[u8]) -> (Option<i32>, String) {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join(name);
    std::fs::File::create(&file).unwrap().write_all(bytes).unwrap();
    let output = Command::new("sh")
        .arg("-c")
        .arg(format!("ulimit -v {kib} && exec \"$0\" replay --check \"$1\""))
        .arg(program())
        .arg(&file)
        .output()
        .unwrap();
    (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
}

/// Returns the baseline address space of the program in KiB: its binary, thread stacks and heaps.
fn baseline_kib() -> u64 {
    std::fs::metadata(program()).unwrap().len() / 1024 + (256 << 10)
}

#[test]
#[ignore = "slow"]
fn decompression_bomb_is_rejected_within_the_memory_limit() {
    let header = varied_recording().lines().next().unwrap();
    // One endless line, and countless empty lines. Each compresses to a few hundred KiB.
    let endless = vec![b'a'; 64 << 20];
    let many = b"\n".repeat(64 << 20);
    for (block, name) in [(&endless, "endless.rec.zst"), (&many, "many.rec.zst")] {
        let mut encoder = zstd::Encoder::new(Vec::new(), 3).unwrap();
        encoder.write_all(header.as_bytes()).unwrap();
        encoder.write_all(b"\n").unwrap();
        for _ in 0..24 {
            encoder.write_all(block).unwrap();
        }
        let bomb = encoder.finish().unwrap();
        assert!(bomb.len() < 1 << 20, "{} bytes", bomb.len());
        // Allow three times the maximum line length.
        let (code, stderr) = check_within(baseline_kib() + 3 * (64 << 10), name, &bomb);
        assert_eq!(code, Some(4), "{name}: {stderr}");
        assert!(stderr.contains("line 2 is damaged"), "{stderr}");
    }
}

#[test]
fn memory_for_a_large_line_is_proportional_to_its_length() {
    let mut bodies = bodies(varied_recording());
    let labels: Vec<String> = (0..200_000).map(|n| format!("\"{n:x}\":\"\"")).collect();
    let object = format!(
        "{{\"t\":\"1767225600.000000001\",\"in\":\"added\",\"object\":{{\"apiVersion\":\"v1\",\"kind\":\"Node\",\
         \"metadata\":{{\"name\":\"n\",\"uid\":\"u\",\"labels\":{{{}}}}}}}",
        labels.join(",")
    );
    let kib = object.len() as u64 / 1024;
    bodies.truncate(1);
    bodies.push(object.into_bytes());
    let (code, stderr) = check_within(baseline_kib() + 64 * kib, "wide.rec", &with_checksums(&bodies));
    assert_eq!(code, Some(1), "{stderr}");
    assert!(stderr.contains("it is truncated"), "{stderr}");
    // Deep nesting does not overflow the stack.
    let deep =
        format!("{{\"t\":\"1767225600.000000001\",\"in\":\"added\",\"object\":{}", "[".repeat(1_000_000));
    bodies.truncate(1);
    bodies.push(deep.into_bytes());
    let (code, stderr) = check_within(baseline_kib() + (64 << 10), "deep.rec", &with_checksums(&bodies));
    assert_eq!(code, Some(4), "{stderr}");
}
