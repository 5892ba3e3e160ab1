//! The listener and the TLS setup that the program's HTTPS servers share.
//!
//! This example creates the TLS configuration of a local server, and the certificate that its clients must trust:
//!
//! ```
//! let (config, certificate) = schedscope_https::certs::self_signed("127.0.0.1")?;
//!
//! assert!(certificate.starts_with("-----BEGIN CERTIFICATE-----"));
//! assert!(config.alpn_protocols.contains(&b"h2".to_vec()));
//! # Ok::<(), schedscope_https::certs::CertError>(())
//! ```
//!
//! [`certs`], [`sni`] and [`policy`] build such a configuration from kube-scheduler's flags. The [`listener`] accepts
//! connections with it, within limits on their number and duration.

pub mod certs;
pub mod crypto;
pub mod listener;
pub mod policy;
pub mod sni;
