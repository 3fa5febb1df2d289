//! A client connection to another node. It has one request in flight at a time, at the highest version that both nodes
//! support. It is set up by [`ottla_client::transport`], like the connections of the client library.

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use ottla_client::admin::VersionedRequest;
use ottla_client::transport::{Connector, Stream};
use ottla_client::{Address, ConnectionError};
use ottla_engine::peer::Endpoint;
use ottla_protocol::frame::{RequestHeader, decode_response, encode_request};
use ottla_protocol::messages::{ApiKey, DescribeQuorumResponse, RequestBody, ResponseBody};
use ottla_protocol::wire::{DecodeError, EncodeError};
use ottla_runtime::discovery;
use ottla_runtime::versions::PeerVersions;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::frame::budget::Budget;
use crate::frame::{FrameError, FrameReader};

/// The maximum response size. Expected responses are much smaller.
const MAX_RESPONSE_BYTES: usize = 256 * 1024 * 1024;

/// The reason a request to another node failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PeerError {
    /// The connection could not be established or authenticated.
    #[error("{0}")]
    Unreachable(ConnectionError),
    /// The connection broke, or the node closed it.
    #[error("connection lost: {}", ottla_tls::explain(.0))]
    Broken(#[from] io::Error),
    /// The response did not arrive in time.
    #[error("the request timed out")]
    TimedOut,
    /// The response is not a valid Kafka frame.
    #[error("the peer does not speak the Kafka protocol")]
    NotKafka,
    /// The peer has responded to a plaintext request with a TLS alert.
    #[error(
        "the peer requires TLS; start this node with --secure and --join-bundle, or with the peer's security settings"
    )]
    RequiresTls,
    /// The response cannot be decoded.
    #[error("cannot decode the response: {0}")]
    Decode(#[from] DecodeError),
    /// The response does not match the request, or is followed by unexpected bytes.
    #[error("the response does not match the request")]
    UnexpectedResponse,
    /// The peer does not support the API, or has no version in common with this node.
    #[error("the peer does not support {}", .0.name())]
    UnsupportedApi(ApiKey),
    /// The request cannot be represented in the negotiated version.
    #[error("cannot encode the request in the negotiated version: {0}")]
    Encode(#[from] EncodeError),
}

impl PeerError {
    /// Whether the connection was refused, which means that no process is listening at the endpoint.
    pub(crate) fn is_connection_refused(&self) -> bool {
        matches!(self, Self::Unreachable(error) if error.is_refused())
    }

    /// Whether a certificate or a login was rejected, by either side.
    pub(crate) const fn is_rejection(&self) -> bool {
        matches!(self, Self::Unreachable(error) if error.is_rejection())
    }

    /// Whether the peer does not support the request. Nothing was sent, so the connection is still usable.
    pub(crate) const fn is_unsupported(&self) -> bool {
        matches!(self, Self::UnsupportedApi(_) | Self::Encode(_))
    }
}

/// One connection to another node.
#[derive(Debug)]
pub struct Connection {
    stream: Stream,
    reader: FrameReader,
    client_id: Arc<str>,
    correlation_id: i32,
    versions: PeerVersions,
}

impl Connection {
    /// Connects, authenticates and negotiates API versions.
    ///
    /// # Errors
    /// [`PeerError`].
    pub async fn open(connector: &Connector, to: &Endpoint, client_id: Arc<str>) -> Result<Self, PeerError> {
        let address = Address { host: to.host.clone(), port: to.port };
        let stream = Box::pin(connector.connect(&address)).await.map_err(PeerError::Unreachable)?;

        // No memory budget is needed: only one response is read at a time, and its size is limited.
        let reader = FrameReader::new(Budget::new(u64::MAX), MAX_RESPONSE_BYTES);
        let mut connection = Self { stream, reader, client_id, correlation_id: 0, versions: PeerVersions::default() };
        connection.versions = connection.fetch_api_versions().await?;
        Ok(connection)
    }

    /// Sends a request and waits for its response. Record bytes in the response are shared with the frame, not copied.
    ///
    /// If this fails or is cancelled, the connection must be closed, unless the error occurred before anything was
    /// sent.
    ///
    /// # Errors
    /// [`PeerError`].
    pub async fn send_request(&mut self, body: &RequestBody) -> Result<ResponseBody, PeerError> {
        self.send_at(self.version(body.api_key(), i16::MAX)?, body).await
    }

    /// Like [`Self::send_request`], for a request whose fields depend on the version.
    pub(super) async fn send_versioned(&mut self, request: &VersionedRequest) -> Result<ResponseBody, PeerError> {
        let version = self.version(request.api(), request.max_version())?;
        self.send_at(version, &request.build(version)).await
    }

    /// Sends DescribeQuorum for the metadata log, which returns its voters and leader.
    ///
    /// # Errors
    /// See [`Self::send_request`].
    pub async fn describe_quorum(&mut self) -> Result<DescribeQuorumResponse, PeerError> {
        let ResponseBody::DescribeQuorum(response) = self.send_request(&discovery::quorum_request()).await? else {
            return Err(PeerError::UnexpectedResponse);
        };
        Ok(response)
    }

    /// Returns the versions that the peer supports.
    pub(crate) const fn versions(&self) -> &PeerVersions {
        &self.versions
    }

    /// Whether both ends have the same IP address, which implies that the peer is on this machine.
    ///
    /// # Errors
    /// The connection has broken.
    pub(crate) fn is_local(&self) -> io::Result<bool> {
        let peer = self.stream.peer_addr()?.ip();
        Ok(peer.is_loopback() || peer == self.stream.local_addr()?.ip())
    }

    /// Waits for the peer to close an idle connection.
    pub(super) async fn closed(&mut self) {
        // Unsolicited bytes also make the connection unusable, so treat them like EOF.
        let _ = self.stream.read(&mut [0]).await;
    }

    fn version(&self, api: ApiKey, max_version: i16) -> Result<i16, PeerError> {
        self.versions.at_most(api, max_version).ok_or(PeerError::UnsupportedApi(api))
    }

    async fn send_at(&mut self, version: i16, body: &RequestBody) -> Result<ResponseBody, PeerError> {
        self.stream.reauthenticate_if_due().await.map_err(PeerError::Unreachable)?;
        let response = self.exchange(version, body).await?;
        self.decode(body.api_key(), version, response)
    }

    async fn fetch_api_versions(&mut self) -> Result<PeerVersions, PeerError> {
        let (mut version, request) = PeerVersions::request();
        let mut response = self.exchange(version, &request).await?;
        if let Some(fallback) = PeerVersions::fallback(&response) {
            version = fallback;
            response = self.exchange(version, &request).await?;
        }

        let ResponseBody::ApiVersions(response) = self.decode(ApiKey::ApiVersions, version, response)? else {
            return Err(PeerError::UnexpectedResponse);
        };
        Ok(PeerVersions(response))
    }

    /// Sends a request, and reads the next frame.
    async fn exchange(&mut self, version: i16, body: &RequestBody) -> Result<Bytes, PeerError> {
        self.correlation_id = self.correlation_id.wrapping_add(1);

        let header = RequestHeader {
            api_key: body.api_key(),
            version,
            correlation_id: self.correlation_id,
            client_id: Some(self.client_id.to_string()),
        };

        let frame = encode_request(&header, body)?;
        self.stream.write_all(&frame.to_bytes()).await?;
        self.stream.flush().await?;

        let Self { stream, reader, .. } = self;
        let unexpected = |error| if error == FrameError::Tls { PeerError::RequiresTls } else { PeerError::NotKafka };
        loop {
            if let Some(frame) = reader.next_frame().map_err(unexpected)? {
                return if reader.is_between_frames() { Ok(frame.bytes) } else { Err(PeerError::UnexpectedResponse) };
            }

            match poll_fn(|cx| reader.fill(|mut buffer| pin!(stream.read_buf(&mut buffer)).poll(cx))).await? {
                0 => return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
                bytes => reader.commit(bytes),
            }
        }
    }

    fn decode(&self, api: ApiKey, version: i16, frame: Bytes) -> Result<ResponseBody, PeerError> {
        let (correlation_id, body) = decode_response(api, version, frame)?;
        if correlation_id == self.correlation_id { Ok(body) } else { Err(PeerError::UnexpectedResponse) }
    }
}
