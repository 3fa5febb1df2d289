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
use ottla_runtime::connection::Admission;
use ottla_runtime::disk::{LogQueue, LogQueues, Queued};
use ottla_runtime::validation::{PendingChecks, Tier};
use ottla_storage::{JournalConfig, LogManager, LogManagerConfig, RealDisk};
use ottla_storage_api::log::DiskJob;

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
    /// The effects of a step that are not in a log's queue.
    unqueued: Effects,
    /// The log queues that a step has given jobs to.
    owned_queues: Vec<Arc<LogQueue>>,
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
            unqueued: Effects::new(),
            owned_queues: Vec::new(),
        }
    }

    pub(crate) fn tick_if_due(&mut self, now: Now) {
        if self.node.next_deadline().is_some_and(|deadline| deadline <= now.mono) {
            self.inbox.push(Input::Tick);
        }
    }

    /// Steps the engine with the inbox, and executes the effects. Their results become the next inbox.
    pub(crate) fn step(&mut self, now: Now, outputs: &mut Vec<Output>) {
        self.step_under_lock(now);

        let mut effects = std::mem::take(&mut self.unqueued);
        for effect in effects.drain(..) {
            match effect {
                Effect::Respond(id, response) => outputs.push(Output::Response(id, response)),
                Effect::RespondWith(id, response) | Effect::RespondLater(id, response) => {
                    outputs.push(Output::Response(id, response.run()))
                }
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
        self.unqueued = effects;

        let mut queues = std::mem::take(&mut self.owned_queues);
        for queue in queues.drain(..) {
            while let Some(jobs) = queue.take() {
                jobs.into_iter().for_each(|job| self.execute(job));
            }
        }
        self.owned_queues = queues;
    }

    /// Does what the production driver does under the core lock. `bench/run instructions` finds this function in the
    /// profile by its name.
    #[inline(never)]
    fn step_under_lock(&mut self, now: Now) {
        let mut inputs = self.inbox.drain(..).inspect(|input| self.log_queues.on_input(input));
        self.node.step_all(now, &mut inputs, &mut self.effects, &mut NoopObserver);
        drop(inputs);

        for effect in self.effects.drain(..) {
            let Effect::Disk(job) = effect else {
                self.unqueued.push(effect);
                continue;
            };
            match self.log_queues.push(job) {
                Queued::Unordered(job) => self.unqueued.push(Effect::Disk(job)),
                Queued::Owned(queue) => self.owned_queues.push(queue),
                Queued::Waiting => {}
            }
        }

        std::hint::black_box(self.node.next_deadline());
    }

    fn execute(&mut self, job: DiskJob) {
        self.inbox.extend(self.storage.execute(job).map(Input::Disk));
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
        // Its steps would be counted with the requests.
        ("ottla.log.scrub.bytes.per.second", "0".to_owned()),
    ];
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}
