//! Reads groups from their coordinator, using the same requests as `kafka-consumer-groups --describe`.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::{GroupDescription, GroupListing, GroupType, Now, VersionedRequest, requests};
use ottla_collections::{OrdMap, OrdSet};
use ottla_extension::rebalance::Restarts;
use ottla_extension::tags::{BRIEF_RESPONSE_TAG, IDLE_TAG, MONITORED_GROUPS_TAG, RESTARTS_TAG, UNMONITORED_GROUPS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{DescribeGroupsRequest, ListGroupsRequest, OffsetFetchResponse, ResponseBody};
use ottla_protocol::wire::UnknownTags;

use crate::group::Offsets;
use crate::query::{OMITTED, Query, Reply};
use crate::topic::Topic;

/// Bounds how long one request occupies the coordinator.
const GROUPS_PER_REQUEST: usize = 100;
/// The error of the groups that did not fit into a brief response. They are requested again.
const POSTPONED: ErrorCode = ErrorCode::MessageTooLarge;

type Results<T> = OrdMap<String, Result<T, ErrorCode>>;

/// Reads the groups of one coordinator.
#[derive(Debug)]
pub(crate) struct GroupQuery {
    broker: NodeId,
    /// A stack, so that one batch of groups is finished before the next is described.
    tasks: Vec<Task>,
    /// The number of groups that the broker has left out of its list. `None` if it has not responded to ListGroups, or
    /// is still loading its groups.
    pub(crate) unmonitored: Option<u64>,
    /// The index of each listed group. Ottla lists the groups without members first, in the order of their priority.
    pub(crate) indexes: OrdMap<String, usize>,
    /// The groups that are finished. Each named or listed group gets a result.
    pub(crate) results: Results<(GroupDescription, Offsets)>,
}

/// The work for one request.
#[derive(Debug)]
enum Task {
    /// Lists the monitored groups that the broker coordinates according to this `__consumer_offsets`.
    List {
        offsets_topic: Topic,
        max_empty: Option<u32>,
    },
    /// Describes groups as the type at this index of [`GroupType::ALL`].
    Describe(usize, Vec<String>),
    FetchOffsets(OrdMap<String, GroupDescription>),
    FetchShareOffsets(OrdMap<String, GroupDescription>),
}

impl GroupQuery {
    pub(crate) fn monitored(broker: NodeId, offsets_topic: &Topic, max_empty: Option<u32>) -> Self {
        let tasks = [Task::List { offsets_topic: offsets_topic.clone(), max_empty }].into();
        Self { broker, tasks, unmonitored: None, indexes: OrdMap::new(), results: Results::new() }
    }

    pub(crate) fn named(broker: NodeId, ids: &[String]) -> Self {
        let tasks = describe(0, ids).collect();
        Self { broker, tasks, unmonitored: None, indexes: OrdMap::new(), results: Results::new() }
    }

    fn on_listed(&mut self, offsets_topic: &Topic, reply: Reply) {
        let Ok(ResponseBody::ListGroups(response)) = reply else { return };
        if response.error_code != 0 {
            return;
        }

        self.unmonitored = match UNMONITORED_GROUPS_TAG.try_read(&response.unknown_tagged_fields) {
            // Apache Kafka lists all its groups.
            Ok(count) => Some(count.unwrap_or(0)),
            Err(_) => None,
        };

        let mut groups = Vec::from_iter(response.groups.into_iter().map(GroupListing::from));
        // Skip the groups that another broker coordinates now, because a former coordinator may still list them.
        groups.retain(|group| self.unmonitored.is_some() && offsets_topic.coordinator(&group.id) == Some(self.broker));
        self.indexes = groups.iter().map(|group| group.id.clone()).zip(0..).collect();

        for (index, group_type) in GroupType::ALL.into_iter().enumerate() {
            let ids = groups.extract_if(.., |group| group.group_type == group_type.name()).map(|group| group.id);
            self.tasks.extend(describe(index, &Vec::from_iter(OrdSet::from_iter(ids))));
        }
    }

    fn on_described(&mut self, index: usize, ids: Vec<String>, reply: Reply) {
        let missing = reply.as_ref().err().copied().unwrap_or(OMITTED);
        let mut described = reply.map(|response| GroupDescription::read(response, self.broker)).unwrap_or_default();

        let mut found = OrdMap::new();
        let mut of_other_type = Vec::new();
        let mut postponed = Vec::new();
        let has_progress = described.values().any(|result| !matches!(result, Err((POSTPONED, _))));
        for id in ids {
            match described.remove(&id).unwrap_or(Err((missing, None))) {
                Ok(description) => _ = found.insert(id, description),
                Err((POSTPONED, _)) if has_progress => postponed.push(id),
                Err((error, _)) if GroupType::may_differ_after(error) => of_other_type.push(id),
                Err((error, _)) => _ = self.results.insert(id, Err(error)),
            }
        }

        self.tasks.extend(describe(index, &postponed));
        if index + 1 < GroupType::ALL.len() {
            self.tasks.extend(describe(index + 1, &of_other_type));
        } else {
            self.results.extend(of_other_type.into_iter().map(|id| (id, Err(ErrorCode::GroupIdNotFound))));
        }

        let task = if GroupType::ALL[index] == GroupType::Share { Task::FetchShareOffsets } else { Task::FetchOffsets };
        self.tasks.extend((!found.is_empty()).then(|| task(found)));
    }

    fn on_offsets(&mut self, mut groups: OrdMap<String, GroupDescription>, reply: Reply) {
        let first_id = groups.keys().next().cloned().unwrap_or_default();
        let mut offsets = Results::new();
        let missing = reply.as_ref().err().copied().unwrap_or(OMITTED);

        if let Ok(ResponseBody::OffsetFetch(response)) = reply {
            // A broker that predates KIP-709 responds only for the first group, so request the others again.
            if response.groups.is_empty() && groups.len() > 1 {
                let first = groups.pop_first().into_iter().collect();
                self.tasks.push(Task::FetchOffsets(core::mem::replace(&mut groups, first)));
            }

            let mut uncommitted = requests::uncommitted_topics(&response);
            let mut restarts_by_group = read_restarts(&response);
            let mut idle_by_group = OrdMap::new();
            for group in &response.groups {
                let topics = group.topics.iter().map(|topic| (topic.name.as_str(), &topic.unknown_tagged_fields));
                idle_by_group.insert(group.group_id.clone(), read_idle_times(topics));
            }

            for (id, result) in requests::committed_offsets(response, &first_id) {
                let uncommitted_topics = uncommitted.remove(&id).unwrap_or_default();
                let restarts = restarts_by_group.remove(&id);
                let idle_ms = idle_by_group.remove(&id).unwrap_or_default();
                let activity = Offsets { uncommitted_topics, restarts, idle_ms, ..Offsets::default() };
                offsets.insert(id, result.map(|committed| Offsets { committed, ..activity }));
            }
        }

        let is_postponed = |id: &String| matches!(offsets.get(id), Some(Err(POSTPONED)));
        if groups.keys().any(is_postponed) && !groups.keys().all(is_postponed) {
            let (postponed, answered) = groups.into_iter().partition(|(id, _)| is_postponed(id));
            self.tasks.push(Task::FetchOffsets(postponed));
            groups = answered;
        }

        self.finish(groups, offsets, missing);
    }

    fn on_share_offsets(&mut self, groups: OrdMap<String, GroupDescription>, reply: Reply) {
        let mut offsets = Results::new();
        let missing = reply.as_ref().err().copied().unwrap_or(OMITTED);
        if let Ok(ResponseBody::DescribeShareGroupOffsets(response)) = reply {
            let mut idle_by_group = OrdMap::new();
            for group in &response.groups {
                let topics = group.topics.iter().map(|topic| (topic.topic_name.as_str(), &topic.unknown_tagged_fields));
                idle_by_group.insert(group.group_id.clone(), read_idle_times(topics));
            }

            for (id, result) in requests::share_offsets(response) {
                let idle_ms = idle_by_group.remove(&id).unwrap_or_default();
                offsets.insert(id, result.map(|share| Offsets { share, idle_ms, ..Offsets::default() }));
            }
        }

        self.finish(groups, offsets, missing);
    }

    fn finish(&mut self, groups: OrdMap<String, GroupDescription>, mut offsets: Results<Offsets>, missing: ErrorCode) {
        for (id, description) in groups {
            let offsets = offsets.remove(&id).unwrap_or(Err(missing));
            self.results.insert(id, offsets.map(|offsets| (description, offsets)));
        }
    }
}

impl Query for GroupQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        Some(match self.tasks.last()? {
            Task::List { max_empty, .. } => {
                let mut request = ListGroupsRequest::default();
                MONITORED_GROUPS_TAG.write(max_empty, &mut request.unknown_tagged_fields);
                request.into()
            }
            // The members of a classic group can have any amount of data of their own.
            Task::Describe(index, ids) if GroupType::ALL[*index] == GroupType::Classic => {
                let mut request = DescribeGroupsRequest { groups: ids.clone(), ..Default::default() };
                BRIEF_RESPONSE_TAG.mark(&mut request.unknown_tagged_fields);
                request.into()
            }
            Task::Describe(index, ids) => GroupType::ALL[*index].describe(ids.clone()),
            Task::FetchOffsets(groups) => requests::offset_fetch(groups.keys().cloned().collect()),
            Task::FetchShareOffsets(groups) => {
                requests::describe_share_offsets(groups.keys().cloned().collect()).into()
            }
        })
    }

    fn on_reply(&mut self, reply: Reply) {
        match self.tasks.pop().expect("a task stays on the stack while its request is in flight") {
            Task::List { offsets_topic, .. } => self.on_listed(&offsets_topic, reply),
            Task::Describe(index, ids) => self.on_described(index, ids, reply),
            Task::FetchOffsets(groups) => self.on_offsets(groups, reply),
            Task::FetchShareOffsets(groups) => self.on_share_offsets(groups, reply),
        }
    }
}

fn describe(index: usize, ids: &[String]) -> impl Iterator<Item = Task> {
    ids.chunks(GROUPS_PER_REQUEST).map(move |ids| Task::Describe(index, ids.to_vec()))
}

/// Returns the idle times in the entries of one group's topics.
fn read_idle_times<'a>(topics: impl Iterator<Item = (&'a str, &'a UnknownTags)>) -> OrdMap<Arc<str>, u64> {
    topics.filter_map(|(name, fields)| Some((name.into(), IDLE_TAG.read(fields)?))).collect()
}

/// Returns the restarts of each group by topic. The result has no groups if the coordinator cannot report restarts.
fn read_restarts(response: &OffsetFetchResponse) -> OrdMap<String, OrdMap<Arc<str>, Restarts>> {
    let mut by_group = OrdMap::new();
    if !BRIEF_RESPONSE_TAG.is_in(&response.unknown_tagged_fields) {
        return by_group;
    }

    for group in &response.groups {
        let mut by_topic = OrdMap::new();
        for topic in &group.topics {
            if let Some(restarts) = RESTARTS_TAG.read(&topic.unknown_tagged_fields) {
                by_topic.insert(topic.name.as_str().into(), restarts);
            }
        }
        by_group.insert(group.group_id.clone(), by_topic);
    }
    by_group
}
