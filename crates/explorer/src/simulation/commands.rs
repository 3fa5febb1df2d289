//! Decides whether a command can be done, and changes nothing: a command that is refused leaves no trace in the run.

use ottla_protocol::ids::NodeId;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::actions::Action;
use super::producer::Order;
use super::{Simulation, admin};
use crate::contract::{
    Addition, Code, Command, CommitMode, GroupSpec, Id, LATENCY_MAX_US, LIMITS, Name, Part, ProducerSpec, Refusal,
    Target, TopicSpec, check_text, check_topic_config, within,
};
use crate::witness::OFFSETS_TOPIC;

const NEVER_REMOVED: &str = "Partitions can be added, never removed.";
/// Brokers that were removed keep their machines.
const MACHINES_MAX: usize = 20;
/// Clients that were replaced may wait for a broker for minutes.
const PROCESSES_MAX: usize = 120;
/// Of one jump.
const DAYS_MAX: u32 = 366;

impl Simulation {
    pub(super) fn decide(&self, command: &Command) -> Result<Action, Refusal> {
        if self.is_at_limit() {
            return Err(Code::Limit.because("This run is as long as a run can be. Go back, or begin another."));
        }
        let state = self.recording.state();
        let count_of =
            |count: &u32| within("The number of records", *count, 1..=LIMITS.send_count).map(|()| *count as usize);
        Ok(match command {
            Command::Send { prod, key, value, count, partition, to } => {
                let topic = &self.producer_spec(prod)?.topic;
                key.iter().flatten().chain(value).try_for_each(|text| check_text("a key or value", text))?;
                partition.iter().try_for_each(|number| self.require(Id::Partition(Part::of(topic, *number))))?;
                to.iter().try_for_each(|broker| self.require(Id::Broker(*broker)))?;
                if to.is_some() && partition.is_none() {
                    return Err(Code::Refused.because("To send to one broker, name the partition too."));
                }
                Action::Send(
                    prod.clone(),
                    Order { key: key.clone(), value: value.clone(), partition: *partition, to: *to },
                    count_of(count)?,
                )
            }
            Command::Set { target, key, value } => self.decide_setting(&state.resolve(target)?, key, value)?,
            Command::Add(addition) => self.decide_addition(addition)?,
            Command::Remove { target } => self.decide_removal(state.resolve(target)?)?,
            Command::Fault { fault, target, from, delay_us } => {
                self.decide_fault(*fault, state.resolve(target)?, from.clone(), *delay_us)?
            }
            Command::Heal { target } => Action::Heal(self.broken(&state.resolve(target)?)),
            Command::Poll { target, count } => Action::Poll(self.by_hand(target)?, count_of(count)?),
            Command::Process { target, count } => {
                let id = self.by_hand(target)?;
                if !self.processes.readers_of(&id).iter().any(|it| self.processes.readers[it].has_records()) {
                    return Err(
                        Code::Refused.because(format!("{} has no record in its hands. Poll first.", id.label()))
                    );
                }
                Action::Process(id, count_of(count)?)
            }
            Command::Commit { target } => Action::Commit(self.by_hand(target)?),
            Command::Seek { target, partition, to } => Action::Seek(self.running_consumers(target)?.0, *partition, *to),
            Command::Skip { days } => {
                within("The number of days", *days, 1..=DAYS_MAX).map(|()| Action::Skip(*days))?
            }
            Command::Elect { target, unclean } => match state.resolve(target)? {
                id @ (Id::Cluster | Id::Topic(_) | Id::Partition(_)) => {
                    Action::Ask(admin::elect_leaders(&id, *unclean, state).into())
                }
                _ => return Err(Code::InvalidTarget.because("Only partitions have leaders.")),
            },
        })
    }

    fn decide_setting(&self, id: &Id, key: &str, value: &Value) -> Result<Action, Refusal> {
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        within("The length of a value in bytes", text.len(), 0..=1024)?;
        match id {
            Id::Cluster if key == "latency_us" => {
                let latency_us = parse(key, &text)?;
                within("The latency in µs", latency_us, 0..=LATENCY_MAX_US).map(|()| Action::Latency(latency_us))
            }
            Id::Topic(topic) if key == "partitions" => self.decide_growth(topic, parse(key, &text)?),
            Id::Topic(topic) => {
                check_topic_config(key, &text).map(|()| Action::Ask(admin::alter_config(topic, key, text).into()))
            }
            Id::Producer(name) => {
                let mut spec = self.producer_spec(name)?.clone();
                if key == "acks" && text != "all" {
                    // Idempotence needs acks=all, and follows it unless it is set.
                    spec.config.retain(|key, value| (key.as_str(), value.as_str()) != ("enable.idempotence", "true"));
                }
                match key {
                    "rate" => spec.rate = parse(key, &text)?,
                    "keys" => spec.keys = parse(key, &text)?,
                    _ => spec.config.extend([(key.to_owned(), text)]),
                }
                self.decide_producer(spec)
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
                self.decide_group(spec)
            }
            _ => Err(Code::InvalidTarget.because(format!("{} has no setting {key:.40} that can change.", id.label()))),
        }
    }

    fn decide_growth(&self, topic: &str, count: u32) -> Result<Action, Refusal> {
        let state = self.recording.state();
        let topic = state.topic(topic).filter(|it| it.partitions.len() < count as usize);
        let topic = topic.ok_or_else(|| Code::Refused.because(NEVER_REMOVED))?;
        within("The number of partitions", count, 1..=LIMITS.partitions)?;
        Ok(Action::Ask(admin::create_partitions(topic, count, state).into()))
    }

    fn decide_addition(&self, addition: &Addition) -> Result<Action, Refusal> {
        let state = self.recording.state();
        match addition {
            Addition::Broker => {
                within("The number of brokers", state.brokers.len() + 1, 1..=LIMITS.brokers as usize)?;
                within("The number of machines that a run ever has", self.world.machines() + 1, 1..=MACHINES_MAX)?;
                Ok(Action::AddBroker)
            }
            Addition::Topic { spec } => self.decide_topic(spec),
            Addition::Producer { spec } => {
                self.require_new(&Id::Producer(spec.id.clone()))?;
                within("The number of producers", state.producers.len() + 1, 0..=LIMITS.producers)?;
                self.decide_producer(spec.clone())
            }
            Addition::Group { spec } => {
                self.require_new(&Id::Group(spec.id.clone()))?;
                within("The number of groups", state.groups.len() + 1, 0..=LIMITS.groups)?;
                self.decide_group(spec.clone())
            }
            Addition::Member { group } => {
                let spec = self.group_spec(group)?;
                self.decide_group(GroupSpec { members: spec.members + 1, ..spec })
            }
        }
    }

    fn decide_topic(&self, spec: &TopicSpec) -> Result<Action, Refusal> {
        spec.check()?;
        self.require_new(&Id::Topic(spec.id.clone()))?;
        within("The number of topics", self.topics.len() + 1, 0..=LIMITS.topics)?;
        let brokers = self.recording.state().brokers.len();
        if spec.rf as usize > brokers {
            return Err(
                Code::Refused.because(format!("{0} replicas need {0} brokers. This cluster has {brokers}.", spec.rf))
            );
        }
        Ok(Action::AddTopic(spec.clone()))
    }

    fn decide_producer(&self, spec: ProducerSpec) -> Result<Action, Refusal> {
        spec.check()?;
        if self.groups.contains_key(&spec.topic) && !self.topics.contains(&spec.topic) {
            return Err(Code::Refused
                .because("Producers never talk to consumers. They write to a topic, and consumers read it."));
        }
        self.require_room_on(&spec.topic)?;
        Ok(Action::Producer(spec.client_config()?.into(), spec))
    }

    fn decide_group(&self, spec: GroupSpec) -> Result<Action, Refusal> {
        spec.check()?;
        self.require_room_on(&spec.topic)?;
        Ok(Action::Group(spec.client_config()?.into(), spec))
    }

    fn decide_removal(&self, id: Id) -> Result<Action, Refusal> {
        match id {
            Id::Partition(_) => Err(Code::Refused.because(NEVER_REMOVED)),
            Id::Broker(broker) => match self.topic_on(broker) {
                Some(topic) => Err(Code::Refused
                    .because(format!("Broker {broker} holds replicas of {topic}. They would have to move first."))),
                None => Ok(Action::Remove(id)),
            },
            Id::Producer(_) | Id::Group(_) | Id::Consumer(..) => Ok(Action::Remove(id)),
            _ => Err(Code::InvalidTarget.because("Only producers, groups, consumers and brokers can be removed.")),
        }
    }

    /// Any topic that has a replica on a broker. The brokers of the spec share `__consumer_offsets`.
    fn topic_on(&self, broker: i32) -> Option<Name> {
        let held = self.recording.state().partitions().find(|(_, it)| it.replica(broker).is_some());
        held.map(|(part, _)| part.topic)
            .or_else(|| (broker.unsigned_abs() <= self.cluster.brokers).then(|| OFFSETS_TOPIC.into()))
    }

    /// A consumer that works on command.
    fn by_hand(&self, target: &Target) -> Result<Id, Refusal> {
        match self.running_consumers(target)? {
            (id, CommitMode::Manual) => Ok(id),
            (id, _) => Err(Code::Refused.because(format!("{} polls and commits by itself.", id.label()))),
        }
    }

    fn running_consumers(&self, target: &Target) -> Result<(Id, CommitMode), Refusal> {
        let id = self.recording.state().resolve(target)?;
        let (Id::Group(group) | Id::Consumer(group, _)) = &id else {
            return Err(Code::InvalidTarget.because("Only consumers poll, seek and commit."));
        };
        let mode = self.group_spec(group)?.commit;
        self.require_running(&id).map(|()| (id, mode))
    }

    pub(super) fn require_running(&self, id: &Id) -> Result<(), Refusal> {
        if self.is_running(id) {
            Ok(())
        } else {
            Err(Code::Refused.because(format!("{} is down. Start it first.", id.label())))
        }
    }

    pub(super) fn is_running(&self, id: &Id) -> bool {
        self.machine(id).map_or_else(|| !self.processes.readers_of(id).is_empty(), |at| self.world.node(at).is_some())
    }

    pub(super) fn machine(&self, id: &Id) -> Option<usize> {
        let (Id::Broker(node) | Id::Controller(node)) = id else { return None };
        self.world.machine_of(NodeId::new(*node))
    }

    fn producer_spec(&self, name: &Name) -> Result<&ProducerSpec, Refusal> {
        self.require(Id::Producer(name.clone()))?;
        Ok(self.processes.writer(name).expect("a producer runs until it is removed").1.spec())
    }

    /// With as many members as the group has now.
    fn group_spec(&self, name: &Name) -> Result<GroupSpec, Refusal> {
        self.require(Id::Group(name.clone()))?;
        let members = self.staying_members(name).len().try_into().unwrap_or(u32::MAX);
        Ok(GroupSpec { members, ..self.groups[name].clone() })
    }

    fn require(&self, id: Id) -> Result<(), Refusal> {
        self.recording.state().resolve(&Target::Id(id)).map(drop)
    }

    /// A client can start on this topic.
    fn require_room_on(&self, topic: &Name) -> Result<(), Refusal> {
        within(
            "The number of clients, with those that are stopping,",
            self.processes.numbers().count(),
            0..=PROCESSES_MAX,
        )?;
        self.require(Id::Topic(topic.clone()))
    }

    fn require_new(&self, id: &Id) -> Result<(), Refusal> {
        let mut running = self.processes.numbers().filter_map(|process| self.processes.id_of(process));
        if self.recording.state().has(id) || running.any(|it| id.contains(&it)) {
            return Err(Code::Refused.because(format!("The name {} is taken.", id.label())));
        }
        Ok(())
    }
}

fn parse<T: DeserializeOwned>(key: &str, json: &str) -> Result<T, Refusal> {
    serde_json::from_str(json).map_err(|_| Code::Refused.because(format!("{key} cannot be {json}.")))
}
