//! Replication throttles (KIP-73) and `num.replica.fetchers`.

use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_collections::OrdSet;
use ottla_config::balancer::MOVING_PARTITIONS;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchResponse, RequestBody};
use ottla_protocol::records::{BatchBuilder, NewRecord, Records};
use ottla_storage_api::log::{DiskJob, DiskReport, ReadSlice};

use super::{Fixture, follower_request, partition_data};
use crate::metadata::tests::driver::alter_config_request;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;

impl Fixture {
    fn set_config(&mut self, resource_type: i8, resource: &str, name: &str, value: &str) {
        let response = self.cluster.node.call(1, alter_config_request(resource_type, resource, name, Some(value)));
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
    }

    /// Throttles `orders` to 1,000 bytes per second. `side` is `leader` or `follower`.
    fn throttle(&mut self, side: &str) {
        self.set_config(TOPIC, "orders", &alloc::format!("{side}.replication.throttled.replicas"), "*");
        self.set_config(BROKER, "1", &alloc::format!("{side}.replication.throttled.rate"), "1000");
    }

    /// Responds to this node's fetch with 3,000 bytes for `orders`.
    fn receive_records(&mut self) {
        let mut batch = BatchBuilder::new().base_offset(Offset::new(10)).leader_epoch(LeaderEpoch::new(0));
        batch.push(&NewRecord { timestamp: Timestamp::new(1), key: None, value: Some(&[0; 3000]), headers: &[] });
        let call = self.call();
        self.respond_to_fetch(
            &call,
            PartitionData { records: Some(Records::Memory(batch.build())), ..partition_data(20, 0) },
        );
    }

    /// Fetches as `broker`, and returns whether the leader issues a disk read. A read returns 3,000 bytes.
    fn is_served(&mut self, broker: i32) -> bool {
        let request = follower_request(&self.cluster, broker, self.log.topic_id, 0..0);
        self.cluster.node.jobs.clear();
        self.cluster.node.send(17, request);
        let Some(DiskJob::Read(ticket, ..)) = self.cluster.node.jobs.pop() else { return false };
        let records = Records::Memory(Bytes::from(vec![0; 3000]));
        let read = ReadSlice::new(records, Offset::new(1), None);
        self.report(DiskReport::Read(ticket, vec![Ok(read)]));
        true
    }
}

#[test]
fn leader_holds_back_only_followers_outside_the_isr() {
    let mut f = Fixture::new(&[1, 2, 3]);
    f.fence(3);
    f.throttle("leader");
    assert!(f.is_served(2));
    assert!(!f.is_served(3), "the in-sync follower has used up the rate");
    assert!(f.is_served(2));
    f.cluster.node.advance_with_ticks(4000);
    assert!(!f.is_served(3), "6,000 bytes take 5 s after the burst");
    f.cluster.node.advance_with_ticks(1100);
    assert!(f.is_served(3));
}

#[test]
fn follower_holds_back_only_replicas_outside_the_isr() {
    for is_in_sync in [true, false] {
        let mut f = Fixture::new(if is_in_sync { &[2, 1] } else { &[2] });
        if !is_in_sync {
            assert_eq!(f.cluster.reassign("orders", Some(vec![2, 1])), 0);
            f.opened();
        }
        f.throttle("follower");
        f.receive_records();
        f.cluster.node.advance_with_ticks(1900);
        assert_eq!(f.cluster.node.calls.len(), usize::from(is_in_sync));
        f.cluster.node.advance_with_ticks(300);
        assert_eq!(f.cluster.node.calls.len(), 1, "3,000 bytes take 2 s after the burst");
    }
}

#[test]
fn the_throttle_of_a_move_spares_an_original_replica_that_is_out_of_sync() {
    for (list, value) in [("leader.replication.throttled.replicas", "0:1,0:2"), (MOVING_PARTITIONS, "0")] {
        let mut f = Fixture::new(&[1, 2]);
        f.cluster.start(3);
        f.fence(2);
        assert_eq!(f.cluster.reassign("orders", Some(vec![1, 2, 3])), 0);
        f.set_config(TOPIC, "orders", list, value);
        f.set_config(BROKER, "1", "leader.replication.throttled.rate", "1000");

        assert!(f.is_served(3));
        assert!(!f.is_served(3), "{list}");
        assert!(f.is_served(2), "{list}");
    }
}

#[test]
fn in_sync_traffic_delays_a_throttled_follower_only_briefly() {
    let mut f = Fixture::new(&[1, 2, 3]);
    f.fence(3);
    f.throttle("leader");
    assert!((0..100).all(|_| f.is_served(2)));
    f.cluster.node.advance_with_ticks(10_100);
    assert!(f.is_served(3));
}

#[test]
fn exceeded_throttle_also_holds_back_replicas_that_received_nothing() {
    let mut f = Fixture::new(&[2]);
    assert_eq!(f.cluster.reassign("orders", Some(vec![2, 1])), 0);
    f.opened();
    f.cluster.node.holds_logs = false;
    let moved = f.cluster.create("moved", &[&[2]]);
    f.cluster.create("idle", &[&[2, 1]]);
    assert_eq!(f.cluster.reassign("moved", Some(vec![2, 1])), 0);
    f.set_config(TOPIC, "moved", "follower.replication.throttled.replicas", "*");
    f.throttle("follower");
    let call = f.call();
    f.respond_to_fetch(&call, partition_data(20, 0));
    f.receive_records();
    let RequestBody::Fetch(request) = f.call().body else { panic!() };
    assert!(request.forgotten_topics_data.iter().any(|it| it.topic_id == moved), "{request:?}");
    assert!(request.max_wait_ms <= 100, "the idle partition must not delay the next check of the throttle");
}

#[test]
fn partitions_are_divided_among_the_fetchers() {
    let mut f = Fixture::new(&[2, 1]);
    f.cluster.node.holds_logs = false;
    f.cluster.create("wide", &[&[2, 1][..]; 11]);
    f.set_config(BROKER, "1", "num.replica.fetchers", "2");
    // A response without a session id makes the next request of that fetcher list all of its partitions.
    for call in core::mem::take(&mut f.cluster.node.calls) {
        f.respond(&call, FetchResponse::default());
    }
    let mut links = OrdSet::new();
    let mut partitions = Vec::new();
    for call in &f.cluster.node.calls {
        let RequestBody::Fetch(request) = &call.body else { panic!() };
        links.insert(call.id.link);
        partitions
            .extend(request.topics.iter().flat_map(|it| it.partitions.iter().map(|p| (it.topic_id, p.partition))));
    }
    assert_eq!((links.len(), partitions.len(), OrdSet::from_iter(&partitions).len()), (2, 12, 12));
}
