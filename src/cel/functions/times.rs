//! CEL accessors for the components of timestamps and durations.

use super::super::time::{Civil, Timestamp};
use super::super::value::{Fault, Native, Outcome, Value};

pub(super) fn native(overload: &str) -> Option<Native> {
    Some(match overload {
        "timestamp_to_year" | "timestamp_to_year_with_tz" => |args| part(args, |c, _| c.year),
        "timestamp_to_month" | "timestamp_to_month_with_tz" => |args| part(args, |c, _| c.month - 1),
        "timestamp_to_day_of_year" | "timestamp_to_day_of_year_with_tz" => {
            |args| part(args, |c, _| c.day_of_year)
        }
        "timestamp_to_day_of_month" | "timestamp_to_day_of_month_with_tz" => {
            |args| part(args, |c, _| c.day - 1)
        }
        "timestamp_to_day_of_month_1_based" | "timestamp_to_day_of_month_1_based_with_tz" => {
            |args| part(args, |c, _| c.day)
        }
        "timestamp_to_day_of_week" | "timestamp_to_day_of_week_with_tz" => {
            |args| part(args, |c, _| c.weekday)
        }
        "timestamp_to_hours" | "timestamp_to_hours_with_tz" => |args| part(args, |c, _| c.hour),
        "timestamp_to_minutes" | "timestamp_to_minutes_with_tz" => |args| part(args, |c, _| c.minute),
        "timestamp_to_seconds" | "timestamp_to_seconds_tz" => |args| part(args, |c, _| c.second),
        "timestamp_to_milliseconds" | "timestamp_to_milliseconds_with_tz" => {
            |args| part(args, |_, at| at.millis())
        }
        "duration_to_hours" => |args| whole(args, 3_600_000_000_000),
        "duration_to_minutes" => |args| whole(args, 60_000_000_000),
        "duration_to_seconds" => |args| whole(args, 1_000_000_000),
        "duration_to_milliseconds" => |args| whole(args, 1_000_000),
        _ => return None,
    })
}

fn whole(args: &[Value], unit: i64) -> Outcome {
    match args {
        [Value::Duration(nanos)] => Ok(Value::Int(nanos / unit)),
        _ => Err(Fault::no_overload()),
    }
}

fn part(args: &[Value], component: fn(&Civil, Timestamp) -> i64) -> Outcome {
    let at = match args {
        [Value::Timestamp(at)] => at.at_offset(0),
        [Value::Timestamp(at), Value::String(zone)] => at.at_offset(offset(zone)?),
        _ => return Err(Fault::no_overload()),
    };
    Ok(Value::Int(component(&at.civil(), at)))
}

/// Parses a time zone, either `UTC` or hours and minutes, into an offset in seconds.
// DIVERGES: kube-scheduler resolves time zone names in device selectors with the host's database. Here only UTC and
// offsets are supported, so that the result does not depend on the host.
fn offset(zone: &str) -> Result<i32, Fault> {
    if matches!(zone, "" | "UTC") {
        return Ok(0);
    }
    let Some((hours, minutes)) = zone.split_once(':') else {
        return Err(Fault::new(format!("unknown time zone {zone}")));
    };

    let number = |text: &str| {
        text.parse::<i32>().map_err(|_| {
            let text = schedscope_api::go_quoted(text);
            Fault::new(format!("strconv.Atoi: parsing {text}: invalid syntax"))
        })
    };
    let hours = number(hours)?;
    let minutes = number(minutes)?;

    let total = hours.saturating_mul(60);
    let total =
        if zone.starts_with('-') { total.saturating_sub(minutes) } else { total.saturating_add(minutes) };
    Ok(total.saturating_mul(60).clamp(-1_000_000, 1_000_000))
}
