//! TLS setup: the serving certificate, loaded or self-signed, and client certificate verification.
//!
//! Follows `SecureServingOptions` in `k8s.io/apiserver`: without certificate files, a certificate for
//! `localhost` is generated in memory or in `--cert-dir`. A client certificate is requested but not required.
//! It is verified per request rather than in the handshake, so that an invalid one results in a 401.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ClientHello, ResolvesServerCert, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{DigitallySignedStruct, DistinguishedName, Error, RootCertStore, ServerConfig, SignatureScheme};
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate};

use schedscope_files::Output;

use crate::policy::{PolicyError, TlsPolicy};

/// Base name of the files in `--cert-dir`.
const PAIR_NAME: &str = "kube-scheduler";

/// The source of the serving certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CertOptions {
    /// `--tls-cert-file`: the certificate followed by any intermediates.
    pub cert_file: Option<PathBuf>,
    /// `--tls-private-key-file`.
    pub key_file: Option<PathBuf>,
    /// `--cert-dir`: the directory in which a certificate is generated if none is given.
    pub dir: Option<PathBuf>,
}

/// An error in loading or generating the serving certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertError {
    /// Only one of the certificate and key files was given.
    #[error("--tls-cert-file and --tls-private-key-file must be specified together")]
    IncompletePair,
    /// A file cannot be read or written.
    #[error("{}: {error}", path.display())]
    File {
        /// Path of the file.
        path: PathBuf,
        /// The error message.
        error: String,
    },
    /// A self-signed certificate could not be generated.
    #[error("generating a certificate: {0}")]
    Generate(String),
    /// The key does not match the certificate, or the pair is otherwise unusable.
    #[error("the server's certificate: {0}")]
    Unusable(String),
    /// The TLS flags are invalid.
    #[error(transparent)]
    Policy(#[from] PolicyError),
}

/// An error in a PEM bundle of certificates.
#[derive(Debug, thiserror::Error)]
pub enum PemError {
    /// The bundle is not valid PEM.
    #[error("{0}")]
    Syntax(rustls::pki_types::pem::Error),
    /// The bundle is empty.
    #[error("no certificate found")]
    NoCertificate,
    /// A certificate cannot be used as a CA.
    #[error(transparent)]
    Certificate(#[from] Error),
    /// No verifier can be built from the certificates.
    #[error(transparent)]
    Verifier(#[from] VerifierBuilderError),
}

fn generate_error(error: impl std::fmt::Display) -> CertError {
    CertError::Generate(error.to_string())
}

fn file_error(path: &Path, error: &dyn std::fmt::Display) -> CertError {
    CertError::File { path: path.to_owned(), error: error.to_string() }
}

fn provider() -> Arc<CryptoProvider> {
    Arc::new(crate::crypto::provider())
}

/// A reloadable serving certificate.
#[derive(Debug)]
pub struct ServingCert {
    /// The certificate and key files; `None` if the pair was generated in memory.
    files: Option<[PathBuf; 2]>,
    current: RwLock<Arc<CertifiedKey>>,
}

impl ServingCert {
    /// Loads or generates the serving certificate.
    ///
    /// # Errors
    /// Returns an error if the certificate cannot be read, generated or used.
    pub fn new(options: &CertOptions) -> Result<Self, CertError> {
        let files = match (&options.cert_file, &options.key_file) {
            (Some(cert_file), Some(key_file)) => Some([cert_file.clone(), key_file.clone()]),
            (None, None) => options.dir.as_deref().map(load_or_generate).transpose()?,
            _ => return Err(CertError::IncompletePair),
        };
        let pair = match &files {
            Some([cert_file, key_file]) => read_pair(cert_file, key_file)?,
            None => {
                let (cert, key) = generate_pair("127.0.0.1")?;
                parse_pair(&cert, &key)?
            }
        };
        Ok(Self { files, current: RwLock::new(Arc::new(certified_key(pair)?)) })
    }

    /// Returns the certificate and key files; empty if the pair was generated in memory.
    pub fn files(&self) -> Vec<PathBuf> {
        self.files.iter().flatten().cloned().collect()
    }

    /// Returns the common name and the DNS names of the current certificate.
    pub(crate) fn names(&self) -> Vec<String> {
        let current = Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner));
        let Some(Ok((_, cert))) = current.cert.first().map(|der| X509Certificate::from_der(der)) else {
            return Vec::new();
        };
        let common = cert.subject().iter_common_name().filter_map(|name| name.as_str().ok());
        let extension = cert.subject_alternative_name().ok().flatten();
        let alternative =
            extension.iter().flat_map(|it| &it.value.general_names).filter_map(|name| match name {
                GeneralName::DNSName(name) => Some(*name),
                _ => None,
            });
        common.chain(alternative).map(str::to_owned).collect()
    }

    /// Reloads the files. Returns whether the certificate changed.
    ///
    /// # Errors
    /// Returns an error if the files cannot be read or used. The previous certificate stays in use.
    pub fn reload(&self) -> Result<bool, CertError> {
        let Some([cert_file, key_file]) = &self.files else { return Ok(false) };
        let new = certified_key(read_pair(cert_file, key_file)?)?;
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        let is_new = current.cert != new.cert;
        *current = Arc::new(new);
        Ok(is_new)
    }
}

impl ResolvesServerCert for ServingCert {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner)))
    }
}

/// Returns the paths of the pair in `--cert-dir`, generating the pair if it does not exist.
fn load_or_generate(dir: &Path) -> Result<[PathBuf; 2], CertError> {
    let cert_file = dir.join(format!("{PAIR_NAME}.crt"));
    let key_file = dir.join(format!("{PAIR_NAME}.key"));
    if !(cert_file.exists() && key_file.exists()) {
        let (cert, key) = generate_pair("127.0.0.1")?;
        fs::create_dir_all(dir).map_err(|error| file_error(dir, &error))?;

        // A certificate must not stay beside the key of another.
        let write = || {
            let cert = Output::new(&cert_file).public().replacing(true).stage(cert)?;
            Output::new(&key_file).replacing(true).write(key)?;
            cert.commit()
        };
        write().map_err(generate_error)?;
    }
    Ok([cert_file, key_file])
}

/// Generates a self-signed certificate for `address`. Returns the TLS configuration and the certificate in
/// PEM format.
///
/// # Errors
/// Returns an error if the certificate cannot be generated.
pub fn self_signed(address: &str) -> Result<(ServerConfig, String), CertError> {
    let (cert, key) = generate_pair(address)?;
    let pair = certified_key(parse_pair(&cert, &key)?)?;
    let serving = ServingCert { files: None, current: RwLock::new(Arc::new(pair)) };
    Ok((server_config(Arc::new(serving), &TlsPolicy::default())?, cert))
}

/// Builds the TLS server configuration.
///
/// # Errors
/// Returns an error if TLS cannot be set up.
pub fn server_config(
    cert: Arc<dyn ResolvesServerCert>,
    policy: &TlsPolicy,
) -> Result<ServerConfig, CertError> {
    let unusable = |error: Error| CertError::Unusable(error.to_string());
    let allowed = policy.provider()?;
    let versions: Vec<_> = allowed.cipher_suites.iter().map(|suite| suite.version()).collect();
    let mut config = ServerConfig::builder_with_provider(Arc::new(allowed))
        .with_protocol_versions(&versions)
        .map_err(unusable)?
        .with_client_cert_verifier(Arc::new(AnyCertificate(provider())))
        .with_cert_resolver(cert);
    let http2 = (!policy.disables_http2).then(|| b"h2".to_vec());
    config.alpn_protocols = http2.into_iter().chain([b"http/1.1".to_vec()]).collect();
    Ok(config)
}

/// Builds a `CertifiedKey`, checking that the key matches the certificate.
fn certified_key((certs, key): Pair) -> Result<CertifiedKey, CertError> {
    CertifiedKey::from_der(certs, key, &provider()).map_err(|error| CertError::Unusable(error.to_string()))
}

type Pair = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

fn read_pair(cert_file: &Path, key_file: &Path) -> Result<Pair, CertError> {
    let read = |path: &Path| schedscope_files::read(path).map_err(|error| file_error(path, &error));
    let cert = read(cert_file)?;
    let key = read(key_file)?;
    let certs = parse_certs(&cert).map_err(|error| file_error(cert_file, &error))?;
    let key = PrivateKeyDer::from_pem_slice(&key).map_err(|_| {
        // Omit the parser's error, so that the file's contents are not leaked.
        file_error(key_file, &"no valid private key found")
    })?;
    Ok((certs, key))
}

fn parse_pair(cert: &str, key: &str) -> Result<Pair, CertError> {
    let certs = parse_certs(cert.as_bytes()).map_err(generate_error)?;
    Ok((certs, PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(generate_error)?))
}

fn parse_certs(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemError> {
    let certs =
        CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>().map_err(PemError::Syntax)?;
    if certs.is_empty() { Err(PemError::NoCertificate) } else { Ok(certs) }
}

/// Returns a self-signed certificate for `localhost` and `address`, and its key, as PEM.
fn generate_pair(address: &str) -> Result<(String, String), CertError> {
    let names = vec!["localhost".to_owned(), address.to_owned()];
    let pair = rcgen::generate_simple_self_signed(names).map_err(generate_error)?;
    Ok((pair.cert.pem(), pair.signing_key.serialize_pem()))
}

/// Builds a client certificate verifier from a PEM CA bundle.
///
/// # Errors
/// Returns an error if the bundle contains no valid CA certificate.
pub fn client_verifier(authorities: &[u8]) -> Result<Arc<dyn ClientCertVerifier>, PemError> {
    let mut roots = RootCertStore::empty();
    for cert in parse_certs(authorities)? {
        roots.add(cert)?;
    }
    Ok(WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider()).build()?)
}

/// Requests a client certificate and accepts any for which the client holds the private key.
#[derive(Debug)]
struct AnyCertificate(Arc<CryptoProvider>);

impl ClientCertVerifier for AnyCertificate {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn verify_client_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, dss, &self.0.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.0.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}
