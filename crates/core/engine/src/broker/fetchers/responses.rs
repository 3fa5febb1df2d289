//! Handles a leader's responses to the replica fetcher.

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset, PartitionId};
use ottla_protocol::log::{LogId, OffsetAndEpoch};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchResponse, ListOffsetsResponse, ResponseBody};

use super::partitions::is_throttled;
use super::{BoundQuery, InFlight, LogBound, offset};
use crate::broker::Broker;
use crate::context::Context;
use crate::event::{Cause, EventKind};
use crate::peer::{CallId, FetcherId};

impl Broker {
    /// Handles a leader's response, or the request's failure (`None`).
    pub(crate) fn on_leader_response(&mut self, call: CallId, response: Option<ResponseBody>, cx: &mut Context<'_>) {
        let matches_id = |in_flight: &InFlight| match in_flight {
            InFlight::Fetch(sent) | InFlight::ListOffsets(sent, _) => *sent == call,
        };
        let mut fetchers = self.fetchers.by_id.iter_mut();
        let Some((&id, fetcher)) = fetchers.find(|(_, fetcher)| fetcher.in_flight.as_ref().is_some_and(matches_id))
        else {
            return;
        };
        cx.events.set_cause(Cause::Leader(id.leader));
        let sent = fetcher.in_flight.take();
        self.fetchers.due.insert(id);
        match (sent, response) {
            (Some(InFlight::Fetch(_)), Some(ResponseBody::Fetch(response))) => self.on_fetch_response(id, response, cx),
            (Some(InFlight::ListOffsets(_, query)), Some(ResponseBody::ListOffsets(response))) => {
                fetcher.backoff = Default::default();
                self.on_list_offsets_response(id, query, &response, cx);
            }
            _ => {
                // The leader may or may not have received the request, so the session state is unknown.
                fetcher.session.restart();
                fetcher.backoff.record_failure(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
        }
    }

    fn on_fetch_response(&mut self, id: FetcherId, response: FetchResponse, cx: &mut Context<'_>) {
        let fetcher = self.fetchers.by_id.get_mut(&id).expect("a response never removes its fetcher");
        if response.error_code != 0 {
            let is_session_error = matches!(
                ErrorCode::from_code(response.error_code),
                Some(
                    ErrorCode::FetchSessionIdNotFound
                        | ErrorCode::InvalidFetchSessionEpoch
                        | ErrorCode::FetchSessionTopicIdError
                )
            );
            fetcher.session.restart();
            if !is_session_error {
                fetcher.backoff.record_failure(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
            return;
        }
        fetcher.backoff = Default::default();
        fetcher.session.on_response(response.session_id);
        for topic in response.responses {
            for data in topic.partitions {
                let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(data.partition_index) };
                self.on_partition_data(id, log, data, cx);
            }
        }
    }

    fn on_partition_data(&mut self, id: FetcherId, log: LogId, data: PartitionData, cx: &mut Context<'_>) {
        let fetcher = self.fetchers.by_id.get_mut(&id).expect("a response never removes its fetcher");
        let (sent, backoff) = (fetcher.session.sent_position(log), fetcher.partitions.get_mut(&log));
        let (Some(sent), Some(backoff)) = (sent, backoff) else { return };
        let Some(replica) = self.replicas.get_mut(log) else { return };
        // Discard stale data: the leader, its epoch or the local log end offset may have changed since the request.
        if !replica.fetch_position().is_some_and(|position| position.has_same_offset_and_epoch(&sent)) {
            if data.error_code == 0 {
                fetcher.session.rejoin(log);
            }
            return;
        }
        let now = cx.now;
        let max_backoff_ms = cx.config.replication.fetch_backoff_ms;
        let code = ErrorCode::from_code(data.error_code);
        if code == Some(ErrorCode::OffsetOutOfRange) {
            fetcher.queries.push(BoundQuery { log, bound: LogBound::Latest, position: sent });
            return;
        }
        if code == Some(ErrorCode::CorruptMessage) {
            let (part, leader, reason) = (replica.name.clone(), id.leader, "a batch is corrupt".into());
            cx.events.report(Cause::Node, || EventKind::FetchedRecordsRejected { part, leader, reason });
        }
        if code != Some(ErrorCode::None) {
            backoff.record_failure(now.mono, max_backoff_ms);
            // An Ottla leader that cannot read its log has still compared it with this one, and sends its offsets.
            let is_damaged = matches!(code, Some(ErrorCode::CorruptMessage | ErrorCode::KafkaStorageError));
            let is_verified = offset(data.log_start_offset).is_some_and(|start| start < sent.from);
            if let Some(high_watermark) = offset(data.high_watermark).filter(|_| is_damaged && is_verified) {
                self.adopt_high_watermark(log, high_watermark, cx);
            }
            return;
        }
        if let Some(end_offset) = offset(data.diverging_epoch.end_offset) {
            let leader_epoch = LeaderEpoch::new(data.diverging_epoch.epoch);
            if !replica.truncate_to_diverging_epoch(OffsetAndEpoch { leader_epoch, end_offset }, cx.effects) {
                backoff.record_failure(now.mono, max_backoff_ms);
            }
            return;
        }
        let log_start_offset = offset(data.log_start_offset).unwrap_or_default();
        if replica.reset_if_unverifiable(log_start_offset, cx.effects) {
            // The log is being reset, so this response's high watermark cannot be applied. Rejoin the session to make
            // the leader send the high watermark again.
            return fetcher.session.rejoin(log);
        }
        let bytes: Bytes = data.records.as_ref().and_then(|records| records.in_memory().cloned()).unwrap_or_default();
        if is_throttled(replica, cx) {
            self.fetchers.throttle.record(now.mono, bytes.len() as u64);
        } else if replica.is_follower_throttled() {
            self.fetchers.throttle.record_exempt(now.mono, bytes.len() as u64);
        }
        if let Err(reason) = replica.append_fetched(&bytes, now, cx.effects) {
            backoff.record_failure(now.mono, max_backoff_ms);
            let part = replica.name.clone();
            cx.events.report(Cause::Node, || EventKind::FetchedRecordsRejected { part, leader: id.leader, reason });
            return;
        }
        backoff.failures = 0;
        replica.on_leader_log_start(log_start_offset);
        if let Some(high_watermark) = offset(data.high_watermark) {
            self.adopt_high_watermark(log, high_watermark, cx);
            self.restore_if_caught_up(log, high_watermark, cx);
            self.repairs.on_end_decided(log, false);
        }
    }

    fn adopt_high_watermark(&mut self, log: LogId, high_watermark: Offset, cx: &mut Context<'_>) {
        self.with_replica(log, cx, |replica, done, cx| {
            (replica.on_leader_high_watermark(high_watermark, cx.now, done, cx.effects, &mut cx.events), None)
        });
    }

    /// Resolves `OFFSET_OUT_OF_RANGE`. If the local log extends past the leader's log end offset, it is truncated. If
    /// the local log ends before the leader's log start offset, it is reset.
    fn on_list_offsets_response(
        &mut self,
        id: FetcherId,
        query: BoundQuery,
        response: &ListOffsetsResponse,
        cx: &mut Context<'_>,
    ) {
        let BoundQuery { log, bound, position } = query;
        let fetcher = self.fetchers.by_id.get_mut(&id).expect("a response never removes its fetcher");
        let Some(replica) = self.replicas.get_mut(log) else { return };
        // Ignore a stale response: a new leader may have records that the previous leader lacked.
        if !replica.fetch_position().is_some_and(|now| now.has_same_offset_and_epoch(&position)) {
            return;
        }
        let found = response.topics.first().and_then(|topic| topic.partitions.first());
        let Some(found) = found.filter(|found| found.error_code == 0).and_then(|found| offset(found.offset)) else {
            if let Some(backoff) = fetcher.partitions.get_mut(&log) {
                backoff.record_failure(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
            return;
        };
        match bound {
            LogBound::Latest if found < position.from => replica.truncate(found, cx.effects),
            LogBound::Latest => fetcher.queries.push(BoundQuery { bound: LogBound::Earliest, ..query }),
            LogBound::Earliest if found > position.from => replica.truncate_fully_and_start_at(found, cx.effects),
            // The fetch offset is within the leader's log. Retry the fetch, if there was one.
            LogBound::Earliest => {
                replica.on_leader_log_start(found);
                replica.follow_log_start(cx.effects);
                self.fetchers.back_off(log, cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
        }
    }
}
