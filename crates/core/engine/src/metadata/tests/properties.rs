//! Property tests that run random sequences of requests and crashes. They check that:
//!
//! - a topic id is never reused, and colliding topic names never coexist;
//! - producer ids are unique and broker epochs increase;
//! - the image equals a replay of the log, and a partition has one leader per leader epoch;
//! - acknowledged changes survive crashes;
//! - partitions are well-formed.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::{NodeId, PartitionId, TopicId};
use ottla_protocol::messages::create_partitions_request::{CreatePartitionsRequest, CreatePartitionsTopic};
use ottla_protocol::messages::delete_topics_request::DeleteTopicsRequest;
use ottla_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use ottla_protocol::messages::{RequestBody, ResponseBody};
use proptest::prelude::*;

use super::driver::Node;
use super::lifecycle::{create, init};
use crate::interface::input::RequestId;
use crate::metadata::{Image, MetadataCause};
use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::publisher::Publisher;
use crate::quorum::raft::batches;
use crate::quorum::raft::snapshot_file;

const NAMES: [&str; 4] = ["a", "b", "c.d", "c_d"];

#[derive(Debug, Clone)]
enum Step {
    Create(usize, i32),
    Delete(usize),
    Grow(usize, i32),
    Configure(usize, u32),
    InitProducer,
    HoldFlushes,
    Flush,
    Crash { loses_unflushed: bool },
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let name = 0..NAMES.len();
    let step = prop_oneof![
        4 => (name.clone(), 1..4i32).prop_map(|(name, count)| Step::Create(name, count)),
        2 => name.clone().prop_map(Step::Delete),
        2 => (name.clone(), 1..7i32).prop_map(|(name, count)| Step::Grow(name, count)),
        2 => (name, 1..5u32).prop_map(|(name, value)| Step::Configure(name, value)),
        1 => Just(Step::InitProducer),
        1 => Just(Step::HoldFlushes),
        2 => Just(Step::Flush),
        1 => any::<bool>().prop_map(|loses_unflushed| Step::Crash { loses_unflushed }),
    ];
    proptest::collection::vec(step, 1..60)
}

/// The expected topic state, derived from the responses received. It may differ from the node's state while a request
/// is in flight.
#[derive(Default)]
struct Client {
    known: OrdMap<&'static str, Option<(usize, Option<String>)>>,
    in_flight: Vec<(RequestId, Step)>,
    producer_ids: OrdSet<i64>,
}

impl Client {
    fn poll_responses(&mut self, node: &mut Node) {
        let mut waiting = Vec::new();
        for (id, step) in core::mem::take(&mut self.in_flight) {
            match node.take_response(id) {
                Some(response) => self.handle_response(&step, &response),
                None => waiting.push((id, step)),
            }
        }
        self.in_flight = waiting;
    }

    fn handle_response(&mut self, step: &Step, response: &ResponseBody) {
        match (step, response) {
            (Step::Create(name, count), ResponseBody::CreateTopics(response)) if response.topics[0].error_code == 0 => {
                self.known.insert(NAMES[*name], Some((usize::try_from(*count).unwrap(), None)));
            }
            (Step::Delete(name), ResponseBody::DeleteTopics(response)) if response.responses[0].error_code == 0 => {
                self.known.insert(NAMES[*name], None);
            }
            (Step::Grow(name, count), ResponseBody::CreatePartitions(response))
                if response.results[0].error_code == 0 =>
            {
                let known = self.known.get_mut(NAMES[*name]).and_then(Option::as_mut);
                known.expect("an expanded topic was created earlier").0 = usize::try_from(*count).unwrap();
            }
            (Step::Configure(name, value), ResponseBody::IncrementalAlterConfigs(response))
                if response.responses[0].error_code == 0 =>
            {
                let known = self.known.get_mut(NAMES[*name]).and_then(Option::as_mut);
                known.expect("a reconfigured topic was created earlier").1 = Some(alloc::format!("{value}"));
            }
            (Step::InitProducer, ResponseBody::InitProducerId(response)) => {
                assert!(
                    self.producer_ids.insert(response.producer_id),
                    "duplicate producer id: {}",
                    response.producer_id
                );
            }
            _ => {}
        }
    }

    /// Asserts that every acknowledged change is in the image.
    fn compare(&mut self, image: &Image) {
        for (name, expected) in &self.known {
            assert_eq!(&observed(image, name), expected, "{name}");
        }
    }

    fn resolve_in_flight(&mut self, image: &Image) {
        for (_, step) in core::mem::take(&mut self.in_flight) {
            if let Step::Create(name, _) | Step::Delete(name) | Step::Grow(name, _) | Step::Configure(name, _) = step {
                self.known.insert(NAMES[name], observed(image, NAMES[name]));
            }
        }
    }
}

fn observed(image: &Image, name: &str) -> Option<(usize, Option<String>)> {
    let topic = image.topics.by_name(name)?;
    let overrides = image.configs.get(&crate::metadata::ConfigResource::topic(name));
    Some((topic.partitions.len(), overrides.get("retention.ms").cloned()))
}

fn body(step: &Step) -> Option<(i16, RequestBody)> {
    Some(match step {
        Step::Create(name, count) => (7, create(NAMES[*name], *count).into()),
        Step::Delete(name) => {
            (5, DeleteTopicsRequest { topic_names: vec![NAMES[*name].into()], ..Default::default() }.into())
        }
        Step::Grow(name, count) => {
            let topic = CreatePartitionsTopic {
                name: NAMES[*name].into(),
                count: *count,
                assignments: None,
                ..Default::default()
            };
            (3, CreatePartitionsRequest { topics: vec![topic], ..Default::default() }.into())
        }
        Step::Configure(name, value) => {
            let config = AlterableConfig {
                name: "retention.ms".into(),
                value: Some(alloc::format!("{value}")),
                ..Default::default()
            };
            let resource = AlterConfigsResource {
                resource_type: 2,
                resource_name: NAMES[*name].into(),
                configs: vec![config],
                ..Default::default()
            };
            (1, IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() }.into())
        }
        Step::InitProducer => (5, init().into()),
        Step::HoldFlushes | Step::Flush | Step::Crash { .. } => return None,
    })
}

/// The topic ids, leaders and epochs observed so far.
#[derive(Default)]
struct Observer {
    ids: OrdMap<TopicId, String>,
    deleted: OrdSet<TopicId>,
    leaders: OrdMap<(TopicId, PartitionId, i32), Option<NodeId>>,
    epochs: OrdMap<(TopicId, PartitionId), i32>,
    broker_epoch: i64,
}

impl Observer {
    fn observe(&mut self, node: &Node) {
        let image = node.image();
        for topic in image.topics.iter() {
            // A topic id always refers to the same topic.
            let name = self.ids.entry(topic.id).or_insert_with(|| String::from(&*topic.name));
            assert_eq!(*name, *topic.name);
            assert!(!self.deleted.contains(&topic.id), "the id of a deleted topic was reused");
            for (id, partition) in topic.iter() {
                // Each leader epoch has one leader, epochs never decrease, and the partition is well-formed.
                let epoch = partition.leader_epoch.get();
                let leader = self.leaders.entry((topic.id, id, epoch)).or_insert(partition.leader);
                assert_eq!(*leader, partition.leader);
                let last = self.epochs.insert((topic.id, id), epoch);
                assert!(last.is_none_or(|last| last <= epoch));
                assert_eq!(partition.replicas, [NodeId::new(1)]);
                assert_eq!(partition.isr, [NodeId::new(1)]);
                assert_eq!(partition.directories.len(), 1);
                assert_eq!(partition.leader, Some(NodeId::new(1)));
            }
        }
        let live: OrdSet<TopicId> = image.topics.iter().map(|topic| topic.id).collect();
        self.deleted = self.ids.keys().copied().filter(|id| !live.contains(id)).collect();
        // The two colliding names never exist at the same time.
        assert!(image.topics.by_name("c.d").is_none() || image.topics.by_name("c_d").is_none());
        assert_eq!(image.topics.partition_count(), image.topics.iter().map(|t| t.partitions.len()).sum::<usize>());
    }

    fn observe_start(&mut self, node: &Node) {
        let epoch = node.broker_epoch().expect("registered").get();
        assert!(epoch > self.broker_epoch, "broker epochs must increase");
        self.broker_epoch = epoch;
    }
}

/// Asserts that replaying the snapshot and log on disk produces the node's image.
fn assert_replay_matches(node: &Node) {
    let mut replayed = Publisher::new(NodeId::new(1));
    if let Some((end_offset, epoch, bytes)) = &node.disk.snapshot {
        let id = SnapshotId { end_offset: *end_offset, epoch: *epoch };
        replayed.load_snapshot(id, snapshot_file::read(bytes).unwrap()).unwrap();
    }
    let all = node.disk.log.iter().flat_map(|bytes| batches::decode(bytes).unwrap());
    let behind = replayed.image().end_offset..node.image().end_offset;
    for batch in all.filter(|batch| behind.contains(&batch.base_offset)) {
        replayed.apply(batch, &MetadataCause::Node).unwrap();
    }
    assert_eq!(&**replayed.image(), node.image());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    fn random_histories_preserve_invariants(steps in steps(), bytes in prop_oneof![Just("1500"), Just("20971520")]) {
        let mut node = Node::with(&[("metadata.log.max.record.bytes.between.snapshots", bytes)]);
        let mut client = Client::default();
        let mut observer = Observer::default();
        observer.observe_start(&node);
        for step in steps {
            match &step {
                Step::HoldFlushes => node.holds_flushes = true,
                Step::Flush => {
                    node.flush();
                    node.holds_flushes = false;
                }
                Step::Crash { loses_unflushed } => {
                    client.poll_responses(&mut node);
                    node.crash(*loses_unflushed);
                    observer.observe_start(&node);
                    client.resolve_in_flight(node.image());
                }
                _ => {
                    let (version, body) = body(&step).expect("a request");
                    let id = node.send(version, body);
                    client.in_flight.push((id, step));
                }
            }
            client.poll_responses(&mut node);
            prop_assert_eq!(&node.fatal, &None);
            observer.observe(&node);
            if client.in_flight.is_empty() {
                client.compare(node.image());
            }
            assert_replay_matches(&node);
        }
    }
}
