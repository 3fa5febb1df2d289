//! Limits the memory of a measurement, because clients choose the number of groups and of their partitions.

use alloc::vec::Vec;

use ottla_extension::forecast::Forecast;

use crate::group::GroupLag;

/// The estimates include the copies that a node keeps, and the hour of history for its web console.
const GROUP_BYTES: u64 = 24 * 1024;
const PARTITION_BYTES: u64 = 2 * 1024;
/// The forecast of a partition in which the group is behind, in the last measurement and in the next one.
const FORECAST_BYTES: u64 = 2 * size_of::<Forecast>() as u64;
const MEMBER_BYTES: u64 = 1024;
/// The copies of a group id for each partition while metrics are served, which repeat it in several series.
const ID_COPIES: u64 = 32;
/// The length of an id that `PARTITION_BYTES` includes.
const USUAL_ID_BYTES: usize = 64;

/// The order in which groups are kept, lowest first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Rank {
    /// Whether it has no members, and its coordinator has selected many others before it.
    pub(crate) lacks_priority: bool,
    /// Whether it has no history. So a flood of new groups cannot displace the established ones.
    pub(crate) is_new: bool,
    /// Its index in the coordinator's list.
    pub(crate) index: usize,
}

/// Removes and returns the groups that do not fit into `max_bytes`.
pub(crate) fn remove_excess(
    groups: &mut Vec<GroupLag>,
    max_bytes: u64,
    rank: impl Fn(&GroupLag) -> Rank,
) -> Vec<GroupLag> {
    let mut excess = Vec::new();
    if groups.iter().map(estimated_bytes).sum::<u64>() <= max_bytes {
        return excess;
    }

    groups.sort_by_cached_key(rank);
    let mut free_bytes = max_bytes;
    for lag in core::mem::take(groups) {
        if let Some(left) = free_bytes.checked_sub(estimated_bytes(&lag)) {
            free_bytes = left;
            groups.push(lag);
        } else {
            excess.push(lag);
        }
    }

    excess
}

/// Returns the memory that a node needs to monitor a group, in bytes.
#[must_use]
pub fn estimated_bytes(lag: &GroupLag) -> u64 {
    let partition_bytes =
        PARTITION_BYTES + FORECAST_BYTES + ID_COPIES * lag.group.id.len().saturating_sub(USUAL_ID_BYTES) as u64;
    GROUP_BYTES + partition_bytes * lag.partitions.len() as u64 + MEMBER_BYTES * lag.group.members.len() as u64
}
