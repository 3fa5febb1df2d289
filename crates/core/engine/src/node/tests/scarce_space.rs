//! A disk that is short of space does not wait for `log.retention.check.interval.ms`.

use alloc::vec;

use ottla_extension::problem::NodeProblem;
use ottla_extension::share::progress_group;
use ottla_storage_api::log::DiskJob;

use super::driver::{TestNode, batch};
use super::produce;
use crate::interface::effect::Effect;

/// Returns a node that has a record, and has just had its first retention check.
fn start(configs: &[(&str, &str)]) -> TestNode {
    let mut m = TestNode::new();
    m.create_topic("orders", 1, configs);
    append(&mut m);
    m.advance(40_000);
    m.seen.clear();
    m
}

fn append(m: &mut TestNode) {
    m.request(9, produce(1, "orders", vec![(0, batch(&["x"], None))]));
}

fn has_run(m: &mut TestNode, is_job: fn(&DiskJob) -> bool) -> bool {
    core::mem::take(&mut m.seen).iter().any(|effect| matches!(effect, Effect::Disk(job) if is_job(job)))
}

#[test]
fn retention_runs_each_time_that_the_disk_fills_up() {
    let mut m = start(&[]);
    for wait_ms in [0, 5000] {
        m.disk.is_full = true;
        append(&mut m);
        m.advance(wait_ms);
        assert!(has_run(&mut m, |job| matches!(job, DiskJob::ApplyRetention { .. })), "after {wait_ms} ms");

        m.disk.is_full = false;
        append(&mut m);
    }
}

#[test]
fn held_records_are_counted_often_once_a_suspension_is_near() {
    let mut m = start(&[("ottla.retention.hold.groups", "billing")]);
    for (usable_bytes, is_counted) in [(200, false), (199, true)] {
        m.disk.usable_bytes = Some(usable_bytes);
        m.advance(6000);
        assert_eq!(has_run(&mut m, |job| matches!(job, DiskJob::Forecast(..))), is_counted);
    }
}

#[test]
fn a_nearly_full_disk_suspends_every_hold_but_that_of_dead_letters() {
    for (groups, expected) in [("billing".into(), true), (progress_group("workers"), false)] {
        let mut m = start(&[("ottla.retention.hold.groups", &groups)]);
        m.disk.usable_bytes = Some(1);
        m.advance(6000);

        let is_suspended =
            m.node.problems().any(|it| matches!(it, NodeProblem::RetentionHold(hold) if hold.is_suspended));
        assert_eq!(is_suspended, expected, "{groups}");
    }
}
