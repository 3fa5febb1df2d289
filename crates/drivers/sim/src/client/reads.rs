//! Records a consumer's reads and commits in the history.
//!
//! A recorded poll contains the records that the application received, so the checkers cover the consumer as well as
//! the node. Its times and watermarks come from the fetch that returned those records.

use std::sync::Arc;

use ottla_client_core::{ConsumerRecord, TopicPartition};
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{
    FetchRequest, FetchResponse, OffsetCommitRequest, OffsetFetchRequest, RequestBody, ResponseBody,
};

use crate::client::link::{Link, SentRequest};
use crate::client::offsets::{self, PartitionResult, is_same_partition};
use crate::client::reader::poll_response;
use crate::client::{ClientIo, value};
use crate::history::{OpKind, Operation, Outcome, ReadRecord, Tp};

#[derive(Debug)]
pub(super) struct ReadRecorder {
    process: u32,
    group: Arc<str>,
    /// The correlation id and history operation of each partition's latest fetch. The operation is set once a response
    /// with records has arrived, but holds no records: `on_poll` adds them as the application receives them. The
    /// consumer only returns records from the latest fetch.
    fetches: OrdMap<TopicPartition, (i32, Option<Operation>)>,
}

impl ReadRecorder {
    pub(super) const fn new(process: u32, group: Arc<str>) -> Self {
        Self { process, group, fetches: OrdMap::new() }
    }

    pub(super) fn on_request(&mut self, sent: &SentRequest, link: &Link) {
        if let RequestBody::Fetch(request) = &sent.body {
            self.fetches.extend(positions(request, link).map(|(tp, _)| (name_of(&tp), (sent.correlation, None))));
        }
    }

    /// Records the outcome of a request. `response` is `None` if the connection closed.
    pub(super) fn on_response(
        &mut self,
        sent: &SentRequest,
        response: Option<&ResponseBody>,
        link: &Link,
        io: &mut ClientIo<'_>,
    ) {
        let process = self.process;
        let invoked = sent.invoked;
        let group = || Arc::clone(&self.group);
        match (&sent.body, response) {
            (RequestBody::Fetch(request), Some(ResponseBody::Fetch(response))) => {
                positions(request, link).for_each(|(tp, from)| self.on_fetch_response(sent, tp, from, response, io));
            }
            (RequestBody::OffsetFetch(request), Some(ResponseBody::OffsetFetch(response))) => {
                for PartitionResult { tp, code, offset } in offsets::fetch_results(response, &partitions(request, link))
                {
                    let offset = (code == 0).then_some(offset);
                    io.record_response(process, invoked, code, OpKind::Committed { group: group(), tp, offset });
                }
            }
            (RequestBody::OffsetCommit(request), Some(ResponseBody::OffsetCommit(response))) => {
                for PartitionResult { tp, code, offset } in offsets::commit_results(response, &commits(request, link)) {
                    io.record_response(process, invoked, code, OpKind::Commit { group: group(), tp, offset });
                }
            }
            (RequestBody::OffsetCommit(request), None) => {
                for (tp, offset) in commits(request, link) {
                    io.record(process, invoked, Outcome::Unknown, None, OpKind::Commit { group: group(), tp, offset });
                }
            }
            // Members use ListOffsets only to reset to the earliest offset, so the result is a log start offset.
            (_, Some(ResponseBody::ListOffsets(response))) => {
                for (topic, data) in
                    response.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)))
                {
                    let tp = link.tp(&topic.name, TopicId::ZERO, data.partition_index);
                    if is_leader_epoch_error(sent, data.error_code) {
                        continue;
                    }

                    let offset = (data.error_code == 0).then_some(data.offset);
                    io.record_response(process, invoked, data.error_code, OpKind::StartOffset { tp, offset });
                }
            }
            _ => {}
        }
    }

    pub(super) fn on_poll(&mut self, records: &[ConsumerRecord], io: &mut ClientIo<'_>) {
        for records in records.chunk_by(|a, b| a.partition == b.partition) {
            let fetch = self.fetches.get_mut(&records[0].partition).and_then(|(_, fetch)| fetch.as_mut());
            let fetch = fetch.expect("the consumer only returns records from a partition's latest fetch");
            let mut poll = fetch.clone();
            if let (OpKind::Poll { response: Some(response), .. }, OpKind::Poll { from, .. }) =
                (&mut poll.kind, &mut fetch.kind)
            {
                response.records = records.iter().map(read).collect();
                *from = response.records.last().map_or(*from, |last| last.offset + 1);
            }

            io.operations.push(poll);
        }
    }

    /// Records that the consumer found corruption in a successful fetch response.
    pub(super) fn on_corrupt_record(&mut self, partition: &TopicPartition, io: &mut ClientIo<'_>) {
        if let Some((_, Some(Operation { invoked, kind: OpKind::Poll { tp, from, .. }, .. }))) =
            self.fetches.remove(partition)
        {
            let kind = OpKind::Poll { tp, from, response: None };
            io.record_response(self.process, invoked, ErrorCode::CorruptMessage.code(), kind);
        }
    }

    fn on_fetch_response(
        &mut self,
        sent: &SentRequest,
        tp: Tp,
        from: i64,
        response: &FetchResponse,
        io: &mut ClientIo<'_>,
    ) {
        let mut all = response.responses.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
        let data = all
            .find(|(topic, it)| is_same_partition(&tp, &topic.topic, topic.topic_id, it.partition_index))
            .map(|(_, it)| it);
        let code = data.map_or(response.error_code, |it| it.error_code);
        if is_leader_epoch_error(sent, code) {
            return;
        }

        let data = if code == 0 { data } else { None };
        let last = self.fetches.get_mut(&name_of(&tp)).filter(|(correlation, _)| *correlation == sent.correlation);
        let is_read_committed = matches!(&sent.body, RequestBody::Fetch(request) if request.isolation_level == 1);
        let kind = OpKind::Poll { tp, from, response: data.map(|it| poll_response(it, Vec::new(), is_read_committed)) };
        io.record_response(self.process, sent.invoked, code, kind);

        if let Some((_, fetch)) = last
            && data.and_then(|it| it.records.as_ref()).is_some_and(|records| records.size_bytes() > 0)
        {
            *fetch = io.operations.pop();
        }
    }
}

/// Returns whether the node rejected the request's leader epoch (KIP-320). Such a response carries no information about
/// the log.
fn is_leader_epoch_error(sent: &SentRequest, code: i16) -> bool {
    [ErrorCode::FencedLeaderEpoch.code(), ErrorCode::UnknownLeaderEpoch.code()].contains(&code)
        && match &sent.body {
            RequestBody::Fetch(request) => {
                request.topics.iter().flat_map(|it| &it.partitions).any(|it| it.current_leader_epoch >= 0)
            }
            RequestBody::ListOffsets(request) => {
                request.topics.iter().flat_map(|it| &it.partitions).any(|it| it.current_leader_epoch >= 0)
            }
            _ => false,
        }
}

pub(super) fn read(record: &ConsumerRecord) -> ReadRecord {
    let value = value::decode(record.value.as_deref().unwrap_or_default());
    ReadRecord { offset: record.offset.get(), timestamp: record.timestamp.get(), value }
}

fn name_of(tp: &Tp) -> TopicPartition {
    TopicPartition::new(Arc::clone(&tp.topic), tp.partition)
}

fn positions(request: &FetchRequest, link: &Link) -> impl Iterator<Item = (Tp, i64)> {
    request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|it| (link.tp(&topic.topic, topic.topic_id, it.partition), it.fetch_offset))
    })
}

fn commits(request: &OffsetCommitRequest, link: &Link) -> Vec<(Tp, i64)> {
    let all = request.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
    all.map(|(topic, it)| (link.tp(&topic.name, topic.topic_id, it.partition_index), it.committed_offset)).collect()
}

fn partitions(request: &OffsetFetchRequest, link: &Link) -> Vec<Tp> {
    let singles = request.topics.iter().flatten().map(|it| (&it.name, TopicId::ZERO, &it.partition_indexes));
    let grouped = request.groups.iter().flat_map(|group| group.topics.iter().flatten());
    let topics = singles.chain(grouped.map(|it| (&it.name, it.topic_id, &it.partition_indexes)));
    topics.flat_map(|(name, id, indexes)| indexes.iter().map(move |index| link.tp(name, id, *index))).collect()
}
