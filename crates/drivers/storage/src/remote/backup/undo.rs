//! Reads what a restore point has of a deleted topic (ADR 0037).

use ottla_collections::OrdSet;
use ottla_protocol::ids::{NodeId, PartitionId, ProducerId, TopicId};
use ottla_storage_api::log::DeletedTopic;
use ottla_storage_api::remote::Completeness;

use super::point::RestorePoint;
use super::tombstone::{Sources, Tombstone};

/// What the restore of a deleted topic needs besides its records.
#[derive(Debug, Clone)]
pub struct Deletion {
    /// The topic, or `None` if no broker has reported its deletion. The metadata at `metadata_entry` then has it.
    pub topic: Option<DeletedTopic>,
    /// The entry with the cluster's metadata at the time of the deletion.
    pub metadata_entry: u64,
    /// An entry at which the groups still had their offsets in the topic.
    pub offsets_entry: Option<u64>,
    /// Whether all running brokers have uploaded the offsets that the groups had at the deletion.
    pub has_last_offsets: bool,
    /// The state of each partition, in order.
    pub partitions: Vec<Completeness>,
    /// The transactions that were open at the end of a partition, and have committed after the deletion.
    pub committed: OrdSet<(PartitionId, ProducerId)>,
    /// The producers of those that are not known to have ended.
    pub undecided: OrdSet<ProducerId>,
    /// The last leaders of the complete partitions that a follower had to upload.
    pub absent_leaders: OrdSet<NodeId>,
}

impl RestorePoint {
    /// Returns `None` unless the topic had been deleted at this point, and had not expired.
    #[must_use]
    pub fn deletion(&self, id: TopicId) -> Option<Deletion> {
        let tombstone = self.catalog.tombstone(id)?;
        let mut deletion = Deletion {
            topic: tombstone.is_described.then(|| tombstone.topic().clone()),
            metadata_entry: if tombstone.is_described { tombstone.entry } else { tombstone.entry.saturating_sub(1) },
            offsets_entry: tombstone.commit_point,
            has_last_offsets: self.catalog.is_read_by_all(tombstone.entry),
            partitions: Vec::new(),
            committed: OrdSet::new(),
            undecided: OrdSet::new(),
            absent_leaders: OrdSet::new(),
        };

        for (index, partition) in &tombstone.partitions {
            let completeness = self.catalog.completeness(tombstone, *index, partition);
            if let (Some(sources), Completeness::Complete) = (&partition.sources, &completeness) {
                deletion.add_complete_partition(PartitionId::new(*index), sources, tombstone);
            }

            deletion.partitions.push(completeness);
        }

        Some(deletion)
    }
}

impl Deletion {
    /// Notes how the open transactions of a complete partition have ended, and whether a follower had to upload it.
    fn add_complete_partition(&mut self, partition: PartitionId, sources: &Sources, tombstone: &Tombstone) {
        for (id, epoch) in &sources.open_producers {
            let producer = ProducerId::new(*id);
            match tombstone.marker_of(*id, *epoch) {
                Some(marker) if marker.is_commit => {
                    self.committed.insert((partition, producer));
                }
                Some(_aborted) => {}
                None => {
                    self.undecided.insert(producer);
                }
            }
        }

        if let Some((leader, upload)) = sources.replicas.first()
            && !upload.is_done()
        {
            self.absent_leaders.insert(NodeId::new(*leader));
        }
    }
}
