package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const probeInterval = 2 * time.Millisecond

// A classicGroup drives the members of a classic-protocol group.
//
// Members detect a rebalance through heartbeats, so the heartbeat interval would dominate the measurement. To avoid
// that, one member (the prober) heartbeats every probeInterval. When the prober detects a rebalance, all other members
// send a heartbeat too.
//
//	| state   | event                             | next state                                    |
//	| joining | JoinGroup succeeds                | syncing                                       |
//	| syncing | SyncGroup returns an assignment   | stable, or joining if partitions were revoked |
//	| syncing | another rebalance starts          | joining                                       |
//	| stable  | a heartbeat reports a rebalance   | joining                                       |
//	| stable  | the benchmark removes the member  | leaving                                       |
type classicGroup struct {
	ownership
	o               options
	isEager         bool // members revoke all partitions before they rejoin
	poller          *poller
	free            []*polledConn
	members         map[int]*classicMember // by connection number
	generation      int32                  // latest generation in which a member got an assignment
	stableCount     int                    // members that are stable in this generation
	endedGeneration int32                  // latest generation that is known to have ended
	prober          *classicMember
	lastProbe       time.Time
	isStable        bool // a heartbeat succeeded while all members were stable
}

type memberState int

const (
	joining memberState = iota
	syncing
	stable
	leaving
)

type classicMember struct {
	*polledConn
	state             memberState
	id                string
	generation        int32
	owned             []int32
	heartbeatInFlight bool
	sentWhileStable   bool // all members were stable when the heartbeat was sent
}

func newClassicGroup(isEager bool) func(options, []*syncConn) rebalancingGroup {
	return func(o options, conns []*syncConn) rebalancingGroup {
		awaitTopic(conns[0], o.topic, o.partitions, "bench")
		c := &classicGroup{
			ownership: newOwnership(o.partitions),
			o:         o,
			isEager:   isEager,
			poller:    newPoller(),
			members:   map[int]*classicMember{},
		}
		for n, l := range conns {
			c.free = append(c.free, c.poller.adopt(l, n))
		}
		return c
	}
}

func (c *classicGroup) joinAll() time.Time {
	for range c.o.clients {
		c.add()
	}
	return c.awaitStable()
}

func (c *classicGroup) joinOne() time.Time {
	c.add()
	return c.awaitStable()
}

func (c *classicGroup) leaveOne() time.Time {
	for _, m := range c.members {
		if m.heartbeatInFlight || m == c.prober {
			continue
		}
		c.markRejoining(m)
		c.change(m.owned, nil)
		m.owned, m.state, c.isStable = nil, leaving, false
		request, identity := kmsg.NewPtrLeaveGroupRequest(), kmsg.NewLeaveGroupRequestMember()
		request.Version, request.Group, identity.MemberID = 5, "bench", m.id
		request.Members = append(request.Members, identity)
		c.poller.send(m.polledConn, request)
		return c.awaitStable()
	}
	fail(fmt.Errorf("no member is available to leave"))
	return time.Time{}
}

func (c *classicGroup) add() {
	m := &classicMember{polledConn: c.free[0], generation: -1}
	c.free, c.members[m.number], c.isStable = c.free[1:], m, false
	c.join(m)
}

func (c *classicGroup) awaitStable() time.Time {
	for end := time.Now().Add(50 * time.Second); time.Now().Before(end); {
		if c.misassigned == 0 && c.isStable && c.stableCount == len(c.members) {
			return c.lastChange
		}
		for _, event := range c.poller.wait(probeInterval) {
			m := c.members[int(event.Fd)]
			if body := c.poller.read(m.polledConn); body != nil {
				c.onResponse(m, body)
			}
		}
		if c.prober != nil && time.Since(c.lastProbe) >= probeInterval {
			c.lastProbe = time.Now()
			c.sendHeartbeat(c.prober)
		}
	}
	fail(
		fmt.Errorf(
			"rebalance timed out: %d of %d members stable in generation %d, %d partitions misassigned",
			c.stableCount,
			len(c.members),
			c.generation,
			c.misassigned,
		),
	)
	return time.Time{}
}

func (c *classicGroup) onResponse(m *classicMember, body []byte) {
	switch m.state {
	case joining:
		c.onJoinResponse(m, parse(m.request, body, kmsg.NewPtrJoinGroupResponse()))
	case syncing:
		response := parse(m.request, body, kmsg.NewPtrSyncGroupResponse())
		switch response.ErrorCode {
		case none:
			c.onAssignment(m, assigned(response.MemberAssignment))
		case rebalanceInProgress, illegalGeneration:
			c.join(m)
		default:
			fail(fmt.Errorf("SyncGroup: error %d", response.ErrorCode))
		}
	case stable:
		c.onHeartbeatResponse(m, parse(m.request, body, kmsg.NewPtrHeartbeatResponse()).ErrorCode)
	case leaving:
		response := parse(m.request, body, kmsg.NewPtrLeaveGroupResponse())
		if response.ErrorCode != none || len(response.Members) != 1 || response.Members[0].ErrorCode != none {
			fail(fmt.Errorf("LeaveGroup: %+v", response))
		}
		delete(c.members, m.number)
		c.free = append(c.free, m.polledConn)
	}
}

func (c *classicGroup) join(m *classicMember) {
	if c.isEager && m.owned != nil {
		c.change(m.owned, nil)
		m.owned = nil
	}
	m.state = joining
	c.poller.send(m.polledConn, joinRequest("bench", c.o.topic, m.id, m.owned, m.generation))
}

func (c *classicGroup) onJoinResponse(m *classicMember, response *kmsg.JoinGroupResponse) {
	switch response.ErrorCode {
	case none:
	case memberIDRequired:
		m.id = response.MemberID
		c.join(m)
		return
	case loadInProgress, notAvailable, notCoordinator:
		time.Sleep(5 * time.Millisecond)
		c.join(m)
		return
	default:
		fail(fmt.Errorf("JoinGroup: error %d", response.ErrorCode))
	}
	m.state, m.id, m.generation = syncing, response.MemberID, response.Generation
	c.poller.send(m.polledConn, syncRequest("bench", c.o.topic, c.o.partitions, response))
}

func (c *classicGroup) onAssignment(m *classicMember, now []int32) {
	if m.generation > c.generation {
		c.generation, c.stableCount, c.isStable = m.generation, 0, false
	}
	before := m.owned
	m.owned = now
	c.change(before, now)
	if slices.ContainsFunc(before, func(p int32) bool { return !slices.Contains(now, p) }) {
		// The member revoked partitions, so it rejoins to let the leader reassign them (KIP-429).
		c.join(m)
		return
	}
	m.state, m.heartbeatInFlight = stable, false
	if m.generation == c.generation {
		c.stableCount++
	}
	if c.prober == nil {
		c.prober = m
	}
	if c.endedGeneration >= m.generation {
		c.sendHeartbeat(m)
	}
}

func (c *classicGroup) sendHeartbeat(m *classicMember) {
	if m.heartbeatInFlight {
		return
	}
	m.heartbeatInFlight = true
	m.sentWhileStable = m.generation == c.generation && c.stableCount == len(c.members)
	c.poller.send(m.polledConn, heartbeatRequest("bench", m.id, m.generation))
}

func (c *classicGroup) onHeartbeatResponse(m *classicMember, code int16) {
	m.heartbeatInFlight = false
	switch code {
	case none:
		c.isStable = c.isStable || m.sentWhileStable && m.generation == c.generation && c.stableCount == len(c.members)
		if c.endedGeneration >= m.generation {
			c.sendHeartbeat(m)
		}
	case rebalanceInProgress:
		c.markRejoining(m)
		if m.generation > c.endedGeneration {
			c.endedGeneration = m.generation
			c.heartbeatAll()
		}
		c.join(m)
	default:
		fail(fmt.Errorf("Heartbeat: error %d", code))
	}
}

// heartbeatAll sends a heartbeat for every stable member.
func (c *classicGroup) heartbeatAll() {
	for _, m := range c.members {
		if m.state == stable {
			c.sendHeartbeat(m)
		}
	}
}

// markRejoining moves a member out of the stable state. If it was the prober, the next member to become stable takes
// over.
func (c *classicGroup) markRejoining(m *classicMember) {
	m.state = joining
	if m.generation == c.generation {
		c.stableCount--
	}
	if c.prober == m {
		c.prober = nil
	}
}
