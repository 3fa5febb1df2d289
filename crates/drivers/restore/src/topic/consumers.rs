//! Makes running consumers give up their positions in the deleted topic.
//!
//! A consumer that has kept its position in a re-created topic, or beyond the restored records, would skip records.
//! Under the classic protocol, many keep it: librdkafka does not rebalance, and Java's consumer first retries its
//! automatic commit for `max.poll.interval.ms`. Such members are removed from their group, and join it again.

use std::time::Duration;

use ottla_admin::Admin;
use ottla_client_core::{GroupDescription, MemberDescription};
use ottla_protocol::ErrorCode;

use super::notice::Notice;
use crate::error::{RestoreError, during, refuse};

/// Three default heartbeat intervals. Under KIP-848, a group's description omits a deleted topic at once, but a member
/// gives its partitions up only at its next heartbeat.
const MIN_WAIT: Duration = Duration::from_secs(15);
const MAX_WAIT: Duration = Duration::from_secs(60);
/// How long a classic member may take to notice a rebalance or its removal. Its default heartbeat interval is 3 s.
const REACTION_TIME: Duration = Duration::from_secs(5);
/// The time between two removals. It covers that, and the following rebalance.
const REMOVAL_INTERVAL: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Which members are removed from a group that still assigns the topic.
#[derive(Debug, Clone, Copy)]
enum Removal {
    /// Those that own its partitions, so that they lose their positions.
    Holders,
    /// The rest. A group's leader that fetches nothing from the topic has not noticed the deletion, and assigns its
    /// partitions again. This makes a holder the leader.
    Others,
}

/// The consumers of the topics that have had one name.
pub(super) struct Consumers<'a> {
    pub(super) admin: &'a Admin,
    pub(super) topic: &'a str,
    /// The groups whose offsets are restored.
    pub(super) readers: Vec<&'a str>,
    /// An uptime from which on no visible topic has had the name.
    pub(super) absent_since: Duration,
    pub(super) notify: &'a dyn Fn(Notice<'_>),
}

impl Consumers<'_> {
    /// Waits until no member of a group has a position under the topic's name.
    pub(super) async fn await_release(&self) -> Result<(), RestoreError> {
        let started = self.now();
        let mut is_announced = false;

        let mut removal = Removal::Holders;
        let mut removal_at = started + REACTION_TIME;
        loop {
            let mut groups = active_groups(self.admin).await?;
            groups.retain(|(id, group)| !self.holders(id, group).is_empty() || self.may_await_heartbeat(group));
            if groups.is_empty() {
                return Ok(());
            }

            let ids = Vec::from_iter(groups.iter().map(|(id, _)| id.escape_debug().to_string())).join(", ");
            if self.now() - started >= MAX_WAIT {
                return refuse(format!(
                    "the groups {ids} still read the deleted topic, and could skip records. Stop their members"
                ));
            }
            if !is_announced {
                (self.notify)(Notice::AwaitsGroups(&ids));
                is_announced = true;
            }

            if self.now() >= removal_at && groups.iter().any(|(id, group)| !self.holders(id, group).is_empty()) {
                for (id, group) in &groups {
                    self.remove(removal, id, group).await;
                }

                removal = match removal {
                    Removal::Holders => Removal::Others,
                    Removal::Others => Removal::Holders,
                };

                removal_at = self.now() + REMOVAL_INTERVAL;
                self.admin.environment().sleep(REACTION_TIME).await;
            } else {
                self.admin.environment().sleep(POLL_INTERVAL).await;
            }
        }
    }

    /// Makes the classic groups rebalance that do not notice the published topic. If librdkafka has rejoined while the
    /// topic was hidden, it may never assign its partitions.
    pub(super) async fn await_assignment(&self) -> Result<(), RestoreError> {
        let started = self.now();
        let mut removal_at = started + REACTION_TIME;
        loop {
            let mut groups = active_groups(self.admin).await?;
            groups.retain(|(_, group)| self.is_unassigned(group));
            if groups.is_empty() {
                return Ok(());
            }

            if self.now() - started >= MAX_WAIT {
                let ids = Vec::from_iter(groups.iter().map(|(id, _)| id.escape_debug().to_string())).join(", ");
                return refuse(format!(
                    "the groups {ids} subscribe to the topic, but do not read it yet. Restart their members"
                ));
            }

            if self.now() >= removal_at {
                for (id, group) in groups.iter().filter(|(_, group)| group.state == "Stable") {
                    self.remove_members(id, group, group.members.iter().collect()).await;
                }
                removal_at = self.now() + REMOVAL_INTERVAL;
            }
            self.admin.environment().sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether a group subscribes to the topic, but no member has any of its partitions.
    fn is_unassigned(&self, group: &GroupDescription) -> bool {
        let subscribes = |member: &MemberDescription| member.subscription.iter().any(|topic| **topic == *self.topic);
        group.members.iter().any(subscribes) && !group.members.iter().any(|member| self.is_assigned(member))
    }

    fn is_assigned(&self, member: &MemberDescription) -> bool {
        member.assignment.iter().flatten().any(|partition| *partition.topic == *self.topic)
    }

    /// Returns the members that may still own partitions of the topic.
    fn holders<'g>(&self, id: &str, group: &'g GroupDescription) -> Vec<&'g MemberDescription> {
        // A classic group shows no assignments while it waits for its members to rejoin.
        let is_unknown = group.state == "PreparingRebalance" && self.readers.contains(&id);
        group.members.iter().filter(|member| is_unknown || self.is_assigned(member)).collect()
    }

    fn may_await_heartbeat(&self, group: &GroupDescription) -> bool {
        // A pattern has no names.
        let may_subscribe = |member: &MemberDescription| {
            member.subscription.is_empty() || member.subscription.iter().any(|topic| **topic == *self.topic)
        };
        self.now() - self.absent_since < MIN_WAIT && group.members.iter().any(may_subscribe)
    }

    async fn remove(&self, removal: Removal, id: &str, group: &GroupDescription) {
        let holders = self.holders(id, group);
        let members = match removal {
            Removal::Holders => holders,
            Removal::Others if holders.is_empty() => return,
            Removal::Others => group.members.iter().filter(|member| !holders.contains(member)).collect(),
        };
        self.remove_members(id, group, members).await;
    }

    async fn remove_members(&self, id: &str, group: &GroupDescription, members: Vec<&MemberDescription>) {
        let mut removed = 0_usize;
        for member in members {
            match self.admin.remove_group_member(id, group, &member.id).await {
                Ok(()) => removed += 1,
                Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => {}
                Err(error) => (self.notify)(Notice::KeptMember { group: id, error: &error }),
            }
        }

        if removed > 0 {
            (self.notify)(Notice::RemovedMembers { group: id, count: removed });
        }
    }

    fn now(&self) -> Duration {
        self.admin.environment().uptime()
    }
}

/// Returns the groups with members that have positions. Those of a broker that is down move to another one.
async fn active_groups(admin: &Admin) -> Result<Vec<(String, GroupDescription)>, RestoreError> {
    let listed = admin.list_groups().await.map_err(during("list the groups"))?.into_values().flatten().flatten();
    let active = listed.filter(|group| group.state.as_deref() != Some("Empty") && group.protocol_type != "share");

    let mut groups = Vec::new();
    for (id, group) in admin.describe_groups(Vec::from_iter(active.map(|group| group.id))).await {
        match group {
            Ok(group) => groups.push((id, group)),
            Err(error)
                if matches!(error.code(), Some(ErrorCode::GroupIdNotFound | ErrorCode::GroupAuthorizationFailed)) => {}
            Err(error) => return Err(during(format_args!("describe the group {}", id.escape_debug()))(error)),
        }
    }
    Ok(groups)
}
