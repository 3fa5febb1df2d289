//! Tests with more partitions than one step should visit.

use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdSet;
use ottla_protocol::ids::LogId;
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch};
use super::produce;
use crate::interface::effect::Effect;

/// Advances the clock, and returns the logs for which retention jobs were started meanwhile.
fn retention_jobs(node: &mut TestNode, ms: u64) -> Vec<LogId> {
    node.seen.clear();
    node.advance(ms);
    let log = |effect: &Effect| {
        if let Effect::Disk(DiskJob::ApplyRetention { log, .. }) = effect { Some(*log) } else { None }
    };
    node.seen.iter().filter_map(log).collect()
}

#[test]
fn retention_visits_written_logs_in_slices_once_per_interval() {
    let mut node = TestNode::with(&[("log.retention.check.interval.ms", "10000")]);
    node.create_topic("orders", 501, &[]);
    let written = [0, 499, 500];
    for partition in written {
        node.request(9, produce(-1, "orders", vec![(partition, batch(&["x"], None))]));
    }
    let logs = written.map(|partition| node.log_id("orders", partition));
    for ms in [10_025, 9_950] {
        assert_eq!(retention_jobs(&mut node, ms), logs[..2]);
        assert_eq!(retention_jobs(&mut node, 50), logs[2..]);
    }
}

#[test]
fn logs_with_the_same_overrides_share_their_configuration() {
    let mut node = TestNode::new();
    node.create_topic("orders", 3, &[]);
    node.create_topic("payments", 3, &[]);
    node.create_topic("audit", 3, &[("retention.ms", "5")]);
    node.restart();
    let config = |effect: &Effect| {
        let Effect::Disk(DiskJob::Open(open)) = effect else { return None };
        (open.log != LogId::METADATA).then(|| (Arc::as_ptr(&open.config), open.config.retention_ms == Some(5)))
    };
    let configs: OrdSet<_> = node.seen.iter().filter_map(config).collect();
    let overridden = configs.iter().filter(|(_, is_overridden)| *is_overridden).count();
    assert_eq!((configs.len(), overridden), (2, 1));
}
