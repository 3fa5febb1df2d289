//! A client for simple JSON APIs over HTTP.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
pub use hyper::Method;
use hyper::{Request, header};
use ottla_client::transport::Connector;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use crate::failure::Failure;
use crate::http::{self, HttpError, Response};
use crate::registry::Url;

/// A server at a URL. The URL may contain credentials, which `Display` and `Debug` omit. An `https:` server is verified
/// with the system's root certificates.
#[derive(Debug, Clone)]
pub struct Server {
    /// What errors call the server, such as "Connect worker".
    kind: &'static str,
    url: Url,
    transport: Connector,
}

/// Why a call has failed.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{message}")]
pub struct Error {
    /// The class of the error.
    pub failure: Failure,
    /// Names the server and the cause.
    pub message: String,
}

impl Server {
    /// Describes a server without connecting to it. Errors call it `kind`.
    ///
    /// # Errors
    /// The URL is invalid, or needs root certificates that cannot be loaded.
    pub fn new(kind: &'static str, url: &str) -> Result<Self, String> {
        let url = Url::parse(url.trim()).map_err(|_| "expected a URL of the form http://HOST:PORT")?;
        let properties = url.is_https.then(|| ("security.protocol".to_owned(), "SSL".to_owned())).into_iter().collect();
        Ok(Self { kind, url, transport: Connector::from_properties(&properties).map_err(|error| error.message)? })
    }

    /// Like [`Self::call`], and parses the response.
    ///
    /// # Errors
    /// Also fails if the response is not the expected JSON.
    pub async fn json<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Bytes,
        timeout: Duration,
    ) -> Result<T, Error> {
        serde_json::from_slice(&self.call(method, path, body, timeout).await?)
            .map_err(|error| self.error(Failure::Other, format!("sent an unexpected response: {error}")))
    }

    /// Sends a request on a new connection, and returns the body of the response.
    ///
    /// # Errors
    /// The server is not reachable, rejects the request, or does not respond within `timeout`.
    pub async fn call(&self, method: Method, path: &str, body: Bytes, timeout: Duration) -> Result<Bytes, Error> {
        #[derive(Deserialize)]
        struct Rejection {
            #[serde(alias = "error")]
            message: String,
        }

        let Response { status, body, .. } = match Box::pin(self.send(method, path, body, timeout)).await {
            Ok(response) => response,
            Err(HttpError::Invalid(reason)) => {
                return Err(self.error(Failure::Invalid, format!("cannot be sent this request: {reason}")));
            }
            Err(HttpError::ConnectTimedOut | HttpError::TimedOut(_)) => {
                return Err(self.error(Failure::TimedOut, "did not respond in time"));
            }
            Err(error) => return Err(self.error(Failure::Unreachable, format!("is not reachable: {error}"))),
        };

        let failure = match status.as_u16() {
            200..300 => return Ok(body),
            400 => Failure::Invalid,
            401 => Failure::Authentication,
            403 => Failure::NotAuthorized,
            404 => Failure::NotFound,
            409 => Failure::Conflict,
            _ => Failure::Other,
        };

        let reason = serde_json::from_slice::<Rejection>(&body).map_or_else(|_| status.to_string(), |it| it.message);
        Err(self.error(failure, format!("rejected the request: {reason}")))
    }

    async fn send(&self, method: Method, path: &str, body: Bytes, timeout: Duration) -> Result<Response, HttpError> {
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header(header::CONTENT_TYPE, "application/json");
        if let Some(authorization) = self.url.authorization() {
            request = request.header(header::AUTHORIZATION, authorization);
        }

        let request = request.body(body).map_err(|error| HttpError::Invalid(error.to_string()))?;
        let client = http::client(&self.transport, timeout)?;
        http::send(&client, request, timeout).await
    }

    pub(crate) fn error(&self, failure: Failure, predicate: impl fmt::Display) -> Error {
        Error { failure, message: format!("the {} at {self} {predicate}", self.kind) }
    }
}

impl fmt::Display for Server {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.url.fmt(f)
    }
}
