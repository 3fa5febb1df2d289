//! The broker's end of a connection, which a test scripts request by request.

use std::time::Duration;

use bytes::Bytes;
use ottla_client::ErrorCode;
use ottla_client::protocol::frame::{DecodedRequest, decode_request, encode_response};
use ottla_client::protocol::messages::api_versions_response::ApiVersion;
use ottla_client::protocol::messages::{
    ApiKey, ApiVersionsResponse, RequestBody, ResponseBody, SaslAuthenticateResponse, SaslHandshakeResponse,
};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

/// A session with this lifetime has expired by the time that [`Peer::finish_login`] responds.
pub(crate) const EXPIRED_MS: i64 = 1;
pub(crate) const UNLIMITED_MS: i64 = 0;

pub(crate) struct Broker(TcpListener);

impl Broker {
    pub(crate) async fn bind() -> Self {
        Self(TcpListener::bind("127.0.0.1:0").await.unwrap())
    }

    pub(crate) fn address(&self) -> String {
        self.0.local_addr().unwrap().to_string()
    }

    pub(crate) async fn accept(&self) -> Peer<TcpStream> {
        Peer(self.0.accept().await.unwrap().0)
    }
}

pub(crate) struct Peer<S>(pub(crate) S);

impl<S: AsyncRead + AsyncWrite + Unpin> Peer<S> {
    pub(crate) async fn expect(&mut self, api: ApiKey) -> DecodedRequest {
        let mut frame = vec![0; self.0.read_u32().await.unwrap() as usize];
        self.0.read_exact(&mut frame).await.unwrap();
        let request = decode_request(frame.into()).unwrap();
        assert_eq!(request.header.api_key, api);
        request
    }

    pub(crate) async fn respond(&mut self, request: &DecodedRequest, body: impl Into<ResponseBody>) {
        let frame = encode_response(request.header.correlation_id, request.header.version, &body.into()).unwrap();
        self.0.write_all(&frame.to_bytes()).await.unwrap();
        self.0.flush().await.unwrap();
    }

    pub(crate) async fn serve(&mut self, api: ApiKey, body: impl Into<ResponseBody>) -> DecodedRequest {
        let request = self.expect(api).await;
        self.respond(&request, body).await;
        request
    }

    /// Responds to ApiVersions, advertising only `apis`. The client then uses no other API, not even Metadata.
    pub(crate) async fn offer(&mut self, apis: &[ApiKey]) {
        let version = |api: &ApiKey| ApiVersion { api_key: api.code(), max_version: 1, ..Default::default() };
        let response = ApiVersionsResponse { api_keys: apis.iter().map(version).collect(), ..Default::default() };
        self.serve(ApiKey::ApiVersions, response).await;
    }

    pub(crate) async fn handshake(&mut self, code: ErrorCode) {
        self.serve(ApiKey::SaslHandshake, handshake_response(code)).await;
    }

    /// Accepts a login that consists of one message, and returns that message.
    pub(crate) async fn log_in(&mut self, session_lifetime_ms: i64) -> Bytes {
        self.handshake(ErrorCode::None).await;
        self.finish_login(session_lifetime_ms).await
    }

    pub(crate) async fn finish_login(&mut self, session_lifetime_ms: i64) -> Bytes {
        let request = self.expect(ApiKey::SaslAuthenticate).await;
        tokio::time::sleep(Duration::from_millis(EXPIRED_MS.unsigned_abs())).await;
        self.respond(&request, SaslAuthenticateResponse { session_lifetime_ms, ..Default::default() }).await;
        let RequestBody::SaslAuthenticate(body) = request.body else { unreachable!() };
        body.auth_bytes
    }
}

pub(crate) fn handshake_response(code: ErrorCode) -> SaslHandshakeResponse {
    let mechanisms = vec!["SCRAM-SHA-256".into(), "OAUTHBEARER".into()];
    SaslHandshakeResponse { error_code: code.code(), mechanisms, ..Default::default() }
}
