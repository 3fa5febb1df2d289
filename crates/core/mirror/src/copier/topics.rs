//! Keeps the hidden topics, their partitions and their configs as the source has them.

use std::sync::Arc;

use futures_util::future::join;
use ottla_collections::{OrdMap, OrdSet};
use ottla_protocol::ErrorCode;

use super::obstacles::Task;
use super::{CONFIG_INTERVAL, Copier};
use crate::configs::{changes, new_topic, tombstone_retention_ms};
use crate::error::{Error, Side};
use crate::metadata::{Metadata, Topic, id_of};
use crate::plan::NAME_IS_TAKEN;
use crate::source_view::read_source_view;
use crate::state::{Failure, PartitionState, TopicState};

const MISSING_IN_SOURCE: &str = "the source does not list the topic, so it was deleted or its ACLs have changed. To \
    give up its copy, run `ottla topic delete` in the destination";

impl Copier<'_> {
    /// Reads the metadata of both sides, and creates what the destination lacks.
    pub(super) async fn follow_topics(&mut self) {
        let (source, copies) = join(read_source_view(&self.source, &self.state), self.writer.reader.copies()).await;
        self.source_view = None;

        let source = self.note(Task::ReadSource, source);
        let Some(mut copies) = self.note(Task::ReadDestination, copies) else { return };
        Arc::make_mut(&mut copies).topics.retain(|copy| !self.replaced.contains(&id_of(copy)));
        self.copies = copies;
        let Some(source) = source else { return };
        if self.state.source_cluster_id.is_none() {
            self.state.source_cluster_id.clone_from(&source.cluster_id);
        }

        let selected = OrdSet::from_iter(self.state.settings.selected_topics(&source).cloned());
        let known = self.copies.topics.iter().map(|copy| &copy.name);
        let known = known.chain(self.state.topics.keys()).cloned().chain(self.obstacles.topics());
        let names = OrdSet::from_iter(known.chain(selected.iter().cloned()));

        self.active.clear();
        let mut missing = Vec::new();
        let mut too_small = OrdMap::new();
        for name in names {
            match (source.topic(&name), self.copies.topic(&name).cloned()) {
                (Some(topic), Some(copy)) => {
                    if self.compare(&name, topic, &copy) && copy.partitions.len() < topic.partitions.len() {
                        too_small.insert(name, topic.partitions.len());
                    } else {
                        self.obstacles.clear(&Task::Define(name));
                    }
                }
                (None, Some(_)) => _ = self.note::<()>(Task::Define(name), Err(Error::blocked(MISSING_IN_SOURCE))),
                (Some(_), None) if selected.contains(&name) => missing.push(name),
                (Some(_) | None, None) => {
                    self.forget(&name);
                    self.state.topics.remove(&name);
                }
            }
        }

        self.reserve_names(&source).await;
        self.create_topics(&source, missing).await;
        for (name, count) in too_small {
            let result =
                self.writer.client().admin.create_partitions(&name, count.try_into().unwrap_or(i32::MAX)).await;
            self.note(Task::Define(name), Side::Destination.own(result));
            self.sync_soon();
        }

        self.copy_configs().await;
        self.source_view = Some(source);
    }

    /// Brings the state of a topic up to date with both sides. Returns whether it can be copied.
    fn compare(&mut self, name: &Arc<str>, source: &Topic, copy: &Topic) -> bool {
        if self.state.topics.get(name).is_none_or(|state| state.copy_id != id_of(copy)) {
            self.begin_copy(name, source, copy);
        }

        let state = self.state.topics.get_mut(name).expect("the copy has begun");
        if is_recreated(state, source) && state.failure != Some(Failure::Recreated) {
            // A request by name may have met the new topic first, and taken it for a truncated one.
            state.failure = None;
            self.fail(name, Failure::Recreated);
            return false;
        }
        if state.failure.is_some() {
            return false;
        }

        // An upgrade of the source gives its topics ids.
        if state.source_id.is_zero() {
            state.source_id = id_of(source);
        }

        let count = source.partitions.len().min(copy.partitions.len()).max(state.partitions.len());
        state.partitions.resize_with(count, PartitionState::default);
        self.active.insert(Arc::clone(name));
        true
    }

    fn begin_copy(&mut self, name: &Arc<str>, source: &Topic, copy: &Topic) {
        let began_at = self.source.env.now().wall;
        let replaces_exposed = self.state.topics.get(name).is_some_and(|old| old.is_exposed || old.replaces_exposed);
        let state = TopicState {
            copy_id: id_of(copy),
            source_id: id_of(source),
            began_at,
            replaces_exposed,
            ..TopicState::default()
        };
        if let Some(deleted) = self.state.topics.insert(Arc::clone(name), state) {
            self.replaced.insert(deleted.copy_id);
        }

        self.forget(name);
        self.groups.start_over();
        self.save_soon();
    }

    /// A copy gets its configs when it is created, because it must never exist with the wrong cleanup policy.
    async fn create_topics(&mut self, source: &Metadata, names: Vec<Arc<str>>) {
        let mut topics = Vec::new();
        for (name, described) in self.source.describe_configs(names).await {
            match described {
                Ok(described) => {
                    let configs = self.defaults.translate(&described, &self.state.settings).configs;
                    let partitions = source.topic(&name).map_or(0, |topic| topic.partitions.len());
                    topics.push(new_topic(self.writer.name(), &self.state.settings, &name, partitions, configs));
                }
                Err(error) => _ = self.note::<()>(Task::Define(name), Err(error)),
            }
        }

        for (name, result) in Side::Destination.own_each(self.writer.client().admin.create_topics(topics).await) {
            // The topic may also be an earlier attempt, which the metadata will show soon.
            let is_taken = result.as_ref().is_err_and(|error| error.code() == Some(ErrorCode::TopicAlreadyExists));
            let result = if is_taken { Err(Error::blocked(NAME_IS_TAKEN)) } else { result };
            if self.note(Task::Define(name), result).is_some() {
                self.sync_soon();
            }
        }
    }

    /// Copies the configs of new topics, and from time to time those of all.
    async fn copy_configs(&mut self) {
        let is_due = self.now() >= self.due.configs;
        if is_due {
            self.due.configs = self.now() + CONFIG_INTERVAL;
        }

        let names = self.active.iter().filter(|name| is_due || !self.configured.contains(*name));
        let mut wanted = OrdMap::new();
        let mut altered = OrdMap::new();
        for (name, described) in self.source.describe_configs(Vec::from_iter(names.cloned())).await {
            let described = match described {
                Ok(described) => described,
                Err(error) => {
                    self.note::<()>(Task::Configure(name), Err(error));
                    continue;
                }
            };

            let configs = self.defaults.translate(&described, &self.state.settings).configs;
            let state = self.state.topics.get_mut(&name).expect("an active topic has a state");
            let retentions = [state.tombstone_retention_ms, tombstone_retention_ms(&described)];
            state.tombstone_retention_ms = retentions.into_iter().flatten().min();

            if configs != state.configs {
                altered.insert(Arc::clone(&name), changes(&state.configs, &configs));
            }
            wanted.insert(name, configs);
        }

        let mut results = self.writer.client().alter_configs(altered).await;
        for (name, configs) in wanted {
            if self.note(Task::Configure(Arc::clone(&name)), results.remove(&name).unwrap_or(Ok(()))).is_some() {
                self.state.topics.get_mut(&name).expect("an active topic has a state").configs = configs;
                self.configured.insert(name);
            }
        }
    }
}

/// Without topic ids, only a lower number of partitions shows here that a topic is new. Its logs are checked later.
fn is_recreated(state: &TopicState, source: &Topic) -> bool {
    let lacks_ids = state.source_id.is_zero() || source.id.is_none();
    state.has_other_source(id_of(source)) || (lacks_ids && source.partitions.len() < state.partitions.len())
}
