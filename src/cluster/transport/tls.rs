//! The TLS settings for the API server. They accept the certificates that kubectl accepts.
//!
//! rustls verifies every chain. It differs from Go's `crypto/x509` at the two ends of a chain: it refuses a server
//! certificate that is itself trusted or marked as a CA, and it does not check a root's validity or whether that is a CA.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use kube::Config;
use kube::client::ConfigExt as _;
use kube::config::AuthInfo;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};
use secrecy::ExposeSecret as _;
use tower::BoxError;
use x509_parser::certificate::X509Certificate;
use x509_parser::oid_registry::{OID_PKCS1_SHA1WITHRSA, OID_SHA1_WITH_RSA};

/// An unusable certificate or key. No message quotes one.
#[derive(Debug, thiserror::Error)]
enum TlsError {
    #[error("cannot read {}: {error}", path.display())]
    File { path: PathBuf, error: std::io::Error },
    #[error("{0}-data is not valid base64")]
    Base64(&'static str),
    #[error("{0} has no certificate in PEM format")]
    NoCertificate(&'static str),
    #[error("client-certificate requires client-key, with an unencrypted key in PEM format")]
    NoKey,
    #[error("client-key is not supported: it must be RSA with at least 2048 bits, P-256, P-384 or Ed25519")]
    UnsupportedKey,
    #[error("client-key does not match client-certificate")]
    KeyMismatch,
}

/// Decodes a `-data` field, which may have line breaks.
pub(crate) fn decode(data: &str) -> Result<Vec<u8>, base64::DecodeError> {
    STANDARD.decode(data.replace(['\r', '\n'], ""))
}

/// Returns the certificates in PEM data. Other blocks, and damaged ones, are skipped.
pub(crate) fn certificates_in(pem: &[u8]) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem).filter_map(Result::ok).collect()
}

fn parse<'a>(certificate: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    x509_parser::parse_x509_certificate(certificate).ok().map(|(_, parsed)| parsed)
}

pub(super) fn client_config(config: &Config) -> Result<ClientConfig, BoxError> {
    let provider = Arc::new(schedscope_https::crypto::provider());
    let has_authorities = config.root_cert.is_some() || config.root_cert_file.is_some();

    let mut tls = if has_authorities && !config.accept_invalid_certs {
        let verifier = Arc::new(Authorities::new(config, Arc::clone(&provider))?);
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()?;
        builder.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth()
    } else {
        // kube uses the roots of the system, or verifies nothing.
        let mut anonymous = Config::new(config.cluster_url.clone());
        anonymous.accept_invalid_certs = config.accept_invalid_certs;
        anonymous.rustls_client_config()?
    };

    if let Some(identity) = identity(&config.auth_info, &provider)? {
        tls.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(identity));
    }
    Ok(tls)
}

/// Loads the client certificate and its key. rustls's own loader refuses X.509 v1, which an API server accepts.
fn identity(user: &AuthInfo, provider: &CryptoProvider) -> Result<Option<CertifiedKey>, TlsError> {
    const CERTIFICATE: &str = "client-certificate";
    let Some(pem) =
        load(CERTIFICATE, user.client_certificate_data.as_deref(), user.client_certificate.as_deref())?
    else {
        return Ok(None);
    };
    let chain = certificates_in(&pem);
    let leaf = chain.first().and_then(parse).ok_or(TlsError::NoCertificate(CERTIFICATE))?;

    let key_data = user.client_key_data.as_ref().map(|data| data.expose_secret());
    let pem = load("client-key", key_data, user.client_key.as_deref())?.ok_or(TlsError::NoKey)?;
    let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|_| TlsError::NoKey)?;
    let key = provider.key_provider.load_private_key(key).map_err(|_| TlsError::UnsupportedKey)?;

    if key.public_key().is_some_and(|public| *public != *leaf.public_key().raw) {
        return Err(TlsError::KeyMismatch);
    }
    Ok(Some(CertifiedKey::new(chain.clone(), key)))
}

fn load(field: &'static str, data: Option<&str>, path: Option<&str>) -> Result<Option<Vec<u8>>, TlsError> {
    match data {
        Some(data) => decode(data).map(Some).map_err(|_| TlsError::Base64(field)),
        None => path.map(|path| read(path.into())).transpose(),
    }
}

fn read(path: PathBuf) -> Result<Vec<u8>, TlsError> {
    schedscope_files::read(&path).map_err(|error| TlsError::File { path, error })
}

/// Verifies a server against the certificates of `certificate-authority`.
#[derive(Debug)]
struct Authorities {
    /// Read again for each connection, because the CA of a cluster can be rotated.
    file: Option<PathBuf>,
    last_read: Mutex<Vec<CertificateDer<'static>>>,
    provider: Arc<CryptoProvider>,
}

impl Authorities {
    fn new(config: &Config, provider: Arc<CryptoProvider>) -> Result<Self, TlsError> {
        let certificates = match &config.root_cert_file {
            Some(path) => certificates_in(&read(path.clone())?),
            None => config.root_cert.iter().flatten().cloned().map(CertificateDer::from).collect(),
        };
        if certificates.is_empty() {
            return Err(TlsError::NoCertificate("certificate-authority"));
        }
        Ok(Self { file: config.root_cert_file.clone(), last_read: Mutex::new(certificates), provider })
    }

    fn current(&self) -> Vec<CertificateDer<'static>> {
        let mut last_read = self.last_read.lock().unwrap_or_else(PoisonError::into_inner);
        // A file that is missing or empty is being replaced.
        let reread = self.file.clone().and_then(|path| read(path).ok()).map(|pem| certificates_in(&pem));
        if let Some(certificates) = reread.filter(|certificates| !certificates.is_empty()) {
            *last_read = certificates;
        }
        last_read.clone()
    }
}

fn check_validity(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    let validity = certificate.validity();
    if now < validity.not_before.timestamp() {
        Err(CertificateError::NotValidYet)
    } else if validity.not_after.timestamp() < now {
        Err(CertificateError::Expired)
    } else {
        Ok(())
    }
}

/// Returns whether a trusted certificate can be the root of a chain (RFC 5280, 4.2.1.3 and 4.2.1.9).
fn can_sign(root: &X509Certificate<'_>, now: UnixTime) -> bool {
    let has_no_extensions = root.version().0 == 0;
    let signs_certificates =
        root.key_usage().is_ok_and(|usage| usage.is_none_or(|it| it.value.key_cert_sign()));
    (root.is_ca() || has_no_extensions) && signs_certificates && check_validity(root, now).is_ok()
}

/// Returns whether `root` has signed `leaf`, and has no constraint that this would have to check.
fn has_signed(root: &X509Certificate<'_>, leaf: &X509Certificate<'_>) -> bool {
    let is_weak = [OID_PKCS1_SHA1WITHRSA, OID_SHA1_WITH_RSA].contains(&leaf.signature_algorithm.algorithm);
    let is_unconstrained = matches!(root.name_constraints(), Ok(None));
    !is_weak
        && is_unconstrained
        && root.subject() == leaf.issuer()
        && leaf.verify_signature(Some(root.public_key())).is_ok()
}

/// Checks the validity period and the extended key usage of a server certificate, as rustls does. Unlike rustls,
/// accepts a certificate that is also a CA.
fn check_leaf(leaf: &X509Certificate<'_>, now: UnixTime) -> Result<(), CertificateError> {
    check_validity(leaf, now)?;

    let usage = leaf.extended_key_usage().map_err(|_| CertificateError::BadEncoding)?;
    if usage.is_none_or(|it| it.value.server_auth || it.value.any) {
        Ok(())
    } else {
        Err(CertificateError::InvalidPurpose)
    }
}

impl ServerCertVerifier for Authorities {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let trusted = self.current();
        let roots =
            || trusted.iter().filter_map(|der| Some((der, parse(der).filter(|root| can_sign(root, now))?)));
        let parsed = ParsedCertificate::try_from(end_entity)?;
        let leaf = parse(end_entity).ok_or(CertificateError::BadEncoding)?;

        let is_trusted = trusted.iter().any(|certificate| certificate == end_entity);
        if is_trusted || leaf.is_ca() && roots().any(|(_, root)| has_signed(&root, &leaf)) {
            check_leaf(&leaf, now)?;
        } else {
            let mut store = RootCertStore::empty();
            store.add_parsable_certificates(roots().map(|(der, _)| der.clone()));
            let algorithms = self.provider.signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(&parsed, &store, intermediates, now, algorithms)?;
        }

        verify_server_name(&parsed, server_name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(
            message,
            certificate,
            signature,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
