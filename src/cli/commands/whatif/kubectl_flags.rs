//! Declares the flags of changes to clap, which would otherwise reject them. The parser of changes interprets them.

use clap::Args;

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
    /// Upgrade by rebooting each node
    #[arg(long)]
    in_place: bool,
    /// Scale to this number of replicas
    #[arg(long, value_name = "N")]
    replicas: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    ignore_daemonsets: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    delete_emptydir_data: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    force: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    disable_eviction: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    overwrite: Option<String>,
    #[arg(long, hide = true)]
    pod_selector: Option<String>,
    #[arg(long, hide = true, allow_negative_numbers = true)]
    grace_period: Option<String>,
    #[arg(long, hide = true)]
    timeout: Option<String>,
    #[arg(long, hide = true)]
    skip_wait_for_delete_timeout: Option<String>,
    #[arg(long, hide = true)]
    chunk_size: Option<String>,
    #[arg(long, hide = true, num_args = 0..=1, require_equals = true, default_missing_value = "client")]
    dry_run: Option<String>,
}

impl KubectlFlags {
    /// Returns the flags that are set, each as one word.
    pub(super) fn words(&self) -> Vec<String> {
        let flags = [
            ("-l", &self.selector),
            ("--zone", &self.zone),
            ("--surge", &self.surge),
            ("--in-place", &self.in_place.then(|| "true".to_owned())),
            ("--replicas", &self.replicas),
            ("--ignore-daemonsets", &self.ignore_daemonsets),
            ("--delete-emptydir-data", &self.delete_emptydir_data),
            ("--force", &self.force),
            ("--disable-eviction", &self.disable_eviction),
            ("--overwrite", &self.overwrite),
            ("--pod-selector", &self.pod_selector),
            ("--grace-period", &self.grace_period),
            ("--timeout", &self.timeout),
            ("--skip-wait-for-delete-timeout", &self.skip_wait_for_delete_timeout),
            ("--chunk-size", &self.chunk_size),
            ("--dry-run", &self.dry_run),
        ];
        flags.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value.as_ref()?))).collect()
    }
}
