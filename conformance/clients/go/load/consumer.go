package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type member struct {
	client      *kgo.Client
	group, name string
	lock        sync.Mutex
	position    map[string]map[int32]kgo.EpochOffset // offsets to commit
}

// consume runs a series of short-lived members, so that the group keeps rebalancing.
func consume(p *plan, group, protocol, name string) {
	for incarnation := 1; !isClosed(stopConsuming); incarnation++ {
		m := &member{
			group:    group,
			name:     fmt.Sprintf("%s.%d", name, incarnation),
			position: map[string]map[int32]kgo.EpochOffset{},
		}
		m.run(p, protocol, time.Now().Add(5*time.Second+rand.N(15*time.Second)))
	}
}

func (m *member) run(p *plan, protocol string, deadline time.Time) {
	options := []kgo.Opt{
		kgo.ConsumerGroup(m.group),
		kgo.ConsumeTopics(p.topicNames()...),
		kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchMaxWait(200 * time.Millisecond), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(m.assigned), kgo.OnPartitionsRevoked(m.revoked), kgo.OnPartitionsLost(m.lost),
	}
	if protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	} else {
		// Use the range assignor, the only one that all the other clients enable by default.
		options = append(
			options,
			kgo.Balancers(kgo.RangeBalancer()),
			kgo.SessionTimeout(6*time.Second),
			kgo.HeartbeatInterval(2*time.Second),
			kgo.RebalanceTimeout(10*time.Second),
		)
	}
	m.client = connect(p, m.name, options...)
	defer m.client.CloseAllowingRebalance()
	nextCommit := time.Now()
	for time.Now().Before(deadline) && !isClosed(stopConsuming) {
		m.poll()
		if time.Now().After(nextCommit) {
			m.commit()
			nextCommit = time.Now().Add(500 * time.Millisecond)
		}
		m.client.AllowRebalance()
	}
	m.commit()
}

func (m *member) poll() {
	ctx, stop := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer stop()
	fetches := m.client.PollFetches(ctx)
	m.lock.Lock()
	defer m.lock.Unlock()
	for _, failed := range fetches.Errors() {
		if ctx.Err() == nil {
			emit("note", m.name, "cannot read:", failed.Err)
		}
	}
	fetches.EachRecord(func(item *kgo.Record) {
		record, _, _ := strings.Cut(string(item.Value), " ")
		emit("read", m.group, m.name, partition{item.Topic, item.Partition}, item.Offset, record)
		if m.position[item.Topic] == nil {
			m.position[item.Topic] = map[int32]kgo.EpochOffset{}
		}
		m.position[item.Topic][item.Partition] = kgo.EpochOffset{Epoch: item.LeaderEpoch, Offset: item.Offset + 1}
	})
}

func (m *member) commit() {
	m.lock.Lock()
	defer m.lock.Unlock()
	if len(m.position) == 0 {
		return
	}
	ctx, stop := context.WithTimeout(context.Background(), 10*time.Second)
	defer stop()
	m.client.CommitOffsetsSync(
		ctx,
		m.position,
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
			if err != nil {
				emit("note", m.name, "cannot commit:", err)
				return
			}
			for _, topic := range response.Topics {
				for _, item := range topic.Partitions {
					if failed := kerr.ErrorForCode(item.ErrorCode); failed != nil {
						emit("note", m.name, "cannot commit:", failed)
					} else {
						offset := m.position[topic.Topic][item.Partition].Offset
						emit("committed", m.group, partition{topic.Topic, item.Partition}, offset)
					}
				}
			}
		},
	)
}

func (m *member) assigned(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	for topic, numbers := range partitions {
		for _, number := range numbers {
			emit("assigned", m.group, m.name, partition{topic, number})
		}
	}
}

func (m *member) revoked(ctx context.Context, client *kgo.Client, partitions map[string][]int32) {
	m.commit()
	m.lost(ctx, client, partitions)
}

func (m *member) lost(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
	m.lock.Lock()
	defer m.lock.Unlock()
	for topic, numbers := range partitions {
		for _, number := range numbers {
			delete(m.position[topic], number)
		}
	}
}
