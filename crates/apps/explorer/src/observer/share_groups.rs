//! Samples what the partition leaders know about the share groups, for which the engine emits no events.

use ottla_engine::time::Mono;
use ottla_protocol::ids::NodeId;
use ottla_sim::simulation::ManualSimulation;

use super::Observer;
use crate::contract::{Detail, Id, Name, RecordLock};
use crate::recording::Recording;

impl Observer {
    /// Records the member id of a new consumer in a share group.
    pub(crate) fn joined_share_group(&mut self, group: &Name, member: &Name, member_id: &str) {
        self.share_members.insert(member_id.to_owned(), member.clone());
        self.joined(Id::Consumer(group.clone(), member.clone()), member_id.to_owned());
    }

    /// Records each change of a share group's start offset or locks.
    pub(crate) fn sample_share_groups(&self, sim: &ManualSimulation, recording: &mut Recording) {
        let mut changes = Vec::new();
        let state = recording.state();
        for group in state.groups.iter().filter(|it| it.is_share) {
            for ((part, partition), known) in
                state.partitions().filter(|(part, _)| part.topic == group.topic).zip(&group.offsets)
            {
                let Some(leader) = partition.leader else { continue };
                let node = sim.machine_of(NodeId::new(leader)).and_then(|machine| sim.node(machine));
                let loaded = node.into_iter().flat_map(|(node, _)| node.share_partitions(Mono::from_micros(0)));
                let mut loaded = loaded.filter(|it| it.group == group.id);
                let status = loaded.find(|it| self.user_partition(&it.partition).as_ref() == Some(&part));

                // A leader unloads an idle share-partition, and loses the locks when it stops.
                let Some(start) = status.as_ref().map(|it| it.start_offset.get()).or(known.committed) else { continue };

                let locks = status.iter().flat_map(|it| &it.holders).filter_map(|holder| {
                    let member = self.share_members.get(&*holder.member_id)?.clone();
                    Some(RecordLock { offset: holder.first_offset.get(), member })
                });

                let locks: Vec<_> = locks.collect();
                if (Some(start), &locks) != (known.committed, &known.locks) {
                    changes.push((leader, Detail::ShareSampled { group: group.id.clone(), part, start, locks }));
                }
            }
        }

        for (leader, detail) in changes {
            recording.record(Id::Broker(leader), detail);
        }
    }
}
