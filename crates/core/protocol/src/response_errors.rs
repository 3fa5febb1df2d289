//! The error codes in a response, at every level of its structure.

use crate::messages::ResponseBody;

/// Takes a list of field paths, and visits the error codes at each path. All segments of a path except the last are
/// arrays.
macro_rules! visit {
    ($visit:ident, $it:ident, [$($($field:ident).+),+]) => {{ $(visit!($visit, $it, $($field).+);)+ }};
    ($visit:ident, $it:ident, $code:ident) => {
        if $it.$code != 0 {
            $visit($it.$code);
        }
    };
    ($visit:ident, $it:ident, $array:ident.$($rest:ident).+) => {
        for entry in &$it.$array {
            visit!($visit, entry, $($rest).+);
        }
    };
}

macro_rules! error_paths {
    ($([$($api:ident)+] => $paths:tt)+) => {
        impl ResponseBody {
            /// Calls `visit` with each error code other than `NONE`, whether it applies to the whole response or to
            /// one entry, such as a partition. The response inside an Envelope is not visited.
            pub fn for_each_error(&self, mut visit: impl FnMut(i16)) {
                match self {
                    $($(Self::$api(it) => visit!(visit, it, $paths),)+)+
                }
            }
        }
    };
}

error_paths! {
    [Produce] => [responses.partition_responses.error_code]
    [Fetch AlterPartitionReassignments ShareAcknowledge AlterShareGroupOffsets] => [error_code,
        responses.partitions.error_code]
    [ListOffsets OffsetCommit DeleteRecords OffsetForLeaderEpoch TxnOffsetCommit DescribeProducers] =>
        [topics.partitions.error_code]
    [Metadata] => [error_code, topics.error_code, topics.partitions.error_code]
    [OffsetFetch] => [error_code, groups.error_code, groups.topics.partitions.error_code, topics.partitions.error_code]
    [FindCoordinator] => [error_code, coordinators.error_code]
    [JoinGroup Heartbeat SyncGroup ListGroups SaslHandshake ApiVersions InitProducerId AddOffsetsToTxn EndTxn
        DescribeAcls SaslAuthenticate CreateDelegationToken RenewDelegationToken ExpireDelegationToken
        DescribeDelegationToken ListPartitionReassignments DescribeClientQuotas Envelope DescribeCluster
        BrokerRegistration BrokerHeartbeat UnregisterBroker ListTransactions AllocateProducerIds ConsumerGroupHeartbeat
        ControllerRegistration GetTelemetrySubscriptions PushTelemetry ListConfigResources ShareGroupHeartbeat
        AddRaftVoter RemoveRaftVoter UpdateRaftVoter StreamsGroupHeartbeat StreamsGroupTopologyDescriptionUpdate
        UnregisterController] => [error_code]
    [LeaveGroup] => [error_code, members.error_code]
    [DescribeGroups ConsumerGroupDescribe ShareGroupDescribe StreamsGroupDescribe] => [groups.error_code]
    [CreateTopics] => [topics.error_code]
    [DeleteTopics AlterConfigs IncrementalAlterConfigs] => [responses.error_code]
    [AddPartitionsToTxn] => [error_code, results_by_topic_v3_and_below.results_by_partition.partition_error_code,
        results_by_transaction.topic_results.results_by_partition.partition_error_code]
    [WriteTxnMarkers] => [markers.topics.partitions.error_code]
    [CreateAcls DescribeConfigs CreatePartitions DeleteGroups AlterUserScramCredentials] => [results.error_code]
    [DeleteAcls] => [filter_results.error_code, filter_results.matching_acls.error_code]
    [AlterReplicaLogDirs InitializeShareGroupState ReadShareGroupState WriteShareGroupState DeleteShareGroupState
        ReadShareGroupStateSummary] => [results.partitions.error_code]
    [DescribeLogDirs DescribeUserScramCredentials UpdateFeatures] => [error_code, results.error_code]
    [ElectLeaders] => [error_code, replica_election_results.partition_result.error_code]
    [OffsetDelete Vote BeginQuorumEpoch EndQuorumEpoch DescribeQuorum AlterPartition FetchSnapshot] => [error_code,
        topics.partitions.error_code]
    [AlterClientQuotas] => [entries.error_code]
    [DescribeTransactions] => [transaction_states.error_code]
    [AssignReplicasToDirs] => [error_code, directories.topics.partitions.error_code]
    [DescribeTopicPartitions] => [topics.error_code, topics.partitions.error_code]
    [ShareFetch] => [error_code, responses.partitions.error_code, responses.partitions.acknowledge_error_code]
    [DescribeShareGroupOffsets] => [groups.error_code, groups.topics.partitions.error_code]
    [DeleteShareGroupOffsets] => [error_code, responses.error_code]
}

#[cfg(test)]
mod tests {
    use crate::messages::fetch_response::{FetchableTopicResponse, PartitionData};
    use crate::messages::{FetchResponse, ResponseBody};

    #[test]
    fn errors_are_found_at_every_level_and_successes_are_skipped() {
        let partitions = [6, 0, 6, -1].map(|error_code| PartitionData { error_code, ..Default::default() }).into();
        let responses = vec![FetchableTopicResponse { partitions, ..Default::default() }];
        let mut codes = Vec::new();
        ResponseBody::from(FetchResponse { error_code: 70, responses, ..Default::default() })
            .for_each_error(|code| codes.push(code));
        assert_eq!(codes, [70, 6, 6, -1]);
    }
}
