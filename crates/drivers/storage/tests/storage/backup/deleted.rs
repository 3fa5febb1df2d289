//! The last records of deleted topics, and when they leave the store again.

use ottla_storage::remote::At;
use ottla_storage_api::log::LogConfig;
use ottla_storage_api::remote::{Completeness, LocalLog};

use super::broker::{Broker, ROUND_MS};
use super::{stores, with_records};
use crate::support::{LOG, log_id};

/// Returns a broker that has backed up `count` records, written another one, and deleted the topic.
fn deleted_after(count: usize) -> Broker {
    let mut broker = with_records(count);
    broker.write(LOG, "k", Some("secret"));
    broker.delete(LOG);
    broker
}

#[test]
fn one_round_uploads_all_records_even_of_a_topic_that_the_backup_has_never_seen() {
    for count in [0, 3] {
        let mut broker = deleted_after(count);
        assert_eq!(broker.rounds(1).deleted_topics[0].completeness, Completeness::Complete);
        assert_eq!(broker.restored(LOG, At::Latest).len(), count + 1);
        assert_eq!(broker.deleted, []);
    }
}

#[test]
fn a_tail_that_needs_many_jobs_outlasts_the_retention() {
    let mut broker = with_records(3);
    broker.retention_ms = 0;
    for _ in 0..100 {
        broker.write(LOG, "k", Some(&"v".repeat(20_000)));
    }
    broker.delete(LOG);

    broker.deleted[0].local = LocalLog::Closing;
    assert!(matches!(broker.rounds(10).deleted_topics[0].completeness, Completeness::Uploading(..)));

    broker.deleted[0].local = LocalLog::Kept;
    broker.rounds(1);
    assert_eq!(broker.restored(LOG, At::Latest).len(), 103);
}

#[test]
fn the_records_of_an_absent_log_are_reported_as_missing_until_it_returns() {
    let mut broker = deleted_after(3);
    let mut kept = broker.deleted.clone();
    broker.deleted[0].local = LocalLog::Absent;
    let missing = "any records of t-0 from offset 3: broker 1 no longer has their log";
    let incomplete = Completeness::Incomplete(missing.into(), vec![ottla_protocol::ids::NodeId::new(1)]);
    assert_eq!(broker.rounds(1).deleted_topics[0].completeness, incomplete);

    kept[0].local = LocalLog::Kept;
    broker.deleted = kept;
    assert_eq!(broker.rounds(1).deleted_topics[0].completeness, Completeness::Complete);
}

#[test]
fn a_deleted_topic_stays_for_the_retention_and_a_late_broker_does_not_add_it_again() {
    let mut broker = deleted_after(3);
    broker.retention_ms = 10 * ROUND_MS;
    let late = broker.deleted.clone();
    broker.rounds(11);
    assert_eq!(broker.restored(LOG, At::Latest).len(), 4);

    assert_eq!(broker.rounds(10).deleted_topics, []);
    broker.deleted = late;
    assert_eq!(broker.rounds(1).deleted_topics, []);
    assert!(broker.deleted.is_empty() && !stores(&broker, "secret"));
}

#[test]
fn a_purge_removes_a_deleted_topic_whether_or_not_it_has_been_uploaded() {
    for (count, rounds_before) in [(0, 0), (3, 0), (3, 1)] {
        let mut broker = deleted_after(count);
        broker.rounds(rounds_before);
        broker.requests.purge = 1;

        let summary = broker.rounds(6);
        assert_eq!((summary.completed.purge, summary.deleted_topics), (1, vec![]));
        assert!(broker.deleted.is_empty() && !stores(&broker, "secret"));
    }
}

#[test]
fn a_topic_that_is_deleted_during_a_purge_outlasts_it_and_keeps_no_purged_records() {
    let purged = log_id(100);
    for rounds_before in 0..4 {
        for rounds_until_upload in [0, 3] {
            let mut broker = Broker::new([LOG, purged], &LogConfig::default());
            broker.write(LOG, "k", Some("kept"));
            broker.write(purged, "k", Some("secret"));
            broker.rounds(2);
            broker.delete(purged);
            broker.rounds(2);

            broker.requests.purge = 1;
            broker.rounds(rounds_before);
            broker.delete(LOG);
            broker.deleted[0].local = LocalLog::Closing;
            broker.rounds(rounds_until_upload);
            broker.deleted[0].local = LocalLog::Kept;

            assert_eq!(broker.rounds(6).completed.purge, 1);
            assert!(!stores(&broker, "secret"));
            assert_eq!(broker.restored(LOG, At::Latest).len(), 1);
        }
    }
}
