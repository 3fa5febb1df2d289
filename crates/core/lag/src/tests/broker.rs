//! A cluster of one broker, with the group `billing` that consumes the two partitions of `orders`.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use ottla_client_core::{GroupType, MemberDescription};
use ottla_extension::activity::Fetching;
use ottla_extension::forecast::{Deletion, Forecast, TimeLimit, WaitsFor};
use ottla_extension::forecast_request::{ForecastRequest, MAX_POSITIONS};
use ottla_extension::problem::NodeProblem;
use ottla_extension::rebalance::Restarts;
use ottla_extension::report::{ProblemsRequest, Report as _, SharePartitionsRequest};
use ottla_extension::share::SharePartitionReport;
use ottla_extension::tags::{BRIEF_RESPONSE_TAG, FORECASTS_TAG, RESTARTS_TAG, UNMONITORED_GROUPS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Timestamp, TopicId};
use ottla_protocol::messages::*;
use ottla_protocol::records::{BatchBuilder, NewRecord};

use crate::*;

pub(super) const BROKER: NodeId = NodeId::new(1);
const INTERVAL_US: u64 = 10_000_000;
/// The wall clock. The timestamp of each record is its offset.
const NOW: Timestamp = Timestamp::new(1_000);

pub(super) struct Broker {
    pub(super) group_ids: Vec<String>,
    /// The tagged field of the ListGroups response.
    pub(super) unmonitored: Option<Vec<u8>>,
    pub(super) group_type: GroupType,
    pub(super) member_id: &'static str,
    /// The committed offsets, in partition order.
    pub(super) committed: Vec<i64>,
    /// Whether the coordinator reports that the group consumes `refunds`.
    pub(super) has_uncommitted_topic: bool,
    /// The lag that the coordinator of a share group reports, or its error, in partition order.
    pub(super) share_lags: [Result<i64, ErrorCode>; 2],
    /// The report on partition 0 of a share group. Partition 1 is not loaded. With `None`, the broker sends no report.
    pub(super) delivery: Option<Delivery>,
    /// The log start offset, the last stable offset and the high watermark of each partition.
    pub(super) logs: [Result<[i64; 3], ErrorCode>; 2],
    /// The offsets that hold markers. They are the same in both partitions.
    pub(super) markers: Range<i64>,
    /// The id and the first offset of each producer's open transaction.
    pub(super) producers: Vec<(i64, i64)>,
    /// The partitions in the open transaction `checkout` of producer 3.
    pub(super) transaction: Vec<i32>,
    pub(super) fetching: Fetching,
    /// With `Some`, OffsetFetch gets a brief response with at most this many groups, which can report restarts.
    pub(super) brief_groups: Option<usize>,
    /// The span of the restarts in `orders`.
    pub(super) restarts_span_ms: Option<i64>,
    pub(super) problems: Vec<NodeProblem>,
    pub(super) topic_id: TopicId,
    /// Requests of this API get no response.
    pub(super) failing: Option<ApiKey>,
    /// Whether the broker predates KIP-709 and KIP-848.
    pub(super) is_old: bool,
}

pub(super) struct Harness {
    pub(super) broker: Broker,
    pub(super) collector: Collector,
    /// The APIs of the last collection's requests.
    pub(super) sent: Vec<ApiKey>,
    /// How long each request takes.
    pub(super) latency_us: u64,
    now_us: u64,
}

impl Harness {
    /// Creates a cluster in which both partitions end at offset 100, and the only member is `a`.
    pub(super) fn new(committed: &[i64]) -> Self {
        let broker = Broker {
            group_ids: vec!["billing".into()],
            unmonitored: None,
            group_type: GroupType::Consumer,
            share_lags: [Ok(-1); 2],
            delivery: None,
            member_id: "a",
            committed: committed.into(),
            has_uncommitted_topic: false,
            logs: [Ok([0, 100, 100]); 2],
            markers: 0..0,
            producers: Vec::new(),
            transaction: Vec::new(),
            fetching: Fetching::Unknown,
            brief_groups: None,
            restarts_span_ms: None,
            problems: Vec::new(),
            topic_id: TopicId::from_u128(7),
            failing: None,
            is_old: false,
        };
        Self { broker, collector: Collector::new(ScanPolicy::Lazy), sent: Vec::new(), latency_us: 0, now_us: 0 }
    }

    /// Measures once per interval, and returns the last result.
    pub(super) fn after(&mut self, intervals: usize) -> GroupLag {
        (0..intervals).filter_map(|_| self.measure().groups.pop()).last().unwrap()
    }

    pub(super) fn measure(&mut self) -> Measurement {
        self.now_us += INTERVAL_US;
        self.run(Collection::monitored_groups(&self.broker))
    }

    pub(super) fn periodic(&mut self) -> Measurement {
        self.now_us += INTERVAL_US;
        self.run(self.collector.periodic(&self.broker))
    }

    pub(super) fn run(&mut self, mut collection: Collection) -> Measurement {
        self.sent.clear();
        loop {
            match self.collector.poll(&mut collection, Now { mono_us: self.now_us, wall: NOW }, &self.broker) {
                Progress::Waiting(calls) => {
                    let [Call { to, request }] = &calls[..] else { panic!("{calls:?}") };
                    self.sent.push(request.api());
                    self.now_us += self.latency_us;
                    let version = if self.broker.is_old { 7 } else { request.max_version() };
                    collection.on_reply(*to, self.broker.respond(request.build(version)));
                }
                Progress::Done(measurement) => return measurement,
            }
        }
    }

    pub(super) fn count(&self, api: ApiKey) -> usize {
        self.sent.iter().filter(|sent| **sent == api).count()
    }
}

impl Cluster for Broker {
    fn topic(&self, name: &str) -> Option<Topic> {
        let leaders = [Leader { node: Some(BROKER), epoch: None }; 2].into();
        ["orders", "refunds", "__consumer_offsets"].contains(&name).then(|| Topic {
            name: name.into(),
            id: self.topic_id,
            leaders,
        })
    }

    fn brokers(&self) -> Vec<NodeId> {
        vec![BROKER]
    }

    fn fetching(&self, _: &PartitionLag, _: &MemberDescription) -> Fetching {
        self.fetching
    }
}

impl Broker {
    #[allow(clippy::wildcard_enum_match_arm, reason = "the collector sends no other requests")]
    fn respond(&self, request: RequestBody) -> Reply {
        Ok(match request {
            _ if self.failing == Some(request.api_key()) => return Err(ErrorCode::NetworkException),
            RequestBody::ListGroups(request) => {
                let limit = request.unknown_tagged_fields.iter().find_map(|(_, it)| it[..].try_into().ok());
                let listed = limit.map_or(usize::MAX, |it| u32::from_be_bytes(it) as usize).min(self.group_ids.len());
                let left_out = limit.map(|_| ((self.group_ids.len() - listed) as u64).to_be_bytes().to_vec());
                let group_type = if self.is_old { "" } else { self.group_type.name() };
                let group =
                    |id| list_groups_response::ListedGroup { group_id: id, group_type: group_type.into(), ..default() };
                let groups = self.group_ids[..listed].iter().cloned().map(group).collect();
                let mut response = ListGroupsResponse { groups, ..default() };
                if let Some(count) = self.unmonitored.clone().or(left_out) {
                    response.unknown_tagged_fields.push(UNMONITORED_GROUPS_TAG.number, count.into());
                }
                response.into()
            }
            RequestBody::ConsumerGroupDescribe(_)
            | RequestBody::ShareGroupDescribe(_)
            | RequestBody::StreamsGroupDescribe(_)
                if self.is_old =>
            {
                return Err(ErrorCode::UnsupportedVersion);
            }
            RequestBody::ShareGroupDescribe(request) => self.describe_share_groups(request).into(),
            RequestBody::StreamsGroupDescribe(request) => self.describe_streams_groups(request).into(),
            RequestBody::DescribeShareGroupOffsets(request) => self.share_offsets(request).into(),
            RequestBody::DescribeCluster(_) => self.report().into(),
            RequestBody::ConsumerGroupDescribe(request) => self.describe(request).into(),
            RequestBody::DescribeGroups(request) => {
                let group = |id| {
                    let state = if self.group_ids.contains(&id) { "Empty" } else { "Dead" };
                    describe_groups_response::DescribedGroup { group_id: id, group_state: state.into(), ..default() }
                };
                DescribeGroupsResponse { groups: request.groups.into_iter().map(group).collect(), ..default() }.into()
            }
            RequestBody::OffsetFetch(request) => self.committed_offsets(request).into(),
            RequestBody::ListOffsets(request) => self.list_offsets(&request).into(),
            RequestBody::Fetch(request) => self.fetch(&request).into(),
            RequestBody::DescribeProducers(_) => self.describe_producers().into(),
            RequestBody::ListTransactions(_) => {
                let state =
                    list_transactions_response::TransactionState { transactional_id: "checkout".into(), ..default() };
                ListTransactionsResponse { transaction_states: vec![state], ..default() }.into()
            }
            RequestBody::DescribeTransactions(_) => self.describe_transactions().into(),
            request => panic!("{request:?}"),
        })
    }

    fn describe(&self, request: ConsumerGroupDescribeRequest) -> ConsumerGroupDescribeResponse {
        use consumer_group_describe_response::*;
        let assigned = |name: &str| TopicPartitions { topic_name: name.into(), partitions: vec![0, 1, 2], ..default() };
        let assignment = Assignment { topic_partitions: vec![assigned("orders"), assigned("deleted")], ..default() };
        let member = Member { member_id: self.member_id.into(), assignment, ..default() };
        let group = |id| DescribedGroup {
            group_id: id,
            group_state: "Stable".into(),
            members: vec![member.clone()],
            ..default()
        };
        ConsumerGroupDescribeResponse { groups: request.group_ids.into_iter().map(group).collect(), ..default() }
    }

    fn describe_share_groups(&self, request: ShareGroupDescribeRequest) -> ShareGroupDescribeResponse {
        use share_group_describe_response::*;
        let partitions = (0..).take(self.committed.len()).collect();
        let assigned = TopicPartitions { topic_name: "orders".into(), partitions, ..default() };
        let assignment = Assignment { topic_partitions: vec![assigned], ..default() };
        let member = |id: &str| Member { member_id: id.into(), assignment: assignment.clone(), ..default() };
        let members = vec![member(self.member_id), member("z")];
        let group =
            |id| DescribedGroup { group_id: id, group_state: "Stable".into(), members: members.clone(), ..default() };
        ShareGroupDescribeResponse { groups: request.group_ids.into_iter().map(group).collect(), ..default() }
    }

    /// The only member runs task 1 of the subtopology that reads `orders`, and has a standby for task 0.
    fn describe_streams_groups(&self, request: StreamsGroupDescribeRequest) -> StreamsGroupDescribeResponse {
        use streams_group_describe_response::*;
        let task = |index| vec![TaskIds { subtopology_id: "7".into(), partitions: vec![index], ..default() }];
        let assignment = Assignment { active_tasks: task(1), standby_tasks: task(0), ..default() };
        let topics = vec![TopicInfo { name: "orders".into(), ..default() }];
        let subtopology = Subtopology { subtopology_id: "7".into(), repartition_source_topics: topics, ..default() };
        let group = DescribedGroup {
            group_state: "Stable".into(),
            topology: Some(Topology { subtopologies: Some(vec![subtopology]), ..default() }),
            members: vec![Member { member_id: self.member_id.into(), assignment, ..default() }],
            ..default()
        };
        let groups = request.group_ids.into_iter().map(|id| DescribedGroup { group_id: id, ..group.clone() });
        StreamsGroupDescribeResponse { groups: groups.collect(), ..default() }
    }

    fn share_offsets(&self, request: DescribeShareGroupOffsetsRequest) -> DescribeShareGroupOffsetsResponse {
        use describe_share_group_offsets_response::*;
        let partitions = (0..).zip(self.committed.iter().zip(self.share_lags)).map(|(index, (start, lag))| {
            let (lag, error_code) = lag.map_or_else(|error| (-1, error.code()), |lag| (lag, 0));
            let partition = DescribeShareGroupOffsetsResponsePartition { lag, error_code, ..default() };
            DescribeShareGroupOffsetsResponsePartition { partition_index: index, start_offset: *start, ..partition }
        });
        let topic_name = "orders".into();
        let partitions = partitions.collect();
        let topics = vec![DescribeShareGroupOffsetsResponseTopic { topic_name, partitions, ..default() }];
        let group = |id| DescribeShareGroupOffsetsResponseGroup { group_id: id, topics: topics.clone(), ..default() };
        let groups = request.groups.into_iter().map(|it| group(it.group_id)).collect();
        DescribeShareGroupOffsetsResponse { groups, ..default() }
    }

    fn report(&self) -> DescribeClusterResponse {
        let mut response = DescribeClusterResponse::default();
        let problems = ProblemsRequest::encode_response(Ok(&self.problems));
        response.unknown_tagged_fields.push(ProblemsRequest::KIND.tag(), problems);
        if let Some(delivery) = self.delivery.clone() {
            let report =
                SharePartitionReport { group: "billing".into(), topic: "orders".into(), partition: 0, delivery };
            let data = SharePartitionsRequest::encode_response(Ok(&[report]));
            response.unknown_tagged_fields.push(SharePartitionsRequest::KIND.tag(), data);
        }
        response
    }

    fn committed_offsets(&self, request: OffsetFetchRequest) -> OffsetFetchResponse {
        use offset_fetch_response::*;
        let offsets = (0..).zip(self.committed.iter().copied());
        if request.groups.is_empty() {
            let entry =
                |(at, it)| OffsetFetchResponsePartition { partition_index: at, committed_offset: it, ..default() };
            let topic = OffsetFetchResponseTopic {
                name: "orders".into(),
                partitions: offsets.map(entry).collect(),
                ..default()
            };
            return OffsetFetchResponse { topics: vec![topic], ..default() };
        }
        let entry = |(at, it)| OffsetFetchResponsePartitions { partition_index: at, committed_offset: it, ..default() };
        let topic =
            OffsetFetchResponseTopics { name: "orders".into(), partitions: offsets.map(entry).collect(), ..default() };
        let mut topics = vec![topic];
        if let Some(span_ms) = self.restarts_span_ms {
            RESTARTS_TAG.write(
                &Restarts { span_ms, client_id: default(), host: default() },
                &mut topics[0].unknown_tagged_fields,
            );
        }
        if self.has_uncommitted_topic {
            topics.push(OffsetFetchResponseTopics { name: "refunds".into(), ..default() });
        }
        let group = |id| OffsetFetchResponseGroup { group_id: id, topics: topics.clone(), ..default() };
        let groups = request.groups.into_iter().map(|it| group(it.group_id)).collect();
        let mut response = OffsetFetchResponse { groups, ..default() };
        if let Some(max) = self.brief_groups {
            BRIEF_RESPONSE_TAG.mark(&mut response.unknown_tagged_fields);
            response.groups.iter_mut().skip(max).for_each(|it| it.error_code = ErrorCode::MessageTooLarge.code());
        }
        response
    }

    fn list_offsets(&self, request: &ListOffsetsRequest) -> ListOffsetsResponse {
        use list_offsets_response::*;
        let partitions = request.topics[0].partitions.iter().map(|it| {
            let bound = if it.timestamp == -2 { 0 } else { 2 - usize::from(request.isolation_level == 1) };
            let (offset, code) = self.log(it.partition_index).map_or_else(|it| (-1, it.code()), |log| (log[bound], 0));
            let mut entry = ListOffsetsPartitionResponse {
                partition_index: it.partition_index,
                offset,
                error_code: code,
                ..default()
            };

            // Each record is deleted as many ms from now as its offset, and retention waits for the group `7`.
            if let Some(request) = ForecastRequest::read(&it.unknown_tagged_fields, MAX_POSITIONS) {
                let forecasts = request.positions.iter().map(|position| {
                    let earliest = Timestamp::new(position.offset.get());
                    let by_time = Some(TimeLimit { earliest, latest: None, retention_ms: 1000 });
                    let deletion = Some(Deletion { end_offset: position.offset.next(), by_time, by_size: None });
                    let waits_for = if position.group == "7" { WaitsFor::ThisGroup } else { WaitsFor::OtherGroups };
                    Forecast { deletion, waits_for, ..default() }
                });
                FORECASTS_TAG.write(&Vec::from_iter(forecasts), &mut entry.unknown_tagged_fields);
            }
            entry
        });
        let topic = ListOffsetsTopicResponse { name: "orders".into(), partitions: partitions.collect(), ..default() };
        ListOffsetsResponse { topics: vec![topic], ..default() }
    }

    /// Returns one batch per partition.
    fn fetch(&self, request: &FetchRequest) -> FetchResponse {
        use fetch_response::*;
        let partitions = request.topics[0].partitions.iter().map(|it| {
            let builder = BatchBuilder::new().base_offset(Offset::new(it.fetch_offset));
            let mut builder = if self.markers.contains(&it.fetch_offset) { builder.control() } else { builder };
            builder.push(&NewRecord {
                timestamp: Timestamp::new(it.fetch_offset),
                key: None,
                value: None,
                headers: &[],
            });
            let [_, last_stable_offset, high_watermark] = self.log(it.partition).unwrap();
            let partition_index = it.partition;
            let records = Some(builder.build().into());
            PartitionData { partition_index, last_stable_offset, high_watermark, records, ..default() }
        });
        let topic = FetchableTopicResponse { topic: "orders".into(), partitions: partitions.collect(), ..default() };
        FetchResponse { responses: vec![topic], ..default() }
    }

    fn describe_producers(&self) -> DescribeProducersResponse {
        use describe_producers_response::*;
        let producer = |&(id, start)| ProducerState { producer_id: id, current_txn_start_offset: start, ..default() };
        let partition =
            PartitionResponse { active_producers: self.producers.iter().map(producer).collect(), ..default() };
        let topic = TopicResponse { name: "orders".into(), partitions: vec![partition], ..default() };
        DescribeProducersResponse { topics: vec![topic], ..default() }
    }

    fn describe_transactions(&self) -> DescribeTransactionsResponse {
        use describe_transactions_response::*;
        let topics = vec![TopicData { topic: "orders".into(), partitions: self.transaction.clone(), ..default() }];
        let transactional_id = "checkout".into();
        let transaction_state = "Ongoing".into();
        let state = TransactionState { transactional_id, transaction_state, producer_id: 3, topics, ..default() };
        DescribeTransactionsResponse { transaction_states: vec![state], ..default() }
    }

    fn log(&self, index: i32) -> Result<[i64; 3], ErrorCode> {
        self.logs[usize::try_from(index).unwrap()]
    }
}

fn default<T: Default>() -> T {
    T::default()
}
