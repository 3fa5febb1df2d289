//! The commands and the config APIs follow the owner and the cost in each config's definition.

use std::fs;

use ottla_config::topic::restore::{MIRROR_ACCESS, MIRROR_SOURCE_TOPICS, RESTORE_ID};
use ottla_config::{ConfigKey, ConfigType, Cost, GROUP, Owner, UpdateMode, Validator, broker, topic};
use ottla_protocol::messages::AlterConfigsRequest;
use ottla_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};

use crate::testkit::{Client, Node, TempDir, call, command, exit};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;

/// A node with a store and the topic `orders`.
struct Fixture {
    node: Node,
    dir: TempDir,
}

impl Fixture {
    fn start(args: &[&str]) -> Self {
        let dir = TempDir::new("configs");
        fs::create_dir(dir.join("store")).unwrap();
        let node = start_node(&dir, "data", args);

        let fixture = Self { node, dir };
        fixture.run("produce orders paid --create", exit::SUCCESS);
        fixture
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32) -> String {
        run(&format!("{line} -b {}", self.node.kafka), code)
    }

    #[track_caller]
    fn apply(&self, file: &str, flags: &str, code: i32) -> String {
        let path = self.dir.join("cluster.yaml");
        fs::write(&path, file).unwrap();
        self.run(&format!("apply {path} {flags}"), code)
    }

    /// Sets every config of the cluster and of the topic that is not a setting, and returns their definitions.
    fn set_all_unportable(&self) -> Vec<&'static ConfigKey> {
        let of_cluster = broker::keys().map(|key| ("--cluster", key));
        let of_topic = topic::KEYS.iter().chain(topic::EXTENSIONS).map(|key| ("--topic orders", key));

        let mut keys = Vec::new();
        for (resource, key) in of_cluster.chain(of_topic) {
            // A topic gets its restore id only when it is created, and a mirror's configs only with that.
            if matches!(key.update, UpdateMode::ClusterWide(owner, _) if owner != Owner::Portable)
                && ![RESTORE_ID, MIRROR_ACCESS, MIRROR_SOURCE_TOPICS].contains(&key.name)
            {
                self.run(&format!("config set {resource} {}={} --yes", key.name, sample(key)), exit::SUCCESS);
                keys.push(key);
            }
        }
        keys
    }

    fn overrides(&self) -> String {
        self.run("config get --cluster", exit::SUCCESS) + &self.run("config get --topic orders", exit::SUCCESS)
    }

    /// Sends an AlterConfigs request, and returns whether it has succeeded.
    fn replace(&self, resource_type: i8, resource_name: &str, extra: Option<(&str, &str)>) -> bool {
        let mut configs = Vec::new();
        for (name, value) in [("min.insync.replicas", "1")].into_iter().chain(extra) {
            configs.push(AlterableConfig { name: name.into(), value: Some(value.into()), ..Default::default() });
        }
        let resource =
            AlterConfigsResource { resource_type, resource_name: resource_name.into(), configs, ..Default::default() };

        let request = AlterConfigsRequest { resources: vec![resource], ..Default::default() };
        let mut client = Client::connect(self.node.kafka);
        call!(client, AlterConfigs, 2, request).responses[0].error_code == 0
    }
}

fn start_node(dir: &TempDir, data: &str, args: &[&str]) -> Node {
    let own = [
        &format!("--data={}", dir.join(data)),
        &format!("--set=ottla.remote.storage.url={}", dir.join("store")),
        "--set=rlmm.config.remote.log.metadata.topic.num.partitions=1",
    ];
    Node::start(&[&own, args].concat())
}

/// Checks the exit code of a command. Returns its standard output, followed by its errors if it has failed.
#[track_caller]
fn run(line: &str, code: i32) -> String {
    let output = command(&Vec::from_iter(line.split_whitespace())).output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();

    assert_eq!(output.status.code(), Some(code), "{line}\n{printed}{errors}");
    if code == exit::SUCCESS { printed } else { printed + &errors }
}

fn sample(key: &ConfigKey) -> &'static str {
    match (key.kind, key.validator) {
        (ConfigType::Boolean, _) => "false",
        (_, Validator::ThrottledReplicas) => "*",
        (_, Validator::AtLeast(8..)) => "777777777",
        _ => "7",
    }
}

#[test]
fn a_broker_default_has_the_owner_and_the_cost_of_the_config_that_inherits_it() {
    for key in topic::KEYS.iter().chain(GROUP) {
        for default in key.synonyms.iter().filter_map(|synonym| broker::find(synonym.name)) {
            assert!(default.update == UpdateMode::ReadOnly || default.update == key.update, "{}", default.name);
        }
    }
}

#[test]
fn every_dynamic_property_of_connections_can_cost_access() {
    for key in broker::keys().filter(|key| ottla_engine::config::is_connection_property(key.name)) {
        assert!(key.update == UpdateMode::ReadOnly || matches!(key.update.cost(), Cost::Access(_)), "{}", key.name);
    }
}

#[test]
fn only_settings_are_exported_applied_and_pruned() {
    let fixture = Fixture::start(&[]);
    let keys = fixture.set_all_unportable();
    fixture.run("config set --cluster log.roll.ms=1d", exit::SUCCESS);

    let exported = fixture.run("export --only cluster-configs,topics", exit::SUCCESS);
    assert!(exported.contains("log.roll.ms"), "{exported}");
    for key in &keys {
        assert!(!exported.contains(key.name), "{exported}");

        let configs = format!("{{{}: '{}'}}", key.name, sample(key));
        let file = match topic::find(key.name) {
            Some(_) => format!("topics: [{{name: copy, configs: {configs}}}]"),
            None => format!("cluster_configs: {configs}"),
        };
        assert!(fixture.apply(&file, "--yes", exit::USAGE).contains("remove it from the file"));
    }

    fixture.apply("cluster_configs: {}", "--prune cluster-configs=* --yes", exit::SUCCESS);
    fixture.apply("cluster_configs: {}", "--prune cluster-configs=* --check", exit::SUCCESS);
    let left = fixture.overrides();
    assert!(left.contains("ottla.backup.purge.request") && !left.contains("log.roll.ms"), "{left}");
}

#[test]
fn only_settings_are_restored() {
    let mut fixture = Fixture::start(&["--set=ottla.backup.interval.ms=60000"]);
    let keys = fixture.set_all_unportable();
    fixture.run("config set --cluster log.cleaner.min.compaction.lag.ms=1d", exit::SUCCESS);
    fixture.run("backup now", exit::SUCCESS);
    let point = fixture.dir.join("store");

    run(&format!("restore {point} --data {} --brokers 1", fixture.dir.join("drill")), exit::SUCCESS);
    fixture.run("topic delete orders --yes", exit::SUCCESS);
    fixture.run("backup now", exit::SUCCESS);
    fixture.run("config unset --cluster log.cleaner.min.compaction.lag.ms --yes", exit::SUCCESS);
    fixture.run(&format!("restore {point} --topic orders"), exit::SUCCESS);
    let of_topic = fixture.run("config get --topic orders", exit::SUCCESS);
    fixture.node = start_node(&fixture.dir, "drill", &[]);

    for restored in [of_topic, fixture.overrides()] {
        assert!(restored.contains("min.compaction.lag.ms"), "{restored}");
        // The restore itself marks a drill, and the restored cluster keeps the defaults of its source.
        let is_set_by_restore =
            |name| ["ottla.remote.storage.read.only", "ottla.auto.replication.enable"].contains(&name);
        for key in keys.iter().filter(|key| !is_set_by_restore(key.name)) {
            assert!(!restored.contains(key.name), "{restored}");
        }
    }
}

#[test]
fn replacing_or_copying_all_configs_leaves_state_alone() {
    let fixture = Fixture::start(&[]);
    let keys = fixture.set_all_unportable();

    assert!(fixture.replace(BROKER, "", None) && fixture.replace(TOPIC, "orders", None));
    let left = fixture.overrides();
    // The balancer removes its own state once it has no such work.
    for key in keys.iter().filter(|key| !key.name.starts_with("ottla.balancer.")) {
        assert!(left.contains(key.name), "{} is missing from\n{left}", key.name);
    }

    assert!(fixture.replace(BROKER, "", Some(("ottla.backup.purge.request", "7"))));
    assert!(!fixture.replace(BROKER, "", Some(("ottla.backup.purge.request", "8"))));
    assert!(!fixture.replace(BROKER, "", Some(("ottla.maintenance.brokers", ""))));
    assert!(fixture.replace(TOPIC, "orders", Some(("leader.replication.throttled.replicas", ""))));
    fixture.run("config set --broker 1 ottla.backup.purge.request=8 --yes", exit::USAGE);

    fixture.run("topic create copy -c ottla.balancer.moving.partitions=0", exit::SUCCESS);
    assert!(!fixture.run("config get --topic copy", exit::SUCCESS).contains("moving"));

    fixture.run("config set --topic copy ottla.balancer.moving.partitions=0 --yes", exit::SUCCESS);
    assert!(!fixture.run("config get --topic copy", exit::SUCCESS).contains("moving"), "tools take it for drift");
}

#[test]
fn weakening_the_backup_asks_and_names_the_restore_points() {
    let fixture =
        Fixture::start(&["--set=ottla.backup.interval.ms=60000", "--set=ottla.backup.retention.ms=999999999"]);
    fixture.run("backup now", exit::SUCCESS);

    for (setting, impact) in [
        ("ottla.backup.interval.ms=0", "The backup stops"),
        ("ottla.backup.interval.ms=1h", "fewer restore points"),
        ("ottla.remote.storage.read.only=true", "The backup stops"),
        ("ottla.backup.retention.ms=0", "This loses the restore points from"),
        ("ottla.backup.retention.ms=2d", "No restore point is lost yet"),
        ("ottla.backup.purge.request=1", "This loses the restore points from"),
        ("ottla.maintenance.brokers=1", "the state of `ottla broker maintenance`"),
    ] {
        let printed = fixture.run(&format!("config set --cluster {setting}"), exit::UNSAFE);
        assert!(printed.contains(impact) && !printed.contains("no records"), "{printed}");
    }

    assert!(fixture.apply("cluster_configs: {ottla.backup.interval.ms: 0}", "", exit::UNSAFE).contains("backup stops"));
    fixture.run("config set --cluster ottla.backup.interval.ms=30s ottla.backup.retention.ms=30d", exit::SUCCESS);
}

#[test]
fn a_cluster_wide_value_is_compared_with_the_properties_of_the_brokers() {
    let fixture = Fixture::start(&["--set=log.retention.hours=720"]);

    for resource in ["--cluster", "--broker 1"] {
        fixture.run(&format!("config set {resource} log.retention.ms=40d"), exit::SUCCESS);
        fixture.run(&format!("config unset {resource} log.retention.ms"), exit::UNSAFE);
        fixture.run(&format!("config set {resource} log.retention.ms=20d --yes"), exit::SUCCESS);
        fixture.run(&format!("config unset {resource} log.retention.ms"), exit::SUCCESS);
        fixture.run(&format!("config set {resource} log.retention.ms=20d"), exit::UNSAFE);
    }
}

#[test]
fn a_connection_limit_must_leave_room_for_the_operator_next_to_running_clients() {
    let fixture = Fixture::start(&[]);
    let mut running = Vec::from_iter((0..20).map(|_| Client::connect(fixture.node.kafka)));
    for client in &mut running {
        client.metadata().unwrap();
    }

    for (name, prefix) in [
        ("max.connections", ""),
        ("listener.name.plaintext.max.connections", ""),
        ("max.connections.per.ip", ""),
        ("max.connections.per.ip.overrides", "localhost:"),
    ] {
        for limit in [0, 4, 20] {
            fixture.run(&format!("config set --cluster {name}={prefix}{limit} --force --yes"), exit::USAGE);
        }
        fixture.run(&format!("config set --cluster {name}={prefix}40 --force"), exit::UNSAFE);
        fixture.run(&format!("config set --cluster {name}={prefix}40 --force --yes"), exit::SUCCESS);
        fixture.run(&format!("config unset --cluster {name} --yes"), exit::SUCCESS);
    }
}

#[test]
fn harmful_extremes_are_rejected_as_in_apache_kafka() {
    let fixture = Fixture::start(&[]);

    for (name, rejected, accepted) in [
        ("log.retention.ms", 0, -1),
        ("log.cleaner.threads", 0, 1),
        ("log.cleaner.dedupe.buffer.size", 1, 1 << 20),
        ("num.replica.fetchers", i32::MAX, 2),
        ("max.connection.creation.rate", 0, 1000),
        ("group.consumer.assignment.interval.ms", 15_001, 15_000),
        ("group.share.assignment.interval.ms", i32::MAX, 0),
    ] {
        fixture.run(&format!("config set --cluster {name}={rejected} --yes"), exit::USAGE);
        fixture.run(&format!("config set --cluster {name}={accepted} --yes"), exit::SUCCESS);
    }
}

#[test]
fn a_tiny_default_for_the_size_of_batches_does_not_stop_commits() {
    let fixture = Fixture::start(&["--set=offsets.topic.num.partitions=1"]);
    fixture.run("config set --cluster message.max.bytes=1", exit::SUCCESS);
    fixture.run("group seek readers --create -t orders --to 1 --yes", exit::SUCCESS);
}
