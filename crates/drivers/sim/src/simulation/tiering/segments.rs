//! Compares the remote segments with the committed logs.

use std::ops::Range;

use bytes::Bytes;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::records::batches;
use ottla_storage_api::log::LogState;
use ottla_storage_api::remote::SegmentState;

use super::super::{Anomaly, Machine, Simulation, dump};

impl Simulation {
    /// Applies the writes that have reached the store, and checks each of them.
    pub(in crate::simulation) fn apply_bucket_writes(&mut self) {
        let bucket = self.tiering.bucket.clone();
        let mut store = bucket.store();
        while let Some(write) = store.pop_due(self.now) {
            self.anomalies.extend(self.check_write(&write.key, store.objects.get(&write.key), write.content.as_ref()));
            if write.content.is_some() && self.is_being_deleted(&write.key) {
                self.tiering.late_objects.insert(write.key.clone());
            }
            store.apply(write);
        }
    }

    /// Checks that an object may change from `old` to `new`. `None` means that it does not exist.
    pub(in crate::simulation) fn check_write(
        &self,
        key: &str,
        old: Option<&Bytes>,
        new: Option<&Bytes>,
    ) -> Option<Anomaly> {
        let anomaly = |name, why: &str| Some(Anomaly { name, detail: format!("{key} {why}") });
        if old.zip(new).is_some_and(|(old, new)| old != new) && !key.ends_with("/heartbeat") {
            return anomaly("unsafe-write", "was overwritten with other bytes");
        }

        // `wrong-restore` checks the objects of the backup.
        if key.starts_with("ottla/") {
            return None;
        }

        let (stem, suffix) = key.rsplit_once('.')?;
        let Some(listed) = self.tiering.segments.get(stem) else {
            return anomaly("unsafe-write", "belongs to no segment in __remote_log_metadata");
        };

        let log = listed.segment.log;
        let offsets = listed.segment.offsets.clone();

        // An upload may finish just after a later leader has uploaded the same records, and has decided to delete it.
        let is_needed = || {
            let others = self.tiering.finished(log).filter(|(other, _)| *other != stem).map(|(_, it)| &it.offsets);
            let from = offsets.start.max(self.highest_start(log));
            let end = others.fold(from, |end, other| if other.contains(&end) { other.end } else { end });
            self.metadata.has_topic(log.topic_id) && end < offsets.end
        };

        match new {
            None if listed.was_finished && is_needed() => {
                anomaly("unsafe-write", "was deleted, but has the only remote copy of records in the log")
            }
            Some(new) if suffix == "log" && !self.has_committed_batches(log, offsets.clone(), new) => {
                anomaly("wrong-segment", &format!("differs from the committed batches at {offsets:?}"))
            }
            // A replica that starts after all batches of a transaction never learns of it.
            Some(_) if self.ledger.has_open_batch(log, self.highest_start(log).get()..offsets.end.get()) => {
                anomaly("wrong-segment", "ends above the last stable offset")
            }
            _ => None,
        }
    }

    /// Returns whether `object` consists of the committed batches at `offsets`, or of what a deletion has left of them.
    fn has_committed_batches(&self, log: LogId, offsets: Range<Offset>, object: &[u8]) -> bool {
        let committed = self.tiering.committed(log, offsets);
        let start = self.highest_start(log);

        let mut found = batches(object);
        let has_all = batches(&committed).flatten().all(|expected| {
            found.next().is_some_and(|batch| batch.is_ok_and(|batch| dump::is_same_batch(&expected, &batch, start)))
        });
        has_all && found.next().is_none()
    }

    /// Returns whether an object belongs to a segment of a deleted topic, or to one whose deletion has started.
    pub(super) fn is_being_deleted(&self, key: &str) -> bool {
        let listed = key.rsplit_once('.').and_then(|(stem, _)| self.tiering.segments.get(stem));
        listed.is_some_and(|listed| {
            listed.state >= SegmentState::DeleteStarted || !self.metadata.has_topic(listed.segment.log.topic_id)
        })
    }

    /// Checks `remote-gap`. A replica may not know yet that another one has deleted records, so those are not required.
    pub(in crate::simulation) fn find_remote_gap(&self) -> Option<Anomaly> {
        self.metadata.partitions().find_map(|(log, ..)| {
            let end = self.machines.iter().filter_map(|machine| machine.local_start_of(log)).max()?;
            self.find_gap(log, self.highest_start(log), end)
        })
    }

    pub(super) fn find_gap(&self, log: LogId, mut from: Offset, end: Offset) -> Option<Anomaly> {
        let store = self.tiering.bucket.store();
        let exists =
            |stem| ["log", "indexes", "rsm-manifest"].map(|it| store.objects.contains_key(&format!("{stem}.{it}")));
        for (stem, segment) in self.tiering.finished(log) {
            if segment.offsets.contains(&from) && exists(stem) == [true; 3] {
                from = segment.offsets.end;
            }
        }

        (from < end).then(|| {
            let detail = format!("{log}: a replica's files start at {end}, but no remote segment has offset {from}");
            Anomaly { name: "remote-gap", detail }
        })
    }

    /// Returns all batches of a replica, from the bucket and from its disk.
    pub(in crate::simulation) fn dump_both_tiers(&self, machine: &Machine, log: LogId) -> Bytes {
        let local = machine.dump(log.topic_id, log.partition.get());
        let Some((start, end)) = machine.start_of(log).zip(machine.local_start_of(log)).filter(|it| it.0 < it.1) else {
            return local;
        };

        let store = self.tiering.bucket.store();
        let mut all = Vec::new();
        let mut next = Offset::ZERO;
        for (stem, _) in self.tiering.finished(log).filter(|(_, segment)| segment.offsets.end > start) {
            for batch in store.objects.get(&format!("{stem}.log")).into_iter().flat_map(|it| batches(it)).flatten() {
                if (next..end).contains(&batch.header().base_offset) {
                    all.extend_from_slice(batch.bytes());
                    next = batch.header().next_offset();
                }
            }
        }

        [all.into(), local].concat().into()
    }

    /// Checks the recovered state of a log whose first records are remote, such as a follower's that has skipped them.
    pub(in crate::simulation) fn check_state_after_remote_records(&mut self, at: usize, log: LogId, state: &LogState) {
        let remote = self.tiering.committed(log, Offset::ZERO..state.local_log_start_offset);
        let bytes = [remote, self.machines[at].dump(log.topic_id, log.partition.get())].concat().into();
        let (headers, _) = dump::headers(log, &bytes);

        // The disk may have failed, or the node may have stopped, since the log was opened.
        if headers.last().is_some_and(|last| last.next_offset() == state.log_end_offset) {
            let node = self.machines[at].node_id();
            let local = state.local_log_start_offset..state.log_end_offset;
            let found = dump::compare_state_from(self.highest_start(log), state, log, &headers);
            let locate = |it: Anomaly| Anomaly { detail: format!("node {node} with {local:?} of {}", it.detail), ..it };
            self.anomalies.extend(found.into_iter().map(locate));
        }
    }
}
