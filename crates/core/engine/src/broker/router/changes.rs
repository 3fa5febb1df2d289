//! Applies committed metadata changes to this broker's replicas.

use alloc::vec::Vec;
use core::slice;

use ottla_protocol::ids::{LogId, NodeId, TopicId};
use ottla_storage_api::log::DiskJob;

use super::Broker;
use super::deletions::Removal;
use crate::broker::shared::BrokerState;
use crate::broker::storage::{retention, tiered};
use crate::config::TopicConfig;
use crate::context::Context;
use crate::interface::effect::{Effect, SecurityChange};
use crate::interface::event::{Cause, EventKind};
use crate::metadata::{Change, HostedPartition, OFFSETS_TOPIC, SHARE_STATE_TOPIC, TopicConfigs};
use crate::replica::{Advance, RetentionBy};

impl Broker {
    /// Applies one metadata change. Changes to replicas are ignored until the broker is registered. Nothing is missed,
    /// because the broker reads the whole image once it is registered.
    pub(crate) fn apply(&mut self, change: Change, cx: &mut Context<'_>) {
        match change {
            Change::AclsChanged => self.fetches.on_acls_changed(cx),
            Change::QuotasChanged => {
                cx.effects.push(Effect::SecurityChanged(SecurityChange::Quotas(cx.image.security.quotas().clone())));
            }
            Change::CredentialsChanged(user) => {
                cx.effects.push(Effect::SecurityChanged(SecurityChange::CredentialsChanged(user)));
            }
            Change::UserDeleted(user) => cx.effects.push(Effect::SecurityChanged(SecurityChange::UserDeleted(user))),
            Change::DeletionDescribed(logs) => self.on_deletion_described(logs, cx),
            _ if !self.has_replicas() => {}
            Change::PartitionsAdded(partitions) => self.open(&partitions, cx),
            Change::PartitionChanged(hosted) => {
                self.on_partition_changed(&hosted, cx);
                self.exclude_withdrawn_followers(hosted.log, cx);
                self.fetchers.probe_withdrawn_replicas(hosted.log, &self.shared, cx);
                self.check_low_watermark(hosted.log, cx);
                self.withdrawals().advance(hosted.log, cx);
                self.reject_if_tiered(hosted.log, cx);

                // A broker in controlled shutdown cannot rejoin an ISR, so fetching would only add load (KIP-841).
                let is_shutting_down =
                    self.shared.state == BrokerState::ControlledShutdown && !cx.image.is_active(cx.config.node_id);
                if is_shutting_down && !hosted.isr.contains(&cx.config.node_id) {
                    self.fetchers.follow(hosted.log, None);
                }
            }
            Change::ReplicaRemoved(log) => self.delete(log, Removal::Reassigned, cx),
            Change::TopicDeleted { topic_id, name, logs } => {
                for log in logs {
                    self.delete(log, Removal::TopicDeleted, cx);
                }

                self.coordinators.groups.on_topic_deleted(&name, topic_id, cx);
                self.coordinators.share_state.on_topic_deleted(cx);
                self.remote.on_topic_deleted(topic_id);
            }
            Change::TopicGrown { topic_id, old_count } => {
                self.coordinators.groups.on_topic_grown(topic_id, old_count, cx);
            }
            Change::BrokerChanged(node) => self.on_broker_changed(node, cx),
            Change::TopicConfigChanged(topic_id) => self.configure(&[topic_id], cx),
            Change::BrokerConfigChanged => {
                let mut topics: Vec<_> = self.shared.replicas.iter().map(|replica| replica.log.topic_id).collect();
                topics.dedup();
                self.configure(&topics, cx);
            }
        }

        self.configure_group_topics(cx);
    }

    /// Configures the topics with the groups' positions again, if the first topic has been hidden or the last one is
    /// gone. Their flushes depend on that.
    fn configure_group_topics(&mut self, cx: &mut Context<'_>) {
        let has_hidden_topics = cx.image.configs.has_hidden_topics();
        if core::mem::replace(&mut self.has_hidden_topics, has_hidden_topics) == has_hidden_topics {
            return;
        }

        for name in [OFFSETS_TOPIC, SHARE_STATE_TOPIC] {
            if let Some(topic) = cx.image.topics.by_name(name) {
                self.configure(&[topic.id], cx);
            }
        }
    }

    /// Returns whether the broker has created its replicas from the image, and so has to apply each change to them.
    pub(super) const fn has_replicas(&self) -> bool {
        !matches!(self.shared.state, BrokerState::New | BrokerState::Starting | BrokerState::Registering)
    }

    /// Creates the replicas that do not exist yet, and opens their logs.
    pub(super) fn open(&mut self, partitions: &[HostedPartition], cx: &mut Context<'_>) {
        let mut configs = TopicConfigs::new(cx.image);
        for of_topic in partitions.chunk_by(|a, b| a.log.topic_id == b.log.topic_id) {
            // Skip a topic that is no longer in the image. Its `TopicDeleted` change will be applied later.
            let Some(config) = configs.get(of_topic[0].log.topic_id, &self.static_config) else { continue };
            for hosted in of_topic {
                if self.shared.replicas.get(hosted.log).is_none() {
                    let mut replica = self.logs.new_replica(hosted, config.clone(), cx);
                    let preferred = self.moves.take_preferred(&replica.name);

                    // An Apache Kafka controller leaves the directory of a new replica unassigned.
                    // No controller knows which directories hang.
                    let hung = self.stalls.hung_log_dirs();
                    let needs_log_dir = replica.log_dir().is_none_or(|it| hung.contains(&it));
                    let is_unassigned = needs_log_dir && self.shared.state == BrokerState::Serving;
                    if let Some(log_dir) = self.log_dirs.choose(preferred, is_unassigned, &hung, cx) {
                        replica.set_log_dir(log_dir);
                    }

                    if !tiered::lacks_store(&replica, cx) {
                        self.logs.open(&replica, cx);
                    }

                    self.shared.replicas.insert(replica);
                    self.reject_if_tiered(hosted.log, cx);
                }
            }
        }
    }

    fn on_partition_changed(&mut self, hosted: &HostedPartition, cx: &mut Context<'_>) {
        let log = hosted.log;
        let Some(replica) = self.shared.replicas.get(log) else { return self.open(slice::from_ref(hosted), cx) };
        let previous = (replica.leader(), replica.leader_epoch());
        if let Some(leader) = replica.evicting_leader(hosted) {
            self.stalls.on_evicted(log, leader);
        }

        // The controller unassigns a missing log directory when an operator gives up the partition's records.
        let has_remote_leader = hosted.leader.is_some_and(|leader| leader != cx.config.node_id);
        if (has_remote_leader || hosted.log_dir.is_none()) && self.logs.clear_log_dir_missing(log) {
            self.shared.replicas.remove(log);
            return self.open(slice::from_ref(hosted), cx);
        }

        self.with_replica_metadata(log, cx, |replica, done, cx| {
            replica.on_state_changed(hosted, cx.now, done, cx.effects, &mut cx.events)
        });

        // A reassignment may have added the partition's first follower.
        self.isr.schedule_check(log, &self.shared.replicas, cx);

        let replica = self.shared.replicas.get(log).expect("only metadata changes remove a replica");
        if replica.is_leader()
            && !replica.has_min_isr()
            && self.warning_limiter.admit(("isr", &replica.name.topic), cx.now.mono).is_some()
        {
            let part = replica.name.clone();
            let in_sync = replica.isr().len();
            cx.events.report(Cause::Node, || EventKind::UnderMinIsr { part, in_sync });
        }

        if (replica.leader(), replica.leader_epoch()) == previous {
            // The replica set may have grown, so a parked fetch from a new follower may now be valid.
            return self.serve_early_followers(log, cx);
        }

        self.on_leader_changed(log, cx);
    }

    fn delete(&mut self, log: LogId, removal: Removal, cx: &mut Context<'_>) {
        self.cleaner.forget(log, cx.timers);
        self.withdrawals.forget(log);
        self.repairs.forget(log);
        self.remote.touch(log);
        self.remove_log(log, removal, cx);

        if let Some(mut replica) = self.shared.replicas.remove(log) {
            let mut done = Vec::new();
            replica.fail_waiting(cx.image.deleted_replica_error(log), &mut done);
            self.complete(&mut done, cx);
        }

        self.coordinators.on_partition_changed(log, &self.shared.replicas, cx);
        self.shares.on_partition_changed(log, &self.shared.replicas);
        self.fetches.on_log_deleted(log);

        self.fetches.on_partition_changed(log, &self.shared.replicas, cx);
        self.queries.fail_deletions(log, cx.image.deleted_replica_error(log), cx);
        self.follow_leader(log);
        self.moves.on_replica_deleted(log, &self.shared.replicas, cx);
        self.continue_moves(cx);
        self.finish_opening(log, cx);
    }

    /// Updates a follower's ISR eligibility after its broker was registered, fenced or unfenced, began a controlled
    /// shutdown, or reported a failed log directory.
    fn on_broker_changed(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.stalls.on_broker_changed(node, cx);
        self.fetchers.on_broker_changed(node);

        let led: Vec<LogId> = self.shared.replicas.iter().filter(|it| it.has_follower(node)).map(|it| it.log).collect();
        for log in led {
            self.with_replica_metadata(log, cx, |replica, done, cx| {
                let image = cx.image;
                let is_eligible = |epoch| image.may_join_isr(log, node, epoch);
                replica.on_broker_changed(node, is_eligible, cx.now, done, cx.effects, &mut cx.events)
            });
            self.check_low_watermark(log, cx);
        }
    }

    /// Marks withdrawn and offline followers as ineligible, so that the leader neither waits for them nor proposes them
    /// for the ISR.
    fn exclude_withdrawn_followers(&mut self, log: LogId, cx: &mut Context<'_>) {
        let image = cx.image;
        let Some(partition) = image.partition(log) else { return };
        for node in partition.replicas.iter().filter(|node| !image.is_log_dir_online(**node, partition)) {
            self.with_replica(log, cx, |replica, done, cx| {
                (replica.on_broker_changed(*node, |_| false, cx.now, done, cx.effects, &mut cx.events), None)
            });
        }
    }

    /// Takes a tiered replica offline if there is no store. Must be called when the replica is created, and when its
    /// config or its partition changes.
    fn reject_if_tiered(&mut self, log: LogId, cx: &mut Context<'_>) {
        if let Some(error) = self.shared.replicas.get(log).and_then(|replica| tiered::error(replica, cx)) {
            self.with_replica(log, cx, |replica, done, cx| {
                replica.on_storage_error(&error, done, &mut cx.events);
                (Advance::default(), Some(error))
            });
            self.withdrawals().report_directory(log, cx);
        }
    }

    fn configure(&mut self, topics: &[TopicId], cx: &mut Context<'_>) {
        let mut configs = TopicConfigs::new(cx.image);
        for topic_id in topics {
            if let Some(config) = configs.get(*topic_id, &self.static_config) {
                self.configure_topic(*topic_id, config, cx);
            }
        }
    }

    fn configure_topic(&mut self, topic_id: TopicId, config: &TopicConfig, cx: &mut Context<'_>) {
        for log in self.shared.replicas.logs_for_topic(topic_id) {
            // Skip an unchanged config, because borrowing the replica mutably would make the fetch sessions revisit it.
            if self.shared.replicas.get(log).is_some_and(|replica| replica.config == *config) {
                continue;
            }

            let was_restoring = self.shared.replicas.get(log).is_some_and(|replica| replica.config.is_restoring);
            if let Some(settings) =
                self.shared.replicas.get_mut(log).and_then(|replica| replica.configure(config.clone()))
            {
                cx.effects.push(Effect::Disk(DiskJob::Configure(log, settings)));

                // A backup can have values that compaction had removed. They must not stay until the next roll.
                if was_restoring && config.log.cleanup_policy.compact {
                    cx.effects.push(Effect::Disk(DiskJob::Roll(log)));
                }

                self.reject_if_tiered(log, cx);
                self.check_new_hold(log, cx);
                self.remote.touch(log);
                self.cleaner.schedule(log, &self.shared.replicas, cx);

                // An operator may have shortened the retention to free the disk.
                if self.log_dirs.has_full() {
                    retention::apply_as(log, RetentionBy::Replica, &mut self.shared.replicas, cx);
                }

                // A lower `min.insync.replicas` may let the high watermark advance.
                self.with_replica(log, cx, |replica, done, cx| {
                    replica.on_flush_settings_changed(cx.now, cx.effects);
                    (replica.maybe_advance_high_watermark(cx.now, done, cx.effects, &mut cx.events), None)
                });
            }
        }
    }
}
