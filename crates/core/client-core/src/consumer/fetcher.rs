//! Decides which request each partition needs next, and sends the requests.

use alloc::vec::Vec;
use core::mem;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::{ApiKey, FetchRequest};

use super::event::ConsumerEvent;
use super::partition::{FetchState, Partition};
use super::partitions::Slot;
use super::session::{FIRST_VERSION_WITH_SESSIONS, FetchEntry, FetchPlan, FetchSession};
use super::{Consumer, Request, queries};
use crate::clock::add_ms;
use crate::metadata::{Leader, Metadata};
use crate::network::{Call, Network, Peer};
use crate::topic::TopicPartition;

/// Minimum time to keep a preferred read replica. With a shorter time, the preference could expire every time before
/// the first fetch is sent to that replica.
const READ_REPLICA_MS_MIN: u32 = 1_000;

/// The next request that a partition needs, and the broker to send it to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Need {
    Committed,
    Reset(NodeId),
    Validation(NodeId),
    Records(NodeId),
}

/// The requests that the partitions need in one step.
#[derive(Default)]
struct Demand {
    due: OrdMap<(Peer, ApiKey), Vec<Slot>>,
    /// The brokers with a partition that is about to become fetchable. The next fetch from such a broker waits for that
    /// partition. Only one fetch per broker can be in flight, so a long poll that omitted the partition would delay it.
    held_back: OrdSet<Peer>,
    /// For each broker, the ids of the fetches whose records are still buffered.
    buffered: OrdMap<Peer, OrdSet<u64>>,
    /// Whether a partition needs a request that must wait until its buffer is empty.
    awaits_drain: bool,
    /// The partitions that need an initial position from `auto.offset.reset`, because the consumer has no group.
    unpositioned: Vec<Slot>,
}

impl Consumer {
    pub(super) fn query_partitions(&mut self, coordinator: Option<Peer>) {
        let mut demand = self.collect_demand(coordinator);
        if !demand.unpositioned.is_empty() {
            demand.unpositioned.into_iter().for_each(|slot| self.reset(slot, None));
            demand = self.collect_demand(coordinator);
        }

        demand.buffered.retain(|_, fetches| fetches.len() > self.config.prefetch_depth as usize);
        self.is_fetch_delayed = demand.awaits_drain || !demand.buffered.is_empty();

        for ((peer, api), slots) in demand.due {
            let is_in_flight =
                self.network.in_flight(peer).any(|it| matches!(it, Request::Query { call, .. } if call.api == api));
            let is_delayed = demand.held_back.contains(&peer) || demand.buffered.contains_key(&peer);
            if !(is_in_flight || (api == ApiKey::Fetch && is_delayed)) {
                self.send_query(Call::new(peer, api), &slots);
            }
        }
    }

    pub(super) fn report_partition_ends(&mut self) {
        if !self.config.enable_partition_eof {
            return;
        }

        for (name, partition) in self.partitions.iter_mut() {
            if let Some((position, end_offset)) = partition.position().zip(partition.end_offset)
                && position.offset >= end_offset
                && partition.reported_end.replace(position.offset) != Some(position.offset)
            {
                self.events.push_back(ConsumerEvent::PartitionEnd { partition: name.clone(), offset: position.offset });
            }
        }
    }

    /// Tells the brokers to drop the fetch sessions. Nothing waits for the responses, because brokers also evict idle
    /// sessions.
    pub(super) fn close_sessions(&mut self) {
        for (peer, plan) in mem::take(&mut self.sessions).into_iter().filter_map(|(peer, it)| Some((peer, it.close()?)))
        {
            let request = FetchRequest { max_wait_ms: 0, ..queries::fetch(&plan, &self.config) };
            self.network.send(Call::new(peer, ApiKey::Fetch), Request::CloseSession, |_| request);
        }
    }

    fn collect_demand(&mut self, coordinator: Option<Peer>) -> Demand {
        let is_assigned_by_id = self.joins_group() && !self.config.is_classic();
        let Self { network, config, partitions, .. } = self;
        let mut demand = Demand::default();
        for (slot, (name, partition)) in partitions.iter_mut().enumerate() {
            let (node, api) = match next_need(name, partition, network, is_assigned_by_id) {
                None => continue,
                Some(Need::Validation(_) | Need::Records(_)) if partition.is_paused => continue,
                Some(Need::Committed) if !config.has_group() => {
                    demand.unpositioned.push(slot);
                    continue;
                }
                Some(Need::Committed) => (None, ApiKey::OffsetFetch),
                Some(Need::Reset(node)) => (Some(node), ApiKey::ListOffsets),
                Some(Need::Validation(node)) => (Some(node), ApiKey::OffsetForLeaderEpoch),
                Some(Need::Records(node)) => (Some(node), ApiKey::Fetch),
            };

            let peer = node.map_or(coordinator, |node| network.connect(node).then_some(Peer::Broker(node)));
            let Some(peer) = peer else { continue };
            if partition.has_records() {
                demand.buffered.entry(peer).or_default().extend(partition.buffered_fetches());

                // Validating the position with OffsetForLeaderEpoch can move it, so delay that request until the
                // buffered records are consumed.
                if api != ApiKey::Fetch || partition.must_drain {
                    demand.held_back.insert(peer);
                    demand.awaits_drain = true;
                    continue;
                }
            }

            let is_idle = partition.request.is_none();
            let is_due = is_idle && network.clock.is_due(partition.retry_us);
            if is_due {
                demand.due.entry((peer, api)).or_default().push(slot);
            }

            if partition.failures == 0 && (api != ApiKey::Fetch || (is_idle && !is_due)) {
                demand.held_back.insert(peer);
            }
        }

        demand
    }

    #[allow(clippy::wildcard_enum_match_arm, reason = "only four APIs are used for partition queries")]
    fn send_query(&mut self, call: Call, slots: &[Slot]) {
        let number = self.next_request();

        // Wait at least 1 ms between requests, so that immediate empty responses cannot cause a busy loop.
        let retry_us = add_ms(self.network.clock.now_us(), 1);
        for slot in slots {
            let (_, partition) = self.partitions.at_mut(*slot);
            partition.request = Some(number);
            partition.retry_us = retry_us;
        }

        let Self { network, config, partitions, member, sessions, .. } = self;
        let requested: Vec<_> = slots.iter().map(|slot| partitions.at(*slot)).collect();
        let lacks_id = requested.iter().any(|(_, it)| it.topic_id.is_zero());

        // A fetch can block at the broker and delays the requests behind it, so extend every timeout by the fetch wait.
        let call = call.with_timeout(config.client.request_timeout_ms.saturating_add(config.fetch_max_wait_ms));
        let request = Request::Query { number, call };
        match call.api {
            ApiKey::Fetch => network.send(call.by_name_if(lacks_id), request, |version| {
                let uses_session = config.enable_fetch_sessions && version >= FIRST_VERSION_WITH_SESSIONS;
                let mut plan = plan_fetch(&requested, uses_session.then(|| sessions.entry(call.peer).or_default()));
                // The broker fills the response in request order, so list the least recently served partitions first
                // (KIP-74).
                plan.listed
                    .sort_by_cached_key(|entry| partitions.get(&entry.name).map(|partition| partition.served_by));
                queries::fetch(&plan, config)
            }),
            ApiKey::ListOffsets => network.send(call, request, |_| queries::list_offsets(&requested, config)),
            ApiKey::OffsetForLeaderEpoch => {
                network.send(call, request, |_| queries::offset_for_leader_epoch(&requested))
            }
            _ => network.send(call.by_name_if(lacks_id), request, |version| {
                queries::offset_fetch(&requested, config, member, version)
            }),
        };
    }
}

fn plan_fetch(requested: &[(&TopicPartition, &Partition)], session: Option<&mut FetchSession>) -> FetchPlan {
    let entries = requested.iter().filter_map(|(name, partition)| {
        let offset = partition.fetch_position()?.offset;
        Some(FetchEntry {
            name: (*name).clone(),
            topic_id: partition.topic_id,
            offset,
            leader_epoch: partition.leader_epoch(),
        })
    });

    let Some(session) = session else { return FetchPlan::sessionless(entries.collect()) };
    // Within a session, a broker does not repeat an unchanged end offset, so start a new session if a partition's end
    // offset is unknown. This also covers a re-created topic, whose partitions start over without an end offset.
    if requested.iter().any(|(_, it)| it.end_offset.is_none()) {
        session.restart();
    }

    session.plan(entries.collect())
}

fn next_need(
    name: &TopicPartition,
    partition: &mut Partition,
    network: &mut Network<Request>,
    is_assigned_by_id: bool,
) -> Option<Need> {
    let leader = update_from_metadata(name, partition, &mut network.metadata, is_assigned_by_id);
    match partition.state {
        FetchState::Initializing => network.metadata.topic(&name.topic).map(|_| Need::Committed),
        FetchState::AwaitingSeek => None,
        FetchState::Resetting(..) => Some(Need::Reset(leader?.node)),
        FetchState::Fetching(_) => {
            let leader = leader?;
            match partition.fetch_position()?.epoch.zip(leader.epoch) {
                // The position's leader epoch is newer than the cached metadata, so the metadata is stale.
                Some((read, current)) if read > current => {
                    network.metadata.request_update();
                    None
                }
                Some((read, current)) if read < current && !partition.is_validated => {
                    Some(Need::Validation(leader.node))
                }
                _ => Some(Need::Records(read_replica(partition, network).unwrap_or(leader.node))),
            }
        }
    }
}

/// Updates the partition's topic id and leader from the metadata, and returns the leader.
fn update_from_metadata(
    name: &TopicPartition,
    partition: &mut Partition,
    metadata: &mut Metadata,
    is_assigned_by_id: bool,
) -> Option<Leader> {
    let leader = metadata.find_leader(name);
    let topic_id = leader.map(|it| it.topic_id).or_else(|| Some(metadata.topic(&name.topic)?.id))?;
    if partition.topic_id.is_zero() {
        partition.topic_id = topic_id;
    } else if partition.topic_id != topic_id && !topic_id.is_zero() {
        // The topic was re-created. The consumer protocol assigns by id, so wait for a new assignment. In all other
        // cases the partition is assigned by name, so start over on the new topic.
        if is_assigned_by_id {
            return None;
        }
        partition.restart(topic_id);
    }

    leader.inspect(|leader| partition.update_leader(*leader))
}

/// Returns the preferred read replica, if any. The consumer falls back to the leader after `metadata.max.age.ms` or
/// when the replica is unreachable.
fn read_replica(partition: &mut Partition, network: &mut Network<Request>) -> Option<NodeId> {
    let (node, since_us) = partition.read_replica?;
    if partition.request.is_some() {
        return Some(node);
    }

    let is_unreachable = network.is_failing(Peer::Broker(node)) || !network.metadata.brokers.contains_key(&node);
    if !network.connect(node) && is_unreachable {
        partition.retry_us = network.retry_at(1);
        partition.read_replica = None;
    } else if add_ms(since_us, network.config.metadata_max_age_ms.max(READ_REPLICA_MS_MIN)) <= network.clock.now_us() {
        partition.read_replica = None;
    }

    partition.read_replica.map(|_| node)
}
