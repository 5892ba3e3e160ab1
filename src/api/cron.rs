//! Parses and evaluates CronJob schedules, as "Schedule syntax" in the CronJob documentation describes them.
//!
//! A schedule has five fields (minute, hour, day of the month, month, day of the week) with lists, ranges, steps, names
//! and `?` for `*`, or is a macro from `@hourly` to `@yearly`, or `@every DURATION`. If both day fields are restricted,
//! a day matches if either field does. All times are UTC, because no time zone database is included. The crates `cron`
//! and `croner` parse other dialects (seconds and years, `L`, `W` and `#`, other rules for days), whose extensions would
//! have to be rejected here.

use std::collections::BTreeSet;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ToSpan as _};

use crate::time::parse_human_duration;
use crate::{Duration, Time};

const MONTHS: &[&str] = &["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
const DAYS: &[&str] = &["sun", "mon", "tue", "wed", "thu", "fri", "sat"];
/// Number of days to search. Bounds the search for a schedule that never fires, such as February 30.
const MAX_SEARCH_DAYS: usize = 366 * 5;

/// A syntax error in a schedule. The last field of each variant is the schedule or its invalid field.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ScheduleError {
    #[error("unrecognized descriptor: {0:?}")]
    UnknownDescriptor(String),
    #[error("expected exactly 5 fields, found {0}: {1:?}")]
    FieldCount(usize, String),
    #[error("invalid step {0:?} in {1:?}")]
    InvalidStep(String, String),
    #[error("step of range should be a positive number: {0:?}")]
    ZeroStep(String),
    #[error("invalid value {0:?} in {1:?}")]
    InvalidValue(String, String),
    #[error("{0:?} is not within {1} to {2} in {3:?}")]
    OutOfRange(String, u32, u32, String),
}

/// A parsed CronJob schedule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// Fires at the times that match five cron fields.
    Fields(Box<Fields>),
    /// Fires at a fixed interval.
    Every(Duration),
}

/// The values that each field allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fields {
    minutes: BTreeSet<u32>,
    hours: BTreeSet<u32>,
    days: Field,
    months: BTreeSet<u32>,
    weekdays: Field,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Field {
    values: BTreeSet<u32>,
    is_wildcard: bool,
}

impl Schedule {
    /// Parses a schedule.
    ///
    /// # Errors
    /// Returns the first syntax error.
    pub fn parse(text: &str) -> Result<Self, ScheduleError> {
        let text = text.trim();
        if let Some(word) = text.strip_prefix('@') {
            let fields = match word {
                "yearly" | "annually" => "0 0 1 1 *",
                "monthly" => "0 0 1 * *",
                "weekly" => "0 0 * * 0",
                "daily" | "midnight" => "0 0 * * *",
                "hourly" => "0 * * * *",
                _ => {
                    let every =
                        word.strip_prefix("every ").and_then(|text| parse_human_duration(text.trim()));
                    let every = every.ok_or_else(|| ScheduleError::UnknownDescriptor(text.into()))?;
                    // The interval is truncated to whole seconds and is at least one second.
                    return Ok(Self::Every(Duration::from_secs(every.as_secs().max(1))));
                }
            };
            return Self::parse(fields);
        }

        let parts: Vec<&str> = text.split_whitespace().collect();
        let [minute, hour, day, month, weekday] = parts.as_slice() else {
            return Err(ScheduleError::FieldCount(parts.len(), text.into()));
        };
        Ok(Self::Fields(Box::new(Fields {
            minutes: field(minute, 0, 59, &[])?.values,
            hours: field(hour, 0, 23, &[])?.values,
            days: field(day, 1, 31, &[])?,
            months: field(month, 1, 12, MONTHS)?.values,
            weekdays: field(weekday, 0, 6, DAYS)?,
        })))
    }

    /// Returns the first time after `after` at which the schedule fires, in UTC.
    pub fn next(&self, after: Time) -> Option<Time> {
        let seconds = after.as_nanos() / 1_000_000_000;
        match self {
            Self::Every(every) => Some(Time::from_secs(seconds + every.as_secs())),
            Self::Fields(fields) => {
                let next_minute = i64::try_from((seconds / 60 + 1) * 60).ok()?;
                let start = TimeZone::UTC.to_datetime(Timestamp::from_second(next_minute).ok()?);
                let dates = start.date().series(1.day()).take(MAX_SEARCH_DAYS);
                let next = dates.filter(|date| fields.matches(*date)).find_map(|date| {
                    fields.times().map(|time| date.to_datetime(time)).find(|at| *at >= start)
                })?;
                let timestamp = TimeZone::UTC.to_timestamp(next).ok()?;
                Some(Time::from_secs(u64::try_from(timestamp.as_second()).ok()?))
            }
        }
    }

    /// Returns the most recent time after `after` and up to `now` at which the schedule fires. It does not enumerate the
    /// earlier ones, of which there may be millions.
    pub fn latest(&self, after: Time, now: Time) -> Option<Time> {
        let [after, now_seconds] = [after, now].map(|time| time.as_nanos() / 1_000_000_000);
        let elapsed = now_seconds.checked_sub(after)?;
        if let Self::Every(every) = self {
            let periods = elapsed.checked_div(every.as_secs()).filter(|periods| *periods > 0)?;
            return Some(Time::from_secs(after + periods * every.as_secs()));
        }
        let next = |time: Time| self.next(time).filter(|next| *next <= now);
        let windows = std::iter::successors(Some(60_u64), |window| (*window < elapsed).then(|| window * 2));
        let first = windows
            .map(|window| now_seconds - window.min(elapsed))
            .find_map(|start| next(Time::from_secs(start)));
        std::iter::successors(first, |time| next(*time)).last()
    }
}

impl Fields {
    /// Returns whether the schedule fires on `date`.
    fn matches(&self, date: Date) -> bool {
        let contains = |values: &BTreeSet<u32>, value: i8| values.contains(&u32::from(value.unsigned_abs()));
        let day = contains(&self.days.values, date.day());
        let weekday = contains(&self.weekdays.values, date.weekday().to_sunday_zero_offset());
        let has_wildcard = self.days.is_wildcard || self.weekdays.is_wildcard;
        contains(&self.months, date.month()) && if has_wildcard { day && weekday } else { day || weekday }
    }

    /// Returns the times of day at which the schedule fires, in ascending order.
    fn times(&self) -> impl Iterator<Item = jiff::civil::Time> {
        let pairs =
            self.hours.iter().flat_map(|hour| self.minutes.iter().map(move |minute| (*hour, *minute)));
        pairs.filter_map(|(hour, minute)| {
            jiff::civil::Time::new(hour.try_into().ok()?, minute.try_into().ok()?, 0, 0).ok()
        })
    }
}

fn field(text: &str, min: u32, max: u32, names: &[&str]) -> Result<Field, ScheduleError> {
    let mut values = BTreeSet::new();
    let mut is_wildcard = false;
    for part in text.split(',') {
        let (range, step) = match part.split_once('/') {
            None => (part, None),
            Some((range, step)) => {
                let step: u32 =
                    step.parse().map_err(|_| ScheduleError::InvalidStep(step.into(), text.into()))?;
                if step == 0 {
                    return Err(ScheduleError::ZeroStep(text.into()));
                }
                (range, Some(step))
            }
        };

        let number = |word: &str| {
            let name = names.iter().position(|name| name.eq_ignore_ascii_case(word));
            let number = match name {
                // Names are numbered from the field's minimum: months from 1, days of the week from 0.
                Some(at) => u32::try_from(at).ok().map(|at| at + min),
                None => word.parse().ok(),
            };
            number.ok_or_else(|| ScheduleError::InvalidValue(word.into(), text.into()))
        };
        let (from, to) = if range == "*" || range == "?" {
            // A step other than 1 restricts the field.
            is_wildcard |= step.is_none_or(|step| step == 1);
            (min, max)
        } else if let Some((from, to)) = range.split_once('-') {
            (number(from)?, number(to)?)
        } else {
            let only = number(range)?;
            (only, if step.is_some() { max } else { only })
        };

        if from < min || to > max || from > to {
            return Err(ScheduleError::OutOfRange(range.into(), min, max, text.into()));
        }
        values.extend((from..=to).step_by(usize::try_from(step.unwrap_or(1)).unwrap_or(1)));
    }

    Ok(Field { values, is_wildcard })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn next(schedule: &str, after: &str) -> String {
        let after = Time::parse_rfc3339(after).unwrap();
        Schedule::parse(schedule).unwrap().next(after).unwrap().to_rfc3339()
    }

    /// Dates of the calendar, and the examples of the CronJob page of the Kubernetes documentation.
    #[test]
    fn next_returns_the_first_matching_time() {
        assert_eq!(next("* * * * *", "2026-01-01T00:00:00Z"), "2026-01-01T00:01:00Z");
        assert_eq!(next("*/5 * * * *", "2026-01-01T00:03:10Z"), "2026-01-01T00:05:00Z");
        assert_eq!(next("0 3 * * 1", "2026-01-01T00:00:00Z"), "2026-01-05T03:00:00Z");
        assert_eq!(next("0 0 13 * 5", "2026-01-01T00:00:00Z"), "2026-01-02T00:00:00Z");
        assert_eq!(next("0 0 13 * *", "2026-01-14T00:00:00Z"), "2026-02-13T00:00:00Z");
        assert_eq!(next("30 8 29 2 *", "2026-01-01T00:00:00Z"), "2028-02-29T08:30:00Z");
        assert_eq!(next("0 9-17/4 * feb mon", "2026-01-01T00:00:00Z"), "2026-02-02T09:00:00Z");
        assert_eq!(next("@monthly", "2026-01-01T00:00:00Z"), "2026-02-01T00:00:00Z");
        assert_eq!(next("@weekly", "2026-01-01T00:00:00Z"), "2026-01-04T00:00:00Z");
        assert_eq!(next("@every 1h30m", "2026-01-01T00:10:00Z"), "2026-01-01T01:40:00Z");
        assert_eq!(next("59 23 31 12 ?", "2026-12-31T23:59:00Z"), "2027-12-31T23:59:00Z");
    }

    #[test]
    fn latest_skips_any_number_of_missed_times() {
        let time = |text| Time::parse_rfc3339(text).unwrap();
        for (schedule, after, expected) in [
            ("* * * * *", "1971-01-01T00:00:00Z", Some("2026-01-01T12:00:00Z")),
            ("30 8 29 2 *", "1971-01-01T00:00:00Z", Some("2024-02-29T08:30:00Z")),
            ("@every 7s", "2025-12-31T12:00:00Z", Some("2026-01-01T12:00:29Z")),
            ("0 12 * * *", "2026-01-01T12:00:00Z", None),
            ("@every 1h", "2026-01-01T11:30:00Z", None),
        ] {
            let latest = Schedule::parse(schedule).unwrap().latest(time(after), time("2026-01-01T12:00:30Z"));
            assert_eq!(latest, expected.map(time), "{schedule}");
        }
    }

    #[test]
    fn invalid_schedules_are_rejected() {
        for schedule in [
            "",
            "* * * *",
            "60 * * * *",
            "* * 0 * *",
            "*/0 * * * *",
            "a * * * *",
            "5-1 * * * *",
            "@often",
            "* * * * 7",
        ] {
            assert!(Schedule::parse(schedule).is_err(), "{schedule}");
        }
        assert_eq!(Schedule::parse("0 0 30 2 *").unwrap().next(Time::from_secs(1_767_225_600)), None);
    }
}
