//! Looks up offsets by timestamp in both tiers.

use std::cmp::Reverse;
use std::ops::Range;

use ottla_collections::Order as _;
use ottla_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use ottla_protocol::records::{BatchView, MAX_DECOMPRESSED_BYTES};
use ottla_storage_api::log::{LogSearch, OffsetQuery, TimestampAndOffset};
use ottla_storage_api::remote::{Lineage, Link};

use super::RemoteStorage;
use super::bucket::Outcome;
use super::cache::Need;
use super::manifest::LOG;
use super::read::not_listed;

type Found = Option<TimestampAndOffset>;

impl RemoteStorage {
    pub(super) async fn find_offset(&self, search: LogSearch, lineage: &Lineage) -> Outcome<Found> {
        let LogSearch { log, query, .. } = search;
        let unbounded = LogSearch { upper: Offset::new(i64::MAX), ..search };

        // Search the local log first. Whatever it has deleted by then is searched remotely.
        let search_locally = move |log: &crate::log::Log| {
            let start = log.offsets().start;
            Ok((log.find_offset(&unbounded)?, start..log.local_start()))
        };

        let (local, remote) = self.with_log(log, search_locally).await?;
        let mut links: Vec<&Link> =
            lineage.contiguous_from(remote.start).take_while(|it| it.offsets.start < remote.end).collect();

        let gap = lineage.first_gap(&remote).map_or(Ok(()), |gap| Err(not_listed(gap.start)));
        if let OffsetQuery::AtOrAfter(timestamp) = query {
            for link in links {
                if let Some(found) = self.first_at_or_after(link, &remote, timestamp).await? {
                    return Ok(Some(found));
                }
            }
            return gap.map(|()| local);
        }

        gap?;
        let rank = |found: &Found| found.map(|it| (it.timestamp, Reverse(it.offset)));
        let mut newest = local;
        links.order_by_key(|link| Reverse(link.segment.max_timestamp));

        for link in links {
            if rank(&newest) >= Some((link.segment.max_timestamp, Reverse(link.offsets.start))) {
                break;
            }

            // The record with the segment's largest timestamp may have been deleted. Each further search finds a later
            // timestamp.
            let mut found = self.first_at_or_after(link, &remote, link.segment.max_timestamp).await?;
            if found.is_none() {
                let mut offsets = remote.clone();
                let least = |found: Found| found.map_or(0, |it| it.timestamp.get().saturating_add(1));
                while let Some(later) = self.first_at_or_after(link, &offsets, Timestamp::new(least(found))).await? {
                    found = Some(later);
                    offsets.start = later.offset.next();
                }
            }

            newest = std::cmp::max_by_key(newest, found, rank);
        }

        Ok(newest)
    }

    /// Returns the first record of a link that is within `offsets`, and not older than `timestamp`.
    async fn first_at_or_after(&self, link: &Link, offsets: &Range<Offset>, timestamp: Timestamp) -> Outcome<Found> {
        if link.segment.max_timestamp < timestamp {
            return Ok(None);
        }

        let offsets = offsets.start.max(link.offsets.start)..offsets.end.min(link.offsets.end);
        let mut segment = self.open(&link.segment, Need::Now).await?;
        let from = segment.floor_by_time(timestamp).await?.max(offsets.start);
        let mut at = segment.seek(from).await?;
        while let Some(header) = segment.next_header(&mut at).await?.filter(|it| it.base_offset < offsets.end) {
            if header.max_timestamp < timestamp || header.record_count == 0 {
                continue;
            }

            let batch = segment.bytes(at.bytes - u64::from(header.size_bytes)..at.bytes).await?;
            let offsets = offsets.clone();
            let search = self.blocking(move || Ok(first_in_batch(&batch, &offsets, timestamp)));
            if let Some(found) = search.await?.map_err(|reason| segment.damaged(LOG, &reason))? {
                return Ok(Some(found));
            }
        }

        Ok(None)
    }
}

fn first_in_batch(batch: &[u8], offsets: &Range<Offset>, at_least: Timestamp) -> Result<Found, String> {
    let batch = BatchView::parse(batch).map_err(|error| error.to_string())?;
    let leader_epoch = batch.header().leader_epoch.unwrap_or(LeaderEpoch::new(0));
    let mut found = None;
    batch.for_each_timestamp(MAX_DECOMPRESSED_BYTES, |offset, timestamp| {
        if found.is_none() && offsets.contains(&offset) && timestamp >= at_least {
            found = Some(TimestampAndOffset { offset, timestamp, leader_epoch });
        }
    })?;

    Ok(found)
}
