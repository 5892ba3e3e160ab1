//! Selects, reads and validates the scheduler configuration.

pub(crate) mod config_file;
pub(crate) mod config_request;
pub(crate) mod embedded_config;
pub(crate) mod observed_config;
pub(crate) mod profiles;
pub(crate) mod recorded_release;
