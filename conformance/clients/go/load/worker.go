package main

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// work consumes from a share group. It releases some records once, and accepts all others.
func work(p *plan, name string) {
	var failures atomic.Int64
	client := connect(p, name,
		kgo.ShareGroup(p.ShareGroup), kgo.ConsumeTopics(p.topicNames()...), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if err := results.Error(); err != nil {
				failures.Add(1)
				emit("note", name, "cannot acknowledge:", err)
			}
		}))
	defer client.Close()
	for !isClosed(stopConsuming) {
		ctx, stop := context.WithTimeout(context.Background(), 200*time.Millisecond)
		records := client.PollFetches(ctx).Records()
		stop()
		var accepted []*kgo.Record
		before := failures.Load()
		for _, item := range records {
			if item.DeliveryCount() == 1 && rand.IntN(20) == 0 {
				item.Ack(kgo.AckRelease)
				continue
			}
			record, _, _ := strings.Cut(string(item.Value), " ")
			emit("processed", partition{item.Topic, item.Partition}, item.Offset, record)
			item.Ack(kgo.AckAccept)
			accepted = append(accepted, item)
		}
		if client.FlushAcks(context.Background()) == nil && failures.Load() == before {
			for _, item := range accepted {
				emit("accepted", partition{item.Topic, item.Partition}, item.Offset)
			}
		}
	}
}

// startAtEarliest makes the share group consume each partition from its first record.
func startAtEarliest(p *plan) {
	client := connect(p, p.Name)
	defer client.Close()
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: p.ShareGroup,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")},
		},
	}}}
	response, err := request.RequestWith(context.Background(), client)
	if err != nil || response.Resources[0].ErrorCode != 0 {
		panic([]any{err, response})
	}
}
