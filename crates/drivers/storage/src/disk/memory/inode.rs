//! The content of an in-memory file, both as written and as it would survive a power loss.

use std::ops::Range;

use ottla_collections::Order as _;
use ottla_protocol::ids::Timestamp;

use super::faults::Rng;
use crate::disk::SECTOR_BYTES;

#[derive(Debug)]
pub(super) struct Inode {
    written: Vec<u8>,
    durable: Vec<u8>,
    /// Ranges written since the last sync. They are unordered and may overlap.
    unflushed: Vec<Range<usize>>,
    /// Ranges that a failed sync did not persist. Later syncs skip them, because the kernel reports the error once and
    /// marks the pages clean.
    failed: Vec<Range<usize>>,
    /// Unflushed ranges that a lying sync reported as durable. A lying sync succeeds without persisting anything.
    falsely_synced: Vec<Range<usize>>,
    /// Falsely synced ranges that the last power loss destroyed, in ascending order.
    lost: Vec<Range<usize>>,
    /// The byte ranges that cannot be read.
    pub(super) bad_sectors: Vec<Range<u64>>,
    pub(super) modified: Timestamp,
    /// The link count. An inode without links uses no space.
    pub(super) links: u32,
    /// The length up to which space is preallocated.
    reserved: usize,
}

impl Inode {
    pub(super) const fn new(now: Timestamp) -> Self {
        Self {
            written: Vec::new(),
            durable: Vec::new(),
            unflushed: Vec::new(),
            failed: Vec::new(),
            falsely_synced: Vec::new(),
            lost: Vec::new(),
            bad_sectors: Vec::new(),
            modified: now,
            links: 1,
            reserved: 0,
        }
    }

    /// Returns the disk space in use, including preallocated space.
    pub(super) fn allocated_bytes(&self) -> u64 {
        self.written.len().max(self.reserved) as u64
    }

    pub(super) fn reserve(&mut self, len: u64) {
        self.reserved = self.reserved.max(usize::try_from(len).expect("positions on an in-memory disk fit in usize"));
    }

    pub(super) fn len(&self) -> u64 {
        self.written.len() as u64
    }

    pub(super) fn read(&self, position: u64, buffer: &mut [u8]) -> usize {
        let start = usize::try_from(position).unwrap_or(usize::MAX);
        let Some(rest) = self.written.get(start..) else { return 0 };
        let count = rest.len().min(buffer.len());
        buffer.split_at_mut(count).0.copy_from_slice(rest.split_at(count).0);
        count
    }

    pub(super) fn write(&mut self, position: u64, bytes: &[u8], now: Timestamp) {
        if bytes.is_empty() {
            return;
        }

        let start = usize::try_from(position).expect("positions on an in-memory disk fit in usize");
        let end = start + bytes.len();
        if self.written.len() < end {
            resize(&mut self.written, end);
        }

        if let Some(dest) = self.written.get_mut(start..end) {
            dest.copy_from_slice(bytes);
        }

        self.mark_unflushed(start..end);
        self.modified = now;
    }

    pub(super) fn set_len(&mut self, len: u64, now: Timestamp) {
        let len = usize::try_from(len).expect("positions on an in-memory disk fit in usize");
        let old = self.written.len();
        self.reserved = 0;
        resize(&mut self.written, len);

        if len > old {
            self.mark_unflushed(old..len);
        }
        self.modified = now;
    }

    pub(super) fn sync(&mut self) {
        resize(&mut self.durable, self.written.len());
        for range in self.unflushed.drain(..) {
            copy(&self.written, &mut self.durable, range);
        }
        self.falsely_synced.clear();
    }

    /// Simulates a failed sync.
    pub(super) fn fail_sync(&mut self) {
        self.failed.append(&mut self.unflushed);
    }

    /// Simulates a sync that reports success without persisting anything.
    pub(super) fn fake_sync(&mut self) {
        self.falsely_synced.clone_from(&self.unflushed);
    }

    pub(super) fn lost_by_lying_syncs(&self) -> &[Range<usize>] {
        &self.lost
    }

    /// Returns the inode as it is after a process crash.
    pub(super) fn after_process_crash(&self) -> Self {
        Self {
            written: self.written.clone(),
            durable: self.durable.clone(),
            unflushed: self.unflushed.clone(),
            failed: self.failed.clone(),
            falsely_synced: self.falsely_synced.clone(),
            lost: Vec::new(),
            bad_sectors: self.bad_sectors.clone(),
            modified: self.modified,
            links: self.links,
            reserved: self.reserved,
        }
    }

    /// Returns the inode as it is after a power loss.
    ///
    /// A random subset of the unsynced sectors survives. The length lies between the synced and the written length.
    /// Ranges that no surviving write covers read as zeros.
    pub(super) fn after_power_loss(&self, rng: &mut Rng) -> Self {
        let mut surviving = self.durable.clone();
        let short = self.durable.len().min(self.written.len());

        let long = self.durable.len().max(self.written.len());
        let len = match rng.below(4) {
            0 => self.durable.len(),
            1 => short + usize::try_from(rng.below((long - short) as u64 + 1)).unwrap_or(0),
            _ => self.written.len(),
        };
        surviving.resize(len, 0);

        let keep_ppm = rng.below(1_000_001);

        // Overlapping writes must not split a sector, which the device writes as a whole.
        let mut pending: Vec<Range<usize>> = self.unflushed.iter().chain(&self.failed).cloned().collect();
        pending.order_by_key(|range| range.start);
        pending.dedup_by(|next, merged| {
            let overlaps = next.start < merged.end;
            merged.end = if overlaps { merged.end.max(next.end) } else { merged.end };
            overlaps
        });

        for range in pending {
            let mut start = range.start;
            while start < range.end {
                let end = ((start / SECTOR_BYTES + 1) * SECTOR_BYTES).min(range.end);
                if rng.below(1_000_000) < keep_ppm {
                    copy(&self.written, &mut surviving, start..end);
                }
                start = end;
            }
        }

        Self {
            lost: self.lost_ranges(&surviving),
            written: surviving.clone(),
            durable: surviving,
            unflushed: Vec::new(),
            failed: Vec::new(),
            falsely_synced: Vec::new(),
            bad_sectors: self.bad_sectors.clone(),
            modified: self.modified,
            links: self.links,
            reserved: self.reserved,
        }
    }

    /// Returns the falsely synced ranges whose content differs in `surviving`, sorted and merged.
    fn lost_ranges(&self, surviving: &[u8]) -> Vec<Range<usize>> {
        let falsely_synced =
            self.falsely_synced.iter().flat_map(|range| range.start..range.end.min(self.written.len()));
        let mut missing: Vec<usize> = falsely_synced.filter(|at| self.written.get(*at) != surviving.get(*at)).collect();
        missing.order();
        missing.dedup();

        let mut ranges: Vec<Range<usize>> = Vec::new();
        for at in missing {
            match ranges.last_mut().filter(|last| last.end == at) {
                Some(last) => last.end += 1,
                None => ranges.push(at..at + 1),
            }
        }

        ranges
    }

    /// Flips one bit in both the cached and the durable content. Returns `false` if `position` is beyond the end of the
    /// file.
    pub(super) fn flip(&mut self, position: u64, bit: u8) -> bool {
        let Ok(index) = usize::try_from(position) else { return false };
        let mask = 1u8.wrapping_shl(u32::from(bit));
        if let Some(byte) = self.durable.get_mut(index) {
            *byte ^= mask;
        }
        self.written.get_mut(index).map(|byte| *byte ^= mask).is_some()
    }

    fn mark_unflushed(&mut self, range: Range<usize>) {
        if let Some(last) = self.unflushed.last_mut()
            && last.end == range.start
        {
            last.end = range.end;
        } else {
            self.unflushed.push(range);
        }
    }
}

/// Copies `range`, clamped to the shorter of the two slices.
fn copy(from: &[u8], to: &mut [u8], range: Range<usize>) {
    let end = range.end.min(from.len()).min(to.len());
    if let (Some(from), Some(to)) = (from.get(range.start..end), to.get_mut(range.start..end)) {
        to.copy_from_slice(from);
    }
}

/// Truncates `bytes`, or pads it with zeros. `Vec::resize` writes one byte at a time in the `dev` profile.
fn resize(bytes: &mut Vec<u8>, len: usize) {
    bytes.truncate(len);
    bytes.extend_from_slice(&vec![0; len - bytes.len()]);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a file of 8 sectors: two synced, two falsely synced and four unsynced.
    fn inode() -> Inode {
        let mut inode = Inode::new(Timestamp::new(0));
        let now = Timestamp::new(1);
        inode.write(0, &[1; 2 * SECTOR_BYTES], now);
        inode.sync();
        inode.write(2 * SECTOR_BYTES as u64, &[2; 2 * SECTOR_BYTES], now);
        inode.fake_sync();
        inode.write(4 * SECTOR_BYTES as u64, &[3; 4 * SECTOR_BYTES], now);
        inode
    }

    #[test]
    fn power_loss_reports_exactly_the_bytes_lost_by_a_lying_sync() {
        let falsely_synced = 2 * SECTOR_BYTES..4 * SECTOR_BYTES;
        let mut seen = 0;
        for seed in 0..100 {
            let surviving = inode().after_power_loss(&mut Rng::new(seed));
            assert_eq!(surviving.written.get(..falsely_synced.start), Some(&[1; 2 * SECTOR_BYTES][..]));
            let is_lost = |at: usize| surviving.lost_by_lying_syncs().iter().any(|range| range.contains(&at));
            for at in 0..8 * SECTOR_BYTES {
                let is_as_written = surviving.written.get(at) == Some(&2);
                assert_eq!(is_lost(at), falsely_synced.contains(&at) && !is_as_written, "byte {at}, seed {seed}");
            }
            assert!(surviving.lost_by_lying_syncs().is_sorted_by(|a, b| a.end < b.start));
            seen += usize::from(!surviving.lost_by_lying_syncs().is_empty());
        }
        assert!((1..100).contains(&seen), "{seen} of 100");
    }

    #[test]
    fn real_sync_after_lying_sync_makes_data_durable() {
        let mut inode = inode();
        inode.sync();
        for seed in 0..20 {
            let surviving = inode.after_power_loss(&mut Rng::new(seed));
            assert_eq!((surviving.lost_by_lying_syncs(), &surviving.written), (&[][..], &inode.written));
        }
    }

    #[test]
    fn later_sync_does_not_persist_pages_of_a_failed_sync() {
        let mut inode = inode();
        inode.fail_sync();
        inode.write(0, &[4], Timestamp::new(2));
        inode.sync();
        let surviving = (0..100).map(|seed| inode.after_power_loss(&mut Rng::new(seed)).written);
        assert!(surviving.clone().all(|surviving| surviving.first() == Some(&4)));
        assert!(surviving.clone().any(|surviving| surviving != inode.written));
    }

    #[test]
    fn process_crash_loses_nothing() {
        assert_eq!(inode().after_process_crash().lost_by_lying_syncs(), []);
    }
}
