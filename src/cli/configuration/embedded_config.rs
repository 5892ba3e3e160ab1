//! Restrictions on a scheduler configuration that is embedded in a scenario or a ConfigMap.
//!
//! Such a file often comes from a third party. A plain configuration that the user names with `--config` is trusted.

use anyhow::Context as _;
use schedscope_files::BaseDirectory;
use schedscope_scheduler::config::SchedulerConfig;

/// Resolves the TLS files of the extenders in `directory`. `source` is the name of the configuration.
///
/// # Errors
/// Returns an error if a file is not below `directory`.
pub(super) fn confine_tls_files(
    configuration: &mut SchedulerConfig,
    source: &str,
    directory: &BaseDirectory,
) -> anyhow::Result<()> {
    for (index, extender) in configuration.extenders.iter_mut().enumerate() {
        let Some(tls) = &mut extender.tls_config else { continue };
        let files =
            [("caFile", &mut tls.ca_file), ("certFile", &mut tls.cert_file), ("keyFile", &mut tls.key_file)];
        for (field, file) in files.into_iter().filter(|(_, file)| !file.is_empty()) {
            let path = directory
                .resolve(&*file)
                .with_context(|| format!("{source}: extenders[{index}].tlsConfig.{field}: {file}"))?;
            *file = path.to_string_lossy().into_owned();
        }
    }

    Ok(())
}
