//! The result of handling a request.

use crate::LogRecord;
use crate::response::Response;

/// What to do about a request.
#[derive(Debug, Clone)]
pub struct Decision {
    /// The records to append atomically, which fit into one batch of 1,000,000 bytes. Empty if nothing changes.
    pub records: Vec<LogRecord>,
    /// The response to send once the records are committed.
    pub response: Response,
}

impl From<Response> for Decision {
    fn from(response: Response) -> Self {
        Self { records: Vec::new(), response }
    }
}
