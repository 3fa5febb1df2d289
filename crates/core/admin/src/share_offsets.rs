//! Reads, sets and deletes the start offsets of share groups (KIP-932).

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use ottla_client_core::CoordinatorType;
use ottla_client_core::TopicPartition;
use ottla_client_core::requests::{self, ShareOffsets, flatten, nest};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_protocol::messages::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use ottla_protocol::messages::{AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest};

use crate::admin::Admin;
use crate::error::Error;
use crate::operation::{Operation, Results, complete};

impl Admin {
    /// Returns the start offsets and the lag of each share group. A group that does not exist has none. A partition
    /// has an error of its own if the coordinator cannot reach the partition's leader.
    pub async fn list_share_group_offsets(
        &self,
        group_ids: impl IntoIterator<Item = String>,
    ) -> Results<String, ShareOffsets> {
        self.operation("fetching the offsets of share groups").list_share_group_offsets(Vec::from_iter(group_ids)).await
    }

    /// Sets start offsets of a share group that has no members, and creates the group if it does not exist. The group
    /// forgets its acknowledgements and delivery counts in these partitions. The partitions fail with NON_EMPTY_GROUP
    /// if the group has members.
    pub async fn alter_share_group_offsets(
        &self,
        group_id: &str,
        offsets: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, ()> {
        self.operation("setting start offsets").alter_share_group_offsets(group_id, Vec::from_iter(offsets)).await
    }

    /// Deletes the state of a share group in these topics, so that `share.auto.offset.reset` applies to them again. The
    /// topics fail with NON_EMPTY_GROUP if the group has members.
    pub async fn delete_share_group_offsets(
        &self,
        group_id: &str,
        topics: impl IntoIterator<Item = String>,
    ) -> Results<String, ()> {
        self.operation("deleting start offsets").delete_share_group_offsets(group_id, Vec::from_iter(topics)).await
    }
}

impl<'a> Operation<'a> {
    fn list_share_group_offsets(self, group_ids: Vec<String>) -> BoxFuture<'a, Results<String, ShareOffsets>> {
        Box::pin(async move {
            let send = |target, ids| async move {
                let groups = requests::share_offsets(self.call(target, requests::describe_share_offsets(ids)).await?);
                Ok(groups.into_iter().map(|(id, offsets)| (id, offsets.map_err(Error::from))).collect())
            };

            // One group per request bounds the size of a response.
            self.on_coordinators(CoordinatorType::Group, group_ids, 1, send).await
        })
    }

    fn alter_share_group_offsets(
        self,
        group_id: &'a str,
        offsets: Vec<(TopicPartition, Offset)>,
    ) -> BoxFuture<'a, Results<TopicPartition, ()>> {
        Box::pin(async move {
            let offsets = BTreeMap::from_iter(offsets);
            let partitions: Vec<_> = offsets.keys().cloned().collect();

            let partition = |partition: &TopicPartition| AlterShareGroupOffsetsRequestPartition {
                partition_index: partition.partition.get(),
                start_offset: offsets[partition].get(),
                ..Default::default()
            };

            let topic = |topic_name, partitions| AlterShareGroupOffsetsRequestTopic {
                topic_name,
                partitions,
                ..Default::default()
            };

            let topics = nest(&partitions, partition, topic);
            let request = &AlterShareGroupOffsetsRequest { group_id: group_id.into(), topics, ..Default::default() };
            let send = |target| async move {
                let response = self.call(target, request.clone()).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;
                let topics = response.responses.into_iter().map(|it| (it.topic_name, it.partitions));
                Ok(flatten(topics, |it| (it.partition_index, Error::check(it.error_code, it.error_message.as_deref()))))
            };
            complete(partitions, self.on_coordinator(CoordinatorType::Group, group_id, send).await)
        })
    }

    fn delete_share_group_offsets(self, group_id: &'a str, names: Vec<String>) -> BoxFuture<'a, Results<String, ()>> {
        Box::pin(async move {
            let topic = |topic_name| DeleteShareGroupOffsetsRequestTopic { topic_name, ..Default::default() };
            let topics = names.iter().cloned().map(topic).collect();
            let request = &DeleteShareGroupOffsetsRequest { group_id: group_id.into(), topics, ..Default::default() };
            let send = |target| async move {
                let response = self.call(target, request.clone()).await?;
                Error::check(response.error_code, response.error_message.as_deref())?;
                let topics = response.responses.into_iter();
                Ok(topics.map(|it| (it.topic_name, Error::check(it.error_code, it.error_message.as_deref()))).collect())
            };
            complete(names, self.on_coordinator(CoordinatorType::Group, group_id, send).await)
        })
    }
}
