//! Decides at startup whether the member has lost votes or records, and whether it can get them back
//! (docs/adr/0020-metadata-repair.md).

use alloc::format;
use alloc::vec::Vec;

use ottla_collections::Order as _;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{DiskJob, MetadataFile, MetadataLoss, StartupScan};

use super::log_end::LogEnd;
use super::state_file::QuorumState;
use super::{Fatal, Raft, RaftEvent, batches};
use crate::interface::effect::{Effect, Effects};
use crate::interface::peer::Endpoint;
use crate::metadata::METADATA_TOPIC;

/// What a member may have lost while it was down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Loss {
    Nothing,
    /// It cannot rule out that it has cast votes or acknowledged records that it no longer has.
    Uncertain,
    /// Its log had reached at least this end.
    Records(LogEnd),
}

impl Loss {
    /// Assesses the files. `saved` is the content of `quorum-state`, if that file exists and is intact.
    fn of(found: &StartupScan, saved: Option<QuorumState>) -> Self {
        let damage = found.metadata_damage.as_ref().map_or(MetadataLoss::None, |damage| damage.loss);
        if let MetadataLoss::Certain(epoch, offset) = damage {
            return Self::Records(LogEnd { epoch, offset });
        }

        // Checkpoints and partitions exist only after at least one record.
        let has_had_records = found.has_metadata_checkpoint || !found.logs.is_empty();
        if has_had_records && !found.has_metadata_records {
            return Self::Records(LogEnd { epoch: 0, offset: Offset::new(1) });
        }

        let may_have_forgotten = match saved {
            // It has followed a leader, and has nothing to show for it.
            Some(saved) => saved.leader.is_some() && !found.has_metadata_records,
            // It has taken part in the quorum, and its votes are gone.
            None => found.has_metadata_records || found.quorum_state.is_some(),
        };
        if may_have_forgotten || damage == MetadataLoss::Possible { Self::Uncertain } else { Self::Nothing }
    }
}

impl Raft {
    /// Loads `quorum-state`, and starts recovery if the member may have lost votes or acknowledged records.
    ///
    /// # Errors
    ///
    /// Fails, before any file is modified, if records are lost and no other controller is known.
    pub(super) fn assess_damage(&mut self, found: &StartupScan, effects: &mut Effects) -> Result<(), Fatal> {
        let saved = found.quorum_state.as_ref().map(|bytes| QuorumState::from_json(bytes));
        self.persisted_state = saved.clone().and_then(Result::ok);
        self.persisted_file = found.quorum_state.clone().unwrap_or_default();

        let loss = Loss::of(found, self.persisted_state);
        match loss {
            Loss::Nothing => {}
            Loss::Uncertain => self.begin_recovery(LogEnd::EMPTY),
            Loss::Records(lost_end) => self.begin_recovery(lost_end),
        }

        // An earlier recovery may not have finished.
        if let Some(lost_end) = self.persisted_state.and_then(|saved| saved.recovering) {
            self.begin_recovery(lost_end);
        }

        if self.is_recovering() {
            self.salvage.batches = found.salvaged_batches.clone();
            let salvaged_voters = self.find_salvaged_voters(found);
            self.setup.bootstrap.extend(salvaged_voters);
        }

        if matches!(loss, Loss::Records(_)) && self.peer_endpoints().is_empty() {
            return Err(match &found.metadata_damage {
                Some(damage) => Fatal(format!(
                    "the metadata log is damaged, and no other controller is known: {}. No file was changed. If the \
                     cluster has other controllers, point --join or controller.quorum.bootstrap.servers at one of \
                     them. Otherwise replace {METADATA_TOPIC}-0 with a copy from a stopped broker of the cluster or \
                     from a backup. See `ottla docs reference/damage#the-metadata-log-is-damaged`",
                    damage.detail
                )),
                None => missing_log(),
            });
        }

        if let Some(Err(reason)) = saved {
            self.on_damage(MetadataFile::QuorumState, format!("{METADATA_TOPIC}-0/quorum-state is corrupt: {reason}"));
            effects.push(Effect::Disk(DiskJob::SetAsideQuorumState));
        }

        if let Some(damage) = &found.metadata_damage {
            self.on_damage(MetadataFile::Segment, damage.detail.clone());
        }

        Ok(())
    }

    /// Returns the endpoints of the other voters in the latest voter set that survives anywhere in the damaged files.
    /// The first node of a cluster has no other way to find them.
    fn find_salvaged_voters(&self, found: &StartupScan) -> Vec<Endpoint> {
        let mut voters = self.voters.clone();
        let intact = found.metadata_damage.as_ref().map(|damage| &damage.intact);
        for bytes in intact.into_iter().chain([&found.salvaged_snapshot, &found.salvaged_batches]) {
            for batch in batches::decode(bytes).unwrap_or_default() {
                voters.on_appended(&batch);
            }
        }

        let others = voters.current().iter().filter(|voter| voter.key.id != self.setup.node);
        others.filter_map(|voter| voter.endpoint.clone()).collect()
    }

    /// Announces the recovery once the voter set is known. A sole voter has no use for its votes and no source for
    /// unflushed records, so it ends the recovery instead.
    ///
    /// # Errors
    ///
    /// Fails if flushed records are lost and no other controller is known.
    pub(super) fn confirm_recovery(&mut self) -> Result<(), Fatal> {
        match &self.recovery {
            None => {}
            Some(_) if !self.peer_endpoints().is_empty() => self.events.push_back(RaftEvent::Recovering),
            Some(recovery) if recovery.lost_end == LogEnd::EMPTY => self.recovery = None,
            Some(_) => return Err(missing_log()),
        }
        Ok(())
    }

    /// Returns the endpoints of the other voters and the bootstrap servers.
    pub(super) fn peer_endpoints(&self) -> Vec<Endpoint> {
        let voters = self.voters.current().iter().filter(|voter| voter.key.id != self.setup.node);
        let own = self.setup.endpoint();
        let bootstrap = self.setup.bootstrap.iter().filter(|endpoint| Some(*endpoint) != own.as_ref());
        let mut endpoints: Vec<_> =
            voters.filter_map(|voter| voter.endpoint.as_ref()).chain(bootstrap).cloned().collect();
        endpoints.order();
        endpoints.dedup();
        endpoints
    }
}

fn missing_log() -> Fatal {
    Fatal(format!(
        "the log directories belong to a cluster, but {METADATA_TOPIC}-0 is missing or incomplete: add the directory \
         that has it to log.dirs. If that directory is lost and the cluster has other controllers, point --join or \
         controller.quorum.bootstrap.servers at one of them to fetch the log"
    ))
}
