//! Moves replicas off the disks that are above the limit.
//!
//! A disk sheds replicas until it is a margin below the limit, so that it does not cross the limit again right away.
//! Each step moves the smallest replica that is enough, or else the largest. That takes few moves, and copies little
//! more than necessary.

use alloc::vec::Vec;

use ottla_collections::Order as _;

use crate::draft::{Draft, Urgency, disk_goal_percent};
use crate::layout::Disk;
use crate::outcome::Reason;

/// A smaller replica frees too little to be worth a move.
const MIN_BYTES: u64 = 1 << 20;

pub(crate) fn relieve(draft: &mut Draft<'_>) {
    for (id, broker) in &draft.layout.brokers {
        let source = draft.index_of(*id).expect("the draft has all registered brokers");
        for disk in &broker.disks {
            relieve_disk(draft, source, disk);
        }
    }
}

fn relieve_disk(draft: &mut Draft<'_>, source: usize, disk: &Disk) {
    let layout = draft.layout;
    let size = |partition: &usize| layout.partitions[*partition].known_bytes();

    // The earlier goals may already free enough.
    let (mut staying, leaving): (Vec<usize>, Vec<usize>) =
        disk.partitions.iter().partition(|it| draft.replicas(**it).contains(&source));
    let leaving_bytes = leaving.iter().map(size).fold(0, u64::saturating_add);
    if disk.bytes_above(draft.max_disk_percent) <= leaving_bytes {
        return;
    }

    let mut excess_bytes = disk.bytes_above(disk_goal_percent(draft.max_disk_percent)) - leaving_bytes;
    staying.retain(|it| draft.may_move_optionally(*it) && size(it) >= MIN_BYTES);
    staying.order_by_key(size);

    while excess_bytes > 0 && !staying.is_empty() {
        let index = staying.partition_point(|it| size(it) < excess_bytes).min(staying.len() - 1);
        let partition = staying.remove(index);

        if let Some(target) = draft.best_target(partition, Some(source), Urgency::Optional)
            && draft.keeps_racks(partition, source, target)
        {
            draft.replace(partition, source, target, Reason::DiskUsage(draft.brokers[source].id));
            excess_bytes = excess_bytes.saturating_sub(size(&partition));
        }
    }
}
