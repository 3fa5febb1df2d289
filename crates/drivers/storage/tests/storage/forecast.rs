//! The forecast of retention agrees with what retention then does.

use ottla_extension::forecast::{BytesBelow, Forecast};
use ottla_protocol::ids::Timestamp;
use ottla_storage::LogManager;
use ottla_storage_api::log::{
    DiskJob, DiskReport, ForecastQuery, LogConfig, LogWrite, PendingBatch, RemoteExtent, Ticket,
};
use ottla_storage_api::memory::{PoolLimits, SEGMENT_BYTES, StateKind};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::support::*;

const RETENTION_MS: i64 = 500;

fn query(offsets: impl IntoIterator<Item = i64>, now_ms: i64) -> ForecastQuery {
    ForecastQuery {
        log: LOG,
        offsets: offsets.into_iter().map(at).collect(),
        counts_bytes: true,
        now: Timestamp::new(now_ms),
        written_bytes_per_second: 0,
        remote: Vec::new(),
        uploaded_end: at(0),
    }
}

fn forecast(node: &LogManager, query: ForecastQuery) -> Vec<Forecast> {
    let Some(DiskReport::Forecast(_, mut results)) = node.execute(DiskJob::Forecast(Ticket(1), vec![query])) else {
        unreachable!("each job has its own kind of report");
    };
    results.remove(0).unwrap()
}

/// Appends a batch and commits it. Returns its size.
fn commit(node: &LogManager, batch: PendingBatch) -> u64 {
    let report = node.append(&LogWrite::new(LOG, vec![batch], Timestamp::new(0))).unwrap();
    node.update_high_watermark(LOG, report.log_end_offset);
    report.size_bytes
}

/// Runs retention, and advances `start` to the new log start offset.
fn apply_retention(node: &LogManager, now_ms: i64, start: &mut i64) {
    if let Some(pass) = node.apply_retention(LOG, Timestamp::new(now_ms)).unwrap().last() {
        *start = pass.log_start_offset.get();
    }
}

fn earliest_ms(forecast: &Forecast) -> i64 {
    forecast.deletion.unwrap().by_time.unwrap().earliest.get()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// The timestamps are in any order, and `segment.ms` changes after the writes.
    #[test]
    fn each_record_goes_at_the_predicted_time(
        batches in vec(vec(1..1000_i64, 1..4), 1..20),
        segment_ms in [1..1000_i64, 1..1000_i64],
    ) {
        let node = Harness::memory().start();
        let config = |segment_ms| LogConfig { segment_ms, retention_ms: Some(RETENTION_MS), ..config() };
        open(&node, config(segment_ms[0]));
        let mut end = 0;
        for timestamps in &batches {
            commit(&node, batch(end, timestamps));
            end += i64::try_from(timestamps.len()).unwrap();
        }
        node.configure(LOG, config(segment_ms[1]).into());

        let times = Vec::from_iter(forecast(&node, query(0..end, 0)).iter().map(earliest_ms));
        let mut checks = Vec::from_iter(times.iter().flat_map(|time| [*time, time + 1]));
        checks.sort_unstable();
        let mut start = 0;
        for now_ms in checks {
            apply_retention(&node, now_ms, &mut start);
            let predicted = times.iter().filter(|time| **time < now_ms).count();
            prop_assert_eq!(usize::try_from(start).unwrap(), predicted, "at {}", now_ms);
        }
    }

    #[test]
    fn each_record_goes_after_the_predicted_writes(retention_bytes in 1..3000_u64, count in 1..30_i64, pick in 0..30_i64) {
        let node = Harness::memory().start();
        open(&node, LogConfig { retention_ms: None, retention_bytes: Some(retention_bytes), ..config() });
        let mut batch_bytes = (0..count).map(|offset| commit(&node, batch(offset, &[1]))).max().unwrap();
        let offset = pick % count;
        let limit = forecast(&node, query([offset], 0))[0].deletion.unwrap().by_size.unwrap();

        let mut start = 0;
        let mut written_bytes = 0;
        for end in count.. {
            apply_retention(&node, 0, &mut start);
            if start > offset {
                break;
            }
            // A batch grows with the digits of its offset.
            batch_bytes = commit(&node, batch(end, &[1]));
            written_bytes += batch_bytes;
        }
        prop_assert!(written_bytes.abs_diff(limit.remaining_bytes) < batch_bytes, "{} for {:?}", written_bytes, limit);
    }
}

#[test]
fn the_active_segment_stays_longer_only_while_it_takes_records() {
    let node = Harness::memory().start();
    open(&node, LogConfig { segment_ms: 100, retention_ms: Some(RETENTION_MS), ..config() });
    commit(&node, batch(0, &[10]));
    commit(&node, batch(1, &[30]));

    let latest = |now_ms| forecast(&node, query([0], now_ms))[0].deletion.unwrap().by_time.unwrap().latest;
    assert_eq!([110, 111].map(latest), [610, 530].map(|ms| Some(Timestamp::new(ms))));
    assert_eq!(forecast(&node, query([2], 0))[0].deletion, None, "there is no such record");
}

#[test]
fn a_record_in_a_segment_whose_roll_is_postponed_goes_before_that_segment() {
    let node = Harness::memory().start();
    node.memory_pool().set_limits(PoolLimits { state_bytes: Some(100 * SEGMENT_BYTES), ..PoolLimits::default() });
    node.memory_pool().add(StateKind::Segments, 100 * SEGMENT_BYTES);
    open(
        &node,
        LogConfig { segment_ms: 10, retention_ms: Some(RETENTION_MS), index_interval_bytes: 1, ..flush_config() },
    );
    for offset in 0..10 {
        commit(&node, batch(offset, &[100 + offset * 100]));
    }

    let mut start = 0;
    for (offset, forecast) in (0..).zip(forecast(&node, query(0..10, 1000))) {
        apply_retention(&node, earliest_ms(&forecast), &mut start);
        assert_eq!(start, offset);
        apply_retention(&node, earliest_ms(&forecast) + 1, &mut start);
        assert_eq!(start, offset + 1);
    }
}

#[test]
fn remote_segments_come_first_and_an_uploaded_one_counts_once() {
    let node = Harness::memory().start();
    let config = LogConfig { segment_ms: 1, retention_ms: Some(RETENTION_MS), retention_bytes: Some(5000), ..config() };
    open(&node, config);
    let first_bytes = commit(&node, batch(0, &[10, 10]));
    let second_bytes = commit(&node, batch(2, &[20, 20]));

    // A timestamp that the local copy lacks shows which of the two counts.
    let remote = vec![RemoteExtent { offsets: at(0)..at(2), size_bytes: first_bytes, ages_from: Timestamp::new(70) }];
    let forecasts = forecast(&node, ForecastQuery { remote, uploaded_end: at(2), ..query([0, 3], 100) });
    assert_eq!(Vec::from_iter(forecasts.iter().map(earliest_ms)), [570, 570]);
    assert_eq!(forecasts[0].deletion.unwrap().by_size.unwrap().remaining_bytes, 5000 - second_bytes);

    let local = first_bytes + second_bytes / 2;
    assert_eq!(forecasts[1].bytes_below, Some(BytesBelow { total: local, local, remote: first_bytes }));
}

#[test]
fn the_bytes_below_an_offset_are_those_of_its_records_however_their_sizes_differ() {
    let node = Harness::memory().start();
    open(&node, config());

    let mut expected = vec![0];
    for (offset, value_bytes) in (0..).zip([600, 1, 1, 1, 300, 1, 700, 1]) {
        expected.push(expected.last().unwrap() + commit(&node, large(offset, value_bytes)));
    }
    let counted = forecast(&node, query(0..=8, 0)).into_iter().map(|forecast| forecast.bytes_below.unwrap().local);
    assert_eq!(Vec::from_iter(counted), expected);
}
