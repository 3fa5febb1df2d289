//! The first phase of a cleaning round: builds the offset map from the dirty segments.

use ottla_protocol::ids::Offset;
use ottla_storage_api::log::StorageError;

use super::offset_map::OffsetMap;
use super::range::SealedSegment;
use super::records::corrupt_batch;
use super::scan::{Budget, Progress, Scan};
use crate::log::Log;

/// A round that is building its offset map.
#[derive(Debug)]
pub(super) struct Mapping {
    /// All segments that the round may cover, including the clean ones.
    pub(super) segments: Vec<SealedSegment>,
    pub(super) first_dirty: Offset,
    pub(super) offset_map: OffsetMap,
    pub(super) scan: Scan,
}

impl Mapping {
    pub(super) fn new(segments: Vec<SealedSegment>, first_dirty: Offset, dedupe_buffer_bytes: usize) -> Self {
        let mut scan = Scan::default();
        scan.move_to(segments.partition_point(|sealed| sealed.next_base <= first_dirty));
        Self { segments, first_dirty, offset_map: OffsetMap::new(first_dirty, dedupe_buffer_bytes), scan }
    }

    /// Extends the map. The phase is done when the segments end or the map is full.
    pub(super) fn advance(&mut self, log: &Log, budget: &mut Budget) -> Result<Progress, StorageError> {
        let Self { segments, first_dirty, offset_map, scan } = self;
        while let Some(sealed) = segments.get(scan.segment) {
            let mut cursor = scan.resume(log, sealed)?;
            while let Some(found) = cursor.next_batch()? {
                if found.header.next_offset() <= *first_dirty {
                    continue;
                }

                if offset_map.is_full() && offset_map.end > *first_dirty {
                    return Ok(Progress::Done);
                }
                if budget.is_exhausted() {
                    return Ok(Progress::Paused);
                }

                let batch = scan.load(log, &cursor, &found, budget)?;
                let kind = scan.classify(log, sealed, &found, &batch)?;
                offset_map
                    .insert_batch(&found.header, &batch, kind)
                    .map_err(|reason| corrupt_batch(&sealed.segment, &found, &reason))?;
            }

            offset_map.end = sealed.next_base;
            scan.move_to(scan.segment + 1);
        }

        Ok(Progress::Done)
    }
}
