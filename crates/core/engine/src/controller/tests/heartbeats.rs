//! Tests for sessions, fencing, controlled shutdown and log directory failures.

use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::messages::{BrokerHeartbeatRequest, BrokerRegistrationRequest, MetadataRecord};

use super::cluster::{Cluster, log_dir};
use crate::interface::input::Input;

/// Returns a short label for each record of a batch.
fn summarize(batch: &[MetadataRecord]) -> Vec<&'static str> {
    let name = |record: &MetadataRecord| match record {
        MetadataRecord::PartitionChangeRecord(_) => "partition",
        MetadataRecord::BrokerRegistrationChangeRecord(r) if r.fenced == 1 => "fenced",
        MetadataRecord::BrokerRegistrationChangeRecord(r) if r.fenced == -1 => "unfenced",
        MetadataRecord::BrokerRegistrationChangeRecord(r) if r.in_controlled_shutdown == 1 => "shutting down",
        MetadataRecord::BrokerRegistrationChangeRecord(r) if !r.log_dirs.is_empty() => "log dirs",
        MetadataRecord::BrokerRegistrationChangeRecord(r) if r.cordoned_log_dirs.is_some() => "cordoned",
        other => panic!("{other:?}"),
    };
    batch.iter().map(name).collect()
}

fn want_fence(request: &mut BrokerHeartbeatRequest) {
    request.want_fence = true;
}

fn want_shut_down(request: &mut BrokerHeartbeatRequest) {
    request.want_shut_down = true;
}

#[test]
fn broker_is_unfenced_once_it_has_applied_its_registration() {
    let mut cluster = Cluster::new(&[2]);
    cluster.create("orders", &[&[2]]);
    cluster.heartbeat(2, want_shut_down);
    cluster.register_new_incarnation(2, true);
    cluster.take_records();
    let epoch = cluster.brokers[&2].epoch;
    let early = cluster.heartbeat(2, |request| request.current_metadata_offset = epoch - 1);
    assert_eq!((early.is_caught_up, early.is_fenced), (false, true));
    let waits = cluster.heartbeat(2, want_fence);
    assert_eq!((waits.is_caught_up, waits.is_fenced), (true, true));
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
    let serves = cluster.heartbeat(2, |request| {
        request.current_metadata_offset = epoch;
        request.cordoned_log_dirs = Some(vec![]);
    });
    assert_eq!((serves.is_caught_up, serves.is_fenced, serves.should_shut_down), (true, false, false));
    let [batch] = &cluster.take_records()[..] else { panic!() };
    assert_eq!(summarize(batch), ["unfenced", "partition", "cordoned"]);
    assert_eq!(cluster.state("orders", 0).0, Some(2));
}

#[test]
fn heartbeat_without_changes_writes_no_records() {
    let mut cluster = Cluster::new(&[2]);
    assert!(!cluster.send_heartbeat(2).is_fenced);
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
    let stale = cluster.heartbeat(2, |request| request.broker_epoch -= 1);
    assert_eq!(stale.error_code, ErrorCode::StaleBrokerEpoch.code());
}

#[test]
fn expired_brokers_are_fenced_one_at_a_time_and_unfenced_by_a_heartbeat() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    cluster.create("talk", &[&[4, 5, 6]]);
    for _ in 0..4 {
        cluster.node.advance_with_ticks(3000);
        cluster.send_heartbeat(6);
    }
    let batches: Vec<_> = cluster.take_records().iter().map(|batch| summarize(batch)).collect();
    assert_eq!(batches, [["partition", "fenced"]; 2]);
    assert_eq!(
        cluster.state("talk", 0),
        (Some(6), vec![6], vec![5]),
        "broker 4 is not in the ELR, because the ISR was still at min ISR after it left"
    );
    assert!(!cluster.send_heartbeat(4).is_fenced);
    assert_eq!(summarize(&cluster.take_records()[0]), ["unfenced"]);
    assert_eq!(cluster.state("talk", 0), (Some(6), vec![6], vec![5]), "only the leader can expand the ISR");
}

#[test]
fn a_new_controller_gives_every_broker_a_fresh_session() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.node.advance_with_ticks(8000);
    cluster.node.crash(false);
    cluster.node.advance_with_ticks(8000);
    cluster.send_heartbeat(3);
    assert!(cluster.node.image().is_unfenced(NodeId::new(2)));
    cluster.node.advance_with_ticks(1100);
    assert!(!cluster.node.image().is_unfenced(NodeId::new(2)));
    assert!(cluster.node.image().is_unfenced(NodeId::new(3)));
}

#[test]
fn controlled_shutdown_waits_until_other_brokers_apply_new_leaders() {
    let mut cluster = Cluster::new(&[4, 5, 6]);
    cluster.create("talk", &[&[4, 5, 6]]);
    cluster.create("away", &[&[5, 6, 4]]);
    let response = cluster.heartbeat(5, want_shut_down);
    assert_eq!((response.is_fenced, response.should_shut_down), (false, false));
    let [batch] = &cluster.take_records()[..] else { panic!() };
    assert_eq!(summarize(batch), ["shutting down", "partition", "partition"]);
    assert_eq!(cluster.state("talk", 0), (Some(4), vec![4, 6], vec![]));
    assert_eq!(cluster.state("away", 0), (Some(6), vec![6, 4], vec![]));
    let end_offset = cluster.node.image().end_offset.get();
    cluster.heartbeat(4, |request| request.current_metadata_offset = end_offset - 1);
    cluster.heartbeat(6, |request| request.current_metadata_offset = end_offset - 2);
    assert!(
        !cluster.heartbeat(5, want_shut_down).should_shut_down,
        "broker 6 has not applied all the shutdown records"
    );
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
    cluster.send_heartbeat(6);
    let response = cluster.heartbeat(5, want_shut_down);
    assert_eq!((response.is_fenced, response.should_shut_down), (true, true));
    assert_eq!(summarize(&cluster.take_records()[0]), ["fenced"]);
}

#[test]
fn broker_without_leaderships_shuts_down_immediately() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[2, 3]]);
    let response = cluster.heartbeat(3, want_shut_down);
    assert_eq!((response.is_fenced, response.should_shut_down), (true, true));
    assert_eq!(summarize(&cluster.take_records()[0]), ["partition", "fenced"]);
    assert_eq!(cluster.state("orders", 0), (Some(2), vec![2], vec![3]));
    let again = cluster.heartbeat(3, want_shut_down);
    assert_eq!((again.is_fenced, again.should_shut_down), (true, true));
}

#[test]
fn controller_node_stops_after_other_brokers_apply_new_leaders() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[1, 2, 3]]);
    cluster.create("followed", &[&[2, 1, 3]]);
    cluster.node.step(Input::Stop);
    assert_eq!(cluster.state("orders", 0), (Some(2), vec![2, 3], vec![]));
    assert_eq!(cluster.state("followed", 0), (Some(2), vec![2, 3], vec![]));
    cluster.send_heartbeat(2);
    cluster.node.advance_with_ticks(100);
    assert!(!cluster.node.has_stopped, "broker 3 has not applied the leader change");
    cluster.send_heartbeat(3);
    cluster.node.advance_with_ticks(100);
    assert!(cluster.node.has_stopped);
}

#[test]
fn controller_node_waits_for_other_controlled_shutdowns() {
    let mut cluster = Cluster::new(&[2, 3]);
    cluster.create("orders", &[&[2, 3]]);
    assert!(!cluster.heartbeat(2, want_shut_down).should_shut_down);
    cluster.node.step(Input::Stop);
    cluster.send_heartbeat(3);
    cluster.node.advance_with_ticks(100);
    assert!(!cluster.node.has_stopped, "broker 2 is still in controlled shutdown");
    assert!(cluster.heartbeat(2, want_shut_down).should_shut_down);
    cluster.node.advance_with_ticks(100);
    assert!(cluster.node.has_stopped);
}

#[test]
fn controller_node_stops_immediately_without_other_brokers() {
    let mut cluster = Cluster::new(&[2]);
    assert!(cluster.heartbeat(2, want_shut_down).should_shut_down);
    cluster.node.step(Input::Stop);
    assert!(cluster.node.has_stopped);
}

#[test]
fn failed_log_dir_moves_only_the_leaders_of_its_partitions() {
    let mut cluster = Cluster::new(&[3]);
    let a = log_dir(20);
    let b = log_dir(21);
    cluster.register(BrokerRegistrationRequest { log_dirs: vec![a, b], ..Cluster::registration(2, 7) });
    cluster.send_heartbeat(2);
    cluster.create("orders", &[&[2, 3], &[2, 3]]);
    let in_a = i32::from(cluster.partition("orders", 1).directory_of(NodeId::new(2)) == Some(a));
    cluster.heartbeat(2, |request| request.offline_log_dirs = vec![a, Uuid::from_u128(99 << 64)]);
    assert_eq!(summarize(&cluster.take_records()[0]), ["partition", "log dirs"]);
    assert_eq!(cluster.state("orders", in_a), (Some(3), vec![3], vec![]), "the failed disk may have lost records");
    assert_eq!(cluster.state("orders", 1 - in_a), (Some(2), vec![2, 3], vec![]));
    assert!(!cluster.heartbeat(2, |request| request.offline_log_dirs = vec![a]).is_fenced);
    assert_eq!(cluster.take_records(), Vec::<Vec<_>>::new());
    assert!(
        cluster.heartbeat(2, |request| request.offline_log_dirs = vec![a, b]).is_fenced,
        "all log directories have failed"
    );
}
