//! Leader and ISR changes caused by broker state changes.

use alloc::vec::Vec;

use ottla_protocol::ids::{NodeId, PartitionId, Uuid};
use ottla_protocol::messages::PartitionChangeRecord;
use ottla_storage_api::log::FlushScope;

use super::Controller;
use super::partition_change::{Preference, Rules, change};
use crate::config::{ConfigMap, ElectionConfig};
use crate::metadata::{ConfigResource, Image, LOST_DIRECTORY, Partition, PartitionEntry, Topic, topic_config};

/// The directory id of a replica that its broker has not assigned to a log directory yet (KIP-858).
pub(super) const UNASSIGNED_DIRECTORY: Uuid = Uuid::from_u128(1);
/// Kafka reserves the directory ids below this value; they never identify a real directory.
pub(super) const RESERVED_DIRECTORY_IDS: u128 = 100;

/// Whether a replica that leaves the ISR still has all the records that it has acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Departure {
    #[default]
    Clean,
    /// It may have lost some, as after a crash.
    Unclean,
}

/// A broker that must not be elected. The image may still show it as active, because the record that fences a broker is
/// written after its partition changes.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Excluded {
    node: Option<NodeId>,
    departure: Departure,
}

impl Excluded {
    const fn broker(node: NodeId, departure: Departure) -> Self {
        Self { node: Some(node), departure }
    }
}

impl Controller {
    /// Removes a broker from every ISR and elects new leaders for its partitions. Without ELR, the last member of an
    /// ISR stays in it.
    ///
    /// After an unclean departure, the broker also leaves every ELR, and stays in an ISR only if it has the only
    /// replica.
    pub(super) fn remove_from_isrs(&mut self, node: NodeId, departure: Departure) {
        self.change_partitions(Some(node), Excluded::broker(node, departure), |partition| {
            let leaves_elr = departure == Departure::Unclean && is_eligible(node, partition);
            let is_affected = partition.isr.contains(&node) || leaves_elr;
            is_affected.then(|| without_isr_member(partition, node))
        });
    }

    /// Removes a broker that has returned with an outdated disk from every last known ELR. Its logs may contain records
    /// that it later truncated, so they must not take precedence in an unclean recovery.
    pub(super) fn remove_from_last_known_elrs(&mut self, node: NodeId) {
        self.change_partitions(Some(node), Excluded::broker(node, Departure::Unclean), |partition| {
            (partition.replicas.len() > 1 && partition.last_known_elr.contains(&node)).then(|| {
                let last_known_elr = partition.last_known_elr.iter().copied().filter(|it| *it != node).collect();
                Partition { last_known_elr, ..partition.clone() }
            })
        });
    }

    /// Empties each ISR that consists of `node` and one unconfirmed broker. A broker is unconfirmed until it sends this
    /// controller a heartbeat.
    ///
    /// After a crash of the whole cluster, the ISR still lists brokers that are down. If only `node` left the ISR, the
    /// unconfirmed broker would count as the only complete replica, and the partition would depend on its return. The
    /// unconfirmed broker therefore leaves the ISR together with `node`. If it turns out to be alive, it is elected
    /// from the ELR at its first heartbeat. Without ELR it stays in the ISR, but is not elected before that heartbeat.
    pub(super) fn remove_from_isrs_with_unconfirmed(&mut self, node: NodeId, departure: Departure) {
        let may_be_down = |other: &NodeId| *other != node && !self.is_running(*other);
        let unconfirmed: Vec<NodeId> = self.image.brokers.keys().copied().filter(may_be_down).collect();
        if unconfirmed.is_empty() {
            return;
        }

        self.change_partitions(Some(node), Excluded::broker(node, departure), |partition| {
            let isr = &partition.isr;
            let is_affected = isr.len() == 2 && isr.contains(&node) && isr.iter().any(|it| unconfirmed.contains(it));
            is_affected.then(|| Partition { isr: Vec::new(), ..partition.clone() })
        });
    }

    /// Like [`Self::remove_from_isrs`], but only for the broker's replicas in failed log directories. Those replicas
    /// may have lost unflushed records, so they also leave the ELR.
    pub(super) fn remove_from_isrs_in_log_dirs(&mut self, node: NodeId, has_failed: impl Fn(Uuid) -> bool) {
        self.change_partitions(Some(node), Excluded::broker(node, Departure::Unclean), |partition| {
            let is_affected = partition.isr.contains(&node) || is_eligible(node, partition);
            let is_lost = is_affected && log_dir_of(node, partition).is_some_and(&has_failed);
            is_lost.then(|| without_isr_member(partition, node))
        });
    }

    /// Elects leaders for the leaderless partitions that have a replica on `node`, or for all leaderless partitions if
    /// `node` is `None`.
    pub(super) fn elect_missing_leaders(&mut self, node: Option<NodeId>) {
        if self.image.topics.partition_counts().leaderless > 0 {
            let edit = |partition: &Partition| partition.leader.is_none().then(|| partition.clone());
            self.change_partitions(node, Excluded::default(), edit);
        }
    }

    /// Moves a broker's leaderships to other in-sync replicas, where the rules of an election prefer those.
    pub(super) fn reelect_leaders_on(&mut self, node: NodeId) {
        let edit = |partition: &Partition| (partition.leader == Some(node)).then(|| partition.clone());
        self.change_partitions(Some(node), Excluded::default(), edit);
    }

    /// Re-evaluates partitions after a change of `min.insync.replicas` or `unclean.leader.election.enable`, for one
    /// topic or for all (`None`).
    ///
    /// A partition has an ELR only while its ISR is smaller than `min.insync.replicas`, so lowering that value can
    /// clear the ELR. A leaderless partition keeps its ELR, however: it commits no records, so its ELR members still
    /// have every committed record. (Apache Kafka clears that ELR, after which only an unclean election is possible.)
    /// A lower value can also let a reassignment complete.
    pub(super) fn apply_election_config(&mut self, topic: Option<&str>) {
        let edit = |partition: &Partition| {
            let has_candidates = !partition.eligible_leader_replicas.is_empty() || !partition.last_known_elr.is_empty();
            let is_affected = partition.leader.is_none() || has_candidates || partition.is_reassigning();
            is_affected.then(|| partition.clone())
        };

        let Some(name) = topic else { return self.change_partitions(None, Excluded::default(), edit) };
        let topic = self.image.topics.by_name(name);
        let changes = topic.map(|topic| self.plan_changes(topic.entries(), Excluded::default(), edit));
        self.emit_all(changes.unwrap_or_default());
    }

    /// Emits a change for every partition for which `edit` returns a new state. Visits the partitions that have a
    /// replica on `node`, or all partitions if `node` is `None`.
    fn change_partitions(
        &mut self,
        node: Option<NodeId>,
        excluded: Excluded,
        edit: impl Fn(&Partition) -> Option<Partition>,
    ) {
        let topics = &self.image.topics;
        let changes = match node {
            Some(node) => self.plan_changes(topics.partitions_on(node), excluded, edit),
            None => self.plan_changes(topics.iter().flat_map(|topic| topic.entries()), excluded, edit),
        };
        self.has_unshared_topics |= !changes.is_empty();
        self.emit_all(changes);
    }

    pub(super) fn emit_all(&mut self, changes: Vec<PartitionChangeRecord>) {
        for change in changes {
            self.emit(change);
        }
    }

    fn plan_changes<'a>(
        &self,
        partitions: impl Iterator<Item = PartitionEntry<'a>>,
        excluded: Excluded,
        edit: impl Fn(&Partition) -> Option<Partition>,
    ) -> Vec<PartitionChangeRecord> {
        let mut shared = None;
        let plan = |(topic, id, partition)| {
            let next = edit(partition)?;
            let config = self.election_config(topic, &mut shared);
            self.plan_change(topic, id, next, config, Preference::Leader, excluded)
        };
        partitions.filter_map(plan).collect()
    }

    /// Returns the record that moves a partition to `next`, with any resulting election, or `None` if nothing changes.
    pub(super) fn plan_change(
        &self,
        topic: &Topic,
        id: PartitionId,
        next: Partition,
        config: ElectionConfig,
        preference: Preference,
        excluded: Excluded,
    ) -> Option<PartitionChangeRecord> {
        let before = topic.partition(id)?;

        // A leader elected from outside the ISR becomes the only ISR member, and the other candidates may leave the
        // ELR. Ending a leaderless period can likewise clear the last known ELR. So such an election must pick a broker
        // that is known to be running.
        let is_handover = !next.isr.is_empty() && before.leader.is_some();
        let can_lead = |node| {
            excluded.node != Some(node) && can_lead(&self.image, node, before) && (is_handover || self.is_running(node))
        };

        let rules = Rules {
            min_insync_replicas: config.min_insync_replicas,
            allows_unclean: config.unclean_leader_election_enable,
            has_eligible_replicas: self.has_eligible_leader_replicas(),
            preference,
            can_lead: &can_lead,
            status: &|node| self.status(node),
            leaving: excluded.node,
            unclean: if excluded.departure == Departure::Unclean { excluded.node } else { None },
            commits_unflushed: &|| {
                topic_config(&self.image, &self.config, topic).log.flush_scope == FlushScope::Essential
            },
        };

        let change = change(before, next, &rules)?;
        Some(PartitionChangeRecord { partition_id: id.get(), topic_id: topic.id, ..change })
    }

    /// Returns a topic's election settings. `shared` caches the result for topics without overrides.
    pub(super) fn election_config(&self, topic: &Topic, shared: &mut Option<ElectionConfig>) -> ElectionConfig {
        let overrides = self.image.configs.get(&ConfigResource::topic(&topic.name));
        if ElectionConfig::KEYS.iter().any(|key| overrides.contains_key(*key)) {
            return self.layers().election_config(overrides);
        }
        *shared.get_or_insert_with(|| self.layers().election_config(&ConfigMap::new()))
    }

    /// Returns `false` if the broker's session was inherited from the previous controller, and the broker has not sent
    /// this controller a heartbeat yet.
    pub(super) fn is_running(&self, node: NodeId) -> bool {
        !self.sessions.is_unconfirmed(node)
    }
}

/// Returns whether the broker is active and its replica is in an online log directory.
pub(super) fn can_lead(image: &Image, node: NodeId, partition: &Partition) -> bool {
    image.is_active(node) && image.is_log_dir_online(node, partition)
}

fn is_eligible(node: NodeId, partition: &Partition) -> bool {
    partition.eligible_leader_replicas.contains(&node)
}

/// Returns the log directory that the metadata records for the broker's replica.
fn log_dir_of(node: NodeId, partition: &Partition) -> Option<Uuid> {
    let index = partition.replicas.iter().position(|replica| *replica == node)?;
    partition.directories.get(index).copied()
}

/// Returns whether a replica's log directory is online. An unassigned directory counts as online.
pub(super) fn is_online(log_dir: Uuid, log_dirs: &[Uuid]) -> bool {
    log_dir != LOST_DIRECTORY && (log_dir.as_u128() < RESERVED_DIRECTORY_IDS || log_dirs.contains(&log_dir))
}

/// Returns the partition with `node` removed from its ISR.
fn without_isr_member(partition: &Partition, node: NodeId) -> Partition {
    let isr = partition.isr.iter().copied().filter(|member| *member != node).collect();
    Partition { isr, ..partition.clone() }
}
