//! A copy of records to another broker does not restart their retention (ADR 0053).

use ottla_extension::tags::ARRIVAL_TAG;
use ottla_protocol::ids::Timestamp;

use super::damage::batch_at;
use super::*;

const LONG_AGO: Timestamp = Timestamp::new(5);

#[test]
fn a_leader_dates_only_the_records_that_are_not_new() {
    for (arrived_at, expected) in [(LONG_AGO, Some(LONG_AGO)), (Timestamp::new(i64::MAX), None)] {
        let (mut f, _storage) = Fixture::damaged(&[1, 2, 3]);
        let request = follower_request(&f.cluster, 2, f.log.topic_id, 0..8);
        let id = f.cluster.node.send(17, FetchRequest { max_bytes: 1000, ..request });

        let ticket = |job: &DiskJob| if let DiskJob::Read(ticket, ..) = job { Some(*ticket) } else { None };
        let ticket = f.cluster.node.jobs.iter().find_map(ticket).unwrap();
        let read = ReadSlice::new(Records::Memory(batch_at(8)), Offset::new(9), None);
        f.report(DiskReport::Read(ticket, vec![Ok(ReadSlice { arrived_at: Some(arrived_at), ..read })]));

        let Some(ResponseBody::Fetch(response)) = f.cluster.node.take_response(id) else { panic!() };
        assert_eq!(ARRIVAL_TAG.read(&response.responses[0].partitions[0].unknown_tagged_fields), expected);
    }
}

#[test]
fn a_follower_stores_the_leaders_date() {
    let mut f = Fixture::new(&[2, 1]);
    let mut data = PartitionData { records: Some(Records::Memory(batch_at(10))), ..partition_data(11, 0) };
    ARRIVAL_TAG.write(&LONG_AGO, &mut data.unknown_tagged_fields);

    let call = f.call();
    f.cluster.node.holds_appends = true;
    f.respond_to_fetch(&call, data);
    assert!(f.has_job(|job| matches!(job, DiskJob::Append(write) if write.arrived_at == LONG_AGO)));
}
