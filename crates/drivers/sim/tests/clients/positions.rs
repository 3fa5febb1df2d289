//! Consumer positions and replica selection.

use ottla_client_core::{ConsumerEvent, Header, PositionReason, ProducerRecord, SeekTo, Target, TopicPartition};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ListOffsetsRequest, ResponseBody};

use crate::cluster::Cluster;

fn positions(it: &Cluster) -> Vec<(i64, PositionReason)> {
    let positions = it.apps[0].events.iter().filter_map(|event| {
        let ConsumerEvent::Positioned { offset, reason, .. } = event else { return None };
        Some((offset.get(), *reason))
    });
    positions.collect()
}

fn offsets(it: &Cluster) -> Vec<i64> {
    it.apps[0].records.iter().map(|record| record.offset.get()).collect()
}

fn seek(it: &mut Cluster, to: SeekTo) {
    assert!(it.call(0, |consumer, now| consumer.seek(now, &TopicPartition::new("t", 0), to)));
}

#[test]
fn a_record_arrives_as_it_was_sent() {
    let mut it = Cluster::new(1);
    let headers = vec![Header { key: "a".into(), value: Some("b".into()) }, Header { key: "a".into(), value: None }];
    let timestamp = Some(Timestamp::new(it.sim.wall_ms() - 7));
    let sent = ProducerRecord { headers, timestamp, ..ProducerRecord::new("t").key("") };
    it.producer.send(it.now(), 0, sent.clone());
    it.join("");
    let read = it.apps[0].records.remove(0);
    assert_eq!((read.key, read.value, read.headers, Some(read.timestamp)), (sent.key, None, sent.headers, timestamp));
}

#[test]
fn seeks_and_resets_move_the_position() {
    use PositionReason::{Latest, OutOfRange, Seek};
    let mut it = Cluster::new(1);
    it.write(3);
    it.join("auto.offset.reset=latest");
    for to in [SeekTo::Offset(Offset::new(2)), SeekTo::Earliest, SeekTo::Offset(Offset::new(i64::MAX))] {
        seek(&mut it, to);
    }
    assert_eq!(positions(&it), [(3, Latest), (2, Seek), (0, Seek), (i64::MAX, Seek), (3, OutOfRange)]);
    assert_eq!(offsets(&it), [2, 0, 1, 2]);
}

#[test]
fn without_a_reset_policy_a_partition_waits_for_a_seek() {
    let mut it = Cluster::new(1);
    it.join("auto.offset.reset=none");
    it.write(1);
    let error =
        ConsumerEvent::Error { partition: Some(TopicPartition::new("t", 0)), error: ErrorCode::OffsetOutOfRange };
    assert!(it.apps[0].events.contains(&error));
    seek(&mut it, SeekTo::Latest);
    it.write(1);
    assert_eq!(offsets(&it), [1]);
}

#[test]
fn consumer_fetches_from_same_rack_replica_while_available() {
    let mut it = Cluster::new(1);
    it.join("client.rack=2");
    it.write(1);
    it.sim.kill(2);
    it.write(1);
    it.run_for(15_000);
    assert_eq!(it.apps[0].records.iter().map(|record| record.broker.get()).collect::<Vec<_>>(), [2, 1]);
}

/// Returns the offset of each record that an application received, and the broker that served it.
fn served(it: &Cluster, app: usize) -> Vec<(i64, i32)> {
    it.apps[app].records.iter().map(|record| (record.offset.get(), record.broker.get())).collect()
}

/// Queries a broker for the latest offset with `read_committed`. Returns the error code and the offset.
fn latest_committed(it: &mut Cluster, broker: i32, replica_id: i32) -> (i16, i64) {
    let partitions = vec![ListOffsetsPartition { timestamp: -1, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: "t".into(), partitions, ..Default::default() }];
    let request = ListOffsetsRequest { replica_id, isolation_level: 1, topics, ..Default::default() };
    let response = it.request(Target::Broker(NodeId::new(broker)), request);
    let ResponseBody::ListOffsets(response) = response else { panic!("not a ListOffsets response") };
    let partition = &response.topics[0].partitions[0];
    (partition.error_code, partition.offset)
}

#[test]
fn read_committed_on_a_follower_skips_aborted_records_and_stops_at_the_last_stable_offset() {
    let leader = 1;
    let follower = 2;
    let mut it = Cluster::with_producer(1, "transactional.id=writer");
    it.join("client.rack=2 isolation.level=read_committed");
    it.join("client.rack=2 isolation.level=read_uncommitted group.id=other");
    it.producer.init_transactions(it.now()).unwrap();
    it.run_for(5_000);
    // Each transaction has two records and a marker. Offsets 0, 1, 6 and 7 are committed, and 3 and 4 are aborted.
    for commits in [true, false, true] {
        it.producer.begin_transaction(it.now()).unwrap();
        it.write(2);
        if commits {
            it.producer.commit_transaction(it.now()).unwrap();
        } else {
            it.producer.abort_transaction(it.now()).unwrap();
        }
        it.run_for(2_000);
    }
    // Write offsets 9 and 10 in a transaction that stays open. The second consumer shows that the follower has these
    // records, and that they are below its high watermark.
    it.producer.begin_transaction(it.now()).unwrap();
    it.write(2);
    assert_eq!(served(&it, 0), [0, 1, 6, 7].map(|offset| (offset, follower)));
    assert_eq!(served(&it, 1), [0, 1, 3, 4, 6, 7, 9, 10].map(|offset| (offset, follower)));

    // As in Apache Kafka, only the leader lists offsets for a consumer. A debugging tool may ask a follower, and gets
    // the log end offset at either isolation level.
    let consumer = -1;
    let debugging_tool = -2;
    assert_eq!(latest_committed(&mut it, leader, consumer), (0, 9));
    assert_eq!(latest_committed(&mut it, follower, consumer), (ErrorCode::NotLeaderOrFollower.code(), -1));
    assert_eq!(latest_committed(&mut it, follower, debugging_tool), (0, 11));

    it.producer.commit_transaction(it.now()).unwrap();
    it.run_for(3_000);
    assert_eq!(served(&it, 0), [0, 1, 6, 7, 9, 10].map(|offset| (offset, follower)));
}

/// The consumer reads offsets 0 to 3. Then a replica that has only offsets 0 and 1 is elected, and appends three
/// records.
fn lose_two_consumed_records(it: &mut Cluster) {
    it.write(2);
    it.sim.stop(2);
    it.run_for(5_000);
    it.write(2);
    it.sim.kill(1);
    it.run_for(15_000);
    it.sim.boot(2);
    it.write(3);
    it.run_for(15_000);
}

#[test]
fn without_a_reset_policy_the_consumer_reports_a_truncation_and_waits_for_a_seek() {
    let mut it = Cluster::new(1);
    it.join("auto.offset.reset=none");
    seek(&mut it, SeekTo::Earliest);
    lose_two_consumed_records(&mut it);
    assert_eq!(offsets(&it), [0, 1, 2, 3]);
    let truncated = ConsumerEvent::LogTruncated {
        partition: TopicPartition::new("t", 0),
        fetch_offset: Offset::new(4),
        divergent_offset: Some(Offset::new(2)),
    };
    assert_eq!(it.apps[0].events.iter().filter(|event| **event == truncated).count(), 1);
    seek(&mut it, SeekTo::Offset(Offset::new(2)));
    assert_eq!(offsets(&it), [0, 1, 2, 3, 2, 3, 4]);
}

#[test]
fn consumer_rewinds_to_divergence_after_unclean_election() {
    let mut it = Cluster::new(1);
    it.join("");
    lose_two_consumed_records(&mut it);
    assert_eq!(positions(&it), [(0, PositionReason::Earliest), (2, PositionReason::Truncated)]);
    assert_eq!(offsets(&it), [0, 1, 2, 3, 2, 3, 4]);
}
