//! Malformed input: the node must either respond or close the connection.

use std::io::{ErrorKind, Write as _};
use std::net::SocketAddr;

use bytes::Bytes;
use ottla_protocol::frame::decode_response;
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::{ApiKey, ApiVersionsRequest, MetadataRequest, RequestBody, ResponseBody};
use ottla_protocol::wire::{Reader, Writer};

use super::{BASE_MIB, CREATED_TOPICS_MIB, Harness, Random};
use crate::testkit::{
    Client, Node, PRODUCE_VERSION, batch, fetch_request, produce_request, request_frame, supported_apis,
};

fn send_raw(address: SocketAddr, bytes: &[u8]) -> Client {
    let mut client = Client::connect(address);
    // Ignore write errors, because the node may close the connection before everything is sent.
    let _ = client.stream.write_all(bytes);
    client
}

#[test]
fn invalid_frame_lengths_close_the_connection() {
    let harness = Harness::start(&[]);
    let valid = request_frame(1, 3, &RequestBody::ApiVersions(api_versions()));
    let with_length = |length: i32| [&length.to_be_bytes(), &valid[4..]].concat();
    let announced = i32::try_from(valid.len()).unwrap() - 4;
    for length in [i32::MIN, -1, 0, 1, 7, 8, announced - 1, 100 * 1024 * 1024 + 1, i32::MAX] {
        let client = send_raw(harness.node.kafka, &with_length(length));
        client.half_close();
        client.wait_for_close();
    }
    // If the announced length exceeds the bytes sent, the node waits for the missing bytes until the stream ends.
    for length in [announced + 1, 1_000_000, 100 * 1024 * 1024] {
        let client = send_raw(harness.node.kafka, &with_length(length));
        client.half_close();
        assert_eq!(client.wait_for_close(), 0);
    }
    harness.finish("invalid frame lengths", BASE_MIB);
}

#[test]
fn tls_and_http_clients_are_logged_once() {
    let harness = Harness::start(&[]);
    let hello = b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03";
    for (bytes, line) in
        [(&hello[..], "received a TLS handshake"), (b"GET / HTTP/1.1\r\nHost: x\r\n\r\n", "received an HTTP request")]
    {
        assert_eq!(send_raw(harness.node.kafka, bytes).wait_for_close(), 0);
        assert!(harness.node.lines.find(line).is_some());
        let lines = harness.node.lines.all().iter().filter(|logged| logged.to_string().contains(line)).count();
        assert_eq!(lines, 1, "{line}");
    }
    harness.finish("other protocols", BASE_MIB);
}

#[test]
fn node_survives_requests_truncated_at_every_byte() {
    let harness = Harness::start(&[]);
    let bodies = [
        (3, RequestBody::ApiVersions(api_versions())),
        (PRODUCE_VERSION, produce_request("target", 1, batch(&["cut"]))),
        (12, fetch_request("target", 0, 0)),
    ];
    let latest =
        supported_apis().filter_map(|(api, versions)| Some((*versions.end(), minimal_body(api, *versions.end())?)));
    for (version, body) in bodies.into_iter().chain(latest) {
        let frame = request_frame(7, version, &body);
        for end in 0..frame.len() {
            let truncated = send_raw(harness.node.kafka, &frame[..end]);
            truncated.half_close();
            assert_eq!(truncated.wait_for_close(), 0, "{} truncated at {end}", body.api_key().name());
            // Send the same bytes with a matching length prefix, so that a complete frame holds a partial request.
            if end > 4 {
                let length = i32::try_from(end - 4).unwrap().to_be_bytes();
                let client = send_raw(harness.node.kafka, &[&length, &frame[4..end]].concat());
                client.half_close();
                client.wait_for_close();
            }
        }
    }
    harness.finish("truncated requests", BASE_MIB);
}

#[test]
fn node_survives_random_bodies_for_every_api_and_version() {
    const COUNT: usize = 12;
    let harness = Harness::start(&[]);
    let mut random = Random(0x00c0_ffee);
    let mut frames = Vec::new();
    for api in ApiKey::ALL {
        let all = api.versions();
        for version in (all.start() - 1)..=(all.end() + 1) {
            let plain = minimal_body(*api, version).and_then(|body| encode(&body, version));
            for _ in 0..COUNT {
                frames.push(random_frame(*api, version, plain.as_deref(), &mut random));
            }
        }
    }
    let probe = request_frame(99, 3, &RequestBody::ApiVersions(api_versions()));
    let chunk_len = frames.len().div_ceil(8);
    std::thread::scope(|scope| {
        for chunk in frames.chunks(chunk_len) {
            let probe = &probe;
            let address = harness.node.kafka;
            scope.spawn(move || chunk.iter().for_each(|frame| assert_responds_or_closes(address, frame, probe)));
        }
    });
    harness.finish("random bodies", BASE_MIB);
}

/// Sends `frame` followed by a valid `probe` request, then reads until the node closes the connection.
fn assert_responds_or_closes(address: SocketAddr, frame: &[u8], probe: &[u8]) {
    let client = send_raw(address, &[frame, probe].concat());
    client.half_close();
    client.wait_for_close();
}

/// Builds a frame whose body is either random bytes or a valid body with a few bytes changed.
fn random_frame(api: ApiKey, version: i16, plain: Option<&[u8]>, random: &mut Random) -> Vec<u8> {
    let body = match plain {
        Some(plain) if random.below(3) > 0 => {
            let mut body = plain.to_vec();
            for _ in 0..=random.below(4) {
                let at = random.below(body.len().max(1));
                if let Some(byte) = body.get_mut(at) {
                    *byte = random.next().to_le_bytes()[0];
                }
            }
            body
        }
        _ => (0..random.below(200)).map(|_| random.next().to_le_bytes()[0]).collect(),
    };
    let mut w = Writer::new();
    w.i16(api.code());
    w.i16(version);
    w.i32(1);
    w.nullable_string(false, true, Some("noise")).unwrap();
    if api.is_flexible(version) {
        w.i8(0);
    }
    let mut frame: Vec<u8> = Vec::new();
    for piece in w.into_chunks() {
        if let ottla_protocol::wire::Chunk::Memory(bytes) = piece {
            frame.extend_from_slice(&bytes);
        }
    }
    frame.extend_from_slice(&body);
    let mut whole = i32::try_from(frame.len()).unwrap().to_be_bytes().to_vec();
    whole.extend(frame);
    whole
}

/// Returns the request body decoded from all-zero bytes, or `None` if they do not decode.
fn minimal_body(api: ApiKey, version: i16) -> Option<RequestBody> {
    if !api.versions().contains(&version) {
        return None;
    }
    let zeros = Bytes::from(vec![0; 4096]);
    RequestBody::decode(api, &mut Reader::new(zeros), version).ok()
}

fn encode(body: &RequestBody, version: i16) -> Option<Vec<u8>> {
    let mut w = Writer::new();
    body.encode(&mut w, version).ok()?;
    let pieces = w.into_chunks().into_iter();
    Some(pieces.filter_map(|p| if let ottla_protocol::wire::Chunk::Memory(b) = p { Some(b) } else { None }).fold(
        Vec::new(),
        |mut all, bytes| {
            all.extend_from_slice(&bytes);
            all
        },
    ))
}

fn api_versions() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "test".to_owned(),
        client_software_version: "1".to_owned(),
        ..Default::default()
    }
}

#[test]
fn unsupported_api_versions_request_gets_a_v0_response() {
    let node = Node::start_empty(&[]);
    let mut frame = vec![0, 0, 0, 12, 0, 18, 0, 99];
    frame.extend([0, 0, 0, 5, 0, 0, 0, 0]);
    let mut client = send_raw(node.kafka, &frame);
    let response = client.read_frame().unwrap();
    assert_eq!(response[..6], [0, 0, 0, 5, 0, 35], "correlation id, then UNSUPPORTED_VERSION");
    // The connection stays open, as librdkafka and the Java client expect.
    let body = RequestBody::ApiVersions(api_versions());
    assert!(client.request(3, &body).is_ok());
    drop(client);
    // An unknown API key closes the connection.
    let mut frame = vec![0, 0, 0, 12, 0x7f, 0, 0, 0];
    frame.extend([0, 0, 0, 5, 0, 0, 0, 0]);
    let error = send_raw(node.kafka, &frame).read_frame().unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset), "{error}");
}

/// librdkafka 2.16 sends trailing bytes when it requests metadata for all topics.
#[test]
fn trailing_bytes_in_a_request_are_ignored() {
    let node = Node::start_empty(&[]);
    let frame = b"\0\0\0\x19\0\x03\0\x0d\0\0\0\x03\0\x07rdkafka\0\0\0\0\0\x01\0\0";
    let mut client = send_raw(node.kafka, frame);
    let (_, response) = decode_response(ApiKey::Metadata, 13, client.read_frame().unwrap()).unwrap();
    let ResponseBody::Metadata(response) = response else { panic!("unexpected response type") };
    assert_eq!((response.error_code, response.brokers.len()), (0, 1));
    assert!(
        client.request(3, &RequestBody::ApiVersions(api_versions())).is_ok(),
        "trailing bytes must not affect the next request"
    );
}

/// Sends Produce requests of several sizes right behind an expensive Metadata request, in a single write. Each size is
/// tested with and without half-closing the connection afterwards.
#[test]
fn requests_pipelined_behind_an_expensive_request_get_responses() {
    let harness = Harness::start(&[]);
    let names = (0..2000).map(|n| MetadataRequestTopic { name: Some(format!("no-{n}")), ..Default::default() });
    let expensive = RequestBody::Metadata(MetadataRequest { topics: Some(names.collect()), ..Default::default() });
    for value_bytes in [10, 20_000, 300_000] {
        for is_half_closed in [false, true] {
            let mut client = Client::connect(harness.node.kafka);
            // Send a large request first, so that the node expects large frames on this connection.
            client.produce("target", batch(&[vec![b'x'; 300_000]])).unwrap().unwrap();
            let produce = produce_request("target", 1, batch(&[vec![b'x'; value_bytes]]));
            let frames = [request_frame(7, 9, &expensive), request_frame(8, PRODUCE_VERSION, &produce)];
            let all = [&frames[0][..], &frames[1], &frames[0], &frames[1]].concat();
            client.stream.write_all(&all).unwrap();
            if is_half_closed {
                client.half_close();
            }
            for id in [7, 8, 7, 8] {
                let response = client.read_frame().unwrap();
                assert_eq!(response[..4], i32::to_be_bytes(id), "{value_bytes} bytes, half closed: {is_half_closed}");
            }
        }
    }
    harness.finish("requests behind an expensive one", BASE_MIB + CREATED_TOPICS_MIB);
}
