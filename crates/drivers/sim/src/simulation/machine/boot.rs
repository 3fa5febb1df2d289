//! Boots a machine: opens its log directories, builds its config and starts its node.
//!
//! The first `voters` machines are controllers and, unless those are dedicated, brokers. The remaining machines are
//! brokers only.

use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_config::balancer::AUTO_REPLICATION;
use ottla_config::topic::FLUSH_BEFORE_ACK;
use ottla_engine::config::{NodeConfig, Properties};
use ottla_engine::input::Input;
use ottla_engine::node::{Node, NodeSetup};
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_runtime::connection::Admission;
use ottla_runtime::disk::{Flushes, LogQueues};
use ottla_storage::{LogManager, LogManagerConfig, StartError};

use super::super::InjectedBug;
use super::super::plan::{HEALING_INTERVAL_MS, NODE_TIMEOUT_MS};
use super::listeners::{ADMIN, CLIENTS, CONTROLLER, Listener, host};
use super::{HOUSEKEEPING_US, Machine, NodeProcess, Registry, Task, VERIFY_METADATA_MS};
use crate::checkers::Anomaly;
use crate::client::SESSION_MS;
use crate::random::Random;

/// The memory pool of a node, if a client is to fill it.
const SMALL_POOL_BYTES: u64 = 6 << 20;

impl Machine {
    /// Starts the node. Returns an anomaly if startup fails.
    pub(crate) fn boot(&mut self, now: u64, epoch_ms: i64) -> Option<Anomaly> {
        self.incarnation += 1;
        self.heal_disk();
        self.forget_damaged_metadata();

        if self.plan.changes_policy {
            self.remove_cleaner_checkpoints();
        }

        let startup_failure = |why: String| Some(Anomaly { name: "no-start", detail: why });
        let manager = match self.open_log_dirs() {
            Ok(manager) => manager,
            Err(error) => return startup_failure(error.to_string()),
        };

        let incarnation_id = self.ids.uuid();
        let found = match self.scan_with_read_errors(|| manager.scan()) {
            Ok(found) => found,
            Err(error) => return startup_failure(error.to_string()),
        };

        let config = match NodeConfig::from_properties(self.properties(manager.cluster_id())) {
            Ok(config) => {
                NodeConfig { is_temporary: self.plan.is_manual, has_implicit_controller: self.plan.grows, ..config }
            }
            Err(errors) => return startup_failure(format!("{errors:?}")),
        };

        let seed = ((self.at as u128) << 96) | (u128::from(self.seed) << 32) | u128::from(self.incarnation);
        let node =
            Node::new(NodeSetup { config: config.clone(), incarnation_id, seed, pool: manager.memory_pool().clone() });
        self.process = Some(NodeProcess {
            node,
            remote: self.connect_to_bucket(&config, &manager),
            manager,
            started_at: now,
            admission: Admission::new(config.security.quota_burst_seconds, config.max_request_partition_size_limit),
            config,
            sessions: OrdMap::new(),
            requests: OrdMap::new(),
            log_queues: LogQueues::default(),
            flushes: Flushes::default(),
            // Write ids count up from the seed, so leave them room.
            registry: Registry::new(seed.rotate_left(24)),
            tick_at: None,
            inbox: Vec::new(),
            busy_until: 0,
            is_serving: false,
            is_stopping: false,
            opened: OrdMap::new(),
            hit_disk_full: OrdSet::new(),
        });

        self.tasks.push((now + HOUSEKEEPING_US, Task::Housekeeping));
        self.step(now, epoch_ms, [Input::Start(found.into())]);
        None
    }

    pub(crate) fn open_log_dirs(&mut self) -> Result<Arc<LogManager>, StartError> {
        LogManager::start(Arc::new(self.disk.clone()), self.setup(), &mut || self.ids.uuid()).map(Arc::new)
    }

    pub(crate) fn setup(&self) -> LogManagerConfig {
        // A single node generates its own cluster id. The nodes of a cluster share a configured one.
        let named = || Uuid::from_u128(u128::from(Random::stream(self.seed, "cluster").next()) << 64).to_string();
        let cluster_id = match &self.custom_properties {
            Some(properties) if self.plan.is_in_disaster() => properties.get("ottla.cluster.id").cloned(),
            _ => self.plan.is_cluster().then(named),
        };
        LogManagerConfig {
            log_dirs: self.plan.log_dirs.iter().map(Into::into).collect(),
            metadata_log_dir: None,
            node_id: self.node_id(),
            cluster_id,
            journal: self.plan.journal,
            // Small enough that some runs use it up.
            reserve_bytes: if self.plan.fills_up { 4096 } else { 0 },
        }
    }

    pub(crate) fn node_id(&self) -> NodeId {
        self.plan.node_id(self.at)
    }

    pub(crate) fn properties(&self, cluster_id: &str) -> Properties {
        let mut properties = self.custom_properties.clone().unwrap_or_default();
        let mut set = |key: &str, value: &str| {
            properties.insert(key.to_owned(), value.to_owned());
        };
        set("node.id", &self.node_id().to_string());
        set("ottla.cluster.id", cluster_id);
        set("log.dirs", &self.plan.log_dirs.join(","));

        if self.plan.is_cluster() {
            self.set_cluster_properties(&mut set);
        }

        if self.plan.has_clients() {
            self.shorten_timeouts(&mut set);
            if let Some(rack) = self.plan.rack_of(self.node_id()) {
                set("broker.rack", &rack);
                set("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector");
            }
        }

        if self.plan.fills_memory {
            set("ottla.state.memory.max.bytes", &SMALL_POOL_BYTES.to_string());
        }

        if self.plan.has_acls {
            set("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
            set("super.users", &format!("User:{ADMIN}"));
            set("allow.everyone.if.no.acl.found", "true");
        }

        // The other plans choose each topic's replication, and whether the cluster heals itself.
        if self.plan.is_cluster() && !self.plan.grows {
            properties.entry(AUTO_REPLICATION.to_owned()).or_insert_with(|| "false".to_owned());
        }

        if !self.plan.flushes_before_ack {
            properties.entry(FLUSH_BEFORE_ACK.to_owned()).or_insert_with(|| "false".to_owned());
        }

        if self.plan.is_manual {
            properties.entry("ottla.log.scrub.bytes.per.second".to_owned()).or_insert_with(|| "0".to_owned());
            // The explorer teaches that leadership stays where it is until the periodic check.
            properties.entry("ottla.leader.return.delay.ms".to_owned()).or_insert_with(|| "-1".to_owned());
        }

        properties
    }

    /// Shortens the default timeouts and intervals, so that a short simulation covers more behavior.
    fn shorten_timeouts(&self, set: &mut impl FnMut(&str, &str)) {
        set("log.retention.check.interval.ms", "1000");
        set("log.cleaner.backoff.ms", "1000");
        set("quota.window.num", "2");
        set("offsets.topic.num.partitions", "1");
        set("group.initial.rebalance.delay.ms", "200");
        set("group.min.session.timeout.ms", "100");
        set("group.consumer.session.timeout.ms", &SESSION_MS.to_string());
        set("group.consumer.heartbeat.interval.ms", "300");

        if self.plan.transactions.is_some() {
            set("transaction.state.log.num.partitions", "2");
            set("transaction.state.log.replication.factor", &self.plan.replication_factor().to_string());
            if !self.plan.grows {
                set("transaction.state.log.min.isr", "1");
            }
        }

        if self.plan.share_group.is_some() {
            set("group.share.min.session.timeout.ms", "100");
            set("group.share.session.timeout.ms", &SESSION_MS.to_string());
            set("group.share.min.heartbeat.interval.ms", "100");
            set("group.share.heartbeat.interval.ms", "300");
            set("group.share.assignment.interval.ms", "100");
            set("group.share.min.record.lock.duration.ms", "1000");

            set("share.coordinator.state.topic.num.partitions", "2");
            set("share.coordinator.state.topic.replication.factor", &self.plan.replication_factor().to_string());
            if !self.plan.grows {
                set("share.coordinator.state.topic.min.isr", "1");
            }
            set("share.coordinator.snapshot.update.records.per.snapshot", &(self.seed % 5 * 8).to_string());
            set("share.coordinator.state.topic.prune.interval.ms", "2000");
            set("share.coordinator.cold.partition.snapshot.interval.ms", "3000");
        }

        if self.plan.has_streams_group {
            set("group.streams.min.session.timeout.ms", "100");
            set("group.streams.session.timeout.ms", &SESSION_MS.to_string());
            set("group.streams.min.heartbeat.interval.ms", "100");
            set("group.streams.heartbeat.interval.ms", "300");
            set("group.streams.assignment.interval.ms", "100");
            set("group.streams.initial.rebalance.delay.ms", "200");
            set("group.streams.num.standby.replicas", "1");
        }

        if let Some(tiering) = self.plan.tiering() {
            let roll_ms = Random::stream(self.seed, &format!("rolls of machine {}", self.at)).between(150, 1_500);
            tiering.configure(self.plan.replication_factor(), roll_ms, set);
        }

        if self.plan.bug == InjectedBug::VerificationIsSkipped {
            set("transaction.partition.verification.enable", "false");
        }

        if self.plan.deletes_records && !self.seed.is_multiple_of(5) {
            // Most erasures would otherwise begin only after the faults have ended.
            set("log.segment.delete.delay.ms", "0");
        }

        if self.seed.is_multiple_of(4) {
            // Make the buffer too small for all keys, so that cleaning rounds stop before the end of the dirty range.
            set("log.cleaner.dedupe.buffer.size", "1000");
        }

        if self.plan.damages_logs || self.seed.is_multiple_of(3) {
            set("ottla.log.scrub.interval.ms", &Random::stream(self.seed, "scrubber").between(1000, 3000).to_string());
            set("ottla.log.scrub.bytes.per.second", "67108864");
        }

        if self.plan.heals || self.plan.grows {
            set("ottla.balancer.interval.ms", &HEALING_INTERVAL_MS.to_string());
        }

        if self.plan.heals {
            set("ottla.balancer.mode", "on");
            set("ottla.balancer.node.timeout.ms", &NODE_TIMEOUT_MS.to_string());

            if self.seed.is_multiple_of(2) {
                set("ottla.balancer.throttle.bytes.per.second", "1000000");
            }
        }

        if let Some(rate) = self.plan.log_move_rate {
            set("replica.alter.log.dirs.io.max.bytes.per.second", &rate.to_string());
        }

        if self.plan.damages_metadata || self.plan.changes_voters {
            set("metadata.log.max.record.bytes.between.snapshots", &(1000 + self.seed % 7 * 1000).to_string());
            set("internal.metadata.log.segment.bytes", "3000");
            set("ottla.metadata.log.verify.interval.ms", &VERIFY_METADATA_MS.to_string());
        }

        if self.plan.is_cluster() {
            set("offsets.topic.replication.factor", &self.plan.replication_factor().to_string());
        }

        // The bound of the liveness check is the one that is promised for the defaults.
        if !self.plan.checks_liveness {
            set("ottla.stall.timeout.ms", "800");
            set("ottla.crash.backoff.ms", "1600");
        }

        if self.plan.is_cluster() && !self.plan.checks_liveness {
            set("broker.heartbeat.interval.ms", "300");
            set("broker.session.timeout.ms", "1500");
            set("replica.lag.time.max.ms", "1500");
        }
    }

    /// Sets the roles, listeners and quorum properties of a cluster node.
    fn set_cluster_properties(&self, set: &mut impl FnMut(&str, &str)) {
        let address = |listener: Listener, at| format!("{}:{}", host(at), listener.port);
        let local = |listener: Listener| format!("{}://{}", listener.name, address(listener, self.at));
        set("controller.listener.names", CONTROLLER.name);

        if !self.plan.is_broker(self.at) {
            set("process.roles", "controller");
            set("listeners", &local(CONTROLLER));
        } else if self.at < self.plan.voters {
            set("process.roles", "broker,controller");
            set("listeners", &format!("{},{}", local(CLIENTS), local(CONTROLLER)));
        } else {
            set("process.roles", "broker");
            set("listeners", &local(CLIENTS));
        }

        let controllers = (0..self.plan.voters).map(|at| address(CONTROLLER, at));

        // The first controller founds a dynamic quorum. By its next start, it may no longer be a voter.
        let is_founder = self.at == 0 && (self.incarnation <= 1 || !self.plan.has_dynamic_quorum());
        if (self.plan.voters > 1 && !self.plan.has_dynamic_quorum()) || self.plan.is_manual {
            let voters = controllers.enumerate().map(|(at, address)| format!("{}@{address}", self.plan.node_id(at)));
            set("controller.quorum.voters", &voters.collect::<Vec<_>>().join(","));
        } else if !is_founder {
            set("controller.quorum.bootstrap.servers", &controllers.collect::<Vec<_>>().join(","));
        }
    }
}
