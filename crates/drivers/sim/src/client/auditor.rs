//! A client that monitors a group's committed offsets and epochs, periodically and right after each reconnect. In the
//! simulation's final (drain) phase, it is done once the group has committed the end offset of every partition.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::messages::{ApiKey, ConsumerGroupDescribeRequest, RequestBody, ResponseBody};

use super::offsets;
use super::reader::list_offsets;
use super::{Client, ClientEvent, ClientIo};
use crate::history::{OpKind, Tp};

#[derive(Debug)]
enum Query {
    End(Tp),
    /// A query for the committed offsets of these partitions, and whether it used topic ids.
    Committed(Vec<Tp>, bool),
    Epochs,
}

#[derive(Debug)]
pub(crate) struct Auditor {
    process: u32,
    group: Arc<str>,
    /// Whether the group uses the consumer protocol, so that ConsumerGroupDescribe returns its epochs.
    uses_consumer_protocol: bool,
    uses_topic_ids: bool,
    connected: bool,
    in_flight: Option<(i32, u64, Query)>,
    /// The end offset of each partition, collected during the drain phase.
    ends: OrdMap<Tp, i64>,
    is_drained: bool,
}

impl Auditor {
    pub(crate) const fn new(process: u32, group: Arc<str>, uses_consumer_protocol: bool, uses_topic_ids: bool) -> Self {
        let ends = OrdMap::new();
        Self {
            process,
            group,
            uses_consumer_protocol,
            uses_topic_ids,
            connected: false,
            in_flight: None,
            ends,
            is_drained: false,
        }
    }

    fn advance(&mut self, io: &mut ClientIo<'_>) {
        let pause =
            if io.is_draining { io.random.between(50_000, 600_000) } else { io.random.between(300_000, 4_000_000) };
        io.wake_in(pause);

        if !self.connected || self.in_flight.is_some() || self.is_drained {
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
        let (correlation, query) = if let Some(tp) = unknown {
            (list_offsets(&tp, -1, io), Query::End(tp))
        } else if self.uses_consumer_protocol && io.random.chance(1, 3) {
            let body = ConsumerGroupDescribeRequest { group_ids: vec![self.group.to_string()], ..Default::default() };
            let version = io.version(ApiKey::ConsumerGroupDescribe, 0);
            (io.send_request(version, RequestBody::ConsumerGroupDescribe(body)), Query::Epochs)
        } else {
            let (correlation, uses_topic_ids) = offsets::fetch(&self.group, self.uses_topic_ids, &all, io);
            (correlation, Query::Committed(all, uses_topic_ids))
        };
        self.in_flight = Some((correlation, io.now, query));
    }

    fn on_response(&mut self, invoked: u64, query: Query, body: &ResponseBody, io: &mut ClientIo<'_>) {
        let group = || Arc::clone(&self.group);
        match (query, body) {
            (Query::End(tp), ResponseBody::ListOffsets(response)) => {
                let partition = response.topics.first().and_then(|topic| topic.partitions.first());
                let code = partition.map_or(-1, |p| p.error_code);
                let offset = if code == 0 { partition.map(|p| p.offset) } else { None };
                if let Some(end) = offset {
                    self.ends.insert(tp.clone(), end);
                }

                io.record_response(
                    self.process,
                    invoked,
                    code,
                    OpKind::EndOffset { tp: Tp { id: None, ..tp }, offset },
                );
            }
            (Query::Committed(tps, uses_topic_ids), ResponseBody::OffsetFetch(response)) => {
                let results = offsets::fetch_results(response, &tps);
                let is_read = |result: &offsets::PartitionResult| {
                    result.code == 0 && self.ends.get(&result.tp).is_some_and(|end| result.offset.max(0) >= *end)
                };
                let unread: Vec<Tp> =
                    results.iter().filter(|result| !is_read(result)).map(|results| results.tp.clone()).collect();
                self.is_drained = io.is_draining && unread.is_empty();

                // ListOffsets uses topic names, so a lagging node may have returned the end offset of a deleted topic.
                // Forget the end offsets that the group has not reached, so that they are requested again.
                self.ends.retain(|tp, _| !unread.contains(tp));

                for offsets::PartitionResult { tp, code, offset } in results {
                    let tp = if uses_topic_ids { tp } else { Tp { id: None, ..tp } };
                    let offset = (code == 0).then_some(offset);
                    io.record_response(self.process, invoked, code, OpKind::Committed { group: group(), tp, offset });
                }
            }
            (Query::Epochs, ResponseBody::ConsumerGroupDescribe(response)) => {
                let Some(described) = response.groups.first() else { return };
                let code = described.error_code;
                let member = |m: &ottla_protocol::messages::consumer_group_describe_response::Member| {
                    (Arc::from(m.member_id.as_str()), m.member_epoch)
                };
                let members = described.members.iter().map(member).collect();

                let epoch = (code == 0).then_some(described.group_epoch);
                io.record_response(
                    self.process,
                    invoked,
                    code,
                    OpKind::DescribeGroup { group: group(), epoch, members },
                );
            }
            _ => {}
        }
    }
}

impl Client for Auditor {
    fn on_event(&mut self, event: ClientEvent, io: &mut ClientIo<'_>) {
        match event {
            ClientEvent::Connected => self.connected = true,
            ClientEvent::Closed => {
                self.connected = false;
                self.in_flight = None;
                return;
            }
            ClientEvent::Wake | ClientEvent::Frame { .. } | ClientEvent::Disconnected(_) => {}
            ClientEvent::Response(correlation, body) => {
                if let Some((_, invoked, query)) = self.in_flight.take_if(|(id, ..)| *id == correlation) {
                    self.on_response(invoked, query, &body, io);
                }

                // Normally the timer triggers the next query. While end offsets are still missing in the drain phase,
                // send it immediately.
                if !io.is_draining
                    || self.ends.len() >= io.topics.iter().map(|t| t.partitions.unsigned_abs() as usize).sum()
                {
                    return;
                }
            }
        }

        self.advance(io);
    }

    fn is_done(&self) -> bool {
        self.is_drained
    }
}
