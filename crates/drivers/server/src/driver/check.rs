//! Validates produced batches outside the core lock, so that one batch cannot delay other producers.
//!
//! The cost of validation is unknown until the batch is decompressed. Unless the request is large, each batch is
//! therefore first checked inline with a small limit on its decompressed size. A batch that exceeds this limit is
//! retried on the light pool with a larger limit. The last attempt runs on the heavy pool, where only the limit in the
//! batch's validation rules applies. A decompression bomb thus mainly delays other requests that need the heavy pool. A
//! failed attempt wastes only the work of decompressing up to its limit, rounded up to a whole block of the codec.
//!
//! Schema ids are validated along with the batch. Validation that needs parsed schemas has its own pool, so it cannot
//! delay other topics. If a schema is unknown, the registry catches up once and the batch is checked again.

use std::sync::{Arc, OnceLock, Weak};

use ottla_engine::Input;
use ottla_engine::effect::CheckJob;
use ottla_protocol::ErrorCode;
use ottla_protocol::log::Ticket;
use ottla_protocol::records::{
    BatchView, CheckedBatch, DecompressError, RecordIter, SchemaRules, ValidationError, ValidationRules, check,
};

use super::{Driver, SchemaValidator};

/// The maximum decompressed size of a batch that is checked on a network thread.
const INLINE_DECOMPRESSED_BYTES: u64 = 128 * 1024;
/// A request's batches are checked on a network thread only if their total size, as received, is at most this.
const INLINE_BYTES: usize = 2 * 1024 * 1024;
/// The maximum decompressed size of a batch that is checked on the light pool.
const LIGHT_DECOMPRESSED_BYTES: u64 = 4 * 1024 * 1024;
/// The maximum decompressed size of a batch on a topic with schema validation. Validating such a batch holds all of its
/// records in memory.
const SCHEMA_DECOMPRESSED_BYTES: u64 = 64 * 1024 * 1024;

type Checked = Result<CheckedBatch, ValidationError>;

/// Checks batches, inline or on a pool.
#[derive(Debug, Default)]
pub(super) struct Checker {
    pub(super) schema_validator: OnceLock<Weak<dyn SchemaValidator>>,
}

/// Where a batch is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Tier {
    Inline,
    Light,
    Heavy,
    Schemas,
}

impl Tier {
    /// Returns the limit on a batch's decompressed size, and the tier for batches that exceed it.
    const fn limit(self) -> Option<(u64, Self)> {
        match self {
            Self::Inline => Some((INLINE_DECOMPRESSED_BYTES, Self::Light)),
            Self::Light => Some((LIGHT_DECOMPRESSED_BYTES, Self::Heavy)),
            Self::Heavy | Self::Schemas => None,
        }
    }
}

/// Why a batch has no result yet.
enum Deferral {
    MoveTo(Tier),
    CatchUp(Arc<dyn SchemaValidator>),
}

impl Checker {
    /// Checks cheap batches inline and returns the result. If a batch cannot be checked inline, returns `None`, and a
    /// pool thread passes the result to the core later.
    pub(super) fn run(driver: &Arc<Driver>, ticket: Ticket, jobs: Vec<CheckJob>) -> Option<Input> {
        let size_bytes: usize = jobs.iter().map(|job| job.records.len()).sum();
        let pending = PendingChecks { ticket, results: Vec::with_capacity(jobs.len()), jobs, caught_up: None };
        if size_bytes <= INLINE_BYTES {
            return pending.advance(driver, Tier::Inline);
        }
        Self::submit(driver, pending, Tier::Light);
        None
    }

    fn submit(driver: &Arc<Driver>, pending: PendingChecks, tier: Tier) {
        let pool = match tier {
            Tier::Inline | Tier::Light => &driver.pools.light_checks,
            Tier::Heavy => &driver.pools.heavy_checks,
            Tier::Schemas => &driver.pools.schema_checks,
        };
        let driver = Arc::clone(driver);
        pool.run(move || {
            if let Some(report) = pending.advance(&driver, tier) {
                driver.step([report]);
            }
        });
    }
}

/// The check jobs that the core submitted together under one ticket, with the results so far.
struct PendingChecks {
    ticket: Ticket,
    jobs: Vec<CheckJob>,
    results: Vec<Checked>,
    /// The result of letting the schema registry catch up, once that has been tried.
    caught_up: Option<Result<(), String>>,
}

impl PendingChecks {
    /// Checks the remaining batches, and returns the report. Returns `None` if the work continues on another thread.
    fn advance(mut self, driver: &Arc<Driver>, tier: Tier) -> Option<Input> {
        while let Some(job) = self.jobs.get(self.results.len()) {
            match self.attempt(job, tier, &driver.checks) {
                Ok(result) => self.results.push(result),
                Err(deferral) => {
                    self.defer(driver, deferral);
                    return None;
                }
            }
        }
        Some(Input::RecordsChecked(self.ticket, self.results))
    }

    fn defer(self, driver: &Arc<Driver>, deferral: Deferral) {
        match deferral {
            Deferral::MoveTo(tier) => Checker::submit(driver, self, tier),
            Deferral::CatchUp(validator) => {
                let driver = Arc::clone(driver);
                validator.catch_up(Box::new(move |result| {
                    Checker::submit(&driver, Self { caught_up: Some(result), ..self }, Tier::Schemas);
                }));
            }
        }
    }

    /// Checks one batch within the limits of `tier`.
    fn attempt(&self, job: &CheckJob, tier: Tier, checker: &Checker) -> Result<Checked, Deferral> {
        let mut max_decompressed_bytes = job.rules.max_decompressed_bytes;
        if let Some(rules) = &job.schema_rules {
            if tier != Tier::Schemas && rules.needs_schemas() {
                return Err(Deferral::MoveTo(Tier::Schemas));
            }
            max_decompressed_bytes = max_decompressed_bytes.min(SCHEMA_DECOMPRESSED_BYTES);
        }
        let limit = tier.limit().filter(|(limit_bytes, _)| *limit_bytes < max_decompressed_bytes);
        let max_decompressed_bytes = limit.map_or(max_decompressed_bytes, |(limit_bytes, _)| limit_bytes);
        let result = check(&job.records, &ValidationRules { max_decompressed_bytes, ..job.rules });
        match (result, limit, &job.schema_rules) {
            (Err(error), Some((_, next)), _) if error.code == ErrorCode::MessageTooLarge => Err(Deferral::MoveTo(next)),
            (Ok(batch), _, Some(rules)) => Ok(self.check_schemas(&batch, rules, checker)?.map(|()| batch)),
            (result, _, _) => Ok(result),
        }
    }

    fn check_schemas(
        &self,
        batch: &CheckedBatch,
        rules: &SchemaRules,
        checker: &Checker,
    ) -> Result<Result<(), ValidationError>, Deferral> {
        let Some(validator) = checker.schema_validator.get().and_then(Weak::upgrade) else {
            return Ok(Err(unavailable("the schema registry is not running")));
        };
        let view = BatchView::parse(&batch.bytes).expect("a checked batch is well-formed");
        let body = match view.decompressed(SCHEMA_DECOMPRESSED_BYTES) {
            Ok(body) => body,
            Err(error) => return Ok(Err(too_large(&error))),
        };
        let Err(rejection) = validator.validate(RecordIter::new(view.header(), &body), body.len(), rules) else {
            return Ok(Ok(()));
        };
        match &self.caught_up {
            None if rejection.has_unknown_schema => Err(Deferral::CatchUp(validator)),
            Some(Err(reason)) if rejection.has_unknown_schema => Ok(Err(unavailable(reason))),
            Some(Ok(())) if rejection.has_unknown_schema && validator.is_loading() => {
                Ok(Err(unavailable("the schema registry is reloading its topic")))
            }
            None | Some(_) => {
                validator.on_rejected();
                Ok(Err(rejection.error))
            }
        }
    }
}

/// Returns an error that every client retries, and that guarantees that nothing was appended. Apache Kafka uses the
/// same code when it cannot reach a transaction coordinator to verify a batch.
fn unavailable(reason: &str) -> ValidationError {
    ValidationError { code: ErrorCode::NotEnoughReplicas, message: Some(reason.to_owned()), record_errors: Vec::new() }
}

/// Converts a decompression error. The batch is already known to be well-formed, so the cause must be its size.
fn too_large(error: &DecompressError) -> ValidationError {
    ValidationError { code: ErrorCode::MessageTooLarge, message: Some(error.to_string()), record_errors: Vec::new() }
}
