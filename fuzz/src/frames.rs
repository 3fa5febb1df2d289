//! Fuzzes the decoding of requests, responses and metadata records.
//!
//! Input: one byte that selects the decoder, followed by one of:
//!
//! - a request frame without its length prefix
//! - an API key, a version and a response frame without its length prefix
//! - the value of a metadata record

use bytes::Bytes;
use ottla_protocol::frame::{decode_request, decode_response, encode_request, encode_response};
use ottla_protocol::messages::ApiKey;
use ottla_protocol::metadata::MetadataRecord;
use ottla_protocol::wire::EncodeError;

/// # Panics
/// If a decoded message cannot be encoded, or does not round-trip.
pub fn run(input: &[u8]) {
    let Some((pick, bytes)) = input.split_first() else { return };
    match pick % 3 {
        0 => request(bytes),
        1 => response(bytes),
        _ => metadata(bytes),
    }
}

fn request(bytes: &[u8]) {
    let Ok(request) = decode_request(Bytes::copy_from_slice(bytes)) else { return };
    let Some(first) = encoded(encode_request(&request.header, &request.body)) else { return };
    let first = first.to_bytes();
    let again = decode_request(first.slice(4..)).expect("an encoded request decodes");
    let second = encode_request(&again.header, &again.body).expect("a decoded request encodes").to_bytes();
    assert_eq!(first, second, "the encoding is stable");
}

fn response(bytes: &[u8]) {
    let Some((&[a, b, c, d], frame)) = bytes.split_first_chunk::<4>() else { return };
    let Some(api_key) = ApiKey::from_code(i16::from_be_bytes([a, b])) else { return };
    let version = i16::from_be_bytes([c, d]);
    let Ok((id, body)) = decode_response(api_key, version, Bytes::copy_from_slice(frame)) else { return };
    let Some(first) = encoded(encode_response(id, version, &body)) else { return };
    let first = first.to_bytes();
    let (id, body) = decode_response(api_key, version, first.slice(4..)).expect("an encoded response decodes");
    let second = encode_response(id, version, &body).expect("a decoded response encodes").to_bytes();
    assert_eq!(first, second, "the encoding is stable");
}

fn metadata(bytes: &[u8]) {
    let Ok((record, version)) = MetadataRecord::from_value(Bytes::copy_from_slice(bytes)) else { return };
    let Some(first) = encoded(record.to_value(version)) else { return };
    let (again, same_version) = MetadataRecord::from_value(first.clone()).expect("an encoded record decodes");
    assert_eq!(same_version, version);
    assert_eq!(again.to_value(version).expect("a decoded record encodes"), first, "the encoding is stable");
}

/// Unwraps an encoding result. Every decoded message must encode, unless it has a duplicate unknown tagged field. As in
/// Kafka, the decoder accepts such a duplicate and the encoder rejects it.
fn encoded<T>(result: Result<T, EncodeError>) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(EncodeError::DuplicateTag { .. }) => None,
        Err(error) => panic!("a decoded message failed to encode: {error}"),
    }
}
