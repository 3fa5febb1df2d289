package main

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const minBackoff = 10 * time.Millisecond

// A consumerGroup drives the members of a KIP-848 group. The broker's five-second heartbeat interval would dominate the
// measurement, so members heartbeat in rounds. A round starts when all responses of the previous one have arrived.
type consumerGroup struct {
	ownership
	o       options
	topicID [16]byte
	free    []*syncConn
	members []*consumerMember
	count   int
}

type consumerMember struct {
	*syncConn
	id         string
	epoch      int32
	owned      []int32
	mustReport bool // the owned partitions changed since the last heartbeat
}

func newConsumerGroup(o options, conns []*syncConn) rebalancingGroup {
	return &consumerGroup{
		ownership: newOwnership(o.partitions),
		o:         o,
		topicID:   awaitTopic(conns[0], o.topic, o.partitions, "bench"),
		free:      conns,
	}
}

func (c *consumerGroup) joinAll() time.Time {
	for range c.o.clients {
		c.add()
	}
	return c.awaitStable()
}

func (c *consumerGroup) joinOne() time.Time {
	c.add()
	return c.awaitStable()
}

func (c *consumerGroup) leaveOne() time.Time {
	m := c.members[0]
	c.members, c.free = c.members[1:], append(c.free, m.syncConn)
	c.Lock()
	c.change(m.owned, nil)
	c.Unlock()
	m.epoch, m.mustReport = -1, false
	c.heartbeat(m)
	return c.awaitStable()
}

func (c *consumerGroup) add() {
	c.count++
	c.members = append(c.members, &consumerMember{syncConn: c.free[0], id: fmt.Sprintf("member-%d", c.count)})
	c.free = c.free[1:]
}

func (c *consumerGroup) awaitStable() time.Time {
	pause := minBackoff
	for end := time.Now().Add(50 * time.Second); time.Now().Before(end); {
		var changed atomic.Bool
		var round sync.WaitGroup
		for _, m := range c.members {
			round.Add(1)
			go func() {
				defer round.Done()
				if c.heartbeat(m) {
					changed.Store(true)
				}
			}()
		}
		round.Wait()
		if changed.Load() {
			pause = minBackoff
			continue
		}
		fair := c.o.partitions / len(c.members)
		if c.misassigned == 0 &&
			!slices.ContainsFunc(c.members, func(m *consumerMember) bool { return len(m.owned) < fair }) {
			return c.lastChange
		}
		// The broker has not finished the assignment. Back off so that the heartbeats do not slow it down.
		time.Sleep(pause)
		pause = min(2*pause, 10*minBackoff)
	}
	fail(fmt.Errorf("rebalance timed out: %d members, %d partitions misassigned", len(c.members), c.misassigned))
	return time.Time{}
}

// heartbeat sends one heartbeat. It returns true if the epoch or assignment changed, or on a retriable error.
func (c *consumerGroup) heartbeat(m *consumerMember) bool {
	request, response := kmsg.NewPtrConsumerGroupHeartbeatRequest(), kmsg.NewPtrConsumerGroupHeartbeatResponse()
	request.Version, request.Group, request.MemberID, request.MemberEpoch = 1, "bench", m.id, m.epoch
	request.RebalanceTimeoutMillis = -1
	if m.epoch == 0 {
		request.RebalanceTimeoutMillis, request.SubscribedTopicNames = 60_000, []string{c.o.topic}
		request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	}
	if m.mustReport {
		request.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		if len(m.owned) > 0 {
			topic := kmsg.NewConsumerGroupHeartbeatRequestTopic()
			topic.TopicID, topic.Partitions = c.topicID, m.owned
			request.Topics = append(request.Topics, topic)
		}
	}
	if err := m.call(request, response); err != nil {
		fail(err)
	}
	switch response.ErrorCode {
	case none:
	case loadInProgress, notAvailable, notCoordinator:
		return true
	default:
		fail(fmt.Errorf("ConsumerGroupHeartbeat of %s in epoch %d: error %d", m.id, m.epoch, response.ErrorCode))
	}
	changed := response.MemberEpoch != m.epoch
	m.epoch, m.mustReport = response.MemberEpoch, false
	if response.Assignment == nil {
		return changed
	}
	var assigned []int32
	for _, topic := range response.Assignment.Topics {
		assigned = append(assigned, topic.Partitions...)
	}
	slices.Sort(assigned)
	if slices.Equal(assigned, m.owned) {
		return changed
	}
	c.Lock()
	defer c.Unlock()
	c.change(m.owned, assigned)
	m.owned, m.mustReport = assigned, true
	return true
}
