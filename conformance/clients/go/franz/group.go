package main

import (
	"context"
	"os"
	"time"

	"conformance"
	"conformance/securekgo"

	"github.com/twmb/franz-go/pkg/kgo"
)

type member struct{ client *kgo.Client }

func join(r *conformance.Request, view *conformance.View) (conformance.Consumer, error) {
	balancer := map[string]kgo.GroupBalancer{
		"range":              kgo.RangeBalancer(),
		"roundrobin":         kgo.RoundRobinBalancer(),
		"cooperative-sticky": kgo.CooperativeStickyBalancer(),
		"uniform":            kgo.StickyBalancer(), "": kgo.StickyBalancer(),
	}[r.Strategy]
	reset := map[string]kgo.Offset{
		"earliest": kgo.NewOffset().AtStart(), "latest": kgo.NewOffset().AtEnd(), "none": kgo.NewOffset().AtCommitted(),
		"by_duration:PT1H": kgo.LookbackOffset(time.Hour),
	}[r.Reset]
	assigned := func(_ context.Context, _ *kgo.Client, result map[string][]int32) { view.Assigned(result) }
	revoked := func(_ context.Context, _ *kgo.Client, result map[string][]int32) { view.Revoked(result) }
	options := []kgo.Opt{
		kgo.SeedBrokers(os.Args[1]),
		kgo.ClientID(r.Member),
		kgo.ConsumerGroup(r.Group),
		kgo.ConsumeTopics(r.Topics...),
		kgo.DisableAutoCommit(),
		kgo.Balancers(balancer), kgo.ConsumeResetOffset(reset), kgo.FetchMaxWait(100 * time.Millisecond),
		kgo.SessionTimeout(time.Duration(r.SessionTimeoutMs) * time.Millisecond),
		kgo.HeartbeatInterval(time.Duration(r.HeartbeatIntervalMs) * time.Millisecond),
		kgo.OnPartitionsAssigned(assigned), kgo.OnPartitionsRevoked(revoked), kgo.OnPartitionsLost(revoked),
	}
	if r.Instance != "" {
		options = append(options, kgo.InstanceID(r.Instance))
	}
	if r.Protocol == "consumer" {
		options = append(options, kgo.ServerSideBalancer())
	}
	client, err := securekgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	go read(client, view)
	return &member{client}, nil
}

func read(client *kgo.Client, view *conformance.View) {
	for {
		fetches := client.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		for _, failed := range fetches.Errors() {
			view.Failed(normalizeError(failed.Err))
		}
		fetches.EachRecord(func(item *kgo.Record) { view.Read(item.Topic, item.Partition, item.Offset, item.Value) })
	}
}

func (m *member) Commit() error {
	return normalizeError(m.client.CommitUncommittedOffsets(context.Background()))
}

func (m *member) Close() error {
	m.client.Close()
	return nil
}
