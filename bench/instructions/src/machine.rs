//! One node, with the parts of a driver that it does not share with other nodes.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use ottla_engine::config::{NodeConfig, Properties};
use ottla_engine::effect::Response;
use ottla_engine::event::NoopObserver;
use ottla_engine::input::RequestId;
use ottla_engine::peer::Call;
use ottla_engine::{Effect, Effects, Input, Node, NodeSetup, Now};
use ottla_protocol::ids::{NodeId, Uuid};
use ottla_protocol::log::DiskJob;
use ottla_runtime::connection::Admission;
use ottla_runtime::disk::{LogQueues, Queued};
use ottla_runtime::validation::{PendingChecks, Tier};
use ottla_storage::{JournalConfig, LogManager, LogManagerConfig, RealDisk};

pub(crate) const BROKER_PORT: u16 = 9092;
const CONTROLLER_PORT: u16 = 9093;

/// An effect that concerns a connection.
pub(crate) enum Output {
    Response(RequestId, Response),
    Call(Box<Call>),
}

pub(crate) struct Machine {
    pub(crate) admission: Admission,
    /// The inputs of the next step.
    pub(crate) inbox: Vec<Input>,
    /// The connection of each request in flight, and the request's number in that connection's pipeline.
    pub(crate) requests: BTreeMap<RequestId, (usize, u64)>,
    pub(crate) is_ready: bool,
    node: Node,
    storage: LogManager,
    log_queues: LogQueues,
    effects: Effects,
}

impl Machine {
    /// Starts one of `count` combined nodes. `index` is also its id and its host name.
    pub(crate) fn start(index: usize, count: usize, root: &Path) -> Self {
        let log_dir = root.join(index.to_string());
        let cluster_id = Uuid::from_u128(1 << 100).to_string();
        let config =
            NodeConfig::from_properties(properties(index, count, &log_dir, &cluster_id)).expect("valid configs");

        let mut last_id = (index as u128 + 1) << 96;
        let mut new_id = || {
            last_id += 1;
            Uuid::from_u128(last_id)
        };
        let storage_config = LogManagerConfig {
            log_dirs: vec![log_dir],
            metadata_log_dir: None,
            node_id: NodeId::new(index.try_into().expect("a small index")),
            cluster_id: Some(cluster_id),
            journal: JournalConfig::default(),
            reserve_bytes: 0,
        };
        let storage = LogManager::start(Arc::new(RealDisk::default()), storage_config, &mut new_id).expect("a new log");
        let start = Input::Start(storage.scan().expect("a readable log directory").into());

        let admission = Admission::new(config.security.quota_burst_seconds, config.max_request_partition_size_limit);
        let pool = Arc::clone(storage.memory_pool());
        let node = Node::new(NodeSetup { config, incarnation_id: new_id(), seed: index as u128, pool });
        Self {
            admission,
            inbox: vec![start],
            requests: BTreeMap::new(),
            is_ready: false,
            node,
            storage,
            log_queues: LogQueues::default(),
            effects: Effects::new(),
        }
    }

    pub(crate) fn tick_if_due(&mut self, now: Now) {
        if self.node.next_deadline().is_some_and(|deadline| deadline <= now.mono) {
            self.inbox.push(Input::Tick);
        }
    }

    /// Steps the engine with the inbox, and executes the effects. Their results become the next inbox.
    pub(crate) fn step(&mut self, now: Now, outputs: &mut Vec<Output>) {
        let mut effects = std::mem::take(&mut self.effects);
        self.inbox.iter().for_each(|input| self.log_queues.on_input(input));
        self.node.step_all(now, &mut self.inbox.drain(..), &mut effects, &mut NoopObserver);
        // The production driver asks after every step.
        std::hint::black_box(self.node.next_deadline());

        for effect in effects.drain(..) {
            match effect {
                Effect::Respond(id, response) => outputs.push(Output::Response(id, response)),
                Effect::RespondLater(id, response) => outputs.push(Output::Response(id, response.run())),
                Effect::Call(call) => outputs.push(Output::Call(call)),
                Effect::Disk(job) => self.execute(job),
                Effect::Compute(job) => self.inbox.push(job.run()),
                Effect::CheckRecords(ticket, jobs) => {
                    let checked = PendingChecks::new(ticket, jobs).advance(Tier::Inline, None);
                    self.inbox.push(checked.expect("small batches are checked inline"));
                }
                Effect::Ready => self.is_ready = true,
                Effect::SecurityChanged(_) => {}
                other => panic!("no workload causes {other:?}"),
            }
        }
        self.effects = effects;
    }

    fn execute(&mut self, job: DiskJob) {
        match self.log_queues.push(job) {
            Queued::Unordered(job) => self.inbox.extend(self.storage.execute(job).map(Input::Disk)),
            Queued::Owned(queue) => {
                while let Some(jobs) = queue.take() {
                    self.inbox.extend(jobs.into_iter().filter_map(|job| self.storage.execute(job)).map(Input::Disk));
                }
            }
            Queued::Waiting => unreachable!("each queue is drained at once"),
        }
    }
}

fn properties(index: usize, count: usize, log_dir: &Path, cluster_id: &str) -> Properties {
    let voters: Vec<_> = (0..count).map(|voter| format!("{voter}@{voter}:{CONTROLLER_PORT}")).collect();
    let settings = [
        ("node.id", index.to_string()),
        ("ottla.cluster.id", cluster_id.to_owned()),
        ("log.dirs", log_dir.display().to_string()),
        ("process.roles", "broker,controller".to_owned()),
        ("listeners", format!("PLAINTEXT://{index}:{BROKER_PORT},CONTROLLER://{index}:{CONTROLLER_PORT}")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.voters", voters.join(",")),
        ("offsets.topic.num.partitions", "1".to_owned()),
        // The workloads count the path of a request, without the flushes that it may wait for.
        ("ottla.flush.before.ack", "false".to_owned()),
        // Its steps would be counted with the requests.
        ("ottla.log.scrub.bytes.per.second", "0".to_owned()),
    ];
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}
