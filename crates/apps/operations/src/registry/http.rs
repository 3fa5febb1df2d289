//! HTTP/1.1 requests, with or without TLS, to the first of several equivalent servers that responds.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, Request, header};
use reqwest::Client;
use tokio::time::Instant;

use super::owner::{self, Owner};
use super::security::{Location, Security};
use super::{Error, ErrorKind, Result, Url, response};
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
    /// Set if the URLs are guessed.
    owner: Option<Owner>,
}

/// Whether a server may get requests.
enum Admission {
    Admitted,
    /// It is not known to be the cluster's registry, for this reason.
    Foreign(String),
    NoResponse(HttpError),
}

impl HttpClient {
    pub(super) fn new(
        urls: &str,
        location: Location,
        properties: &BTreeMap<String, String>,
        timeout: Duration,
    ) -> Result<Self> {
        let urls = Url::parse_list(urls)
            .map_err(|why| Error::new(ErrorKind::Invalid, "invalid schema registry URL").why(why))?;
        let security = Security::new(&urls, location, properties)?;
        Ok(Self { urls, security, timeout, idle: None, owner: None })
    }

    /// Returns a client that skips the servers which do not belong to `owner`.
    pub(super) fn owned_by(self, owner: Owner) -> Self {
        Self { owner: Some(owner), ..self }
    }

    /// Returns the server that responded most recently.
    pub(super) fn url(&self) -> &Url {
        &self.urls[0]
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
        let result = self.send_to_any(method, path, body).await;
        if result.as_ref().is_err_and(|error| error.kind == ErrorKind::WrongCluster) && self.add_moved_servers().await {
            return Box::pin(self.send_to_any(method, path, body)).await;
        }
        result
    }

    /// Adds the servers that have another port than the guessed one. Returns whether there are any.
    async fn add_moved_servers(&mut self) -> bool {
        let Some(owner) = &self.owner else { return false };
        let addresses = Box::pin(owner.configured_addresses()).await;

        let known_count = self.urls.len();
        for address in addresses {
            let url = Url { address, ..self.urls[0].clone() };
            if !self.urls.contains(&url) {
                self.urls.insert(0, url);
            }
        }
        self.urls.len() > known_count
    }

    async fn send_to_any(&mut self, method: &Method, path: &str, body: &Bytes) -> Result<Response> {
        let started_at = Instant::now();
        let mut reasons = Vec::new();
        let mut has_foreign_server = false;
        let mut kind = ErrorKind::Unreachable;
        for untried in (1..=self.urls.len()).rev() {
            // Each server gets a share of the time, so that a hung server leaves time to try the others.
            let share = self.timeout.saturating_sub(started_at.elapsed()) / u32::try_from(untried).unwrap_or(u32::MAX);
            let (failure, may_be_executed) = match self.admit(share).await? {
                Admission::Admitted => match self.attempt(&self.request(method, path, body).await?, share).await {
                    Ok(response) => return Ok(response),
                    Err(failure) => {
                        let may_be_executed = failure.may_be_executed();
                        (failure, may_be_executed)
                    }
                },
                Admission::NoResponse(failure) => (failure, false),
                Admission::Foreign(objection) => {
                    has_foreign_server = true;
                    reasons.push(format!("{}: {objection}", self.urls[0]));
                    self.idle = None;
                    self.urls.rotate_left(1);
                    continue;
                }
            };

            match &failure {
                HttpError::Tls(_) => kind = ErrorKind::Tls,
                HttpError::TimedOut(_) => kind = ErrorKind::TimedOut,
                HttpError::Invalid(_) | HttpError::Connect(_) | HttpError::ConnectTimedOut | HttpError::Exchange(_) => {
                }
            }

            reasons.push(format!("{}: {failure}", self.urls[0]));
            if may_be_executed && *method == Method::DELETE {
                return Err(Error::new(kind, "the deletion may or may not have happened").why(reasons.join("; ")));
            }

            self.urls.rotate_left(1);
        }

        let error = if kind == ErrorKind::Tls {
            Error::new(kind, "cannot establish TLS with the schema registry")
        } else if has_foreign_server && kind == ErrorKind::Unreachable {
            Error::new(ErrorKind::WrongCluster, "found no schema registry that belongs to this cluster")
        } else {
            Error::new(kind, "no schema registry is reachable")
        };
        Err(error.why(reasons.join("; ")))
    }

    /// Asks the first server for its cluster, if its address is a guess that has not been verified.
    async fn admit(&mut self, limit: Duration) -> Result<Admission> {
        if self.owner.as_ref().is_none_or(|owner| owner.has_verified(&self.urls[0])) {
            return Ok(Admission::Admitted);
        }

        let request = self.request(&Method::GET, owner::PATH, &Bytes::new()).await?;
        let named = match self.attempt(&request, limit).await {
            Ok(response) => owner::named_cluster(response::parse(&response)).map_err(|error| {
                error.context(format!("cannot verify that {} is this cluster's schema registry", self.urls[0]))
            })?,
            Err(failure) => return Ok(Admission::NoResponse(failure)),
        };

        let owner = self.owner.as_mut().expect("a client without an owner admits every server");
        Ok(owner.verify(&self.urls[0], named).await?.map_or(Admission::Admitted, Admission::Foreign))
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
