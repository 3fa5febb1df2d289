//! Validates produced batches outside the core lock, so that one batch cannot delay other producers.
//!
//! The cost of validation is unknown until the batch is decompressed. Unless the request is large, each batch is
//! therefore first checked inline with a small limit on its decompressed size. A batch that exceeds this limit is
//! retried on the light pool with a larger limit. The last attempt runs on the heavy pool, where only the limit in the
//! batch's validation rules applies. A decompression bomb thus mainly delays other requests that need the heavy pool. A
//! failed attempt wastes only the work of decompressing up to its limit, rounded up to a whole block of the codec.

use std::sync::Arc;

use bytes::Bytes;
use ottla_engine::Input;
use ottla_engine::effect::CheckJob;
use ottla_protocol::ErrorCode;
use ottla_protocol::log::Ticket;
use ottla_protocol::records::{CheckedBatch, ValidationError, ValidationRules, check};
use tokio::runtime::Handle;

use super::{Driver, Pool};

/// The maximum decompressed size of a batch that is checked on a network thread.
const INLINE_DECOMPRESSED_BYTES: u64 = 128 * 1024;
/// A request's batches are checked on a network thread only if their total size, as received, is at most this.
const INLINE_BYTES: usize = 2 * 1024 * 1024;
/// The maximum decompressed size of a batch that is checked on the light pool.
const LIGHT_DECOMPRESSED_BYTES: u64 = 4 * 1024 * 1024;

type Checked = Result<CheckedBatch, ValidationError>;

/// The thread pools for batches that are too expensive to check inline.
#[derive(Debug)]
pub(super) struct CheckPools {
    light: Pool,
    heavy: Pool,
}

impl CheckPools {
    pub(super) fn new(cores: usize, runtime: &Handle) -> Self {
        Self {
            light: Pool::new("check", cores, runtime.clone()),
            heavy: Pool::new("heavy-check", (cores / 2).max(1), runtime.clone()),
        }
    }

    /// Checks cheap batches inline and returns the result. Otherwise returns `None`, and a pool steps the core with the
    /// result later.
    pub(super) fn run(&self, driver: &Arc<Driver>, ticket: Ticket, jobs: Vec<CheckJob>) -> Option<Input> {
        let mut pending = PendingChecks::new(ticket, jobs);
        if pending.bytes <= INLINE_BYTES && pending.attempt(INLINE_DECOMPRESSED_BYTES) {
            return Some(pending.report());
        }
        let driver = Arc::clone(driver);
        self.light.run(move || {
            if pending.attempt(LIGHT_DECOMPRESSED_BYTES) {
                driver.step([pending.report()]);
                return;
            }
            let heavy = driver.checks.heavy.clone();
            heavy.run(move || {
                pending.attempt(u64::MAX);
                driver.step([pending.report()]);
            });
        });
        None
    }
}

/// The check jobs that the core submitted together under one ticket, with the results so far.
struct PendingChecks {
    ticket: Ticket,
    jobs: Vec<CheckJob>,
    results: Vec<Checked>,
    bytes: usize,
}

impl PendingChecks {
    fn new(ticket: Ticket, jobs: Vec<CheckJob>) -> Self {
        let bytes = jobs.iter().map(|job| job.records.len()).sum();
        Self { ticket, results: Vec::with_capacity(jobs.len()), jobs, bytes }
    }

    /// Checks the remaining batches until one exceeds the limit. Returns whether all are done.
    fn attempt(&mut self, limit_bytes: u64) -> bool {
        while let Some(job) = self.jobs.get(self.results.len()) {
            let Some(result) = attempt(&job.records, &job.rules, limit_bytes) else { return false };
            self.results.push(result);
        }
        true
    }

    fn report(self) -> Input {
        Input::RecordsChecked(self.ticket, self.results)
    }
}

/// Checks one batch, decompressing at most `limit_bytes`. Returns `None` if the batch exceeds `limit_bytes` but may be
/// within the limit in `rules`. The caller must then retry with a larger limit.
fn attempt(records: &Bytes, rules: &ValidationRules, limit_bytes: u64) -> Option<Checked> {
    let limited = ValidationRules { max_decompressed_bytes: rules.max_decompressed_bytes.min(limit_bytes), ..*rules };
    let result = check(records, &limited);
    let is_limited = limited.max_decompressed_bytes < rules.max_decompressed_bytes;
    let is_too_large = result.as_ref().is_err_and(|error| error.code == ErrorCode::MessageTooLarge);
    (!(is_limited && is_too_large)).then_some(result)
}
