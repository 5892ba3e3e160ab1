//! Selects a context's cluster and user from the kubeconfig, as kubectl does.

pub(crate) mod files;

use std::path::Path;

use kube::Config;
use kube::config::{AuthInfo, Cluster, KubeconfigError, LoadDataError};
use secrecy::ExposeSecret as _;
use serde::Deserialize;

use self::files::{FileError, Files};
use crate::connect::{ConnectError, Connection, ConnectionInfo, describe_error, parse_server};
use crate::transport::{certificates_in, decode};

#[derive(Default, Deserialize)]
#[serde(default)]
struct Context {
    cluster: String,
    user: String,
    namespace: String,
}

/// Returns the client configuration for the context, cluster and user that the flags or the kubeconfig select.
pub(crate) fn select(files: &Files, flags: &Connection) -> Result<(Config, ConnectionInfo), ConnectError> {
    let location = flags.kubeconfig.as_deref().unwrap_or(Path::new("the kubeconfig"));
    let invalid = |error: KubeconfigError| ConnectError::Kubeconfig {
        location: location.display().to_string(),
        error: describe_error(&error),
    };

    let name = flags.context.as_deref().or(files.current_context()).filter(|name| !name.is_empty());
    let context: Context = match name {
        Some(name) => {
            files.entry("context", name)?.ok_or_else(|| invalid(KubeconfigError::LoadContext(name.into())))?.0
        }
        None if flags.cluster.is_some() || flags.server.is_some() => Context::default(),
        None => return Err(invalid(KubeconfigError::CurrentContextNotSet)),
    };

    let cluster_name = flags.cluster.clone().unwrap_or(context.cluster);
    let mut cluster = match files.entry::<Cluster>("cluster", &cluster_name)? {
        Some((mut cluster, file)) => {
            resolve(&mut cluster.certificate_authority, file);
            cluster
        }
        None if flags.cluster.is_none() && flags.server.is_some() => Cluster::default(),
        None => return Err(invalid(KubeconfigError::LoadClusterOfContext(cluster_name))),
    };
    if let Some(server) = &flags.server {
        cluster.server = Some(parse_server(server)?.to_string());
    }

    let user_name = flags.user.clone().unwrap_or(context.user);
    let mut config = config_of(cluster, user(files, &user_name)?).map_err(invalid)?;
    if !context.namespace.is_empty() {
        config.default_namespace = context.namespace;
    }

    let target = ConnectionInfo {
        is_from_kubeconfig: name.is_some(),
        context: name.unwrap_or_default().to_owned(),
        user: user_name,
        ..ConnectionInfo::default()
    };
    Ok((config, target))
}

/// Returns a user. One that does not exist has no credentials.
fn user(files: &Files, name: &str) -> Result<AuthInfo, FileError> {
    let Some((mut user, file)) = files.entry::<AuthInfo>("user", name)? else {
        return Ok(AuthInfo::default());
    };
    for path in [&mut user.client_certificate, &mut user.client_key, &mut user.token_file] {
        resolve(path, file);
    }

    // A command without a directory is searched for in `PATH`.
    if let Some(exec) = &mut user.exec
        && exec.command.as_ref().is_some_and(|command| command.contains(std::path::is_separator))
    {
        resolve(&mut exec.command, file);
    }
    Ok(user)
}

/// Makes a path relative to the directory of the kubeconfig that has it.
fn resolve(path: &mut Option<String>, kubeconfig: &Path) {
    if let (Some(path), Some(directory)) = (path.as_mut().filter(|it| !it.is_empty()), kubeconfig.parent()) {
        *path = directory.join(&path).to_string_lossy().into_owned();
    }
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
