//! Fetches partition offsets from their leaders with ListOffsets.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_protocol::messages::{ListOffsetsRequest, ResponseBody};
use ottla_server::peers::{Connection, PeerError};

use super::metadata::{Metadata, ShownTopic};

/// With this replica id, the latest offset is the high watermark.
const CONSUMER: i32 = -1;
/// With this replica id, the latest offset is the log end offset.
const DEBUGGER: i32 = -2;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
/// A rate averaged over a longer window is too stale to report.
const MAX_RATE_WINDOW: Duration = Duration::from_secs(15);

/// A map keyed by topic id and partition index.
pub(super) type PerPartition<T> = BTreeMap<(TopicId, i32), T>;

/// A partition's offsets, as reported by its leader.
#[derive(Debug, Clone, Copy)]
pub(super) struct Offsets {
    pub(super) log_start: i64,
    pub(super) high_watermark: i64,
    pub(super) log_end: i64,
    /// Records per second since the previous snapshot.
    pub(super) rate: Option<f64>,
    /// Whether the offsets come from the current snapshot instead of an earlier one.
    pub(super) is_current: bool,
    sampled_at: Instant,
}

impl Offsets {
    /// Combines the leader's response with the previous sample. Without a response, keeps the previous offsets and
    /// marks them as stale.
    pub(super) fn merge(response: Option<Self>, previous: Option<Self>) -> Option<Self> {
        match response {
            Some(response) => {
                Some(Self { rate: previous.and_then(|previous| response.rate_since(&previous)), ..response })
            }
            None => previous.map(|previous| Self { rate: None, is_current: false, ..previous }),
        }
    }

    fn rate_since(&self, previous: &Self) -> Option<f64> {
        let window = self.sampled_at.duration_since(previous.sampled_at);
        let records = self.log_end - previous.log_end;
        (records >= 0 && !window.is_zero() && window <= MAX_RATE_WINDOW).then(|| records as f64 / window.as_secs_f64())
    }
}

/// Fetches the offsets of the partitions that `broker` leads.
pub(super) async fn query(
    connection: &mut Connection,
    broker: NodeId,
    metadata: &Metadata,
) -> Result<PerPartition<Offsets>, PeerError> {
    // Offsets can grow between the requests. This order preserves log start <= high watermark <= log end.
    let starts = list(connection, request(broker, metadata, CONSUMER, EARLIEST), metadata).await?;
    let watermarks = list(connection, request(broker, metadata, CONSUMER, LATEST), metadata).await?;
    let ends = list(connection, request(broker, metadata, DEBUGGER, LATEST), metadata).await?;
    let sampled_at = Instant::now();
    let complete = ends.into_iter().filter_map(|(partition, log_end)| {
        let (log_start, high_watermark) = (*starts.get(&partition)?, *watermarks.get(&partition)?);
        Some((partition, Offsets { log_start, high_watermark, log_end, rate: None, is_current: true, sampled_at }))
    });
    Ok(complete.collect())
}

fn request(broker: NodeId, metadata: &Metadata, replica_id: i32, timestamp: i64) -> ListOffsetsRequest {
    let topic = |shown: &ShownTopic| {
        let led = shown.partitions().filter(|(_, partition)| partition.leader == Some(broker));
        let partitions =
            led.map(|(id, _)| ListOffsetsPartition { partition_index: id.get(), timestamp, ..Default::default() });
        ListOffsetsTopic { name: shown.topic.name.to_string(), partitions: partitions.collect(), ..Default::default() }
    };
    let topics = metadata.topics.iter().map(topic).filter(|topic| !topic.partitions.is_empty()).collect();
    ListOffsetsRequest { replica_id, topics, ..Default::default() }
}

async fn list(
    connection: &mut Connection,
    request: ListOffsetsRequest,
    metadata: &Metadata,
) -> Result<PerPartition<i64>, PeerError> {
    let ResponseBody::ListOffsets(response) = connection.send_request(&request.into()).await? else {
        return Err(PeerError::UnexpectedResponse);
    };
    let mut offsets = PerPartition::new();
    for topic in response.topics {
        let Some(id) = metadata.topic_id(&topic.name) else { continue };
        let known = topic.partitions.iter().filter(|partition| partition.error_code == 0 && partition.offset >= 0);
        offsets.extend(known.map(|partition| ((id, partition.partition_index), partition.offset)));
    }
    Ok(offsets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_needs_two_recent_samples_without_truncation() {
        let started_at = Instant::now();
        let at = |seconds, log_end| {
            let sampled_at = started_at + Duration::from_secs(seconds);
            Some(Offsets { log_start: 0, high_watermark: 0, log_end, rate: Some(1.0), is_current: true, sampled_at })
        };
        let rate = |response, previous| Offsets::merge(response, previous).unwrap().rate;
        assert_eq!(rate(at(2, 30), at(0, 10)), Some(10.0));
        assert_eq!(rate(at(2, 30), None), None);
        assert_eq!(rate(None, at(0, 10)), None);
        assert_eq!(rate(at(2, 5), at(0, 10)), None);
        assert_eq!(rate(at(60, 30), at(0, 10)), None);
    }
}
