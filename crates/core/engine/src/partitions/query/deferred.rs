//! Holds a ListOffsets request back until the records that `acks=1` has acknowledged are flushed.
//!
//! With one replica, Apache Kafka's end offset includes every acknowledged record, and programs rely on that. Here such
//! a record is committed one flush after its acknowledgement (ADR 0043).

use alloc::string::String;
use alloc::vec::Vec;

use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::ListOffsetsRequest;

use super::Queries;
use crate::context::Context;
use crate::interface::input::{Request, RequestId};
use crate::metadata::{TopicRef, Viewer, locate_for};
use crate::replica::{Replica, Replicas};

/// A ListOffsets request whose lookups have not started.
#[derive(Debug)]
pub(super) struct OffsetsRequest {
    pub(super) id: RequestId,
    pub(super) version: i16,
    pub(super) client_id: Option<String>,
    pub(super) body: ListOffsetsRequest,
    /// The high watermarks that the request waits for.
    awaited: Vec<(LogId, Offset)>,
}

impl Queries {
    /// Starts a ListOffsets request.
    pub(crate) fn list_offsets(
        &mut self,
        request: &Request,
        body: ListOffsetsRequest,
        replicas: &Replicas,
        cx: &mut Context<'_>,
    ) {
        let logs = body.topics.iter().flat_map(|topic| {
            let locate = |index| locate_for(Viewer::Client, cx.image, TopicRef::Name(&topic.name), index).ok();
            topic.partitions.iter().map(|partition| partition.partition_index).filter_map(locate)
        });
        let awaited = logs.filter_map(|log| Some((log, replicas.get(log)?.end_of_unflushed_acks()?))).collect();

        let Request { id, version, .. } = *request;
        let request = OffsetsRequest { id, version, client_id: request.client_id.clone(), body, awaited };
        self.serve_or_defer(request, replicas, cx);
    }

    /// Continues the requests that wait for a replica. Must be called when that replica may have changed or is gone.
    pub(crate) fn resume_deferred(&mut self, log: LogId, replicas: &Replicas, cx: &mut Context<'_>) {
        let Some(requests) = self.deferred.remove(&log) else { return };
        for request in requests {
            self.serve_or_defer(request, replicas, cx);
        }
    }

    fn serve_or_defer(&mut self, mut request: OffsetsRequest, replicas: &Replicas, cx: &mut Context<'_>) {
        while let Some(&(log, end)) = request.awaited.last() {
            let is_awaited =
                |replica: &Replica| replica.end_of_unflushed_acks().is_some() && replica.high_watermark() < end;
            if replicas.get(log).is_some_and(is_awaited) {
                self.deferred.entry(log).or_default().push(request);
                return;
            }

            request.awaited.pop();
        }

        self.look_up_offsets(request, replicas, cx);
    }
}
