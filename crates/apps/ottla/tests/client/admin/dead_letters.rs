//! `ottla group dead-letters` and the console, with the dead letters that applications write.

use ottla_client::{PartitionId, Producer, Record, Timestamp};
use ottla_operations::now_ms;
use serde_json::{Value, json};

use super::column;
use crate::harness::{Outcome, unique};
use crate::testkit::{Cluster, Console, exit, wait_until};

const DAY_MS: i64 = 86_400_000;

type Headers = Vec<(&'static str, Vec<u8>)>;

/// The group of a sink connector or of any other application, which consumes a topic with two partitions.
struct Application {
    cluster: Cluster,
    connector: String,
    group: String,
    topic: String,
    dead_letters: String,
}

impl Application {
    /// The name of the dead-letter topic is that of the topic with `suffix`.
    fn new(suffix: &str) -> Self {
        let cluster = Cluster::start();
        let connector = unique("billing");
        let group = format!("connect-{connector}");
        let topic = cluster.topic_with("-p 2");
        let dead_letters = format!("{topic}{suffix}");
        cluster.run(&format!("topic create {dead_letters} -p 1")).success();
        cluster.await_topic(&dead_letters);
        cluster.run(&format!("group seek {group} --create --to @latest -t {topic} --yes")).success();
        Self { cluster, connector, group, topic, dead_letters }
    }

    fn run(&self, verb: &str, flags: &str) -> Outcome {
        self.cluster.run(&format!("group dead-letters {verb} {} {flags}", self.group))
    }

    fn statuses(&self, flags: &str) -> Value {
        column(&self.run("list", &format!("{flags}-o json")).json()["items"], "status")
    }

    /// Returns a dead letter that is a day old, and has the header `trace` before `headers`.
    fn letter<'a>(&'a self, value: &'a str, headers: &'a Headers) -> Record<'a> {
        let timestamp = Some(Timestamp::new(now_ms() - DAY_MS));
        let record = Record { value: Some(value.as_bytes()), timestamp, ..Record::new(&self.dead_letters) };
        headers.iter().fold(record.header("trace", "7"), |record, (name, value)| record.header(name, value))
    }

    async fn write(&self, records: Vec<Record<'_>>) {
        let producer = Producer::builder(self.cluster.bootstrap()).connect().await.unwrap();
        for record in records {
            producer.send(record).await.unwrap().await.unwrap();
        }
    }

    /// The headers of Kafka Connect for a record of partition 1.
    fn connect_headers(&self, offset: i64) -> Headers {
        vec![
            ("__connect.errors.topic", self.topic.clone().into()),
            ("__connect.errors.partition", "1".into()),
            ("__connect.errors.offset", offset.to_string().into()),
            ("__connect.errors.connector.name", self.connector.clone().into()),
            ("__connect.errors.exception.message", "not JSON".into()),
        ]
    }

    /// Returns the records of partition 1.
    fn records(&self) -> Value {
        let line = format!("consume {} --partition 1 --from @earliest --exit-at-end -o json", self.topic);
        self.cluster.run(&line).success().lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect()
    }
}

/// The headers of Spring for a record of partition 1.
fn spring_headers(group: &str, topic: &str, offset: i64) -> Headers {
    vec![
        ("kafka_dlt-exception-stacktrace", "...".into()),
        ("kafka_dlt-original-topic", topic.into()),
        ("kafka_dlt-original-partition", 1_i32.to_be_bytes().into()),
        ("kafka_dlt-original-offset", offset.to_be_bytes().into()),
        ("kafka_dlt-original-consumer-group", group.into()),
    ]
}

#[tokio::test]
async fn an_applications_dead_letters_go_back_once_and_only_to_its_own_partitions() {
    let app = Application::new(".DLT");
    let Application { cluster, group, topic, dead_letters, .. } = &app;
    let foreign = cluster.topic_with("-p 2");
    cluster.run(&format!("group seek audit-{group} --create --to @latest -t {topic} --yes")).success();

    let source = Record { partition: Some(PartitionId::new(1)), value: Some(b"a"), ..Record::new(topic) };
    app.write(vec![
        source.header("trace", "7"),
        app.letter("a", &spring_headers(group, topic, 0)),
        app.letter("a", &spring_headers(group, topic, 0)),
        app.letter("a", &spring_headers("shipping", topic, 0)),
        app.letter("forged", &spring_headers(group, &foreign, 0)),
        app.letter("bare", &Vec::new()),
        app.letter("b", &app.connect_headers(90)),
        // The topic was re-created, so another record has had this offset too.
        app.letter("c", &app.connect_headers(90)),
    ])
    .await;
    assert_eq!(app.statuses(""), json!(["original", "duplicate", "invalid", "no_origin", "copy", "copy"]));

    let plan = app.run("redrive", "--dry-run");
    let summary = plan.success();
    assert!(summary.contains(&format!("This sends 3 records back to {topic}.")), "{summary}");
    assert!(summary.contains(&format!("again too: audit-{group}.")), "{summary}");
    for named in [format!("{dead_letters}-0@3"), format!("{dead_letters}-0@4"), "shipping".to_owned()] {
        assert!(plan.stderr.contains(&named), "{named} is not in {}", plan.stderr);
    }

    let start_ms = now_ms();
    for flags in ["--limit 1 --yes", "--yes", "--yes"] {
        app.run("redrive", flags).success();
    }

    let records = app.records();
    assert_eq!(column(&records, "value"), json!(["a", "a", "b", "c"]));
    for record in &records.as_array().unwrap()[1..] {
        let headers = json!([{"key": "trace", "value": "7"}, {"key": "ottla.redrive.group", "value": group}]);
        assert_eq!(record["headers"], headers);
        assert!(record["timestamp"].as_i64().unwrap() >= start_ms, "{record}");
    }
    assert_eq!(cluster.run(&format!("consume {foreign} --from @earliest --exit-at-end")).success(), "");

    cluster.run(&format!("topic create {topic}-dlt -p 1")).success();
    cluster.await_topic(&format!("{topic}-dlt"));
    let error = app.run("redrive", "--yes").failure(exit::USAGE);
    assert!(error.contains(&format!("{topic}-dlt, {dead_letters}")), "{error}");
}

#[tokio::test]
async fn the_console_sends_only_the_committed_dead_letters_of_a_named_topic() {
    let app = Application::new("-errors");
    let Application { cluster, group, dead_letters, .. } = &app;
    let mut running = cluster.spawn(&["console", "--listen", "127.0.0.1:0"]);
    let console = Console::at_url(&running.read_line());
    assert_eq!(console.send(&format!("group/dead-letters?id={group}"), &[], None).0, 404);

    let producer = Producer::builder(cluster.bootstrap()).transactional_id(group).connect().await.unwrap();
    producer.init_transactions().await.unwrap();
    let write = async |value: &str, offset: i64| {
        let headers = app.connect_headers(offset);
        producer.begin_transaction().unwrap();
        producer.send(app.letter(value, &headers)).await.unwrap().await.unwrap();
    };
    write("aborted", 1).await;
    producer.abort_transaction().await.unwrap();
    write("first", 2).await;
    producer.commit_transaction().await.unwrap();
    write("second", 3).await;

    let path = format!("group/dead-letters?id={group}&topic={dead_letters}");
    let list = console.until(&path, |list| list["items"][0]["value_text"] == "first");
    assert_eq!(column(&list["items"], "message"), json!(["not JSON"]));
    assert!(list["warnings"][0].as_str().unwrap().contains("open transaction"), "{list}");

    let body = json!({ "group": group, "topic": dead_letters });
    let redrive = || console.post(&format!("groups/redrive?confirm={group}"), &body)["result"]["records"].take();
    assert_eq!(redrive(), 1);
    assert_eq!(redrive(), 0);

    let progress = format!("{group}.ottla-redrive");
    let purpose = console.get(&format!("group?id={progress}"))["ottla_purpose"].take();
    let deletion = cluster.run(&format!("group delete {progress} --dry-run"));
    assert!(deletion.stderr.contains(purpose.as_str().unwrap()), "{deletion:?}");

    producer.commit_transaction().await.unwrap();
    wait_until(|| app.statuses(&format!("--topic {dead_letters} ")) == json!(["copy"]));
    assert_eq!(redrive(), 1);
    assert_eq!(column(&app.records(), "value"), json!(["first", "second"]));
}
