//! Validates commands without side effects, so a rejected command leaves no trace in the run.

use ottla_engine::metadata::ResourceType;
use ottla_protocol::ids::NodeId;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::actions::Action;
use super::consumer::ConsumerApp;
use super::producer::SendOptions;
use super::{Simulation, admin};
use crate::contract::{
    Addition, Author, Code, Command, CommitMode, GroupSpec, Id, LATENCY_MAX_US, LIMITS, Name, Part, ProducerSpec,
    RequestError, Target, TopicSpec, check_range, check_text, check_topic_config,
};

const NEVER_REMOVED: &str = "Partitions can be added, never removed.";
const CANNOT_WRITE: &str = "is shutting down, or is waiting for the transaction coordinator";
const ELECTION_NOT_NEEDED: &str = "Kafka rejects an unclean election while the partition has a leader \
    (ELECTION_NOT_NEEDED). A crashed broker stays the leader until its session times out.";
/// Limit on machines per run, including those of removed brokers.
const MACHINES_MAX: usize = 20;
/// Limit on client processes. A client that was replaced by a restart still counts until it exits, which can take
/// minutes if it is waiting for a broker.
const PROCESSES_MAX: usize = 120;
/// Limit on days per wall-clock jump.
const DAYS_MAX: u32 = 366;

impl Simulation {
    pub(super) fn validate(&self, command: &Command, by: Author) -> Result<Action, RequestError> {
        if self.is_at_limit() {
            return Err(Code::Limit.error("This run has reached its size limit. Rewind it, or start over."));
        }

        let state = self.recording.state();
        let count_of =
            |count: &u32| check_range("The number of records", *count, 1..=LIMITS.send_count).map(|()| *count as usize);
        Ok(match command {
            Command::Send { prod, key, value, headers, count, partition, to, is_raw } => {
                let topic = &self.producer_spec(prod)?.topic;
                self.require_running(&Id::Producer(prod.clone()))?;
                check_range("The number of headers", headers.len(), 0..=4)?;

                let mut texts = key.iter().chain(value).flatten().chain(headers.keys()).chain(headers.values());
                texts.try_for_each(|text| check_text("a key or value", text))?;
                partition.iter().try_for_each(|number| self.require(Id::Partition(Part::of(topic, *number))))?;
                to.iter().try_for_each(|broker| self.require(Id::Broker(*broker)))?;

                if to.is_some() && partition.is_none() {
                    return Err(Code::Rejected.error("Sending to a specific broker requires a partition."));
                }

                let key = key.clone();
                let value = value.clone();
                let partition = *partition;
                let to = *to;

                let is_raw = *is_raw;
                let options = SendOptions {
                    key,
                    value,
                    headers: headers.clone(),
                    partition,
                    to,
                    is_raw,
                    ..SendOptions::default()
                };
                Action::Send(prod.clone(), options, count_of(count)?)
            }
            Command::Set { target, key, value } => self.validate_setting(&state.resolve(target)?, key, value)?,
            Command::Add(addition) => self.validate_addition(addition)?,
            Command::Remove { target } => self.validate_removal(state.resolve(target)?)?,
            Command::Fault { fault, target, from, delay_us } => {
                self.validate_fault(*fault, state.resolve(target)?, from.clone(), *delay_us, by)?
            }
            Command::Heal { target } => Action::Heal(self.faulty(&state.resolve(target)?)),
            Command::Drop { message } => self.validate_drop(message).map(|()| Action::Drop(message.clone()))?,
            Command::Poll { target, count } => Action::Poll(self.manual_consumer(target)?, count_of(count)?),
            Command::Process { target, count } => {
                let id = self.manual_consumer(target)?;
                self.require_consumer(&id, ConsumerApp::has_records, "has no polled record to process. Poll first")?;
                self.require_consumer(&id, ConsumerApp::can_write, CANNOT_WRITE)?;
                Action::Process(id, count_of(count)?)
            }
            Command::Commit { target } => {
                let id = self.manual_consumer(target)?;
                self.require_consumer(&id, ConsumerApp::can_write, CANNOT_WRITE)?;
                Action::Commit(id)
            }
            Command::Abort { target } => self.validate_abort(target)?,
            Command::Seek { target, partition, to } => Action::Seek(self.running_consumers(target)?.0, *partition, *to),
            Command::Skip { days } => {
                check_range("The number of days", *days, 1..=DAYS_MAX).map(|()| Action::Skip(*days))?
            }
            Command::Elect { target, unclean } => match state.resolve(target)? {
                id @ (Id::Cluster | Id::Topic(_) | Id::Partition(_)) => {
                    let mut covered = state.partitions().filter(|(part, _)| id.contains(&Id::Partition(part.clone())));
                    if *unclean && covered.all(|(_, partition)| partition.leader.is_some()) {
                        return Err(Code::Rejected.error(ELECTION_NOT_NEEDED));
                    }
                    Action::AdminRequest(admin::elect_leaders(&id, *unclean, state).into())
                }
                _ => return Err(Code::InvalidTarget.error("Only partitions have leaders.")),
            },
            Command::Reassign { target, brokers, rf } => {
                self.validate_reassignment(&state.resolve(target)?, brokers, *rf)?
            }
            Command::Corrupt { target, offset } => self.validate_corruption(state.resolve(target)?, *offset)?,
        })
    }

    fn validate_abort(&self, target: &Target) -> Result<Action, RequestError> {
        const NONE_OPEN: &str = "has no open transaction";

        let state = self.recording.state();
        let Id::Transaction(id) = state.resolve(target)? else {
            let (id, _) = self.running_consumers(target)?;
            return self.require_consumer(&id, ConsumerApp::can_abort, NONE_OPEN).map(|()| Action::Abort(id));
        };

        match state.transaction(&id).filter(|it| it.began_us.is_some()).map(|it| it.coordinator) {
            Some(Some(coordinator)) => Ok(Action::Terminate(id, coordinator)),
            Some(None) => Err(Code::Rejected.error(format!("{id} has no transaction coordinator."))),
            None => Err(Code::Rejected.error(format!("{id} {NONE_OPEN}."))),
        }
    }

    fn validate_setting(&self, id: &Id, key: &str, value: &Value) -> Result<Action, RequestError> {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        check_range("The length of a value in bytes", text.len(), 0..=1024)?;

        match id {
            Id::Cluster if key == "latency_us" => {
                let latency_us = parse(key, &text)?;
                check_range("The latency in µs", latency_us, 0..=LATENCY_MAX_US).map(|()| Action::Latency(latency_us))
            }
            Id::Registry if key == "compatibility" => {
                self.require_running(id)?;
                Ok(Action::Compatibility(parse(key, &value.to_string())?))
            }
            Id::Topic(topic) if key == "partitions" => self.validate_partition_increase(topic, parse(key, &text)?),
            Id::Topic(topic) => check_topic_config(key, &text)
                .map(|()| Action::AdminRequest(admin::alter_config(ResourceType::Topic, topic, key, text).into())),
            Id::Producer(name) => {
                let mut spec = self.producer_spec(name)?.clone();
                if key == "acks" && text != "all" {
                    // Idempotence requires acks=all, so drop an explicit `enable.idempotence=true`. The client then
                    // derives that setting from `acks`.
                    spec.config.retain(|key, value| (key.as_str(), value.as_str()) != ("enable.idempotence", "true"));
                }

                match key {
                    "rate" => spec.rate = parse(key, &text)?,
                    "keys" => spec.keys = parse(key, &text)?,
                    "schema" => spec.schema = parse(key, &value.to_string())?,
                    _ => spec.config.extend([(key.to_owned(), text)]),
                }

                self.validate_producer(spec)
            }
            Id::Group(name) => {
                let mut spec = self.group_spec(name)?;
                match key {
                    "members" => spec.members = parse(key, &text)?,
                    "commit" => spec.commit = parse(key, &value.to_string())?,
                    "process_us" => spec.process_us = parse(key, &text)?,
                    "is_static" => spec.is_static = parse(key, &text)?,
                    "is_idempotent" => spec.is_idempotent = parse(key, &text)?,
                    "is_transactional" => spec.is_transactional = parse(key, &text)?,
                    "commit_interval_us" => spec.commit_interval_us = parse(key, &text)?,
                    "schema" => spec.schema = parse(key, &value.to_string())?,
                    "on_error" => spec.on_error = parse(key, &value.to_string())?,
                    _ => spec.config.extend([(key.to_owned(), text)]),
                }

                self.validate_group(spec)
            }
            _ => Err(Code::InvalidTarget.error(format!("{} has no changeable setting {key:.40}.", id.label()))),
        }
    }

    fn validate_partition_increase(&self, topic: &str, count: u32) -> Result<Action, RequestError> {
        let state = self.recording.state();
        let topic = state.topic(topic).filter(|it| it.partitions.len() < count as usize);
        let topic = topic.ok_or_else(|| Code::Rejected.error(NEVER_REMOVED))?;
        check_range("The number of partitions", count, 1..=LIMITS.partitions)?;
        Ok(Action::AdminRequest(admin::create_partitions(topic, count, state).into()))
    }

    fn validate_addition(&self, addition: &Addition) -> Result<Action, RequestError> {
        let state = self.recording.state();
        match addition {
            Addition::Broker => {
                check_range("The number of brokers", state.brokers.len() + 1, 1..=LIMITS.brokers as usize)?;
                check_range(
                    "The number of machines, including removed ones,",
                    self.sim.machines() + 1,
                    1..=MACHINES_MAX,
                )?;

                Ok(Action::AddBroker)
            }
            Addition::Topic { spec } => self.validate_topic(spec),
            Addition::Producer { spec } => {
                self.require_new(&Id::Producer(spec.id.clone()))?;
                check_range("The number of producers", state.producers.len() + 1, 0..=LIMITS.producers)?;
                self.validate_producer(spec.clone())
            }
            Addition::Group { spec } => {
                self.require_new(&Id::Group(spec.id.clone()))?;
                check_range("The number of groups", state.groups.len() + 1, 0..=LIMITS.groups)?;
                self.validate_group(spec.clone())
            }
            Addition::Member { group } => {
                let spec = self.group_spec(group)?;
                self.validate_group(GroupSpec { members: spec.members + 1, ..spec })
            }
        }
    }

    fn validate_topic(&self, spec: &TopicSpec) -> Result<Action, RequestError> {
        spec.check()?;
        self.require_new(&Id::Topic(spec.id.clone()))?;
        check_range("The number of topics", self.topics.len() + 1, 0..=LIMITS.topics)?;

        let brokers = self.recording.state().assignable_brokers().len();
        if spec.rf as usize > brokers {
            return Err(Code::Rejected
                .error(format!("Replication factor {0} needs {0} brokers, but this cluster has {brokers}.", spec.rf)));
        }

        Ok(Action::AddTopic(spec.clone()))
    }

    fn validate_producer(&self, spec: ProducerSpec) -> Result<Action, RequestError> {
        spec.check()?;
        if self.groups.contains_key(&spec.topic) && !self.topics.contains(&spec.topic) {
            return Err(Code::Rejected
                .error("Producers cannot send to consumers. They write to a topic, which consumers read."));
        }

        self.require_client_can_start(&spec.topic)?;
        spec.schema.iter().try_for_each(|_| self.require_registry())?;
        Ok(Action::Producer(spec.client_config()?.into(), spec))
    }

    fn validate_group(&self, spec: GroupSpec) -> Result<Action, RequestError> {
        spec.check()?;
        self.require_client_can_start(&spec.topic)?;
        spec.written_topics().try_for_each(|topic| self.require(Id::Topic(topic.clone())))?;
        spec.schemas().try_for_each(|_| self.require_registry())?;
        Ok(Action::Group(spec.client_config()?.into(), spec))
    }

    fn validate_removal(&self, id: Id) -> Result<Action, RequestError> {
        match id {
            Id::Partition(_) => Err(Code::Rejected.error(NEVER_REMOVED)),
            Id::Broker(broker) if self.recording.state().assignable_brokers() == [broker] => {
                Err(Code::Rejected.error("The last broker cannot be removed."))
            }
            Id::Broker(broker) => Ok(Action::Drain(broker)),
            Id::Producer(_) | Id::Group(_) | Id::Consumer(..) => Ok(Action::Remove(id)),
            _ => Err(Code::InvalidTarget.error("Only producers, groups, consumers and brokers can be removed.")),
        }
    }

    /// Resolves a target to running consumers in manual mode, which poll and commit only on command.
    fn manual_consumer(&self, target: &Target) -> Result<Id, RequestError> {
        match self.running_consumers(target)? {
            (id, CommitMode::Manual) => Ok(id),
            (id, _) => Err(Code::Rejected.error(format!("{} polls and commits automatically.", id.label()))),
        }
    }

    fn running_consumers(&self, target: &Target) -> Result<(Id, CommitMode), RequestError> {
        let id = self.recording.state().resolve(target)?;
        let (Id::Group(group) | Id::Consumer(group, _)) = &id else {
            return Err(Code::InvalidTarget.error("Only consumers poll, seek and commit."));
        };

        let spec = self.group_spec(group)?;
        if spec.is_share {
            return Err(Code::Rejected.error("The consumers of a share group have no position, and do not commit."));
        }

        self.require_running(&id).map(|()| (id, spec.commit))
    }

    pub(super) fn require_running(&self, id: &Id) -> Result<(), RequestError> {
        if self.is_running(id) {
            Ok(())
        } else {
            Err(Code::Rejected.error(format!("{} is not running. Restart it first.", id.label())))
        }
    }

    pub(super) fn is_running(&self, id: &Id) -> bool {
        match (self.machine(id), id) {
            (Some(machine), _) => self.sim.node(machine).is_some(),
            (None, Id::Registry) => self.processes.registry.is_running(),
            (None, Id::Producer(name)) => !self.crashed_producers.contains_key(name),
            (None, _) => !self.processes.consumers_of(id).is_empty(),
        }
    }

    /// Checks that at least one consumer within `id` satisfies `is_able`. If none does, the error message is the label
    /// of `id` followed by `problem`.
    fn require_consumer(&self, id: &Id, is_able: fn(&ConsumerApp) -> bool, problem: &str) -> Result<(), RequestError> {
        if self.processes.consumers_of(id).iter().any(|process| is_able(&self.processes.consumers[process])) {
            return Ok(());
        }
        Err(Code::Rejected.error(format!("{} {problem}.", id.label())))
    }

    fn require_registry(&self) -> Result<(), RequestError> {
        self.require(Id::Registry)
            .map_err(|_| Code::Rejected.error("A schema needs Schema Registry, but this run has none."))
    }

    pub(super) fn machine(&self, id: &Id) -> Option<usize> {
        let (Id::Broker(node) | Id::Controller(node)) = id else { return None };
        self.sim.machine_of(NodeId::new(*node))
    }

    fn producer_spec(&self, name: &Name) -> Result<&ProducerSpec, RequestError> {
        self.require(Id::Producer(name.clone()))?;
        let workload = self.crashed_producers.get(name).or_else(|| Some(&self.processes.producer(name)?.1.workload));
        Ok(&workload.expect("a producer runs until it crashes or is removed").spec)
    }

    /// Returns the group's spec with its current member count.
    fn group_spec(&self, name: &Name) -> Result<GroupSpec, RequestError> {
        self.require(Id::Group(name.clone()))?;
        let members = self.current_members(name).len().try_into().unwrap_or(u32::MAX);
        Ok(GroupSpec { members, ..self.groups[name].clone() })
    }

    fn require(&self, id: Id) -> Result<(), RequestError> {
        self.recording.state().resolve(&Target::Id(id)).map(drop)
    }

    /// Checks that the topic exists and that the process limit allows another client.
    fn require_client_can_start(&self, topic: &Name) -> Result<(), RequestError> {
        check_range(
            "The number of clients, including those that are stopping,",
            self.processes.ids().count(),
            0..=PROCESSES_MAX,
        )?;

        self.require(Id::Topic(topic.clone()))
    }

    fn require_new(&self, id: &Id) -> Result<(), RequestError> {
        let mut running = self.processes.ids().filter_map(|process| self.processes.id_of(process));
        if self.recording.state().has(id) || running.any(|it| id.contains(&it)) {
            return Err(Code::Rejected.error(format!("The name {} is already in use.", id.label())));
        }
        Ok(())
    }
}

fn parse<T: DeserializeOwned>(key: &str, json: &str) -> Result<T, RequestError> {
    serde_json::from_str(json)
        .and_then(serde_json::from_value)
        .map_err(|_| Code::Rejected.error(format!("{json} is not a valid value for {key}.")))
}
