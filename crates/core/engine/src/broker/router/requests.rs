//! Routes client requests to their handlers.

use alloc::boxed::Box;
use alloc::vec::Vec;

use ottla_protocol::ErrorCode;
use ottla_protocol::ids::LogId;
use ottla_protocol::messages::{
    CreateTopicsRequest, FetchRequest, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
};

use super::Broker;
use crate::api::{GroupBody, ReplicaBody, Route, ShareStateBody, TransactionBody};
use crate::broker::channel::{Purpose, cause_of};
use crate::context::Context;
use crate::describe;
use crate::describe::View;
use crate::interface::controller::{ControllerRequest, Requester};
use crate::interface::event::Cause;
use crate::interface::input::{ConnectionId, Request, RequestId};
use crate::metadata::{Image, OFFSETS_TOPIC, Viewer};
use crate::partitions::query::{self, LogDirsRequest};
use crate::replica::{Acks, Marker, MarkerSlot, Waiter};

const SAME_ROUTE: &str = "the API table routes a request only to a handler that accepts it";

impl Broker {
    /// Passes a request from a broker listener to the handler of its route.
    pub(crate) fn handle_request(&mut self, route: Route, mut request: Box<Request>, cx: &mut Context<'_>) {
        match route {
            Route::Replicas => {
                let body = ReplicaBody::take(&mut request.body).expect(SAME_ROUTE);
                self.serve_from_replicas(&mut request, body, cx);
            }
            Route::Groups => {
                let body = GroupBody::take(&mut request.body).expect(SAME_ROUTE);
                self.coordinators.groups.handle(&request, body, &mut self.shared.replicas, &mut self.verifier, cx);

                if let Some((group, topics)) = self.coordinators.groups.take_topics_to_create() {
                    let body = CreateTopicsRequest { topics, ..Default::default() };
                    self.shared.channel.send(Purpose::StreamsTopics(group), cause_of(&request), body);
                }
            }
            Route::Transactions => {
                let body = TransactionBody::take(&mut request.body).expect(SAME_ROUTE);
                self.coordinators.serve_transaction(&request, body, &self.shared, cx);
            }
            Route::ShareState => {
                let body = ShareStateBody::take(&mut request.body).expect(SAME_ROUTE);
                self.coordinators.serve_share_state(request.id, body, cx);
            }
            Route::Metadata => self.look_up(request, cx),
            Route::Controller => {
                let from = Requester::Client(request.id);
                let cause = cause_of(&request);
                let Request { version, body, .. } = *request;
                self.shared.channel.forward(ControllerRequest { from, cause, version, body });
            }
            Route::Quorum | Route::Authentication | Route::Envelope => {
                unreachable!("the node serves the {route:?} route")
            }
        }
    }

    /// Drops a parked request whose client has disconnected. Produce requests are not cancelled.
    pub(crate) fn forget(&mut self, id: RequestId, cx: &mut Context<'_>) {
        self.coordinators.forget_request(id, cx);
        self.fetches.forget(id, cx);
        self.shares.forget(id);
        self.queries.forget(id, cx);
        self.auto_create.forget(id);
        self.logs.forget_request(id);
    }

    /// Ends the share sessions of a connection.
    pub(crate) fn on_connection_closed(&mut self, connection: ConnectionId, cx: &mut Context<'_>) {
        self.shares.on_connection_closed(connection, cx);
        self.coordinators.transactions.on_connection_closed(connection);
        self.coordinators.groups.shared.poll_timeouts.on_connection_closed(connection);
        self.coordinators.groups.shared.lookups.on_connection_closed(connection);
        self.coordinators.groups.end_run(connection, cx);
    }

    fn serve_from_replicas(&mut self, request: &mut Request, body: ReplicaBody, cx: &mut Context<'_>) {
        let id = request.id;
        match body {
            ReplicaBody::Produce(body) => {
                self.produces.begin(request, body, &mut self.shared.replicas, &mut self.verifier, cx)
            }
            ReplicaBody::Fetch(body) => self.fetch(request, body, cx),
            ReplicaBody::ShareFetch(body) => self.shares.share_fetch(request, &body, &self.shared.replicas, cx),
            ReplicaBody::ShareAcknowledge(body) => {
                self.shares.share_acknowledge(request, &body, &self.shared.replicas, cx)
            }
            ReplicaBody::ListOffsets(body) => self.queries.list_offsets(request, body, &self.shared.replicas, cx),
            ReplicaBody::DeleteRecords(body) => {
                self.queries.delete_records(request, body, &mut self.shared.replicas, cx)
            }
            ReplicaBody::DescribeLogDirs(body) => self.queries.log_dirs(id, LogDirsRequest::Describe(body), cx),
            ReplicaBody::AlterReplicaLogDirs(body) => self.queries.log_dirs(id, LogDirsRequest::Alter(body), cx),
            ReplicaBody::OffsetForLeaderEpoch(body) => {
                cx.respond(id, self.offset_for_leader_epoch(body, cx.image).into());
            }
            ReplicaBody::DescribeProducers(body) => {
                let response = query::describe_producers(Viewer::of(request), body, &self.shared.replicas, cx.image);
                cx.respond(id, response.into());
            }
            ReplicaBody::WriteTxnMarkers(body) => {
                for (slot, target) in self.markers.begin(request, &body, cx) {
                    if let Err(code) = target.and_then(|(log, marker)| self.append_marker(log, marker, slot, cx)) {
                        self.markers.on_written(slot, Err(code), cx);
                    }
                }
            }
        }
    }

    fn append_marker(
        &mut self,
        log: LogId,
        marker: Marker,
        slot: MarkerSlot,
        cx: &mut Context<'_>,
    ) -> Result<(), ErrorCode> {
        let replica = self.shared.replicas.get_mut(log).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if &*replica.name.topic == OFFSETS_TOPIC {
            // Write through the group coordinator, which must apply the marker and its own writes in log order.
            self.coordinators.groups.write_marker(log, marker, slot, cx);
        } else {
            let mut done = Vec::new();
            replica.append(marker, Acks::All, Waiter::Marker(slot), cx.now, &mut done, cx.effects);
            self.complete(&mut done, cx);
        }

        Ok(())
    }

    /// Serves OffsetForLeaderEpoch for a client or for the local controller.
    pub(crate) fn offset_for_leader_epoch(
        &self,
        request: OffsetForLeaderEpochRequest,
        image: &Image,
    ) -> OffsetForLeaderEpochResponse {
        query::offset_for_leader_epoch(request, &self.shared.replicas, |log| self.logs.is_log_dir_missing(log), image)
    }

    /// Serves a Fetch from a consumer or follower. A follower's fetch also updates its replication progress.
    fn fetch(&mut self, request: &mut Request, body: FetchRequest, cx: &mut Context<'_>) {
        self.propagate_replica_changes();
        if let Some((id, follower)) = self.fetches.begin(request, body, cx) {
            // Without an authorizer, any client can claim any replica id.
            if let Some(follower) = follower
                && cx.image.brokers.contains_key(&follower)
            {
                self.stalls.on_follower_fetch(follower);
                self.heartbeats.on_follower_fetch(follower);
            }

            self.serve_fetch(id, cx);
        }
    }

    /// Resumes parked fetches from followers that learned of a partition or leader epoch before this broker did.
    pub(super) fn serve_early_followers(&mut self, log: LogId, cx: &mut Context<'_>) {
        for id in self.fetches.take_awaiting(log, &self.shared.replicas, cx) {
            self.serve_fetch(id, cx);
        }
    }

    fn serve_fetch(&mut self, id: RequestId, cx: &mut Context<'_>) {
        for (log, position) in self.fetches.positions(id, &self.shared.replicas, cx) {
            let is_in_sync =
                self.shared.replicas.get(log).is_some_and(|replica| replica.isr().contains(&position.node));
            self.with_replica(log, cx, |replica, done, cx| {
                let cause = Cause::Follower(position.node);
                (replica.on_follower_fetch(position, cause, cx.now, done, cx.effects, &mut cx.events), None)
            });

            self.check_low_watermark(log, cx);
            if !is_in_sync {
                self.isr.maybe_propose(log, &mut self.shared, cx);
            }
        }

        self.fetches.serve(id, &self.shared.replicas, cx);
    }

    /// Continues the deletions that wait for a partition's low watermark. Must be called when that may have advanced.
    pub(super) fn check_low_watermark(&mut self, log: LogId, cx: &mut Context<'_>) {
        self.queries.advance_deletions(log, &self.shared.replicas, cx);
        self.remote.check_low_watermark(log, &self.shared.replicas, cx);
    }

    /// Serves a request from the metadata image, after auto-creating the topics that it needs.
    fn look_up(&mut self, request: Box<Request>, cx: &mut Context<'_>) {
        let missing = self.auto_create.create_needed_topics(&request, &self.static_config, &mut self.shared, cx);
        if missing.is_empty() {
            self.respond_from_image(&request, Vec::new(), cx);
        } else {
            self.auto_create.wait(request, missing);
        }
    }

    pub(super) fn respond_from_image(&mut self, request: &Request, after_open: Vec<LogId>, cx: &mut Context<'_>) {
        if after_open.is_empty() && describe::try_defer(request, &self.static_config, cx) {
            return;
        }

        let view = View { image: cx.image, config: &self.static_config, request, loggers: cx.events.loggers() };
        let body = describe::handle_read_request(view).expect(SAME_ROUTE);
        self.logs.respond_after_open(request.id, body, after_open, cx);
    }
}
