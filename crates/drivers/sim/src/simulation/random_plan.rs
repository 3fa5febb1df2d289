//! Derives a plan from a seed and its features.

use std::sync::Arc;

use ottla_config::topic::hold::{ACTIVE_MS, ALL_GROUPS, HOLD_ACTIVE_MS, HOLD_GROUPS};
use ottla_storage::CrashKind;

use super::features::{Feature, Features};
use super::plan::{IsolationFaults, Plan};
use super::planned_clients::{PlannedGroup, PlannedShareGroup, PlannedTransactions};
use super::planned_tiering::PlannedTiering;
use super::tombstones;
use crate::history::{CONSUMER_GROUP, SHARE_GROUP};
use crate::planned_topic::PlannedTopic;
use crate::random::Random;

const SEVERAL_LOG_DIRS: &[&[&str]] = &[&["/data", "/more"], &["/data", "/more", "/most"]];

/// The costly features, each with the percentage of the work phase that it leaves. This keeps the cost of a simulation
/// about the same.
const SHORTER_WORK: [(Feature, u64); 7] = [
    (Feature::Growth, 50),
    (Feature::SickNode, 50),
    (Feature::ShareGroup, 60),
    (Feature::Tiering, 80),
    (Feature::Maintenance, 75),
    (Feature::FiveBrokers, 75),
    (Feature::DedicatedControllers, 85),
];

impl Plan {
    /// Returns the seed's plan for a single node.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        Self::new(seed, &Features::of(seed, None, &[]))
    }

    /// Returns the seed's plan for a cluster with the given replication factor.
    #[must_use]
    pub fn of_cluster(seed: u64, replication_factor: i16) -> Self {
        Self::new(seed, &Features::of(seed, Some(replication_factor), &[]))
    }

    /// Returns a cluster plan with very frequent failovers, for bugs that only show under stress.
    #[must_use]
    pub fn of_unstable_cluster(seed: u64) -> Self {
        let faults = [Feature::Crashes, Feature::Pauses, Feature::NetworkPartitions, Feature::SlowLinks];
        Self { fault_every_us: 300_000, ..Self::new(seed, &Features::only(Some(3), &faults)) }
    }

    /// Returns a plan with exactly these features. The seed chooses their settings.
    #[must_use]
    pub fn new(seed: u64, features: &Features) -> Self {
        let has = |feature| features.has(feature);
        let mut random = Random::stream(seed, "plan");
        let max_work_us = if features.replicas.is_some() { 20_000_000 } else { 25_000_000 };
        let mut work_us = random.between(5_000_000, max_work_us);
        for (_, percent) in SHORTER_WORK.into_iter().filter(|(feature, _)| has(*feature)) {
            work_us = work_us * percent / 100;
        }

        let mut topics = topics_of(seed, features);
        let tiering = has(Feature::Tiering).then(|| PlannedTiering::of(seed, &mut topics));
        if has(Feature::HeldRetention) {
            hold_retention(seed, features, &mut topics);
        }

        let group = PlannedGroup::of(seed);
        Self {
            work_us,
            tiering,
            topics,
            has_elr: !has(Feature::NoElr),
            max_step_us: if has(Feature::BatchedSteps) { *random.pick(&[100, 1_000]) } else { 0 },
            changes_voters: has(Feature::VoterChanges),
            deletes_records: has(Feature::DeletedRecords),
            recreates_topics: has(Feature::RecreatedTopics),
            adds_partitions: has(Feature::AddedPartitions),
            changes_configs: has(Feature::ConfigChanges),
            changes_policy: has(Feature::PolicyChanges),
            expires_tombstones: has(Feature::ExpiringTombstones),
            deletes_groups: has(Feature::DeletedGroups),
            reassigns: has(Feature::Reassignments),
            heals: has(Feature::SelfHealing),
            maintains_brokers: has(Feature::Maintenance),
            removes_brokers: has(Feature::Removals),
            log_move_rate: has(Feature::LogMoves).then(|| *random.pick(&[200_000, 1 << 40])),
            has_acls: has(Feature::Acls),
            quota_bytes_per_second: has(Feature::Quotas).then(|| *random.pick(&[30_000, 100_000])),
            fills_memory: has(Feature::FullMemory),
            validates_schemas: has(Feature::Schemas),
            // The classic protocol identifies topics by name and the consumer protocol by id.
            group: if has(Feature::RecreatedTopics) { group.unmixed() } else { group },
            share_group: has(Feature::ShareGroup).then(|| PlannedShareGroup::of(seed)),
            has_streams_group: has(Feature::StreamsGroup),
            transactions: has(Feature::Transactions).then(|| PlannedTransactions::of(seed)),
            ..Self::plain(seed).with_machines(seed, features).with_faults(seed, features)
        }
    }

    fn with_machines(mut self, seed: u64, features: &Features) -> Self {
        let mut random = Random::stream(seed, "machines");
        if features.replicas.is_some() {
            self.machines = if features.has(Feature::FiveBrokers) { 5 } else { 3 };
        }
        self.has_dedicated_controllers = features.has(Feature::DedicatedControllers);

        if features.has(Feature::SeveralControllers) {
            self.voters = if self.has_dedicated_controllers { 3 } else { *random.pick(&[3, self.machines]) };
        }
        if features.has(Feature::Growth) {
            self.grows = true;
            self.voters = self.machines;
        }
        if self.has_dedicated_controllers {
            self.machines += self.voters;
        }

        if features.has(Feature::Racks) {
            self.racks = *random.pick(&[2, 3]);
        }
        if features.has(Feature::SeveralLogDirs) {
            self.log_dirs = *random.pick(SEVERAL_LOG_DIRS);
        }

        self
    }

    fn with_faults(self, seed: u64, features: &Features) -> Self {
        let has = |feature| features.has(feature);
        let mut random = Random::stream(seed, "fault plan");
        let power_loss = CrashKind::Power { reorders_dir_entries: random.chance(1, 2) };
        Self {
            has_faults: features.has_faults(),
            // Faults are spread over the machines, so a larger cluster gets more of them.
            fault_every_us: random.between(500_000, 6_000_000) * 2 / (self.machines as u64 + 1),
            has_crashes: has(Feature::Crashes),
            crash: if has(Feature::PowerLosses) { power_loss } else { CrashKind::Process },
            flushes_before_ack: !has(Feature::NoFlushes),
            loses_unflushed: has(Feature::UnflushedLosses),
            drops_fsyncs: has(Feature::DroppedFsyncs),
            has_disk_errors: has(Feature::IoErrors),
            fills_up: has(Feature::FullDisks),
            stalls_disks: has(Feature::DiskStalls),
            checks_liveness: has(Feature::SickNode),
            damages_logs: has(Feature::DamagedLogs),
            damages_metadata: has(Feature::DamagedMetadata),
            swaps_disks: has(Feature::SwappedDisks),
            loses_requests: has(Feature::LostRequests),
            has_wrong_clocks: has(Feature::WrongClocks),
            isolation: IsolationFaults {
                pauses: has(Feature::Pauses),
                partitions: has(Feature::NetworkPartitions),
                delays: has(Feature::SlowLinks),
            },
            ..self
        }
    }
}

fn topics_of(seed: u64, features: &Features) -> Vec<PlannedTopic> {
    let mut random = Random::stream(seed, "topics");
    let count = random.between(1, 4);
    let mut topics: Vec<_> = (0..count).map(|number| random_topic(number, features, &mut random)).collect();
    if features.has(Feature::Compaction) {
        let configs = &mut topics[0].configs;
        configs.push(("cleanup.policy", "compact".to_owned()));
        configs.push(("min.cleanable.dirty.ratio", format!("0.{}", random.below(7))));
        if features.has(Feature::ExpiringTombstones) {
            configs.push(("delete.retention.ms", tombstones::RETENTION_MS.to_owned()));
        }

        match random.below(4) {
            0 => configs.push(("min.compaction.lag.ms", random.between(1, 3_000).to_string())),
            1 => configs.push(("max.compaction.lag.ms", random.between(500, 5_000).to_string())),
            _ => {}
        }
    }

    if features.has(Feature::MixedReplication) {
        if topics.len() == 1 {
            topics.push(random_topic(1, features, &mut random));
        }

        // The internal topics follow the first topic.
        for topic in &mut topics[1..] {
            topic.replication_factor = *random.pick(&Vec::from_iter(1..topic.replication_factor));
        }
    }

    if features.has(Feature::PolicyChanges) {
        // The checks expect the latest record of every key.
        topics[0].configs.retain(|(name, _)| !name.starts_with("retention."));
    }

    topics
}

/// The features with which a group can lose all its offsets, so that only a list still makes retention wait for it.
const GROUP_LOSSES: [Feature; 3] = [Feature::DeletedGroups, Feature::DroppedFsyncs, Feature::UnflushedLosses];

/// Gives the topics that are not compacted a retention that their groups often fall behind, and makes it wait for them.
fn hold_retention(seed: u64, features: &Features, topics: &mut [PlannedTopic]) {
    let has_share_group = features.has(Feature::ShareGroup);
    let may_lose_group = GROUP_LOSSES.into_iter().any(|feature| features.has(feature));
    let has_default_hold = !may_lose_group && Random::stream(seed, "default hold").chance(1, 2);

    let mut random = Random::stream(seed, "holds");
    for topic in topics.iter_mut().filter(|topic| !topic.is_compacted()) {
        let mut groups = vec![CONSUMER_GROUP];
        if has_share_group && random.chance(2, 3) {
            groups = random.pick(&[vec![SHARE_GROUP], vec![SHARE_GROUP, CONSUMER_GROUP]]).clone();
        }
        groups.extend(*random.pick(&[None, None, None, Some(ALL_GROUPS), Some(ALL_GROUPS), Some("absent")]));

        // The local retention of a tiered topic must not be longer.
        let min_ms = topic.setting("local.retention.ms").map_or(1, i64::unsigned_abs);
        topic.configs.retain(|(name, _)| *name != "retention.ms");
        topic.configs.push(("retention.ms", (min_ms + random.below(1_000)).to_string()));
        if has_default_hold {
            topic.configs.push((HOLD_ACTIVE_MS, ACTIVE_MS.to_string()));
            continue;
        }

        topic.configs.push((HOLD_GROUPS, groups.join(",")));
        if random.chance(1, 4) {
            topic.configs.push((HOLD_ACTIVE_MS, random.between(500, 10_000).to_string()));
        }
    }
}

fn random_topic(number: u64, features: &Features, random: &mut Random) -> PlannedTopic {
    let mut configs = vec![("segment.ms", random.between(300, 6_000).to_string())];
    if random.chance(1, 4) {
        configs.push(("flush.messages", random.between(1, 50).to_string()));
    } else if random.chance(1, 4) {
        configs.push(("flush.ms", random.between(1, 2_000).to_string()));
    }

    if random.chance(1, 3) {
        configs.push(("retention.ms", random.between(2_000, 15_000).to_string()));
    }
    if random.chance(1, 6) {
        configs.push(("retention.bytes", random.between(10_000, 200_000).to_string()));
    }

    if random.chance(1, 3) {
        let codec = *random.pick(&["gzip", "snappy", "lz4", "zstd", "uncompressed"]);
        configs.push(("compression.type", codec.to_owned()));
    }

    configs.push(("index.interval.bytes", random.between(0, 8_000).to_string()));
    let replication_factor = features.replicas.unwrap_or(1);
    // If a dropped fsync corrupts the leader's log, its followers may never rejoin the ISR. With
    // `min.insync.replicas=2`, that would block acks=all writes forever.
    let keeps_default = features.has(Feature::DroppedFsyncs) || features.has(Feature::Growth);
    if replication_factor > 2 && !keeps_default && random.chance(1, 2) {
        configs.push(("min.insync.replicas", "2".to_owned()));
    }

    let partitions = *random.pick(&[1, 2, 3]);
    PlannedTopic { name: Arc::from(format!("topic-{number}")), partitions, replication_factor, configs }
}
