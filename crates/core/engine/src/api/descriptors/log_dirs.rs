//! The APIs for log directories (KIP-113).

use alloc::string::String;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use ottla_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
};

use crate::api::lists::nested;
use crate::api::parts::{Budget, Continues, Part, Plan};
use crate::api::{Api, ApiError, Size};

impl Api for DescribeLogDirsRequest {
    const SIZE: Size<Self> = Size::Splittable {
        cost: |request| nested(request.topics.iter().flatten().map(|topic| topic.partitions.len())),
        // Describe all partitions in one step, and then remove those that were not requested.
        split: |request, _| {
            let topics = request.topics.into_iter().flatten();
            let requested =
                topics.flat_map(|topic| topic.partitions.into_iter().map(move |index| (topic.topic.clone(), index)));
            let body = Self { topics: None, unknown_tagged_fields: request.unknown_tagged_fields };
            let all = Part { body, continues: Continues::Nothing };
            let budget = Requested(requested.collect());
            Plan::serve_within(budget, Vec::from([all]), |whole, part, _| whole.results.extend(part.results))
        },
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        Self::Response { error_code: error.code.code(), ..Default::default() }
    }
}

/// The partitions that the response may include.
#[derive(Debug)]
struct Requested(OrdSet<(String, i32)>);

impl Budget<DescribeLogDirsRequest> for Requested {
    fn charge(&mut self, response: &mut DescribeLogDirsResponse) {
        for result in &mut response.results {
            for topic in &mut result.topics {
                let mut key = (core::mem::take(&mut topic.name), 0);
                topic.partitions.retain(|partition| {
                    key.1 = partition.partition_index;
                    self.0.contains(&key)
                });
                topic.name = key.0;
            }

            result.topics.retain(|topic| !topic.partitions.is_empty());
        }
    }
}

impl Api for AlterReplicaLogDirsRequest {
    /// Tools send this request along with a partition reassignment, so it has the same size limit as a reassignment.
    const SIZE: Size<Self> = Size::Atomic {
        cost: |request| nested(request.dirs.iter().map(|dir| nested(dir.topics.iter().map(|it| it.partitions.len())))),
    };

    fn error_response(&self, _version: i16, error: &ApiError) -> Self::Response {
        map_replica_moves(self, |_, _, _| Err(error.code))
    }
}

/// Calls `result` with each path, topic and partition, and groups the results by topic.
pub(crate) fn map_replica_moves(
    request: &AlterReplicaLogDirsRequest,
    mut result: impl FnMut(&str, &str, i32) -> Result<(), ErrorCode>,
) -> AlterReplicaLogDirsResponse {
    // If a partition is listed twice, the last directory counts, as in Kafka.
    let mut targets: OrdMap<&str, OrdMap<i32, &str>> = OrdMap::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            let paths = topic.partitions.iter().map(|partition| (*partition, dir.path.as_str()));
            targets.entry(&topic.name).or_default().extend(paths);
        }
    }

    let mut results = Vec::new();
    for (topic, paths) in targets {
        let partitions = paths.into_iter().map(|(partition_index, path)| AlterReplicaLogDirPartitionResult {
            partition_index,
            error_code: result(path, topic, partition_index).err().unwrap_or(ErrorCode::None).code(),
            ..Default::default()
        });
        let partitions = partitions.collect();
        results.push(AlterReplicaLogDirTopicResult { topic_name: topic.into(), partitions, ..Default::default() });
    }

    AlterReplicaLogDirsResponse { results, ..Default::default() }
}
