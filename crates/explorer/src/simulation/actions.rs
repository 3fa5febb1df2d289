//! Executes commands. A command that passes validation returns no error. If the command sends an admin request, the
//! cluster may still reject that request later.

use std::collections::BTreeSet;

use ottla_client_core::{Address, Consumer, ConsumerConfig, GroupProtocol, Input, Producer, ProducerConfig};
use ottla_protocol::group::coordinator_partition;
use ottla_protocol::messages::RequestBody;
use ottla_sim::simulation::ManualSimulation;

use super::app::{ClientApp as _, DAY_MS};
use super::consumer::{AfterStop, ConsumerApp};
use super::processes::ADMIN_PROCESS;
use super::producer::{ProducerApp, SendOptions, Workload};
use super::settings::{OFFSETS_PARTITIONS, displayed_config};
use super::{Simulation, admin};
use crate::contract::{
    ActiveFault, Author, Command, Detail, Fault, GroupSpec, Id, Name, ProducerSpec, RequestError, SeekTo, TopicSpec,
};
use crate::observer::finish_rebalance;

const VALIDATED: &str = "the config was checked when the command was validated";

/// A validated command.
pub(super) enum Action {
    Send(Name, SendOptions, usize),
    /// Sends a request through the admin client.
    AdminRequest(Box<RequestBody>),
    AddBroker,
    AddTopic(TopicSpec),
    /// Creates or reconfigures a producer.
    Producer(Box<ProducerConfig>, ProducerSpec),
    /// Creates or reconfigures a group.
    Group(Box<ConsumerConfig>, GroupSpec),
    Remove(Id),
    Fault(Id, ActiveFault),
    Heal(BTreeSet<Id>),
    Poll(Id, usize),
    Process(Id, usize),
    Commit(Id),
    Seek(Id, Option<i32>, SeekTo),
    Skip(u32),
    Latency(u64),
}

impl Simulation {
    pub(super) fn execute(&mut self, command: &Command, by: Author) -> Result<(), RequestError> {
        let action = self.validate(command)?;
        let has_own_event =
            matches!(&action, Action::Heal(faulty) if !faulty.is_empty()) || matches!(action, Action::Fault(..));
        if !has_own_event {
            let target = command.target().and_then(|it| self.recording.state().resolve(it).ok());
            self.record_root(target.unwrap_or(Id::Cluster), Detail::CommandGiven { cmd: command.clone().into(), by });
        }
        match action {
            Action::Send(name, options, count) => {
                self.with_producer(&name, |it, cx| (0..count).for_each(|_| it.send(&options, cx)))
            }
            Action::AdminRequest(request) => self.send_admin_request(*request),
            Action::AddBroker => self.add_broker(),
            Action::AddTopic(spec) => {
                self.send_admin_request(admin::create_topic(&spec, self.recording.state()));
                self.topics.insert(spec.id);
            }
            Action::Producer(config, spec) => self.configure_producer(*config, spec),
            Action::Group(config, spec) => self.configure_group(&config, spec),
            Action::Remove(id) => self.remove(id),
            Action::Fault(id, fault) => self.inject(&id, fault, by),
            Action::Heal(faulty) => self.heal(faulty, by),
            Action::Poll(id, count) => self.with_consumers(&id, |it, cx| it.request_poll(count, cx.now)),
            Action::Process(id, count) => self.with_consumers(&id, |it, cx| (0..count).for_each(|_| it.process(cx))),
            Action::Commit(id) => self.with_consumers(&id, |it, cx| it.commit(cx.now)),
            Action::Seek(id, partition, to) => self.with_consumers(&id, |it, cx| it.seek(partition, to, cx)),
            Action::Skip(days) => {
                self.recording.record(Id::Cluster, Detail::DaysSkipped { days });
                self.sim.skip_wall_ms(i64::from(days) * DAY_MS);
            }
            Action::Latency(latency_us) => {
                self.recording.record(Id::Cluster, Detail::NetworkConfigured { latency_us });
                self.sim.set_latency(latency_us);
            }
        }
        self.recording.command = None;
        self.update_network();
        self.observe();
        Ok(())
    }

    /// Records a command as the root cause of the events that it triggers.
    pub(super) fn record_root(&mut self, node: Id, detail: Detail) {
        self.recording.command = None;
        self.recording.command = Some(self.recording.record(node, detail));
    }

    pub(super) fn send_admin_request(&mut self, request: RequestBody) {
        let now = self.clock();
        self.processes.admin.send(request, self.recording.state(), now);
        self.run(ADMIN_PROCESS, Input::Tick);
    }

    fn configure_producer(&mut self, mut config: ProducerConfig, spec: ProducerSpec) {
        let name = spec.id.clone();
        let displayed = ProducerSpec { config: displayed_config(config.entries()), ..spec.clone() };
        let keeps_client = self.recording.state().producer(&name).is_some_and(|it| it.config == displayed.config);
        self.recording.record(Id::Producer(name.clone()), Detail::ProducerConfigured { spec: displayed.into() });
        self.with_producer(&name, |producer, _| producer.update_spec(spec.clone()));
        if keeps_client {
            return;
        }
        let (seed, acks) = (self.random.next(), config.acks);
        let workload =
            self.processes.producer(&name).map_or_else(|| Workload::new(spec, seed), |(_, it)| it.workload().clone());
        self.with_producer(&name, |producer, cx| producer.close(cx.now));
        config.client.bootstrap_servers = addresses(&self.sim);
        let producer = ProducerApp::new(Producer::new(config, seed).expect(VALIDATED), acks, workload, self.clock());
        let process = self.processes.next_id();
        self.processes.producers.insert(process, producer);
        self.run(process, Input::Tick);
    }

    fn configure_group(&mut self, config: &ConsumerConfig, spec: GroupSpec) {
        let (name, id, target_count) = (spec.id.clone(), Id::Group(spec.id.clone()), spec.members as usize);
        let displayed = GroupSpec { config: displayed_config(config.entries()), ..spec.clone() };
        let before = self.recording.state().group(&name);
        let keeps_clients = before.is_none_or(|it| {
            (&it.config, it.commit, it.is_static) == (&displayed.config, Some(displayed.commit), displayed.is_static)
        });
        let session_us = match config.group_protocol {
            GroupProtocol::Classic => u64::from(config.session_timeout_ms) * 1000,
            GroupProtocol::Consumer => self.cluster.micros("group.consumer.session.timeout.ms"),
        };
        let offsets_partition = coordinator_partition(&name, OFFSETS_PARTITIONS).get();
        self.recording
            .record(id.clone(), Detail::GroupConfigured { spec: displayed.into(), offsets_partition, session_us });
        self.observer.find_coordinators(&mut self.recording);
        self.groups.insert(name.clone(), spec);
        self.with_consumers(&id, |consumer, _| {
            if !keeps_clients {
                consumer.stop(AfterStop::Restart)
            }
        });

        let members = self.current_members(&name);
        for member in members.iter().skip(target_count) {
            self.remove(Id::Consumer(name.clone(), member.clone()));
        }
        let is_free = |member: &Name| !self.recording.state().has(&Id::Consumer(name.clone(), member.clone()));
        let free = (1..).map(|number| Name::from(format!("C{number}"))).filter(is_free);
        for member in free.take(target_count.saturating_sub(members.len())).collect::<Vec<_>>() {
            self.start_consumer(&name, &member);
        }
    }

    /// Returns a group's consumers, running or not, except those being removed.
    pub(super) fn current_members(&self, group: &Name) -> Vec<Name> {
        let leaving = self
            .processes
            .consumers
            .values()
            .filter(|it| it.group == *group && it.after_stop == Some(AfterStop::Remove));
        let members = self.recording.state().group(group).into_iter().flat_map(|it| &it.members);
        members.map(|it| it.id.clone()).filter(|id| !leaving.clone().any(|it| it.member == *id)).collect()
    }

    pub(super) fn start_consumer(&mut self, group: &Name, member: &Name) {
        let Some(spec) = self.groups.get(group) else { return };
        let mut config = spec.client_config().expect(VALIDATED);
        config.client.bootstrap_servers = addresses(&self.sim);
        config.client.client_id = member.to_string();
        config.group_instance_id = spec.is_static.then(|| member.to_string());
        let consumer = ConsumerApp::new(
            Consumer::new(config, self.random.next()).expect(VALIDATED),
            spec,
            member.clone(),
            self.clock(),
        );
        self.recording.record(consumer.id(), Detail::ConsumerStarted { group: group.clone(), member: member.clone() });
        let process = self.processes.next_id();
        self.processes.consumers.insert(process, consumer);
        self.update_network();
        self.run(process, Input::Tick);
    }

    pub(super) fn on_consumer_exit(&mut self, consumer: &ConsumerApp) {
        let (id, group, member) = (consumer.id(), consumer.group.clone(), consumer.member.clone());
        let mut skipped = consumer.committed_unprocessed(self.recording.state());
        // After a seek, the consumer may hold records that were already processed. Those do not count as skipped.
        skipped.retain(|rec| !self.sinks.get(&group).is_some_and(|sink| sink.contains(*rec)));
        self.recording.record_about(
            id.clone(),
            &skipped,
            Detail::ConsumerStopped { group, member, skipped: skipped.len() },
        );
        let stays_down =
            self.recording.state().faults().any(|(of, it)| of == id && matches!(it.fault, Fault::Crash | Fault::Stop));
        match consumer.after_stop {
            Some(AfterStop::Remove) => self.remove(id),
            Some(AfterStop::Restart) if !stays_down => self.start_consumer(&consumer.group, &consumer.member),
            _ => {}
        }
        finish_rebalance(&consumer.group, &mut self.recording);
    }

    /// Removes an entity. A consumer stays visible until it has left its group; other entities disappear at once and
    /// finish their work in the background.
    fn remove(&mut self, id: Id) {
        if !matches!(id, Id::Consumer(..)) || !self.is_running(&id) {
            self.recording.record(id.clone(), Detail::Removed { target: id.clone() });
        }
        match &id {
            Id::Producer(name) => self.with_producer(name, |producer, cx| producer.close(cx.now)),
            Id::Group(name) => self.groups.retain(|group, _| group != name),
            _ => self.machine(&id).into_iter().for_each(|machine| self.sim.stop(machine)),
        }
        self.with_consumers(&id, |consumer, _| consumer.stop(AfterStop::Remove));
    }
}

/// Returns the addresses for `bootstrap.servers`.
pub(super) fn addresses(sim: &ManualSimulation) -> Vec<Address> {
    sim.endpoints().map(|it| Address { host: it.host, port: it.port }).collect()
}
