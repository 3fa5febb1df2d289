//! Runs the two clusters and the tasks on one clock, and injects the faults.

use std::cell::RefCell;
use std::fmt;
use std::pin::Pin;
use std::rc::Rc;

use futures_util::FutureExt as _;
use futures_util::future::LocalBoxFuture;
use ottla_collections::OrdMap;
use ottla_engine::config::Properties;
use ottla_protocol::ids::{LogId, PartitionId, TopicId};
use ottla_protocol::messages::ResponseBody;

use super::super::bucket::SimBucket;
use super::super::executor::poll_until_idle;
use super::super::queue::Queue;
use super::super::transport::{Call, Exchange, Reply};
use super::super::{Anomaly, Plan, ScheduledEvent, Simulation};
use super::checks::Written;
use super::world::{DESTINATION, SOURCE, World};
use super::{Checked, SECOND_US};
use crate::random::Random;

/// The mean time between two faults of nodes, in µs.
const FAULT_INTERVAL_US: u64 = 2 * SECOND_US;
/// How far the clock of one node in three may be ahead, in ms.
pub(super) const WRONG_CLOCK_MS: i64 = 1_800_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct TaskId(u64);

enum Scheduled {
    Request(Call),
    Reply(Reply, Option<Box<ResponseBody>>),
    Fault,
}

pub(super) struct Testbed {
    random: Random,
    pub(super) clusters: [Simulation; 2],
    pub(super) ids: [String; 2],
    pub(super) world: Rc<World>,
    tasks: OrdMap<TaskId, LocalBoxFuture<'static, ()>>,
    queue: Queue<Scheduled>,
    exchanges: [Exchange; 2],
    next_id: u64,
    pub(super) has_faults: bool,
    /// Rewrites the source's responses, so that it looks like another product.
    pub(super) disguise: Box<dyn Fn(&mut ResponseBody)>,
    /// Whether the source looks like a Kafka before 2.8.
    pub(super) hides_topic_ids: bool,
    pub(super) is_source_lost: bool,
    pub(super) written: Written,
    /// The store of the destination's backup, if it has one.
    pub(super) bucket: Option<SimBucket>,
    keeps_events: bool,
    pub(super) events: Vec<String>,
}

impl Testbed {
    pub(super) fn new(seed: u64, keeps_events: bool) -> Self {
        let mut random = Random::stream(seed, "testbed");
        let mut queue = Queue::default();
        queue.push(FAULT_INTERVAL_US, Scheduled::Fault);

        let ids = [random.uuid(), random.uuid()].map(|id| id.to_string());
        let bucket = seed.is_multiple_of(8).then(|| SimBucket::new(seed));
        Self {
            // The source stands for Apache Kafka, which does not flush.
            clusters: [
                new_cluster(&mut random, &ids[SOURCE], false, None, keeps_events),
                new_cluster(&mut random, &ids[DESTINATION], seed.is_multiple_of(2), bucket.as_ref(), keeps_events),
            ],
            ids,
            world: Rc::new(World::new(Random::stream(seed, "tasks"))),
            tasks: OrdMap::new(),
            queue,
            exchanges: Default::default(),
            next_id: 0,
            has_faults: false,
            disguise: Box::new(|_| {}),
            hides_topic_ids: random.chance(1, 4),
            is_source_lost: false,
            written: Written::default(),
            bucket,
            keeps_events,
            events: Vec::new(),
            random,
        }
    }

    pub(super) fn now(&self) -> u64 {
        self.world.transport.waiting().now
    }

    pub(super) fn spawn<F: Future<Output = ()> + 'static>(&mut self, task: impl FnOnce(Rc<World>) -> F) -> TaskId {
        self.next_id += 1;
        self.tasks.insert(TaskId(self.next_id), task(Rc::clone(&self.world)).boxed_local());
        self.poll_tasks();
        TaskId(self.next_id)
    }

    /// Ends a task at once. The requests that it has sent still arrive.
    pub(super) fn kill(&mut self, task: TaskId) {
        self.tasks.remove(&task);
    }

    pub(super) fn is_running(&self, task: TaskId) -> bool {
        self.tasks.contains_key(&task)
    }

    /// Runs a command while everything else continues. Returns `None` if it is killed after `max_us`.
    pub(super) fn execute<T: 'static>(
        &mut self,
        max_us: u64,
        command: impl AsyncFnOnce(&World) -> T + 'static,
    ) -> Checked<Option<T>> {
        let result = Rc::new(RefCell::new(None));
        let slot = Rc::clone(&result);
        let task = self.spawn(async move |world| _ = slot.replace(Some(command(&world).await)));

        let deadline = self.now() + max_us;
        while self.is_running(task) && self.now() < deadline {
            self.step(deadline)?;
        }

        self.kill(task);
        Ok(result.take())
    }

    pub(super) fn run_for(&mut self, us: u64) -> Checked {
        let until = self.now() + us;
        while self.now() < until {
            self.step(until)?;
        }
        Ok(())
    }

    /// Ends the faults, and waits until every node serves.
    pub(super) fn calm(&mut self) -> Checked {
        self.has_faults = false;
        for cluster in &mut self.clusters {
            cluster.network_faults.heal();
            (0..cluster.machines.len()).for_each(|machine| cluster.resume(machine));
        }

        for _ in 0..600 {
            self.run_for(SECOND_US / 10)?;
            let mut running = self.clusters.iter().skip(usize::from(self.is_source_lost));
            if running.all(|cluster| cluster.machines.iter().all(|machine| machine.is_serving())) {
                return Ok(());
            }
        }
        Err(self.anomaly("no-recovery", "a node does not start"))
    }

    /// Returns the log of a partition, as the controller has it now.
    pub(super) fn find_log(&self, cluster: usize, topic: &str, index: i32) -> Option<LogId> {
        let mut logs = self.clusters[cluster].metadata.partitions();
        logs.find(|(log, name, _)| *name == topic && log.partition == PartitionId::new(index)).map(|(log, ..)| log)
    }

    pub(super) fn log(&mut self, step: fmt::Arguments<'_>) {
        if self.keeps_events {
            self.events.push(serde_json::json!({ "t_us": self.now(), "step": step.to_string() }).to_string());
        }
    }

    pub(super) fn anomaly(&self, name: &'static str, detail: impl fmt::Display) -> Anomaly {
        Anomaly { name, detail: format!("at {} us: {detail}", self.now()) }
    }

    /// Advances to the next event, but not beyond `until`.
    fn step(&mut self, until: u64) -> Checked {
        let running = usize::from(self.is_source_lost)..self.clusters.len();
        let times = self.clusters[running.clone()].iter().filter_map(|cluster| cluster.queue.next_time());
        let now = times.chain(self.queue.next_time()).fold(until, u64::min).max(self.now());
        self.world.transport.waiting().now = now;

        if let Some(bucket) = &self.bucket {
            let mut store = bucket.store();
            while let Some(write) = store.pop_due(now) {
                store.apply(write);
            }
        }

        for at in running.clone() {
            self.clusters[at].now = now;
        }
        if self.queue.next_time().is_some_and(|time| time <= now) {
            let (_, scheduled) = self.queue.pop().expect("the queue has an event");
            self.handle(scheduled);
        }

        for at in running {
            if self.clusters[at].queue.next_time().is_some_and(|time| time <= now) {
                self.clusters[at].step();
            }
            self.collect(at)?;
        }
        Ok(())
    }

    fn handle(&mut self, scheduled: Scheduled) {
        match scheduled {
            Scheduled::Request(call) => self.deliver(call),
            Scheduled::Reply(reply, _) if reply.is_abandoned() => {}
            Scheduled::Reply(reply, response) => {
                reply.complete(response.map(|body| *body));
                self.poll_tasks();
            }
            Scheduled::Fault => {
                let now = self.now();
                if self.has_faults {
                    self.clusters[self.random.index(2)].queue.push(now, ScheduledEvent::Fault);
                }
                self.queue.push(now + self.random.below(2 * FAULT_INTERVAL_US), Scheduled::Fault);
            }
        }
    }

    fn poll_tasks(&mut self) {
        self.tasks.retain(|_, task| poll_until_idle(Pin::new(task)).is_pending());

        let now = self.now();
        let timers = std::mem::take(&mut self.world.transport.waiting().timers);
        for (time, reply) in timers {
            self.queue.push(time, Scheduled::Reply(reply, None));
        }
        for note in self.world.notes.take() {
            self.log(format_args!("mirror: {note}"));
        }

        let calls = std::mem::take(&mut self.world.transport.waiting().calls);
        for call in calls {
            // The sender sees a broken connection, and the request arrives long after its successors.
            if self.has_faults && self.random.chance(1, 150) {
                self.break_connection(call.reply.clone());
                let late = Call { reply: Reply::default(), ..call };
                self.queue.push(now + self.random.below(8 * SECOND_US), Scheduled::Request(late));
            } else {
                self.queue.push(now + self.random.between(50, 3_000), Scheduled::Request(call));
            }
        }
    }

    fn deliver(&mut self, call: Call) {
        if call.cluster == SOURCE && self.is_source_lost {
            return self.break_connection(call.reply);
        }

        let at = call.cluster;
        if let Err(reply) = self.exchanges[at].deliver(&mut self.clusters[at], call) {
            self.break_connection(reply);
        }
    }

    fn break_connection(&mut self, reply: Reply) {
        let time = self.now() + self.random.between(1_000, 50_000);
        self.queue.push(time, Scheduled::Reply(reply, None));
    }

    /// Takes the output of a cluster.
    fn collect(&mut self, at: usize) -> Checked {
        for (reply, response) in self.exchanges[at].collect(&mut self.clusters[at]) {
            let is_lost = self.has_faults && self.random.chance(1, 150);
            let (Some(mut response), false) = (response, is_lost) else {
                self.break_connection(reply);
                continue;
            };

            if at == SOURCE {
                (self.disguise)(&mut response);
            }
            if let (ResponseBody::Metadata(metadata), true) = (&mut response, at == SOURCE && self.hides_topic_ids) {
                metadata.topics.iter_mut().for_each(|topic| topic.topic_id = TopicId::ZERO);
            }
            let time = self.now() + self.random.between(50, 3_000);
            self.queue.push(time, Scheduled::Reply(reply, Some(Box::new(response))));
        }

        let cluster = &mut self.clusters[at];
        for (log, batch) in cluster.machines.iter_mut().flat_map(|machine| machine.take_committed_batches()) {
            if at == SOURCE {
                self.written.add(cluster.metadata.topic_of(log), log, &batch);
            }
        }
        for event in cluster.events.drain(..) {
            self.events.push(event.replacen('{', &format!("{{\"cluster\":{at},"), 1));
        }

        let Some(Anomaly { name, detail }) = cluster.anomalies.pop() else { return Ok(()) };
        Err(self.anomaly(name, format_args!("cluster {at}: {detail}")))
    }
}

fn new_cluster(
    random: &mut Random,
    id: &str,
    flushes_before_ack: bool,
    bucket: Option<&SimBucket>,
    keeps_events: bool,
) -> Simulation {
    let machines = *random.pick(&[1, 3]);
    let mut properties = Properties::new();
    let mut set = |name: &str, value: &dyn ToString| properties.insert(name.to_owned(), value.to_string());
    set("ottla.cluster.id", &id);
    set("auto.create.topics.enable", &false);
    set("default.replication.factor", &machines);

    for internal in ["offsets.topic", "transaction.state.log"] {
        set(&format!("{internal}.num.partitions"), &1);
        set(&format!("{internal}.replication.factor"), &machines);
    }
    set("transaction.state.log.min.isr", &1);
    set("transaction.abort.timed.out.transaction.cleanup.interval.ms", &1_000);

    set("log.cleaner.backoff.ms", &500);
    set("log.retention.check.interval.ms", &1_000);
    set("broker.heartbeat.interval.ms", &500);
    set("broker.session.timeout.ms", &1_500);
    set("replica.lag.time.max.ms", &1_500);

    if bucket.is_some() {
        set("ottla.remote.storage.url", &"s3://bucket");
        set("ottla.backup.interval.ms", &3_000);
        set("rlmm.config.remote.log.metadata.topic.num.partitions", &1);
        set("rlmm.config.remote.log.metadata.topic.replication.factor", &machines);
        set("rlmm.config.remote.log.metadata.topic.min.isr", &1);
    }

    let plan = Plan { flushes_before_ack, keeps_events, ..Plan::in_disaster(machines, machines) };
    let mut cluster = Simulation::new(random.next(), plan);
    for mut machine in std::mem::take(&mut cluster.machines) {
        if let Some(bucket) = bucket {
            machine.remote.bucket = Some(bucket.clone());
        }
        cluster.machines.push(machine.with_properties(properties.clone()));
    }

    if machines > 1 && random.chance(1, 2) {
        let at = *random.pick(&[0, 1, 2]);
        cluster.machines[at].set_clock_error(0, WRONG_CLOCK_MS);
    }
    cluster
}
