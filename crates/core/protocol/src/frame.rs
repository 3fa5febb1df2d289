//! Requests and responses as frames: a 4-byte length, a header, a body.
//!
//! Source: KIP-511 and KIP-482 for the headers.

use bytes::Bytes;
use thiserror::Error;

use crate::ErrorCode;
use crate::downgrade::downgrade;
use crate::messages::api_versions_response::ApiVersion;
use crate::messages::{ApiKey, ApiVersionsResponse, RequestBody, ResponseBody};
use crate::wire::{Chunk, DecodeError, EncodeError, Reader, UnknownTags, Writer};

/// A request's header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RequestHeader {
    /// The requested API.
    pub api_key: ApiKey,
    /// The API version.
    pub version: i16,
    /// Echoed in the response so that the client can match it to the request.
    pub correlation_id: i32,
    /// The client's `client.id`.
    pub client_id: Option<String>,
}

/// A decoded request.
#[derive(Debug, Clone, PartialEq)]
pub struct DecodedRequest {
    /// The request header.
    pub header: RequestHeader,
    /// The request body.
    pub body: RequestBody,
    /// The number of trailing bytes after the body. Some clients send them, and Kafka ignores them.
    pub extra_bytes: usize,
}

/// An error decoding a request frame. The connection is closed unless the variant documents otherwise.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RequestError {
    /// The header is malformed.
    #[error("malformed request header: {0}")]
    Header(DecodeError),
    /// The API key is unknown.
    #[error("unknown API key {api_key} (version {version})")]
    UnknownApi {
        /// The requested API key.
        api_key: i16,
        /// The requested version.
        version: i16,
    },
    /// The listener does not support this API or version. ApiVersions still gets a response: see
    /// [`unsupported_api_versions`].
    #[error("{} version {version} is not supported on this listener", api_key.name())]
    UnsupportedVersion {
        /// The requested API.
        api_key: ApiKey,
        /// The requested version.
        version: i16,
        /// The correlation id for the error response.
        correlation_id: i32,
    },
    /// The body is malformed.
    #[error("malformed {} request (version {}): {error}", header.api_key.name(), header.version)]
    Body {
        /// The request's header.
        header: RequestHeader,
        /// The decoding error.
        error: DecodeError,
    },
}

/// Decodes a request at any stable version of any API. `frame` excludes the length prefix. Record bytes are shared with
/// the frame, not copied.
///
/// # Errors
/// The frame is malformed, or its API or version is unknown.
pub fn decode_request(frame: Bytes) -> Result<DecodedRequest, RequestError> {
    decode_supported_request(frame, &|_| true, None)
}

/// Like [`decode_request`], but only for the APIs that `is_supported` accepts. Allocates at most `budget_bytes`, by
/// default [`Reader::default_budget`].
///
/// # Errors
/// The same as [`decode_request`], plus [`DecodeError::Budget`] if the body needs more memory.
pub fn decode_supported_request(
    frame: Bytes,
    is_supported: &dyn Fn(ApiKey) -> bool,
    budget_bytes: Option<usize>,
) -> Result<DecodedRequest, RequestError> {
    let budget_bytes = budget_bytes.unwrap_or_else(|| Reader::default_budget(frame.len()));
    let mut r = Reader::with_budget(frame, budget_bytes);
    let key = r.i16().map_err(RequestError::Header)?;

    let version = r.i16().map_err(RequestError::Header)?;
    let correlation_id = r.i32().map_err(RequestError::Header)?;
    let api_key = ApiKey::from_code(key).ok_or(RequestError::UnknownApi { api_key: key, version })?;
    if !is_supported(api_key) || !api_key.stable_versions().contains(&version) {
        return Err(RequestError::UnsupportedVersion { api_key, version, correlation_id });
    }

    let client_id = r.nullable_string(false, true).map_err(RequestError::Header)?;
    if api_key.is_flexible(version) {
        r.unknown_tags(&mut UnknownTags::default()).map_err(RequestError::Header)?;
    }

    let header = RequestHeader { api_key, version, correlation_id, client_id };
    match RequestBody::decode(api_key, &mut r, version) {
        Ok(body) => Ok(DecodedRequest { header, body, extra_bytes: r.remaining() }),
        Err(error) => Err(RequestError::Body { header, error }),
    }
}

/// Encodes a request as a frame, including the length prefix.
///
/// # Errors
/// The body cannot be represented in the header's version.
pub fn encode_request(header: &RequestHeader, body: &RequestBody) -> Result<EncodedFrame, EncodeError> {
    let mut w = Writer::frame();
    w.i16(header.api_key.code());
    w.i16(header.version);
    w.i32(header.correlation_id);
    w.nullable_string(false, true, header.client_id.as_deref())?;

    if header.api_key.is_flexible(header.version) {
        w.unknown_tags(&UnknownTags::NONE)?;
    }

    body.encode(&mut w, header.version)?;
    EncodedFrame::from_writer(w)
}

/// An encoded frame: length prefix, header and body.
#[derive(Debug, Clone)]
pub struct EncodedFrame {
    /// The frame's chunks, in wire order.
    pub chunks: Vec<Chunk>,
    /// The total size, including the length prefix.
    pub size_bytes: usize,
}

impl EncodedFrame {
    fn from_writer(w: Writer) -> Result<Self, EncodeError> {
        let size_bytes = w.size_bytes();
        Ok(Self { chunks: w.into_frame()?, size_bytes })
    }

    /// Copies the frame's in-memory chunks into one contiguous buffer. Chunks whose bytes are not in memory are
    /// omitted.
    #[must_use]
    pub fn to_bytes(&self) -> Bytes {
        let mut out = bytes::BytesMut::with_capacity(self.size_bytes);
        for chunk in &self.chunks {
            if let Chunk::Memory(bytes) = chunk {
                out.extend_from_slice(bytes);
            }
        }
        out.freeze()
    }
}

/// Encodes a response as a frame, including the length prefix. Advisory fields that the version lacks, such as the
/// leader's endpoint in a quorum response, are omitted.
///
/// # Errors
/// The body cannot be represented in `version`.
pub fn encode_response(correlation_id: i32, version: i16, body: &ResponseBody) -> Result<EncodedFrame, EncodeError> {
    let api_key = body.api_key();
    let mut w = Writer::frame();
    w.i32(correlation_id);

    if has_flexible_response_header(api_key, version) {
        w.unknown_tags(&UnknownTags::NONE)?;
    }

    downgrade(body, version).as_ref().unwrap_or(body).encode(&mut w, version)?;
    EncodedFrame::from_writer(w)
}

/// Decodes a response into its correlation id and body. `frame` excludes the length prefix.
///
/// # Errors
/// The frame is not a valid response for this API and version, or has trailing bytes.
pub fn decode_response(api_key: ApiKey, version: i16, frame: Bytes) -> Result<(i32, ResponseBody), DecodeError> {
    let mut r = Reader::new(frame);
    let correlation_id = r.i32()?;
    if has_flexible_response_header(api_key, version) {
        r.unknown_tags(&mut UnknownTags::default())?;
    }

    let body = ResponseBody::decode(api_key, &mut r, version)?;
    r.finish()?;
    Ok((correlation_id, body))
}

/// ApiVersions responses always use header v0, because the client must parse them before version negotiation completes.
const fn has_flexible_response_header(api_key: ApiKey, version: i16) -> bool {
    !matches!(api_key, ApiKey::ApiVersions) && api_key.is_flexible(version)
}

/// Builds the response to an ApiVersions request with an unsupported version. It uses version 0 and lists the supported
/// ApiVersions range, so that the client can retry (KIP-511).
///
/// # Errors
/// Does not fail in practice: the response is always valid in version 0.
pub fn unsupported_api_versions(correlation_id: i32) -> Result<EncodedFrame, EncodeError> {
    let versions = ApiKey::ApiVersions.versions();
    let body = ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        api_keys: vec![ApiVersion {
            api_key: ApiKey::ApiVersions.code(),
            min_version: *versions.start(),
            max_version: *versions.end(),
            ..Default::default()
        }],
        ..Default::default()
    };
    encode_response(correlation_id, 0, &ResponseBody::ApiVersions(body))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messages::{MetadataRequest, VoteRequest};

    #[test]
    fn unsupported_apis_are_rejected() {
        let header = |api_key: ApiKey| RequestHeader {
            api_key,
            version: *api_key.versions().end(),
            correlation_id: 7,
            client_id: None,
        };
        for body in [RequestBody::Metadata(MetadataRequest::default()), RequestBody::Vote(VoteRequest::default())] {
            let frame = encode_request(&header(body.api_key()), &body).unwrap().to_bytes().slice(4..);
            match decode_supported_request(frame, &|api| api == ApiKey::Metadata, None) {
                Ok(request) => assert!(request.body == body && body.api_key() == ApiKey::Metadata, "{body:?}"),
                Err(RequestError::UnsupportedVersion { api_key: ApiKey::Vote, correlation_id: 7, .. }) => {}
                Err(error) => panic!("{body:?}: {error}"),
            }
        }
    }

    #[test]
    fn trailing_bytes_are_counted_and_ignored() {
        // A Metadata request for all topics, as sent by librdkafka 2.16.
        let frame = b"\0\x03\0\x0d\0\0\0\x03\0\x07rdkafka\0\0\0\0\0\x01\0\0";
        let request = decode_request(Bytes::from_static(frame)).unwrap();
        let all = MetadataRequest { topics: None, allow_auto_topic_creation: false, ..Default::default() };
        assert_eq!((request.body, request.extra_bytes), (RequestBody::Metadata(all), 3));
        let exact = decode_request(Bytes::from_static(frame).slice(..frame.len() - 3)).unwrap();
        assert_eq!(exact.extra_bytes, 0);
        assert!(decode_request(Bytes::from_static(frame).slice(..frame.len() - 4)).is_err());
    }
}
