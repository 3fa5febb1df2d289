//! What a leader adds to the storage's forecast of retention (ADR 0050).

use alloc::vec::Vec;

use ottla_extension::forecast::WaitsFor;
use ottla_protocol::ids::Offset;
use ottla_storage_api::log::{ForecastQuery, RemoteExtent};

use super::Replica;
use crate::primitives::time::Now;

impl Replica {
    /// Returns the query for some offsets, or `None` if this replica cannot tell what is deleted.
    pub(crate) fn forecast_query(&self, offsets: Vec<Offset>, counts_bytes: bool, now: Now) -> Option<ForecastQuery> {
        let lacks_remote_segments = self.lineage().is_none() && self.is_remote(self.log_start_offset());
        if lacks_remote_segments {
            return None;
        }

        let links = self.lineage().map(|lineage| lineage.from(self.log_start_offset())).unwrap_or_default();
        let remote = links.iter().map(|link| RemoteExtent {
            offsets: link.offsets.clone(),
            size_bytes: link.size_bytes(),
            ages_from: link.segment.ages_from(self.config.log.age_basis),
        });

        Some(ForecastQuery {
            log: self.log,
            offsets,
            counts_bytes,
            now: now.wall,
            written_bytes_per_second: self.written_bytes_per_second(now.mono),
            remote: remote.collect(),
            uploaded_end: self.uploaded_end(),
        })
    }

    /// Returns whether the topic's list makes retention wait for `group`, which has an offset in the topic.
    pub(crate) fn retention_waits_for(&self, group: &str) -> WaitsFor {
        let active = self.active_hold().filter(|hold| hold.has_list());
        if active.as_ref().is_some_and(|hold| hold.lists(group)) {
            WaitsFor::ThisGroup
        } else if self.config.hold().is_some_and(|hold| hold.lists(group)) {
            WaitsFor::Suspended
        } else if active.is_some() {
            WaitsFor::OtherGroups
        } else {
            WaitsFor::NoGroup
        }
    }
}
