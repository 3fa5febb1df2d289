//! ShareFetch and ShareAcknowledge.

use ottla_protocol::messages::{ShareAcknowledgeRequest, ShareFetchRequest, ShareFetchResponse};
use ottla_protocol::records::Records;

use crate::api::{Api, ApiError, ByteQuota, Size};

/// An acknowledgement batch is cheaper than a partition, and one of its types is cheaper still.
const BATCHES_PER_ENTRY: usize = 10;
const TYPES_PER_ENTRY: usize = 100;

/// Computes the cost of the `topics` of either request.
macro_rules! cost {
    ($topics:expr) => {{
        let partitions = || $topics.iter().flat_map(|topic| &topic.partitions);
        let batches = || partitions().flat_map(|partition| &partition.acknowledgement_batches);
        let types: usize = batches().map(|batch| batch.acknowledge_types.len()).sum();
        $topics.len().max(partitions().count()) + batches().count() / BATCHES_PER_ENTRY + types / TYPES_PER_ENTRY
    }};
}

/// A request advances its session's epoch, so it cannot be split.
impl Api for ShareFetchRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            cost!(request.topics)
                + request.forgotten_topics_data.iter().map(|it| it.partitions.len().max(1)).sum::<usize>()
        },
    };

    fn byte_quota(&mut self) -> Option<ByteQuota<'_>> {
        Some(ByteQuota::Consumer { max_bytes: &mut self.max_bytes })
    }

    fn consumed_bytes(response: &ShareFetchResponse) -> Option<usize> {
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        Some(partitions.filter_map(|data| data.records.as_ref()).map(Records::size_bytes).sum())
    }

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), error_message: error.to_message(), ..Default::default() }
    }
}

impl Api for ShareAcknowledgeRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| cost!(request.topics) };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), error_message: error.to_message(), ..Default::default() }
    }
}
