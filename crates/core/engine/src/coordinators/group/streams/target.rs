//! Keeps the inputs of the target assignment up to date, and computes that assignment.

use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::assignor::{self, Candidate, TaskSet};
use super::configure::Configuration;
use super::member::tag;
use super::tasks::Tasks;
use super::{Context, StreamsGroup};
use crate::coordinators::group::modern::{Change, Outcome, Trigger};

impl StreamsGroup {
    /// Returns the configuration of the group's topology for the current topics, or `None` if there is no topology.
    pub(super) fn configuration(&self, cx: &Context<'_>) -> Option<Arc<Configuration>> {
        let topology = self.durable.protocol.topology.as_ref()?;
        let cached = self.transient.configuration.as_ref();
        Some(match cached {
            Some((cached, version)) if *version == cx.version => cached.clone(),
            Some(_) | None => Configuration::of(topology, cx.topics, cached.map(|(cached, _)| cached)),
        })
    }

    /// Checks the topics and the group's configs. Returns a trigger if the result differs from the group's metadata
    /// record in more than the metadata hash. Must be called before the group epoch is bumped.
    pub(super) fn refresh(&mut self, cx: &Context<'_>, out: &mut Outcome) -> Option<Trigger> {
        if let Some(configuration) = self.configuration(cx) {
            self.set_configuration(configuration, cx, out);
        }

        let configs = &mut self.transient.assignment_configs;
        *configs = alloc::vec![("num.standby.replicas", cx.settings.standby_replicas.to_string())];

        if !cx.settings.rack_aware_tags.is_empty() {
            configs.push(("rack.aware.assignment.tags", cx.settings.rack_aware_tags.join(",")));
        }

        let recorded = self.durable.protocol.metadata.as_ref()?;
        if recorded.validated_topology_epoch != self.validated_topology_epoch() {
            return Some(Trigger::TopicsChanged);
        }

        let recorded = recorded.last_assignment_configs.iter().flatten().map(|it| (it.key.as_str(), &it.value));
        let current = self.transient.assignment_configs.iter().map(|(key, value)| (*key, value));
        recorded.ne(current).then_some(Trigger::ConfigChanged)
    }

    /// Caches the configuration, and reports its problem if that is new.
    pub(super) fn set_configuration(&mut self, configuration: Arc<Configuration>, cx: &Context<'_>, out: &mut Outcome) {
        let before = self.transient.configuration.as_ref();
        let is_known = before.is_some_and(|(it, _)| Arc::ptr_eq(it, &configuration) || it.tasks == configuration.tasks);
        if !is_known && let Err(problem) = &configuration.tasks {
            out.changes.push(Change::NotReady { reason: problem.detail() });
        }
        self.transient.configuration = Some((configuration, cx.version));
    }

    /// Returns the topology's epoch if the last [`refresh`](Self::refresh) found that it can run, and otherwise -1.
    pub(super) fn validated_topology_epoch(&self) -> i32 {
        let is_ready = self.transient.configuration.as_ref().is_some_and(|(it, _)| it.tasks.is_ok());
        match &self.durable.protocol.topology {
            Some(topology) if is_ready => topology.record.epoch,
            Some(_) | None => -1,
        }
    }

    /// Returns the target of every member. All targets are empty while the topology cannot run.
    pub(super) fn assign(&self, cx: &Context<'_>) -> Vec<Tasks> {
        let configuration = self.configuration(cx);
        let topology = self.durable.protocol.topology.as_ref();
        let counts = configuration.iter().flat_map(|it| &it.tasks).flatten();
        let sets = counts.map(|(id, count)| {
            let subtopology = topology.and_then(|topology| topology.subtopology(id));
            let has_state = subtopology.is_some_and(|it| !it.state_changelog_topics.is_empty());
            let standbys = if has_state { cx.settings.standby_replicas.unsigned_abs() as usize } else { 0 };
            TaskSet { subtopology: id, count: *count, standbys }
        });

        let members = self.durable.members.iter().map(|(member_id, member)| Candidate {
            process_id: &member.metadata.process_id,
            tags: cx.settings.rack_aware_tags.iter().map(|key| tag(member, key)).collect(),
            target: self.durable.targets.get(member_id),
            offsets: self.transient.task_offsets.get(member_id).map_or(&[], |it| &it.offsets),
        });
        assignor::assign(&members.collect::<Vec<_>>(), &sets.collect::<Vec<_>>())
    }
}
