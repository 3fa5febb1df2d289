//! Samples the volumes of a broker's log directories, to report what fills them and when they will be full.
//!
//! `growth` turns the samples into rates, and `forecast` extends those. `ottla-health` judges the result.

mod forecast;
mod growth;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use ottla_engine::config::NodeConfig;
use ottla_engine::metadata::{Image, topic_config};
use ottla_engine::node::ReplicaReport;
use ottla_extension::problem::NodeProblem;
use ottla_extension::volume::{Cleanup, VolumeUsage};
use ottla_planner::Disk;
use ottla_protocol::ids::{LogId, Offset, TopicId};
use ottla_storage_api::log::LogDirUsage;
use parking_lot::Mutex;

use crate::driver::{Driver, NodeState};
use crate::host::platform;
use forecast::TopicLimits;
use growth::{Growth, LogSample, Sample};

/// The bounds of the time between samples. Within them, it is the time in which fast writes would fill a volume, so that
/// the report on a small one is up to date when it is needed.
const MIN_INTERVAL_SECONDS: u64 = 1;
const MAX_INTERVAL_SECONDS: u64 = 10;
const FAST_BYTES_PER_SECOND: u64 = 100 << 20;

/// The latest usage of the volume of each log directory.
#[derive(Debug, Default)]
pub(crate) struct VolumeMonitor(Mutex<Vec<VolumeUsage>>);

/// The history of the volumes, by the id of their file system.
struct Sampler {
    driver: Arc<Driver>,
    config: NodeConfig,
    volumes: HashMap<u64, Growth>,
}

impl VolumeMonitor {
    /// Takes samples until the node stops.
    pub(crate) async fn run(self: Arc<Self>, driver: Arc<Driver>, config: NodeConfig) {
        let mut state = driver.state();
        if state.wait_for(|state| *state != NodeState::Starting).await.is_err() {
            return;
        }

        let mut sampler = Sampler { driver, config, volumes: HashMap::new() };
        while *state.borrow_and_update() == NodeState::Ready {
            // A disk can hang, and a broker can have many replicas.
            let sampling = tokio::task::spawn_blocking(move || (sampler.sample(), sampler));
            let Ok((usages, returned)) = sampling.await else { return };
            sampler = returned;

            let usable_bytes = usages.iter().map(|usage| usage.usable_bytes).min().unwrap_or(u64::MAX);
            *self.0.lock() = usages;

            let seconds = (usable_bytes / FAST_BYTES_PER_SECOND).clamp(MIN_INTERVAL_SECONDS, MAX_INTERVAL_SECONDS);
            _ = tokio::time::timeout(Duration::from_secs(seconds), state.changed()).await;
        }
    }

    /// Returns the usage of the volumes that are short of space, or will be. `others` are the node's other problems.
    pub(crate) fn problems(&self, others: &[NodeProblem]) -> Vec<NodeProblem> {
        let is_low = |usage: &&VolumeUsage| {
            let disk = Disk { total_bytes: usage.total_bytes, usable_bytes: usage.usable_bytes, ..Disk::default() };
            let is_full = others.contains(&NodeProblem::LogDirFull(Arc::clone(&usage.log_dir)));
            is_full || disk.is_nearly_full() || usage.forecast.is_some()
        };
        self.0.lock().iter().filter(is_low).cloned().map(NodeProblem::LowSpace).collect()
    }
}

impl Sampler {
    fn sample(&mut self) -> Vec<VolumeUsage> {
        let replicas = HashMap::from_iter(self.driver.replicas().into_iter().map(|replica| (replica.log, replica)));

        // Log directories that share a volume must not take each other for other programs.
        let mut by_volume = HashMap::<u64, Vec<LogDirUsage>>::new();
        for log_dir in self.driver.storage().describe_log_dirs().into_iter().filter(|log_dir| log_dir.is_online) {
            if let Some(id) = platform::file_system_id(Path::new(&log_dir.path)) {
                by_volume.entry(id).or_default().push(log_dir);
            }
        }
        self.volumes.retain(|id, _| by_volume.contains_key(id));

        let mut usages = Vec::new();
        for (id, log_dirs) in by_volume {
            let Some(sample) = self.sample_volume(&log_dirs, &replicas) else { continue };
            match self.volumes.get_mut(&id) {
                Some(growth) => growth.record(sample),
                None => _ = self.volumes.insert(id, Growth::new(sample)),
            }
            usages.extend(self.usages(&self.volumes[&id], &log_dirs));
        }
        usages
    }

    fn sample_volume(&self, log_dirs: &[LogDirUsage], replicas: &HashMap<LogId, ReplicaReport>) -> Option<Sample> {
        let mut logs = HashMap::new();
        for &(id, size_bytes) in log_dirs.iter().flat_map(|log_dir| &log_dir.logs) {
            let mut log = LogSample { size_bytes, is_copying: true, ..LogSample::default() };
            if let Some(replica) = replicas.get(&id).filter(|replica| replica.is_online) {
                log.start_offset = replica.local_log_start_offset.distance_from(Offset::ZERO);
                log.end_offset = replica.log_end_offset.distance_from(Offset::ZERO);
                log.is_copying = replica.follower_lag > Some(0) && !self.is_in_sync(id);
            }
            logs.insert(id, log);
        }

        Some(Sample {
            at_ms: self.driver.now().mono.as_micros() / 1000,
            total_bytes: log_dirs.first()?.total_bytes?,
            usable_bytes: log_dirs.first()?.usable_bytes?,
            has_future_logs: log_dirs.iter().any(|log_dir| self.driver.storage().has_future_logs(log_dir.id)),
            logs,
        })
    }

    fn is_in_sync(&self, log: LogId) -> bool {
        self.driver.with_image(|image| image.partition(log).is_some_and(|it| it.isr.contains(&self.config.node_id)))
    }

    /// Returns the usage of one volume, once for each of its log directories.
    fn usages(&self, growth: &Growth, log_dirs: &[LogDirUsage]) -> Vec<VolumeUsage> {
        let mut known = HashMap::new();
        let mut find_limits = |id| {
            let read = || self.driver.with_image(|image| topic_limits(id, image, &self.config));
            known.entry(id).or_insert_with(read).clone()
        };

        let sample = growth.last();
        let forecast = forecast::forecast(growth, &mut find_limits);
        let largest = forecast::largest_topics(sample, &mut find_limits);

        let usage = |log_dir: &LogDirUsage| VolumeUsage {
            log_dir: log_dir.path.as_str().into(),
            total_bytes: sample.total_bytes,
            usable_bytes: sample.usable_bytes,
            log_bytes: sample.log_bytes(),
            largest: largest.clone(),
            forecast: forecast.clone(),
        };
        log_dirs.iter().map(usage).collect()
    }
}

fn topic_limits(id: TopicId, image: &Image, node: &NodeConfig) -> Option<TopicLimits> {
    let topic = image.topics.by_id(id)?;
    let config = topic_config(image, node, topic);

    // Internal topics are compacted, or have a name that marks them.
    let policy = config.log.cleanup_policy;
    let cleanup = if config.hold().is_some_and(|hold| hold.has_list()) {
        Cleanup::Held
    } else if policy.compact || !policy.delete || config.is_restoring || topic.name.starts_with("__") {
        Cleanup::Managed
    } else {
        match config.log.tiering {
            Some(tiering) if tiering.is_copy_disabled => Cleanup::Managed,
            Some(_) => Cleanup::Tiering,
            None => Cleanup::Retention,
        }
    };

    let check_interval_ms = node.log_retention_check_interval_ms;
    Some(TopicLimits { name: Arc::clone(&topic.name), log: config.log, cleanup, check_interval_ms })
}
