//! The end: what the logs hold, read past the node, and what the checkers say of it.

use std::sync::Arc;

use ottla_protocol::ids::PartitionId;
use ottla_protocol::log::LogId;

use super::{Anomaly, Machine, PlannedTopic, Report, World, dump};
use crate::client::{Topic, value};
use crate::history::{Loss, Tp, Truth, What};

impl World {
    pub(super) fn conclude(mut self) -> Report {
        for client in 0..self.clients.len() {
            self.with_client(client, |client, io| client.end(io));
        }
        // Some are written down later than they ended.
        self.history.operations.sort_by_key(|op| op.completed);
        if self.plan.replication_factor() > 1 {
            self.history.release_leaders();
        }
        self.history.attribute();
        self.name_losses();
        let topics = std::mem::take(&mut self.topics);
        for topic in &topics {
            for partition in 0..topic.partitions {
                let tp = Tp { topic: Arc::clone(&topic.name), partition, id: Some(topic.id) };
                let truth = self.truth(topic, &tp);
                // A leader forgets a producer with its last record, and then takes any sequence number of it.
                if !truth.is_compacted && truth.log_start_offset == 0 && self.history.losses_of(&tp).next().is_none() {
                    self.anomalies.extend(self.check_sequences(topic, partition));
                }
                self.history.truth.push((tp, truth));
            }
        }
        self.anomalies.extend(crate::checkers::check(&self.history));
        Report {
            history: self.history,
            anomalies: self.anomalies,
            events: self.events,
            crashes: self.machines.iter().map(Machine::crashes).sum(),
            elapsed_us: self.now,
        }
    }

    fn check_sequences(&self, topic: &Topic, partition: i32) -> Option<Anomaly> {
        let leader = self.machines.get(self.leader_of(topic.id, partition)?)?;
        let log = LogId { topic_id: topic.id, partition: PartitionId::new(partition) };
        let (headers, _) = dump::headers(log, &leader.dump(topic.id, partition));
        dump::compare_sequences(log, &headers)
    }

    fn name_losses(&mut self) {
        for (log, from, at) in std::mem::take(&mut self.losses) {
            // A topic that no client ever knew does not matter to the checkers.
            if let Some(one) = self.history.incarnations.iter().find(|one| one.id == log.topic_id) {
                let tp = Tp { topic: Arc::clone(&one.topic), partition: log.partition.get(), id: Some(one.id) };
                self.history.losses.push(Loss { tp, from: from.get(), told_until: at });
            }
        }
    }

    /// What a log holds, read past the node. The leader's counts.
    fn truth(&self, topic: &Topic, tp: &Tp) -> Truth {
        let keeper = self.leader_of(topic.id, tp.partition).unwrap_or(0);
        let Some(machine) = self.machines.get(keeper) else { return Truth::default() };
        let bytes = machine.dump(topic.id, tp.partition);
        let (mut records, next) = value::read(&bytes);
        let start = self.history.operations.iter().filter_map(|op| match &op.what {
            What::StartOffset { tp: at, offset: Some(offset) } if at == tp => Some(*offset),
            What::Poll { tp: at, answer: Some(answer), .. } if at == tp => Some(answer.log_start_offset),
            What::DeleteRecords { tp: at, low_watermark: Some(low), .. } if at == tp => Some(*low),
            _ => None,
        });
        let config = self.plan.topic(&topic.name);
        let is_compacted = config.is_some_and(PlannedTopic::is_compacted);
        // Retention may have removed more than any answer has shown. Compaction does not change the start.
        let first = if is_compacted { 0 } else { machine.first_offset(topic.id, tp.partition) };
        let start = start.max().unwrap_or(0).max(first);
        records.retain(|record| record.offset >= start);
        let setting = |key: &str| config.and_then(|topic| topic.setting(key));
        Truth {
            log_start_offset: start,
            log_end_offset: next.unwrap_or(start),
            records,
            is_compacted,
            retention_ms: Some(setting("retention.ms").unwrap_or(604_800_000)).filter(|_| !is_compacted),
            retention_bytes: setting("retention.bytes").filter(|_| !is_compacted),
            now: self.wall(),
        }
    }
}
