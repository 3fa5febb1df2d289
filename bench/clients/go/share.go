package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// share runs o.clients members of one share group, which accept every record. It prints three lines:
//
//  1. "filled", once the topic has a backlog of o.records records, and the members are about to start on it.
//  2. A report whose "seconds" field is the time until the broker has confirmed the acceptance of those records.
//  3. A report of the latency from produce to delivery at o.rate records per second, as in mode "e2e".
func share(o options) {
	// The batch size of Kafka's Java producer. A share group acquires whole batches.
	client := producer(o, kgo.ProducerBatchMaxBytes(16384))
	group := fmt.Sprintf("%s-%d", o.topic, time.Now().UnixNano())
	startAtEarliest(client, group)
	var remaining, failed atomic.Int64
	remaining.Store(int64(o.records))
	started, drained := make(chan struct{}), make(chan struct{})
	latencies := histogram()
	var lock sync.Mutex
	origin := time.Now()
	for range o.clients {
		member, err := kgo.NewClient(kgo.SeedBrokers(o.brokers), kgo.ShareGroup(group), kgo.ConsumeTopics(o.topic),
			kgo.FetchMaxWait(500*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
			kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
				if !results.Ok() {
					failed.Add(1)
				}
			}))
		if err != nil {
			fail(err)
		}
		go func() {
			<-started
			for {
				records := member.PollFetches(context.Background()).Records()
				arrived, backlog := time.Since(origin), int64(0)
				lock.Lock()
				for _, record := range records {
					if intended := time.Duration(binary.BigEndian.Uint64(record.Value)); intended == 0 {
						backlog++
					} else {
						_ = latencies.RecordValue(max(1, (arrived - intended).Microseconds()))
					}
				}
				lock.Unlock()
				member.MarkAcks(kgo.AckAccept)
				// A flush waits behind the member's pending fetch, so it would add to the latency of later records.
				if backlog == 0 {
					continue
				}
				_ = member.FlushAcks(context.Background())
				if remaining.Add(-backlog) == 0 {
					close(drained)
				}
			}
		}()
	}
	send := func(n int, intended time.Duration) {
		value := make([]byte, o.size)
		binary.BigEndian.PutUint64(value, uint64(intended))
		record := &kgo.Record{Value: value, Partition: int32(n % o.partitions)}
		client.Produce(context.Background(), record, func(_ *kgo.Record, err error) {
			if err != nil {
				fail(err)
			}
		})
	}
	for n := range o.records {
		send(n, 0)
	}
	_ = client.Flush(context.Background())
	// A member learns of its final assignment from a heartbeat, which it sends every five seconds.
	time.Sleep(time.Until(origin.Add(time.Duration(o.warmup * float64(time.Second)))))
	fmt.Println("filled")
	begin := time.Now()
	close(started)
	<-drained
	report("share", histogram(), time.Since(begin).Seconds(), failed.Load())

	count, first := int(o.rate*o.seconds), time.Since(origin)
	for n := range count {
		intended := first + time.Duration(float64(n)/o.rate*float64(time.Second))
		if wait := intended - time.Since(origin); wait > 50*time.Microsecond {
			time.Sleep(wait)
		}
		send(n, intended)
	}
	for lock.Lock(); latencies.TotalCount() < int64(count); lock.Lock() {
		lock.Unlock()
		time.Sleep(10 * time.Millisecond)
	}
	report("share", latencies, o.seconds, failed.Load())
}

func startAtEarliest(client *kgo.Client, group string) {
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")},
		},
	}}}
	response, err := request.RequestWith(context.Background(), client)
	if err != nil || response.Resources[0].ErrorCode != 0 {
		fail(fmt.Errorf("configuring the group: %v %v", err, response))
	}
}
