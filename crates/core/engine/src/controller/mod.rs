//! The active controller, which generates metadata records while this node leads the quorum.
//!
//! Clients and brokers, including this node's own broker, send it [requests]. The controller's image runs ahead of the
//! committed image: it includes every record emitted so far, so each operation sees the effects of earlier uncommitted
//! ones. An operation's records normally form one batch and therefore commit atomically. A response is held until
//! the records that it depends on are committed.
//!
//! [requests]: crate::interface::controller::ControllerRequest

mod acls;
mod activation;
mod alter_partition;
mod auto_replication;
mod balancer;
mod causes;
mod clocks;
mod configs;
mod credentials;
mod directories;
mod elections;
mod feature_updates;
mod features;
mod heartbeats;
mod history;
mod ids;
mod leadership;
mod membership;
mod memory;
mod mutation_quota;
mod operation_state;
mod partition_change;
mod partitions;
mod placement;
mod producer_ids;
mod quotas;
mod racks;
mod reassignments;
mod recovery;
mod registration;
mod requests;
mod restored_topics;
mod sessions;
mod statuses;
#[cfg(test)]
pub(crate) mod tests;
mod topics;
mod voters;

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_access::quota::Throttler;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{NodeId, Offset, Timestamp};
use ottla_protocol::messages::voters_record::Voter;
use ottla_protocol::messages::{ConfigRecord, MetadataRecord};
use ottla_storage_api::memory::MemoryPool;

use crate::api::{ApiError, MAX_RECORDS_PER_OPERATION};
use crate::budget::Budgets;
use crate::config::{BalancerConfig, Layers, NodeConfig};
use crate::metadata::{self, ConfigResource, Image, ReplayError};
use crate::primitives::time::Mono;
use crate::quorum::raft::Raft;
use crate::quorum::raft::batches::VersionedRecord;

pub(crate) use balancer::SurveyRequest;
pub(crate) use causes::UncommittedCauses;
pub(crate) use configs::{BrokerUpdate, broker_updates};
pub(crate) use recovery::LogRequest;

use balancer::Balancer;
use history::History;
use ids::IdSource;
use recovery::Recoveries;
use requests::Pending;
use sessions::Sessions;
use voters::VoterChanges;

/// The context of one controller operation.
#[derive(Debug, Clone, Copy)]
struct Operation {
    /// The offset of the operation's first record.
    base_offset: Offset,
    now: Mono,
    /// The same time by the wall clock.
    wall: Timestamp,
    /// The finalized `kraft.version`. It is stored in Raft control records, which the controller's image does not
    /// replay.
    kraft_version: i16,
    /// Whether the request comes from this node's own broker.
    is_local: bool,
}

/// The active controller. It exists from its election until the node loses the leadership of the quorum.
///
/// An operation passes through three states. Its records are *emitted* into `records`, then *appended*, which moves the
/// operation to `pending`, and then *committed*, which releases its response. Invariants:
///
/// - `image` is the committed image, plus the appended records, plus the emitted ones. A failed append rebuilds it.
/// - `records` is empty between operations.
/// - `pending` is in log order.
/// - A record is valid for `image` before it is emitted.
#[derive(Debug)]
pub(crate) struct Controller {
    image: Image,
    config: Arc<NodeConfig>,
    /// The settings of the balancer and the states of the brokers, as of `image`.
    settings: BalancerConfig,
    balancer: Balancer,
    ids: IdSource,
    /// Records that have been emitted but not yet appended.
    records: Vec<VersionedRecord>,
    /// Operations waiting for a commit, in log order.
    pending: VecDeque<Pending>,
    sessions: Sessions,
    /// The time of the current operation, which the statuses of the brokers depend on.
    now: Mono,
    /// One entry per registered broker.
    histories: OrdMap<NodeId, History>,
    clocks: clocks::Clocks,
    /// The offset of the record of the last request for maintenance, or of this controller's first record.
    confirmation_offset: Offset,
    /// Whether the current operation moves `confirmation_offset`.
    needs_confirmation: bool,
    recoveries: Recoveries,
    voter_changes: VoterChanges,
    /// How much of the mutation quota each client has used. A new controller starts from zero.
    mutations: Throttler,
    budgets: Budgets,
    /// The voter set to write to the log for an upgrade to `kraft.version` 1.
    voters_for_log: Option<Vec<Voter>>,
    /// Whether some partition may have a non-preferred leader.
    has_imbalance: bool,
    /// When the next automatic leader rebalance is due.
    rebalance_at: Option<Mono>,
    /// The brokers that have restarted or left maintenance, and may still lack some of their leaderships.
    returning: OrdSet<NodeId>,
    /// Whether one of them could lead a partition again.
    is_return_due: bool,
    /// Whether elections have modified topics in the controller's image. If so, that image holds its own copy of each
    /// modified topic, instead of sharing the topic with the committed image.
    has_unshared_topics: bool,
}

impl Controller {
    /// Creates a controller that starts from `image` in the given quorum epoch.
    #[must_use]
    pub(crate) fn new(image: Image, config: Arc<NodeConfig>, pool: Arc<MemoryPool>, seed: u128, epoch: i32) -> Self {
        Self {
            sessions: Sessions::new(config.lifecycle.session_timeout_ms),
            now: Mono::default(),
            histories: OrdMap::new(),
            clocks: clocks::Clocks::default(),
            confirmation_offset: Offset::ZERO,
            needs_confirmation: false,
            recoveries: Recoveries::new(epoch),
            mutations: Throttler::new(config.security.controller_quota_burst_seconds.into()),
            budgets: Budgets::new(pool),
            settings: BalancerConfig::read(metadata::layers(&image, &config)),
            balancer: Balancer::new(epoch),
            image,
            config,
            ids: IdSource::new(seed, epoch),
            records: Vec::new(),
            pending: VecDeque::new(),
            voter_changes: VoterChanges::default(),
            voters_for_log: None,
            has_imbalance: false,
            rebalance_at: None,
            returning: OrdSet::new(),
            is_return_due: false,
            has_unshared_topics: false,
        }
    }

    /// Takes the records emitted since the last call.
    fn take_records(&mut self) -> Vec<VersionedRecord> {
        core::mem::take(&mut self.records)
    }

    /// Rebuilds the image from the committed and appended records, discarding records that were emitted but not
    /// appended.
    fn reset(&mut self, committed: &Image, raft: &Raft) {
        let mut image = committed.clone();
        for record in raft.uncommitted() {
            image.replay(record).expect("appended records replay in their original order");
        }

        self.image = image;
        self.records.clear();
        self.find_recoveries();
        self.load_balancer();
        self.load_histories();
    }

    /// Once all records are committed, replaces the controller's image with a clone of the committed image, so that the
    /// two share their topics in memory again.
    fn maybe_share_image(&mut self, committed: &Image, up_to: Offset) {
        if self.has_unshared_topics && self.pending.is_empty() && committed.end_offset == up_to {
            self.image = committed.clone();
            self.has_unshared_topics = false;
        }
    }

    fn node(&self) -> NodeId {
        self.config.node_id
    }

    fn layers(&self) -> Layers<'_> {
        metadata::layers(&self.image, &self.config)
    }

    /// Returns the offset that the operation's next record will have.
    fn next_offset(&self, operation: Operation) -> Offset {
        let count = u32::try_from(self.records.len()).expect("the records of one operation are in memory");
        operation.base_offset.checked_add(count).expect("the metadata log has fewer than 2^63 records")
    }

    /// Checks that the current operation may emit `count` more records.
    fn check_record_limit(&self, count: usize) -> Result<(), ApiError> {
        if self.records.len() + count <= MAX_RECORDS_PER_OPERATION {
            return Ok(());
        }
        let message = format!("A request may make at most {MAX_RECORDS_PER_OPERATION} changes: split it.");
        Err(ApiError::new(ErrorCode::PolicyViolation, message))
    }

    /// Applies a record to the controller's image and queues it for appending.
    fn emit(&mut self, record: impl Into<MetadataRecord>) {
        let record = record.into();
        let replayed: Result<(), ReplayError> = self.image.replay(&record);
        replayed.expect("the controller validates a record against the image before emitting it");
        self.track_histories(&record);
        self.track_imbalance(&record);
        self.track_recoveries(&record);
        self.track_balancer(&record);
        self.records.push(VersionedRecord::of(record));
    }

    /// Sets a dynamic config, or removes it if `value` is `None`. Emits nothing if it already has that value.
    fn set_config(&mut self, resource: ConfigResource, name: &str, value: Option<String>) {
        if self.image.configs.get(&resource).get(name) != value.as_ref() {
            let resource_type = resource.kind.code();
            let name = name.into();
            self.emit(ConfigRecord { resource_type, resource_name: resource.name, name, value, ..Default::default() });
        }
    }

    /// Sets a dynamic config to a list, or removes it if the list is empty.
    fn set_list_config(&mut self, resource: ConfigResource, name: &str, items: impl IntoIterator<Item: ToString>) {
        let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
        self.set_config(resource, name, (!items.is_empty()).then(|| items.join(",")));
    }

    /// Queues a record that the image already reflects. Used to bootstrap a new log.
    fn emit_without_replay(&mut self, record: MetadataRecord) {
        self.records.push(VersionedRecord::of(record));
    }
}
