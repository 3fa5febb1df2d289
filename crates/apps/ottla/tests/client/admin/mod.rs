//! The admin client, and the commands that are built on it.

mod apply;
mod changes;
mod cluster;
mod configs;
mod dead_letters;
mod export;
mod groups;
mod library;
mod malformed;
mod partitions;
mod retention;
mod share_groups;
mod topics;
mod transactions;

use ottla_client::{Admin, Consumer, Producer, Record};
use serde_json::Value;

use crate::harness::{Outcome, unique};
use crate::testkit::Cluster;

impl Cluster {
    /// Runs a command whose arguments contain no spaces.
    fn run(&self, line: &str) -> Outcome {
        self.ottla(&Vec::from_iter(line.split(' ')))
    }

    /// Runs a command that must succeed, and returns the items of its JSON output.
    #[track_caller]
    fn items(&self, line: &str) -> Value {
        self.run(&format!("{line} -o json")).json()["items"].take()
    }

    /// Creates a topic with a unique name, and with these flags of `topic create`.
    #[track_caller]
    fn topic_with(&self, flags: &str) -> String {
        let topic = unique("topic");
        self.run(&format!("topic create {topic} {flags}")).success();
        self.await_topic(&topic);
        topic
    }

    /// Returns one field of each of a topic's partitions.
    #[track_caller]
    fn partitions(&self, topic: &str, field: &str) -> Value {
        column(&self.items(&format!("topic describe {topic}"))[0]["partitions"], field)
    }

    async fn admin_client(&self) -> Admin {
        Admin::builder(self.bootstrap()).connect().await.unwrap()
    }

    /// Subscribes a `read_committed` consumer that never commits, so that the lag of its group stays as it is.
    async fn member(&self, group: &str, protocol: &str, topic: &str) -> Consumer {
        let builder = Consumer::builder(self.bootstrap()).group_id(group).client_id("reader").auto_commit(false);
        let builder = builder.set("group.protocol", protocol).set("isolation.level", "read_committed");
        let mut consumer = builder.connect().await.unwrap();
        consumer.subscribe([topic]).unwrap();
        consumer
    }

    /// Appends one batch per timestamp to a partition.
    async fn append(&self, topic: &str, partition: i32, timestamps: impl IntoIterator<Item = i64>) {
        let producer = Producer::builder(self.bootstrap()).connect().await.unwrap();
        for timestamp in timestamps {
            let record = Record::new(topic).partition(partition).timestamp(timestamp).value("v");
            producer.send(record).await.unwrap().await.unwrap();
        }
    }
}

/// Returns one field of each item.
fn column(items: &Value, field: &str) -> Value {
    items.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}
