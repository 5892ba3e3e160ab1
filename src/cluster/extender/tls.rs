//! Builds the TLS client configuration of an extender.
//!
//! Follows `makeTransport` of `pkg/scheduler/extender.go` and `TLSConfigFor` of `k8s.io/client-go/transport`:
//! inline data takes precedence over files, a client certificate without a key is ignored, and `enableHTTPS`
//! without a CA skips verification. By default, the system roots are used.

use std::sync::Arc;

use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use rustls::sign::CertifiedKey;
use ureq::tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, parse_pem};

use schedscope_scheduler::framework::extender::{Extender, ExtenderTls};

/// An invalid TLS configuration of an extender.
#[derive(Debug, thiserror::Error)]
#[error("extender {extender:?}: {problem}")]
pub struct TlsError {
    /// The extender's URL prefix.
    pub extender: String,
    /// The cause.
    pub problem: TlsProblem,
}

/// A problem with an extender's certificates.
#[derive(Debug, thiserror::Error)]
pub enum TlsProblem {
    /// A file cannot be read.
    #[error("open {path}: {error}")]
    File {
        /// The file's path.
        path: String,
        /// The cause.
        error: std::io::Error,
    },
    /// Both a CA and `insecure` are set.
    #[error("specifying a root certificates file with the insecure flag is not allowed")]
    InsecureWithAuthority,
    /// The CA data contains no certificate.
    #[error("unable to load root certificates: unable to parse bytes as PEM block")]
    Authority,
    /// The client certificate data contains no certificate.
    #[error("tls: failed to find any PEM data in certificate input")]
    Certificate,
    /// The client key cannot be parsed or does not match the certificate.
    #[error("tls: {0}")]
    Key(String),
}

pub(crate) fn tls_config(extender: &Extender) -> Result<TlsConfig, TlsError> {
    settings(extender).map_err(|problem| TlsError { extender: extender.name().to_owned(), problem })
}

fn settings(extender: &Extender) -> Result<TlsConfig, TlsProblem> {
    let none = ExtenderTls::default();
    let tls = extender.tls.as_ref().unwrap_or(&none);
    let has_authority = !tls.ca_data.is_empty() || !tls.ca_file.is_empty();
    if has_authority && tls.insecure {
        return Err(TlsProblem::InsecureWithAuthority);
    }

    let is_unchecked = tls.insecure || extender.enable_https && !has_authority;
    let mut config = TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(schedscope_https::crypto::provider()))
        .root_certs(RootCerts::PlatformVerifier)
        .disable_verification(is_unchecked);

    if has_authority {
        let authorities = certificates(&pem(&tls.ca_data, &tls.ca_file)?);
        if authorities.is_empty() {
            return Err(TlsProblem::Authority);
        }
        config = config.root_certs(RootCerts::new_with_certs(&authorities));
    }

    let has_certificate = !tls.cert_data.is_empty() || !tls.cert_file.is_empty();
    let has_key = !tls.key_data.is_empty() || !tls.key_file.is_empty();
    if has_certificate && has_key {
        let certificate = pem(&tls.cert_data, &tls.cert_file)?;
        let key = pem(&tls.key_data, &tls.key_file)?;
        config = config.client_cert(Some(client_certificate(&certificate, &key)?));
    }

    Ok(config.build())
}

/// Returns the inline data, or the file's contents if the data is empty.
fn pem(data: &[u8], file: &str) -> Result<Vec<u8>, TlsProblem> {
    if !data.is_empty() {
        return Ok(data.to_vec());
    }
    schedscope_files::read(file.as_ref()).map_err(|error| TlsProblem::File { path: file.to_owned(), error })
}

fn certificates(pem: &[u8]) -> Vec<Certificate<'static>> {
    let certificates = parse_pem(pem).filter_map(|item| match item {
        Ok(PemItem::Certificate(certificate)) => Some(certificate),
        _ => None,
    });
    certificates.collect()
}

fn client_certificate(certificate: &[u8], key: &[u8]) -> Result<ClientCert, TlsProblem> {
    let chain = certificates(certificate);
    if chain.is_empty() {
        return Err(TlsProblem::Certificate);
    }
    let bad_key = |error: &dyn std::fmt::Display| TlsProblem::Key(error.to_string());
    // The HTTP client does not check that the key matches the certificate.
    let der = PrivateKeyDer::from_pem_slice(key).map_err(|error| bad_key(&error))?;
    let chain_der = chain.iter().map(|certificate| certificate.der().to_vec().into()).collect();
    CertifiedKey::from_der(chain_der, der, &schedscope_https::crypto::provider())
        .map_err(|error| bad_key(&error))?;
    let key = PrivateKey::from_pem(key).map_err(|error| bad_key(&error))?;
    Ok(ClientCert::new_with_certs(&chain, key))
}
