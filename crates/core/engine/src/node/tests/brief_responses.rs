//! The size of the responses that the lag collector requests.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use ottla_extension::tags::BRIEF_RESPONSE_TAG;
use ottla_protocol::ErrorCode;
use ottla_protocol::messages::offset_commit_request::OffsetCommitRequestPartition;
use ottla_protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_protocol::messages::{DescribeGroupsRequest, JoinGroupRequest, OffsetFetchRequest};

use super::groups::{commit_of, join_of, test_node};

const TOO_LARGE: i16 = ErrorCode::MessageTooLarge.code();

pub(super) fn brief_offset_fetch(ids: Vec<String>) -> OffsetFetchRequest {
    let group = |group_id| OffsetFetchRequestGroup { group_id, topics: None, ..Default::default() };
    let mut request = OffsetFetchRequest { groups: ids.into_iter().map(group).collect(), ..Default::default() };
    BRIEF_RESPONSE_TAG.mark(&mut request.unknown_tagged_fields);
    request
}

#[test]
fn a_brief_response_has_no_metadata_and_a_bounded_number_of_offsets() {
    let mut m = test_node();
    m.create_topic("wide", 100, &[]);

    let mut commit = commit_of("readers", 1);
    let committed_metadata = Some("m".repeat(100));
    let offset = OffsetCommitRequestPartition { committed_offset: 1, committed_metadata, ..Default::default() };
    commit.topics[0].name = "wide".into();
    commit.topics[0].partitions =
        (0..100).map(|partition_index| OffsetCommitRequestPartition { partition_index, ..offset.clone() }).collect();
    m.call(8, commit);

    let request = brief_offset_fetch((0..100).map(|_| "readers".into()).collect());
    let groups = m.call(8, request.clone()).groups;
    assert_eq!([groups[0].error_code, groups[99].error_code], [0, TOO_LARGE]);
    assert_eq!(groups[0].topics[0].partitions[99].metadata.as_deref(), Some(""));

    let groups = m.call(8, OffsetFetchRequest { groups: request.groups, ..Default::default() }).groups;
    assert_eq!(groups[99].topics[0].partitions[99].metadata, offset.committed_metadata);
}

#[test]
fn a_brief_description_ends_after_the_group_that_fills_it() {
    let mut m = test_node();
    let ids = Vec::from_iter((0..3).map(|index| format!("large-{index}")));
    for id in &ids {
        let mut join = JoinGroupRequest { group_id: id.clone(), ..join_of("") };
        join.protocols[0].metadata = alloc::vec![0; 600_000].into();
        m.send(3, join);
        m.advance(0);
    }

    let mut request = DescribeGroupsRequest { groups: ids, ..Default::default() };
    assert!(m.call(5, request.clone()).groups.iter().all(|group| group.error_code == 0));

    BRIEF_RESPONSE_TAG.mark(&mut request.unknown_tagged_fields);
    assert_eq!(Vec::from_iter(m.call(5, request).groups.iter().map(|group| group.error_code)), [0, 0, TOO_LARGE]);
}
