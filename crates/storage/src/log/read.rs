//! Reading whole batches, as ranges of a segment's file.
//!
//! Of an offset that the log claims (`start <= from < upper <= end`) a reader is told one of two things, and so waits only for what is
//! not appended yet:
//!
//! - batches that move it on: the first one holds the offset or, where compaction made a gap, is the next one behind it. Where the gap
//!   reaches to `upper`, no batch is left that could: then one without records is made up, as compaction leaves them elsewhere. A log
//!   may end so when a crash took the last batches of a compacted segment and left the empty one behind it;
//! - a fault: what the log claims is not there, or not as it was written ([`FaultKind::Corrupt`](ottla_protocol::log::FaultKind::Corrupt)).
//!
//! [`Log::locate`] keeps that. It looks at the headers of the first batch and of those near the range's end; what is damaged between is
//! the reader's to find, by checksums and offsets.

use std::sync::Arc;

use bytes::Bytes;
use ottla_protocol::ids::{Offset, Timestamp};
use ottla_protocol::log::{AbortedTransaction, LogRead, ReadSlice, StorageFault};
use ottla_protocol::records::{BatchBuilder, HEADER_BYTES, Records};

use super::{Log, Marks};
use crate::FileSlice;
use crate::fault::{OrFault, corrupt};
use crate::segment::{Found, Segment, Walk};

/// The most offsets that one batch may take.
const MAX_BATCH_OFFSETS: u32 = i32::MAX.unsigned_abs();

/// What there is from an offset on.
enum Located {
    /// Whole batches of one segment.
    Batches(Arc<Segment>, Range),
    /// Offsets up to this one, exclusive, of which nothing is left.
    Gap(Offset),
    /// Nothing below `upper`, or nothing that fits into the bytes asked for: then with the time of what does not fit.
    Nothing(Option<Timestamp>),
}

/// A range of a segment's file that holds whole batches.
struct Range {
    position: u64,
    end: u64,
    next_offset: Offset,
    time: Option<Timestamp>,
}

impl Log {
    pub(crate) fn read(&self, read: &LogRead) -> Result<ReadSlice, StorageFault> {
        self.with_segments(|| self.read_once(read))
    }

    fn read_once(&self, read: &LogRead) -> Result<ReadSlice, StorageFault> {
        let (segment, range) = match self.locate(read)? {
            Located::Batches(segment, range) => (segment, range),
            Located::Gap(next_offset) => {
                let records = Records::Memory(past(read.from, next_offset));
                return Ok(ReadSlice { records, next_offset, time: None, aborted: Vec::new() });
            }
            Located::Nothing(time) => {
                return Ok(ReadSlice { records: Records::EMPTY, next_offset: read.from, time, aborted: Vec::new() });
            }
        };
        let slice = slice(&segment, &range)?;
        let records = slice.into_records(&self.shared.open_files).or_fault("read", segment.path())?;
        let aborted = if read.with_aborted { self.aborted(read.from, range.next_offset)? } else { Vec::new() };
        Ok(ReadSlice { records, next_offset: range.next_offset, time: range.time, aborted })
    }

    /// Whole batches in memory, from the one that holds `from` on: at least one, and none at the log's end.
    pub(crate) fn load(&self, from: Offset, max_bytes: u32) -> Result<Bytes, StorageFault> {
        let upper = self.marks().end;
        let read = LogRead { log: self.id, from, upper, max_bytes, at_least_one: true, with_aborted: false };
        self.with_segments(|| match self.locate(&read)? {
            Located::Batches(segment, range) => {
                slice(&segment, &range)?.read_into_memory().or_fault("read", segment.path())
            }
            Located::Gap(next_offset) => Ok(past(from, next_offset)),
            Located::Nothing(_) => Ok(Bytes::new()),
        })
    }

    /// See the module's promise.
    fn locate(&self, read: &LogRead) -> Result<Located, StorageFault> {
        let (marks, segments) = self.look_from(|_| read.from);
        let upper = read.upper.min(marks.end);
        if read.from >= upper {
            return Ok(Located::Nothing(None));
        }
        for segment in segments {
            if segment.base >= upper {
                break;
            }
            let (walk, found) = segment.walk_to(read.from)?;
            let Some(first) = found else { continue };
            if first.header.base_offset > read.from {
                self.check_gap(read.from, &format!("the next batch begins at {}", first.header.base_offset))?;
            }
            if first.header.base_offset >= upper {
                break;
            }
            let Some(range) = self.range(walk, &first, read, upper)? else {
                // Not the later batches either: none of them is to be had before this one.
                return Ok(Located::Nothing(first.header.first_time()));
            };
            debug_assert!(read.from < range.next_offset, "a walk leads on");
            return Ok(Located::Batches(segment, range));
        }
        self.check_gap(read.from, &format!("none follows below {upper}"))?;
        let is_too_large = !read.at_least_one && (read.max_bytes as usize) < HEADER_BYTES;
        // What retention took since the read was asked for is no gap: who wants it hears that it is out of range.
        if is_too_large || read.from < self.marks().start {
            return Ok(Located::Nothing(None));
        }
        let reach = read.from.checked_add(MAX_BATCH_OFFSETS).unwrap_or(upper);
        Ok(Located::Gap(upper.min(reach)))
    }

    /// The batches from the first on that lie below `upper` and within the bytes asked for; `None` if the first has more bytes.
    fn range(
        &self,
        mut walk: Walk<'_>,
        first: &Found,
        read: &LogRead,
        upper: Offset,
    ) -> Result<Option<Range>, StorageFault> {
        let (state, position) = (walk.state, first.position);
        let limit = position.saturating_add(u64::from(read.max_bytes));
        let time = first.header.first_time();
        if state.end_known && state.next_offset <= upper && state.size_bytes <= limit {
            return Ok(Some(Range { position, end: state.size_bytes, next_offset: state.next_offset, time }));
        }
        let mut range = Range { position, end: first.end(), next_offset: first.header.next_offset(), time };
        if range.end > limit {
            return Ok(read.at_least_one.then_some(range));
        }
        walk.jump_near(limit, upper)?;
        // What is broken behind the range is a fault of the read that begins there.
        while let Some(next) = walk.next_sound()? {
            let base = next.header.base_offset;
            if next.position > range.end {
                // Where the index led: the batch before this one ends here.
                (range.end, range.next_offset) = (next.position, base);
            }
            if base >= upper || next.end() > limit || (base > range.next_offset && !self.may_gap()) {
                break;
            }
            (range.end, range.next_offset) = (next.end(), next.header.next_offset());
        }
        Ok(Some(range))
    }

    /// No batch holds an offset that the log claims: a fault, unless compaction or retention took it.
    fn check_gap(&self, from: Offset, what: &str) -> Result<(), StorageFault> {
        if self.may_gap() || from < self.marks().start {
            return Ok(());
        }
        Err(corrupt("read", self.folder.display(), &format!("no batch holds offset {from}, and {what}")))
    }

    /// The segment that holds the offset, and those after it.
    pub(super) fn segments_from(&self, offset: Offset) -> Vec<Arc<Segment>> {
        self.look_from(|_| offset).1
    }

    /// The same with the log's marks, which may name the offset. No truncation comes between the two.
    pub(super) fn look_from(&self, offset: impl FnOnce(&Marks) -> Offset) -> (Marks, Vec<Arc<Segment>>) {
        let segments = self.segments.read();
        let marks = self.marks();
        let offset = offset(&marks);
        let after = segments.partition_point(|segment| segment.base <= offset);
        (marks, segments.get(after.saturating_sub(1)..).unwrap_or_default().to_vec())
    }

    fn aborted(&self, from: Offset, upper: Offset) -> Result<Vec<AbortedTransaction>, StorageFault> {
        let mut found = Vec::new();
        for segment in self.segments_from(from) {
            let done = segment.aborted.collect(from, upper, &mut found);
            if done.or_fault("read", segment.aborted.file().path())? {
                break;
            }
        }
        Ok(found)
    }
}

/// A batch without records that leads a reader past offsets of which nothing is left.
fn past(from: Offset, next: Offset) -> Bytes {
    let last_offset_delta = i32::try_from(next.get() - from.get() - 1).unwrap_or(i32::MAX);
    BatchBuilder::new().base_offset(from).last_offset_delta(last_offset_delta).build()
}

fn slice(segment: &Segment, range: &Range) -> Result<FileSlice, StorageFault> {
    let len_bytes = u32::try_from(range.end - range.position)
        .map_err(|_| corrupt("read", segment.path().display(), "a range of 4 GiB was asked for"))?;
    Ok(FileSlice { file: segment.file()?, position: range.position, len_bytes })
}
