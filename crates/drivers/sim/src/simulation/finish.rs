//! The end of a simulation: reads the final logs directly from storage and runs the checkers.

use std::sync::Arc;

use ottla_collections::Order as _;
use ottla_protocol::ids::{LogId, Offset, PartitionId};
use ottla_storage::CrashKind;

use super::{Anomaly, Machine, PlannedTopic, Report, Simulation, dump};
use crate::client::{Topic, value};
use crate::history::{Excuse, Expiration, FinalLog, FsyncLoss, HeldExpiration, OpKind, Retention, Tally, Tp};

impl Simulation {
    pub(super) fn finish(mut self) -> Report {
        for client in 0..self.clients.len() {
            self.with_client(client, |client, io| client.end(io));
        }
        self.record_unanswered_share_requests();
        self.history.dead_letters = self.read_dead_letters();
        // Restore completion order, because some operations are recorded after their completion time.
        self.history.operations.order_by_key(|op| op.completed);

        self.history.has_leader_only_acks = !self.plan.flushes_before_ack;
        let may_lose_leader = self.plan.replication_factor() > 1 || self.plan.crash != CrashKind::Process;
        if may_lose_leader && self.history.has_leader_only_acks {
            self.history.discard_leader_only_acks();
        }

        self.history.resolve_topic_ids();
        self.resolve_losses();
        let max_clock_error_ms = self.max_clock_error_ms();
        let circumstances = self.history.excuses.record();
        circumstances.reassigned.extend(&self.metadata.moves);
        circumstances.resets = self.machines.iter().flat_map(|machine| machine.resets.clone()).collect();
        circumstances.deleted_replicas = self.machines.iter().flat_map(|it| it.deleted_replicas.clone()).collect();
        circumstances.expirations = self.machines.iter().flat_map(|it| it.expirations.clone()).collect();
        circumstances.max_clock_error_ms = max_clock_error_ms;
        self.count_rare_exemptions();

        let topics = std::mem::take(&mut self.topics);
        for topic in &topics {
            for partition in 0..topic.partitions {
                let tp = Tp { topic: Arc::clone(&topic.name), partition, id: Some(topic.id) };
                let log = LogId { topic_id: topic.id, partition: PartitionId::new(partition) };
                for (end, uncommitted) in self.machines.iter().filter_map(|machine| machine.retention_end_of(log)) {
                    let retention = Retention { tp: tp.clone(), end_offset: end.get(), uncommitted };
                    self.history.excuses.record().retentions.push(retention);
                }

                self.record_held_expirations(&tp, log);

                let final_log = FinalLog { transactions: self.ledger.take(log), ..self.final_log(topic, &tp) };
                // Check sequence numbers only in logs from which no record was removed. A leader forgets a producer
                // when the producer's last record is deleted, and then accepts any sequence number.
                if !final_log.is_compacted && final_log.log_start_offset == 0 {
                    let broken = self.check_sequences(topic, partition);
                    if self
                        .history
                        .is_unexcused("sequence-broken", broken.is_some(), Excuse::DroppedFsync, |it| it.has_loss(&tp))
                    {
                        self.anomalies.extend(broken);
                    }
                }

                self.history.final_logs.push((tp, final_log));
            }
        }
        self.history.held_expirations.order_by_key(|expiration| expiration.at);
        self.anomalies.extend(crate::checkers::check(&self.history));
        Report {
            history: self.history,
            anomalies: self.anomalies,
            events: self.events,
            crashes: self.machines.iter().map(Machine::crashes).sum(),
            restores: 0,
            elapsed_us: self.now,
        }
    }

    fn record_held_expirations(&mut self, tp: &Tp, log: LogId) {
        let Some(hold) = self.plan.topic(&tp.topic).and_then(PlannedTopic::hold) else { return };
        self.history.holds.push((tp.clone(), hold));

        for (machine, expirations) in self.machines.iter().map(|it| &it.expirations).enumerate() {
            for &Expiration { start_offset, at, .. } in expirations.iter().filter(|it| it.log == log) {
                let expiration = HeldExpiration { tp: tp.clone(), machine, start_offset, at };
                self.history.held_expirations.push(expiration);
            }
        }
    }

    /// Counts the exemptions of the checks that the machines run, and of those whose operations are whole replicas or
    /// injections of damage.
    fn count_rare_exemptions(&self) {
        let exemptions = self.history.excuses.exemptions();
        exemptions.add("false-health", Excuse::StorageFault, self.damage.excused_silences());

        for (at, machine) in self.machines.iter().enumerate() {
            exemptions.merge(&machine.exemptions);

            let examined = self.metadata.partitions().filter(|(log, ..)| machine.end_of(*log).is_some()).count() as u64;
            let truncated = self.leaders.excused_truncations.iter().filter(|(other, _)| *other == at).count();
            let unverified = machine.unverified_damage.len();
            for (check, exempted) in [("committed-records-truncated", truncated), ("false-health", unverified)] {
                exemptions.add(check, Excuse::DroppedFsync, Tally { examined, exempted: exempted as u64 });
            }
        }
    }

    fn check_sequences(&self, topic: &Topic, partition: i32) -> Option<Anomaly> {
        let leader = self.machines.get(self.leader_of(topic.id, partition)?)?;
        let log = LogId { topic_id: topic.id, partition: PartitionId::new(partition) };
        let (headers, _) = dump::headers(log, &self.dump_both_tiers(leader, log));
        dump::compare_sequences(log, &headers)
    }

    fn resolve_losses(&mut self) {
        for (log, from, end, at) in std::mem::take(&mut self.losses) {
            // The checkers ignore topics that no client ever saw.
            if let Some(incarnation) =
                self.history.incarnations.iter().find(|incarnation| incarnation.id == log.topic_id)
            {
                let tp = Tp {
                    topic: Arc::clone(&incarnation.topic),
                    partition: log.partition.get(),
                    id: Some(incarnation.id),
                };
                self.history.excuses.record().losses.push(FsyncLoss {
                    tp,
                    from: from.get(),
                    recovered_end: end.get(),
                    observed_until: at,
                });
            }
        }
    }

    /// Reads the leader's log directly from its disk and from the bucket.
    fn final_log(&self, topic: &Topic, tp: &Tp) -> FinalLog {
        let leader = self.leader_of(topic.id, tp.partition).unwrap_or(0);
        let Some(machine) = self.machines.get(leader) else { return FinalLog::default() };

        let log = LogId { topic_id: topic.id, partition: PartitionId::new(tp.partition) };
        let bytes = self.dump_both_tiers(machine, log);
        let (mut records, next) = value::read(&bytes);

        let start = self.history.operations.iter().filter_map(|op| {
            let start = match &op.kind {
                OpKind::StartOffset { tp: at, offset: Some(offset) } if at == tp => *offset,
                OpKind::Poll { tp: at, response: Some(response), .. } if at == tp => response.log_start_offset,
                OpKind::DeleteRecords { tp: at, low_watermark: Some(low), .. } if at == tp => *low,
                _ => return None,
            };

            // A dropped fsync may since have made the log end, and therefore start, below that offset.
            let is_outdated = self.history.exempts("retention-overreach", Excuse::DroppedFsync, |circumstances| {
                circumstances
                    .losses_of(tp)
                    .any(|loss| op.completed <= loss.observed_until && loss.recovered_end < start)
            });
            (!is_outdated).then_some(start)
        });

        let config = self.plan.topic(&topic.name);
        let is_compacted = config.is_some_and(PlannedTopic::is_compacted);

        // Retention may have advanced the log start offset past any value that a response reported, so also use the
        // first offset in the files. A compacted log is the exception, because compaction removes leading records
        // without advancing the log start offset.
        let first =
            dump::headers(log, &bytes).0.first().map(|first| first.base_offset).or_else(|| machine.start_of(log));
        let first = if is_compacted { 0 } else { first.map_or(0, Offset::get) };

        // Remote retention advances it before the leader has deleted its own copy. `retention-overreach` checks that it
        // was entitled to.
        let tiered = if config.is_some_and(PlannedTopic::is_tiered) { machine.start_of(log) } else { None };
        let around_damage = self.deleted_around_damage(leader, log);
        let is_exempt = self.history.exempts("lost-write", Excuse::Damage, |_| around_damage.is_some());
        let deleted = tiered.into_iter().chain(if is_exempt { around_damage } else { None });
        let start = start.chain(deleted.map(Offset::get)).fold(first, i64::max);
        records.retain(|record| record.offset >= start);

        let setting = |key: &str| config.and_then(|topic| topic.setting(key));
        FinalLog {
            log_start_offset: start,
            log_end_offset: next.unwrap_or(start),
            records,
            size_bytes: i64::try_from(bytes.len()).unwrap_or(i64::MAX),
            is_compacted,
            retention_ms: if is_compacted { None } else { Some(setting("retention.ms").unwrap_or(604_800_000)) },
            retention_bytes: if is_compacted { None } else { setting("retention.bytes") },
            now: self.wall(),
            ..FinalLog::default()
        }
    }
}
