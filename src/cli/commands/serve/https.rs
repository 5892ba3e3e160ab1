//! Starts the HTTPS server of `serve`, with its certificates, authentication and authorization.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use kube::{Client, Config};
use schedscope_cluster::connect::{self, Connection};
use schedscope_cluster::login::Login;
use schedscope_cluster::metrics::registry::Registry;
use schedscope_cluster::metrics::work_queue::WorkQueue;
use schedscope_cluster::reload::watch_files;
use schedscope_https::certs::{CertError, CertOptions, ServingCert, server_config};
use schedscope_https::listener::{self, Limits};
use schedscope_https::policy::TlsPolicy;
use schedscope_https::sni::ServingCerts;
use schedscope_session::serving::auth::{CacheTtls, Guard, GuardOptions};
use schedscope_session::serving::authorities::{Authorities, AuthorityOptions, ProxyHeaders};
use schedscope_session::serving::http::{Endpoints, serve};

use crate::cli::commands::serve::args::ServerArgs;
use crate::cli::sources::connection::from_environment;

/// Returns a client for TokenReviews or SubjectAccessReviews, from `kubeconfig` or else the pod's service
/// account. Returns `None` if neither is available.
async fn review_client(kubeconfig: Option<&Path>, flag: &str) -> anyhow::Result<Option<Client>> {
    let connection = Connection { kubeconfig: kubeconfig.map(Path::to_owned), ..from_environment() };
    let config = match kubeconfig {
        Some(_) => connect::configure(&connection).with_context(|| format!("--{flag}"))?.0,
        None => match Config::incluster() {
            Ok(config) => config.into(),
            Err(_) => return Ok(None),
        },
    };
    Ok(Some(connect::client(config, &Login::default()).await?))
}

/// Starts the HTTPS server, unless `--secure-port` is 0.
pub(super) async fn listen(args: &ServerArgs, endpoints: &Arc<Endpoints>) -> anyhow::Result<()> {
    if args.secure_port == 0 {
        tracing::info!("HTTPS serving is disabled: --secure-port is 0");
        return Ok(());
    }

    let options = CertOptions {
        cert_file: args.tls_cert_file.clone(),
        key_file: args.tls_private_key_file.clone(),
        dir: args.cert_dir.clone(),
    };
    let certs = Arc::new(ServingCerts::new(&options, &args.tls_sni_cert_key)?);
    let policy = TlsPolicy {
        min_version: args.tls_min_version.unwrap_or_default(),
        cipher_suites: items(&args.tls_cipher_suites),
        curves: args.tls_curve_preferences.clone(),
        disables_http2: args.disable_http2_serving,
    };
    let tls = server_config(Arc::<ServingCerts>::clone(&certs), &policy)?;

    let proxy = &args.proxy;
    let proxy_ca = proxy.requestheader_client_ca_file.clone().map(|path| {
        let headers = ProxyHeaders {
            allowed_names: items(&proxy.requestheader_allowed_names),
            user: items(&proxy.requestheader_username_headers),
            uid: items(&proxy.requestheader_uid_headers),
            group: items(&proxy.requestheader_group_headers),
            extra_prefix: items(&proxy.requestheader_extra_headers_prefix),
        };
        (path, headers)
    });
    let authorities = Authorities::new(AuthorityOptions {
        client_ca: args.client_ca_file.clone(),
        proxy_ca,
        lookup_in_cluster: !args.authentication_skip_lookup,
    });
    let authorities = Arc::new(authorities?);

    let authentication = args.authentication_kubeconfig.as_deref();
    let authorization = args.authorization_kubeconfig.as_deref();
    let token_review_client = review_client(authentication, "authentication-kubeconfig").await?;
    let access_review_client = review_client(authorization, "authorization-kubeconfig").await?;
    if token_review_client.is_none() {
        tracing::warn!("No authentication-kubeconfig provided, so bearer tokens won't work");
    }
    if access_review_client.is_none() {
        tracing::warn!(
            "No authorization-kubeconfig provided, so SubjectAccessReview of authorization tokens won't work"
        );
    }

    let client = token_review_client.clone();
    if !args.authentication_tolerate_lookup_failure
        && let Some(client) = &client
    {
        authorities.check_lookup(client).await.context("--authentication-tolerate-lookup-failure=false")?;
    }

    let guard = Arc::new(Guard::new(GuardOptions {
        token_review_client,
        access_review_client,
        authorities: Arc::clone(&authorities),
        always_allow_paths: items(&args.authorization_always_allow_paths),
        cache_ttls: CacheTtls {
            token: args.authentication_token_webhook_cache_ttl,
            authorized: args.authorization_webhook_cache_authorized_ttl,
            unauthorized: args.authorization_webhook_cache_unauthorized_ttl,
        },
    }));

    let address = SocketAddr::new(args.bind_address, args.secure_port);
    let bind = if args.permit_port_sharing { listener::bind_shared } else { listener::bind };
    let listener = bind(address).with_context(|| format!("--secure-port: listening on {address}"))?;
    tracing::info!(address = %address, "Serving securely");

    let registry = Arc::clone(&endpoints.registry);
    tokio::spawn(async move { authorities.run(client, &registry).await });
    let named = certs.named_certs().map(|cert| ("DynamicCABundle-sni-serving-cert", cert));
    for (queue_name, cert) in named.chain([("DynamicCABundle-serving-cert", certs.default_cert())]) {
        tokio::spawn(reload_certificate(queue_name, Arc::clone(cert), Arc::clone(&endpoints.registry)));
    }

    let mut limits = Limits::default();
    if args.http2_max_streams_per_connection > 0 {
        limits.streams = args.http2_max_streams_per_connection;
    }
    tokio::spawn(serve(listener, tls, limits, guard, Arc::clone(endpoints)));
    Ok(())
}

/// Reloads a serving certificate when its files change.
async fn reload_certificate(queue_name: &'static str, cert: Arc<ServingCert>, registry: Arc<Registry>) {
    // The work queue of the controller that applies the certificate. A reloaded certificate takes effect
    // immediately.
    let apply_queue = WorkQueue::new(&registry, "DynamicServingCertificateController");
    let apply = || apply_queue.run(|| Ok::<_, CertError>(true));
    let files = cert.files();
    if apply().is_err() || files.is_empty() {
        return;
    }
    let queue = WorkQueue::new(&registry, queue_name);
    watch_files("serving-cert", files, queue, || if cert.reload()? { apply() } else { Ok(false) }).await;
}

/// Returns the items of a list flag. An empty value, as in `--flag=`, is an empty list.
fn items(values: &[String]) -> Vec<String> {
    values.iter().filter(|value| !value.is_empty()).cloned().collect()
}
