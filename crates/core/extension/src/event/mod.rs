//! The events that nodes store and exchange (ADR 0035). `ottla-timeline` keeps and explains them.

mod id;
pub mod names;
mod record;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::id::{Id, Name, Part};
pub use self::record::{Category, DROPPED, Level, OMITTED, Record, RecordKey, Requester, Trigger};

/// Selects incidents. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Query {
    /// Only the incidents that ended at or after this time.
    pub since_ms: Option<i64>,
    /// Only the incidents that started at or before this time.
    pub until_ms: Option<i64>,
    /// Only the incidents that involve this entity: `topic:orders`, `part:orders/0`, `group:billing` or `broker:2`.
    pub about: Option<Id>,
}
