//! HTTP/1.1 requests to the first of several equivalent servers that responds.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Method, Request, StatusCode, header};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::Url;
use crate::error::{Error, Exit, Result};
use crate::units::format_duration;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// Enough for the list of a million subjects.
const RESPONSE_BYTES_MAX: usize = 64 << 20;

type Sender = SendRequest<Full<Bytes>>;

#[derive(Debug)]
pub(super) struct Response {
    pub(super) status: StatusCode,
    pub(super) body: Bytes,
}

#[derive(Debug)]
pub(super) struct HttpClient {
    /// Never empty. The first server is the one that responded last.
    urls: Vec<Url>,
    /// The limit for one request, including its attempts on all servers.
    timeout: Duration,
    /// An idle connection to the first server.
    idle: Option<Sender>,
}

/// Why one server gave no response.
enum Failure {
    /// The request was not sent.
    Connect(String),
    /// The server may have executed the request.
    Exchange(String),
    TimedOut(Duration),
}

impl HttpClient {
    pub(super) const fn new(urls: Vec<Url>, timeout: Duration) -> Self {
        Self { urls, timeout, idle: None }
    }

    /// Sends a request to each server in turn, until one responds. Cancel safe.
    ///
    /// A DELETE that may have been executed is never repeated. The registry's other requests are idempotent.
    pub(super) async fn send(&mut self, method: &Method, path: &str, body: &Bytes) -> Result<Response> {
        let (started_at, mut reasons, mut exit) = (Instant::now(), Vec::new(), Exit::CannotConnect);
        for untried in (1..=self.urls.len()).rev() {
            // Each server gets a share of the time, so that one that hangs does not keep the others from being tried.
            let share = self.timeout.saturating_sub(started_at.elapsed()) / u32::try_from(untried).unwrap_or(u32::MAX);
            let failure = match self.attempt(method, path, body, share).await {
                Ok(response) => return Ok(response),
                Err(failure) => failure,
            };
            let may_be_executed = !matches!(failure, Failure::Connect(_));
            let reason = match failure {
                Failure::Connect(reason) | Failure::Exchange(reason) => reason,
                Failure::TimedOut(limit) => {
                    exit = Exit::TimedOut;
                    format!("no response within {}", format_duration(limit))
                }
            };
            reasons.push(format!("{}: {reason}", self.urls[0]));
            if may_be_executed && *method == Method::DELETE {
                return Err(Error::new(exit, "the deletion may or may not have happened").why(reasons.join("; ")));
            }
            self.urls.rotate_left(1);
        }
        Err(Error::new(exit, "no schema registry is reachable")
            .why(reasons.join("; "))
            .hint("check that the registry is running, or name it with --registry URL"))
    }

    async fn attempt(
        &mut self,
        method: &Method,
        path: &str,
        body: &Bytes,
        limit: Duration,
    ) -> Result<Response, Failure> {
        let (url, started_at) = (&self.urls[0], Instant::now());
        tracing::debug!(%url, %method, path, "Sending a request to the schema registry");
        // The server may have closed an idle connection, so a failure on it is retried on a new one.
        let mut idle = self.idle.take().filter(|_| *method != Method::DELETE);
        loop {
            let is_reused = idle.is_some();
            let mut sender = match idle.take() {
                Some(sender) => sender,
                None => connect(url, limit.saturating_sub(started_at.elapsed())).await.map_err(Failure::Connect)?,
            };
            let remaining = limit.saturating_sub(started_at.elapsed());
            let result = timeout(remaining, exchange(&mut sender, url, method, path, body)).await;
            match result.map_err(|_| Failure::TimedOut(limit))? {
                Ok(response) => {
                    self.idle = Some(sender);
                    return Ok(response);
                }
                Err(_) if is_reused => {}
                Err(reason) => return Err(Failure::Exchange(reason)),
            }
        }
    }
}

async fn connect(url: &Url, limit: Duration) -> Result<Sender, String> {
    let connected = timeout(limit, TcpStream::connect(url.authority.clone())).await;
    let connected = connected.map_err(|_| format!("no connection within {}", format_duration(limit)))?;
    let stream = connected.map_err(|error| error.to_string())?;
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
    // The task ends when the sender is dropped. Its errors reach the request that they affect.
    tokio::spawn(connection);
    Ok(sender)
}

async fn exchange(
    sender: &mut Sender,
    url: &Url,
    method: &Method,
    path: &str,
    body: &Bytes,
) -> Result<Response, String> {
    let request = Request::builder()
        .method(method.clone())
        .uri(format!("{}{path}", url.prefix))
        .header(header::HOST, url.authority.as_str())
        .header(header::ACCEPT, MEDIA_TYPE)
        .header(header::CONTENT_TYPE, MEDIA_TYPE)
        .body(Full::new(body.clone()))
        .map_err(|error| error.to_string())?;
    sender.ready().await.map_err(|error| error.to_string())?;
    let (head, body) = sender.send_request(request).await.map_err(|error| error.to_string())?.into_parts();
    let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await;
    let body = body.map_err(|error| format!("cannot read the response: {error}"))?;
    Ok(Response { status: head.status, body: body.to_bytes() })
}
