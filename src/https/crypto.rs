//! Selects the cryptography of every TLS connection, as a server and as a client.

use rustls::crypto::CryptoProvider;

/// Returns the implemented algorithms and the source of secure random numbers.
#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but the alternative, aws-lc, adds a large C build to each install"
)]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}
