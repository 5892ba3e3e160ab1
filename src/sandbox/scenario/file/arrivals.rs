//! Parses the `arrivals` section of a scenario file.

use schedscope_api::manifest::Source;
use schedscope_api::{Duration, GoDuration};
use schedscope_files::InputBudget;

use super::fields::{Field, Table};
use super::{ExternalSources, manifest, read_file};
use crate::edit::manifest::decode_valid;
use crate::scenario::arrivals::SHARED_KINDS;
use crate::scenario::arrivals::{ArrivalPlan, DEFAULT_DIURNAL_PROFILE, HOURS, Lifetime, PEAK, Process};

/// The valid process names, for error messages.
const PROCESSES: &str = "every, poisson, bursts, diurnal or recording";
const MAX_COPIES: u64 = 10_000;

/// Parses all arrival processes. `lasts` is the scenario's duration.
pub(super) fn read(
    field: &Field<'_>,
    lasts: Option<Duration>,
    sources: ExternalSources<'_>,
) -> Vec<ArrivalPlan> {
    field.list().iter().filter_map(|field| read_plan(field, lasts, sources)).collect()
}

fn read_plan(
    field: &Field<'_>,
    lasts: Option<Duration>,
    sources: ExternalSources<'_>,
) -> Option<ArrivalPlan> {
    let table = field.table()?;
    let duration = |key| table.get(key).and_then(|field| field.duration());
    let name = table.get("name").and_then(|field| field.text());
    let name = name.unwrap_or_else(|| field.path.clone());
    let from = duration("from").unwrap_or_default();
    let until = duration("until").or(lasts);
    let count = table.get("count").and_then(|field| field.number());

    let copies = table.get("copies").and_then(|field| field.number()).unwrap_or(1);
    if !(1..=MAX_COPIES).contains(&copies) {
        table.report(format!("copies must be from 1 to {MAX_COPIES}"));
    }

    let lifetime = table.get("lifetime").and_then(|field| lifetime(&field));
    let kind = table.require("process", PROCESSES).and_then(|field| field.text().map(|text| (field, text)));
    let process = kind.and_then(|(field, kind)| process(&table, &field, &kind, sources));

    let template = template(&table, matches!(process, Some(Process::Recorded(_))), sources);
    let bytes = template.as_ref().map_or(0, |template| template.len() as u64).saturating_mul(copies);
    if let Err(error) = InputBudget::default().check(bytes) {
        table.report(format!("{copies} copies of the manifest: {error}"));
    }

    let is_bounded = until.is_some() || count.is_some() || matches!(process, Some(Process::Recorded(_)));
    if process.is_some() && !is_bounded {
        table.report("the arrivals never end: set until or count, or the scenario's lasts");
    }
    table.finish();

    Some(ArrivalPlan {
        name: name.into(),
        process: process?,
        from,
        until,
        count,
        template: template?.into(),
        copies: u32::try_from(copies).unwrap_or(1),
        lifetime,
    })
}

fn process(
    table: &Table<'_>,
    field: &Field<'_>,
    kind: &str,
    sources: ExternalSources<'_>,
) -> Option<Process> {
    match kind {
        "every" => Some(Process::Every(interval(table, "every")?)),
        "poisson" => Some(Process::Poisson(rate(table)?)),
        "diurnal" => {
            let begins = table.get("begins").and_then(|field| field.duration()).unwrap_or_default();
            Some(Process::Diurnal { at_peak: rate(table)?, hours: hours(table)?, begins })
        }
        "bursts" => {
            let size = size(&table.require("size", "pods per burst, such as 20 or 10-30")?)?;
            let within = table.get("within").and_then(|field| field.duration()).unwrap_or_default();
            let is_random = table.get("random").and_then(|field| field.flag()).unwrap_or(false);
            Some(Process::Bursts { every: interval(table, "every")?, is_random, size, within })
        }
        "recording" => {
            let file = table.require("recording", "the file with the recorded pods")?;
            let items = (sources.recording)(&file.text()?);
            items.map(|items| Process::Recorded(items.into())).map_err(|error| file.report(error)).ok()
        }
        _ => field.invalid(format!("unknown process {kind:?}: expected {PROCESSES}")),
    }
}

/// Parses a required interval of at least 1 ms.
fn interval(table: &Table<'_>, key: &'static str) -> Option<Duration> {
    let field = table.require(key, "a duration such as 30s")?;
    let duration = field.duration()?;
    if duration < Duration::from_millis(1) {
        return field.invalid("must be at least 1ms");
    }
    Some(duration)
}

/// Parses a rate such as `30/m`, `2/s`, `100/h` or `5/10m` into the mean interval.
fn rate(table: &Table<'_>) -> Option<Duration> {
    let field = table.require("rate", "arrivals per unit of time, such as 30/m")?;
    let text = field.text()?;
    let interval = text.split_once('/').and_then(|(n, per)| {
        let n = n.trim().parse::<f64>().ok().filter(|n| *n > 0.0 && n.is_finite())?;
        let per = per.trim();
        let per =
            if per.starts_with(|c: char| c.is_ascii_digit()) { per.to_owned() } else { format!("1{per}") };
        let per = GoDuration::parse(&per).filter(|per| per.0 > 0)?.to_std();
        let interval = per.div_f64(n);
        (interval >= Duration::from_micros(10) && interval <= Duration::from_secs(31_536_000))
            .then_some(interval)
    });
    interval.or_else(|| field.invalid("a rate such as 30/m, 2/s or 100/h is expected, at most 100000/s"))
}

/// Parses the hourly rates and normalizes them to thousandths of the largest.
fn hours(table: &Table<'_>) -> Option<[u32; HOURS]> {
    let Some(field) = table.get("hours") else { return Some(DEFAULT_DIURNAL_PROFILE) };
    let numbers: Vec<u64> = field.list().iter().filter_map(|hour| hour.number()).collect();
    let max = numbers.iter().copied().max().unwrap_or(0);
    let share = |n: &u64| u32::try_from(n.saturating_mul(u64::from(PEAK)) / max.max(1)).unwrap_or(PEAK);
    let shares: Vec<u32> = numbers.iter().map(share).collect();
    match <[u32; HOURS]>::try_from(shares) {
        Ok(shares) if max > 0 => Some(shares),
        _ => field.invalid("24 numbers are expected, one for each hour, not all of them 0"),
    }
}

fn size(field: &Field<'_>) -> Option<(u32, u32)> {
    let text = field.text()?;
    let number = |text: &str| text.trim().parse::<u32>().ok().filter(|n| *n <= 100_000);
    let size = match text.split_once('-') {
        Some((min, max)) => number(min).zip(number(max)),
        None => number(&text).map(|n| (n, n)),
    };
    let size = size.filter(|(min, max)| min <= max && *min > 0);
    size.or_else(|| field.invalid("a number such as 20 or 10-30 is expected, from 1 to 100000"))
}

/// Parses a lifetime such as `10m`, `5m-20m` or `mean 10m`.
fn lifetime(field: &Field<'_>) -> Option<Lifetime> {
    let text = field.text()?;
    let duration = |text: &str| GoDuration::parse(text.trim()).filter(|it| it.0 >= 0).map(GoDuration::to_std);
    let lifetime = if let Some(mean) = text.strip_prefix("mean ") {
        duration(mean).map(Lifetime::Mean)
    } else if let Some((min, max)) = text.split_once('-') {
        duration(min).zip(duration(max)).filter(|(a, b)| a <= b).map(|(a, b)| Lifetime::Between(a, b))
    } else {
        duration(&text).map(Lifetime::Fixed)
    };
    lifetime.or_else(|| field.invalid("a lifetime such as 10m, 5m-20m or \"mean 10m\" is expected"))
}

/// Reads the manifest template from `file` or the inline `object`.
fn template(table: &Table<'_>, is_recorded: bool, sources: ExternalSources<'_>) -> Option<String> {
    let file = table.get("file");
    let object = table.get("object");
    let (field, text) = match (file, object) {
        (None, None) if is_recorded => return Some(String::new()),
        (Some(field), None) => {
            let name = field.text()?;
            let text = read_file(&field, &name, sources)?;
            (field, text)
        }
        (None, Some(field)) => {
            let text = manifest(&field)?.text;
            (field, text)
        }
        (None, None) | (Some(_), Some(_)) => {
            return table.field.invalid("file or object is required");
        }
    };

    // Validate the template now rather than at the first arrival.
    let first = text.replace("${n}", "1").replace("${i}", "0");
    match decode_valid(&Source { name: field.path.clone(), text: first }) {
        Ok(loaded) if loaded.controller_object_errors.total > 0 => {
            field.invalid(loaded.controller_object_errors.to_string())
        }
        Ok(loaded)
            if !loaded.controller_objects.is_empty()
                && !text.contains("${n}")
                && !loaded.has_only_generated_names(SHARED_KINDS) =>
        {
            field.invalid("the manifest contains a workload: put ${n} in its name to make each copy unique")
        }
        Ok(loaded) if loaded.objects.is_empty() && loaded.controller_objects.is_empty() => {
            field.invalid("the manifest contains no supported objects")
        }
        Ok(_) => Some(text),
        Err(errors) => {
            let first = errors.errors.first();
            field.report(first.map_or_else(String::new, |error| {
                let path = if error.path.is_empty() { String::new() } else { format!("{}: ", error.path) };
                format!("{} {path}{}", error.object, error.reason)
            }));
            None
        }
    }
}
