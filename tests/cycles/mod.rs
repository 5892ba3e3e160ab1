//! Checks what the console and its exports say about each scheduling attempt against what the attempt did.
//!
//! The inputs are recordings of the conformance scripts and of [`generated`] runs, which are replayed phase by phase.
//! The truth comes from the plugin calls, the effects and the queues ([`facts`]), and never from a trace:
//!
//! 1. A failed attempt has exactly one failing phase, which is not green, and no later phase is done.
//! 2. `allowed`, `nominated to N`, `on N` and `bound` imply the signal, the patch, the cache entry and the Binding.
//! 3. `will be retried` holds exactly if the pod is queued.
//! 4. Success implies a successful call, `next` implies that there was no call, and a blocked call is running.
//! 5. The tree, the matrix and the Markdown report give each plugin the code that it returned.
//! 6. Each Scheduled and FailedScheduling Event appears once in plain mode and in the report.
//! 7. Between cycles, each lane of the timeline ends where its pod is.
//! 8. Stepping back reproduces the panes, including the log ([`sessions`]).
//!
//! `CYCLES=1000:1499 cargo test --test integration cycles::many -- --ignored --nocapture` runs other seeds, and prints
//! the pairs of phase and result that occurred.

#![allow(clippy::print_stdout, reason = "a long run prints what it has covered")]

mod facts;
mod findings;
mod generated;
mod replay;
mod reports;
mod rows;
mod sessions;

use crate::conformance::runs;
use crate::support::sweep::Sweep;
use findings::Findings;

fn judge_seeds(seeds: impl Iterator<Item = u64>, findings: &mut Findings) {
    for seed in seeds {
        replay::judge(&format!("seed {seed}"), &generated::recording(seed), findings);
        sessions::judge(seed, findings);
    }
}

fn judge_scripts(sweep: Sweep, findings: &mut Findings) {
    for (name, files) in sweep.select(&runs::stored_scripts()) {
        if let Some(recording) = runs::record(name, files) {
            replay::judge(name, &recording, findings);
        }
    }
}

#[test]
fn panes_and_exports_say_what_happened_in_a_few_runs() {
    let mut findings = Findings::default();
    judge_seeds(0..4, &mut findings);
    judge_scripts(Sweep { one_in: 40 }, &mut findings);
    findings.assert_no_violation();
}

#[test]
#[ignore = "slow"]
fn panes_and_exports_say_what_happened_in_the_conformance_scripts() {
    let mut findings = Findings::default();
    judge_scripts(Sweep::one_in(3), &mut findings);
    findings.assert_no_violation();
}

#[test]
#[ignore = "slow"]
#[expect(clippy::disallowed_methods, reason = "the environment chooses the seeds")]
fn many_generated_runs_reach_every_result_of_every_phase_and_show_it_truly() {
    let range = std::env::var("CYCLES").unwrap_or_else(|_| "0:59".to_owned());
    let (first, last) = range.split_once(':').expect("CYCLES=FIRST:LAST");

    let mut findings = Findings::default();
    judge_seeds(first.parse().unwrap()..=last.parse().unwrap(), &mut findings);

    println!("{}", findings.coverage());
    findings.assert_no_violation();
    findings.assert_every_pair_occurred();
}
