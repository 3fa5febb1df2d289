//! The client that the typed calls belong to, and what it needs from a driver.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use ottla_client_core::{AdminConfig, Request, Target, VersionedRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{RequestBody, ResponseBody};

use crate::description::Metadata;
use crate::error::{Error, Result};

/// The pause between the attempts of [`Admin::repeat`].
const REPEAT_BACKOFF: Duration = Duration::from_millis(100);

/// The connections to one cluster, with one identity, and a clock.
pub trait Environment: fmt::Debug + Send + Sync {
    /// Sends a request once, in the highest common version. The error codes in the response are not inspected. The
    /// caller may drop the future.
    fn call(&self, target: Target, request: VersionedRequest) -> BoxFuture<'_, Result<ResponseBody>>;

    /// Returns the time since an arbitrary origin.
    fn uptime(&self) -> Duration;

    /// Completes after `duration`.
    fn sleep(&self, duration: Duration) -> BoxFuture<'_, ()>;

    /// Returns whether a request to this broker would fail at once, because it is known not to respond.
    fn avoids(&self, _broker: NodeId) -> bool {
        false
    }
}

/// Inspects and changes a cluster.
///
/// A typed call, such as [`Self::create_topic`], finds the brokers that serve it, uses the newest request version that
/// they support, and retries transient errors until `default.api.timeout.ms` has passed. It then fails with the last
/// error. A call for several items returns [`Results`](crate::Results), so that one offline partition does not fail the
/// whole call.
#[derive(Debug, Clone)]
pub struct Admin {
    pub(crate) env: Arc<dyn Environment>,
    config: Arc<AdminConfig>,
    pub(crate) retries: bool,
    /// Where a first attempt finds the leaders.
    pub(crate) known: Option<Arc<Metadata>>,
    /// Where a first attempt finds the coordinators of groups.
    pub(crate) coordinators: Coordinators,
}

/// The coordinator of each group.
pub type Coordinators = Arc<BTreeMap<String, NodeId>>;

impl Admin {
    /// Creates a client that takes its timeouts and its backoff from `config`.
    pub fn new(env: Arc<dyn Environment>, config: AdminConfig) -> Self {
        Self { env, config: Arc::new(config), retries: true, known: None, coordinators: Coordinators::default() }
    }

    /// Returns the client's configuration.
    #[must_use]
    pub fn config(&self) -> &AdminConfig {
        &self.config
    }

    /// Returns the client's clock and connections.
    #[must_use]
    pub fn environment(&self) -> &dyn Environment {
        &*self.env
    }

    /// Returns a client with the same connections, whose typed calls give up after `timeout` at the latest.
    #[must_use]
    pub fn limited_to(&self, timeout: Duration) -> Self {
        let limit_ms = timeout.as_millis().try_into().unwrap_or(u32::MAX);
        let mut config = AdminConfig::clone(&self.config);
        config.default_api_timeout_ms = config.default_api_timeout_ms.min(limit_ms);
        Self { config: Arc::new(config), ..self.clone() }
    }

    /// Returns a client whose typed calls send each request once, and do not wait for a change to reach all brokers.
    /// Its timeout applies to each request. That suits a loop in which one broker must not hold up the work for others.
    #[must_use]
    pub fn without_retries(&self) -> Self {
        Self { retries: false, ..self.clone() }
    }

    /// Returns a client whose first attempts go to the leaders in `metadata`, without a lookup. It lists offsets with
    /// their leader epochs, so that a former leader cannot return stale ones (KIP-320).
    #[must_use]
    pub fn knowing(&self, metadata: &Arc<Metadata>) -> Self {
        Self { known: Some(Arc::clone(metadata)), ..self.clone() }
    }

    /// Returns a client whose first attempts for these groups need no lookup. Before KIP-699, that takes a request for
    /// each group.
    #[must_use]
    pub fn knowing_groups(&self, coordinators: &Coordinators) -> Self {
        Self { coordinators: Arc::clone(coordinators), ..self.clone() }
    }

    /// Repeats a step of several calls while it fails with an error that `is_retriable`, for at most `timeout`.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub async fn repeat<T, E>(
        &self,
        timeout: Duration,
        is_retriable: fn(&E) -> bool,
        mut attempt: impl AsyncFnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        let deadline = self.env.uptime() + timeout;
        loop {
            match attempt().await {
                Err(error) if is_retriable(&error) && self.env.uptime() < deadline => {
                    self.env.sleep(REPEAT_BACKOFF).await;
                }
                result => return result,
            }
        }
    }

    /// Sends any request once, at the highest version that both sides support. The error codes in the response are not
    /// inspected. Dropping the future does not withdraw the request.
    ///
    /// # Errors
    /// | error | meaning |
    /// |---|---|
    /// | [`Error::Connection`] | Not sent: an attempt to connect to the target failed. |
    /// | [`Error::TimedOut`] | Not sent: the target is not a live broker, or not ready after `request.timeout.ms`. |
    /// | [`Error::Unresponsive`] | This client avoids the target. |
    /// | `UNSUPPORTED_VERSION` | Not sent: no common version, or the request cannot be encoded in the highest one. |
    /// | [`Error::NoResponse`] | Sent. The broker may have executed it. |
    pub async fn call<R: Request>(&self, target: Target, request: R) -> Result<R::Response> {
        self.call_body(target, request.into()).await.and_then(typed::<R>)
    }

    /// Like [`Self::call`], for a request whose fields depend on the version. `request` receives the highest common
    /// version up to `max_version`.
    ///
    /// # Errors
    /// See [`Self::call`].
    pub async fn call_with<R: Request>(
        &self,
        target: Target,
        max_version: i16,
        request: impl Fn(i16) -> R + Send + Sync + 'static,
    ) -> Result<R::Response> {
        let request = VersionedRequest::new(R::API_KEY, max_version, move |version| request(version).into());
        self.call_versioned(target, request).await.and_then(typed::<R>)
    }

    /// Like [`Self::call_with`], for a request whose API is not known at compile time.
    ///
    /// # Errors
    /// See [`Self::call`].
    pub async fn call_versioned(&self, target: Target, request: VersionedRequest) -> Result<ResponseBody> {
        self.env.call(target, request).await
    }

    /// Like [`Self::call`], for a request whose API is not known at compile time.
    ///
    /// # Errors
    /// See [`Self::call`].
    pub async fn call_body(&self, target: Target, body: RequestBody) -> Result<ResponseBody> {
        if matches!(&body, RequestBody::Produce(produce) if produce.acks == 0) {
            // No response would ever arrive.
            return Err(ErrorCode::InvalidRequiredAcks.into());
        }
        self.call_versioned(target, body.into()).await
    }

    /// Like [`Self::call_body`], for a response that has nothing but error codes.
    ///
    /// # Errors
    /// Also fails with the first error in the response.
    pub async fn call_checked(&self, target: Target, body: RequestBody) -> Result<()> {
        let mut first = 0;
        self.call_body(target, body).await?.for_each_error(|code| first = if first == 0 { code } else { first });
        Error::check(first, None)
    }
}

pub(crate) fn typed<R: Request>(body: ResponseBody) -> Result<R::Response> {
    // A response is decoded as the API of its request, so the types always match.
    R::response(body).ok_or_else(|| ErrorCode::UnknownServerError.into())
}
