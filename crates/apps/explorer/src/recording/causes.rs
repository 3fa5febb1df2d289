//! Infers the causes of each event.
//!
//! The Kafka protocol carries no causality between nodes. Each rule therefore lists the event kinds that can cause an
//! event, and picks the latest event of those kinds about the same record, partition, broker or consumer. The rules see
//! the state before the event is applied.

/// Builds a predicate that matches the given event kinds.
macro_rules! is {
    ($($kind:ident)|+) => { |detail: &Detail| matches!(detail, $($kind { .. })|+) };
}

mod pipeline;

use super::Recording;
use crate::contract::Detail::*;
use crate::contract::{Command, Detail, Event, Fault, Id, Part, Seq};

/// How many recent events are searched for a cause. Most rules search only notable events (level `Notice` and above).
const LOOK_BACK: usize = 2_000;

impl Recording {
    pub(super) fn causes_of(&self, event: &Event) -> Box<[Seq]> {
        let change = self.cluster_cause(event).or_else(|| self.group_cause(event));
        let change = change.or_else(|| self.transaction_cause(event)).or_else(|| self.schema_cause(event));
        let mut causes: Vec<Seq> = change.into_iter().chain(self.previous_stage(event)).collect();
        if causes.is_empty() {
            causes.extend(self.command);
        }
        causes.into()
    }

    /// Returns the preceding event on the record's path from producer to commit.
    fn previous_stage(&self, event: &Event) -> Option<Seq> {
        let rec = *event.recs.last()?;
        let before = |is: &dyn Fn(&Detail) -> bool| self.record_events(rec).rfind(|it| is(&it.detail)).map(|it| it.seq);
        match &event.detail {
            Send { input: Some(input), .. } => {
                let mut earlier = self.record_events(*input).filter(|it| it.node == event.node);
                earlier.rfind(|it| is!(Processed | Poisoned)(&it.detail)).map(|it| it.seq)
            }
            Serialized { .. } | Partitioned { .. } => before(&is!(Send)),
            Batched { .. } => before(&is!(Partitioned)),
            Request { .. } => before(&is!(Batched | Retry | Redirected)),
            Redirected { .. } => before(&is!(Retry)),
            Appended { .. } | Deduplicated { .. } | Retry { .. } => before(&is!(Request)),
            Failed { .. } => before(&is!(Send | Batched | Request | Retry)),
            Copied { .. } => before(&is!(Appended)),
            HighWatermarkAdvanced { .. } => before(&is!(Appended | Copied)),
            Acked { .. } if before(&|it| matches!(it, Request { acks: "all", .. })).is_some() => {
                before(&is!(Appended | HighWatermarkAdvanced | Deduplicated))
            }
            Acked { .. } => before(&is!(Request | Appended)),
            Lost { .. } => before(&is!(Acked)),
            Polled { .. } => before(&is!(Appended | HighWatermarkAdvanced | Marked)),
            Processed { group: own, .. } | Poisoned { group: own, .. } | CommitRequested { group: own, .. } => {
                before(&|it| matches!(it, Polled { group, .. } | Processed { group, .. } if group == own))
            }
            Acknowledged { .. } => {
                let mut earlier = self.record_events(rec).filter(|it| it.node == event.node);
                earlier.rfind(|it| is!(Processed)(&it.detail)).map(|it| it.seq)
            }
            CommitStored { group: own, .. } => {
                before(&|it| matches!(it, CommitRequested { group, .. } if group == own))
            }
            _ => None,
        }
    }

    fn cluster_cause(&self, event: &Event) -> Option<Seq> {
        let subject = event.subject();
        let partition_id = |part: &Part| Id::Partition(part.clone());
        match &event.detail {
            HeartbeatMissed { .. } => {
                self.fault_between(&subject, &event.node).or_else(|| self.latest(&subject, is!(FaultInjected)))
            }
            ConnectionClosed { .. } | BrokerStopped { .. } | ProducerStopped { .. } | RegistryStopped {} => {
                self.latest(&subject, is!(FaultInjected))
            }
            BrokerFenced { .. } => {
                self.latest(&subject, is!(HeartbeatMissed | ConnectionClosed | FaultInjected | BrokerStarted))
            }
            BrokerUnfenced { .. } => self.latest(&subject, is!(BrokerStarted | FaultCleared)),
            ControllerElected { .. } | ControllerResigned { .. } => self.latest_notable(|earlier| {
                matches!(earlier.node, Id::Controller(_)) && is!(FaultInjected | FaultCleared)(&earlier.detail)
            }),
            TopicConfigured { .. } | PartitionCreated { .. } => {
                self.latest_command(&subject, |it| matches!(it, Command::Set { .. } | Command::Add(_)))
            }
            LeaderElected { part, from, to, .. } => {
                from.and_then(|from| self.unavailability_cause(from)).or_else(|| {
                    let requested = self.latest_command(&subject, |it| matches!(it, Command::Elect { .. }));
                    let allowed = self.latest(&Id::Topic(part.topic.clone()), is!(TopicConfigured));
                    let reassigned = self.latest(&subject, is!(ReassignmentStarted));
                    requested.max(reassigned).max(allowed).max(self.latest(&Id::Broker(*to), is!(BrokerUnfenced)))
                })
            }
            PartitionOffline { part, .. } => self.unavailability_cause(self.state.partition(part)?.leader?),
            IsrShrunk { part, broker, .. } => self
                .unavailability_cause(*broker)
                .or_else(|| self.fault_between(&Id::Broker(*broker), &Id::Broker(self.state.partition(part)?.leader?))),
            IsrExpanded { part, broker, .. } => {
                let returned = self.latest(&Id::Broker(*broker), is!(BrokerUnfenced | FaultCleared));
                returned.max(self.latest(&partition_id(part), is!(LeaderElected | ReassignmentStarted)))
            }
            ElrChanged { part, .. } => self.latest(&partition_id(part), is!(IsrShrunk | IsrExpanded)),
            ReassignmentStarted { .. } | ReassignmentFinished { .. } => {
                let requested = self.latest_command(&subject, |it| matches!(it, Command::Reassign { .. }));
                let draining = self.latest_notable(|it| is!(BrokerDraining)(&it.detail));
                requested.max(draining).max(self.latest(&subject, is!(ReassignmentStarted)))
            }
            LogDeleted { part, .. } => self.latest(&partition_id(part), is!(ReassignmentFinished)),
            Removed { target: Id::Broker(_) } => self.latest(&subject, is!(BrokerDraining)),
            Flushed { .. } => self.recent(&subject, is!(Appended | Copied | Marked)),
            NodeFailed { reason } if reason == "CORRUPT_MESSAGE" => self.latest(&Id::Cluster, is!(Unrepairable)),
            DamageFound { .. } => self.latest(&subject, is!(Corrupted)),
            Repaired { .. } | Unrepairable { .. } => self.latest(&subject, is!(DamageFound)),
            Truncated { part, .. } | Lost { part, acked: true, .. } => {
                self.command.or_else(|| self.latest(&partition_id(part), is!(LeaderElected)))
            }
            HighWatermarkAdvanced { part, .. } if event.recs.is_empty() => {
                self.recent(&partition_id(part), is!(Marked | Copied | LeaderElected))
            }
            HighWatermarkAdvanced { part, .. } => {
                let since = self.previous_stage(event)?;
                let mut later = self.notable_events().take_while(|it| it.seq > since);
                later
                    .find(|it| is!(IsrShrunk | IsrExpanded)(&it.detail) && it.is_about(&partition_id(part)))
                    .map(|it| it.seq)
            }
            Failed { message: Some(_), .. } => None,
            Retry { .. } | Failed { .. } | Lost { .. } => self.write_failure_cause(event),
            Redirected { .. } if self.previous_stage(event).is_none() => self.latest(&subject, is!(LeaderElected)),
            MetadataAppended { about: Some(about), .. } => {
                self.latest_notable(|it| it.t_us == event.t_us && about.contains(&it.subject()))
            }
            Compacted { to, .. } => {
                let mut earlier = self.events.iter().rev().take(LOOK_BACK);
                earlier
                    .find(|roll| {
                        matches!(roll.detail, Rolled { segment, .. } if segment == *to) && roll.subject() == subject
                    })
                    .map(|roll| roll.seq)
            }
            Expired { reason: "time", .. } => {
                let written = self.record_events(*event.recs.last()?).next()?.seq;
                self.latest_notable(|it| it.seq > written && is!(DaysSkipped)(&it.detail))
            }
            CoordinatorMoved { group, to } if self.command.is_none() => {
                self.leader_change_cause(self.state.group(group)?.coordinator, *to)
            }
            _ => None,
        }
    }

    fn group_cause(&self, event: &Event) -> Option<Seq> {
        let subject = event.subject();
        let node = &event.node;

        let partitions_added =
            |group| self.latest(&Id::Topic(self.state.group(group)?.topic.clone()), is!(PartitionCreated));
        match &event.detail {
            ConsumerStalled { .. } => {
                self.latest(node, |it| matches!(it, FaultInjected { fault: Fault::Freeze | Fault::Slow, .. }))
            }
            ConsumerStarted { .. } if self.command.is_none() => self.latest(node, is!(ConsumerStopped)),
            ConsumerStopped { .. } | MemberLeft { .. } if self.command.is_none() => {
                let commanded =
                    self.latest_command(&subject, |it| matches!(it, Command::Set { .. } | Command::Remove { .. }));
                let own = is!(ConsumerStalled | FaultInjected | Poisoned | TxnFailed | Failed);
                commanded.max(self.latest_notable(|it| it.node == subject && own(&it.detail)))
            }
            MemberJoined { .. } => {
                self.latest(&subject, is!(ConsumerStarted | FaultCleared | MemberExpired | MemberLeft))
            }
            MemberExpired { .. } => self.latest(&subject, is!(HeartbeatMissed | FaultInjected)),
            RebalanceStarted { group, .. } => {
                partitions_added(group).max(self.latest(&subject, is!(MemberJoined | MemberLeft | MemberExpired)))
            }
            GroupState { group, .. } | RebalanceFinished { group, .. } => {
                self.latest(&Id::Group(group.clone()), is!(RebalanceStarted))
            }
            Assigned { group, .. } | Revoked { group, .. } | CommitFailed { group, .. } => {
                let is_own = is!(ConsumerStarted | ConsumerStalled | FaultInjected | Poisoned | TxnFailed | Failed);
                let own = self.latest_notable(|it| it.node == *node && is_own(&it.detail));
                own.max(self.command)
                    .max(partitions_added(group))
                    .max(self.latest(&Id::Group(group.clone()), is!(RebalanceStarted)))
            }
            Positioned { why: "seek", .. } => {
                let commanded =
                    self.latest_command(node, |it| matches!(it, Command::Seek { .. } | Command::Abort { .. }));
                commanded.max(self.latest(node, is!(TxnFailed | Revoked)))
            }
            Positioned { why: "out_of_range", .. } => self.latest(&subject, is!(Expired | LeaderElected)),
            Positioned { .. } => self.latest(node, is!(Assigned)),
            Advanced { .. } => self.recent(&subject, is!(HighWatermarkAdvanced | Positioned | Polled)),
            // If the commit's last record was never polled, the consumer skipped past markers or aborted records, and
            // that advance is the cause.
            CommitRequested { .. } if self.previous_stage(event).is_none() && !event.recs.is_empty() => {
                self.recent(node, is!(Advanced))
            }
            // A commit that covers no records stores the consumer's initial position, or moves past a marker.
            CommitRequested { group: own, part: at, .. } | CommitStored { group: own, part: at, .. }
                if event.recs.is_empty() =>
            {
                let is_match =
                    |it: &&Event| matches!(&it.detail, Positioned { group, part, .. } if (group, part) == (own, at));
                let positioned = self.notable.iter().rev().filter_map(|seq| self.get(*seq)).find(is_match);
                let advanced =
                    self.recent(&Id::Group(own.clone()), |it| matches!(it, Advanced { part, .. } if part == at));
                advanced.or(positioned.map(|it| it.seq))
            }
            Polled { again: 1.., .. } => self.latest_notable(|other| {
                is!(Positioned)(&other.detail) && other.node == *node && other.is_about(&subject)
            }),
            _ => None,
        }
    }

    /// Returns the event that prevented a batch from being written.
    fn write_failure_cause(&self, event: &Event) -> Option<Seq> {
        let last = self.record_events(*event.recs.last()?).rfind(|it| is!(Request | Batched)(&it.detail))?;
        let command = self.record_events(*event.recs.last()?).next().and_then(|send| self.get(*send.cause.first()?));
        if let (Request { to, part, .. }, Some(Event { detail: CommandGiven { cmd, .. }, .. })) =
            (&last.detail, command)
            && matches!(**cmd, Command::Send { to: Some(commanded), .. } if commanded == *to)
            && self.state.partition(part)?.leader != Some(*to)
        {
            // The batch was deliberately sent to a follower, so the record's own events explain the failure.
            return None;
        }

        let broker_cause =
            if let Request { to, .. } = last.detail { self.fault_between(&Id::Broker(to), &last.node) } else { None };
        let dropped = self.latest_notable(|earlier| {
            earlier.seq > last.seq
                && matches!(&earlier.detail, MessageDropped { from, to, .. } if [from, to].contains(&&last.node))
        });

        let partition_cause = self.latest(&last.subject(), is!(IsrShrunk | LeaderElected | PartitionOffline));
        match event.detail {
            Retry { code, .. } | Failed { code, .. } if code.starts_with("NOT_") => partition_cause,
            _ => dropped.or(broker_cause).or_else(|| self.follower_fault(&last.subject())).or(partition_cause),
        }
    }

    /// Returns the event that fenced a broker or started its controlled shutdown, or `None` if the broker is neither
    /// fenced nor shutting down.
    fn unavailability_cause(&self, broker: i32) -> Option<Seq> {
        let id = Id::Broker(broker);
        let broker = self.state.broker(broker)?;
        if broker.is_fenced {
            return self.latest(&id, is!(BrokerFenced));
        }

        let hands_over = broker.faults.iter().any(|it| matches!(it.fault, Fault::Stop | Fault::HungDisk));
        if hands_over { self.latest(&id, is!(FaultInjected)) } else { None }
    }

    /// Returns a fault between the leader and an ISR member, which would stall writes.
    fn follower_fault(&self, partition: &Id) -> Option<Seq> {
        let Id::Partition(part) = partition else { return None };
        let partition = self.state.partition(part)?;
        let leader = Id::Broker(partition.leader?);
        partition.isr.iter().find_map(|follower| self.fault_between(&Id::Broker(*follower), &leader))
    }

    fn fault_between(&self, one: &Id, other: &Id) -> Option<Seq> {
        let (of, active) = self.state.faults_between(one, other).next()?;
        self.latest(&of, |it| matches!(it, FaultInjected { fault, .. } if *fault == active.fault))
    }

    /// Returns the latest matching command that targets `to` or an entity containing it.
    fn latest_command(&self, to: &Id, is: impl Fn(&Command) -> bool) -> Option<Seq> {
        self.latest_notable(|event| {
            matches!(&event.detail, CommandGiven { cmd, .. } if is(cmd)) && event.node.contains(to)
        })
    }

    /// Returns the latest matching event whose subject is `about` or a part of it.
    fn latest(&self, about: &Id, is: impl Fn(&Detail) -> bool) -> Option<Seq> {
        self.latest_notable(|event| is(&event.detail) && about.contains(&event.subject()))
    }

    /// Like `latest`, but considers events of every level, and therefore looks back over a shorter time.
    fn recent(&self, about: &Id, is: impl Fn(&Detail) -> bool) -> Option<Seq> {
        let mut events = self.events.iter().rev().take(LOOK_BACK).take_while(|event| event.seq > self.first());
        events.find(|event| is(&event.detail) && event.is_about(about)).map(|event| event.seq)
    }

    fn latest_notable(&self, is: impl Fn(&Event) -> bool) -> Option<Seq> {
        self.notable_events().find(|event| is(event)).map(|event| event.seq)
    }

    /// Returns the recent notable events, newest first.
    fn notable_events(&self) -> impl Iterator<Item = &Event> {
        self.notable
            .iter()
            .rev()
            .take(LOOK_BACK)
            .take_while(|seq| **seq > self.first())
            .filter_map(|seq| self.get(*seq))
    }
}
