//! Reads all records of a running cluster as a consumer does, and compares them with its history (`wrong-records`).

use std::ops::Range;

use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LogId, Offset};
use ottla_protocol::messages::FetchRequest;
use ottla_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_protocol::records::batches;

use super::records::{Content, Contents, Moment, checked_topic, decode};
use super::{Anomaly, Checked, Disaster, SECOND_US, TICK_US, TIMEOUT_US};

impl Disaster {
    pub(super) fn audit(&mut self, at: usize) -> Checked {
        self.log(format_args!("read cluster {at}"));

        let started = Moment { us: self.now, max_wall_ms: 0 };
        let partitions = self.clusters[at].sim.metadata.partitions();
        let logs = Vec::from_iter(partitions.filter_map(|(log, topic, _)| Some((log, checked_topic(topic)?))));

        let mut contents = Contents::new();
        for (log, topic) in logs {
            if !self.clusters[at].written.deletions.contains_key(&log.topic_id) {
                let written = &self.clusters[at].written;
                let offsets = written.start(log, self.now)..written.end(log);
                contents.insert(log, self.calmly(|disaster| disaster.consume(at, log, topic, offsets))?);
            }
        }

        let difference = self.clusters[at].written.find_difference(&contents, self.now, started);
        difference.map_or(Ok(()), |detail| Err(self.wrong_records(at, detail)))
    }

    /// Reads `offsets`, and any records that are committed meanwhile.
    pub(super) fn consume(
        &mut self,
        at: usize,
        log: LogId,
        topic: &'static str,
        offsets: Range<Offset>,
    ) -> Checked<Content> {
        let start = offsets.start;
        let mut content = Content { topic, offsets: start..start, records: OrdMap::new() };
        let deadline = self.now + TIMEOUT_US;
        while content.offsets.end < offsets.end.max(self.clusters[at].written.end(log)) {
            let from = content.offsets.end;
            let response = self.fetch(at, log, from)?;
            let bytes = response.as_ref().and_then(|it| it.records.as_ref()?.in_memory()).cloned().unwrap_or_default();
            content.records.extend(decode(&bytes).filter(|(offset, _)| *offset >= from));

            let is_out_of_range =
                response.as_ref().is_some_and(|it| it.error_code == ErrorCode::OffsetOutOfRange.code());
            if let Some(last) = batches(&bytes).flatten().last() {
                content.offsets.end = last.header().next_offset();
            } else if is_out_of_range || self.now >= deadline {
                return Err(self.wrong_records(at, format!("{topic} ({log}) cannot be read at {from}: {response:?}")));
            } else {
                self.run_for(TICK_US)?;
            }
        }

        Ok(content)
    }

    /// Returns `None` if the partition's leader does not respond.
    fn fetch(&mut self, at: usize, log: LogId, from: Offset) -> Checked<Option<PartitionData>> {
        let partitions = vec![FetchPartition {
            partition: log.partition.get(),
            fetch_offset: from.get(),
            partition_max_bytes: 1 << 20,
            ..Default::default()
        }];

        let topics = vec![FetchTopic { topic_id: log.topic_id, partitions, ..Default::default() }];
        let request = FetchRequest { max_wait_ms: 400, min_bytes: 1, topics, ..Default::default() };
        if !self.clusters[at].send_to_leader(log, 13, request) {
            return Ok(None);
        }

        self.clusters[at].sim.finish_event();
        self.collect(at)?;

        let deadline = self.now + 5 * SECOND_US;
        while self.clusters[at].fetched.is_none() && self.now < deadline {
            self.step(deadline)?;
        }

        Ok(self.clusters[at].fetched.take().and_then(|mut response| response.responses.pop()?.partitions.pop()))
    }

    fn wrong_records(&self, at: usize, detail: String) -> Anomaly {
        self.locate(at, Anomaly { name: "wrong-records", detail })
    }
}
