//! A test cluster: one controller, two brokers, topic "t", an admin client, a producer, and the consumers that a test
//! adds.

use std::collections::BTreeMap;
use std::iter::from_fn;

use ottla_client_core::{
    Address, Admin, Client, ClientConfig, ConnectionId, Consumer, ConsumerConfig, ConsumerEvent, ConsumerRecord,
    Effect, Input, Now, Producer, ProducerConfig, ProducerRecord, Target,
};
use ottla_engine::input::ConnectionId as Socket;
use ottla_engine::peer::Endpoint;
use ottla_protocol::ids::Timestamp;
use ottla_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_protocol::messages::{CreateTopicsRequest, RequestBody, ResponseBody};
use ottla_sim::simulation::{ManualSimulation, Observation};

/// Node properties as space-separated `key=value` pairs.
const NODE: &str = "offsets.topic.num.partitions=1 offsets.topic.replication.factor=2 \
     group.initial.rebalance.delay.ms=0 group.consumer.heartbeat.interval.ms=500 unclean.leader.election.enable=true \
     transaction.state.log.num.partitions=1 transaction.state.log.replication.factor=2 \
     replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
const CONSUMER: &str = "group.id=g auto.offset.reset=earliest heartbeat.interval.ms=500 auto.commit.interval.ms=600000";

/// An application that polls whenever its consumer has work, unless it is stuck.
pub(crate) struct App {
    pub(crate) consumer: Consumer,
    pub(crate) is_stuck: bool,
    pub(crate) records: Vec<ConsumerRecord>,
    pub(crate) events: Vec<ConsumerEvent>,
}

pub(crate) struct Cluster {
    /// A broker's node id is also its machine index and its rack.
    pub(crate) sim: ManualSimulation,
    pub(crate) config: ClientConfig,
    admin: Admin,
    pub(crate) producer: Producer,
    pub(crate) apps: Vec<App>,
    sockets: BTreeMap<(usize, ConnectionId), Socket>,
}

impl Cluster {
    /// Creates a cluster in which broker 1 leads all partitions.
    pub(crate) fn new(partitions: i32) -> Self {
        Self::with_producer(partitions, "")
    }

    /// Like [`Self::new`], with settings for the producer.
    pub(crate) fn with_producer(partitions: i32, settings: &str) -> Self {
        let mut sim = ManualSimulation::new(1, 1);
        for machine in 0..3 {
            sim.add_machine(
                pairs(&format!("{NODE} broker.rack={machine}"))
                    .map(|(key, value)| (key.into(), value.into()))
                    .collect(),
            );
        }
        (0..3).for_each(|machine| sim.boot(machine));
        let bootstrap_servers = sim.endpoints().map(|Endpoint { host, port }| Address { host, port }).collect();
        let config = ClientConfig { bootstrap_servers, ..Default::default() };
        let admin = Admin::new(config.clone(), 0).unwrap();
        let mut producer_config = ProducerConfig { client: config.clone(), ..Default::default() };
        pairs(settings).for_each(|(key, value)| producer_config.set(key, value).unwrap());
        let producer = Producer::new(producer_config, 0).unwrap();
        let mut it = Self { sim, config, admin, producer, apps: Vec::new(), sockets: BTreeMap::new() };
        it.run_for(3_000);
        let replicas = |partition_index| CreatableReplicaAssignment {
            partition_index,
            broker_ids: vec![1, 2],
            ..Default::default()
        };
        let assignments = (0..partitions).map(replicas).collect();
        let topic = CreatableTopic {
            name: "t".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments,
            ..Default::default()
        };
        it.send_admin_request(CreateTopicsRequest { topics: vec![topic], ..Default::default() });
        it
    }

    pub(crate) fn now(&self) -> Now {
        Now { mono_us: self.sim.now(), wall: Timestamp::new(self.sim.wall_ms()) }
    }

    pub(crate) fn send_admin_request(&mut self, request: impl Into<RequestBody>) {
        self.request(Target::Any, request);
    }

    /// Sends a request with the admin client, and returns the response.
    pub(crate) fn request(&mut self, target: Target, request: impl Into<RequestBody>) -> ResponseBody {
        self.admin.send(self.now(), 0, target, request.into());
        self.run_for(1_000);
        self.admin.poll_event().unwrap().result.unwrap()
    }

    pub(crate) fn write(&mut self, count: i32) {
        (0..count).for_each(|key| self.producer.send(self.now(), 0, ProducerRecord::new("t").key(key)));
        self.run_for(3_000);
    }

    /// Starts a consumer and runs for four seconds, so that its group can stabilize.
    pub(crate) fn join(&mut self, settings: &str) {
        let mut config = ConsumerConfig { client: self.config.clone(), ..Default::default() };
        let settings = format!("{CONSUMER} client.id=C{} {settings}", self.apps.len());
        pairs(&settings).for_each(|(key, value)| config.set(key, value).unwrap());
        self.add(Consumer::new(config, self.apps.len() as u64).unwrap());
        self.run_for(4_000);
    }

    pub(crate) fn add(&mut self, mut consumer: Consumer) {
        consumer.subscribe(self.now(), ["t"]);
        self.apps.push(App { consumer, is_stuck: false, records: Vec::new(), events: Vec::new() });
    }

    /// Applies `call` to the consumer of application `app`, then runs for two seconds.
    pub(crate) fn call<T>(&mut self, app: usize, call: impl FnOnce(&mut Consumer, Now) -> T) -> T {
        let now = self.now();
        let result = call(&mut self.apps[app].consumer, now);
        self.run_for(2_000);
        result
    }

    /// Runs for `ms` ms. A client is stepped only on input or at its deadline, so a client that fails to set a deadline
    /// stalls.
    pub(crate) fn run_for(&mut self, ms: u64) {
        let until = self.sim.now() + ms * 1000;
        while self.sim.now() < until {
            let deadline = (0..self.apps.len() + 2).filter_map(|at| self.drive(at)).fold(until, u64::min);
            assert!(deadline > self.sim.now(), "a client's deadline does not advance");
            self.sim.step(deadline);
            for observation in self.sim.take_observations() {
                if let Observation::Frame(socket, frame) = observation {
                    self.deliver(socket, |connection| Input::Frame { connection, frame });
                } else if let Observation::Closed(socket) = observation {
                    self.deliver(socket, |connection| Input::Closed { connection });
                }
            }
        }
    }

    fn deliver(&mut self, socket: Socket, input: impl FnOnce(ConnectionId) -> Input) {
        let (&(at, connection), _) = self.sockets.iter().find(|(_, it)| **it == socket).unwrap();
        let now = self.now();
        self.client(at).step(now, input(connection));
    }

    fn drive(&mut self, at: usize) -> Option<u64> {
        let now = self.now();
        if self.client(at).next_deadline().is_some_and(|deadline| deadline <= now.mono_us) {
            self.client(at).step(now, Input::Tick);
        }
        if let Some(app) = at.checked_sub(2) {
            self.apps[app].run(now);
        }
        while let Some(effect) = self.client(at).poll_effect() {
            match effect {
                Effect::Connect { connection, host, port } => {
                    self.sockets.insert((at, connection), self.sim.connect(at, &Endpoint { host, port }).unwrap());
                }
                Effect::Send { connection, frame } => {
                    self.sim.send(self.sockets[&(at, connection)], frame.to_bytes().slice(4..))
                }
                Effect::Close { connection } => self.sim.close(self.sockets[&(at, connection)]),
            }
        }
        self.client(at).next_deadline()
    }

    fn client(&mut self, at: usize) -> &mut dyn Client {
        match at {
            0 => &mut self.admin,
            1 => &mut self.producer,
            _ => &mut self.apps[at - 2].consumer,
        }
    }
}

impl App {
    fn run(&mut self, now: Now) {
        let wants = self.consumer.wants_poll();
        if !self.is_stuck && (wants.records || wants.rebalance) {
            loop {
                let records = self.consumer.poll(now, 2);
                if records.is_empty() {
                    break;
                }
                self.records.extend(records);
            }
            assert!(!self.consumer.wants_poll().rebalance, "a rebalance is still pending after the poll");
        }
        self.events.extend(from_fn(|| self.consumer.poll_event()));
    }
}

fn pairs(settings: &str) -> impl Iterator<Item = (&str, &str)> {
    settings.split_whitespace().map(|pair| pair.split_once('=').unwrap())
}
