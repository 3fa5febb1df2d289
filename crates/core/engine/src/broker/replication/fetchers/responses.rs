//! Handles a leader's responses to the replica fetcher.

use bytes::Bytes;
use ottla_extension::tags::{ARRIVAL_TAG, ERASED_BELOW_TAG, OMISSIONS_TAG};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, LogId, NodeId, Offset};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchResponse, ListOffsetsResponse, ResponseBody};
use ottla_storage_api::log::OffsetAndEpoch;

use super::partitions::is_throttled;
use super::{BoundQuery, FetchedPartition, Fetcher, Fetchers, InFlight, LogBound, backoff_delays};
use crate::context::Context;
use crate::interface::event::{Cause, EventKind};
use crate::interface::peer::{CallId, FetcherId};
use crate::primitives::coverage;
use crate::replica::{Proposer, Replica, Replicas, Source};

/// How long a new replica tries to skip the remote records that its leader still has, before it copies them.
const SKIP_TIMEOUT_MS: i64 = 5000;

/// What a Fetch response has revealed about the leader's log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LeaderProgress {
    pub(crate) high_watermark: Offset,
    /// Whether the leader could read its log.
    pub(crate) is_served: bool,
}

impl Fetchers {
    /// Handles a leader's response, or the request's failure (`None`). Returns a successful Fetch response, whose
    /// partitions the caller must pass to [`Self::on_partition_data`].
    pub(crate) fn on_response(
        &mut self,
        call: CallId,
        response: Option<ResponseBody>,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Option<(FetcherId, FetchResponse)> {
        let matches_id = |in_flight: &InFlight| match in_flight {
            InFlight::Fetch(sent) | InFlight::ListOffsets(sent, _) | InFlight::Probe(sent) => *sent == call,
        };
        let (&id, fetcher) = self.by_id.iter_mut().find(|(_, it)| it.in_flight.as_ref().is_some_and(matches_id))?;
        cx.events.set_cause(Cause::Leader(id.leader));
        self.due.insert(id);
        fetcher.probes.on_result(response.is_some(), cx);

        match (fetcher.in_flight.take(), response) {
            // A probe is not part of the session.
            (Some(InFlight::Probe(_)), _) => {}
            (Some(InFlight::Fetch(_)), Some(ResponseBody::Fetch(response))) => {
                return fetcher.on_fetch_response(&response, cx).then_some((id, response));
            }
            (Some(InFlight::ListOffsets(_, query)), Some(ResponseBody::ListOffsets(response))) => {
                fetcher.backoff.reset();
                self.on_list_offsets_response(id, query, &response, replicas, cx);
            }
            _ => {
                // The leader may or may not have received the request, so the session state is unknown.
                fetcher.session.restart();
                fetcher.backoff.record_failure(cx.now.mono, backoff_delays(cx));
            }
        }

        None
    }

    /// Appends a partition's records, or handles its error or diverging epoch.
    pub(crate) fn on_partition_data(
        &mut self,
        id: FetcherId,
        log: LogId,
        data: &PartitionData,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) -> Option<LeaderProgress> {
        let fetcher = self.by_id.get_mut(&id).expect("a response never removes its fetcher");
        let sent = fetcher.session.sent_position(log)?;
        let partition = fetcher.partitions.get_mut(&log)?;
        let replica = replicas.get_mut(log)?;

        // Discard stale data: the leader, its epoch or the local log end offset may have changed since the request.
        if !replica.fetch_position().is_some_and(|position| position.has_same_offset_and_epoch(&sent)) {
            if data.error_code == 0 {
                fetcher.session.rejoin(log);
            }
            return None;
        }

        let now = cx.now;
        let delays = backoff_delays(cx);
        let code = ErrorCode::from_code(data.error_code);
        if code == Some(ErrorCode::OffsetOutOfRange) {
            fetcher.queries.push(BoundQuery { log, bound: LogBound::Latest, position: sent });
            return None;
        }

        if code == Some(ErrorCode::OffsetMovedToTieredStorage)
            || (code == Some(ErrorCode::None) && may_skip(replica, data, partition, cx))
        {
            fetcher.session.rejoin(log);
            fetcher.queries.push(BoundQuery { log, bound: LogBound::LatestTiered, position: sent });
            return None;
        }

        if code == Some(ErrorCode::CorruptMessage) {
            let part = replica.name.clone();
            let leader = id.leader;
            let reason = "a batch is corrupt".into();
            cx.events.report(Cause::Node, || EventKind::FetchedRecordsRejected { part, leader, reason });
        }

        if code != Some(ErrorCode::None) {
            partition.backoff.record_failure(now.mono, delays);

            // An Ottla leader that cannot read its log has still compared it with this one, and sends its offsets.
            let is_damaged = matches!(code, Some(ErrorCode::CorruptMessage | ErrorCode::KafkaStorageError));
            let is_verified = Offset::from_wire(data.log_start_offset).is_some_and(|start| start < sent.from);
            if !is_damaged || !is_verified {
                return None;
            }

            let high_watermark = Offset::from_wire(data.high_watermark)?;
            coverage::FOLLOWER_HAS_DAMAGED_LEADER.hit();
            return Some(LeaderProgress { high_watermark, is_served: false });
        }

        if let Some(end_offset) = Offset::from_wire(data.diverging_epoch.end_offset) {
            coverage::FOLLOWER_HAS_DIVERGED.hit();
            let leader_epoch = LeaderEpoch::new(data.diverging_epoch.epoch);
            if !replica.truncate_to_diverging_epoch(OffsetAndEpoch { leader_epoch, end_offset }, cx.effects) {
                partition.backoff.record_failure(now.mono, delays);
            }
            return None;
        }

        let log_start_offset = Offset::from_wire(data.log_start_offset).unwrap_or_default();
        if replica.reset_if_unverifiable(log_start_offset, cx.effects) {
            // The log is being reset, so this response's high watermark cannot be applied. Rejoin the session to make
            // the leader send the high watermark again.
            coverage::FOLLOWER_RESETS_UNVERIFIABLE_LOG.hit();
            fetcher.session.rejoin(log);
            return None;
        }

        let omissions = OMISSIONS_TAG.read(&data.unknown_tagged_fields);
        if omissions.is_some_and(|omissions| replica.may_have_missed(omissions)) {
            if !refetch(replica, log_start_offset, id.leader, cx) {
                partition.backoff.record_failure(now.mono, delays);
            }
            fetcher.session.rejoin(log);
            return None;
        }

        let bytes: Bytes = data.records.as_ref().and_then(|records| records.in_memory().cloned()).unwrap_or_default();
        if is_throttled(replica, cx) {
            self.throttle.record(now.mono, bytes.len() as u64);
        } else if replica.is_follower_throttled() {
            self.throttle.record_exempt(now.mono, bytes.len() as u64);
        }

        let high_watermark = Offset::from_wire(data.high_watermark);
        let undescribed = Source::Undescribed { high_watermark: high_watermark.unwrap_or_default() };
        let source = omissions.map_or(undescribed, Source::Described);
        let arrived_at = ARRIVAL_TAG.read(&data.unknown_tagged_fields);
        if let Err(reason) = replica.append_fetched(&bytes, source, arrived_at, now, cx.effects) {
            partition.backoff.record_failure(now.mono, delays);
            let part = replica.name.clone();
            cx.events.report(Cause::Node, || EventKind::FetchedRecordsRejected { part, leader: id.leader, reason });
            return None;
        }

        partition.backoff.forget_failures();
        let erased_below = ERASED_BELOW_TAG.read(&data.unknown_tagged_fields).unwrap_or(log_start_offset);
        replica.follow_log_start(log_start_offset, erased_below, cx.effects);
        Some(LeaderProgress { high_watermark: high_watermark?, is_served: true })
    }

    /// Resolves `OFFSET_OUT_OF_RANGE`. If the local log extends past the leader's log end offset, it is truncated. If
    /// the local log ends before the leader's log start offset, it is reset.
    fn on_list_offsets_response(
        &mut self,
        id: FetcherId,
        query: BoundQuery,
        response: &ListOffsetsResponse,
        replicas: &mut Replicas,
        cx: &mut Context<'_>,
    ) {
        let BoundQuery { log, bound, position } = query;
        let fetcher = self.by_id.get_mut(&id).expect("a response never removes its fetcher");
        let Some(replica) = replicas.get_mut(log) else { return };

        // Ignore a stale response: a new leader may have records that the previous leader lacked.
        if !replica.fetch_position().is_some_and(|now| now.has_same_offset_and_epoch(&position)) {
            return;
        }

        let found = response.topics.first().and_then(|topic| topic.partitions.first());
        let found = found.filter(|found| found.error_code == 0);
        let epoch = LeaderEpoch::new(found.map_or(-1, |found| found.leader_epoch));

        let found = found.and_then(|found| Offset::from_wire(found.offset));
        let Some(found) = found.filter(|found| bound != LogBound::LatestTiered || *found >= position.from) else {
            if let Some(partition) = fetcher.partitions.get_mut(&log) {
                partition.skips_until = partition.skips_until.map(|_| cx.now.mono);
                partition.backoff.record_failure(cx.now.mono, backoff_delays(cx));
            }
            return;
        };

        match bound {
            LogBound::LatestTiered => {
                coverage::FOLLOWER_SKIPS_REMOTE_RECORDS.hit();
                replica.begin_restart();
                self.restarts.push((log, (found, epoch)));
            }
            LogBound::Latest if found < position.from => replica.truncate(found, cx.effects),
            LogBound::Latest => fetcher.queries.push(BoundQuery { bound: LogBound::Earliest, ..query }),
            LogBound::Earliest if found > position.from => replica.truncate_fully_and_start_at(found, cx.effects),
            // The fetch offset is within the leader's log. Retry the fetch, if there was one.
            LogBound::Earliest => {
                replica.propose_log_start(Proposer::Leader, found, cx.effects);
                self.back_off(log, cx);
            }
        }
    }
}

/// Empties the log of a follower that may have missed a tombstone or a marker. Returns `false` if that has to wait.
fn refetch(replica: &mut Replica, leader_log_start: Offset, leader: NodeId, cx: &mut Context<'_>) -> bool {
    // The controller may elect such a replica at any time, and counts on its records. It cannot really lack a committed
    // tombstone, so this node's metadata is usually just out of date.
    let node = cx.config.node_id;
    let partition = cx.image.partition(replica.log);
    let is_electable =
        partition.is_some_and(|it| it.isr.contains(&node) || it.eligible_leader_replicas.contains(&node));
    if is_electable || !replica.refetch(leader_log_start, cx.effects) {
        return false;
    }

    coverage::FOLLOWER_REFETCHES_COMPACTED_LOG.hit();
    let part = replica.name.clone();
    let reason = "the leader has removed tombstones or transaction markers that this replica may have missed, so it \
                  copies the whole log again"
        .into();
    cx.events.report(Cause::Node, || EventKind::FetchedRecordsRejected { part, leader, reason });
    true
}

/// Returns whether a new replica should skip the records in remote storage instead of copying them (KIP-1023). It gives
/// that up after a while, because the store may be unavailable.
fn may_skip(replica: &Replica, data: &PartitionData, partition: &mut FetchedPartition, cx: &Context<'_>) -> bool {
    let is_in_sync = || cx.image.partition(replica.log).is_some_and(|it| it.isr.contains(&cx.config.node_id));
    replica.is_tiered()
        && cx.config.remote_storage.skips_uploaded_records
        && replica.log_start_offset() == replica.next_offset()
        && data.records.as_ref().is_some_and(|records| records.size_bytes() > 0)
        && !is_in_sync()
        && cx.now.mono < *partition.skips_until.get_or_insert(cx.now.mono.plus_ms(SKIP_TIMEOUT_MS))
}

impl Fetcher {
    /// Updates the session and the backoff. Returns whether the request as a whole has succeeded.
    fn on_fetch_response(&mut self, response: &FetchResponse, cx: &Context<'_>) -> bool {
        if response.error_code != 0 {
            let is_session_error = matches!(
                ErrorCode::from_code(response.error_code),
                Some(
                    ErrorCode::FetchSessionIdNotFound
                        | ErrorCode::InvalidFetchSessionEpoch
                        | ErrorCode::FetchSessionTopicIdError
                )
            );

            self.session.restart();
            if !is_session_error {
                self.backoff.record_failure(cx.now.mono, backoff_delays(cx));
            }

            return false;
        }

        self.backoff.reset();
        self.session.on_response(response.session_id);
        true
    }
}
