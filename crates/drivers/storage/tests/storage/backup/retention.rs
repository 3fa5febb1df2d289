//! The prediction of what retention deletes from a restored log.

use ottla_protocol::ids::Timestamp;
use ottla_storage::remote::{At, Expiry};
use ottla_storage_api::log::{AgeBasis, LogConfig};

use super::broker::{Broker, ROUND_MS};
use super::bucket::at_once;
use super::with_records;
use crate::clean::compacted;
use crate::support::LOG;

/// The size of a batch of `with_records`. Record `n` has the timestamp `n * ROUND_MS`, and is a part of its own.
const BATCH_BYTES: u32 = 70;
const NOW: Timestamp = Timestamp::new(10 * ROUND_MS);

fn predict(broker: &Broker, config: &LogConfig) -> Expiry {
    let backup = broker.backup();
    let plan = at_once(backup.plan(&at_once(backup.load(At::Latest)).unwrap(), LOG)).unwrap();
    assert_eq!(plan.total_bytes(), u64::from(10 * BATCH_BYTES));
    at_once(backup.predict_expiry(&plan, config, NOW)).unwrap()
}

#[test]
fn local_records_do_not_expire_because_a_restore_writes_them_anew() {
    let config = LogConfig { retention_ms: Some(0), age_basis: AgeBasis::Arrival, ..LogConfig::default() };
    assert_eq!(predict(&with_records(10), &config), Expiry::default());
}

#[test]
fn excess_records_expire_only_if_they_fill_a_segment() {
    let broker = with_records(10);
    for excess in 0..10 {
        let retention_bytes = Some((10 - excess) * u64::from(BATCH_BYTES));
        let one_segment = LogConfig { retention_bytes, ..LogConfig::default() };
        let rolled_by_time = LogConfig { segment_ms: 3 * ROUND_MS, ..one_segment };
        let rolled_by_size = LogConfig { segment_bytes: 6 * BATCH_BYTES, ..one_segment };

        for (config, first_segment) in [(one_segment, 10), (rolled_by_time, 4), (rolled_by_size, 6)] {
            let by_size = if excess >= first_segment { excess } else { 0 };
            assert_eq!(predict(&broker, &config), Expiry { by_time: 0, by_size }, "{excess} of {first_segment}");
        }
    }
}

#[test]
fn nothing_expires_from_a_topic_that_is_only_compacted() {
    let config = LogConfig { retention_ms: Some(0), retention_bytes: Some(0), ..compacted() };
    assert_eq!(predict(&with_records(10), &config), Expiry::default());
}
