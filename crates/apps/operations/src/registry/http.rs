//! HTTP/1.1 requests, with or without TLS, to the first of several equivalent servers that responds.

use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, Request, header};
use ottla_client::ConnectionFailure;
use ottla_client::transport::http::{self, Response, Sender};
use tokio::time::{Instant, timeout};

use super::security::Security;
use super::{Error, ErrorKind, Result, Url};

pub(super) const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";
/// Enough for the list of a million subjects.
pub(crate) const RESPONSE_BYTES_MAX: usize = 64 << 20;

#[derive(Debug)]
pub(super) struct HttpClient {
    /// Never empty. The server that responded most recently comes first.
    urls: Vec<Url>,
    security: Security,
    /// The limit for one request, including its attempts on all servers.
    timeout: Duration,
    /// An idle connection to the first server.
    idle: Option<Sender>,
}

/// Why one server gave no response.
enum Failure {
    /// The request was not sent.
    Connect(String),
    /// The TLS handshake failed, so the request was not sent.
    Tls(String),
    /// The server may have executed the request.
    Exchange(String),
    TimedOut(Duration),
}

impl HttpClient {
    pub(super) const fn new(urls: Vec<Url>, security: Security, timeout: Duration) -> Self {
        Self { urls, security, timeout, idle: None }
    }

    /// Sends a request to each server in turn, until one responds. Cancel safe.
    ///
    /// A DELETE that may have been executed is never repeated. The registry's other requests are idempotent.
    pub(super) async fn send(&mut self, method: &Method, path: &str, body: &Bytes) -> Result<Response> {
        let started_at = Instant::now();
        let mut reasons = Vec::new();
        let mut kind = ErrorKind::Unreachable;
        for untried in (1..=self.urls.len()).rev() {
            // Each server gets a share of the time, so that a hung server leaves time to try the others.
            let share = self.timeout.saturating_sub(started_at.elapsed()) / u32::try_from(untried).unwrap_or(u32::MAX);
            let request = self.request(method, path, body).await?;
            let failure = match self.attempt(&request, share).await {
                Ok(response) => return Ok(response),
                Err(failure) => failure,
            };
            let may_be_executed = !matches!(failure, Failure::Connect(_) | Failure::Tls(_));
            let reason = match failure {
                Failure::Connect(reason) | Failure::Exchange(reason) => reason,
                Failure::Tls(reason) => {
                    kind = ErrorKind::Tls;
                    reason
                }
                Failure::TimedOut(limit) => {
                    kind = ErrorKind::TimedOut;
                    format!("no response within {limit:.1?}")
                }
            };
            reasons.push(format!("{}: {reason}", self.urls[0]));
            if may_be_executed && *method == Method::DELETE {
                return Err(Error::new(kind, "the deletion may or may not have happened").why(reasons.join("; ")));
            }
            self.urls.rotate_left(1);
        }
        if kind == ErrorKind::Tls {
            let error = Error::new(kind, "cannot establish TLS with the schema registry");
            return Err(error.why(reasons.join("; ")));
        }
        Err(Error::new(kind, "no schema registry is reachable").why(reasons.join("; ")))
    }

    /// Builds a request to the first server.
    async fn request(&self, method: &Method, path: &str, body: &Bytes) -> Result<Request<Bytes>> {
        let url = &self.urls[0];
        let mut request = Request::builder()
            .method(method.clone())
            .uri(format!("{}{path}", url.prefix))
            .header(header::HOST, url.address.to_string())
            .header(header::ACCEPT, MEDIA_TYPE)
            .header(header::CONTENT_TYPE, MEDIA_TYPE);
        if let Some(authorization) = self.security.authorization(url).await? {
            request = request.header(header::AUTHORIZATION, authorization);
        }
        request.body(body.clone()).map_err(invalid_request)
    }

    async fn attempt(&mut self, request: &Request<Bytes>, limit: Duration) -> Result<Response, Failure> {
        let url = &self.urls[0];
        let method = request.method();
        let path = request.uri().path();
        let started_at = Instant::now();
        tracing::debug!(%url, %method, path, "Sending a request to the schema registry");
        // The server may have closed the idle connection. If a request fails on it, retry on a new connection.
        let mut idle = self.idle.take();
        if *method == Method::DELETE {
            idle = None;
        }
        loop {
            let is_reused = idle.is_some();
            let mut sender = match idle.take() {
                Some(sender) => sender,
                None => connect(url, &self.security, limit.saturating_sub(started_at.elapsed())).await?,
            };
            let remaining = limit.saturating_sub(started_at.elapsed());
            let result = timeout(remaining, http::exchange(&mut sender, request.clone(), RESPONSE_BYTES_MAX)).await;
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

async fn connect(url: &Url, security: &Security, limit: Duration) -> Result<Sender, Failure> {
    let tls = if url.is_https { security.transport.tls().map(|tls| &**tls) } else { None };
    match timeout(limit, http::connect(&url.address, tls)).await {
        Ok(Ok(sender)) => Ok(sender),
        Ok(Err(error)) => {
            let reason = error.io_error().map_or_else(|| error.to_string(), ToString::to_string);
            Err(if error.failure == ConnectionFailure::Tls { Failure::Tls(reason) } else { Failure::Connect(reason) })
        }
        Err(_) => Err(Failure::Connect(format!("no connection within {limit:.1?}"))),
    }
}

pub(super) fn invalid_request(error: hyper::http::Error) -> Error {
    Error::new(ErrorKind::Invalid, "cannot build the request to the schema registry").why(error)
}
