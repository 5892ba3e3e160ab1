//! Delegated authentication and authorization, as in `k8s.io/apiserver`.
//!
//! Authenticators are tried in order: front proxy headers with a certificate from the request-header CA, a
//! client certificate, a bearer token through a TokenReview, and finally `system:anonymous`. A request with
//! only invalid credentials is rejected. Always-allowed paths and members of `system:masters` are authorized
//! directly; everything else requires a SubjectAccessReview. Review results are cached.
//!
//! Any client can trigger a review, and each review is a request to the API server, so their number is
//! limited. A request without a token for an always-allowed path, such as a health probe, needs no review and never waits.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use http::HeaderMap;
use http::header::AUTHORIZATION;
use k8s_openapi::api::authentication::v1::{TokenReview, TokenReviewSpec};
use k8s_openapi::api::authorization::v1::{
    NonResourceAttributes, SubjectAccessReview, SubjectAccessReviewSpec,
};
use kube::api::PostParams;
use kube::{Api, Client};
use rustls::pki_types::CertificateDer;
use tokio::sync::Semaphore;

use schedscope_cluster::connect::describe_error;

use super::authorities::{AuthResult, Authorities, User};
use super::recording::RECORDING_PATH;

/// Maximum size of a token, or of a user and path, whose result is cached. Any client can choose them.
const MAX_CACHE_KEY_BYTES: usize = 4 << 10;
/// Maximum number of cached results. Expired entries are evicted when it is reached.
const CACHE_SIZE: usize = 4096;
/// Timeout of a review, including its time in the queue.
const REVIEW_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum number of reviews in flight to the API server.
const MAX_RUNNING_REVIEWS: usize = 8;
/// Maximum number of reviews that are in flight or queued.
const MAX_PENDING_REVIEWS: usize = 128;

#[derive(Debug, thiserror::Error)]
enum ReviewError {
    #[error("too many reviews are pending")]
    Overloaded,
    #[error("the API server did not respond in time")]
    Timeout,
    /// The error's text, without secrets.
    #[error("{0}")]
    Api(String),
}

struct ReviewQueue {
    pending: Semaphore,
    running: Semaphore,
}

impl ReviewQueue {
    fn new() -> Self {
        Self { pending: Semaphore::new(MAX_PENDING_REVIEWS), running: Semaphore::new(MAX_RUNNING_REVIEWS) }
    }

    async fn run<T>(&self, review: impl Future<Output = kube::Result<T>>) -> Result<T, ReviewError> {
        let _pending = self.pending.try_acquire().map_err(|_| ReviewError::Overloaded)?;
        let queued = async {
            let _running = self.running.acquire().await.map_err(|_| ReviewError::Overloaded)?;
            review.await.map_err(|error| ReviewError::Api(describe_error(&error)))
        };
        tokio::time::timeout(REVIEW_TIMEOUT, queued).await.map_err(|_| ReviewError::Timeout)?
    }
}

/// Why a request is not served. The text is the message for the client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denial {
    /// The credentials are invalid.
    #[error("Unauthorized")]
    Unauthorized,
    /// The user is not authorized.
    #[error("{message}")]
    Forbidden {
        /// The message, which names the user.
        message: String,
    },
    /// The request needs a review, and too many reviews are pending.
    #[error("Too many requests, please try again later.")]
    Overloaded,
    /// The access review failed.
    #[error("Internal Server Error: {path:?}: {message}")]
    Failed {
        /// The requested path.
        path: String,
        /// The error message.
        message: String,
    },
}

/// Options for a `Guard`.
pub struct GuardOptions {
    /// The client for TokenReviews. If `None`, bearer tokens are ignored.
    pub token_review_client: Option<Client>,
    /// The client for SubjectAccessReviews. If `None`, only requests that need no review are allowed.
    pub access_review_client: Option<Client>,
    /// Client CA and request-header (front proxy) authentication.
    pub authorities: Arc<Authorities>,
    /// `--authorization-always-allow-paths`.
    pub always_allow_paths: Vec<String>,
    /// How long review results are cached.
    pub cache_ttls: CacheTtls,
}

/// How long review results are cached. Zero disables caching.
#[derive(Clone, Copy, Debug, Default)]
pub struct CacheTtls {
    /// For TokenReviews.
    pub token: Duration,
    /// For SubjectAccessReviews that allow the request.
    pub authorized: Duration,
    /// For SubjectAccessReviews that deny the request.
    pub unauthorized: Duration,
}

type Cache<T> = Mutex<BTreeMap<String, (Instant, T)>>;

/// Authenticates and authorizes requests to the endpoints.
pub struct Guard {
    options: GuardOptions,
    users: Cache<Option<User>>,
    verdicts: Cache<(bool, String)>,
    reviews: ReviewQueue,
}

impl std::fmt::Debug for Guard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Guard")
    }
}

fn cached<T: Clone>(cache: &Cache<T>, key: &str) -> Option<T> {
    let cache = cache.lock().unwrap_or_else(PoisonError::into_inner);
    cache.get(key).filter(|(until, _)| *until > Instant::now()).map(|(_, value)| value.clone())
}

fn store<T>(cache: &Cache<T>, key: String, value: T, ttl: Duration) {
    if ttl.is_zero() || key.len() > MAX_CACHE_KEY_BYTES {
        return;
    }
    let mut cache = cache.lock().unwrap_or_else(PoisonError::into_inner);
    let now = Instant::now();
    if cache.len() >= CACHE_SIZE {
        cache.retain(|_, (until, _)| *until > now);
    }
    if cache.len() < CACHE_SIZE {
        cache.insert(key, (now + ttl, value));
    }
}

impl Guard {
    /// Creates a guard with empty caches.
    pub fn new(options: GuardOptions) -> Self {
        Self { options, users: Cache::default(), verdicts: Cache::default(), reviews: ReviewQueue::new() }
    }

    /// Authenticates and authorizes a request, and returns the name of its user.
    ///
    /// # Errors
    /// Returns why the request must not be served.
    pub async fn check(
        &self,
        certs: &[CertificateDer<'static>],
        headers: &HeaderMap,
        method: &str,
        path: &str,
    ) -> Result<String, Denial> {
        let user = match self.authenticate(certs, headers).await {
            Ok(user) => user,
            Err(ReviewError::Overloaded) => return Err(Denial::Overloaded),
            Err(error) => {
                tracing::error!(err = error.to_string(), "Unable to review a token");
                None
            }
        };
        let Some(user) = user else {
            tracing::error!(
                err = "invalid bearer token or certificate",
                "Unable to authenticate the request"
            );
            return Err(Denial::Unauthorized);
        };

        if (self.is_always_allowed(path) && path != RECORDING_PATH)
            || user.groups.iter().any(|group| group == "system:masters")
        {
            return Ok(user.name);
        }

        let verb = method.to_ascii_lowercase();
        match self.authorize(&user, &verb, path).await {
            Ok((true, _)) => Ok(user.name),
            Ok((false, reason)) => {
                let reason = if reason.is_empty() { reason } else { format!(": {reason}") };
                let message = format!("forbidden: User {:?} cannot {verb} path {path:?}{reason}", user.name);
                Err(Denial::Forbidden { message })
            }
            Err(ReviewError::Overloaded) => Err(Denial::Overloaded),
            Err(error) => Err(Denial::Failed { path: path.to_owned(), message: error.to_string() }),
        }
    }

    fn is_always_allowed(&self, path: &str) -> bool {
        self.options.always_allow_paths.iter().any(|pattern| match pattern.strip_suffix('*') {
            Some(prefix) => path.starts_with(prefix),
            None => path == pattern,
        })
    }

    /// Authenticates a request. Returns `None` if its credentials are invalid.
    async fn authenticate(
        &self,
        certs: &[CertificateDer<'static>],
        headers: &HeaderMap,
    ) -> Result<Option<User>, ReviewError> {
        let mut is_rejected = false;
        if let Some((leaf, intermediates)) = certs.split_first() {
            let authorities = &self.options.authorities;
            let proxy = authorities.authenticate_proxy(leaf, intermediates, headers);
            for result in [proxy, authorities.authenticate_client(leaf, intermediates)] {
                match result {
                    AuthResult::Authenticated(user) => return Ok(Some(user.authenticated())),
                    AuthResult::Rejected => is_rejected = true,
                    AuthResult::NoOpinion => {}
                }
            }
        }

        let anonymous = || Ok((!is_rejected).then(User::anonymous));
        let authorization = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        let Some(token) = authorization.and_then(bearer_token) else { return anonymous() };
        // Without a TokenReview client, the token is ignored.
        let Some(client) = self.options.token_review_client.clone() else { return anonymous() };

        if let Some(user) = cached(&self.users, token) {
            return Ok(user);
        }
        let user = self.reviews.run(review_token(client, token)).await?.map(User::authenticated);
        store(&self.users, token.to_owned(), user.clone(), self.options.cache_ttls.token);
        Ok(user)
    }

    /// Returns whether the request is allowed, and the authorizer's reason.
    async fn authorize(&self, user: &User, verb: &str, path: &str) -> Result<(bool, String), ReviewError> {
        let Some(client) = self.options.access_review_client.clone() else {
            return Ok((false, String::new()));
        };

        let key = format!("{user:?} {verb} {path}");
        if let Some(verdict) = cached(&self.verdicts, &key) {
            return Ok(verdict);
        }

        let review = SubjectAccessReview {
            spec: SubjectAccessReviewSpec {
                user: Some(user.name.clone()),
                uid: Some(user.uid.clone()).filter(|uid| !uid.is_empty()),
                groups: Some(user.groups.clone()),
                extra: Some(user.extra.clone()).filter(|extra| !extra.is_empty()),
                non_resource_attributes: Some(NonResourceAttributes {
                    path: Some(path.to_owned()),
                    verb: Some(verb.to_owned()),
                }),
                resource_attributes: None,
            },
            ..SubjectAccessReview::default()
        };

        let reviews: Api<SubjectAccessReview> = Api::all(client);
        let params = PostParams::default();
        let status = self.reviews.run(reviews.create(&params, &review)).await?.status.unwrap_or_default();
        let verdict = (status.allowed, status.reason.unwrap_or_default());

        let CacheTtls { authorized, unauthorized, .. } = self.options.cache_ttls;
        store(&self.verdicts, key, verdict.clone(), if status.allowed { authorized } else { unauthorized });
        Ok(verdict)
    }
}

fn bearer_token(header: &str) -> Option<&str> {
    let (scheme, token) = header.trim().split_once(' ')?;
    let token = token.trim_start();
    let token = token.split(' ').next().unwrap_or_default();
    (scheme.eq_ignore_ascii_case("bearer") && !token.is_empty()).then_some(token)
}

/// Runs a TokenReview. Returns `None` if the token is not authenticated.
async fn review_token(client: Client, token: &str) -> kube::Result<Option<User>> {
    let reviews: Api<TokenReview> = Api::all(client);
    let spec = TokenReviewSpec { token: token.to_owned(), audiences: None };
    let review = TokenReview { spec, ..TokenReview::default() };
    let status = reviews.create(&PostParams::default(), &review).await?.status.unwrap_or_default();
    if status.authenticated != Some(true) {
        return Ok(None);
    }
    let user = status.user.unwrap_or_default();
    Ok(Some(User {
        name: user.username.unwrap_or_default(),
        uid: user.uid.unwrap_or_default(),
        groups: user.groups.unwrap_or_default(),
        extra: user.extra.unwrap_or_default(),
    }))
}

#[cfg(test)]
mod tests {
    use super::super::authorities::AuthorityOptions;
    use super::*;

    #[test]
    fn parses_bearer_token_from_authorization_header() {
        assert_eq!(bearer_token("Bearer abc"), Some("abc"));
        assert_eq!(bearer_token("bearer abc def"), Some("abc"));
        assert_eq!(bearer_token("Basic abc"), None);
        assert_eq!(bearer_token("Bearer "), None);
        assert_eq!(bearer_token("Bearer"), None);
    }

    #[test]
    fn always_allowed_paths_match_exactly_or_by_wildcard_prefix() {
        let authorities =
            Authorities::new(AuthorityOptions { client_ca: None, proxy_ca: None, lookup_in_cluster: false });
        let Ok(authorities) = authorities else { unreachable!("no file is read") };
        let options = GuardOptions {
            token_review_client: None,
            access_review_client: None,
            authorities: Arc::new(authorities),
            always_allow_paths: vec!["/healthz".to_owned(), "/livez/*".to_owned()],
            cache_ttls: CacheTtls::default(),
        };
        let guard = Guard::new(options);
        let allows = |path| guard.is_always_allowed(path);
        assert!(allows("/healthz") && allows("/livez/ping"));
        assert!(!allows("/healthz/ping") && !allows("/livez"));
    }
}
