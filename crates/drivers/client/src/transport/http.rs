//! A minimal HTTP/1.1 client, for OAuth endpoints.

use std::fs::File;
use std::io::Read as _;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::http::request::Builder;
use hyper::{Method, Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use ottla_client_core::Address;
use ottla_sasl::client::oauth_error;
use ottla_tls::ClientTls;
use percent_encoding::percent_decode_str;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::error::FromCause as _;
use super::{ConnectionError, ConnectionFailure, open};

/// The time limit of a request, including the connection setup.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The size limit of a response body or a file.
const BODY_BYTES_MAX: usize = 1024 * 1024;

/// Sends requests on one connection, which closes when this is dropped.
type Sender = http1::SendRequest<Full<Bytes>>;

/// Why content could not be obtained.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) reason: String,
    /// Whether a later attempt may succeed with the same settings.
    pub(super) is_retriable: bool,
}

impl Failure {
    pub(super) const fn permanent(reason: String) -> Self {
        Self { reason, is_retriable: false }
    }

    const fn retriable(reason: String) -> Self {
        Self { reason, is_retriable: true }
    }

    fn of_response(status: StatusCode, body: &[u8]) -> Self {
        let reason = match oauth_error(body) {
            Some(error) => format!("the status is {status}, with the error {error}"),
            None => format!("the status is {status}"),
        };
        let is_busy = matches!(status, StatusCode::REQUEST_TIMEOUT | StatusCode::TOO_MANY_REQUESTS);
        Self { reason, is_retriable: is_busy || status.is_server_error() }
    }
}

impl From<ConnectionError> for Failure {
    fn from(error: ConnectionError) -> Self {
        Self { reason: error.to_string(), is_retriable: !error.is_rejection() }
    }
}

/// Opens an HTTP connection, with TLS if `tls` is given. The caller sets the timeout.
async fn connect(address: &Address, tls: Option<&ClientTls>) -> Result<Sender, ConnectionError> {
    let handshake = http1::handshake(TokioIo::new(open(address, tls).await?)).await;
    let (sender, connection) =
        handshake.map_err(|cause| ConnectionError::broken(address.clone(), std::io::Error::other(cause)))?;
    // The task's result can be ignored, because `sender` also reports connection errors.
    tokio::spawn(connection);
    Ok(sender)
}

/// Returns the content at an `http:`, `https:` or `file:` URL. Without `tls`, an `https:` server is verified with the
/// system's root certificates. Redirects are not followed.
///
/// # Errors
/// Fails if the status is not 2xx, if the content exceeds 1 MiB, or after 10 seconds.
pub async fn get(url: &str, tls: Option<&ClientTls>) -> Result<Bytes, String> {
    let Some(path) = url.strip_prefix("file://").or_else(|| url.strip_prefix("file:")) else {
        return send(url, tls, Request::builder(), Bytes::new()).await.map_err(|failure| failure.reason);
    };
    read_file(percent_decode_str(path).decode_utf8_lossy().into_owned().into()).await
}

/// Like [`get`], but posts a URL-encoded form.
pub(super) async fn post_form(url: &str, authorization: &str, form: String) -> Result<Bytes, Failure> {
    let request = Request::builder().method(Method::POST).header(AUTHORIZATION, authorization);
    send(url, None, request.header(CONTENT_TYPE, "application/x-www-form-urlencoded"), form.into()).await
}

pub(super) async fn read_file(path: PathBuf) -> Result<Bytes, String> {
    blocking(move || {
        let mut content = Vec::new();
        let text = File::open(&path).map(ottla_input::decoder);
        match text.and_then(|text| text.take(BODY_BYTES_MAX as u64 + 1).read_to_end(&mut content)) {
            Ok(0..=BODY_BYTES_MAX) => Ok(content.into()),
            Ok(_) => Err(format!("{} is larger than {BODY_BYTES_MAX} bytes", path.display())),
            Err(error) => Err(format!("cannot read {}: {error}", path.display())),
        }
    })
    .await
}

/// Sends an HTTP request. Errors name only the address, because the full URL may contain a secret.
async fn send(url: &str, tls: Option<&ClientTls>, request: Builder, body: Bytes) -> Result<Bytes, Failure> {
    let uri: Uri = url.parse().map_err(|error| Failure::permanent(format!("the URL is invalid: {error}")))?;
    let (Some(scheme @ ("http" | "https")), Some(host)) = (uri.scheme_str(), uri.host()) else {
        return Err(Failure::permanent("the URL must start with http://, https:// or file:".into()));
    };

    let is_https = scheme == "https";
    let port = uri.port_u16().unwrap_or(if is_https { 443 } else { 80 });
    let address = Address { host: host.trim_matches(['[', ']']).into(), port };
    let request = request
        .uri(uri.path_and_query().map_or("/", |it| it.as_str()))
        .header(HOST, uri.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}")))
        .header(ACCEPT, "application/json");

    let request = request.body(body).map_err(|error| Failure::permanent(format!("the request is invalid: {error}")))?;
    let attempt = async {
        let sender = match tls {
            _ if !is_https => connect(&address, None).await?,
            Some(tls) => connect(&address, Some(tls)).await?,
            None => connect_with_system_roots(&address).await?,
        };
        let result = round_trip(sender, request).await;
        result.map_err(|it| Failure { reason: format!("the request to {address} failed: {}", it.reason), ..it })
    };

    let result = timeout(TIMEOUT, Box::pin(attempt)).await;
    result.map_err(|_| Failure::retriable(format!("{address} did not respond in time")))?
}

async fn connect_with_system_roots(address: &Address) -> Result<Sender, Failure> {
    let tls = blocking(|| ClientTls::from_properties(&[].into()).map_err(|error| error.message)).await;
    connect(address, Some(&tls.map_err(Failure::permanent)?)).await.map_err(|error| {
        // Replace the usual TLS hint, which names `ssl.*` properties that do not apply here.
        let hint = "the server is verified with the system's root certificates; set SSL_CERT_FILE to use others";
        let hint = (error.failure == ConnectionFailure::Tls).then_some(hint);
        error.with_hint(hint).into()
    })
}

async fn round_trip(mut sender: Sender, request: Request<Bytes>) -> Result<Bytes, Failure> {
    let broken = |error: hyper::Error| Failure::retriable(error.to_string());
    sender.ready().await.map_err(broken)?;

    let (head, body) = sender.send_request(request.map(Full::new)).await.map_err(broken)?.into_parts();
    let body = Limited::new(body, BODY_BYTES_MAX).collect().await;
    let body = body.map_err(|error| Failure::retriable(format!("cannot read the response: {error}")))?.to_bytes();
    if head.status.is_success() { Ok(body) } else { Err(Failure::of_response(head.status, &body)) }
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, String> + Send + 'static) -> Result<T, String> {
    spawn_blocking(work).await.map_err(|error| error.to_string())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unavailable_server_is_retried() {
        for (status, is_retriable) in [(302, false), (400, false), (401, false), (429, true), (500, true), (503, true)]
        {
            assert_eq!(Failure::of_response(status.try_into().unwrap(), b"").is_retriable, is_retriable, "{status}");
        }
    }

    #[test]
    fn a_rejection_names_its_oauth_error_but_not_the_description() {
        let body = br#"{"error":"invalid_client","error_description":"hunter2 is wrong"}"#;
        let reason = Failure::of_response(StatusCode::UNAUTHORIZED, body).reason;
        assert_eq!(reason, "the status is 401 Unauthorized, with the error invalid_client");
    }
}
