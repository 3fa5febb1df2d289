use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use ottla_protocol::ids::{LeaderEpoch, NodeId, Offset, Timestamp, Uuid};
use ottla_protocol::messages::{MetadataRecord, TopicRecord};
use proptest::prelude::*;

use crate::primitives::snapshot_id::SnapshotId;
use crate::quorum::raft::batches::{Content, VersionedRecord, decode, encode_records};
use crate::quorum::raft::peers::ReplicaKey;
use crate::quorum::raft::snapshot_file::{read, write};
use crate::quorum::raft::voters::Voters;

const KEY: ReplicaKey = ReplicaKey { id: NodeId::new(1), directory: Uuid::from_u128(1 << 70) };
const NOW: Timestamp = Timestamp::new(1_700_000_000_000);

fn topic(name: &str) -> VersionedRecord {
    let record = TopicRecord { name: name.into(), topic_id: Uuid::from_u128(1 << 80), ..Default::default() };
    VersionedRecord { record: record.into(), version: 0 }
}

fn snapshot(count: usize) -> Bytes {
    let records: Vec<_> = (0..count).map(|i| topic(&alloc::format!("t{i}"))).collect();
    let id = SnapshotId { end_offset: Offset::new(90), epoch: 7 };
    let voters = Voters::standalone(KEY, Vec::new());
    write(id, voters.to_controls(), &records, NOW, NOW).unwrap()
}

#[test]
fn snapshot_contains_the_voter_set_and_the_records_in_order() {
    let entries = read(&snapshot(2500)).unwrap();
    let mut voters = Voters::default();
    let mut names = Vec::new();
    for entry in &entries {
        match &entry.content {
            Content::Control(control) => {
                voters.replay(control);
            }
            Content::Record(MetadataRecord::TopicRecord(topic)) => names.push(topic.name.clone()),
            Content::Record(other) => panic!("{other:?}"),
        }
    }
    assert_eq!(voters, Voters::standalone(KEY, Vec::new()));
    assert_eq!(names, (0..2500).map(|i| alloc::format!("t{i}")).collect::<Vec<_>>());
}

#[test]
fn truncated_snapshot_is_rejected() {
    let whole = snapshot(3);
    for end in 0..whole.len() {
        assert!(read(&whole[..end]).is_err(), "truncated to {end} bytes");
    }
}

proptest! {
    #[test]
    fn corrupt_batch_fails_without_panicking(at in 0usize..400, bit in 0u8..8, length in 0usize..400) {
        let records = vec![topic("a"), topic("b")];
        let batch = encode_records(&records, NOW).unwrap();
        let mut bytes = batch.base_offset(Offset::new(3)).leader_epoch(LeaderEpoch::new(1)).build().to_vec();
        let whole = bytes.len();
        let at = at % whole;
        bytes[at] ^= 1 << bit;
        // The CRC does not cover the base offset (bytes 0..8) or the leader epoch (bytes 12..16), so a bit flip there
        // is undetectable.
        let is_detected = decode(&bytes).is_err();
        prop_assert!(is_detected || at < 8 || (12..16).contains(&at), "byte {at}");
        bytes.truncate(length % whole);
        prop_assert!(bytes.is_empty() || decode(&bytes).is_err());
    }

    #[test]
    fn arbitrary_bytes_do_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let _ = decode(&bytes);
        let _ = read(&bytes);
    }
}
