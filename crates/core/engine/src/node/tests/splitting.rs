//! Tests that a large request is split into parts of bounded size, and that each part is served in its own step. The
//! merged response must equal the response to the unsplit request. Also tests the exceptions, such as fetch sessions
//! and requests that are too large to serve.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::Uuid;
use ottla_protocol::messages::create_topics_request::CreatableTopic;
use ottla_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_protocol::messages::describe_configs_request::DescribeConfigsResource;
use ottla_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use ottla_protocol::messages::describe_producers_request::TopicRequest;
use ottla_protocol::messages::describe_topic_partitions_request::{self, Cursor};
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::leave_group_request::MemberIdentity;
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::metadata_request::MetadataRequestTopic;
use ottla_protocol::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_protocol::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use ottla_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use ottla_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_protocol::messages::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, CreateTopicsRequest, DeleteGroupsRequest,
    DeleteRecordsRequest, DeleteTopicsRequest, DescribeConfigsRequest, DescribeGroupsRequest, DescribeLogDirsRequest,
    DescribeProducersRequest, DescribeTopicPartitionsRequest, DescribeTransactionsRequest, FetchRequest,
    FindCoordinatorRequest, LeaveGroupRequest, LeaveGroupResponse, ListConfigResourcesRequest, ListOffsetsRequest,
    MetadataRequest, OffsetCommitRequest, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest,
    OffsetForLeaderEpochRequest, ProduceRequest, ProduceResponse, RequestBody, ResponseBody, ShareGroupDescribeRequest,
    TxnOffsetCommitRequest,
};

use super::consumer_groups::join_heartbeat_request;
use super::driver::{TestNode, batch, origin};
use super::{fetched, partitions, produce};
use crate::api::{ENTRIES_PER_STEP, RequestParts, Split, entries, split_request};
use crate::interface::effect::Response;
use crate::interface::input::{Request, RequestId};

const MANY: i32 = 3500;
const PAGE: u32 = 2000;

fn with_records() -> TestNode {
    let mut m = TestNode::with(&[("auto.create.topics.enable", "false")]);
    m.create_topic("orders", 3, &[]);
    m.create_topic("returns", 2, &[]);
    m.request(9, produce(-1, "orders", vec![(0, batch(&["a", "b", "c"], None)), (1, batch(&["d"], None))]));
    m
}

fn split(version: i16, body: impl Into<RequestBody>) -> Split {
    let request = Request {
        id: RequestId(1),
        origin: origin().into(),
        client_id: None,
        version,
        body: body.into(),
        prechecked: Vec::new(),
    };
    split_request(request.into(), PAGE)
}

fn in_parts(version: i16, body: impl Into<RequestBody>) -> RequestParts {
    match split(version, body) {
        Split::Parts(parts) => parts,
        Split::Whole(_) | Split::Rejected(_) => panic!("the request should be split"),
    }
}

fn rejected(version: i16, body: impl Into<RequestBody>) -> ResponseBody {
    match split(version, body) {
        Split::Rejected(body) => body,
        Split::Whole(_) | Split::Parts(_) => panic!("the request should be rejected"),
    }
}

/// Serves all parts. Returns the number of parts and the merged response.
fn serve(m: &mut TestNode, mut parts: RequestParts) -> (usize, ResponseBody) {
    let mut count = 0;
    while let Some(part) = parts.next_part() {
        count += 1;
        // Duplicate entries for a partition stay in the same part, so a part may exceed the limit by one entry.
        assert!(entries(&part.body) <= ENTRIES_PER_STEP + 1, "{} entries in one step", entries(&part.body));
        parts.add_response(Response::Body(m.request(part.version, part.body).into()));
    }
    match parts.into_response() {
        Response::Body(body) => (count, *body),
        Response::Silent | Response::Close(_) => panic!("the request should get a response body"),
    }
}

/// Asserts that the request is split and that the merged response equals the unsplit one.
fn assert_matches_unsplit(m: &mut TestNode, version: i16, body: impl Into<RequestBody>) -> ResponseBody {
    let body = body.into();
    let (count, response) = serve(m, in_parts(version, body.clone()));
    assert!(count > 1, "{} is split", body.api_key().name());
    assert_eq!(response, m.request(version, body));
    response
}

/// Returns a mix of existing and unknown topics, with existing and unknown partitions.
fn topics<T>(topic: impl Fn(String, Vec<i32>) -> T) -> Vec<T> {
    let wide = (0..MANY).collect::<Vec<_>>();
    let mut all = vec![topic("none".into(), wide.clone()), topic("empty".into(), Vec::new())];
    all.extend((0..MANY).map(|i| topic(format!("no-{i}"), vec![i])));
    all.extend([topic("orders".into(), wide), topic("returns".into(), vec![0, 1])]);
    all
}

fn names() -> Vec<String> {
    let mut names = topics(|name, _| name);
    names.extend(["orders".into(), "no-7".into(), "not a name".into()]);
    names
}

#[test]
fn metadata_requests_by_name_and_by_id_are_split() {
    let mut m = with_records();
    let named = |name| MetadataRequestTopic { name: Some(name), ..Default::default() };
    let request = MetadataRequest { topics: Some(names().into_iter().map(named).collect()), ..Default::default() };
    for version in [1, 9, 13] {
        let ResponseBody::Metadata(response) = assert_matches_unsplit(&mut m, version, request.clone()) else {
            panic!()
        };
        assert_eq!(response.topics.iter().filter(|topic| !topic.partitions.is_empty()).count(), 2);
    }
    let known = m.call(13, MetadataRequest { topics: None, ..Default::default() });
    let ids = (1..=MANY).map(|i| Uuid::from_u128(u128::try_from(i).unwrap() << 70));
    let ids = ids.chain(known.topics.iter().map(|topic| topic.topic_id)).chain([Uuid::ZERO]);
    let of_id = |topic_id| MetadataRequestTopic { name: Some("orders".into()), topic_id, ..Default::default() };
    assert_matches_unsplit(
        &mut m,
        13,
        MetadataRequest { topics: Some(ids.map(of_id).collect()), ..Default::default() },
    );
    // One invalid topic makes the whole request invalid.
    let mut invalid = request;
    invalid.topics.as_mut().unwrap().push(MetadataRequestTopic { name: None, ..Default::default() });
    assert_eq!(rejected(13, invalid.clone()), m.request(13, invalid));
}

#[test]
fn auto_creation_is_limited_across_parts() {
    let mut m = TestNode::new();
    let named = |i| MetadataRequestTopic { name: Some(format!("new-{i:05}")), ..Default::default() };
    for (version, first) in [(9, 0), (1, 10_000)] {
        let before = m.node.image().topics.len();
        let topics = Some((first..first + 7000).map(named).collect());
        let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
        serve(&mut m, in_parts(version, request));
        assert_eq!(m.node.image().topics.len() - before, 5000);
    }
}

#[test]
fn partition_queries_are_split() {
    let mut m = with_records();
    let list = |name, partitions: Vec<i32>| {
        let one = |index| ListOffsetsPartition {
            partition_index: index,
            timestamp: -1,
            current_leader_epoch: -1,
            ..Default::default()
        };
        ListOffsetsTopic { name, partitions: partitions.into_iter().map(one).collect(), ..Default::default() }
    };
    let mut requested = topics(list);
    // Duplicates that are far from their first occurrence, including one at a part boundary.
    let duplicates =
        [999, 2, 999, 0, 999].map(|index| ListOffsetsPartition { partition_index: index, ..Default::default() });
    requested[0].partitions.extend(duplicates);
    assert_matches_unsplit(&mut m, 7, ListOffsetsRequest { replica_id: -1, topics: requested, ..Default::default() });

    let epochs = |topic, partitions: Vec<i32>| {
        let one = |partition| OffsetForLeaderPartition { partition, current_leader_epoch: -1, ..Default::default() };
        OffsetForLeaderTopic { topic, partitions: partitions.into_iter().map(one).collect(), ..Default::default() }
    };
    assert_matches_unsplit(&mut m, 4, OffsetForLeaderEpochRequest { topics: topics(epochs), ..Default::default() });

    let producers = |name, partition_indexes| TopicRequest { name, partition_indexes, ..Default::default() };
    assert_matches_unsplit(&mut m, 0, DescribeProducersRequest { topics: topics(producers), ..Default::default() });

    let delete = |name, partitions: Vec<i32>| {
        let one = |partition_index| DeleteRecordsPartition { partition_index, offset: 1, ..Default::default() };
        DeleteRecordsTopic { name, partitions: partitions.into_iter().map(one).collect(), ..Default::default() }
    };
    assert_matches_unsplit(&mut m, 2, DeleteRecordsRequest { topics: topics(delete), ..Default::default() });

    let dirs = |topic, partitions| DescribableLogDirTopic { topic, partitions, ..Default::default() };
    let mut requested = topics(dirs);
    requested.pop();
    let request = DescribeLogDirsRequest { topics: Some(requested), ..Default::default() };
    let (_, response) = serve(&mut m, in_parts(4, request.clone()));
    assert_eq!(response, m.request(4, request));
}

#[test]
fn produce_and_fetch_requests_are_split() {
    let mut m = with_records();
    let data = |name, partitions: Vec<i32>| {
        let one = |index| PartitionProduceData { index, ..Default::default() };
        let partition_data = partitions.into_iter().map(one).collect();
        TopicProduceData { name, partition_data, ..Default::default() }
    };
    assert_matches_unsplit(&mut m, 9, ProduceRequest { acks: -1, topic_data: topics(data), ..Default::default() });

    let requested = |topic: String, partitions: Vec<i32>| {
        let one = |partition| FetchPartition {
            partition,
            partition_max_bytes: 1 << 20,
            current_leader_epoch: -1,
            ..Default::default()
        };
        let partitions =
            partitions.into_iter().chain(MANY..2 * MANY).take(if is_wide_topic(&topic) { 9000 } else { 1 });
        FetchTopic { topic, partitions: partitions.map(one).collect(), ..Default::default() }
    };
    let request =
        FetchRequest { session_epoch: -1, max_bytes: 1 << 20, topics: topics(requested), ..Default::default() };
    let response = fetched(assert_matches_unsplit(&mut m, 12, request.clone()));
    let found = partitions(&response).into_iter().filter(|data| data.records.as_ref().unwrap().size_bytes() > 0);
    assert_eq!(found.count(), 2);
    assert_matches_unsplit(&mut m, 12, FetchRequest { max_bytes: 0, ..request.clone() });
    // While a split fetch waits for records, it can delay other split requests. To keep that wait short, only the last
    // part waits, and its `max_wait_ms` is capped.
    let mut parts = in_parts(12, FetchRequest { max_wait_ms: i32::MAX, ..request.clone() });
    let mut waits = Vec::new();
    while let Some(part) = parts.next_part() {
        let RequestBody::Fetch(part) = part.body else { panic!("parts have the API of the original request") };
        waits.push(part.max_wait_ms);
    }
    assert_eq!(waits.pop(), Some(100));
    assert!(waits.iter().all(|wait| *wait == 0));
    // A split fetch can neither create nor continue a session.
    let (_, response) = serve(&mut m, in_parts(12, FetchRequest { session_epoch: 0, ..request.clone() }));
    assert_eq!(fetched(response).session_id, 0);
    let response = rejected(12, FetchRequest { session_epoch: 1, session_id: 9, ..request });
    assert_eq!(fetched(response).error_code, ErrorCode::FetchSessionIdNotFound.code());
}

/// Returns whether the test requests many partitions of this topic.
fn is_wide_topic(topic: &str) -> bool {
    ["none", "orders"].contains(&topic)
}

#[test]
fn describe_topic_partitions_paginates_across_parts() {
    let mut m = with_records();
    let named = |name| describe_topic_partitions_request::TopicRequest { name, ..Default::default() };
    let topics: Vec<_> = names().into_iter().map(named).collect();
    let cursor =
        |name: &str, partition_index| Some(Cursor { topic_name: name.into(), partition_index, ..Default::default() });
    let request = |response_partition_limit, cursor| DescribeTopicPartitionsRequest {
        topics: topics.clone(),
        response_partition_limit,
        cursor,
        ..Default::default()
    };
    for (limit, from) in [(2000, None), (2, None), (4, None), (5, None), (3, cursor("no-9", 0)), (1, cursor("no-1", 0))]
    {
        let request = request(limit, from);
        let (_, response) = serve(&mut m, in_parts(0, request.clone()));
        assert_eq!(response, m.request(0, request));
    }
    for nowhere in [cursor("elsewhere", 0), cursor("orders", -1)] {
        let request = request(2000, nowhere);
        assert_eq!(rejected(0, request.clone()), m.request(0, request));
    }
}

#[test]
fn config_requests_are_split() {
    let mut m = with_records();
    let resource = |name: String, keys: Option<Vec<String>>| DescribeConfigsResource {
        resource_type: 2,
        resource_name: name,
        configuration_keys: keys,
        ..Default::default()
    };
    let mut resources: Vec<_> = names().into_iter().take(500).map(|name| resource(name, None)).collect();
    let keys = |count: i32| (0..count).map(|i| format!("no.{i}"));
    let known = ["retention.ms".into(), "segment.bytes".into(), "retention.ms".into()];
    resources.push(resource("orders".into(), Some(keys(MANY).chain(known).collect())));
    resources.push(resource("orders".into(), Some(keys(MANY).collect())));
    assert_matches_unsplit(&mut m, 4, DescribeConfigsRequest { resources, ..Default::default() });
    // The limit on described configs applies to the whole response.
    let resources = vec![resource("orders".into(), None); usize::try_from(MANY).unwrap() * 2];
    let (_, response) = serve(&mut m, in_parts(4, DescribeConfigsRequest { resources, ..Default::default() }));
    let ResponseBody::DescribeConfigs(response) = response else { panic!() };
    assert_eq!(response.results.len(), usize::try_from(MANY).unwrap() * 2);
    let shown: usize = response.results.iter().map(|result| result.configs.len()).sum();
    assert!((100_000..102_000).contains(&shown), "{shown}");
    assert_eq!(response.results.last().unwrap().error_code, ErrorCode::PolicyViolation.code());
    // Repeated resource types are deduplicated.
    let resource_types = [2, 16].repeat(100_000);
    let Split::Whole(request) = split(1, ListConfigResourcesRequest { resource_types, ..Default::default() }) else {
        panic!()
    };
    let RequestBody::ListConfigResources(body) = request.body else { panic!() };
    assert_eq!(body.resource_types, [2, 16]);
}

fn new_topic(name: impl Into<String>, num_partitions: i32) -> CreatableTopic {
    CreatableTopic { name: name.into(), num_partitions, replication_factor: 1, ..Default::default() }
}

#[test]
fn create_topics_request_is_split() {
    let mut all = vec![new_topic("new-0", 1), new_topic("new-3000", 1), new_topic("orders", 1), new_topic("none", 0)];
    all.extend((0..MANY).map(|i| new_topic(format!("new-{i}"), 1)));
    all.extend([new_topic("new-0", 1), new_topic("wide", 900), new_topic("orders", 1), new_topic("a b", 1)]);
    for validate_only in [true, false] {
        let request = CreateTopicsRequest { topics: all.clone(), validate_only, ..Default::default() };
        let mut machines = [with_records(), with_records()];
        let (count, response) = serve(&mut machines[0], in_parts(7, request.clone()));
        assert!(count > 3500 / 200, "{count}");
        let whole = machines[1].request(7, request);
        let outcome = |response: ResponseBody| {
            let ResponseBody::CreateTopics(response) = response else { panic!() };
            // Topic ids are random, so they are not compared.
            response
                .topics
                .into_iter()
                .map(|topic| (topic.name, topic.error_code, topic.error_message))
                .collect::<Vec<_>>()
        };
        let response = outcome(response);
        let whole = outcome(whole);
        assert_eq!(response.len(), all.len() - 4, "each name appears once");
        let of = |name: &str| response.iter().find(|topic| topic.0 == name).unwrap().1;
        assert_eq!(["new-0", "new-3000", "orders"].map(of), [ErrorCode::InvalidRequest.code(); 3]);
        assert_eq!(of("new-1"), 0);
        // Skip topic `wide`: whether it is created depends on the per-request limit on metadata records. The test
        // `create_topics_is_limited_across_parts` covers that limit.
        assert_eq!(
            response.into_iter().filter(|topic| topic.0 != "wide").collect::<Vec<_>>(),
            whole.into_iter().filter(|topic| topic.0 != "wide").collect::<Vec<_>>()
        );
        let known = machines.map(|m| m.node.image().topics.len());
        assert!(known[0] >= if validate_only { 2 } else { 3400 } && known[0].abs_diff(known[1]) <= 1, "{known:?}");
    }
}

#[test]
fn create_topics_is_limited_across_parts() {
    let mut m = TestNode::new();
    let topics = (0..7000).map(|i| new_topic(format!("new-{i}"), 1)).collect();
    let (_, response) = serve(&mut m, in_parts(7, CreateTopicsRequest { topics, ..Default::default() }));
    let ResponseBody::CreateTopics(response) = response else { panic!() };
    let count = |code: ErrorCode| response.topics.iter().filter(|topic| topic.error_code == code.code()).count();
    assert_eq!((count(ErrorCode::None), count(ErrorCode::PolicyViolation)), (5000, 2000));
    assert_eq!(m.node.image().topics.len(), 5000);
}

#[test]
fn oversized_metadata_changes_are_rejected() {
    let request = |count| {
        let topics = (0..count).map(|i| new_topic(format!("new-{i}"), 1)).collect();
        CreateTopicsRequest { topics, ..Default::default() }
    };
    in_parts(7, request(10_000));
    let ResponseBody::CreateTopics(response) = rejected(7, request(10_001)) else { panic!() };
    assert_eq!(response.topics.len(), 10_001);
    assert!(response.topics.iter().all(|topic| topic.error_code == ErrorCode::PolicyViolation.code()));
    let deletion = |count| DeleteTopicsRequest { topic_names: vec!["orders".into(); count], ..Default::default() };
    assert!(matches!(split(5, deletion(10_000)), Split::Whole(_)));
    let ResponseBody::DeleteTopics(response) = rejected(5, deletion(10_001)) else { panic!() };
    assert!(response.responses.iter().all(|topic| topic.error_code == ErrorCode::PolicyViolation.code()));
}

/// All parts share one request id. If another part ran after a timeout, it could receive a late acknowledgement that
/// belongs to the timed-out part.
#[test]
fn parts_after_a_timeout_fail_without_being_executed() {
    let data = |index| PartitionProduceData { index, ..Default::default() };
    let topic_data = vec![TopicProduceData {
        name: "orders".into(),
        partition_data: (0..MANY).map(data).collect(),
        ..Default::default()
    }];
    let mut parts = in_parts(9, ProduceRequest { acks: -1, timeout_ms: 1000, topic_data, ..Default::default() });
    let RequestBody::Produce(part) = parts.next_part().unwrap().body else { panic!() };
    let response = |index: i32| PartitionProduceResponse {
        index,
        error_code: if index == 2 { ErrorCode::RequestTimedOut.code() } else { 0 },
        ..Default::default()
    };
    let responses = vec![TopicProduceResponse {
        name: "orders".into(),
        partition_responses: part.topic_data[0].partition_data.iter().map(|data| response(data.index)).collect(),
        ..Default::default()
    }];
    parts.add_response(Response::Body(Box::new(ProduceResponse { responses, ..Default::default() }.into())));
    assert!(parts.next_part().is_none());
    let Response::Body(response) = parts.into_response() else { panic!() };
    let ResponseBody::Produce(response) = *response else { panic!() };
    let [topic] = &response.responses[..] else { panic!("{} topics", response.responses.len()) };
    assert_eq!(topic.partition_responses.iter().map(|p| p.index).collect::<Vec<_>>(), (0..MANY).collect::<Vec<_>>());
    let rejected = topic.partition_responses.iter().filter(|p| p.error_code == ErrorCode::RequestTimedOut.code());
    assert_eq!(rejected.count(), usize::try_from(MANY).unwrap() - part.topic_data[0].partition_data.len() + 1);
}

#[test]
fn group_requests_are_split() {
    let mut m = with_records();
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let partition = |partition_index| OffsetCommitRequestPartition { partition_index, ..Default::default() };
    let commit = OffsetCommitRequest {
        group_id: "readers".into(),
        generation_id_or_member_epoch: -1,
        retention_time_ms: -1,
        topics: topics(|name, all| OffsetCommitRequestTopic {
            name,
            partitions: all.into_iter().map(partition).collect(),
            ..Default::default()
        }),
        ..Default::default()
    };
    assert_matches_unsplit(&mut m, 8, commit);
    let requested =
        topics(|name, partition_indexes| OffsetFetchRequestTopic { name, partition_indexes, ..Default::default() });
    let fetch = OffsetFetchRequest { group_id: "readers".into(), topics: Some(requested), ..Default::default() };
    assert_matches_unsplit(&mut m, 7, fetch);
    let group = |group_id: String| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let mut groups = names();
    groups.push("readers".into());
    let all = OffsetFetchRequest { groups: groups.iter().cloned().map(group).collect(), ..Default::default() };
    assert_matches_unsplit(&mut m, 8, all);
    assert_matches_unsplit(
        &mut m,
        4,
        FindCoordinatorRequest { coordinator_keys: groups.clone(), ..Default::default() },
    );
    assert_matches_unsplit(&mut m, 6, DescribeGroupsRequest { groups: groups.clone(), ..Default::default() });
    assert_matches_unsplit(&mut m, 1, ConsumerGroupDescribeRequest { group_ids: groups.clone(), ..Default::default() });
    assert_matches_unsplit(&mut m, 1, ShareGroupDescribeRequest { group_ids: groups.clone(), ..Default::default() });
    groups.pop();
    groups.sort_unstable();
    groups.dedup();
    assert_matches_unsplit(&mut m, 2, DeleteGroupsRequest { groups_names: groups, ..Default::default() });
}

#[test]
fn group_error_in_an_earlier_part_is_kept() {
    let error_code = ErrorCode::CoordinatorLoadInProgress.code();
    let merged = |version, request: RequestBody, failed: ResponseBody, succeeded: ResponseBody| {
        let mut parts = in_parts(version, request);
        let mut failed = Some(failed);
        while parts.next_part().is_some() {
            parts.add_response(Response::Body(failed.take().unwrap_or_else(|| succeeded.clone()).into()));
        }
        let Response::Body(body) = parts.into_response() else { panic!("the request should get a response body") };
        *body
    };
    let leave =
        LeaveGroupRequest { members: vec![MemberIdentity::default(); 2 * ENTRIES_PER_STEP], ..Default::default() };
    let failed = ResponseBody::from(LeaveGroupResponse { error_code, ..Default::default() });
    assert_eq!(merged(5, leave.into(), failed.clone(), LeaveGroupResponse::default().into()), failed);
    let partitions = vec![OffsetDeleteRequestPartition::default(); 2 * ENTRIES_PER_STEP];
    let topics = vec![OffsetDeleteRequestTopic { partitions, ..Default::default() }];
    let delete = OffsetDeleteRequest { topics, ..Default::default() };
    let failed = ResponseBody::from(OffsetDeleteResponse { error_code, ..Default::default() });
    assert_eq!(merged(0, delete.into(), failed.clone(), OffsetDeleteResponse::default().into()), failed);
}

#[test]
fn offset_fetch_with_many_partitions_per_group_is_split() {
    let mut m = with_records();
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let member = ConsumerGroupHeartbeatRequest { group_id: "readers".into(), ..join_heartbeat_request("a") };
    m.request(1, member);
    let ids = OrdMap::from(["orders", "returns"].map(|name| (name, m.log_id(name, 0).topic_id)));
    for version in [9, 10] {
        let large = |group_id: &str| OffsetFetchRequestGroup {
            group_id: group_id.into(),
            topics: Some(topics(|name, partition_indexes| {
                let topic_id = ids.get(name.as_str()).copied().unwrap_or(Uuid::from_u128(7));
                let (name, topic_id) = if version < 10 { (name, Uuid::ZERO) } else { (String::new(), topic_id) };
                OffsetFetchRequestTopics { name, topic_id, partition_indexes, ..Default::default() }
            })),
            ..Default::default()
        };
        let small = |group_id: &str| OffsetFetchRequestGroup { group_id: group_id.into(), ..Default::default() };
        let one = OffsetFetchRequest { groups: vec![large("readers")], ..Default::default() };
        assert_matches_unsplit(&mut m, version, one);
        // A group's error appears only once in the merged response.
        let unknown_member =
            OffsetFetchRequestGroup { member_id: Some("b".into()), member_epoch: 3, ..large("readers") };
        let groups =
            vec![small("none"), large("readers"), unknown_member, large("none"), small("readers"), small("none")];
        let response = assert_matches_unsplit(&mut m, version, OffsetFetchRequest { groups, ..Default::default() });
        let ResponseBody::OffsetFetch(response) = response else { panic!("{response:?}") };
        let rejected: Vec<_> = response.groups.iter().map(|group| group.error_code != 0).collect();
        assert_eq!(rejected, [false, false, true, false, false, false]);
    }
}

#[test]
fn oversized_offset_fetch_fails_the_whole_group() {
    let mut m = with_records();
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let partition = OffsetCommitRequestPartition { committed_metadata: Some("x".repeat(4096)), ..Default::default() };
    let topic = OffsetCommitRequestTopic { name: "orders".into(), partitions: vec![partition], ..Default::default() };
    let commit = OffsetCommitRequest {
        group_id: "readers".into(),
        generation_id_or_member_epoch: -1,
        retention_time_ms: -1,
        topics: vec![topic],
        ..Default::default()
    };
    m.request(8, commit);
    // Requesting the same partition this many times would return about 80 MB of metadata.
    let partition_indexes = vec![0; 20_000];
    let too_large = ErrorCode::MessageTooLarge.code();
    let topic = OffsetFetchRequestTopic {
        name: "orders".into(),
        partition_indexes: partition_indexes.clone(),
        ..Default::default()
    };
    let old = OffsetFetchRequest { group_id: "readers".into(), topics: Some(vec![topic]), ..Default::default() };
    let ResponseBody::OffsetFetch(response) = assert_matches_unsplit(&mut m, 7, old) else {
        panic!("unexpected response type")
    };
    assert_eq!((response.error_code, response.topics.len()), (too_large, 0));
    let topic = OffsetFetchRequestTopics { name: "orders".into(), partition_indexes, ..Default::default() };
    let large = OffsetFetchRequestGroup { group_id: "readers".into(), topics: Some(vec![topic]), ..Default::default() };
    let small = OffsetFetchRequestGroup { group_id: "none".into(), ..Default::default() };
    let new = OffsetFetchRequest { groups: vec![large, small], ..Default::default() };
    let (_, response) = serve(&mut m, in_parts(8, new));
    let ResponseBody::OffsetFetch(response) = response else { panic!("{response:?}") };
    let groups: Vec<_> = response.groups.iter().map(|it| (&*it.group_id, it.error_code, it.topics.len())).collect();
    assert_eq!(groups, [("readers", too_large, 0), ("none", too_large, 0)]);
}

/// A short group id can produce a large description, so a request that repeats an id many times could produce a huge
/// response. The describe requests therefore keep at most two occurrences of an id, and DeleteGroups keeps one.
#[test]
fn repeated_group_ids_are_deduplicated() {
    let mut m = with_records();
    m.request(4, FindCoordinatorRequest { coordinator_keys: vec!["readers".into()], ..Default::default() });
    let groups = vec![String::from("readers"); usize::try_from(MANY).unwrap()];
    let mut respond = |version, body: RequestBody| {
        let Split::Whole(request) = split(version, body) else { panic!("the deduplicated request fits into one step") };
        m.request(version, request.body)
    };
    let describe = DescribeGroupsRequest { groups: groups.clone(), ..Default::default() };
    let ResponseBody::DescribeGroups(described) = respond(6, describe.into()) else {
        panic!("unexpected response type")
    };
    assert_eq!(described.groups.len(), 2);
    let describe = ConsumerGroupDescribeRequest { group_ids: groups.clone(), ..Default::default() };
    let ResponseBody::ConsumerGroupDescribe(described) = respond(1, describe.into()) else {
        panic!("unexpected response type")
    };
    assert_eq!(described.groups.len(), 2);
    let delete = DeleteGroupsRequest { groups_names: groups, ..Default::default() };
    let ResponseBody::DeleteGroups(deleted) = respond(2, delete.into()) else { panic!("unexpected response type") };
    assert_eq!(deleted.results.len(), 1);
}

#[test]
fn transaction_requests_are_split() {
    let mut m = with_records();
    assert_matches_unsplit(&mut m, 0, DescribeTransactionsRequest { transactional_ids: names(), ..Default::default() });
    let partition = |partition_index| TxnOffsetCommitRequestPartition { partition_index, ..Default::default() };
    let topics = topics(|name, indexes| TxnOffsetCommitRequestTopic {
        name,
        partitions: indexes.into_iter().map(partition).collect(),
        ..Default::default()
    });
    assert_matches_unsplit(
        &mut m,
        5,
        TxnOffsetCommitRequest { group_id: "readers".into(), topics, ..Default::default() },
    );
}
