//! Unexpected and late disk reports.

use alloc::string::ToString as _;

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{StorageError, StorageErrorKind};

use super::{Advance, Harness, NOW, empty_log};
use crate::interface::event::{EventKind, Events};

type Report = fn(&mut Harness);

/// Each kind of disk report, with its description in the violation message.
const REPORTS: [(&str, Report); 4] = [
    ("offsets 5..6 were written", |b| assert_eq!(b.appended(5, 6), Advance::default())),
    ("an append found the disk full", |b| {
        let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        let failure = b.replica.on_append_disk_full(&error, &mut b.done, &mut b.effects, &mut events);
        assert!(failure.is_none());
    }),
    ("a flush reached 5", |b| assert_eq!(b.flushed(5), Advance::default())),
    ("the log start offset advanced to 5", |b| {
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        let to = Offset::new(5);
        b.replica.on_log_start_saved(to, &mut b.done, &mut events);
    }),
];

#[test]
fn unexpected_report_takes_the_partition_offline() {
    // Skip the last entry of `REPORTS`. That report is never unexpected for an open log, because retention may advance
    // the log start offset at any time.
    for (what, report) in &REPORTS[..3] {
        let mut b = Harness::new(None, empty_log());
        report(&mut b);
        assert_eq!(b.names(), ["part.online", "invariant.violated", "part.offline"], "{what}");
        let EventKind::InvariantViolated { detail, .. } = &b.events[1].kind else { panic!() };
        let reported = ["orders/0", &b.replica.log.to_string(), "Online", what, "log end offset 0", "0 appends"];
        assert!(reported.iter().all(|part| detail.contains(part)), "{detail}");
    }
    for (what, report) in REPORTS {
        let mut b = Harness::new(None, empty_log());
        b.replica.availability = Default::default();
        report(&mut b);
        assert!(!b.replica.is_opening() && !b.replica.is_online(), "{what}: no job is issued before the log is open");
    }
}

#[test]
fn successful_append_after_a_failed_one_takes_the_partition_offline() {
    let mut b = Harness::new(None, empty_log());
    b.append(1, 1);
    b.append(1, 2);
    let error = StorageError { kind: StorageErrorKind::Full, log_dir: None, detail: "the disk is full".into() };
    for is_first in [true, false] {
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        let failure = b.replica.on_append_disk_full(&error, &mut b.done, &mut b.effects, &mut events);
        assert_eq!(failure.is_some(), is_first, "later appends fail together with the first");
    }
    assert!(b.replica.is_online());
    b.appended(1, 2);
    assert!(!b.replica.is_online(), "the append would leave a gap in the log");
}

#[test]
fn flush_that_covers_less_than_requested_takes_the_partition_offline() {
    let mut b = Harness::new(Some(1), empty_log());
    b.append(2, 1);
    b.appended(0, 2);
    b.flushed(1);
    assert!(!b.replica.is_online(), "the producer would wait forever");
    assert_eq!(b.acked().len(), 1);
}

#[test]
fn offline_partition_ignores_late_reports() {
    for (what, report) in REPORTS {
        let mut b = Harness::new(Some(1), empty_log());
        b.append(5, 1);
        b.appended(0, 5);
        b.append(1, 2);
        let error = StorageError { kind: StorageErrorKind::Io, log_dir: None, detail: "broken".into() };
        let mut events = Events::new(NOW, &mut b.last_event, &mut b.events);
        b.replica.on_storage_error(&error, &mut b.done, &mut events);
        let reported = b.events.len();
        report(&mut b);
        assert_eq!(b.events.len(), reported, "{what}");
        assert_eq!(b.replica.log_start_offset(), Offset::ZERO);
    }
}
