//! The last hour of each group's lag, and the changes of its membership between measurements.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_collections::{OrdMap, OrdSet};
use ottla_lag::GroupLag;
use schemars::JsonSchema;
use serde::Serialize;

const RETENTION_MS: i64 = 3_600_000;
/// Each interval of this length keeps only its first sample, so that frequent measurements need no more memory.
const RESOLUTION_MS: i64 = 10_000;
const MEMBERSHIP_CHANGES_MAX: usize = 20;

/// The histories of up to [`Self::GROUPS_MAX`] groups.
#[derive(Debug, Default)]
pub struct History(OrdMap<Arc<str>, GroupHistory>);

/// What the measurements have shown about one group.
#[derive(Debug, Clone, Default)]
pub struct GroupHistory {
    /// The samples, oldest first.
    pub samples: VecDeque<LagSample>,
    /// The recent changes, oldest first.
    pub membership_changes: VecDeque<MembershipChange>,
    /// The topics whose lag the samples include, each with the time at which its lag was last included.
    topics: OrdMap<Arc<str>, i64>,
    /// The member ids at the last measurement that reached the coordinator.
    members: Option<OrdSet<String>>,
}

/// A group's lag at one time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LagSample {
    /// Milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The total lag, if it was known.
    pub lag_records: Option<u64>,
    /// The largest time lag, if it was known.
    pub lag_ms: Option<u64>,
}

/// A member that appeared or disappeared. No Kafka API reports rebalances, so this is all that a client can observe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MembershipChange {
    /// The time of the measurement that showed the change, in milliseconds since the Unix epoch.
    pub time_ms: i64,
    /// The member id.
    pub member_id: String,
    /// False if the member has left or was removed.
    pub has_joined: bool,
    /// The number of members at that measurement.
    pub members: usize,
}

impl History {
    /// The maximum number of groups with a history. Each history takes about 20 kB.
    pub const GROUPS_MAX: usize = 2_000;

    /// Adds a measurement that was taken at `now_ms` since the Unix epoch.
    pub fn record(&mut self, lag: &GroupLag, now_ms: i64) {
        if self.0.len() < Self::GROUPS_MAX || self.0.contains_key(&lag.group.id) {
            let history = self.0.entry(Arc::clone(&lag.group.id)).or_default();
            history.record_lag(lag, now_ms);
            history.record_members(lag, now_ms);
        }
    }

    /// Forgets the groups whose id does not pass `keep`.
    pub fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.0.retain(|id, _| keep(id));
    }

    /// Returns a group's history.
    #[must_use]
    pub fn get(&self, group: &str) -> Option<&GroupHistory> {
        self.0.get(group)
    }
}

impl GroupHistory {
    /// Returns the topics whose lag the samples include.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.topics.keys().map(|topic| &**topic)
    }

    fn record_lag(&mut self, lag: &GroupLag, now_ms: i64) {
        if self.samples.back().is_some_and(|last| last.time_ms / RESOLUTION_MS == now_ms / RESOLUTION_MS) {
            return;
        }

        // Drop samples at or after `now_ms`, in case the clock was set back.
        self.samples.truncate(self.samples.partition_point(|it| it.time_ms < now_ms));
        self.samples.drain(..self.samples.partition_point(|it| it.time_ms < now_ms - RETENTION_MS));
        self.samples.push_back(LagSample { time_ms: now_ms, lag_records: lag.records(), lag_ms: lag.age_ms() });
        self.topics.retain(|_, seen_ms| *seen_ms >= now_ms - RETENTION_MS);
        self.topics.extend(lag.partitions.iter().map(|it| (Arc::clone(&it.partition.topic), now_ms)));
    }

    fn record_members(&mut self, lag: &GroupLag, time_ms: i64) {
        let members: OrdSet<_> = lag.group.members.iter().map(|it| it.id.clone()).collect();
        if let Some(before) = &self.members {
            for id in before.difference(&members).chain(members.difference(before)) {
                if self.membership_changes.len() == MEMBERSHIP_CHANGES_MAX {
                    self.membership_changes.pop_front();
                }

                let member_id = id.clone();
                let has_joined = members.contains(id);
                self.membership_changes.push_back(MembershipChange {
                    time_ms,
                    member_id,
                    has_joined,
                    members: members.len(),
                });
            }
        }

        self.members = Some(members);
    }
}

#[cfg(test)]
mod tests {
    use ottla_client::TopicPartition;
    use ottla_client::admin::MemberDescription;
    use ottla_lag::{Group, PartitionLag};

    use super::*;

    fn group(topic: &str, member: &str) -> GroupLag {
        let members = vec![MemberDescription { id: member.into(), ..Default::default() }.into()];
        let partitions = vec![PartitionLag::unknown(TopicPartition::new(topic, 0))];
        GroupLag { group: Group { members, ..Default::default() }.into(), partitions, ..Default::default() }
    }

    #[test]
    fn frequent_measurements_keep_one_hour_at_a_fixed_resolution() {
        let mut history = History::default();
        for second in 0..=7200 {
            history.record(&group(&format!("t{}", second / 3000), &second.to_string()), second * 1000);
        }
        let kept = history.get("").unwrap();
        assert_eq!((kept.samples.len(), kept.samples[0].time_ms), (361, RETENTION_MS));
        assert_eq!(Vec::from_iter(kept.topics()), ["t1", "t2"]);
        assert_eq!(kept.membership_changes.len(), MEMBERSHIP_CHANGES_MAX);
    }

    #[test]
    fn no_join_is_recorded_for_members_in_the_first_measurement() {
        let mut history = History::default();
        for (time_ms, member) in [(1, "a"), (2, "a"), (3, "b")] {
            history.record(&group("t", member), time_ms);
        }
        let changes = history.get("").unwrap().membership_changes.iter();
        assert_eq!(
            Vec::from_iter(changes.map(|it| (it.time_ms, &*it.member_id, it.has_joined))),
            [(3, "a", false), (3, "b", true)]
        );
    }

    #[test]
    fn a_deleted_group_frees_capacity() {
        let group = |id: usize| Group { id: id.to_string().into(), ..Default::default() }.into();
        let groups =
            Vec::from_iter((0..=History::GROUPS_MAX).map(|id| GroupLag { group: group(id), ..Default::default() }));
        let mut history = History::default();
        let last = &groups[History::GROUPS_MAX];
        groups.iter().for_each(|it| history.record(it, 0));
        assert!(history.get(&last.group.id).is_none());
        history.retain(|id| id != "0");
        history.record(last, 0);
        assert!(history.get(&last.group.id).is_some());
    }
}
