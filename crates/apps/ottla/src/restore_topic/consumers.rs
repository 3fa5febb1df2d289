//! Waits until running consumers have noticed that the topic was deleted.
//!
//! The restored topic ends before the deleted one. A consumer that has kept its position would skip the new records
//! that get the offsets in between.

use std::io::{Write as _, stderr};
use std::time::{Duration, Instant};

use anyhow::bail;
use ottla_client::admin::MemberDescription;
use ottla_client::{Admin, ErrorCode};

/// Three default heartbeat intervals. Under KIP-848, a group's description omits a deleted topic at once, but a member
/// gives its partitions up only at its next heartbeat.
const MIN_WAIT: Duration = Duration::from_secs(15);
const MAX_WAIT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// `absent_since` is a time from which on no topic has had that name. Coordinators assign even a hidden one.
pub(super) async fn await_release(admin: &Admin, topic: &str, absent_since: Instant) -> anyhow::Result<()> {
    let mut is_announced = false;
    loop {
        let waited = absent_since.elapsed();
        let may_have_position = |member: &MemberDescription| {
            let is_assigned = member.assignment.iter().flatten().any(|partition| *partition.topic == *topic);
            // A pattern has no names.
            let may_subscribe = member.subscription.is_empty() || member.subscription.iter().any(|it| **it == *topic);
            is_assigned || (may_subscribe && waited < MIN_WAIT)
        };
        let groups = groups_with(admin, may_have_position).await?.join(", ");
        if groups.is_empty() {
            return Ok(());
        }
        if waited >= MAX_WAIT {
            bail!(
                "the groups {groups} still read the deleted topic, and could skip records. Restart their members, and \
                 run the command again"
            );
        }
        if !std::mem::replace(&mut is_announced, true) {
            writeln!(stderr(), "Waiting until these groups have given up their old positions: {groups}")?;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the groups with a matching member. Those of a broker that is down move to another one.
async fn groups_with(admin: &Admin, matches: impl Fn(&MemberDescription) -> bool) -> anyhow::Result<Vec<String>> {
    let listed = admin.list_groups().await?.into_values().flatten().flatten();
    let active = listed.filter(|group| group.state.as_deref() != Some("Empty") && group.protocol_type != "share");
    let mut ids = Vec::new();
    for (id, group) in admin.describe_groups(Vec::from_iter(active.map(|group| group.id))).await {
        match group {
            Ok(group) if group.members.iter().any(&matches) => ids.push(id.escape_debug().to_string()),
            Ok(_) => {}
            Err(error)
                if matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::GroupAuthorizationFailed)) => {}
            Err(error) => bail!("cannot describe the group {}: {error}", id.escape_debug()),
        }
    }
    Ok(ids)
}
