//! What a backup costs, and how it handles damage, compaction and purges. The simulator covers whole clusters.

mod broker;
mod bucket;
mod deleted;
mod purge;
mod retention;

use std::collections::BTreeMap;

use ottla_protocol::ids::{LogId, Timestamp, Uuid};
use ottla_protocol::records::crc32c;
use ottla_storage::remote::{At, SelectError};
use ottla_storage_api::log::{LogClean, LogConfig};
use ottla_storage_api::remote::{BackupStep, HistoryId};
use proptest::collection::vec;
use proptest::prelude::*;

use self::broker::{Broker, ROUND_MS};
use self::bucket::at_once;
use crate::clean::{RETENTION_MS, clean_to_end, compacted};
use crate::support::{LOG, append_to, at, batch, log_id};

/// Returns a broker that has backed up one record in each of its rounds.
fn with_records(count: usize) -> Broker {
    let mut broker = Broker::new([LOG], &LogConfig::default());
    for _ in 0..count {
        broker.write(LOG, "k", Some("v"));
        broker.rounds(1);
    }
    broker
}

/// Lets `delete.retention.ms` pass on the wall clock, and compacts the log.
fn clean(broker: &mut Broker) {
    broker.now.wall = Timestamp::new(broker.now.wall.get() + RETENTION_MS + 1);
    let job = LogClean {
        log: LOG,
        now: broker.now.wall,
        dedupe_buffer_bytes: 1 << 16,
        max_io_bytes: 1 << 30,
        retained_from: None,
        purges_below: None,
    };
    clean_to_end(&broker.node, &job).unwrap();
}

fn stores(broker: &Broker, text: &str) -> bool {
    broker.bucket.0.lock().objects.values().any(|content| String::from_utf8_lossy(content).contains(text))
}

#[test]
fn slow_partitions_share_their_requests() {
    let logs: Vec<_> = (100..200).map(log_id).collect();
    let mut broker = Broker::new(logs.clone(), &LogConfig::default());
    let mut written_bytes = 0;
    for _ in 0..40 {
        written_bytes += logs.iter().map(|log| broker.write(*log, "k", Some("v"))).sum::<usize>();
        broker.rounds(1);
    }
    assert_eq!(broker.restored(logs[57], At::Latest).len(), 40);
    let store = broker.bucket.0.lock();
    assert!(store.writes + store.listings <= 40 * 6, "{} writes, {} listings", store.writes, store.listings);
    assert!(store.pack_bytes <= 2 * written_bytes);
}

#[test]
fn a_large_backup_uploads_nothing_twice_however_often_writes_fail() {
    for period in [3, 7, 10] {
        let mut broker = Broker::new([LOG], &LogConfig::default());
        let written_bytes: usize = (0..200).map(|_| broker.write(LOG, "k", Some(&"v".repeat(10_000)))).sum();
        broker.bucket.0.lock().failure_period = Some(period);
        assert!((0..100).any(|_| broker.round().is_ok()));
        assert_eq!(broker.restored(LOG, At::Latest).len(), 200);
        assert_eq!(broker.bucket.0.lock().pack_bytes, written_bytes);
    }
}

#[test]
fn a_short_delete_retention_does_not_upload_a_compacted_log_again() {
    let mut broker = Broker::new([LOG], &compacted());
    let mut written_bytes = 0;
    for round in 0..10 {
        written_bytes += (0..20).map(|it| broker.write(LOG, &format!("{round}-{it}"), Some("v"))).sum::<usize>();
        clean(&mut broker);
        broker.rounds(2);
    }
    assert_eq!(broker.bucket.0.lock().pack_bytes, written_bytes);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn no_deleted_key_returns_whenever_the_cleaner_runs(steps in vec((0..20_u8, 0..12_u8), 300)) {
        let mut broker = Broker::new([LOG], &compacted());
        let mut expected = BTreeMap::new();
        // Without this record, the backup would be rewritten all the time because of its garbage.
        broker.write(LOG, "ballast", Some(&"v".repeat(30_000)));
        for (index, (action, key)) in steps.into_iter().enumerate() {
            match action {
                0 => {
                    broker.rounds(1);
                    let mut restored: BTreeMap<_, _> = broker.restored(LOG, At::Latest).into_iter().skip(1).collect();
                    restored.retain(|_, value| value.is_some());
                    prop_assert_eq!(&restored, &expected);
                }
                1..6 => clean(&mut broker),
                6..12 => {
                    broker.write(LOG, &key.to_string(), None);
                    expected.remove(&key.to_string());
                }
                _ => {
                    broker.write(LOG, &key.to_string(), Some(&index.to_string()));
                    expected.insert(key.to_string(), Some(index.to_string()));
                }
            }
        }
    }
}

#[test]
fn a_verification_finds_a_flipped_bit_in_any_object_and_an_audit_replaces_any_that_is_lost() {
    let objects = with_records(5).bucket.0.lock().objects.clone();
    for (key, content) in objects.iter().filter(|(key, _)| !key.ends_with("/conditional")) {
        for restarts in [false, true] {
            let mut broker = with_records(5);
            assert_eq!(at_once(broker.backup().verify(|_| {})).unwrap().errors, [""; 0]);
            let mut damaged = content.to_vec();
            damaged[content.len() / 2] ^= 1;
            broker.bucket.0.lock().objects.insert(key.clone(), damaged.into());
            let errors = at_once(broker.backup().verify(|_| {})).unwrap().errors;
            assert!(errors.iter().any(|error| error.contains(key)), "{key}: {errors:?}");

            broker.bucket.0.lock().objects.remove(key);
            if restarts {
                broker.restart();
            }
            broker.step(BackupStep::Read { audits: true }).unwrap();
            assert!(broker.rounds(2).complete.is_some());
            assert_eq!(broker.restored(LOG, At::Latest).len(), 5, "{key}");
        }
    }
}

#[test]
fn restore_points_expire_by_elapsed_time_whatever_the_wall_clock_does() {
    for step_ms in [0, 1 << 40, -(1 << 40)] {
        let mut broker = with_records(3);
        broker.retention_ms = 10 * ROUND_MS;
        let before = At::Point(broker.rounds(1).entry);
        broker.logs.clear();
        broker.now.wall = Timestamp::new(broker.now.wall.get() + step_ms);
        // The last round is within the margin for a lagging catalog clock.
        broker.rounds(11);
        assert_eq!(broker.restored(LOG, before).len(), 3);
        broker.rounds(3);
        assert!(matches!(at_once(broker.backup().load(before)), Err(SelectError::NotFound(_))));
        assert!(broker.bucket.0.lock().objects.keys().all(|key| !key.contains("/logs/")));
    }
}

#[test]
fn a_restore_point_does_not_age_while_the_upload_of_the_next_one_hangs() {
    for hung_rounds in [1, 5, 100] {
        let mut broker = with_records(3);
        broker.retention_ms = 10 * ROUND_MS;
        let before = At::Point(broker.rounds(1).entry);
        broker.logs.clear();
        // This round's entries have the time of its start, but arrive only after the hang.
        broker.rounds(1);
        broker.now.clock_ms += hung_rounds * ROUND_MS;
        broker.rounds(10);
        assert_eq!(broker.restored(LOG, before).len(), 3);
    }
}

#[test]
fn a_purge_removes_deleted_trimmed_and_compacted_records_from_shared_packs() {
    let [deleted, trimmed] = [100, 101].map(log_id);
    for config in [LogConfig::default(), compacted()] {
        let mut broker = Broker::new([LOG, deleted, trimmed], &config);
        for (log, value) in [(deleted, "secret"), (trimmed, "secret"), (LOG, "superseded")] {
            broker.write(log, "0", Some(value));
            (0..30).for_each(|key| _ = broker.write(log, &key.to_string(), Some("v")));
        }
        broker.rounds(2);
        broker.logs.remove(&deleted);
        broker.trim(trimmed, 1);
        clean(&mut broker);
        broker.rounds(5);
        assert!(stores(&broker, "secret") && stores(&broker, "superseded"));

        broker.requests.purge = 1;
        assert!((0..5).any(|_| broker.rounds(1).completed.purge == 1));
        assert!(!stores(&broker, "secret"));
        assert_eq!(stores(&broker, "superseded"), !config.cleanup_policy.compact);
        assert_eq!(broker.restored(trimmed, At::Latest).len(), 30);
    }
}

#[test]
fn superseded_values_leave_the_copy_when_compaction_ends() {
    let mut broker = Broker::new([LOG], &compacted());
    broker.write(LOG, "0", Some("superseded"));
    (0..30).for_each(|key| _ = broker.write(LOG, &key.to_string(), Some("v")));
    broker.rounds(2);
    clean(&mut broker);
    broker.rounds(1);
    assert_eq!(broker.restored(LOG, At::Latest).len(), 31);

    broker.is_compacted = false;
    broker.rounds(1);
    assert_eq!(broker.restored(LOG, At::Latest).len(), 30);
}

#[test]
fn nothing_is_written_to_the_backup_of_another_history_or_of_another_version() {
    let of_another_history = |broker: &mut Broker| broker.history = HistoryId(Uuid::from_u128(8 << 100));
    let of_another_version = |broker: &mut Broker| {
        let json = r#"{"version":2}"#;
        let entry = format!("{:08x}\n{json}", crc32c(json.as_bytes()));
        broker.bucket.0.lock().objects.insert(format!("ottla/c/catalog/{:020}", 99), entry.into());
    };
    for (change, message) in
        [(of_another_history as fn(&mut Broker), "another cluster"), (of_another_version, "version")]
    {
        let mut broker = with_records(3);
        change(&mut broker);
        let objects = broker.bucket.0.lock().objects.clone();
        assert!(broker.round().unwrap_err().detail.contains(message));
        assert_eq!(broker.bucket.0.lock().objects, objects);
    }
}

#[test]
fn a_store_that_ignores_conditions_is_rejected() {
    let mut broker = with_records(0);
    broker.bucket.0.lock().ignores_conditions = true;
    for _ in 0..2 {
        assert!(broker.round().unwrap_err().detail.contains("conditional writes"));
    }
}

#[test]
fn a_log_that_was_rolled_back_is_not_appended_to_its_lost_future() {
    for count in [3, 8] {
        let lost = with_records(5);
        let mut broker = with_records(0);
        broker.rounds(9);
        broker.bucket = lost.bucket;
        broker.restart();
        (0..count).for_each(|_| _ = broker.write(LOG, "other", None));
        broker.rounds(1);
        assert_eq!(broker.restored(LOG, At::Latest), vec![("other".to_owned(), None); count]);
        let [(log, point)] = broker.truncated[..] else { panic!("{:?}", broker.truncated) };
        assert_eq!(broker.restored(log, At::Point(point)).len(), 5);
    }
}

#[test]
fn another_metadata_log_is_rejected_even_after_a_snapshot_until_the_backup_is_reset() {
    let fill_metadata = |broker: &Broker, timestamp| {
        broker.node.truncate_fully(LogId::METADATA, at(0)).unwrap();
        append_to(&broker.node, LogId::METADATA, (0..100).map(|it| batch(it, &[timestamp])).collect()).unwrap();
    };
    let mut broker = with_records(3);
    fill_metadata(&broker, 1);
    let before = At::Point(broker.rounds(2).entry);
    fill_metadata(&broker, 2);
    broker.logs.clear();
    for _ in 0..2 {
        broker.restart();
        assert!(broker.round().unwrap_err().detail.contains("old copies"));
        assert_eq!(broker.restored(LOG, At::Latest).len(), 3);
        broker.node.truncate_fully(LogId::METADATA, at(100)).unwrap();
    }
    at_once(broker.backup().reset()).unwrap();
    assert!(broker.rounds(2).complete.is_some());
    assert_eq!([before, At::Latest].map(|at| broker.restored(LOG, at).len()), [3, 0]);
}

#[test]
fn parts_stay_until_the_segments_that_replace_them_are_known() {
    for uploaded_end in 1..=3 {
        let mut broker = with_records(3);
        broker.uploaded_end = Some(uploaded_end);
        broker.rounds(1);
        assert_eq!(broker.restored(LOG, At::Latest).len(), 3);
    }
}
