//! A log knows which tombstones and markers it lacks (ADR 0046).

use ottla_extension::omissions::Omissions;
use ottla_storage_api::log::{LogRepair, LogWrite};

use super::*;
use crate::clean::{CRASH_KINDS, RETENTION_MS};

/// The omissions of [`Fixture::with_horizons`], once they have all expired.
fn expired() -> Omissions {
    Omissions::default().and_at(at(2)).and_at(at(3))
}

impl Fixture {
    /// Returns a log whose marker at offset 2 and tombstone at offset 3 expire at `RETENTION_MS`.
    fn with_horizons() -> Self {
        let log = Self::new();
        log.plain("a=1");
        log.transactional(0, "b=1");
        log.abort(0);
        log.plain("a");
        log.expire_producers();
        log.compact(0);
        log.compact(0);
        log
    }

    fn omissions(&self) -> Omissions {
        self.state().derived.omissions()
    }

    /// Appends one batch of `leader`, with the omissions that its read reports.
    fn copy_batch(&self, leader: &Self) {
        let read = LogRead {
            log: LOG,
            from: at(self.end()),
            upper: at(leader.end()),
            max_bytes: 1,
            at_least_one: true,
            with_aborted: false,
            verification: Verification::Required,
        };
        let slice = leader.node.read(&read).unwrap();
        let batch = bytes(&slice.records);
        let batches = vec![pending(bases(&batch)[0], 0, batch)];
        let write = LogWrite { source: slice.omissions.unwrap(), ..LogWrite::new(LOG, batches, Timestamp::new(0)) };
        self.node.append(&write).unwrap();
    }
}

#[test]
fn only_expired_tombstones_and_markers_are_omissions_and_they_survive_a_crash() {
    for kind in CRASH_KINDS {
        let mut log = Fixture::with_horizons();
        assert_eq!(log.omissions(), Omissions::default());

        assert_eq!(log.compact(RETENTION_MS), [""; 0]);
        assert_eq!(log.omissions(), expired());
        log.restart(kind, |_| {});
        assert_eq!(log.omissions(), expired());
    }
}

#[test]
fn a_copy_has_the_omissions_of_its_source_from_its_first_batch_on() {
    let leader = Fixture::with_horizons();
    leader.compact(RETENTION_MS);

    for kind in CRASH_KINDS {
        let mut copy = Fixture::new();
        copy.copy_batch(&leader);
        copy.node.flush(LOG, at(copy.end())).unwrap();
        copy.restart(kind, |_| {});
        assert_eq!(copy.omissions(), expired());
    }
}

#[test]
fn nothing_expires_that_a_follower_needs() {
    let log = Fixture::with_horizons();
    log.seal();
    let now = Timestamp::new(RETENTION_MS);
    let job = LogClean {
        log: LOG,
        now,
        dedupe_buffer_bytes: 1 << 20,
        max_io_bytes: 0,
        retained_from: Some(at(3)),
        purges_below: None,
    };
    crate::clean::clean_to_end(&log.node, &job).unwrap();

    assert_eq!(log.batches(), ["a"]);
    assert_eq!(log.omissions(), Omissions::default().and_at(at(2)));
}

#[test]
fn nothing_expires_in_a_partial_copy() {
    let log = Fixture::with_horizons();
    let source = Omissions::any_below(at(1000));
    for _ in 0..10 {
        let batches = vec![batch(log.end(), &[0, 0, 0])];
        log.node.append(&LogWrite { source, ..LogWrite::new(LOG, batches, Timestamp::new(0)) }).unwrap();
    }

    log.replicate();
    log.try_clean(RETENTION_MS, LARGE_BUFFER_BYTES).unwrap().cleaned.unwrap();
    assert_eq!(log.omissions(), source);
}

#[test]
fn a_log_without_recorded_omissions_may_lack_any_committed_tombstone() {
    let mut log = Fixture::with_horizons();
    log.compact(RETENTION_MS);
    let committed = at(log.end());
    log.plain("uncommitted=1");
    log.node.stop(1).unwrap();

    log.restart(CrashKind::Process, |disk| remove_files(disk, "ottla.bounds", 0));
    assert_eq!(log.omissions(), Omissions::any_below(committed));

    log.replicate();
    log.node.stop(1).unwrap();
    log.restart(CrashKind::Process, |_| {});
    assert_eq!(log.omissions(), Omissions::any_below(committed), "the estimate is made only once");
}

#[test]
fn a_repair_from_a_replica_that_has_removed_a_marker_adds_an_omission() {
    for has_source_removed_it in [false, true] {
        let source = Fixture::with_horizons();
        let log = source.new_follower();
        if has_source_removed_it {
            source.compact(RETENTION_MS);
        }

        // The first batch is the marker.
        log.disk.flip_bit(&files(&log.disk, ".log")[0], 70, 0).unwrap();
        log.scrub(1 << 20);
        let from = log.state().derived.damage().ranges[0].offsets.start;
        log.node.repair(&LogRepair { log: LOG, from, records: read_all(&source.node, from) }).unwrap();

        assert_eq!(log.state().derived.damage().ranges, []);
        assert_eq!(log.omissions().end > at(2), has_source_removed_it);
    }
}
