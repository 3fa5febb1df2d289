// The kafka-go agent. It supports only group members, admin operations and basic producing.
package main

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"conformance"

	"github.com/segmentio/kafka-go"
)

var writer = &kafka.Writer{
	Addr:         kafka.TCP(os.Args[1]),
	Transport:    &kafka.Transport{MetadataTTL: 500 * time.Millisecond},
	BatchTimeout: 5 * time.Millisecond,
	RequiredAcks: kafka.RequireAll,
	Balancer:     kafka.BalancerFunc(func(message kafka.Message, _ ...int) int { return message.WriterData.(int) }),
}

func produce(r *conformance.Request) (any, error) {
	var messages []kafka.Message
	for _, item := range r.Records() {
		messages = append(messages, kafka.Message{
			Topic:      r.Topic,
			WriterData: int(item.Partition),
			Key:        item.Key,
			Value:      item.Value,
			Time:       time.UnixMilli(*item.Timestamp),
		})
	}
	err := writer.WriteMessages(context.Background(), messages...)
	// Retry until the metadata cache is refreshed. The cache may predate the topic. It may also hold a timeout error,
	// because kafka-go uses MetadataTTL as the timeout of its Metadata requests. In both cases, no record has been
	// sent.
	isStale := func() bool {
		return errors.Is(err, kafka.UnknownTopicOrPartition) || errors.Is(err, context.DeadlineExceeded)
	}
	deadline := time.Now().Add(20 * time.Second)
	for isStale() && time.Now().Before(deadline) {
		time.Sleep(20 * time.Millisecond)
		err = writer.WriteMessages(context.Background(), messages...)
	}
	return map[string]any{"offsets": []int64{}}, err
}

// next holds the next offset to consume, by topic and partition.
type next map[string]map[int]int64

type member struct {
	group      *kafka.ConsumerGroup
	view       *conformance.View
	stopped    chan struct{}
	lock       sync.Mutex
	generation *kafka.Generation
	read       next
}

func join(r *conformance.Request, view *conformance.View) (conformance.Consumer, error) {
	group, err := kafka.NewConsumerGroup(kafka.ConsumerGroupConfig{
		ID:      r.Group,
		Brokers: os.Args[1:2],
		Topics:  r.Topics,
		Dialer:  &kafka.Dialer{ClientID: r.Member, Timeout: 10 * time.Second},
		GroupBalancers: []kafka.GroupBalancer{map[string]kafka.GroupBalancer{
			"range": kafka.RangeGroupBalancer{}, "roundrobin": kafka.RoundRobinGroupBalancer{},
		}[r.Strategy]},
		SessionTimeout:    time.Duration(r.SessionTimeoutMs) * time.Millisecond,
		HeartbeatInterval: time.Duration(r.HeartbeatIntervalMs) * time.Millisecond,
		JoinGroupBackoff:  100 * time.Millisecond,
		StartOffset:       map[string]int64{"earliest": kafka.FirstOffset, "latest": kafka.LastOffset}[r.Reset],
	})
	if err != nil {
		return nil, err
	}
	m := &member{group: group, view: view, stopped: make(chan struct{})}
	go m.run()
	return m, nil
}

func (m *member) run() {
	defer close(m.stopped)
	for {
		generation, err := m.group.Next(context.Background())
		if errors.Is(err, kafka.ErrGroupClosed) {
			return
		} else if err != nil {
			continue // the group retries internally
		}
		m.lock.Lock()
		m.generation, m.read = generation, next{}
		m.lock.Unlock()
		assigned := map[string][]int32{}
		for topic, partitions := range generation.Assignments {
			for _, item := range partitions {
				assigned[topic] = append(assigned[topic], int32(item.ID))
				generation.Start(func(ctx context.Context) { m.readPartition(ctx, topic, item) })
			}
		}
		m.view.Assigned(assigned)
		generation.Start(func(ctx context.Context) {
			<-ctx.Done()
			m.view.Revoked(assigned)
		})
	}
}

// readPartition consumes one partition until the generation ends.
func (m *member) readPartition(ctx context.Context, topic string, partition kafka.PartitionAssignment) {
	reader := kafka.NewReader(kafka.ReaderConfig{
		Brokers:        os.Args[1:2],
		Topic:          topic,
		Partition:      partition.ID,
		MaxWait:        100 * time.Millisecond,
		ReadBackoffMin: 10 * time.Millisecond,
	})
	defer reader.Close()
	if err := reader.SetOffset(partition.Offset); err != nil {
		m.view.Failed(err)
	}
	for {
		message, err := reader.ReadMessage(ctx)
		if ctx.Err() != nil {
			return
		} else if err != nil {
			m.view.Failed(err)
			return
		}
		m.lock.Lock()
		if m.read[topic] == nil {
			m.read[topic] = map[int]int64{}
		}
		m.read[topic][partition.ID] = message.Offset + 1
		m.lock.Unlock()
		m.view.Read(topic, int32(partition.ID), message.Offset, message.Value)
	}
}

func (m *member) Commit() error {
	m.lock.Lock()
	defer m.lock.Unlock()
	return m.generation.CommitOffsets(m.read)
}

func (m *member) Close() error {
	err := m.group.Close()
	<-m.stopped
	return err
}

func main() {
	operations := conformance.Members(join)
	operations["produce"] = produce
	conformance.AddAdminOperations(operations, openAdmin)
	conformance.Serve(operations)
}
