//! The APIs that administer the offsets of share groups (KIP-932).

use ottla_collections::OrdSet;
use ottla_protocol::messages::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup;
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequest,
};

use crate::api::lists::nested;
use crate::api::{Api, ApiError, Size};

/// The most partitions that a request may list. Clients list all partitions of a group at once.
const MAX_PARTITIONS: usize = 100_000;

impl Api for DescribeShareGroupOffsetsRequest {
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| {
            nested(
                request
                    .groups
                    .iter()
                    .map(|group| nested(group.topics.iter().flatten().map(|topic| topic.partitions.len()))),
            )
        },
    };
    const STEP_LIMIT: usize = MAX_PARTITIONS;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        let groups = self.groups.iter().map(|group| DescribeShareGroupOffsetsResponseGroup {
            group_id: group.group_id.clone(),
            error_code: error.code.code(),
            error_message: error.to_message(),
            ..Default::default()
        });
        Self::Response { groups: groups.collect(), ..Default::default() }
    }

    /// Lists all offsets of a group only once.
    fn normalize(&mut self) {
        let mut seen = OrdSet::new();
        self.groups.retain(|group| group.topics.is_some() || seen.insert(group.group_id.clone()));
    }
}

impl Api for AlterShareGroupOffsetsRequest {
    const SIZE: Size<Self> =
        Size::Atomic { cost: |request| nested(request.topics.iter().map(|it| it.partitions.len())) };
    const STEP_LIMIT: usize = MAX_PARTITIONS;

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), error_message: error.to_message(), ..Default::default() }
    }
}

impl Api for DeleteShareGroupOffsetsRequest {
    const SIZE: Size<Self> = Size::Atomic { cost: |request| request.topics.len() };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), error_message: error.to_message(), ..Default::default() }
    }
}
