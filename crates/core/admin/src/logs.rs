//! Admin calls that operate on partition logs. They are sent to the partition leaders.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use ottla_client_core::requests::{self, flatten, nest};
use ottla_client_core::{IsolationLevel, TopicPartition};
use ottla_extension::forecast::Forecast;
use ottla_extension::forecast_request::{ForecastRequest, MAX_POSITIONS, Position};
use ottla_protocol::fetch::OffsetSpec;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::{DeleteRecordsRequest, ListOffsetsRequest};

use crate::admin::Admin;
use crate::error::Error;
use crate::operation::{ITEMS_PER_REQUEST, Operation, Results};

impl Admin {
    /// Looks up an offset in each partition. The result for a timestamp is `None` if all records are older.
    pub async fn list_offsets(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, OffsetSpec)>,
        isolation_level: IsolationLevel,
    ) -> Results<TopicPartition, Option<Offset>> {
        let records = self.look_up_records(partitions, isolation_level).await;

        let mut offsets = Results::new();
        for (partition, record) in records {
            offsets.insert(partition, record.map(|record| record.map(|(offset, _)| offset)));
        }
        offsets
    }

    /// Like [`Self::list_offsets`], with the timestamp of each record. That is -1 unless the record is looked up by
    /// [`OffsetSpec::Timestamp`] or [`OffsetSpec::MaxTimestamp`].
    pub async fn look_up_records(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, OffsetSpec)>,
        isolation_level: IsolationLevel,
    ) -> Results<TopicPartition, Option<(Offset, Timestamp)>> {
        self.operation("listing offsets").look_up_records(Vec::from_iter(partitions), isolation_level).await
    }

    /// Returns when retention will delete the record at an offset in each partition, and the size of the records before
    /// it. An offset below the log start offset stands for the oldest record.
    ///
    /// The result is `None` if the leader does not tell, which Apache Kafka never does.
    pub async fn forecast_retention(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, Option<Forecast>> {
        self.operation("forecasting retention").forecast_retention(Vec::from_iter(partitions)).await
    }

    /// Deletes the records before an offset in each partition (KIP-107), and returns the new log start offsets.
    ///
    /// A partition fails with OFFSET_OUT_OF_RANGE if the offset is beyond its high watermark, and with POLICY_VIOLATION
    /// if its `cleanup.policy` does not include `delete`.
    pub async fn delete_records(
        &self,
        partitions: impl IntoIterator<Item = (TopicPartition, Offset)>,
    ) -> Results<TopicPartition, Offset> {
        self.operation("deleting records").delete_records(Vec::from_iter(partitions)).await
    }
}

impl<'a> Operation<'a> {
    fn look_up_records(
        self,
        partitions: Vec<(TopicPartition, OffsetSpec)>,
        isolation_level: IsolationLevel,
    ) -> BoxFuture<'a, Results<TopicPartition, Option<(Offset, Timestamp)>>> {
        Box::pin(async move {
            let specs = &BTreeMap::from_iter(partitions);
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let epoch = |partition| self.admin.known.as_ref()?.partition(partition)?.leader_epoch;
                let entries = partitions.iter().map(|partition| (partition, epoch(partition), specs[partition]));
                let request = requests::list_offsets(entries, isolation_level);
                let request = ListOffsetsRequest { timeout_ms: self.timeout_ms(), ..request };
                let listed = requests::listed_records(self.call(target, request).await?);
                Ok(listed.into_iter().map(|(partition, record)| (partition, record.map_err(Error::from))).collect())
            };
            self.on_leaders(Vec::from_iter(specs.keys().cloned()), ITEMS_PER_REQUEST, |it| it, send).await
        })
    }

    fn forecast_retention(
        self,
        partitions: Vec<(TopicPartition, Offset)>,
    ) -> BoxFuture<'a, Results<TopicPartition, Option<Forecast>>> {
        Box::pin(async move {
            let offsets = &BTreeMap::from_iter(partitions);
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let request = requests::forecast(partitions.iter().map(|partition| {
                    let positions = vec![Position { offset: offsets[partition], group: "" }];
                    (partition, ForecastRequest { counts_bytes: true, positions })
                }));

                let mut results = Results::new();
                for (partition, forecasts) in requests::forecasts(self.call(target, request).await?) {
                    results.insert(partition, forecasts.map(|all| all.first().copied()).map_err(Error::from));
                }
                Ok(results)
            };
            self.on_leaders(Vec::from_iter(offsets.keys().cloned()), MAX_POSITIONS, |it| it, send).await
        })
    }

    fn delete_records(
        self,
        partitions: Vec<(TopicPartition, Offset)>,
    ) -> BoxFuture<'a, Results<TopicPartition, Offset>> {
        Box::pin(async move {
            let offsets = &BTreeMap::from_iter(partitions);
            let send = |target, partitions: Vec<TopicPartition>| async move {
                let partition = |partition: &TopicPartition| DeleteRecordsPartition {
                    partition_index: partition.partition.get(),
                    offset: offsets[partition].get(),
                    ..Default::default()
                };

                let topic = |name, partitions| DeleteRecordsTopic { name, partitions, ..Default::default() };
                let topics = nest(&partitions, partition, topic);

                let timeout_ms = self.timeout_ms();
                let response = self.call(target, DeleteRecordsRequest { topics, timeout_ms, ..Default::default() });
                Ok(flatten(response.await?.topics.into_iter().map(|it| (it.name, it.partitions)), |partition| {
                    (
                        partition.partition_index,
                        Error::check(partition.error_code, None).map(|()| Offset::new(partition.low_watermark)),
                    )
                }))
            };
            self.on_leaders(Vec::from_iter(offsets.keys().cloned()), ITEMS_PER_REQUEST, |it| it, send).await
        })
    }
}
