//! The topology of the streams group, and the state in which the group must end.

use ottla_protocol::messages::streams_group_heartbeat_request::{Subtopology, TopicInfo, Topology};

use super::{Plan, PlannedTopic, Simulation};

/// Returns one subtopology per planned topic, with that topic's name as its id.
pub(super) fn topology(plan: &Plan) -> Topology {
    let subtopology = |topic: &PlannedTopic| Subtopology {
        subtopology_id: topic.name.to_string(),
        source_topics: vec![topic.name.to_string()],
        ..Default::default()
    };
    let mut subtopologies: Vec<_> = plan.topics.iter().map(subtopology).collect();

    // Only a task with state has standbys. As in Apache Kafka, a changelog does not grow with its source topic.
    if !plan.adds_partitions {
        let replication_factor = plan.replication_factor();
        let changelog = TopicInfo { name: "changelog".to_owned(), replication_factor, ..Default::default() };
        subtopologies[0].state_changelog_topics.push(changelog);
    }

    Topology { subtopologies, ..Default::default() }
}

impl Simulation {
    /// Returns whether all members of the streams group, if there is one, have the same epoch, and every task is active
    /// on exactly one of them.
    pub(super) fn is_streams_group_stable(&self) -> bool {
        let members: Vec<_> = self.clients.iter().filter_map(|entry| entry.client.streams_assignment()).collect();
        let Some((first_epoch, _)) = members.first() else { return true };

        let has_one_owner = |topic: &str, partition| {
            let tasks = members.iter().flat_map(|(_, tasks)| tasks);
            tasks.filter(|task| *task.topic == *topic && task.partition == partition).count() == 1
        };
        members.iter().all(|(epoch, _)| epoch == first_epoch)
            && self.topics.iter().all(|topic| (0..topic.partitions).all(|it| has_one_owner(&topic.name, it)))
    }
}
