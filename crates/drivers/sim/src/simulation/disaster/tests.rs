//! Runs a few disasters, and shows that each of their checks can fail.

use bytes::Bytes;
use futures_util::future::join;
use futures_util::{StreamExt as _, stream};
use ottla_protocol::ids::Offset;
use ottla_storage::remote::{At, Backup, Bucket as _};

use super::super::executor::at_once;
use super::cluster::{Identifier, Setup};
use super::records::{COMPACTED, Content, Moment, PLAIN, TIERED};
use super::{Checked, Disaster, SECOND_US};

const SOURCE: usize = 0;
const RESTORED: usize = 1;

/// Returns a lost cluster, and a running one that has been restored from it. Both have a complete backup.
fn recovered() -> Checked<Disaster> {
    let mut disaster = Disaster::new(0, false);
    disaster.settings.has_faults = false;
    disaster.settings.has_clock_steps = false;
    disaster.settings.retention_ms = 86_400_000;
    for source in [None, Some(SOURCE)] {
        let at = disaster.add_cluster(Setup { source, machines: 1, ..Setup::default() });
        if let Some(source) = source {
            disaster.lose(source)?;
            disaster.restore(source, at)?;
        }
        disaster.start(at)?;
        disaster.run_for(8 * SECOND_US)?;
        disaster.calmly(|disaster| disaster.run_for(4 * SECOND_US))?;
        disaster.back_up_now(at)?;
    }
    disaster.is_calm = true;
    Ok(disaster)
}

impl Disaster {
    fn key_with(&self, text: &str) -> String {
        self.bucket.store().objects.keys().find(|key| key.contains(text)).unwrap().clone()
    }

    fn segment_of(&self, at: usize) -> String {
        self.key_with(&format!("{}.log", self.clusters[at].points.last().unwrap().segments.last().unwrap()))
    }
}

#[test]
fn random_disasters_have_no_anomalies() {
    let mut restores = 0;
    for seed in 0..12 {
        let report = Disaster::new(seed, false).run();
        assert_eq!(report.anomalies, [], "seed {seed}");
        restores += report.restores;
    }
    assert!(restores >= 12);
}

#[test]
fn a_seed_determines_the_whole_disaster() {
    assert_eq!(Disaster::new(1, true).run().events, Disaster::new(1, true).run().events);
}

#[test]
fn detects_each_kind_of_foreign_write() {
    let mut disaster = recovered().unwrap();
    let id = disaster.clusters[SOURCE].id.clone();
    let emptied = disaster.add_cluster(Setup { id: id.clone(), ..Setup::default() });
    let sibling = disaster.add_cluster(Setup { source: Some(SOURCE), ..Setup::default() });
    let drill = disaster.add_cluster(Setup { source: Some(SOURCE), is_drill: true, ..Setup::default() });
    let other = Some(Bytes::from_static(b"other"));
    for (at, key, content, reason) in [
        (emptied, disaster.key_with(&format!("{id}/logs/")), None, "in the backup of cluster 0"),
        (emptied, disaster.entry_key(SOURCE, 9_999), other.clone(), "in the backup of cluster 0"),
        (RESTORED, disaster.key_with(&format!("{id}/logs/")), None, "below another cluster id"),
        (RESTORED, disaster.segment_of(SOURCE), None, "of cluster 0 needs"),
        (RESTORED, disaster.segment_of(RESTORED), other.clone(), "has other bytes"),
        (sibling, disaster.segment_of(RESTORED), None, "cluster 1 has written"),
        (drill, "new".to_owned(), other, "a drill"),
    ] {
        let bucket = disaster.connect(at);
        let write = match content {
            Some(content) => bucket.put(&key, stream::iter([Ok(content)]).boxed()),
            None => bucket.delete(&key),
        };
        let anomaly = disaster.execute(SECOND_US, write).unwrap_err();
        assert!(anomaly.name == "foreign-write" && anomaly.detail.contains(reason), "{anomaly}");
    }
}

#[test]
fn detects_wrong_contents() {
    let disaster = recovered().unwrap();
    let cluster = &disaster.clusters[RESTORED];
    let check = |topic, complete, change: fn(&mut Content)| {
        let mut contents = cluster.points.last().unwrap().contents.clone();
        contents.values_mut().filter(|content| content.topic == topic).for_each(change);
        cluster.written.check_restore(&contents, disaster.now, complete).map_err(|anomaly| anomaly.name)
    };
    let empty = |content: &mut Content| {
        content.offsets = Offset::ZERO..Offset::ZERO;
        content.records.clear();
    };
    let never = Moment::default();
    for topic in [PLAIN, TIERED, COMPACTED] {
        assert_eq!(check(topic, Moment { us: u64::MAX, max_wall_ms: i64::MAX }, |_| {}), Ok(()));
        assert_eq!(
            check(topic, never, |it| it.records.values_mut().for_each(|it| it.value = None)),
            Err("wrong-restore")
        );
        assert_eq!(check(topic, never, |it| it.records.clear()), Err("wrong-restore"));
        assert_eq!(check(topic, never, |it| it.offsets.start = it.offsets.end), Err("wrong-restore"));
        assert_eq!(check(topic, never, |it| it.offsets.end = it.offsets.end.next()), Err("wrong-restore"));
        assert_eq!(check(topic, Moment { us: disaster.now, ..never }, empty), Err("wrong-restore"));
        assert_eq!(check(topic, Moment { max_wall_ms: cluster.sim.wall(), ..never }, empty), Err("wrong-restore"));
        assert_eq!(check(topic, never, empty), Err("commit-ahead"));
    }
}

#[test]
fn detects_an_undo_without_the_last_records() {
    let mut disaster = recovered().unwrap();
    let log = disaster.clusters[RESTORED].pick_log(PLAIN, &mut disaster.random).unwrap();
    disaster.clusters[RESTORED].delete_topic(log);
    disaster.run_for(SECOND_US).unwrap();
    disaster.back_up_now(RESTORED).unwrap();
    let (plan, contents) = disaster.read_deleted(RESTORED, PLAIN, log.topic_id).unwrap();
    assert!(plan.deletion.is_some());

    let written = &mut disaster.clusters[RESTORED].written;
    let record = contents[&log].records.values().next().unwrap().clone();
    written.add(log, PLAIN, written.end(log), record, Moment::default());
    assert_eq!(disaster.check_latest_point(RESTORED).unwrap_err().name, "wrong-undo");
}

#[test]
fn detects_a_lost_segment() {
    let mut disaster = recovered().unwrap();
    let key = disaster.segment_of(RESTORED);
    disaster.bucket.store().objects.remove(&key);
    assert_eq!(disaster.check_retained_points(RESTORED).unwrap_err().name, "lost-restore-point");
    assert_eq!(disaster.audit(RESTORED).unwrap_err().name, "wrong-records");
    disaster.clusters[RESTORED].lost_at = Some(0);
    let at = disaster.add_cluster(Setup { source: Some(RESTORED), ..Setup::default() });
    assert_eq!(disaster.restore(RESTORED, at).unwrap_err().name, "no-recovery");
}

#[test]
fn detects_each_identifier_of_the_source() {
    let mut disaster = recovered().unwrap();
    assert_eq!(disaster.check_identifiers(RESTORED), Ok(()));
    let issued = disaster.clusters[SOURCE].issued.clone();
    assert!(matches!((issued.first(), issued.last()), (Some(Identifier::Epoch(..)), Some(Identifier::Producer(_)))));
    for identifier in issued {
        disaster.clusters[RESTORED].issued = [identifier].into();
        assert_eq!(disaster.check_identifiers(RESTORED).unwrap_err().name, "reused-identifier");
    }
}

#[test]
fn a_restore_skips_the_ids_of_an_earlier_one_that_has_backed_up_nothing() {
    let mut disaster = recovered().unwrap();
    let [first, second] = [(); 2].map(|()| {
        let at = disaster.add_cluster(Setup { source: Some(SOURCE), ..Setup::default() });
        disaster.restore(SOURCE, at).unwrap();
        at_once(disaster.backup(at).load(At::Latest)).unwrap().used_ids().clone()
    });
    assert!(first.leader_epoch < second.leader_epoch);
    assert!(first.next_producer_id < second.next_producer_id);
    assert!(first.schema_ids.values().max() < second.schema_ids.values().min());
}

#[test]
fn a_deletion_succeeds_whenever_an_earlier_one_finishes() {
    let mut disaster = recovered().unwrap();
    disaster.lose(RESTORED).unwrap();
    for delay_ms in (0..100).step_by(10) {
        let at = disaster.add_cluster(Setup { source: Some(SOURCE), ..Setup::default() });
        disaster.restore(SOURCE, at).unwrap();
        let bucket = disaster.connect(at);
        let backup = Backup::new(disaster.connect(at), "", &disaster.clusters[at].id);
        let scheduler = disaster.commands.scheduler.clone();
        let earlier = async {
            scheduler.sleep(delay_ms * 1000).await;
            bucket.store().objects.retain(|key, _| !key.contains(backup.cluster_id()));
        };
        assert_eq!(disaster.execute(10 * SECOND_US, join(backup.delete(), earlier)), Ok(Some((Ok(()), ()))));
    }
}
