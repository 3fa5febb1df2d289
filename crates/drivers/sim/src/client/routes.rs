//! Request routing for the simulated clients that do not use `client-core` (raw clients): a cache of partition leaders
//! and of the group coordinator.
//!
//! | subject of the request | destination | lookup |
//! |---|---|---|
//! | a partition | its leader | Metadata |
//! | a group | its coordinator | FindCoordinator |
//! | anything else | any node | |
//!
//! An error that indicates a new leader or coordinator invalidates the cached entries.

use ottla_client_core::{CoordinatorType, requests};
use ottla_engine::peer::Endpoint;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{FindCoordinatorResponse, MetadataRequest, MetadataResponse, RequestBody, ResponseBody};

/// The destination of a request.
#[derive(Debug)]
pub(crate) enum Route {
    /// Any node can handle the request.
    Anywhere,
    To(Endpoint),
    /// The destination is unknown; send this lookup request first.
    Unknown(Box<RequestBody>),
}

/// A partition and its leader.
#[derive(Debug)]
struct PartitionLeader {
    topic: String,
    id: TopicId,
    partition: i32,
    leader: Endpoint,
}

/// The routing cache of one client.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    leaders: Vec<PartitionLeader>,
    coordinator: Option<Endpoint>,
}

/// The entity that determines a request's destination.
enum Subject<'a> {
    /// A partition, with its topic identified by name or by id.
    Partition(&'a str, TopicId, i32),
    Group(&'a str),
    Nothing,
}

impl Routes {
    pub(crate) fn find(&self, body: &RequestBody) -> Route {
        match subject(body) {
            Subject::Partition(name, id, partition) => {
                let is_topic =
                    |entry: &PartitionLeader| if id.is_zero() { entry.topic == name } else { entry.id == id };
                let is_match = |entry: &&PartitionLeader| entry.partition == partition && is_topic(entry);
                let lookup = || Route::Unknown(Box::new(MetadataRequest { topics: None, ..Default::default() }.into()));
                self.leaders.iter().find(is_match).map_or_else(lookup, |entry| Route::To(entry.leader.clone()))
            }
            Subject::Group(group) => {
                let request = requests::find_coordinator(CoordinatorType::Group, vec![group.to_owned()], i16::MAX);
                let lookup = || Route::Unknown(Box::new(request.into()));
                self.coordinator.clone().map_or_else(lookup, Route::To)
            }
            Subject::Nothing => Route::Anywhere,
        }
    }

    /// Updates the cache from any response.
    pub(crate) fn update(&mut self, body: &ResponseBody) {
        match body {
            ResponseBody::Metadata(response) => self.update_leaders(response),
            ResponseBody::FindCoordinator(response) => self.coordinator = coordinator(response),
            body => match first_error(body) {
                Some(ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable) => self.coordinator = None,
                Some(error) if error.is_invalid_metadata() => self.leaders.clear(),
                _ => {}
            },
        }
    }

    fn update_leaders(&mut self, response: &MetadataResponse) {
        self.leaders.clear();
        for topic in &response.topics {
            for partition in &topic.partitions {
                let leader = response.brokers.iter().find(|broker| broker.node_id == partition.leader_id);
                self.leaders.extend(leader.map(|leader| PartitionLeader {
                    topic: topic.name.clone().unwrap_or_default(),
                    id: topic.topic_id,
                    partition: partition.partition_index,
                    leader: endpoint(&leader.host, leader.port),
                }));
            }
        }
    }
}

fn endpoint(host: &str, port: i32) -> Endpoint {
    Endpoint { host: host.to_owned(), port: u16::try_from(port).unwrap_or(0) }
}

fn coordinator(response: &FindCoordinatorResponse) -> Option<Endpoint> {
    let (code, host, port) = match response.coordinators.first() {
        Some(found) => (found.error_code, &found.host, found.port),
        None => (response.error_code, &response.host, response.port),
    };
    (code == 0).then(|| endpoint(host, port))
}

/// Returns the subject of a request. Raw clients address one partition or one group per request.
fn subject(body: &RequestBody) -> Subject<'_> {
    let partition = match body {
        RequestBody::Fetch(body) => body.topics.first().and_then(|topic| {
            let partition = topic.partitions.first()?.partition;
            Some((&topic.topic, topic.topic_id, partition))
        }),
        RequestBody::ListOffsets(body) => body.topics.first().and_then(|topic| {
            let partition = topic.partitions.first()?.partition_index;
            Some((&topic.name, TopicId::ZERO, partition))
        }),
        RequestBody::DeleteRecords(body) => body.topics.first().and_then(|topic| {
            let partition = topic.partitions.first()?.partition_index;
            Some((&topic.name, TopicId::ZERO, partition))
        }),
        _ => None,
    };

    let group = match body {
        RequestBody::OffsetFetch(body) => Some(body.groups.first().map_or(&body.group_id, |group| &group.group_id)),
        RequestBody::StreamsGroupHeartbeat(body) => Some(&body.group_id),
        RequestBody::ConsumerGroupDescribe(body) => body.group_ids.first(),
        _ => None,
    };
    match (partition, group) {
        (Some((name, id, partition)), _) => Subject::Partition(name, id, partition),
        (None, Some(group)) => Subject::Group(group),
        (None, None) => Subject::Nothing,
    }
}

/// Returns the error of the first partition or group in a response.
fn first_error(body: &ResponseBody) -> Option<ErrorCode> {
    let code = match body {
        ResponseBody::Fetch(response) => response.responses.first()?.partitions.first()?.error_code,
        ResponseBody::ListOffsets(response) => response.topics.first()?.partitions.first()?.error_code,
        ResponseBody::DeleteRecords(response) => response.topics.first()?.partitions.first()?.error_code,
        ResponseBody::OffsetFetch(response) => {
            response.groups.first().map_or(response.error_code, |group| group.error_code)
        }
        ResponseBody::StreamsGroupHeartbeat(response) => response.error_code,
        ResponseBody::ConsumerGroupDescribe(response) => response.groups.first()?.error_code,
        _ => return None,
    };
    ErrorCode::from_code(code)
}

#[cfg(test)]
mod tests {
    use ottla_protocol::messages::metadata_response::{
        MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
    };
    use ottla_protocol::messages::{
        DeleteTopicsRequest, FetchRequest, OffsetFetchRequest, OffsetFetchResponse, fetch_request,
    };

    use super::*;

    fn fetch(topic: &str, partition: i32) -> RequestBody {
        let partitions = vec![fetch_request::FetchPartition { partition, ..Default::default() }];
        let topic = fetch_request::FetchTopic { topic: topic.to_owned(), partitions, ..Default::default() };
        FetchRequest { topics: vec![topic], ..Default::default() }.into()
    }

    fn host(route: Route) -> String {
        let Route::To(endpoint) = route else { panic!("{route:?}") };
        endpoint.host
    }

    #[test]
    fn partition_requests_go_to_leader_until_it_changes() {
        let mut routes = Routes::default();
        assert!(matches!(routes.find(&fetch("t", 0)), Route::Unknown(it) if matches!(*it, RequestBody::Metadata(_))));
        let broker =
            |node_id| MetadataResponseBroker { node_id, host: format!("node-{node_id}"), ..Default::default() };
        let leader_of = |(partition_index, leader_id)| MetadataResponsePartition {
            partition_index,
            leader_id,
            ..Default::default()
        };
        let partitions = [(0, 2), (1, 1), (2, -1)].map(leader_of).to_vec();
        let topic = MetadataResponseTopic { name: Some("t".to_owned()), partitions, ..Default::default() };
        let brokers = vec![broker(1), broker(2)];
        routes.update(&MetadataResponse { brokers, topics: vec![topic], ..Default::default() }.into());
        assert_eq!(host(routes.find(&fetch("t", 0))), "node-2");
        assert_eq!(host(routes.find(&fetch("t", 1))), "node-1");
        assert!(matches!(routes.find(&fetch("t", 2)), Route::Unknown(_)), "the partition has no leader");
        let partition = ottla_protocol::messages::fetch_response::PartitionData {
            error_code: ErrorCode::NotLeaderOrFollower.code(),
            ..Default::default()
        };
        let topic = ottla_protocol::messages::fetch_response::FetchableTopicResponse {
            partitions: vec![partition],
            ..Default::default()
        };
        let rejected = ottla_protocol::messages::FetchResponse { responses: vec![topic], ..Default::default() };
        routes.update(&rejected.into());
        assert!(matches!(routes.find(&fetch("t", 0)), Route::Unknown(_)));
    }

    #[test]
    fn group_requests_go_to_coordinator() {
        let mut routes = Routes::default();
        let offsets = OffsetFetchRequest { group_id: "g".to_owned(), ..Default::default() }.into();
        let Route::Unknown(request) = routes.find(&offsets) else { panic!() };
        let RequestBody::FindCoordinator(request) = *request else { panic!("{request:?}") };
        assert_eq!(request.coordinator_keys, ["g"]);
        let found = FindCoordinatorResponse { host: "node-3".to_owned(), ..Default::default() };
        routes.update(&found.into());
        assert_eq!(host(routes.find(&offsets)), "node-3");
        routes
            .update(&OffsetFetchResponse { error_code: ErrorCode::NotCoordinator.code(), ..Default::default() }.into());
        assert!(matches!(routes.find(&offsets), Route::Unknown(_)));
        assert!(matches!(routes.find(&DeleteTopicsRequest::default().into()), Route::Anywhere));
    }
}
