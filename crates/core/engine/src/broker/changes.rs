//! Applies committed metadata changes to this broker's replicas.

use alloc::format;
use alloc::vec::Vec;
use core::slice;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::log::{DiskJob, LogId};

use super::Broker;
use super::lifecycle::BrokerState;
use crate::config::TopicConfig;
use crate::context::Context;
use crate::effect::{Effect, SecurityChange};
use crate::event::{Cause, EventKind};
use crate::metadata::{Change, HostedPartition, TopicConfigs};
use crate::replica::Replica;

impl Broker {
    /// Applies one metadata change. Changes to replicas are ignored until the broker is registered. Nothing is missed,
    /// because the broker reads the whole image once it is registered.
    pub(crate) fn apply(&mut self, change: Change, cx: &mut Context<'_>) {
        match change {
            Change::AclsChanged => self.fetches.on_acls_changed(cx),
            Change::QuotasChanged => {
                cx.effects.push(Effect::SecurityChanged(SecurityChange::Quotas(cx.image.security.quotas().clone())));
            }
            Change::UserDeleted(user) => cx.effects.push(Effect::SecurityChanged(SecurityChange::UserDeleted(user))),
            _ if matches!(self.state, BrokerState::New | BrokerState::Starting | BrokerState::Registering) => {}
            Change::PartitionsAdded(partitions) => self.open(&partitions, cx),
            Change::PartitionChanged(hosted) => {
                self.on_partition_changed(&hosted, cx);
                self.exclude_withdrawn_followers(hosted.log, cx);
                self.advance_withdrawal(hosted.log, cx);
                self.reject_if_tiered(hosted.log, cx);
                // A broker in controlled shutdown cannot rejoin an ISR, so fetching would only add load (KIP-841).
                let is_shutting_down = self.state == BrokerState::ControlledShutdown && !cx.image.is_active(self.node);
                if is_shutting_down && !hosted.isr.contains(&self.node) {
                    self.fetchers.follow(hosted.log, None);
                }
            }
            Change::ReplicaRemoved(log) => self.delete(log, cx),
            Change::TopicDeleted { topic_id, name, logs } => {
                for log in logs {
                    self.delete(log, cx);
                }
                self.groups.on_topic_deleted(&name, topic_id, cx);
            }
            Change::BrokerChanged(node) => self.on_broker_changed(node, cx),
            Change::TopicConfigChanged(topic_id) => self.configure(&[topic_id], cx),
            Change::BrokerConfigChanged => {
                let mut topics: Vec<_> = self.replicas.iter().map(|replica| replica.log.topic_id).collect();
                topics.dedup();
                self.configure(&topics, cx);
            }
        }
    }

    /// Creates the replicas that do not exist yet, and opens their logs.
    pub(super) fn open(&mut self, partitions: &[HostedPartition], cx: &mut Context<'_>) {
        let mut configs = TopicConfigs::new(cx.image);
        for of_topic in partitions.chunk_by(|a, b| a.log.topic_id == b.log.topic_id) {
            // Skip a topic that is no longer in the image. Its `TopicDeleted` change will be applied later.
            let Some(config) = configs.get(of_topic[0].log.topic_id, &self.properties) else { continue };
            for hosted in of_topic {
                self.open_replica(hosted, config, cx);
            }
        }
    }

    fn open_replica(&mut self, hosted: &HostedPartition, config: &TopicConfig, cx: &mut Context<'_>) {
        if self.replicas.get(hosted.log).is_some() {
            return;
        }
        let replica = self.new_replica(hosted, config.clone(), cx);
        if config.is_tiered {
            self.replicas.insert(replica);
            return self.reject_if_tiered(hosted.log, cx);
        }
        if !self.deletions.must_wait(&replica.name, hosted.log) {
            cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open())));
        }
        self.opening.insert(hosted.log);
        self.replicas.insert(replica);
    }

    pub(super) fn new_replica(&self, hosted: &HostedPartition, config: TopicConfig, cx: &Context<'_>) -> Replica {
        let mut replica = Replica::new(self.node, hosted, config, cx.config.replication.lag_time_max_ms, cx.now);
        replica.is_flush_blocked = self.deletions.is_flushing(hosted.log);
        replica
    }

    fn on_partition_changed(&mut self, hosted: &HostedPartition, cx: &mut Context<'_>) {
        let log = hosted.log;
        let Some(replica) = self.replicas.get(log) else { return self.open(slice::from_ref(hosted), cx) };
        let previous = (replica.leader(), replica.leader_epoch());
        if hosted.leader.is_some_and(|leader| leader != self.node) && self.missing_log_dir.remove(&log) {
            self.replicas.remove(log);
            return self.open(slice::from_ref(hosted), cx);
        }
        self.with_replica_metadata(log, cx, |replica, done, cx| {
            replica.on_state_changed(hosted, cx.now, done, cx.effects, &mut cx.events)
        });
        // A reassignment may have added the partition's first follower.
        self.schedule_isr_check(log, cx);
        let replica = self.replicas.get(log).expect("only metadata changes remove a replica");
        if replica.is_leader()
            && !replica.has_min_isr()
            && self.warning_limiter.should_warn(format!("isr:{}", replica.name.topic), cx.now.mono)
        {
            let (part, in_sync) = (replica.name.clone(), replica.isr().len());
            cx.events.report(Cause::Node, || EventKind::UnderMinIsr { part, in_sync });
        }
        if (replica.leader(), replica.leader_epoch()) == previous {
            // The replica set may have grown, so a parked fetch from a new follower may now be valid.
            return self.serve_early_followers(log, cx);
        }
        self.on_leader_changed(log, cx);
    }

    /// Updates everything that depends on a partition's leader or leader epoch.
    pub(super) fn on_leader_changed(&mut self, log: LogId, cx: &mut Context<'_>) {
        if self.replicas.get(log).is_some_and(Replica::is_leader) {
            self.repairs.on_end_decided(log, true);
        } else {
            self.queries.fail_deletions(log, ErrorCode::NotLeaderOrFollower, cx);
        }
        self.update_shard(log, cx);
        self.fetches.on_partition_changed(log, &self.replicas, cx);
        self.serve_early_followers(log, cx);
        self.follow_leader(log);
    }

    fn delete(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.cleaner.forget(log, cx.timers);
        self.missing_log_dir.remove(&log);
        self.withdrawals.forget(log);
        self.repairs.forget(log);
        let replica = self.replicas.get(log);
        if replica.is_some_and(Replica::is_flushing) {
            self.deletions.abandon_flush(log);
        }
        if replica.is_none_or(|replica| self.deletions.begin(&replica.name, log)) {
            cx.effects.push(Effect::Disk(DiskJob::Delete(log)));
        }
        if let Some(mut replica) = self.replicas.remove(log) {
            let mut done = Vec::new();
            replica.fail_waiting(cx.image.deleted_replica_error(log), &mut done);
            self.complete(done, cx);
        }
        self.update_shard(log, cx);
        self.fetches.on_log_deleted(log);
        self.fetches.on_partition_changed(log, &self.replicas, cx);
        self.queries.fail_deletions(log, cx.image.deleted_replica_error(log), cx);
        self.follow_leader(log);
        self.finish_opening(log, cx);
    }

    /// Handles a completed deletion. If a re-created topic was waiting for the same directory name, opens its log.
    pub(super) fn on_log_deleted(&mut self, log: LogId, cx: &mut Context<'_>) {
        let Some(next) = self.deletions.end(log) else { return };
        match self.replicas.get(next).filter(|replica| replica.is_opening()) {
            Some(replica) => cx.effects.push(Effect::Disk(DiskJob::Open(replica.to_open()))),
            None => self.finish_opening(next, cx),
        }
    }

    fn configure(&mut self, topics: &[TopicId], cx: &mut Context<'_>) {
        let mut configs = TopicConfigs::new(cx.image);
        for topic_id in topics {
            if let Some(config) = configs.get(*topic_id, &self.properties) {
                self.configure_topic(*topic_id, config, cx);
            }
        }
    }

    fn configure_topic(&mut self, topic_id: TopicId, config: &TopicConfig, cx: &mut Context<'_>) {
        for log in self.replicas.logs_for_topic(topic_id) {
            // Skip an unchanged config, because borrowing the replica mutably would make the fetch sessions revisit it.
            if self.replicas.get(log).is_some_and(|replica| replica.config == *config) {
                continue;
            }
            if let Some(settings) = self.replicas.get_mut(log).and_then(|replica| replica.configure(config.clone())) {
                cx.effects.push(Effect::Disk(DiskJob::Configure(log, settings)));
                self.reject_if_tiered(log, cx);
                self.schedule_cleaning(log, cx);
                // A lower `min.insync.replicas` may let the high watermark advance.
                self.with_replica(log, cx, |replica, done, cx| {
                    (replica.maybe_advance_high_watermark(cx.now, done, cx.effects, &mut cx.events), None)
                });
            }
        }
    }
}
