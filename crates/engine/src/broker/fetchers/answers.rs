//! What a leader answers to a follower, and what comes of it.

use bytes::Bytes;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, NodeId, PartitionId};
use ottla_protocol::log::{FoundEpoch, LogId};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::messages::{FetchResponse, ListOffsetsResponse, ResponseBody};

use super::{Asking, End, EndQuestion, offset};
use crate::broker::Broker;
use crate::context::Context;
use crate::event::{Cause, EventKind};
use crate::peer::CallId;

impl Broker {
    /// A leader has answered, or cannot be reached (`None`).
    pub(crate) fn leader_answered(&mut self, id: CallId, answer: Option<ResponseBody>, cx: &mut Context<'_>) {
        let is_its = |asking: &Asking| match asking {
            Asking::Fetch(asked) | Asking::End(asked, _) => *asked == id,
        };
        let mut fetchers = self.fetchers.leaders.iter_mut();
        let Some((leader, fetcher)) = fetchers.find(|(_, fetcher)| fetcher.asking.as_ref().is_some_and(is_its)) else {
            return;
        };
        let leader = *leader;
        cx.events.set_cause(Cause::Leader(leader));
        let asked = fetcher.asking.take();
        self.fetchers.due.insert(leader);
        match (asked, answer) {
            (Some(Asking::Fetch(_)), Some(ResponseBody::Fetch(answer))) => self.fetched(leader, answer, cx),
            (Some(Asking::End(_, question)), Some(ResponseBody::ListOffsets(answer))) => {
                fetcher.pause = Default::default();
                self.end_found(leader, question, &answer, cx);
            }
            _ => {
                // Nobody knows whether the leader has heard the last request.
                fetcher.session.reset();
                fetcher.pause.failed(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
        }
    }

    fn fetched(&mut self, leader: NodeId, answer: FetchResponse, cx: &mut Context<'_>) {
        let Some(fetcher) = self.fetchers.leaders.get_mut(&leader) else { return };
        if answer.error_code != 0 {
            let is_about_session = matches!(
                ErrorCode::from_code(answer.error_code),
                Some(
                    ErrorCode::FetchSessionIdNotFound
                        | ErrorCode::InvalidFetchSessionEpoch
                        | ErrorCode::FetchSessionTopicIdError
                )
            );
            fetcher.session.reset();
            if !is_about_session {
                fetcher.pause.failed(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
            return;
        }
        fetcher.pause = Default::default();
        fetcher.session.answered(answer.session_id);
        for topic in answer.responses {
            for data in topic.partitions {
                let log = LogId { topic_id: topic.topic_id, partition: PartitionId::new(data.partition_index) };
                self.partition_fetched(leader, log, data, cx);
            }
        }
    }

    fn partition_fetched(&mut self, leader: NodeId, log: LogId, data: PartitionData, cx: &mut Context<'_>) {
        let Some(fetcher) = self.fetchers.leaders.get_mut(&leader) else { return };
        let (told, pause) = (fetcher.session.told(log), fetcher.partitions.get_mut(&log));
        let (Some(told), Some(pause)) = (told, pause) else { return };
        let Some(replica) = self.replicas.get_mut(log) else { return };
        // The partition may have another leader by now, or the same in another epoch.
        if !replica.fetch_position().is_some_and(|position| position.is_same_end(&told)) {
            // The leader repeats records and errors, but sends a high watermark or log start offset only once.
            if data.error_code == 0 && data.records.as_ref().is_none_or(|records| records.size_bytes() == 0) {
                fetcher.session.restart();
            }
            return;
        }
        let now = cx.now;
        let longest_ms = cx.config.replication.fetch_backoff_ms;
        match ErrorCode::from_code(data.error_code) {
            Some(ErrorCode::None) => {}
            Some(ErrorCode::OffsetOutOfRange) => {
                fetcher.questions.push(EndQuestion { log, end: End::Latest, position: told });
                return;
            }
            _ => {
                pause.failed(now.mono, longest_ms);
                return;
            }
        }
        if let Some(end_offset) = offset(data.diverging_epoch.end_offset) {
            let leader_epoch = LeaderEpoch::new(data.diverging_epoch.epoch);
            if !replica.cut_off(FoundEpoch { leader_epoch, end_offset }, cx.effects) {
                pause.failed(now.mono, longest_ms);
            }
            return;
        }
        let bytes: Bytes = data.records.as_ref().and_then(|records| records.in_memory().cloned()).unwrap_or_default();
        if let Err(reason) = replica.append_fetched(&bytes, now, cx.effects) {
            pause.failed(now.mono, longest_ms);
            let part = replica.name.clone();
            cx.events.report(Cause::Node, || EventKind::FetchedRecordsRefused { part, leader, reason });
            return;
        }
        pause.failures = 0;
        replica.note_leader_log_start(offset(data.log_start_offset).unwrap_or_default());
        if let Some(high_watermark) = offset(data.high_watermark) {
            self.on_replica(log, cx, |replica, done, cx| {
                (replica.leader_committed(high_watermark, cx.now, done, cx.effects, &mut cx.events), None)
            });
            self.restore_if_caught_up(log, high_watermark, cx);
        }
    }

    /// This log does not reach into the leader's, or reaches beyond it: it is cut, or begins again.
    fn end_found(&mut self, leader: NodeId, question: EndQuestion, answer: &ListOffsetsResponse, cx: &mut Context<'_>) {
        let EndQuestion { log, end, position } = question;
        let Some(fetcher) = self.fetchers.leaders.get_mut(&leader) else { return };
        let Some(replica) = self.replicas.get_mut(log) else { return };
        // Another leader's log may hold what this one's does not.
        if !replica.fetch_position().is_some_and(|now| now.is_same_end(&position)) {
            return;
        }
        let found = answer.topics.first().and_then(|topic| topic.partitions.first());
        let Some(found) = found.filter(|found| found.error_code == 0).and_then(|found| offset(found.offset)) else {
            if let Some(pause) = fetcher.partitions.get_mut(&log) {
                pause.failed(cx.now.mono, cx.config.replication.fetch_backoff_ms);
            }
            return;
        };
        match end {
            End::Latest if found < position.from => replica.truncate(found, cx.effects),
            End::Latest => fetcher.questions.push(EndQuestion { end: End::Earliest, ..question }),
            End::Earliest if found > position.from => replica.begin_anew(found, cx.effects),
            // The leader's log reaches here after all.
            End::Earliest => self.fetchers.put_off(log, cx.now.mono, cx.config.replication.fetch_backoff_ms),
        }
    }
}
