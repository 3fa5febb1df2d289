//! An observer of a group: asks how far it has come and which epochs it is in, first of all whenever the node is back. While draining it is done
//! when the group has read everything.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_protocol::messages::{ApiKey, ConsumerGroupDescribeRequest, RequestBody, ResponseBody};

use super::offsets;
use super::reader::list_offsets;
use super::{Client, ClientEvent, ClientIo};
use crate::history::{Tp, What};

#[derive(Debug)]
enum Question {
    End(Tp),
    /// How far the group has come in these, named by their topics' ids or not.
    Committed(Vec<Tp>, bool),
    Epochs,
}

#[derive(Debug)]
pub(crate) struct Auditor {
    process: u32,
    group: Arc<str>,
    /// Whether the group can be asked for its epochs.
    has_epochs: bool,
    is_by_id: bool,
    connected: bool,
    asked: Option<(i32, u64, Question)>,
    /// While draining: where each partition ended.
    ends: BTreeMap<Tp, i64>,
    drained: bool,
}

impl Auditor {
    pub(crate) const fn new(process: u32, group: Arc<str>, has_epochs: bool, is_by_id: bool) -> Self {
        let ends = BTreeMap::new();
        Self { process, group, has_epochs, is_by_id, connected: false, asked: None, ends, drained: false }
    }

    fn go_on(&mut self, io: &mut ClientIo<'_>) {
        let pause =
            if io.is_draining { io.random.between(50_000, 600_000) } else { io.random.between(300_000, 4_000_000) };
        io.wake_in(pause);
        if !self.connected || self.asked.is_some() || self.drained {
            return;
        }
        let all: Vec<Tp> = io
            .topics
            .iter()
            .flat_map(|topic| {
                (0..topic.partitions).map(|partition| Tp { topic: topic.name.clone(), partition, id: Some(topic.id) })
            })
            .collect();
        let unknown = all.iter().find(|tp| io.is_draining && !self.ends.contains_key(tp)).cloned();
        let (correlation, question) = if let Some(tp) = unknown {
            (list_offsets(&tp, -1, io), Question::End(tp))
        } else if self.has_epochs && io.random.chance(1, 3) {
            let body = ConsumerGroupDescribeRequest { group_ids: vec![self.group.to_string()], ..Default::default() };
            let version = io.version(ApiKey::ConsumerGroupDescribe, 0);
            (io.ask(version, RequestBody::ConsumerGroupDescribe(body)), Question::Epochs)
        } else {
            let (correlation, is_by_id) = offsets::fetch(&self.group, self.is_by_id, &all, io);
            (correlation, Question::Committed(all, is_by_id))
        };
        self.asked = Some((correlation, io.now, question));
    }

    fn answered(&mut self, invoked: u64, question: Question, body: &ResponseBody, io: &mut ClientIo<'_>) {
        let group = || Arc::clone(&self.group);
        match (question, body) {
            (Question::End(tp), ResponseBody::ListOffsets(answer)) => {
                let partition = answer.topics.first().and_then(|topic| topic.partitions.first());
                let code = partition.map_or(-1, |p| p.error_code);
                let offset = partition.filter(|_| code == 0).map(|p| p.offset);
                if let Some(end) = offset {
                    self.ends.insert(tp.clone(), end);
                }
                io.record_answer(self.process, invoked, code, What::EndOffset { tp: Tp { id: None, ..tp }, offset });
            }
            (Question::Committed(tps, is_by_id), ResponseBody::OffsetFetch(answer)) => {
                let told = offsets::fetched(answer, &tps);
                let is_read = |told: &offsets::PartitionAnswer| {
                    told.code == 0 && self.ends.get(&told.tp).is_some_and(|end| told.offset.max(0) >= *end)
                };
                let unread: Vec<Tp> = told.iter().filter(|told| !is_read(told)).map(|told| told.tp.clone()).collect();
                self.drained = io.is_draining && unread.is_empty();
                // The end is asked for by name: a node that lags behind may have told that of the topic which bore the name before.
                self.ends.retain(|tp, _| !unread.contains(tp));
                for offsets::PartitionAnswer { tp, code, offset } in told {
                    let tp = if is_by_id { tp } else { Tp { id: None, ..tp } };
                    let offset = (code == 0).then_some(offset);
                    io.record_answer(self.process, invoked, code, What::Committed { group: group(), tp, offset });
                }
            }
            (Question::Epochs, ResponseBody::ConsumerGroupDescribe(answer)) => {
                let Some(described) = answer.groups.first() else { return };
                let code = described.error_code;
                let member = |m: &ottla_protocol::messages::consumer_group_describe_response::Member| {
                    (Arc::from(m.member_id.as_str()), m.member_epoch)
                };
                let members = described.members.iter().map(member).collect();
                let epoch = (code == 0).then_some(described.group_epoch);
                io.record_answer(self.process, invoked, code, What::DescribeGroup { group: group(), epoch, members });
            }
            _ => {}
        }
    }
}

impl Client for Auditor {
    fn on(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        match event {
            ClientEvent::Connected => self.connected = true,
            ClientEvent::Closed => {
                self.connected = false;
                self.asked = None;
                return;
            }
            ClientEvent::Wake | ClientEvent::Frame { .. } | ClientEvent::Broken(_) => {}
            ClientEvent::Answer(correlation, body) => {
                if let Some((_, invoked, question)) = self.asked.take_if(|(id, ..)| *id == correlation) {
                    self.answered(invoked, question, &body, io);
                }
                // Only the clock leads to the next question, but for the ends of many partitions.
                if !io.is_draining
                    || self.ends.len() >= io.topics.iter().map(|t| t.partitions.unsigned_abs() as usize).sum()
                {
                    return;
                }
            }
        }
        self.go_on(io);
    }

    fn is_done(&self) -> bool {
        self.drained
    }
}
