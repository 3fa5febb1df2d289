//! The Envelope API, with which a broker forwards a client's request and identity to the controller (KIP-590).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::net::IpAddr;

use bytes::Bytes;
use ottla_access::Principal;
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::{DecodedRequest, decode_request, encode_response};
use ottla_protocol::messages::{DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse, ResponseBody};
use ottla_protocol::wire::{Message as _, Reader, Writer};

use crate::interface::controller::Forwarded;
use crate::interface::input::{Origin, Request};

/// Returns the request inside an envelope, with the client's identity.
///
/// # Errors
///
/// If the request cannot be decoded, the error is `UNSUPPORTED_VERSION`. An Apache Kafka broker then closes the
/// client's connection, which makes the client renegotiate API versions.
pub(super) fn unwrap(outer: &Request, envelope: &EnvelopeRequest) -> Result<(Box<Request>, Forwarded), ErrorCode> {
    let DecodedRequest { header, body, .. } =
        decode_request(envelope.request_data.clone()).map_err(|_| ErrorCode::UnsupportedVersion)?;
    let principal = envelope.request_principal.clone().and_then(decode_principal);
    let principal = principal.ok_or(ErrorCode::PrincipalDeserializationFailure)?;

    let address = decode_address(&envelope.client_host_address).ok_or(ErrorCode::InvalidRequest)?;
    let origin =
        Arc::new(Origin { peer: address.to_string().into(), address, principal, ..Origin::clone(&outer.origin) });
    let request = Request {
        id: outer.id,
        origin,
        client_id: header.client_id,
        version: header.version,
        body,
        prechecked: Vec::new(),
    };
    let forwarded = Forwarded { envelope: outer.id, correlation_id: header.correlation_id, version: header.version };
    Ok((Box::new(request), forwarded))
}

/// Builds the response for an envelope whose request is malformed or cannot be forwarded.
pub(super) fn failure(code: ErrorCode) -> ResponseBody {
    EnvelopeResponse { error_code: code.code(), ..Default::default() }.into()
}

/// Wraps the response to a forwarded request in an Envelope response. If `body` is already an Envelope response, it is
/// meant for the forwarding broker and is returned unchanged.
pub(super) fn wrap(forwarded: Forwarded, body: ResponseBody) -> ResponseBody {
    if matches!(body, ResponseBody::Envelope(_)) {
        return body;
    }

    // Encoding fails only if the handler has a bug. Return an error instead of panicking, because a client request must
    // never crash the controller.
    let Ok(frame) = encode_response(forwarded.correlation_id, forwarded.version, &body) else {
        return failure(ErrorCode::UnknownServerError);
    };

    // Strip the length prefix; the envelope field has its own.
    let response_data = Some(frame.to_bytes().slice(4..));
    EnvelopeResponse { response_data, ..Default::default() }.into()
}

/// Serializes a principal like Kafka's `DefaultKafkaPrincipalBuilder`. Returns `None` if the name is too long.
pub(super) fn encode_principal(principal: &Principal) -> Option<Bytes> {
    let r#type = principal.principal_type().into();
    let name = principal.name().into();
    let mut writer = Writer::new();
    writer.i16(0);
    DefaultPrincipalData { r#type, name, ..Default::default() }.encode(&mut writer, 0).ok()?;
    Some(writer.into_bytes())
}

fn decode_principal(bytes: Bytes) -> Option<Principal> {
    let mut reader = Reader::new(bytes);
    let version = reader.i16().ok().filter(|version| *version == 0)?;
    let data = DefaultPrincipalData::decode(&mut reader, version).ok()?;
    Principal::parse(&format!("{}:{}", data.r#type, data.name))
}

/// Decodes an IPv4 (4 bytes) or IPv6 (16 bytes) address.
fn decode_address(bytes: &[u8]) -> Option<IpAddr> {
    <[u8; 4]>::try_from(bytes).map(IpAddr::from).or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn principal_is_serialized_as_in_kafka() {
        let bytes = Bytes::from_static(b"\0\0\x05User\x0aANONYMOUS\0\0");
        assert_eq!(encode_principal(&Principal::anonymous()), Some(bytes.clone()));
        assert_eq!(decode_principal(bytes), Some(Principal::anonymous()));
    }
}
