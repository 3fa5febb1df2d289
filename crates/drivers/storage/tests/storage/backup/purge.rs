//! What a purge removes from the store, and what it reports.

use std::sync::Arc;

use futures_util::TryStreamExt as _;
use ottla_extension::remote::Remnant;
use ottla_protocol::ids::{Timestamp, Uuid};
use ottla_protocol::records::{BatchBuilder, Compression, batches};
use ottla_storage::remote::{At, Backup, UsedIds};
use ottla_storage_api::log::LogConfig;
use ottla_storage_api::remote::HistoryId;

use super::broker::Broker;
use super::bucket::{MemoryBucket, at_once};
use super::{clean, stores};
use crate::clean::compacted;
use crate::support::LOG;

const RECORDS: [(&str, Option<&str>); 3] = [("0", Some("secret")), ("1", Some("secret")), ("2", Some("public"))];

/// Runs a purge to its end, and returns what it has left.
fn purge(broker: &mut Broker) -> Vec<Remnant> {
    broker.requests.purge += 1;
    let summary = broker.rounds(5);
    assert_eq!(summary.completed.purge, broker.requests.purge);
    summary.purge_remains.unwrap().to_vec()
}

/// Returns the offsets of the records in all packs, also of the compressed ones.
fn stored_offsets(broker: &Broker) -> Vec<i64> {
    let mut offsets = Vec::new();
    for (_, pack) in broker.bucket.0.lock().objects.iter().filter(|(key, _)| key.contains("/logs/")) {
        for batch in batches(pack) {
            batch.unwrap().for_each_timestamp(u64::MAX, |offset, _| offsets.push(offset.get())).unwrap();
        }
    }
    offsets.sort_unstable();
    offsets
}

#[test]
fn each_purge_leaves_exactly_the_records_from_the_log_start_offset_on() {
    for codec in [Compression::None, Compression::Zstd] {
        let mut broker = Broker::new([LOG], &LogConfig::default());
        for _ in 0..3 {
            broker.write_batch(LOG, BatchBuilder::new().compression(codec, None), &RECORDS);
            broker.rounds(1);
        }

        for start in 1..=9 {
            broker.trim(LOG, start);
            assert_eq!(purge(&mut broker), []);
            assert_eq!(stored_offsets(&broker), Vec::from_iter(start..9), "{codec:?}");
        }
    }
}

#[test]
fn a_batch_that_is_uploaded_after_its_trim_has_only_its_later_records_and_keeps_its_offsets() {
    let mut broker = Broker::new([LOG], &LogConfig::default());
    broker.write_batch(LOG, BatchBuilder::new(), &RECORDS);
    broker.trim(LOG, 2);

    broker.rounds(2);

    assert!(!stores(&broker, "secret"));
    let backup = broker.backup();
    let plan = at_once(backup.plan(&at_once(backup.load(At::Latest)).unwrap(), LOG)).unwrap();
    let bytes = at_once(backup.batches(&plan).try_collect::<Vec<_>>()).unwrap().concat();
    let header = *batches(&bytes).next().unwrap().unwrap().header();
    assert_eq!((header.base_offset.get(), header.next_offset().get(), header.record_count), (0, 3, 1));
}

#[test]
fn a_purge_waits_while_a_broker_has_segments_to_release() {
    let mut broker = Broker::new([LOG], &LogConfig::default());
    broker.requests.purge = 1;
    broker.delays_purge = true;
    assert_eq!(broker.rounds(10).completed.purge, 0);

    broker.delays_purge = false;
    assert_eq!(broker.rounds(5).completed.purge, 1);
}

#[test]
fn a_purge_names_the_objects_that_no_segment_explains() {
    let key = |offset: i64| format!("t-{}/{}/{offset:020}-{}.log", LOG.topic_id, LOG.partition, Uuid::from_u128(1));
    let unused = |offset| Remnant::UnusedObject { topic: "t".into(), key: key(offset) };

    // Compaction can have removed any record, and a trim only the first ones.
    for (config, expected) in [(LogConfig::default(), vec![unused(0)]), (compacted(), vec![unused(0), unused(2)])] {
        let mut broker = Broker::new([LOG], &config);
        broker.write_batch(LOG, BatchBuilder::new(), &RECORDS);
        broker.trim(LOG, 2);
        clean(&mut broker);
        broker.bucket.0.lock().objects.extend([0, 2].map(|offset| (key(offset), "batches".into())));

        assert_eq!(purge(&mut broker), expected);
    }
}

#[test]
fn a_purge_names_the_backup_of_the_source_but_not_that_of_an_unrelated_cluster() {
    let mut broker = Broker::new([LOG], &LogConfig::default());
    let backup_of = |id| Backup::new(Arc::<MemoryBucket>::clone(&broker.bucket), "", id);
    let register = |id, history, source| {
        at_once(backup_of(id).register(history, &backup_of(source), &[], UsedIds::default(), Timestamp::new(0)))
            .unwrap();
    };
    register("unrelated", HistoryId(Uuid::from_u128(1 << 100)), "gone");
    register("source", HistoryId(Uuid::from_u128(2 << 100)), "gone");
    register("c", broker.history, "source");

    assert_eq!(purge(&mut broker), [Remnant::Backup { cluster_id: "source".into() }]);

    at_once(broker.backup().of_cluster("source").delete()).unwrap();
    assert_eq!(purge(&mut broker), []);
}
