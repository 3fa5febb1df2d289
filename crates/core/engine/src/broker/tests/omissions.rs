//! Followers and repairs that may have missed a tombstone or a marker (ADR 0046).

use ottla_extension::omissions::Omissions;
use ottla_extension::tags::OMISSIONS_TAG;
use ottla_storage_api::log::DerivedStateWriter;

use super::damage::batch_at;
use super::*;
use crate::controller::tests::alter_partition::{proposal, propose};

/// Returns the omissions of a log that lacks the tombstone before `end`.
fn omitted_below(end: i64) -> Omissions {
    Omissions::default().and_at(Offset::new(end - 1))
}

impl Fixture {
    /// Returns a follower of broker 2 whose log has the offsets below `end`, all committed.
    fn follower_with(end: i64, own: Omissions, isr: &[i32]) -> Self {
        let mut this = Self::unopened(&[2, 1], &[]);
        if !isr.contains(&1) {
            let request = proposal(&this.cluster, "orders", isr);
            propose(&mut this.cluster, 2, this.log.topic_id, request);
        }

        let storage = DerivedStateWriter::default();
        storage.set_omissions(own);
        let end = Offset::new(end);
        let derived = storage.state().clone();
        let state = LogState { log_end_offset: end, high_watermark: end, derived, ..Disk::default().state() };
        this.report(DiskReport::Opened(this.log, Ok(state.into())));
        this
    }

    /// Sends the follower a batch at offset 10 or above, and returns what it does.
    fn receive(&mut self, offset: i64, omissions: Option<Omissions>) -> Reaction {
        let mut data = PartitionData { records: Some(Records::Memory(batch_at(offset))), ..partition_data(50, 0) };
        if let Some(omissions) = omissions {
            OMISSIONS_TAG.write(&omissions, &mut data.unknown_tagged_fields);
        }

        let call = self.call();
        self.cluster.node.holds_appends = true;
        self.respond_to_fetch(&call, data);

        for job in &self.cluster.node.jobs {
            if let DiskJob::Append(write) = job {
                return Reaction::Appends(write.source);
            }
            if matches!(job, DiskJob::TruncateFully(_, Offset::ZERO)) {
                return Reaction::Refetches;
            }
        }
        Reaction::Waits
    }
}

#[derive(Debug, PartialEq, Eq)]
enum Reaction {
    Appends(Omissions),
    Refetches,
    Waits,
}

#[test]
fn a_follower_appends_only_if_it_cannot_have_missed_an_omission() {
    let none = Omissions::default();
    let leader = omitted_below(20);
    let with_earlier_marker = leader.and_at(Offset::new(15));

    for (end, own, leader, expected) in [
        (10, none, omitted_below(10), Reaction::Appends(omitted_below(10))),
        (10, none, omitted_below(11), Reaction::Refetches),
        (0, none, leader, Reaction::Appends(leader)),
        (10, leader, leader, Reaction::Appends(leader)),
        (10, leader, with_earlier_marker, Reaction::Refetches),
    ] {
        let mut f = Fixture::follower_with(end, own, &[2]);
        assert_eq!(f.receive(30, Some(leader)), expected, "a log below {end} with {own:?}, and {leader:?}");
    }
}

#[test]
fn a_follower_that_may_be_elected_keeps_its_log() {
    let mut f = Fixture::follower_with(10, Omissions::default(), &[2, 1]);
    assert_eq!(f.receive(30, Some(omitted_below(20))), Reaction::Waits);
}

#[test]
fn a_follower_estimates_the_omissions_of_a_leader_that_sends_none() {
    let estimate = |end| Omissions::any_below(Offset::new(end));
    for (offset, own, expected) in [
        (10, Omissions::default(), Omissions::default()),
        (30, Omissions::default(), estimate(50)),
        (30, omitted_below(40), estimate(50)),
        (30, estimate(40), estimate(40)),
    ] {
        let mut f = Fixture::follower_with(10, own, &[2]);
        assert_eq!(f.receive(offset, None), Reaction::Appends(expected));
    }
}

#[test]
fn a_damaged_leader_makes_no_follower_empty_its_log() {
    for (follower_end, expected) in [(7, ErrorCode::KafkaStorageError), (8, ErrorCode::None), (0, ErrorCode::None)] {
        let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
        let request = follower_request(&f.cluster, 2, f.log.topic_id, 0..follower_end);
        let id = f.cluster.node.send(17, FetchRequest { max_bytes: 1000, ..request });

        let ticket = |job: &DiskJob| if let DiskJob::Read(ticket, ..) = job { Some(*ticket) } else { None };
        let ticket = f.cluster.node.jobs.iter().find_map(ticket).unwrap();
        let read = ReadSlice::new(Records::Memory(batch_at(8)), Offset::new(9), None);
        f.report(DiskReport::Read(ticket, vec![Ok(ReadSlice { omissions: Some(omitted_below(8)), ..read })]));

        let Some(ResponseBody::Fetch(response)) = f.cluster.node.take_response(id) else { panic!() };
        assert_eq!(response.responses[0].partitions[0].error_code, expected.code(), "from {follower_end}");
    }
}

#[test]
fn a_repair_uses_a_replica_that_has_missed_an_omission_only_if_no_other_has_the_records() {
    for (other, written) in [
        (Ok(batch_at(5)), Some(batch_at(5))),
        (Err(ErrorCode::CorruptMessage), Some(batch_at(4))),
        (Err(ErrorCode::KafkaStorageError), None),
    ] {
        let (mut f, storage) = Fixture::damaged(&[1, 2, 3]);
        storage.set_omissions(omitted_below(9));

        let call = f.call();
        let records = Some(Records::Memory(batch_at(4)));
        f.respond_to_fetch(&call, PartitionData { records, ..partition_data(8, 0) });
        f.respond_to_repair(other);

        let repair = |job: &DiskJob| if let DiskJob::Repair(it) = job { Some(it.records.clone()) } else { None };
        assert_eq!(f.cluster.node.jobs.iter().find_map(repair), written);
    }
}
