//! Configures the share group, watches its lag, and reads its dead letters.

use std::sync::Arc;

use ottla_protocol::ids::{LogId, PartitionId};
use ottla_protocol::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_protocol::messages::{DescribeShareGroupOffsetsRequest, ResponseBody};
use ottla_protocol::records::{Record, batches};

use super::machine::ADMIN;
use super::plan::{DEAD_LETTER_TOPIC, Plan};
use super::planned_clients::PlannedShareGroup;
use super::probes::Purpose;
use super::{InjectedBug, PlannedTopic, ScheduledEvent, Simulation};
use crate::client::{Topic, value};
use crate::history::{DeadLetter, Excuse, OpKind, Operation, Outcome, SHARE_GROUP, ShareOp, Tp};

/// The mean interval of DescribeShareGroupOffsets in the work phase and in the drain phase, in µs.
const DESCRIBE_INTERVAL_US: [u64; 2] = [1_000_000, 200_000];

/// Returns the configs of the group.
pub(super) fn configs(planned: PlannedShareGroup, bug: InjectedBug) -> Vec<(&'static str, String)> {
    let PlannedShareGroup { rules, max_record_locks, backoff_mode, uses_default_topic, .. } = planned;
    let is_read_committed = rules.is_read_committed && bug != InjectedBug::ShareIsolationIsIgnored;
    let mut configs = vec![
        ("share.auto.offset.reset", "earliest".to_owned()),
        ("share.isolation.level", if is_read_committed { "read_committed" } else { "read_uncommitted" }.to_owned()),
        ("share.record.lock.duration.ms", rules.lock_ms.to_string()),
        ("share.delivery.count.limit", rules.delivery_limit.to_string()),
        ("share.partition.max.record.locks", max_record_locks.to_string()),
        ("share.release.backoff.mode", backoff_mode.to_owned()),
        ("share.release.backoff.ms", "60".to_owned()),
        ("share.release.backoff.max.ms", "200".to_owned()),
        ("errors.deadletterqueue.copy.record.enable", rules.copies_records.to_string()),
    ];

    if !(rules.has_dead_letters && uses_default_topic) {
        let topic = if rules.has_dead_letters { DEAD_LETTER_TOPIC } else { "" };
        configs.push(("errors.deadletterqueue.topic.name", topic.to_owned()));
    }
    configs
}

/// Returns the dead-letter topic, if the plan has one. It is as durable as the first topic.
pub(super) fn dead_letter_topic(plan: &Plan) -> Option<PlannedTopic> {
    if !plan.share_group.is_some_and(|it| it.rules.has_dead_letters) {
        return None;
    }

    let first = plan.topics.first()?;
    let mut configs = first.configs.clone();
    configs.retain(|(name, _)| matches!(*name, "segment.ms" | "flush.messages" | "min.insync.replicas"));
    configs.push(("errors.deadletterqueue.group.enable", "true".to_owned()));
    Some(PlannedTopic { name: DEAD_LETTER_TOPIC.into(), partitions: 2, configs, ..first.clone() })
}

impl Simulation {
    /// Asks the group coordinator for the group's offsets, and schedules the next call.
    pub(super) fn describe_share_group(&mut self) {
        let interval_us = DESCRIBE_INTERVAL_US[usize::from(self.is_draining)];
        self.queue.push(self.now + self.probe_random.below(2 * interval_us), ScheduledEvent::DescribeShareGroup);
        let Some((at, _)) = self.group_coordinator().filter(|(at, _)| self.is_reachable(*at)) else { return };

        let group = DescribeShareGroupOffsetsRequestGroup {
            group_id: SHARE_GROUP.to_owned(),
            topics: None,
            ..Default::default()
        };
        let request = DescribeShareGroupOffsetsRequest { groups: vec![group], ..Default::default() };

        // The lag counts only records below the high watermark.
        let is_committed = |(log, ..): (LogId, _, _)| {
            let leader = self.leader_of(log.topic_id, log.partition.get()).map(|at| &self.machines[at]);
            leader.is_some_and(|machine| machine.end_of(log).is_some_and(|end| machine.node_high_watermark(log) >= end))
        };

        let is_consumed = |(log, ..): &(LogId, _, _)| self.topics.iter().any(|topic| topic.id == log.topic_id);
        let is_final = self.is_writing_done()
            && !self.ledger.has_open_transaction()
            && self.metadata.partitions().filter(is_consumed).all(is_committed);
        self.probe(at, ADMIN, Purpose::ShareOffsets { sent_at: self.now, is_final }, 1, &request.into());
    }

    /// `is_final` is whether the logs had stopped growing when the request was sent.
    pub(super) fn on_share_offsets(&mut self, sent_at: u64, is_final: bool, body: &ResponseBody) {
        let mut body = body.clone();
        self.plan.bug.tamper_with_share_response(&mut body, &mut self.faults);

        let ResponseBody::DescribeShareGroupOffsets(response) = &body else { unreachable!("the APIs match") };
        let mut finished = Vec::new();
        for topic in response.groups.iter().flat_map(|group| &group.topics) {
            for partition in topic.partitions.iter().filter(|it| it.error_code == 0) {
                if partition.lag == 0 {
                    finished.push((topic.topic_id, partition.partition_index));
                }

                let tp = Tp {
                    topic: Arc::from(&*topic.topic_name),
                    partition: partition.partition_index,
                    id: Some(topic.topic_id),
                };

                let kind = OpKind::Share(Box::new(ShareOp::Describe {
                    tp,
                    start_offset: partition.start_offset,
                    lag: partition.lag,
                }));

                let invoked = sent_at;
                let completed = self.now;
                let outcome = Outcome::Ok;
                self.history.operations.push(Operation {
                    process: 0,
                    invoked,
                    completed,
                    outcome,
                    error: None,
                    server: None,
                    kind,
                });
            }
        }

        // A share group cannot skip a batch that a dropped fsync has corrupted, nor return to offsets that it has lost.
        let is_finished = |topic: &Topic, partition| {
            let log = LogId { topic_id: topic.id, partition: PartitionId::new(partition) };
            let has_lag = !finished.contains(&(topic.id, partition));
            !self
                .history
                .is_unexcused("no-progress", has_lag, Excuse::DroppedFsync, |_| is_final && self.has_fsync_loss(log))
        };

        let is_drained = self.topics.iter().all(|topic| (0..topic.partitions).all(|it| is_finished(topic, it)));
        self.drained_share_topics =
            if is_final && is_drained { self.topics.iter().map(|it| it.id).collect() } else { Vec::new() };
    }

    /// Returns whether the share group, if there is one, has finished all records.
    pub(super) fn is_share_group_drained(&self) -> bool {
        self.plan.share_group.is_none() || self.topics.iter().map(|it| &it.id).eq(&self.drained_share_topics)
    }

    /// Reads the dead-letter topic from its leaders' storage.
    pub(super) fn read_dead_letters(&self) -> Vec<DeadLetter> {
        let mut letters = Vec::new();
        for (log, ..) in self.metadata.partitions().filter(|(_, topic, _)| *topic == DEAD_LETTER_TOPIC) {
            let Some(leader) = self.leader_of(log.topic_id, log.partition.get()) else { continue };
            let bytes = self.machines[leader].dump(log.topic_id, log.partition.get());
            for batch in batches(&bytes).flatten() {
                letters.extend(batch.records().into_iter().flatten().flatten().map(|record| dead_letter(&record)));
            }
        }

        letters
    }
}

fn dead_letter(record: &Record<'_>) -> DeadLetter {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let headers =
        record.headers().filter_map(|it| Some((text(it.key.strip_prefix(b"__dlq.errors.")?), text(it.value?))));
    DeadLetter { headers: headers.collect(), value: record.value.map(value::decode) }
}
