//! Ends a request to an object store when it makes no progress, however long it has taken so far (ADR 0025).
//!
//! | Phase | Ends without success if |
//! |---|---|
//! | Sending | The peer takes no data for 30 s. Only the kernel knows that, so `reqwest` sets `TCP_USER_TIMEOUT` |
//! | Waiting | No response begins within the stall timeout, plus the time that the socket's buffer may need |
//! | Receiving | No data arrives within the stall timeout |
//!
//! The library then repeats the request, or continues the download where it has stopped.

use std::error::Error as _;
use std::io;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::{Body as _, Frame};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody, HttpResponse, HttpResponseBody,
    HttpService, ReqwestConnector,
};
use object_store::{BackoffConfig, ClientOptions, PutPayload, RetryConfig};
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep, timeout};

/// How long a request may go without progress.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The largest send buffer that Linux gives a socket by default.
const SEND_BUFFER_BYTES: usize = 4 << 20;
/// Ends the sending on a system without `TCP_USER_TIMEOUT`.
const SLOWEST_BYTES_PER_SECOND: u64 = 1024;
/// The library continues only the download of an object. A response of up to this size, or of unknown size like a
/// listing, is therefore read as a part of its request, and repeated with it.
const WHOLE_RESPONSE_BYTES: u64 = 256 << 10;
/// A store that has never responded probably has a wrong address, so its error is reported after this time.
const FIRST_CONTACT_TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the retries of one request. With the default stall timeout, their backoffs take about 20 s in total.
pub(super) fn retry_config(stall_timeout: Duration) -> RetryConfig {
    RetryConfig {
        backoff: BackoffConfig { init_backoff: stall_timeout / 300, max_backoff: stall_timeout / 6, base: 3.0 },
        max_retries: 10,
        // This includes the attempts themselves. All have the same signature, which S3 accepts for 15 minutes.
        retry_timeout: Duration::from_mins(14),
    }
}

/// Creates the library's usual HTTP clients, and watches their requests.
#[derive(Debug)]
pub(super) struct Connector {
    pub(super) stall_timeout: Duration,
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = ReqwestConnector::default().connect(options)?;
        Ok(HttpClient::new(Watchdog { client, stall_timeout: self.stall_timeout, contact: Mutex::default() }))
    }
}

#[derive(Debug)]
struct Watchdog {
    client: HttpClient,
    stall_timeout: Duration,
    contact: Mutex<Contact>,
}

/// What all requests of a client have seen of its server.
#[derive(Debug, Default)]
struct Contact {
    has_responded: bool,
    /// The first failure after the last response.
    failing_since: Option<Instant>,
}

#[async_trait]
impl HttpService for Watchdog {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let result = self.exchange(request).await;
        match result {
            Ok(_) => *self.contact.lock() = Contact { has_responded: true, failing_since: None },
            Err(error) if error.kind() != HttpErrorKind::InvalidRequest => return Err(self.on_failure(&error)),
            Err(_) => {}
        }
        result
    }
}

impl Watchdog {
    async fn exchange(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let size_bytes = body.content_length();
        let (body, sent) = report_end(body).await?;

        let response = tokio::select! {
            response = self.client.execute(HttpRequest::from_parts(head, body)) => response?,
            error = self.await_stall(sent, size_bytes) => return Err(error),
        };

        let (head, body) = response.into_parts();
        let is_short = body.size_hint().lower() <= WHOLE_RESPONSE_BYTES;
        let mut body = watch_download(body, self.stall_timeout);
        if is_short {
            body = body.bytes().await?.into();
        }
        Ok(HttpResponse::from_parts(head, body))
    }

    /// Completes when the response to a request with a body of `size_bytes` is overdue.
    async fn await_stall(&self, sent: oneshot::Receiver<()>, size_bytes: usize) -> HttpError {
        let started_at = Instant::now();
        let sending_limit = self.stall_timeout + Duration::from_secs(size_bytes as u64 / SLOWEST_BYTES_PER_SECOND);
        if timeout(sending_limit, sent).await.is_err() {
            return stalled("the store does not take the request");
        }

        // The end of the body may still be in a buffer. It gets the time that the rest has taken, and two more timeouts
        // if it can fill the socket's buffer.
        let buffer_share = size_bytes.min(SEND_BUFFER_BYTES) as f64 / SEND_BUFFER_BYTES as f64;
        let draining = started_at.elapsed() + self.stall_timeout.mul_f64(2.0 * buffer_share);
        sleep(draining + self.stall_timeout).await;
        stalled("the store does not respond")
    }

    /// Decides whether the library tries again. A bucket's requests can all be repeated, but that is futile once the
    /// server has stopped responding to any of them.
    fn on_failure(&self, error: &HttpError) -> HttpError {
        let mut contact = self.contact.lock();
        let limit = if contact.has_responded { self.stall_timeout } else { FIRST_CONTACT_TIMEOUT };
        let is_down = contact.failing_since.get_or_insert_with(Instant::now).elapsed() >= limit;

        // The library repeats any request after an error of the kind `Request`, and none after `Unknown`.
        let kind = if is_down { HttpErrorKind::Unknown } else { HttpErrorKind::Request };
        let causes = std::iter::successors(error.source(), |&cause| cause.source()).map(ToString::to_string);
        HttpError::new_boxed(kind, Vec::from_iter(causes).join(": ").into())
    }
}

/// The last bytes of a request. The HTTP client drops them when it has written them to the socket.
struct LastChunk {
    bytes: Bytes,
    _on_drop: oneshot::Sender<()>,
}

impl AsRef<[u8]> for LastChunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Returns the same body, and a receiver that completes once the socket has all of it.
async fn report_end(mut body: HttpRequestBody) -> Result<(HttpRequestBody, oneshot::Receiver<()>), HttpError> {
    let (sender, sent) = oneshot::channel();
    // Only objects are payloads. The other bodies are small, and count as sent at once.
    if body.as_bytes().is_some() {
        return Ok((body, sent));
    }

    let mut chunks = Vec::new();
    while let Some(frame) = body.frame().await {
        chunks.extend(frame?.into_data());
    }

    if let Some(bytes) = chunks.pop() {
        chunks.push(Bytes::from_owner(LastChunk { bytes, _on_drop: sender }));
    }
    Ok((PutPayload::from_iter(chunks).into(), sent))
}

fn watch_download(body: HttpResponseBody, stall_timeout: Duration) -> HttpResponseBody {
    let frames = stream::try_unfold(body, move |mut body| async move {
        let next = timeout(stall_timeout, body.frame()).await.map_err(|_| stalled("the response has stalled"))?;
        let frame: Option<Frame<Bytes>> = next.transpose()?;
        Ok(frame.map(|frame| (frame, body)))
    });
    HttpResponseBody::new(StreamBody::new(frames))
}

fn stalled(reason: &'static str) -> HttpError {
    HttpError::new(HttpErrorKind::Timeout, io::Error::new(io::ErrorKind::TimedOut, reason))
}
