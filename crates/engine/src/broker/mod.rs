//! A node's broker: it registers with the controller, hosts replicas, and serves clients from them.
//!
//! | life | what happened | next life | what follows |
//! |---|---|---|---|
//! | `New` | the node starts | `Starting` | |
//! | `Starting` | the metadata is up to date | `Registering` | BrokerRegistration |
//! | `Registering` | the controller took it, and the metadata says so | `Recovering` | every hosted log is opened; strays are set aside |
//! | `Recovering` | the last log is open, or found unusable | `Unfencing` | BrokerHeartbeat that wants to serve; AllocateProducerIds |
//! | `Unfencing` | the metadata says that this broker is unfenced | `Serving` | `Ready` |
//! | `Serving` | the node stops, and the controller is another | `HandingOver` | BrokerHeartbeat that wants to stop |
//! | `HandingOver` | others lead what this broker led, or none can | `Stopping` | as below |
//! | any | the node stops | `Stopping` | everything parked is answered |
//!
//! It learns of the cluster from committed metadata alone, and changes it by requests to the controller alone
//! ([`channel`]), be that this node's or another's. Each kind of state has its owner: the replicas, and the requests that wait,
//! by API. What a request waits for is data with a condition and perhaps a deadline; nothing below calls up into it.

mod changes;
mod channel;
mod cleaner;
mod cleaning;
mod deletions;
mod directories;
mod disk_space;
mod fetchers;
mod folders;
mod heartbeats;
mod in_sync;
mod life;
mod on_demand;
mod producer_ids;
mod reminders;
mod replies;
mod reports;
mod requests;
#[cfg(test)]
mod tests;
mod withdrawals;

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_protocol::ids::{BrokerEpoch, NodeId, Uuid};
use ottla_protocol::log::{DiskJob, FoundLog, LogId};

use crate::config::NodeConfig;
use crate::context::{Context, Timer};
use crate::effect::Effect;
use crate::fetch::Fetches;
use crate::group::GroupReport;
use crate::group::coordinator::Coordinator;
use crate::group::lag::{Fetching, Member, QUIET_MS};
use crate::input::RequestId;
use crate::metadata::Image;
use crate::produce::Produces;
use crate::query::Queries;
use crate::replica::{Completion, LeaderReport, Replica, Replicas, ReplicationReport, Waiter};
use crate::time::Mono;

use channel::ControllerChannel;
use cleaner::Cleaner;
use deletions::Deletions;
use disk_space::FullFolders;
use fetchers::Fetchers;
use heartbeats::Heartbeats;
use in_sync::IsrProposals;
use life::Life;
use on_demand::TopicsOnDemand;
use producer_ids::ProducerIdBlocks;
use reminders::Reminders;
use replies::HeldReply;
use withdrawals::Withdrawals;

/// The broker of one node.
#[derive(Debug)]
pub(crate) struct Broker {
    node: NodeId,
    /// Names this run of the process among all runs of the node (KIP-631).
    incarnation_id: Uuid,
    /// The node's own settings, without what was changed while it runs.
    properties: Arc<NodeConfig>,
    life: Life,
    /// The epoch of the registration, once the controller took it.
    epoch: Option<BrokerEpoch>,
    /// The epoch of the life before, if it ended in good order.
    former_epoch: Option<i64>,
    /// The broker is registering a second time, because the clean shutdown that it claimed has lost records.
    is_reregistering: bool,
    /// When the controller first answered to a registration.
    registering_since: Option<Mono>,
    channel: ControllerChannel,
    heartbeats: Heartbeats,
    /// When a stopping broker ends, whatever the controller says.
    hand_over_until: Mono,
    replicas: Replicas,
    produces: Produces,
    fetches: Fetches,
    queries: Queries,
    groups: Coordinator,
    cleaner: Cleaner,
    producer_ids: ProducerIdBlocks,
    on_demand: TopicsOnDemand,
    reminders: Reminders,
    /// Logs being opened.
    opening: BTreeSet<LogId>,
    /// Logs whose folder is none of this node's any more. They begin anew once another node leads.
    without_folder: BTreeSet<LogId>,
    deletions: Deletions,
    /// What this node follows others for.
    fetchers: Fetchers,
    isr_proposals: IsrProposals,
    /// Logs whose folder the controller may not know.
    moved: BTreeSet<LogId>,
    withdrawals: Withdrawals,
    held_replies: Vec<HeldReply>,
    /// What the disks held at the start, until it is known which of it belongs here.
    found: Vec<FoundLog>,
    /// Log folders that work.
    online_folders: BTreeSet<Uuid>,
    /// Those that failed, for the rest of the node to hear of.
    failed_folders: Vec<Uuid>,
    /// Folders that work and are full.
    full_folders: FullFolders,
}

impl Broker {
    /// A broker before its start. `seed` is a different one for every run of the node.
    pub(crate) fn new(properties: Arc<NodeConfig>, incarnation_id: Uuid, seed: u128) -> Self {
        Self {
            node: properties.node_id,
            incarnation_id,
            life: Life::New,
            epoch: None,
            former_epoch: None,
            is_reregistering: false,
            registering_since: None,
            channel: ControllerChannel::default(),
            heartbeats: Heartbeats::default(),
            hand_over_until: Mono::default(),
            replicas: Replicas::default(),
            produces: Produces::default(),
            fetches: Fetches::new(properties.max_incremental_fetch_session_cache_slots, seed),
            queries: Queries::default(),
            groups: Coordinator::new(seed),
            cleaner: Cleaner::default(),
            producer_ids: ProducerIdBlocks::default(),
            on_demand: TopicsOnDemand::default(),
            reminders: Reminders::default(),
            opening: BTreeSet::new(),
            without_folder: BTreeSet::new(),
            deletions: Deletions::default(),
            fetchers: Fetchers::default(),
            isr_proposals: IsrProposals::default(),
            moved: BTreeSet::new(),
            withdrawals: Withdrawals::default(),
            held_replies: Vec::new(),
            found: Vec::new(),
            online_folders: BTreeSet::new(),
            failed_folders: Vec::new(),
            full_folders: FullFolders::default(),
            properties,
        }
    }

    /// The epoch of the registration, once the controller took it.
    pub(crate) const fn epoch(&self) -> Option<BrokerEpoch> {
        self.epoch
    }

    /// When [`Self::tick`] is wanted for the groups; the rest stands in the node's timers.
    pub(crate) fn next_deadline(&self) -> Option<Mono> {
        self.groups.next_deadline()
    }

    /// How the partitions of this broker are replicated.
    pub(crate) fn replication(&self, image: &Image) -> ReplicationReport {
        ReplicationReport { withdrawn: self.withdrawals.count(), ..self.replicas.report(image) }
    }

    /// A partition that this broker leads.
    pub(crate) fn leader_report(&self, log: LogId) -> Option<LeaderReport> {
        self.replicas.get(log)?.leader_report()
    }

    /// Every group of consumers that this broker coordinates.
    pub(crate) fn groups(&self) -> Vec<GroupReport> {
        self.groups.reports()
    }

    /// One group; `None` unless this broker coordinates it.
    pub(crate) fn group(&self, id: &str, image: &Image) -> Option<GroupReport> {
        self.groups.report(id, image)
    }

    /// Whether a member's client has recently received records of a partition.
    pub(crate) fn fetching(&self, log: LogId, member: &Member, now: Mono) -> Fetching {
        let last = self.fetches.last_fed(log, &member.client_id, &member.client_host);
        // With follower fetching (KIP-392) even the leader does not see every consumer.
        let sees_all =
            !self.properties.replication.reads_from_nearest && self.replicas.get(log).is_some_and(Replica::is_leader);
        match last {
            Some(at) if now < at.plus_ms(QUIET_MS) => Fetching::Yes,
            Some(_) | None if sees_all => Fetching::No,
            Some(_) | None => Fetching::Unknown,
        }
    }

    /// The log folders that failed since the last call.
    pub(crate) fn take_failed_folders(&mut self) -> Vec<Uuid> {
        core::mem::take(&mut self.failed_folders)
    }

    /// Writes what the coordinators of groups have gathered during a step.
    pub(crate) fn write_groups(&mut self, cx: &mut Context<'_>) {
        self.groups.write_all(&mut self.replicas, cx);
    }

    /// A client is gone: what it asked for and waits for is dropped. Batches on their way to a log still get there.
    pub(crate) fn forget(&mut self, id: RequestId, cx: &mut Context<'_>) {
        self.groups.forget(id, cx);
        self.fetches.forget(id, cx);
        self.queries.forget(id);
        self.on_demand.forget(id);
        self.producer_ids.forget(id);
        self.held_replies.retain(|reply| reply.request != id);
    }

    /// Carries out what is due.
    pub(crate) fn tick(&mut self, cx: &mut Context<'_>) {
        self.groups.tick(cx);
        while let Some(timer) = cx.timers.take_due(cx.now.mono) {
            match timer {
                Timer::Retention => self.apply_retention(cx),
                Timer::Clean(log) => {
                    self.cleaner.time_came(log);
                    self.clean_what_is_due(cx);
                }
                Timer::Flush(log) => {
                    if let Some(replica) = self.replicas.get_mut(log) {
                        replica.flush_by_time(cx.now, cx.effects);
                    }
                }
                Timer::Open(log) => {
                    let waits = |replica: &&Replica| replica.is_opening() || replica.is_realigning();
                    if let Some(replica) = self.replicas.get(log).filter(waits) {
                        cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
                    }
                }
                Timer::Produce(id) => self.produces.expire(id, cx),
                Timer::Fetch(id) => self.fetches.wake(id, &self.replicas, cx),
                Timer::DeleteRecords(id) => self.queries.deletion_expired(id, cx),
                Timer::Register => self.register(),
                Timer::Heartbeat => self.heartbeat_if_needed(cx),
                Timer::HandOver => self.give_up_hand_over_if_due(cx),
                Timer::InSync => self.look_for_lagging_followers(cx),
                Timer::Withdrawals => self.check_withdrawals(cx),
                Timer::IsrRetry => self.retry_isr_proposals(),
                Timer::Fetcher(leader) => self.fetchers.time_came(leader),
            }
        }
    }

    /// Tells whoever waited for an append that the wait is over.
    fn complete(&mut self, done: Vec<Completion>, cx: &mut Context<'_>) {
        for completion in done {
            match completion.waiter {
                Waiter::Produce(_) => self.produces.complete([completion], &self.replicas, cx),
                Waiter::Coordinator(log) => self.groups.written(log, completion.outcome.map(|_| ()), cx),
            }
        }
    }
}
