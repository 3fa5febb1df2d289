//! Reads transaction markers.

use ottla_protocol::records::{BatchView, ControlType, TransactionResult};

/// Returns how a batch ends its producer's transaction, or `None` if it is not a marker.
pub(super) fn transaction_result(batch: &BatchView<'_>) -> Option<TransactionResult> {
    if !batch.header().attributes.is_control() {
        return None;
    }
    let record = batch.records()?.next()?.ok()?;
    TransactionResult::of_marker(ControlType::from_key(record.key?)?)
}
