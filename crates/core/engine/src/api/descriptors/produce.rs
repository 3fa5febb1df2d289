//! Produce.

use ottla_protocol::ErrorCode;
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::{ProduceRequest, ProduceResponse};

use crate::api::lists::{append_topics, by_partition, nested, push_unique};
use crate::api::parts::{Budget, Plan};
use crate::api::{Api, ApiError, ByteQuota, Size};

impl Api for ProduceRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topic_data.iter().map(|topic| topic.partition_data.len())),
        split: |request, _| {
            let parts = by_partition(request, |it| &mut it.topic_data, |topic| &mut topic.partition_data);
            Plan::serve_within(Timeout::default(), parts, |whole, part, continues| {
                append_topics(&mut whole.responses, part.responses, continues, |it| &mut it.partition_responses);
                part.node_endpoints.into_iter().for_each(|endpoint| push_unique(&mut whole.node_endpoints, endpoint));
            })
        },
    };

    fn byte_quota(&mut self) -> Option<ByteQuota<'_>> {
        Some(ByteQuota::Producer)
    }

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let failed = |index| PartitionProduceResponse {
            index,
            error_code: error.code.code(),
            error_message: error.to_message(),
            base_offset: -1,
            ..Default::default()
        };

        let topics = self.topic_data.iter().map(|topic| TopicProduceResponse {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partition_responses: topic.partition_data.iter().map(|data| failed(data.index)).collect(),
            ..Default::default()
        });
        ProduceResponse { responses: topics.collect(), ..Default::default() }
    }
}

/// Ends a split request once a part has timed out, because the client's timeout has expired.
///
/// Serving the remaining parts would also be unsafe: all parts have the same request id, so a late acknowledgement for
/// the timed-out part would be attributed to the next part.
#[derive(Debug, Default)]
struct Timeout {
    has_passed: bool,
}

impl Budget<ProduceRequest> for Timeout {
    fn charge(&mut self, response: &mut ProduceResponse) {
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        self.has_passed |= partitions.any(|partition| partition.error_code == ErrorCode::RequestTimedOut.code());
    }

    fn exhausted(&self) -> Option<ApiError> {
        self.has_passed.then(|| ErrorCode::RequestTimedOut.into())
    }
}
