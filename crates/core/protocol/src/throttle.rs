//! The throttle time of a response (KIP-219).

use crate::messages::ResponseBody;

macro_rules! throttled_apis {
    ($($api:ident)*) => {
        #[allow(clippy::wildcard_enum_match_arm, reason = "the other responses have no throttle time")]
        impl ResponseBody {
            /// Returns how long the client must pause the connection after exceeding a quota, in ms.
            #[must_use]
            pub fn throttle_time_ms(&self) -> u32 {
                match self {
                    $(Self::$api(it) => it.throttle_time_ms.try_into().unwrap_or(0),)*
                    _ => 0,
                }
            }

            /// Sets the throttle time, in ms. Does nothing if the API has none.
            pub fn set_throttle_time_ms(&mut self, time_ms: u32) {
                let time_ms = i32::try_from(time_ms).unwrap_or(i32::MAX);
                match self {
                    $(Self::$api(it) => it.throttle_time_ms = time_ms,)*
                    _ => {}
                }
            }
        }
    };
}

throttled_apis! {
    Produce Fetch ListOffsets Metadata OffsetCommit OffsetFetch FindCoordinator JoinGroup Heartbeat LeaveGroup SyncGroup
    DescribeGroups ListGroups ApiVersions CreateTopics DeleteTopics DeleteRecords InitProducerId OffsetForLeaderEpoch
    AddPartitionsToTxn AddOffsetsToTxn EndTxn TxnOffsetCommit DescribeAcls CreateAcls DeleteAcls DescribeConfigs
    AlterConfigs AlterReplicaLogDirs DescribeLogDirs CreatePartitions CreateDelegationToken RenewDelegationToken
    ExpireDelegationToken DescribeDelegationToken DeleteGroups ElectLeaders IncrementalAlterConfigs
    AlterPartitionReassignments ListPartitionReassignments OffsetDelete DescribeClientQuotas AlterClientQuotas
    DescribeUserScramCredentials AlterUserScramCredentials AlterPartition UpdateFeatures FetchSnapshot DescribeCluster
    DescribeProducers BrokerRegistration BrokerHeartbeat UnregisterBroker DescribeTransactions ListTransactions
    AllocateProducerIds ConsumerGroupHeartbeat ConsumerGroupDescribe ControllerRegistration GetTelemetrySubscriptions
    PushTelemetry AssignReplicasToDirs ListConfigResources DescribeTopicPartitions ShareGroupHeartbeat
    ShareGroupDescribe ShareFetch ShareAcknowledge AddRaftVoter RemoveRaftVoter UpdateRaftVoter StreamsGroupHeartbeat
    StreamsGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets DeleteShareGroupOffsets
    StreamsGroupTopologyDescriptionUpdate UnregisterController
}
