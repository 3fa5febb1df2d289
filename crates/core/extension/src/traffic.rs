//! What a broker reports about its rates of writes and reads.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The mean rates since the previous sample.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ThroughputSample {
    /// Milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The records that were written.
    pub records_per_second: Option<f64>,
    /// The bytes that were written, after compression and without replication.
    pub bytes_per_second: Option<f64>,
    /// The bytes that consumers have fetched.
    pub fetched_bytes_per_second: Option<f64>,
}
