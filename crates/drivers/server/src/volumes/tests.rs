//! Forecasts for a volume of 100 GiB with the topic `clicks`, which has one partition.

use std::sync::Arc;

use ottla_extension::volume::{Cleanup, Forecast};
use ottla_protocol::ids::{LogId, PartitionId, TopicId};
use ottla_storage_api::log::{CleanupPolicy, LogConfig};

use super::forecast::{TopicLimits, forecast};
use super::growth::{Growth, LogSample, Sample};

const MIB: u64 = 1 << 20;
const GIB: u64 = 1 << 30;
const HOUR: u64 = 3600;
const STEP_SECONDS: u64 = 10;
const RECORD_BYTES: u64 = 1024;
const LOG: LogId = LogId { topic_id: TopicId::from_u128(1), partition: PartitionId::new(0) };

struct Volume {
    sample: Sample,
    growth: Growth,
    limits: TopicLimits,
}

/// Bytes per second.
#[derive(Clone, Copy, Default)]
struct Rates {
    written: u64,
    /// Leaves the log, but not yet the disk.
    expired: u64,
    other: u64,
}

fn writing(written: u64) -> Rates {
    Rates { written, ..Rates::default() }
}

impl Volume {
    fn with(config: LogConfig) -> Self {
        let logs = [(LOG, LogSample::default())].into();
        let sample = Sample { total_bytes: 100 * GIB, usable_bytes: 100 * GIB, logs, ..Sample::default() };
        let limits = TopicLimits {
            name: "clicks".into(),
            log: Arc::new(config),
            cleanup: Cleanup::Retention,
            check_interval_ms: 300_000,
        };
        Self { growth: Growth::new(sample.clone()), sample, limits }
    }

    fn new() -> Self {
        Self::with(LogConfig::default())
    }

    fn log(&mut self) -> &mut LogSample {
        self.sample.logs.get_mut(&LOG).unwrap()
    }

    fn run(&mut self, seconds: u64, rates: Rates) -> Option<Forecast> {
        for _ in 0..seconds / STEP_SECONDS {
            let log = self.log();
            log.end_offset += rates.written * STEP_SECONDS / RECORD_BYTES;
            log.start_offset += rates.expired * STEP_SECONDS / RECORD_BYTES;
            log.size_bytes = log.records() * RECORD_BYTES;

            self.sample.at_ms += STEP_SECONDS * 1000;
            self.sample.usable_bytes -= (rates.written + rates.other) * STEP_SECONDS;
            self.growth.record(self.sample.clone());
        }
        forecast(&self.growth, &mut |_| Some(self.limits.clone()))
    }
}

#[test]
fn slower_growth_has_to_last_longer_and_is_forecast_further_ahead() {
    for (rate, needed_seconds) in [(200 * MIB, 30), (20 * MIB, 150), (4 * MIB, 750), (MIB, 9000), (MIB / 4, 20 * HOUR)]
    {
        let mut volume = Volume::new();
        assert_eq!(volume.run(needed_seconds - STEP_SECONDS, writing(rate)), None, "{rate}");

        let forecast = volume.run(STEP_SECONDS, writing(rate)).unwrap();
        assert_eq!(forecast.full_in_seconds, volume.sample.usable_bytes / rate + 1);
        assert_eq!((&*forecast.growing[0].space.topic, forecast.growing[0].bytes_per_second), ("clicks", rate));
        assert_eq!(forecast.other_bytes_per_second, 0);
    }
}

#[test]
fn a_topic_counts_only_until_it_levels_off() {
    let by_size = |gib| LogConfig { retention_bytes: Some(gib * GIB), ..LogConfig::default() };
    let by_time = |hours: i64| LogConfig { retention_ms: Some(hours * 3_600_000), ..LogConfig::default() };
    let compacted =
        LogConfig { cleanup_policy: CleanupPolicy { delete: false, compact: true }, ..LogConfig::default() };
    let cases = [
        (by_size(50), Cleanup::Retention, false),
        (by_size(100), Cleanup::Retention, true),
        (by_size(50), Cleanup::Held, true),
        (by_time(1), Cleanup::Retention, false),
        (by_time(2), Cleanup::Retention, true),
        (by_time(1), Cleanup::Held, true),
        (compacted, Cleanup::Managed, false),
    ];
    for (config, cleanup, fills) in cases {
        let mut volume = Volume::with(config);
        volume.limits.cleanup = cleanup;
        assert_eq!(volume.run(600, writing(20 * MIB)).is_some(), fills, "{:?}", volume.limits);
    }
}

#[test]
fn a_compacted_topic_is_forecast_once_it_cannot_double() {
    let cleanup_policy = CleanupPolicy { delete: false, compact: true };
    assert!(Volume::with(LogConfig { cleanup_policy, ..LogConfig::default() }).run(2600, writing(20 * MIB)).is_some());
}

#[test]
fn an_import_is_forgotten_soon_after_it_has_ended() {
    for import_seconds in (150..1200).step_by(70) {
        let mut volume = Volume::new();
        assert!(volume.run(import_seconds, writing(40 * MIB)).is_some());
        assert_eq!(volume.run(import_seconds.min(450), Rates::default()), None, "{import_seconds}");
        for _ in 0..30 {
            assert_eq!(volume.run(600, writing(1024)), None, "{import_seconds}");
        }
    }
}

#[test]
fn a_replica_that_is_being_copied_is_no_growth() {
    let mut volume = Volume::new();
    volume.log().is_copying = true;
    assert_eq!(volume.run(300, writing(200 * MIB)), None);

    let mut volume = Volume::new();
    volume.sample.has_future_logs = true;
    assert_eq!(volume.run(300, Rates { other: 200 * MIB, ..Rates::default() }), None);
}

#[test]
fn growth_outside_the_logs_is_attributed_to_other_programs() {
    let forecast = Volume::new().run(30, Rates { other: 200 * MIB, ..writing(1024) }).unwrap();
    assert_eq!((forecast.other_bytes_per_second, forecast.growing.len()), (200 * MIB, 0));
}

#[test]
fn segments_that_await_their_deletion_are_not_another_programs() {
    let mut volume = Volume::new();
    volume.run(20, writing(200 * MIB));
    assert_eq!(volume.run(60, Rates { expired: 200 * MIB, ..writing(200 * MIB) }), None);
}

#[test]
fn a_trim_does_not_hide_the_growth() {
    let mut volume = Volume::new();
    volume.run(120, writing(200 * MIB));
    assert!(volume.run(10, Rates { expired: 2 * GIB, ..writing(200 * MIB) }).is_some());
}
