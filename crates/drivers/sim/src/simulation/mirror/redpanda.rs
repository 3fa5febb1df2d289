//! Imitates what a mirror sees of Redpanda, according to its source code of December 2024.
//!
//! Its topics report a `delete.retention.ms` of -1. The batch that begins a transaction takes an offset, as does the
//! placeholder of a removed tombstone at the end of a log, but no fetch returns either.

use bytes::Bytes;
use ottla_protocol::ids::{Offset, TopicId};
use ottla_protocol::messages::ResponseBody;
use ottla_protocol::records::{Records, batches};

/// Rewrites a response. It then lacks the batches of the topic `gapped` that start at one of the `hidden` offsets.
pub(super) fn disguise(response: &mut ResponseBody, gapped: TopicId, hidden: &[Offset]) {
    match response {
        ResponseBody::DescribeConfigs(described) => {
            let configs = described.results.iter_mut().flat_map(|result| &mut result.configs);
            for config in configs.filter(|config| config.name == "delete.retention.ms") {
                config.value = Some("-1".to_owned());
            }
        }
        ResponseBody::Fetch(fetched) => {
            let topics = fetched.responses.iter_mut().filter(|topic| topic.topic_id == gapped);
            for records in topics.flat_map(|topic| &mut topic.partitions).filter_map(|it| it.records.as_mut()) {
                let all = batches(records.in_memory().expect("a response has been decoded")).map_while(Result::ok);
                let visible = all.filter(|batch| !hidden.contains(&batch.header().base_offset));
                *records = Records::Memory(Bytes::from_iter(visible.flat_map(|batch| batch.bytes()).copied()));
            }
        }
        _ => {}
    }
}
