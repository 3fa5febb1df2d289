//! Validates produced batches outside the engine's steps, so that one batch cannot delay other producers.
//!
//! The cost of validation is unknown until the batch is decompressed. Unless the request is large, each batch is
//! therefore first checked inline with a small limit on its decompressed size. A batch that exceeds this limit is
//! retried on the light pool with a larger limit. The last attempt runs on the heavy pool, where only the limit in the
//! batch's validation rules applies. A decompression bomb thus mainly delays other requests that need the heavy pool. A
//! failed attempt wastes only the work of decompressing up to its limit, rounded up to a whole block of the codec.
//!
//! The uncompressed batches of a small request are checked before it reaches the engine ([`PrecheckedBatch`]). The
//! engine then appends them in the request's first step, unless their topic's rules call for more than that check.
//!
//! Schema ids are validated along with the batch. Validation that needs parsed schemas has its own pool, so it cannot
//! delay other topics. If a schema is unknown, the registry catches up once and the batch is checked again.

use ottla_engine::Input;
use ottla_engine::effect::{CheckJob, CheckRules};
use ottla_engine::input::Request;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::RequestBody;
use ottla_protocol::records::{
    BatchView, CheckedBatch, CheckedRecords, DecompressError, PrecheckedBatch, RecordIter, SchemaRules,
    ValidationError, ValidationRules, check, check_copies,
};
use ottla_registry::validation::validate;
use ottla_storage_api::log::Ticket;

use crate::registry::Replica;

/// The maximum size of a request whose batches are checked in advance. It bounds the work that is wasted if the client
/// is not authorized, or if the batches have to be checked again.
const PRECHECK_BYTES: usize = 16 * 1024;
/// The maximum decompressed size of a batch that is checked on a network thread.
const INLINE_DECOMPRESSED_BYTES: u64 = 128 * 1024;
/// A request's batches are checked on a network thread only if their total size, as received, is at most this.
const INLINE_BYTES: usize = 2 * 1024 * 1024;
/// The maximum decompressed size of a batch that is checked on the light pool.
const LIGHT_DECOMPRESSED_BYTES: u64 = 4 * 1024 * 1024;
/// The maximum decompressed size of a batch on a topic with schema validation. Validating such a batch holds all of its
/// records in memory.
const SCHEMA_DECOMPRESSED_BYTES: u64 = 64 * 1024 * 1024;
/// How long validation waits for the registry to catch up. It is much shorter than the request timeout, because the
/// wait delays later requests on the producer's connection.
pub const CATCH_UP_TIMEOUT_MS: i64 = 5_000;

type Checked = Result<CheckedRecords, ValidationError>;

/// Checks the batches of a small Produce request in advance, up to the first one for which that is not possible.
/// `size_bytes` is the size of the request's frame.
pub(crate) fn precheck(request: &mut Request, size_bytes: usize) {
    let RequestBody::Produce(body) = &request.body else { return };
    if size_bytes > PRECHECK_BYTES {
        return;
    }

    let partitions = body.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let batches = partitions.map_while(|partition| PrecheckedBatch::new(partition.records.as_ref()?.in_memory()?));
    request.prechecked = batches.collect();
}

/// Where a batch is checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tier {
    /// On the thread that received the request.
    Inline,
    /// On a pool for batches of moderate size.
    Light,
    /// On a pool for batches of any size.
    Heavy,
    /// On a pool that may parse schemas.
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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deferral {
    /// The checks must continue in this tier.
    MoveTo(Tier),
    /// The registry must [catch up](crate::registry::Service::catch_up), for at most [`CATCH_UP_TIMEOUT_MS`]. The
    /// checks then continue in [`Tier::Schemas`].
    CatchUp,
}

/// The check jobs that the engine submitted together under one ticket, with the results so far.
#[derive(Debug)]
pub struct PendingChecks {
    ticket: Ticket,
    jobs: Vec<CheckJob>,
    results: Vec<Checked>,
    /// The result of letting the schema registry catch up, once that has been tried.
    caught_up: Option<Result<(), String>>,
}

impl PendingChecks {
    /// Starts the checks of an `Effect::CheckRecords`. The first tier is [`Tier::Inline`].
    #[must_use]
    pub fn new(ticket: Ticket, jobs: Vec<CheckJob>) -> Self {
        Self { ticket, results: Vec::with_capacity(jobs.len()), jobs, caught_up: None }
    }

    /// Checks the remaining batches, and returns the input for the engine. `registry` is `None` if it is not running.
    ///
    /// # Errors
    /// A batch cannot be checked here or now.
    pub fn advance(&mut self, tier: Tier, registry: Option<&Replica>) -> Result<Input, Deferral> {
        if tier == Tier::Inline && self.jobs.iter().map(|job| job.records.len()).sum::<usize>() > INLINE_BYTES {
            return Err(Deferral::MoveTo(Tier::Light));
        }

        while let Some(job) = self.jobs.get(self.results.len()) {
            let result = self.attempt(job, tier, registry)?;
            self.results.push(result);
        }
        Ok(Input::RecordsChecked(self.ticket, std::mem::take(&mut self.results)))
    }

    /// Returns whether any batch is for a topic with schema validation.
    #[must_use]
    pub fn needs_registry(&self) -> bool {
        self.jobs.iter().any(|job| matches!(job.rules, CheckRules::Topic(_, Some(_))))
    }

    /// Records the result of a [`Deferral::CatchUp`].
    pub fn on_caught_up(&mut self, result: Result<(), String>) {
        self.caught_up = Some(result);
    }

    /// Checks one batch within the limits of `tier`.
    fn attempt(&self, job: &CheckJob, tier: Tier, registry: Option<&Replica>) -> Result<Checked, Deferral> {
        let CheckRules::Topic(rules, schema_rules) = &job.rules else {
            return Ok(check_copies(&job.records).map(CheckedRecords::Copied));
        };

        let mut max_decompressed_bytes = rules.max_decompressed_bytes;
        if let Some(rules) = schema_rules {
            if tier != Tier::Schemas && rules.needs_schemas() {
                return Err(Deferral::MoveTo(Tier::Schemas));
            }
            max_decompressed_bytes = max_decompressed_bytes.min(SCHEMA_DECOMPRESSED_BYTES);
        }

        let limit = tier.limit().filter(|(limit_bytes, _)| *limit_bytes < max_decompressed_bytes);
        let max_decompressed_bytes = limit.map_or(max_decompressed_bytes, |(limit_bytes, _)| limit_bytes);
        let result = check(&job.records, &ValidationRules { max_decompressed_bytes, ..*rules });
        match (result, limit, schema_rules) {
            (Err(error), Some((_, next)), _) if error.code == ErrorCode::MessageTooLarge => Err(Deferral::MoveTo(next)),
            (Ok(batch), _, Some(rules)) => {
                Ok(self.check_schemas(&batch, rules, registry)?.map(|()| CheckedRecords::Produced(batch)))
            }
            (result, _, _) => Ok(result.map(CheckedRecords::Produced)),
        }
    }

    fn check_schemas(
        &self,
        batch: &CheckedBatch,
        rules: &SchemaRules,
        registry: Option<&Replica>,
    ) -> Result<Result<(), ValidationError>, Deferral> {
        let Some(registry) = registry else {
            return Ok(Err(unavailable("the schema registry is not running")));
        };

        let view = BatchView::parse(&batch.bytes).expect("a checked batch is well-formed");
        let body = match view.decompressed(SCHEMA_DECOMPRESSED_BYTES) {
            Ok(body) => body,
            Err(error) => return Ok(Err(too_large(&error))),
        };

        // The batch has passed its other checks, so every record parses.
        let records = RecordIter::new(view.header(), &body).map_while(Result::ok);
        let Err(rejection) = validate(records, body.len(), rules, registry) else {
            return Ok(Ok(()));
        };

        match &self.caught_up {
            None if rejection.has_unknown_schema => Err(Deferral::CatchUp),
            Some(Err(reason)) if rejection.has_unknown_schema => Ok(Err(unavailable(reason))),
            Some(Ok(())) if rejection.has_unknown_schema && registry.is_loading() => {
                Ok(Err(unavailable("the schema registry is reloading its topic")))
            }
            None | Some(_) => {
                registry.count_rejected_batch();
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
