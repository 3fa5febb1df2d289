//! The applications of the source. None retries a request, because the checks rely only on what has been committed.

use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{Either, select};
use ottla_client_core::{CoordinatorType, Request, Target, VersionedRequest, requests};
use ottla_engine::metadata::{OFFSETS_TOPIC, TRANSACTION_TOPIC};
use ottla_mirror::Environment as _;
use ottla_protocol::ids::{ProducerEpoch, ProducerId, Sequence};
use ottla_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, DeleteRecordsRequest, EndTxnRequest, InitProducerIdRequest, OffsetCommitRequest,
    ProduceRequest,
};
use ottla_protocol::records::{BatchBuilder, NewRecord, ProducerBatch, RecordHeader, Records};

use super::super::transport::Route;
use super::world::{SOURCE, World};

/// The application commits its position in `INPUT` after it has written to `OUTPUT`.
pub(super) const INPUT: &str = "input";
pub(super) const OUTPUT: &str = "output";
pub(super) const COMPACTED: &str = "compacted";
/// It is trimmed, and gets more partitions.
pub(super) const TRIMMED: &str = "trimmed";
pub(super) const TOPICS: [&str; 4] = [INPUT, OUTPUT, COMPACTED, TRIMMED];
pub(super) const GROUP: &str = "application";

const TIMEOUT_MS: i32 = 2_000;
pub(super) const MAX_PARTITIONS: i32 = 3;
const ANY: Route = Route::Client(Target::Any);

impl World {
    /// Returns `None` if there is no response in time.
    pub(super) async fn request<R: Request>(
        &self,
        cluster: usize,
        route: Route,
        version: i16,
        request: R,
    ) -> Option<R::Response> {
        let response = pin!(self.transport.send(cluster, route, None, VersionedRequest::at_most(version, request)));
        match select(response, self.transport.sleep(Duration::from_secs(3))).await {
            Either::Left((response, _)) => R::response(response?),
            Either::Right(_) => None,
        }
    }

    pub(super) async fn think(&self, max_ms: u64) {
        self.transport.sleep(Duration::from_millis(self.below(max_ms))).await;
    }

    fn pick_partition(&self) -> (&'static str, i32) {
        let mut random = self.random.borrow_mut();
        let topic = *random.pick(&[COMPACTED, TRIMMED]);
        (topic, if topic == TRIMMED { *random.pick(&[0, 0, 0, 1, MAX_PARTITIONS - 1]) } else { 0 })
    }

    /// Writes two records. Returns the offset after them.
    pub(super) async fn produce(
        &self,
        (topic, index): (&'static str, i32),
        transaction: Option<(&str, ProducerBatch)>,
    ) -> Option<i64> {
        let mut batch = BatchBuilder::new()
            .producer(transaction.map(|(_, producer)| producer))
            .transactional(transaction.is_some());
        for _ in 0..2 {
            let key = self.below(12).to_string();
            let value = format!("{:x}", self.below(u64::MAX));
            let value = if self.below(4) == 0 { None } else { Some(value.as_bytes()) };
            let headers = [RecordHeader { key: b"header", value }];
            batch.push(&NewRecord { timestamp: self.now().wall, key: Some(key.as_bytes()), value, headers: &headers });
        }

        let records = Some(Records::Memory(batch.build()));
        let partition_data = vec![PartitionProduceData { index, records, ..Default::default() }];
        let topic_data = vec![TopicProduceData { name: topic.to_owned(), partition_data, ..Default::default() }];
        let transactional_id = transaction.map(|(id, _)| id.to_owned());
        let request =
            ProduceRequest { transactional_id, acks: -1, timeout_ms: TIMEOUT_MS, topic_data, ..Default::default() };

        let result = self
            .request(SOURCE, Route::Leader(topic, index), 9, request)
            .await?
            .responses
            .pop()?
            .partition_responses
            .pop()?;
        (result.error_code == 0).then_some(result.base_offset + 2)
    }

    /// Runs one transaction with a new producer epoch, which also aborts an unfinished one.
    async fn transact(&self, id: &str) -> Option<()> {
        let coordinator = Route::Leader(TRANSACTION_TOPIC, 0);
        self.request(SOURCE, ANY, 3, requests::find_coordinator(CoordinatorType::Transaction, vec![id.into()], 3))
            .await?;
        let init = InitProducerIdRequest {
            transactional_id: Some(id.into()),
            transaction_timeout_ms: 3_000,
            ..Default::default()
        };
        let init = self.request(SOURCE, coordinator, 4, init).await.filter(|response| response.error_code == 0)?;

        let (topic, index) = self.pick_partition();
        let add = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.into(),
            v3_and_below_producer_id: init.producer_id,
            v3_and_below_producer_epoch: init.producer_epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: topic.into(),
                partitions: vec![index],
                ..Default::default()
            }],
            ..Default::default()
        };
        self.request(SOURCE, coordinator, 3, add).await?;

        for sequence in [0, 2] {
            let epoch = ProducerEpoch::new(init.producer_epoch);
            let producer = ProducerBatch {
                id: ProducerId::new(init.producer_id),
                epoch,
                base_sequence: Some(Sequence::new(sequence)),
            };
            self.produce((topic, index), Some((id, producer))).await?;
            self.think(500).await;
        }

        let end = EndTxnRequest {
            transactional_id: id.into(),
            producer_id: init.producer_id,
            producer_epoch: init.producer_epoch,
            committed: self.below(3) > 0,
            ..Default::default()
        };
        self.request(SOURCE, coordinator, 3, end).await.map(drop)
    }

    /// Commits the end of the input, with the end of the output as the commit's metadata.
    async fn process(&self) -> Option<()> {
        let input_end = self.produce((INPUT, 0), None).await?;
        let output_end = self.produce((OUTPUT, 0), None).await?;
        self.request(SOURCE, ANY, 3, requests::find_coordinator(CoordinatorType::Group, vec![GROUP.into()], 3)).await?;

        let partitions = vec![OffsetCommitRequestPartition {
            committed_offset: input_end,
            committed_metadata: Some(output_end.to_string()),
            ..Default::default()
        }];
        let topics = vec![OffsetCommitRequestTopic { name: INPUT.into(), partitions, ..Default::default() }];
        let commit = OffsetCommitRequest { group_id: GROUP.into(), topics, ..Default::default() };
        self.request(SOURCE, Route::Leader(OFFSETS_TOPIC, 0), 8, commit).await.map(drop)
    }

    /// Writes a batch, and may then delete the records up to its middle or its end.
    async fn write(&self) -> Option<()> {
        let (topic, index) = self.pick_partition();
        let end = self.produce((topic, index), None).await?;
        if topic != TRIMMED || self.below(6) > 0 {
            return Some(());
        }

        let offset = (end - self.below(4).cast_signed()).max(0);
        self.trims.borrow_mut().insert((index, offset));

        let partitions = vec![DeleteRecordsPartition { partition_index: index, offset, ..Default::default() }];
        let topics = vec![DeleteRecordsTopic { name: topic.to_owned(), partitions, ..Default::default() }];
        let request = DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS, ..Default::default() };
        self.request(SOURCE, Route::Leader(topic, index), 2, request).await.map(drop)
    }
}

/// One of the source's applications.
#[derive(Debug, Clone, Copy)]
pub(super) enum Application {
    Writer,
    Transactional(&'static str),
    Processor,
}

impl Application {
    pub(super) const ALL: [Self; 4] =
        [Self::Writer, Self::Transactional("first"), Self::Transactional("second"), Self::Processor];

    /// Runs until its task is killed.
    pub(super) async fn run(self, world: Rc<World>) {
        loop {
            match self {
                Self::Writer => world.write().await,
                Self::Transactional(id) => world.transact(id).await,
                Self::Processor => world.process().await,
            };
            world.think(400).await;
        }
    }
}
