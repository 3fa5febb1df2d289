//! Plans the topics.

use ottla_client::admin::{ConfigResource, NewTopic, TopicDescription};
use ottla_client::{Admin, ErrorCode};
use ottla_collections::OrdSet;
use ottla_text::shell::Command;

use super::configs::line_of;
use super::error::{Error, Result};
use super::file::{ClusterFile, Topic};
use super::located::Located;
use super::plan::{Action, Plan, Target};
use super::records;
use super::scope::{Kind, Scopes};
use crate::reassign::Move;
use crate::restores::{HIDDEN_TOPIC_HINT, restore_id};
use crate::text::plural;
use crate::topics::is_reserved;

/// As a partition count or a replication factor, selects the broker's default.
const BROKER_DEFAULT: i16 = -1;

/// A controller writes at most 10,000 records for one request, and a new topic needs some for its configs.
const PARTITIONS_PER_REQUEST: i32 = 9_000;
/// librdkafka rejects the metadata of a larger topic. The brokers validate only the first request for a topic, so
/// without a limit, a mistyped count would fill the cluster with partitions that cannot be removed.
const MAX_PARTITIONS: i32 = 100_000;

/// What a plan does with the declared topics that exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ExistingTopics {
    /// Rejects a size that it cannot change, and fills only those that have never had a record.
    Compare,
    /// Accepts any size that a test has given them, and produces their records.
    Fill,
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
        target: &Target,
        scopes: &Scopes,
        mode: ExistingTopics,
    ) -> Result<()> {
        let Some(topics) = &file.topics else { return Ok(()) };
        let admin = &target.admin;
        let metadata = admin.metadata().await?;
        let existing = topics.iter().filter(|it| metadata.topic(&it.name).is_some());
        let mut configs = admin.describe_configs(existing.map(|it| ConfigResource::Topic(it.name.clone()))).await;

        for topic in topics {
            // The controller rejects names that differ only in these characters, because their metrics would collide.
            self.declare(topic, format!("the topic \"{}\"", topic.name.replace(['_', '.'], "[._]")))?;

            if topic.partitions.is_some_and(|count| count > MAX_PARTITIONS) {
                return Err(self.invalid(topic.line, format!("a topic may have at most {MAX_PARTITIONS} partitions")));
            }

            let resource = ConfigResource::Topic(topic.name.clone());
            let Some((current, entries)) = metadata.topic(&topic.name).zip(configs.remove(&resource)) else {
                self.add_new_topic(topic, target).await?;
                continue;
            };

            let entries = entries.map_err(|error| self.failed(topic.line, &format!("describe {resource}"), error))?;
            if mode == ExistingTopics::Compare {
                self.check_replication_factor(topic, current, admin).await?;
            }

            let may_unset = |_: &str| scopes.contains(Kind::TopicConfigs, &topic.name);
            self.add_configs(admin, resource, &topic.configs, &entries, may_unset).await?;
            self.add_partitions(topic, current, mode, admin).await?;

            match mode {
                ExistingTopics::Fill => self.add_records(topic),
                ExistingTopics::Compare => self.add_missing_records(topic, current, target).await?,
            }
        }

        let declared = OrdSet::from_iter(topics.iter().map(|it| it.name.as_str()));
        for topic in metadata.topics.iter().filter(|it| !is_reserved(it) && !declared.contains(&*it.name)) {
            if scopes.contains(Kind::Topics, &topic.name) {
                self.show("topic", &topic.name, None, [Some(plural(topic.partitions.len(), "partition")), None]);
                let task = format!("delete the topic \"{}\"", topic.name);
                self.deleted_topic_ids.push(topic.id);
                self.push(None, task, Action::DeleteTopic(topic.name.to_string()));
            }
        }

        Ok(())
    }

    async fn add_new_topic(&mut self, topic: &'a Located<Topic>, target: &Target) -> Result<()> {
        let name = &topic.name;
        let total = topic.partitions.unwrap_or(BROKER_DEFAULT.into());
        let initial = total.min(PARTITIONS_PER_REQUEST);
        let mut request = NewTopic::new(name)
            .partitions(initial)
            .replication_factor(topic.replication_factor.unwrap_or(BROKER_DEFAULT));
        let configs = self.parse_configs(&topic.configs)?;
        for (key, value) in &configs {
            request = request.config(key, value);
        }

        let mut with_defaults = request.clone();
        for (key, value) in self.new_defaults_of(name).iter().filter(|(key, _)| !topic.configs.contains_key(key)) {
            with_defaults = with_defaults.config(key, value);
        }
        let task = format!("create the topic \"{name}\"");
        let validated = target.admin.validate_topic(with_defaults).await;
        if validated.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::TopicAlreadyExists)) {
            let problem = format!("the topic \"{name}\" exists, but the brokers do not list it for this user");
            let hint = match restore_id(&target.admin, name).await {
                Ok(Some(_)) => HIDDEN_TOPIC_HINT,
                Ok(None) | Err(_) => {
                    "this user needs DESCRIBE and DESCRIBE_CONFIGS on it; if it has just been created, try again"
                }
            };
            return Err(self.conflict(topic.line, problem).hint(hint));
        }

        let failed = |error| self.failed(line_of(&topic.configs, &error).or(topic.line), &task, error);
        let partitions = topic.partition_count().or(validated.map_err(failed)?.partitions);
        self.check_records(topic, partitions, target)?;
        let size = partitions.and_then(|count| usize::try_from(count).ok());
        let size = size.map_or_else(|| "default size".to_owned(), |count| plural(count, "partition"));
        self.show("topic", name, None, [None, Some(size)]);
        for (key, value) in configs {
            self.show("topic", name, Some(&key), [None, Some(value)]);
        }
        self.push(topic.line, task, Action::CreateTopic(request));
        for total in growth_steps(initial, total) {
            self.push(
                topic.line,
                topic.growth_task(),
                Action::AddPartitions { topic: name, total, is_new_topic: true },
            );
        }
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

    /// Fills an existing topic if an earlier run has ended before its first record.
    async fn add_missing_records(
        &mut self,
        topic: &'a Located<Topic>,
        current: &TopicDescription,
        target: &Target,
    ) -> Result<()> {
        let name = &topic.name;
        let declared = topic.records.len();
        if declared == 0 {
            return Ok(());
        }

        let appended = records::count_appended(current, &target.admin).await;
        let appended =
            appended.map_err(|error| self.failed(topic.line, &format!("count the records of \"{name}\""), error))?;
        if appended == 0 {
            let partitions = topic.partition_count().or(current.partitions.len().try_into().ok());
            self.check_records(topic, partitions, target)?;
            self.add_records(topic);
        } else if appended < declared {
            let hint = records::refill_hint(name);
            self.warnings.push(format!("topic {name} has received {appended} of {declared} declared records: {hint}"));
        }
        Ok(())
    }

    fn check_records(&self, topic: &Topic, partitions: Option<i32>, target: &Target) -> Result<()> {
        let Some(producer) = &target.producer else { return Ok(()) };
        let configs = self.parse_configs(&topic.configs)?;

        for (at, fields) in topic.records.iter().enumerate() {
            let task = format!("produce record {} of the topic \"{}\"", at + 1, topic.name);
            let failed = |error: Error| self.failed(fields.line, &task, error);
            let record = records::encode(&topic.name, fields, &self.encoders).map_err(failed)?;
            records::check(&record, &configs, producer.config()).map_err(failed)?;

            // The producer would wait for the partition to be added.
            if let Some((partition, count)) = record.partition.zip(partitions)
                && !(0..count).contains(&partition)
            {
                return Err(failed(Error::invalid(format!("the topic has no partition {partition}"))));
            }
        }
        Ok(())
    }

    async fn add_partitions(
        &mut self,
        topic: &'a Located<Topic>,
        current: &TopicDescription,
        mode: ExistingTopics,
        admin: &Admin,
    ) -> Result<()> {
        let name = &topic.name;
        let count = i32::try_from(current.partitions.len()).unwrap_or(i32::MAX);
        let Some(total) = topic.partition_count().filter(|total| *total != count) else { return Ok(()) };
        if total < count && mode == ExistingTopics::Fill {
            return Ok(());
        }
        if total < count {
            let problem = format!("the topic \"{name}\" has {count} partitions, and partitions cannot be removed");
            return Err(self.conflict(topic.line, problem));
        }

        let task = topic.growth_task();
        let steps = growth_steps(count, total);
        admin.validate_partitions(name, steps[0]).await.map_err(|error| self.failed(topic.line, &task, error))?;

        self.show("topic", name, Some("partitions"), [count, total].map(|it| Some(it.to_string())));
        self.warnings.push(format!("more partitions change the partition of existing keys in topic {name}"));
        for total in steps {
            self.push(topic.line, task.clone(), Action::AddPartitions { topic: name, total, is_new_topic: false });
        }
        Ok(())
    }

    /// Rejects another replication factor, because copying the data needs a throttle and can take hours.
    async fn check_replication_factor(
        &self,
        topic: &Located<Topic>,
        current: &TopicDescription,
        admin: &Admin,
    ) -> Result<()> {
        let Some(declared) = topic.replication_factor.filter(|count| *count != BROKER_DEFAULT) else { return Ok(()) };
        let is_declared = |count: usize| i16::try_from(count) == Ok(declared);
        if is_declared(replication_factor(current, &[])) {
            return Ok(());
        }

        let count = replication_factor(current, &Move::list(admin).await?);
        if is_declared(count) {
            return Ok(());
        }

        let name = &topic.name;
        let error = self.conflict(topic.line, format!("the topic \"{name}\" has {}", plural(count, "replica")));

        let hint = if i16::try_from(count).is_ok_and(|count| count < declared) {
            let replicate = Command::new("partition replicate").option("--topic", name);
            format!("first run `{}`", replicate.option("--replication-factor", declared))
        } else {
            "first remove replicas with `ottla partition move`".to_owned()
        };
        Err(error.hint(hint))
    }
}

impl Topic {
    /// Returns `None` if the file leaves the count to the broker.
    fn partition_count(&self) -> Option<i32> {
        self.partitions.filter(|count| *count != i32::from(BROKER_DEFAULT))
    }

    fn growth_task(&self) -> String {
        format!("add partitions to the topic \"{}\"", self.name)
    }
}

/// Returns the partition count after each of the requests that take a topic from `current` to `total`.
fn growth_steps(mut current: i32, total: i32) -> Vec<i32> {
    let mut steps = Vec::new();
    while current < total {
        current = total.min(current.saturating_add(PARTITIONS_PER_REQUEST));
        steps.push(current);
    }
    steps
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_grows_by_at_most_one_request_at_a_time() {
        assert_eq!(growth_steps(3, 3), [0; 0]);
        assert_eq!(growth_steps(3, 9_003), [9_003]);
        assert_eq!(growth_steps(3, 20_000), [9_003, 18_003, 20_000]);
    }
}
