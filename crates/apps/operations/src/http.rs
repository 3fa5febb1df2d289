//! The HTTP client for schema registries, Kafka Connect and a node's HTTP API.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use std::{io, iter};

use bytes::{Bytes, BytesMut};
use hyper::Request;
use hyper::header::RETRY_AFTER;
use ottla_client::transport::Connector;
use ottla_tls::rustls::crypto::ring;
use ottla_tls::rustls::{ClientConfig, RootCertStore};
use reqwest::redirect::Policy;
use reqwest::{Client, StatusCode};

/// Enough for the list of a million subjects.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// Lets a connect timeout expire before an equal request timeout, because it proves that nothing was sent.
const TIMEOUT_MARGIN: Duration = Duration::from_millis(10);

/// A complete response.
#[derive(Debug)]
pub(crate) struct Response {
    pub(crate) status: StatusCode,
    pub(crate) body: Bytes,
    /// The header `Retry-After`, if it is a number of seconds.
    pub(crate) retry_after: Option<Duration>,
}

/// Why a server gave no response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HttpError {
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Connect(String),
    #[error("no connection in time")]
    ConnectTimedOut,
    #[error("the TLS handshake failed: {0}")]
    Tls(String),
    #[error("{0}")]
    Exchange(String),
    #[error("no response within {0:.1?}")]
    TimedOut(Duration),
}

impl HttpError {
    /// Returns whether the server may have executed the request.
    pub(crate) const fn may_be_executed(&self) -> bool {
        matches!(self, Self::Exchange(_) | Self::TimedOut(_))
    }
}

/// Returns a client that uses no proxy and follows no redirect, so that credentials reach only the server in the URL.
pub(crate) fn client(transport: &Connector, connect_timeout: Duration) -> Result<Client, HttpError> {
    let tls = match transport.tls() {
        Some(tls) => ClientConfig::clone(&tls.config()),
        // `reqwest` would load the system's root certificates, which plain HTTP must not depend on.
        #[allow(deprecated, reason = "deprecated only because `ring` has no post-quantum key exchange")]
        None => ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()
            .expect("the default provider supports the default versions")
            .with_root_certificates(RootCertStore::empty())
            .with_no_client_auth(),
    };

    let builder = Client::builder().tls_backend_preconfigured(tls).http1_only().connect_timeout(connect_timeout);
    Ok(builder.no_proxy().redirect(Policy::none()).build()?)
}

/// Sends a request with an absolute URL, and reads its response.
pub(crate) async fn send(client: &Client, request: Request<Bytes>, timeout: Duration) -> Result<Response, HttpError> {
    // `reqwest` resolves these segments, even if they are escaped. A request for the config of the subject "." would
    // then change the global config.
    if request.uri().path().split('/').any(|segment| matches!(segment, "." | "..")) {
        return Err(HttpError::Invalid("the names \".\" and \"..\" cannot be used in a URL".to_owned()));
    }
    let result = tokio::time::timeout(timeout.saturating_add(TIMEOUT_MARGIN), exchange(client, request)).await;
    result.map_err(|_| HttpError::TimedOut(timeout))?
}

async fn exchange(client: &Client, request: Request<Bytes>) -> Result<Response, HttpError> {
    let mut response = client.execute(request.try_into()?).await?;
    let unreadable = |reason: &str| HttpError::Exchange(format!("cannot read the response: {reason}"));
    let mut body = BytesMut::new();
    while let Some(chunk) = response.chunk().await.map_err(|error| unreadable(&root_cause(&error)))? {
        if body.len() + chunk.len() > RESPONSE_BYTES_MAX {
            return Err(unreadable("length limit exceeded"));
        }
        body.extend_from_slice(&chunk);
    }

    let seconds = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
    Ok(Response { status: response.status(), body: body.freeze(), retry_after: seconds.map(Duration::from_secs) })
}

impl From<reqwest::Error> for HttpError {
    fn from(error: reqwest::Error) -> Self {
        if error.is_builder() {
            Self::Invalid(root_cause(&error))
        } else if !error.is_connect() {
            Self::Exchange(root_cause(&error))
        } else if error.is_timeout() {
            Self::ConnectTimedOut
        } else if let Some(cause) = handshake_error(&error) {
            Self::Tls(ottla_tls::explain(cause))
        } else {
            Self::Connect(root_cause(&error))
        }
    }
}

/// `reqwest` has no kind for a failed TLS handshake. It is the only step that reports one I/O error inside another.
fn handshake_error(error: &reqwest::Error) -> Option<&io::Error> {
    causes(error).find_map(|cause| cause.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref())
}

/// The outer errors only say that a request has failed.
fn root_cause(error: &reqwest::Error) -> String {
    causes(error).last().unwrap_or(error).to_string()
}

fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn Error + 'static)> {
    iter::successors(error.source(), |&cause| cause.source())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    /// Sends a request to a plaintext server that always redirects.
    async fn get(scheme: &str, path: &str) -> Result<Response, HttpError> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("{scheme}://{}{path}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            let (mut socket, _) = listener.accept().await?;
            socket.read_u8().await?;
            socket
                .write_all(b"HTTP/1.1 302 Found\r\nlocation: http://127.0.0.1:1\r\ncontent-length: 0\r\n\r\n")
                .await?;
            socket.read_to_end(&mut Vec::new()).await
        });
        let timeout = Duration::from_secs(60);
        send(&client(&Connector::default(), timeout)?, Request::get(url).body(Bytes::new()).unwrap(), timeout).await
    }

    #[tokio::test]
    async fn redirect_is_not_followed() {
        assert_eq!(get("http", "/").await.unwrap().status, StatusCode::FOUND);
    }

    #[tokio::test]
    async fn failed_handshake_is_a_tls_error() {
        assert!(matches!(get("https", "/").await, Err(HttpError::Tls(_))));
    }

    #[tokio::test]
    async fn dot_segment_is_rejected_instead_of_resolved() {
        assert!(matches!(get("http", "/config/.").await, Err(HttpError::Invalid(_))));
    }
}
