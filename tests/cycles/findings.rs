//! The violations that were found, and the pairs of phase and result that were seen.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_scheduler::framework::Code;
use schedscope_scheduler::trace::Phase;
use schedscope_tui::panes::cycle::rows::RowResult;

#[derive(Default)]
pub struct Findings {
    /// The first text for each property and subject, such as an attempt of a run.
    violations: BTreeMap<(u8, String), String>,
    pairs: BTreeMap<(Phase, RowResult), usize>,
    pub n_attempts: usize,
}

impl Findings {
    pub fn violation(&mut self, property: u8, subject: &str, text: String) {
        self.violations.entry((property, subject.to_owned())).or_insert(text);
    }

    pub fn saw(&mut self, phase: Phase, result: RowResult) {
        *self.pairs.entry((phase, result)).or_default() += 1;
    }

    pub fn assert_no_violation(&self) {
        assert!(self.n_attempts > 0, "no attempt was judged");

        let mut report = String::new();
        for property in 1..=8 {
            let all: Vec<_> = self.violations.iter().filter(|((it, _), _)| *it == property).collect();
            report += &format!("property {property}: {} violations\n", all.len());

            // Texts that differ only in numbers are most likely one fault.
            let mut kinds = BTreeSet::new();
            let kind =
                |text: &str| text.chars().filter(char::is_ascii_alphabetic).take(40).collect::<String>();
            for ((_, subject), text) in all.into_iter().filter(|(_, text)| kinds.insert(kind(text))).take(8) {
                report += &format!("  {subject}: {text}\n");
            }
        }
        assert!(self.violations.is_empty(), "in {} attempts:\n{report}", self.n_attempts);
    }

    /// Returns a line for each phase, with the number of times that it was shown with each result.
    pub fn coverage(&self) -> String {
        let line = |phase: Phase| {
            let pairs = self.pairs.iter().filter(|((it, _), _)| *it == phase);
            let results: Vec<String> = pairs.map(|((_, result), n)| format!("{result:?} {n}")).collect();
            format!("{phase}: {}", results.join(", "))
        };
        format!("{} attempts\n{}", self.n_attempts, Phase::ALL.map(line).join("\n"))
    }

    pub fn assert_every_pair_occurred(&self) {
        let pairs =
            Phase::ALL.into_iter().flat_map(|phase| reachable(phase).into_iter().map(move |it| (phase, it)));
        let missing: Vec<_> = pairs.filter(|pair| !self.pairs.contains_key(pair)).collect();
        assert_eq!(missing, [], "these pairs never occurred");
    }
}

/// Returns the results that the Scheduling Framework allows for a phase, and in which the pane can show it.
fn reachable(phase: Phase) -> Vec<RowResult> {
    use Code::{Error, Pending, Skip, Success, Unschedulable, UnschedulableAndUnresolvable, Wait};
    use RowResult::{Bypassed, Interrupted, Next, NotReached, Running};
    const ANY: &[Code] = &[Success, Error, Unschedulable, UnschedulableAndUnresolvable, Pending];

    let (codes, others): (&[Code], &[RowResult]) = match phase {
        Phase::Pop => (&[Success, Skip], &[]),
        Phase::PreFilter => {
            (&[Success, Error, Unschedulable, UnschedulableAndUnresolvable], &[Next, Interrupted])
        }
        Phase::Filter => {
            (&[Success, Error, Unschedulable], &[NotReached, Next, Bypassed, Running, Interrupted])
        }
        Phase::PostFilter => {
            (&[Success, Error, Unschedulable, UnschedulableAndUnresolvable], &[Next, Running, Interrupted])
        }
        Phase::PreScore => (&[Success, Error], &[NotReached, Next, Bypassed]),
        Phase::Score => (&[Success, Error], &[NotReached, Next, Bypassed, Running]),
        Phase::Select | Phase::Assume => (&[Success], &[NotReached, Next, Interrupted]),
        Phase::Reserve => (ANY, &[NotReached, Next, Interrupted]),
        Phase::Permit => (
            &[Success, Error, Unschedulable, UnschedulableAndUnresolvable, Pending, Wait],
            &[NotReached, Next],
        ),
        Phase::WaitOnPermit => (&[Success, Error, Unschedulable], &[Running]),
        Phase::PreBind | Phase::Bind => (ANY, &[NotReached, Next, Running]),
        Phase::PostBind => (&[Success], &[NotReached, Next]),
    };
    codes.iter().map(|code| RowResult::Ended(*code)).chain(others.iter().copied()).collect()
}
