//! HTTP/1.1 requests, with or without TLS, to the first of several equivalent servers that responds.

use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, Request, header};
use reqwest::Client;
use tokio::time::Instant;

use super::security::Security;
use super::{Error, ErrorKind, Result, Url};
use crate::http::{self, HttpError, Response};

pub(super) const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

#[derive(Debug)]
pub(super) struct HttpClient {
    /// Never empty. The server that responded most recently comes first.
    urls: Vec<Url>,
    security: Security,
    /// The limit for one request, including its attempts on all servers.
    timeout: Duration,
    /// A client with an idle connection to the first server.
    idle: Option<Client>,
}

impl HttpClient {
    pub(super) const fn new(urls: Vec<Url>, security: Security, timeout: Duration) -> Self {
        Self { urls, security, timeout, idle: None }
    }

    /// Drops all servers but the one that responded most recently, and returns its URL.
    pub(super) fn pin_server(&mut self) -> &Url {
        self.urls.truncate(1);
        &self.urls[0]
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

            match &failure {
                HttpError::Tls(_) => kind = ErrorKind::Tls,
                HttpError::TimedOut(_) => kind = ErrorKind::TimedOut,
                HttpError::Invalid(_) | HttpError::Connect(_) | HttpError::ConnectTimedOut | HttpError::Exchange(_) => {
                }
            }

            reasons.push(format!("{}: {failure}", self.urls[0]));
            if failure.may_be_executed() && *method == Method::DELETE {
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
            .uri(format!("{url}{path}"))
            .header(header::ACCEPT, MEDIA_TYPE)
            .header(header::CONTENT_TYPE, MEDIA_TYPE);
        if let Some(authorization) = self.security.authorization(url).await? {
            request = request.header(header::AUTHORIZATION, authorization);
        }

        request.body(body.clone()).map_err(invalid_request)
    }

    async fn attempt(&mut self, request: &Request<Bytes>, limit: Duration) -> Result<Response, HttpError> {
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
            let remaining = limit.saturating_sub(started_at.elapsed());
            let client = match idle.take() {
                Some(client) => client,
                None => http::client(&self.security.transport, remaining)?,
            };

            match http::send(&client, request.clone(), remaining).await {
                Ok(response) => {
                    self.idle = Some(client);
                    return Ok(response);
                }
                Err(HttpError::Exchange(_)) if is_reused => {}
                Err(error) => return Err(error),
            }
        }
    }
}

pub(super) fn invalid_request(error: hyper::http::Error) -> Error {
    Error::new(ErrorKind::Invalid, "cannot build the request to the schema registry").why(error)
}
