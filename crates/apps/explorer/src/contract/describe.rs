//! Human-readable descriptions of events. Each description is a clause that also reads correctly after the word
//! "because", so that it can be shown as the cause of another event.

use serde_json::Value;

use super::command::{Addition, Author, Command, Fault, Peers};
use super::event::Detail::*;
use super::event::{Event, EventView};
use super::id::{Id, Name, Target};

impl Event {
    /// Returns the event as sent to the page. `keys` are those of the event's first records.
    pub(crate) fn view(&self, keys: Vec<Option<Name>>) -> EventView<'_> {
        let on = self.subject();
        let records = match (&*self.recs, &*keys) {
            ([_], [Some(key)]) => key.to_string(),
            ([rec], _) => format!("record {rec}"),
            (recs, _) => format!("{} records", recs.len()),
        };

        let node = match &self.node {
            Id::Consumer(group, member) => format!("{member} of {group}"),
            other => other.label(),
        };

        let subject = on.label();
        let text = self
            .describe_record_event(&node, &subject, &records)
            .or_else(|| self.describe_group_event(&node, &subject, &records))
            .or_else(|| self.describe_transaction_event(&node, &subject))
            .or_else(|| self.describe_schema_event(&node))
            .or_else(|| self.describe_cluster_event(&node, &subject))
            .unwrap_or_else(|| self.detail.kind().to_owned());
        EventView { event: self, on, level: self.detail.level(), text, keys }
    }

    fn describe_record_event(&self, node: &str, subject: &str, records: &str) -> Option<String> {
        Some(match &self.detail {
            Send { .. } => format!("{node} called send() for {records}"),
            Serialized { key_bytes, value_bytes, .. } => {
                format!("The serializer turned {records} into {} bytes", key_bytes.unwrap_or(0) + value_bytes)
            }
            Partitioned { hash: Some(_), .. } => format!("The key {records} hashes to {subject}"),
            Partitioned { .. } => format!("{node} chose {subject} for {records}"),
            Batched { .. } => format!("The accumulator added {records} to a batch for {subject}"),
            Request { to, attempt: ..=1, .. } => format!("{node} sent {records} to Broker {to}"),
            Request { to, .. } => format!("{node} resent {records} to Broker {to}"),
            Acked { base_offset: None, .. } => format!("{node} does not wait for an ack"),
            Acked { .. } => format!("{node} received the ack for {records}"),
            Retry { code, .. } => format!("{node} will retry after {code}"),
            Redirected { to, .. } => format!("{node} learned that Broker {to} leads {subject}"),
            Failed { code, .. } => format!("{node} failed to send {records}: {code}"),
            SourceRead { rows, .. } => format!("{node} is at row {rows} of its table"),
            SourceStored { rows, .. } => format!("{node} stored source offset {rows}"),
            Deduplicated { .. } => format!("{node} discarded a duplicate of {records}"),
            Appended { base, .. } => format!("{node} appended {records} at offset {}", format_thousands(*base)),
            Copied { .. } => format!("{node} replicated {records}"),
            Rolled { .. } => format!("{subject} rolled a new segment"),
            Truncated { fault: Some(Fault::Wipe), .. } => format!("{subject} was lost with its disk"),
            Truncated { fault: Some(_), .. } => format!("{subject} lost {records} from the page cache"),
            Truncated { to, .. } => format!("{subject} was truncated to offset {}", format_thousands(*to)),
            Flushed { to, .. } => format!("{subject} was flushed up to offset {}", format_thousands(*to)),
            LogDeleted { .. } => format!("{subject} was deleted"),
            Corrupted { from, .. } => format!("A bit flipped at offset {} of {subject}", format_thousands(*from)),
            DamageFound { from, .. } => format!("{node} found a wrong CRC at offset {}", format_thousands(*from)),
            Repaired { source: Some(source), .. } => {
                format!("{node} repaired {records} from Broker {source} (Ottla only)")
            }
            Repaired { .. } => format!("{subject} is intact again"),
            Unrepairable { .. } => format!("{node} found no intact copy of {records}"),
            Expired { new_start, .. } => {
                format!("{subject} deleted the records below offset {}", format_thousands(*new_start))
            }
            Compacted { .. } if self.recs.is_empty() => format!("The log cleaner removed nothing from {subject}"),
            Compacted { .. } => format!("The log cleaner removed {records} from {subject}"),
            CaughtUp { .. } => format!("{subject} was caught up with its leader"),
            HighWatermarkAdvanced { from, to, lso, .. } if from == to => {
                format!("The last stable offset of {subject} moved to {}", format_thousands(*lso))
            }
            HighWatermarkAdvanced { to, .. } => {
                format!("The high watermark of {subject} advanced to {}", format_thousands(*to))
            }
            Lost { acked: true, .. } => format!("{subject} lost {records}, despite the ack"),
            Lost { .. } => format!("{subject} lost {records} sent with acks=0"),
            _ => return None,
        })
    }

    fn describe_group_event(&self, node: &str, subject: &str, records: &str) -> Option<String> {
        Some(match &self.detail {
            CoordinatorMoved { to: Some(to), .. } => format!("Broker {to} is the group coordinator for {subject}"),
            CoordinatorMoved { .. } => format!("{subject} has no group coordinator"),
            GroupState { state, .. } => format!("{subject} entered the state {state}"),
            MemberJoined { group, .. } => format!("{subject} joined {group}"),
            MemberLeft { group, .. } => format!("{subject} left {group}"),
            MemberExpired { is_former: true, .. } => format!("The previous session of {subject} expired"),
            MemberExpired { group, .. } => format!("The group coordinator removed {subject} from {group}"),
            RebalanceStarted { .. } => format!("{subject} started a rebalance"),
            RebalanceFinished { .. } => format!("{subject} finished its rebalance"),
            ConsumerStalled { .. } => format!("{node} exceeded max.poll.interval.ms"),
            Assigned { partitions, .. } => format!("{node} was assigned {}", format_partitions(partitions)),
            Revoked { partitions, is_lost: true, .. } => format!("{node} lost {}", format_partitions(partitions)),
            Revoked { partitions, .. } => format!("{node} revoked {}", format_partitions(partitions)),
            Positioned { offset, why: "committed", .. } => {
                format!("{node} resumed {subject} at committed offset {}", format_thousands(*offset))
            }
            Positioned { offset, .. } => format!("{node} moved to offset {} of {subject}", format_thousands(*offset)),
            Polled { again: 0, .. } => format!("{node} polled {records}"),
            Polled { again, .. } if *again < self.recs.len() => format!("{node} polled {records}, {again} redelivered"),
            Polled { .. } => format!("{node} polled {records} again"),
            Advanced { next, .. } => format!("{node} advanced to offset {} of {subject}", format_thousands(*next)),
            Poisoned { offset, .. } => {
                format!("{node} could not deserialize offset {} of {subject}", format_thousands(*offset))
            }
            Processed { .. } => format!("{node} processed {records}"),
            Acknowledged { code: None, .. } => format!("{node} accepted {records}"),
            Acknowledged { code: Some(code), .. } => format!("{node} could not accept {records}: {code}"),
            ShareSampled { part, start, .. } => {
                format!(
                    "The start offset of {subject} in {} is {}",
                    Id::Partition(part.clone()).label(),
                    format_thousands(*start)
                )
            }
            CommitRequested { offset, is_transactional: true, .. } => {
                format!("{node} added offset {} of {subject} to its transaction", format_thousands(*offset))
            }
            CommitRequested { offset, .. } => {
                format!("{node} sent a commit of offset {} for {subject}", format_thousands(*offset))
            }
            CommitFailed { code, .. } => format!("{node} could not commit: {code}"),
            CommitStored { part, offset, .. } => {
                format!("{subject} committed offset {} for P{}", format_thousands(*offset), part.partition)
            }
            CommitsCompacted { .. } => format!("{node} compacted the offset commits of {subject}"),
            LagSampled { lag, .. } => format!("The lag of {subject} was {}", format_thousands(*lag)),
            _ => return None,
        })
    }

    fn describe_transaction_event(&self, node: &str, subject: &str) -> Option<String> {
        Some(match &self.detail {
            Marked { offset, is_commit, is_leader, .. } => {
                let verb = if *is_leader { "appended" } else { "replicated" };
                let marker = if *is_commit { "a commit marker" } else { "an abort marker" };
                format!("{node} {verb} {marker} at offset {}", format_thousands(*offset))
            }
            TxnConfigured { .. } => format!("{node} uses the transactional id {subject}"),
            TxnCoordinatorMoved { to: Some(to), .. } => {
                format!("Broker {to} is the transaction coordinator for {subject}")
            }
            TxnCoordinatorMoved { .. } => format!("{subject} has no transaction coordinator"),
            TxnState { state: "Empty", epoch, .. } => format!("{subject} was given producer epoch {epoch}"),
            TxnState { state, .. } => format!("The transaction of {subject} entered the state {state}"),
            TxnTimedOut { .. } => format!("The transaction of {subject} timed out"),
            TxnFenced { .. } => format!("The transaction coordinator fenced the old producer of {subject}"),
            TxnFailed { code, .. } => format!("The transaction of {node} failed: {code}"),
            _ => return None,
        })
    }

    fn describe_schema_event(&self, node: &str) -> Option<String> {
        Some(match &self.detail {
            RegistryLeaderMoved { to: Some(to) } => format!("Broker {to} leads _schemas"),
            RegistryLeaderMoved { .. } => "The topic _schemas has no leader".to_owned(),
            RegistryReloaded {} => format!("{node} found _schemas truncated, and reloaded it"),
            RegistryConfigured { compatibility } => {
                format!("The compatibility level is {}", format!("{compatibility:?}").to_uppercase())
            }
            SchemaRequested { subject: Some(subject), .. } => format!("{node} submitted its schema for {subject}"),
            SchemaRequested { id, .. } => format!("{node} requested schema {}", id.unwrap_or_default()),
            SchemaRegistered { subject, version, id, .. } => {
                format!("{node} stored version {version} of {subject} with id {id}")
            }
            SchemaRejected { subject, .. } => format!("{node} rejected an incompatible schema for {subject}"),
            SchemaResolved { id, .. } => format!("{node} cached schema {id}"),
            SchemaUnavailable {} => format!("Schema Registry was unavailable to {node}"),
            _ => return None,
        })
    }

    fn describe_cluster_event(&self, node: &str, subject: &str) -> Option<String> {
        Some(match &self.detail {
            RunBegan {} => "The run started".to_owned(),
            CommandGiven { cmd, by } => format!("{} {}", by.label(), cmd.describe()),
            CommandRejected { reason } => reason.trim_end_matches('.').to_owned(),
            FaultInjected { fault, from, by, .. } => {
                format!("{} {}", by.label(), fault.describe_injection(subject, from.as_ref()))
            }
            FaultCleared { by, is_restart: true, .. } => format!("{} restarted {subject}", by.label()),
            FaultCleared { by, .. } => format!("{} recovered {subject}", by.label()),
            MessageDropped { to, api, is_response, by, .. } => {
                let kind = if *is_response { "response" } else { "request" };
                format!("{} dropped the {api} {kind} from {node} to {}", by.label(), to.label())
            }
            Removed { .. } => format!("{subject} was removed"),
            NodeFailed { reason } => format!("{node} failed: {reason}"),
            NetworkConfigured { latency_us } => format!("The network adds {} ms of latency", latency_us / 1000),
            DaysSkipped { days } => format!("{} passed", format_days(*days)),
            MetadataAppended { name, .. } => format!("The controller committed a {name}"),
            ControllerAdded { .. } | BrokerAdded { .. } => format!("{node} was added"),
            ControllerResigned { .. } => format!("{node} lost its quorum majority"),
            ControllerElected { .. } => format!("{node} became the active controller"),
            BrokerStarted { .. } | ConsumerStarted { .. } | RegistryStarted {} => format!("{node} started"),
            BrokerStopped { .. } | ConsumerStopped { .. } | ProducerStopped { .. } | RegistryStopped {} => {
                format!("{node} stopped")
            }
            BrokerFenced { .. } => format!("The controller fenced {subject}"),
            BrokerUnfenced { .. } => format!("The controller unfenced {subject}"),
            BrokerDraining { .. } => format!("{subject} is handing over its replicas"),
            HeartbeatReceived { .. } => format!("{subject} sent a heartbeat"),
            HeartbeatMissed { .. } => format!("The session of {subject} timed out"),
            ConnectionClosed { .. } => format!("The controller saw the connection of {subject} close (Ottla only)"),
            TopicConfigured { .. } | ProducerConfigured { .. } | GroupConfigured { .. } => {
                format!("The configuration of {subject} changed")
            }
            PartitionCreated { part, .. } => format!("{subject} of {} was created", part.topic),
            LeaderElected { from, to, .. } if *from == Some(*to) => format!("{subject} started a new leader epoch"),
            LeaderElected { to, clean: true, .. } => format!("Broker {to} was elected leader of {subject}"),
            LeaderElected { to, .. } => format!("Broker {to} was elected unclean leader of {subject}"),
            PartitionOffline { .. } => format!("{subject} went offline"),
            IsrShrunk { part, broker, .. } => {
                format!("Broker {broker} left the ISR of {} P{}", part.topic, part.partition)
            }
            IsrExpanded { part, broker, .. } => {
                format!("Broker {broker} joined the ISR of {} P{}", part.topic, part.partition)
            }
            ElrChanged { .. } => format!("The eligible leader replicas of {subject} changed"),
            ReassignmentStarted { .. } => format!("The controller started to reassign {subject}"),
            ReassignmentFinished { .. } => format!("The reassignment of {subject} finished"),
            ScenarioStep { text: Some([first, _]), .. } => first.trim_end_matches('.').to_owned(),
            ScenarioStep { .. } => "The scenario reached its next step".to_owned(),
            ScenarioEnded { .. } => "The scenario ended".to_owned(),
            _ => return None,
        })
    }
}

impl Author {
    const fn label(self) -> &'static str {
        match self {
            Self::You => "You",
            Self::Scenario => "The scenario",
        }
    }
}

impl Fault {
    fn describe_injection(self, subject: &str, from: Option<&Peers>) -> String {
        match self {
            Self::Crash => format!("crashed {subject}"),
            Self::Kill => format!("killed {subject}"),
            Self::Wipe => format!("destroyed the disk of {subject}"),
            Self::PowerLoss => format!("cut the power of {subject}"),
            Self::Stop => format!("shut down {subject}"),
            Self::Freeze => format!("froze {subject}"),
            Self::HungDisk => format!("made the disk of {subject} hang"),
            Self::Slow => format!("slowed down {subject}"),
            Self::Cut => match from {
                None | Some(Peers::All) => format!("isolated {subject}"),
                Some(Peers::Nodes) => format!("isolated {subject} from all other nodes"),
                Some(Peers::Brokers) => format!("isolated {subject} from all other brokers"),
                Some(Peers::Controllers) => format!("isolated {subject} from the controllers"),
                Some(Peers::Clients) => format!("isolated {subject} from the clients"),
                Some(Peers::One(peer)) => format!("isolated {subject} from {}", peer.label()),
            },
            Self::Deaf => format!("dropped the responses to {subject}"),
        }
    }

    /// Returns the label of this fault's timeline flag.
    pub(crate) fn flag_text(self, id: &Id) -> String {
        let verb = match self {
            Self::Crash => "crashes",
            Self::Kill => "is killed",
            Self::Wipe => "loses its disk",
            Self::PowerLoss => "loses power",
            Self::Stop => "shuts down",
            Self::Freeze => "freezes",
            Self::HungDisk => "waits for its disk",
            Self::Slow => "slows down",
            Self::Cut => "is isolated",
            Self::Deaf => "gets no responses",
        };
        format!("{} {verb}", id.label())
    }
}

impl Command {
    fn describe(&self) -> String {
        match self {
            Self::Send { prod, to: Some(to), .. } => format!("made {prod} send to Broker {to}"),
            Self::Send { prod, is_raw: true, .. } => format!("made {prod} bypass its serializer"),
            Self::Send { prod, value: Some(None), count: 1, .. } => format!("made {prod} send a tombstone"),
            Self::Send { prod, count: 1, .. } => format!("made {prod} send a record"),
            Self::Send { prod, count, .. } => format!("made {prod} send {count} records"),
            Self::Set { target, key, value } => describe_setting(&target.label(), key, value),
            Self::Add(Addition::Broker) => "added a broker".to_owned(),
            Self::Add(Addition::Topic { spec }) => format!("created the topic {}", spec.id),
            Self::Add(Addition::Producer { spec }) => format!("added the producer {}", spec.id),
            Self::Add(Addition::Group { spec }) => format!("added the consumer group {}", spec.id),
            Self::Add(Addition::Member { group }) => format!("added a consumer to {group}"),
            Self::Remove { target } => format!("removed {}", target.label()),
            Self::Fault { fault, target, from, .. } => fault.describe_injection(&target.label(), from.as_ref()),
            Self::Heal { target } => format!("recovered {}", target.label()),
            Self::Drop { message } => format!("chose to drop a {} message", message.api.as_deref().unwrap_or("Kafka")),
            Self::Poll { target, .. } => format!("made {} poll", target.label()),
            Self::Process { target, .. } => format!("made {} process", target.label()),
            Self::Commit { target } => format!("made {} commit", target.label()),
            Self::Abort { target } => format!("aborted the transaction of {}", target.label()),
            Self::Seek { target, .. } => format!("made {} seek", target.label()),
            Self::Skip { days } => format!("skipped {}", format_days(*days)),
            Self::Elect { target, unclean: true } => format!("requested an unclean election for {}", target.label()),
            Self::Elect { target, .. } => format!("requested a leader election for {}", target.label()),
            Self::Reassign { target, .. } => format!("reassigned {}", target.label()),
            Self::Corrupt { target, .. } => format!("corrupted {}", target.label()),
        }
    }
}

impl Target {
    pub(crate) fn label(&self) -> String {
        match self {
            Self::Id(id) => id.label(),
            Self::Leader(part) => format!("the leader of P{}", part.partition),
            Self::Owner(_, partition) => format!("the consumer of P{partition}"),
            Self::Coordinator(group) => format!("the group coordinator for {group}"),
            Self::TransactionCoordinator(id) => format!("the transaction coordinator for {id}"),
            Self::ActiveController => "the active controller".to_owned(),
        }
    }
}

/// Describes a `Set` command. A Kafka property appears under its own name. A spec field is described in words, because
/// its name means nothing to the user.
fn describe_setting(target: &str, key: &str, value: &Value) -> String {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let ms = value.as_u64().unwrap_or_default() / 1000;
    let on_or_off = if value == true { "on" } else { "off" };
    match key {
        "rate" if value.as_f64() == Some(0.0) => format!("paused {target}"),
        "rate" => format!("set {target} to {text} records/s"),
        "keys" | "schema" => format!("changed the {key} of {target}"),
        "members" => format!("set the number of consumers in {target} to {text}"),
        "partitions" => format!("increased {target} to {text} partitions"),
        "commit" => format!("changed the commit mode of {target}"),
        "on_error" => format!("changed how {target} handles bad records"),
        "process_us" => format!("set the processing time of {target} to {ms} ms"),
        "commit_interval_us" => format!("set the commit interval of {target} to {ms} ms"),
        "latency_us" => format!("set the network latency to {ms} ms"),
        "is_static" => format!("turned static membership {on_or_off} for {target}"),
        "is_idempotent" => format!("turned idempotent processing {on_or_off} for {target}"),
        "is_transactional" => format!("turned transactions {on_or_off} for {target}"),
        _ => format!("set {key}={text} for {target}"),
    }
}

fn format_days(days: u32) -> String {
    if days == 1 { "1 day".to_owned() } else { format!("{days} days") }
}

fn format_partitions(partitions: &[i32]) -> String {
    match partitions.len() {
        0 => "no partition".to_owned(),
        1..=4 => partitions.iter().map(|partition| format!("P{partition}")).collect::<Vec<_>>().join(", "),
        many => format!("{many} partitions"),
    }
}

/// Formats a number with thousands separators: `1,483`.
pub(crate) fn format_thousands(number: i64) -> String {
    if number < 1000 { number.to_string() } else { format!("{},{:03}", format_thousands(number / 1000), number % 1000) }
}
