//! Finds the aborted transactions in a range of offsets (KIP-98).
//!
//! The transaction indexes have them. If one of those is not known to be intact, a read finds the markers in the log
//! instead, so that it does not have to wait for the rebuild.

use std::sync::Arc;

use ottla_collections::OrdMap;
use ottla_protocol::ids::{Offset, ProducerId};
use ottla_protocol::records::TransactionResult;
use ottla_storage_api::log::{AbortedTransaction, StorageError};

use super::Log;
use super::control::ControlBatch;
use super::damage::IndexRebuild;
use crate::error::corrupt;
use crate::index::{AbortedEntry, Lookup};
use crate::segment::{BatchInfo, Boundary, Segment, Verifier};

/// The outcomes of the transactions in the batches of a read.
#[derive(Debug, Default)]
pub(super) struct Outcomes {
    /// In marker order.
    pub(super) aborted: Vec<AbortedTransaction>,
    /// Where the read must end, because damage hides the outcome of the next batch.
    pub(super) undecided_from: Option<Boundary>,
    /// Whether an index waits for a rebuild.
    pub(super) needs_rebuild: bool,
}

/// Follows the transactions that have a batch below `upper` to their markers.
#[derive(Debug)]
struct MarkerSearch {
    upper: Offset,
    /// The start and the base offset of the first batch seen of each transaction whose marker is still to come.
    open: OrdMap<ProducerId, (Boundary, Offset)>,
    has_transactions: bool,
    outcomes: Outcomes,
}

impl Log {
    /// Returns the outcomes for a read at `from`, whose batches lie between `start` and `upper` in the first of
    /// `segments`. Those must extend to `log_end`.
    pub(super) fn outcomes(
        &self,
        segments: &[Arc<Segment>],
        from: Offset,
        start: Boundary,
        upper: Offset,
        log_end: Offset,
    ) -> Result<Outcomes, StorageError> {
        // The indexes then match their checksums, but may have been derived from damaged batches.
        if self.derived().damage().rebuild_from.is_some() {
            return Ok(self.search_markers(segments, start, upper, log_end)?.outcomes);
        }

        let untrusted = match aborted_in(segments, from, upper) {
            Ok(entries) => {
                let aborted = entries.into_iter().map(AbortedEntry::to_transaction).collect();
                return Ok(Outcomes { aborted, ..Outcomes::default() });
            }
            Err(untrusted) => untrusted,
        };

        // A reader of a log without transactions must not make the node scan all later segments.
        let search = self.search_markers(segments, start, upper, log_end)?;
        if search.has_transactions || untrusted.base < upper {
            untrusted.txn_index.request_rebuild();
        }

        let needs_rebuild = untrusted.txn_index.awaits_rebuild() && !self.derived().has_damage();
        Ok(Outcomes { needs_rebuild, ..search.outcomes })
    }

    fn search_markers(
        &self,
        segments: &[Arc<Segment>],
        start: Boundary,
        upper: Offset,
        log_end: Offset,
    ) -> Result<MarkerSearch, StorageError> {
        let mut search =
            MarkerSearch { upper, open: OrdMap::new(), has_transactions: false, outcomes: Outcomes::default() };

        for (number, segment) in segments.iter().enumerate() {
            let from = if number == 0 { start } else { Boundary::new(0, segment.base) };
            let mut verifier = Verifier::new(segment.file()?, self.expected(segment), from);
            verifier.limit_read_ahead(0);

            loop {
                let at = verifier.boundary();
                if at.next_offset >= log_end || (at.next_offset >= upper && search.open.is_empty()) {
                    return Ok(search);
                }

                match verifier.next_batch() {
                    Ok(Some(batch)) => search.observe(segment, at, &batch)?,
                    Ok(None) => break,
                    Err(reason) => {
                        let error = segment.damaged(at.position, &reason);
                        let end = search.stop_at(at);
                        return if end.position == start.position { Err(error) } else { Ok(search) };
                    }
                }
            }
        }

        Ok(search)
    }

    /// Returns the aborted transactions that overlap remote records `[from, upper)` and have their marker in this log,
    /// and the offset from which it has the markers.
    pub(crate) fn aborted(&self, from: Offset, upper: Offset) -> Result<(Vec<AbortedEntry>, Offset), StorageError> {
        self.with_segments(|| {
            if self.derived().damage().rebuild_from.is_some() {
                return Err(self.awaits_rebuild_error());
            }

            let segments = self.segments_from(from);
            let first = segments.first().expect("an open log always has a segment").base;
            if let Ok(entries) = aborted_in(&segments, from, upper) {
                return Ok((entries, first));
            }

            let _cleaning = self.cleaning.lock();
            let entries = self.aborted_after_rebuilds(from, upper)?;
            Ok((entries, self.segments_from(from).first().map_or(first, |first| first.base)))
        })
    }

    /// Returns the aborted transactions that overlap `[from, upper)`, after rebuilding the indexes that are needed for
    /// that and not known to be intact. The caller must hold `cleaning`.
    pub(super) fn aborted_after_rebuilds(
        &self,
        from: Offset,
        upper: Offset,
    ) -> Result<Vec<AbortedEntry>, StorageError> {
        let mut last_rebuilt = None;
        loop {
            self.check_not_aborted()?;
            let segments = self.segments_from(from);
            let untrusted = match aborted_in(&segments, from, upper) {
                Ok(entries) => return Ok(entries),
                Err(untrusted) => untrusted,
            };

            // The disk may damage each new file too.
            let has_failed_again = last_rebuilt >= Some(untrusted.base);
            if has_failed_again || self.rebuild_txn_index(untrusted)? == IndexRebuild::Blocked {
                return Err(self.awaits_rebuild_error());
            }
            last_rebuilt = Some(untrusted.base);
        }
    }

    pub(super) fn awaits_rebuild_error(&self) -> StorageError {
        corrupt("read", self.dir.display(), "the transaction indexes have to be rebuilt first")
    }
}

impl MarkerSearch {
    /// Records the next batch, which starts at `at`.
    fn observe(&mut self, segment: &Segment, at: Boundary, batch: &BatchInfo) -> Result<(), StorageError> {
        let header = &batch.header;
        let Some(producer_id) = header.producer_id else { return Ok(()) };
        if !header.attributes.is_transactional() {
            return Ok(());
        }

        if !header.attributes.is_control() {
            if header.base_offset < self.upper {
                self.has_transactions = true;
                self.open.entry(producer_id).or_insert((at, header.base_offset));
            }
        } else if let Some(&(_, first_offset)) = self.open.get(&producer_id)
            && let ControlBatch::Marker(_, result) = ControlBatch::parse(&segment.cursor()?.load(batch)?)
        {
            self.open.remove(&producer_id);
            if result == TransactionResult::Abort {
                self.outcomes.aborted.push(AbortedTransaction { producer_id, first_offset });
            }
        }

        Ok(())
    }

    /// Ends the search at damage, and returns the start of the first batch whose outcome is unknown.
    fn stop_at(&mut self, damage: Boundary) -> Boundary {
        let first_open = self.open.values().min_by_key(|(_, first_offset)| *first_offset);
        let end = first_open.map_or(damage, |(at, _)| *at);

        self.outcomes.aborted.retain(|aborted| aborted.first_offset < end.next_offset);
        self.outcomes.undecided_from = Some(end);
        end
    }
}

/// Returns the aborted transactions that overlap `[from, upper)`, in marker order, or else the segment whose index is
/// not known to be intact. `segments` must extend to the log end offset, because a transaction is indexed in the
/// segment that contains its abort marker.
fn aborted_in(segments: &[Arc<Segment>], from: Offset, upper: Offset) -> Result<Vec<AbortedEntry>, &Arc<Segment>> {
    let mut found = Vec::new();
    for segment in segments {
        match segment.txn_index.collect(from, upper, &mut found) {
            Lookup::Complete => break,
            Lookup::Continues => {}
            Lookup::Untrusted => return Err(segment),
        }
    }
    Ok(found)
}
