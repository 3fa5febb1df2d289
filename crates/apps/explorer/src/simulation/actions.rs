//! Executes commands. A command that passes validation returns no error. If the command sends an admin request, the
//! cluster may still reject that request later.

use ottla_client_core::{Address, ConsumerConfig, ProducerConfig};
use ottla_collections::OrdSet;
use ottla_protocol::messages::RequestBody;
use ottla_sim::simulation::ManualSimulation;

use super::context::DAY_MS;
use super::processes::ADMIN_PROCESS;
use super::producer::SendOptions;
use super::registry::Call;
use super::writer::Provenance;
use super::{Simulation, admin};
use crate::contract::{
    ActiveFault, Author, Command, Compatibility, Detail, GroupSpec, Id, MessageFilter, Name, Part, ProducerSpec,
    RequestError, SeekTo, TopicSpec,
};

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
    /// Moves all replicas off a broker, and then removes it.
    Drain(i32),
    /// Corrupts the batch at an offset of a partition's log on a broker.
    Corrupt(Part, i32, i64),
    Fault(Id, ActiveFault),
    Heal(OrdSet<Id>),
    Drop(MessageFilter),
    Poll(Id, usize),
    Process(Id, usize),
    Commit(Id),
    Abort(Id),
    /// Terminates the open transaction of a transactional id, through its coordinator.
    Terminate(Name, i32),
    Compatibility(Compatibility),
    Seek(Id, Option<i32>, SeekTo),
    Skip(u32),
    Latency(u64),
}

impl Simulation {
    pub(super) fn execute(&mut self, command: &Command, by: Author) -> Result<(), RequestError> {
        let action = self.validate(command, by)?;
        if by == Author::You {
            self.scenario.make_move(command, self.recording.state())?;
        }

        let has_own_event =
            matches!(&action, Action::Heal(faulty) if !faulty.is_empty()) || matches!(action, Action::Fault(..));
        if !has_own_event {
            let target = command.target().and_then(|it| self.recording.state().resolve(it).ok());
            self.record_root(target.unwrap_or(Id::Cluster), Detail::CommandGiven { cmd: command.clone().into(), by });
        }

        match action {
            Action::Send(name, options, count) => {
                let provenance = if by == Author::You { Provenance::Manual } else { Provenance::Generated };
                let options = SendOptions { provenance, ..options };
                self.with_producer(&name, |producer, cx| (0..count).for_each(|_| _ = producer.send(&options, cx)));
            }
            Action::AdminRequest(request) => self.send_admin_request(*request),
            Action::AddBroker => self.add_broker(),
            Action::AddTopic(spec) => {
                self.send_admin_request(admin::create_topic(&spec, self.recording.state()));
                self.topics.insert(spec.id);
            }
            Action::Producer(config, spec) => self.configure_producer(&config, spec),
            Action::Group(config, spec) => self.configure_group(&config, spec),
            Action::Remove(id) => self.remove(id),
            Action::Drain(broker) => {
                self.recording.record(Id::Broker(broker), Detail::BrokerDraining { broker });
                self.drain_brokers();
            }
            Action::Corrupt(part, broker, offset) => self.corrupt(part, broker, offset),
            Action::Fault(id, fault) => self.inject(&id, fault),
            Action::Heal(faulty) => self.heal(faulty, by),
            Action::Drop(filter) => self.drop_message(filter, by),
            Action::Poll(id, count) => self.with_consumers(&id, |it, cx| it.request_poll(count, cx.now)),
            Action::Process(id, count) => {
                self.with_consumers(&id, |consumer, cx| (0..count).for_each(|_| consumer.process(cx)))
            }
            Action::Commit(id) => self.with_consumers(&id, |it, cx| it.commit(cx)),
            Action::Abort(id) => self.with_consumers(&id, |it, cx| it.abort(cx.now)),
            Action::Terminate(id, coordinator) => {
                let now = self.clock();
                self.processes.admin.terminate_transaction(&id, coordinator, now);
                self.run(ADMIN_PROCESS);
            }
            Action::Compatibility(level) => self.call_registry(ADMIN_PROCESS, Call::Configure(level)),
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
        self.run(ADMIN_PROCESS);
    }
}

/// Returns the addresses for `bootstrap.servers`.
pub(super) fn addresses(sim: &ManualSimulation) -> Vec<Address> {
    sim.endpoints().map(|it| Address { host: it.host, port: it.port }).collect()
}
