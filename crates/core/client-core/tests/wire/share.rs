//! Tests of the share consumer. The mock broker leads the three partitions of the topic "t".
#![allow(clippy::wildcard_enum_match_arm, reason = "each test expects one API")]

use bytes::Bytes;
use ottla_client_core::AcknowledgeType::{Accept, Reject, Release, Renew};
use ottla_client_core::{ShareConsumer, ShareConsumerConfig, ShareEvent, ShareRecord};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::share_fetch_response::{AcquiredRecords, PartitionData, ShareFetchableTopicResponse};
use ottla_protocol::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
use ottla_protocol::messages::{
    ApiKey, RequestBody, ShareAcknowledgeResponse, ShareFetchResponse, ShareGroupHeartbeatResponse,
    share_acknowledge_response,
};

use crate::consumer::batch;
use crate::harness::{Harness, ReceivedRequest};

const TOPIC_ID: TopicId = TopicId::from_u128(7);
const LOCK_MS: u64 = 2_000;
const EXPLICIT: &str = "share.acknowledgement.mode=explicit";

/// Returns a member that is assigned all partitions. `settings` are `key=value` pairs, separated by spaces.
fn member(settings: &str) -> Harness<ShareConsumer> {
    member_of(settings, i16::MAX)
}

fn member_of(settings: &str, max_fetch_version: i16) -> Harness<ShareConsumer> {
    let mut config = ShareConsumerConfig::default();
    for setting in ["bootstrap.servers=one:9092", "group.id=g"].into_iter().chain(settings.split_whitespace()) {
        let (key, value) = setting.split_once('=').unwrap();
        config.set(key, value).unwrap();
    }
    let mut it = Harness::new(ShareConsumer::new(config, 1).unwrap());
    it.topic_id = TOPIC_ID;
    it.api_max_version = Some((ApiKey::ShareFetch, max_fetch_version));
    it.client.subscribe(it.now, ["t"]);
    it.advance(200);
    assert_eq!(it.serve_heartbeat(ErrorCode::None), 0);
    it
}

/// The data of partition 0. `acquired` has first and last offsets.
fn data(batches: &[Bytes], acquired: &[(i64, i64)]) -> PartitionData {
    let range = |&(first_offset, last_offset)| AcquiredRecords {
        first_offset,
        last_offset,
        delivery_count: 2,
        ..Default::default()
    };
    let records = Some(Bytes::from(batches.concat()).into());
    PartitionData { records, acquired_records: acquired.iter().map(range).collect(), ..Default::default() }
}

/// Returns a request's session epoch, and the first offset, last offset and type of its acknowledgements.
fn contents((_, request): &ReceivedRequest) -> (i32, Vec<(i64, i64, i8)>) {
    macro_rules! read {
        ($it:ident) => {{
            let batches = $it.topics.iter().flat_map(|it| &it.partitions).flat_map(|it| &it.acknowledgement_batches);
            (
                $it.share_session_epoch,
                batches.map(|it| (it.first_offset, it.last_offset, it.acknowledge_types[0])).collect(),
            )
        }};
    }
    match &request.body {
        RequestBody::ShareFetch(it) => read!(it),
        RequestBody::ShareAcknowledge(it) => read!(it),
        other => panic!("{other:?}"),
    }
}

impl Harness<ShareConsumer> {
    /// Returns the member epoch of the request.
    fn serve_heartbeat(&mut self, error: ErrorCode) -> i32 {
        let request = self.take(ApiKey::ShareGroupHeartbeat).expect("a heartbeat is pending");
        let RequestBody::ShareGroupHeartbeat(body) = &request.1.body else { unreachable!() };
        let topic = TopicPartitions { topic_id: TOPIC_ID, partitions: vec![0, 1, 2], ..Default::default() };
        let response = ShareGroupHeartbeatResponse {
            error_code: error.code(),
            member_epoch: 3,
            heartbeat_interval_ms: 10_000,
            assignment: Some(Assignment { topic_partitions: vec![topic], ..Default::default() }),
            ..Default::default()
        };
        self.respond(&request, response);
        body.member_epoch
    }

    fn receive(&mut self, max_records: usize) -> Vec<ShareRecord> {
        let mut records = Vec::new();
        self.client.receive(self.now, max_records, |it| records.push(it));
        self.advance(2);
        records
    }

    /// Asks for records, and responds to the fetch. Returns the contents of the request.
    fn serve_fetch(&mut self, partitions: Vec<PartitionData>) -> (i32, Vec<(i64, i64, i8)>) {
        assert_eq!(self.receive(100), []);
        let request = self.take(ApiKey::ShareFetch).expect("a fetch is pending");
        let responses = vec![ShareFetchableTopicResponse { topic_id: TOPIC_ID, partitions, ..Default::default() }];
        let acquisition_lock_timeout_ms = LOCK_MS.try_into().unwrap();
        self.respond(&request, ShareFetchResponse { acquisition_lock_timeout_ms, responses, ..Default::default() });
        contents(&request)
    }

    /// Acquires and receives the offsets 0 to 3.
    fn acquire(&mut self) -> Vec<ShareRecord> {
        self.serve_fetch(vec![data(&[batch(0, 4).build()], &[(0, 3)])]);
        self.receive(100)
    }

    fn serve_acknowledge(&mut self, error: ErrorCode) -> (i32, Vec<(i64, i64, i8)>) {
        let request = self.take(ApiKey::ShareAcknowledge).expect("acknowledgements are pending");
        let partitions =
            vec![share_acknowledge_response::PartitionData { error_code: error.code(), ..Default::default() }];
        let topic = share_acknowledge_response::ShareAcknowledgeTopicResponse {
            topic_id: TOPIC_ID,
            partitions,
            ..Default::default()
        };
        let acquisition_lock_timeout_ms = LOCK_MS.try_into().unwrap();
        self.respond(
            &request,
            ShareAcknowledgeResponse { acquisition_lock_timeout_ms, responses: vec![topic], ..Default::default() },
        );
        contents(&request)
    }

    /// Returns the per-partition results of the completed commits, and the reported errors.
    fn outcomes(&mut self) -> Vec<Result<(), ErrorCode>> {
        let outcomes = |event| match event {
            ShareEvent::Committed { results, .. } => results.into_values().collect(),
            ShareEvent::Error { error, .. } => vec![Err(error)],
            _ => Vec::new(),
        };
        std::iter::from_fn(|| self.client.poll_event()).flat_map(outcomes).collect()
    }
}

#[test]
fn only_acquired_offsets_are_delivered_and_the_next_fetch_carries_their_acknowledgements() {
    let mut it = member("");
    assert!(it.take(ApiKey::ShareFetch).is_none(), "nothing is fetched ahead");
    let batches = [batch(0, 4).build(), batch(4, 1).control().build(), batch(7, 2).last_offset_delta(2).build()];
    assert_eq!(it.serve_fetch(vec![data(&batches, &[(1, 1), (3, 11)])]), (0, vec![]));
    let records = it.receive(100);
    assert_eq!(
        Vec::from_iter(records.iter().map(|it| (it.offset.get(), it.delivery_count))),
        [(1, 2), (3, 2), (7, 2), (8, 2)]
    );
    it.client.acknowledge(it.now, &records[3], Reject);
    // The offsets after the last batch are released, because they may have records (KAFKA-19808).
    let expected = vec![(1, 1, 1), (3, 3, 1), (4, 6, 0), (7, 7, 1), (8, 8, 3), (9, 9, 0), (10, 11, 2)];
    assert_eq!(it.serve_fetch(vec![PartitionData::default()]), (1, expected));
}

#[test]
fn corrupt_batch_is_released_instead_of_skipped() {
    let mut it = member(EXPLICIT);
    let mut corrupt = batch(2, 2).build().to_vec();
    corrupt[67] ^= 1;
    it.serve_fetch(vec![data(&[batch(0, 2).build(), corrupt.into(), batch(4, 2).build()], &[(0, 5)])]);
    assert_eq!((it.receive(100).len(), it.outcomes()), (2, vec![Err(ErrorCode::CorruptMessage)]));
    it.advance(100);
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (1, vec![(2, 5, 2)]));
}

#[test]
fn commit_succeeds_only_if_the_broker_confirms_the_partition() {
    let failed = PartitionData { acknowledge_error_code: ErrorCode::InvalidRecordState.code(), ..Default::default() };
    for (partitions, expected) in [
        (vec![PartitionData::default()], Ok(())),
        (vec![failed], Err(ErrorCode::InvalidRecordState)),
        (vec![], Err(ErrorCode::UnknownServerError)),
    ] {
        let mut it = member("");
        it.acquire();
        assert_eq!(it.serve_fetch(partitions), (1, vec![(0, 3, 1)]));
        it.client.commit(it.now);
        assert_eq!(it.outcomes(), [expected]);
    }
}

#[test]
fn lost_session_fails_its_acknowledgements_and_drops_its_records() {
    for error in [ErrorCode::NetworkException, ErrorCode::InvalidShareSessionEpoch, ErrorCode::ShareSessionNotFound] {
        let mut it = member(EXPLICIT);
        it.serve_fetch(vec![data(&[batch(0, 4).build()], &[(0, 3)])]);
        let records = it.receive(2);
        it.client.acknowledge(it.now, &records[0], Accept);
        it.client.commit(it.now);
        let request = it.take(ApiKey::ShareAcknowledge).unwrap();
        assert_eq!(it.outcomes(), []);
        match error {
            ErrorCode::NetworkException => it.disconnect(request.0),
            _ => it.respond(&request, ShareAcknowledgeResponse { error_code: error.code(), ..Default::default() }),
        }
        assert_eq!(it.outcomes(), [Err(error)]);
        it.advance(500);
        assert_eq!(it.serve_fetch(vec![data(&[batch(0, 4).build()], &[(0, 3)])]), (0, vec![]));
        // The member holds this offset again, but in another delivery.
        it.client.acknowledge(it.now, &records[1], Accept);
        it.client.commit(it.now);
        assert_eq!(it.outcomes(), [Err(ErrorCode::InvalidRecordState)]);
    }
}

#[test]
fn renewals_and_expired_locks_cannot_fail_other_acknowledgements() {
    let mut it = member(EXPLICIT);
    let records = it.acquire();
    it.advance(LOCK_MS / 2);
    it.client.acknowledge(it.now, &records[0], Accept);
    it.client.acknowledge(it.now, &records[1], Renew);
    it.advance(1);
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (1, vec![(1, 1, 4)]));
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (2, vec![(0, 0, 1)]));
    it.advance(LOCK_MS / 2);
    records[1..].iter().for_each(|record| it.client.acknowledge(it.now, record, Accept));
    it.client.commit(it.now);
    assert_eq!(it.serve_acknowledge(ErrorCode::InvalidRecordState), (3, vec![(2, 3, 1)]));
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (4, vec![(1, 1, 1)]));
    assert_eq!(it.outcomes(), [Err(ErrorCode::InvalidRecordState)]);
}

#[test]
fn record_whose_lock_expired_in_the_buffer_is_not_delivered() {
    let mut it = member(EXPLICIT);
    it.serve_fetch(vec![data(&[batch(0, 4).build()], &[(0, 3)])]);
    it.advance(LOCK_MS);
    assert_eq!(it.receive(100), []);
}

#[test]
fn close_sends_acknowledgements_then_releases_the_rest_then_leaves() {
    let mut it = member("");
    let records = it.acquire();
    it.client.acknowledge(it.now, &records[1], Accept);
    it.client.acknowledge(it.now, &records[3], Release);
    it.client.close(it.now);
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (1, vec![(1, 1, 1), (3, 3, 2)]));
    assert!(it.take(ApiKey::ShareGroupHeartbeat).is_none());
    assert_eq!(it.serve_acknowledge(ErrorCode::None), (-1, vec![(0, 0, 2), (2, 2, 2)]));
    assert_eq!(it.serve_heartbeat(ErrorCode::None), -1);
    assert_eq!((it.client.is_closed(), it.outcomes()), (true, vec![Ok(())]));
}

#[test]
fn member_rejoins_after_it_is_fenced_or_has_stalled() {
    let mut it = member("max.poll.interval.ms=15000");
    it.advance(10_000);
    assert_eq!(it.serve_heartbeat(ErrorCode::FencedMemberEpoch), 3);
    it.advance(200);
    assert_eq!(it.serve_heartbeat(ErrorCode::None), 0);
    it.advance(5_000);
    assert_eq!((it.serve_heartbeat(ErrorCode::None), it.client.assignment()), (-1, vec![]));
    it.receive(1);
    assert_eq!((it.serve_heartbeat(ErrorCode::None), it.outcomes()), (0, vec![]));
}

#[test]
fn record_limit_mode_asks_for_what_the_application_wants_or_fails() {
    let mut it = member("share.acquire.mode=record_limit");
    it.receive(3);
    let RequestBody::ShareFetch(fetch) = it.take(ApiKey::ShareFetch).unwrap().1.body else { unreachable!() };
    assert_eq!((fetch.share_acquire_mode, fetch.max_records), (1, 3));

    let mut it = member_of("share.acquire.mode=record_limit", 1);
    it.receive(3);
    assert_eq!(
        (it.take(ApiKey::ShareFetch).is_none(), it.outcomes()),
        (true, vec![Err(ErrorCode::UnsupportedVersion)])
    );
}
