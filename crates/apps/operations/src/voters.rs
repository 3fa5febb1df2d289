//! Changes the voters of the metadata quorum, unless that would leave it without a majority (KIP-853).

use ottla_client::admin::{ConfigResource, ControllerListener, Quorum, QuorumReplica};
use ottla_client::{Admin, NodeId};
use ottla_collections::Order as _;
use ottla_config::balancer::{MAINTENANCE_BROKERS, REMOVED_LOG_DIRS};
use ottla_protocol::ids::Uuid;

use crate::failure::{Error, Failure, Rejection};
use crate::quorum::{QuorumStatus, Role};
use crate::reassign::balancer_status;
use crate::text::abbreviate;

/// The smallest quorum that survives the loss of a voter.
const MIN_VOTERS: usize = 3;

/// What changes when a static quorum becomes dynamic.
pub const DYNAMIC_QUORUM_WARNING: &str = "That cannot be undone. If most voters later lose their disks, a dynamic \
    quorum needs `ottla recover`, while a static one recovers by itself";

/// Returns the directory id of the voter `node`, or `None` if the node is no voter.
///
/// # Errors
/// Fails if the quorum is static, or if the other voters could not form a majority without those in maintenance.
pub async fn check_removal(admin: &Admin, quorum: &Quorum, node: i32) -> Result<Option<Uuid>, Error> {
    let in_maintenance = balancer_status(admin).await?.map(|it| it.maintenance);
    check_majority(quorum, node, &in_maintenance.unwrap_or_default())
}

fn check_majority(quorum: &Quorum, node: i32, in_maintenance: &[i32]) -> Result<Option<Uuid>, Error> {
    let Some(voter) = find(&quorum.voters, node) else { return Ok(None) };
    let remaining = quorum.voters.len() - 1;
    if remaining == 0 {
        let rejection = Rejection::new(Failure::Unsafe, format!("node {node} is the only voter"));
        return Err(rejection.hint("first start another node with --controller-port and --join").into());
    }

    let directory = voter.directory_id.ok_or_else(static_quorum)?;
    let mut behind = voters_behind(quorum, node);

    // They have been declared safe to stop.
    behind.extend(in_maintenance.iter().filter(|id| **id != node && find(&quorum.voters, **id).is_some()));
    behind.order();
    behind.dedup();

    if (remaining - behind.len()) * 2 <= remaining {
        let rejection =
            Rejection::new(Failure::Unsafe, format!("the quorum would have no majority without node {node}"))
                .why(format!("these voters are down, behind or in maintenance: {}", abbreviate(&behind)))
                .hint("bring them back first, or remove them first");
        return Err(rejection.into());
    }

    Ok(Some(directory))
}

/// Returns the directory id of the observer `node`, or `None` if the node is already a voter.
///
/// # Errors
/// Fails if the quorum is static, or if the node is not following the metadata log.
pub fn check_addition(quorum: &Quorum, node: i32) -> Result<Option<Uuid>, Error> {
    if find(&quorum.voters, node).is_some() {
        return Ok(None);
    }
    if quorum.voters.iter().any(|it| it.directory_id.is_none()) {
        return Err(static_quorum().into());
    }

    let is_current = QuorumStatus::from(quorum).replicas.iter().any(|it| it.node == node && !it.is_behind());
    if is_current && let Some(directory) = find_observer(quorum, node).and_then(|it| it.directory_id) {
        return Ok(Some(directory));
    }

    let rejection = Rejection::new(Failure::NotFound, format!("node {node} is not following the metadata log"))
        .hint("start it with --controller-port and --join; `ottla cluster quorum` then shows it as an observer");
    Err(rejection.into())
}

/// Removes `node` from the voters, if it is one.
///
/// # Errors
/// See [`check_removal`].
pub(crate) async fn remove(admin: &Admin, node: i32) -> Result<(), Error> {
    if let Some(directory) = check_removal(admin, &admin.describe_quorum().await?, node).await? {
        admin.remove_voter(NodeId::new(node), directory).await?;
    }
    Ok(())
}

/// Makes `node` a voter, unless it is one.
///
/// # Errors
/// See [`check_addition`].
pub(crate) async fn add(admin: &Admin, node: i32, listener: Option<&ControllerListener>) -> Result<(), Error> {
    if let Some(directory) = check_addition(&admin.describe_quorum().await?, node)? {
        admin.add_voter(NodeId::new(node), directory, listener).await?;
    }
    Ok(())
}

/// Returns what the quorum tolerates less without the voter `node`, if anything.
pub(crate) fn removal_warning(quorum: &Quorum, node: i32) -> Option<String> {
    find(&quorum.voters, node)?;

    // A controller joins only while all voters are fetching.
    let may_join = voters_behind(quorum, node).is_empty();
    let joining = quorum.observers.iter().filter(|it| may_join && it.is_waiting_to_vote && it.id.get() != node);
    let remaining = quorum.voters.len() - 1 + joining.count();
    (remaining < MIN_VOTERS).then(|| {
        format!("afterwards the quorum has only {remaining} of the three voters that it needs to survive a failure")
    })
}

/// Returns whether `node`, which is no broker, is a voter, or an observer that has not been removed.
pub(crate) async fn is_member(admin: &Admin, quorum: &Quorum, node: i32) -> Result<bool, Error> {
    Ok(find(&quorum.voters, node).is_some() || controller_directory(admin, quorum, node).await?.is_some())
}

/// Returns whether `node` is running, and has caught up with the metadata log.
pub(crate) fn is_following(quorum: &Quorum, node: i32) -> bool {
    let replicas = QuorumStatus::from(quorum).replicas;
    replicas.iter().any(|it| it.node == node && it.caught_up_ms_ago.is_some() && !it.is_behind() && !it.is_silent())
}

/// Returns the directory id of `node`, which is no broker, unless it is unknown or has been [barred](bar_controller).
pub(crate) async fn controller_directory(admin: &Admin, quorum: &Quorum, node: i32) -> Result<Option<Uuid>, Error> {
    let member = find(&quorum.voters, node).or_else(|| find_observer(quorum, node));
    let Some(directory) = member.and_then(|it| it.directory_id) else { return Ok(None) };

    // The leader lists an observer for five minutes after it has stopped.
    let described = admin.describe_named_configs([ConfigResource::Cluster], &[REMOVED_LOG_DIRS.to_owned()]).await;
    for entries in described.into_values() {
        if entries?.iter().filter_map(|entry| entry.value.as_ref()).any(|ids| ids.contains(&directory.to_string())) {
            return Ok(None);
        }
    }
    Ok(Some(directory))
}

/// Keeps the dedicated controller `node` from becoming a voter again with its metadata directory. It stops once it is
/// no voter. This has to precede [`remove`], or a restart in between would make it a voter again.
pub(crate) async fn bar_controller(admin: &Admin, node: i32, directory: Uuid) -> Result<(), Error> {
    let cluster = &ConfigResource::Cluster;
    // A new node may reuse the id.
    if balancer_status(admin).await?.is_some_and(|status| status.maintenance.contains(&node)) {
        admin.edit_config_list(cluster, MAINTENANCE_BROKERS, &node.to_string(), false).await?;
    }
    Ok(admin.edit_config_list(cluster, REMOVED_LOG_DIRS, &directory.to_string(), true).await?)
}

/// A node whose disk was replaced is listed with both directories for a while.
fn find_observer(quorum: &Quorum, node: i32) -> Option<&QuorumReplica> {
    quorum.observers.iter().filter(|it| it.id.get() == node).max_by_key(|it| it.last_fetch)
}

/// Returns the voters other than `node` that the quorum cannot count on.
pub(crate) fn voters_behind(quorum: &Quorum, node: i32) -> Vec<i32> {
    let replicas = QuorumStatus::from(quorum).replicas.into_iter();
    let is_hung = |id| find(&quorum.voters, id).is_some_and(|it| it.has_hung_disk);
    let others = replicas.filter(|it| it.role != Role::Observer && it.node != node);
    others.filter(|it| it.is_behind() || it.is_silent() || is_hung(it.node)).map(|it| it.node).collect()
}

pub(crate) fn find(replicas: &[QuorumReplica], node: i32) -> Option<&QuorumReplica> {
    replicas.iter().find(|it| it.id.get() == node)
}

fn static_quorum() -> Rejection {
    Rejection::new(Failure::Unsupported, "the voters of a static quorum cannot be changed at runtime").hint(format!(
        "make it dynamic with `ottla cluster features upgrade kraft.version=1`. {DYNAMIC_QUORUM_WARNING}"
    ))
}

#[cfg(test)]
mod tests {
    use ottla_client::{Offset, Timestamp};
    use ottla_protocol::ids::LeaderEpoch;

    use super::*;

    /// Node 1 leads. The voters in `dead` have stopped three seconds ago.
    fn quorum(voters: i32, dead: &[i32]) -> Quorum {
        let voter = |id| {
            let time = Some(Timestamp::new(if dead.contains(&id) { 7000 } else { 10_000 }));
            QuorumReplica {
                id: NodeId::new(id),
                directory_id: Some(Uuid::from_u128(1000)),
                log_end_offset: Some(Offset::ZERO),
                last_fetch: time,
                last_caught_up: time,
                has_hung_disk: false,
                is_waiting_to_vote: false,
            }
        };
        let voters = (1..=voters).map(voter).collect();
        Quorum {
            leader: NodeId::new(1),
            leader_epoch: LeaderEpoch::new(1),
            high_watermark: None,
            voters,
            observers: vec![],
        }
    }

    #[test]
    fn a_waiting_replacement_counts_toward_the_remaining_voters() {
        let with_observer = |dead: &[i32], is_waiting_to_vote| {
            let mut quorum = quorum(3, dead);
            quorum.observers.push(QuorumReplica { id: NodeId::new(4), is_waiting_to_vote, ..quorum.voters[0].clone() });
            removal_warning(&quorum, 3)
        };
        assert_eq!(with_observer(&[3], true), None);
        assert!(with_observer(&[3], false).is_some_and(|warning| warning.contains("only 2")));
        assert!(with_observer(&[2, 3], true).is_some());
    }

    #[test]
    fn a_voter_is_removed_only_if_the_others_have_a_running_majority() {
        let may_remove = |voters, dead: &[i32], node| check_majority(&quorum(voters, dead), node, &[]).is_ok();
        assert!(check_majority(&quorum(3, &[]), 2, &[3]).is_err() && check_majority(&quorum(3, &[]), 3, &[3]).is_ok());
        assert!(may_remove(3, &[], 1) && may_remove(3, &[3], 3) && may_remove(2, &[], 2) && may_remove(5, &[5], 1));
        assert!(!may_remove(1, &[], 1) && !may_remove(3, &[3], 2) && !may_remove(5, &[4, 5], 1));
    }
}
