//! The warnings of one answer, and the builder that merges warnings into them.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::inventory::{Approximation, InputPart, Inventory};
use schedscope_api::{Kind, NamespacedName, SelectedVersion, Str};

use super::assumption::Assumption;
use super::unread::{Unread, UnreadKind, UnreadReason, Unwatched};
use super::warning::{GapEffect, Severity, Warning, WarningSubject};
use crate::cluster::gaps::GapEvidence;
use crate::cluster::recorded::{ComparedVerdict, VerdictAgreement};
use crate::limits::{Bearing, Limit};

/// The warnings of an answer or a cluster, and the cluster's verdicts that belong beside the answer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Warnings {
    warnings: Vec<Warning>,
    verdicts: Vec<ComparedVerdict>,
    assumptions: BTreeSet<Assumption>,
}

impl Warnings {
    /// Returns the warnings: disagreements first, then the most severe.
    pub fn iter(&self) -> impl Iterator<Item = &Warning> {
        self.warnings.iter()
    }

    /// Returns those that can change the answer.
    pub fn relevant(&self) -> impl Iterator<Item = &Warning> {
        self.iter().filter(|warning| warning.severity != Severity::Detail)
    }

    /// Whether there is neither a warning nor a note.
    pub const fn is_empty(&self) -> bool {
        self.warnings.is_empty()
    }

    /// Returns the cluster's verdicts for the pods of the answer.
    pub fn verdicts(&self) -> &[ComparedVerdict] {
        &self.verdicts
    }

    /// Returns the warnings without the cluster's verdicts that `report` quotes and that were not compared.
    #[must_use]
    pub fn without_quoted(&self, report: &str) -> Self {
        let mut rest = self.clone();
        rest.verdicts.retain(|verdict| {
            let message = verdict.recorded.message.trim_end_matches('.');
            verdict.agreement != VerdictAgreement::NotCompared
                || message.is_empty()
                || !report.contains(message)
        });
        rest
    }

    /// Returns the warnings without that about an unsupported version, for a report for which no scheduler has run.
    #[must_use]
    pub fn without_version(&self) -> Self {
        let mut rest = self.clone();
        rest.warnings.retain(|warning| !matches!(warning.subject, WarningSubject::UnsupportedVersion(_)));
        rest
    }

    /// Returns what the simulation took for granted, whether or not there is evidence against it.
    pub(super) fn assumptions(&self) -> impl Iterator<Item = &Assumption> {
        self.assumptions.iter()
    }

    /// Whether the verdict of the answer depends on something that is missing or not simulated.
    pub fn is_inconclusive(&self) -> bool {
        self.inconclusive().next().is_some()
    }

    /// Returns the warnings that make the answer inconclusive.
    pub(crate) fn inconclusive(&self) -> impl Iterator<Item = &Warning> {
        self.iter().filter(|warning| warning.severity == Severity::Inconclusive)
    }

    /// Whether the answer would be inconclusive even if its source had read every kind, and webhooks admitted any pod.
    pub(crate) fn has_contrary_evidence(&self) -> bool {
        self.iter().any(|it| {
            let is_unread = matches!(
                it.subject,
                WarningSubject::Unread(_)
                    | WarningSubject::Limit(Limit::InferredContainer(..) | Limit::AdmissionWebhook(..))
            );
            it.severity == Severity::Inconclusive && !is_unread
        })
    }

    /// Returns the summaries of the most severe warnings on one line, or `None` if there are only notes.
    pub fn headline(&self) -> Option<String> {
        let worst = if self.is_inconclusive() { Severity::Inconclusive } else { Severity::Warning };
        let mut summaries: Vec<String> =
            self.iter().filter(|warning| warning.severity == worst).map(Warning::summary).collect();
        summaries.dedup();
        (!summaries.is_empty()).then(|| summaries.join(", "))
    }

    /// Declares whether the input is an observed recording, which has other remedies than a dump.
    #[must_use]
    pub fn with_observed_input(mut self, is_observed: bool) -> Self {
        for warning in &mut self.warnings {
            warning.is_observed = is_observed;
        }
        self
    }

    /// Adds the warnings of another answer about the same input, unless they are present.
    pub fn merge(&mut self, other: Self) {
        for warning in other.warnings {
            if !self
                .warnings
                .iter()
                .any(|it| it.subject == warning.subject && it.severity <= warning.severity)
            {
                self.warnings.retain(|it| it.subject != warning.subject);
                self.warnings.push(warning);
            }
        }
        sort(&mut self.warnings);
        self.verdicts.extend(other.verdicts);
        self.verdicts.sort_by(|a, b| a.pod.cmp(&b.pod));
        self.verdicts.dedup();
        self.assumptions.extend(other.assumptions);
    }

    /// Makes a pass inconclusive if one of these limits can overturn it. No other case is simulated.
    pub(crate) fn add_limits(&mut self, limits: impl IntoIterator<Item = Limit>, inventory: &Inventory) {
        let mut builder = WarningsBuilder::default();
        for limit in
            limits.into_iter().filter(|it| matches!(it.row().bearing, Bearing::Worse | Bearing::Both))
        {
            // Every answer has a warning about an omission, which only becomes more severe.
            let subject = match limit {
                Limit::OmittedPlugin(_) => WarningSubject::OmittedPlugins(inventory.omitted_plugins.clone()),
                Limit::OmittedExtender(_) => {
                    WarningSubject::OmittedExtenders(inventory.omitted_extenders.clone())
                }
                Limit::UnreadConfiguration(unread) => WarningSubject::UnreadConfiguration(unread),
                Limit::SkippedFile(_) => WarningSubject::UnreadableFiles(unreadable_files(inventory)),
                other => WarningSubject::Limit(other),
            };
            builder.add_general(Severity::Inconclusive, subject);
        }
        self.merge(builder.finish());
    }

    /// Declares that the verdict does not depend on any of the warnings.
    pub(crate) fn set_conclusive(&mut self) {
        self.set_conclusive_except(|_| false);
    }

    /// Declares that the verdict depends on no warnings but those that `matters` selects.
    pub(super) fn set_conclusive_except(&mut self, matters: fn(&WarningSubject) -> bool) {
        for warning in self.warnings.iter_mut().filter(|it| !matters(&it.subject)) {
            warning.severity = warning.subject.when_certain(warning.severity);
        }
        sort(&mut self.warnings);
    }

    /// Replaces the names of the affected pods, such as those that only the simulation has.
    pub(crate) fn rename_pods(&mut self, name_of: impl Fn(&NamespacedName) -> NamespacedName) {
        for warning in &mut self.warnings {
            warning.pods = warning.pods.iter().map(&name_of).collect::<BTreeSet<_>>().into_iter().collect();
        }
    }
}

fn unreadable_files(inventory: &Inventory) -> Vec<String> {
    let unreadable = inventory.skipped_objects.iter().filter(|object| object.kind.is_empty());
    Vec::from_iter(BTreeSet::from_iter(unreadable.map(|object| object.file.clone())))
}

fn sort(warnings: &mut [Warning]) {
    warnings.sort();
    warnings.sort_by_key(|warning| !matches!(warning.subject, WarningSubject::Disagreement(..)));
}

/// One occurrence of a [`WarningSubject`].
#[derive(Debug)]
struct Occurrence {
    severity: Severity,
    effect: GapEffect,
    /// The affected pod, or `None` for the answer as a whole.
    pod: Option<NamespacedName>,
}

/// Collects warnings and merges those with the same subject.
#[derive(Debug, Default)]
pub(super) struct WarningsBuilder {
    found: BTreeMap<WarningSubject, Vec<Occurrence>>,
    pub verdicts: Vec<ComparedVerdict>,
    pub assumptions: BTreeSet<Assumption>,
}

impl WarningsBuilder {
    /// Adds a warning about a pod, or about the answer as a whole.
    pub fn add(
        &mut self,
        severity: Severity,
        subject: WarningSubject,
        effect: GapEffect,
        pod: Option<NamespacedName>,
    ) {
        self.found.entry(subject).or_default().push(Occurrence { severity, effect, pod });
    }

    /// Adds a warning about the answer as a whole.
    pub(crate) fn add_general(&mut self, severity: Severity, subject: WarningSubject) {
        self.add(severity, subject, GapEffect::MayDiffer, None);
    }

    /// Adds the warnings that affect every answer.
    pub(crate) fn add_omissions(&mut self, inventory: &Inventory) {
        if let Some(outage) = inventory.outage {
            self.add_general(Severity::Inconclusive, WarningSubject::Outage(outage));
        }

        for ignored in &inventory.ignored {
            let severity = match ignored.part {
                InputPart::InitialList | InputPart::Step | InputPart::RunTimes { is_decisive: true } => {
                    Severity::Inconclusive
                }
                InputPart::RunTimes { is_decisive: false } => Severity::Warning,
                // A cluster would ignore the same, and the state at which a recording breaks off did exist.
                InputPart::RecordingEnd | InputPart::Setting | InputPart::Manifest => Severity::Warning,
            };
            self.add_general(severity, WarningSubject::Ignored(ignored.clone()));
        }

        self.add_unsupported(Severity::Warning, inventory.version);
        for setting in &inventory.unused_settings {
            self.add_general(Severity::Warning, WarningSubject::UnusedSetting(setting.clone()));
        }

        if !inventory.untrusted_schedulers.is_empty() {
            let objects = inventory.untrusted_schedulers.iter().cloned().collect();
            self.add_general(Severity::Note, WarningSubject::UntrustedSchedulers(objects));
        }

        let files = unreadable_files(inventory);
        if !files.is_empty() {
            self.add_general(Severity::Warning, WarningSubject::UnreadableFiles(files));
        }
        if let Some(unread) = &inventory.omissions.unread_configuration {
            self.add_general(Severity::Warning, WarningSubject::UnreadConfiguration(unread.clone()));
        }

        self.add_unapplied(Severity::Warning, inventory);
        if !inventory.omitted_plugins.is_empty() {
            self.add_general(
                Severity::Warning,
                WarningSubject::OmittedPlugins(inventory.omitted_plugins.clone()),
            );
        }
        if !inventory.omitted_extenders.is_empty() {
            self.add_general(
                Severity::Warning,
                WarningSubject::OmittedExtenders(inventory.omitted_extenders.clone()),
            );
        }
    }

    /// Adds the kinds that the verdict depends on and the source has not read, unless a warning already says so.
    pub(super) fn add_unread(&mut self, needed: &BTreeSet<Unwatched>, inventory: &Inventory) {
        let mut by_reason: BTreeMap<UnreadReason, Vec<UnreadKind>> = BTreeMap::new();
        for (reason, unread) in needed.iter().flat_map(|group| group.unread_in(inventory)) {
            let is_same = |subject: &WarningSubject| matches!(subject, WarningSubject::Missing(kind, _) if kind.as_str() == unread.kind);
            self.found.retain(|subject, occurrences| {
                !is_same(subject)
                    || occurrences.iter().any(|occurrence| occurrence.severity == Severity::Inconclusive)
            });
            if !self.found.keys().any(is_same) {
                by_reason.entry(reason).or_default().push(unread);
            }
        }

        for (reason, kinds) in by_reason {
            self.add_general(Severity::Inconclusive, WarningSubject::Unread(Unread { reason, kinds }));
        }
    }

    /// Adds a version for which only the nearest release can be simulated.
    pub(crate) fn add_unsupported(&mut self, severity: Severity, version: Option<SelectedVersion>) {
        if let Some(version) = version.filter(|version| !version.is_supported()) {
            self.add_general(severity, WarningSubject::UnsupportedVersion(version));
        }
    }

    /// Adds the handwritten files whose workloads are not loaded as intended.
    pub(crate) fn add_unapplied(&mut self, severity: Severity, inventory: &Inventory) {
        if !inventory.unapplied_files.is_empty() {
            self.add_general(
                severity,
                WarningSubject::UnappliedFiles(inventory.unapplied_files.iter().cloned().collect()),
            );
        }
    }

    /// Adds a profile that approximates a scheduler. A preset differs from the real profile in scores only.
    pub(crate) fn add_approximation(
        &mut self,
        scheduler: &Str,
        how: &Approximation,
        pod: Option<NamespacedName>,
    ) {
        let severity = match how {
            Approximation::Preset(_) => Severity::Note,
            Approximation::Substitute(_) => Severity::Warning,
        };
        self.add(
            severity,
            WarningSubject::Approximate(scheduler.clone(), how.clone()),
            GapEffect::MayDiffer,
            pod,
        );
    }

    /// Removes the notes about what only may be missing.
    pub(crate) fn remove_suspicions(&mut self) {
        self.found.retain(|subject, occurrences| {
            !matches!(subject, WarningSubject::Missing(..) | WarningSubject::InferredOwners(_))
                || occurrences.iter().any(|occurrence| occurrence.severity < Severity::Note)
        });
    }

    /// Merges the warnings.
    pub fn finish(self) -> Warnings {
        let mut warnings = Vec::new();
        let mut absent: BTreeMap<Severity, (Vec<Kind>, BTreeSet<NamespacedName>)> = BTreeMap::new();
        for (subject, mut occurrences) in self.found {
            let Some(severity) = occurrences.iter().map(|occurrence| occurrence.severity).min() else {
                continue;
            };
            occurrences.retain(|occurrence| occurrence.severity == severity);
            let pods: BTreeSet<NamespacedName> = occurrences.iter().filter_map(|it| it.pod.clone()).collect();

            if let Severity::Note | Severity::Detail = severity
                && let WarningSubject::Missing(kind, GapEvidence::Absent) = &subject
            {
                let (kinds, all_pods) = absent.entry(severity).or_default();
                kinds.push(*kind);
                all_pods.extend(pods);
                continue;
            }

            let effects = occurrences
                .iter()
                .filter(|occurrence| occurrence.pod.is_some())
                .map(|occurrence| occurrence.effect);
            let effect = effects.reduce(|a, b| if a == b { a } else { GapEffect::MayDiffer });
            let effect = effect.unwrap_or(GapEffect::MayDiffer);
            warnings.push(Warning {
                severity,
                subject,
                effect,
                pods: pods.into_iter().collect(),
                is_observed: false,
            });
        }

        for (severity, (kinds, pods)) in absent {
            let subject = WarningSubject::Absent(kinds);
            let pods = pods.into_iter().collect();
            warnings.push(Warning {
                severity,
                subject,
                effect: GapEffect::MayDiffer,
                pods,
                is_observed: false,
            });
        }

        // A note repeats a disagreement or a doubt that has its kind as the reason.
        let others = warnings.iter().filter(|it| {
            matches!(it.subject, WarningSubject::Disagreement(..) | WarningSubject::Assumption(_))
        });
        let named: BTreeSet<String> = others.flat_map(Warning::kinds).map(str::to_owned).collect();
        warnings.retain(|it| {
            !matches!((it.severity, &it.subject), (Severity::Note, WarningSubject::Missing(kind, _)) if named.contains(kind.as_str()))
        });

        sort(&mut warnings);
        Warnings { warnings, verdicts: self.verdicts, assumptions: self.assumptions }
    }
}
