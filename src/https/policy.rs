//! The protocol versions, cipher suites and key exchange groups that a server offers, by kube-scheduler's names.
//!
//! The server never offers more than the flags allow. It offers less where they allow an algorithm that rustls does not
//! implement, such as TLS 1.1 or a CBC cipher suite.

use std::str::FromStr;

use rustls::crypto::CryptoProvider;
use rustls::{CipherSuite, NamedGroup, ProtocolVersion, SupportedCipherSuite};

/// The cipher suites that kube-scheduler accepts, with their values in the IANA registry.
const CIPHER_SUITES: &[(&str, u16)] = &[
    ("TLS_RSA_WITH_RC4_128_SHA", 0x0005),
    ("TLS_RSA_WITH_3DES_EDE_CBC_SHA", 0x000a),
    ("TLS_RSA_WITH_AES_128_CBC_SHA", 0x002f),
    ("TLS_RSA_WITH_AES_256_CBC_SHA", 0x0035),
    ("TLS_RSA_WITH_AES_128_CBC_SHA256", 0x003c),
    ("TLS_RSA_WITH_AES_128_GCM_SHA256", 0x009c),
    ("TLS_RSA_WITH_AES_256_GCM_SHA384", 0x009d),
    ("TLS_AES_128_GCM_SHA256", 0x1301),
    ("TLS_AES_256_GCM_SHA384", 0x1302),
    ("TLS_CHACHA20_POLY1305_SHA256", 0x1303),
    ("TLS_ECDHE_ECDSA_WITH_RC4_128_SHA", 0xc007),
    ("TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", 0xc009),
    ("TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", 0xc00a),
    ("TLS_ECDHE_RSA_WITH_RC4_128_SHA", 0xc011),
    ("TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA", 0xc012),
    ("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", 0xc013),
    ("TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", 0xc014),
    ("TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", 0xc023),
    ("TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", 0xc027),
    ("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", 0xc02b),
    ("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", 0xc02c),
    ("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", 0xc02f),
    ("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", 0xc030),
    ("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", 0xcca8),
    ("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca8),
    ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", 0xcca9),
    ("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca9),
];

/// An error in the TLS flags.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PolicyError {
    /// The name of a version is unknown.
    #[error("expected VersionTLS10, VersionTLS11, VersionTLS12 or VersionTLS13")]
    UnknownVersion,
    /// The name of a cipher suite is unknown.
    #[error("--tls-cipher-suites: Cipher suite {0} not supported or doesn't exist")]
    UnknownCipherSuite(String),
    /// None of the allowed key exchange groups is implemented.
    #[error("--tls-curve-preferences: include at least one of 23 (P-256), 24 (P-384) and 29 (X25519)")]
    NoCurve,
}

/// A version of TLS.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    /// TLS 1.0 or 1.1, which are not implemented.
    Legacy,
    /// TLS 1.2.
    #[default]
    Tls12,
    /// TLS 1.3.
    Tls13,
}

impl FromStr for TlsVersion {
    type Err = PolicyError;

    fn from_str(name: &str) -> Result<Self, PolicyError> {
        match name {
            "VersionTLS10" | "VersionTLS11" => Ok(Self::Legacy),
            "VersionTLS12" => Ok(Self::Tls12),
            "VersionTLS13" => Ok(Self::Tls13),
            _ => Err(PolicyError::UnknownVersion),
        }
    }
}

/// What a server may offer. An empty list allows everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TlsPolicy {
    /// `--tls-min-version`.
    pub min_version: TlsVersion,
    /// `--tls-cipher-suites`.
    pub cipher_suites: Vec<String>,
    /// `--tls-curve-preferences`, as values of the IANA registry.
    pub curves: Vec<u16>,
    /// `--disable-http2-serving`.
    pub disables_http2: bool,
}

impl TlsPolicy {
    /// Returns the algorithms that are both allowed and implemented, and logs those that are only allowed. A version
    /// without a cipher suite is not offered.
    pub(super) fn provider(&self) -> Result<CryptoProvider, PolicyError> {
        let mut provider = crate::crypto::provider();
        let not_offered = |flag: &str, value: &dyn std::fmt::Display| {
            tracing::warn!(flag, %value, "The flag allows an algorithm that is not implemented, so it is not offered");
        };
        if self.min_version == TlsVersion::Legacy {
            not_offered("--tls-min-version", &"versions before TLS 1.2");
        }

        let mut allowed = Vec::new();
        for name in &self.cipher_suites {
            let Some((_, id)) = CIPHER_SUITES.iter().find(|(known, _)| known == name) else {
                return Err(PolicyError::UnknownCipherSuite(name.clone()));
            };
            let id = CipherSuite::from(*id);
            match provider.cipher_suites.iter().find(|suite| suite.suite() == id) {
                Some(suite) => allowed.push(*suite),
                None => not_offered("--tls-cipher-suites", name),
            }
        }

        let is_tls13 = |suite: &SupportedCipherSuite| suite.version().version == ProtocolVersion::TLSv1_3;
        // DIVERGES: kube-scheduler offers all TLS 1.3 cipher suites regardless of `--tls-cipher-suites`; here a list
        // that names some of them excludes the others.
        let restricts_tls13 = allowed.iter().any(is_tls13);
        provider.cipher_suites.retain(|suite| {
            if is_tls13(suite) {
                return !restricts_tls13 || allowed.contains(suite);
            }
            self.min_version < TlsVersion::Tls13 && (self.cipher_suites.is_empty() || allowed.contains(suite))
        });

        for curve in &self.curves {
            if provider.kx_groups.iter().all(|group| group.name() != NamedGroup::from(*curve)) {
                not_offered("--tls-curve-preferences", curve);
            }
        }
        provider
            .kx_groups
            .retain(|group| self.curves.is_empty() || self.curves.contains(&group.name().into()));
        if provider.kx_groups.is_empty() { Err(PolicyError::NoCurve) } else { Ok(provider) }
    }
}
