//! The broker verifies the next range of a reader that is catching up.

use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::Offset;
use ottla_protocol::records::Records;
use ottla_storage_api::log::{DiskJob, DiskReport, LogRead, ReadSlice, Ticket, Verification};

use super::{Fixture, follower_request};

const LARGE_BYTES: usize = 1 << 20;

impl Fixture {
    fn take_read_job(&mut self) -> Option<(Ticket, Vec<LogRead>)> {
        let mut jobs = self.cluster.node.jobs.drain(..);
        jobs.find_map(|job| if let DiskJob::Read(ticket, reads, _) = job { Some((ticket, reads)) } else { None })
    }

    /// Serves a follower's fetch from offset 0 with `slice`, and returns the read for it.
    fn serve_fetch(&mut self, slice: ReadSlice) -> LogRead {
        let mut request = follower_request(&self.cluster, 2, self.log.topic_id, 0..0);
        request.topics[0].partitions[0].partition_max_bytes = 1 << 20;
        let id = self.cluster.node.send(17, request);

        let (ticket, reads) = self.take_read_job().expect("the log has records");
        self.report(DiskReport::Read(ticket, vec![Ok(slice)]));
        assert!(self.cluster.node.take_response(id).is_some(), "the response does not wait for the next read");
        reads[0]
    }
}

fn slice(size_bytes: usize, next_offset: i64, is_sequential: bool) -> ReadSlice {
    let records = Records::Memory(Bytes::from(vec![0; size_bytes]));
    ReadSlice { is_sequential, ..ReadSlice::new(records, Offset::new(next_offset), None) }
}

#[test]
fn a_sequential_fetch_starts_exactly_one_read_of_the_next_range() {
    let mut f = Fixture::new(&[1, 2]);
    let served = f.serve_fetch(slice(LARGE_BYTES, 4, true));

    let (ticket, reads) = f.take_read_job().unwrap();
    assert!(matches!(reads[0].verification, Verification::Shared { .. }));
    assert_eq!(reads, [LogRead { from: Offset::new(4), verification: reads[0].verification, ..served }]);

    f.report(DiskReport::Read(ticket, vec![Ok(slice(LARGE_BYTES, 8, true))]));
    assert!(f.take_read_job().is_none());
}

#[test]
fn nothing_is_read_ahead_after_a_seek_a_small_read_or_the_last_records() {
    for slice in [slice(LARGE_BYTES, 4, false), slice(1000, 4, true), slice(LARGE_BYTES, 10, true)] {
        let mut f = Fixture::new(&[1, 2]);
        f.serve_fetch(slice);
        assert!(f.take_read_job().is_none());
    }
}

#[test]
fn a_fetch_over_tls_keeps_the_copy_that_it_verifies() {
    let mut f = Fixture::unopened(&[1, 2], &[("listener.security.protocol.map", "PLAINTEXT:SSL,CONTROLLER:PLAINTEXT")]);
    f.opened();
    assert_eq!(f.serve_fetch(slice(LARGE_BYTES, 4, false)).verification, Verification::InMemory);
}
