//! The flags of `kubectl drain` and `kubectl scale`, so that their command lines work after `whatif`.

use anyhow::{bail, ensure};
use clap::Args;
use schedscope_sandbox::edit::parse::{is_verb, selects_nodes};

use crate::cli::output::print_notice;

/// Flags that belong to one of the changes.
#[derive(Clone, Debug, Args)]
pub struct KubectlFlags {
    /// Select the nodes that match this label selector
    #[arg(short = 'l', long, value_name = "SELECTOR", conflicts_with = "zone")]
    selector: Option<String>,
    /// Select the nodes of this zone
    #[arg(long, value_name = "ZONE")]
    zone: Option<String>,
    /// Upgrade with this many additional nodes [default: 1]
    #[arg(long, value_name = "N")]
    surge: Option<String>,
    /// Scale to this number of replicas
    #[arg(long, value_name = "N")]
    replicas: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    ignore_daemonsets: Option<bool>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    delete_emptydir_data: Option<bool>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    force: Option<bool>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    disable_eviction: Option<bool>,
    #[arg(long, hide = true)]
    pod_selector: Option<String>,
    #[arg(long, hide = true, allow_negative_numbers = true)]
    grace_period: Option<i64>,
    #[arg(long, hide = true)]
    timeout: Option<String>,
    #[arg(long, hide = true)]
    skip_wait_for_delete_timeout: Option<u64>,
    #[arg(long, hide = true)]
    chunk_size: Option<u64>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "client")]
    dry_run: Option<String>,
}

/// How a flag of `kubectl drain` differs from the simulated drain.
enum Difference {
    /// The simulation is the same with the flag.
    Nothing,
    /// The flag changes how long kubectl waits.
    Waiting,
    /// The flag changes which pods are removed, so the verdict would be for another drain.
    Pods,
}

impl KubectlFlags {
    /// Returns the words of the changes, with the value of each flag in the change that it belongs to.
    pub(super) fn insert_into<'a>(&'a self, mut words: Vec<&'a str>) -> anyhow::Result<Vec<&'a str>> {
        for (flag, value) in [("-l", &self.selector), ("--zone", &self.zone)] {
            let Some(value) = value else { continue };
            let names_no_node =
                |at: &usize| selects_nodes(words[*at]) && end_of_change(&words, *at) == at + 1;
            let Some(at) = (0..words.len()).find(names_no_node) else {
                bail!(
                    "{flag} selects the nodes of a change that names none, as in: whatif drain {flag} {value:?}"
                );
            };
            words.insert(at + 1, flag);
            words.insert(at + 2, value);
        }
        if let Some(surge) = &self.surge {
            let Some(at) = words.iter().position(|word| *word == "upgrade") else {
                bail!("--surge requires upgrade, as in: whatif upgrade -l pool=general --surge 2");
            };
            words.splice(at + 1..=at, ["--surge", surge]);
        }
        if let Some(replicas) = &self.replicas {
            let Some(at) = words.iter().position(|word| *word == "scale") else {
                bail!("--replicas requires scale, as in: whatif scale deploy/web --replicas 5");
            };
            words.insert(end_of_change(&words, at), replicas);
        }
        self.check_drain(words.contains(&"drain"))?;
        Ok(words)
    }

    fn check_drain(&self, has_drain: bool) -> anyhow::Result<()> {
        let flags = [
            ("--ignore-daemonsets", self.ignore_daemonsets.is_some(), Difference::Nothing),
            ("--delete-emptydir-data", self.delete_emptydir_data.is_some(), Difference::Nothing),
            ("--force", self.force.is_some(), Difference::Nothing),
            ("--chunk-size", self.chunk_size.is_some(), Difference::Nothing),
            ("--dry-run", self.dry_run.is_some() && has_drain, Difference::Nothing),
            ("--grace-period", self.grace_period.is_some_and(|seconds| seconds >= 0), Difference::Waiting),
            ("--timeout", self.timeout.is_some(), Difference::Waiting),
            (
                "--skip-wait-for-delete-timeout",
                self.skip_wait_for_delete_timeout.is_some(),
                Difference::Waiting,
            ),
            ("--disable-eviction", self.disable_eviction == Some(true), Difference::Pods),
            ("--pod-selector", self.pod_selector.is_some(), Difference::Pods),
        ];
        for (flag, _, difference) in flags.into_iter().filter(|(_, is_set, _)| *is_set) {
            ensure!(has_drain, "{flag} applies only to drain");
            match difference {
                Difference::Nothing => {}
                Difference::Waiting => print_notice(&format!(
                    "{flag} is not simulated: the drain waits for every pod, with the pod's own grace period"
                )),
                Difference::Pods => bail!(
                    "{flag} is not simulated. To remove only some pods, or to bypass their budgets, use: whatif \
                     cordon NODE delete pod NAME"
                ),
            }
        }
        Ok(())
    }
}

/// Returns the index after the last word of the change whose verb is at `verb`.
fn end_of_change(words: &[&str], verb: usize) -> usize {
    (verb + 1..words.len()).find(|at| is_verb(words[*at])).unwrap_or(words.len())
}
