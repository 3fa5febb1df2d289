//! The status of an Ottla cluster's backup, and requests to update or purge it (ADR 0026).

use std::cmp::Reverse;
use std::collections::BTreeMap;

use futures_util::future::join_all;
use ottla_client::admin::{ConfigResource, Diagnostic};
use ottla_client::{Admin, Error, ErrorCode, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnostics;

/// The backup of the whole cluster. Times are in milliseconds since the Unix epoch.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BackupStatus {
    /// `ottla.backup.interval.ms`.
    pub interval_ms: u64,
    /// `ottla.backup.retention.ms`.
    pub retention_ms: u64,
    /// The age of the oldest write that a restore may lose.
    pub lag_ms: u64,
    /// The time of the oldest restore point, if there is one.
    pub oldest_at_ms: Option<i64>,
    /// The time of the latest restore point, if there is one.
    pub latest_at_ms: Option<i64>,
    /// The backup has all writes before this time. Absent until the first backup is complete.
    pub complete_at_ms: Option<i64>,
    /// The size of the backup, without tiered segments.
    pub size_bytes: u64,
    /// The latest value of `ottla.backup.request` that has been served.
    pub completed_request: i64,
    /// The latest value of `ottla.backup.purge.request` that has been served.
    pub completed_purge: i64,
    /// Whether the broker reports the problem `backup_overdue`.
    pub is_failing: bool,
    /// The brokers' errors, and what the backup is waiting for.
    pub obstacles: Vec<String>,
    /// The number of the latest restore point, or 0.
    #[serde(default)]
    pub restore_point: u64,
    /// The deleted topics that can be restored and that the user may describe, latest first.
    #[serde(default)]
    pub deleted_topics: Vec<DeletedTopic>,
}

/// A deleted topic in the backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeletedTopic {
    /// Its name, which other topics may have had too.
    pub name: String,
    /// Its id, for `ottla restore --topic-id`.
    pub id: String,
    /// When it was deleted.
    pub deleted_at_ms: i64,
    /// The number of its partitions.
    pub partitions: usize,
    /// The number of its offsets that are known to be in the backup.
    pub offsets: u64,
    /// The size of those records, including tiered ones.
    pub size_bytes: u64,
    /// Whether those are all of its records.
    pub state: DeletedTopicState,
    /// Unless it is complete, which records of one partition are missing, and why.
    pub missing: Option<String>,
}

/// Whether the backup has all records of a deleted topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeletedTopicState {
    /// It has all acknowledged records.
    Complete,
    /// A running broker has yet to upload the last records.
    Uploading,
    /// No running broker can upload the last records.
    Incomplete,
}

impl BackupStatus {
    /// Combines the reports of the brokers that respond. Returns `None` if backups are off on all of them.
    ///
    /// # Errors
    /// Fails if no broker sends a report, for example without DESCRIBE on the cluster. The code is UNSUPPORTED_VERSION
    /// if all brokers run Apache Kafka.
    pub async fn read(admin: &Admin) -> Result<Option<Self>> {
        let brokers = admin.describe_cluster().await?.brokers;
        let results = join_all(brokers.iter().map(|it| diagnostics::read(admin, it.id, Diagnostic::Backup))).await;
        if results.iter().any(Result::is_ok) {
            return Ok(Self::combine(&Vec::from_iter(results.into_iter().flatten().flatten())));
        }
        // In a mixed cluster, the errors of Ottla's brokers matter.
        let errors = results.into_iter().filter_map(Result::err);
        let error = errors.min_by_key(|error| error.code() == Some(ErrorCode::UnsupportedVersion));
        Err(error.unwrap_or(Error::from(ErrorCode::BrokerNotAvailable)))
    }

    /// Each broker describes the whole backup as of its last round, but knows only its own errors.
    fn combine(reports: &[Self]) -> Option<Self> {
        let mut status = reports.iter().min_by_key(|it| (it.complete_at_ms.is_none(), it.lag_ms))?.clone();
        for report in reports {
            // So once a request counts as done, no broker reports a failure that it has ended.
            status.completed_request = status.completed_request.min(report.completed_request);
            status.completed_purge = status.completed_purge.min(report.completed_purge);
            status.is_failing |= report.is_failing;
            status.obstacles.extend_from_slice(&report.obstacles);
        }
        status.obstacles.sort();
        status.obstacles.dedup();

        let latest = reports.iter().max_by_key(|report| report.restore_point)?;
        status.restore_point = latest.restore_point;
        status.deleted_topics = combine_deleted_topics(latest, reports);
        Some(status)
    }
}

/// Returns the topics of the broker that has read the `latest` restore point, and those that others have yet to upload.
fn combine_deleted_topics(latest: &BackupStatus, reports: &[BackupStatus]) -> Vec<DeletedTopic> {
    let all = reports.iter().flat_map(|report| &report.deleted_topics);
    let uploading = all.filter(|topic| topic.state == DeletedTopicState::Uploading);
    let mut by_id = BTreeMap::new();
    for topic in uploading.chain(&latest.deleted_topics) {
        by_id.insert(&topic.id, topic);
    }

    let mut topics = Vec::from_iter(by_id.into_values().cloned());
    topics.sort_by_key(|topic| Reverse(topic.deleted_at_ms));
    topics
}

/// Work that an operator can request from the brokers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackupRequest {
    /// Back up everything that has been written so far.
    Update,
    /// Delete the earlier restore points, and the data that only they hold.
    Purge,
}

impl BackupRequest {
    /// Submits the request, and returns its number. It is done once [`Self::completed`] has reached that number.
    ///
    /// # Errors
    /// Fails without DESCRIBE_CONFIGS and ALTER_CONFIGS on the cluster, or without an active controller.
    pub async fn submit(self, admin: &Admin, status: &BackupStatus) -> Result<i64> {
        let name = match self {
            Self::Update => "ottla.backup.request",
            Self::Purge => "ottla.backup.purge.request",
        };
        // The config is ahead of the status while a request is pending, and behind it if it has been deleted.
        let mut latest = self.completed(status);
        for entries in admin.describe_configs([ConfigResource::Cluster]).await.into_values() {
            let value = entries?.into_iter().find(|it| it.name == name).and_then(|it| it.value);
            latest = latest.max(value.and_then(|it| it.trim().parse().ok()).unwrap_or(0));
        }
        let number = latest.checked_add(1).ok_or(ErrorCode::InvalidConfig)?;
        admin.alter_configs(&ConfigResource::Cluster, &[(name.to_owned(), Some(number.to_string()))]).await?;
        Ok(number)
    }

    /// Returns the number of the latest request of this kind that is done.
    #[must_use]
    pub const fn completed(self, status: &BackupStatus) -> i64 {
        match self {
            Self::Update => status.completed_request,
            Self::Purge => status.completed_purge,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_has_the_latest_progress_and_the_failures_of_all_brokers() {
        let fresh = BackupStatus { lag_ms: 10, complete_at_ms: Some(90), ..Default::default() };
        let stale = BackupStatus { lag_ms: 50, completed_request: 1, ..fresh.clone() };
        let failing = BackupStatus { is_failing: true, obstacles: vec!["no store".into()], ..Default::default() };
        let status = BackupStatus::combine(&[stale, failing.clone(), fresh.clone(), failing.clone()]);
        assert_eq!(status, Some(BackupStatus { is_failing: true, obstacles: failing.obstacles, ..fresh }));
    }
}
