//! The rules for the controllers of pods.

use super::cursor::Cursor;
use super::report::Report;
use super::rule::Check::{self, Labels, OneOf, With};
use super::rule::{
    DNS_LABEL, NOT_NEGATIVE, Rule, Table, always, count_or_percent, nullable, optional, percent, required,
    share, whole,
};
use crate::Selector;
use crate::cron::Schedule;

const HISTORY_LIMIT: Rule = count("revisionHistoryLimit");
const MIN_READY: Rule = count("minReadySeconds");
const REPLICAS: Rule = count("replicas");
const RETENTION: Check = OneOf(&["Retain", "Delete"]);
const SELECTOR: Rule = whole(&[With(selects_template)]);
const SPEC: &[Rule] = &[always("spec", &[])];
const TEMPLATE: Rule = always("template", &[With(runs_forever)]);

pub(super) const RULES: Table = &[
    ("apps.DaemonSet", SPEC),
    ("apps.DaemonSetSpec", &[SELECTOR, TEMPLATE, MIN_READY, HISTORY_LIMIT]),
    (
        "apps.DaemonSetUpdateStrategy",
        &[optional("type", &[OneOf(&["RollingUpdate", "OnDelete"])]), whole(&[With(daemon_set_update)])],
    ),
    ("apps.Deployment", SPEC),
    (
        "apps.DeploymentSpec",
        &[REPLICAS, SELECTOR, TEMPLATE, MIN_READY, HISTORY_LIMIT, whole(&[With(progress_deadline)])],
    ),
    (
        "apps.DeploymentStrategy",
        &[optional("type", &[OneOf(&["Recreate", "RollingUpdate"])]), whole(&[With(only_if_rolling)])],
    ),
    (
        "apps.RollingUpdateDeployment",
        &[
            nullable("maxSurge", &[With(count_or_percent)]),
            nullable("maxUnavailable", &[With(share)]),
            whole(&[With(can_progress)]),
        ],
    ),
    ("apps.ReplicaSet", SPEC),
    ("apps.ReplicaSetSpec", &[REPLICAS, SELECTOR, TEMPLATE, MIN_READY]),
    ("apps.StatefulSet", SPEC),
    (
        "apps.StatefulSetSpec",
        &[
            REPLICAS,
            SELECTOR,
            TEMPLATE,
            MIN_READY,
            optional("volumeClaimTemplates", &[With(claim_names)]),
            optional("podManagementPolicy", &[OneOf(&["OrderedReady", "Parallel"])]),
        ],
    ),
    ("apps.StatefulSetOrdinals", &[count("start")]),
    (
        "apps.StatefulSetPersistentVolumeClaimRetentionPolicy",
        &[optional("whenDeleted", &[RETENTION]), optional("whenScaled", &[RETENTION])],
    ),
    (
        "apps.StatefulSetUpdateStrategy",
        &[
            optional("type", &[OneOf(&["RollingUpdate", "OnDelete", "Recreate"])]),
            whole(&[With(only_if_rolling)]),
        ],
    ),
    (
        "apps.RollingUpdateStatefulSetStrategy",
        &[count("partition"), nullable("maxUnavailable", &[With(share)])],
    ),
    ("core.ReplicationController", SPEC),
    (
        "core.ReplicationControllerSpec",
        &[
            REPLICAS,
            MIN_READY,
            optional("selector", &[Labels]),
            TEMPLATE,
            whole(&[With(labels_select_template)]),
        ],
    ),
    (
        "batch.Job",
        &[always("spec", &[With(job_selector)]), whole(&[With(|job, report| short_name(job, 63, report))])],
    ),
    ("batch.JobTemplateSpec", SPEC),
    (
        "batch.JobSpec",
        &[
            count("parallelism"),
            count("completions"),
            count("backoffLimit"),
            count("activeDeadlineSeconds"),
            count("ttlSecondsAfterFinished"),
            nullable("completionMode", &[OneOf(&["NonIndexed", "Indexed"])]),
            nullable("podReplacementPolicy", &[OneOf(&["Failed", "TerminatingOrFailed"])]),
            always("template", &[With(runs_to_completion)]),
            whole(&[With(indexed_completions)]),
        ],
    ),
    (
        "batch.PodFailurePolicyRule",
        &[optional("action", &[OneOf(&["Count", "FailIndex", "FailJob", "Ignore"])])],
    ),
    ("batch.PodFailurePolicyOnExitCodesRequirement", &[optional("operator", &[OneOf(&["In", "NotIn"])])]),
    ("batch.CronJob", &[always("spec", &[]), whole(&[With(|job, report| short_name(job, 52, report))])]),
    (
        "batch.CronJobSpec",
        &[
            required("schedule", &[With(schedule)]),
            nullable("timeZone", &[With(time_zone)]),
            optional("concurrencyPolicy", &[OneOf(&["Allow", "Forbid", "Replace"])]),
            count("startingDeadlineSeconds"),
            count("successfulJobsHistoryLimit"),
            count("failedJobsHistoryLimit"),
            always("jobTemplate", &[]),
        ],
    ),
];

const fn count(field: &'static str) -> Rule {
    optional(field, &[NOT_NEGATIVE])
}

fn selects_template(spec: Cursor<'_>, report: &mut Report) {
    let field = spec.get("selector");
    if !field.exists() {
        return report.required(field, "");
    }

    // The rules of its type report an invalid selector.
    match Selector::from_label_selector(field.decode().as_ref()) {
        Ok(selector) if selector.is_empty() => {
            report.invalid(
                field,
                format_args!("empty selector is invalid for {}", report.kind().to_lowercase()),
            );
        }
        Ok(selector) => matches_template(&selector, spec, report),
        Err(_) => {}
    }
}

fn labels_select_template(spec: Cursor<'_>, report: &mut Report) {
    matches_template(
        &Selector::from_labels(&spec.get("selector").decode().unwrap_or_default()),
        spec,
        report,
    );
}

fn matches_template(selector: &Selector, spec: Cursor<'_>, report: &mut Report) {
    let labels = spec.at("template.metadata.labels");
    if !selector.matches(&labels.decode().unwrap_or_default()) {
        report.invalid(labels, "`selector` does not match template `labels`");
    }
}

fn job_selector(spec: Cursor<'_>, report: &mut Report) {
    if spec.get("manualSelector").is_set() && !spec.get("selector").exists() {
        report.required(spec.get("selector"), "");
    } else if spec.at("selector.matchLabels").count() > 0 {
        selects_template(spec, report);
    }
}

/// Checks that a workload's name has at most `max` characters, because the name of a Job becomes a label value.
fn short_name(workload: Cursor<'_>, max: usize, report: &mut Report) {
    let name = workload.at("metadata.name");
    if name.text().len() > max && !workload.at("spec.manualSelector").is_set() {
        report.invalid(name, format_args!("must be no more than {max} characters"));
    }
}

fn runs_forever(template: Cursor<'_>, report: &mut Report) {
    let policy = template.at("spec.restartPolicy");
    if matches!(policy.text(), "OnFailure" | "Never") {
        report.unsupported(policy, policy.text(), &["Always"]);
    }

    let deadline = template.at("spec.activeDeadlineSeconds");
    if deadline.exists() {
        report
            .forbidden(deadline, format_args!("activeDeadlineSeconds in {} is not Supported", report.kind()));
    }
}

fn runs_to_completion(template: Cursor<'_>, report: &mut Report) {
    let policy = template.at("spec.restartPolicy");
    if matches!(policy.text(), "" | "Always") {
        report.required(policy, "valid values: \"OnFailure\", \"Never\"");
    }
}

fn indexed_completions(spec: Cursor<'_>, report: &mut Report) {
    if spec.get("completionMode").text() != "Indexed" {
        return;
    }

    // Without either field, both default to 1.
    if !spec.get("completions").exists() && spec.get("parallelism").exists() {
        report.required(spec.get("completions"), "when completion mode is Indexed");
    }
    if spec.get("parallelism").integer() > 100_000 {
        report.invalid(
            spec.get("parallelism"),
            "must be less than or equal to 100000 when completion mode is Indexed",
        );
    }
}

fn schedule(schedule: Cursor<'_>, report: &mut Report) {
    if let Err(error) = Schedule::parse(schedule.text()) {
        report.invalid(schedule, error);
    }
}

/// There is no time zone database here, so only the form of the name is checked.
fn time_zone(zone: Cursor<'_>, report: &mut Report) {
    let name = zone.text();
    if !name.starts_with(|c: char| c.is_ascii_uppercase()) || name.contains([' ', ':']) || name == "Local" {
        report.invalid(zone, "unknown time zone");
    }
}

/// The name of a claim template becomes that of a volume.
fn claim_names(templates: Cursor<'_>, report: &mut Report) {
    for template in templates.items() {
        required("name", &[DNS_LABEL]).apply(template.get("metadata"), report);
    }
}

fn progress_deadline(spec: Cursor<'_>, report: &mut Report) {
    let deadline = spec.get("progressDeadlineSeconds");
    let seconds = if deadline.exists() { deadline.integer() } else { 600 };
    if seconds <= spec.get("minReadySeconds").integer() {
        report.invalid(deadline, "must be greater than minReadySeconds");
    }
}

fn only_if_rolling(strategy: Cursor<'_>, report: &mut Report) {
    let type_ = strategy.get("type").text();
    if matches!(type_, "Recreate" | "OnDelete") && strategy.get("rollingUpdate").exists() {
        let detail = format_args!("may not be specified when strategy `type` is '{type_}'");
        report.forbidden(strategy.get("rollingUpdate"), detail);
    }
}

fn is_zero(value: Cursor<'_>) -> bool {
    value.exists() && (!value.is_set() || percent(value) == Some(0))
}

fn can_progress(update: Cursor<'_>, report: &mut Report) {
    if is_zero(update.get("maxSurge")) && is_zero(update.get("maxUnavailable")) {
        report.invalid(update.get("maxUnavailable"), "may not be 0 when `maxSurge` is 0");
    }
}

/// A DaemonSet either surges or, by default, makes pods unavailable.
fn daemon_set_update(strategy: Cursor<'_>, report: &mut Report) {
    if strategy.get("type").text() == "OnDelete" {
        return;
    }

    let surge = strategy.at("rollingUpdate.maxSurge");
    let unavailable = strategy.at("rollingUpdate.maxUnavailable");
    share(surge, report);
    share(unavailable, report);

    match (surge.exists() && !is_zero(surge), !is_zero(unavailable)) {
        (true, true) => report.invalid(surge, "may not be set when maxUnavailable is non-zero"),
        (false, false) => report.required(unavailable, "cannot be 0 when maxSurge is 0"),
        _ => {}
    }
}
