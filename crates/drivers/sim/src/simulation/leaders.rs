//! Checks that run whenever a node responds as a partition leader or truncates a log as a follower.
//!
//! - `two-leaders`: no two nodes lead a partition in one leader epoch.
//! - `not-replicated`: every ISR member has all committed records and all acknowledged ones. With flushes off,
//!   that does not hold for acks=1.
//! - `committed-records-truncated`: no replica truncates below its own high watermark.
//! - `too-few-in-sync`: acks=all succeeds only if the ISR has at least `min.insync.replicas` members.
//!
//! These checks also apply after an unclean recovery (KIP-966), which must preserve committed records unless a disk
//! dropped an fsync.

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::replication::Replication;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset, PartitionId, TopicId};
use ottla_protocol::messages::{ProduceRequest, ResponseBody};

use super::machine::{Machine, host};
use super::{Anomaly, Simulation};
use crate::history::Excuse;

#[derive(Debug, Default)]
pub(super) struct Leaders {
    /// The machine that responded as the leader, by partition and leader epoch.
    by_epoch: OrdMap<(LogId, LeaderEpoch), usize>,
    /// The replicas that have truncated committed records after a dropped fsync, each with its machine.
    pub(super) excused_truncations: OrdSet<(usize, LogId)>,
}

/// A partition's state according to its leader.
struct Leadership {
    log: LogId,
    epoch: LeaderEpoch,
    isr: Vec<NodeId>,
}

/// A partition that a response reports without an error.
struct Served<'a> {
    topic: &'a str,
    id: TopicId,
    partition: i32,
    /// The base offset in a Produce response.
    acknowledged: Option<Offset>,
}

impl Leaders {
    /// Records that a machine responded as a partition's leader, and checks `two-leaders`.
    fn record_leader(&mut self, log: LogId, epoch: LeaderEpoch, at: usize) -> Option<Anomaly> {
        let first = *self.by_epoch.entry((log, epoch)).or_insert(at);
        (first != at).then(|| {
            let detail = format!("{} and {} both responded as leader of {log} in epoch {epoch}", host(first), host(at));
            Anomaly { name: "two-leaders", detail }
        })
    }
}

impl Simulation {
    /// Checks a response to a client. If the request was a Produce that waits for the commit, `acks_all` lists its
    /// topics.
    pub(super) fn check_leader(&mut self, at: usize, body: &ResponseBody, acks_all: &[TopicId]) {
        for served in served(body) {
            self.check_served(at, &served, acks_all);
        }
    }

    fn check_served(&mut self, at: usize, served: &Served<'_>, acks_all: &[TopicId]) {
        let Some(leader) = self.machines.get(at) else { return };
        let Some(leadership) = leadership_of(leader, served) else { return };
        self.anomalies.extend(self.leaders.record_leader(leadership.log, leadership.epoch, at));

        if !self.history.is_replicated
            || self.history.exempts("not-replicated", Excuse::DroppedFsync, |_| {
                self.metadata.was_unclean(leadership.log) && self.has_fsync_loss(leadership.log)
            })
        {
            return;
        }

        let committed = leader.high_watermark(leadership.log);
        let acknowledged = if acks_all.contains(&leadership.log.topic_id) { served.acknowledged } else { None };
        self.anomalies.extend(self.check_isr(at, &leadership, committed, acknowledged));
    }

    fn check_isr(
        &self,
        at: usize,
        leadership: &Leadership,
        committed: Offset,
        acknowledged: Option<Offset>,
    ) -> Vec<Anomaly> {
        let Leadership { log, isr, .. } = leadership;
        // Use the controller's ISR. The one in the leader's metadata may be out of date, because the leader also learns
        // of ISR changes from AlterPartition responses (KIP-497). If the topic has just been deleted, the controller's
        // ISR is unknown, so skip the checks.
        let Some(current_isr) = self.metadata.partition(*log).map(|partition| &partition.isr) else {
            return Vec::new();
        };

        let mut found = Vec::new();
        for machine in self.machines.iter().filter(|machine| current_isr.contains(&machine.node_id())) {
            let Some(end) = machine.end_of(*log) else { continue };
            if end < committed || acknowledged.is_some_and(|offset| end <= offset) {
                let detail = format!(
                    "{} is in the ISR of {log} with log end offset {end}, but the high watermark is {committed} and \
                     the acknowledged offset is {acknowledged:?}",
                    machine.node_id()
                );
                found.push(Anomaly { name: "not-replicated", detail });
            }
        }

        let in_sync = current_isr.len().max(isr.len());
        let min_isr = self.min_insync_replicas(log.topic_id);

        // As in Apache Kafka, the ISR size is checked when each partition commits, but the response is sent only after
        // the request's last partition has committed. The ISR may shrink in between, so `too-few-in-sync` skips offsets
        // that were committed before the last shrink.
        if let Some(offset) = acknowledged
            && self.history.is_unexcused("too-few-in-sync", in_sync < min_isr, Excuse::IsrShrink, |_| {
                self.metadata.was_committed_before_shrink(*log, offset) || self.metadata.is_applying(at)
            })
        {
            let now = self.now;
            let detail = format!(
                "{log}: acks=all succeeded at {now} us with an ISR of {in_sync}, below the minimum of {min_isr}"
            );
            found.push(Anomaly { name: "too-few-in-sync", detail });
        }

        found
    }

    /// `committed-records-truncated`: reports truncations below the high watermark, unless a dropped fsync explains
    /// them.
    pub(super) fn check_truncations(&mut self, at: usize, truncations: &[(LogId, Offset, Offset)]) {
        for (log, to, committed) in truncations {
            if self.has_fsync_loss(*log) {
                self.leaders.excused_truncations.insert((at, *log));
            } else {
                let detail = format!("{} truncated {log} to {to}, below its high watermark {committed}", host(at));
                self.anomalies.push(Anomaly { name: "committed-records-truncated", detail });
            }
        }
    }

    /// Returns whether any replica of this log lost data to a dropped fsync. The leader may then lack committed
    /// records.
    pub(super) fn has_fsync_loss(&self, log: LogId) -> bool {
        self.machines.iter().any(|machine| machine.has_fsync_loss(log))
    }

    fn min_insync_replicas(&self, topic: TopicId) -> usize {
        let name = self.topics.iter().find(|known| known.id == topic).map(|known| &known.name);
        let planned = name.and_then(|name| self.plan.topic(name));
        let min_isr = planned.and_then(|planned| planned.setting("min.insync.replicas"));

        // No move of a seed lowers the replication factor.
        let replicas = planned.and_then(|planned| usize::try_from(planned.replication_factor).ok()).unwrap_or(1);
        let replication = Replication { has_leader: true, replicas, adding: 0, in_sync: replicas };
        replication.min_isr(usize::try_from(min_isr.unwrap_or(1)).unwrap_or(1))
    }
}

/// Returns the ids of the topics in a Produce request that has just arrived.
///
/// Before v13, a request has only topic names (KIP-516). The names must be resolved now, not when the response is sent,
/// because a topic may be re-created while the response waits for another partition.
pub(super) fn produced_topics(machine: &Machine, request: &ProduceRequest) -> Vec<TopicId> {
    let id_of = |name| Some(machine.node()?.image().topics.by_name(name)?.id);
    let topics = request.topic_data.iter();
    topics.filter_map(|it| if it.topic_id.is_zero() { id_of(it.name.as_str()) } else { Some(it.topic_id) }).collect()
}

/// Returns the partition's state if the machine leads it according to its own metadata.
fn leadership_of(machine: &Machine, served: &Served<'_>) -> Option<Leadership> {
    let topics = &machine.node()?.image().topics;
    let topic = if served.id.is_zero() { topics.by_name(served.topic) } else { topics.by_id(served.id) }?;
    let number = PartitionId::new(served.partition);
    let partition = topic.partition(number).filter(|partition| partition.leader == Some(machine.node_id()))?;
    let log = LogId { topic_id: topic.id, partition: number };
    Some(Leadership { log, epoch: partition.leader_epoch, isr: partition.isr.clone() })
}

fn served(body: &ResponseBody) -> Vec<Served<'_>> {
    let mut all = Vec::new();
    let mut add = |topic, id, partition, code, acknowledged| {
        if code == 0 {
            all.push(Served { topic, id, partition, acknowledged });
        }
    };
    match body {
        ResponseBody::Produce(respond) => {
            for topic in &respond.responses {
                for partition in &topic.partition_responses {
                    add(
                        &topic.name,
                        topic.topic_id,
                        partition.index,
                        partition.error_code,
                        Offset::from_wire(partition.base_offset),
                    );
                }
            }
        }
        ResponseBody::Fetch(respond) => {
            for topic in &respond.responses {
                for partition in &topic.partitions {
                    add(&topic.topic, topic.topic_id, partition.partition_index, partition.error_code, None);
                }
            }
        }
        ResponseBody::ListOffsets(respond) => {
            for topic in &respond.topics {
                for partition in &topic.partitions {
                    add(&topic.name, TopicId::ZERO, partition.partition_index, partition.error_code, None);
                }
            }
        }
        _ => {}
    }

    all
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Uuid;

    use super::*;

    #[test]
    fn two_leaders_in_one_epoch_are_detected() {
        let mut leaders = Leaders::default();
        let log = LogId { topic_id: Uuid::from_u128(7), partition: PartitionId::new(0) };
        let mut respond =
            |epoch, at| leaders.record_leader(log, LeaderEpoch::new(epoch), at).map(|anomaly| anomaly.name);
        assert_eq!([respond(1, 0), respond(1, 0), respond(2, 1), respond(1, 0)], [None; 4]);
        assert_eq!(respond(1, 1), Some("two-leaders"));
    }
}
