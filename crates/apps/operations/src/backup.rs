//! The status of an Ottla cluster's backup, and requests to update or purge it (ADR 0026).

use std::cmp::Reverse;

use futures_util::future::join_all;
use ottla_client::admin::ConfigResource;
use ottla_client::{Admin, Error, ErrorCode, Result};
use ottla_collections::{OrdMap, Order as _};
use ottla_config::broker;
pub use ottla_extension::remote::{BackupStatus, DeletedTopic, DeletedTopicState, Remnant};
use ottla_extension::report::BackupStatusRequest;

use crate::diagnostics;

/// Combines the reports of the brokers that respond. Returns `None` if backups are off on all of them.
///
/// # Errors
/// Fails if no broker sends a report, for example without DESCRIBE on the cluster. The code is UNSUPPORTED_VERSION
/// if all brokers run Apache Kafka.
pub async fn backup_status(admin: &Admin) -> Result<Option<BackupStatus>> {
    let brokers = admin.describe_cluster().await?.brokers;
    let results = join_all(brokers.iter().map(|it| diagnostics::read(admin, it.id, &BackupStatusRequest))).await;
    if results.iter().any(Result::is_ok) {
        return Ok(combine(&Vec::from_iter(results.into_iter().flatten().flatten())));
    }

    // In a mixed cluster, the errors of Ottla's brokers matter.
    let errors = results.into_iter().filter_map(Result::err);
    let error = errors.min_by_key(|error| error.code() == Some(ErrorCode::UnsupportedVersion));
    Err(error.unwrap_or(Error::from(ErrorCode::BrokerNotAvailable)))
}

/// Each broker describes the whole backup as of its last round, but knows only its own errors.
fn combine(reports: &[BackupStatus]) -> Option<BackupStatus> {
    let mut status = reports.iter().min_by_key(|it| (it.complete_at_ms.is_none(), it.lag_ms))?.clone();
    for report in reports {
        // So once a request counts as done, no broker reports a failure that it has ended.
        status.completed_request = status.completed_request.min(report.completed_request);
        status.completed_purge = status.completed_purge.min(report.completed_purge);
        status.is_failing |= report.is_failing;
        status.obstacles.extend_from_slice(&report.obstacles);
    }
    status.obstacles.order();
    status.obstacles.dedup();

    let latest = reports.iter().max_by_key(|report| report.restore_point)?;
    status.restore_point = latest.restore_point;
    status.purge_remains.clone_from(&latest.purge_remains);
    status.deleted_topics = combine_deleted_topics(latest, reports);
    Some(status)
}

/// Returns the topics of the broker that has read the `latest` restore point, and those that others have yet to upload.
fn combine_deleted_topics(latest: &BackupStatus, reports: &[BackupStatus]) -> Vec<DeletedTopic> {
    let all = reports.iter().flat_map(|report| &report.deleted_topics);
    let uploading = all.filter(|topic| topic.state == DeletedTopicState::Uploading);
    let mut by_id = OrdMap::new();
    for topic in uploading.chain(&latest.deleted_topics) {
        by_id.insert(&topic.id, topic);
    }

    let mut topics = Vec::from_iter(by_id.into_values().cloned());
    topics.order_by_key(|topic| Reverse(topic.deleted_at_ms));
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
    pub(crate) async fn submit(self, admin: &Admin, status: &BackupStatus) -> Result<i64> {
        let name = match self {
            Self::Update => broker::OTTLA_BACKUP_REQUEST.name,
            Self::Purge => broker::OTTLA_BACKUP_PURGE_REQUEST.name,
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
        let status = combine(&[stale, failing.clone(), fresh.clone(), failing.clone()]);
        assert_eq!(status, Some(BackupStatus { is_failing: true, obstacles: failing.obstacles, ..fresh }));
    }
}
