//! The report of `compare`, `recording diff` and the console's comparison.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::iter::once;
use std::sync::Arc;

use schedscope_api::Duration;
use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_recording::comparison::RunResult;

use super::figures::{Figures, Measure, Range};
use super::placements::Placements;
use super::plots;
use crate::document::{Block, Column, Detail, Document, Table, Tone};

/// A run in which nothing changes after this time only schedules the pods that exist at its start.
const SETTLING_TIME: Duration = Duration::from_secs(60);

/// A configuration, a recording or a branch, with its runs.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// What the report calls it.
    pub name: String,
    /// The run with the first seed.
    pub run: Arc<RunResult>,
    /// The figures of that run, and then those with the other seeds.
    figures: Vec<Figures>,
}

impl Candidate {
    /// Creates a candidate from the run with its first seed, and the figures with any others.
    pub fn new(name: impl Into<String>, run: Arc<RunResult>, other_seeds: Vec<Figures>) -> Self {
        let figures = once(Figures::of(&run)).chain(other_seeds).collect();
        Self { name: name.into(), run, figures }
    }

    /// Returns the number of runs.
    pub const fn n_seeds(&self) -> usize {
        self.figures.len()
    }

    /// Returns the values of a measure.
    pub fn range(&self, measure: &Measure) -> Range {
        let values = || self.figures.iter().map(|figures| figures.get(measure));
        let value = values().next().unwrap_or(0);
        Range { value, min: values().fold(value, u64::min), max: values().fold(value, u64::max) }
    }
}

/// A comparison of runs. The first candidate is the one that the others are compared with.
#[derive(Clone, Debug)]
pub struct ComparisonReport {
    /// What is compared.
    pub candidates: Vec<Candidate>,
    /// The title of the column with their names.
    title: &'static str,
}

impl ComparisonReport {
    /// Creates a report. `title` says in capitals what the candidates are, such as `CONFIGURATION`.
    pub const fn new(title: &'static str, candidates: Vec<Candidate>) -> Self {
        Self { candidates, title }
    }

    /// Returns whether the cluster changes over time. Otherwise its averages are those of its end.
    pub fn has_history(&self) -> bool {
        self.candidates.iter().any(|Candidate { run, .. }| {
            let last_change = run.usage.series().filter_map(|series| series.changes().next_back()).max();
            last_change.is_some_and(|at| at.saturating_since(run.start) > SETTLING_TIME)
        })
    }

    /// Returns the measures that any run has.
    pub fn measures(&self) -> BTreeSet<&Measure> {
        self.candidates.iter().flat_map(|it| &it.figures).flat_map(Figures::measures).collect()
    }

    /// Returns the measures that the text shows.
    fn shown_measures(&self) -> Vec<&Measure> {
        let has_history = self.has_history();
        let is_shown = |measure: &&Measure| match measure {
            Measure::Deleted | Measure::NotEvaluated => {
                self.candidates.iter().any(|it| it.range(measure).max > 0)
            }
            Measure::NodeHours | Measure::MeanPending | Measure::MeanAllocation(_) => has_history,
            Measure::Deviation(_) | Measure::LargestFreeCpu => !has_history,
            _ => true,
        };
        self.measures().into_iter().filter(is_shown).collect()
    }

    /// Returns the measures in which a candidate differs from the first by more than the range of the seeds.
    pub fn differences(&self, candidate: &Candidate) -> Vec<&Measure> {
        let Some(first) = self.candidates.first() else { return Vec::new() };

        let mut measures = self.shown_measures();
        // Attempts are what a run costs the scheduler, and no part of its result.
        measures.retain(|measure| {
            **measure != Measure::Attempts
                && candidate.range(measure).differs_from(first.range(measure), measure.tolerance())
        });
        measures
    }

    /// Returns the placements with the first seed.
    pub fn placements(&self) -> Placements<'_> {
        let outcomes: Vec<_> = self.candidates.iter().map(|it| &it.run.outcome).collect();
        Placements::new(self.candidates.iter().map(|it| it.name.as_str()).collect(), &outcomes)
    }

    /// Returns one sentence for each candidate after the first.
    pub fn headlines(&self) -> Vec<String> {
        let Some((first, others)) = self.candidates.split_first() else { return Vec::new() };

        let headline = |other: &Candidate| {
            let describe = |measure: &Measure| {
                let [own, theirs] = [other, first].map(|it| measure.text(it.range(measure).value));
                format!("{measure} ({own}, not {theirs})")
            };
            let list = self.differences(other).into_iter().map(describe).collect::<Vec<_>>().join(", ");
            let [a, b] = [&first.name, &other.name];

            match (first.n_seeds().max(other.n_seeds()), list.is_empty()) {
                (1, true) => format!("The totals of {a} and {b} do not differ."),
                (1, false) => {
                    format!("In one run of each, which chance can decide, {b} differs from {a} in {list}.")
                }
                (n, true) => format!("No difference between {a} and {b} exceeds the range of {n} seeds."),
                (n, false) => format!("Beyond the range of {n} seeds, {b} differs from {a} in {list}."),
            }
        };
        others.iter().map(headline).collect()
    }

    /// Adds the differences that matter, the totals of all runs, and their plots.
    pub fn write_totals(&self, out: &mut Document) {
        for headline in self.headlines() {
            out.answer(headline, Tone::Strong);
        }

        let measures = self.shown_measures();
        let (of_pods, others) = measures.split_at(measures.partition_point(|it| **it < Measure::NodeHours));
        let is_mean = |it: &&Measure| {
            matches!(it, Measure::NodeHours | Measure::MeanPending | Measure::MeanAllocation(_))
        };
        let (means, finals) = others.split_at(others.partition_point(is_mean));

        out.gap();
        out.table(self.table(of_pods));
        self.write_unbound(out);

        if !means.is_empty() {
            out.heading(format!("Over {}, with the mean allocation:", self.durations()));
            out.table(self.table(means));
        }
        out.heading("Allocated at the end:");
        out.table(self.table(finals));

        self.write_plots(means, out);
    }

    /// Plots the resources among `means`, by default only the scarcest, and the Pending pods.
    fn write_plots(&self, means: &[&Measure], out: &mut Document) {
        let runs: Vec<_> = self.candidates.iter().map(|it| (it.name.as_str(), &*it.run)).collect();

        let mut resources = Vec::new();
        for measure in means {
            if let Measure::MeanAllocation(resource) = measure {
                resources.push((self.candidates.iter().map(|it| it.range(measure).value).max(), resource));
            }
        }
        resources.sort_by_key(|(share, _)| Reverse(*share));
        resources.truncate(if out.includes(Detail::Full) { usize::MAX } else { 1 });

        for (_, resource) in &resources {
            out.heading(format!("Allocation of {resource} over time:"));
            out.push(Block::Plot(plots::allocation(&runs, resource)));
        }
        if !means.is_empty()
            && let Some(plot) = plots::pending_pods(&runs)
        {
            out.heading("Pending pods over time:");
            out.push(Block::Plot(plot));
        }
    }

    fn durations(&self) -> String {
        let mut durations: Vec<String> =
            self.candidates.iter().map(|it| human_duration(it.run.duration())).collect();
        durations.dedup();
        durations.join(" and ")
    }

    /// Returns a row for each candidate, and below it the ranges of the measures that its seeds change.
    fn table(&self, measures: &[&Measure]) -> Table {
        let mut rows = Vec::new();
        for candidate in &self.candidates {
            let values = measures.iter().map(|measure| measure.text(candidate.range(measure).value));
            rows.push(once(candidate.name.clone()).chain(values).collect());

            let range_text = |measure: &&Measure| {
                let Range { min, max, .. } = candidate.range(measure);
                let [min, max] = [min, max].map(|value| measure.text(value));
                if min == max { String::new() } else { format!("{}-{max}", min.trim_end_matches('%')) }
            };
            let ranges: Vec<String> = measures.iter().map(range_text).collect();
            if ranges.iter().any(|range| !range.is_empty()) {
                rows.push([vec![format!("  {} seeds", candidate.n_seeds())], ranges].concat());
            }
        }

        let columns = measures.iter().map(|measure| Column::number(measure.title()));
        Table::new::<Vec<String>>(once(Column::name(self.title)).chain(columns), rows)
    }

    /// Says that the waits are too low, because a pod that is never bound has none.
    fn write_unbound(&self, out: &mut Document) {
        if !self.has_history() {
            return;
        }

        for Candidate { name, run, .. } in &self.candidates {
            let waits = run.outcome.waits();
            let kinds = [(waits.n_pending, "still Pending"), (waits.n_deleted, "deleted while pending")];
            let kinds: Vec<String> = kinds
                .iter()
                .filter(|(n, _)| *n > 0)
                .map(|(n, kind)| format!("{} {kind}", counted(*n, "pod")))
                .collect();

            if !kinds.is_empty() {
                let longest = human_duration(waits.longest_unbound);
                out.paragraph(format!(
                    "The waits of {name} omit {}, after up to {longest}.",
                    kinds.join(" and ")
                ));
            }
        }
    }
}
