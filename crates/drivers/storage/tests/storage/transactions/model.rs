//! Random histories of transactions, compaction and failures, compared with a list of everything that was written.

use ottla_storage::FaultPlan;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

use super::*;
use crate::clean::{CRASH_KINDS, RETENTION_MS};

/// Producers below this id are transactional. The producer with this id is only idempotent.
const IDEMPOTENT: i64 = 3;

#[derive(Debug, Clone)]
enum Step {
    /// Writes a batch. Each record is given as its key and a flag that is false for a tombstone.
    Write {
        producer: Option<i64>,
        records: Vec<(u8, bool)>,
    },
    End {
        producer: i64,
        result: TransactionResult,
        bumps_epoch: bool,
    },
    /// Advances the high watermark past all but the last `lag` batches.
    Replicate {
        lag: usize,
    },
    /// Runs a cleaning round. If `crash` is set, the node crashes at the disk mutation with that number.
    Clean {
        elapsed_ms: i64,
        buffer_bytes: u64,
        segment_bytes: u32,
        crash: Option<(u64, CrashKind)>,
    },
    Restart {
        is_clean: bool,
        kind: CrashKind,
        kept_snapshots: usize,
        keeps_indexes: bool,
    },
    /// Removes up to `count` batches above the high watermark.
    Truncate {
        count: usize,
    },
    ExpireProducers,
}

fn step() -> impl Strategy<Value = Step> {
    use proptest::bool::weighted;
    let kind = || select(&CRASH_KINDS[..]);
    let result = select(&[TransactionResult::Commit, TransactionResult::Abort][..]);
    let crash = proptest::option::weighted(0.3, (0..90_u64, kind()));
    prop_oneof![
        24 => (proptest::option::weighted(0.85, 0..=IDEMPOTENT), vec((0..8_u8, weighted(0.8)), 1..4))
            .prop_map(|(producer, records)| Step::Write { producer, records }),
        16 => (0..IDEMPOTENT, result, weighted(0.3))
            .prop_map(|(producer, result, bumps_epoch)| Step::End { producer, result, bumps_epoch }),
        6 => (0..4_usize).prop_map(|lag| Step::Replicate { lag }),
        8 => (0..2 * RETENTION_MS, select(&[1, 200, LARGE_BUFFER_BYTES][..]), select(&[1, 700, 3000][..]), crash)
            .prop_map(|(elapsed_ms, buffer_bytes, segment_bytes, crash)| {
                Step::Clean { elapsed_ms, buffer_bytes, segment_bytes, crash }
            }),
        2 => (any::<bool>(), kind(), select(&[0, 2, usize::MAX, usize::MAX][..]), weighted(0.7))
            .prop_map(|(is_clean, kind, kept_snapshots, keeps_indexes)| {
                Step::Restart { is_clean, kind, kept_snapshots, keeps_indexes }
            }),
        1 => (1..6_usize).prop_map(|count| Step::Truncate { count }),
        1 => Just(Step::ExpireProducers),
    ]
}

/// A batch as it was written.
#[derive(Debug)]
struct Written {
    offset: i64,
    /// The producer, if the batch is transactional.
    producer: Option<i64>,
    /// Set if the batch is a marker.
    result: Option<TransactionResult>,
    records: Vec<String>,
}

#[derive(Debug, Default)]
struct Model {
    batches: Vec<Written>,
    now: i64,
    /// A round that crashed may have cleaned the log as far as this offset without recording its progress.
    interrupted_end: i64,
    /// Whether a producer's last batch was lost or its state expired. After either event, replicas may disagree about
    /// that producer's state.
    has_forgotten: bool,
}

impl Model {
    /// Returns the offset and result of the marker that ends the transaction of a batch.
    fn marker_of(&self, batch: &Written) -> Option<(i64, TransactionResult)> {
        let later = self.batches.iter().filter(|it| it.offset > batch.offset && it.producer == batch.producer);
        later.filter_map(|it| Some((it.offset, it.result?))).next()
    }

    fn last_stable_offset(&self, high_watermark: i64) -> i64 {
        let mut data = self.batches.iter().filter(|batch| batch.producer.is_some() && batch.result.is_none());
        let unstable = data.find(|batch| self.marker_of(batch).is_none_or(|(offset, _)| offset >= high_watermark));
        unstable.map_or(high_watermark, |batch| batch.offset.min(high_watermark))
    }

    fn records(&self, is_selected: impl Fn(&Written) -> bool) -> Records {
        let selected = self.batches.iter().filter(|batch| is_selected(batch));
        selected.flat_map(|batch| (batch.offset..).zip(batch.records.iter().cloned())).collect()
    }

    fn committed(&self, below: i64) -> Records {
        let is_commit = |(_, result)| result == TransactionResult::Commit;
        self.records(|it| it.offset < below && (it.producer.is_none() || self.marker_of(it).is_some_and(is_commit)))
    }

    /// Returns the offset at which the last `count` batches begin.
    fn offset_before(&self, count: usize, end: i64) -> i64 {
        self.batches.iter().rev().take(count).next_back().map_or(end, |batch| batch.offset)
    }

    fn truncate(&mut self, end: i64) {
        self.has_forgotten |= self.batches.last().is_some_and(|last| last.offset >= end);
        self.batches.retain(|batch| batch.offset < end);
    }

    fn apply(&mut self, log: &mut Fixture, step: &Step) {
        let offset = log.end();
        let high_watermark = log.state().high_watermark.get();
        match *step {
            Step::Write { producer, ref records } => {
                let text = |(key, has_value): &(u8, bool)| {
                    if *has_value { format!("{key}={offset}") } else { key.to_string() }
                };
                let records: Vec<String> = records.iter().map(text).collect();
                let transactional = producer.filter(|id| *id < IDEMPOTENT);
                log.write(producer, transactional.is_some(), &records.join(" "));
                self.batches.push(Written { offset, producer: transactional, result: None, records });
                return;
            }
            Step::End { producer, result, bumps_epoch } => {
                *log.epochs.entry(producer).or_default() += i16::from(bumps_epoch);
                append(&log.node, vec![log.marker(producer, result)]).unwrap();
                self.batches.push(Written { offset, producer: Some(producer), result: Some(result), records: vec![] });
                return;
            }
            Step::Replicate { lag } => {
                log.node.update_high_watermark(LOG, at(self.offset_before(lag, offset).max(high_watermark)));
                return;
            }
            Step::Clean { elapsed_ms, buffer_bytes, segment_bytes, crash } => {
                self.now += elapsed_ms;
                log.set_segment_bytes(segment_bytes);
                log.disk.set_faults(FaultPlan { stop_after: crash.map(|(after, _)| after), ..FaultPlan::default() });
                let report = log.try_clean(self.now, buffer_bytes);
                match crash {
                    Some((_, kind)) => {
                        self.interrupted_end = self.interrupted_end.max(self.last_stable_offset(high_watermark));
                        log.restart(kind, |_| {});
                    }
                    None => {
                        report.unwrap().cleaned.iter().for_each(|it| self.check_round(log, it.first_dirty_offset.get()))
                    }
                }
                log.set_segment_bytes(compacted().segment_bytes);
            }
            Step::Restart { is_clean, kind, kept_snapshots, keeps_indexes } => {
                if is_clean {
                    log.node.stop(1).unwrap();
                }
                log.restart(kind, |disk| {
                    if disk.list(Path::new(DIR)).is_ok() {
                        remove_files(disk, ".snapshot", kept_snapshots);
                        remove_files(disk, "index", if keeps_indexes { usize::MAX } else { 0 });
                    }
                });
                assert!(log.end() == offset || !is_clean);
            }
            Step::Truncate { count } => {
                log.node.truncate(LOG, at(self.offset_before(count, offset).max(high_watermark))).unwrap();
            }
            Step::ExpireProducers => {
                // In production, a producer expires long after its markers are replicated and the high watermark is
                // checkpointed. So replicate and checkpoint before expiring the producers.
                log.replicate();
                log.node.flush(LOG, at(offset)).unwrap();
                assert_eq!(log.node.run_housekeeping(Timestamp::new(self.now)), []);
                log.expire_producers();
                self.has_forgotten = true;
            }
        }
        self.truncate(log.end());
        self.check(log);
    }

    /// Checks what a `read_committed` consumer sees.
    fn check(&self, log: &Fixture) {
        let stable = self.last_stable_offset(log.state().high_watermark.get());
        assert_eq!(log.last_stable_offset(), stable);
        let found = log.read_committed();
        let committed = self.committed(stable);
        assert!(found.iter().all(|(offset, record)| committed.get(offset) == Some(record)), "{found:?}, {committed:?}");
        assert_eq!(latest_values(&found), latest_values(&committed));
    }

    /// Checks that a round left only the latest committed records below `end`, and changed nothing above it.
    fn check_round(&self, log: &Fixture, end: i64) {
        assert!(end <= self.last_stable_offset(log.state().high_watermark.get()));
        let all = read_all(&log.node, at(0));
        let mut cleaned: Records = batches(&all).flat_map(|view| records_of(&view.unwrap())).collect();
        let intact_from = end.max(self.interrupted_end);
        // A full offset map can end a round inside a batch, so compare only from the next batch boundary.
        let intact = self.records(|batch| batch.offset >= intact_from);
        let next_batch = self.batches.iter().map(|batch| batch.offset).find(|offset| *offset >= intact_from);
        assert_eq!(cleaned.split_off(&next_batch.unwrap_or(i64::MAX)), intact);
        cleaned.retain(|offset, record| *offset < end && record.contains('='));
        let mut expected = latest_values(&self.committed(end));
        if end < intact_from {
            // The round that crashed may have got further than `end`. Tolerate a missing value if that round could have
            // seen a newer record for its key.
            let still_latest = latest_values(&self.committed(intact_from));
            expected.retain(|offset, _| cleaned.contains_key(offset) || still_latest.contains_key(offset));
        }
        assert_eq!(cleaned, expected);
    }

    /// Checks a new follower that replicates the log.
    fn check_follower(&self, log: &Fixture) {
        let follower = log.new_follower();
        self.check(&follower);
        let summary = |log: &Fixture| {
            let producers = log.state().derived.producers();
            let states = producers.iter().map(|(id, state)| {
                (id, state.epoch, state.batches.last().map(|last| last.last_sequence), state.current_txn_first_offset)
            });
            states.collect::<Vec<_>>()
        };
        if !self.has_forgotten {
            assert_eq!(summary(&follower), summary(log));
        }
    }
}

/// Returns the latest record of each key, unless it is a tombstone.
fn latest_values(records: &Records) -> Records {
    let by_key: BTreeMap<_, _> = records.iter().map(|(at, record)| (record.split('=').next(), (at, record))).collect();
    by_key.into_values().filter(|(_, record)| record.contains('=')).map(|(at, record)| (*at, record.clone())).collect()
}

fn run(seed: u64, steps: &[Step]) {
    let mut log = Fixture::seeded(seed);
    let mut model = Model::default();
    for step in steps {
        model.apply(&mut log, step);
    }
    model.check_follower(&log);
    // Once all transactions have ended and all delete horizons have passed, a marker remains only if its transaction
    // still has data in the log.
    for producer in 0..IDEMPOTENT {
        model.apply(&mut log, &Step::End { producer, result: TransactionResult::Abort, bumps_epoch: false });
    }
    model.apply(&mut log, &Step::ExpireProducers);
    for _ in 0..4 {
        model.now += RETENTION_MS;
        log.seal();
        log.set_segment_bytes(1 << 20);
        log.try_clean(model.now, LARGE_BUFFER_BYTES).unwrap();
    }
    let remaining = log.batches();
    assert!(remaining.iter().all(|batch| batch == "Commit" || batch.contains('=')), "{remaining:?}");
    model.check(&log);
    model.check_follower(&log);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(32) })]

    #[test]
    fn committed_latest_values_survive_compaction_crashes_and_replication(seed: u64, steps in vec(step(), 1..200)) {
        run(seed, &steps);
    }
}
