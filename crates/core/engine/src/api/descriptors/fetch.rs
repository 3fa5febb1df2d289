//! Fetch.

use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use ottla_protocol::messages::{FetchRequest, FetchResponse};
use ottla_protocol::records::Records;

use crate::api::lists::{append_topics, by_partition, nested, push_unique};
use crate::api::parts::{Budget, Plan, SplitOptions};
use crate::api::{Api, ApiError, ByteQuota, Size};

/// The maximum number of partitions that one step serves. A larger request is split. A follower's session may hold more
/// partitions, added over several requests, but each request still visits at most this many.
pub(crate) const MAX_PARTITIONS_PER_FETCH: usize = 10_000;

/// Caps the `max_wait_ms` of a split request. The server serves only a limited number of split requests at a time, so a
/// long wait would delay other split requests.
const MAX_WAIT_MS: i32 = 100;

/// The first version with sessions and a top-level error code (KIP-227).
const FIRST_VERSION_WITH_SESSIONS: i16 = 7;
/// The first version that identifies topics by id (KIP-516).
const FIRST_VERSION_WITH_IDS: i16 = 13;

impl Api for FetchRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| {
            nested(request.topics.iter().map(|topic| topic.partitions.len()))
                + nested(request.forgotten_topics_data.iter().map(|topic| topic.partitions.len()))
        },
        split,
    };

    /// Higher than the default limit, because a request that is split cannot create a fetch session.
    const STEP_LIMIT: usize = MAX_PARTITIONS_PER_FETCH;

    fn byte_quota(&mut self) -> Option<ByteQuota<'_>> {
        Some(ByteQuota::Consumer { max_bytes: &mut self.max_bytes })
    }

    fn consumed_bytes(response: &FetchResponse) -> Option<usize> {
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        Some(partitions.filter_map(|data| data.records.as_ref()).map(Records::size_bytes).sum())
    }

    fn error_response(&self, version: i16, error: &ApiError) -> Self::Response {
        let error_code = error.code.code();

        // As in Kafka, return only a top-level error if it is a session error or if this version uses topic ids.
        // Otherwise, set the error on each requested partition.
        let is_session_error =
            error.code == ErrorCode::FetchSessionIdNotFound && version >= FIRST_VERSION_WITH_SESSIONS;
        if is_session_error || version >= FIRST_VERSION_WITH_IDS {
            return FetchResponse { error_code, ..Default::default() };
        }

        // librdkafka cannot parse a response with null records.
        let failed =
            PartitionData { error_code, high_watermark: -1, records: Some(Records::EMPTY), ..Default::default() };
        let failed = |partition_index| PartitionData { partition_index, ..failed.clone() };
        let topics = self.topics.iter().map(|topic| FetchableTopicResponse {
            topic: topic.topic.clone(),
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(|it| failed(it.partition)).collect(),
            ..Default::default()
        });

        let error_code = if version >= FIRST_VERSION_WITH_SESSIONS { error_code } else { 0 };
        FetchResponse { error_code, responses: topics.collect(), ..Default::default() }
    }
}

/// Splits a request into parts. The parts use no fetch session, because creating a session cannot span several steps.
fn split(mut request: FetchRequest, options: SplitOptions) -> Plan {
    if request.session_epoch > 0 {
        // The error makes the client fall back from an incremental fetch to a full fetch, which can be split.
        return Plan::reject(&request, options, &ErrorCode::FetchSessionIdNotFound.into());
    }

    let budget = Remaining {
        // A Fetch returns its first batch even if `max_bytes` is 0. Start with at least 1, because a budget of 0 counts
        // as used up, and `charge` would drop that batch.
        bytes: u64::try_from(request.max_bytes).unwrap_or(0).max(1),
        wait_ms: request.max_wait_ms.min(MAX_WAIT_MS),
    };

    request.forgotten_topics_data = Vec::new();
    request.session_epoch = -1;

    let mut parts = by_partition(request, |it| &mut it.topics, |topic| &mut topic.partitions);
    // Only the first part closes the session that the request replaces.
    parts.iter_mut().skip(1).for_each(|part| part.body.session_id = 0);

    Plan::serve_within(budget, parts, |whole, part, continues| {
        append_topics(&mut whole.responses, part.responses, continues, |topic| &mut topic.partitions);
        part.node_endpoints.into_iter().for_each(|endpoint| push_unique(&mut whole.node_endpoints, endpoint));
    })
}

#[derive(Debug)]
struct Remaining {
    bytes: u64,
    wait_ms: i32,
}

impl Budget<FetchRequest> for Remaining {
    fn prepare(&mut self, part: &mut FetchRequest, version: i16, is_last: bool) -> i16 {
        part.max_bytes = i32::try_from(self.bytes).unwrap_or(i32::MAX);
        // Only the last part waits, and only if the earlier parts returned neither records nor errors.
        part.max_wait_ms = if is_last { self.wait_ms } else { 0 };
        version
    }

    fn charge(&mut self, response: &mut FetchResponse) {
        let is_used_up = self.bytes == 0;
        for data in response.responses.iter_mut().flat_map(|topic| &mut topic.partitions) {
            if is_used_up && data.records.is_some() {
                // Drop the records. Each part returns its first batch even if that exceeds `max_bytes`, but the request
                // as a whole may exceed the limit only once.
                data.records = Some(Records::EMPTY);
            }

            let size_bytes = data.records.as_ref().map_or(0, |records| records.size_bytes() as u64);
            self.bytes = self.bytes.saturating_sub(size_bytes);

            if size_bytes > 0 || data.error_code != 0 {
                self.wait_ms = 0;
            }
        }
    }
}
