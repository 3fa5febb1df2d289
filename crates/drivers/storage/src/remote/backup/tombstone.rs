//! What a catalog has of a deleted topic (ADR 0037).
//!
//! The copies of a topic's partitions outlast its deletion, but lack their last records. The replicas that had all
//! committed records then take turns to complete each copy: the first [`Pending`](Upload::Pending) one whose broker is
//! unfenced uploads whatever it has beyond the copy.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::NodeId;
use ottla_storage_api::log::DeletedTopic;
use ottla_storage_api::remote::Completeness;
use serde::{Deserialize, Serialize};

use super::manifest::LogCopy;
use crate::files::kept::StoredTopic;

/// A deleted topic.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Tombstone {
    /// Until `is_described`, this has only what the catalog knew when it noticed that the topic was gone.
    pub(super) topic: StoredTopic,
    pub(super) is_described: bool,
    /// The entry that has added the tombstone.
    pub(super) entry: u64,
    /// The commit point before that entry. The deletion had not yet removed the groups' offsets there.
    pub(super) commit_point: Option<u64>,
    /// The tombstone expires when the floor passes this entry. Until then, all of its objects are retained.
    pub(super) last_used_entry: u64,
    pub(super) partitions: OrdMap<i32, FinalCopy>,
    /// By producer id, the marker of its last transaction in the topic, if that has ended after the deletion.
    pub(super) markers: OrdMap<i64, Marker>,
}

/// A transaction marker that no log has received.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Marker {
    pub(super) producer_epoch: i16,
    pub(super) is_commit: bool,
}

/// The copy of a deleted partition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct FinalCopy {
    pub(super) copy: Arc<LogCopy>,
    /// The latest purge request that the copy had followed at the deletion.
    pub(super) purge: i64,
    /// `None` until a broker that has seen the deletion describes the partition.
    pub(super) sources: Option<Sources>,
}

/// The replicas from which a copy is completed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sources {
    /// The last leader epoch of the partition.
    pub(super) leader_epoch: i32,
    /// The brokers, in the order of their turns.
    pub(super) replicas: Vec<(i32, Upload)>,
    /// The id and the epoch of each producer that has an open transaction at the end of the completed copy.
    pub(super) open_producers: OrdMap<i64, i16>,
}

/// The state of one replica's upload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Upload {
    Pending,
    /// The copy has all records of the replica.
    Done,
    /// Likewise, but the replica may have lost unflushed records, which another one can have.
    DoneUnclean,
    /// The log cannot be read now. The broker tries again after the others.
    Failed,
    /// The broker does not have the log. It takes another turn if the log returns with its log directory.
    Absent,
    /// The log cannot be read to its end.
    Damaged,
}

impl Tombstone {
    pub(super) const fn topic(&self) -> &DeletedTopic {
        &self.topic.0
    }

    /// Returns the marker of the transaction that a producer has open in `epoch`, if it is known.
    pub(super) fn marker_of(&self, producer: i64, epoch: i16) -> Option<Marker> {
        // The end of a transaction bumps the epoch at most once. A coordinator that is late to learn of the deletion
        // can report a later transaction.
        let epochs = epoch..=epoch.saturating_add(1);
        self.markers.get(&producer).copied().filter(|marker| epochs.contains(&marker.producer_epoch))
    }

    /// Returns whether a restore may need to know how a producer's last transaction has ended.
    pub(super) fn lacks_result_of(&self, producer: i64) -> bool {
        let may_be_open = self.partitions.values().any(|partition| match &partition.sources {
            Some(sources) => sources.open_producers.contains_key(&producer) || !sources.are_all_done(),
            None => true,
        });
        may_be_open && !self.markers.contains_key(&producer)
    }
}

impl Sources {
    /// Returns the broker that uploads next.
    pub(super) fn turn(&self, is_unfenced: impl Fn(i32) -> bool) -> Option<i32> {
        self.brokers_with(Upload::Pending).find(|broker| is_unfenced(*broker))
    }

    pub(super) fn brokers_with(&self, upload: Upload) -> impl Iterator<Item = i32> {
        self.replicas.iter().filter(move |(_, own)| *own == upload).map(|(broker, _)| *broker)
    }

    pub(super) fn set(&mut self, broker: i32, upload: Upload) {
        if let Some((_, own)) = self.replicas.iter_mut().find(|(id, _)| *id == broker) {
            *own = upload;
        }
    }

    /// Judges the copy. `tail` names the records after its end.
    pub(super) fn completeness(&self, tail: impl Fn() -> String, is_unfenced: impl Fn(i32) -> bool) -> Completeness {
        if let Some(broker) = self.turn(is_unfenced) {
            let missing = format!("{}: broker {broker} has not uploaded them yet", tail());
            return Completeness::Uploading(missing, Some(NodeId::new(broker)));
        }

        let awaits_replica = self.brokers_with(Upload::Pending).chain(self.brokers_with(Upload::Failed)).count() > 0;
        let mut reasons = Vec::new();
        for (broker, upload) in &self.replicas {
            reasons.push(match upload {
                Upload::Done => return Completeness::Complete,
                Upload::DoneUnclean if !awaits_replica => return Completeness::Complete,
                Upload::DoneUnclean => format!("broker {broker} may have lost them in a crash"),
                Upload::Pending => format!("broker {broker} is down, and uploads them when it returns"),
                Upload::Absent => format!("broker {broker} no longer has their log"),
                Upload::Failed | Upload::Damaged => format!("broker {broker} cannot read their log"),
            });
        }
        if reasons.is_empty() {
            reasons.push("no broker that runs Ottla was in sync".to_owned());
        }
        Completeness::Incomplete(format!("{}: {}", tail(), reasons.join("; ")), self.awaited_brokers())
    }

    /// Returns the brokers that are down or, if none is, those whose logs may return.
    fn awaited_brokers(&self) -> Vec<NodeId> {
        let mut awaited = Vec::from_iter(self.brokers_with(Upload::Pending));
        if awaited.is_empty() {
            awaited.extend(self.brokers_with(Upload::Failed).chain(self.brokers_with(Upload::Absent)));
        }
        awaited.into_iter().map(NodeId::new).collect()
    }

    fn are_all_done(&self) -> bool {
        self.replicas.iter().all(|(_, upload)| upload.is_done())
    }
}

impl Upload {
    pub(super) const fn is_done(self) -> bool {
        matches!(self, Self::Done | Self::DoneUnclean)
    }
}

#[cfg(test)]
mod tests {
    use super::Upload::{Absent, Damaged, Done, DoneUnclean, Failed, Pending};
    use super::*;

    #[test]
    fn a_copy_is_complete_once_a_replica_is_done_and_no_running_one_is_pending() {
        const FENCED: i32 = 3;
        for (replicas, expected) in [
            (vec![(1, Pending), (2, Pending)], "uploading"),
            (vec![(1, Done), (2, Pending)], "uploading"),
            (vec![(1, Damaged), (2, Pending)], "uploading"),
            (vec![(FENCED, Pending), (2, Done)], "complete"),
            (vec![(1, Absent), (2, Done)], "complete"),
            (vec![(FENCED, Pending)], "incomplete"),
            (vec![(1, Absent), (2, Damaged)], "incomplete"),
            (vec![(1, DoneUnclean), (FENCED, Pending)], "incomplete"),
            (vec![(1, DoneUnclean), (2, Failed)], "incomplete"),
            (vec![(1, DoneUnclean), (2, Absent)], "complete"),
            (vec![(1, Failed), (2, Done)], "complete"),
            (vec![], "incomplete"),
        ] {
            let sources = Sources { leader_epoch: 0, replicas, open_producers: OrdMap::new() };
            let state = match sources.completeness(String::new, |broker| broker != FENCED) {
                Completeness::Complete => "complete",
                Completeness::NotKept(_) | Completeness::Incomplete(..) => "incomplete",
                Completeness::Uploading(..) => "uploading",
            };
            assert_eq!(state, expected, "{sources:?}");
        }
    }
}
