//! Reads groups from their coordinator, using the same requests as `kafka-consumer-groups --describe`.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;

use ottla_client_core::requests::{self, CommittedOffsets};
use ottla_client_core::{GroupDescription, GroupListing, Now, VersionedRequest};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ConsumerGroupDescribeRequest, DescribeGroupsRequest, ListGroupsRequest, ResponseBody};

use crate::query::{OMITTED, Query, Reply};
use crate::topic::Topic;

/// Bounds how long one request occupies the coordinator, and the size of its response.
const GROUPS_PER_REQUEST: usize = 100;

type Results<T> = BTreeMap<String, Result<T, ErrorCode>>;

/// Reads the groups of one coordinator.
#[derive(Debug)]
pub(crate) struct GroupQuery {
    broker: NodeId,
    /// A stack, so that one batch of groups is finished before the next is described.
    tasks: Vec<Task>,
    /// False if the broker has not responded to ListGroups, or is still loading its groups.
    pub(crate) has_listed: bool,
    /// The groups that are finished. Each named or listed group gets a result.
    pub(crate) results: Results<(GroupDescription, CommittedOffsets)>,
}

/// The work for one request.
#[derive(Debug)]
enum Task {
    /// Lists the groups that the broker coordinates according to this `__consumer_offsets`.
    List(Topic),
    Describe(Protocol, Vec<String>),
    FetchOffsets(BTreeMap<String, GroupDescription>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Protocol {
    Classic,
    Consumer,
}

impl GroupQuery {
    pub(crate) fn all(broker: NodeId, offsets_topic: &Topic) -> Self {
        let tasks = [Task::List(offsets_topic.clone())].into();
        Self { broker, tasks, has_listed: false, results: Results::new() }
    }

    pub(crate) fn named(broker: NodeId, ids: &[String]) -> Self {
        let tasks = describe(Protocol::Consumer, ids).collect();
        Self { broker, tasks, has_listed: false, results: Results::new() }
    }

    fn on_listed(&mut self, offsets_topic: &Topic, reply: Reply) {
        let Ok(ResponseBody::ListGroups(response)) = reply else { return };
        self.has_listed = response.error_code == 0;
        let mut groups = Vec::from_iter(response.groups.into_iter().map(GroupListing::from));
        // Skip the groups that another broker coordinates now, because a former coordinator may still list them.
        groups.retain(|group| self.has_listed && offsets_topic.coordinator(&group.id) == Some(self.broker));
        // Skip Apache Kafka's share and streams groups, which are described through other APIs.
        for (group_type, protocol) in [("classic", Protocol::Classic), ("consumer", Protocol::Consumer)] {
            let ids = groups.extract_if(.., |group| group.group_type == group_type).map(|group| group.id);
            self.tasks.extend(describe(protocol, &Vec::from_iter(BTreeSet::from_iter(ids))));
        }
    }

    fn on_described(&mut self, protocol: Protocol, ids: Vec<String>, reply: Reply) {
        let (mut described, missing) = (Results::new(), reply.as_ref().err().copied().unwrap_or(OMITTED));
        if let Ok(ResponseBody::ConsumerGroupDescribe(response)) = reply {
            let groups = response.groups.into_iter();
            described.extend(groups.map(|it| (it.group_id.clone(), GroupDescription::consumer(it, self.broker))));
        } else if let Ok(ResponseBody::DescribeGroups(response)) = reply {
            let groups = response.groups.into_iter();
            described.extend(groups.map(|it| (it.group_id.clone(), GroupDescription::classic(it, self.broker))));
        }
        let (mut found, mut classic) = (BTreeMap::new(), Vec::new());
        for id in ids {
            match described.remove(&id).unwrap_or(Err(missing)) {
                Ok(description) => _ = found.insert(id, description),
                Err(ErrorCode::GroupIdNotFound | ErrorCode::UnsupportedVersion) if protocol == Protocol::Consumer => {
                    classic.push(id);
                }
                Err(error) => _ = self.results.insert(id, Err(error)),
            }
        }
        self.tasks.extend(describe(Protocol::Classic, &classic));
        self.tasks.extend((!found.is_empty()).then_some(Task::FetchOffsets(found)));
    }

    fn on_offsets(&mut self, mut groups: BTreeMap<String, GroupDescription>, reply: Reply) {
        let first_id = groups.keys().next().cloned().unwrap_or_default();
        let (mut offsets, missing) = (Results::new(), reply.as_ref().err().copied().unwrap_or(OMITTED));
        if let Ok(ResponseBody::OffsetFetch(response)) = reply {
            // A broker that predates KIP-709 responds only for the first group, so request the others again.
            if response.groups.is_empty() && groups.len() > 1 {
                let first = groups.pop_first().into_iter().collect();
                self.tasks.push(Task::FetchOffsets(core::mem::replace(&mut groups, first)));
            }
            offsets = requests::committed_offsets(response, &first_id);
        }
        for (id, description) in groups {
            let committed = offsets.remove(&id).unwrap_or(Err(missing));
            self.results.insert(id, committed.map(|committed| (description, committed)));
        }
    }
}

impl Query for GroupQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        Some(match self.tasks.last()? {
            Task::List(_) => ListGroupsRequest::default().into(),
            Task::Describe(Protocol::Classic, ids) => {
                DescribeGroupsRequest { groups: ids.clone(), ..Default::default() }.into()
            }
            Task::Describe(Protocol::Consumer, ids) => {
                ConsumerGroupDescribeRequest { group_ids: ids.clone(), ..Default::default() }.into()
            }
            Task::FetchOffsets(groups) => requests::offset_fetch(groups.keys().cloned().collect()),
        })
    }

    fn on_reply(&mut self, reply: Reply) {
        match self.tasks.pop().expect("a task stays on the stack while its request is in flight") {
            Task::List(offsets_topic) => self.on_listed(&offsets_topic, reply),
            Task::Describe(protocol, ids) => self.on_described(protocol, ids, reply),
            Task::FetchOffsets(groups) => self.on_offsets(groups, reply),
        }
    }
}

fn describe(protocol: Protocol, ids: &[String]) -> impl Iterator<Item = Task> {
    ids.chunks(GROUPS_PER_REQUEST).map(move |ids| Task::Describe(protocol, ids.to_vec()))
}
