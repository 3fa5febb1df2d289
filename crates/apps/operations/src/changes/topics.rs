//! Creates, grows and deletes topics.

use ottla_client::admin::{CreatedTopic, Metadata, NewTopic, Results, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, Result};

use crate::plan::{Approved, ChangePlan, Facts};
use crate::undo::Undo;

/// The number of topics that share one timeout. They are reported before the next ones are deleted.
const TOPICS_PER_DELETION: usize = 100;

/// Creates a topic.
#[derive(Debug)]
pub struct TopicCreation {
    topic: NewTopic,
    /// The topic with the cluster's defaults, once that has been previewed.
    previewed: Option<CreatedTopic>,
}

impl TopicCreation {
    /// Plans to create `topic`.
    #[must_use]
    pub const fn new(topic: NewTopic) -> Self {
        Self { topic, previewed: None }
    }

    /// Returns the topic as the cluster would create it.
    ///
    /// # Errors
    /// Fails if the cluster would reject it.
    pub async fn preview(&mut self, admin: &Admin) -> Result<CreatedTopic> {
        let topic = admin.validate_topic(self.topic.clone()).await?;
        self.previewed = Some(topic.clone());
        Ok(topic)
    }
}

impl ChangePlan for TopicCreation {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let current = admin.validate_topic(self.topic.clone()).await;
        let exists = current.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::TopicAlreadyExists));
        facts.require(!exists, || "the topic has been created".to_owned());

        let shape = |topic: &CreatedTopic| (topic.partitions, topic.replication_factor);
        let current = shape(&current?);
        let is_same = self.previewed.as_ref().is_none_or(|previewed| shape(previewed) == current);
        facts.require(is_same, || "the defaults for new topics have changed".to_owned());
        Ok(())
    }
}

impl Approved<TopicCreation> {
    /// Creates the topic.
    ///
    /// # Errors
    /// See [`create_topic`](ottla_client::admin::AdminCalls::create_topic).
    pub async fn apply(self, admin: &Admin) -> Result<CreatedTopic> {
        admin.create_topic(self.0.topic).await
    }
}

/// Adds partitions to a topic.
#[derive(Debug)]
pub struct PartitionAddition {
    /// The topic before the change.
    pub topic: TopicDescription,
    /// The number of partitions afterwards.
    pub total: i32,
}

impl ChangePlan for PartitionAddition {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        let name = &self.topic.name;
        let metadata = require_same_topics(admin, std::slice::from_ref(&self.topic), facts).await?;
        let count = metadata.topic(name).map(|topic| topic.partitions.len());
        facts.require(count == Some(self.topic.partitions.len()), || format!("topic {name} has got more partitions"));
        Ok(())
    }
}

impl Approved<PartitionAddition> {
    /// Adds the partitions.
    ///
    /// # Errors
    /// See [`create_partitions`](ottla_client::admin::AdminCalls::create_partitions).
    pub async fn apply(self, admin: &Admin) -> Result<()> {
        admin.create_partitions(&self.topic.name, self.total).await
    }
}

/// Deletes topics, with whatever records they have by then.
#[derive(Debug)]
pub struct TopicDeletion {
    /// The topics.
    pub topics: Vec<TopicDescription>,
    /// What the backup does for them.
    pub undo: Undo,
}

impl ChangePlan for TopicDeletion {
    type Client = Admin;
    type Error = Error;

    async fn check_facts(&self, admin: &mut Admin, facts: &mut Facts) -> Result<()> {
        require_same_topics(admin, &self.topics, facts).await?;

        if matches!(self.undo, Undo::Possible(_)) {
            let is_possible = matches!(Undo::read(admin).await, Undo::Possible(_));
            facts.require(is_possible, || "the backup may no longer undo the deletion".to_owned());
        }
        Ok(())
    }
}

impl Approved<TopicDeletion> {
    /// Deletes the topics, and passes each to `on_deleted` as soon as it is gone.
    pub async fn apply(self, admin: &Admin, mut on_deleted: impl FnMut(&TopicDescription)) -> Results<String, ()> {
        let mut results = Results::new();
        for topics in self.topics.chunks(TOPICS_PER_DELETION) {
            let names = topics.iter().map(|topic| topic.name.to_string()).collect();
            let outcomes = admin.delete_topics(names).await;

            topics.iter().filter(|topic| outcomes[&*topic.name].is_ok()).for_each(&mut on_deleted);
            results.extend(outcomes);
        }
        results
    }
}

/// Requires that each name still belongs to the same topic, and returns the current metadata.
pub(super) async fn require_same_topics(
    admin: &Admin,
    topics: &[TopicDescription],
    facts: &mut Facts,
) -> Result<Metadata> {
    let metadata = admin.metadata_with_hidden_topics().await?;
    for TopicDescription { name, id, .. } in topics {
        let current = metadata.topic(name);
        facts.require(current.is_some(), || format!("topic {name} has been deleted"));
        facts.require(current.is_none_or(|it| it.id == *id), || format!("topic {name} has been re-created"));
    }
    Ok(metadata)
}
