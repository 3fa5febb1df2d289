//! Merges the matches of a topic's partitions by their time of [arrival](super::arrival).

use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;

use futures_util::future::{BoxFuture, join};
use ottla_client::admin::{OffsetSpec, Probe};
use ottla_client::{Admin, ConsumerRecord, ErrorCode, IsolationLevel, PartitionId, Result, TopicPartition};
use ottla_collections::OrdMap;

use super::Versions;
use super::count::{Locations, locate};
use super::cursor::{BUFFERED_BYTES_MAX, Cursor};
use super::latest::{KEY_BYTES_MAX, LatestOffsets};
use super::matcher::Matcher;
use super::reader::Reader;
use super::{Coverage, Decoded, Doubts, Filter, Formats, Match, Order, ReadError, RecordDecoder};
use crate::offsets::{Located, Position, look_up};
use crate::registry::{Decoder, Field};
use crate::{DETAIL_TIMEOUT, responsive};

/// What to search for, and where.
#[derive(Debug)]
pub struct Query {
    /// The topic name.
    pub topic: String,
    /// The partitions and offsets.
    pub origin: Origin,
    /// The direction.
    pub order: Order,
    /// `ReadCommitted` skips aborted records, and ends at the last stable offset.
    pub isolation: IsolationLevel,
    /// Selects the records to return.
    pub filter: Filter,
    /// How the filter and [`Scan::decode`] read the records.
    pub formats: Formats,
    /// Ends each partition before its first record at or after this time, in milliseconds since the Unix epoch.
    pub until_ms: Option<i64>,
    /// Which records of a key the filter sees.
    pub versions: Versions,
}

/// Where a scan starts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Origin {
    /// Scans the records at and after a position. A newest-first scan reads the records before the position instead.
    Position {
        /// A negative shift counts records back from the end, and a positive one from the start.
        position: Position,
        /// The only partition to scan; `None` for all.
        partition: Option<i32>,
    },
    /// Scans these offsets, by partition index. Pass [`Coverage::remaining`] to continue an earlier scan.
    Ranges(OrdMap<i32, Range<i64>>),
}

/// The result of [`Scan::step`].
#[derive(Debug)]
pub enum Step {
    /// The next matching record.
    Match(Match),
    /// The scan has examined more records, or a partition has failed.
    Progress,
    /// Every partition has been covered or has failed. [`Scan::coverage`] tells which.
    Finished,
}

/// A search in progress. It has at most one request in flight, and does nothing between calls.
#[derive(Debug)]
pub struct Scan {
    admin: Admin,
    topic: Arc<str>,
    matcher: Matcher,
    cursors: Vec<Cursor>,
    /// The priority and index of each cursor that has not finished.
    queue: BinaryHeap<(i64, usize)>,
    isolation: IsolationLevel,
    is_whole_topic: bool,
    /// The number of new offsets that [`Self::follow`] has skipped; `None` before its first call.
    skipped_offsets: Option<u64>,
}

impl Scan {
    /// Looks up the offsets to scan. A partition that is unavailable, or whose leader `admin`
    /// [avoids](Admin::avoiding), is reported in [`Self::coverage`].
    ///
    /// # Errors
    /// Fails if the topic cannot be described, or lacks a requested partition.
    pub async fn start(admin: Admin, decoder: Decoder, query: Query) -> Result<Self> {
        let Query { topic, origin, order, isolation, filter, formats, until_ms, versions } = query;
        assert!(
            versions == Versions::All || order == Order::NewestFirst,
            "a key's latest record is found from the end"
        );
        let topic = admin.describe_topic(&topic).await?;
        let (position, ids): (_, Vec<_>) = match &origin {
            Origin::Position { position, partition: None } => {
                (*position, topic.partitions.iter().map(|it| it.id).collect())
            }
            Origin::Position { position, partition: Some(index) } => (*position, vec![PartitionId::new(*index)]),
            Origin::Ranges(ranges) => (Position::Latest, ranges.keys().copied().map(PartitionId::new).collect()),
        };

        let mut cursors = Vec::new();
        for partition in ids {
            let leader = topic.partition(partition).ok_or(ErrorCode::UnknownTopicOrPartition)?.leader;
            let reader = Reader::new(TopicPartition { topic: Arc::clone(&topic.name), partition }, leader);
            let mut cursor = Cursor::new(reader, order, isolation);
            if versions == Versions::Latest {
                cursor.latest = Some(LatestOffsets::default());
            }
            cursors.push(cursor);
        }

        let matcher = Matcher::new(Arc::clone(&topic.name), filter, RecordDecoder::new(formats, decoder));
        let queue = BinaryHeap::new();
        let is_whole_topic = matches!(origin, Origin::Position { partition: None, .. });

        // Only the first lookup avoids brokers, because they may recover while the scan runs.
        let probed = &admin;
        let admin = admin.avoiding(&Probe::default());
        let mut scan = Self {
            admin,
            topic: topic.name,
            matcher,
            cursors,
            queue,
            isolation,
            is_whole_topic,
            skipped_offsets: None,
        };

        let online = scan.online_partitions();
        let limited = probed.limited_to(DETAIL_TIMEOUT);
        let mut ends = Locations::new();
        if let Some(until_ms) = until_ms {
            ends = Box::pin(locate(&limited, &online, Position::Time(until_ms), isolation)).await;
        }

        let wanted = |before: Coverage, located: Located| {
            let offset = located.offset.get();
            match (&origin, order) {
                (Origin::Ranges(ranges), _) => ranges[&before.partition].clone(),
                (Origin::Position { .. }, Order::NewestFirst) => 0..offset,
                (Origin::Position { .. }, Order::OldestFirst) => offset..i64::MAX,
            }
        };

        // Only a merge from the end needs the newest records. It can do without them, so their errors are ignored.
        let merged: &[_] = if order == Order::NewestFirst && online.len() > 1 { &online } else { &[] };
        let newest = Box::pin(look_up(&limited, merged, OffsetSpec::MaxTimestamp));
        let ((), newest) = join(scan.select(probed, position, ends, wanted), newest).await;

        for cursor in &mut scan.cursors {
            if let Some(Ok(Some((offset, timestamp)))) = newest.get(&cursor.reader.partition) {
                cursor.newest = Some((offset.get(), timestamp.get()));
            }
        }

        Ok(scan)
    }

    /// Returns the next match, or examines a few megabytes of one partition. Cancel safe.
    ///
    /// # Errors
    /// Fails if the client may not read the topic. Any other failure ends only its partition.
    pub fn step(&mut self) -> BoxFuture<'_, Result<Step>> {
        // Boxed, so that this crate compiles the loop over the records. The console is optimized for size (ADR 0029).
        Box::pin(async move {
            self.matcher.share_thread().await;

            let Some(&(_, index)) = self.queue.peek() else { return Ok(Step::Finished) };
            let found = self.cursors[index].pop();
            if found.is_none() {
                if self.cursors.iter().map(Cursor::matches_bytes).sum::<usize>() > BUFFERED_BYTES_MAX {
                    self.cursors.iter_mut().for_each(Cursor::release);
                }

                let other_key_bytes =
                    self.cursors.iter().map(Cursor::key_bytes).sum::<usize>() - self.cursors[index].key_bytes();
                self.cursors[index].max_key_bytes = KEY_BYTES_MAX.saturating_sub(other_key_bytes);

                match Box::pin(self.cursors[index].advance(&self.admin, &mut self.matcher)).await {
                    Err(ReadError::Client(error)) if error.code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                        return Err(error);
                    }
                    result => self.cursors[index].error = result.err(),
                }
            }

            self.queue.pop();
            self.queue.extend(self.cursors[index].priority().map(|priority| (priority, index)));
            Ok(found.map_or(Step::Progress, Step::Match))
        })
    }

    /// Moves on to the records that have arrived since the offsets were last looked up, and retries failed partitions.
    /// The offsets that have not been covered yet are skipped. A scan of a whole topic includes added partitions.
    ///
    /// # Errors
    /// Fails if the topic cannot be described.
    pub async fn follow(&mut self) -> Result<()> {
        let topic = self.admin.describe_topic(&self.topic).await?;
        if self.is_whole_topic
            && let Some(last) = self.cursors.last()
        {
            let added = topic.partitions.iter().filter(|it| it.id > last.reader.partition.partition);
            let added = Vec::from_iter(added.map(|it| last.for_added_partition(it.id)));
            self.cursors.extend(added);
        }

        for Cursor { reader, .. } in &mut self.cursors {
            reader.leader = topic.partition(reader.partition.partition).and_then(|it| it.leader);
        }

        let mut skipped = 0;
        let wanted = |before: Coverage, located: Located| {
            skipped += before.remaining.end.abs_diff(before.remaining.start);
            before.range.map_or(located.bounds.high_watermark.get(), |range| range.end)..i64::MAX
        };

        let probed = self.admin.avoiding(&responsive::probe(&self.admin).await);
        self.select(&probed, Position::Latest, Locations::new(), wanted).await;

        // The first call skips only records that predate the scan, so do not report them as omissions.
        self.skipped_offsets = Some(self.skipped_offsets.map_or(0, |before| before + skipped));
        Ok(())
    }

    /// Decodes the key and the value of a match.
    pub async fn decode(&mut self, record: &ConsumerRecord) -> Decoded {
        self.matcher.decoder.decode(&self.topic, record, &Field::ALL).await
    }

    /// Returns the formats of the query.
    #[must_use]
    pub const fn formats(&self) -> &Formats {
        self.matcher.decoder.formats()
    }

    /// Returns whether the next step would be [`Step::Finished`].
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.queue.is_empty()
    }

    /// Returns how far the scan has got in each partition.
    #[must_use]
    pub fn coverage(&self) -> Vec<Coverage> {
        self.cursors.iter().map(Cursor::coverage).collect()
    }

    /// Returns the filter's doubts about the records that have been examined.
    #[must_use]
    pub fn doubts(&self) -> Doubts {
        self.matcher.filter.doubts()
    }

    /// Returns the number of new offsets that [`Self::follow`] has skipped.
    #[must_use]
    pub fn skipped_offsets(&self) -> u64 {
        self.skipped_offsets.unwrap_or(0)
    }

    /// Returns the scanned partitions that have a leader.
    fn online_partitions(&self) -> Vec<TopicPartition> {
        let readers = self.cursors.iter().map(|cursor| &cursor.reader);
        readers.filter(|reader| reader.leader.is_some()).map(|reader| reader.partition.clone()).collect()
    }

    /// Locates `position` in each partition that has a leader, and sets its cursor to the `wanted` offsets. A partition
    /// that is in `ends` is not scanned beyond that position.
    async fn select(
        &mut self,
        admin: &Admin,
        position: Position,
        mut ends: Locations,
        mut wanted: impl FnMut(Coverage, Located) -> Range<i64>,
    ) {
        let online = self.online_partitions();
        let mut located = Box::pin(locate(&admin.limited_to(DETAIL_TIMEOUT), &online, position, self.isolation)).await;

        self.queue.clear();
        for (index, cursor) in self.cursors.iter_mut().enumerate() {
            let partition = &cursor.reader.partition;
            match (located.remove(partition), ends.remove(partition).transpose()) {
                (Some(Ok(located)), Ok(end)) => {
                    let mut offsets = wanted(cursor.coverage(), located);
                    if let Some(end) = end {
                        offsets.end = offsets.end.min(end.offset.get());
                    }

                    cursor.select(offsets, located.bounds);
                    self.queue.extend(cursor.priority().map(|priority| (priority, index)));
                }
                (Some(Err(error)), _) | (_, Err(error)) => cursor.error = Some(error),
                (None, Ok(_)) => cursor.error = Some(ReadError::Offline),
            }
        }
    }
}
