//! Restrictions on a scheduler configuration that is embedded in a scenario or a ConfigMap.
//!
//! Such a file often comes from a third party. Its extenders would receive every pod and node of the
//! simulated cluster, so they are called only if the user allows it. A plain configuration that the
//! user names with `--config` is trusted.

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_files::BaseDirectory;
use schedscope_scheduler::config::SchedulerConfig;

/// The flag that allows the extenders of an embedded configuration.
#[derive(Clone, Copy, Debug, Default, Args)]
pub struct TrustArgs {
    /// Send pods and nodes to the extenders that a scenario or a ConfigMap configures
    #[arg(long)]
    pub allow_extenders: bool,
}

impl TrustArgs {
    /// Checks the embedded configuration named `source`, and resolves the TLS files of its extenders in `directory`.
    ///
    /// # Errors
    /// Returns an error if the configuration has extenders that are not allowed, or names a file that is not
    /// below `directory`.
    pub(crate) fn check_extenders(
        self,
        configuration: &mut SchedulerConfig,
        source: &str,
        directory: &BaseDirectory,
    ) -> anyhow::Result<()> {
        if !self.allow_extenders && !configuration.extenders.is_empty() {
            let urls: Vec<&str> = configuration.extenders.iter().map(|it| it.url_prefix.redacted()).collect();
            bail!(
                "{source}: extenders: pods and nodes would be sent to {urls:?}; allow this with --allow-extenders, omit \
                 them with --ignore-extenders, or use another configuration with --config"
            );
        }

        for (index, extender) in configuration.extenders.iter_mut().enumerate() {
            let Some(tls) = &mut extender.tls_config else { continue };
            let files = [
                ("caFile", &mut tls.ca_file),
                ("certFile", &mut tls.cert_file),
                ("keyFile", &mut tls.key_file),
            ];
            for (field, file) in files.into_iter().filter(|(_, file)| !file.is_empty()) {
                let path = directory
                    .resolve(&*file)
                    .with_context(|| format!("{source}: extenders[{index}].tlsConfig.{field}: {file}"))?;
                *file = path.to_string_lossy().into_owned();
            }
        }

        Ok(())
    }
}
