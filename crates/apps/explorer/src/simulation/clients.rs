//! Starts, reconfigures, restarts and removes producers and consumers.

use ottla_client_core::{Consumer, ConsumerConfig, GroupProtocol, Producer, ProducerConfig};
use ottla_protocol::group::coordinator_partition;

use super::Simulation;
use super::actions::addresses;
use super::app::ClientApp as _;
use super::consumer::{AfterStop, ConsumerApp};
use super::producer::ProducerApp;
use super::settings::{OFFSETS_PARTITIONS, TRANSACTION_PARTITIONS, displayed_config};
use super::workload::Workload;
use crate::contract::{Detail, Fault, GroupSpec, Id, Name, ProducerSpec};
use crate::observer::finish_rebalance;

const VALIDATED: &str = "the config was checked when the command was validated";
/// How long a supervisor waits before it restarts a consumer that has exited with an error.
const RESTART_DELAY_US: u64 = 2_000_000;

impl Simulation {
    pub(super) fn configure_producer(&mut self, config: &ProducerConfig, spec: ProducerSpec) {
        let name = spec.id.clone();
        let displayed = ProducerSpec { config: displayed_config(config.entries()), ..spec.clone() };
        let keeps_client = self.recording.state().producer(&name).is_some_and(|it| it.config == displayed.config);
        self.recording.record(Id::Producer(name.clone()), Detail::ProducerConfigured { spec: displayed.into() });
        if let Some(workload) = self.crashed_producers.get_mut(&name) {
            return workload.update_spec(spec);
        }
        self.with_producer(&name, |producer, _| producer.workload.update_spec(spec.clone()));
        if keeps_client {
            return;
        }
        let seed = self.random.next();
        let workload =
            self.processes.producer(&name).map_or_else(|| Workload::new(spec, seed), |(_, it)| it.workload.clone());
        self.with_producer(&name, |producer, _| producer.close());
        self.start_producer(workload, seed);
    }

    fn start_producer(&mut self, workload: Workload, seed: u64) {
        let mut config = workload.spec.client_config().expect(VALIDATED);
        config.client.bootstrap_servers = addresses(&self.sim);
        let producer = ProducerApp::new(Producer::new(config, seed).expect(VALIDATED), workload, self.clock());
        let process = self.processes.next_id();
        self.processes.producers.insert(process, producer);
        self.run(process);
    }

    /// Ends all processes of a producer. The records in their buffers are lost.
    pub(super) fn crash_producer(&mut self, name: &Name) {
        let (id, mut unacknowledged) = (Id::Producer(name.clone()), Vec::new());
        while let Some((process, producer)) = self.processes.producer(name) {
            unacknowledged.extend(producer.unacknowledged());
            self.crashed_producers.entry(name.clone()).or_insert_with(|| producer.workload.clone());
            self.terminate(process);
        }
        self.recording.record_about(id, &unacknowledged, Detail::ProducerStopped { prod: name.clone() });
    }

    pub(super) fn restart_producer(&mut self, name: &Name) {
        let Some(mut workload) = self.crashed_producers.remove(name) else { return };
        if workload.spec.source.is_some() {
            workload.rewind();
            let detail = Detail::SourceRead { prod: name.clone(), rows: workload.sent() };
            self.recording.record(Id::Producer(name.clone()), detail);
        }
        let seed = self.random.next();
        self.start_producer(workload, seed);
    }

    pub(super) fn configure_group(&mut self, config: &ConsumerConfig, spec: GroupSpec) {
        let (name, id, target_count) = (spec.id.clone(), Id::Group(spec.id.clone()), spec.members as usize);
        let displayed = GroupSpec { config: displayed_config(config.entries()), ..spec.clone() };
        let before = self.recording.state().group(&name);
        let keeps_clients = before.is_none_or(|it| {
            (&it.config, it.commit, it.is_static) == (&displayed.config, Some(displayed.commit), displayed.is_static)
                && (it.is_transactional, it.schema) == (displayed.is_transactional, displayed.schema)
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
        let client = Consumer::new(config, self.random.next()).expect(VALIDATED);
        let producer = spec.producer_config(member).map(|mut config| {
            config.client.bootstrap_servers = addresses(&self.sim);
            Producer::new(config, self.random.next()).expect("the explorer's producer config is valid")
        });
        let owner = Id::Consumer(group.clone(), member.clone());
        self.recording.record(owner.clone(), Detail::ConsumerStarted { group: group.clone(), member: member.clone() });
        if let Some(config) = producer.as_ref().map(Producer::config)
            && let Some(id) = config.transactional_id.as_deref()
        {
            let state_partition = coordinator_partition(id, TRANSACTION_PARTITIONS).get();
            let (id, timeout_us) = (id.into(), u64::from(config.transaction_timeout_ms) * 1000);
            self.recording.record(owner.clone(), Detail::TxnConfigured { id, owner, state_partition, timeout_us });
            self.observer.find_coordinators(&mut self.recording);
        }
        let consumer = ConsumerApp::new(client, producer, spec, member.clone(), self.clock());
        let process = self.processes.next_id();
        self.processes.consumers.insert(process, consumer);
        self.update_network();
        self.run(process);
    }

    pub(super) fn on_consumer_exit(&mut self, consumer: &ConsumerApp) {
        let (id, group, member) = (consumer.id(), consumer.group.clone(), consumer.member.clone());
        let mut skipped = consumer.committed_unprocessed(self.recording.state());
        // After a seek, the consumer may hold records that were already processed. Those do not count as skipped.
        skipped.retain(|rec| !self.sinks.get(&group).is_some_and(|sink| sink.contains(self.recording.origin_of(*rec))));
        self.recording.record_about(
            id.clone(),
            &skipped,
            Detail::ConsumerStopped { group, member, skipped: skipped.len() },
        );
        match consumer.after_stop {
            Some(AfterStop::Remove) => self.remove(id),
            Some(AfterStop::Restart) => self.restart_consumer(&consumer.group, &consumer.member),
            Some(AfterStop::RestartLater) => {
                let at = self.now() + RESTART_DELAY_US;
                self.failed_consumers.insert((consumer.group.clone(), consumer.member.clone()), at);
            }
            None => {}
        }
        finish_rebalance(&consumer.group, &mut self.recording);
    }

    pub(super) fn restart_failed_consumers(&mut self) {
        let now = self.now();
        let (due, later) = std::mem::take(&mut self.failed_consumers).into_iter().partition(|(_, at)| *at <= now);
        self.failed_consumers = later;
        for (group, member) in due.into_keys() {
            self.restart_consumer(&group, &member);
        }
    }

    /// Restarts a consumer. Does nothing if the consumer was removed, is already running again, or is down due to a
    /// fault.
    fn restart_consumer(&mut self, group: &Name, member: &Name) {
        let (id, state) = (Id::Consumer(group.clone(), member.clone()), self.recording.state());
        let stays_down = state.faults().any(|(of, it)| of == id && matches!(it.fault, Fault::Crash | Fault::Stop));
        if state.has(&id) && !stays_down && !self.is_running(&id) {
            self.start_consumer(group, member);
        }
    }

    /// Removes an entity. A consumer stays visible until it has left its group; other entities disappear at once and
    /// finish their work in the background.
    pub(super) fn remove(&mut self, id: Id) {
        if !matches!(id, Id::Consumer(..)) || !self.is_running(&id) {
            self.recording.record(id.clone(), Detail::Removed { target: id.clone() });
        }
        match &id {
            Id::Producer(name) => {
                self.crashed_producers.remove(name);
                self.with_producer(name, |producer, _| producer.close());
            }
            Id::Group(name) => self.groups.retain(|group, _| group != name),
            _ => self.machine(&id).into_iter().for_each(|machine| {
                self.restarts.remove(&machine);
                self.sim.stop(machine);
            }),
        }
        self.with_consumers(&id, |consumer, _| consumer.stop(AfterStop::Remove));
    }
}
