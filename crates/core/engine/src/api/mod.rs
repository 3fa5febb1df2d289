//! One descriptor for each supported Kafka API.
//!
//! A descriptor has three parts. A row in [`table`] gives the API's listeners and its route. An [`Api`] implementation
//! in [`descriptors`] defines a request's cost, how it is split, and its error response. An [`Authorize`]
//! implementation in [`permissions`] declares the permissions that it needs. The table generates one enum per route,
//! and the route's handler matches on that enum exhaustively. A row without both implementations or without a handler
//! therefore fails to compile.

pub mod authorization;
mod descriptors;
mod inter_node;
mod lists;
mod parts;
mod permissions;
mod split;
mod table;

use alloc::boxed::Box;
use core::fmt::Debug;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::{RequestBody, ResponseBody};

pub(crate) use descriptors::{
    FIRST_BATCHED_ADD_PARTITIONS, MAX_DESCRIBED_CONFIGS, MAX_OFFSET_FETCH_BYTES, MAX_PARTITIONS_PER_FETCH,
    MAX_PROTOCOLS, MAX_RECORDS_PER_OPERATION, add_partitions_results, creation_cost, has_invalid_cursor,
    init_producer_id_response, is_invalid_metadata_request, join_error_response, map_replica_moves, offset_entry_bytes,
    single_group_offsets, sync_error_response, to_batched_group, too_many_configs, too_many_partitions,
    txn_offset_commit_error,
};
pub use inter_node::{is_inter_broker_request, is_inter_node_denial, is_node_request};
pub(crate) use lists::push_unique;
pub(crate) use permissions::{Amendment, Check, topology_topics};
pub use permissions::{AuthorizeReport, ReportReader, Requirement};
pub use split::{ENTRIES_PER_STEP, RequestParts, Split, exceeds_step, split_request};
pub use table::{ListenerType, byte_quota, consumed_bytes};

pub(crate) use crate::primitives::api_error::{ApiError, truncate_message};
pub(crate) use table::{
    ControllerBody, GroupBody, MetadataBody, QuorumBody, ReplicaBody, Route, ShareStateBody, TransactionBody,
};

use parts::{Plan, SplitOptions};
use permissions::Authorize;

/// Pairs a request type with its response type. Implemented by the [`table`].
pub(crate) trait Request: Clone + Debug + Default + Send + Into<RequestBody> + 'static {
    type Response: Debug + Send + Into<ResponseBody> + 'static;

    /// Returns `None` if `body` is a response of another API.
    fn downcast_response(body: ResponseBody) -> Option<Self::Response>;

    /// Like [`Self::downcast_response`], by reference.
    fn response_mut(body: &mut ResponseBody) -> Option<&mut Self::Response>;
}

/// The properties of an API that do not depend on the node's state.
pub(crate) trait Api: Authorize {
    /// How the work for one request is bounded. One engine step blocks all other requests.
    const SIZE: Size<Self>;

    /// The highest cost that is served in a single step, in entries.
    const STEP_LIMIT: usize = match Self::SIZE {
        Size::Atomic { .. } => MAX_RECORDS_PER_OPERATION,
        Size::Small | Size::Splittable { .. } => ENTRIES_PER_STEP,
    };

    /// Builds the response that fails the whole request with `error`. It must be encodable at `version`.
    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response;

    /// Removes repeated or excess entries that would make a request needlessly expensive or its response huge.
    fn normalize(&mut self) {}

    /// Returns the byte rate quota that applies to the request, if any.
    fn byte_quota(&mut self) -> Option<ByteQuota<'_>> {
        None
    }

    /// Returns the bytes to charge for a response. An API with [`ByteQuota::Consumer`] must implement this.
    fn consumed_bytes(_response: &Self::Response) -> Option<usize> {
        None
    }
}

/// The byte rate quota that applies to a request (KIP-13).
#[derive(Debug)]
pub enum ByteQuota<'a> {
    /// The size of the request counts against `producer_byte_rate`.
    Producer,
    /// The [records in the response](consumed_bytes) count against `consumer_byte_rate`.
    Consumer {
        /// The request's limit on the size of its response, which the quota may lower.
        max_bytes: &'a mut i32,
    },
}

/// How the work for a request is bounded.
///
/// The *cost* of a request is a number of entries. An entry is an item that the request lists, such as a topic,
/// partition, group or config. Expensive items count as several entries.
pub(crate) enum Size<A> {
    /// The request is always served in one step. Use this if the request has no lists, if its handler limits their
    /// length, or if only other nodes send it.
    Small,
    /// The request must take effect as a whole. Above the step limit, it is rejected with POLICY_VIOLATION.
    Atomic { cost: fn(&A) -> usize },
    /// Above the step limit, the request is served in parts.
    Splittable { cost: fn(&A) -> usize, split: fn(A, SplitOptions) -> Plan },
}

/// The object-safe form of [`Api`], for code that holds a [`RequestBody`].
trait Descriptor {
    fn cost(&self) -> usize;
    fn step_limit(&self) -> usize;
    fn error_body(&self, version: i16, error: &ApiError) -> ResponseBody;
    fn normalize(&mut self);
    fn authorize(&mut self, check: &mut Check<'_>) -> Result<Option<Amendment>, Box<ResponseBody>>;
    /// Decides how to serve a request that exceeds the step limit. May leave the request empty.
    fn plan(&mut self, options: SplitOptions) -> Plan;
}

impl<A: Api> Descriptor for A {
    fn cost(&self) -> usize {
        match A::SIZE {
            Size::Small => 0,
            Size::Atomic { cost } | Size::Splittable { cost, .. } => cost(self),
        }
    }

    fn step_limit(&self) -> usize {
        A::STEP_LIMIT
    }

    fn error_body(&self, version: i16, error: &ApiError) -> ResponseBody {
        self.error_response(version, error).into()
    }

    fn normalize(&mut self) {
        Api::normalize(self);
    }

    fn authorize(&mut self, check: &mut Check<'_>) -> Result<Option<Amendment>, Box<ResponseBody>> {
        permissions::authorize(self, check)
    }

    fn plan(&mut self, options: SplitOptions) -> Plan {
        match A::SIZE {
            Size::Small | Size::Atomic { .. } => Plan::reject(self, options, &descriptors::too_many_changes()),
            Size::Splittable { split, .. } => split(core::mem::take(self), options),
        }
    }
}

/// Builds the response that fails a whole request with `error`. Returns `None` if the API is not supported.
pub(crate) fn error_response(body: &RequestBody, version: i16, error: &ApiError) -> Option<ResponseBody> {
    Some(table::descriptor(body)?.error_body(version, error))
}

/// Builds the response with which a driver fails a whole request. Returns `None` if the API is not supported.
#[must_use]
pub fn failure(body: &RequestBody, version: i16, code: ErrorCode) -> Option<ResponseBody> {
    error_response(body, version, &code.into())
}

/// Like [`failure`], with a message for the versions that can carry one.
#[must_use]
pub fn explained_failure(body: &RequestBody, version: i16, code: ErrorCode, message: &str) -> Option<ResponseBody> {
    error_response(body, version, &ApiError::new(code, message))
}

/// Checks a request's permissions, and removes its denied entries. If nothing may be served, returns `Err` with the
/// response to send.
///
/// # Panics
///
/// Panics if the API has no route.
pub(crate) fn authorize(body: &mut RequestBody, check: &mut Check<'_>) -> Result<Option<Amendment>, Box<ResponseBody>> {
    table::descriptor_mut(body).expect("an API with a route has a descriptor").authorize(check)
}

/// Returns the cost of a request, in entries.
#[cfg(test)]
pub(crate) fn entries(body: &RequestBody) -> usize {
    table::descriptor(body).map_or(0, Descriptor::cost)
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use ottla_protocol::frame::encode_response;

    use super::*;

    #[test]
    fn every_error_response_is_encodable_at_every_version() {
        let error = ApiError::new(ErrorCode::ClusterAuthorizationFailed, "Denied.");
        for body in table::default_requests() {
            let api = body.api_key();
            for version in api.stable_versions() {
                let response = error_response(&body, version, &error).unwrap();
                assert_eq!(response.api_key(), api);
                let encoded = encode_response(1, version, &response).map(|_| ());
                assert_eq!(encoded.map_err(|error| format!("{api:?} v{version}: {error}")), Ok(()));
            }
        }
    }
}
