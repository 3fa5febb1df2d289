//! Projects topics, partitions and their replicas.

use ottla_collections::Order as _;

use super::{LEADER_TAIL_MAX, TAIL_LEN, extend_tail, keep_last};
use crate::contract::Detail::*;
use crate::contract::{
    Cell, Damage, DamageStatus, Event, Id, Partition, Rec, Replica, State, Topic, TransactionStatus,
};

pub(super) fn apply(state: &mut State, event: &Event, cell_of: impl Fn(Rec) -> Cell) -> Option<()> {
    match &event.detail {
        TopicConfigured { topic, min_isr, lag_max_us, config } => {
            if state.topic(topic).is_none() {
                state.topics.push(Topic { id: topic.clone(), ..Topic::default() });
            }

            let topic = state.topic_mut(topic)?;
            topic.min_isr = *min_isr;
            topic.lag_max_us = *lag_max_us;
            topic.config = config.clone();
        }
        PartitionCreated { part, replicas, leader, isr } => {
            let topic = state.topic_mut(&part.topic)?;
            topic.rf = replicas.len();
            topic.partitions.push(Partition {
                id: part.partition,
                leader: *leader,
                isr: isr.clone(),
                replicas: replicas.iter().copied().map(empty_replica).collect(),
                ..Partition::default()
            });
        }
        ReassignmentStarted { part, replicas, adding, removing } => {
            assign(state.partition_mut(part)?, replicas, adding, removing);
        }
        ReassignmentFinished { part, replicas, isr } => {
            let partition = state.partition_mut(part)?;
            assign(partition, replicas, &[], &[]);
            partition.isr.clone_from(isr);

            // Like Kafka's tools, report the replication factor of the first partition.
            if part.partition == 0 {
                state.topic_mut(&part.topic)?.rf = replicas.len();
            }
        }
        _ => {
            let subject = event.subject();
            let (Id::Partition(part) | Id::Replica(part, _)) = &subject else { return None };
            let partitions = state.topic(&part.topic)?.partitions.len().max(1);

            let partition = state.partition_mut(part)?;
            if let Id::Replica(_, broker) = subject {
                // The leaders of a topic share a budget, so that a large topic does not enlarge every frame.
                let share = if partition.leader == Some(broker) { 2 * LEADER_TAIL_MAX / partitions } else { 0 };
                let mut logs = partition.replicas.iter_mut().chain(&mut partition.former_replicas);
                let replica = logs.find(|it| it.id == broker)?;
                apply_to_replica(replica, event, cell_of);
                keep_last(&mut replica.tail, share.clamp(TAIL_LEN, LEADER_TAIL_MAX));
            }

            apply_to_partition(partition, event);
        }
    }

    Some(())
}

fn empty_replica(id: i32) -> Replica {
    Replica { id, leo: Some(0), flushed: Some(0), segments: vec![0], ..Replica::default() }
}

fn assign(partition: &mut Partition, replicas: &[i32], adding: &[i32], removing: &[i32]) {
    let logs = &mut partition.former_replicas;
    logs.append(&mut partition.replicas);

    let take = |id: &i32| logs.extract_if(.., |log| log.id == *id).next().unwrap_or_else(|| empty_replica(*id));
    partition.replicas = replicas.iter().map(take).collect();
    partition.adding = adding.to_vec();
    partition.removing = removing.to_vec();
}

fn apply_to_partition(partition: &mut Partition, event: &Event) {
    match &event.detail {
        LeaderElected { to, epoch, .. } => {
            partition.leader = Some(*to);
            partition.epoch = *epoch;

            let shared_end = partition.replica_mut(*to).and_then(|leader| leader.diverges_at.take().or(leader.leo));
            for replica in partition.replicas.iter_mut().filter(|it| it.id != *to && it.leo > shared_end) {
                replica.diverges_at = replica.diverges_at.into_iter().chain(shared_end).min();
            }
        }
        PartitionOffline { epoch, .. } => {
            partition.leader = None;
            partition.epoch = *epoch;
        }
        IsrShrunk { isr, .. } | IsrExpanded { isr, .. } => partition.isr.clone_from(isr),
        ElrChanged { elr, .. } => partition.elr.clone_from(elr),
        HighWatermarkAdvanced { to, lso, .. } => {
            partition.hw = *to;
            partition.lso = *lso;
        }
        Appended { top_key, .. } => partition.top_key.clone_from(top_key),
        Lost { acked: true, cells, .. } => extend_tail(&mut partition.lost, cells.iter().cloned()),
        // Keep the partition's offsets when a disk loses data. The next leader starts from the same high watermark.
        Truncated { fault: Some(_), .. } => return,
        Copied { broker, .. } | Marked { broker, .. } if partition.leader != Some(*broker) => return,
        _ => {}
    }

    if let Some(&Replica { start, leo: Some(leo), records, .. }) = partition.leader.and_then(|id| partition.replica(id))
    {
        partition.start = start;
        partition.hw = partition.hw.min(leo).max(start);
        partition.leo = leo;
        partition.lso = partition.lso.clamp(start, partition.hw);
        partition.records = records;
    }
}

fn apply_to_replica(replica: &mut Replica, event: &Event, cell_of: impl Fn(Rec) -> Cell) {
    append(&mut replica.tail, event, cell_of);
    match &event.detail {
        Appended { leo, .. } | Copied { leo, .. } => {
            replica.leo = Some(*leo);
            replica.records += event.recs.len();
        }
        Marked { offset, .. } => replica.leo = Some(offset + 1),
        Rolled { segment, .. } if !replica.segments.contains(segment) => {
            replica.segments.push(*segment);
            // The broker flushes the previous segment in the background.
            replica.flushed = replica.flushed.max(Some(*segment));
        }
        Flushed { to, .. } => replica.flushed = Some(*to),
        LogDeleted { broker, .. } => *replica = empty_replica(*broker),
        &Corrupted { from, to, .. } => replica.damage = Some(Damage { from, to, status: DamageStatus::Undetected }),
        &DamageFound { from, to, .. } => replica.damage = Some(Damage { from, to, status: DamageStatus::Repairing }),
        &Unrepairable { from, to, .. } => {
            replica.damage = Some(Damage { from, to, status: DamageStatus::Unrepairable })
        }
        Repaired { .. } => replica.damage = None,
        Truncated { to, tail, .. } => {
            replica.start = replica.start.min(*to);
            replica.leo = Some(*to);
            replica.tail.clone_from(tail);
            replica.segments.retain(|base| base <= to);
            replica.flushed = replica.flushed.min(Some(*to));
            replica.damage.take_if(|damage| damage.from >= *to);
        }
        Expired { new_start, .. } => {
            replica.start = *new_start;
            replica.leo = replica.leo.max(Some(*new_start));
            replica.tail.retain(|cell| cell.offset >= *new_start);
            replica.segments.retain(|base| base >= new_start);
            replica.damage.take_if(|damage| damage.to <= *new_start);
        }
        Compacted { to, tail, .. } => {
            let before = std::mem::replace(&mut replica.tail, tail.clone());
            replica.removed.extend(before.into_iter().filter(|it| it.rec.is_some_and(|rec| event.recs.contains(&rec))));
            replica.removed.order_by_key(|cell| cell.offset);
            keep_last(&mut replica.removed, TAIL_LEN);
            replica.segments.retain(|base| base >= to);
        }
        CaughtUp { at_us, .. } => replica.caught_up_us = Some(*at_us),
        _ => {}
    }

    if matches!(event.detail, Truncated { .. } | Expired { .. } | Compacted { .. }) {
        replica.records -= event.recs.len();
        replica.removed.retain(|cell| replica.start <= cell.offset && Some(cell.offset) < replica.leo);
    }

    if matches!(event.detail, Truncated { .. } | Copied { .. }) {
        replica.diverges_at = None;
    }
    if replica.segments.first() != Some(&replica.start) {
        replica.segments.insert(0, replica.start);
    }
}

/// Returns all cells of a log, of which the state has only the last. `events` are those whose subject is its replica.
pub(crate) fn whole_log<'a>(events: impl Iterator<Item = &'a Event>, cell_of: impl Fn(Rec) -> Cell) -> Vec<Cell> {
    let mut cells: Vec<Cell> = Vec::new();
    for event in events {
        match &event.detail {
            Truncated { to, .. } => truncate(&mut cells, *to),
            Expired { new_start, .. } => cells.retain(|cell| cell.offset >= *new_start),
            Compacted { offsets, .. } => cells.retain(|cell| offsets.binary_search(&cell.offset).is_err()),
            LogDeleted { .. } => cells.clear(),
            _ => append(&mut cells, event, &cell_of),
        }
    }

    cells
}

/// Adds the records or the marker that an event has written, if any.
fn append(cells: &mut Vec<Cell>, event: &Event, cell_of: impl Fn(Rec) -> Cell) {
    match &event.detail {
        Appended { base, epoch, txn_pid, .. } | Copied { base, epoch, txn_pid, .. } => {
            let cell = |(offset, rec): (i64, &Rec)| written_cell(cell_of(*rec), offset, *epoch, *txn_pid);
            let is_gap =
                |offset: &i64| matches!(&event.detail, Copied { gaps, .. } if gaps.binary_search(offset).is_ok());
            cells.extend((*base..).filter(|it| !is_gap(it)).zip(&event.recs).map(cell));
        }
        &Marked { offset, epoch, pid, is_commit, .. } => {
            end_transaction(cells, pid, is_commit);
            cells.push(marker(offset, epoch, pid, is_commit));
        }
        _ => {}
    }
}

/// Removes the cells at and above offset `to`.
pub(crate) fn truncate(cells: &mut Vec<Cell>, to: i64) {
    let removed = cells.split_off(cells.partition_point(|cell| cell.offset < to));
    // A transaction whose marker is truncated is open again.
    for marker in removed.iter().filter(|cell| cell.rec.is_none()) {
        let own = cells.iter_mut().rev().filter(|cell| cell.txn_pid == marker.txn_pid);
        own.take_while(|cell| cell.rec.is_some()).for_each(|cell| cell.txn = Some(TransactionStatus::Open));
    }
}

/// Adds the offset and leader epoch to a record's cell. `txn_pid` is the producer id if the record is transactional.
pub(crate) fn written_cell(record: Cell, offset: i64, epoch: i32, txn_pid: Option<i64>) -> Cell {
    Cell { offset, epoch, txn: txn_pid.map(|_| TransactionStatus::Open), txn_pid, ..record }
}

pub(crate) fn marker(offset: i64, epoch: i32, pid: i64, is_commit: bool) -> Cell {
    let txn = if is_commit { TransactionStatus::CommitMarker } else { TransactionStatus::AbortMarker };
    Cell { offset, epoch, txn: Some(txn), txn_pid: Some(pid), ..Cell::default() }
}

/// Marks the records of a producer's open transaction as committed or aborted. Returns those records, oldest first.
pub(crate) fn end_transaction(cells: &mut [Cell], pid: i64, is_commit: bool) -> Vec<Rec> {
    let own = cells.iter_mut().rev().filter(|cell| cell.txn_pid == Some(pid));
    let mut ended = Vec::new();
    for cell in own.take_while(|cell| cell.txn == Some(TransactionStatus::Open)) {
        cell.txn = Some(if is_commit { TransactionStatus::Committed } else { TransactionStatus::Aborted });
        ended.extend(cell.rec);
    }

    ended.reverse();
    ended
}
