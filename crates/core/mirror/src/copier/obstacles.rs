//! The tasks that are failing, and that the copy keeps trying.

use std::sync::Arc;
use std::time::Duration;

use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_text::abbreviate;

use crate::error::Error;

/// A failure that ends within this time, as in a failover, is not reported.
const GRACE: Duration = Duration::from_secs(20);

/// Something that can fail for a while.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Task {
    ReadSource,
    ReadDestination,
    /// Creating the copy of a topic, or its partitions, and finding the topic in the source.
    Define(Arc<str>),
    Configure(Arc<str>),
    /// Making a copy readable, or reporting its failure to its readers.
    Expose(Arc<str>),
    Reserve,
    Fetch(TopicPartition),
    Append(TopicPartition),
    Trim(TopicPartition),
    Groups,
}

/// The latest error of each failing task, and since when it fails.
#[derive(Debug, Default)]
pub(super) struct Obstacles(OrdMap<Task, (Duration, Error)>);

impl Obstacles {
    pub(super) fn add(&mut self, task: Task, error: Error, now: Duration) {
        let since = self.0.get(&task).map_or(now, |(since, _)| *since);
        self.0.insert(task, (since, error));
    }

    pub(super) fn clear(&mut self, task: &Task) {
        self.0.remove(task);
    }

    pub(super) fn clear_topic(&mut self, topic: &str) {
        self.0.retain(|task, _| task.topic() != Some(topic));
    }

    /// Returns the topics that have an obstacle.
    pub(super) fn topics(&self) -> impl Iterator<Item = Arc<str>> {
        self.0.keys().filter_map(Task::topic).map(Arc::from)
    }

    pub(super) fn lasting(&self, now: Duration) -> Vec<String> {
        describe(self.0.iter().filter(|(_, (since, _))| now >= *since + GRACE))
    }

    pub(super) fn all(&self) -> Vec<String> {
        describe(self.0.iter())
    }
}

impl Task {
    fn topic(&self) -> Option<&str> {
        match self {
            Self::Define(topic) | Self::Configure(topic) | Self::Expose(topic) => Some(topic),
            Self::Fetch(partition) | Self::Append(partition) | Self::Trim(partition) => Some(&partition.topic),
            Self::ReadSource | Self::ReadDestination | Self::Reserve | Self::Groups => None,
        }
    }

    /// Returns a verb and its object.
    fn words(&self) -> (&'static str, String) {
        match self {
            Self::ReadSource | Self::ReadDestination => ("read", "the metadata".to_owned()),
            Self::Define(topic) => ("copy", topic.to_string()),
            Self::Configure(topic) => ("copy the configs of", topic.to_string()),
            Self::Expose(topic) => ("let clients read", topic.to_string()),
            Self::Reserve => ("reserve", "the names of the source's topics".to_owned()),
            Self::Fetch(partition) => ("fetch", partition.to_string()),
            Self::Append(partition) => ("write", partition.to_string()),
            Self::Trim(partition) => ("delete old records of", partition.to_string()),
            Self::Groups => ("copy", "the offsets of groups".to_owned()),
        }
    }
}

/// Returns one sentence for all tasks of a kind that have the same error.
fn describe<'a>(obstacles: impl Iterator<Item = (&'a Task, &'a (Duration, Error))>) -> Vec<String> {
    let mut objects = OrdMap::<_, Vec<String>>::new();
    for (task, (_, error)) in obstacles {
        let (verb, object) = task.words();
        objects.entry((verb, error.to_string())).or_default().push(object);
    }

    let sentences = objects.into_iter();
    sentences.map(|((verb, error), objects)| format!("cannot {verb} {}: {error}", abbreviate(&objects))).collect()
}
