//! The APIs of the share coordinator, which only brokers send (KIP-932).

use ottla_protocol::messages as m;

use crate::api::lists::nested;
use crate::api::{Api, ApiError, Size};

macro_rules! share_state_apis {
    ($($request:ident -> $module:ident::$topic:ident,)*) => {
        $(impl Api for m::$request {
            const SIZE: Size<Self> =
                Size::Atomic { cost: |request| nested(request.topics.iter().map(|topic| topic.partitions.len())) };

            /// Apache Kafka sends all of a group's queued operations in one request.
            const STEP_LIMIT: usize = 200_000;

            fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
                let failed = |partition| m::$module::PartitionResult {
                    partition,
                    error_code: error.code.code(),
                    error_message: error.to_message(),
                    ..Default::default()
                };
                let results = self.topics.iter().map(|topic| m::$module::$topic {
                    topic_id: topic.topic_id,
                    partitions: topic.partitions.iter().map(|it| failed(it.partition)).collect(),
                    ..Default::default()
                });
                Self::Response { results: results.collect(), ..Default::default() }
            }
        })*
    };
}

share_state_apis! {
    InitializeShareGroupStateRequest -> initialize_share_group_state_response::InitializeStateResult,
    ReadShareGroupStateRequest -> read_share_group_state_response::ReadStateResult,
    WriteShareGroupStateRequest -> write_share_group_state_response::WriteStateResult,
    DeleteShareGroupStateRequest -> delete_share_group_state_response::DeleteStateResult,
    ReadShareGroupStateSummaryRequest -> read_share_group_state_summary_response::ReadStateSummaryResult,
}
