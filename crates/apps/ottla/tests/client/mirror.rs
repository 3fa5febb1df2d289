//! `ottla mirror` between two Ottla clusters. The simulator has the faults, and the conformance tests Apache Kafka.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::{ErrorCode, Producer, Record};
use ottla_operations::registry::{Import, Location, Registry};
use serde_json::{Value, json};

use crate::harness::Outcome;
use crate::testkit::{Cluster, TempDir, exit, wait_until};

pub(crate) struct Move {
    source: Cluster,
    pub(crate) destination: Cluster,
}

impl Move {
    /// The source has the topic `orders`, of which the group `billing` has read 20 of 30 records.
    pub(crate) fn to(destination: Cluster) -> Self {
        let source = Cluster::own(1);
        run(&source, "topic create orders -p 1 -c retention.ms=77000000").success();
        source.await_topic("orders");
        source.ottla_with_input(&["produce", "orders"], "old\n".repeat(20)).success();
        run(&source, "consume orders --group billing --from @earliest --exit-at-end").success();
        source.ottla_with_input(&["produce", "orders"], "new\n".repeat(10)).success();
        Self { source, destination }
    }

    /// Returns the arguments of a command that reads the source.
    pub(crate) fn line(&self, command: &str) -> String {
        format!(
            "mirror {command} --source {} --source-registry {}",
            self.source.bootstrap(),
            self.source.registry().unwrap()
        )
    }

    fn mirror(&self, command: &str) -> Outcome {
        run(&self.destination, &self.line(command))
    }

    pub(crate) fn await_copy(&self) {
        wait_until(|| {
            let status = run(&self.destination, "mirror status shop -o json");
            status.code == exit::SUCCESS && status.json()["items"][0]["lag"] == 0
        });
    }
}

/// Registers an Avro record with these fields, and returns its id.
fn register(cluster: &Cluster, subject: &str, fields: &[&str]) -> Value {
    let fields = Vec::from_iter(fields.iter().map(|name| json!({ "name": name, "type": "int", "default": 0 })));
    let dir = TempDir::new("schema");
    let file = dir.join("schema.avsc");
    std::fs::write(&file, json!({ "type": "record", "name": "Order", "fields": fields }).to_string()).unwrap();
    run(cluster, &format!("schema register --subject {subject} {file} -o json")).json()["items"][0]["id"].take()
}

/// Writes to a topic as an application does by default, and returns the error.
async fn auto_create(cluster: &Cluster, topic: &str) -> Option<ErrorCode> {
    let producer = Producer::builder(cluster.bootstrap()).build().unwrap();
    let delivery = async { producer.send(Record::new(topic).value("early")).await?.await };
    delivery.await.err().map(|error| error.code().unwrap())
}

pub(crate) fn run(cluster: &Cluster, line: &str) -> Outcome {
    cluster.ottla(&Vec::from_iter(line.split(' ')))
}

/// A soft-deleted schema must stay deleted (redpanda#31049), and a source needs no authorizer (KAFKA-14781).
#[test]
fn a_group_continues_after_the_promotion_with_its_records_configs_and_schemas() {
    let it = Move::to(Cluster::own(1));
    let ids = [&["a"][..], &["a", "b"]].map(|fields| register(&it.source, "orders-value", fields));
    run(&it.source, "schema delete orders-value:1 --yes").success();

    let process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    run(&it.destination, "topic describe orders").failure(exit::NOT_FOUND);
    it.mirror("verify shop").success();
    assert!(run(&it.destination, "cluster health").success().contains("running_mirrors"));

    it.mirror("promote shop --settle 100ms").success();
    process.wait().success();

    assert_eq!(
        run(&it.destination, "consume orders --group billing --exit-at-end").success().matches("new").count(),
        10
    );
    assert!(run(&it.destination, "config get --topic orders retention.ms -o json").success().contains("77000000"));
    run(&it.destination, "schema get orders-value:1").failure(exit::NOT_FOUND);
    assert_eq!(register(&it.destination, "orders-value", &["a", "b"]), ids[1]);
    assert!(!ids.contains(&register(&it.destination, "orders-value", &["a", "b", "c"])));

    run(&it.destination, "mirror delete shop --yes").success();
    run(&it.destination, "topic describe orders").success();
}

#[tokio::test]
async fn a_group_moves_back_and_forth_at_its_offsets_while_producers_are_turned_away() {
    let it = Move::to(Cluster::own(1));
    run(&it.source, "topic create refunds").success();
    it.source.await_topic("refunds");
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop --topic orders --readable").split(' ')));
    it.destination.await_topic("orders");
    let consume = |cluster: &Cluster| run(cluster, "consume orders --group billing --exit-at-end").success();
    let produce = |text: &str| it.source.ottla_with_input(&["produce", "orders"], format!("{text}\n")).success();
    let move_group = |flags: &str| {
        run(&it.destination, &format!("mirror move shop billing --source {}{flags}", it.source.bootstrap())).success()
    };

    let is_shown_as_copy = || run(&it.destination, "topic describe orders").success().contains("readable copy");

    move_group("");
    assert!(is_shown_as_copy());
    assert_eq!(consume(&it.destination), "new\n".repeat(10));

    move_group(" --back");
    produce("second");
    assert_eq!(consume(&it.source), "second\n");

    produce("third");
    move_group("");
    let error = run(&it.destination, "produce orders early").failure(exit::NOT_AUTHORIZED);
    assert!(error.contains("ottla mirror status"), "{error}");
    assert_eq!(auto_create(&it.destination, "refunds").await, Some(ErrorCode::InvalidTopicException));

    it.mirror("promote shop --settle 100ms").success();
    assert_eq!(consume(&it.destination), "third\n");
    assert!(!is_shown_as_copy());
    assert_eq!(auto_create(&it.destination, "refunds").await, Some(ErrorCode::InvalidTopicException));
    assert_eq!(auto_create(&it.destination, "unrelated").await, None);
}

#[test]
fn a_readable_copy_keeps_held_records_and_only_the_finished_trim_enters_the_history() {
    let it = Move::to(Cluster::own_with(1, &["log.initial.task.delay.ms=0", "log.retention.check.interval.ms=500"]));
    run(&it.source, "config set --topic orders ottla.retention.hold.groups=billing").success();
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop --readable").split(' ')));
    it.destination.await_topic("orders");
    run(&it.destination, &format!("mirror move shop billing --source {}", it.source.bootstrap())).success();

    let items = |line| run(&it.destination, line).json()["items"].take();
    run(&it.source, "topic trim orders --partition 0 --before 30 --yes").success();
    wait_until(|| items("topic describe orders -o json")[0]["partitions"][0]["log_start_offset"] == 20);
    assert_eq!(run(&it.destination, "consume orders --group billing --exit-at-end").success(), "new\n".repeat(10));

    let trims = || {
        let incidents = items("cluster events --topic orders -o json");
        let events = incidents.as_array().unwrap().iter().flat_map(|incident| incident["events"].as_array().unwrap());
        Vec::from_iter(events.filter(|it| it["kind"] == "records.deleted").map(|it| it["d"]["offset"].clone()))
    };
    wait_until(|| !trims().is_empty());
    assert_eq!(trims(), [30]);
}

#[test]
fn a_mirror_is_deleted_once_its_groups_have_given_up_their_offsets_as_advised() {
    let it = Move::to(Cluster::own(1));
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop --readable").split(' ')));
    it.destination.await_topic("orders");
    run(&it.destination, "consume orders --group billing --exit-at-end").success();

    let error = run(&it.destination, "mirror delete shop --yes").failure(exit::CHECK_FAILED);
    assert!(error.contains("ottla group delete-offsets"), "{error}");
    run(&it.destination, "group delete-offsets billing --topic orders --yes").success();
    run(&it.destination, "mirror delete shop --yes").success();
}

#[test]
fn a_group_that_the_mirror_may_list_but_not_describe_does_not_stop_it() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let it = Move::to(Cluster::own_with(1, &[authorizer, "allow.everyone.if.no.acl.found=true"]));
    run(&it.destination, "produce news hello --create").success();
    run(&it.destination, "consume news --group private --from @earliest --exit-at-end").success();
    run(&it.destination, "acl add --principal nora --group private --operation read").success();
    wait_until(|| run(&it.destination, "acl list").success().contains("nora"));

    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop --readable").split(' ')));
    it.destination.await_topic("orders");
    it.mirror("promote shop --settle 100ms").success();
}

#[test]
fn a_taken_name_or_schema_id_blocks_the_mirror_before_it_changes_anything() {
    let it = Move::to(Cluster::own(1));
    register(&it.source, "orders-value", &["a"]);
    register(&it.destination, "other-value", &["z"]);
    run(&it.destination, "topic create orders").success();
    it.destination.await_topic("orders");

    let error = it.mirror("run shop --topic orders --topic missing").failure(exit::CHECK_FAILED);
    for reason in ["has a topic with this name", "other schemas as id 1", "no topic missing"] {
        assert!(error.contains(reason), "{error}");
    }
    run(&it.destination, "mirror status shop").failure(exit::NOT_FOUND);
}

/// On one machine, the default address of the destination's registry may well be that of the source's.
#[test]
fn schemas_are_copied_only_into_the_registry_of_the_destination() {
    let it = Move::to(Cluster::own(1));
    register(&it.source, "orders-value", &["a"]);
    let wrong_registry = format!("--registry {}", it.source.registry().unwrap());
    assert!(it.mirror(&format!("run shop --dry-run {wrong_registry}")).failure(exit::UNSAFE).contains("belongs to"));

    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    it.mirror(&format!("promote shop --settle 100ms {wrong_registry}")).failure(exit::UNSAFE);
}

#[tokio::test]
async fn a_source_that_is_lost_during_an_import_leaves_the_subjects_writable() {
    let [source, destination] = [1, 1].map(Cluster::own);
    register(&source, "orders-value", &["a"]);
    let [source_registry, mut registry] = [&source, &destination].map(|cluster| {
        let url = cluster.registry().unwrap();
        Registry::new(&url, Location::Explicit, &BTreeMap::new(), Duration::from_secs(10)).unwrap()
    });

    let mut import = Import::new(source_registry);
    let plan = import.plan(&mut registry).await.unwrap();
    drop(source);
    import.apply(&mut registry, &plan).await.unwrap_err();

    assert!(register(&destination, "orders-value", &["a", "b"]).is_number());
}

/// A record with such an id must fail to decode, rather than get another schema.
#[test]
fn a_forced_promotion_never_issues_the_id_of_a_schema_that_was_not_copied() {
    let it = Move::to(Cluster::own(1));
    let subjects = ["orders-value", ":.team:orders-value", ":.new:orders-value"];
    for subject in &subjects[..2] {
        register(&it.source, subject, &["a"]);
    }

    let process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    wait_until(|| run(&it.destination, "schema get :.team:orders-value").code == exit::SUCCESS);
    run(&it.destination, "mirror promote shop --force --yes").success();
    process.wait().success();

    for subject in subjects {
        let [lost, issued] = [&it.source, &it.destination].map(|cluster| register(cluster, subject, &["a", "b"]));
        assert!(issued.as_i64() > lost.as_i64(), "{subject} has issued {issued} again");
    }
}

/// A restore or a quorum recovery can leave metadata that is older than the mirror's state.
#[test]
fn a_copy_that_is_hidden_again_after_the_promotion_can_be_published() {
    let it = Move::to(Cluster::own(1));
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    it.mirror("promote shop --settle 100ms").success();

    for (topic, command) in [("first", "mirror promote shop"), ("second", "mirror delete shop --yes")] {
        let id = "ottla-restore:mirror:shop";
        run(&it.destination, &format!("topic create {topic} -c ottla.restore.id={id} -X client.id={id}")).success();

        let plan = run(&it.destination, "mirror delete shop --dry-run");
        assert!(plan.stderr.contains("but no topics"), "{}", plan.stderr);

        run(&it.destination, command).success();
        it.destination.await_topic(topic);
    }
}

#[test]
fn a_mirror_with_too_many_replicas_names_the_flag() {
    let it = Move::to(Cluster::own(1));
    let error = it.mirror("run shop --replication-factor 3").failure(exit::USAGE);
    assert!(error.contains("a lower --replication-factor"), "{error}");
}

#[test]
fn commands_that_would_create_a_hidden_topic_say_why_it_exists() {
    let it = Move::to(Cluster::own(1));
    let _process = it.destination.spawn(&Vec::from_iter(it.line("run shop").split(' ')));
    it.await_copy();
    let dir = TempDir::new("mirror");
    let file = dir.join("cluster.yaml");
    std::fs::write(&file, "topics: [{ name: orders }]").unwrap();

    for line in ["topic create orders", &format!("apply {file} --dry-run")] {
        let error = run(&it.destination, line).failure(exit::CONFLICT);
        assert!(error.contains("it is hidden until"), "{error}");
    }
}

#[test]
fn a_drain_moves_the_hidden_topics() {
    let it = Move::to(Cluster::own(3));
    // The registry's topic would need all three brokers.
    let line = format!("mirror run shop --replication-factor 2 --source {}", it.source.bootstrap());
    let _process = it.destination.spawn(&Vec::from_iter(line.split(' ')));
    it.await_copy();

    // Two of the three brokers have a replica.
    let plans = [1, 2, 3].map(|broker| run(&it.destination, &format!("broker drain {broker} --dry-run")).success());
    assert_eq!(plans.iter().filter(|plan| plan.contains("orders")).count(), 2, "{plans:?}");
}
