//! Tests of seeking, branching, checkpoint thinning and trimming.

use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence;

use super::*;

/// A test machine that accumulates its operations. Operation 0 also adds an external input.
#[derive(Clone, Debug, PartialEq, Default)]
struct Sum {
    total: u64,
    n_calls: u64,
}

impl Machine for Sum {
    type Op = u64;
    type External = Option<u64>;
    type Summary = u64;
    type Output = u64;

    fn apply(&mut self, op: &u64, external: Option<&Option<u64>>) -> Applied<Self> {
        let mut response = None;
        if *op == 0 {
            // The external input differs on every call.
            response = external.copied().flatten().or(Some(1000 + self.n_calls * 7));
            self.n_calls += u64::from(external.is_none());
        }
        self.total = self.total.wrapping_mul(31) + op + response.unwrap_or(0);
        Applied { external: response, summary: self.total, output: self.total }
    }

    fn estimated_bytes(&self) -> usize {
        100
    }
}

fn history(limits: HistoryLimits) -> History<Sum> {
    History::new(Sum::default(), limits)
}

fn history_of(ops: &[u64]) -> History<Sum> {
    let mut history = history(HistoryLimits::default());
    ops.iter().for_each(|op| _ = history.apply(*op));
    history
}

fn apply_with_checkpoint(history: &mut History<Sum>, op: u64) {
    history.cost = CHECKPOINT_COST_MIN;
    history.copy_cost = Duration::ZERO;
    history.apply(op);
}

/// A machine whose operations each add the part with that address, or remove it if it is there.
#[derive(Clone, Debug, Default)]
struct Parts(Vec<usize>);

impl Machine for Parts {
    type Op = usize;
    type External = ();
    type Summary = ();
    type Output = ();

    fn apply(&mut self, op: &usize, _: Option<&()>) -> Applied<Self> {
        match self.0.iter().position(|address| address == op) {
            Some(at) => _ = self.0.remove(at),
            None => self.0.push(*op),
        }
        Applied { external: (), summary: (), output: () }
    }

    fn estimated_bytes(&self) -> usize {
        1
    }

    fn shared_parts(&self) -> Vec<SharedPart> {
        self.0.iter().map(|&address| SharedPart { address, bytes: 100 }).collect()
    }
}

fn history_of_parts(checkpoint_bytes_max: usize, ops: impl IntoIterator<Item = usize>) -> History<Parts> {
    let mut history =
        History::new(Parts::default(), HistoryLimits { checkpoint_bytes_max, ..HistoryLimits::default() });
    for op in ops {
        history.cost = CHECKPOINT_COST_MIN;
        history.copy_cost = Duration::ZERO;
        history.apply(op);
    }
    history
}

#[test]
fn a_part_that_several_checkpoints_share_counts_once() {
    let history = history_of_parts(1_000, 1..=5);
    assert_eq!((history.n_checkpoints(), history.checkpoint_bytes()), (6, 506));
}

#[test]
fn parts_that_only_old_checkpoints_hold_stay_within_the_limit() {
    let history = history_of_parts(350, (1..=20).flat_map(|address| [address, address]));
    let held = history.checkpoints.values().flat_map(|checkpoint| &checkpoint.machine.0).count();
    assert!(held <= 3, "{held}");
    assert_eq!(history.checkpoint_bytes(), history.n_checkpoints() + 100 * held);
}

#[test]
fn repeating_the_stored_operation_stays_on_the_branch() {
    let mut history = history_of(&[1, 2, 3]);
    assert!(history.seek(1));
    history.apply(2);
    assert_eq!((history.position(), history.end(), history.branches().count()), (2, 3, 1));
}

#[test]
fn different_operation_starts_a_branch_and_keeps_the_original() {
    let mut history = history_of(&[1, 2, 3]);
    let old = history.machine().clone();
    history.seek(1);
    history.apply(9);
    assert_eq!(history.branch(), BranchId(1));
    assert_eq!((history.position(), history.end()), (2, 2));
    assert!(history.seek_in(BranchId(0), 3));
    assert_eq!(*history.machine(), old);
    assert!(history.seek_in(BranchId(1), 2));
    assert_eq!(history.entry(0).map(|entry| entry.op), Some(1));
    assert_eq!(history.entry(1).map(|entry| entry.op), Some(9));
}

#[test]
fn seek_replays_stored_external_input() {
    let mut history = history_of(&[0, 0]);
    let after = history.machine().total;
    history.seek(0);
    history.seek(2);
    assert_eq!(history.machine().total, after);
}

#[test]
fn seek_to_an_unknown_position_fails() {
    let mut history = history_of(&[1]);
    assert!(!history.seek(2));
    assert!(!history.seek_in(BranchId(4), 0));
    assert_eq!(history.position(), 1);
}

#[test]
fn oldest_operations_are_trimmed_up_to_a_checkpoint() {
    let mut history =
        history(HistoryLimits { checkpoints_max: 8, entries_max: 100, ..HistoryLimits::default() });
    for op in 0..250 {
        apply_with_checkpoint(&mut history, op + 1);
    }
    assert!(history.end() - history.start() <= 100, "{}..{}", history.start(), history.end());
    assert!(history.seek(history.start()));
    assert!(!history.seek(0));
}

#[test]
fn history_with_early_branches_stays_bounded() {
    let mut history =
        history(HistoryLimits { checkpoints_max: 8, entries_max: 100, ..HistoryLimits::default() });
    for op in 0..400_u64 {
        apply_with_checkpoint(&mut history, op + 1);
        if op % 50 == 20 {
            // Repeatedly branch near the start.
            let early = history.start() + 3;
            assert!(history.seek(early));
            history.apply(1_000_000 + op);
        }
    }
    let total: usize = history.branches.iter().map(|branch| branch.entries.len()).sum();
    assert!(total <= 200, "{total}");
    let (start, end) = (history.start(), history.end());
    for position in [end, start, (start + end) / 2, start + 1] {
        assert!(history.seek(position), "{position} of {start}..{end}");
        if position > start {
            let entry = history.entry(position - 1).expect("an entry");
            assert_eq!(history.machine().total, entry.summary);
        }
    }
}

#[test]
fn inactive_branches_are_discarded_above_the_limit() {
    let mut history = history_of(&[1]);
    for op in 0..1_000_u64 {
        history.seek(1);
        history.apply(op + 2);
    }
    assert!(history.branches().count() <= BRANCHES_MAX + 1);
    assert!(!history.seek_in(BranchId(5), 2), "the branch is discarded");
    assert!(history.seek_in(BranchId(999), 2));
}

#[test]
fn checkpoints_stay_within_the_byte_limit() {
    let limits = HistoryLimits { checkpoint_bytes_max: 1_000, ..HistoryLimits::default() };
    let mut history = history(limits);
    for op in 0..500 {
        apply_with_checkpoint(&mut history, op + 1);
    }
    assert_eq!((history.n_checkpoints(), history.checkpoint_bytes()), (10, 1_000));
}

#[test]
fn recorded_branch_is_replayed_and_never_modified() {
    let entry = |op| StoredOperation { op, external: None, summary: 0 };
    let mut history = history(HistoryLimits::default());
    history.add_recorded_branch(None, [1, 2, 3].map(entry));
    assert!(history.seek(3));
    let at_end = history.machine().total;
    assert_eq!(history.entry(2).map(|entry| entry.summary), Some(at_end), "the seek updates the summary");
    history.apply(9);
    assert_eq!((history.branch(), history.position()), (BranchId(1), 4));
    assert!(history.seek_in(BranchId(0), 3));
    assert_eq!((history.end(), history.machine().total), (3, at_end));
    history.truncate(BranchId(0), 2);
    assert!(!history.seek(3));
}

#[test]
fn checkpoints_are_bounded_and_densest_near_the_current_position() {
    let mut history = history(HistoryLimits { checkpoints_max: 16, ..HistoryLimits::default() });
    for op in 0..5_000 {
        apply_with_checkpoint(&mut history, op + 1);
    }
    assert!(history.n_checkpoints() <= 16);
    let positions: Vec<usize> = history.checkpoints.keys().map(|(_, at)| *at).collect();
    let gaps: Vec<usize> = positions.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(gaps.first() > gaps.last(), "{positions:?}");
    assert_eq!(positions.first(), Some(&0));
}

proptest! {
    #![proptest_config(ProptestConfig {
        failure_persistence: Some(Box::new(FileFailurePersistence::Direct("../../tests/proptest-regressions/history.txt"))),
        ..ProptestConfig::default()
    })]

    #[test]
    fn seek_reproduces_every_position(
        ops in proptest::collection::vec(0_u64..5, 1..60),
        jumps in proptest::collection::vec((0_usize..60, 0_u64..5), 0..20),
    ) {
        let mut history = history(HistoryLimits { checkpoints_max: 4, entries_max: 1000, ..HistoryLimits::default() });
        for op in ops {
            apply_with_checkpoint(&mut history, op);
        }
        for (position, op) in jumps {
            if history.seek(position) && position > 0 {
                let entry = history.entry(position - 1).expect("an entry");
                prop_assert_eq!(history.machine().total, entry.summary);
                history.apply(op);
                let last = history.entry(history.position() - 1).expect("an entry");
                prop_assert_eq!(history.machine().total, last.summary);
            }
        }
        let branches: Vec<_> = history.branches().collect();
        for (branch, _, end) in branches {
            for position in (1..=end).rev() {
                prop_assert!(history.seek_in(branch, position));
                let entry = history.entry(position - 1).expect("an entry");
                prop_assert_eq!(history.machine().total, entry.summary);
            }
        }
    }
}

fn entry(op: u64) -> StoredOperation<Sum> {
    let mut machine = Sum::default();
    let applied = machine.apply(&op, None);
    StoredOperation { op, external: applied.external, summary: applied.summary }
}

#[test]
fn trimming_a_growing_branch_keeps_its_forks() {
    let mut history = history(HistoryLimits::default());
    let live = history.add_recorded_branch(None, []);
    for op in 1..=100 {
        history.append(live, entry(op));
    }
    assert_eq!((history.position(), history.end()), (0, 100), "appending does not change the position");
    assert!(history.seek(10));
    let at_ten = history.machine().total;
    history.apply(7_777);
    let fork = history.branch();
    let forked = history.machine().total;
    assert!(history.seek_in(live, 20));
    assert!(history.trim_before(live, 50), "position 20 is trimmed, so the cursor moves to 50");
    assert_eq!((history.start(), history.position(), history.end()), (50, 50, 100));
    let at_fifty = history.machine().total;
    assert!(!history.seek_in(live, 49));
    assert!(history.seek_in(fork, 11));
    assert_eq!((history.machine().total, history.start()), (forked, 10));
    assert!(history.seek(10));
    assert_eq!(history.machine().total, at_ten);
    assert!(history.seek_in(live, 100) && history.seek_in(live, 50));
    assert_eq!(history.machine().total, at_fifty, "retained positions are unchanged");
    history.append(live, entry(101));
    assert_eq!(history.end_of(live), 101);
}

#[test]
fn repeatedly_trimmed_growing_branch_stays_bounded() {
    let limits = HistoryLimits { checkpoints_max: 8, ..HistoryLimits::default() };
    let mut history = history(limits);
    let live = history.add_recorded_branch(None, []);
    for op in 0..2_000 {
        history.append(live, entry(op % 5 + 1));
        if history.end_of(live) - history.first_of(live) > 100 {
            let first = history.first_of(live);
            history.trim_before(live, first + 10);
        }
    }
    assert!(history.end_of(live) - history.first_of(live) <= 101);
    assert!(history.n_checkpoints() <= 9, "{}", history.n_checkpoints());
}
