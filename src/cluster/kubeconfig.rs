//! Reads the kubeconfig files, and selects a context's cluster and user as kubectl does.
//!
//! kube's own loader fails on a file in `KUBECONFIG` that does not exist, and on values of `NO_PROXY` that kubectl accepts.
//! See <https://kubernetes.io/docs/concepts/configuration/organize-cluster-access-kubeconfig/#merging-kubeconfig-files>.

use std::io::ErrorKind;
use std::path::PathBuf;

use kube::Config;
use kube::config::{AuthInfo, Cluster, Kubeconfig, KubeconfigError, LoadDataError};
use secrecy::ExposeSecret as _;

use crate::connect::{Connection, ConnectionInfo, parse_server};
use crate::transport::{certificates_in, decode};

/// Merges those of the files in `KUBECONFIG` that exist, or reads `~/.kube/config` if it has none.
pub(crate) fn read_default(paths: &[PathBuf]) -> Result<Kubeconfig, KubeconfigError> {
    if paths.is_empty() {
        return Kubeconfig::read();
    }

    let mut merged: Option<Kubeconfig> = None;
    let mut missing = KubeconfigError::FindPath;
    for path in paths {
        let mut next = match Kubeconfig::read_from(path) {
            Err(KubeconfigError::ReadConfig(error, path)) if error.kind() == ErrorKind::NotFound => {
                missing = KubeconfigError::ReadConfig(error, path);
                continue;
            }
            result => result?,
        };

        // kubectl writes an empty name to a file that selects no context.
        clear_if_empty(&mut next.current_context);
        merged = Some(merged.unwrap_or_default().merge(next)?);
    }
    merged.ok_or(missing)
}

/// Returns the client configuration for the context, cluster and user that the flags or the kubeconfig select.
pub(crate) fn select(
    kubeconfig: Kubeconfig,
    flags: &Connection,
) -> Result<(Config, ConnectionInfo), KubeconfigError> {
    let name = flags.context.clone().or(kubeconfig.current_context).filter(|name| !name.is_empty());
    let context = match &name {
        Some(name) => {
            let named = kubeconfig.contexts.into_iter().find(|named| named.name == *name);
            named.and_then(|named| named.context).ok_or_else(|| KubeconfigError::LoadContext(name.clone()))?
        }
        None if flags.cluster.is_some() || flags.server.is_some() => kube::config::Context::default(),
        None => return Err(KubeconfigError::CurrentContextNotSet),
    };

    let cluster_name = flags.cluster.clone().unwrap_or(context.cluster);
    let cluster = kubeconfig.clusters.into_iter().find(|named| named.name == cluster_name);
    let mut cluster = match cluster.and_then(|named| named.cluster) {
        Some(cluster) => cluster,
        None if flags.cluster.is_none() && flags.server.is_some() => Cluster::default(),
        None => return Err(KubeconfigError::LoadClusterOfContext(cluster_name)),
    };
    if let Some(server) = &flags.server {
        cluster.server = Some(parse_server(server).map_err(KubeconfigError::ParseClusterUrl)?.to_string());
    }

    let user_name = flags.user.clone().or(context.user).unwrap_or_default();
    let user = kubeconfig.auth_infos.into_iter().find(|named| named.name == user_name);
    let mut config = config_of(cluster, user.and_then(|named| named.auth_info).unwrap_or_default())?;
    if let Some(namespace) = context.namespace.filter(|namespace| !namespace.is_empty()) {
        config.default_namespace = namespace;
    }

    let target = ConnectionInfo {
        is_from_kubeconfig: name.is_some(),
        context: name.unwrap_or_default(),
        user: user_name,
        ..ConnectionInfo::default()
    };
    Ok((config, target))
}

fn config_of(mut cluster: Cluster, mut user: AuthInfo) -> Result<Config, KubeconfigError> {
    let texts = [
        &mut cluster.certificate_authority,
        &mut cluster.certificate_authority_data,
        &mut cluster.proxy_url,
        &mut cluster.tls_server_name,
        &mut user.client_certificate,
        &mut user.client_certificate_data,
        &mut user.client_key,
        &mut user.token_file,
        &mut user.username,
        &mut user.impersonate,
    ];
    texts.into_iter().for_each(clear_if_empty);
    for secret in [&mut user.token, &mut user.client_key_data] {
        secret.take_if(|secret| secret.expose_secret().is_empty());
    }

    if let Some(exec) = user.exec.as_mut().filter(|exec| exec.provide_cluster_info) {
        exec.cluster = Some((&cluster).try_into()?);
    }

    let server = cluster.server.ok_or(KubeconfigError::MissingClusterUrl)?;
    let server = if server.contains("://") { server } else { format!("http://{server}") };
    let mut config = Config::new(server.parse().map_err(KubeconfigError::ParseClusterUrl)?);

    // Credentials are not sent without TLS.
    config.auth_info = if config.cluster_url.scheme_str() == Some("https") {
        user
    } else {
        let AuthInfo { impersonate, impersonate_uid, impersonate_groups, impersonate_user_extra, .. } = user;
        AuthInfo {
            impersonate,
            impersonate_uid,
            impersonate_groups,
            impersonate_user_extra,
            ..AuthInfo::default()
        }
    };
    config.accept_invalid_certs = cluster.insecure_skip_tls_verify.unwrap_or(false);
    config.disable_compression = cluster.disable_compression.unwrap_or(false);
    config.tls_server_name = cluster.tls_server_name;
    config.proxy_url =
        cluster.proxy_url.map(|url| url.parse()).transpose().map_err(KubeconfigError::ParseProxyUrl)?;

    match cluster.certificate_authority_data {
        Some(data) => {
            let invalid =
                |error| KubeconfigError::LoadCertificateAuthority(LoadDataError::DecodeBase64(error));
            config.root_cert = Some(
                certificates_in(&decode(&data).map_err(invalid)?).iter().map(|it| it.to_vec()).collect(),
            );
        }
        None => config.root_cert_file = cluster.certificate_authority.map(Into::into),
    }
    Ok(config)
}

fn clear_if_empty(text: &mut Option<String>) {
    text.take_if(|text| text.is_empty());
}
