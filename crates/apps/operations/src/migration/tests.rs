use ottla_client::NodeId;
use ottla_client::admin::{ConfigEntry, ConfigSource, Quorum, QuorumReplica};
use ottla_health::snapshot::Partition;
use ottla_protocol::ids::LeaderEpoch;

use super::snapshot::Topic;
use super::*;

/// Supports `metadata.version` 25, and objects to the settings that are named `bad`.
struct Support;

impl NodeSupport for Support {
    fn metadata_version(&self, level: i16) -> std::result::Result<(), String> {
        if level == 25 { Ok(()) } else { Err("too old".into()) }
    }

    fn broker_property(&self, name: &str, _: Option<&str>) -> Option<Objection> {
        (name == "bad").then(|| (Severity::Blocker, "bad".into()))
    }

    fn other_default(&self, name: &str, _: &str) -> Option<&str> {
        (name == "bad").then_some("2")
    }

    fn topic_config(&self, name: &str, _: &str) -> Option<Objection> {
        (name == "bad").then(|| (Severity::Difference, "bad".into()))
    }

    fn properties_file(&self, _: &Path) -> Vec<Objection> {
        Vec::new()
    }
}

fn configs(source: ConfigSource, pairs: &[(&str, &str)]) -> Vec<ConfigEntry> {
    let entry = |(name, value): &(&str, &str)| ConfigEntry {
        name: (*name).into(),
        value: Some((*value).into()),
        source,
        is_read_only: false,
        is_sensitive: false,
        type_name: None,
        documentation: None,
        synonyms: Vec::new(),
    };
    pairs.iter().map(entry).collect()
}

/// The first voter is the leader.
fn cluster(brokers: &[i32], voters: &[i32]) -> Snapshot {
    let replica = |id: &i32| QuorumReplica {
        id: NodeId::new(*id),
        directory_id: None,
        log_end_offset: None,
        last_fetch: None,
        last_caught_up: None,
        has_hung_disk: false,
        is_waiting_to_vote: false,
    };
    let quorum = Quorum {
        leader: NodeId::new(voters[0]),
        leader_epoch: LeaderEpoch::new(1),
        high_watermark: None,
        voters: voters.iter().map(replica).collect(),
        observers: brokers.iter().filter(|id| !voters.contains(id)).map(replica).collect(),
    };
    Snapshot {
        features: [("metadata.version".into(), 25)].into(),
        quorum: Some(quorum),
        brokers: brokers.iter().map(|id| (NodeId::new(*id), Vec::new())).collect(),
        ..Snapshot::default()
    }
}

fn found(edit: impl FnOnce(&mut Snapshot)) -> Vec<(Severity, &'static str, String)> {
    let mut snapshot = cluster(&[1, 2, 3], &[1, 2, 3]);
    edit(&mut snapshot);
    assess(&snapshot, &Support, None).findings.iter().map(|it| (it.severity, it.check, it.subjects.join(","))).collect()
}

#[test]
fn brokers_come_first_and_the_active_controller_last() {
    let order = |snapshot: &Snapshot| {
        Vec::from_iter(assess(snapshot, &Support, None).plan.nodes.iter().map(|it| (it.id, it.role)))
    };
    let broker = Role::Broker;
    let combined = Role::Combined;
    let controller = Role::Controller;
    let mut snapshot = cluster(&[1, 2, 9], &[2, 1, 3]);
    assert_eq!(order(&snapshot), [(9, broker), (1, combined), (3, controller), (2, combined)]);
    snapshot.brokers.insert(NodeId::new(9), configs(ConfigSource::Default, &[("ottla.registry.enable", "true")]));
    snapshot.brokers.insert(NodeId::new(1), configs(ConfigSource::Static, &[("ottla.registry.enable", "true")]));
    assert_eq!(order(&snapshot), [(1, combined), (3, controller), (2, combined)], "only broker 9 runs Ottla");
}

#[test]
fn cluster_that_ottla_cannot_join_is_mirrored() {
    for features in [[("metadata.version".into(), 21)].into(), [].into()] {
        let assessment = assess(&Snapshot { features, ..cluster(&[1, 2, 3], &[1, 2, 3]) }, &Support, None);
        assert_eq!((assessment.blockers(), assessment.plan.method), (1, Method::Mirror));
    }
}

#[test]
fn each_obstacle_is_reported_with_its_subjects() {
    use Severity::{Blocker, Difference};
    let brokers = |source, pairs: &[(&str, &str)]| {
        found(|it| it.brokers.values_mut().take(2).for_each(|it| *it = configs(source, pairs)))
    };
    let topic = |replicas, pairs: &[(&str, &str)]| {
        found(|it| it.topics.push(Topic { name: "t".into(), replicas, configs: configs(ConfigSource::Topic, pairs) }))
    };
    let health = |isr: &[i32], is_moving| {
        let nodes = |ids: &[i32]| ids.iter().copied().map(NodeId::new).collect();
        let name = ottla_client::TopicPartition::new("t", 0);
        let leader = Some(NodeId::new(2));
        let partition = Partition {
            name,
            leader,
            replicas: nodes(&[1, 2]),
            isr: nodes(isr),
            adding: Vec::new(),
            is_moving,
            min_isr: None,
        };
        let facts = ottla_health::snapshot::Snapshot { partitions: vec![partition], ..Default::default() };
        found(|it| it.health = ottla_health::rules::of_cluster(&facts))
    };
    let sasl = |more: (&'static str, &'static str)| {
        let map = ("listener.security.protocol.map", "A:SASL_SSL,B:SSL,UNUSED:SASL_SSL");
        let listeners = ("listeners", "A://:1, B://:2");
        brokers(ConfigSource::Static, &[more, listeners, map, ("sasl.enabled.mechanisms", "GSSAPI")])
    };
    let both = "broker 1,broker 2";
    let cases = [
        (brokers(ConfigSource::Static, &[("bad", "1")]), Some((Blocker, "broker_configs", both))),
        (brokers(ConfigSource::Default, &[("bad", "1")]), Some((Difference, "broker_configs", both))),
        (sasl(("other", "")), Some((Blocker, "broker_configs", both))),
        (sasl(("listener.name.a.sasl.enabled.mechanisms", "PLAIN")), None),
        (topic(3, &[("remote.storage.enable", "true")]), Some((Difference, "topics", "t"))),
        (topic(3, &[("bad", "1")]), Some((Difference, "topics", "t"))),
        (topic(1, &[]), Some((Difference, "availability", "t"))),
        (topic(2, &[("min.insync.replicas", "2")]), Some((Difference, "availability", "t"))),
        (topic(3, &[("min.insync.replicas", "2")]), None),
        (health(&[2], false), Some((Blocker, "health", "t-0"))),
        (health(&[1, 2], true), Some((Blocker, "health", "t-0"))),
        (health(&[1, 2], false), None),
        (found(|it| it.unread.push("denied".into())), Some((Blocker, "incomplete", ""))),
        (found(|it| *it = cluster(&[1], &[1])), Some((Difference, "availability", ""))),
    ];
    for (index, (actual, expected)) in cases.into_iter().enumerate() {
        let expected = expected.map(|(severity, check, subjects)| (severity, check, subjects.to_owned()));
        assert_eq!(actual, Vec::from_iter(expected), "case {index}");
    }
}
