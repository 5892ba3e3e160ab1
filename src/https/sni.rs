//! Selects the serving certificate by the server name that the client sends (`--tls-sni-cert-key`).

use std::net::IpAddr;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::certs::{CertError, CertOptions, ServingCert};

/// An error in the value of `--tls-sni-cert-key`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NamedCertError {
    /// The value does not have the expected parts.
    #[error("expected CERT_FILE,KEY_FILE or CERT_FILE,KEY_FILE:NAME,NAME")]
    Syntax,
    /// A name is an IP address, which clients do not send as a server name.
    #[error(
        "selecting a certificate by IP address is not supported; add {0} to the certificate of --tls-cert-file"
    )]
    Address(IpAddr),
}

/// The files of a certificate, and the server names for which it is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedCertKey {
    cert_file: PathBuf,
    key_file: PathBuf,
    /// In lower case. If empty, the names in the certificate are used.
    names: Vec<String>,
}

impl FromStr for NamedCertKey {
    type Err = NamedCertError;

    fn from_str(text: &str) -> Result<Self, NamedCertError> {
        let (files, names) = text.split_once(':').map_or((text, None), |(files, names)| (files, Some(names)));
        let names: Vec<String> =
            names.iter().flat_map(|names| names.split(',')).map(|name| name.trim().to_lowercase()).collect();
        if let Some(address) = names.iter().find_map(|name| name.parse().ok()) {
            return Err(NamedCertError::Address(address));
        }
        match files.split(',').map(str::trim).collect::<Vec<_>>()[..] {
            [cert, key] if !names.iter().any(String::is_empty) => {
                Ok(Self { cert_file: cert.into(), key_file: key.into(), names })
            }
            _ => Err(NamedCertError::Syntax),
        }
    }
}

/// The default certificate of a server and those for particular names.
#[derive(Debug)]
pub struct ServingCerts {
    default: Arc<ServingCert>,
    /// In order of precedence: those with explicit names first.
    named: Vec<(Vec<String>, Arc<ServingCert>)>,
}

impl ServingCerts {
    /// Loads the certificates.
    ///
    /// # Errors
    /// Returns an error if a certificate cannot be read, generated or used.
    pub fn new(default: &CertOptions, named: &[NamedCertKey]) -> Result<Self, CertError> {
        let load = |it: &NamedCertKey| {
            let cert_file = Some(it.cert_file.clone());
            let key_file = Some(it.key_file.clone());
            Ok((
                it.names.clone(),
                Arc::new(ServingCert::new(&CertOptions { cert_file, key_file, dir: None })?),
            ))
        };
        let mut named = named.iter().map(load).collect::<Result<Vec<_>, CertError>>()?;
        named.sort_by_key(|(names, _)| names.is_empty());
        Ok(Self { default: Arc::new(ServingCert::new(default)?), named })
    }

    /// Returns the certificate for clients that send no matching name.
    pub const fn default_cert(&self) -> &Arc<ServingCert> {
        &self.default
    }

    /// Returns the certificates for particular names.
    pub fn named_certs(&self) -> impl Iterator<Item = &Arc<ServingCert>> {
        self.named.iter().map(|(_, cert)| cert)
    }

    fn find(&self, pattern: &str) -> Option<&Arc<ServingCert>> {
        let matches = |names: &[String]| names.iter().any(|name| name.eq_ignore_ascii_case(pattern));
        let mut named = self.named.iter();
        let found = named
            .find(|(names, cert)| if names.is_empty() { matches(&cert.names()) } else { matches(names) });
        found.map(|(_, cert)| cert)
    }
}

impl ResolvesServerCert for ServingCerts {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let named = hello.server_name().and_then(|name| {
            self.find(name).or_else(|| self.find(&format!("*.{}", name.split_once('.')?.1)))
        });
        named.unwrap_or(&self.default).resolve(hello)
    }
}
