//! Fetches partition offsets from their leaders with ListOffsets.

use std::time::{Duration, Instant};

use ottla_client::TopicPartition;
use ottla_client::requests::{list_offsets, listed_offsets};
use ottla_collections::OrdMap;
use ottla_protocol::fetch::{CONSUMER_REPLICA_ID, DEBUGGING_REPLICA_ID, IsolationLevel, OffsetSpec};
use ottla_protocol::ids::{NodeId, TopicId};
use ottla_protocol::messages::{ListOffsetsRequest, ResponseBody};
use ottla_server::peers::{Connection, PeerError};

use super::metadata::Metadata;

/// A rate averaged over a longer window is too stale to report.
const MAX_RATE_WINDOW: Duration = Duration::from_secs(15);

/// A map keyed by topic id and partition index.
pub(super) type PerPartition<T> = OrdMap<(TopicId, i32), T>;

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
    let mut led = Vec::new();
    for shown in &metadata.topics {
        let partitions = shown.partitions().filter(|(_, partition)| partition.leader == Some(broker));
        led.extend(partitions.map(|(partition, _)| TopicPartition { topic: shown.topic.name.clone(), partition }));
    }

    // Offsets can grow between the requests. This order preserves log start <= high watermark <= log end.
    let starts = list(connection, &led, CONSUMER_REPLICA_ID, OffsetSpec::Earliest).await?;
    let watermarks = list(connection, &led, CONSUMER_REPLICA_ID, OffsetSpec::Latest).await?;
    let ends = list(connection, &led, DEBUGGING_REPLICA_ID, OffsetSpec::Latest).await?;

    let sampled_at = Instant::now();
    let complete = ends.into_iter().filter_map(|(partition, log_end)| {
        let log_start = *starts.get(&partition)?;
        let high_watermark = *watermarks.get(&partition)?;
        let offsets = Offsets { log_start, high_watermark, log_end, rate: None, is_current: true, sampled_at };
        Some(((metadata.topic_id(&partition.topic)?, partition.partition.get()), offsets))
    });
    Ok(complete.collect())
}

async fn list(
    connection: &mut Connection,
    partitions: &[TopicPartition],
    replica_id: i32,
    spec: OffsetSpec,
) -> Result<OrdMap<TopicPartition, i64>, PeerError> {
    let request = list_offsets(partitions.iter().map(|it| (it, None, spec)), IsolationLevel::ReadUncommitted);
    let request = ListOffsetsRequest { replica_id, ..request }.into();
    let ResponseBody::ListOffsets(response) = connection.send_request(&request).await? else {
        return Err(PeerError::UnexpectedResponse);
    };
    Ok(listed_offsets(response).into_iter().filter_map(|(it, offset)| Some((it, offset.ok()??.get()))).collect())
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
