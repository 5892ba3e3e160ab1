//! Finds the differences between two releases that cause a changed decision.
//!
//! An experiment applies some of the differences to the current release, and costs one new scheduler. Adjacent
//! releases have about 50 differences. Trying each alone would be slow, and would miss a change that needs two of
//! them together.
//!
//! So the search bisects for the shortest prefix of the differences that reproduces a finding. The last difference
//! of that prefix is needed. If the needed ones do not suffice, the search repeats among the earlier differences,
//! with the needed ones always applied. Findings that need the same experiment share it.
//!
//! # Example
//!
//! Of the differences 0 to 7, a finding needs 2 and 5.
//!
//! | Applied | Appears | Conclusion |
//! |---|---|---|
//! | 0 to 3, then 0 to 5, then 0 to 4 | No, yes, no | 5 is needed |
//! | 5 | No | An earlier one is needed too |
//! | 0, 1 and 5, then 0 to 2 and 5 | No, yes | 2 is needed |
//! | 2 and 5 | Yes | They suffice |
//! | 5, then 2 | No, no | Neither can be left out |
//!
//! # Invariants
//!
//! - Bisection assumes that more differences never hide a finding, which can be false. A set is therefore returned
//!   only after an experiment with exactly that set has reproduced the finding.

use std::collections::{BTreeMap, BTreeSet};

/// Number of findings whose causes are searched first, and then tried on all others.
const N_PROBES: usize = 16;

/// Applies some differences, and returns which of the findings with the given indexes appear.
pub(super) type Experiment<'a, D, E> = &'a mut dyn FnMut(&[D], &[usize]) -> Result<Vec<bool>, E>;

/// Returns a set of `differences` for each finding that was seen to reproduce it, and from which no single one can be
/// removed. The set is empty if none was found.
pub(super) fn attribute<D: Copy, E>(
    differences: &[D],
    n_findings: usize,
    experiment: Experiment<'_, D, E>,
) -> Result<Vec<Vec<D>>, E> {
    let mut searches = vec![Search::new(differences.len()); n_findings];
    let stride = n_findings.div_ceil(N_PROBES).max(1);
    search(differences, &mut searches, stride, experiment)?;

    // Most findings share a few causes, and trying one takes a single experiment.
    let single = |search: &Search| match search.causes.as_slice() {
        [only] => Some(*only),
        _ => None,
    };
    for cause in searches.iter().filter_map(single).collect::<BTreeSet<usize>>() {
        let is_open =
            |at: &usize| searches.get(*at).is_some_and(|search| !matches!(search.stage, Stage::Done));
        let open: Vec<usize> = (0..n_findings).filter(is_open).collect();
        if open.is_empty() {
            break;
        }

        for (finding, appears) in open.iter().zip(experiment(&select(differences, &[cause]), &open)?) {
            if appears && let Some(search) = searches.get_mut(*finding) {
                *search = Search { causes: vec![cause], stage: Stage::Done };
            }
        }
    }

    search(differences, &mut searches, 1, experiment)?;
    Ok(searches.iter().map(|search| select(differences, &search.causes)).collect())
}

/// Completes every `stride`th search.
fn search<D: Copy, E>(
    differences: &[D],
    searches: &mut [Search],
    stride: usize,
    experiment: Experiment<'_, D, E>,
) -> Result<(), E> {
    loop {
        let mut requests: BTreeMap<Vec<usize>, Vec<usize>> = BTreeMap::new();
        for (finding, search) in searches.iter().enumerate().step_by(stride) {
            if let Some(applied) = search.next_experiment() {
                requests.entry(applied).or_default().push(finding);
            }
        }

        if requests.is_empty() {
            return Ok(());
        }
        for (applied, findings) in requests {
            for (finding, appears) in
                findings.iter().zip(experiment(&select(differences, &applied), &findings)?)
            {
                if let Some(search) = searches.get_mut(*finding) {
                    search.advance(appears);
                }
            }
        }
    }
}

fn select<D: Copy>(differences: &[D], indexes: &[usize]) -> Vec<D> {
    indexes.iter().filter_map(|at| differences.get(*at)).copied().collect()
}

/// The search for the causes of one finding.
#[derive(Clone, Debug)]
struct Search {
    /// The indexes of the differences that appear to be needed, in ascending order.
    causes: Vec<usize>,
    stage: Stage,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// Together with the causes, the first `enough` differences reproduce the finding, and the first `too_few` do not.
    Bisect {
        too_few: usize,
        enough: usize,
    },
    /// The causes may suffice. Otherwise one of the first `remaining` differences is needed too.
    Verify {
        remaining: usize,
    },
    /// The causes suffice. That at this position may not be needed, because differences can cancel each other out.
    Prune(usize),
    Done,
}

impl Search {
    fn new(n_differences: usize) -> Self {
        let mut search = Self { causes: Vec::new(), stage: Stage::Done };
        search.bisect(0, n_differences);
        search
    }

    /// Returns the indexes of the differences to apply next.
    fn next_experiment(&self) -> Option<Vec<usize>> {
        let causes = self.causes.iter().copied();
        Some(match self.stage {
            Stage::Bisect { too_few, enough } => (0..too_few.midpoint(enough)).chain(causes).collect(),
            Stage::Verify { .. } => causes.collect(),
            Stage::Prune(omitted) => {
                causes.enumerate().filter(|(at, _)| *at != omitted).map(|(_, it)| it).collect()
            }
            Stage::Done => return None,
        })
    }

    fn advance(&mut self, appears: bool) {
        match (self.stage, appears) {
            (Stage::Bisect { too_few, enough }, true) => self.bisect(too_few, too_few.midpoint(enough)),
            (Stage::Bisect { too_few, enough }, false) => self.bisect(too_few.midpoint(enough), enough),
            (Stage::Verify { .. }, true) => self.prune(0),
            (Stage::Verify { remaining }, false) => self.bisect(0, remaining),
            (Stage::Prune(omitted), true) => {
                self.causes.remove(omitted);
                self.prune(0);
            }
            (Stage::Prune(needed), false) => self.prune(needed + 1),
            (Stage::Done, _) => {}
        }
    }

    fn bisect(&mut self, too_few: usize, enough: usize) {
        self.stage = match enough - too_few {
            0 => {
                self.causes.clear();
                Stage::Done
            }
            1 => {
                self.causes.insert(0, too_few);
                Stage::Verify { remaining: too_few }
            }
            _ => Stage::Bisect { too_few, enough },
        };
    }

    fn prune(&mut self, next: usize) {
        let has_choice = self.causes.len() > 1 && next < self.causes.len();
        self.stage = if has_choice { Stage::Prune(next) } else { Stage::Done };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Rule = fn(&[u8]) -> bool;

    /// Returns the causes of each finding among the differences 0 to 49, and the number of evaluated findings.
    fn causes(rules: &[Rule]) -> (Vec<Vec<u8>>, usize) {
        let mut n_evaluations = 0;
        let mut experiment = |applied: &[u8], findings: &[usize]| -> Result<Vec<bool>, ()> {
            n_evaluations += findings.len();
            Ok(findings.iter().map(|finding| rules[*finding](applied)).collect())
        };
        let found = attribute(&(0..50).collect::<Vec<u8>>(), rules.len(), &mut experiment).unwrap();
        (found, n_evaluations)
    }

    #[test]
    fn single_causes_and_combinations_are_found() {
        let rules: [Rule; 5] = [
            |on| on.contains(&0),
            |on| on.contains(&49),
            |on| on.contains(&7) && on.contains(&31),
            |on| on.contains(&3) && (!on.contains(&10) || on.contains(&40)),
            |_| false,
        ];
        assert_eq!(causes(&rules).0, [vec![0], vec![49], vec![7, 31], vec![3], vec![]]);
    }

    #[test]
    fn a_common_cause_is_not_searched_for_each_finding() {
        let mut rules: [Rule; 1000] = [|on| on.contains(&20); 1000];
        rules[1] = |on| on.contains(&5);
        let (found, n_evaluations) = causes(&rules);
        assert_eq!((&found[..3], &found[999]), (&[vec![20], vec![5], vec![20]][..], &vec![20]));
        assert!(n_evaluations < 1200, "{n_evaluations}");
    }
}
