//! Each event in a few words. They read on after "because".

use super::command::{Addition, Author, Command, Fault};
use super::event::Detail::*;
use super::event::{Event, EventView};
use super::id::{Id, Target};

impl Event {
    /// The event for the page. `key` is that of its first record.
    pub(crate) fn view(&self, key: Option<&str>) -> EventView<'_> {
        let on = self.subject();
        let records = match (&*self.recs, key) {
            ([_], Some(key)) => key.to_owned(),
            ([rec], None) => format!("record {rec}"),
            (recs, _) => format!("{} records", recs.len()),
        };
        let (who, it) = (self.node.label(), on.label());
        let text = self
            .of_record(&who, &it, &records)
            .or_else(|| self.of_group(&who, &it, &records))
            .or_else(|| self.of_cluster(&who, &it))
            .unwrap_or_else(|| self.detail.kind().to_owned());
        EventView { event: self, on, level: self.detail.level(), text }
    }

    fn of_record(&self, who: &str, it: &str, records: &str) -> Option<String> {
        Some(match &self.detail {
            Send { .. } => format!("{who} called send() for {records}"),
            Serialized { key_bytes, value_bytes, .. } => {
                format!("{records} became {} bytes", key_bytes.unwrap_or(0) + value_bytes)
            }
            Partitioned { hash: Some(_), .. } => format!("The key {records} belongs to {it}"),
            Partitioned { .. } => format!("{who} chose {it} for {records}"),
            Batched { .. } => format!("{records} joined the batch for {it}"),
            Request { to, attempt: ..=1, .. } => format!("{who} sent {records} to Broker {to}"),
            Request { to, .. } => format!("{who} sent {records} to Broker {to} again"),
            Acked { base_offset: None, .. } => format!("{who} waits for no answer"),
            Acked { .. } => format!("{who} heard “written” for {records}"),
            Retry { code, .. } => format!("{who} will retry after {code}"),
            Redirected { to, .. } => format!("{who} learned that Broker {to} leads {it}"),
            Failed { code, .. } => format!("{who} gave up on {records}: {code}"),
            Deduplicated { .. } => format!("{who} had {records} already"),
            Appended { base, .. } => format!("{who} stored {records} at offset {}", thousands(*base)),
            Copied { .. } => format!("{who} copied {records}"),
            Rolled { .. } => format!("{it} began a new segment"),
            Truncated { .. } => format!("{it} dropped {records}"),
            Expired { new_start, .. } => format!("{it} deleted all below {}", thousands(*new_start)),
            Compacted { .. } if self.recs.is_empty() => format!("{it} had nothing to compact"),
            Compacted { .. } => format!("{it} compacted {records} away"),
            CaughtUp { .. } => format!("{it} had everything"),
            HighWatermarkAdvanced { to, .. } => format!("The high watermark of {it} reached {}", thousands(*to)),
            Lost { acked: true, .. } => format!("{it} lost {records}, though acknowledged"),
            Lost { .. } => format!("{it} lost {records}, never acknowledged"),
            _ => return None,
        })
    }

    fn of_group(&self, who: &str, it: &str, records: &str) -> Option<String> {
        Some(match &self.detail {
            CoordinatorMoved { to: Some(to), .. } => format!("Broker {to} coordinates {it}"),
            CoordinatorMoved { .. } => format!("{it} has no coordinator"),
            GroupState { state, .. } => format!("{it} is {state}"),
            MemberJoined { group, .. } => format!("{it} joined {group}"),
            MemberLeft { group, .. } => format!("{it} left {group}"),
            MemberExpired { is_former: true, .. } => format!("The coordinator removed the former {it}"),
            MemberExpired { .. } => format!("The coordinator removed {it}"),
            RebalanceStarted { .. } => format!("{it} began to rebalance"),
            RebalanceFinished { .. } => format!("{it} has rebalanced"),
            ConsumerStalled { .. } => format!("{who} did not poll in time"),
            Assigned { partitions, .. } => format!("{who} reads {}", listed(partitions)),
            Revoked { partitions, is_lost: true, .. } => format!("{who} lost {}", listed(partitions)),
            Revoked { partitions, .. } => format!("{who} gave up {}", listed(partitions)),
            Positioned { offset, why: "committed", .. } => {
                format!("{who} resumed {it} at commit {}", thousands(*offset))
            }
            Positioned { offset, .. } => format!("{who} went to offset {} of {it}", thousands(*offset)),
            Polled { group, again: 0, .. } => format!("{who} of {group} read {records}"),
            Polled { again, .. } if *again < self.recs.len() => format!("{who} read {records}, {again} of them again"),
            Polled { .. } => format!("{who} read {records} again"),
            Processed { group, .. } => format!("{who} of {group} processed {records}"),
            CommitRequested { offset, .. } => format!("{who} asked to commit {} on {it}", thousands(*offset)),
            CommitFailed { code, .. } => format!("{who} could not commit: {code}"),
            CommitStored { part, offset, .. } => {
                format!("{it} committed {} on P{}", thousands(*offset), part.partition)
            }
            CommitsCompacted { .. } => format!("{who} compacted the commits of {it}"),
            LagSampled { lag, .. } => format!("{it} is {} behind", thousands(*lag)),
            _ => return None,
        })
    }

    fn of_cluster(&self, who: &str, it: &str) -> Option<String> {
        Some(match &self.detail {
            RunBegan {} => "The run began".to_owned(),
            CommandGiven { cmd, by } => format!("{} {}", by.label(), cmd.in_words()),
            CommandRefused { reason } => reason.trim_end_matches('.').to_owned(),
            FaultInjected { fault, by, .. } => format!("{} {}", by.label(), fault.done_to(it)),
            FaultCleared { by, .. } => format!("{} brought {it} back", by.label()),
            Removed { .. } => format!("{it} is gone"),
            NodeFailed { reason } => format!("{who} failed: {reason}"),
            NetworkConfigured { latency_us } => format!("The network adds {} ms", latency_us / 1000),
            DaysSkipped { days } => format!("{} went by", in_days(*days)),
            MetadataAppended { name, .. } => format!("The controller wrote a {name}"),
            ControllerAdded { .. } | BrokerAdded { .. } => format!("{who} was added"),
            ControllerResigned { .. } => format!("{who} lost its majority"),
            ControllerElected { .. } => format!("{who} leads the quorum"),
            BrokerStarted { .. } | ConsumerStarted { .. } => format!("{who} started"),
            BrokerStopped { .. } | ConsumerStopped { .. } => format!("{who} is down"),
            BrokerFenced { .. } => format!("The controller fenced {it}"),
            BrokerUnfenced { .. } => format!("The controller hears {it}"),
            HeartbeatReceived { .. } => format!("{it} sent a heartbeat"),
            HeartbeatMissed { .. } => format!("{it} missed its heartbeats"),
            ConnectionClosed { .. } => format!("The sockets of {it} closed"),
            TopicConfigured { .. } | ProducerConfigured { .. } | GroupConfigured { .. } => {
                format!("{it} has new settings")
            }
            PartitionCreated { part, .. } => format!("{} has a new partition, {it}", part.topic),
            LeaderElected { to, clean: true, .. } => format!("Broker {to} leads {it}"),
            LeaderElected { to, .. } => format!("Broker {to} leads {it}, elected uncleanly"),
            PartitionOffline { .. } => format!("{it} is offline"),
            IsrShrunk { .. } => format!("{it} left ISR"),
            IsrExpanded { .. } => format!("{it} joined ISR"),
            ElrChanged { .. } => format!("The eligible replicas of {it} changed"),
            Act { say: [first, _], .. } => first.trim_end_matches('.').to_owned(),
            StoryEnded { .. } => "The story is over".to_owned(),
            _ => return None,
        })
    }
}

impl Author {
    const fn label(self) -> &'static str {
        match self {
            Self::You => "You",
            Self::Story => "The story",
        }
    }
}

impl Fault {
    fn done_to(self, it: &str) -> String {
        match self {
            Self::Crash => format!("stopped {it}"),
            Self::Kill => format!("killed {it}"),
            Self::Wipe => format!("destroyed the disk of {it}"),
            Self::Stop => format!("shut {it} down"),
            Self::Freeze => format!("froze {it}"),
            Self::Slow => format!("slowed {it} down"),
            Self::Cut => format!("cut {it} off"),
            Self::Deaf => format!("cut the way to {it}"),
        }
    }

    /// For a flag on the time line.
    pub(crate) fn befalls(self, id: &Id) -> String {
        let verb = match self {
            Self::Crash => "stops",
            Self::Kill => "is killed",
            Self::Wipe => "loses its disk",
            Self::Stop => "shuts down",
            Self::Freeze => "freezes",
            Self::Slow => "slows down",
            Self::Cut => "is cut off",
            Self::Deaf => "hears nothing",
        };
        format!("{} {verb}", id.label())
    }
}

impl Command {
    fn in_words(&self) -> String {
        match self {
            Self::Send { prod, to: Some(to), .. } => format!("told {prod} to send to Broker {to}"),
            Self::Send { prod, .. } => format!("told {prod} to send"),
            Self::Set { target, key, value } if value.is_object() => format!("changed the {key} of {}", target.label()),
            Self::Set { key, value, .. } => format!("set {key} to {}", value.to_string().trim_matches('"')),
            Self::Add(Addition::Broker) => "added a broker".to_owned(),
            Self::Add(Addition::Topic { spec }) => format!("added the topic {}", spec.id),
            Self::Add(Addition::Producer { spec }) => format!("added the producer {}", spec.id),
            Self::Add(Addition::Group { spec }) => format!("added the group {}", spec.id),
            Self::Add(Addition::Member { group }) => format!("added a consumer to {group}"),
            Self::Remove { target } => format!("removed {}", target.label()),
            Self::Fault { fault, target, .. } => fault.done_to(&target.label()),
            Self::Heal { target } => format!("healed {}", target.label()),
            Self::Poll { target, .. } => format!("told {} to poll", target.label()),
            Self::Process { target, .. } => format!("told {} to process", target.label()),
            Self::Commit { target } => format!("told {} to commit", target.label()),
            Self::Seek { target, .. } => format!("told {} to seek", target.label()),
            Self::Skip { days } => format!("skipped {}", in_days(*days)),
            Self::Elect { target, .. } => format!("asked for an election of {}", target.label()),
        }
    }
}

impl Target {
    pub(crate) fn label(&self) -> String {
        match self {
            Self::Id(id) => id.label(),
            Self::Leader(part) => format!("the leader of P{}", part.partition),
            Self::Owner(_, partition) => format!("the reader of P{partition}"),
            Self::Coordinator(group) => format!("the coordinator of {group}"),
            Self::ActiveController => "the active controller".to_owned(),
        }
    }
}

fn in_days(days: u32) -> String {
    if days == 1 { "1 day".to_owned() } else { format!("{days} days") }
}

fn listed(partitions: &[i32]) -> String {
    match partitions.len() {
        0 => "no partition".to_owned(),
        1..=4 => partitions.iter().map(|partition| format!("P{partition}")).collect::<Vec<_>>().join(", "),
        many => format!("{many} partitions"),
    }
}

/// `1,483`
pub(crate) fn thousands(number: i64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", thousands(number / 1000), number % 1000) }
}
