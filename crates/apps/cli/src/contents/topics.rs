//! Plans the topics.

use std::collections::BTreeSet;

use ottla_client::Admin;
use ottla_client::admin::{ConfigResource, NewTopic, TopicDescription};
use ottla_operations::reassign::Move;

use super::configs::line_of;
use super::file::{ClusterFile, Topic};
use super::located::Located;
use super::plan::{Action, Plan};
use super::records;
use super::scope::{Kind, Scopes};
use crate::error::{Error, Exit, Result};
use crate::units::plural;

/// What a plan does with the declared topics that exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ExistingTopics {
    /// Rejects a size that it cannot change, and produces no records.
    Compare,
    /// Accepts any size that a test has given them, and produces their records.
    Fill,
}

/// Returns whether a topic belongs to the brokers or to a tool such as the schema registry. Such a topic is neither
/// exported nor pruned.
pub(crate) fn is_reserved(topic: &TopicDescription) -> bool {
    topic.is_internal || topic.name.starts_with('_')
}

/// Returns the lowest number of replicas that a partition of the topic has once the `moves` have completed.
pub(super) fn replication_factor(topic: &TopicDescription, moves: &[Move]) -> usize {
    let targets = Vec::from_iter(moves.iter().filter(|it| *it.topic == *topic.name));
    let partitions = (0..).zip(&topic.partitions);
    let resting = partitions.filter(|(index, _)| targets.iter().all(|it| it.partition != *index));
    resting.map(|(_, it)| it.replicas.len()).chain(targets.iter().map(|it| it.to.len())).min().unwrap_or(0)
}

impl<'a> Plan<'a> {
    pub(super) async fn add_topics(
        &mut self,
        file: &'a ClusterFile,
        admin: &Admin,
        scopes: &Scopes,
        mode: ExistingTopics,
    ) -> Result<()> {
        let Some(topics) = &file.topics else { return Ok(()) };
        let metadata = admin.metadata().await?;
        let existing = topics.iter().filter(|it| metadata.topic(&it.name).is_some());
        let mut configs = admin.describe_configs(existing.map(|it| ConfigResource::Topic(it.name.clone()))).await;
        for topic in topics {
            // The controller rejects names that differ only in these characters, because their metrics would collide.
            self.declare(topic, format!("the topic \"{}\"", topic.name.replace(['_', '.'], "[._]")))?;
            let resource = ConfigResource::Topic(topic.name.clone());
            let Some((current, entries)) = metadata.topic(&topic.name).zip(configs.remove(&resource)) else {
                self.add_new_topic(topic, admin).await?;
                continue;
            };
            let entries = entries.map_err(|error| self.failed(topic.line, &format!("describe {resource}"), error))?;
            if mode == ExistingTopics::Compare {
                self.check_replication_factor(topic, current, admin).await?;
            }
            let may_unset = |_: &str| scopes.contains(Kind::TopicConfigs, &topic.name);
            self.add_configs(admin, resource, &topic.configs, &entries, may_unset).await?;
            self.add_partitions(topic, current, mode)?;
            if mode == ExistingTopics::Fill {
                self.add_records(topic);
            }
        }
        let declared = BTreeSet::from_iter(topics.iter().map(|it| it.name.as_str()));
        for topic in metadata.topics.iter().filter(|it| !is_reserved(it) && !declared.contains(&*it.name)) {
            if scopes.contains(Kind::Topics, &topic.name) {
                self.show("topic", &topic.name, None, [Some(plural(topic.partitions.len(), "partition")), None]);
                let task = format!("delete the topic \"{}\"", topic.name);
                self.push(None, task, Action::DeleteTopic(topic.name.to_string()));
            }
        }
        Ok(())
    }

    async fn add_new_topic(&mut self, topic: &'a Located<Topic>, admin: &Admin) -> Result<()> {
        let name = &topic.name;
        // -1 selects the broker's default.
        let mut request = NewTopic::new(name)
            .partitions(topic.partitions.unwrap_or(-1))
            .replication_factor(topic.replication_factor.unwrap_or(-1));
        let configs = self.parse_configs(&topic.configs)?;
        for (key, value) in &configs {
            request = request.config(key, value);
        }
        let task = format!("create the topic \"{name}\"");
        let validated = admin.validate_topic(request.clone()).await;
        let failed = |error| self.failed(line_of(&topic.configs, &error).or(topic.line), &task, error);
        let partitions = topic.partitions.or(validated.map_err(failed)?.partitions);
        self.check_records(topic, partitions)?;
        let size = partitions.and_then(|count| usize::try_from(count).ok());
        let size = size.map_or_else(|| "default size".to_owned(), |count| plural(count, "partition"));
        self.show("topic", name, None, [None, Some(size)]);
        for (key, value) in configs {
            self.show("topic", name, Some(&key), [None, Some(value)]);
        }
        self.push(topic.line, task, Action::CreateTopic(request));
        self.add_records(topic);
        Ok(())
    }

    fn add_records(&mut self, topic: &'a Located<Topic>) {
        let name = &topic.name;
        if !topic.records.is_empty() {
            self.show("topic", name, Some("records"), [None, Some(topic.records.len().to_string())]);
            self.push(topic.line, format!("fill the topic \"{name}\""), Action::ProduceRecords(topic));
        }
    }

    fn check_records(&self, topic: &Topic, partitions: Option<i32>) -> Result<()> {
        for (at, fields) in topic.records.iter().enumerate() {
            let task = format!("produce record {} of the topic \"{}\"", at + 1, topic.name);
            let failed = |error: Error| self.failed(fields.line, &task, error);
            let record = records::encode(&topic.name, fields, &self.encoders).map_err(failed)?;
            // The producer would wait for the partition to be added.
            if let Some((partition, count)) = record.partition.zip(partitions)
                && !(0..count).contains(&partition)
            {
                return Err(failed(Error::usage(format!("the topic has no partition {partition}"))));
            }
        }
        Ok(())
    }

    fn add_partitions(
        &mut self,
        topic: &'a Located<Topic>,
        current: &TopicDescription,
        mode: ExistingTopics,
    ) -> Result<()> {
        let name = &topic.name;
        let count = i32::try_from(current.partitions.len()).unwrap_or(i32::MAX);
        let Some(total) = topic.partitions.filter(|total| *total != count) else { return Ok(()) };
        if total < count && mode == ExistingTopics::Fill {
            return Ok(());
        }
        if total < count {
            let problem = format!("the topic \"{name}\" has {count} partitions, and partitions cannot be removed");
            return Err(self.invalid(topic.line, problem).with_exit(Exit::Conflict));
        }
        self.show("topic", name, Some("partitions"), [count, total].map(|it| Some(it.to_string())));
        self.warnings.push(format!("more partitions change the partition of existing keys in topic {name}"));
        let task = format!("add partitions to the topic \"{name}\"");
        self.push(topic.line, task, Action::AddPartitions { topic: name, total });
        Ok(())
    }

    /// Rejects another replication factor, because copying the data needs a throttle and can take hours.
    async fn check_replication_factor(
        &self,
        topic: &Located<Topic>,
        current: &TopicDescription,
        admin: &Admin,
    ) -> Result<()> {
        let Some(declared) = topic.replication_factor else { return Ok(()) };
        let is_declared = |count: usize| i16::try_from(count) == Ok(declared);
        if is_declared(replication_factor(current, &[])) {
            return Ok(());
        }
        let count = replication_factor(current, &Move::list(admin).await?);
        if is_declared(count) {
            return Ok(());
        }
        let name = &topic.name;
        let error = self.invalid(topic.line, format!("the topic \"{name}\" has {}", plural(count, "replica")));
        let hint = if i16::try_from(count).is_ok_and(|count| count < declared) {
            format!("first run `ottla partition replicate --topic {name} --replication-factor {declared}`")
        } else {
            "first remove replicas with `ottla partition move`".to_owned()
        };
        Err(error.with_exit(Exit::Conflict).hint(hint))
    }
}
