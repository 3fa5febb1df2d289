//! Checks that the source's log still leads up to an offset of its copy.
//!
//! An out-of-range error would not show a truncation, because the source's log may have grown back.

use std::sync::Arc;

use futures_util::{StreamExt as _, stream};
use ottla_client_core::TopicPartition;
use ottla_collections::OrdMap;
use ottla_protocol::ErrorCode;
use ottla_protocol::ids::{LeaderEpoch, Offset};
use ottla_protocol::records::parse_header;

use crate::batches::Fingerprint;
use crate::client::{CONCURRENT_REQUESTS, Client, FetchLimits};
use crate::error::{Result, Side};
use crate::log::LogReader;
use crate::metadata::{Lookups as _, Metadata};
use crate::state::{Failure, State};

/// What is known about the source's log before the end of the copy.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Continuity {
    Continues,
    Broken(Failure),
    /// The source has no leader epoch to tell.
    Unknown,
}

pub(crate) struct Checker<'a> {
    pub(crate) source: &'a Client<'a>,
    /// Sees the hidden topics.
    pub(crate) copies: &'a Client<'a>,
    pub(crate) state: &'a State,
}

impl Checker<'_> {
    /// Compares each partition's log before an offset. The caller has compared the topic ids.
    pub(crate) async fn check(&self, source: &Arc<Metadata>, ends: &OrdMap<TopicPartition, Offset>) -> Outcomes {
        let mut outcomes = self.compare_epochs(source, ends).await;
        self.compare_last_batches(source, &mut outcomes).await;
        outcomes
    }

    /// Asks the source where the epoch of the last copied batch ends, as a follower does (KIP-320).
    async fn compare_epochs(&self, source: &Arc<Metadata>, ends: &OrdMap<TopicPartition, Offset>) -> Outcomes {
        let mut outcomes = Outcomes::new();
        let mut epochs = OrdMap::new();
        for (partition, end) in ends.clone() {
            let copied = self.state.partition(&partition).and_then(|state| state.epoch_before(end));
            let has_id = !source.topic_id(&partition.topic).is_zero();

            let outcome = match source.leader(&partition).map(|leader| leader.epoch.zip(copied)) {
                None => Err(Side::Source.error(ErrorCode::LeaderNotAvailable)),
                Some(None) => Ok(Continuity::Unknown),
                Some(Some((current, copied))) if current >= copied => {
                    epochs.insert(partition, copied);
                    continue;
                }
                // Within one topic, only stale metadata has a lower epoch.
                Some(Some(_)) if has_id => Err(Side::Source.error(ErrorCode::FencedLeaderEpoch)),
                Some(Some(_)) => Ok(Continuity::Broken(Failure::Recreated)),
            };
            outcomes.insert(partition, outcome);
        }

        for (partition, found) in self.source.epoch_ends(source, &epochs).await {
            let outcome = match found {
                Ok(Some(found)) => Ok(judge_epoch(&partition, (epochs[&partition], ends[&partition]), found)),
                Ok(None) => Ok(Continuity::Unknown),
                Err(error) if error.code() == Some(ErrorCode::UnsupportedVersion) => Ok(Continuity::Unknown),
                Err(error) => Err(error),
            };
            outcomes.insert(partition, outcome);
        }

        outcomes
    }

    /// Fetches the last copied batch again where epochs do not decide. Without topic ids they never do, because a new
    /// topic has the same ones.
    async fn compare_last_batches(&self, source: &Arc<Metadata>, outcomes: &mut Outcomes) {
        let mut undecided = Vec::new();
        for (partition, outcome) in &*outcomes {
            let has_id = !source.topic_id(&partition.topic).is_zero();
            let is_undecided =
                *outcome == Ok(Continuity::Unknown) || (*outcome == Ok(Continuity::Continues) && !has_id);
            if is_undecided && let Some(last) = self.state.partition(partition).and_then(|state| state.last_batch) {
                undecided.push((partition.clone(), last, has_id));
            }
        }

        let comparisons = stream::iter(undecided).map(async |(partition, last_batch, has_id)| {
            let outcome = self.compare_last_batch(source, &partition, last_batch, has_id).await;
            (partition, outcome)
        });
        outcomes.extend(comparisons.buffered(CONCURRENT_REQUESTS).collect::<Vec<_>>().await);
    }

    async fn compare_last_batch(
        &self,
        source: &Arc<Metadata>,
        partition: &TopicPartition,
        copied: Fingerprint,
        has_id: bool,
    ) -> Result<Continuity> {
        let fetched = match self.source.fetch_at(source, partition, copied.offset, FetchLimits::ONE_BATCH).await {
            // The next fetch finds out which end of the log has moved.
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange) => return Ok(Continuity::Continues),
            result => result?,
        };

        match parse_header(&fetched.records).map(|found| Likeness::of(Fingerprint::of(&found), copied)) {
            Ok(Likeness::Same) => Ok(Continuity::Continues),
            Ok(Likeness::Other) if has_id => {
                Ok(Continuity::Broken(Failure::Truncated { partition: partition.partition.get() }))
            }
            Ok(Likeness::Other) => Ok(Continuity::Broken(Failure::Recreated)),
            Ok(Likeness::Compacted) | Err(_) if has_id => Ok(Continuity::Continues),
            Ok(Likeness::Compacted) | Err(_) => self.compare_first_record(partition).await,
        }
    }

    /// Looks for the source's oldest record in the copy, which has every record that compaction has left.
    async fn compare_first_record(&self, partition: &TopicPartition) -> Result<Continuity> {
        let mut copy = LogReader::open(self.copies, partition).await?;
        let mut source = LogReader::open(self.source, partition).await?;
        if copy.end <= source.start.max(copy.start) {
            return Ok(Continuity::Continues);
        }

        source.seek(copy.start);
        source.fill().await?;
        let Some(original) = source.pop().filter(|entry| entry.offset < copy.end) else {
            return Ok(Continuity::Broken(Failure::Unrecognizable { partition: partition.partition.get() }));
        };

        copy.seek(original.offset);
        copy.fill().await?;
        Ok(if copy.pop() == Some(original) { Continuity::Continues } else { Continuity::Broken(Failure::Recreated) })
    }
}

type Outcomes = OrdMap<TopicPartition, Result<Continuity>>;

/// Compares the last epoch of the copy and its end with those that the source has found for that epoch. An earlier epoch
/// means that the source's leader has never had the copy's last batches, however long its log is.
fn judge_epoch(partition: &TopicPartition, copied: (LeaderEpoch, Offset), found: (LeaderEpoch, Offset)) -> Continuity {
    if found.0 < copied.0 || found.1 < copied.1 {
        return Continuity::Broken(Failure::Truncated { partition: partition.partition.get() });
    }
    Continuity::Continues
}

/// How the source's batch at an offset compares with the one that was copied from there.
#[derive(Debug, PartialEq, Eq)]
enum Likeness {
    Same,
    /// It differs, but compaction may have done that.
    Compacted,
    Other,
}

impl Likeness {
    fn of(found: Fingerprint, copied: Fingerprint) -> Self {
        if (found.offset, found.crc) == (copied.offset, copied.crc) {
            return Self::Same;
        }

        let is_rewritten = found.offset == copied.offset && (found.is_rewritten || copied.is_rewritten);
        if found.offset > copied.offset || is_rewritten { Self::Compacted } else { Self::Other }
    }
}

#[cfg(test)]
mod tests {
    use ottla_protocol::ids::Timestamp;
    use ottla_protocol::records::{BatchBuilder, NewRecord};

    use super::*;

    /// Returns the fingerprint of a batch with two offsets.
    fn batch(keys: &[&[u8]]) -> Fingerprint {
        let mut builder = BatchBuilder::new();
        for key in keys {
            builder.push(&NewRecord { timestamp: Timestamp::new(1), key: Some(key), value: None, headers: &[] });
        }
        Fingerprint::of(&parse_header(&builder.last_offset_delta(1).build()).unwrap())
    }

    #[test]
    fn either_replica_may_have_compacted_a_batch_first() {
        let original = batch(&[b"a", b"b"]);
        let thinned = batch(&[b"a"]);

        assert_eq!(Likeness::of(thinned, thinned), Likeness::Same);
        assert_eq!(Likeness::of(thinned, original), Likeness::Compacted);
        assert_eq!(Likeness::of(original, thinned), Likeness::Compacted);
        assert_eq!(Likeness::of(batch(&[b"a", b"c"]), original), Likeness::Other);
    }
}
