//! Tracks which of a share group's partitions have state at the share coordinator.
//!
//! A change has three steps. The group records its intent (*initializing* or *deleting*), the coordinator sends the
//! operations once that record is committed, and the group records the result. If a change is interrupted, the group
//! therefore still knows all state that may exist. The next heartbeat or admin request starts the change again.
//!
//! The group epoch serves as the state epoch. A topic changes as a whole, and a group makes one change at a time.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::group::GroupRecord;
use ottla_protocol::ids::{LogId, Offset, PartitionId, TopicId};
use ottla_protocol::messages::share_group_state_partition_metadata_value::{TopicInfo, TopicPartitionsInfo};
use ottla_protocol::messages::{ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue};

use super::{Context, DurableState, Pending, ShareGroup};
use crate::api::ApiError;
use crate::budget::Growth;
use crate::calls::persister::StateOperation;
use crate::coordinators::group::assign::Partitions;
use crate::coordinators::group::modern::{AnyGroup as _, Change, Outcome, Trigger};
use crate::coordinators::group::text_bytes;
use crate::metadata::image::{Topic, Topics};

/// The delay before a failed initialization is started again.
const RETRY_BACKOFF_MS: i64 = 5_000;
/// The memory of a share-partition's state. The share coordinator holds it, but only the group knows which client has
/// caused it. Both kinds of coordinator are spread over the same brokers, so it counts toward the group's memory.
const SHARE_PARTITION_BYTES: usize = 512;

/// The operations of one change.
pub(in crate::coordinators::group) type StateOperations = Vec<(LogId, StateOperation)>;

/// Decides whether the state of further partitions fits into the memory.
type Admit<'a> = &'a mut dyn FnMut(Growth) -> Result<(), ApiError>;

type TopicStates = OrdMap<TopicId, TopicState>;

/// The partitions of a topic that have state, or may have. A topic with neither kind of partition is being deleted.
#[derive(Debug, Clone, PartialEq, Default)]
pub(super) struct TopicState {
    name: String,
    initializing: OrdSet<PartitionId>,
    initialized: OrdSet<PartitionId>,
}

impl TopicState {
    fn is_deleting(&self) -> bool {
        self.initializing.is_empty() && self.initialized.is_empty()
    }
}

impl ShareGroup {
    /// Returns the initialized partitions of each topic.
    pub(in crate::coordinators::group) fn initialized(&self) -> impl Iterator<Item = (TopicId, &OrdSet<PartitionId>)> {
        let topics = self.durable.protocol.topics.iter().map(|(id, topic)| (*id, &topic.initialized));
        topics.filter(|(_, partitions)| !partitions.is_empty())
    }

    pub(in crate::coordinators::group) fn initialized_of(&self, topic: TopicId) -> Option<&OrdSet<PartitionId>> {
        self.durable.protocol.topics.get(&topic).map(|topic| &topic.initialized)
    }

    /// Returns the topics for which the share coordinator may hold state.
    pub(in crate::coordinators::group) fn topics_with_state(&self) -> OrdSet<TopicId> {
        self.durable.protocol.topics.keys().copied().collect()
    }

    /// Returns the existing topics that any member subscribes to.
    pub(super) fn subscribed<'a>(&self, cx: &Context<'a>) -> impl Iterator<Item = &'a Arc<Topic>> {
        self.durable.protocol.names.keys().filter_map(|name| cx.topics.by_name(name))
    }

    /// Returns the initialized partitions of the subscribed topics.
    pub(super) fn assignable(&self, cx: &Context<'_>) -> Partitions {
        self.subscribed(cx).filter_map(|topic| Some((topic.id, self.initialized_of(topic.id)?.clone()))).collect()
    }

    /// Returns the subscribed topics that have a partition without state.
    fn uninitialized<'a>(&self, cx: &Context<'a>) -> impl Iterator<Item = &'a Arc<Topic>> {
        self.subscribed(cx)
            .filter(|topic| self.initialized_of(topic.id).map_or(0, OrdSet::len) < topic.partitions.len())
    }

    /// Returns whether an initialization is due or in progress.
    pub(super) fn needs_initialization(&self, cx: &Context<'_>) -> bool {
        // A new subscription, topic or partition bumps the group epoch.
        self.transient.initialized_epoch != Some(self.epoch())
            && self.transient.retry_at.is_none_or(|at| at <= cx.now.mono)
            && self.uninitialized(cx).next().is_some()
    }

    /// Begins to initialize the subscribed partitions that have no state, if there are any and `admit` accepts their
    /// memory.
    pub(in crate::coordinators::group) fn begin_initialization(
        &mut self,
        admit: Admit<'_>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> StateOperations {
        if self.transient.pending.is_some() || self.transient.retry_at.is_some_and(|at| cx.now.mono < at) {
            return Vec::new();
        }
        if !self.needs_initialization(cx) {
            self.transient.initialized_epoch = Some(self.epoch());
            return Vec::new();
        }

        match self.plan_initialization(self.uninitialized(cx), OrdMap::new(), admit, cx) {
            Ok((topics, start_offsets)) => self.initialize(&topics, start_offsets, Pending::Subscription, out),
            Err(error) => {
                self.on_initialization_failed(error.message, cx, out);
                Vec::new()
            }
        }
    }

    /// Begins to set the start offsets of existing partitions, creating the group if needed. The group must be empty.
    pub(in crate::coordinators::group) fn begin_reset(
        &mut self,
        start_offsets: OrdMap<LogId, Option<Offset>>,
        admit: Admit<'_>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> Result<StateOperations, ApiError> {
        let ids: OrdSet<TopicId> = start_offsets.keys().map(|log| log.topic_id).collect();
        let (topics, start_offsets) =
            self.plan_initialization(ids.into_iter().filter_map(|id| cx.topics.by_id(id)), start_offsets, admit, cx)?;
        if self.is_dead() {
            self.create(out);
        }

        // The new epoch fences the state that partition leaders have cached (KAFKA-20910).
        self.on_members_left(Trigger::OffsetsReset, cx, out);
        Ok(self.initialize(&topics, start_offsets, Pending::Administration, out))
    }

    /// Returns the topic states with the uninitialized partitions of `topics` marked as initializing, and adds those
    /// partitions to `start_offsets`.
    fn plan_initialization<'a>(
        &self,
        topics: impl Iterator<Item = &'a Arc<Topic>>,
        mut start_offsets: OrdMap<LogId, Option<Offset>>,
        admit: Admit<'_>,
        cx: &Context<'_>,
    ) -> Result<(TopicStates, OrdMap<LogId, Option<Offset>>), ApiError> {
        let mut states = self.durable.protocol.topics.clone();
        for topic in topics {
            let state = states
                .entry(topic.id)
                .or_insert_with(|| TopicState { name: topic.name.to_string(), ..Default::default() });
            state.initializing = topic.iter().map(|(id, _)| id).filter(|id| !state.initialized.contains(id)).collect();

            // A partition that is added later must not skip the records that it has received since (KAFKA-20742).
            let start_offset = (!state.initialized.is_empty()).then_some(Offset::ZERO);
            for partition in &state.initializing {
                start_offsets.entry(LogId { topic_id: topic.id, partition: *partition }).or_insert(start_offset);
            }
        }

        // A topic can be listed twice, each time with its id, name and lengths.
        if size_bytes(&states, |name| 2 * (32 + name.len()), size_of::<i32>()) > cx.settings.member_max_bytes {
            let message = "The share group has too many partitions for its record. Delete the offsets of unused \
                 topics, or raise message.max.bytes.";
            return Err(ApiError::new(ErrorCode::PolicyViolation, message));
        }

        let existing = &self.durable.protocol.topics;
        let bytes = held_bytes(&states).saturating_sub(held_bytes(existing)) as u64;
        admit(if existing.is_empty() { Growth::New(bytes) } else { Growth::Existing(bytes) })?;
        Ok((states, start_offsets))
    }

    fn initialize(
        &mut self,
        topics: &TopicStates,
        start_offsets: OrdMap<LogId, Option<Offset>>,
        pending: Pending,
        out: &mut Outcome,
    ) -> StateOperations {
        self.write(record(&self.id, Some(topics)), out);
        self.transient.pending = Some(pending);
        let state_epoch = self.epoch();
        let operation = |(log, start_offset)| (log, StateOperation::Initialize { state_epoch, start_offset });
        start_offsets.into_iter().map(operation).collect()
    }

    /// Begins to delete the state of some of the [`Self::topics_with_state`]. The group must be empty.
    pub(in crate::coordinators::group) fn begin_deletion(
        &mut self,
        ids: &OrdSet<TopicId>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) -> StateOperations {
        let mut states = self.durable.protocol.topics.clone();
        let mut operations = Vec::new();
        for topic in ids.iter().filter_map(|id| cx.topics.by_id(*id)) {
            states.insert(topic.id, TopicState { name: topic.name.to_string(), ..Default::default() });
            operations.extend(
                topic.iter().map(|(partition, _)| (LogId { topic_id: topic.id, partition }, StateOperation::Delete)),
            );
        }

        if !operations.is_empty() {
            self.write(record(&self.id, Some(&states)), out);
            self.transient.pending = Some(Pending::Administration);
        }

        operations
    }

    /// Ends the pending change, given the result for each of its topics.
    pub(in crate::coordinators::group) fn end_change(
        &mut self,
        results: &OrdMap<TopicId, Result<(), ErrorCode>>,
        cx: &Context<'_>,
        out: &mut Outcome,
    ) {
        let mut states = self.durable.protocol.topics.clone();
        states.retain(|id, state| {
            let is_done = results.get(id).is_some_and(Result::is_ok);
            if is_done {
                state.initialized.append(&mut state.initializing);
            }
            !(is_done && state.is_deleting())
        });

        if states != self.durable.protocol.topics {
            self.write(record(&self.id, Some(&states)), out);
            self.transient.is_fully_assigned = false;
        }

        let failure = results.iter().find_map(|(id, result)| Some((cx.topics.by_id(*id)?, result.err()?)));
        if let (Some(Pending::Subscription), Some((topic, code))) = (self.transient.pending.take(), failure) {
            let reason = format!("The share coordinator could not initialize topic {}: {}.", topic.name, code.name());
            self.on_initialization_failed(reason, cx, out);
        }
    }

    fn on_initialization_failed(&mut self, reason: String, cx: &Context<'_>, out: &mut Outcome) {
        self.transient.retry_at = Some(cx.now.mono.plus_ms(RETRY_BACKOFF_MS));
        out.changes.push(Change::InitializationFailed { reason });
    }

    /// Forgets the topics that no longer exist, and returns the record to write, if any. The share coordinators delete
    /// the state of such topics by themselves.
    pub(in crate::coordinators::group) fn forget_deleted_topics(&mut self, topics: &Topics) -> Vec<GroupRecord> {
        let mut out = Outcome::default();
        if self.durable.protocol.topics.keys().any(|id| topics.by_id(*id).is_none()) {
            let mut states = self.durable.protocol.topics.clone();
            states.retain(|id, _| topics.by_id(*id).is_some());
            self.write(record(&self.id, Some(&states)), &mut out);
        }
        out.records
    }
}

fn held_bytes(states: &TopicStates) -> usize {
    size_bytes(states, |name| size_of::<TopicState>() + text_bytes(name), SHARE_PARTITION_BYTES)
}

fn size_bytes(states: &TopicStates, of_name: fn(&str) -> usize, partition_bytes: usize) -> usize {
    let of_topic =
        |it: &TopicState| of_name(&it.name) + partition_bytes * (it.initializing.len() + it.initialized.len());
    states.values().map(of_topic).sum()
}

/// Builds the record of a group's topic states, or its tombstone.
pub(super) fn record(group_id: &str, states: Option<&TopicStates>) -> GroupRecord {
    let value = states.map(|states| {
        let list = |select: fn(&TopicState) -> &OrdSet<PartitionId>| {
            let topics = states.iter().filter(|(_, state)| !select(state).is_empty());
            let topics = topics.map(|(topic_id, state)| TopicPartitionsInfo {
                topic_id: *topic_id,
                topic_name: state.name.clone(),
                partitions: select(state).iter().map(|id| id.get()).collect(),
                ..Default::default()
            });
            topics.collect()
        };

        let deleting = states.iter().filter(|(_, state)| state.is_deleting());
        let deleting =
            deleting.map(|(id, it)| TopicInfo { topic_id: *id, topic_name: it.name.clone(), ..Default::default() });
        ShareGroupStatePartitionMetadataValue {
            initializing_topics: list(|state| &state.initializing),
            initialized_topics: list(|state| &state.initialized),
            deleting_topics: deleting.collect(),
            ..Default::default()
        }
    });

    let key = ShareGroupStatePartitionMetadataKey { group_id: group_id.to_string(), ..Default::default() };
    GroupRecord::SharePartitions(key, value)
}

pub(super) fn replay(durable: &mut DurableState, value: Option<&ShareGroupStatePartitionMetadataValue>) {
    let mut states = TopicStates::new();
    let named = |name: &String| TopicState { name: name.clone(), ..Default::default() };
    if let Some(value) = value {
        states.extend(value.deleting_topics.iter().map(|it| (it.topic_id, named(&it.topic_name))));
        for (list, is_initialized) in [(&value.initializing_topics, false), (&value.initialized_topics, true)] {
            for topic in list {
                let state = states.entry(topic.topic_id).or_insert_with(|| named(&topic.topic_name));
                let partitions = if is_initialized { &mut state.initialized } else { &mut state.initializing };
                partitions.extend(topic.partitions.iter().copied().map(PartitionId::new));
            }
        }
    }

    durable.held_bytes = durable.held_bytes + held_bytes(&states) - held_bytes(&durable.protocol.topics);
    durable.protocol.topics = states;
}
