//! DescribeProducers: lists the active producers of a partition (API key 61; KIP-664).

use alloc::vec::Vec;

use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::messages::describe_producers_response::{self as wire, PartitionResponse, TopicResponse};
use ottla_protocol::messages::{DescribeProducersRequest, DescribeProducersResponse};
use ottla_storage_api::log::ProducerState;

use crate::metadata::{Image, TopicRef, Viewer, locate_for};
use crate::replica::Replicas;

/// Serves the request from memory. A follower responds too, so that an operator can compare the replicas.
pub(crate) fn describe_producers(
    viewer: Viewer<'_>,
    body: DescribeProducersRequest,
    replicas: &Replicas,
    image: &Image,
) -> DescribeProducersResponse {
    let topics = body.topics.into_iter().map(|topic| {
        let partitions = topic.partition_indexes.iter().map(|partition_index| {
            let response = PartitionResponse { partition_index: *partition_index, ..Default::default() };
            let log = locate_for(viewer, image, TopicRef::Name(&topic.name), *partition_index);
            match log.and_then(|log| replicas.get_readable(log, None)) {
                Err(code) => PartitionResponse { error_code: code.code(), ..response },
                Ok(replica) => {
                    let mut active_producers = Vec::new();
                    replica.derived().for_each_producer(|id, state| active_producers.push(describe(id, state)));
                    PartitionResponse { active_producers, ..response }
                }
            }
        });

        let partitions = partitions.collect();
        TopicResponse { name: topic.name, partitions, ..Default::default() }
    });
    DescribeProducersResponse { topics: topics.collect(), ..Default::default() }
}

fn describe(id: ProducerId, state: &ProducerState) -> wire::ProducerState {
    wire::ProducerState {
        producer_id: id.get(),
        producer_epoch: i32::from(state.epoch.get()),
        last_sequence: state.batches.last().map_or(-1, |batch| batch.last_sequence.get()),
        last_timestamp: state.last_timestamp.get(),
        coordinator_epoch: state.coordinator_epoch.unwrap_or(-1),
        current_txn_start_offset: state.current_txn_first_offset.map_or(-1, Offset::get),
        ..Default::default()
    }
}
