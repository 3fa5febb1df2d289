//! The [`Api`](super::Api) implementation of each supported API, grouped by subject.

/// Declares small APIs whose response has a top-level error code, and optionally an error message.
macro_rules! small_apis {
    ($($request:ident $(with $message:ident)?,)*) => {
        $(impl $crate::api::Api for ottla_protocol::messages::$request {
            const SIZE: $crate::api::Size<Self> = $crate::api::Size::Small;

            fn error_response(&self, _version: i16, error: &$crate::api::ApiError) -> Self::Response {
                Self::Response { error_code: error.code.code(), $($message: error.to_message(),)? ..Default::default() }
            }
        })*
    };
}

mod cluster;
mod configs;
mod fetch;
mod groups;
mod log_dirs;
mod metadata;
mod offsets;
mod partitions;
mod produce;
mod security;
mod share_fetch;
mod share_offsets;
mod share_state;
mod topics;
mod transactions;

use alloc::format;

use ottla_protocol::ErrorCode;

use super::ApiError;

pub(crate) use configs::{MAX_DESCRIBED_CONFIGS, too_many_configs};
pub(crate) use fetch::MAX_PARTITIONS_PER_FETCH;
pub(crate) use groups::{MAX_PROTOCOLS, join_error_response, sync_error_response};
pub(crate) use log_dirs::map_replica_moves;
pub(crate) use metadata::{has_invalid_cursor, is_invalid_metadata_request};
pub(crate) use offsets::{MAX_OFFSET_FETCH_BYTES, offset_entry_bytes, single_group_offsets, to_batched_group};
pub(crate) use topics::creation_cost;
pub(crate) use transactions::{
    FIRST_BATCHED_ADD_PARTITIONS, add_partitions_results, init_producer_id_response, txn_offset_commit_error,
};

/// The maximum number of records in one controller operation, as in Kafka. It is also the default step limit of an
/// atomic request.
pub(crate) const MAX_RECORDS_PER_OPERATION: usize = 10_000;

/// Returns Kafka's error for a request whose new partitions exceed [`MAX_RECORDS_PER_OPERATION`].
pub(crate) fn too_many_partitions() -> ApiError {
    ApiError::new(ErrorCode::PolicyViolation, "Excessively large number of partitions per request.")
}

/// Returns the error for an atomic request that exceeds its step limit.
pub(super) fn too_many_changes() -> ApiError {
    let message = format!("Too many changes in one request: at most {MAX_RECORDS_PER_OPERATION}.");
    ApiError::new(ErrorCode::PolicyViolation, message)
}
