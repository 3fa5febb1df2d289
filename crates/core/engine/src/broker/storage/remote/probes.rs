//! A replica deletes local records only after it has found their segments in its own broker's store.
//!
//! `__remote_log_metadata` shows that a leader has uploaded them, but not where. The brokers may have different URLs,
//! or a directory that they do not share.

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_storage_api::log::StorageError;
use ottla_storage_api::remote::{RemoteJob, RemoteOutcome, RemoteSegment};

use super::retries::{back_off, has_lasted};
use super::status::{Operation, has_store_failed};
use super::{Remote, start};
use crate::broker::storage::retention;
use crate::context::{Context, RemoteTimer};
use crate::replica::{Replica, Replicas};

/// The number of jobs that run at a time, and of the segments in one job.
const MAX_PROBES: usize = 4;
const MAX_SEGMENTS: usize = 64;

/// Returns the first segments that keep a replica from deleting local records.
fn unseen_segments(replica: &Replica) -> Vec<Arc<RemoteSegment>> {
    let links = replica.lineage().into_iter().flat_map(|lineage| lineage.from(replica.stored_end()));
    let uploaded_end = replica.uploaded_end();
    let uploaded = links.take_while(|link| link.offsets.end <= uploaded_end);
    uploaded.take(MAX_SEGMENTS).map(|link| Arc::clone(&link.segment)).collect()
}

impl Remote {
    pub(super) fn advance_probe(&mut self, replica: &Replica) {
        if replica.stored_end() < replica.uploaded_end() {
            self.probes.push(replica.log);
        } else {
            self.health.clear(replica.log, Operation::Probe);
        }
    }

    pub(super) fn start_probes(&mut self, replicas: &Replicas, cx: &mut Context<'_>) {
        while let Some(log) = self.probes.pop(MAX_PROBES, cx.now.mono) {
            let Some((task, replica)) = self.tasks.get_mut(&log).zip(replicas.get(log)) else { continue };
            let segments = unseen_segments(replica);
            if !task.is_probing && !task.probe_backoff.is_running(cx.now.mono) && !segments.is_empty() {
                task.is_probing = true;
                self.probes.on_started();
                start(RemoteJob::Probe(segments), cx);
            }
        }
    }

    pub(super) fn on_probed(
        &mut self,
        segments: &[Arc<RemoteSegment>],
        result: &Result<RemoteOutcome, StorageError>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let log = segments[0].log;
        self.probes.on_ended(has_store_failed(result), cx);

        let Some(task) = self.tasks.get_mut(&log) else { return };
        task.is_probing = false;

        let Some(replica) = replicas.get_mut(log) else { return };
        match result {
            Ok(_) => {
                task.probe_backoff.reset();
                replica.on_segments_found(segments);
                self.advance_probe(replica);
                retention::apply_to(log, replicas, cx);
            }
            Err(_) if has_store_failed(result) => self.probes.push(log),
            Err(error) => {
                back_off(&mut task.probe_backoff, RemoteTimer::Partition(log), cx);
                // At first, the leader may just have deleted the segment.
                if has_lasted(&task.probe_backoff) {
                    self.health.fail(log, Operation::Probe, &error.detail, replicas, cx);
                }
            }
        }
    }
}
