//! TLS certificates: loading, generation and reloading.

pub mod certs;
pub mod policy;
pub mod reload;
pub mod sni;
