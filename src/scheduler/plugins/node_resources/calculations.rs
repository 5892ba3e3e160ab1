//! The calculations of the resource scores, from the amounts that Score used. A calculation is empty unless it gives
//! the node's raw score.

use schedscope_api::Str;

use super::BalancedAllocation;
use super::balanced_allocation::{balance, fraction};
use super::resource_allocation::Amounts;
use super::strategies::Strategy;
use crate::framework::MAX_NODE_SCORE;
use crate::framework::wording::amount::{Scale, decimal, rounding, truncation};
use crate::plugins::helper::calculation::scaled;

/// Returns the calculation of NodeResourcesFit's score: a line for each resource, and their weighted mean.
pub(super) fn fit(strategy: &Strategy, resources: &[(Str, Amounts)], raw: i64) -> Vec<String> {
    if strategy.score(resources.iter().map(|(_, amounts)| *amounts)) != raw {
        return Vec::new();
    }

    let is_curve = matches!(strategy, Strategy::RequestedToCapacityRatio(_));
    let mut lines = Vec::new();
    let mut terms = Vec::new();
    let mut sum = 0_i64;
    let mut weights = 0_i64;
    for (name, amounts) in resources {
        let score = strategy.resource_score(*amounts);
        lines.push(format!("{name}: {}", resource_line(strategy, name, amounts, score)));
        if score > 0 || !is_curve {
            let weight = amounts.weight;
            terms.push(if weight == 1 { score.to_string() } else { format!("{score} x {weight}") });
            sum = sum.saturating_add(score.saturating_mul(weight));
            weights += weight;
        }
    }

    let title = match strategy {
        Strategy::LeastAllocated => "least allocated",
        Strategy::MostAllocated => "most allocated",
        Strategy::RequestedToCapacityRatio(_) => "mean of the scores above 0",
    };
    lines.push(if weights == 0 {
        format!("no resource adds to the score: {raw}")
    } else {
        let mean = if is_curve { rounding(sum as f64 / weights as f64) } else { raw.to_string() };
        format!("{title}: ({}) / {weights} = {mean}", terms.join(" + "))
    });
    lines
}

fn resource_line(strategy: &Strategy, name: &str, amounts: &Amounts, score: i64) -> String {
    let pair = [amounts.requested, amounts.allocatable];
    let percentages = |[used, all]: [i128; 2]| [used, all - used].map(|part| (part * 100).checked_div(all));
    let scale =
        Scale::such_that(name, &pair, |shown| percentages(shown) == percentages(pair.map(i128::from)));
    let [requested, allocatable] = pair.map(|amount| scale.show(amount));

    match strategy {
        _ if amounts.requested > amounts.allocatable => {
            format!("{requested} requested > {allocatable} allocatable: {score}")
        }
        Strategy::LeastAllocated => format!("({allocatable} - {requested}) x 100 / {allocatable} = {score}"),
        Strategy::MostAllocated => format!("{requested} x 100 / {allocatable} = {score}"),
        Strategy::RequestedToCapacityRatio(_) => {
            let utilization = scaled(amounts.requested, amounts.allocatable);
            format!("{requested} x 100 / {allocatable} = {utilization} % used, {score} by the shape")
        }
    }
}

/// Returns the calculation of NodeResourcesBalancedAllocation's score.
pub(super) fn balanced_allocation(
    plugin: &BalancedAllocation,
    resources: &[(Str, Amounts)],
    raw: i64,
) -> Vec<String> {
    if plugin.score_of(resources.iter().map(|(_, amounts)| *amounts)) != raw {
        return Vec::new();
    }
    let (with, mut lines) = balance_lines("with the pod", resources, |amounts| amounts.requested);
    if plugin.scores_change {
        let (without, more) = balance_lines("without it", resources, |amounts| amounts.allocated);
        let half = MAX_NODE_SCORE / 2;
        lines.extend(more);
        lines.push(format!("{half} + ({half} + {with} - {without}) / 2 = {raw}"));
    }
    lines
}

/// Returns the balance of the `used` amounts, and its calculation.
fn balance_lines(title: &str, resources: &[(Str, Amounts)], used: fn(&Amounts) -> i64) -> (i64, Vec<String>) {
    let fractions = resources.iter().map(|(_, amounts)| fraction(used(amounts), *amounts));
    let percents: Vec<String> = fractions.clone().map(|fraction| decimal(fraction * 100.0)).collect();
    let value = balance(fractions);
    let deviation = match percents.as_slice() {
        [] | [_] => {
            return (value as i64, vec![format!("{title}: fewer than two resources: {}", truncation(value))]);
        }
        [first, second] => format!("|{first} - {second}| / 2"),
        all => format!("stddev({})", all.join(", ")),
    };
    let usage: Vec<String> =
        resources.iter().zip(&percents).map(|((name, _), percent)| format!("{name} {percent}%")).collect();
    let equation = format!("  100 - {deviation} = {}", truncation(value));
    (value as i64, vec![format!("{title}: {}", usage.join(", ")), equation])
}
