//! Asks the leaders when retention will delete the next record of each group that is behind (ADR 0050).

use alloc::sync::Arc;
use alloc::vec::Vec;

use ottla_client_core::{Now, TopicPartition, VersionedRequest, requests};
use ottla_collections::OrdMap;
use ottla_extension::forecast::Forecast;
use ottla_extension::forecast_request::{ForecastRequest, MAX_POSITIONS, Position};
use ottla_protocol::ids::Offset;
use ottla_protocol::messages::ResponseBody;

use crate::group::{Group, GroupLag};
use crate::partition::PartitionLag;
use crate::query::{Queries, Query, Reply};

/// Bounds the size of a request, because clients choose the ids of their groups.
const MAX_ID_BYTES_PER_REQUEST: usize = 256 * 1024;

/// The indexes of a group in a measurement, and of a partition in that group.
type Slot = (usize, usize);

/// A group's next record in a partition.
#[derive(Debug)]
struct Unread {
    group: Arc<str>,
    offset: Offset,
}

/// Reads the forecasts for one leader's partitions.
#[derive(Debug, Default)]
pub(crate) struct RetentionQuery {
    pending: OrdMap<(TopicPartition, Slot), Unread>,
    /// The positions of the request in flight, in their order.
    requested: OrdMap<TopicPartition, Vec<(Slot, Unread)>>,
    results: Vec<(Slot, Forecast)>,
}

pub(crate) fn queries(groups: &[GroupLag]) -> Queries<RetentionQuery> {
    let mut queries = Queries::<RetentionQuery>::new();
    for (group_index, GroupLag { group, partitions, .. }) in groups.iter().enumerate() {
        for (index, lag) in partitions.iter().enumerate() {
            if let Some(leader) = lag.leader.node
                && let Some(offset) = first_unread(group, lag)
            {
                let key = (lag.partition.clone(), (group_index, index));
                queries.entry(leader).or_default().pending.insert(key, Unread { group: Arc::clone(&group.id), offset });
            }
        }
    }
    queries
}

/// Sets the forecasts. `groups` must be those for which the queries were built.
pub(crate) fn apply(queries: Queries<RetentionQuery>, groups: &mut [GroupLag]) {
    for ((group, partition), forecast) in queries.into_values().flat_map(|query| query.results) {
        let lag = &mut groups[group].partitions[partition];
        lag.forecast = Some(Arc::new(forecast.for_idle_group(lag.idle_ms)));
    }
}

fn first_unread(group: &Group, lag: &PartitionLag) -> Option<Offset> {
    let bounds = lag.bounds?;
    if lag.records == Some(0) {
        return None;
    }

    let offset = match lag.next_offset {
        Some(offset) => offset,
        // A consumer commits only where it has read something, so these records may have arrived after it stopped.
        None if group.members.is_empty() && has_commit_in(group, &lag.partition.topic) => bounds.log_start_offset,
        None => return None,
    };
    (offset < bounds.high_watermark).then_some(offset)
}

fn has_commit_in(group: &Group, topic: &Arc<str>) -> bool {
    let mut from_topic = group.offsets.committed.range(TopicPartition::new(Arc::clone(topic), 0)..);
    from_topic.next().is_some_and(|(partition, _)| partition.topic == *topic)
}

impl Query for RetentionQuery {
    fn next_request(&mut self, _: Now) -> Option<VersionedRequest> {
        let mut id_bytes = 0;
        for _ in 0..MAX_POSITIONS {
            let Some(((partition, slot), unread)) = self.pending.pop_first() else { break };
            id_bytes += unread.group.len();
            self.requested.entry(partition).or_default().push((slot, unread));
            if id_bytes >= MAX_ID_BYTES_PER_REQUEST {
                break;
            }
        }
        if self.requested.is_empty() {
            return None;
        }

        let partitions = self.requested.iter().map(|(partition, unread)| {
            let positions = unread.iter().map(|(_, it)| Position { offset: it.offset, group: &it.group }).collect();
            (partition, ForecastRequest { counts_bytes: false, positions })
        });
        Some(requests::forecast(partitions).into())
    }

    fn on_reply(&mut self, reply: Reply) {
        let mut requested = core::mem::take(&mut self.requested);
        let Ok(ResponseBody::ListOffsets(response)) = reply else { return };

        for (partition, forecasts) in requests::forecasts(response) {
            let slots = requested.remove(&partition).unwrap_or_default().into_iter().map(|(slot, _)| slot);
            self.results.extend(slots.zip(forecasts.unwrap_or_default()));
        }
    }
}
