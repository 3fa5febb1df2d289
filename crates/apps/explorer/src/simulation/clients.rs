//! Starts, reconfigures, restarts and removes producers and consumers.

use ottla_client_core::{Consumer, ConsumerConfig, GroupProtocol, Producer, ProducerConfig, ShareConsumer};
use ottla_engine::metadata::ResourceType;
use ottla_protocol::group::coordinator_partition;

use super::actions::addresses;
use super::consumer::ConsumerApp;
use super::member::{AfterStop, Member};
use super::producer::ProducerApp;
use super::settings::{OFFSETS_PARTITIONS, TRANSACTION_PARTITIONS, displayed_config, share_config};
use super::share_consumer::ShareConsumerApp;
use super::workload::Workload;
use super::{Simulation, admin};
use crate::contract::{Detail, Fault, GroupSpec, Id, Name, ProducerSpec, Rec};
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
        let id = Id::Producer(name.clone());
        let mut unacknowledged = Vec::new();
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
        let name = spec.id.clone();
        let id = Id::Group(spec.id.clone());
        let target_count = spec.members as usize;
        let shown = if spec.is_share { Default::default() } else { displayed_config(config.entries()) };
        let displayed = GroupSpec { config: shown, ..spec.clone() };
        let before = self.recording.state().group(&name);
        let is_new_share_group = spec.is_share && before.is_none();
        let keeps_clients = before.filter(|it| !it.is_share).is_none_or(|group| {
            (&group.config, group.commit, group.is_static)
                == (&displayed.config, Some(displayed.commit), displayed.is_static)
                && (group.is_transactional, group.schema) == (displayed.is_transactional, displayed.schema)
        });
        let session_us = match config.group_protocol {
            _ if spec.is_share => self.cluster.micros("group.share.session.timeout.ms"),
            GroupProtocol::Classic => u64::from(config.session_timeout_ms) * 1000,
            GroupProtocol::Consumer => self.cluster.micros("group.consumer.session.timeout.ms"),
        };
        let offsets_partition = coordinator_partition(&name, OFFSETS_PARTITIONS).get();
        self.recording
            .record(id.clone(), Detail::GroupConfigured { spec: displayed.into(), offsets_partition, session_us });
        self.observer.find_coordinators(&mut self.recording);
        self.groups.insert(name.clone(), spec);
        if is_new_share_group {
            let request = admin::alter_config(ResourceType::Group, &name, "share.auto.offset.reset", "earliest".into());
            self.send_admin_request(request);
        }
        if keeps_clients {
            self.with_consumers(&id, |_, _| {});
        } else {
            self.stop_consumers(&id, AfterStop::Restart);
        }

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
        let running = self.processes.members().map(|(_, it)| it);
        let leaving = running.filter(|it| it.group == *group && it.after_stop == Some(AfterStop::Remove));
        let members = self.recording.state().group(group).into_iter().flat_map(|it| &it.members);
        members.map(|it| it.id.clone()).filter(|id| !leaving.clone().any(|it| it.name == *id)).collect()
    }

    pub(super) fn start_consumer(&mut self, group: &Name, member: &Name) {
        let Some(spec) = self.groups.get(group).cloned() else { return };
        let member = Member { group: group.clone(), name: member.clone(), after_stop: None };
        self.recording
            .record(member.id(), Detail::ConsumerStarted { group: group.clone(), member: member.name.clone() });

        let process = self.processes.next_id();
        if spec.is_share {
            let consumer = self.new_share_consumer(&spec, member);
            self.processes.share_consumers.insert(process, consumer);
        } else {
            let consumer = self.new_consumer(&spec, member);
            self.processes.consumers.insert(process, consumer);
        }

        self.update_network();
        self.run(process);
    }

    fn new_share_consumer(&mut self, spec: &GroupSpec, member: Member) -> ShareConsumerApp {
        let mut config = share_config(&spec.id);
        config.client.bootstrap_servers = addresses(&self.sim);
        config.client.client_id = member.name.to_string();

        let mut client = ShareConsumer::new(config, self.random.next()).expect("the explorer's share config is valid");
        client.subscribe(self.clock(), [&spec.topic]);
        self.observer.joined_share_group(&spec.id, &member.name, client.member_id());
        ShareConsumerApp::new(client, member)
    }

    fn new_consumer(&mut self, spec: &GroupSpec, member: Member) -> ConsumerApp {
        let mut config = spec.client_config().expect(VALIDATED);
        config.client.bootstrap_servers = addresses(&self.sim);
        config.client.client_id = member.name.to_string();
        config.group_instance_id = spec.is_static.then(|| member.name.to_string());

        let client = Consumer::new(config, self.random.next()).expect(VALIDATED);
        let producer = spec.producer_config(&member.name).map(|mut config| {
            config.client.bootstrap_servers = addresses(&self.sim);
            Producer::new(config, self.random.next()).expect("the explorer's producer config is valid")
        });

        let owner = member.id();
        if let Some(config) = producer.as_ref().map(Producer::config)
            && let Some(id) = config.transactional_id.as_deref()
        {
            let state_partition = coordinator_partition(id, TRANSACTION_PARTITIONS).get();
            let id = id.into();
            let timeout_us = u64::from(config.transaction_timeout_ms) * 1000;
            self.recording.record(owner.clone(), Detail::TxnConfigured { id, owner, state_partition, timeout_us });
            self.observer.find_coordinators(&mut self.recording);
        }

        ConsumerApp::new(client, producer, spec, member, self.clock())
    }

    /// `skipped` has the records that the consumer has committed but not processed.
    pub(super) fn on_consumer_exit(&mut self, consumer: &Member, mut skipped: Vec<Rec>) {
        let id = consumer.id();
        let (group, member) = consumer.names();

        // After a seek, the consumer may hold records that were already processed. Those do not count as skipped.
        skipped.retain(|rec| !self.sinks.get(&group).is_some_and(|sink| sink.contains(self.recording.origin_of(*rec))));
        self.recording.record_about(
            id.clone(),
            &skipped,
            Detail::ConsumerStopped { group, member, skipped: skipped.len() },
        );

        match consumer.after_stop {
            Some(AfterStop::Remove) => self.remove(id),
            Some(AfterStop::Restart) => self.restart_consumer(&consumer.group, &consumer.name),
            Some(AfterStop::RestartLater) => {
                let at = self.now() + RESTART_DELAY_US;
                self.failed_consumers.insert(consumer.names(), at);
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
        let id = Id::Consumer(group.clone(), member.clone());
        let state = self.recording.state();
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

        self.stop_consumers(&id, AfterStop::Remove);
    }
}
