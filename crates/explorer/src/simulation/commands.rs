//! Validates commands without side effects, so a rejected command leaves no trace in the run.

use ottla_protocol::ids::NodeId;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::actions::Action;
use super::producer::SendOptions;
use super::{Simulation, admin};
use crate::contract::{
    Addition, Code, Command, CommitMode, GroupSpec, Id, LATENCY_MAX_US, LIMITS, Name, Part, ProducerSpec, RequestError,
    Target, TopicSpec, check_range, check_text, check_topic_config,
};
use crate::observer::OFFSETS_TOPIC;

const NEVER_REMOVED: &str = "Partitions can be added, never removed.";
/// Limit on machines per run, including those of removed brokers.
const MACHINES_MAX: usize = 20;
/// Limit on client processes. A client that was replaced by a restart still counts until it exits, which can take
/// minutes if it is waiting for a broker.
const PROCESSES_MAX: usize = 120;
/// Limit on days per wall-clock jump.
const DAYS_MAX: u32 = 366;

impl Simulation {
    pub(super) fn validate(&self, command: &Command) -> Result<Action, RequestError> {
        if self.is_at_limit() {
            return Err(Code::Limit.error("This run is as long as a run can be. Go back, or begin another."));
        }
        let state = self.recording.state();
        let count_of =
            |count: &u32| check_range("The number of records", *count, 1..=LIMITS.send_count).map(|()| *count as usize);
        Ok(match command {
            Command::Send { prod, key, value, count, partition, to } => {
                let topic = &self.producer_spec(prod)?.topic;
                key.iter().flatten().chain(value).try_for_each(|text| check_text("a key or value", text))?;
                partition.iter().try_for_each(|number| self.require(Id::Partition(Part::of(topic, *number))))?;
                to.iter().try_for_each(|broker| self.require(Id::Broker(*broker)))?;
                if to.is_some() && partition.is_none() {
                    return Err(Code::Rejected.error("To send to one broker, name the partition too."));
                }
                Action::Send(
                    prod.clone(),
                    SendOptions { key: key.clone(), value: value.clone(), partition: *partition, to: *to },
                    count_of(count)?,
                )
            }
            Command::Set { target, key, value } => self.validate_setting(&state.resolve(target)?, key, value)?,
            Command::Add(addition) => self.validate_addition(addition)?,
            Command::Remove { target } => self.validate_removal(state.resolve(target)?)?,
            Command::Fault { fault, target, from, delay_us } => {
                self.validate_fault(*fault, state.resolve(target)?, from.clone(), *delay_us)?
            }
            Command::Heal { target } => Action::Heal(self.faulty(&state.resolve(target)?)),
            Command::Poll { target, count } => Action::Poll(self.manual_consumer(target)?, count_of(count)?),
            Command::Process { target, count } => {
                let id = self.manual_consumer(target)?;
                if !self.processes.consumers_of(&id).iter().any(|it| self.processes.consumers[it].has_records()) {
                    return Err(Code::Rejected.error(format!("{} has no record in its hands. Poll first.", id.label())));
                }
                Action::Process(id, count_of(count)?)
            }
            Command::Commit { target } => Action::Commit(self.manual_consumer(target)?),
            Command::Seek { target, partition, to } => Action::Seek(self.running_consumers(target)?.0, *partition, *to),
            Command::Skip { days } => {
                check_range("The number of days", *days, 1..=DAYS_MAX).map(|()| Action::Skip(*days))?
            }
            Command::Elect { target, unclean } => match state.resolve(target)? {
                id @ (Id::Cluster | Id::Topic(_) | Id::Partition(_)) => {
                    Action::AdminRequest(admin::elect_leaders(&id, *unclean, state).into())
                }
                _ => return Err(Code::InvalidTarget.error("Only partitions have leaders.")),
            },
        })
    }

    fn validate_setting(&self, id: &Id, key: &str, value: &Value) -> Result<Action, RequestError> {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        check_range("The length of a value in bytes", text.len(), 0..=1024)?;
        match id {
            Id::Cluster if key == "latency_us" => {
                let latency_us = parse(key, &text)?;
                check_range("The latency in µs", latency_us, 0..=LATENCY_MAX_US).map(|()| Action::Latency(latency_us))
            }
            Id::Topic(topic) if key == "partitions" => self.validate_partition_increase(topic, parse(key, &text)?),
            Id::Topic(topic) => check_topic_config(key, &text)
                .map(|()| Action::AdminRequest(admin::alter_config(topic, key, text).into())),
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
                    _ => spec.config.extend([(key.to_owned(), text)]),
                }
                self.validate_group(spec)
            }
            _ => Err(Code::InvalidTarget.error(format!("{} has no setting {key:.40} that can change.", id.label()))),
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
                check_range("The number of machines that a run ever has", self.sim.machines() + 1, 1..=MACHINES_MAX)?;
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
        let brokers = self.recording.state().brokers.len();
        if spec.rf as usize > brokers {
            return Err(
                Code::Rejected.error(format!("{0} replicas need {0} brokers. This cluster has {brokers}.", spec.rf))
            );
        }
        Ok(Action::AddTopic(spec.clone()))
    }

    fn validate_producer(&self, spec: ProducerSpec) -> Result<Action, RequestError> {
        spec.check()?;
        if self.groups.contains_key(&spec.topic) && !self.topics.contains(&spec.topic) {
            return Err(Code::Rejected
                .error("Producers never talk to consumers. They write to a topic, and consumers read it."));
        }
        self.require_client_can_start(&spec.topic)?;
        Ok(Action::Producer(spec.client_config()?.into(), spec))
    }

    fn validate_group(&self, spec: GroupSpec) -> Result<Action, RequestError> {
        spec.check()?;
        self.require_client_can_start(&spec.topic)?;
        Ok(Action::Group(spec.client_config()?.into(), spec))
    }

    fn validate_removal(&self, id: Id) -> Result<Action, RequestError> {
        match id {
            Id::Partition(_) => Err(Code::Rejected.error(NEVER_REMOVED)),
            Id::Broker(broker) => match self.topic_on(broker) {
                Some(topic) => Err(Code::Rejected
                    .error(format!("Broker {broker} holds replicas of {topic}. They would have to move first."))),
                None => Ok(Action::Remove(id)),
            },
            Id::Producer(_) | Id::Group(_) | Id::Consumer(..) => Ok(Action::Remove(id)),
            _ => Err(Code::InvalidTarget.error("Only producers, groups, consumers and brokers can be removed.")),
        }
    }

    /// Returns a topic that has a replica on the broker, if there is one. The spec's initial brokers are all assumed to
    /// host `__consumer_offsets`.
    fn topic_on(&self, broker: i32) -> Option<Name> {
        let hosted = self.recording.state().partitions().find(|(_, it)| it.replica(broker).is_some());
        hosted
            .map(|(part, _)| part.topic)
            .or_else(|| (broker.unsigned_abs() <= self.cluster.brokers).then(|| OFFSETS_TOPIC.into()))
    }

    /// Resolves a target to running consumers in manual mode, which poll and commit only on command.
    fn manual_consumer(&self, target: &Target) -> Result<Id, RequestError> {
        match self.running_consumers(target)? {
            (id, CommitMode::Manual) => Ok(id),
            (id, _) => Err(Code::Rejected.error(format!("{} polls and commits by itself.", id.label()))),
        }
    }

    fn running_consumers(&self, target: &Target) -> Result<(Id, CommitMode), RequestError> {
        let id = self.recording.state().resolve(target)?;
        let (Id::Group(group) | Id::Consumer(group, _)) = &id else {
            return Err(Code::InvalidTarget.error("Only consumers poll, seek and commit."));
        };
        let mode = self.group_spec(group)?.commit;
        self.require_running(&id).map(|()| (id, mode))
    }

    pub(super) fn require_running(&self, id: &Id) -> Result<(), RequestError> {
        if self.is_running(id) {
            Ok(())
        } else {
            Err(Code::Rejected.error(format!("{} is down. Start it first.", id.label())))
        }
    }

    pub(super) fn is_running(&self, id: &Id) -> bool {
        self.machine(id).map_or_else(|| !self.processes.consumers_of(id).is_empty(), |at| self.sim.node(at).is_some())
    }

    pub(super) fn machine(&self, id: &Id) -> Option<usize> {
        let (Id::Broker(node) | Id::Controller(node)) = id else { return None };
        self.sim.machine_of(NodeId::new(*node))
    }

    fn producer_spec(&self, name: &Name) -> Result<&ProducerSpec, RequestError> {
        self.require(Id::Producer(name.clone()))?;
        Ok(self.processes.producer(name).expect("a producer runs until it is removed").1.spec())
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
            "The number of clients, with those that are stopping,",
            self.processes.ids().count(),
            0..=PROCESSES_MAX,
        )?;
        self.require(Id::Topic(topic.clone()))
    }

    fn require_new(&self, id: &Id) -> Result<(), RequestError> {
        let mut running = self.processes.ids().filter_map(|process| self.processes.id_of(process));
        if self.recording.state().has(id) || running.any(|it| id.contains(&it)) {
            return Err(Code::Rejected.error(format!("The name {} is taken.", id.label())));
        }
        Ok(())
    }
}

fn parse<T: DeserializeOwned>(key: &str, json: &str) -> Result<T, RequestError> {
    serde_json::from_str(json).map_err(|_| Code::Rejected.error(format!("{key} cannot be {json}.")))
}
