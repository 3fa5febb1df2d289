//! Fetch sessions, prefetching and pausing.

use ottla_client_core::{Client as _, Consumer, ConsumerEvent, Effect, SeekTo};
use ottla_protocol::ErrorCode;
use ottla_protocol::frame::decode_request;
use ottla_protocol::ids::{Offset, ProducerEpoch, ProducerId};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{ApiKey, FetchRequest, FetchResponse, RequestBody};
use ottla_protocol::records::{Compression, ProducerBatch, with_producer};

use super::{SESSION_ID, assigned, batch, consumer, data, fetch_response, partition};
use crate::harness::Harness;

fn pending_fetch(it: &mut Harness<Consumer>) -> Option<FetchRequest> {
    it.advance(0);
    it.requests.iter().find_map(|(_, it)| if let RequestBody::Fetch(it) = &it.body { Some(it.clone()) } else { None })
}

/// Returns the session epoch of the pending fetch, and the partitions and offsets that it lists.
fn listed(it: &mut Harness<Consumer>) -> (i32, Vec<(i32, i64)>) {
    let fetch = pending_fetch(it).expect("a fetch is pending");
    let partitions = fetch.topics.iter().flat_map(|topic| &topic.partitions);
    (fetch.session_epoch, partitions.map(|it| (it.partition, it.fetch_offset)).collect())
}

#[test]
fn session_lists_only_changed_partitions() {
    let mut it = assigned("");
    assert_eq!(listed(&mut it), (0, vec![(0, 0), (1, 0), (2, 0)]));
    it.serve_fetch(vec![data(1, batch(0, 2).build())]);
    assert_eq!(listed(&mut it), (1, vec![(1, 2)]));

    assert!(it.client.pause(it.now, &[partition(2)]));
    let request = it.take(ApiKey::Fetch).unwrap();
    it.respond(&request, fetch_response(Vec::new()));
    assert_eq!(pending_fetch(&mut it), None, "an empty response must not cause a busy loop");
    it.advance(1);
    assert_eq!(listed(&mut it), (2, vec![]));
    let fetch = pending_fetch(&mut it).unwrap();
    assert_eq!((fetch.session_id, &fetch.forgotten_topics_data[0].partitions[..]), (SESSION_ID, &[2][..]));
}

#[test]
fn request_behind_a_long_poll_does_not_time_out_before_it() {
    let mut it = assigned("request.timeout.ms=200 fetch.max.wait.ms=900 metadata.max.age.ms=500");
    let (connection, _) = it.requests[0];
    let pending = |it: &Harness<Consumer>| {
        Vec::from_iter(it.requests.iter().filter(|(on, _)| *on == connection).map(|(_, it)| it.header.api_key))
    };
    it.queues_metadata = true;
    it.advance(700);
    assert_eq!(pending(&it), [ApiKey::Fetch, ApiKey::Metadata]);
    it.advance(400);
    assert_eq!(pending(&it), []);
}

#[test]
fn evicted_session_is_replaced_without_backoff() {
    let mut it = assigned("");
    it.serve_fetch(vec![data(0, batch(0, 1).build())]);
    let request = it.take(ApiKey::Fetch).unwrap();
    it.respond(&request, FetchResponse { error_code: ErrorCode::FetchSessionIdNotFound.code(), ..Default::default() });
    it.advance(1);
    assert_eq!(listed(&mut it), (0, vec![(1, 0), (2, 0), (0, 1)]), "the partition that was served goes last");
}

#[test]
fn lost_connection_starts_a_new_session() {
    let mut it = assigned("");
    it.serve_fetch(vec![data(0, batch(0, 1).build())]);
    let (connection, _) = it.take(ApiKey::Fetch).unwrap();
    it.disconnect(connection);
    it.advance(1_000);
    assert_eq!(listed(&mut it).0, 0);
}

#[test]
fn sessions_are_not_used_if_disabled_or_unsupported() {
    for setting in ["enable.fetch.sessions=false", ""] {
        let mut it = consumer(setting);
        it.max_version = if setting.is_empty() { 6 } else { i16::MAX };
        it.client.assign(it.now, (0..3).map(partition));
        it.seek_to_zero();
        it.serve_fetch(vec![data(2, batch(0, 1).build())]);
        assert_eq!(listed(&mut it), (-1, vec![(0, 0), (1, 0), (2, 1)]));
    }
}

#[test]
fn closing_releases_the_session() {
    let mut it = assigned("");
    it.serve_fetch(Vec::new());
    it.client.close(it.now);
    let Some(Effect::Send { frame, .. }) = it.client.poll_effect() else { panic!("no request") };
    let request = decode_request(frame.to_bytes().slice(4..)).unwrap();
    assert!(matches!(request.body, RequestBody::Fetch(it) if (it.session_id, it.session_epoch) == (SESSION_ID, -1)));
}

#[test]
fn prefetching_stops_at_the_depth_and_continues_when_a_response_is_consumed() {
    for depth in 0..3 {
        let mut it = assigned(&format!("fetch.prefetch.depth={depth}"));
        for response in 0..=depth {
            it.serve_fetch(vec![data(0, batch(2 * response, 2).build()), data(1, batch(response, 1).build())]);
        }
        assert_eq!(it.receive(2), [(0, 0), (0, 1)]);
        assert_eq!(it.client.position(&partition(0)), Some(Offset::new(2)), "buffered records are not consumed");
        assert_eq!(pending_fetch(&mut it), None);
        it.client.receive(it.now, 1, drop);
        assert!(it.client.poll_effect().is_some(), "the call that frees the buffer sends the fetch");
    }
}

#[test]
fn seek_discards_buffered_and_in_flight_records() {
    let mut it = assigned("");
    it.serve_fetch(vec![data(0, batch(0, 2).build())]);
    assert!(it.client.seek(it.now, &partition(0), SeekTo::Offset(Offset::new(50))));
    it.serve_fetch(vec![data(0, batch(2, 2).build())]);
    it.advance(1);
    assert_eq!(it.receive(9), []);
    assert_eq!(listed(&mut it), (0, vec![(0, 50), (1, 0), (2, 0)]));
}

#[test]
fn paused_partition_keeps_its_records_and_does_not_delay_the_others() {
    let mut it = assigned("fetch.prefetch.depth=0");
    it.serve_fetch(vec![data(0, batch(0, 1).build())]);
    assert!(!it.client.pause(it.now, &[partition(1), partition(3)]));
    assert!(it.client.pause(it.now, &[partition(0)]));
    it.serve_fetch(vec![data(1, batch(0, 1).build())]);
    assert_eq!(it.receive(9), [(1, 0)]);
    assert!(it.client.resume(it.now, &[partition(0)]));
    assert_eq!(it.receive(9), [(0, 0)]);
}

#[test]
fn prefetch_that_is_out_of_range_does_not_discard_buffered_records() {
    let mut it = assigned("");
    let out_of_range = || PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..Default::default() };
    it.serve_fetch(vec![data(0, batch(0, 2).build())]);
    it.serve_fetch(vec![out_of_range()]);
    it.advance(1_000);
    assert_eq!(it.receive(9), [(0, 0), (0, 1)]);
    it.serve_fetch(vec![out_of_range()]);
    it.advance(1);
    assert!(it.take(ApiKey::ListOffsets).is_some());
}

#[test]
fn new_leader_is_tried_before_an_out_of_range_position_is_reset() {
    let mut it = assigned("");
    it.serve_fetch(vec![PartitionData { error_code: ErrorCode::OffsetOutOfRange.code(), ..Default::default() }]);
    let (connection, _) = it.take(ApiKey::ListOffsets).unwrap();
    assert_eq!(it.client.position(&partition(0)), None);
    it.leader_epoch = 1;
    it.disconnect(connection);
    it.advance(2_000);
    assert_eq!(it.client.position(&partition(0)), Some(Offset::ZERO));
}

#[test]
fn malformed_batch_is_reported_after_the_records_before_it() {
    // Mark the uncompressed batch as gzip. `with_producer` is called only because it recomputes the checksum.
    let mut malformed = batch(1, 1).build().to_vec();
    malformed[22] = Compression::Gzip as u8;
    let producer = ProducerBatch { id: ProducerId::new(1), epoch: ProducerEpoch::new(0), base_sequence: None };
    let malformed = with_producer(&malformed, producer).unwrap();
    let mut it = assigned("");
    it.serve_fetch(vec![data(0, [batch(0, 1).build(), malformed, batch(2, 1).build()].concat().into())]);
    assert_eq!(it.receive(9), [(0, 0)]);
    assert_eq!(it.events(), [ConsumerEvent::Error { partition: Some(partition(0)), error: ErrorCode::CorruptMessage }]);
    // The prefetch started at an offset beyond the malformed batch, so the prefetched records must not be returned.
    it.serve_fetch(vec![data(0, batch(3, 1).build())]);
    assert_eq!((it.receive(9), it.client.position(&partition(0))), (vec![], Some(Offset::new(1))));
}

#[test]
fn partition_end_is_reported_once_after_the_last_record() {
    let mut it = assigned("enable.partition.eof=true");
    let records = [batch(0, 2).build(), batch(2, 1).control().build()].concat().into();
    it.serve_fetch(vec![PartitionData { high_watermark: 3, ..data(0, records) }]);
    assert_eq!(it.receive(1), [(0, 0)]);
    assert_eq!(it.events(), []);
    assert_eq!(it.receive(1), [(0, 1)]);
    assert_eq!(it.events(), [ConsumerEvent::PartitionEnd { partition: partition(0), offset: Offset::new(3) }]);
    it.advance(1_000);
    assert_eq!(it.events(), []);
}

#[test]
fn subscription_without_a_group_reads_all_partitions() {
    let mut it = consumer("");
    assert!(it.client.subscribe_matching(it.now, |name| name == "t"));
    it.advance(1_000);
    it.receive(1);
    assert_eq!(it.events(), [ConsumerEvent::Assigned { partitions: (0..3).map(partition).collect() }]);
    assert_eq!(it.requests.iter().map(|(_, it)| it.header.api_key).collect::<Vec<_>>(), [ApiKey::ListOffsets]);
    assert!(!it.client.assign(it.now, [partition(0)]));
}
