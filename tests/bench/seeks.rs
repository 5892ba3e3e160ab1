//! Measures seek latency in a recording.
//!
//! Seeks to five positions just after opening, which starts from snapshots. Then scans the recording as the console
//! does, and seeks to random positions. Prints the timings, the number of
//! checkpoints, their estimated size and the memory usage of the process.

use std::error::Error;
use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::time::{Duration, Instant};

use schedscope_api::Rng;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_debugger::recorded::scan::ScanResult;
use schedscope_debugger::search::SeekTo;
use schedscope_debugger::{Debugger, PositionSpec};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::Scan;

/// Returns a memory field of `/proc/self/status` in KiB, or 0 if it is unavailable.
fn memory(field: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix(field));
    line.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

pub fn measure(file: &Path, n: usize) -> Result<(), Box<dyn Error>> {
    let started = Instant::now();
    let recorded = RecordedSession::read(BufReader::new(File::open(file)?))?;
    println!("read: {} inputs in {:?}", recorded.n_inputs, started.elapsed());
    let registry = in_tree_registry();
    let mut debugger = Debugger::of_recording(&recorded, &registry, HistoryLimits::default())?;
    println!("opened after {:?}, {} MiB", started.elapsed(), memory("VmRSS:") >> 10);

    for percent in [100, 30, 90, 50, 70] {
        let started = Instant::now();
        debugger.seek(&SeekTo::At(PositionSpec::Percent(percent)));
        println!("seek to {percent} % before the scan: {:?}", started.elapsed());
    }

    let started = Instant::now();
    let scan = Scan::start(&recorded, &registry)?;
    let mut n_diverged = 0;
    while let Some(result) = scan.recv() {
        n_diverged += usize::from(matches!(result, ScanResult::Diverged { .. }));
        debugger.apply_scan_result(result);
    }
    println!("indexed in {:?}, {} MiB", started.elapsed(), memory("VmRSS:") >> 10);
    let (checkpoints, bytes) = (debugger.history().n_checkpoints(), debugger.history().checkpoint_bytes());
    println!("{checkpoints} checkpoints, estimated at {} MiB; {n_diverged} differences", bytes >> 20);
    let last = debugger.position().end;
    let mut rng = Rng::new(7);
    let mut durations: Vec<Duration> = Vec::new();
    for _ in 0..n {
        let to = rng.below(last + 1);
        let started = Instant::now();
        debugger.seek(&SeekTo::Position(to));
        let view = debugger.target().scheduler().view();
        durations.push(started.elapsed());
        drop(view);
    }
    durations.sort_unstable();
    let at =
        |percent: usize| durations.get((durations.len() * percent).div_ceil(100).saturating_sub(1)).copied();
    println!(
        "{n} seeks over {last} steps: median {:?}, 95 of 100 {:?}, longest {:?}",
        at(50),
        at(95),
        at(100)
    );
    println!("{} MiB now, {} MiB at most", memory("VmRSS:") >> 10, memory("VmHWM:") >> 10);
    Ok(())
}
