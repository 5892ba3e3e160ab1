//! Reads a live cluster once by listing every kind, without watches or writes.

use kube::api::ListParams;
use kube::{Api, Client};

use schedscope_api::{Kind, Object};

use crate::connect::describe_error;
use crate::reflector::{NON_TERMINAL_PODS, api_resource, decode};

/// Number of objects per list page.
const PAGE_SIZE: u32 = 500;

/// The result of reading a cluster.
#[derive(Debug, Default)]
pub struct ReadOnce {
    /// The objects.
    pub objects: Vec<Object>,
    /// Warnings about kinds and objects that could not be read.
    pub notes: Vec<String>,
}

/// An error reading the cluster.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("listing {resource}: {error}")]
pub struct ReadOnceError {
    /// The resource that could not be listed.
    pub resource: &'static str,
    /// The error message.
    pub error: String,
}

/// Lists each of the kinds. A kind that is not served or is forbidden produces a note.
///
/// # Errors
/// Returns an error if a list fails, or if nodes or pods are not served or are forbidden.
pub async fn read_once(client: &Client, kinds: &[Kind]) -> Result<ReadOnce, ReadOnceError> {
    let mut result = ReadOnce::default();
    for kind in kinds {
        list(client, *kind, &mut result).await?;
    }
    Ok(result)
}

async fn list(client: &Client, kind: Kind, result: &mut ReadOnce) -> Result<(), ReadOnceError> {
    let api: Api<kube::api::DynamicObject> = Api::all_with(client.clone(), &api_resource(kind));
    let mut params = ListParams::default().limit(PAGE_SIZE);
    if kind == Kind::Pod {
        params = params.fields(NON_TERMINAL_PODS);
    }
    let failure = |error| ReadOnceError { resource: kind.resource(), error };
    loop {
        let page = match api.list(&params).await {
            Ok(page) => page,
            Err(kube::Error::Api(status)) if matches!(status.code, 403 | 404) => {
                if matches!(kind, Kind::Node | Kind::Pod) {
                    return Err(failure(status.message.clone()));
                }
                let reason =
                    if status.code == 404 { "not served by the API server" } else { &status.message };
                result.notes.push(format!("{} are skipped: {reason}", kind.resource()));
                return Ok(());
            }
            Err(error) => return Err(failure(describe_error(&error))),
        };
        for object in page.items {
            match decode(kind, object) {
                Ok(object) => result.objects.push(object),
                Err((key, error)) => {
                    result.notes.push(format!("{} {key} is skipped: {error}", kind.as_str().to_lowercase()));
                }
            }
        }
        match page.metadata.continue_.filter(|token| !token.is_empty()) {
            Some(token) => params = params.continue_token(&token),
            None => return Ok(()),
        }
    }
}
