//! The reports that mirrors attach to the writes of their state (ADR 0042).

use ottla_collections::OrdMap;
use ottla_extension::mirror::{MAX_SILENCE_MS, MirrorReport, MirrorStatus};
use ottla_extension::tags::MIRROR_REPORT_TAG;
use ottla_protocol::ids::{LeaderEpoch, LogId};
use ottla_protocol::messages::ProduceRequest;

use super::PendingProduce;
use crate::interface::input::Request;
use crate::metadata::Viewer;
use crate::primitives::time::Mono;
use crate::replica::{Replica, Replicas};

/// A mirror sends far less. The limit bounds what a leader parses and keeps.
const MAX_REPORT_BYTES: usize = 4096;

/// Returns the report that a mirror has attached to a write of its state.
pub(super) fn read(request: &Request, body: &ProduceRequest) -> Option<MirrorReport> {
    let json = body.unknown_tagged_fields.get(MIRROR_REPORT_TAG.number)?;
    let is_accepted = Viewer::of(request).is_restore() && json.len() <= MAX_REPORT_BYTES;
    if is_accepted { MIRROR_REPORT_TAG.read(&body.unknown_tagged_fields) } else { None }
}

/// The latest report of each mirror, by the log of its state. A report is valid for one leader epoch.
#[derive(Debug, Default)]
pub(crate) struct MirrorReports(OrdMap<LogId, Received>);

#[derive(Debug)]
struct Received {
    report: MirrorReport,
    at: Mono,
    leader_epoch: LeaderEpoch,
}

impl MirrorReports {
    /// Keeps the report for the request's first admitted partition, which holds the mirror's state.
    pub(super) fn insert(
        &mut self,
        report: MirrorReport,
        pending: &PendingProduce,
        replicas: &mut Replicas,
        now: Mono,
    ) {
        self.0.retain(|log, _| replicas.get(*log).is_some_and(Replica::is_leader));

        let log = pending.slots.iter().find(|slot| slot.is_open()).and_then(|slot| slot.log);
        let replica = log.and_then(|log| replicas.get_mut(log)).expect("admission has found a replica");
        self.0.insert(replica.log, Received { report, at: now, leader_epoch: replica.leader_epoch() });
    }

    /// Returns the status of the mirror whose state the replica holds, or `None` if the replica does not lead.
    pub(crate) fn status(&self, replica: &Replica, now: Mono) -> Option<MirrorStatus> {
        let leader_since = replica.leader_since()?;
        let is_current =
            |latest: &&Received| latest.leader_epoch == replica.leader_epoch() && latest.at >= leader_since;
        let latest = self.0.get(&replica.log).filter(is_current);

        let silent_since = latest.map_or(leader_since, |latest| latest.at);
        let is_stopped = now.since_us(silent_since) / 1000 >= MAX_SILENCE_MS;
        Some(MirrorStatus { state: replica.name.clone(), report: latest.map(|it| it.report.clone()), is_stopped })
    }
}
