//! The voter set, from the log (`kraft.version` 1, KIP-853) or from the configuration (`kraft.version` 0).
//!
//! A voter set in the log takes effect when it is appended, before it is committed. Each set is therefore stored with
//! its offset, so that a truncation can restore the previous one.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_protocol::ids::{NodeId, Offset};
use ottla_protocol::messages::{
    KRaftVersionRecord, LeaderChangeMessage, VotersRecord, leader_change_message, voters_record,
};

use super::batches::{Batch, Content, Control, Entry};
use super::peers::ReplicaKey;
use crate::interface::peer::Endpoint;

/// The `kraft.version` of a new cluster.
const INITIAL_KRAFT_VERSION: i16 = 1;

/// The `kraft.version` and voter set in effect at one log offset.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Voters {
    kraft_version: i16,
    record: Option<VotersRecord>,
    /// The voters in `record`.
    members: Vec<Voter>,
}

impl Voters {
    /// Returns the finalized `kraft.version`.
    #[must_use]
    pub const fn kraft_version(&self) -> i16 {
        self.kraft_version
    }

    /// Returns the voters record, if the log has one.
    pub(super) const fn record(&self) -> Option<&VotersRecord> {
        self.record.as_ref()
    }

    /// Returns the voters in the voters record, with their endpoints for `listener`.
    pub(crate) fn members_on(&self, listener: &str) -> Vec<Voter> {
        let entries = self.record.iter().flat_map(|record| &record.voters);
        let voter = |(member, entry): (&Voter, &voters_record::Voter)| Voter {
            key: member.key,
            endpoint: super::listeners::select(&entry.endpoints, listener),
        };
        self.members.iter().zip(entries).map(voter).collect()
    }

    /// Returns whether the voters record lists this replica.
    pub(super) fn contains(&self, replica: ReplicaKey) -> bool {
        self.members.iter().any(|voter| voter.key.matches(replica))
    }

    /// Returns the voter set of a new cluster with a single voter.
    #[must_use]
    pub fn standalone(voter: ReplicaKey, endpoints: Vec<voters_record::Endpoint>) -> Self {
        let voter = entry(voter, endpoints);
        let mut voters = Self { kraft_version: INITIAL_KRAFT_VERSION, ..Self::default() };
        voters.set_record(VotersRecord { voters: vec![voter], ..Default::default() });
        voters
    }

    fn set_record(&mut self, record: VotersRecord) {
        let voter = |voter: &voters_record::Voter| Voter {
            key: ReplicaKey { id: NodeId::new(voter.voter_id), directory: voter.voter_directory_id },
            endpoint: voter.endpoints.first().map(|e| Endpoint { host: e.host.clone(), port: e.port }),
        };
        self.members = record.voters.iter().map(voter).collect();
        self.record = Some(record);
    }

    /// Applies a control record. Returns whether it was a `kraft.version` or voters record.
    pub fn replay(&mut self, control: &Control) -> bool {
        match control {
            Control::KRaftVersion(record) => self.kraft_version = record.k_raft_version,
            Control::Voters(record) => self.set_record(record.clone()),
            Control::LeaderChange(_) | Control::SnapshotHeader(_) | Control::SnapshotFooter(_) => return false,
        }
        true
    }

    /// Returns the control records that reproduce this state, for a new log or a snapshot.
    #[must_use]
    pub fn to_controls(&self) -> Vec<Control> {
        let mut controls = Vec::new();
        if self.kraft_version > 0 {
            let record = KRaftVersionRecord { k_raft_version: self.kraft_version, ..Default::default() };
            controls.push(Control::KRaftVersion(record));
        }

        controls.extend(self.record.clone().map(Control::Voters));
        controls
    }
}

/// One voter.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Voter {
    /// The voter's node id and directory id.
    pub key: ReplicaKey,
    /// The voter's controller endpoint, if known.
    pub endpoint: Option<Endpoint>,
}

/// The history of voter sets, by the offset at which each took effect.
#[derive(Debug, Clone, Default)]
pub(super) struct VoterHistory {
    /// The configured voters, used while the log has no voter set.
    static_voters: Vec<Voter>,
    /// The voter sets from the snapshot and the log, oldest first.
    in_log: Vec<(Offset, Voters)>,
    /// The name of the listener through which this member connects to the voters.
    listener: String,
}

impl VoterHistory {
    pub(super) const fn new(static_voters: Vec<Voter>, listener: String) -> Self {
        Self { static_voters, in_log: Vec::new(), listener }
    }

    /// Returns the latest `kraft.version` and voter set in the log.
    pub(super) fn latest(&self) -> Voters {
        self.in_log.last().map_or_else(Voters::default, |(_, voters)| voters.clone())
    }

    /// Returns the `kraft.version` and voter set that result from the records below `offset`.
    pub(super) fn before(&self, offset: Offset) -> Voters {
        let found = self.in_log.iter().rev().find(|(from, _)| *from < offset);
        found.map_or_else(Voters::default, |(_, voters)| voters.clone())
    }

    /// Replaces the history with the state in a snapshot that ends at `end_offset`.
    pub(super) fn reset_to_snapshot(&mut self, end_offset: Offset, entries: &[Entry]) {
        self.in_log.clear();
        self.replay_entries(Offset::new(end_offset.get() - 1), entries);
    }

    /// Makes this member the only voter, when neither the log nor the configuration has a voter set.
    pub(super) fn set_standalone(&mut self, voter: ReplicaKey) {
        self.static_voters = vec![Voter { key: voter, endpoint: None }];
    }

    /// Sets the initial voter set of a new cluster.
    pub(super) fn bootstrap(&mut self, voters: Voters) {
        self.in_log.push((Offset::new(-1), voters));
    }

    /// Applies the control records of an appended batch.
    pub(super) fn on_appended(&mut self, batch: &Batch) {
        self.replay_entries(batch.base_offset, &batch.entries);
    }

    fn replay_entries(&mut self, offset: Offset, entries: &[Entry]) {
        if !entries.iter().any(|entry| matches!(entry.content, Content::Control(_))) {
            return;
        }

        let mut voters = self.latest();
        let mut has_changed = false;
        for entry in entries {
            if let Content::Control(control) = &entry.content {
                has_changed |= voters.replay(control);
            }
        }

        if has_changed {
            voters.members = voters.members_on(&self.listener);
            self.in_log.push((offset, voters));
        }
    }

    /// Drops the voter sets at or after `end_offset`.
    pub(super) fn truncate(&mut self, end_offset: Offset) {
        self.in_log.retain(|(from, _)| *from < end_offset);
    }

    /// Returns the offset of the latest change, or -1 if the log has none.
    pub(super) fn changed_at(&self) -> Offset {
        self.in_log.last().map_or(Offset::new(-1), |(from, _)| *from)
    }

    /// Returns the voters currently in effect.
    pub(super) fn current(&self) -> &[Voter] {
        match self.in_log.last() {
            Some((_, voters)) if voters.record.is_some() => &voters.members,
            Some(_) | None => &self.static_voters,
        }
    }

    /// Returns a voter's endpoint, if known.
    ///
    /// A configured endpoint takes precedence. If all addresses change at once, the voters cannot reach each other to
    /// elect a leader, and only a leader can update the endpoints in the log. The configuration is then the only way to
    /// recover.
    pub(super) fn endpoint_of(&self, voter: ReplicaKey) -> Option<&Endpoint> {
        let configured =
            self.static_voters.iter().find(|known| known.key.id == voter.id).and_then(|known| known.endpoint.as_ref());
        configured.or_else(|| self.current().iter().find(|known| known.key == voter)?.endpoint.as_ref())
    }
}

/// Builds the voter set entry for a member that runs this version of Ottla.
pub(super) fn entry(voter: ReplicaKey, endpoints: Vec<voters_record::Endpoint>) -> voters_record::Voter {
    let feature = voters_record::KRaftVersionFeature { max_supported_version: 1, ..Default::default() };
    voters_record::Voter {
        voter_id: voter.id.get(),
        voter_directory_id: voter.directory,
        endpoints,
        k_raft_version_feature: feature,
        ..Default::default()
    }
}

/// Formats voters for messages: `1@kYl..., 2@...`.
pub(super) fn names(voters: &[Voter]) -> String {
    let names: Vec<String> = voters.iter().map(|voter| alloc::format!("{}", voter.key)).collect();
    names.join(", ")
}

/// Builds the control record that starts an epoch.
///
/// The record always uses version 0, which has no directory ids, regardless of `kraft.version`. Kafka's reader accepts
/// no other version.
pub(super) fn leader_change(leader: NodeId, voters: &[Voter], granting: impl Iterator<Item = NodeId>) -> Control {
    let voter = |id: NodeId| leader_change_message::Voter { voter_id: id.get(), ..Default::default() };
    Control::LeaderChange(LeaderChangeMessage {
        leader_id: leader.get(),
        voters: voters.iter().map(|v| voter(v.key.id)).collect(),
        granting_voters: granting.map(voter).collect(),
        ..Default::default()
    })
}
