//! A pass means the same from every command, and survives what the input does not show.

mod agreement;
mod cases;
mod clusters;
mod knowing_less;

use std::sync::Mutex;

use self::clusters::{Cluster, manifest};
use crate::support::sweep::Sweep;

/// The comparisons of a property, and those in which it does not hold.
#[derive(Default)]
struct Tally {
    n_compared: usize,
    violations: Vec<String>,
}

impl Tally {
    fn compare(&mut self, holds: bool, describe: impl FnOnce() -> String) {
        self.n_compared += 1;
        self.violations.extend((!holds).then(describe));
    }
}

/// Saves a cluster in `target/tmp`, so that a failure can be repeated by hand.
fn keep(cluster: &Cluster) {
    let name = cluster.name.replace(|it: char| !it.is_alphanumeric(), "-");
    let path = format!("{}/proof-{name}.yaml", env!("CARGO_TARGET_TMPDIR"));
    std::fs::write(path, manifest(&cluster.objects)).unwrap();
}

/// Checks a property on the stored and the generated clusters. A full sweep must make `min_compared` comparisons.
fn for_all_clusters(sweep: Sweep, min_compared: usize, check: impl Fn(&Cluster, &mut Tally) + Sync) {
    let clusters = Mutex::new(sweep.select(Cluster::all()));
    let total = Mutex::new(Tally::default());

    std::thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while let Some(cluster) = { clusters.lock().unwrap().next() } {
                    let mut tally = Tally::default();
                    check(&cluster, &mut tally);
                    if !tally.violations.is_empty() {
                        keep(&cluster);
                    }

                    let mut total = total.lock().unwrap();
                    total.n_compared += tally.n_compared;
                    total
                        .violations
                        .extend(tally.violations.iter().map(|it| format!("{}: {it}", cluster.name)));
                }
            });
        }
    });

    let Tally { n_compared, mut violations } = total.into_inner().unwrap();
    violations.sort();
    assert!(violations.is_empty(), "{} of {n_compared} fail:\n{}", violations.len(), violations.join("\n"));
    assert!(n_compared >= sweep.scale(min_compared), "only {n_compared} comparisons");
}
