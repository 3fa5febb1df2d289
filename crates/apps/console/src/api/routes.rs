//! The table of endpoints, from which both the router and the OpenAPI description are built.
//!
//! Names are passed in the query or the body, never in the path: a group id may be `..`, which browsers would treat as
//! the parent directory.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::body::{Body, HttpBody as _, to_bytes};
use axum::extract::Request;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodFilter, get, on};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use ottla_server::http::{CONSOLE_API, Json, OPENAPI_PATH};
use ottla_server::{FairPermit, FairSemaphore};
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::task::JoinSet;
use tracing::Instrument as _;

use super::change::{self, Options, Outcome};
use super::openapi::{JSON, Operation, openapi};
use super::{Api, ApiError, Change, Code, NoQuery, Result, User, policy};

/// Maximum number of concurrent POST requests of one user, and half the number for all users. The same limits apply
/// separately to concurrent reads of large bodies.
pub(super) const MAX_POSTS: usize = 8;
/// Twice the default `max.request.size`, to allow for the JSON escapes in a record. The limit is kept low because a
/// body is parsed before any ACL is checked, and the parsed form can use many times more memory.
const MAX_BODY_BYTES: usize = 2 << 20;
/// A body up to this size is read without a permit, so that stalled uploads cannot block other users' changes.
const SMALL_BODY_BYTES: u64 = 64 << 10;
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Receives the query string and the body. It is boxed so that axum's generic code is compiled only once.
type Handler = Arc<dyn Fn(User, &str, &[u8]) -> Result<BoxFuture<'static, Result<Response>>> + Send + Sync>;

#[derive(Default)]
pub(super) struct Routes(Vec<(Operation, Handler)>);

impl Routes {
    /// Adds an endpoint that takes a query and returns JSON.
    pub(super) fn get<Q, T, F>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl Fn(User, Q) -> F + Send + Sync + 'static,
    ) where
        Q: DeserializeOwned + JsonSchema,
        T: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        self.get_raw::<Q, T, _>(path, summary, JSON, move |user, query| to_json(handler(user, query)));
    }

    /// Like [`Self::get`], for a handler that sends requests to the brokers. Its user is [probed](User::probed).
    pub(super) fn report<Q, T, F>(&mut self, path: &'static str, summary: &'static str, handler: fn(User, Q) -> F)
    where
        Q: DeserializeOwned + JsonSchema + Send + 'static,
        T: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        self.get(path, summary, move |user, query| async move { Box::pin(handler(user.probed().await, query)).await });
    }

    /// Adds an endpoint that takes and returns JSON, and changes nothing.
    pub(super) fn post<B, T, F>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl Fn(User, B) -> F + Send + Sync + 'static,
    ) where
        B: DeserializeOwned + JsonSchema,
        T: Serialize + JsonSchema + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        self.post_raw::<B, T, _>(path, summary, JSON, move |user, body| to_json(handler(user, body)));
    }

    /// Like [`Self::get`], for a handler that builds its own response. `T` describes the body, or one line of a stream.
    pub(super) fn get_raw<Q, T, F>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        media_type: &'static str,
        handler: impl Fn(User, Q) -> F + Send + Sync + 'static,
    ) where
        Q: DeserializeOwned + JsonSchema,
        T: JsonSchema,
        F: Future<Output = Result<Response>> + Send + 'static,
    {
        let operation = Operation::new::<Q, T>(path, summary, media_type);
        self.0.push((operation, Arc::new(move |user, query, _| Ok(Box::pin(handler(user, parse_query(query)?))))));
    }

    /// Like [`Self::post`], for a handler that builds its own response.
    pub(super) fn post_raw<B, T, F>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        media_type: &'static str,
        handler: impl Fn(User, B) -> F + Send + Sync + 'static,
    ) where
        B: DeserializeOwned + JsonSchema,
        T: JsonSchema,
        F: Future<Output = Result<Response>> + Send + 'static,
    {
        let operation = Operation::new::<NoQuery, T>(path, summary, media_type).with_body::<B>();
        self.0.push((operation, Arc::new(move |user, _, body| Ok(Box::pin(handler(user, parse_body(body)?))))));
    }

    /// Adds the endpoint of a change.
    pub(super) fn change<C: Change>(&mut self, path: &'static str, summary: &'static str) {
        let handler: Handler = Arc::new(|user, query, body| {
            let execution = change::execute::<C>(user, parse_query(query)?, parse_body(body)?, body.to_vec());
            Ok(Box::pin(to_json(execution)))
        });
        self.0.push((Operation::new::<Options, Outcome<C::Output>>(path, summary, JSON).with_change::<C>(), handler));
    }

    #[cfg(test)]
    pub(super) fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.0.iter().map(|(operation, _)| operation)
    }

    pub(super) fn into_router(self, api: &Arc<Api>) -> Router {
        static DESCRIPTION: LazyLock<serde_json::Value> = LazyLock::new(openapi);

        let mut router = Router::new().route(OPENAPI_PATH, get(async || Json(&*DESCRIPTION)));
        for (operation, handler) in self.0 {
            let api = Arc::clone(api);
            let method = if operation.has_body { MethodFilter::POST } else { MethodFilter::GET };
            let serve = move |request: Request| async move {
                ([(header::CACHE_CONTROL, "no-store")], dispatch(api, handler, request).await)
            };
            router = router.route(&format!("{CONSOLE_API}{}", operation.path), on(method, serve));
        }

        router
    }
}

async fn dispatch(api: Arc<Api>, handler: Handler, request: Request) -> Result<Response> {
    let runtime = api.runtime.handle()?;
    let is_safe = request.method().is_safe();

    let work = handle(api, handler, request).in_current_span();
    let result = if is_safe {
        // Spawn into a `JoinSet`, so that dropping this future cancels the task.
        let mut task = JoinSet::new();
        task.spawn_on(work, &runtime);
        task.join_next().await.expect("the set has one task")
    } else {
        // Run the change in a detached task, so that a client cannot interrupt it or keep it out of the audit log by
        // disconnecting.
        runtime.spawn(work).await
    };
    result.map_err(|error| ApiError::new(Code::Unavailable, format!("the request was aborted: {error}")))?
}

async fn handle(api: Arc<Api>, handler: Handler, request: Request) -> Result<Response> {
    let (head, body) = request.into_parts();
    let user = User::identify(Arc::clone(&api), &head)?;
    let query = head.uri.query().unwrap_or_default().to_owned();
    if head.method.is_safe() {
        return handler(user, &query, &[])?.await;
    }

    policy::check_csrf_header(&head.headers)?;
    let body = read(body, &api.large_bodies, &user).await?;
    let _permit = admit(&api.posts, &user)?;
    handler(user, &query, &body)?.await
}

fn admit(permits: &FairSemaphore, user: &User) -> Result<FairPermit> {
    let busy = || ApiError::new(Code::Busy, "the console is handling too many requests").hint("try again");
    permits.try_acquire(&user.owner()).ok_or_else(busy)
}

async fn read(body: Body, large_bodies: &FairSemaphore, user: &User) -> Result<Bytes> {
    let is_large = body.size_hint().upper().is_none_or(|size_bytes| size_bytes > SMALL_BODY_BYTES);
    let _permit = is_large.then(|| admit(large_bodies, user)).transpose()?;
    tokio::time::timeout(BODY_TIMEOUT, to_bytes(body, MAX_BODY_BYTES))
        .await
        .map_err(|_| ApiError::invalid("the request body did not arrive in time"))?
        .map_err(|error| ApiError::invalid(format!("cannot read the body (limit {MAX_BODY_BYTES} bytes): {error}")))
}

fn parse_query<Q: DeserializeOwned>(query: &str) -> Result<Q> {
    serde_urlencoded::from_str(query).map_err(|error| ApiError::invalid(format!("invalid query: {error}")))
}

fn parse_body<B: DeserializeOwned>(body: &[u8]) -> Result<B> {
    serde_json::from_slice(body).map_err(|error| ApiError::invalid(format!("invalid request: {error}")))
}

async fn to_json<T: Serialize>(result: impl Future<Output = Result<T>>) -> Result<Response> {
    Ok(Json(result.await?).into_response())
}
