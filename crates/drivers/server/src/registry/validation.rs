//! Validates produced records against the local state, on behalf of the driver.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ottla_protocol::records::{RecordIter, SchemaRules};
use ottla_registry::validation::{Lookup, Rejection, validate};
use ottla_schema::Schema;
use ottla_schema::wire::SchemaKey;
use tokio::time::Instant;

use super::Registry;
use crate::driver::SchemaValidator;

/// How long validation waits for the registry to catch up. It is much shorter than the request timeout, because the
/// wait delays later requests on the producer's connection.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

impl SchemaValidator for Registry {
    fn validate(&self, records: RecordIter<'_>, size_bytes: usize, rules: &SchemaRules) -> Result<(), Rejection> {
        // The batch has passed its other checks, so every record parses.
        validate(records.map_while(Result::ok), size_bytes, rules, self)
    }

    fn catch_up(self: Arc<Self>, done: Box<dyn FnOnce(Result<(), String>) + Send>) {
        self.runtime.clone().spawn(async move {
            done(Self::catch_up(&self, Instant::now() + CATCH_UP_TIMEOUT).await);
        });
    }

    fn is_loading(&self) -> bool {
        self.replica.read_recursive().is_loading()
    }

    fn on_rejected(&self) {
        self.counters.rejected_batches.fetch_add(1, Ordering::Relaxed);
    }
}

impl Lookup for Registry {
    fn is_registered(&self, key: SchemaKey, subject: &str) -> bool {
        let replica = self.replica.read_recursive();
        replica.is_loaded && replica.state.is_registered(key, subject)
    }

    fn schema(&self, key: SchemaKey) -> Option<Result<Arc<Schema>, String>> {
        // Use `read`, which queues behind a follower waiting for the write lock. This call runs on a pool, so it can
        // afford to wait, and it may hold the lock while parsing a schema.
        let replica = self.replica.read();
        replica.is_loaded.then(|| replica.state.schema(key)).flatten()
    }
}
