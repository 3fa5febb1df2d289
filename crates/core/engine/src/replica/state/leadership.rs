//! The leader's view of its followers: their progress and the ISR (KIP-497, KIP-841, KIP-903, KIP-966).
//!
//! The leader proposes ISR changes to the controller:
//!
//! - Shrink, if a member has not caught up for `replica.lag.time.max.ms`, or is excluded because of a stall (ADR 0032).
//! - Expand, if an eligible follower outside the ISR has caught up. The follower must have fetched up to both the high
//!   watermark and the start of the leader epoch. Its log start offset must also have reached the leader's log start
//!   offset. Below `min.insync.replicas`, it must have caught up with the log end offset too.
//!
//! Only the controller changes the ISR. While a proposal is in flight, the high watermark waits for the union of the
//! committed and proposed ISR (Kafka's maximal ISR).

use alloc::vec::Vec;
use core::ops::Range;

use ottla_collections::{OrdMap, Order as _};
use ottla_protocol::ids::{BrokerEpoch, LogId, NodeId, Offset};

use crate::primitives::time::Mono;

/// A follower's state, as reported by its fetch request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FollowerPosition {
    /// The follower's node id.
    pub(crate) node: NodeId,
    /// The follower's broker epoch, if the request includes one.
    pub(crate) broker_epoch: Option<BrokerEpoch>,
    /// The follower's log end offset.
    pub(crate) log_end_offset: Offset,
    /// The follower's log start offset.
    pub(crate) log_start_offset: Offset,
    /// Whether the follower may join the ISR: its broker is registered with `broker_epoch`, is unfenced and is not
    /// shutting down, and the log directory of its replica is online.
    pub(crate) is_eligible: bool,
}

/// A follower's latest fetch request, for a partition that is idle in the follower's fetch session. The leader skips
/// idle partitions when it serves a fetch, but the request still proves that the follower was caught up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct IdleFetch {
    pub(crate) log: LogId,
    pub(crate) node: NodeId,
    /// The log end offset of both the follower and the leader.
    pub(crate) log_end_offset: Offset,
    /// When the request arrived.
    pub(crate) at: Mono,
}

/// The followers that a deletion waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Followers {
    /// The members of the maximal ISR.
    InSync,
    /// Those, and the followers that are eligible for the ISR (KIP-107).
    Live,
}

/// The conditions for ISR changes.
#[derive(Debug, Clone)]
pub(crate) struct IsrRules {
    pub(crate) leader: NodeId,
    /// From the leader's log start offset to its log end offset.
    pub(crate) leader_log: Range<Offset>,
    /// The log end offset that a follower needs to join.
    pub(crate) min_end_offset: Offset,
    /// Whether a follower must also be caught up to join, by the same rule that keeps a member in the ISR.
    pub(crate) must_be_caught_up: bool,
    /// The size below which no excluded member is removed.
    pub(crate) min_kept_size: usize,
    /// `replica.lag.time.max.ms`.
    pub(crate) lag_max_ms: i64,
    /// Whether to propose even an unchanged ISR, because the proposal carries a report to the controller.
    pub(crate) has_report: bool,
}

/// How far a follower has replicated the leader's log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FollowerProgress {
    pub(crate) node: NodeId,
    /// `None` until the follower fetches in this leader epoch.
    pub(crate) log_end_offset: Option<Offset>,
    pub(crate) is_in_sync: bool,
}

/// When a follower has fetched, and where the leader's log ended at that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LastFetch {
    at: Mono,
    leader_end: Offset,
}

/// The leader's state for one follower.
#[derive(Debug, Clone, Default)]
struct Follower {
    /// `None` until the follower fetches in this leader epoch.
    log_end_offset: Option<Offset>,
    log_start_offset: Offset,
    /// When the follower was last caught up, or `None` if it has not caught up in this leader epoch.
    caught_up_at: Option<Mono>,
    last_fetch: Option<LastFetch>,
    broker_epoch: Option<BrokerEpoch>,
    is_eligible: bool,
    /// Whether the leader keeps the follower out of the ISR, because it has stalled or is slow.
    is_excluded: bool,
}

impl Follower {
    const fn may_join(&self) -> bool {
        self.is_eligible && !self.is_excluded
    }

    fn is_caught_up(&self, leader_end: Offset, now: Mono, lag_max_ms: i64) -> bool {
        self.log_end_offset.is_some_and(|end| end >= leader_end)
            || self.caught_up_at.is_some_and(|at| now <= at.plus_ms(lag_max_ms))
    }

    /// Returns the latest time at which the leader had no records beyond `log_end_offset`, the offset of a new fetch.
    ///
    /// Under constant writes, a follower never reaches the leader's current end. It then counts as caught up at its
    /// previous fetch, if it has all that the leader had at that time.
    fn caught_up_time(&self, log_end_offset: Offset, leader_end: Offset, now: Mono) -> Option<Mono> {
        if log_end_offset >= leader_end {
            return Some(now);
        }

        let previous = self.last_fetch?;
        (log_end_offset >= previous.leader_end).then_some(previous.at)
    }

    /// Returns whether a follower outside the ISR should join it.
    fn is_ready_to_join(&self, rules: &IsrRules, now: Mono) -> bool {
        // While the ISR is smaller than `min.insync.replicas`, the high watermark does not advance, so a follower that
        // has stopped fetching could still satisfy `min_end_offset`.
        let is_fetching = self.last_fetch.is_some_and(|fetch| now <= fetch.at.plus_ms(rules.lag_max_ms));
        if !self.may_join() || !is_fetching {
            return false;
        }

        // With a lower log start offset, it would serve deleted records if it were elected.
        if self.log_start_offset < rules.leader_log.start {
            return false;
        }

        if rules.must_be_caught_up && !self.is_caught_up(rules.leader_log.end, now, rules.lag_max_ms) {
            return false;
        }

        self.log_end_offset.is_some_and(|end| end >= rules.min_end_offset)
    }

    /// Returns whether a consumer can fetch at `offset` from this follower.
    fn can_serve(&self, offset: Offset) -> bool {
        self.log_start_offset <= offset && self.log_end_offset.is_some_and(|end| offset <= end)
    }
}

/// The leader's replication state, reset at each leader epoch.
///
/// The ISR is either *stable*, or a proposal is *in flight*. [`Self::propose`] starts a proposal, and [`Self::confirm`]
/// or [`Self::clear_proposal`] ends it. Invariants:
///
/// - `followers` has the replicas other than the leader.
/// - At most one proposal is in flight. It removes members or adds at most one follower, and keeps the leader.
/// - Every replica that the controller may have in the ISR is in `isr` or in `proposed`.
#[derive(Debug, Default)]
pub(crate) struct Leadership {
    followers: OrdMap<NodeId, Follower>,
    /// The committed ISR, which includes the leader.
    isr: Vec<NodeId>,
    /// The ISR in the pending AlterPartition request.
    proposed: Option<Vec<NodeId>>,
    /// Whether the leader has contact neither with an in-sync follower nor with the controller.
    pub(crate) is_isolated: bool,
    pub(crate) began_at: Mono,
}

impl Leadership {
    /// Starts a leader epoch. ISR members count as caught up at `now`, which gives them time to find the new leader.
    pub(super) fn begin(leader: NodeId, replicas: &[NodeId], isr: &[NodeId], now: Mono) -> Self {
        let follower = |node: &NodeId| {
            let caught_up_at = isr.contains(node).then_some(now);
            (*node, Follower { caught_up_at, is_eligible: caught_up_at.is_some(), ..Follower::default() })
        };
        let followers = replicas.iter().filter(|node| **node != leader).map(follower).collect();
        Self { followers, isr: isr.to_vec(), proposed: None, is_isolated: false, began_at: now }
    }

    /// Updates the replica set within the current leader epoch.
    pub(super) fn set_replicas(&mut self, leader: NodeId, replicas: &[NodeId]) {
        self.followers.retain(|node, _| replicas.contains(node));
        for node in replicas.iter().filter(|node| **node != leader) {
            self.followers.entry(*node).or_default();
        }
    }

    /// Applies an ISR that the controller has committed, and clears the pending proposal.
    pub(super) fn confirm(&mut self, isr: &[NodeId]) {
        self.isr = isr.to_vec();
        self.proposed = None;
    }

    /// Clears a proposal that the controller has rejected, so that another one can be made.
    pub(super) fn clear_proposal(&mut self) {
        self.proposed = None;
    }

    pub(crate) fn isr(&self) -> &[NodeId] {
        &self.isr
    }

    /// Returns when each follower was last caught up. Followers that have not caught up in this leader epoch are
    /// omitted.
    pub(crate) fn caught_up(&self) -> impl Iterator<Item = (NodeId, Mono)> {
        self.followers.iter().filter_map(|(node, follower)| Some((*node, follower.caught_up_at?)))
    }

    pub(crate) fn progress(&self) -> impl Iterator<Item = FollowerProgress> {
        self.followers.iter().map(|(node, follower)| FollowerProgress {
            node: *node,
            log_end_offset: follower.log_end_offset,
            is_in_sync: self.isr.contains(node),
        })
    }

    /// Returns the lowest log end offset among the followers that have fetched in the last `within_ms`.
    pub(crate) fn lowest_recent_end(&self, within_ms: i64, now: Mono) -> Option<Offset> {
        let is_recent = |follower: &&Follower| follower.last_fetch.is_some_and(|it| now <= it.at.plus_ms(within_ms));
        self.followers.values().filter(is_recent).filter_map(|follower| follower.log_end_offset).min()
    }

    /// Returns the followers that are kept out of the ISR, in order.
    pub(crate) fn excluded(&self) -> impl Iterator<Item = NodeId> {
        self.followers.iter().filter(|(_, follower)| follower.is_excluded).map(|(node, _)| *node)
    }

    /// Keeps exactly these followers out of the ISR.
    pub(crate) fn exclude(&mut self, nodes: &[NodeId]) {
        for (node, follower) in &mut self.followers {
            follower.is_excluded = nodes.contains(node);
        }
    }

    /// Records a follower's fetch. Returns whether its log end offset or its eligibility has changed.
    pub(crate) fn on_fetch(&mut self, position: FollowerPosition, leader_end: Offset, now: Mono) -> bool {
        let Some(follower) = self.followers.get_mut(&position.node) else { return false };
        if follower.broker_epoch != position.broker_epoch && !self.isr.contains(&position.node) {
            // Forget a restarted follower's progress. It must catch up again, even if it was in sync just before the
            // restart.
            follower.caught_up_at = None;
            follower.last_fetch = None;
        }

        let caught_up_at = follower.caught_up_time(position.log_end_offset, leader_end, now);
        let has_changed =
            follower.log_end_offset != Some(position.log_end_offset) || follower.is_eligible != position.is_eligible;

        follower.caught_up_at = follower.caught_up_at.max(caught_up_at);
        follower.last_fetch = Some(LastFetch { at: now, leader_end });
        follower.log_end_offset = Some(position.log_end_offset);
        follower.log_start_offset = position.log_start_offset;
        follower.broker_epoch = position.broker_epoch;
        follower.is_eligible = position.is_eligible;
        has_changed
    }

    /// Updates a follower's timestamps if it has fetched in this leader epoch and its log end offset has not changed
    /// since.
    pub(crate) fn on_idle_fetch(&mut self, fetch: IdleFetch) {
        if let Some(follower) = self.followers.get_mut(&fetch.node)
            && follower.log_end_offset == Some(fetch.log_end_offset)
        {
            let last_fetch = LastFetch { at: fetch.at, leader_end: fetch.log_end_offset };
            follower.caught_up_at = follower.caught_up_at.max(Some(fetch.at));
            follower.last_fetch = follower.last_fetch.max(Some(last_fetch));
        }
    }

    /// Returns whether the leader has already recorded this position. If so, another fetch at the position would only
    /// update the follower's timestamps, and would not cause an ISR expansion.
    pub(crate) fn has_recorded(&self, position: FollowerPosition) -> bool {
        let Some(follower) = self.followers.get(&position.node) else { return false };
        let is_unchanged = follower.broker_epoch == position.broker_epoch
            && follower.log_end_offset == Some(position.log_end_offset)
            && follower.log_start_offset == position.log_start_offset
            && follower.is_eligible == position.is_eligible;

        let may_expand_isr = position.is_eligible && !self.isr.contains(&position.node) && self.proposed.is_none();
        is_unchanged && !may_expand_isr
    }

    /// Returns whether the passage of time alone can change the ISR or the high watermark.
    pub(crate) fn depends_on_time(&self, leader: NodeId, leader_end: Offset) -> bool {
        for (node, follower) in &self.followers {
            let is_member = self.isr.contains(node);
            let may_time_out = is_member && follower.log_end_offset.is_none_or(|end| end < leader_end);
            let may_join = !is_member && follower.is_eligible;
            if may_time_out || may_join {
                return true;
            }
        }

        // A member that is no longer a replica has to be removed.
        self.isr.iter().any(|node| *node != leader && !self.followers.contains_key(node))
    }

    pub(crate) fn has_follower(&self, node: NodeId) -> bool {
        self.followers.contains_key(&node)
    }

    /// Updates a follower's eligibility from the metadata. Returns whether it has changed.
    pub(crate) fn on_broker_changed(
        &mut self,
        node: NodeId,
        is_eligible: impl FnOnce(Option<BrokerEpoch>) -> bool,
    ) -> bool {
        let Some(follower) = self.followers.get_mut(&node) else { return false };
        let before = follower.is_eligible;
        follower.is_eligible = is_eligible(follower.broker_epoch);
        before != follower.is_eligible
    }

    /// Returns the lowest log end offset among the replicas that the high watermark waits for, or `None` until all
    /// members of the maximal ISR have fetched.
    ///
    /// Eligible followers that are caught up count as well. Otherwise the high watermark could keep outrunning a
    /// follower that is about to rejoin the ISR.
    pub(crate) fn min_replicated_offset(&self, leader_end: Offset, now: Mono, lag_max_ms: i64) -> Option<Offset> {
        let mut end = leader_end;
        for (node, follower) in &self.followers {
            if self.is_in_maximal_isr(*node) {
                end = end.min(follower.log_end_offset?);
            } else if let Some(offset) = follower.log_end_offset
                && follower.may_join()
                && follower.is_caught_up(leader_end, now, lag_max_ms)
            {
                end = end.min(offset);
            }
        }

        Some(end)
    }

    /// Returns a new ISR, with each member's broker epoch, if the committed ISR should change and no proposal is in
    /// flight. Shrinking takes precedence over expanding. `own_epoch` is the leader's broker epoch.
    pub(crate) fn propose(
        &mut self,
        rules: &IsrRules,
        own_epoch: BrokerEpoch,
        now: Mono,
    ) -> Option<Vec<(NodeId, Option<BrokerEpoch>)>> {
        if self.proposed.is_some() {
            return None;
        }

        let mut isr = self.remaining_members(rules, now);
        if isr.len() == self.isr.len() {
            match self.next_to_join(rules, now) {
                Some(node) => isr.push(node),
                None if rules.has_report => {}
                None => return None,
            }
        }
        isr.order();

        let leader = rules.leader;
        assert_eq!(
            isr.contains(&leader),
            self.isr.contains(&leader),
            "{isr:?} changes the membership of leader {leader}"
        );

        let mut members = Vec::new();
        for node in &isr {
            let broker_epoch = if *node == leader { Some(own_epoch) } else { self.followers[node].broker_epoch };
            members.push((*node, broker_epoch));
        }

        self.proposed = Some(isr);
        Some(members)
    }

    /// Returns the ISR without the members that lag, that are no longer replicas, or that are excluded and not needed.
    fn remaining_members(&self, rules: &IsrRules, now: Mono) -> Vec<NodeId> {
        let mut isr = self.isr.clone();
        isr.retain(|node| match self.followers.get(node) {
            Some(follower) => follower.is_caught_up(rules.leader_log.end, now, rules.lag_max_ms),
            None => *node == rules.leader,
        });

        for excluded in self.excluded() {
            if isr.len() > rules.min_kept_size {
                isr.retain(|node| *node != excluded);
            }
        }

        isr
    }

    fn next_to_join(&self, rules: &IsrRules, now: Mono) -> Option<NodeId> {
        let mut outside = self.followers.iter().filter(|(node, _)| !self.isr.contains(node));
        outside.find(|(_, follower)| follower.is_ready_to_join(rules, now)).map(|(node, _)| *node)
    }

    /// Returns the lowest log start offset among these followers, if there are any.
    pub(crate) fn lowest_log_start(&self, among: Followers) -> Option<Offset> {
        let selected = self.followers.iter().filter(|(node, follower)| match among {
            Followers::InSync => self.is_in_maximal_isr(**node),
            Followers::Live => self.is_in_maximal_isr(**node) || follower.may_join(),
        });
        selected.map(|(_, follower)| follower.log_start_offset).min()
    }

    /// Returns the log start offset that a follower has last reported.
    pub(crate) fn log_start_of(&self, node: NodeId) -> Option<Offset> {
        self.followers.get(&node).map(|follower| follower.log_start_offset)
    }

    /// Returns whether the controller may count `node` as in sync, and may therefore have elected it. Whatever waits
    /// for all such followers cannot complete on a deposed leader (ADR 0031).
    fn is_in_maximal_isr(&self, node: NodeId) -> bool {
        self.isr.contains(&node) || self.proposed.as_ref().is_some_and(|isr| isr.contains(&node))
    }

    /// Among the in-sync followers that satisfy `is_candidate` and can serve offset `from`, returns the one with the
    /// highest log end offset.
    pub(crate) fn preferred_read_replica(&self, is_candidate: impl Fn(NodeId) -> bool, from: Offset) -> Option<NodeId> {
        let (node, _) = self
            .followers
            .iter()
            .filter(|(node, follower)| follower.can_serve(from) && self.isr.contains(node) && is_candidate(**node))
            .max_by_key(|(_, follower)| (follower.log_end_offset, follower.caught_up_at))?;
        Some(*node)
    }
}
