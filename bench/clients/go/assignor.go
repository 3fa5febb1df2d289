package main

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The embedded consumer protocol and the client-side assignor for classic groups. The assignor is minimal because it is
// not under test: members above their quota give up the excess, and no other partitions move.

func subscription(topic string, owned []int32, generation int32) []byte {
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Version, metadata.Topics, metadata.Generation = 2, []string{topic}, generation
	if len(owned) > 0 {
		ownedPartition := kmsg.NewConsumerMemberMetadataOwnedPartition()
		ownedPartition.Topic, ownedPartition.Partitions = topic, owned
		metadata.OwnedPartitions = append(metadata.OwnedPartitions, ownedPartition)
	}
	return metadata.AppendTo(nil)
}

func assignment(topic string, partitions []int32) []byte {
	all := kmsg.NewConsumerMemberAssignment()
	if len(partitions) > 0 {
		assigned := kmsg.NewConsumerMemberAssignmentTopic()
		assigned.Topic, assigned.Partitions = topic, partitions
		all.Topics = append(all.Topics, assigned)
	}
	return all.AppendTo(nil)
}

func assigned(bytes []byte) []int32 {
	decoded := kmsg.NewConsumerMemberAssignment()
	if err := decoded.ReadFrom(bytes); err != nil {
		fail(err)
	}
	if len(decoded.Topics) == 0 {
		return nil
	}
	return decoded.Topics[0].Partitions
}

func joinRequest(group, topic, id string, owned []int32, generation int32) *kmsg.JoinGroupRequest {
	request, protocol := kmsg.NewPtrJoinGroupRequest(), kmsg.NewJoinGroupRequestProtocol()
	request.Version, request.Group, request.MemberID, request.ProtocolType = 9, group, id, "consumer"
	request.SessionTimeoutMillis, request.RebalanceTimeoutMillis = 300_000, 60_000
	protocol.Name, protocol.Metadata = "share", subscription(topic, owned, generation)
	request.Protocols = append(request.Protocols, protocol)
	return request
}

// syncRequest builds a SyncGroup request. The leader's request includes the assignments of all members.
func syncRequest(group, topic string, partitions int, joined *kmsg.JoinGroupResponse) *kmsg.SyncGroupRequest {
	request := kmsg.NewPtrSyncGroupRequest()
	request.Version, request.Group, request.MemberID, request.Generation = 5, group, joined.MemberID, joined.Generation
	request.ProtocolType, request.Protocol = joined.ProtocolType, joined.Protocol
	if joined.LeaderID == joined.MemberID {
		request.GroupAssignment = assignPartitions(joined.Members, topic, partitions)
	}
	return request
}

func heartbeatRequest(group, id string, generation int32) *kmsg.HeartbeatRequest {
	request := kmsg.NewPtrHeartbeatRequest()
	request.Version, request.Group, request.MemberID, request.Generation = 4, group, id, generation
	return request
}

// assignPartitions computes the assignment. If a partition's current owner has to revoke it, the partition stays
// unassigned until the next rebalance (KIP-429).
func assignPartitions(
	members []kmsg.JoinGroupResponseMember,
	topic string,
	partitions int,
) []kmsg.SyncGroupRequestGroupAssignment {
	claims := make([]kmsg.ConsumerMemberMetadata, len(members))
	order := make([]int, len(members))
	for n, m := range members {
		order[n], claims[n] = n, kmsg.NewConsumerMemberMetadata()
		if err := claims[n].ReadFrom(m.ProtocolMetadata); err != nil {
			fail(err)
		}
	}
	owned := func(n int) []int32 {
		if len(claims[n].OwnedPartitions) == 0 {
			return nil
		}
		return claims[n].OwnedPartitions[0].Partitions
	}
	// Sort by newest generation, then by most owned partitions. The first members in this order get the larger quotas.
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(
			cmp.Compare(claims[b].Generation, claims[a].Generation),
			cmp.Compare(len(owned(b)), len(owned(a))),
			cmp.Compare(members[a].MemberID, members[b].MemberID),
		)
	})
	minQuota, remainder := partitions/len(members), partitions%len(members)
	isTaken, assignments, quota := make([]bool, partitions), make([][]int32, len(members)), make([]int, len(members))
	for rank, n := range order {
		quota[n] = minQuota
		if rank < remainder {
			quota[n]++
		}
		for _, p := range owned(n) {
			if !isTaken[p] && len(assignments[n]) < quota[n] {
				assignments[n] = append(assignments[n], p)
			}
			isTaken[p] = true
		}
	}
	free := 0
	plan := make([]kmsg.SyncGroupRequestGroupAssignment, len(members))
	for _, n := range order {
		for ; len(assignments[n]) < quota[n] && free < partitions; free++ {
			if !isTaken[free] {
				assignments[n] = append(assignments[n], int32(free))
			}
		}
		plan[n] = kmsg.NewSyncGroupRequestGroupAssignment()
		plan[n].MemberID, plan[n].MemberAssignment = members[n].MemberID, assignment(topic, assignments[n])
	}
	return plan
}
