//! Memory exhaustion attacks: huge length prefixes, partial requests, unread responses, decompression bombs, and small
//! requests with large responses.

use std::io::{ErrorKind, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{Timestamp, Uuid};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{MetadataRequest, MetadataResponse, ProduceRequest, ProduceResponse, RequestBody};
use ottla_protocol::records::{BatchBuilder, Compression, NewRecord, Records};
use ottla_protocol::wire::{Message as _, Reader};

use super::{BASE_MIB, CREATED_TOPICS_MIB, Harness};
use crate::testkit::{
    Client, FETCH_VERSION, Node, TEST_TIMEOUT, batch, exit, fetch_request, produce_request, request_frame,
};

const MIB: usize = 1024 * 1024;

#[test]
fn announced_frame_size_allocates_no_memory() {
    let harness = Harness::start(&[]);
    let mut clients: Vec<Client> = (0..300).map(|_| Client::connect(harness.node.kafka)).collect();
    for client in &mut clients {
        // Announce a 100 MiB Produce request, but send only the start of its header.
        client.stream.write_all(&[6, 64, 0, 0, 0, 0, 0, 12, 0, 0, 0, 1]).unwrap();
    }
    let mut large = Client::connect(harness.node.kafka);
    for _ in 0..20 {
        large.produce("target", batch(&[vec![b'x'; 1_000_000]])).unwrap().unwrap();
    }
    harness.finish("announced frame sizes", BASE_MIB);
}

#[test]
fn stalled_partial_requests_are_closed_under_memory_pressure() {
    let harness = Harness::start(&["--set", "ottla.request.memory.max.bytes=33554432"]);
    let frame = request_frame(1, 12, &produce_request("target", 1, Bytes::from(vec![0; 10 * MIB])));
    let senders: Vec<_> = (0..16)
        .map(|_| {
            let mut client = Client::connect(harness.node.kafka);
            let part = frame.slice(..9 * MIB);
            thread::spawn(move || {
                // This cannot block forever: the node either reads all the bytes or closes the connection.
                let _ = client.stream.write_all(&part);
                client
            })
        })
        .collect();
    let stalled: Vec<Client> = senders.into_iter().map(|sender| sender.join().unwrap()).collect();
    Client::connect(harness.node.kafka).produce("target", batch(&[vec![b'x'; 1_000_000]])).unwrap().unwrap();
    assert!(harness.node.lines.find("request memory is low").is_some());
    drop(stalled);
    harness.finish("half-sent requests", BASE_MIB + 32 + 16 + 10);
}

/// The node lets one large frame exceed the request memory limit, and keeps that frame's connection open as long as
/// bytes arrive. That frame must not use the memory reserved for small requests.
#[test]
fn slow_large_requests_do_not_starve_small_requests() {
    let harness = Harness::start(&["--set", "ottla.request.memory.max.bytes=33554432"]);
    let frame = request_frame(1, 12, &produce_request("target", 1, Bytes::from(vec![0; 90 * MIB])));
    let is_done = AtomicBool::new(false);
    let (begun, all_begun) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..4 {
            let mut client = Client::connect(harness.node.kafka);
            let frame = &frame;
            let is_done = &is_done;
            let begun = begun.clone();
            scope.spawn(move || {
                client.stream.set_write_timeout(Some(Duration::from_millis(50))).unwrap();
                let mut sent = 0;
                let mut begun = Some(begun);
                // Send 80 MiB, then trickle single bytes. A connection stalls before 80 MiB if the node stops reading
                // from it.
                while !is_done.load(Ordering::Acquire) {
                    let piece = if sent < 80 * MIB { MIB } else { 1 };
                    match client.stream.write(&frame[sent..sent + piece]) {
                        Ok(more) => sent += more,
                        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                        Err(_) => break,
                    }
                    if sent >= 80 * MIB {
                        thread::sleep(Duration::from_millis(10));
                        if let Some(begun) = begun.take() {
                            begun.send(()).unwrap();
                        }
                    }
                }
            });
        }
        all_begun.recv().unwrap();
        let mut small = Client::connect(harness.node.kafka);
        let served = (0..20).all(|_| matches!(small.produce("target", batch(&[vec![b'x'; 100]])), Ok(Ok(_))));
        is_done.store(true, Ordering::Release);
        assert!(served);
    });
    harness.finish("slow large requests", BASE_MIB + 32 + 16 + 100);
}

#[test]
fn unread_responses_do_not_accumulate() {
    let harness = Harness::start(&["--set", "ottla.request.memory.max.bytes=33554432"]);
    let mut client = Client::connect(harness.node.kafka);
    for _ in 0..8 {
        client.produce("target", batch(&[vec![b'x'; 1_000_000]])).unwrap().unwrap();
    }
    let everything = RequestBody::Metadata(MetadataRequest { topics: None, ..Default::default() });
    let requests = [(FETCH_VERSION, fetch_request("target", 0, 0)), (9, everything)];
    let non_reading: Vec<Client> = (0..64)
        .map(|_| {
            let mut client = Client::connect(harness.node.kafka);
            client.stream.set_nonblocking(true).unwrap();
            for (version, body) in requests.iter().cycle().take(500) {
                if client.send(*version, body).is_err() {
                    break;
                }
            }
            client
        })
        .collect();
    for _ in 0..20 {
        client.fetch_all("target").unwrap();
    }
    drop(non_reading);
    harness.finish("unread responses", BASE_MIB + 32);
}

/// Without backpressure, each unread response would keep a file open and take engine time away from other clients.
#[test]
fn client_that_does_not_read_is_backpressured() {
    let node = Node::start_empty(&[]);
    let mut client = Client::connect(node.kafka);
    client.create_topic("target", &[]);
    for _ in 0..8 {
        client.produce("target", batch(&[vec![b'x'; 1_000_000]])).unwrap().unwrap();
    }
    let mut non_reading = Client::connect(node.kafka);
    let request = request_frame(1, FETCH_VERSION, &fetch_request("target", 0, 0));
    non_reading.stream.write_all(&request.repeat(300)).unwrap();
    for _ in 0..50 {
        client.metadata().unwrap();
    }
    let taken = node.metrics()["ottla_requests_total"] - 59.0;
    assert!(taken < 30.0, "{taken} responses of 8 MB each for a client that does not read");
    // The node resumes handling the requests once the client reads the responses.
    for _ in 0..30 {
        assert!(non_reading.read_frame().unwrap().len() > 8_000_000);
    }
    assert_eq!(node.stop().code(), Some(exit::SUCCESS));
}

fn bomb(codec: Compression, value: &[u8]) -> Bytes {
    let mut builder = BatchBuilder::new().compression(codec, None);
    builder.push(&NewRecord {
        timestamp: Timestamp::new(1_700_000_000_000),
        key: None,
        value: Some(value),
        headers: &[],
    });
    builder.build()
}

#[test]
fn decompression_bombs_use_bounded_memory() {
    let harness = Harness::start(&[]);
    // Uncompressed sizes in MiB, chosen so that each compressed batch still fits in max.message.bytes.
    let bombs =
        [(Compression::Gzip, 256), (Compression::Snappy, 16), (Compression::Lz4, 192), (Compression::Zstd, 256)]
            .map(|(codec, mib)| bomb(codec, &vec![0; mib * MIB]));
    for bomb in &bombs {
        // The batch may be accepted or rejected, but it must get a response.
        let _ = Client::connect(harness.node.kafka).produce("target", bomb.clone()).unwrap();
    }
    thread::scope(|scope| {
        for bomb in bombs.iter().cycle().take(24) {
            let mut client = Client::connect(harness.node.kafka);
            scope.spawn(move || client.produce("target", bomb.clone()).unwrap());
        }
    });
    harness.finish("bombs", BASE_MIB + 64);
}

#[test]
fn huge_metadata_requests_use_bounded_memory() {
    const ROUNDS: u32 = 4;
    let harness = Harness::start(&[]);
    let by_name = |count: u32| {
        (0..count)
            .map(|i| MetadataRequestTopic { name: Some(format!("no-{i}")), ..Default::default() })
            .collect::<Vec<_>>()
    };
    let by_id = |count: u32| {
        (0..count)
            .map(|i| MetadataRequestTopic { topic_id: Uuid::from_u128(u128::from(i) + 77), ..Default::default() })
            .collect::<Vec<_>>()
    };
    let request = |topics| {
        RequestBody::Metadata(MetadataRequest {
            topics: Some(topics),
            allow_auto_topic_creation: false,
            ..Default::default()
        })
    };
    let frames = [
        request_frame(1, 9, &request(by_name(10_000))),
        request_frame(1, 9, &request(by_name(300_000))),
        request_frame(1, 12, &request(by_id(10_000))),
        request_frame(1, 12, &request(by_id(200_000))),
        request_frame(1, 12, &request(by_id(2_000_000))),
    ];
    // Large requests are handled one at a time, so a connection may wait for those of all rounds.
    let timeout = Some(ROUNDS * TEST_TIMEOUT);
    thread::scope(|scope| {
        for frame in (0..ROUNDS).flat_map(|_| &frames) {
            let mut client = Client::connect(harness.node.kafka);
            client.stream.set_read_timeout(timeout).unwrap();
            client.stream.set_write_timeout(timeout).unwrap();
            scope.spawn(move || {
                let _ = client.stream.write_all(frame);
                client.half_close();
                client.wait_for_close()
            });
        }
    });
    harness.finish("huge metadata requests", BASE_MIB + 256);
}

/// Large requests are handled one at a time, so a large fetch must not block other large requests while it waits for
/// records.
#[test]
fn waiting_large_fetch_does_not_block_other_large_requests() {
    let harness = Harness::start(&[]);
    let RequestBody::Fetch(mut endless) = fetch_request("target", 0, i32::MAX) else { unreachable!() };
    endless.topics[0].partitions = vec![endless.topics[0].partitions[0].clone(); 20_000];
    let names = (0..100_000).map(|i| MetadataRequestTopic { name: Some(format!("no-{i}")), ..Default::default() });
    let names = MetadataRequest { topics: Some(names.collect()), ..Default::default() };
    let frames = [
        request_frame(1, FETCH_VERSION, &RequestBody::Fetch(endless)),
        request_frame(1, 9, &RequestBody::Metadata(names)),
    ];
    let mut clients = frames.map(|frame| {
        let mut client = Client::connect(harness.node.kafka);
        client.stream.write_all(&frame).unwrap();
        client
    });
    for client in &mut clients {
        client.read_frame().unwrap();
    }
    harness.finish("a waiting large fetch", BASE_MIB + CREATED_TOPICS_MIB + 64);
}

#[test]
fn large_request_gets_a_complete_response_in_order() {
    const NAMES: u32 = 300_000;
    let harness = Harness::start(&[]);
    let names = (0..NAMES).map(|i| format!("no-{i}")).chain(["target".to_owned()]);
    let topics = names.map(|name| MetadataRequestTopic { name: Some(name), ..Default::default() }).collect();
    let request = MetadataRequest { topics: Some(topics), allow_auto_topic_creation: false, ..Default::default() };
    let mut client = Client::connect(harness.node.kafka);
    // Pipeline a second request, whose response must come second.
    let frames =
        [request_frame(1, 9, &RequestBody::Metadata(request)), request_frame(2, 12, &fetch_request("target", 0, 0))];
    client.stream.write_all(&frames.concat()).unwrap();
    let response = client.read_frame().unwrap();
    let mut reader = Reader::new(response);
    assert_eq!(reader.i32().unwrap(), 1, "responses must be in request order");
    reader.i8().unwrap();
    let response = MetadataResponse::decode(&mut reader, 9).unwrap();
    let found = response.topics.iter().filter(|topic| topic.error_code == 0).map(|topic| topic.name.as_deref());
    assert_eq!(found.collect::<Vec<_>>(), [Some("target")]);
    assert_eq!(response.topics.len(), NAMES as usize + 1);
    assert_eq!(client.read_frame().unwrap()[..4], 2_i32.to_be_bytes());
    drop(client);
    harness.finish("a large request", BASE_MIB + 256);
}

#[test]
fn large_produce_response_preserves_partition_order() {
    const PARTITIONS: i32 = 100_000;
    let harness = Harness::start(&[]);
    let nothing = |index| PartitionProduceData { index, records: Some(Records::EMPTY), ..Default::default() };
    let nowhere = TopicProduceData {
        name: "nowhere".to_owned(),
        partition_data: (0..PARTITIONS).map(nothing).collect(),
        ..Default::default()
    };
    let many = ProduceRequest { acks: -1, timeout_ms: 30_000, topic_data: vec![nowhere], ..Default::default() };
    let one = |n| request_frame(n, 7, &produce_request("target", -1, batch(&["one"])));
    let mut client = Client::connect(harness.node.kafka);
    client.stream.write_all(&[one(1), request_frame(2, 7, &RequestBody::Produce(many)), one(3)].concat()).unwrap();
    for (correlation_id, partitions, error) in [(1, 1, 0), (2, PARTITIONS, 3), (3, 1, 0)] {
        let mut reader = Reader::new(client.read_frame().unwrap());
        assert_eq!(reader.i32().unwrap(), correlation_id);
        let response = ProduceResponse::decode(&mut reader, 7).unwrap();
        let [topic] = &response.responses[..] else { panic!("{} topics", response.responses.len()) };
        assert!(topic.partition_responses.iter().map(|partition| partition.index).eq(0..partitions));
        assert!(topic.partition_responses.iter().all(|partition| partition.error_code == error));
    }
    drop(client);
    harness.finish("a produce request with many partitions", BASE_MIB + 256);
}

#[test]
fn produce_request_beyond_the_memory_gets_an_error_and_keeps_its_connection() {
    // This allows requests of 12 MiB.
    let harness = Harness::start(&["--set", "ottla.memory.max.bytes=67108864"]);
    let huge = produce_request("target", -1, vec![7; 80 * MIB].into());
    let one = |n| request_frame(n, 8, &produce_request("target", -1, batch(&["one"])));

    let mut client = Client::connect(harness.node.kafka);
    client.stream.write_all(&[one(1), request_frame(2, 8, &huge), one(3)].concat()).unwrap();
    for (correlation_id, error) in [(1, ErrorCode::None), (2, ErrorCode::MessageTooLarge), (3, ErrorCode::None)] {
        let mut reader = Reader::new(client.read_frame().unwrap());
        assert_eq!(reader.i32().unwrap(), correlation_id);
        let response = ProduceResponse::decode(&mut reader, 8).unwrap();
        let partition = &response.responses[0].partition_responses[0];
        assert_eq!(partition.error_code, error.code());
        assert!(partition.error_message.iter().all(|message| message.contains("to 12582912")), "{partition:?}");
    }

    drop(client);
    harness.finish("a produce request beyond the memory", BASE_MIB + 8);
}
