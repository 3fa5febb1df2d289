//! How large topics are, and when they were last written.

use futures_util::future::join;
use ottla_client::admin::{OffsetSpec, TopicDescription};
use ottla_client::{Admin, Error, ErrorCode, Result, TopicPartition};
use ottla_collections::OrdMap;

use crate::activity::{self, ClientQuery};
use crate::{DETAIL_TIMEOUT, MAX_CLOCK_SKEW_MS, now_ms, offsets};

/// The largest timestamp of each partition, in milliseconds since the Unix epoch. `None` if it has no records.
pub(crate) type NewestTimes = OrdMap<TopicPartition, Result<Option<i64>>>;

/// When a topic was last written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum LastWrite {
    /// It has no records, and no broker has seen a write.
    NoRecords,
    /// At this time, in milliseconds since the Unix epoch.
    At(i64),
    /// A partition cannot be read, or a timestamp in the future hides the others. The topic may be in use.
    Unknown,
}

impl LastWrite {
    /// Returns the time, if there is one.
    #[must_use]
    pub const fn time_ms(self) -> Option<i64> {
        match self {
            Self::At(time_ms) => Some(time_ms),
            Self::NoRecords | Self::Unknown => None,
        }
    }
}

/// When topics were last written.
#[derive(Debug, Clone, Default)]
pub struct LastWrites {
    newest: NewestTimes,
    /// When a broker last accepted a batch for each topic. Only Ottla's brokers know that, since their start.
    observed_ms: OrdMap<String, i64>,
}

impl LastWrites {
    /// Looks up the newest record of each partition, and asks the brokers which writes they have seen.
    pub async fn read(admin: &Admin, topics: &[TopicDescription]) -> Self {
        let admin = admin.limited_to(DETAIL_TIMEOUT);
        let (newest, observed_ms) =
            join(times_of(&admin, topics, OffsetSpec::MaxTimestamp), observed_writes(&admin, topics)).await;
        Self { newest, observed_ms }
    }

    /// Returns when a topic was last written.
    ///
    /// A producer chooses the timestamps of its records, and a replay has old ones. So this is the later of the newest
    /// timestamp and the last write that a broker has seen. A timestamp in the future says nothing about that.
    #[must_use]
    pub fn of(&self, topic: &TopicDescription) -> LastWrite {
        let newest = topic.topic_partitions().map(|partition| self.newest_in(&partition));
        last_write(newest, self.observed_ms.get(&*topic.name).copied(), now_ms())
    }

    /// Returns why the last write of some topics is unknown, if it is.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let error = self.newest.values().find_map(|newest| newest.as_ref().err())?;
        Some(format!("cannot read the last write of every topic: {error}"))
    }

    /// Returns the largest timestamp of a partition.
    pub(crate) fn newest_in(&self, partition: &TopicPartition) -> Result<Option<i64>> {
        self.newest.get(partition).cloned().unwrap_or_else(|| Err(ErrorCode::UnknownTopicOrPartition.into()))
    }
}

/// Combines the largest timestamp of each of a topic's partitions with the last write that a broker has seen.
fn last_write(
    newest: impl IntoIterator<Item = Result<Option<i64>>>,
    observed_ms: Option<i64>,
    now_ms: i64,
) -> LastWrite {
    let mut last_ms = observed_ms;
    for newest_ms in newest {
        let Ok(newest_ms) = newest_ms else { return LastWrite::Unknown };
        let is_in_future = newest_ms > Some(now_ms.saturating_add(MAX_CLOCK_SKEW_MS));
        if !is_in_future {
            last_ms = last_ms.max(newest_ms);
        } else if observed_ms.is_none() {
            return LastWrite::Unknown;
        }
    }

    last_ms.map_or(LastWrite::NoRecords, |last_ms| LastWrite::At(last_ms.min(now_ms)))
}

/// Returns the timestamp of the record that `spec` selects in each partition. Does not wait for offline partitions.
pub(crate) async fn times_of(admin: &Admin, topics: &[TopicDescription], spec: OffsetSpec) -> NewestTimes {
    let mut times = NewestTimes::new();
    let mut online = Vec::new();
    for topic in topics {
        for (name, partition) in topic.topic_partitions().zip(&topic.partitions) {
            if partition.leader.is_some() {
                online.push(name);
            } else {
                times.insert(name, Err(Error::from(ErrorCode::LeaderNotAvailable)));
            }
        }
    }

    for (name, record) in offsets::look_up(admin, &online, spec).await {
        // A record without a timestamp has -1.
        let time_ms = record.map(|record| record.map(|(_, timestamp)| timestamp.get()).filter(|ms| *ms >= 0));
        times.insert(name, time_ms);
    }

    times
}

/// Returns when the brokers last accepted a batch for each topic. The timestamps stand in where they cannot tell.
async fn observed_writes(admin: &Admin, topics: &[TopicDescription]) -> OrdMap<String, i64> {
    let mut query = ClientQuery::default();
    if let [topic] = topics {
        query.topic = Some(topic.name.to_string());
    }
    let Ok(listing) = activity::clients(admin, &query, "").await else { return OrdMap::new() };

    let mut observed_ms = OrdMap::<String, i64>::new();
    for written in listing.items.iter().flat_map(|client| &client.produces) {
        if written.batches > 0 {
            let last_ms = observed_ms.entry(written.topic.clone()).or_default();
            *last_ms = written.last_used_ms.max(*last_ms);
        }
    }

    observed_ms
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_000_000;

    #[test]
    fn neither_a_replay_nor_a_wrong_clock_nor_an_offline_partition_misdates_the_last_write() {
        let future = || Ok(Some(2 * NOW_MS));
        for (newest, observed_ms, expected) in [
            (vec![Ok(None)], None, LastWrite::NoRecords),
            (vec![Ok(Some(5)), Ok(Some(7)), Ok(None)], None, LastWrite::At(7)),
            (vec![Ok(Some(5))], Some(900), LastWrite::At(900)),
            (vec![future()], Some(900), LastWrite::At(900)),
            (vec![future(), Ok(Some(5))], None, LastWrite::Unknown),
            (vec![Ok(Some(5)), Err(ErrorCode::LeaderNotAvailable.into())], Some(900), LastWrite::Unknown),
        ] {
            assert_eq!(last_write(newest.clone(), observed_ms, NOW_MS), expected, "{newest:?}");
        }
    }
}
