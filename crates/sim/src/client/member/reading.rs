//! Writes down what a member read and committed.
//!
//! The records of a poll are those that the application got, so the checkers judge the consumer as well as the node. Its times and
//! watermarks are those of the fetch that brought them.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_client_core::{ConsumerRecord, TopicPartition};
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::TopicId;
use ottla_protocol::messages::{
    FetchRequest, FetchResponse, OffsetCommitRequest, OffsetFetchRequest, RequestBody, ResponseBody,
};

use crate::client::link::{Link, Sent};
use crate::client::offsets::{self, PartitionAnswer, is_it};
use crate::client::reader::poll_answer;
use crate::client::{ClientIo, value};
use crate::history::{Operation, Outcome, ReadRecord, Tp, What};

#[derive(Debug)]
pub(super) struct Reading {
    process: u32,
    group: Arc<str>,
    /// The last fetch of each partition, which is the only one that the consumer takes records from: its correlation id, and its answer
    /// without the records.
    fetches: BTreeMap<TopicPartition, (i32, Option<Operation>)>,
}

impl Reading {
    pub(super) const fn new(process: u32, group: Arc<str>) -> Self {
        Self { process, group, fetches: BTreeMap::new() }
    }

    pub(super) fn asked(&mut self, sent: &Sent, link: &Link) {
        if let RequestBody::Fetch(request) = &sent.body {
            self.fetches.extend(positions(request, link).map(|(tp, _)| (name_of(&tp), (sent.correlation, None))));
        }
    }

    /// Without an answer, the connection is gone.
    pub(super) fn answered(&mut self, sent: &Sent, answer: Option<&ResponseBody>, link: &Link, io: &mut ClientIo<'_>) {
        let (process, invoked, group) = (self.process, sent.invoked, || Arc::clone(&self.group));
        match (&sent.body, answer) {
            (RequestBody::Fetch(request), Some(ResponseBody::Fetch(answer))) => {
                positions(request, link).for_each(|(tp, from)| self.fetched(sent, tp, from, answer, io));
            }
            (RequestBody::OffsetFetch(request), Some(ResponseBody::OffsetFetch(answer))) => {
                for PartitionAnswer { tp, code, offset } in offsets::fetched(answer, &partitions(request, link)) {
                    let offset = (code == 0).then_some(offset);
                    io.record_answer(process, invoked, code, What::Committed { group: group(), tp, offset });
                }
            }
            (RequestBody::OffsetCommit(request), Some(ResponseBody::OffsetCommit(answer))) => {
                for PartitionAnswer { tp, code, offset } in offsets::committed(answer, &commits(request, link)) {
                    io.record_answer(process, invoked, code, What::Commit { group: group(), tp, offset });
                }
            }
            (RequestBody::OffsetCommit(request), None) => {
                for (tp, offset) in commits(request, link) {
                    io.record(process, invoked, Outcome::Unknown, None, What::Commit { group: group(), tp, offset });
                }
            }
            // Members reset to the earliest offset, and ask for no other.
            (_, Some(ResponseBody::ListOffsets(answer))) => {
                for (topic, told) in
                    answer.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)))
                {
                    let tp = link.tp(&topic.name, TopicId::ZERO, told.partition_index);
                    if is_about_epoch(sent, told.error_code) {
                        continue;
                    }
                    let offset = (told.error_code == 0).then_some(told.offset);
                    io.record_answer(process, invoked, told.error_code, What::StartOffset { tp, offset });
                }
            }
            _ => {}
        }
    }

    pub(super) fn polled(&mut self, records: &[ConsumerRecord], io: &mut ClientIo<'_>) {
        for records in records.chunk_by(|a, b| a.partition == b.partition) {
            let fetch = self.fetches.get_mut(&records[0].partition).and_then(|(_, fetch)| fetch.as_mut());
            let fetch = fetch.expect("the consumer hands out records of a partition's last fetch only");
            let mut poll = fetch.clone();
            if let (What::Poll { answer: Some(answer), .. }, What::Poll { from, .. }) =
                (&mut poll.what, &mut fetch.what)
            {
                answer.records = records.iter().map(read).collect();
                *from = answer.records.last().map_or(*from, |last| last.offset + 1);
            }
            io.operations.push(poll);
        }
    }

    /// The consumer has found that what a node served as sound is damaged.
    pub(super) fn damaged(&mut self, partition: &TopicPartition, io: &mut ClientIo<'_>) {
        if let Some((_, Some(Operation { invoked, what: What::Poll { tp, from, .. }, .. }))) =
            self.fetches.remove(partition)
        {
            let what = What::Poll { tp, from, answer: None };
            io.record_answer(self.process, invoked, ErrorCode::CorruptMessage.code(), what);
        }
    }

    fn fetched(&mut self, sent: &Sent, tp: Tp, from: i64, answer: &FetchResponse, io: &mut ClientIo<'_>) {
        let mut all = answer.responses.iter().flat_map(|topic| topic.partitions.iter().map(move |it| (topic, it)));
        let told =
            all.find(|(topic, it)| is_it(&tp, &topic.topic, topic.topic_id, it.partition_index)).map(|(_, it)| it);
        let code = told.map_or(answer.error_code, |it| it.error_code);
        if is_about_epoch(sent, code) {
            return;
        }
        let told = told.filter(|_| code == 0);
        let last = self.fetches.get_mut(&name_of(&tp)).filter(|(correlation, _)| *correlation == sent.correlation);
        let what = What::Poll { tp, from, answer: told.map(|it| poll_answer(it, Vec::new())) };
        io.record_answer(self.process, sent.invoked, code, what);
        if let Some((_, fetch)) = last
            && told.and_then(|it| it.records.as_ref()).is_some_and(|records| records.size_bytes() > 0)
        {
            *fetch = io.operations.pop();
        }
    }
}

/// Whether a request names a leader epoch, and the node answers that it has another (KIP-320). That says nothing about the log.
fn is_about_epoch(sent: &Sent, code: i16) -> bool {
    [ErrorCode::FencedLeaderEpoch.code(), ErrorCode::UnknownLeaderEpoch.code()].contains(&code)
        && match &sent.body {
            RequestBody::Fetch(asked) => {
                asked.topics.iter().flat_map(|it| &it.partitions).any(|it| it.current_leader_epoch >= 0)
            }
            RequestBody::ListOffsets(asked) => {
                asked.topics.iter().flat_map(|it| &it.partitions).any(|it| it.current_leader_epoch >= 0)
            }
            _ => false,
        }
}

fn read(record: &ConsumerRecord) -> ReadRecord {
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
