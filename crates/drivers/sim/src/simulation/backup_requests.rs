//! An operator's requests for backups and purges, and the restore points that must remain despite them.

use ottla_collections::OrdMap;
use ottla_engine::metadata::{ConfigResource, ResourceType};
use ottla_protocol::messages::IncrementalAlterConfigsRequest;
use ottla_protocol::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use ottla_storage_api::remote::BackupSummary;

use super::Simulation;

pub(super) const BACKUP_REQUEST: &str = "ottla.backup.request";
pub(super) const PURGE_REQUEST: &str = "ottla.backup.purge.request";
pub(super) const RETENTION_MS: &str = "ottla.backup.retention.ms";

/// What the operator of one cluster has requested.
#[derive(Debug, Default)]
pub(super) struct BackupRequests {
    /// The time of each request for a backup, in µs, by its number.
    backups: OrdMap<i64, u64>,
    /// The cluster-wide configs that the operator wants.
    pub(super) configs: OrdMap<&'static str, i64>,
}

/// A restore point that was the latest one at some time.
#[derive(Debug, Clone, Copy)]
pub(super) struct SeenPoint {
    pub(super) number: u64,
    /// That time, in µs.
    pub(super) seen_at: u64,
    /// The last purge that had been completed.
    purge: i64,
}

impl SeenPoint {
    pub(super) const fn new(summary: &BackupSummary, seen_at: u64) -> Self {
        Self { number: summary.entry, seen_at, purge: summary.completed.purge }
    }
}

impl BackupRequests {
    pub(super) fn request_backup(&mut self, now: u64) {
        *self.configs.entry(BACKUP_REQUEST).or_default() += 1;
        self.backups.insert(self.get(BACKUP_REQUEST), now);
    }

    pub(super) fn request_purge(&mut self) {
        *self.configs.entry(PURGE_REQUEST).or_default() += 1;
    }

    /// Returns the time of the last request that a backup claims to have fulfilled, in µs, or 0.
    pub(super) fn fulfilled_until(&self, summary: &BackupSummary) -> u64 {
        self.backups.get(&summary.completed.backup).copied().unwrap_or(0)
    }

    pub(super) fn are_fulfilled(&self, summary: &BackupSummary) -> bool {
        summary.completed.backup >= self.get(BACKUP_REQUEST) && summary.completed.purge >= self.get(PURGE_REQUEST)
    }

    /// Returns whether a point must still be restorable at `now`.
    pub(super) fn retains(&self, point: SeenPoint, retention_ms: u64, now: u64) -> bool {
        point.purge >= self.get(PURGE_REQUEST) && now < point.seen_at + retention_ms * 1000
    }

    fn get(&self, name: &str) -> i64 {
        self.configs.get(name).copied().unwrap_or(0)
    }
}

impl Simulation {
    /// Sends the requested configs to a random node, unless it has them. Call this regularly, because it may fail.
    pub(super) fn send_backup_requests(&mut self) {
        let Some(at) = self.pick_reachable() else { return };
        let Some(node) = self.machines[at].node() else { return };
        let current = node.image().configs.get(&ConfigResource::cluster());

        let mut configs = Vec::new();
        for (name, value) in &self.tiering.requests.configs {
            let value = Some(value.to_string());
            if current.get(*name) != value.as_ref() {
                configs.push(AlterableConfig { name: (*name).to_owned(), value, ..Default::default() });
            }
        }

        if !configs.is_empty() {
            self.alter_cluster_configs(at, configs);
        }
    }

    pub(super) fn alter_cluster_configs(&mut self, at: usize, configs: Vec<AlterableConfig>) {
        let resource_type = ResourceType::Broker.code();
        let resources = vec![AlterConfigsResource { resource_type, configs, ..Default::default() }];
        self.send_to(at, 1, IncrementalAlterConfigsRequest { resources, ..Default::default() }.into());
    }
}
