//! The restore points that a change of configs costs.

use ottla_config::cost;

use crate::backup::BackupStatus;
use crate::configs::{ConfigChange, parse_limit};
use crate::text::abbreviate;
use crate::units::format_time;

/// Says what a change does to this backup. Returns `None` if there is nothing to measure.
pub(super) fn describe(change: &ConfigChange, backup: &BackupStatus, now_ms: i64) -> Option<String> {
    let number = change.after.as_deref().and_then(parse_limit).flatten();
    let cost = change.cost();

    if cost == cost::BACKUP_RETENTION {
        expiry(backup, now_ms.saturating_sub_unsigned(number?))
    } else if cost == cost::BACKUP_PURGE {
        expiry(backup, i64::MAX)
    } else if cost == cost::READ_ONLY_STORE || (cost == cost::BACKUP_INTERVAL && number == Some(0)) {
        Some(format!("The backup stops: a restore can lose every write after {}.", format_time(backup.complete_at_ms?)))
    } else {
        None
    }
}

/// Describes the loss of the restore points before `horizon_ms`. This is an upper bound, because the time during which
/// no broker ran does not count toward the retention.
fn expiry(backup: &BackupStatus, horizon_ms: i64) -> Option<String> {
    let latest_ms = backup.latest_at_ms?;
    // The oldest time is rounded up to a second.
    let oldest_ms = backup.oldest_at_ms?.min(latest_ms);

    let oldest = format_time(oldest_ms);
    if horizon_ms <= oldest_ms {
        return Some(format!("No restore point is lost yet: the oldest is from {oldest}."));
    }

    let points =
        format!("This loses the restore points from {oldest} up to {}", format_time(horizon_ms.min(latest_ms)));
    let lost = backup.deleted_topics.iter().filter(|topic| topic.deleted_at_ms < horizon_ms);
    let names = Vec::from_iter(lost.map(|topic| topic.name.clone()));
    if names.is_empty() {
        return Some(format!("{points}."));
    }
    Some(format!("{points}, and these deleted topics: {}.", abbreviate(&names)))
}
