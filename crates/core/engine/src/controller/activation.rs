//! Controller activation: the records that a newly elected controller writes first.

use alloc::string::String;

use ottla_protocol::ids::{Offset, Uuid};
use ottla_protocol::messages::AbortTransactionRecord;

use super::Controller;
use super::auto_replication::ClusterAge;
use super::requests::{Batches, Origin, to_api_error};
use crate::config::{BACKUP_REQUEST, ConfigMap, topic};
use crate::interface::effect::Effects;
use crate::metadata::image::Broker;
use crate::metadata::{ConfigResource, Image, MetadataCause};
use crate::primitives::time::{Mono, Now};
use crate::quorum::publisher::Publisher;
use crate::quorum::raft::Raft;

impl Controller {
    /// Activates this controller: aborts an open metadata transaction, bootstraps a new cluster, and registers this
    /// node as a controller. `metadata` must have replayed the whole log.
    ///
    /// # Errors
    ///
    /// Returns the reason if the records cannot be appended, or if a new cluster's bootstrap file cannot be used.
    pub(crate) fn activate(
        &mut self,
        incarnation_id: Uuid,
        metadata: &Publisher,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Result<(), String> {
        let base_offset = raft.log_end_offset();
        let committed = metadata.image();
        self.now = now.mono;
        self.confirmation_offset = base_offset;
        self.load_histories();

        // Abort the metadata transaction that the previous leader left open (KIP-868).
        if metadata.has_open_transaction() {
            self.emit(AbortTransactionRecord::default());
            self.append_for_activation(committed, now, raft, effects)?;
        }

        if metadata.is_new_cluster() {
            self.bootstrap(metadata.bootstrap_records()?);
        } else {
            self.initialize_auto_replication(ClusterAge::Existing);
        }

        self.enable_default_backups();
        self.bootstrap_credentials();
        self.register_controller(&Self::registration_request(&self.config, incarnation_id));
        self.append_for_activation(committed, now, raft, effects)?;
        self.begin_sessions(now.mono, raft.log_end_offset());

        // Retry elections for leaderless partitions, because this node's `unclean.leader.election.enable` may differ
        // from the previous controller's setting, or may have changed while there was no active controller.
        self.elect_missing_leaders(None);
        self.has_imbalance = self.image.topics.partition_counts().leader_not_preferred > 0;
        self.find_recoveries();
        self.load_balancer();
        self.append_for_activation(committed, now, raft, effects)?;
        self.wait_for_commit(base_offset, Origin::Controller(MetadataCause::Node), raft);
        Ok(())
    }

    /// Turns backups on by default, if the cluster has a store that tiering does not use (ADR 0052).
    fn enable_default_backups(&mut self) {
        let layers = self.layers();
        let is_tiered = |overrides: &ConfigMap| {
            overrides.get(topic::REMOTE_STORAGE_ENABLE.name).is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
        };

        let is_due = self.config.remote_storage.is_enabled()
            && !layers.cluster.contains_key(BACKUP_REQUEST)
            && !layers.declares_tiering()
            && !self.image.configs.iter().any(|(_, overrides)| is_tiered(overrides))
            && self.image.brokers.values().all(Broker::runs_ottla);
        if is_due {
            self.set_config(ConfigResource::cluster(), BACKUP_REQUEST, Some("0".into()));
        }
    }

    fn append_for_activation(
        &mut self,
        committed: &Image,
        now: Now,
        raft: &mut Raft,
        effects: &mut Effects,
    ) -> Result<(), String> {
        let appended = self.append_emitted(Batches::Several, committed, now, raft, effects);
        appended.map(drop).map_err(|reason| to_api_error(reason).message)
    }

    /// Starts a fresh session for every unfenced broker on another node, because heartbeat times do not survive a
    /// controller failover.
    fn begin_sessions(&mut self, now: Mono, end_offset: Offset) {
        let local_node = self.node();
        for (node, broker) in self.image.brokers.iter().filter(|(_, broker)| !broker.is_fenced) {
            if *node != local_node {
                self.sessions.assume_alive(*node, now);
            }
            if broker.is_in_controlled_shutdown {
                self.sessions.begin_shutdown(*node, end_offset);
            }
        }
    }
}
