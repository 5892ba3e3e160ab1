//! Lists a collection and follows its changes, across any number of requests.
//!
//! Load balancers and the API server end watches all the time. The next request continues at the last version, so an end
//! loses nothing. A watch is reported as failed only if it cannot be reopened.
//! See <https://kubernetes.io/docs/reference/using-api/api-concepts/#efficient-detection-of-changes>.

mod request;

use std::collections::VecDeque;
use std::time::Duration;

use http::StatusCode;
use kube::Client;
use kube::api::WatchEvent;
use kube::client::Body;
use kube::runtime::watcher::DefaultBackoff;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use schedscope_api::url::mask_urls;

use self::request::{End, Request};
use crate::list::RequestError;
use crate::list::requests::{self, Form, Page, escaped};
use crate::retry::{self, SingleAttempt};
use crate::watched_object::WatchedObject;

/// The server ends a request after this time.
const TIMEOUT: Duration = Duration::from_secs(290);
/// A watch of Events gets no bookmarks, so the version of a quiet one has expired when it ends.
const EVENTS_TIMEOUT: Duration = Duration::from_secs(3_600);
/// A request without an event counts as running after this time.
const SETTLING_TIME: Duration = Duration::from_secs(1);
/// How long a watch can be interrupted before that is reported.
const GRACE_PERIOD: Duration = Duration::from_secs(3);
/// How long the server may be silent in a streaming list, or past the timeout of a request.
const SILENCE: Duration = Duration::from_secs(10);
/// The shortest pause after a failure, whatever the server asks for.
const MIN_PAUSE: Duration = Duration::from_millis(100);
/// The annotation of the bookmark that ends a streaming list.
const END_OF_LIST: &str = "k8s.io/initial-events-end";

/// The objects of one resource that a watch covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Collection {
    pub path: String,
    /// A field selector, or nothing.
    pub selector: String,
}

impl Collection {
    pub fn new(api_version: &str, namespace: Option<&str>, resource: &str, selector: &str) -> Self {
        Self { path: requests::path(api_version, namespace, resource, None), selector: selector.to_owned() }
    }

    fn timeout(&self) -> Duration {
        if self.path.ends_with("/events") { EVENTS_TIMEOUT } else { TIMEOUT }
    }
}

/// How a watch gets the version to start from: at first, and when its own has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// The watch request returns the objects too. If that fails, a paginated list does.
    StreamingList,
    PaginatedList,
    /// No object is listed.
    Now,
}

/// What a watch reports.
#[derive(Debug)]
pub(crate) enum Event {
    /// A list starts, which replaces all known objects and any incomplete list.
    Listing,
    Listed(WatchedObject),
    ListDone,
    /// An object was added or modified.
    Applied(WatchedObject),
    Deleted(WatchedObject),
    /// Changes are not being received. The watch keeps trying.
    Failed(RequestError),
    /// The watch continues after a failure, and has missed nothing.
    Resumed,
}

/// The attempts since a watch was last running.
struct Interruption {
    since: Instant,
    backoff: DefaultBackoff,
    is_reported: bool,
    has_expired: bool,
}

impl Interruption {
    fn new() -> Self {
        Self {
            since: Instant::now(),
            backoff: DefaultBackoff::default(),
            is_reported: false,
            has_expired: false,
        }
    }
}

/// A list and the changes that follow it.
pub(crate) struct Watch {
    client: Client,
    collection: Collection,
    start: Start,
    /// The version up to which everything has been reported. `None` until a list is complete.
    version: Option<String>,
    /// The continue token of a paginated list.
    next_page: String,
    request: Option<Request>,
    /// `None` while the request is running.
    interruption: Option<Interruption>,
    not_before: Instant,
    events: VecDeque<Event>,
}

impl Watch {
    pub fn new(client: Client, collection: Collection, start: Start) -> Self {
        Self {
            client,
            collection,
            start,
            version: None,
            next_page: String::new(),
            request: None,
            interruption: Some(Interruption::new()),
            not_before: Instant::now(),
            events: VecDeque::new(),
        }
    }

    /// Waits for the next event. Canceling it loses nothing.
    pub async fn next(&mut self) -> Event {
        loop {
            if let Some(event) = self.events.pop_front() {
                return event;
            }
            if self.request.is_some() {
                self.receive().await;
                continue;
            }

            sleep_until(self.not_before).await;
            if self.version.is_some() || self.start == Start::StreamingList {
                self.request = Some(Request::send(self.client.clone(), self.url()));
            } else if let Err(error) = self.list_page().await {
                self.next_page.clear();
                self.fail(End::refusal(error));
            }
        }
    }

    fn url(&self) -> String {
        let Collection { path, selector } = &self.collection;
        let seconds = self.collection.timeout().as_secs();
        let mut url = format!("{path}?watch=true&timeoutSeconds={seconds}&allowWatchBookmarks=true");
        if !selector.is_empty() {
            url += &format!("&fieldSelector={}", escaped(selector));
        }

        match &self.version {
            Some(version) => format!("{url}&resourceVersion={}", escaped(version)),
            // Without a version, the list is current. With "0", a lagging server could turn the objects back.
            None => format!("{url}&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"),
        }
    }

    async fn list_page(&mut self) -> Result<(), RequestError> {
        let Collection { path, selector } = &self.collection;
        if self.start == Start::Now {
            // A selector would make the server search for a match.
            let page: Page<WatchedObject> = requests::get(&self.client, &format!("{path}?limit=1")).await?;
            self.finish_list(page.metadata.resource_version.unwrap_or_default());
            return Ok(());
        }

        let page = requests::page(&self.client, path, Form::Matching(selector), &self.next_page).await?;
        if self.next_page.is_empty() {
            self.events.push_back(Event::Listing);
        }
        self.events.extend(page.items.into_iter().map(Event::Listed));

        self.next_page = page.metadata.continue_.unwrap_or_default();
        if self.next_page.is_empty() {
            self.finish_list(page.metadata.resource_version.unwrap_or_default());
        }
        Ok(())
    }

    fn finish_list(&mut self, version: String) {
        self.version = Some(version);
        self.events.push_back(Event::ListDone);

        // The backoff stays until a request runs, so that a watch that always expires does not relist in a loop.
        if let Some(interruption) = &mut self.interruption {
            interruption.since = Instant::now();
            interruption.is_reported = false;
        }
    }

    /// Handles the next thing that happens to the request, which may be silence.
    async fn receive(&mut self) {
        let Some(request) = &mut self.request else { return };
        let is_listing = self.version.is_none();
        let is_settling = !is_listing && self.interruption.is_some();
        let patience = match (is_listing, is_settling) {
            (true, _) => SILENCE,
            (_, true) => SETTLING_TIME,
            _ => self.collection.timeout() + SILENCE,
        };

        // Some proxies hold back the headers until the first event, which looks like a server that cannot be reached.
        let needs_probe = is_settling && !request.is_accepted();
        let client = &self.client;
        let silence = async {
            sleep(patience).await;
            !needs_probe || is_reachable(client).await
        };

        let silent = || RequestError::Other("the API server does not respond".to_owned());
        tokio::select! {
            biased;
            next = request.next() => match next {
                Ok(Some(event)) => self.handle(event),
                Ok(None) => self.events.extend(is_listing.then_some(Event::Listing)),
                Err(end) => self.end(end),
            },
            is_reachable = silence => match (is_settling, is_reachable) {
                (true, true) => self.set_running(),
                (true, false) => self.report(silent()),
                (false, _) => self.end(End::closed(silent())),
            },
        }
    }

    fn handle(&mut self, event: WatchEvent<WatchedObject>) {
        let (version, event) = match (event, &self.version) {
            (WatchEvent::Error(status), _) => {
                let message = mask_urls(&status.message).into_owned();
                return self.end(End::refusal(RequestError::of_status(status.code, message)));
            }
            (WatchEvent::Added(object), None) => return self.events.push_back(Event::Listed(object)),
            (WatchEvent::Bookmark(mark), None) if mark.metadata.annotations.contains_key(END_OF_LIST) => {
                self.finish_list(mark.metadata.resource_version);
                return self.set_running();
            }
            // A server that ignores `sendInitialEvents` is never silent if its objects keep changing.
            (_, None) => {
                let error = RequestError::Other("the server does not mark the end of the list".to_owned());
                return self.end(End::refusal(error));
            }
            (WatchEvent::Added(object) | WatchEvent::Modified(object), Some(_)) => {
                (object.version().to_owned(), Some(Event::Applied(object)))
            }
            (WatchEvent::Deleted(object), Some(_)) => {
                (object.version().to_owned(), Some(Event::Deleted(object)))
            }
            (WatchEvent::Bookmark(mark), Some(_)) => (mark.metadata.resource_version, None),
        };

        self.version = Some(version);
        self.set_running();
        self.events.extend(event);
    }

    fn set_running(&mut self) {
        if self.interruption.take().is_some_and(|interruption| interruption.is_reported) {
            self.events.push_back(Event::Resumed);
        }
    }

    fn end(&mut self, end: End) {
        self.request = None;
        if self.interruption.is_none() && !end.is_refusal {
            self.interruption = Some(Interruption::new());
        } else {
            self.fail(end);
        }
    }

    /// Decides when to try again, and whether the failure is a gap.
    fn fail(&mut self, End { error, retry_delay, is_refusal }: End) {
        let interruption = self.interruption.get_or_insert_with(Interruption::new);
        let retry_at = Instant::now() + retry_delay.unwrap_or_default().max(MIN_PAUSE);
        self.not_before = retry_at;
        if retry_delay.is_some() && retry_at < interruption.since + GRACE_PERIOD {
            return;
        }

        // A denial is about the kind and throttling about the client, so a paginated list would fare no better.
        let is_throttled = is_refusal && retry_delay.is_some();
        let is_about_streaming =
            matches!(error, RequestError::Other(_) | RequestError::Expired(_)) && !is_throttled;
        if self.version.is_none() && self.start == Start::StreamingList && is_about_streaming {
            let path = &self.collection.path;
            tracing::debug!(target: "live", "{path}: falling back from a streaming list to LIST: {error}");
            self.start = Start::PaginatedList;
            self.not_before = Instant::now();
            return;
        }

        // An expired version is no sign of trouble, unless the next one expires too.
        let is_expired = matches!(error, RequestError::Expired(_));
        if !is_expired || std::mem::replace(&mut interruption.has_expired, true) {
            self.not_before = retry_at.max(Instant::now() + interruption.backoff.next().unwrap_or(SILENCE));
        }
        if is_expired || error == RequestError::NotFound {
            self.version = None;
        }
        self.report(error);
    }

    fn report(&mut self, error: RequestError) {
        self.interruption.get_or_insert_with(Interruption::new).is_reported = true;
        self.events.push_back(Event::Failed(error));
    }
}

/// Whether the server answers. Each attempt has the grace period, since the pause that a server asks for is no silence.
async fn is_reachable(client: &Client) -> bool {
    let send = || async {
        let request = http::Request::get("/version").extension(SingleAttempt).body(Body::empty());
        let attempt = timeout(GRACE_PERIOD, client.send(request.map_err(kube::Error::HttpError)?)).await;
        attempt.map_err(|elapsed| kube::Error::Service(elapsed.into()))?
    };

    let status = retry::until_final("GET", send, |_| {}).await.map(|response| response.status());
    status.is_ok_and(|status| status.is_success() || status == StatusCode::FORBIDDEN)
}
