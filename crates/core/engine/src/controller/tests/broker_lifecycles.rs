//! Property test that runs random broker lifecycles and checks the leader, ISR and ELR invariants.
//!
//! The test also models each replica's log end offset and the acknowledged records. A cleanly elected leader must have
//! all acknowledged records.

use alloc::vec;
use alloc::vec::Vec;

use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ids::NodeId;
use ottla_protocol::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use ottla_protocol::messages::{AlterPartitionRequest, ElectLeadersRequest, ResponseBody};
use proptest::prelude::*;

use super::cluster::Cluster;
use crate::metadata::Partition;
use crate::metadata::tests::driver::alter_config_request;

const BROKERS: [i32; 4] = [2, 3, 4, 5];
/// Each topic has one partition, with these replicas.
const TOPICS: [(&str, &[i32]); 4] = [("a", &[2, 3, 4]), ("b", &[3, 5]), ("c", &[4]), ("d", &[5, 4, 3, 2])];

#[derive(Debug, Clone)]
enum Step {
    /// Starts the broker, or sends a heartbeat if it is running. After a crash, each log loses `lost_records` records.
    StartOrHeartbeat {
        broker: i32,
        lost_records: usize,
    },
    /// Kills the broker's process.
    Crash(i32),
    /// Requests a controlled shutdown.
    Stop(i32),
    /// Requests fencing.
    Fence(i32),
    AdvanceTime(u64),
    /// Produces a record. The followers listed in `lag` do not replicate it.
    Write {
        topic: usize,
        lag: Vec<i32>,
    },
    /// The leader proposes the replicas in `isr` as the new ISR, omitting any that lack committed records.
    Propose {
        topic: usize,
        isr: Vec<i32>,
    },
    SetMinIsr {
        topic: usize,
        min: usize,
    },
    /// Reassigns the partition, or cancels the reassignment if `replicas` is `None`.
    Reassign {
        topic: usize,
        replicas: Option<Vec<i32>>,
    },
    /// Requests a preferred or unclean election for all partitions.
    ElectLeaders {
        is_unclean: bool,
    },
    /// Restarts the controller.
    ControllerFailover,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let broker = || prop::sample::select(&BROKERS[..]);
    let topic = || 0..TOPICS.len();
    let isr = || prop::sample::subsequence(&BROKERS[..], 1..=BROKERS.len());
    let lag = prop::sample::subsequence(&BROKERS[..], 0..BROKERS.len());
    let replicas = prop::option::weighted(0.8, isr().prop_shuffle());
    let step = prop_oneof![
        8 => (broker(), 0..3usize).prop_map(|(broker, lost_records)| Step::StartOrHeartbeat { broker, lost_records }),
        2 => broker().prop_map(Step::Crash),
        2 => broker().prop_map(Step::Stop),
        1 => broker().prop_map(Step::Fence),
        3 => (100..6000u64).prop_map(Step::AdvanceTime),
        8 => (topic(), lag).prop_map(|(topic, lag)| Step::Write { topic, lag }),
        8 => (topic(), isr()).prop_map(|(topic, isr)| Step::Propose { topic, isr }),
        1 => (topic(), 1..4usize).prop_map(|(topic, min)| Step::SetMinIsr { topic, min }),
        1 => (topic(), replicas).prop_map(|(topic, replicas)| Step::Reassign { topic, replicas }),
        1 => prop::bool::weighted(0.2).prop_map(|is_unclean| Step::ElectLeaders { is_unclean }),
        1 => Just(Step::ControllerFailover),
    ];
    proptest::collection::vec(step, 1..120)
}

/// One partition's logs.
#[derive(Debug, Default, Clone)]
struct Logs {
    /// The log end offset of each replica.
    ends: OrdMap<i32, usize>,
    /// The number of acknowledged records.
    committed: usize,
    min_isr: usize,
}

struct Simulation {
    cluster: Cluster,
    logs: Vec<Logs>,
    /// Brokers whose process is running.
    running: OrdSet<i32>,
    /// Brokers that are down after a clean shutdown.
    stopped: OrdSet<i32>,
    /// Each partition's state at the previous check.
    before: Vec<Partition>,
}

impl Simulation {
    fn new() -> Self {
        let mut cluster = Cluster::new(&[]);
        cluster.has_listeners = true;
        BROKERS.into_iter().for_each(|broker| cluster.start(broker));
        for (name, replicas) in TOPICS {
            cluster.create(name, &[replicas]);
        }
        let logs = TOPICS.map(|(_, replicas)| Logs {
            ends: replicas.iter().map(|id| (*id, 0)).collect(),
            committed: 0,
            min_isr: 2,
        });
        let before = TOPICS.map(|(name, _)| cluster.partition(name, 0).clone());
        let running = BROKERS.into_iter().collect();
        Self { cluster, logs: logs.into(), running, stopped: OrdSet::new(), before: before.into() }
    }

    fn apply(&mut self, step: Step) {
        match step {
            Step::StartOrHeartbeat { broker, .. } if self.running.contains(&broker) => {
                drop(self.cluster.send_heartbeat(broker))
            }
            Step::StartOrHeartbeat { broker, lost_records } => self.start(broker, lost_records),
            Step::Crash(broker) => {
                self.running.remove(&broker);
            }
            Step::Stop(broker) if self.running.contains(&broker) => {
                if self.cluster.heartbeat(broker, |request| request.want_shut_down = true).should_shut_down {
                    self.running.remove(&broker);
                    self.stopped.insert(broker);
                }
            }
            Step::Fence(broker) if self.running.contains(&broker) => {
                self.cluster.heartbeat(broker, |request| request.want_fence = true);
            }
            Step::Stop(_) | Step::Fence(_) => {}
            Step::AdvanceTime(ms) => self.cluster.node.advance_with_ticks(ms),
            Step::Write { topic, lag } => self.write(topic, &lag),
            Step::Propose { topic, isr } => self.propose(topic, &isr),
            Step::SetMinIsr { topic, min } => self.set_min_isr(topic, min),
            Step::Reassign { topic, replicas } => drop(self.cluster.reassign(TOPICS[topic].0, replicas)),
            Step::ElectLeaders { is_unclean } => {
                self.cluster.request(ElectLeadersRequest {
                    election_type: is_unclean.into(),
                    topic_partitions: None,
                    ..Default::default()
                });
            }
            Step::ControllerFailover => self.cluster.node.crash(false),
        }
    }

    fn start(&mut self, broker: i32, lost_records: usize) {
        let is_clean = self.stopped.contains(&broker);
        if self.cluster.register_new_incarnation(broker, is_clean).error_code != 0 {
            return;
        }
        self.running.insert(broker);
        if !self.stopped.remove(&broker) {
            for logs in &mut self.logs {
                logs.ends.entry(broker).and_modify(|end| *end = end.saturating_sub(lost_records));
            }
        }
    }

    /// Appends a record on the leader. Running followers that are not in `lag` catch up.
    fn write(&mut self, topic: usize, lag: &[i32]) {
        let (name, _) = TOPICS[topic];
        let (leader, isr, _) = self.cluster.state(name, 0);
        let Some(leader) = leader.filter(|leader| self.running.contains(leader)) else { return };
        let logs = &mut self.logs[topic];
        let end = logs.ends[&leader] + 1;
        for (id, log_end) in &mut logs.ends {
            if *id == leader || (self.running.contains(id) && !lag.contains(id)) {
                *log_end = end;
            }
        }
        let replicated = isr.iter().map(|id| logs.ends[id]).min().unwrap_or(0);
        if isr.len() >= logs.min_isr.min(logs.ends.len()) {
            logs.committed = logs.committed.max(replicated);
        }
    }

    fn propose(&mut self, topic: usize, isr: &[i32]) {
        let (name, _) = TOPICS[topic];
        let partition = self.cluster.partition(name, 0).clone();
        let Some(leader) = partition.leader.map(NodeId::get).filter(|id| self.running.contains(id)) else { return };
        let logs = &self.logs[topic];
        let is_in_sync = |id: &i32| *id == leader || (isr.contains(id) && logs.ends[id] >= logs.committed);
        let member = |id: &i32| BrokerState {
            broker_id: *id,
            broker_epoch: self.cluster.brokers[id].epoch,
            ..Default::default()
        };
        let members = logs.ends.keys().filter(|id| is_in_sync(id)).map(member).collect();
        let proposal = PartitionData {
            leader_epoch: partition.leader_epoch.get(),
            partition_epoch: partition.partition_epoch.get(),
            new_isr_with_epochs: members,
            ..Default::default()
        };
        let topic_id = self.cluster.node.image().topics.by_name(name).unwrap().id;
        let request = AlterPartitionRequest {
            broker_id: leader,
            broker_epoch: self.cluster.brokers[&leader].epoch,
            topics: vec![TopicData { topic_id, partitions: vec![proposal], ..Default::default() }],
            ..Default::default()
        };
        let ResponseBody::AlterPartition(response) = self.cluster.request(request) else { panic!() };
        let code = response.topics[0].partitions[0].error_code;
        // Success, `INELIGIBLE_REPLICA` (a follower is fenced or shutting down), or `NEW_LEADER_ELECTED` (a
        // reassignment completed).
        assert!([0, 107, 108].contains(&code), "{code}");
    }

    fn set_min_isr(&mut self, topic: usize, min: usize) {
        let request = alter_config_request(2, TOPICS[topic].0, "min.insync.replicas", Some(&alloc::format!("{min}")));
        let ResponseBody::IncrementalAlterConfigs(response) = self.cluster.request(request) else { panic!() };
        assert_eq!(response.responses[0].error_code, 0);
        self.logs[topic].min_isr = min;
    }

    /// Checks every partition before and after unclean recovery has run.
    fn check(&mut self) {
        self.check_partitions();
        self.cluster.node.advance_with_ticks(1);
        self.cluster.respond_to_log_requests(|broker, name| {
            let topic = TOPICS.iter().position(|(known, _)| *known == name)?;
            if !self.running.contains(&broker) {
                return None;
            }
            let end = self.logs[topic].ends.get(&broker)?;
            Some(Ok(i64::try_from(*end).unwrap()))
        });
        self.cluster.node.advance_with_ticks(1);
        self.check_partitions();
    }

    fn check_partitions(&mut self) {
        for (topic, (name, _)) in TOPICS.iter().enumerate() {
            let partition = self.cluster.partition(name, 0).clone();
            let ends = &mut self.logs[topic].ends;
            // A broker deletes its log when its replica is removed.
            ends.retain(|id, _| partition.replicas.contains(&NodeId::new(*id)));
            for node in &partition.replicas {
                ends.entry(node.get()).or_default();
            }
            self.check_state(&partition, self.logs[topic].min_isr);
            let before = core::mem::replace(&mut self.before[topic], partition.clone());
            check_epochs(&before, &partition);
            if partition.leader_epoch != before.leader_epoch {
                self.check_leader(topic, &partition);
            }
        }
    }

    /// Checks that a partition's leader, ISR and ELR are consistent with each other and with the broker states.
    fn check_state(&self, partition: &Partition, min_isr: usize) {
        let image = self.cluster.node.image();
        let isr = &partition.isr;
        let eligible = &partition.eligible_leader_replicas;
        assert!(partition.leader.is_none_or(|leader| isr.contains(&leader)), "{partition:?}");
        let members: OrdSet<_> = isr.iter().chain(eligible).collect();
        assert_eq!(
            members.len(),
            isr.len() + eligible.len(),
            "the ISR and ELR are disjoint and have no duplicates: {partition:?}"
        );
        assert!(members.iter().all(|node| partition.replicas.contains(node)), "{partition:?}");
        assert!(isr.iter().all(|node| image.is_active(*node)), "all ISR members are active: {partition:?}");
        assert!(eligible.is_empty() || isr.len() < min_isr.min(partition.replicas.len()), "{partition:?}");
        assert!(partition.leader.is_some() || isr.is_empty(), "a non-empty ISR has a leader: {partition:?}");
    }

    /// Checks that the leader has all acknowledged records, unless its election was unclean.
    fn check_leader(&mut self, topic: usize, partition: &Partition) {
        let Some(leader) = partition.leader.map(NodeId::get) else { return };
        let logs = &mut self.logs[topic];
        let end = logs.ends[&leader];
        if partition.leader_recovery_state == 0 {
            assert!(end >= logs.committed, "{leader} lacks records: {logs:?} {partition:?}");
        } else {
            logs.committed = logs.committed.min(end);
        }
        // The followers truncate to the leader's log end offset.
        for other in logs.ends.values_mut() {
            *other = end.min(*other);
        }
    }
}

/// Checks that epochs never decrease, that a new leader bumps the leader epoch, and that any change bumps the partition
/// epoch.
fn check_epochs(before: &Partition, after: &Partition) {
    assert!(after.leader_epoch >= before.leader_epoch && after.partition_epoch >= before.partition_epoch);
    assert!(after.leader == before.leader || after.leader_epoch > before.leader_epoch, "{before:?} {after:?}");
    assert!(after == before || after.partition_epoch > before.partition_epoch, "{before:?} {after:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]
    #[test]
    fn cleanly_elected_leader_has_all_acknowledged_records(steps in steps()) {
        let mut sim = Simulation::new();
        for step in steps {
            sim.apply(step);
            sim.check();
        }
        // Once all brokers are back, every partition must have a leader.
        for _ in 0..2 {
            sim.cluster.node.advance_with_ticks(9000);
            for broker in BROKERS {
                sim.apply(Step::StartOrHeartbeat { broker, lost_records: 0 });
                sim.apply(Step::StartOrHeartbeat { broker, lost_records: 0 });
                sim.check();
            }
        }
        for _ in 0..3 {
            sim.cluster.node.advance_with_ticks(1000);
            sim.check();
        }
        for (name, _) in TOPICS {
            prop_assert!(sim.cluster.state(name, 0).0.is_some(), "{:?}", sim.cluster.partition(name, 0));
        }
    }
}
